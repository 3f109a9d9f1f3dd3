//! `strongroom ledger recompute`: follows exported records from the first to the last, and needs no server.
//!
//! Every record has to open its leaf, the leaves have to be those of the checkpoint, and what the records come to has to have
//! the digest that each hourly record says. Rows of a node, where they are given, have to be the same one by one.
//!
//! A later release's record may change rows in a way that this program cannot follow. A difference after such a record accuses
//! nobody: it ends the comparison, the remaining records are still proved, and the answer is "too old".

use std::fs::File;
use std::io::{BufRead as _, BufReader, Lines};
use std::path::{Path, PathBuf};

use clap::Args;
use serde::de::DeserializeOwned;
use serde_json::Value;
use strongroom_client::Failure;
use strongroom_custody::audit::replay::{self, DigestComparison, Replay, RowDifference};
use strongroom_custody::audit::retained;
use strongroom_custody::{PartlyKnownRecord, Record};
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::{fields, keys};
use strongroom_ledger::{Frontier, Leaf, Policy, SignedCheckpoint, TreeHead};
use strongroom_proto::ledger::LedgerRecord;
use strongroom_terminal::session::Globals;
use strongroom_types::rows::TableId;
use strongroom_types::{Joint, Message, RecordSeq, Unexplained, Unknown, msg, with_causes};
use strongroom_verify::auditor::check_record_matches_leaf;

use super::export::{HeadLine, RecordLine, RowsLine};
use crate::proofs;

#[derive(Debug, Args)]
pub(crate) struct Recompute {
    #[arg(value_name = "FILE")]
    records: PathBuf,
    #[arg(long, value_name = "FILE")]
    rows: Option<PathBuf>,
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
}

/// The result of an audit that found no fault.
struct Found {
    records: u64,
    digests: Vec<DigestComparison>,
    /// None where the comparison ended early.
    rows: Option<u64>,
    passkey_signatures: usize,
    compared: Option<u64>,
    checkpoint: u64,
    trust: &'static str,
    unexplained: Unexplained,
    difference: Option<Message>,
}

impl Recompute {
    pub(super) fn run(self, globals: &Globals) -> Result<(), Failure> {
        let policy = proofs::load_policy(globals, self.policy.as_deref())?;
        let output = globals.output();
        let found = replay_and_compare(&self.records, self.rows.as_deref(), policy.as_deref());
        let found = proofs::print_json_if_invalid(output, &self.records.display().to_string(), found)?;
        output.print_json_or_text(&proofs::add_verdict_to_json(findings_json(&found), &found.unexplained), |page| {
            let trust = output.lang.in_brackets(output.lang.render(&Message::term(found.trust)));
            page.write_fields(fields![found;
                records, checkpoint: format!("{}{trust}", found.checkpoint), digests: found.digests.len(), rows,
                passkey_signatures: Some(found.passkey_signatures).filter(|count| *count > 0),
                rows_compared: found.compared,
            ]);
            page.write_message(match &found.difference {
                None if found.digests.is_empty() => msg!("recompute-no-digest"),
                None => msg!("recompute-digests-match"),
                Some(difference) => msg!("recompute-ended-early", difference),
            });
            if found.compared.is_some() {
                page.write_message(msg!("recompute-rows-match"));
            }
        })?;
        if found.difference.is_some() {
            let parts = Joint::Semicolon.join(found.unexplained.describe_parts());
            return Err(Failure::too_old(msg!("recompute-difference-undecided", parts)));
        }
        proofs::require_fully_explained(&found.unexplained)
    }
}

/// The audit under way.
struct Audit<'a> {
    records: JsonLines<'a>,
    replay: Replay,
    frontier: Frontier,
    next: u64,
    digests: Vec<DigestComparison>,
    /// The checkpoint's tree head.
    head: TreeHead,
    unexplained: Unexplained,
    /// Rules that this program does not know. They count as unexplained only once something differs.
    later_rules: Option<(RecordSeq, Unknown)>,
    /// The difference that ended the comparison.
    difference: Option<Message>,
}

fn replay_and_compare(records: &Path, rows: Option<&Path>, policy: Option<&str>) -> Result<Found, Failure> {
    let mut audit = Audit::open_export(records, policy)?;
    let mut compared = None;
    if let Some(path) = rows {
        let mut pages = JsonLines::open(path)?;
        let mut count = 0;
        while let Some(page) = pages.next::<RowsLine>()? {
            count += audit.replay_and_compare_rows(&page)?;
        }
        compared = Some(count);
    }
    while audit.replay_next_record()? {}
    if audit.next < audit.head.size {
        return Err(Failure::failed(msg!("ledger-export-truncated", expected = audit.head.size, count = audit.next)));
    }
    let is_whole = audit.difference.is_none();
    if let Some(seq) = audit.replay.first_unmigrated_digest()
        && is_whole
    {
        return Err(Failure::failed(msg!("recompute-migration-missing", record = seq.0))
            .or_hint(msg!("hint-migrate-and-export")));
    }
    Ok(Found {
        records: audit.next,
        rows: is_whole.then_some(audit.replay.row_hash_sum().rows),
        passkey_signatures: audit.replay.passkeys().verified_count(),
        compared: if is_whole { compared } else { None },
        checkpoint: audit.head.size,
        trust: if policy.is_some() { "trusted" } else { "self-consistent" },
        digests: audit.digests,
        unexplained: audit.unexplained,
        difference: audit.difference,
    })
}

