//! Reads the states that the API carries as words. Each field gets a method of its own name, as prost gives one to a
//! field of an enumeration. The method answers `None` for an empty field, and for a word of a later release.

use strongroom_types::MediaType;
use strongroom_types::media_facts::Source;
use strongroom_types::states::{
    Absence, AccountState, ArchivedState, ChangeState, Class, CopyStanding, DelayState, DevicePlace, DiskHealth,
    DisposalFate, ErasureState, KeyPlace, MandateState, Moment, NodeHealth, PasskeyState, RectificationState,
    RemovalStage, RestrictionKind, Timeliness, VotingRole,
};

use crate::{
    activity, catalog, cluster, device, disposal, holder, identity, ingest, inspection, ledger, mandate, secret,
};

/// The result of a record that is no refusal.
const DONE: &str = "done";

macro_rules! states {
    ($($message:ty {$($field:ident: $state:ident),*})*) => {$(
        impl $message {$(
            #[doc = concat!("The field `", stringify!($field), "`, if this release knows its word.")]
            #[must_use]
            pub fn $field(&self) -> Option<$state> {
                $state::from_name(&self.$field)
            }
        )*}
    )*};
}

states! {
    activity::ActivityItem { label: Timeliness }
    activity::ActivityReport { ingest: Timeliness }
    activity::Moment { name: Moment, delay_state: DelayState }
    catalog::ArchivedCopy { state: ArchivedState }
    catalog::Item { class: Class, restriction: RestrictionKind, media_type: MediaType }
    cluster::Admission { state: ChangeState }
    cluster::AwayMachine { state: Absence }
    cluster::DiskStatus { state: DiskHealth }
    cluster::KeyRotation { state: ChangeState }
    cluster::NodeStatus { state: NodeHealth, raft_role: VotingRole, key_place: KeyPlace }
    cluster::VoterChange { state: ChangeState }
    device::DeviceEntry { place: DevicePlace }
    device::DeviceState { place: DevicePlace }
    disposal::DisposalItem { fate: DisposalFate }
    disposal::DisposalPart { state: ErasureState }
    holder::LookUpBytesResponse { standing: CopyStanding }
    holder::RegisteredCopy { standing: CopyStanding }
    identity::Account { state: AccountState }
    identity::Passkey { state: PasskeyState }
    ingest::MediaFacts { start_source: Source, length_source: Source }
    inspection::ResultEntry { state: RectificationState }
    mandate::Mandate { state: MandateState }
    secret::Removal { state: RemovalStage }
    secret::RemovalPart { state: ErasureState }
}

impl cluster::NodeStatus {
    /// Whether the node that gave the status got no answer from it.
    #[must_use]
    pub fn is_unreachable(&self) -> bool {
        self.state() == Some(NodeHealth::Unreachable)
    }
}

impl catalog::Record {
    /// Whether the act was done, and not refused.
    #[must_use]
    pub fn was_carried_out(&self) -> bool {
        self.result == DONE
    }
}

impl ledger::LedgerRecord {
    /// Whether the act was done, and not refused.
    #[must_use]
    pub fn was_carried_out(&self) -> bool {
        self.result == DONE
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_of_a_later_release_is_none_of_the_known_states() {
        let state_of = |word: &str| cluster::NodeStatus { state: word.to_owned(), ..Default::default() }.state();
        assert_eq!(["unreachable", "asleep", ""].map(state_of), [Some(NodeHealth::Unreachable), None, None]);
    }
}
