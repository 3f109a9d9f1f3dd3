//! 抽查与整改: draws that nobody can steer, inspections after a complaint, and their sheets.

mod enter;

use maud::{Markup, html};
use strongroom_proto::catalog::Item;
use strongroom_proto::inspection::{
    Draw, DrawState, FetchDrawProofRequest, InspectionRef, ListDrawsRequest, ListTargetsRequest, ResultEntry,
    SheetLine, ShowDrawRequest, ShowSheetResponse,
};
use strongroom_types::Role;

use super::player::{self, Scope};
use crate::handler::routes;
use crate::may::{self, View};
use crate::page_request::PageRequest;
use crate::parts::matter::{self, address_of, named, table, taken, two_lines};
use crate::parts::{self, Facts, Tone, cells};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::time;
use crate::words::t;

routes! {
    Page "/inspections" [DrawList] draws;
    Page "/inspections/targeted" [DrawList] targets;
    Form "/inspections/draw" [DrawRecord] enter::draw;
    Form "/inspections/target" [InspectionTarget] enter::target;
    Form "/inspections/consequence" [ConsequenceEnter] enter::consequence;
    Page "/inspections/{id}" [InspectionSheet] show;
    Form "/inspections/{id}/result" [InspectionResult] enter::result;
    Form "/inspections/{id}/rectify" [InspectionRectify] enter::rectify;
    Page "/inspections/{id}/proof" [DrawShow] proof;
}

async fn draws(v: &PageRequest) -> Answer {
    let (draws, next) = v.page(ListDrawsRequest::default()).await?;
    let rows = draws.iter().map(|draw| {
        cells![
            named(v, "inspections", &draw.draw_id),
            two_lines(scope(v, draw), &draw.reason),
            share(v, draw),
            taken(v, &draw.inspector, draw.recorded_at_unix_ms, draw.record_seq),
            drawn(v, draw)
        ]
    });
    let table = table(v, "inspection-heads").rows(rows).next(v, &next);
    list(v, table.show(v.t("inspection-none")))
}

async fn targets(v: &PageRequest) -> Answer {
    let (targets, next) = v.page(ListTargetsRequest::default()).await?;
    let rows = targets.iter().map(|one| {
        cells![
            parts::link(v, &format!("/inspections/{}", one.record_seq), &one.complaint),
            one.reason,
            one.item_ids.len(),
            taken(v, &one.inspector, one.recorded_at_unix_ms, one.record_seq)
        ]
    });
    let table = table(v, "inspection-targeted-heads").numbers(&[2]).rows(rows).next(v, &next);
    list(v, table.show(v.t("inspection-no-targeted")))
}

fn list(v: &PageRequest, table: Markup) -> Answer {
    let tabs = [("/inspections", "inspection-draws"), ("/inspections/targeted", "inspection-after-complaint")];
    Page::new(v.t("ui-inspections"))
        .action(parts::button(v, "/inspections/target", v.t("inspection-inspect-complaint")))
        .action(parts::main_button(v, "/inspections/draw", v.t("inspection-draw-sample")))
        .show(html! { (matter::tabs(v, &tabs)) .box { (table) } })
}

async fn show(v: &PageRequest) -> Answer {
    let mut page = Page::new(t!(v, "inspection-inspection-id", id = v.get("id")))
        .crumb("/inspections", v.t("ui-inspections"))
        .action(super::forms::button(v, "inspections", v.get("id")));
    let mut facts = Facts::new();
    let draw_id = inspection(v).draw_id;
    if !draw_id.is_empty() {
        let draw = v.ask(ShowDrawRequest { draw_id }).await?.draw.unwrap_or_default();
        facts = facts
            .fact(v.t("inspection-of-what"), scope(v, &draw))
            .fact(v.t("inspection-sample"), html! { (share(v, &draw)) " " (parts::record(v, draw.record_seq)) })
            .fact(v.t("inspection-repeats"), named(v, "inspections", &draw.repeats_draw_id))
            .fact(v.t("ui-reason"), &draw.reason);
        if draw.state() != DrawState::Completed {
            let nodes = v.join(draw.missing_node_ids.iter().map(|node| format!("n{node}")));
            let why = match draw.state() == DrawState::Void {
                true => t!(v, "inspection-draw-void", nodes),
                false => t!(v, "inspection-draw-waits", nodes),
            };
            let again = parts::main_button(v, &back(v), v.t("inspection-look-again"));
            return page
                .beside(drawn(v, &draw))
                .action(again)
                .show(html! { (parts::note(Tone::Blue, why)) .box { (facts) } });
        }
        page = page.action(parts::button(v, &format!("{}/proof", back(v)), v.t("inspection-proof-of-draw")));
    }
    let sheet = sheet(v).await?;
    let ids: Vec<_> = sheet.lines.iter().map(|line| line.item_id.clone()).collect();
    let items = v.items(&ids).await;
    let ways = may::views(v, &ids, "").await?;
    if ways.iter().any(View::is_free) {
        let watch = player::watch(v, &Scope::Inspection(v.text("id")), &[], v.t("player-watch-all"));
        page.actions = html! { (watch) (page.actions) };
    }
    let mut lines: Vec<_> = sheet.lines.iter().zip(&items).zip(&ways).collect();
    // An item that was not looked up has no time.
    lines.sort_by_key(|((_, item), _)| (item.size_bytes == 0, item.recorded_start_unix_ms));
    let rows = lines.into_iter().map(|((line, item), way)| row(v, &sheet, line, item, way));
    let table = table(v, "inspection-item-heads").rows(rows);
    page.beside(match sheet.missing_count {
        0 => parts::tag(Tone::Green, v.t("inspection-all-inspected")),
        count => parts::tag(Tone::Amber, t!(v, "inspection-count-to-inspect", count)),
    })
    .action(parts::print_button(v))
    .show(html! { .box { (facts.fact(v.t("inspection-inspector"), &sheet.inspector)) } .box { (table.show("")) } })
}

