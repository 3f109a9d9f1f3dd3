//! Takes over an old store: a tree of files, and the index that says what each is. The old store is only read.
//!
//! ```text
//!  index ─┐                             ┌─ offer ─┬─ foresee: the cluster rehearses the seal
//!  tree ──┼─ each row's file and state ─┤         └─ take: upload, seal, journal
//!  journal┘                             └─ report: every row, every file without one, and what was unseen
//! ```
//! A row is known by its file, its old number and its case. The cluster knows a repeated upload of it again, so a run can be
//! killed at any moment, and no row is taken twice if the journal is lost.

mod companions;
mod digest;
mod foresee;
mod index;
mod journal;
mod offer;
mod report;
mod spelling;
mod take;
mod tree;
mod unseen;

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use strongroom_client::{Client, Failure};
use strongroom_proto::takeover::ListTakeoversRequest;
use strongroom_types::{Message, case_number, media_facts::Source, msg, takeover};

use crate::register::{self, Existing, Register, UnknownWords};
use crate::table::{ColumnChoices, Layout, Values, numbers};
use index::Claims;
pub use journal::Journal;
use journal::{Key, Taken};
pub use report::{Counts, Entry, Line, Outcome, Paper};
pub use take::Inspection;
use tree::{Found, Kind, Tree};
pub use unseen::UnseenPath;

/// What people say once, and later runs remember.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct Settings {
    pub folder: PathBuf,
    pub index: PathBuf,
    /// The beginning of the index's paths that stands for the folder, such as `D:\video`.
    pub prefix: String,
    pub mapping: ColumnChoices,
}

/// Every row of an index with its file and its state.
pub struct Plan {
    name: String,
    rows: Vec<Row>,
    /// Items of earlier runs whose rows the index no longer has in that form.
    earlier: Vec<Taken>,
    /// Items that the cluster counts and the journal lacks.
    unlisted: u64,
    /// Whether earlier runs saw the store, and their list of files is lost.
    pub has_forgotten: bool,
    tree: Tree,
    pub layout: Layout,
    pub unknown: UnknownWords,
    /// A beginning of the index's paths without which a missing file would be found.
    pub likely_prefix: Option<String>,
}

struct Row {
    /// Its number as people see it.
    place: Box<str>,
    /// Its packed [`Claims`].
    claims: Box<str>,
    key: Key,
    /// Its position in the tree.
    file: Option<usize>,
    /// Whether its file is gone, or was never seen.
    is_absent: bool,
    /// Whether its file has another size than the item that was made of it.
    has_changed: bool,
    opens_case: bool,
    /// Known only after [`Plan::dry_run_and_mark_refused_rows`].
    start_source: Source,
    state: State,
}

#[derive(Clone)]
enum State {
    New,
    Taken(Taken),
    Missing,
    /// The row cannot be read, or its file could not be taken.
    Bad(Box<Message>),
}

impl Plan {
    /// Reads the tree and the index, and remembers the settings and the files. It blocks the task that calls it.
    pub async fn build_and_store_settings_and_files(
        client: &Client,
        name: &str,
        settings: &Settings,
        journal: &Journal,
    ) -> Result<Self, Failure> {
        let Settings { folder, index, prefix, mapping } = settings;
        let units = Existing::fetch(client, Register::Cases, &mapping.unit, &mapping.meanings).await?;
        let file = index::read_file_bytes(index)?;
        let taken = journal.read_taken_rows()?;
        // Until a row is taken, another folder corrects a mistake. Later it is the same store, mounted elsewhere.
        let begins_anew = taken.is_empty() && journal.read_settings()?.folder != *folder;
        let mut tree = Tree::read(folder, index, if begins_anew { Vec::new() } else { journal.read_seen_files()? })?;
        let mut rows = Vec::new();
        let mut unknown = UnknownWords::new();
        let mut seen = HashSet::new();
        let mut likely_prefix = None;
        let layout = index::for_each_row(&file, mapping, &mut |place, values| {
            // A bad row names its file all the same.
            let (path, found) =
                values.as_ref().map_or_else(|_| (String::new(), Ok(None)), |it| locate_file(&tree, it, prefix));
            let (file, meant) =
                found.as_ref().ok().and_then(Option::as_ref).map(|it| (it.position, it.name.clone())).unzip();
            file.into_iter().for_each(|position| tree.files[position].is_in_index = true);
            let kind = found.map(|_| file.map(|position| tree.files[position].kind));
            let read =
                values.as_ref().map_err(Message::clone).and_then(|it| Claims::from_values(it, &units, &mut unknown));
            let problem = read.as_ref().err().cloned();
            let within = spelling::strip_path_prefix(&path, prefix);
            let claims = Claims { path, name: meant.flatten(), ..read.unwrap_or_default() };
            // 0.2.0 knew a row by cells such as -1 too, which now stand for nothing.
            let cell = |field| match &values {
                Ok(values) if problem.is_none() => values.required_text(field).ok(),
                _ => None,
            };
            let [numbers, cases] = [("number", takeover::NUMBER), ("case", takeover::CASE)]
                .map(|(field, label)| [claims.label_value(label), cell(field).unwrap_or_default()]);
            let key_of = |(number, case): (usize, usize)| Key::new(name, &within, [numbers[number], cases[case]]);
            let known = [(0, 0), (0, 1), (1, 0), (1, 1)].into_iter().map(key_of).find(|key| taken.contains_key(key));
            let key = known.unwrap_or_else(|| key_of((0, 0)));
            let is_absent = matches!(kind, Ok(None | Some(Kind::Gone)));
            let state = match (problem, kind) {
                (Some(problem), _) => State::Bad(Box::new(problem)),
                _ if !seen.insert(key) => State::Bad(Box::new(msg!("takeover-row-repeats"))),
                // The old store may have deleted it since.
                _ if let Some(taken) = taken.get(&key) => State::Taken(*taken),
                (None, Err(problem)) => State::Bad(Box::new(problem)),
                (None, Ok(Some(Kind::Gone))) => State::Missing,
                (None, Ok(Some(kind))) => kind.problem().map_or(State::New, |problem| State::Bad(Box::new(problem))),
                (None, Ok(None)) if case_number::is_totals_footer(&claims.path) => {
                    State::Bad(Box::new(msg!("takeover-row-total")))
                }
                (None, Ok(None)) => {
                    likely_prefix = likely_prefix.take().or_else(|| tree.guess_prefix(&claims.path));
                    State::Missing
                }
            };
            rows.push(Row {
                place: place.into(),
                claims: claims.to_packed_json(),
                key,
                file,
                is_absent,
                has_changed: false,
                opens_case: false,
                start_source: Source::Unknown,
                state,
            });
        })?;
        Box::pin(mark_doubtful_cases_bad(client, &mut rows)).await?;
        if !journal.has_seen_list()? {
            let takeovers = Box::pin(client.ask(ListTakeoversRequest {})).await?.takeovers;
            if takeovers.iter().any(|one| one.name == name && one.items > 0) {
                journal.mark_seen_list_started_late()?;
            }
        }
        let has_forgotten = journal.is_seen_list_started_late()?;
        journal.store_seen_files(tree.files_expected_next_run())?;
        journal.store_settings(settings)?;
        let kept: HashSet<_> = taken.iter().filter(|(key, _)| seen.contains(*key)).map(|(_, it)| it.item).collect();
        let mut earlier: Vec<_> = taken.into_values().filter(|it| !kept.contains(&it.item)).collect();
        earlier.sort_unstable_by_key(|it| it.item);
        earlier.dedup_by_key(|it| it.item);
        Ok(Self {
            name: name.to_owned(),
            rows,
            earlier,
            unlisted: 0,
            has_forgotten,
            tree,
            layout,
            unknown,
            likely_prefix,
        })
    }
}

