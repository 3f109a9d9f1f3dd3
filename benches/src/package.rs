//! A package against the plain verified read of the same items, and its verification against hashing them.
//!
//! All runs are of the real command line, into memory. They take turns, and the median of each counts.

use std::fs::{self, File};
use std::path::Path;
use std::time::Instant;

use anyhow::{Context, Result};
use strongroom_package::FileDigests;
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes};

use crate::{Scale, cluster::create_ram_temp_folder, print_progress};

const ITEMS: usize = 8;
const ROUNDS: usize = 3;
/// What the forms need of items that are in no activity and no case.
const FIELDS: [&str; 7] = ["case_no", "purpose_of_proof", "witness", "officers", "category", "matter", "record_item"];

pub(crate) fn measure(binary: &Path, scale: Scale) -> Result<Vec<(&'static str, f64)>> {
    print_progress("package: six nodes come up");
    let cluster = Cluster::start_new(binary, Shape::default());
    let memory = create_ram_temp_folder()?;
    let item_mib = scale.pick(256, 4);
    let mut submit = "--as legal request submit --act copy --reason bench".to_owned();
    for number in 0..ITEMS {
        let file = memory.path().join(format!("{number}.mp4"));
        fs::write(&file, seeded_random_bytes(item_mib << 20, number as u64))?;
        submit = submit + " --item " + cluster.ingest(&file)["item"].as_str().context("an item")?;
        fs::remove_file(file)?;
    }
    let seconds = |line: &str| {
        let began = Instant::now();
        cluster.run_expecting_success(&line.split(' ').collect::<Vec<_>>());
        began.elapsed().as_secs_f64()
    };
    let folder = memory.path().join("out");
    let to = folder.display();
    let fields = FIELDS.map(|name| format!("--field {name}=1")).join(" ");
    // A request of its own for each run, so that every package is a first one.
    let mut count = 0;
    let mut granted = || {
        count += 1;
        seconds(&submit);
        seconds(&format!("--as approver request approve REQ-{count}"));
        format!("REQ-{count}")
    };
    let mut rounds = Vec::new();
    for round in 1..=ROUNDS {
        print_progress(&format!("package: round {round} of {ROUNDS}"));
        let read = seconds(&format!("copy-out {} --to {to}", granted()));
        fs::remove_dir_all(&folder)?;
        let bare = seconds(&format!("package make {} --to {to} --no-forms", granted()));
        fs::remove_dir_all(&folder)?;
        let request = granted();
        let made = seconds(&format!("package make {request} --to {to} {fields}"));
        let verified = seconds(&format!("verify {to}/{request}"));
        let began = Instant::now();
        for entry in fs::read_dir(folder.join(request).join("data/originals"))? {
            FileDigests::from_reader(&mut File::open(entry?.path())?)?;
        }
        rounds.push([read, bare, made, verified, began.elapsed().as_secs_f64()]);
        fs::remove_dir_all(&folder)?;
    }
    let [read, bare, made, verified, hashed] = std::array::from_fn(|run| {
        rounds.sort_by(|one, other| one[run].total_cmp(&other[run]));
        rounds[ROUNDS / 2][run]
    });
    let mib = (ITEMS * item_mib) as f64;
    Ok(vec![
        ("package_mib", mib),
        ("package_plain_read_mib_s", mib / read),
        ("package_make_mib_s", mib / made),
        ("package_forms_s", made - bare),
        ("package_make_percent_of_plain", 100.0 * read / made),
        ("package_no_forms_percent_of_plain", 100.0 * read / bare),
        ("package_plain_hashing_mib_s", mib / hashed),
        ("package_verify_mib_s", mib / verified),
        ("package_verify_percent_of_plain", 100.0 * hashed / verified),
    ])
}
