//! 抽查与整改: draws that nobody can steer, inspections after a complaint, and their sheets.

mod enter;

use maud::{Html, html};
use strongroom_proto::catalog::Item;
use strongroom_proto::inspection::{
    Draw, DrawState, FetchDrawProofRequest, InspectionRef, ListDrawsRequest, ListTargetsRequest, ResultEntry,
    SheetLine, ShowDrawRequest, ShowSheetResponse,
};
use strongroom_types::Role;
use strongroom_types::states::RectificationState;

use super::player::{self, Scope};
use crate::handler::routes;
use crate::may::{self, View};
use crate::page_request::PageRequest;
use crate::parts::matter::{
    self, address_by_kind_and_id, link_by_id, step_signer_html, table_with_translated_heads, two_line_cell_html,
};
use crate::parts::{self, Facts, Tone, cells};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::time;
use crate::words::t;

routes! {
    Page "/inspections" [DrawList] list_draws;
    Page "/inspections/targeted" [DrawList] list_targets;
    Form "/inspections/draw" [DrawRecord] enter::draw_sample;
    Form "/inspections/target" [InspectionTarget] enter::begin_targeted_inspection;
    Form "/inspections/consequence" [ConsequenceEnter] (with_object_param "activity") enter::enter_consequence;
    Page "/inspections/{id}" [InspectionSheet] show_inspection_sheet;
    Form "/inspections/{id}/result" [InspectionResult] (with_object_param "id", with_number_param "corrects") enter::enter_result;
    Form "/inspections/{id}/rectify" [InspectionRectify] (with_object_param "id", with_number_param "entry") enter::report_rectification;
    Page "/inspections/{id}/proof" [DrawShow] download_draw_proof;
}

/// So many targeted inspections are searched for the title of one.
const TARGETS_SEARCHED_MAX: usize = 1000;

async fn list_draws(v: &PageRequest) -> Answer {
    let (draws, next) = v.fetch_list_page(ListDrawsRequest::default()).await?;
    let rows = draws.iter().map(|draw| {
        cells![
            link_by_id(v, "inspections", &draw.draw_id),
            two_line_cell_html(describe_draw_scope(v, draw), &draw.reason),
            describe_sample_size(v, draw),
            step_signer_html(v, &draw.inspector, draw.recorded_at_unix_ms, draw.record_seq),
            draw_state_tag(v, draw)
        ]
    });
    let table = table_with_translated_heads(v, "inspection-heads").with_rows(rows).with_page_links(v, &next);
    show_tabbed_list(v, table.into_html(v.translate("inspection-none")))
}

async fn list_targets(v: &PageRequest) -> Answer {
    let (targets, next) = v.fetch_list_page(ListTargetsRequest::default()).await?;
    let rows = targets.iter().map(|one| {
        cells![
            parts::link_if_allowed(v, &format!("/inspections/{}", one.record_seq), &one.complaint),
            one.reason,
            one.item_ids.len(),
            step_signer_html(v, &one.inspector, one.recorded_at_unix_ms, one.record_seq)
        ]
    });
    let table = table_with_translated_heads(v, "inspection-targeted-heads")
        .right_align_columns(&[2])
        .with_rows(rows)
        .with_page_links(v, &next);
    show_tabbed_list(v, table.into_html(v.translate("inspection-no-targeted")))
}

fn show_tabbed_list(v: &PageRequest, table: Html) -> Answer {
    let tabs = [("/inspections", "inspection-draws"), ("/inspections/targeted", "inspection-after-complaint")];
    Page::new(v.translate("ui-inspections"))
        .with_actions(parts::secondary_button(v, "/inspections/target", v.translate("inspection-inspect-complaint")))
        .with_actions(parts::main_button(v, "/inspections/draw", v.translate("inspection-draw-sample")))
        .into_answer(html! { (matter::tab_links_html(v, &tabs)) .box { (table) } })
}

