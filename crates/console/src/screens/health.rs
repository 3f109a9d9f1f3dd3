//! 运行状况: first what works and what must not be switched off, then what needs hands, then plots. It counts items and never
//! names one.

mod lines;
mod plot;
mod trends;
mod upgrade;

use std::collections::BTreeSet;

use futures::future::try_join_all;
use maud::{Markup, html};
use strongroom_i18n::units::length_text;
use strongroom_i18n::{cell, columns};
use strongroom_proto::archive::{Archive, ListArchivesRequest};
use strongroom_proto::cluster::{
    ListSamplesRequest, MovingSlot, NodeStatus, PlanStopRequest, Sample, ShowRepairRequest, ShowRepairResponse,
    ShowStatusRequest, ShowStatusResponse,
};
use strongroom_types::{ErasureScheme, NodeId};

use crate::form::Field;
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::{self, Facts, Table, Tone, cells, matter};
use crate::reply::{Answer, Page, Stop};
use crate::time::{self, DAY_MS};
use crate::words::t;

routes! {
    Page "/health" [ClusterStatus] health;
    Page "/health/stop" [ClusterStatus] stop;
}

async fn health(v: &PageRequest) -> Answer {
    let status = v.ask(ShowStatusRequest {}).await?;
    let repair = v.ask(ShowRepairRequest {}).await?;
    let day = v.ask(ListSamplesRequest { span_ms: DAY_MS }).await?.samples;
    let year = v.ask(ListSamplesRequest { span_ms: 365 * DAY_MS }).await?.samples;
    // A node of an earlier release does not know this call.
    let listed = v.ask(ListArchivesRequest::default()).await.ok();
    let work = lines::work(v).await;
    let verdict = verdict(v, &status).await?;
    let now = day.last().copied().unwrap_or_default();
    let age = html! { span.small.dim {
        (t!(v, "health-as-of-time", time = time::written(now.at_unix_ms, "%H:%M:%S")))
        @if v.has("still") { a href="/health" { (v.t("health-update-again")) } } @else {
            span #updates hidden { (v.t("health-every-15-s")) a href="/health?still=yes" { (v.t("health-stop-updating")) } }
        }
    } };
    let page = Page::new(v.t("ui-health")).asset("media.css").asset("health.js").beside(age);
    page.action(parts::button(v, "/health/stop", v.t("health-check-before-stopping"))).show(html! {
        #stale role="alert" hidden { (parts::note(Tone::Amber, v.t("health-stale"))) }
        (verdict)
        .plots {
            (concerns(v, &status))
            (trends::disks(v, &year, &day))
            (trends::ingest(v, &day))
            (trends::repair(v, &day, &repair))
            (trends::clock(v, &day))
            (trends::checkpoint(v, &day, status.ledger_size.saturating_sub(status.checkpoint_size)))
        }
        .split {
            .stack {
                .box { (nodes(v, &status, &repair)) }
                (lines::lines(v, &status.lines))
                (work)
                (upgrade::show(v, &status))
                (moves(v, &repair))
                (off_site(v, listed.as_ref().map(|listed| &listed.archives[..])))
            }
            (capacity(v, &status, &now))
        }
    })
}

/// Whether footage goes in and out, and which districts that depends on.
async fn verdict(v: &PageRequest, status: &ShowStatusResponse) -> Result<Markup, Stop> {
    let answering = status.nodes.iter().filter(|node| node.state != "unreachable");
    let districts: BTreeSet<_> = answering.map(|node| node.district.clone()).collect();
    let asked = districts.iter().map(|district| PlanStopRequest { district: district.clone(), ..Default::default() });
    let calls: Vec<_> = asked.map(|asked| v.ask(asked)).collect();
    let plans = try_join_all(calls).await?;
    let needed =
        v.join(districts.into_iter().zip(plans).filter(|(_, plan)| !plan.possible).map(|(district, _)| district));
    let writes = status.risks.iter().all(|risk| !risk.new_scheme.is_empty());
    let unreadable = status.risks.iter().map(|risk| risk.unreadable_bytes).fold(0, u64::saturating_add);
    let tone = if status.concerns.is_empty() { Tone::Green } else { Tone::Amber };
    Ok(parts::note(
        tone,
        html! {
            b {
                @if writes { (v.t("health-footage-can-taken-in")) } @else { (v.t("health-no-ingest")) }
                @if unreadable == 0 { (v.t("health-all-can-read")) }
                @else { (t!(v, "health-unreadable-cannot-be-read", unreadable = parts::size(unreadable))) }
            }
            @if needed.is_empty() { (v.t("health-any-district-may-stop")) }
            @else { (t!(v, "health-districts-needed", needed)) }
        },
    ))
}

