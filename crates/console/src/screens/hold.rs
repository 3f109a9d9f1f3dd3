//! 暂缓销毁: one person places a hold at once, and two offices release it.

use maud::{Markup, html};
use strongroom_profile::words::Of;
use strongroom_proto::hold::{
    Hold, HoldState, ListHoldsRequest, PlaceHoldRequest, PreviewHoldRequest, Query, ReleaseHoldRequest, Scope,
    ShowHoldRequest,
};
use strongroom_types::msg;
use strongroom_types::{Role, limits};

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::parts::Tone;
use crate::parts::matter::{self, Steps, address_of, named, table, taken, two_lines};
use crate::parts::{self, Facts, cells};
use crate::reply::{Answer, Page, Stop};
use crate::sign::Signing;
use crate::visit::Visit;
use crate::words::t;
use crate::{pick, time, url};

routes! {
    Page "/holds" [HoldList] list;
    Form "/holds/new" [HoldPlace] place;
    Page "/hold/{id}" [HoldShow] show;
    Form "/hold/{id}/release" [HoldRelease] release;
}

async fn list(v: &Visit) -> Answer {
    let (holds, next) = v.page(ListHoldsRequest { released_too: v.has("released"), ..Default::default() }).await?;
    let rows = holds.into_iter().map(|hold| {
        let hold = &as_it_stands(v, hold);
        cells![
            two_lines(named(v, "hold", &hold.hold_id), &hold.reason),
            two_lines(&hold.authority, &hold.document),
            covered(v, hold),
            taken(v, &hold.placed_by, hold.placed_at_unix_ms, hold.record_seq),
            matter::state(v, "state", hold.state().as_str_name()),
        ]
    });
    let table =
        table(v, "事项|提出机关|范围|作出|状态", "Matter|Asked for by|Covers|Placed|State").rows(rows).next(v, &next);
    Page::new(v.t("暂缓销毁", "Holds"))
        .action(match v.has("released") {
            true => parts::button(v, "/holds", v.t("只看有效的", "Only standing ones")),
            false => parts::button(v, "/holds?released=yes", v.t("包括已解除的", "Released ones too")),
        })
        .action(parts::main_button(v, "/holds/new", v.t("新建暂缓销毁", "Place a hold")))
        .show(html! { .box { (table.show(v.t(
            "没有暂缓销毁的事项。遇到复议、诉讼或调查时新建一项，有关资料即使到期也不能销毁。",
            "No hold stands. Place one for a review, a lawsuit or an inquiry: what it covers stays beyond its end.",
        ))) } })
}

async fn show(v: &Visit) -> Answer {
    let shown = v.ask(ShowHoldRequest { hold_id: v.text("id") }).await?;
    let (hold, items) = (as_it_stands(v, shown.hold.unwrap_or_default()), v.items(&shown.item_ids).await);
    let by = |role: &str| hold.release_steps.iter().find(|step| step.role == role);
    let mut offices = [Role::Legal, Role::Head];
    offices.sort_by_key(|role| by(role.name()).map_or(u64::MAX, |step| step.record_seq));
    let placed = taken(v, &hold.placed_by, hold.placed_at_unix_ms, hold.record_seq);
    let mut steps = Steps::default().step(v.t("作出，立即生效", "Placed, in force at once"), Some(placed), "");
    for role in offices {
        let step = by(role.name()).map(|step| taken(v, &step.principal_id, step.taken_at_unix_ms, step.record_seq));
        steps = steps.step(
            &t!(v, "{}同意解除", "Released by {}", v.role(role.name())),
            step,
            v.t("事项了结之后", "when the matter is over"),
        );
    }
    let is_my_turn = offices.iter().any(|role| v.me.roles.contains(role) && by(role.name()).is_none())
        && hold.release_steps.iter().all(|step| step.principal_id != v.me.name);
    let widen = url::address(
        "/holds/new",
        &[("hold", &hold.hold_id), ("authority", &hold.authority), ("document", &hold.document)],
    );
    let facts = facts(v, &hold).fact(
        v.t("已移交涉密载体", "Removed"),
        html! { @for item in &hold.removed_items { (named(v, "removals", &item.removal_id)) " " } },
    );
    Page::new(&hold.hold_id)
        .crumb("/holds", v.t("暂缓销毁", "Holds"))
        .action(super::forms::button(v, "holds", &hold.hold_id))
        .beside(matter::state(v, "state", hold.state().as_str_name()))
        .action(html! { @if hold.state() != HoldState::Released {
            @if is_my_turn { (parts::sign_button(v, &format!("{}/release", back(v)), v.t("同意解除", "Release"))) }
            (parts::button(v, &widen, v.t("扩大范围", "Widen")))
        } })
        .action(parts::print_button(v))
        .show(html! {
            (steps.show(v))
            .split { .box { (facts) } (parts::section(v.t("依据", "The rule"), parts::law(v, "G3", ""))) }
            @if !items.is_empty() {
                (parts::section(&t!(v, "指定的资料（{} / {} 件）", "Named items ({} of {})", items.len(), hold.items), parts::items(v, &items)))
            }
        })
}

