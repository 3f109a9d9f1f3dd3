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
use strongroom_verify::auditor::check_record;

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
        let policy = proofs::policy(globals, self.policy.as_deref())?;
        let found = recompute(&self.records, self.rows.as_deref(), policy.as_deref())?;
        let output = globals.output();
        output.show(&proofs::answered(found_json(&found), &found.unexplained), |page| {
            let trust = output.lang.in_brackets(output.lang.render(&Message::term(found.trust)));
            page.fields(fields![found;
                records, checkpoint: format!("{}{trust}", found.checkpoint), digests: found.digests.len(), rows,
                passkey_signatures: Some(found.passkey_signatures).filter(|count| *count > 0),
                rows_compared: found.compared,
            ]);
            page.print(match &found.difference {
                None if found.digests.is_empty() => msg!("recompute-no-digest"),
                None => msg!("recompute-digests-match"),
                Some(difference) => msg!("recompute-ended-early", difference),
            });
            if found.compared.is_some() {
                page.print(msg!("recompute-rows-match"));
            }
        })?;
        if found.difference.is_some() {
            let parts = Joint::Semicolon.of(found.unexplained.lines());
            return Err(Failure::too_old(msg!("recompute-difference-undecided", parts)));
        }
        proofs::refuse_unexplained(&found.unexplained)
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

fn recompute(records: &Path, rows: Option<&Path>, policy: Option<&str>) -> Result<Found, Failure> {
    let mut audit = Audit::begin(records, policy)?;
    let mut compared = None;
    if let Some(path) = rows {
        let mut pages = JsonLines::open(path)?;
        let mut count = 0;
        while let Some(page) = pages.next::<RowsLine>()? {
            count += audit.compare(&page)?;
        }
        compared = Some(count);
    }
    while audit.follow_next()? {}
    if audit.next < audit.head.size {
        return Err(Failure::failed(msg!("ledger-export-truncated", expected = audit.head.size, count = audit.next)));
    }
    let is_whole = audit.difference.is_none();
    if let Some(seq) = audit.replay.unmigrated().filter(|_| is_whole) {
        return Err(
            Failure::failed(msg!("recompute-migration-missing", record = seq.0)).hint(msg!("hint-migrate-and-export"))
        );
    }
    Ok(Found {
        records: audit.next,
        rows: Some(audit.replay.sum().rows).filter(|_| is_whole),
        passkey_signatures: audit.replay.passkeys().verified(),
        compared: compared.filter(|_| is_whole),
        checkpoint: audit.head.size,
        trust: if policy.is_some() { "trusted" } else { "self-consistent" },
        digests: audit.digests,
        unexplained: audit.unexplained,
        difference: audit.difference,
    })
}

