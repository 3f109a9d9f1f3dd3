//! Keys and certificates as people meet them: files that were exchanged on their way, names of other machines, authorities and
//! recovery shares in a safe, and certificates that nobody has to remember. Nobody is asked anything, because there is no terminal.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::SystemTime;

use serde_json::Value;
use strongroom_net::pki::{Authority, Validity, parse_facts, write_certificate};
use strongroom_testkit::{Cluster, Shape};
use strongroom_types::UnixMillis;

use crate::BINARY;

const PROFILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../profiles/dev.toml");
const DAY_MS: i64 = 24 * 3600 * 1000;

/// Folders of people and machines who share nothing but the files that are carried between them.
struct Town(tempfile::TempDir);

impl Town {
    fn new() -> Self {
        let town = Self(tempfile::tempdir().expect("a folder"));
        fs::create_dir(town.path("founder")).expect("makes");
        fs::write(town.path("founder/passphrase"), "correct horse battery staple\n").expect("writes");
        town
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn run(&self, who: &str, words: &[&str]) -> Output {
        let home = self.path(who);
        fs::create_dir_all(&home).expect("makes");
        let mut command = Command::new(BINARY);
        command.args(words).current_dir(&home).stdin(Stdio::null()).env("HOME", &home).env("LANG", "C");
        command.env_remove("STRONGROOM_CONTEXT").env_remove("XDG_CONFIG_HOME");
        command.env("STRONGROOM_PASSPHRASE_FILE", self.path("founder/passphrase"));
        command.output().expect("runs")
    }

    #[track_caller]
    fn run_for_json(&self, who: &str, words: &[&str]) -> Value {
        let done = self.run(who, &[words, &["--output", "json"]].concat());
        assert!(done.status.success(), "{who}: {}\n{}", words.join(" "), String::from_utf8_lossy(&done.stderr));
        serde_json::from_slice(&done.stdout).expect("JSON")
    }

    /// What somebody is told who does not get what they asked for.
    #[track_caller]
    fn run_expecting_failure(&self, who: &str, words: &[&str]) -> String {
        let done = self.run(who, words);
        assert!(!done.status.success(), "{who}: {} was done", words.join(" "));
        String::from_utf8_lossy(&done.stderr).into_owned()
    }

    /// The request of a machine, with further names for it.
    fn create_node_request(&self, name: &str, host: &str, names: &[&str]) -> String {
        let mut words = vec!["node", "init", "--district", name, "--address", host, "--disk", "disk", "--to", "home"];
        words.extend(names.iter().flat_map(|name| ["--name", name]));
        self.run_for_json(name, &words);
        self.path_string(&format!("{name}/home/node.request"))
    }

    /// The request of a person, and its fingerprint.
    fn create_identity_request(&self, name: &str) -> (String, String) {
        let drawn = self.run_for_json(name, &["identity", "new", name]);
        let text = |field: &str| drawn[field].as_str().expect("a text").to_owned();
        (text("request"), text("fingerprint"))
    }

    fn path_string(&self, name: &str) -> String {
        self.path(name).display().to_string()
    }

    /// Has the founder make a cluster in this folder; answers its fingerprint.
    fn found_cluster(&self, folder: &str, requests: &[&str]) -> String {
        let [wang, chen] = ["wang", "chen"].map(|name| self.create_identity_request(name).0);
        let words = ["cluster", "create", "--scheme", "1+1", "--profile", PROFILE, "--to", folder];
        let words = [&words[..], &["--security", &wang, "--ops", &chen], requests].concat();
        self.run_for_json("founder", &words)["fingerprint"].as_str().expect("a fingerprint").to_owned()
    }
}

#[test]
fn nobody_is_led_to_another_cluster_by_a_file_that_was_exchanged() {
    let town = Town::new();
    let requests = [town.create_node_request("n1", "127.0.1.1", &[]), town.create_node_request("n2", "127.0.1.2", &[])];
    let requests = requests.each_ref().map(String::as_str);
    // Whoever carries the files has the requests, too, and founds a cluster of their own with them.
    let [ours, theirs] = ["cluster", "foreign"].map(|folder| town.found_cluster(folder, &requests));
    assert_ne!(ours, theirs);

    let context = town.path("wang/.config/strongroom/context.toml");
    let disk = town.path("n1/disk/strongroom-disk.cbor");
    let [foreign, own] = ["foreign", "cluster"].map(|folder| {
        let file = |path: &str| town.path_string(&format!("founder/{folder}/{path}"));
        (file("people/wang.welcome"), file("admissions/n1.admission"))
    });
    for (who, accept, kept) in [
        ("wang", ["identity", "accept", &foreign.0].as_slice(), &context),
        ("n1", ["node", "join", &foreign.1, "--to", "home", "--no-start"].as_slice(), &disk),
    ] {
        let told = town.run_expecting_failure(who, accept);
        assert!(told.contains("nobody has compared the fingerprint") && told.contains(&theirs), "{told}");
        let told = town.run_expecting_failure(who, &[accept, &["--yes"]].concat());
        assert!(told.contains("--yes compares nothing"), "{told}");
        let told = town.run_expecting_failure(who, &[accept, &["--fingerprint", &ours]].concat());
        assert!(told.contains(&format!("the fingerprint is {theirs}, and not {ours}")), "{told}");
        assert!(!kept.exists(), "nothing is kept of it");
    }
    let accepted = town.run_for_json("wang", &["identity", "accept", &own.0, "--fingerprint", &ours.replace(' ', "")]);
    let joined =
        town.run_for_json("n1", &["node", "join", &own.1, "--to", "home", "--no-start", "--fingerprint", &ours]);
    assert_eq!((&accepted["fingerprint"], &joined["fingerprint"]), (&ours.as_str().into(), &ours.as_str().into()));
    assert!(context.exists() && disk.exists());

    whoever_signs_compares_too(&town, &ours);
    recovery_shares_are_put_together(&town);
}

/// The keeper of the authorities signs for nobody whose fingerprint was not compared, and for no name of another node.
fn whoever_signs_compares_too(town: &Town, cluster: &str) {
    let (request, fingerprint) = town.create_identity_request("zhao");
    let sign = ["--context", "cluster/context.toml", "pki", "sign", &request, "--authorities", "cluster/authorities"];
    assert!(town.run_expecting_failure("founder", &sign).contains("nobody has compared the fingerprint"));
    assert!(
        town.run_expecting_failure("founder", &[&sign[..], &["--fingerprint", cluster]].concat()).contains("and not")
    );
    assert!(!town.path("founder/zhao.pem").exists(), "nothing was signed");
    town.run_for_json("founder", &[&sign[..], &["--fingerprint", &fingerprint]].concat());
    let welcome = town.path_string("founder/zhao.welcome");
    town.run_for_json("zhao", &["identity", "accept", &welcome, "--fingerprint", cluster]);

    let write = |request: &str| {
        let words = ["cluster", "admission", "write", request, "--node", "n3", "--from", "cluster"];
        words.map(str::to_owned)
    };
    let run = |words: &[String], more: &[&str]| {
        let words: Vec<_> = words.iter().map(String::as_str).chain(more.iter().copied()).collect();
        town.run("founder", &words)
    };
    let taken = town.create_node_request("n3", "127.0.1.3", &["files.example.org", "127.0.1.1"]);
    let told = String::from_utf8_lossy(&run(&write(&taken), &[]).stderr).into_owned();
    assert!(told.contains("clients reach n1 by the name 127.0.1.1, which this machine asks for"), "{told}");
    // A lost node's name passes to its replacement: one that is named so, or one at the same address.
    let inherits = |request: &str, more: &[&str]| {
        let told = String::from_utf8_lossy(&run(&write(request), more).stderr).into_owned();
        told.contains("127.0.1.1 was a name of n1") && told.contains("nobody has compared")
    };
    assert!(inherits(&taken, &["--replaces", "n1"]) && !inherits(&taken, &["--replaces", "n2"]));
    assert!(inherits(&town.create_node_request("n3", "127.0.1.1", &[]), &[]));
    let good = town.create_node_request("n3", "127.0.1.3", &["files.example.org"]);
    let told = String::from_utf8_lossy(&run(&write(&good), &[]).stderr).into_owned();
    assert!(told.contains("127.0.1.3 files.example.org") && told.contains("nobody has compared"), "{told}");
}

/// Two of three pages give the key that the voters have.
fn recovery_shares_are_put_together(town: &Town) {
    let share = |folder: &str, number: u8| format!("{folder}/recovery-shares/share-{number}.txt");
    let [first, third] = [1, 3].map(|number| share("cluster", number));
    let check = ["recovery", "check", &first, &third, "--genesis"];
    assert_eq!(town.run_for_json("founder", &[&check[..], &["cluster/genesis.cbor"]].concat())["belongs"], true);
    let told = town.run_expecting_failure("founder", &[&check[..], &["foreign/genesis.cbor"]].concat());
    assert!(told.contains("they are another cluster's"), "{told}");
    let told = town.run_expecting_failure("founder", &["recovery", "check", &first, &share("foreign", 2)]);
    assert!(told.contains("is of another set than"), "{told}");
    let told = town.run_expecting_failure("founder", &["recovery", "check", &first]);
    assert!(told.contains("2 shares are needed, found 1"), "{told}");

    let page = fs::read_to_string(town.path("founder").join(&first)).expect("reads");
    let line = page.lines().find(|line| line.starts_with("SRSHARE1")).expect("a share");
    let mut groups: Vec<_> = line.split('-').map(str::to_owned).collect();
    let other = if groups[6].starts_with('7') { "8" } else { "7" };
    groups[6].replace_range(0..1, other);
    fs::write(town.path("founder/typed.txt"), groups.join("-")).expect("writes");
    let told = town.run_expecting_failure("founder", &["recovery", "check", "typed.txt", &third]);
    assert!(told.contains("typed.txt: in group 7, digit 1 is wrong"), "{told}");

    let restore = ["recovery", "restore", &third, &first, "--to", "kek"];
    town.run_for_json("founder", &restore);
    let [restored, of_voter] = ["founder/kek", "n1/home/keys/kek"].map(|file| town.path(file));
    assert_eq!(fs::read(&restored).expect("reads"), fs::read(of_voter).expect("reads"));
    assert_eq!(fs::metadata(&restored).expect("there").permissions().mode() & 0o777, 0o600);
    assert!(town.run_expecting_failure("founder", &restore).contains("never overwritten"), "it may be the only one");
}

#[test]
fn two_machines_do_not_get_one_name_and_authorities_lie_under_a_passphrase() {
    let town = Town::new();
    let requests = [
        town.create_node_request("n1", "127.0.1.1", &["video.example.org"]),
        town.create_node_request("n2", "127.0.1.2", &["VIDEO.example.org"]),
    ];
    let [wang, chen] = ["wang", "chen"].map(|name| town.create_identity_request(name).0);
    let words = ["cluster", "create", "--scheme", "1+1", "--profile", PROFILE, "--security", &wang, "--ops", &chen];
    let told = town.run_expecting_failure("founder", &[&words[..], &requests.each_ref().map(String::as_str)].concat());
    assert!(told.contains("both have the name VIDEO.example.org"), "{told}");

    town.run_for_json("founder", &["pki", "create-authorities", "--to", "authorities"]);
    for kind in ["client-ca", "peer-ca"] {
        let key = fs::read_to_string(town.path(&format!("founder/authorities/{kind}.key"))).expect("reads");
        assert!(key.contains("ENCRYPTED PRIVATE KEY"), "{kind}");
    }
    town.run_for_json("founder", &["pki", "issue-client", "wang", "--authorities", "authorities", "--to", "new"]);
}

#[test]
fn a_node_gets_new_keys_from_two_people_and_the_old_ones_open_nothing() {
    let cluster = Cluster::start_new(BINARY, Shape { nodes: 2, districts: 2, scheme: "1+1", ..Shape::default() });
    let file = |name: &str| cluster.file_path(name).display().to_string();
    let (home, request) = (file("nodes/n2"), file("nodes/n2/next/node.request"));
    let old = read(&cluster.file_path("nodes/n2/tls/peer.pem"));
    let drawn = cluster.run_for_json(&["node", "new-keys", "--home", &home]);
    assert_eq!(
        cluster.run_for_json(&["node", "new-keys", "--home", &home]),
        drawn,
        "said again, it is the same request"
    );
    let told = cluster.run_expecting_failure(3, &["cluster", "admit", &request, "--keys-of", "n1"]);
    assert!(told.contains("node n1 votes, and receipts name its key"), "{told}");
    let proposed = cluster.run_for_json(&["cluster", "admit", &request, "--keys-of", "n2"]);
    assert_eq!((&proposed["node"], &proposed["fingerprint"]), (&"n2".into(), &drawn["fingerprint"]));

    std::os::unix::fs::symlink("pki", cluster.file_path("authorities")).expect("links");
    let admission = file("n2.admission");
    let compared = drawn["fingerprint"].as_str().expect("digits");
    let write =
        ["cluster", "admission", "write", &request, "--node", "n2", "--from", &cluster.dir(), "--to", &admission];
    cluster.run_expecting_success(&[&write[..], &["--fingerprint", compared]].concat());
    cluster.run_dev_verb_on_nodes("stop", &["n2"]);
    cluster.run_expecting_success(&["node", "join", &admission, "--to", &home]);
    assert!(!Path::new(&request).exists(), "there is no second copy of the keys");
    let new = read(&cluster.file_path("nodes/n2/tls/peer.pem"));
    let key = |pem: &str| parse_facts(pem.as_bytes()).expect("a certificate").key_hash;
    assert_ne!(key(&new), key(&old));

    let record = proposed["proposal"].to_string();
    cluster.run_expecting_success(&["--as", "security", "cluster", "admission", "approve", &record]);
    cluster.run_dev_verb_on_nodes("start", &["n2"]);
    let status = cluster.status();
    assert_eq!(status["nodes"][1]["state"], "healthy", "{status:#}");
    let (_, item) = cluster.ingest_bytes("afterwards", b"taken by both");
    assert!(item["item"].is_string(), "its disk takes shards: {item:#}");
}

#[expect(clippy::disallowed_methods, reason = "there is nobody to inject a clock here")]
fn now() -> UnixMillis {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("after 1970");
    UnixMillis(i64::try_from(since.as_millis()).expect("a near time"))
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Even of a cluster that was off for longer than its certificates were good.
#[test]
fn nobody_has_to_remember_certificates_and_only_the_registered_are_let_in() {
    let cluster = Cluster::start_new(BINARY, Shape { nodes: 2, districts: 2, scheme: "1+1", ..Shape::default() });
    let clients =
        Authority::load(&read(&cluster.file_path("pki/client-ca.pem")), &read(&cluster.file_path("pki/client-ca.key")));
    let clients = clients.expect("an authority");
    cluster.run_expecting_success(&["dev", "down", "--dir", &cluster.dir()]);
    let shown = ["n1", "n2"].map(|node| cluster.file_path(&format!("nodes/{node}/tls/server.pem")));
    let ended = Validity { not_before: now().plus_ms(-100 * DAY_MS), not_after: now().plus_ms(-DAY_MS) };
    let before = shown.each_ref().map(|path| {
        let old = clients.renew_certificate(&read(path), ended).expect("issued");
        write_certificate(path, &old).expect("writes");
        parse_facts(old.as_bytes()).expect("a certificate")
    });
    // n1 votes and n2 does not. Clients take neither before it has a new one.
    cluster.start_nodes_until_healthy();
    for (path, before) in shown.iter().zip(before) {
        let renewed = parse_facts(read(path).as_bytes()).expect("a certificate");
        assert_eq!(renewed.subject, before.subject);
        assert_ne!(renewed.key_hash, before.key_hash, "whoever has the old key cannot go on with it");
        assert!(renewed.not_after > now().plus_ms(80 * DAY_MS), "good until {}", renewed.not_after);
    }
    let records = cluster.run_for_json(&["ledger", "records", "--limit", "1000"]);
    let renewed = records.as_array().expect("records").iter().filter(|record| record["act"] == "certificate.renew");
    assert_eq!(renewed.count(), 2, "each with its record");

    // People's last as long as the authority that signed them: the register says who is let in.
    let legal = parse_facts(read(&cluster.file_path("identities/legal.pem")).as_bytes()).expect("a certificate");
    assert!(legal.not_after > now().plus_ms(19 * 365 * DAY_MS), "good until {}", legal.not_after);
    let list = |who: &str| cluster.run_expecting_failure(3, &["--as", who, "item", "list"]);
    cluster.run_expecting_success(&["--as", "legal", "item", "list"]);
    cluster.run_expecting_success(&["principal", "revoke", "legal", "--reason", "a test"]);
    assert!(list("legal").contains("PRINCIPAL_REVOKED"));
    let [authorities, identities] = ["pki", "identities"].map(|folder| cluster.file_path(folder).display().to_string());
    cluster.run_expecting_success(&[
        "pki",
        "issue-client",
        "stranger",
        "--authorities",
        &authorities,
        "--to",
        &identities,
    ]);
    assert!(list("stranger").contains("UNKNOWN_PRINCIPAL"));
}

#[test]
fn a_voter_with_another_key_encryption_key_does_not_start() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    cluster.run_dev_verb_on_nodes("stop", &["n3"]);
    fs::write(cluster.file_path("nodes/n3/keys/kek"), "ab".repeat(32)).expect("writes");
    let config = cluster.file_path("nodes/n3/node.toml");
    let ended = Command::new("timeout").args(["60", BINARY, "node", "run", "--config"]).arg(config).output();
    let said = String::from_utf8(ended.expect("runs").stderr).expect("text");
    assert!(said.contains("keys/kek is not the key-encryption key of this cluster"), "{said}");
}
