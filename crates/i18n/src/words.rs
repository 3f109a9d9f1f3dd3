//! Single words of the catalogues: heads of columns, and the Chinese for codes.

use std::sync::LazyLock;

use strongroom_types::message::read_locale_file;

use crate::Lang;
use crate::catalogue::CHINESE;

/// The entries `codes-…` of `zh.ftl`, in their order.
static SETS: LazyLock<Vec<CodeSet>> = LazyLock::new(|| {
    let set = |line: &str| {
        let (id, names) = line.split_once(" = ").filter(|(id, _)| id.starts_with("codes-"))?;
        Some(CodeSet { id: id.to_owned(), names: names.split(' ').map(str::to_owned).collect() })
    };
    read_locale_file("zh.ftl").lines().filter_map(set).collect()
});

/// Codes of one kind, such as the states of a case.
pub struct CodeSet {
    id: String,
    /// The names by which code asks for it. The first is its own.
    pub(crate) names: Vec<String>,
}

impl CodeSet {
    /// The sets with this name. `volume_state` and `volume.state` are the same name.
    pub fn all_with_name(name: &str) -> Vec<&'static Self> {
        let name = normalise_head_name(name);
        SETS.iter().filter(|set| set.has_name(&name)).collect()
    }

    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.names.iter().any(|known| known == name)
    }

    /// Whether a sentence may stand in place of a code.
    pub(crate) fn allows_sentence_for_code(&self) -> bool {
        self.has_name("…")
    }

    pub(crate) fn word(&self, code: &str) -> Option<&'static str> {
        CHINESE.text_if_single_line(&self.id, Some(&fluent_identifier(code)?))
    }
}

/// The words that a code has in any set, in the order of the catalogue.
pub fn chinese_words_for_code(code: &str) -> impl Iterator<Item = &'static str> {
    let attribute = fluent_identifier(code);
    SETS.iter().filter_map(move |set| CHINESE.text_if_single_line(&set.id, Some(attribute.as_ref()?)))
}

/// The words for a value of the command line. One that is a class has that word alone, because `open` typed as 打开 or 有效 would
/// end every class of an item.
pub(crate) fn chinese_words_for_choice(code: &str) -> impl Iterator<Item = &'static str> {
    let as_class = CodeSet::all_with_name("class").into_iter().find_map(|set| set.word(code));
    as_class.map_or_else(|| chinese_words_for_code(code).collect(), |word| vec![word]).into_iter()
}

/// The meaning of a refusal's reason, in Chinese.
pub fn reason_meaning(name: &str) -> Option<&'static str> {
    CHINESE.text_if_single_line("meanings-of-reasons", Some(name))
}

/// The Chinese name of a detail of a device's entry, or of a request's field.
pub(crate) fn chinese_detail_name(name: &str) -> Option<&'static str> {
    CHINESE.text_if_single_line("names-of-details", Some(name))
}

/// The catalogue's entry for a head.
pub fn find_column_head(lang: Lang, name: &str) -> Option<&'static str> {
    lang.catalogue().text_if_single_line(&format!("head-{}", normalise_head_name(name)), None)
}

fn normalise_head_name(name: &str) -> String {
    name.replace(['\'', '(', ')'], "").replace([' ', '.', '-'], "_")
}

/// A code as a Fluent identifier. A text that is not ASCII is no code.
fn fluent_identifier(code: &str) -> Option<String> {
    code.is_ascii().then(|| code.replace(' ', "__").replace('.', "--").replace(['(', ')', ':', ','], ""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_space_and_a_hyphen_make_different_codes() {
        assert_eq!(
            (chinese_words_for_code("in force").next(), chinese_words_for_code("in-force").next()),
            (Some("有效"), Some("已生效"))
        );
        assert_eq!(chinese_words_for_code("已approved").next(), None);
    }
}
