//! A new request: people choose what for, and the form then asks what the agency's rules ask for that.

use std::collections::BTreeMap;

use maud::{Html, html};
use strongroom_profile::{
    Profile,
    acts::{ActRule, RecipientKind, RequestAct},
    derived::Method,
    fields::{PURPOSE, RECIPIENT, RECIPIENT_KIND, required_handover_fields},
    words::Of,
};
use strongroom_proto::catalog::Item;
use strongroom_proto::convert::require_field;
use strongroom_proto::request::SubmitRequestRequest;
use strongroom_types::{Joint, Role, limits};

use super::{ACTS, page_address};
use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts::{self, Facts, Table, cells};
use crate::reply::{Answer, Page};
use crate::words::{self, t};
use crate::{pick, url};

pub(super) async fn submit_request(v: &PageRequest) -> Answer {
    let (item_ids, left_out) = if v.has_param("whole") {
        Box::pin(v.client.fetch_evidence_with_derived(v.param("whole"))).await?
    } else {
        (v.parse_item_ids()?, Vec::new())
    };
    let page =
        Page::new(v.translate("request-ask-for-footage")).with_breadcrumb("/requests", v.translate("ui-requests"));
    let items = if v.has_param("whole") {
        v.fetch_items_for_cards(&item_ids).await
    } else {
        pick::require_picked_items(v, &page.title).await?
    };
    let count = item_ids.len().div_ceil(limits::REQUEST_ITEMS_MAX);
    let profile = v.fetch_profile_of_items(&items).await?;
    let chosen = ACTS.into_iter().find(|(_, act)| act.name() == v.param("act"));
    let ruled = chosen.and_then(|(wire, act)| Some((wire, act, profile.act_rule(act, Some(v.param(PURPOSE))).ok()?)));
    let Some((wire, act, rule)) = ruled else { return page.into_answer(use_choices_html(v, &profile, &items)) };

    let mut names = vec!["reason"];
    for name in rule
        .fields
        .iter()
        .map(String::as_str)
        .chain(required_handover_fields(act, rule).iter().copied())
        .chain(rule.recipients.first().map(|_| RECIPIENT_KIND))
    {
        if !names.contains(&name) && (name != PURPOSE || rule.purpose.is_none()) {
            names.push(name);
        }
    }
    let mut fields: Vec<_> = names.iter().map(|name| form_field_for_name(v, rule, name)).collect();
    if names.contains(&RECIPIENT_KIND) && !names.contains(&RECIPIENT) {
        names.push(RECIPIENT);
        fields.push(form_field_for_name(v, rule, RECIPIENT).optional());
    }
    let good_for = if act == RequestAct::View {
        t!(v, "request-good-for-days-views", valid_days = rule.valid_days, uses = rule.uses)
    } else {
        t!(v, "request-good-for-days-uses", valid_days = rule.valid_days, uses = rule.uses)
    };
    let follows = Facts::new()
        .with_fact(v.translate("request-approval"), describe_needed_approvals(v, rule))
        .with_fact(v.translate("request-handed-out-by"), roles_text(v, &rule.executors))
        .with_fact(v.translate("request-once-approved"), good_for);
    Form::new(t!(v, "request-ask-to-act", act = use_name(v, act, rule)), form_address(v, "", ""))
        .with_introduction(html! { @if v.has_param("whole") { b { (parts::matter::link_by_id(v, "case", v.param("whole"))) } } (pick::chosen_items_html(v, &items)) })
        .with_introduction(html! { @for why in &left_out { (parts::callout(parts::Tone::Amber, v.render_message(why))) } })
        .with_introduction(parts::rule_quote_html(v, &rule.source.rule, &rule.source.article))
        .with_introduction(follows)
        .with_introduction(html! { @if count > 1 { (parts::callout(parts::Tone::Blue, t!(v, "request-split", count))) } })
        .with_fields(fields)
        .with_button_label(v.translate("request-submit-request"))
        .show_until_filled(v)?;
    let given = names.into_iter().chain([PURPOSE]).filter(|name| v.has_param(name));
    let fields = given.map(|name| (name.to_owned(), v.param_line(name))).collect::<BTreeMap<_, _>>();
    let mut next = String::new();
    for part in item_ids.chunks(limits::REQUEST_ITEMS_MAX) {
        let asked = SubmitRequestRequest {
            act: wire.into(),
            item_ids: part.to_vec(),
            fields: fields.clone(),
            ..Default::default()
        };
        next = page_address(&require_field("request", v.call_cluster(asked).await?.request)?);
    }
    v.redirect_with_done_notice(if count > 1 { "/requests?which=mine" } else { &next })
}

