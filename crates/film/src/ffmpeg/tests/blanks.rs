//! Dark and silent stretches in films that ffmpeg makes.

use std::fs::File;
use std::path::Path;
use std::process::Command;

use strongroom_files::at_rest::Key;
use strongroom_types::media_facts::{MediaFacts, Pause};

use crate::ffmpeg::blanks;
use crate::player::LocalFile;

/// The lens is covered from 8 to 26 s: a sensor's noise remains, and the white time that the camera writes.
const COVERED: &str = "testsrc=s=320x180:r=5:d=40,drawbox=c=black:t=fill:enable='between(t,8,26)',noise=alls=12:allf=t,\
    drawbox=4:4:120:10:white:fill";
/// The microphone dies at 25 s.
const DYING: &str = "sine=d=40:r=8000,volume=0:enable='gt(t,25)'";
/// A street at night, of which a lamp lights a tenth.
const NIGHT: &str = "color=0x0a0a0a:s=320x180:r=5:d=40,drawbox=200:20:80:72:0x706040:fill";
/// About -50 dBFS.
const QUIET_ROOM: &str = "anoisesrc=d=40:r=8000:a=0.005";

const H264: &str = "-c:v libx264 -preset ultrafast -g 5 -pix_fmt yuv420p";

/// The dark and the silent stretches in whole seconds, each None if it was not checked.
type Found = [Option<Vec<(u32, u32)>>; 2];

fn render_test_film(film: &Path, sources: &[&str], options: &str) {
    let mut ffmpeg = Command::new("ffmpeg");
    ffmpeg.args(sources.iter().flat_map(|source| ["-f", "lavfi", "-i", source]));
    let made = ffmpeg.args(options.split(' ')).arg(film).output().expect("runs");
    assert!(made.status.success(), "{made:?}");
}

/// What the check finds in a film from these sources.
async fn render_film_and_find_blanks(folder: &Path, name: &str, sources: &[&str], options: &str) -> Found {
    let plain = folder.join(name);
    render_test_film(&plain, sources, options);
    if name.starts_with("cut") {
        let file = File::options().write(true).open(&plain).expect("opens");
        file.set_len(file.metadata().expect("is there").len() / 3).expect("cuts");
    } else if name.starts_with("twice") {
        std::fs::write(&plain, std::fs::read(&plain).expect("reads").repeat(2)).expect("writes");
    }
    find_blanks_in_encrypted_copy(&plain).await
}

/// As read from an encrypted copy.
async fn find_blanks_in_encrypted_copy(plain: &Path) -> Found {
    let folder = tempfile::tempdir().expect("a folder");
    let [spooled, copy, key] = ["spooled", "copy", "key"].map(|name| folder.path().join(name));
    let key = Key::create(&key).expect("a key");
    let mut facts = MediaFacts::UNKNOWN;
    // Encrypting removes its source.
    std::fs::copy(plain, &spooled).expect("copies");
    key.encrypt_and_remove_plain(&spooled, &copy).expect("encrypts");
    let file = File::open(&copy).expect("opens");
    let size_bytes = copy.metadata().expect("is there").len();
    // A check that fails leaves its list out.
    drop(Box::pin(blanks::detect_blanks(LocalFile { file, key: Some(key), size_bytes }, &mut facts)).await);
    let in_seconds = |one: &Pause| ((one.from_ms + 500) / 1000, (one.to_ms + 500) / 1000);
    [facts.dark, facts.silent].map(|found| Some(found?.iter().map(in_seconds).collect()))
}

/// The dark and the silent stretches by ffmpeg's own detectors, which see every picture and every sample.
fn blanks_by_full_decode(film: &Path) -> [Vec<(f64, f64)>; 2] {
    let options = "-vf blackdetect=d=10:pic_th=0.95:pix_th=0.125 -af silencedetect=n=-60dB:d=10 -f null -";
    let ran = Command::new("ffmpeg").arg("-i").arg(film).args(options.split(' ')).output().expect("runs");
    let log = String::from_utf8_lossy(&ran.stderr);
    let times = |name: String| -> Vec<f64> {
        let after = log.split(&name).skip(1);
        after.map(|rest| rest.split_whitespace().next().expect("a time").parse().expect("a number")).collect()
    };
    ["black", "silence"]
        .map(|kind| times(format!("{kind}_start:")).into_iter().zip(times(format!("{kind}_end:"))).collect())
}