impl<'a> Audit<'a> {
    fn begin(path: &'a Path, policy: Option<&str>) -> Result<Self, Failure> {
        let mut records = JsonLines::open(path)?;
        let head: HeadLine = records.next()?.ok_or_else(|| Failure::failed(msg!("file-empty", path)))?;
        let unreadable = |error: &dyn std::error::Error| {
            Failure::caused_by(msg!("checkpoint-verification-failed"), with_causes!(error))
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
    fn follow_next(&mut self) -> Result<bool, Failure> {
        self.check_head()?;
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
                Failure::caused_by(msg!("ledger-export-record-unreadable", record = line.seq), with_causes!(error))
            })
        };
        let record = LedgerRecord {
            seq: line.seq,
            leaf: bytes(&line.leaf)?.into(),
            record: bytes(&line.record)?.into(),
            salt: bytes(&line.salt)?.into(),
            ..LedgerRecord::default()
        };
        let leaf = check_record(&record)?;
        if record.record.is_empty() {
            return Err(Failure::failed(msg!("recompute-record-erased", record = line.seq)));
        }
        self.frontier.push(leaf.hash());
        let reading = PartlyKnownRecord::of(&record.record).map_err(|error| {
            Failure::caused_by(msg!("ledger-export-record-unreadable", record = line.seq), with_causes!(error))
        })?;
        self.unexplained.note(leaf.seq, reading.unknown.iter().copied());
        if let (None, Ok(record)) = (&self.difference, reading.known()) {
            self.later_rules = self.later_rules.or_else(|| replay::later_rules(&record).map(|rules| (leaf.seq, rules)));
            self.follow(&leaf, &record).or_else(|failure| self.end_comparison(failure))?;
        }
        self.next += 1;
        Ok(true)
    }

    fn follow(&mut self, leaf: &Leaf, record: &Record) -> Result<(), Failure> {
        let compared = self
            .replay
            .follow(leaf.seq, leaf.clock, record)
            .map_err(|error| Failure::caused_by(msg!("ledger-recompute-failed"), with_causes!(error)))?;
        if let Some(compared) = compared {
            if !compared.agrees() {
                return Err(self.differs(&compared));
            }
            self.digests.push(compared);
        }
        Ok(())
    }

    /// A difference is a fault, unless something unknown came before it. Anybody can append a record after the checkpoint, so
    /// one from there excuses nothing.
    fn end_comparison(&mut self, difference: Failure) -> Result<(), Failure> {
        if let Some((seq, rules)) = self.later_rules {
            self.unexplained.note(seq, [rules]);
        }
        if self.unexplained.is_empty() {
            return Err(difference);
        }
        if self.unexplained.parts().all(|(_, first, _)| first.0 >= self.head.size) {
            return Err(difference.hint(msg!("hint-export-records-after-rows")));
        }
        self.difference = Some(difference.message().clone());
        Ok(())
    }

    /// The leaves so far have to be those of the checkpoint, where it is of so many.
    fn check_head(&self) -> Result<(), Failure> {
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
    fn compare(&mut self, page: &RowsLine) -> Result<u64, Failure> {
        while self.next < page.ledger_size && self.follow_next()? {}
        if self.next != page.ledger_size {
            return Err(Failure::failed(msg!(
                "recompute-rows-ahead-of-records",
                ledger_size = page.ledger_size,
                count = self.next
            ))
            .hint(msg!("hint-export-records-after-rows")));
        }
        let bytes = |text: &str| {
            hex::decode(text)
                .map_err(|error| Failure::caused_by(msg!("recompute-rows-unreadable"), with_causes!(error)))
        };
        let (after, last) = (bytes(&page.after)?, page.last.as_deref().map(bytes).transpose()?);
        let rows = page.rows.iter().map(|(key, value)| Ok((bytes(key)?, bytes(value)?)));
        let rows = rows.collect::<Result<Vec<_>, Failure>>()?;
        if self.difference.is_none()
            && let Some(difference) = self.replay.first_difference(&after, last.as_deref(), &rows)
        {
            self.end_comparison(row_differs(&difference, self.next))?;
        }
        Ok(rows.len() as u64)
    }

    fn differs(&self, compared: &DigestComparison) -> Failure {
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
        .hint(msg!("hint-compare-node-rows"))
    }
}

fn row_differs(difference: &RowDifference, size: u64) -> Failure {
    let table = TableId(difference.key.first().copied().unwrap_or_default());
    let told = |value: &Option<Vec<u8>>| {
        value.as_ref().map_or_else(|| msg!("recompute-row-absent"), |value| retained::words(table, value))
    };
    Failure::failed(msg!(
        "recompute-row-mismatch",
        key = retained::key_words(&difference.key),
        count = size,
        recorded = told(&difference.recorded),
        found = told(&difference.found)
    ))
}

fn found_json(found: &Found) -> Value {
    let digests = cell::list(&found.digests, |it| {
        Cell::Named(fields![seq: it.seq, rows: it.recorded_rows, digest: hex::encode(it.recorded)])
    });
    let fields = keys![found;
        records, checkpoint_size: found.checkpoint, trust: found.trust, digests: digests, rows, passkey_signatures,
        rows_compared: found.compared, difference,
    ];
    fields.json()
}

/// Lines of JSON out of a file.
struct JsonLines<'a> {
    path: &'a Path,
    lines: Lines<BufReader<File>>,
    line: usize,
}

impl<'a> JsonLines<'a> {
    fn open(path: &'a Path) -> Result<Self, Failure> {
        let file = File::open(path).map_err(Failure::file("read", path))?;
        Ok(Self { path, lines: BufReader::new(file).lines(), line: 0 })
    }

    fn next<T: DeserializeOwned>(&mut self) -> Result<Option<T>, Failure> {
        let Some(line) = self.lines.next() else { return Ok(None) };
        self.line += 1;
        let line = line.map_err(Failure::file("read", self.path))?;
        let read = serde_json::from_str(&line);
        read.map(Some).map_err(|error| {
            Failure::caused_by(
                msg!("recompute-line-unreadable", path = self.path.display(), line = self.line),
                with_causes!(error),
            )
        })
    }
}
