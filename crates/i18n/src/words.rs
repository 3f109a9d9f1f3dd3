//! Single words of the catalogues: heads of columns, and the Chinese for codes.

use std::sync::LazyLock;

use strongroom_types::message::source;

use crate::Lang;
use crate::chinese::CHINESE;

/// The entries `codes-…` of `zh.ftl`, in their order.
static SETS: LazyLock<Vec<CodeSet>> = LazyLock::new(|| {
    let set = |line: &str| {
        let (id, names) = line.split_once(" = ").filter(|(id, _)| id.starts_with("codes-"))?;
        Some(CodeSet { id: id.to_owned(), names: names.split(' ').map(str::to_owned).collect() })
    };
    source("zh.ftl").lines().filter_map(set).collect()
});

/// Codes of one kind, such as the states of a case.
pub struct CodeSet {
    id: String,
    /// The names by which code asks for it. The first is its own.
    pub(crate) names: Vec<String>,
}

impl CodeSet {
    /// The sets with this name. `volume_state` and `volume.state` are the same name.
    pub fn named(name: &str) -> Vec<&'static Self> {
        let name = head_name(name);
        SETS.iter().filter(|set| set.has_name(&name)).collect()
    }

    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.names.iter().any(|known| known == name)
    }

    /// Whether a sentence may stand in place of a code.
    pub(crate) fn has_sentences(&self) -> bool {
        self.has_name("…")
    }

    pub(crate) fn word(&self, code: &str) -> Option<&'static str> {
        CHINESE.word(&self.id, Some(&attribute(code)?))
    }
}

/// The words that a code has in any set, in the order of the catalogue.
pub fn of(code: &str) -> impl Iterator<Item = &'static str> {
    let attribute = attribute(code);
    SETS.iter().filter_map(move |set| CHINESE.word(&set.id, Some(attribute.as_ref()?)))
}

/// The meaning of a refusal's reason, in Chinese.
pub fn reason(name: &str) -> Option<&'static str> {
    CHINESE.word("meanings-of-reasons", Some(name))
}

/// The Chinese name of a detail of a device's entry, or of a request's field.
pub(crate) fn detail(name: &str) -> Option<&'static str> {
    CHINESE.word("names-of-details", Some(name))
}

/// The catalogue's entry for a head.
pub fn head(lang: Lang, name: &str) -> Option<&'static str> {
    lang.catalogue().word(&format!("head-{}", head_name(name)), None)
}

fn head_name(name: &str) -> String {
    name.replace(['\'', '(', ')'], "").replace([' ', '.', '-'], "_")
}

/// A code as a Fluent identifier. A text that is not ASCII is no code.
fn attribute(code: &str) -> Option<String> {
    code.is_ascii().then(|| code.replace(' ', "__").replace('.', "--").replace(['(', ')', ':', ','], ""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_space_and_a_hyphen_make_different_codes() {
        assert_eq!((of("in force").next(), of("in-force").next()), (Some("有效"), Some("已生效")));
        assert_eq!(of("已approved").next(), None);
    }
}
