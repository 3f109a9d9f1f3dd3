//! The agency that every life begins with. It has few names of each kind, so that events meet.

use std::{fmt::Debug, str::FromStr};

use strongroom_custody::{
    base::{
        check::sha256,
        cluster::ClusterRow,
        rules::{CURRENT, VERSION},
    },
    command::{AddDevice, AddUnit, AnswerOffer, CreateCluster, OfferDevice, OpenCase, OpenTakeover, RegisterPrincipal},
    field::device::row::Way,
};
use strongroom_profile::equipment::DeviceType;
use strongroom_types::{ClusterId, KeyHash, NodeId, PrincipalId, Role, UnixMillis};

use crate::{
    draw::ending,
    footage::Recording,
    world::{Step, World},
};

/// 2026-03-01T09:30 in Beijing.
pub(crate) const START: UnixMillis = UnixMillis(1_772_328_600_000);
pub(crate) const MINUTE: i64 = 60_000;
pub(crate) const HOUR: i64 = 60 * MINUTE;
pub(crate) const DAY: i64 = 24 * HOUR;
pub(crate) const CLUSTER: ClusterId = ClusterId::new([0xc1; 16]);
pub(crate) const NODE: NodeId = NodeId(1);
pub(crate) const UNITS: [&str; 2] = ["U1", "U2"];
/// The last is not registered at first, so its footage is in quarantine.
pub(crate) const CAMERAS: [&str; 3] = ["D1", "D2", "D3"];
pub(crate) const OFFICERS: [&str; 3] = ["张三", "李四", "王五"];
pub(crate) const PARTIES: [&str; 2] = ["鑫禾餐饮店", "大成五金"];
pub(crate) const PLACES: [&str; 2] = ["南门市场", "North Gate"];
/// People open the first two, and case systems the others.
pub(crate) const VISITS: [&str; 4] = ["A-1", "A-2", "M-1", "M-2"];
pub(crate) const CASES: [&str; 3] = ["C-1", "C-2", "C-3"];
pub(crate) const TAKEOVER: &str = "old";
/// The second holders of offices. The agency can go on without them.
pub(crate) const SECONDS: [(&str, Role); 9] = [
    ("legal-2", Role::Legal),
    ("head-2", Role::Head),
    ("system-2", Role::System),
    ("approver-2", Role::Approver),
    ("archivist-2", Role::Archivist),
    ("unit-head-2", Role::UnitHead),
    ("custodian-2", Role::Custodian),
    ("security-2", Role::Security),
    ("secrecy-2", Role::Secrecy),
];
/// Each works only for the unit at the same place in [`UNITS`].
pub(crate) const UNIT_HEADS: [&str; 2] = ["head-of-U1", "head-of-U2"];
pub(crate) const UNIT_LEGAL: &str = "legal-of-U1";
/// Approves requests only under a mandate.
pub(crate) const DEPUTY: &str = "deputy";
/// They view only what is on their lists.
pub(crate) const LIST_VIEWERS: [&str; 2] = ["legal", "legal-2"];
/// They have real keys, because the rules themselves check the signatures under a restore.
pub(crate) const RESTORERS: [(&str, Role); 2] = [("restorer", Role::Security), ("operator", Role::Ops)];

/// Half a day after two officers were given their cameras.
pub(crate) fn world_with_cameras_issued() -> World {
    let mut world = World::empty();
    world.apply_or_panic(&Step::sent_by_node(Box::new(create_cluster_command())));
    VERSION.write(&mut world.rows, &(), &CURRENT);
    world.advance_clock(HOUR);
    for recording in &Recording::ALL[..2] {
        world.apply_or_panic(&Step::new("custodian", add_camera_command(*recording)));
        world.apply_or_panic(&Step::new(
            "custodian",
            offer_device_command(recording.camera(), Way::Issue, recording.officer()),
        ));
        world.apply_or_panic(&Step::new(
            recording.officer(),
            AnswerOffer { device: parse_id(recording.camera()), declined: None },
        ));
    }
    let takeover =
        OpenTakeover { name: TAKEOVER.to_owned(), system: placeholder_reason(), custodian: parse_id("custodian") };
    world.apply_or_panic(&Step::new("legal", takeover));
    world.apply_or_panic(&Step::new(
        "legal",
        OpenCase { case: parse_id(CASES[0]), unit: parse_id(UNITS[0]), title: placeholder_reason() },
    ));
    (0..12).for_each(|_| world.advance_clock(HOUR));
    world
}

