//! Values of the command line that have a form of their own.

use std::collections::BTreeMap;
use std::time::Duration;

use strongroom_client::Failure;
use strongroom_i18n::units::length;
use strongroom_types::{Message, ToMessage, TypedTime, UnixMillis, message::MessageError, msg};

/// The values of a `NAME=VALUE` option. A name with two values is refused, because one would be lost.
pub fn once(pairs: impl IntoIterator<Item = (String, String)>) -> Result<BTreeMap<String, String>, Failure> {
    let mut values = BTreeMap::new();
    for (name, value) in pairs {
        if values.get(&name).is_some_and(|first| *first != value) {
            let message = msg!("name-has-two-values", name = Message::quoted(name));
            return Err(Failure::usage(message).hint(msg!("hint-give-one-value")));
        }
        values.insert(name, value);
    }
    Ok(values)
}

/// `name=value`, as labels and fields are given; a Chinese keyboard has another `=`.
pub fn pair(text: &str) -> Result<(String, String), MessageError> {
    match text.split_once(['=', '＝']) {
        Some((name, value)) if !name.trim().is_empty() => Ok((name.trim().to_owned(), value.to_owned())),
        Some(_) | None => Err(msg!("hint-name-value-format").into_error()),
    }
}

/// An instant that has its time of day: a day alone would silently be its midnight.
pub fn moment(text: &str) -> Result<UnixMillis, MessageError> {
    match typed(text)? {
        TypedTime::Instant(at) => Ok(at),
        TypedTime::Day(_) | TypedTime::Month(_) => {
            Err(msg!("time-of-day-missing", text = Message::quoted(text)).into_error())
        }
    }
}

/// The end of a period: a day or a month is in it, to its last moment.
pub fn end(text: &str) -> Result<UnixMillis, MessageError> {
    typed(text).map(TypedTime::end)
}

/// A month such as `2026-12`: its first instant in Beijing, and the first one of the next.
pub fn month(text: &str) -> Result<(UnixMillis, UnixMillis), MessageError> {
    match typed(text) {
        Ok(month @ TypedTime::Month(from)) => Ok((from, month.end())),
        Ok(TypedTime::Day(_) | TypedTime::Instant(_)) | Err(_) => {
            Err(msg!("month-argument-invalid", text = Message::quoted(text)).into_error())
        }
    }
}

fn typed(text: &str) -> Result<TypedTime, MessageError> {
    TypedTime::parse(text, Some(crate::clock::now())).map_err(|error| error.to_message().into_error())
}

/// How long something is waited for: a length of time that is not negative.
pub fn patience(text: &str) -> Result<Duration, MessageError> {
    let ms = u64::try_from(length(text)?).map_err(|_| msg!("timeout-negative").into_error())?;
    Ok(Duration::from_millis(ms))
}

/// `RECORD=LENGTH`, as the right length of an outage is given.
pub fn outage(text: &str) -> Result<(u64, i64), MessageError> {
    let (record, right) = pair(text).map_err(|_| msg!("hint-record-duration-format").into_error())?;
    let record =
        record.parse().map_err(|_| msg!("record-number-invalid", text = Message::quoted(record)).into_error())?;
    Ok((record, length(&right)?))
}

#[cfg(test)]
mod tests {
    use strongroom_i18n::units::length_text;

    use super::*;

    #[test]
    fn a_length_is_read_and_written_in_one_form() {
        for (text, ms) in
            [("0s", 0), ("90m", 5_400_000), ("3652d", 3652 * 86_400_000), ("1d2h3m4s", 93_784_000), ("-2h", -7_200_000)]
        {
            assert_eq!(length(text), Ok(ms), "{text}");
            assert_eq!(length(&length_text(ms)), Ok(ms), "{text}");
        }
        assert_eq!(length_text(-93_784_999), "-1d2h3m4s");
        for bad in [
            "",
            "-",
            "3",
            "d",
            "3x",
            "3h2d",
            "3d3d",
            "--3d",
            "3 d",
            "99999999999999999999d",
            "9223372036854775807d",
            "3天",
        ] {
            assert!(length(bad).is_err(), "{bad:?} was taken");
        }
        assert_eq!(patience("10m"), Ok(Duration::from_secs(600)));
        assert!(patience("-10m").is_err());
        assert_eq!(outage("41=0s"), Ok((41, 0)));
        assert!(outage("41").is_err() && outage("x=1d").is_err() && outage("41=x").is_err());
    }

    #[test]
    fn a_moment_has_a_time_of_day() {
        assert_eq!(moment("2026/11/1 9:00"), moment("2026-11-01T01:00:00Z"));
        assert!(moment("2026-11-01 09:00").is_ok());
        for bad in ["2026-11-01", "2026/11/01", "2026年11月1日", "2026-13-01 09:00", "", "yesterday at 9:00"] {
            assert!(moment(bad).is_err(), "{bad:?} was taken");
        }
    }

    #[test]
    fn a_day_that_is_an_end_counts_whole() {
        let at = |text: &str| text.parse::<UnixMillis>().expect("a time");
        assert_eq!(end("2030-12-31"), Ok(at("2031-01-01T00:00:00")));
        assert_eq!(end("2030/12/31"), Ok(at("2031-01-01T00:00:00")));
        for exact in ["2030-12-31T00:00:00", "2030-12-31 09:30", "2030-12-31T00:00:00+08:00"] {
            assert_eq!(end(exact), Ok(at(exact)));
        }
        assert_eq!(end("2030年12月31日下午6时"), Ok(at("2030-12-31T18:00:00")));
        assert!(end("31.12.").is_err());
    }

    #[test]
    fn a_month_is_a_calendar_month_in_beijing() {
        let at = |text: &str| text.parse::<UnixMillis>().expect("a time");
        assert_eq!(month("2026-12"), Ok((at("2026-12-01T00:00:00"), at("2027-01-01T00:00:00"))));
        assert_eq!(month("2024-02"), Ok((at("2024-02-01T00:00:00"), at("2024-03-01T00:00:00"))));
        for bad in ["2026", "2026-13", "2026-12-01", "december", "", "二〇二六"] {
            assert!(month(bad).is_err(), "{bad:?} was taken");
        }
    }

    #[test]
    fn a_pair_is_cut_at_its_first_equals_sign() {
        assert_eq!(pair("place=gate=2"), Ok(("place".to_owned(), "gate=2".to_owned())));
        assert_eq!(pair("note="), Ok(("note".to_owned(), String::new())));
        assert_eq!(pair("摄录内容＝占道=经营"), Ok(("摄录内容".to_owned(), "占道=经营".to_owned())));
        assert!(pair("place").is_err() && pair("=x").is_err());
    }
}
