//! Any bytes as a file, and their beginning as its name.

#![no_main]

use strongroom_media::{Entry, Typed, describe, probe, probe_ends};

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let probe = if bytes.len() % 8 == 7 { probe_ends } else { probe };
    let content = probe(bytes.len() as u64, &mut |offset, buffer| {
        buffer.copy_from_slice(&bytes[offset as usize..][..buffer.len()]);
        Ok(())
    });
    let path = String::from_utf8_lossy(&bytes[..bytes.len().min(80)]);
    let described = describe(&Entry { path: &path, ..Entry::default() }, &content, &Typed::default());
    assert!(described.start <= described.end);
    assert!(described.facts.pauses.iter().flat_map(|pause| [pause.from_ms, pause.to_ms]).is_sorted());
});
