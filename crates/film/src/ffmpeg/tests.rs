//! Films whose pictures and sound say their own time: the grey of two halves is the frame, and the pitch is the second.
//! The system's ffmpeg makes and measures them. `make ffmpegs` gives the product other versions.

mod blanks;
mod changing;
mod layouts;

use std::process::Command;

use strongroom_client::report::Progress;
use strongroom_i18n::Lang;

use super::*;

const FRAME_MS: u32 = 100;
const H264: &str = "-c:v libx264 -preset ultrafast -qp 10 -pix_fmt yuv420p -g 20";

struct Quiet;

impl Reporter for Quiet {
    fn lang(&self) -> Lang {
        Lang::En
    }

    fn note(&self, _: &str) {}

    fn bytes(&self, _: &str, _: u64) -> Progress {
        Progress::new(|_| {})
    }

    fn count(&self, _: &'static str, _: u64) -> Progress {
        Progress::new(|_| {})
    }
}

fn run_ffmpeg(line: &str) -> Vec<u8> {
    let ran =
        Command::new("ffmpeg").args(["-v", "error"]).args(line.split_whitespace()).output().expect("it is installed");
    assert!(ran.status.success(), "{line}: {ran:?}");
    ran.stdout
}

/// Before 4.4, ffmpeg gives the last picture next to no length.
async fn assert_covers_time_range(made: &DerivedFile, part: std::ops::Range<u32>, picture_ms: u32) {
    let is_timed = InstalledFfmpeg::find().await.expect("it is installed").can_time_last_picture();
    let ends = if is_timed { [part.end; 2] } else { [part.end - picture_ms, part.end - picture_ms + 1] };
    assert!(ends.iter().any(|end| made.part == Some((Offset(part.start), Offset(*end)))), "{:?}", made.part);
}

/// 30 seconds, without those from 5 to 17 if it pauses.
fn write_test_film(file: &Path, pauses: bool, options: &str) {
    let picture = "color=s=4x2:r=10,geq=lum='30+10*if(lt(X,2),floor(N/20),mod(N,20))':cb=128:cr=128,scale=96:64:flags=neighbor,setsar=1";
    let pause = if pauses {
        "-vf select='not(between(t,4.95,16.95))' -af aselect='not(between(t,5,17))' -fps_mode vfr"
    } else {
        ""
    };
    let sound = "aevalsrc='sin(2*PI*(400+100*floor(t))*t)':s=16000";
    run_ffmpeg(&format!("-f lavfi -i {picture} -f lavfi -i {sound} -t 30 {pause} {options} {}", file.display()));
}

/// The time that each picture says, with the position at which a player shows it.
async fn picture_times_and_positions(file: &Path) -> Vec<(u32, u32)> {
    // A still has no timeline.
    let zero =
        Streams::probe(file, TrackChoice::default()).await.map(|streams| streams.tracks.zero).unwrap_or_default();
    let name = file.display();
    let each = format!("-copyts -i {name} -an -fps_mode passthrough -enc_time_base 1:1000000");
    let listed = String::from_utf8(run_ffmpeg(&format!("{each} -f framecrc -"))).expect("text");
    let positions = listed.lines().filter_map(|line| line.split(',').nth(2)?.trim().parse().ok());
    let greys = run_ffmpeg(&format!("{each} -vf crop=iw:16:0:8,format=yuv420p,scale=8:2:flags=area -f rawvideo -"));
    let digit = |grey: u8| (u32::from(grey) - 25) / 10;
    let said = greys.chunks(24).map(|picture| (20 * digit(picture[1]) + digit(picture[6])) * FRAME_MS);
    said.zip(positions.map(|at| Offset::from_micros(Micros(at) - zero).0)).collect()
}

