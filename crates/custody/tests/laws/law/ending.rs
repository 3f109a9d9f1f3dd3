//! Decisions end: nothing is done or read on a signature, grant, mandate or list that no longer counts.
//!
//! [`Decisions::is_validly_signed`](crate::diary::decisions::Decisions::is_validly_signed) knows of revocations, leaves, disowning, lapses,
//! restores and withdrawals. What a later restriction ends is asked here.

use strongroom_custody::{
    Answer, Command,
    item::ITEMS,
    registers::freeze,
    request::{
        self, reading,
        session::{self, SESSIONS, SessionRight},
    },
};
use strongroom_profile::act::Act;
use strongroom_types::RecordSeq;

use crate::{
    agency::{self, LIST_VIEWERS},
    diary::{
        decisions::{self, Matter},
        readers::{Grant, VIEW_MS, View},
    },
    draw,
    footage::Item,
    law::{Change, Clause, Faults},
    world::{World, none_if_refused},
};

const LAW: &str = "decisions end";
const SECOND: Clause = Clause { law: LAW, says: "a second signature completes no first one that has ended" };
const ERASURE: Clause = Clause { law: LAW, says: "an approval that has ended erases nothing" };
const DROPS_OUT: Clause = Clause { law: LAW, says: "what is restricted after an approval is not disposed of" };
const WAITING: Clause = Clause { law: LAW, says: "a change that has ended while it waited takes no effect" };
const MANDATE: Clause = Clause { law: LAW, says: "nobody approves under a mandate that has ended" };
const GRANT: Clause = Clause { law: LAW, says: "a grant that has ended reads nothing" };
const OLDER: Clause = Clause { law: LAW, says: "no grant from before a restriction reads what that reaches" };
const CLOSED: Clause = Clause { law: LAW, says: "no earlier grant reads an item once it is more restricted" };
const VIEW: Clause = Clause { law: LAW, says: "a view that has ended reads nothing" };
const LIST: Clause = Clause { law: LAW, says: "a view ends with its list" };
const REACH: Clause = Clause { law: LAW, says: "a view goes on only while its reader could begin it" };

/// No move has this number, so its session is new.
const TRIED: u16 = 0;

pub(super) fn check_ended_decisions(change: &Change<'_>, faults: &mut Faults) {
    check_second_signature(change, faults);
    check_erasure(change, faults);
    check_delayed_decisions(change, faults);
    check_mandate(change, faults);
    let readers = &change.world.diary.readers;
    readers.grants.iter().for_each(|grant| check_grant(change, grant, faults));
    readers.views.iter().for_each(|view| check_view(change.world, view, faults));
}

fn check_second_signature(change: &Change<'_>, faults: &mut Faults) {
    let (world, Some((matter, is_complete))) = (change.world, decisions::matter_signed_by_event(change.event)) else {
        return;
    };
    let is_last = match matter {
        Matter::Admission(item) => ITEMS.read(&world.rows, &item).expect("reads").is_some_and(|row| !row.quarantined),
        Matter::Resumption(_) => freeze::current_freeze(&world.rows).expect("reads").is_none(),
        // Their signatures are judged when they are used.
        Matter::Mandate(_) | Matter::Disposal(_) | Matter::Removal(_) => false,
        _ => is_complete,
    };
    if is_last {
        add_fault_unless_validly_signed(world, &matter, SECOND, faults);
    }
}

fn check_erasure(change: &Change<'_>, faults: &mut Faults) {
    let world = change.world;
    let batch = match change.event.command {
        Command::ExecuteRemoval(execute) => {
            return add_fault_unless_validly_signed(world, &Matter::Removal(execute.removal), ERASURE, faults);
        }
        Command::ExecuteDisposal(execute) => execute.batch,
        Command::CarryOutSeries(next) => next.series,
        _ => return,
    };
    let (diary, matter) = (&world.diary, Matter::Disposal(batch));
    for item in change.erased_items() {
        add_fault_unless_validly_signed(world, &matter, ERASURE, faults);
        let later = diary
            .decisions
            .first_valid_signature_seq(&matter, world.now)
            .and_then(|seq| diary.marks.find_restriction_since(seq, item, &diary.ties));
        faults.add_unless(DROPS_OUT, later.is_none(), || format!("{item:?} is gone under {later:?}"));
    }
}

/// What a correction would end is left to the laws of terms, because it takes effect without a record.
fn check_delayed_decisions(Change { world, records, .. }: &Change<'_>, faults: &mut Faults) {
    let decisions = &world.diary.decisions;
    for record in records.iter() {
        let is_of_kind = match record.act {
            Act::ProfileActivate => |matter: &Matter| matches!(matter, Matter::Profile(_)),
            Act::UnitChange => |matter: &Matter| matches!(matter, Matter::UnitChange(_)),
            _ => continue,
        };
        let of_kind = || decisions.signatures.iter().filter(|one| is_of_kind(&one.matter));
        let counts = of_kind().any(|one| decisions.is_validly_signed(&one.matter, world.now));
        faults.add_unless(WAITING, counts, || format!("{:?} follows on {:?}", record.act, Vec::from_iter(of_kind())));
    }
}

