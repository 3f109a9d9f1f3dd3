//! Certificates that are valid (RFC 5280) and that webpki refuses, since no web server has them: time-stamp authorities mark their
//! policies as critical. We demand no policy, so any is good. What else we do not know is unsupported.

use rustls_pki_types::{CertificateDer, SignatureVerificationAlgorithm};
use strongroom_types::UnixMillis;
use x509_parser::{certificate::X509Certificate, extensions::ParsedExtension, public_key::PublicKey};

use super::{ALGORITHMS, Der, SEQUENCE, StampError, require};
use crate::national::{self, SM2_WITH_SM3};

/// Certificates between a signer and its root.
const INTERMEDIATES_MAX: u32 = 6;
const RSA_BITS_MIN: usize = 2048;
const RSA_PSS: &[u8] = &[42, 134, 72, 134, 247, 13, 1, 1, 10];

/// Whether the signer's key made this signature. The name of the algorithm is not signed, so every sound one is tried.
pub(super) fn check_signature(
    signer: &CertificateDer<'_>,
    name: &[u8],
    message: &[u8],
    signature: &[u8],
) -> Result<(), StampError> {
    match verify_message_signature(&parse_certificate(signer)?, None, message, signature) {
        Some(true) => Ok(()),
        // PSS has many lengths of salt, of which we know one.
        Some(false) if name != RSA_PSS => Err(StampError::Signature),
        Some(false) | None => Err(StampError::UnsupportedKey),
    }
}

/// Whether a chain that held at `time` leads from the signer to one of the roots.
pub(super) fn check_chain_to_root(
    signer: &CertificateDer<'_>,
    others: &[CertificateDer<'_>],
    roots: &[CertificateDer<'_>],
    time: UnixMillis,
) -> Result<(), StampError> {
    let roots: Vec<_> = roots.iter().filter_map(|root| parse_certificate(root).ok()).collect();
    let others: Vec<_> = others.iter().filter_map(|other| parse_certificate(other).ok()).collect();
    let signer = parse_certificate(signer)?;
    let mut is_unsupported = false;
    let mut below = &signer;
    for depth in 0..=INTERMEDIATES_MAX {
        let mut algorithm = Der(below.as_raw()).read_content(SEQUENCE)?;
        algorithm.read_whole_element()?;
        let algorithm = algorithm.read_content(SEQUENCE)?.0;
        let mut has_issued = |issuer: &&X509Certificate<'_>| {
            issuer.subject().as_raw() == below.issuer().as_raw() && {
                let holds = verify_message_signature(
                    issuer,
                    Some(algorithm),
                    below.tbs_certificate.as_ref(),
                    &below.signature_value.data,
                );
                let holds = holds.filter(|holds| {
                    !holds || (has_only_supported_extensions(below) && has_only_supported_extensions(issuer))
                });
                is_unsupported |= holds.is_none();
                holds == Some(true)
            }
        };
        if roots.iter().any(|root| has_issued(&root)) {
            return Ok(());
        }
        match others.iter().filter(|other| may_issue(other, depth, time) && *other != below).find(has_issued) {
            Some(issuer) => below = issuer,
            None => break,
        }
    }
    require(!is_unsupported, StampError::UnsupportedChain)?;
    Err(StampError::OtherAuthority)
}

/// Whether it was an authority at that time, with `depth` others below it.
fn may_issue(issuer: &X509Certificate<'_>, depth: u32, time: UnixMillis) -> bool {
    let validity = issuer.validity();
    let constraints = issuer.basic_constraints().ok().flatten().map(|found| found.value);
    (validity.not_before.timestamp()..=validity.not_after.timestamp()).contains(&(time.0 / 1000))
        && constraints.is_some_and(|own| own.ca && own.path_len_constraint.is_none_or(|max| depth <= max))
        && issuer.key_usage().is_ok_and(|usage| usage.is_none_or(|usage| usage.value.key_cert_sign()))
        && issuer.extended_key_usage().is_ok_and(|usage| usage.is_none_or(|usage| usage.value.time_stamping))
}

fn has_only_supported_extensions(certificate: &X509Certificate<'_>) -> bool {
    certificate.extensions().iter().all(|extension| match extension.parsed_extension() {
        ParsedExtension::BasicConstraints(_)
        | ParsedExtension::KeyUsage(_)
        | ParsedExtension::ExtendedKeyUsage(_)
        | ParsedExtension::SubjectAlternativeName(_)
        | ParsedExtension::CertificatePolicies(_) => true,
        ParsedExtension::NameConstraints(_) => false,
        _ => !extension.critical,
    })
}

/// None where no algorithm is for this key, and of this identifier if one is given. A key of another family has not signed.
fn verify_message_signature(
    holder: &X509Certificate<'_>,
    algorithm: Option<&[u8]>,
    message: &[u8],
    signature: &[u8],
) -> Option<bool> {
    let key = holder.public_key();
    let kind = Der(key.raw).read_content(SEQUENCE).ok()?.read_content(SEQUENCE).ok()?.0;
    let is_rsa = |identifier: &[u8]| identifier.get(2..10) == Some(&RSA_PSS[..8]);
    if algorithm.is_some_and(|named| is_rsa(named) != is_rsa(kind)) {
        return Some(false);
    }
    if national::is_sm2_key(key) {
        let is_named = algorithm.is_none_or(|named| named.get(2..10) == Some(SM2_WITH_SM3));
        return is_named.then(|| national::is_valid_with_default_or_empty_id(key, message, signature));
    }
    let is_short = matches!(key.parsed(), Ok(PublicKey::RSA(rsa)) if rsa.key_size() < RSA_BITS_MIN);
    let fits = |by: &&&dyn SignatureVerificationAlgorithm| {
        !is_short && *by.public_key_alg_id() == *kind && algorithm.is_none_or(|named| *by.signature_alg_id() == *named)
    };
    let mut fitting = ALGORITHMS.iter().filter(fits).peekable();
    fitting.peek()?;
    Some(fitting.any(|by| by.verify_signature(&key.subject_public_key.data, message, signature).is_ok()))
}

fn parse_certificate<'a>(certificate: &'a CertificateDer<'_>) -> Result<X509Certificate<'a>, StampError> {
    Ok(x509_parser::parse_x509_certificate(certificate).map_err(|_| StampError::Malformed)?.1)
}
