//! Copies in a spool whose disk is damaged, and those of a sealed camera. `tests/whole` plays the rest of their life.

use std::fs;
use std::path::PathBuf;

use strongroom_testkit::dock::{Dock, make_wav_bytes, wav_path_on_card, write_file_with_parents};
use strongroom_testkit::wait_for;

use super::{items_with_content, run_for_json, run_for_rows, start_cluster, start_of_next_second};

fn spooled_files(dock: &Dock<'_>, ending: &str) -> Vec<PathBuf> {
    let files = fs::read_dir(dock.path("state/spool/encrypted")).expect("a spool").flatten().map(|file| file.path());
    files.filter(|path| path.extension().is_some_and(|own| own == ending)).collect()
}

#[test]
fn a_damaged_key_seals_no_noise_and_a_copy_with_a_damaged_entry_still_obeys() {
    let cluster = start_cluster();
    let (mut dock, card) = (Dock::new(&cluster, "s", 1, ""), cluster.scratch_path("card"));
    write_file_with_parents(
        &card.join(wav_path_on_card("D1", start_of_next_second().plus_ms(-60_000), 1)),
        &make_wav_bytes(1, 1),
    );
    dock.start();
    wait_for("the station", || dock.status()["connected"] == true);
    cluster.run_dev_verb_on_nodes("stop", &["n1", "n2", "n3"]);
    dock.plug_card(1, &card);
    dock.wait_for_bay_summary(1, "spooled 0/1 -0");
    dock.kill();
    dock.pull_card(1);
    let key = spooled_files(&dock, "key").remove(0);
    let whole = fs::read(&key).expect("reads");
    write_file_with_parents(&key, &[if whole[0] == b'0' { b"1" } else { b"0" }, &whole[1..]].concat());
    cluster.start_nodes_until_healthy();
    dock.start();
    dock.wait_for_bay_summary(1, "spool-failed 0/0 -0");
    assert!(run_for_rows(&cluster, "item list").is_empty());

    dock.kill();
    write_file_with_parents(&key, &whole);
    write_file_with_parents(&key.with_extension("entry"), b"\x91");
    dock.start();
    let digest = run_for_rows(&cluster, "holder copies station/1")[0]["blake3"].as_str().expect("a digest").to_owned();
    for who in ["custodian", "secrecy"] {
        run_for_json(&cluster, &format!("--yes --as {who} holder erase station/1 --copy {digest} --reason 损坏"));
    }
    wait_for("its report", || run_for_rows(&cluster, "holder copies station/1").is_empty());
    assert!(spooled_files(&dock, "enc").is_empty() && spooled_files(&dock, "key").is_empty());
}

#[test]
fn b10_what_a_folder_had_while_its_camera_was_sealed_waits_for_the_secrecy_office() {
    let cluster = start_cluster();
    let folder = "[[folder]]\nname = 'share'\npath = 'share'\nscan = '200ms'\nsettle = '200ms'";
    let (mut dock, film) = (Dock::new(&cluster, "s", 0, folder), make_wav_bytes(1, 1));
    run_for_json(&cluster, "--as station secret seal-device D1 --envelope MF-1 --found-by recorder --reason 疑似");
    write_file_with_parents(
        &dock.path("share").join(wav_path_on_card("D1", start_of_next_second().plus_ms(-60_000), 1)),
        &film,
    );
    dock.start();
    dock.wait_for_bay_summary("share", "secret 0/0 -0");
    run_for_json(&cluster, "--as secrecy device restore D1 --note 已审查");
    wait_for("its first report", || !run_for_rows(&cluster, "holder list").is_empty());
    let mut copies = Vec::new();
    wait_for("its copy", || {
        copies = run_for_rows(&cluster, "holder copies station/1");
        !copies.is_empty()
    });
    assert_eq!((copies[0]["order"].as_str(), items_with_content(&cluster, &film).len()), (Some("withhold"), 0));
    let digest = copies[0]["blake3"].as_str().expect("a digest");
    let released =
        cluster.run(&["--as", "secrecy", "holder", "release", "station/1", "--copy", digest, "--reason", "不涉密"]);
    let said = String::from_utf8_lossy(&released.stderr);
    assert!(released.status.success() && said.contains("Copies that station/1 may then send"), "{said}");
    wait_for("its item", || items_with_content(&cluster, &film).len() == 1);
    assert!(items_with_content(&cluster, &film)[0]["restriction"].is_null());
}
