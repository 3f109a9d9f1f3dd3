//! What a film of 100 MB costs in metadata while it is kept, and for ever after its disposal.
//!
//! The product's state machine decides every command, over rows in memory. After each half, all rows go into a node's
//! database, whose compacted files are measured. Left out is what expires: the Raft log and the remembered answers.

mod city;

use std::{collections::BTreeMap, fs, ops::Bound, path::Path, time::Instant};

use anyhow::{Context, Result, bail, ensure};
use strongroom_custody::{
    Answer,
    base::cluster::COUNTERS,
    disposal::{ApproveDisposal, ExecuteDisposal, ProposeDisposal, ProposedItem, SignDisposal, series::ProposeSeries},
    ingest::upload::{CommitProgress, Seal, SealOriginal},
    item::manifest::{ChunkEntry, CommittedChunks, MANIFEST, ManifestRun},
    tick::AdvanceClock,
};
use strongroom_ledger::tree;
use strongroom_metastore::load::BulkLoad;
use strongroom_testkit::{Cluster, Random, Shape};
use strongroom_types::{
    ChunkDigest, ChunkIndex, ItemId, KeyHash, PlacementEpoch, SubtreeValue, UploadEpoch, VolumeId, limits,
    media_facts::MediaFacts,
    rows::{MemoryRows, RowError, Rows, StoredRow, TableId},
};

use super::{DAY_MS, Figures, agency, disposal::DUE_AFTER_DAYS, make};
use crate::{custody::identity_key_hash, print_progress};
use city::City;

const FILM_BYTES: u64 = 100_000_000;
/// About a day's films of 5,000 cameras.
const SERIES_ITEMS: usize = 125_000;
const BATCH_ITEMS: usize = 250;
const ROWS_PER_WRITE: usize = 10_000;

type Maker = make::Maker<Tables>;

/// Seals `count` films, and disposes of them all.
pub(crate) fn measure(binary: &Path, count: u64) -> Result<Figures> {
    ensure!(binary.is_file(), "{} is not there: run `make build` first", binary.display());
    ensure!(count > 0, "it takes at least one item");
    // This cluster only provides the first rows and the people's keys.
    let cluster = Cluster::start_new(binary, Shape::default());
    let first_rows = BulkLoad::open(&make::register_station_and_stop(&cluster)?[0])?.remove_and_return_all_rows()?;
    let mut maker = Maker { rows: Tables(vec![MemoryRows::default(); 256]), random: Random::new(1) };
    for (table, key, value) in first_rows.iter().filter(|(table, ..)| *table != city::NODES_TABLE) {
        maker.rows.write(table, key, value.to_vec());
    }
    let city = City::register(&mut maker)?;
    maker.register_units_and_devices(&cluster)?;
    let start = Instant::now();
    let empty_bytes = measure_database_bytes(&maker.rows)?;
    let mut figures = Figures::new();
    let mut note_per_film = |key, total: u64| {
        let value = total as f64 / count as f64;
        print_progress(&format!("{key} {value:.3}, {:.0?}", start.elapsed()));
        figures.push((key, value));
    };

    let station = identity_key_hash(&cluster, agency::STATION)?;
    let mut volumes = Vec::new();
    let mut items = Vec::new();
    for number in 0..count {
        if number.is_multiple_of(1000) {
            city.tick(&mut maker)?;
            volumes = city::open_volumes(&mut maker)?;
        }
        let volume = *maker.random.choose(&volumes);
        items.push(apply_film_upload_commands(&mut maker, station, number, volume)?);
        if (number + 1) * 20 / count > number * 20 / count {
            print_progress(&format!("films: {} of {count} are sealed, {:.0?}", number + 1, start.elapsed()));
        }
    }
    note_per_film("films_kept_bytes_each", measure_database_bytes(&maker.rows)?.saturating_sub(empty_bytes));

    advance_clock_days(&mut maker, &cluster, DUE_AFTER_DAYS)?;
    let records = tree::size(&maker.rows)?;
    for series in items.chunks(SERIES_ITEMS) {
        dispose(&mut maker, &cluster, &city, series)?;
        print_progress(&format!("films: a series of {} is closed, {:.0?}", series.len(), start.elapsed()));
    }
    let left = COUNTERS.read(&maker.rows, &())?.context("no counters")?.items;
    ensure!(left == 0 && MANIFEST.scan(&maker.rows, &(), None, 1)?.is_empty(), "{left} items or a manifest are left");
    note_per_film("films_disposal_records_per_1000", 1000 * (tree::size(&maker.rows)? - records));
    note_per_film("films_disposed_bytes_each", measure_database_bytes(&maker.rows)?.saturating_sub(empty_bytes));
    Ok(figures)
}

