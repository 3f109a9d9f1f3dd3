//! 待办: what waits for the person, by deadline. The cluster says whose turn it is; this page only says where each step is taken.

mod films;
mod shortcuts;

use bytes::Bytes;
use maud::{Markup, html};
use strongroom_i18n::pages;
use strongroom_profile::inbox::Kind;
use strongroom_proto::identity::{ListAssentsRequest, SignedAssent};
use strongroom_proto::inbox::{InboxEntry, ListInboxRequest};

use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::{self, Tone};
use crate::reply::{Answer, Page};
use crate::time::{self, DAY_MS};
use crate::url::segment;
use crate::words::t;

routes! {
    Page "/" [InboxList] inbox;
}

const WEEK_MS: i64 = 7 * DAY_MS;
/// Further checks of certificates and keys are folded, all of them, so that they bury no decision.
const ROUTINE_SHOWN_MAX: usize = 3;

async fn inbox(v: &PageRequest) -> Answer {
    let signed = v.ask(ListAssentsRequest { page_size: 5, ..Default::default() });
    let (inbox, signed) = futures::future::try_join(v.ask(ListInboxRequest {}), signed).await?;
    let (count, to_sign) = (inbox.entries.len(), inbox.entries.iter().filter(|entry| entry.needs_signature).count());
    v.note_inbox_count(count);
    let (count, drafts) = (count + v.drafts_to_check(), drafts(v).await);
    let cut = v.join(inbox.cut_lists.iter().map(|list| v.value("inbox.list", &format!("{list} list"))));
    let beside = html! { span.dim {
        @if count > 0 { (t!(v, "inbox-count-in-all", count)) }
        @if to_sign > 0 { (t!(v, "inbox-to-sign-to-sign", to_sign)) }
    } };
    let (recent, items) = (super::films::recent(v).await?, Box::pin(films::of(v, &inbox.entries)).await);
    let folds = inbox.entries.iter().filter(|entry| is_routine(entry)).count() > ROUTINE_SHOWN_MAX;
    let (routine, tasks): (Vec<_>, Vec<_>) =
        inbox.entries.iter().zip(items).partition(|(entry, _)| folds && is_routine(entry));
    Page::new(v.t("ui-inbox")).beside(beside).asset("lists.css").show(html! {
        .split.inbox {
            .stack {
                .box {
                    @if count == 0 && drafts.is_empty() {
                        p.empty { (v.t("inbox-empty")) }
                    }
                    @for tasks in tasks.chunk_by(|a, b| group(v, a.0) == group(v, b.0)) {
                        h2 { (group(v, tasks[0].0)) " " span.dim { (tasks.len()) } }
                        ul { @for (entry, items) in tasks { (row(v, entry, items)) } }
                    }
                    @if !routine.is_empty() { details {
                        summary { (t!(v, "inbox-routine", count = routine.len())) }
                        ul { @for (entry, items) in &routine { (row(v, entry, items)) } }
                    } }
                    @if !drafts.is_empty() {
                        h2 { (v.t("inbox-draft-transcripts")) " " span.dim { (drafts.len()) } }
                        ul { @for draft in &drafts { (draft) } }
                    }
                }
                @if !cut.is_empty() {
                    (parts::note(Tone::Plain, t!(v, "inbox-more-may-wait-in", cut)))
                }
            }
            .stack { (beside_the_list(v, &inbox.waiting, &signed.assents)) }
        }
        (recent)
    })
}

fn is_routine(entry: &InboxEntry) -> bool {
    matches!(Kind::from_name(&entry.kind), Some(Kind::CheckCertificate | Kind::CheckPasskey))
}

fn group(v: &PageRequest, entry: &InboxEntry) -> &'static str {
    let now = v.now().0;
    match entry.due_unix_ms {
        Some(due) if due < now => v.t("inbox-overdue"),
        // Midnight is the end of the day before.
        Some(due) if time::date(due - 1) == time::date(now) => v.t("inbox-due-today"),
        Some(due) if due - now < WEEK_MS => v.t("inbox-due-within-seven-days"),
        Some(_) => v.t("inbox-due-later"),
        None => v.t("inbox-no-deadline"),
    }
}

