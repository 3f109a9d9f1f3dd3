//! 存证日志: records, the checkpoint, and the files that prove them. No page says that something was verified: whoever
//! doubts the cluster has no reason to believe its console, and checks the files elsewhere.

use maud::{Html, ToHtml as _, html};
use strongroom_client::ClientError;
use strongroom_ledger::SignedCheckpoint;
use strongroom_profile::act::Act;
use strongroom_proto::ledger::{
    FetchCheckpointRequest, FetchPolicyRequest, LedgerRecord, ListRecordsRequest, ProveInclusionRequest,
};
use strongroom_types::{Refusal, argument, msg};

use crate::form::{self, Field};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{link_by_id, table_with_translated_heads};
use crate::parts::{self, Facts, Tone, cells};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::time;
use crate::words::t;

routes! {
    Page "/ledger" [LedgerProve] show_checkpoint_and_records;
    Page "/ledger/checkpoint" [LedgerProve] download_checkpoint;
    Page "/ledger/policy" [LedgerProve] download_policy;
    Page "/ledger/{seq}" [LedgerProve] show_record;
    Page "/ledger/{seq}/proof" [LedgerProve] download_inclusion_proof;
}

const PAGE_ROWS: usize = 50;
/// One page with a filter looks through at most so many records.
const LOOKED_MAX: u64 = 5000;
/// So many records are asked for at once.
const STRIDE: u32 = 250;

async fn show_checkpoint_and_records(v: &PageRequest) -> Answer {
    if let Some(seq) = v.parse_optional_param::<u64>("seq")? {
        return Ok(Reply::redirect(&format!("/ledger/{seq}")));
    }
    let signed = fetch_checkpoint(v).await?;
    let head = signed.checkpoint().head();
    let newest = signed.cosignatures().iter().map(|one| one.time().0).max().unwrap_or(0);
    let facts = Facts::new()
        .with_fact(v.translate("ledger-cosigned"), html! { (t!(v, "ledger-records-by-signers", records = parts::format_count(head.size), count = signed.cosignatures().len())) (time::short_time_html(v, newest)) })
        .with_fact(v.translate("ledger-root"), html! { span.mono { (head.root) } });
    let mut filters = vec![Field::number("seq", v.translate("ledger-record-number"))];
    let mut records = auditors_only_note(v);
    if v.has_role_for_act(Act::LedgerRecords) {
        let mut acts: Vec<_> = Act::ALL.iter().map(|act| act.name()).collect();
        acts.sort_unstable();
        filters.extend([
            Field::text("actor", v.translate("ui-who")),
            Field::dropdown("act", v.translate("ledger-act"), v.code_choices("act", &acts)),
            Field::checkbox("refused", v.translate("ledger-only-refusals")),
        ]);
        records = fetch_matching_records_html(v).await?;
    }
    Page::new(v.translate("ui-ledger"))
        .with_actions(parts::secondary_button(v, "/ledger/checkpoint", v.translate("ledger-download-checkpoint")))
        .with_actions(parts::secondary_button(v, "/ledger/policy", v.translate("ledger-download-policy")))
        .into_answer(html! { .box { (facts) } (form::filter_row(v, filters)) .box { (records) } })
}

/// The records that fit the filters, the newest first.
async fn fetch_matching_records_html(v: &PageRequest) -> Result<Html, Stop> {
    let size = v.call_cluster(ListRecordsRequest { from_seq: u64::MAX, page_size: 1 }).await?.ledger_size;
    let end = <[u8; 8]>::try_from(&v.parse_page_token()?[..]).map_or(size, u64::from_be_bytes).min(size);
    let mut rows = Vec::new();
    let mut before = end;
    while before > 0 && end - before < LOOKED_MAX && rows.len() < PAGE_ROWS {
        let mut stretch = fetch_records_before(v, before).await?;
        while let Some(record) = stretch.pop()
            && rows.len() < PAGE_ROWS
        {
            before = record.seq;
            if record.actor.contains(v.param("actor"))
                && ["", record.act.as_str()].contains(&v.param("act"))
                && !(v.has_param("refused") && record.was_carried_out())
            {
                rows.push(record_cells(v, &record));
            }
        }
    }
    let next = if before > 0 { before.to_be_bytes().to_vec() } else { Vec::new() };
    let table = table_with_translated_heads(v, "ledger-heads").with_rows(rows).with_page_links(v, &next);
    Ok(table.into_html(v.translate("ledger-no-record-fits")))
}

/// The [`STRIDE`] records before this one, without a hole. A node gives fewer at once where they are large.
async fn fetch_records_before(v: &PageRequest, before: u64) -> Result<Vec<LedgerRecord>, Stop> {
    let mut records = Vec::new();
    let mut from_seq = before.saturating_sub(STRIDE.into());
    while from_seq < before {
        let page = v.call_cluster(ListRecordsRequest { from_seq, page_size: STRIDE }).await?.records;
        if page.is_empty() || page.iter().zip(from_seq..).any(|(record, seq)| record.seq != seq) {
            return Err(ClientError::Protocol { detail: msg!("ledger-records-missing-from", record = from_seq) }.into());
        }
        from_seq += page.len() as u64;
        records.extend(page.into_iter().filter(|record| record.seq < before));
    }
    Ok(records)
}

