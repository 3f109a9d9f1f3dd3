//! The layouts of real recorders that `tests/layouts` generates, held against what it says of them. `CORPUS_TO=DIR` keeps
//! them, as seeds for fuzzing.

mod common;

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

use strongroom_media::{
    Content, EarlierChapters, Entry, FileDescription, TypedValues, decide_file_facts, earlier_chapter_names,
    probe_skipping_middle,
};
use strongroom_types::{MediaType, UnixMillis};

use crate::common::{assert_survives_mutations, probe_bytes};

/// Prints a line for each layout.
const FLATTEN: &str = "import json, sys
for it in json.load(open(sys.argv[1])):
    print(it['name'], it['start'], it['length_ms'], ' '.join(it['codecs']), ' '.join(it['findings']), sep='|')";
/// Only reserved room makes a layout larger.
const SMALL_BYTES: usize = 200_000;

struct Layout {
    name: String,
    bytes: Vec<u8>,
    start: Option<UnixMillis>,
    length_ms: i64,
    codecs: String,
    findings: String,
}

static LAYOUTS: LazyLock<Vec<Layout>> = LazyLock::new(|| {
    let python = |command: &mut Command| {
        let ran = command.output().expect("Python is installed");
        assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
        String::from_utf8(ran.stdout).expect("text")
    };
    let folder = tempfile::tempdir().expect("a folder");
    let make = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/layouts/make.py");
    python(Command::new("python3").args(["-B", make]).arg(folder.path()));
    let lines = python(Command::new("python3").args(["-c", FLATTEN]).arg(folder.path().join("layouts.json")));
    let layout = |line: &str| {
        let [name, start, length_ms, codecs, findings] =
            line.split('|').map(str::to_owned).collect::<Vec<_>>().try_into().expect("five fields");
        let bytes = fs::read(folder.path().join(&name)).expect("reads");
        if let Some(kept) = std::env::var_os("CORPUS_TO").filter(|_| bytes.len() < SMALL_BYTES) {
            fs::write(Path::new(&kept).join(&name), &bytes).expect("writes");
        }
        let (start, length_ms) = (UnixMillis::from_rfc_3339(&start), length_ms.parse().expect("a number"));
        Layout { name, bytes, start, length_ms, codecs, findings }
    };
    lines.lines().map(layout).collect()
});

fn find_layout(name: &str) -> Option<&'static Layout> {
    LAYOUTS.iter().find(|layout| layout.name == name)
}

/// As a folder lists it, beside the others.
fn folder_entry_for(layout: &Layout) -> Entry<'_> {
    let modified = "2026-06-20T15:00:00+08:00".parse().expect("a time");
    let earlier: Option<Vec<_>> =
        earlier_chapter_names(&layout.name).iter().map(|name| Some(probe_bytes(&find_layout(name)?.bytes))).collect();
    let earlier_chapters = earlier.and_then(|contents| EarlierChapters::from_contents(&contents));
    Entry { path: &layout.name, size_bytes: layout.bytes.len() as u64, modified, earlier_chapters, ..Entry::default() }
}

fn finding_names(described: &FileDescription) -> String {
    described.facts.findings.iter().map(|finding| finding.name()).collect::<Vec<_>>().join(" ")
}

#[test]
fn each_layout_is_sealed_with_its_time_length_and_tracks_or_names_the_doubt() {
    let mut wrong = Vec::new();
    for layout in LAYOUTS.iter() {
        let described =
            decide_file_facts(&folder_entry_for(layout), &probe_bytes(&layout.bytes), &TypedValues::default());
        let (start, length_ms) = (described.start, described.end.ms_since(described.start));
        let (codecs, findings) = (described.facts.codecs.join(" "), finding_names(&described));
        if layout.start.map_or_else(|| findings.is_empty(), |true_start| true_start != start)
            || length_ms.abs_diff(layout.length_ms) > 100
            || described.media_type != Some(MediaType::Video)
            || (&codecs, &findings) != (&layout.codecs, &layout.findings)
        {
            wrong.push(format!("{}: {start}, {length_ms} ms, {codecs}, [{findings}]", layout.name));
        }
    }
    assert!(wrong.is_empty(), "{} of {}:\n{}", wrong.len(), LAYOUTS.len(), wrong.join("\n"));
}