pub(crate) fn parse_id<T: FromStr<Err: Debug>>(text: &str) -> T {
    text.parse().expect("a name")
}

/// A text that must be given, and that no rule reads.
pub(crate) fn placeholder_reason() -> String {
    "why".to_owned()
}

pub(crate) fn key_hash_of(name: &str) -> KeyHash {
    let mut bytes = [0xee; 32];
    bytes[..name.len()].copy_from_slice(name.as_bytes());
    KeyHash::new(bytes)
}

/// Everybody's name and role, and the unit of those who work for one.
pub(crate) fn people() -> impl Iterator<Item = (&'static str, Role, Option<&'static str>)> {
    let firsts = Role::ALL.into_iter().map(|role| (role.name(), role));
    let others = OFFICERS.map(|name| (name, Role::Recorder)).into_iter().chain([(DEPUTY, Role::UnitHead)]);
    let of_agency = firsts.chain(SECONDS).chain(RESTORERS).chain(others).map(|(name, role)| (name, role, None));
    let heads = UNIT_HEADS.into_iter().zip(UNITS).map(|(name, unit)| (name, Role::UnitHead, Some(unit)));
    of_agency.chain(heads).chain([(UNIT_LEGAL, Role::Legal, Some(UNITS[0]))])
}

pub(crate) fn static_name_of(person: &PrincipalId) -> &'static str {
    people().map(|(name, ..)| name).find(|name| *name == person.as_str()).expect("is registered")
}

pub(crate) fn profile_toml(name: &str, months: u32) -> String {
    include_str!("profile.toml").replace("short", name).replace("months = 6", &format!("months = {months}"))
}

pub(crate) fn add_camera_command(of: Recording) -> AddDevice {
    let (device, unit) = (parse_id(of.camera()), parse_id(of.unit()));
    AddDevice { device, unit, device_type: DeviceType::Bwc, brand_model: placeholder_reason(), asset: None }
}

pub(crate) fn offer_device_command(camera: &str, way: Way, to: &str) -> OfferDevice {
    let un_ingested = (way != Way::Issue).then_some(0);
    OfferDevice {
        device: parse_id(camera),
        way,
        to: Some(parse_id(to)),
        accessories: placeholder_reason(),
        content: placeholder_reason(),
        un_ingested,
    }
}

fn create_cluster_command() -> CreateCluster {
    let register = |(name, role, unit): (&str, Role, Option<&str>)| {
        let has_real_key = RESTORERS.contains(&(name, role));
        let key = if has_real_key { KeyHash::new(sha256(&ending::public_key(name))) } else { key_hash_of(name) };
        RegisterPrincipal { principal: parse_id(name), key, roles: vec![role], unit: unit.map(parse_id) }
    };
    let unit =
        |unit: &str, profile| AddUnit { unit: parse_id(unit), full_name: unit.to_owned(), profile: parse_id(profile) };
    CreateCluster {
        cluster: ClusterRow {
            cluster: CLUSTER,
            trial: true,
            created_at: START,
            policy: "policy".to_owned(),
            policy_digest: [0xdd; 32],
            class: "standard".to_owned(),
            origin: "strongroom.example/test".to_owned(),
        },
        profiles: vec![profile_toml("short", 6), profile_toml("long", 12)],
        units: vec![unit(UNITS[0], "short"), unit(UNITS[1], "long")],
        devices: Vec::new(),
        principals: people().map(register).collect(),
        genesis: [0xaa; 32],
    }
}
