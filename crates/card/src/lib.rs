//! Finds the files to ingest: those that were named, and the recordings and their companions in folders.
//!
//! Footage is taken as it comes, empty files too: that a recording was begun is worth knowing. Skipped files are listed.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, Metadata};
use std::io::{self, Read as _};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use strongroom_files::{at_rest::Key, file, file_name};
use strongroom_media::{Content, EarlierChapters, Entry, FileDescription, Kind, Stopped, TypedValues};
use strongroom_types::{Message, UnixMillis, msg};

/// Pieces of an original by which it is known again, and their bytes together. One that has no more is read whole.
const SAMPLES: u64 = 16;
pub const SAMPLED_BYTES: u64 = 1 << 20;

/// Files to ingest, in order.
#[derive(Debug, Default)]
pub struct FoundFiles {
    pub files: Vec<FoundFile>,
    /// Their bytes together.
    pub size_bytes: u64,
    pub skipped: BTreeMap<SkipReason, Vec<PathBuf>>,
    /// Folders that could not be read to the end. Their files that were seen are listed.
    pub unread: Vec<(PathBuf, Message)>,
}

#[derive(Clone, Debug)]
pub struct FoundFile {
    pub path: PathBuf,
    /// Its path from the folder that was named, as people read it.
    pub within: String,
    pub is_companion: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SkipReason {
    /// A receipt, or the state of an upload.
    Ours,
    /// Files that an operating system leaves everywhere.
    System,
    /// A device's signature of the file beside it. It is ingested with that file.
    Proof,
    /// A link, a pipe: nothing that a device recorded.
    Special,
    /// Settings, programs, and small files of no known kind.
    Other,
}

impl SkipReason {
    /// Describes such files for people.
    #[must_use]
    pub fn describe(self) -> strongroom_types::Message {
        match self {
            Self::Ours => msg!("label-skipped-own-receipts"),
            Self::System => msg!("label-skipped-system-files"),
            Self::Proof => msg!("label-skipped-signature-files"),
            Self::Special => msg!("label-skipped-special-files"),
            Self::Other => msg!("label-skipped-other-files"),
        }
    }
}

/// Names that operating systems leave on cards, in lower case.
const SYSTEM: [&str; 8] = [
    ".ds_store",
    ".fseventsd",
    ".spotlight-v100",
    ".temporaryitems",
    "desktop.ini",
    "indexervolumeguid",
    "system volume information",
    "thumbs.db",
];

/// Folders in which a NAS or a program that synchronises keeps previews, old versions and unfinished transfers, in lower case.
const OF_STORAGE: [&str; 25] = [
    "#snapshot",
    ".@__thumb",
    ".appledouble",
    ".dropbox.cache",
    ".rsync-partial",
    ".snapshot",
    ".snapshots",
    ".stfolder",
    ".stversions",
    ".streams",
    ".sync",
    ".synologyworkingdirectory",
    ".thumbnails",
    ".wdmc",
    ".zfs",
    ".~tmp~",
    "@__thumb",
    "@eadir",
    "@recently-snapshot",
    "@sharesnap",
    "@tmp",
    "@transcode",
    "dfsrprivate",
    "files_versions",
    "~snapshot",
];

/// Looks at everything that was named. `proofs` is how the names of files end that a device signed.
pub fn find_footage(paths: &[PathBuf], proofs: Option<&str>) -> FoundFiles {
    find_footage_filtered(paths, proofs, &mut |_, _| true)
}

/// Like [`find_footage`], but passes over each regular file that is not `wanted`, without opening it.
pub fn find_footage_filtered(
    paths: &[PathBuf],
    proofs: Option<&str>,
    wanted: &mut dyn FnMut(&Path, &Metadata) -> bool,
) -> FoundFiles {
    let mut found = FoundFiles::default();
    let mut seen = BTreeSet::new();
    let named: BTreeSet<&PathBuf> = paths.iter().collect();
    // The last is looked at first.
    let mut left: Vec<_> = paths.iter().rev().map(|path| (path.clone(), None::<String>)).collect();
    while let Some((path, folder)) = left.pop() {
        if !seen.insert(path.clone()) {
            continue;
        }
        let is_named = named.contains(&path);
        let name = file_name::display_name(&path).0;
        let within = format!("{}{name}", folder.as_deref().unwrap_or_default());
        // A path that was named may be a link; in a folder a link leads away from the card.
        let metadata = if is_named { fs::metadata(&path) } else { fs::symlink_metadata(&path) };
        let Ok(metadata) = metadata else {
            // Reading it will say why not.
            found.files.push(FoundFile { path, within, is_companion: false });
            continue;
        };
        // A shell names the receipts and signatures in a folder too.
        if let Some(why) = skip_reason(&path, proofs).filter(|why| {
            !(is_named && *why == SkipReason::System && (metadata.is_file() || is_storage_system_folder(&name)))
        }) {
            found.skipped.entry(why).or_default().push(path);
        } else if metadata.is_dir() {
            let mut inside = Vec::new();
            let is_bin = strongroom_media::is_recycle_bin(&name);
            match append_folder_entries(&path, &mut inside) {
                Ok(()) => {}
                // Only root may look into `lost+found`.
                Err(error) if is_bin && error.kind() == io::ErrorKind::PermissionDenied => {
                    found.skipped.entry(SkipReason::System).or_default().push(path)
                }
                Err(error) => found.unread.push((path.clone(), unreadable_message(&path, &error))),
            }
            inside.sort_unstable_by(|a, b| b.cmp(a));
            let folder = if folder.is_some() || is_bin { within + "/" } else { String::new() };
            left.extend(inside.into_iter().map(|path| (path, Some(folder.clone()))));
        } else if !metadata.is_file() {
            found.skipped.entry(SkipReason::Special).or_default().push(path);
        } else if wanted(&path, &metadata) {
            let kind = classify_file(&path, &within, metadata.len());
            if kind == Kind::Other && !is_named {
                found.skipped.entry(SkipReason::Other).or_default().push(path);
            } else {
                found.size_bytes += metadata.len();
                found.files.push(FoundFile { path, within, is_companion: kind == Kind::Companion });
            }
        }
    }
    found
}

/// A file is left out only when its content has been seen.
fn classify_file(path: &Path, within: &str, size_bytes: u64) -> Kind {
    let by = |content: &Content| strongroom_media::classify_file(within, size_bytes, content);
    if by(&Content::default()) == Kind::Recording {
        return Kind::Recording;
    }
    match File::open(path).and_then(|file| probe_content((&file, None), size_bytes)) {
        Ok((content, true)) => by(&content),
        Ok((_, false)) | Err(_) => Kind::Recording,
    }
}

/// With whether every read succeeded, and the parser came to its end. A parser that could not be started says nothing
/// of the file, so that is an error, and the file is tried again.
fn probe_content((file, key): (&File, Option<&Key>), size_bytes: u64) -> io::Result<(Content, bool)> {
    let mut is_read = true;
    let content = strongroom_media::probe_content(size_bytes, &mut |offset, buffer| {
        file.read_exact_at(buffer, offset).inspect_err(|_| is_read = false)?;
        key.iter().for_each(|key| key.apply_keystream(offset, buffer));
        Ok(())
    });
    match content {
        Ok(content) => Ok((content, is_read)),
        Err(Stopped::OverLimit(_) | Stopped::Panicked) => Ok((Content::default(), false)),
        Err(stopped @ Stopped::NotStarted(_)) => Err(io::Error::other(stopped.cause().into_error())),
    }
}

fn append_folder_entries(folder: &Path, inside: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        inside.push(entry?.path());
    }
    Ok(())
}

