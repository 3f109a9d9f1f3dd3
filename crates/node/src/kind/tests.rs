//! A change of kind, also where a crash breaks it off.

use strongroom_custody::organisation::genesis::CreateCluster;
use tempfile::TempDir;

use super::*;
use crate::jobs::testing;

const CONFIG: &str = r#"
node-id = 2
data-dir = "data"
genesis = "genesis.cbor"
listen = { client = "127.0.0.1:1", peer = "127.0.0.1:2" }
tls = { client-ca = "a", server-certificate = "b", server-key = "c", peer-ca = "d", peer-certificate = "e", peer-key = "f" }
keys = { cosigner = "g", clock = "keys/clock", key-encryption-key = "keys/kek", log = "keys/log", guard = "keys/guard" }
"#;
/// In the order in which they go.
const GOING: [&str; 7] = [
    "data/meta/raft-log/db",
    "data/meta/state/CURRENT",
    "keys/guard",
    "data/restore.cbor",
    "keys/kek-0011",
    "keys/kek",
    "keys/log",
];
const STAYING: [&str; 2] = ["keys/clock", "disk0/segments/1.seg"];

fn genesis_with_profile() -> Genesis {
    let genesis = testing::sample_genesis(3);
    Genesis { create: CreateCluster { profiles: vec!["the agency".to_owned()], ..genesis.create }, ..genesis }
}

struct FormerVoter(TempDir);

impl FormerVoter {
    fn new() -> Self {
        let home = Self(tempfile::tempdir().expect("a folder"));
        GOING.iter().chain(&STAYING).for_each(|name| home.write_home_file(name, b"bytes"));
        home.write_home_file("node.toml", CONFIG.as_bytes());
        home.write_home_file("genesis.cbor", &genesis_with_profile().to_bytes());
        home
    }

    fn path_in_home(&self, name: &str) -> PathBuf {
        self.0.path().join("home").join(name)
    }

    fn write_home_file(&self, name: &str, bytes: &[u8]) {
        fs::create_dir_all(self.path_in_home(name).parent().expect("a parent")).expect("creates");
        fs::write(self.path_in_home(name), bytes).expect("writes");
    }

    fn load_config(&self) -> Config {
        Config::load(&self.path_in_home("node.toml")).expect("a configuration")
    }

    fn mark_as_shedding(&self) {
        write_kind_and_roster(&self.load_config(), NodeKind::Shedding, Roster::default()).expect("writes");
    }

    fn start_and_shed_if_storage(&self) -> bool {
        let is_storage = is_storage_node(&self.load_config()).expect("reads");
        if is_storage {
            convert_to_storage_node(&self.load_config()).expect("sheds");
        }
        is_storage
    }
}

#[test]
fn a_start_finishes_the_shedding_that_a_crash_broke_off() {
    for gone in 0..=GOING.len() {
        let home = FormerVoter::new();
        assert!(!home.start_and_shed_if_storage());
        home.mark_as_shedding();
        GOING[..gone].iter().for_each(|name| fs::remove_file(home.path_in_home(name)).expect("was there"));
        assert!(home.start_and_shed_if_storage());
        assert!(!GOING.iter().any(|name| home.path_in_home(name).exists()), "after {gone} files");
        assert!(STAYING.iter().all(|name| home.path_in_home(name).exists()));
        assert_eq!(
            (home.load_config().keys.voter, leftover_key_and_metadata_paths(&home.load_config()).expect("lists")),
            (None, Vec::new())
        );
    }
}

