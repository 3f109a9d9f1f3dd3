//! Times in the names of files. Names also hold serial numbers, which can look like times.

use strongroom_types::UnixMillis;

use crate::stamp::{self, CHINA_MS};

/// Before milliseconds since 1970: WeChat's names of what it films, and of what it saves from a chat.
const FILMED: [&str; 1] = ["wx_camera_"];
const SAVED: [&str; 2] = ["mmexport", "microMsg."];

/// Every time of recording in a name, in the order in which they stand. It is in Beijing unless the name says otherwise.
pub(crate) fn times_in_name(name: &str) -> Vec<UnixMillis> {
    let runs: Vec<&str> = name.split(|letter: char| !letter.is_ascii_digit()).filter(|run| !run.is_empty()).collect();
    let mut times = Vec::from_iter(unix_millis_after_prefix(name, &FILMED));
    let start_of = |run: &str| run.as_ptr().addr() - name.as_ptr().addr();
    for at in 0..runs.len() {
        let widths: Vec<_> = runs[at..].iter().take(6).map(|run| run.len()).collect();
        let joined = |count: usize| runs[at..at + count].concat();
        let digits = match widths[..] {
            [4, 2, 2, 2, 2, 2] => joined(6),
            [4, 2, 2, 6, ..] | [8, 2, 2, 2, ..] => joined(4),
            [8, 6 | 9, ..] | [4, 4, 6, ..] => runs[at..].iter().take(3).copied().collect(),
            // With milliseconds behind it, or with an officer's number before it.
            [14 | 17, ..] => joined(1),
            [width @ 18..=24, ..] => runs[at][width - 14..].to_owned(),
            _ => continue,
        };
        // A clock that was never set begins in 2000. No camera recorded in the years after, but serial numbers name them.
        if matches!(digits[..4].parse::<u16>(), Ok(2000 | 2010..=2099)) {
            let (before, rest) = name.split_at(start_of(runs[at]));
            let shift_ms = CHINA_MS - utc_offset_ms(before, rest).unwrap_or(CHINA_MS);
            times.extend(stamp::parse_beijing(&digits[..14]).map(|at| at.plus_ms(shift_ms)));
        }
    }
    times
}

/// When an app saved the file, which may be long after it was recorded.
pub(crate) fn app_save_time(name: &str) -> Option<UnixMillis> {
    unix_millis_after_prefix(name, &SAVED)
}

/// Whether a time in it ends in `Z`. Some recorders put that behind their local time too.
pub(crate) fn claims_utc(name: &str) -> bool {
    name.match_indices('Z').any(|(at, _)| ends_with_iso_time(&name.as_bytes()[..at]))
}

/// Whether it ends like `20260105T083000`. Serial numbers also have letters behind digits, but not this form.
fn ends_with_iso_time(text: &[u8]) -> bool {
    let digits = text.iter().rev().filter(|byte| !b"-_:.".contains(byte)).take_while(|byte| byte.is_ascii_digit());
    let is_time = matches!(digits.count(), 6 | 9) && text.last().is_some_and(u8::is_ascii_digit);
    is_time && text.iter().rfind(|byte| byte.is_ascii_alphabetic()) == Some(&b'T')
}

/// How far ahead of UTC the time is with which `rest` begins, where the name says so. Pixel phones name films in UTC.
fn utc_offset_ms(before: &str, rest: &str) -> Option<i64> {
    if before.ends_with("PXL_") {
        return Some(0);
    }
    let (time, zone) = rest.split_at(rest.find(['Z', '+']).filter(|at| *at <= "2026-01-05T08-30-00.000".len())?);
    let digits = zone.strip_prefix('+').map_or(Some("0000"), |digits| digits.get(..4));
    let number = digits?.parse::<u16>().ok().filter(|number| *number <= 1400 && ends_with_iso_time(time.as_bytes()))?;
    Some(i64::from(number / 100 * 60 + number % 100) * 60_000)
}

fn unix_millis_after_prefix(name: &str, prefixes: &[&str]) -> Option<UnixMillis> {
    let (_, rest) = prefixes.iter().find_map(|prefix| name.split_once(prefix))?;
    let digits = rest.split(|letter: char| !letter.is_ascii_digit()).next().filter(|digits| digits.len() == 13)?;
    digits.parse().ok().map(UnixMillis)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_name_gives_its_times_and_not_its_serial_numbers() {
        let at: strongroom_types::UnixMillis = "2026-01-05T08:30:00+08:00".parse().expect("a time");
        for name in [
            "VID_20260105_083000.mp4",
            "PXL_20260105_003000123.mp4",
            "VID_20260105_083000123.mp4",
            "wx_camera_1767573000000.mp4",
            "cam1_20260105T003000Z.mp4",
            "2026-01-05T09-30-00+0900.mkv",
            "20260105083000Z1.mp4",
            "20260105T083000_Z.mp4",
            "DSJ20011203_000001_20260105083000.mp4",
            "34020000001320000001_20260105083000.mp4",
            "A123456_00012320260105083000_0001_IMP.MP4",
            "DCAM_0001_654321_20260105_083000_IMP.mp4",
            "2026_0105_083000_001.MP4",
            "录音 2026-01-05 08.30.00.m4a",
            "2026年01月05日08时30分00秒.amr",
        ] {
            assert_eq!(super::times_in_name(name), [at], "{name}");
        }
        for name in [
            "MOV0001.MP4",
            "mmexport1767573000000.mp4",
            "20261305083000.mp4",
            "20260230_083000.mp4",
            "20260105.mp4",
            "２０２６",
            "",
        ] {
            assert_eq!(super::times_in_name(name), [], "{name}");
        }
    }
}
