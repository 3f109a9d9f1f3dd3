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
use strongroom_i18n::units::short_size;
use strongroom_i18n::{columns, fields};
use strongroom_import::takeover::{Counts, Inspection, Journal, Paper, Plan, Settings};
use strongroom_proto::request;
use strongroom_proto::takeover::{
    BackdateTakeoverRequest, FinishTakeoverRequest, ListTakeoversRequest, OpenTakeoverRequest, Takeover as Listed,
};
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::{output::Output, shown::done};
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
        let client = globals.client(if is_of_office { UsualRole::Legal } else { UsualRole::Custodian })?;
        match self {
            Self::Open { name, system, custodian } => {
                let request = request!(OpenTakeoverRequest { name: &name, system, principal_id: custodian });
                done(globals, "takeover", name, client.decide(request).await?.record_seq)
            }
            Self::Backdate { name, reason } => {
                let request = request!(BackdateTakeoverRequest { name: &name, reason });
                let answer = effect::decide(globals, &client, request).await?;
                globals.output().warn(retention(listed(&client, &name).await?.as_ref()));
                done(globals, "takeover", name, answer.record_seq)
            }
            Self::List => {
                let columns = columns![it: Listed;
                    takeover: it.name, old_system: it.system, custodian: it.principal_id, allowed_by: it.opened_by, backdated_by, items,
                    report_record: cell::record(Some(it.report_record_seq).filter(|seq| *seq > 0)),
                ];
                globals.output().rows(&client.ask(ListTakeoversRequest {}).await?.takeovers, &columns)
            }
            Self::Run(run) => Box::pin(run.run(globals, &client)).await,
            Self::Finish(asked) => Box::pin(finish(globals, &client, &asked)).await,
        }
    }
}

