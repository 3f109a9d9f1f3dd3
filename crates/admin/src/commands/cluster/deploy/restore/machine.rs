//! The machines of a restore: what each one is, the files that it is given, and the order that it takes.

use std::path::Path;

use strongroom_bootstrap::restore::RestoreFile;
use strongroom_client::Failure;
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_node::RawConfig;
use strongroom_terminal::output::Output;
use strongroom_types::{NodeId, msg};
use zeroize::Zeroizing;

use super::super::ENABLE;
use super::super::host::{is_ssh_unreachable, map_in_parallel};
use super::super::inventory::{Inventory, Node};
use super::super::release::INSTALLED;
use super::{ORDER, Run};
use crate::commands::archive::restore::METADATA;
use crate::show;

/// Where a machine keeps the files of a restore until it has taken the order.
pub(super) const FOLDER: &str = "/var/lib/strongroom/restoring";

const LOOK: &str = r#"sudo -n true
sudo -n sed 's/^/config /' /var/lib/strongroom/node.toml 2> /dev/null || true; echo
sudo -n sed 's/^/taken /' /var/lib/strongroom/restore.taken 2> /dev/null || true
if sudo -n systemctl is-active strongroom > /dev/null; then echo running; fi"#;
const STOP: &str = "sudo -n systemctl stop strongroom";
/// With a folder and the name of a file or folder in it, and a tar archive of that as its input.
const PUT: &str =
    r#"cd / && sudo -n -u strongroom sh -ec 'umask 077; mkdir -p "$0"; rm -rf "$0/$1"; tar -x -C "$0"' "$1" "$2""#;
/// With the program's arguments.
const AS_NODE: &str = r#"cd / && sudo -n -u strongroom "$0" --yes "$@""#;
/// The same, with the key-encryption key as its input. The key lies only in memory, and only meanwhile.
const WITH_KEY: &str = r#"cd / && sudo -n -u strongroom sh -ec 'umask 077; at=$(mktemp -d -p /dev/shm); trap "rm -r $at" EXIT
trap "exit 1" HUP INT TERM; cat > $at/key; "$0" --yes "$@" --key-encryption-key $at/key' "$0" "$@""#;
/// With the key of the order.
const TAKEN: &str = r#"cd / && sudo -n -u strongroom sh -ec 'echo "$0" > /var/lib/strongroom/restore.taken' "$1""#;

/// A machine that `ssh` gets into.
pub(super) struct Machine<'a> {
    pub(super) entry: &'a Node,
    /// None if it has never joined, or has lost the node's folder.
    pub(super) node: Option<NodeId>,
    /// Whether it has the key-encryption key.
    pub(super) has_key: bool,
    pub(super) is_running: bool,
    /// The port on which it serves clients.
    pub(super) port: Option<u16>,
    /// The key of the last order that this command has applied there.
    taken: Option<String>,
}