fn check_mandate(Change { world, event, .. }: &Change<'_>, faults: &mut Faults) {
    if let (Command::ApproveRequest(_), Answer::Request(row)) = (event.command, event.answer)
        && let Some(under) = row.approvals.last().and_then(|approval| approval.mandate.as_ref())
    {
        add_fault_unless_validly_signed(world, &Matter::Mandate(under.mandate), MANDATE, faults);
    }
}

fn check_grant(Change { world, before, after, .. }: &Change<'_>, grant: &Grant, faults: &mut Faults) {
    for item in grant.items.iter().filter(|item| after.contains_key(item)) {
        // This also sees what the cluster restricts by itself, and a restriction that a later tie brings along.
        let is_closer = before.get(item).is_some_and(|was| was.access.guard < after[item].access.guard);
        let closed = is_closer.then(|| (CLOSED, format!("{:?}", after[item].access)));
        let Some((clause, why)) = why_grant_ended(world, grant, *item).or(closed) else { continue };
        faults.add_unless(clause, !can_hand_out(world, grant, *item), || {
            format!("{} reads {item:?} after {why}", grant.request)
        });
    }
}

fn why_grant_ended(world: &World, grant: &Grant, item: Item) -> Option<(Clause, String)> {
    let (diary, matter) = (&world.diary, Matter::Request(grant.request));
    if !diary.decisions.is_validly_signed(&matter, world.now) || diary.decisions.gone.contains(&grant.requester) {
        return Some((
            GRANT,
            format!("{:?} for {}", Vec::from_iter(diary.decisions.signatures_of(&matter)), grant.requester),
        ));
    }
    diary.marks.find_restriction_since(grant.given, item, &diary.ties).map(|mark| (OLDER, format!("{mark:?}")))
}

fn can_hand_out(world: &World, grant: &Grant, item: Item) -> bool {
    // "Saying is doing" checks that a grant which reads as ended cannot be used.
    let row = none_if_refused(request::read(&world.rows, grant.request)).expect("it was approved");
    if reading::why_unusable(&world.rows, &row).expect("reads").is_some() {
        return false;
    }
    let (mut fork, executor) = (world.silent_fork(), "archivist");
    let begun = fork.apply_or_none_if_refused(&draw::reading::begin_session_step(
        executor,
        TRIED,
        SessionRight::CopyOut(grant.request),
    ));
    let Some(Answer::SessionBegun(session, _)) = begun else { return false };
    none_if_refused(session::authorize_read(&fork.rows, &agency::key_hash_of(executor), session, item.id())).is_some()
}

fn check_view(world: &World, view: &View, faults: &mut Faults) {
    let Some(row) = SESSIONS.read(&world.rows, &view.session).expect("reads") else { return };
    let (diary, reader) = (&world.diary, agency::static_name_of(&view.reader));
    let reads = |item: &Item| {
        none_if_refused(session::authorize_read(&world.rows, &agency::key_hash_of(reader), view.session, item.id()))
            .is_some()
    };
    let is_over = view.is_closed
        || world.now.ms_since(view.at) > VIEW_MS
        || diary.decisions.gone.contains(&view.reader)
        || diary.decisions.restore > Some(view.seq);
    for item in row.items.into_iter().map(Item::from_id).filter(reads) {
        let seen = || format!("{item:?} is read in {view:?}");
        faults.add_unless(VIEW, !is_over, seen);
        match &view.under {
            SessionRight::Removal(removal) => {
                add_fault_unless_validly_signed(world, &Matter::Removal(*removal), VIEW, faults)
            }
            SessionRight::CopyOut(request) => {
                let grant = diary.readers.grants.iter().find(|grant| grant.request == *request);
                faults.add_unless(VIEW, grant.is_some_and(|grant| why_grant_ended(world, grant, item).is_none()), seen);
            }
            SessionRight::StandingView(..) if LIST_VIEWERS.contains(&reader) => {
                faults.add_unless(LIST, is_on_valid_view_list(world, view, item), seen);
            }
            SessionRight::StandingView(..) | SessionRight::View(..) => {
                let again = draw::reading::begin_session_step(reader, TRIED, view.under.clone());
                faults.add_unless(REACH, world.silent_fork().apply_or_none_if_refused(&again).is_some(), seen);
            }
        }
    }
}

fn is_on_valid_view_list(world: &World, view: &View, item: Item) -> bool {
    let diary = &world.diary;
    let counts = |list: RecordSeq| {
        diary.decisions.is_validly_signed(&Matter::List(list), world.now)
            && diary.marks.find_restriction_since(list, item, &diary.ties).is_none()
    };
    diary.readers.lists.iter().any(|list| list.viewer == view.reader && list.items.contains(&item) && counts(list.seq))
}

fn add_fault_unless_validly_signed(world: &World, matter: &Matter, clause: Clause, faults: &mut Faults) {
    let decisions = &world.diary.decisions;
    faults.add_unless(clause, decisions.is_validly_signed(matter, world.now), || {
        format!("{:?} counted", Vec::from_iter(decisions.signatures_of(matter)))
    });
}
