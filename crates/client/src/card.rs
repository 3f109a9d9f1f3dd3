//! What there is to ingest: files that were named, and everything in folders but what is no footage for certain.
//!
//! Footage is taken as it comes, empty files too: that a recording was begun is worth knowing. Left out are the tool's own
//! files and what operating systems leave on a card; both are said.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use strongroom_types::UnixMillis;

use crate::Failure;

/// Files to ingest, in order.
#[derive(Debug, Default)]
pub struct Found {
    pub files: Vec<PathBuf>,
    /// Their bytes together.
    pub size_bytes: u64,
    pub skipped: BTreeMap<Why, Vec<PathBuf>>,
    /// Folders that could not be read to the end. What was seen of them is among the files.
    pub unread: Vec<(PathBuf, Failure)>,
}

/// Why something is not ingested.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Why {
    /// A receipt, or the state of an upload.
    Ours,
    /// What an operating system leaves everywhere.
    System,
    /// What a device signed of the file beside it, which takes it along.
    Proof,
    /// A link, a pipe: nothing that a device recorded.
    Special,
}

/// What operating systems leave on cards, in lower case.
const SYSTEM: [&str; 11] = [
    ".ds_store",
    ".fseventsd",
    ".spotlight-v100",
    ".temporaryitems",
    ".trashes",
    "$recycle.bin",
    "desktop.ini",
    "indexervolumeguid",
    "lost+found",
    "system volume information",
    "thumbs.db",
];

/// Looks at everything that was named. `proofs` is how the names of files end that a device signed.
pub fn look(paths: &[PathBuf], proofs: Option<&str>) -> Found {
    let (mut found, mut seen) = (Found::default(), BTreeSet::new());
    // The last is looked at first.
    let mut left: Vec<PathBuf> = paths.iter().rev().cloned().collect();
    let named: BTreeSet<&PathBuf> = paths.iter().collect();
    while let Some(path) = left.pop() {
        if !seen.insert(path.clone()) {
            continue;
        }
        // What was named may be a link; in a folder a link leads away from the card.
        let metadata = if named.contains(&path) { fs::metadata(&path) } else { fs::symlink_metadata(&path) };
        let Ok(metadata) = metadata else {
            // Reading it will say why not.
            found.files.push(path);
            continue;
        };
        if let Some(why) = left_out(&path, proofs) {
            found.skipped.entry(why).or_default().push(path);
        } else if metadata.is_dir() {
            let mut inside = Vec::new();
            if let Err(error) = list(&path, &mut inside) {
                let failure = Failure::file("read", &path)(error);
                found.unread.push((path, failure));
            }
            inside.sort_unstable_by(|a, b| b.cmp(a));
            left.append(&mut inside);
        } else if metadata.is_file() {
            found.size_bytes += metadata.len();
            found.files.push(path);
        } else {
            found.skipped.entry(Why::Special).or_default().push(path);
        }
    }
    found
}

fn list(folder: &Path, inside: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        inside.push(entry?.path());
    }
    Ok(())
}

fn left_out(path: &Path, proofs: Option<&str>) -> Option<Why> {
    let name = path.file_name()?.to_string_lossy().into_owned();
    let lower = name.to_lowercase();
    // `._MOV0001.MP4` holds what a Mac knows of MOV0001.MP4.
    let of_a_mac = name.strip_prefix("._").is_some_and(|other| path.with_file_name(other).exists());
    if of_a_mac || SYSTEM.contains(&lower.as_str()) {
        return Some(Why::System);
    }
    if name.ends_with(".strongroom-upload") || (name.contains(".receipt") && is_receipt(path)) {
        return Some(Why::Ours);
    }
    let signed = name.strip_suffix(proofs?).filter(|signed| !signed.is_empty())?;
    path.with_file_name(signed).is_file().then_some(Why::Proof)
}

/// A device may call its own files so: ours say what they are.
fn is_receipt(path: &Path) -> bool {
    let mut head = [0; 64];
    let read = File::open(path).and_then(|mut file| file.read(&mut head));
    read.is_ok_and(|count| String::from_utf8_lossy(&head[..count]).contains("\"strongroom-receipt/"))
}

