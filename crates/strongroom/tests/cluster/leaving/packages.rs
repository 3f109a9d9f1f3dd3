//! Packages, their carriers, and the receipt that comes back.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use serde_json::{Value, json};
use strongroom_package::stamp;
use strongroom_testkit::{Cluster, tsa::Tsa};
use strongroom_types::Sha256Digest;

use crate::BINARY;
use crate::leaving::fixture::{
    self, CASE, FIELDS, Made, args_with_as_flag_prepended, item_options, run_expecting_success, run_for_json,
};
use crate::leaving::forks;
use crate::leaving::verifying::{assert_exits_saying, verify_command};

/// Unpacks as a program on Chinese Windows does: a name without the UTF-8 flag is in GBK.
const UNZIP: &str = "import sys, zipfile
archive = zipfile.ZipFile(sys.argv[1], metadata_encoding='gbk')
assert all(str(one.flag_bits >> 11 & 1) == sys.argv[2] for one in archive.infolist() if not one.filename.isascii())
archive.extractall()";

/// A Python with the Library of Congress's validator.
static PYTHON: LazyLock<PathBuf> = LazyLock::new(|| {
    let venv = Path::new(env!("CARGO_TARGET_TMPDIR")).join("bagit");
    let (python, _lock) = (venv.join("bin/python"), fixture::lock(&venv));
    if !Command::new(&python).args(["-c", "import bagit"]).output().is_ok_and(|output| output.status.success()) {
        run_expecting_success(Command::new("python3").args(["-m", "venv"]).arg(&venv));
        run_expecting_success(Command::new(&python).args(["-m", "pip", "install", "--quiet", "bagit==1.9.0"]));
    }
    python
});

#[track_caller]
fn assert_bag_valid(bag: &Path, policy: &Path) {
    run_expecting_success(Command::new(&*PYTHON).args(["-m", "bagit", "--validate"]).arg(bag));
    run_expecting_success(
        Command::new("sha256sum")
            .args(["--strict", "-c", "manifest-sha256.txt", "tagmanifest-sha256.txt"])
            .current_dir(bag),
    );
    run_expecting_success(Command::new(BINARY).arg("verify").arg(bag).arg("--policy").arg(policy));
}

#[track_caller]
fn assert_folders_equal(one: &Path, other: &Path) {
    run_expecting_success(Command::new("diff").arg("-r").args([one, other]));
}

fn read_json(path: &Path) -> Value {
    serde_json::from_slice(&fs::read(path).expect("reads")).expect("JSON")
}

/// `paper` lies beside the package, and has its digest.
fn check_package_and_its_archives(made: &Made, paper: &str) {
    assert_bag_valid(&made.bag, &made.policy);
    assert_eq!(fs::read_dir(made.bag.join("data/originals")).expect("reads").count(), 20);
    assert!(
        run_expecting_success(Command::new("sha256sum").arg(made.bag.join("tagmanifest-sha256.txt")))
            .starts_with(&made.digest)
    );
    assert!(fs::read_to_string(made.bag.join("bag-info.txt")).expect("reads").contains(CASE));
    let letter = run_expecting_success(
        Command::new("pdftotext").arg("-raw").arg(made.bag.with_file_name(format!("REQ-1_{paper}.pdf"))).arg("-"),
    );
    assert!(
        letter.split_whitespace().collect::<String>().contains(&made.digest) && !letter.contains("草稿"),
        "{letter}"
    );
    for (ending, before, after, top) in [
        ("zip", &["unzip", "-q"][..], None, "REQ-1"),
        ("zip", &["python3", "-c", UNZIP], Some("1"), "REQ-1"),
        ("gbk.zip", &["python3", "-c", UNZIP], Some("0"), "REQ-1"),
        ("tar", &["tar", "-xf"], None, "REQ-1"),
        ("iso", &["7z", "x", "-tudf"], None, ""),
        ("iso", &["7z", "x", "-tiso"], None, ""),
    ] {
        let to = tempfile::tempdir().expect("a folder");
        run_expecting_success(
            Command::new(before[0])
                .args(&before[1..])
                .arg(made.bag.with_extension(ending))
                .args(after)
                .current_dir(&to),
        );
        assert_folders_equal(&made.bag, &to.path().join(top));
    }
}

