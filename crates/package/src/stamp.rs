//! Time-stamps (RFC 3161): an authority signs that a digest existed at a time.
//!
//! This writes the request and verifies the reply; the caller carries them. Certificates are judged at the time of the
//! stamp, so a stamp outlives them. Whether one was revoked cannot be known offline and is not asked. Signatures are
//! RSA, ECDSA, Ed25519 or SM2. Others are called unsupported and never invalid.

mod algorithms;
mod ber;
mod chain;

use std::time::Duration;

use aws_lc_rs::digest;
use rustls_pki_types::{CertificateDer, UnixTime, pem::PemObject};
use sha2::Digest as _;
use strongroom_types::{Sha256Digest, ToMessage, UnixMillis};
use webpki::{EndEntityCert, KeyUsage};
use x509_parser::asn1_rs::{Any, FromDer};

use crate::national::{self, SM3};
use algorithms::ALGORITHMS;

/// The content type of a request over HTTP.
pub const QUERY_TYPE: &str = "application/timestamp-query";
pub const REPLY_BYTES_MAX: usize = 64 << 10;

/// The contents of a time-stamp.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stamp {
    /// By the authority's clock.
    pub time: UnixMillis,
    /// The subject of the signer's certificate.
    pub signer: String,
    /// Whether an [`Authority`] was given. Without one, anybody could have made the stamp and its certificate.
    pub is_trusted: bool,
}

/// The digests of what is stamped. Chinese authorities may take only SM3.
#[derive(Clone, Copy, Debug)]
pub struct Imprint {
    sha256: Sha256Digest,
    sm3: Option<[u8; 32]>,
}

impl Imprint {
    #[must_use]
    pub fn by_hashing_bytes(bytes: &[u8]) -> Self {
        Self { sha256: Sha256Digest::new(sha2::Sha256::digest(bytes).into()), sm3: Some(national::sm3_digest(bytes)) }
    }

    /// The requests to try in turn, until one is not refused. `nonce` is random.
    pub fn build_requests(&self, nonce: u64) -> impl Iterator<Item = Vec<u8>> + use<> {
        [build_sha256_request(&self.sha256, nonce)]
            .into_iter()
            .chain(self.sm3.map(|digest| build_request_with_algorithm(SM3, &digest, nonce)))
    }
}

impl From<&Sha256Digest> for Imprint {
    fn from(digest: &Sha256Digest) -> Self {
        Self { sha256: *digest, sm3: None }
    }
}

/// Whose time-stamps count: root certificates, or the signer's own.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Authority(Vec<CertificateDer<'static>>);

/// Why a time-stamp does not count.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, ToMessage)]
pub enum StampError {
    #[message("timestamp-certificate-unreadable")]
    NoAuthority,
    #[message("timestamp-malformed")]
    Malformed,
    #[message("timestamp-authority-refused", status = _0)]
    Refused(u8),
    #[message("timestamp-digest-unsupported")]
    Algorithm,
    #[message("timestamp-content-mismatch")]
    OtherDigest,
    #[message("timestamp-request-mismatch")]
    OtherNonce,
    #[message("timestamp-signature-invalid")]
    Signature,
    #[message("timestamp-certificate-invalid")]
    Certificate,
    #[message("timestamp-authority-mismatch")]
    OtherAuthority,
    #[message("timestamp-key-unsupported")]
    UnsupportedKey,
    #[message("timestamp-chain-unsupported")]
    UnsupportedChain,
}

impl StampError {
    /// Whether the time-stamp may be good, and this program cannot tell.
    #[must_use]
    pub const fn is_unsupported(&self) -> bool {
        matches!(self, Self::Algorithm | Self::UnsupportedKey | Self::UnsupportedChain)
    }
}

impl Authority {
    /// Reads one or more certificates.
    pub fn from_pem(pem: &[u8]) -> Result<Self, StampError> {
        let all = CertificateDer::pem_slice_iter(pem).collect::<Result<Vec<_>, _>>().unwrap_or_default();
        let reads = all.iter().all(|certificate| x509_parser::parse_x509_certificate(certificate).is_ok());
        require(reads && !all.is_empty(), StampError::NoAuthority)?;
        Ok(Self(all))
    }

