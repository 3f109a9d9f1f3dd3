//! What a step will open or free, shown before it is taken.

use maud::{Markup, html};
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
pub(crate) async fn submit(v: &PageRequest, title: &str, request: impl LooseningCall + Call, back: &str) -> Answer {
    if !matter::is_confirmed(v) {
        let effect = Box::pin(v.client.effect(request.preview())).await?;
        if effect.as_ref().is_none_or(|effect| effect.loosens) {
            return matter::preview(v, title, back, show(v, effect).await);
        }
    }
    v.submit(request, back).await
}

/// The section of a signing page. It is empty for a call that will be refused, which then says why.
pub(crate) async fn section(v: &PageRequest, asked: PreviewEffectRequest) -> Result<Markup, Stop> {
    Ok(match Box::pin(v.client.effect(asked)).await? {
        Some(effect) if effect.refused => html! {},
        effect => parts::section(v.t("ui-what-it-opens-or-frees"), show(v, effect).await),
    })
}

async fn show(v: &PageRequest, effect: Option<PreviewEffectResponse>) -> Markup {
    let Some(effect) = effect else { return parts::note(Tone::Amber, v.render(&msg!("effect-unknown"))) };
    let ids: Vec<_> = effect.items.iter().map(|one| one.item_id.clone()).collect();
    let items = v.items(&ids).await;
    // These sentences hold what people typed.
    let lines = |sentences: Vec<Message>| html! { @for one in &sentences { div { (parts::typed(&parts::with_names(v, &v.render(one)))) } } };
    let row = |(one, item): (&ItemEffect, &Item)| {
        cells![
            html! { (parts::item(v, item)) @if item.size_bytes == 0 { (time::at(v, one.recorded_start_unix_ms)) } },
            lines(typed::read_all(&one.changes, &one.changes_typed)),
            lines(typed::read_all(&one.remains, &one.remains_typed)),
        ]
    };
    let heads = [v.t("ui-name"), v.t("ui-what-changes"), v.t("ui-still-protected-by")];
    let summary = html! { div { (lines(typed::read_all(&effect.summary, &effect.summary_typed))) } };
    html! {
        (parts::note(if effect.loosens { Tone::Amber } else { Tone::Blue }, summary))
        @if !items.is_empty() { (Table::new(&heads).rows(effect.items.iter().zip(&items).map(row)).show("")) }
    }
}
