//! Forms for the results of inspections, and for the answers to them.

use maud::html;
use strongroom_profile::words::Of;
use strongroom_proto::catalog::ShowItemRequest;
use strongroom_proto::inbox::ListInboxRequest;
use strongroom_proto::inspection::{
    AnswerRectificationRequest, DrawQuery, EnterConsequenceRequest, PreviewDrawRequest, RecordDrawRequest, ResultEntry,
    TargetItemsRequest, enter_consequence_request,
};
use strongroom_proto::request;
use strongroom_types::Role;

use super::{back, inspection, sheet};
use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts::matter::{self, address_of, named};
use crate::parts::{self, Facts};
use crate::reply::{Answer, Stop};
use crate::screens::player::verdict;
use crate::{pick, time};

pub(super) async fn draw(v: &PageRequest) -> Answer {
    let title = v.t("inspection-draw-sample");
    let stated = v.profile(v.get("unit")).await?.inspection;
    let ratio = stated.as_ref().and_then(|stated| stated.ratio_percent).map(|ratio| ratio.to_string());
    Form::new(title, "/inspections")
        .about(
            html! { @if let Some(stated) = &stated { (parts::law(v, &stated.source.rule, &stated.source.article)) } },
        )
        .field(if v.me.unit.is_empty() {
            pick::unit(v).optional().hint(v.t("ui-none-means-whole-agency"))
        } else {
            pick::unit(v)
        })
        .field(Field::date("from", v.t("inspection-first-day")).preset(time::written(v.now().0, "%Y-%m-01")))
        .field(Field::date("to", v.t("ui-last-day")).preset(time::date(v.now().0)))
        .field(Field::number("ratio", v.t("inspection-share-in-percent")).preset(ratio.unwrap_or_default()))
        .field(Field::reason(v).optional().hint(v.t("inspection-redraw-reason-help")))
        .button(v.t("inspection-count-items"))
        .filled(v)?;
    let query = Some(DrawQuery {
        unit_id: v.text("unit"),
        from_unix_ms: pick::instant(v, "from")?,
        to_unix_ms: pick::day_end(v, "to")?,
        ..Default::default()
    });
    let ratio_percent = v.parse("ratio")?;
    if !matter::is_confirmed(v) {
        let counts = v.ask(PreviewDrawRequest { query, ratio_percent }).await?;
        let facts = Facts::new()
            .fact(v.t("inspection-items-in-all"), counts.item_count)
            .fact(v.t("inspection-to-be-drawn"), counts.sample_count)
            .fact(v.t("inspection-repeats"), named(v, "inspections", &counts.repeats_draw_id));
        return matter::preview(v, title, "/inspections", html! { (facts) p { (v.t("inspection-draw-help")) } });
    }
    let draw =
        v.ask(RecordDrawRequest { query, ratio_percent, reason: v.text("reason"), ..Default::default() }).await?.draw;
    v.done(&address_of("inspections", &draw.unwrap_or_default().draw_id))
}

pub(super) async fn target(v: &PageRequest) -> Answer {
    let title = v.t("inspection-inspect-complaint");
    let items = pick::items(v, title).await?;
    Form::new(title, "/inspections/targeted")
        .about(parts::items(v, &items))
        .field(Field::text("complaint", v.t("inspection-number-of-complaint")))
        .field(Field::reason(v))
        .filled(v)?;
    let request = request!(TargetItemsRequest {
        item_ids: v.item_ids()?,
        complaint: v.text("complaint"),
        reason: v.text("reason")
    });
    let seq = v.ask(request).await?.record_seq;
    v.done(&format!("/inspections/{seq}"))
}

pub(super) async fn result(v: &PageRequest) -> Answer {
    let (item_id, corrects_record_seq) = (v.item_id("item")?, v.optional("corrects")?.unwrap_or(0));
    let item = v.ask(ShowItemRequest { item_id: item_id.clone() }).await?.item.unwrap_or_default();
    let (profile, before) = (v.profile_of(std::slice::from_ref(&item)).await?, entry(v, corrects_record_seq).await?);
    v.describe(std::slice::from_ref(&item)).await;
    let fields = verdict::result_fields(v, &profile, &item.unit_id, &before).await?;
    Form::new(v.t("inspection-enter-result-title"), back(v))
        .about(parts::items(v, &[item]))
        .fields(fields)
        .fields((corrects_record_seq > 0).then(|| Field::area("reason", v.t("inspection-why-it-is-corrected"))))
        .filled(v)?;
    v.submit(verdict::result(v, v.get("id"), item_id)?, &back(v)).await
}

/// The person who answers may not be able to read the sheet, so their task comes from their inbox.
pub(super) async fn rectify(v: &PageRequest) -> Answer {
    let (item_id, entry_record_seq) = (v.item_id("item")?, v.parse("entry")?);
    let items = v.items(std::slice::from_ref(&item_id)).await;
    let inbox = v.ask(ListInboxRequest {}).await?.entries;
    let asked = inbox.into_iter().find(|entry| entry.record_seq == Some(entry_record_seq)).unwrap_or_default();
    let facts = Facts::new()
        .fact(v.t("inspection-to-be-put-right"), &asked.text)
        .fact(v.t("inspection-by"), asked.due_unix_ms.map(|due| time::until(v, Some(due))).unwrap_or_default());
    Form::new(v.t("inspection-report-rectification"), "/")
        .about(parts::items(v, &items))
        .about(facts)
        .field(Field::area("done", v.t("inspection-what-was-done")))
        .filled(v)?;
    let request = request!(AnswerRectificationRequest {
        inspection: Some(inspection(v)),
        item_id,
        entry_record_seq,
        done: v.text("done")
    });
    v.submit(request, "/").await
}

pub(super) async fn consequence(v: &PageRequest) -> Answer {
    let (about, back) = match v.get("activity") {
        "" => (enter_consequence_request::About::ItemId(v.item_id("item")?), parts::item_address(&v.item_id("item")?)),
        id => (enter_consequence_request::About::ActivityId(id.to_owned()), address_of("activity", id)),
    };
    let people = pick::people(v, &Role::ALL, &v.me.unit, &[]).await?;
    let (label, sanctions) = (v.t("inspection-sanction"), v.words(Of::Sanction));
    Form::new(v.t("inspection-enter-sanction"), &back)
        .about(v.t("inspection-consequence-help"))
        .field(Field::suggest("person", v.t("inspection-whom-it-concerns"), people))
        .field(if sanctions.is_empty() {
            Field::text("sanction", label)
        } else {
            Field::choice("sanction", label, sanctions)
        })
        .field(Field::text("decided_by", v.t("inspection-who-decided")))
        .field(Field::text("document", v.t("inspection-number-of-decision")).optional())
        .field(Field::reason(v))
        .filled(v)?;
    let request = request!(EnterConsequenceRequest {
        about: Some(about),
        person: v.text("person"),
        sanction: v.text("sanction"),
        decided_by: v.text("decided_by"),
        document: v.text("document"),
        reason: v.text("reason")
    });
    v.submit(request, &back).await
}

/// The entry of this record; an empty one where there is none.
async fn entry(v: &PageRequest, seq: u64) -> Result<ResultEntry, Stop> {
    let lines = sheet(v).await?.lines;
    Ok(lines.into_iter().flat_map(|line| line.entries).find(|entry| entry.record_seq == seq).unwrap_or_default())
}
