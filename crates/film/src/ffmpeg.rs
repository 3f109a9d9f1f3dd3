//! Makes clips, stills, and playable and masked copies with ffmpeg. The same work gives the same bytes again, and no file is written
//! over another.
//!
//! Positions are those that a player shows: from the file's first timestamp, pauses included. What a result shows is
//! measured, and that is stated in place of what was asked for.

pub mod assistant;
pub mod blanks;
mod check;
mod confine;
mod derived;
pub mod desk;
mod failure;
mod installed;
mod late;
mod mask;
mod offset;
pub mod preview;
mod recogniser;
mod run;
mod sound;
mod still;
mod streams;
mod tracks;
pub mod viewing;

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use strongroom_client::Failure;
use strongroom_client::report::Reporter;
use strongroom_profile::derived::Method;
use strongroom_proto::catalog::Item;
use strongroom_types::{Joint, Message, msg};
use tokio::sync::OnceCell;

pub use confine::{Confinement, available_confinement};
pub use installed::InstalledFfmpeg;
pub use late::SearchDepth;
pub use mask::{KEYS_MAX, Mask, MovingBox, PARTS_MAX, Stretch};
pub use offset::Offset;
pub use recogniser::Speech;
use run::{Job, Micros};
use sound::Heard;
use streams::Streams;
pub use tracks::{Track, TrackChoice, Tracks};

const PLAYABLE: &str = "-c:v libx264 -preset veryfast -crf 20 -pix_fmt yuv420p -c:a aac -movflags +faststart";
const EVEN_SIDES: &str = "pad=ceil(iw/2)*2:ceil(ih/2)*2";
/// Sound that only the container of its camera holds.
const SOUND_OF_DISCS: [&str; 4] = ["pcm_bluray", "pcm_dvd", "s302m", "aac_latm"];
/// Of the original's name, so that the new one fits a file system.
const NAME_LETTERS_MAX: usize = 48;
/// Of the options that are sealed with a result.
const TOOL_BYTES_MAX: usize = 3000;
/// Positions are typed in milliseconds, and timestamps are finer.
const HALF_A_MILLISECOND: Micros = Micros(500);

#[derive(Clone, Copy, Debug)]
pub enum DerivationKind<'a> {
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
    /// Of each sound that plays, once a work needs it.
    heard: OnceCell<Vec<Heard>>,
    ffmpeg: Arc<InstalledFfmpeg>,
}

/// How a work is done.
struct Plan<'a> {
    method: Method,
    /// Of the file's name.
    ending: &'static str,
    input: String,
    output: String,
    /// The texts of the files that the filters name.
    scripts: Vec<String>,
    /// The original's timestamp at which the result begins. In a clip it is that of the first picture, or else of the first sound.
    first: Micros,
    /// The position at which it ends, unless it goes to the end.
    end: Option<Micros>,
    /// The tracks that go into it.
    pictures: Vec<&'a Track>,
    sounds: Vec<(&'a Track, &'a Heard)>,
    /// Whether a sound whose format changes is first made steady, so that its pauses can be filled.
    fills_pauses: bool,
    /// The timestamp that its runs see at position 0.
    zero: Micros,
    /// The tracks that the result leaves out or changes.
    notes: Vec<Message>,
}

impl<'a> Film<'a> {
    /// Fails if no track plays, or not the chosen one.
    pub async fn open(path: &Path, item: &'a Item, choice: TrackChoice) -> Result<Self, Failure> {
        let path = std::path::absolute(path).map_err(Failure::file_error_mapper("read", path))?;
        let ffmpeg = InstalledFfmpeg::find().await?;
        let streams = Streams::probe(&path, choice).await?;
        if streams.tracks.chosen_track_numbers() == TrackChoice::default() {
            let message =
                msg!("tracks-none-playable", tracks = Joint::Semicolon.join(streams.tracks.describe_unplayable()));
            return Err(Failure::failed(message).or_hint(msg!("hint-import-derived-file")));
        }
        Ok(Self { path, item, streams, heard: OnceCell::new(), ffmpeg })
    }

    /// As a player needs it.
    #[must_use]
    pub fn to_probed_file(&self) -> viewing::ProbedFile {
        viewing::ProbedFile::from_tracks(self.streams.tracks.clone())
    }

    /// The second at which its last picture or sound begins, whatever its header says.
    pub async fn last_frame_start_seconds(&self) -> Result<f64, Failure> {
        let plan = self.base_plan_of_playable_tracks(Method::Masked).await?;
        let pictures = plan.pictures.iter().map(|track| self.streams.frame_positions(track));
        let all = pictures.chain(plan.sounds.iter().map(|(_, heard)| heard.positions.as_slice()));
        Ok(all.filter_map(|positions| positions.last().copied()).max().unwrap_or_default().seconds())
    }

