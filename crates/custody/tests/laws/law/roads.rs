//! Roads are equal: the same files by any road get the same protections.
//!
//! Terms are not compared, because the manual gives a takeover its own.

use strongroom_custody::{Answer, command::RestrictItem, item::Description};

use crate::{
    agency::{id, why},
    draw::{Lot, keeping, reading},
    footage::{self, File, Item},
    law::{Clause, Faults},
    sight,
    world::{Step, World},
};

const LAW: &str = "roads are equal";
const ON_ARRIVAL: Clause = Clause { law: LAW, says: "a film and its log arrive with the same restrictions" };
const AFTERWARDS: Clause = Clause { law: LAW, says: "a later hold or restriction reaches the same files" };

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Road {
    /// A station sends the film, and then the log that names it.
    OneRun,
    TwoRuns,
    LogFirst,
    /// A person sends each in steps, as the console and HTTP do.
    Stream,
    Takeover,
}

pub(super) fn send_by_each(world: &mut World, mut lot: Lot, faults: &mut Faults) -> Option<()> {
    let other = lot.dice.of(&[Road::TwoRuns, Road::LogFirst, Road::Stream, Road::Takeover]);
    let (target, kind) = (lot.dice.below(2), Some(reading::kind(&mut lot.hand(world))));
    let [usual, unusual] = [Road::OneRun, other].map(|road| {
        let mut fork = world.fork();
        let items = road.bring(&mut fork, lot)?;
        let guards = |world: &World| items.map(|item| sight::access(&world.rows, item).expect("it is stored").guard);
        let on_arrival = guards(&fork);
        fork.send(&keeping::hold(id("tried"), keeping::only(items[target].id())));
        fork.send(&Step::new("legal", RestrictItem { item: items[target].id(), kind, reason: why() }));
        let held: Vec<_> =
            sight::keeping(&fork.rows, &items).iter().map(|kept| kept.holds.contains(&id("tried"))).collect();
        Some((on_arrival, (guards(&fork), held)))
    });
    let (usual, unusual) = (usual?, unusual?);
    let seen = || format!("film and log have {usual:?} in one run, and {unusual:?} by {other:?}");

    faults.require(ON_ARRIVAL, usual.0 == unusual.0, seen);
    faults.require(AFTERWARDS, usual.1 == unusual.1, seen);
    Some(())
}

impl Road {
    /// The items that the film and the log became.
    fn bring(self, world: &mut World, mut lot: Lot) -> Option<[Item; 2]> {
        let start = lot.hand(world).start();
        let mut send = |file, film| {
            let item = Item { recording: lot.focus, file, number: lot.number };
            self.send(world, item, item.described(start, film))
        };
        if self == Self::LogFirst {
            let log = send(File::Log, None)?;
            return Some([send(File::Film, None)?, log]);
        }
        let film = send(File::Film, None)?;
        Some([film, send(File::Log, (self == Self::OneRun).then_some(film))?])
    }

    fn send(self, world: &mut World, item: Item, description: Description) -> Option<Item> {
        let last = match self {
            Self::OneRun | Self::TwoRuns | Self::LogFirst => Step::new("station", item.whole(description)),
            Self::Takeover => Step::new("custodian", item.whole(footage::taken_over(description))),
            Self::Stream => {
                world.send(&Step::new("custodian", item.open(description)))?;
                world.send(&Step::of_node(item.progress()))?;
                Step::new("custodian", item.seal())
            }
        };
        let Answer::Sealed(sealed, ..) = world.send(&last)? else { return None };
        Some(Item::of(sealed))
    }
}