fn skip_reason(path: &Path, proofs: Option<&str>) -> Option<SkipReason> {
    let name = path.file_name()?.to_string_lossy().into_owned();
    let lower = name.to_lowercase();
    // `._MOV0001.MP4` holds what a Mac knows of MOV0001.MP4.
    let of_a_mac = name.strip_prefix("._").is_some_and(|other| path.with_file_name(other).exists());
    if of_a_mac || SYSTEM.contains(&lower.as_str()) || is_storage_system_folder(&name) {
        return Some(SkipReason::System);
    }
    if name.ends_with(".strongroom-upload") || (name.contains(".receipt") && is_own_receipt(path)) {
        return Some(SkipReason::Ours);
    }
    let signed = name.strip_suffix(proofs?).filter(|signed| !signed.is_empty())?;
    path.with_file_name(signed).is_file().then_some(SkipReason::Proof)
}

fn is_storage_system_folder(name: &str) -> bool {
    OF_STORAGE.iter().any(|known| name.eq_ignore_ascii_case(known))
}

/// A device may call its own files so: ours say what they are.
fn is_own_receipt(path: &Path) -> bool {
    let mut head = [0; 64];
    let read = File::open(path).and_then(|mut file| file.read(&mut head));
    read.is_ok_and(|count| String::from_utf8_lossy(&head[..count]).contains("\"strongroom-receipt/"))
}