    /// Refuses a position that is ambiguous or after the end: ffmpeg would give other pictures than the item is said to show.
    pub fn check_requested_positions(&self, work: DerivationKind<'_>) -> Result<(), Failure> {
        let last = match work {
            DerivationKind::Clip(start, end)
            | DerivationKind::Masked(&Mask { start: Some(start), end: Some(end), .. })
                if end <= start =>
            {
                return Err(Failure::usage(msg!("clip-end-not-after-start")));
            }
            DerivationKind::Clip(_, last) | DerivationKind::Still(last) => last,
            DerivationKind::Masked(mask) => mask.validate_and_find_last_start(&self.streams.tracks)?,
            DerivationKind::Playable => return Ok(()),
        };
        if !self.streams.has_timeline {
            return Err(
                Failure::failed(msg!("derive-timeline-unknown")).or_hint(msg!("hint-derive-playable-or-import"))
            );
        }
        match self.streams.tracks.length.map(Offset::from_micros) {
            Some(length) if last > length => {
                Err(Failure::usage(msg!("recording-position-past-end", length, position = last)))
            }
            Some(_) | None if let DerivationKind::Masked(mask) = work => mask.check_boxes(&self.streams),
            Some(_) | None => Ok(()),
        }
    }

    pub async fn make_derived(
        &self,
        reporter: &dyn Reporter,
        work: DerivationKind<'_>,
        folder: &Path,
    ) -> Result<DerivedFile, Failure> {
        let plan = match work {
            DerivationKind::Clip(start, end) => self.plan_clip(start, end).await?,
            DerivationKind::Masked(mask) => self.plan_masked_copy(mask).await?,
            DerivationKind::Playable => self.plan_playable_copy().await?,
            DerivationKind::Still(at) => self.plan_still(at).await?,
        };
        let draft = tempfile::Builder::new().suffix(&format!(".{}", plan.ending)).tempfile_in(folder);
        let draft = draft.map_err(Failure::file_error_mapper("write", folder))?;
        let scripts = tempfile::tempdir_in(folder).map_err(Failure::file_error_mapper("write", folder))?;
        for (index, script) in plan.scripts.iter().enumerate() {
            std::fs::write(scripts.path().join(index.to_string()), script)
                .map_err(Failure::file_error_mapper("write", folder))?;
        }

        let Tracks { zero, length, .. } = self.streams.tracks;
        let total =
            plan.end.or(length).map_or(0, |end| u64::from(Offset::from_micros(end - (plan.first - zero)).0 / 1000));
        let bar = reporter.count("seconds", total);
        let input = format!("-y -progress pipe:1 -abort_on empty_output {}", plan.input);
        let output = format!("{} -bitexact", plan.output);
        let follow = |line: &str| {
            if let Some(Ok(done_us)) = line.strip_prefix("out_time_us=").map(str::parse::<u64>) {
                bar.set_position(total.min(done_us / 1_000_000));
            }
        };
        // It passes over what it cannot read, as at the end of a file whose camera lost its power.
        let job = Job { to: Some(draft.path()), scripts: Some(scripts.path()), ..self.new_ffmpeg_job(&input, &output) };
        let had_errors = self.write_uniform_sound_files(&plan, scripts.path()).await?;
        let had_errors = job.run_with_line_callback(follow).await? || had_errors;
        let had_errors = self.decode_result_and_detect_errors(work, draft.path()).await? || had_errors;
        let check::Checked { part, notes } =
            self.compare_result_with_plan(work, &plan, draft.path(), had_errors).await?;
        drop(bar);

        let own_notes = [
            had_errors.then(|| msg!("ffmpeg-reported-errors")),
            (!self.streams.has_timeline).then(|| msg!("derive-timeline-made-up")),
        ];
        let notes: Vec<_> = own_notes.into_iter().flatten().chain(plan.notes.iter().cloned()).chain(notes).collect();
        notes.iter().for_each(|note| reporter.note(&reporter.render(note)));

        let file = folder.join(self.derived_file_name(work, &plan, part));
        // One that is there may be of a run whose upload broke off.
        if !file.exists() || hash_file(reporter, &file)? != hash_file(reporter, draft.path())? {
            strongroom_files::file::persist_without_overwrite(draft, &file)
                .map_err(Failure::file_error_mapper("write", &file))?;
        }
        let original = hex::encode(&self.item.item_id);
        let remark = if had_errors { " (with errors)" } else { "" };
        // Filters can be longer than a record may be.
        let output = match work {
            DerivationKind::Masked(mask) => {
                format!("{} {}", plan.input_and_map_options(), mask.summary(&self.streams.tracks))
            }
            _ if output.len() > TOOL_BYTES_MAX => {
                format!("{} (filters left out) {}", plan.input_and_map_options(), plan.ending)
            }
            _ => output,
        };
        let options = self.ffmpeg.translate_options(&format!("{} -i {original} {output}", plan.input))?;
        let tool = format!("ffmpeg {} {options}{remark}", self.ffmpeg.version);
        Ok(DerivedFile { file, method: plan.method.name().to_owned(), tool, part, notes })
    }

