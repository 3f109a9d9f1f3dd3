//! Generates `docs/reference/api.md`, an index of the gRPC services, from the comments in `proto/`.

use std::fmt::Write as _;

use crate::{SourceFile, tidy::Finding};

const PAGE: &str = "docs/reference/api.md";
/// Calls between nodes are no API.
const INTERNAL: &str = "proto/strongroom/peer/";

const HEAD: &str = "\
# gRPC API

<!-- Generated: cargo run -p xtask -- api > docs/reference/api.md -->

Each heading links to the `.proto` file, which documents every call and field. [Write a client](../clients/python.md) covers
TLS, retries, errors and signing.
";

/// The page, as it must be.
#[must_use]
pub fn page(files: &[SourceFile]) -> String {
    let mut page = HEAD.to_owned();
    for file in files.iter().filter(|file| file.path.ends_with(".proto") && !file.path.starts_with(INTERNAL)) {
        let lines: Vec<&str> = file.text.lines().collect();
        for (at, line) in lines.iter().enumerate() {
            let Some(name) = line.strip_prefix("service ").and_then(|rest| rest.strip_suffix(" {")) else { continue };
            let mut comment: Vec<_> = lines[..at].iter().rev().map_while(|line| line.strip_prefix("// ")).collect();
            comment.reverse();
            let calls: Vec<_> = lines[at..].iter().take_while(|line| **line != "}").copied().filter_map(call).collect();
            let _ =
                write!(page, "\n## [{name}](../../{})\n\n{}\n\n{}\n", file.path, comment.join(" "), calls.join(", "));
        }
    }
    page
}

fn call(line: &str) -> Option<String> {
    let (name, messages) = line.trim_start().strip_prefix("rpc ")?.split_once('(')?;
    Some(format!("`{name}`{}", if messages.contains("stream ") { " (streaming)" } else { "" }))
}

pub(crate) fn check(files: &[SourceFile]) -> Option<Finding> {
    let is_current = files.iter().any(|file| file.path == PAGE && file.text == page(files));
    (!is_current).then(|| Finding::new(PAGE, 0, format!("out of date: cargo run -p xtask -- api > {PAGE}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    const PROTO: &str = "// A package.\npackage a;\n\n// Does\n// things.\nservice AService {\n  // One.\n  \
                         rpc Show(ShowRequest) returns (ShowResponse);\n  rpc Read(R) returns (stream S);\n}\n";

    #[test]
    fn public_services_are_listed_and_a_new_call_makes_the_page_stale() {
        let mut files =
            vec![SourceFile::new("proto/a.proto", PROTO), SourceFile::new(&format!("{INTERNAL}b.proto"), PROTO)];
        let made = page(&files);
        let listed = "\n## [AService](../../proto/a.proto)\n\nDoes things.\n\n`Show`, `Read` (streaming)\n";
        assert_eq!(made.strip_prefix(HEAD), Some(listed));
        files.push(SourceFile::new(PAGE, &made));
        assert_eq!(check(&files), None);
        files[0].text = PROTO.replace("Show(", "List(");
        assert!(check(&files).is_some());
    }
}
