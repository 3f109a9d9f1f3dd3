//! 运行状况: first what works and what must not be switched off, then what needs hands, then plots. It counts items and never
//! names one.

mod lines;
mod plot;
mod trends;
mod upgrade;

use std::collections::BTreeSet;

use futures::future::try_join_all;
use maud::{Html, html};
use strongroom_i18n::units::format_duration;
use strongroom_i18n::{cell, columns};
use strongroom_proto::archive::{Archive, ListArchivesRequest};
use strongroom_proto::cluster::{
    ListSamplesRequest, MovingSlot, NodeStatus, PlanStopRequest, Sample, ShowRepairRequest, ShowRepairResponse,
    ShowStatusRequest, ShowStatusResponse,
};
use strongroom_types::states::{DiskHealth, NodeHealth};
use strongroom_types::{ErasureScheme, NodeId};

use crate::form::Field;
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::{self, Facts, Table, Tone, cells, matter};
use crate::reply::{Answer, Page, Stop};
use crate::time::{self, DAY_MS};
use crate::words::t;

routes! {
    Page "/health" [ClusterStatus] show_health;
    Page "/health/stop" [ClusterStatus] show_node_stop_check;
}

async fn show_health(v: &PageRequest) -> Answer {
    let status = v.call_cluster(ShowStatusRequest {}).await?;
    let repair = v.call_cluster(ShowRepairRequest {}).await?;
    let day = v.call_cluster(ListSamplesRequest { span_ms: DAY_MS }).await?.samples;
    let year = v.call_cluster(ListSamplesRequest { span_ms: 365 * DAY_MS }).await?.samples;
    let listed = v.call_cluster(ListArchivesRequest::default()).await.ok();
    let work = lines::background_work_section(v).await;
    let verdict = fetch_availability_summary_html(v, &status).await?;
    let now = day.last().copied().unwrap_or_default();
    let age = html! { span.small.dim {
        (t!(v, "health-as-of-time", time = time::format_time(now.at_unix_ms, "%H:%M:%S")))
        @if v.has_param("still") { a href="/health" { (v.translate("health-update-again")) } } @else {
            span #updates hidden { (v.translate("health-every-15-s")) a href="/health?still=yes" { (v.translate("health-stop-updating")) } }
        }
    } };
    let page =
        Page::new(v.translate("ui-health")).with_asset("media.css").with_asset("health.js").with_html_beside_title(age);
    page.with_actions(parts::secondary_button(v, "/health/stop", v.translate("health-check-before-stopping")))
        .into_answer(html! {
            #stale role="alert" hidden { (parts::callout(Tone::Amber, v.translate("health-stale"))) }
            (verdict)
            .plots {
                (concerns_section(v, &status))
                (trends::disk_usage_plot(v, &year, &day))
                (trends::ingest_plot(v, &day))
                (trends::repair_plot(v, &day, &repair))
                (trends::clock_lag_plot(v, &day))
                (trends::checkpoint_wait_plot(v, &day, status.ledger_size.saturating_sub(status.checkpoint_size)))
            }
            .split {
                .stack {
                    .box { (nodes_section(v, &status, &repair)) }
                    (lines::network_lines_section(v, &status.lines))
                    (work)
                    (upgrade::upgrade_section(v, &status))
                    (shard_moves_section(v, &repair))
                    (archives_section(v, listed.as_ref().map(|listed| &listed.archives[..])))
                }
                (capacity_section(v, &status, &now))
            }
        })
}

/// Whether footage goes in and out, and which districts that depends on.
async fn fetch_availability_summary_html(v: &PageRequest, status: &ShowStatusResponse) -> Result<Html, Stop> {
    let answering = status.nodes.iter().filter(|node| !node.is_unreachable());
    let districts: BTreeSet<_> = answering.map(|node| node.district.clone()).collect();
    let asked = districts.iter().map(|district| PlanStopRequest { district: district.clone(), ..Default::default() });
    let calls: Vec<_> = asked.map(|asked| v.call_cluster(asked)).collect();
    let plans = try_join_all(calls).await?;
    let needed =
        v.join_words(districts.into_iter().zip(plans).filter(|(_, plan)| !plan.possible).map(|(district, _)| district));
    let writes = status.risks.iter().all(|risk| !risk.new_scheme.is_empty());
    let unreadable = status.risks.iter().map(|risk| risk.unreadable_bytes).fold(0, u64::saturating_add);
    let tone = if status.concerns.is_empty() { Tone::Green } else { Tone::Amber };
    Ok(parts::callout(
        tone,
        html! {
            b {
                @if writes { (v.translate("health-footage-can-taken-in")) } @else { (v.translate("health-no-ingest")) }
                @if unreadable == 0 { (v.translate("health-all-can-read")) }
                @else { (t!(v, "health-unreadable-cannot-be-read", unreadable = parts::format_size(unreadable))) }
            }
            @if needed.is_empty() { (v.translate("health-any-district-may-stop")) }
            @else { (t!(v, "health-districts-needed", needed)) }
        },
    ))
}

