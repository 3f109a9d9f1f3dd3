//! Generates `docs/reference/rules.md`, and checks that a test covers each requirement of `docs/requirements.txt`.
//!
//! The list names every requirement, and says of one without a test why it waits or why nothing can be tested:
//!
//! ```text
//! ID | KIND | what it asks
//! ID | KIND | what it asks | later: why
//! ID | KIND | what it asks | never: why
//! ID | KIND | what it asks | people: the part that no program does
//! ```
//!
//! A test covers a requirement that it names: in its own name (`r_000_21a_…`, `g6_…`), in its documentation, or in its
//! body, where the id of a refusal is compared. A script in `tests/` covers those that it names.

use std::{collections::BTreeSet, fmt::Write as _};

use crate::{SourceFile, tidy::Finding};

/// The list that people write.
pub const LIST: &str = "docs/requirements.txt";
/// The page that is made.
pub const PAGE: &str = "docs/reference/rules.md";

const ENGLISH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../locales/en.ftl");
const REASONS: &str = "crates/types/src/reason.rs";

const HEAD: &str = "\
# Rules and refusal reasons

<!-- Generated: cargo run -p xtask -- requirements > docs/reference/rules.md -->

A refusal names a reason and, where one decided, a rule: a general rule or an article of the agency's regulation.
A record, and a refusal in the API, also name the general rule of the subject, such as C1 for an item, where its words do not explain the refusal.

## General rules

`G` rules follow from several regulations together. `B` and `C` rules are Strongroom's own, where no regulation decides.

";
const ARTICLES: &str = "
## Articles

An id is `R-<regulation>-<article>`; the profiles in [`profiles/`](../../profiles) quote the words. Kinds: S enforced by
storage, F approval, D data and forms, R reports, C a checklist for people. A test names every article that is not marked
*Not built* or *Not tested*. *Stays with people* names the part of an article that Strongroom neither does nor checks.
";

#[derive(Debug)]
struct Requirement<'a> {
    line: usize,
    id: &'a str,
    kind: &'a str,
    asks: &'a str,
    untested: Option<&'a str>,
    people: Option<&'a str>,
}

/// A test, and the words in which it may name a requirement.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Test<'a> {
    pub(crate) name: &'a str,
    text: String,
}

/// The page, as it must be.
#[must_use]
pub fn render_page(files: &[SourceFile]) -> String {
    let text_of = |path: &str| files.iter().find(|file| file.path == path).map_or("", |file| file.text.as_str());
    let mut page = HEAD.to_owned();
    for (id, words) in
        parse_general_rule_texts(&std::fs::read_to_string(ENGLISH).expect("the checkout has its catalogue"))
    {
        let _ = writeln!(page, "- **{id}**: {words}");
    }
    page.push_str("\n## Refusal reasons\n\n");
    for (name, meaning) in parse_documented_reasons(text_of(REASONS)) {
        let _ = writeln!(page, "- `{name}`: {meaning}");
    }
    page.push_str(ARTICLES);
    let mut group = "";
    for Requirement { id, kind, asks, untested, people, .. } in
        read_list(files).0.iter().filter(|each| each.id.starts_with('R'))
    {
        if group_title_of_id(id) != group {
            group = group_title_of_id(id);
            let _ = write!(page, "\n### {group}\n\n");
        }
        let note = match untested.and_then(|why| why.split_once(": ")) {
            Some(("later", _)) => ". *Not built.*".to_owned(),
            Some((_, why)) => format!(". *Not tested: {why}.*"),
            None => people.map(|part| format!(". *Stays with people:* {part}.")).unwrap_or_default(),
        };
        let _ = writeln!(page, "- {id} ({kind}): {asks}{note}");
    }
    page
}

/// Id and English words of each general rule.
fn parse_general_rule_texts(english: &str) -> impl Iterator<Item = (String, &str)> {
    let entries = english.lines().filter_map(|line| line.strip_prefix("general-rule-")?.split_once(" = "));
    entries.map(|(id, words)| (id.to_uppercase(), words))
}

/// Name and documentation of each line of `reasons!`.
fn parse_documented_reasons(source: &str) -> Vec<(&str, String)> {
    let mut reasons = Vec::new();
    let mut meaning = Vec::new();
    for line in source.lines().skip_while(|line| *line != "reasons! {").take_while(|line| *line != "}") {
        if let Some(words) = line.trim_start().strip_prefix("/// ") {
            meaning.push(words);
        } else if let Some(name) = line.split('"').nth(1).filter(|_| !meaning.is_empty()) {
            reasons.push((name, std::mem::take(&mut meaning).join(" ")));
        }
    }
    reasons
}

