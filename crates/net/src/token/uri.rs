//! The name of a key in a token (RFC 7512). An attribute that we would not heed is refused.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::str::FromStr;

use percent_encoding::percent_decode_str;
use strongroom_types::{Message, msg};

use super::error::TokenError;
use super::info::Info;

const SCHEME: &str = "pkcs11:";
const BYTES_MAX: usize = 1024;
const SELECTORS: [&str; 4] = ["token", "serial", "model", "manufacturer"];

/// Such as `pkcs11:token=ukey;object=wang?module-path=/usr/lib/opensc-pkcs11.so`. It holds no PIN.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Uri {
    text: String,
    selectors: [Option<String>; 4],
    pub(super) object: String,
    pub(super) module: PathBuf,
    pub(crate) pin_source: Option<PathBuf>,
}

impl Uri {
    /// Whether a key file names a token instead of holding a key.
    #[must_use]
    pub fn is_token_uri(text: &str) -> bool {
        text.starts_with(SCHEME)
    }

    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.text
    }

    pub(super) fn selects_token(&self, token: &Info) -> bool {
        self.selectors.iter().zip(&token.names).all(|(wanted, own)| wanted.as_ref().is_none_or(|wanted| wanted == own))
    }
}

impl FromStr for Uri {
    type Err = TokenError;

    fn from_str(text: &str) -> Result<Self, TokenError> {
        let text = text.trim();
        let malformed = || TokenError::Uri(msg!("token-uri-form"));
        let rest = text.strip_prefix(SCHEME).filter(|rest| rest.len() <= BYTES_MAX && !rest.contains(char::is_control));
        let mut given = BTreeMap::new();
        for pair in rest.ok_or_else(malformed)?.split([';', '?', '&']).filter(|pair| !pair.is_empty()) {
            let (name, value) = pair.split_once('=').ok_or_else(malformed)?;
            let value = percent_decode_str(value).decode_utf8().map_err(|_| malformed())?;
            if value.is_empty() || given.insert(name, value.into_owned()).is_some() {
                return Err(malformed());
            }
        }
        let mut need = |name| given.remove(name).ok_or_else(|| TokenError::Uri(msg!("token-uri-lacks", name)));
        let object = need("object")?;
        let module = PathBuf::from(need("module-path")?);
        let pin_source = given.remove("pin-source").map(|path| PathBuf::from(path.trim_start_matches("file:")));
        // p11tool prints it. What the key is used for decides its class.
        given.remove("type");
        let selectors = SELECTORS.map(|name| given.remove(name));
        if let Some(name) = given.keys().next() {
            return Err(TokenError::Uri(msg!("token-uri-attribute-unknown", name = Message::quoted(name))));
        }
        // A service runs in another folder than the command that named them.
        if [&module].into_iter().chain(&pin_source).any(|path| path.is_relative()) {
            return Err(TokenError::Uri(msg!("token-uri-path-relative")));
        }
        Ok(Self { text: text.to_owned(), selectors, object, module, pin_source })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_would_not_be_heeded_is_refused_and_no_pin_is_repeated() {
        let uri: Uri =
            "pkcs11:token=a%20b;object=%E7%8E%8B;type=private?module-path=/m.so&pin-source=file:/p".parse().unwrap();
        assert_eq!((uri.selectors[0].as_deref(), &*uri.object, uri.pin_source), (Some("a b"), "王", Some("/p".into())));
        for wrong in [
            "pkcs11:object=a",
            "pkcs11:token=a?module-path=/m.so",
            "pkcs11:object=a?module-path=m.so",
            "pkcs11:object=a;object=b?module-path=/m.so",
            "pkcs11:object=a;id=%01?module-path=/m.so",
            "pkcs11:object=a\nb?module-path=/m.so",
            "pkcs11:object=a?module-path=/m.so&pin-value=271828",
        ] {
            assert!(!wrong.parse::<Uri>().expect_err(wrong).to_string().contains("271828"));
        }
    }
}
