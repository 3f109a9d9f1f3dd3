//! `strongroom verify`: packages, receipts and their files, proofs, and copied-out folders. Needs no server and no network.
//!
//! The proof starts when a camera is docked at the station. It says nothing of the time between recording and docking.

mod media;
mod package;

use std::path::PathBuf;

use clap::Args;
use serde_json::{Value, json};
use strongroom_client::Failure;
use strongroom_engine::receipt::CustodyRecordParser;
use strongroom_files::file_name;
use strongroom_i18n::cell::{self, Cell, Fields};
use strongroom_i18n::table::Page;
use strongroom_i18n::{escape_to_one_line, fields, keys};
use strongroom_net::tls::TlsTime;
use strongroom_package::certificate::{ArchiveKeysState, HolderCopiesState, LeftBehind};
use strongroom_package::{CertificateVerdict, ReceiptVerdict, RemovalVerdict, TrustSource};
use strongroom_terminal::output::Output;
use strongroom_terminal::session::Globals;
use strongroom_types::{ItemDigest, ItemId, Joint, Message, PrincipalId, RecordSeq, Sha256Digest, UnixMillis, msg};
use strongroom_verify::paths::{CheckedPath, VerifiedThing, VerifyRequest};
use strongroom_verify::receipts::{self, ProvedCertificate};
use strongroom_verify::times;

use crate::station::StationFolder;
use crate::{drawn, proofs};

/// How many findings of one package are printed. JSON has all.
const FINDINGS_SHOWN: usize = 20;

/// A step of a certificate, with its person, time and record.
type Step = (Message, PrincipalId, UnixMillis, RecordSeq);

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
    #[arg(long, value_name = "FILE")]
    agency_certificate: Option<PathBuf>,
}

impl Verify {
    /// Does it. Everything is looked at, also after something was found wrong.
    pub(crate) fn run(self, globals: &Globals) -> Result<(), Failure> {
        let policy = proofs::load_policy(globals, self.policy.as_deref())?;
        let receipts = self.receipts.clone().or_else(|| Some(self.state.upload_state_folder().ok()?.receipts_folder()));
        let output = globals.output();
        let Self { paths, fingerprint, digest: digests, checkpoint, consistency, authority_certificate, .. } = self;
        let asked = VerifyRequest {
            paths,
            policy,
            receipts,
            fingerprint,
            digests,
            checkpoint,
            consistency,
            authority_certificate,
            agency_certificate: self.agency_certificate,
        };
        let all = asked.verify_all(&output, &CustodyRecordParser)?;
        let bad = all.iter().filter(|checked| checked.outcome.is_err()).count();
        let open = all.iter().filter_map(CheckedPath::unknown_parts).count();
        let remarks = times::time_remarks_per_path(&all, TlsTime::system().now());
        let with_remarks = |(checked, remarks): (&CheckedPath, &Vec<_>)| {
            let mut json = verdict_json(checked);
            if checked.outcome.is_ok() {
                json = proofs::add_verdict_to_json(json, &checked.unknown_parts().cloned().unwrap_or_default());
            }
            json["time_remarks"] = remarks.iter().map(Message::render_english).collect();
            json
        };
        output.print_json_or_text(&all.iter().zip(&remarks).map(with_remarks).collect(), |page| {
            // Of one everything is told; of many which they are, and how many.
            for (checked, remarks) in all.iter().zip(&remarks) {
                print_verdict(checked, page, output, all.len() == 1);
                remarks.iter().for_each(|remark| page.write_line(format!("! {}", output.lang.render(remark))));
            }
            if all.len() > 1 {
                let verified = all.len() - bad - open;
                let failed = bad;
                page.write_message(match open {
                    0 => msg!("verify-summary-counts", verified, failed),
                    undecided => msg!("verify-summary-counts-undecided", verified, failed, undecided),
                });
            }
            if bad == 0 && asked.checkpoint.is_some() {
                page.write_message(msg!("checkpoint-same-ledger"));
            }
            let (packages, others): (Vec<&CheckedPath>, Vec<&CheckedPath>) =
                all.iter().partition(|checked| matches!(checked.outcome, Ok(VerifiedThing::Package(_))));
            if packages.iter().any(|checked| !asked.paths.contains(&checked.path)) {
                page.write_message(msg!("verify-adjacent-files-unchecked"));
            }
            if !packages.is_empty() && asked.digests.is_empty() {
                page.write_message(msg!("hint-pass-package-digest"));
            }
            if packages.into_iter().any(CheckedPath::is_self_consistent) {
                page.write_message(msg!("verify-origin-needs-fingerprint"));
            }
            if others.into_iter().any(CheckedPath::is_self_consistent) {
                page.write_message(msg!("verify-origin-needs-policy"));
            }
            page.write_message(msg!("verify-proof-starts-at-docking"));
        })?;
        match (bad, open) {
            (0, 0) => Ok(()),
            (0, count) => Err(Failure::too_old(msg!("verify-too-old-count", count, total = all.len()))),
            (count, _) => Err(Failure::failed(msg!("verify-failure-count", count, total = all.len()))),
        }
    }
}

