//! Which files belong together, by all that was ever said of them.
//!
//! A companion is tied to every film or photo of the same camera and name, with a time within a day, and to whatever its
//! sender names. Companions of one name protect each other. A film and a photo are not tied to each other.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_custody::{
    command::{CorrectItem, NumberDevice},
    item::Description,
};
use strongroom_types::{DeviceId, ItemId, UnixMillis};

use crate::{
    agency::DAY,
    footage::{Content, Item},
};

#[derive(Clone, Default)]
pub(crate) struct Ties {
    said: BTreeMap<Item, Said>,
    /// The camera of each registered number.
    numbers: BTreeMap<DeviceId, DeviceId>,
    /// The films and photos of each part. A film or a photo has itself.
    wholes: BTreeMap<Content, BTreeSet<Content>>,
    members: BTreeMap<Content, BTreeSet<Content>>,
    candidates: BTreeMap<Content, BTreeSet<Content>>,
}

/// Nothing is ever taken out of it.
#[derive(Clone, Default)]
struct Said {
    cameras: BTreeSet<DeviceId>,
    names: BTreeSet<String>,
    starts: BTreeSet<UnixMillis>,
    arrivals: BTreeSet<UnixMillis>,
    named: BTreeSet<Item>,
    /// Films of another camera that its sender named. The cluster need not believe that.
    claimed: BTreeSet<Item>,
}

impl Ties {
    /// The files of its recording, with itself and those that are gone.
    pub(crate) fn recording_members(&self, item: Item) -> &BTreeSet<Content> {
        &self.members[&item.content_identity()]
    }

    /// Its members, and the files that the cluster may take for such: it protects all when it doubts a camera's clock.
    pub(crate) fn possible_members(&self, item: Item) -> &BTreeSet<Content> {
        &self.candidates[&item.content_identity()]
    }

    pub(crate) fn are_in_same_recording(&self, one: Item, other: Item) -> bool {
        self.recording_members(one).contains(&other.content_identity())
    }

    pub(crate) fn whole_files_of(&self, item: Item) -> &BTreeSet<Content> {
        &self.wholes[&item.content_identity()]
    }

    /// The items that it is itself tied to, without their other copies.
    pub(crate) fn tied_films(&self, item: Item) -> BTreeSet<Item> {
        self.films_matching(item, Said::is_companion_of)
    }

    pub(crate) fn camera_for_number<'a>(&'a self, number: &'a DeviceId) -> &'a DeviceId {
        self.numbers.get(number).unwrap_or(number)
    }

    pub(super) fn note_item_arrival(&mut self, item: Item, description: &Description, now: UnixMillis) {
        let camera = self.camera_for_number(&description.device).clone();
        let (name, _) = description.file_name.rsplit_once('.').expect("every name has an ending");
        let beside = description.facts.as_ref().and_then(|facts| facts.companion_of);
        let is_of_camera = |film: &ItemId| self.said[&Item::from_id(*film)].cameras.contains(&camera);
        let (beside, claimed) = (beside.filter(is_of_camera), beside);
        let said = self.said.entry(item).or_default();
        said.claimed.extend(claimed.map(Item::from_id));
        said.cameras.extend([camera, description.device.clone()]);
        said.names.insert(name.to_owned());
        said.starts.insert(description.recorded_start);
        said.arrivals.insert(now);
        said.named.extend(description.derived.as_ref().map(|derived| derived.from).or(beside).map(Item::from_id));
        self.recompute_members();
    }

    pub(super) fn note_corrected_start(&mut self, correct: &CorrectItem) {
        self.said.get_mut(&Item::from_id(correct.item)).expect("it was sealed").starts.extend(correct.start);
        self.recompute_members();
    }

    pub(super) fn note_camera_numbers(&mut self, NumberDevice { device, numbers }: &NumberDevice) {
        let camera = self.camera_for_number(device).clone();
        for number in numbers {
            self.numbers.insert(number.clone(), camera.clone());
            for said in self.said.values_mut().filter(|said| said.cameras.contains(number)) {
                said.cameras.insert(camera.clone());
            }
        }
        self.recompute_members();
    }

    fn films_matching(&self, item: Item, fits: fn(&Said, &Said) -> bool) -> BTreeSet<Item> {
        if !item.file.is_companion_or_derived() {
            return [item].into();
        }
        let own = &self.said[&item];
        let fitting = self
            .said
            .iter()
            .filter(|(other, said)| item.file.is_companion() && other.file.is_film_or_photo() && fits(own, said));
        fitting.map(|(other, _)| other).chain(&own.named).copied().collect()
    }

    fn recompute_members(&mut self) {
        let mut possible = BTreeMap::<Content, BTreeSet<Content>>::new();
        for (item, said) in &self.said {
            possible
                .entry(item.content_identity())
                .or_default()
                .extend(said.claimed.iter().map(|film| film.content_identity()));
            let own = self.tied_films(*item).into_iter().map(Item::content_identity);
            self.wholes.entry(item.content_identity()).or_default().extend(own);
            possible.entry(item.content_identity()).or_default().extend(
                self.films_matching(*item, Said::may_match_name_and_time).into_iter().map(Item::content_identity),
            );
        }
        for (one, own) in &self.said {
            for (other, said) in &self.said {
                let are_companions = one.file.is_companion() && other.file.is_companion();
                if (are_companions && own.matches_name_and_start(said))
                    || !self.whole_files_of(*one).is_disjoint(self.whole_files_of(*other))
                {
                    self.members.entry(one.content_identity()).or_default().insert(other.content_identity());
                }
                if (are_companions && own.may_match_name_and_time(said))
                    || !possible[&one.content_identity()].is_disjoint(&possible[&other.content_identity()])
                {
                    self.candidates.entry(one.content_identity()).or_default().insert(other.content_identity());
                }
            }
        }
    }
}

impl Said {
    fn matches_name_and_start(&self, other: &Self) -> bool {
        self.shares_camera_and_file_name(other)
            && self.starts.iter().any(|own| other.starts.iter().any(|start| is_within_a_day(*own, *start)))
    }

    /// A film's upload counts as one of its times.
    fn is_companion_of(&self, film: &Self) -> bool {
        let upload = *film.arrivals.first().expect("it has arrived");
        self.matches_name_and_start(film)
            || (self.shares_camera_and_file_name(film) && self.starts.iter().any(|own| is_within_a_day(*own, upload)))
    }

    /// A recording whose time cannot be true counts as of the day on which it came.
    fn may_match_name_and_time(&self, other: &Self) -> bool {
        self.shares_camera_and_file_name(other)
            && self
                .start_and_arrival_times()
                .any(|own| other.start_and_arrival_times().any(|time| is_within_a_day(own, time)))
    }

    fn shares_camera_and_file_name(&self, other: &Self) -> bool {
        !self.cameras.is_disjoint(&other.cameras) && !self.names.is_disjoint(&other.names)
    }

    fn start_and_arrival_times(&self) -> impl Iterator<Item = UnixMillis> {
        self.starts.iter().chain(&self.arrivals).copied()
    }
}

fn is_within_a_day(one: UnixMillis, other: UnixMillis) -> bool {
    one.ms_since(other).abs() <= DAY
}
