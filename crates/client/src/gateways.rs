//! Which node to ask: one that has not just been silent, and for an upload the next in turn, in the client's own district if it has one.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use strongroom_types::{Joint, Message, UnixMillis, limits, msg};

/// A node that gave no answer is asked last for this long.
const SILENT_MS: i64 = 10 * 60 * 1000;

pub(crate) struct Gateways {
    /// Only the context's own endpoints share uploads: other nodes may be behind a firewall.
    own_count: usize,
    /// In hexadecimal, as nodes tell it.
    district: Option<String>,
    /// The value of the header that named the nodes which take uploads; none before the first answer.
    told: Option<String>,
    turn: usize,
    /// Since when.
    silent: BTreeMap<String, i64>,
    /// Lets the next command know of silent nodes. It only saves time, so it is not synced, and its errors do not count.
    file: Option<PathBuf>,
}

impl Gateways {
    pub(crate) fn new(own_count: usize, district: Option<&str>, file: Option<PathBuf>) -> Self {
        let stored = file.as_ref().and_then(|file| strongroom_i18n::text_file::read_bytes(file).ok());
        let silent = stored.and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default();
        Self {
            own_count,
            district: district.map(hex::encode),
            told: None,
            turn: rand::random_range(0..1 << 16),
            silent,
            file,
        }
    }

    /// The first endpoint from `from` on that has not been silent; `from` where all have.
    pub(crate) fn first_responsive_index(&self, endpoints: &[String], from: usize, now: UnixMillis) -> usize {
        let mut round = (from..).take(endpoints.len()).map(|index| index % endpoints.len());
        round.find(|index| !self.is_silent(&endpoints[*index], now)).unwrap_or(from % endpoints.len())
    }

    /// Whether an upload has a choice, and no node has said yet which take uploads.
    pub(crate) const fn needs_gateway_list(&self) -> bool {
        self.own_count > 1 && self.told.is_none()
    }

    /// The endpoint for the next upload; none where no node has named one.
    pub(crate) fn pick_upload_endpoint(&mut self, endpoints: &[String], now: UnixMillis) -> Option<usize> {
        let near = self.endpoints_in_service(endpoints, now, self.district.as_deref());
        let choice = if near.is_empty() { self.endpoints_in_service(endpoints, now, None) } else { near };
        self.turn = self.turn.wrapping_add(1);
        Some(choice[self.turn.checked_rem(choice.len())?])
    }

    /// An endpoint of the own district to ask instead of `current`, if that is in another.
    pub(crate) fn find_nearer_endpoint(&self, current: usize, endpoints: &[String], now: UnixMillis) -> Option<usize> {
        let near = self.endpoints_in_service(endpoints, now, Some(self.district.as_deref()?));
        if near.contains(&current) {
            return None;
        }
        near.get(self.turn.checked_rem(near.len())?).copied()
    }

    /// The context's endpoints that are in service, in one district or in all.
    fn endpoints_in_service(&self, endpoints: &[String], now: UnixMillis, district: Option<&str>) -> Vec<usize> {
        let told = self.told.as_deref().unwrap_or_default().split(',').take(limits::NODES_TOLD_MAX);
        told.filter_map(|one| one.split_once(' '))
            .filter(|(address, at)| district.is_none_or(|wanted| wanted == *at) && !self.is_silent(address, now))
            .filter_map(|(address, _)| endpoints[..self.own_count].iter().position(|own| own == address))
            .collect()
    }

    /// Returns a warning if the first answer names no node of the own district.
    pub(crate) fn update_gateway_list(&mut self, told: &str) -> Option<Message> {
        if self.told.as_deref() == Some(told) {
            return None;
        }
        let is_first = self.told.replace(told.to_owned()).is_none();
        if is_first { empty_district_warning(self.district.as_deref()?, told) } else { None }
    }

