//! `strongroom matter`: a case system's spreadsheets, and the matches that wait for a person.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use clap::{Args, Subcommand};
use strongroom_client::{Client, Failure};
use strongroom_files::file::{self, FileState};
use strongroom_i18n::{cell, columns, text_file};
use strongroom_import::matters::{self, Plan, Row};
use strongroom_proto::matter::{AnswerDoubtsRequest, Doubt, ListDoubtsRequest, PlanMattersRequest};
use strongroom_proto::request;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown;
use strongroom_types::states::MatterPlan;
use strongroom_types::{ActivityId, ItemId, msg};

use crate::mapping::{self, Mapped};

/// A dropped file is read once it has not changed for this long.
const WATCH_PERIOD: Duration = Duration::from_secs(5);

#[derive(Debug, Subcommand)]
pub(crate) enum Matter {
    Import {
        file: PathBuf,
        #[command(flatten)]
        how: Reading,
        #[arg(long)]
        apply: bool,
    },
    Watch {
        folder: PathBuf,
        #[command(flatten)]
        how: Reading,
    },
    Doubts {
        #[arg(long, default_value_t = 1000)]
        limit: usize,
    },
    Answer {
        #[arg(required = true, value_name = "ITEM")]
        items: Vec<ItemId>,
        #[arg(long, required_unless_present = "none", conflicts_with = "none")]
        activity: Option<ActivityId>,
        #[arg(long)]
        none: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Reading {
    #[command(flatten)]
    mapped: Mapped,
    #[arg(long)]
    complete: bool,
    #[arg(long)]
    trust_clocks: bool,
}

impl Matter {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        match self {
            Self::Import { file, how, apply } => {
                how.import_spreadsheet(globals, &globals.connect_client(UsualRole::System)?, &file, apply).await
            }
            Self::Watch { folder, how } => {
                how.watch_folder(globals, &globals.connect_client(UsualRole::System)?, &folder).await
            }
            Self::Doubts { limit } => {
                let columns = columns![it: Doubt;
                    item: it.item_id, officers, recorded_start: cell::time(it.start_unix_ms), doubt: cell::code("doubt", &it.why),
                    activities: cell::list(&it.matters, |matter| cell::text(&matter.activity_id)),
                ];
                shown::fetch_and_print_rows(
                    globals,
                    &globals.connect_client(UsualRole::Custodian)?,
                    ListDoubtsRequest::default(),
                    limit,
                    &columns,
                )
                .await
            }
            Self::Answer { items, activity, .. } => {
                let request = request!(AnswerDoubtsRequest { item_ids: items, activity_id: activity.clone() });
                let answer = globals.connect_client(UsualRole::Custodian)?.ask(request).await?;
                shown::print_change_and_record(
                    globals,
                    "activity",
                    shown::to_string_or_empty(activity),
                    answer.record_seq,
                )
            }
        }
    }
}

impl Reading {
    async fn import_spreadsheet(
        &self,
        globals: &Globals,
        client: &Client,
        file: &Path,
        apply: bool,
    ) -> Result<(), Failure> {
        let output = globals.output();
        let bytes = text_file::read_bytes(file).map_err(Failure::file_error_mapper("read", file))?;
        let mapping = self.mapped.merge_over_earlier(Default::default())?;
        let Plan { mut rows, layout, unknown } =
            Box::pin(matters::plan_matters(client, &bytes, &mapping, self.trust_clocks)).await?;
        let bar = output.new_count_progress_bar("rows", rows.len() as u64);
        let mut ended = Ok(());
        if apply {
            ended =
                Box::pin(matters::post_matters(client, &mut rows, self.complete, |count| bar.inc(count as u64))).await;
        }
        bar.finish_and_clear();
        let time = |unix_ms: i64| cell::time(Some(unix_ms).filter(|ms| *ms != 0));
        let columns = columns![it: Row;
            row: it.place, activity: it.matter.activity_id, officers: cell::list(&it.matter.officers, |one| cell::text(&one.name)),
            start: time(it.matter.start_unix_ms), end: time(it.matter.end_unix_ms), case: it.matter.case_id,
            plan: cell::code("plan", &it.state), problem: it.problem.as_ref().map(|problem| output.lang.render(problem)),
            cards: cell::list(&it.matter.officers, |one| cell::text(&one.certificate)), unit: it.matter.unit_id,
            note: it.describe_remarks().map(|note| output.lang.render(&note)),
        ];
        // A terminal has no room for these.
        let json = |row: &Row| {
            let mut json = columns.fields_of_row(row).to_json();
            let it = &row.matter;
            for (key, text) in [("kind", &it.kind), ("place", &it.place), ("party", &it.party), ("title", &it.title)] {
                json[key] = text.as_str().into();
            }
            (json["opens_case"], json["namesakes"]) = (row.opens_case.into(), row.namesakes.clone().into());
            json
        };
        output.print_rows_with_json(&rows.iter().map(json).collect(), &rows, &columns)?;
        mapping::print_mapping(output, &layout, &unknown);
        ended?;
        if !apply && rows.iter().any(|row| row.problem.is_none() && row.planned_action() != Some(MatterPlan::Present)) {
            output.warn(msg!("hint-import-apply"));
        }
        match rows.iter().filter(|row| row.problem.is_some()).count() {
            0 => Ok(()),
            count => {
                let hint = if self.complete { msg!("hint-matters-not-complete") } else { msg!("hint-import-again") };
                Err(Failure::failed(msg!("import-bad-rows", count)).or_hint(hint))
            }
        }
    }

