//! Files that ffmpeg makes, read by us and by ffprobe, whole and cut short. `CORPUS_TO=DIR` keeps them, as seeds for fuzzing.

mod common;

use std::fs;
use std::path::Path;
use std::process::Command;

use strongroom_media::{Content, EmbeddedTime, probe_content, probe_skipping_middle};
use strongroom_types::media_facts::Pause;
use strongroom_types::{MediaType, UnixMillis};

use crate::common::{assert_survives_mutations, probe_bytes};

const H264: &str = "-c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 10";
const HEVC: &str = "-c:v libx265 -preset ultrafast -pix_fmt yuv420p -x265-params log-level=none:keyint=10";

/// Ending, options, and the codecs that we have to name.
const FILMS: [(&str, &str, &str, &str); 17] = [
    ("mp4", H264, "-c:a aac", "h264 aac"),
    ("mp4", H264, "-bf 2 -c:a aac -movflags faststart", "h264 aac"),
    ("mp4", HEVC, "-c:a libmp3lame", "hevc mp3"),
    ("mp4", H264, "-c:a aac -movflags frag_keyframe", "h264 aac"),
    ("mp4", H264, "-c:a aac -movflags frag_keyframe+empty_moov+separate_moof", "h264 aac"),
    ("mov", H264, "-c:a pcm_alaw", "h264 pcm_alaw"),
    ("mov", "-c:v mjpeg", "-c:a pcm_s16le", "mjpeg pcm"),
    ("avi", H264, "-c:a adpcm_ima_wav", "h264 adpcm"),
    ("avi", "-c:v mjpeg", "-c:a pcm_mulaw", "mjpeg pcm_mulaw"),
    ("avi", "-c:v mpeg4", "-c:a libmp3lame", "mpeg4 mp3"),
    ("mkv", HEVC, "-c:a ac3", "hevc ac3"),
    ("webm", "-c:v libvpx -deadline realtime", "-c:a libopus", "vp8 opus"),
    ("ts", H264, "-bf 2 -c:a aac", "h264 aac"),
    ("ts", HEVC, "-c:a ac3", "hevc ac3"),
    ("m2ts", H264, "-c:a mp2 -output_ts_offset 95440", "h264 mp2"),
    ("mpg", "-c:v mpeg2video -bf 2", "-c:a mp2", "mpeg2video mp2"),
    ("vob", H264, "-c:a mp2", "h264 mp2"),
];

const TIMELINES: [(&str, &str); 4] = [
    ("plain", ""),
    ("variable", "-vf select='lt(mod(n,7),4)+gt(t,5)' -fps_mode vfr"),
    ("paused", "-vf select='not(between(t,2,4))' -fps_mode vfr"),
    ("wide-two-sounds", "-vf setsar=4/3 -map 0 -map 1 -map 1"),
];

const SOUNDS: [(&str, &str, &str); 11] = [
    ("wav", "-c:a pcm_s16le", "pcm"),
    ("wav", "-c:a pcm_s24le -ac 2 -ar 96000", "pcm"),
    ("wav", "-c:a pcm_alaw -ar 8000", "pcm_alaw"),
    ("wav", "-c:a adpcm_ima_wav", "adpcm"),
    ("wav", "-c:a adpcm_ms", "adpcm"),
    ("mp3", "-b:a 64k", "mp3"),
    ("mp3", "-q:a 5 -ar 22050", "mp3"),
    ("mp3", "-q:a 5 -write_xing 0", "mp3"),
    ("aac", "", "aac"),
    ("m4a", "", "aac"),
    ("mka", "-c:a flac", "flac"),
];

fn run_ffmpeg_tool(program: &str, line: &str, file: &Path) -> String {
    let ran = Command::new(program)
        .args(["-v", "error"])
        .args(line.split_whitespace())
        .arg(file)
        .output()
        .expect("it is installed");
    assert!(ran.status.success() || program == "ffprobe", "{line}: {ran:?}");
    String::from_utf8_lossy(&ran.stdout).into_owned()
}

