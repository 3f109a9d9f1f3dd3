//! `strongroom verify`: packages, receipts and their files, proofs, and copied-out folders. Needs no server and no network.
//!
//! What it proves starts at the station: from docking on. Of what happened between recording and docking it says nothing.

mod package;

use std::path::PathBuf;

use clap::Args;
use serde_json::{Value, json};
use strongroom_client::Failure;
use strongroom_engine::receipt::CustodyRecords;
use strongroom_i18n::table::Page;
use strongroom_i18n::units::size;
use strongroom_i18n::visible_line;
use strongroom_net::tls::TlsTime;
use strongroom_package::{CertificateVerdict, ReceiptVerdict, RemovalVerdict, Trust};
use strongroom_terminal::output::Output;
use strongroom_terminal::session::Globals;
use strongroom_types::{ItemDigest, ItemId, Joint, Message, PrincipalId, RecordSeq, Sha256Digest, UnixMillis, msg};
use strongroom_verify::paths::{Certified, Checked, Found, Verification};
use strongroom_verify::{receipts, times};

use crate::proofs::cosigned_json;
use crate::station::StationFolder;

/// How many findings of one package are printed. JSON has all.
const FINDINGS_SHOWN: usize = 20;

#[derive(Debug, Args)]
pub(crate) struct Verify {
    #[arg(required = true, value_name = "PATH")]
    paths: Vec<PathBuf>,
    #[arg(long, value_name = "DIR")]
    receipts: Option<PathBuf>,
    #[command(flatten)]
    state: StationFolder,
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
    #[arg(long, value_name = "DIGITS")]
    fingerprint: Option<String>,
    #[arg(long, value_name = "DIGITS")]
    digest: Vec<String>,
    #[arg(long, value_name = "FILE")]
    checkpoint: Option<PathBuf>,
    #[arg(long, value_name = "FILE", requires = "checkpoint")]
    consistency: Vec<PathBuf>,
    #[arg(long, value_name = "FILE")]
    authority_certificate: Option<PathBuf>,
}

impl Verify {
    /// Does it. Everything is looked at, also after something was found wrong.
    pub(crate) fn run(self, globals: &Globals) -> Result<(), Failure> {
        let policy = match (&self.policy, &globals.context) {
            (Some(path), _) => Some(receipts::read_policy(path)?),
            (None, Some(_)) => receipts::policy_of(&globals.context()?)?,
            (None, None) => None,
        };
        let receipts = self.receipts.clone().or_else(|| Some(self.state.station().ok()?.receipts()));
        let output = globals.output();
        let Self { paths, fingerprint, digest: digests, checkpoint, consistency, authority_certificate, .. } = self;
        let asked = Verification {
            paths,
            policy,
            receipts,
            fingerprint,
            digests,
            checkpoint,
            consistency,
            authority_certificate,
        };
        let all = asked.run(&output, &CustodyRecords)?;
        let bad = all.iter().filter(|checked| checked.outcome.is_err()).count();
        let remarks = times::remarks(&all, TlsTime::system().now());
        let with_remarks = |(checked, remarks): (_, &Vec<_>)| {
            let mut json = json(checked);
            json["time_remarks"] = remarks.iter().map(Message::english).collect();
            json
        };
        output.show(&all.iter().zip(&remarks).map(with_remarks).collect(), |page| {
            // Of one everything is told; of many which they are, and how many.
            for (checked, remarks) in all.iter().zip(&remarks) {
                show(checked, page, output, all.len() == 1);
                remarks.iter().for_each(|remark| page.line(format!("! {}", output.render(remark))));
            }
            if all.len() > 1 {
                let (good, bad) = (all.len() - bad, bad);
                page.line(output.lang.render(&msg!("verify-summary-counts", verified = good, failed = bad)));
            }
            if bad == 0 && asked.checkpoint.is_some() {
                page.print(msg!("checkpoint-same-ledger"));
            }
            let (packages, others): (Vec<&Checked>, Vec<&Checked>) =
                all.iter().partition(|checked| matches!(checked.outcome, Ok(Found::Package(_))));
            if packages.iter().any(|checked| !asked.paths.contains(&checked.path)) {
                page.line(output.render(&msg!("verify-adjacent-files-unchecked")));
            }
            if !packages.is_empty() && asked.digests.is_empty() {
                page.line(output.render(&msg!("hint-pass-package-digest")));
            }
            if packages.into_iter().any(Checked::is_self_consistent) {
                page.line(output.render(&msg!("verify-origin-needs-fingerprint")));
            }
            if others.into_iter().any(Checked::is_self_consistent) {
                page.line(output.render(&msg!("verify-origin-needs-policy")));
            }
            page.line(output.render(&msg!("verify-proof-starts-at-docking")));
        })?;
        if bad == 0 {
            Ok(())
        } else {
            Err(Failure::failed(msg!("verify-failure-count", count = bad, total = all.len())))
        }
    }
}

