//! A large catalogue under a thousand holds by query: how long finding the due items takes, and the longest commands.
//!
//! No cluster can go back to rules version 6, so that and the newest decide in this process, on one database. Their changes
//! stay in memory. The times therefore leave out Raft, the ledger's hashes and the writing of rows.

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
    base::rules::{Rules, VERSION},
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

/// The rules of 0.2.0, under which the catalogue is made.
const FIRST: Rules = Rules(5);
/// The rules of 0.3.0, with which the newest are compared.
const EARLIER: Rules = Rules(6);
const ROUNDS: usize = 3;
const TICKS_MAX: usize = 100_000;

/// Makes `count` items, unless `kept` has them, and measures.
pub(crate) fn measure(count: u64, kept: Option<&Path>) -> Result<Figures> {
    let passing = tempfile::tempdir()?;
    let count = count.max(1).next_multiple_of(agency::ITEMS_PER_CASE);
    let state =
        open_or_create_catalogue(&kept.unwrap_or_else(|| passing.path()).join(format!("holds-{count}")), count)?;
    let stored = state.view().rows();
    let mut earlier = Overlay::new(&*stored);
    let mut newest = Overlay::new(&*stored);
    let mut figures = Figures::new();
    let mut note = |key, value: f64| {
        print_progress(&format!("{key} {value:.2}"));
        figures.push((key, value));
    };
    note("holds_items", count as f64);
    time_rules_upgrade(&mut earlier, EARLIER)?;
    // An overlay on top of `earlier` would slow every read of the newest rules, so they get the same changes anew.
    let mut ticks = time_rules_upgrade(&mut newest, EARLIER)?;
    ticks.extend(time_rules_upgrade(&mut newest, Rules::NEWEST)?);
    note("holds_upgrade_ticks", ticks.len() as f64);
    note("holds_apply_tick_ms", percentile_ms(&ticks, 100));
    note("holds_apply_place_ms", percentile_ms(&time_extra_holds(&newest, count)?, 100));

    let mut before = Finding::default();
    let mut after = Finding::default();
    for _ in 0..ROUNDS {
        before.time_due_item_search(&earlier)?;
        after.time_due_item_search(&newest)?;
    }
    let before_ms = percentile_ms(&before.took, 50);
    let after_ms = percentile_ms(&after.took, 50);
    note("holds_v6_due_items", before.items.len() as f64);
    note("holds_due_items", after.items.len() as f64);
    note("holds_v6_due_s", before_ms / 1000.0);
    note("holds_due_s", after_ms / 1000.0);
    note("holds_due_ratio", after_ms / before_ms);

    // The upgrade only adds protection, so both versions let these go.
    let [proposing, executing] = time_disposal_batches(&earlier, &after.items)?;
    note("holds_v6_propose_ms", percentile_ms(&proposing, 100));
    note("holds_v6_execute_ms", percentile_ms(&executing, 100));
    let [proposing, executing] = time_disposal_batches(&newest, &after.items)?;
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

/// Raises the rules, and times each tick until disposal can go on.
fn time_rules_upgrade(rows: &mut dyn Rows, to: Rules) -> Result<Vec<Duration>> {
    VERSION.write(rows, &(), &to.0);
    let mut took = Vec::new();
    while took.is_empty() || disposal::require_trusted_now(&*rows).is_err() {
        ensure!(took.len() < TICKS_MAX, "the upgrade does not end");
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
        print_progress(&format!(
            "holds: version {} reads {pages} pages, {:.1?}",
            Rules::read(rows)?.0,
            start.elapsed()
        ));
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
