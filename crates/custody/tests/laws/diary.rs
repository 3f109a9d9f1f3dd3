//! What people remember of their own accepted commands, and what the manual lets them conclude from that.

pub(crate) mod decisions;
pub(crate) mod entries;
pub(crate) mod envelopes;
pub(crate) mod marks;
pub(crate) mod readers;
pub(crate) mod removals;
pub(crate) mod ties;

use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use strongroom_custody::{Answer, Command, inspection::InspectionId, item::Description, keeping::hold::HoldScope};
use strongroom_types::{HoldId, PrincipalId, RecordSeq, UnixMillis};

use crate::{
    diary::{
        decisions::Decisions, entries::Entries, envelopes::Envelopes, marks::Marks, readers::Readers,
        removals::Removals, ties::Ties,
    },
    footage::{Content, Item, Recording},
    question::Question,
};

#[derive(Clone, Default)]
pub(crate) struct Diary {
    /// Also those that are gone.
    pub(crate) sealed: BTreeSet<Item>,
    pub(crate) uploading: BTreeMap<Item, Rc<Description>>,
    pub(crate) starts: BTreeMap<Recording, UnixMillis>,
    pub(crate) ties: Rc<Ties>,
    /// The last command that gave a file another member, or another copy of one.
    tied_at: BTreeMap<Content, RecordSeq>,
    pub(crate) envelopes: Envelopes,
    pub(crate) removals: Removals,
    pub(crate) marks: Marks,
    pub(crate) entries: Entries,
    pub(crate) decisions: Decisions,
    pub(crate) readers: Readers,
    pub(crate) holds: Vec<(HoldId, Rc<HoldScope>)>,
    /// Searches, with all that they have ever shown.
    pub(crate) searches: Vec<(Question, BTreeSet<Item>)>,
    /// The items that inspections of complaints have named.
    pub(crate) targets: BTreeSet<(RecordSeq, Item)>,
    pub(crate) results: BTreeSet<(InspectionId, Item)>,
}

/// An accepted command.
pub(crate) struct Event<'a> {
    /// None for a node.
    pub(crate) by: Option<PrincipalId>,
    pub(crate) command: &'a Command,
    pub(crate) answer: &'a Answer,
    pub(crate) seq: RecordSeq,
    pub(crate) now: UnixMillis,
}

impl Diary {
    /// Whether a restriction or a state secret may have come to the item after a record: by being set, or by a new tie.
    pub(crate) fn may_be_restricted_since(&self, seq: RecordSeq, item: Item) -> bool {
        let is_tied_since = self.tied_at.get(&item.content_identity()).is_some_and(|tied| *tied > seq);
        is_tied_since || self.marks.find_restriction_since(seq, item, &self.ties).is_some()
    }

    pub(crate) fn note_event(&mut self, event: &Event<'_>) {
        let known = Rc::clone(&self.ties);
        self.note_upload(event);
        self.note_hold(event);
        self.envelopes.note_event(event, &self.ties);
        self.removals.note_event(event);
        self.marks.note_event(event, &self.ties);
        self.decisions.note_event(event);
        self.entries.note_event(event, &mut self.decisions);
        self.readers.note_event(event);
        match event.command {
            Command::CorrectItem(correct) => Rc::make_mut(&mut self.ties).note_corrected_start(correct),
            Command::NumberDevice(numbered) => Rc::make_mut(&mut self.ties).note_camera_numbers(numbered),
            Command::TargetInspection(target) => {
                self.targets.extend(target.items.iter().map(|item| (event.seq, Item::from_id(*item))));
            }
            Command::RecordResult(result) => self.results.extend([(result.of, Item::from_id(result.item))]),
            _ => {}
        }
        if !Rc::ptr_eq(&known, &self.ties) {
            let sent = if let Answer::Sealed(item, ..) = event.answer { Some(Item::from_id(*item)) } else { None };
            let has_grown = |item: &&Item| {
                sent.is_some_and(|sent| self.ties.are_in_same_recording(sent, **item))
                    || known.recording_members(**item) != self.ties.recording_members(**item)
            };
            self.tied_at.extend(self.sealed.iter().filter(has_grown).map(|item| (item.content_identity(), event.seq)));
        }
    }

    fn note_upload(&mut self, event: &Event<'_>) {
        let (sent, description) = match event.command {
            Command::OpenUpload(open) => {
                let item = Item::from_id(open.item);
                self.starts.entry(item.recording).or_insert(open.description.recorded_start);
                self.uploading.insert(item, open.description.clone().into());
                return;
            }
            Command::SealOriginal(seal) => (Item::from_id(seal.open.item), Rc::new(seal.open.description.clone())),
            Command::Seal(seal) => {
                let Some(upload) = self.uploading.remove_entry(&Item::from_id(seal.item)) else { return };
                upload
            }
            _ => return,
        };
        self.starts.entry(sent.recording).or_insert(description.recorded_start);
        // Bytes that come again may make no new item. What their sender says is then said of the earlier one.
        let Answer::Sealed(item, ..) = event.answer else { return };
        let item = Item::from_id(*item);
        let is_first = !self.sealed.iter().any(|other| other.has_bytes_of(item));
        self.envelopes.note_item_arrival(
            envelopes::Arrival { item, number: description.device.clone(), is_first },
            event,
            &self.ties,
        );
        if item == sent {
            self.removals.note_new_item(item, &description, event);
        }
        Rc::make_mut(&mut self.ties).note_item_arrival(item, &description, event.now);
        self.sealed.insert(item);
    }

    fn note_hold(&mut self, event: &Event<'_>) {
        match (event.command, event.answer) {
            (Command::PlaceHold(place), _) => self.holds.push((place.hold.clone(), place.scope.clone().into())),
            (_, Answer::Hold(row, _)) if !row.is_in_force() => self.holds.retain(|(hold, _)| *hold != row.id),
            // A case keeps its holds under its new number.
            (Command::RenumberCase(renumber), _) => {
                let cases = self.holds.iter_mut().flat_map(|(_, scope)| &mut Rc::make_mut(scope).cases);
                cases.filter(|case| **case == renumber.case).for_each(|case| case.clone_from(&renumber.number));
            }
            _ => {}
        }
    }
}