    pub(crate) fn mark_responsive(&mut self, address: &str) {
        if self.silent.remove(address).is_some() {
            self.save_silent_nodes();
        }
    }

    pub(crate) fn mark_silent(&mut self, address: &str, now: UnixMillis) {
        if !self.is_silent(address, now) {
            self.silent.retain(|_, since| now.0.saturating_sub(*since) < SILENT_MS);
            self.silent.insert(address.to_owned(), now.0);
            self.save_silent_nodes();
        }
    }

    fn is_silent(&self, address: &str, now: UnixMillis) -> bool {
        self.silent.get(address).is_some_and(|since| (0..SILENT_MS).contains(&now.0.saturating_sub(*since)))
    }

    /// A note that is lost or torn only makes the next command wait for a silent node, so errors are ignored.
    fn save_silent_nodes(&self) {
        let Some(file) = &self.file else { return };
        let _ = file.parent().map(std::fs::create_dir_all);
        let _ = std::fs::write(file, serde_json::to_vec(&self.silent).unwrap_or_default());
    }
}

fn empty_district_warning(district: &str, told: &str) -> Option<Message> {
    let nodes: Vec<_> = told.split(',').filter_map(|one| Some(one.split_once(' ')?.1)).collect();
    // A full list may have left that district's nodes out.
    if !(1..limits::NODES_TOLD_MAX).contains(&nodes.len()) || nodes.contains(&district) {
        return None;
    }
    let name = |text: &str| Message::quoted(&*String::from_utf8_lossy(&hex::decode(text).unwrap_or_default()));
    let districts = Joint::Comma.join(BTreeSet::from_iter(nodes).into_iter().map(name));
    Some(msg!("context-district-without-nodes", district = name(district), districts))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    const NOW: UnixMillis = UnixMillis(0);

    #[test]
    fn uploads_take_turns_in_the_own_district_and_leave_it_for_silent_nodes() {
        let endpoints = ["a:1", "b:1", "c:1", "d:1", "learnt:1"].map(str::to_owned);
        let mut gateways = Gateways::new(4, Some("2"), None);
        let chosen = |gateways: &mut Gateways| {
            (0..8).filter_map(|_| gateways.pick_upload_endpoint(&endpoints, NOW)).collect::<BTreeSet<_>>()
        };
        assert!(gateways.needs_gateway_list() && chosen(&mut gateways).is_empty());
        gateways.update_gateway_list("a:1 31,b:1 32,c:1 32,learnt:1 32");
        assert_eq!(chosen(&mut gateways), [1, 2].into());
        assert!(matches!(
            [0, 2].map(|current| gateways.find_nearer_endpoint(current, &endpoints, NOW)),
            [Some(1 | 2), None]
        ));
        ["b:1", "c:1"].iter().for_each(|address| gateways.mark_silent(address, NOW));
        assert_eq!(chosen(&mut gateways), [0].into(), "no node has named d");
        assert_eq!(
            [NOW, NOW.plus_ms(SILENT_MS)].map(|now| gateways.first_responsive_index(&endpoints, 1, now)),
            [3, 1]
        );
    }

    #[test]
    fn a_district_without_nodes_is_warned_of_once() {
        let mut mistyped = Gateways::new(1, Some("D2"), None);
        let warning = mistyped.update_gateway_list("a:1 6431,b:1 6432,c:1 6432").expect("warns").render_english();
        assert!(["D2", "d1", "d2", "context.toml"].iter().all(|word| warning.contains(word)), "{warning}");
        assert!(mistyped.update_gateway_list("a:1 6431").is_none());
        let full = ["a:1 6431"; limits::NODES_TOLD_MAX].join(",");
        for (district, told) in [(Some("d2"), "b:1 6432"), (None, "b:1 6432"), (Some("d2"), ""), (Some("d2"), &full)] {
            assert!(Gateways::new(1, district, None).update_gateway_list(told).is_none(), "{district:?} {told}");
        }
    }
}