/// What the check says of a film and a full decode does not. An end may be off by the time between two key frames.
fn mismatch_with_full_decode(film: &Path, found: &Found) -> Option<String> {
    let is_near = |(ours, theirs): (&(u32, u32), &(f64, f64))| {
        (f64::from(ours.0) - theirs.0).abs() <= 4.0 && (f64::from(ours.1) - theirs.1).abs() <= 4.0
    };
    let agrees = |(ours, theirs): (&Option<Vec<_>>, &Vec<_>)| {
        ours.as_ref().is_none_or(|ours| ours.len() == theirs.len() && ours.iter().zip(theirs).all(is_near))
    };
    let decoded = blanks_by_full_decode(film);
    (!found.iter().zip(&decoded).all(agrees)).then(|| format!("{}: {found:?}, decoded {decoded:?}", film.display()))
}

#[tokio::test(flavor = "multi_thread")]
async fn films_with_few_key_frames_edit_lists_and_wrapping_clocks_are_checked_as_a_full_decode_sees_them() {
    const TONE: &str = "sine=d=60:r=8000";
    const PLAIN: &str = "-preset ultrafast -sc_threshold 0 -pix_fmt yuv420p";
    let folder = tempfile::tempdir().expect("a folder");
    let dark = |when: &str| format!("testsrc=s=128x72:r=5:d=60,drawbox=c=black:t=fill:enable='{when}'");
    let middle = dark("between(t,20,40)");
    let between_keys = dark("between(mod(t,30),2,28)");
    let open = |keyint| format!("-pix_fmt yuv420p -x264-params open-gop=1:keyint={keyint}:scenecut=0:b-adapt=0");
    let films = [
        ("rare.mp4", [&between_keys, TONE], format!("{PLAIN} -g 150")),
        ("one-key.mp4", [&dark("gt(t,45)"), TONE], format!("{PLAIN} -g 999")),
        ("just-long-enough.mp4", [&dark("between(t,12.2,23.6)"), TONE], format!("{PLAIN} -g 15")),
        ("too-short.mp4", [&dark("between(t,14,22)"), TONE], format!("{PLAIN} -g 15")),
        ("wraps-early.ts", [&middle, TONE], format!("{PLAIN} -g 10 -output_ts_offset 95420")),
        ("wraps-at-its-end.ts", [&middle, TONE], format!("{PLAIN} -g 10 -output_ts_offset 95383")),
        ("open-3.mp4", [&middle, TONE], open(3)),
        ("open-10.mp4", [&middle, TONE], open(10)),
        ("open-14.ts", [&middle, TONE], open(14)),
        ("high-tone.mp4", [&middle, "sine=5000:d=60:r=48000"], H264.to_owned()),
        (
            "picture-ends.mp4",
            [&format!("{middle},trim=end=35"), &format!("{TONE},volume=0:enable='gt(t,30)'")],
            H264.to_owned(),
        ),
    ];
    let mut paths = Vec::new();
    for (name, sources, options) in films {
        paths.push(folder.path().join(name));
        render_test_film(&folder.path().join(name), &sources, &options);
    }
    for (name, apart) in [("trimmed.mp4", 10), ("trimmed-rare.mp4", 50)] {
        let whole = folder.path().join(format!("whole-{name}"));
        render_test_film(&whole, &[&middle, TONE], &format!("{PLAIN} -g {apart}"));
        paths.push(folder.path().join(name));
        render_test_film(&folder.path().join(name), &[], &format!("-ss 9 -i {} -c copy", whole.display()));
    }
    let mut wrong = Vec::new();
    for film in paths {
        let found = find_blanks_in_encrypted_copy(&film).await;
        wrong.extend(found.contains(&None).then(|| format!("{} is not checked: {found:?}", film.display())));
        wrong.extend(mismatch_with_full_decode(&film, &found));
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_check_of_every_layout_agrees_with_a_full_decode_or_says_nothing() {
    let folder = tempfile::tempdir().expect("a folder");
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/layouts/make.py");
    assert!(Command::new("python3").arg("-B").arg(script).arg(folder.path()).status().expect("runs").success());
    std::fs::remove_file(folder.path().join("layouts.json")).expect("it is there");
    let mut count = 0;
    let mut seen = 0;
    let mut wrong = Vec::new();
    for entry in std::fs::read_dir(folder.path()).expect("lists") {
        let film = entry.expect("lists").path();
        let found = find_blanks_in_encrypted_copy(&film).await;
        count += 1;
        seen += usize::from(found[0].is_some());
        wrong.extend(mismatch_with_full_decode(&film, &found));
    }
    assert!(wrong.is_empty() && seen * 2 > count, "{seen} of {count} were checked: {wrong:#?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_covered_lens_and_a_dead_microphone_are_found_and_a_lit_night_and_a_quiet_room_are_not() {
    let folder = tempfile::tempdir().expect("a folder");
    let folder = folder.path();
    for (name, options) in [("a.mp4", H264), ("a.ts", H264), ("a.avi", "-c:v mjpeg -c:a pcm_alaw")] {
        let [dark, silent] = render_film_and_find_blanks(folder, name, &[COVERED, DYING], options).await;
        assert!(matches!(dark.as_deref(), Some([(8..=11, 23..=26)])), "{name}: {dark:?}");
        assert!(matches!(silent.as_deref(), Some([(25..=27, 39..=41)])), "{name}: {silent:?}");
    }
    assert_eq!(
        render_film_and_find_blanks(folder, "night.mp4", &[NIGHT, QUIET_ROOM], H264).await,
        [Some(vec![]), Some(vec![])]
    );
    assert_eq!(
        render_film_and_find_blanks(folder, "mute.mp4", &[NIGHT], H264).await,
        [Some(vec![]), Some(vec![(0, 40)])]
    );
    assert_eq!(
        render_film_and_find_blanks(folder, "mute.ts", &[NIGHT], H264).await,
        [Some(vec![]), None],
        "a stream's sound may begin late"
    );
    assert_eq!(
        render_film_and_find_blanks(folder, "sound.wav", &[DYING], "-c:a pcm_s16le").await,
        [None, Some(vec![(26, 40)])]
    );
    assert_eq!(
        render_film_and_find_blanks(folder, "twice.ts", &[COVERED, DYING], H264).await[0],
        None,
        "its positions are ambiguous"
    );
    let cut =
        render_film_and_find_blanks(folder, "cut.mp4", &[NIGHT, QUIET_ROOM], &format!("{H264} -movflags +faststart"))
            .await;
    assert!(cut.iter().flatten().all(Vec::is_empty), "what a file has lost is not silent: {cut:?}");
    let blind =
        render_film_and_find_blanks(folder, "blind.mp4", &[&format!("{NIGHT},trim=end=15"), QUIET_ROOM], H264).await;
    assert_eq!(blind, [None, Some(vec![])], "nobody has seen the 25 seconds without a picture");
    let opposite = "sine=d=20,pan=stereo|c0=c0|c1=-1*c0";
    assert_eq!(
        render_film_and_find_blanks(folder, "opposite.wav", &[opposite], "-c:a pcm_s16le").await[1],
        Some(vec![])
    );
    let rare = render_film_and_find_blanks(
        folder,
        "rare.mp4",
        &[COVERED],
        "-c:v libx264 -preset ultrafast -g 100 -sc_threshold 0",
    )
    .await;
    assert_eq!(
        rare[0],
        Some(vec![(8, 26)]),
        "one dark key frame in twenty seconds is a doubt, which a full decode ends"
    );
    let two_cameras = format!("-map 0 -map 1 -map 2 {H264}");
    assert_eq!(
        render_film_and_find_blanks(folder, "two.mp4", &[COVERED, NIGHT, QUIET_ROOM], &two_cameras).await,
        [None, Some(vec![])]
    );
}
