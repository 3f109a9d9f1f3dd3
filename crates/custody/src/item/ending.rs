//! What the ending of a file's name says of it. A sender's word can make any file a companion, and none less of one.

use strongroom_types::{MediaType, media_facts::COMPANION_ENDINGS};

use crate::item::ItemRow;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    /// Film, sound or photo.
    Footage,
    /// A log, a track or a preview.
    Companion,
    /// It may be a film in a maker's own format, or lie beside one.
    Other,
}

impl Ending {
    pub(crate) fn from_file_name(file_name: &str) -> Self {
        if COMPANION_ENDINGS.contains(&lowercase_ending(file_name).as_str()) {
            return Self::Companion;
        }
        match MediaType::from_file_name(file_name) {
            Some(MediaType::Document) | None => Self::Other,
            Some(_) => Self::Footage,
        }
    }
}

/// The ending in small letters, without its dot.
pub(crate) fn lowercase_ending(file_name: &str) -> String {
    file_name.rsplit_once('.').map_or("", |(_, ending)| ending).to_ascii_lowercase()
}

/// Whether an item's sender or its name calls it a companion.
pub(crate) fn is_companion_by_sender_or_name(item: &ItemRow) -> bool {
    item.description.is_companion() || Ending::from_file_name(&item.description.file_name) == Ending::Companion
}

/// False for most films, which saves looking for their ties. A later statement can have changed name or type.
pub(crate) fn may_be_companion(item: &ItemRow) -> bool {
    let about = &item.description;
    about.is_companion() || !item.statements.is_empty() || Ending::from_file_name(&about.file_name) != Ending::Footage
}
