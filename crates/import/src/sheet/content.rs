//! The value of a web page's cell: what a reader sees in it, or the whole of what the page has shortened.

use html5gum::StartTag;

use super::Cell;
use super::css::{self, Rules};

/// These have no end tag, or may leave it out.
const UNCLOSED: [&[u8]; 7] = [b"br", b"hr", b"img", b"input", b"tr", b"td", b"th"];
const NO_TEXT_INPUTS: [&str; 8] = ["hidden", "checkbox", "radio", "button", "submit", "reset", "image", "password"];

#[derive(Default)]
pub(super) struct Content {
    text: String,
    /// Whether that is more than spaces.
    has_words: bool,
    /// The words on buttons, which count only where the cell has no others.
    buttons: String,
    title: Option<String>,
    /// Excel's own value of a number.
    number: Option<f64>,
    hidden: Within,
    button: Within,
    /// Text that is struck out or that a style sheet may hide, or a list of choices.
    unclear: Within,
    /// Whether the whole cell is struck out.
    is_struck: bool,
    is_unclear: bool,
    /// Within the reading that stands above Chinese characters.
    is_phonetic: bool,
}

/// The name of an open element, and how many of that name are open from it inwards.
#[derive(Default)]
struct Within(Vec<u8>, usize);

impl Content {
    /// A cell that is hidden as a whole is read, like a workbook's hidden column.
    pub(super) fn from_cell_tag(cell: &StartTag<()>, is_struck: bool) -> Self {
        let number = attribute(cell, "x:num").and_then(|number| number.parse().ok());
        Self { title: attribute(cell, "title"), number, is_struck, ..Self::default() }
    }

    pub(super) fn on_start_tag(&mut self, tag: &StartTag<()>, rules: &Rules) {
        let small = |name| attribute(tag, name).unwrap_or_default().to_lowercase().replace(char::is_whitespace, "");
        let name: &[u8] = tag.name.as_slice();
        let style = small("style");
        let is_hidden = css::hides_content(&style) || attribute(tag, "hidden").is_some();
        if name == b"input" && !is_hidden && !NO_TEXT_INPUTS.contains(&small("type").as_str()) {
            self.append_text(&attribute(tag, "value").unwrap_or_default());
        }
        if let b"rt" | b"rp" | b"rb" = name {
            self.is_phonetic = name != b"rb";
        }
        if !UNCLOSED.contains(&name) && !tag.self_closing {
            self.hidden.on_start_tag(name, is_hidden);
            self.button.on_start_tag(name, name == b"button");
            let is_unclear = matches!(name, b"s" | b"del" | b"strike" | b"select")
                || rules.may_strike(tag)
                || (!self.is_phonetic && rules.may_hide(tag));
            self.unclear.on_start_tag(name, is_unclear);
        }
        self.title = self.title.take().or_else(|| attribute(tag, "title"));
    }

    pub(super) fn on_end_tag(&mut self, name: &[u8]) {
        self.is_phonetic &= !matches!(name, b"rt" | b"rp" | b"ruby");
        for within in [&mut self.hidden, &mut self.button, &mut self.unclear] {
            within.1 = within.1.saturating_sub(usize::from(within.0 == name));
        }
    }

    pub(super) fn append_text(&mut self, more: &str) {
        if self.is_phonetic {
            return;
        }
        let has_words = !more.trim().is_empty();
        if self.hidden.is_open() {
            // Hidden text after the visible may be a key, or the rest of the value: Excel hides what overflows a column.
            self.is_unclear |= has_words && !self.button.is_open() && self.has_words;
        } else if self.button.is_open() {
            self.buttons.push_str(more);
        } else {
            self.is_unclear |= has_words && (self.is_struck || self.unclear.is_open());
            self.has_words |= has_words;
            self.text.push_str(more);
        }
    }

    pub(super) fn to_cell(&self) -> Option<Cell> {
        if self.is_unclear {
            return Some(Cell::Unclear);
        }
        let shown = if self.text.trim().is_empty() { self.buttons.trim() } else { self.text.trim() };
        let stem = shown.trim_end_matches(['.', '…']);
        let whole = self.title.as_deref().filter(|title| stem != shown && title.starts_with(stem.trim_end()));
        match (Cell::from_text(whole.unwrap_or(shown)), self.number) {
            (Some(Cell::Rounded(_)), Some(number)) => Some(Cell::from_number(number)),
            (_, Some(number)) if shown.starts_with("##") => Some(Cell::from_number(number)),
            (cell, _) => cell,
        }
    }
}

impl Within {
    fn on_start_tag(&mut self, name: &[u8], begins: bool) {
        if self.is_open() {
            self.1 += usize::from(self.0 == name);
        } else if begins {
            *self = Self(name.to_vec(), 1);
        }
    }

    const fn is_open(&self) -> bool {
        self.1 > 0
    }
}

fn attribute(tag: &StartTag<()>, name: &str) -> Option<String> {
    tag.attributes.get(name.as_bytes()).map(|value| String::from_utf8_lossy(value).trim().to_owned())
}
