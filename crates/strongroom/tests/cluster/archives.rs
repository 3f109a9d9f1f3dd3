//! Off-site archives in a folder and in a real bucket: what is there, what a thief and a disposal can do, and the way back.

mod disasters;
mod histories;
mod place;
pub(crate) mod site;

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use serde_json::{Value, json};
use strongroom_testkit::{Cluster, Loss, Random, Shape, Shim, wait_for};

use crate::BINARY;
use crate::losses::{self, Film, concerns, path_string};
use place::Place;

const IMAGED: [&str; 3] = ["n4", "n5", "n6"];
const DAY_SECONDS: i64 = 24 * 3600;

fn archive_add_arguments<'a>(place: &[&'a str]) -> Vec<&'a str> {
    [&["archive", "add", "offsite"], place, &["--key-lock", "24s", "--every", "3s", "--reason", "容灾"]].concat()
}

/// Has two people add the archive, or change it.
fn add_archive(cluster: &Cluster, place: &Place, further: &[&str]) {
    let record = cluster.run_for_json(&[&archive_add_arguments(&place.command_line_arguments())[..], further].concat())
        ["record"]
        .to_string();
    cluster.run_expecting_failure(3, &["--as", "ops", "archive", "approve", &record]);
    cluster.run_expecting_success(&["archive", "approve", &record]);
}

fn archive_status(cluster: &Cluster) -> Value {
    cluster.run_for_json(&["archive", "status"])["archives"][0].clone()
}

fn is_archived(cluster: &Cluster, item: &str) -> bool {
    cluster.run_for_json(&["item", "show", item])["archives"][0]["state"] == "archived"
}

fn wait_until_archived(cluster: &Cluster, count: u64) {
    wait_for("the archive", || {
        let status = archive_status(cluster);
        status["archived"] == count && status["waiting"] == 0
    });
}

/// Three films in an archive, from before and after it was added. The first has several parts in a bucket.
fn fill_archive_with_three_films(cluster: &Cluster, place: &Place) -> [Film; 3] {
    let large = Film::ingest(cluster, "large-recording", 34 << 20);
    add_archive(cluster, place, &[]);
    let [small, due] = ["small-recording", "due-recording"].map(|name| Film::ingest(cluster, name, 70_000));
    wait_until_archived(cluster, 3);
    assert_eq!(
        place.run_test_tool(&["shown", "-recording", "place=gate", "strongroom-receipt", &large.item]),
        json!([])
    );
    [large, small, due]
}

/// The script of the manual gives the original and a receipt that verifies.
fn is_recovered_by_script(cluster: &Cluster, place: &Place, film: &Film) -> bool {
    let folder = tempfile::tempdir().expect("a folder");
    let to = folder.path().join("recovered");
    let ran = place.run_recovery_script(&film.item, &to);
    if !ran.status.success() {
        assert!(String::from_utf8_lossy(&ran.stderr).contains("no such item"), "{ran:?}");
        return false;
    }
    cluster.run_expecting_success(&["verify", &path_string(&to)]);
    fs::read(to).expect("reads") == film.content
}

fn assert_locks_follow_retention(cluster: &Cluster, place: &Place, film: &Film) {
    let now = fs::metadata(&film.file).expect("is there").mtime();
    let days = || (place.run_test_tool_on_item("lock", &film.item).as_i64().expect("seconds") - now) / DAY_SECONDS;
    assert!((28..200).contains(&days()), "{}", days());
    losses::place_hold(cluster, film);
    wait_for("the lock of a hold", || days() > 700);
    let until = strongroom_types::UnixMillis((now + 1500 * DAY_SECONDS) * 1000).to_string();
    cluster.run_expecting_success(&["item", "extend", &film.item, "--until", &until, "--reason", "appeal"]);
    wait_for("the lock of an extension", || days() >= 1499);
}

/// The first supervisor signs while the archive has the keys, and the second when it has none.
fn assert_disposal_reaches_archive(cluster: &Cluster, place: &Place, film: &Film) {
    assert_eq!(place.run_test_tool_on_item("keys", &film.item), json!(["index", "table"]));
    losses::age_and_approve_disposal(cluster, &[film]);
    losses::execute_disposal_and_wait(cluster);
    cluster.run_expecting_success(&["--as", "inspector", "disposal", "sign", "DSP-1"]);
    wait_for("the erasure in the archive", || archive_status(cluster)["erasures_pending"] == 0);
    assert_eq!(place.run_test_tool_on_item("keys", &film.item), json!([]));
    assert!(!is_recovered_by_script(cluster, place, film));
    cluster.run_expecting_success(&["--as", "unit-head", "disposal", "sign", "DSP-1"]);
    let path = path_string(&cluster.scratch_path("DSP-1.certificate"));
    wait_for("the certificate", || cluster.run(&["disposal", "certificate", "DSP-1", "--to", &path]).status.success());
    let verdict = &cluster.run_for_json(&["verify", &path])[0];
    assert_eq!((&verdict["archives_erased"], &verdict["archives_holding"]), (&json!("offsite"), &Value::Null));
}

