//! 暂缓销毁: one person places a hold at once, and two offices release it.

use maud::{Markup, html};
use strongroom_profile::words::Of;
use strongroom_proto::hold::{
    Coverage, Hold, HoldState, ListHoldsRequest, PlaceHoldRequest, PreviewHoldRequest, Query, ReleaseHoldRequest,
    Scope, ShowHoldRequest,
};
use strongroom_types::{Role, Rule, msg};

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::Tone;
use crate::parts::matter::{self, Steps, address_of, named, table, taken, two_lines};
use crate::parts::{self, Facts, cells};
use crate::reply::{Answer, Page, Stop};
use crate::sign::Signing;
use crate::words::t;
use crate::{pick, time, url};

routes! {
    Page "/holds" [HoldList] list;
    Form "/holds/new" [HoldPlace] place;
    Page "/hold/{id}" [HoldShow] show;
    Form "/hold/{id}/release" [HoldRelease] release;
}

/// Conditions of a search that a hold takes as labels, with their words.
const LABELS: [(&str, &str); 3] = [("officer", "ui-officer"), ("party", "ui-party"), ("place", "ui-place")];

async fn list(v: &PageRequest) -> Answer {
    let (holds, next) = v.page(ListHoldsRequest { released_too: v.has("released"), ..Default::default() }).await?;
    let rows = holds.iter().map(|hold| {
        cells![
            two_lines(named(v, "hold", &hold.hold_id), &hold.reason),
            two_lines(&hold.authority, &hold.document),
            covered(v, hold),
            taken(v, &hold.placed_by, hold.placed_at_unix_ms, hold.record_seq),
            matter::state(v, "state", hold.state_word()),
        ]
    });
    let table = table(v, "hold-heads").rows(rows).next(v, &next);
    Page::new(v.t("ui-holds"))
        .action(match v.has("released") {
            true => parts::button(v, "/holds", v.t("hold-only-standing-ones")),
            false => parts::button(v, "/holds?released=yes", v.t("hold-released-ones-too")),
        })
        .action(parts::main_button(v, "/holds/new", v.t("hold-place-hold")))
        .show(html! { .box { (table.show(v.t("hold-none"))) } })
}

async fn show(v: &PageRequest) -> Answer {
    let shown = v.ask(ShowHoldRequest { hold_id: v.text("id"), with_coverage: true }).await?;
    let (hold, items) = (shown.hold.unwrap_or_default(), v.items(&shown.item_ids).await);
    let coverage = match &hold.coverage {
        Some(found) => coverage(v, found).await,
        None => html! {},
    };
    let by = |role: &str| hold.release_steps.iter().find(|step| step.role == role);
    let mut offices = [Role::Legal, Role::Head];
    offices.sort_by_key(|role| by(role.name()).map_or(u64::MAX, |step| step.record_seq));
    let placed = taken(v, &hold.placed_by, hold.placed_at_unix_ms, hold.record_seq);
    let mut steps = Steps::default().step(v.t("hold-step-placed"), Some(placed), "");
    for role in offices {
        let step = by(role.name()).map(|step| taken(v, &step.principal_id, step.taken_at_unix_ms, step.record_seq));
        steps = steps.step(
            &t!(v, "hold-released-by-role", role = v.role(role.name())),
            step,
            v.t("hold-when-matter-is-over"),
        );
    }
    let widen = url::address(
        "/holds/new",
        &[("hold", &hold.hold_id), ("authority", &hold.authority), ("document", &hold.document)],
    );
    let facts = facts(v, &hold).fact(
        v.t("hold-removed"),
        html! { @for item in &hold.removed_items { (named(v, "removals", &item.removal_id)) " " } },
    );
    Page::new(&hold.hold_id)
        .crumb("/holds", v.t("ui-holds"))
        .action(super::forms::button(v, "holds", &hold.hold_id))
        .beside(matter::state(v, "state", hold.state_word()))
        .action(html! { @if hold.state() != HoldState::Released {
            (parts::sign_button(v, &format!("{}/release", back(v)), v.t("hold-release")))
            (parts::button(v, &widen, v.t("hold-widen")))
        } })
        .action(parts::print_button(v))
        .show(html! {
            (steps.show(v))
            .split { .box { (facts) } (parts::section(v.t("hold-rule"), parts::law(v, Rule::G3.id(), ""))) }
            @if !items.is_empty() {
                (parts::section(&t!(v, "hold-named-items-of", count = items.len(), items = hold.items), parts::items(v, &items)))
            }
            (coverage)
        })
}

