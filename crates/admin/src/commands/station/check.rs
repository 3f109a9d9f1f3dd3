//! `station check`: what a station would take from a card.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use strongroom_card::SkipReason;
use strongroom_client::Failure;
use strongroom_i18n::cell::{self, Cell, Fields};
use strongroom_i18n::{columns, fields, keys};
use strongroom_station::config::{Config, USUAL_PATH};
use strongroom_station::model;
use strongroom_station::plan::{self, PlannedFile};
use strongroom_terminal::output::Output;
use strongroom_types::station::Trouble;
use strongroom_types::{Joint, Message, UnixMillis, msg};

/// A file that the station would take.
struct Taken<'a> {
    planned: &'a PlannedFile,
    size_bytes: u64,
    media_type: Option<Cell>,
    recorded_start: UnixMillis,
    start_source: Cell,
    recorded_end: Option<UnixMillis>,
    findings: Cell,
}

pub(super) fn preview_card_ingest(card: &Path, config: Option<PathBuf>, output: Output) -> Result<(), Failure> {
    let config = config.or_else(|| Some(PathBuf::from(USUAL_PATH)).filter(|path| path.exists()));
    let (models, clear) = match config {
        Some(path) => Config::load(&path).map(|config| (config.models, config.clear))?,
        None => (model::built_in_camera_models(), Vec::new()),
    };
    fs::read_dir(card).map_err(Failure::file_error_mapper("read", card))?;
    let plan = plan::plan_card(card, &[], &models);
    if plan.is_foreign {
        let [cause, remedy] = Trouble::Foreign.cause_and_remedy();
        let tried =
            msg!("station-models-tried", models = Joint::Comma.join(models.iter().map(|model| model.name.as_str())));
        return Err(Failure::failed(Joint::Semicolon.join([cause, tried])).or_hint(remedy));
    }
    let mut files = Vec::new();
    let mut unread = plan.unread.into_iter().map(|(_, why)| Failure::failed(why)).collect::<Vec<_>>();
    for file in &plan.files {
        match Taken::from_planned_file(file) {
            Ok(taken) => files.push(taken),
            Err(error) => unread.push(Failure::file_error_mapper("read", &file.found.path)(error)),
        }
    }
    let within = |path: &PathBuf| path.strip_prefix(card).unwrap_or(path).display().to_string();
    let why = |why: &SkipReason| if *why == SkipReason::Other { msg!("station-skipped-other") } else { why.describe() };
    let skipped = plan.skipped.iter().flat_map(|(kind, paths)| paths.iter().map(move |path| (within(path), why(kind))));
    let skipped: Vec<_> = skipped.collect();
    let model = plan.model.map(|model| &model.name);
    let unread: Vec<_> = unread.iter().map(|why| why.message().clone()).collect();
    let json = keys![
        model, clears: model.is_some_and(|model| clear.contains(model)),
        files: files.iter().map(Taken::json_fields).collect::<Vec<_>>(),
        skipped: skipped.iter().map(|(file, why)| fields![file, why]).collect::<Vec<_>>(), unread,
    ]
    .to_json();
    output.print_json_or_text(&json, |page| {
        page.write_message(match model {
            Some(model) if clear.contains(model) => msg!("station-check-clears", model, count = files.len()),
            Some(model) => msg!("station-check-keeps", model, count = files.len()),
            None => msg!("station-check-empty"),
        });
        page.write_table_if_any(
            &files,
            &columns![it: Taken<'_>;
                file: it.planned.found.within, size: cell::size(it.size_bytes), device: it.planned.number, media_type,
                recorded_start, start_source, recorded_end, clearable: it.planned.is_clearable, findings,
            ],
        );
        page.write_table_if_any(&skipped, &columns![it: (String, Message); not_taken: it.0, why: it.1]);
    })?;
    if unread.is_empty() {
        return Ok(());
    }
    Err(Failure::failed(Joint::Line.join(unread)).or_hint(msg!("hint-bay-unreadable")))
}

impl<'a> Taken<'a> {
    fn from_planned_file(planned: &'a PlannedFile) -> std::io::Result<Self> {
        let file = File::open(&planned.found.path)?;
        let metadata = file.metadata()?;
        let read = planned.read_file_description((&file, None), &metadata)?;
        Ok(Self {
            planned,
            size_bytes: metadata.len(),
            media_type: read.media_type.map(|kind| cell::code("media_type", kind.name())),
            recorded_start: read.start,
            start_source: cell::code("start_source", read.facts.start_source.name()),
            recorded_end: (read.end > read.start).then_some(read.end),
            findings: cell::codes("findings", read.facts.findings.iter().map(|finding| finding.name())),
        })
    }

    fn json_fields(&self) -> Fields {
        let it = self;
        let PlannedFile { found, number, is_clearable, .. } = self.planned;
        fields![it;
            file: found.within, size_bytes, device: number, media_type, companion: found.is_companion, recorded_start,
            start_source, recorded_end, clearable: is_clearable, findings,
        ]
    }
}
