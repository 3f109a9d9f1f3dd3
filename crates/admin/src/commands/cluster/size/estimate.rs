//! The arithmetic of `strongroom cluster size`. `docs/operate/durability.md` says what is counted.
//!
//! Cameras and nodes are spread evenly over the districts. Each district has one line, with the same rate in each direction.
//! Rates are in bits a second.

use strongroom_topology::nines::{self, Assumptions};
use strongroom_types::{ErasureScheme, limits};

/// Bits on a line for each byte of footage, with a tenth for packet headers and acknowledgements.
const LINE_BITS_PER_BYTE: f64 = 8.0 * 1.1;
/// The evening's rate over the day's mean: 70 % of the footage arrives within three hours.
const PEAK: f64 = 0.7 * 24.0 / 3.0;
/// The share of a disk that is not reserved.
const DISK_USABLE: f64 = 0.95;
/// Two thirds of the measured rate at which a disk is rebuilt.
const REBUILD_BYTES_PER_S: f64 = 66.0 * 1024.0 * 1024.0;
/// The metadata of a film of this size, while it is kept and after its disposal, by `strongroom-benches --only films`.
const FILM_BYTES: f64 = 1e8;
const KEPT_FILM_BYTES: f64 = 3500.0;
const DISPOSED_FILM_BYTES: f64 = 1300.0;
/// A smaller difference in nines says nothing, given the model's guesses.
pub(super) const NINES_NOTICED: f64 = 0.2;

/// A cluster that is yet to be bought. No number is 0, and a volume [fits](Self::has_nodes_for_all_shards).
#[derive(Clone, Copy, Debug)]
pub(super) struct City {
    pub(super) daily_bytes: f64,
    pub(super) retention_days: f64,
    pub(super) districts: usize,
    pub(super) nodes: usize,
    pub(super) disk_bytes: f64,
    pub(super) scheme: ErasureScheme,
    pub(super) span: usize,
    pub(super) line: f64,
    pub(super) archive: Archive,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum Archive {
    None,
    OwnLine,
    SameLine,
}

/// What each district's line carries.
#[derive(Clone, Copy, Debug)]
pub(super) struct Load {
    pub(super) inward: f64,
    pub(super) outward: f64,
    /// The rate at which no upload waits in the evening. The archive catches up later.
    pub(super) peak: f64,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Rebuild {
    pub(super) disk_hours: f64,
    pub(super) node_hours: f64,
}

impl City {
    /// Whether `span` districts have a node for each shard.
    pub(super) fn has_nodes_for_all_shards(&self) -> bool {
        self.nodes >= self.districts
            && self.nodes / self.districts * self.span + (self.nodes % self.districts).min(self.span)
                >= self.scheme.total_shards()
    }

    pub(super) fn stored_bytes(&self) -> f64 {
        self.daily_bytes * self.retention_days * self.scheme.total_shards() as f64 / self.scheme.data_shards() as f64
    }

    /// On each catalogue node, when the first footage is due for disposal.
    pub(super) fn metadata_bytes(&self) -> f64 {
        self.daily_bytes / FILM_BYTES * self.retention_days * KEPT_FILM_BYTES
    }

    /// What each later year adds: the records of disposed films stay.
    pub(super) fn metadata_yearly_bytes(&self) -> f64 {
        self.daily_bytes / FILM_BYTES * 365.0 * DISPOSED_FILM_BYTES
    }

    /// The disks leave room for the shards of one lost node, in the districts that take them.
    pub(super) fn disks_per_node(&self) -> f64 {
        let neighbours = self.nodes / self.districts;
        let growth = if self.rebuilding_line_count() == 1 && neighbours > self.shards_per_district_max() {
            1.0 / (neighbours - 1) as f64
        } else if self.has_spare_node() {
            1.0 / (self.nodes - 1) as f64
        } else {
            0.0
        };
        // Where every district takes the same share of each volume, the nodes of the smallest one fill first.
        let has_equal_shares = self.shards_per_district_max() * self.districts == self.scheme.total_shards();
        let in_smallest_district =
            if has_equal_shares { self.stored_bytes() / (self.districts * neighbours) as f64 } else { 0.0 };
        let fullest_bytes = (self.node_bytes() * (1.0 + growth)).max(in_smallest_district);
        (fullest_bytes / (self.disk_bytes * DISK_USABLE)).ceil()
    }