async fn place(v: &Visit) -> Answer {
    let title = v.t("暂缓销毁", "Place a hold");
    let item_ids = v.item_ids()?;
    let mut form = Form::new(title, "/holds")
        .field(
            Field::text("hold", v.t("事项名称", "Name of the matter"))
                .hint(v.t("填写已有的名称，即扩大该事项的范围。", "The name of a standing hold widens that hold.")),
        )
        .field(Field::text("authority", v.t("提出机关", "Who asks for it")))
        .field(Field::text("document", v.t("来函文号", "Number of their letter")).optional())
        .field(Field::reason(v));
    if item_ids.is_empty() {
        let (cases, devices) = (super::case::choices(v).await?, super::device::choices(v).await?);
        form = form
            .about(v.t(
                "范围可以是一个案件，也可以按单位、设备、日期划定，以后入库的资料同样适用。只针对几件资料时，请在“资料”中勾选。",
                "It covers a case, or what fits a unit, a device and days, also if it arrives later. For single items, tick them under “Items”.",
            ))
            .field(Field::suggest("case", v.t("案件", "Case"), cases).optional())
            .field(Field::choice("unit", v.t("单位", "Unit"), v.units()).optional())
            .field(Field::choice("device", v.t("设备", "Device"), devices).optional())
            .field(Field::date("from", v.t("录制日期起", "Recorded from")).optional())
            .field(Field::date("to", v.t("录制日期止", "Recorded until")).optional());
    } else {
        let items = v.items(&item_ids).await;
        form = form.about(parts::items(v, &items)).field(Field::check(
            "only",
            v.t("只限这些资料，不包括同一执法活动的其他资料", "Only these items, and not the rest of their activities"),
        ));
    }
    form.button(v.t("下一步：核对范围", "Count what it covers")).filled(v)?;
    let queries = query(v)?.into_iter().collect();
    // The form for items has no field for a case, so only a link could have named one.
    let case_ids = if item_ids.is_empty() { v.all("case") } else { Vec::new() };
    let scope = Some(Scope { item_ids, case_ids, queries, only_items: v.has("only") });
    if !matter::is_confirmed(v) {
        let counts = v.ask(PreviewHoldRequest { scope }).await?.counts.unwrap_or_default();
        let facts = Facts::new()
            .fact(v.t("事项", "Matter"), v.get("hold"))
            .fact(
                v.t("范围内的资料", "Items covered"),
                format!("{}{}", if counts.at_least { "≥ " } else { "" }, counts.matched),
            )
            .fact(v.t("其中原已暂缓", "Held already"), counts.already_held);
        let follows = v.t(
            "提交后立即生效；解除须法制部门和局主要负责人共同签署。",
            "It is in force at once. Only legal and the head together release it.",
        );
        return matter::preview(
            v,
            title,
            "/holds",
            html! {
                (facts)
                @if counts.matched == 0 && !counts.at_least { (parts::note(Tone::Amber, v.render(&msg!("hold-matches-nothing")))) }
                @for item in &counts.gone_item_ids { (parts::note(Tone::Amber, v.render(&msg!("item-left-out-as-gone", item = hex::encode(item))))) }
                p { (follows) }
            },
        );
    }
    let (hold_id, authority, document, reason) =
        (v.text("hold"), v.text("authority"), v.text("document"), v.text("reason"));
    v.ask(PlaceHoldRequest { hold_id, authority, document, reason, scope, ..Default::default() }).await?;
    v.done(&address_of("hold", &v.text("hold")))
}

