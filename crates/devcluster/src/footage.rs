//! Something to ingest: a drawn street scene with sound, a clock and the camera's number where ffmpeg is at hand, and random
//! bytes otherwise. Every picture says that it is a sample.

mod canvas;
mod letters;
mod street;

use std::fs;
use std::io::{self, Write};
use std::process::{Command, Stdio};

use strongroom_engine::ClockAndRandom;
use strongroom_host::programs;
use strongroom_types::UnixMillis;

use canvas::{Canvas, Pen, View};
pub use street::{Angle, Subject};

const WIDTH: i32 = 640;
const HEIGHT: i32 = 360;
const FRAMES_PER_SECOND: i32 = 10;
/// A camera on a chest sways by up to so many pixels.
const SWAY: i32 = 8;
/// Bytes of a file where there is no ffmpeg.
const RANDOM_BYTES: usize = 64 << 10;

/// What one camera records. Two shots with the same subject and start show the same moments.
#[derive(Clone, Copy, Debug)]
pub struct Shot<'a> {
    pub camera: &'a str,
    pub subject: Subject,
    pub angle: Angle,
    pub start: UnixMillis,
    pub seconds: u8,
}

/// The bytes of a recording. They fit into one call.
#[derive(Clone, Debug)]
pub struct Footage {
    pub bytes: Vec<u8>,
    pub is_video: bool,
}

impl Shot<'_> {
    pub fn end(&self) -> UnixMillis {
        self.start.plus_ms(1000 * i64::from(self.seconds))
    }

    /// It blocks while ffmpeg encodes.
    pub fn render_footage(&self, system: &ClockAndRandom) -> Footage {
        if let Some(bytes) = self.encode_with_ffmpeg() {
            return Footage { bytes, is_video: true };
        }
        let mut bytes = vec![0; RANDOM_BYTES];
        (system.random)(&mut bytes);
        Footage { bytes, is_video: false }
    }

    /// H.264 and AAC. The pictures are drawn here, so ffmpeg needs no font. The sound is the swelling hum of traffic.
    fn encode_with_ffmpeg(&self) -> Option<Vec<u8>> {
        let file = tempfile::NamedTempFile::new().ok()?;
        let words = format!(
            "-v error -y -f rawvideo -pix_fmt yuv420p -s {WIDTH}x{HEIGHT} -r {FRAMES_PER_SECOND} -i - \
             -f lavfi -i anoisesrc=color=brown:amplitude=0.4:sample_rate=16000:duration={} -af tremolo=f=0.2:d=0.6 \
             -c:v libx264 -preset superfast -crf 28 -g 50 -maxrate 150k -bufsize 600k -c:a aac -b:a 16k \
             -movflags +faststart -f mp4",
            self.seconds
        );
        let mut command = Command::new(programs::find_or_bundled_path("ffmpeg"));
        command.args(words.split(' ')).arg(file.path());
        let mut ffmpeg = command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok()?;
        let drawn = ffmpeg.stdin.take().map(|pipe| self.write_raw_frames(pipe));
        let is_whole = ffmpeg.wait().ok()?.success() && drawn?.is_ok();
        if is_whole { fs::read(file.path()).ok() } else { None }
    }

    fn write_raw_frames(&self, mut to: impl Write) -> io::Result<()> {
        let view = self.angle.view();
        let mut backdrop = Canvas::new(WIDTH + SWAY, HEIGHT + SWAY);
        street::draw_backdrop(&mut Pen::new(&mut backdrop, view), self.subject);
        for frame in 0..i32::from(self.seconds) * FRAMES_PER_SECOND {
            let left = street::triangle_wave(frame + view.zoom_percent, 46, SWAY);
            let top = street::triangle_wave(frame, 30, SWAY / 2);
            // Two pixels share a colour, so a window begins at an even one.
            let left = left & !1;
            let top = top & !1;
            let mut picture = backdrop.crop((left, top), (WIDTH, HEIGHT));
            let swayed = View { left: view.left + left, top: view.top + top, ..view };
            street::draw_moving_figures(&mut Pen::new(&mut picture, swayed), self.angle, frame);
            self.draw_caption(&mut Pen::new(&mut picture, View::PLAIN), frame);
            picture.write_planes(&mut to)?;
        }
        Ok(())
    }

    /// What a camera burns into its picture.
    fn draw_caption(&self, pen: &mut Pen<'_>, frame: i32) {
        let now = self.start.plus_ms(i64::from(frame * 1000 / FRAMES_PER_SECOND)).to_string();
        let clock = now.split('.').next().unwrap_or_default().replace('T', " ");
        pen.draw_rect((0, HEIGHT - 26), (WIDTH, 26), 0x1c_2128);
        letters::draw_text(pen, (12, HEIGHT - 20), &format!("{}  {clock}", self.camera), 0xff_ffff);
        letters::draw_text(pen, (WIDTH - 82, HEIGHT - 20), "SAMPLE", 0xff_d24a);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shot_has_its_length_and_differs_by_camera_angle_subject_and_time() {
        let shot = Shot { camera: "D1", subject: Subject::Stall, angle: Angle::Wide, start: UnixMillis(0), seconds: 1 };
        let pictures = |shot: Shot<'_>| {
            let mut bytes = Vec::new();
            shot.write_raw_frames(&mut bytes).expect("a vector takes all");
            bytes
        };
        let drawn = pictures(shot);
        assert_eq!(i32::try_from(drawn.len()), Ok(FRAMES_PER_SECOND * WIDTH * HEIGHT * 3 / 2));
        assert!(drawn == pictures(shot));
        for other in [
            Shot { camera: "D2", ..shot },
            Shot { angle: Angle::Close, ..shot },
            Shot { subject: Subject::Lorry, ..shot },
            Shot { start: UnixMillis(1000), ..shot },
        ] {
            assert!(drawn != pictures(other), "{other:?}");
        }
    }
}
