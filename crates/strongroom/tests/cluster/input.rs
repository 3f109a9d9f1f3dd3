//! What people really type, files as their programs save them, and what other programs expect of us.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use serde_json::Value;
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes};

use crate::BINARY;

const DEV_PROFILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../profiles/dev.toml");
/// As `scripts/tools.sh` installs it.
pub(crate) const PROMTOOL: &str = ".cache/strongroom/prometheus/bin/promtool";

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

fn stdout_and_stderr(output: &Output) -> String {
    String::from_utf8_lossy(&[&output.stdout[..], &output.stderr].concat()).into_owned()
}

/// What a command says that must succeed.
#[track_caller]
fn run_expecting_success(command: &mut Command) -> String {
    let output = command.output().expect("it runs");
    assert!(output.status.success(), "{command:?}: {}", stdout_and_stderr(&output));
    stdout_and_stderr(&output)
}

/// A text as Notepad, PowerShell and mail programs save it.
fn text_in_each_encoding(text: &str) -> Vec<Vec<u8>> {
    let windows = text.replace('\n', "\r\n");
    let marked = format!("\u{feff}{windows}");
    vec![
        encoding_rs::GB18030.encode(&windows).0.into_owned(),
        marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        text.trim_end().into(),
        format!("{windows}\r\n").into(),
        marked.into(),
    ]
}

/// Saves all these files in one form after the other, and does `work` with each. They stay in the last.
fn for_each_encoding_of_files(paths: &[&Path], mut work: impl FnMut(usize)) {
    let forms: Vec<_> =
        paths.iter().map(|path| text_in_each_encoding(&fs::read_to_string(path).expect("reads"))).collect();
    for number in 0..forms[0].len() {
        paths.iter().zip(&forms).for_each(|(path, forms)| fs::write(path, &forms[number]).expect("writes"));
        work(number);
    }
}

#[test]
fn typed_times_names_and_texts_mean_what_people_meant() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    let run = |line: &str| run_expecting_success(&mut cluster.build_command(&words(line)));
    let remarks = || cluster.run(&["register", "look-alikes"]).stderr;
    let is_compared = || !String::from_utf8_lossy(&remarks()).contains("not complete");
    strongroom_testkit::wait_for("the comparison of the first names", is_compared);
    let film = cluster.scratch_path("a\u{1b}[31m.mp4");
    fs::write(&film, seeded_random_bytes(99, 1)).expect("writes");
    let times = "--recorded-start 2026年1月5日下午2时30分 --recorded-end 二〇二六年一月五日十四点三刻";
    run(&format!("ingest {} --device \u{feff}Ｄ１ --unit U1 {times} --label 当事人=鑫禾（人民路店）", film.display()));
    let item = cluster.run_for_json(&words("--as legal item list"))[0].clone();
    let id = item["item"].as_str().expect("an id");
    assert_eq!([&item["device"], &item["recorded_start"]], ["D1", "2026-01-05T14:30:00.000+08:00"], "{item}");
    let period = cluster.run_expecting_failure(2, &["activity", "end", "A", "--at", "2026-01-05 08:30-09:00"]);
    assert!(period.contains("is a period"), "{period}");

    let hold = |scope: &str| run(&format!("--as legal hold place H --authority 法院 --reason 诉讼 {scope}"));
    assert!(!hold("--unit=u1 --to 2026年1月5日下午6时 --label 当事人=鑫禾(人民路店)").contains("warning"));
    assert!(hold("--unit U1 --to 2026年1月5日上午6时").contains("no stored item matches"));
    cluster.run_expecting_failure(1, &words("--as legal hold place H --authority 法院 --reason 诉讼 --unit U77"));

    run("--as legal case open 城罚〔2026〕17号 --unit U1 --title 正常\u{1b}[2K\r覆盖\u{9b}\u{202e}");
    let again = stdout_and_stderr(&cluster.run(&words("--as legal case open 城罚[2026]17号 --unit U1 --title x")));
    assert!(again.contains("another spelling of"), "{again}");
    assert!(
        run(&format!("--as legal case bind 城罚（２０２６）17号 --item {id}"))
            .contains("is registered as 城罚〔2026〕17号")
    );
    assert_eq!(cluster.run_for_json(&words("--as legal case show 城罚【2026】17号"))["items"], 1);
    let place = |name: &str| run(&format!("--as legal hold place {name} --authority 纪委 --reason 投诉 --item {id}"));
    place("投诉〔2027〕1号");
    assert!(place("投诉【２０２７】１号").contains("is registered as 投诉〔2027〕1号"));
    let released = run("--as legal hold release 投诉[2027]1号 --reason 办结");
    assert_eq!(released.matches("you release hold").count(), 1, "{released}");
    assert_eq!(cluster.run_for_json(&words("register look-alikes")), Value::Array(Vec::new()));

    run(&format!("--as legal request submit --act copy --item {id} --reason 正常\u{1b}[2K\r红"));
    for line in [
        "--as approver request approve REQ-1",
        "--as legal request show REQ-1",
        "--as legal case list",
        "--as legal case list --output json",
        "--as legal case list --output csv",
        &format!("--as legal item show {id}"),
        &format!("verify {}", film.display()),
    ] {
        let shown = run(line).replace("\r\n", "\n");
        assert!(!shown.contains(['\u{1b}', '\r', '\u{9b}', '\u{202e}']), "{line}: {shown:?}");
    }
    let partly = cluster.run_expecting_failure(2, &["item", "label", id, "a=1", &format!("b={}", "x".repeat(5000))]);
    assert!(partly.contains("the first 1 of 2 are done"), "{partly}");
}

