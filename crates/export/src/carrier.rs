//! The carriers of a bag: an archive, or the image of a disc. Each gets its name only when it is whole and durable.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, BufWriter, Read, Write};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use jiff::Timestamp;
use strongroom_client::Failure;
use strongroom_client::report::{Progress, Reporter};
use strongroom_host::programs;
use strongroom_i18n::units::format_short_size;
use strongroom_types::{CHINA, Message, msg};
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipArchive, ZipWriter};

const IMAGER: &str = "genisoimage";
/// ISO 9660 has 32 bits for a size.
const ISO_FILE_BYTES_MAX: u64 = u32::MAX as u64;
const PIECE_BYTES: usize = 1 << 20;

/// A bag as one file. Nothing is compressed: footage is compressed already.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BagFile {
    Zip,
    ZipGbk,
    Tar,
}

/// A file on its way into an archive.
struct Entry {
    name: Vec<u8>,
    path: PathBuf,
    size_bytes: u64,
}

impl BagFile {
    /// Writes it beside the bag, the same bytes for the same bag.
    pub(crate) fn write_archive(
        self,
        reporter: &dyn Reporter,
        bag: &Path,
        made_at: Timestamp,
    ) -> Result<PathBuf, Failure> {
        let mut entries = Vec::new();
        for (path, size_bytes) in list_files(bag)? {
            let name = format!("{}/{path}", file_name_of(bag));
            let name = if self == Self::ZipGbk { encode_gbk(&name)? } else { name.into_bytes() };
            entries.push(Entry { name, path: bag.join(path), size_bytes });
        }
        let path = bag.with_extension(match self {
            Self::Zip => "zip",
            Self::ZipGbk => "gbk.zip",
            Self::Tar => "tar",
        });
        let bar = reporter.bytes(&file_name_of(&path), entries.iter().map(|entry| entry.size_bytes).sum());
        write_atomically(&path, &|to| {
            let written = match self {
                Self::Zip => write_zip(to, &entries, made_at, &bar),
                Self::ZipGbk => write_zip(to, &entries, made_at, &bar).and_then(|()| clear_zip_utf8_flags(to)),
                Self::Tar => write_tar(to, &entries, made_at, &bar),
            };
            written.map_err(Failure::file_error_mapper("write", &path))
        })?;
        Ok(path)
    }
}

/// A name in the code page of Chinese Windows.
pub(crate) fn encode_gbk(name: &str) -> Result<Vec<u8>, Failure> {
    // GB 18030 has put characters where the code page has none.
    let is_in_code_page = |letter: char| match *encoding_rs::GBK.encode(letter.encode_utf8(&mut [0; 4])).0 {
        [_] => letter.is_ascii(),
        [0xa6, 0xd9..=0xdf | 0xec | 0xed | 0xf3] | [0xa8, 0xbc | 0xbf] | [0xa9, 0x89..=0x95] | [0xfe, 0x50..=0xff] => {
            false
        }
        [_, _] => !matches!(letter, '\u{e000}'..='\u{f8ff}'),
        _ => false,
    };
    if name.chars().all(is_in_code_page) {
        return Ok(encoding_rs::GBK.encode(name).0.into_owned());
    }
    Err(Failure::usage(msg!("file-name-not-gbk", name = Message::quoted(name))).or_hint(msg!("hint-use-zip-archive")))
}

/// Whether images can be made here.
pub(crate) fn require_disc_imager() -> Result<(), Failure> {
    Command::new(programs::find_or_bundled_path(IMAGER))
        .arg("--version")
        .output()
        .map(drop)
        .map_err(|_| Failure::failed(msg!("disc-image-tool-missing")).or_hint(msg!("hint-install-genisoimage")))
}

/// Writes an image of ISO 9660 (with Joliet and Rock Ridge) and UDF beside the bag. The bag is the top of the disc.
pub(crate) fn write_disc_image(reporter: &dyn Reporter, bag: &Path, disc_bytes: u64) -> Result<PathBuf, Failure> {
    let path = bag.with_extension("iso");
    let files = list_files(bag)?;
    let bar = reporter.bytes(&file_name_of(&path), files.values().sum());
    write_atomically(&path, &|to| {
        let size_bytes =
            run_imager(to, imager_command(bag, &files), &bar).map_err(Failure::file_error_mapper("write", &path))?;
        if size_bytes > disc_bytes {
            return Err(Failure::failed(msg!("disc-image-too-large", size = format_short_size(size_bytes)))
                .or_hint(msg!("hint-choose-larger-disc")));
        }
        Ok(())
    })?;
    Ok(path)
}

