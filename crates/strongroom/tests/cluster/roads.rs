//! Roads are equal: whichever client brings a card, the catalogue says the same of its files, and what holds and closes a film
//! does so for its preview and its log.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use strongroom_testkit::dock::{Dock, wav_path_on_card, write_file_with_parents};
use strongroom_testkit::{Cluster, Random, Shape, seeded_random_bytes, wait_for};
use strongroom_types::UnixMillis;

use crate::console::chromium::Chromium;
use crate::console::world::World;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
const SEEDS: [u64; 3] = [1, 2, 3];
/// The product's own senders name a companion's film. The others say nothing of it.
const OWN_ROADS: [&str; 4] = ["STATION", "INGEST", "CONSOLE", "TAKEOVER"];
const OTHER_ROADS: [&str; 3] = ["CURL", "PYTHON", "JAVA"];

/// One recording. Each road has a camera of its name, and bytes of its own.
struct Card {
    camera: &'static str,
    seed: u64,
    folder: PathBuf,
    /// What a program over HTTP says of its times.
    span: Option<[UnixMillis; 2]>,
    /// In the order in which they are offered.
    files: Vec<CardFile>,
}

struct CardFile {
    ending: &'static str,
    path: PathBuf,
    blake3: String,
}

#[test]
fn a_films_hold_and_secret_reach_its_preview_and_log_by_every_road() {
    let world = World::up();
    let (cluster, now) = (&world.cluster, cluster_wall_time(&world.cluster));
    let of_road = |(number, camera)| SEEDS.map(|seed| Card::write_random(cluster, (camera, number), seed, now));
    let cards: Vec<_> = numbered_ingest_routes().flat_map(of_road).collect();
    send_cards_by_their_routes(&world, &cards);

    let items = run_for_json(cluster, "item list --limit 1000");
    let faults: Vec<_> =
        cards.iter().flat_map(|card| protect_film_and_check_companions(cluster, card, &items)).collect();
    assert!(faults.is_empty(), "{faults:#?}");
}

#[test]
fn one_card_gives_the_same_catalogue_by_every_road() {
    let (world, folder) = (World::up(), tempfile::tempdir().expect("a folder"));
    let (cluster, media) = (&world.cluster, make_recordings(folder.path()));
    let start = cluster_wall_time(cluster).plus_ms(-3_600_000);
    let cards: Vec<_> =
        numbered_ingest_routes().map(|(_, camera)| Card::write_with_media(cluster, camera, start, &media)).collect();
    send_cards_by_their_routes(&world, &cards);

    let items = run_for_json(cluster, "item list --limit 1000");
    let catalogue = |card: &Card| -> Vec<_> {
        let entry = |file: &CardFile| {
            let is_it = |item: &&Value| item["blake3"] == file.blake3.as_str() && item["device"] == card.camera;
            let item = items.as_array().expect("a list").iter().find(is_it).expect("it came");
            comparable_item_facts(
                &call_over_http(
                    cluster,
                    "legal",
                    "catalog.v1.CatalogService/ShowItem",
                    &json!({ "itemId": item["item"] }),
                )["item"],
            )
        };
        card.files.iter().map(entry).collect()
    };
    let first = catalogue(&cards[0]);
    let told: Vec<_> = first.iter().map(|it| json!([it["lengthMs"], it["companion"], it["findings"]])).collect();
    let meant = [
        json!(["3000", false, []]),
        json!([null, true, []]),
        json!(["3000", false, []]),
        json!([null, false, ["UNFINISHED"]]),
    ];
    assert_eq!(told[..4], meant, "{first:#?}");
    assert_eq!(first[4]["pauses"].as_array().map(Vec::len), Some(1), "{first:#?}");
    for card in &cards[1..] {
        assert_eq!(catalogue(card), first, "{} beside {}", card.camera, cards[0].camera);
    }
}