async fn show_inspection_sheet(v: &PageRequest) -> Answer {
    let mut page = Page::new(fetch_sheet_title(v).await?)
        .with_breadcrumb("/inspections", v.translate("ui-inspections"))
        .with_actions(super::forms::forms_button(v, "inspections", v.param("id")));
    let mut facts = Facts::new();
    let draw_id = inspection_in_address(v).draw_id;
    if !draw_id.is_empty() {
        let draw = v.call_cluster(ShowDrawRequest { draw_id }).await?.draw.unwrap_or_default();
        facts = facts
            .with_fact(v.translate("inspection-of-what"), describe_draw_scope(v, &draw))
            .with_fact(
                v.translate("inspection-sample"),
                html! { (describe_sample_size(v, &draw)) " " (parts::ledger_record_link(v, draw.record_seq)) },
            )
            .with_fact(v.translate("inspection-repeats"), link_by_id(v, "inspections", &draw.repeats_draw_id))
            .with_fact(v.translate("ui-reason"), &draw.reason);
        if draw.state() != DrawState::Completed {
            let nodes = v.join_words(draw.missing_node_ids.iter().map(|node| format!("n{node}")));
            let why = match draw.state() == DrawState::Void {
                true => t!(v, "inspection-draw-void", nodes),
                false => t!(v, "inspection-draw-waits", nodes),
            };
            let again = parts::main_button(v, &inspection_page_address(v), v.translate("inspection-look-again"));
            return page
                .with_html_beside_title(draw_state_tag(v, &draw))
                .with_actions(again)
                .into_answer(html! { (parts::callout(Tone::Blue, why)) .box { (facts) } });
        }
        page = page.with_actions(parts::secondary_button(
            v,
            &format!("{}/proof", inspection_page_address(v)),
            v.translate("inspection-proof-of-draw"),
        ));
    }
    let sheet = fetch_sheet(v).await?;
    let ids: Vec<_> = sheet.lines.iter().map(|line| line.item_id.clone()).collect();
    let items = v.fetch_items_for_cards(&ids).await;
    let ways = may::fetch_view_verdicts(v, &ids, "").await?;
    if ways.iter().any(View::is_allowed_without_request) {
        let watch = player::watch(v, &Scope::Inspection(v.param_line("id")), &[], v.translate("player-watch-all"));
        page.actions = html! { (watch) (page.actions) };
    }
    let mut lines: Vec<_> = sheet.lines.iter().zip(&items).zip(&ways).collect();
    // An item that was not looked up has no time.
    lines.sort_by_key(|((_, item), _)| (item.size_bytes == 0, item.recorded_start_unix_ms));
    let rows = lines.into_iter().map(|((line, item), way)| sheet_line_cells(v, &sheet, line, item, way));
    let table = table_with_translated_heads(v, "inspection-item-heads").with_rows(rows);
    page.with_html_beside_title(progress_tags_html(v, &sheet))
    .with_actions(parts::print_button(v))
    .into_answer(html! { .box { (facts.with_fact(v.translate("inspection-inspector"), &sheet.inspector)) } .box { (table.into_html("")) } })
}

/// An item that was erased before its result is neither inspected nor still to be.
fn progress_tags_html(v: &PageRequest, sheet: &ShowSheetResponse) -> Html {
    let without_result = || sheet.lines.iter().filter(|line| line.entries.is_empty());
    let gone_count = without_result().filter(|line| line.gone).count();
    let left_count = without_result().count() - gone_count;
    html! {
        @if left_count > 0 { (parts::tag_html(Tone::Amber, t!(v, "inspection-count-to-inspect", count = left_count))) }
        @else if gone_count > 0 { (parts::tag_html(Tone::Green, v.translate("inspection-rest-inspected"))) }
        @else { (parts::tag_html(Tone::Green, v.translate("inspection-all-inspected"))) }
        @if gone_count > 0 { (parts::tag_html(Tone::Plain, t!(v, "inspection-count-gone", count = gone_count))) }
    }
}

/// People know a targeted inspection by its complaint, and a draw by its number.
async fn fetch_sheet_title(v: &PageRequest) -> Result<String, Stop> {
    let inspection = inspection_in_address(v);
    if inspection.draw_id.is_empty() {
        let targets = Box::pin(v.client.list(ListTargetsRequest::default(), TARGETS_SEARCHED_MAX)).await?.rows;
        if let Some(target) = targets.iter().find(|one| one.record_seq == inspection.target_record_seq) {
            return Ok(t!(v, "inspection-of-complaint", complaint = target.complaint.as_str()));
        }
    }
    Ok(t!(v, "inspection-inspection-id", id = v.param("id")))
}

