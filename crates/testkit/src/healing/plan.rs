//! What a healing round does. It follows from the seed and the round's number alone.

use std::fmt;
use std::time::Duration;

use crate::powercut::Loss;
use crate::random::Random;

/// The parity shards of every scheme that a round uses.
pub(super) const PARITY: usize = 2;

#[derive(Clone, Copy, Debug)]
pub(super) struct Plan {
    pub(super) work: Work,
    /// In so many shards of every second item a bit is flipped, and a scrub is asked for.
    pub(super) rot_count: usize,
    pub(super) members: Members,
    pub(super) struck: Struck,
    /// What the power cut takes back; none where processes are only killed.
    pub(super) loss: Option<Loss>,
    pub(super) moment: Moment,
    /// How long those who were struck stay away.
    pub(super) outage: Duration,
}

/// What the cluster has to do. All but the first two are about one node, the subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Work {
    Scrub,
    /// Footage came in while half of the nodes were away.
    Reencode,
    Drain(End),
    /// The subject is killed, and operators say that it is lost. It is cancelled by coming back.
    Rebuild(End),
    /// The subject's disk is fuller than the others.
    Rebalance(End),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    Finished,
    CancelledBeforeFault,
    CancelledAfterFault,
}

/// How the members change, beginning just before the fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Members {
    Stay,
    /// A voter's neighbour in its district gets the vote.
    NewVoter,
    /// A node joins, and the subject is removed in the end.
    NewNode,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Struck {
    /// Then no call of a client may fail.
    Nobody,
    /// The node that shards come to.
    Target,
    Subject,
    TargetAndSubject,
    Leader,
    DistrictOfTarget,
    All,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Moment {
    /// So long after the work was asked for.
    Asked(Duration),
    /// So long after its first shard was seen on a disk.
    FirstShard(Duration),
}

impl Plan {
    pub(super) fn draw_at_random(round: u64, random: &mut Random) -> Self {
        let end = *random.choose(&[End::Finished, End::Finished, End::CancelledBeforeFault, End::CancelledAfterFault]);
        let work = match random.next_below(8) {
            _ if round % 5 == 4 => Work::Reencode,
            0 => Work::Scrub,
            1 => Work::Rebalance(end),
            2 | 3 => Work::Rebuild(end),
            _ => Work::Drain(end),
        };
        let rots = random.next_below(5) == 0;
        let members = match random.next_below(8) {
            0 => Members::NewVoter,
            1 | 2 if work.empties_subject_node() => Members::NewNode,
            _ => Members::Stay,
        };
        let struck = match random.next_below(12) {
            0 => Struck::Nobody,
            1..=4 => Struck::Target,
            5 => Struck::Subject,
            6 => Struck::TargetAndSubject,
            7 | 8 => Struck::Leader,
            9 => Struck::DistrictOfTarget,
            _ => Struck::All,
        };
        let moment = match random.next_below(6) {
            0 => Moment::Asked(Duration::from_millis(random.next_below(3000))),
            1 => Moment::FirstShard(Duration::from_millis(random.next_below(1500))),
            _ => Moment::FirstShard(Duration::from_millis(random.next_below(150))),
        };
        Self {
            work,
            // With a node lost besides, one bad shard is all that a chunk survives.
            rot_count: if work == Work::Scrub { PARITY } else { usize::from(rots) },
            members,
            struck,
            loss: *random.choose(&[None, Some(Loss::All), Some(Loss::Some), Some(Loss::Torn)]),
            moment,
            outage: Duration::from_millis(random.next_below(1500)),
        }
    }
}

impl Work {
    pub(super) const fn planned_ending(self) -> End {
        match self {
            Self::Scrub | Self::Reencode => End::Finished,
            Self::Drain(end) | Self::Rebuild(end) | Self::Rebalance(end) => end,
        }
    }

    pub(super) const fn empties_subject_node(self) -> bool {
        matches!(self, Self::Drain(End::Finished) | Self::Rebuild(End::Finished))
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { work, rot_count, members, struck, loss, moment, .. } = self;
        let fault = loss.map_or_else(|| "kill".to_owned(), |loss| format!("cut ({loss:?})"));
        write!(f, "{work:?}, rot {rot_count}, {members:?}, {fault} of {struck:?} at {moment:?}")
    }
}