/// Reads the facts of a file. `within` is its path on its card, or its name. It blocks. A file that fails after it was
/// opened has unknown facts.
pub fn read_file_description(path: &Path, within: &str, typed: &TypedValues) -> Result<FileDescription, Message> {
    let read = |file: File| read_description_from_copy((&file, None), &file.metadata()?, (path, within), None, typed);
    File::open(path).and_then(read).map_err(|error| unreadable_message(path, &error))
}

fn unreadable_message(path: &Path, error: &io::Error) -> Message {
    msg!("file-operation-failed", action = Message::term("read"), path = path.display(), error)
}

/// The facts of a file by its own `metadata` and the content of its `copy`. Earlier chapters are looked for beside `path`,
/// and `named` is as [`Entry`] has it. It blocks.
pub fn read_description_from_copy(
    copy: (&File, Option<&Key>),
    metadata: &Metadata,
    (path, within): (&Path, &str),
    named: Option<(UnixMillis, Option<i64>)>,
    typed: &TypedValues,
) -> io::Result<FileDescription> {
    let zone = file::mount_kind_and_options(metadata)
        .and_then(|(kind, options)| shift_to_beijing_time_for_mount(&kind, &options));
    let time = |time| unix_millis(time).plus_ms(zone.map_or(0, |(shift_minutes, _)| shift_minutes * 60_000));
    let entry = Entry {
        path: within,
        size_bytes: metadata.len(),
        modified: metadata.modified().map(time).unwrap_or_default(),
        created: metadata.created().ok().map(time),
        is_on_card: zone.is_some(),
        is_zone_assumed: zone.is_some_and(|(_, is_stated)| !is_stated),
        named,
        earlier_chapters: probe_earlier_chapters(path),
    };
    Ok(strongroom_media::decide_file_facts(&entry, &probe_content(copy, metadata.len())?.0, typed))
}

fn probe_earlier_chapters(path: &Path) -> Option<EarlierChapters> {
    let content = |name: &String| {
        let file = File::open(Some(path.with_file_name(name)).filter(|path| path.is_file())?).ok()?;
        Some(probe_content((&file, None), file.metadata().ok()?.len()).ok()?.0)
    };
    let names = strongroom_media::earlier_chapter_names(path.file_name()?.to_str()?);
    EarlierChapters::from_contents(&names.iter().map(content).collect::<Option<Vec<_>>>()?)
}

/// A digest of the length and of samples from the first byte to the last. It is quick on a card, and different footage
/// differs in the samples. A change made by hand may not, so callers must compare the file's times as well. It blocks.
pub fn sample_digest(file: &File, size_bytes: u64) -> io::Result<[u8; 32]> {
    let mut hash = blake3::Hasher::new();
    hash.update(&size_bytes.to_le_bytes());
    let (count, length) =
        if size_bytes <= SAMPLED_BYTES { (1, size_bytes) } else { (SAMPLES, SAMPLED_BYTES / SAMPLES) };
    let mut sample = vec![0; usize::try_from(length).expect("at most 1 MiB")];
    for index in 0..count {
        file.read_exact_at(&mut sample, (size_bytes - length) * index / (count - 1).max(1))?;
        hash.update(&sample);
    }
    Ok(hash.finalize().into())
}

