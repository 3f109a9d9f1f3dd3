//! Whether what is said to people who read Chinese is Chinese throughout.

/// The first English word in a text. Names with capitals or digits, paths, what stands in backticks or quotes, options and
/// commands are none, and neither is what the test itself has named, with a space between.
#[must_use]
pub fn find_first_english_word(text: &str, names: &str) -> Option<String> {
    let prose: String = text.split('`').step_by(2).collect::<Vec<_>>().join(" ");
    prose.lines().find_map(|line| {
        let line = line.split("strongroom ").next().unwrap_or_default();
        let unquoted = line.split('“').map(|part| part.split_once('”').map_or(part, |(_, after)| after));
        let line: String = unquoted.collect::<Vec<_>>().join(" ");
        let is_in_word = |letter: char| letter.is_ascii_alphanumeric() || "-_./@:#%+…".contains(letter);
        let mut words = line.split(|letter: char| !is_in_word(letter)).map(|word| word.trim_end_matches([':', '.']));
        let is_english = |word: &str| {
            let is_lower = word.chars().all(|letter| letter.is_ascii_lowercase() || "-_".contains(letter));
            let is_name = UNITS.contains(&word) || names.split(' ').any(|name| name == word);
            let is_short_id = word.len() == 8 && word.chars().all(|letter| letter.is_ascii_hexdigit());
            is_lower && word.len() > 1 && !word.starts_with('-') && !is_name && !is_short_id
        };
        // What follows an option is to be typed too.
        let mut before = "";
        words
            .find(|word| !std::mem::replace(&mut before, word).starts_with("--") && is_english(word))
            .map(str::to_owned)
    })
}

/// Units that are written like this in Chinese too.
const UNITS: [&str; 2] = ["ms", "km"];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_english_word_is_found_and_names_are_none() {
        for (text, expected) in [
            ("只能查阅draw，没有记录", Some("draw")),
            ("需要 1 more node：现有", Some("more")),
            ("尚缺 approval by head", Some("approval")),
            ("保存至 never", Some("never")),
            ("申请 REQ-1 由 li 批准：`strongroom request show`，缺 letter_no", Some("letter_no")),
            (
                "资料 0101ab… 在 fadecafe，来自 D1，见 a/b.mp4 和 dev@1，原因“rain”，共 4 MiB；--output json 给出全部",
                None,
            ),
        ] {
            assert_eq!(find_first_english_word(text, "li wang").as_deref(), expected, "{text}");
        }
    }
}
