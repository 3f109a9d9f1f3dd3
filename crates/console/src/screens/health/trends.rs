//! The five plots of 运行状况, each with its sentence.
#![allow(clippy::cast_possible_truncation, reason = "what is plotted is rounded, and far below 2^53")]

use maud::Html;
use strongroom_proto::cluster::{Sample, ShowRepairResponse};
use strongroom_proto::growth;

use super::plot::{Plot, Point};
use crate::page_request::PageRequest;
use crate::parts::{format_count, format_size};
use crate::time::{self, DAY_MS};
use crate::words::t;

/// By then more disks should be there.
const FULL_PERCENT: f64 = 85.0;

pub(super) fn disk_usage_plot(v: &PageRequest, year: &[Sample], day: &[Sample]) -> Html {
    let samples = if year.len() > 24 { year } else { day };
    let points = samples_to_points(samples, |sample| percent_used(sample.used_bytes, sample.free_bytes));
    let (now, full) = points.last().copied().unwrap_or_default();
    let growth = daily_growth_percent(samples);
    let after = |days: f64| now.saturating_add((days * DAY_MS as f64) as i64);
    let sentence = match growth.map(|growth| (FULL_PERCENT - full) / growth) {
        _ if full >= FULL_PERCENT => t!(v, "health-above-add-disks", full_percent = FULL_PERCENT),
        None => t!(v, "health-forecast-too-early", full_percent = FULL_PERCENT),
        Some(days @ 0.0..3650.0) => {
            let day = time::format_date(after(days));
            let left = growth::days_until_full(samples).unwrap_or_default();
            t!(v, "health-forecast-full", full_percent = FULL_PERCENT, day, left)
        }
        Some(_) => {
            t!(v, "health-forecast-far", full_percent = FULL_PERCENT)
        }
    };
    let ahead = growth.filter(|growth| *growth > 0.0).map(|growth| {
        let days = ((100.0 - full) / growth).min(365.0);
        (after(days), full + growth * days)
    });
    let title = v.translate("health-disk-use");
    let unit = &|value| format!("{value:.0} %");
    Plot { title, sentence, points, top_min: 100.0, unit, ahead, limit: Some(FULL_PERCENT) }.into_html()
}

pub(super) fn ingest_plot(v: &PageRequest, day: &[Sample]) -> Html {
    let first = day.first().copied().unwrap_or_default();
    let last = day.last().copied().unwrap_or_default();
    // The sample of now may come a moment after the one before: a rate is never of less than a minute.
    let rate = |(before, after): (&Sample, &Sample)| {
        let ms = after.at_unix_ms.saturating_sub(before.at_unix_ms).max(60_000);
        (after.at_unix_ms, after.ingested_bytes.saturating_sub(before.ingested_bytes) as f64 * 1000.0 / ms as f64)
    };
    let points = [&first].into_iter().chain(day).zip(day).map(rate).collect();
    let span = time::format_rough_duration(v, last.at_unix_ms.saturating_sub(first.at_unix_ms));
    let bytes = format_size(last.ingested_bytes.saturating_sub(first.ingested_bytes));
    let sentence = t!(v, "health-in-last", bytes, span);
    let title = v.translate("health-ingest");
    let unit = &|value| format!("{}/s", format_size(value as u64));
    Plot { title, sentence, points, top_min: 1e6, unit, ahead: None, limit: None }.into_html()
}

pub(super) fn repair_plot(v: &PageRequest, day: &[Sample], repair: &ShowRepairResponse) -> Html {
    let now = day.last().copied().unwrap_or_default();
    let left_ms = i64::try_from(repair.left_ms).unwrap_or(i64::MAX);
    let bad = format_count(now.bad_shards);
    let sentence = if left_ms > 0 {
        t!(
            v,
            "health-about-more-at-s",
            left = time::format_rough_duration(v, left_ms),
            rate_bytes = format_size(repair.rate_bytes)
        )
    } else if repair.waiting_volumes > 0 {
        t!(v, "health-volumes-wait-moved", waiting_volumes = repair.waiting_volumes)
    } else if now.bad_shards > 0 {
        t!(v, "health-bad-shards", bad)
    } else {
        t!(v, "health-nothing-waits-for-repair")
    };
    let ahead = (left_ms > 0).then_some((now.at_unix_ms.saturating_add(left_ms), 0.0));
    let title = v.translate("health-left-to-rebuild");
    let points = samples_to_points(day, |sample| sample.moving_bytes as f64);
    Plot { title, sentence, points, top_min: 1e6, unit: &|value| format_size(value as u64), ahead, limit: None }
        .into_html()
}

pub(super) fn clock_lag_plot(v: &PageRequest, day: &[Sample]) -> Html {
    let sentence = t!(v, "health-clock-help");
    lag_plot(
        v,
        v.translate("health-compliance-clock-off-by"),
        sentence,
        samples_to_points(day, |sample| sample.clock_lag_ms.unsigned_abs() as f64),
    )
}

pub(super) fn checkpoint_wait_plot(v: &PageRequest, day: &[Sample], waiting: u64) -> Html {
    let sentence = t!(v, "health-records-not-cosigned-yet", waiting);
    lag_plot(
        v,
        v.translate("health-wait-for-checkpoint"),
        sentence,
        samples_to_points(day, |sample| sample.checkpoint_lag_ms as f64),
    )
}

/// How much of the room for shards is taken.
pub(super) fn percent_used(used_bytes: u64, free_bytes: u64) -> f64 {
    100.0 * used_bytes as f64 / used_bytes.saturating_add(free_bytes).max(1) as f64
}

fn lag_plot(v: &PageRequest, title: &str, sentence: String, points: Vec<Point>) -> Html {
    let unit = &|ms| time::format_rough_duration(v, ms as i64);
    Plot { title, sentence, points, top_min: 10_000.0, unit, ahead: None, limit: None }.into_html()
}

fn samples_to_points(samples: &[Sample], value: fn(&Sample) -> f64) -> Vec<Point> {
    samples.iter().map(|sample| (sample.at_unix_ms, value(sample))).collect()
}

/// Percent of today's room that are taken in a day.
fn daily_growth_percent(samples: &[Sample]) -> Option<f64> {
    growth::latest_sample_and_daily_growth(samples)
        .map(|(last, bytes)| 100.0 * bytes / last.used_bytes.saturating_add(last.free_bytes).max(1) as f64)
}
