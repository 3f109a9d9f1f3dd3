//! The restrictions and classes that people have set and nobody has lifted. Each is known by its record.

use std::collections::BTreeSet;

use strongroom_custody::{
    Command,
    command::RestrictItem,
    keeping::{Class, RestrictionKind},
};
use strongroom_types::RecordSeq;

use crate::{
    diary::{Event, ties::Ties},
    footage::{Content, Item},
    sight::Guard,
};

#[derive(Clone, Default)]
pub(crate) struct Marks(pub(crate) Vec<Mark>);

#[derive(Clone, Debug)]
pub(crate) struct Mark {
    pub(crate) on: Item,
    pub(crate) kind: Kind,
    pub(crate) seq: RecordSeq,
    /// An office has decided that these files do not show what it is about.
    released: BTreeSet<Content>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Restriction(RestrictionKind),
    Class(Class),
}

impl Marks {
    pub(crate) fn applying_to_item<'a>(&'a self, item: Item, ties: &'a Ties) -> impl Iterator<Item = &'a Mark> {
        self.0.iter().filter(move |mark| mark.applies_to_item(item, ties))
    }

    /// A restriction or a state secret that was set after a record.
    pub(crate) fn find_restriction_since<'a>(&'a self, seq: RecordSeq, item: Item, ties: &'a Ties) -> Option<&'a Mark> {
        self.applying_to_item(item, ties).find(|mark| mark.seq > seq && mark.guard_level() > Guard::None)
    }

    pub(super) fn note_event(&mut self, event: &Event<'_>, ties: &Ties) {
        match event.command {
            Command::RestrictItem(RestrictItem { item, kind: Some(kind), .. }) => {
                self.add(event, Item::from_id(*item), Kind::Restriction(*kind))
            }
            Command::RestrictItem(lift) => self.lift_own_restriction(Item::from_id(lift.item), None),
            Command::LiftRestriction(lift) => match lift.record {
                Some(record) => self.lift_by_record(Item::from_id(lift.item), record, ties),
                None => self.lift_own_restriction(Item::from_id(lift.item), lift.kind),
            },
            Command::ClassifyItem(set) if set.class == Class::Open => {
                self.end_classes(Item::from_id(set.item), |_| true, ties)
            }
            Command::ClassifyItem(set) if set.lifts => {
                self.end_classes(Item::from_id(set.item), |class| class == set.class, ties)
            }
            Command::ClassifyItem(set) => self.add(event, Item::from_id(set.item), Kind::Class(set.class)),
            _ => {}
        }
    }

    fn add(&mut self, event: &Event<'_>, on: Item, kind: Kind) {
        self.0.push(Mark { on, kind, seq: event.seq, released: BTreeSet::new() });
    }

    /// One command lifts one restriction, however many fit.
    fn lift_own_restriction(&mut self, item: Item, kind: Option<RestrictionKind>) {
        let fits = |mark: &Mark| mark.restriction_kind().is_some_and(|own| kind.is_none_or(|kind| kind == own));
        if let Some(last) = self.0.iter().rposition(|mark| mark.on.has_bytes_of(item) && fits(mark)) {
            self.0.remove(last);
        }
    }

    /// Ends what was set on the item's bytes, or releases the item from what was set on another file.
    fn lift_by_record(&mut self, item: Item, record: RecordSeq, ties: &Ties) {
        self.0.retain(|mark| !(mark.seq == record && mark.on.has_bytes_of(item)));
        for mark in self.0.iter_mut().filter(|mark| mark.seq == record && ties.are_in_same_recording(mark.on, item)) {
            mark.released.insert(item.content_identity());
        }
    }

    /// Ends those that were set on the item's bytes. The item is released from those that were set on another file.
    fn end_classes(&mut self, item: Item, is_meant: impl Fn(Class) -> bool, ties: &Ties) {
        let is_meant = |mark: &Mark| mark.class().is_some_and(&is_meant);
        self.0.retain(|mark| !(mark.on.has_bytes_of(item) && is_meant(mark)));
        for mark in self.0.iter_mut().filter(|mark| is_meant(mark) && ties.are_in_same_recording(mark.on, item)) {
            mark.released.insert(item.content_identity());
        }
    }
}

impl Mark {
    pub(crate) fn applies_to_item(&self, item: Item, ties: &Ties) -> bool {
        if item.has_bytes_of(self.on) {
            return true;
        }
        if self.released.contains(&item.content_identity()) {
            return false;
        }
        // A lesser class goes from a film to its parts, and not back.
        if self.guard_level() == Guard::None {
            return ties.whole_files_of(item).contains(&self.on.content_identity());
        }
        // To release a film is to release its other parts too.
        let shared: Vec<_> = ties.whole_files_of(item).intersection(ties.whole_files_of(self.on)).collect();
        let is_cut_off = !shared.is_empty() && shared.iter().all(|whole| self.released.contains(whole));
        ties.are_in_same_recording(self.on, item) && !is_cut_off
    }

    pub(crate) fn restriction_kind(&self) -> Option<RestrictionKind> {
        match self.kind {
            Kind::Restriction(kind) => Some(kind),
            Kind::Class(_) => None,
        }
    }

    pub(crate) fn class(&self) -> Option<Class> {
        match self.kind {
            Kind::Class(class) => Some(class),
            Kind::Restriction(_) => None,
        }
    }

    pub(crate) fn guard_level(&self) -> Guard {
        match self.kind {
            Kind::Class(Class::StateSecret) | Kind::Restriction(RestrictionKind::SuspectedSecret) => Guard::Secret,
            Kind::Restriction(RestrictionKind::PersonalInformation | RestrictionKind::NonDuty) => Guard::Restricted,
            Kind::Class(Class::Open | Class::PersonalPrivacy | Class::TradeSecret) => Guard::None,
        }
    }
}
