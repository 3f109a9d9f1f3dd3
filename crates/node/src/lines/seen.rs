//! What this node last found of the lines, and for how long each has been full. None of it is durable.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

use strongroom_i18n::units::format_duration;
use strongroom_proto::{cluster::LineStatus, peer::PingLines};
use strongroom_types::{DistrictName, Message, NodeId, msg, time::MINUTE_MS};

use crate::{line_states::FULL, meter::Meter};

/// A line is a concern once it has been full for this long.
pub(super) const CONCERN_MS: i64 = 10 * MINUTE_MS;
/// A shorter break does not end the time for which a line has been full.
pub(super) const BREAK_MS: i64 = 30_000;
/// The bytes sent to each peer and received from it, over five seconds.
pub(super) type Meters = BTreeMap<NodeId, [Meter<6>; 2]>;

/// What [`super::measure_and_apply_limits`] found last.
#[derive(Default)]
pub(crate) struct Lines(Mutex<Seen>);

#[derive(Default)]
pub(super) struct Seen {
    pub(super) meters: Meters,
    pub(super) own: PingLines,
    pub(super) lines: Vec<LineStatus>,
    /// When each line was first and last seen full.
    full_ms: BTreeMap<String, (i64, i64)>,
    /// The most that each line carried in one direction during the latest time in which it was full.
    full_bits_per_second: BTreeMap<String, u64>,
}

impl Lines {
    /// This node's report.
    pub(crate) fn own_report(&self) -> PingLines {
        self.lock().own.clone()
    }

    /// What a line can carry in each direction. It is unknown until this node has seen the line full.
    pub(crate) fn capacity_bits_per_second(&self, district: &DistrictName) -> Option<u64> {
        self.lock().full_bits_per_second.get(district.as_str()).copied().filter(|rate| *rate > 0)
    }

    pub(crate) fn full_line_concerns(&self) -> Vec<Message> {
        let concern = |line: &LineStatus| {
            let ms = line.full_for_ms.filter(|ms| *ms >= CONCERN_MS)?;
            Some(msg!("health-line-full", district = line.district, length = format_duration(ms - ms % MINUTE_MS)))
        };
        self.lock().lines.iter().filter_map(concern).collect()
    }

    /// Keeps the lines, each with how long it has been full, and returns those of districts that are gone.
    pub(super) fn store_lines_and_return_removed(&self, mut lines: Vec<LineStatus>, now_ms: i64) -> Vec<LineStatus> {
        let mut seen = self.lock();
        seen.full_ms.retain(|_, (_, last_ms)| now_ms - *last_ms <= BREAK_MS);
        for line in lines.iter_mut().filter(|line| line.state == FULL) {
            let (first_ms, last_ms) = seen.full_ms.entry(line.district.clone()).or_insert((now_ms, now_ms));
            *last_ms = now_ms;
            line.full_for_ms = Some(now_ms - *first_ms);
            let carried = line.in_bits_per_second.max(line.out_bits_per_second).unwrap_or(0);
            let most = seen.full_bits_per_second.entry(line.district.clone()).or_default();
            *most = if line.full_for_ms == Some(0) { carried } else { carried.max(*most) };
        }
        seen.lines.retain(|before| lines.iter().all(|line| line.district != before.district));
        std::mem::replace(&mut seen.lines, lines)
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Seen> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
