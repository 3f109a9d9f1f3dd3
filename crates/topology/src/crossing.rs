//! The bytes that moves send over each district's line. Rebuilds are placed by them, and plans are timed by them.

use std::collections::BTreeMap;

use strongroom_types::DistrictName;

/// What one line carries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LineBytes {
    pub inward: u64,
    pub outward: u64,
}

/// What each line carries. One that carries nothing may be missing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Crossing(BTreeMap<DistrictName, LineBytes>);

impl Crossing {
    /// Counts a transfer. One within a district crosses no line.
    pub fn add_transfer(&mut self, from: &DistrictName, to: &DistrictName, bytes: u64) {
        if from != to {
            self.add_line_bytes(from, LineBytes { inward: 0, outward: bytes });
            self.add_line_bytes(to, LineBytes { inward: bytes, outward: 0 });
        }
    }

    pub fn add_line_bytes(&mut self, district: &DistrictName, more: LineBytes) {
        let line = self.0.entry(district.clone()).or_default();
        line.inward = line.inward.saturating_add(more.inward);
        line.outward = line.outward.saturating_add(more.outward);
    }

    #[must_use]
    pub fn bytes_for_district(&self, district: &DistrictName) -> LineBytes {
        self.0.get(district).copied().unwrap_or_default()
    }

    pub fn lines_with_traffic(&self) -> impl Iterator<Item = (&DistrictName, LineBytes)> {
        self.0.iter().map(|(district, bytes)| (district, *bytes)).filter(|(_, bytes)| *bytes != LineBytes::default())
    }

    /// What it carries beyond `other`.
    #[must_use]
    pub fn excess_over(mut self, other: &Self) -> Self {
        for (district, line) in &mut self.0 {
            line.inward = line.inward.saturating_sub(other.bytes_for_district(district).inward);
            line.outward = line.outward.saturating_sub(other.bytes_for_district(district).outward);
        }
        self
    }
}
