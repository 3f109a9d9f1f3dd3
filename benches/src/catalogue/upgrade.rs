//! Three voters fill the indexes that read every item, while one sender seals as fast as it can.
//!
//! The items are stored without those indexes, as an upgrade from rules version 4 finds them. The rates count only these
//! items, and not those that are sealed meanwhile.

use std::{
    collections::BTreeMap,
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Context as _, Result, ensure};
use strongroom_client::{Client, Context};
use strongroom_custody::{
    indexes::{self, Progress},
    item::ITEMS,
};
use strongroom_testkit::{Cluster, Shape};
use strongroom_types::rows::{MemoryRows, Rows, TableId, encode};

use super::{Figures, Sealer, TIMEOUT, agency, make};
use crate::{print_progress, single_worker_runtime};

/// Each index, with the keys of its own rate and of the share of their rate that seals keep.
const MEASURED: [(&str, [&str; 2]); 2] = [
    ("bytes", ["upgrade_bytes_items_per_s", "upgrade_bytes_seal_ratio"]),
    ("namesakes", ["upgrade_namesakes_items_per_s", "upgrade_namesakes_seal_ratio"]),
];
/// The index does not list these rows as its own, because they outlast their items (`docs/formats/rows.md`).
const NAMESAKES: (TableId, &[u8]) = (TableId(228), &[2]);
const ITEM_BYTES: u64 = 100_000_000;
/// A slow filling is a figure to report, so the run gives up only below 200 items a second for each index.
const TIMEOUT_MS_PER_ITEM: u64 = 10;
const SEALS_AT_ONCE: usize = 8;
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// So many looks measure the seals alone.
const LOOKS_AFTER: usize = 15;

#[derive(Clone, Copy)]
struct Look {
    at: Instant,
    items: u64,
    millionths: u32,
}

pub(crate) fn measure(binary: &Path, count: u64) -> Result<Figures> {
    ensure!(binary.is_file(), "{} is not there: run `make build` first", binary.display());
    let folder = tempfile::tempdir()?;
    let count = count.max(1).next_multiple_of(agency::ITEMS_PER_CASE);
    let cluster = Cluster::start_in_persistent_folder(
        folder.path(),
        binary,
        Shape { nodes: 3, scheme: "1+2", ..Shape::default() },
    );
    make::load_items_into_cluster(&cluster, count, strip_indexes_and_set_lengths)?;
    cluster.start_nodes_until_healthy();
    let looks = single_worker_runtime()?.block_on(watch_indexing_while_sealing(&cluster))?;
    let rates = |index: Option<&str>| {
        let Some([first, .., last]) = looks.get(&index.map(str::to_owned)).map(Vec::as_slice) else { return None };
        let share = f64::from(last.millionths - first.millionths) / f64::from(Progress::WHOLE);
        let seconds = (last.at - first.at).as_secs_f64();
        Some([share * count as f64 / seconds, (last.items - first.items) as f64 / seconds])
    };
    let [_, alone] = rates(None).context("the seals were not measured alone")?;
    let mut figures = vec![("upgrade_items", count as f64), ("upgrade_seals_alone_per_s", alone)];
    for (index, keys) in MEASURED {
        let [filled, sealed] =
            rates(Some(index)).with_context(|| format!("{index} was filled too soon: raise --items"))?;
        figures.extend(keys.into_iter().zip([filled, sealed / alone]));
    }
    figures.iter().for_each(|(key, value)| print_progress(&format!("{key} {value:.2}")));
    Ok(figures)
}

/// Drops the indexes, and gives each item a length: an empty one would be in no index of bytes.
fn strip_indexes_and_set_lengths(made: MemoryRows) -> Result<MemoryRows> {
    let measured = indexes::all_indexes().filter(|index| MEASURED.iter().any(|(name, _)| *name == index.name));
    let dropped: Vec<_> = measured.flat_map(|index| index.rows).chain([&NAMESAKES]).collect();
    let mut rows = MemoryRows::default();
    for (table, key, value) in made.iter() {
        if table == ITEMS.id {
            let mut item = ITEMS.decode(value)?;
            item.original.size_bytes = ITEM_BYTES;
            rows.write(table, key, encode(&item));
        } else if !dropped.iter().any(|(of, prefix)| *of == table && key.starts_with(prefix)) {
            rows.write(table, key, value.to_vec());
        }
    }
    Ok(rows)
}

/// Seals throughout. Answers what the status showed, by the index that was reading the items.
async fn watch_indexing_while_sealing(cluster: &Cluster) -> Result<BTreeMap<Option<String>, Vec<Look>>> {
    let ops = Client::connect(&Context::load(&cluster.file_path("context.toml"))?, Some("ops"))?;
    let mut sealer = Sealer::new(cluster, ops.show_status().await?.items)?;
    let timeout = TIMEOUT + Duration::from_millis(sealer.next * TIMEOUT_MS_PER_ITEM);
    let start = Instant::now();
    let mut looks = BTreeMap::<_, Vec<_>>::new();
    while looks.get(&None).map_or(0, Vec::len) < LOOKS_AFTER {
        ensure!(start.elapsed() < timeout, "the indexes are not filled in time");
        let status = ops.show_status().await?;
        let at = Instant::now();
        let first = status.upgrade.unwrap_or_default().fillings.into_iter().next();
        if first.as_ref().is_none_or(|it| it.step == it.steps) {
            let millionths = first.as_ref().and_then(|it| it.done_millionths).unwrap_or(0);
            looks.entry(first.map(|it| it.index)).or_default().push(Look { at, items: status.items, millionths });
        }
        while at.elapsed() < LOOK_EVERY {
            sealer.seal_batch(SEALS_AT_ONCE).await?;
        }
    }
    Ok(looks)
}
