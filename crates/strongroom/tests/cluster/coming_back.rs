//! Most voters of a real cluster are lost, or all of them, and it begins anew (rule C3). The commands are those of
//! `docs/operate/restore.md`, word for word: they are read from the page, and run on every machine that the page names.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::thread;
use std::time::Duration;

use serde_json::{Value, json};
use strongroom_testkit::{Cluster, Shape, damage, seeded_random_bytes, wait_for};

use crate::BINARY;
use crate::losses::{declare_lost, media::wait_for_disks_after_restore};

const PAGE: &str = include_str!("../../../../docs/operate/restore.md");

/// One step of a runbook: where it is to be done, and the commands.
pub(crate) struct Step {
    pub(crate) place: String,
    pub(crate) commands: String,
}

/// The steps under a heading of the page.
pub(crate) fn parse_runbook_steps(heading: &str) -> Vec<Step> {
    let start = PAGE.find(&format!("### {heading}\n")).expect("the heading is on the page");
    let section = &PAGE[start + 4..];
    let section = &section[..section.find("\n#").unwrap_or(section.len())];
    let mut steps = Vec::new();
    let mut place = String::new();
    let mut lines = section.lines();
    while let Some(line) = lines.next() {
        if let Some(bold) = line.strip_prefix("**") {
            place = bold.split("**").next().unwrap_or_default().trim_end_matches([':', '.']).to_owned();
        } else if line == "```sh" {
            let commands = lines.by_ref().take_while(|line| *line != "```").collect::<Vec<_>>().join("\n");
            steps.push(Step { place: place.clone(), commands });
        }
    }
    steps
}

/// The machines of a cluster, each with a shell in which `systemctl`, `sudo` and `hostname` are its own.
pub(crate) struct Machines<'a> {
    cluster: &'a Cluster,
    stick: PathBuf,
    programs: PathBuf,
}