fn show(checked: &Checked, page: &mut Page, output: Output, whole: bool) {
    let (path, lang) = (visible_line(&checked.path.display().to_string()), output.lang);
    match &checked.outcome {
        Ok(Found::Receipt(verdict)) if !whole => {
            let trust = match verdict.trust {
                Trust::Trusted { .. } => output.render(&msg!("label-trusted")),
                Trust::SelfConsistent { .. } => output.render(&msg!("label-self-consistent-only")),
            };
            page.line(format!("✓ {path}  {}  {trust}", verdict.facts.item));
        }
        Ok(Found::Receipt(verdict)) => {
            let file = match verdict.file {
                Some(_) => output.render(&msg!("verify-original-matches")),
                None => output.render(&msg!("verify-receipt-without-file")),
            };
            page.line(lang.pair(format!("✓ {path}"), file));
            receipt_facts(page, verdict);
            page.line(receipts::trust_text(output.lang, verdict.trust));
            page.line("");
        }
        Ok(Found::Certificate(certified)) => {
            let is_whole = certified.verdict.lost == 0
                && certified.verdict.backups.is_none()
                && certified.verdict.holders.have_erased()
                && certified.verdict.archives.holding.is_none();
            let told = output.render(&if is_whole {
                msg!("verify-disposal-complete")
            } else {
                msg!("verify-disposal-partial")
            });
            page.line(lang.pair(format!("✓ {path}"), told));
            certificate_facts(page, &certified.verdict);
            page.line(receipts::trust_text(output.lang, certified.trust));
            page.line("");
        }
        Ok(Found::Removal(certified)) => {
            let verdict = &certified.verdict;
            let told = output.render(&if verdict.lost == 0
                && verdict.archives.holding.is_none()
                && verdict.holders.have_erased()
            {
                msg!("verify-removal-complete")
            } else {
                msg!("verify-removal-partial")
            });
            page.line(lang.pair(format!("✓ {path}"), told));
            removal_facts(page, output, verdict);
            page.line(receipts::trust_text(output.lang, certified.trust));
            page.line("");
        }
        Ok(Found::Package(report)) => {
            let told = output.render(&msg!("verify-package-intact"));
            page.line(lang.pair(format!("✓ {path}"), told));
            package::show(page, output, report);
            page.line(receipts::trust_text(lang, report.trust));
            page.line("");
        }
        Ok(Found::Inclusion(seq, checkpoint)) => {
            let message = msg!("verify-record-content-absent", record = seq);
            page.line(lang.pair(format!("✓ {path}"), lang.render(&message)));
            page.line(receipts::trust_text(lang, Trust::Trusted { policy: checkpoint.policy(), voter_changes: 0 }));
        }
        Ok(Found::Sums(count)) => {
            page.line(format!("✓ {}", output.render(&msg!("verify-files-as-listed", path, count))));
        }
        Err(failure) => page.line(format!("✗ {}", failure.clone().shortened(FINDINGS_SHOWN).render(lang).trim_end())),
    }
}

fn receipt_facts(page: &mut Page, verdict: &ReceiptVerdict) {
    let facts = &verdict.facts;
    let lang = page.lang();
    let cosigners = Joint::Comma.of(verdict.checkpoint.cosigned_by().iter().map(|by| {
        let name = by.name.as_str().rsplit('/').next().unwrap_or_default();
        format!("{name} {}", lang.value("when", &by.time.to_string()))
    }));
    let (from, method, tool) =
        facts.derived.clone().map(|(from, method, tool)| (from.to_string(), method, tool)).unwrap_or_default();
    page.facts(&[
        ("item", facts.item.to_string()),
        ("file", facts.file_name.clone()),
        ("derived from", from),
        ("method", method),
        ("tool", tool),
        ("size", size(facts.size_bytes)),
        ("blake3", facts.blake3.to_string()),
        ("sha256", facts.sha256.to_string()),
        ("sealed at", facts.sealed_at.to_string()),
        ("device", facts.device.to_string()),
        ("unit", facts.unit.to_string()),
        ("record", verdict.seq.to_string()),
        ("checkpoint", verdict.checkpoint.head().size.to_string()),
        ("cosigned by", lang.render(&cosigners)),
        ("cluster", facts.cluster.to_string()),
        ("trial", if facts.trial { "yes".to_owned() } else { String::new() }),
    ]);
}

