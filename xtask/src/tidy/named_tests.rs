//! Every test that a page cites as evidence exists.

use std::collections::BTreeSet;

use super::Finding;
use crate::{SourceFile, requirements};

const PAGES: [&str; 2] = ["SECURITY.md", "docs/dev/fault-testing.md"];

pub(super) fn check(files: &[SourceFile]) -> Vec<Finding> {
    let tests: BTreeSet<&str> = files.iter().flat_map(requirements::tests_of).map(|test| test.name).collect();
    let mut findings = Vec::new();
    for page in files.iter().filter(|file| PAGES.contains(&file.path.as_str())) {
        for (number, line) in (1..).zip(page.text.lines()) {
            let absent = named(line).filter(|name| !tests.contains(name));
            findings.extend(absent.map(|name| Finding::new(&page.path, number, format!("there is no test {name}"))));
        }
    }
    findings
}

/// Code spans that look like a test's name: three or more lower-case words joined by underscores.
fn named(line: &str) -> impl Iterator<Item = &str> {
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
}