    fn derived_file_name(&self, work: DerivationKind<'_>, plan: &Plan<'_>, part: Option<(Offset, Offset)>) -> String {
        let holds = match (work, part) {
            (DerivationKind::Clip(..), Some((start, end))) => format!("{start}-{end}"),
            (DerivationKind::Still(_), Some((at, _))) => match self.streams.tracks.chosen_track_numbers().picture {
                Some(number @ 2..) => format!("{at}.{number}"),
                Some(_) | None => at.to_string(),
            },
            // A party's name may stand in the original's.
            (DerivationKind::Masked(_), _) => {
                let mask = blake3::hash(
                    &[&self.item.item_id[..], plan.output.as_bytes(), plan.scripts.concat().as_bytes()].concat(),
                );
                return format!("遮挡件-{}.{}", &mask.to_hex()[..8], plan.ending);
            }
            (DerivationKind::Playable, _) => "h264".to_owned(),
            (DerivationKind::Clip(..) | DerivationKind::Still(_), None) => "part".to_owned(),
        };
        let stem: String =
            self.path.file_stem().unwrap_or_default().to_string_lossy().chars().take(NAME_LETTERS_MAX).collect();
        format!("{stem}.{}.{}", holds.replace(':', ""), plan.ending)
    }

    /// Every track that plays, with nothing to do yet.
    async fn base_plan_of_playable_tracks(&self, method: Method) -> Result<Plan<'_>, Failure> {
        let tracks = &self.streams.tracks;
        let sounds = || tracks.sounds.iter().filter(|track| track.is_playable);
        let listen = async || {
            let mut all = Vec::new();
            for track in sounds() {
                all.push(Heard::measure(self.new_ffmpeg_job("", ""), tracks, track, "").await?);
            }
            Ok::<_, Failure>(all)
        };
        let heard = if method == Method::Still { &[][..] } else { self.heard.get_or_try_init(listen).await? };
        let others = (tracks.others > 0).then(|| msg!("derive-tracks-left-out", count = tracks.others));
        let timestamps = if self.streams.has_timeline { " -copyts" } else { "" };
        let pictures: Vec<_> = tracks.pictures.iter().filter(|track| track.is_playable).collect();
        let probing = late::probing_options_for_tracks(pictures.iter().copied().chain(sounds()));
        Ok(Plan {
            method,
            ending: "mp4",
            input: tracks.input_options(heard.iter().any(Heard::changes_format)) + &probing + timestamps,
            output: String::new(),
            scripts: Vec::new(),
            first: tracks.zero,
            end: None,
            pictures,
            sounds: sounds().zip(heard).collect(),
            fills_pauses: method == Method::Transcript || (method != Method::Clip && self.streams.has_timeline),
            zero: if self.streams.has_timeline { tracks.zero } else { Micros(0) },
            notes: tracks.describe_unplayable().into_iter().chain(others).collect(),
        })
    }

    /// Copies packets from the last key frame before the start. It reads from the beginning, because seeking is not exact
    /// in a file without an index.
    async fn plan_clip(&self, start: Offset, end: Offset) -> Result<Plan<'_>, Failure> {
        let mut plan = self.base_plan_of_playable_tracks(Method::Clip).await?;
        let format = self.streams.tracks.format.as_str();
        let from = self.timestamp_of_position(start);
        let to = self.timestamp_of_position(end);
        let (first, skip) = match self.streams.key_frames_up_to(from + HALF_A_MILLISECOND) {
            [] => (from, format!("-ss {from} ")),
            [only] => (only.shown, String::new()),
            [.., key] => (key.shown, format!("-ss {} ", key.stored - HALF_A_MILLISECOND)),
        };
        let mut codecs = Vec::from_iter(plan.pictures.iter().map(|it| it.codec.as_str()));
        let mut decoded = String::new();
        for (at, (track, heard)) in plan.sounds.iter().enumerate() {
            if track.is_misread || heard.changes_format() || SOUND_OF_DISCS.contains(&track.codec.as_str()) {
                let rate = if heard.changes_format() { format!(" -ar:a:{at} 48000") } else { String::new() };
                decoded += &format!(" -c:a:{at} pcm_s24le{rate}");
                plan.notes.push(msg!("derive-clip-sound-decoded", codec = track.codec));
                codecs.push("pcm_s24le");
            } else {
                codecs.push(&track.codec);
            }
        }
        // Matroska takes every codec, but loses the rotation.
        let ending = if codecs.iter().all(|codec| ["h264", "hevc", "aac"].contains(codec)) {
            "mp4"
        } else if format != "mov" {
            "mkv"
        } else if codecs.iter().any(|codec| ["av1", "flac", "opus", "vp9"].contains(codec)) {
            "mp4"
        } else {
            "mov"
        };
        // The original's timecode would be wrong for a part.
        let no_timecode = if ending == "mkv" { "" } else { " -write_tmcd 0" };
        let times = if format == "avi" { " -bsf:v setts=pts=DTS" } else { "" };
        // Without `make_zero`, the pictures from the key frame to the start would be in the file and hidden.
        let copy = format!("-c copy{decoded} -map_chapters -1 -avoid_negative_ts make_zero{no_timecode}{times}");
        let output = format!("{skip}-to {to} {} {copy}", plan.input_and_map_options());
        Ok(Plan { ending, output, first, end: Some(end.micros()), ..plan })
    }

    /// Pictures keep their times, and pauses in the sound become silence.
    async fn plan_playable_copy(&self) -> Result<Plan<'_>, Failure> {
        let plan = self.base_plan_of_playable_tracks(Method::Transcode).await?;
        Ok(Plan { output: self.encoding_options(&plan, "", &sound::audio_sync_filters("")), ..plan })
    }

    /// The chosen picture and the chosen sound, encoded anew from what is left, with no other data of the original.
    async fn plan_masked_copy(&self, mask: &Mask) -> Result<Plan<'_>, Failure> {
        let mut plan = self.base_plan_of_playable_tracks(Method::Masked).await?;
        let tracks = &self.streams.tracks;
        plan.pictures = tracks.chosen_picture().into_iter().collect();
        plan.sounds.retain(|(track, _)| Some(*track) == tracks.chosen_sound());
        plan.notes.extend(tracks.describe_not_chosen());
        let (pictures, scripts) = mask.picture_filters_and_scripts(&self.streams, &self.ffmpeg)?;
        let output = format!("{} -map_metadata -1", self.encoding_options(&plan, &pictures, &mask.sound_filters()));
        let first = self.timestamp_of_position(mask.start.unwrap_or_default());
        Ok(Plan { output, scripts, first, end: mask.end.map(Offset::micros), ..plan })
    }

    /// The filters see the positions that a player shows. Those of pictures each begin with a comma.
    fn encoding_options(&self, plan: &Plan<'_>, of_pictures: &str, of_sound: &str) -> String {
        let zero = self.streams.tracks.zero;
        let is_timed = self.streams.has_timeline;
        let mut options = plan.input_and_map_options();
        // Of two pictures with one time, the second would be dropped.
        let timed = format!("settb=1/90000,setpts=max(PREV_OUTPTS+1\\,PTS-({zero})/TB){of_pictures},");
        for (at, track) in plan.pictures.iter().enumerate() {
            options += &format!(
                " -filter:v:{at} {}{}{EVEN_SIDES}",
                track.colour_filters(),
                if is_timed { &timed } else { "" }
            );
            if is_timed {
                let (count, seconds) = track.frame_rate().unwrap_or((25, 1));
                options +=
                    &self.ffmpeg.keep_last_picture_option(at, (90_000 * u64::from(seconds)).div_ceil(count.into()));
            }
        }
        if is_timed {
            for at in 0..plan.sounds.len() {
                options += &format!(" -filter:a:{at} asetpts=PTS-({zero})/TB,{of_sound}");
            }
        }
        let timing = if is_timed { " -fps_mode:v passthrough -enc_time_base:v 1:90000" } else { "" };
        format!("{options}{timing} {PLAYABLE} -map_chapters -1 -write_tmcd 0")
    }

    fn timestamp_of_position(&self, at: Offset) -> Micros {
        self.streams.tracks.zero + at.micros()
    }

    fn new_ffmpeg_job<'b>(&'b self, input: &'b str, output: &'b str) -> Job<'b> {
        let Tracks { length, sounds, .. } = &self.streams.tracks;
        let has_misread_sound = sounds.iter().any(|sound| sound.is_misread);
        Job { input, output, length: *length, has_misread_sound, ..Job::for_file(&self.path) }
    }
}

