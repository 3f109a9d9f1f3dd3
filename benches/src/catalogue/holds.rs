//! A large catalogue under a thousand holds by query: how long finding the due items takes, and the longest commands.
//!
//! The rules decide in this process, and their changes stay in memory. The times therefore leave out Raft, the ledger's
//! hashes and the writing of rows.

mod fill;
mod office;

use std::{
    fs,
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Result, bail, ensure};
use strongroom_custody::{
    Answer,
    disposal::{self, ApproveDisposal, ExecuteDisposal, ProposeDisposal, ProposedItem},
    search::{PageRequest, due},
};
use strongroom_metastore::load::BulkLoad;
use strongroom_types::{
    ItemId, Role, UnitId, limits,
    rows::{Overlay, Rows},
};

use super::{Figures, MADE_FILE, agency, percentile_ms};
use crate::print_progress;

const ROUNDS: usize = 3;
const TICKS_MAX: usize = 100_000;

/// Makes `count` items, unless `kept` has them, and measures.
pub(crate) fn measure(count: u64, kept: Option<&Path>) -> Result<Figures> {
    let passing = tempfile::tempdir()?;
    let count = count.max(1).next_multiple_of(agency::ITEMS_PER_CASE);
    let state =
        open_or_create_catalogue(&kept.unwrap_or_else(|| passing.path()).join(format!("holds-{count}")), count)?;
    let stored = state.view().rows();
    let mut rows = Overlay::new(&*stored);
    let mut figures = Figures::new();
    let mut note = |key, value: f64| {
        print_progress(&format!("{key} {value:.2}"));
        figures.push((key, value));
    };
    note("holds_items", count as f64);
    note("holds_apply_tick_ms", percentile_ms(&time_ticks(&mut rows)?, 100));
    note("holds_apply_place_ms", percentile_ms(&time_extra_holds(&rows, count)?, 100));

    let mut finding = Finding::default();
    for _ in 0..ROUNDS {
        finding.time_due_item_search(&rows)?;
    }
    note("holds_due_items", finding.items.len() as f64);
    note("holds_due_s", percentile_ms(&finding.took, 50) / 1000.0);

    let [proposing, executing] = time_disposal_batches(&rows, &finding.items)?;
    note("holds_apply_propose_ms", percentile_ms(&proposing, 100));
    note("holds_apply_execute_ms", percentile_ms(&executing, 100));
    Ok(figures)
}

fn open_or_create_catalogue(folder: &Path, count: u64) -> Result<BulkLoad> {
    if !folder.join(MADE_FILE).exists() {
        ensure!(!folder.exists(), "{} holds no complete catalogue: remove it", folder.display());
        fs::create_dir_all(folder.join("state"))?;
        fill::populate_catalogue(BulkLoad::open(folder)?, count)?;
        fs::write(folder.join(MADE_FILE), count.to_string())?;
    }
    Ok(BulkLoad::open(folder)?)
}

/// Times each tick until disposal can go on.
fn time_ticks(rows: &mut dyn Rows) -> Result<Vec<Duration>> {
    let mut took = Vec::new();
    while took.is_empty() || disposal::require_trusted_now(&*rows).is_err() {
        ensure!(took.len() < TICKS_MAX, "disposal stays stopped");
        run_and_record_time(&mut took, || office::tick(rows))?;
    }
    Ok(took)
}

/// Times a hundred further holds of the same mix, and forgets them.
fn time_extra_holds(rows: &dyn Rows, count: u64) -> Result<Vec<Duration>> {
    let mut rows = Overlay::new(rows);
    let mut took = Vec::new();
    for number in fill::QUERY_HOLDS..fill::QUERY_HOLDS + 100 {
        let hold = fill::query_hold_command(number, count)?;
        run_and_record_time(&mut took, || office::apply_as_role(&mut rows, Role::Legal, hold))?;
    }
    Ok(took)
}

/// The due items, and what each round took to find them.
#[derive(Default)]
struct Finding {
    items: Vec<ItemId>,
    took: Vec<Duration>,
}

impl Finding {
    /// Reads page after page, as a client does.
    fn time_due_item_search(&mut self, rows: &dyn Rows) -> Result<()> {
        let units = (0..agency::UNITS).map(|number| agency::unit_id_of_device(number).parse());
        let units = units.collect::<Result<Vec<UnitId>, _>>()?;
        let now = disposal::require_trusted_now(rows).map_err(office::stop_to_error)?;
        let start = Instant::now();
        let mut next = Some(Default::default());
        let mut pages = 0;
        self.items.clear();
        while let Some(from) = next {
            let page = PageRequest::new(from, limits::PAGE_ROWS_MAX);
            let (found, rest) = due::list_expiring_items(rows, &units, now, page).map_err(office::stop_to_error)?;
            self.items.extend(found.iter().map(|one| one.id));
            next = rest;
            pages += 1;
        }
        self.took.push(start.elapsed());
        print_progress(&format!("holds: {pages} pages, {:.1?}", start.elapsed()));
        ensure!(!self.items.is_empty(), "nothing is due");
        Ok(())
    }
}

/// Times the proposals and the executions of the first batches, and forgets them.
fn time_disposal_batches(rows: &dyn Rows, due: &[ItemId]) -> Result<[Vec<Duration>; 2]> {
    let mut proposing = Vec::new();
    let mut executing = Vec::new();
    for listed in due.chunks(limits::DISPOSAL_ITEMS_MAX).take(ROUNDS) {
        let mut rows = Overlay::new(rows);
        let items = listed.iter().map(|item| ProposedItem { item: *item, basis: String::new() }).collect();
        let propose = ProposeDisposal { items, basis: "due".to_owned() };
        let proposed =
            run_and_record_time(&mut proposing, || office::apply_as_role(&mut rows, Role::Archivist, propose.into()))?;
        let Answer::Disposal(row) = proposed else { bail!("no batch: {proposed:?}") };
        office::advance_clock_days(&mut rows, 8)?;
        office::tick(&mut rows)?;
        for role in [Role::Legal, Role::Head] {
            office::apply_as_role(&mut rows, role, ApproveDisposal { batch: row.id }.into())?;
        }
        let supervisors = vec![Role::Inspector.name().parse()?, Role::Approver.name().parse()?];
        let execute = ExecuteDisposal { batch: row.id, supervisors, disks: Vec::new(), replicas: Vec::new() };
        let executed = run_and_record_time(&mut executing, || {
            office::apply_as_role(&mut rows, Role::Custodian, Box::new(execute).into())
        })?;
        let Answer::Disposal(row) = executed else { bail!("no batch: {executed:?}") };
        ensure!(row.execution.is_some_and(|execution| execution.dropped == 0), "not every due item has gone");
    }
    Ok([proposing, executing])
}

fn run_and_record_time<T>(took: &mut Vec<Duration>, work: impl FnOnce() -> Result<T>) -> Result<T> {
    let start = Instant::now();
    let done = work()?;
    took.push(start.elapsed());
    Ok(done)
}