#[test]
fn a_client_takes_its_files_in_every_saved_form() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    let (film, item) = cluster.ingest_bytes("a.mp4", &seeded_random_bytes(99, 1));
    let [items, profile] = ["items.csv", "profile.toml"].map(|name| cluster.scratch_path(name));
    fs::write(&items, format!("{},\n", item["item"])).expect("writes");
    fs::copy(DEV_PROFILE, &profile).expect("copies");
    let mut paths = vec![
        cluster.scratch_path("a.mp4.receipt"),
        cluster.file_path("policy.tlog-policy"),
        items.clone(),
        profile.clone(),
    ];
    let context = cluster.write_context_for_nodes(&["n1", "n2"]);
    let named = fs::read_to_string(&context).expect("reads");
    let named = named.split('"').filter(|part| part.ends_with(".pem") || part.ends_with(".key"));
    paths.extend(
        named
            .map(|part| context.with_file_name(part))
            .filter(|path| path.is_file())
            .collect::<std::collections::BTreeSet<_>>(),
    );
    assert!(paths.len() > 8, "certificates and keys are among them");
    paths.push(context.clone());
    for_each_encoding_of_files(&paths.iter().map(|path| path.as_path()).collect::<Vec<_>>(), |_| {
        let run =
            |line: String| run_expecting_success(cluster.build_command(&words(&line)).arg("--context").arg(&context));
        run(format!("verify {}", film.display()));
        run(format!("profile check {}", profile.display()));
        let counted =
            run(format!("--as legal hold place H --authority a --reason r --dry-run --items-from {}", items.display()));
        assert!(!counted.contains("warning"), "{counted}");
    });
}

