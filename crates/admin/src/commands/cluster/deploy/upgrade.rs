//! `strongroom cluster upgrade`: a package goes to one machine after another. A node is restarted only while the cluster can spare it,
//! and the first failure ends the run. Machines remember the package that they were restarted with, so a second run goes on.
//! A package of an earlier release is installed only on request, and only if it knows the cluster's rules.
//! A run begins with the duties that this cluster has. One that must leave the way back open holds the rules before the
//! first node, or else as soon as one node can.

use std::collections::BTreeSet;
use std::path::PathBuf;

use clap::Args;
use strongroom_client::{Client, Failure};
use strongroom_i18n::{columns, fields, keys};
use strongroom_shardstore::DiskMarker;
use strongroom_terminal::output::Output;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_types::{DistrictName, Joint, msg, with_causes};

use super::check::Findings;
use super::duties::{Duties, Step};
use super::host::{Host, is_ssh_unreachable, map_in_parallel, require_no_skipped_machines};
use super::inventory::{Inventory, Node};
use super::packages::{Packages, SYSTEM, Source};
use super::release::{INSTALLED, Release};
use super::restart::{NOTICED_AFTER, Restarts, await_node_in_service};
use crate::commands::cluster::rules;
use crate::show;

/// These scripts take the service.
const STATE: &str = r#"sudo -n true; if ! systemctl is-active "$1" > /dev/null; then echo down
else echo "done $(cat "/var/lib/$1.package" 2> /dev/null)"; fi"#;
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
    #[arg(long, value_name = "NAME")]
    district: Vec<DistrictName>,
    #[arg(long)]
    no_commit: bool,
    #[arg(long)]
    allow_downgrade: bool,
    #[arg(long)]
    dry_run: bool,
}

/// With its service, and its node unless that service is a console.
type Machine<'a> = (Host, &'static str, Option<&'a Node>);

