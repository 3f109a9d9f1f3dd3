//! Each term has one Chinese name: nothing that users read has a name that the glossary lists after `never`.

use super::Finding;
use crate::SourceFile;

const GLOSSARY: &str = "docs/reference/glossary.md";
/// Ends an entry of the glossary, before its refused names.
const NEVER: &str = " never ";
/// What users read, beside the translated pages and the product's source.
const READ: [&str; 4] = ["locales/", "docs/guide/", "crates/forms/templates/", "crates/package/page/"];
const EXEMPT: [&str; 2] = [
    // Other names that people may type for an office.
    "crates/i18n/src/offices.rs",
    // Other names that their spreadsheets may have.
    "crates/import/src/register.rs",
];
/// Ordinary words that begin with the last letter of a refused name.
const ORDINARY: [&str; 2] = ["包括", "包含"];

/// An entry of the glossary.
struct Term<'a> {
    /// The first is the one to write.
    names: Vec<&'a str>,
    refused: Vec<&'a str>,
}

pub(super) fn check(files: &[SourceFile]) -> Vec<Finding> {
    let glossary = files.iter().find(|file| file.path == GLOSSARY).map_or("", |file| file.text.as_str());
    let terms: Vec<Term<'_>> = glossary.lines().filter_map(parse_glossary_entry).collect();
    if terms.iter().all(|term| term.refused.is_empty()) {
        return vec![Finding::new(GLOSSARY, 0, "no entry ends with `never` and a name")];
    }
    let mut findings = Vec::new();
    for file in files.iter().filter(|file| is_checked_file(&file.path)) {
        // Tests stand at the end, and may play a person who types any name.
        let text = file.text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        for (number, line) in (1..).zip(text.lines()).filter(|(_, line)| !line.is_ascii()) {
            findings.extend(
                glossary_correction_messages(line, &terms)
                    .into_iter()
                    .map(|what| Finding::new(&file.path, number, what)),
            );
        }
    }
    findings
}

fn parse_glossary_entry(line: &str) -> Option<Term<'_>> {
    let entry = line.strip_prefix("- **")?;
    let (named, never) = entry.rsplit_once(NEVER).unwrap_or((entry, ""));
    let names = chinese_words(named);
    if names.is_empty() {
        return None;
    }
    Some(Term { names, refused: chinese_words(never) })
}

fn chinese_words(text: &str) -> Vec<&str> {
    text.split(|c: char| c.is_ascii() || c == '、').filter(|word| !word.is_empty()).collect()
}

fn is_checked_file(path: &str) -> bool {
    let is_source = path.starts_with("crates/") && path.contains("/src/") && !path.contains("/tests");
    let is_page = path.ends_with(".zh-CN.md") || READ.iter().any(|folder| path.starts_with(folder));
    (is_source || is_page) && !EXEMPT.contains(&path)
}

fn glossary_correction_messages(line: &str, terms: &[Term<'_>]) -> Vec<String> {
    let mut corrections = Vec::new();
    for term in terms {
        for refused in &term.refused {
            if uses_refused_name(line, refused, terms) {
                corrections.push(format!("write {} for {refused}, as the glossary does", term.names[0]));
            }
        }
    }
    corrections
}

/// Whether the line has the refused name, and not just as a part of a longer name or of an ordinary word.
fn uses_refused_name(line: &str, refused: &str, terms: &[Term<'_>]) -> bool {
    if !line.contains(refused) {
        return false;
    }
    let longer = terms.iter().flat_map(|term| term.names.iter().copied()).filter(|name| name.contains(refused));
    let rest = longer.chain(ORDINARY).fold(line.to_owned(), |rest, word| rest.replace(word, " "));
    rest.contains(refused)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENTRIES: &str = "- **custodian** 保管人: keeps devices; never 管理员、保管员\n\
                           - **ops** 系统管理员: never 运维\n\
                           - **package** 证据材料包: never 资料包\n";

    fn finding_texts(path: &str, text: &str) -> Vec<String> {
        let files = [SourceFile::new(GLOSSARY, ENTRIES), SourceFile::new(path, text)];
        check(&files).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_refused_name_is_told_its_line_and_the_name_to_write() {
        let expected = "locales/zh.ftl:2: write 保管人 for 保管员, as the glossary does";
        assert_eq!(finding_texts("locales/zh.ftl", "a = 保管人\nb = 请找保管员\n"), [expected]);
    }

    #[test]
    fn a_part_of_a_longer_word_is_no_refused_name() {
        for (text, expected) in [("系统管理员", 0), ("系统管理员和管理员", 1), ("资料包括录像", 0), ("运维的资料包", 2)]
        {
            assert_eq!(finding_texts("locales/zh.ftl", text).len(), expected, "{text}");
        }
    }

    #[test]
    fn only_what_users_read_is_checked() {
        for (path, text, expected) in [
            ("README.zh-CN.md", "运维", 1),
            ("docs/guide/a.md", "运维", 1),
            ("crates/forms/templates/a.typ", "运维", 1),
            ("crates/package/page/a.html", "运维", 1),
            ("crates/a/src/lib.rs", "运维", 1),
            ("crates/a/src/lib.rs", "#[cfg(test)]\nmod tests { 运维 }", 0),
            ("crates/a/src/tests.rs", "运维", 0),
            ("profiles/a.toml", "运维", 0),
            (EXEMPT[0], "运维", 0),
        ] {
            assert_eq!(finding_texts(path, text).len(), expected, "{path} {text:?}");
        }
    }

    #[test]
    fn a_glossary_that_refuses_nothing_is_found() {
        assert_eq!(check(&[SourceFile::new(GLOSSARY, "- **ops** 系统管理员\n")]).len(), 1);
    }
}