/// Every use that the rules know. What the reader may not ask for stands there too, with who may.
fn use_choices_html(v: &PageRequest, profile: &Profile, items: &[Item]) -> Html {
    let mut table =
        Table::new(&[v.translate("request-use"), v.translate("request-approval"), ""]).right_align_columns(&[2]);
    for (_, act) in ACTS {
        let rules = profile.acts.get(&act).map_or(&[][..], Vec::as_slice);
        let name = html! { b { (words::capitalise(&v.translate_code("request act", act.name()))) } };
        let closed = |why: &str| [cells![name, html! { span.dim { (why) } }, ""]];
        table = if rules.is_empty() {
            table.with_rows(closed(v.translate("request-no-approver")))
        } else if act == RequestAct::Publish && items.iter().any(|item| item.derivation_method != Method::Masked.name())
        {
            table.with_rows(closed(v.translate("request-original-not-published")))
        } else {
            table.with_rows(rules.iter().map(|rule| use_choice_cells(v, act, rule)))
        };
    }
    html! {
        (parts::section_html(v.translate("request-what-for"), table.into_html("")))
        (parts::section_html(v.translate("request-items"), parts::item_cards(v, items)))
    }
}

fn use_choice_cells(v: &PageRequest, act: RequestAct, rule: &ActRule) -> Vec<Html> {
    let purpose = rule.purpose.as_ref().map_or("", |purpose| &purpose.code);
    let step = if v.me.roles.iter().any(|role| rule.requesters.contains(role)) {
        let words = t!(v, "request-ask-to-act", act = v.translate_code("request act", act.name()));
        parts::main_button(v, &form_address(v, act.name(), purpose), &words)
    } else {
        html! { span.dim { (t!(v, "request-for-requesters-to-ask", requesters = roles_text(v, &rule.requesters))) } }
    };
    let what = html! { b { (words::capitalise(&use_name(v, act, rule))) } p.quote lang="zh-CN" { "“" (rule.source.article) "”" } };
    cells![what, describe_needed_approvals(v, rule), step]
}

fn form_field_for_name(v: &PageRequest, rule: &ActRule, name: &str) -> Field {
    let label = words::capitalise(&v.agency_word_for_code(Of::Field, name));
    match name {
        "reason" => Field::reason_text_area(v).focused(),
        RECIPIENT_KIND => {
            let kinds = RecipientKind::ALL
                .into_iter()
                .filter(|kind| rule.recipients.is_empty() || rule.recipients.contains(kind));
            Field::dropdown(
                name,
                &label,
                kinds
                    .map(|kind| (kind.name().to_owned(), v.agency_word_for_code(Of::Recipient, kind.name())))
                    .collect(),
            )
        }
        _ => Field::text(name, &label),
    }
}

fn form_address(v: &PageRequest, act: &str, purpose: &str) -> String {
    let items = v.param_values("item");
    let query: Vec<_> = items
        .iter()
        .map(|id| ("item", id.as_str()))
        .chain([("whole", v.param("whole")), ("act", act), (PURPOSE, purpose)])
        .collect();
    url::with_query("/requests/new", &query)
}

fn use_name(v: &PageRequest, act: RequestAct, rule: &ActRule) -> String {
    let purpose = rule.purpose.as_ref().map(|purpose| {
        v.lang.in_brackets(v.lang.pick_english_or_chinese(&purpose.code.replace('_', " "), &purpose.words))
    });
    v.translate_code("request act", act.name()) + &purpose.unwrap_or_default()
}

fn describe_needed_approvals(v: &PageRequest, rule: &ActRule) -> String {
    let missing = rule.approvers.describe_missing_approvals(&[]);
    if missing.is_empty() {
        t!(v, "request-none-only-registered")
    } else {
        v.render_message(&Joint::Semicolon.join(&missing))
    }
}

fn roles_text(v: &PageRequest, roles: &[Role]) -> String {
    v.join_words(roles.iter().map(|role| v.role_display_name(role.name())))
}
