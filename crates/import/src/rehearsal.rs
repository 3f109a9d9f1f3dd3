//! Asks the cluster what it would answer to the calls of an import.

use strongroom_client::{Client, ClientError};
use strongroom_proto::plan::{RehearseRequest, RehearseResponse, Step, StepOutcome, step::Call};
use strongroom_proto::typed;
use strongroom_types::{Cite, Reason, Refusal};

/// The refusal that each call would meet after those before it. None if the node's release cannot tell.
pub(crate) async fn predict_refusals(
    client: &Client,
    calls: Vec<Call>,
) -> Result<Option<Vec<Option<Refusal>>>, ClientError> {
    Ok(rehearse_calls(client, calls).await?.map(|answer| answer.outcomes.iter().map(refusal_from_outcome).collect()))
}

/// As [`predict_refusals`], with the whole answer.
pub(crate) async fn rehearse_calls(client: &Client, calls: Vec<Call>) -> Result<Option<RehearseResponse>, ClientError> {
    let steps = calls.into_iter().map(|call| Step { call: Some(call) }).collect();
    match Box::pin(client.ask(RehearseRequest { steps })).await {
        Err(error) if error.is_refused_for(Reason::NoSuchAct) => Ok(None),
        answer => answer.map(Some),
    }
}

pub(crate) fn refusal_from_outcome(outcome: &StepOutcome) -> Option<Refusal> {
    let StepOutcome { reason, problem, problem_typed, remedy, remedy_typed, .. } = outcome;
    let message = typed::message_from_wire(problem, problem_typed.as_ref());
    let remedy = typed::message_from_wire(remedy, remedy_typed.as_ref());
    // A later release may have more reasons.
    let known = Reason::from_name(reason).unwrap_or(Reason::InvalidArgument);
    (!reason.is_empty()).then(|| Refusal::new(known, Cite::NONE, message, remedy))
}
