//! The agency's catalogue, with bytes, companions, restrictions and holds.

use std::time::Instant;

use anyhow::Result;
use strongroom_custody::{
    Command,
    ingest::upload::SealOriginal,
    item::{
        manifest::{ChunkEntry, ManifestRun},
        query::HoldQuery,
    },
    keeping::{
        RestrictionKind,
        case::{BindCase, OpenCase},
        hold::HoldScope,
        restriction::RestrictItem,
    },
};
use strongroom_metastore::load::BulkLoad;
use strongroom_testkit::Random;
use strongroom_types::{
    ChunkDigest, ChunkIndex, ItemId, PlacementEpoch, Role, SubtreeValue, UploadEpoch, VolumeId,
    media_facts::MediaFacts, rows::Rows, time::DAY_MS,
};

use super::office;
use crate::{
    catalogue::{
        agency::{self, ITEMS_PER_CASE},
        disposal::DUE_AFTER_DAYS,
        making::Making,
    },
    print_progress,
};

pub(super) const QUERY_HOLDS: u64 = 1000;
/// One item of so many is the log of the film before it.
const ITEMS_PER_COMPANION: u64 = 10;
const RESTRICTIONS_PER_CASE: usize = 5;
/// One chunk, and long enough for a companion to be known by its bytes.
const ITEM_BYTES: u64 = 64 << 10;
/// Enough for every index to find that the catalogue is empty.
const FIRST_TICKS: usize = 10;

/// Makes `count` items, and lets the minimum of the old ones pass.
pub(super) fn populate_catalogue(mut load: BulkLoad, count: u64) -> Result<()> {
    let start = Instant::now();
    let mut rows = Making::default();
    let mut random = Random::new(1);
    office::create_trial_cluster(&mut rows)?;
    (0..FIRST_TICKS).try_for_each(|_| office::tick(&mut rows))?;
    for number in 0..agency::UNITS {
        office::apply_as_role(&mut rows, Role::Security, agency::add_unit_command(number)?.into())?;
    }
    for number in 0..agency::DEVICES {
        office::apply_as_role(&mut rows, Role::Custodian, agency::add_device_command(number)?.into())?;
    }
    for first in (0..count / ITEMS_PER_CASE).map(|case| case * ITEMS_PER_CASE) {
        let films = seal_case_items_returning_films(&mut rows, first, &mut random)?;
        bind_hold_and_restrict(&mut rows, first, &films)?;
        let done = first + ITEMS_PER_CASE;
        if done == agency::old_item_count(count) {
            office::advance_clock_days(&mut rows, agency::OLDER_BY_DAYS)?;
        }
        load.add_rows(&std::mem::take(&mut rows.new))?;
        if done * 20 / count > first * 20 / count {
            print_progress(&format!("holds: {done} of {count} items, {:.0?}", start.elapsed()));
        }
    }
    for number in 0..QUERY_HOLDS {
        office::apply_as_role(&mut rows, Role::Legal, query_hold_command(number, count)?)?;
    }
    office::advance_clock_days(&mut rows, DUE_AFTER_DAYS - agency::OLDER_BY_DAYS)?;
    load.add_rows(&rows.new)?;
    load.add_rows(&rows.shared)?;
    Ok(load.compact_and_close()?)
}

/// A hold as after a complaint about one of `count` items: on its officer, its party, or some days of its camera or unit.
pub(super) fn query_hold_command(number: u64, count: u64) -> Result<Command> {
    let item = Random::new(number).next_below(count);
    let camera = agency::device_number_of_item(item);
    let start = agency::item_start_time(item);
    let labelled =
        |name: &str, value: String| HoldQuery { labels: [(name.to_owned(), value)].into(), ..HoldQuery::default() };
    let days =
        HoldQuery { from: Some(start.plus_ms(-DAY_MS)), to: Some(start.plus_ms(2 * DAY_MS)), ..HoldQuery::default() };
    let query = match number % 100 {
        0..40 => labelled("officer", agency::officer_name(camera).0),
        40..70 => labelled("party", agency::party_name(item).0),
        70..99 => HoldQuery { device: Some(agency::device_id(camera).parse()?), ..days },
        _ => HoldQuery { unit: Some(agency::unit_id_of_device(camera).parse()?), ..days },
    };
    Ok(agency::place_hold_command(
        &format!("complaint-{number}"),
        HoldScope { queries: vec![query], ..HoldScope::default() },
    )?
    .into())
}

/// Seals the items of one case's turn, and answers the films among them.
fn seal_case_items_returning_films(rows: &mut dyn Rows, first: u64, random: &mut Random) -> Result<Vec<ItemId>> {
    let mut films = Vec::new();
    for number in first..first + ITEMS_PER_CASE {
        let is_companion = (number + 1).is_multiple_of(ITEMS_PER_COMPANION);
        let mut seal = nonempty_seal_command(number - u64::from(is_companion), random)?;
        if is_companion {
            let about = &mut seal.open.description;
            let companion_of = films.last().copied();
            about.facts = Some(Box::new(MediaFacts { is_companion, companion_of, ..MediaFacts::UNKNOWN }));
            about.file_name = about.file_name.replace(".mp4", ".gps");
            about.labels.clear();
        } else {
            films.push(seal.open.item);
        }
        office::apply_as_role(rows, Role::Station, seal.into())?;
    }
    Ok(films)
}

/// An empty original would be in no index of bytes.
fn nonempty_seal_command(number: u64, random: &mut Random) -> Result<SealOriginal> {
    let mut seal = agency::seal_empty_original_command(number, random)?;
    let name = ChunkDigest::new(agency::random_bytes(random));
    let value = SubtreeValue::new(agency::random_bytes(random));
    seal.end.size_bytes = ITEM_BYTES;
    seal.step.runs.push(ManifestRun {
        first: ChunkIndex(0),
        epoch: UploadEpoch(0),
        volume: VolumeId(1),
        placement_epoch: PlacementEpoch(0),
        chunks: vec![ChunkEntry { name, value }],
        absent: Vec::new(),
    });
    Ok(seal)
}

/// Binds a tenth of the films to a case, and holds and restricts some. The upgrade reads these decisions.
fn bind_hold_and_restrict(rows: &mut dyn Rows, first: u64, films: &[ItemId]) -> Result<()> {
    let items: Vec<_> = films.iter().copied().step_by(10).collect();
    let name = agency::case_id_of_item(first);
    let unit = agency::unit_id_of_device(agency::device_number_of_item(first)).parse()?;
    office::apply_as_role(rows, Role::Legal, OpenCase { case: name.parse()?, unit, title: name.clone() }.into())?;
    for (number, item) in items.iter().take(agency::HOLDS_PER_CASE).enumerate() {
        let scope = HoldScope { items: vec![*item], ..HoldScope::default() };
        office::apply_as_role(
            rows,
            Role::Legal,
            agency::place_hold_command(&format!("{name}-{number}"), scope)?.into(),
        )?;
    }
    office::apply_as_role(rows, Role::Legal, BindCase { case: name.parse()?, items }.into())?;
    for item in films.iter().rev().take(RESTRICTIONS_PER_CASE) {
        let kind = Some(RestrictionKind::PersonalInformation);
        let reason = "当事人申请".to_owned();
        office::apply_as_role(rows, Role::Legal, RestrictItem { item: *item, kind, reason }.into())?;
    }
    Ok(())
}
