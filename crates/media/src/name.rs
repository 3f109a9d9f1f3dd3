//! Times in the names of files. Names also hold serial numbers, which can look like times.

use strongroom_types::UnixMillis;

use crate::stamp;

/// Every time in a name, in Beijing, in the order in which they stand.
pub(crate) fn times(name: &str) -> Vec<UnixMillis> {
    let runs: Vec<&str> = name.split(|letter: char| !letter.is_ascii_digit()).filter(|run| !run.is_empty()).collect();
    let mut times = Vec::new();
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
            times.extend(stamp::in_beijing(&digits[..14]));
        }
    }
    times
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_name_gives_its_times_and_not_its_serial_numbers() {
        let at: strongroom_types::UnixMillis = "2026-01-05T08:30:00+08:00".parse().expect("a time");
        for name in [
            "VID_20260105_083000.mp4",
            "PXL_20260105_083000123.mp4",
            "DSJ20011203_000001_20260105083000.mp4",
            "34020000001320000001_20260105083000.mp4",
            "A123456_00012320260105083000_0001_IMP.MP4",
            "DCAM_0001_654321_20260105_083000_IMP.mp4",
            "2026_0105_083000_001.MP4",
            "录音 2026-01-05 08.30.00.m4a",
            "2026年01月05日08时30分00秒.amr",
        ] {
            assert_eq!(super::times(name), [at], "{name}");
        }
        for name in ["MOV0001.MP4", "20261305083000.mp4", "20260230_083000.mp4", "20260105.mp4", "２０２６", ""] {
            assert_eq!(super::times(name), [], "{name}");
        }
    }
}
