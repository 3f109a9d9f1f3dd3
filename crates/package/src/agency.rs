//! The agency's SM2 signature on a package. It is over the tag manifest, which lists every other file.
//!
//! Its file is the signer's certificate in PEM, and then the signature in a block of its own. A certificate proves nothing by
//! itself: the receiver compares it with one that came another way.

use base64::{Engine, prelude::BASE64_STANDARD};
use sha2::{Digest as _, Sha256};
use strongroom_types::{Sha256Digest, ToMessage, UnixMillis};
use x509_parser::{certificate::X509Certificate, pem::Pem};

use crate::national;

/// Where signatures are. No manifest can list them, so each is named by its own digest.
pub const SIGNATURES: &str = "proofs/signatures/";
pub const FILE_BYTES_MAX: usize = 64 << 10;

const CERTIFICATE: &str = "CERTIFICATE";
const SIGNATURE: &str = "SIGNATURE";

/// A certificate for an SM2 key that may sign.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Signer(Vec<u8>);

/// A signature that holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerifiedSignature {
    /// The subject of its certificate.
    pub signer: String,
    /// Whether the reader gave a certificate with this key.
    pub is_trusted: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, ToMessage)]
pub enum SignatureError {
    #[message("agency-certificate-unreadable")]
    Unreadable,
    #[message("agency-certificate-unusable")]
    NoCertificate,
    #[message("agency-certificate-not-valid", from, until)]
    NotValid { from: UnixMillis, until: UnixMillis },
    #[message("agency-signature-invalid")]
    Invalid,
}

impl Signer {
    /// Reads a certificate in DER or PEM. Of a chain, in any order, it takes the one that is no authority's.
    pub fn from_der_or_pem(bytes: &[u8]) -> Result<Self, SignatureError> {
        let all: Vec<_> = pem_blocks(bytes, CERTIFICATE).chain([bytes.to_vec()]).collect();
        let all = all.iter().filter_map(|der| x509_parser::parse_x509_certificate(der).ok());
        let (_, certificate) = all.min_by_key(|(_, it)| it.is_ca()).ok_or(SignatureError::Unreadable)?;
        // Agencies hold a pair of certificates, and the second is only for encryption.
        let may_sign = certificate.key_usage().is_ok_and(|usage| {
            usage.is_none_or(|usage| usage.value.digital_signature() || usage.value.non_repudiation())
        });
        let is_usable = may_sign && national::is_sm2_key(certificate.public_key());
        is_usable.then(|| Self(certificate.as_raw().to_vec())).ok_or(SignatureError::NoCertificate)
    }

    /// Refuses a certificate that has ended, or has not begun.
    pub fn check_validity_period(&self, now: UnixMillis) -> Result<(), SignatureError> {
        let validity = self.parse_certificate().validity().clone();
        let [from, until] = [validity.not_before, validity.not_after].map(|time| UnixMillis(time.timestamp() * 1000));
        (from..=until).contains(&now).then_some(()).ok_or(SignatureError::NotValid { from, until })
    }

    /// The file for a signature as a device gave it: in binary, base64 or hexadecimal.
    pub fn wrap_signature_as_file(&self, manifest: &[u8], given: &[u8]) -> Result<Vec<u8>, SignatureError> {
        let text: String = String::from_utf8_lossy(given).split_whitespace().collect();
        let mut readings =
            [Some(given.to_vec()), hex::decode(&text).ok(), BASE64_STANDARD.decode(&text).ok()].into_iter().flatten();
        let signature = readings.find(|signature| {
            national::is_valid_sm2_signature(self.parse_certificate().public_key(), manifest, signature)
        });
        let signature = signature.ok_or(SignatureError::Invalid)?;
        // OpenSSL reads only DER.
        let der = sm2::dsa::Signature::from_der(&signature).or_else(|_| sm2::dsa::Signature::from_slice(&signature));
        let der = der.map_err(|_| SignatureError::Invalid)?.to_der();
        Ok([encode_pem(CERTIFICATE, &self.0), encode_pem(SIGNATURE, der.as_bytes())].concat().into_bytes())
    }

    fn parse_certificate(&self) -> X509Certificate<'_> {
        x509_parser::parse_x509_certificate(&self.0).expect("it was read").1
    }
}

/// Verifies the file of a signature. The signer's name is that in `trusted`, if the keys are the same.
pub fn verify_signature_file(
    file: &[u8],
    manifest: &[u8],
    trusted: Option<&Signer>,
) -> Result<VerifiedSignature, SignatureError> {
    let own = Signer::from_der_or_pem(file).map_err(|_| SignatureError::Invalid)?;
    let signature = pem_blocks(file, SIGNATURE).next().ok_or(SignatureError::Invalid)?;
    if file.len() > FILE_BYTES_MAX
        || !national::is_valid_sm2_signature(own.parse_certificate().public_key(), manifest, &signature)
    {
        return Err(SignatureError::Invalid);
    }
    let trusted = trusted
        .filter(|trusted| trusted.parse_certificate().public_key().raw == own.parse_certificate().public_key().raw);
    let signer = trusted.unwrap_or(&own).parse_certificate().subject().to_string().replace(char::is_control, " ");
    Ok(VerifiedSignature { signer, is_trusted: trusted.is_some() })
}

/// Where this file belongs in a package.
#[must_use]
pub fn signature_path(file: &[u8]) -> String {
    format!("{SIGNATURES}{}.pem", &Sha256Digest::new(Sha256::digest(file).into()).to_string()[..16])
}

fn pem_blocks(pem: &[u8], label: &str) -> impl Iterator<Item = Vec<u8>> {
    Pem::iter_from_buffer(pem)
        .map_while(Result::ok)
        .filter(move |block| block.label == label)
        .map(|block| block.contents)
}

fn encode_pem(label: &str, bytes: &[u8]) -> String {
    let lines: Vec<_> = bytes.chunks(48).map(|line| BASE64_STANDARD.encode(line)).collect();
    format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", lines.join("\n"))
}
