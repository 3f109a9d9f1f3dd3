//! What follows once the restored cluster runs: lost nodes, certificates, moved shards, and the steps that are left.

use std::time::{Duration, Instant};

use strongroom_bootstrap::restore::RestoreFile;
use strongroom_client::{Client, Failure};
use strongroom_i18n::cell;
use strongroom_i18n::{Lang, fields, keys};
use strongroom_proto::backup::{AdoptStraysRequest, ListStraysRequest, ListStraysResponse};
use strongroom_proto::cluster::{ChangeMachineRequest, ShowRepairRequest, ShowStatusResponse};
use strongroom_proto::loss::ShowFreezeRequest;
use strongroom_proto::request;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_types::states::{Absence, NodeHealth};
use strongroom_types::{Joint, Message, NodeId, Reason, msg};

use super::super::host::Host;
use super::super::restart::{await_node_in_service, is_down};
use super::machine::Machine;
use super::{Run, path_text};
use crate::commands::cluster::status::show_concerns;
use crate::pasted;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The voters have a leader within this.
const START_TIMEOUT: Duration = Duration::from_secs(180);

pub(super) async fn finish_restore(
    run: &Run,
    globals: &Globals,
    (machines, file): (&[Machine<'_>], &RestoreFile),
    mut next_steps: Vec<Message>,
) -> Result<(), Failure> {
    let client = globals.connect_client(UsualRole::Ops)?;
    let plan = &file.order.plan;
    let status = await_leader(&client, machines, &plan.voters).await?;
    let is_known = |machine: &&Machine<'_>| status.nodes.iter().any(|node| node.name.parse().ok() == machine.node);
    let (known, later): (Vec<_>, Vec<_>) = machines.iter().partition(is_known);
    for machine in &known {
        await_node_in_service(&client, machine.entry).await?;
    }
    let later: Vec<_> = later.iter().map(|machine| machine.name()).collect();
    next_steps.extend((!later.is_empty()).then(|| msg!("restore-next-readmit", machines = Joint::Comma.join(later))));

    let running: Vec<_> = known.iter().filter_map(|machine| machine.node).collect();
    declare_named_nodes_lost(run, &client, &status, &running).await?;
    next_steps.push(quarantine_certified_erasures(run, globals)?);
    let strays = await_orphan_search(globals, &client, &running, run.wait).await?;
    next_steps.extend(sign_moved_slot_adoption(run, &client, strays, &running).await?);

    let freeze = client.ask(ShowFreezeRequest {}).await?;
    let silent: Vec<_> = freeze
        .awaited_node_ids
        .iter()
        .map(|node| NodeId(*node))
        .filter(|node| plan.later_nodes.iter().all(|(later, _)| later != node))
        .map(|node| node.to_string())
        .collect();
    if !silent.is_empty() {
        next_steps
            .insert(0, msg!("restore-next-silent-nodes", nodes = Joint::Comma.join(&silent), list = silent.join(",")));
    }
    next_steps.extend(freeze.frozen.then(|| msg!("restore-next-end-freeze")));
    next_steps.extend((!run.lost.is_empty() || !plan.machines.is_empty()).then(|| msg!("restore-next-remove-lost")));
    next_steps.push(msg!("restore-next-last-steps"));

    let status = client.show_status().await?;
    let voters = cell::list(&plan.voters, cell::text);
    let restored =
        fields![restored_from: plan.node, records: plan.size, records_missing: plan.missing_record_count(), voters];
    let json = restored.clone().followed_by(keys![concerns: status.concerns, next_steps]).to_json();
    globals.output().print_json_or_text(&json, |page| {
        page.write_fields(restored);
        page.write_line("");
        show_concerns(page, &status);
        page.write_message(msg!("restore-steps-left"));
        for (number, step) in (1..).zip(&next_steps) {
            page.write_line(format!("{number}. {}", page.lang().render(step)));
        }
    })
}

async fn await_leader(
    client: &Client,
    machines: &[Machine<'_>],
    voters: &[NodeId],
) -> Result<ShowStatusResponse, Failure> {
    let began = Instant::now();
    loop {
        let error = match client.show_status().await {
            Ok(status) => return Ok(status),
            Err(error) => error,
        };
        for voter in machines.iter().filter(|machine| machine.node.is_some_and(|node| voters.contains(&node))) {
            if is_down(voter.entry)? {
                let message = msg!("deploy-node-not-in-service", address = voter.name());
                return Err(Failure::failed(message).or_hint(msg!("hint-deploy-node-log")));
            }
        }
        if began.elapsed() > START_TIMEOUT {
            return Err(error.into());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Declares the nodes lost that the operator has named, unless an earlier run has, or they are back or removed.
async fn declare_named_nodes_lost(
    run: &Run,
    client: &Client,
    status: &ShowStatusResponse,
    running: &[NodeId],
) -> Result<(), Failure> {
    let away = client.ask(ShowRepairRequest {}).await?.away;
    let awaited = client.ask(ShowFreezeRequest {}).await?.awaited_node_ids;
    let is_member = |node: &NodeId| {
        status.nodes.iter().any(|it| it.name == node.to_string() && it.state() != Some(NodeHealth::Removed))
    };
    for node in run.lost.iter().filter(|node| is_member(node) && !running.contains(node)) {
        let is_lost = away
            .iter()
            .any(|it| it.node == node.to_string() && it.disk_id.is_empty() && it.state() == Some(Absence::Lost));
        if !is_lost || awaited.contains(&node.0) {
            client.ask(request!(ChangeMachineRequest { node_id: *node, change: "lost", reason: &run.reason })).await?;
        }
    }
    Ok(())
}

/// Quarantines what the certificates call erased. Returns what is left to the legal office.
fn quarantine_certified_erasures(run: &Run, globals: &Globals) -> Result<Message, Failure> {
    let Some(folder) = run.proofs.as_deref().map(path_text) else { return Ok(msg!("restore-next-collect-proofs")) };
    let mut words = vec![format!("--lang={}", if globals.output().lang == Lang::Zh { "zh" } else { "en" })];
    words.extend(globals.context.iter().map(|path| format!("--context={}", path_text(path))));
    let identity = globals.choose_identity(&globals.load_context()?, UsualRole::Ops).map(str::to_owned);
    words.extend(identity.map(|name| format!("--as={name}")));
    words.extend(["loss", "compare", "--without-receipts", "--", &folder].map(str::to_owned));
    // A file that proves nothing must not keep the moved shards from being adopted.
    let script = r#""$0" "$@" 2>&1 || echo "$0 failed""#;
    let said = Host::Here.run_script(script, &words.iter().map(String::as_str).collect::<Vec<_>>(), None)?;
    let (told, last) = said.trim_end().rsplit_once('\n').unwrap_or_else(|| ("", said.trim_end()));
    let has_failed = last.ends_with(" failed") && last.starts_with('/');
    globals.output().warn(if has_failed { told } else { said.trim_end() });
    let command = pasted::command_line(["loss", "compare", &folder]);
    Ok(if has_failed {
        msg!("restore-next-compare-failed", command)
    } else {
        msg!("restore-next-compare-receipts", command)
    })
}

/// Waits until the nodes that run have said what they erased, and have searched their disks.
async fn await_orphan_search(
    globals: &Globals,
    client: &Client,
    running: &[NodeId],
    wait: Duration,
) -> Result<ListStraysResponse, Failure> {
    let began = Instant::now();
    let mut told = Vec::new();
    loop {
        let strays = client.ask(ListStraysRequest {}).await?;
        let searching = nodes_still_searching(&strays, running);
        if searching.is_empty() || began.elapsed() >= wait.max(START_TIMEOUT) {
            return Ok(strays);
        }
        if told != searching {
            globals.output().warn(msg!("restore-disks-searched", nodes = Joint::Comma.join(&searching)));
            told = searching;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn nodes_still_searching(strays: &ListStraysResponse, running: &[NodeId]) -> Vec<String> {
    running.iter().filter(|node| strays.waiting_node_ids.contains(&node.0)).map(ToString::to_string).collect()
}

/// Gives the operator's own signature under the adoption of the slots that moved. Returns what is left to do.
async fn sign_moved_slot_adoption(
    run: &Run,
    client: &Client,
    strays: ListStraysResponse,
    running: &[NodeId],
) -> Result<Option<Message>, Failure> {
    let searching = nodes_still_searching(&strays, running);
    if !searching.is_empty() {
        return Ok(Some(msg!("restore-next-search-runs", nodes = Joint::Comma.join(searching))));
    }
    if strays.slots.is_empty() {
        return Ok(None);
    }
    match client.sign_and_ask(request!(AdoptStraysRequest { slots: strays.slots, reason: &run.reason })).await {
        // An earlier run has signed.
        Err(error) if !error.is_refused_for(Reason::SamePerson) => return Err(error.into()),
        Ok(_) | Err(_) => {}
    }
    let count = client.ask(ListStraysRequest {}).await?.slots.len();
    let command = pasted::command_line(["cluster", "orphans", "adopt", "--reason", &run.reason]);
    Ok((count > 0).then(|| msg!("restore-next-second-adoption", count, command)))
}
