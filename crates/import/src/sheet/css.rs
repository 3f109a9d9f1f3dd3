//! The rules of a web page's style sheets that hide text or strike it out.
//!
//! Only selectors of one element count, such as `.old` or `span#key`. Another rule may undo them, so they only cast doubt.

use std::collections::HashSet;

use html5gum::StartTag;

/// No element of HTML has a longer name.
const NAME_BYTES_MAX: usize = 16;

/// Selectors, in small letters.
#[derive(Default)]
pub(super) struct Rules {
    hiding: HashSet<String>,
    striking: HashSet<String>,
}

impl Rules {
    /// Rules within a block, such as those for printing, are passed over.
    pub(super) fn add_style_sheet(&mut self, sheet: &str) {
        let mut pieces = sheet.split("/*");
        let first = pieces.next().unwrap_or_default();
        let rest = pieces.filter_map(|piece| Some(piece.split_once("*/")?.1));
        let sheet = [first].into_iter().chain(rest).collect::<String>().replace("<!--", "").to_lowercase();
        let mut depth = 0_usize;
        let mut selectors = "";
        for piece in sheet.split_inclusive(['{', '}']) {
            if let Some(before) = piece.strip_suffix('{') {
                selectors = if depth == 0 { before.rsplit(';').next().unwrap_or_default() } else { "" };
                depth += 1;
                continue;
            }
            let style = piece.replace(char::is_whitespace, "");
            let selectors = std::mem::take(&mut selectors);
            let each = || selectors.split(',').map(|selector| selector.trim().to_owned());
            if hides_content(&style) {
                self.hiding.extend(each());
            }
            if strikes_out(&style) {
                self.striking.extend(each());
            }
            depth = depth.saturating_sub(1);
        }
    }

    pub(super) fn may_hide(&self, tag: &StartTag<()>) -> bool {
        selects_tag(&self.hiding, tag)
    }

    /// By these rules, or by its own style.
    pub(super) fn may_strike(&self, tag: &StartTag<()>) -> bool {
        selects_tag(&self.striking, tag) || strikes_out(&lowercase_attribute(tag, "style"))
    }
}

/// Of declarations in small letters, without spaces.
pub(super) fn hides_content(style: &str) -> bool {
    style.contains("display:none") || style.contains("visibility:hidden")
}

fn strikes_out(style: &str) -> bool {
    // Excel also writes `text-line-through:none`.
    style.split(';').filter_map(|it| it.split_once(':')).any(|(_, value)| value.contains("line-through"))
}

fn selects_tag(selectors: &HashSet<String>, tag: &StartTag<()>) -> bool {
    if selectors.is_empty() || tag.name.len() > NAME_BYTES_MAX {
        return false;
    }
    let name = String::from_utf8_lossy(&tag.name);
    let classes = lowercase_attribute(tag, "class");
    let mut marks = classes
        .split_whitespace()
        .map(|class| format!(".{class}"))
        .chain([format!("#{}", lowercase_attribute(tag, "id"))]);
    selectors.contains(&*name)
        || marks.any(|mark| selectors.contains(&mark) || selectors.contains(&format!("{name}{mark}")))
}

fn lowercase_attribute(tag: &StartTag<()>, name: &str) -> String {
    tag.attributes.get(name.as_bytes()).map(|value| String::from_utf8_lossy(value).to_lowercase()).unwrap_or_default()
}
