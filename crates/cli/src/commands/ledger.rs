//! `strongroom ledger`: for auditors. What is shown was verified first, where the context names a policy.

mod digest;
mod export;
mod recompute;

use std::path::{Path, PathBuf};

use clap::Subcommand;
use serde_json::json;
use strongroom_client::Failure;
use strongroom_custody::{Fact, PartlyKnownRecord};
use strongroom_engine::succession::{self, SuccessionError};
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::{columns, facts, fields, keys, text_file};
use strongroom_ledger::SignedCheckpoint;
use strongroom_proto::ledger::{FetchPolicyRequest, LedgerRecord, ListRecordsRequest, ProveConsistencyRequest};
use strongroom_proto::request;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown;
use strongroom_types::{Message, RecordSeq, msg, with_causes};
use strongroom_verify::auditor::{Auditor, check_record_matches_leaf, parse_policy};

#[derive(Debug, Subcommand)]
pub(crate) enum Ledger {
    Checkpoint {
        #[arg(long, value_name = "FILE")]
        since: Option<PathBuf>,
        #[arg(long, value_name = "FILE")]
        to: Option<PathBuf>,
    },
    Records {
        #[arg(long, default_value_t = 0, value_name = "SEQ", value_parser = parse::parse_record_number)]
        from: u64,
        #[arg(long, default_value_t = 100, value_name = "COUNT")]
        limit: usize,
    },
    Prove {
        #[arg(value_parser = parse::parse_record_number)]
        seq: u64,
        #[arg(long, value_name = "FILE")]
        to: Option<PathBuf>,
    },
    Consistency {
        #[arg(value_name = "COUNT")]
        old_size: u64,
        #[arg(value_name = "COUNT")]
        new_size: u64,
    },
    Policy {
        #[arg(long)]
        history: bool,
    },
    #[command(subcommand)]
    Digest(digest::Digest),
    Export {
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
    },
    Rows {
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
    },
    Recompute(recompute::Recompute),
}

impl Ledger {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        if let Self::Recompute(command) = self {
            return command.run(globals);
        }
        let context = globals.load_context()?;
        let auditor = Auditor::connect(&context, globals.choose_identity(&context, UsualRole::Auditor))?;
        match self {
            Self::Checkpoint { since, to } => {
                show_newest_checkpoint(globals, &auditor, since.as_deref(), to.as_deref()).await
            }
            Self::Records { from, limit } => print_verified_records(globals, &auditor, from, limit).await,
            Self::Prove { seq, to } => prove_record_inclusion(globals, &auditor, RecordSeq(seq), to.as_deref()).await,
            Self::Consistency { old_size, new_size } => {
                let proof =
                    auditor.fetch_consistency_proof(ProveConsistencyRequest { old_size, new_size }).await?.to_string();
                globals
                    .output()
                    .print_json_or_text(&json!({ "proof": proof }), |page| page.write_line(proof.trim_end()))
            }
            Self::Policy { history: false } => print_and_compare_policy(globals, &auditor).await,
            Self::Policy { history: true } => print_policy_history(globals, &auditor).await,
            Self::Digest(command) => command.run(globals, &auditor).await,
            Self::Export { to } => export::export_records(globals, &auditor, &to).await,
            Self::Rows { to } => export::export_retention_rows(globals, &auditor, &to).await,
            Self::Recompute(_) => unreachable!("it was done above, without an auditor"),
        }
    }
}