    /// Imports each spreadsheet that is dropped into a folder, the oldest first, and moves it to `done` or `failed` there.
    /// While the cluster is away, the files wait.
    async fn watch_folder(&self, globals: &Globals, client: &Client, folder: &Path) -> Result<(), Failure> {
        // With a wrong identity, every file would be moved to `failed`.
        client.ask(PlanMattersRequest::default()).await?;
        let output = globals.output();
        let mut seen = Vec::new();
        loop {
            let now = list_spreadsheets(folder)?;
            // A later file may correct an earlier one, so none passes one that is still being written.
            for (_, path, state) in now.iter().take_while(|look| seen.contains(*look)) {
                output.warn(msg!("matters-importing", path = path.display()));
                let outcome = self.import_spreadsheet(globals, client, path, true).await;
                if let Err(failure) = &outcome {
                    output.warn(failure.render(output.lang).trim_end());
                }
                // It was written again meanwhile, and is read again once it is still.
                if std::fs::symlink_metadata(path).map(|now| FileState::from_metadata(&now)).ok().as_ref()
                    != Some(state)
                {
                    break;
                }
                let kept = match outcome {
                    Ok(()) => folder.join("done"),
                    Err(failure) if failure.is_outage() => break,
                    // A wrong option or identity is no fault of the file.
                    Err(failure) if failure.exit_code() != 1 => return Err(failure),
                    Err(_) => folder.join("failed"),
                };
                let mut name = OsString::from(format!("{}-", client.now().0));
                name.push(path.file_name().unwrap_or_default());
                let moved = file::create_folder_durably(&kept).and_then(|()| std::fs::rename(path, kept.join(name)));
                moved.map_err(Failure::file_error_mapper("write", &kept))?;
            }
            seen = now;
            tokio::time::sleep(WATCH_PERIOD).await;
        }
    }
}

/// With their times of change, oldest first. Excel's lock files begin with `~$`.
fn list_spreadsheets(folder: &Path) -> Result<Vec<(Option<SystemTime>, PathBuf, FileState)>, Failure> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).map_err(Failure::file_error_mapper("read", folder))? {
        let entry = entry.map_err(Failure::file_error_mapper("read", folder))?;
        let name = entry.file_name().to_string_lossy().to_lowercase();
        if [".csv", ".xlsx", ".xls"].iter().any(|ending| name.ends_with(ending))
            && !name.starts_with(['~', '.'])
            && let Ok(metadata) = entry.metadata()
        {
            found.push((metadata.modified().ok(), entry.path(), FileState::from_metadata(&metadata)));
        }
    }
    found.sort_by(|one, other| (one.0, &one.1).cmp(&(other.0, &other.1)));
    Ok(found)
}
