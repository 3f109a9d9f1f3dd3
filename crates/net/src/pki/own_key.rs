//! Keys that never leave their machine: their owner shows the public half, and gets a certificate for it.

use rcgen::{
    CertificateParams, CertificateSigningRequestParams, DistinguishedName, DnType, KeyPair, PKCS_ECDSA_P256_SHA256,
    PublicKeyData as _,
};
use rustls::pki_types::{CertificateSigningRequestDer, SubjectPublicKeyInfoDer, pem::PemObject as _};
use strongroom_types::Message;
use x509_parser::certification_request::X509CertificationRequest;
use x509_parser::prelude::FromDer as _;
use zeroize::Zeroizing;

use super::{PkiError, PrivateKeyPem};

/// A private key on its owner's machine.
pub struct OwnKey(KeyPair);

impl OwnKey {
    pub fn create() -> Result<Self, PkiError> {
        Ok(Self(KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?))
    }

    /// Reads one in PEM.
    pub fn load(pem: &str) -> Result<Self, PkiError> {
        KeyPair::from_pem(pem).map(Self).map_err(|error| PkiError::NotAKey(Message::english_prose(error)))
    }

    #[must_use]
    pub fn private_pem(&self) -> PrivateKeyPem {
        PrivateKeyPem(Zeroizing::new(self.0.serialize_pem()))
    }

    /// The public half in DER (SubjectPublicKeyInfo).
    #[must_use]
    pub fn public_key_der(&self) -> Vec<u8> {
        self.0.subject_public_key_info()
    }

    /// A request for a certificate (PKCS #10) in PEM, as `openssl req -new` makes it.
    pub fn signing_request(&self, name: &str) -> Result<String, PkiError> {
        build_signing_request(&self.0, name)
    }
}

pub(super) fn build_signing_request(key: &impl rcgen::SigningKey, name: &str) -> Result<String, PkiError> {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    Ok(params.serialize_request(key)?.pem()?)
}

/// The contents of a request for a certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateRequest {
    /// The name that they gave themselves, where they did.
    pub name: Option<String>,
    /// Their public key in DER (SubjectPublicKeyInfo).
    pub key: Vec<u8>,
}

/// Reads a request for a certificate, whose signature shows that the key is theirs, or a public key alone; both in PEM.
pub fn parse_signing_request(pem: &[u8]) -> Result<CertificateRequest, PkiError> {
    let wrong = |error: String| PkiError::NotARequest(error);
    if let Ok(request) = CertificateSigningRequestDer::from_pem_slice(pem) {
        CertificateSigningRequestParams::from_der(&request).map_err(|error| wrong(error.to_string()))?;
        let (_, request) = X509CertificationRequest::from_der(&request).map_err(|error| wrong(error.to_string()))?;
        let info = &request.certification_request_info;
        let name = info.subject.iter_common_name().next().and_then(|name| name.as_str().ok()).map(str::to_owned);
        return Ok(CertificateRequest { name, key: info.subject_pki.raw.to_vec() });
    }
    let key = SubjectPublicKeyInfoDer::from_pem_slice(pem).map_err(|error| wrong(error.to_string()))?;
    Ok(CertificateRequest { name: None, key: key.to_vec() })
}