impl Plan<'_> {
    /// The indexes of the sounds that are read from the files of [`Film::write_uniform_sound_files`].
    fn format_changing_sound_indexes(&self) -> Vec<u64> {
        let changing = self.sounds.iter().filter(|(_, heard)| self.fills_pauses && heard.changes_format());
        changing.map(|(track, _)| track.index).collect()
    }

    /// The further inputs, and the tracks.
    fn input_and_map_options(&self) -> String {
        let unsteady = self.format_changing_sound_indexes();
        let inputs = unsteady.iter().map(|index| format!("-itsoffset {} -f nut -i {index}.nut", self.zero));
        let map = |track: &&Track| match unsteady.iter().position(|index| *index == track.index) {
            Some(at) => format!("-map {}:0", at + 1),
            None => format!("-map 0:{}", track.index),
        };
        let tracks = || self.pictures.iter().chain(self.sounds.iter().map(|(track, _)| track));
        // ffmpeg writes nothing until every track has begun, and would give up after 50 MB of the others.
        let queue = if tracks().any(|track| track.late.is_some()) { " -max_muxing_queue_size 10000000" } else { "" };
        inputs.chain(tracks().map(map)).collect::<Vec<_>>().join(" ") + queue
    }
}

/// Converts a film or sound for browsers, at a bounded rate. The result is for viewing, and is not sealed. Answers what
/// it leaves out. A failure, or a result over `bytes_max`, leaves no file.
pub async fn convert_for_viewing(file: &Path, to: &Path, bytes_max: u64) -> Result<Vec<Message>, Failure> {
    let item = Item::default();
    let film = Film::open(file, &item, TrackChoice::default()).await?;
    let folder = to.parent().unwrap_or(to);
    let plan = film.plan_playable_copy().await?;
    // The same names each time, so that a run that was killed leaves nothing which the next one trips over.
    let draft = folder.with_extension("part");
    let sounds = folder.with_extension("sounds");
    let input = format!("-y -abort_on empty_output {}", plan.input);
    let output = format!("{} -maxrate 4M -bufsize 8M -bitexact -f mp4", plan.output);
    let made = async {
        File::create(&draft).map_err(Failure::file_error_mapper("write", &draft))?;
        std::fs::create_dir_all(&sounds).map_err(Failure::file_error_mapper("write", &sounds))?;
        let had_errors = film.write_uniform_sound_files(&plan, &sounds).await?;
        let job = Job { to: Some(&draft), scripts: Some(&sounds), ..film.new_ffmpeg_job(&input, &output) };
        let had_errors = job.run_with_line_callback(|_| {}).await? || had_errors;
        film.compare_result_with_plan(DerivationKind::Playable, &plan, &draft, had_errors).await?;
        let size_bytes = draft.metadata().map_err(Failure::file_error_mapper("read", &draft))?.len();
        if size_bytes > bytes_max {
            return Err(Failure::failed(msg!("playable-copy-too-large")));
        }
        // The name comes after the comparison and the sync, because a later run takes a file of that name as finished.
        let synced = std::fs::create_dir_all(folder).and_then(|()| std::fs::File::open(&draft)?.sync_all());
        synced.and_then(|()| std::fs::rename(&draft, to)).map_err(Failure::file_error_mapper("write", to))?;
        Ok(film.streams.tracks.describe_unplayable())
    };
    let made = made.await;
    // Both were made of the original, which is only read, and neither belongs into the package.
    if made.is_err() {
        drop(std::fs::remove_file(&draft));
    }
    drop(std::fs::remove_dir_all(&sounds));
    made
}

/// A file that was made of an original.
#[derive(Clone)]
pub struct DerivedFile {
    pub file: PathBuf,
    pub method: String,
    pub tool: String,
    /// Which part of the recording it shows; none for all of it.
    pub part: Option<(Offset, Offset)>,
    /// Warnings for its maker.
    pub notes: Vec<Message>,
}

pub fn hash_file(reporter: &dyn Reporter, path: &Path) -> Result<blake3::Hash, Failure> {
    let digest = File::open(path).and_then(|file| {
        let bar = reporter.bytes("", file.metadata()?.len());
        Ok(blake3::Hasher::new().update_reader(bar.wrap_read(file))?.finalize())
    });
    digest.map_err(Failure::file_error_mapper("read", path))
}

#[cfg(test)]
mod tests;
