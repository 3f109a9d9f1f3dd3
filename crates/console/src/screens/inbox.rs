//! 待办: what waits for the person, by deadline. The cluster says whose turn it is; this page only says where each step is taken.

use maud::{Markup, html};
use strongroom_profile::inbox::Kind;
use strongroom_proto::identity::{ListAssentsRequest, SignedAssent};
use strongroom_proto::inbox::{InboxEntry, ListInboxRequest};

use crate::handler::routes;
use crate::parts::{self, Tone};
use crate::reply::{Answer, Page};
use crate::time::{self, DAY_MS};
use crate::url::segment;
use crate::visit::Visit;
use crate::words::t;

routes! {
    Page "/" [InboxList] inbox;
}

const WEEK_MS: i64 = 7 * DAY_MS;

async fn inbox(v: &Visit) -> Answer {
    let signed = v.ask(ListAssentsRequest { page_size: 5, ..Default::default() });
    let (inbox, signed) = futures::future::try_join(v.ask(ListInboxRequest {}), signed).await?;
    let (count, to_sign) = (inbox.entries.len(), inbox.entries.iter().filter(|entry| entry.needs_signature).count());
    v.note_inbox_count(count);
    let cut = v.join(inbox.cut_lists.iter().map(|list| v.value("inbox.list", &format!("{list} list"))));
    let beside = html! { span.dim {
        @if count > 0 { (t!(v, "共 {count} 项", "{count} in all")) }
        @if to_sign > 0 { (t!(v, "，其中 {to_sign} 项须本人签署", ", {to_sign} to sign")) }
    } };
    Page::new(v.t("待办", "Inbox")).beside(beside).asset("lists.css").show(html! {
        .split.inbox {
            .stack {
                .box {
                    @if count == 0 {
                        p.empty { (v.t("没有待办。轮到您办理的事项会列在这里。", "Nothing waits for you. Whatever does will be listed here.")) }
                    }
                    @for entries in inbox.entries.chunk_by(|a, b| group(v, a) == group(v, b)) {
                        h2 { (group(v, &entries[0])) " " span.dim { (entries.len()) } }
                        ul { @for entry in entries { (row(v, entry)) } }
                    }
                }
                @if !cut.is_empty() {
                    (parts::note(Tone::Plain, t!(v, "以下事项较多，可能还有未列出的：{cut}。", "More may wait in: {cut}.")))
                }
            }
            .stack { (beside_the_list(v, &inbox.waiting, &signed.assents)) }
        }
    })
}

fn group(v: &Visit, entry: &InboxEntry) -> &'static str {
    let now = v.now().0;
    match entry.due_unix_ms {
        Some(due) if due < now => v.t("已逾期", "Overdue"),
        // Midnight is the end of the day before.
        Some(due) if time::date(due - 1) == time::date(now) => v.t("今天到期", "Due today"),
        Some(due) if due - now < WEEK_MS => v.t("七天内到期", "Due within seven days"),
        Some(_) => v.t("以后到期", "Due later"),
        None => v.t("没有期限", "No deadline"),
    }
}

