//! Every camera, name and time that an item has had. A tie by any of them counts.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::act::Act;
use strongroom_types::{
    DeviceId, ItemId, UnitId, UnixMillis,
    rows::{RowError, Rows},
};

use crate::{
    base::record::Fact,
    field::{activity, device::numbers},
    item::{
        DEVICE_TIME_MIN, Description, ItemRow,
        companion::{APART_MS_MAX, Kind, Shelf, common_stem, file_stem},
        derived,
        ending::Ending,
        history,
        index::RecordedItem,
        trace,
    },
    registers::decision::Decision,
};

pub(super) struct Aliases {
    pub(super) item: ItemId,
    /// With the numbers that they have now: what came under a number and went is filed under that alone.
    pub(super) cameras: BTreeSet<DeviceId>,
    pub(super) names: BTreeSet<String>,
    /// Whether a sender has called it a companion.
    pub(super) is_called_companion: bool,
    has_named_film: bool,
    pub(super) unit: UnitId,
    /// Each start with its latest end.
    spans: BTreeMap<UnixMillis, UnixMillis>,
    arrived_at: UnixMillis,
    /// Set while its bytes come again.
    pub(super) came_again_at: Option<UnixMillis>,
}

impl Aliases {
    pub(super) fn from_stored_item(rows: &dyn Rows, id: ItemId, item: &ItemRow) -> Result<Self, RowError> {
        let about = &item.description;
        let mut aliases = Self {
            item: id,
            cameras: BTreeSet::new(),
            names: item.statements.iter().map(|it| it.file_name.clone()).chain([about.file_name.clone()]).collect(),
            is_called_companion: about.is_companion(),
            has_named_film: derived::film_named_by_companion(about).is_some(),
            unit: about.unit.clone(),
            spans: BTreeMap::new(),
            arrived_at: item.sealed_at,
            came_again_at: None,
        };
        for camera in item.filed_before.iter().chain([&about.device]) {
            aliases.add_camera(rows, camera)?;
        }
        let times = activity::item_times(rows, id)?;
        let stated = item.statements.iter().map(|statement| [statement.start, statement.end]);
        for span in stated.chain([[about.recorded_start, about.recorded_end]]) {
            aliases.add_span(span);
            aliases.add_span(span.map(|at| times.corrected_time(at)));
        }
        times.earlier.iter().for_each(|(_, span)| aliases.add_span(*span));
        Ok(aliases)
    }

    /// An original that arrives now, and has no id yet.
    pub(super) fn from_new_original(rows: &dyn Rows, about: &Description, now: UnixMillis) -> Result<Self, RowError> {
        let mut aliases = Self {
            item: ItemId::new([0; 16]),
            cameras: BTreeSet::new(),
            names: BTreeSet::from([about.file_name.clone()]),
            is_called_companion: about.is_companion(),
            has_named_film: derived::film_named_by_companion(about).is_some(),
            unit: about.unit.clone(),
            spans: BTreeMap::from([(about.recorded_start, about.recorded_end)]),
            arrived_at: now,
            came_again_at: None,
        };
        aliases.add_camera(rows, &about.device)?;
        Ok(aliases)
    }

    /// Only its records still have the names of an item that is gone. None for a derived item, and for a stored one.
    pub(super) fn from_gone_item(decision: &Decision<'_>, id: ItemId) -> Result<Option<Self>, RowError> {
        let rows = &*decision.rows;
        let Some(gone) = trace::read_item_or_trace(rows, id)?.filter(|it| it.gone.is_some()) else { return Ok(None) };
        let mut aliases = Self::from_stored_item(rows, id, &gone.item)?;
        aliases.names.clear();
        for (_, record) in
            history::accepted_records_of_acts(decision, id, &[Act::ItemSeal, Act::ItemRepeat, Act::ItemCorrect])?
        {
            if record.facts.contains_key(&Fact::DerivedFrom) {
                return Ok(None);
            }
            aliases.names.extend(record.fact_as_text(Fact::FileName).map(str::to_owned));
            if let Some(camera) = record.fact_as_text(Fact::Device).and_then(|camera| camera.parse().ok()) {
                aliases.add_camera(rows, &camera)?;
            }
            if let Some((start, end)) =
                record.fact_as_time(Fact::RecordedStart).zip(record.fact_as_time(Fact::RecordedEnd))
            {
                aliases.add_span([start, end]);
            }
        }
        Ok(Some(aliases))
    }

    pub(super) fn add_camera(&mut self, rows: &dyn Rows, camera: &DeviceId) -> Result<(), RowError> {
        self.cameras.insert(camera.clone());
        self.cameras.extend(numbers::device_numbers(rows, camera)?);
        Ok(())
    }

    /// Whether the item may be of this kind under one of its names. In doubt it is both.
    pub(super) fn may_be_of_kind(&self, kind: Kind, name: &str) -> bool {
        // People name their files freely, so at a desk an unknown ending says nothing.
        let is_of_camera = !self.cameras.iter().any(DeviceId::is_desk);
        match (kind, Ending::from_file_name(name)) {
            (Kind::Film, Ending::Footage) | (Kind::Companion, Ending::Companion) => true,
            (Kind::Film, Ending::Companion) => false,
            (Kind::Film, Ending::Other) => !self.is_called_companion,
            (Kind::Companion, Ending::Footage) => self.is_called_companion,
            (Kind::Companion, Ending::Other) => self.is_called_companion || is_of_camera,
        }
    }

    /// Where the namesakes of this kind lie. Every unit has a desk of its own.
    pub(super) fn index_buckets_for_name(&self, name: &str, kind: Kind) -> Vec<Shelf> {
        let place = |camera: &DeviceId| match camera.is_desk() {
            true => format!("{camera} {}", self.unit),
            false => camera.to_string(),
        };
        // What went under rules version 6 is shelved only by its whole name.
        let stems = BTreeSet::from([common_stem(name), file_stem(name)]);
        let places: Vec<_> = self.cameras.iter().map(place).collect();
        stems
            .iter()
            .flat_map(|stem| places.iter().map(move |place| Shelf::for_camera_and_stem(place, stem, kind)))
            .collect()
    }

    /// A companion often has only the time at which it was copied or sent, so a film is known by its arrival too. A
    /// companion is if its own time cannot be true.
    pub(super) fn spans_to_match(&self, kind: Kind) -> Vec<RecordedItem> {
        let mut spans = self.spans.clone();
        let is_plausible =
            |start: &UnixMillis| (DEVICE_TIME_MIN..=self.arrived_at.plus_ms(APART_MS_MAX)).contains(start);
        if kind == Kind::Film || !spans.keys().all(is_plausible) {
            spans.entry(self.arrived_at).or_insert(self.arrived_at);
        }
        if let Some(again) = self.came_again_at
            && kind == Kind::Film
        {
            spans.entry(again).or_insert(again);
        }
        // A clock that was never set shows the same day for years, and would join all that the camera has ever named so.
        if kind == Kind::Companion && self.has_named_film {
            spans.retain(|start, _| *start >= DEVICE_TIME_MIN);
        }
        spans.into_iter().map(|(start, end)| RecordedItem { item: self.item, start, end }).collect()
    }

    fn add_span(&mut self, [start, end]: [UnixMillis; 2]) {
        let latest = self.spans.entry(start).or_insert(end);
        *latest = end.max(*latest);
    }
}
