//! Order does not matter: two independent events in either order leave the same items kept and restricted.

use strongroom_custody::{
    Command,
    field::matter::{DOUBTS, Doubt},
    item::ITEMS,
};

use crate::{
    draw::Lot,
    footage::Item,
    law::{Clause, Faults},
    sight,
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
    Name::MoveDevice,
];

pub(super) fn check_commands_commute(world: &mut World, mut lot: Lot, faults: &mut Faults) -> Option<()> {
    let kinds = lot.dice.pick(&[[PROTECTIONS, FACTS], [PROTECTIONS, FACTS], [PROTECTIONS; 2], [FACTS; 2]]);
    let [one, other] = kinds.map(|names| lot.dice.pick(names).generate_step(lot.next_hand(world)));
    let (one, other) = (one?, other?);
    if [&one, &other].iter().any(|step| Effect::of_command(&step.command) == Effect::Opens) {
        return None;
    }
    let bears =
        |on: fn(&Command, &Command) -> bool| on(&one.command, &other.command) || on(&other.command, &one.command);
    let uncertain = |fork: &World| {
        fork.all_rows(&ITEMS).iter().flat_map(|row| &row.findings).filter(|it| *it == "UNIT_UNCERTAIN").count()
    };
    let after = |steps: [&Step; 2]| {
        let mut fork = world.fork();
        steps
            .into_iter()
            .all(|step| fork.apply_or_none_if_refused(step).is_some())
            .then(|| (fork.refresh_sights(), fork.all_rows(&DOUBTS), uncertain(&fork)))
    };
    let ((forward, doubts, first), (backward, more_doubts, second)) = (after([&one, &other])?, after([&other, &one])?);
    // A recording whose time cannot be true goes to the unit that has its camera when it arrives.
    let is_moved = first != second && [&one, &other].iter().any(|step| matches!(step.command, Command::MoveDevice(_)));
    let (is_stray, is_retagged) = (bears(is_seal_before_camera_numbering), bears(may_order_affect_tagging));
    // A post tags a recording, or leaves that to a person if it is restricted or placed by then. Terms and holds follow the answer.
    let posts = [&one, &other].iter().any(|step| matches!(step.command, Command::PostMatters(_)));
    for (item, one, other) in sight::pair_common_items(&forward, &backward) {
        let waits = posts
            && doubts
                .iter()
                .chain(&more_doubts)
                .filter(|it| [Doubt::Restricted, Doubt::Overlap].contains(&it.why))
                .any(|it| Item::from_id(it.item).recording == item.recording);
        let is_kept_alike = is_moved
            || is_stray
            || is_retagged
            || if waits { one.keeping.may_go == other.keeping.may_go } else { one.keeping == other.keeping };
        let is_read_alike = if is_stray { one.access.guard == other.access.guard } else { one.access == other.access };
        faults.add_unless(SAME, is_kept_alike && is_read_alike, || format!("{item:?} differs: {one:?}, {other:?}"));
    }
    Some(())
}

/// What an unknown camera has sent is its sender's unit's, and stays in quarantine until two people release it.
fn is_seal_before_camera_numbering(command: &Command, on: &Command) -> bool {
    let (Command::SealOriginal(seal), Command::NumberDevice(numbered)) = (command, on) else { return false };
    numbered.numbers.contains(&seal.open.description.device)
}

/// Whether the manual lets the visit and case that a post gives depend on whether the other command came first.
fn may_order_affect_tagging(command: &Command, on: &Command) -> bool {
    let Command::PostMatters(post) = command else { return false };
    // What is put in a matter is bound at once to the case that the matter has then, and no later post undoes that.
    let matter = Some(&post.matters[0].activity);
    match on {
        // A recording that is tagged and then moved in time stays tagged until a person answers the doubt `changed`.
        Command::PostMatters(_) | Command::CorrectItem(_) => true,
        Command::AnswerDoubts(answer) => answer.activity.as_ref() == matter,
        Command::AttachItem(attach) => Some(&attach.activity) == matter,
        Command::SealOriginal(seal) => seal.open.description.activity.as_ref() == matter,
        _ => false,
    }
}
