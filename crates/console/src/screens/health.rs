//! 运行状况: first what works and what must not be switched off, then what needs hands, then plots. It counts items and never
//! names one.

mod plot;
mod trends;

use std::collections::BTreeSet;

use futures::future::try_join_all;
use maud::{Markup, html};
use strongroom_i18n::units::length_text;
use strongroom_proto::archive::{Archive, ListArchivesRequest};
use strongroom_proto::cluster::{
    ListSamplesRequest, NodeStatus, PlanStopRequest, Sample, ShowRepairRequest, ShowRepairResponse, ShowStatusRequest,
    ShowStatusResponse,
};
use strongroom_types::{ErasureScheme, NodeId};

use crate::form::Field;
use crate::handler::routes;
use crate::parts::{self, Facts, Table, Tone, cells};
use crate::reply::{Answer, Page, Stop};
use crate::time::{self, DAY_MS};
use crate::visit::Visit;
use crate::words::t;

routes! {
    Page "/health" [ClusterStatus] health;
    Page "/health/stop" [ClusterStatus] stop;
}

async fn health(v: &Visit) -> Answer {
    let status = v.ask(ShowStatusRequest {}).await?;
    let repair = v.ask(ShowRepairRequest {}).await?;
    let day = v.ask(ListSamplesRequest { span_ms: DAY_MS }).await?.samples;
    let year = v.ask(ListSamplesRequest { span_ms: 365 * DAY_MS }).await?.samples;
    // A node of an earlier release does not know this call.
    let listed = v.ask(ListArchivesRequest::default()).await.ok();
    let verdict = verdict(v, &status).await?;
    let now = day.last().copied().unwrap_or_default();
    let age = html! { span.small.dim {
        (t!(v, "{} 的数据　", "As of {} · ", time::written(now.at_unix_ms, "%H:%M:%S")))
        @if v.has("still") { a href="/health" { (v.t("继续更新", "Update again")) } } @else {
            span #updates hidden { (v.t("每 15 秒更新　", "every 15 s · ")) a href="/health?still=yes" { (v.t("暂停更新", "Stop updating")) } }
        }
    } };
    let page = Page::new(v.t("运行状况", "Health")).asset("media.css").asset("health.js").beside(age);
    page.action(parts::button(v, "/health/stop", v.t("停机前检查", "Check before stopping"))).show(html! {
        #stale role="alert" hidden { (parts::note(Tone::Amber, v.t("以下数据已超过一分钟。", "These figures are more than a minute old."))) }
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
            .stack { .box { (nodes(v, &status, &repair)) } (moves(v, &repair)) (off_site(v, listed.as_ref().map(|listed| &listed.archives[..]))) }
            (capacity(v, &status, &now))
        }
    })
}

/// Whether footage goes in and out, and which districts that depends on.
async fn verdict(v: &Visit, status: &ShowStatusResponse) -> Result<Markup, Stop> {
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
                @if writes { (v.t("可以入库，", "Footage can be taken in. ")) } @else { (v.t("现在不能入库，", "No footage can be taken in now. ")) }
                @if unreadable == 0 { (v.t("可以读取。", "All of it can be read. ")) }
                @else { (t!(v, "{} 资料读不出。", "{} cannot be read. ", parts::size(unreadable))) }
            }
            @if needed.is_empty() { (v.t("停任何一个机房区域都没有问题。", "Any one district may be switched off.")) }
            @else { (t!(v, "现在不要停这些机房区域：{needed}。", "Do not switch off these districts now: {needed}.")) }
        },
    ))
}

fn concerns(v: &Visit, status: &ShowStatusResponse) -> Markup {
    let mut concerns = v.tell_all(&status.concerns, &status.concerns_typed);
    for NodeStatus { name, disks, .. } in &status.nodes {
        let idle = disks.iter().filter(|disk| !disk.why.is_empty() && disk.state != "removed");
        concerns.extend(idle.map(|disk| v.lang.pair(name, v.value("disk.reason", &disk.why))));
    }
    parts::section(
        v.t("要您处理", "Needs your attention"),
        html! {
            @if concerns.is_empty() { p.dim { (v.t("没有需要处理的事。", "Nothing.")) } }
            @else { ul { @for concern in concerns { li { (concern) } } } }
        },
    )
}

fn nodes(v: &Visit, status: &ShowStatusResponse, repair: &ShowRepairResponse) -> Markup {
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
                span.small.dim { (v.t("停机维护：", "maintenance: ")) (time::at(v, one.from_unix_ms)) " – " (time::at(v, one.until_unix_ms)) " " (one.reason) }
            }
            @if let Some(away) = away { span.small.dim { (v.t("按灭失处理的起始时间：", "counts as lost from ")) (time::at(v, away.lost_unix_ms)) } }
        };
        let (full, good) = match disks().count() {
            0 => (String::new(), String::new()),
            count => (
                format!("{:.0} %", trends::percent(used, free)),
                format!("{}/{count}", disks().filter(|disk| disk.why.is_empty()).count()),
            ),
        };
        let unknown = || v.t("未知", "unknown").to_owned();
        let offset = node.clock_offset_ms.map_or_else(unknown, |ms| v.value("clock offset", &length_text(ms)));
        let unreached = if node.view_known { v.join(node.unreached_nodes.clone()) } else { unknown() };
        cells![node.district, node.name, v.value("raft role", &node.raft_role), full, good, offset, unreached, state]
    };
    let heads = [
        v.t("机房区域", "District"),
        v.t("节点", "Node"),
        v.t("角色", "Role"),
        v.t("磁盘使用", "Disk use"),
        v.t("在用磁盘", "Good disks"),
        v.t("时钟偏差", "Clock offset"),
        v.t("连不通", "Does not reach"),
        v.t("状态", "State"),
    ];
    Table::new(&heads).numbers(&[3, 4, 5]).rows(nodes.into_iter().map(row)).show("")
}

