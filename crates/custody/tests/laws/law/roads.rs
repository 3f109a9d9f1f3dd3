//! Roads are equal: the same files by any road get the same protections.
//!
//! The manual gives a takeover a term of its own, so only its holds are compared. A companion takes its unit and its
//! start from the film that its sender names.

use strongroom_custody::{
    Answer,
    command::RestrictItem,
    item::{self, Description},
};
use strongroom_types::media_facts::Source;

use crate::{
    agency::{parse_id, placeholder_reason},
    draw::{Lot, keeping, restricting},
    footage::{self, File, Item},
    law::{Clause, Faults},
    sight,
    world::{Step, World},
};

const LAW: &str = "roads are equal";
const ON_ARRIVAL: Clause = Clause { law: LAW, says: "a film and its companion arrive with the same protections" };
const AFTERWARDS: Clause = Clause { law: LAW, says: "a later hold or restriction reaches the same files" };

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Road {
    /// A station sends the film, and then the companion that names it.
    OneRun,
    TwoRuns,
    CompanionFirst,
    /// A dock sends both over HTTP, and says nothing of what they are.
    WithoutFacts,
    /// A station sends a photo of the same name too, and names that as the film.
    BesidePhoto,
    /// A person sends each in steps, as the console and HTTP do.
    Stream,
    Takeover,
}

pub(super) fn compare_upload_routes(world: &mut World, mut lot: Lot, faults: &mut Faults) -> Option<()> {
    let other = lot.dice.pick(&[
        Road::TwoRuns,
        Road::CompanionFirst,
        Road::WithoutFacts,
        Road::BesidePhoto,
        Road::Stream,
        Road::Takeover,
    ]);
    let companion = lot.dice.pick(&[File::Log, File::Preview]);
    let (target, kind) =
        (lot.dice.number_below(2), Some(restricting::pick_restriction_kind(&mut lot.next_hand(world))));
    let [usual, unusual] = [Road::OneRun, other].map(|road| {
        let mut fork = world.fork();
        // The card has the same files by either road.
        let photo = if other == Road::BesidePhoto {
            Some(Road::OneRun.upload_file(&mut fork, lot, File::Photo, None)?)
        } else {
            None
        };
        let items = road.upload_film_and_companion(&mut fork, lot, (companion, photo))?;
        let guards =
            |world: &World| items.map(|item| sight::read_access(&world.rows, item).expect("it is stored").guard);
        let terms = sight::read_keepings(&fork.rows, &items).iter().map(|kept| kept.until).collect::<Vec<_>>();
        let [film, beside] = items.map(|it| item::read_sealed(&fork.rows, it.id()).expect("it is stored"));
        let has_come_back = film.findings.iter().any(|finding| finding == "DISPOSED_BEFORE");
        let has_own_start = other == Road::Takeover || (other == Road::BesidePhoto && has_come_back);
        let on_arrival = (guards(&fork), beside.description.unit, (!has_own_start).then_some(terms));
        fork.apply_or_none_if_refused(&keeping::place_hold_step(
            parse_id("tried"),
            keeping::single_item_scope(items[target].id()),
        ));
        fork.apply_or_none_if_refused(&Step::new(
            "legal",
            RestrictItem { item: items[target].id(), kind, reason: placeholder_reason() },
        ));
        let held: Vec<_> = sight::read_keepings(&fork.rows, &items)
            .iter()
            .map(|kept| kept.holds.contains(&parse_id("tried")))
            .collect();
        Some((on_arrival, (guards(&fork), held)))
    });
    let (usual, unusual) = (usual?, unusual?);
    let seen = || format!("film and {companion:?} have {usual:?} in one run, and {unusual:?} by {other:?}");

    let ((guards, unit, terms), (other_guards, other_unit, other_terms)) = (&usual.0, &unusual.0);
    faults.add_unless(ON_ARRIVAL, guards == other_guards && (terms == other_terms || unit != other_unit), seen);
    faults.add_unless(AFTERWARDS, usual.1 == unusual.1, seen);
    Some(())
}

impl Road {
    /// The items that the film and the companion became.
    fn upload_film_and_companion(
        self,
        world: &mut World,
        lot: Lot,
        (companion, photo): (File, Option<Item>),
    ) -> Option<[Item; 2]> {
        if self == Self::CompanionFirst {
            let companion = self.upload_file(world, lot, companion, None)?;
            return Some([self.upload_file(world, lot, File::Film, None)?, companion]);
        }
        let film = self.upload_file(world, lot, File::Film, None)?;
        let named = if self == Self::OneRun { Some(film) } else { photo };
        Some([film, self.upload_file(world, lot, companion, named)?])
    }

    fn upload_file(self, world: &mut World, mut lot: Lot, file: File, named: Option<Item>) -> Option<Item> {
        let item = Item { recording: lot.focus, file, number: lot.number };
        let mut description = item.description(lot.next_hand(world).recording_start(), named);
        // A sender without facts states a time. One that calls the time unknown would be telling another story.
        description.facts.iter_mut().for_each(|facts| facts.start_source = Source::Name);
        let last = match self {
            Self::OneRun | Self::TwoRuns | Self::CompanionFirst | Self::BesidePhoto => {
                Step::new("station", item.seal_original_command(description))
            }
            Self::WithoutFacts => {
                Step::new("station", item.seal_original_command(Description { facts: None, ..description }))
            }
            Self::Takeover => {
                Step::new("custodian", item.seal_original_command(footage::with_takeover_labels(description)))
            }
            Self::Stream => {
                world.apply_or_none_if_refused(&Step::new("custodian", item.open_upload_command(description)))?;
                world.apply_or_none_if_refused(&Step::sent_by_node(item.progress_command()))?;
                Step::new("custodian", item.seal_command())
            }
        };
        let Answer::Sealed(sealed, ..) = world.apply_or_none_if_refused(&last)? else { return None };
        Some(Item::from_id(sealed))
    }
}