    pub(super) fn has_spare_node(&self) -> bool {
        self.nodes > self.scheme.total_shards()
    }

    pub(super) fn survives_district_loss(&self) -> bool {
        self.shards_per_district_max() <= self.scheme.parity_shards()
    }

    pub(super) fn district_link_load(&self) -> Load {
        let footage = self.daily_bytes / self.districts as f64 / 86_400.0 * LINE_BITS_PER_BYTE;
        let shard = footage / self.scheme.data_shards() as f64;
        let upload = shard * self.scheme.total_shards() as f64 * (1.0 - 1.0 / self.span as f64);
        // The node that archives an item may be in any district, also in one that holds none of its shards.
        let near = self.scheme.total_shards().min(self.scheme.data_shards() * self.span) as f64 / self.districts as f64;
        let gathering = shard * (self.scheme.data_shards() as f64 - near);
        let (inward, outward) = match self.archive {
            Archive::None => (upload, upload),
            Archive::OwnLine => (upload + gathering, upload + gathering),
            Archive::SameLine => (upload + gathering, upload + gathering + footage),
        };
        Load { inward, outward, peak: (upload * PEAK).max(outward) }
    }

    /// A rebuild gets what the lines have left. There is none if that is nothing.
    pub(super) fn rebuild_times(&self) -> Option<Rebuild> {
        let Load { inward, outward, .. } = self.district_link_load();
        if self.line <= outward {
            return None;
        }
        let fetched = self.rebuild_traffic_per_byte();
        // The lost node's district may have no other shard of the volume to send.
        let sent = fetched * self.rebuilding_line_count() as f64 / (self.districts - 1).max(1) as f64;
        let line_s_per_byte = LINE_BITS_PER_BYTE * (fetched / (self.line - inward)).max(sent / (self.line - outward));
        let disk_bytes = self.node_bytes() / self.disks_per_node();
        // The disks of a node are rebuilt side by side.
        let disk_s = disk_bytes / REBUILD_BYTES_PER_S;
        let hours = |bytes: f64| (bytes * line_s_per_byte).max(disk_s) / 3600.0;
        Some(Rebuild { disk_hours: hours(disk_bytes), node_hours: hours(self.node_bytes()) })
    }

    /// The nines of a volume, if each lost shard takes as long as a whole node, and a day at least.
    pub(super) fn durability_nines(&self) -> Option<f64> {
        let waiting_hours = if self.has_spare_node() { 0.0 } else { nines::USUAL.replace_hours };
        let repair_hours = (waiting_hours + self.rebuild_times()?.node_hours).max(nines::USUAL.repair_hours);
        let spare_nodes = self.nodes - self.nodes.div_ceil(self.districts) >= self.scheme.total_shards();
        let assumed = Assumptions { repair_hours, spare_nodes, ..nines::USUAL };
        let lost = |span: usize| assumed.nines(self.scheme, span).map(|nines| 10_f64.powf(-nines));
        let narrowed = self.fraction_spanning_fewer_districts();
        let lost_as_written = lost(self.span)?;
        let lost_if_narrowed = if narrowed > 0.0 { lost(self.span - 1)? } else { 0.0 };
        Some(-((1.0 - narrowed) * lost_as_written + narrowed * lost_if_narrowed).log10())
    }

    /// The same city with the scheme and span that give the most nines. They take no more room, leave a spare node,
    /// and survive the loss of a district if this one does. Of two that are nearly as good, the narrower is taken, because it reads from fewer nodes.
    pub(super) fn with_most_durable_scheme(&self) -> Option<Self> {
        let parities = 1..=limits::PARITY_SHARDS_MAX;
        let schemes = parities.filter_map(|parity| {
            let data = (self.scheme.data_shards() * usize::from(parity)).div_ceil(self.scheme.parity_shards());
            ErasureScheme::new(u8::try_from(data).ok()?, parity).ok()
        });
        let spans = |scheme: ErasureScheme| {
            (1..=self.districts.min(scheme.total_shards())).map(move |span| Self { scheme, span, ..*self })
        };
        let is_as_safe = |city: &Self| city.survives_district_loss() || !self.survives_district_loss();
        let possible = schemes
            .flat_map(spans)
            .filter(|city| city.has_nodes_for_all_shards() && city.has_spare_node() && is_as_safe(city));
        let rated: Vec<_> = possible.filter_map(|city| Some((city, city.durability_nines()?))).collect();
        let most = rated.iter().map(|(_, nines)| *nines).reduce(f64::max)?;
        rated.into_iter().find(|(_, nines)| most - nines < NINES_NOTICED).map(|(city, _)| city)
    }

