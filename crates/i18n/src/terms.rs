//! The Chinese for a code whose set is not known.

use strongroom_profile::words::looks_like_code;

use crate::agency;
use crate::words::{self, reason_meaning};

/// The word for a code: the agency's for a role, the glossary's, or the agency's for a code of its own.
pub(crate) fn translate_term(code: &str) -> Option<&str> {
    let word = || words::chinese_words_for_code(code).next();
    let ours = agency::word_for_role(code).or_else(word).or_else(|| reason_meaning(code));
    ours.or_else(|| agency::word_for_maybe_quoted_code(code)).or_else(|| strip_code_from_choice(code))
}

/// The words of a choice that is told as its code and its words: either may be typed.
fn strip_code_from_choice(text: &str) -> Option<&str> {
    let (code, words) = text.split_once(' ')?;
    let is_word = words.starts_with(|letter: char| letter >= '\u{2e80}') && !words.contains(' ');
    // A text ends its list by 等特殊情况: as a choice of its own it has no 等.
    (looks_like_code(code) && is_word).then(|| words.strip_prefix('等').unwrap_or(words))
}
