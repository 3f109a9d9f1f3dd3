//! Many senders on one cluster: quotas, and which node takes an upload.

use std::fs;

use strongroom_testkit::{Cluster, Shape, seeded_random_bytes, wait_for};

use crate::BINARY;
use crate::console::visitor::Visitor;

fn up() -> Cluster {
    Cluster::start_new(BINARY, Shape { nodes: 3, scheme: "2+1", ..Shape::default() })
}

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

const FACTS: &str = "--device D1 --unit U1 --recorded-start 2026-03-01T09:00:00";

#[test]
fn a_quota_warns_then_refuses_and_the_file_goes_in_once_it_is_raised() {
    let cluster = up();
    let set = words("cluster quota set --principal station --stored 2MiB --reason 计划");
    assert!(cluster.run(&set).status.success());
    let _ = cluster.ingest_bytes("first", &seeded_random_bytes(1800 << 10, 1));
    wait_for("a warning", || cluster.status().to_string().contains("stored 87 %"));
    fs::write(cluster.scratch_path("long.mp4"), seeded_random_bytes(5 << 20, 4)).expect("writes");
    let said = cluster
        .run_expecting_failure(3, &words(&format!("ingest {} {FACTS}", cluster.scratch_path("long.mp4").display())));
    assert!(said.contains("MiB of quota left"), "{said}");
    let _ = cluster.ingest_bytes("second", &seeded_random_bytes(300 << 10, 2));
    for size in [100, 5 << 20] {
        let file = cluster.scratch_path("third.mp4");
        fs::write(&file, seeded_random_bytes(size, 3)).expect("writes");
        let said = cluster.run_expecting_failure(3, &words(&format!("ingest {} {FACTS}", file.display())));
        assert!(said.contains("cluster quota"), "{said}");
    }
    cluster.run_expecting_success(&words("cluster quota set --principal station --reason 追加"));
    cluster.run_expecting_success(&words(&format!("ingest {} {FACTS}", cluster.scratch_path("third.mp4").display())));
    let quotas = cluster.run_for_json(&words("cluster quota"));
    let station = quotas.as_array().expect("a list").iter().find(|one| one["name"] == "station").expect("is listed");
    assert_eq!(station["stored_bytes"], (2100 << 10) + (5 << 20));
}

#[test]
fn uploads_take_turns_and_the_next_command_knows_of_a_silent_node() {
    let cluster = up();
    let card = cluster.scratch_path("card");
    fs::create_dir(&card).expect("a folder");
    (0..3).for_each(|number| {
        fs::write(card.join(format!("{number}.mp4")), seeded_random_bytes(2 << 20, number)).expect("writes")
    });
    let nodes = cluster.run_for_json(&["dev", "status", "--dir", &cluster.dir()])["nodes"].clone();
    let has_taken = |node: usize| {
        let page = Visitor::new(&format!("http://{}", nodes[node]["metrics"].as_str().expect("an address")), None);
        let metrics = String::from_utf8_lossy(&page.get("/metrics").body).into_owned();
        metrics.lines().any(|line| line.starts_with("strongroom_original_bytes_in_total") && !line.ends_with(" 0"))
    };
    cluster.run_expecting_success(&words(&format!("ingest {} {FACTS}", card.display())));
    assert!((0..3).filter(|node| has_taken(*node)).count() > 1);

    cluster.run_dev_verb_on_nodes("kill", &["n1"]);
    wait_for("an answer", || cluster.run(&["item", "list"]).status.success());
    let remembered = fs::read_dir(cluster.scratch_path("station-state/nodes")).expect("is there").flatten().next();
    let remembered = fs::read_to_string(remembered.expect("a file").path()).expect("reads");
    let address = nodes[0]["client"].as_str().expect("an address");
    let remembered: serde_json::Value = serde_json::from_str(&remembered).expect("JSON");
    assert!(remembered["silent"].get(address).is_some(), "{remembered}");

    // A command turns to n1 only while the others ask it to wait, as during the election.
    let in_its_place = std::net::TcpListener::bind(address).expect("binds");
    in_its_place.set_nonblocking(true).expect("sets");
    let mut seeds = 3..;
    wait_for("commands that leave n1 alone", || {
        let seed = seeds.next().expect("endless");
        fs::write(card.join(format!("{seed}.mp4")), seeded_random_bytes(1000, seed)).expect("writes");
        cluster.run_expecting_success(&words(&format!("ingest {}/{seed}.mp4 {FACTS}", card.display())));
        cluster.run_expecting_success(&words("item show 0.mp4"));
        cluster.run_expecting_success(&words("--as auditor ledger checkpoint"));
        in_its_place.incoming().map_while(Result::ok).count() == 0
    });
}

