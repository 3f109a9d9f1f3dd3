//! No key of the profile language that nothing reads: a profile is a promise to its agency, and `profile check` alone keeps none.
//!
//! Sources are compared as text. A value counts as read where a file names its field, and also the struct that it is in, or a
//! field that holds such a struct, or a function that gives one: so another thing's field of the same name does not count. Nor do
//! tests, and what only reads a profile's file or shows it.

use std::collections::{BTreeMap, BTreeSet};

use super::Finding;
use crate::SourceFile;

const LANGUAGE: &str = "crates/profile/src";

/// What everything hangs on.
const ROOT: &str = "Profile";

/// What is no use of a profile: reading its file, and showing it to whoever writes it.
const NO_READERS: [&str; 4] = [
    "crates/profile/src/read.rs",
    "crates/profile/src/reader.rs",
    "crates/profile/src/explain.rs",
    "crates/cli/src/commands/profile.rs",
];

/// Where a value is written, and what its reader should know: `profile check` is for that, and refusals quote the sentence.
const CITED: [(&str, &str); 3] = [("Source", "interpreted"), ("Source", "note"), ("", "source")];

/// A field of the profile language.
struct Value<'a> {
    of: &'a str,
    name: &'a str,
    holds: &'a str,
    place: (&'a str, usize),
}

pub(super) fn check(files: &[SourceFile]) -> Vec<Finding> {
    let is_code = |file: &&SourceFile| {
        let is_source = file.path.starts_with("crates/") && file.path.contains("/src/") && file.path.ends_with(".rs");
        is_source && file.file_name() != "tests.rs"
    };
    let mut values: Vec<_> = files
        .iter()
        .filter(is_code)
        .filter(|file| file.path.starts_with(LANGUAGE))
        .flat_map(stored_public_fields)
        .collect();
    let language = profile_struct_names(&values);
    values.retain(|value| language.contains(value.of));
    let readers = files.iter().filter(is_code).filter(|file| !NO_READERS.contains(&file.path.as_str()));
    let readers: Vec<Vec<&str>> = readers.map(|file| tokens(&file.text)).collect();
    let near = names_leading_to_structs(&language, &values, &readers);
    let is_cited =
        |value: &Value<'_>| CITED.iter().any(|(of, name)| *name == value.name && (of.is_empty() || *of == value.of));
    let is_read = |value: &Value<'_>| {
        let is_near = |reader: &Vec<&str>| reader.iter().any(|word| near[value.of].contains(word));
        readers.iter().any(|reader| uses_field(reader, value) && is_near(reader))
    };
    let unread = values.iter().filter(|value| !is_cited(value) && !is_read(value));
    let finding = |value: &Value<'_>| {
        let of = value.of;
        let name = value.name;
        let what = format!(
            "no rule, register or answer reads {of}::{name}: let it take effect, or take its key out of the profiles and of \
             docs/use/profiles.md (whoever reads it also names {of}, what holds it or what gives it)"
        );
        Finding::new(value.place.0, value.place.1, what)
    };
    unread.map(finding).collect()
}

/// The structs that a profile is made of.
fn profile_struct_names<'a>(values: &[Value<'a>]) -> BTreeSet<&'a str> {
    let mut found = BTreeSet::new();
    let mut waiting = vec![ROOT];
    while let Some(of) = waiting.pop() {
        let fields = values.iter().filter(|value| value.of == of);
        if found.insert(of) {
            waiting.extend(fields.flat_map(|value| words(value.holds)));
        }
    }
    found
}

/// For each struct the words by which one comes to it: its name, the fields that hold it, the functions that give it.
fn names_leading_to_structs<'a>(
    language: &BTreeSet<&'a str>,
    values: &[Value<'a>],
    readers: &[Vec<&'a str>],
) -> BTreeMap<&'a str, BTreeSet<&'a str>> {
    let mut near: BTreeMap<_, _> = language.iter().map(|of| (*of, BTreeSet::from([*of]))).collect();
    let holding = values.iter().flat_map(|value| words(value.holds).map(|held| (held, value.name)));
    let giving =
        readers.iter().flat_map(|reader| (0..reader.len()).flat_map(|at| function_return_types(&reader[at..])));
    for (of, by) in holding.chain(giving) {
        if let Some(words) = near.get_mut(of) {
            words.insert(by);
        }
    }
    near
}

/// Where a function begins, each type that it gives, with its name.
fn function_return_types<'a>(code: &[&'a str]) -> Vec<(&'a str, &'a str)> {
    let ["fn", name, signature @ ..] = code else { return Vec::new() };
    let signature = signature.iter().take_while(|word| !["{", ";"].contains(*word)).copied().collect::<Vec<_>>();
    let arrow = signature.windows(2).position(|signs| signs == ["-", ">"]).unwrap_or(signature.len());
    signature[arrow..].iter().map(|given| (*given, *name)).collect()
}

