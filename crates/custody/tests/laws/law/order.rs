//! Order does not matter: two independent events in either order leave the same items kept and restricted.

use strongroom_custody::Command;

use crate::{
    draw::Lot,
    law::{Clause, Faults},
    table::{Effect, Name},
    world::{Step, World},
};

const SAME: Clause = Clause { law: "order does not matter", says: "either order gives the same protections" };

/// These protect, and say nothing of where an item belongs.
const PROTECTIONS: &[Name] = &[
    Name::PlaceHold,
    Name::PlaceHold,
    Name::RestrictItem,
    Name::ClassifyItem,
    Name::ExtendItem,
    Name::TriggerItem,
    Name::TriggerActivity,
    Name::TargetInspection,
];
const FACTS: &[Name] = &[
    Name::SealOriginal,
    Name::SealOriginal,
    Name::SealOriginal,
    Name::LabelItem,
    Name::BindCase,
    Name::AttachItem,
    Name::PostMatters,
    Name::OpenActivity,
    Name::CorrectActivity,
    Name::CorrectItem,
    Name::AnswerDoubts,
    Name::AnswerCase,
    Name::RenumberCase,
    Name::NumberDevice,
];

pub(super) fn swap(world: &mut World, mut lot: Lot, faults: &mut Faults) -> Option<()> {
    let kinds = lot.dice.of(&[[PROTECTIONS, FACTS], [PROTECTIONS, FACTS], [PROTECTIONS; 2], [FACTS; 2]]);
    let [one, other] = kinds.map(|names| lot.dice.of(names).draw(lot.hand(world)));
    let (one, other) = (one?, other?);
    if depends(&one.command, &other.command) || depends(&other.command, &one.command) {
        return None;
    }
    let after = |steps: [&Step; 2]| {
        let mut fork = world.fork();
        steps.into_iter().all(|step| fork.send(step).is_some()).then(|| fork.look())
    };
    let (forward, backward) = (after([&one, &other])?, after([&other, &one])?);
    faults.require_same(SAME, &forward, &backward);
    Some(())
}

/// Whether the manual lets the meaning of a command depend on whether the other came first.
fn depends(command: &Command, on: &Command) -> bool {
    let Command::PostMatters(post) = command else { return Effect::of(command) == Effect::Opens };
    // What is put in a matter is bound at once to the case that the matter has then, and no later post undoes that.
    let matter = Some(&post.matters[0].activity);
    match on {
        Command::PostMatters(_) => true,
        Command::AnswerDoubts(answer) => answer.activity.as_ref() == matter,
        Command::AttachItem(attach) => Some(&attach.activity) == matter,
        Command::SealOriginal(seal) => seal.open.description.activity.as_ref() == matter,
        _ => false,
    }
}
