//! The profiles that are in force.

use std::{cell::RefCell, collections::BTreeSet, sync::Arc};

use strongroom_profile::{Profile, Source, topic::Topic};
use strongroom_types::{
    Joint, ProfileName, RecordSeq, Refusal, UnitId, msg,
    rows::{Key as _, RowError, Rows, Table},
};

use crate::{
    base::{check::all_rows, step::Stop},
    registers::unit,
    rulebook::minimum_retention::PROFILE_VERSIONS,
};

/// Every version of every profile.
pub const PROFILES: Table<(ProfileName, u64), ProfileRow> = Table::new(5, "profiles");

/// One version of a profile.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ProfileRow {
    /// The file's text, as it was given.
    #[n(0)]
    pub toml: String,
    /// The same text, parsed.
    #[n(1)]
    pub profile: Profile,
    /// Record that activated it.
    #[n(2)]
    pub seq: RecordSeq,
}

/// The newest version of a profile, with its number.
pub fn newest_profile(
    rows: &(impl Rows + ?Sized),
    name: &strongroom_types::ProfileName,
) -> Result<(u64, Arc<ProfileRow>), Stop> {
    let versions = PROFILE_VERSIONS.read(rows, name)?.unwrap_or_default();
    let Some(version) = versions.newest().map(|newest| newest.version) else {
        let known: BTreeSet<_> = all_rows(&PROFILES, rows)?.into_iter().map(|row| row.profile.name).collect();
        let known: Vec<_> = known.iter().map(|name| name.as_str()).collect();
        let remedy = msg!("hint-choose-one-of", choices = Joint::Semicolon.join_terms(known));
        return Err(Refusal { remedy, ..Refusal::not_found(msg!("the-profile", profile = name)) }.into());
    };
    let stored = rows
        .read(PROFILES.id, &(name.clone(), version).to_bytes())?
        .ok_or_else(|| RowError::Corrupt { table: PROFILES.name, detail: format!("there is no {name}@{version}") })?;
    Ok((version, decode_cached(stored)?))
}

/// A seal asks for its profile three times, and decoding it is a quarter of the seal's work. The stored bytes are compared,
/// so the answer depends on nothing else.
fn decode_cached(stored: Vec<u8>) -> Result<Arc<ProfileRow>, RowError> {
    thread_local! {
        static LAST: RefCell<Option<(Vec<u8>, Arc<ProfileRow>)>> = const { RefCell::new(None) };
    }
    LAST.with_borrow_mut(|last| match last {
        Some((bytes, row)) if *bytes == stored => Ok(Arc::clone(row)),
        _ => {
            let row = Arc::new(PROFILES.decode(&stored)?);
            *last = Some((stored, Arc::clone(&row)));
            Ok(row)
        }
    })
}

/// The profile that governs a unit now.
pub fn profile_of_unit(rows: &(impl Rows + ?Sized), unit: &UnitId) -> Result<Profile, Stop> {
    Ok(shared_profile_of_unit(rows, unit)?.profile.clone())
}

/// The same without a copy, which takes hundreds of allocations: for what is asked of each item.
pub(crate) fn shared_profile_of_unit(rows: &(impl Rows + ?Sized), unit: &UnitId) -> Result<Arc<ProfileRow>, Stop> {
    Ok(newest_profile(rows, &unit::current_successor(rows, unit)?.profile)?.1)
}

/// The rule by which a unit's own text speaks of a topic, or the general one.
pub(crate) fn unit_citation_for_topic(
    rows: &(impl Rows + ?Sized),
    unit: &UnitId,
    topic: Topic,
) -> Result<Source, Stop> {
    Ok(shared_profile_of_unit(rows, unit)?.profile.citation_for_topic(topic).into())
}