#[test]
fn the_ends_of_a_layout_tell_as_much_and_little_is_read() {
    for Layout { name, bytes, .. } in LAYOUTS.iter() {
        let mut read_bytes = 0;
        let quick = probe_skipping_middle(bytes.len() as u64, &mut |offset, buffer| {
            read_bytes += buffer.len();
            buffer.copy_from_slice(&bytes[usize::try_from(offset).expect("small")..][..buffer.len()]);
            Ok(())
        })
        .expect("is read");
        assert_eq!(Content { may_hide_pauses: false, ..quick }, probe_bytes(bytes), "{name}");
        assert!(read_bytes < 2 << 20, "{name}: {read_bytes}");
    }
}

#[test]
fn no_damage_to_a_layout_makes_a_parser_panic() {
    // The headers of streams repeat, and their search is slow without optimisation.
    for Layout { bytes, .. } in LAYOUTS.iter() {
        assert_survives_mutations(if probe_bytes(bytes).container.starts_with("mpeg") {
            &bytes[..6000]
        } else {
            bytes
        });
    }
}

#[test]
fn a_track_has_the_id_of_its_container() {
    for (name, ids) in [
        ("gb-private_20260105083000.ps", [Some(0xe0), Some(0xc0)]),
        ("00001.MTS", [Some(0x1011), Some(0x1100)]),
        ("IMG_0001.MOV", [Some(1), Some(2)]),
        ("dahua-alaw.dav", [None, None]),
    ] {
        let content = probe_bytes(&find_layout(name).expect("a layout").bytes);
        let tracks: Vec<_> = content.tracks.iter().map(|track| (track.media_type, track.id)).collect();
        assert_eq!(tracks, [(MediaType::Video, ids[0]), (MediaType::Audio, ids[1])], "{name}");
        assert_eq!(content.picture, Some((96, 64)), "{name}");
    }
}

#[test]
fn a_stream_that_is_cut_anywhere_in_a_packet_is_unfinished() {
    for (name, packet_bytes) in [("2026_0105_083000_gps.TS", 188), ("00001.MTS", 192), ("dahua-silent.dav", 32)] {
        let bytes = &find_layout(name).expect("a layout").bytes;
        let whole = if packet_bytes == 32 { bytes.len() } else { 40 * packet_bytes };
        assert!(!probe_bytes(&bytes[..whole]).is_unfinished, "{name}");
        assert!((1..packet_bytes).all(|less| probe_bytes(&bytes[..whole - less]).is_unfinished), "{name}");
    }
}

#[test]
fn a_large_dav_has_its_pauses_and_no_length_where_its_dates_go_back() {
    // Frames of 40 kB, five a second, on a day of January 2026 from 08:00.
    let recorded = |day: u32, seconds: std::ops::Range<u32>| -> Vec<u8> {
        let frame = |number: u32| {
            let date = 26 << 26 | 1 << 22 | day << 17 | 8 << 12 | (number / 300) << 6 | (number / 5 % 60);
            let header = [0xfd, number, 40_000, date, number * 200 % 65_536].map(u32::to_le_bytes).concat();
            [b"DHAV", &header[..], &[7; 40_000 - 32], b"dhav", &40_000_u32.to_le_bytes()].concat()
        };
        (5 * seconds.start..5 * seconds.end).map(frame).collect::<Vec<_>>().concat()
    };
    let content = probe_bytes(&[recorded(5, 0..40), recorded(5, 600..640), vec![0; 9 << 20]].concat());
    let seconds: Vec<_> = content.pauses.iter().map(|pause| [pause.from_ms, pause.to_ms].map(|ms| ms / 1000)).collect();
    assert!(matches!(seconds[..], [[38..=40, 599..=600]]) && !content.is_unfinished, "{content:?}");
    assert!(content.length_ms.is_some_and(|ms| ms.abs_diff(640_000) < 1000), "{content:?}");
    assert_eq!(probe_bytes(&[recorded(5, 0..2), recorded(7, 0..2)].concat()).length_ms, Some(2 * 86_400_000 + 2000));
    assert_eq!(probe_bytes(&[recorded(5, 60..62), recorded(5, 0..2)].concat()).length_ms, None);
}
