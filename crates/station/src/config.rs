//! `station.toml`. Unknown keys are refused, and relative paths are relative to the file.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::Deserialize;
use strongroom_client::Failure;
use strongroom_i18n::text_file;
use strongroom_types::quantity::{ByteSize, TypedDuration};
use strongroom_types::station::BAYS_MAX;
use strongroom_types::{DeviceId, Joint, Message, UnitId, msg};

use crate::model::{self, CameraModel, Pattern};

pub use crate::parsed::Parsed;

/// Where the package's services read it.
pub const USUAL_PATH: &str = "/etc/strongroom/station.toml";
const FILE_BYTES_MAX: u64 = 1 << 20;
const NAME_BYTES_MAX: usize = 64;

#[derive(Debug, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Config {
    pub unit: Parsed<UnitId>,
    /// The station's entry in the register of devices.
    pub equipment: Option<Parsed<DeviceId>>,
    /// The folder of spool, journal and receipts.
    #[serde(default = "default_state_path")]
    pub state: PathBuf,
    /// The folder in which each docked card appears under its bay's name.
    #[serde(default = "default_mounts_path")]
    pub mounts: PathBuf,
    #[serde(default = "default_wall_address")]
    pub wall: SocketAddr,
    /// Tiles in a row of the wall screen.
    #[serde(default = "default_column_count")]
    pub columns: u8,
    pub spool_max: Option<Parsed<ByteSize>>,
    /// How long a copy stays after it was taken, if it has a receipt and there is room.
    #[serde(default = "default_seconds::<{ 7 * 24 * 3600 }>")]
    pub keep: Parsed<TypedDuration>,
    /// The models whose cameras are cleared.
    #[serde(default)]
    pub clear: Vec<String>,
    /// Whether each film is checked for dark and silent stretches, which needs ffmpeg.
    #[serde(default = "default_true")]
    pub detect_blanks: bool,
    #[serde(default, rename = "bay")]
    pub bays: Vec<Bay>,
    #[serde(default, rename = "folder")]
    pub folders: Vec<Folder>,
    /// The file's own, then the built-in ones.
    #[serde(default, rename = "model")]
    pub models: Vec<CameraModel>,
}

/// A place where a camera is docked.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Bay {
    pub name: String,
    /// As [`crate::usb`] names them. One socket can be two ports, for USB 2 and USB 3.
    #[serde(default)]
    pub ports: Vec<String>,
}

/// A folder that a vendor's dock fills.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Folder {
    pub name: String,
    pub path: PathBuf,
    /// A file in it that tells a lost share from an empty one.
    pub marker: Option<PathBuf>,
    /// The device of everything in it. Without one, the models read it from each path.
    pub device: Option<Parsed<DeviceId>>,
    /// Whether it is our own drop folder, from which files are deleted as from a camera.
    #[serde(default)]
    pub clear: bool,
    #[serde(default = "default_seconds::<30>")]
    pub scan: Parsed<TypedDuration>,
    /// How long a file must stay unchanged.
    #[serde(default = "default_seconds::<120>")]
    pub settle: Parsed<TypedDuration>,
    /// Paths that are not looked at.
    #[serde(default)]
    pub ignore: Vec<Parsed<Pattern>>,
}

impl Config {
    /// Reads and checks the file.
    pub fn load(path: &Path) -> Result<Self, Failure> {
        let text = text_file::read_normalised_toml_text(path)
            .map_err(|error| Failure::file_error_mapper("read", path)(error).or_hint(msg!("hint-run-station-setup")))?;
        Self::parse(&text, path)
    }

    /// Checks the text of the file at `path`.
    pub fn parse(text: &str, path: &Path) -> Result<Self, Failure> {
        let invalid = |detail: Message| Failure::usage(msg!("station-config-invalid", path = path.display(), detail));
        if text.len() as u64 > FILE_BYTES_MAX {
            return Err(invalid(msg!("station-config-too-long", max = FILE_BYTES_MAX)));
        }
        let mut config: Self = toml::from_str(text).map_err(|error| invalid(Message::text(error)))?;
        let mut built_in = model::built_in_camera_models();
        built_in.retain(|model| config.models.iter().all(|own| own.name != model.name));
        config.models.append(&mut built_in);
        let beside = path.parent().unwrap_or_else(|| Path::new(""));
        let folders = config.folders.iter_mut().map(|folder| &mut folder.path);
        for path in folders.chain([&mut config.state, &mut config.mounts]) {
            *path = std::path::absolute(beside.join(&path)).map_err(Failure::file_error_mapper("open", path))?;
        }
        config.validate().map_err(invalid)?;
        Ok(config)
    }

