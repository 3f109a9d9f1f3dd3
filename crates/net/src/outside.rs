//! TLS to somebody else's server, which is known by its authority or by its own certificate (RFC 5425, section 4.2).
//!
//! Either way the server must prove that it has the certificate's key. A fingerprint names one certificate, so no host
//! name or date is checked beside it.

use std::fmt;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use aws_lc_rs::digest::{self, Algorithm};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{Resumption, verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{self, WebPkiSupportedAlgorithms, aws_lc_rs::default_provider};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime, pem::PemObject};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use strongroom_types::{Message, msg, text::to_half_width};

use crate::tls::{self, CertificateFiles, TlsError};

/// The RFC demands SHA-1. To pass for a given certificate takes a second preimage, not a collision.
static HASHES: [(&str, &Algorithm); 2] = [("sha-256", &digest::SHA256), ("sha-1", &digest::SHA1_FOR_LEGACY_USE_ONLY)];

/// The digest of a certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fingerprint {
    hash: (&'static str, &'static Algorithm),
    bytes: Vec<u8>,
}

/// The servers that a client accepts.
#[derive(Debug)]
pub struct Trust {
    fingerprints: Vec<Fingerprint>,
    certificates: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    algorithms: WebPkiSupportedAlgorithms,
    /// HTTP libraries pass on no more of a refused handshake than its text.
    refused: Mutex<Option<Message>>,
}

impl Fingerprint {
    /// Reads one as the RFC, rsyslog, OpenSSL or a browser writes it.
    pub fn parse(text: &str) -> Result<Self, Message> {
        let plain: String = text.chars().map(to_half_width).collect();
        let bare = plain.to_lowercase().replace("fingerprint", "").replace([':', '-', '=', ' '], "");
        let read = |hash: &(&'static str, &'static Algorithm)| {
            let bytes = hex::decode(bare.strip_prefix(&hash.0.replace('-', "")).unwrap_or(&bare)).ok()?;
            (bytes.len() == hash.1.output_len()).then_some(Self { hash: *hash, bytes })
        };
        HASHES.iter().find_map(read).ok_or_else(|| msg!("receiver-fingerprint-invalid", text = Message::quoted(text)))
    }

    /// Those of the certificate that we show, for the other end to trust.
    #[must_use]
    pub fn all_from_own_certificate(own: &CertificateFiles) -> Vec<Self> {
        let certificate = CertificateDer::from_pem_slice(own.certificate_pem().as_bytes());
        certificate
            .iter()
            .flat_map(|certificate| HASHES.map(|hash| Self::from_certificate(hash, certificate)))
            .collect()
    }

    fn from_certificate(hash: (&'static str, &'static Algorithm), certificate: &[u8]) -> Self {
        Self { hash, bytes: digest::digest(hash.1, certificate).as_ref().to_vec() }
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.hash.0)?;
        self.bytes.iter().try_for_each(|byte| write!(f, ":{byte:02X}"))
    }
}

impl Trust {
    /// Accepts these fingerprints, the certificates of this file, and what those have issued. Without either, the file
    /// is the system's or `SSL_CERT_FILE`. It blocks.
    pub fn new(file: Option<&Path>, fingerprints: Vec<Fingerprint>) -> Result<Arc<Self>, TlsError> {
        let certificates = match file {
            Some(path) => parse_certificates(tls::read_pem_file(path)?)?,
            None if fingerprints.is_empty() => rustls_native_certs::load_native_certs().certs,
            None => Vec::new(),
        };
        let mut roots = RootCertStore::empty();
        let (_, unusable) = roots.add_parsable_certificates(certificates.iter().cloned());
        if let Some(path) = file
            && unusable > 0
        {
            return Err(TlsError::Authority { detail: path.display().to_string() });
        }
        let algorithms = default_provider().signature_verification_algorithms;
        Ok(Arc::new(Self { fingerprints, certificates, roots, algorithms, refused: Mutex::default() }))
    }

    /// A client that shows `own` if it is asked to, and also speaks TLS 1.2.
    pub fn client_config(self: &Arc<Self>, own: Option<Arc<CertificateFiles>>) -> Result<ClientConfig, TlsError> {
        let config = ClientConfig::builder_with_provider(Arc::new(default_provider()));
        let config = config.with_safe_default_protocol_versions().map_err(tls::setup_error)?;
        let config = config.dangerous().with_custom_certificate_verifier(Arc::<Self>::clone(self));
        let mut config = match own {
            Some(own) => config.with_client_cert_resolver(own),
            None => config.with_no_client_auth(),
        };
        config.resumption = Resumption::disabled();
        Ok(config)
    }

    /// Why a certificate was refused since the last call, if one was.
    pub fn take_certificate_refusal(&self) -> Option<Message> {
        self.refused.lock().unwrap_or_else(PoisonError::into_inner).take()
    }

