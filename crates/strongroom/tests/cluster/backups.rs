//! Folders of backups and `fsck`, with real processes. `coming_back.rs` restores from a backup.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};
use strongroom_testkit::{Cluster, Shape, bytes, damage};

use crate::BINARY;

fn up() -> Cluster {
    Cluster::up(BINARY, Shape { nodes: 3, scheme: "2+1", ..Shape::default() })
}

fn text(path: &Path) -> String {
    path.display().to_string()
}

fn system(words: &[&str]) {
    assert!(Command::new(words[0]).args(&words[1..]).status().expect("runs").success(), "{words:?}");
}

/// The files with an ending, the longest last.
fn files(folder: &str, ending: &str) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path());
    let mut paths: Vec<_> = paths.filter(|path| text(path).ends_with(ending)).collect();
    paths.sort_by_key(|path| fs::metadata(path).expect("a file").len());
    paths
}

#[test]
fn c3_a_backup_is_encrypted_fetched_once_verified_and_kept_by_another_cluster() {
    let (cluster, other) = (up(), up());
    let _ = cluster.ingest_bytes("zhang-at-the-gate.mp4", &bytes(100_000, 1));
    let folder = text(&cluster.path("backups"));
    let (write, check) = (["backup", "write", &folder], ["backup", "check", &folder]);
    let first = cluster.json(&write);
    assert_eq!(first["fetched_bytes"], first["size_bytes"]);
    let parts = files(&folder, ".part");
    let second = cluster.json(&write);
    assert!(second["fetched_bytes"].as_u64() < second["size_bytes"].as_u64(), "{second}");
    for file in files(&folder, "") {
        let found = String::from_utf8_lossy(&fs::read(&file).expect("reads")).into_owned();
        assert!(!found.contains("zhang") && !found.contains("rocksdb"), "{file:?}");
    }
    let open = |folder: &str, key: &Cluster, genesis: &Cluster| {
        let (key, genesis) = (text(&key.file("nodes/n1/keys/kek")), text(&genesis.file("nodes/n1/genesis.cbor")));
        let ran = cluster.run(&["backup", "check", folder, "--key-encryption-key", &key, "--genesis", &genesis]);
        String::from_utf8_lossy(&ran.stderr).into_owned()
    };
    let says = |said: String, expected: &str| assert!(said.contains(expected), "{said}");
    says(open(&folder, &cluster, &cluster), "as the voters signed them");
    says(open(&folder, &other, &cluster), "opens with key");
    says(open(&folder, &cluster, &other), "have not signed");
    says(other.refused(1, &write), "other files than backups of this cluster");

    // The check waits at a pipe, with its folder made.
    let [temporary, pipe, key] =
        [cluster.path("tmp"), cluster.path("pipe"), cluster.file("nodes/n1/keys/kek")].map(|path| text(&path));
    fs::create_dir(&temporary).expect("a folder");
    system(&["mkfifo", &pipe]);
    for signal in ["INT", "TERM", "HUP"] {
        let mut command =
            cluster.command(&["backup", "check", &folder, "--key-encryption-key", &key, "--genesis", &pipe]);
        let mut running = command.env("TMPDIR", &temporary).spawn().expect("runs");
        let _writer = fs::File::create(&pipe).expect("opens");
        let private = files(&temporary, "").pop().expect("its folder");
        let mode = fs::metadata(&private).expect("it is there").mode() & 0o777;
        fs::write(private.join("rows"), "zhang").expect("writes");
        system(&["sh", "-c", &format!("kill -{signal} {}", running.id())]);
        assert_eq!((running.wait().expect("ends").code(), mode, private.exists()), (Some(1), 0o700, false));
    }

    // Somebody changes the parts and makes their digests fit; then the digests rot, too.
    let change = |change: &dyn Fn(&mut [u8], &mut [u8; 32])| {
        for part in &parts {
            let mut bytes = fs::read(part).expect("reads");
            let (body, digest) = bytes.split_last_chunk_mut().expect("a digest");
            change(body, digest);
            fs::write(part, bytes).expect("writes");
        }
    };
    change(&|body, digest| {
        body[40..].reverse();
        *digest = blake3::hash(body).into();
    });
    says(open(&folder, &cluster, &cluster), "was changed");
    change(&|_, digest| digest[0] ^= 1);
    says(cluster.refused(1, &check), "2 of 2 backups cannot be restored");
    // As its hint says.
    cluster.done(&write);
    says(cluster.refused(1, &check), "delete those `.backup` files");
    let listed: Vec<Value> =
        serde_json::from_slice(&cluster.run(&["backup", "check", &folder, "--output", "json"]).stdout).expect("JSON");
    for bad in listed.iter().filter(|backup| backup["trouble"].is_string()) {
        fs::remove_file(bad["file"].as_str().expect("a path")).expect("removes");
    }
    cluster.done(&check);
    let left = files(&folder, ".backup").len();
    assert_eq!(cluster.json(&[&write[..], &["--keep", "0s"]].concat())["backups_deleted"], left);
    assert!(parts.iter().any(|part| !part.exists()));
    cluster.done(&check);

    let kept: Vec<_> =
        [files(&folder, ".backup"), files(&folder, ".part")].concat().iter().map(|file| text(file)).collect();
    let mut words = vec!["ingest", "--device", "desk", "--unit", "U1", "--media-type", "document"];
    words.extend(kept.iter().map(String::as_str));
    let items = other.json(&words);
    let mut words = vec!["--as", "legal", "request", "submit", "--act", "copy", "--reason", "a restore"];
    words.extend(
        items.as_array().expect("items").iter().flat_map(|item| ["--item", item["item"].as_str().expect("an id")]),
    );
    other.done(&words);
    other.done(&["--as", "approver", "request", "approve", "REQ-1"]);
    let back = text(&other.path("back"));
    other.done(&["--as", "archivist", "copy-out", "REQ-1", "--to", &back]);
    says(open(&back, &cluster, &cluster), "as the voters signed them");

    // A copy is a folder of its own, and one that was moved is not. In the copy nothing can be deleted.
    let [copy, moved] = ["copy", "moved"].map(|name| text(&cluster.path(name)));
    system(&["cp", "-a", &folder, &copy]);
    fs::rename(&folder, &moved).expect("moves");
    fs::write(format!("{copy}/rotten.backup"), "").expect("writes");
    says(cluster.refused(1, &["backup", "write", &copy, "--keep", "0s"]), "no old one was deleted");
    cluster.done(&["backup", "write", &moved]);
    let listed = cluster.json(&["backup", "list"]);
    for (place, holds_older) in [(&copy, true), (&moved, false)] {
        let mut rows = listed.as_array().expect("folders").iter();
        let row = rows.find(|row| row["place"].to_string().contains(place)).expect("it is listed");
        assert!(row["holds_older"] == holds_older && row["taken_at"].is_string(), "{row}");
        cluster.done(&["backup", "forget", row["folder"].as_str().expect("a name"), "--reason", "shredded"]);
    }
    assert_eq!(cluster.json(&["backup", "list"]), json!([]));
}

