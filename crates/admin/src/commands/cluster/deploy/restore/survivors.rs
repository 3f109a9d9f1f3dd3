//! Plans a restore on the machines that are left, from the newest state among them, a backup and the archives.

use std::collections::BTreeSet;
use std::path::PathBuf;

use serde_json::Value;
use strongroom_bootstrap::home::{create_private_folder, write_private_atomically};
use strongroom_bootstrap::shares::recover_key_from_files;
use strongroom_client::Failure;
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_i18n::Lang;
use strongroom_terminal::output::Output;
use strongroom_terminal::session::Globals;
use strongroom_types::{Message, msg};

use super::super::host::{map_in_parallel, write_temp_file};
use super::machine::{FOLDER, Machine};
use super::{ORDER, Run, path_text};
use crate::show;

/// So many machines load a state from outside, and can then vote.
const VOTERS: usize = 3;
const SURVEY: &str = "own.survey";

/// What a stopped machine holds.
struct Surveyed<'a> {
    machine: &'a Machine<'a>,
    /// The term and the index of its last log entry. None without metadata.
    end: Option<(u64, u64)>,
    /// Its signed survey.
    letter: String,
}

/// A state from outside the machines.
enum Source<'a> {
    Backup(&'a PathBuf),
    Archive(&'a str),
}

/// Stops the machines, makes the plan where the newest state is, shows it, and returns the path of the unsigned order.
pub(super) fn stop_survivors_and_plan_restore(
    run: &Run,
    globals: &Globals,
    machines: &[&Machine<'_>],
) -> Result<PathBuf, Failure> {
    let planned = survey_and_plan(run, globals, machines);
    let cleared: Result<(), _> =
        map_in_parallel(machines, |machine| machine.delete_work_folder()).into_iter().collect();
    planned.and_then(|path| cleared.map(|()| path))
}

fn survey_and_plan(run: &Run, globals: &Globals, machines: &[&Machine<'_>]) -> Result<PathBuf, Failure> {
    let output = globals.output();
    let key = (!run.shares.is_empty()).then(|| recover_key_from_files(&run.shares)).transpose()?;
    let sources: Vec<_> =
        run.backup.iter().map(Source::Backup).chain(run.archives.iter().map(|place| Source::Archive(place))).collect();
    if key.is_none() && (!sources.is_empty() || machines.iter().all(|machine| !machine.has_key)) {
        return Err(Failure::usage(msg!("restore-needs-shares")).or_hint(msg!("hint-restore-give-shares")));
    }
    map_in_parallel(machines, |machine| machine.stop()).into_iter().collect::<Result<(), _>>()?;
    load_newest_source(run, output, (&sources, key.as_ref()), &choose_voters(machines))?;

    let surveys =
        map_in_parallel(machines, |machine| survey_machine(machine)).into_iter().collect::<Result<Vec<_>, _>>()?;
    let newest = surveys.iter().filter(|it| it.end.is_some()).max_by_key(|it| (it.end, it.machine.has_key));
    let no_state = || Failure::failed(msg!("restore-no-metadata-left")).or_hint(msg!("hint-restore-name-backup"));
    let planner = newest.ok_or_else(no_state)?.machine;
    if key.is_none() && !planner.has_key {
        send_key_to_planner(run, &surveys, planner)?;
    }
    output.warn(plan_on_machine(run, output.lang, planner, (&surveys, key.as_ref()))?.trim_end());
    let path = run.to.join(ORDER);
    create_private_folder(&run.to)?;
    write_private_atomically(&path, planner.read_work_file(ORDER)?.as_bytes())?;
    Ok(path)
}

/// Machines that had the key come first, then those that had a catalogue, and each from a new district if there is one.
fn choose_voters<'a>(machines: &[&'a Machine<'a>]) -> Vec<&'a Machine<'a>> {
    let mut left = machines.to_vec();
    let mut chosen = Vec::new();
    let mut districts = BTreeSet::new();
    while chosen.len() < VOTERS {
        let rank = |it: &Machine<'_>| {
            (!it.entry.kind().serves_catalogue(), districts.contains(&it.entry.district.0), !it.has_key, it.node)
        };
        let Some((position, _)) = left.iter().enumerate().min_by_key(|(_, it)| rank(it)) else { break };
        let machine = left.remove(position);
        districts.insert(&machine.entry.district.0);
        chosen.push(machine);
    }
    chosen
}

/// Has the machines load the newest source. Their own metadata still counts if it is newer.
fn load_newest_source(
    run: &Run,
    output: Output,
    (sources, key): (&[Source<'_>], Option<&KeyEncryptionKey>),
    machines: &[&Machine<'_>],
) -> Result<(), Failure> {
    let Some((first, others)) = machines.split_first() else { return Ok(()) };
    let mut loaded = Vec::new();
    for source in sources {
        let records = source.load_onto_machine(run, first, key)?;
        show::warn_with_subject(output, first.name(), &msg!("restore-source-loaded", source = source.name(), records));
        // A history that an earlier restore has left may have more records, and has an earlier term.
        loaded.push((survey_machine(first)?.end, records));
    }
    let Some((newest, _)) = loaded.iter().enumerate().max_by_key(|(_, position)| **position) else { return Ok(()) };
    // Each load replaces the one before, so the first machine has the last source.
    let lacking = if newest + 1 == sources.len() { others } else { machines };
    map_in_parallel(lacking, |machine| sources[newest].load_onto_machine(run, machine, key).map(drop))
        .into_iter()
        .collect()
}

impl Source<'_> {
    fn name(&self) -> String {
        match self {
            Self::Backup(folder) => path_text(folder),
            Self::Archive(place) => (*place).to_owned(),
        }
    }

    /// Returns the number of its records.
    fn load_onto_machine(
        &self,
        run: &Run,
        machine: &Machine<'_>,
        key: Option<&KeyEncryptionKey>,
    ) -> Result<u64, Failure> {
        let words = match self {
            Self::Backup(folder) => {
                vec!["node".to_owned(), "load-backup".to_owned(), machine.copy_to_work_folder(folder, "backup")?]
            }
            Self::Archive(place) => {
                let mut words = vec!["archive".to_owned(), "load".to_owned(), (*place).to_owned()];
                if let Some(file) = &run.credentials
                    && place.contains("://")
                {
                    words.push(format!("--credentials={}", machine.copy_to_work_folder(file, "credentials")?));
                    words.push(format!("--region={}", run.region));
                }
                words.extend(run.head.iter().map(|head| format!("--head={head}")));
                words
            }
        };
        let words: Vec<_> = ["--output=json"].into_iter().chain(words.iter().map(String::as_str)).collect();
        Ok(parse_json_output(machine, &machine.run_program(&words, key)?)?["records"].as_u64().unwrap_or_default())
    }
}

fn survey_machine<'a>(machine: &'a Machine<'a>) -> Result<Surveyed<'a>, Failure> {
    // This makes the folder.
    machine.copy_to_work_folder(write_temp_file("")?.path(), SURVEY)?;
    let said = parse_json_output(
        machine,
        &machine.run_program(&["--output=json", "node", "survey", "--to", &work_file_path(SURVEY)], None)?,
    )?;
    let end = |entry: &str| entry.split_once('-').and_then(|(term, index)| term.parse().ok().zip(index.parse().ok()));
    Ok(Surveyed { machine, end: said["entry"].as_str().and_then(end), letter: machine.read_work_file(SURVEY)? })
}

/// A voter with older metadata refuses to plan, and seals the key for the machine that must.
fn send_key_to_planner(run: &Run, surveys: &[Surveyed<'_>], planner: &Machine<'_>) -> Result<(), Failure> {
    let voter = surveys.iter().find(|it| it.machine.has_key && it.end.is_some());
    let no_voter = || Failure::usage(msg!("restore-needs-shares")).or_hint(msg!("hint-restore-give-shares"));
    let voter = voter.ok_or_else(no_voter)?.machine;
    let refused = plan_on_machine(run, Lang::En, voter, (surveys, None));
    let sealed = voter.read_work_file(ORDER).or_else(|missing| refused.and(Err(missing)))?;
    planner.copy_to_work_folder(write_temp_file(&sealed)?.path(), ORDER).map(drop)
}

/// Returns the plan as that machine shows it.
fn plan_on_machine(
    run: &Run,
    lang: Lang,
    planner: &Machine<'_>,
    (surveys, key): (&[Surveyed<'_>], Option<&KeyEncryptionKey>),
) -> Result<String, Failure> {
    let folder = tempfile::tempdir().map_err(Failure::file_error_mapper("create", &std::env::temp_dir()))?;
    let mut words = vec![format!("--lang={}", if lang == Lang::Zh { "zh" } else { "en" })];
    words.extend(["cluster", "restore", "plan"].map(str::to_owned));
    for (number, one) in surveys.iter().enumerate() {
        write_private_atomically(&folder.path().join(number.to_string()), one.letter.as_bytes())?;
        words.push(work_file_path(&format!("surveys/{number}")));
    }
    planner.copy_to_work_folder(folder.path(), "surveys")?;
    words.extend([format!("--reason={}", run.reason), format!("--to={}", work_file_path(ORDER))]);
    let shown = planner.run_program(&words.iter().map(String::as_str).collect::<Vec<_>>(), key)?;
    // The file and the next step are those of the manual procedure.
    let next = lang.render(&msg!("hint-sign-restore-next"));
    Ok(shown.lines().filter(|line| !line.contains(FOLDER) && *line != next).collect::<Vec<_>>().join("\n"))
}

fn work_file_path(name: &str) -> String {
    format!("{FOLDER}/{name}")
}

fn parse_json_output(machine: &Machine<'_>, said: &str) -> Result<Value, Failure> {
    serde_json::from_str(said).map_err(|error| {
        Failure::failed(msg!("deploy-machine-failed", machine = machine.name(), said = Message::english_prose(error)))
    })
}
