//! `strongroom cluster rules`: where an upgrade stands, and the operator's decision to hold the rules or to commit.

pub(super) mod notices;

use std::cmp::Reverse;
use std::time::Duration;

use clap::Subcommand;
use strongroom_client::{Client, Failure};
use strongroom_i18n::table::Page;
use strongroom_i18n::{fields, json, upgrade};
use strongroom_machine::rules::notice::Notice;
use strongroom_proto::cluster::{CommitRulesRequest, HoldRulesRequest, NodeStatus, ShowStatusResponse};
use strongroom_terminal::session::Globals;
use strongroom_types::{Joint, msg};
use tokio::time::{Instant, sleep};

/// Nodes that run have followed a commit within this.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(60);
/// A node that does not answer within this is passed over.
const NODE_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Debug, Subcommand)]
pub(crate) enum Rules {
    Hold,
    Commit,
}

pub(super) async fn show_hold_or_commit_rules(
    globals: &Globals,
    client: &Client,
    step: Option<Rules>,
) -> Result<(), Failure> {
    let upgraded = connect_to_hold_aware_node(client).await?;
    let is_commit = matches!(step, Some(Rules::Commit));
    let was_held = is_commit && is_held(&upgraded.as_ref().unwrap_or(client).show_status().await?);
    match (step, &upgraded) {
        (None, _) => {}
        (Some(Rules::Hold), None) => {
            if !hold_rules_by_maintenance_notice(client).await? {
                return Err(hold_unsupported_failure());
            }
            globals.output().warn(msg!("rules-held-ahead"));
        }
        (Some(Rules::Commit), None) => commit_rules_by_maintenance_notice(globals, client).await?,
        (Some(Rules::Hold), Some(node)) => hold_rules(node).await?,
        (Some(Rules::Commit), Some(node)) => commit(globals, node).await?,
    }
    if is_commit {
        globals.output().warn(if was_held { msg!("rules-hold-ended") } else { msg!("rules-were-not-held") });
    }
    let mut status = upgraded.as_ref().unwrap_or(client).show_status().await?;
    if is_held(&status) {
        status.upgrade.get_or_insert_default().held = true;
    }
    let mut json = json::message_to_json(&status.upgrade.clone().unwrap_or_default());
    json["rules_version"] = status.rules_version.into();
    json["rules_held_back_by"] = status.rules_held_back_by.clone().into();
    json["commit_awaits"] = upgrade::stopped_nodes_blocking_commit(&status).into();
    globals.output().print_json_or_text(&json, |page| {
        page.write_fields(fields![status; rules_version]);
        print_upgrade_progress(page, &status);
    })
}

pub(super) fn print_upgrade_progress(page: &mut Page, status: &ShowStatusResponse) {
    upgrade::describe_what_upgrade_awaits(status).into_iter().for_each(|remark| page.write_message(remark));
    page.write_table_if_any(upgrade::incomplete_indexes(status), &upgrade::index_progress_columns());
}

/// A client of one node that knows of holds. Any other would record the call as an attempt at something forbidden.
pub(super) async fn connect_to_hold_aware_node(client: &Client) -> Result<Option<Client>, Failure> {
    let mut status = client.show_status().await?;
    if status.upgrade.is_some() {
        return Ok(Some(client.pinned_to_node(&client.next_node_address(), Duration::MAX)));
    }
    let version = |node: &NodeStatus| node.version.parse::<semver::Version>().ok();
    status.nodes.retain(|node| version(node) >= Some(semver::Version::new(0, 3, 0)));
    status.nodes.sort_by_key(|node| Reverse(node.applied_index));
    for node in &status.nodes {
        if client.pinned_to_node(&node.address, NODE_TIMEOUT).show_status().await.is_ok_and(|own| own.upgrade.is_some())
        {
            return Ok(Some(client.pinned_to_node(&node.address, Duration::MAX)));
        }
    }
    Ok(None)
}

pub(super) fn is_held(status: &ShowStatusResponse) -> bool {
    status.upgrade.as_ref().is_some_and(|upgrade| upgrade.held)
        || !notices::find_notices_holding_rules(status).is_empty()
}

/// Holds the rules at a node that knows of holds.
pub(super) async fn hold_rules(node: &Client) -> Result<(), Failure> {
    let before = node.show_status().await?;
    if !node.ask(HoldRulesRequest {}).await?.recorded && !is_held(&before) {
        notices::post_as_maintenance_if_possible(node, &before, Notice::Held).await?;
    }
    Ok(())
}

/// Holds the rules for the nodes to come, where none knows of holds. Returns whether the cluster can do that.
pub(super) async fn hold_rules_by_maintenance_notice(client: &Client) -> Result<bool, Failure> {
    let status = client.show_status().await?;
    if notices::has_newer_node(&status) {
        return Ok(false);
    }
    Ok(is_held(&status) || notices::post_as_maintenance_if_possible(client, &status, Notice::HeldAhead).await?)
}

pub(super) fn hold_unsupported_failure() -> Failure {
    Failure::failed(msg!("rules-hold-unsupported")).or_hint(msg!("hint-upgrade-one-node-first"))
}

async fn commit_rules_by_maintenance_notice(globals: &Globals, client: &Client) -> Result<(), Failure> {
    if !is_held(&client.show_status().await?) {
        return Err(Failure::failed(msg!("rules-commit-unsupported")));
    }
    globals.ask_to_confirm(&globals.output().lang.render(&msg!("confirm-rules-commit")))?;
    notices::post_as_maintenance_if_possible(client, &client.show_status().await?, Notice::Committed).await.map(drop)
}

async fn commit(globals: &Globals, node: &Client) -> Result<(), Failure> {
    globals.ask_to_confirm(&globals.output().lang.render(&msg!("confirm-rules-commit")))?;
    let before = node.show_status().await?;
    let committed = node.ask(CommitRulesRequest {}).await?;
    if !committed.recorded && is_held(&before) {
        notices::post_as_maintenance_if_possible(node, &before, Notice::Committed).await?;
    }
    let version = committed.rules_version;
    let deadline = Instant::now() + COMMIT_TIMEOUT;
    loop {
        let status = node.show_status().await?;
        if status.rules_version >= Some(version) {
            return Ok(());
        }
        if Instant::now() >= deadline {
            let away = status.nodes.iter().filter(|node| node.is_unreachable()).map(|it| &it.name);
            let away = away.map(|node| msg!("health-node-unreachable", node));
            let message = Joint::Semicolon.join([msg!("rules-commit-pending", version)].into_iter().chain(away));
            return Err(Failure::failed(message).or_hint(msg!("hint-rules-commit-pending")));
        }
        sleep(Duration::from_millis(500)).await;
    }
}
