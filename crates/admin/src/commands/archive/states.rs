//! The states of the metadata in archives and backups, and the choice of the one that descends from all others.
//!
//! Where there is no such state, people choose. Nothing here can write to an archive.

use std::collections::BTreeSet;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use strongroom_archive::history::{HeadName, Lineage, StatePosition};
use strongroom_archive::layout::{self, CONTENTS, Head};
use strongroom_archive::targets::{self, ArchiveReader, Object};
use strongroom_bootstrap::clock;
use strongroom_bootstrap::home::{offline_node_failure, write_private_atomically};
use strongroom_client::Failure;
use strongroom_client::backup::BackupError;
use strongroom_codec::backup::BackupKey;
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_custody::archive::ArchiveRegister;
use strongroom_custody::base::cluster::COUNTERS;
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::table::Page;
use strongroom_i18n::{columns, keys};
use strongroom_machine::Genesis;
use strongroom_node::offline::{MetadataExtent, archive as offline};
use strongroom_terminal::output::Output;
use strongroom_terminal::signals;
use strongroom_types::rows::{RowError, Rows};
use strongroom_types::{ArchiveSettings, Joint, Message, Reason, RecordSeq, UnixMillis, msg};
use tempfile::TempDir;

use crate::backups;
use crate::commands::backup::run_in_private_folder;

/// Histories in one place that are compared.
const STATES_MAX: usize = 100;

/// The newest state of one history in one place.
#[derive(Clone)]
pub(super) struct State {
    pub(super) place: String,
    /// Of its head, or the file of its backup.
    pub(super) name: String,
    pub(super) position: StatePosition,
    items: Option<u64>,
    /// None for a backup.
    pub(super) archive: Option<(RecordSeq, Arc<dyn ArchiveReader>)>,
    /// None for a backup, and where the shares do not open it.
    pub(super) head: Option<Arc<Head>>,
    /// `--head` names it.
    is_named: bool,
}

/// All states that were given, the newest first.
pub(super) struct States {
    pub(super) all: Vec<State>,
    /// The newest head that opens. It has what no backup holds: the genesis file and the client CAs.
    pub(super) newest: Arc<Head>,
    pub(super) genesis: Genesis,
    named: Option<String>,
    kek: KeyEncryptionKey,
    output: Output,
}

/// A state that was verified, and what became of it.
pub(super) struct Chosen<T> {
    pub(super) state: State,
    /// Its tables, encrypted.
    pub(super) metadata: TempDir,
    /// Whether another state has records that it lacks.
    pub(super) leaves_behind: bool,
    pub(super) made: T,
}

impl States {
    pub(super) async fn find(
        places: Vec<ArchiveSettings>,
        named: Option<String>,
        kek: &KeyEncryptionKey,
        output: Output,
    ) -> Result<Self, Failure> {
        let mut all = Vec::new();
        let key = BackupKey::derive(kek);
        let mut unopened = None;
        for settings in places {
            let source: Arc<dyn ArchiveReader> = targets::open(&settings, clock::clock_and_random()?.clock).await?;
            let heads = match (layout::list_heads(&*source, "").await, &named) {
                (Err(refusal), Some(start)) if refusal == targets::listing_too_long_refusal() => {
                    layout::list_heads(&*source, start).await?
                }
                (heads, _) => heads?,
            };
            if heads.is_empty() {
                return Err(Failure::from_operation_and_cause(
                    Message::text(&settings.place),
                    msg!("archive-has-no-head"),
                )
                .or_hint(msg!("hint-archive-check-address")));
            }
            let mut seen = BTreeSet::new();
            for (name, (object, _)) in &heads {
                let is_meant = |start: &String| {
                    object.name["heads/".len()..].starts_with(start.trim_start_matches("heads/"))
                        || name.position.history.to_string() == *start
                };
                let is_named = named.as_ref().is_some_and(is_meant);
                let of = (&name.cluster, name.archive, &name.position.history);
                let is_newest = seen.insert((of, false));
                if (is_named && seen.insert((of, true))) || (is_newest && seen.len() <= STATES_MAX) {
                    let head = open_first_readable_head(
                        &*source,
                        &key,
                        output,
                        heads.iter().filter(|(other, _)| other == name),
                    )
                    .await?;
                    all.push(State {
                        place: settings.place.clone(),
                        name: head.as_ref().map_or(&object.name, |head| &head.name).clone(),
                        position: name.position.clone(),
                        items: head.as_ref().and_then(|head| head.items),
                        archive: Some((name.archive, Arc::clone(&source))),
                        head: head.map(Arc::new),
                        is_named,
                    });
                }
            }
            if seen.len() > STATES_MAX && named.is_none() {
                return Err(forked_failure());
            }
            if all.iter().all(|state| state.head.is_none())
                && let Some(older) = open_first_readable_head(&*source, &key, output, heads.iter()).await?
            {
                let passed = msg!("archive-newer-head-unopened", newer = heads[0].1.0.name, head = older.name);
                unopened = Some(Failure::failed(passed).or_hint(msg!("hint-archive-newer-shares")));
            }
        }
        all.sort_by(|one, other| other.position.cmp(&one.position));
        let Some(newest) = all.iter().find_map(|state| state.head.clone()) else {
            let nothing = || {
                Failure::failed(msg!("archive-shares-open-nothing", key = key.kek_id()))
                    .or_hint(msg!("hint-use-shares-of-backup"))
            };
            return Err(unopened.unwrap_or_else(nothing));
        };
        let genesis =
            Genesis::from_bytes(&hex::decode(&newest.genesis).unwrap_or_default()).map_err(Failure::failed)?;
        // Several clusters can share a place.
        let ours = format!("heads/{}-", hex::encode(genesis.create.cluster.cluster.as_bytes()));
        all.retain(|state| state.name.starts_with(&ours));
        Ok(Self { all, newest, genesis, named, kek: kek.clone(), output })
    }

