//! A cluster with its real certificates, whose clocks can be set and whose lines can be cut.

use std::cell::Cell;
use std::fs;
use std::process::{Command, Output};

use serde_json::{Value, json};
use strongroom_net::tls::TlsTime;
use strongroom_testkit::{Cluster, Network, Shape, clocks, seeded_random_bytes, wait_for};
use strongroom_types::UnixMillis;

use crate::BINARY;
use crate::archives::site::split_words;
use crate::console::visitor::Visitor;

pub(super) const NODES: [&str; 3] = ["n1", "n2", "n3"];
/// A clock within five seconds counts as right, and cosignatures have whole seconds.
const SLACK_MS: i64 = 8000;

pub(super) struct Town {
    pub(super) cluster: Cluster,
    pub(super) network: Network,
    nodes: Vec<Value>,
    ingested: Cell<u64>,
}

impl Town {
    pub(super) fn up() -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let environment = clocks::prepare_faketime_environment(&folder.path().join("boot"));
        let cluster =
            Cluster::start_in_folder(folder, BINARY, Shape { scheme: "2+1", ..Shape::three_nodes() }, environment);
        let network = Network::restart_cluster_behind_relays(&cluster);
        let nodes = cluster.run_for_json(&["dev", "status", "--dir", &cluster.dir()])["nodes"]
            .as_array()
            .expect("nodes")
            .clone();
        Self { cluster, network, nodes, ingested: Cell::new(0) }
    }

    pub(super) fn address(&self, node: &str, port: &str) -> String {
        self.nodes
            .iter()
            .find(|one| one["name"] == node)
            .and_then(|one| one[port].as_str())
            .expect("an address")
            .to_owned()
    }

    /// Runs a command that asks this node first.
    pub(super) fn run_through_node(&self, node: &str, line: &str) -> Output {
        let context = self.cluster.write_context_for_addresses(node, &[self.address(node, "client")]);
        let mut command = self.cluster.build_command(&split_words(line));
        command.env("STRONGROOM_CONTEXT", context).env("STRONGROOM_PATIENCE", "8s").output().expect("runs")
    }

    pub(super) fn status(&self, node: &str) -> Value {
        serde_json::from_slice(&self.run_through_node(node, "cluster status --output json").stdout).unwrap_or_default()
    }

    pub(super) fn fetch_metrics_port_page(&self, node: &str, path: &str) -> String {
        String::from_utf8_lossy(
            &Visitor::new(&format!("http://{}", self.address(node, "metrics")), None).get(path).body,
        )
        .into_owned()
    }

    pub(super) fn is_ready(&self, node: &str) -> bool {
        self.fetch_metrics_port_page(node, "/health/ready") == "ready\n"
    }

    #[track_caller]
    pub(super) fn wait_until_all_healthy(&self) {
        for node in NODES {
            wait_for("health, with nobody's help", || self.is_ready(node) && self.status(node)["healthy"] == true);
        }
    }

    /// An upload succeeds, and every time on its receipt is true.
    #[track_caller]
    pub(super) fn assert_ingest_works(&self) {
        let (number, from) = (self.ingested.replace(self.ingested.get() + 1), TlsTime::system().now());
        let (file, _) = self.cluster.ingest_bytes(&format!("film-{number}"), &seeded_random_bytes(90_000, number));
        let meanwhile = from.plus_ms(-SLACK_MS)..TlsTime::system().now().plus_ms(SLACK_MS);
        let verdict = &self.cluster.run_for_json(&["verify", file.to_str().expect("UTF-8")])[0];
        let cosigned = verdict["cosigned_by"].as_array().expect("cosigners").iter().map(|by| &by["time"]);
        for time in cosigned.chain([&verdict["sealed_at"]]) {
            assert!(
                time.as_str().and_then(UnixMillis::from_rfc_3339).is_some_and(|time| meanwhile.contains(&time)),
                "{from}: {verdict:#}"
            );
        }
    }

    /// Whether Prometheus raises an alert when the running nodes' metrics stay as they are.
    pub(super) fn would_alert_fire(&self, alert: &str, running: &[&str]) -> bool {
        self.would_alert_with_labels_fire(&format!("alertname='Strongroom{alert}'"), running)
    }

    /// The same for the alert of one concern.
    pub(super) fn would_concern_alert(&self, alert: &str, code: &str, running: &[&str]) -> bool {
        self.would_alert_with_labels_fire(&format!("alertname='Strongroom{alert}',code='{code}'"), running)
    }

    fn would_alert_with_labels_fire(&self, alert_labels: &str, running: &[&str]) -> bool {
        let mut series = Vec::new();
        for node in NODES {
            let page = if running.contains(&node) {
                self.fetch_metrics_port_page(node, "/metrics") + "up 1"
            } else {
                format!("strongroom_raft_term{{node=\"{node}\"}} 1\nup 0")
            };
            for (name, value) in
                page.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.rsplit_once(' '))
            {
                let (name, labels) = name.split_once('{').unwrap_or((name, "}"));
                let name = format!("{name}{{job=\"strongroom\",instance=\"{node}\",{labels}");
                series.push(json!({ "series": name, "values": ([value; 8].join(" ")) }));
            }
        }
        let expr = format!("group(ALERTS{{{alert_labels},alertstate='firing'}})");
        let test = json!({ "expr": expr, "eval_time": "7m", "exp_samples": [{ "labels": "{}", "value": 1 }] });
        let rules = concat!(env!("CARGO_MANIFEST_DIR"), "/../../deploy/alerts.yml");
        let file = json!({ "rule_files": [rules], "tests": [{ "interval": "1m", "input_series": series, "promql_expr_test": [test] }] });
        fs::write(self.cluster.scratch_path("alerts.yml"), file.to_string()).expect("writes");
        let promtool = std::env::home_dir().expect("a home").join(crate::input::PROMTOOL);
        let ran = Command::new(promtool)
            .args(["test", "rules"])
            .arg(self.cluster.scratch_path("alerts.yml"))
            .output()
            .expect("runs");
        assert!(ran.status.success() || format!("{ran:?}").contains("got: nil"), "{ran:?}");
        ran.status.success()
    }
}
