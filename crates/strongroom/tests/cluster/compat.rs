//! `tests/compat` has a stopped trial cluster that a build before 9df72f9 made, with originals and their receipts. It opens
//! in every later build, and is never regenerated. The clusters of the releases themselves are in `releases.rs`.

use std::ffi::OsStr;
use std::fs;
use std::path::Path;
use std::process::Command;

use strongroom_testkit::{Cluster, Shape, seeded_random_bytes, wait_for};

use crate::BINARY;
use crate::releases::assert_same_terms;

const ARCHIVE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/compat/0.1.0.tar.gz");
/// Sizes of originals: one that is stored whole, one in shards.
const SIZES: [usize; 2] = [4_000, 90_000];

fn cluster_shape() -> Shape {
    Shape::three_nodes()
}

fn run_tar(words: &[&OsStr]) {
    let done = Command::new("tar").args(words).output().expect("tar runs");
    assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
}

#[test]
fn the_stored_cluster_of_an_earlier_build_goes_on() {
    let archive = Path::new(ARCHIVE);
    let folder = tempfile::tempdir().expect("a folder");
    run_tar(&["xzf".as_ref(), archive.as_os_str(), "-C".as_ref(), folder.path().as_os_str()]);
    renew_certificates(&folder.path().join("cluster"));
    let cluster = Cluster::start_in_folder(folder, BINARY, cluster_shape(), Vec::new());

    // Until the first tick the cluster goes by the time at which it was stopped, and takes no decision that was signed today.
    let wall = || cluster.run_for_json(&["cluster", "clock"])["wall"].clone();
    let before = wall();
    wait_for(&format!("a tick of the clock of {}", archive.display()), || wall() != before);
    assert_same_terms(&cluster, archive);
    let holds = cluster.run_for_json(&["--as", "legal", "hold", "list"]);
    assert_eq!(holds.as_array().map(Vec::len), Some(1), "{}: {holds:#}", archive.display());
    let of_device = cluster.run_for_json(&["item", "list", "--device", "D1"]);
    assert_eq!(of_device.as_array().map(Vec::len), Some(SIZES.len()), "{}: {of_device:#}", archive.display());
    for (number, size) in SIZES.into_iter().enumerate() {
        let file = cluster.scratch_path(&format!("before-{number}"));
        let verified = cluster.run_for_json(&["verify", file.to_str().expect("UTF-8")]);
        assert_eq!(verified[0]["verified"], true, "{}: {verified:#}", archive.display());
        let item = verified[0]["item"].as_str().expect("an item");
        let copy = cluster.request_approve_and_copy_out(item, &format!("copy-{number}"));
        assert_eq!(fs::read(copy).expect("reads"), seeded_random_bytes(size, number as u64), "{}", archive.display());
    }
    let (_, item) = cluster.ingest_bytes("after", &seeded_random_bytes(90_000, 9));
    assert!(item["item"].is_string(), "it takes new footage: {item:#}");
}

/// They last for a year, and this is to be opened in ten.
fn renew_certificates(cluster: &Path) {
    let authorities = cluster.join("pki");
    let folders =
        fs::read_dir(cluster.join("nodes")).expect("reads").map(|node| node.expect("reads").path().join("tls"));
    for folder in folders.chain([cluster.join("identities")]) {
        let files = fs::read_dir(folder).expect("reads").map(|entry| entry.expect("reads").path());
        for file in files.filter(|file| file.extension() == Some(OsStr::new("pem"))) {
            if file.file_name().is_some_and(|name| name.to_string_lossy().ends_with("-ca.pem")) {
                continue;
            }
            let words = ["pki".as_ref(), "renew".as_ref(), file.as_os_str(), "--authorities".as_ref()];
            let done = Command::new(BINARY).args(words).arg(&authorities).output().expect("runs");
            assert!(done.status.success(), "{}: {}", file.display(), String::from_utf8_lossy(&done.stderr));
        }
    }
}
