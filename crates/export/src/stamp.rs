//! Adds a time-stamp (RFC 3161) to a package. The authority is sent the package's digest and nothing else.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use strongroom_client::Failure;
use strongroom_i18n::text_file;
use strongroom_net::web;
use strongroom_package::stamp::{self, Authority, Stamp};
use strongroom_package::{FileDigests, bag, check};
use strongroom_types::{msg, with_causes};

/// Puts a verified time-stamp into a package, unless it has one from this authority.
pub async fn stamp(top: &Path, url: &str, certificate_pem: &[u8]) -> Result<Stamp, Failure> {
    let failed =
        |error: &dyn std::error::Error| Failure::caused_by(msg!("time-stamp-request-failed", url), with_causes!(error));
    let authority = Authority::from_pem(certificate_pem).map_err(|error| failed(&error))?;
    let manifest = top.join(bag::TAG_MANIFEST);
    let digests = File::open(&manifest).and_then(|mut file| FileDigests::of(&mut file));
    let digest = digests.map_err(Failure::file("read", &manifest))?.sha256;
    let mut kept = fs::read_dir(top.join(check::STAMPS)).into_iter().flatten().flatten();
    if let Some(stamp) = kept
        .find_map(|file| stamp::verify(&text_file::read_bytes(file.path()).ok()?, &digest, None, Some(&authority)).ok())
    {
        return Ok(stamp);
    }
    let nonce = rand::random();
    let reply =
        web::post(url, stamp::QUERY_TYPE, stamp::request(&digest, nonce)).await.map_err(|error| failed(&error))?;
    if reply.status != 200 {
        return Err(failed(&io::Error::other(format!("HTTP {}", reply.status))));
    }
    let stamp = stamp::verify(&reply.body, &digest, Some(nonce), Some(&authority)).map_err(|error| failed(&error))?;
    put(top, &reply.body).map_err(Failure::file("write", top))?;
    Ok(stamp)
}

/// The draft lies beside the package: one that a crash left inside would make the package fail its check.
fn put(top: &Path, reply: &[u8]) -> io::Result<()> {
    let folder = top.join(check::STAMPS);
    fs::create_dir_all(&folder)?;
    let mut draft =
        tempfile::Builder::new().permissions(fs::Permissions::from_mode(0o644)).tempfile_in(top.join(".."))?;
    draft.write_all(reply)?;
    strongroom_files::file::put_new(draft, &top.join(check::stamp_path(reply)))?;
    strongroom_files::file::sync_folder(&folder)
}
