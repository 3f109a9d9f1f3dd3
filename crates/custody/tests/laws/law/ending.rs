//! Decisions end: nothing is done or read on a signature, grant, mandate or list that no longer counts.
//!
//! [`Decisions::counts`](crate::diary::decisions::Decisions::counts) knows of revocations, leaves, disowning, lapses,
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
    world::{World, granted},
};

const LAW: &str = "decisions end";
const SECOND: Clause = Clause { law: LAW, says: "a second signature completes no first one that has ended" };
pub(crate) const ERASURE: Clause = Clause { law: LAW, says: "an approval that has ended erases nothing" };
const DROPS_OUT: Clause = Clause { law: LAW, says: "what is restricted after an approval is not disposed of" };
pub(crate) const WAITING: Clause = Clause { law: LAW, says: "a change that has ended while it waited takes no effect" };
const MANDATE: Clause = Clause { law: LAW, says: "nobody approves under a mandate that has ended" };
const GRANT: Clause = Clause { law: LAW, says: "a grant that has ended reads nothing" };
pub(crate) const OLDER: Clause =
    Clause { law: LAW, says: "no grant from before a restriction reads what that reaches" };
const CLOSED: Clause = Clause { law: LAW, says: "no earlier grant reads an item once it is more restricted" };
const VIEW: Clause = Clause { law: LAW, says: "a view that has ended reads nothing" };
pub(crate) const LIST: Clause = Clause { law: LAW, says: "a view ends with its list" };
const REACH: Clause = Clause { law: LAW, says: "a view goes on only while its reader could begin it" };

/// No move has this number, so its session is new.
const TRIED: u16 = 0;

pub(super) fn check(change: &Change<'_>, faults: &mut Faults) {
    check_second_signature(change, faults);
    check_erasure(change, faults);
    check_waiting(change, faults);
    check_mandate(change, faults);
    let readers = &change.world.diary.readers;
    readers.grants.iter().for_each(|grant| check_grant(change, grant, faults));
    readers.views.iter().for_each(|view| check_view(change.world, view, faults));
}

fn check_second_signature(change: &Change<'_>, faults: &mut Faults) {
    let (world, Some((matter, is_complete))) = (change.world, decisions::signed(change.event)) else { return };
    let is_last = match matter {
        Matter::Admission(item) => ITEMS.read(&world.rows, &item).expect("reads").is_some_and(|row| !row.quarantined),
        Matter::Resumption(_) => freeze::in_force(&world.rows).expect("reads").is_none(),
        // Their signatures are judged when they are used.
        Matter::Mandate(_) | Matter::Disposal(_) | Matter::Removal(_) => false,
        _ => is_complete,
    };
    if is_last {
        require_counts(world, &matter, SECOND, faults);
    }
}

fn check_erasure(change: &Change<'_>, faults: &mut Faults) {
    let world = change.world;
    let batch = match change.event.command {
        Command::ExecuteRemoval(execute) => {
            return require_counts(world, &Matter::Removal(execute.removal), ERASURE, faults);
        }
        Command::ExecuteDisposal(execute) => execute.batch,
        Command::CarryOutSeries(next) => next.series,
        _ => return,
    };
    let (diary, matter) = (&world.diary, Matter::Disposal(batch));
    for item in change.gone() {
        require_counts(world, &matter, ERASURE, faults);
        let later = diary.decisions.given(&matter, world.now).and_then(|seq| diary.marks.since(seq, item, &diary.ties));
        faults.require(DROPS_OUT, later.is_none(), || format!("{item:?} is gone under {later:?}"));
    }
}

/// What a correction would end is left to the laws of terms, because it takes effect without a record.
fn check_waiting(Change { world, records, .. }: &Change<'_>, faults: &mut Faults) {
    let decisions = &world.diary.decisions;
    for record in records.iter() {
        let is_of_kind = match record.act {
            Act::ProfileActivate => |matter: &Matter| matches!(matter, Matter::Profile(_)),
            Act::UnitChange => |matter: &Matter| matches!(matter, Matter::UnitChange(_)),
            _ => continue,
        };
        let of_kind = || decisions.signatures.iter().filter(|one| is_of_kind(&one.matter));
        let counts = of_kind().any(|one| decisions.counts(&one.matter, world.now));
        faults.require(WAITING, counts, || format!("{:?} follows on {:?}", record.act, Vec::from_iter(of_kind())));
    }
}

