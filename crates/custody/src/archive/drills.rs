//! Restore drills 恢复演练. A drill runs on a machine outside the cluster, so the rows hold the word of whoever reports it.

use minicbor::{Decode, Encode};
use strongroom_profile::act::Act;
use strongroom_types::{RecordSeq, Refusal, Rule, Sha256Digest, UnixMillis, msg};

use super::ArchiveRegister;
use crate::{
    base::{record::Fact, step::Stop},
    registers::decision::Decision,
};

/// The clock of the drill's machine may be so far ahead.
const AHEAD_MS_MAX: i64 = 3600 * 1000;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Drills {
    #[n(0)]
    pub passed_at: Option<UnixMillis>,
    #[n(1)]
    pub failed_at: Option<UnixMillis>,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RecordDrill {
    #[n(0)]
    pub archive: RecordSeq,
    #[n(1)]
    pub at: UnixMillis,
    #[n(2)]
    pub has_passed: bool,
    /// Items that it decrypted and compared.
    #[n(3)]
    pub checked: u64,
    /// Of the report's file.
    #[n(4)]
    pub report: Sha256Digest,
}

pub(crate) fn record_drill(decision: &mut Decision<'_>, command: &RecordDrill) -> Result<RecordSeq, Stop> {
    decision.authorize_agency_wide(Act::ArchiveDrill)?;
    if !(decision.read_cluster_row()?.created_at..=decision.wall.plus_ms(AHEAD_MS_MAX)).contains(&command.at) {
        return Err(Refusal::invalid(msg!("drill-time-impossible")).into());
    }
    let mut register = ArchiveRegister::read(&*decision.rows)?;
    let archive = register.find_by_id(command.archive)?;
    let (last, state) = match command.has_passed {
        true => (&mut archive.drills.passed_at, "passed"),
        false => (&mut archive.drills.failed_at, "failed"),
    };
    *last = (*last).max(Some(command.at));
    let facts = [
        (Fact::Archive, archive.name.as_str().into()),
        (Fact::At, command.at.into()),
        (Fact::State, state.into()),
        (Fact::Count, command.checked.into()),
        (Fact::Sha256, command.report.as_bytes().as_slice().into()),
    ];
    register.write(decision.rows);
    Ok(decision.append_record(Act::ArchiveDrill, Rule::C3, Vec::new(), facts.into()))
}
