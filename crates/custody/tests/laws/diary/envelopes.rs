//! Cameras in sealed envelopes, and the footage that arrives from them all the same.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_custody::Command;
use strongroom_types::{DeviceId, RecordSeq};

use crate::{
    diary::{Event, ties::Ties},
    footage::Item,
};

#[derive(Clone, Default)]
pub(crate) struct Envelopes {
    /// What first arrived while its camera was sealed, with the command that made that known.
    pub(crate) suspected: BTreeMap<Item, RecordSeq>,
    /// That, and further copies which came from a sealed camera.
    pub(crate) arrived: BTreeSet<Item>,
    sealed: BTreeSet<DeviceId>,
    /// With the cameras that were sealed then. One of those may yet get the number.
    unfiled: Vec<(Arrival, BTreeSet<DeviceId>)>,
}

#[derive(Clone)]
pub(super) struct Arrival {
    pub(super) item: Item,
    pub(super) number: DeviceId,
    /// Nobody has sent these bytes before.
    pub(super) is_first: bool,
}

impl Envelopes {
    pub(super) fn note_event(&mut self, event: &Event<'_>, ties: &Ties) {
        match event.command {
            Command::SealDevice(seal) => self.sealed.extend([ties.camera_for_number(&seal.device).clone()]),
            Command::RestoreDevice(restore) if event.by.as_ref().is_some_and(|by| by.as_str() == "secrecy") => {
                self.sealed.remove(ties.camera_for_number(&restore.device));
            }
            Command::NumberDevice(numbered) => {
                for (arrival, sealed) in std::mem::take(&mut self.unfiled) {
                    if numbered.numbers.contains(&arrival.number) && sealed.contains(&numbered.device) {
                        self.mark_arrival_suspect(&arrival, event.seq);
                    } else {
                        self.unfiled.push((arrival, sealed));
                    }
                }
            }
            _ => {}
        }
    }

    pub(super) fn note_item_arrival(&mut self, arrival: Arrival, event: &Event<'_>, ties: &Ties) {
        let camera = ties.camera_for_number(&arrival.number);
        if self.sealed.contains(camera) {
            self.mark_arrival_suspect(&arrival, event.seq);
        } else if *camera == arrival.number && !self.sealed.is_empty() {
            self.unfiled.push((arrival, self.sealed.clone()));
        }
    }

    fn mark_arrival_suspect(&mut self, arrival: &Arrival, seq: RecordSeq) {
        self.arrived.insert(arrival.item);
        self.suspected.extend(arrival.is_first.then_some((arrival.item, seq)));
    }
}
