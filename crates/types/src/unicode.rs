//! Characters as Unicode 17 and Rust 1.95 knew them, with which the released rules were built.
//!
//! The standard library learns new characters with each version of Unicode. A replica that took one of them for a letter
//! would write other rows than a replica of an earlier release, so `apply` asks this module.

#[must_use]
pub fn is_alphanumeric(letter: char) -> bool {
    letter.is_alphanumeric() && !is_added_later(letter)
}

#[must_use]
pub fn is_numeric(letter: char) -> bool {
    letter.is_numeric() && !is_added_later(letter)
}

#[must_use]
pub fn to_uppercase(text: &str) -> String {
    let mut upper = String::with_capacity(text.len());
    for letter in text.chars() {
        // Some old letters got their capital only later.
        if is_added_later(letter) || letter.to_uppercase().any(is_added_later) {
            upper.push(letter);
        } else {
            upper.extend(letter.to_uppercase());
        }
    }
    upper
}

/// The text between double quotes, with escapes for what cannot be seen, as `{:?}` wrote it.
#[must_use]
pub fn quote(text: &str) -> String {
    let mut quoted = String::from('"');
    for letter in text.chars() {
        // Rust has changed its mind on these two kinds since.
        let is_hangul_filler = matches!(letter, '\u{115F}' | '\u{1160}' | '\u{3164}' | '\u{FFA0}');
        let is_half_width_sound_mark = matches!(letter, '\u{FF9E}' | '\u{FF9F}');
        if letter == '\'' || is_hangul_filler {
            quoted.push(letter);
        } else if is_half_width_sound_mark || is_added_later(letter) {
            quoted.extend(letter.escape_unicode());
        } else {
            quoted.extend(letter.escape_debug());
        }
    }
    quoted.push('"');
    quoted
}

/// The characters that Unicode 18 added, as far as an answer above depends on them.
const fn is_added_later(letter: char) -> bool {
    matches!(letter, '\u{558}'
        | '\u{58B}'..='\u{58C}'
        | '\u{5C8}'..='\u{5C9}'
        | '\u{208F}'
        | '\u{209D}'..='\u{209F}'
        | '\u{20C2}'..='\u{20C4}'
        | '\u{2E60}'..='\u{2E63}'
        | '\u{A7DD}'
        | '\u{A7E2}'
        | '\u{AB6C}'..='\u{AB6D}'
        | '\u{107BB}'..='\u{107BF}'
        | '\u{10EC9}'..='\u{10ECD}'
        | '\u{10ED9}'..='\u{10EEE}'
        | '\u{10EF3}'
        | '\u{10EF5}'
        | '\u{10EF7}'..='\u{10EF8}'
        | '\u{11B0A}'
        | '\u{11DF0}'..='\u{11DF1}'
        | '\u{1246F}'
        | '\u{12475}'..='\u{1247F}'
        | '\u{12550}'..='\u{12686}'
        | '\u{18CD6}'..='\u{18CDA}'
        | '\u{18D1F}'..='\u{18D20}'
        | '\u{18E00}'..='\u{19191}'
        | '\u{191A0}'..='\u{191D2}'
        | '\u{1B123}'..='\u{1B128}'
        | '\u{1B168}'
        | '\u{1CED2}'..='\u{1CED4}'
        | '\u{1CEDD}'..='\u{1CEDF}'
        | '\u{1CEF1}'..='\u{1CEFD}'
        | '\u{1D1EB}'..='\u{1D1FF}'
        | '\u{1D253}'..='\u{1D25A}'
        | '\u{1D25D}'..='\u{1D25E}'
        | '\u{1D260}'..='\u{1D27F}'
        | '\u{1D6A6}'
        | '\u{1DB00}'..='\u{1DB1C}'
        | '\u{1DF1F}'..='\u{1DF24}'
        | '\u{1DF2B}'..='\u{1DF81}'
        | '\u{1DF90}'..='\u{1DF96}'
        | '\u{1DFCD}'..='\u{1DFFF}'
        | '\u{1F1AE}'
        | '\u{1F6D9}'
        | '\u{1F7DA}'..='\u{1F7DB}'
        | '\u{1F7F1}'..='\u{1F7FF}'
        | '\u{1FA8B}'..='\u{1FA8D}'
        | '\u{1FACC}'
        | '\u{1FADD}'
        | '\u{1FAEB}'
        | '\u{1FAF9}'..='\u{1FAFA}'
        | '\u{2B81E}'
        | '\u{3D000}'..='\u{3FC3F}')
}