fn row(v: &PageRequest, entry: &InboxEntry, items: &[Bytes]) -> Markup {
    let (now, kind, title) = (v.now().0, Kind::from_name(&entry.kind), title(v, entry));
    let address = address(entry).filter(|address| v.may_open(address));
    let verb = if entry.needs_signature { v.t("inbox-read-and-sign") } else { v.t("inbox-open") };
    html! {
        li data-row {
            .when {
                @match (entry.due_unix_ms, entry.since_unix_ms) {
                    (Some(due), _) if due < now => { b.late { (t!(v, "inbox-span-late", span = time::span(v, now.saturating_sub(due)))) } }
                    (Some(due), _) => { (time::at(v, due - 1)) }
                    (None, Some(since)) => { span.dim { (t!(v, "inbox-for-span", span = time::span(v, now.saturating_sub(since)))) } }
                    (None, None) => {}
                }
            }
            .what {
                div { @if entry.needs_signature { (parts::tag(Tone::Sign, v.t("inbox-sign"))) } (parts::typed(&title)) }
                .small.dim {
                    @if !entry.text.is_empty() { (parts::typed(&parts::with_names(v, &text(v, entry)))) }
                    @if entry.items > 0 { span { (t!(v, "inbox-items", items = parts::count(entry.items))) } }
                    @if !entry.unit_id.is_empty() { span { (v.unit(&entry.unit_id)) } }
                    @if let Some(words) = kind.and_then(|kind| if_left(v, kind)) { span { (words) } }
                    @if v.me.roles.len() > 1 { @for role in &entry.roles { (parts::tag(Tone::Plain, v.role(role))) } }
                    (parts::record(v, entry.record_seq.unwrap_or_default()))
                }
            }
            .small { (parts::typed(&entry.from)) }
            @if let Some(address) = &address {
                a.btn href=(address) { (verb) span.spoken { " " (title) } }
            } @else {
                span.small.dim { (v.t("inbox-at-command-line")) }
            }
            @if !items.is_empty() { .about { (parts::card::sample(v, items)) } }
        }
    }
}

/// The rows of the transcripts that this console drafts for the person.
async fn drafts(v: &PageRequest) -> Vec<Markup> {
    let mut rows = Vec::new();
    for (copy, index, drafting) in v.console.viewings.drafting_of(&v.me.name) {
        // The item's name may have been restricted since the job began.
        let item = v.items(std::slice::from_ref(&drafting.order.granted.item_id)).await.pop();
        let name = item.as_ref().map(|item| parts::item_name(v, item)).unwrap_or_default();
        let state = match (drafting.outcome(), drafting.percent()) {
            (Some(Ok(_)), _) => v.t("inbox-draft-ready").to_owned(),
            (Some(Err(_)), _) => v.t("inbox-draft-failed").to_owned(),
            (None, Some(percent)) => t!(v, "inbox-draft-running", percent),
            (None, None) => v.t("editor-draft-waits").to_owned(),
        };
        rows.push(html! { li data-row {
            .when { (time::at(v, copy.began.0 + DAY_MS)) }
            .what { div { (parts::typed(&name)) } .small.dim { span { (state) } span { (copy.request) } } }
            .small {}
            a.btn href={ "/copying/" (copy.session) "/transcript/" (index) } { (v.t("inbox-open")) span.spoken { " " (name) } }
        } });
    }
    rows
}

fn beside_the_list(v: &PageRequest, waiting: &[InboxEntry], signed: &[SignedAssent]) -> Markup {
    let signed: Vec<_> = signed.iter().filter(|one| v.now().0.saturating_sub(one.at_unix_ms) < WEEK_MS).collect();
    html! {
        (shortcuts::show(v))
        @if !waiting.is_empty() {
            section {
                h2 { (v.t("inbox-waiting-for-others")) }
                @for entry in waiting {
                    @let roles = entry.roles.iter().map(|role| v.role(role)).collect::<Vec<_>>().join(v.t("inbox-or"));
                    p {
                        @if let Some(address) = address(entry) { (parts::link(v, &address, &title(v, entry))) } @else { (title(v, entry)) }
                        br; span.small.dim { (t!(v, "inbox-waits-for-roles", roles)) " · " (time::at(v, entry.since_unix_ms.unwrap_or_default())) }
                    }
                }
            }
        }
        section {
            h2 { (v.t("inbox-signed-this-week")) }
            @for one in &signed {
                p {
                    (v.value("act", &one.act)) " "
                    @if is_digits(&one.subject) { (parts::detail(&one.subject)) } @else { (parts::typed(&one.subject)) }
                    br; span.small.dim { (time::at(v, one.at_unix_ms)) " " (parts::record(v, one.record_seq)) }
                }
            }
            @if signed.is_empty() {
                p.dim { (v.t("inbox-nothing")) }
            } @else {
                p { (parts::link(v, "/signed", v.t("inbox-all-signed"))) }
            }
        }
    }
}

