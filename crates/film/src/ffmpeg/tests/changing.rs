//! Streams that change as they go: a sound gets another format, or a track begins late.

use super::layouts::{edge_greys_per_second, seconds_encoded_in_sound};
use super::*;

#[tokio::test]
async fn a_mute_reaches_into_a_long_frame_of_sound_whose_format_changes() {
    let folder = tempfile::tempdir().expect("a folder");
    let item = Item::default();
    // Each frame lasts a second.
    let part = |rate: u32, from: u32| {
        run_ffmpeg(&format!(
            "-f lavfi -i sine=r={rate}:d=4:samples_per_frame={rate} -c:a pcm_s16le -output_ts_offset {from} -f flv -"
        ))
    };
    for (resumes, stretch, muted_ms) in [(4, "1.6-2.4", 1600..2400), (10, "10.3-10.7", 10_300..10_700)] {
        let own = tempfile::tempdir_in(folder.path()).expect("a folder");
        let path = own.path().join("sound.flv");
        let header_bytes = 13;
        std::fs::write(&path, [&part(11_025, 0)[..], &part(22_050, resumes)[header_bytes..]].concat()).expect("writes");
        let mask = Mask { muted: vec![stretch.parse().expect("a stretch")], ..Mask::default() };

        let film = Film::open(&path, &item, TrackChoice::default()).await.expect("opens");
        let copy = film.make_derived(&Quiet, DerivationKind::Masked(&mask), own.path()).await.expect("a copy").file;

        let sound = run_ffmpeg(&format!("-i {} -ar 2000 -ac 1 -f s8 -", copy.display()));
        let is_silent =
            |ms: std::ops::Range<usize>| sound[2 * ms.start..2 * ms.end].iter().all(|sample| [0, 255].contains(sample));
        assert!(is_silent(muted_ms), "a moment of {stretch} is heard");
        let later = 1000 * (resumes as usize + 2);
        assert!(!is_silent(200..800) && !is_silent(later..later + 500), "{stretch}");
    }
}

/// For each half second, whether a player that counts samples plays anything in its middle.
fn sound_presence_by_half_second(file: &Path) -> String {
    let sound = run_ffmpeg(&format!("-i {} -ar 2000 -ac 1 -f s8 -", file.display()));
    let is_heard = |half: &[u8]| half[400..600].iter().any(|sample| ![0, 255].contains(sample));
    sound.as_chunks::<1000>().0.iter().map(|half| if is_heard(half) { '#' } else { '.' }).collect()
}

#[tokio::test]
async fn sound_that_resumes_in_another_format_is_heard_at_its_own_time() {
    let item = Item::default();
    // A frame of FLV's lasts a second, and one of AAC at 8 kHz an eighth of one.
    for (format, codec, header_bytes, rates) in
        [("flv", "pcm_s16le", 13, [11_025, 22_050]), ("mpegts", "aac", 0, [48_000, 8000])]
    {
        let part = |rate: u32, from: u32| {
            run_ffmpeg(&format!(
                "-f lavfi -i sine=r={rate}:d=2:samples_per_frame={rate} -c:a {codec} -output_ts_offset {from} -f {format} -"
            ))
        };
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("sound");
        let converted = folder.path().join("converted.mp4");
        std::fs::write(&path, [&part(rates[0], 1)[..], &part(rates[1], 6)[header_bytes..]].concat()).expect("writes");

        let film = Film::open(&path, &item, TrackChoice::default()).await.expect("opens");
        let copy = film.make_derived(&Quiet, DerivationKind::Playable, folder.path()).await.expect("a copy").file;
        convert_from_position(&probe(&path).await, &path, 1.0, &converted).await;

        let heard = [sound_presence_by_half_second(&copy), sound_presence_by_half_second(&converted)];
        assert!(heard[0].starts_with("####......###") && heard[1].starts_with("##......###"), "{format}: {heard:?}");
    }
}

/// The films of `tests/layouts/late.py`. Their sound says the seconds 0 to 5, from position 12 on.
fn make_films_with_late_sound(folder: &Path) -> Vec<PathBuf> {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/layouts/late.py");
    let made = Command::new("python3").arg("-B").arg(script).arg(folder).output().expect("runs");
    assert!(made.status.success(), "{made:?}");
    String::from_utf8_lossy(&made.stdout).lines().map(PathBuf::from).collect()
}

/// So many silent seconds, and then those that the sound says.
fn expected_silence_then_seconds(silent: usize, said: std::ops::Range<usize>) -> Vec<Option<usize>> {
    std::iter::repeat_n(None, silent).chain(said.map(Some)).collect()
}