/// The second that the sound says around a position.
async fn second_encoded_in_sound(file: &Path, at_ms: u32) -> usize {
    let zero = Streams::probe(file, TrackChoice::default()).await.expect("reads").tracks.zero;
    let filters = format!("asetpts=PTS-({zero})/TB,aresample=16000:async=1:first_pts=0");
    let sound = run_ffmpeg(&format!("-copyts -i {} -map 0:a:0 -af {filters} -ac 1 -f s8 -", file.display()));
    let window = &sound[(at_ms as usize - 250) * 16..][..8000];
    let hertz = window.windows(2).filter(|pair| (pair[0] ^ pair[1]) & 0x80 != 0).count();
    (hertz - 350) / 100
}

#[tokio::test]
async fn every_still_clip_and_playable_copy_shows_the_time_that_it_states() {
    let folder = tempfile::tempdir().expect("a folder");
    let item = Item::default();
    for (name, pauses, options) in [
        ("paused.ts", true, format!("{H264} -bf 2 -c:a aac")),
        ("paused.mp4", true, format!("{H264} -bf 2 -c:a aac")),
        ("paused.mkv", true, format!("{H264} -c:a pcm_alaw")),
        ("plain.avi", false, format!("{H264} -c:a pcm_s16le")),
        ("plain.mpg", false, "-c:v mpeg2video -q:v 2 -bf 2 -g 15 -c:a mp2".to_owned()),
    ] {
        let path = folder.path().join(name);
        let made = folder.path().join(name.replace('.', "-"));
        std::fs::create_dir(&made).expect("a folder");
        write_test_film(&path, pauses, &options);
        let original = picture_times_and_positions(&path).await;
        let film = Film::open(&path, &item, TrackChoice::default()).await.expect("opens");
        let position_of =
            |said: u32| original.iter().find(|picture| picture.0 == said).expect("it is of the original").1;
        let make = async |work| film.make_derived(&Quiet, work, &made).await.expect(name);

        for at in [0, 4260, 11_000, 23_470] {
            let DerivedFile { file, part, .. } = make(DerivationKind::Still(Offset(at))).await;
            let on_screen = original.iter().rfind(|picture| picture.1 <= at).unwrap_or(&original[0]);
            assert_eq!(
                (picture_times_and_positions(&file).await[0].0, part.expect("a time").0.0),
                *on_screen,
                "{name} at {at}"
            );
        }
        for (work, from, to) in [
            (DerivationKind::Clip(Offset(3000), Offset(20_000)), 3000, 20_000),
            (DerivationKind::Clip(Offset(22_500), Offset(26_000)), 22_500, 26_000),
            (DerivationKind::Playable, 200, 29_900),
        ] {
            let DerivedFile { file, part, .. } = make(work).await;
            let (start, end) = part.expect("a part");
            let shown = picture_times_and_positions(&file).await;
            assert!(start.0 <= from && end.0 + FRAME_MS >= to && end.0 < to + 600, "{name} {work:?}: {start} to {end}");
            let wanted = original.iter().filter(|picture| (from..to).contains(&picture.1));
            assert!(
                wanted.into_iter().all(|picture| shown.iter().any(|(said, _)| *said == picture.0)),
                "{name} {work:?}: {shown:?}"
            );
            for (said, at) in shown {
                assert!(
                    (start.0 + at).abs_diff(position_of(said)) <= 2,
                    "{name} {work:?} from {start}: {said} at {at}"
                );
            }
            let second = to / 1000 - 2;
            assert_eq!(
                second_encoded_in_sound(&file, position_of(second * 1000 + 500) - start.0).await,
                second as usize,
                "{name} {work:?}"
            );
        }
    }
}

#[tokio::test]
async fn a_clip_of_sound_that_starts_in_a_pause_states_what_it_holds() {
    let folder = tempfile::tempdir().expect("a folder");
    let item = Item::default();
    let path = folder.path().join("sound.ts");
    write_test_film(&path, true, "-vn -c:a aac");
    let film = Film::open(&path, &item, TrackChoice::default()).await.expect("opens");
    let made = film
        .make_derived(&Quiet, DerivationKind::Clip(Offset(11_000), Offset(22_000)), folder.path())
        .await
        .expect("is made");
    assert_eq!(second_encoded_in_sound(&made.file, 20_500 - made.part.expect("a part").0.0).await, 20);
}