    fn vouches_for(
        &self,
        signer: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        time: UnixMillis,
    ) -> Result<bool, StampError> {
        let time = UnixTime::since_unix_epoch(Duration::from_millis(
            u64::try_from(time.0).map_err(|_| StampError::Malformed)?,
        ));
        let roots: Vec<_> = self.0.iter().filter_map(|root| webpki::anchor_from_trusted_cert(root).ok()).collect();
        let usage = KeyUsage::required_if_present(TIME_STAMPING);
        Ok(self.0.iter().any(|own| own[..] == signer[..])
            || EndEntityCert::try_from(signer).is_ok_and(|signer| {
                signer.verify_for_usage(ALGORITHMS, &roots, others, time, usage, None, None).is_ok()
            }))
    }
}

/// A `TimeStampReq` that also asks for the signer's certificate. `nonce` is random.
#[must_use]
pub fn build_sha256_request(digest: &Sha256Digest, nonce: u64) -> Vec<u8> {
    build_request_with_algorithm(SHA256, digest.as_bytes(), nonce)
}

fn build_request_with_algorithm(algorithm: &[u8], digest: &[u8; 32], nonce: u64) -> Vec<u8> {
    let element = |tag: u8, parts: &[&[u8]]| {
        let content = parts.concat();
        [vec![tag, u8::try_from(content.len()).expect("a request has at most 70 bytes")], content].concat()
    };
    let algorithm = element(SEQUENCE, &[&element(OID, &[algorithm]), &[NULL, 0]]);
    let imprint = element(SEQUENCE, &[&algorithm, &element(OCTETS, &[digest])]);
    element(
        SEQUENCE,
        &[&[INTEGER, 1, 1], &imprint, &element(INTEGER, &[&encode_integer_content(nonce)]), &[BOOLEAN, 1, 0xff]],
    )
}

/// Verifies a `TimeStampResp` for `digest`. The requester gives its `nonce`.
pub fn verify(
    reply: &[u8],
    digest: impl Into<Imprint>,
    nonce: Option<u64>,
    authority: Option<&Authority>,
) -> Result<Stamp, StampError> {
    let digest = digest.into();
    require(reply.len() <= REPLY_BYTES_MAX, StampError::Malformed)?;
    let reply = ber::to_der(reply)?;
    let token = Token::parse_reply(&reply)?;
    let signer = token.verified_signer()?;
    let stamp =
        stamp_from_valid_signer(signer, verified_stamp_time(&ber::to_der(token.info)?, digest, nonce)?, authority)?;
    if let Some(authority) = authority
        && !authority.vouches_for(signer, &token.certificates, stamp.time)?
    {
        chain::check_chain_to_root(signer, &token.certificates, &authority.0, stamp.time)?;
    }
    Ok(stamp)
}

/// The stamp, if its signer might stamp at that time. The caller asks the authority.
fn stamp_from_valid_signer(
    signer: &[u8],
    time: UnixMillis,
    authority: Option<&Authority>,
) -> Result<Stamp, StampError> {
    let (_, certificate) = x509_parser::parse_x509_certificate(signer).map_err(|_| StampError::Malformed)?;
    let validity = certificate.validity();
    let was_valid = (validity.not_before.timestamp()..=validity.not_after.timestamp()).contains(&(time.0 / 1000));
    let may_stamp = certificate.extended_key_usage().ok().flatten().is_some_and(|usage| usage.value.time_stamping);
    require(was_valid && may_stamp, StampError::Certificate)?;
    let signer = certificate.subject().to_string().replace(char::is_control, " ");
    Ok(Stamp { time, signer, is_trusted: authority.is_some() })
}

/// The `SignedData` of a reply (RFC 5652).
struct Token<'a> {
    /// The `TSTInfo`.
    info: &'a [u8],
    certificates: Vec<CertificateDer<'a>>,
    /// The fields of the `SignerInfo`.
    signer: Der<'a>,
}

impl<'a> Token<'a> {
    fn parse_reply(reply: &'a [u8]) -> Result<Self, StampError> {
        require(reply.len() <= REPLY_BYTES_MAX, StampError::Malformed)?;
        let mut reply = Der(reply).read_content(SEQUENCE)?;
        match reply.read_content(SEQUENCE)?.read_content(INTEGER)?.0 {
            [0 | 1] => {}
            [status] => return Err(StampError::Refused(*status)),
            _ => return Err(StampError::Malformed),
        }
        let national = { reply }.read_content_info(NATIONAL_SIGNED_DATA).ok();
        let mut signed = national.map_or_else(|| reply.read_content_info(SIGNED_DATA), Ok)?.read_content(SEQUENCE)?;
        let _version = signed.read_content(INTEGER)?;
        let _algorithms = signed.read_content(SET)?;
        let info = signed.read_content_info(TST_INFO)?.read_content(OCTETS)?.0;
        let mut listed = signed.read_content(FIELD_0)?;
        let mut certificates = Vec::new();
        while !listed.0.is_empty() {
            certificates.push(CertificateDer::from(listed.read_whole_element()?));
        }
        let _revocations = signed.read_content(FIELD_1);
        Ok(Self { info, certificates, signer: signed.read_content(SET)?.read_content(SEQUENCE)? })
    }

