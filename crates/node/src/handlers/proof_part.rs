//! Hands a certificate out in parts. It has a record for every disk, so that of a large cluster fits no message.
//!
//! A node keeps nothing between two parts. The token names the checkpoint under which any node makes the same file again.

use strongroom_machine::machine::{CHECKPOINT, CheckpointRow};
use strongroom_types::rows::encode;

use super::{page::BYTES_MAX, prelude::*};

/// Some bytes of a file, and how it goes on.
pub(super) struct Part {
    pub(super) bytes: Bytes,
    pub(super) offset_bytes: u64,
    /// Empty after the last.
    pub(super) next_token: Bytes,
}

/// The checkpoint, the digest of the whole file, and where the next part begins.
type Token = (CheckpointRow, [u8; 32], usize);

/// `part_bytes` and `token` are the request's; `make` gives the file under a checkpoint.
pub(super) fn certificate_part_at_token(
    rows: &dyn Rows,
    part_bytes: u32,
    token: &[u8],
    make: impl FnOnce(Option<CheckpointRow>) -> Result<Vec<u8>, Refusal>,
) -> Result<Part, Stop> {
    let wrong = || Refusal::invalid(msg!("page-token-wrong-list"));
    let (under, file, from) = if token.is_empty() {
        let under = CHECKPOINT.read(rows, &())?;
        (under.clone(), make(under)?, 0)
    } else {
        let (under, digest, from): Token = minicbor::decode(token).map_err(|_| wrong())?;
        // The caller may have made the checkpoint up.
        let file = make(Some(under.clone())).ok().filter(|file| from < file.len() && blake3::hash(file) == digest);
        (Some(under), file.ok_or_else(wrong)?, from)
    };
    let end = match usize::try_from(part_bytes).unwrap_or(usize::MAX) {
        0 => file.len(),
        asked => file.len().min(from + asked.min(BYTES_MAX)),
    };
    let next_token = match under {
        Some(under) if end < file.len() => encode(&(under, *blake3::hash(&file).as_bytes(), end)).into(),
        _ => Bytes::new(),
    };
    Ok(Part { bytes: Bytes::from(file).slice(from..end), offset_bytes: from as u64, next_token })
}