fn generate_with_ffmpeg(folder: &Path, name: &str, line: &str) -> Vec<u8> {
    run_ffmpeg_tool("ffmpeg", line, &folder.join(name));
    let bytes = fs::read(folder.join(name)).expect("reads");
    if let Some(kept) = std::env::var_os("CORPUS_TO").filter(|_| bytes.len() < 200_000) {
        fs::write(Path::new(&kept).join(name), &bytes).expect("writes");
    }
    bytes
}

/// ffprobe only estimates the length of bare sound, and believes the header of a cut file. There its packets count.
fn ffprobe_duration_seconds(file: &Path, by_packets: bool) -> f64 {
    if !by_packets {
        return run_ffmpeg_tool("ffprobe", "-show_entries format=duration -of csv=p=0", file)
            .trim()
            .parse()
            .expect("a length");
    }
    let packets = run_ffmpeg_tool("ffprobe", "-show_entries packet=pts_time,duration_time -of csv=p=0", file);
    let times = |line: &str| {
        let mut numbers = line.split(',').map(|number| number.parse::<f64>().ok());
        Some((numbers.next()??, numbers.next().flatten().unwrap_or(0.0)))
    };
    let (from, to) = packets
        .lines()
        .filter_map(times)
        .fold((f64::MAX, f64::MIN), |(from, to), (at, lasts)| (from.min(at), to.max(at + lasts)));
    to - from
}

fn duration_error_seconds(content: &Content, seconds: f64) -> Option<f64> {
    content.length_ms.map(|ms| f64::from(u32::try_from(ms).expect("small")) / 1000.0 - seconds)
}

/// Answers what is wrong with our reading of a file, whole and cut.
fn find_probe_mismatches(
    folder: &Path,
    name: &str,
    bytes: &[u8],
    (media_type, codecs): (MediaType, &str),
) -> Vec<String> {
    let (content, mut faults) = (probe_bytes(bytes), Vec::new());
    let is_bare = ["mp3", "aac", "amr"].contains(&&*content.container);
    let off = duration_error_seconds(&content, ffprobe_duration_seconds(&folder.join(name), is_bare));
    let has_size =
        media_type == MediaType::Video && !(content.container.starts_with("mpeg") && codecs.starts_with("hevc"));
    let mut named = content.codecs.clone();
    named.sort_by_key(|codec| codecs.find(codec.as_str()));
    if content.media_type != Some(media_type)
        || named.join(" ") != codecs
        || content.picture != has_size.then_some((96, 64))
        || content.is_unfinished
        || !content.pauses.is_empty()
        || content.may_hide_pauses
        || off.is_none_or(|off| off.abs() > 0.1)
    {
        faults.push(format!("{name}: off by {off:?}: {content:?}"));
    }

    let (cut, file) = (&bytes[..bytes.len() * 2 / 3 + 1], folder.join(format!("cut-{name}")));
    fs::write(&file, cut).expect("writes");
    let content = probe_bytes(cut);
    // A fragment or a packet that is cut does not count, although ffprobe still finds frames in it.
    let off = content.length_ms.and_then(|_| duration_error_seconds(&content, ffprobe_duration_seconds(&file, true)));
    let can_tell = content.container != "mpeg" && !is_bare;
    if off.is_some_and(|off| !(-0.8..=0.1).contains(&off)) || (can_tell && !content.is_unfinished) {
        faults.push(format!("{name}, cut: off by {off:?}: {content:?}"));
    }
    faults
}