async fn coverage(v: &PageRequest, found: &Coverage) -> Markup {
    let items = v.items(&found.item_ids).await;
    let widenings = found.widenings.iter().map(|one| {
        let taken = taken(v, &one.placed_by, one.placed_at_unix_ms, one.record_seq);
        cells![parts::typed(&one.document), parts::typed(&one.reason), taken]
    });
    html! {
        @if !found.widenings.is_empty() {
            (parts::section(v.t("hold-widenings"), table(v, "hold-widening-heads").rows(widenings).show("")))
        }
        @if found.widenings_cut { (parts::note(Tone::Amber, v.render(&msg!("hold-widenings-cut")))) }
        (parts::section(v.t("hold-covered-now"), html! {
            p { (v.render(&msg!("hold-covers-items", count = found.item_count, listed = items.len()))) }
            @if found.items_cut { (parts::note(Tone::Amber, v.render(&msg!("hold-items-cut")))) }
            @if !items.is_empty() { (parts::items(v, &items)) }
        }))
    }
}

async fn place(v: &PageRequest) -> Answer {
    let title = v.t("ui-place-hold");
    let item_ids = v.item_ids()?;
    let mut form = Form::new(title, "/holds")
        .field(Field::text("hold", v.t("hold-name-of-matter")).hint(v.t("hold-name-help")))
        .field(Field::text("authority", v.t("hold-who-asks-for-it")))
        .field(Field::text("document", v.t("hold-number-of-their-letter")).optional())
        .field(Field::reason(v));
    if item_ids.is_empty() {
        let (cases, devices) = (super::case::choices(v).await?, super::device::choices(v).await?);
        form = form
            .about(v.t("hold-scope-help"))
            .field(Field::suggest("case", v.t("ui-case"), cases).optional())
            .field(Field::text("q", v.t("ui-words")).optional())
            .fields(LABELS.map(|(name, words)| Field::text(name, v.t(words)).optional()))
            .field(Field::choice("unit", v.t("ui-unit"), v.units()).optional())
            .field(Field::choice("device", v.t("ui-device"), devices).optional())
            .field(Field::date("from", v.t("hold-recorded-from")).optional())
            .field(Field::date("to", v.t("hold-recorded-until")).optional());
    } else {
        let items = v.items(&item_ids).await;
        form = form.about(parts::items(v, &items)).field(Field::check("only", v.t("hold-only-these-items")));
    }
    form.button(v.t("hold-count-what-it-covers")).filled(v)?;
    let queries = query(v)?.into_iter().collect();
    // The form for items has no field for a case, so only a link could have named one.
    let case_ids = if item_ids.is_empty() { v.all("case") } else { Vec::new() };
    let scope = Some(Scope { item_ids, case_ids, queries, only_items: v.has("only") });
    if !matter::is_confirmed(v) {
        let counts = v.ask(PreviewHoldRequest { scope }).await?.counts.unwrap_or_default();
        let facts = Facts::new()
            .fact(v.t("hold-matter"), v.get("hold"))
            .fact(v.t("hold-items-covered"), format!("{}{}", if counts.at_least { "≥ " } else { "" }, counts.matched))
            .fact(v.t("hold-held-already"), counts.already_held);
        return matter::preview(
            v,
            title,
            "/holds",
            html! {
                (facts)
                @if counts.matched == 0 && !counts.at_least { (parts::note(Tone::Amber, v.render(&msg!("hold-matches-nothing")))) }
                @for item in &counts.gone_item_ids { (parts::note(Tone::Amber, v.render(&msg!("item-left-out-as-gone", item = hex::encode(item))))) }
                p { (v.t("hold-place-help")) }
            },
        );
    }
    let (hold_id, authority, document, reason) =
        (v.text("hold"), v.text("authority"), v.text("document"), v.text("reason"));
    let request = PlaceHoldRequest { hold_id, authority, document, reason, scope, ..Default::default() };
    v.submit(request, &address_of("hold", &v.text("hold"))).await
}