fn record_cells(v: &PageRequest, record: &LedgerRecord) -> Vec<Html> {
    let names = ["file_name", "case", "hold", "activity", "device", "principal", "request", "batch", "profile", "unit"];
    let about =
        names.into_iter().find_map(|name| Some(v.translate_fact(name, record.facts.get(name)?, &record.facts_typed)));
    cells![
        parts::link_if_allowed(v, &format!("/ledger/{}", record.seq), &parts::format_count(record.seq)),
        time::short_time_html(v, record.wall_unix_ms),
        actor_name(v, record),
        v.translate_code("act", &record.act),
        about.map(|(name, value)| v.lang.join_with_colon(name, value)).unwrap_or_default(),
        result_tag(v, record),
    ]
}

async fn show_record(v: &PageRequest) -> Answer {
    let seq: u64 = v.parse_param("seq")?;
    let is_cosigned = seq < fetch_checkpoint(v).await?.checkpoint().head().size;
    let mut content = auditors_only_note(v);
    if v.has_role_for_act(Act::LedgerRecords) {
        let record = v.call_cluster(ListRecordsRequest { from_seq: seq, page_size: 1 }).await?.records.pop();
        content = record_html(v, &record.ok_or_else(|| Refusal::not_found(msg!("the-ledger-record", record = seq)))?);
    }
    Page::new(t!(v, "ledger-record", record = parts::format_count(seq))).with_breadcrumb("/ledger", v.translate("ui-ledger")).into_answer(
        html! { .split {
            .box { (content) }
            (parts::section_html(v.translate("ledger-proof"), html! { @if is_cosigned {
                p { (v.translate("ledger-proof-help")) }
                .buttons { (parts::main_button(v, &format!("/ledger/{seq}/proof"), v.translate("ledger-download-proof"))) }
            } @else {
                p { (v.translate("ledger-beyond-checkpoint")) }
            } }))
        } },
    )
}

fn record_html(v: &PageRequest, record: &LedgerRecord) -> Html {
    let mut facts = Facts::new()
        .with_fact(
            v.translate("ledger-act"),
            html! { (v.translate_code("act", &record.act)) " " (result_tag(v, record)) },
        )
        .with_fact(v.translate("ui-who"), actor_name(v, record))
        .with_fact(
            v.translate("ui-when"),
            if record.wall_unix_ms == 0 { String::new() } else { time::format_date_time(record.wall_unix_ms) },
        )
        .with_fact(v.translate("ledger-rule"), &record.rule);
    for (name, value) in &record.facts {
        let (words, text) = v.translate_fact(name, value, &record.facts_typed);
        facts = facts.with_fact(
            &words,
            match name.as_str() {
                "items" => html! { .stack { @for id in value.split(' ') { .mono { (link_by_id(v, "items", id)) } } } },
                _ => parts::user_text_html(&text),
            },
        );
    }
    facts.to_html()
}

async fn fetch_checkpoint(v: &PageRequest) -> Result<SignedCheckpoint, Stop> {
    let note = v.call_cluster(FetchCheckpointRequest {}).await?.checkpoint;
    SignedCheckpoint::parse_canonical(&note).map_err(|error| ClientError::Protocol { detail: argument!(error) }.into())
}

async fn download_checkpoint(v: &PageRequest) -> Answer {
    let signed = fetch_checkpoint(v).await?;
    Ok(Reply::download(
        &format!("{}.checkpoint", signed.checkpoint().head().size),
        "application/octet-stream",
        signed.to_bytes(),
    ))
}

async fn download_policy(v: &PageRequest) -> Answer {
    let file = v.call_cluster(FetchPolicyRequest::default()).await?.policy;
    Ok(Reply::download("policy.tlog-policy", "application/octet-stream", file))
}

async fn download_inclusion_proof(v: &PageRequest) -> Answer {
    let seq: u64 = v.parse_param("seq")?;
    let file = v.call_cluster(ProveInclusionRequest { seq }).await?.tlog_proof;
    Ok(Reply::download(&format!("{seq}.tlog-proof"), "application/octet-stream", file))
}

fn actor_name<'a>(v: &PageRequest, record: &'a LedgerRecord) -> &'a str {
    if record.actor.is_empty() { v.translate("ledger-cluster") } else { &record.actor }
}

fn result_tag(v: &PageRequest, record: &LedgerRecord) -> Html {
    parts::tag_html(
        if record.was_carried_out() { Tone::Plain } else { Tone::Amber },
        v.translate_code("result", &record.result),
    )
}

fn auditors_only_note(v: &PageRequest) -> Html {
    html! { p.empty { (v.translate("ledger-auditors-only")) } }
}
