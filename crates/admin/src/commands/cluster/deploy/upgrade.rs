//! `strongroom cluster upgrade`: a package goes to one machine after another. A node is restarted only while the cluster can spare it,
//! and the first failure ends the run. Machines remember the package that they were restarted with, so a second run goes on.
//! A package of an earlier release is installed only on request, and only if it knows the cluster's rules.

use std::path::PathBuf;

use clap::Args;
use strongroom_client::{Client, Failure};
use strongroom_i18n::{columns, fields, keys};
use strongroom_terminal::output::Output;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_types::{msg, with_causes};

use super::host::{Host, is_unreached, left_out, on_each};
use super::inventory::Inventory;
use super::packages::{SYSTEM, Source};
use super::release::{INSTALLED, Release};
use super::restart::{NOTICED_AFTER, Restarts, await_node};
use crate::show;

/// These scripts take the service.
const STATE: &str = r#"sudo -n true; if ! systemctl is-active "$1" > /dev/null; then echo down
else echo "done $(cat "/var/lib/$1.package" 2> /dev/null)"; fi"#;
const FORGET_DONE: &str = r#"sudo -n rm -f "/var/lib/$1.package""#;
const RESTART: &str = r#"sudo -n systemctl restart "$1""#;
/// With the digest of the packages before the service.
const NOTE_DONE: &str = r#"systemctl is-active "$2" >&2; echo "$1" | sudo -n tee "/var/lib/$2.package""#;

#[derive(Debug, Args)]
pub(crate) struct Upgrade {
    inventory: PathBuf,
    package: PathBuf,
    #[command(flatten)]
    restarts: Restarts,
    #[arg(long)]
    allow_downgrade: bool,
    #[arg(long)]
    dry_run: bool,
}

impl Upgrade {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let (output, inventory, client) =
            (globals.output(), Inventory::read(&self.inventory)?, globals.client(Usual::Ops)?);
        self.package.metadata().map_err(Failure::file("read", &self.package))?;
        let nodes = inventory.nodes.iter().map(|node| (node.host(), "strongroom", Some(node)));
        let all: Vec<_> = nodes
            .chain(inventory.consoles.iter().map(|console| (console.host(), "strongroom-console", None)))
            .collect();
        let look = [INSTALLED, SYSTEM, STATE].concat();
        let done = on_each(&all, |(host, service, _)| host.run(&look, &[service], None));
        let (mut source, mut open, mut unreached) = (Source::at(&self.package), Vec::new(), Vec::new());
        let has_console = |host: &Host| inventory.consoles.iter().any(|console| console.host().name() == host.name());
        for (machine, said) in all.iter().zip(done) {
            match said {
                Err(failure) if is_unreached(&failure) => {
                    output.warn(failure.message());
                    unreached.push(machine.0.name().to_owned());
                }
                Err(failure) => return Err(failure),
                Ok(said) => open.push((machine, source.choose(&machine.0, &said, has_console(&machine.0))?, said)),
            }
        }
        let Some(release) = open.first().map(|(_, packages, _)| packages.release.clone()) else {
            return left_out(&unreached);
        };
        open.retain(|(_, packages, said)| {
            !has_line(said, &format!("done {}", packages.digest)) || Release::in_output(said).as_ref() != Some(&release)
        });
        // A machine that the last run left down comes first: no other node can be spared before it is back.
        open.sort_by_key(|(.., said)| !has_line(said, "down"));
        let installed: Vec<_> =
            open.iter().map(|((host, ..), _, said)| (host.name(), Release::in_output(said))).collect();
        if !open.is_empty() {
            self.refuse_earlier(&client, output, &release, &installed).await?;
        }
        let (from, to) = (|found: &Option<Release>| found.as_ref().map(Release::to_string), release.to_string());
        let steps: Vec<_> = installed.iter().map(|(machine, found)| fields![machine, from: from(found), to]).collect();
        let machines: Vec<_> = installed.iter().map(|(machine, _)| machine).collect();
        let json = keys![machines, steps, left_out: unreached].json();
        output.warn_page(|page| {
            if open.is_empty() && unreached.is_empty() {
                page.print(msg!("deploy-nothing-to-do"))
            } else {
                page.sublist(
                    &installed,
                    &columns![it: (&str, Option<Release>);
                        machine: it.0, installed_version: from(&it.1), new_version: to,
                    ],
                );
            }
        });
        if self.dry_run || open.is_empty() {
            return output.show(&json, |_| {}).and_then(|()| left_out(&unreached));
        }
        globals.agree(&output.lang.render(&msg!("confirm-upgrade")))?;
        let mut needed = None;
        for ((host, service, node), packages, _) in open {
            // A console needs the nodes of its release.
            if needed.is_some() && node.is_none() {
                continue;
            }
            show::warn_about(output, host.name(), &msg!("upgrade-begins"));
            if let Some(node) = node {
                match self.restarts.await_spare(output, &client, node).await {
                    // While a machine is off, the cluster may need this node and still spare the next.
                    Err(failure) if !unreached.is_empty() && failure.message().id() == Some("restart-node-needed") => {
                        output.warn(failure.message());
                        needed = Some(failure);
                        continue;
                    }
                    spared => spared?,
                }
            }
            host.run(FORGET_DONE, &[service], None)?;
            packages.install(host)?;
            host.run(RESTART, &[service], None)?;
            if Release::in_output(&host.run(INSTALLED, &[], None)?).as_ref() != Some(&release) {
                let message = msg!("upgrade-other-program", machine = host.name(), version = release.to_string());
                return Err(Failure::failed(message).hint(msg!("hint-upgrade-other-program")));
            }
            tokio::time::sleep(NOTICED_AFTER).await;
            if let Some(node) = node {
                await_node(&client, node).await?;
            }
            host.run(NOTE_DONE, &[&packages.digest, service], None)?;
        }
        output.show(&json, |page| {
            if unreached.is_empty() {
                page.print(msg!("upgrade-done"));
            }
        })?;
        needed.map_or_else(|| left_out(&unreached), Err)
    }

    async fn refuse_earlier(
        &self,
        client: &Client,
        output: Output,
        release: &Release,
        installed: &[(&str, Option<Release>)],
    ) -> Result<(), Failure> {
        let version = release.to_string();
        match client.show_status().await.map(|status| status.rules_version.unwrap_or(1)) {
            Ok(rules) if release.rules < rules => {
                let message = msg!("upgrade-rules-too-old", version, rules);
                return Err(Failure::failed(message).hint(msg!("hint-upgrade-package")));
            }
            Ok(_) => {}
            // Another package may be what brings the cluster back.
            Err(error) => output.warn(msg!("upgrade-rules-unknown", error = with_causes!(error))),
        }
        let mut known = installed.iter().filter_map(|(machine, installed)| Some((*machine, installed.as_ref()?)));
        let later = known.find(|(_, installed)| release.is_before(installed) && !self.allow_downgrade);
        let Some((machine, later)) = later else { return Ok(()) };
        let message = msg!("upgrade-package-earlier", version, machine, installed = later.to_string());
        Err(Failure::failed(message).hint(msg!("hint-upgrade-downgrade")))
    }
}

fn has_line(said: &str, wanted: &str) -> bool {
    said.lines().any(|line| line == wanted)
}