/// The conditions of the form, if it has any. Somebody of one unit holds within that unit.
fn query(v: &PageRequest) -> Result<Option<Query>, Stop> {
    let query = Query {
        unit_id: if v.has("unit") { v.text("unit") } else { v.me.unit.clone() },
        device_id: v.text("device"),
        text: v.text("q"),
        labels: LABELS
            .iter()
            .filter(|(name, _)| v.has(name))
            .map(|(name, _)| ((*name).to_owned(), v.text(name)))
            .collect(),
        from_unix_ms: pick::instant(v, "from")?,
        to_unix_ms: pick::day_end(v, "to")?,
        ..Default::default()
    };
    let is_given = !query.labels.is_empty() || ["q", "unit", "device", "from", "to"].iter().any(|name| v.has(name));
    Ok((!v.has("item") && is_given).then_some(query))
}

async fn release(v: &PageRequest) -> Answer {
    let hold = read(v).await?;
    let title = t!(v, "hold-release-hold", hold = hold.hold_id);
    Form::new(&title, back(v))
        .about(facts(v, &hold))
        .field(Field::reason(v).preset(&hold.release_reason))
        .button(v.t("ui-go-on-to-sign"))
        .filled(v)?;
    let request = ReleaseHoldRequest { hold_id: v.text("id"), reason: v.text("reason"), ..Default::default() };
    Signing::new(title, back(v)).about(facts(v, &hold)).effect_of(&request).submit(v, request).await
}

fn facts(v: &PageRequest, hold: &Hold) -> Facts {
    Facts::new()
        .fact(v.t("hold-asked-for-by"), &hold.authority)
        .fact(v.t("hold-letter"), &hold.document)
        .fact(v.t("ui-reason"), &hold.reason)
        .fact(v.t("hold-covers"), covered(v, hold))
        .fact(v.t("hold-why-released"), &hold.release_reason)
}

fn covered(v: &PageRequest, hold: &Hold) -> Markup {
    let conditions = |query: &Query| {
        let mut told = vec![v.unit(&query.unit_id), query.device_id.clone(), query.activity_id.clone()];
        told.extend((!query.text.is_empty()).then(|| v.lang.pair(v.t("ui-words"), &query.text)));
        told.extend(query.labels.iter().map(|(name, value)| v.lang.pair(v.word(Of::Label, name), value)));
        told.extend(query.from_unix_ms.map(|from| t!(v, "ui-from", from = time::date(from))));
        told.extend(query.to_unix_ms.map(|to| t!(v, "ui-until-to", to = time::until(v, Some(to)))));
        v.join(told.into_iter().filter(|one| !one.is_empty()))
    };
    html! {
        @if hold.items > 0 { div { (t!(v, "hold-named-items", items = hold.items)) } }
        @if hold.activities > 0 { div { (t!(v, "hold-whole-activities", activities = hold.activities)) } }
        @for case in &hold.case_ids { div { (v.t("hold-case")) (named(v, "case", case)) } }
        @for query in &hold.queries { div { (conditions(query)) } }
    }
}

async fn read(v: &PageRequest) -> Result<Hold, Stop> {
    Ok(v.ask(ShowHoldRequest { hold_id: v.text("id"), ..Default::default() }).await?.hold.unwrap_or_default())
}

fn back(v: &PageRequest) -> String {
    address_of("hold", v.get("id"))
}
