//! Stored rows of devices, and the commands that change it. Numbers are stored and never reused.

use strongroom_profile::act::Act;
use strongroom_types::named;
use strongroom_types::states::DevicePlace;
pub use strongroom_types::states::Tie;
use strongroom_types::{ActivityId, DeviceId, PrincipalId, RecordSeq, UnitId, UnixMillis};

/// Where a device is and what is known about it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DeviceCustodyRow {
    #[n(0)]
    pub place: DeviceLocation,
    #[n(1)]
    pub since: UnixMillis,
    /// The giver's step, until the receiver answers.
    #[n(2)]
    pub offer: Option<Offer>,
    /// Number of entries in its register.
    #[n(3)]
    pub entries: u64,
    #[n(4)]
    pub fault: Option<OpenFault>,
    /// As measured last.
    #[n(5)]
    pub clock: Option<ClockOffset>,
    /// Recordings on it that are not ingested; none if nobody has checked.
    #[n(6)]
    pub un_ingested: Option<u64>,
    /// People besides the holder who may have such recordings on it.
    #[n(7)]
    pub owing: Vec<PrincipalId>,
    /// When a custodian last took it back (R-004-16).
    #[n(8)]
    pub collected: Option<FootageCollected>,
    /// Its own custodian, if it has one (R-004-9).
    #[n(9)]
    pub custodian: Option<PrincipalId>,
    /// Accessories 配件 that were issued with it and are not returned (R-000-3).
    #[n(10)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub accessories: Vec<Accessory>,
}

/// An accessory and who has it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Accessory {
    #[n(0)]
    pub name: String,
    #[n(1)]
    pub with: PrincipalId,
}