    /// The certificate that the signed attributes name, if it signed them and they are about `info`.
    fn verified_signer(&self) -> Result<&CertificateDer<'a>, StampError> {
        let mut fields = self.signer;
        let _version = fields.read_content(INTEGER)?;
        let _unsigned_name = fields.read_whole_element()?;
        let digest = hash_function_for(fields.read_content(SEQUENCE)?)?(self.info);
        let signed = fields.read_whole_element()?;
        let attributes = Der(signed).read_content(FIELD_0)?;
        let algorithm_name = fields.read_content(SEQUENCE)?.read_content(OID).map(|name| name.0);
        let signature = fields.read_content(OCTETS)?.0;
        require(
            attributes.find_attribute_values(CONTENT_TYPE)?.read_content(OID)?.0 == TST_INFO,
            StampError::Malformed,
        )?;
        require(
            attributes.find_attribute_values(MESSAGE_DIGEST)?.read_content(OCTETS)?.0 == digest,
            StampError::Signature,
        )?;

        let (mut named, usual): (_, Hash) = match attributes.find_attribute_values(SIGNING_CERTIFICATE_V2) {
            Ok(named) => (named, |bytes| hash(&digest::SHA256, bytes)),
            Err(_) => (attributes.find_attribute_values(SIGNING_CERTIFICATE)?, |bytes| {
                hash(&digest::SHA1_FOR_LEGACY_USE_ONLY, bytes)
            }),
        };
        let mut named = named.read_content(SEQUENCE)?.read_content(SEQUENCE)?.read_content(SEQUENCE)?;
        let by = named.read_content(SEQUENCE).map_or(Ok(usual), |identifier| hash_function_for(identifier))?;
        let named = named.read_content(OCTETS)?.0;
        let signer = self.certificates.iter().find(|certificate| by(certificate) == named);
        let signer = signer.ok_or(StampError::Signature)?;

        // The attributes are signed as a SET. The name of the algorithm is not signed, so every sound one is tried.
        let message = [&[SET], &signed[1..]].concat();
        chain::check_signature(signer, algorithm_name.unwrap_or_default(), &message, signature)?;
        Ok(signer)
    }
}

/// The time of a `TSTInfo` that is about this digest and nonce.
fn verified_stamp_time(info: &[u8], digest: Imprint, nonce: Option<u64>) -> Result<UnixMillis, StampError> {
    let mut info = Der(info).read_content(SEQUENCE)?;
    let _version = info.read_content(INTEGER)?;
    let _policy = info.read_content(OID)?;
    let mut imprint = info.read_content(SEQUENCE)?;
    let ours = match imprint.read_content(SEQUENCE)?.read_content(OID)?.0 {
        SHA256 => Some(*digest.sha256.as_bytes()),
        SM3 => digest.sm3,
        _ => None,
    };
    let ours = ours.ok_or(StampError::OtherDigest)?;
    require(imprint.read_content(OCTETS)?.0 == ours, StampError::OtherDigest)?;
    let _serial = info.read_content(INTEGER)?;
    let time = info.read_content(TIME)?.0;
    let _accuracy = info.read_content(SEQUENCE);
    let _ordering = info.read_content(BOOLEAN);
    let echoed = info.read_content(INTEGER);
    require(
        nonce.is_none_or(|nonce| echoed.is_ok_and(|echoed| echoed.0 == encode_integer_content(nonce))),
        StampError::OtherNonce,
    )?;
    let time = str::from_utf8(time).ok().filter(|time| time.ends_with('Z')).and_then(|time| time.split_at_checked(8));
    time.and_then(|(date, clock)| UnixMillis::from_rfc_3339(&format!("{date}T{clock}"))).ok_or(StampError::Malformed)
}

type Hash = fn(&[u8]) -> Vec<u8>;