#[test]
fn a_node_reads_facts_in_a_confined_process_and_outlives_it() {
    let cluster = Cluster::start_new(crate::BINARY, Shape { nodes: 3, scheme: "2+1", ..Shape::default() });
    // Sound of so many frames, each of 20 ms.
    let send_and_read_length = |frame_count: usize| {
        let data = [&b"#!AMR\n"[..], &vec![0x7c; frame_count]].concat();
        let asked = json!({
            "idempotencyKey": format!("sound-{frame_count}"),
            "data": BASE64_STANDARD.encode(&data),
            "sha256": hex::encode(Sha256::digest(&data)),
            "original": { "deviceId": "D1", "unitId": "U1", "fileName": format!("{frame_count}.amr") },
        });
        let sealed = call_over_http(&cluster, "station", "ingest.v1.IngestService/IngestOriginal", &asked);
        assert!(sealed["reason"].is_null(), "{sealed}");
        run_for_json(&cluster, &format!("--as legal item show {frame_count}.amr"))["length_ms"].take()
    };
    // A worker whose first job was slow is not kept.
    let worker = (50..60).find_map(|frame_count| {
        assert_eq!(send_and_read_length(frame_count), 20 * frame_count);
        find_child_of_a_node(&cluster)
    });
    let worker = worker.expect("a node has a worker");
    let read = |name: &str| fs::read_to_string(format!("/proc/{worker}/{name}")).unwrap_or_default();
    assert!(read("status").contains("Seccomp:\t2"), "{}", read("status"));
    for limit in ["Max cpu time", "Max data size"] {
        assert!(read("limits").lines().any(|line| line.starts_with(limit) && !line.contains("unlimited")), "{limit}");
    }

    let pid = rustix::process::Pid::from_raw(worker).expect("is not 0");
    rustix::process::kill_process(pid, rustix::process::Signal::KILL).expect("it runs");
    wait_for("the end of the worker", || read("status").contains("State:\tZ"));
    assert_eq!(send_and_read_length(100), 2000);
}

fn find_child_of_a_node(cluster: &Cluster) -> Option<i32> {
    let pid_of = |node: &String| fs::read_to_string(cluster.file_path(&format!("nodes/{node}/pid"))).expect("it runs");
    let lines: Vec<_> = cluster.node_names().iter().map(|node| format!("PPid:\t{}", pid_of(node).trim())).collect();
    fs::read_dir("/proc").expect("a folder").flatten().find_map(|process| {
        let pid = process.file_name().to_str()?.parse().ok()?;
        let status = fs::read_to_string(process.path().join("status")).ok()?;
        status.lines().any(|line| lines.iter().any(|wanted| wanted == line)).then_some(pid)
    })
}

#[test]
fn a_later_check_finds_what_the_seal_lacks_and_can_be_repeated_and_withdrawn() {
    let cluster = Cluster::start_new(crate::BINARY, Shape { nodes: 3, scheme: "2+1", ..Shape::default() });
    let [dark, other] = ["dark.mp4", "other.mp4"].map(|name| cluster.scratch_path(name).display().to_string());
    run_expecting_success(
        Command::new("ffmpeg").args("-f lavfi -i color=black:s=96x64:r=5:d=20 -g 5".split(' ')).arg(&dark),
    );
    fs::write(&other, "another film").expect("writes");
    run_for_json(&cluster, &format!("ingest {dark} --device D1 --unit U1"));
    let is_dark =
        || run_for_json(&cluster, "--as legal item show dark.mp4")["findings"].to_string().contains("DARK_STRETCH");
    let correct = |how: &str| format!("--as legal item correct dark.mp4 {how} --reason r");
    assert!(!is_dark());

    cluster.run_expecting_failure(1, &correct(&format!("--check {other}")).split(' ').collect::<Vec<_>>());
    assert!(run_for_json(&cluster, &correct(&format!("--check {dark}")))["record"].is_u64() && is_dark());
    assert!(run_for_json(&cluster, &correct(&format!("--check {dark}")))["record"].is_null() && is_dark());
    run_for_json(&cluster, &correct("--unchecked"));
    assert!(!is_dark());

    // A film of under ten seconds stays "not checked", however black it is.
    let short = cluster.scratch_path("short.mp4").display().to_string();
    run_expecting_success(
        Command::new("ffmpeg").args("-f lavfi -i color=black:s=96x64:r=5:d=9".split(' ')).arg(&short),
    );
    run_for_json(&cluster, &format!("ingest {short} --device D1 --unit U1"));
    let said = cluster.run_expecting_failure(
        1,
        &["--as", "legal", "item", "correct", "short.mp4", "--check", &short, "--reason", "r"],
    );
    assert!(said.contains("10 seconds"), "{said}");
}

