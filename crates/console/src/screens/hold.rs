//! 暂缓销毁: one person places a hold at once, and two offices release it.

use maud::{Html, html};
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
use crate::parts::matter::{
    self, Steps, address_by_kind_and_id, link_by_id, step_signer_html, table_with_translated_heads, two_line_cell_html,
};
use crate::parts::{self, Facts, cells};
use crate::reply::{Answer, Page, Stop};
use crate::sign::Signing;
use crate::subject::{Subject, Values};
use crate::words::t;
use crate::{pick, time, url};

routes! {
    Page "/holds" [HoldList] list;
    Form "/holds/new" [HoldPlace] (with_subject_resolver permission_subject_for_address) place_hold;
    Page "/hold/{id}" [HoldShow] show;
    Form "/hold/{id}/release" [HoldRelease] (with_object_param "id") release;
}

/// Conditions of a search that a hold takes as labels, with their words.
const LABELS: [(&str, &str); 3] = [("officer", "ui-officer"), ("party", "ui-party"), ("place", "ui-place")];

async fn list(v: &PageRequest) -> Answer {
    let (holds, next) =
        v.fetch_list_page(ListHoldsRequest { released_too: v.has_param("released"), ..Default::default() }).await?;
    let rows = holds.iter().map(|hold| {
        cells![
            two_line_cell_html(link_by_id(v, "hold", &hold.hold_id), &hold.reason),
            two_line_cell_html(&hold.authority, &hold.document),
            scope_html(v, hold),
            step_signer_html(v, &hold.placed_by, hold.placed_at_unix_ms, hold.record_seq),
            matter::state_tag(v, "state", hold.state_word()),
        ]
    });
    let table = table_with_translated_heads(v, "hold-heads").with_rows(rows).with_page_links(v, &next);
    Page::new(v.translate("ui-holds"))
        .with_actions(match v.has_param("released") {
            true => parts::secondary_button(v, "/holds", v.translate("hold-only-standing-ones")),
            false => parts::secondary_button(v, "/holds?released=yes", v.translate("hold-released-ones-too")),
        })
        .with_actions(parts::main_button(v, "/holds/new", v.translate("hold-place-hold")))
        .into_answer(html! { .box { (table.into_html(v.translate("hold-none"))) } })
}

async fn show(v: &PageRequest) -> Answer {
    let shown = v.call_cluster(ShowHoldRequest { hold_id: v.param_line("id"), with_coverage: true }).await?;
    let hold = shown.hold.unwrap_or_default();
    let items = v.fetch_items_for_cards(&shown.item_ids).await;
    let coverage = match &hold.coverage {
        Some(found) => fetch_coverage_html(v, found).await,
        None => html! {},
    };
    let by = |role: &str| hold.release_steps.iter().find(|step| step.role == role);
    let mut offices = [Role::Legal, Role::Head];
    offices.sort_by_key(|role| by(role.name()).map_or(u64::MAX, |step| step.record_seq));
    let placed = step_signer_html(v, &hold.placed_by, hold.placed_at_unix_ms, hold.record_seq);
    let mut steps = Steps::default().add_step(v.translate("hold-step-placed"), Some(placed), "");
    for role in offices {
        let step =
            by(role.name()).map(|step| step_signer_html(v, &step.principal_id, step.taken_at_unix_ms, step.record_seq));
        steps = steps.add_step(
            &t!(v, "hold-released-by-role", role = v.role_display_name(role.name())),
            step,
            v.translate("hold-when-matter-is-over"),
        );
    }
    let widen = url::with_query(
        "/holds/new",
        &[("hold", &hold.hold_id), ("authority", &hold.authority), ("document", &hold.document)],
    );
    let facts = summary_facts(v, &hold).with_fact(
        v.translate("hold-removed"),
        html! { @for item in &hold.removed_items { (link_by_id(v, "removals", &item.removal_id)) " " } },
    );
    Page::new(&hold.hold_id)
        .with_breadcrumb("/holds", v.translate("ui-holds"))
        .with_actions(super::forms::forms_button(v, "holds", &hold.hold_id))
        .with_html_beside_title(matter::state_tag(v, "state", hold.state_word()))
        .with_actions(html! { @if hold.state() != HoldState::Released {
            (parts::sign_button(v, &format!("{}/release", hold_page_address(v)), v.translate("hold-release")))
            (parts::secondary_button(v, &widen, v.translate("hold-widen")))
        } })
        .with_actions(parts::print_button(v))
        .into_answer(html! {
            (steps.into_html(v))
            .split { .box { (facts) } (parts::section_html(v.translate("hold-rule"), parts::rule_quote_html(v, Rule::G3.id(), ""))) }
            @if !items.is_empty() {
                (parts::section_html(&t!(v, "hold-named-items-of", count = items.len(), items = hold.items), parts::item_cards(v, &items)))
            }
            (coverage)
        })
}

