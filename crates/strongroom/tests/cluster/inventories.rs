//! `cluster deploy` and `cluster upgrade` compare whole versions. The machines are folders behind a stand-in for `ssh`,
//! and the packages hold a script; `tests/machines/deploy.sh` has real ones.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Command, Output};

use serde_json::{Value, json};
use strongroom_machine::rules;
use strongroom_testkit::dock::write_file_with_parents;
use strongroom_testkit::{Cluster, Shape};

use crate::BINARY;

const MACHINES: [&str; 3] = ["127.0.0.1", "127.0.0.2", "127.0.0.3"];
const EARLIER: [&str; 2] = ["0.1.0", "0.1.0 (commit f714812, data version 3, rules version 4)"];

/// Three machines whose services are down.
struct Town(Cluster);

impl Town {
    fn up() -> Self {
        let town = Self(Cluster::start_new(BINARY, Shape::three_nodes()));
        for (name, text) in [
            (
                "ssh",
                r#"while [ "$1" != -- ]; do shift; done; [ ! -e "$2/off" ] || exit 255
printf 'done\ndown\nDo not shut down'; PATH=$PWD/$2:$PATH exec sh -c "$3""#,
            ),
            ("sudo", r#"shift; for word; do shift; set -- "$@" "${word#/var/lib/}"; done; exec "$@""#),
            ("systemctl", r#"[ "$1" = restart ]"#),
            ("dpkg", "echo mock"),
            ("apt-get", "touch installed"),
        ] {
            write_shell_script(&town.0.scratch_path(&format!("bin/{name}")), text);
        }
        let nodes = (1..).zip(MACHINES).map(|(number, at)| format!("{{ address = '{at}', district = 'd{number}' }}"));
        let (root, nodes) = (env!("CARGO_MANIFEST_DIR"), nodes.collect::<Vec<_>>().join(", "));
        let inventory = format!(
            "name = 'city'\nprofiles = ['{root}/../../profiles/dev.toml']\ndisks = ['{}']\nnodes = [{nodes}]\n\
             people = [{{ name = 'chen', roles = ['ops'], local = true }}, \
             {{ name = 'wang', roles = ['security'], request = 'wang' }}, \
             {{ name = 'li', roles = ['security'], request = 'li' }}]\n",
            town.0.scratch_path("disk").display()
        );
        write_file_with_parents(&town.0.scratch_path("inventory.toml"), inventory.as_bytes());
        town
    }

    fn install_fake_binary(&self, machine: &str, version: &str) {
        write_shell_script(
            &self.0.scratch_path(&format!("{machine}/strongroom")),
            &format!("echo 'strongroom {version}'"),
        );
    }

    /// Runs `cluster upgrade` with a package of this version.
    fn upgrade(&self, version: &str, flags: &str) -> Output {
        self.build_deb_package(version);
        self.run(&format!("cluster upgrade inventory.toml s.deb {flags}"))
    }

    /// Writes `s.deb`.
    fn build_deb_package(&self, version: &str) {
        let line = format!("strongroom {version}");
        if EARLIER.contains(&version) {
            build_deb_package(&self.0.scratch_path(""), None, &format!("echo '{line}'"));
        } else {
            build_deb_package(&self.0.scratch_path(""), Some(&line), "exit 1");
        }
    }

    fn run(&self, line: &str) -> Output {
        let path = format!("{}:{}", self.0.scratch_path("bin").display(), std::env::var("PATH").expect("a path"));
        let mut command = self.0.build_command(&line.split(' ').collect::<Vec<_>>());
        command
            .env("PATH", path)
            .env("XDG_CONFIG_HOME", self.0.scratch_path("chen"))
            .current_dir(self.0.scratch_path(""));
        command.output().expect("runs")
    }
}

/// Writes `s.deb` into a folder, with this script as its program. The first releases' packages name no version.
pub(crate) fn build_deb_package(folder: &Path, version: Option<&str>, program: &str) {
    let mut control =
        "Package: strongroom\nVersion: 1\nArchitecture: mock\nMaintainer: none\nDescription: none\n".to_owned();
    control.extend(version.map(|version| format!("Strongroom-Version: {version}\n")));
    write_shell_script(&folder.join("tree/usr/bin/strongroom"), program);
    write_file_with_parents(&folder.join("tree/DEBIAN/control"), control.as_bytes());
    let built = Command::new("dpkg-deb").args(["--build", "tree", "s.deb"]).current_dir(folder).output();
    assert!(built.as_ref().is_ok_and(|built| built.status.success()), "{built:?}");
}

pub(crate) fn write_shell_script(path: &Path, text: &str) {
    write_file_with_parents(path, format!("#!/bin/sh\n{text}\n").as_bytes());
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).expect("makes it a program");
}

#[track_caller]
fn assert_failed_with(output: &Output, words: &str) {
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(1) && said.contains(words), "{words}: {said}");
}

