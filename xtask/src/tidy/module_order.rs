//! Modules in order: a crate's `lib.rs` lists its modules, and each uses only those before it. And no two tables have one number.

use std::collections::{BTreeMap, BTreeSet};

use super::Finding;
use crate::SourceFile;

/// The files whose `mod` lines are such an order: the roots of crates, or modules further in.
const ORDERED: &[&str] = &[
    "crates/custody/src/lib.rs",
    "crates/custody/src/field.rs",
    "crates/console/src/lib.rs",
    "crates/console/src/screens.rs",
    "crates/console/src/screens/player.rs",
];

pub(super) fn check(files: &[SourceFile]) -> Vec<Finding> {
    let parents = files.iter().filter(|file| ORDERED.contains(&file.path.as_str()));
    parents.flat_map(|parent| find_order_violations(files, parent)).chain(find_duplicate_table_numbers(files)).collect()
}

fn find_order_violations(files: &[SourceFile], parent: &SourceFile) -> Vec<Finding> {
    let Some((folder, above)) = module_of(&parent.path) else { return Vec::new() };
    let order: Vec<&str> = parent.text.lines().filter_map(declared_module_name).collect();
    let place_of = |path: &[&str]| {
        let name = path.strip_prefix(above.as_slice())?.first()?;
        order.iter().position(|listed| listed == name)
    };
    let mut findings = Vec::new();
    for file in files {
        let Some((_, module)) = module_of(&file.path).filter(|(own, _)| *own == folder) else { continue };
        let Some(own) = place_of(&module) else { continue };
        let places: BTreeSet<_> =
            used_crate_paths(&file.text, &module).iter().filter_map(|path| place_of(path)).collect();
        for later in places.range(own + 1..) {
            let message = format!("{} uses {}, which stands on it", order[own], order[*later]);
            findings.push(Finding::new(&file.path, 0, message));
        }
    }
    findings
}

/// Tables are known by their numbers in what is stored; each stands beside its rows.
fn find_duplicate_table_numbers(files: &[SourceFile]) -> Vec<Finding> {
    let mut seen = BTreeMap::new();
    let mut findings = Vec::new();
    // The console stores nothing: its tables are those of pages.
    let storing = files.iter().filter(|file| !file.path.starts_with("crates/console/"));
    for file in storing.filter(|file| file.path.starts_with("crates/") && file.path.contains("/src/")) {
        let shipped = file.text.split("#[cfg(test)]\nmod tests {").next().unwrap_or(&file.text);
        for declared in shipped.split("= Table::new(").skip(1).chain(shipped.split("=\n    Table::new(").skip(1)) {
            let number: String = declared.chars().take_while(char::is_ascii_digit).collect();
            if let Some(other) = seen.insert(number.clone(), &file.path) {
                findings.push(Finding::new(&file.path, 0, format!("table {number} is also in {other}")));
            }
        }
    }
    findings
}

/// The folder of a file's crate, and the path of its module there.
fn module_of(path: &str) -> Option<(&str, Vec<&str>)> {
    let (folder, module) = path.strip_suffix(".rs")?.split_once("/src/")?;
    Some((folder, if module == "lib" { Vec::new() } else { module.split('/').collect() }))
}

/// The name in a line such as `pub mod item;`.
fn declared_module_name(line: &str) -> Option<&str> {
    let (visibility, name) = line.strip_suffix(';')?.split_once("mod ")?;
    (visibility.is_empty() || visibility.starts_with("pub")).then_some(name)
}

