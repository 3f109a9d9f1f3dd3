//! A package of 20 mixed items under the Xiamen profile, and one under the Qidong profile. Each is made once, and its cluster
//! is gone before a test sees it. Tests copy a package before they change it.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use serde_json::Value;
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes};

use crate::BINARY;

const POLICY: &str = "policy.tlog-policy";
pub(crate) const CASE: &str = "城罚〔2026〕17号";
/// What forms ask for and no record has.
pub(crate) const FIELDS: &str = "--field purpose_of_proof=占道经营事实 --field witness=陈某 --field transcript=见询问笔录 --field category=行政检查";

/// A package. Its archives and its image lie beside the bag.
pub(crate) struct Made {
    pub(crate) bag: PathBuf,
    /// The cluster's policy, from outside the package.
    pub(crate) policy: PathBuf,
    pub(crate) digest: String,
}

/// A transfer to a court.
pub(crate) fn court_transfer_package() -> &'static Made {
    static MADE: LazyLock<Made> = LazyLock::new(|| {
        make_package_once_per_run("xiamen", |to| {
            let cluster = start_cluster(Some("xiamen-chengguan"));
            let items = create_case_with_items(&cluster, "patrol_inspection", &mixed_file_names_and_sizes());
            run_for_json(
                &cluster,
                "recorder item label --activity A-1 行政执法相对人=某某商行 inspect_content=占道经营/询问",
            );
            let court = "--field 接收对象=思明区人民法院 --field letter_no=法函9号 --field agent_id=法官证3号";
            run_for_json(
                &cluster,
                &format!("legal request submit --act transfer --reason 审理需要 {court} {}", item_options(&items)),
            );
            run_for_json(&cluster, "approver request approve REQ-1");
            let wrong = cluster.scratch_path("misdirected").display().to_string();
            let two = "--field applicant=林某 --field applicant_unit=法制科 --field receiving_org=海沧区人民法院";
            let said = cluster.run_expecting_failure(
                2,
                &args_with_as_flag_prepended(&format!("archivist package make REQ-1 --to {wrong} {FIELDS} {two}")),
            );
            assert!(said.contains("cannot be 海沧区人民法院"), "{said}");
            make_package(&cluster, to, "archivist", "--field applicant=法官赵某 --field applicant_unit=行政庭")
        })
    });
    &MADE
}

/// The disc for the case file.
pub(crate) fn case_file_disc_package() -> &'static Made {
    static MADE: LazyLock<Made> = LazyLock::new(|| {
        make_package_once_per_run("qidong", |to| {
            let cluster = start_cluster(Some("qidong-chengguan"));
            let dir = cluster.dir();
            run_for_json(
                &cluster,
                &format!("security pki issue-client keeper --authorities {dir}/pki --to {dir}/identities"),
            );
            let keeper = format!("keeper --certificate {dir}/identities/keeper.pem --role custodian --unit U1");
            run_for_json(&cluster, &format!("security principal register {keeper}"));
            let items = create_case_with_items(&cluster, "现场检查", &mixed_file_names_and_sizes());
            run_for_json(
                &cluster,
                &format!("recorder request submit --act copy --reason 刻录光盘附卷 {}", item_options(&items)),
            );
            run_for_json(&cluster, "unit-head request approve REQ-1");
            make_package(&cluster, to, "keeper", "--field production_method=光盘刻录")
        })
    });
    &MADE
}

/// Three nodes, under one of the shipped profiles or the one for trying.
pub(crate) fn start_cluster(profile: Option<&str>) -> Cluster {
    let profile = profile.map(|name| Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../profiles/{name}.toml")));
    Cluster::start_new(BINARY, Shape { nodes: 3, districts: 3, scheme: "1+2", profile, ..Shape::default() })
}

/// The words of a command line that begins with who types it.
pub(crate) fn args_with_as_flag_prepended(line: &str) -> Vec<&str> {
    ["--as"].into_iter().chain(line.split_whitespace()).collect()
}

/// Runs such a line, which must succeed.
#[track_caller]
pub(crate) fn run_for_json(cluster: &Cluster, line: &str) -> Value {
    cluster.run_for_json(&args_with_as_flag_prepended(line))
}

/// Runs a program, which must succeed; answers what it printed.
#[track_caller]
pub(crate) fn run_expecting_success(command: &mut Command) -> String {
    let output = command.env("LC_ALL", "C.UTF-8").output().expect("it is installed: scripts/bootstrap.sh --test");
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "{command:?}: {said}{}", String::from_utf8_lossy(&output.stderr));
    said
}

/// `--item` for each.
pub(crate) fn item_options(items: &[String]) -> String {
    format!("--item {}", items.join(" --item "))
}

