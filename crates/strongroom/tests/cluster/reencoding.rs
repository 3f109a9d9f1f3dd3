//! Footage that came in while a district was away returns to 4+2 by itself, on real disks.

use std::collections::BTreeSet;

use strongroom_testkit::{Cluster, Shape, damage, wait_for};

use crate::BINARY;
use crate::losses::{Film, pass_days, total_shard_count};

/// Until the living volumes have these films in 4+2, and no more than a short chunk in any other scheme.
pub(crate) fn wait_for_full_scheme(cluster: &Cluster, films: &[&Film]) {
    wait_for("the full scheme", || {
        let status = cluster.status();
        let is_alive = |name: &serde_json::Value| {
            status["nodes"]
                .as_array()
                .into_iter()
                .flatten()
                .any(|node| node["name"] == *name && node["state"] == "healthy")
        };
        let mut volumes = status["volumes"].as_array().cloned().expect("volumes");
        volumes.retain(|volume| volume["nodes"].as_array().into_iter().flatten().all(is_alive));
        let bytes = |is_wide: bool| {
            volumes
                .iter()
                .filter(|volume| (volume["scheme"] == "4+2") == is_wide)
                .filter_map(|volume| volume["user_bytes"].as_u64())
                .sum::<u64>()
        };
        bytes(true) >= films.iter().map(|film| film.content.len() as u64).sum::<u64>() && bytes(false) <= 16 << 10
    });
}

#[test]
fn g1_after_a_district_was_away_its_footage_is_re_encoded_and_the_old_shards_go_under_a_permit() {
    let cluster = Cluster::start_new(BINARY, Shape::default());
    cluster.run_dev_verb_on_nodes("kill", &["n3", "n6"]);
    let films = [("long", 9_000_000), ("short", 100_000)].map(|(name, size)| Film::ingest(&cluster, name, size));
    wait_for("the word that it waits", || cluster.status()["reencoding"]["waits"] == true);
    assert_eq!(cluster.status()["reencoding"]["narrow_bytes"], 9_100_000);
    cluster.run_dev_verb_on_nodes("start", &["n3", "n6"]);
    wait_for_full_scheme(&cluster, &films.each_ref());
    assert_eq!(cluster.status()["reencoding"]["kept_bytes"], 9_100_000);
    wait_for("both sets of shards", || total_shard_count(&cluster) >= 4 * (4 + 6));
    let both = total_shard_count(&cluster);
    pass_days(&cluster, "2");
    wait_for("the release", || total_shard_count(&cluster) < both && cluster.status()["reencoding"].is_null());
    assert!(
        cluster
            .run_for_json(&["--as", "auditor", "ledger", "records", "--limit", "9999"])
            .to_string()
            .contains("slot.release")
    );
    cluster.run_dev_verb_on_nodes("kill", &["n1", "n4"]);
    for film in &films {
        assert_eq!(
            damage::find_item_shards(&cluster, &film.item)
                .iter()
                .map(|shard| &shard.node)
                .collect::<BTreeSet<_>>()
                .len(),
            6
        );
        assert!(film.is_readable(&cluster));
        cluster.run_expecting_success(&["verify", &crate::losses::path_string(&film.file)]);
    }
}