async fn fetch_coverage_html(v: &PageRequest, found: &Coverage) -> Html {
    let items = v.fetch_items_for_cards(&found.item_ids).await;
    let widenings = found.widenings.iter().map(|one| {
        let taken = step_signer_html(v, &one.placed_by, one.placed_at_unix_ms, one.record_seq);
        cells![parts::user_text_html(&one.document), parts::user_text_html(&one.reason), taken]
    });
    html! {
        @if !found.widenings.is_empty() {
            (parts::section_html(v.translate("hold-widenings"), table_with_translated_heads(v, "hold-widening-heads").with_rows(widenings).into_html("")))
        }
        @if found.widenings_cut { (parts::callout(Tone::Amber, v.render_message(&msg!("hold-widenings-cut")))) }
        (parts::section_html(v.translate("hold-covered-now"), html! {
            p { (v.render_message(&msg!("hold-covers-items", count = found.item_count, listed = items.len()))) }
            @if found.gone_item_count > 0 {
                p { (v.render_message(&msg!("hold-names-gone-items", count = found.gone_item_count))) }
            }
            @if found.items_cut { (parts::callout(Tone::Amber, v.render_message(&msg!("hold-items-cut")))) }
            @if !items.is_empty() { (parts::item_cards(v, &items)) }
        }))
    }
}

/// The link that widens a hold fills in who has asked for it, and leaves the reason to be typed.
fn permission_subject_for_address(address: &Values) -> Subject {
    let widens = !address.get("authority").is_empty() && address.get("reason").is_empty();
    if widens {
        Subject::ITEMS.with_object_param("hold").with_fixed_detail("widen")
    } else {
        Subject::ITEMS.with_object_param("case")
    }
}

async fn place_hold(v: &PageRequest) -> Answer {
    let title = v.translate("ui-place-hold");
    let item_ids = v.parse_item_ids()?;
    let mut form = Form::new(title, "/holds")
        .with_field(Field::text("hold", v.translate("hold-name-of-matter")).with_hint(v.translate("hold-name-help")))
        .with_field(Field::text("authority", v.translate("hold-who-asks-for-it")))
        .with_field(Field::text("document", v.translate("hold-number-of-their-letter")).optional())
        .with_field(Field::reason_text_area(v));
    if item_ids.is_empty() {
        let cases = super::case::open_case_choices(v).await?;
        let devices = super::device::device_choices(v).await?;
        form = form
            .with_introduction(v.translate("hold-scope-help"))
            .with_field(Field::text_with_suggestions("case", v.translate("ui-case"), cases).optional())
            .with_field(Field::text("q", v.translate("ui-words")).optional())
            .with_fields(LABELS.map(|(name, words)| Field::text(name, v.translate(words)).optional()))
            .with_field(Field::dropdown("unit", v.translate("ui-unit"), v.unit_choices()).optional())
            .with_field(Field::dropdown("device", v.translate("ui-device"), devices).optional())
            .with_field(Field::date("from", v.translate("hold-recorded-from")).optional())
            .with_field(Field::date("to", v.translate("hold-recorded-until")).optional());
    } else {
        let items = v.fetch_items_for_cards(&item_ids).await;
        form = form
            .with_introduction(parts::item_cards(v, &items))
            .with_field(Field::checkbox("only", v.translate("hold-only-these-items")));
    }
    form.with_button_label(v.translate("hold-count-what-it-covers")).show_until_filled(v)?;
    let queries = query_from_form(v)?.into_iter().collect();
    // The form for items has no field for a case, so only a link could have named one.
    let case_ids = if item_ids.is_empty() { v.param_values("case") } else { Vec::new() };
    let scope = Some(Scope { item_ids, case_ids, queries, only_items: v.has_param("only") });
    if !matter::is_form_confirmed(v) {
        let counts = v.call_cluster(PreviewHoldRequest { scope }).await?.counts.unwrap_or_default();
        let facts = Facts::new()
            .with_fact(v.translate("hold-matter"), v.param("hold"))
            .with_fact(
                v.translate("hold-items-covered"),
                format!("{}{}", if counts.at_least { "≥ " } else { "" }, counts.matched),
            )
            .with_fact(v.translate("hold-held-already"), counts.already_held);
        return matter::confirmation_page(
            v,
            title,
            "/holds",
            html! {
                (facts)
                @if counts.matched == 0 && !counts.at_least && counts.gone_item_ids.is_empty() { (parts::callout(Tone::Amber, v.render_message(&msg!("hold-matches-nothing")))) }
                @for item in &counts.gone_item_ids { (parts::callout(Tone::Amber, v.render_message(&msg!("hold-item-gone", item = hex::encode(item))))) }
                p { (v.translate("hold-place-help")) }
            },
        );
    }
    let hold_id = v.param_line("hold");
    let authority = v.param_line("authority");
    let document = v.param_line("document");
    let reason = v.param_line("reason");
    let request = PlaceHoldRequest { hold_id, authority, document, reason, scope, ..Default::default() };
    v.call_and_redirect(request, &address_by_kind_and_id("hold", &v.param_line("hold"))).await
}

