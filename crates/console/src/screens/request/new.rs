//! A new request: people choose what for, and the form then asks what the agency's rules ask for that.

use std::collections::BTreeMap;

use maud::{Markup, html};
use strongroom_profile::{
    Profile,
    acts::{ActRule, RecipientKind, RequestAct},
    derived::Method,
    fields::{PURPOSE, RECIPIENT, RECIPIENT_KIND, asked_handed_on},
    words::Of,
};
use strongroom_proto::catalog::Item;
use strongroom_proto::convert::required;
use strongroom_proto::request::SubmitRequestRequest;
use strongroom_types::{Joint, Role, limits};

use super::{ACTS, address_of};
use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts::{self, Facts, Table, cells};
use crate::reply::{Answer, Page};
use crate::words::{self, t};
use crate::{pick, url};

pub(super) async fn ask(v: &PageRequest) -> Answer {
    let (item_ids, left_out) =
        if v.has("whole") { Box::pin(v.client.whole_case(v.get("whole"))).await? } else { (v.item_ids()?, Vec::new()) };
    let page = Page::new(v.t("request-ask-for-footage")).crumb("/requests", v.t("ui-requests"));
    let items = if v.has("whole") { v.items(&item_ids).await } else { pick::items(v, &page.title).await? };
    let count = item_ids.len().div_ceil(limits::REQUEST_ITEMS_MAX);
    let profile = v.profile_of(&items).await?;
    let chosen = ACTS.into_iter().find(|(_, act)| act.name() == v.get("act"));
    let ruled = chosen.and_then(|(wire, act)| Some((wire, act, profile.rule(act, Some(v.get(PURPOSE))).ok()?)));
    let Some((wire, act, rule)) = ruled else { return page.show(choices(v, &profile, &items)) };

    let mut names = vec!["reason"];
    for name in rule
        .fields
        .iter()
        .map(String::as_str)
        .chain(asked_handed_on(act, rule).iter().copied())
        .chain(rule.recipients.first().map(|_| RECIPIENT_KIND))
    {
        if !names.contains(&name) && (name != PURPOSE || rule.purpose.is_none()) {
            names.push(name);
        }
    }
    let mut fields: Vec<_> = names.iter().map(|name| field(v, rule, name)).collect();
    if names.contains(&RECIPIENT_KIND) && !names.contains(&RECIPIENT) {
        names.push(RECIPIENT);
        fields.push(field(v, rule, RECIPIENT).optional());
    }
    let good_for = if act == RequestAct::View {
        t!(v, "request-good-for-days-views", valid_days = rule.valid_days, uses = rule.uses)
    } else {
        t!(v, "request-good-for-days-uses", valid_days = rule.valid_days, uses = rule.uses)
    };
    let follows = Facts::new()
        .fact(v.t("request-approval"), approvers(v, rule))
        .fact(v.t("request-handed-out-by"), roles(v, &rule.executors))
        .fact(v.t("request-once-approved"), good_for);
    Form::new(t!(v, "request-ask-to-act", act = named(v, act, rule)), address(v, "", ""))
        .about(html! { @if v.has("whole") { b { (parts::matter::named(v, "case", v.get("whole"))) } } (pick::chosen(v, &items)) })
        .about(html! { @for why in &left_out { (parts::note(parts::Tone::Amber, v.render(why))) } })
        .about(parts::law(v, &rule.source.rule, &rule.source.article))
        .about(follows)
        .about(html! { @if count > 1 { (parts::note(parts::Tone::Blue, t!(v, "request-split", count))) } })
        .fields(fields)
        .button(v.t("request-submit-request"))
        .filled(v)?;
    let given = names.into_iter().chain([PURPOSE]).filter(|name| v.has(name));
    let (fields, mut next) =
        (given.map(|name| (name.to_owned(), v.text(name))).collect::<BTreeMap<_, _>>(), String::new());
    for part in item_ids.chunks(limits::REQUEST_ITEMS_MAX) {
        let asked = SubmitRequestRequest {
            act: wire.into(),
            item_ids: part.to_vec(),
            fields: fields.clone(),
            ..Default::default()
        };
        next = address_of(&required("request", v.ask(asked).await?.request)?);
    }
    v.done(if count > 1 { "/requests?which=mine" } else { &next })
}