    /// Adds the newest backup of a folder. Only its rows tell its history, so it is unpacked `below` a folder.
    pub(super) async fn add_backup(&mut self, path: &Path, below: &Path) -> Result<(), Failure> {
        let found = backups::read_backups_in_or_beside(path)?;
        if let Some(file) = found.damaged_heads().first()
            && path.is_dir()
        {
            return Err(Failure::from(BackupError::Damaged(file.clone())).or_hint(msg!("hint-name-complete-backup")));
        }
        let stored = backups::choose_backup(&found, path)?;
        let place = path.display().to_string();
        let mut state = State {
            is_named: self.named.as_ref() == Some(&place),
            place,
            name: stored.path.display().to_string(),
            position: StatePosition {
                history: Default::default(),
                records: 0,
                at: UnixMillis(stored.head.taken_at_unix_ms),
            },
            items: None,
            archive: None,
            head: None,
        };
        let look = |rows: &mut dyn Rows, held: MetadataExtent| {
            let items = COUNTERS.read(rows, &()).map_err(offline_node_failure)?.map(|counters| counters.items);
            Ok((Lineage::read(rows).map_err(offline_node_failure)?.own_history(), held.records, items))
        };
        (state.position.history, state.position.records, state.items) =
            self.fetch_and_verify(&state, below, look).await?.1;
        self.all.push(state);
        self.all.sort_by(|one, other| other.position.cmp(&one.position));
        Ok(())
    }