fn certificate_facts(page: &mut Page, verdict: &CertificateVerdict) {
    page.facts(&[
        ("batch", verdict.batch.to_string()),
        ("items disposed of", verdict.disposed.to_string()),
        ("items that dropped out", verdict.dropped.to_string()),
        ("disks erased", verdict.disks_erased.to_string()),
        ("replicas without keys", verdict.replicas_clean.to_string()),
        ("closed as lost", verdict.lost.to_string()),
        ("archives without keys", verdict.archives.erased.clone().unwrap_or_default()),
        ("archives with keys (at least until)", verdict.archives.holding.clone().unwrap_or_default()),
        ("archives without this decision", verdict.archives.behind.clone().unwrap_or_default()),
        ("holders that erased", verdict.holders.erased.clone().unwrap_or_default()),
        ("holders pending (last report)", verdict.holders.pending.clone().unwrap_or_default()),
        ("holders given up", verdict.holders.closed.clone().unwrap_or_default()),
        ("backups with keys (at least until)", verdict.backups.clone().unwrap_or_default()),
        ("checkpoint", verdict.checkpoint.head().size.to_string()),
        ("cluster", verdict.cluster.to_string()),
    ]);
    for (step, by, at, seq) in &verdict.steps {
        page.print(msg!("verify-step-line", step, person = by, time = at, record = seq.0));
    }
}

fn removal_facts(page: &mut Page, output: strongroom_terminal::output::Output, verdict: &RemovalVerdict) {
    let execution = &verdict.execution;
    page.facts(&[
        ("removal", verdict.removal.to_string()),
        ("carrier", execution.carrier.clone()),
        ("receiving organ", execution.organ.clone()),
        ("receiver", execution.receiver.clone()),
        ("items", execution.items.len().to_string()),
        ("disks erased", verdict.disks_erased.to_string()),
        ("replicas without keys", verdict.replicas_clean.to_string()),
        ("closed as lost", verdict.lost.to_string()),
        ("archives without keys", verdict.archives.erased.clone().unwrap_or_default()),
        ("archives with keys (at least until)", verdict.archives.holding.clone().unwrap_or_default()),
        ("archives without this decision", verdict.archives.behind.clone().unwrap_or_default()),
        ("holders that erased", verdict.holders.erased.clone().unwrap_or_default()),
        ("holders pending (last report)", verdict.holders.pending.clone().unwrap_or_default()),
        ("holders given up", verdict.holders.closed.clone().unwrap_or_default()),
        ("copies", execution.copies.to_string()),
        ("checkpoint", verdict.checkpoint.head().size.to_string()),
        ("cluster", execution.parts.cluster.to_string()),
    ]);
    for (item, _, sha256, _) in &execution.items {
        page.line(format!("  {item} sha256 {sha256}"));
    }
    for item in &verdict.items {
        for one in &item.obligations {
            let until = one.until_unix_ms.map_or_else(|| "never".to_owned(), strongroom_terminal::shown::time);
            let words = output.lang.pick(&one.text_en, &one.text_zh);
            page.line(format!("  {} {}: {words} ({until}, #{})", item.item, one.by, one.record));
        }
    }
    for (step, by, at, seq) in &verdict.steps {
        page.print(msg!("verify-step-line", step, person = by, time = at, record = seq.0));
    }
}

