//! Every table says whether it keeps footage and whether it holds a decision. A doubt once went with its film, and a restore
//! revived a correction, because nobody had asked that of their tables.

use std::{collections::BTreeSet, fs, path::Path};

/// No table has these. `docs/formats/rows.md` says which can still be shared by subtables.
const FREE_NUMBERS: [u8; 10] = [0, 12, 15, 44, 117, 118, 168, 169, 229, 255];

/// The arguments of each table's declaration below a folder.
fn declarations(folder: &Path) -> Vec<String> {
    let (mut open, mut found) = (vec![folder.to_owned()], Vec::new());
    while let Some(path) = open.pop() {
        if path.is_dir() {
            open.extend(fs::read_dir(path).expect("a folder").map(|entry| entry.expect("reads").path()));
        } else if path.extension().is_some_and(|ending| ending == "rs") {
            let text = fs::read_to_string(&path).expect("reads");
            let source = text.split("#[cfg(test)]\nmod tests").next().unwrap_or_default();
            found.extend(
                source.split("able::new(").skip(1).filter_map(|rest| rest.split(')').next()).map(str::to_owned),
            );
        }
    }
    found
}

/// The tables of this crate that a list lacks, and the names in it that are no table.
fn tables_differing_from_list(list: &str) -> BTreeSet<String> {
    let declared = declarations(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"));
    let tables: BTreeSet<_> = declared.iter().filter_map(|it| it.split('"').nth(1)).map(str::to_owned).collect();
    let lines = list.lines().filter(|line| line.starts_with(' '));
    &tables ^ &lines.flat_map(str::split_whitespace).map(str::to_owned).collect()
}

#[test]
fn every_table_says_whether_its_rows_keep_footage() {
    let unlisted = tables_differing_from_list(include_str!("../../src/retention/tables.txt"));
    assert_eq!(unlisted, BTreeSet::new(), "say in src/retention/tables.txt whether these keep footage");
}

#[test]
fn every_table_says_whether_its_rows_hold_a_decision() {
    let unlisted = tables_differing_from_list(include_str!("../../src/registers/decisions.txt"));
    assert_eq!(unlisted, BTreeSet::new(), "say in src/registers/decisions.txt whether these hold a decision");
}

#[test]
fn no_new_table_takes_a_number_of_its_own() {
    let crates = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("..")).expect("a folder");
    let declared = crates.flat_map(|entry| declarations(&entry.expect("reads").path().join("src")));
    let taken: BTreeSet<u8> = declared.filter_map(|it| it.split(',').next()?.trim().parse().ok()).collect();
    let free: Vec<_> = (0..=u8::MAX).filter(|number| !taken.contains(number)).collect();
    assert_eq!(free, FREE_NUMBERS, "make it a subtable");
}
