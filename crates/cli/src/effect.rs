//! Shows what a command will open or free, before it is sent. It goes to stderr, and a script is asked nothing.

use strongroom_client::{Client, Failure, LooseningCall, SignedCall};
use strongroom_i18n::table::Page;
use strongroom_i18n::{cell, fields};
use strongroom_proto::plan::{PreviewEffectRequest, PreviewEffectResponse};
use strongroom_proto::rpc::Call;
use strongroom_proto::typed;
use strongroom_terminal::session::Globals;
use strongroom_types::{UnixMillis, msg};

/// Makes a signed call. The question whether to sign comes after the effect.
pub(crate) async fn decide<Q: LooseningCall + SignedCall>(
    globals: &Globals,
    client: &Client,
    request: Q,
) -> Result<Q::Answer, Failure> {
    if let Some(effect) = ask_about(globals, client, request.preview()).await?.filter(|effect| !effect.refused) {
        globals.output().warn_page(|page| print(page, &effect));
    }
    Ok(client.decide(request).await?)
}

/// Makes a call that takes no signature. If it loosens anything, or may, somebody at a terminal is asked first.
pub(crate) async fn ask<Q: LooseningCall + Call>(
    globals: &Globals,
    client: &Client,
    request: Q,
) -> Result<Q::Answer, Failure> {
    let effect = ask_about(globals, client, request.preview()).await?;
    if let Some(effect) = effect.as_ref().filter(|effect| effect.loosens) {
        globals.output().warn_page(|page| print(page, effect));
    }
    if effect.is_none_or(|effect| effect.loosens) {
        globals.agree(&globals.output().lang.render(&msg!("effect-question")))?;
    }
    Ok(client.ask(request).await?)
}

/// A refusal is left to the call itself, so that the ledger records what was attempted.
async fn ask_about(
    globals: &Globals,
    client: &Client,
    asked: PreviewEffectRequest,
) -> Result<Option<PreviewEffectResponse>, Failure> {
    let effect = Box::pin(client.effect(asked)).await?;
    if effect.is_none() {
        globals.output().warn(msg!("effect-unknown"));
    }
    Ok(effect)
}

fn print(page: &mut Page, effect: &PreviewEffectResponse) {
    typed::read_all(&effect.summary, &effect.summary_typed).into_iter().for_each(|sentence| page.print(sentence));
    // The sentences are too long for the columns of a table.
    for it in &effect.items {
        page.line("");
        page.fields(fields![
            item: it.item_id, device: it.device_id, recorded_start: UnixMillis(it.recorded_start_unix_ms),
            what_changes: cell::sentences(&it.changes, &it.changes_typed),
            still_protected_by: cell::sentences(&it.remains, &it.remains_typed),
        ]);
    }
}
