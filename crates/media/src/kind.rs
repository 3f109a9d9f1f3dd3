//! Which files of a card are evidence. A card also has players, and settings that can hold passwords.

use strongroom_types::{MediaType, media_facts::COMPANION_ENDINGS};

use crate::Content;

/// An unknown file above this size may be a film in a maker's own format.
const UNKNOWN_BYTES_MAX: u64 = 1 << 20;
const SETTINGS_AND_PROGRAMS: [&str; 18] = [
    "apk", "bat", "cab", "cfg", "cmd", "conf", "db", "dll", "dmg", "exe", "ico", "inf", "ini", "lnk", "msi", "pem",
    "so", "sys",
];
/// In the name of a text, these say that it holds settings.
const SETTINGS_WORDS: [&str; 7] = ["config", "passw", "setting", "setup", "wifi", "wlan", "密码"];
/// Folders in which systems keep what was deleted, or what a repair of the file system has found.
const BINS: [&str; 10] = [
    "$recycle.bin",
    "#recycle",
    "@recycle",
    ".recycle",
    "files_trashbin",
    "recycler",
    ".trash",
    "lost+found",
    "lost.dir",
    "found.0",
];

/// The kind of a file on a card.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Film, sound, a photo or a document, or what may be one.
    Recording,
    /// A log, a track or a preview. It needs no labels and closes no gap.
    Companion,
    /// It stays on the card.
    Other,
}

/// Whether a folder holds deleted or recovered files.
#[must_use]
pub fn is_recycle_bin(folder_name: &str) -> bool {
    BINS.iter().any(|bin| folder_name.to_lowercase().starts_with(bin))
}

/// Classifies the file at this path of a card.
#[must_use]
pub fn classify_file(path: &str, size_bytes: u64, content: &Content) -> Kind {
    let name = path.rsplit('/').next().unwrap_or_default().to_lowercase();
    let ending = name.rsplit_once('.').map_or("", |(_, ending)| ending);
    let is_recognised = !content.container.is_empty();
    if is_in_recycle_bin(path) {
        // A bin's own notes have the endings of the files that they describe.
        let is_recording =
            is_recognised || (size_bytes > UNKNOWN_BYTES_MAX && !SETTINGS_AND_PROGRAMS.contains(&ending));
        return if is_recording { Kind::Recording } else { Kind::Other };
    }
    let is_preview = ["lrv", "thm"].contains(&ending);
    if is_recognised && !is_preview {
        Kind::Recording
    } else if SETTINGS_AND_PROGRAMS.contains(&ending)
        || (ending == "txt" && SETTINGS_WORDS.iter().any(|word| name.contains(word)))
    {
        Kind::Other
    } else if COMPANION_ENDINGS.contains(&ending) {
        Kind::Companion
    } else if MediaType::from_file_name(&name).is_some() || size_bytes > UNKNOWN_BYTES_MAX {
        Kind::Recording
    } else {
        Kind::Other
    }
}

pub(crate) fn is_in_recycle_bin(path: &str) -> bool {
    path.rsplit('/').skip(1).any(is_recycle_bin)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recordings_are_known_by_content_and_settings_stay_on_the_card() {
        for (path, size_bytes, container, expected) in [
            ("DCIM/a.MP4", 0, "", Kind::Recording),
            ("DCIM/a.ini", 9000, "mp4", Kind::Recording),
            ("LOST.DIR/1234", 9000, "mp4", Kind::Recording),
            ("$RECYCLE.BIN/S-1/$RAB12.mp4", 9000, "mp4", Kind::Recording),
            ("$RECYCLE.BIN/S-1/$IAB12.mp4", 100, "", Kind::Other),
            ("DCIM/a.enc", 2 << 20, "", Kind::Recording),
            ("DCIM/a.LRV", 2 << 20, "mp4", Kind::Companion),
            ("LOG/20260105.TXT", 100, "", Kind::Companion),
            ("WiFi.txt", 100, "", Kind::Other),
            ("wifi.ini", 100, "", Kind::Other),
            ("Player.exe", 9 << 20, "", Kind::Other),
            ("index.dat", 100, "", Kind::Other),
        ] {
            assert_eq!(
                classify_file(path, size_bytes, &Content { container: container.into(), ..Content::default() }),
                expected,
                "{path}"
            );
        }
    }
}
