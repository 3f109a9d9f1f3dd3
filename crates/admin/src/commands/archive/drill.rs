//! `strongroom archive drill`: a restore as far as one machine can take it. No node starts, so no second history begins.

use std::fs::File;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use clap::Args;
use serde::{Deserialize, Serialize};
use strongroom_archive::drill;
use strongroom_bootstrap::clock;
use strongroom_bootstrap::home::offline_node_failure;
use strongroom_bootstrap::shares::recover_key_from_files;
use strongroom_client::Failure;
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_custody::Record;
use strongroom_custody::archive::ArchiveRegister;
use strongroom_custody::base::check::sha256;
use strongroom_custody::base::cluster::COUNTERS;
use strongroom_custody::organisation::restore::possible_signers;
use strongroom_i18n::{cell, fields, text_file};
use strongroom_ledger::tree;
use strongroom_machine::restore;
use strongroom_proto::archive::RecordDrillRequest;
use strongroom_terminal::output::Output;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_types::rows::Rows;
use strongroom_types::{Message, UnixMillis, msg};
use tokio::runtime::Handle;

use super::Place;
use super::states::{State, States};
use crate::show;

const FORMAT: &str = "strongroom-drill/1";

#[derive(Debug, Args)]
pub(crate) struct Drill {
    #[command(flatten)]
    place: Place,
    #[arg(long = "share", value_name = "FILE", required = true)]
    shares: Vec<PathBuf>,
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..))]
    sample: Option<u64>,
    #[arg(long, value_name = "NAME")]
    head: Option<String>,
    #[arg(long, value_name = "FILE")]
    to: PathBuf,
}

#[derive(Serialize, Deserialize)]
struct Report {
    format: String,
    passed: bool,
    began_at: String,
    name: String,
    archive_record: u64,
    place: String,
    head: String,
    taken_at: String,
    records: u64,
    root: String,
    items: u64,
    /// Items that a restore would list as lost.
    not_archived: u64,
    checked: u64,
    checked_bytes: u64,
    failed: u64,
    failed_items: Vec<String>,
    damaged_parts: u64,
    /// Who could sign a restore today; empty if they are too few.
    signers: Vec<String>,
}

/// The inputs of the thread that reads the rows.
#[derive(Clone)]
struct Check {
    kek: KeyEncryptionKey,
    sample: Option<u64>,
    output: Output,
    runtime: Handle,
}

impl Drill {
    pub(super) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        let kek = recover_key_from_files(&self.shares)?;
        let to = &self.to;
        if to.exists() {
            return Err(Failure::failed(msg!("path-already-exists", path = to)));
        }
        // A drill can take days, so the report's folder is tried first.
        tempfile::tempfile_in(to.with_file_name(".")).map_err(Failure::file_error_mapper("write", to))?;
        super::kit::warn_of_secrets_on_same_medium(output, &self.shares, to);
        let scratch = tempfile::tempdir().map_err(Failure::file_error_mapper("write", &std::env::temp_dir()))?;
        let states = States::find(vec![self.place.into_settings()?], self.head, &kek, output).await?;
        let check = Check { kek, sample: self.sample, output, runtime: Handle::current() };
        let report = states
            .run_on_chosen_state(scratch.path(), move |state, rows, _| {
                check.test_recovery_and_build_report(state, rows)
            })
            .await?
            .made;
        let json = serde_json::to_value(&report).map_err(offline_node_failure)?;
        let written =
            File::create_new(to).and_then(|mut file| writeln!(file, "{json:#}").and_then(|()| file.sync_all()));
        output.print_json_or_text(&json, |page| {
            page.write_fields(fields![report;
                off_site_archive: report.name, metadata_of: report.taken_at.parse::<UnixMillis>().ok(), items,
                not_archived_yet: report.not_archived, items_checked: report.checked,
                size: cell::size(report.checked_bytes), missing_or_changed: report.failed,
                damaged_metadata: report.damaged_parts, can_sign_a_restore: report.signers,
            ]);
            report.failed_items.iter().for_each(|item| page.write_line(format!("✗ {item}")));
            if report.passed {
                page.write_message(msg!("drill-passed"));
            }
            if report.not_archived > 0 {
                page.write_message(msg!("drill-leaves-items-out", count = report.not_archived));
            }
            page.write_message(msg!("hint-record-drill", path = to));
        })?;
        written.map_err(Failure::file_error_mapper("write", to))?;
        match (report.passed, report.signers.is_empty()) {
            (true, _) => Ok(()),
            (false, true) => {
                Err(Failure::failed(msg!("drill-without-signers")).or_hint(msg!("hint-restore-eligible-signers")))
            }
            (false, false) => {
                Err(Failure::failed(msg!("drill-failed")).or_hint(msg!("hint-drill-failed", archive = report.name)))
            }
        }
    }
}

