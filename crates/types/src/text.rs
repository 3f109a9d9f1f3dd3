//! Invisible characters, and spellings that people cannot tell apart.
//!
//! The rules compare names by [`fold_lookalikes`], so these tables are part of the rules. Unicode promises that the decompositions used here
//! never change.

use icu_normalizer::DecomposingNormalizer;

/// Radicals that PDFs give in place of characters and that Unicode does not map to them, each before its character.
const RADICALS: &str = "⼾户⾭青⺠民⻁虎⻄西⻅见⻆角⻉贝⻋车⻓长⻔门⻘青⻙韦⻚页⻛风⻜飞⻝食⻢马⻣骨⻤鬼⻥鱼⻦鸟⻧卤⻨麦⻩黄⻬齐⻮齿⻰龙⻳龟⺟母";

/// Whether a character has no shape and no width.
#[must_use]
pub const fn is_invisible(letter: char) -> bool {
    matches!(
        letter,
        '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{115f}' | '\u{1160}' | '\u{180b}'..='\u{180f}' | '\u{200b}'..='\u{200f}'
            | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{3164}' | '\u{fe00}'..='\u{fe0f}' | '\u{feff}' | '\u{ffa0}'
            | '\u{e0000}'..='\u{e0fff}'
    )
}

/// Whether it only chooses the form of the letter before it, as Uyghur and Mongolian names need.
#[must_use]
pub const fn is_shaping_character(letter: char) -> bool {
    matches!(letter, '\u{180b}'..='\u{180f}' | '\u{200c}' | '\u{200d}' | '\u{fe00}'..='\u{fe0f}' | '\u{e0100}'..='\u{e01ef}')
}

/// The first invisible character of a name, other than one that shapes an Arabic or Mongolian letter.
#[must_use]
pub fn find_invisible_character(name: &str) -> Option<char> {
    let is_joined = |letter| matches!(letter, '\u{620}'..='\u{6ff}' | '\u{1820}'..='\u{18af}');
    let mut pairs = [' '].into_iter().chain(name.chars()).zip(name.chars());
    let found =
        pairs.find(|(before, letter)| is_invisible(*letter) && !(is_shaping_character(*letter) && is_joined(*before)));
    found.map(|(_, letter)| letter)
}

/// The ASCII character for a full-width one, and a space for any kind of space.
#[must_use]
pub fn to_half_width(letter: char) -> char {
    match letter {
        '！'..='～' => char::from_u32(u32::from(letter) - 0xfee0).unwrap_or(letter),
        '\t'..='\r' | '\u{a0}' | '\u{2000}'..='\u{200a}' | '\u{202f}' | '\u{205f}' | '\u{3000}' => ' ',
        _ => letter,
    }
}

/// The one character that stands for all that look like this one. None for spaces, middle dots and what is invisible.
#[must_use]
pub fn fold_character(letter: char) -> Option<char> {
    if matches!(letter, '\u{4e00}'..='\u{9fff}') {
        return Some(letter);
    }
    match to_half_width(letter) {
        ' ' | '·' | '•' | '‧' | '∙' | '⋅' | '・' | '･' => None,
        '[' | '{' | '〔' | '【' | '〖' | '〘' | '﹙' | '﹝' => Some('('),
        ']' | '}' | '〕' | '】' | '〗' | '〙' | '﹚' | '﹞' => Some(')'),
        '‐'..='―' | '−' | '﹣' => Some('-'),
        '‘' | '’' => Some('\''),
        '“' | '”' => Some('"'),
        '○' => Some('〇'),
        '\u{2e80}'..='\u{2fd5}' | '\u{f900}'..='\u{fad9}' => {
            let own = RADICALS.chars().skip_while(|known| *known != letter).nth(1);
            own.or_else(|| DecomposingNormalizer::new_nfkd().normalize_iter([letter].into_iter()).next())
        }
        other => Some(other.to_ascii_lowercase()).filter(|other| !is_invisible(*other)),
    }
}

/// The normal form: two texts that people read as the same have the same one.
#[must_use]
pub fn fold_lookalikes(text: &str) -> String {
    text.chars().filter_map(fold_character).collect()
}

/// Whether two texts have the same normal form.
#[must_use]
pub fn are_lookalikes(one: &str, other: &str) -> bool {
    one.chars().filter_map(fold_character).eq(other.chars().filter_map(fold_character))
}

/// Whether a program has written a long number as `3.50203e+17` or `3.50203E17`, and lost its last digits. `12E5` may be a name.
#[must_use]
pub fn is_scientific_notation(text: &str) -> bool {
    let Some((digits, power)) = text.split_once(['e', 'E']) else { return false };
    let is_marked = digits.contains(['.', ',']) || power.starts_with('+');
    is_marked && power.parse::<u16>().is_ok() && digits.replacen(',', ".", 1).parse::<f64>().is_ok()
}

#[cfg(test)]
mod tests {
    use sha2::{Digest, Sha256};

    use super::*;

    #[test]
    fn spellings_that_people_read_as_one_have_one_form_and_others_keep_theirs() {
        let groups = [
            "城罚〔2026〕17号|城罚[2026]17号|城罚（2026）17号|城罚【2026】17号|城罚〔２０２６〕１７号|城罚〔2026〕 17号|\u{feff}城罚﹝2026﹞17号\u{200b}",
            "城罚〔2026〕71号",
            "苏F·00001|苏F00001|苏f•00001|苏Ｆ\u{3000}00001",
            "西安路方某|⻄安路\u{2f45}某|西安\u{f937}方某",
            "A-17|a—17|Ａ－17",
            "A1-7",
        ];
        let forms = groups.map(|group| {
            let first = fold_lookalikes(group.split('|').next().unwrap());
            group.split('|').for_each(|spelling| assert_eq!(fold_lookalikes(spelling), first, "{spelling}"));
            first
        });
        assert_eq!(std::collections::BTreeSet::from(forms).len(), groups.len());
    }

    #[test]
    fn the_form_of_every_character_is_final_and_never_changes() {
        let all: String = ('\0'..=char::MAX).collect();
        let once = fold_lookalikes(&all);
        assert!(fold_lookalikes(&once) == once);
        assert_eq!(hex::encode(&Sha256::digest(once)[..8]), "4a74b0a8f3bc810e", "names are filed by it");
    }

    #[test]
    fn only_what_shapes_a_letter_may_be_invisible() {
        assert_eq!(find_invisible_character("\u{feff}D1"), Some('\u{feff}'));
        assert_eq!(find_invisible_character("D\u{200c}1"), Some('\u{200c}'));
        assert_eq!(find_invisible_character("ئە\u{200c}لى ᠰᠠᠷ\u{180e}ᠠ"), None);
    }
}
