//! Transcripts, shown and searched. They are footage: no index has their words, and a search is a recorded view of each.

use maud::{Markup, html};
use strongroom_film::ffmpeg::viewing::Source;
use strongroom_film::transcript::Transcript;
use strongroom_profile::derived::Method;
use strongroom_proto::access::{BeginViewRequest, EndSessionRequest};
use strongroom_proto::catalog::Item;
use strongroom_proto::convert;
use strongroom_proto::request;
use strongroom_types::text::folded;

use crate::form::{Field, Form};
use crate::parts::{self, Tone, cells, matter::table};
use crate::pick;
use crate::reply::{Answer, Page, Stop};
use crate::visit::Visit;
use crate::words::t;

const ITEMS_MAX: usize = 200;

/// The lines that have these words.
pub(super) fn lines(v: &Visit, transcript: &Transcript, sought: &str) -> Markup {
    let sought = folded(sought);
    let found =
        transcript.lines.iter().filter(|line| folded(&format!("{}{}", line.speaker, line.words)).contains(&sought));
    let rows = found.map(|line| {
        cells![format!("{:.8}", line.from.to_string()), parts::typed(&line.speaker), parts::typed(&line.words)]
    });
    html! {
        @if transcript.is_draft { (parts::note(Tone::Amber, v.t("player-machine-made-not-confirmed"))) }
        (table(v, "player-word-heads").rows(rows).show(v.t("player-nothing-was-found")))
    }
}

pub(super) async fn search(v: &Visit) -> Answer {
    let title = v.t("ui-search-transcripts");
    let ids = if v.has("whole") {
        v.client.evidence_of(v.get("whole")).await?
    } else {
        pick::items(v, title).await?.into_iter().map(|item| item.item_id).collect()
    };
    let mut items = entries(v, &ids).await?;
    let derived: Vec<_> = items.iter().flat_map(|item| item.derived_item_ids.clone()).collect();
    items.retain(|item| !derived.contains(&item.item_id));
    items.extend(entries(v, &derived).await?);
    let left_out = parts::left_out(v, &items);
    items.retain(|item| item.derivation_method == Method::Transcript.name());
    Form::new(title, "/items")
        .about(parts::items(v, &items))
        .about(left_out.clone())
        .about(v.t("player-search-help"))
        .field(Field::text("sought", v.t("ui-words")))
        .field(Field::reason(v))
        .filled(v)?;
    let mut found = Vec::new();
    for item in &items {
        let shown = match read(v, item, v.text("reason")).await {
            Ok(Some(transcript)) => lines(v, &transcript, v.get("sought")),
            Ok(None) => parts::note(Tone::Amber, v.t("player-format-unknown")),
            Err(Stop::Failed(error)) if !error.is_outage() => parts::note(
                Tone::Amber,
                t!(
                    v,
                    "player-not-searched-reason",
                    reason = error.refusal().map(|refusal| v.render(&refusal.message)).unwrap_or_default()
                ),
            ),
            Err(stop) => return Err(stop),
        };
        found.push(html! { section.box { h2 { (parts::item(v, item)) } (shown) } });
    }
    Page::new(title).beside(parts::typed(v.get("sought"))).show(html! {
        (left_out)
        @if found.is_empty() && left_out.0.is_empty() { .box { (v.t("player-items-no-transcript")) } }
        @for one in found { (one) }
    })
}

async fn entries(v: &Visit, ids: &[bytes::Bytes]) -> Result<Vec<Item>, Stop> {
    if ids.len() > ITEMS_MAX {
        return Err(v.mistake(t!(v, "player-too-many-items", items_max = ITEMS_MAX)));
    }
    v.entries(ids).await
}

/// Reads a transcript in a recorded view.
pub(crate) async fn read(v: &Visit, item: &Item, reason: String) -> Result<Option<Transcript>, Stop> {
    // Each search is a view of its own, so the client draws the keys.
    let asked = BeginViewRequest { item_id: item.item_id.clone(), reason, ..Default::default() };
    let begun = Box::pin(v.client.ask(asked)).await?;
    let (session, granted) = (convert::fixed("session_id", &begun.session_id)?, convert::required("item", begun.item)?);
    let read = Box::pin(Source { client: &v.client, session, granted: &granted }.transcript()).await;
    Box::pin(v.client.ask(request!(EndSessionRequest { session_id: begun.session_id, complete: read.is_ok() })))
        .await?;
    read.map_err(|failure| v.failed(&failure))
}
