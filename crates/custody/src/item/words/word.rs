//! A word of a search, and what it stands for: `鑫禾`, `xinhe`, `xh` and `鑫h` are all in 鑫禾餐饮店.
//!
//! Every reading of a character counts, so 单 is found by `dan` and by `shan`. Holds match by readings too, so the
//! table of readings is part of the rules.

use std::cell::Cell;

use pinyin::ToPinyinMulti;
use strongroom_types::{Message, Refusal, msg, text};

/// Bit `n` says that the first `n` letters of a word are matched.
type Matched = u128;
const LETTERS_MAX: usize = 127;
/// Characters below this are looked up once for each word. All common Chinese ones are.
const REMEMBERED: usize = 0xa000;

/// A word that is looked for.
#[derive(Clone, Debug)]
pub(crate) struct Word {
    /// As stored keys have it.
    whole: String,
    /// Without what people do not see or type.
    letters: Vec<char>,
    needs: CharacterMask,
    may_be_pinyin: bool,
    /// For each character that was met, what it matches of the word's beginning, and bit 0. A reading has at most six letters.
    beginnings: Vec<Cell<u8>>,
}

/// The characters and readings of a text, hashed into bits. It rules most of a thousand holds out at once.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CharacterMask(u128);

impl CharacterMask {
    pub(crate) fn from_text(text: &str) -> Self {
        Self::from_characters(significant_characters(text).flat_map(|(_, character)| {
            let read = character.to_pinyin_multi().into_iter().flatten().flat_map(|reading| reading.plain().chars());
            read.flat_map(|letter| [fold_character(letter), if letter == 'ü' { 'u' } else { letter }])
                .chain([character])
        }))
    }

    fn from_characters(characters: impl Iterator<Item = char>) -> Self {
        Self(characters.fold(0, |bits, character| bits | 1 << (u32::from(character) % u128::BITS)))
    }
}

impl Word {
    pub(crate) fn new(typed: &str) -> Result<Self, Refusal> {
        // `.mp4` is in `a.mp4`, whose dot does not count.
        let letters: Vec<_> =
            significant_characters(typed.trim_start_matches(['.', '-'])).map(|(_, letter)| letter).collect();
        if letters.is_empty() {
            return Err(Refusal::invalid(msg!("search-word-only-punctuation", word = Message::quoted(typed))));
        }
        if letters.len() > LETTERS_MAX {
            return Err(Refusal::invalid(msg!("search-word-too-long", max = LETTERS_MAX)));
        }
        let beginnings = Vec::new();
        let needs = CharacterMask::from_characters(letters.iter().copied());
        let whole = typed.chars().map(fold_character).collect();
        Ok(Self { whole, may_be_pinyin: letters.iter().any(char::is_ascii_lowercase), letters, needs, beginnings })
    }

    /// Spends 40 KiB to be quicker in a million texts.
    pub(crate) fn enable_cache(&mut self) {
        self.beginnings = vec![Cell::new(0); REMEMBERED];
    }

    /// False only if it is not in a text that has these letters.
    pub(crate) const fn may_be_in_text_with_letters(&self, letters: CharacterMask) -> bool {
        self.needs.0 & !letters.0 == 0
    }

    pub(crate) fn text(&self) -> String {
        self.whole.clone()
    }

    pub(crate) fn equals_whole_text(&self, text: &str) -> bool {
        text.chars().map(fold_character).eq(self.whole.chars())
    }

    pub(crate) fn is_in(&self, text: &str) -> bool {
        self.first_match_end(text).is_some()
    }

    /// The first part of `text` that it stands for.
    pub(crate) fn first_matching_substring<'a>(&self, text: &'a str) -> Option<&'a str> {
        let text = &text[..self.first_match_end(text)?];
        text.char_indices().rev().map(|(start, _)| &text[start..]).find(|part| self.is_in(part))
    }

    fn first_match_end(&self, text: &str) -> Option<usize> {
        let mut matched = 0;
        for (end, character) in significant_characters(text) {
            let going_on = if matched == 0 { 0 } else { self.advance_match(matched, character) };
            matched = going_on | self.match_first_character(character);
            if matched >> self.letters.len() != 0 {
                return Some(end);
            }
        }
        None
    }

    /// A search by words alone asks this a million times, of a few thousand different characters.
    fn match_first_character(&self, character: char) -> Matched {
        let known = self.beginnings.get(character as usize);
        if let Some(bits @ 1..) = known.map(Cell::get) {
            return Matched::from(bits & !1);
        }
        let matched = self.advance_match(1, character);
        if let (Some(known), Ok(bits)) = (known, u8::try_from(matched)) {
            known.set(bits | 1);
        }
        matched
    }

    fn advance_match(&self, mut before: Matched, character: char) -> Matched {
        let readings = if self.may_be_pinyin { character.to_pinyin_multi() } else { None };
        let mut after = 0;
        while before != 0 {
            let at = before.trailing_zeros() as usize;
            before &= before - 1;
            let rest = &self.letters[at..];
            after |= Matched::from(rest.first() == Some(&character)) << (at + 1);
            for reading in readings.into_iter().flatten() {
                after |= pinyin_prefix_lengths(reading.plain(), rest) << at;
            }
        }
        after
    }
}

/// The characters that count, in their normal form, each with where it ends. People write 江北路88号 and 江北路 88 号, `xian` and
/// `xi'an`, 苏F00001, 苏F·00001 and 苏F-00001.
fn significant_characters(typed: &str) -> impl Iterator<Item = (usize, char)> {
    let mut follows_letter = false;
    typed.char_indices().filter_map(move |(at, written)| {
        let letter = fold_character(text::fold_character(written)?);
        let is_separator = letter == '\'' || (follows_letter && matches!(letter, '-' | '.'));
        follows_letter = letter.is_ascii_lowercase();
        (!is_separator).then_some((at + written.len_utf8(), letter))
    })
}

/// How many letters at the beginning of `typed` can stand for a reading: its first letter, `zh` `ch` `sh`, or all of it.
fn pinyin_prefix_lengths(reading: &str, typed: &[char]) -> Matched {
    let mut lengths = 0;
    let mut length = 0;
    for letter in reading.chars() {
        if !typed.get(length).is_some_and(|typed| *typed == fold_character(letter) || (letter, *typed) == ('ü', 'u')) {
            return lengths;
        }
        length += 1;
        lengths |= Matched::from(length == 1 || letter == 'h') << length;
    }
    lengths | (1 << length)
}

/// A character without what keyboards differ in: case, width, the kind of bracket. Stored keys are made with this, so it is a part
/// of the format, and asks no table of Unicode.
pub(crate) fn fold_character(character: char) -> char {
    let narrow = match character {
        '！'..='～' => char::from_u32(u32::from(character) - 0xfee0).unwrap_or(character),
        _ => character,
    };
    match narrow {
        '[' | '〔' | '【' => '(',
        ']' | '〕' | '】' => ')',
        'ü' => 'v',
        _ => narrow.to_ascii_lowercase(),
    }
}
