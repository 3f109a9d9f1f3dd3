//! The rooms of custody: `lib.rs` lists its modules in order, and each uses only those before it. And no two tables have one number.

use std::collections::{BTreeMap, BTreeSet};

use super::Finding;
use crate::SourceFile;

const HOUSE: &str = "crates/custody/src/";

pub(super) fn check(files: &[SourceFile]) -> Vec<Finding> {
    let in_house = files.iter().filter_map(|file| Some((file, file.path.strip_prefix(HOUSE)?.strip_suffix(".rs")?)));
    let house = in_house.clone().find(|(_, path)| *path == "lib").map_or("", |(house, _)| house.text.as_str());
    let rooms: Vec<&str> = house.lines().filter_map(|line| line.strip_prefix("pub mod ")?.strip_suffix(';')).collect();
    let floor_of = |room: &str| rooms.iter().position(|other| *other == room);
    let mut findings = Vec::new();
    for (file, path) in in_house {
        let Some(own) = floor_of(path.split('/').next().unwrap_or(path)) else { continue };
        for used in used(&file.text).into_iter().filter(|used| floor_of(used) > Some(own)) {
            findings.push(Finding::new(&file.path, 0, format!("{} uses {used}, which stands on it", rooms[own])));
        }
    }
    findings.extend(same_numbers(files));
    findings
}

/// Tables are known by their numbers in what is stored; each stands beside its rows.
fn same_numbers(files: &[SourceFile]) -> Vec<Finding> {
    let (mut seen, mut findings) = (BTreeMap::new(), Vec::new());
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

/// What follows `crate::`, also in braces. Tests may use what they like, and so may comments.
fn used(text: &str) -> BTreeSet<String> {
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or(text);
    let code: String = code.lines().map(|line| line.split("//").next().unwrap_or(line)).collect::<Vec<_>>().join("\n");
    let mut found = BTreeSet::new();
    for rest in code.split("crate::").skip(1) {
        let Some(inner) = rest.strip_prefix('{') else {
            found.insert(word(rest));
            continue;
        };
        let mut depth = 0;
        let mut begins = true;
        for (position, letter) in inner.char_indices() {
            match letter {
                '{' => depth += 1,
                '}' if depth == 0 => break,
                '}' => depth -= 1,
                ',' if depth == 0 => begins = true,
                _ if begins && letter.is_alphabetic() => {
                    found.insert(word(&inner[position..]));
                    begins = false;
                }
                _ => (),
            }
        }
    }
    found
}

fn word(text: &str) -> String {
    text.chars().take_while(|letter| letter.is_alphanumeric() || *letter == '_').collect()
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
            let file = SourceFile::new(&format!("{HOUSE}{path}"), text);
            assert_eq!(check(&[house_of(&house), file]).len(), expected, "{path} {text:?}");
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

    fn house_of(house: &SourceFile) -> SourceFile {
        SourceFile::new(&house.path, &house.text)
    }
}
