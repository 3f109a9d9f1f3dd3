//! The texts in the sources of this repository, for the tests that compare them with their Chinese.

use std::fs;
use std::path::{Path, PathBuf};

/// A string as the code has it.
pub(super) struct Literal {
    /// Where it stands, as an editor takes it.
    pub(super) place: String,
    /// The calls, macros and blocks that it stands in, the outermost first.
    pub(super) within: Vec<String>,
    /// What stands before it on its line.
    pub(super) before: String,
    /// The text, with `{}` for every value.
    pub(super) text: String,
}

/// Every string of a crate, without those of its tests.
pub(super) fn literals(name: &str) -> Vec<Literal> {
    let mut files = files(&folder_of(name));
    files.sort();
    files.iter().flat_map(|file| literals_of(file)).collect()
}

/// The folder with a crate's sources.
pub(super) fn folder_of(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(name).join("src")
}

fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).expect("a folder of sources");
    let paths = entries.map(|entry| entry.expect("an entry").path());
    let is_test = |path: &Path| path.file_stem().is_some_and(|name| name == "tests" || name == "testing");
    let inside = |path: PathBuf| match path.is_dir() {
        _ if is_test(&path) => Vec::new(),
        true => files(&path),
        false => Vec::from_iter(path.extension().is_some_and(|ending| ending == "rs").then_some(path)),
    };
    paths.flat_map(inside).collect()
}

/// Every string of one file, without those of its tests.
pub(super) fn literals_of(file: &Path) -> Vec<Literal> {
    let code = fs::read_to_string(file).expect("a source");
    let code = code.split("\n#[cfg(test)]\nmod ").next().unwrap_or_default();
    let (mut found, mut within, mut at, mut line) = (Vec::new(), Vec::new(), 0, 1);
    while let Some(letter) = code[at..].chars().next() {
        let rest = &code[at..];
        let long = match letter {
            '/' if rest.starts_with("//") => rest.find('\n').unwrap_or(rest.len()),
            '\'' => quoted_letter(rest),
            '"' => {
                let (text, long) = text_of(rest);
                let place = format!("{}:{line}", file.display());
                let before = code[..at].trim_end().lines().next_back().unwrap_or_default().to_owned();
                found.push(Literal { place, within: within.clone(), before, text: template(&text) });
                long
            }
            '(' | '[' | '{' => {
                within.push(name_before(&code[..at]).to_owned());
                1
            }
            ')' | ']' | '}' => {
                within.pop();
                1
            }
            _ => letter.len_utf8(),
        };
        line += code[at..at + long].matches('\n').count();
        at += long;
    }
    found
}

/// The length of a quoted letter such as `'"'`; of a lifetime only its quote.
fn quoted_letter(rest: &str) -> usize {
    let letters: Vec<char> = rest.chars().take(4).collect();
    match letters.as_slice() {
        ['\'', '\\', _, '\''] => 4,
        ['\'', letter, '\'', ..] => 2 + letter.len_utf8(),
        _ => 1,
    }
}

/// The text that begins with the quote at the start, and its length in the code.
fn text_of(rest: &str) -> (String, usize) {
    let (mut text, mut letters) = (String::new(), rest.char_indices().skip(1).peekable());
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

fn template(text: &str) -> String {
    let (mut template, mut depth) = (String::new(), 0_u32);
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

/// The name of the function or variable before a bracket.
fn name_before(code: &str) -> &str {
    let code = code.trim_end_matches([' ', '\n', '&']);
    let statement = &code[code.rfind("\n\n").unwrap_or(0).max(code.rfind("let ").unwrap_or(0))..];
    let is_table = ["let heads", "let columns", "let facts"].iter().any(|start| statement.starts_with(start));
    if code.ends_with('=') && (is_table || statement.contains(": [&str; ")) {
        return "heads";
    }
    let is_name = |letter: char| letter.is_alphanumeric() || matches!(letter, '_' | ':' | '!');
    &code[code.trim_end_matches(is_name).len()..]
}
