//! Keys and the authority of nodes are replaced in a cluster of real processes, as `docs/operate/keys.md` says it.

use std::fs;
use std::path::PathBuf;

use serde_json::Value;
use strongroom_shardstore::Disk;
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes, wait_for};

use crate::BINARY;

/// Says a command line, in which `D/` is the folder of the cluster.
fn try_run_for_json(cluster: &Cluster, line: &str) -> Result<Value, String> {
    let line = format!("{line} --output json").replace(" D/", &format!(" {}/", cluster.dir()));
    let ran = cluster.run(&line.split(' ').collect::<Vec<_>>());
    match ran.status.success() {
        true => Ok(serde_json::from_slice(&ran.stdout).unwrap_or_default()),
        false => Err(String::from_utf8_lossy(&ran.stderr).into_owned()),
    }
}

#[track_caller]
fn run_for_json(cluster: &Cluster, line: &str) -> Value {
    try_run_for_json(cluster, line).expect(line)
}

#[track_caller]
fn assert_fails_with(cluster: &Cluster, line: &str, with: &str) {
    let told = try_run_for_json(cluster, line).expect_err(line);
    assert!(told.contains(with), "{line}: {told}");
}

fn keys(cluster: &Cluster) -> Value {
    try_run_for_json(cluster, "cluster keys list").unwrap_or_default()
}

fn expect_json_str(value: &Value) -> &str {
    value.as_str().expect("a text")
}

/// Rotates to keys whose shares are in the folder `name`, and which one voter is given. Answers the name of the key.
pub(crate) fn rotate(cluster: &Cluster, name: &str, voter: &str) -> String {
    let drawn = run_for_json(cluster, &format!("cluster keys generate --to D/{name}"));
    assert_fails_with(cluster, &format!("cluster keys generate --to D/{name}"), "never overwritten");
    let request = fs::read_to_string(cluster.file_path(&format!("nodes/{voter}/node.request"))).expect("reads");
    let machine =
        request.lines().find_map(|line| line.strip_prefix("# fingerprint ")).expect("digits").replace(' ', "");
    let (shares, file) = (format!("D/{name}/share-1.txt D/{name}/share-3.txt"), format!("D/{name}.keys"));
    run_for_json(
        cluster,
        &format!("cluster keys seal {shares} --for D/nodes/{voter}/node.request --to {file} --fingerprint {machine}"),
    );
    let propose = format!("cluster keys propose {file} --reason 定期轮换");
    let approve = format!("cluster keys approve {} --fingerprint", run_for_json(cluster, &propose)["record"]);
    assert_fails_with(cluster, &propose, "has not ended");
    let digits = expect_json_str(&drawn["fingerprint"]).replace(' ', "");
    assert_fails_with(cluster, &format!("--as ops {approve} {digits}"), "ROLE_NOT_ALLOWED");
    assert_fails_with(cluster, &format!("{approve} {machine}"), "and not");
    run_for_json(cluster, &format!("{approve} {digits}"));
    assert_ne!(keys(cluster)["key"], drawn["key"], "no voter holds it yet");
    run_for_json(cluster, &format!("node take-keys {file} --home D/nodes/{voter}"));
    wait_for("the end of the rotation", || keys(cluster)["rotations"][0]["state"] == "finished");
    assert_eq!(keys(cluster)["key"], drawn["key"]);
    expect_json_str(&drawn["key"]).to_owned()
}

/// Footage comes out as it went in, and its receipt is good under the policy that the cluster began with.
fn assert_copies_and_receipts_valid(cluster: &Cluster, stored: &[(PathBuf, Value)], turn: &str) {
    for (index, (file, item)) in stored.iter().enumerate() {
        let policy = cluster.file_path("policy.tlog-policy").display().to_string();
        cluster.run_expecting_success(&["verify", &file.display().to_string(), "--policy", &policy]);
        let copy =
            cluster.request_approve_and_copy_out(expect_json_str(&item["item"]), &format!("copy-{turn}-{index}"));
        assert!(fs::read(copy).expect("reads") == fs::read(file).expect("reads"), "item {index}, {turn}");
    }
}

