//! Folders of backups and `fsck`, with real processes. `coming_back.rs` restores from a backup.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};
use strongroom_testkit::{Cluster, Shape, damage, seeded_random_bytes};

use crate::BINARY;

fn start_cluster() -> Cluster {
    Cluster::start_new(BINARY, Shape { nodes: 3, scheme: "2+1", ..Shape::default() })
}

fn path_to_string(path: &Path) -> String {
    path.display().to_string()
}

fn run_external_program(words: &[&str]) {
    assert!(Command::new(words[0]).args(&words[1..]).status().expect("runs").success(), "{words:?}");
}

/// The files with an ending, the longest last.
fn files_by_ending_longest_last(folder: &str, ending: &str) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path());
    let mut paths: Vec<_> = paths.filter(|path| path_to_string(path).ends_with(ending)).collect();
    paths.sort_by_key(|path| fs::metadata(path).expect("a file").len());
    paths
}

#[test]
fn c3_a_backup_is_encrypted_fetched_once_verified_and_kept_by_another_cluster() {
    let (cluster, other) = (start_cluster(), start_cluster());
    let _ = cluster.ingest_bytes("zhang-at-the-gate.mp4", &seeded_random_bytes(100_000, 1));
    let folder = path_to_string(&cluster.scratch_path("backups"));
    let (write, check) = (["backup", "write", &folder], ["backup", "check", &folder]);
    let first = cluster.run_for_json(&write);
    assert_eq!(first["fetched_bytes"], first["size_bytes"]);
    let parts = files_by_ending_longest_last(&folder, ".part");
    let second = cluster.run_for_json(&write);
    assert!(second["fetched_bytes"].as_u64() < second["size_bytes"].as_u64(), "{second}");
    for file in files_by_ending_longest_last(&folder, "") {
        let found = String::from_utf8_lossy(&fs::read(&file).expect("reads")).into_owned();
        assert!(!found.contains("zhang") && !found.contains("rocksdb"), "{file:?}");
    }
    let open = |folder: &str, key: &Cluster, genesis: &Cluster| {
        let (key, genesis) = (
            path_to_string(&key.file_path("nodes/n1/keys/kek")),
            path_to_string(&genesis.file_path("nodes/n1/genesis.cbor")),
        );
        let ran = cluster.run(&["backup", "check", folder, "--key-encryption-key", &key, "--genesis", &genesis]);
        String::from_utf8_lossy(&ran.stderr).into_owned()
    };
    let says = |said: String, expected: &str| assert!(said.contains(expected), "{said}");
    says(open(&folder, &cluster, &cluster), "as the voters signed them");
    says(open(&folder, &other, &cluster), "opens with key");
    says(open(&folder, &cluster, &other), "have not signed");
    says(other.run_expecting_failure(1, &write), "other files than backups of this cluster");

    // The check waits at a pipe, with its folder made.
    let [temporary, pipe, key] =
        [cluster.scratch_path("tmp"), cluster.scratch_path("pipe"), cluster.file_path("nodes/n1/keys/kek")]
            .map(|path| path_to_string(&path));
    fs::create_dir(&temporary).expect("a folder");
    run_external_program(&["mkfifo", &pipe]);
    for signal in ["INT", "TERM", "HUP"] {
        let mut command =
            cluster.build_command(&["backup", "check", &folder, "--key-encryption-key", &key, "--genesis", &pipe]);
        let mut running = command.env("TMPDIR", &temporary).spawn().expect("runs");
        let _writer = fs::File::create(&pipe).expect("opens");
        let private = files_by_ending_longest_last(&temporary, "").pop().expect("its folder");
        let mode = fs::metadata(&private).expect("it is there").mode() & 0o777;
        fs::write(private.join("rows"), "zhang").expect("writes");
        run_external_program(&["sh", "-c", &format!("kill -{signal} {}", running.id())]);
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
    says(cluster.run_expecting_failure(1, &check), "2 of 2 backups cannot be restored");
    // As its hint says.
    cluster.run_expecting_success(&write);
    says(cluster.run_expecting_failure(1, &check), "delete those `.backup` files");
    let listed: Vec<Value> =
        serde_json::from_slice(&cluster.run(&["backup", "check", &folder, "--output", "json"]).stdout).expect("JSON");
    for bad in listed.iter().filter(|backup| backup["trouble"].is_string()) {
        fs::remove_file(bad["file"].as_str().expect("a path")).expect("removes");
    }
    cluster.run_expecting_success(&check);
    let left = files_by_ending_longest_last(&folder, ".backup").len();
    assert_eq!(cluster.run_for_json(&[&write[..], &["--keep", "0s"]].concat())["backups_deleted"], left);
    assert!(parts.iter().any(|part| !part.exists()));
    cluster.run_expecting_success(&check);

    let kept: Vec<_> =
        [files_by_ending_longest_last(&folder, ".backup"), files_by_ending_longest_last(&folder, ".part")]
            .concat()
            .iter()
            .map(|file| path_to_string(file))
            .collect();
    let mut words = vec!["ingest", "--device", "desk", "--unit", "U1", "--media-type", "document"];
    words.extend(kept.iter().map(String::as_str));
    let items = other.run_for_json(&words);
    let mut words = vec!["--as", "legal", "request", "submit", "--act", "copy", "--reason", "a restore"];
    words.extend(
        items.as_array().expect("items").iter().flat_map(|item| ["--item", item["item"].as_str().expect("an id")]),
    );
    other.run_expecting_success(&words);
    other.run_expecting_success(&["--as", "approver", "request", "approve", "REQ-1"]);
    let back = path_to_string(&other.scratch_path("back"));
    other.run_expecting_success(&["--as", "archivist", "copy-out", "REQ-1", "--to", &back]);
    says(open(&back, &cluster, &cluster), "as the voters signed them");

    // A copy is a folder of its own, and one that was moved is not. In the copy nothing can be deleted.
    let [copy, moved] = ["copy", "moved"].map(|name| path_to_string(&cluster.scratch_path(name)));
    run_external_program(&["cp", "-a", &folder, &copy]);
    fs::rename(&folder, &moved).expect("moves");
    fs::write(format!("{copy}/rotten.backup"), "").expect("writes");
    says(cluster.run_expecting_failure(1, &["backup", "write", &copy, "--keep", "0s"]), "no old one was deleted");
    cluster.run_expecting_success(&["backup", "write", &moved]);
    let listed = cluster.run_for_json(&["backup", "list"]);
    for (place, holds_older) in [(&copy, true), (&moved, false)] {
        let mut rows = listed.as_array().expect("folders").iter();
        let row = rows.find(|row| row["place"].to_string().contains(place)).expect("it is listed");
        assert!(row["holds_older"] == holds_older && row["taken_at"].is_string(), "{row}");
        cluster.run_expecting_success(&[
            "backup",
            "forget",
            row["folder"].as_str().expect("a name"),
            "--reason",
            "shredded",
        ]);
    }
    assert_eq!(cluster.run_for_json(&["backup", "list"]), json!([]));
}

#[test]
fn fsck_finds_what_is_wrong_with_a_disk_a_node_and_a_stopped_cluster() {
    let cluster = start_cluster();
    let [rotten, forged, lost] = [1, 2, 3].map(|seed| {
        let (_, item) = cluster.ingest_bytes(&seed.to_string(), &seeded_random_bytes(1_000_000, seed));
        item["item"].as_str().expect("an id").to_owned()
    });
    let [n1, n2, n3, disk] =
        ["n1", "n2", "n3", "n1/disk0"].map(|name| path_to_string(&cluster.file_path(&format!("nodes/{name}"))));
    assert!(cluster.run_expecting_failure(1, &["fsck", &n1]).contains("stop it first"));
    assert!(cluster.run_expecting_failure(1, &["fsck", &disk]).contains("stop its node first"));
    std::os::unix::fs::symlink(format!("{disk}/segments"), cluster.scratch_path("link")).expect("links");
    for inside in [format!("{disk}/more"), path_to_string(&cluster.scratch_path("link/still/more"))] {
        let said =
            cluster.run_expecting_failure(1, &["node", "add-disk", &inside, "--config", &format!("{n1}/node.toml")]);
        assert!(said.contains("lies inside the disk") && !Path::new(&inside).exists(), "{said}");
    }
    cluster.run_dev_verb_on_nodes("stop", &["n1", "n2", "n3"]);
    assert_eq!(cluster.run_for_json(&["fsck", &n1, &n2, &n3])["disks"][0]["shards_good"], 3);

    let shard = |item: &str, node: &str| {
        damage::find_item_shards(&cluster, item).into_iter().find(|shard| shard.node == node).expect("a shard")
    };
    shard(&rotten, "n1").flip_fixed_payload_bit();
    shard(&lost, "n2").flip_fixed_payload_bit();
    shard(&lost, "n3").flip_fixed_payload_bit();
    // With an index that is built anew, nothing on this disk tells of the forgery.
    shard(&forged, "n1").forge_payload();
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

    let table =
        files_by_ending_longest_last(&format!("{n3}/data/meta/state/live-00000001"), ".sst").pop().expect("a table");
    let mut rows = fs::read(&table).expect("reads");
    rows[100] ^= 1;
    fs::write(table, rows).expect("writes");
    assert_eq!(found(&[&n3])["troubles"][0]["folder"], format!("{n3}/data/meta"));
}
