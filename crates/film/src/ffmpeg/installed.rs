//! The ffmpeg that this machine has. Options are written for version 5.1 everywhere else, and are spelled here for others.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use strongroom_client::Failure;
use strongroom_host::programs;
use strongroom_types::{Joint, msg};
use tokio::sync::Mutex;

use super::confine;
use super::failure::launch_failure;

/// Releases by the version of their libavformat, which a build from git states too.
type Release = (u32, u32);
const V4_2: Release = (58, 29);
const V4_3: Release = (58, 45);
const V4_4: Release = (58, 76);
const V5_0: Release = (59, 16);
const V5_1: Release = (59, 27);
const V6_1: Release = (60, 16);
const V7_0: Release = (61, 1);
const OLDEST: &str = "4.2";

/// An encoder or filter of our options, and a library that it needs from some release on.
const LIBRARIES: [(&str, &str, Release); 4] = [
    ("libx264", "libx264", V4_2),
    ("drawtext", "libfreetype", V4_2),
    ("drawtext", "libharfbuzz", V6_1),
    ("zscale", "libzimg", V4_2),
];
/// Reads sound in a track of unknown kind, which no release before 5.0 can.
const RECAST: &str = "-recast_media";
const TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub struct InstalledFfmpeg {
    /// As it names itself.
    pub version: String,
    release: Release,
    /// The options that it was built with.
    configuration: String,
}

impl InstalledFfmpeg {
    /// Fails if there is none, or it is too old. A console that runs on notices when the program is replaced.
    pub async fn find() -> Result<Arc<Self>, Failure> {
        type File = (PathBuf, Option<SystemTime>);
        static LAST: Mutex<Option<(File, Arc<InstalledFfmpeg>)>> = Mutex::const_new(None);
        let path = programs::find_or_bundled_path("ffmpeg");
        let mut last = LAST.lock().await;
        let changed = path.metadata().and_then(|file| file.modified()).ok();
        let file = (path, changed);
        if let Some((_, installed)) = last.as_ref().filter(|(known, _)| *known == file) {
            return Ok(Arc::clone(installed));
        }
        let ran =
            tokio::time::timeout(TIMEOUT, confine::command_with_clean_env("ffmpeg").arg("-version").output()).await;
        let ran = ran.map_err(|timeout| launch_failure(timeout.into()))?.map_err(launch_failure)?;
        if !ran.status.success() {
            return Err(launch_failure(std::io::Error::other(String::from_utf8_lossy(&ran.stderr).trim().to_owned())));
        }
        let installed = Arc::new(Self::from_version_output(&String::from_utf8_lossy(&ran.stdout))?);
        *last = Some((file, Arc::clone(&installed)));
        Ok(installed)
    }