#[tokio::test]
async fn shape_and_tracks_stay_and_what_cannot_be_done_is_refused_with_its_cause() {
    let folder = tempfile::tempdir().expect("a folder");
    let item = Item::default();
    let at = |name: &str| folder.path().join(name);
    let flat = at("flat.mov").display().to_string();
    run_ffmpeg(&format!(
        "-f lavfi -i testsrc=s=96x64:r=10 -f lavfi -i sine -t 6 -map 0 -map 1 -map 1 -vf setsar=2 {H264} -c:a pcm_s16le {flat}"
    ));
    run_ffmpeg(&format!(
        "-i {flat} -map 0 -c copy -metadata:s:v rotate=90 -timecode 08:00:00:00 {}",
        at("turned.mov").display()
    ));
    let film = Film::open(&at("turned.mov"), &item, TrackChoice::default()).await.expect("opens");
    for (work, shape) in [
        (DerivationKind::Clip(Offset(2000), Offset(4000)), "h264 96x64 2:1 90°, pcm_s16le, pcm_s16le"),
        (DerivationKind::Playable, "h264 64x96 1:2 0°, aac, aac"),
    ] {
        let made = film.make_derived(&Quiet, work, folder.path()).await.expect("is made");
        assert_eq!(
            Streams::probe(&made.file, TrackChoice::default()).await.expect("reads").describe_track_formats(),
            shape
        );
    }
    let still = std::fs::read(
        film.make_derived(&Quiet, DerivationKind::Still(Offset(0)), folder.path()).await.expect("is made").file,
    )
    .expect("reads");
    assert_eq!(still[16..24], [0, 0, 0, 32, 0, 0, 0, 98], "upright, with square pixels and its strip");

    let stream = run_ffmpeg(&format!("-i {flat} -an -c copy -f mpegts -"));
    std::fs::write(at("twice.ts"), stream.repeat(2)).expect("writes");
    let film = Film::open(&at("twice.ts"), &item, TrackChoice::default()).await.expect("opens");
    assert!(
        film.check_requested_positions(DerivationKind::Still(Offset(0)))
            .is_err_and(|why| why.render(Lang::En).contains("jump back"))
    );
    assert!(film.make_derived(&Quiet, DerivationKind::Playable, folder.path()).await.expect("is made").part.is_none());

    std::fs::write(at("list.mp4"), "ffconcat version 1.0\nfile flat.mov\n").expect("writes");
    std::fs::write(at("cut.mov"), &std::fs::read(&flat).expect("reads")[..5000]).expect("writes");
    for (name, cause) in [("list.mp4", "whitelist"), ("cut.mov", "moov atom not found")] {
        let why =
            Film::open(&at(name), &item, TrackChoice::default()).await.err().expect("is refused").render(Lang::En);
        assert!(why.contains(cause), "{why}");
    }
}