/// Compares a disc with its image, and answers their size. What a drive gives behind the image's end is padding.
pub fn compare_disc_with_image(reporter: &dyn Reporter, image: &Path, drive: &Path) -> Result<u64, Failure> {
    let burn_again = |failure: Failure| failure.or_hint(msg!("hint-destroy-and-reburn-disc"));
    let file = File::open(image).map_err(Failure::file_error_mapper("read", image))?;
    let size_bytes = file.metadata().map_err(Failure::file_error_mapper("read", image))?.len();
    if size_bytes == 0 || image.canonicalize().ok() == drive.canonicalize().ok() {
        return Err(Failure::usage(msg!("disc-check-argument-order")));
    }
    let mut disc = File::open(drive).map_err(Failure::file_error_mapper("read", drive))?;
    // The disc is asked, and not what the system remembers of it. Where this fails there is no cache.
    let _ = rustix::fs::fadvise(&disc, 0, None, rustix::fs::Advice::DontNeed);
    let mut file = BufReader::with_capacity(PIECE_BYTES, file);
    let bar = reporter.bytes(&file_name_of(drive), size_bytes);
    let mut burnt = Vec::with_capacity(PIECE_BYTES);
    loop {
        let wanted = file.fill_buf().map_err(Failure::file_error_mapper("read", image))?;
        let count = wanted.len();
        if count == 0 {
            break;
        }
        burnt.clear();
        (&mut disc)
            .take(count as u64)
            .read_to_end(&mut burnt)
            .map_err(Failure::file_error_mapper("read", drive))
            .map_err(burn_again)?;
        if burnt != wanted {
            let at = bar.position() + wanted.iter().zip(&burnt).take_while(|(one, other)| one == other).count() as u64;
            return Err(burn_again(Failure::failed(msg!("disc-differs-from-image", offset = at))));
        }
        file.consume(count);
        bar.advance(count as u64);
    }
    Ok(size_bytes)
}

/// Every file under a folder with its size, by its path from there. Links are not followed.
pub(crate) fn list_files(top: &Path) -> Result<BTreeMap<String, u64>, Failure> {
    let mut found = BTreeMap::new();
    let mut folders = vec![String::new()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(top.join(&folder)).map_err(Failure::file_error_mapper("read", top))? {
            let entry = entry.map_err(Failure::file_error_mapper("read", top))?;
            let metadata = entry.metadata().map_err(Failure::file_error_mapper("read", top))?;
            let path = format!("{folder}{}", entry.file_name().to_string_lossy());
            if metadata.is_dir() {
                folders.push(path + "/");
            } else {
                found.insert(path, metadata.len());
            }
        }
    }
    Ok(found)
}

type Sink = BufWriter<File>;

fn write_atomically(path: &Path, write: &dyn Fn(&mut Sink) -> Result<(), Failure>) -> Result<(), Failure> {
    let draft = path.with_file_name(file_name_of(path) + ".part");
    let file = File::options().read(true).write(true).create(true).truncate(true).open(&draft);
    let mut to = BufWriter::with_capacity(PIECE_BYTES, file.map_err(Failure::file_error_mapper("create", &draft))?);
    write(&mut to)?;
    to.flush()
        .and_then(|()| to.get_ref().sync_all())
        .and_then(|()| fs::rename(&draft, path))
        .and_then(|()| strongroom_files::file::sync_parent_folder(path))
        .map_err(Failure::file_error_mapper("write", path))
}

fn write_zip(to: &mut Sink, entries: &[Entry], made_at: Timestamp, bar: &Progress) -> io::Result<()> {
    let day = CHINA.to_datetime(made_at);
    let year = day.year().unsigned_abs();
    let month = day.month().unsigned_abs();
    let day = day.day().unsigned_abs();
    let day = zip::DateTime::from_date_and_time(year, month, day, 0, 0, 0);
    let stored = SimpleFileOptions::DEFAULT
        .compression_method(CompressionMethod::Stored)
        .last_modified_time(day.unwrap_or_default());
    let mut zip = ZipWriter::new(to);
    for entry in entries {
        zip.start_file_with_options(stored.large_file(entry.size_bytes >= u64::from(u32::MAX)).name(&entry.name))?;
        io::copy(&mut open_with_progress(entry, bar)?, &mut zip)?;
    }
    zip.finish()?;
    Ok(())
}