fn print_verdict(checked: &CheckedPath, page: &mut Page, output: Output, whole: bool) {
    let path = escape_to_one_line(&file_name::display_path(&checked.path));
    let lang = output.lang;
    let unexplained = checked.unknown_parts().cloned().unwrap_or_default();
    let heading = |page: &mut Page, valid: Message| proofs::print_verdict_heading(page, &path, valid, &unexplained);
    let ending = |page: &mut Page, trust: TrustSource| {
        page.write_line(receipts::describe_trust(lang, trust));
        page.write_line("");
    };
    match &checked.outcome {
        Ok(VerifiedThing::Receipt(verdict)) if !whole && unexplained.is_empty() => {
            let trust = match verdict.trust {
                TrustSource::Trusted { .. } => output.lang.render(&msg!("label-trusted")),
                TrustSource::SelfConsistent { .. } | TrustSource::Unfollowed { .. } => {
                    output.lang.render(&msg!("label-self-consistent-only"))
                }
            };
            page.write_line(format!("✓ {path}  {}  {trust}", verdict.facts.item));
        }
        Ok(VerifiedThing::Receipt(verdict)) => {
            let has_file = verdict.file.is_some();
            heading(page, if has_file { msg!("verify-original-matches") } else { msg!("verify-receipt-without-file") });
            if has_file && !unexplained.is_empty() {
                page.write_message(msg!("verify-file-is-as-in-receipt"));
            }
            print_receipt_verdict(page, verdict);
            ending(page, verdict.trust);
        }
        Ok(VerifiedThing::Certificate(certified)) => {
            let verdict = &certified.verdict;
            let is_whole = media::are_all_fates_known(&verdict.closed)
                && verdict.backups.is_none()
                && verdict.holders.are_all_erased()
                && verdict.archives.holding.is_none();
            heading(
                page,
                match (is_whole, verdict.closed.is_empty()) {
                    (true, _) if !verdict.covers_removed => msg!("verify-disposal-in-cluster"),
                    (true, true) => msg!("verify-disposal-complete"),
                    (true, false) => msg!("verify-disposal-accounted"),
                    (false, _) => msg!("verify-disposal-partial"),
                },
            );
            print_certificate_verdict(page, verdict);
            ending(page, certified.trust);
        }
        Ok(VerifiedThing::Removal(certified)) => {
            let verdict = &certified.verdict;
            let is_whole = media::are_all_fates_known(&verdict.closed)
                && verdict.archives.holding.is_none()
                && verdict.holders.are_all_erased()
                && !verdict.execution.parts.left.lists_incomplete;
            heading(
                page,
                match (is_whole, verdict.closed.is_empty()) {
                    (true, _) if !verdict.execution.parts.covers_removed => msg!("verify-removal-in-cluster"),
                    (true, true) => msg!("verify-removal-complete"),
                    (true, false) => msg!("verify-removal-accounted"),
                    (false, _) => msg!("verify-removal-partial"),
                },
            );
            print_removal_verdict(page, output, verdict);
            ending(page, certified.trust);
        }
        Ok(VerifiedThing::Draw(proved)) => {
            drawn::print_verdict(page, &path, proved);
            page.write_line("");
        }
        Ok(VerifiedThing::Unconcluded(certified)) => {
            proofs::print_inconclusive_verdict(page, &path, certified);
            page.write_line("");
        }
        Ok(VerifiedThing::Package(report)) => {
            heading(page, msg!("verify-package-intact"));
            if !unexplained.is_empty() {
                page.write_message(msg!("verify-package-intact"));
            }
            package::print_report(page, output, report);
            ending(page, report.trust);
        }
        Ok(VerifiedThing::Inclusion(seq, checkpoint)) => {
            heading(page, msg!("verify-record-content-absent", record = seq));
            page.write_line(receipts::describe_trust(
                lang,
                TrustSource::Trusted { policy: checkpoint.policy_fingerprint(), voter_changes: 0 },
            ));
        }
        Ok(VerifiedThing::Sums(count)) => {
            page.write_line(format!("✓ {}", output.lang.render(&msg!("verify-files-as-listed", path, count))));
        }
        Err(failure) => {
            page.write_line(format!("✗ {}", failure.clone().truncate_findings(FINDINGS_SHOWN).render(lang).trim_end()))
        }
    }
}