async fn show_newest_checkpoint(
    globals: &Globals,
    auditor: &Auditor,
    since: Option<&Path>,
    to: Option<&Path>,
) -> Result<(), Failure> {
    let (note, verified) = auditor.fetch_verified_checkpoint().await?;
    let head = verified.head();
    let mut since_size = None;
    if let Some(path) = since {
        let older = text_file::read(path).map(String::into_bytes).map_err(Failure::file_error_mapper("read", path))?;
        let older = SignedCheckpoint::parse_canonical(&older).map_err(|error| {
            Failure::from_operation_and_cause(msg!("path-unreadable", path = path.display()), with_causes!(error))
        })?;
        // Former voters or keys may have signed it. If the ledger begins with it, today's signatures vouch for it too.
        let older = older.checkpoint();
        if older.origin() != verified.origin() {
            return Err(Failure::failed(msg!("checkpoint-file-wrong-cluster", path = path.display())));
        }
        auditor.fetch_and_verify_consistency(older.head(), head).await?;
        since_size = Some(older.head().size);
    }
    if let Some(path) = to {
        std::fs::write(path, &note).map_err(Failure::file_error_mapper("write", path))?;
    }
    let text = String::from_utf8_lossy(&note);

    let json = keys![
        origin: verified.origin().as_str(), size: head.size, root: cell::text(head.root),
        cosigned_by: crate::proofs::cosigners_cell(&verified), policy: cell::text(verified.policy_fingerprint()), trust: auditor.trust_level_name(),
        consistent_since: since_size, note: *text,
    ]
    .to_json();
    let output = globals.output();
    output.print_json_or_text(&json, |page| {
        page.write_line(text.trim_end());
        page.write_line("");
        let render = |message| output.lang.render(&message);
        let trust = render(Message::term(auditor.trust_level_name()));
        let suffix = render(msg!("label-trust-policy-suffix"));
        let remark = output.lang.in_brackets(format!("{trust}{suffix} {}", verified.policy_fingerprint()));
        page.write_line(render(msg!("label-checkpoint-verified")) + &remark);
        if let Some(size) = since_size {
            let says = output.lang.render(&msg!("ledger-extends-older-checkpoint"));
            page.write_line(format!("{says} {size}"));
        }
    })
}

async fn print_verified_records(globals: &Globals, auditor: &Auditor, from: u64, limit: usize) -> Result<(), Failure> {
    let mut records: Vec<LedgerRecord> = Vec::new();
    let mut from_seq = from;
    // One more than is shown says whether there are more.
    while records.len() <= limit {
        let page_size = u32::try_from((limit - records.len()).saturating_add(1).min(500)).unwrap_or(500);
        let page = auditor.client.ask(ListRecordsRequest { from_seq, page_size }).await?.records;
        let Some(last) = page.last() else { break };
        from_seq = last.seq + 1;
        for record in &page {
            check_record_matches_leaf(record)?;
        }
        records.extend(page);
    }
    shown::warn_if_list_cut(globals, records.len() > limit);
    records.truncate(limit);
    let columns = columns![it: LedgerRecord;
        seq: Cell::Record(it.seq), when: cell::time(it.wall_unix_ms), actor, act: cell::code("act", &it.act),
        result: cell::code("result", &it.result), rule, facts: facts::record_facts_cell(&it.facts, &it.facts_typed),
    ];
    globals.output().print_rows(&records, &columns)
}

async fn prove_record_inclusion(
    globals: &Globals,
    auditor: &Auditor,
    seq: RecordSeq,
    to: Option<&Path>,
) -> Result<(), Failure> {
    let (leaf, text, checkpoint) = auditor.fetch_and_verify_inclusion(seq).await?;
    if let Some(path) = to {
        std::fs::write(path, &text).map_err(Failure::file_error_mapper("write", path))?;
    }
    let json = json!({
        "seq": seq.0,
        "clock": leaf.clock.to_string(),
        "leaf_hash": leaf.hash().to_string(),
        "checkpoint_size": checkpoint.head().size,
        "root": checkpoint.head().root.to_string(),
        "trust": auditor.trust_level_name(),
        "policy": checkpoint.policy_fingerprint().to_string(),
        "tlog_proof": text,
    });
    let output = globals.output();
    output.print_json_or_text(&json, |page| {
        page.write_line(text.trim_end());
        page.write_line("");
        page.write_line(format!(
            "{} #{} / {}{}",
            output.lang.render(&msg!("record-inclusion-verified")),
            seq.0,
            checkpoint.head().size,
            output.lang.in_brackets(output.lang.render(&Message::term(auditor.trust_level_name())))
        ));
    })
}