impl Run {
    async fn run(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let (output, state) = (globals.output(), self.state.folder()?);
        let absolute = |path: &PathBuf| std::path::absolute(path).map_err(Failure::file("read", path));
        let folder = self.folder.as_ref().map(absolute).transpose()?;
        Settings { folder: folder.clone().unwrap_or_default(), ..Settings::default() }.refuse_inside(&state)?;
        let journal = Journal::open(&state, client.cluster(), &self.name)?;
        let before = journal.settings()?;
        let settings = Settings {
            folder: folder.unwrap_or(before.folder),
            index: self.index.as_ref().map(absolute).transpose()?.unwrap_or(before.index),
            prefix: self.prefix.clone().unwrap_or(before.prefix),
            mapping: self.mapped.over(before.mapping)?,
        };
        self.list.iter().try_for_each(|path| settings.refuse_inside(path))?;
        let mut plan = read(client, &self.name, &settings, &journal).await?;
        mapping::tell(output, &plan.layout, &plan.unknown);
        plan.likely_prefix.iter().for_each(|prefix| output.warn(msg!("hint-takeover-prefix", prefix)));
        let opened = listed(client, &self.name).await?;
        output.warn(retention(opened.as_ref()));
        if let Counts { without_row: count @ 1.., new: 1.., .. } = plan.counts() {
            output.warn(msg!("takeover-rows-changed", count));
        }
        let (mut ended, mut more) = (Ok(()), fields![]);
        if self.apply {
            let Counts { new: count, new_bytes, .. } = plan.counts();
            let (bar, mut done, mut told_at) = (output.bar(&self.name, new_bytes), 0_u64, Instant::now());
            let tell = |bytes| {
                bar.inc(bytes);
                done += 1;
                if told_at.elapsed() > TELL_PERIOD && !io::stderr().is_terminal() {
                    output.warn(msg!(
                        "ingest-progress",
                        done,
                        count,
                        sent = short_size(bar.position()),
                        size = short_size(new_bytes)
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
            let detect: &Inspection = &move |path, original| Box::pin(crate::blanks::detect(path, original, output));
            let inspect = self.detect_blanks.then_some(detect);
            ended = plan.take((client, &*verifier(globals)?), (&journal, inspect), (tell, waits)).await;
            bar.finish_and_clear();
        } else {
            let is_open = opened.is_some_and(|one| one.report_sha256.is_empty());
            let bar = output.counter("rows", plan.counts().new);
            let stops = plan.foresee(is_open.then_some(client), |rows| bar.inc(rows)).await?;
            bar.finish_and_clear();
            shown::entries(output, &plan);
            stops.into_iter().chain((!is_open).then(|| msg!("takeover-plan-not-open"))).for_each(|it| output.warn(it));
            more = fields![cases_to_open: is_open.then(|| plan.counts().new_cases)];
        }
        self.list.iter().try_for_each(|path| write(output, (&plan, Paper::List), path, File::create(path)))?;
        shown::result(output, &self.name, &plan, more)?;
        ended?;
        let count = plan.unseen().count();
        if count > 0 && !plan.has_only_empty_folders_unseen() {
            return Err(Failure::failed(msg!("takeover-run-unseen", count)).hint(msg!("hint-takeover-run-unseen")));
        }
        match plan.counts() {
            Counts { bad: count @ 1.., .. } => {
                Err(Failure::failed(msg!("import-bad-rows", count)).hint(msg!("hint-import-again")))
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
async fn finish(globals: &Globals, client: &Client, asked: &Finish) -> Result<(), Failure> {
    let (name, path, state) = (asked.name.as_str(), &asked.report, &asked.state);
    let (output, journal) = (globals.output(), Journal::open(&state.folder()?, client.cluster(), name)?);
    let settings = journal.settings()?;
    settings.refuse_inside(path)?;
    let Some(open) = listed(client, name).await?.filter(|one| one.report_sha256.is_empty()) else {
        return Err(
            Failure::failed(msg!("takeover-not-open", name = Message::quoted(name))).hint(msg!("hint-open-takeover"))
        );
    };
    let mut plan = read(client, name, &settings, &journal).await?;
    if plan.has_seen_nothing() {
        let empty = msg!("takeover-store-empty", path = settings.folder.display());
        return Err(Failure::failed(empty).hint(msg!("hint-takeover-mount")));
    }
    let bar = output.counter("items", plan.counts().taken + plan.counts().different);
    let unknown = plan.check((client, &*verifier(globals)?), &journal, || bar.inc(1)).await?;
    bar.finish_and_clear();
    let Counts { new, taken, different, missing, bad, not_in_index, .. } = plan.counts();
    if unknown > 0 {
        return Err(
            Failure::failed(msg!("takeover-items-unknown", count = unknown)).hint(msg!("hint-takeover-run", name))
        );
    }
    if let (count @ 1.., 1..) = (plan.count_unlisted(open.items), new) {
        return Err(Failure::failed(msg!("takeover-items-unlisted", count)).hint(msg!("hint-takeover-run", name)));
    }
    let count = plan.unseen().count();
    if count > 0
        && !asked.accept_unseen.map_or_else(|| plan.has_only_empty_folders_unseen(), |accepted| accepted == count)
    {
        shown::unseen(output, &plan);
        return Err(Failure::failed(msg!("takeover-store-unseen", count)).hint(msg!(
            "hint-takeover-unseen",
            name,
            count
        )));
    }
    let unit = plan.first_unit().unwrap_or(settings.mapping.unit).parse::<UnitId>();
    let unit =
        unit.map_err(|_| Failure::failed(msg!("takeover-nothing-taken")).hint(msg!("hint-takeover-run", name)))?;
    if new + bad + missing > 0 && !asked.leave_rest {
        return Err(Failure::failed(msg!("takeover-rows-left", count = new + bad + missing))
            .hint(msg!("hint-takeover-leave-rest", name)));
    }
    // An earlier attempt may have come this far.
    let mut report = Vec::new();
    plan.write(Paper::Report, output.lang, &mut report).map_err(Failure::file("write", path))?;
    if !std::fs::read(path).is_ok_and(|there| there == report) {
        write(output, (&plan, Paper::Report), path, File::create_new(path))?;
    }
    let ((file_name, file_name_bytes), now) = (file_name::of(path), client.now());
    let labels = [(takeover::NAME.to_owned(), name.to_owned())].into();
    let paper = OriginalDetails {
        file_name,
        file_name_bytes,
        recorded_start: now,
        recorded_end: now,
        labels,
        ..crate::scans::at_desk(unit)
    };
    let options = IngestOptions::new(Arc::new(state.station()?));
    let sealed = client.ingest_file(path, &paper, &options, &*verifier(globals)?, |_| {}).await?;
    let (report_sha256, not_taken) = (sealed.sha256, new + bad);
    let request =
        request!(FinishTakeoverRequest { name, report_sha256, taken, different, missing, not_taken, not_in_index });
    let record = client.decide(request).await?.record_seq;
    shown::result(
        output,
        name,
        &plan,
        fields![file: path.display().to_string(), sha256: sealed.sha256, item: sealed.item, record: Cell::Record(record)],
    )?;
    output.warn(msg!("file-written-verify-with", path = path.display(), command = "strongroom verify"));
    Ok(())
}

async fn read(client: &Client, name: &str, settings: &Settings, journal: &Journal) -> Result<Plan, Failure> {
    if [&settings.folder, &settings.index].iter().any(|path| path.as_os_str().is_empty()) {
        return Err(Failure::usage(msg!("takeover-source-unknown", name)).hint(msg!("hint-takeover-source")));
    }
    Plan::read(client, name, settings, journal).await
}

fn verifier(globals: &Globals) -> Result<Box<ReceiptVerifier>, Failure> {
    Ok(Box::new(receipts::verifier(CustodyRecordParser, receipts::policy_of(&globals.context()?)?)))
}

async fn listed(client: &Client, name: &str) -> Result<Option<Listed>, Failure> {
    Ok(client.ask(ListTakeoversRequest {}).await?.takeovers.into_iter().find(|one| one.name == name))
}

/// From when retention would count.
fn retention(takeover: Option<&Listed>) -> Message {
    match takeover.map(|one| one.backdated_by.len()) {
        None => msg!("hint-open-takeover"),
        Some(0) => msg!("takeover-retention-from-seal"),
        Some(1) => msg!("takeover-retention-half-signed"),
        Some(_) => msg!("takeover-retention-from-recording"),
    }
}

fn write(output: Output, (plan, paper): (&Plan, Paper), path: &Path, file: io::Result<File>) -> Result<(), Failure> {
    let written = file.and_then(|file| {
        let mut file = BufWriter::new(file);
        plan.write(paper, output.lang, &mut file)?;
        file.into_inner()?.sync_all()
    });
    written.map_err(Failure::file("write", path))
}