/// The accessories that a line names: 充电座、背夹.
pub fn parse_accessories(line: &str) -> impl Iterator<Item = &str> {
    line.split(['、', '，', ',', '；', ';', '\n']).map(str::trim).filter(|name| !name.is_empty())
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum DeviceLocation {
    /// With its unit's custodian.
    #[n(0)]
    Store,
    #[n(1)]
    Person(#[n(0)] PrincipalId),
    /// Name of the repairer.
    #[n(2)]
    Repair(#[n(0)] String),
    /// Who held it then (R-001-17).
    #[n(3)]
    Lost(#[n(0)] Option<PrincipalId>),
    /// In a sealed envelope as a possible state secret: who held it then, and the number of the seal (B10).
    #[n(4)]
    Sealed(#[n(0)] Option<PrincipalId>, #[n(1)] String),
}

impl DeviceLocation {
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Store => DevicePlace::Store.name(),
            Self::Person(_) => DevicePlace::Person.name(),
            Self::Repair(_) => DevicePlace::Repair.name(),
            Self::Lost(_) => DevicePlace::Lost.name(),
            Self::Sealed(..) => DevicePlace::Sealed.name(),
        }
    }

    /// Who holds or repairs it, or held it when it was lost or sealed; empty in the store.
    #[must_use]
    pub fn holder(&self) -> &str {
        match self {
            Self::Store | Self::Lost(None) | Self::Sealed(None, _) => "",
            Self::Person(person) | Self::Lost(Some(person)) | Self::Sealed(Some(person), _) => person.as_str(),
            Self::Repair(repairer) => repairer,
        }
    }
}

named! {
    /// How a device changes hands.
    pub enum Way {
        /// 领用: from the store to a person.
        0 Issue = "issue",
        /// 交接: from one person to another.
        1 HandOver = "hand-over",
        /// 上交: from a person to the store.
        2 Return = "return",
    }
}

impl Way {
    /// Act of the giver's step.
    #[must_use]
    pub const fn givers_act(self) -> Act {
        match self {
            Self::Issue => Act::DeviceIssue,
            Self::HandOver => Act::DeviceHandOver,
            Self::Return => Act::DeviceReturn,
        }
    }
}

/// The giver's step.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Offer {
    #[n(0)]
    pub way: Way,
    #[n(1)]
    pub by: PrincipalId,
    /// None means the store.
    #[n(2)]
    pub to: Option<PrincipalId>,
    #[n(3)]
    pub at: UnixMillis,
    /// Recordings on it that are not ingested, as the giver says.
    #[n(4)]
    pub un_ingested: Option<u64>,
    /// Accessories that go with it.
    #[n(5)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub accessories: String,
}

/// A fault that is not repaired yet.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct OpenFault {
    /// Entry that reported it.
    #[n(0)]
    pub entry: u64,
    #[n(1)]
    pub by: PrincipalId,
    /// Whether the head of the unit has confirmed it (R-001-16).
    #[n(2)]
    pub confirmed: bool,
}

/// How far a device's clock was off when it was measured (R-000-7).
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ClockOffset {
    /// The device's clock minus the reference.
    #[n(0)]
    pub offset_ms: i64,
    #[n(1)]
    pub measured_at: UnixMillis,
    /// The reference.
    #[n(2)]
    pub against: String,
    /// Entry of the measurement.
    #[n(3)]
    pub entry: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct FootageCollected {
    #[n(0)]
    pub at: UnixMillis,
    #[n(1)]
    pub by: PrincipalId,
}

/// One line of a device's register.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DeviceEntry {
    #[n(0)]
    pub at: UnixMillis,
    /// None if the device was there from genesis.
    #[n(1)]
    pub by: Option<PrincipalId>,
    #[n(2)]
    pub seq: RecordSeq,
    #[n(3)]
    pub what: DeviceEvent,
    /// Its new place, if this entry moved the device.
    #[n(4)]
    pub moved_to: Option<DeviceLocation>,
    #[n(5)]
    pub findings: Vec<String>,
}

impl DeviceEntry {
    /// When the device was docked, if this is a docking. A station that was offline enters its dockings late.
    pub(crate) fn docked_at(&self) -> Option<UnixMillis> {
        let DeviceEvent::Docked(docking) = &self.what else { return None };
        Some(docking.at_station.as_ref().and_then(|said| said.at).map_or(self.at, |docked| docked.min(self.at)))
    }
}

/// Content of an entry.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum DeviceEvent {
    #[n(0)]
    Registered,
    /// The giver's step, accessories, and what was recorded 记录内容.
    #[n(1)]
    Offered(#[n(0)] Offer, #[n(1)] String, #[n(2)] String),
    /// The receiver accepted.
    #[n(2)]
    Taken(#[n(0)] Way),
    /// Why the receiver declined, or the giver took the device back.
    #[n(3)]
    Declined(#[n(0)] String),
    /// When the loss was noticed, and the circumstances.
    #[n(4)]
    Lost(#[n(0)] UnixMillis, #[n(1)] String),
    /// Back in the store: what was repaired, or how it was found.
    #[n(5)]
    Restored(#[n(0)] String),
    /// When it was found, what it is, and to whom it was reported.
    #[n(6)]
    Fault(#[n(0)] UnixMillis, #[n(1)] String, #[n(2)] String),
    /// Entry of the fault that the head of the unit confirmed.
    #[n(7)]
    FaultConfirmed(#[n(0)] u64),
    /// Number of recordings that are not ingested, and why they stay on the device.
    #[n(8)]
    Repair(#[n(0)] u64, #[n(1)] String),
    #[n(9)]
    Docked(#[n(0)] Docking),
    /// Number of the entry, its field, the right value, and the reason.
    #[n(10)]
    Corrected(#[n(0)] u64, #[n(1)] String, #[n(2)] String, #[n(3)] String),
    /// The device's new custodian.
    #[n(11)]
    Custodian(#[n(0)] PrincipalId),
    /// It was moved, or its unit was split: the old and the new unit.
    #[n(12)]
    UnitMoved(#[n(0)] UnitId, #[n(1)] UnitId),
    /// Sealed as a possible state secret: number of the seal, who found it, and why, without content.
    #[n(13)]
    Sealed(#[n(0)] String, #[n(1)] PrincipalId, #[n(2)] String),
    /// The station's name for a docking, the recordings that it could not take, and the files that it deleted, if known.
    #[n(14)]
    DockingFinished(#[n(0)] String, #[n(1)] u64, #[n(2)] Option<u64>),
    /// The numbers by which stations know it from now on.
    #[n(15)]
    Numbered(#[n(0)] Vec<String>),
}

impl DeviceEvent {
    pub(crate) const fn is_incident(&self) -> bool {
        matches!(self, Self::Fault(..) | Self::Lost(..))
    }
}

/// Result of the check at docking (R-000-7, R-002-5).
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Docking {
    /// The device's clock minus the reference; none if it could not be read.
    #[n(0)]
    pub offset_ms: Option<i64>,
    /// The reference.
    #[n(1)]
    pub against: String,
    #[n(2)]
    pub battery_percent: Option<u8>,
    #[n(3)]
    pub free_bytes: Option<u64>,
    /// Recordings on it that are not ingested.
    #[n(4)]
    pub un_ingested: u64,
    /// Whether its picture shows the time 影像同步显示摄录时间; none if nobody looked (R-003-3).
    #[n(5)]
    pub shows_time: Option<bool>,
    #[n(6)]
    pub at_station: Option<StationDockingReport>,
}

/// A station's report of a docking. An empty field was not reported.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct StationDockingReport {
    /// Its own name for the docking.
    #[n(0)]
    pub id: String,
    #[n(1)]
    pub bay: String,
    /// By its own clock.
    #[n(2)]
    pub at: Option<UnixMillis>,
    /// Present where its files came through a watched folder. The station has then not seen the device.
    #[n(3)]
    pub via_folder: Option<bool>,
}

/// A period that a device spent in one place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocationInterval {
    pub place: DeviceLocation,
    pub from: UnixMillis,
    /// None if it is still there.
    pub until: Option<UnixMillis>,
}

/// The giver's step.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct OfferDevice {
    #[n(0)]
    pub device: DeviceId,
    #[n(1)]
    pub way: Way,
    /// None means the store.
    #[n(2)]
    pub to: Option<PrincipalId>,
    #[n(3)]
    pub accessories: String,
    /// The content of its recordings 记录内容.
    #[n(4)]
    pub content: String,
    /// Recordings on it that are not ingested. A holder must say it.
    #[n(5)]
    pub un_ingested: Option<u64>,
}

/// Accepts or declines a device.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AnswerOffer {
    #[n(0)]
    pub device: DeviceId,
    /// Why it is declined; none accepts it.
    #[n(1)]
    pub declined: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ReportLoss {
    #[n(0)]
    pub device: DeviceId,
    #[n(1)]
    pub noticed_at: UnixMillis,
    #[n(2)]
    pub circumstances: String,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ReportFault {
    #[n(0)]
    pub device: DeviceId,
    #[n(1)]
    pub found_at: UnixMillis,
    #[n(2)]
    pub fault: String,
    #[n(3)]
    pub reported_to: String,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ConfirmFault {
    #[n(0)]
    pub device: DeviceId,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SendToRepair {
    #[n(0)]
    pub device: DeviceId,
    #[n(1)]
    pub repairer: String,
    /// Recordings on it that are not ingested. This must be said, even if it is 0.
    #[n(2)]
    pub un_ingested: Option<u64>,
    /// Needed if there are any: why they are not ingested first.
    #[n(3)]
    pub explanation: String,
}

/// Takes a device back into the store, repaired or found.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RestoreDevice {
    #[n(0)]
    pub device: DeviceId,
    /// The repair that was done, or how it was found.
    #[n(1)]
    pub note: String,
}

/// Records that a device was sealed and not uploaded, because a state secret may be on it (B10).
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SealDevice {
    #[n(0)]
    pub device: DeviceId,
    /// Number of the seal on its envelope.
    #[n(1)]
    pub envelope: String,
    #[n(2)]
    pub found_by: PrincipalId,
    /// Without content.
    #[n(3)]
    pub reason: String,
    /// The activity that it recorded, if known. The sealing explains what is missing there.
    #[n(4)]
    pub activity: Option<ActivityId>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DockDevice {
    #[n(0)]
    pub device: DeviceId,
    #[n(1)]
    pub docking: Docking,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CorrectEntry {
    #[n(0)]
    pub device: DeviceId,
    #[n(1)]
    pub entry: u64,
    #[n(2)]
    pub field: String,
    #[n(3)]
    pub value: String,
    #[n(4)]
    pub reason: String,
}