fn row(v: &Visit, entry: &InboxEntry) -> Markup {
    let (now, kind, title) = (v.now().0, Kind::from_name(&entry.kind), title(v, entry));
    let address = address(entry).filter(|address| v.may_open(address));
    let verb = if entry.needs_signature { v.t("查看并签署", "Read and sign") } else { v.t("去办理", "Open") };
    html! {
        li data-row {
            .when {
                @match (entry.due_unix_ms, entry.since_unix_ms) {
                    (Some(due), _) if due < now => { b.late { (t!(v, "逾期 {}", "{} late", time::span(v, now.saturating_sub(due)))) } }
                    (Some(due), _) => { (time::at(v, due - 1)) }
                    (None, Some(since)) => { span.dim { (t!(v, "已等 {}", "for {}", time::span(v, now.saturating_sub(since)))) } }
                    (None, None) => {}
                }
            }
            .what {
                div { @if entry.needs_signature { (parts::tag(Tone::Sign, v.t("签署", "sign"))) } (parts::typed(&title)) }
                .small.dim {
                    @if !entry.text.is_empty() { (parts::typed(&text(v, entry))) }
                    @if entry.items > 0 { span { (t!(v, "{} 件", "items: {}", parts::count(entry.items))) } }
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
                span.small.dim { (v.t("在命令行办理", "At the command line")) }
            }
        }
    }
}

fn beside_the_list(v: &Visit, waiting: &[InboxEntry], signed: &[SignedAssent]) -> Markup {
    let signed: Vec<_> = signed.iter().filter(|one| v.now().0.saturating_sub(one.at_unix_ms) < WEEK_MS).collect();
    html! {
        (parts::main_button(v, "/items", v.t("查找资料", "Find footage")))
        (parts::button(v, "/upload", v.t("上传资料", "Upload")))
        (parts::button(v, "/health", v.t("查看运行状况", "See how the machines are")))
        @if !waiting.is_empty() {
            section {
                h2 { (v.t("在等别人", "Waiting for others")) }
                @for entry in waiting {
                    @let roles = entry.roles.iter().map(|role| v.role(role)).collect::<Vec<_>>().join(v.t("或", " or "));
                    p {
                        @if let Some(address) = address(entry) { (parts::link(v, &address, &title(v, entry))) } @else { (title(v, entry)) }
                        br; span.small.dim { (t!(v, "等{roles}", "waits for {roles}")) " · " (time::at(v, entry.since_unix_ms.unwrap_or_default())) }
                    }
                }
            }
        }
        section {
            h2 { (v.t("近 7 天以我名义签署", "Signed in my name in 7 days")) }
            @for one in &signed {
                p {
                    (v.value("act", &one.act)) " " (parts::typed(&one.subject))
                    br; span.small.dim { (time::at(v, one.at_unix_ms)) " " (parts::record(v, one.record_seq)) }
                }
            }
            @if signed.is_empty() {
                p.dim { (v.t("没有。", "Nothing.")) }
            } @else {
                p { (parts::link(v, "/signed", v.t("查看全部，或声明“不是我签的”", "See all, or say “not signed by me”"))) }
            }
        }
    }
}

fn title(v: &Visit, entry: &InboxEntry) -> String {
    let InboxEntry { kind, subject, detail, .. } = entry;
    // An item is known by the end of its id.
    let subject = subject.get(26..).filter(|_| kind == Kind::BurnDisc.name()).unwrap_or(subject);
    let (known, chinese) = (Kind::from_name(kind), v.value("inbox.task", kind));
    let step = v.t(&chinese, known.map_or("", english));
    if known == Some(Kind::ReadNotice) {
        t!(v, "{step}：{}", "{step}: {}", v.value("finding", detail))
    } else if matches!(known, Some(Kind::Help | Kind::ReadAnswer)) {
        step.to_owned()
    } else if detail.is_empty() {
        format!("{step} {subject}")
    } else {
        t!(v, "{step} {subject}（{}）", "{step} {subject} ({})", v.value("request act", detail))
    }
}

/// Mostly it is what people wrote, which is not translated.
fn text(v: &Visit, InboxEntry { kind, text, text_typed, .. }: &InboxEntry) -> String {
    match Kind::from_name(kind) {
        Some(
            Kind::TendMachines | Kind::TendStation | Kind::WriteOffLoss | Kind::ResumeDisposal | Kind::TraceSecret,
        ) => v.tell(text, text_typed.as_ref()),
        Some(Kind::ChangeDisk) => v.value("disk.reason", text),
        Some(Kind::CheckRefusals) => t!(v, "{text} 次", "{text} times"),
        _ => text.clone(),
    }
}

/// What happens if nobody signs.
fn if_left(v: &Visit, kind: Kind) -> Option<&'static str> {
    let said = [
        (Kind::ApproveRequest, "到期未批即失效", "It lapses if nobody decides"),
        (Kind::ConfirmOral, "逾期未确认即停止提供", "Unconfirmed, nothing more is handed out"),
        (Kind::ReleaseHold, "不签署则继续暂缓", "Unsigned, the hold stands"),
        (Kind::ResumeDisposal, "不签署则继续暂停销毁", "Unsigned, disposal stays frozen"),
        (Kind::ApproveCorrection, "不批准则维持原状", "Unsigned, nothing changes"),
        (Kind::ApproveUnits, "不批准则维持原状", "Unsigned, nothing changes"),
        (Kind::ApproveDisposal, "不批准则继续保存", "Unsigned, the items are kept"),
        (Kind::ApproveRemoval, "不批准则资料留在库中", "Unsigned, the items stay here"),
        (Kind::ApproveProfile, "不批准则沿用现行版本", "Unsigned, the present version holds"),
        (Kind::ConfirmMandate, "不确认则任命不生效", "Unsigned, the appointment does not count"),
    ];
    said.into_iter().find(|(known, ..)| *known == kind).map(|(_, zh, en)| v.t(zh, en))
}

