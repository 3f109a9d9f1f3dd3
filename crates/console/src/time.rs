//! Times as people read them: always in Beijing, whatever the browser's zone is. Instants are milliseconds since 1970.

use jiff::{Timestamp, civil::DateTime};
use maud::{Html, html};
use strongroom_types::MediaType;
pub(crate) use strongroom_types::time::DAY_MS;
use strongroom_types::{CHINA, UnixMillis};

use crate::page_request::PageRequest;
use crate::reply::Stop;
use crate::words::t;

/// 今天 17:30, 昨天 16:42, 12-15 09:05 or 2025-12-15 09:05; in full on hover and in print. Nothing for 0.
pub(crate) fn short_time_html(v: &PageRequest, ms: i64) -> Html {
    day_and_time_html(v, ms, "%H:%M")
}

/// Like [`short_time_html`], where the minute does not tell two things apart.
pub(crate) fn short_time_with_seconds_html(v: &PageRequest, ms: i64) -> Html {
    day_and_time_html(v, ms, "%H:%M:%S")
}

fn day_and_time_html(v: &PageRequest, ms: i64, clock: &str) -> Html {
    let now = v.now().0;
    let near =
        [(0, v.translate("ui-today")), (-DAY_MS, v.translate("ui-yesterday")), (DAY_MS, v.translate("ui-tomorrow"))];
    let day = match near.into_iter().find(|(away_ms, _)| format_date(now.saturating_add(*away_ms)) == format_date(ms)) {
        Some((_, word)) => word.to_owned(),
        None if format_time(ms, "%Y") == format_time(now, "%Y") => format_time(ms, "%m-%d"),
        None => format_date(ms),
    };
    html! { @if ms != 0 { time datetime=(UnixMillis(ms)) title=(format_date_time(ms)) { span { (day) " " (format_time(ms, clock)) } } } }
}

/// The last day of a period that ends at `ms`: at midnight the day before ends. None is a period without an end.
pub(crate) fn format_last_day(v: &PageRequest, ms: Option<i64>) -> String {
    match ms.filter(|ms| to_beijing_time(*ms).is_some()) {
        Some(ms) => format_date(ms - 1),
        None => v.translate("ui-no-end").to_owned(),
    }
}

/// The last day of an item's retention, which an open question outlasts.
pub(crate) fn describe_retention_end(v: &PageRequest, item: &strongroom_proto::catalog::Item) -> String {
    let day = format_last_day(v, item.kept_until_unix_ms);
    if item.waits && item.kept_until_unix_ms.is_some() {
        day + &v.lang.in_brackets(v.render_message(&strongroom_types::msg!("label-question-open")))
    } else {
        day
    }
}

/// 2026-12-15, also as a date field holds it.
pub(crate) fn format_date(ms: i64) -> String {
    format_time(ms, "%Y-%m-%d")
}

/// 2026-12-15 09:05:00, also as a time field takes it.
pub(crate) fn format_date_time(ms: i64) -> String {
    format_time(ms, "%Y-%m-%d %H:%M:%S")
}

/// The day of the week, as short as in a calendar.
pub(crate) fn weekday_name(v: &PageRequest, ms: i64) -> &'static str {
    let mut names = v.translate("ui-weekdays").split(' ');
    to_beijing_time(ms)
        .and_then(|time| names.nth(time.weekday().to_monday_zero_offset().unsigned_abs().into()))
        .unwrap_or_default()
}

/// By a pattern of `strftime`; empty outside the calendar.
pub(crate) fn format_time(ms: i64, pattern: &str) -> String {
    to_beijing_time(ms).map(|time| time.strftime(pattern).to_string()).unwrap_or_default()
}

/// The length of a recording: 33:37 or 1:02:03.
pub(crate) fn format_length_hms(ms: i64) -> String {
    let seconds = ms.max(0) / 1000;
    match (seconds / 3600, seconds / 60 % 60, seconds % 60) {
        (0, minutes, seconds) => format!("{minutes:02}:{seconds:02}"),
        (hours, minutes, seconds) => format!("{hours}:{minutes:02}:{seconds:02}"),
    }
}

/// The length of a recording. One that ends when it starts has an unknown length, unless it is no film or sound.
pub(crate) fn format_recording_length(v: &PageRequest, start_ms: i64, end_ms: i64, media_type: &str) -> String {
    match end_ms.saturating_sub(start_ms) {
        ms @ 1.. => format_length_hms(ms),
        _ if MediaType::from_name(media_type).is_some_and(|kind| !kind.has_duration()) => String::new(),
        _ => v.translate("ui-unknown").to_owned(),
    }
}

/// Roughly how long: 3 天, 5 小时, 12 分钟.
pub(crate) fn format_rough_duration(v: &PageRequest, ms: i64) -> String {
    match ms.unsigned_abs() / 1000 {
        seconds @ ..60 => t!(v, "ui-seconds-s", seconds),
        seconds @ 60..7200 => t!(v, "ui-minutes-min", minutes = seconds / 60),
        seconds @ 7200..172_800 => t!(v, "ui-hours", hours = seconds / 3600),
        seconds => t!(v, "ui-days", days = seconds / 86_400),
    }
}

impl PageRequest {
    /// The midnight at which a day ends.
    pub(crate) fn parse_day_end(&self, name: &str) -> Result<i64, Stop> {
        Ok(self.parse_typed_time(name)?.end().0)
    }
}

fn to_beijing_time(ms: i64) -> Option<DateTime> {
    Some(CHINA.to_datetime(Timestamp::from_millisecond(ms).ok()?))
}
