//! A trial cluster of three nodes with its two consoles, and the people who come to it.

use std::path::PathBuf;
use std::sync::LazyLock;
use std::time::Duration;

use strongroom_client::{Client, Context};
use strongroom_testkit::{Cluster, Shape, passkey, seeded_random_bytes, wait_for};
use tokio::runtime::Runtime;

use crate::BINARY;
use crate::console::visitor::Visitor;

pub(crate) const TIMEOUT: Duration = Duration::from_secs(120);

pub(crate) struct World {
    pub(crate) cluster: Cluster,
    pub(crate) origins: [String; 2],
}

impl World {
    pub(crate) fn up() -> Self {
        Self::up_with_profile_and_options(None, &[])
    }

    /// With sample footage, cases and requests.
    pub(crate) fn with_samples() -> Self {
        Self::up_with_profile_and_options(None, &["--samples"])
    }

    pub(crate) fn up_with_profile_and_options(profile: Option<PathBuf>, options: &[&str]) -> Self {
        let cluster = Cluster::start_new(BINARY, Shape { nodes: 3, scheme: "1+2", profile, ..Shape::default() });
        let places = cluster.run_for_json(&[&["dev", "up", "--dir", &cluster.dir()], options].concat());
        Self::from_cluster_and_dev_up_answer(cluster, &places)
    }

    /// `places` is the answer of the `dev up` that started the consoles.
    pub(crate) fn from_cluster_and_dev_up_answer(cluster: Cluster, places: &serde_json::Value) -> Self {
        let origins = [0, 1].map(|index| places["consoles"][index].as_str().expect("an address").to_owned());
        Self { cluster, origins }
    }

    /// Ingests a small file; answers its item.
    pub(crate) fn ingest_small_file(&self, name: &str) -> String {
        self.cluster.ingest_bytes(name, &[name.as_bytes(), &seeded_random_bytes(20_000, 1)].concat()).1["item"]
            .as_str()
            .expect("an item")
            .to_owned()
    }

    /// Returns after the next tick of the clock, which puts in force what has come due.
    pub(crate) fn advance_clock_days(&self, days: u32) {
        self.cluster.run_expecting_success(&[
            "cluster",
            "advance-clock",
            "--days",
            &days.to_string(),
            "--reason",
            "a test",
        ]);
        let at_last_tick = || self.cluster.run_for_json(&["cluster", "clock"])["wall"].take();
        let before = at_last_tick();
        wait_for("a tick", || at_last_tick() != before);
    }

    /// The acts that were done to an item, each with who did it: `item.seal station`.
    pub(crate) fn acts_done_to_item(&self, item: &str) -> Vec<String> {
        let records = self.cluster.run_for_json(&["item", "history", item]);
        let done = records.as_array().expect("records").iter().filter(|record| record["result"] == "done");
        done.map(|record| ["act", "actor"].map(|name| record[name].as_str().unwrap_or_default()).join(" ")).collect()
    }

    pub(crate) fn anonymous_visitor(&self) -> Visitor {
        Visitor::new(&self.origins[0], None)
    }

    /// Comes in by the door of a trial, and signs with a certificate.
    pub(crate) fn logged_in_visitor(&self, who: &str) -> Visitor {
        let visitor = self.anonymous_visitor();
        visitor.submit(&visitor.get("/login"), "/login/trial", &[("who", who)]).assert_ok();
        visitor
    }

    /// Gets a passkey, and logs in with it.
    pub(crate) fn visitor_with_passkey(&self, who: &str) -> Visitor {
        let context = Context::load(&self.cluster.file_path("context.toml")).expect("a context");
        let passkey = block_on(async {
            let clients =
                ["security", "console", "head"].map(|name| Client::connect(&context, Some(name)).expect("a client"));
            Box::pin(passkey::enrol_new_passkey(&clients, &self.origins[0], who)).await
        });
        let visitor = Visitor::new(&self.origins[0], Some(passkey));
        visitor.sign_and_submit(&visitor.get("/login")).assert_ok();
        visitor
    }
}

pub(crate) fn block_on<T>(work: impl Future<Output = T>) -> T {
    static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| Runtime::new().expect("a runtime"));
    let _entered = RUNTIME.enter();
    futures::executor::block_on(work)
}
