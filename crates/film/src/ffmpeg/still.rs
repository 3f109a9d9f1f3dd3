//! One picture of a film, with a strip that says its time and its original.

use std::process::Command;

use strongroom_client::Failure;
use strongroom_host::programs;
use strongroom_profile::derived::Method;
use strongroom_types::{UnixMillis, msg};

use super::{Film, HALF_A_MILLISECOND, Offset, Plan, run::Micros};

impl Film<'_> {
    /// Finds the picture that a player shows at a position: the last that begins by then, or else the first of all.
    pub(super) async fn plan_still(&self, at: Offset) -> Result<Plan<'_>, Failure> {
        let plan = self.base_plan_of_playable_tracks(Method::Still).await?;
        let tracks = &self.streams.tracks;
        let picture = tracks.chosen_picture().ok_or_else(|| Failure::failed(msg!("derive-no-picture")))?;
        let wanted = self.timestamp_of_position(at) + HALF_A_MILLISECOND;
        let keys = self.streams.key_frames_up_to(wanted);
        let key = keys.last().ok_or_else(|| Failure::failed(msg!("derive-no-picture")))?;
        let until = wanted.max(key.shown) + Micros(1_000_000);
        // From one key frame earlier, because a seek can land behind its target.
        let earlier_key = if keys.len() > 2 { keys.iter().rev().nth(1) } else { None };
        let seek = earlier_key.map(|key| format!(" -seek_timestamp 1 -noaccurate_seek -ss {}", key.stored));
        let list = format!(
            "-map 0:{} -vf settb=AVTB,trim=end_pts={},scale=2:2 -fps_mode passthrough -enc_time_base 1:1000000 -f framecrc pipe:1",
            picture.index, until.0
        );
        for seek in seek.into_iter().chain([String::new()]) {
            let input = format!("{}{seek}", plan.input);
            let mut found = None;
            let note = |line: &str| {
                let shown = line.split(',').nth(2).and_then(|pts| pts.trim().parse().ok()).map(Micros);
                found = shown.filter(|shown| *shown <= wanted || (found.is_none() && seek.is_empty())).or(found);
            };
            // A seek into the middle of a group of pictures causes errors that the file does not have.
            let is_clean = !self.new_ffmpeg_job(&input, &list).run_with_line_callback(note).await? || seek.is_empty();
            if !is_clean {
                continue;
            }
            let Some(first) = found else { continue };
            let shown = Offset::from_micros(first - tracks.zero);
            let shape = if picture.has_square_pixels() { "" } else { "scale=iw*sar:ih,setsar=1," };
            let filters = format!(
                "settb=AVTB,trim=start_pts={},{}{shape}{}",
                first.0,
                picture.colour_filters(),
                self.caption_strip_filters(shown)
            );
            let output = format!(
                "-map 0:{} -frames:v 1 -vf {filters} -fps_mode passthrough -c:v png -f image2pipe",
                picture.index
            );
            let number = tracks.chosen_track_numbers().picture.unwrap_or(1);
            let count = tracks.pictures.len();
            let notes = [
                (at != shown).then(|| msg!("derive-frame-is-elsewhere", asked = at, shown)),
                (count > 1).then(|| msg!("derive-still-of-one-track", number, count)),
            ];
            return Ok(Plan {
                ending: "png",
                input,
                output,
                first,
                notes: notes.into_iter().flatten().collect(),
                ..plan
            });
        }
        Err(Failure::failed(msg!("derive-no-picture")))
    }

    /// A strip below the picture, which hides nothing of it: the time and its source, then the original and the place in it.
    fn caption_strip_filters(&self, at: Offset) -> String {
        let time = at.to_wall_time(UnixMillis(self.item.recorded_start_unix_ms)).to_string().replace('T', " ");
        // Without a Chinese font the words would be empty boxes.
        let listed =
            Command::new(programs::find_or_bundled_path("fc-list")).args(["-f", "%{file}\n", ":lang=zh-cn"]).output();
        let fonts = listed.map(|listed| String::from_utf8_lossy(&listed.stdout).into_owned()).unwrap_or_default();
        let is_chinese = !fonts.is_empty();
        let finds_fonts = self.ffmpeg.has_library("libfontconfig") || self.ffmpeg.has_library("fontconfig");
        let is_plain = |path: &&str| path.chars().all(|it| it.is_ascii_alphanumeric() || "/._-".contains(it));
        let font = match fonts.lines().filter(is_plain).min() {
            Some(path) if !finds_fonts => format!("fontfile={path}:"),
            Some(_) | None if is_chinese => "fontfile='sans\\:lang=zh-cn':".to_owned(),
            Some(_) | None => String::new(),
        };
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