/// The paths that begin with `crate::` or `super::`, also in braces, each from the crate's root. Tests may use what they like,
/// and so may comments.
fn used_crate_paths<'a>(text: &'a str, module: &[&'a str]) -> Vec<Vec<&'a str>> {
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or(text);
    let is_in_word = |letter: char| letter.is_alphanumeric() || letter == '_';
    let mut found = Vec::new();
    let mut path = None::<Vec<&str>>;
    let mut braces = Vec::new();
    for line in code.lines().map(|line| line.split("//").next().unwrap_or(line)) {
        for piece in line.split_inclusive(|letter| !is_in_word(letter)) {
            let word = piece.trim_end_matches(|letter| !is_in_word(letter));
            match (word, &mut path) {
                ("crate", None) => path = Some(Vec::new()),
                ("super", None) => path = module.split_last().map(|(_, above)| above.to_vec()),
                ("super", Some(path)) => path.truncate(path.len().saturating_sub(1)),
                ("", _) | (_, None) => (),
                (_, Some(path)) => path.push(word),
            }
            match &piece[word.len()..] {
                ":" => (),
                "" | " " if !braces.is_empty() => (),
                "{" if word.is_empty() => braces.extend(path.clone()),
                mark => {
                    if mark == "}" {
                        braces.pop();
                    }
                    found.extend(std::mem::replace(&mut path, braces.last().cloned()));
                }
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_uses_a_room_that_stands_on_it_is_found() {
        let house = SourceFile::new("crates/custody/src/lib.rs", "pub mod base;\n\npub mod item;\n\npub mod apply;\n");
        for (path, text, expected) in [
            ("item/row.rs", "use crate::{\n    base::{act::Act, clock},\n    item,\n};\n", 0),
            ("item.rs", "use crate::{base::{act::Act}, apply::{Applied}};\n", 1),
            ("base/clock.rs", "fn f() { crate::item::read() }\n", 1),
            (
                "base/clock.rs",
                "/// As [`crate::item`] has it.\nfn f() {}\n#[cfg(test)]\nmod tests {\n use crate::item;\n}\n",
                0,
            ),
            ("apply.rs", "use crate::{base, item};\n", 0),
        ] {
            let file = SourceFile::new(&format!("crates/custody/src/{path}"), text);
            assert_eq!(check(&[clone_source_file(&house), file]).len(), expected, "{path} {text:?}");
        }
    }

    #[test]
    fn the_console_and_its_screens_are_held_to_their_order() {
        for (path, text, expected) in [
            ("console/src/visit.rs", "use crate::route::Route;\n", Some("visit uses route")),
            ("console/src/visit.rs", "use super::{\n    screens,\n};\n", Some("visit uses screens")),
            ("console/src/screens/unit.rs", "fn f() { crate::route::all() }\n", Some("screens uses route")),
            ("console/src/screens/unit.rs", "fn f() { super::people::roles() }\n", Some("unit uses people")),
            ("console/src/screens/unit.rs", "use crate::{visit, screens::{self, people}};\n", Some("unit uses people")),
            ("console/src/screens/unit/end.rs", "use super::super::people as p;\n", Some("unit uses people")),
            ("console/src/screens/unit/end.rs", "use super::people;\n", None),
            ("console/src/screens/people.rs", "use super::unit;\nuse crate::visit::{Visit, route};\n", None),
            ("console/src/visit.rs", "pub(crate) fn route() {}\npub(super) fn screens() {}\n", None),
            ("node/src/visit.rs", "use crate::route;\n", None),
        ] {
            let findings = check(&[
                SourceFile::new(
                    "crates/console/src/lib.rs",
                    "mod visit;\n\npub(crate) mod screens;\n\npub mod route;\n",
                ),
                SourceFile::new("crates/console/src/screens.rs", "mod unit;\n\nmod people;\n"),
                SourceFile::new(&format!("crates/{path}"), text),
            ]);
            let finding = |uses| Finding::new(&format!("crates/{path}"), 0, format!("{uses}, which stands on it"));
            assert_eq!(findings, Vec::from_iter(expected.map(finding)), "{path} {text:?}");
        }
    }

    #[test]
    fn two_tables_of_one_number_are_found() {
        let of = |path: &str, number| {
            let text = format!("pub const A: Table<(), u64> = Table::new({number}, \"a\");\n");
            SourceFile::new(&format!("crates/{path}"), &text)
        };
        assert_eq!(check(&[of("custody/src/item.rs", 1), of("engine/src/machine.rs", 2)]), []);
        assert_eq!(check(&[of("custody/src/item.rs", 1), of("engine/src/machine.rs", 1)]).len(), 1);
    }

    fn clone_source_file(house: &SourceFile) -> SourceFile {
        SourceFile::new(&house.path, &house.text)
    }
}