fn concerns_section(v: &PageRequest, status: &ShowStatusResponse) -> Html {
    let detailed = |it: &strongroom_proto::cluster::Concern| {
        let message = v.render_wire_message(&it.message, it.message_typed.as_ref());
        let remedy = v.render_wire_message(&it.remedy, it.remedy_typed.as_ref());
        html! { (message) " " code { (it.code) } div.dim { (remedy) } }
    };
    let mut concerns: Vec<_> = match status.concern_details.is_empty() {
        true => v
            .render_wire_messages(&status.concerns, &status.concerns_typed)
            .into_iter()
            .map(|text| html! { (text) })
            .collect(),
        false => status.concern_details.iter().map(detailed).collect(),
    };
    for NodeStatus { name, disks, .. } in &status.nodes {
        let idle = disks.iter().filter(|disk| !disk.why.is_empty() && disk.state() != Some(DiskHealth::Removed));
        concerns.extend(
            idle.map(|disk| html! { (v.lang.join_with_colon(name, v.translate_code("disk.reason", &disk.why))) }),
        );
    }
    parts::section_html(
        v.translate("health-needs-your-attention"),
        html! {
            @if concerns.is_empty() { p.dim { (v.translate("health-nothing")) } }
            @else { ul { @for concern in concerns { li { (concern) } } } }
        },
    )
}

fn nodes_section(v: &PageRequest, status: &ShowStatusResponse, repair: &ShowRepairResponse) -> Html {
    let mut nodes: Vec<_> = status.nodes.iter().collect();
    nodes.sort_by_key(|node| &node.district);
    let row = |node: &NodeStatus| {
        let disks = || node.disks.iter().filter(|disk| disk.state() != Some(DiskHealth::Removed));
        let used = disks().map(|disk| disk.used_bytes).fold(0, u64::saturating_add);
        let free = disks().map(|disk| disk.free_bytes).fold(0, u64::saturating_add);
        let away = repair.away.iter().find(|away| away.node == node.name && away.disk_id.is_empty());
        let state = html! {
            (parts::tag_html(if node.state() == Some(NodeHealth::Healthy) { Tone::Green } else { Tone::Amber }, v.translate_code("state", &node.state)))
            @for one in status.maintenances.iter().filter(|one| one.node == node.name) {
                span.small.dim { (v.translate("health-maintenance")) (time::short_time_html(v, one.from_unix_ms)) " – " (time::short_time_html(v, one.until_unix_ms)) " " (one.reason) }
            }
            @if let Some(away) = away { span.small.dim { (v.translate("health-counts-as-lost-from")) (time::short_time_html(v, away.lost_unix_ms)) } }
        };
        let (full, good) = match disks().count() {
            0 => (String::new(), String::new()),
            count => (
                format!("{:.0} %", trends::percent_used(used, free)),
                format!("{}/{count}", disks().filter(|disk| disk.why.is_empty()).count()),
            ),
        };
        let unknown = || v.translate("health-unknown").to_owned();
        let offset = node.clock_offset_ms.map_or_else(unknown, format_duration);
        let unreached = if node.view_known { v.join_words(node.unreached_nodes.clone()) } else { unknown() };
        cells![
            node.district,
            node.name,
            v.translate_code("raft role", node.raft_role_or_kind()),
            full,
            good,
            offset,
            unreached,
            state
        ]
    };
    matter::table_with_translated_heads(v, "health-node-heads")
        .right_align_columns(&[3, 4, 5])
        .with_rows(nodes.into_iter().map(row))
        .into_html("")
}

fn shard_moves_section(v: &PageRequest, repair: &ShowRepairResponse) -> Html {
    let columns = columns![one: MovingSlot;
        volume: one.volume_id, nodes: format!("{} → {}", one.old_node, one.new_node), cause: cell::code("move.cause", &one.cause),
        progress: format!("{} / {}", parts::format_size(one.done_bytes), parts::format_size(one.size_bytes)),
    ];
    let table = Table::from_columns_and_rows(v, "health", &columns, &repair.moves);
    html! { @if !repair.moves.is_empty() { (parts::section_html(v.translate("health-on-their-way"), table.right_align_columns(&[3]).into_html(""))) } }
}