/// Prints the policies only if each follows from the one before, and both ends are tied to the context's.
async fn print_policy_history(globals: &Globals, auditor: &Auditor) -> Result<(), Failure> {
    let told = auditor.client.ask(FetchPolicyRequest { history: true }).await?;
    let first = parse_policy(&told.first_policy)?;
    // From a first policy of its own, a node could prove any record.
    let begins_at_own = auditor.policy.as_ref().is_none_or(|own| *own == first);
    let policies = succession::verify_history(first, &told.successions).map_err(|error| {
        let is_too_old = begins_at_own && matches!(error, SuccessionError::UnknownAct(_));
        let message = msg!("policy-history-unproved").with_cause(with_causes!(error));
        if is_too_old { Failure::too_old(message) } else { Failure::failed(message) }
    })?;
    match auditor.policy.as_ref().map(|own| policies.iter().position(|policy| policy == own)) {
        None | Some(Some(0)) => {}
        Some(None) => {
            return Err(Failure::failed(msg!("policy-differs-from-context")).or_hint(msg!("hint-fetch-new-policy")));
        }
        // Anybody can put a policy of their own before a chain, but the ledger's first record names the true one.
        Some(Some(_)) => {
            let newest = Auditor { client: auditor.client.clone(), policy: policies.last().cloned() };
            let (leaf, ..) = newest.fetch_and_verify_inclusion(RecordSeq(0)).await?;
            let request = request!(ListRecordsRequest { page_size: 1 });
            let first = auditor.client.ask(request).await?.records.into_iter().next().unwrap_or_default();
            let record = PartlyKnownRecord::from_bytes(&first.record).and_then(PartlyKnownRecord::into_known).ok();
            let named = record.as_ref().and_then(|record| record.fact_as_bytes(Fact::Policy));
            if check_record_matches_leaf(&first)? != leaf || named != Some(policies[0].fingerprint().as_bytes()) {
                return Err(Failure::failed(msg!("policy-history-unproved")));
            }
        }
    }
    let history = policies.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n");
    let fingerprints: Vec<_> = policies.iter().map(|policy| policy.fingerprint().to_string()).collect();
    let output = globals.output();
    output.print_json_or_text(&json!({ "fingerprints": fingerprints, "history": history }), |page| {
        page.write_line(history.trim_end())
    })?;
    output.warn(msg!("policy-history-fingerprints", fingerprints = fingerprints.join("\n")));
    crate::proofs::require_fully_explained(&succession::unknown_record_parts(&told.successions))
}

async fn print_and_compare_policy(globals: &Globals, auditor: &Auditor) -> Result<(), Failure> {
    let told = parse_policy(&auditor.client.ask(FetchPolicyRequest::default()).await?.policy)?;
    let same = auditor.policy.as_ref().map(|own| *own == told);
    let json = json!({
        "fingerprint": told.fingerprint().to_string(),
        "origin": told.origin().as_str(),
        "voters": told.voters().iter().map(ToString::to_string).collect::<Vec<_>>(),
        "majority": told.majority(),
        "same_as_context": same,
        "tlog_policy": told.to_string(),
    });
    let output = globals.output();
    output.print_json_or_text(&json, |page| {
        page.write_line(told.to_string().trim_end());
        page.write_line("");
        page.write_fields(fields![fingerprint: cell::text(told.fingerprint())]);
        page.write_message(match same {
            Some(true) => msg!("policy-comparison-same"),
            Some(false) => msg!("policy-comparison-different"),
            None => msg!("policy-comparison-unavailable"),
        });
    })?;
    if same == Some(false) {
        return Err(Failure::failed(msg!("policy-differs-from-context")).or_hint(msg!("hint-fetch-new-policy")));
    }
    Ok(())
}