#[tokio::test]
async fn copies_have_the_sound_that_begins_late_in_an_mpeg_stream() {
    let folder = tempfile::tempdir().expect("a folder");
    let item = Item::default();
    let films = make_films_with_late_sound(folder.path());
    assert_eq!(films.len(), 3);
    for path in films {
        let film = Film::open(&path, &item, TrackChoice::default()).await.expect("opens");
        let made = tempfile::tempdir_in(folder.path()).expect("a folder");
        let make = async |work| film.make_derived(&Quiet, work, made.path()).await.expect("is made");

        let copy = make(DerivationKind::Playable).await;
        assert_eq!(
            (seconds_encoded_in_sound(&copy.file), &copy.notes[..]),
            (expected_silence_then_seconds(12, 0..6), &[][..]),
            "{path:?}"
        );
        assert_eq!(
            edge_greys_per_second(&copy.file, 0)[..3].iter().map(|greys| greys[0] / 25).collect::<Vec<_>>(),
            [1, 2, 3]
        );

        let muted = vec!["13.3-13.7".parse().expect("a stretch")];
        let start = Some(Offset(10_000));
        let mask = Mask { muted, start, end: Some(Offset(15_000)), ..Mask::default() };
        let masked = make(DerivationKind::Masked(&mask)).await;
        assert_eq!(seconds_encoded_in_sound(&masked.file), [None, None, Some(0), None, Some(2)], "{path:?}");

        let clip = make(DerivationKind::Clip(Offset(13_100), Offset(16_000))).await;
        assert_eq!(seconds_encoded_in_sound(&clip.file), expected_silence_then_seconds(0, 1..4), "{path:?}");
        let before_it = make(DerivationKind::Clip(Offset(1100), Offset(3000))).await;
        assert_eq!(edge_greys_per_second(&before_it.file, 0).len(), 2, "{path:?}");
    }
}

#[tokio::test]
async fn the_player_names_a_late_sound_and_plays_it_from_shortly_before_it() {
    let folder = tempfile::tempdir().expect("a folder");
    let converted = folder.path().join("converted.mp4");
    for path in make_films_with_late_sound(folder.path()) {
        let probed = probe(&path).await;
        let notes: Vec<_> = probed
            .tracks
            .describe_late()
            .iter()
            .chain(&probed.tracks.describe_unplayable())
            .map(Message::render_english)
            .collect();
        assert_eq!(
            (&notes[..], probed.conversion_split_second()),
            (&["sound track 1 begins only at 00:00:12.000".to_owned()][..], Some(7.0))
        );

        convert_from_position(&probed, &path, 2.0, &converted).await;
        assert_eq!(edge_greys_per_second(&converted, 0).len(), 5, "{path:?} does not end at the joint");
        convert_from_position(&probed, &path, 7.0, &converted).await;
        assert_eq!(seconds_encoded_in_sound(&converted), expected_silence_then_seconds(5, 0..6), "{path:?}");
        convert_from_position(&probed, &path, 15.0, &converted).await;
        assert_eq!(seconds_encoded_in_sound(&converted), expected_silence_then_seconds(0, 3..6), "{path:?}");
        if probed.length_s > Some(20.0) {
            convert_from_position(&probed, &path, 20.0, &converted).await;
            assert_eq!(
                (probe(&converted).await.tracks.sounds.len(), edge_greys_per_second(&converted, 0).len()),
                (0, 4)
            );
        }
    }
}

#[tokio::test]
async fn a_picture_whose_first_key_frame_comes_late_is_played_and_copied() {
    let folder = tempfile::tempdir().expect("a folder");
    let item = Item::default();
    make_films_with_late_sound(folder.path());
    let path = folder.path().join("late-key-frame.ts");
    let converted = folder.path().join("converted.mp4");
    // The second that each picture says.
    let said =
        |file: &Path| edge_greys_per_second(file, 0).iter().map(|greys| (greys[0] - 30) / 25).collect::<Vec<_>>();

    let film = Film::open(&path, &item, TrackChoice::default()).await.expect("opens");
    let copy = film.make_derived(&Quiet, DerivationKind::Playable, folder.path()).await.expect("a copy");
    assert_eq!(said(&copy.file)[12..], [0, 1, 2, 3, 4, 5]);
    film.make_derived(&Quiet, DerivationKind::Still(Offset(14_500)), folder.path()).await.expect("a still");

    let probed = probe(&path).await;
    convert_from_position(&probed, &path, 2.0, &converted).await;
    assert_eq!(seconds_encoded_in_sound(&converted)[..3], [Some(2), Some(3), Some(4)]);
    convert_from_position(&probed, &path, 14.0, &converted).await;
    assert_eq!(said(&converted), [2, 3, 4, 5]);
}

#[tokio::test]
async fn a_search_of_the_whole_file_fails_if_a_read_fails() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = &make_films_with_late_sound(folder.path())[0];
    let bytes = &std::fs::read(path).expect("reads");
    let read = |range: std::ops::Range<u64>| async move {
        let head = (range.start == 0).then(|| bytes[..usize::try_from(range.end).expect("fits")].to_vec());
        head.ok_or_else(|| Failure::failed(Message::text("the line is down")))
    };
    let ffprobe = |_| async move { Ok(run_program_on_file("ffprobe", path, &viewing::ProbedFile::ffprobe_options())) };
    let size_bytes = bytes.len() as u64;
    let quick = late::probe_all_tracks((size_bytes, SearchDepth::Quick), read, ffprobe).await;
    assert!(quick.expect("plays up to there").may_have_more);
    assert!(late::probe_all_tracks((size_bytes, SearchDepth::WholeFile), read, ffprobe).await.is_err());
}
