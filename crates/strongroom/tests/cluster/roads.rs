//! Roads are equal: whichever client brings a card, what holds and closes a film does so for its preview and its log.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use strongroom_testkit::dock::{Dock, put, sound_name};
use strongroom_testkit::{Cluster, Random, bytes, wait_for};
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
    start: UnixMillis,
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
    let built = tempfile::tempdir().expect("a folder");
    let (world, [python, java]) = thread::scope(|scope| {
        let docks = [python_dock, java_dock].map(|build| {
            let folder = built.path();
            scope.spawn(move || build(folder))
        });
        (World::up(), docks.map(|dock| dock.join().expect("it is built")))
    });
    let (cluster, mut cards) = (&world.cluster, Vec::new());
    let now: UnixMillis = text(&say(cluster, "cluster clock")["wall"]).parse().expect("a time");
    for (number, camera) in (1..).zip(OWN_ROADS.into_iter().chain(OTHER_ROADS)) {
        say(cluster, &format!("device add {camera} --unit U1 --type bwc"));
        cards.extend(SEEDS.map(|seed| Card::write(cluster, (camera, number), seed, now)));
    }
    let of = |camera: &str| -> Vec<_> { cards.iter().filter(|card| card.camera == camera).collect() };
    by_station(cluster, &of("STATION"));
    of("INGEST").iter().for_each(|card| by_ingest(cluster, card));
    by_console(&world, &of("CONSOLE"));
    by_takeover(cluster, &of("TAKEOVER"));
    of("CURL").iter().for_each(|card| by_curl(cluster, card));
    for (camera, mut dock) in [("PYTHON", python), ("JAVA", java)] {
        let folder = cluster.path(camera);
        succeed(dock.arg(cluster.file("context.toml")).arg(camera).arg(folder).current_dir(cluster.path("")));
    }

    let items = say(cluster, "item list --limit 1000");
    let faults: Vec<_> = cards.iter().flat_map(|card| protect_and_check(cluster, card, &items)).collect();
    assert!(faults.is_empty(), "{faults:#?}");
}

