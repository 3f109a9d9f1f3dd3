//! Says beforehand what a call would open or free. No rule is repeated here: the call runs through its own handler up to
//! the commit, [`completion`] has the rules decide it on rows that are thrown away, and [`comparison`] asks the rules
//! about each item before and after.
//!
//! Nothing is recorded, so a call that would be refused gets no reason. `effect/commands.txt` says of every command
//! whether it loosens.

mod comparison;
mod completion;
mod scope;

use std::time::Duration;

use strongroom_proto::{
    case::case_service_server::CaseService as _,
    catalog::catalog_service_server::CatalogService as _,
    correction::correction_service_server::CorrectionService as _,
    hold::hold_service_server::HoldService as _,
    holder::holder_service_server::HolderService as _,
    plan::{preview_effect_request::Call, *},
    rpc::ServesCall,
};
use tokio::{sync::Semaphore, time::Instant};
use tonic::Request;

use super::{plan::within, prelude::*, recording};
use crate::edge::Intercepted;
use comparison::{Comparison, Loosening};
use scope::Scope;

const LISTED_MAX: usize = 50;
/// After this time, no further item is compared.
const COMPARING_MAX: Duration = Duration::from_secs(3);

/// Previews take turns, so that they leave the node's other processors to uploads.
static TURN: Semaphore = Semaphore::const_new(2);

pub(super) async fn preview(
    caller: &Caller,
    head: &Request<()>,
    asked: PreviewEffectRequest,
) -> Result<PreviewEffectResponse, Stop> {
    caller.look(Act::WhoAmI, (), |_, ()| Ok(())).await?;
    let Some(command) = command_of(caller, head, convert::required("call", asked.call)?).await else {
        return Ok(refused());
    };
    let _turn = TURN.acquire().await.expect("it is never closed");
    caller.look(Act::WhoAmI, &command, effect).await
}

/// None if the call's handler refuses it.
async fn command_of(caller: &Caller, head: &Request<()>, call: Call) -> Option<Command> {
    let (edge, slot) = (&caller.edge, Intercepted::default());
    match call {
        Call::UnrestrictItem(asked) => drop(edge.unrestrict_item(within(head, &slot, asked)).await),
        Call::ClassifyItem(asked) => drop(edge.classify_item(within(head, &slot, asked)).await),
        Call::ReleaseQuarantine(asked) => drop(edge.release_quarantine(within(head, &slot, asked)).await),
        Call::RefileItems(asked) => drop(edge.refile_items(within(head, &slot, asked)).await),
        Call::CorrectCamera(asked) => drop(edge.correct_camera(within(head, &slot, asked)).await),
        Call::ReleaseHold(asked) => drop(edge.release_hold(within(head, &slot, asked)).await),
        Call::ProposeCorrection(asked) => drop(edge.propose_correction(within(head, &slot, asked)).await),
        Call::ApproveCorrection(asked) => drop(edge.approve_correction(within(head, &slot, asked)).await),
        Call::ArchiveCase(asked) => drop(edge.archive_case(within(head, &slot, asked)).await),
        Call::OfferCase(asked) => drop(ServesCall::serve(edge, within(head, &slot, asked)).await),
        Call::AnswerCase(asked) => drop(edge.answer_case(within(head, &slot, asked)).await),
        Call::BackdateTakeover(asked) => drop(ServesCall::serve(edge, within(head, &slot, asked)).await),
        Call::ResumeDisposal(asked) => drop(ServesCall::serve(edge, within(head, &slot, asked)).await),
        Call::ReleaseCopies(asked) => drop(edge.release_copies(within(head, &slot, asked)).await),
    }
    slot.command()
}

fn refused() -> PreviewEffectResponse {
    PreviewEffectResponse { refused: true, ..Default::default() }
}

fn effect(look: &ReadContext<'_>, command: &Command) -> Result<PreviewEffectResponse, Stop> {
    let told = completion::with_rows_after(look, command, |after| compare(look, command, after))?;
    Ok(told.unwrap_or_else(refused))
}

fn compare(
    look: &ReadContext<'_>,
    command: &Command,
    after: Option<completion::Completed<'_>>,
) -> Result<PreviewEffectResponse, Stop> {
    let Some(after) = after else {
        return Ok(summed_up(PreviewEffectResponse { cut: true, ..Default::default() }, &[msg!("effect-incomplete")]));
    };
    let Scope { concerned, receiver, notes } = scope::of(look, command)?;
    let comparison = Comparison::new(look, after.rows, receiver)?;
    let (mut told, mut found) = (PreviewEffectResponse { cut: concerned.is_cut, ..Default::default() }, Vec::new());
    let deadline = Instant::now() + COMPARING_MAX;
    for (index, id) in concerned.items.into_iter().enumerate() {
        if index > 0 && Instant::now() >= deadline {
            told.cut = true;
            break;
        }
        match comparison.of(id)? {
            Some(loosening) if recording::reaches(look, id)? => found.push(loosening),
            Some(_) => told.hidden_count += 1,
            None => {}
        }
    }
    found.sort_by_key(Loosening::rank);
    told.items = found.iter().take(LISTED_MAX).map(|one| one.told(look)).collect::<Result<_, _>>()?;
    told.unlisted_count = u32::try_from(found.len() - told.items.len()).unwrap_or(u32::MAX);
    let sentences = [notes, counts(&found, &told)].concat();
    if sentences.is_empty() {
        return Ok(PreviewEffectResponse { loosens: false, ..summed_up(told, &[msg!("effect-none")]) });
    }
    let heading = if after.waits { msg!("effect-once-complete") } else { msg!("effect-at-once") };
    Ok(summed_up(told, &[vec![heading], sentences].concat()))
}

fn counts(found: &[Loosening], told: &PreviewEffectResponse) -> Vec<Message> {
    let count = |fits: fn(&Loosening) -> bool| Some(found.iter().filter(|one| fits(one)).count()).filter(|it| *it > 0);
    let sentences = [
        count(Loosening::opens).map(|count| msg!("effect-count-opened", count)),
        count(Loosening::shortens).map(|count| msg!("effect-count-shortened", count)),
        count(|one| one.becomes_due).map(|count| msg!("effect-count-due", count)),
        count(Loosening::only_loses_reason).map(|count| msg!("effect-count-still-kept", count)),
        (told.unlisted_count > 0).then(|| msg!("effect-count-unlisted", count = told.unlisted_count)),
        (told.hidden_count > 0).then(|| msg!("effect-count-hidden", count = told.hidden_count)),
        told.cut.then(|| msg!("effect-cut")),
    ];
    sentences.into_iter().flatten().collect()
}

fn summed_up(told: PreviewEffectResponse, summary: &[Message]) -> PreviewEffectResponse {
    PreviewEffectResponse {
        loosens: true,
        summary: typed::english(summary),
        summary_typed: typed::all(summary),
        ..told
    }
}
