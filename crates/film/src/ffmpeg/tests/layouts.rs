//! The films of `tests/layouts`: the grey of each picture and the pitch of the sound say the second.

use serde_json::Value;

use super::*;

/// Those that every run tries, by a part of their names. With `ALL_LAYOUTS` it tries all.
const HARDEST: [&str; 10] = [
    "gb-alaw",
    "gb-g7221",
    "gb-svac-picture",
    "ts-mulaw",
    "16k-48k",
    "dahua-alaw",
    "two.MP4",
    "odd-first",
    "IMG_0005",
    ".MTS",
];

/// The greys at a result's left and right, in the middle of each second.
pub(super) fn edge_greys_per_second(file: &Path, track: usize) -> Vec<[u8; 2]> {
    let filters = "scale=8:2:flags=area,format=yuv420p,fps=2:start_time=0:round=up";
    let greys =
        run_ffmpeg(&format!("-reinit_filter 0 -i {} -map 0:v:{track} -vf {filters} -f rawvideo -", file.display()));
    greys.chunks(24).skip(1).step_by(2).map(|picture| [picture[1], picture[6]]).collect()
}

/// The second that is heard in each second, as a player counts samples; None for silence.
pub(super) fn seconds_encoded_in_sound(file: &Path) -> Vec<Option<usize>> {
    let sound = run_ffmpeg(&format!("-i {} -map 0:a:0 -ar 8000 -ac 1 -f s8 -", file.display()));
    let crossings =
        |second: &[u8]| second[3000..5000].windows(2).filter(|pair| (pair[0] ^ pair[1]) & 0x80 != 0).count();
    let seconds = sound.chunks(8000).filter(|second| second.len() >= 5000);
    seconds.map(|second| (2 * crossings(second)).checked_sub(350).map(|hertz| hertz / 100)).collect()
}

/// The faults of a result that should show these seconds.
fn find_faults_in_result(
    layout: &Value,
    what: &str,
    file: &Path,
    seconds: std::ops::Range<u8>,
    is_masked: bool,
) -> Vec<String> {
    let mut faults = Vec::new();
    if layout["pictures"] != 0 {
        let shown = edge_greys_per_second(file, 0);
        // The greys of HLG are mapped to others.
        let slack = if layout["about"].to_string().contains("HLG") { 25 } else { 6 };
        let is_right = |(second, [left, right]): (u8, &[u8; 2])| {
            right.abs_diff(40 + 25 * second) < slack && left.abs_diff(if is_masked { 16 } else { *right }) < 4
        };
        if shown.len() != seconds.len() || !seconds.clone().zip(&shown).all(is_right) {
            faults.push(format!("{what} shows {shown:?}"));
        }
    }
    if layout["sounds"] != 0 {
        let wanted: Vec<_> = seconds.map(|second| (!is_masked || second != 2).then_some(second.into())).collect();
        faults.extend(
            Some(seconds_encoded_in_sound(file))
                .filter(|heard| *heard != wanted)
                .map(|heard| format!("{what} says {heard:?}")),
        );
    }
    faults
}

