//! Adds a time-stamp (RFC 3161) to a package. The authority is sent the package's digest and nothing else.

use std::io;
use std::path::Path;

use strongroom_client::Failure;
use strongroom_net::web;
use strongroom_package::check;
use strongroom_package::stamp::{self, Authority, Imprint, Stamp, StampError};
use strongroom_types::{msg, with_causes};

use crate::added;

/// Puts a verified time-stamp into a package, unless it has one from this authority.
pub async fn add_time_stamp(top: &Path, url: &str, certificate_pem: &[u8]) -> Result<Stamp, Failure> {
    let failed = |error: &dyn std::error::Error| {
        Failure::from_operation_and_cause(msg!("time-stamp-request-failed", url), with_causes!(error))
    };
    let authority = Authority::from_pem(certificate_pem).map_err(|error| failed(&error))?;
    let digest = Imprint::by_hashing_bytes(&added::read_tag_manifest(top)?);
    let is_ours = |reply: Vec<u8>| stamp::verify(&reply, digest, None, Some(&authority)).ok();
    if let Some(stamp) = added::read_files_in_folder(top, check::STAMPS).find_map(is_ours) {
        return Ok(stamp);
    }
    let nonce = rand::random();
    let mut refusal = StampError::Malformed;
    for request in digest.build_requests(nonce) {
        let reply =
            web::post_following_redirects(url, stamp::QUERY_TYPE, request).await.map_err(|error| failed(&error))?;
        if reply.status != 200 {
            return Err(failed(&io::Error::other(format!("HTTP {}", reply.status))));
        }
        match stamp::verify(&reply.body, digest, Some(nonce), Some(&authority)) {
            Ok(stamp) => {
                return added::write_new_file(top, &check::stamp_path(&reply.body), &reply.body).map(|()| stamp);
            }
            Err(error @ StampError::Refused(_)) => refusal = error,
            Err(error) => return Err(failed(&error)),
        }
    }
    Err(failed(&refusal))
}