fn row(v: &PageRequest, sheet: &ShowSheetResponse, line: &SheetLine, item: &Item, way: &View) -> Vec<Markup> {
    let id = hex::encode(&line.item_id);
    let name = two_lines(parts::item(v, item), v.unit(&item.unit_id));
    let enter = format!("{}/result?item={id}", back(v));
    let play = player::watch(v, &Scope::Inspection(v.text("id")), &line.item_id, v.t("ui-play"));
    let Some((last, earlier)) = line.entries.split_last() else {
        let buttons = html! { .buttons {
            @if way.is_free() { (play) }
            @else { (parts::button(v, &format!("/view/{id}"), v.t("ui-view"))) }
            (parts::button(v, &enter, v.t("inspection-enter-result")))
        } };
        return cells![name, parts::tag(Tone::Plain, v.t("inspection-not-inspected")), "", buttons];
    };
    let results = html! {
        (found(v, sheet, last))
        @if !earlier.is_empty() { details { summary { (v.t("inspection-before-it-was-corrected")) } @for entry in earlier { (found(v, sheet, entry)) } } }
    };
    // An earlier entry's rectification stays due when the entry is corrected.
    let rectifications = html! { @for entry in &line.entries { @if let Some(asked) = &entry.rectification {
        div {
            @if entry.state == "open" { (parts::tag(Tone::Amber, v.t("inspection-open"))) } @else { (matter::state(v, "state", &entry.state)) }
            (asked.measure)
        }
        .small.dim { (t!(v, "inspection-responsible-by-due", responsible = asked.responsible, due = time::until(v, Some(asked.due_unix_ms)))) }
        @if !entry.done.is_empty() { (two_lines(&entry.done, html! { (entry.done_by) " " (time::at(v, entry.done_at_unix_ms)) })) }
        @else if asked.responsible == v.me.name || v.me.roles.contains(&Role::UnitHead) {
            (parts::main_button(v, &format!("{}/rectify?item={id}&entry={}", back(v), entry.record_seq), v.t("inspection-report-it-done")))
        }
    } } };
    let buttons = html! { .buttons {
        @if way.is_free() { (play) }
        (parts::button(v, &format!("{enter}&corrects={}", last.record_seq), v.t("inspection-correct")))
        @if !last.problem.is_empty() { (parts::button(v, &format!("/inspections/consequence?item={id}"), v.t("ui-enter-sanction"))) }
    } };
    vec![name, results, rectifications, buttons]
}

fn found(v: &PageRequest, sheet: &ShowSheetResponse, entry: &ResultEntry) -> Markup {
    html! {
        @if entry.heads.values().all(|head| head.met) { (parts::tag(Tone::Green, v.t("inspection-everything-met"))) }
        @for (code, result) in &entry.heads { @if !result.met || !result.note.is_empty() { div {
            @if !result.met { (parts::tag(Tone::Amber, v.t("inspection-not-met"))) }
            (sheet.heads.iter().find(|head| head.code == *code).map_or(code, |head| &head.words)) " " (result.note)
        } } }
        (two_lines(&entry.problem, html! { (entry.by) " " (time::at(v, entry.at_unix_ms)) " " (parts::record(v, entry.record_seq)) " " (entry.reason) }))
    }
}

async fn proof(v: &PageRequest) -> Answer {
    let file = v.ask(FetchDrawProofRequest { draw_id: v.text("id") }).await?.proof;
    Ok(Reply::download(&format!("{}.draw", v.get("id")), "application/octet-stream", file))
}

fn scope(v: &PageRequest, draw: &Draw) -> String {
    let query = draw.query.clone().unwrap_or_default();
    let mut told = vec![super::unit::scope(v, &query.unit_id), query.device_id, query.activity_id];
    told.extend(query.labels.into_values());
    told.extend(query.from_unix_ms.map(|from| t!(v, "ui-from", from = time::date(from))));
    told.extend(query.to_unix_ms.map(|to| t!(v, "ui-until-to", to = time::until(v, Some(to)))));
    v.join(told.into_iter().filter(|one| !one.is_empty()))
}

fn share(v: &PageRequest, draw: &Draw) -> String {
    t!(
        v,
        "inspection-of",
        sample_count = draw.sample_count,
        item_count = draw.item_count,
        ratio_percent = draw.ratio_percent
    )
}

fn drawn(v: &PageRequest, draw: &Draw) -> Markup {
    match draw.state() {
        DrawState::Completed => parts::tag(Tone::Green, v.t("inspection-drawn")),
        DrawState::Committing | DrawState::Revealing => parts::tag(Tone::Blue, v.t("inspection-drawing")),
        DrawState::Overdue | DrawState::Void | DrawState::Unspecified => matter::state(v, "state", draw.state_word()),
    }
}

fn inspection(v: &PageRequest) -> InspectionRef {
    player::verdict::inspection(v.get("id"))
}

async fn sheet(v: &PageRequest) -> Result<ShowSheetResponse, Stop> {
    Ok(Box::pin(v.client.sheet(inspection(v))).await?)
}

fn back(v: &PageRequest) -> String {
    address_of("inspections", v.get("id"))
}
