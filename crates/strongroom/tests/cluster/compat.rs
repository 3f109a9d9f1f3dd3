//! What a release has stored, every later one opens. `tests/compat` has a stopped trial cluster of each release, with originals and
//! their receipts. `KEEP_STORED=1` makes that of this one anew: do it when stored bytes have changed before a release, never after.

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use strongroom_testkit::{Cluster, Shape, bytes, wait_for};

use crate::BINARY;

const KEPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/compat");
/// Sizes of originals: one that is stored whole, one in shards.
const SIZES: [usize; 2] = [4_000, 90_000];

fn shape() -> Shape {
    Shape { nodes: 3, scheme: "1+2", ..Shape::default() }
}

fn tar(words: &[&OsStr]) {
    let done = Command::new("tar").args(words).output().expect("tar runs");
    assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
}

#[test]
fn a_cluster_of_every_release_goes_on_with_this_one() {
    if std::env::var_os("KEEP_STORED").is_some() {
        keep();
    }
    let archives: Vec<_> = fs::read_dir(KEPT).expect("reads").map(|entry| entry.expect("reads").path()).collect();
    assert!(!archives.is_empty(), "there is one of this release at least");
    archives.iter().for_each(|archive| goes_on(archive));
}

fn goes_on(archive: &Path) {
    let folder = tempfile::tempdir().expect("a folder");
    tar(&["xzf".as_ref(), archive.as_os_str(), "-C".as_ref(), folder.path().as_os_str()]);
    renew_certificates(&folder.path().join("cluster"));
    let cluster = Cluster::up_in(folder, BINARY, shape(), Vec::new());

    // Until the first tick the cluster goes by the time at which it was stopped, and takes no decision that was signed today.
    let wall = || cluster.json(&["cluster", "clock"])["wall"].clone();
    let before = wall();
    wait_for(&format!("a tick of the clock of {}", archive.display()), || wall() != before);
    let holds = cluster.json(&["--as", "legal", "hold", "list"]);
    assert_eq!(holds.as_array().map(Vec::len), Some(1), "{}: {holds:#}", archive.display());
    let of_device = cluster.json(&["item", "list", "--device", "D1"]);
    assert_eq!(of_device.as_array().map(Vec::len), Some(SIZES.len()), "{}: {of_device:#}", archive.display());
    for (number, size) in SIZES.into_iter().enumerate() {
        let file = cluster.path(&format!("before-{number}"));
        let verified = cluster.json(&["verify", file.to_str().expect("UTF-8")]);
        assert_eq!(verified[0]["verified"], true, "{}: {verified:#}", archive.display());
        let item = verified[0]["item"].as_str().expect("an item");
        let copy = cluster.copy_out(item, &format!("copy-{number}"));
        assert_eq!(fs::read(copy).expect("reads"), bytes(size, number as u64), "{}", archive.display());
    }
    let (_, item) = cluster.ingest_bytes("after", &bytes(90_000, 9));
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

fn keep() {
    let mut cluster = Cluster::up(BINARY, shape());
    let mut files = vec![PathBuf::from("cluster")];
    for (number, size) in SIZES.into_iter().enumerate() {
        let name = format!("before-{number}");
        let (_, item) = cluster.ingest_bytes(&name, &bytes(size, number as u64));
        let item = item["item"].as_str().expect("an item");
        let _ = cluster.copy_out(item, &format!("copy-{number}"));
        if number == 0 {
            cluster.done(&[
                "--as",
                "legal",
                "hold",
                "place",
                "H1",
                "--authority",
                "a court",
                "--reason",
                "a case",
                "--item",
                item,
            ]);
        }
        files.extend([PathBuf::from(&name), PathBuf::from(format!("{name}.receipt"))]);
    }
    let folder = cluster.keep();
    let archive = Path::new(KEPT).join(concat!(env!("CARGO_PKG_VERSION"), ".tar.gz"));
    let head = ["--exclude=reserve", "--exclude=node.log", "-C"].map(OsStr::new);
    let words = [OsStr::new("czf"), archive.as_os_str()].into_iter().chain(head).chain([folder.as_os_str()]);
    tar(&words.chain(files.iter().map(|file| file.as_os_str())).collect::<Vec<_>>());
    fs::remove_dir_all(folder).expect("removes");
}
