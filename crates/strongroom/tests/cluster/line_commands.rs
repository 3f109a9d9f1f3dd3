//! The operator's commands for lines, spans and background work.

use std::collections::BTreeSet;

use strongroom_testkit::{Cluster, Shape, seeded_random_bytes, wait_for};

use crate::BINARY;

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

#[test]
fn an_operator_sees_and_limits_lines_and_chooses_a_span() {
    let cluster = Cluster::start_new(BINARY, Shape { nodes: 4, districts: 4, scheme: "2+1", ..Shape::default() });
    let line = || cluster.status()["lines"][1].clone();
    wait_for("a measured line", || line()["round_trip_ms"].is_u64() && line()["state"] == "free");
    let limit = words("cluster line limit d2 20mbit --hours 0-24 --reason 办公");
    assert!(cluster.run(&limit).status.success());
    assert!(line()["limit_bits_per_second"] == 20_000_000 && line()["limited"] == true, "{}", line());
    let csv = cluster.run(&words("cluster line --output csv"));
    assert!(String::from_utf8_lossy(&csv.stdout).contains(",20000000"), "{csv:?}");
    let wide = cluster.run(&words("cluster span set 9 --dry-run"));
    assert!(String::from_utf8_lossy(&wide.stderr).contains("has only 4 districts"), "{wide:?}");
    let unknown = cluster.run(&words("cluster line limit d9 20mbit --reason 办公"));
    assert!(String::from_utf8_lossy(&unknown.stderr).contains("d1, d2, d3, d4"), "{unknown:?}");
    cluster.run_expecting_success(&words("cluster line unlimit d2 --reason 扩容"));
    assert!(line()["limit_bits_per_second"].is_null());

    let said = cluster.run_expecting_failure(2, &words("cluster span set 2 --dry-run"));
    assert!(said.contains("at least 3"), "{said}");
    assert!(cluster.run_for_json(&words("cluster span set 3 --dry-run"))["classes"][0]["nines"].is_f64());
    assert!(cluster.run_for_json(&words("cluster span"))["span"].is_null());
    cluster.run_expecting_success(&words("cluster span set 3 --reason 线路"));
    assert_eq!(cluster.run_for_json(&words("cluster span"))["span"], 3);
    let _ = cluster.ingest_bytes("film", &seeded_random_bytes(2 << 20, 1));
    let volumes = cluster.status()["volumes"].as_array().expect("a list").clone();
    let nodes = volumes.iter().flat_map(|volume| volume["nodes"].as_array().expect("a list"));
    assert_eq!(nodes.map(ToString::to_string).collect::<BTreeSet<_>>().len(), 4, "{volumes:?}");
    assert!(cluster.run_for_json(&words("cluster work")).is_array());
}
