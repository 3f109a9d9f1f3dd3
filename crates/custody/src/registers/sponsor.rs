//! Who gave whom a certificate. The cluster knows keys and not people, so a security officer who has a spare certificate could
//! register a "second person" of their own. For 30 days a certificate therefore counts as that officer's, wherever somebody has to
//! check the officer. Meanwhile one with an office stands in the inboxes of the head, security officers and auditors.

use std::collections::BTreeSet;

use strongroom_types::{PrincipalId, RecordSeq, Rule, UnixMillis, msg, rows::Table};

use crate::{base::step::Stop, registers::decision::Decision};

/// Where each principal's certificate came from. Those of the genesis have no row.
pub(crate) const SPONSORS: Table<PrincipalId, SponsorRow> = Table::new(119, "sponsors");

/// A certificate is new for so long.
pub(crate) const NEW_MS: i64 = 30 * 24 * 3600 * 1000;

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub(crate) struct SponsorRow {
    /// The officer who registered the certificate.
    #[n(0)]
    pub(crate) by: PrincipalId,
    /// That officer, and their own sponsors at that time.
    #[n(1)]
    all: BTreeSet<PrincipalId>,
    #[n(2)]
    pub(crate) at: UnixMillis,
    #[n(3)]
    pub(crate) seq: RecordSeq,
}

impl SponsorRow {
    pub(crate) fn is_recent(&self, now: UnixMillis) -> bool {
        now.ms_since(self.at) < NEW_MS
    }
}

/// Notes that the next record gives `to` a certificate.
pub(crate) fn note_sponsor(decision: &mut Decision<'_>, by: PrincipalId, to: &PrincipalId) -> Result<(), Stop> {
    let row =
        SponsorRow { all: person_and_recent_sponsors(decision, &by)?, by, at: decision.wall, seq: decision.next_seq() };
    SPONSORS.write(decision.rows, to, &row);
    Ok(())
}

/// Refuses two principals that one security officer may be behind.
pub(crate) fn refuse_common_sponsor(
    decision: &Decision<'_>,
    one: &PrincipalId,
    other: &PrincipalId,
) -> Result<(), Stop> {
    let Some(officer) =
        (&person_and_recent_sponsors(decision, one)? & &person_and_recent_sponsors(decision, other)?).pop_first()
    else {
        return Ok(());
    };
    refuse!(
        SamePerson,
        Rule::C5,
        msg!("people-not-yet-independent", person = one, other_person = other, officer),
        msg!("hint-other-officer-or-wait")
    )
}

fn person_and_recent_sponsors(decision: &Decision<'_>, person: &PrincipalId) -> Result<BTreeSet<PrincipalId>, Stop> {
    let row = SPONSORS.read(&*decision.rows, person)?.filter(|row| row.is_recent(decision.wall));
    Ok(row.into_iter().flat_map(|row| row.all).chain([person.clone()]).collect())
}
