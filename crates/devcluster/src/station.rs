//! The ingest station of a local cluster. It is the real service; only its bays are plain folders. A folder that is moved to
//! `bays/N` is a docked card.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use strongroom_bootstrap::home::{create_private_folder, write_private_atomically};
use strongroom_client::Failure;
use strongroom_i18n::Lang;
use strongroom_station::board::{Tile, TileColour};
use strongroom_station::config::Config;
use strongroom_station::wall;
use strongroom_types::{UnixMillis, msg};
use tokio::time::{Instant, sleep};

use crate::create::UNIT;
use crate::folder::DevFolder;
use crate::process::{self, Process};

const BAYS: u32 = 10;
const TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The station's folder, whether it was made or not.
pub struct StationFolder {
    path: PathBuf,
    context: PathBuf,
}

/// Where a camera of the model `dcim` puts a film.
pub fn film_path_on_card(device: &str, start: UnixMillis, counter: u32, is_marked: bool) -> String {
    let time: String = start.to_string().chars().filter(char::is_ascii_digit).take(14).collect();
    format!("DCIM/{device}_000001{time}_{counter:04}{}.MP4", if is_marked { "_IMP" } else { "" })
}

impl StationFolder {
    pub fn for_cluster(cluster: &DevFolder) -> Self {
        Self { path: cluster.root().join("station"), context: cluster.context_file() }
    }

    pub fn exists(&self) -> bool {
        self.config_file().exists()
    }

    /// Makes and starts it, and returns when it answers.
    pub async fn create_and_start(&self) -> Result<(), Failure> {
        if !self.exists() {
            create_private_folder(&self.path.join("bays"))?;
            let head = format!(
                "unit = \"{UNIT}\"\nstate = \"state\"\nmounts = \"bays\"\nwall = \"127.0.0.1:0\"\nclear = [\"dcim\"]\n"
            );
            let text = (1..=BAYS).fold(head, |text, bay| format!("{text}\n[[bay]]\nname = \"{bay}\"\n"));
            write_private_atomically(&self.config_file(), text.as_bytes())?;
        }
        process::start(self)?;
        self.wait_for_bay(1, |_| true).await.map(drop)
    }

    /// The address of its wall screen, while it runs.
    pub fn wall_screen_url(&self) -> Option<String> {
        process::running_pid(self)?;
        Some(format!("http://{}", wall::find_listen_address(&Config::load(&self.config_file()).ok()?)))
    }

    /// Docks a card with these files, and waits until the bay is red, or green and cleared.
    pub async fn dock_card_and_wait(&self, bay: u32, files: &[(String, Vec<u8>)]) -> Result<Tile, Failure> {
        let card = self.path.join("card");
        let docked = self.path.join(format!("bays/{bay}"));
        for (name, bytes) in files {
            let path = card.join(name);
            let written = path.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| fs::write(&path, bytes));
            written.map_err(Failure::file_error_mapper("write", &path))?;
        }
        fs::rename(&card, &docked).map_err(Failure::file_error_mapper("create", &docked))?;
        self.wait_for_bay(bay, |tile| {
            tile.state == TileColour::Trouble || (tile.state == TileColour::Sealed && tile.deleted > 0)
        })
        .await
    }

    /// Where it keeps the receipts that it has verified.
    pub fn receipts_folder(&self) -> PathBuf {
        self.path.join("state/receipts")
    }

    async fn wait_for_bay(&self, bay: u32, is_reached: impl Fn(&Tile) -> bool) -> Result<Tile, Failure> {
        let config = Config::load(&self.config_file())?;
        let began = Instant::now();
        while began.elapsed() < TIMEOUT && process::running_pid(self).is_some() {
            let tiles = wall::fetch_station_status(&config, Lang::En).map(|status| status.bays).unwrap_or_default();
            if let Some(tile) = tiles.into_iter().find(|tile| tile.bay == bay.to_string() && is_reached(tile)) {
                return Ok(tile);
            }
            sleep(POLL_INTERVAL).await;
        }
        Err(Failure::failed(msg!("dev-station-failed", bay))
            .or_hint(msg!("hint-see-process-log", path = self.log().display())))
    }

    fn config_file(&self) -> PathBuf {
        self.path.join("station.toml")
    }
}

impl Process for StationFolder {
    fn name(&self) -> &'static str {
        "station"
    }

    fn folder(&self) -> &Path {
        &self.path
    }

    fn log(&self) -> PathBuf {
        self.path.join("station.log")
    }

    fn arguments(&self) -> Vec<OsString> {
        let files = ["--config".into(), self.config_file().into(), "--context".into(), self.context.clone().into()];
        ["station", "run"].map(OsString::from).into_iter().chain(files).collect()
    }
}