fn check_mandate(Change { world, event, .. }: &Change<'_>, faults: &mut Faults) {
    if let (Command::ApproveRequest(_), Answer::Request(row)) = (event.command, event.answer)
        && let Some(under) = row.approvals.last().and_then(|approval| approval.mandate.as_ref())
    {
        require_counts(world, &Matter::Mandate(under.mandate), MANDATE, faults);
    }
}

fn check_grant(Change { world, before, after, .. }: &Change<'_>, grant: &Grant, faults: &mut Faults) {
    for item in grant.items.iter().filter(|item| after.contains_key(item)) {
        // This also sees what the cluster restricts by itself, and a restriction that a later tie brings along.
        let is_closer = before.get(item).is_some_and(|was| was.access.guard < after[item].access.guard);
        let closed = is_closer.then(|| (CLOSED, format!("{:?}", after[item].access)));
        let Some((clause, why)) = end_of(world, grant, *item).or(closed) else { continue };
        faults.require(clause, !hands_out(world, grant, *item), || {
            format!("{} reads {item:?} after {why}", grant.request)
        });
    }
}

fn end_of(world: &World, grant: &Grant, item: Item) -> Option<(Clause, String)> {
    let (diary, matter) = (&world.diary, Matter::Request(grant.request));
    if !diary.decisions.counts(&matter, world.now) || diary.decisions.gone.contains(&grant.requester) {
        return Some((GRANT, format!("{:?} for {}", Vec::from_iter(diary.decisions.of(&matter)), grant.requester)));
    }
    diary.marks.since(grant.given, item, &diary.ties).map(|mark| (OLDER, format!("{mark:?}")))
}

fn hands_out(world: &World, grant: &Grant, item: Item) -> bool {
    // "Saying is doing" checks that a grant which reads as ended cannot be used.
    let row = granted(request::read(&world.rows, grant.request)).expect("it was approved");
    if reading::ended(&world.rows, &row).expect("reads").is_some() {
        return false;
    }
    let (mut fork, executor) = (world.silent_fork(), "archivist");
    let begun = fork.send(&draw::reading::session(executor, TRIED, SessionRight::CopyOut(grant.request)));
    let Some(Answer::SessionBegun(session, _)) = begun else { return false };
    granted(session::check_read(&fork.rows, &agency::key(executor), session, item.id())).is_some()
}

fn check_view(world: &World, view: &View, faults: &mut Faults) {
    let Some(row) = SESSIONS.read(&world.rows, &view.session).expect("reads") else { return };
    let (diary, reader) = (&world.diary, agency::name(&view.reader));
    let reads = |item: &Item| {
        granted(session::check_read(&world.rows, &agency::key(reader), view.session, item.id())).is_some()
    };
    let is_over = view.is_closed
        || world.now.since_ms(view.at) > VIEW_MS
        || diary.decisions.gone.contains(&view.reader)
        || diary.decisions.restore > Some(view.seq);
    for item in row.items.into_iter().map(Item::of).filter(reads) {
        let seen = || format!("{item:?} is read in {view:?}");
        faults.require(VIEW, !is_over, seen);
        match &view.under {
            SessionRight::Removal(removal) => require_counts(world, &Matter::Removal(*removal), VIEW, faults),
            SessionRight::CopyOut(request) => {
                let grant = diary.readers.grants.iter().find(|grant| grant.request == *request);
                faults.require(VIEW, grant.is_some_and(|grant| end_of(world, grant, item).is_none()), seen);
            }
            SessionRight::StandingView(..) if LIST_VIEWERS.contains(&reader) => {
                faults.require(LIST, is_listed(world, view, item), seen);
            }
            SessionRight::StandingView(..) | SessionRight::View(..) => {
                let again = draw::reading::session(reader, TRIED, view.under.clone());
                faults.require(REACH, world.silent_fork().send(&again).is_some(), seen);
            }
        }
    }
}

fn is_listed(world: &World, view: &View, item: Item) -> bool {
    let diary = &world.diary;
    let counts = |list: RecordSeq| {
        diary.decisions.counts(&Matter::List(list), world.now) && diary.marks.since(list, item, &diary.ties).is_none()
    };
    diary.readers.lists.iter().any(|list| list.viewer == view.reader && list.items.contains(&item) && counts(list.seq))
}

fn require_counts(world: &World, matter: &Matter, clause: Clause, faults: &mut Faults) {
    let decisions = &world.diary.decisions;
    faults.require(clause, decisions.counts(matter, world.now), || {
        format!("{:?} counted", Vec::from_iter(decisions.of(matter)))
    });
}
