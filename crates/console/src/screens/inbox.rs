//! 待办: what waits for the person, by deadline. The cluster says whose turn it is; this page only says where each step is taken.

mod films;
mod shortcuts;

use bytes::Bytes;
use maud::{Html, html};
use strongroom_i18n::pages;
use strongroom_profile::inbox::Kind;
use strongroom_proto::identity::{ListAssentsRequest, SignedAssent};
use strongroom_proto::inbox::{InboxEntry, ListInboxRequest};

use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::{self, Tone};
use crate::reply::{Answer, Page};
use crate::time::{self, DAY_MS};
use crate::url::encode_segment;
use crate::words::t;

routes! {
    Page "/" [InboxList] show_inbox;
}

const WEEK_MS: i64 = 7 * DAY_MS;
/// Further checks of certificates and keys are folded, all of them, so that they bury no decision.
const ROUTINE_SHOWN_MAX: usize = 3;

async fn show_inbox(v: &PageRequest) -> Answer {
    let signed = v.call_cluster(ListAssentsRequest { page_size: 5, ..Default::default() });
    let (inbox, signed) = futures::future::try_join(v.call_cluster(ListInboxRequest {}), signed).await?;
    let count = inbox.entries.len();
    let to_sign = inbox.entries.iter().filter(|entry| entry.needs_signature).count();
    v.cache_inbox_count(count);
    let count = count + v.finished_transcript_draft_count();
    let drafts = transcript_draft_rows(v).await;
    let cut = v.join_words(inbox.cut_lists.iter().map(|list| v.translate_code("inbox.list", &format!("{list} list"))));
    let beside = html! { span.dim {
        @if count > 0 { (t!(v, "inbox-count-in-all", count)) }
        @if to_sign > 0 { (t!(v, "inbox-to-sign-to-sign", to_sign)) }
    } };
    let recent = super::films::recent_recordings_section(v).await?;
    let items = Box::pin(films::prefetch_item_ids_per_entry(v, &inbox.entries)).await;
    let folds = inbox.entries.iter().filter(|entry| is_certificate_or_passkey_check(entry)).count() > ROUTINE_SHOWN_MAX;
    let (routine, tasks): (Vec<_>, Vec<_>) =
        inbox.entries.iter().zip(items).partition(|(entry, _)| folds && is_certificate_or_passkey_check(entry));
    let turned_down = Box::pin(super::request::my_turned_down_requests_section(v, WEEK_MS)).await?;
    Page::new(v.translate("ui-inbox")).with_html_beside_title(beside).with_asset("lists.css").into_answer(html! {
        .split.inbox {
            .stack {
                .box {
                    @if count == 0 && drafts.is_empty() {
                        p.empty { (v.translate("inbox-empty")) }
                    }
                    @for tasks in tasks.chunk_by(|a, b| deadline_group_name(v, a.0) == deadline_group_name(v, b.0)) {
                        h2 { (deadline_group_name(v, tasks[0].0)) " " span.dim { (tasks.len()) } }
                        ul { @for (entry, items) in tasks { (entry_row_html(v, entry, items)) } }
                    }
                    @if !routine.is_empty() { details {
                        summary { (t!(v, "inbox-routine", count = routine.len())) }
                        ul { @for (entry, items) in &routine { (entry_row_html(v, entry, items)) } }
                    } }
                    @if !drafts.is_empty() {
                        h2 { (v.translate("inbox-draft-transcripts")) " " span.dim { (drafts.len()) } }
                        ul { @for draft in &drafts { (draft) } }
                    }
                }
                @if !cut.is_empty() {
                    (parts::callout(Tone::Plain, t!(v, "inbox-more-may-wait-in", cut)))
                }
            }
            .stack { (turned_down) (sidebar_html(v, &inbox.waiting, &signed.assents)) }
        }
        (recent)
    })
}

fn is_certificate_or_passkey_check(entry: &InboxEntry) -> bool {
    matches!(Kind::from_name(&entry.kind), Some(Kind::CheckCertificate | Kind::CheckPasskey))
}

fn deadline_group_name(v: &PageRequest, entry: &InboxEntry) -> &'static str {
    let now = v.now().0;
    match entry.due_unix_ms {
        Some(due) if due < now => v.translate("inbox-overdue"),
        // Midnight is the end of the day before.
        Some(due) if time::format_date(due - 1) == time::format_date(now) => v.translate("inbox-due-today"),
        Some(due) if due - now < WEEK_MS => v.translate("inbox-due-within-seven-days"),
        Some(_) => v.translate("inbox-due-later"),
        None => v.translate("inbox-no-deadline"),
    }
}