impl Check {
    fn test_recovery_and_build_report(self, state: &State, rows: &dyn Rows) -> Result<Report, Failure> {
        let ((id, source), head) = state.archive.as_ref().zip(state.head.as_deref()).expect("a drill takes no backups");
        let system = clock::clock_and_random()?;
        let archive = ArchiveRegister::read(rows).map_err(offline_node_failure)?.find_by_id(*id)?.clone();
        let began_at = system.clock.wall();
        let mut left = archive.counts.copied;
        let mut wanted = self.sample.map_or(left, |sample| sample.min(left));
        let bar = self.output.new_count_progress_bar("items", wanted);
        // Each item is taken with the chance that leaves every sample equally likely.
        let takes = &mut || {
            let is_taken = u64::from_be_bytes(system.random_bytes()) % left.max(1) < wanted;
            (left, wanted) = (left.saturating_sub(1), wanted - u64::from(is_taken));
            bar.inc(is_taken.into());
            is_taken
        };
        let found = self
            .runtime
            .block_on(drill::Drill { target: &**source, archive: *id, head, kek: &self.kek, takes }.run(rows))?;
        bar.finish_and_clear();
        let people: Vec<_> = restore::prove_signer_registrations(rows)?
            .iter()
            .filter_map(|shown| Record::from_bytes(&shown.record).ok())
            .collect();
        let signers = possible_signers(&people, began_at);
        let ledger = tree::head(rows).map_err(offline_node_failure)?;
        let items = COUNTERS.read(rows, &()).map_err(offline_node_failure)?.unwrap_or_default().items;
        Ok(Report {
            format: FORMAT.to_owned(),
            passed: found.failed == 0
                && found.damaged_parts == 0
                && !signers.is_empty()
                && (found.checked > 0 || items == 0),
            began_at: began_at.to_string(),
            name: archive.name,
            archive_record: id.0,
            place: state.place.clone(),
            head: state.name.clone(),
            taken_at: UnixMillis(head.at_unix_ms).to_string(),
            records: ledger.size,
            root: hex::encode(ledger.root.as_bytes()),
            items,
            not_archived: items.saturating_sub(archive.counts.copied),
            checked: found.checked,
            checked_bytes: found.checked_bytes,
            failed: found.failed,
            failed_items: found.failed_items.iter().map(ToString::to_string).collect(),
            damaged_parts: found.damaged_parts,
            signers: signers.iter().map(ToString::to_string).collect(),
        })
    }
}

/// `strongroom archive record-drill`.
pub(super) async fn record_drill(globals: &Globals, path: &Path) -> Result<(), Failure> {
    let text = text_file::read(path).map_err(Failure::file_error_mapper("read", path))?;
    let unusable = || Failure::from_operation_and_cause(Message::text(path.display()), msg!("drill-report-unusable"));
    let report =
        serde_json::from_str::<Report>(&text).ok().filter(|report| report.format == FORMAT).ok_or_else(unusable)?;
    let request = RecordDrillRequest {
        archive_record_seq: report.archive_record,
        began_at_unix_ms: strongroom_terminal::parse::parse_instant_with_time(&report.began_at)
            .map_err(|_| unusable())?
            .0,
        passed: report.passed,
        checked: report.checked,
        report_sha256: sha256(text.as_bytes()).to_vec().into(),
        records: report.records,
        root: hex::decode(report.root).map_err(|_| unusable())?.into(),
        ..Default::default()
    };
    show::print_record_seq(globals, globals.connect_client(UsualRole::Ops)?.ask(request).await?.record_seq)
}
