//! 存证日志: records, the checkpoint, and the files that prove them. No page says that something was verified: whoever
//! doubts the cluster has no reason to believe its console, and checks the files elsewhere.

use maud::{Markup, Render as _, html};
use strongroom_client::ClientError;
use strongroom_ledger::SignedCheckpoint;
use strongroom_profile::act::Act;
use strongroom_proto::ledger::{
    FetchCheckpointRequest, FetchPolicyRequest, LedgerRecord, ListRecordsRequest, ProveInclusionRequest,
};
use strongroom_types::{Refusal, argument, msg};

use crate::form::{self, Field};
use crate::handler::routes;
use crate::parts::matter::{named, table};
use crate::parts::{self, Facts, Tone, cells};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::time;
use crate::visit::Visit;
use crate::words::t;

routes! {
    Page "/ledger" [LedgerProve] list;
    Page "/ledger/checkpoint" [LedgerProve] checkpoint_file;
    Page "/ledger/policy" [LedgerProve] policy_file;
    Page "/ledger/{seq}" [LedgerProve] show;
    Page "/ledger/{seq}/proof" [LedgerProve] proof_file;
}

const PAGE_ROWS: usize = 50;
/// One page with a filter looks through at most so many records.
const LOOKED_MAX: u64 = 5000;
/// So many records are asked for at once.
const STRIDE: u32 = 250;

async fn list(v: &Visit) -> Answer {
    if let Some(seq) = v.optional::<u64>("seq")? {
        return Ok(Reply::redirect(&format!("/ledger/{seq}")));
    }
    let signed = checkpoint(v).await?;
    let head = signed.checkpoint().head();
    let newest = signed.cosignatures().iter().map(|one| one.time().0).max().unwrap_or(0);
    let facts = Facts::new()
        .fact(v.t("已联署", "Cosigned"), html! { (t!(v, "{} 条，{} 方联署，", "{} records, by {} signers, ", parts::count(head.size), signed.cosignatures().len())) (time::at(v, newest)) })
        .fact(v.t("根哈希", "Root"), html! { span.mono { (head.root) } });
    let mut filters = vec![Field::number("seq", v.t("存证号", "Record number"))];
    let mut records = for_auditors(v);
    if v.may(Act::LedgerRecords) {
        let mut acts: Vec<_> = Act::ALL.iter().map(|act| act.name()).collect();
        acts.sort_unstable();
        filters.extend([
            Field::text("actor", v.t("行为人", "Who")),
            Field::choice("act", v.t("行为", "Act"), v.values("act", &acts)),
            Field::check("refused", v.t("只看被拒绝的", "Only refusals")),
        ]);
        records = listed(v).await?;
    }
    Page::new(v.t("存证日志", "Ledger"))
        .action(parts::button(v, "/ledger/checkpoint", v.t("下载校验点", "Download the checkpoint")))
        .action(parts::button(v, "/ledger/policy", v.t("下载验证策略", "Download the policy")))
        .show(html! { .box { (facts) } (form::filters(v, filters)) .box { (records) } })
}

/// The records that fit the filters, the newest first.
async fn listed(v: &Visit) -> Result<Markup, Stop> {
    let size = v.ask(ListRecordsRequest { from_seq: u64::MAX, page_size: 1 }).await?.ledger_size;
    let end = <[u8; 8]>::try_from(&v.page_token()?[..]).map_or(size, u64::from_be_bytes).min(size);
    let (mut rows, mut before) = (Vec::new(), end);
    while before > 0 && end - before < LOOKED_MAX && rows.len() < PAGE_ROWS {
        let mut stretch = stretch(v, before).await?;
        while let Some(record) = stretch.pop().filter(|_| rows.len() < PAGE_ROWS) {
            before = record.seq;
            if record.actor.contains(v.get("actor"))
                && ["", record.act.as_str()].contains(&v.get("act"))
                && !(v.has("refused") && record.result == "done")
            {
                rows.push(row(v, &record));
            }
        }
    }
    let next = if before > 0 { before.to_be_bytes().to_vec() } else { Vec::new() };
    let table =
        table(v, "存证号|时间|行为人|行为|涉及|结果", "Record|When|Who|Act|About|Result").rows(rows).next(v, &next);
    Ok(table.show(v.t("没有符合条件的条目。", "No record fits.")))
}

/// The [`STRIDE`] records before this one, without a hole. A node gives fewer at once where they are large.
async fn stretch(v: &Visit, before: u64) -> Result<Vec<LedgerRecord>, Stop> {
    let (mut records, mut from_seq) = (Vec::new(), before.saturating_sub(STRIDE.into()));
    while from_seq < before {
        let page = v.ask(ListRecordsRequest { from_seq, page_size: STRIDE }).await?.records;
        if page.is_empty() || page.iter().zip(from_seq..).any(|(record, seq)| record.seq != seq) {
            return Err(ClientError::Protocol { detail: msg!("ledger-records-missing-from", record = from_seq) }.into());
        }
        from_seq += page.len() as u64;
        records.extend(page.into_iter().filter(|record| record.seq < before));
    }
    Ok(records)
}

