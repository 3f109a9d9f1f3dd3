//! What reading the facts of a large film adds to its ingest. The measure is hashing the file, which every ingest does too,
//! so the share of a whole ingest is smaller.

use std::fs::File;
use std::process::Command;
use std::time::Instant;

use anyhow::{Result, anyhow, ensure};
use strongroom_client::card;
use strongroom_media::Typed;

use crate::say;

pub(crate) fn measure() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let ffmpeg = |line: &str| {
        let ran = Command::new("ffmpeg").args(["-v", "error"]).args(line.split(' ')).current_dir(&folder).status()?;
        ensure!(ran.success(), "ffmpeg {line}");
        Ok(())
    };
    // 16 minutes at 8 Mbit/s are about 1 GB.
    ffmpeg(
        "-f lavfi -i color=s=640x360,noise=alls=99:allf=t -f lavfi -i sine -t 10 -preset ultrafast -b:v 8M -g 25 part.mp4",
    )?;
    for options in ["film.mp4", "-movflags frag_keyframe+empty_moov fragments.mp4", "film.ts", "film.mkv", "film.avi"] {
        ffmpeg(&format!("-stream_loop 95 -i part.mp4 -c copy {options}"))?;
        let name = options.rsplit(' ').next().unwrap_or(options);
        let (file, began) = (folder.path().join(name), Instant::now());
        let read = card::describe(&file, name, &Typed::default()).map_err(|why| anyhow!(why.message().english()))?;
        let (reading, began) = (began.elapsed(), Instant::now());
        blake3::Hasher::new().update_reader(File::open(&file)?)?;
        let share = 100.0 * reading.div_duration_f64(began.elapsed());
        say(&format!(
            "facts of {name}, {} s: {reading:.1?}, {share:.1} % of hashing it",
            read.end.since_ms(read.start) / 1000
        ));
        std::fs::remove_file(file)?;
    }
    Ok(())
}
