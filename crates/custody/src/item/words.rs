//! The words that people look for, and the texts of an item that they are looked for in. Searches and holds share them.

mod word;

use strongroom_types::{ItemId, Refusal, limits, msg, named, rows::Rows};

use crate::{base::step::Stop, item::bytes};

pub(crate) use word::{CharacterMask, Word, fold_character};

/// Fewer digits of an id would be met by chance.
const ID_DIGITS_MIN: usize = 8;

/// One text of a card.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, minicbor::Encode, minicbor::Decode)]
pub struct SearchText {
    #[n(0)]
    pub field: Field,
    #[n(1)]
    pub text: String,
}

named! {
    /// The kind of a line. A card with too many lines loses those of the last fields.
    pub enum Field {
        0 Device = "device",
        1 File = "file",
        2 Case = "case",
        3 Activity = "activity",
        4 Party = "party",
        5 Place = "place",
        6 Matter = "matter",
        7 Officer = "officer",
        /// Who had the device.
        8 User = "user",
        9 Certificate = "certificate",
        /// Any other label.
        10 Label = "label",
    }
}

/// A word, and where it has to be.
pub(crate) struct Wanted {
    pub(crate) word: Word,
    fields: &'static [Field],
    /// The first and the last id that begin with it.
    pub(crate) ids: Option<[ItemId; 2]>,
    /// The items that have it as a digest.
    pub(crate) digested: Vec<ItemId>,
}

impl Field {
    pub(crate) const OF_OFFICER: &[Self] = &[Self::Officer, Self::User, Self::Certificate];

    /// Nearly every item has another such text. They are found only as a whole, which keeps the list of texts short.
    pub(crate) const fn matches_only_whole_text(self) -> bool {
        matches!(self, Self::File | Self::Activity)
    }

    /// Whether the catalogue shows it of a restricted item too.
    pub(crate) const fn is_shown_when_restricted(self) -> bool {
        matches!(self, Self::Device)
    }

    /// The fields in which the search looks for what a label of this name says. None if it has no such condition.
    pub(crate) fn search_fields_for_label(label: &str) -> Option<&'static [Self]> {
        match [Self::from_label(label), Self::from_label(&strongroom_types::text::fold_lookalikes(label))]
            .into_iter()
            .min()?
        {
            Self::Officer | Self::User | Self::Certificate => Some(Self::OF_OFFICER),
            Self::Party => Some(&[Self::Party]),
            Self::Place => Some(&[Self::Place]),
            Self::Matter => Some(&[Self::Matter]),
            Self::Device | Self::File | Self::Case | Self::Activity | Self::Label => {
                ["user_identity", "cert_numbers"].contains(&label).then_some(Self::OF_OFFICER)
            }
        }
    }

    pub(crate) fn from_label(name: &str) -> Self {
        match name {
            "officer" | "officers" | "执法人员" | strongroom_types::takeover::OFFICER => Self::Officer,
            "party" | "当事人" => Self::Party,
            "place" | "地点" => Self::Place,
            "content" | "inspect_content" | "摄录内容" => Self::Matter,
            _ => Self::Label,
        }
    }
}

impl Wanted {
    /// Whether it is the item's digest, or the beginning of its id.
    pub(crate) fn matches_id_or_digest(&self, item: ItemId) -> bool {
        self.ids.is_some_and(|[first, last]| (first..=last).contains(&item)) || self.digested.contains(&item)
    }

    pub(crate) fn matches_text(&self, SearchText { field, text }: &SearchText) -> bool {
        self.fields.contains(field)
            && if field.matches_only_whole_text() { self.word.equals_whole_text(text) } else { self.word.is_in(text) }
    }

    /// Like [`Self::matches_text`], but a part of a file's name or of an activity's number is enough, as it is for a list of items.
    pub(crate) fn matches_part_of_text(&self, line: &SearchText, letters: CharacterMask) -> bool {
        self.word.may_be_in_text_with_letters(letters)
            && self.fields.contains(&line.field)
            && self.word.is_in(&line.text)
    }
}

/// The words of these texts, each with the fields that its text is meant for.
pub(crate) fn parse_search_words(
    rows: &(impl Rows + ?Sized),
    typed: &[(&str, &'static [Field])],
) -> Result<Vec<Wanted>, Stop> {
    let mut words = Vec::new();
    let max = limits::SEARCH_WORDS_MAX;
    for &(text, fields) in typed {
        let text = text.replace(strongroom_types::text::is_invisible, "");
        for typed in text.split(|c: char| c.is_whitespace() || matches!(c, '，' | '、')).filter(|word| !word.is_empty())
        {
            if words.len() == max {
                return Err(Refusal::invalid(msg!("search-too-many-words", max)).into());
            }
            let word = Word::new(typed)?;
            let digits = Some(word.text()).filter(|text| text.len() >= ID_DIGITS_MIN && fields == Field::ALL);
            let digested = bytes::items_with_hex_digest(rows, digits.as_deref().unwrap_or_default())?;
            words.push(Wanted { word, fields, ids: digits.as_deref().and_then(id_range_for_prefix), digested });
        }
    }
    Ok(words)
}

pub(crate) fn truncated_search_text(field: Field, text: &str) -> SearchText {
    SearchText { field, text: text.trim_ascii().chars().take(limits::CARD_LINE_CHARS_MAX).collect() }
}

/// The first and the last id that begin with these digits.
pub(crate) fn id_range_for_prefix(digits: &str) -> Option<[ItemId; 2]> {
    Some([format!("{digits:0<32}").parse().ok()?, format!("{digits:f<32}").parse().ok()?])
}
