//! Makes clips, stills, and playable and masked copies with ffmpeg. The same work gives the same bytes again, and no file is written
//! over another.
//!
//! Positions are those that a player shows: from the file's first timestamp, pauses included. What a result shows is
//! measured, and that is stated in place of what was asked for.

mod derived;
mod mask;
mod recogniser;
mod run;
mod streams;
pub mod viewing;

use std::fs::File;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;

use strongroom_profile::derived::Method;
use strongroom_proto::catalog::Item;
use strongroom_types::{Message, UnixMillis, msg};

use crate::Failure;
use crate::report::Reporter;
pub use mask::{Mask, MovingBox, Stretch};
pub use recogniser::recogniser;
use run::{Job, Micros};
use streams::Streams;

const PLAYABLE: &str = "-c:v libx264 -preset veryfast -crf 20 -pix_fmt yuv420p -c:a aac -movflags +faststart";
const EVEN_SIDES: &str = "pad=ceil(iw/2)*2:ceil(ih/2)*2";
/// Of the original's name, so that the new one fits a file system.
const NAME_LETTERS_MAX: usize = 48;
/// Positions are typed in milliseconds, and timestamps are finer.
const HALF_A_MILLISECOND: Micros = Micros(500);

/// Milliseconds from the start of a recording.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Offset(u32);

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

    /// Finds the picture that a player shows at a position: the last that begins by then, or else the first of all.
    async fn still(&self, at: Offset) -> Result<Plan, Failure> {
        let wanted = self.timestamp(at) + HALF_A_MILLISECOND;
        let keys = self.streams.keys_up_to(wanted);
        let until = wanted.max(
            keys.last()
                .filter(|_| self.streams.has_pictures())
                .ok_or_else(|| Failure::failed(msg!("derive-no-picture")))?
                .shown,
        ) + Micros(1_000_000);
        // From one key frame earlier, because a seek can land behind its target.
        let seek = keys
            .iter()
            .rev()
            .nth(1)
            .filter(|_| keys.len() > 2)
            .map(|key| format!(" -seek_timestamp 1 -noaccurate_seek -ss {}", key.stored));
        let list = format!(
            "-map 0:V:0 -vf settb=AVTB,trim=end_pts={},scale=2:2 -fps_mode passthrough -enc_time_base 1:1000000 -f framecrc pipe:1",
            until.0
        );
        for seek in seek.into_iter().chain([String::new()]) {
            let (input, mut found) = (format!("{} -copyts{seek}", self.streams.input()), None);
            let note = |line: &str| {
                let shown = line.split(',').nth(2).and_then(|pts| pts.trim().parse().ok()).map(Micros);
                found = shown.filter(|shown| *shown <= wanted || (found.is_none() && seek.is_empty())).or(found);
            };
            // A seek into the middle of a group of pictures causes errors that the file does not have.
            let is_clean = !self.job(&input, &list, None).run(note).await? || seek.is_empty();
            let Some(first) = found.filter(|_| is_clean) else { continue };
            let shown = Offset::of(first - self.streams.zero);
            let shape = if self.streams.has_square_pixels() { "" } else { "scale=iw*sar:ih,setsar=1," };
            let filters = format!("settb=AVTB,trim=start_pts={},{shape}{}", first.0, self.mark(shown));
            let output = format!("-map 0:V:0 -frames:v 1 -vf {filters} -fps_mode passthrough -c:v png -f image2pipe");
            return Ok(Plan { method: Method::Still, ending: "png", input, output, first });
        }
        Err(Failure::failed(msg!("derive-no-picture")))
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

    /// A strip below the picture, which hides nothing of it: the time and its source, then the original and the place in it.
    fn mark(&self, at: Offset) -> String {
        let time = at.after(UnixMillis(self.item.recorded_start_unix_ms)).to_string().replace('T', " ");
        // Without a Chinese font the words would be empty boxes.
        let fonts = std::process::Command::new("fc-list").args([":lang=zh-cn", "family"]).output();
        let is_chinese = fonts.is_ok_and(|listed| !listed.stdout.is_empty());
        let font = if is_chinese { "fontfile='sans\\:lang=zh-cn':" } else { "" };
        let line = |text: String, y: &str| {
            // Settings are split at plain spaces.
            let text = text.replace(':', "\\:").replace(' ', "\u{a0}");
            format!("drawtext={font}text='{text}':fontcolor=white:fontsize=w/36:x=w/80:y=h-w*{y}")
        };
        let media = self.item.media.clone().unwrap_or_default();
        let source = match media.start_source.as_str() {
            "file-system" => [" by file time", " 据文件时间"],
            "typed" => [" as typed", " 人工填写"],
            "correction" => [" as corrected", " 经更正"],
            _ if media.findings.iter().any(|finding| finding.starts_with("TIME_")) => [" time uncertain", " 时间存疑"],
            "name" => [" by file name", " 据文件名"],
            "content" => [" device clock", " 设备时钟"],
            _ => [" source unknown", " 来源不明"],
        }[usize::from(is_chinese)];
        let place = format!("{} +{at}", hex::encode(&self.item.item_id));
        format!("format=rgb24,pad=iw:ih+iw/12,{},{}", line(time + source, "0.072"), line(place, "0.035"))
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

impl Offset {
    fn of(time: Micros) -> Self {
        Self(u32::try_from(((time + HALF_A_MILLISECOND).0 / 1000).max(0)).unwrap_or(u32::MAX))
    }

    fn micros(self) -> Micros {
        Micros(i64::from(self.0) * 1000)
    }

    /// Reads `FROM-TO`, of which the end is the later.
    pub(crate) fn span(text: &str) -> Option<(Self, Self)> {
        let text = narrow(text);
        let (from, to) = text.split_once(['-', '~', '–', '—'])?;
        let to = to.trim_start_matches('—');
        Some((from.trim().parse().ok()?, to.trim().parse().ok()?)).filter(|(from, to)| from < to)
    }

    pub fn after(self, start: UnixMillis) -> UnixMillis {
        start.plus_ms(self.0.into())
    }
}

impl FromStr for Offset {
    type Err = strongroom_types::message::MessageError;

    /// As players show it: seconds, with minutes and hours before them.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let add = |sum: Duration, part: &str| {
            sum.checked_mul(60)?.checked_add(Duration::try_from_secs_f64(part.parse().ok()?).ok()?)
        };
        let sum = narrow(text).splitn(3, ':').try_fold(Duration::ZERO, add);
        sum.and_then(|sum| u32::try_from(sum.as_millis()).ok())
            .map(Self)
            .ok_or_else(|| msg!("hint-position-syntax").into_error())
    }
}

impl std::fmt::Display for Offset {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let seconds = self.0 / 1000;
        write!(f, "{:02}:{:02}:{:02}.{:03}", seconds / 3600, seconds / 60 % 60, seconds % 60, self.0 % 1000)
    }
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

/// With ASCII for the full-width digits and marks that a Chinese keyboard types.
fn narrow(text: &str) -> String {
    icu_normalizer::ComposingNormalizer::new_nfkc().normalize(text).into_owned()
}

#[cfg(test)]
mod tests;
