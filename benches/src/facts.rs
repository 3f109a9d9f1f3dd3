//! What reading the facts of a large film adds to its ingest into six nodes. The film is in the page cache.

use std::path::Path;
use std::process::Command;
use std::time::Instant;

use anyhow::{Result, anyhow, ensure};
use strongroom_card as card;
use strongroom_media::TypedValues;
use strongroom_testkit::{Cluster, Shape};

use crate::print_progress;

pub(crate) fn time_media_fact_reading(binary: &Path) -> Result<()> {
    let folder = tempfile::tempdir()?;
    let cluster = Cluster::start_new(binary, Shape::default());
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
        let file = folder.path().join(name);
        let began = Instant::now();
        let read = card::read_file_description(&file, name, &TypedValues::default())
            .map_err(|why| anyhow!(why.render_english()))?;
        let reading = began.elapsed();
        let began = Instant::now();
        let _ = cluster.ingest(&file);
        let share = 100.0 * reading.div_duration_f64(began.elapsed().saturating_sub(reading));
        print_progress(&format!(
            "facts of {name}, {} s: {reading:.1?}, which adds {share:.2} % to its ingest",
            read.end.ms_since(read.start) / 1000
        ));
        std::fs::remove_file(file)?;
    }
    Ok(())
}