/// Holds and restricts the film of a card, and returns what is wrong with its companions.
fn protect_and_check(cluster: &Cluster, card: &Card, items: &Value) -> Vec<String> {
    let item = |ending: &str| {
        let file = card.files.iter().find(|file| file.ending == ending).expect("it is on the card");
        let found = items.as_array().expect("a list").iter().find(|item| item["blake3"] == file.blake3.as_str());
        text(&found.unwrap_or_else(|| panic!("{} did not come", file.path.display()))["item"])
    };
    let view = |item: &str, turn: &str| {
        let asked = json!({ "idempotencyKey": format!("{turn}-{item}"), "itemId": item, "reason": "r" });
        call(cluster, "recorder", "access.v1.AccessService/BeginView", &asked)
    };
    let (film, hold) = (item("MP4"), format!("{}-{}", card.camera, card.seed));
    let before = view(item("LRV"), "before");
    assert!(before["sessionId"].is_string(), "{hold}: the preview is open at first: {before}");
    say(cluster, &format!("hold place {hold} --authority court --reason r --item {film}"));
    say(cluster, &format!("--as secrecy item restrict {film} --kind suspected-secret --reason r"));

    let mut faults = Vec::new();
    for ending in ["LRV", "gps"] {
        let shown = say(cluster, &format!("--as legal item show {}", item(ending)));
        let told = call(cluster, "legal", "catalog.v1.CatalogService/ShowItem", &json!({ "itemId": item(ending) }));
        let named = told["item"]["media"]["companionOfItemId"].as_str().map(in_hex);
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
    fn write(cluster: &Cluster, (camera, road): (&'static str, u64), seed: u64, now: UnixMillis) -> Self {
        let (mut random, mut kinds) = (Random::new(seed), vec![("MP4", 50_000), ("LRV", 9000), ("gps", 300)]);
        for last in (1..kinds.len()).rev() {
            kinds.swap(last, random.position(last + 1));
        }
        if seed % 2 == 1 {
            // A sender that takes the first namesake would take this one.
            let film = kinds.iter().position(|(ending, _)| *ending == "MP4").expect("a film");
            kinds.insert(random.position(film + 1), ("JPG", 7000));
        }
        let start = now.plus_ms(-600_000 * i64::try_from(seed).expect("small"));
        let name = PathBuf::from(sound_name(camera, start, u32::try_from(seed).expect("small")));
        let folder = cluster.path(camera).join(seed.to_string());
        let files = (0..).zip(kinds).map(|(position, (ending, size_bytes))| {
            let path = if ["PYTHON", "JAVA"].contains(&camera) {
                // The docks of the manual read a time at the start of a name, and go through the folders in order.
                let (_, timed) = name.to_str().and_then(|name| name.split_once("_000001")).expect("a camera's name");
                folder.join(position.to_string()).join(timed).with_extension(ending)
            } else {
                folder.join(&name).with_extension(ending)
            };
            let content = bytes(size_bytes, road * 1000 + seed * 10 + position);
            put(&path, &content);
            CardFile { ending, path, blake3: blake3::hash(&content).to_string() }
        });
        Self { camera, seed, start, files: files.collect(), folder }
    }

    fn paths(&self) -> Vec<&str> {
        self.files.iter().map(|file| file.path.to_str().expect("UTF-8")).collect()
    }
}

fn by_station(cluster: &Cluster, cards: &[&Card]) {
    let mut dock = Dock::new(cluster, "a", 1, "");
    dock.start();
    for card in cards {
        dock.plug(1, &card.folder);
        wait_for("the card's items", || {
            let listed = say(cluster, "item list --device STATION").to_string();
            card.files.iter().all(|file| listed.contains(&file.blake3))
        });
        dock.pull(1);
        wait_for("an empty bay", || dock.status()["bays"][0]["docked"] == false);
    }
}

fn by_ingest(cluster: &Cluster, card: &Card) {
    cluster.done(&[&["ingest", "--device", card.camera, "--unit", "U1"], &card.paths()[..]].concat());
}

fn by_console(world: &World, cards: &[&Card]) {
    let chromium = Chromium::start();
    chromium.open(&world.origins[0], "/login");
    chromium.take_over(&world.visitor("recorder"));
    chromium.open(&world.origins[0], "/upload");
    chromium.fill("#files", &cards.iter().flat_map(|card| card.paths()).collect::<Vec<_>>().join("\n"));
    chromium.click("option[value=CONSOLE]");
    chromium.until("!start.disabled");
    chromium.click("#start");
    chromium.until("!finished.hidden");
    chromium.close();
}

fn by_takeover(cluster: &Cluster, cards: &[&Card]) {
    let (store, index) = (cluster.path("TAKEOVER"), cluster.path("index.csv"));
    let mut lines = vec!["文件路径,设备编号,单位".to_owned()];
    for file in cards.iter().flat_map(|card| &card.files) {
        lines.push(format!("{},TAKEOVER,U1", file.path.strip_prefix(&store).expect("it is below").display()));
    }
    put(&index, lines.join("\n").as_bytes());
    say(cluster, "--as legal takeover open old --system s --custodian custodian");
    let mut run = cluster.command(&["--as", "custodian", "--yes", "takeover", "run", "old", "--apply"]);
    succeed(run.arg("--folder").arg(store).arg("--index").arg(index).arg("--state").arg(cluster.path("old.state")));
}

/// As `docs/use/http.md` does it.
fn by_curl(cluster: &Cluster, card: &Card) {
    for file in &card.files {
        let (content, name) = (fs::read(&file.path).expect("reads"), file.path.file_name().and_then(|it| it.to_str()));
        let (size, key) = (content.len().to_string(), &file.blake3[..16]);
        let original = json!({
            "deviceId": card.camera, "unitId": "U1", "fileName": name,
            "recordedStartUnixMs": card.start.0.to_string(), "recordedEndUnixMs": card.start.plus_ms(60_000).0.to_string(),
        });
        let open = json!({ "idempotencyKey": format!("open-{key}"), "sizeBytes": size, "original": original });
        let item = call(cluster, "station", "ingest.v1.IngestService/OpenUpload", &open)["itemId"].take();
        let id = in_hex(text(&item));
        succeed(curl(cluster, "station", &format!("uploads/{id}")).args(["--fail", "-T"]).arg(&file.path));
        let sha256 = hex::encode(Sha256::digest(&content));
        let seal =
            json!({ "idempotencyKey": format!("seal-{key}"), "itemId": item, "sizeBytes": size, "sha256": sha256 });
        let sealed = call(cluster, "station", "ingest.v1.IngestService/Seal", &seal);
        assert!(sealed["reason"].is_null(), "{sealed}");
    }
}

/// Builds the Python package, and returns the dock of the manual.
fn python_dock(folder: &Path) -> Command {
    let source = build("python", folder, ("dock.md", "dock.py"));
    let tools = succeed(Command::new(Path::new(ROOT).join("scripts/tools.sh")).arg("python-client"));
    let mut dock = Command::new(Path::new(tools.trim()).join("bin/python"));
    dock.arg("-B").arg(source).env("PYTHONPATH", folder.join("site"));
    dock
}

/// The same for the Java library. Java compiles a single file itself.
fn java_dock(folder: &Path) -> Command {
    let source = build("java", folder, ("java.md", "SafeDock.java"));
    let mut dock = Command::new("java");
    dock.args(["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp"]).arg(folder.join("*")).arg(source);
    dock
}

/// Builds a library into a folder, and writes the first program of its page beside it.
fn build(language: &str, folder: &Path, (page, name): (&str, &str)) -> PathBuf {
    succeed(Command::new(Path::new(ROOT).join("scripts/clients.sh")).arg(language).arg(folder));
    let page = fs::read_to_string(Path::new(ROOT).join("docs/clients").join(page)).expect("reads");
    let block = page.split_once(&format!("```{language}\n")).and_then(|(_, rest)| rest.split_once("```"));
    put(&folder.join(name), block.expect("a program").0.as_bytes());
    folder.join(name)
}

/// The answer or the error of a call over HTTP.
fn call(cluster: &Cluster, who: &str, method: &str, asked: &Value) -> Value {
    let answer = succeed(curl(cluster, who, &format!("strongroom.{method}")).arg("--json").arg(asked.to_string()));
    serde_json::from_str(&answer).expect("JSON")
}

fn curl(cluster: &Cluster, who: &str, path: &str) -> Command {
    let context = fs::read_to_string(cluster.file("context.toml")).expect("reads");
    let node = context.lines().find(|line| line.starts_with("endpoints")).and_then(|line| line.split('"').nth(1));
    let mut curl = Command::new("curl");
    curl.args(["-sS", "--cacert"]).arg(cluster.file("pki/client-ca.pem"));
    curl.arg("--cert").arg(cluster.file(&format!("identities/{who}.pem")));
    curl.arg("--key").arg(cluster.file(&format!("identities/{who}.key")));
    curl.arg(format!("https://{}/{path}", node.expect("an endpoint")));
    curl
}

fn say(cluster: &Cluster, line: &str) -> Value {
    cluster.json(&line.split(' ').collect::<Vec<_>>())
}

fn in_hex(base64: &str) -> String {
    hex::encode(BASE64_STANDARD.decode(base64).expect("base64"))
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("{value} is no text"))
}

/// Returns what it printed.
#[track_caller]
fn succeed(command: &mut Command) -> String {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?} could not be started: {error}"));
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    assert!(output.status.success(), "{command:?}:\n{stdout}\n{stderr}");
    stdout
}
