//! The two authorities of a cluster, and the uses for which they issue certificates.

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum AuthorityKind {
    /// Signs people's, stations' and services' certificates, and what nodes show on their client port.
    Client,
    /// Signs what nodes show each other.
    Peer,
}

impl AuthorityKind {
    pub(super) const fn common_name(self) -> &'static str {
        match self {
            Self::Client => "Strongroom client authority",
            Self::Peer => "Strongroom peer authority",
        }
    }

    pub(super) fn from_common_name(name: &str) -> Option<Self> {
        [Self::Client, Self::Peer].into_iter().find(|kind| kind.common_name() == name)
    }
}

/// The permitted use of a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CertificateUse {
    /// To sign others.
    Authority,
    /// Calling nodes.
    Client,
    /// Answering clients.
    Server,
    /// Calling and answering other nodes.
    Peer,
    /// Something that we do not issue.
    Other,
}