fn concerns(v: &PageRequest, status: &ShowStatusResponse) -> Markup {
    let detailed = |it: &strongroom_proto::cluster::Concern| {
        let (message, remedy) =
            (v.tell(&it.message, it.message_typed.as_ref()), v.tell(&it.remedy, it.remedy_typed.as_ref()));
        html! { (message) " " code { (it.code) } div.dim { (remedy) } }
    };
    let mut concerns: Vec<_> = match status.concern_details.is_empty() {
        true => v.tell_all(&status.concerns, &status.concerns_typed).into_iter().map(|text| html! { (text) }).collect(),
        false => status.concern_details.iter().map(detailed).collect(),
    };
    for NodeStatus { name, disks, .. } in &status.nodes {
        let idle = disks.iter().filter(|disk| !disk.why.is_empty() && disk.state != "removed");
        concerns.extend(idle.map(|disk| html! { (v.lang.pair(name, v.value("disk.reason", &disk.why))) }));
    }
    parts::section(
        v.t("health-needs-your-attention"),
        html! {
            @if concerns.is_empty() { p.dim { (v.t("health-nothing")) } }
            @else { ul { @for concern in concerns { li { (concern) } } } }
        },
    )
}

fn nodes(v: &PageRequest, status: &ShowStatusResponse, repair: &ShowRepairResponse) -> Markup {
    let mut nodes: Vec<_> = status.nodes.iter().collect();
    nodes.sort_by_key(|node| &node.district);
    let row = |node: &NodeStatus| {
        let disks = || node.disks.iter().filter(|disk| disk.state != "removed");
        let used = disks().map(|disk| disk.used_bytes).fold(0, u64::saturating_add);
        let free = disks().map(|disk| disk.free_bytes).fold(0, u64::saturating_add);
        let away = repair.away.iter().find(|away| away.node == node.name && away.disk_id.is_empty());
        let state = html! {
            (parts::tag(if node.state == "healthy" { Tone::Green } else { Tone::Amber }, v.value("state", &node.state)))
            @for one in status.maintenances.iter().filter(|one| one.node == node.name) {
                span.small.dim { (v.t("health-maintenance")) (time::at(v, one.from_unix_ms)) " – " (time::at(v, one.until_unix_ms)) " " (one.reason) }
            }
            @if let Some(away) = away { span.small.dim { (v.t("health-counts-as-lost-from")) (time::at(v, away.lost_unix_ms)) } }
        };
        let (full, good) = match disks().count() {
            0 => (String::new(), String::new()),
            count => (
                format!("{:.0} %", trends::percent(used, free)),
                format!("{}/{count}", disks().filter(|disk| disk.why.is_empty()).count()),
            ),
        };
        let unknown = || v.t("health-unknown").to_owned();
        let offset = node.clock_offset_ms.map_or_else(unknown, length_text);
        let unreached = if node.view_known { v.join(node.unreached_nodes.clone()) } else { unknown() };
        cells![node.district, node.name, v.value("raft role", node.role()), full, good, offset, unreached, state]
    };
    matter::table(v, "health-node-heads").numbers(&[3, 4, 5]).rows(nodes.into_iter().map(row)).show("")
}

fn moves(v: &PageRequest, repair: &ShowRepairResponse) -> Markup {
    let columns = columns![one: MovingSlot;
        volume: one.volume_id, nodes: format!("{} → {}", one.old_node, one.new_node), cause: cell::code("move.cause", &one.cause),
        progress: format!("{} / {}", parts::size(one.done_bytes), parts::size(one.size_bytes)),
    ];
    let table = Table::of(v, "health", &columns, &repair.moves);
    html! { @if !repair.moves.is_empty() { (parts::section(v.t("health-on-their-way"), table.numbers(&[3]).show(""))) } }
}