fn print_receipt_verdict(page: &mut Page, verdict: &ReceiptVerdict) {
    let facts = &verdict.facts;
    let lang = page.lang();
    let cosigners = Joint::Comma.join(verdict.checkpoint.cosigned_by().iter().map(|by| {
        let name = by.name.as_str().rsplit('/').next().unwrap_or_default();
        format!("{name} {}", Cell::Time(by.time).render(lang))
    }));
    let derived = facts
        .derived
        .as_ref()
        .map(|(from, method, tool)| fields![derived_from: from, method: cell::code("method", method), tool]);
    let sealed = fields![facts;
        size: Cell::ExactSize(facts.size_bytes), blake3, sha256, sealed_at, device: cell::device(&facts.device), unit,
        record: verdict.seq, checkpoint: verdict.checkpoint.head().size, cosigned_by: cosigners, cluster, trial,
    ];
    page.write_fields(fields![facts; item, file: facts.file_name].followed_by(derived).followed_by(sealed));
    proofs::takeover_caveats(facts).for_each(|limit| page.write_message(limit));
}

fn print_certificate_verdict(page: &mut Page, verdict: &CertificateVerdict) {
    let disposed = fields![verdict;
        batch, items_disposed_of: verdict.disposed, items_that_dropped_out: verdict.dropped, disks_erased,
        replicas_without_keys: verdict.replicas_clean, closed_as_lost: media::count_unknown_fates(&verdict.closed),
    ];
    let proof = fields![
        backups_with_keys_at_least_until: verdict.backups, checkpoint: verdict.checkpoint.head().size,
        cluster: verdict.cluster,
    ];
    page.write_fields(
        disposed.followed_by(archive_and_holder_fields(&verdict.archives, &verdict.holders)).followed_by(proof),
    );
    media::print_fates(page, &verdict.closed);
    if !verdict.covers_removed {
        page.write_message(msg!("verify-removed-media-unknown"));
    }
    if verdict.placed_only {
        page.write_message(msg!("verify-placed-disks-only"));
    }
    if let Some(batch) = verdict.attested_in {
        page.write_message(msg!("verify-attested-in-other-batch", batch));
    }
    print_items_left_behind(page, &verdict.left);
    print_steps(page, &verdict.steps);
}

fn print_items_left_behind(page: &mut Page, left: &LeftBehind) {
    if !left.staying.is_empty() {
        page.write_message(msg!(
            "verify-items-stayed",
            items = Joint::Comma.join(left.staying.iter().map(|(item, _)| item.to_string()))
        ));
    }
    if left.is_cut {
        page.write_message(msg!("verify-more-items-stayed"));
    }
    if left.lists_incomplete {
        page.write_message(msg!("verify-lists-incomplete"));
    }
}

fn left_behind_json(left: &LeftBehind) -> Fields {
    let stays = |(item, reason): &(ItemId, String)| Cell::Named(keys![item, reason]);
    keys![staying: cell::list(&left.staying, stays), more_staying: left.is_cut, lists_incomplete: left.lists_incomplete]
}

/// How far an erasure has reached the archives and the holders of copies.
fn archive_and_holder_fields(archives: &ArchiveKeysState, holders: &HolderCopiesState) -> Fields {
    fields![
        archives_without_keys: archives.erased, archives_with_keys_at_least_until: archives.holding,
        archives_without_this_decision: archives.behind, holders_that_erased: holders.erased,
        holders_pending_last_report: holders.pending, holders_given_up: holders.closed,
    ]
}

fn print_steps(page: &mut Page, steps: &[Step]) {
    for (step, by, at, seq) in steps {
        page.write_message(msg!("verify-step-line", step, person = by, time = at, record = seq.0));
    }
}

fn step_cell((step, by, at, record): &Step) -> Cell {
    Cell::Named(keys![step, by, at, record])
}

fn print_removal_verdict(page: &mut Page, output: Output, verdict: &RemovalVerdict) {
    let execution = &verdict.execution;
    let removed = fields![verdict;
        removal, carrier: execution.carrier, receiving_organ: execution.organ, receiver: execution.receiver,
        items: execution.items.len(), disks_erased, replicas_without_keys: verdict.replicas_clean,
        closed_as_lost: media::count_unknown_fates(&verdict.closed),
    ];
    let proof = fields![
        copies: execution.copies, checkpoint: verdict.checkpoint.head().size, cluster: execution.parts.cluster,
    ];
    page.write_fields(
        removed.followed_by(archive_and_holder_fields(&verdict.archives, &verdict.holders)).followed_by(proof),
    );
    media::print_fates(page, &verdict.closed);
    if !execution.parts.covers_removed {
        page.write_message(msg!("verify-removed-media-unknown"));
    }
    if execution.parts.placed_only {
        page.write_message(msg!("verify-placed-disks-only"));
    }
    print_items_left_behind(page, &execution.parts.left);
    for (item, _, sha256, _) in &execution.items {
        page.write_line(format!("  {item} sha256 {sha256}"));
    }
    for item in &verdict.items {
        for one in &item.obligations {
            let until = cell::kept_until(one.until_unix_ms).render(output.lang);
            let words = output.lang.pick_stored_sentence(&one.text_en, &one.text_zh);
            page.write_line(format!("  {} {}: {words} ({until}, #{})", item.item, one.by, one.record));
        }
    }
    print_steps(page, &verdict.steps);
}

