//! Wall clocks that are moved under running nodes, by libfaketime and a file in each node's own folder. Clients have no such file and
//! keep this machine's clock; boot ids are in [`boots`].

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};

use crate::boots;
use crate::cluster::Cluster;

/// What nodes need in their environment, with a library for boot ids that is compiled into `own`.
///
/// # Panics
/// Where this machine has no libfaketime.
#[must_use]
pub fn prepare_faketime_environment(own: &Path) -> Vec<(OsString, OsString)> {
    let faketime = find_faketime_library().expect("libfaketime is missing: scripts/bootstrap.sh --test installs it");
    let variables: [(&str, OsString); 4] = [
        ("LD_PRELOAD", format!("{}:{}", faketime.display(), boots::compile_boot_id_shim(own).display()).into()),
        // Looked for in the folder that a process runs in.
        ("FAKETIME_TIMESTAMP_FILE", "clock-offset".into()),
        ("FAKETIME_NO_CACHE", "1".into()),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1".into()),
    ];
    variables.into_iter().map(|(name, value)| (name.into(), value)).collect()
}

fn find_faketime_library() -> Option<PathBuf> {
    let folders = fs::read_dir("/usr/lib").ok()?.flatten().map(|entry| entry.path().join("faketime"));
    let places = folders.chain([PathBuf::from("/usr/lib/faketime"), PathBuf::from("/usr/local/lib/faketime")]);
    places.map(|folder| folder.join("libfaketimeMT.so.1")).find(|path| path.exists())
}

/// Sets wall clocks off, by what libfaketime calls it, such as `+3h`.
///
/// # Panics
/// Where a node's folder cannot be written.
pub fn set_offset(cluster: &Cluster, nodes: &[&str], offset: &str) {
    for node in nodes {
        let [draft, file] =
            ["next-offset", "clock-offset"].map(|name| cluster.file_path(&format!("nodes/{node}/{name}")));
        fs::write(&draft, offset).and_then(|()| fs::rename(&draft, file)).expect("writes an offset");
    }
}