#[test]
fn a_cluster_is_created_from_files_in_every_saved_form_and_a_film_in_their_place_is_not_read() {
    let folder = tempfile::tempdir().expect("a folder");
    let at = |name: &str| folder.path().join(name);
    let command = |line: &str| {
        let mut command = Command::new(BINARY);
        command.env_clear().env("HOME", folder.path()).current_dir(&folder).args(words(line));
        command
    };
    let run = |line: &str| run_expecting_success(&mut command(line));
    for number in 1..=3 {
        let (disk, address) = (at(&format!("d{number}")), format!("127.0.0.{number}"));
        fs::create_dir(&disk).expect("a folder");
        run(&format!(
            "node init --district d{number} --address {address} --disk {} --to {}",
            disk.display(),
            at(&format!("h{number}")).display()
        ));
    }
    ["wang", "li", "chen"].iter().for_each(|name| drop(run(&format!("identity new {name} --to {name}"))));
    fs::write(at("pass"), "正确的 horse battery\n").expect("writes");
    fs::copy(DEV_PROFILE, at("dev.toml")).expect("copies");
    let mut made = String::new();
    for_each_encoding_of_files(
        &[&at("h1/node.request"), &at("wang/wang.request"), &at("pass"), &at("dev.toml")],
        |number| {
            made = run(&format!(
                "--yes cluster create --profile dev.toml --scheme 2+1 --security wang/wang.request --security li/li.request \
             --ops chen/chen.request h1/node.request h2/node.request h3/node.request --passphrase-file pass --to k{number}"
            ));
        },
    );
    let digits = |word: &&str| word.len() == 5 && word.bytes().all(|digit| digit.is_ascii_digit());
    let line = made
        .lines()
        .find(|line| line.to_lowercase().contains("cluster") && line.split(' ').filter(digits).count() == 6);
    let fingerprint = line.expect(&made).split(' ').filter(digits).collect::<Vec<_>>().join(" ");
    let carried = ["k5/people/wang.welcome", "k5/admissions/n1.admission", "k5/recovery-shares/share-1.txt"].map(at);
    for_each_encoding_of_files(&carried.each_ref().map(|path| path.as_path()), |_| {
        run("recovery check k5/recovery-shares/share-1.txt k5/recovery-shares/share-2.txt");
        run_expecting_success(
            command("identity accept k5/people/wang.welcome --to wang --fingerprint").arg(&fingerprint),
        );
        run_expecting_success(
            command("node join k5/admissions/n1.admission --no-start --fingerprint")
                .arg(&fingerprint)
                .arg("--to")
                .arg(at("h1")),
        );
    });

    for name in ["film", "film.receipt", "film.certificate", "film.tlog-proof"] {
        fs::File::create(at(name)).expect("a file").set_len(1 << 40).expect("a hole");
    }
    for line in [
        "verify film.receipt",
        "verify film.certificate",
        "verify pass --policy film",
        "verify pass --authority-certificate film",
        "draw verify film",
        "profile check film",
        "recovery check film film",
        "pki inspect film",
        "identity accept film --to wang",
        "node check-config film",
        "station status --config film",
        "cluster status --context film",
    ] {
        let refused = stdout_and_stderr(&command(line).output().expect("it runs"));
        assert!(refused.contains("which no file of this kind is"), "{line}: {refused}");
    }
}

#[test]
fn a_file_name_for_an_item_does_not_hide_a_wrong_identity_or_context() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    let told = cluster.run_expecting_failure(2, &["--as", "Legal", "item", "explain", "clip.mp4"]);
    assert!(told.contains("has no identity"), "{told}");

    let output = cluster.run_with_context(&cluster.scratch_path("absent.toml"), &["item", "explain", "clip.mp4"]);
    let told = String::from_utf8_lossy(&output.stderr);
    assert!(told.contains("could not read the context file"), "{told}");
}

#[test]
fn packages_grow_with_their_items_and_carry_any_name() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    let run =
        |line: &str| run_expecting_success(cluster.build_command(&words(line)).current_dir(cluster.scratch_path("")));
    let long = "某某街道东段沿街商铺占道经营及店外堆放杂物专项整治现场检查记录";
    let names = [format!("{long}一.jpg"), format!("{long}二.jpg"), "谢某.jpg".to_owned()];
    fs::create_dir(cluster.scratch_path("card")).expect("a folder");
    for (seed, name) in (0..).zip(names.into_iter().chain((3..200).map(|number| format!("{number}.jpg")))) {
        fs::write(cluster.scratch_path("card").join(name), seeded_random_bytes(64, seed)).expect("writes");
    }
    let times = "--recorded-start 2026-03-01T09:30 --recorded-end 2026-03-01T09:31";
    let sealed = cluster.run_for_json(&words(&format!(
        "ingest {} --device D1 --unit U1 {times}",
        cluster.scratch_path("card").display()
    )));
    let items: Vec<_> = sealed
        .as_array()
        .expect("a list")
        .iter()
        .map(|one| format!("--item={}", one["item"].as_str().expect("an id")))
        .collect();
    let audit_bytes = [(1, 20, ""), (2, 200, " --disc dvd --archive zip-gbk")].map(|(number, count, carriers)| {
        run(&format!("--as legal request submit --act copy --reason 复议 {}", items[..count].join(" ")));
        run(&format!("--as approver request approve REQ-{number}"));
        run(&format!("--as archivist package make REQ-{number} --to out{number} --no-forms{carriers}"));
        let files = fs::read_dir(cluster.scratch_path(&format!("out{number}/REQ-{number}/data/audit"))).expect("lists");
        files.map(|file| file.expect("a file").metadata().expect("its size").len()).sum::<u64>()
    });
    assert!(audit_bytes[1] < 11 * audit_bytes[0], "{audit_bytes:?}");

    let other = |program: &str, words: &[&str]| {
        run_expecting_success(Command::new(program).args(words).current_dir(cluster.scratch_path("")))
    };
    other("7z", &["x", "-tudf", "-odisc", "out2/REQ-2.iso"]);
    other(
        "python3",
        &["-c", "import zipfile; zipfile.ZipFile('out2/REQ-2.gbk.zip', metadata_encoding='cp936').extractall('zip')"],
    );
    run("verify disc zip/REQ-2");
    let shared =
        fs::read_dir(cluster.scratch_path("disc/data/audit")).expect("lists").flatten().map(|file| file.path());
    let shared = shared.max().expect("a shared record");
    fs::remove_file(&shared).expect("removes");
    let refused = cluster.run_expecting_failure(1, &["verify", &cluster.scratch_path("disc").to_string_lossy()]);
    assert!(refused.contains("1 of 1"), "{refused}");
}

