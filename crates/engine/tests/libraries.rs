//! What `apply` asks of the toolchain and of libraries gives the same answers as in every release.
//!
//! Replicas of two builds would otherwise come to different rows. `docs/dev/releases.md` says where each table is used.

use std::{fmt::Write as _, fs, path::Path};

use strongroom_types::{UnixMillis, unicode};
use toml::de::DeTable;

#[track_caller]
fn assert_unchanged(table: &str, answers: &str, released: &str) {
    assert!(!answers.is_empty());
    assert_eq!(
        &blake3::hash(answers.as_bytes()).to_hex()[..16],
        released,
        "an update has changed {table}, which `apply` depends on. Undo the update, or keep the old behaviour for the \
         released rules and give the new one a new rules version. Do not just replace this digest."
    );
}

fn every_char() -> impl Iterator<Item = char> {
    '\0'..=char::MAX
}

fn chars_matching(are: impl Fn(char) -> bool) -> String {
    every_char().filter(|letter| are(*letter)).collect()
}

#[test]
fn the_same_characters_are_white_space() {
    let trimmed = chars_matching(|letter| letter.encode_utf8(&mut [0; 4]).trim().is_empty());
    assert_unchanged("Unicode's white space", &(chars_matching(char::is_whitespace) + &trimmed), "90c1d71f0b5f81b4");
}

#[test]
fn the_same_characters_are_controls() {
    assert_unchanged("Unicode's control characters", &chars_matching(char::is_control), "f15524a858e63aa1");
}

#[test]
fn the_same_characters_are_letters_or_digits() {
    assert_unchanged("Unicode's letters and digits", &chars_matching(unicode::is_alphanumeric), "ec3576bc3f6cee91");
    assert_unchanged("Unicode's digits", &chars_matching(unicode::is_numeric), "adc54f065668336c");
}

#[test]
fn every_character_has_the_same_upper_case() {
    assert_unchanged("Unicode's upper case", &unicode::to_uppercase(&chars_matching(|_| true)), "0f6be5e707a2bdae");
}

/// Recorded refusals quote what was typed with `{:?}`, which escapes what Unicode has not assigned yet.
#[test]
fn every_character_is_quoted_the_same() {
    assert_unchanged("the escapes of `{:?}`", &unicode::quote(&chars_matching(|_| true)), "4981c5f934ac0920");
}

#[test]
fn the_rules_ask_the_standard_library_nothing_that_a_new_unicode_changes() {
    let crates = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut open = Vec::from(
        ["types", "profile", "record", "custody", "topology", "machine"].map(|name| crates.join(name).join("src")),
    );
    let methods = [
        "is_alphanumeric",
        "is_alphabetic",
        "is_numeric",
        "is_uppercase",
        "is_lowercase",
        "to_uppercase",
        "to_lowercase",
    ];
    while let Some(path) = open.pop() {
        if path.is_dir() {
            open.extend(fs::read_dir(&path).expect("lists").map(|entry| entry.expect("an entry").path()));
        } else if path.extension().is_some_and(|ending| ending == "rs") && !path.ends_with("types/src/unicode.rs") {
            let source = fs::read_to_string(&path).expect("reads");
            for call in methods.iter().flat_map(|name| [format!(".{name}("), format!("char::{name}")]) {
                assert!(!source.contains(&call), "{} has `{call}`: use `types::unicode`", path.display());
            }
        }
    }
}

#[test]
fn instants_are_written_and_months_are_added_the_same() {
    const DAY_MS: i64 = 86_400_000;
    // Every day from 1970 to 2106 at another time, and both sides of the ends of the calendar.
    let days = (0..50_000).map(|day| day * (DAY_MS + 1_001));
    let ends = [-377_705_023_201_000, 253_402_207_200_000].into_iter().flat_map(|end| [end - 1, end, end + 1_000]);
    let mut answers = String::new();
    for at in days.chain(ends).chain([i64::MIN, -1, i64::MAX]).map(UnixMillis) {
        let floors = [1, 6, 1_200].map(|months| at.plus_months_rounded_up(months).0);
        writeln!(answers, "{at} {floors:?}").expect("a string grows");
    }
    assert_unchanged("jiff's calendar", &answers, "a92503124e4c94ba");
}

/// Where TOML 1.0 and 1.1 differ, and where parsers do.
const TOML: [&str; 24] = [
    "a = { b = 1, }",
    "a = {\nb = 1\n}",
    "a = \"\\e\"",
    "a = \"\\x41\"",
    "a = \"\\uD800\"",
    "a = \"\\U0001F600\"",
    "a = 09:30",
    "a = 2026-03-01 09:30Z",
    "a = 2026-02-30",
    "a = \"\"\"\r\nb\\\r\n  c\r\nd\"\"\"\"",
    "a = '''\nb\r\n'''''",
    "\u{feff}a = 1",
    "a = 1\rb = 2",
    "a = 01",
    "a = +1_000",
    "a = 0x_1",
    "a = 0xFF",
    "a = 9223372036854775808",
    "a = [1, 'b', ]",
    "a = 1\na = 2",
    "a.b = 1\n[a]",
    "[a.b]\n[a]\nc = 1",
    "a = []\n[[a]]",
    "b = 1\n\"\" = 2\na = 3",
];

#[test]
fn the_same_texts_are_toml_and_say_the_same() {
    let is_toml = |text: &str| DeTable::parse_recoverable(text).1.is_empty();
    let mut answers = String::new();
    let nested = [60, 100].map(|depth| format!("a = {}{}", "[".repeat(depth), "]".repeat(depth)));
    for text in TOML.into_iter().chain(nested.iter().map(String::as_str)) {
        let values = text.parse::<toml::Table>().ok().map(|table| serde_json::to_string(&table).expect("is JSON"));
        writeln!(answers, "{} {values:?}", is_toml(text)).expect("a string grows");
    }
    answers += &chars_matching(|letter| is_toml(&format!("{letter} = 1")));
    // Beyond ASCII, one text shows that every character may stand in a string or a comment.
    let beyond = chars_matching(|letter| !letter.is_ascii());
    for content in ('\0'..='\x7f').map(String::from).chain([beyond]) {
        let texts = [format!("a = \"{content}\""), format!("a = '{content}'"), format!("#{content}")];
        writeln!(answers, "{:?}", texts.map(|text| is_toml(&text))).expect("a string grows");
    }
    assert_unchanged("the TOML that a profile may be written in", &answers, "f2f7cfda93f813a4");
}

/// The refusal of a proposed profile is recorded with every mistake, also those that the parser finds after the first.
#[test]
fn broken_toml_has_the_same_mistakes() {
    let pieces = ["{", "}", "[", "]", "=", ",", "a", "\n"];
    let mut texts = vec!["v=".to_owned()];
    for _ in 0..5 {
        texts = texts.iter().flat_map(|text| pieces.map(|piece| format!("{text}{piece}"))).collect();
    }
    let mut answers = String::new();
    for text in texts {
        for mistake in DeTable::parse_recoverable(&text).1 {
            writeln!(answers, "{:?} {}", mistake.span(), mistake.message()).expect("a string grows");
        }
    }
    assert_unchanged("the mistakes that are found in broken TOML", &answers, "2caac20b10a2da52");
}
