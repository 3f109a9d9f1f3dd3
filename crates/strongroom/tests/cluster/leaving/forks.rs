//! What the verifiers say at each turn of the story in `witnesses`, whose cluster is rolled back, forks and is restored.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use sha2::{Digest as _, Sha256};
use strongroom_testkit::Cluster;

use crate::console::chromium::Chromium;
use crate::leaving::fixture::say;
use crate::leaving::page::drop_on_its_page;
use crate::leaving::verifying::{ends, says, verify};

const WITNESSED: &str = "out/REQ-2";

/// `early` is from before the witness, and so under another policy.
pub(crate) fn the_witness_has_the_ledger_of_the_packages(cluster: &Cluster, early: &Path) {
    fs::copy(cluster.path("first/checkpoint"), cluster.path("kept.checkpoint")).expect("copies");
    fs::copy(cluster.file("policy.tlog-policy"), cluster.path("kept.policy")).expect("copies");
    says(0, &mut with_proofs(cluster, against_the_witness(cluster, &cluster.path(WITNESSED))), "is of the same ledger");
    let (mut command, policy) = (against_the_witness(cluster, early), early.join("proofs/cluster.tlog-policy"));
    command.args(["--fingerprint", &hex::encode(Sha256::digest(fs::read(policy).expect("reads")))]);
    says(0, &mut with_proofs(cluster, command), "is of the same ledger");
}

pub(crate) fn a_package_after_a_rollback_is_refused(cluster: &Cluster, item: &str) {
    says(1, &mut against_the_witness(cluster, &package(cluster, item, "rolled-back")), "were rolled back");
}

pub(crate) fn a_package_after_a_fork_is_refused(cluster: &Cluster, item: &str) {
    let command = against_the_witness(cluster, &package(cluster, item, "forked"));
    says(1, &mut with_proofs(cluster, command), "the cluster has forked");
}

/// The first policy leads to one with a witness. Only the program follows it through a restore.
pub(crate) fn the_page_follows_changes_of_the_policy(cluster: &Cluster, item: &str, witness: &str) {
    let (witnessed, restored) = (cluster.path(WITNESSED), package(cluster, item, "restored"));
    let proof = fs::read(witnessed.join("proofs/package.json")).expect("reads");
    let proof: serde_json::Value = serde_json::from_slice(&proof).expect("JSON");
    let first = hex::encode(Sha256::digest(proof["voter_changes"][0]["tlog_policy"].as_str().expect("a policy")));
    let chromium = Chromium::start();
    for (bag, verdict) in [(witnessed, "✓ 核验通过"), (restored, "指纹不符")] {
        says(0, verify(&bag).args(["--fingerprint", &first]), "trusted under");
        drop_on_its_page(&chromium, &bag, "self-consistent");
        chromium.fill("#given", &first);
        chromium.says(verdict);
        chromium.says(&format!("{witness}+"));
    }
}

/// A new package, with which nothing is wrong as long as one sees no other checkpoint.
pub(crate) fn package(cluster: &Cluster, item: &str, folder: &str) -> PathBuf {
    let (request, to) = (cluster.submit(item), cluster.path(folder));
    say(cluster, &format!("approver request approve {request}"));
    say(cluster, &format!("archivist package make {request} --no-forms --to {}", to.display()));
    says(0, &mut verify(&to), "beside a package were not checked");
    to.join(request)
}

fn against_the_witness(cluster: &Cluster, bag: &Path) -> Command {
    let mut command = verify(bag);
    command.args(["--policy", "kept.policy", "--checkpoint", "kept.checkpoint"]).current_dir(cluster.path(""));
    command
}

/// The same with the proofs that `verify` tells us to ask the auditor for.
fn with_proofs(cluster: &Cluster, mut command: Command) -> Command {
    for asked in ends(1, &mut command).split('`').filter_map(|part| part.strip_prefix("strongroom ")) {
        let proof = cluster.run(&asked.split(' ').collect::<Vec<_>>()).stdout;
        fs::write(cluster.path(asked), proof).expect("writes");
        command.args(["--consistency", asked]);
    }
    command
}
