//! SM2 signatures and SM3 digests (GB/T 32918, GB/T 32905). We only verify: signing is for the agency's certified device.

use sm2::dsa::{Signature, VerifyingKey, signature::Verifier as _};
use sm3::Digest as _;
use x509_parser::x509::SubjectPublicKeyInfo;

/// The object identifiers of SM3, of the curve, and of a signature with both.
pub(crate) const SM3: &[u8] = &[42, 129, 28, 207, 85, 1, 131, 17];
const CURVE: &[u8] = &[42, 129, 28, 207, 85, 1, 130, 45];
pub(crate) const SM2_WITH_SM3: &[u8] = &[42, 129, 28, 207, 85, 1, 131, 117];
/// The signer's id that GB/T 35276 sets.
const SIGNER_ID: &str = "1234567812345678";

pub(crate) fn sm3_digest(bytes: &[u8]) -> [u8; 32] {
    sm3::Sm3::digest(bytes).into()
}

pub(crate) fn is_sm2_key(key: &SubjectPublicKeyInfo<'_>) -> bool {
    key.algorithm.parameters.as_ref().is_some_and(|curve| curve.data == CURVE)
}

/// The signature is DER, or r and s side by side as devices give them.
pub(crate) fn is_valid_sm2_signature(key: &SubjectPublicKeyInfo<'_>, message: &[u8], signature: &[u8]) -> bool {
    is_valid_with_signer_id(SIGNER_ID, key, message, signature)
}

/// Also takes the empty id, with which OpenSSL signs certificates unless it is told otherwise.
pub(crate) fn is_valid_with_default_or_empty_id(
    key: &SubjectPublicKeyInfo<'_>,
    message: &[u8],
    signature: &[u8],
) -> bool {
    [SIGNER_ID, ""].into_iter().any(|id| is_valid_with_signer_id(id, key, message, signature))
}

fn is_valid_with_signer_id(id: &str, key: &SubjectPublicKeyInfo<'_>, message: &[u8], signature: &[u8]) -> bool {
    let Ok(signature) = Signature::from_der(signature).or_else(|_| Signature::from_slice(signature)) else {
        return false;
    };
    is_sm2_key(key)
        && VerifyingKey::from_sec1_bytes(id, &key.subject_public_key.data)
            .is_ok_and(|key| key.verify(message, &signature).is_ok())
}