    /// Does `work` on the state that people have named, or on the one that descends from all others.
    pub(super) async fn run_on_chosen_state<T: Send + 'static>(
        &self,
        below: &Path,
        work: impl FnOnce(&State, &mut dyn Rows, MetadataExtent) -> Result<T, Failure> + Clone + Send + 'static,
    ) -> Result<Chosen<T>, Failure> {
        let mut failure = None;
        for state in self.all.iter().filter(|state| state.is_named || self.named.is_none()) {
            let all = self.all.clone();
            let own = state.clone();
            let work = work.clone();
            // After a failure, not even a name lets an older state stand in unseen.
            let is_forced = state.is_named && failure.is_none();
            let look = move |rows: &mut dyn Rows, held| {
                let is_whole = descends_from_all(rows, &all).map_err(offline_node_failure)?;
                Ok((is_whole || is_forced).then(|| (work(&own, rows, held), !is_whole)))
            };
            match signals::run_until_interrupted(async { Ok(self.fetch_and_verify(state, below, look).await) }).await? {
                Ok((metadata, Some((made, leaves_behind)))) => {
                    return Ok(Chosen { state: state.clone(), metadata, leaves_behind, made: made? });
                }
                Ok((_, None)) => drop(failure.get_or_insert_with(forked_failure)),
                Err(error) => drop(failure.get_or_insert(error)),
            }
        }
        let failure = failure.unwrap_or_else(|| Failure::failed(msg!("archive-has-no-head")));
        self.output.print_page_to_stderr(|page| {
            page.write_message(msg!("archive-states-found"));
            self.print_table(page);
            self.all.iter().for_each(|state| {
                page.write_line(format!("--head {}", if state.archive.is_some() { &state.name } else { &state.place }))
            });
        });
        Err(failure)
    }

    pub(super) fn json_cell(&self) -> Cell {
        cell::list(&self.all, |it| {
            let StatePosition { history, records, at } = &it.position;
            let place = &it.place;
            let head = &it.name;
            let items = it.items;
            Cell::Named(keys![place, head, history: cell::text(history), written_at: at, records, items])
        })
    }

    pub(super) fn print_table(&self, page: &mut Page) {
        page.write_table_if_any(
            &self.all,
            &columns![it: State;
                stored_at: it.place, history: cell::text(&it.position.history), written_at: it.position.at,
                records: it.position.records, items,
            ],
        );
    }

    /// Fetches a state, verifies it and looks at its rows.
    async fn fetch_and_verify<T: Send + 'static>(
        &self,
        state: &State,
        below: &Path,
        look: impl FnOnce(&mut dyn Rows, MetadataExtent) -> Result<T, Failure> + Send + 'static,
    ) -> Result<(TempDir, T), Failure> {
        let folder = tempfile::tempdir_in(below).map_err(Failure::file_error_mapper("write", below))?;
        // The genesis file names people, so it stays out of `below`, which travels to every machine.
        let apart = tempfile::tempdir().map_err(Failure::file_error_mapper("write", &std::env::temp_dir()))?;
        let genesis = apart.path().join("genesis.cbor");
        write_private_atomically(&genesis, &self.genesis.to_bytes())?;
        match (&state.archive, &state.head) {
            (Some((_, source)), Some(head)) => {
                let bar = self.output.new_bytes_progress_bar("", head.tables.iter().map(|part| part.size_bytes).sum());
                layout::download_tables(&**source, head, folder.path(), |bytes| bar.inc(bytes)).await?;
                bar.finish_and_clear();
            }
            (Some(_), None) => {
                let passed = msg!("archive-newer-head-unopened", newer = state.name, head = self.newest.name);
                return Err(Failure::failed(passed).or_hint(msg!("hint-archive-newer-shares")));
            }
            (None, _) => copy_backup(Path::new(&state.place), folder.path())?,
        }
        let metadata: PathBuf = folder.path().to_owned();
        let kek = self.kek.clone();
        let looking = run_in_private_folder(move |scratch| {
            offline::with_verified_unpacked_rows((&metadata, &genesis), scratch, &kek, look)
                .map_err(offline_node_failure)?
        });
        Ok((folder, looking.await?))
    }
}

fn forked_failure() -> Failure {
    Failure::failed(msg!("archive-states-fork")).or_hint(msg!("hint-archive-choose-state"))
}

/// The first of these heads that opens. One in cold storage is an error only if none does.
async fn open_first_readable_head(
    source: &dyn ArchiveReader,
    key: &BackupKey,
    output: Output,
    heads: impl Iterator<Item = &(HeadName, (Object, u64))>,
) -> Result<Option<Head>, Failure> {
    let mut failed = None;
    for (_, listed) in heads {
        match layout::open_head(source, key, listed).await {
            Ok(Some(head)) => return Ok(Some(head)),
            Err(refusal) if !targets::is_permanent_error(&refusal) => return Err(refusal.into()),
            Err(refusal) if refusal.reason == Reason::Corrupt => {
                output.warn(Joint::Semicolon.join([refusal.message, refusal.remedy]));
            }
            other => failed = failed.or_else(|| other.err()),
        }
    }
    failed.map_or(Ok(None), |refusal| Err(refusal.into()))
}

/// A history that legal and the head have given up does not count.
fn descends_from_all(rows: &dyn Rows, states: &[State]) -> Result<bool, RowError> {
    let lineage = Lineage::read(rows)?;
    let register = ArchiveRegister::read(rows)?;
    Ok(states.iter().all(|State { position, head, .. }| {
        (lineage.descends_from(position) && head.as_ref().is_none_or(|head| head.is_ledger_prefix_of(rows)))
            || register.archives.iter().any(|row| position.is_discarded_in(row))
    }))
}

/// Lays a backup out as `layout::download_tables` does a head.
fn copy_backup(path: &Path, folder: &Path) -> Result<(), Failure> {
    let found = backups::read_backups_in_or_beside(path)?;
    let head = &backups::choose_backup(&found, path)?.head;
    write_private_atomically(&folder.join(CONTENTS), &head.contents)?;
    for part in &head.parts {
        let mut from = found.open_part(&part.name)?;
        let to = folder.join(hex::encode(&part.name));
        let copied = File::create_new(&to)
            .and_then(|mut file| std::io::copy(&mut from, &mut file).and_then(|_| file.sync_all()));
        copied.map_err(Failure::file_error_mapper("write", &to))?;
    }
    Ok(())
}
