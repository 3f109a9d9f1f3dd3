//! When a row starts and ends: from whole times, from a day and times of day, or from a start and a duration.

use strongroom_types::time::{CHINA_MS, DAY_MS, HOUR_MS, MINUTE_MS, TypedTime};
use strongroom_types::{Message, ToMessage as _, UnixMillis, case_number::MONTHS, msg, text};

use super::{Column, Values};
use crate::sheet::Cell;

pub(crate) const DAY: Column = Column {
    field: "day",
    headings: "日期|开始日期|起始日期|检查日期|执法日期|巡查日期|拍摄日期|摄录日期|录制日期|date|start date",
    is_needed: false,
};
pub(crate) const END_DAY: Column =
    Column { field: "end-day", headings: "结束日期|截止日期|end date", is_needed: false };
/// It stands for a needed end if it is listed before that.
pub(crate) const LENGTH: Column = Column {
    field: "length",
    headings: "时长|用时|耗时|持续时间|执法时长|检查时长|视频时长|文件时长|摄录时长|录制时长|拍摄时长|duration",
    is_needed: false,
};

/// An end without a day passes midnight only within this. Beyond it, start and end may as well be swapped.
const OVERNIGHT_MS_MAX: i64 = 12 * HOUR_MS;
const LENGTH_MS_MAX: i64 = 31 * DAY_MS;
/// The day that spreadsheets count 1970-01-01 as.
const SERIAL_OF_1970: f64 = 25_569.0;
/// Databases put these before a time of day, or write their midnight where they have no time.
const ZERO_DAYS: [&str; 6] = ["0001-01-01", "1753-01-01", "1899-12-30", "1899-12-31", "1900-01-01", "1970-01-01"];
const UNITS: [(&str, i64); 4] = [
    ("毫秒|ms", 1),
    ("秒|秒钟|s|sec|seconds", 1000),
    ("分|分钟|m|min|minutes", MINUTE_MS),
    ("时|小时|h|hours", HOUR_MS),
];

/// What one cell says.
#[derive(Clone, Copy)]
enum Said {
    Instant(UnixMillis),
    Day(UnixMillis),
    /// A spreadsheet's count of days, without its format. A whole one may be a day or its midnight.
    Serial(UnixMillis),
    /// Milliseconds after midnight.
    Clock(i64),
}