fn group_title_of_id(id: &str) -> &'static str {
    match id.get(2..5) {
        Some("000") => "000 Qidong 启东",
        Some("001") => "001 Civil air defence 市人防办",
        Some("002") => "002 12th Division 十二师",
        Some("003") => "003 Xiamen 厦门",
        Some("004") => "004 Neiqiu 内丘",
        _ => "Elsewhere",
    }
}

/// What is wrong with the list, and with the page.
pub(crate) fn check(files: &[SourceFile]) -> Vec<Finding> {
    let (requirements, mut findings) = read_list(files);
    let covered = ids_covered_by_tests(files, &requirements);
    for requirement in &requirements {
        let what = match (covered.contains(requirement.id), requirement.untested) {
            (false, None) => "no test names it: write one, or say why it has none",
            (true, Some(_)) => "a test names it by now: say no more why it has none",
            _ => continue,
        };
        findings.push(Finding::new(LIST, requirement.line, format!("{}: {what}", requirement.id)));
    }
    if files.iter().find(|file| file.path == PAGE).is_none_or(|file| file.text != render_page(files)) {
        findings.push(Finding::new(PAGE, 0, format!("out of date: cargo run -p xtask -- requirements > {PAGE}")));
    }
    findings
}

fn read_list(files: &[SourceFile]) -> (Vec<Requirement<'_>>, Vec<Finding>) {
    let Some(list) = files.iter().find(|file| file.path == LIST) else {
        return (Vec::new(), vec![Finding::new(LIST, 0, "the list of requirements is missing")]);
    };
    let mut requirements = Vec::new();
    let mut findings = Vec::new();
    let mut seen = BTreeSet::new();
    for (number, line) in (1..).zip(list.text.lines()).filter(|(_, line)| !line.is_empty() && !line.starts_with('#')) {
        let Some(requirement) = parse_line(number, line) else {
            findings.push(Finding::new(
                LIST,
                number,
                "not of the form ID | KIND | what it asks | later:, never: or people: why",
            ));
            continue;
        };
        if !seen.insert(requirement.id) {
            findings.push(Finding::new(LIST, number, format!("{} is listed twice", requirement.id)));
        }
        requirements.push(requirement);
    }
    (requirements, findings)
}

fn parse_line(number: usize, line: &str) -> Option<Requirement<'_>> {
    let (line, people) = line.split_once(" | people: ").map_or((line, None), |(line, part)| (line, Some(part)));
    let parts: Vec<&str> = line.split(" | ").collect();
    let (id, kind, asks, untested) = match parts[..] {
        [id, kind, asks] => (id, kind, asks, None),
        [id, kind, asks, why] if people.is_none() && (why.starts_with("later: ") || why.starts_with("never: ")) => {
            (id, kind, asks, Some(why))
        }
        _ => return None,
    };
    let kinds = !kind.is_empty() && kind.chars().all(|kind| "SFDRC".contains(kind));
    (kinds && !asks.is_empty() && is_id(id)).then_some(Requirement { line: number, id, kind, asks, untested, people })
}

fn is_id(id: &str) -> bool {
    let is_word = |word: &str| !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric());
    match id.split('-').collect::<Vec<_>>()[..] {
        [g] => g.strip_prefix('G').is_some_and(is_word),
        ["R", regulation, article] => regulation.len() == 3 && is_word(regulation) && is_word(article),
        _ => false,
    }
}

/// The requirements that a test names.
fn ids_covered_by_tests<'a>(files: &[SourceFile], requirements: &[Requirement<'a>]) -> BTreeSet<&'a str> {
    let mut covered = BTreeSet::new();
    for test in files.iter().flat_map(tests_in_file) {
        let words: BTreeSet<&str> = test.text.split(|c: char| !c.is_ascii_alphanumeric() && c != '-').collect();
        for requirement in requirements {
            let snake = requirement.id.to_lowercase().replace('-', "_");
            let in_name = format!("_{}_", test.name).contains(&format!("_{snake}_"));
            if in_name || words.contains(requirement.id) {
                covered.insert(requirement.id);
            }
        }
    }
    covered
}

/// The tests of a file: functions under a `#[test]` in Rust as `rustfmt` writes it, or a whole script.
pub(crate) fn tests_in_file(file: &SourceFile) -> Vec<Test<'_>> {
    if file.path.starts_with("tests/") && !file.path.ends_with(".md") {
        return vec![Test { name: file.path.trim_start_matches("tests/"), text: file.text.clone() }];
    }
    if !file.path.starts_with("crates/") || !file.path.ends_with(".rs") {
        return Vec::new();
    }
    let lines: Vec<&str> = file.text.lines().collect();
    let is_above = |line: &str| line.trim_start().starts_with("///") || line.trim_start().starts_with("#[");
    let mut tests = Vec::new();
    for (at, line) in lines.iter().enumerate().filter(|(_, line)| is_test_attribute(line)) {
        let start = lines[..at].iter().rposition(|line| !is_above(line)).map_or(0, |before| before + 1);
        let Some(name) = lines[at..].iter().take(5).find_map(|line| function_name_in_line(line)) else { continue };
        let close = format!("{}}}", &line[..line.len() - line.trim_start().len()]);
        let end = lines[at..].iter().position(|line| *line == close).map_or(lines.len(), |length| at + length);
        tests.push(Test { name, text: lines[start..end].join("\n") });
    }
    tests
}

