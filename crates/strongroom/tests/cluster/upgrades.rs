//! Every node of a cluster is stopped and started once, one after the other, as an upgrade does it, while stations go on writing.

use std::fs;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use strongroom_testkit::{Cluster, Shape, seeded_random_bytes};

use crate::BINARY;

/// Ends the station with the test, however that ends.
pub(crate) struct Ends<'a>(pub(crate) &'a AtomicBool);

impl Drop for Ends<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

#[test]
fn nodes_are_replaced_one_by_one_while_stations_write() {
    let cluster = Cluster::start_new(BINARY, Shape::default());
    let (leader, mut order) = cluster.leader_and_others();
    order.push(leader);
    let done = AtomicBool::new(false);
    let written = thread::scope(|scope| {
        let station = scope.spawn(|| {
            let mut written = Vec::new();
            while !done.load(Ordering::Relaxed) {
                let number = written.len();
                written.push(
                    cluster.ingest_bytes(&format!("clip-{number}"), &seeded_random_bytes(300_000, number as u64)),
                );
            }
            written
        });
        let shift = Ends(&done);
        for node in &order {
            cluster.run_expecting_success(&["cluster", "ok-to-stop", node, "--wait", "2m"]);
            cluster.run_dev_verb_on_nodes("stop", &[node]);
            let mut others = order.iter().filter(|other| *other != node);
            let [one, two] = [others.next(), others.next()].map(|other| other.expect("another"));
            let told = cluster.run_expecting_failure(1, &["cluster", "ok-to-stop", node, one, two]);
            assert!(told.contains("do not stop them now"), "three of six are too many: {told}");
            cluster.run_dev_verb_on_nodes("start", &[node]);
        }
        drop(shift);
        station.join().expect("no upload failed")
    });
    assert!(written.len() >= order.len(), "{} were written meanwhile", written.len());
    cluster.wait_until_repaired();
    let (file, item) = written.last().expect("one");
    let copy = cluster.request_approve_and_copy_out(item["item"].as_str().expect("an item"), "copy");
    assert_eq!(fs::read(copy).expect("reads"), fs::read(file).expect("reads"));

    // A whole district may stop, unless a voter of another one is down.
    cluster.run_expecting_success(&["cluster", "ok-to-stop", "d2", "--wait", "2m"]);
    cluster.run_dev_verb_on_nodes("stop", &["n1"]);
    let told = cluster.run_expecting_failure(1, &["cluster", "ok-to-stop", "d2"]);
    assert!(told.contains("do not stop them now"), "{told}");
}
