//! Makes clips, stills, and playable and masked copies with ffmpeg. The same work gives the same bytes again, and no file is written
//! over another.
//!
//! Positions are those that a player shows: from the file's first timestamp, pauses included. What a result shows is
//! measured, and that is stated in place of what was asked for.

mod derived;
mod mask;
mod offset;
mod recogniser;
mod run;
mod still;
mod streams;
pub mod viewing;

use std::fs::File;
use std::path::{Path, PathBuf};

use strongroom_profile::derived::Method;
use strongroom_proto::catalog::Item;
use strongroom_types::{Message, msg};

use crate::Failure;
use crate::report::Reporter;
pub use mask::{Mask, MovingBox, Stretch};
pub use offset::Offset;
pub use recogniser::recogniser;
use run::{Job, Micros};
use streams::Streams;

const PLAYABLE: &str = "-c:v libx264 -preset veryfast -crf 20 -pix_fmt yuv420p -c:a aac -movflags +faststart";
const EVEN_SIDES: &str = "pad=ceil(iw/2)*2:ceil(ih/2)*2";
/// Of the original's name, so that the new one fits a file system.
const NAME_LETTERS_MAX: usize = 48;
/// Positions are typed in milliseconds, and timestamps are finer.
const HALF_A_MILLISECOND: Micros = Micros(500);

#[derive(Clone, Copy, Debug)]
pub enum Work<'a> {
    Clip(Offset, Offset),
    Masked(&'a Mask),
    Playable,
    Still(Offset),
}

/// An original that ffmpeg reads.
pub struct Film<'a> {
    path: PathBuf,
    item: &'a Item,
    streams: Streams,
    /// Of ffmpeg.
    version: String,
}

/// How a work is done.
struct Plan {
    method: Method,
    /// Of the file's name.
    ending: &'static str,
    input: String,
    output: String,
    /// The original's timestamp of the first picture, or of the first sound where there is none.
    first: Micros,
}

impl<'a> Film<'a> {
    pub async fn open(path: &Path, item: &'a Item) -> Result<Self, Failure> {
        let path = std::path::absolute(path).map_err(Failure::file("read", path))?;
        Ok(Self { version: run::version().await?, streams: Streams::of(&path).await?, path, item })
    }

    /// Refuses a position that is ambiguous or after the end: ffmpeg would give other pictures than the item is said to show.
    pub fn check(&self, work: Work<'_>) -> Result<(), Failure> {
        let last = match work {
            Work::Clip(start, end) if end <= start => return Err(Failure::usage(msg!("clip-end-not-after-start"))),
            Work::Clip(_, last) | Work::Still(last) => last,
            Work::Masked(mask) => mask.last_start(self.streams.has_pictures())?,
            Work::Playable => return Ok(()),
        };
        if !self.streams.has_timeline {
            return Err(Failure::failed(msg!("derive-timeline-unknown")).hint(msg!("hint-derive-playable-or-import")));
        }
        match self.streams.length.map(Offset::of) {
            Some(length) if last > length => {
                Err(Failure::usage(msg!("recording-position-past-end", length, position = last)))
            }
            Some(_) | None if let Work::Masked(mask) = work => mask.check_boxes(&self.streams),
            Some(_) | None => Ok(()),
        }
    }