/// The zip crate marks every name that is valid UTF-8 as such, and the GBK of 谢某 is.
fn clear_zip_utf8_flags(to: &mut Sink) -> io::Result<()> {
    const UTF_8: u8 = 0x08;
    to.flush()?;
    let file = to.get_ref();
    let mut flags = [0];
    let mut zip = ZipArchive::new(file)?;
    for index in 0..zip.len() {
        let entry = zip.by_index_raw(index)?;
        for at in [entry.header_start() + 7, entry.central_header_start() + 9] {
            file.read_exact_at(&mut flags, at)?;
            file.write_all_at(&[flags[0] & !UTF_8], at)?;
        }
    }
    Ok(())
}

fn write_tar(to: &mut Sink, entries: &[Entry], made_at: Timestamp, bar: &Progress) -> io::Result<()> {
    let mut tar = tar::Builder::new(to);
    for entry in entries {
        let mut header = tar::Header::new_gnu();
        header.set_entry_type(tar::EntryType::Regular);
        header.set_size(entry.size_bytes);
        header.set_mode(0o644);
        header.set_uid(0);
        header.set_gid(0);
        header.set_mtime(made_at.as_second().unsigned_abs());
        tar.append_data(&mut header, &*String::from_utf8_lossy(&entry.name), open_with_progress(entry, bar)?)?;
    }
    tar.finish()
}

fn open_with_progress(entry: &Entry, bar: &Progress) -> io::Result<impl Read> {
    Ok(BufReader::with_capacity(PIECE_BYTES, bar.wrap_read(File::open(&entry.path)?)))
}

/// ISO 9660 would show a file of 4 GiB or more as cut short, so only UDF lists it, which systems read first. Such a disc has no
/// Joliet directory, because genisoimage hides from UDF whatever it hides from Joliet.
fn imager_command(bag: &Path, files: &BTreeMap<String, u64>) -> Command {
    let mut imager = Command::new(programs::find_or_bundled_path(IMAGER));
    imager.args(["-quiet", "-input-charset", "utf-8", "-udf", "-allow-limited-size", "-r"]);
    let large: Vec<_> = files.iter().filter(|(_, size_bytes)| **size_bytes >= ISO_FILE_BYTES_MAX).collect();
    if large.is_empty() {
        imager.args(["-J", "-joliet-long"]);
    }
    for (path, _) in large {
        let escaped =
            ["\\", "[", "*", "?"].iter().fold(path.clone(), |path, sign| path.replace(sign, &format!("\\{sign}")));
        imager.arg("-hide").arg(format!("./{escaped}"));
    }
    imager.args(["-V", &file_name_of(bag), "."]).current_dir(bag).stdin(Stdio::null()).stdout(Stdio::piped());
    imager
}

fn run_imager(to: &mut Sink, mut imager: Command, bar: &Progress) -> io::Result<u64> {
    let mut child = imager.spawn()?;
    let copied = io::copy(&mut bar.wrap_read(child.stdout.take().expect("it is piped")), to);
    let status = child.wait()?;
    let size_bytes = copied?;
    if status.success() { Ok(size_bytes) } else { Err(io::Error::other(format!("{IMAGER}: {status}"))) }
}

fn file_name_of(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_directory_of_a_disc_shows_a_film_of_4_gib_as_a_small_one() {
        let bag = tempfile::tempdir().expect("a folder");
        let size_bytes = (4_u64 << 30) + (1 << 20);
        File::create(bag.path().join("大[1].mp4")).and_then(|film| film.set_len(size_bytes)).expect("a sparse file");
        fs::write(bag.path().join("small.txt"), "a").expect("writes");
        let mut child = imager_command(bag.path(), &list_files(bag.path()).expect("lists")).spawn().expect("runs");
        // The directories come before the files.
        let mut head = Vec::new();
        child.stdout.take().expect("it is piped").take(2 << 20).read_to_end(&mut head).expect("reads");
        child.wait().expect("ends");
        let has = |bytes: &[u8]| head.windows(bytes.len()).any(|there| there == bytes);
        // ISO 9660 and Joliet write a size in both byte orders.
        let cut = [(1_u32 << 20).to_le_bytes(), (1_u32 << 20).to_be_bytes()].concat();
        assert!(has(&size_bytes.to_le_bytes()) && has(b"small.txt") && !has(&cut));
    }
}
