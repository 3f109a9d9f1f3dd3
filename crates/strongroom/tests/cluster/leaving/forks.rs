//! What the verifiers say at each turn of the story in `witnesses`, whose cluster is rolled back, forks and is restored.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use sha2::{Digest as _, Sha256};
use strongroom_testkit::Cluster;

use crate::console::chromium::Chromium;
use crate::leaving::fixture::run_for_json;
use crate::leaving::page::drop_bag_and_assert_state;
use crate::leaving::verifying::{assert_exits_saying, run_expecting_exit_code, verify_command};

const WITNESSED: &str = "out/REQ-2";

/// `early` is from before the witness, and so under another policy.
pub(crate) fn the_witness_has_the_ledger_of_the_packages(cluster: &Cluster, early: &Path) {
    fs::copy(cluster.scratch_path("first/checkpoint"), cluster.scratch_path("kept.checkpoint")).expect("copies");
    fs::copy(cluster.file_path("policy.tlog-policy"), cluster.scratch_path("kept.policy")).expect("copies");
    assert_exits_saying(
        0,
        &mut with_requested_proof_options(
            cluster,
            verify_against_witness_command(cluster, &cluster.scratch_path(WITNESSED)),
        ),
        "is of the same ledger",
    );
    let (mut command, policy) =
        (verify_against_witness_command(cluster, early), early.join("proofs/cluster.tlog-policy"));
    command.args(["--fingerprint", &hex::encode(Sha256::digest(fs::read(policy).expect("reads")))]);
    assert_exits_saying(0, &mut with_requested_proof_options(cluster, command), "is of the same ledger");
}

pub(crate) fn a_package_after_a_rollback_is_refused(cluster: &Cluster, item: &str) {
    assert_exits_saying(
        1,
        &mut verify_against_witness_command(cluster, &make_package(cluster, item, "rolled-back")),
        "were rolled back",
    );
}

pub(crate) fn a_package_after_a_fork_is_refused(cluster: &Cluster, item: &str) {
    let command = verify_against_witness_command(cluster, &make_package(cluster, item, "forked"));
    assert_exits_saying(1, &mut with_requested_proof_options(cluster, command), "the cluster has forked");
}

/// The first policy leads to one with a witness. Only the program follows it through a restore.
pub(crate) fn the_page_follows_changes_of_the_policy(cluster: &Cluster, item: &str, witness: &str) {
    let (witnessed, restored) = (cluster.scratch_path(WITNESSED), make_package(cluster, item, "restored"));
    let proof = fs::read(witnessed.join("proofs/package.json")).expect("reads");
    let proof: serde_json::Value = serde_json::from_slice(&proof).expect("JSON");
    let first = hex::encode(Sha256::digest(proof["voter_changes"][0]["tlog_policy"].as_str().expect("a policy")));
    let chromium = Chromium::start();
    for (bag, verdict) in [(witnessed, "✓ 核验通过"), (restored, "指纹不符")] {
        assert_exits_saying(0, verify_command(&bag).args(["--fingerprint", &first]), "trusted under");
        drop_bag_and_assert_state(&chromium, &bag, "self-consistent");
        chromium.fill("#given", &first);
        chromium.wait_for_text_on_page(verdict);
        chromium.wait_for_text_on_page(&format!("{witness}+"));
    }
}

/// A new package, with which nothing is wrong as long as one sees no other checkpoint.
pub(crate) fn make_package(cluster: &Cluster, item: &str, folder: &str) -> PathBuf {
    let (request, to) = (cluster.submit_copy_request(item), cluster.scratch_path(folder));
    run_for_json(cluster, &format!("approver request approve {request}"));
    run_for_json(cluster, &format!("archivist package make {request} --no-forms --to {}", to.display()));
    assert_exits_saying(0, &mut verify_command(&to), "beside a package were not checked");
    to.join(request)
}

fn verify_against_witness_command(cluster: &Cluster, bag: &Path) -> Command {
    let mut command = verify_command(bag);
    command.args(["--policy", "kept.policy", "--checkpoint", "kept.checkpoint"]).current_dir(cluster.scratch_path(""));
    command
}

/// The same with the proofs that `verify` tells us to ask the auditor for.
fn with_requested_proof_options(cluster: &Cluster, mut command: Command) -> Command {
    for asked in run_expecting_exit_code(1, &mut command).split('`').filter_map(|part| part.strip_prefix("strongroom "))
    {
        let proof = cluster.run(&asked.split(' ').collect::<Vec<_>>()).stdout;
        fs::write(cluster.scratch_path(asked), proof).expect("writes");
        command.args(["--consistency", asked]);
    }
    command
}