fn entry_row_html(v: &PageRequest, entry: &InboxEntry, items: &[Bytes]) -> Html {
    let now = v.now().0;
    let kind = Kind::from_name(&entry.kind);
    let title = entry_title(v, entry);
    let address = entry_address(entry).filter(|address| v.may_open(address));
    let is_ended_request = kind == Some(Kind::NoteEndedRequest);
    let verb = if entry.needs_signature {
        v.translate("inbox-read-and-sign")
    } else if is_ended_request {
        v.translate("inbox-read")
    } else {
        v.translate("inbox-open")
    };
    html! {
        li data-row {
            .when {
                @match (entry.due_unix_ms, entry.since_unix_ms) {
                    (Some(due), _) if due < now => { b.late { (t!(v, "inbox-span-late", span = time::format_rough_duration(v, now.saturating_sub(due)))) } }
                    (Some(due), _) => { (time::short_time_html(v, due - 1)) }
                    (None, Some(since)) => { span.dim { (t!(v, "inbox-for-span", span = time::format_rough_duration(v, now.saturating_sub(since)))) } }
                    (None, None) => {}
                }
            }
            .what {
                div { @if entry.needs_signature { (parts::tag_html(Tone::Sign, v.translate("inbox-sign"))) } (parts::user_text_html(&title)) }
                .small.dim {
                    @if !entry.text.is_empty() { bdi { (parts::replace_ids_with_names(v, &entry_text(v, entry))) } }
                    @if entry.items > 0 { span { (t!(v, "inbox-items", items = parts::format_count(entry.items))) } }
                    @if !entry.unit_id.is_empty() { span { (v.unit_name(&entry.unit_id)) } }
                    @if let Some(words) = kind.and_then(|kind| describe_unsigned_outcome(v, kind)) { span { (words) } }
                    @if is_ended_request { span { (v.translate("request-ended-ask-again")) } span { (v.translate("inbox-ended-request-stays")) } }
                    @if v.me.roles.len() > 1 { @for role in &entry.roles { (parts::tag_html(Tone::Plain, v.role_display_name(role))) } }
                    (parts::ledger_record_link(v, entry.record_seq.unwrap_or_default()))
                }
            }
            .small { (parts::user_text_html(&entry.from)) }
            @if let Some(address) = &address {
                a.btn href=(address) { (verb) span.spoken { " " (title) } }
            } @else {
                span.small.dim { (v.translate("inbox-at-command-line")) }
            }
            @if !items.is_empty() { .about { (parts::card::first_few_cards_html(v, items)) } }
        }
    }
}

/// The rows of the transcripts that this console drafts for the person.
async fn transcript_draft_rows(v: &PageRequest) -> Vec<Html> {
    let mut rows = Vec::new();
    for (copy, index, drafting) in v.console.viewings.transcript_drafts_of_person(&v.me.name) {
        // The item's name may have been restricted since the job began.
        let item = v.fetch_items_for_cards(std::slice::from_ref(&drafting.order.granted.item_id)).await.pop();
        let name = item.as_ref().map(|item| parts::item_name(v, item)).unwrap_or_default();
        let state = match (drafting.outcome(), drafting.progress_percent()) {
            (Some(Ok(_)), _) => v.translate("inbox-draft-ready").to_owned(),
            (Some(Err(_)), _) => v.translate("inbox-draft-failed").to_owned(),
            (None, Some(percent)) => t!(v, "inbox-draft-running", percent),
            (None, None) => v.translate("editor-draft-waits").to_owned(),
        };
        rows.push(html! { li data-row {
            .when { (time::short_time_html(v, copy.began.0 + DAY_MS)) }
            .what { div { (parts::user_text_html(&name)) } .small.dim { span { (state) } span { (copy.request) } } }
            .small {}
            a.btn href={ "/copying/" (copy.session) "/transcript/" (index) } { (v.translate("inbox-open")) span.spoken { " " (name) } }
        } });
    }
    rows
}

