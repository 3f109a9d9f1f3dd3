//! Every test exists that a page cites as evidence, or that the tiers of tests name.

use std::collections::BTreeSet;

use super::Finding;
use crate::{SourceFile, requirements};

const PAGES: [&str; 2] = ["SECURITY.md", "docs/dev/fault-testing.md"];
/// A filter that names a test which is gone matches nothing, and nextest does not say so.
const TIERS: &str = ".config/nextest.toml";

pub(super) fn check(files: &[SourceFile]) -> Vec<Finding> {
    let tests: BTreeSet<&str> = files.iter().flat_map(requirements::tests_in_file).map(|test| test.name).collect();
    let mut findings = Vec::new();
    for page in files.iter().filter(|file| PAGES.contains(&file.path.as_str())) {
        for (number, line) in (1..).zip(page.text.lines()) {
            let absent = test_names_in_line(line).filter(|name| !tests.contains(name));
            findings.extend(absent.map(|name| Finding::new(&page.path, number, format!("there is no test {name}"))));
        }
    }
    for tiers in files.iter().filter(|file| file.path == TIERS) {
        for (number, line) in (1..).zip(tiers.text.lines()) {
            let absent = test_path_in_filter_line(line).filter(|(module, name)| !has_test(files, module, name));
            findings.extend(absent.map(|(at, name)| Finding::new(TIERS, number, format!("{at} has no test {name}"))));
        }
    }
    findings
}

/// The module and the name of a test that stands alone in a line of a filter.
fn test_path_in_filter_line(line: &str) -> Option<(&str, &str)> {
    let path = line.trim_matches([' ', '|']);
    path.rsplit_once("::").filter(|_| path.chars().all(|c| c.is_ascii_alphanumeric() || "_:".contains(c)))
}

fn has_test(files: &[SourceFile], module: &str, name: &str) -> bool {
    let file = |module: &str| format!("/{}.rs", module.replace("::", "/"));
    let own = [file(module), file(module.trim_end_matches("::tests"))];
    let is_module = |file: &&SourceFile| {
        let below_root = ["/src", "/tests/cluster"].iter().find_map(|root| file.path.split_once(root));
        below_root.is_some_and(|(_, path)| own.iter().any(|own| own == path))
    };
    files.iter().filter(is_module).flat_map(requirements::tests_in_file).any(|test| test.name == name)
}

/// Code spans that look like a test's name: three or more lower-case words joined by underscores.
fn test_names_in_line(line: &str) -> impl Iterator<Item = &str> {
    let is_of_name = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_';
    line.split('`').skip(1).step_by(2).filter(move |code| code.split('_').count() >= 3 && code.chars().all(is_of_name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_that_is_not_there_is_found_and_other_code_is_none() {
        let files = [
            SourceFile::new("crates/a/src/lib.rs", "#[test]\nfn it_holds_up() {\n}\n"),
            SourceFile::new("SECURITY.md", "`io_uring`, `NO_SUCH_REASON`\nTests: `it_holds_up`, `it_held_up`."),
        ];
        let found: Vec<_> = check(&files).iter().map(ToString::to_string).collect();
        assert_eq!(found, ["SECURITY.md:2: there is no test it_held_up"]);
    }

    #[test]
    fn a_test_of_a_tier_that_was_renamed_or_moved_is_found() {
        let test = "#[test]\nfn holds() {\n}\n";
        let tiers = "binary_id(a::cluster)\n  b::c::holds\n| d::tests::holds\n| d::tests::.*\n| b::c::held\n| c::holds";
        let files = [
            SourceFile::new("crates/a/tests/cluster/b/c.rs", test),
            SourceFile::new("crates/a/src/d.rs", test),
            SourceFile::new(TIERS, tiers),
        ];
        let found: Vec<_> = check(&files).into_iter().map(|finding| finding.what).collect();
        assert_eq!(found, ["b::c has no test held", "c has no test holds"]);
    }
}