/// It has no forms, so that it needs no other program.
#[test]
fn a_package_verifies_when_its_cluster_is_gone_and_not_with_a_changed_original() {
    let (cluster, court) = (fixture::start_cluster(None), tempfile::tempdir().expect("a folder"));
    let (_, item) = cluster.ingest_bytes("a.mp4", b"what happened");
    let [bag, policy] = ["bag", "policy"].map(|name| court.path().join(name));
    fs::rename(forks::make_package(&cluster, item["item"].as_str().expect("an item"), "out"), &bag).expect("moves");
    fs::copy(cluster.file_path("policy.tlog-policy"), &policy).expect("copies");
    drop(cluster);
    assert_exits_saying(0, verify_command(&bag).arg("--policy").arg(&policy), "trusted under");

    let contents = read_json(&bag.join("data/contents.json"));
    let original = contents["items"][0]["path"].as_str().expect("a path");
    assert_eq!(fs::read(bag.join(original)).expect("reads"), b"what happened");
    fs::remove_file(bag.join(original)).expect("removes");
    fs::write(bag.join(original), b"what we'd say").expect("writes");
    assert_exits_saying(1, verify_command(&bag).arg("--policy").arg(&policy), original);
}

#[test]
fn a_package_from_xiamen_is_valid_and_the_same_on_every_carrier() {
    check_package_and_its_archives(fixture::court_transfer_package(), "音像资料移送函");
    let letter = fixture::court_transfer_package().bag.with_file_name("REQ-1_音像资料移送函.pdf");
    let letter = run_expecting_success(Command::new("pdftotext").arg("-raw").arg(letter).arg("-"));
    assert!(letter.contains("思明区人民法院："), "it goes to the approved office: {letter}");
}

#[test]
fn a_package_from_qidong_is_valid_and_the_same_on_every_carrier() {
    check_package_and_its_archives(fixture::case_file_disc_package(), "随案光盘标注");
    assert!(
        !fixture::case_file_disc_package().bag.with_file_name("REQ-1_音像资料移送函.pdf").exists(),
        "a copy for the file has no letter"
    );
}

#[test]
fn reading_back_finds_a_wrong_bit_and_a_short_disc() {
    let image = fixture::case_file_disc_package().bag.with_extension("iso");
    let (mut bytes, disc) = (fs::read(&image).expect("reads"), tempfile::NamedTempFile::new().expect("a file"));
    let read_back = |burnt: &[u8]| {
        fs::write(&disc, burnt).expect("writes");
        let output =
            Command::new(BINARY).args(["--lang", "en", "package", "read-back"]).arg(&image).arg(disc.path()).output();
        let output = output.expect("runs");
        (!output.status.success()).then(|| String::from_utf8_lossy(&output.stderr).into_owned())
    };
    assert_eq!(read_back(&[&bytes[..], &[0; 4096]].concat()), None);
    assert!(read_back(&bytes[..2_000_000]).expect("refused").contains("at byte 2000000"));
    bytes[3_000_001] ^= 4;
    assert!(read_back(&bytes).expect("refused").contains("at byte 3000001"));
}

#[test]
fn a_request_is_packed_again_cut_into_discs_and_signed_for() {
    let cluster = fixture::start_cluster(None);
    let files = ["a.mp4", "b.wav", "c.mp4"].map(|name| (name.to_owned(), 600_000));
    let items = fixture::create_case_with_items(&cluster, "patrol", &files);
    run_for_json(&cluster, &format!("legal request submit --act copy --reason 行政复议 {}", item_options(&items)));
    run_for_json(&cluster, &format!("inspector request submit --act view --reason 纪检暗查 --item {}", items[0]));
    // More records than one answer holds.
    let labels: Vec<_> = (0..35).map(|number| format!("note{number}=1")).collect();
    for labels in [labels.join(" "), labels.join(" ").replace("=1", "=2")] {
        run_for_json(&cluster, &format!("legal item label {} {labels}", items[0]));
    }
    nothing_is_spent_on_what_cannot_succeed(&cluster);
    the_same_bytes_again(&cluster, &items[0]);
    let discs = a_disc_set_goes_on_where_it_broke_off(&cluster);
    the_receiver_signs(&cluster, &discs, &items);
}

fn package_make_line(cluster: &Cluster, to: &str, more: &str) -> String {
    format!("archivist package make REQ-1 --to {} {FIELDS} {more}", cluster.scratch_path(to).display())
}

fn copy_out_count(cluster: &Cluster) -> usize {
    run_for_json(cluster, "legal request show REQ-1")["steps"].to_string().matches("copy-out.begin").count()
}