    /// From the output of `-version`.
    fn from_version_output(said: &str) -> Result<Self, Failure> {
        let after = |start: &str| said.lines().find_map(|line| line.strip_prefix(start)).unwrap_or_default();
        let version = after("ffmpeg version ").split(' ').next().unwrap_or_default().to_owned();
        let mut numbers = after("libavformat").split('.').map(|number| number.trim().parse().unwrap_or(0));
        let release = (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0));
        if release < V4_2 {
            return Err(too_old_failure(&version, OLDEST));
        }
        Ok(Self { version, release, configuration: after("configuration:").to_owned() })
    }

    /// Why some work would be refused: libraries that it lacks, and its age.
    #[must_use]
    pub fn missing_feature_failures(&self) -> Vec<Failure> {
        [&LIBRARIES.map(|(name, ..)| name).concat(), RECAST]
            .iter()
            .filter_map(|it| self.check_options_supported(it).err())
            .collect()
    }

    /// Fails if it lacks something that these options name.
    pub(super) fn check_options_supported(&self, options: &str) -> Result<(), Failure> {
        let needed = LIBRARIES.iter().filter(|(name, _, since)| options.contains(name) && self.release >= *since);
        let missing: Vec<_> =
            needed.map(|(_, library, _)| *library).filter(|library| !self.has_library(library)).collect();
        if !missing.is_empty() {
            let message = msg!("ffmpeg-lacks-library", version = self.version, libraries = Joint::Comma.join(missing));
            return Err(Failure::failed(message).or_hint(msg!("hint-install-ffmpeg")));
        }
        if self.release < V5_0 && options.contains(RECAST) {
            return Err(too_old_failure(&self.version, "5.0"));
        }
        Ok(())
    }

    pub(super) fn has_library(&self, library: &str) -> bool {
        self.configuration.contains(&format!("--enable-{library}"))
    }

    /// Fails if a script cannot move a box. An earlier release would ignore the script.
    pub(super) fn require_script_support(&self) -> Result<(), Failure> {
        if self.release < V4_3 { Err(too_old_failure(&self.version, "4.3")) } else { Ok(()) }
    }

    /// The option that copies only key frames, at least so many packets apart. An earlier release has none, and copies all.
    pub(super) fn key_frame_thinning_option(&self, packets: u32) -> String {
        let kept = format!(r"key*(not(n)+gte(n-ld(0)\,{packets}))");
        if self.release >= V5_1 { format!(r"-bsf:v noise=drop=if({kept}\,0*st(0\,n)\,1)") } else { String::new() }
    }

    /// Whether the last picture of an encoded track can be given a length.
    pub(super) fn can_time_last_picture(&self) -> bool {
        self.release >= V4_4
    }

    /// What follows the filters of the picture track `at`, so that its last picture is shown: MP4 hides one without a length.
    /// `ticks` is the length of a picture, of 90,000 in a second.
    pub(super) fn keep_last_picture_option(&self, at: usize, ticks: u64) -> String {
        if self.release >= V7_0 {
            format!(" -bsf:v:{at} setts=pts=PTS:dts=DTS:duration={ticks}")
        } else if self.can_time_last_picture() {
            String::new()
        } else {
            // The track's length is rounded up to milliseconds, so it covers a picture that begins within one.
            ",setpts=max(PREV_OUTPTS+1\\,PTS+gt(N\\,0)*not(mod(PTS-STARTPTS\\,90)))".to_owned()
        }
    }

    /// The same options in its own words.
    pub(super) fn translate_options(&self, options: &str) -> Result<String, Failure> {
        self.check_options_supported(options)?;
        let mut options = options.to_owned();
        for (since, ours, earlier) in [
            (V5_1, "-fps_mode:v ", "-vsync "),
            (V5_1, "-fps_mode ", "-vsync "),
            (V5_1, "-ach_layout mono", "-aac 1 -achannel_layout 4"),
            (V5_0, "_side_data=rotation", "_side_data_list"),
            // Before, the muxer does that by itself.
            (V4_4, " -bsf:v setts=pts=DTS", ""),
            // Before, this filter passes over a frame that has no metadata yet.
            (V4_4, "ametadata=add:k:1", "astats=metadata=1:measure_perchannel=none:measure_overall=Number_of_samples"),
        ] {
            if self.release < since {
                options = options.replace(ours, earlier);
            }
        }
        Ok(options)
    }
}

fn too_old_failure(version: &str, oldest: &str) -> Failure {
    Failure::failed(msg!("ffmpeg-too-old", version, oldest)).or_hint(msg!("hint-install-ffmpeg"))
}

#[cfg(test)]
mod tests {
    use strongroom_i18n::Lang;

    use super::*;

    fn installed(version: &str, libavformat: &str, configuration: &str) -> Result<InstalledFfmpeg, String> {
        let said = format!(
            "ffmpeg version {version} Copyright\nconfiguration: {configuration}\nlibavformat    {libavformat}.100 / {libavformat}.100\n"
        );
        InstalledFfmpeg::from_version_output(&said).map_err(|why| why.render(Lang::En))
    }

    #[test]
    fn a_program_that_is_too_old_or_lacks_a_library_is_refused_with_the_remedy() {
        assert!(installed("4.1.9", "58. 20", "").is_err_and(|why| why.contains("4.2") && why.contains("-tools")));
        assert!(InstalledFfmpeg::from_version_output("something else").is_err());
        let plain = installed("N-118000-gabc", "61.  9", "--enable-libfreetype --disable-libx264").expect("is new");
        assert!(plain.translate_options("-c copy").is_ok());
        for (options, library) in [("-c:v libx264", "libx264"), ("-vf drawtext=text=a", "libharfbuzz")] {
            assert!(
                plain.translate_options(options).is_err_and(|why| why.render(Lang::En).contains(library)),
                "{options}"
            );
        }
        let old = installed("4.2.4", "58. 29", "--enable-libfreetype").expect("is the oldest");
        let faults: Vec<_> = old.missing_feature_failures().iter().map(|why| why.render(Lang::En)).collect();
        assert!(matches!(&faults[..], [one, two] if one.contains("libx264") && two.contains("5.0")), "{faults:?}");
        assert_eq!(
            old.translate_options("-vf drawtext -fps_mode:v vfr").expect("it has that"),
            "-vf drawtext -vsync vfr"
        );
    }
}
