//! The inventory file: the machines, people and first cameras of a cluster. Relative paths are relative to the file.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use serde::{Deserialize, Deserializer, de::Error as _};
use strongroom_client::Failure;
use strongroom_custody::organisation::register::AddDevice;
use strongroom_files::file_name::check_name;
use strongroom_i18n::text_file;
use strongroom_net::pki;
use strongroom_profile::equipment::DeviceType;
use strongroom_topology::NodeKind;
use strongroom_types::{DeviceId, DistrictName, ErasureScheme, Message, PrincipalId, Role, UnitId, msg};

use super::host::Host;
use super::settings::Settings;
use crate::commands::cluster::create::{self, Founding};

/// Machines, people and cameras of one inventory. Longer lists of cameras are for `strongroom import`.
const ENTRIES_MAX: usize = 500;

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(super) struct Inventory {
    pub(super) name: String,
    pub(super) profiles: Vec<PathBuf>,
    pub(super) scheme: Option<Parsed<ErasureScheme>>,
    pub(super) voters: Option<usize>,
    /// For nodes that name none.
    #[serde(default)]
    disks: Vec<String>,
    #[serde(default)]
    pub(super) settings: Settings,
    /// The domain that passkeys are bound to.
    pub(super) console_domain: Option<String>,
    pub(super) nodes: Vec<Node>,
    pub(super) people: Vec<Person>,
    #[serde(default)]
    pub(super) consoles: Vec<Console>,
    #[serde(default)]
    pub(super) devices: Vec<Device>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Node {
    pub(super) address: String,
    pub(super) district: Parsed<DistrictName>,
    /// The address, unless it is given.
    ssh: Option<String>,
    #[serde(default)]
    pub(super) disks: Vec<String>,
    /// Whether it holds only shards.
    #[serde(default)]
    storage: bool,
}

/// A person or a station. Its key is generated in the account `ssh`, or in the operator's own, or it has sent a `request`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Person {
    pub(super) name: Parsed<PrincipalId>,
    pub(super) roles: Vec<Parsed<Role>>,
    pub(super) unit: Option<Parsed<UnitId>>,
    ssh: Option<String>,
    #[serde(default)]
    pub(super) local: bool,
    pub(super) request: Option<PathBuf>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Console {
    pub(super) name: Parsed<PrincipalId>,
    pub(super) origin: String,
    ssh: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Device {
    pub(super) name: Parsed<DeviceId>,
    pub(super) unit: Parsed<UnitId>,
    #[serde(rename = "type", deserialize_with = "deserialize_device_type")]
    pub(super) kind: DeviceType,
}

fn deserialize_device_type<'de, D: Deserializer<'de>>(deserializer: D) -> Result<DeviceType, D::Error> {
    let name = String::deserialize(deserializer)?;
    let known = DeviceType::ALL.into_iter().find(|known| known.name() == name);
    known.ok_or_else(|| D::Error::custom(format!("expected {}", DeviceType::ALL.map(DeviceType::name).join(", "))))
}

/// A value that the file gives as text. One that is wrong is reported with its line.
pub(super) struct Parsed<T>(pub(super) T);

impl<'de, T: FromStr<Err: Display>> Deserialize<'de> for Parsed<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map(Self).map_err(D::Error::custom)
    }
}

impl Inventory {
    pub(super) fn read(path: &Path) -> Result<Self, Failure> {
        let text = text_file::read_normalised_toml_text(path).map_err(Failure::file_error_mapper("read", path))?;
        let wrong = |detail| {
            Failure::usage(msg!("inventory-invalid", path = path.display(), detail))
                .or_hint(msg!("hint-inventory-example"))
        };
        let mut inventory: Self = toml::from_str(&text).map_err(|error| wrong(Message::text(error.to_string())))?;
        let folder = path.parent().unwrap_or_else(|| Path::new(""));
        let requests = inventory.people.iter_mut().filter_map(|person| person.request.as_mut());
        inventory.profiles.iter_mut().chain(requests).for_each(|path| *path = folder.join(&path));
        for node in inventory.nodes.iter_mut().filter(|node| node.disks.is_empty()) {
            node.disks.clone_from(&inventory.disks);
        }
        inventory.find_mistake().map_or(Ok(()), |detail| Err(wrong(detail)))?;
        inventory.principal_names().try_for_each(check_name).map_err(Failure::usage)?;
        Ok(inventory)
    }

    /// Refuses an inventory that no cluster can begin with, and answers with warnings. Names stand in for the keys.
    pub(super) fn validate_founding_for_warnings(&self) -> Result<Vec<Message>, Failure> {
        let people = self.people.iter().map(|person| (&person.name.0, person.roles_and_unit()));
        let consoles = self.consoles.iter().map(|console| (&console.name.0, (vec![Role::Console], None)));
        let people = people.chain(consoles).map(|(id, (roles, unit))| create::Person {
            id: id.clone(),
            roles,
            unit,
            key: id.as_str().into(),
        });
        let districts: Vec<_> = self.nodes.iter().map(|node| node.district.0.clone()).collect();
        let kinds: Vec<_> = self.nodes.iter().map(Node::kind).collect();
        self.to_founding(Vec::new(), people.collect()).validate_and_collect_warnings(&districts, &kinds)
    }

