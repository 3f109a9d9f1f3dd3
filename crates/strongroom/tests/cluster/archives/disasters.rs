//! Two districts burn, and then all of them, with the commands of `docs/operate/restore.md`.

use std::fs;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::Value;
use strongroom_testkit::{Cluster, Shape, reserve_three_consecutive_ports, wait_for};

use super::{Place, add_archive, archive_status, is_archived, wait_until_archived};
use crate::BINARY;
use crate::coming_back::{Machines, Step, parse_runbook_steps, play_runbook, voters};
use crate::losses::media::wait_for_disks_after_restore;
use crate::losses::{Film, add_node, declare_lost, kill_and_wipe_nodes, listed_lost_items, path_string, place_hold};
use crate::reencoding::wait_for_full_scheme;

#[test]
fn g1_after_two_districts_burn_under_load_every_archived_item_is_read_and_stored_again() {
    let cluster = Cluster::start_new(BINARY, Shape::default());
    let (machines, place) = (Machines::set_up(&cluster), Place::create_folder(&cluster));
    add_archive(&cluster, &place, &[]);
    let films = [("one", 9_000_000), ("two", 5_000_000)].map(|(name, size)| Film::ingest(&cluster, name, size));
    let (burns, burnt) = (AtomicBool::new(false), ["n1", "n4", "n2", "n5"]);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let mut uploading = None::<std::process::Child>;
            for number in (0..).take_while(|_| !burns.load(Ordering::Relaxed)) {
                if uploading.as_mut().is_none_or(|upload| upload.try_wait().expect("asks").is_some()) {
                    let file = cluster.scratch_path(&format!("load-{number}"));
                    fs::write(&file, strongroom_testkit::seeded_random_bytes(300_000, number)).expect("writes");
                    let words = [
                        "ingest",
                        &path_string(&file),
                        "--device",
                        "D1",
                        "--unit",
                        "U1",
                        "--recorded-start",
                        "2026-03-01T09:30:00",
                    ];
                    uploading = cluster.build_command(&words).stdout(std::process::Stdio::null()).spawn().ok();
                }
                std::thread::sleep(std::time::Duration::from_millis(300));
            }
            let _ = uploading.map(|mut upload| (upload.kill(), upload.wait()));
        });
        let is_ready = strongroom_testkit::poll_until_true_or_timeout(|| {
            films.iter().all(|film| is_archived(&cluster, &film.item))
                && archive_status(&cluster)["archived"].as_u64() >= Some(5)
        });
        kill_and_wipe_nodes(&cluster, &burnt);
        burns.store(true, Ordering::Relaxed);
        assert!(is_ready);
    });
    play_runbook(&machines, "All voters but one are gone", &["n3", "n6"]);
    assert!(!films[0].is_readable(&cluster), "a burnt disk may have known of an erasure");
    burnt.iter().for_each(|node| declare_lost(&cluster, node));
    wait_for_disks_after_restore(&cluster);
    assert!(films.iter().all(|film| film.is_readable(&cluster)), "before any machine is replaced");

    wait_for("the marks", || films.iter().all(|film| listed_lost_items(&cluster, &[]).contains(&film.item)));
    ["d1", "d2", "d1", "d2"].iter().for_each(|district| add_node(&cluster, district));
    wait_for("the recovery", || {
        let lost = listed_lost_items(&cluster, &[]);
        lost.len() as u64 == archive_status(&cluster)["lost"] && !lost.iter().any(|item| is_archived(&cluster, item))
    });
    wait_for_full_scheme(&cluster, &films.each_ref());
    fs::rename(&place.address, cluster.scratch_path("away")).expect("renames");
    assert!(films.iter().all(|film| film.is_readable(&cluster)), "without the archive");
}

#[test]
fn g1_after_all_nodes_burn_the_archive_and_two_shares_give_the_cluster_back() {
    assert_restore_after_total_loss(Place::create_folder);
}

#[test]
fn g1_after_all_nodes_burn_a_bucket_and_two_shares_give_the_cluster_back() {
    assert_restore_after_total_loss(Place::create_locked_bucket);
}

