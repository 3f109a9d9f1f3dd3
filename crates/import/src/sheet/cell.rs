//! What a cell holds, alike for every format.

use calamine::Data;
use minicbor::{Decode, Encode};
use strongroom_types::{Message, msg, text, time::DAY_MS};

pub(super) const BYTES_MAX: usize = 1024;
/// Spreadsheets keep 15 digits.
const NUMBER_MAX: f64 = 1e15;
/// A time below this many days is no date, but a time of day such as 24:40, or a duration.
const SPAN_DAYS_MAX: f64 = 2.0;

/// A cell that is not empty.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) enum Cell {
    #[n(0)]
    Text(#[n(0)] String),
    /// A number with a fraction. What was typed may have had zeros at its end.
    #[n(1)]
    Fraction(#[n(0)] String),
    /// The spreadsheet holds a day or an instant, or has made one of what was typed.
    #[n(2)]
    Time(#[n(0)] String),
    /// A time of day or a duration, in milliseconds.
    #[n(3)]
    Span(#[n(0)] i64),
    /// A long number without its last digits.
    #[n(4)]
    Rounded(#[n(0)] String),
    /// A whole number whose format adds words, so that people see another text than the cell holds.
    #[n(5)]
    Worded(#[n(0)] String),
    /// A part of it is struck out or hidden, or it offers choices.
    #[n(6)]
    Unclear,
    #[n(7)]
    TooLong,
    /// An error, or a formula without a stored result.
    #[n(8)]
    Failed,
}

impl Cell {
    pub(crate) const fn as_text(&self) -> Option<&String> {
        if let Self::Text(text) = self { Some(text) } else { None }
    }

    pub(super) const fn text_bytes(&self) -> usize {
        match self {
            Self::Text(text) | Self::Fraction(text) | Self::Time(text) | Self::Rounded(text) | Self::Worded(text) => {
                text.len()
            }
            Self::Span(_) | Self::TooLong | Self::Failed | Self::Unclear => 0,
        }
    }

    /// The text as it was typed, or why that is lost.
    pub(crate) fn typed_text(&self, heading: &str) -> Result<&str, Message> {
        match self {
            Self::Text(text) => Ok(text),
            Self::Fraction(_) | Self::Time(_) | Self::Span(_) => Err(msg!("import-cell-converted", heading)),
            Self::Rounded(number) => Err(msg!("import-cell-rounded", heading, number)),
            Self::Worded(number) => Err(msg!("import-cell-worded", heading, number)),
            Self::Unclear => Err(msg!("import-cell-unclear", heading)),
            Self::TooLong => Err(msg!("import-cell-too-long", heading, max = BYTES_MAX)),
            Self::Failed => Err(msg!("import-cell-lost", heading)),
        }
    }

    pub(super) fn from_text(written: &str) -> Option<Self> {
        if written.len() > 2 * BYTES_MAX {
            return Some(Self::TooLong);
        }
        let typed =
            written.trim_matches(|letter: char| letter.is_whitespace() || ['\u{feff}', '\u{200b}'].contains(&letter));
        // Exports write `="007"`, so that a spreadsheet keeps the zeros.
        let typed = typed.strip_prefix("=\"").and_then(|rest| rest.strip_suffix('"')).unwrap_or(typed);
        Some(match typed {
            "" => return None,
            "#N/A" | "#REF!" | "#VALUE!" | "#NAME?" | "#DIV/0!" | "#NUM!" | "#NULL!" => Self::Failed,
            _ if typed.len() > BYTES_MAX => Self::TooLong,
            _ if text::is_scientific_notation(typed) => Self::Rounded(typed.to_owned()),
            _ => Self::Text(typed.to_owned()),
        })
    }

    pub(super) fn from_number(number: f64) -> Self {
        match number.abs() {
            ..NUMBER_MAX if number.fract() == 0.0 => Self::Text(number.to_string()),
            ..NUMBER_MAX => Self::Fraction(number.to_string()),
            _ => Self::Rounded(format!("{number:E}")),
        }
    }

    /// The cell of a number, by whether its format [`format_adds_words`].
    pub(super) fn mark_if_format_adds_words(self, has_words: bool) -> Self {
        match self {
            Self::Text(number) if has_words && number.parse::<u64>().is_ok() => Self::Worded(number),
            other => other,
        }
    }

    /// People strike out what no longer counts, and may write the new value beside it.
    pub(super) fn mark_unclear_if_struck(self, is_struck: bool) -> Self {
        if is_struck { Self::Unclear } else { self }
    }

    /// Only the cell's format tells midnight from a day without a time.
    pub(super) fn from_workbook(value: &Data, formula: Option<&str>, shows_clock: bool) -> Option<Self> {
        let is_blank = matches!(value, Data::String(text) if text.is_empty());
        match (value, formula.map(parse_hyperlink)) {
            // Programs that do not calculate store nothing, or 0, as the result of a formula.
            (Data::Empty | Data::Int(0) | Data::Float(0.0), Some(link)) => {
                link.map_or(Some(Self::Failed), |(_, shown)| Self::from_text(shown))
            }
            (_, Some(Some((_, shown)))) if is_blank => Self::from_text(shown),
            (Data::Empty, None) => None,
            (Data::String(text), _) => Self::from_text(text),
            (Data::Int(number), _) => Self::from_text(&number.to_string()),
            (Data::Float(number), _) => Some(Self::from_number(*number)),
            (Data::DateTimeIso(time), _) if time.len() <= BYTES_MAX => Some(Self::Time(time.clone())),
            (Data::DateTime(time), _) if (0.0..3e6).contains(&time.as_f64()) => {
                if time.is_duration() || time.as_f64() < SPAN_DAYS_MAX {
                    return Some(Self::Span(Self::units_to_ms(time.as_f64(), DAY_MS)));
                }
                let (year, month, day, hour, minute, second, ms) = time.to_ymd_hms_milli();
                let clock = format!(" {hour:02}:{minute:02}:{second:02}.{ms:03}");
                let clock = if time.as_f64().fract() == 0.0 && !shows_clock { "" } else { &clock };
                Some(Self::Time(format!("{year}-{month:02}-{day:02}{clock}")))
            }
            _ => Some(Self::Failed),
        }
    }

    #[expect(clippy::cast_possible_truncation, reason = "it is rounded, and saturates")]
    pub(crate) fn units_to_ms(count: f64, unit_ms: i64) -> i64 {
        (count * unit_ms as f64).round() as i64
    }
}

/// The target and the words of `HYPERLINK("target","words")`. None for one that calculates either.
pub(super) fn parse_hyperlink(formula: &str) -> Option<(&str, &str)> {
    let parts: Vec<_> = formula.trim_start_matches('=').splitn(6, '"').map(str::trim).collect();
    match parts[..] {
        [name, ..] if !name.eq_ignore_ascii_case("HYPERLINK(") => None,
        [_, target, ")"] => Some((target, target)),
        [_, target, "," | ";", words, ")"] => Some((target, words)),
        _ => None,
    }
}

/// Whether a number format, built in or written out, has hours. Brackets hold colours and languages, such as `zh-CN`.
pub(super) fn format_shows_time_of_day(id: Option<u32>, code: &str) -> bool {
    matches!(id, Some(18..=22 | 32..=35)) || code.split(['[', ']']).step_by(2).any(|part| part.contains(['h', 'H']))
}

/// Whether a number format puts letters or digits of its own beside a positive number, as `"城罚〔2026〕"0"号"` does.
pub(super) fn format_adds_words(code: &str) -> bool {
    let positive = code.split(';').next().unwrap_or(code);
    positive.split('"').skip(1).step_by(2).any(|quoted| quoted.contains(char::is_alphanumeric))
        || positive.split('\\').skip(1).any(|escaped| escaped.starts_with(char::is_alphanumeric))
}