/// Two films differ only inside a moving box and a stretch of sound. Their masked copies are the same, bit for bit.
#[tokio::test]
async fn no_masked_pixel_no_muted_sample_and_no_other_track_survives() {
    let folder = tempfile::tempdir().expect("a folder");
    let item = Item::default();
    let boxes = vec!["1@10,20,25,50 3@60,40,25,50".parse().expect("a box")];
    let mask = Mask { boxes, muted: vec!["1.5-2.5".parse().expect("a stretch")], ..Mask::default() };
    let words = folder.path().join("words.srt");
    let mut copies = Vec::new();
    std::fs::write(&words, "1\n00:00:01,000 --> 00:00:02,000\nSECRET\n").expect("writes");
    for secret in [40, 220] {
        let inside = "between(T,1,3)*between(X/W,.1+(T-1)/4,.35+(T-1)/4)*between(Y/H,.2+(T-1)/10,.7+(T-1)/10)";
        let plane = format!("'if({inside},{secret},128)'");
        let picture = format!("color=s=161x91:r=10,scale=161:91,format=yuv444p,geq={plane}:{plane}:{plane}");
        let sound = format!("aevalsrc='sin(2*PI*t*if(between(t,1.5,2.5),{secret}0,300))/2':s=8000");
        let own = folder.path().join(secret.to_string());
        std::fs::create_dir(&own).expect("a folder");
        let path = own.join("film.mkv");
        run_ffmpeg(&format!(
            "-f lavfi -i {picture} -f lavfi -i {sound} -i {} -map 0 -map 1 -map 1 -map 2 -t 5 -c:v ffv1 -c:a pcm_s16le \
             -metadata title=SECRET -metadata:s:v handler_name=SECRET {}",
            words.display(),
            path.display()
        ));
        let film = Film::open(&path, &item, TrackChoice::default()).await.expect("opens");
        film.check_requested_positions(DerivationKind::Masked(&mask)).expect("it fits");
        assert!(film.check_requested_positions(DerivationKind::Masked(&Mask::default())).is_err());
        copies.push(film.make_derived(&Quiet, DerivationKind::Masked(&mask), &own).await.expect("a copy").file);
    }
    let [one, other] = [0, 1].map(|index| std::fs::read(&copies[index]).expect("reads"));
    assert!(one == other && !one.windows(6).any(|bytes| bytes == b"SECRET"));
    assert!(copies[0].file_name().is_some_and(|name| !name.to_string_lossy().contains("film")));

    // The rest is still there.
    let name = copies[0].display();
    let greys = run_ffmpeg(&format!("-i {name} -an -fps_mode passthrough -vf scale=20:10,format=gray -f rawvideo -"));
    let is_black = |frame: usize, x: usize| greys[frame * 200 + 5 * 20 + x] < 40;
    assert_eq!(greys.len(), 50 * 200);
    assert_eq!(
        [0, 10, 30, 40].map(|frame| [is_black(frame, 4), is_black(frame, 14)]).concat(),
        [false, false, true, false, false, true, false, false]
    );
    let sound = run_ffmpeg(&format!("-i {name} -vn -f s8 -"));
    let is_silent = |range: std::ops::Range<usize>| sound[range].iter().all(|sample| *sample == 0);
    assert!(is_silent(12_000..20_000) && !is_silent(4000..5000) && !is_silent(28_000..29_000));
    for text in ["1@1,1,1,1", "2@1,1,1,1 1@1,1,1,1", "1@1,1,0,1 2@1,1,1,1", "1@NaN,1,1,1 2@1,1,1,1", "1@1,1,1 2@1,1,1"]
    {
        assert!(text.parse::<MovingBox>().is_err(), "{text}");
    }
}

/// Runs what a conversion would run under a session.
fn run_program_on_file(program: &str, file: &Path, options: &viewing::Options) -> Vec<u8> {
    let find = || tokio::runtime::Runtime::new().expect("a runtime").block_on(InstalledFfmpeg::find());
    let installed = std::thread::spawn(find).join().expect("ends").expect("it is installed");
    let options = options.for_installed(&installed).expect("it has the libraries");
    let mut command = Command::new(strongroom_host::programs::find_or_bundled_path(program));
    command.args(options.input.split_whitespace()).arg("-i").arg(file).args(options.output.split_whitespace());
    let ran = command.output().expect("it is installed");
    assert!(ran.status.success(), "{command:?}: {}", String::from_utf8_lossy(&ran.stderr));
    ran.stdout
}

/// Converts a file from a position on, as the player has it done.
async fn convert_from_position(probed: &viewing::ProbedFile, file: &Path, from_s: f64, to: &Path) {
    let runs = probed
        .mp4_conversion_options(from_s, |options| std::future::ready(Ok(run_program_on_file("ffmpeg", file, &options))))
        .await;
    std::fs::write(to, run_program_on_file("ffmpeg", file, &runs.first)).expect("writes");
    if let Some(second) = runs.second {
        std::fs::write(to, run_program_on_file("ffmpeg", to, &second)).expect("writes");
    }
}

