//! `strongroom cluster upgrade`: installs a package on the machines of an inventory.
//!
//! Nodes that have earlier rules [switch together](super::switch). All other machines get it one after another: a node
//! is restarted only while the cluster can spare it, and the first failure ends the run. Machines remember the package
//! that they were restarted with, so a second run goes on. A package with earlier rules is refused.

use std::path::PathBuf;

use clap::Args;
use strongroom_client::{Client, Failure};
use strongroom_i18n::{columns, fields, keys};
use strongroom_machine::rules;
use strongroom_proto::cluster::ShowStatusResponse;
use strongroom_shardstore::DiskMarker;
use strongroom_terminal::output::Output;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_types::msg;

use super::host::{Host, is_ssh_unreachable, map_in_parallel, require_no_skipped_machines};
use super::inventory::{Inventory, Node};
use super::packages::{Packages, SYSTEM, Source};
use super::release::{INSTALLED, Release};
use super::restart::{LOOK_PATIENCE, NOTICED_AFTER, Restarts, await_node_in_service};
use super::switch::{self, SWITCHING, Switch, Switched};
use crate::commands::cluster::rules::print_upgrade_progress;
use crate::show;

/// These scripts take the service.
const STATE: &str = r#"sudo -n true; systemctl is-active "$1" > /dev/null || echo down
echo "noted $(cat "/var/lib/$1.package" 2> /dev/null)""#;
const FORGET_DONE: &str = r#"sudo -n rm -f "/var/lib/$1.package""#;
const RESTART: &str = r#"sudo -n systemctl restart "$1""#;
/// With the digest of the packages before the service.
const NOTE_DONE: &str = r#"systemctl is-active "$2" >&2; echo "$1" | sudo -n tee "/var/lib/$2.package""#;
/// With the disks. Prints the node's number, and each disk's marker.
const WHO: &str = r#"sudo -n sed -n 's/^node-id = /node n/p' /var/lib/strongroom/node.toml 2> /dev/null || true
for disk; do echo "marker $(sudo -n od -An -v -tx1 -N4096 "$disk/strongroom-disk.cbor" 2> /dev/null | tr -d ' \n')"; done"#;

#[derive(Debug, Args)]
pub(crate) struct Upgrade {
    inventory: PathBuf,
    package: PathBuf,
    #[command(flatten)]
    restarts: Restarts,
    #[arg(long)]
    dry_run: bool,
}

/// A machine that `ssh` gets into, as it was found.
struct Machine<'a> {
    host: Host,
    service: &'static str,
    /// None for a console.
    node: Option<&'a Node>,
    packages: Packages,
    installed: Option<Release>,
    /// What [`STATE`] has printed.
    said: String,
}

