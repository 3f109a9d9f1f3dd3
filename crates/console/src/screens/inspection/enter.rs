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

use super::{fetch_sheet, inspection_in_address, inspection_page_address};
use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts::matter::{self, address_by_kind_and_id, link_by_id};
use crate::parts::{self, Facts};
use crate::reply::{Answer, Stop};
use crate::screens::player::verdict;
use crate::{pick, time};

pub(super) async fn draw_sample(v: &PageRequest) -> Answer {
    let title = v.translate("inspection-draw-sample");
    let stated = v.fetch_unit_profile(v.param("unit")).await?.inspection;
    let ratio = stated.as_ref().and_then(|stated| stated.ratio_percent).map(|ratio| ratio.to_string());
    Form::new(title, "/inspections")
        .with_introduction(
            html! { @if let Some(stated) = &stated { (parts::rule_quote_html(v, &stated.source.rule, &stated.source.article)) } },
        )
        .with_field(if v.me.unit.is_empty() {
            pick::unit_field(v).optional().with_hint(v.translate("ui-none-means-whole-agency"))
        } else {
            pick::unit_field(v)
        })
        .with_field(Field::date("from", v.translate("inspection-first-day")).with_initial_value(time::format_time(v.now().0, "%Y-%m-01")))
        .with_field(Field::date("to", v.translate("ui-last-day")).with_initial_value(time::format_date(v.now().0)))
        .with_field(Field::text("ratio", v.translate("inspection-share-in-percent")).with_initial_value(ratio.unwrap_or_default()))
        .with_field(Field::reason_text_area(v).optional().with_hint(v.translate("inspection-redraw-reason-help")))
        .with_button_label(v.translate("inspection-count-items"))
        .show_until_filled(v)?;
    let query = Some(DrawQuery {
        unit_id: v.param_line("unit"),
        from_unix_ms: pick::parse_optional_instant(v, "from")?,
        to_unix_ms: pick::parse_optional_day_end(v, "to")?,
        ..Default::default()
    });
    let ratio_percent = v.parse_percent("ratio")?;
    if !matter::is_form_confirmed(v) {
        let counts = v.call_cluster(PreviewDrawRequest { query, ratio_percent }).await?;
        let facts = Facts::new()
            .with_fact(v.translate("inspection-items-in-all"), counts.item_count)
            .with_fact(v.translate("inspection-to-be-drawn"), counts.sample_count)
            .with_fact(v.translate("inspection-repeats"), link_by_id(v, "inspections", &counts.repeats_draw_id));
        return matter::confirmation_page(
            v,
            title,
            "/inspections",
            html! { (facts) p { (v.translate("inspection-draw-help")) } },
        );
    }
    let draw = v
        .call_cluster(RecordDrawRequest { query, ratio_percent, reason: v.param_line("reason"), ..Default::default() })
        .await?
        .draw;
    v.redirect_with_done_notice(&address_by_kind_and_id("inspections", &draw.unwrap_or_default().draw_id))
}

pub(super) async fn begin_targeted_inspection(v: &PageRequest) -> Answer {
    let title = v.translate("inspection-inspect-complaint");
    let items = pick::require_picked_items(v, title).await?;
    Form::new(title, "/inspections/targeted")
        .with_introduction(parts::item_cards(v, &items))
        .with_field(Field::text("complaint", v.translate("inspection-number-of-complaint")))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let request = request!(TargetItemsRequest {
        item_ids: v.parse_item_ids()?,
        complaint: v.param_line("complaint"),
        reason: v.param_line("reason")
    });
    let seq = v.call_cluster(request).await?.record_seq;
    v.redirect_with_done_notice(&format!("/inspections/{seq}"))
}

