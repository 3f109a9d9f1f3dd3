//! States and classes that the API carries as words, so that nodes and clients spell them alike.
//!
//! A node of a later release may send a word that is not here, so a client reads each as an `Option`.

use crate::named;

named! {
    /// Confidentiality of an item (G11), least first.
    pub enum Class {
        /// 无.
        0 Open = "open",
        /// 个人隐私.
        1 PersonalPrivacy = "personal-privacy",
        /// 商业秘密.
        2 TradeSecret = "trade-secret",
        /// 国家秘密.
        3 StateSecret = "state-secret",
    }
}

named! {
    /// Kinds of restriction (requirements B10).
    pub enum RestrictionKind {
        /// 个人信息: somebody asked that it be restricted.
        0 PersonalInformation = "personal-information",
        /// 非执法内容: recorded off duty.
        1 NonDuty = "non-duty",
        /// 疑似国家秘密.
        2 SuspectedSecret = "suspected-secret",
    }
}

named! {
    /// Offered ─▶ unconfirmed ─▶ registered. It can be revoked at any of these steps.
    pub enum PasskeyState {
        /// It waits for the security officer.
        0 Offered = "offered",
        /// It logs in and signs.
        1 Registered = "registered",
        /// It has ended for good.
        2 Revoked = "revoked",
        /// The security officer has registered it, and it waits for a second person.
        3 Unconfirmed = "unconfirmed",
    }
}

named! {
    /// How something stands to its deadline.
    pub enum Timeliness {
        /// The text sets no time.
        0 Open = "open",
        /// Not done, and there is time left.
        1 Due = "due",
        /// Not done, and a warning is shown.
        2 Warned = "warned",
        3 OnTime = "on_time",
        /// Done after the deadline.
        4 Late = "late",
        /// Not done, and the deadline has passed.
        5 Overdue = "overdue",
    }
}

named! {
    /// Events that the regulations count deadlines from.
    pub enum Moment {
        /// 执法活动结束.
        0 ActivityEnded = "activity_ended",
        /// 行政执法事项结束.
        1 MatterEnded = "matter_ended",
        /// 每天工作结束.
        2 WorkDayEnded = "work_day_ended",
        /// 返回单位.
        3 ReturnedToUnit = "returned_to_unit",
    }
}

named! {
    /// How much a concern of the cluster's status matters, least first.
    pub enum Severity {
        /// It was planned, or passes by itself.
        0 Notice = "notice",
        /// Somebody must look within a working day.
        1 Warning = "warning",
        /// Footage or its proof is lost, refused, or one fault away from that.
        2 Grave = "grave",
    }
}

named! {
    /// Why a station needs somebody, the worst first.
    pub enum Concern {
        0 Revoked = "revoked",
        1 Silent = "silent",
        2 Backlog = "backlog",
        3 Room = "room",
        4 RedBays = "red-bays",
        5 Clock = "clock",
    }
}

named! {
    /// A person's tie to a device.
    pub enum Tie {
        0 Holds = "holds",
        /// They gave it away with recordings on it that are not ingested.
        1 OwesRecordings = "owes_recordings",
        /// Lost while they held it, or with their recordings on it.
        2 Lost = "lost",
        /// Sealed while they held it, or with their recordings on it, which nobody can ingest any more.
        3 Sealed = "sealed",
        /// They gave it away without accessories that they were issued.
        4 OwesAccessories = "owes_accessories",
    }
}

impl Tie {
    /// Whether the person still owes something. Lost and sealed devices are findings and keep nobody from leaving.
    #[must_use]
    pub const fn is_outstanding_obligation(self) -> bool {
        match self {
            Self::Holds | Self::OwesRecordings | Self::OwesAccessories => true,
            Self::Lost | Self::Sealed => false,
        }
    }
}

named! {
    /// A node as the status shows it.
    pub enum NodeHealth {
        0 Healthy = "healthy",
        /// It does not answer. That hides whether it is draining or drained.
        1 Unreachable = "unreachable",
        2 Draining = "draining",
        3 Drained = "drained",
        4 Removed = "removed",
    }
}