/// The commands of a stream on a fast link.
fn apply_film_upload_commands(maker: &mut Maker, station: KeyHash, number: u64, volume: VolumeId) -> Result<ItemId> {
    let SealOriginal { mut open, mut end, .. } = agency::seal_empty_original_command(number, &mut maker.random)?;
    open.description.facts = Some(Box::new(MediaFacts {
        container: "mp4".to_owned(),
        codecs: ["h264", "aac"].map(str::to_owned).into(),
        picture: Some((1920, 1080)),
        path: format!("DCIM/100MEDIA/{}", open.description.file_name),
        ..MediaFacts::UNKNOWN
    }));
    end.size_bytes = FILM_BYTES;
    let item = open.item;
    let gateway = open.gateway;
    let epoch = UploadEpoch(0);
    let chunk_bytes = limits::CHUNK_BYTES as u64;
    maker.apply(station, open.into())?;
    let step_bytes = limits::PROGRESS_CHUNKS * limits::CHUNK_BYTES;
    for offset in (0..FILM_BYTES).step_by(step_bytes) {
        let first = ChunkIndex(offset / chunk_bytes);
        let bytes = (FILM_BYTES - offset).min(step_bytes as u64);
        let mut drawn = || agency::random_bytes::<32>(&mut maker.random);
        let entry = |_| ChunkEntry { name: ChunkDigest::new(drawn()), value: SubtreeValue::new(drawn()) };
        let chunks = (0..bytes.div_ceil(chunk_bytes)).map(entry).collect();
        let run = ManifestRun { first, epoch, volume, placement_epoch: PlacementEpoch(0), chunks, absent: Vec::new() };
        let step = CommittedChunks { runs: vec![run] };
        let end = (offset + bytes == FILM_BYTES).then_some(end);
        let progress = CommitProgress {
            item,
            epoch,
            first,
            step,
            bytes,
            sha256_midstate: drawn().to_vec().into(),
            end,
            completed: None,
        };
        city::apply_custody_command_as_node(maker, gateway, progress.into())?;
    }
    maker.apply(station, Seal { item, size_bytes: FILM_BYTES, blake3: Some(end.blake3), sha256: None }.into())?;
    Ok(item)
}

fn dispose(maker: &mut Maker, cluster: &Cluster, city: &City, items: &[ItemId]) -> Result<()> {
    // A signature is refused about an hour after the last tick.
    city.tick(maker)?;
    let archivist = identity_key_hash(cluster, "archivist")?;
    let mut series = None;
    for batch in items.chunks(BATCH_ITEMS) {
        let items = batch.iter().map(|item| ProposedItem { item: *item, basis: String::new() }).collect();
        let batch = ProposeDisposal { items, basis: "保存期限届满".to_owned() };
        let answer = maker.apply(archivist, ProposeSeries { series, batch }.into())?;
        let strongroom_machine::Answer::Custody(Answer::Disposal(row)) = answer else { bail!("no series: {answer:?}") };
        series = Some(row.id);
    }
    let batch = series.context("no items")?;
    let supervisors = ["inspector", "approver"];
    advance_clock_days(maker, cluster, 8)?;
    for person in ["legal", "head"] {
        maker.sign_and_apply(cluster, person, ApproveDisposal { batch }.into())?;
    }
    let named = supervisors.into_iter().map(str::parse).collect::<Result<_, _>>()?;
    let execute = ExecuteDisposal { batch, supervisors: named, disks: Vec::new(), replicas: Vec::new() };
    maker.sign_and_apply(cluster, "custodian", Box::new(execute).into())?;
    city.execute_disposal_series(maker, batch)?;
    supervisors
        .into_iter()
        .try_for_each(|person| maker.sign_and_apply(cluster, person, SignDisposal { batch }.into()).map(drop))
}

fn advance_clock_days(maker: &mut Maker, cluster: &Cluster, days: i64) -> Result<()> {
    let pass = AdvanceClock { by_ms: days * DAY_MS, reason: "bench".to_owned() };
    maker.apply(identity_key_hash(cluster, "ops")?, pass.into()).map(drop)
}

/// The size of a node's database with these rows.
fn measure_database_bytes(rows: &Tables) -> Result<u64> {
    let folder = tempfile::tempdir()?;
    fs::create_dir(folder.path().join("state"))?;
    let mut load = BulkLoad::open(folder.path())?;
    let mut part = MemoryRows::default();
    let mut raw_bytes = BTreeMap::new();
    for (index, (table, key, value)) in rows.0.iter().flat_map(MemoryRows::iter).enumerate() {
        *raw_bytes.entry(table.0).or_insert(0) += key.len() + value.len();
        part.write(table, key, value.to_vec());
        if index.is_multiple_of(ROWS_PER_WRITE) {
            load.add_rows(&std::mem::take(&mut part))?;
        }
    }
    load.add_rows(&part)?;
    load.compact_and_close()?;
    let total: usize = raw_bytes.values().sum();
    raw_bytes.retain(|_, bytes| *bytes > total / 50);
    print_progress(&format!("films: {total} bytes before compression, in the largest tables {raw_bytes:?}"));
    table_file_bytes(folder.path())
}

fn table_file_bytes(path: &Path) -> Result<u64> {
    if path.is_dir() {
        return fs::read_dir(path)?.map(|entry| table_file_bytes(&entry?.path())).sum();
    }
    Ok(if path.extension().is_some_and(|extension| extension == "sst") { path.metadata()?.len() } else { 0 })
}

/// A tree for each table, so that the small ones stay quick.
struct Tables(Vec<MemoryRows>);

impl Rows for Tables {
    fn read(&self, table: TableId, key: &[u8]) -> Result<Option<Vec<u8>>, RowError> {
        self.0[usize::from(table.0)].read(table, key)
    }

    fn scan(&self, table: TableId, from: &[u8], to: Bound<&[u8]>, limit: usize) -> Result<Vec<StoredRow>, RowError> {
        self.0[usize::from(table.0)].scan(table, from, to, limit)
    }

    fn write(&mut self, table: TableId, key: &[u8], value: Vec<u8>) {
        // A copy has no spare capacity.
        self.0[usize::from(table.0)].write(table, key, value.as_slice().to_vec());
    }

    fn remove(&mut self, table: TableId, key: &[u8]) {
        self.0[usize::from(table.0)].remove(table, key);
    }
}