impl Machine<'_> {
    pub(super) fn name(&self) -> &str {
        &self.entry.address
    }

    pub(super) fn has_applied_order(&self, key: Option<&str>) -> bool {
        key.is_some() && self.node.is_some() && self.taken.as_deref() == key
    }

    pub(super) fn stop(&self) -> Result<(), Failure> {
        self.entry.host().run_script(STOP, &[], None).map(drop)
    }

    /// Deletes [`FOLDER`], which may hold a backup, a bucket's credentials or a sealed key. No disposal would reach it.
    pub(super) fn delete_work_folder(&self) -> Result<(), Failure> {
        self.entry.host().run_script(r#"cd / && sudo -n -u strongroom rm -rf "$1""#, &[FOLDER], None).map(drop)
    }

    /// Copies a file or a folder into [`FOLDER`], and returns its path there.
    pub(super) fn copy_to_work_folder(&self, from: &Path, name: &str) -> Result<String, Failure> {
        self.entry.host().run_script_with_piped_input(PUT, &[FOLDER, name], |pipe| {
            let mut archive = tar::Builder::new(pipe);
            archive.mode(tar::HeaderMode::Deterministic);
            if from.is_dir() { archive.append_dir_all(name, from) } else { archive.append_path_with_name(from, name) }?;
            archive.finish()
        })?;
        Ok(format!("{FOLDER}/{name}"))
    }

    /// Reads a file of text from [`FOLDER`].
    pub(super) fn read_work_file(&self, name: &str) -> Result<String, Failure> {
        self.entry.host().run_script(r#"sudo -n cat "$1""#, &[&format!("{FOLDER}/{name}")], None)
    }

    /// Runs the program as the node's user, and returns what it prints.
    pub(super) fn run_program(&self, words: &[&str], key: Option<&KeyEncryptionKey>) -> Result<String, Failure> {
        let Some(key) = key else { return self.entry.host().run_script(AS_NODE, words, None) };
        let digits = Zeroizing::new(hex::encode(key.expose()));
        self.entry.host().run_script_with_piped_input(WITH_KEY, words, |mut pipe| {
            std::io::Write::write_all(&mut pipe, digits.as_bytes())
        })
    }
}

/// The machines that answer, and the names of the others. It changes nothing.
pub(super) fn probe_machines(
    inventory: &Inventory,
    output: Output,
) -> Result<(Vec<Machine<'_>>, Vec<String>), Failure> {
    let mut machines = Vec::new();
    let mut unreached = Vec::new();
    let said =
        map_in_parallel(&inventory.nodes, |entry| entry.host().run_script(&[INSTALLED, LOOK].concat(), &[], None));
    for (entry, said) in inventory.nodes.iter().zip(said) {
        match said {
            Ok(said) => machines.push(parse_probe_output(entry, &said)?),
            Err(failure) if is_ssh_unreachable(&failure) => {
                output.warn(failure.message());
                unreached.push(entry.address.clone());
            }
            Err(failure) => return Err(failure),
        }
    }
    if machines.is_empty() {
        return Err(Failure::failed(msg!("restore-no-machine-reached")).or_hint(msg!("hint-restore-new-machines")));
    }
    Ok((machines, unreached))
}

fn parse_probe_output<'a>(entry: &'a Node, said: &str) -> Result<Machine<'a>, Failure> {
    let lines = |name: &'static str| said.lines().filter_map(move |line| line.strip_prefix(name));
    if lines("version ").all(str::is_empty) {
        let said = msg!("deploy-not-installed");
        return Err(Failure::failed(msg!("deploy-machine-failed", machine = entry.address, said)));
    }
    let config: Option<RawConfig> = toml::from_str(&lines("config ").collect::<Vec<_>>().join("\n")).ok();
    let config = config.filter(|config| config.node_id > 0);
    Ok(Machine {
        entry,
        node: config.as_ref().map(|config| NodeId(config.node_id)),
        has_key: config.as_ref().is_some_and(|config| config.keys.key_encryption_key.is_some()),
        is_running: said.lines().any(|line| line == "running"),
        port: config.and_then(|config| config.listen.client.rsplit_once(':')?.1.parse().ok()),
        taken: lines("taken ").next().map(str::to_owned),
    })
}

/// Has each machine take the order. None is started before all have, because two former voters would form a majority.
pub(super) fn apply_order_on_machines(
    run: &Run,
    output: Output,
    (order, file): (&Path, &RestoreFile),
    machines: &[&Machine<'_>],
) -> Result<(), Failure> {
    let plan = &file.order.plan;
    let apply = |machine: &&Machine<'_>| {
        machine.stop()?;
        let mut words = vec!["node".to_owned(), "restore".to_owned(), machine.copy_to_work_folder(order, ORDER)?];
        if !plan.machines.is_empty() && machine.entry.kind().serves_catalogue() {
            machine.copy_to_work_folder(&order.with_file_name(METADATA), METADATA)?;
        } else if machine.node.is_some_and(|node| plan.voters.contains(&node)) && run.genesis.exists() {
            words.extend(["--genesis".to_owned(), machine.copy_to_work_folder(&run.genesis, "genesis.cbor")?]);
        }
        words.extend(run.set_aside.then(|| "--set-aside".to_owned()));
        let taken = machine.run_program(&words.iter().map(String::as_str).collect::<Vec<_>>(), None);
        let cleared = machine.delete_work_folder();
        taken.and(cleared)?;
        machine.entry.host().run_script(TAKEN, &[plan.key.as_str()], None)?;
        show::warn_with_subject(output, machine.name(), &msg!("restore-order-taken"));
        Ok(())
    };
    map_in_parallel(machines, apply).into_iter().collect()
}

/// Starts every machine that has taken the order, and returns those as they are now.
pub(super) fn start_restored_nodes<'a>(
    inventory: &'a Inventory,
    output: Output,
    file: &RestoreFile,
) -> Result<Vec<Machine<'a>>, Failure> {
    let said =
        map_in_parallel(&inventory.nodes, |entry| entry.host().run_script(&[INSTALLED, LOOK].concat(), &[], None).ok());
    let mut machines = Vec::new();
    for (entry, said) in inventory.nodes.iter().zip(said) {
        machines.extend(said.map(|said| parse_probe_output(entry, &said)).transpose()?);
    }
    machines.retain(|machine| machine.has_applied_order(Some(file.order.plan.key.as_str())));
    let started =
        map_in_parallel(&machines, |machine| machine.entry.host().run_script(ENABLE, &["strongroom"], None).map(drop));
    started.into_iter().collect::<Result<(), _>>()?;
    output.warn(msg!("restore-nodes-started", count = machines.len()));
    Ok(machines)
}
