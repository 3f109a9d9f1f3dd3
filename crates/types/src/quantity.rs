//! Durations and sizes as people write them: a number and a unit.

use std::{str::FromStr, time::Duration};

use crate::{Message, ToMessage, msg, text::to_half_width};

/// A duration such as `250ms`, `2s`, `5m` or `1h`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TypedDuration(pub Duration);

/// A size such as `64MiB` in powers of 1024, or `1.5 TB` in powers of 1000. `10G` could be either, and is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ByteSize(pub u64);

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, ToMessage)]
#[message("config-quantity-invalid", text = Message::quoted(text), kind = Message::term(what), examples = example)]
pub struct QuantityError {
    text: String,
    what: &'static str,
    example: Message,
}

impl FromStr for TypedDuration {
    type Err = QuantityError;

    fn from_str(text: &str) -> Result<Self, QuantityError> {
        let wrong =
            || QuantityError { text: text.to_owned(), what: "duration", example: msg!("the-duration-examples") };
        let (number, unit) = split_number_and_unit(text).ok_or_else(wrong)?;
        let ms_per_unit = match unit {
            "ms" => 1,
            "s" => 1000,
            "m" => 60 * 1000,
            "h" => 3600 * 1000,
            _ => return Err(wrong()),
        };
        number.checked_mul(ms_per_unit).map(|ms| Self(Duration::from_millis(ms))).ok_or_else(wrong)
    }
}

impl FromStr for ByteSize {
    type Err = QuantityError;

    fn from_str(text: &str) -> Result<Self, QuantityError> {
        let wrong = || QuantityError { text: text.to_owned(), what: "size", example: msg!("the-size-examples") };
        parse_byte_size(text).map(Self).ok_or_else(wrong)
    }
}

fn parse_byte_size(text: &str) -> Option<u64> {
    let text = text.chars().map(to_half_width).collect::<String>().to_ascii_lowercase();
    let (number, unit) = text.split_at(text.find(|c: char| c.is_ascii_alphabetic()).unwrap_or(text.len()));
    let (whole, fraction) = number.trim().split_once('.').unwrap_or_else(|| (number.trim(), "0"));
    if ![whole, fraction].iter().all(|digits| !digits.is_empty() && digits.bytes().all(|c| c.is_ascii_digit())) {
        return None;
    }
    let scaled: u128 = format!("{whole}{fraction}").parse().ok()?;
    let power = |units: [&str; 5], base: u128| {
        units.into_iter().zip(1..).find(|(name, _)| *name == unit.trim()).map(|(_, power)| base.pow(power))
    };
    let bytes_per_unit = power(["kib", "mib", "gib", "tib", "pib"], 1024)
        .or_else(|| power(["kb", "mb", "gb", "tb", "pb"], 1000))
        .or_else(|| (unit.is_empty() && scaled == 0).then_some(0))?;
    let scale = 10_u128.checked_pow(fraction.len().try_into().ok()?)?;
    (scaled.checked_mul(bytes_per_unit)? / scale).try_into().ok()
}

fn split_number_and_unit(text: &str) -> Option<(u64, &str)> {
    let end = text.find(|c: char| !c.is_ascii_digit())?;
    Some((text[..end].parse().ok()?, &text[end..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quantity_is_a_number_and_a_known_unit() {
        assert_eq!("250ms".parse(), Ok(TypedDuration(Duration::from_millis(250))));
        assert_eq!("2h".parse(), Ok(TypedDuration(Duration::from_secs(7200))));
        for (text, bytes) in [
            ("200GiB", 200 << 30),
            ("500GB", 500_000_000_000),
            (" 1.5 tb ", 1_500_000_000_000),
            ("０．５ＰｉＢ", 1 << 49),
            ("0", 0),
        ] {
            assert_eq!(text.parse(), Ok(ByteSize(bytes)), "{text}");
        }
        for bad in ["", "s", "5", "1.5s", "5 s", "-1s", "5d", "99999999999999999999s", "18446744073709551615h"] {
            assert!(bad.parse::<TypedDuration>().is_err(), "{bad:?} was taken");
        }
        for bad in ["10G", "1,5TB", "1.TB", "+1TB", "-1TB", "64", "GiB", "1e3MiB", "18446744073709551615TiB"] {
            assert!(bad.parse::<ByteSize>().is_err(), "{bad:?} was taken");
        }
    }
}
