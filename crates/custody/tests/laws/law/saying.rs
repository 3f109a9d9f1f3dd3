//! Saying is doing: what a reading or a dry run says may happen next, the command then does.

use strongroom_custody::{
    Answer, Command, disposal, item,
    request::{
        REQUESTS,
        approval::OralApproval,
        reading::{self, ReadingRight},
        session::SessionRight,
    },
    search::due,
};
use strongroom_types::ItemId;

use crate::{
    agency::{UNITS, parse_id},
    diary::decisions::Matter,
    draw::{self, Lot, erasing},
    footage::{File, Item},
    law::{Change, Clause, Faults},
    sight::Guard,
    table::Effect,
    world::{self, Step, World, none_if_refused},
};

const LAW: &str = "saying is doing";
const EXPLANATION: Clause = Clause { law: LAW, says: "an explanation has a reason exactly if a disposal is refused" };
const DUE_LIST: Clause = Clause { law: LAW, says: "the due list has exactly what the dry run lets go" };
const DRY_RUN: Clause = Clause { law: LAW, says: "a proposal is decided as its dry run was" };
const EXECUTION: Clause = Clause { law: LAW, says: "an execution erases exactly what may go" };
const GRANT: Clause = Clause { law: LAW, says: "a grant reads as ended exactly if it cannot be used" };
const SESSION: Clause = Clause { law: LAW, says: "a session begins exactly if the item is said to be readable" };

pub(super) fn check_outcome_as_predicted(
    Change { world, event, effect, before, after, .. }: &Change<'_>,
    faults: &mut Faults,
) {
    for (item, sight) in before.iter().filter(|(item, _)| !after.contains_key(item)) {
        let could_go = match event.command {
            Command::ExecuteRemoval(_) => sight.access.guard == Guard::Secret,
            _ => *effect == Effect::Erases && sight.keeping.may_go,
        };
        faults.add_unless(EXECUTION, could_go, || format!("{item:?} is gone, and had {:?}", sight.keeping));
    }
    if let (Command::ExecuteDisposal(_), Answer::Disposal(batch)) = (event.command, event.answer) {
        for (item, _) in disposal::batch_items(&world.rows, batch.id).expect("reads") {
            let item = Item::from_id(item);
            // What is restricted after the first approval drops out.
            let diary = &world.diary;
            let first = diary.decisions.first_valid_signature_seq(&Matter::Disposal(batch.id), world.now);
            let is_restricted = first.is_some_and(|seq| diary.may_be_restricted_since(seq, item));
            let is_spared = after.contains_key(&item) && before[&item].keeping.may_go && !is_restricted;
            faults.add_unless(EXECUTION, !is_spared, || format!("{item:?} could go, and stays"));
        }
    }
}

pub(super) fn compare_preview_with_action(world: &mut World, mut lot: Lot, faults: &mut Faults) -> Option<()> {
    let (mut hand, rows) = (lot.next_hand(world), &world.rows);
    let chosen = Item::from_id(hand.pick_item_id()?);
    let mut compare = |clause, said: bool, step: Step| {
        let refusal = fork_with_masked_copies_viewed(world, &step).apply(&step).outcome.err();
        faults.add_unless(clause, said == refusal.is_none(), || {
            format!("{said} was said of {step:?}, which met {refusal:?}")
        });
    };
    compare(
        SESSION,
        world.last_sights()[&chosen].access.is_viewable,
        draw::reading::standing_view_step("unit-head", hand.number, chosen),
    );
    // An oral approval that is not confirmed after a day, and a quarantine, only hold a grant up.
    let is_overdue = |oral: &OralApproval| oral.confirmed.is_none() && oral.confirm_by <= world.now;
    if let Some(row) = draw::reading::pick_granted_request(&mut hand)
        && !row.approvals.iter().filter_map(|approval| approval.oral.as_ref()).any(is_overdue)
    {
        let copy_out = draw::reading::begin_session_step("archivist", hand.number, SessionRight::CopyOut(row.id));
        let is_quarantined = |id: &ItemId| {
            none_if_refused(item::read_sealed(rows, *id))
                .is_some_and(|item| item::is_item_or_recording_quarantined(rows, *id, &item).expect("reads"))
        };
        let counts = reading::why_unusable(rows, &row).expect("reads").is_none();
        if !row.items.iter().any(is_quarantined) {
            compare(GRANT, counts, copy_out.clone());
        }
        let is_readable =
            |id: &ItemId| none_if_refused(reading::check_readable(rows, ReadingRight::Grant(&row), *id)).is_some();
        compare(SESSION, counts && row.items.iter().all(is_readable), copy_out);
    }

    let (now, archivist) = (none_if_refused(disposal::require_trusted_now(rows))?, world.person("archivist"));
    let passes =
        |item: Item| none_if_refused(disposal::check_proposed_item(rows, &archivist, item.id(), now)).is_some();
    compare(DRY_RUN, passes(chosen), Step::new("archivist", erasing::disposal_proposal([chosen])));
    let (due, _) = none_if_refused(due::list_expiring_items(rows, &UNITS.map(parse_id), now, world::unlimited_page()))?;
    for (item, sight) in world.last_sights().iter() {
        let (is_listed, passes) = (due.iter().any(|one| one.id == item.id()), passes(*item));
        faults.add_unless(DUE_LIST, is_listed == passes, || format!("{item:?} is listed: {is_listed}"));
        let row = none_if_refused(item::read_sealed(rows, item.id()))?;
        let may_go = passes || none_if_refused(disposal::refuse_if_item_kept(rows, item.id(), &row, now)).is_some();
        faults.add_unless(EXPLANATION, may_go == sight.keeping.may_go, || format!("{item:?} has {:?}", sight.keeping));
    }
    Some(())
}

/// A fork in which the executor of a copy-out has first opened its masked copies, as the manual asks.
fn fork_with_masked_copies_viewed(world: &World, step: &Step) -> World {
    let mut fork = world.fork();
    let Command::BeginSession(begin) = &step.command else { return fork };
    let SessionRight::CopyOut(request) = begin.under else { return fork };
    let items = world.all_rows(&REQUESTS).into_iter().filter(|row| row.id == request).flat_map(|row| row.items);
    for (number, item) in (0..u16::MAX).rev().zip(items.filter(|item| Item::from_id(*item).file == File::Masked)) {
        fork.apply_or_none_if_refused(&draw::reading::begin_session_step(
            "archivist",
            number,
            SessionRight::View(request, item),
        ));
    }
    fork
}
