//! `station setup`: begins `station.toml` or adds to its end, so that what an operator wrote stays.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{fs, io};

use clap::Args;
use strongroom_client::Failure;
use strongroom_files::file;
use strongroom_i18n::{fields, keys, text_file};
use strongroom_station::config::Config;
use strongroom_station::{usb, wall};
use strongroom_terminal::output::Output;
use strongroom_types::{UnitId, msg};

use super::Settings;
use crate::show;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
const PLUG_TIMEOUT: Duration = Duration::from_secs(300);

#[derive(Debug, Args)]
pub(crate) struct Setup {
    #[command(flatten)]
    at: Settings,
    #[arg(long)]
    unit: Option<UnitId>,
    #[arg(long, value_name = "COUNT", default_value_t = 0)]
    bays: u8,
    #[arg(long = "folder", value_name = "DIR")]
    folders: Vec<PathBuf>,
}

impl Setup {
    pub(super) fn run(self, output: Output) -> Result<(), Failure> {
        let path = &self.at.config;
        let mut text = match (text_file::read_normalised_toml_text(path), &self.unit) {
            (Ok(text), _) => text,
            (Err(error), _) if error.kind() != io::ErrorKind::NotFound => {
                return Err(Failure::file_error_mapper("read", path)(error));
            }
            (Err(_), None) => return Err(Failure::usage(msg!("station-setup-needs-unit"))),
            (Err(_), Some(unit)) => {
                let comment = output.lang.render(&msg!("station-setup-clear-comment"));
                format!("unit = {}\n# {comment}\nclear = []\n", quote_toml_string(unit.as_str()))
            }
        };
        let mut config = Config::parse(&text, path)?;
        if self.unit.as_ref().is_some_and(|unit| *unit != *config.unit) {
            return Err(Failure::usage(msg!("station-setup-other-unit", path = path.display(), unit = *config.unit)));
        }
        for folder in &self.folders {
            let folder = fs::read_dir(folder)
                .and_then(|_| std::path::absolute(folder))
                .map_err(Failure::file_error_mapper("read", folder))?;
            if config.folders.iter().all(|known| known.path != folder) {
                let name = unused_bay_name(&config, "folder-");
                let folder = quote_toml_string(&folder.to_string_lossy());
                text += &format!("\n[[folder]]\nname = \"{name}\"\npath = {folder}\n");
                config = Config::parse(&text, path)?;
            }
        }
        write_config(path, &text)?;
        // Each bay is saved at once, so that the same command goes on after a break.
        while config.bays.len() < self.bays.into() {
            let name = unused_bay_name(&config, "");
            text += &format!(
                "\n[[bay]]\nname = \"{name}\"\nports = [{}]\n",
                quote_toml_string(&await_plugged_port(&config, &name, output)?)
            );
            config = Config::parse(&text, path)?;
            write_config(path, &text)?;
        }
        let names: Vec<_> = config.bay_and_folder_names().collect();
        let wall = format!("http://{}", wall::find_listen_address(&config));
        let fields = fields![file: path, unit: config.unit.as_str(), bays: names];
        show::print_with_notes(
            output,
            &fields.clone().followed_by(keys![wall]).to_json(),
            fields.followed_by(fields![wall_screen: wall]),
            [],
        )?;
        let services = if config.bays.is_empty() { "strongroom-station" } else { "strongroom-bays strongroom-station" };
        output.warn(msg!("hint-start-station-services", services));
        Ok(())
    }
}

/// The port at which a device appears next, unless it is that of another bay.
fn await_plugged_port(config: &Config, bay: &str, output: Output) -> Result<String, Failure> {
    let ports = || usb::plugged_devices().into_iter().map(|device| (device.port, device.id)).collect::<BTreeSet<_>>();
    let mut before = ports();
    let began = Instant::now();
    output.warn(msg!("station-setup-plug", bay));
    while began.elapsed() < PLUG_TIMEOUT {
        std::thread::sleep(POLL_INTERVAL);
        let now = ports();
        for (port, id) in now.difference(&before) {
            let Some(known) = config.bays.iter().find(|known| known.ports.contains(port)) else {
                output.warn(msg!("station-setup-learned", bay, port, id));
                return Ok(port.clone());
            };
            output.warn(msg!("station-setup-known-port", known = known.name, bay));
        }
        before = now;
    }
    Err(Failure::failed(msg!("station-setup-nothing-plugged", bay)))
}

fn unused_bay_name(config: &Config, prefix: &str) -> String {
    let mut names = (1..=u16::MAX).map(|number| format!("{prefix}{number}"));
    names.find(|name| config.bay_and_folder_names().all(|known| known != name)).expect("bays are limited")
}

fn quote_toml_string(text: &str) -> String {
    toml::Value::from(text).to_string()
}

/// Root writes it and the service reads it. It holds no secret.
fn write_config(path: &Path, text: &str) -> Result<(), Failure> {
    let saved =
        path.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| file::replace_atomically(path, text.as_bytes()));
    saved
        .and_then(|()| fs::set_permissions(path, fs::Permissions::from_mode(0o644)))
        .map_err(Failure::file_error_mapper("write", path))
}