impl Upgrade {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        let mut inventory = Inventory::read(&self.inventory)?;
        let client = globals.connect_client(UsualRole::Ops)?.at_any_release();
        self.package.metadata().map_err(Failure::file_error_mapper("read", &self.package))?;
        // Another package may be what brings a cluster back, so one that does not answer is upgraded too.
        let status = client.with_patience(LOOK_PATIENCE).show_status().await.ok();
        if let Some(status) = &status {
            adopt_cluster_addresses(&client, status, output, &mut inventory);
        }
        let (machines, mut unreached) = self.look_at_machines(&inventory, output)?;
        let Some(release) = machines.first().map(|machine| machine.packages.release.clone()) else {
            return require_no_skipped_machines(&unreached);
        };
        let in_force = status.as_ref().map(|status| status.rules_version.unwrap_or(1));
        refuse_earlier_rules(&release, in_force, &machines)?;
        let (done, mut open): (Vec<_>, Vec<_>) = machines.into_iter().partition(Machine::is_done);
        // A machine that the last run left down comes first: no other node can be spared before it is back.
        open.sort_by_key(|machine| !machine.is_down());
        let mut json = show_plan(&open, &unreached, &release, output);
        let (switching, rolling): (Vec<_>, Vec<_>) = open.into_iter().partition(|it| it.must_switch(in_force));
        let switch = rehearse_switch(switching, &client, status.as_ref(), output)?;
        if self.dry_run || (switch.is_none() && rolling.is_empty()) {
            return output.print_json_or_text(&json, |_| {}).and_then(|()| require_no_skipped_machines(&unreached));
        }
        let question = if switch.is_some() { msg!("confirm-upgrade-switch") } else { msg!("confirm-upgrade") };
        globals.ask_to_confirm(&output.lang.render(&question))?;
        if let Some(switch) = switch {
            let context = globals.load_context()?;
            let (operator, _) = context.identity(globals.choose_identity(&context, UsualRole::Ops))?;
            let others: Vec<_> = done.iter().filter_map(|machine| machine.node).collect();
            let Switched { paused, left_out } = switch.carry_out(&others, &release, operator).await?;
            unreached.extend(left_out);
            json["left_out"] = unreached.clone().into();
            output.warn(msg!("upgrade-switched", paused));
            json["paused_ms"] = u64::try_from(paused.as_millis()).unwrap_or(u64::MAX).into();
        }
        let is_whole = self.roll(&rolling, &client, output, &unreached).await?;
        // The machines are done, whether or not the cluster answers.
        if let Ok(status) = client.with_patience(LOOK_PATIENCE).show_status().await {
            output.print_page_to_stderr(|page| print_upgrade_progress(page, &status));
        }
        output.print_json_or_text(&json, |page| {
            if is_whole && unreached.is_empty() {
                page.write_message(msg!("upgrade-done"));
            }
        })?;
        require_no_skipped_machines(&unreached)
    }

    /// The machines that answer, nodes first, and the names of the others.
    fn look_at_machines<'a>(
        &self,
        inventory: &'a Inventory,
        output: Output,
    ) -> Result<(Vec<Machine<'a>>, Vec<String>), Failure> {
        let nodes = inventory.nodes.iter().map(|node| (node.host(), "strongroom", Some(node)));
        let all: Vec<_> =
            nodes.chain(inventory.consoles.iter().map(|it| (it.host(), "strongroom-console", None))).collect();
        let look = [INSTALLED, SYSTEM, STATE].concat();
        let looked = map_in_parallel(&all, |(host, service, _)| host.run_script(&look, &[service], None));
        let mut source = Source::at(&self.package);
        let mut machines = Vec::new();
        let mut unreached = Vec::new();
        for ((host, service, node), said) in all.into_iter().zip(looked) {
            match said {
                Err(failure) if is_ssh_unreachable(&failure) => {
                    output.warn(failure.message());
                    unreached.push(host.name().to_owned());
                }
                said => {
                    let said = said?;
                    let has_console = inventory.consoles.iter().any(|console| console.host().name() == host.name());
                    let packages = source.choose_for_system(&host, &said, has_console)?;
                    let installed = Release::parse_version_output(&said);
                    machines.push(Machine { host, service, node, packages, installed, said });
                }
            }
        }
        Ok((machines, unreached))
    }

    /// Installs and restarts one machine after another. Returns whether each of them was restarted.
    async fn roll(
        &self,
        machines: &[Machine<'_>],
        client: &Client,
        output: Output,
        unreached: &[String],
    ) -> Result<bool, Failure> {
        let mut needed = None;
        let mut is_whole = true;
        for machine in machines {
            // A console needs the nodes of its release.
            if needed.is_some() && machine.node.is_none() {
                continue;
            }
            show::warn_with_subject(output, machine.host.name(), &msg!("upgrade-begins"));
            if let Some(node) = machine.node {
                // It is not restarted: it may be a node that another cluster needs.
                if client.show_status().await.is_ok_and(|it| it.nodes.iter().all(|known| !node.is_at(&known.address))) {
                    machine.packages.install(&machine.host)?;
                    output.warn(msg!("upgrade-node-not-joined", address = node.address));
                    is_whole = false;
                    continue;
                }
                match self.restarts.await_safe_to_restart(output, client, node).await {
                    // While a machine is off, the cluster may need this node and still spare the next.
                    Err(failure) if !unreached.is_empty() && failure.message().id() == Some("restart-node-needed") => {
                        output.warn(failure.message());
                        needed = Some(failure);
                        continue;
                    }
                    spared => spared?,
                }
            }
            machine.install_and_restart(client).await?;
        }
        needed.map_or(Ok(is_whole), Err)
    }
}

impl Machine<'_> {
    fn is_down(&self) -> bool {
        has_line(&self.said, "down")
    }

    fn has_noted(&self, note: &str) -> bool {
        has_line(&self.said, &format!("noted {note}"))
    }

    fn is_done(&self) -> bool {
        !self.is_down()
            && self.has_noted(&self.packages.digest)
            && self.installed.as_ref() == Some(&self.packages.release)
    }

    /// Whether its node has earlier rules than the package, or has begun to switch. `in_force` is the cluster's version.
    fn must_switch(&self, in_force: Option<u32>) -> bool {
        let mut known = in_force.into_iter().chain(self.installed.as_ref().map(|installed| installed.rules));
        self.node.is_some() && (self.has_noted(SWITCHING) || known.any(|rules| rules < self.packages.release.rules))
    }

    /// Installs the packages, restarts the service, and waits until it is back.
    async fn install_and_restart(&self, client: &Client) -> Result<(), Failure> {
        let Self { host, service, packages, .. } = self;
        host.run_script(FORGET_DONE, &[service], None)?;
        packages.install(host)?;
        host.run_script(RESTART, &[service], None)?;
        packages.release.require_installed(host)?;
        tokio::time::sleep(NOTICED_AFTER).await;
        if let Some(node) = self.node {
            await_node_in_service(client, node).await?;
        }
        host.run_script(NOTE_DONE, &[&packages.digest, service], None).map(drop)
    }
}