fn removal_json(path: &str, certified: &Certified<RemovalVerdict>) -> Value {
    let (verdict, execution) = (&certified.verdict, &certified.verdict.execution);
    let item = |(item, size_bytes, sha256, blake3): &_| {
        let of = |of: &&strongroom_package::removal::RemovedItem| of.item == *item;
        let follows = verdict.items.iter().find(of).map(|of| json!(of.obligations));
        json!({
            "item": ItemId::to_string(item),
            "size_bytes": u64::clone(size_bytes),
            "sha256": Sha256Digest::to_string(sha256),
            "blake3": ItemDigest::to_string(blake3),
            "obligations": follows,
        })
    };
    let step = |(step, by, at, seq): &(Message, PrincipalId, UnixMillis, RecordSeq)| json!({ "step": step.english(), "by": by.as_str(), "at": at.to_string(), "record": seq.0 });
    json!({
        "path": path,
        "verified": true,
        "kind": "removal-certificate",
        "trust": receipts::trust_name(certified.trust),
        "policy": verdict.checkpoint.policy().to_string(),
        "removal": verdict.removal.to_string(),
        "cluster": execution.parts.cluster.to_string(),
        "carrier": execution.carrier,
        "organ": execution.organ,
        "receiver": execution.receiver,
        "items": execution.items.iter().map(item).collect::<Vec<_>>(),
        "copies": execution.copies,
        "disks_erased": verdict.disks_erased,
        "replicas_clean": verdict.replicas_clean,
        "archives_erased": verdict.archives.erased,
        "archives_holding": verdict.archives.holding,
        "archives_behind": verdict.archives.behind,
        "holders_erased": verdict.holders.erased,
        "holders_pending": verdict.holders.pending,
        "holders_closed": verdict.holders.closed,
        "lost": verdict.lost,
        "steps": verdict.steps.iter().map(step).collect::<Vec<_>>(),
        "checkpoint_size": verdict.checkpoint.head().size,
    })
}

fn json(checked: &Checked) -> Value {
    let path = checked.path.display().to_string();
    match &checked.outcome {
        Ok(Found::Receipt(verdict)) => {
            let facts = &verdict.facts;
            json!({
                "path": path,
                "verified": true,
                "kind": "receipt",
                "file": verdict.file.is_some(),
                "trust": receipts::trust_name(verdict.trust),
                "policy": verdict.checkpoint.policy().to_string(),
                "item": facts.item.to_string(),
                "file_name": facts.file_name,
                "size_bytes": facts.size_bytes,
                "blake3": facts.blake3.to_string(),
                "sha256": facts.sha256.to_string(),
                "sealed_at": facts.sealed_at.to_string(),
                "device": facts.device.as_str(),
                "derived_from": facts.derived.as_ref().map(|(from, ..)| from.to_string()),
                "unit": facts.unit.as_str(),
                "cluster": facts.cluster.to_string(),
                "trial": facts.trial,
                "record": verdict.seq.0,
                "checkpoint_size": verdict.checkpoint.head().size,
                "cosigned_by": cosigned_json(&verdict.checkpoint),
            })
        }
        Ok(Found::Certificate(certified)) => {
            let verdict = &certified.verdict;
            let steps: Vec<_> = verdict
                .steps
                .iter()
                .map(|(step, by, at, seq)| {
                    json!({ "step": step.english(), "by": by.as_str(), "at": at.to_string(), "record": seq.0 })
                })
                .collect();
            json!({
                    "path": path,
                    "verified": true,
                    "kind": "certificate",
                    "trust": receipts::trust_name(certified.trust),
                    "policy": verdict.checkpoint.policy().to_string(),
                    "batch": verdict.batch.to_string(),
                    "cluster": verdict.cluster.to_string(),
                    "disposed": verdict.disposed,
                    "dropped": verdict.dropped,
                    "disks_erased": verdict.disks_erased,
                    "replicas_clean": verdict.replicas_clean,
            "archives_erased": verdict.archives.erased,
            "archives_holding": verdict.archives.holding,
            "archives_behind": verdict.archives.behind,
            "holders_erased": verdict.holders.erased,
            "holders_pending": verdict.holders.pending,
            "holders_closed": verdict.holders.closed,
                    "lost": verdict.lost,
                    "backups": verdict.backups,
                    "steps": steps,
                    "checkpoint_size": verdict.checkpoint.head().size,
                })
        }
        Ok(Found::Removal(certified)) => removal_json(&path, certified),
        Ok(Found::Package(report)) => package::json(&path, report),
        Ok(Found::Inclusion(seq, checkpoint)) => json!({
            "path": path,
            "verified": true,
            "kind": "tlog-proof",
            "trust": "trusted",
            "record": seq.0,
            "checkpoint_size": checkpoint.head().size,
            "cosigned_by": cosigned_json(checkpoint),
        }),
        Ok(Found::Sums(count)) => json!({ "path": path, "verified": true, "kind": "sums", "files": count }),
        Err(failure) => json!({ "path": path, "verified": false, "error": failure.message().english() }),
    }
}
