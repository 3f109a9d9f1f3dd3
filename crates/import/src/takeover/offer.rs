//! What a row and its file are offered to the cluster as. The plan and the run both come here.

use std::os::unix::ffi::OsStrExt as _;
use std::path::PathBuf;
use std::sync::{Arc, atomic::AtomicBool};

use strongroom_client::OriginalDetails;
use strongroom_files::file_name;
use strongroom_media::{FileDescription, TypedValues};
use strongroom_types::{ItemDigest, Joint, Message, Reason, Refusal, UnixMillis, media_facts::Finding, msg, takeover};

use super::{Claims, Row, Tree, digest};

/// After these refusals every other row would be refused too.
pub(super) const ENDS: [Reason; 6] = [
    Reason::QuotaExceeded,
    Reason::RoleNotAllowed,
    Reason::PrincipalRevoked,
    Reason::UnknownPrincipal,
    Reason::NotYourStep,
    Reason::Unauthenticated,
];

/// Reads the files of one takeover.
#[derive(Clone)]
pub(super) struct Reader {
    name: Arc<str>,
    depth: Depth,
    is_sm3: Arc<AtomicBool>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Depth {
    /// Compares only a digest for which the row could be refused.
    Plan,
    Run,
}

pub(super) struct Offer {
    pub(super) path: PathBuf,
    pub(super) original: OriginalDetails,
    /// The BLAKE3 of the bytes that were compared with the old digest.
    pub(super) expected: Option<ItemDigest>,
    pub(super) is_different: bool,
}

impl Reader {
    pub(super) fn new(name: &str, depth: Depth) -> Self {
        Self { name: name.into(), depth, is_sm3: Arc::default() }
    }

    pub(super) async fn prepare_offer(&self, tree: &Tree, row: &Row) -> Result<Offer, Message> {
        let within = &tree.files[row.file.expect("a new row has a file")].path;
        let reader = self.clone();
        let path = tree.root.join(within);
        let within = file_name::display_path(within);
        let claims = row.claims();
        let read = tokio::task::spawn_blocking(move || reader.build_offer_from_file(path, &within, claims));
        read.await.unwrap_or_else(|_| Err(msg!("file-thread-died")))
    }

    fn build_offer_from_file(&self, path: PathBuf, within: &str, claims: Claims) -> Result<Offer, Message> {
        let [start, end] = claims.times.map(|time| time.map(UnixMillis));
        let FileDescription { start, end, media_type, mut facts } =
            strongroom_card::read_file_description(&path, within, &TypedValues { start, end, media_type: None })?;
        let claimed = &claims.digest;
        let is_whole = digest::has_full_length(&claims.digest);
        let compares = !claimed.is_empty() && (self.depth == Depth::Run || !is_whole);
        let unread =
            |error| msg!("file-operation-failed", action = Message::term("read"), path = path.display(), error);
        let compared =
            compares.then(|| digest::compare_with_file(&path, claimed, &self.is_sm3)).transpose().map_err(unread)?;
        let is_different = compared.is_some_and(|it| it.algorithm.is_none());
        if is_different && !is_whole {
            return Err(msg!("takeover-digest-short", digits = claimed.len()));
        }
        let mut labels = claims.labels;
        labels.insert(takeover::NAME.to_owned(), self.name.to_string());
        if !claimed.is_empty() {
            let algorithm = compared.and_then(|it| it.algorithm).map(|name| format!("{name}:"));
            labels.insert(takeover::DIGEST.to_owned(), algorithm.unwrap_or_default() + claimed);
        }
        facts
            .findings
            .extend([Finding::TakenOver].into_iter().chain(is_different.then_some(Finding::OldDigestDiffers)));
        let (file_name, file_name_bytes) = match claims.name {
            Some(meant) => (meant, path.file_name().map(|name| name.as_bytes().to_vec().into())),
            None => file_name::display_name(&path),
        };
        let original = OriginalDetails {
            device: claims.device.parse().expect("the plan has read it"),
            unit: claims.unit.parse().expect("the cluster has named it"),
            recorded_start: start,
            recorded_end: end,
            facts: Some(facts),
            activity: None,
            device_proof: None,
            derived: None,
            file_name,
            file_name_bytes,
            labels,
            media_type,
        };
        Ok(Offer { path, original, expected: compared.map(|it| it.blake3), is_different })
    }
}

/// The cluster's refusal as the problem of a row.
pub(super) fn refusal_as_problem(refusal: &Refusal) -> Message {
    Joint::Semicolon.join([&refusal.message, &refusal.remedy].into_iter().filter(|part| !part.is_empty()))
}
