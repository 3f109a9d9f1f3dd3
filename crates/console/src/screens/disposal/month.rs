//! Proposes everything of a unit that was sealed in one month and may go.
//!
//! A large month takes many calls. At a second click the browser drops its first request, and a new plan would open a second
//! series for the rest. So a proposal goes on without its request, and the same form gets the same answer.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

use strongroom_client::{Client, ClientError};
use strongroom_proto::disposal::{DueItems, ProposeDisposalRequest};
use strongroom_types::UnixMillis;

use super::require_basis_form;
use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts::matter::address_by_kind_and_id;
use crate::pick;
use crate::reply::Answer;

/// The forms whose answers are remembered.
const FORMS_MAX: usize = 256;

/// A form's key belongs to one login, and a login to one console, so no other console gets the second click.
static PROPOSALS: Proposals = Proposals(Mutex::new(VecDeque::new()));

/// The newest proposals, by the keys of their forms.
struct Proposals(Mutex<VecDeque<(String, Arc<Outcome>)>>);

/// The batch or series that was proposed. It is locked while the proposal is under way.
type Outcome = tokio::sync::Mutex<Option<Result<String, ClientError>>>;

pub(super) async fn propose(v: &PageRequest) -> Answer {
    let month = Field::text("month", v.translate("disposal-month-of-sealing"))
        .with_hint(v.translate("disposal-such-as-2026-03"));
    let form = Form::new(v.translate("disposal-propose-dispose-month-unit"), "/due");
    require_basis_form(v, form.with_field(pick::unit_field(v)).with_field(month))?;
    let from = format!("{}-01", v.param("month").trim()).parse::<UnixMillis>();
    let from = from.map_err(|_| v.invalid_input_error(v.translate("ui-month-unreadable")))?;
    let from_unix_ms = Some(from.0);
    let to_unix_ms = Some(from.plus_months_rounded_up(1).0);
    let due = DueItems { unit_id: v.param_line("unit"), from_unix_ms, to_unix_ms };
    let proposal = Box::pin(plan_and_propose(v.client.clone(), due, v.param_line("basis")));
    v.redirect_with_done_notice(&address_by_kind_and_id(
        "disposals",
        &PROPOSALS.run_once(v.next_idempotency_key(), proposal).await?,
    ))
}

async fn plan_and_propose(client: Client, due: DueItems, basis: String) -> Result<String, ClientError> {
    let items = strongroom_client::disposable_items(&client.fetch_due_items(due, drop).await?)?;
    Ok(client.propose_disposal(ProposeDisposalRequest { items, basis, ..Default::default() }, drop).await?.disposal_id)
}

impl Proposals {
    /// Runs a proposal to its end, unless this key has one. A failure is told once, and then the form can be sent again.
    async fn run_once(
        &self,
        key: String,
        proposal: impl Future<Output = Result<String, ClientError>> + Send + 'static,
    ) -> Result<String, ClientError> {
        let mut outcome = self.ensure_outcome_slot(key).lock_owned().await;
        if outcome.is_none() {
            let task = tokio::spawn(async move {
                *outcome = Some(proposal.await);
                outcome
            });
            outcome = task.await.expect("nothing cancels it, and a panic ends the process");
        }
        let proposed = outcome.take().expect("it has ended")?;
        *outcome = Some(Ok(proposed.clone()));
        Ok(proposed)
    }

    fn ensure_outcome_slot(&self, key: String) -> Arc<Outcome> {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, outcome)) = all.iter().find(|(known, _)| *known == key) {
            return Arc::clone(outcome);
        }
        let outcome = Arc::default();
        all.truncate(FORMS_MAX - 1);
        all.push_front((key, Arc::clone(&outcome)));
        outcome
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use strongroom_types::{Message, Refusal};

    use super::*;

    #[tokio::test]
    async fn a_second_click_waits_for_the_proposal_whose_request_was_dropped() {
        let proposals = Proposals(Mutex::default());
        let click =
            |form: &str, batch: &'static str| proposals.run_once(form.to_owned(), async move { Ok(batch.to_owned()) });
        let (finish, finished) = tokio::sync::oneshot::channel();
        let slow = async { Ok(finished.await.expect("is told")) };
        assert!(proposals.run_once("form".to_owned(), slow).now_or_never().is_none());
        let mut second = Box::pin(click("form", "DSP-9"));
        assert!((&mut second).now_or_never().is_none());
        finish.send("DSP-1".to_owned()).expect("the first goes on");
        assert_eq!(second.await.expect("is proposed"), "DSP-1");
        assert_eq!(click("form", "DSP-9").await.expect("is remembered"), "DSP-1");

        let refused = async { Err(Refusal::invalid(Message::none()).into()) };
        proposals.run_once("other".to_owned(), refused).await.expect_err("is refused");
        assert_eq!(click("other", "DSP-2").await.expect("is tried again"), "DSP-2");
    }
}