#[test]
fn films_agree_with_ffprobe_and_cut_ones_claim_no_more_than_they_hold() {
    let (folder, mut wrong) = (tempfile::tempdir().expect("a folder"), Vec::new());
    for (number, (ending, video, rest, codecs)) in FILMS.into_iter().enumerate() {
        for (timeline, options) in TIMELINES {
            let name = format!("{number}-{timeline}.{ending}");
            let line =
                format!("-f lavfi -i testsrc=s=96x64:r=25 -f lavfi -i sine=r=48000 -t 6 {options} {video} {rest}");
            let bytes = generate_with_ffmpeg(folder.path(), &name, &line);
            let second = codecs.split(' ').nth(1).filter(|_| options.contains("-map")).map(|sound| format!(" {sound}"));
            wrong.extend(find_probe_mismatches(
                folder.path(),
                &name,
                &bytes,
                (MediaType::Video, &(codecs.to_owned() + &second.unwrap_or_default())),
            ));
            if options.is_empty() {
                assert_survives_mutations(&bytes[..if name.ends_with("ts") { 20_000 } else { bytes.len() }]);
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn sound_agrees_with_ffprobe() {
    let (folder, mut wrong) = (tempfile::tempdir().expect("a folder"), Vec::new());
    for (number, (ending, options, codec)) in SOUNDS.into_iter().enumerate() {
        let name = format!("sound-{number}.{ending}");
        let bytes = generate_with_ffmpeg(folder.path(), &name, &format!("-f lavfi -i sine -t 7.3 {options}"));
        wrong.extend(find_probe_mismatches(folder.path(), &name, &bytes, (MediaType::Audio, codec)));
        assert_survives_mutations(&bytes);
    }
    // Debian's ffmpeg encodes no AMR: these are frames of 12.2 kbit/s.
    let amr = [b"#!AMR\n".to_vec(), [[0x3c; 32]; 365].concat()].concat();
    fs::write(folder.path().join("a.amr"), &amr).expect("writes");
    wrong.extend(find_probe_mismatches(folder.path(), "a.amr", &amr, (MediaType::Audio, "amr_nb")));
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_pause_is_found_where_neither_picture_nor_sound_goes_on() {
    let folder = tempfile::tempdir().expect("a folder");
    // 20 MB in 40 s, so that the pauses lie between the samples of a stream.
    let noise =
        "-f lavfi -i color=s=160x120:r=25,noise=alls=99:allf=t -f lavfi -i sine -t 40 -preset ultrafast -qp 22 -g 25";
    generate_with_ffmpeg(folder.path(), "whole.mkv", &format!("{noise} -c:a libmp3lame"));
    let pausing =
        |track| format!("-bsf:{track} setts=ts=TS+(600*gte(TS*TB\\,13)+12*gte(TS*TB\\,27)+8*gte(TS*TB\\,33))/TB");
    let (picture, sound) = (pausing("v"), pausing("a"));
    generate_with_ffmpeg(
        folder.path(),
        "both.mkv",
        &format!("-i {} -c copy {picture} {sound}", folder.path().join("whole.mkv").display()),
    );
    generate_with_ffmpeg(
        folder.path(),
        "picture.mkv",
        &format!("-i {} -c copy {picture}", folder.path().join("whole.mkv").display()),
    );
    let fragments = "-movflags frag_keyframe+empty_moov";
    for (ending, options) in
        [("mp4", ""), ("mp4", fragments), ("mkv", ""), ("ts", ""), ("vob", ""), ("avi", "-an -bsf:v h264_mp4toannexb")]
    {
        for (source, first) in [("both", 13), ("picture", if ending == "avi" { 13 } else { 40 })] {
            let line = format!("-y -i {}/{source}.mkv -c copy {options}", folder.path().display());
            let bytes = generate_with_ffmpeg(folder.path(), &format!("a.{ending}"), &line);
            let seconds = |pause: &Pause| [pause.from_ms, pause.to_ms].map(|ms| (ms + 500) / 1000);
            let found: Vec<_> = probe_bytes(&bytes).pauses.iter().map(seconds).collect();
            assert_eq!(found, [[first, 613], [627, 639]], "{source} {ending} {options}");
        }
    }
    for name in ["late.mp4", "late.mkv"] {
        let late = format!("-i {} -c copy -output_ts_offset 30", folder.path().join("whole.mkv").display());
        let content = probe_bytes(&generate_with_ffmpeg(folder.path(), name, &late));
        assert!(
            content.pauses.is_empty() && duration_error_seconds(&content, 40.0).is_some_and(|off| off.abs() < 0.2),
            "{content:?}"
        );
    }
    let whole = folder.path().join("whole.mkv");
    let fragments =
        generate_with_ffmpeg(folder.path(), "damaged.mp4", &format!("-i {} -c copy {fragments}", whole.display()));
    for (mut bytes, header) in [(fs::read(whole).expect("reads"), b"\x1f\x43\xb6\x75"), (fragments, b"moof")] {
        let third = (0..bytes.len()).filter(|at| bytes[*at..].starts_with(header)).nth(2).expect("a third part");
        bytes[third - 4..][..512].fill(0);
        let content = probe_bytes(&bytes);
        assert!(content.pauses.is_empty() && (content.may_hide_pauses || content.is_unfinished), "{content:?}");
    }
    // Most samples of this stream lie inside one picture.
    let large = "-f lavfi -i color=s=800x600:r=0.5,noise=alls=99:allf=t -t 100 -c:v libx264 -preset ultrafast -qp 25";
    assert_eq!(probe_bytes(&generate_with_ffmpeg(folder.path(), "large.ts", large)).pauses, []);
}

#[test]
fn of_a_large_film_little_is_read() {
    let folder = tempfile::tempdir().expect("a folder");
    let noise =
        "-f lavfi -i color=s=320x240:r=25,noise=alls=99:allf=t -t 20 -c:v libx264 -preset ultrafast -qp 20 -g 3";
    generate_with_ffmpeg(folder.path(), "large.mp4", noise);
    for (name, options) in
        [("a.mp4", ""), ("b.mp4", "-movflags frag_keyframe+empty_moov"), ("c.ts", ""), ("d.vob", ""), ("e.ismv", "")]
    {
        let bytes = generate_with_ffmpeg(
            folder.path(),
            name,
            &format!("-i {} -c copy {options}", folder.path().join("large.mp4").display()),
        );
        let mut read_bytes = 0;
        let content = probe_content(bytes.len() as u64, &mut |offset, buffer| {
            read_bytes += buffer.len();
            buffer.copy_from_slice(&bytes[usize::try_from(offset).expect("small")..][..buffer.len()]);
            Ok(())
        })
        .expect("is read");
        assert!(duration_error_seconds(&content, 20.0).is_some_and(|off| off.abs() < 0.1), "{name}: {content:?}");
        assert!(bytes.len() > 20 << 20 && read_bytes < 6 << 20, "{name}: {read_bytes} of {}", bytes.len());
        let mut blocks = std::collections::BTreeSet::new();
        let quick = probe_skipping_middle(bytes.len() as u64, &mut |offset, buffer| {
            blocks.extend(offset >> 18..=(offset + buffer.len() as u64) >> 18);
            buffer.copy_from_slice(&bytes[usize::try_from(offset).expect("small")..][..buffer.len()]);
            Ok(())
        })
        .expect("is read");
        // Fragments that do not state their times are all read.
        let may_hide_pauses = !["a.mp4", "e.ismv"].contains(&name);
        assert_eq!(quick, Content { may_hide_pauses, ..content.clone() }, "{name}");
        assert!(blocks.len() < 40 || name == "e.ismv", "{name}: {blocks:?}");
        if content.container.starts_with("mpeg") {
            assert_eq!(
                probe_bytes(&[&bytes[..], &bytes[..]].concat()).length_ms,
                None,
                "{name}: its clock starts again"
            );
        }
    }
}

#[test]
fn the_start_and_the_place_are_read_and_a_failing_card_makes_them_unknown() {
    let folder = tempfile::tempdir().expect("a folder");
    let at = |time: &str| time.parse::<UnixMillis>().expect("a time");
    let said = "-f lavfi -i testsrc=s=96x64 -t 1 -metadata creation_time=2026-01-05T08:30:00Z -metadata location=+31.8081-121.6570/";
    for (name, position) in
        [("a.mov", Some("31.808100,-121.657000")), ("a.mp4", Some("31.808090,-121.656997")), ("a.mkv", None)]
    {
        let content = probe_bytes(&generate_with_ffmpeg(folder.path(), name, said));
        assert_eq!(content.start, Some(EmbeddedTime::NominalUtc(at("2026-01-05T08:30:00Z"))), "{name}");
        assert_eq!(content.position.map(|position| position.to_string()).as_deref(), position, "{name}");
    }
    let plain = folder.path().join("a.mp4");
    let turned = probe_bytes(&generate_with_ffmpeg(
        folder.path(),
        "turned.mp4",
        &format!("-i {} -c copy -metadata:s:v rotate=90", plain.display()),
    ));
    assert_eq!((turned.picture, turned.length_ms), (Some((96, 64)), Some(1000)));

    assert!(probe_bytes(&[0; 9000]).is_unfinished, "its room was reserved and never written");
    // A worker gets the first block at once, so the index must lie behind that.
    let plain = fs::read(plain).expect("reads");
    let (first_box, rest) = plain.split_at(plain[3].into());
    let bytes = [first_box, b"\0\x01\0\x08free", &[0; 1 << 16], rest].concat();
    assert_eq!(probe_bytes(&bytes).length_ms, Some(1000));
    let failing = probe_content(bytes.len() as u64, &mut |offset, buffer| {
        (offset == 0)
            .then(|| buffer.copy_from_slice(&bytes[..buffer.len()]))
            .ok_or_else(|| std::io::ErrorKind::Other.into())
    });
    assert_eq!(failing.expect("is read"), Content { container: "mp4".into(), ..Content::default() });

    let photo = with_exif(&generate_with_ffmpeg(folder.path(), "a.jpg", "-f lavfi -i testsrc=s=96x64 -frames:v 1"));
    if let Some(kept) = std::env::var_os("CORPUS_TO") {
        fs::write(Path::new(&kept).join("exif.jpg"), &photo).expect("writes");
    }
    let content = probe_bytes(&photo);
    assert_eq!((content.media_type, content.picture), (Some(MediaType::Photo), Some((96, 64))));
    assert_eq!(content.start, Some(EmbeddedTime::Certain(at("2026-01-05T08:30:00+09:00"))));
    assert_eq!(content.position.expect("a place").to_string(), "-31.500000,121.010000");
    assert_survives_mutations(&photo);
}

fn with_exif(jpeg: &[u8]) -> Vec<u8> {
    use exif::{Field, In, Tag, Value};
    let text = |text: &str| Value::Ascii(vec![text.into()]);
    let degrees = |parts: [u32; 3]| Value::Rational(parts.map(|part| (part, 1).into()).into());
    let fields = [
        (Tag::DateTimeOriginal, text("2026:01:05 08:30:00")),
        (Tag::OffsetTimeOriginal, text("+09:00")),
        (Tag::GPSLatitude, degrees([31, 30, 0])),
        (Tag::GPSLatitudeRef, text("S")),
        (Tag::GPSLongitude, degrees([121, 0, 36])),
        (Tag::GPSLongitudeRef, text("E")),
    ];
    let fields = fields.map(|(tag, value)| Field { tag, ifd_num: In::PRIMARY, value });
    let (mut writer, mut tiff) = (exif::experimental::Writer::new(), std::io::Cursor::new(Vec::new()));
    fields.iter().for_each(|field| writer.push_field(field));
    writer.write(&mut tiff, false).expect("writes");
    let size = u16::try_from(tiff.get_ref().len() + 8).expect("small").to_be_bytes();
    [&jpeg[..2], b"\xff\xe1", &size, b"Exif\0\0", tiff.get_ref(), &jpeg[2..]].concat()
}