    /// The lines behind which lost slots are rebuilt. Where every district holds as many shards of a volume as it may, only
    /// the lost node's own can take them.
    fn rebuilding_line_count(&self) -> usize {
        let is_each_full =
            self.is_even_across_districts() && self.shards_per_district_max() >= self.scheme.parity_shards();
        if is_each_full { 1 } else { self.districts }
    }

    /// What each rebuilding line brings in for a byte that is lost. Slots go where they keep the lines equally busy.
    fn rebuild_traffic_per_byte(&self) -> f64 {
        let neighbours = self.scheme.total_shards() / self.span;
        let fetched = |near_shards: usize| self.scheme.data_shards().saturating_sub(near_shards) as f64;
        let at_home = fetched(neighbours - 1);
        let elsewhere = fetched(if self.span < self.districts { 0 } else { neighbours }).max(1.0);
        at_home / (1.0 + (self.rebuilding_line_count() - 1) as f64 * at_home / elsewhere)
    }

    /// The share of volumes that a rebuild has left in one district fewer. That happens only where they spanned all.
    fn fraction_spanning_fewer_districts(&self) -> f64 {
        if !self.is_even_across_districts() || self.rebuilding_line_count() == 1 {
            return 0.0;
        }
        let mean_age_years = self.retention_days / 365.0 / 2.0;
        let rebuilds =
            self.scheme.total_shards() as f64 * (nines::USUAL.disks_lost + nines::USUAL.nodes_lost) * mean_age_years;
        1.0 - (-rebuilds).exp()
    }

    /// Whether every district holds the same number of a volume's shards.
    fn is_even_across_districts(&self) -> bool {
        self.span == self.districts && self.scheme.total_shards().is_multiple_of(self.span)
    }

    fn node_bytes(&self) -> f64 {
        self.stored_bytes() / self.nodes as f64
    }

