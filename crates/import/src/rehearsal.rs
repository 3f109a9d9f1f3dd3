//! Asks the cluster what it would answer to the calls of an import.

use strongroom_client::{Client, ClientError};
use strongroom_proto::plan::{RehearseRequest, RehearseResponse, Step, StepOutcome, step::Call};
use strongroom_proto::typed;
use strongroom_types::{Cite, Reason, Refusal};

/// What each call would meet after those before it.
pub(crate) async fn rehearse_calls(client: &Client, calls: Vec<Call>) -> Result<RehearseResponse, ClientError> {
    let steps = calls.into_iter().map(|call| Step { call: Some(call) }).collect();
    Box::pin(client.ask(RehearseRequest { steps })).await
}

pub(crate) fn refusal_from_outcome(outcome: &StepOutcome) -> Option<Refusal> {
    let StepOutcome { reason, problem, problem_typed, remedy, remedy_typed, .. } = outcome;
    let message = typed::message_from_wire(problem, problem_typed.as_ref());
    let remedy = typed::message_from_wire(remedy, remedy_typed.as_ref());
    // A later release may have more reasons.
    let known = Reason::from_name(reason).unwrap_or(Reason::InvalidArgument);
    (!reason.is_empty()).then(|| Refusal::new(known, Cite::NONE, message, remedy))
}
