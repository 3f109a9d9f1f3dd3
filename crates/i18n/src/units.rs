//! Sizes, rates and durations as people read and type them.

use strongroom_types::{message::MessageError, msg, quantity::ByteSize};

/// A size as people read it, with the exact number of bytes.
pub fn format_size_with_bytes(bytes: u64) -> String {
    if bytes < 1024 {
        return format!("{bytes} B");
    }
    format!("{} ({bytes} B)", format_short_size(bytes))
}

/// A size as people read it.
pub fn format_short_size(bytes: u64) -> String {
    let mut amount = bytes as f64;
    let mut unit = None;
    for larger in ["KiB", "MiB", "GiB", "TiB", "PiB", "EiB"] {
        if amount >= 1024.0 {
            (amount, unit) = (amount / 1024.0, Some(larger));
        }
    }
    unit.map_or_else(|| format!("{bytes} B"), |unit| format!("{amount:.2} {unit}"))
}

/// Bits a second, from `20mbit` or `1.5 Gbit/s`. The prefixes are those of a size.
pub fn parse_bit_rate(text: &str) -> Result<u64, MessageError> {
    let text = text.to_ascii_lowercase();
    let size = text.strip_suffix("it").or_else(|| text.strip_suffix("it/s"));
    let bits = size.and_then(|size| size.parse::<ByteSize>().ok()).map(|size| size.0);
    bits.filter(|bits| (1000..=10_u64.pow(12)).contains(bits)).ok_or_else(|| msg!("hint-rate-format").into_error())
}

/// A rate as [`parse_bit_rate`] reads it.
pub fn format_bit_rate(bits_per_second: u64) -> String {
    match bits_per_second {
        ..1_000_000 => format!("{} kbit/s", bits_per_second.div_ceil(1000)),
        _ => format!("{:.1} Mbit/s", bits_per_second as f64 / 1e6),
    }
}

/// Units of a length of time, the longest first.
const UNITS_MS: [(char, i64); 4] = [('d', 24 * 3_600_000), ('h', 3_600_000), ('m', 60_000), ('s', 1000)];

/// A length of time in milliseconds, such as `3d4h`, `90m`, `0s` or `-2h`.
pub fn parse_duration_ms(text: &str) -> Result<i64, MessageError> {
    let told = || msg!("hint-duration-format").into_error();
    let (sign, mut rest) = text.strip_prefix('-').map_or((1, text), |rest| (-1, rest));
    let mut sum_ms = 0_i64;
    let mut units = UNITS_MS.iter();
    if rest.is_empty() {
        return Err(told());
    }
    while !rest.is_empty() {
        let end = rest.find(|letter: char| !letter.is_ascii_digit()).ok_or_else(told)?;
        let (number, unit) = rest.split_at(end);
        let letter = unit.chars().next().ok_or_else(told)?;
        // Each unit once, the longest first.
        let (_, unit_ms) = units.find(|(name, _)| *name == letter).ok_or_else(told)?;
        let part_ms = number.parse::<i64>().ok().and_then(|number| number.checked_mul(*unit_ms)).ok_or_else(told)?;
        sum_ms = sum_ms.checked_add(part_ms).ok_or_else(told)?;
        rest = &unit[letter.len_utf8()..];
    }
    Ok(sign * sum_ms)
}

/// A length of time as [`parse_duration_ms`] reads it, in whole seconds.
pub fn format_duration(ms: i64) -> String {
    let mut left_ms = ms.unsigned_abs();
    let mut text = String::new();
    for (unit, unit_ms) in UNITS_MS {
        let count = left_ms / unit_ms.unsigned_abs();
        left_ms %= unit_ms.unsigned_abs();
        if count > 0 {
            text.push_str(&format!("{count}{unit}"));
        }
    }
    match (text.is_empty(), ms < 0) {
        (true, _) => "0s".to_owned(),
        (false, true) => format!("-{text}"),
        (false, false) => text,
    }
}

/// Beijing time to the second: 2026-03-01 09:30:00.
pub fn format_beijing_time(unix_ms: i64) -> String {
    let exact = strongroom_types::UnixMillis(unix_ms).to_string();
    exact.replace('T', " ").chars().take("2026-03-01 09:30:00".len()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_is_in_bits_and_reads_back() {
        for (text, bits) in [("64kbit", 64_000), ("20mbit", 20_000_000), ("1.5 Gbit/s", 1_500_000_000)] {
            assert_eq!([parse_bit_rate(text), parse_bit_rate(&format_bit_rate(bits))], [Ok(bits), Ok(bits)]);
        }
        assert!(["20", "20MB", "20m", "0mbit", "-1mbit"].iter().all(|text| parse_bit_rate(text).is_err()));
    }

    #[test]
    fn sizes_name_their_bytes() {
        assert_eq!(format_size_with_bytes(0), "0 B");
        assert_eq!(format_size_with_bytes(1023), "1023 B");
        assert_eq!(format_size_with_bytes(4 << 20), "4.00 MiB (4194304 B)");
    }
}