/// No node would start with such a package. Without an answer from the cluster, the installed programs tell.
fn refuse_earlier_rules(release: &Release, in_force: Option<u32>, machines: &[Machine<'_>]) -> Result<(), Failure> {
    let installed = machines.iter().filter(|it| it.node.is_some()).filter_map(|it| Some(it.installed.as_ref()?.rules));
    match in_force.or_else(|| installed.max()) {
        Some(rules) if release.rules < rules => {
            let message = msg!("upgrade-rules-too-old", version = release.to_string(), rules);
            Err(Failure::failed(message).or_hint(msg!("hint-upgrade-package")))
        }
        Some(_) | None => Ok(()),
    }
}

/// Returns the plan as JSON.
fn show_plan(open: &[Machine<'_>], unreached: &[String], release: &Release, output: Output) -> serde_json::Value {
    let to = release.to_string();
    let rows: Vec<_> = open.iter().map(|it| (it.host.name(), it.installed.as_ref().map(Release::to_string))).collect();
    output.print_page_to_stderr(|page| {
        if open.is_empty() && unreached.is_empty() {
            page.write_message(msg!("deploy-nothing-to-do"));
        }
        page.write_table_if_any(
            &rows,
            &columns![it: (&str, Option<String>); machine: it.0, installed_version: it.1.clone(), new_version: to],
        );
        if open.iter().any(|it| it.installed.as_ref().is_some_and(|installed| release.is_older_than(installed))) {
            page.write_message(msg!("upgrade-goes-back"));
        }
    });
    let steps: Vec<_> = rows.iter().map(|(machine, from)| fields![machine, from: from.clone(), to]).collect();
    let machines: Vec<_> = rows.iter().map(|(machine, _)| machine).collect();
    keys![machines, steps, left_out: unreached.to_vec()].to_json()
}

fn rehearse_switch<'a>(
    machines: Vec<Machine<'a>>,
    client: &'a Client,
    status: Option<&ShowStatusResponse>,
    output: Output,
) -> Result<Option<Switch<'a>>, Failure> {
    let Some(release) = machines.first().map(|machine| &machine.packages.release) else { return Ok(None) };
    // This program reads the surveys that the package's program writes.
    if release.rules != rules::CURRENT {
        return Err(Failure::failed(msg!("upgrade-needs-own-program", version = release.to_string())));
    }
    let machines = machines.into_iter().filter_map(|Machine { node, packages, installed, .. }| {
        Some(switch::Machine { node: node?, packages, installed })
    });
    let switch = Switch::rehearse(machines.collect(), client, status, output)?;
    switch.show_plan();
    Ok(Some(switch))
}

/// Finds the nodes that the cluster knows by another address than the inventory's. Other clusters have the same node
/// numbers, so a disk's marker must name this cluster and that number.
fn adopt_cluster_addresses(client: &Client, status: &ShowStatusResponse, output: Output, inventory: &mut Inventory) {
    let mut strangers: Vec<_> = inventory.nodes.iter_mut().collect();
    strangers.retain(|node| status.nodes.iter().all(|known| !node.is_at(&known.address)));
    let asked = map_in_parallel(&strangers, |node| {
        node.host().run_script(WHO, &node.disks.iter().map(String::as_str).collect::<Vec<_>>(), None)
    });
    for (node, said) in strangers.into_iter().zip(asked) {
        // The run itself names a machine that fails.
        let said = said.unwrap_or_default();
        let read = |line: &str| minicbor::decode::<DiskMarker>(&hex::decode(line.strip_prefix("marker ")?).ok()?).ok();
        let is_own = |it: &DiskMarker| it.cluster == client.cluster() && has_line(&said, &format!("node {}", it.node));
        let name = said.lines().filter_map(read).find(is_own).map(|marker| marker.node.to_string());
        if let Some(known) = status.nodes.iter().find(|known| Some(&known.name) == name.as_ref()) {
            let listed = &node.address;
            let address = &known.address;
            output.warn(msg!("upgrade-node-known-otherwise", listed, node = known.name, address));
            node.adopt_cluster_address(address);
        }
    }
}

fn has_line(said: &str, wanted: &str) -> bool {
    said.lines().any(|line| line == wanted)
}
