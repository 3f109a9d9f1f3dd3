//! A cluster disposes, removes a secret, drains disks and removes a node in a seeded order, and is then restored from a
//! backup that knows none of it. No disk is ever wiped, so the segment files show what each one really holds.

use std::fs;

use strongroom_testkit::{Cluster, Random, Shape, wait_for};

use crate::BINARY;
use crate::coming_back::Machines;
use crate::losses::disasters::{ALL, adopt_what_moved, wipe_and_restore_backup_on};
use crate::losses::media::{
    execute_state_secret_removal, kill_and_remove, named_media, nodes_holding_film, run_expecting_success,
    sign_and_write_certificate,
};
use crate::losses::{EXECUTE, Film, age_and_approve_disposal, declare_lost, listed_lost_items, path_string};

#[derive(Clone, Copy, Debug)]
enum Step {
    Dispose,
    RemoveSecret,
    Drain,
    RemoveNode,
}

struct Round {
    cluster: Cluster,
    due: Film,
    secret: Film,
    kept: Vec<Film>,
    /// The nodes on which the items that go were first placed.
    first_holders: Vec<String>,
    drained: Vec<String>,
    removed: Option<String>,
}

#[expect(clippy::print_stderr, reason = "a failure is understood from the order of its steps")]
pub(super) fn play_round(seed: u64) {
    let [has_archive, has_storage_nodes, removes_node] = [1, 2, 4].map(|bit| seed & bit != 0);
    let mut random = Random::new(seed);
    let mut round = Round::begin(&mut random, has_storage_nodes);
    if has_archive {
        round.fill_archive();
    }
    round.cluster.run_expecting_success(&[
        "backup",
        "write",
        &path_string(&round.cluster.scratch_path("stick/backup")),
    ]);
    age_and_approve_disposal(&round.cluster, &[&round.due]);

    let mut steps = vec![Step::Dispose, Step::RemoveSecret, Step::Drain];
    steps.extend(removes_node.then_some(Step::RemoveNode));
    while !steps.is_empty() {
        let step = steps.remove(random.next_index(steps.len()));
        eprintln!("seed {seed}: {step:?}");
        round.take_step(step);
    }
    round.restore();
}

impl Round {
    fn begin(random: &mut Random, has_storage_nodes: bool) -> Self {
        let shape = Shape { scheme: "2+1", storage_nodes: if has_storage_nodes { 2 } else { 0 }, ..Shape::default() };
        let cluster = Cluster::start_new(BINARY, shape);
        let film = |name| Film::ingest(&cluster, name, *random.choose(&[900, 40_000, 5_000_000]));
        let [due, secret, first, second] = ["due", "secret", "first", "second"].map(film);
        cluster.wait_until_repaired();
        let first_holders = [nodes_holding_film(&cluster, &secret), nodes_holding_film(&cluster, &due)].concat();
        Self { cluster, due, secret, kept: vec![first, second], first_holders, drained: Vec::new(), removed: None }
    }

    fn fill_archive(&self) {
        let (cluster, place) = (&self.cluster, path_string(&self.cluster.scratch_path("archive")));
        fs::create_dir(&place).expect("a folder");
        let add = ["archive", "add", "nas", &place, "--every", "3s", "--key-lock", "30m", "--reason", "r"];
        let record = cluster.run_for_json(&[&add[..], &["--node", "n1", "--node", "n2", "--node", "n3"]].concat());
        cluster.run_expecting_success(&["archive", "approve", &record["record"].to_string()]);
        wait_for("the archive", || cluster.run_for_json(&["archive", "status"])["archives"][0]["archived"] == 4);
    }

    fn take_step(&mut self, step: Step) {
        match step {
            Step::Dispose => {
                self.cluster.run_expecting_success(&EXECUTE);
                self.check_certificate("DSP-1", &self.due);
            }
            Step::RemoveSecret => {
                let number = execute_state_secret_removal(&self.cluster, &self.secret);
                // The station's copy, and the backup.
                for copy in 0..2 {
                    run_expecting_success(
                        &self.cluster,
                        &format!("--as custodian secret copies {number} --destroyed {copy} --note n"),
                    );
                }
                self.check_certificate(&number, &self.secret);
            }
            Step::Drain => self.drain_first_holders(),
            Step::RemoveNode => self.remove_node(),
        }
    }

    /// Whether the node and the other one of its district both serve, so that one of them can be emptied.
    fn is_district_of_node_intact(&self, node: &str) -> bool {
        let district = |node: &str| ALL.iter().position(|it| *it == node).expect("a node") % 3;
        self.drained.iter().chain(&self.removed).all(|other| district(other) != district(node))
    }

    fn drain_first_holders(&mut self) {
        for node in self.first_holders.clone() {
            if self.is_district_of_node_intact(&node) {
                run_expecting_success(&self.cluster, &format!("cluster drain {node} --reason r"));
                self.drained.push(node);
            }
        }
        let is_drained =
            |film: &Film| nodes_holding_film(&self.cluster, film).iter().all(|node| !self.drained.contains(node));
        wait_for("the drain", || self.kept.iter().all(is_drained));
    }

    /// Takes a node without a vote, and if possible one that holds what is to be erased.
    fn remove_node(&mut self) {
        let can_go = |node: &&str| self.is_district_of_node_intact(node) || self.drained.iter().any(|it| it == node);
        let holds = |node: &&str| self.first_holders.iter().any(|it| it == node);
        let Some(node) = ALL[3..].iter().copied().filter(can_go).max_by_key(holds) else { return };
        kill_and_remove(&self.cluster, node);
        if self.cluster.status()["unaccounted_media"].as_array().is_some_and(|media| !media.is_empty()) {
            for person in ["legal", "head"] {
                run_expecting_success(
                    &self.cluster,
                    &format!("--as {person} disposal close-lost --node {node} --reason r"),
                );
            }
        }
        self.removed = Some(node.to_owned());
    }

    fn check_certificate(&self, number: &str, film: &Film) {
        let named = named_media(&self.cluster, &sign_and_write_certificate(&self.cluster, number));
        for node in nodes_holding_film(&self.cluster, film) {
            let is_named = named.iter().any(|[named, fate]| *named == node && fate == "unknown");
            assert!(is_named, "{number} is silent of {node}, which still holds the item: {named:?}");
        }
        assert!(named.iter().all(|[node, _]| Some(node) == self.removed.as_ref()), "{number}: {named:?}");
    }

    fn restore(&self) {
        let (cluster, machines) = (&self.cluster, Machines::set_up(&self.cluster));
        let left: Vec<_> = ALL.into_iter().filter(|node| Some(*node) != self.removed.as_deref()).collect();
        wipe_and_restore_backup_on(cluster, &machines, &left);
        self.removed.iter().for_each(|node| declare_lost(cluster, node));
        adopt_what_moved(cluster);
        run_expecting_success(cluster, "cluster scrub start --reason r");
        for film in &self.kept {
            wait_for("the footage that was kept", || film.is_readable(cluster));
        }
        for film in [&self.due, &self.secret] {
            assert!(!film.is_readable(cluster), "an erased item came out");
            assert_eq!(cluster.run_for_json(&["item", "show", &film.item])["quarantined"], true);
            assert!(
                nodes_holding_film(cluster, film).iter().all(|node| Some(node) == self.removed.as_ref()),
                "it is stored again"
            );
        }
        assert_eq!(listed_lost_items(cluster, &[]), [""; 0], "an erased item counts as lost evidence");
    }
}