#[test]
fn a_bundle_goes_to_bare_machines_and_only_if_it_is_whole_and_of_this_build() {
    let town = Town::up();
    let (number, commit) = (env!("CARGO_PKG_VERSION"), env!("STRONGROOM_COMMIT"));
    let own = format!("{number} (commit {commit}, data version 3, rules version {})", rules::CURRENT);
    let file = town.0.scratch_path("bundle/strongroom_1_mock.deb");
    let bundle = |version: &str| {
        town.build_deb_package(version);
        write_file_with_parents(&file, &fs::read(town.0.scratch_path("s.deb")).expect("reads"));
        let listed =
            Command::new("sha256sum").arg("strongroom_1_mock.deb").current_dir(town.0.scratch_path("bundle")).output();
        write_file_with_parents(&town.0.scratch_path("bundle/SHA256SUMS"), &listed.expect("runs").stdout);
    };
    // A developer's PATH may hold the program, which the bare machine must not find.
    let bare = r#"while [ "$1" != -- ]; do shift; done; PATH=$PWD/$2:$PWD/bin:/usr/bin:/bin exec sh -c "$3""#;
    write_shell_script(&town.0.scratch_path("bin/ssh"), bare);
    MACHINES[..2].iter().for_each(|machine| town.install_fake_binary(machine, &own));
    let deploy = |flags: &str| town.run(&format!("cluster deploy inventory.toml --to new --bundle bundle {flags}"));

    bundle("99.0.0");
    assert_failed_with(&deploy("--yes"), "the bundle has version 99.0.0");
    bundle(&own);
    let planned = deploy("--dry-run --output json");
    let plan: Value = serde_json::from_slice(&planned.stdout).unwrap_or_else(|_| panic!("{planned:?}"));
    assert_eq!(plan[0], json!({ "machine": MACHINES[2], "packages": ["strongroom_1_mock.deb"] }));
    let rest = &plan.as_array().expect("steps")[1..];
    let names: Vec<_> = rest.iter().map(|step| step["name"].as_str().expect("a name")).collect();
    assert_eq!(names, [&MACHINES[..], &["chen", "wang", "li"]].concat());
    assert!(rest.iter().all(|step| step["packages"] == json!([])) && !town.0.scratch_path("new").exists(), "{plan}");
    write_shell_script(&town.0.scratch_path(&format!("{}/dpkg", MACHINES[2])), "echo arm64");
    assert_failed_with(&deploy("--yes"), "strongroom*_arm64.deb");
    assert_failed_with(&town.run("cluster upgrade inventory.toml bundle --yes"), "strongroom*_arm64.deb");
    fs::remove_file(town.0.scratch_path(&format!("{}/dpkg", MACHINES[2]))).expect("removes");
    write_file_with_parents(&file, b"damaged on its way");
    assert_failed_with(&deploy("--yes"), "does not have the checksum");
    assert!(!town.0.scratch_path("installed").exists(), "nothing is installed from a refused bundle");

    // This `apt-get` installs no program, and the survey notices.
    bundle(&own);
    assert_failed_with(&deploy("--yes"), "strongroom is not installed");
    assert!(town.0.scratch_path("installed").exists());
}

#[test]
fn an_upgrade_restarts_a_node_that_the_cluster_knows_by_another_address() {
    let town = Town::up();
    let later = format!("99.0.0 (commit 1111111, data version 3, rules version {})", rules::CURRENT);
    town.install_fake_binary(MACHINES[1], &later.replace("99.", "98."));
    [0, 2]
        .iter()
        .for_each(|other| write_file_with_parents(&town.0.scratch_path(&format!("{}/off", MACHINES[*other])), b""));
    town.install_fake_binary("new", &later);
    write_shell_script(&town.0.scratch_path("bin/apt-get"), &format!("cp new/strongroom {}/", MACHINES[1]));
    write_shell_script(
        &town.0.scratch_path("bin/systemctl"),
        r#"[ "$1" != restart ] || touch restarted; [ -e restarted ]"#,
    );
    let marker = fs::read(town.0.file_path("nodes/n2/disk0/strongroom-disk.cbor")).expect("reads");
    write_file_with_parents(&town.0.scratch_path("disk/strongroom-disk.cbor"), &marker);
    // With another number it is a new node that has n2's disk.
    for (number, is_known) in [(9, false), (2, true)] {
        write_file_with_parents(
            &town.0.scratch_path("strongroom/node.toml"),
            format!("node-id = {number}\n").as_bytes(),
        );
        let done = town.upgrade(&later, "--yes");
        let said = String::from_utf8_lossy(&done.stderr);
        assert!(said.contains("left out") && said.contains("has not joined") != is_known, "{said}");
        assert_eq!(town.0.scratch_path("restarted").exists(), is_known);
    }
}

