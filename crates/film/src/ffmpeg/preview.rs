//! The small picture of an item in a list: a film's beginning, or the photo.
//!
//! However long a film is, only its beginning and its index are read. They are put at their places in a file that exists only in
//! memory, so ffmpeg needs no socket, and cannot ask for more.

use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;

use rustix::fs::{MemfdFlags, memfd_create};
use strongroom_client::{Client, Failure};
use strongroom_types::{ItemId, SessionId, msg};

use super::confine;
use super::failure::launch_failure;
use super::run::FORMATS;
use super::viewing::{self, PICTURES, Running};

/// It has room for a key frame at 4K.
const BEGINNING_BYTES: u64 = 2 << 20;
/// Of a photo, or of an index.
const PART_BYTES_MAX: u64 = 32 << 20;
/// The boxes of an MP4 file that are passed over in the search for its index and its first picture.
const BOXES_MAX: usize = 12;
const PHOTOS: [&[u8]; 6] = [b"\xff\xd8\xff", b"\x89PNG", b"BM", b"II*\0", b"MM\0*", b"GIF8"];
const FIRST_BOXES: [&[u8]; 6] = [b"ftyp", b"moov", b"mdat", b"free", b"skip", b"wide"];
const INPUT: &str = "-nostdin -v error -filter_threads 1 -threads 1 -fpsprobesize 0 -protocol_whitelist file";
const OUTPUT: &str = "-map 0:V:0 -frames:v 1 -threads 1 -q:v 7 -c:v mjpeg -f image2pipe pipe:1";
/// Goes by the shape in which a picture is shown, since the pixels of a camera need not be square.
const FITTED: &str = "scale='max(1,min(480,270*dar))':'max(1,min(270,480/dar))',setsar=1,format=yuvj420p";
const IF_LIT: &str = ",signalstats,metadata=select:key=lavfi.signalstats.YAVG:value=16:function=greater";
/// The first picture, then the one after a second, in case the film fades in. A film that stays black shows that.
const ATTEMPTS: [(&str, &str); 3] =
    [("trim=end_frame=1", IF_LIT), ("trim=start=1,trim=end_frame=1", IF_LIT), ("trim=end_frame=1", "")];

/// The parts of an original that its picture needs.
pub struct ThumbnailBytes {
    file: File,
    size_bytes: u64,
    parts: Vec<Range<u64>>,
}

impl ThumbnailBytes {
    pub async fn fetch_from_cluster(
        client: &Client,
        session: SessionId,
        item: ItemId,
        size_bytes: u64,
    ) -> Result<Self, Failure> {
        let read = |range| async move {
            let mut reading = Box::new(client.range_reader(session, item, range));
            let mut bytes = Vec::new();
            while let Some(piece) = Box::pin(reading.next()).await? {
                bytes.extend_from_slice(&piece);
            }
            Ok(bytes)
        };
        Self::load_needed_ranges(size_bytes, read).await
    }

    /// A JPEG of at most 480×270.
    pub async fn render_jpeg(self) -> Result<Vec<u8>, Failure> {
        let mut outcome = Err(Failure::failed(msg!("viewing-format-unknown")));
        for (which, condition) in ATTEMPTS {
            let mut command = confine::command_with_clean_env("ffmpeg");
            command.args(INPUT.split(' ')).arg("-format_whitelist").arg(format!("{FORMATS},{PICTURES}"));
            // By this name ffmpeg can seek in its input.
            command.args(["-i", "/proc/self/fd/0"]).stdin(self.file.try_clone().map_err(launch_failure)?);
            command.arg("-vf").arg(format!("{which},{FITTED}{condition}")).args(OUTPUT.split(' '));
            outcome = Running::from_child(viewing::spawn_confined(&mut command, None).map_err(launch_failure)?)
                .collect_output()
                .await;
            // A file that has used up its time gets no more.
            if !outcome.as_ref().is_err_and(|failure| failure.message().id() == Some("viewing-format-unknown")) {
                break;
            }
        }
        outcome
    }

    async fn load_needed_ranges<F>(size_bytes: u64, read: impl Fn(Range<u64>) -> F) -> Result<Self, Failure>
    where
        F: Future<Output = Result<Vec<u8>, Failure>>,
    {
        let file = memfd_create("preview", MemfdFlags::CLOEXEC).map_err(|error| launch_failure(error.into()))?;
        let mut excerpt = Self { file: file.into(), size_bytes, parts: Vec::new() };
        while let Some(part) = excerpt.next_range_to_read() {
            if part.end - part.start > PART_BYTES_MAX {
                return Err(Failure::failed(msg!("preview-file-too-large", max = "32 MiB")));
            }
            // A node decodes a whole chunk for a few bytes, so one longer read costs less than two short ones.
            let part = part.start..part.end.max(part.start + BEGINNING_BYTES).min(size_bytes);
            let bytes = read(part.clone()).await?;
            excerpt.file.write_all_at(&bytes, part.start).map_err(launch_failure)?;
            excerpt.parts.push(part);
        }
        Ok(excerpt)
    }

    /// What is still to be read, as far as the parts so far tell.
    fn next_range_to_read(&self) -> Option<Range<u64>> {
        self.missing_range(0, BEGINNING_BYTES).or_else(|| match self.bytes_at::<8>(0)? {
            first if FIRST_BOXES.contains(&&first[4..]) => self.next_mp4_range_to_read(),
            first if PHOTOS.iter().any(|magic| first.starts_with(magic)) => self.missing_range(0, self.size_bytes),
            _ => None,
        })
    }

