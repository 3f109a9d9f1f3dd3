//! Restores from an archive onto new machines, when no old one is left.

use std::path::{Path, PathBuf};

use strongroom_bootstrap::authority::file_stem;
use strongroom_bootstrap::home::{read_genesis, read_node_request, read_text, write_private_atomically};
use strongroom_bootstrap::restore::RestoreFile;
use strongroom_bootstrap::welcome::ClusterAccess;
use strongroom_client::{Context, Failure};
use strongroom_net::pki::AuthorityKind;
use strongroom_terminal::session::Globals;
use strongroom_types::{Joint, msg};

use super::super::host::{map_in_parallel, write_temp_file};
use super::super::inventory::Inventory;
use super::super::{INIT, JOIN, steps};
use super::machine::Machine;
use super::{ORDER, Run};
use crate::commands::archive::restore::Restore;

/// Refuses what such a restore cannot begin with. A machine that is out of reach may be an old node, and hold a newer state.
pub(super) fn check_preconditions(run: &Run, unreached: &[String]) -> Result<(), Failure> {
    if !unreached.is_empty() {
        let message = msg!("restore-fire-machines-unreached", machines = Joint::Comma.join(unreached));
        return Err(Failure::failed(message).or_hint(msg!("hint-restore-new-machines")));
    }
    if run.archives.is_empty() || run.shares.is_empty() || run.safe.is_none() {
        return Err(Failure::usage(msg!("restore-fire-needs-archive")).or_hint(msg!("hint-restore-fire-options")));
    }
    Ok(())
}

/// Has the machines draw their keys, writes the restore kit, and returns the path of its unsigned order.
pub(super) async fn plan_from_archive(
    run: &mut Run,
    globals: &Globals,
    machines: &[Machine<'_>],
) -> Result<PathBuf, Failure> {
    let folder = tempfile::tempdir().map_err(Failure::file_error_mapper("create", &std::env::temp_dir()))?;
    let request = |machine: &Machine<'_>| {
        let entry = machine.entry;
        let words = [entry.district.0.as_str(), machine.name(), entry.kind().name()];
        let words: Vec<_> = words.into_iter().chain(entry.disks.iter().map(String::as_str)).collect();
        let path = folder.path().join(format!("{}.request", machine.name()));
        write_private_atomically(&path, entry.host().run_script(INIT, &words, None)?.as_bytes()).map(|()| path)
    };
    let restore = Restore {
        places: run.archives.clone(),
        credentials: run.credentials.iter().cloned().collect(),
        regions: vec![run.region.clone()],
        backups: run.backup.iter().cloned().collect(),
        shares: run.shares.clone(),
        requests: map_in_parallel(machines, request).into_iter().collect::<Result<_, _>>()?,
        head: run.head.clone(),
        reason: run.reason.clone(),
        to: run.to.clone(),
        safe: run.safe.clone(),
        passphrase: std::mem::take(&mut run.passphrase),
        is_guided: true,
    };
    Box::pin(restore.run(globals)).await?;
    Ok(run.to.join("machines").join(ORDER))
}

/// Lets the machines that the order names join, and returns those. Any other was added to the inventory later.
pub(super) fn join_ordered_machines<'a, 'b>(
    run: &Run,
    inventory: &Inventory,
    file: &RestoreFile,
    machines: Vec<&'a Machine<'b>>,
) -> Result<Vec<&'a Machine<'b>>, Failure> {
    let join = |machine: &&Machine<'_>| {
        let host = machine.entry.host();
        let named = match machine.node {
            // An old machine that has survived takes the order too, and sets its metadata aside.
            Some(_) => return Ok(true),
            None => host.run_script(steps::REQUEST, &[], None).ok(),
        };
        let request =
            named.map(|text| read_node_request(write_temp_file(&text)?.path())).transpose()?.map(|it| it.to_bytes());
        let known = file.order.plan.machines.iter().find(|(_, known)| Some(known.as_slice()) == request.as_deref());
        let Some((node, _)) = known else { return Ok(false) };
        let safe = run.safe.as_deref().ok_or_else(|| Failure::usage(msg!("hint-restore-fire-options")))?;
        host.run_script(
            JOIN,
            &[&read_cluster_fingerprint(safe)?],
            Some(&run.to.join(format!("machines/{node}.admission"))),
        )?;
        steps::write_settings_and_restart(machine.entry, &inventory.settings).map(|_| true)
    };
    let joined = map_in_parallel(&machines, join).into_iter().collect::<Result<Vec<_>, Failure>>()?;
    Ok(machines.into_iter().zip(joined).filter(|(_, has_joined)| *has_joined).map(|(machine, _)| machine).collect())
}

fn read_cluster_fingerprint(safe: &Path) -> Result<String, Failure> {
    let genesis = read_genesis(&safe.join("genesis.cbor"))?;
    let peers = read_text(&safe.join(format!("authorities/{}.pem", file_stem(AuthorityKind::Peer))))?;
    ClusterAccess::from_context(&Context::load(&safe.join("context.toml"))?, &genesis, &peers)?.fingerprint()
}
