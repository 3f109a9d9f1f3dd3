//! The status of a cluster without a quorum: what each node sees by itself, and the next step.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Value, json};
use strongroom_client::{Client, ClientError, Failure};
use strongroom_i18n::json;
use strongroom_proto::cluster::{ShowStatusResponse, ShowViewRequest, ShowViewResponse};
use strongroom_terminal::output::Output;
use strongroom_types::{Joint, Message, Reason, Refusal, msg, with_causes};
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
        views = hopeless => (views, Refusal::new(Reason::NoLeader, "", msg!("cluster-has-no-leader"), Message::none()).into()),
    };
    views.show(output)?;
    Err(error.into())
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
        let silent: Value = silent
            .map(|(address, error)| json!({ "address": address, "why": output.data_lang().render(&with_causes!(*error)) }))
            .collect();
        let views: Value = self.given().map(json::of).collect();
        let json = json!({ "healthy": false, "own_views": views, "without_view": silent, "next_step": self.next_step().english() });
        output.show(&json, |page| {
            page.print(msg!("status-own-views"));
            page.things(
                &views,
                &[
                    "node",
                    "leader",
                    "term",
                    "applied=applied_index",
                    "voters",
                    "does not reach=unreached_nodes",
                    "wall clock=wall",
                ],
            );
            page.things(&silent, &["address", "no view=why"]);
            page.line("");
            page.print(self.next_step());
        })
    }
}

fn reaches_majority(view: &ShowViewResponse) -> bool {
    2 * view.voters.iter().filter(|voter| !view.unreached_nodes.contains(voter)).count() > view.voters.len()
}