    pub async fn make(&self, reporter: &dyn Reporter, work: Work<'_>, folder: &Path) -> Result<Made, Failure> {
        let plan = match work {
            Work::Clip(start, end) => self.clip(start, end),
            Work::Masked(mask) => self.masked(mask),
            Work::Playable => self.playable(),
            Work::Still(at) => self.still(at).await?,
        };
        let stem: String =
            self.path.file_stem().unwrap_or_default().to_string_lossy().chars().take(NAME_LETTERS_MAX).collect();
        let draft = tempfile::Builder::new().suffix(&format!(".{}", plan.ending)).tempfile_in(folder);
        let draft = draft.map_err(Failure::file("write", folder))?;

        let total = self.streams.length.map_or(0, |length| u64::from(Offset::of(length).0 / 1000));
        let bar = reporter.count("seconds", total);
        let (input, output) = (
            format!("-y -progress pipe:1 -abort_on empty_output {}", plan.input),
            format!("{} -bitexact", plan.output),
        );
        let follow = |line: &str| {
            if let Some(Ok(done_us)) = line.strip_prefix("out_time_us=").map(str::parse::<u64>) {
                bar.set_position(total.min(done_us / 1_000_000));
            }
        };
        // It passes over what it cannot read, as at the end of a file whose camera lost its power.
        let had_errors = self.job(&input, &output, Some(draft.path())).run(follow).await?;
        let had_errors = self.decode(work, draft.path()).await? || had_errors;
        drop(bar);
        let part = self.shown(work, &plan, draft.path()).await?;
        let holds = match (work, part) {
            (Work::Clip(..), Some((start, end))) => format!("{start}-{end}"),
            (Work::Still(_), Some((at, _))) => at.to_string(),
            (Work::Masked(_), _) => {
                let mask = blake3::Hasher::new().update(&self.item.item_id).update(plan.output.as_bytes()).finalize();
                format!("遮挡件-{}", &mask.to_hex()[..8])
            }
            (Work::Playable, _) => "h264".to_owned(),
            (Work::Clip(..) | Work::Still(_), None) => "part".to_owned(),
        };
        // A party's name may stand in the original's.
        let stem = if matches!(work, Work::Masked(_)) { String::new() } else { stem + "." };
        let file = folder.join(format!("{stem}{}.{}", holds.replace(':', ""), plan.ending));

        let notes = [
            had_errors.then(|| msg!("ffmpeg-reported-errors")),
            (!self.streams.has_timeline).then(|| msg!("derive-timeline-made-up")),
            match (work, part) {
                (Work::Still(asked), Some((shown, _))) => {
                    (asked != shown).then(|| msg!("derive-frame-is-elsewhere", asked, shown))
                }
                _ => (self.streams.others > 0).then(|| msg!("derive-tracks-left-out", count = self.streams.others)),
            },
        ];
        let notes: Vec<_> = notes.into_iter().flatten().collect();
        notes.iter().for_each(|note| reporter.note(&reporter.say(note)));

        // One that is there may be of a run whose upload broke off.
        if !file.exists() || digest_of(reporter, &file)? != digest_of(reporter, draft.path())? {
            crate::file::put_new(draft, &file).map_err(Failure::file("write", &file))?;
        }
        let (original, remark) = (hex::encode(&self.item.item_id), if had_errors { " (with errors)" } else { "" });
        // A mask's filters are longer than a record may be.
        let output = if let Work::Masked(mask) = work { mask.summary() } else { output };
        let tool = format!("ffmpeg {} {} -i {original} {output}{remark}", self.version, plan.input);
        Ok(Made { file, method: plan.method.name().to_owned(), tool, part, notes })
    }

    /// Copies packets from the last key frame before the start. It reads from the beginning, because seeking is not exact
    /// in a file without an index.
    fn clip(&self, start: Offset, end: Offset) -> Plan {
        let (from, to) = (self.timestamp(start), self.timestamp(end));
        let keys = self.streams.keys_up_to(from + HALF_A_MILLISECOND);
        let (first, skip) = match keys {
            [] => (from, format!("-ss {from} ")),
            [only] => (only.shown, String::new()),
            [.., key] => (key.shown, format!("-ss {} ", key.stored - HALF_A_MILLISECOND)),
        };
        let container = self.streams.container_for_copy();
        // The original's timecode would be wrong for a part.
        let no_timecode = if container == "mkv" { "" } else { " -write_tmcd 0" };
        let times = if self.streams.is_avi() { " -bsf:v setts=pts=DTS" } else { "" };
        // Without `make_zero`, the pictures from the key frame to the start would be in the file and hidden.
        let output =
            format!("{skip}-to {to} -map 0:V? -map 0:a? -c copy -avoid_negative_ts make_zero{no_timecode}{times}");
        Plan {
            method: Method::Clip,
            ending: container,
            input: format!("{} -copyts", self.streams.input()),
            output,
            first,
        }
    }

    /// Pictures keep their times, and pauses in the sound become silence.
    fn playable(&self) -> Plan {
        let first = self.streams.zero;
        let (input, filters) = if self.streams.has_timeline {
            (" -copyts", self.timed_filters("", ""))
        } else {
            ("", format!("-vf {EVEN_SIDES}"))
        };
        let output = format!("-map 0:V? -map 0:a? {filters} {PLAYABLE} -write_tmcd 0");
        Plan {
            method: Method::Transcode,
            ending: "mp4",
            input: format!("{}{input}", self.streams.input()),
            output,
            first,
        }
    }

    /// The first film and the first sound track, encoded anew from what is left, with no other data of the original.
    fn masked(&self, mask: &Mask) -> Plan {
        let filters = self.timed_filters(&mask.picture_filters(&self.streams), &mask.sound_filters());
        let only = "-map 0:V:0? -map 0:a:0? -map_metadata -1 -map_chapters -1";
        Plan { method: Method::Masked, output: format!("{only} {filters} {PLAYABLE} -write_tmcd 0"), ..self.playable() }
    }