fn archives_section(v: &PageRequest, archives: Option<&[Archive]>) -> Html {
    let rows = archives.unwrap_or_default().iter().map(|one| {
        let read_back = match one.verification {
            None => html! { (v.translate("health-never")) },
            Some(running) if running.finished_at_unix_ms == 0 => {
                html! { (parts::format_size(running.verified_bytes)) " / " (parts::format_size(one.copied_bytes)) }
            }
            Some(done) => time::short_time_html(v, done.finished_at_unix_ms),
        };
        let lag = t!(v, "ui-minutes-min", minutes = one.lag_ms.unsigned_abs().div_ceil(60_000));
        cells![
            one.name,
            parts::format_count(one.archived),
            parts::format_count(one.waiting),
            lag,
            parts::format_count(one.decisions_waiting),
            time::short_time_html(v, one.metadata_at_unix_ms),
            read_back,
            match one.drill_passed_at_unix_ms {
                0 => html! { (v.translate("health-never")) },
                at => time::short_time_html(v, at),
            }
        ]
    });
    let table = matter::table_with_translated_heads(v, "health-archive-heads");
    let none = match archives {
        Some(_) => v.translate("health-no-archive"),
        None => v.translate("health-archives-unknown"),
    };
    parts::section_html(
        v.translate("health-off-site-archives"),
        table.right_align_columns(&[1, 2, 3, 4]).with_rows(rows).into_html(none),
    )
}

fn capacity_section(v: &PageRequest, status: &ShowStatusResponse, now: &Sample) -> Html {
    let scheme = status.risks.iter().find_map(|risk| risk.new_scheme.parse::<ErasureScheme>().ok());
    let room = scheme.map(|scheme| {
        let data = scheme.data_shards() as u64;
        let parity = scheme.parity_shards() as u64;
        t!(v, "health-about-size-scheme", size = parts::format_size(now.free_bytes / (data + parity) * data), scheme)
    });
    let facts = Facts::new()
        .with_fact(v.translate("health-items"), parts::format_count(status.items))
        .with_fact(v.translate("health-originals-taken-in"), parts::format_size(now.ingested_bytes))
        .with_fact(v.translate("health-with-redundancy"), parts::format_size(now.used_bytes))
        .with_fact(v.translate("health-disks-in-all"), parts::format_size(now.total_bytes))
        .with_fact(v.translate("health-room-for-originals"), room.unwrap_or_default());
    parts::section_html(
        v.translate("health-capacity"),
        html! {
            (facts)
            @if now.silent_nodes > 0 { p.small.dim { (v.translate("health-silent-disks-uncounted")) } }
        },
    )
}

async fn show_node_stop_check(v: &PageRequest) -> Answer {
    let nodes = v.call_cluster(ShowStatusRequest {}).await?.nodes;
    let choices = nodes.iter().map(|node| (node.name.clone(), format!("{} · {}", node.name, node.district))).collect();
    let node_ids: Vec<_> =
        v.param_values("node").iter().filter_map(|name| Some(name.parse::<NodeId>().ok()?.0)).collect();
    let plan = if node_ids.is_empty() {
        None
    } else {
        Some(v.call_cluster(PlanStopRequest { node_ids, ..Default::default() }).await?)
    };
    Page::new(v.translate("health-check-before-stopping")).with_breadcrumb("/health", v.translate("ui-health")).into_answer(html! {
        @if let Some(plan) = plan {
            @let nodes = v.join_words(plan.nodes);
            @if plan.possible { (parts::callout(Tone::Green, t!(v, "health-may-stop", nodes))) }
            @else { (parts::callout(Tone::Amber, html! {
                b { (t!(v, "health-must-not-stop", nodes)) }
                ul { @for concern in v.render_wire_messages(&plan.concerns, &plan.concerns_typed) { li { (concern) } } }
            })) }
            @if !plan.unknown_nodes.is_empty() {
                p.dim { (t!(v, "health-views-unknown", unknown_nodes = v.join_words(plan.unknown_nodes))) }
            }
        }
        form.box.form method="get" action="/health/stop" {
            (Field::multi_select("node", v.translate("health-nodes-to-stop"), choices).to_html(v))
            .buttons { button.btn.go { (v.translate("health-check")) } }
        }
    })
}