named! {
    /// A node's part in Raft.
    pub enum VotingRole {
        0 Leader = "leader",
        1 Voter = "voter",
        /// Every node without a vote. That includes storage nodes.
        2 Learner = "learner",
    }
}

named! {
    /// A disk as peers and the status show it.
    pub enum DiskHealth {
        0 InService = "in-service",
        1 Full = "full",
        2 Rebuilding = "rebuilding",
        3 Failed = "failed",
        4 Draining = "draining",
        5 Removed = "removed",
    }
}

named! {
    /// Where a voter's key-encryption keys lie.
    pub enum KeyPlace {
        0 File = "file",
        1 Device = "device",
        2 DeviceAway = "device-away",
    }
}

named! {
    /// A node or disk that does not answer.
    pub enum Absence {
        0 Away = "away",
        1 Lost = "lost",
    }
}

named! {
    /// An admission, a change of voters or a rotation of keys.
    pub enum ChangeState {
        0 Waits = "waits",
        1 Approved = "approved",
        2 Withdrawn = "withdrawn",
        /// Of a change of voters: the replaced machine may be switched off.
        3 Settled = "settled",
        /// Of a rotation: item keys are being wrapped anew.
        4 UnderWay = "under way",
        /// Of a rotation.
        5 Finished = "finished",
    }
}

named! {
    /// An item's copy in one archive.
    pub enum ArchivedState {
        0 Archived = "archived",
        1 NotArchived = "not-archived",
        /// The item is a state secret.
        2 Withheld = "withheld",
        3 Missing = "missing",
    }
}

named! {
    /// What the cluster tells a holder about the item of a copy.
    pub enum CopyStanding {
        0 Unsent = "unsent",
        1 Stored = "stored",
        2 Secret = "secret",
        3 Lost = "lost",
        4 Removed = "removed",
        5 Disposed = "disposed",
    }
}

named! {
    /// A person's link to an account of the sign-on provider.
    pub enum AccountState {
        0 Linked = "linked",
        1 Unconfirmed = "unconfirmed",
        /// The person has left or the provider is not admitted.
        2 Idle = "idle",
    }
}

named! {
    /// An item of a disposal batch.
    pub enum DisposalFate {
        0 Listed = "listed",
        1 Disposed = "disposed",
        2 Dropped = "dropped",
    }
}

named! {
    /// How far a disk or a replica is with an erasure.
    pub enum ErasureState {
        0 Pending = "pending",
        /// Of a disk.
        1 Erased = "erased",
        /// Of a replica.
        2 KeysGone = "keys-gone",
        3 Lost = "lost",
    }
}

named! {
    /// How far the removal of a state secret is.
    pub enum RemovalStage {
        0 Proposed = "proposed",
        1 SecrecyApproved = "secrecy-approved",
        2 Approved = "approved",
        3 Signed = "signed",
        4 Executed = "executed",
        5 Closed = "closed",
        6 Withdrawn = "withdrawn",
    }
}

named! {
    /// Where a device is.
    pub enum DevicePlace {
        0 Store = "store",
        1 Person = "person",
        2 Repair = "repair",
        3 Lost = "lost",
        4 Sealed = "sealed",
    }
}

named! {
    /// A mandate at a given time.
    pub enum MandateState {
        0 Unconfirmed = "unconfirmed",
        1 ToCome = "to come",
        2 InForce = "in force",
        3 Over = "over",
        4 Revoked = "revoked",
    }
}

named! {
    /// A reason that was given for a delay.
    pub enum DelayState {
        0 Waits = "waits",
        1 Noted = "noted",
        2 Confirmed = "confirmed",
        3 Refused = "refused",
    }
}

named! {
    /// What an inspection has asked to put right.
    pub enum RectificationState {
        0 Open = "open",
        1 Overdue = "overdue",
        2 Answered = "answered",
        3 AnsweredLate = "answered-late",
    }
}

named! {
    /// What an import does with a matter.
    pub enum MatterPlan {
        0 New = "new",
        1 Changed = "changed",
        2 Present = "present",
        3 Bad = "bad",
        /// The import has posted it. No node says this.
        4 Entered = "entered",
    }
}