impl Upgrade {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        let mut inventory = Inventory::read(&self.inventory)?;
        let client = globals.connect_client(UsualRole::Ops)?;
        self.package.metadata().map_err(Failure::file_error_mapper("read", &self.package))?;
        adopt_cluster_addresses(&client, output, &mut inventory).await;
        let all = self.select_machines(&inventory)?;
        let look = [INSTALLED, SYSTEM, STATE].concat();
        let done = map_in_parallel(&all, |(host, service, _)| host.run_script(&look, &[service], None));
        let mut source = Source::at(&self.package);
        let mut open = Vec::new();
        let mut unreached = Vec::new();
        let has_console = |host: &Host| inventory.consoles.iter().any(|console| console.host().name() == host.name());
        for (machine, said) in all.iter().zip(done) {
            match said {
                Err(failure) if is_ssh_unreachable(&failure) => {
                    output.warn(failure.message());
                    unreached.push(machine.0.name().to_owned());
                }
                Err(failure) => return Err(failure),
                Ok(said) => {
                    open.push((machine, source.choose_for_system(&machine.0, &said, has_console(&machine.0))?, said))
                }
            }
        }
        let Some(release) = open.first().map(|(_, packages, _)| packages.release.clone()) else {
            return require_no_skipped_machines(&unreached);
        };
        open.retain(|(_, packages, said)| {
            !has_line(said, &format!("done {}", packages.digest))
                || Release::parse_version_output(said).as_ref() != Some(&release)
        });
        // A machine that the last run left down comes first: no other node can be spared before it is back.
        open.sort_by_key(|(.., said)| !has_line(said, "down"));
        let installed: Vec<_> =
            open.iter().map(|((host, ..), _, said)| (host.name(), Release::parse_version_output(said))).collect();
        let duties = self.check_package_and_find_duties(&client, output, &inventory, &release, &installed).await?;
        let from = |found: &Option<Release>| found.as_ref().map(Release::to_string);
        let to = release.to_string();
        let steps: Vec<_> = installed.iter().map(|(machine, found)| fields![machine, from: from(found), to]).collect();
        let machines: Vec<_> = installed.iter().map(|(machine, _)| machine).collect();
        let json = keys![machines, steps, left_out: unreached, duties: duties.json_cell()].to_json();
        output.print_page_to_stderr(|page| {
            duties.show(page);
            if open.is_empty() && unreached.is_empty() {
                page.write_message(msg!("deploy-nothing-to-do"))
            } else {
                page.write_table_if_any(
                    &installed,
                    &columns![it: (&str, Option<Release>);
                        machine: it.0, installed_version: from(&it.1), new_version: to,
                    ],
                );
            }
        });
        if self.dry_run || open.is_empty() {
            if !self.dry_run {
                Self::show_upgrade_status(&client, output).await;
            }
            return output.print_json_or_text(&json, |_| {}).and_then(|()| require_no_skipped_machines(&unreached));
        }
        globals.ask_to_confirm(&output.lang.render(&msg!("confirm-upgrade")))?;
        let mut needed = None;
        let mut is_whole = unreached.is_empty() && self.district.is_empty();
        for (machine @ (host, _, node), packages, _) in open {
            // A console needs the nodes of its release.
            if needed.is_some() && node.is_none() {
                continue;
            }
            show::warn_with_subject(output, host.name(), &msg!("upgrade-begins"));
            if let Some(node) = node {
                // It is not restarted: it may be a node that another cluster needs.
                if client.show_status().await.is_ok_and(|it| it.nodes.iter().all(|known| !node.is_at(&known.address))) {
                    packages.install(host)?;
                    output.warn(msg!("upgrade-node-not-joined", address = node.address));
                    is_whole = false;
                    continue;
                }
                match self.restarts.await_safe_to_restart(output, &client, node).await {
                    // While a machine is off, the cluster may need this node and still spare the next.
                    Err(failure) if !unreached.is_empty() && failure.message().id() == Some("restart-node-needed") => {
                        output.warn(failure.message());
                        needed = Some(failure);
                        continue;
                    }
                    spared => spared?,
                }
            }
            install_and_restart(&client, machine, &packages, &release).await?;
        }
        Self::show_upgrade_status(&client, output).await;
        output.print_json_or_text(&json, |page| {
            if is_whole {
                page.write_message(msg!("upgrade-done"));
            }
        })?;
        needed.map_or_else(|| require_no_skipped_machines(&unreached), Err)
    }

    /// Consoles need all nodes to have their release, so they belong to no district's turn.
    fn select_machines<'a>(&self, inventory: &'a Inventory) -> Result<Vec<Machine<'a>>, Failure> {
        let known: BTreeSet<_> = inventory.nodes.iter().map(|node| &node.district.0).collect();
        if let Some(district) = self.district.iter().find(|named| !known.contains(named)) {
            let district = district.to_string();
            let known = Joint::Comma.join(known.iter().map(ToString::to_string));
            return Err(Failure::usage(msg!("upgrade-district-unknown", district, known)));
        }
        let is_all = self.district.is_empty();
        let nodes = inventory.nodes.iter().filter(|node| is_all || self.district.contains(&node.district.0));
        let mut services: Vec<_> = nodes.map(|node| (node.host(), "strongroom", Some(node))).collect();
        if is_all {
            services.extend(inventory.consoles.iter().map(|it| (it.host(), "strongroom-console", None)));
        }
        Ok(services)
    }

    fn should_hold_rules(&self) -> bool {
        self.no_commit || !self.district.is_empty()
    }

    /// Says what the cluster waits for.
    async fn show_upgrade_status(client: &Client, output: Output) {
        if let Ok(status) = client.show_status().await {
            output.print_page_to_stderr(|page| rules::print_upgrade_progress(page, &status));
        }
    }

    /// Refuses a package that does not fit, and finds the duties that it brings. `installed` has the machines that lack it.
    async fn check_package_and_find_duties(
        &self,
        client: &Client,
        output: Output,
        inventory: &Inventory,
        release: &Release,
        installed: &[(&str, Option<Release>)],
    ) -> Result<Duties, Failure> {
        let found = match client.show_status().await {
            Ok(status) => Findings::fetch(client, &status, inventory, release).await,
            // Another package may be what brings the cluster back.
            Err(error) => {
                output.warn(msg!("upgrade-rules-unknown", error = with_causes!(error)));
                Findings::default()
            }
        };
        if !installed.is_empty() {
            self.refuse_downgrade(found.rules, release, installed)?;
        }
        let earliest = installed.iter().filter_map(|(_, installed)| Some(installed.as_ref()?.rules)).min();
        let from = found.rules.or(earliest).unwrap_or(release.rules);
        Ok(Duties::for_rules_upgrade(Step { from, to: release.rules, holds: self.should_hold_rules() }, &found))
    }

    fn refuse_downgrade(
        &self,
        in_force: Option<u32>,
        release: &Release,
        installed: &[(&str, Option<Release>)],
    ) -> Result<(), Failure> {
        let version = release.to_string();
        if let Some(rules) = in_force.filter(|rules| release.rules < *rules) {
            let message = msg!("upgrade-rules-too-old", version, rules);
            return Err(Failure::failed(message).or_hint(msg!("hint-upgrade-package")));
        }
        let mut known = installed.iter().filter_map(|(machine, installed)| Some((*machine, installed.as_ref()?)));
        let later = known.find(|(_, installed)| release.is_older_than(installed) && !self.allow_downgrade);
        let Some((machine, later)) = later else { return Ok(()) };
        let message = msg!("upgrade-package-earlier", version, machine, installed = later.to_string());
        Err(Failure::failed(message).or_hint(msg!("hint-upgrade-downgrade")))
    }
}

/// Finds the nodes that the cluster knows by another address than the inventory's. Other clusters have the same node
/// numbers, so a disk's marker must name this cluster and that number.
async fn adopt_cluster_addresses(client: &Client, output: Output, inventory: &mut Inventory) {
    let Ok(status) = client.show_status().await else { return };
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

/// Installs the packages, restarts the service, and waits until it is back.
async fn install_and_restart(
    client: &Client,
    (host, service, node): &Machine<'_>,
    packages: &Packages,
    release: &Release,
) -> Result<(), Failure> {
    host.run_script(FORGET_DONE, &[service], None)?;
    packages.install(host)?;
    host.run_script(RESTART, &[service], None)?;
    if Release::parse_version_output(&host.run_script(INSTALLED, &[], None)?).as_ref() != Some(release) {
        let message = msg!("upgrade-other-program", machine = host.name(), version = release.to_string());
        return Err(Failure::failed(message).or_hint(msg!("hint-upgrade-other-program")));
    }
    tokio::time::sleep(NOTICED_AFTER).await;
    if let Some(node) = node {
        await_node_in_service(client, node).await?;
    }
    host.run_script(NOTE_DONE, &[&packages.digest, service], None)?;
    Ok(())
}

fn has_line(said: &str, wanted: &str) -> bool {
    said.lines().any(|line| line == wanted)
}