async fn probe(file: &Path) -> viewing::ProbedFile {
    viewing::ProbedFile::from_tracks(streams::probe_tracks(file, SearchDepth::WholeFile).await.expect("is probed"))
}

#[tokio::test]
async fn a_conversion_and_a_thumbnail_show_at_each_position_what_a_still_shows() {
    let folder = tempfile::tempdir().expect("a folder");
    let converted = folder.path().join("converted.mp4");
    let thumbnail = folder.path().join("thumbnail.jpg");
    for (name, pauses, options) in [
        ("paused.ts", true, format!("{H264} -g 40 -bf 2 -c:a aac")),
        ("paused.mp4", true, format!("{H264} -bf 2 -c:a aac")),
        ("plain.avi", false, format!("{H264} -c:a pcm_s16le")),
        ("plain.mpg", false, "-c:v mpeg2video -q:v 2 -bf 2 -g 40 -c:a mp2".to_owned()),
    ] {
        let path = folder.path().join(name);
        write_test_film(&path, pauses, &options);
        let original = picture_times_and_positions(&path).await;
        let probed = probe(&path).await;
        let run = |options| std::future::ready(Ok(run_program_on_file("ffmpeg", &path, &options)));
        let on_screen = |of: &[(u32, u32)], at| of.iter().rfind(|picture| picture.1 <= at).unwrap_or(&of[0]).0;
        for at in [0, 11_050, 25_450] {
            let at_s = f64::from(at) / 1000.0;
            convert_from_position(&probed, &path, at_s, &converted).await;
            let shown = picture_times_and_positions(&converted).await;
            assert_eq!(shown[0].0, on_screen(&original, at), "{name} at {at}");
            let later = on_screen(&shown, 28_550 - at);
            assert!(later.abs_diff(on_screen(&original, 28_550)) <= FRAME_MS, "{name} from {at}: {later}");
            assert_eq!(second_encoded_in_sound(&converted, 28_550 - at).await, 28, "{name} from {at}");
            std::fs::write(
                &thumbnail,
                run_program_on_file("ffmpeg", &path, &probed.jpeg_frame_options(at_s, 96, run).await),
            )
            .expect("writes");
            assert_eq!(picture_times_and_positions(&thumbnail).await[0].0, shown[0].0, "{name} at {at}");
        }
    }

    // Nothing is left out where timestamps jump back, or where there are none.
    for (format, count) in [("mpegts", 2), ("h264", 1)] {
        let path = folder.path().join(format);
        let stream = run_ffmpeg(&format!("-f lavfi -i testsrc=s=96x64:r=25:d=3 {H264} -f {format} -"));
        std::fs::write(&path, stream.repeat(count)).expect("writes");
        convert_from_position(&probe(&path).await, &path, 0.0, &converted).await;
        let frames = run_ffmpeg(&format!("-i {} -vf scale=1:1,format=gray -f rawvideo -", converted.display())).len();
        assert!(frames.abs_diff(75 * count) <= 2, "{format}: {frames}");
    }
}

