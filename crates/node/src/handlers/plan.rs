//! Rehearses the calls of an import. Each runs through its own handler up to the commit, and then through the rules.

use std::collections::BTreeSet;

use strongroom_custody::{
    Answer, Command,
    item::{
        self, ReceivedOriginal,
        manifest::CommittedChunks,
        quota::{self, QuotaHolder},
    },
    keeping::case,
};
use strongroom_machine::machine::DryRunSequence;
use strongroom_proto::{
    admin::admin_service_server::AdminService as _, device::device_service_server::DeviceService as _,
    ingest::OpenUploadRequest, plan::*, rpc::ServesCall, status,
};
use strongroom_types::{IdempotencyKey, ItemDigest, Sha256Digest};
use tonic::{Request, Response, Status};

use super::{prelude::*, rehearsal::build_intercepted_request};
use crate::edge::{Edge, Intercepted, report_refusal_as_status, report_stop_as_status};

#[tonic::async_trait]
impl plan_service_server::PlanService for Edge {
    async fn rehearse(&self, request: Request<RehearseRequest>) -> Result<Response<RehearseResponse>, Status> {
        let head = Request::from_parts(request.metadata().clone(), request.extensions().clone(), ());
        let (caller, RehearseRequest { steps }) = self.caller_and_request(request).await?;
        if steps.len() > limits::STEPS_REHEARSED_MAX {
            return Err(report_refusal_as_status(&Refusal::invalid(msg!(
                "plan-too-many-steps",
                max = limits::STEPS_REHEARSED_MAX
            ))));
        }
        let _turn = self.rehearsals.wait_for_turn(caller.key).await;
        let mut commands = Vec::new();
        for step in steps {
            commands.push(Box::pin(intercept_step_command(&caller, &head, step)).await);
        }
        let act = commands.iter().flatten().next().map_or(Act::WhoAmI, Command::act);
        let decided =
            caller.read_authorized(act, commands, |look, commands| dry_run_commands(&caller, look, commands)).await;
        decided.map(Response::new).map_err(report_stop_as_status)
    }

    async fn preview_effect(
        &self,
        request: Request<PreviewEffectRequest>,
    ) -> Result<Response<PreviewEffectResponse>, Status> {
        let head = Request::from_parts(request.metadata().clone(), request.extensions().clone(), ());
        let (caller, asked) = self.caller_and_request(request).await?;
        Box::pin(super::effect::preview(&caller, &head, asked)).await.map(Response::new).map_err(report_stop_as_status)
    }
}

async fn intercept_step_command(caller: &Caller, head: &Request<()>, step: Step) -> Result<Command, Refusal> {
    let edge = &caller.edge;
    let slot = Intercepted::default();
    let ended = match convert::require_field("steps.call", step.call)? {
        step::Call::AddDevice(asked) => edge.add_device(build_intercepted_request(head, &slot, asked)).await.err(),
        step::Call::IssueDevice(asked) => edge.issue_device(build_intercepted_request(head, &slot, asked)).await.err(),
        step::Call::OpenCase(asked) => {
            ServesCall::serve(edge, build_intercepted_request(head, &slot, asked)).await.err()
        }
        step::Call::RegisterPeople(asked) => {
            edge.register_people(build_intercepted_request(head, &slot, asked)).await.err()
        }
        step::Call::Upload(asked) => return placeholder_seal_command(caller, asked),
    };
    slot.command().ok_or_else(|| status::to_refusal(&ended.expect("an intercepted call commits nothing")))
}