#[test]
fn fsck_finds_what_is_wrong_with_a_disk_a_node_and_a_stopped_cluster() {
    let cluster = up();
    let [rotten, forged, lost] = [1, 2, 3].map(|seed| {
        let (_, item) = cluster.ingest_bytes(&seed.to_string(), &bytes(1_000_000, seed));
        item["item"].as_str().expect("an id").to_owned()
    });
    let [n1, n2, n3, disk] = ["n1", "n2", "n3", "n1/disk0"].map(|name| text(&cluster.file(&format!("nodes/{name}"))));
    assert!(cluster.refused(1, &["fsck", &n1]).contains("stop it first"));
    assert!(cluster.refused(1, &["fsck", &disk]).contains("stop its node first"));
    std::os::unix::fs::symlink(format!("{disk}/segments"), cluster.path("link")).expect("links");
    for inside in [format!("{disk}/more"), text(&cluster.path("link/still/more"))] {
        let said = cluster.refused(1, &["node", "add-disk", &inside, "--config", &format!("{n1}/node.toml")]);
        assert!(said.contains("lies inside the disk") && !Path::new(&inside).exists(), "{said}");
    }
    cluster.on("stop", &["n1", "n2", "n3"]);
    assert_eq!(cluster.json(&["fsck", &n1, &n2, &n3])["disks"][0]["shards_good"], 3);

    let shard = |item: &str, node: &str| {
        damage::shards_of(&cluster, item).into_iter().find(|shard| shard.node == node).expect("a shard")
    };
    shard(&rotten, "n1").flip();
    shard(&lost, "n2").flip();
    shard(&lost, "n3").flip();
    // With an index that is built anew, nothing on this disk tells of the forgery.
    shard(&forged, "n1").forge();
    fs::remove_dir_all(Path::new(&disk).join("index")).expect("removes");
    let found = |folders: &[&str]| {
        let ran = cluster.run(&[&["fsck", "--output", "json"], folders].concat());
        assert_eq!(ran.status.code(), Some(1), "{ran:?}");
        serde_json::from_slice::<Value>(&ran.stdout).expect("JSON")
    };
    assert_eq!(found(&[&disk])["damaged_items"], json!([rotten]));
    assert_eq!(found(&[&n2])["lost_items"], json!([]), "the other two may be good");
    let all = found(&[&n1, &n2, &n3]);
    assert_eq!((&all["disks"][0]["shards_corrupt"], &all["lost_items"]), (&json!(2), &json!([lost])), "{all:#}");
    assert_eq!(all["troubles"], json!([]));

    assert_eq!(found(&[&n2])["unchecked_disks"].as_array().map(Vec::len), Some(2));

    fs::remove_dir_all(format!("{n2}/disk0")).expect("removes");
    let without = found(&[&n1, &n2, &n3]);
    assert_eq!(without["disks"][1]["shards_missing"], 3, "{without:#}");
    assert!(
        without["lost_items"].to_string().contains(&rotten)
            && without["troubles"].to_string().contains("of n2 is missing")
    );

    let table = files(&format!("{n3}/data/meta/state/live-00000001"), ".sst").pop().expect("a table");
    let mut rows = fs::read(&table).expect("reads");
    rows[100] ^= 1;
    fs::write(table, rows).expect("writes");
    assert_eq!(found(&[&n3])["troubles"][0]["folder"], format!("{n3}/data/meta"));
}
