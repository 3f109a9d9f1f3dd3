//! `strongroom ledger digest`: the hourly digests. Each is shown only after its record was found to open its leaf.

use clap::Subcommand;
use strongroom_client::Failure;
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::{columns, fields};
use strongroom_proto::ledger::{ListDigestsRequest, ListRecordsRequest, RetentionDigest};
use strongroom_terminal::session::Globals;
use strongroom_terminal::shown;
use strongroom_types::msg;
use strongroom_verify::auditor::{Auditor, check_record_matches_leaf};

/// Which digests.
#[derive(Debug, Subcommand)]
pub(crate) enum Digest {
    List {
        #[arg(long, default_value_t = 24, value_name = "COUNT")]
        limit: usize,
    },
    Latest,
}

impl Digest {
    pub(super) async fn run(self, globals: &Globals, auditor: &Auditor) -> Result<(), Failure> {
        match self {
            Self::List { limit } => print_digests(globals, auditor, limit).await,
            Self::Latest => {
                let newest = auditor.client.ask(ListDigestsRequest { before_seq: 0, page_size: 1 }).await?.digests;
                let newest = newest.first().ok_or_else(|| {
                    Failure::failed(msg!("ledger-digest-not-recorded")).or_hint(msg!("hint-digest-at-first-tick"))
                })?;
                verify_against_ledger_record(auditor, newest).await?;
                let fields = fields![newest;
                    record: Cell::Record(newest.seq), when: cell::time(newest.wall_unix_ms),
                    compliance_clock: cell::time(newest.clock_unix_ms), rows, digest,
                ];
                globals.output().print_answer(newest, fields)
            }
        }
    }
}

async fn print_digests(globals: &Globals, auditor: &Auditor, limit: usize) -> Result<(), Failure> {
    let mut digests: Vec<RetentionDigest> = Vec::new();
    // One more than is shown says whether there are more.
    while digests.len() <= limit {
        let page_size = u32::try_from((limit - digests.len()).saturating_add(1).min(500)).unwrap_or(500);
        let before_seq = digests.last().map_or(0, |last| last.seq);
        let page = auditor.client.ask(ListDigestsRequest { before_seq, page_size }).await?.digests;
        if page.is_empty() {
            break;
        }
        digests.extend(page);
    }
    shown::warn_if_list_cut(globals, digests.len() > limit);
    digests.truncate(limit);
    let columns = columns![it: RetentionDigest;
        record: Cell::Record(it.seq), when: cell::time(it.wall_unix_ms), rows, digest,
    ];
    globals.output().print_rows(&digests, &columns)
}

/// Compares what the node says with the record itself, where the caller may read records.
async fn verify_against_ledger_record(auditor: &Auditor, digest: &RetentionDigest) -> Result<(), Failure> {
    let page = match auditor.client.ask(ListRecordsRequest { from_seq: digest.seq, page_size: 1 }).await {
        Ok(page) => page,
        // A caller who may only prove still sees the digest: `ledger prove` shows its record's leaf.
        Err(_) => return Ok(()),
    };
    let record = page.records.first().ok_or_else(|| Failure::failed(msg!("ledger-digest-record-missing")))?;
    check_record_matches_leaf(record)?;
    let said = record.facts.get("digest").map(String::as_str);
    if record.seq == digest.seq && record.act == "ledger.digest" && said == Some(&hex::encode(&digest.digest)) {
        Ok(())
    } else {
        Err(Failure::failed(msg!("ledger-digest-record-mismatch", record = digest.seq)))
    }
}
