//! Says beforehand what a call would open or free. No rule is repeated here: the call runs through its own handler up to
//! the commit, [`completion`] has the rules decide it on rows that are thrown away, and [`comparison`] asks the rules
//! about each item before and after.
//!
//! Nothing is recorded, so a call that would be refused gets no reason. `effect/commands.txt` says of every command
//! whether it loosens.

mod comparison;
mod completion;
mod scope;

use std::collections::BTreeSet;
use std::time::Duration;

use strongroom_custody::item::recording::Recording;
use strongroom_custody::keeping::{self, RestrictionKind};
use strongroom_proto::{
    case::case_service_server::CaseService as _,
    catalog::catalog_service_server::CatalogService as _,
    correction::correction_service_server::CorrectionService as _,
    hold::hold_service_server::HoldService as _,
    holder::holder_service_server::HolderService as _,
    plan::{preview_effect_request::Call, *},
    rpc::ServesCall,
};
use tokio::time::Instant;
use tonic::Request;

use super::{item_rights, prelude::*, rehearsal::build_intercepted_request};
use crate::edge::Intercepted;
use comparison::{Comparison, Loosening};
use scope::Scope;

const LISTED_MAX: usize = 50;
/// After this time, no further item is compared.
const COMPARING_MAX: Duration = Duration::from_secs(3);

pub(super) async fn preview(
    caller: &Caller,
    head: &Request<()>,
    asked: PreviewEffectRequest,
) -> Result<PreviewEffectResponse, Stop> {
    caller.read_authorized(Act::WhoAmI, (), |_, ()| Ok(())).await?;
    let Some(command) = capture_command_of_call(caller, head, convert::require_field("call", asked.call)?).await else {
        return Ok(preview_of_refused_command());
    };
    let _turn = caller.edge.previews.wait_for_turn(caller.key).await;
    caller.read_authorized(Act::WhoAmI, &command, dry_run_and_compare).await
}

/// None if the call's handler refuses it.
async fn capture_command_of_call(caller: &Caller, head: &Request<()>, call: Call) -> Option<Command> {
    let edge = &caller.edge;
    let slot = Intercepted::default();
    match call {
        Call::UnrestrictItem(asked) => drop(edge.unrestrict_item(build_intercepted_request(head, &slot, asked)).await),
        Call::ClassifyItem(asked) => drop(edge.classify_item(build_intercepted_request(head, &slot, asked)).await),
        Call::ReleaseQuarantine(asked) => {
            drop(edge.release_quarantine(build_intercepted_request(head, &slot, asked)).await)
        }
        Call::RefileItems(asked) => drop(edge.refile_items(build_intercepted_request(head, &slot, asked)).await),
        Call::CorrectCamera(asked) => drop(edge.correct_camera(build_intercepted_request(head, &slot, asked)).await),
        Call::ReleaseHold(asked) => drop(edge.release_hold(build_intercepted_request(head, &slot, asked)).await),
        Call::ProposeCorrection(asked) => {
            drop(edge.propose_correction(build_intercepted_request(head, &slot, asked)).await)
        }
        Call::ApproveCorrection(asked) => {
            drop(edge.approve_correction(build_intercepted_request(head, &slot, asked)).await)
        }
        Call::ArchiveCase(asked) => drop(edge.archive_case(build_intercepted_request(head, &slot, asked)).await),
        Call::OfferCase(asked) => drop(ServesCall::serve(edge, build_intercepted_request(head, &slot, asked)).await),
        Call::AnswerCase(asked) => drop(edge.answer_case(build_intercepted_request(head, &slot, asked)).await),
        Call::BackdateTakeover(asked) => {
            drop(ServesCall::serve(edge, build_intercepted_request(head, &slot, asked)).await)
        }
        Call::ResumeDisposal(asked) => {
            drop(ServesCall::serve(edge, build_intercepted_request(head, &slot, asked)).await)
        }
        Call::ReleaseCopies(asked) => drop(edge.release_copies(build_intercepted_request(head, &slot, asked)).await),
    }
    slot.command()
}

fn preview_of_refused_command() -> PreviewEffectResponse {
    PreviewEffectResponse { refused: true, ..Default::default() }
}

fn dry_run_and_compare(look: &ReadContext<'_>, command: &Command) -> Result<PreviewEffectResponse, Stop> {
    let told =
        completion::with_rows_after_dry_run(look, command, |after| compare_before_and_after(look, command, after))?;
    Ok(told.unwrap_or_else(preview_of_refused_command))
}

