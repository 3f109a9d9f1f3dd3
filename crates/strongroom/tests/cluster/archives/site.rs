//! New machines that become the cluster, from its archive.

use std::fs;
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use std::process::{Child, Stdio};

use serde_json::Value;
use strongroom_testkit::{Cluster, reserve_three_consecutive_ports, wait_for};

use crate::coming_back::voters;
use crate::losses::path_string;

pub(crate) fn split_words(line: &str) -> Vec<&str> {
    line.split_whitespace().collect()
}

/// Its nodes end with the test.
pub(crate) struct Site<'a> {
    cluster: &'a Cluster,
    at: String,
    addresses: Vec<String>,
    nodes: Vec<String>,
    pub(super) running: Vec<Child>,
}

impl<'a> Site<'a> {
    pub(crate) fn new(cluster: &'a Cluster, numbers: RangeInclusive<u8>) -> Self {
        let at = path_string(&cluster.scratch_path("site"));
        let init = |number: u8| {
            let address = Ipv4Addr::new(127, 0, 42, number);
            let port = reserve_three_consecutive_ports(address.into());
            let place = format!("--district new{number} --address {address} --listen {address} --port {port}");
            cluster.run_expecting_success(&split_words(&format!(
                "node init {place} --to {at}/n{number} --disk {at}/n{number}/disk0"
            )));
            format!("{address}:{port}")
        };
        let nodes = numbers.clone().map(|number| format!("n{number}")).collect();
        let addresses = numbers.map(init).collect();
        fs::write(format!("{at}/passphrase"), "five words that nobody guesses").expect("writes");
        Self { cluster, at, addresses, nodes, running: Vec::new() }
    }

    pub(crate) fn restore_plan_command(&self, from: &str, to: &str) -> String {
        let at = &self.at;
        let [one, other] =
            [1, 3].map(|number| path_string(&self.cluster.file_path(&format!("recovery-shares/share-{number}.txt"))));
        let nodes =
            self.nodes.iter().map(|node| format!("--node {at}/{node}/node.request")).collect::<Vec<_>>().join(" ");
        format!(
            "archive restore {from} --share {one} --share {other} {nodes} --reason r --passphrase-file {at}/passphrase --to {at}/{to}"
        )
    }

    /// From here on, commands go to the new machines.
    pub(crate) fn restore_and_start_new_nodes(&mut self, plan: &Value) {
        let (cluster, at, folder) = (self.cluster, &self.at, plan["folder"].as_str().expect("a path"));
        for person in ["ops", "security"] {
            cluster.run_expecting_success(&split_words(&format!(
                "--as {person} cluster restore sign {folder}/restore.order"
            )));
        }
        for node in &self.nodes {
            let join = format!("node join {folder}/{node}.admission --no-start --to {at}/{node} --fingerprint");
            cluster.run_expecting_success(
                &[split_words(&join), vec![plan["fingerprint"].as_str().expect("digits")]].concat(),
            );
            cluster.run_expecting_success(&split_words(&format!(
                "node restore {folder}/restore.order --home {at}/{node}"
            )));
            let mut run = cluster.build_command(&split_words(&format!("node run --config {at}/{node}/node.toml")));
            self.running.push(run.stdout(Stdio::null()).spawn().expect("runs"));
        }
        fs::copy(cluster.file_path("context.toml"), cluster.file_path("old.toml")).expect("copies");
        let context = fs::read_to_string(cluster.write_context_for_addresses("new", &self.addresses)).expect("reads");
        fs::write(
            cluster.file_path("context.toml"),
            context.replace("pki/client-ca.pem", &format!("{folder}/client-ca.pem")),
        )
        .expect("writes");
        wait_for("three new voters", || voters(cluster) == self.nodes[..3]);
    }
}

impl Drop for Site<'_> {
    fn drop(&mut self) {
        for node in &mut self.running {
            let _ = (node.kill(), node.wait());
        }
    }
}
