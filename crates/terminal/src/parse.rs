//! Values of the command line that have a form of their own.

use std::collections::BTreeMap;
use std::time::Duration;

use strongroom_client::Failure;
use strongroom_i18n::units::parse_duration_ms;
use strongroom_types::{Message, ToMessage, TypedTime, UnixMillis, message::MessageError, msg};

/// The values of a `NAME=VALUE` option. A name with two values is refused, because one would be lost.
pub fn collect_unique_pairs(
    pairs: impl IntoIterator<Item = (String, String)>,
) -> Result<BTreeMap<String, String>, Failure> {
    let mut values = BTreeMap::new();
    for (name, value) in pairs {
        if values.get(&name).is_some_and(|first| *first != value) {
            let message = msg!("name-has-two-values", name = Message::quoted(name));
            return Err(Failure::usage(message).or_hint(msg!("hint-give-one-value")));
        }
        values.insert(name, value);
    }
    Ok(values)
}

/// `name=value`, as labels and fields are given; a Chinese keyboard has another `=`.
pub fn parse_name_and_value(text: &str) -> Result<(String, String), MessageError> {
    match text.split_once(['=', '＝']) {
        Some((name, value)) if !name.trim().is_empty() => Ok((name.trim().to_owned(), value.to_owned())),
        Some(_) | None => Err(msg!("hint-name-value-format").into_error()),
    }
}

/// An instant that has its time of day: a day alone would silently be its midnight.
pub fn parse_instant_with_time(text: &str) -> Result<UnixMillis, MessageError> {
    match parse_typed_time(text)? {
        TypedTime::Instant(at) => Ok(at),
        TypedTime::Day(_) | TypedTime::Month(_) => {
            Err(msg!("time-of-day-missing", text = Message::quoted(text)).into_error())
        }
    }
}

/// The end of a period: a day or a month is in it, to its last moment.
pub fn parse_period_end(text: &str) -> Result<UnixMillis, MessageError> {
    parse_typed_time(text).map(TypedTime::end)
}

/// A month such as `2026-12`: its first instant in Beijing, and the first one of the next.
pub fn parse_month_range(text: &str) -> Result<(UnixMillis, UnixMillis), MessageError> {
    match parse_typed_time(text) {
        Ok(month @ TypedTime::Month(from)) => Ok((from, month.end())),
        Ok(TypedTime::Day(_) | TypedTime::Instant(_)) | Err(_) => {
            Err(msg!("month-argument-invalid", text = Message::quoted(text)).into_error())
        }
    }
}

fn parse_typed_time(text: &str) -> Result<TypedTime, MessageError> {
    TypedTime::parse(text, Some(crate::clock::now())).map_err(|error| error.to_message().into_error())
}

/// How long something is waited for: a length of time that is not negative.
pub fn parse_timeout(text: &str) -> Result<Duration, MessageError> {
    let ms = u64::try_from(parse_duration_ms(text)?).map_err(|_| msg!("timeout-negative").into_error())?;
    Ok(Duration::from_millis(ms))
}

/// The number of a record, also as output prints it, `#41`, and as a Chinese keyboard types it.
pub fn parse_record_number(text: &str) -> Result<u64, MessageError> {
    let plain: String = text.trim().chars().map(strongroom_types::text::to_half_width).collect();
    let digits = plain.strip_prefix('#').unwrap_or(&plain);
    digits.parse().map_err(|_| msg!("record-number-invalid", text = Message::quoted(text)).into_error())
}

/// `RECORD=LENGTH`, as the right length of an outage is given.
pub fn parse_outage_correction(text: &str) -> Result<(u64, i64), MessageError> {
    let (record, right) = parse_name_and_value(text).map_err(|_| msg!("hint-record-duration-format").into_error())?;
    Ok((parse_record_number(&record)?, parse_duration_ms(&right)?))
}

#[cfg(test)]
mod tests {
    use strongroom_i18n::units::format_duration;

    use super::*;

