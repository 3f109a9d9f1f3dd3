//! `strongroom takeover`: the footage of an old store, from the plan to the signed report.

mod shown;

use std::fs::File;
use std::io::{self, BufWriter, IsTerminal as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use clap::{Args, Subcommand};
use strongroom_client::{Client, Failure, IngestOptions, OriginalDetails, ReceiptVerifier};
use strongroom_engine::receipt::CustodyRecordParser;
use strongroom_files::file_name;
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::units::format_short_size;
use strongroom_i18n::{columns, fields};
use strongroom_import::takeover::{Counts, Inspection, Journal, Paper, Plan, Settings};
use strongroom_proto::request;
use strongroom_proto::takeover::{
    BackdateTakeoverRequest, FinishTakeoverRequest, ListTakeoversRequest, OpenTakeoverRequest, Takeover as Listed,
};
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::{output::Output, shown::print_change_and_record};
use strongroom_types::{Message, PrincipalId, UnitId, msg, takeover};
use strongroom_verify::receipts;

use crate::effect;
use crate::mapping::{self, Mapped};
use crate::station::StationFolder;

/// Where no bar can be drawn, it is said this often how far it is.
const TELL_PERIOD: Duration = Duration::from_secs(60);

#[derive(Debug, Subcommand)]
pub(crate) enum Takeover {
    Open {
        name: String,
        #[arg(long, value_name = "TEXT")]
        system: String,
        #[arg(long, value_name = "PERSON")]
        custodian: PrincipalId,
    },
    Backdate {
        name: String,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    List,
    Run(Run),
    Finish(Finish),
}

#[derive(Debug, Args)]
pub(crate) struct Finish {
    name: String,
    #[arg(long, value_name = "FILE")]
    report: PathBuf,
    #[arg(long)]
    leave_rest: bool,
    // A count and no flag, so that it does not cover a share that drops after the custodian has looked.
    #[arg(long, value_name = "COUNT")]
    accept_unseen: Option<usize>,
    #[command(flatten)]
    state: StationFolder,
}

#[derive(Debug, Args)]
pub(crate) struct Run {
    name: String,
    #[arg(long, value_name = "DIR")]
    folder: Option<PathBuf>,
    #[arg(long, value_name = "FILE")]
    index: Option<PathBuf>,
    #[arg(long, value_name = "TEXT")]
    prefix: Option<String>,
    #[command(flatten)]
    mapped: Mapped,
    #[arg(long, value_name = "FILE")]
    list: Option<PathBuf>,
    #[arg(long)]
    apply: bool,
    #[arg(long)]
    detect_blanks: bool,
    #[command(flatten)]
    state: StationFolder,
}

impl Takeover {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let is_of_office = matches!(self, Self::Open { .. } | Self::Backdate { .. });
        let client = globals.connect_client(if is_of_office { UsualRole::Legal } else { UsualRole::Custodian })?;
        match self {
            Self::Open { name, system, custodian } => {
                let request = request!(OpenTakeoverRequest { name: &name, system, principal_id: custodian });
                print_change_and_record(globals, "takeover", name, client.sign_and_ask(request).await?.record_seq)
            }
            Self::Backdate { name, reason } => {
                let request = request!(BackdateTakeoverRequest { name: &name, reason });
                let answer = effect::preview_and_call_signed(globals, &client, request).await?;
                globals.output().warn(describe_retention_start(find_takeover(&client, &name).await?.as_ref()));
                print_change_and_record(globals, "takeover", name, answer.record_seq)
            }
            Self::List => {
                let columns = columns![it: Listed;
                    takeover: it.name, old_system: it.system, custodian: it.principal_id, allowed_by: it.opened_by, backdated_by, items,
                    report_record: cell::record_from_wire(Some(it.report_record_seq).filter(|seq| *seq > 0)),
                ];
                globals.output().print_rows(&client.ask(ListTakeoversRequest {}).await?.takeovers, &columns)
            }
            Self::Run(run) => Box::pin(run.run(globals, &client)).await,
            Self::Finish(asked) => Box::pin(seal_and_sign_report(globals, &client, &asked)).await,
        }
    }
}

impl Run {
    async fn run(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let output = globals.output();
        let state = self.state.path_or_default()?;
        let absolute = |path: &PathBuf| std::path::absolute(path).map_err(Failure::file_error_mapper("read", path));
        let folder = self.folder.as_ref().map(absolute).transpose()?;
        Settings { folder: folder.clone().unwrap_or_default(), ..Settings::default() }
            .refuse_path_in_old_store(&state)?;
        let journal = Journal::open(&state, client.cluster(), &self.name)?;
        let before = journal.read_settings()?;
        let settings = Settings {
            folder: folder.unwrap_or(before.folder),
            index: self.index.as_ref().map(absolute).transpose()?.unwrap_or(before.index),
            prefix: self.prefix.clone().unwrap_or(before.prefix),
            mapping: self.mapped.merge_over_earlier(before.mapping)?,
        };
        self.list.iter().try_for_each(|path| settings.refuse_path_in_old_store(path))?;
        let mut plan = build_plan_and_update_journal(client, &self.name, &settings, &journal).await?;
        mapping::print_mapping(output, &plan.layout, &plan.unknown);
        plan.likely_prefix.iter().for_each(|prefix| output.warn(msg!("hint-takeover-prefix", prefix)));
        let opened = find_takeover(client, &self.name).await?;
        output.warn(describe_retention_start(opened.as_ref()));
        if let Counts { without_row: count @ 1.., new: 1.., .. } = plan.counts() {
            output.warn(msg!("takeover-rows-changed", count));
        }
        let mut ended = Ok(());
        let mut more = fields![];
        if self.apply {
            let Counts { new: count, new_bytes, .. } = plan.counts();
            let bar = output.new_bytes_progress_bar(&self.name, new_bytes);
            let mut done = 0_u64;
            let mut told_at = Instant::now();
            let tell = |bytes| {
                bar.inc(bytes);
                done += 1;
                if told_at.elapsed() > TELL_PERIOD && !io::stderr().is_terminal() {
                    output.warn(msg!(
                        "ingest-progress",
                        done,
                        count,
                        sent = format_short_size(bar.position()),
                        size = format_short_size(new_bytes)
                    ));
                    told_at = Instant::now();
                }
            };
            let mut waited_at = None::<Instant>;
            let waits = || {
                if waited_at.is_none_or(|at| at.elapsed() > TELL_PERIOD) {
                    waited_at = Some(Instant::now());
                    bar.suspend(|| output.warn(msg!("ingest-waiting-for-cluster")));
                }
            };
            let detect: &Inspection =
                &move |path, original| Box::pin(crate::blanks::detect_dark_and_silent_spans(path, original, output));
            let inspect = self.detect_blanks.then_some(detect);
            ended =
                plan.upload_new_rows((client, &*receipt_verifier(globals)?), (&journal, inspect), (tell, waits)).await;
            bar.finish_and_clear();
        } else {
            let is_open = opened.is_some_and(|one| one.report_sha256.is_empty());
            let bar = output.new_count_progress_bar("rows", plan.counts().new);
            let stops = plan.dry_run_and_mark_refused_rows(is_open.then_some(client), |rows| bar.inc(rows)).await?;
            bar.finish_and_clear();
            shown::print_planned_entries(output, &plan);
            stops.into_iter().chain((!is_open).then(|| msg!("takeover-plan-not-open"))).for_each(|it| output.warn(it));
            more = fields![cases_to_open: is_open.then(|| plan.counts().new_cases)];
        }
        self.list
            .iter()
            .try_for_each(|path| write_plan_file(output, (&plan, Paper::List), path, File::create(path)))?;
        shown::print_result(output, &self.name, &plan, more)?;
        ended?;
        let count = plan.gone_changed_or_empty_paths().count();
        if count > 0 && !plan.has_only_empty_folders_unseen() {
            return Err(Failure::failed(msg!("takeover-run-unseen", count)).or_hint(msg!("hint-takeover-run-unseen")));
        }
        match plan.counts() {
            Counts { bad: count @ 1.., .. } => {
                Err(Failure::failed(msg!("import-bad-rows", count)).or_hint(msg!("hint-import-again")))
            }
            Counts { new: 0, missing: 0, .. } if self.apply => {
                output.warn(msg!("hint-takeover-finish", name = self.name));
                Ok(())
            }
            Counts { new: 0, .. } => Ok(()),
            Counts { .. } => {
                output.warn(msg!("hint-import-apply"));
                Ok(())
            }
        }
    }
}

/// Checks that the old store was seen and the cluster has every item, seals the report as a paper, and signs its digest
/// and its figures.
async fn seal_and_sign_report(globals: &Globals, client: &Client, asked: &Finish) -> Result<(), Failure> {
    let name = asked.name.as_str();
    let path = &asked.report;
    let state = &asked.state;
    let output = globals.output();
    let journal = Journal::open(&state.path_or_default()?, client.cluster(), name)?;
    let settings = journal.read_settings()?;
    settings.refuse_path_in_old_store(path)?;
    let Some(open) = find_takeover(client, name).await?.filter(|one| one.report_sha256.is_empty()) else {
        return Err(Failure::failed(msg!("takeover-not-open", name = Message::quoted(name)))
            .or_hint(msg!("hint-open-takeover")));
    };
    let mut plan = build_plan_and_update_journal(client, name, &settings, &journal).await?;
    if plan.has_no_run_seen_a_file() {
        let empty = msg!("takeover-store-empty", path = settings.folder.display());
        return Err(Failure::failed(empty).or_hint(msg!("hint-takeover-mount")));
    }
    let bar = output.new_count_progress_bar("items", plan.counts().taken + plan.counts().different);
    let unknown = plan.recheck_taken_rows((client, &*receipt_verifier(globals)?), &journal, || bar.inc(1)).await?;
    bar.finish_and_clear();
    let Counts { new, taken, different, missing, bad, not_in_index, .. } = plan.counts();
    if unknown > 0 {
        return Err(
            Failure::failed(msg!("takeover-items-unknown", count = unknown)).or_hint(msg!("hint-takeover-run", name))
        );
    }
    if let (count @ 1.., 1..) = (plan.update_count_missing_from_journal(open.items), new) {
        return Err(Failure::failed(msg!("takeover-items-unlisted", count)).or_hint(msg!("hint-takeover-run", name)));
    }
    let count = plan.gone_changed_or_empty_paths().count();
    if count > 0
        && !asked.accept_unseen.map_or_else(|| plan.has_only_empty_folders_unseen(), |accepted| accepted == count)
    {
        shown::print_unseen_paths(output, &plan);
        return Err(Failure::failed(msg!("takeover-store-unseen", count)).or_hint(msg!(
            "hint-takeover-unseen",
            name,
            count
        )));
    }
    let unit = plan.first_taken_unit().unwrap_or(settings.mapping.unit).parse::<UnitId>();
    let unit =
        unit.map_err(|_| Failure::failed(msg!("takeover-nothing-taken")).or_hint(msg!("hint-takeover-run", name)))?;
    if new + bad + missing > 0 && !asked.leave_rest {
        return Err(Failure::failed(msg!("takeover-rows-left", count = new + bad + missing))
            .or_hint(msg!("hint-takeover-leave-rest", name)));
    }
    // An earlier attempt may have come this far.
    let mut report = Vec::new();
    plan.write_csv(Paper::Report, output.lang, &mut report).map_err(Failure::file_error_mapper("write", path))?;
    if !std::fs::read(path).is_ok_and(|there| there == report) {
        write_plan_file(output, (&plan, Paper::Report), path, File::create_new(path))?;
    }
    let (file_name, file_name_bytes) = file_name::display_name(path);
    let now = client.now();
    let labels = [(takeover::NAME.to_owned(), name.to_owned())].into();
    let paper = OriginalDetails {
        file_name,
        file_name_bytes,
        recorded_start: now,
        recorded_end: now,
        labels,
        ..crate::scans::blank_paper_details(unit)
    };
    let options = IngestOptions::new(Arc::new(state.upload_state_folder()?));
    let sealed = client.ingest_file(path, &paper, &options, &*receipt_verifier(globals)?, |_| {}).await?;
    let report_sha256 = sealed.sha256;
    let not_taken = new + bad;
    let request =
        request!(FinishTakeoverRequest { name, report_sha256, taken, different, missing, not_taken, not_in_index });
    let record = client.sign_and_ask(request).await?.record_seq;
    shown::print_result(
        output,
        name,
        &plan,
        fields![file: path.display().to_string(), sha256: sealed.sha256, item: sealed.item, record: Cell::Record(record)],
    )?;
    output.warn(msg!("file-written-verify-with", path = path.display(), command = "strongroom verify"));
    Ok(())
}

async fn build_plan_and_update_journal(
    client: &Client,
    name: &str,
    settings: &Settings,
    journal: &Journal,
) -> Result<Plan, Failure> {
    if [&settings.folder, &settings.index].iter().any(|path| path.as_os_str().is_empty()) {
        return Err(Failure::usage(msg!("takeover-source-unknown", name)).or_hint(msg!("hint-takeover-source")));
    }
    Plan::build_and_store_settings_and_files(client, name, settings, journal).await
}

fn receipt_verifier(globals: &Globals) -> Result<Box<ReceiptVerifier>, Failure> {
    Ok(Box::new(receipts::build_receipt_verifier(
        CustodyRecordParser,
        receipts::read_context_policy(&globals.load_context()?)?,
    )))
}

async fn find_takeover(client: &Client, name: &str) -> Result<Option<Listed>, Failure> {
    Ok(client.ask(ListTakeoversRequest {}).await?.takeovers.into_iter().find(|one| one.name == name))
}

/// From when retention would count.
fn describe_retention_start(takeover: Option<&Listed>) -> Message {
    match takeover.map(|one| one.backdated_by.len()) {
        None => msg!("hint-open-takeover"),
        Some(0) => msg!("takeover-retention-from-seal"),
        Some(1) => msg!("takeover-retention-half-signed"),
        Some(_) => msg!("takeover-retention-from-recording"),
    }
}

fn write_plan_file(
    output: Output,
    (plan, paper): (&Plan, Paper),
    path: &Path,
    file: io::Result<File>,
) -> Result<(), Failure> {
    let written = file.and_then(|file| {
        let mut file = BufWriter::new(file);
        plan.write_csv(paper, output.lang, &mut file)?;
        file.into_inner()?.sync_all()
    });
    written.map_err(Failure::file_error_mapper("write", path))
}
