//! The texts in the sources of this repository, for the tests that compare them with their Chinese.

use std::fs;
use std::path::{Path, PathBuf};

/// A string as the code has it.
pub(super) struct Literal {
    /// Where it stands, as an editor takes it.
    pub(super) place: String,
    /// What stands before it on its line.
    pub(super) before: String,
    /// The text, with `{}` for every value.
    pub(super) text: String,
}

/// The folder with a crate's sources.
pub(super) fn crate_source_folder(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(name).join("src")
}

/// Every string of one file, without those of its tests.
pub(super) fn read_string_literals(file: &Path) -> Vec<Literal> {
    let code = fs::read_to_string(file).expect("a source");
    let code = code.split("\n#[cfg(test)]\nmod ").next().unwrap_or_default();
    let mut found = Vec::new();
    let mut at = 0;
    let mut line = 1;
    while let Some(letter) = code[at..].chars().next() {
        let rest = &code[at..];
        let long = match letter {
            '/' if rest.starts_with("//") => rest.find('\n').unwrap_or(rest.len()),
            '\'' => char_literal_length(rest),
            '"' => {
                let (text, long) = parse_string_literal(rest);
                let place = format!("{}:{line}", file.display());
                let before = code[..at].trim_end().lines().next_back().unwrap_or_default().to_owned();
                found.push(Literal { place, before, text: blank_out_placeholders(&text) });
                long
            }
            _ => letter.len_utf8(),
        };
        line += code[at..at + long].matches('\n').count();
        at += long;
    }
    found
}

/// The length of a quoted letter such as `'"'`; of a lifetime only its quote.
fn char_literal_length(rest: &str) -> usize {
    let letters: Vec<char> = rest.chars().take(4).collect();
    match letters.as_slice() {
        ['\'', '\\', _, '\''] => 4,
        ['\'', letter, '\'', ..] => 2 + letter.len_utf8(),
        _ => 1,
    }
}

/// The text that begins with the quote at the start, and its length in the code.
fn parse_string_literal(rest: &str) -> (String, usize) {
    let mut text = String::new();
    let mut letters = rest.char_indices().skip(1).peekable();
    while let Some((at, letter)) = letters.next() {
        match letter {
            '"' => return (text, at + 1),
            '\\' => match letters.next() {
                Some((_, '\n')) => while letters.next_if(|(_, letter)| letter.is_whitespace()).is_some() {},
                Some((_, 'n')) => text.push('\n'),
                Some((_, letter)) => text.push(letter),
                None => {}
            },
            letter => text.push(letter),
        }
    }
    (text, rest.len())
}

fn blank_out_placeholders(text: &str) -> String {
    let mut template = String::new();
    let mut depth = 0_u32;
    for letter in text.replace("{{", "\u{1}").replace("}}", "\u{2}").chars() {
        match letter {
            '{' => {
                depth += 1;
                template.push_str("{}");
            }
            '}' => depth = depth.saturating_sub(1),
            '\u{1}' => template.push('{'),
            '\u{2}' => template.push('}'),
            letter if depth == 0 => template.push(letter),
            _ => {}
        }
    }
    template
}