fn nothing_is_spent_on_what_cannot_succeed(cluster: &Cluster) {
    let line = package_make_line(cluster, "first", "");
    assert!(cluster.run_expecting_failure(3, &args_with_as_flag_prepended(&line)).contains("APPROVAL_MISSING"));
    run_for_json(cluster, "approver request approve REQ-1");
    let unsaid = cluster.run(&args_with_as_flag_prepended(&line.replace(FIELDS, "")));
    assert!(String::from_utf8_lossy(&unsaid.stderr).contains("purpose_of_proof"), "{unsaid:?}");
    assert!(
        cluster
            .run_expecting_failure(2, &args_with_as_flag_prepended(&package_make_line(cluster, "first", "--disc 9MB")))
            .contains("needs a disc of")
    );
    fs::create_dir(cluster.scratch_path("small")).expect("a folder");
    let mut small = Command::new("unshare");
    small
        .args(["-rm", "sh", "-c", "mount -t tmpfs -o size=1m small \"$0\" && exec \"$@\""])
        .arg(cluster.scratch_path("small"));
    small.args([BINARY, "--lang", "en", "--context"]).arg(cluster.file_path("context.toml"));
    let full =
        small.args(args_with_as_flag_prepended(&package_make_line(cluster, "small", ""))).output().expect("runs");
    assert!(String::from_utf8_lossy(&full.stderr).contains("the package needs"), "{full:?}");
    assert_eq!(copy_out_count(cluster), 0);
}

fn the_same_bytes_again(cluster: &Cluster, item: &str) {
    let first = package_make_line(cluster, "first", "--archive zip,tar");
    run_for_json(cluster, &first);
    assert!(cluster.run_expecting_failure(2, &args_with_as_flag_prepended(&first)).contains("already"));
    assert_eq!(copy_out_count(cluster), 1);

    let history = read_json(&cluster.scratch_path(&format!("first/REQ-1/data/audit/{item}.json")));
    let records = history["records"].as_array().expect("records");
    let count = |act: &str| records.iter().filter(|record| record["says"]["act"] == act).count();
    assert_eq!(["item.seal", "item.label", "request.submit", "request.approve"].map(count), [1, 70, 1, 1]);
    let other = run_for_json(cluster, "inspector request show REQ-2")["steps"][0]["record"].clone();
    let masked = records.iter().find(|record| record["seq"] == other).expect("the other request is there");
    assert!(["says", "record", "salt"].iter().all(|field| masked.get(field).is_none()), "{masked}");
    let found = Command::new("grep")
        .args(["-rlE", "纪检暗查|REQ-2"])
        .arg(cluster.scratch_path("first"))
        .output()
        .expect("runs");
    assert_eq!(found.status.code(), Some(1), "{found:?}");

    run_for_json(cluster, &format!("legal item label {item} place=别处"));
    let (leader, _) = cluster.leader_and_others();
    cluster.run_dev_verb_on_nodes("kill", &[&leader]);
    run_for_json(cluster, &package_make_line(cluster, "second", "--archive zip,tar"));
    assert_folders_equal(&cluster.scratch_path("first"), &cluster.scratch_path("second"));
    cluster.run_dev_verb_on_nodes("start", &[&leader]);
}

