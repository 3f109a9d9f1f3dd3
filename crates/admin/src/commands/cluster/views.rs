//! The status of a cluster without a quorum: what each node sees by itself, and the next step.

use std::collections::BTreeSet;
use std::time::Duration;

use strongroom_client::{Client, ClientError, Failure};
use strongroom_i18n::{cell, columns, fields, json, keys};
use strongroom_proto::cluster::{ShowStatusResponse, ShowViewRequest, ShowViewResponse};
use strongroom_terminal::output::Output;
use strongroom_types::{Cite, Joint, Message, Reason, Refusal, msg, with_causes};
use tokio::task::JoinSet;

/// An election takes less.
const ELECTION: Duration = Duration::from_secs(8);
const NODE_TIMEOUT: Duration = Duration::from_secs(2);

/// Each address of the context, with its answer.
struct Views(Vec<(String, Result<ShowViewResponse, ClientError>)>);

/// The status. Where no majority gives one, this prints the nodes' own views and fails.
pub(super) async fn status_or_fail_with_views(output: Output, client: &Client) -> Result<ShowStatusResponse, Failure> {
    let hopeless = async {
        loop {
            tokio::time::sleep(ELECTION).await;
            let views = Views::fetch(client).await;
            if views.answers().next().is_some() && !views.answers().any(reaches_majority) {
                return views;
            }
        }
    };
    let (views, error) = tokio::select! {
        status = client.show_status() => match status {
            Err(error) if error.is_outage() => (Views::fetch(client).await, error),
            other => return Ok(other?),
        },
        views = hopeless => (views, Refusal::new(Reason::NoLeader, Cite::NONE, msg!("cluster-has-no-leader"), Message::none()).into()),
    };
    views.show(output)?;
    Err(error.into())
}

/// Whether any node of the context answers, with or without a leader.
pub(super) async fn is_any_node_answering(client: &Client) -> bool {
    Views::fetch(client).await.answers().next().is_some()
}

impl Views {
    async fn fetch(client: &Client) -> Self {
        let ask = |one: Client| async move { (one.next_node_address(), one.ask(ShowViewRequest {}).await) };
        let mut views =
            client.per_node_clients(NODE_TIMEOUT).into_iter().map(ask).collect::<JoinSet<_>>().join_all().await;
        views.sort_by(|one, other| one.0.cmp(&other.0));
        Self(views)
    }

    fn answers(&self) -> impl Iterator<Item = &ShowViewResponse> {
        self.0.iter().filter_map(|(_, view)| view.as_ref().ok())
    }

    fn next_step_hint(&self) -> Message {
        let Some(newest) = self.answers().max_by_key(|view| view.applied_index) else { return msg!("hint-no-view") };
        let runs = |voter: &&String| self.answers().any(|view| !view.unreached_nodes.contains(voter));
        let (running, missing): (BTreeSet<_>, BTreeSet<_>) = newest.voters.iter().partition(runs);
        if running.len() <= missing.len() {
            msg!("hint-start-missing-voters", voters = Joint::Comma.join(missing))
        } else {
            msg!("hint-mend-lines-of-voters", voters = Joint::Comma.join(running))
        }
    }

    fn show(&self, output: Output) -> Result<(), Failure> {
        let silent = self.0.iter().filter_map(|(address, view)| Some((address, view.as_ref().err()?)));
        let silent: Vec<_> = silent.map(|(address, error)| (address.clone(), with_causes!(*error))).collect();
        let without_view: Vec<_> = silent.iter().map(|(address, why)| fields![address, why]).collect();
        let mut json = keys![healthy: false, without_view, next_step: self.next_step_hint()].to_json();
        json["own_views"] = self.answers().map(json::message_to_json).collect();
        output.print_json_or_text(&json, |page| {
            page.write_message(msg!("status-own-views"));
            page.write_table_if_any(
                self.answers(),
                &columns![it: ShowViewResponse;
                    node, leader, term, applied: it.applied_index, voters, does_not_reach: it.unreached_nodes,
                    wall_clock: cell::time(it.wall_unix_ms),
                ],
            );
            page.write_table_if_any(&silent, &columns![it: (String, Message); address: it.0, no_view: it.1]);
            page.write_line("");
            page.write_message(self.next_step_hint());
        })
    }
}

fn reaches_majority(view: &ShowViewResponse) -> bool {
    2 * view.voters.iter().filter(|voter| !view.unreached_nodes.contains(voter)).count() > view.voters.len()
}
