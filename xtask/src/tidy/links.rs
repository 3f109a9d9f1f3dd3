//! Links lead somewhere: relative links and their anchors in Markdown, and paths below `docs` that any file names.

use std::collections::BTreeSet;

use super::Finding;
use crate::SourceFile;

/// Written in two parts, so that this file does not name it.
const DOCS: &str = concat!("do", "cs/");

/// `paths` has every file of the repository, also those that are not text.
pub(super) fn check(files: &[SourceFile], paths: &[String]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in files {
        let links = prose_lines(file)
            .flat_map(|(number, line)| link_targets_in_line(line).into_iter().map(move |link| (number, link)));
        let links = links.map(|(number, link)| (number, resolve(&file.path, &link)));
        // The tests of these checks make up pages.
        let text = match file.text.split_once("#[cfg(test)]") {
            Some((code, _)) if file.path.starts_with("xtask/") => code,
            _ => &file.text,
        };
        let named =
            (1..).zip(text.lines()).flat_map(|(number, line)| docs_paths_in_line(line).map(move |path| (number, path)));
        let targets: BTreeSet<(usize, String)> = links.chain(named).collect();
        let broken = targets.iter().filter(|(_, target)| !target_exists(target, files, paths));
        findings.extend(broken.map(|(number, target)| Finding::new(&file.path, *number, format!("no such {target}"))));
    }
    findings
}

/// The numbered lines of a Markdown file outside its fenced blocks; none of any other file.
fn prose_lines(file: &SourceFile) -> impl Iterator<Item = (usize, &str)> {
    let text = if file.path.ends_with(".md") { file.text.as_str() } else { "" };
    let mut is_fenced = false;
    (1..).zip(text.lines()).filter(move |(_, line)| {
        is_fenced ^= line.trim_start().starts_with("```");
        !is_fenced
    })
}

/// Targets of `[text](target)` and `src="target"` outside code spans, except URLs.
fn link_targets_in_line(line: &str) -> Vec<String> {
    let text: String = line.split('`').step_by(2).collect();
    let between = |open, close| text.split(open).skip(1).filter_map(move |rest: &str| rest.split(close).next());
    between("](", ')').chain(between("src=\"", '"')).filter(|link| !link.contains(':')).map(str::to_owned).collect()
}

/// A link's target as a path from the root, with its anchor.
fn resolve(from: &str, link: &str) -> String {
    if link.starts_with('#') {
        return format!("{from}{link}");
    }
    let mut parts: Vec<&str> = from.split('/').collect();
    parts.pop();
    for part in link.split('/') {
        match part {
            "" | "." => {}
            ".." if parts.last().is_some_and(|last| *last != "..") => drop(parts.pop()),
            _ => parts.push(part),
        }
    }
    parts.join("/")
}

/// Paths below `docs` in a line. The end of a URL or of a longer path is none, and neither is a pattern.
fn docs_paths_in_line(line: &str) -> impl Iterator<Item = String> {
    let is_of_path = |c: char| c.is_ascii_alphanumeric() || "_-./#".contains(c);
    line.match_indices(DOCS).filter_map(move |(start, _)| {
        let (before, rest) = line.split_at(start);
        let (path, after) = rest.split_at(rest.find(|c| !is_of_path(c)).unwrap_or(rest.len()));
        let is_path = (before.ends_with("../") || !before.ends_with(is_of_path)) && !after.starts_with(['$', '{', '*']);
        is_path.then(|| path.trim_end_matches(['.', '/']).to_owned())
    })
}

fn target_exists(target: &str, files: &[SourceFile], paths: &[String]) -> bool {
    let Some((path, anchor)) = target.split_once('#') else {
        let is_at_or_below = |rest: &str| rest.is_empty() || rest.starts_with('/');
        return paths.iter().any(|path| path.strip_prefix(target).is_some_and(is_at_or_below));
    };
    let mut lines = files.iter().filter(|file| file.path == path).flat_map(prose_lines);
    lines.any(|(_, line)| line.starts_with('#') && heading_anchor(line) == anchor)
}

/// The anchor of a heading, as GitHub makes it.
fn heading_anchor(heading: &str) -> String {
    let words = heading.trim_start_matches('#').split("](").next().unwrap_or_default().trim().to_lowercase();
    words.replace(' ', "-").chars().filter(|c| c.is_alphanumeric() || "-_".contains(*c)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str = "# A node's `data-dir` is full\n```sh\n# comment\n```\n";

    #[test]
    fn what_leads_nowhere_is_found() {
        for (path, text, expected) in [
            ("README.md", "[a](docs/a/b.md) [b](docs/a/) ![c](docs/c.png) [d](https://example.org/docs/x)", 0),
            ("README.md", "[a](docs/a/x.md) [b](docs/a/b) <img src=\"x.png\"> [c](../README.md)", 4),
            ("docs/d/e.md", "# Here\n[a](../a/b.md#a-nodes-data-dir-is-full) [`b`](#here)", 0),
            ("docs/d/e.md", "[a](../a/b.md#comment) [b](#here) [c](a/b.md)", 3),
            ("docs/d/e.md", "`[a](x.md)`\n```\n[a](x.md)\n```", 0),
            ("crates/a/src/lib.rs", "//! See `docs/a/b.md`, docs/a/b.md. And v[0](x), docs/$page.md", 0),
            ("crates/a/src/lib.rs", "include_str!(\"../../docs/x.md\") // docs/a/b.md#gone", 2),
            ("deploy/deb.sh", "# 见 docs/x.md。", 1),
        ] {
            let files = [SourceFile::new(path, text), SourceFile::new("docs/a/b.md", PAGE)];
            let paths = [path, "docs/a/b.md", "docs/c.png"].map(str::to_owned);
            let found = check(&files, &paths);
            assert_eq!(found.len(), expected, "{text}: {found:?}");
        }
    }
}