/// The conditions of the form, if it has any. Somebody of one unit holds within that unit.
fn query_from_form(v: &PageRequest) -> Result<Option<Query>, Stop> {
    let query = Query {
        unit_id: if v.has_param("unit") { v.param_line("unit") } else { v.me.unit.clone() },
        device_id: v.param_line("device"),
        text: v.param_line("q"),
        labels: LABELS
            .iter()
            .filter(|(name, _)| v.has_param(name))
            .map(|(name, _)| ((*name).to_owned(), v.param_line(name)))
            .collect(),
        from_unix_ms: pick::parse_optional_instant(v, "from")?,
        to_unix_ms: pick::parse_optional_day_end(v, "to")?,
        ..Default::default()
    };
    let is_given =
        !query.labels.is_empty() || ["q", "unit", "device", "from", "to"].iter().any(|name| v.has_param(name));
    Ok((!v.has_param("item") && is_given).then_some(query))
}

async fn release(v: &PageRequest) -> Answer {
    let hold = fetch_hold(v).await?;
    let title = t!(v, "hold-release-hold", hold = hold.hold_id);
    Form::new(&title, hold_page_address(v))
        .with_introduction(summary_facts(v, &hold))
        .with_field(Field::reason_text_area(v).with_initial_value(&hold.release_reason))
        .with_button_label(v.translate("ui-go-on-to-sign"))
        .show_until_filled(v)?;
    let request =
        ReleaseHoldRequest { hold_id: v.param_line("id"), reason: v.param_line("reason"), ..Default::default() };
    Signing::new(title, hold_page_address(v))
        .with_context(summary_facts(v, &hold))
        .with_effect_preview(&request)
        .submit_and_redirect(v, request)
        .await
}

fn summary_facts(v: &PageRequest, hold: &Hold) -> Facts {
    Facts::new()
        .with_fact(v.translate("hold-asked-for-by"), &hold.authority)
        .with_fact(v.translate("hold-letter"), &hold.document)
        .with_fact(v.translate("ui-reason"), &hold.reason)
        .with_fact(v.translate("hold-covers"), scope_html(v, hold))
        .with_fact(v.translate("hold-why-released"), &hold.release_reason)
}

/// The mask would read as "all footage".
fn search_words_text(v: &PageRequest, words: &str) -> String {
    if words == strongroom_proto::MASKED_WORDS {
        v.translate("hold-words-withheld").to_owned()
    } else {
        words.to_owned()
    }
}

fn scope_html(v: &PageRequest, hold: &Hold) -> Html {
    let conditions = |query: &Query| {
        let mut told = vec![v.unit_name(&query.unit_id), query.device_id.clone(), query.activity_id.clone()];
        told.extend(
            (!query.text.is_empty())
                .then(|| v.lang.join_with_colon(v.translate("ui-words"), search_words_text(v, &query.text))),
        );
        told.extend(query.labels.iter().map(|(name, value)| {
            v.lang.join_with_colon(v.agency_word_for_code(Of::Label, name), search_words_text(v, value))
        }));
        told.extend(query.from_unix_ms.map(|from| t!(v, "ui-from", from = time::format_date(from))));
        told.extend(query.to_unix_ms.map(|to| t!(v, "ui-until-to", to = time::format_last_day(v, Some(to)))));
        v.join_words(told.into_iter().filter(|one| !one.is_empty()))
    };
    html! {
        @if hold.items > 0 { div { (t!(v, "hold-named-items", items = hold.items)) } }
        @if hold.activities > 0 { div { (t!(v, "hold-whole-activities", activities = hold.activities)) } }
        @for case in &hold.case_ids { div { (v.translate("hold-case")) (link_by_id(v, "case", case)) } }
        @for query in &hold.queries { div { (conditions(query)) } }
    }
}

async fn fetch_hold(v: &PageRequest) -> Result<Hold, Stop> {
    Ok(v.call_cluster(ShowHoldRequest { hold_id: v.param_line("id"), ..Default::default() })
        .await?
        .hold
        .unwrap_or_default())
}

fn hold_page_address(v: &PageRequest) -> String {
    address_by_kind_and_id("hold", v.param("id"))
}