impl<'a> Machines<'a> {
    pub(crate) fn set_up(cluster: &'a Cluster) -> Self {
        let (stick, programs) = (cluster.scratch_path("stick"), cluster.scratch_path("programs"));
        fs::create_dir_all(&stick).expect("a folder");
        fs::create_dir_all(cluster.scratch_path("safe")).expect("a folder");
        fs::create_dir_all(&programs).expect("a folder");
        let program = |name: &str, text: &str| {
            let path = programs.join(name);
            fs::write(&path, format!("#!/bin/sh\n{text}\n")).expect("writes");
            fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).expect("executable");
        };
        program("sudo", "[ \"$1\" = -u ] && shift 2\nexec \"$@\"");
        program("hostname", "echo \"$MACHINE\"");
        let binary = BINARY;
        program("strongroom", &format!("exec {binary} \"$@\""));
        // As systemd does it: the command returns, and the node goes on.
        program(
            "systemctl",
            &format!(
                "case $1 in\n stop) exec {binary} dev stop \"$MACHINE\" --dir \"$CLUSTER\" ;;\n start) cd \"$STRONGROOM_HOME\"\n \
                 NO_COLOR=1 setsid {binary} node run --config \"$STRONGROOM_HOME/node.toml\" >>node.log 2>&1 </dev/null &\n \
                 echo $! >pid ;;\nesac"
            ),
        );
        Self { cluster, stick, programs }
    }

    /// A shell on a machine, or at a person's desk.
    fn shell_command(&self, machine: &str, commands: &str) -> Command {
        let path = format!("{}:{}", self.programs.display(), std::env::var("PATH").expect("a path"));
        let mut shell = Command::new("sh");
        shell.args(["-eu", "-c", commands]).env("PATH", path).env("LANG", "C");
        shell.env("STICK", &self.stick).env("MACHINE", machine).env("CLUSTER", self.cluster.dir());
        shell.env("SAFE", self.cluster.scratch_path("safe"));
        shell.env("STRONGROOM_HOME", self.cluster.file_path(&format!("nodes/{machine}")));
        shell.env("STRONGROOM_CONTEXT", self.cluster.file_path("context.toml"));
        shell
    }

    fn run_shell(&self, machine: &str, commands: &str) -> Output {
        self.shell_command(machine, commands).output().expect("a shell")
    }

    pub(crate) fn run_expecting_success(&self, machine: &str, commands: &str) {
        let ran = self.run_shell(machine, commands);
        assert!(ran.status.success(), "{commands} on {machine}: {}", lossy_utf8(&ran.stderr));
    }

    /// Somebody who has one identity, as everybody has at their own desk.
    pub(crate) fn run_as_person(&self, person: &str, commands: &str) {
        let ran = self.try_run_as_person(person, commands);
        assert!(ran.status.success(), "{commands} as {person}: {}", lossy_utf8(&ran.stderr));
    }

    pub(crate) fn try_run_as_person(&self, person: &str, commands: &str) -> Output {
        let whole = fs::read_to_string(self.cluster.file_path("context.toml")).expect("reads");
        let (head, _) = whole.split_once("[identities.").expect("identities");
        let desk = self.cluster.scratch_path(&format!("desk-of-{person}"));
        fs::create_dir_all(&desk).expect("a folder");
        let folder = self.cluster.dir();
        let head =
            head.replace("\"pki/", &format!("\"{folder}/pki/")).replace("\"policy.", &format!("\"{folder}/policy."));
        let context = desk.join("context.toml");
        let own = format!("{folder}/identities/{person}");
        let own = format!("[identities.{person}]\ncertificate = \"{own}.pem\"\nkey = \"{own}.key\"\n");
        fs::write(&context, format!("default-identity = \"{person}\"\n{head}{own}")).expect("writes");
        self.shell_command("desk", commands).env("STRONGROOM_CONTEXT", &context).output().expect("a shell")
    }

    /// The command is killed again and again, each time a little later; then it is said again.
    fn run_after_repeated_kills(&self, machine: &str, command: &str) {
        for wait_ms in [1, 4, 10, 20, 35, 60, 100, 160] {
            let mut shell = self.shell_command(machine, &format!("exec {command}"));
            let mut running = shell.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("a shell");
            thread::sleep(Duration::from_millis(wait_ms));
            let _ = running.kill();
            running.wait().expect("its end");
        }
        self.run_expecting_success(machine, command);
    }
}

