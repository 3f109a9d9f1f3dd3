//! Compares the state that surviving machines would restore with the states in an archive. It only reads the archive.

use std::{collections::BTreeSet, time::Duration};

use strongroom_codec::backup::BackupKey;
use strongroom_custody::archive::ArchiveRow;
use strongroom_types::{ClusterId, Refusal, msg};

use crate::{
    history::{Lineage, StatePosition},
    layout::{self, HEAD_BYTES_MAX, Names},
    targets::{self, ArchiveReader, silence::with_stall_timeout, wrong_state_refusal},
};

/// An archive that does not answer must not hold up a restore.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// A state with records that the restored one lacks.
pub struct NewerState {
    pub position: StatePosition,
    /// Whether the key opens its head. If not, it is under a later key, or somebody made the name up.
    pub is_proven: bool,
}

/// The newest such state of each history that was not given up. Fails if the place does not hold this archive.
pub async fn newer_states(
    source: &dyn ArchiveReader,
    (cluster, archive): (ClusterId, &ArchiveRow),
    lineage: &Lineage,
    key: &BackupKey,
) -> Result<Vec<NewerState>, Refusal> {
    let comparing = async {
        let mut heads = layout::list_heads(source, &Names::new(cluster, archive.id).heads_prefix()).await?;
        if heads.is_empty() {
            let cause = msg!("archive-not-at-place", place = archive.settings.place);
            return Err(wrong_state_refusal(cause, msg!("hint-archive-check-address")));
        }
        heads.retain(|(name, _)| !lineage.descends_from(&name.position) && !name.position.is_discarded_in(archive));
        let mut found = Vec::new();
        let mut seen = BTreeSet::new();
        for copies in heads.chunk_by(|one, other| one.0 == other.0) {
            let position = copies[0].0.position.clone();
            let mut is_proven = false;
            if !seen.insert(position.history.clone()) {
                continue;
            }
            for (_, listed) in copies {
                match layout::open_without_lists(source, key, listed, HEAD_BYTES_MAX).await {
                    Err(refusal) if targets::is_permanent_error(&refusal) => {}
                    head => is_proven |= head?.is_some(),
                }
            }
            found.push(NewerState { position, is_proven });
        }
        Ok(found)
    };
    let silent = || Err(wrong_state_refusal(msg!("archive-silent"), msg!("hint-archive-check-address")));
    with_stall_timeout(SILENCE_MAX, comparing).await.unwrap_or_else(silent)
}