    #[test]
    fn a_length_is_read_and_written_in_one_form() {
        for (text, ms) in
            [("0s", 0), ("90m", 5_400_000), ("3652d", 3652 * 86_400_000), ("1d2h3m4s", 93_784_000), ("-2h", -7_200_000)]
        {
            assert_eq!(parse_duration_ms(text), Ok(ms), "{text}");
            assert_eq!(parse_duration_ms(&format_duration(ms)), Ok(ms), "{text}");
        }
        assert_eq!(format_duration(-93_784_999), "-1d2h3m4s");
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
            assert!(parse_duration_ms(bad).is_err(), "{bad:?} was taken");
        }
        assert_eq!(parse_timeout("10m"), Ok(Duration::from_secs(600)));
        assert!(parse_timeout("-10m").is_err());
        assert_eq!(parse_outage_correction("41=0s"), Ok((41, 0)));
        assert!(
            parse_outage_correction("41").is_err()
                && parse_outage_correction("x=1d").is_err()
                && parse_outage_correction("41=x").is_err()
        );
    }

    #[test]
    fn a_record_is_named_as_it_is_printed_or_typed() {
        for text in ["41", "#41", "４１", "＃４１"] {
            assert_eq!(parse_record_number(text), Ok(41), "{text}");
        }
        for bad in ["", "#", "##41", "-1", "4 1", "41#"] {
            assert!(parse_record_number(bad).is_err(), "{bad:?} was taken");
        }
        assert_eq!(parse_outage_correction("#41=0s"), Ok((41, 0)));
    }

    #[test]
    fn a_moment_has_a_time_of_day() {
        assert_eq!(parse_instant_with_time("2026/11/1 9:00"), parse_instant_with_time("2026-11-01T01:00:00Z"));
        assert!(parse_instant_with_time("2026-11-01 09:00").is_ok());
        for bad in ["2026-11-01", "2026/11/01", "2026年11月1日", "2026-13-01 09:00", "", "yesterday at 9:00"] {
            assert!(parse_instant_with_time(bad).is_err(), "{bad:?} was taken");
        }
    }

    #[test]
    fn a_day_that_is_an_end_counts_whole() {
        let at = |text: &str| text.parse::<UnixMillis>().expect("a time");
        assert_eq!(parse_period_end("2030-12-31"), Ok(at("2031-01-01T00:00:00")));
        assert_eq!(parse_period_end("2030/12/31"), Ok(at("2031-01-01T00:00:00")));
        for exact in ["2030-12-31T00:00:00", "2030-12-31 09:30", "2030-12-31T00:00:00+08:00"] {
            assert_eq!(parse_period_end(exact), Ok(at(exact)));
        }
        assert_eq!(parse_period_end("2030年12月31日下午6时"), Ok(at("2030-12-31T18:00:00")));
        assert!(parse_period_end("31.12.").is_err());
    }

    #[test]
    fn a_month_is_a_calendar_month_in_beijing() {
        let at = |text: &str| text.parse::<UnixMillis>().expect("a time");
        assert_eq!(parse_month_range("2026-12"), Ok((at("2026-12-01T00:00:00"), at("2027-01-01T00:00:00"))));
        assert_eq!(parse_month_range("2024-02"), Ok((at("2024-02-01T00:00:00"), at("2024-03-01T00:00:00"))));
        for bad in ["2026", "2026-13", "2026-12-01", "december", "", "二〇二六"] {
            assert!(parse_month_range(bad).is_err(), "{bad:?} was taken");
        }
    }

    #[test]
    fn a_pair_is_cut_at_its_first_equals_sign() {
        assert_eq!(parse_name_and_value("place=gate=2"), Ok(("place".to_owned(), "gate=2".to_owned())));
        assert_eq!(parse_name_and_value("note="), Ok(("note".to_owned(), String::new())));
        assert_eq!(parse_name_and_value("摄录内容＝占道=经营"), Ok(("摄录内容".to_owned(), "占道=经营".to_owned())));
        assert!(parse_name_and_value("place").is_err() && parse_name_and_value("=x").is_err());
    }
}
