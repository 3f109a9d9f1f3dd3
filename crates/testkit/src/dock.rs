//! The service of an ingest station as a process, with folders for cards. It is killed with the value.

use std::ffi::OsString;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, ExitStatus};

use serde_json::Value;
use strongroom_types::UnixMillis;

use crate::{Cluster, poll_until_true_or_timeout, seeded_random_bytes};

/// The folder of all stations, beside the cluster's.
pub const STATIONS: &str = "stations";

/// A station of unit `U1` that clears cameras of the model `dcim`.
#[derive(Debug)]
pub struct Dock<'a> {
    cluster: &'a Cluster,
    folder: PathBuf,
    /// The identity that it acts as.
    pub identity: &'static str,
    /// More for its environment, such as a shim.
    pub environment: Vec<(OsString, OsString)>,
    child: Option<Child>,
}

/// A sound of so many seconds that differs from seed to seed.
#[must_use]
pub fn make_wav_bytes(seconds: u32, seed: u64) -> Vec<u8> {
    let size = 8000 * seconds;
    let format = [16, 0x0001_0001, 8000, 8000, 0x0008_0001].map(u32::to_le_bytes).concat();
    [
        b"RIFF",
        &(size + 36).to_le_bytes()[..],
        b"WAVEfmt ",
        &format,
        b"data",
        &size.to_le_bytes(),
        &seeded_random_bytes(size as usize, seed),
    ]
    .concat()
}

/// Where a camera of the model `dcim` puts it.
#[must_use]
pub fn wav_path_on_card(device: &str, start: UnixMillis, counter: u32) -> String {
    let time: String = start.to_string().chars().filter(char::is_ascii_digit).take(14).collect();
    format!("DCIM/{device}_000001{time}_{counter:04}.WAV")
}

/// Writes a file and the folders above it.
///
/// # Panics
///
/// As all of this module: where the machine does not do what must succeed.
pub fn write_file_with_parents(path: &Path, bytes: &[u8]) {
    fs::create_dir_all(path.parent().expect("a folder")).and_then(|()| fs::write(path, bytes)).expect("writes");
}

impl<'a> Dock<'a> {
    /// Writes its settings: the bays `1` to `bays`, and `more`.
    #[must_use]
    pub fn new(cluster: &'a Cluster, name: &str, bays: u32, more: &str) -> Self {
        let folder = cluster.scratch_path(STATIONS).join(name);
        let head =
            format!("unit = 'U1'\nstate = 'state'\nmounts = 'bays'\nwall = '127.0.0.1:0'\nclear = ['dcim']\n{more}\n");
        let text = (1..=bays).fold(head, |text, bay| format!("{text}[[bay]]\nname = '{bay}'\n"));
        write_file_with_parents(&folder.join("station.toml"), text.as_bytes());
        fs::create_dir(folder.join("bays")).expect("a folder");
        Self::in_folder(cluster, folder)
    }

    /// The station whose `station.toml` is in this folder.
    #[must_use]
    pub const fn in_folder(cluster: &'a Cluster, folder: PathBuf) -> Self {
        Self { cluster, folder, identity: "station", environment: Vec::new(), child: None }
    }

    /// A path in its folder.
    #[must_use]
    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }

    /// Starts it, without waiting.
    pub fn start(&mut self) {
        let log = File::options().create(true).append(true).open(self.folder.with_extension("log")).expect("a log");
        let mut command = self.cluster.build_command(&["station", "run", "--as", self.identity, "--config"]);
        command.arg(self.path("station.toml")).envs(self.environment.clone()).stderr(log);
        self.child = Some(command.spawn().expect("the binary runs"));
    }

    /// Its process, unless that has ended.
    pub fn pid(&mut self) -> Option<u32> {
        let child = self.child.as_mut()?;
        child.try_wait().expect("asks").is_none().then(|| child.id())
    }

    /// How its process ended, unless that still runs.
    pub fn exit_status(&mut self) -> Option<ExitStatus> {
        self.child.as_mut()?.try_wait().expect("asks")
    }

    /// Ends it without warning.
    pub fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            let _ = (child.kill(), child.wait());
        }
    }

    /// Docks the card that is this folder.
    pub fn plug_card(&self, bay: u32, card: &Path) {
        std::os::unix::fs::symlink(card, self.path(&format!("bays/{bay}"))).expect("the bay is empty");
    }

    pub fn pull_card(&self, bay: u32) {
        fs::remove_file(self.path(&format!("bays/{bay}"))).expect("a card is there");
    }

    /// What `station status` says; null where the station does not answer.
    #[must_use]
    pub fn status(&self) -> Value {
        let asked = self
            .cluster
            .build_command(&["station", "status", "--output", "json", "--config"])
            .arg(self.path("station.toml"))
            .output();
        serde_json::from_slice(&asked.expect("the binary runs").stdout).unwrap_or_default()
    }

    /// The address of its wall screen.
    #[must_use]
    pub fn wall_url(&self) -> String {
        format!("http://{}", fs::read_to_string(self.path("state/wall")).expect("it has started"))
    }

    /// Waits until a bay or folder is as [`bay_summary`] tells it.
    #[track_caller]
    pub fn wait_for_bay_summary(&self, bay: impl ToString, expected: &str) -> Value {
        let bay = bay.to_string();
        let mut tile = Value::Null;
        let is_so = poll_until_true_or_timeout(|| {
            tile = find_bay_in_status(&self.status(), &bay);
            bay_summary(&tile) == expected
        });
        assert!(is_so, "bay {bay} is {}, and not {expected}: {tile:#}", bay_summary(&tile));
        tile
    }
}

/// One bay of a status.
#[must_use]
pub fn find_bay_in_status(status: &Value, bay: &str) -> Value {
    status["bays"].as_array().into_iter().flatten().find(|tile| tile["bay"] == bay).cloned().unwrap_or_default()
}

/// Its troubles or else its state, then the files that are sealed, found and deleted: `spooled 0/2 -0`.
#[must_use]
pub fn bay_summary(tile: &Value) -> String {
    let troubles: Vec<_> =
        tile["troubles"].as_array().into_iter().flatten().filter_map(|told| told["trouble"].as_str()).collect();
    let state =
        if troubles.is_empty() { tile["state"].as_str().unwrap_or_default().to_owned() } else { troubles.join("+") };
    format!("{state} {}/{} -{}", tile["sealed"], tile["files"], tile["deleted"])
}

impl Drop for Dock<'_> {
    #[expect(clippy::print_stderr, reason = "the test runner shows it beside the failure")]
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            eprintln!("{}", fs::read_to_string(self.folder.with_extension("log")).unwrap_or_default());
        }
    }
}
