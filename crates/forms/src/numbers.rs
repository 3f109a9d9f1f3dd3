//! Lengths of time and lists of row numbers, as a form prints them.

/// Hours, minutes and seconds.
pub(crate) fn format_duration(ms: u64) -> String {
    format!("{:02}:{:02}:{:02}", ms / 3_600_000, ms / 60_000 % 60, ms / 1000 % 60)
}

/// `1–3、7` for 1, 2, 3 and 7: a label has little room.
pub(crate) fn format_number_ranges(numbers: &[&str]) -> String {
    let numbers: Vec<usize> = numbers.iter().filter_map(|number| number.parse().ok()).collect();
    let range = |run: &[usize]| match run {
        [first, .., last] => format!("{first}–{last}"),
        _ => run[0].to_string(),
    };
    numbers.chunk_by(|before, next| before.checked_add(1) == Some(*next)).map(range).collect::<Vec<_>>().join("、")
}