/// The public fields of a file's public structs that are stored.
fn stored_public_fields(file: &SourceFile) -> Vec<Value<'_>> {
    let mut found = Vec::new();
    let mut of = None;
    for (line, text) in file.text.lines().enumerate() {
        if let Some(name) = text.strip_prefix("pub struct ").and_then(|rest| rest.strip_suffix(" {")) {
            of = Some(name);
        } else if text == "}" {
            of = None;
        } else if let Some((of, (name, holds))) =
            of.zip(text.strip_prefix("    pub ").and_then(|field| field.split_once(": ")))
        {
            found.push(Value { of, name, holds, place: (&file.path, line + 1) });
        }
    }
    found
}

/// `.name` that is no call, or `name` where the struct is taken apart or put together.
fn uses_field(reader: &[&str], value: &Value<'_>) -> bool {
    let is_access = |window: &[&str]| window[0] == "." && window[1] == value.name && window[2] != "(";
    let is_taken_apart = |at: usize| {
        let is_defined = at > 0 && reader[at - 1] == "struct";
        let inside = reader[at..].strip_prefix(&[value.of, "{"]).filter(|_| !is_defined).unwrap_or_default();
        inside.iter().take_while(|word| **word != "}").any(|word| *word == value.name)
    };
    reader.windows(3).any(is_access) || (0..reader.len()).any(is_taken_apart)
}

/// Words and signs of the code, without comments, texts and the tests at its end.
fn tokens(text: &str) -> Vec<&str> {
    let code = text.split("\n#[cfg(test)]\nmod ").next().unwrap_or_default();
    let code = code.lines().map(|line| line.split("//").next().unwrap_or_default());
    let mut tokens = Vec::new();
    for line in code {
        // What stands in quotation marks is none: a field in a text is nobody's reading.
        for part in line.split('"').step_by(2) {
            let mut rest = part;
            while let Some(first) = rest.chars().next() {
                let end =
                    rest.find(|letter: char| !is_word_character(letter)).unwrap_or(rest.len()).max(first.len_utf8());
                if !first.is_whitespace() {
                    tokens.push(&rest[..end]);
                }
                rest = &rest[end..];
            }
        }
    }
    tokens
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !is_word_character(letter)).filter(|word| !word.is_empty())
}

fn is_word_character(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

#[cfg(test)]
mod tests {
    use super::*;

    const PARTS: &str = "pub struct Profile {\n    pub devices: Option<Devices>,\n}\n\npub struct Devices {\n    \
        pub internet: bool,\n    pub source: Source,\n}\n";

    #[test]
    fn a_key_is_read_where_its_field_and_what_holds_it_are_named() {
        for (reader, expected) in [
            ("fn a(p: &Profile) -> bool { p.devices.as_ref().is_some_and(|d| d.internet) }", 0),
            ("fn a(p: &Profile) { let Devices { internet, .. } = p.devices; }", 0),
            ("fn a(p: &Profile) { p.devices.is_some() }", 1),
            ("fn a(p: &Profile) { p.devices.internet() }", 1),
            ("fn a(p: &Profile) { p.devices; } // .internet", 1),
            ("fn a(p: &Profile) { p.devices; say(\"a.internet b\") }", 1),
            ("fn a(p: &Profile) { p.devices; }\n#[cfg(test)]\nmod tests { p.devices.internet }", 1),
            ("fn a(modem: Modem) { modem.internet }", 2),
            ("fn of(p: &Profile) -> Option<&Devices> { p.devices }\nfn a() { of(p).internet }", 0),
            ("", 2),
        ] {
            let files = [
                SourceFile::new("crates/profile/src/parts.rs", PARTS),
                SourceFile::new("crates/custody/src/field/device.rs", reader),
                SourceFile::new("crates/profile/src/explain.rs", "p.devices.internet Devices"),
                SourceFile::new("crates/cli/src/commands/profile.rs", "p.devices.internet Devices"),
                SourceFile::new("crates/custody/tests/rules/profiles.rs", "p.devices.internet Devices"),
            ];
            let found: Vec<_> = check(&files).into_iter().map(|finding| (finding.line, finding.what)).collect();
            assert_eq!(found.len(), expected, "{reader}: {found:?}");
            assert!(found.iter().all(|(line, what)| what.contains("Devices::internet") == (*line == 6)), "{found:?}");
        }
    }
}
