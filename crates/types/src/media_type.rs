//! The kinds of material. Every rule treats all of them alike (R-000-2).

use std::{fmt, str::FromStr};

use crate::{Joint, Message, ToMessage, named};

named! {
    /// The kind of material that an original is 资料种类, as the sender says.
    pub enum MediaType {
        /// 录像.
        0 Video = "video",
        /// 录音.
        1 Audio = "audio",
        /// 照片.
        2 Photo = "photo",
        /// 文书: a signed form, a statement, a letter. It is no recording.
        3 Document = "document",
    }
}

impl MediaType {
    /// Guesses the type from the ending of a file's name. The rules ask this of items that were sealed without a type,
    /// so a change needs a new rules version.
    #[must_use]
    pub fn from_file_name(file_name: &str) -> Option<Self> {
        match file_name.rsplit_once('.')?.1.to_ascii_lowercase().as_str() {
            "mp4" | "m4v" | "mov" | "avi" | "mkv" | "webm" | "ts" | "mts" | "m2ts" | "mpg" | "mpeg" | "ps" | "vob"
            | "wmv" | "asf" | "flv" | "3gp" | "dav" | "264" | "265" | "h264" | "h265" => Some(Self::Video),
            "wav" | "mp3" | "m4a" | "aac" | "amr" | "flac" | "ogg" | "opus" | "wma" => Some(Self::Audio),
            "jpg" | "jpeg" | "png" | "heic" | "tif" | "tiff" | "bmp" | "dng" | "webp" => Some(Self::Photo),
            "pdf" | "ofd" | "doc" | "docx" | "xls" | "xlsx" | "wps" | "txt" => Some(Self::Document),
            _ => None,
        }
    }

    /// Whether it records a stretch of time.
    #[must_use]
    pub const fn has_duration(self) -> bool {
        matches!(self, Self::Video | Self::Audio)
    }
}

/// A word that names none.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, ToMessage)]
#[message("media-type-unknown", text = Message::quoted(_0), media_types = Joint::Comma.join_terms(MediaType::ALL.map(MediaType::name)))]
pub struct MediaTypeError(String);

impl fmt::Display for MediaType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for MediaType {
    type Err = MediaTypeError;

    fn from_str(text: &str) -> Result<Self, MediaTypeError> {
        Self::from_name(text).ok_or_else(|| MediaTypeError(text.to_owned()))
    }
}