/// The seal of an original without bytes. The caller names no digest, or it could ask without a record whether the
/// cluster knows a file as a secret.
fn placeholder_seal_command(caller: &Caller, asked: OpenUploadRequest) -> Result<Command, Refusal> {
    let offered = super::ingest::parse_open_upload_request(asked)?;
    let node = &caller.edge.node;
    let open = OpenUpload {
        item: ItemId::new(node.system.random_bytes()),
        description: offered.description,
        wrapped_key: Vec::new().into(),
        gateway: node.id,
        recovers: None,
        size_bytes: offered.size_bytes,
    };
    let digest = node.system.random_bytes();
    let end = ReceivedOriginal { size_bytes: 0, blake3: ItemDigest::new(digest), sha256: Sha256Digest::new(digest) };
    Ok(SealOriginal { open, step: CommittedChunks { runs: Vec::new() }, end }.into())
}

fn dry_run_commands(
    caller: &Caller,
    look: &ReadContext<'_>,
    commands: Vec<Result<Command, Refusal>>,
) -> Result<RehearseResponse, Stop> {
    let mut sequence = DryRunSequence::new(look.rows, caller.actor(), look.node.system.clock.wall());
    let mut response = RehearseResponse::default();
    for command in commands {
        let key: IdempotencyKey =
            ItemId::new(look.node.system.random_bytes()).to_string().parse().expect("an id is a name");
        let decided = match command.map_err(Stop::from).and_then(|it| sequence.decide_as_if_signed(&it, key)) {
            // As the answer to the real call does.
            Err(Stop::Refused(refusal)) => {
                Err(strongroom_custody::base::names::with_spelling_hint(sequence.rows(), refusal).into())
            }
            other => other,
        };
        response.outcomes.push(match decided {
            Ok(Answer::Sealed(id, ..)) => {
                StepOutcome { item: Some(planned_item(sequence.rows(), id)?), ..Default::default() }
            }
            Ok(_) => StepOutcome::default(),
            Err(Stop::Refused(Refusal { reason, message, remedy, .. })) => StepOutcome {
                reason: reason.name().to_owned(),
                problem: message.render_english(),
                problem_typed: typed::message_to_wire(&message),
                remedy: remedy.render_english(),
                remedy_typed: typed::message_to_wire(&remedy),
                item: None,
            },
            Err(stop @ Stop::Rows(_)) => return Err(stop),
        });
    }
    with_remaining_quotas(look, sequence.rows(), response)
}

fn planned_item(rows: &dyn Rows, id: ItemId) -> Result<PlannedItem, Stop> {
    let item = item::read_sealed(rows, id)?;
    let case = case::all_bindings_of_item(rows, id)?.pop();
    Ok(PlannedItem {
        device_id: item.description.device.to_string(),
        unit_id: item.description.unit.to_string(),
        opens_case: case.as_ref().is_some_and(|(case, _)| case.seq > item.seq),
        case_id: case.map(|(case, _)| case.id.to_string()).unwrap_or_default(),
    })
}

/// A large import takes many calls, so only its client can add up the sizes.
fn with_remaining_quotas(
    look: &ReadContext<'_>,
    rows: &dyn Rows,
    mut response: RehearseResponse,
) -> Result<RehearseResponse, Stop> {
    let units: BTreeSet<_> =
        response.outcomes.iter().filter_map(|it| Some(it.item.as_ref()?.unit_id.clone())).collect();
    if units.is_empty() {
        return Ok(response);
    }
    for standing in quota::all_usages(rows, look.now()?)? {
        let stored = standing.quota.stored_bytes.map(|max| max.saturating_sub(standing.account.stored_bytes));
        let daily = standing.quota.daily_bytes.map(|max| max.saturating_sub(standing.today_bytes));
        match &standing.account.holder {
            QuotaHolder::Principal(Some(id)) if *id == look.principal.id => {
                response.caller_bytes_left = stored.into_iter().chain(daily).min();
            }
            QuotaHolder::Unit(Some(id)) if units.contains(id.as_str()) => {
                response.unit_bytes_left.extend(stored.map(|bytes| (id.to_string(), bytes)));
            }
            QuotaHolder::Principal(_) | QuotaHolder::Unit(_) => {}
        }
    }
    Ok(response)
}