fn row(v: &Visit, record: &LedgerRecord) -> Vec<Markup> {
    let names = ["file_name", "case", "hold", "activity", "device", "principal", "request", "batch", "profile", "unit"];
    let about = names.into_iter().find_map(|name| Some(v.fact(name, record.facts.get(name)?, &record.facts_typed)));
    cells![
        parts::link(v, &format!("/ledger/{}", record.seq), &parts::count(record.seq)),
        time::at(v, record.wall_unix_ms),
        actor(v, record),
        v.value("act", &record.act),
        about.map(|(name, value)| v.lang.pair(name, value)).unwrap_or_default(),
        result(v, record),
    ]
}

async fn show(v: &Visit) -> Answer {
    let seq: u64 = v.parse("seq")?;
    let is_cosigned = seq < checkpoint(v).await?.checkpoint().head().size;
    let mut content = for_auditors(v);
    if v.may(Act::LedgerRecords) {
        let record = v.ask(ListRecordsRequest { from_seq: seq, page_size: 1 }).await?.records.pop();
        content = told(v, &record.ok_or_else(|| Refusal::not_found(msg!("the-ledger-record", record = seq)))?);
    }
    Page::new(t!(v, "存证 {}", "Record {}", parts::count(seq))).crumb("/ledger", v.t("存证日志", "Ledger")).show(html! { .split {
        .box { (content) }
        (parts::section(v.t("证明", "Proof"), html! { @if is_cosigned {
            p { (v.t(
                "证明文件表明这一条目在联署过的日志之中，不含个人信息。它采用公开的 C2SP tlog-proof 格式，第三方可凭另行取得的验证策略核验。",
                "The file shows that this record is in the cosigned ledger, and holds no personal data. Its format is the public C2SP tlog-proof: others check it with a policy that they got elsewhere.",
            )) }
            .buttons { (parts::main_button(v, &format!("/ledger/{seq}/proof"), v.t("下载证明", "Download the proof"))) }
        } @else {
            p { (v.t("最新的校验点还不包括这个存证号。新的条目请稍后再看。", "The newest checkpoint does not reach this number. If the record is new, look again in a moment.")) }
        } }))
    } })
}

fn told(v: &Visit, record: &LedgerRecord) -> Markup {
    let mut facts = Facts::new()
        .fact(v.t("行为", "Act"), html! { (v.value("act", &record.act)) " " (result(v, record)) })
        .fact(v.t("行为人", "Who"), actor(v, record))
        .fact(
            v.t("时间", "When"),
            if record.wall_unix_ms == 0 { String::new() } else { time::full(record.wall_unix_ms) },
        )
        .fact(v.t("条款", "Rule"), &record.rule);
    for (name, value) in &record.facts {
        let (words, text) = v.fact(name, value, &record.facts_typed);
        facts = facts.fact(
            &words,
            match name.as_str() {
                "items" => html! { .stack { @for id in value.split(' ') { .mono { (named(v, "items", id)) } } } },
                _ => parts::typed(&text),
            },
        );
    }
    facts.render()
}

async fn checkpoint(v: &Visit) -> Result<SignedCheckpoint, Stop> {
    let note = v.ask(FetchCheckpointRequest {}).await?.checkpoint;
    SignedCheckpoint::parse_canonical(&note).map_err(|error| ClientError::Protocol { detail: argument!(error) }.into())
}

async fn checkpoint_file(v: &Visit) -> Answer {
    let signed = checkpoint(v).await?;
    Ok(Reply::download(
        &format!("{}.checkpoint", signed.checkpoint().head().size),
        "application/octet-stream",
        signed.to_bytes(),
    ))
}

async fn policy_file(v: &Visit) -> Answer {
    let file = v.ask(FetchPolicyRequest::default()).await?.policy;
    Ok(Reply::download("policy.tlog-policy", "application/octet-stream", file))
}

async fn proof_file(v: &Visit) -> Answer {
    let seq: u64 = v.parse("seq")?;
    let file = v.ask(ProveInclusionRequest { seq }).await?.tlog_proof;
    Ok(Reply::download(&format!("{seq}.tlog-proof"), "application/octet-stream", file))
}

fn actor<'a>(v: &Visit, record: &'a LedgerRecord) -> &'a str {
    if record.actor.is_empty() { v.t("（系统）", "(the cluster)") } else { &record.actor }
}

fn result(v: &Visit, record: &LedgerRecord) -> Markup {
    parts::tag(if record.result == "done" { Tone::Plain } else { Tone::Amber }, v.value("result", &record.result))
}

fn for_auditors(v: &Visit) -> Markup {
    html! { p.empty { (v.t(
        "条目的内容涉及人员和地点，只有审计员可以在这里查看。您可以按存证号下载证明。",
        "Records name people and places, so only auditors read them here. You can download the proof of each by its number.",
    )) } }
}
