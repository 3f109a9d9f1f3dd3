//! `station check`: what a station would take from a card.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use strongroom_card::Why;
use strongroom_client::Failure;
use strongroom_station::config::{Config, USUAL_PATH};
use strongroom_station::model;
use strongroom_station::plan::{self, Planned};
use strongroom_terminal::output::Output;
use strongroom_types::station::Trouble;
use strongroom_types::{Joint, Message, msg};

const COLUMNS: [&str; 9] = [
    "file",
    "size=size_bytes",
    "device",
    "media type",
    "recorded start",
    "start source",
    "recorded end",
    "clearable",
    "findings",
];

pub(super) fn run(card: &Path, config: Option<PathBuf>, output: Output) -> Result<(), Failure> {
    let config = config.or_else(|| Some(PathBuf::from(USUAL_PATH)).filter(|path| path.exists()));
    let (models, clear) = match config {
        Some(path) => Config::load(&path).map(|config| (config.models, config.clear))?,
        None => (model::built_in(), Vec::new()),
    };
    fs::read_dir(card).map_err(Failure::file("read", card))?;
    let plan = plan::of_card(card, &[], &models);
    if plan.is_foreign {
        let [cause, remedy] = Trouble::Foreign.told();
        let tried =
            msg!("station-models-tried", models = Joint::Comma.of(models.iter().map(|model| model.name.as_str())));
        return Err(Failure::failed(Joint::Semicolon.of([cause, tried])).hint(remedy));
    }
    let (mut files, mut unread) =
        (Vec::new(), plan.unread.into_iter().map(|(_, why)| Failure::failed(why)).collect::<Vec<_>>());
    for file in &plan.files {
        match told(file) {
            Ok(told) => files.push(told),
            Err(error) => unread.push(Failure::file("read", &file.found.path)(error)),
        }
    }
    let within = |path: &PathBuf| path.strip_prefix(card).unwrap_or(path).display().to_string();
    let skipped = plan.skipped.iter().flat_map(|(why, paths)| paths.iter().map(move |path| (why, within(path))));
    let (model, lang) = (plan.model.map(|model| &model.name), output.data_lang());
    let json = json!({
        "model": model,
        "clears": model.is_some_and(|model| clear.contains(model)),
        "files": files,
        "skipped": skipped.map(|(why, file)| json!({ "file": file, "why": lang.render(&if *why == Why::Other { msg!("station-skipped-other") } else { why.told() }) })).collect::<Vec<_>>(),
        "unread": unread.iter().map(|why| lang.render(why.message())).collect::<Vec<_>>(),
    });
    output.show(&json, |page| {
        page.print(match model {
            Some(model) if clear.contains(model) => msg!("station-check-clears", model, count = files.len()),
            Some(model) => msg!("station-check-keeps", model, count = files.len()),
            None => msg!("station-check-empty"),
        });
        page.things(&json["files"], &COLUMNS);
        page.things(&json["skipped"], &["not taken=file", "why"]);
    })?;
    if unread.is_empty() {
        return Ok(());
    }
    let causes: Vec<Message> = unread.iter().map(|why| why.message().clone()).collect();
    Err(Failure::failed(Joint::Line.of(causes)).hint(msg!("hint-bay-unreadable")))
}

fn told(planned: &Planned) -> std::io::Result<Value> {
    let file = File::open(&planned.found.path)?;
    let metadata = file.metadata()?;
    let read = planned.describe((&file, None), &metadata);
    Ok(json!({
        "file": planned.found.within,
        "size_bytes": metadata.len(),
        "device": planned.number,
        "media_type": read.media_type.map(|kind| kind.name()),
        "companion": planned.found.is_companion,
        "recorded_start": read.start.to_string(),
        "start_source": read.facts.start_source.name(),
        "recorded_end": (read.end > read.start).then(|| read.end.to_string()),
        "clearable": planned.is_clearable,
        "findings": read.facts.findings.iter().map(|finding| finding.name()).collect::<Vec<_>>(),
    }))
}