    pub(super) fn to_founding(&self, requests: Vec<PathBuf>, people: Vec<create::Person>) -> Founding<'_> {
        let device = |device: &Device| AddDevice {
            device: device.name.0.clone(),
            unit: device.unit.0.clone(),
            device_type: device.kind,
            brand_model: String::new(),
            asset: None,
        };
        Founding {
            requests,
            profiles: &self.profiles,
            people,
            devices: self.devices.iter().map(device).collect(),
            scheme: self.scheme.as_ref().map_or_else(|| "4+2".parse().expect("a scheme"), |scheme| scheme.0),
            voters: self.voters,
            name: &self.name,
        }
    }

    fn principal_names(&self) -> impl Iterator<Item = &str> {
        self.people
            .iter()
            .map(|person| person.name.0.as_str())
            .chain(self.consoles.iter().map(|console| console.name.0.as_str()))
    }

    fn find_mistake(&self) -> Option<Message> {
        if self.nodes.len() + self.principal_names().count() + self.devices.len() > ENTRIES_MAX {
            return Some(msg!("inventory-too-long", max = ENTRIES_MAX));
        }
        let mut seen = BTreeSet::new();
        if let Some(name) = self
            .nodes
            .iter()
            .map(|node| node.address.as_str())
            .chain(self.principal_names())
            .find(|name| !seen.insert(*name))
        {
            return Some(msg!("inventory-name-twice", name));
        }
        if let Some(node) = self.nodes.iter().find(|node| !pki::is_valid_host(&node.address)) {
            return Some(msg!("host-name-invalid", host = Message::quoted(&node.address)));
        }
        if let Some(node) =
            self.nodes.iter().find(|node| node.disks.is_empty() || node.disks.iter().any(|disk| !disk.starts_with('/')))
        {
            return Some(msg!("inventory-disks-missing", node = node.address));
        }
        let ways = |person: &Person| {
            [person.ssh.is_some(), person.local, person.request.is_some()].iter().filter(|way| **way).count()
        };
        if let Some(person) = self.people.iter().find(|person| ways(person) != 1) {
            return Some(msg!("inventory-person-way", person = person.name.0));
        }
        let mut local = self.people.iter().filter(|person| person.local);
        if !matches!((local.next(), local.next()), (Some(person), None) if person.roles.iter().any(|role| role.0 == Role::Ops))
        {
            return Some(msg!("inventory-operator-missing"));
        }
        let stray = self
            .consoles
            .iter()
            .find(|console| self.console_domain.as_ref().is_none_or(|domain| console.origin_port(domain).is_none()));
        stray.map(|console| msg!("inventory-console-origin", console = console.name.0))
    }
}

impl Node {
    pub(super) const fn kind(&self) -> NodeKind {
        if self.storage { NodeKind::Storage } else { NodeKind::Catalogue }
    }

    /// Whether `HOST:PORT` is this machine.
    pub(super) fn is_at(&self, address: &str) -> bool {
        address.rsplit_once(':').is_some_and(|(host, _)| host.trim_matches(['[', ']']) == self.address)
    }

    /// Goes by the cluster's `HOST:PORT` for this machine from now on. `ssh` reaches it as before.
    pub(super) fn adopt_cluster_address(&mut self, known: &str) {
        let host = known.rsplit_once(':').map_or(known, |(host, _)| host).trim_matches(['[', ']']);
        let listed = std::mem::replace(&mut self.address, host.to_owned());
        self.ssh.get_or_insert(listed);
    }

    pub(super) fn host(&self) -> Host {
        Host::Ssh(self.ssh.as_ref().unwrap_or(&self.address).clone())
    }
}

impl Person {
    pub(super) fn roles_and_unit(&self) -> (Vec<Role>, Option<UnitId>) {
        (self.roles.iter().map(|role| role.0).collect(), self.unit.as_ref().map(|unit| unit.0.clone()))
    }

    /// None for somebody who sends a request.
    pub(super) fn host(&self) -> Option<Host> {
        self.ssh.clone().map(Host::Ssh).or_else(|| self.local.then_some(Host::Here))
    }
}

impl Console {
    pub(super) fn host(&self) -> Host {
        Host::Ssh(self.ssh.clone())
    }

    /// The port of an origin such as `https://a.DOMAIN:8443`. The service has no right to a low one.
    pub(super) fn origin_port(&self, domain: &str) -> Option<u16> {
        let (host, port) = self.origin.strip_prefix("https://")?.rsplit_once(':')?;
        let is_below = host.strip_suffix(domain).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'));
        port.parse().ok().filter(|port| *port >= 1024 && is_below && pki::is_valid_host(host))
    }
}
