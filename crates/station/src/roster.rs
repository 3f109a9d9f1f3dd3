//! Which camera it is: what a camera says of itself, against the agency's register.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_types::{DeviceId, text};

/// The identity that a camera and its files claim. They are judged again when a file is sent, by the roster of that
/// moment: a camera may have been registered during an outage.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, minicbor::Encode, minicbor::Decode)]
pub(crate) struct Claims {
    /// By the vendor's unlock program, or by the settings of a watched folder.
    #[n(0)]
    pub(crate) unlocked: Option<String>,
    /// By the file's path.
    #[n(1)]
    pub(crate) named: Option<String>,
    /// Its USB serial number and the labels of its cards.
    #[n(2)]
    pub(crate) serials: Vec<String>,
    /// The device that they fitted at the docking. Its numbers may have gone to another one since.
    #[n(3)]
    pub(crate) registered_as: Option<String>,
}

/// The agency's cameras, as the cluster told them last.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub(crate) struct Roster {
    #[n(0)]
    pub(crate) devices: BTreeMap<String, Registered>,
    /// Each further number with its device.
    #[n(1)]
    pub(crate) numbers: BTreeMap<String, String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub(crate) struct Registered {
    #[n(0)]
    pub(crate) holder: String,
    #[n(1)]
    pub(crate) is_sealed: bool,
    #[n(2)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub(crate) sealings: u64,
}

/// Who a camera is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Camera {
    /// Its register number, or else what it says of itself.
    pub(crate) device: DeviceId,
    pub(crate) holder: String,
    pub(crate) is_registered: bool,
    /// Whether its claims fit several devices, or only some of them fit one.
    pub(crate) is_disputed: bool,
    /// Whether any of them is sealed as a suspected state secret.
    pub(crate) is_secret: bool,
    /// How often they have been.
    pub(crate) sealings: u64,
}

impl Roster {
    /// The first claim that the register knows counts. A serial number or a label counts only as a registered number, and
    /// never as a device's name: cheap devices share serial numbers, and anybody can type a label.
    pub(crate) fn identify_camera(&self, claims: &Claims) -> Camera {
        let said = claims.unlocked.iter().chain(&claims.named);
        let by_name = said.clone().map(|number| {
            self.device_for_number(number).or_else(|| self.find_device_by_similar_name(number)).unwrap_or(number)
        });
        let by_serial = claims.serials.iter().filter_map(|serial| self.device_for_number(serial));
        let known: Vec<_> = claims
            .registered_as
            .iter()
            .chain(by_name)
            .chain(by_serial)
            .filter_map(|id| self.devices.get_key_value(id))
            .collect();
        // Files of an unknown camera in a known one: the card was swapped. Zeros are what a factory leaves.
        let is_unknown = |number: &String| {
            self.device_for_number(number).is_none() && self.find_device_by_similar_name(number).is_none()
        };
        let has_other_files =
            claims.named.as_ref().is_some_and(|number| is_unknown(number) && number.contains(|digit| digit != '0'));
        let serials = claims.serials.iter().map(|serial| format!("usb-{serial}"));
        let names = known.iter().map(|(id, _)| *id).chain(said).cloned().chain(serials).chain(["unknown".to_owned()]);
        let device = names.filter_map(|name| name.parse::<DeviceId>().ok()).find(|device| !device.is_desk());
        Camera {
            device: device.expect("the last one is a name"),
            holder: known.first().map(|(_, row)| row.holder.clone()).unwrap_or_default(),
            is_registered: !known.is_empty(),
            is_disputed: known.iter().map(|(id, _)| id).collect::<BTreeSet<_>>().len() > 1
                || (has_other_files && !known.is_empty()),
            is_secret: known.iter().any(|(_, row)| row.is_sealed),
            sealings: known.iter().map(|(_, row)| row.sealings).max().unwrap_or(0),
        }
    }

    fn device_for_number(&self, number: &str) -> Option<&String> {
        let number = number.chars().map(text::to_half_width).collect::<String>().to_ascii_uppercase();
        self.numbers.get(&number).or_else(|| self.numbers.get(number.strip_prefix("USB-")?))
    }

    /// The device of this name, or else the only one whose name looks alike. The cluster files footage by the same rule.
    fn find_device_by_similar_name(&self, name: &str) -> Option<&String> {
        if let Some((id, _)) = self.devices.get_key_value(name) {
            return Some(id);
        }
        let mut alike = self.devices.keys().filter(|id| text::are_lookalikes(id, name));
        let first = alike.next()?;
        if alike.next().is_none() { Some(first) } else { None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_serial_number_counts_only_as_registered_and_a_disagreement_is_seen() {
        let roster = Roster {
            devices: ["D1", "D2"]
                .map(|id| (id.to_owned(), Registered { is_sealed: id == "D2", ..Default::default() }))
                .into(),
            numbers: [("A1", "D1"), ("S2", "D2")].map(|(number, id)| (number.to_owned(), id.to_owned())).into(),
        };
        for (named, serial, expected) in [
            ("D1", "cheap", "D1 true false false"),
            ("a1", "", "D1 true false false"),
            ("d2", "", "D2 true false true"),
            ("Ｓ２", "", "D2 true false true"),
            ("usb-s2", "", "D2 true false true"),
            ("0000000", "S2", "D2 true false true"),
            ("A1", "S2", "D1 true true true"),
            ("A9", "S2", "D2 true true true"),
            ("A9", "", "A9 false false false"),
            ("", "D1", "usb-D1 false false false"),
            ("desk", "", "unknown false false false"),
        ] {
            let some = |text: &str| Some(text.to_owned()).filter(|text| !text.is_empty());
            let claims = Claims { named: some(named), serials: Vec::from_iter(some(serial)), ..Claims::default() };
            let Camera { device, is_registered, is_disputed, is_secret, .. } = roster.identify_camera(&claims);
            assert_eq!(format!("{device} {is_registered} {is_disputed} {is_secret}"), expected);
        }
        let moved = Claims { named: Some("S2".to_owned()), registered_as: Some("D1".to_owned()), ..Claims::default() };
        assert_eq!(
            (roster.identify_camera(&moved).device.as_str(), roster.identify_camera(&moved).is_disputed),
            ("D1", true)
        );
    }
}