/// An activity with files of these names and sizes, bound to [`CASE`]; answers the items.
pub(crate) fn create_case_with_items(cluster: &Cluster, kind: &str, files: &[(String, usize)]) -> Vec<String> {
    let facts = "--place 湖滨南路88号 --party 某某商行 --matter 占道经营 --officer 王某:ZF001 --officer 李某:ZF002";
    run_for_json(
        cluster,
        &format!("recorder activity open A-1 --unit U1 --kind {kind} {facts} --started 2026-03-01T09:00:00"),
    );
    run_for_json(cluster, "station device dock-check D1 --offset-ms 1500 --un-ingested 0");
    let ingest = |(minute, (name, size_bytes)): (u64, &(String, usize))| {
        let file = cluster.scratch_path(name);
        fs::write(&file, seeded_random_bytes(*size_bytes, minute)).expect("writes");
        let at = format!("2026-03-01T09:{minute:02}");
        let line = format!(
            "station ingest --device D1 --unit U1 --activity A-1 --recorded-start {at}:00 --recorded-end {at}:59"
        );
        let ingested =
            cluster.run_for_json(&[args_with_as_flag_prepended(&line), vec![file.to_str().expect("UTF-8")]].concat());
        ingested[0]["item"].as_str().expect("an item").to_owned()
    };
    let items: Vec<_> = (1..).zip(files).map(ingest).collect();
    run_for_json(cluster, &format!("legal case open {CASE} --unit U1 --title 占道经营"));
    run_for_json(cluster, &format!("legal case bind {CASE} {}", item_options(&items)));
    items
}

/// Film, sound, pictures and papers, from one byte to more than a chunk, with names that need care.
fn mixed_file_names_and_sizes() -> Vec<(String, usize)> {
    let long = format!("{}.mp4", "很长的名称".repeat(14));
    let odd =
        [("现场 全景.MP4", (4 << 20) + 17), ("100%?;𠮷.jpg", 1), ("cafe\u{301}.wav", 4096), (long.as_str(), 70_000)];
    let usual = (0..16)
        .map(|number| (format!("执法{number}.{}", ["mp4", "wav", "jpg", "pdf"][number % 4]), 900 + 2111 * number));
    odd.into_iter().map(|(name, size)| (name.to_owned(), size)).chain(usual).collect()
}

/// Makes the package in `to`, with the cluster's policy beside it; answers its digest.
fn make_package(cluster: &Cluster, to: &Path, who: &str, fields: &str) -> String {
    let line = format!("{who} package make REQ-1 --disc dvd --archive zip,zip-gbk,tar {FIELDS} {fields} --to");
    let made = cluster.run_for_json(&[args_with_as_flag_prepended(&line), vec![to.to_str().expect("UTF-8")]].concat());
    fs::copy(cluster.file_path(POLICY), to.join(POLICY)).expect("copies");
    made["packages"][0]["digest"].as_str().expect("a digest").to_owned()
}

/// Every test is a process of its own, and a child of the runner. The first one that needs a package makes it, in a
/// folder that is named after the runner's process, and the others wait for it.
fn make_package_once_per_run(name: &str, make: impl FnOnce(&Path) -> String) -> Made {
    let (runner, run) = match std::env::var("NEXTEST_RUN_ID") {
        Ok(run) => (std::os::unix::process::parent_id(), run),
        Err(_) => (std::process::id(), fs::read_to_string("/proc/sys/kernel/random/uuid").expect("reads")),
    };
    let kept = Path::new(env!("CARGO_TARGET_TMPDIR")).join("leaving");
    for entry in fs::read_dir(&kept).into_iter().flatten().flatten() {
        if !Path::new("/proc").join(entry.file_name()).exists() {
            let _ = fs::remove_dir_all(entry.path());
        }
    }
    let to = kept.join(runner.to_string()).join(name);
    let (_lock, done) = (lock(&to), to.with_extension("done"));
    let of_this_run = |text: String| text.strip_prefix(&run).map(str::to_owned);
    let digest = fs::read_to_string(&done).ok().and_then(of_this_run).unwrap_or_else(|| {
        let _ = fs::remove_dir_all(&to);
        let digest = make(&to);
        fs::write(&done, format!("{run}{digest}")).expect("writes");
        digest
    });
    Made { bag: to.join("REQ-1"), policy: to.join(POLICY), digest }
}

/// Keeps other tests from a folder that they share, until the file is dropped.
pub(crate) fn lock(folder: &Path) -> File {
    fs::create_dir_all(folder.parent().expect("a parent")).expect("a folder");
    let file = File::create(folder.with_extension("lock")).expect("a file");
    file.lock().expect("locks");
    file
}