    /// The most shards of a volume in one district.
    fn shards_per_district_max(&self) -> usize {
        self.scheme.total_shards().div_ceil(self.span)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 10 PB in two years. A district takes in 126.8 Mbit/s, which are 139.5 on a line.
    fn sample_city() -> City {
        City {
            daily_bytes: 1e16 / 730.0,
            retention_days: 730.0,
            districts: 10,
            nodes: 100,
            disk_bytes: 16e12,
            scheme: "4+2".parse().unwrap(),
            span: 3,
            line: 1e9,
            archive: Archive::None,
        }
    }

    #[track_caller]
    fn assert_near(found: f64, expected: f64) {
        assert!((found - expected).abs() <= expected * 0.002, "{found} is not {expected}");
    }

    #[test]
    fn the_disks_hold_parity_and_a_lost_neighbour() {
        assert_near(sample_city().stored_bytes(), 15e15);
        // 150 TB and a 99th lie on disks of 15.2 TB.
        assert_near(sample_city().disks_per_node(), 10.0);
        // With three districts, a node's two neighbours take half of its 1,667 TB each.
        assert_near(City { districts: 3, nodes: 9, ..sample_city() }.disks_per_node(), 165.0);
        assert_near(City { districts: 3, nodes: 6, ..sample_city() }.disks_per_node(), 165.0);
        assert_near(City { districts: 3, nodes: 7, ..sample_city() }.disks_per_node(), 165.0);
        // Of eight nodes, two still hold a third of all shards.
        assert_near(City { districts: 3, nodes: 8, ..sample_city() }.disks_per_node(), 165.0);
    }

    #[test]
    fn a_line_carries_the_shards_of_other_districts_and_the_archive() {
        for (districts, span, archive, inward, outward) in [
            (10, 3, Archive::None, 1.0, 1.0),
            (10, 6, Archive::None, 1.25, 1.25),
            (10, 3, Archive::OwnLine, 1.85, 1.85),
            (3, 3, Archive::OwnLine, 1.5, 1.5),
            (3, 3, Archive::SameLine, 1.5, 2.5),
            (1, 1, Archive::SameLine, 0.0, 1.0),
        ] {
            let load = City { districts, span, archive, ..sample_city() }.district_link_load();
            assert_near(load.inward, inward * 1395e6 / districts as f64);
            assert_near(load.outward, outward * 1395e6 / districts as f64);
        }
        assert_near(sample_city().district_link_load().peak, 781e6);
    }

    #[test]
    fn a_rebuild_takes_what_the_line_has_left_and_is_no_faster_than_a_disk() {
        // Nine lines send 3.87 times 150 TB and a tenth, each at 860.5 Mbit/s.
        assert_near(sample_city().rebuild_times().unwrap().node_hours, 183.3);
        assert_near(sample_city().rebuild_times().unwrap().disk_hours, 60.2);
        // Of three districts, one brings in three times 150 TB and a tenth at 535 Mbit/s.
        assert_near(City { districts: 3, ..sample_city() }.rebuild_times().unwrap().node_hours, 2056.0);
        // One district needs ten disks a node, and 15 TB are written at 69.2 MB/s.
        assert_near(City { districts: 1, span: 1, ..sample_city() }.rebuild_times().unwrap().node_hours, 60.2);
        assert!(City { line: 139e6, ..sample_city() }.rebuild_times().is_none());
    }

    #[test]
    fn slow_lines_and_missing_spare_nodes_cost_nines() {
        assert!(
            sample_city().durability_nines().unwrap()
                < City { line: 1e10, ..sample_city() }.durability_nines().unwrap()
        );
        let nines = |nodes| City { daily_bytes: 1e9, districts: 3, nodes, ..sample_city() }.durability_nines().unwrap();
        assert!(nines(6) < nines(7) && nines(7) < nines(9));
    }

    #[test]
    fn the_city_of_the_manual_rebuilds_a_node_in_ten_days_with_six_nines() {
        let city = City { daily_bytes: 1.35e13, span: 6, archive: Archive::OwnLine, ..sample_city() };
        assert!(
            city.rebuild_times().unwrap().node_hours <= 240.0 && city.durability_nines().unwrap() >= 6.0,
            "{:?}",
            city.rebuild_times()
        );
    }

    #[test]
    fn a_district_beyond_the_span_keeps_rebuilt_volumes_as_safe_as_new_ones() {
        let nines =
            |districts| City { daily_bytes: 1e9, districts, span: 6, ..sample_city() }.durability_nines().unwrap();
        assert!(nines(6) + 0.5 < nines(7), "{} and {}", nines(6), nines(7));
    }

    #[test]
    fn the_most_durable_layout_takes_no_more_room_and_fits_the_nodes() {
        let best = sample_city().with_most_durable_scheme().unwrap();
        assert!(
            best.durability_nines().unwrap() > City { span: 6, ..sample_city() }.durability_nines().unwrap()
                && best.span > 3,
            "{best:?}"
        );
        assert_near(best.stored_bytes(), sample_city().stored_bytes());
        let few =
            City { daily_bytes: 1e9, districts: 3, nodes: 9, ..sample_city() }.with_most_durable_scheme().unwrap();
        assert_eq!((few.scheme, few.span), (sample_city().scheme, 3));
        assert!(City { line: 1e6, districts: 3, ..sample_city() }.with_most_durable_scheme().is_none());
    }

    #[test]
    fn a_volume_needs_a_node_for_each_shard_within_its_span() {
        for (nodes, span, fits) in [(12, 3, false), (13, 3, true), (10, 6, true), (9, 6, false)] {
            assert_eq!(
                City { nodes, span, ..sample_city() }.has_nodes_for_all_shards(),
                fits,
                "{nodes} nodes, span {span}"
            );
        }
    }
}