#[test]
fn an_inventory_with_a_mistake_is_refused_before_any_machine_is_asked() {
    let folder = tempfile::tempdir().expect("a folder");
    let manual = include_str!("../../../../docs/operate/install.md");
    let example = manual.split("```toml\n").nth(1).and_then(|rest| rest.split("```").next()).expect("an example");
    let example = example.replace("/usr/share/strongroom", concat!(env!("CARGO_MANIFEST_DIR"), "/../.."));
    for (right, wrong, cause) in [
        ("n2.example.org", "n1.example.org", "n1.example.org"),
        ("\"city\"", "\"厦门城管\"", "pinyin"),
        ("district", "distrikt", "distrikt"),
        ("\"bwc\"", "\"radio\"", "bwc"),
        ("\"/srv/a/", "\"srv/a/", "n1.example.org"),
        (", local = true", "", "chen"),
        ("example:8443", "example:443", "console-a"),
        ("disks = ", "voters = 2\ndisks = ", "2 of 6"),
        ("disks = ", "scheme = \"4+6\"\ndisks = ", "4+6"),
        ("dev.toml", "none.toml", "none.toml"),
        ("[\"ops\"]", "[\"ops\", \"legal\"]", "chen cannot be both"),
        ("unit = \"U1\", type", "unit = \"U9\", type", "U9"),
    ] {
        fs::write(folder.path().join("inventory.toml"), example.replacen(right, wrong, 1)).expect("writes");
        // Without a path there is no `ssh`, so a mistake that is overlooked reaches no machine.
        let mut command = std::process::Command::new(BINARY);
        command
            .args(words("cluster deploy inventory.toml"))
            .current_dir(&folder)
            .env_clear()
            .env("PATH", folder.path());
        let ran = command.output().expect("runs");
        let said = String::from_utf8_lossy(&ran.stderr);
        assert!(!ran.status.success() && said.contains(cause) && !said.contains("ssh MACHINE"), "{wrong}: {said}");
    }
}

#[test]
fn a_file_name_is_not_blamed_where_no_cluster_can_be_asked() {
    let mut command = std::process::Command::new(BINARY);
    let ran = command.args(["--lang", "en", "item", "explain", "clip.mp4"]).env_clear().output().expect("runs");
    let said = String::from_utf8_lossy(&ran.stderr);
    assert!(ran.status.code() == Some(2) && said.contains("no cluster is named"), "{said}");

    let cluster = up();
    cluster.run_dev_verb_on_nodes("kill", &["n1", "n2", "n3"]);
    let said = cluster.run_expecting_failure(2, &["item", "explain", "clip.mp4"]);
    assert!(said.contains("check that the cluster runs"), "{said}");
}

#[test]
fn a_few_answers_give_an_inventory_whose_first_unit_has_the_agencys_name() {
    let folder = tempfile::tempdir().expect("a folder");
    let answer = |to: &str, answers: &str| {
        fs::write(folder.path().join("answers"), answers).expect("writes");
        let mut command = std::process::Command::new(BINARY);
        command.args(["--lang", "en", "cluster", "inventory", "--to", to]).current_dir(&folder).env_clear();
        let ran = command.stdin(fs::File::open(folder.path().join("answers")).expect("opens")).output().expect("runs");
        (ran.status.code(), String::from_utf8_lossy(&ran.stderr).into_owned())
    };
    let read = |name: &str| fs::read_to_string(folder.path().join(name));
    let answers = "某市\"城管\"局\na b\na b\u{3000}c\n\n\nnorth\n/a,/b\nchen\nwang\nwang@o，li@o\n\nfa@o\nlu@o\nju@o\nxu@o\ndock@o\n\n";

    let (code, said) = answer("city.toml", answers);
    assert_eq!(code, Some(0), "{said}");
    assert!(
        ["needs at least three", "with its machine", "needs an answer"].iter().all(|why| said.contains(why)),
        "{said}"
    );
    let (inventory, profile) = (read("city.toml").expect("reads"), read("city.profile.toml").expect("reads"));
    for part in [
        r#"{ address = "c", district = "north" }"#,
        r#""li", roles = ["security"], ssh = "li@o""#,
        r#""ju", roles = ["head"]"#,
        r#"["/a", "/b"]"#,
    ] {
        assert!(inventory.contains(part), "{part} in {inventory}");
    }
    assert!(!inventory.contains("scheme"), "a pilot grows to the default scheme: {inventory}");
    assert!(profile.contains("城管") && !profile.contains("演示"), "{profile}");
    assert!(answer("city.toml", answers).1.contains("is there already"));

    assert_eq!(answer("cut.toml", "某局\na b c\n").0, Some(2));
    assert!(read("cut.toml").is_err() && read("cut.profile.toml").is_err(), "half of the answers write nothing");
    let (code, said) = answer("twice.toml", &answers.replace("fa@o", "li@o"));
    assert!(code == Some(2) && said.contains("twice.toml") && read("twice.toml").is_ok(), "{said}");
}
