//! The facts that a sender read from a file, and the source of each. The cluster stores it as the sender's word.

use std::collections::BTreeSet;
use std::fmt;

use crate::{ItemId, MediaType, UnixMillis, named};

/// The endings of logs, tracks and previews. The rules tie files by them, so a change needs a new rules version.
pub const COMPANION_ENDINGS: [&str; 8] = ["gps", "gpx", "log", "lrv", "nmea", "srt", "thm", "txt"];

/// Most tracks whose codec is named.
pub const CODECS_MAX: usize = 16;
/// Longest name of a container or a codec.
pub const FORMAT_BYTES_MAX: usize = 32;
pub const PATH_BYTES_MAX: usize = 4096;
pub const PAUSES_MAX: usize = 256;
/// Most dark stretches of a file, and most silent ones.
pub const BLANKS_MAX: usize = 64;
/// The findings of a file that has such stretches.
pub const DARK_STRETCH: &str = "DARK_STRETCH";
pub const SILENT_STRETCH: &str = "SILENT_STRETCH";

named! {
    pub enum Source {
        0 Unknown = "unknown",
        /// The sender gave it.
        1 Typed = "typed",
        /// The file's name.
        2 Name = "name",
        3 Content = "content",
        /// The file's times. Those of a copy may be the time of copying.
        4 FileSystem = "file-system",
        /// The original that the item was derived from.
        5 Original = "original",
        /// A correction after the seal.
        6 Correction = "correction",
    }
}

named! {
    /// An anomaly that a sender found in a file.
    pub enum Finding {
        /// It is empty, cut short, or lacks its index.
        0 Unfinished = "UNFINISHED",
        1 TimesDisagree = "TIME_SOURCES_DISAGREE",
        2 TypesDisagree = "TYPE_SOURCES_DISAGREE",
        /// Its only time was read as Beijing time, and may be 8 hours off.
        3 ZoneAssumed = "TIME_ZONE_ASSUMED",
        /// It lay in a recycle bin, or among recovered files.
        4 FoundDeleted = "FOUND_DELETED",
        /// Its length may hide pauses.
        5 PausesNotChecked = "PAUSES_NOT_CHECKED",
        /// The officer marked it as important on the camera 重点文件.
        6 Marked = "MARKED_IMPORTANT",
        /// Its source was gone before a second reading.
        7 ReadOnce = "READ_ONCE",
        /// Its source gave other bytes at another reading, so it is one of several versions.
        8 ReadsDiffer = "READS_DIFFER",
        /// The camera and the file's name give different devices.
        9 DeviceDisputed = "DEVICE_DISPUTED",
        /// The camera's counter skips a number before it.
        10 CounterGap = "COUNTER_GAP",
        /// It came through a vendor's dock, which may have cleared the camera. Proof begins at that dock's folder.
        11 ViaFolder = "VIA_FOLDER",
        /// It ends after its camera was docked.
        12 ClockFault = "CLOCK_FAULT",
        /// It is a later chapter of a recording, and its only time is that of the first.
        13 FirstChapterTime = "TIME_OF_FIRST_CHAPTER",
        /// It came from an old store. Proof begins at its seal, and what is said of the time before is that system's claim.
        14 TakenOver = "TAKEN_OVER",
        /// The old store's index has another digest for it.
        15 OldDigestDiffers = "OLD_DIGEST_DIFFERS",
    }
}

/// The facts with which an original is sealed. Where the length is unknown, it ends when it starts.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct FileDescription {
    #[n(0)]
    pub start: UnixMillis,
    #[n(1)]
    pub end: UnixMillis,
    #[n(2)]
    pub media_type: Option<MediaType>,
    #[n(3)]
    pub facts: MediaFacts,
}

/// Empty fields are unknown.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct MediaFacts {
    #[n(0)]
    pub start_source: Source,
    #[n(1)]
    pub length_source: Source,
    #[n(2)]
    pub type_source: Source,
    #[n(3)]
    pub container: String,
    #[n(4)]
    pub codecs: Vec<String>,
    /// Width and height.
    #[n(5)]
    pub picture: Option<(u32, u32)>,
    /// Personal data, so it is in no record.
    #[n(6)]
    pub position: Option<Position>,
    /// Where it lay on its card; empty for a file that was named by itself.
    #[n(7)]
    pub path: String,
    #[n(8)]
    pub findings: BTreeSet<Finding>,
    /// Whether it is a log, a track or a preview. Those need no labels and close no gaps.
    #[n(9)]
    pub is_companion: bool,
    /// The recording of the same name, as long as which a companion is kept.
    #[n(10)]
    pub companion_of: Option<ItemId>,
    /// In order. Where a file has too many, the last reaches to its end.
    #[n(11)]
    pub pauses: Vec<Pause>,
    /// Where its picture is dark, in order. None if that was not checked.
    #[n(12)]
    pub dark: Option<Vec<Pause>>,
    /// Where it has no sound, in order. None if that was not checked.
    #[n(13)]
    pub silent: Option<Vec<Pause>>,
}

impl MediaFacts {
    /// Nothing is known.
    pub const UNKNOWN: Self = Self {
        start_source: Source::Unknown,
        length_source: Source::Unknown,
        type_source: Source::Unknown,
        container: String::new(),
        codecs: Vec::new(),
        picture: None,
        position: None,
        path: String::new(),
        findings: BTreeSet::new(),
        is_companion: false,
        companion_of: None,
        pauses: Vec::new(),
        dark: None,
        silent: None,
    };

    /// The dark and the silent stretches, where they were checked, each list with the name of its finding.
    pub fn dark_and_silent_stretches(&self) -> impl Iterator<Item = (&'static str, &[Pause])> {
        let both = [(DARK_STRETCH, &self.dark), (SILENT_STRETCH, &self.silent)];
        both.into_iter().filter_map(|(finding, stretches)| Some((finding, stretches.as_deref()?)))
    }
}

/// The dark and the silent stretches that replace those of an item. None says that nobody has checked.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Blanks {
    #[n(0)]
    pub dark: Option<Vec<Pause>>,
    #[n(1)]
    pub silent: Option<Vec<Pause>>,
}

/// A time in which a file lacks picture, sound or both, counted from its start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Pause {
    #[n(0)]
    pub from_ms: u32,
    #[n(1)]
    pub to_ms: u32,
}

/// Latitude and longitude in millionths of a degree, in whichever datum the device uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Position(#[n(0)] i32, #[n(1)] i32);

impl Position {
    /// None off the earth, and at 0, 0, which devices write before they have a fix.
    #[must_use]
    pub fn new(latitude: i64, longitude: i64) -> Option<Self> {
        let within =
            |part: i64, max: u32| i32::try_from(part).ok().filter(|part| part.unsigned_abs() <= max * 1_000_000);
        Some(Self(within(latitude, 90)?, within(longitude, 180)?)).filter(|position| *position != Self(0, 0))
    }

    /// Reads what [`Position`] prints.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let part = |text: &str| {
            text.split_once('.')
                .filter(|(_, fraction)| fraction.len() == 6)
                .and_then(|(whole, fraction)| format!("{whole}{fraction}").parse().ok())
        };
        text.split_once(',').and_then(|(latitude, longitude)| Self::new(part(latitude)?, part(longitude)?))
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.6},{:.6}", f64::from(self.0) / 1e6, f64::from(self.1) / 1e6)
    }
}
