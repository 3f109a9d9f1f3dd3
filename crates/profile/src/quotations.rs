//! Compares what a profile quotes with the text of its regulation.

use crate::{Profile, explain};

/// Stands in a quotation for words that are left out.
const OMISSION: &str = "……";

/// One quotation, and whether the text has it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Quotation {
    /// Its first place in the profile, such as `floor`.
    pub place: String,
    pub article: String,
    /// The first part between omissions that the text lacks, or has only before an earlier part.
    pub missing: Option<String>,
}

/// Each different quotation of the profile. White space does not count, because copies break their lines differently.
#[must_use]
pub fn compare_with_regulation(profile: &Profile, text: &str) -> Vec<Quotation> {
    let text = remove_whitespace(text);
    let stated = explain::describe_stated_values(profile).into_iter().map(|line| (line.place, line.source));
    let mut quotations: Vec<Quotation> = Vec::new();
    for (place, source) in stated.chain(profile.open.clone()) {
        if !source.article.is_empty() && quotations.iter().all(|known| known.article != source.article) {
            quotations.push(Quotation {
                place,
                missing: first_missing_part(&source.article, &text),
                article: source.article,
            });
        }
    }
    quotations
}

fn first_missing_part(article: &str, mut text: &str) -> Option<String> {
    for part in article.split(OMISSION) {
        match text.split_once(&remove_whitespace(part)) {
            Some((_, rest)) => text = rest,
            None => return Some(part.to_owned()),
        }
    }
    None
}

fn remove_whitespace(text: &str) -> String {
    text.chars().filter(|letter| !letter.is_whitespace()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parts_of_a_quotation_are_looked_for_in_their_order() {
        let text = remove_whitespace("第一条　资料保存\r\n不少于 六个月，由专人保管。");
        for (article, expected) in [
            ("保存不少于六个月", None),
            ("……资料……专人 保管……", None),
            ("保存不少于三个月", Some("保存不少于三个月")),
            ("专人保管……六个月", Some("六个月")),
            ("资料……资料", Some("资料")),
        ] {
            assert_eq!(first_missing_part(article, &text).as_deref(), expected, "{article}");
        }
    }
}
