//! Shows what a command will open or free, before it is sent. It goes to stderr, and a script is asked nothing.

use strongroom_client::{Client, ClientError, Failure, LooseningCall, SignedCall};
use strongroom_i18n::table::Page;
use strongroom_i18n::{cell, fields};
use strongroom_proto::plan::{PreviewEffectRequest, PreviewEffectResponse};
use strongroom_proto::rpc::Call;
use strongroom_proto::typed;
use strongroom_terminal::session::Globals;
use strongroom_types::{UnixMillis, msg};

use crate::names::ItemNames;

/// Makes a signed call. The question whether to sign comes after the effect.
pub(crate) async fn preview_and_call_signed<Q: LooseningCall + SignedCall>(
    globals: &Globals,
    client: &Client,
    request: Q,
) -> Result<Q::Answer, Failure> {
    if let Some(effect) = fetch_preview(globals, client, request.preview()).await?.filter(|effect| !effect.refused) {
        show_effect(globals, client, &effect).await;
    }
    Ok(client.sign_and_ask(request).await?)
}

/// Makes a call that takes no signature. If it loosens anything, or may, somebody at a terminal is asked first.
pub(crate) async fn preview_and_call_unsigned<Q: LooseningCall + Call>(
    globals: &Globals,
    client: &Client,
    request: Q,
) -> Result<Q::Answer, Failure> {
    let effect = fetch_preview(globals, client, request.preview()).await?;
    if let Some(effect) = effect.as_ref().filter(|effect| effect.loosens) {
        show_effect(globals, client, effect).await;
    }
    if effect.is_none_or(|effect| effect.loosens) {
        globals.ask_to_confirm(&globals.output().lang.render(&msg!("effect-question")))?;
    }
    Ok(client.ask(request).await?)
}

/// The answer of a look-up before a signed call. A misspelt name fails here, so that nobody signs it and the command runs again
/// with the registered one. Any other failure is left to the call, so that the attempt is recorded.
pub(crate) fn fail_if_name_misspelt<T>(looked_up: Result<T, ClientError>) -> Result<Option<T>, Failure> {
    match looked_up.map_err(Failure::from) {
        Err(failure) if failure.given_and_registered_spelling().is_some() => Err(failure),
        answer => Ok(answer.ok()),
    }
}

/// A refusal is left to the call itself, so that the ledger records what was attempted.
async fn fetch_preview(
    globals: &Globals,
    client: &Client,
    asked: PreviewEffectRequest,
) -> Result<Option<PreviewEffectResponse>, Failure> {
    let effect = Box::pin(client.preview_effect(asked)).await?;
    if effect.is_none() {
        globals.output().warn(msg!("effect-unknown"));
    }
    Ok(effect)
}

async fn show_effect(globals: &Globals, client: &Client, effect: &PreviewEffectResponse) {
    let ids: Vec<_> = effect.items.iter().map(|it| it.item_id.clone()).collect();
    let names = Box::pin(ItemNames::fetch(globals, client, &ids)).await;
    globals.output().print_page_to_stderr(|page| print_to_page(page, effect, &names));
}

fn print_to_page(page: &mut Page, effect: &PreviewEffectResponse, names: &ItemNames) {
    typed::messages_from_wire(&effect.summary, &effect.summary_typed)
        .into_iter()
        .for_each(|sentence| page.write_message(sentence));
    // The sentences are too long for the columns of a table.
    for it in &effect.items {
        page.write_line("");
        page.write_fields(fields![
            item: it.item_id, item_name: names.cell_for_item(&it.item_id), device: cell::device(&it.device_id),
            recorded_start: UnixMillis(it.recorded_start_unix_ms),
            what_changes: cell::messages_from_wire(&it.changes, &it.changes_typed),
            still_protected_by: cell::messages_from_wire(&it.remains, &it.remains_typed),
        ]);
    }
}
