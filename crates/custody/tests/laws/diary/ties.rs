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
    pub(crate) fn members(&self, item: Item) -> &BTreeSet<Content> {
        &self.members[&item.content()]
    }

    /// Its members, and the files that the cluster may take for such: it protects all when it doubts a camera's clock.
    pub(crate) fn candidates(&self, item: Item) -> &BTreeSet<Content> {
        &self.candidates[&item.content()]
    }

    pub(crate) fn joins(&self, one: Item, other: Item) -> bool {
        self.members(one).contains(&other.content())
    }

    pub(crate) fn wholes(&self, item: Item) -> &BTreeSet<Content> {
        &self.wholes[&item.content()]
    }

    /// The items that it is itself tied to, without their other copies.
    pub(crate) fn films(&self, item: Item) -> BTreeSet<Item> {
        self.films_that(item, Said::accompanies)
    }

    pub(crate) fn camera<'a>(&'a self, number: &'a DeviceId) -> &'a DeviceId {
        self.numbers.get(number).unwrap_or(number)
    }

    pub(super) fn arrive(&mut self, item: Item, description: &Description, now: UnixMillis) {
        let camera = self.camera(&description.device).clone();
        let (name, _) = description.file_name.rsplit_once('.').expect("every name has an ending");
        let beside = description.facts.as_ref().and_then(|facts| facts.companion_of);
        let is_of_camera = |film: &ItemId| self.said[&Item::of(*film)].cameras.contains(&camera);
        let (beside, claimed) = (beside.filter(is_of_camera), beside);
        let said = self.said.entry(item).or_default();
        said.claimed.extend(claimed.map(Item::of));
        said.cameras.extend([camera, description.device.clone()]);
        said.names.insert(name.to_owned());
        said.starts.insert(description.recorded_start);
        said.arrivals.insert(now);
        said.named.extend(description.derived.as_ref().map(|derived| derived.from).or(beside).map(Item::of));
        self.conclude();
    }

    pub(super) fn correct(&mut self, correct: &CorrectItem) {
        self.said.get_mut(&Item::of(correct.item)).expect("it was sealed").starts.extend(correct.start);
        self.conclude();
    }

    pub(super) fn number(&mut self, NumberDevice { device, numbers }: &NumberDevice) {
        let camera = self.camera(device).clone();
        for number in numbers {
            self.numbers.insert(number.clone(), camera.clone());
            for said in self.said.values_mut().filter(|said| said.cameras.contains(number)) {
                said.cameras.insert(camera.clone());
            }
        }
        self.conclude();
    }

    fn films_that(&self, item: Item, fits: fn(&Said, &Said) -> bool) -> BTreeSet<Item> {
        if !item.file.is_part() {
            return [item].into();
        }
        let own = &self.said[&item];
        let fitting = self
            .said
            .iter()
            .filter(|(other, said)| item.file.is_companion() && other.file.is_whole() && fits(own, said));
        fitting.map(|(other, _)| other).chain(&own.named).copied().collect()
    }

    fn conclude(&mut self) {
        let mut possible = BTreeMap::<Content, BTreeSet<Content>>::new();
        for (item, said) in &self.said {
            possible.entry(item.content()).or_default().extend(said.claimed.iter().map(|film| film.content()));
            let own = self.films(*item).into_iter().map(Item::content);
            self.wholes.entry(item.content()).or_default().extend(own);
            possible
                .entry(item.content())
                .or_default()
                .extend(self.films_that(*item, Said::may_fit).into_iter().map(Item::content));
        }
        for (one, own) in &self.said {
            for (other, said) in &self.said {
                let are_companions = one.file.is_companion() && other.file.is_companion();
                if (are_companions && own.fits(said)) || !self.wholes(*one).is_disjoint(self.wholes(*other)) {
                    self.members.entry(one.content()).or_default().insert(other.content());
                }
                if (are_companions && own.may_fit(said))
                    || !possible[&one.content()].is_disjoint(&possible[&other.content()])
                {
                    self.candidates.entry(one.content()).or_default().insert(other.content());
                }
            }
        }
    }
}

impl Said {
    fn fits(&self, other: &Self) -> bool {
        self.is_namesake(other) && self.starts.iter().any(|own| other.starts.iter().any(|start| is_near(*own, *start)))
    }

    /// A film's upload counts as one of its times.
    fn accompanies(&self, film: &Self) -> bool {
        let upload = *film.arrivals.first().expect("it has arrived");
        self.fits(film) || (self.is_namesake(film) && self.starts.iter().any(|own| is_near(*own, upload)))
    }

    /// A recording whose time cannot be true counts as of the day on which it came.
    fn may_fit(&self, other: &Self) -> bool {
        self.is_namesake(other) && self.times().any(|own| other.times().any(|time| is_near(own, time)))
    }

    fn is_namesake(&self, other: &Self) -> bool {
        !self.cameras.is_disjoint(&other.cameras) && !self.names.is_disjoint(&other.names)
    }

    fn times(&self) -> impl Iterator<Item = UnixMillis> {
        self.starts.iter().chain(&self.arrivals).copied()
    }
}

fn is_near(one: UnixMillis, other: UnixMillis) -> bool {
    one.since_ms(other).abs() <= DAY
}