#[tokio::test]
async fn a_box_covers_the_picture_that_is_on_the_screen_and_is_refused_in_a_pause() {
    let folder = tempfile::tempdir().expect("a folder");
    let item = Item::default();
    let slow = folder.path().join("slow.mp4");
    let paused = folder.path().join("paused.ts");
    let whole = |from, to| {
        let boxes = vec![format!("{from}@0,0,100,100 {to}@0,0,100,100").parse().expect("a box")];
        Mask { boxes, ..Mask::default() }
    };
    write_test_film(&paused, true, &format!("{H264} -an"));
    let film = Film::open(&paused, &item, TrackChoice::default()).await.expect("opens");
    assert!(
        film.check_requested_positions(DerivationKind::Masked(&whole(7.5, 8.5)))
            .is_err_and(|why| why.render(Lang::En).contains("no picture"))
    );
    film.check_requested_positions(DerivationKind::Masked(&whole(4.5, 8.5))).expect("it fits");

    run_ffmpeg(&format!("-f lavfi -i color=white:s=96x64:r=1:d=4 {H264} {}", slow.display()));
    let film = Film::open(&slow, &item, TrackChoice::default()).await.expect("opens");
    let mask = whole(1.5, 1.7);
    film.check_requested_positions(DerivationKind::Masked(&mask)).expect("it fits");
    let copy = film.make_derived(&Quiet, DerivationKind::Masked(&mask), folder.path()).await.expect("a copy").file;
    let greys =
        run_ffmpeg(&format!("-i {} -fps_mode passthrough -vf scale=1:1,format=gray -f rawvideo -", copy.display()));
    assert_eq!(greys.iter().map(|grey| *grey < 40).collect::<Vec<_>>(), [false, true, false, false]);
}

#[tokio::test]
async fn a_result_that_is_not_whole_is_refused() {
    let folder = tempfile::tempdir().expect("a folder");
    let item = Item::default();
    let path = folder.path().join("film.mp4");
    let work = DerivationKind::Still(Offset(0));
    run_ffmpeg(&format!("-f lavfi -i testsrc=s=96x64:r=10:d=1 {H264} {}", path.display()));
    let film = Film::open(&path, &item, TrackChoice::default()).await.expect("opens");
    let to_full_disk = Job { to: Some(Path::new("/dev/full")), ..film.new_ffmpeg_job("-y", "-c copy -f matroska") }
        .run_with_line_callback(|_| {})
        .await;
    assert!(to_full_disk.is_err_and(|why| why.render(Lang::En).contains("No space")));
    let still = film.make_derived(&Quiet, work, folder.path()).await.expect("is made").file;
    let whole = std::fs::read(&still).expect("reads");
    std::fs::write(&still, &whole[..whole.len() / 2]).expect("writes");
    assert!(film.decode_result_and_detect_errors(work, &still).await.is_err());
}

#[tokio::test]
async fn a_result_with_another_track_or_with_sound_out_of_step_is_refused() {
    let folder = tempfile::tempdir().expect("a folder");
    let item = Item::default();
    let path = folder.path().join("film.mp4");
    let result = folder.path().join("result.mp4");
    run_ffmpeg(&format!("-f lavfi -i testsrc=s=96x64:r=10 -f lavfi -i sine -t 4 {H264} {}", path.display()));
    let film = Film::open(&path, &item, TrackChoice::default()).await.expect("opens");
    let plan = film.plan_playable_copy().await.expect("a plan");
    for (options, is_damaged, outcome) in [
        ("-c copy", false, Ok(0)),
        ("-map 0 -map 0:0 -c copy", false, Err("2+1")),
        ("-an -c copy", true, Err("1+0")),
        ("-af adelay=1000 -c:v copy", true, Err("sound track of the result ends at 00:00:05")),
        ("-vf trim=end=3 -c:a copy", false, Err("picture track of the result ends at 00:00:02.9")),
        ("-vf trim=end=3 -c:a copy", true, Ok(1)),
    ] {
        run_ffmpeg(&format!("-y -i {} {options} {}", path.display(), result.display()));
        let checked = film.compare_result_with_plan(DerivationKind::Playable, &plan, &result, is_damaged).await;
        match (checked.map(|checked| checked.notes.len()).map_err(|why| why.render(Lang::En)), outcome) {
            (Err(why), Err(words)) => assert!(why.contains(words), "{options}: {why}"),
            (found, wanted) => assert_eq!(found, wanted.map_err(str::to_owned), "{options}"),
        }
    }
}