fn moves(v: &Visit, repair: &ShowRepairResponse) -> Markup {
    let rows = repair.moves.iter().map(|one| {
        let done = format!("{} / {}", parts::size(one.done_bytes), parts::size(one.size_bytes));
        cells![one.volume_id, format!("{} → {}", one.old_node, one.new_node), v.value("move.cause", &one.cause), done]
    });
    let table = Table::new(&[v.t("卷", "Volume"), v.t("节点", "Nodes"), v.t("原因", "Cause"), v.t("进度", "Progress")]);
    html! { @if !repair.moves.is_empty() { (parts::section(v.t("正在迁移", "On their way"), table.numbers(&[3]).rows(rows).show(""))) } }
}

fn off_site(v: &Visit, archives: Option<&[Archive]>) -> Markup {
    let rows = archives.unwrap_or_default().iter().map(|one| {
        let read_back = match one.verification {
            None => html! { (v.t("从未", "never")) },
            Some(running) if running.finished_at_unix_ms == 0 => {
                html! { (parts::size(running.verified_bytes)) " / " (parts::size(one.copied_bytes)) }
            }
            Some(done) => time::at(v, done.finished_at_unix_ms),
        };
        let lag = t!(v, "{} 分钟", "{} min", one.lag_ms.unsigned_abs().div_ceil(60_000));
        cells![
            one.name,
            parts::count(one.archived),
            parts::count(one.waiting),
            lag,
            parts::count(one.decisions_waiting),
            time::at(v, one.metadata_at_unix_ms),
            read_back,
            match one.drill_passed_at_unix_ms {
                0 => html! { (v.t("从未", "never")) },
                at => time::at(v, at),
            }
        ]
    });
    let table = Table::new(&[
        v.t("名称", "Name"),
        v.t("已归档", "Archived"),
        v.t("尚未归档", "Not yet"),
        v.t("滞后", "Lag"),
        v.t("未送出的决定", "Decisions waiting"),
        v.t("元数据时间", "Metadata of"),
        v.t("回读", "Read back"),
        v.t("演练通过", "Drill passed"),
    ]);
    let none = match archives {
        Some(_) => v.t(
            "没有异地归档：所有机房同时损毁时，资料无法找回。",
            "There is none: if all districts are destroyed, the footage is gone.",
        ),
        None => v.t("未知：节点没有给出异地归档的情况。", "Unknown: the node did not list its archives."),
    };
    parts::section(v.t("异地归档", "Off-site archives"), table.numbers(&[1, 2, 3, 4]).rows(rows).show(none))
}

fn capacity(v: &Visit, status: &ShowStatusResponse, now: &Sample) -> Markup {
    let scheme = status.risks.iter().find_map(|risk| risk.new_scheme.parse::<ErasureScheme>().ok());
    let room = scheme.map(|scheme| {
        let (data, parity) = (scheme.data() as u64, scheme.parity() as u64);
        t!(
            v,
            "约 {}（纠删码 {scheme}）",
            "about {} (scheme {scheme})",
            parts::size(now.free_bytes / (data + parity) * data)
        )
    });
    let facts = Facts::new()
        .fact(v.t("资料件数", "Items"), parts::count(status.items))
        .fact(v.t("累计入库原件", "Originals taken in"), parts::size(now.ingested_bytes))
        .fact(v.t("含冗余占用", "With redundancy"), parts::size(now.used_bytes))
        .fact(v.t("磁盘总量", "Disks in all"), parts::size(now.total_bytes))
        .fact(v.t("还能存原件", "Room for originals"), room.unwrap_or_default());
    parts::section(
        v.t("容量", "Capacity"),
        html! {
            (facts)
            @if now.silent_nodes > 0 { p.small.dim { (v.t("未应答节点的磁盘没有计入。", "Disks of nodes that do not answer are not counted.")) } }
        },
    )
}

async fn stop(v: &Visit) -> Answer {
    let nodes = v.ask(ShowStatusRequest {}).await?.nodes;
    let choices = nodes.iter().map(|node| (node.name.clone(), format!("{} · {}", node.name, node.district))).collect();
    let node_ids: Vec<_> = v.all("node").iter().filter_map(|name| Some(name.parse::<NodeId>().ok()?.0)).collect();
    let plan =
        if node_ids.is_empty() { None } else { Some(v.ask(PlanStopRequest { node_ids, ..Default::default() }).await?) };
    Page::new(v.t("停机前检查", "Check before stopping")).crumb("/health", v.t("运行状况", "Health")).show(html! {
        @if let Some(plan) = plan {
            @let nodes = v.join(plan.nodes);
            @if plan.possible { (parts::note(Tone::Green, t!(v, "可以停 {nodes}：入库和读取都不受影响。", "{nodes} may be stopped: everything goes on."))) }
            @else { (parts::note(Tone::Amber, html! {
                b { (t!(v, "现在不要停 {nodes}。否则：", "Do not stop {nodes} now. Otherwise:")) }
                ul { @for concern in v.tell_all(&plan.concerns, &plan.concerns_typed) { li { (concern) } } }
            })) }
            @if !plan.unknown_nodes.is_empty() {
                p.dim { (t!(v, "{} 的连通情况未知；无应答的节点按已停止计。", "The view of {} is unknown; a node that does not answer counts as stopped.", v.join(plan.unknown_nodes))) }
            }
        }
        form.box.form method="get" action="/health/stop" {
            (Field::several("node", v.t("要同时停止的节点", "Nodes to stop at the same time"), choices).show(v))
            .buttons { button.btn.go { (v.t("检查", "Check")) } }
        }
    })
}