fn hash_function_for(mut identifier: Der<'_>) -> Result<Hash, StampError> {
    match identifier.read_content(OID)?.0 {
        SHA256 => Ok(|bytes| hash(&digest::SHA256, bytes)),
        SHA384 => Ok(|bytes| hash(&digest::SHA384, bytes)),
        SHA512 => Ok(|bytes| hash(&digest::SHA512, bytes)),
        SM3 => Ok(|bytes| national::sm3_digest(bytes).to_vec()),
        _ => Err(StampError::Algorithm),
    }
}

fn hash(algorithm: &'static digest::Algorithm, bytes: &[u8]) -> Vec<u8> {
    digest::digest(algorithm, bytes).as_ref().to_vec()
}

/// The content of an INTEGER: the fewest bytes that leave the sign bit clear.
fn encode_integer_content(number: u64) -> Vec<u8> {
    let bytes = u128::from(number).to_be_bytes();
    let unneeded = bytes.windows(2).take_while(|pair| pair[0] == 0 && pair[1] < 0x80).count();
    bytes[unneeded..].to_vec()
}

fn require(holds: bool, otherwise: StampError) -> Result<(), StampError> {
    if holds { Ok(()) } else { Err(otherwise) }
}

/// DER elements that are still to be read.
#[derive(Clone, Copy)]
struct Der<'a>(&'a [u8]);

impl<'a> Der<'a> {
    /// The content of the next element. One with another tag stays unread, which suits optional fields.
    fn read_content(&mut self, tag: u8) -> Result<Self, StampError> {
        require(self.0.first() == Some(&tag), StampError::Malformed)?;
        let (rest, element) = Any::from_der(self.0).map_err(|_| StampError::Malformed)?;
        self.0 = rest;
        Ok(Self(element.data))
    }

    /// The next element with its tag and length.
    fn read_whole_element(&mut self) -> Result<&'a [u8], StampError> {
        let before = self.0;
        self.read_content(*before.first().ok_or(StampError::Malformed)?)?;
        Ok(&before[..before.len() - self.0.len()])
    }

    /// The content of a `ContentInfo` of this kind.
    fn read_content_info(&mut self, kind: &[u8]) -> Result<Self, StampError> {
        let mut info = self.read_content(SEQUENCE)?;
        require(info.read_content(OID)?.0 == kind, StampError::Malformed)?;
        info.read_content(FIELD_0)
    }

    /// The values of one of these attributes.
    fn find_attribute_values(mut self, name: &[u8]) -> Result<Self, StampError> {
        loop {
            let mut attribute = self.read_content(SEQUENCE)?;
            if attribute.read_content(OID)?.0 == name {
                return attribute.read_content(SET);
            }
        }
    }
}

// Tags.
const BOOLEAN: u8 = 0x01;
const INTEGER: u8 = 0x02;
const OCTETS: u8 = 0x04;
const NULL: u8 = 0x05;
const OID: u8 = 0x06;
const TIME: u8 = 0x18;
const SEQUENCE: u8 = 0x30;
const SET: u8 = 0x31;
const FIELD_0: u8 = 0xa0;
const FIELD_1: u8 = 0xa1;

// Object identifiers.
const SHA256: &[u8] = &[96, 134, 72, 1, 101, 3, 4, 2, 1];
const SHA384: &[u8] = &[96, 134, 72, 1, 101, 3, 4, 2, 2];
const SHA512: &[u8] = &[96, 134, 72, 1, 101, 3, 4, 2, 3];
const SIGNED_DATA: &[u8] = &[42, 134, 72, 134, 247, 13, 1, 7, 2];
/// The same in GB/T 35275.
const NATIONAL_SIGNED_DATA: &[u8] = &[42, 129, 28, 207, 85, 6, 1, 4, 2, 2];
const CONTENT_TYPE: &[u8] = &[42, 134, 72, 134, 247, 13, 1, 9, 3];
const MESSAGE_DIGEST: &[u8] = &[42, 134, 72, 134, 247, 13, 1, 9, 4];
const TST_INFO: &[u8] = &[42, 134, 72, 134, 247, 13, 1, 9, 16, 1, 4];
const SIGNING_CERTIFICATE: &[u8] = &[42, 134, 72, 134, 247, 13, 1, 9, 16, 2, 12];
const SIGNING_CERTIFICATE_V2: &[u8] = &[42, 134, 72, 134, 247, 13, 1, 9, 16, 2, 47];
const TIME_STAMPING: &[u8] = &[43, 6, 1, 5, 5, 7, 3, 8];
