//! Work that a release began before the upgrade, and that the upgraded cluster finishes.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Stdio;

use serde_json::Value;
use strongroom_testkit::dock::{Dock, make_wav_bytes, wav_path_on_card, write_file_with_parents};
use strongroom_testkit::{seeded_random_bytes, wait_for};
use strongroom_types::UnixMillis;

use super::switch::{TIMES, World};
use super::{column, command, expect_json_array};
use crate::BINARY;

const FIELDS: &str = "--field applicant=赵某 --field applicant_unit=某法院 --field category=行政处罚 \
    --field purpose_of_proof=占道经营 --field witness=陈某 --field case_no=C-1";

/// The old release's station, and what the office has begun.
pub(super) struct Unfinished<'a> {
    world: &'a World,
    dock: Dock<'a>,
    cards: u32,
    /// The command that makes a set of two discs, and the digest of the first disc, which is finished.
    package: (String, String),
    /// The command that refiles an item, which legal has signed.
    refiling: String,
}

impl<'a> Unfinished<'a> {
    /// Adds an archive and a station, and leaves a disposal without its signatures, a refiling with one of two, a disc set
    /// half made and an upload open.
    pub(super) fn begin(world: &'a World) -> Self {
        let say = |line: &str| world.run_for_json(&world.old, line);
        fs::create_dir(world.cluster.scratch_path("nas")).expect("a folder");
        let nas = world.cluster.scratch_path("nas").display().to_string();
        let proposal = say(&format!("archive add nas {nas} --every 3s --key-lock 1d --reason 容灾"));
        say(&format!("archive approve {}", proposal["record"]));
        say("device add D2 --unit U1 --type bwc");
        let dock = Dock::new(&world.cluster, "old", 1, "");
        let mut begun = Self { world, dock, cards: 0, package: Default::default(), refiling: String::new() };
        begun.dock.start();
        // Two of the disposals are executed only after the upgrade.
        (0..3).for_each(|_| begun.dock_a_card());
        world.approve_disposals(&world.old, 3);
        world.execute_disposal(&world.old, "DSP-1");
        begun.refiling = begun.misfile_item_and_sign_refiling();
        begun.package = begun.break_off_a_package();
        begun.break_off_an_upload();
        begun
    }

    /// The station seals one more recording, and clears its card.
    pub(super) fn dock_a_card(&mut self) {
        self.cards += 1;
        let card = self.world.cluster.scratch_path(&format!("card-{}", self.cards));
        let start = UnixMillis(1_772_328_600_000 + i64::from(self.cards) * 60_000);
        write_file_with_parents(
            &card.join(wav_path_on_card("D2", start, self.cards)),
            &make_wav_bytes(2, self.cards.into()),
        );
        self.dock.plug_card(1, &card);
        self.dock.wait_for_bay_summary(1, "sealed 1/1 -1");
        self.dock.pull_card(1);
        self.dock.wait_for_bay_summary(1, "idle 0/0 -0");
    }

    /// Today's program finishes it all, and the old release's verifies what comes of it. Answers how many items it leaves.
    pub(super) fn finish(self) -> usize {
        let (world, new) = (self.world, Path::new(BINARY));
        // The first signature lapses when months pass further on.
        assert_eq!(world.run_for_json(new, &format!("--as head {}", self.refiling))["refiled"], true);
        assert_eq!(expect_json_array(&world.run_for_json(new, "--as legal item list --unit U2")).len(), 1);

        let resumed = world.run_for_json(new, &long_ingest_command_line());
        let copy =
            world.cluster.request_approve_and_copy_out(resumed[0]["item"].as_str().expect("an item"), "copy-long");
        assert!(fs::read(copy).expect("reads") == fs::read(world.cluster.scratch_path("long")).expect("reads"));
        assert_eq!(world.run_for_json(new, "cluster status")["uploads"], 0, "the open upload was resumed");

        let (make, first_digest) = &self.package;
        let discs = world.run_for_json(new, make)["packages"].clone();
        assert_eq!(
            (expect_json_array(&discs).len(), &discs[0]["digest"]),
            (2, &Value::from(first_digest.as_str())),
            "{discs:#}"
        );
        world.verify_with_both_releases("discs");

        world.sign_and_certify_disposal("DSP-1");
        for batch in ["DSP-2", "DSP-3"] {
            world.execute_disposal(new, batch);
            world.sign_and_certify_disposal(batch);
        }
        // All of this one's records are decided by today's rules.
        world.approve_disposals(new, 1);
        world.execute_disposal(new, "DSP-4");
        world.sign_and_certify_disposal("DSP-4");
        let docked = expect_json_array(&world.run_for_json(new, "item list --device D2")).len();
        assert_eq!(docked + 4, self.cards as usize, "each card gave one item");
        let kept = world.run_for_json(new, "cluster status")["items"].clone();
        wait_for("everything in the archive", || {
            world.run_for_json(&world.old, "archive status")["archives"][0]["archived"] == kept
        });
        assert_eq!(world.run_for_json(&world.old, "archive verify nas")["damaged"], 0);
        docked + 4
    }

