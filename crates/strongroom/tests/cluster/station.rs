//! The service of an ingest station against a real cluster. Cards are folders here; `tests/machines/station.sh` has real ones.

mod copies;
mod cuts;
mod day;
mod folders;
mod mishaps;
mod morning;

use std::path::Path;
use std::time::SystemTime;

use serde_json::Value;
use strongroom_testkit::dock::{make_wav_bytes, wav_path_on_card, write_file_with_parents};
use strongroom_testkit::{Cluster, Shape};
use strongroom_types::UnixMillis;

use crate::BINARY;

fn start_cluster() -> Cluster {
    Cluster::start_new(BINARY, Shape::three_nodes())
}

/// The whole second that comes next, as a camera's names have it.
#[allow(clippy::disallowed_methods, reason = "cameras record by the same clock as the cluster's")]
pub(crate) fn start_of_next_second() -> UnixMillis {
    let seconds = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("after 1970").as_secs();
    UnixMillis(1000 * i64::try_from(seconds + 1).expect("fits"))
}

fn run_for_json(cluster: &Cluster, words: &str) -> Value {
    cluster.run_for_json(&words.split(' ').collect::<Vec<_>>())
}

fn run_for_rows(cluster: &Cluster, words: &str) -> Vec<Value> {
    run_for_json(cluster, words).as_array().expect("a list").clone()
}

/// The items that have these bytes.
pub(crate) fn items_with_content(cluster: &Cluster, bytes: &[u8]) -> Vec<Value> {
    let digest = blake3::hash(bytes).to_string();
    run_for_rows(cluster, "item list --limit 1000")
        .into_iter()
        .filter(|item| item["blake3"] == digest.as_str())
        .collect()
}

fn was_cleared(cluster: &Cluster, item: &Value) -> bool {
    let history = run_for_rows(cluster, &format!("item history {}", item["item"].as_str().expect("an item")));
    history.iter().any(|record| record["act"] == "device.clear" && record["result"] == "done")
}

#[test]
fn check_and_setup_need_no_cluster_and_change_no_card() {
    let folder = tempfile::tempdir().expect("a folder");
    let run = |words: &str| {
        let mut command = std::process::Command::new(BINARY);
        command
            .args(words.split(' '))
            .current_dir(folder.path())
            .env("LANG", "C")
            .env("STRONGROOM_STATION", "etc/station.toml");
        let output = command.output().expect("runs");
        (output.status.code(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
    };
    let put = |name: &str, bytes: &[u8]| write_file_with_parents(&folder.path().join(Path::new(name)), bytes);
    put(
        &format!("card/{}", wav_path_on_card("A1", "2026-01-05T08:30:00".parse().expect("a time"), 1)),
        &make_wav_bytes(3, 1),
    );
    put("card/wifi.ini", b"password=1");
    put("stick/家.wav", &make_wav_bytes(1, 2));
    for (words, code, expected) in [
        ("station setup", 2, "--unit"),
        ("station setup --unit U1 --folder absent", 1, "absent"),
        ("station setup --unit U1 --folder stick", 0, "folder-1"),
        ("station setup --unit U2", 2, "is for unit U1"),
        ("station setup --folder stick --folder card", 0, "folder-1 folder-2\n"),
        ("station check card", 0, "Nothing is deleted"),
        ("station check card --output json", 0, "2026-01-05T08:30:03"),
        ("station check card --lang zh", 0, "wifi.ini"),
        ("station check stick", 1, "fit a camera model"),
        ("station check absent", 1, "absent"),
    ] {
        let (found, said) = run(words);
        assert!(found == Some(code) && said.replace(", ", " ").contains(expected), "{words}: {found:?}: {said}");
    }
}