pub(super) async fn enter_result(v: &PageRequest) -> Answer {
    let item_id = v.parse_item_id("item")?;
    let corrects_record_seq = v.parse_optional_param("corrects")?.unwrap_or(0);
    let item = v.call_cluster(ShowItemRequest { item_id: item_id.clone() }).await?.item.unwrap_or_default();
    let profile = v.fetch_profile_of_items(std::slice::from_ref(&item)).await?;
    let before = fetch_result_entry(v, corrects_record_seq).await?;
    v.prepare_cards(std::slice::from_ref(&item)).await;
    let fields = verdict::inspection_result_fields(v, &profile, &item, &before).await?;
    Form::new(v.translate("inspection-enter-result-title"), inspection_page_address(v))
        .with_introduction(parts::item_cards(v, &[item]))
        .with_fields(fields)
        .with_fields(
            (corrects_record_seq > 0)
                .then(|| Field::text_area("reason", v.translate("inspection-why-it-is-corrected"))),
        )
        .show_until_filled(v)?;
    v.call_and_redirect(verdict::result_request_from_form(v, v.param("id"), item_id)?, &inspection_page_address(v))
        .await
}

/// The person who answers may not be able to read the sheet, so their task comes from their inbox.
pub(super) async fn report_rectification(v: &PageRequest) -> Answer {
    let item_id = v.parse_item_id("item")?;
    let entry_record_seq = v.parse_param("entry")?;
    let items = v.fetch_items_for_cards(std::slice::from_ref(&item_id)).await;
    let inbox = v.call_cluster(ListInboxRequest {}).await?.entries;
    let asked = inbox.into_iter().find(|entry| entry.record_seq == Some(entry_record_seq)).unwrap_or_default();
    let facts = Facts::new()
        .with_fact(v.translate("inspection-problem"), &asked.problem)
        .with_fact(v.translate("inspection-to-be-put-right"), &asked.text)
        .with_fact(
            v.translate("inspection-by"),
            asked.due_unix_ms.map(|due| time::format_last_day(v, Some(due))).unwrap_or_default(),
        );
    Form::new(v.translate("inspection-report-rectification"), "/")
        .with_introduction(parts::item_cards(v, &items))
        .with_introduction(facts)
        .with_field(Field::text_area("done", v.translate("inspection-what-was-done")))
        .show_until_filled(v)?;
    let request = request!(AnswerRectificationRequest {
        inspection: Some(inspection_in_address(v)),
        item_id,
        entry_record_seq,
        done: v.param_line("done")
    });
    v.call_and_redirect(request, "/").await
}

pub(super) async fn enter_consequence(v: &PageRequest) -> Answer {
    let (about, back) = match v.param("activity") {
        "" => (
            enter_consequence_request::About::ItemId(v.parse_item_id("item")?),
            parts::item_address(&v.parse_item_id("item")?),
        ),
        id => (enter_consequence_request::About::ActivityId(id.to_owned()), address_by_kind_and_id("activity", id)),
    };
    let people = pick::people_choices(v, &Role::ALL, &v.me.unit, &[]).await?;
    let label = v.translate("inspection-sanction");
    let sanctions = v.agency_code_choices(Of::Sanction);
    let subject = match &about {
        enter_consequence_request::About::ItemId(id) => {
            let items = v.fetch_items_for_cards(std::slice::from_ref(id)).await;
            parts::item_cards(v, &items)
        }
        enter_consequence_request::About::ActivityId(id) => {
            html! { (v.translate("ui-activity")) " " (link_by_id(v, "activity", id)) }
        }
    };
    Form::new(v.translate("inspection-enter-sanction"), &back)
        .with_introduction(subject)
        .with_introduction(v.translate("inspection-consequence-help"))
        .with_field(Field::text_with_suggestions("person", v.translate("inspection-whom-it-concerns"), people))
        .with_field(if sanctions.is_empty() {
            Field::text("sanction", label)
        } else {
            Field::dropdown("sanction", label, sanctions)
        })
        .with_field(Field::text("decided_by", v.translate("inspection-who-decided")))
        .with_field(Field::text("document", v.translate("inspection-number-of-decision")).optional())
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let request = request!(EnterConsequenceRequest {
        about: Some(about),
        person: v.param_line("person"),
        sanction: v.param_line("sanction"),
        decided_by: v.param_line("decided_by"),
        document: v.param_line("document"),
        reason: v.param_line("reason")
    });
    v.call_and_redirect(request, &back).await
}

/// The entry of this record; an empty one where there is none.
async fn fetch_result_entry(v: &PageRequest, seq: u64) -> Result<ResultEntry, Stop> {
    let lines = fetch_sheet(v).await?.lines;
    Ok(lines.into_iter().flat_map(|line| line.entries).find(|entry| entry.record_seq == seq).unwrap_or_default())
}
