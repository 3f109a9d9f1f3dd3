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
pub(super) async fn status_or_views(output: Output, client: &Client) -> Result<ShowStatusResponse, Failure> {
    let hopeless = async {
        loop {
            tokio::time::sleep(ELECTION).await;
            let views = Views::ask(client).await;
            if views.given().next().is_some() && !views.given().any(reaches_majority) {
                return views;
            }
        }
    };
    let (views, error) = tokio::select! {
        status = client.show_status() => match status {
            Err(error) if error.is_outage() => (Views::ask(client).await, error),
            other => return Ok(other?),
        },
        views = hopeless => (views, Refusal::new(Reason::NoLeader, Cite::NONE, msg!("cluster-has-no-leader"), Message::none()).into()),
    };
    views.show(output)?;
    Err(error.into())
}

/// Whether any node of the context answers, with or without a leader.
pub(super) async fn any_answers(client: &Client) -> bool {
    Views::ask(client).await.given().next().is_some()
}

impl Views {
    async fn ask(client: &Client) -> Self {
        let ask = |one: Client| async move { (one.address(), one.ask(ShowViewRequest {}).await) };
        let mut views = client.each_node(NODE_TIMEOUT).into_iter().map(ask).collect::<JoinSet<_>>().join_all().await;
        views.sort_by(|one, other| one.0.cmp(&other.0));
        Self(views)
    }

    fn given(&self) -> impl Iterator<Item = &ShowViewResponse> {
        self.0.iter().filter_map(|(_, view)| view.as_ref().ok())
    }

    fn next_step(&self) -> Message {
        let Some(newest) = self.given().max_by_key(|view| view.applied_index) else { return msg!("hint-no-view") };
        let runs = |voter: &&String| self.given().any(|view| !view.unreached_nodes.contains(voter));
        let (running, missing): (BTreeSet<_>, BTreeSet<_>) = newest.voters.iter().partition(runs);
        if running.len() <= missing.len() {
            msg!("hint-start-missing-voters", voters = Joint::Comma.of(missing))
        } else {
            msg!("hint-mend-lines-of-voters", voters = Joint::Comma.of(running))
        }
    }

    fn show(&self, output: Output) -> Result<(), Failure> {
        let silent = self.0.iter().filter_map(|(address, view)| Some((address, view.as_ref().err()?)));
        let silent: Vec<_> = silent.map(|(address, error)| (address.clone(), with_causes!(*error))).collect();
        let without_view: Vec<_> = silent.iter().map(|(address, why)| fields![address, why]).collect();
        let mut json = keys![healthy: false, without_view, next_step: self.next_step()].json();
        json["own_views"] = self.given().map(json::of).collect();
        output.show(&json, |page| {
            page.print(msg!("status-own-views"));
            page.sublist(
                self.given(),
                &columns![it: ShowViewResponse;
                    node, leader, term, applied: it.applied_index, voters, does_not_reach: it.unreached_nodes,
                    wall_clock: cell::time(it.wall_unix_ms),
                ],
            );
            page.sublist(&silent, &columns![it: (String, Message); address: it.0, no_view: it.1]);
            page.line("");
            page.print(self.next_step());
        })
    }
}

fn reaches_majority(view: &ShowViewResponse) -> bool {
    2 * view.voters.iter().filter(|voter| !view.unreached_nodes.contains(voter)).count() > view.voters.len()
}