impl Values<'_> {
    /// Start and end. A whole time counts before a column of days, and an end before a duration.
    pub(crate) fn parse_period(&self) -> Result<[Option<UnixMillis>; 2], Message> {
        let said = [self.parse_time_field("start")?, self.parse_time_field("end")?];
        let has_fractions =
            said.iter().any(|it| matches!(it, Some(Said::Serial(at)) if start_of_beijing_day(*at) != *at));
        let instant = |field, said, day_field, otherwise: Option<UnixMillis>| match said {
            Said::Instant(at) => Ok(at),
            Said::Serial(at) if has_fractions => Ok(at),
            Said::Day(_) | Said::Serial(_) => Err(self.missing_time_of_day_problem(field)),
            Said::Clock(ms) => {
                let day = self.parse_day(day_field)?.or(otherwise);
                day.map(|day| day.plus_ms(ms)).ok_or_else(|| self.problem_in_column(field, msg!("table-day-missing")))
            }
        };
        let start = said[0].map(|said| instant("start", said, DAY.field, None)).transpose()?;
        let end =
            said[1].map(|said| instant("end", said, END_DAY.field, start.map(start_of_beijing_day))).transpose()?;
        let Some(from) = start else { return Ok([None, end]) };
        let end = match end {
            None => self.parse_duration_field()?.map(|ms| from.plus_ms(ms)),
            Some(end) if end < from => {
                if !matches!(said[1], Some(Said::Clock(_))) || self.parse_day(END_DAY.field)?.is_some() {
                    return Err(self.problem_in_column("end", msg!("table-times-reversed")));
                }
                if end.plus_ms(DAY_MS).ms_since(from) > OVERNIGHT_MS_MAX {
                    return Err(self.problem_in_column(
                        "end",
                        msg!("table-overnight-unclear", hours = OVERNIGHT_MS_MAX / HOUR_MS),
                    ));
                }
                Some(end.plus_ms(DAY_MS))
            }
            // Programs give mere days a format with hours, too.
            Some(end)
                if [from, end].map(start_of_beijing_day) == [from, end]
                    && matches!(self.cell("start"), Some(Cell::Time(_))) =>
            {
                return Err(self.missing_time_of_day_problem("start"));
            }
            end => end,
        };
        Ok([start, end])
    }

    /// The field that should have given the end.
    pub(crate) fn end_time_field_name(&self) -> &'static str {
        if self.headings.fields.contains_key("end") { "end" } else { LENGTH.field }
    }

    /// The problem of a needed time that the row does not give.
    pub(crate) fn missing_time_problem(&self, field: &str) -> Message {
        let problem = match self.cell(field) {
            Some(Cell::Text(text) | Cell::Time(text)) => msg!("table-time-placeholder", text = Message::quoted(text)),
            _ => msg!("table-cell-empty"),
        };
        self.problem_in_column(field, problem)
    }

    fn parse_day(&self, field: &str) -> Result<Option<UnixMillis>, Message> {
        match self.parse_time_field(field)? {
            Some(Said::Instant(at) | Said::Day(at) | Said::Serial(at)) => Ok(Some(start_of_beijing_day(at))),
            Some(Said::Clock(_)) => Err(self.problem_in_column(field, msg!("table-day-missing"))),
            None => Ok(None),
        }
    }

    fn parse_time_field(&self, field: &str) -> Result<Option<Said>, Message> {
        if let Some(Cell::Span(ms)) = self.cell(field) {
            return Ok(Some(Said::Clock(*ms)));
        }
        let said = parse_time_text(self.time_text(field)?).map_err(|problem| self.problem_in_column(field, problem))?;
        let is_zero = |at: UnixMillis| at.0 < DAY_MS && ZERO_DAYS.iter().any(|day| at.to_string().starts_with(day));
        let has_days = self.cell(DAY.field).is_some();
        Ok(match said {
            Some(Said::Instant(at) | Said::Day(at)) if is_zero(at) && (at == start_of_beijing_day(at) || at.0 == 0) => {
                None
            }
            Some(Said::Instant(at)) if is_zero(at) && has_days => {
                Some(Said::Clock(at.ms_since(start_of_beijing_day(at))))
            }
            said => said,
        })
    }

    fn parse_duration_field(&self) -> Result<Option<i64>, Message> {
        let field = LENGTH.field;
        let heading = text::fold_lookalikes(self.heading(LENGTH.field));
        let units: Vec<_> = heading.split(['(', ')', '/', '_', ':']).skip(1).filter_map(unit_ms).collect();
        let unit = units.first().copied();
        let (ms, is_clock, is_of_day) = match self.cell(field) {
            Some(Cell::Span(ms)) => (Some(*ms), true, false),
            _ => match text::fold_lookalikes(self.time_text(field)?).as_str() {
                "" | "0" | "-1" => return Ok(None),
                said => (
                    parse_duration(said, units),
                    said.matches(':').count() == 2,
                    parse_decimal(said).is_some_and(|count| count < 1.0)
                        && said.trim_end_matches('0').len() > "0.25".len(),
                ),
            },
        };
        // A spreadsheet takes the minutes of 12:30 for hours, and shows them as 12:30:00 or as a fraction of a day.
        let is_converted =
            |ms: i64| unit == Some(MINUTE_MS) && (is_of_day || (is_clock && ms >= HOUR_MS && ms % MINUTE_MS == 0));
        let problem = || if unit.is_some() { msg!("table-length-not-of-unit") } else { msg!("table-length-unclear") };
        ms.filter(|ms| *ms <= LENGTH_MS_MAX && !is_converted(*ms))
            .map(Some)
            .ok_or_else(|| self.problem_in_column(field, problem()))
    }

    fn time_text(&self, field: &str) -> Result<&str, Message> {
        match (self.headings.unclear.get(field), self.cell(field)) {
            (Some(problem), _) => Err(problem.clone()),
            (None, Some(Cell::Time(text) | Cell::Fraction(text) | Cell::Worded(text))) => Ok(text),
            (None, _) => self.text_without_export_guard(field),
        }
    }

    fn missing_time_of_day_problem(&self, field: &str) -> Message {
        self.problem_in_column(
            field,
            msg!("time-of-day-missing", text = Message::quoted(self.time_text(field).unwrap_or_default())),
        )
    }
}

fn parse_time_text(said: &str) -> Result<Option<Said>, Message> {
    if ["", "0", "-1"].contains(&said) || said.starts_with("9999") {
        return Ok(None);
    }
    if let Some(count) = parse_decimal(said) {
        return time_from_number(said, count).map(Some).ok_or_else(|| msg!("table-number-no-time", number = said));
    }
    let (clock, day) = said.strip_prefix("次日").map_or((said, "1970-01-01"), |clock| (clock, "1970-01-02"));
    match TypedTime::parse(java_date_to_iso(said).as_deref().unwrap_or(said), None) {
        Ok(TypedTime::Instant(at)) => Ok(Some(Said::Instant(at))),
        Ok(TypedTime::Day(at)) => Ok(Some(Said::Day(at))),
        Ok(TypedTime::Month(_)) => Err(msg!("time-of-day-missing", text = Message::quoted(said))),
        Err(error) => match TypedTime::parse(&format!("{day} {clock}"), None) {
            // A zone could move it to another day than its column means.
            Ok(TypedTime::Instant(at)) if !clock.contains(['Z', 'T', '+', '-']) => {
                Ok(Some(Said::Clock(at.0 + CHINA_MS)))
            }
            _ if has_year_last(said) => Err(msg!("table-date-order-unclear", text = Message::quoted(said))),
            _ => Err(error.to_message()),
        },
    }
}