fn is_test_attribute(line: &str) -> bool {
    let attribute = line.trim_start().strip_prefix("#[").unwrap_or_default();
    ["test]", "tokio::test]", "tokio::test(", "test_case("].iter().any(|test| attribute.starts_with(test))
}

fn function_name_in_line(line: &str) -> Option<&str> {
    let line = line.trim_start();
    line.strip_prefix("fn ").or_else(|| line.strip_prefix("async fn "))?.split('(').next()
}

#[cfg(test)]
mod tests {
    use super::*;

    const CODE: &str = "\
fn helper() {
    // R-000-7 in no test
}

/// What G6 asks.
#[test]
fn r_000_21a_keeps_six_months() {
    let id = \"R-000-2\";
}

mod tests {
    #[tokio::test]
    #[ignore = \"slow\"]
    async fn a_name_without_an_id() {
        assert_eq!(error.id, \"R-003-6c\");
    }
}
";

    fn sample_files(list: &str) -> Vec<SourceFile> {
        vec![
            SourceFile::new("crates/a/src/lib.rs", CODE),
            SourceFile::new("tests/regulations/000.sh", "# R-000-19: the same day\n"),
            SourceFile::new(LIST, list),
        ]
    }

    #[test]
    fn a_test_covers_what_it_names() {
        let list = "G6 | S | case term\nR-000-2 | D | kinds\nR-000-7 | D | clock\nR-000-19 | F | same day\n\
                    R-000-20 | D | archive\nR-000-21a | S | six months\nR-003-6c | F | slip\n";
        let files = sample_files(list);
        let (requirements, findings) = read_list(&files);
        assert!(findings.is_empty(), "{findings:?}");
        assert_eq!(
            Vec::from_iter(ids_covered_by_tests(&files, &requirements)),
            ["G6", "R-000-19", "R-000-2", "R-000-21a", "R-003-6c"],
            "R-000-7 is in no test, R-000-20 only begins like one that is"
        );
    }

    #[test]
    fn what_nothing_covers_and_nobody_explains_is_found() {
        for (list, expected) in [
            ("R-000-20 | D | archive\n", 2),
            ("R-000-20 | D | archive | later: with the forms\n", 1),
            ("R-000-20 | D | archive | people: filing it\n", 2),
            ("R-000-20 | D | archive | some day\n", 2),
            ("G6 | S | case term | later: with the cases\n", 2),
            ("R-000-20 | X | archive | later: with the forms\n", 2),
            ("G6 | S | case term\nG6 | S | case term\n", 2),
            ("R-20 | D | archive | later: with the forms\n", 2),
        ] {
            // One of them is always that the page is missing.
            assert_eq!(check(&sample_files(list)).len(), expected, "{list:?}");
        }
        let mut files = sample_files("G6 | S | case term\n");
        files.push(SourceFile::new(PAGE, &render_page(&files)));
        assert!(check(&files).is_empty(), "the page that was made is the right one");
        files[0].text = CODE.replace("G6", "G7");
        assert_eq!(check(&files).len(), 1, "a test that is gone leaves a requirement bare");
        files.push(SourceFile::new(REASONS, "reasons! {\n    /// New.\n    1 New \"NEW\" Fix;\n}"));
        assert_eq!(check(&files).len(), 2, "a new reason leaves the page out of date");
    }

    #[test]
    fn the_page_defines_general_rules_reasons_and_articles() {
        let mut files = sample_files(
            "G6 | S | case term\nR-000-5 | DS | live upload | later: segments\nR-000-2 | D | kinds | people: buying\n",
        );
        files.push(SourceFile::new(REASONS, "reasons! {\n    /// One\n    /// two.\n    1 A \"AN_ID\" Fix;\n}"));
        let page = render_page(&files);
        assert!(page.contains("- R-000-2 (D): kinds. *Stays with people:* buying.\n"), "{page}");
        for line in [
            "- **G7**: long-term has no end, and an item stays while nobody has decided whether it is long-term",
            "- `AN_ID`: One two.",
            "- R-000-5 (DS): live upload. *Not built.*",
        ] {
            assert!(page.lines().any(|each| each == line), "{line} in {page}");
        }
    }
}