fn sidebar_html(v: &PageRequest, waiting: &[InboxEntry], signed: &[SignedAssent]) -> Html {
    let signed: Vec<_> = signed.iter().filter(|one| v.now().0.saturating_sub(one.at_unix_ms) < WEEK_MS).collect();
    html! {
        (shortcuts::links_html(v))
        @if !waiting.is_empty() {
            section {
                h2 { (v.translate("inbox-waiting-for-others")) }
                @for entry in waiting {
                    @let roles = entry.roles.iter().map(|role| v.role_display_name(role)).collect::<Vec<_>>().join(v.translate("inbox-or"));
                    p {
                        @if let Some(address) = entry_address(entry) { (parts::link_if_allowed(v, &address, &entry_title(v, entry))) } @else { (entry_title(v, entry)) }
                        br; span.small.dim { (t!(v, "inbox-waits-for-roles", roles)) " · " (time::short_time_html(v, entry.since_unix_ms.unwrap_or_default())) }
                    }
                }
            }
        }
        section {
            h2 { (v.translate("inbox-signed-this-week")) }
            @for one in &signed {
                p {
                    (v.translate_code("act", &one.act)) " "
                    @if parts::contains_hex_id(&one.subject) { (parts::detail_only_html(&one.subject)) }
                    // A proposed correction has no number yet, and its subject is a code for its kind.
                    @else if one.act != "correction.propose" { (parts::user_text_html(&one.subject)) }
                    br; span.small.dim { (time::short_time_html(v, one.at_unix_ms)) " " (parts::ledger_record_link(v, one.record_seq)) }
                }
            }
            @if signed.is_empty() {
                p.dim { (v.translate("inbox-nothing")) }
            } @else {
                p { (parts::link_if_allowed(v, "/signed", v.translate("inbox-all-signed"))) }
            }
        }
    }
}

fn entry_title(v: &PageRequest, entry: &InboxEntry) -> String {
    let InboxEntry { kind, subject, detail, .. } = entry;
    // An item has its card below the title.
    let subject = if films::subject_item_id(entry).is_some() { "" } else { subject.as_str() };
    // A list goes by the number of its record, which no page shows.
    let subject = if Kind::from_name(kind) == Some(Kind::ReviewList) { "" } else { subject };
    let known = Kind::from_name(kind);
    let step = pages::inbox_step_text(v.lang, kind);
    if known == Some(Kind::ReadNotice) {
        t!(v, "inbox-step-detail", step, detail = v.translate_code("finding", detail))
    } else if matches!(known, Some(Kind::Help | Kind::ReadAnswer)) {
        step
    } else if detail.is_empty() {
        format!("{step} {subject}").trim_end().to_owned()
    } else {
        t!(v, "inbox-step-subject-act", step, subject, act = v.translate_code("request act", detail))
    }
}

/// Mostly it is what people wrote, which is not translated.
fn entry_text(v: &PageRequest, InboxEntry { kind, text, text_typed, .. }: &InboxEntry) -> String {
    match Kind::from_name(kind) {
        Some(
            Kind::TendMachines
            | Kind::TendStation
            | Kind::WriteOffLoss
            | Kind::ResumeDisposal
            | Kind::TraceSecret
            | Kind::DecideRestriction,
        ) => v.render_wire_message(text, text_typed.as_ref()),
        Some(Kind::ChangeDisk) => v.translate_code("disk.reason", text),
        Some(Kind::CheckRefusals) => t!(v, "inbox-text-times", text),
        _ if text_typed.is_some() => v.render_wire_message(text, text_typed.as_ref()),
        _ => text.clone(),
    }
}

/// The outcome if nobody signs.
fn describe_unsigned_outcome(v: &PageRequest, kind: Kind) -> Option<&'static str> {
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
    said.into_iter().find(|(known, _)| *known == kind).map(|(_, id)| v.translate(id))
}

/// Where the step is taken; none for what only a certificate signs.
fn entry_address(entry: &InboxEntry) -> Option<String> {
    let id = encode_segment(&entry.subject);
    Some(match Kind::from_name(&entry.kind)? {
        Kind::CarryOut if entry.detail == "transfer" => format!("/package/{id}"),
        Kind::ApproveRequest | Kind::AttestPaper | Kind::ConfirmOral | Kind::CarryOut => format!("/requests/{id}"),
        Kind::NoteEndedRequest => format!("/requests/{id}"),
        Kind::FileReceipt => format!("/package/{id}/receipt"),
        Kind::WriteOffLoss | Kind::ResumeDisposal => "/losses".to_owned(),
        Kind::TraceSecret => "/removals".to_owned(),
        Kind::DecideCopies => crate::url::with_query("/holders/copies", &[("holder", &entry.subject)]),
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
        // The console cannot sign that a medium was wiped or destroyed.
        Kind::CloseLost => return None,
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
        Kind::CorrectCamera => crate::url::with_query(&format!("/items/{id}/camera"), &[("device", &entry.text)]),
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
            assert!(!pages::inbox_step_text(Lang::Zh, kind).is_ascii(), "{kind}");
            assert!(!pages::inbox_step_text(Lang::En, kind).is_empty(), "{kind}");
            let entry = InboxEntry { kind: kind.to_owned(), subject: "a/b?c".to_owned(), ..InboxEntry::default() };
            let Some(address) = entry_address(&entry) else { continue };
            let path = address.split('?').next().expect("a path");
            assert!(crate::route::find(&http::Method::GET, path).is_some(), "{kind}: {address}");
        }
    }
}