/// No camera writes to one file for longer: then the file's times say nothing of its beginning.
const RECORDING_MAX: Duration = Duration::from_secs(24 * 3600);

/// Start and end of a recording by its file, which its device last writes to when the recording ends. A film says how long it
/// is; of others the creation of the file tells when they began.
pub fn times_of(film: Option<Duration>, created: Option<SystemTime>, modified: SystemTime) -> (UnixMillis, UnixMillis) {
    // Cards keep the last writing to two seconds, and may so have it before the creation.
    let written = || created.and_then(|created| modified.duration_since(created).ok());
    let long = film.or_else(written).filter(|long| *long <= RECORDING_MAX).unwrap_or_default();
    let end = unix_millis(modified);
    (end.plus_ms(-i64::try_from(long.as_millis()).unwrap_or(0)), end)
}

pub fn unix_millis(time: SystemTime) -> UnixMillis {
    let ms = |duration: Duration| i64::try_from(duration.as_millis()).unwrap_or(i64::MAX);
    match time.duration_since(SystemTime::UNIX_EPOCH) {
        Ok(since) => UnixMillis(ms(since)),
        Err(before) => UnixMillis(-ms(before.duration())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_card_is_taken_whole_but_for_what_is_no_footage() {
        let card = tempfile::tempdir().expect("a folder");
        let at = |name: &str| card.path().join(name);
        for folder in ["DCIM/101", "DCIM/100", "System Volume Information", "empty"] {
            fs::create_dir_all(at(folder)).expect("a folder");
        }
        for (name, content) in [
            ("DCIM/100/b.mp4", "footage"),
            ("DCIM/100/b.mp4.sig", "signed"),
            ("DCIM/100/b.mp4.receipt", "{\n  \"format\": \"strongroom-receipt/1\",\n"),
            ("DCIM/100/._b.mp4", "a Mac"),
            ("DCIM/100/.DS_Store", "a Mac"),
            ("DCIM/100/Thumbs.db", "Windows"),
            ("DCIM/101/a.mp4", ""),
            ("DCIM/101/other.receipt", "of a shop"),
            ("System Volume Information/WPSettings.dat", "Windows"),
            ("lonely.sig", "of nothing"),
        ] {
            fs::write(at(name), content).expect("writes");
        }
        std::os::unix::fs::symlink(at("DCIM/100/b.mp4"), at("link")).expect("links");
        let found = look(&[card.path().to_owned(), at("DCIM/100/b.mp4")], Some(".sig"));
        let files = ["DCIM/100/b.mp4", "DCIM/101/a.mp4", "DCIM/101/other.receipt", "lonely.sig"].map(at);
        assert_eq!((found.files, found.size_bytes), (files.into(), 7 + 9 + 10));
        let counts: Vec<_> = found.skipped.iter().map(|(why, paths)| (*why, paths.len())).collect();
        assert_eq!(counts, [(Why::Ours, 1), (Why::System, 4), (Why::Proof, 1), (Why::Special, 1)]);

        // What is named is taken, a link as well; what is not there will be said.
        let found = look(&[at("link"), at("absent")], None);
        assert_eq!(found.files, [at("link"), at("absent")]);
    }

    #[test]
    fn a_recording_ends_with_the_last_writing_and_began_as_its_file_says() {
        let at = |seconds: u64| SystemTime::UNIX_EPOCH + Duration::from_secs(seconds);
        for (film, created, modified, expected) in [
            (None, Some(1000), 1300, (1000, 1300)),
            (None, None, 1300, (1300, 1300)),
            // To two seconds, and copied from elsewhere.
            (None, Some(1301), 1300, (1300, 1300)),
            (None, Some(1000), 1000 + 2 * 24 * 3600, (173_800, 173_800)),
            (Some(60), Some(9000), 1300, (1240, 1300)),
        ] {
            let (start, end) = times_of(film.map(Duration::from_secs), created.map(at), at(modified));
            assert_eq!((start.0 / 1000, end.0 / 1000), expected, "{film:?} {created:?} {modified}");
        }
    }
}