    /// Further filters, each after a comma, see the positions that a player shows.
    fn timed_filters(&self, of_pictures: &str, of_sound: &str) -> String {
        let first = self.streams.zero;
        // Of two pictures with one time, the second would be dropped.
        let pictures = format!("settb=1/90000,setpts=max(PREV_OUTPTS+1\\,PTS-({first})/TB){of_pictures}");
        let sound = format!("asetpts=PTS-({first})/TB,aresample=async=1:min_hard_comp=0.03:first_pts=0{of_sound}");
        format!("-vf {pictures},{EVEN_SIDES} -af {sound} -fps_mode:v passthrough -enc_time_base:v 1:90000")
    }

    /// Decodes a result to its end, and answers whether it has errors. Only a clip may: it copies those of its original.
    async fn decode(&self, work: Work<'_>, result: &Path) -> Result<bool, Failure> {
        let input = if matches!(work, Work::Still(_)) { "-format_whitelist png_pipe -f png_pipe" } else { "" };
        let output = "-abort_on empty_output -map 0:V? -map 0:a? -fps_mode vfr -af asetpts=N -f null -";
        let has_errors = Job { file: result, ..self.job(input, output, None) }.run(|_| {}).await?;
        if has_errors && !matches!(work, Work::Clip(..)) {
            return Err(Failure::failed(msg!("derive-result-damaged")));
        }
        Ok(has_errors)
    }

    /// The part of the original that a result shows. A clip of another shape is refused.
    async fn shown(&self, work: Work<'_>, plan: &Plan, result: &Path) -> Result<Option<(Offset, Offset)>, Failure> {
        let mut start = plan.first - self.streams.zero;
        if matches!(work, Work::Still(_)) {
            return Ok(Some((Offset::of(start), Offset::of(start))));
        }
        let made = Streams::of(result).await?;
        if matches!(work, Work::Clip(..)) {
            if self.streams.has_pictures() && !made.has_pictures() {
                return Err(Failure::failed(msg!("derive-no-picture")));
            }
            if !made.is_part_of(&self.streams) {
                let message = msg!("derive-clip-differs", made = made.shape(), original = self.streams.shape());
                return Err(Failure::failed(message).hint(msg!("hint-derive-playable-or-import")));
            }
            // Sound may begin before the first picture.
            start = made.keys_up_to(made.zero).first().map_or(start, |key| start - (key.shown - made.zero));
        }
        let length = made.length.filter(|_| self.streams.has_timeline);
        Ok(length.map(|length| (Offset::of(start), Offset::of(start + length))))
    }

    fn timestamp(&self, at: Offset) -> Micros {
        self.streams.zero + at.micros()
    }

    fn job<'b>(&'b self, input: &'b str, output: &'b str, to: Option<&'b Path>) -> Job<'b> {
        Job { program: "ffmpeg", input, file: &self.path, output, to, length: self.streams.length }
    }
}

/// Converts a film or sound for browsers, at a bounded rate. The result is for viewing, and is not sealed.
///
/// # Errors
/// Where ffmpeg fails, or the result is larger than `bytes_max`. Nothing is left then.
pub async fn copy_for_viewing(file: &Path, to: &Path, bytes_max: u64) -> Result<(), Failure> {
    let item = Item::default();
    let (film, folder) = (Film::open(file, &item).await?, to.parent().unwrap_or(to));
    let plan = film.playable();
    // The same name each time, so that a run that was killed leaves nothing which the next one trips over.
    let draft = folder.with_extension("part");
    let (input, output) = (
        format!("-y -abort_on empty_output {}", plan.input),
        format!("{} -maxrate 4M -bufsize 8M -bitexact -f mp4", plan.output),
    );
    let made = async {
        film.job(&input, &output, Some(&draft)).run(|_| {}).await?;
        if draft.metadata().map_err(Failure::file("read", &draft))?.len() > bytes_max {
            return Err(Failure::failed(msg!("playable-copy-too-large")));
        }
        let synced = std::fs::create_dir_all(folder).and_then(|()| std::fs::File::open(&draft)?.sync_all());
        synced.and_then(|()| std::fs::rename(&draft, to)).map_err(Failure::file("write", to))
    };
    made.await.inspect_err(|_| drop(std::fs::remove_file(&draft)))
}

/// A file that was made of an original.
pub struct Made {
    pub file: PathBuf,
    pub method: String,
    pub tool: String,
    /// Which part of the recording it shows; none for all of it.
    pub part: Option<(Offset, Offset)>,
    /// What its maker should know.
    pub notes: Vec<Message>,
}

pub fn digest_of(reporter: &dyn Reporter, path: &Path) -> Result<blake3::Hash, Failure> {
    let digest = File::open(path).and_then(|file| {
        let bar = reporter.bytes("", file.metadata()?.len());
        Ok(blake3::Hasher::new().update_reader(bar.wrap_read(file))?.finalize())
    });
    digest.map_err(Failure::file("read", path))
}

#[cfg(test)]
mod tests;