fn compare_before_and_after(
    look: &ReadContext<'_>,
    command: &Command,
    after: Option<completion::Completed<'_>>,
) -> Result<PreviewEffectResponse, Stop> {
    let Some(after) = after else {
        return Ok(with_loosening_summary(
            PreviewEffectResponse { cut: true, ..Default::default() },
            &[msg!("effect-incomplete")],
        ));
    };
    let Scope { concerned, receiver, notes } = scope::items_affected_by_command(look, command)?;
    let comparison = Comparison::new(look, after.rows, receiver)?;
    let mut told = PreviewEffectResponse { cut: concerned.is_cut, ..Default::default() };
    let mut found = Vec::new();
    let deadline = Instant::now() + COMPARING_MAX;
    for (index, id) in concerned.items.into_iter().enumerate() {
        if index > 0 && Instant::now() >= deadline {
            told.cut = true;
            break;
        }
        match comparison.find_item_loosening(id)? {
            Some(loosening) if item_rights::may_access_stored_or_gone_item(look, id)? => found.push(loosening),
            Some(_) => told.hidden_count += 1,
            None => {}
        }
    }
    found.sort_by_key(Loosening::severity_sort_key);
    told.items =
        found.iter().take(LISTED_MAX).map(|one| one.describe_for_reader(look, after.rows)).collect::<Result<_, _>>()?;
    told.unlisted_count = u32::try_from(found.len() - told.items.len()).unwrap_or(u32::MAX);
    let sentences =
        [notes, describe_effect_counts(&found, &told), new_suspected_secret_warnings(look.rows, after.rows, command)?]
            .concat();
    if sentences.is_empty() {
        return Ok(PreviewEffectResponse { loosens: false, ..with_loosening_summary(told, &[msg!("effect-none")]) });
    }
    let heading = if after.waits { msg!("effect-once-complete") } else { msg!("effect-at-once") };
    Ok(with_loosening_summary(told, &[vec![heading], sentences].concat()))
}

/// Warns of the items that the correction of their camera makes suspected secrets, because that camera was sealed.
fn new_suspected_secret_warnings(
    before: &dyn Rows,
    after: &dyn Rows,
    command: &Command,
) -> Result<Vec<Message>, RowError> {
    let Command::CorrectCamera(says) = command else { return Ok(Vec::new()) };
    let is_suspected = |rows: &dyn Rows, item: ItemId| -> Result<bool, RowError> {
        Ok(keeping::protection_in_effect(rows, item)?.strongest_restriction() == Some(RestrictionKind::SuspectedSecret))
    };
    // A restriction reaches the whole recording, such as a film's log.
    let mut members = BTreeSet::new();
    for item in &says.items {
        members.extend(Recording::load(after, *item)?.stored_members());
    }
    let mut count = 0_usize;
    for item in members {
        count += usize::from(is_suspected(after, item)? && !is_suspected(before, item)?);
    }
    Ok(Vec::from_iter((count > 0).then(|| msg!("effect-count-suspected", count, device = &says.device))))
}

fn describe_effect_counts(found: &[Loosening], told: &PreviewEffectResponse) -> Vec<Message> {
    let count = |fits: fn(&Loosening) -> bool| Some(found.iter().filter(|one| fits(one)).count()).filter(|it| *it > 0);
    let sentences = [
        count(Loosening::opens_access).map(|count| msg!("effect-count-opened", count)),
        count(Loosening::shortens_retention).map(|count| msg!("effect-count-shortened", count)),
        count(|one| one.becomes_due).map(|count| msg!("effect-count-due", count)),
        count(Loosening::only_loses_reason_to_keep).map(|count| msg!("effect-count-still-kept", count)),
        (told.unlisted_count > 0).then(|| msg!("effect-count-unlisted", count = told.unlisted_count)),
        (told.hidden_count > 0).then(|| msg!("effect-count-hidden", count = told.hidden_count)),
        told.cut.then(|| msg!("effect-cut")),
    ];
    sentences.into_iter().flatten().collect()
}

fn with_loosening_summary(told: PreviewEffectResponse, summary: &[Message]) -> PreviewEffectResponse {
    PreviewEffectResponse {
        loosens: true,
        summary: typed::messages_to_english(summary),
        summary_typed: typed::messages_to_wire(summary),
        ..told
    }
}
