//! What the manual shows of monitoring, run as it is written: Prometheus with the shipped alerts, and a script's check.

use std::fs;
use std::net::{Ipv4Addr, TcpStream};
use std::path::Path;
use std::process::{Child, Command};

use serde_json::Value;
use strongroom_testkit::{Cluster, Shape, reserve_three_consecutive_ports, wait_for};

use crate::BINARY;
use crate::console::visitor::Visitor;

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
const PROMETHEUS: &str = ".cache/strongroom/prometheus/bin/prometheus";
const CHECK: [&str; 3] = ["cluster", "status", "--check"];

struct Prometheus {
    process: Child,
    address: String,
}

impl Prometheus {
    /// With the manual's configuration, in which only the nodes' addresses are replaced.
    fn start_as_the_manual_says(cluster: &Cluster) -> Self {
        let page = fs::read_to_string(Path::new(REPOSITORY).join("docs/operate/monitoring.md")).expect("the manual");
        let block = page.split_once("```yaml\n").and_then(|(_, rest)| rest.split_once("```"));
        let mut config = block.expect("a configuration").0.to_owned();
        for node in
            cluster.run_for_json(&["dev", "status", "--dir", &cluster.dir()])["nodes"].as_array().expect("nodes")
        {
            let example = format!("{}.example.org:7445", node["name"].as_str().expect("a name"));
            config = config.replace(&example, node["metrics"].as_str().expect("an address"));
        }
        assert!(!config.contains("example.org"), "{config}");
        fs::write(cluster.scratch_path("prometheus.yml"), config).expect("writes");
        fs::copy(Path::new(REPOSITORY).join("deploy/alerts.yml"), cluster.scratch_path("alerts.yml")).expect("copies");

        let address = format!("127.0.0.1:{}", reserve_three_consecutive_ports(Ipv4Addr::LOCALHOST.into()));
        let process = Command::new(std::env::home_dir().expect("a home").join(PROMETHEUS))
            .arg(format!("--config.file={}", cluster.scratch_path("prometheus.yml").display()))
            .arg(format!("--storage.tsdb.path={}", cluster.scratch_path("samples").display()))
            .arg(format!("--web.listen-address={address}"))
            .arg("--log.level=warn")
            .spawn()
            .expect("scripts/bootstrap.sh --test has installed it");
        let mut prometheus = Self { process, address };
        wait_for("Prometheus", || {
            assert_eq!(prometheus.process.try_wait().expect("asks"), None, "Prometheus has ended");
            TcpStream::connect(&prometheus.address).is_ok()
        });
        prometheus
    }

    /// The data of an answer; null while Prometheus starts.
    fn ask(&self, path: &str) -> Value {
        let page = Visitor::new(&format!("http://{}", self.address), None).get(&format!("/api/v1/{path}"));
        serde_json::from_slice::<Value>(&page.body).unwrap_or_default()["data"].clone()
    }

    fn healthy_target_count(&self) -> usize {
        let targets = self.ask("targets");
        targets["activeTargets"].as_array().into_iter().flatten().filter(|target| target["health"] == "up").count()
    }

    /// Whether an alert of this name has this label. One that waits for its minutes to pass counts.
    fn has_alert(&self, name: &str, (label, value): (&str, &str)) -> bool {
        let alerts = self.ask("alerts");
        let mut labels = alerts["alerts"].as_array().into_iter().flatten().map(|alert| &alert["labels"]);
        labels.any(|labels| labels["alertname"] == name && labels[label] == value)
    }
}

impl Drop for Prometheus {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[test]
fn prometheus_and_a_script_learn_of_a_grave_concern_as_the_manual_says() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    let prometheus = Prometheus::start_as_the_manual_says(&cluster);
    wait_for("a check that passes", || cluster.run(&CHECK).status.success());
    wait_for("a scrape of each node", || prometheus.healthy_target_count() == 3);

    cluster.run_dev_verb_on_nodes("stop", &["n3"]);
    wait_for("a check that fails", || {
        let checked = cluster.run(&CHECK);
        checked.status.code() == Some(1) && String::from_utf8_lossy(&checked.stderr).contains("QUORUM_AT_RISK")
    });
    cluster.run_expecting_success(&["cluster", "status"]);
    wait_for("the alerts", || {
        prometheus.has_alert("StrongroomGraveConcern", ("code", "QUORUM_AT_RISK"))
            && prometheus.has_alert("StrongroomConcern", ("code", "NODE_DOWN"))
            && prometheus.has_alert("StrongroomNodeDown", ("job", "strongroom"))
    });
    wait_for("every rule's evaluation", || {
        let rules = prometheus.ask("rules");
        rules["groups"][0]["rules"].as_array().expect("rules").iter().all(|rule| rule["health"] == "ok")
    });

    cluster.run_dev_verb_on_nodes("stop", &["n2"]);
    let unknown = cluster.build_command(&CHECK).env("STRONGROOM_PATIENCE", "1s").output().expect("runs");
    assert_eq!(unknown.status.code(), Some(1), "without a majority nobody can tell: {unknown:?}");
}
