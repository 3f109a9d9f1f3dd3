//! Any bytes as a file, and their beginning as its name. The length of an input chooses how it is read.

#![no_main]

#[path = "../../../tests/fuzz/limit.rs"]
mod limit;

use strongroom_media::{
    EarlierChapters, Entry, LateTrackSearch, TypedValues, decide_file_facts, probe_content, probe_skipping_middle,
};

/// Streams of this size are only sampled.
const HOLE_BYTES: usize = 7 << 20;
const RESERVED_BYTES: usize = 300_000;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let (first, second) = bytes.split_at(bytes.len() / 2);
    let file = match bytes.len() % 1024 {
        3 | 7 => [first, &vec![0; HOLE_BYTES], second].concat(),
        11 | 515 => [bytes, &vec![0; RESERVED_BYTES]].concat(),
        _ => bytes.to_vec(),
    };
    let probe = if bytes.len() % 8 == 7 { probe_skipping_middle } else { probe_content };
    let content = limit::within_a_second(|| {
        probe(file.len() as u64, &mut |offset, buffer| {
            buffer.copy_from_slice(&file[offset as usize..][..buffer.len()]);
            Ok(())
        })
    });
    let content = content.expect("the worker answers");
    if content.container.starts_with("mpeg") {
        let search = LateTrackSearch::new(bytes.len() % 2 == 0);
        limit::within_a_second(|| search.with_next_part(first)?.with_next_part(second)).expect("the worker answers");
    }

    let path = String::from_utf8_lossy(&bytes[..bytes.len().min(80)]);
    let earlier = EarlierChapters::from_contents(std::slice::from_ref(&content));
    for (path, earlier_chapters) in [(&*path, None), ("GX020001.MP4", None), ("GX020001.MP4", earlier)] {
        let entry = Entry { path, earlier_chapters, ..Entry::default() };
        let described = decide_file_facts(&entry, &content, &TypedValues::default());
        assert!(described.start <= described.end);
        assert!(described.facts.pauses.iter().flat_map(|pause| [pause.from_ms, pause.to_ms]).is_sorted());
    }
});
