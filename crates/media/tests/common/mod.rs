//! Reads a file from memory, as it is and damaged.

use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use strongroom_media::{Content, Entry, TypedValues, decide_file_facts, probe_content};

pub(crate) fn probe_bytes(bytes: &[u8]) -> Content {
    probe_content(bytes.len() as u64, &mut |offset, buffer| {
        buffer.copy_from_slice(&bytes[usize::try_from(offset).expect("small")..][..buffer.len()]);
        Ok(())
    })
    .expect("no parser panics")
}

/// No change of a file makes the parsers panic, and what they answer can be described.
pub(crate) fn assert_survives_mutations(bytes: &[u8]) {
    let config = Config { cases: 150, failure_persistence: None, ..Config::default() };
    let mut runner = TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    let headers = prop_oneof![0..bytes.len().min(1500), bytes.len().saturating_sub(3000)..bytes.len()];
    let changes = prop::collection::vec((headers, prop_oneof![Just(0), Just(0xff), any::<u8>()], 1..5_usize), 1..12);
    let outcome = runner.run(&(changes, prop_oneof![Just(bytes.len()), 0..bytes.len()]), |(changes, size)| {
        let mut changed = bytes.to_vec();
        for (at, byte, count) in changes {
            changed[at..(at + count).min(bytes.len())].fill(byte);
        }
        let described = decide_file_facts(&Entry::default(), &probe_bytes(&changed[..size]), &TypedValues::default());
        prop_assert!(described.start <= described.end);
        prop_assert!(described.facts.pauses.iter().flat_map(|pause| [pause.from_ms, pause.to_ms]).is_sorted());
        Ok(())
    });
    outcome.expect("holds");
}