async fn collect_faults_of_layout(layout: &Value, folder: &Path) -> Result<Vec<String>, Failure> {
    let path = folder.join(layout["name"].as_str().expect("a name"));
    let item = Item::default();
    let made = tempfile::tempdir().expect("a folder");
    let film = Film::open(&path, &item, TrackChoice::default()).await?;
    let probed = probe(&path).await;
    probed.check_convertible().await?;
    let count = |name: &str| usize::try_from(layout[name].as_u64().expect("a count")).expect("small");
    let playing = |all: &[Track]| all.iter().filter(|track| track.is_playable).count();
    let found =
        [playing(&probed.tracks.pictures), playing(&probed.tracks.sounds), probed.tracks.describe_unplayable().len()];
    let mut wrong =
        Vec::from_iter((found != ["pictures", "sounds", "unplayable"].map(count)).then(|| format!("{found:?}")));
    let seconds = u8::try_from(count("length_ms") / 1000).expect("small");

    let converted = made.path().join("converted.mp4");
    convert_from_position(&probed, &path, 1.0, &converted).await;
    let last = seconds + u8::from(count("length_ms") % 1000 >= 600);
    wrong.extend(find_faults_in_result(layout, "the conversion", &converted, 1..last, false));

    let boxes = Vec::from_iter((found[0] > 0).then(|| "1@0,0,40,100 6@0,0,40,100".parse().expect("a box")));
    let end = seconds.min(5);
    // ffmpeg 4.2 finds no length in a cut Dahua file, and rounds its last timestamp down.
    let until = film.streams.tracks.length.map_or(u32::MAX, |length| Offset::from_micros(length).0 + 1);
    let whole = 1000 * u32::from(end);
    let start = Offset(1000);
    let until = Offset(if until == whole { whole - 1 } else { whole });
    let mask = Mask { boxes, muted: vec!["2.3-2.7".parse().expect("a stretch")], start: Some(start), end: Some(until) };
    for (work, shown) in [
        (DerivationKind::Clip(Offset(1100), until), 1..end),
        (DerivationKind::Masked(&mask), 1..end),
        (DerivationKind::Playable, 0..last),
    ] {
        film.check_requested_positions(work)?;
        let DerivedFile { file, notes, method, .. } = film.make_derived(&Quiet, work, made.path()).await?;
        let is_masked = matches!(work, DerivationKind::Masked(_));
        wrong.extend(find_faults_in_result(layout, &method, &file, shown, is_masked));
        let notes: Vec<_> = notes.iter().map(Message::render_english).collect();
        let said = |words: &str| notes.iter().filter(|note| note.contains(words)).count();
        let is_told = said("cannot be decoded here") == count("unplayable")
            && said("only the chosen one") == usize::from(is_masked && found[0] > 1);
        wrong.extend((!is_told).then(|| format!("{method} notes {notes:?}")));
        if found[0] > 1 && !is_masked && edge_greys_per_second(&file, 1).iter().any(|greys| greys[0] < 220) {
            wrong.push(format!("{method} lacks the second camera"));
        }
    }
    Ok(wrong)
}

#[tokio::test]
async fn what_real_recorders_write_plays_clips_and_masks_or_names_what_is_left_out() {
    let folder = tempfile::tempdir().expect("a folder");
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/layouts/make.py");
    assert!(Command::new("python3").arg("-B").arg(script).arg(folder.path()).status().expect("runs").success());
    let layouts = std::fs::read(folder.path().join("layouts.json")).expect("reads");
    // Parts of the names of those that the chosen ffmpeg must refuse, with the remedy.
    let refused = std::env::var("REFUSED_LAYOUTS").unwrap_or_default();
    let mut count = 0;
    let mut wrong = Vec::new();
    for layout in serde_json::from_slice::<Vec<Value>>(&layouts).expect("JSON") {
        let name = layout["name"].as_str().expect("a name");
        if HARDEST.iter().any(|part| name.contains(part)) || std::env::var_os("ALL_LAYOUTS").is_some() {
            count += 1;
            let faults = Box::pin(collect_faults_of_layout(&layout, folder.path())).await;
            let is_refused = refused.split_whitespace().any(|part| name.contains(part));
            let faults = match faults.map_err(|why| why.render(Lang::En)) {
                Err(why) if is_refused && why.contains("strongroom-tools") => Vec::new(),
                Ok(_) if is_refused => vec!["is not refused".to_owned()],
                faults => faults.unwrap_or_else(|why| vec![why]),
            };
            wrong.extend(faults.into_iter().map(|fault| format!("{name}: {fault}")));
        }
    }
    assert!(wrong.is_empty() && count >= HARDEST.len(), "{count} layouts\n{}", wrong.join("\n"));
}
