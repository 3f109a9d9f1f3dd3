//! The five plots of 运行状况, each with its sentence.
#![allow(clippy::cast_possible_truncation, reason = "what is plotted is rounded, and far below 2^53")]

use maud::Markup;
use strongroom_proto::cluster::{Sample, ShowRepairResponse};

use super::plot::{Plot, Point};
use crate::parts::{count, size};
use crate::time::{self, DAY_MS};
use crate::visit::Visit;
use crate::words::t;

/// By then more disks should be there.
const FULL_PERCENT: f64 = 85.0;
/// Growth is measured over the last quarter, and over a week at least.
const GROWTH_DAYS: std::ops::RangeInclusive<i64> = 7..=90;

pub(super) fn disks(v: &Visit, year: &[Sample], day: &[Sample]) -> Markup {
    let samples = if year.len() > 24 { year } else { day };
    let points = points(samples, |sample| percent(sample.used_bytes, sample.free_bytes));
    let (now, full) = points.last().copied().unwrap_or_default();
    let growth = daily_growth(samples);
    let after = |days: f64| now.saturating_add((days * DAY_MS as f64) as i64);
    let sentence = match growth.map(|growth| (FULL_PERCENT - full) / growth) {
        _ if full >= FULL_PERCENT => t!(v, "已超过 {FULL_PERCENT} %，请增加磁盘", "Above {FULL_PERCENT} %: add disks"),
        None => t!(
            v,
            "记录满一周后，推算何时到 {FULL_PERCENT} %",
            "After a week it says when {FULL_PERCENT} % will be reached"
        ),
        Some(days @ 0.0..3650.0) => {
            t!(v, "照此速度，{} 到 {FULL_PERCENT} %", "At this rate {FULL_PERCENT} % on {}", time::date(after(days)))
        }
        Some(_) => {
            t!(v, "照此速度，十年内到不了 {FULL_PERCENT} %", "At this rate below {FULL_PERCENT} % for ten years")
        }
    };
    let ahead = growth.filter(|growth| *growth > 0.0).map(|growth| {
        let days = ((100.0 - full) / growth).min(365.0);
        (after(days), full + growth * days)
    });
    let (title, unit) = (v.t("磁盘使用", "Disk use"), &|value| format!("{value:.0} %"));
    Plot { title, sentence, points, top_min: 100.0, unit, ahead, limit: Some(FULL_PERCENT) }.show()
}

pub(super) fn ingest(v: &Visit, day: &[Sample]) -> Markup {
    let (first, last) = (day.first().copied().unwrap_or_default(), day.last().copied().unwrap_or_default());
    // The sample of now may come a moment after the one before: a rate is never of less than a minute.
    let rate = |(before, after): (&Sample, &Sample)| {
        let ms = after.at_unix_ms.saturating_sub(before.at_unix_ms).max(60_000);
        (after.at_unix_ms, after.ingested_bytes.saturating_sub(before.ingested_bytes) as f64 * 1000.0 / ms as f64)
    };
    let points = [&first].into_iter().chain(day).zip(day).map(rate).collect();
    let span = time::span(v, last.at_unix_ms.saturating_sub(first.at_unix_ms));
    let bytes = size(last.ingested_bytes.saturating_sub(first.ingested_bytes));
    let sentence = t!(v, "最近 {span}入库 {bytes}", "{bytes} in the last {span}");
    let (title, unit) = (v.t("入库速度", "Ingest"), &|value| format!("{}/s", size(value as u64)));
    Plot { title, sentence, points, top_min: 1e6, unit, ahead: None, limit: None }.show()
}

pub(super) fn repair(v: &Visit, day: &[Sample], repair: &ShowRepairResponse) -> Markup {
    let now = day.last().copied().unwrap_or_default();
    let (left_ms, bad) = (i64::try_from(repair.left_ms).unwrap_or(i64::MAX), count(now.bad_shards));
    let sentence = if left_ms > 0 {
        t!(v, "还要约 {}，每秒 {}", "About {} more, at {}/s", time::span(v, left_ms), size(repair.rate_bytes))
    } else if repair.waiting_volumes > 0 {
        t!(v, "{} 个卷等待迁移", "Volumes that wait to be moved: {}", repair.waiting_volumes)
    } else if now.bad_shards > 0 {
        t!(v, "另有 {bad} 个坏分片等待修复", "Besides, bad shards that wait for repair: {bad}")
    } else {
        t!(v, "没有等待修复的内容", "Nothing waits for repair")
    };
    let ahead = (left_ms > 0).then_some((now.at_unix_ms.saturating_add(left_ms), 0.0));
    let (title, points) = (v.t("待重建", "Left to rebuild"), points(day, |sample| sample.moving_bytes as f64));
    Plot { title, sentence, points, top_min: 1e6, unit: &|value| size(value as u64), ahead, limit: None }.show()
}

pub(super) fn clock(v: &Visit, day: &[Sample]) -> Markup {
    let sentence = t!(v, "相差 24 小时以上才会冻结销毁", "Disposal freezes only beyond 24 hours");
    lag(
        v,
        v.t("合规时钟偏差", "Compliance clock is off by"),
        sentence,
        points(day, |sample| sample.clock_lag_ms.unsigned_abs() as f64),
    )
}

pub(super) fn checkpoint(v: &Visit, day: &[Sample], waiting: u64) -> Markup {
    let sentence = t!(v, "{waiting} 条存证尚未联署", "Records that are not cosigned yet: {waiting}");
    lag(v, v.t("等待校验点", "Wait for a checkpoint"), sentence, points(day, |sample| sample.checkpoint_lag_ms as f64))
}

/// How much of the room for shards is taken.
pub(super) fn percent(used_bytes: u64, free_bytes: u64) -> f64 {
    100.0 * used_bytes as f64 / used_bytes.saturating_add(free_bytes).max(1) as f64
}

fn lag(v: &Visit, title: &str, sentence: String, points: Vec<Point>) -> Markup {
    let unit = &|ms| time::span(v, ms as i64);
    Plot { title, sentence, points, top_min: 10_000.0, unit, ahead: None, limit: None }.show()
}

fn points(samples: &[Sample], value: fn(&Sample) -> f64) -> Vec<Point> {
    samples.iter().map(|sample| (sample.at_unix_ms, value(sample))).collect()
}

/// Percent of today's room that are taken in a day. Neither new disks nor nodes that were away count as shrinking.
fn daily_growth(samples: &[Sample]) -> Option<f64> {
    let mut whole = samples.iter().filter(|sample| sample.silent_nodes == 0);
    let last = whole.next_back()?;
    let age_ms = |sample: &Sample| last.at_unix_ms.saturating_sub(sample.at_unix_ms);
    let first = whole.find(|sample| GROWTH_DAYS.contains(&(age_ms(sample) / DAY_MS)))?;
    let room = last.used_bytes.saturating_add(last.free_bytes).max(1) as f64;
    Some(100.0 * (last.used_bytes as f64 - first.used_bytes as f64) / room * DAY_MS as f64 / age_ms(first) as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn growth_is_of_the_last_quarter_and_of_the_room_of_today() {
        let samples = [(0, 0, 500, 0), (200, 100, 400, 0), (210, 300, 700, 0), (211, 150, 350, 3)].map(
            |(day, used_bytes, free_bytes, silent_nodes)| Sample {
                at_unix_ms: day * DAY_MS,
                used_bytes,
                free_bytes,
                silent_nodes,
                ..Sample::default()
            },
        );
        assert_eq!(daily_growth(&samples), Some(2.0));
        assert_eq!(daily_growth(&samples[2..]), None);
    }
}
