//! The commands of an office's ordinary day, which a client of any release must be able to give at nodes of any release.

use std::fs;
use std::path::Path;

use serde_json::json;
use strongroom_testkit::seeded_random_bytes;

use super::rolling::{TIMES, World};
use super::{column, expect_json_array};

impl World {
    /// Stores one item and does with it what every release can. Each day needs a number of its own.
    pub(super) fn play_ordinary_day(&self, client: &Path, day: usize) {
        let say = |line: &str| self.run_for_json(client, line);
        let (file, case, hold) = (format!("day-{day}"), format!("DAY-C{day}"), format!("DAY-H{day}"));
        fs::write(self.cluster.scratch_path(&file), seeded_random_bytes(3000, 5_000_000 + day as u64)).expect("writes");
        let sealed = say(&format!("ingest {file} --device D1 --unit U1 {TIMES}"));
        let item = sealed[0]["item"].as_str().expect("an item");
        let shown = |key: &str| say(&format!("--as legal item show {item}"))[key].clone();

        say(&format!("--as legal item label {item} place=gate{day}x"));
        assert_eq!(column(&say(&format!("--as legal item find gate{day}x")), "item"), [item]);
        say(&format!("--as legal case open {case} --unit U1 --title 占道经营"));
        say(&format!("--as legal case bind {case} --item {item}"));
        assert_eq!(column(&say(&format!("--as legal case items {case}")), "item"), [item]);

        let request = say(&format!("--as legal request submit --act copy --item {item} --reason 复议"));
        let request = request["request"].as_str().expect("a number");
        say(&format!("--as approver request approve {request}"));
        say(&format!("--as archivist copy-out {request} --to copy-{file}"));
        say(&format!("verify copy-{file}"));

        say(&format!("--as legal hold place {hold} --authority 法院 --reason 诉讼 --item {item}"));
        assert_eq!(shown("holds"), json!([hold]));
        for office in ["legal", "head"] {
            say(&format!("--as {office} hold release {hold} --reason 结案"));
        }
        assert_eq!(say(&format!("--as legal hold show {hold}"))["state"], "released");

        say(&format!("--as legal item restrict {item} --kind non-duty --reason 与执法无关"));
        assert_eq!(shown("restriction"), "non-duty");
        say(&format!("--as legal item unrestrict {item} --reason 已核实"));
        assert_ne!(shown("restriction"), "non-duty");
        say(&format!("--as legal item classify {item} trade-secret --basis 当事人申请"));
        assert_eq!(shown("class"), "trade-secret");
        say(&format!("--as legal case close {case} --outcome 结案 --reason 办结"));

        assert!(!expect_json_array(&say(&format!("--as legal item history {item}"))).is_empty());
        for line in ["--as legal inbox", "--as inspector report month 2026-03", "cluster status"] {
            say(line);
        }
    }
}