fn sheet_line_cells(
    v: &PageRequest,
    sheet: &ShowSheetResponse,
    line: &SheetLine,
    item: &Item,
    way: &View,
) -> Vec<Html> {
    let id = hex::encode(&line.item_id);
    let name = two_line_cell_html(parts::item_card(v, item), v.unit_name(&item.unit_id));
    let enter = format!("{}/result?item={id}", inspection_page_address(v));
    let play = player::watch(v, &Scope::Inspection(v.param_line("id")), &line.item_id, v.translate("ui-play"));
    let Some((last, earlier)) = line.entries.split_last() else {
        if line.gone {
            return cells![name, parts::tag_html(Tone::Plain, v.translate("inspection-gone-uninspected")), "", ""];
        }
        let buttons = html! { .buttons {
            @if way.is_allowed_without_request() { (play) }
            @else { (parts::secondary_button(v, &format!("/view/{id}"), v.translate("ui-view"))) }
            (parts::secondary_button(v, &enter, v.translate("inspection-enter-result")))
        } };
        return cells![name, parts::tag_html(Tone::Plain, v.translate("inspection-not-inspected")), "", buttons];
    };
    let results = html! {
        (result_entry_html(v, sheet, last))
        @if !earlier.is_empty() { details { summary { (v.translate("inspection-before-it-was-corrected")) } @for entry in earlier { (result_entry_html(v, sheet, entry)) } } }
    };
    // An earlier entry's rectification stays due when the entry is corrected.
    let rectifications = html! { @for entry in &line.entries { @if let Some(asked) = &entry.rectification {
        div {
            @if entry.state() == Some(RectificationState::Open) { (parts::tag_html(Tone::Amber, v.translate("inspection-open"))) } @else { (matter::state_tag(v, "state", &entry.state)) }
            (asked.measure)
        }
        .small.dim { (t!(v, "inspection-responsible-by-due", responsible = asked.responsible, due = time::format_last_day(v, Some(asked.due_unix_ms)))) }
        @if !entry.done.is_empty() { (two_line_cell_html(&entry.done, html! { (entry.done_by) " " (time::short_time_html(v, entry.done_at_unix_ms)) })) }
        @else if asked.responsible == v.me.name || v.me.roles.contains(&Role::UnitHead) {
            (parts::main_button(v, &format!("{}/rectify?item={id}&entry={}", inspection_page_address(v), entry.record_seq), v.translate("inspection-report-it-done")))
        }
    } } };
    let buttons = html! { .buttons {
        @if way.is_allowed_without_request() { (play) }
        (parts::secondary_button(v, &format!("{enter}&corrects={}", last.record_seq), v.translate("inspection-correct")))
        @if !last.problem.is_empty() { (parts::secondary_button(v, &format!("/inspections/consequence?item={id}"), v.translate("ui-enter-sanction"))) }
    } };
    vec![name, results, rectifications, buttons]
}

fn result_entry_html(v: &PageRequest, sheet: &ShowSheetResponse, entry: &ResultEntry) -> Html {
    html! {
        @if entry.heads.values().all(|head| head.met) { (parts::tag_html(Tone::Green, v.translate("inspection-everything-met"))) }
        @for (code, result) in &entry.heads { @if !result.met || !result.note.is_empty() { div {
            @if !result.met { (parts::tag_html(Tone::Amber, v.translate("inspection-not-met"))) }
            (sheet.heads.iter().find(|head| head.code == *code).map_or(code, |head| &head.words)) " " (result.note)
        } } }
        (two_line_cell_html(&entry.problem, html! { (entry.by) " " (time::short_time_html(v, entry.at_unix_ms)) " " (parts::ledger_record_link(v, entry.record_seq)) " " (entry.reason) }))
    }
}

async fn download_draw_proof(v: &PageRequest) -> Answer {
    let file = v.call_cluster(FetchDrawProofRequest { draw_id: v.param_line("id") }).await?.proof;
    Ok(Reply::download(&format!("{}.draw", v.param("id")), "application/octet-stream", file))
}

fn describe_draw_scope(v: &PageRequest, draw: &Draw) -> String {
    let query = draw.query.clone().unwrap_or_default();
    let mut told = vec![super::unit::unit_or_agency_name(v, &query.unit_id), query.device_id, query.activity_id];
    told.extend(query.labels.into_values());
    told.extend(query.from_unix_ms.map(|from| t!(v, "ui-from", from = time::format_date(from))));
    told.extend(query.to_unix_ms.map(|to| t!(v, "ui-until-to", to = time::format_last_day(v, Some(to)))));
    v.join_words(told.into_iter().filter(|one| !one.is_empty()))
}

fn describe_sample_size(v: &PageRequest, draw: &Draw) -> String {
    t!(
        v,
        "inspection-of",
        sample_count = draw.sample_count,
        item_count = draw.item_count,
        ratio_percent = draw.ratio_percent
    )
}

fn draw_state_tag(v: &PageRequest, draw: &Draw) -> Html {
    match draw.state() {
        DrawState::Completed => parts::tag_html(Tone::Green, v.translate("inspection-drawn")),
        DrawState::Committing | DrawState::Revealing => parts::tag_html(Tone::Blue, v.translate("inspection-drawing")),
        DrawState::Overdue | DrawState::Void | DrawState::Unspecified => {
            matter::state_tag(v, "state", draw.state_word())
        }
    }
}

fn inspection_in_address(v: &PageRequest) -> InspectionRef {
    player::judged::parse_inspection_ref(v.param("id"))
}

async fn fetch_sheet(v: &PageRequest) -> Result<ShowSheetResponse, Stop> {
    Ok(Box::pin(v.client.fetch_sheet(inspection_in_address(v))).await?)
}

fn inspection_page_address(v: &PageRequest) -> String {
    address_by_kind_and_id("inspections", v.param("id"))
}