    fn verify_server_certificate(
        &self,
        (shown, chain): (&CertificateDer<'_>, &[CertificateDer<'_>]),
        name: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<(), Message> {
        let parsed = ParsedCertificate::try_from(shown);
        let parsed =
            parsed.map_err(|error| msg!("receiver-certificate-unusable", error = Message::english_prose(error)))?;
        if self.fingerprints.iter().any(|known| *known == Fingerprint::from_certificate(known.hash, shown)) {
            return Ok(());
        }
        // `openssl req -x509` marks a certificate as an authority's, and path validation takes no such one from a server.
        let is_trusted = self.certificates.iter().any(|known| known.as_ref() == shown.as_ref())
            || verify_server_cert_signed_by_trust_anchor(&parsed, &self.roots, chain, now, self.algorithms.all).is_ok();
        let fingerprint = Fingerprint::from_certificate(HASHES[0], shown).to_string();
        if !self.certificates.is_empty() && !is_within_validity(shown, now) {
            return Err(msg!("receiver-certificate-out-of-date", fingerprint));
        }
        if !is_trusted {
            return Err(msg!("receiver-certificate-unknown", fingerprint));
        }
        let host = name.to_str().into_owned();
        verify_server_name(&parsed, name).map_err(|_| msg!("receiver-certificate-of-other-host", host, fingerprint))
    }
}

impl ServerCertVerifier for Trust {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        self.verify_server_certificate((certificate, chain), name, now)
            .map(|()| ServerCertVerified::assertion())
            .map_err(|why| {
                *self.refused.lock().unwrap_or_else(PoisonError::into_inner) = Some(why);
                CertificateError::ApplicationVerificationFailure.into()
            })
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        crypto::verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        crypto::verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// PEM, or else one certificate in DER, as Windows and Java export it.
fn parse_certificates(file: Vec<u8>) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&file).collect();
    let found = found.map_err(|error| TlsError::Authority { detail: error.to_string() })?;
    Ok(if found.is_empty() { vec![file.into()] } else { found })
}

fn is_within_validity(certificate: &[u8], now: UnixTime) -> bool {
    x509_parser::parse_x509_certificate(certificate).is_ok_and(|(_, read)| {
        let dates = read.validity().not_before.timestamp()..=read.validity().not_after.timestamp();
        i64::try_from(now.as_secs()).is_ok_and(|now| dates.contains(&now))
    })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_fingerprint_is_read_as_other_programs_print_it() {
        let of_the_rfc = "sha-1:E1:2D:53:2B:7C:6B:8A:29:A2:76:C8:64:36:0B:08:4B:7A:F1:9E:9D";
        let digits = &of_the_rfc[6..];
        let read = |text: &str| Fingerprint::parse(text).ok().map(|it| it.to_string());
        for label in ["sha-1:", "SHA1:", "SHA1 Fingerprint=", ""] {
            assert_eq!(read(&format!("{label}{digits}")).as_deref(), Some(of_the_rfc));
        }
        assert_eq!(read(&digits.replace(':', "：").replace('2', "２")).as_deref(), Some(of_the_rfc));
        assert_eq!([read(&format!("sha-256:{digits}")), read(&digits[3..]), read("")], [None, None, None]);
    }

    #[test]
    fn a_certificate_in_the_file_keeps_its_host_and_dates_and_a_fingerprint_has_neither() {
        let [own, other] = [(); 2].map(|()| {
            let mut params = rcgen::CertificateParams::new(["cases.example".to_owned()]).unwrap();
            params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
            params.not_after = rcgen::date_time_ymd(2030, 1, 1);
            params.self_signed(&rcgen::KeyPair::generate().unwrap()).unwrap().der().clone()
        });
        let file = tempfile::NamedTempFile::new().unwrap();
        assert!(Trust::new(Some(file.path()), Vec::new()).is_err(), "an empty file");
        std::fs::write(&file, &own).unwrap();
        let by_file = Trust::new(Some(file.path()), Vec::new()).unwrap();
        let by_fingerprint = Trust::new(None, vec![Fingerprint::from_certificate(HASHES[1], &own)]).unwrap();
        for (trust, shown, host, year, refusal) in [
            (&by_file, &own, "cases.example", 2027, None),
            (&by_file, &other, "cases.example", 2027, Some("receiver-certificate-unknown")),
            (&by_file, &own, "other.example", 2027, Some("receiver-certificate-of-other-host")),
            (&by_file, &own, "cases.example", 2031, Some("receiver-certificate-out-of-date")),
            (&by_fingerprint, &own, "other.example", 2031, None),
            (&by_fingerprint, &other, "cases.example", 2027, Some("receiver-certificate-unknown")),
        ] {
            let now = UnixTime::since_unix_epoch(Duration::from_secs((year - 1970) * 365 * 86_400));
            let verified = trust.verify_server_cert(shown, &[], &host.try_into().unwrap(), &[], now);
            assert_eq!(verified.is_ok(), refusal.is_none());
            assert_eq!(trust.take_certificate_refusal().as_ref().and_then(Message::id), refusal);
        }
    }
}