/// Whether this is an id or a digest, which tells a person nothing.
fn is_digits(subject: &str) -> bool {
    subject.len() >= 32 && subject.bytes().all(|byte| byte.is_ascii_hexdigit())
}

fn title(v: &PageRequest, entry: &InboxEntry) -> String {
    let InboxEntry { kind, subject, detail, .. } = entry;
    // An item has its card below the title.
    let subject = if films::subject(entry).is_some() { "" } else { subject.as_str() };
    let (known, step) = (Kind::from_name(kind), pages::inbox_step(v.lang, kind));
    if known == Some(Kind::ReadNotice) {
        t!(v, "inbox-step-detail", step, detail = v.value("finding", detail))
    } else if matches!(known, Some(Kind::Help | Kind::ReadAnswer)) {
        step
    } else if detail.is_empty() {
        format!("{step} {subject}").trim_end().to_owned()
    } else {
        t!(v, "inbox-step-subject-act", step, subject, act = v.value("request act", detail))
    }
}

/// Mostly it is what people wrote, which is not translated.
fn text(v: &PageRequest, InboxEntry { kind, text, text_typed, .. }: &InboxEntry) -> String {
    match Kind::from_name(kind) {
        Some(
            Kind::TendMachines
            | Kind::TendStation
            | Kind::WriteOffLoss
            | Kind::ResumeDisposal
            | Kind::TraceSecret
            | Kind::DecideRestriction,
        ) => v.tell(text, text_typed.as_ref()),
        Some(Kind::ChangeDisk) => v.value("disk.reason", text),
        Some(Kind::CheckRefusals) => t!(v, "inbox-text-times", text),
        _ => text.clone(),
    }
}

/// The outcome if nobody signs.
fn if_left(v: &PageRequest, kind: Kind) -> Option<&'static str> {
    let said = [
        (Kind::ApproveRequest, "inbox-lapses-if-nobody-decides"),
        (Kind::ConfirmOral, "inbox-if-oral-unconfirmed"),
        (Kind::ReleaseHold, "inbox-unsigned-hold-stands"),
        (Kind::ResumeDisposal, "inbox-unsigned-disposal-stays-frozen"),
        (Kind::ApproveCorrection, "inbox-unsigned-nothing-changes"),
        (Kind::CorrectCamera, "inbox-unsigned-nothing-changes"),
        (Kind::RefileItems, "inbox-unsigned-nothing-changes"),
        (Kind::ApproveUnits, "inbox-unsigned-nothing-changes"),
        (Kind::ApproveDisposal, "inbox-unsigned-items-are-kept"),
        (Kind::ApproveRemoval, "inbox-unsigned-items-stay-here"),
        (Kind::ApproveProfile, "inbox-unsigned-present-version-holds"),
        (Kind::ConfirmMandate, "inbox-if-mandate-unsigned"),
    ];
    said.into_iter().find(|(known, _)| *known == kind).map(|(_, id)| v.t(id))
}

