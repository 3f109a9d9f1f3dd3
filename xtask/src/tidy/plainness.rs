//! Two rules of `STYLE.md` that clippy has no lint for: a condition is an `if`, and a statement binds one value.

use super::Finding;
use crate::SourceFile;

pub(super) fn check(files: &[SourceFile]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in files.iter().filter(|file| is_product_source(&file.path)) {
        for (number, line) in (1..).zip(file.text.lines()) {
            if line.contains(".filter(|_|") {
                findings.push(Finding::new(&file.path, number, "this filter ignores its value: write an `if`"));
            }
            if binds_tuple_to_tuple(line.trim()) {
                findings.push(Finding::new(&file.path, number, "give each value a `let` of its own"));
            }
        }
    }
    findings
}

fn is_product_source(path: &str) -> bool {
    path.starts_with("crates/") && path.contains("/src/") && path.ends_with(".rs")
}

fn binds_tuple_to_tuple(line: &str) -> bool {
    let Some(statement) = line.strip_prefix("let (").and_then(|rest| rest.strip_suffix(");")) else { return false };
    let Some((_, values)) = statement.split_once(") = (") else { return false };
    // In `(a + b).div_rem(c)`, the first bracket closes before the end, so the value is no tuple.
    let mut depth = 0;
    for letter in values.chars() {
        match letter {
            '(' => depth += 1,
            ')' if depth == 0 => return false,
            ')' => depth -= 1,
            _ => {}
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hidden_conditions_and_packed_bindings_are_found_in_the_product() {
        for (path, text, expected) in [
            ("crates/a/src/lib.rs", "let due = end.filter(|_| is_over);", 1),
            ("crates/a/src/lib.rs", "let due = end.filter(|end| *end < now);", 0),
            ("crates/a/src/lib.rs", "    let (a, b) = (first(), second);", 1),
            ("crates/a/src/lib.rs", "let (a, b): (u8, _) = (first, second());", 1),
            ("crates/a/src/lib.rs", "let (a, b) = pair();", 0),
            ("crates/a/src/lib.rs", "let (a, b) = (first + second).div_rem(2);", 0),
            ("crates/a/tests/all.rs", "let (a, b) = (first, second);", 0),
        ] {
            assert_eq!(check(&[SourceFile::new(path, text)]).len(), expected, "{path} {text:?}");
        }
    }
}
