//! Time-stamps 可信时间戳 (RFC 3161) on one checkpoint a day, and the authority that gives them.

use minicbor::bytes::ByteVec;
use strongroom_profile::act::Act;
use strongroom_types::{
    Message, RecordSeq, Refusal, Rule, UnixMillis, msg,
    rows::{Key, RowError, Rows, Table},
    time::HOUR_MS,
};

use crate::{
    base::{
        check::{check_required_field, sha256},
        cluster::newest_first_key,
        record::Fact,
        step::Stop,
    },
    registers::{decision::Decision, witnesses::check_url},
};

const AUTHORITY: Table<(), TimeAuthority> = Table::new(141, "time_authority");
/// By their records, newest first.
const STAMPS: Table<u64, StampRow> = Table::new(142, "time_stamps");

const CERTIFICATE_BYTES_MAX: usize = 16 << 10;

/// Who gives time-stamps.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct TimeAuthority {
    #[n(0)]
    pub url: String,
    /// Its certificate, or the root above it, in PEM.
    #[n(1)]
    pub certificate: String,
    /// When it last stamped, by the cluster's clock.
    #[n(2)]
    pub stamped_at: Option<UnixMillis>,
}

impl TimeAuthority {
    /// Whether it has not stamped yet on this day, in Beijing time.
    #[must_use]
    pub fn is_stamp_due(&self, now: UnixMillis) -> bool {
        let day = |time: UnixMillis| time.0.saturating_add(8 * HOUR_MS).div_euclid(24 * HOUR_MS);
        self.stamped_at.is_none_or(|at| day(at) != day(now))
    }

    /// Whether it has never stamped, or has missed a day.
    #[must_use]
    pub fn is_stamp_overdue(&self, now: UnixMillis) -> bool {
        self.stamped_at.is_none_or(|at| now.ms_since(at) > 25 * HOUR_MS)
    }
}

/// Names the authority, or none.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SetTimeAuthority {
    /// Empty for none.
    #[n(0)]
    pub url: String,
    #[n(1)]
    pub certificate: String,
    #[n(2)]
    pub reason: String,
    /// Why the certificate cannot be used; the machine fills it in.
    #[n(3)]
    pub impossible: Option<Refusal>,
}

/// Keeps a time-stamp. The machine verifies it, and fills in size and time.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct StampCheckpoint {
    /// The signed note, whose SHA-256 was stamped.
    #[n(0)]
    pub checkpoint: ByteVec,
    /// The authority's reply, as it came.
    #[n(1)]
    pub reply: ByteVec,
    #[n(2)]
    pub size: u64,
    /// By the authority's clock.
    #[n(3)]
    pub time: UnixMillis,
}

/// A time-stamp with its record.
pub type StampRow = (RecordSeq, StampCheckpoint);

/// The authority, where one is named.
pub fn read_authority(rows: &(impl Rows + ?Sized)) -> Result<Option<TimeAuthority>, RowError> {
    AUTHORITY.read(rows, &())
}

/// Time-stamps from before a record, newest first.
pub fn stamps_before_record(
    rows: &dyn Rows,
    before: Option<RecordSeq>,
    limit: usize,
) -> Result<Vec<StampRow>, RowError> {
    let after = before.map(|seq| Key::to_bytes(&newest_first_key(seq.0)));
    Ok(STAMPS.scan(rows, &(), after.as_deref(), limit)?.into_iter().map(|(_, row)| row).collect())
}

pub(crate) fn set_time_authority(decision: &mut Decision<'_>, command: &SetTimeAuthority) -> Result<RecordSeq, Stop> {
    decision.authorize_agency_wide(Act::StampAuthority)?;
    let SetTimeAuthority { url, certificate, reason, impossible } = command.clone();
    check_required_field(msg!("the-reason"), &reason, Rule::C3)?;
    let mut facts = facts!(ReasonGiven = reason);
    if url.is_empty() {
        AUTHORITY.remove(decision.rows, &());
    } else {
        check_url(&url)?;
        if certificate.len() > CERTIFICATE_BYTES_MAX || certificate.contains("PRIVATE KEY") {
            return Err(Refusal::invalid(msg!("time-stamp-certificate-invalid")).into());
        }
        if let Some(refusal) = impossible {
            return Err(refusal.into());
        }
        facts.insert(Fact::Address, url.as_str().into());
        facts.insert(Fact::Sha256, sha256(certificate.as_bytes()).as_slice().into());
        AUTHORITY.write(decision.rows, &(), &TimeAuthority { url, certificate, stamped_at: None });
    }
    Ok(decision.append_record(Act::StampAuthority, Rule::C3, Vec::new(), facts))
}

pub(crate) fn record_checkpoint_stamp(
    decision: &mut Decision<'_>,
    command: &StampCheckpoint,
) -> Result<RecordSeq, Stop> {
    decision.require_calling_node()?;
    let Some(due) = read_authority(&*decision.rows)?.filter(|authority| authority.is_stamp_due(decision.wall)) else {
        refuse!(WrongState, Rule::C3, msg!("time-stamp-not-due"), Message::none());
    };
    let seq = decision.next_seq();
    AUTHORITY.write(decision.rows, &(), &TimeAuthority { stamped_at: Some(decision.wall), ..due });
    STAMPS.write(decision.rows, &newest_first_key(seq.0), &(seq, command.clone()));
    let facts = facts!(Count = command.size, At = command.time, Sha256 = sha256(&command.reply).as_slice());
    Ok(decision.append_record(Act::StampCheckpoint, Rule::C3, Vec::new(), facts))
}