/// Where the step is taken; none for what only a certificate signs.
fn address(entry: &InboxEntry) -> Option<String> {
    let id = segment(&entry.subject);
    Some(match Kind::from_name(&entry.kind)? {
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
        Kind::ApproveVoter | Kind::ApproveNode | Kind::ApproveKeys => return None,
        Kind::ReleaseQuarantine => format!("/quarantine/{id}"),
        Kind::TakeCase => "/cases".to_owned(),
        Kind::ArchiveCase => format!("/case/{id}"),
        Kind::ReviewList => "/lists".to_owned(),
        Kind::TakeDevice | Kind::ConfirmFault | Kind::CollectDevice | Kind::OpenSealedDevice => format!("/device/{id}"),
        Kind::ReadNotice => "/notices".to_owned(),
        Kind::ConfirmDelay | Kind::BringIn | Kind::LabelActivity | Kind::ExplainGaps => format!("/activity/{id}"),
        Kind::LabelItems if entry.roles == ["recorder"] => "/items?mark=unlabelled&mine=yes".to_owned(),
        Kind::LabelItems => "/items?mark=unlabelled".to_owned(),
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
        Kind::ConfirmVisits => "/activities/proposed".to_owned(),
    })
}

/// The Chinese is in `zh.ftl`, where the command line finds it too.
const fn english(kind: Kind) -> &'static str {
    match kind {
        Kind::ApproveRequest => "Decide on request",
        Kind::AttestPaper => "Attest the signed form of",
        Kind::ConfirmOral => "Confirm the oral approval of",
        Kind::CarryOut => "Carry out request",
        Kind::WriteOffLoss => "Recover or write off lost items",
        Kind::ResumeDisposal => "Resume disposal after restore",
        Kind::TraceSecret => "Trace a copy of the removed secret",
        Kind::DecideCopies => "Decide on copies at",
        Kind::CloseHolder => "Give up holder",
        Kind::ReplacePerson => "Replace a person in",
        Kind::ReleaseHold => "Release hold",
        Kind::ApproveCorrection => "Approve correction",
        Kind::ApproveDisposal => "Approve disposal",
        Kind::ExecuteDisposal => "Execute disposal",
        Kind::SignDisposal | Kind::CloseRemoval => "Sign as supervisor of",
        Kind::ApproveRemoval => "Approve removal",
        Kind::HandOverRemoval => "Hand over the originals of",
        Kind::ExecuteRemoval => "Execute removal",
        Kind::ApproveProfile => "Approve a new version of profile",
        Kind::ApproveUnits => "Approve change of units",
        Kind::ConfirmMandate => "Confirm the appointment of",
        Kind::ApproveVoter => "Approve change of voters",
        Kind::ApproveNode => "Approve node",
        Kind::ApproveKeys => "Approve change of keys",
        Kind::ReleaseQuarantine => "Release from quarantine",
        Kind::TakeCase => "Take over case",
        Kind::ArchiveCase => "Archive case",
        Kind::ReviewList => "Review viewing list",
        Kind::TakeDevice => "Take over device",
        Kind::ConfirmFault => "Confirm the fault of device",
        Kind::CollectDevice => "Collect device",
        Kind::OpenSealedDevice => "See to sealed device",
        Kind::ReadNotice => "Notice",
        Kind::ConfirmDelay => "Confirm the reason for delay of",
        Kind::BringIn => "Bring in the footage of",
        Kind::LabelActivity => "Complete the labels of",
        Kind::ExplainGaps => "Explain the gaps in",
        Kind::BurnDisc => "Put it on a disc for good",
        Kind::LabelItems => "Complete missing labels",
        Kind::Help => "A colleague asks for your help",
        Kind::ReadAnswer => "A colleague has answered",
        Kind::TendMachines => "The machines need attention",
        Kind::ChangeDisk => "Check or change a disk of",
        Kind::CheckRefusals => "Refused often within a day:",
        Kind::Appraise => "Decide about items at their end",
        Kind::EnterResults => "Enter the results of inspection",
        Kind::Rectify => "Put right what was found in inspection",
        Kind::UrgeRectification => "A rectification is late in inspection",
        Kind::PrepareLeave => "About to leave:",
        Kind::RegisterPasskey => "Register the passkey of",
        Kind::ConfirmPasskey => "Confirm the passkey of",
        Kind::CheckCertificate => "Ask whether the new certificate is really that of",
        Kind::CheckPasskey => "There may be a copy of the passkey of",
        Kind::CheckDisowned => "A signature was disowned by",
        Kind::TendStation => "See to station",
        Kind::DockCameras => "Have the cameras docked",
        Kind::ConfirmVisits => "Confirm and label your recordings",
    }
}

#[cfg(test)]
mod tests {
    use strongroom_i18n::Lang;

    use super::*;

    #[test]
    fn every_step_has_its_chinese_and_leads_to_a_page() {
        for kind in Kind::ALL.map(Kind::name) {
            assert!(!Lang::Zh.value("inbox.task", kind).is_ascii(), "{kind}");
            let entry = InboxEntry { kind: kind.to_owned(), subject: "a/b?c".to_owned(), ..InboxEntry::default() };
            let Some(address) = address(&entry) else { continue };
            let path = address.split('?').next().expect("a path");
            assert!(crate::route::find(&http::Method::GET, path).is_some(), "{kind}: {address}");
        }
    }
}
