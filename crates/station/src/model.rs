//! Camera models: what differs between makes, as data.

use std::path::PathBuf;
use std::str::FromStr;

use regex_lite::Regex;
use serde::Deserialize;
use strongroom_types::{Joint, Message, UnixMillis, msg, time::DAY_MS};

use crate::parsed::Parsed;

const GROUPS: [&str; 6] = ["device", "date", "time", "end", "counter", "mark"];

/// How one make names its files.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct CameraModel {
    pub name: String,
    paths: Vec<Parsed<Pattern>>,
    /// Such as `0e8d:0002`. Where there are any, no other USB device is of this model.
    #[serde(default)]
    usb_ids: Vec<String>,
    /// The zone of the times in paths.
    #[serde(default = "beijing_utc_offset_minutes")]
    utc_offset_minutes: i16,
    /// Whether the counters of a card's files have no holes.
    #[serde(default)]
    pub counts: bool,
    /// The vendor's program that makes a camera a disk.
    pub unlock: Option<PathBuf>,
}

/// A regular expression for the end of a path, from a `/` on, in any case.
#[derive(Clone, Debug)]
pub struct Pattern(Regex);

/// The fields that a model reads from a path.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PathFields {
    pub device: Option<String>,
    /// The start, and the length where the path has an end.
    pub time: Option<(UnixMillis, Option<i64>)>,
    pub counter: Option<u64>,
    pub is_marked: bool,
}

/// The models that need no settings.
#[must_use]
pub fn built_in_camera_models() -> Vec<CameraModel> {
    #[derive(Deserialize)]
    struct Models {
        model: Vec<CameraModel>,
    }
    toml::from_str::<Models>(include_str!("../models.toml")).expect("a test reads them").model
}

impl CameraModel {
    /// None where the path is not one of this model.
    #[must_use]
    pub fn parse_path_fields(&self, path: &str) -> Option<PathFields> {
        let found = self.paths.iter().find_map(|pattern| pattern.regex().captures(path))?;
        let text = |group| found.name(group).map(|part| part.as_str()).filter(|text| !text.is_empty());
        let at = |group| self.parse_instant(text("date")?, text(group)?);
        // An end before the start is on the next day.
        let length = |start| at("end").map(|end| end.ms_since(start).rem_euclid(DAY_MS));
        Some(PathFields {
            device: text("device").map(str::to_owned),
            time: at("time").map(|start| (start, length(start))),
            counter: text("counter").and_then(|digits| digits.parse().ok()),
            is_marked: text("mark").is_some(),
        })
    }

    /// Whether the model names this USB id.
    pub(crate) fn has_usb_id(&self, usb_id: &str) -> bool {
        self.usb_ids.iter().any(|own| own.eq_ignore_ascii_case(usb_id))
    }

    /// Whether a device with these USB ids can be of this model. Without any, it is not at a USB port.
    pub(crate) fn admits_usb_ids(&self, usb_ids: &[String]) -> bool {
        self.usb_ids.is_empty() || usb_ids.is_empty() || usb_ids.iter().any(|id| self.has_usb_id(id))
    }

    pub(crate) fn validate(&self) -> Result<(), Message> {
        let mut groups = self.paths.iter().flat_map(|pattern| pattern.regex().capture_names().flatten());
        if let Some(group) = groups.find(|group| !GROUPS.contains(group)) {
            return Err(msg!("station-group-unknown", model = self.name, group, groups = Joint::Comma.join(GROUPS)));
        }
        if self.utc_offset_minutes % 15 != 0 || self.utc_offset_minutes.unsigned_abs() > 14 * 60 {
            return Err(msg!("station-zone-invalid", model = self.name, minutes = self.utc_offset_minutes));
        }
        let is_id =
            |id: &&String| id.len() == 9 && id.split(':').all(|half| hex::decode(half).is_ok_and(|it| it.len() == 2));
        match self.usb_ids.iter().find(|id| !is_id(id)) {
            Some(id) => Err(msg!("station-usb-id-invalid", id = Message::quoted(id))),
            None if self.unlock.is_some() && self.usb_ids.is_empty() => {
                Err(msg!("station-unlock-without-ids", model = self.name))
            }
            None => Ok(()),
        }
    }

    /// Separators between the digits are ignored.
    fn parse_instant(&self, date: &str, time: &str) -> Option<UnixMillis> {
        let [date, time] = [date, time].map(|text| text.replace(|letter: char| !letter.is_ascii_digit(), ""));
        let date = if date.len() == 6 { format!("20{date}") } else { date };
        if (date.len(), time.len()) != (8, 6) {
            return None;
        }
        let day = [&date[..4], &date[4..6], &date[6..]];
        let clock = [&time[..2], &time[2..4], &time[4..]];
        let as_utc: UnixMillis = format!("{}T{}+00:00", day.join("-"), clock.join(":")).parse().ok()?;
        Some(as_utc.plus_ms(-60_000 * i64::from(self.utc_offset_minutes)))
    }
}

impl Pattern {
    pub(crate) const fn regex(&self) -> &Regex {
        &self.0
    }
}

impl FromStr for Pattern {
    type Err = regex_lite::Error;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Regex::new(text)?;
        Regex::new(&format!("(?i)(?:^|/)(?:{text})$")).map(Self)
    }
}

const fn beijing_utc_offset_minutes() -> i16 {
    8 * 60
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_built_in_models_read_the_names_of_the_field_and_none_of_a_phone() {
        let models = built_in_camera_models();
        let read = |path: &str| {
            let (name, named) = models.iter().find_map(|model| Some((&model.name, model.parse_path_fields(path)?)))?;
            let time = named.time.map(|(start, length)| format!("{} {length:?}", &start.to_string()[..19]));
            Some(format!(
                "{name} {:?} {} {:?} {}",
                named.device,
                time.unwrap_or_default(),
                named.counter,
                named.is_marked
            ))
        };
        for (path, expected) in [
            (
                "DCIM/A123456_00012320260105083000_0007_IMP.MP4",
                r#"dcim Some("A123456") 2026-01-05T08:30:00 None Some(7) true"#,
            ),
            ("DSJ-1_00012320261305083000_1.jpg", r#"dcim Some("DSJ-1")  Some(1) false"#),
            ("x/DCAM_0001_654321_20260105_083000.mp4", r#"dcam Some("0001") 2026-01-05T08:30:00 None None false"#),
            (
                "2026-01-05/001/dav/23/23.59.50-00.00.10[R][0@0][0].mp4",
                "dav None 2026-01-05T23:59:50 Some(20000) None false",
            ),
            (
                "5L0A9F2/20260105/001/dav/14/14.30.45-14.31.12[R].dav",
                r#"dav Some("5L0A9F2") 2026-01-05T14:30:45 Some(27000) None false"#,
            ),
        ] {
            assert_eq!(read(path).as_deref(), Some(expected));
        }
        for path in ["DCIM/Camera/VID_20260105083000_001.mp4", "DCIM/100APPLE/IMG_0001.MOV", "IMG_20260105_083000.jpg"]
        {
            assert_eq!(read(path), None, "{path}");
        }
        assert!(models.iter().all(|model| model.validate().is_ok()));
    }
}