/// Three disks come back from images without the film. It is read at once, and stored again by nobody's hand.
fn assert_lost_shards_recovered(cluster: &Cluster, film: &Film) {
    losses::save_or_restore_disk_images(cluster, &IMAGED, true);
    assert!(film.is_readable(cluster));
    wait_for("the recovery", || {
        cluster.run_for_json(&["item", "history", &film.item]).to_string().contains("item.recover")
    });
}

#[test]
fn g1_a_folder_keeps_what_is_sealed_and_forgets_what_is_disposed_of() {
    let cluster = Cluster::start_new(BINARY, Shape { scheme: "2+1", ..Shape::three_nodes() });
    let place = Place::create_folder(&cluster);
    assert!(
        cluster
            .run_expecting_failure(3, &archive_add_arguments(&[&path_string(&cluster.scratch_path("unmounted"))]))
            .contains("mount the folder")
    );
    let [large, small, due] = fill_archive_with_three_films(&cluster, &place);
    assert_locks_follow_retention(&cluster, &place, &large);

    // An empty mount point is no archive, takes nothing, and holds up no upload.
    let away = cluster.scratch_path("away");
    fs::rename(&place.address, &away).expect("renames");
    fs::create_dir(&place.address).expect("a folder");
    let late = Film::ingest(&cluster, "late", 9);
    wait_for("the concern", || concerns(&cluster).contains("does not hold this archive"));
    assert!(!is_archived(&cluster, &late.item));
    assert_eq!(
        cluster.run_for_json(&["archive", "status", "--waiting", "offsite"])["queued_items"],
        json!([late.item])
    );
    fs::remove_dir_all(&place.address).expect("deletes");
    fs::rename(&away, &place.address).expect("renames");
    wait_until_archived(&cluster, 4);

    // Somebody adds an object where the newest head would be.
    let head =
        fs::read_dir(Path::new(&place.address).join("heads")).expect("reads").flatten().next().expect("a head").path();
    let foreign = fs::File::create(format!("{}z", path_string(&head).replace("-000000000000-", "-999999999999-")))
        .expect("a file");
    foreign.set_modified(UNIX_EPOCH + Duration::from_secs(1 << 32)).expect("locks");

    // One pack is changed and the others are gone.
    let packs = std::process::Command::new("find")
        .args([&place.address, "-path", "*/packs/*", "-type", "f"])
        .output()
        .expect("runs");
    for pack in String::from_utf8_lossy(&packs.stdout).lines() {
        let mut content = fs::read(pack).expect("reads");
        match content.get_mut(33 << 20) {
            Some(byte) => *byte ^= 1,
            None => content.clear(),
        }
        if content.is_empty() { fs::remove_file(pack) } else { fs::write(pack, content) }.expect("damages");
    }
    assert_read_back_finds_damage(&cluster, &[&large, &small, &due, &late]);
    wait_until_archived(&cluster, 4);
    assert_eq!(cluster.run_for_json(&["archive", "verify", "offsite"])["damaged"], 0);
    assert!([&large, &small, &late].iter().all(|film| is_recovered_by_script(&cluster, &place, film)));
    assert_disposal_reaches_archive(&cluster, &place, &due);
}

/// Each film is recorded as damaged. Before it writes a head, the cluster may miss a pack by itself; the read-back counts the rest.
fn assert_read_back_finds_damage(cluster: &Cluster, films: &[&Film]) {
    let told = cluster.run_expecting_failure(1, &["archive", "verify", "offsite"]);
    let records = cluster.run_for_json(&["--as", "auditor", "ledger", "records", "--limit", "9999"]);
    let records = records.as_array().expect("a list");
    let damaged_from = |first: usize| {
        let damage = || records[first..].iter().filter(|record| record["act"] == "archive.damage");
        films.iter().filter(|film| damage().any(|record| record.to_string().contains(&film.item))).count()
    };
    assert_eq!(damaged_from(0), films.len(), "{records:?}");
    let count = damaged_from(records.iter().position(|record| record["act"] == "archive.verify").expect("a record"));
    assert!(told.contains(&format!("found {count} items")), "{count}: {told}\n{}", archive_status(cluster));
}

#[test]
fn g1_the_old_shares_are_asked_for_until_the_new_ones_open_the_archive() {
    let cluster = Cluster::start_new(BINARY, Shape { scheme: "2+1", ..Shape::three_nodes() });
    let (mut place, away) = (Place::create_folder(&cluster), cluster.scratch_path("away"));
    add_archive(&cluster, &place, &[]);
    let film = Film::ingest(&cluster, "recording", 9);
    wait_until_archived(&cluster, 1);
    let needs_old_shares = || concerns(&cluster).contains("keep the old recovery shares");
    assert!(!needs_old_shares());
    fs::rename(&place.address, &away).expect("renames");
    crate::rotation::rotate(&cluster, "next", "n1");
    wait_for("the concern", needs_old_shares);
    fs::rename(&away, &place.address).expect("renames");
    wait_for("metadata under the new key", || !needs_old_shares());
    place.shares = [1, 3].map(|number| path_string(&cluster.file_path(&format!("next/share-{number}.txt"))));
    assert!(is_recovered_by_script(&cluster, &place, &film));
}