    /// The item is misfiled because its camera is registered late, and with another unit.
    fn misfile_item_and_sign_refiling(&self) -> String {
        let world = self.world;
        let say = |line: &str| world.run_for_json(&world.old, line);
        fs::write(world.cluster.scratch_path("misfiled"), seeded_random_bytes(3000, 4_000_000)).expect("writes");
        let sealed = say(&format!("ingest misfiled --device D3 --unit U1 {TIMES}"));
        let item = sealed[0]["item"].as_str().expect("an item");
        for office in ["custodian", "unit-head"] {
            say(&format!("--as {office} item release-quarantine {item} --reason 已核实"));
        }
        say("unit add U2 --name 二队 --profile dev");
        say("device add D3 --unit U2 --type bwc");
        let refiling = format!("item refile {item} --to U2 --reason 登记有误");
        assert_eq!(say(&format!("--as legal {refiling}"))["refiled"], false);
        refiling
    }

    /// The run fails at the first image, when the first of two discs is recorded.
    fn break_off_a_package(&self) -> (String, String) {
        let (world, root) = (self.world, self.world.cluster.scratch_path(""));
        let say = |line: &str| world.run_for_json(&world.old, line);
        let [one, other] = [1, 2].map(|seed| {
            fs::write(root.join(format!("film-{seed}")), seeded_random_bytes(1_000_000, 2_000_000 + seed))
                .expect("writes");
            say(&format!("ingest film-{seed} --device D1 --unit U1 {TIMES}"));
            format!("--item film-{seed}")
        });
        let request = say(&format!("--as legal request submit --act copy {one} {other} --reason 诉讼"));
        let request = request["request"].as_str().expect("a number");
        say(&format!("--as approver request approve {request}"));
        fs::create_dir(root.join("bin")).expect("a folder");
        symlink("/bin/false", root.join("bin/genisoimage")).expect("links");
        let make = format!("--as archivist package make {request} --to discs --disc 10MB {FIELDS}");
        let path = format!("{}:{}", root.join("bin").display(), std::env::var("PATH").expect("a path"));
        assert!(!command(&world.old, &root, &make).env("PATH", path).output().expect("runs").status.success());
        let first = say(&format!("verify discs/{request}_1-2"));
        (make, first[0]["digest"].as_str().expect("a digest").to_owned())
    }

    fn break_off_an_upload(&self) {
        let (world, root) = (self.world, self.world.cluster.scratch_path(""));
        fs::write(root.join("long"), seeded_random_bytes(200_000_000, 3_000_000)).expect("writes");
        let mut sender =
            command(&world.old, &root, &long_ingest_command_line()).stdout(Stdio::null()).spawn().expect("runs");
        let is_open = || world.run_for_json(&world.old, "cluster status")["uploads"] == 1;
        wait_for("an open upload", is_open);
        sender.kill().and_then(|()| sender.wait()).expect("ends");
        assert!(is_open(), "the upload was too quick");
    }
}

impl World {
    /// Approves a disposal for each of so many recordings from the station. Months pass, so open work would lapse.
    fn approve_disposals(&self, binary: &Path, count: usize) {
        let say = |line: &str| self.run_for_json(binary, line);
        let docked = say("item list --device D2");
        say("cluster advance-clock --days 200 --reason 演练");
        let mut batches = Vec::new();
        for item in &column(&docked, "item")[..count] {
            batches.push(say(&format!("--as archivist disposal propose --item {item} --basis 到期")));
        }
        say("cluster advance-clock --days 8 --reason 演练");
        for batch in batches {
            for approver in ["legal", "head"] {
                say(&format!("--as {approver} disposal approve {}", batch["batch"].as_str().expect("a number")));
            }
        }
    }

    fn execute_disposal(&self, binary: &Path, batch: &str) {
        let line = format!("--as custodian disposal execute {batch} --supervisor inspector --supervisor unit-head");
        self.run_for_json(binary, &line);
    }

    fn sign_and_certify_disposal(&self, batch: &str) {
        for line in [
            format!("--as inspector disposal sign {batch}"),
            format!("--as unit-head disposal sign {batch}"),
            format!("disposal certificate {batch} --to {batch}.certificate"),
        ] {
            let root = self.cluster.scratch_path("");
            wait_for(&line, || command(BINARY.as_ref(), &root, &line).output().expect("runs").status.success());
        }
        let verdict = self.verify_with_both_releases(&format!("{batch}.certificate"));
        let names = |keys: [&str; 2]| keys.iter().any(|key| verdict[0][key].is_string());
        assert!(names(["holders_erased", "holders_pending"]), "it names the station: {verdict:#}");
    }

    /// Answers what the old release says.
    fn verify_with_both_releases(&self, path: &str) -> Value {
        self.run_for_json(BINARY.as_ref(), &format!("verify {path}"));
        self.run_for_json(&self.old, &format!("verify {path}"))
    }
}

fn long_ingest_command_line() -> String {
    format!("ingest long --device D1 --unit U1 {TIMES}")
}