impl<'a> Audit<'a> {
    fn open_export(path: &'a Path, policy: Option<&str>) -> Result<Self, Failure> {
        let mut records = JsonLines::open(path)?;
        let head: HeadLine = records.next()?.ok_or_else(|| Failure::failed(msg!("file-empty", path)))?;
        let unreadable = |error: &dyn std::error::Error| {
            Failure::from_operation_and_cause(msg!("checkpoint-verification-failed"), with_causes!(error))
        };
        let head = match policy {
            Some(policy) => {
                let history = Policy::parse_history(policy).map_err(|error| unreadable(&error))?;
                history[history.len() - 1]
                    .verify(head.checkpoint.as_bytes())
                    .map_err(|error| unreadable(&error))?
                    .head()
            }
            None => {
                let signed = SignedCheckpoint::parse_canonical(head.checkpoint.as_bytes());
                signed.map_err(|error| unreadable(&error))?.checkpoint().head()
            }
        };
        let (replay, frontier, digests, unexplained) = Default::default();
        Ok(Self { records, replay, frontier, next: 0, digests, head, unexplained, later_rules: None, difference: None })
    }

    /// Follows one record; false where there is none left.
    fn replay_next_record(&mut self) -> Result<bool, Failure> {
        self.check_checkpoint_root()?;
        let Some(line) = self.records.next::<RecordLine>()? else { return Ok(false) };
        if line.seq != self.next {
            return Err(Failure::failed(msg!(
                "ledger-export-record-missing",
                expected_record = self.next,
                record = line.seq
            )));
        }
        let bytes = |text: &str| {
            let decoded = hex::decode(text);
            decoded.map_err(|error| {
                Failure::from_operation_and_cause(
                    msg!("ledger-export-record-unreadable", record = line.seq),
                    with_causes!(error),
                )
            })
        };
        let record = LedgerRecord {
            seq: line.seq,
            leaf: bytes(&line.leaf)?.into(),
            record: bytes(&line.record)?.into(),
            salt: bytes(&line.salt)?.into(),
            ..LedgerRecord::default()
        };
        let leaf = check_record_matches_leaf(&record)?;
        if record.record.is_empty() {
            return Err(Failure::failed(msg!("recompute-record-erased", record = line.seq)));
        }
        self.frontier.push(leaf.hash());
        let reading = PartlyKnownRecord::from_bytes(&record.record).map_err(|error| {
            Failure::from_operation_and_cause(
                msg!("ledger-export-record-unreadable", record = line.seq),
                with_causes!(error),
            )
        })?;
        self.unexplained.add_record(leaf.seq, reading.unknown.iter().copied());
        if let (None, Ok(record)) = (&self.difference, reading.into_known()) {
            self.later_rules = self
                .later_rules
                .or_else(|| replay::find_unsupported_rules_version(&record).map(|rules| (leaf.seq, rules)));
            self.apply_record(&leaf, &record).or_else(|failure| self.fail_or_excuse_difference(failure))?;
        }
        self.next += 1;
        Ok(true)
    }

    fn apply_record(&mut self, leaf: &Leaf, record: &Record) -> Result<(), Failure> {
        let compared = self
            .replay
            .apply_record(leaf.seq, leaf.clock, record)
            .map_err(|error| Failure::from_operation_and_cause(msg!("ledger-recompute-failed"), with_causes!(error)))?;
        if let Some(compared) = compared {
            if !compared.digests_match() {
                return Err(self.difference_failure(&compared));
            }
            self.digests.push(compared);
        }
        Ok(())
    }

    /// A difference is a fault, unless something unknown came before it. Anybody can append a record after the checkpoint, so
    /// one from there excuses nothing.
    fn fail_or_excuse_difference(&mut self, difference: Failure) -> Result<(), Failure> {
        if let Some((seq, rules)) = self.later_rules {
            self.unexplained.add_record(seq, [rules]);
        }
        if self.unexplained.is_empty() {
            return Err(difference);
        }
        if self.unexplained.part_summaries().all(|(_, first, _)| first.0 >= self.head.size) {
            return Err(difference.or_hint(msg!("hint-export-records-after-rows")));
        }
        self.difference = Some(difference.message().clone());
        Ok(())
    }

    /// The leaves so far have to be those of the checkpoint, where it is of so many.
    fn check_checkpoint_root(&self) -> Result<(), Failure> {
        let ours = self.frontier.head();
        if self.next == self.head.size && ours.root != self.head.root {
            return Err(Failure::failed(msg!(
                "recompute-root-mismatch",
                count = self.next,
                checkpoint_root = self.head.root,
                computed_root = ours.root
            )));
        }
        Ok(())
    }

