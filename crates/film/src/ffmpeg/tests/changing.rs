//! Streams that change as they go: a sound gets another format, or a track begins late.

use super::*;

#[tokio::test]
async fn a_mute_reaches_into_a_long_frame_of_sound_whose_format_changes() {
    let (folder, item) = (tempfile::tempdir().expect("a folder"), Item::default());
    // Each frame lasts a second.
    let part = |rate: u32, from: u32| {
        ffmpeg(&format!(
            "-f lavfi -i sine=r={rate}:d=4:samples_per_frame={rate} -c:a pcm_s16le -output_ts_offset {from} -f flv -"
        ))
    };
    for (resumes, stretch, muted_ms) in [(4, "1.6-2.4", 1600..2400), (10, "10.3-10.7", 10_300..10_700)] {
        let own = tempfile::tempdir_in(folder.path()).expect("a folder");
        let (path, header_bytes) = (own.path().join("sound.flv"), 13);
        std::fs::write(&path, [&part(11_025, 0)[..], &part(22_050, resumes)[header_bytes..]].concat()).expect("writes");
        let mask = Mask { muted: vec![stretch.parse().expect("a stretch")], ..Mask::default() };

        let film = Film::open(&path, &item, TrackChoice::default()).await.expect("opens");
        let copy = film.make(&Quiet, DerivationKind::Masked(&mask), own.path()).await.expect("a copy").file;

        let sound = ffmpeg(&format!("-i {} -ar 2000 -ac 1 -f s8 -", copy.display()));
        let is_silent =
            |ms: std::ops::Range<usize>| sound[2 * ms.start..2 * ms.end].iter().all(|sample| [0, 255].contains(sample));
        assert!(is_silent(muted_ms), "a moment of {stretch} is heard");
        let later = 1000 * (resumes as usize + 2);
        assert!(!is_silent(200..800) && !is_silent(later..later + 500), "{stretch}");
    }
}

/// For each half second, whether a player that counts samples plays anything in its middle.
fn heard_halves(file: &Path) -> String {
    let sound = ffmpeg(&format!("-i {} -ar 2000 -ac 1 -f s8 -", file.display()));
    let is_heard = |half: &[u8]| half[400..600].iter().any(|sample| ![0, 255].contains(sample));
    sound.chunks_exact(1000).map(|half| if is_heard(half) { '#' } else { '.' }).collect()
}

#[tokio::test]
async fn sound_that_resumes_in_another_format_is_heard_at_its_own_time() {
    let item = Item::default();
    // A frame of FLV's lasts a second, and one of AAC at 8 kHz an eighth of one.
    for (format, codec, header_bytes, rates) in
        [("flv", "pcm_s16le", 13, [11_025, 22_050]), ("mpegts", "aac", 0, [48_000, 8000])]
    {
        let part = |rate: u32, from: u32| {
            ffmpeg(&format!(
                "-f lavfi -i sine=r={rate}:d=2:samples_per_frame={rate} -c:a {codec} -output_ts_offset {from} -f {format} -"
            ))
        };
        let folder = tempfile::tempdir().expect("a folder");
        let (path, converted) = (folder.path().join("sound"), folder.path().join("converted.mp4"));
        std::fs::write(&path, [&part(rates[0], 1)[..], &part(rates[1], 6)[header_bytes..]].concat()).expect("writes");

        let film = Film::open(&path, &item, TrackChoice::default()).await.expect("opens");
        let copy = film.make(&Quiet, DerivationKind::Playable, folder.path()).await.expect("a copy").file;
        convert(&probe(&path), &path, 1.0, &converted).await;

        let heard = [heard_halves(&copy), heard_halves(&converted)];
        assert!(heard[0].starts_with("####......###") && heard[1].starts_with("##......###"), "{format}: {heard:?}");
    }
}

#[tokio::test]
async fn a_copy_names_the_track_that_begins_late_in_an_mpeg_stream() {
    let (folder, item) = (tempfile::tempdir().expect("a folder"), Item::default());
    for format in ["mpeg", "mpegts"] {
        // The padding puts the sound beyond the 5 MB in which ffprobe looks for tracks.
        let part = |from: u32, seconds: u32, sound: &str| {
            ffmpeg(&format!(
                "-f lavfi -i color=s=96x64:r=25 {sound} -t {seconds} -c:v mpeg2video -b:v 4M -minrate 4M -maxrate 4M \
                 -bufsize 2M -output_ts_offset {from} -f {format} -"
            ))
        };
        let parts = [part(0, 14, ""), part(14, 2, "-f lavfi -i sine"), part(16, 2, "")];
        for (count, late) in [(1, 0), (3, 1)] {
            let own = tempfile::tempdir_in(folder.path()).expect("a folder");
            let path = own.path().join("film.mpg");
            std::fs::write(&path, parts[..count].concat()).expect("writes");
            let mask = Mask { boxes: vec!["1@0,0,9,9 2@0,0,9,9".parse().expect("a box")], ..Mask::default() };

            let film = Film::open(&path, &item, TrackChoice::default()).await.expect("opens");
            let notes = film.make(&Quiet, DerivationKind::Masked(&mask), own.path()).await.expect("a copy").notes;

            let said = notes.iter().filter(|note| note.english().contains("begin late")).count();
            assert_eq!(said, late, "{format}: {notes:?}");
        }
    }
}
