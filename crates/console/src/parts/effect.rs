//! What a step will open or free, shown before it is taken.

use maud::{Html, html};
use strongroom_client::LooseningCall;
use strongroom_proto::catalog::Item;
use strongroom_proto::plan::{ItemEffect, PreviewEffectRequest, PreviewEffectResponse};
use strongroom_proto::rpc::Call;
use strongroom_proto::typed;
use strongroom_types::{Message, msg};

use crate::page_request::PageRequest;
use crate::parts::matter;
use crate::parts::{self, Table, Tone, cells};
use crate::reply::{Answer, Stop};
use crate::time;

/// Makes a call that takes no signature. If it loosens anything, or may, a page says so first and waits for a click.
pub(crate) async fn confirm_effect_and_submit(
    v: &PageRequest,
    title: &str,
    request: impl LooseningCall + Call,
    back: &str,
) -> Answer {
    if !matter::is_form_confirmed(v) {
        let effect = Box::pin(v.client.preview_effect(request.preview())).await?;
        if effect.as_ref().is_none_or(|effect| effect.loosens) {
            return matter::confirmation_page(v, title, back, fetch_effect_html(v, effect).await);
        }
    }
    v.call_and_redirect(request, back).await
}

/// The section of a signing page. It is empty for a call that will be refused, which then says why.
pub(crate) async fn effect_section(v: &PageRequest, asked: PreviewEffectRequest) -> Result<Html, Stop> {
    Ok(match Box::pin(v.client.preview_effect(asked)).await? {
        Some(effect) if effect.refused => html! {},
        effect => parts::section_html(v.translate("ui-what-it-opens-or-frees"), fetch_effect_html(v, effect).await),
    })
}

async fn fetch_effect_html(v: &PageRequest, effect: Option<PreviewEffectResponse>) -> Html {
    let Some(effect) = effect else { return parts::callout(Tone::Amber, v.render_message(&msg!("effect-unknown"))) };
    let ids: Vec<_> = effect.items.iter().map(|one| one.item_id.clone()).collect();
    let items = v.fetch_items_for_cards(&ids).await;
    // These sentences hold what people typed.
    let lines = |sentences: Vec<Message>| html! { @for one in &sentences { div { bdi { (parts::replace_ids_with_names(v, &v.render_message(one))) } } } };
    let row = |(one, item): (&ItemEffect, &Item)| {
        cells![
            html! { (parts::item_card(v, item)) @if item.size_bytes == 0 { (time::short_time_html(v, one.recorded_start_unix_ms)) } },
            html! { .changes { (lines(typed::messages_from_wire(&one.changes, &one.changes_typed))) } },
            lines(typed::messages_from_wire(&one.remains, &one.remains_typed)),
        ]
    };
    let heads = [v.translate("ui-name"), v.translate("ui-what-changes"), v.translate("ui-still-protected-by")];
    let summary = html! { div { (lines(typed::messages_from_wire(&effect.summary, &effect.summary_typed))) } };
    html! {
        (parts::callout(if effect.loosens { Tone::Amber } else { Tone::Blue }, summary))
        @if !items.is_empty() { (Table::new(&heads).with_rows(effect.items.iter().zip(&items).map(row)).into_html("")) }
    }
}