#[test]
fn only_the_clusters_whole_genesis_file_makes_a_catalogue_node_again() {
    let home = FormerVoter::new();
    home.mark_as_shedding();
    assert!(home.start_and_shed_if_storage());
    let short = fs::read(home.path_in_home("genesis.cbor")).expect("reads");
    let kept = Genesis::from_bytes_maybe_nameless(&short).expect("a genesis");
    assert_eq!((kept.digest(), kept.create.profiles.len()), (genesis_with_profile().digest(), 0));
    for wrong in [short, testing::sample_genesis(3).to_bytes(), Vec::new()] {
        assert!(become_catalogue_node(&home.load_config(), &wrong).is_err() && home.start_and_shed_if_storage());
    }
    become_catalogue_node(&home.load_config(), &genesis_with_profile().to_bytes()).expect("takes");
    assert!(!home.start_and_shed_if_storage());
    assert_eq!(fs::read(home.path_in_home("genesis.cbor")).expect("reads"), genesis_with_profile().to_bytes());
    assert!(
        !crate::home::own_node_row(&home.load_config(), &genesis_with_profile(), None).expect("a row").voter,
        "it starts without a voter's keys"
    );
}

#[test]
fn what_may_be_needed_elsewhere_is_reported_and_not_deleted() {
    let home = FormerVoter::new();
    let left = ["data/meta-before-restore", "../kek"];
    home.write_home_file("data/meta-before-restore/state/CURRENT", b"newer records");
    home.write_home_file("../kek", b"shared");
    home.write_home_file("node.toml", CONFIG.replace("keys/kek", "../kek").as_bytes());
    home.mark_as_shedding();
    assert!(home.start_and_shed_if_storage());
    assert_eq!(
        leftover_key_and_metadata_paths(&home.load_config()).expect("lists"),
        left.map(|name| home.path_in_home(name).display().to_string())
    );

    home.write_home_file(GOING[1], b"metadata that a restore has put here");
    assert!(!home.start_and_shed_if_storage() && home.path_in_home(GOING[1]).exists());
}

#[test]
fn a_voter_that_joined_as_a_storage_node_keeps_its_keys_when_its_data_folder_is_lost() {
    let home = FormerVoter::new();
    let mut first = genesis_with_profile();
    first.nodes[1].kind = NodeKind::Storage;
    home.write_home_file("genesis.cbor", &first.to_bytes());
    fs::remove_dir_all(home.path_in_home("data")).expect("was there");
    assert!(!home.start_and_shed_if_storage() && home.path_in_home("keys/kek").exists());

    home.write_home_file(
        "node.toml",
        CONFIG.replace(r#"key-encryption-key = "keys/kek", log = "keys/log", "#, "").as_bytes(),
    );
    assert!(home.start_and_shed_if_storage(), "without a voter's keys it starts as what it joined as");
}

#[test]
fn a_founding_voter_that_was_a_storage_node_needs_no_voters_keys_when_its_data_folder_is_lost() {
    for has_catalogue_again in [false, true] {
        let home = FormerVoter::new();
        let votes =
            || crate::home::own_node_row(&home.load_config(), &genesis_with_profile(), None).expect("a row").voter;
        mark_former_storage(&home.load_config());
        assert!(votes(), "it has never been one");
        home.mark_as_shedding();
        mark_former_storage(&home.load_config());
        assert!(home.start_and_shed_if_storage());
        if has_catalogue_again {
            become_catalogue_node(&home.load_config(), &genesis_with_profile().to_bytes()).expect("takes");
        }
        fs::remove_dir_all(home.path_in_home("data")).expect("was there");
        assert!(!votes());
        assert_eq!(home.start_and_shed_if_storage(), !has_catalogue_again);
    }
}

#[test]
fn a_restore_has_a_storage_node_forget_the_voters_of_the_lost_history() {
    let home = FormerVoter::new();
    write_kind_and_roster(&home.load_config(), NodeKind::Shedding, Roster { changes: 2, ..Roster::default() })
        .expect("writes");
    assert_eq!(convert_to_storage_node(&home.load_config()).expect("sheds").changes, 2);
    crate::offline::forget_peers(&home.load_config()).expect("forgets");
    assert!(home.start_and_shed_if_storage());
    assert_eq!(convert_to_storage_node(&home.load_config()).expect("sheds"), Roster::default());
}

#[test]
fn the_stored_bytes_are_fixed() {
    let roster = Roster { aside: [strongroom_types::NodeId(7)].into(), changes: 1, ..Roster::default() };
    assert_eq!(hex::encode(encode(&KindFile { kind: NodeKind::Storage, roster })), "82028380810701");
}
