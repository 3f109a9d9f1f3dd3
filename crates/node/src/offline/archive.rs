//! Plans a restore onto new machines, from the metadata in an archive. No machine of before is needed, and all count as lost.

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
    archive::Register,
    base::cluster::{CLUSTER, COUNTERS},
    organisation::{
        admission,
        restore::{RestoreOrder, RestorePlan, TERMS_LEFT_OUT},
    },
};
use strongroom_engine::{NodeRequest, policies, restore};
use strongroom_ledger::{Policy, tree};
use strongroom_metastore::{backup::PartName, catalog::MachineApplier, offline::Replica};
use strongroom_topology::{self as topology, read};
use strongroom_types::{NodeId, msg, rows::Rows};

use super::{Held, backup::Source, refused};

/// What a plan is made of.
pub struct Wanted<'a> {
    pub requests: &'a [NodeRequest],
    /// Positions among the requests.
    pub voters: &'a [usize],
    pub kek: &'a KeyEncryptionKey,
    pub reason: &'a str,
}

/// A plan, and what people want to know of it.
pub struct Planned {
    /// Nobody has signed it yet.
    pub order: RestoreOrder,
    pub items: u64,
    /// Each archive, with the number of items whose chunks it has.
    pub copied: Vec<(String, u64)>,
}

/// The metadata in a folder that `strongroom_archive::layout::download` has filled.
///
/// # Errors
/// Where the folder is no such one.
pub fn source(
    folder: &Path,
    kek: &KeyEncryptionKey,
) -> anyhow::Result<Source<impl Fn(&PartName) -> io::Result<File> + use<>>> {
    let (folder, path): (PathBuf, _) = (folder.to_owned(), folder.join(CONTENTS));
    let contents = fs::read(&path).with_context(|| msg!("path-unreadable", path).into_error())?;
    Ok(Source {
        key: BackupKey::of(kek),
        contents,
        part: move |name: &PartName| File::open(folder.join(hex::encode(name))),
    })
}

/// Verifies the `metadata` in the empty folder `scratch`, where it then lies unencrypted, and makes the plan.
///
/// # Errors
/// Where it is not what the voters signed, or the machines cannot be registered.
pub fn plan(metadata: &Path, genesis: &Path, scratch: &Path, wanted: &Wanted<'_>) -> anyhow::Result<Planned> {
    let (node, absent) = (NodeId(1), || msg!("node-metadata-absent").into_error());
    source(metadata, wanted.kek)?.unpack(genesis, node, scratch)?;
    let replica =
        Replica::open(&super::backup::settings_in(scratch, node), Arc::new(MachineApplier))?.with_context(absent)?;
    let newest = super::held(&replica)?.with_context(absent)?;
    replica.at_end(|rows| planned(rows, newest, wanted))?
}

fn planned(rows: &mut dyn Rows, newest: Held, wanted: &Wanted<'_>) -> anyhow::Result<Planned> {
    super::opens_items(rows, wanted.kek)?;
    let no_cluster = || msg!("metadata-without-cluster").into_error();
    let last = read::nodes(rows)?.iter().map(|node| node.id.0).fold(admission::last_number(rows)?, u64::max);
    let machines: Vec<_> =
        (last + 1..).map(NodeId).zip(wanted.requests.iter().map(|request| request.to_bytes().into())).collect();
    let mut voters: Vec<_> = wanted.voters.iter().map(|position| machines[*position].0).collect();
    voters.sort_unstable();
    let (head, people) = (tree::head(rows)?, restore::people(rows).map_err(refused)?);
    let before = Policy::parse_canonical(&policies::current(rows)?.with_context(no_cluster)?)?;
    let origin = CLUSTER.read(rows, &())?.with_context(no_cluster)?.origin;
    // These rows are thrown away.
    for registration in restore::registrations_of(&origin, &machines).map_err(refused)? {
        topology::apply(rows, &topology::Command::RegisterNode(registration))?.map_err(refused)?;
    }
    let key = RestorePlan::key_of(&machines, &head.root);
    let log = restore::log_key(before.origin(), wanted.kek, key.as_str()).map_err(refused)?;
    let plan = RestorePlan {
        key,
        node: voters[0],
        term: newest.end.term,
        index: newest.end.index,
        size: head.size,
        root: head.root,
        known: head.size,
        policy: restore::policy_of(rows, log.verifier().clone(), &voters).map_err(refused)?.to_string(),
        voters,
        before: *before.fingerprint().as_bytes(),
        reason: wanted.reason.to_owned(),
        next_term: newest.term.max(newest.end.term).saturating_add(TERMS_LEFT_OUT),
        machines,
    };
    Ok(Planned {
        order: RestoreOrder { plan, signatures: Vec::new(), people },
        items: COUNTERS.read(rows, &())?.unwrap_or_default().items,
        copied: Register::read(rows)?.archives.into_iter().map(|row| (row.name, row.counts.copied)).collect(),
    })
}
