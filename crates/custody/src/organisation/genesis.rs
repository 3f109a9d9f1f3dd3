//! The first command of a cluster: its own row, the first profiles, units, devices and people.

use strongroom_profile::{Profile, act::Act};
use strongroom_types::{Message, RecordSeq, Refusal, Role, Rule, argument, msg};

use crate::{
    base::{
        clock::{CLOCK, ClockRow},
        cluster::{CLUSTER, ClusterRow, RECORDS_INDEXED},
        names::{self, Register},
        step::Stop,
    },
    item::{
        bytes::{BackfillPosition, CAUGHT_UP, FILLED, Filled, REVIEWED, TIES_FILED},
        companion,
        index::{INDEXED, IndexCoverage},
        quota,
    },
    organisation::{
        proposal,
        register::{self, AddDevice, AddUnit, RegisterPrincipal},
    },
    registers::decision::Decision,
    rulebook::in_force::PROFILES,
    search::filing::FILED,
};

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CreateCluster {
    #[n(0)]
    pub cluster: ClusterRow,
    /// TOML texts.
    #[n(1)]
    pub profiles: Vec<String>,
    #[n(2)]
    pub units: Vec<AddUnit>,
    #[n(3)]
    pub devices: Vec<AddDevice>,
    /// At least one security officer, who registers the others.
    #[n(4)]
    pub principals: Vec<RegisterPrincipal>,
    /// Digest of the genesis file; every disk's marker holds it too.
    #[cbor(n(5), with = "minicbor::bytes")]
    pub genesis: [u8; 32],
}

/// Refused the second time: existing state must never be overwritten.
pub(crate) fn create_cluster(decision: &mut Decision<'_>, command: &CreateCluster) -> Result<RecordSeq, Stop> {
    decision.require_calling_node()?;
    if CLUSTER.read(decision.rows, &())?.is_some() {
        refuse!(AlreadyExists, Rule::C3, msg!("cluster-already-created"), Message::none());
    }
    if !command.principals.iter().any(|principal| principal.roles.contains(&Role::Security)) {
        return Err(Refusal::invalid(msg!("bootstrap-security-officer-missing")).into());
    }
    CLUSTER.write(decision.rows, &(), &command.cluster);
    INDEXED.write(decision.rows, &(), &IndexCoverage::All);
    RECORDS_INDEXED.write(decision.rows, &(), &());
    FILED.write(decision.rows, &(), &IndexCoverage::All);
    CAUGHT_UP.write(decision.rows, &(), &BackfillPosition::All);
    crate::pending::FILED.write(decision.rows, &(), &crate::pending::BackfillProgress::ALL);
    crate::starts::FILED.write(decision.rows, &(), &IndexCoverage::All);
    REVIEWED.write(decision.rows, (), &IndexCoverage::All);
    TIES_FILED.write(decision.rows, (), &IndexCoverage::All);
    FILLED.write(decision.rows, (), &Filled::All);
    companion::FILED.write(decision.rows, (), &IndexCoverage::All);
    quota::COUNTED.write(decision.rows, &(), &IndexCoverage::All);
    for register in Register::ALL {
        names::FILED.write(decision.rows, &(register as u64), &None);
    }
    let start = ClockRow { t: command.cluster.created_at, wall: command.cluster.created_at, ..ClockRow::default() };
    CLOCK.write(decision.rows, &(), &start);
    let facts = facts!(
        Cluster = command.cluster.cluster.as_bytes().as_slice(),
        Trial = command.cluster.trial,
        Digest = command.genesis.as_slice(),
        Policy = command.cluster.policy_digest.as_slice()
    );
    let seq = decision.append_record(Act::ClusterCreate, Rule::C3, Vec::new(), facts);
    for toml in &command.profiles {
        activate_first_profile(decision, toml)?;
    }
    for unit in &command.units {
        register::check_and_write_unit(decision, unit)?;
    }
    for device in &command.devices {
        register::check_and_write_device(decision, device, None)?;
    }
    for principal in &command.principals {
        register::check_and_write_principal(decision, principal)?;
    }
    Ok(seq)
}

fn activate_first_profile(decision: &mut Decision<'_>, toml: &str) -> Result<(), Stop> {
    let profile = Profile::from_toml(toml).map_err(|error| Refusal::invalid(argument!(error)))?;
    let key = (profile.name.clone(), 1);
    if PROFILES.read(decision.rows, &key)?.is_some() {
        return Err(Refusal::invalid(msg!("profile-given-twice", profile = profile.name)).into());
    }
    proposal::activate_version(decision, toml.to_owned(), profile, 1)?;
    Ok(())
}