/// Rewrites `Tue Mar 01 09:30:00 CST 2022`, as Java prints a date. CST is China's time here.
fn java_date_to_iso(said: &str) -> Option<String> {
    let words: Vec<_> = said.split_whitespace().collect();
    let [_, month, day, clock, zone, year] = words[..] else { return None };
    let month = MONTHS.iter().position(|name| *name == month)? + 1;
    let zone = match zone {
        "CST" => "+08:00",
        "UTC" | "GMT" => "Z",
        other => other.strip_prefix("GMT")?,
    };
    Some(format!("{year}-{month:02}-{day:0>2}T{clock}{zone}"))
}

/// The ranges do not meet, so no number has two readings. Seconds since 1970 end in 2033, where they look like `2026030209`.
fn time_from_number(digits: &str, count: f64) -> Option<Said> {
    let compact = |text: String| match TypedTime::parse(&text, None).ok()? {
        TypedTime::Instant(at) => Some(Said::Instant(at)),
        TypedTime::Day(at) => Some(Said::Day(at)),
        TypedTime::Month(_) => None,
    };
    // Five decimals hold a second. With fewer, a time that is no whole minute has been rounded.
    let decimals = digits.split_once('.').map_or(0, |(_, decimals)| decimals.len());
    let of_days =
        |days| Some(Cell::units_to_ms(days, DAY_MS / 1000) * 1000).filter(|ms| decimals >= 5 || ms % MINUTE_MS == 0);
    match count {
        // 0.40 may be forty minutes past midnight.
        ..1.0 if decimals > 2 => of_days(count).map(Said::Clock),
        36_526.0..73_051.0 if !digits.starts_with('0') => {
            of_days(count - SERIAL_OF_1970).map(|ms| Said::Serial(UnixMillis(ms - CHINA_MS)))
        }
        9.4e8..2e9 => Some(Said::Instant(UnixMillis(Cell::units_to_ms(count, 1000)))),
        9.4e11..4e12 => Some(Said::Instant(UnixMillis(Cell::units_to_ms(count, 1)))),
        9.4e14..4e15 => Some(Said::Instant(UnixMillis(Cell::units_to_ms(count / 1000.0, 1)))),
        1.9e7..2.1e7 => compact(digits.to_owned()),
        // Twelve digits before 2013 could also begin with the year 20 and a month.
        2.013e11..2.1e11 | 1.9e13..2.1e13 => compact(format!("{}T{}", &digits[..8], &digits[8..])),
        1.9e16..2.1e16 => compact(format!("{}T{}.{}", &digits[..8], &digits[8..14], &digits[14..])),
        _ => None,
    }
}

/// `1:10:00` or `1小时10分`. `70` and `1:10` need the `units` of their heading.
fn parse_duration(said: &str, units: Vec<i64>) -> Option<i64> {
    let is_digit = |letter: char| letter.is_ascii_digit() || letter == '.';
    let (counts, units): (Vec<_>, _) = match said.split(':').map(parse_decimal).collect::<Option<Vec<_>>>() {
        Some(counts) if counts.len() == 3 => (counts, vec![HOUR_MS, MINUTE_MS, 1000]),
        Some(counts) => (counts, units),
        None => (
            said.split(|letter| !is_digit(letter))
                .filter(|it| !it.is_empty())
                .map(parse_decimal)
                .collect::<Option<_>>()?,
            said.split(is_digit).filter(|it| !it.is_empty()).map(unit_ms).collect::<Option<_>>()?,
        ),
    };
    let parts = counts.iter().zip(&units).map(|(count, unit)| Cell::units_to_ms(*count, *unit));
    (said.starts_with(is_digit) && counts.len() == units.len()).then(|| parts.fold(0, i64::saturating_add))
}

fn unit_ms(word: &str) -> Option<i64> {
    UNITS.iter().find(|(words, _)| words.split('|').any(|known| known == word)).map(|(_, ms)| *ms)
}

fn parse_decimal(text: &str) -> Option<f64> {
    let is_plain = text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    if is_plain { text.parse().ok() } else { None }
}

/// As in `3/2/2026` and `02.03.26`.
fn has_year_last(said: &str) -> bool {
    let parts: Vec<_> = said.splitn(3, ['/', '-', '.']).collect();
    parts.len() == 3 && parts[..2].iter().all(|part| part.parse::<u8>().is_ok())
}

/// In Beijing.
const fn start_of_beijing_day(at: UnixMillis) -> UnixMillis {
    at.plus_ms(-(at.0 + CHINA_MS).rem_euclid(DAY_MS))
}
