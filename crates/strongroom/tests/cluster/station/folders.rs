//! Watched folders: a vendor's share that is only read, and a drop folder that is cleared.

use std::fs;
use std::io::Write as _;

use strongroom_testkit::dock::{Dock, make_wav_bytes, wav_path_on_card, write_file_with_parents};
use strongroom_testkit::wait_for;

use super::{items_with_content, run_for_rows, start_cluster, start_of_next_second, was_cleared};

const FOLDERS: &str = "[[folder]]\nname = 'share'\npath = 'share'\nmarker = 'mounted'\nscan = '200ms'\nsettle = '1s'\n\
                       [[folder]]\nname = 'drop'\npath = 'drop'\nclear = true\nscan = '200ms'\nsettle = '1s'";

#[test]
fn a_folder_gives_each_finished_file_once_and_a_lost_share_stops_no_other() {
    let cluster = start_cluster();
    let mut dock = Dock::new(&cluster, "s", 0, FOLDERS);
    let (share, dropped) = (dock.path("share"), dock.path("drop"));
    let name = |counter| wav_path_on_card("D1", start_of_next_second().plus_ms(-60_000), counter);
    let is_sealed = |bytes: &[u8]| !items_with_content(&cluster, bytes).is_empty();
    let [whole, paused, renamed, own, late] = [1, 2, 3, 4, 5].map(|seed| make_wav_bytes(4, seed));
    let paths = [1, 2, 3].map(|counter| share.join(name(counter)));
    write_file_with_parents(&share.join("mounted"), b"");
    write_file_with_parents(&paths[0], &whole);
    write_file_with_parents(&paths[1], &paused[..9000]);
    write_file_with_parents(&paths[2].with_extension("WAV.filepart"), &renamed);
    fs::create_dir(&dropped).expect("a folder");
    dock.start();

    wait_for("the finished file", || is_sealed(&whole));
    write_file_with_parents(&paths[1], &paused);
    fs::rename(paths[2].with_extension("WAV.filepart"), &paths[2]).expect("renames");
    wait_for("the others", || is_sealed(&paused) && is_sealed(&renamed));
    assert!(items_with_content(&cluster, &whole)[0].to_string().contains("VIA_FOLDER"));

    // A share that is not mounted is an empty folder.
    fs::rename(&share, dock.path("away")).and_then(|()| fs::create_dir(&share)).expect("moves");
    assert!(
        dock.wait_for_bay_summary("share", "share-lost 0/0 -0")["troubles"][0]["remedy"].to_string().contains("mount")
    );
    let path = dropped.join(name(4));
    let slow = dropped.join(name(6)).with_extension("JPG");
    write_file_with_parents(&path, &own);
    write_file_with_parents(&slow, b"\xff\xd8\xff\xe0 its writer pauses");
    let mut writer = fs::File::options().append(true).open(&slow).expect("opens");
    wait_for("the first part", || is_sealed(b"\xff\xd8\xff\xe0 its writer pauses"));
    std::thread::sleep(std::time::Duration::from_secs(2));
    writer.write_all(b" and goes on").expect("writes");
    wait_for("the clearing of the drop folder", || !path.exists() && !slow.exists());
    assert!(
        was_cleared(&cluster, &items_with_content(&cluster, &own)[0])
            && is_sealed(b"\xff\xd8\xff\xe0 its writer pauses and goes on")
    );

    dock.kill();
    fs::rename(dock.path("away"), &share).expect("moves");
    write_file_with_parents(&share.join(name(5)), &late);
    write_file_with_parents(&dropped.join("家.wav"), &make_wav_bytes(1, 6));
    dock.start();
    wait_for("what came meanwhile", || is_sealed(&late));
    dock.wait_for_bay_summary("drop", "foreign 0/0 -0");
    assert_eq!(run_for_rows(&cluster, "item list").len(), 7);
    assert!(paths.iter().all(|path| path.exists()) && dropped.join("家.wav").exists());
}