#[test]
fn g1_a_bucket_outlasts_a_thief_of_its_credentials_and_forgets_what_is_disposed_of() {
    let cluster = Cluster::start_new(BINARY, Shape::default());
    let place = Place::create_locked_bucket(&cluster);
    let (right, wrong) = (place.credentials.clone().expect("a file"), path_string(&cluster.scratch_path("wrong")));
    fs::write(&wrong, "aws_access_key_id=strongroom\naws_secret_access_key=guessed\n").expect("writes");
    for (bucket, credentials, cause) in [
        ("plain", &right, "has no Object Lock"),
        ("absent", &right, "create a bucket with Object Lock"),
        ("evidence", &wrong, "refuses the credentials"),
        ("evidence", &path_string(&cluster.scratch_path("none")), "cannot be used"),
    ] {
        let said = cluster.run_expecting_failure(
            3,
            &archive_add_arguments(&[&place.address.replace("evidence/city", bucket), "--credentials", credentials]),
        );
        assert!(said.contains(cause) && !said.contains("X-Amz"), "{said}");
    }
    losses::save_or_restore_disk_images(&cluster, &IMAGED, false);
    let [large, small, due] = fill_archive_with_three_films(&cluster, &place);
    assert_locks_follow_retention(&cluster, &place, &large);

    // A copy in another bucket has other versions, and no locks.
    place.run_test_tool(&["copy_to", "plain"]);
    let (copy, report) = (place.address.replace("evidence", "plain"), path_string(&cluster.scratch_path("drill.json")));
    let drill = [
        "archive",
        "drill",
        &copy,
        "--credentials",
        &right,
        "--share",
        &place.shares[0],
        "--share",
        &place.shares[1],
        "--to",
        &report,
    ];
    assert_eq!(cluster.run_for_json(&drill)["checked"], 3);

    assert_eq!(place.run_test_tool(&["vandalise"]), 0);
    assert_eq!(cluster.run_for_json(&["archive", "verify", "offsite"])["damaged"], 0);
    assert!([&large, &small].iter().all(|film| is_recovered_by_script(&cluster, &place, film)));
    assert_disposal_reaches_archive(&cluster, &place, &due);
    assert_lost_shards_recovered(&cluster, &large);
}

#[test]
fn g1_held_items_go_first_what_is_archived_outlasts_a_power_cut_and_a_removed_secret_does_not() {
    let folder = tempfile::tempdir().expect("a folder");
    let shim = Shim::new(&folder.path().join("shim"), &folder.path().join("cluster/nodes"));
    let shape = Shape { nodes: 3, scheme: "2+1", ..Shape::default() };
    let cluster = Cluster::start_in_folder(folder, BINARY, shape, shim.environment_variables(Some("node run")));
    // The archive loses its power together with the one node that writes it.
    let mut place = Place::create_folder(&cluster);
    place.address = path_string(&cluster.file_path("nodes/n2/nas"));
    fs::create_dir(&place.address).expect("a folder");
    let [first, secret, held] = [("first", 32 << 20), ("secret", 70_000), ("held", 33 << 20)]
        .map(|(name, size)| Film::ingest(&cluster, name, size));
    losses::place_hold(&cluster, &held);
    add_archive(&cluster, &place, &["--node", "n2"]);
    wait_until_archived(&cluster, 3);
    let find = [&place.address, "-path", "*/packs/*", "-type", "f", "-printf", "%C@ %s\n"];
    let packs = String::from_utf8(std::process::Command::new("find").args(find).output().expect("runs").stdout);
    let oldest = packs.expect("text").lines().min().and_then(|line| line.split_once(' ')?.1.parse::<u64>().ok());
    assert!(oldest > Some(33 << 20), "{oldest:?}");

    cluster.run_dev_verb_on_nodes("kill", &["n2"]);
    let _ = shim.cut_power("n2", Loss::All, &mut Random::new(1));
    assert!([&first, &secret, &held].iter().all(|film| is_recovered_by_script(&cluster, &place, film)));
    cluster.run_dev_verb_on_nodes("start", &["n2"]);

    let item = &secret.item;
    losses::media::execute_state_secret_removal(&cluster, &secret);
    wait_for("the erasure in the archive", || archive_status(&cluster)["erasures_pending"] == 0);
    assert_eq!(place.run_test_tool_on_item("keys", item), json!([]));
    assert!(!is_recovered_by_script(&cluster, &place, &secret) && is_recovered_by_script(&cluster, &place, &held));
}