#[test]
fn a_takeover_finds_a_dark_film_if_it_is_asked_to_look() {
    let cluster = Cluster::start_new(crate::BINARY, Shape { nodes: 3, scheme: "2+1", ..Shape::default() });
    let [store, index, state] =
        ["store", "index.csv", "state"].map(|name| cluster.scratch_path(name).display().to_string());
    write_file_with_parents(
        Path::new(&index),
        "文件路径,设备编号,单位,开始时间\ndark.mp4,D1,U1,2026-03-01 09:00:00".as_bytes(),
    );
    fs::create_dir(&store).expect("is made");
    let black = "-f lavfi -i color=black:s=96x64:r=5:d=20 -g 5 dark.mp4";
    run_expecting_success(Command::new("ffmpeg").args(black.split(' ')).current_dir(&store));
    run_for_json(&cluster, "--as legal takeover open old --system s --custodian custodian");
    let run = "--as custodian --yes takeover run old --apply --detect-blanks";
    run_for_json(&cluster, &format!("{run} --folder {store} --index {index} --state {state}"));
    assert!(run_for_json(&cluster, "--as legal item show dark.mp4")["findings"].to_string().contains("DARK_STRETCH"));
}

/// A film with its log, a film of several chunks with its index at the end, one that lacks its index, and one with a pause.
fn make_recordings(folder: &Path) -> [(u32, &'static str, Vec<u8>); 5] {
    let film = |options: &str| {
        let made = folder.join("made");
        run_expecting_success(
            Command::new("ffmpeg").args(["-y", "-f", "lavfi", "-i"]).args(options.split(' ')).arg(&made),
        );
        fs::read(made).expect("reads")
    };
    let small = film("testsrc=s=96x64:r=5:d=3 -pix_fmt yuv420p -f mp4");
    let large = film("testsrc=s=640x480:r=10:d=3,noise=alls=90:allf=t -qp 0 -preset ultrafast -pix_fmt yuv420p -f mp4");
    // Near the size up to which pauses are searched, and slow, so that the search jumps often.
    let paused =
        film("testsrc=s=96x64:r=2:d=900 -vf setpts=PTS+60*gte(T\\,450)/TB -fps_mode vfr -muxrate 256k -f mpegts");
    assert!(large.len() > 8 << 20, "{}", large.len());
    let cut = small[..small.len() / 2].to_vec();
    [(1, "MP4", small), (1, "gps", seeded_random_bytes(300, 1)), (2, "MP4", large), (3, "MP4", cut), (4, "MP4", paused)]
}

/// What an item says of its file. How its start was learnt differs by road, and only stations and `ingest` look for blanks.
fn comparable_item_facts(item: &Value) -> Value {
    let of_road = |finding: &&Value| *finding != "TAKEN_OVER" && *finding != "SILENT_STRETCH";
    let findings: Vec<_> = item["media"]["findings"].as_array().into_iter().flatten().filter(of_road).collect();
    let mut facts = json!({ "findings": findings });
    for name in ["recordedStartUnixMs", "recordedEndUnixMs", "lengthMs", "mediaType", "unitId"] {
        facts[name] = item[name].clone();
    }
    for name in ["container", "codecs", "width", "height", "pauses", "companion", "lengthSource", "typeSource"] {
        facts[name] = item["media"][name].clone();
    }
    facts
}

fn numbered_ingest_routes() -> impl Iterator<Item = (u64, &'static str)> {
    (1..).zip(OWN_ROADS.into_iter().chain(OTHER_ROADS))
}

fn cluster_wall_time(cluster: &Cluster) -> UnixMillis {
    expect_json_str(&run_for_json(cluster, "cluster clock")["wall"]).parse().expect("a time")
}

/// Sends each card by the road that its camera is named for.
fn send_cards_by_their_routes(world: &World, cards: &[Card]) {
    let (cluster, built) = (&world.cluster, tempfile::tempdir().expect("a folder"));
    let [python, java] = thread::scope(|scope| {
        let docks = [build_python_dock, build_java_dock].map(|build| {
            let folder = built.path();
            scope.spawn(move || build(folder))
        });
        numbered_ingest_routes()
            .for_each(|(_, camera)| drop(run_for_json(cluster, &format!("device add {camera} --unit U1 --type bwc"))));
        docks.map(|dock| dock.join().expect("it is built"))
    });
    let of = |camera: &str| -> Vec<_> { cards.iter().filter(|card| card.camera == camera).collect() };
    send_by_station(cluster, &of("STATION"));
    of("INGEST").iter().for_each(|card| send_by_ingest(cluster, card));
    send_by_console(world, &of("CONSOLE"));
    send_by_takeover(cluster, &of("TAKEOVER"));
    of("CURL").iter().for_each(|card| send_by_curl(cluster, card));
    for (camera, mut dock) in [("PYTHON", python), ("JAVA", java)] {
        let folder = cluster.scratch_path(camera);
        run_expecting_success(
            dock.arg(cluster.file_path("context.toml")).arg(camera).arg(folder).current_dir(cluster.scratch_path("")),
        );
    }
}

/// Holds and restricts the film of a card, and returns what is wrong with its companions.
fn protect_film_and_check_companions(cluster: &Cluster, card: &Card, items: &Value) -> Vec<String> {
    let item = |ending: &str| {
        let file = card.files.iter().find(|file| file.ending == ending).expect("it is on the card");
        let found = items.as_array().expect("a list").iter().find(|item| item["blake3"] == file.blake3.as_str());
        expect_json_str(&found.unwrap_or_else(|| panic!("{} did not come", file.path.display()))["item"])
    };
    let view = |item: &str, turn: &str| {
        let asked = json!({ "idempotencyKey": format!("{turn}-{item}"), "itemId": item, "reason": "r" });
        call_over_http(cluster, "recorder", "access.v1.AccessService/BeginView", &asked)
    };
    let (film, hold) = (item("MP4"), format!("{}-{}", card.camera, card.seed));
    let before = view(item("LRV"), "before");
    assert!(before["sessionId"].is_string(), "{hold}: the preview is open at first: {before}");
    run_for_json(cluster, &format!("hold place {hold} --authority court --reason r --item {film}"));
    run_for_json(cluster, &format!("--as secrecy item restrict {film} --kind suspected-secret --reason r"));

    let mut faults = Vec::new();
    for ending in ["LRV", "gps"] {
        let shown = run_for_json(cluster, &format!("--as legal item show {}", item(ending)));
        let told =
            call_over_http(cluster, "legal", "catalog.v1.CatalogService/ShowItem", &json!({ "itemId": item(ending) }));
        let named = told["item"]["media"]["companionOfItemId"].as_str().map(base64_to_hex);
        let checks = [
            ("is not held", shown["holds"] == json!([hold])),
            ("is not closed", view(item(ending), "after")["reason"] == "RESTRICTED"),
            ("names another film", !OWN_ROADS.contains(&card.camera) || named.as_deref() == Some(film)),
        ];
        faults.extend(checks.iter().filter(|(_, is_so)| !is_so).map(|(fault, _)| format!("{hold}: .{ending} {fault}")));
    }
    faults
}

impl Card {
    /// The seed decides the order, and whether there is a photo.
    fn write_random(cluster: &Cluster, (camera, road): (&'static str, u64), seed: u64, now: UnixMillis) -> Self {
        let (mut random, mut kinds) = (Random::new(seed), vec![("MP4", 50_000), ("LRV", 9000), ("gps", 300)]);
        for last in (1..kinds.len()).rev() {
            kinds.swap(last, random.next_index(last + 1));
        }
        if seed % 2 == 1 {
            // A sender that takes the first namesake would take this one.
            let film = kinds.iter().position(|(ending, _)| *ending == "MP4").expect("a film");
            kinds.insert(random.next_index(film + 1), ("JPG", 7000));
        }
        let start = now.plus_ms(-600_000 * i64::try_from(seed).expect("small"));
        let name = PathBuf::from(wav_path_on_card(camera, start, u32::try_from(seed).expect("small")));
        let folder = cluster.scratch_path(camera).join(seed.to_string());
        let files = (0..).zip(kinds).map(|(position, (ending, size_bytes))| {
            let content = seeded_random_bytes(size_bytes, road * 1000 + seed * 10 + position);
            CardFile::write((camera, &folder), position, (&name, ending), &content)
        });
        Self { camera, seed, span: Some([start, start.plus_ms(60_000)]), files: files.collect(), folder }
    }

    /// The same files for every camera, five minutes apart. Only their names tell their times.
    fn write_with_media(
        cluster: &Cluster,
        camera: &'static str,
        start: UnixMillis,
        media: &[(u32, &'static str, Vec<u8>)],
    ) -> Self {
        let folder = cluster.scratch_path(camera).join("1");
        let files = (0..).zip(media).map(|(position, (number, ending, content))| {
            let name = PathBuf::from(wav_path_on_card(camera, start.plus_ms(i64::from(*number) * 300_000), *number));
            CardFile::write((camera, &folder), position, (&name, ending), content)
        });
        Self { camera, seed: 1, span: None, files: files.collect(), folder }
    }

    fn paths(&self) -> Vec<&str> {
        self.files.iter().map(|file| file.path.to_str().expect("UTF-8")).collect()
    }
}

impl CardFile {
    fn write(
        (camera, folder): (&str, &Path),
        position: u64,
        (name, ending): (&Path, &'static str),
        content: &[u8],
    ) -> Self {
        let path = if ["PYTHON", "JAVA"].contains(&camera) {
            // The docks of the manual read a time at the start of a name, and go through the folders in order.
            let (_, timed) = name.to_str().and_then(|name| name.split_once("_000001")).expect("a camera's name");
            folder.join(position.to_string()).join(timed).with_extension(ending)
        } else {
            folder.join(name).with_extension(ending)
        };
        write_file_with_parents(&path, content);
        Self { ending, path, blake3: blake3::hash(content).to_string() }
    }
}

fn send_by_station(cluster: &Cluster, cards: &[&Card]) {
    let mut dock = Dock::new(cluster, "a", 1, "");
    dock.start();
    for card in cards {
        dock.plug_card(1, &card.folder);
        wait_for("the card's items", || {
            let listed = run_for_json(cluster, "item list --device STATION").to_string();
            card.files.iter().all(|file| listed.contains(&file.blake3))
        });
        dock.pull_card(1);
        wait_for("an empty bay", || dock.status()["bays"][0]["docked"] == false);
    }
}

fn send_by_ingest(cluster: &Cluster, card: &Card) {
    cluster.run_expecting_success(&[&["ingest", "--device", card.camera, "--unit", "U1"], &card.paths()[..]].concat());
}

fn send_by_console(world: &World, cards: &[&Card]) {
    let chromium = Chromium::start();
    chromium.open(&world.origins[0], "/login");
    chromium.adopt_visitor_login(&world.logged_in_visitor("recorder"));
    chromium.open(&world.origins[0], "/upload");
    chromium.fill("#files", &cards.iter().flat_map(|card| card.paths()).collect::<Vec<_>>().join("\n"));
    chromium.click("option[value=CONSOLE]");
    chromium.wait_until_js_true("!start.disabled");
    chromium.click("#start");
    chromium.wait_until_js_true("!finished.hidden");
    chromium.close_asserting_no_faults();
}

fn send_by_takeover(cluster: &Cluster, cards: &[&Card]) {
    let (store, index) = (cluster.scratch_path("TAKEOVER"), cluster.scratch_path("index.csv"));
    let mut lines = vec!["文件路径,设备编号,单位".to_owned()];
    for file in cards.iter().flat_map(|card| &card.files) {
        lines.push(format!("{},TAKEOVER,U1", file.path.strip_prefix(&store).expect("it is below").display()));
    }
    write_file_with_parents(&index, lines.join("\n").as_bytes());
    run_for_json(cluster, "--as legal takeover open old --system s --custodian custodian");
    let mut run = cluster.build_command(&["--as", "custodian", "--yes", "takeover", "run", "old", "--apply"]);
    run_expecting_success(
        run.arg("--folder").arg(store).arg("--index").arg(index).arg("--state").arg(cluster.scratch_path("old.state")),
    );
}

/// As `docs/use/http.md` does it.
fn send_by_curl(cluster: &Cluster, card: &Card) {
    for file in &card.files {
        let (content, name) = (fs::read(&file.path).expect("reads"), file.path.file_name().and_then(|it| it.to_str()));
        let (size, key) = (content.len().to_string(), &file.blake3[..16]);
        let [start, end] = card.span.unwrap_or_default().map(|time| time.0.to_string());
        let original = json!({
            "deviceId": card.camera, "unitId": "U1", "fileName": name,
            "recordedStartUnixMs": start, "recordedEndUnixMs": end,
        });
        let open = json!({ "idempotencyKey": format!("open-{key}"), "sizeBytes": size, "original": original });
        let item = call_over_http(cluster, "station", "ingest.v1.IngestService/OpenUpload", &open)["itemId"].take();
        let id = base64_to_hex(expect_json_str(&item));
        run_expecting_success(
            curl_command(cluster, "station", &format!("uploads/{id}")).args(["--fail", "-T"]).arg(&file.path),
        );
        let sha256 = hex::encode(Sha256::digest(&content));
        let seal =
            json!({ "idempotencyKey": format!("seal-{key}"), "itemId": item, "sizeBytes": size, "sha256": sha256 });
        let sealed = call_over_http(cluster, "station", "ingest.v1.IngestService/Seal", &seal);
        assert!(sealed["reason"].is_null(), "{sealed}");
    }
}

/// Builds the Python package, and returns the dock of the manual.
fn build_python_dock(folder: &Path) -> Command {
    let source = build_library_and_example("python", folder, ("dock.md", "dock.py"));
    let tools = run_expecting_success(Command::new(Path::new(ROOT).join("scripts/tools.sh")).arg("python-client"));
    let mut dock = Command::new(Path::new(tools.trim()).join("bin/python"));
    dock.arg("-B").arg(source).env("PYTHONPATH", folder.join("site"));
    dock
}

/// The same for the Java library. Java compiles a single file itself.
fn build_java_dock(folder: &Path) -> Command {
    let source = build_library_and_example("java", folder, ("java.md", "SafeDock.java"));
    let mut dock = Command::new("java");
    dock.args(["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp"]).arg(folder.join("*")).arg(source);
    dock
}

/// Builds a library into a folder, and writes the first program of its page beside it.
fn build_library_and_example(language: &str, folder: &Path, (page, name): (&str, &str)) -> PathBuf {
    run_expecting_success(Command::new(Path::new(ROOT).join("scripts/clients.sh")).arg(language).arg(folder));
    let page = fs::read_to_string(Path::new(ROOT).join("docs/clients").join(page)).expect("reads");
    let block = page.split_once(&format!("```{language}\n")).and_then(|(_, rest)| rest.split_once("```"));
    write_file_with_parents(&folder.join(name), block.expect("a program").0.as_bytes());
    folder.join(name)
}

/// The answer or the error of a call over HTTP.
fn call_over_http(cluster: &Cluster, who: &str, method: &str, asked: &Value) -> Value {
    let answer = run_expecting_success(
        curl_command(cluster, who, &format!("strongroom.{method}")).arg("--json").arg(asked.to_string()),
    );
    serde_json::from_str(&answer).expect("JSON")
}

fn curl_command(cluster: &Cluster, who: &str, path: &str) -> Command {
    let context = fs::read_to_string(cluster.file_path("context.toml")).expect("reads");
    let node = context.lines().find(|line| line.starts_with("endpoints")).and_then(|line| line.split('"').nth(1));
    let mut curl = Command::new("curl");
    curl.args(["-sS", "--cacert"]).arg(cluster.file_path("pki/client-ca.pem"));
    curl.arg("--cert").arg(cluster.file_path(&format!("identities/{who}.pem")));
    curl.arg("--key").arg(cluster.file_path(&format!("identities/{who}.key")));
    curl.arg(format!("https://{}/{path}", node.expect("an endpoint")));
    curl
}

fn run_for_json(cluster: &Cluster, line: &str) -> Value {
    cluster.run_for_json(&line.split(' ').collect::<Vec<_>>())
}

fn base64_to_hex(base64: &str) -> String {
    hex::encode(BASE64_STANDARD.decode(base64).expect("base64"))
}

fn expect_json_str(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("{value} is no text"))
}

/// Returns what it printed.
#[track_caller]
fn run_expecting_success(command: &mut Command) -> String {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?} could not be started: {error}"));
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    assert!(output.status.success(), "{command:?}:\n{stdout}\n{stderr}");
    stdout
}