#[tokio::test]
async fn a_masked_copy_holds_the_chosen_camera_and_part_and_a_box_may_have_thousands_of_keys() {
    let folder = tempfile::tempdir().expect("a folder");
    let item = Item::default();
    let path = folder.path().join("two.mp4");
    let rear = "color=gray:s=160x90:r=25[b];color=white:s=16x16:r=25[t];[b][t]overlay='70+60*sin(3*t)':40[out0]";
    run_ffmpeg(&format!(
        "-f lavfi -i color=white:s=96x64 -f lavfi -i {rear} -map 0 -map 1 -t 30 {H264} {}",
        path.display()
    ));
    let key = |at: f64| format!("{at:.2}@{:.2},44,10,18", (69.0 + 60.0 * (3.0 * at).sin()) / 1.6);
    let keys: Vec<_> = (200..=2600).map(|step| key(f64::from(step) / 100.0)).collect();
    let start = Some(Offset(2000));
    let end = Some(Offset(26_000));
    let mask = Mask { boxes: vec![keys.join(" ").parse().expect("a box")], muted: Vec::new(), start, end };
    let open = async |number| Film::open(&path, &item, TrackChoice { picture: Some(number), sound: None }).await;
    assert!(open(3).await.is_err_and(|why| why.render(Lang::En).contains("no picture track 3")));
    let film = open(2).await.expect("opens");
    let elsewhere = Mask { start: Some(Offset(27_000)), end: None, ..mask.clone() };
    assert!(
        film.check_requested_positions(DerivationKind::Masked(&elsewhere))
            .is_err_and(|why| why.render(Lang::En).contains("outside the part"))
    );

    let made = film.make_derived(&Quiet, DerivationKind::Masked(&mask), folder.path()).await.expect("a copy");
    assert_covers_time_range(&made, 2000..26_000, 40).await;
    let greys = run_ffmpeg(&format!("-i {} -fps_mode passthrough -pix_fmt gray -f rawvideo -", made.file.display()));
    assert_eq!(greys.len(), 24 * 25 * 160 * 90);
    let is_black = |grey: &&u8| **grey < 40;
    assert!(greys.iter().all(|grey| *grey < 200) && greys.iter().filter(is_black).count() < greys.len() / 5);
}

#[tokio::test]
async fn red_stays_red_in_a_still_and_a_conversion_of_hlg_and_of_pq() {
    let folder = tempfile::tempdir().expect("a folder");
    let item = Item::default();
    for transfer in ["arib-std-b67", "smpte2084"] {
        let path = folder.path().join(format!("{transfer}.mkv"));
        let wide =
            format!("zscale=tin=bt709:pin=bt709:min=bt470bg:t={transfer}:p=bt2020:m=2020_ncl:npl=203,format=yuv420p10");
        // A phone states all three, and another program may lose two of them.
        let rest = if transfer == "smpte2084" { "-color_primaries bt2020 -colorspace bt2020nc" } else { "" };
        let tags = format!("-color_trc {transfer} {rest}");
        run_ffmpeg(&format!("-f lavfi -i color=red:s=96x64:d=1 -vf {wide} {tags} -c:v ffv1 {}", path.display()));
        let film = Film::open(&path, &item, TrackChoice::default()).await.expect("opens");
        let converted = folder.path().join("converted.mp4");
        convert_from_position(&probe(&path).await, &path, 0.0, &converted).await;
        let mut results = vec![converted];
        for work in [DerivationKind::Still(Offset(0)), DerivationKind::Playable] {
            results.push(film.make_derived(&Quiet, work, folder.path()).await.expect("is made").file);
        }
        for file in results {
            let pixel =
                run_ffmpeg(&format!("-i {} -frames 1 -vf crop=2:2 -pix_fmt rgb24 -f rawvideo -", file.display()));
            assert!(pixel[0] > 180 && pixel[1] < 35 && pixel[2] < 35, "{}: {pixel:?}", file.display());
        }
    }
}

