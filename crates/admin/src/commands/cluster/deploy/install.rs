//! `cluster deploy --bundle`: the program goes to the nodes and consoles that have none, and the tools to consoles.
//! Replacing the program is left to `cluster upgrade`, which knows when a node can be spared.

use std::path::Path;

use strongroom_client::Failure;
use strongroom_i18n::cell::Fields;
use strongroom_i18n::{columns, keys};
use strongroom_terminal::session::Globals;
use strongroom_types::msg;

use super::host::{Host, is_ssh_unreachable, map_in_parallel};
use super::inventory::Inventory;
use super::packages::{Packages, SYSTEM, Source};
use crate::show;

/// A package that was unpacked and not set up has left no users.
const IS_BARE: &str = r#"command -v "$0" > /dev/null || echo bare
if [ -e /usr/bin/strongroom ] && ! getent passwd strongroom-station > /dev/null; then echo bare; fi"#;

/// Returns the machines that still lack packages, as they do after a dry run.
pub(super) fn install_missing_packages(
    globals: &Globals,
    inventory: &Inventory,
    bundle: &Path,
    is_dry: bool,
) -> Result<Vec<(Host, Packages)>, Failure> {
    let nodes = inventory.nodes.iter().map(|node| (node.host(), false));
    let all: Vec<_> = nodes.chain(inventory.consoles.iter().map(|console| (console.host(), true))).collect();
    let looked = map_in_parallel(&all, |(host, _)| host.run_script(&[SYSTEM, IS_BARE].concat(), &[], None));
    let output = globals.output();
    let mut source = Source::at(bundle);
    let mut plan = Vec::<(Host, Packages)>::new();
    for ((host, is_console), said) in all.into_iter().zip(looked) {
        let said = match said {
            // The survey names it.
            Err(failure) if is_ssh_unreachable(&failure) => continue,
            said => said?,
        };
        let says = |word| said.lines().any(|line| line == word);
        if says("bare") || (is_console && !says("has-tools")) {
            let mut packages = source.choose_for_system(&host, &said, is_console)?;
            if !says("bare") {
                packages.drop_program_package();
            }
            // A console may share a node's machine, and gets more.
            plan.retain(|(other, _)| other.name() != host.name());
            plan.push((host, packages));
        }
    }
    let Some((_, first)) = plan.first() else { return Ok(plan) };
    let version = first.release.to_string();
    let own_version = strongroom_node::version::version_text();
    if version != own_version {
        return Err(Failure::failed(msg!("bundle-other-version", version, own_version)));
    }
    output.print_page_to_stderr(|page| {
        page.write_table_if_any(
            &plan,
            &columns![it: (Host, Packages); machine: it.0.name(), software_packages: it.1.names()],
        );
    });
    if is_dry {
        return Ok(plan);
    }
    globals.ask_to_confirm(&output.lang.render(&msg!("confirm-install")))?;
    let installed = map_in_parallel(&plan, |(host, packages)| {
        packages.install(host).inspect(|()| show::warn_with_subject(output, host.name(), &msg!("deploy-installed")))
    });
    installed.into_iter().collect::<Result<(), _>>().map(|()| Vec::new())
}

pub(super) fn plan_fields((host, packages): &(Host, Packages)) -> Fields {
    keys![machine: host.name(), packages: packages.names()]
}