    /// The names of the bays, then those of the folders.
    pub fn bay_and_folder_names(&self) -> impl Iterator<Item = &str> {
        self.bays.iter().map(|bay| bay.name.as_str()).chain(self.folders.iter().map(|folder| folder.name.as_str()))
    }

    fn validate(&self) -> Result<(), Message> {
        let is_plain = |name: &str| {
            (1..=NAME_BYTES_MAX).contains(&name.len())
                && name.chars().all(|one| one.is_alphanumeric() || "-_".contains(one))
        };
        if let Some(name) = self.bay_and_folder_names().find(|name| !is_plain(name)) {
            return Err(msg!("station-name-invalid", name = Message::quoted(name), max = NAME_BYTES_MAX));
        }
        let ports = self.bays.iter().flat_map(|bay| &bay.ports).map(String::as_str);
        let models = self.models.iter().map(|model| model.name.as_str());
        if let Some(name) = first_duplicate(self.bay_and_folder_names())
            .or_else(|| first_duplicate(ports))
            .or_else(|| first_duplicate(models.clone()))
        {
            return Err(msg!("station-name-twice", name = Message::quoted(name)));
        }
        if self.bay_and_folder_names().count() > BAYS_MAX {
            return Err(msg!("station-too-many-bays", max = BAYS_MAX));
        }
        if let Some(name) = self.clear.iter().find(|name| models.clone().all(|known| known != *name)) {
            return Err(msg!(
                "station-model-unknown",
                name = Message::quoted(name),
                models = Joint::Comma.join(models)
            ));
        }
        if !self.wall.ip().is_loopback() {
            return Err(msg!("station-wall-not-loopback"));
        }
        // The station would take its own spool for footage, or clear a folder under another one's rules.
        let places: Vec<_> =
            self.folders.iter().map(|folder| &folder.path).chain([&self.state, &self.mounts]).collect();
        for (index, one) in places.iter().enumerate() {
            if let Some(other) = places[..index].iter().find(|other| one.starts_with(other) || other.starts_with(one)) {
                return Err(msg!("station-folders-overlap", one = one.display(), other = other.display()));
            }
        }
        self.models.iter().try_for_each(CameraModel::validate)
    }
}

fn first_duplicate<'a>(mut names: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let mut seen = BTreeSet::new();
    names.find(|name| !seen.insert(*name))
}

const fn default_seconds<const COUNT: u64>() -> Parsed<TypedDuration> {
    Parsed(TypedDuration(Duration::from_secs(COUNT)))
}

const fn default_true() -> bool {
    true
}

fn default_state_path() -> PathBuf {
    "/var/lib/strongroom-station/state".into()
}

fn default_mounts_path() -> PathBuf {
    "/run/strongroom-bays".into()
}

fn default_wall_address() -> SocketAddr {
    (Ipv4Addr::LOCALHOST, 8470).into()
}

const fn default_column_count() -> u8 {
    5
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mistake_in_the_settings_is_named() {
        let parse =
            |text: &str| Config::parse(&format!("\u{feff}unit = 'U1'\r\n{text}"), Path::new("/etc/station.toml"));
        let config = parse("state = 'state'\nclear = ['dcim']\n[[bay]]\nname = '左-1'").expect("is in order");
        assert_eq!((config.state.as_path(), config.models.len()), (Path::new("/etc/state"), 3));
        for (text, expected) in [
            ("clera = []", "clera"),
            ("clear = ['dcmi']", "dcim, dcam, dav"),
            ("wall = '0.0.0.0:80'", "loopback"),
            ("keep = '7'", "duration"),
            ("[[model]]\nname = 'm'\npaths = ['a']\nutc-offset-minutes = 8", "480"),
            ("[[bay]]\nname = '../a'", "../a"),
            ("[[bay]]\nname = 'a'\n[[folder]]\nname = 'a'\npath = '/srv'", "twice"),
            ("[[folder]]\nname = 'a'\npath = '/var'", "overlap"),
            ("[[model]]\nname = 'm'\npaths = ['(?<devise>.)']", "devise"),
            ("[[model]]\nname = 'm'\npaths = ['(']", "group"),
            ("[[model]]\nname = 'm'\npaths = ['a']\nusb-ids = ['12:34']", "12:34"),
        ] {
            let told = parse(text).expect_err(text).message().render_english();
            assert!(told.contains(expected), "{told}");
        }
    }
}