    /// Most cameras write the index, `moov`, behind the pictures, `mdat`.
    fn next_mp4_range_to_read(&self) -> Option<Range<u64>> {
        let mut at = 0_u64;
        let mut wanted = vec![(*b"moov", u64::MAX), (*b"mdat", BEGINNING_BYTES * 3 / 4)];
        for _ in 0..BOXES_MAX {
            if let Some(header) = self.missing_range(at, 16) {
                return Some(header);
            }
            let length = match u32::from_be_bytes(self.bytes_at(at)?) {
                0 => self.size_bytes - at,
                1 => u64::from_be_bytes(self.bytes_at(at + 8)?),
                length => length.into(),
            };
            let kind = self.bytes_at(at + 4)?;
            if let Some(index) = wanted.iter().position(|(name, _)| *name == kind) {
                let part = self.missing_range(at, length.min(wanted.remove(index).1));
                if part.is_some() || wanted.is_empty() {
                    return part;
                }
            }
            at = at.checked_add(length).filter(|next| *next < self.size_bytes)?;
        }
        None
    }

    /// The end of these bytes that was not read yet. Parts are in the order of the file.
    fn missing_range(&self, at: u64, length: u64) -> Option<Range<u64>> {
        let start = self.parts.iter().fold(at, |start, part| if part.contains(&start) { part.end } else { start });
        Some(start..at.saturating_add(length).min(self.size_bytes)).filter(|part| !part.is_empty())
    }

    fn bytes_at<const N: usize>(&self, at: u64) -> Option<[u8; N]> {
        let mut bytes = [0; N];
        self.file.read_exact_at(&mut bytes, at).ok().map(|()| bytes)
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    async fn load_thumbnail_bytes(bytes: &[u8]) -> Result<ThumbnailBytes, Failure> {
        let index = |at| usize::try_from(at).expect("fits");
        ThumbnailBytes::load_needed_ranges(bytes.len() as u64, |part| {
            std::future::ready(Ok(bytes[index(part.start)..index(part.end)].to_vec()))
        })
        .await
    }

    #[tokio::test]
    async fn the_beginning_and_the_index_of_a_film_give_the_picture_that_all_of_it_gives() {
        let folder = tempfile::tempdir().expect("a folder");
        for (options, name, reads) in [
            ("-f lavfi -i testsrc2=s=640x360:d=0.8,noise=alls=60:allf=t -preset ultrafast -qp 1", "a.mp4", 2),
            ("-i a.mp4 -c copy -movflags faststart", "index-first.mp4", 1),
            ("-i a.mp4 -c copy -movflags empty_moov -frag_duration 200000", "fragments.mp4", 1),
            ("-i a.mp4 -c copy", "a.ts", 1),
            ("-i a.mp4 -c copy", "a.avi", 1),
            ("-i a.mp4 -frames:v 1 -s 1920x1080", "photo.bmp", 2),
        ] {
            let words = format!("-nostdin -v error {options} {name}");
            assert!(
                Command::new("ffmpeg").args(words.split(' ')).current_dir(&folder).status().expect("runs").success()
            );
            let bytes = std::fs::read(folder.path().join(name)).expect("reads");
            let some = load_thumbnail_bytes(&bytes).await.expect(name);
            let all = load_thumbnail_bytes(&bytes).await.expect(name);
            all.file.write_all_at(&bytes, 0).expect("writes");
            let read_bytes: u64 = some.parts.iter().map(|part| part.end - part.start).sum();
            assert!(
                some.parts.len() == reads && (read_bytes < some.size_bytes / 2 || name == "photo.bmp"),
                "{name}: {:?}",
                some.parts
            );
            assert!(some.render_jpeg().await.expect(name) == all.render_jpeg().await.expect(name), "{name}");
        }
    }

    #[tokio::test]
    async fn a_picture_has_the_shape_of_its_film_and_is_black_only_if_that_stays_so() {
        let folder = tempfile::tempdir().expect("a folder");
        let ffmpeg = |words: &str| {
            let words = format!("-nostdin -v error -y {words}");
            Command::new("ffmpeg").args(words.split(' ')).current_dir(&folder).output().expect("runs").stdout
        };
        for (film, (width, height), is_lit) in [
            ("color=white:s=352x288:d=2,setdar=16/9", (480, 270), true),
            ("color=white:s=320x240:d=2,fade=in:d=1", (360, 270), true),
            ("color=black:s=180x360:d=2", (135, 270), false),
        ] {
            ffmpeg(&format!("-f lavfi -i {film} -preset ultrafast a.mp4"));
            let bytes = std::fs::read(folder.path().join("a.mp4")).expect("reads");
            let jpeg = load_thumbnail_bytes(&bytes).await.expect(film).render_jpeg().await.expect(film);
            std::fs::write(folder.path().join("a.jpg"), jpeg).expect("writes");
            let grey = ffmpeg("-i a.jpg -c:v pgm -f image2pipe -");
            assert!(grey.starts_with(format!("P5\n{width} {height}\n").as_bytes()), "{film}");
            assert_eq!(grey.last().is_some_and(|light| *light > 200), is_lit, "{film}");
        }
    }

    #[tokio::test]
    async fn a_file_that_lies_about_its_boxes_is_not_read_further() {
        let padded = |first: &[u8]| [first, &vec![0; 40 << 20]].concat();
        for first in [&b"\0\0\0\x01ftyp"[..], b"\0\0\0\x01mdat\xff\xff\xff\xff\xff\xff\xff\xff", b"\0\0\0\0free"] {
            assert_eq!(load_thumbnail_bytes(&padded(first)).await.expect("reads").parts.len(), 1);
        }
        assert!(load_thumbnail_bytes(&padded(b"\0\0\0\0moov")).await.is_err());
        assert!(load_thumbnail_bytes(b"film").await.expect("reads").render_jpeg().await.is_err());
    }
}