/// Like [`archive_and_holder_fields`], with the keys of JSON.
fn archive_and_holder_json(archives: &ArchiveKeysState, holders: &HolderCopiesState) -> Fields {
    fields![
        archives_erased: archives.erased, archives_holding: archives.holding, archives_behind: archives.behind,
        holders_erased: holders.erased, holders_pending: holders.pending, holders_closed: holders.closed,
    ]
}

fn removal_json(path: &str, ProvedCertificate { verdict, trust, .. }: &ProvedCertificate<RemovalVerdict>) -> Value {
    let execution = &verdict.execution;
    let removed = keys![verdict;
        removal, cluster: execution.parts.cluster, carrier: execution.carrier, organ: execution.organ,
        receiver: execution.receiver, copies: execution.copies, disks_erased, replicas_clean,
        lost: verdict.closed.len(), closed_media: media::fates_json_cell(&verdict.closed),
        placed_only: execution.parts.placed_only, covers_removed: execution.parts.covers_removed,
        steps: cell::list(&verdict.steps, step_cell),
    ];
    let item = |(item, size_bytes, sha256, blake3): &(ItemId, u64, Sha256Digest, ItemDigest)| {
        let mut json = keys![item, size_bytes, sha256, blake3].to_json();
        json["obligations"] = json!(verdict.items.iter().find(|of| of.item == *item).map(|of| &of.obligations));
        json
    };
    let proof = proofs::verified_json_fields(path, "removal-certificate", *trust, &verdict.checkpoint);
    let mut json = proof
        .followed_by(removed)
        .followed_by(left_behind_json(&execution.parts.left))
        .followed_by(archive_and_holder_json(&verdict.archives, &verdict.holders))
        .to_json();
    json["items"] = execution.items.iter().map(item).collect();
    json
}

fn verdict_json(checked: &CheckedPath) -> Value {
    let path = checked.path.display().to_string();
    let fields = match &checked.outcome {
        Ok(VerifiedThing::Receipt(verdict)) => {
            let facts = &verdict.facts;
            let sealed = fields![facts;
                file: verdict.file.is_some(), item, file_name, size_bytes, blake3, sha256, sealed_at, device,
                derived_from: facts.derived.as_ref().map(|(from, ..)| from),
                unit, cluster, trial, record: verdict.seq, cosigned_by: proofs::cosigners_cell(&verdict.checkpoint),
            ];
            proofs::verified_json_fields(&path, "receipt", verdict.trust, &verdict.checkpoint).followed_by(sealed)
        }
        Ok(VerifiedThing::Certificate(certified)) => {
            let verdict = &certified.verdict;
            let disposed = keys![verdict;
                batch, cluster, disposed, dropped, disks_erased, replicas_clean, lost: verdict.closed.len(), backups,
                placed_only, covers_removed, attested_in, closed_media: media::fates_json_cell(&verdict.closed),
                steps: cell::list(&verdict.steps, step_cell),
            ];
            let proof = proofs::verified_json_fields(&path, "certificate", certified.trust, &verdict.checkpoint);
            proof
                .followed_by(disposed)
                .followed_by(left_behind_json(&verdict.left))
                .followed_by(archive_and_holder_json(&verdict.archives, &verdict.holders))
        }
        Ok(VerifiedThing::Removal(certified)) => return removal_json(&path, certified),
        Ok(VerifiedThing::Unconcluded(certified)) => {
            proofs::verified_json_fields(&path, "unconcluded", certified.trust, &certified.verdict.checkpoint)
        }
        Ok(VerifiedThing::Draw(proved)) => drawn::verdict_json_fields(&path, proved),
        Ok(VerifiedThing::Package(report)) => package::json_fields(&path, report),
        Ok(VerifiedThing::Inclusion(record, checkpoint)) => keys![
            path, verified: true, kind: "tlog-proof", trust: "trusted", record, checkpoint_size: checkpoint.head().size,
            cosigned_by: proofs::cosigners_cell(checkpoint),
        ],
        Ok(VerifiedThing::Sums(files)) => keys![path, verified: true, kind: "sums", files],
        Err(failure) => proofs::invalid_json_fields(&path, failure),
    };
    fields.to_json()
}
