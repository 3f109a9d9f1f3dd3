//! What operators decide about the lines 线路 between districts: how much background work a line carries, and over how
//! many districts a volume spreads. Nodes enforce the limits, and the topology holds the span.

use std::{fmt, str::FromStr};

use minicbor::{Decode, Encode};
use strongroom_profile::act::Act;
use strongroom_types::{
    Cite, DistrictName, Joint, Message, RecordSeq, Refusal, Rule, UnixMillis,
    message::MessageError,
    msg,
    rows::{RowError, Rows},
    text::to_half_width,
    time::{CHINA_MS, DAY_MS, MINUTE_MS},
};

use crate::{
    base::{
        check::check_reason,
        record::Fact,
        step::Stop,
        subtable::{Number, Subtable},
    },
    registers::decision::Decision,
};

const LIMITS: Subtable<DistrictName, (DistrictName, BandwidthLimit)> = Subtable::new(Number::LineLimits, "line_limits");

/// A limit slows background work and never stops it.
const BITS_PER_SECOND_MIN: u64 = 64_000;
const DAY_MINUTES: u16 = 24 * 60;

/// Replaces the limit of a district's line.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LimitLine {
    #[n(0)]
    pub district: DistrictName,
    /// None removes it.
    #[n(1)]
    pub limit: Option<BandwidthLimit>,
    #[n(2)]
    pub reason: String,
    /// The districts that have nodes; `strongroom_machine` fills them in.
    #[n(3)]
    pub known: Vec<DistrictName>,
}

/// Sets over how many districts a new volume spreads.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SetSpan {
    /// None for as many as possible.
    #[n(0)]
    pub districts: Option<u32>,
    #[n(1)]
    pub reason: String,
    /// Why the topology refuses it; `strongroom_machine` fills it in.
    #[n(2)]
    pub impossible: Option<Refusal>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct BandwidthLimit {
    /// Both directions together.
    #[n(0)]
    pub bits_per_second: u64,
    /// None for the whole day.
    #[n(1)]
    pub hours: Option<Hours>,
}

impl BandwidthLimit {
    #[must_use]
    pub fn applies_at(&self, now: UnixMillis) -> bool {
        self.hours.is_none_or(|hours| hours.contains_time(now))
    }
}

/// A part of each day in Beijing, such as `08:00-18:00` or `22-6`. Its end does not belong to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Hours {
    #[n(0)]
    from_minute: u16,
    #[n(1)]
    to_minute: u16,
}

impl Hours {
    fn contains_time(self, now: UnixMillis) -> bool {
        let minute = now.plus_ms(CHINA_MS).0.rem_euclid(DAY_MS) / MINUTE_MS;
        let [from, to] = [self.from_minute, self.to_minute].map(i64::from);
        if from < to { (from..to).contains(&minute) } else { !(to..from).contains(&minute) }
    }
}

impl FromStr for Hours {
    type Err = MessageError;

    fn from_str(text: &str) -> Result<Self, MessageError> {
        let minute = |time: &str| {
            let (hour, minute) = time.split_once(':').unwrap_or((time, "0"));
            let hour = hour.parse::<u8>().ok()?;
            let minute = minute.parse::<u8>().ok().filter(|minute| *minute < 60)?;
            Some(u16::from(hour) * 60 + u16::from(minute))
        };
        let plain: String = text.chars().map(to_half_width).collect();
        match plain.split_once('-').and_then(|(from, to)| minute(from.trim()).zip(minute(to.trim()))) {
            Some((from_minute @ ..DAY_MINUTES, to_minute @ ..=DAY_MINUTES)) if from_minute != to_minute => {
                Ok(Self { from_minute, to_minute })
            }
            _ => Err(msg!("line-hours-invalid", text = Message::quoted(text)).into_error()),
        }
    }
}

impl fmt::Display for Hours {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let from = self.from_minute;
        let to = self.to_minute;
        write!(f, "{:02}:{:02}-{:02}:{:02}", from / 60, from % 60, to / 60, to % 60)
    }
}

/// Every limit, by district.
pub fn read_bandwidth_limits(rows: &dyn Rows) -> Result<Vec<(DistrictName, BandwidthLimit)>, RowError> {
    LIMITS.values_under_prefix(rows, &())
}

pub(crate) fn set_bandwidth_limit(decision: &mut Decision<'_>, command: &LimitLine) -> Result<RecordSeq, Stop> {
    decision.authorize_agency_wide(Act::LineLimit)?;
    let LimitLine { district, limit, reason, known } = command;
    check_reason(reason)?;
    // A limit can still be removed after its district's last node has gone.
    let is_limited = LIMITS.read(&*decision.rows, district.clone())?.is_some();
    if !is_limited && !known.contains(district) {
        let remedy = msg!("hint-known-districts", districts = Joint::Comma.join(known.iter().map(Message::text)));
        return Err(Refusal { remedy, ..Refusal::not_found(msg!("the-district", district)) }.into());
    }
    let mut facts = facts!(District = district.as_str(), ReasonGiven = reason);
    match limit {
        Some(limit) if limit.bits_per_second < BITS_PER_SECOND_MIN => {
            return Err(Refusal::invalid(msg!("line-limit-too-low", min = BITS_PER_SECOND_MIN / 1000)).into());
        }
        Some(limit) => {
            LIMITS.write(decision.rows, district.clone(), &(district.clone(), *limit));
            facts.insert(Fact::BitsPerSecondMax, limit.bits_per_second.into());
            facts.extend(limit.hours.map(|hours| (Fact::HoursOfDay, hours.to_string().into())));
        }
        None if is_limited => LIMITS.remove(decision.rows, district.clone()),
        None => refuse!(WrongState, Cite::NONE, msg!("line-not-limited", district), msg!("hint-see-lines")),
    }
    Ok(decision.append_record(Act::LineLimit, Rule::C3, Vec::new(), facts))
}

pub(crate) fn record_volume_district_span(decision: &mut Decision<'_>, command: &SetSpan) -> Result<RecordSeq, Stop> {
    decision.authorize_agency_wide(Act::VolumeSpan)?;
    check_reason(&command.reason)?;
    if let Some(refusal) = &command.impossible {
        return Err(refusal.clone().into());
    }
    let mut facts = facts!(ReasonGiven = &command.reason);
    facts.extend(command.districts.map(|districts| (Fact::DistrictCount, u64::from(districts).into())));
    Ok(decision.append_record(Act::VolumeSpan, Rule::C3, Vec::new(), facts))
}