fn lossy_utf8(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// What `cluster status` says of a cluster that may just begin; nothing where no node answers yet.
fn try_cluster_status(cluster: &Cluster) -> Option<Value> {
    let ran = cluster.build_command(&["cluster", "status", "--output", "json"]).output().expect("runs");
    serde_json::from_slice(&ran.stdout).ok().filter(|_| ran.status.success())
}

fn raft_roles_by_node(cluster: &Cluster) -> BTreeMap<String, String> {
    let nodes = try_cluster_status(cluster).map(|status| status["nodes"].clone()).unwrap_or_default();
    let nodes = nodes.as_array().cloned().unwrap_or_default();
    let word = |node: &Value, name: &str| node[name].as_str().unwrap_or_default().to_owned();
    nodes.iter().map(|node| (word(node, "name"), word(node, "raft_role"))).collect()
}

pub(crate) fn voters(cluster: &Cluster) -> Vec<String> {
    let votes = |role: &String| ["leader", "voter"].contains(&role.as_str());
    raft_roles_by_node(cluster).into_iter().filter(|(_, role)| votes(role)).map(|(name, _)| name).collect()
}

/// Plays a runbook: `left` are the machines that are left, the first of them a voter where there is one.
pub(crate) fn play_runbook(machines: &Machines<'_>, heading: &str, left: &[&str]) {
    play_steps(machines, parse_runbook_steps(heading), left);
}

pub(crate) fn play_steps(machines: &Machines<'_>, steps: impl IntoIterator<Item = Step>, left: &[&str]) {
    for Step { place, commands } in steps {
        match place.as_str() {
            "1. On every machine that is left" => {
                left.iter().for_each(|machine| machines.run_expecting_success(machine, &commands))
            }
            "2. On the voter that is left" | "2. On any machine that is left" => {
                let ran = machines.run_shell(left[0], &commands);
                let said = lossy_utf8(&ran.stderr);
                // The page says what to do then.
                if let Some((before, _)) = said.split_once(" has newer metadata") {
                    let newest = before.rsplit(' ').next().expect("a node").to_owned();
                    machines.run_expecting_success(&newest, &commands);
                } else {
                    assert!(ran.status.success(), "{said}");
                }
            }
            "3. Two people, each where their key is" => {
                machines.run_as_person("ops", &commands);
                let early = machines.run_shell(left[0], "strongroom node restore \"$STICK/restore.order\"");
                assert!(
                    lossy_utf8(&early.stderr).contains("two people sign it"),
                    "one is not enough: {}",
                    lossy_utf8(&early.stderr)
                );
                machines.run_as_person("security", &commands);
            }
            "4. On every machine that is left" => {
                // The machine of the plan starts last: the others must not bring the old group back meanwhile.
                for machine in left[1..].iter().chain(&left[..1]) {
                    let (restore, start) = commands.split_once('\n').expect("two commands");
                    machines.run_after_repeated_kills(machine, restore);
                    machines.run_expecting_success(machine, start);
                }
            }
            "5. Anybody" => {
                wait_for("an answer", || machines.run_shell("desk", &commands).status.success());
            }
            "6. On a machine that comes back later" => {}
            "6. Two operators or security officers" => {
                let strays = || machines.cluster.run_for_json(&["cluster", "orphans"]);
                wait_for("a search of all disks", || strays()["waiting_nodes"] == json!([]));
                for person in ["ops", "security"] {
                    assert_ne!(strays()["slots"], json!([]), "before {person} has signed");
                    machines.run_as_person(person, &commands);
                }
                assert_eq!(strays()["slots"], json!([]));
            }
            other => panic!("the page has a step that this test does not know: {other}"),
        }
    }
}

/// Once the nodes that are `gone` are declared lost, footage from before can be copied out, receipts verify, and uploads go on.
fn declare_lost_and_assert_recovered(cluster: &Cluster, gone: &[&str], before: &(PathBuf, Value), content: &[u8]) {
    gone.iter().for_each(|node| declare_lost(cluster, node));
    wait_for_disks_after_restore(cluster);
    let (file, item) = before;
    cluster.run_expecting_success(&["verify", &file.display().to_string()]);
    let copied = cluster.request_approve_and_copy_out(item["item"].as_str().expect("an id"), "copied");
    assert_eq!(fs::read(copied).expect("reads"), content);
    let (after, _) = cluster.ingest_bytes("after", &seeded_random_bytes(5_000_000, 9));
    cluster.run_expecting_success(&["verify", &after.display().to_string()]);
    let policy = cluster.file_path("policy.tlog-policy").display().to_string();
    cluster.run_expecting_success(&["verify", &after.display().to_string(), "--policy", &policy]);
}

#[test]
fn c3_all_voters_but_one_are_gone_and_one_comes_back() {
    let cluster = Cluster::start_new(BINARY, Shape::default());
    let content = seeded_random_bytes(9_000_000, 1);
    let before = cluster.ingest_bytes("before", &content);
    cluster.run_dev_verb_on_nodes("kill", &["n2", "n3"]);
    let machines = Machines::set_up(&cluster);
    let left = ["n1", "n4", "n5", "n6"];
    play_runbook(&machines, "All voters but one are gone", &left);

    wait_for("three new voters", || voters(&cluster).len() == 3);
    let now = voters(&cluster);
    assert!(now.contains(&"n1".to_owned()) && !now.contains(&"n2".to_owned()), "{now:?}");
    declare_lost_and_assert_recovered(&cluster, &["n2", "n3"], &before, &content);

    // A former voter comes back with what it had then: it ends by itself, and says why.
    let (_, commands) = parse_runbook_steps("All voters but one are gone")
        .into_iter()
        .find(|step| step.place.starts_with("6."))
        .map(|step| (step.place, step.commands))
        .expect("the page says it");
    machines.run_expecting_success("n2", "systemctl start strongroom");
    let log = |node: &str| fs::read_to_string(cluster.file_path(&format!("nodes/{node}/node.log"))).expect("a log");
    wait_for("its end", || log("n2").contains("the cluster was restored without the vote of n2"));
    machines.run_expecting_success("n2", &commands);
    wait_for("a learner", || raft_roles_by_node(&cluster).get("n2").is_some_and(|role| role == "learner"));
    assert_eq!(voters(&cluster), now);
    let kept = fs::read_dir(cluster.file_path("nodes/n2/data")).expect("a folder");
    let is_kept = |name: &str| name.starts_with("meta-before-");
    assert!(kept.flatten().any(|entry| entry.file_name().to_str().is_some_and(is_kept)), "nothing is deleted");

    // The disk with the metadata of another one has died, and the guard still knows what it had promised.
    fs::remove_dir_all(cluster.file_path("nodes/n3/data/meta")).expect("removes");
    machines.run_expecting_success("n3", &commands);
    wait_for("another learner", || raft_roles_by_node(&cluster).get("n3").is_some_and(|role| role == "learner"));
}

#[test]
fn c3_a_node_that_has_missed_two_restores_and_holds_more_than_the_first_is_set_aside_and_catches_up() {
    let cluster = Cluster::start_new(BINARY, Shape { nodes: 4, scheme: "2+1", ..Shape::default() });
    let (machines, left) = (Machines::set_up(&cluster), ["n1", "n2", "n3"]);
    let restore = || crate::losses::disasters::wipe_and_restore_backup_on(&cluster, &machines, &left);
    machines.run_expecting_success("desk", "strongroom backup write \"$STICK/backup\"");
    let (_, lost) = cluster.ingest_bytes("lost", &seeded_random_bytes(3000, 1));
    let through = cluster.write_context_for_nodes(&["n4"]);
    let knows = |item: &Value| {
        let shown = ["item", "show", item["item"].as_str().expect("an id")];
        cluster.run_with_context(&through, &shown).status.success()
    };
    wait_for("n4 to have it", || knows(&lost));
    cluster.run_dev_verb_on_nodes("kill", &["n4"]);
    restore();
    let (_, later) = cluster.ingest_bytes("later", &seeded_random_bytes(3000, 2));
    machines.run_expecting_success("desk", "rm -r \"$STICK\"/*; strongroom backup write \"$STICK/backup\"");
    restore();

    let apply = "strongroom node restore \"$STICK/restore.order\"";
    let refused = machines.run_shell("n4", apply);
    assert!(
        !refused.status.success() && lossy_utf8(&refused.stderr).contains("missed an earlier restore"),
        "{refused:?}"
    );
    machines.run_expecting_success("n4", &format!("{apply} --set-aside; systemctl start strongroom"));
    wait_for_disks_after_restore(&cluster);
    wait_for("n4 to catch up", || knows(&later));
    assert!(!knows(&lost));
}

#[test]
fn c3_a_node_that_is_started_without_the_restore_order_answers_nothing_from_the_lost_history() {
    let cluster = Cluster::start_new(BINARY, Shape { nodes: 4, scheme: "2+1", ..Shape::default() });
    let machines = Machines::set_up(&cluster);
    machines.run_expecting_success("desk", "strongroom backup write \"$STICK/backup\"");
    // The lost log must be longer than the restored one gets, or a read would only time out.
    let mut lost = Value::Null;
    for seed in 0..40 {
        lost = cluster.ingest_bytes(&format!("lost-{seed}"), &seeded_random_bytes(100, seed)).1;
    }
    let through = cluster.write_context_for_nodes(&["n4"]);
    let show = ["item", "show", lost["item"].as_str().expect("an id")];
    wait_for("n4 to have it", || cluster.run_with_context(&through, &show).status.success());
    cluster.run_dev_verb_on_nodes("kill", &["n4"]);
    crate::losses::disasters::wipe_and_restore_backup_on(&cluster, &machines, &["n1", "n2", "n3"]);

    machines.run_shell("n4", "systemctl start strongroom");
    let shown = cluster.run_with_context(&through, &show);
    assert!(!shown.status.success(), "{}", lossy_utf8(&shown.stdout));
    let log = || fs::read_to_string(cluster.file_path("nodes/n4/node.log")).expect("a log");
    wait_for("its end", || log().contains("n4 holds entries that the restored cluster does not have: keep its"));

    let take_order = "strongroom node restore \"$STICK/restore.order\" --set-aside; systemctl start strongroom";
    machines.run_expecting_success("n4", take_order);
    wait_for_disks_after_restore(&cluster);
    let shown = cluster.run_with_context(&through, &show);
    assert!(lossy_utf8(&shown.stderr).contains("NOT_FOUND"), "{shown:?}");
}

#[test]
fn c3_all_voters_are_gone() {
    let shape = Shape { nodes: 7, scheme: "2+3", ..Shape::default() };
    let cluster = Cluster::start_new(BINARY, shape);
    let content = seeded_random_bytes(9_000_000, 1);
    let before = cluster.ingest_bytes("before", &content);
    let machines = Machines::set_up(&cluster);
    // The key from the safe; everything else of these machines has burnt.
    fs::copy(cluster.file_path("nodes/n1/keys/kek"), machines.cluster.scratch_path("safe/kek")).expect("copies");
    cluster.run_dev_verb_on_nodes("kill", &["n1", "n2", "n3"]);
    for lost in ["n1", "n2", "n3"] {
        empty_folder(&cluster.file_path(&format!("nodes/{lost}")));
    }
    let left = ["n4", "n5", "n6", "n7"];
    play_runbook(&machines, "All voters are gone", &left);
    wait_for("three new voters", || voters(&cluster).len() == 3);
    assert!(voters(&cluster).iter().all(|voter| left.contains(&voter.as_str())));
    declare_lost_and_assert_recovered(&cluster, &["n1", "n2", "n3"], &before, &content);
}

#[test]
fn c3_only_storage_nodes_are_left_and_three_of_them_take_the_backup() {
    let cluster = Cluster::start_new(BINARY, Shape { nodes: 7, storage_nodes: 4, scheme: "2+3", ..Shape::default() });
    let (content, machines) = (seeded_random_bytes(5_000_000, 1), Machines::set_up(&cluster));
    let before = cluster.ingest_bytes("before", &content);
    machines.run_expecting_success("desk", "strongroom backup write \"$STICK/backup\"");
    let nodes = cluster.status()["nodes"].clone();
    let mut context = fs::read_to_string(cluster.file_path("context.toml")).expect("reads");
    for lost in 0..3 {
        let [old, new] = [lost, lost + 3].map(|at| nodes[at]["address"].to_string());
        assert!(!context.contains(&new), "no client is told of a storage node");
        context = context.replace(&old, &new);
    }
    fs::write(cluster.file_path("context.toml"), context).expect("writes");
    delete_node_metadata(&machines, &["n1", "n2", "n3"]);

    let (left, mut steps) = (["n4", "n5", "n6", "n7"], parse_runbook_steps("All metadata is gone"));
    play_steps(&machines, steps.drain(..3), &left);
    let said = lossy_utf8(&machines.run_shell("n4", &steps[0].commands).stderr);
    assert!(said.contains("--genesis"), "{said}");
    steps[0].commands = steps[0].commands.replace("node restore", "node restore --genesis \"$CLUSTER/genesis.cbor\"");
    play_steps(&machines, steps.drain(..2), &left);
    wait_for("three new voters", || voters(&cluster) == left[..3]);
    wait_for("a steward for n7", || {
        try_cluster_status(&cluster).is_some_and(|status| status["nodes"][6]["steward"] == "n4")
    });
    assert!(
        ["meta", "meta-from-backup"].iter().all(|name| !cluster.file_path(&format!("nodes/n7/data/{name}")).exists())
    );
    declare_lost_and_assert_recovered(&cluster, &["n1", "n2", "n3"], &before, &content);
}

/// After the backup, footage comes in and a node is drained. Then the metadata of every machine is gone.
#[test]
fn c3_all_metadata_is_gone_and_a_backup_brings_it_back() {
    let cluster = Cluster::start_new(BINARY, Shape { scheme: "2+2", ..Shape::default() });
    let (content, machines) = (seeded_random_bytes(9_000_000, 1), Machines::set_up(&cluster));
    let before = cluster.ingest_bytes("before", &content);
    let item = before.1["item"].as_str().expect("an id");
    machines.run_after_repeated_kills("desk", "strongroom backup write \"$STICK/backup\"");
    let (later_file, later) = cluster.ingest_bytes("later", &seeded_random_bytes(5_000_000, 2));
    let drained = nodes_holding_shards(&cluster, item).into_iter().max().expect("a node");
    cluster.run_expecting_success(&["cluster", "drain", &drained, "--reason", "a test"]);
    wait_for("its release", || !nodes_holding_shards(&cluster, item).contains(&drained));

    let all = ["n1", "n2", "n3", "n4", "n5", "n6"];
    delete_node_metadata(&machines, &all);
    let said = cluster.run_expecting_failure(1, &["dev", "start", "n1", "--dir", &cluster.dir()]);
    assert!(said.contains("delete nothing yet") && said.contains("node load-backup"), "{said}");
    play_runbook(&machines, "All metadata is gone", &all);
    wait_for("three new voters", || voters(&cluster).len() == 3);
    declare_lost_and_assert_recovered(&cluster, &[], &before, &content);

    // The station still has what came later, and its receipt. The shards of it stay until two people decide.
    let receipt = || fs::read(later["receipt"].as_str().expect("a path")).expect("a receipt");
    let (old, again) = (receipt(), cluster.ingest(&later_file));
    assert_eq!((&again["already_ingested"], &again["lost_as"]), (&json!(false), &later["item"]));
    assert!(lossy_utf8(&receipt()).contains(again["item"].as_str().expect("an id")));
    let mut files = fs::read_dir(later_file.with_file_name(".")).expect("a folder").flatten().map(|entry| entry.path());
    let kept = files.find(|file| file.extension().is_some_and(|ending| ending == "lost")).expect("the old receipt");
    assert_eq!(fs::read(kept).expect("reads"), old);
    assert_eq!(cluster.ingest(&before.0)["item"], item);
    assert_eq!(cluster.run_for_json(&["cluster", "orphans"])["items"], json!([later["item"]]));
    let stray_shards = || nodes_holding_shards(&cluster, later["item"].as_str().expect("an id")).len();
    cluster.run_expecting_failure(
        3,
        &["--as", "legal", "cluster", "orphans", "dispose", "--reason", "disposal is frozen"],
    );
    for person in ["legal", "head"] {
        cluster.run_expecting_success(&["--as", person, "disposal", "resume", "--reason", "no hold is missing"]);
    }
    for person in ["legal", "head"] {
        assert_eq!(stray_shards(), 8);
        cluster.run_expecting_success(&["--as", person, "cluster", "orphans", "dispose", "--reason", "sent again"]);
    }
    wait_for("their erasure", || stray_shards() == 0);
    cluster.wait_until_repaired();
    cluster.run_dev_verb_on_nodes("stop", &all);
    machines.run_expecting_success("desk", "strongroom fsck \"$CLUSTER\"/nodes/*");
}

/// The backup is loaded on one machine alone. The second time, the disks believe voters that it does not know.
#[test]
fn c3_a_backup_from_before_the_present_voters_is_restored_only_where_somebody_says_so() {
    let cluster = Cluster::start_new(BINARY, Shape { nodes: 3, scheme: "2+1", ..Shape::default() });
    let (content, machines, all) = (seeded_random_bytes(1_000_000, 1), Machines::set_up(&cluster), ["n1", "n2", "n3"]);
    let before = cluster.ingest_bytes("before", &content);
    let [config, old, new] =
        ["node.toml", "old", "new"].map(|name| cluster.file_path(&format!("nodes/n3/{name}")).display().to_string());
    let swapped = cluster.run_for_json(&["node", "add-disk", &old, "--config", &config])["disk"].clone();
    wait_for("the second disk", || cluster.status().to_string().contains(&swapped.to_string()));
    // The cluster drains only a disk that it has registered.
    let drain = ["cluster", "drain", "n3", "--disk", swapped.as_str().expect("an id"), "--reason", "worn"];
    wait_for("its drain", || cluster.run(&drain).status.success());
    machines.run_expecting_success("desk", "strongroom backup write \"$STICK/backup\"");
    cluster.run_expecting_success(&["node", "remove-disk", &old, "--config", &config, "--failed"]);
    cluster.run_expecting_success(&["node", "add-disk", &new, "--config", &config]);
    let steps = parse_runbook_steps("All metadata is gone");
    let restore = "strongroom node restore \"$STICK/restore.order\"";
    for (is_second, first) in [(false, "n2"), (true, "n3")] {
        delete_node_metadata(&machines, &all);
        machines.run_expecting_success(first, &steps[0].commands);
        all.iter().for_each(|machine| {
            machines.run_expecting_success(machine, steps[0].commands.lines().last().expect("the survey"))
        });
        machines.run_expecting_success(first, &steps[1].commands);
        ["ops", "security"].iter().for_each(|person| machines.run_as_person(person, &steps[2].commands));
        for machine in all {
            let said = lossy_utf8(&machines.run_shell(machine, restore).stderr);
            assert_eq!(said.contains("knows of later voters"), is_second, "{said}");
            machines.run_expecting_success(
                machine,
                &format!("{restore} --set-aside; : >\"$STRONGROOM_HOME/node.log\"; systemctl start"),
            );
        }
        let log = |node: &str| fs::read_to_string(cluster.file_path(&format!("nodes/{node}/node.log"))).expect("a log");
        wait_for("disks that follow", || all.iter().all(|node| log(node).contains("a disk believes the voters after")));
    }
    let give_up = ["cluster", "lost", "n3", "--disk", swapped.as_str().expect("an id"), "--reason", "swapped"];
    wait_for("its silence", || cluster.run(&give_up).status.success());
    declare_lost_and_assert_recovered(&cluster, &[], &before, &content);
    assert!(cluster.status()["concerns"].to_string().contains("backup"));
    assert!(cluster.status()["concerns"].to_string().contains("only one node votes"));
    wait_for("a search of the disks that are there", || {
        let strays = cluster.run_for_json(&["cluster", "orphans"]);
        strays["waiting_nodes"] == json!([]) && strays["absent_disks"] == json!([swapped])
    });
}

/// The node of each shard of an item that is not erased.
fn nodes_holding_shards(cluster: &Cluster, item: &str) -> Vec<String> {
    let shards = damage::find_item_shards(cluster, item).into_iter();
    shards.filter(|shard| shard.read_payload().iter().any(|byte| *byte != 0)).map(|shard| shard.node).collect()
}

/// Keys and disks stay, and the key-encryption key is fetched from the safe.
pub(crate) fn delete_node_metadata(machines: &Machines<'_>, nodes: &[&str]) {
    fs::copy(machines.cluster.file_path("nodes/n1/keys/kek"), machines.cluster.scratch_path("safe/kek"))
        .expect("copies");
    machines.cluster.run_dev_verb_on_nodes("kill", nodes);
    for node in nodes {
        fs::remove_dir_all(machines.cluster.file_path(&format!("nodes/{node}/data"))).expect("removes");
    }
}

fn empty_folder(folder: &Path) {
    fs::remove_dir_all(folder).expect("removes");
    // `dev down` looks for the processes of all nodes.
    fs::create_dir_all(folder).expect("a folder");
}
