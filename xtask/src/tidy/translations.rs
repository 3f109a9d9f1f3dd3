//! No translation is older than its page: `X.zh-CN.md` carries the digest of the `X.md` that it was made from.

use sha2::{Digest as _, Sha256};

use super::Finding;
use crate::SourceFile;

const ENDING: &str = ".zh-CN.md";
/// A digest only has to notice a change, so its start is enough.
const DIGEST_BYTES: usize = 8;

pub(super) fn check(files: &[SourceFile]) -> Vec<Finding> {
    files.iter().filter_map(|file| finding_if_stale(file, english_original(file, files)?)).collect()
}

/// The English page beside a translation. A page that is written in Chinese alone has none.
fn english_original<'a>(translation: &SourceFile, files: &'a [SourceFile]) -> Option<&'a SourceFile> {
    let path = format!("{}.md", translation.path.strip_suffix(ENDING)?);
    files.iter().find(|file| file.path == path)
}

fn finding_if_stale(translation: &SourceFile, original: &SourceFile) -> Option<Finding> {
    let marker = digest_marker(original);
    if translation.text.lines().last() == Some(marker.as_str()) {
        return None;
    }
    let what = format!("translate what has changed in {}, and then make this the last line: {marker}", original.path);
    Some(Finding::new(&translation.path, 0, what))
}

/// A comment that readers do not see, with the start of what `sha256sum` prints for the page.
fn digest_marker(original: &SourceFile) -> String {
    let digest = Sha256::digest(&original.text);
    let digits: Vec<String> = digest.iter().take(DIGEST_BYTES).map(|byte| format!("{byte:02x}")).collect();
    format!("<!-- translated from {} {} -->", original.file_name(), digits.concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// With the SHA-256 of "abc", from FIPS 180.
    const MARKER: &str = "<!-- translated from a.md ba7816bf8f01cfea -->";

    fn finding_texts(path: &str, english: &str, chinese: &str) -> Vec<String> {
        let files = [SourceFile::new(path, english), SourceFile::new("docs/a.zh-CN.md", chinese)];
        check(&files).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_translation_is_found_when_its_page_has_changed() {
        let translation = format!("甲\n\n{MARKER}\n");
        for (path, english, expected) in [("docs/a.md", "abc", 0), ("docs/a.md", "abd", 1), ("a.md", "abd", 0)] {
            assert_eq!(finding_texts(path, english, &translation).len(), expected, "{path}: {english}");
        }
    }

    #[test]
    fn a_translation_without_a_marker_is_told_the_page_and_the_line() {
        let what = "translate what has changed in docs/a.md, and then make this the last line";
        assert_eq!(finding_texts("docs/a.md", "abc", "甲\n"), [format!("docs/a.zh-CN.md: {what}: {MARKER}")]);
    }
}