/// Makes bad the new rows that would open a case whose number is in doubt.
async fn mark_doubtful_cases_bad(client: &Client, rows: &mut [Row]) -> Result<(), Failure> {
    let mut exists = HashMap::<String, bool>::new();
    for row in rows {
        let State::New = row.state else { continue };
        let Some(number) = row.claims().labels.remove(takeover::CASE) else { continue };
        let Some(doubt) = numbers::why_case_number_doubtful(&number) else { continue };
        let is_known = match exists.get(&number).copied() {
            Some(is_known) => is_known,
            None => match register::find_case(client, &number).await {
                Err(error) if error.is_outage() => return Err(error.into()),
                found => matches!(found, Ok(Some(_))),
            },
        };
        exists.insert(number, is_known);
        if !is_known {
            row.state = State::Bad(Box::new(doubt));
        }
    }
    Ok(())
}

/// A row's path and file. A cell may show a bare name or 下载, and have the path in its hyperlink.
fn locate_file(tree: &Tree, values: &Values<'_>, prefix: &str) -> (String, Result<Option<Found>, Message>) {
    let text = index::file_path_of_row(values).unwrap_or_default();
    let by_text = tree.find_file(&text, prefix);
    let Some(link) = values.link_target("path") else { return (text, by_text) };
    match (by_text, tree.find_file(link, prefix)) {
        // A cell that was copied and typed over keeps its old link. It must not pass for the row of either file.
        (Ok(Some(one)), Ok(Some(other))) if one.position != other.position => {
            (format!("{text} ({link})"), Err(msg!("takeover-link-differs", link)))
        }
        // Cameras repeat their names, so a file of that name in another folder is other footage.
        (Ok(Some(one)), Ok(None))
            if !text.contains(['/', '\\']) && tree.hyperlink_means_other_file(link, prefix, &one) =>
        {
            (format!("{text} ({link})"), Err(msg!("takeover-link-missing", link)))
        }
        (found @ Ok(Some(_)), _) | (found @ Err(_), Ok(None)) => (text, found),
        (Ok(None), Ok(None)) if text.contains('.') => (text, Ok(None)),
        (_, found) => (link.to_owned(), found),
    }
}

impl Row {
    fn claims(&self) -> Claims {
        serde_json::from_str(&self.claims).expect("it was written as that")
    }
}

impl Settings {
    /// Refuses a place for our own files that lies in the old store.
    pub fn refuse_path_in_old_store(&self, path: &Path) -> Result<(), Failure> {
        let path = std::path::absolute(path).map_err(Failure::file_error_mapper("write", path))?;
        let real = path.ancestors().find_map(|known| known.canonicalize().ok());
        let mut old = [&self.folder, &self.index].into_iter().filter_map(|old| old.canonicalize().ok());
        if real.is_some_and(|real| old.any(|old| real.starts_with(old))) {
            return Err(Failure::usage(msg!("takeover-path-in-old-store", path = path.display())));
        }
        Ok(())
    }
}