/// Every use that the rules know. What the reader may not ask for stands there too, with who may.
fn choices(v: &PageRequest, profile: &Profile, items: &[Item]) -> Markup {
    let mut table = Table::new(&[v.t("request-use"), v.t("request-approval"), ""]).numbers(&[2]);
    for (_, act) in ACTS {
        let rules = profile.acts.get(&act).map_or(&[][..], Vec::as_slice);
        let name = html! { b { (words::capital(&v.value("request act", act.name()))) } };
        let closed = |why: &str| [cells![name, html! { span.dim { (why) } }, ""]];
        table = if rules.is_empty() {
            table.rows(closed(v.t("request-no-approver")))
        } else if act == RequestAct::Publish && items.iter().any(|item| item.derivation_method != Method::Masked.name())
        {
            table.rows(closed(v.t("request-original-not-published")))
        } else {
            table.rows(rules.iter().map(|rule| choice(v, act, rule)))
        };
    }
    html! {
        (parts::section(v.t("request-what-for"), table.show("")))
        (parts::section(v.t("request-items"), parts::items(v, items)))
    }
}

fn choice(v: &PageRequest, act: RequestAct, rule: &ActRule) -> Vec<Markup> {
    let purpose = rule.purpose.as_ref().map_or("", |purpose| &purpose.code);
    let step = if v.me.roles.iter().any(|role| rule.requesters.contains(role)) {
        let words = t!(v, "request-ask-to-act", act = v.value("request act", act.name()));
        parts::main_button(v, &address(v, act.name(), purpose), &words)
    } else {
        html! { span.dim { (t!(v, "request-for-requesters-to-ask", requesters = roles(v, &rule.requesters))) } }
    };
    let what =
        html! { b { (words::capital(&named(v, act, rule))) } p.quote lang="zh-CN" { "“" (rule.source.article) "”" } };
    cells![what, approvers(v, rule), step]
}

fn field(v: &PageRequest, rule: &ActRule, name: &str) -> Field {
    let label = words::capital(&v.word(Of::Field, name));
    match name {
        "reason" => Field::reason(v).focused(),
        RECIPIENT_KIND => {
            let kinds = RecipientKind::ALL
                .into_iter()
                .filter(|kind| rule.recipients.is_empty() || rule.recipients.contains(kind));
            Field::choice(
                name,
                &label,
                kinds.map(|kind| (kind.name().to_owned(), v.word(Of::Recipient, kind.name()))).collect(),
            )
        }
        _ => Field::text(name, &label),
    }
}

fn address(v: &PageRequest, act: &str, purpose: &str) -> String {
    let items = v.all("item");
    let query: Vec<_> = items
        .iter()
        .map(|id| ("item", id.as_str()))
        .chain([("whole", v.get("whole")), ("act", act), (PURPOSE, purpose)])
        .collect();
    url::address("/requests/new", &query)
}

fn named(v: &PageRequest, act: RequestAct, rule: &ActRule) -> String {
    let purpose = rule
        .purpose
        .as_ref()
        .map(|purpose| v.lang.in_brackets(v.lang.pick(&purpose.code.replace('_', " "), &purpose.words)));
    v.value("request act", act.name()) + &purpose.unwrap_or_default()
}

fn approvers(v: &PageRequest, rule: &ActRule) -> String {
    let missing = rule.approvers.missing(&[]);
    if missing.is_empty() { t!(v, "request-none-only-registered") } else { v.render(&Joint::Semicolon.of(&missing)) }
}

fn roles(v: &PageRequest, roles: &[Role]) -> String {
    v.join(roles.iter().map(|role| v.role(role.name())))
}