/// For a camera's file system: the minutes that turn its times into those of Beijing, and whether the mount states how it
/// reads them. FAT stores the camera's local time, and Linux takes that for UTC unless told otherwise.
fn shift_to_beijing_time_for_mount(kind: &str, options: &str) -> Option<(i64, bool)> {
    const CHINA_MINUTES: i64 = 8 * 60;
    let stated =
        |option: &str| if option == "tz=UTC" { Some(0) } else { option.strip_prefix("time_offset=")?.parse().ok() };
    let stated: Option<i64> = options.split(',').find_map(stated);
    match kind {
        "vfat" | "msdos" | "exfat" => Some((stated.unwrap_or(0) - CHINA_MINUTES, stated.is_some())),
        // exFAT in the zone of the driver's process, or NTFS in UTC.
        "fuseblk" => Some((0, false)),
        _ => None,
    }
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
        for folder in ["DCIM/101", "DCIM/100", "System Volume Information", "empty", "$RECYCLE.BIN"] {
            fs::create_dir_all(at(folder)).expect("a folder");
        }
        for (name, content) in [
            ("$RECYCLE.BIN/$I1.amr", "a note"),
            ("$RECYCLE.BIN/$R1.amr", "#!AMR\n|"),
            ("DCIM/100/b.mp4", "footage"),
            ("DCIM/100/b.log", "log"),
            ("DCIM/100/b.mp4.sig", "signed"),
            ("DCIM/100/b.mp4.receipt", "{\n  \"format\": \"strongroom-receipt/1\",\n"),
            ("DCIM/100/._b.mp4", "a Mac"),
            ("DCIM/100/.DS_Store", "a Mac"),
            ("DCIM/100/Thumbs.db", "Windows"),
            ("DCIM/101/a.mp4", ""),
            ("DCIM/101/other.receipt", "of a shop"),
            ("System Volume Information/WPSettings.dat", "Windows"),
            ("lonely.sig", "of nothing"),
            ("wifi.ini", "password"),
        ] {
            fs::write(at(name), content).expect("writes");
        }
        std::os::unix::fs::symlink(at("DCIM/100/b.mp4"), at("link")).expect("links");
        let found = find_footage(&[card.path().to_owned(), at("DCIM/100/b.mp4")], Some(".sig"));
        let files: Vec<_> = found.files.iter().map(|file| (file.within.as_str(), file.is_companion)).collect();
        assert_eq!(
            files,
            [
                ("$RECYCLE.BIN/$R1.amr", false),
                ("DCIM/100/b.log", true),
                ("DCIM/100/b.mp4", false),
                ("DCIM/101/a.mp4", false)
            ]
        );
        assert_eq!(found.size_bytes, 7 + 3 + 7);
        let counts: Vec<_> = found.skipped.iter().map(|(why, paths)| (*why, paths.len())).collect();
        assert_eq!(
            counts,
            [
                (SkipReason::Ours, 1),
                (SkipReason::System, 4),
                (SkipReason::Proof, 1),
                (SkipReason::Special, 1),
                (SkipReason::Other, 4)
            ]
        );

        // A named path is taken even if it is a link; a missing one is reported later.
        let named = ["link", "absent", "wifi.ini", "DCIM/100/Thumbs.db"].map(at);
        assert!(find_footage(&named, None).files.iter().map(|file| &file.path).eq(&named));
    }

    #[test]
    fn the_times_of_a_card_are_those_of_beijing_however_it_is_mounted() {
        for (kind, options, expected) in [
            ("vfat", "ro,utf8", Some((-480, false))),
            ("vfat", "ro,tz=UTC", Some((-480, true))),
            ("exfat", "ro,time_offset=480", Some((0, true))),
            ("fuseblk", "ro", Some((0, false))),
            ("ext4", "rw", None),
        ] {
            assert_eq!(shift_to_beijing_time_for_mount(kind, options), expected, "{kind} {options}");
        }
    }
}