fn assert_restore_after_total_loss(place: fn(&Cluster) -> Place) {
    let cluster = Cluster::start_new(BINARY, Shape::default());
    let (machines, place) = (Machines::set_up(&cluster), place(&cluster));
    add_archive(&cluster, &place, &["--node", "n2", "--node", "n5"]);
    let [held, other] = [("held", 9_000_000), ("other", 2000)].map(|(name, size)| Film::ingest(&cluster, name, size));
    place_hold(&cluster, &held);
    wait_until_archived(&cluster, 2);
    // At this rate the metadata knows of the last film long before the archive has it.
    add_archive(&cluster, &place, &["--node", "n2", "--node", "n5", "--rate", "1"]);
    let late = Film::ingest(&cluster, "late", 30 << 20);
    let sealed_at = cluster.run_for_json(&["item", "show", &late.item])["sealed_at"].clone();
    wait_for("the metadata", || archive_status(&cluster)["metadata_at"].as_str() > sealed_at.as_str());
    cluster.run_dev_verb_on_nodes("kill", &["n1", "n2", "n3", "n4", "n5", "n6"]);
    fs::remove_dir_all(cluster.file_path("nodes")).expect("burns");

    let new = NewMachines::init(&cluster, &machines);
    for share in ["share-1.txt", "share-3.txt"] {
        fs::copy(cluster.file_path("recovery-shares").join(share), cluster.scratch_path("safe").join(share))
            .expect("copies");
    }
    fs::write(cluster.scratch_path("passphrase"), "five words that nobody guesses").expect("writes");
    let mut fingerprint = String::new();
    for Step { place: step, commands } in parse_runbook_steps("All nodes are gone") {
        match &step[..2] {
            "2." => {
                let set = format!(
                    "export STRONGROOM_PASSPHRASE_FILE={} ARCHIVE='{}'",
                    path_string(&cluster.scratch_path("passphrase")),
                    place.command_line_arguments().join(" ")
                );
                machines
                    .run_expecting_success("desk", &format!("{set}\n{commands} --output json >\"$STICK/plan.json\""));
                let plan: Value =
                    serde_json::from_slice(&fs::read(cluster.scratch_path("stick/plan.json")).expect("reads"))
                        .expect("JSON");
                assert_eq!(
                    (plan["items"].as_u64(), plan["archives"][0]["items"].as_u64()),
                    (Some(3), Some(2)),
                    "{plan:#}"
                );
                plan["fingerprint"].as_str().expect("a fingerprint").clone_into(&mut fingerprint);
            }
            "3." => ["ops", "security"].iter().for_each(|person| machines.run_as_person(person, &commands)),
            "4." => {
                let commands = commands.replace("node join", "node join --to \"$STRONGROOM_HOME\"");
                for number in 7..=12 {
                    machines.run_expecting_success(
                        &format!("n{number}"),
                        &format!("NODE=n{number} FINGERPRINT='{fingerprint}'\n{commands}"),
                    );
                }
            }
            _ => {}
        }
    }
    // The safe has the secrets and admits a later machine by itself. Nothing that travels has one.
    machines.run_expecting_success(
        "desk",
        r#"secrets() { grep -rliE 'PRIVATE KEY|srshare' "$1" | wc -l; }
        [ "$(secrets "$STICK") $(secrets "$SAFE")" = "0 4" ]
        [ "$(ls "$STICK/restore/public" | xargs)" = "client-ca.pem context.toml policy.tlog-policy" ]
        [ -z "$(find "$STICK/restore" -name genesis.cbor)" ]
        cd "$SAFE/.."
        fingerprint=$(jq -r '.nodes[] | select(.node == "n12") | .fingerprint' "$STICK/plan.json")
        strongroom cluster admission write "$STICK/m12.request" --node n12 --from "$SAFE/cluster" \
            --passphrase-file passphrase --fingerprint "$fingerprint""#,
    );
    fs::copy(cluster.scratch_path("stick/restore/public/client-ca.pem"), cluster.file_path("pki/client-ca.pem"))
        .expect("copies");
    fs::rename(cluster.write_context_for_addresses("new", &new.addresses), cluster.file_path("context.toml"))
        .expect("renames");

    wait_for("three new voters", || voters(&cluster).len() == 3);
    assert!(held.is_readable(&cluster));
    wait_for("the recovery", || {
        listed_lost_items(&cluster, &[]) == [late.item.clone()]
            && has_recovery_record(&cluster, &other)
            && has_recovery_record(&cluster, &held)
    });
    wait_for_full_scheme(&cluster, &[&held]);
    assert_eq!(cluster.run_for_json(&["item", "show", &held.item])["holds"][0], "appeal");
    let after = Film::ingest(&cluster, "after", 9);
    wait_for("the archive of the new cluster", || is_archived(&cluster, &after.item));
    cluster.run_expecting_success(&[
        "verify",
        &path_string(&held.file),
        &path_string(&late.file),
        &path_string(&after.file),
    ]);
    // A bucket's server ends with its place.
    fs::rename(cluster.scratch_path("nas"), cluster.scratch_path("away")).expect("renames");
    drop(place);
    assert!(held.is_readable(&cluster) && other.is_readable(&cluster) && !late.is_readable(&cluster));
    for person in ["legal", "head"] {
        cluster.run_expecting_success(&[
            "--as",
            person,
            "loss",
            "write-off",
            "--all",
            "--reason",
            "burnt before it was archived",
        ]);
    }
    for number in 1..=6 {
        wait_for("the removal", || {
            cluster.run(&["cluster", "remove", &format!("n{number}"), "--reason", "burnt"]).status.success()
        });
    }
}

fn has_recovery_record(cluster: &Cluster, film: &Film) -> bool {
    cluster.run_for_json(&["item", "history", &film.item]).to_string().contains("item.recover")
}

/// Six machines that have only their own keys. They end with the test.
struct NewMachines<'a> {
    cluster: &'a Cluster,
    addresses: Vec<String>,
}

impl<'a> NewMachines<'a> {
    fn init(cluster: &'a Cluster, machines: &Machines<'_>) -> Self {
        let init = |number: u8| {
            let (address, district) = (Ipv4Addr::new(127, 0, 41, number), number % 3);
            let port = reserve_three_consecutive_ports(address.into());
            let place = format!("--district new{district} --address {address} --listen {address} --port {port}");
            let copy = format!("cp \"$STRONGROOM_HOME/node.request\" \"$STICK/m{number:02}.request\"");
            machines.run_expecting_success(
                &format!("n{number}"),
                &format!(
                    "strongroom node init {place} --to \"$STRONGROOM_HOME\" --disk \"$STRONGROOM_HOME/disk0\"\n{copy}"
                ),
            );
            format!("{address}:{port}")
        };
        Self { cluster, addresses: (7..=12).map(init).collect() }
    }
}

impl Drop for NewMachines<'_> {
    #[allow(clippy::print_stderr, reason = "the logs explain a failure")]
    fn drop(&mut self) {
        for number in 7..=12 {
            let read = |name: &str| {
                fs::read_to_string(self.cluster.file_path(&format!("nodes/n{number}/{name}"))).unwrap_or_default()
            };
            let _ = std::process::Command::new("kill").args(["-KILL", read("pid").trim()]).output();
            if std::thread::panicking() {
                eprintln!("--- n{number}\n{}", read("node.log"));
            }
        }
    }
}