fn a_disc_set_goes_on_where_it_broke_off(cluster: &Cluster) -> Vec<Value> {
    let line = package_make_line(cluster, "discs", "--disc 10MB");
    // It breaks off at the first image, when the first of three discs is recorded.
    fs::create_dir(cluster.scratch_path("bin")).expect("a folder");
    symlink("/bin/false", cluster.scratch_path("bin/genisoimage")).expect("links");
    let path = format!("{}:{}", cluster.scratch_path("bin").display(), std::env::var("PATH").expect("a path"));
    assert!(
        !cluster
            .build_command(&args_with_as_flag_prepended(&line))
            .env("PATH", path)
            .output()
            .expect("runs")
            .status
            .success()
    );
    let bag = cluster.scratch_path("discs/REQ-1_1-3");
    let file = bag.join(read_json(&bag.join("data/contents.json"))["items"][0]["path"].as_str().expect("a path"));
    fs::write(file.with_extension("mp4.part"), &fs::read(&file).expect("reads")[..1000]).expect("writes");
    fs::rename(&file, bag.join("stray")).expect("moves");
    assert!(cluster.run_expecting_failure(1, &args_with_as_flag_prepended(&line)).contains("stray does not belong"));
    fs::remove_file(bag.join("stray")).expect("removes");
    // The first run had other templates, and so another digest.
    let (tsa, stale) = (Tsa::start(), bag.join("proofs/stamps/0123456789abcdef.tsr"));
    fs::create_dir(bag.join("proofs/stamps")).expect("a folder");
    fs::write(&stale, tsa.answer_request(&stamp::build_sha256_request(&Sha256Digest::new([7; 32]), 1)))
        .expect("writes");
    assert!(cluster.run_expecting_failure(1, &args_with_as_flag_prepended(&line)).contains(".tsr does not belong"));
    fs::remove_file(stale).expect("removes");
    let root = tsa.root_certificate_path().display().to_string();
    cluster.run_expecting_success(&[
        "cluster",
        "time-authority",
        "set",
        &tsa.url(),
        "--certificate",
        &root,
        "--reason",
        "agreed",
    ]);

    // The first disc is whole now, and may be burnt. Other templates must not change it, nor a file that Windows left there.
    let (templates, finished) =
        (cluster.scratch_path("templates"), fs::read(bag.join("manifest-sha256.txt")).expect("reads"));
    cluster.run_expecting_success(&["form", "templates", "--to", templates.to_str().expect("UTF-8")]);
    let note = templates.join("form.typ");
    fs::write(&note, fs::read_to_string(&note).expect("reads") + "\n另一版式\n").expect("writes");
    let run = || {
        let mut command = cluster.build_command(&args_with_as_flag_prepended(&line));
        command.args(["--output", "json"]).env("STRONGROOM_TEMPLATES", &templates).output().expect("runs")
    };
    fs::write(bag.join("Thumbs.db"), "").expect("writes");
    assert!(String::from_utf8_lossy(&run().stderr).contains("Thumbs.db does not belong"));
    fs::remove_file(bag.join("Thumbs.db")).expect("removes");
    let made = run();
    assert!(made.status.success(), "{made:?}");
    assert!(fs::read(bag.join("manifest-sha256.txt")).expect("reads") == finished, "the finished disc was changed");

    let made: Value = serde_json::from_slice(&made.stdout).expect("JSON");
    let discs = made["packages"].as_array().expect("discs").clone();
    assert_eq!((discs.len(), copy_out_count(cluster)), (3, 3));
    for disc in &discs {
        let bag = Path::new(disc["folder"].as_str().expect("a folder"));
        assert_bag_valid(bag, &cluster.file_path("policy.tlog-policy"));
        run_expecting_success(Command::new(BINARY).arg("verify").arg(bag).args(["--authority-certificate", &root]));
        assert!(fs::metadata(bag.with_extension("iso")).expect("an image").len() <= 10_000_000);
    }
    let label = format!(
        "legal form fill disc-label REQ-1 --field disc_no=2/3 --draft --no-pdf --to {}",
        cluster.scratch_path("label").display()
    );
    let label = fs::read_to_string(
        cluster.run_for_json(&args_with_as_flag_prepended(&label))[0]["file"].as_str().expect("a path"),
    )
    .expect("reads");
    assert!(label.contains("2/3") && label.contains(discs[1]["digest"].as_str().expect("a digest")), "{label}");
    discs
}

fn the_receiver_signs(cluster: &Cluster, discs: &[Value], items: &[String]) {
    let of = |disc: usize, field: &str| discs[disc][field].as_str().expect("a text");
    let office = cluster.scratch_path("office").display().to_string();
    for name in ["zhou", "other"] {
        run_for_json(cluster, &format!("legal secret key {name} --to {office}"));
    }
    let sign = |disc| {
        format!("legal package sign {} --signer 周某 --key {office}/zhou.key --to {office}/signed", of(disc, "folder"))
    };
    fs::write(Path::new(of(2, "folder")).join("B3SUMS"), "").expect("writes");
    assert!(cluster.run_expecting_failure(1, &args_with_as_flag_prepended(&sign(2))).contains("B3SUMS"));
    run_for_json(cluster, &sign(0));
    let receive = |key| format!("archivist package receive {office}/signed --receiver-key {office}/{key}.pub");
    let forged = cluster.run(&args_with_as_flag_prepended(&receive("other")));
    assert!(String::from_utf8_lossy(&forged.stderr).contains("has not signed"), "{forged:?}");
    run_for_json(cluster, &receive("zhou"));
    cluster.wait_until_repaired();
    fs::write(format!("{office}/scan.pdf"), "已收到").expect("writes");
    run_for_json(
        cluster,
        &format!("archivist package receive {office}/scan.pdf --signer 吴某 --digest {}", of(1, "digest")),
    );

    let listed = |filter: &str| -> Value {
        let rows = run_for_json(cluster, &format!("legal package list {filter}"));
        rows.as_array().expect("rows").iter().map(|row| json!([row["disc"], row["signed_for_by"]])).collect()
    };
    let all = json!([["3/3", []], ["2/3", ["吴某"]], ["1/3", ["周某"]], ["1/1", []]]);
    assert_eq!(listed(&format!("--case {CASE} --receiver legal")), all);
    assert_eq!(listed(&format!("--item {}", items[0])), json!([all[2], all[3]]));
    assert_eq!(listed("--unsigned"), json!([all[0], all[3]]));
    assert_eq!(listed("--receiver 法院"), json!([]));
    run_for_json(cluster, "legal case open C-2 --unit U1 --title 另案");
    assert_eq!(listed("--case C-2"), json!([]));
}