fn off_site(v: &PageRequest, archives: Option<&[Archive]>) -> Markup {
    let rows = archives.unwrap_or_default().iter().map(|one| {
        let read_back = match one.verification {
            None => html! { (v.t("health-never")) },
            Some(running) if running.finished_at_unix_ms == 0 => {
                html! { (parts::size(running.verified_bytes)) " / " (parts::size(one.copied_bytes)) }
            }
            Some(done) => time::at(v, done.finished_at_unix_ms),
        };
        let lag = t!(v, "ui-minutes-min", minutes = one.lag_ms.unsigned_abs().div_ceil(60_000));
        cells![
            one.name,
            parts::count(one.archived),
            parts::count(one.waiting),
            lag,
            parts::count(one.decisions_waiting),
            time::at(v, one.metadata_at_unix_ms),
            read_back,
            match one.drill_passed_at_unix_ms {
                0 => html! { (v.t("health-never")) },
                at => time::at(v, at),
            }
        ]
    });
    let table = matter::table(v, "health-archive-heads");
    let none = match archives {
        Some(_) => v.t("health-no-archive"),
        None => v.t("health-archives-unknown"),
    };
    parts::section(v.t("health-off-site-archives"), table.numbers(&[1, 2, 3, 4]).rows(rows).show(none))
}

fn capacity(v: &PageRequest, status: &ShowStatusResponse, now: &Sample) -> Markup {
    let scheme = status.risks.iter().find_map(|risk| risk.new_scheme.parse::<ErasureScheme>().ok());
    let room = scheme.map(|scheme| {
        let (data, parity) = (scheme.data() as u64, scheme.parity() as u64);
        t!(v, "health-about-size-scheme", size = parts::size(now.free_bytes / (data + parity) * data), scheme)
    });
    let facts = Facts::new()
        .fact(v.t("health-items"), parts::count(status.items))
        .fact(v.t("health-originals-taken-in"), parts::size(now.ingested_bytes))
        .fact(v.t("health-with-redundancy"), parts::size(now.used_bytes))
        .fact(v.t("health-disks-in-all"), parts::size(now.total_bytes))
        .fact(v.t("health-room-for-originals"), room.unwrap_or_default());
    parts::section(
        v.t("health-capacity"),
        html! {
            (facts)
            @if now.silent_nodes > 0 { p.small.dim { (v.t("health-silent-disks-uncounted")) } }
        },
    )
}

async fn stop(v: &PageRequest) -> Answer {
    let nodes = v.ask(ShowStatusRequest {}).await?.nodes;
    let choices = nodes.iter().map(|node| (node.name.clone(), format!("{} · {}", node.name, node.district))).collect();
    let node_ids: Vec<_> = v.all("node").iter().filter_map(|name| Some(name.parse::<NodeId>().ok()?.0)).collect();
    let plan =
        if node_ids.is_empty() { None } else { Some(v.ask(PlanStopRequest { node_ids, ..Default::default() }).await?) };
    Page::new(v.t("health-check-before-stopping")).crumb("/health", v.t("ui-health")).show(html! {
        @if let Some(plan) = plan {
            @let nodes = v.join(plan.nodes);
            @if plan.possible { (parts::note(Tone::Green, t!(v, "health-may-stop", nodes))) }
            @else { (parts::note(Tone::Amber, html! {
                b { (t!(v, "health-must-not-stop", nodes)) }
                ul { @for concern in v.tell_all(&plan.concerns, &plan.concerns_typed) { li { (concern) } } }
            })) }
            @if !plan.unknown_nodes.is_empty() {
                p.dim { (t!(v, "health-views-unknown", unknown_nodes = v.join(plan.unknown_nodes))) }
            }
        }
        form.box.form method="get" action="/health/stop" {
            (Field::several("node", v.t("health-nodes-to-stop"), choices).show(v))
            .buttons { button.btn.go { (v.t("health-check")) } }
        }
    })
}