/// Where the step is taken; none for what only a certificate signs.
fn address(entry: &InboxEntry) -> Option<String> {
    let id = segment(&entry.subject);
    Some(match Kind::from_name(&entry.kind)? {
        Kind::CarryOut if entry.detail == "transfer" => format!("/package/{id}"),
        Kind::ApproveRequest | Kind::AttestPaper | Kind::ConfirmOral | Kind::CarryOut => format!("/requests/{id}"),
        Kind::WriteOffLoss | Kind::ResumeDisposal => "/losses".to_owned(),
        Kind::TraceSecret => "/removals".to_owned(),
        Kind::DecideCopies => crate::url::address("/holders/copies", &[("holder", &entry.subject)]),
        Kind::CloseHolder => "/holders".to_owned(),
        Kind::ReplacePerson if entry.subject.starts_with("RMV") => format!("/removals/{id}"),
        Kind::ReplacePerson => format!("/disposals/{id}"),
        Kind::ReleaseHold => format!("/hold/{id}"),
        Kind::ApproveCorrection => format!("/corrections/{id}"),
        Kind::ApproveDisposal | Kind::ExecuteDisposal | Kind::SignDisposal => format!("/disposals/{id}"),
        Kind::ApproveRemoval | Kind::HandOverRemoval | Kind::ExecuteRemoval | Kind::CloseRemoval => {
            format!("/removals/{id}")
        }
        Kind::ApproveProfile => format!("/profile/{id}/proposal"),
        Kind::ApproveUnits => "/units".to_owned(),
        Kind::ConfirmMandate => "/mandates".to_owned(),
        Kind::ApproveVoter | Kind::ApproveNode | Kind::ApproveKeys | Kind::RefileItems => return None,
        Kind::ReleaseQuarantine => format!("/quarantine/{id}"),
        Kind::TakeCase => "/cases".to_owned(),
        Kind::ArchiveCase => format!("/case/{id}"),
        Kind::ReviewList => "/lists".to_owned(),
        Kind::TakeDevice | Kind::ConfirmFault | Kind::CollectDevice | Kind::OpenSealedDevice => format!("/device/{id}"),
        Kind::ReadNotice => "/notices".to_owned(),
        Kind::ConfirmDelay | Kind::BringIn | Kind::LabelActivity | Kind::ExplainGaps => format!("/activity/{id}"),
        Kind::LabelItems if entry.roles == ["recorder"] => "/items?mark=unlabelled&mine=yes".to_owned(),
        Kind::LabelItems if !entry.subject.is_empty() => format!("/reports/counted?figure=unlabelled&month={id}"),
        Kind::LabelItems => "/items?mark=unlabelled".to_owned(),
        Kind::DecideRestriction => format!("/items/{id}"),
        Kind::CorrectCamera => crate::url::address(&format!("/items/{id}/camera"), &[("device", &entry.text)]),
        Kind::BurnDisc => format!("/items/{id}/disc"),
        Kind::Help | Kind::ReadAnswer => format!("/help/{id}"),
        Kind::TendMachines | Kind::ChangeDisk => "/health".to_owned(),
        Kind::CheckRefusals => format!("/ledger?actor={id}&refused=yes"),
        Kind::Appraise => "/due".to_owned(),
        Kind::EnterResults | Kind::UrgeRectification => format!("/inspections/{id}"),
        Kind::Rectify => {
            format!("/inspections/{id}/rectify?item={}&entry={}", hex::encode(&entry.item_id), entry.record_seq())
        }
        Kind::ConfirmPasskey => format!("/keys/confirm?person={id}"),
        Kind::PrepareLeave | Kind::CheckCertificate => format!("/person/{id}"),
        Kind::RegisterPasskey | Kind::CheckPasskey => format!("/keys?person={id}"),
        Kind::CheckDisowned => "/signed".to_owned(),
        Kind::TendStation | Kind::DockCameras => "/stations".to_owned(),
        Kind::TryCamera => "/devices/blanks".to_owned(),
        Kind::ConfirmVisits => "/activities/proposed".to_owned(),
        Kind::ConfirmMatches => "/activities/matches".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use strongroom_i18n::Lang;

    use super::*;

    #[test]
    fn every_step_has_its_words_and_leads_to_a_page() {
        for kind in Kind::ALL.map(Kind::name) {
            assert!(!pages::inbox_step(Lang::Zh, kind).is_ascii(), "{kind}");
            assert!(!pages::inbox_step(Lang::En, kind).is_empty(), "{kind}");
            let entry = InboxEntry { kind: kind.to_owned(), subject: "a/b?c".to_owned(), ..InboxEntry::default() };
            let Some(address) = address(&entry) else { continue };
            let path = address.split('?').next().expect("a path");
            assert!(crate::route::find(&http::Method::GET, path).is_some(), "{kind}: {address}");
        }
    }
}