#[test]
fn c3_keys_are_rotated_twice_while_a_voter_is_away_and_the_newest_shares_restore_the_cluster() {
    // Every node has a whole copy, so that one is enough at the end. Uploads need all four.
    let cluster = Cluster::start_new(BINARY, Shape { nodes: 4, districts: 4, scheme: "1+3", ..Shape::default() });
    let store = |number: u64| cluster.ingest_bytes(&format!("film-{number}"), &seeded_random_bytes(50_000, number));
    let mut stored = vec![store(0), store(1)];
    let believed = |node: &str| {
        let trust = Disk::read_trust(&cluster.file_path(&format!("nodes/{node}/disk0")));
        trust.expect("reads").expect("is pinned").policy
    };
    let first = believed("n3");
    run_for_json(&cluster, "ledger checkpoint --to D/first.checkpoint");
    cluster.wait_until_repaired();
    cluster.run_dev_verb_on_nodes("kill", &["n3"]);
    rotate(&cluster, "second", "n2");
    assert_eq!(keys(&cluster)["rotations"][0]["wrapped_anew"], 2);
    let key = rotate(&cluster, "third", "n1");

    cluster.run_dev_verb_on_nodes("start", &["n3"]);
    stored.push(store(2));
    // From now on no checkpoint is made without the voter that was away.
    cluster.run_dev_verb_on_nodes("kill", &["n1"]);
    assert_copies_and_receipts_valid(&cluster, &stored, "back");
    let records = cluster.status()["ledger_size"].as_u64().expect("a number");
    wait_for("a checkpoint", || cluster.status()["checkpoint_size"].as_u64() >= Some(records));
    let holds = |node: &str| cluster.file_path(&format!("nodes/{node}/keys/kek-{key}")).exists();
    assert!(holds("n3") && !holds("n4"), "voters hold it, and no other node");
    wait_for("disks that follow", || believed("n3") != first && believed("n3") == believed("n2"));
    wait_for("a replica without old rows", || {
        fs::read_to_string(cluster.file_path("nodes/n4/data/rotated")).is_ok_and(|name| name == key)
    });

    // An auditor who takes the new policy can still show that the ledger begins with what they noted before.
    let policy = cluster.file_path("policy.tlog-policy");
    let first_policy = fs::read(&policy).expect("reads");
    fs::write(&policy, believed("n2").to_string()).expect("writes");
    run_for_json(&cluster, "ledger checkpoint --since D/first.checkpoint");
    fs::write(&policy, first_policy).expect("writes");

    run_for_json(&cluster, "--yes node share-keys D/nodes/n4/node.request --to D/n4.keys --home D/nodes/n3");
    run_for_json(&cluster, "node take-keys D/n4.keys --home D/nodes/n4");
    cluster.run_dev_verb_on_nodes("stop", &["n4"]);
    cluster.run_dev_verb_on_nodes("start", &["n4"]);
    wait_for("a node that could vote", || {
        run_for_json(&cluster, "cluster voter replace n1 n4 --reason x --dry-run")["possible"] == true
    });

    cluster.run_dev_verb_on_nodes("kill", &["n2", "n3", "n4"]);
    restore_by_shares(&cluster, &key);
    ["n1", "n2", "n3"].into_iter().for_each(|node| crate::losses::declare_lost(&cluster, node));
    crate::losses::media::wait_for_disks_after_restore(&cluster);
    assert_copies_and_receipts_valid(&cluster, &stored[..2], "restored");
}

/// n4 alone is left, and the safes.
fn restore_by_shares(cluster: &Cluster, key: &str) {
    run_for_json(cluster, "node survey --to D/n4.survey --home D/nodes/n4");
    let plan = "cluster restore plan D/n4.survey --reason lost --to D/restore.order --home D/nodes/n4";
    // Of the keys that it was given it finds the one in force.
    run_for_json(cluster, plan);
    for file in fs::read_dir(cluster.file_path("nodes/n4/keys")).expect("a folder").flatten() {
        if file.file_name().to_string_lossy().starts_with("kek") {
            fs::remove_file(file.path()).expect("deletes");
        }
    }
    assert_fails_with(
        cluster,
        &format!("recovery check D/second/share-1.txt D/second/share-2.txt --key {key}"),
        "and not",
    );
    assert_fails_with(cluster, &format!("{plan} --key-encryption-key D/nodes/n1/keys/kek"), key);
    run_for_json(cluster, &format!("recovery restore D/third/share-2.txt D/third/share-3.txt --key {key} --to D/kek"));
    run_for_json(cluster, &format!("{plan} --key-encryption-key D/kek"));
    for person in ["ops", "security"] {
        run_for_json(cluster, &format!("--as {person} cluster restore sign D/restore.order"));
    }
    run_for_json(cluster, "node restore D/restore.order --home D/nodes/n4");
    cluster.run_dev_verb_on_nodes("start", &["n4"]);
}

#[test]
fn the_authority_of_nodes_is_replaced_node_by_node() {
    // Each upload needs both nodes.
    let cluster = Cluster::start_new(BINARY, Shape { nodes: 2, districts: 2, scheme: "1+1", ..Shape::default() });
    fs::write(cluster.file_path("passphrase"), "correct horse battery staple\n").expect("writes");
    let new = |node: &str| {
        let line =
            format!("pki new-peer-authority D/nodes/{node}/tls/peer.pem --to D/next --passphrase-file D/passphrase");
        run_for_json(&cluster, &line)[0]["issuer"].clone()
    };
    let issuer = new("n1");
    assert_eq!(new("n2"), issuer, "said again, it is the same authority");
    assert_fails_with(&cluster, "node peer-authority use D/next/n1.authority --home D/nodes/n2", "is not for n2");
    for step in ["trust", "use", "finish"] {
        for node in ["n1", "n2"] {
            let line = format!("node peer-authority {step} D/next/{node}.authority --home D/nodes/{node}");
            assert_eq!(run_for_json(&cluster, &line), run_for_json(&cluster, &line));
            cluster.run_dev_verb_on_nodes("stop", &[node]);
            cluster.run_dev_verb_on_nodes("start", &[node]);
            let name = format!("{step}-{node}");
            assert!(cluster.ingest_bytes(&name, name.as_bytes()).1["item"].is_string());
        }
        let has_taken = |node: &Value| {
            let trusts = node["trusts"].as_array().cloned().unwrap_or_default();
            let count = if step == "finish" { 1 } else { 2 };
            trusts.len() == count && trusts.contains(&issuer) && (node["issuer"] == issuer) == (step != "trust")
        };
        wait_for(step, || {
            keys(&cluster)["peer_authorities"].as_array().is_some_and(|all| all.len() == 2 && all.iter().all(has_taken))
        });
    }
    let records = run_for_json(&cluster, "ledger records --limit 1000");
    assert!(records.as_array().expect("records").iter().any(|record| record["act"] == "authority.change"));
}