#[test]
fn the_export_line_can_be_pasted_whatever_the_folder_is_called() {
    let folder = tempfile::Builder::new().prefix("试 用's $HOME").tempdir().expect("a folder");
    let cluster = Cluster::start_in_folder(folder, BINARY, Shape::three_nodes(), Vec::new());
    let told =
        run_expecting_success(&mut cluster.build_command(&["dev", "up", "--dir", &cluster.dir(), "--no-console"]));
    let export = told.lines().find(|line| line.starts_with("export ")).expect("a line to paste");
    assert!(
        run_expecting_success(Command::new("sh").args(["-ec", &format!("{export}\n\"$0\" cluster status"), BINARY]))
            .contains("n1")
    );
}

#[test]
fn prometheus_finds_no_fault_in_the_metrics() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    let (_, item) = cluster.ingest_bytes("a.mp4", &seeded_random_bytes(99, 1));
    assert!(cluster.request_approve_and_copy_out(item["item"].as_str().expect("an id"), "copy").is_file());
    let status = cluster.run_for_json(&["dev", "status", "--dir", &cluster.dir()]);
    let page = crate::console::visitor::Visitor::new(
        &format!("http://{}", status["nodes"][0]["metrics"].as_str().expect("an address")),
        None,
    );
    fs::write(cluster.scratch_path("metrics"), &page.get("/metrics").body).expect("writes");
    assert!(
        fs::read_to_string(cluster.scratch_path("metrics")).expect("reads").contains("# HELP strongroom_raft_term")
    );
    run_expecting_success(
        Command::new(std::env::home_dir().expect("a home").join(PROMTOOL))
            .args(["check", "metrics"])
            .stdin(fs::File::open(cluster.scratch_path("metrics")).expect("opens")),
    );
}

#[test]
fn a_key_that_could_never_connect_is_not_registered() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    for (name, kind, is_usable) in [
        ("sm2", "sm2 -sm3", false),
        ("koblitz", "ec -pkeyopt ec_paramgen_curve:secp256k1", false),
        ("short", "rsa:1024", false),
        ("long", "rsa:2048", true),
        ("p384", "ec -pkeyopt ec_paramgen_curve:P-384", true),
        ("edwards", "ed25519", true),
    ] {
        let [certificate, key] = ["pem", "key"].map(|ending| cluster.scratch_path(&format!("{name}.{ending}")));
        let (certificate, key) = (certificate.display(), key.display());
        let make = format!("req -x509 -nodes -subj /CN={name} -out {certificate} -keyout {key} -newkey {kind}");
        run_expecting_success(Command::new("openssl").args(words(&make)));
        let register = format!("--as security principal register {name} --role auditor --certificate {certificate}");
        if is_usable {
            cluster.run_expecting_success(&words(&register));
            continue;
        }
        for line in [register, format!("--as security principal rotate recorder --certificate {certificate}")] {
            let output = cluster.run(&words(&line));
            assert!(
                !output.status.success() && stdout_and_stderr(&output).contains("could never connect"),
                "{}",
                stdout_and_stderr(&output)
            );
        }
    }
}
