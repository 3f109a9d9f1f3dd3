//! What the nodes of a cluster must spend on one GiB of originals at 4+2 over six nodes, on this hardware: the sum of the
//! stages. Each byte is hashed once with SHA-256 and once with BLAKE3, and encrypted wherever it travels.
//!
//! Each GiB of originals becomes 1.5 GiB of shards. The gateway is one of the six nodes of the volume and needs no
//! network for its own slot, which is one of six:
//!
//! | path | between nodes | because |
//! |---|---|---|
//! | ingest | 1.25 GiB | five of six shards of each chunk |
//! | read, degraded read | 0.75 GiB | four shards of each chunk, one of which is at the gateway |
//!
//! For two chunks in six the gateway's own shard is parity, and one data shard is calculated rather than fetched: a
//! sixth of what the reconstruction of two costs. With two nodes lost a chunk lacks 4/3 data shards on average: two thirds of what the reconstruction of two costs.
//! What the sum leaves out is what the code spends beyond it: copies, protocols, scheduling, metadata, the nodes' idle work.

use crate::stages::Stages;

/// Shards of a GiB of originals, in GiB.
const SHARDS: f64 = 1.5;
const INGEST_BETWEEN_NODES: f64 = SHARDS * 5.0 / 6.0;
const READ_BETWEEN_NODES: f64 = 0.75;
/// Parts of the reconstruction of two shards.
const RECONSTRUCTED: f64 = 1.0 / 6.0;
const DEGRADED_RECONSTRUCTED: f64 = 2.0 / 3.0;

/// A term of a sum: what it is called in the chart, and CPU-seconds per GiB of originals.
pub(crate) type Term = (&'static str, f64);

/// Ingest, without the client.
pub(crate) fn ingest_costs(stages: &Stages) -> Vec<Term> {
    vec![
        ("from the client", stages.tcp_receive + stages.aes_open),
        ("SHA-256", stages.sha256),
        ("BLAKE3 of the original", stages.blake3_plain),
        ("AES-256-GCM", stages.aes_seal),
        ("Reed-Solomon", stages.rs_encode),
        ("between nodes", node_transfer_cost(stages) * INGEST_BETWEEN_NODES),
        ("appending shards", stages.shard_append * SHARDS),
    ]
}

/// Read, without the client.
pub(crate) fn read_costs(stages: &Stages) -> Vec<Term> {
    read_costs_for_rebuilt_share(stages, RECONSTRUCTED)
}

/// Read with two nodes lost.
pub(crate) fn degraded_read_costs(stages: &Stages) -> Vec<Term> {
    read_costs_for_rebuilt_share(stages, DEGRADED_RECONSTRUCTED)
}

fn read_costs_for_rebuilt_share(stages: &Stages, reconstructed: f64) -> Vec<Term> {
    let decoding = stages.rs_join + (stages.rs_reconstruct - stages.rs_join) * reconstructed;
    vec![
        ("reading shards", stages.shard_read),
        ("between nodes", node_transfer_cost(stages) * READ_BETWEEN_NODES),
        ("Reed-Solomon", decoding),
        ("AES-256-GCM", stages.aes_open),
        ("BLAKE3 of the original", stages.blake3_plain),
        ("to the client", stages.tcp_send + stages.aes_seal),
    ]
}

/// One GiB of *shards* made anew on a node that has no others of their chunks, each out of so many `sources`.
pub(crate) fn rebuild_costs(stages: &Stages, sources: f64) -> Vec<Term> {
    vec![
        ("reading shards", stages.shard_read * sources),
        ("between nodes", (node_transfer_cost(stages) + stages.crc32c) * sources),
        // Encoding calculates two shards of a chunk.
        ("Reed-Solomon", stages.rs_encode / 2.0 * sources),
        ("BLAKE3 of the sealed chunk", stages.blake3_sealed * sources),
        ("appending shards", stages.shard_append),
    ]
}

/// Both ends.
fn node_transfer_cost(stages: &Stages) -> f64 {
    stages.tcp_send + stages.aes_seal + stages.tcp_receive + stages.aes_open
}

/// All terms together.
pub(crate) fn total(terms: &[Term]) -> f64 {
    terms.iter().map(|(_, cost)| cost).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assert_total(terms: &[Term], expected: f64) {
        assert!((total(terms) - expected).abs() < 1e-9, "{terms:?}");
    }

    #[test]
    fn what_crosses_the_network_follows_from_six_slots_on_six_nodes() {
        let stages = Stages { tcp_send: 1.0, ..Stages::default() };
        assert_total(&ingest_costs(&stages), 1.25);
        assert_total(&read_costs(&stages), 1.0 + 0.75);
        assert_total(&degraded_read_costs(&stages), 1.0 + 0.75);
    }

    #[test]
    fn every_gibibyte_is_written_one_and_a_half_times_and_read_once() {
        let stages = Stages { shard_append: 1.0, shard_read: 10.0, ..Stages::default() };
        assert_total(&ingest_costs(&stages), 1.5);
        assert_total(&read_costs(&stages), 10.0);
        assert_total(&rebuild_costs(&stages, 4.0), 41.0);
        assert_total(&degraded_read_costs(&stages), 10.0);
    }

    #[test]
    fn a_read_decodes_a_third_of_a_shard_and_a_degraded_one_four_thirds() {
        let stages = Stages { rs_join: 1.0, rs_reconstruct: 7.0, ..Stages::default() };
        assert_total(&read_costs(&stages), 2.0);
        assert_total(&degraded_read_costs(&stages), 5.0);
    }
}
