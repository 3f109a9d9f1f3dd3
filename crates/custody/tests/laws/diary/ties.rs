//! Which files belong together, by all that was ever said of them.
//!
//! A companion is tied to every film or photo of the same camera and name, with a time within a day, and to whatever its
//! sender names. Companions of one name protect each other. A film and a photo are not tied to each other.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_custody::{
    command::{CorrectItem, NumberDevice},
    item::Description,
};
use strongroom_types::{DeviceId, UnixMillis};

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
}

/// Nothing is ever taken out of it.
#[derive(Clone, Default)]
struct Said {
    cameras: BTreeSet<DeviceId>,
    names: BTreeSet<String>,
    starts: BTreeSet<UnixMillis>,
    named: BTreeSet<Item>,
}

impl Ties {
    /// The files of its recording, with itself and those that are gone.
    pub(crate) fn members(&self, item: Item) -> &BTreeSet<Content> {
        &self.members[&item.content()]
    }

    pub(crate) fn joins(&self, one: Item, other: Item) -> bool {
        self.members(one).contains(&other.content())
    }

    pub(crate) fn wholes(&self, item: Item) -> &BTreeSet<Content> {
        &self.wholes[&item.content()]
    }

    /// Without those that only another copy of the part has.
    pub(crate) fn own_wholes(&self, item: Item) -> BTreeSet<Content> {
        if !item.file.is_part() {
            return [item.content()].into();
        }
        let own = &self.said[&item];
        let fitting = self
            .said
            .iter()
            .filter(|(other, said)| item.file.is_companion() && other.file.is_whole() && own.fits(said));
        fitting.map(|(other, _)| other).chain(&own.named).map(|whole| whole.content()).collect()
    }

    pub(crate) fn camera<'a>(&'a self, number: &'a DeviceId) -> &'a DeviceId {
        self.numbers.get(number).unwrap_or(number)
    }

    pub(super) fn arrive(&mut self, item: Item, description: &Description) {
        let camera = self.camera(&description.device).clone();
        let (name, _) = description.file_name.rsplit_once('.').expect("every name has an ending");
        let beside = description.facts.as_ref().and_then(|facts| facts.companion_of);
        let said = self.said.entry(item).or_default();
        said.cameras.extend([camera, description.device.clone()]);
        said.names.insert(name.to_owned());
        said.starts.insert(description.recorded_start);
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

    fn conclude(&mut self) {
        for item in self.said.keys() {
            let own = self.own_wholes(*item);
            self.wholes.entry(item.content()).or_default().extend(own);
        }
        for (one, own) in &self.said {
            for (other, said) in &self.said {
                let are_namesakes = one.file.is_companion() && other.file.is_companion() && own.fits(said);
                if are_namesakes || !self.wholes(*one).is_disjoint(self.wholes(*other)) {
                    self.members.entry(one.content()).or_default().insert(other.content());
                }
            }
        }
    }
}

impl Said {
    fn fits(&self, other: &Self) -> bool {
        let is_near = |own: &UnixMillis| other.starts.iter().any(|start| own.since_ms(*start).abs() <= DAY);
        !self.cameras.is_disjoint(&other.cameras)
            && !self.names.is_disjoint(&other.names)
            && self.starts.iter().any(is_near)
    }
}