/// The conditions of the form, if it has any. Somebody of one unit holds within that unit.
fn query(v: &Visit) -> Result<Option<Query>, Stop> {
    let query = Query {
        unit_id: if v.has("unit") { v.text("unit") } else { v.me.unit.clone() },
        device_id: v.text("device"),
        from_unix_ms: pick::instant(v, "from")?,
        to_unix_ms: pick::day_end(v, "to")?,
        ..Default::default()
    };
    Ok((!v.has("item") && ["unit", "device", "from", "to"].iter().any(|name| v.has(name))).then_some(query))
}

async fn release(v: &Visit) -> Answer {
    let hold = read(v).await?;
    let title = t!(v, "解除暂缓销毁：{}", "Release hold {}", hold.hold_id);
    Form::new(&title, back(v))
        .about(facts(v, &hold))
        .field(Field::reason(v).preset(&hold.release_reason))
        .button(v.t("下一步：签署", "Go on to sign"))
        .filled(v)?;
    let request = ReleaseHoldRequest { hold_id: v.text("id"), reason: v.text("reason"), ..Default::default() };
    Signing::new(title, back(v)).about(facts(v, &hold)).decide(v, request).await?;
    v.done(&back(v))
}

fn facts(v: &Visit, hold: &Hold) -> Facts {
    Facts::new()
        .fact(v.t("提出机关", "Asked for by"), &hold.authority)
        .fact(v.t("来函文号", "Letter"), &hold.document)
        .fact(v.t("事由", "Reason"), &hold.reason)
        .fact(v.t("范围", "Covers"), covered(v, hold))
        .fact(v.t("解除理由", "Why released"), &hold.release_reason)
}

fn covered(v: &Visit, hold: &Hold) -> Markup {
    let conditions = |query: &Query| {
        let mut told = vec![v.unit(&query.unit_id), query.device_id.clone(), query.activity_id.clone()];
        told.extend(query.labels.iter().map(|(name, value)| v.lang.pair(v.word(Of::Label, name), value)));
        told.extend(query.from_unix_ms.map(|from| t!(v, "{} 起", "from {}", time::date(from))));
        told.extend(query.to_unix_ms.map(|to| t!(v, "至 {}", "until {}", time::until(v, Some(to)))));
        v.join(told.into_iter().filter(|one| !one.is_empty()))
    };
    html! {
        @if hold.items > 0 { div { (t!(v, "指定的资料 {} 件", "named items: {}", hold.items)) } }
        @if hold.activities > 0 { div { (t!(v, "{} 次执法活动的全部资料", "whole activities: {}", hold.activities)) } }
        @for case in &hold.case_ids { div { (v.t("案件 ", "case ")) (named(v, "case", case)) } }
        @for query in &hold.queries { div { (conditions(query)) } }
    }
}

async fn read(v: &Visit) -> Result<Hold, Stop> {
    Ok(as_it_stands(v, v.ask(ShowHoldRequest { hold_id: v.text("id") }).await?.hold.unwrap_or_default()))
}

/// An office that asked for the release too long ago has to ask again.
fn as_it_stands(v: &Visit, hold: Hold) -> Hold {
    match &hold.release_steps[..] {
        [first] if v.now().0.saturating_sub(first.taken_at_unix_ms) >= limits::SECOND_STEP_MS => {
            Hold { state: HoldState::Standing.into(), release_steps: Vec::new(), release_reason: String::new(), ..hold }
        }
        _ => hold,
    }
}

fn back(v: &Visit) -> String {
    address_of("hold", v.get("id"))
}