#[test]
fn another_build_is_not_deployed_to_and_one_with_earlier_rules_is_not_installed() {
    let town = Town::up();
    let build =
        |number, commit| format!("{number} (commit {commit}, data version 3, rules version {})", rules::CURRENT);
    let (number, commit) = (env!("CARGO_PKG_VERSION"), env!("STRONGROOM_COMMIT"));
    let (own, sibling, later) = (build(number, commit), build(number, "0000000"), build("99.0.0", "1111111"));
    let deploy = "cluster deploy inventory.toml --to new --dry-run";
    MACHINES.iter().for_each(|machine| town.install_fake_binary(machine, &own));
    let planned = town.run(deploy);
    assert!(planned.status.success(), "{planned:?}");
    for other in EARLIER.into_iter().chain([&*sibling]) {
        town.install_fake_binary(MACHINES[1], other);
        assert_failed_with(&town.run(deploy), &format!("it has version {other}, and this machine has {own}"));
    }

    for earlier in EARLIER {
        MACHINES.iter().for_each(|machine| town.install_fake_binary(machine, earlier));
        assert_failed_with(&town.upgrade(earlier, "--yes"), "no node would start");
    }
    town.install_fake_binary(MACHINES[0], &own);
    town.install_fake_binary(MACHINES[1], &sibling);
    town.install_fake_binary(MACHINES[2], &later);
    assert_failed_with(&town.upgrade("next", "--yes"), "s.deb is not a complete package");
    assert!(town.upgrade(&later, "--dry-run").status.success());
    let whole = fs::read(town.0.scratch_path("s.deb")).expect("reads");
    for cut in [&whole[..whole.len() - 40], b"no package"] {
        write_file_with_parents(&town.0.scratch_path("cut.deb"), cut);
        assert_failed_with(
            &town.run("cluster upgrade inventory.toml cut.deb --yes"),
            "cut.deb is not a complete package",
        );
    }
    write_shell_script(&town.0.scratch_path("bin/dpkg"), "echo another");
    assert_failed_with(&town.upgrade(&later, "--yes"), "that machine's processor");
    write_shell_script(&town.0.scratch_path("bin/dpkg"), "echo mock");
    assert!(!town.0.scratch_path("installed").exists(), "a refused package is not installed");
    let planned = town.upgrade(&own, "--dry-run --output json");
    let plan: Value = serde_json::from_slice(&planned.stdout).unwrap_or_else(|_| panic!("{planned:?}"));
    assert_eq!(plan["steps"][2], json!({ "machine": MACHINES[2], "from": later, "to": own }));
    assert!(String::from_utf8_lossy(&planned.stderr).contains("they can go back to it"), "{planned:?}");
    let chinese = String::from_utf8(town.upgrade(&later, "--dry-run --lang zh").stderr).expect("text");
    assert!([&*sibling, &*later, "现有版本"].iter().all(|words| chinese.contains(words)), "{chinese}");

    // The cluster has no node at the addresses of these two machines.
    write_file_with_parents(&town.0.scratch_path("127.0.0.1/off"), b"");
    let done = town.upgrade(&later, "--yes --output json");
    let said = String::from_utf8_lossy(&done.stderr);
    assert!(said.matches("has not joined").count() == 2, "{said}");
    assert_eq!(serde_json::from_slice::<Value>(&done.stdout).expect("JSON")["machines"], json!(MACHINES[1..]));
    fs::remove_file(town.0.scratch_path("installed")).expect("they got the package");
    fs::remove_file(town.0.scratch_path("127.0.0.1/off")).expect("removes");
    let newer = format!("99.0.0 (commit 2222222, data version 3, rules version {})", rules::CURRENT + 1);
    assert_failed_with(&town.upgrade(&newer, "--yes"), "has other rules than this program");

    write_file_with_parents(&town.0.scratch_path("127.0.0.2/off"), b"");
    let planned = town.upgrade(&later, "--dry-run --output json");
    assert_failed_with(&planned, "left out");
    assert_eq!(
        serde_json::from_slice::<Value>(&planned.stdout).expect("JSON")["machines"],
        json!([MACHINES[0], MACHINES[2]])
    );
    fs::remove_file(town.0.scratch_path("127.0.0.2/off")).expect("removes");

    // Whatever a login prints, a node that runs and cannot be spared stays as it is.
    write_shell_script(&town.0.scratch_path("bin/systemctl"), "true");
    assert_failed_with(&town.upgrade(&later, "--yes"), "was not restarted");
    assert!(!town.0.scratch_path("installed").exists());
    write_shell_script(&town.0.scratch_path("bin/systemctl"), r#"[ "$1" = restart ]"#);

    // This `apt-get` leaves the old program in place.
    assert_failed_with(&town.upgrade(&later, "--yes"), &format!("on {} does not print {later}", MACHINES[0]));
    assert!(town.0.scratch_path("installed").exists());

    town.0.run_dev_verb_on_nodes("kill", &["n1", "n2", "n3"]);
    assert!(town.upgrade(&own, "--dry-run").status.success(), "a cluster that is down can go back");
    assert_failed_with(&town.upgrade(EARLIER[1], "--dry-run"), "no node would start");
}