    /// Compares one page of rows with what as many records as it is of come to; how many rows it has.
    fn replay_and_compare_rows(&mut self, page: &RowsLine) -> Result<u64, Failure> {
        while self.next < page.ledger_size && self.replay_next_record()? {}
        if self.next != page.ledger_size {
            return Err(Failure::failed(msg!(
                "recompute-rows-ahead-of-records",
                ledger_size = page.ledger_size,
                count = self.next
            ))
            .or_hint(msg!("hint-export-records-after-rows")));
        }
        let bytes = |text: &str| {
            hex::decode(text).map_err(|error| {
                Failure::from_operation_and_cause(msg!("recompute-rows-unreadable"), with_causes!(error))
            })
        };
        let after = bytes(&page.after)?;
        let last = page.last.as_deref().map(bytes).transpose()?;
        let rows = page.rows.iter().map(|(key, value)| Ok((bytes(key)?, bytes(value)?)));
        let rows = rows.collect::<Result<Vec<_>, Failure>>()?;
        if self.difference.is_none()
            && let Some(difference) = self.replay.first_difference(&after, last.as_deref(), &rows)
        {
            self.fail_or_excuse_difference(row_mismatch_failure(&difference, self.next))?;
        }
        Ok(rows.len() as u64)
    }

    fn difference_failure(&self, compared: &DigestComparison) -> Failure {
        let since = self.digests.last().map_or_else(
            || msg!("recompute-first-digest"),
            |agreed| msg!("recompute-earlier-digest-agrees", record = agreed.seq.0),
        );
        Failure::failed(msg!(
            "recompute-digest-mismatch",
            record = compared.seq.0,
            last_agreement = since,
            recorded_rows = compared.recorded_rows,
            recorded_digest = hex::encode(compared.recorded),
            replayed_rows = compared.replayed_rows,
            replayed_digest = hex::encode(compared.replayed)
        ))
        .or_hint(msg!("hint-compare-node-rows"))
    }
}

fn row_mismatch_failure(difference: &RowDifference, size: u64) -> Failure {
    let table = TableId(difference.key.first().copied().unwrap_or_default());
    let told = |value: &Option<Vec<u8>>| {
        value.as_ref().map_or_else(|| msg!("recompute-row-absent"), |value| retained::describe_row(table, value))
    };
    let [recorded, found] = match [&difference.recorded, &difference.found].map(told) {
        [Message::Text(recorded), Message::Text(found)] => elide_common_fields([&recorded, &found]).map(Message::text),
        whole => whole,
    };
    let key = retained::describe_key(&difference.key);
    Failure::failed(msg!("recompute-row-mismatch", key, count = size, recorded, found))
}

/// Two rows without the fields that they have in common at their beginning and at their end.
fn elide_common_fields(rows: [&str; 2]) -> [String; 2] {
    let [one, other] = rows.map(|row| row.split(", ").collect::<Vec<_>>());
    let before = one.iter().zip(&other).take_while(|(one, other)| one == other).count();
    let from_end = one[before..].iter().rev().zip(other[before..].iter().rev());
    let after = from_end.take_while(|(one, other)| one == other).count();
    [one, other].map(|fields| {
        let gap = |count: usize| (count > 0).then_some("…");
        let own = fields[before..fields.len() - after].iter().copied();
        gap(before).into_iter().chain(own).chain(gap(after)).collect::<Vec<_>>().join(", ")
    })
}

fn findings_json(found: &Found) -> Value {
    let digests = cell::list(&found.digests, |it| {
        Cell::Named(fields![seq: it.seq, rows: it.recorded_rows, digest: hex::encode(it.recorded)])
    });
    let fields = keys![found;
        records, checkpoint_size: found.checkpoint, trust: found.trust, digests: digests, rows, passkey_signatures,
        rows_compared: found.compared, difference,
    ];
    fields.to_json()
}

/// Lines of JSON out of a file.
struct JsonLines<'a> {
    path: &'a Path,
    lines: Lines<BufReader<File>>,
    line: usize,
}

impl<'a> JsonLines<'a> {
    fn open(path: &'a Path) -> Result<Self, Failure> {
        let file = File::open(path).map_err(Failure::file_error_mapper("read", path))?;
        Ok(Self { path, lines: BufReader::new(file).lines(), line: 0 })
    }

    fn next<T: DeserializeOwned>(&mut self) -> Result<Option<T>, Failure> {
        let Some(line) = self.lines.next() else { return Ok(None) };
        self.line += 1;
        let line = line.map_err(Failure::file_error_mapper("read", self.path))?;
        let read = serde_json::from_str(&line);
        read.map(Some).map_err(|error| {
            Failure::from_operation_and_cause(
                msg!("recompute-line-unreadable", path = self.path.display(), line = self.line),
                with_causes!(error),
            )
        })
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_the_fields_that_differ_are_shown() {
        let rows = ["Row { a: 1, until: 5, c: 3 }", "Row { a: 1, until: 4, c: 3 }"];
        assert_eq!(super::elide_common_fields(rows), ["…, until: 5, …", "…, until: 4, …"]);
        assert_eq!(super::elide_common_fields(["H-1", "H-2"]), ["H-1", "H-2"]);
    }
}
