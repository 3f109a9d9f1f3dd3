//! Plans a restore onto new machines, from the metadata in an archive. No old machine is needed, and all count as lost.

use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use anyhow::Context;
use strongroom_archive::layout::CONTENTS;
use strongroom_codec::{backup::BackupKey, wrap::KeyEncryptionKey};
use strongroom_custody::{
    archive::{ArchiveRegister, ArchiveRow},
    base::cluster::{CLUSTER, COUNTERS},
    organisation::{
        admission,
        restore::{RestoreOrder, RestorePlan, TERMS_LEFT_OUT},
    },
};
use strongroom_ledger::{Policy, tree};
use strongroom_machine::{NodeRequest, policies, restore};
use strongroom_metastore::{backup::PartName, catalog::MachineApplier, offline::Replica};
use strongroom_topology::{self as topology, read};
use strongroom_types::{NodeId, msg, rows::Rows};

use super::{MetadataExtent, backup::BackupWithKey, refusal_to_error};

/// The inputs of a restore plan.
pub struct RestoreInputs<'a> {
    pub requests: &'a [NodeRequest],
    /// Indexes into `requests`.
    pub voters: &'a [usize],
    pub kek: &'a KeyEncryptionKey,
    pub reason: &'a str,
    /// The largest ledger size among the known states of the same history.
    pub known: u64,
    /// The latest term at which any other history began.
    pub term: u64,
}

/// A restore plan, with the details to show to people.
pub struct PlannedRestore {
    /// Not signed yet.
    pub order: RestoreOrder,
    pub items: u64,
    pub archives: Vec<ArchiveRow>,
}

/// The metadata in a folder that `strongroom_archive::layout::download_tables` has filled.
pub fn open_backup_folder(
    folder: &Path,
    kek: &KeyEncryptionKey,
) -> anyhow::Result<BackupWithKey<impl Fn(&PartName) -> io::Result<File> + use<>>> {
    let path = folder.join(CONTENTS);
    let folder: PathBuf = folder.to_owned();
    let contents = fs::read(&path).with_context(|| msg!("path-unreadable", path).into_error())?;
    Ok(BackupWithKey {
        key: BackupKey::derive(kek),
        contents,
        part: move |name: &PartName| File::open(folder.join(hex::encode(name))),
    })
}

/// Unpacks and verifies `metadata` in the empty folder `scratch`, where it stays unencrypted, and runs `look` on it.
/// The voters must have signed it, and `kek` must unwrap its item keys.
pub fn with_verified_unpacked_rows<T>(
    (metadata, genesis): (&Path, &Path),
    scratch: &Path,
    kek: &KeyEncryptionKey,
    look: impl FnOnce(&mut dyn Rows, MetadataExtent) -> T,
) -> anyhow::Result<T> {
    let node = NodeId(1);
    let absent = || msg!("node-metadata-absent").into_error();
    open_backup_folder(metadata, kek)?.unpack(genesis, node, scratch)?;
    let replica = Replica::open(&super::backup::metastore_config_in(scratch, node), Arc::new(MachineApplier))?
        .with_context(absent)?;
    let newest = super::metadata_extent(&replica)?.with_context(absent)?;
    replica.read_at_log_end(|rows| super::check_key_unwraps_items(rows, kek).map(|()| look(rows, newest)))?
}

/// Makes the plan from the rows that [`with_verified_unpacked_rows`] provides.
pub fn plan_restore(
    rows: &mut dyn Rows,
    newest: MetadataExtent,
    wanted: &RestoreInputs<'_>,
) -> anyhow::Result<PlannedRestore> {
    let no_cluster = || msg!("metadata-without-cluster").into_error();
    let last = read::nodes(rows)?.iter().map(|node| node.id.0).fold(admission::highest_node_number(rows)?, u64::max);
    let machines: Vec<_> =
        (last + 1..).map(NodeId).zip(wanted.requests.iter().map(|request| request.to_bytes().into())).collect();
    let mut voters: Vec<_> = wanted.voters.iter().map(|position| machines[*position].0).collect();
    voters.sort_unstable();
    let head = tree::head(rows)?;
    let people = restore::prove_signer_registrations(rows).map_err(refusal_to_error)?;
    let before = Policy::parse_canonical(&policies::current_policy_text(rows)?.with_context(no_cluster)?)?;
    let origin = CLUSTER.read(rows, &())?.with_context(no_cluster)?.origin;
    // These rows are thrown away.
    for registration in restore::new_machine_registrations(&origin, &machines).map_err(refusal_to_error)? {
        topology::apply(rows, &topology::Command::RegisterNode(registration))?.map_err(refusal_to_error)?;
    }
    let key = RestorePlan::derive_idempotency_key(&machines, &head.root);
    let log = restore::derive_log_key(before.origin(), wanted.kek, key.as_str()).map_err(refusal_to_error)?;
    // Volume numbers and upload epochs are skipped once per `TERMS_LEFT_OUT` terms, so round up to give every known
    // history a whole step.
    let known_terms =
        wanted.term.saturating_sub(newest.end.term).div_ceil(TERMS_LEFT_OUT).saturating_mul(TERMS_LEFT_OUT);
    let plan = RestorePlan {
        key,
        node: voters[0],
        term: newest.end.term,
        index: newest.end.index,
        size: head.size,
        root: head.root,
        known: head.size.max(wanted.known),
        policy: restore::policy_for_voters(rows, log.verifier().clone(), &voters)
            .map_err(refusal_to_error)?
            .to_string(),
        voters,
        before: *before.fingerprint().as_bytes(),
        reason: wanted.reason.to_owned(),
        next_term: newest.term.max(newest.end.term.saturating_add(known_terms)).saturating_add(TERMS_LEFT_OUT),
        machines,
        later_nodes: Vec::new(),
    };
    Ok(PlannedRestore {
        order: RestoreOrder { plan, signatures: Vec::new(), people },
        items: COUNTERS.read(rows, &())?.unwrap_or_default().items,
        archives: ArchiveRegister::read(rows)?.archives,
    })
}