#[tokio::test]
async fn a_box_covers_what_the_header_leaves_out_and_a_frame_that_asks_to_be_turned() {
    let folder = tempfile::tempdir().expect("a folder");
    let item = Item::default();
    let path = folder.path().join("stale.mkv");
    let top = "color=black:s=96x64:r=10:d=6,drawbox=0:0:iw:ih/4:white:fill";
    let turned = "-bsf:v h264_metadata=display_orientation=insert:rotate=180";
    run_ffmpeg(&format!("-f lavfi -i {top} {H264} {turned} {}", path.display()));
    let mut bytes = std::fs::read(&path).expect("reads");
    let duration = bytes.windows(3).position(|id| id == b"\x44\x89\x88").expect("a duration") + 3;
    bytes[duration..][..8].copy_from_slice(&2000_f64.to_be_bytes());
    std::fs::write(&path, bytes).expect("writes");

    let film = Film::open(&path, &item, TrackChoice::default()).await.expect("opens");
    let mut probed = probe(&path).await;
    let last_s = film.last_frame_start_seconds().await.expect("is measured");
    assert!(
        probed.extend_to_measured_length(last_s)
            && !probed.extend_to_measured_length(last_s)
            && probed.length_s > Some(5.9)
    );
    film.check_requested_positions(DerivationKind::Still(Offset(5000))).expect("it is there");
    let mask = Mask { boxes: vec!["0@0,0,100,30 60@0,0,100,30".parse().expect("a box")], ..Mask::default() };
    let copy = film.make_derived(&Quiet, DerivationKind::Masked(&mask), folder.path()).await.expect("a copy").file;
    let greys = run_ffmpeg(&format!("-i {} -fps_mode passthrough -pix_fmt gray -f rawvideo -", copy.display()));
    assert!(greys.len() == 60 * 96 * 64 && greys.iter().all(|grey| *grey < 40));
}

#[tokio::test]
async fn a_slow_silent_film_with_reordered_pictures_is_clipped_and_masked() {
    let folder = tempfile::tempdir().expect("a folder");
    let item = Item::default();
    let path = folder.path().join("slow.mp4");
    run_ffmpeg(&format!(
        "-f lavfi -i color=s=96x64:r=1:d=12 {H264} -x264-params bframes=3:b-adapt=0 {}",
        path.display()
    ));
    assert!(!probe(&path).await.has_exact_browser_positions(), "the desk does not leave it to the browser");
    let film = Film::open(&path, &item, TrackChoice::default()).await.expect("opens");
    film.make_derived(&Quiet, DerivationKind::Clip(Offset(1000), Offset(4000)), folder.path()).await.expect("a clip");
    let boxes = vec!["0@0,0,50,50 12@0,0,50,50".parse().expect("a box")];
    let mask = Mask { boxes, start: Some(Offset(2500)), ..Mask::default() };
    let made = film.make_derived(&Quiet, DerivationKind::Masked(&mask), folder.path()).await.expect("a copy");
    assert_covers_time_range(&made, 3000..12_000, 1000).await;
}

#[tokio::test]
async fn a_box_may_move_for_half_an_hour() {
    let folder = tempfile::tempdir().expect("a folder");
    let item = Item::default();
    let path = folder.path().join("long.mp4");
    run_ffmpeg(&format!("-f lavfi -i color=white:s=32x16:r=5:d=1800 {H264} {}", path.display()));
    let mask = Mask { boxes: vec!["0@0,0,20,100 1800@80,0,20,100".parse().expect("a box")], ..Mask::default() };
    let film = Film::open(&path, &item, TrackChoice::default()).await.expect("opens");
    let made = film.make_derived(&Quiet, DerivationKind::Masked(&mask), folder.path()).await;
    if film.ffmpeg.require_script_support().is_err() {
        return assert!(made.is_err_and(|why| why.render(Lang::En).contains("needs 4.3 or later")));
    }
    let copy = made.expect("a copy").file;
    let last = run_ffmpeg(&format!("-ss 1799 -i {} -frames 1 -pix_fmt gray -f rawvideo -", copy.display()));
    assert!(last[2] > 200 && last[29] < 40, "{:?}", &last[..32]);
}
