//! The files of certificate authorities, and of what they issue.

use std::path::{Path, PathBuf};

use strongroom_client::Failure;
use strongroom_files::file_name::check_name;

use strongroom_net::pki::{self, Authority, AuthorityKind, PrivateKeyPem};
use strongroom_types::msg;
use zeroize::Zeroizing;

use crate::home::read_text;

/// Gives the passphrase of a key that is locked.
pub type AskPassphrase<'a> = dyn Fn() -> Result<Zeroizing<String>, Failure> + Sync + 'a;

/// An authority from its two files in `folder`; where its key is locked, `passphrase` is called.
pub fn load_authority(
    folder: &Path,
    kind: AuthorityKind,
    passphrase: &AskPassphrase<'_>,
) -> Result<Authority, Failure> {
    let read = |extension: &str| read_text(&folder.join(format!("{}.{extension}", file_stem(kind))));
    let certificate = read("pem")?;
    let key = Zeroizing::new(read("key")?);
    if !PrivateKeyPem::is_locked(&key) {
        return Ok(Authority::load(&certificate, &key)?);
    }
    let opened = PrivateKeyPem::unlock(&key, &passphrase()?);
    Ok(Authority::load(&certificate, opened?.expose())?)
}

/// The name of an authority's files, without their extension.
pub const fn file_stem(kind: AuthorityKind) -> &'static str {
    match kind {
        AuthorityKind::Client => "client-ca",
        AuthorityKind::Peer => "peer-ca",
    }
}

/// Writes certificate and key, and never over a key that is there: it may be the only one.
pub fn write_certificate_and_key(
    folder: &Path,
    name: &str,
    certificate_pem: &str,
    key_pem: &PrivateKeyPem,
) -> Result<PathBuf, Failure> {
    check_name(name).map_err(Failure::usage)?;
    let certificate = folder.join(format!("{name}.pem"));
    let key = folder.join(format!("{name}.key"));
    if key.exists() {
        return Err(Failure::failed(msg!("path-already-exists", path = key.display()))
            .or_hint(msg!("hint-other-folder-or-renew")));
    }
    pki::write_private_key(&key, key_pem)?;
    pki::write_certificate(&certificate, certificate_pem)?;
    Ok(certificate)
}

#[cfg(test)]
mod tests {
    use strongroom_net::pki::Validity;
    use strongroom_types::ClusterId;

    use super::*;
    use crate::clock::now;

    #[test]
    fn a_key_is_never_overwritten() {
        let folder = tempfile::tempdir().expect("a folder");
        let authority =
            Authority::create(AuthorityKind::Client, ClusterId::new([1; 16]), now().expect("a clock")).expect("made");
        let issued = authority
            .issue_client_certificate("legal", Validity::for_days_from(now().expect("a clock"), 1))
            .expect("issued");
        let write = || write_certificate_and_key(folder.path(), "legal", &issued.certificate_pem, &issued.key_pem);
        write().expect("writes");
        assert!(write().expect_err("a key is there").render(strongroom_i18n::Lang::En).contains("is there already"));
        for name in ["", "../x", ".hidden"] {
            assert_eq!(
                write_certificate_and_key(folder.path(), name, "", &issued.key_pem).expect_err(name).exit_code(),
                2
            );
        }
    }
}
