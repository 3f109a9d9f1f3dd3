//! The token that stands for a person's login. `Debug` never shows its bytes.

use sha2::{Digest as _, Sha256};
use strongroom_proto::identity::OpenLoginRequest;
use strongroom_types::Sha256Digest;

/// The secret of a login. It counts only together with the certificate of the console that opened the login.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct LoginToken([u8; 32]);

impl LoginToken {
    #[must_use]
    pub fn generate() -> Self {
        Self(rand::random())
    }

    #[must_use]
    pub const fn new(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    /// Its bytes, for a cookie.
    #[must_use]
    pub const fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }

    /// What the cluster is told of it when the login opens.
    #[must_use]
    pub fn digest(&self) -> Sha256Digest {
        Sha256Digest::new(Sha256::digest(self.0).into())
    }

    /// The decision that opens its login.
    #[must_use]
    pub fn open_login_request(&self) -> OpenLoginRequest {
        OpenLoginRequest { token_sha256: self.digest().into(), ..Default::default() }
    }
}

impl std::fmt::Debug for LoginToken {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LoginToken").finish_non_exhaustive()
    }
}
