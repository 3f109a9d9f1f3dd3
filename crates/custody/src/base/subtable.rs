//! Tables that share one table number, because few of the 256 are left. A subtable's own number is the first byte of its keys.

use strongroom_types::rows::{Key, RowError, Rows, Table};

use crate::base::scan;

pub(crate) const SHARED: Table<(), ()> = Table::new(228, "subtables");

/// Every subtable. The numbers are stored and never reused.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Number {
    Filled = 0,
    Wholes = 1,
    Namesakes = 2,
    OnlyThis = 3,
    NamedByActivity = 4,
    TargetsByItem = 5,
    RestrictionsToDecide = 6,
    NamesakesFiled = 7,
    TriggeredThrough = 8,
    LineLimits = 9,
    UnitsToRefile = 10,
    DeviceMoves = 11,
    RefilingsBegun = 12,
    Viewed = 13,
    ReportEditions = 20,
    ReportLines = 21,
    CardsSaid = 14,
    BindingsDue = 15,
    MattersToReview = 16,
    FillingSince = 40,
    Siblings = 41,
    TiesFiled = 42,
    DecisionsReviewed = 43,
    SealsApplied = 44,
    SentSpellings = 45,
    HoldsOnGone = 46,
    KeysPurged = 60,
    LostDiskParts = 61,
    RemovedMedia = 62,
    DisksAwaited = 63,
    DisksAnswered = 64,
    ShownErased = 65,
    NodesAwaited = 66,
    FormerClosures = 67,
    FormerCards = 68,
    PastConfirmations = 69,
    CameraCorrectionsBegun = 70,
    CamerasCorrected = 71,
}

pub(crate) struct Subtable<K, V> {
    pub(crate) number: Number,
    pub(crate) table: Table<(Number, K), V>,
}

impl Key for Number {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        bytes.push(*self as u8);
    }
}

impl<K: Key, V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>> Subtable<K, V> {
    pub(crate) const fn new(number: Number, name: &'static str) -> Self {
        Self { number, table: Table::new(SHARED.id.0, name) }
    }

    pub(crate) fn read(&self, rows: &(impl Rows + ?Sized), key: K) -> Result<Option<V>, RowError> {
        self.table.read(rows, &(self.number, key))
    }

    pub(crate) fn write(&self, rows: &mut dyn Rows, key: K, value: &V) {
        self.table.write(rows, &(self.number, key), value);
    }

    pub(crate) fn remove(&self, rows: &mut dyn Rows, key: K) {
        self.table.remove(rows, &(self.number, key));
    }

    /// Every value under a prefix.
    pub(crate) fn values_under_prefix(
        &self,
        rows: &(impl Rows + ?Sized),
        prefix: &impl Key,
    ) -> Result<Vec<V>, RowError> {
        scan::values_under_prefix(&self.table, rows, &(self.number, prefix))
    }
}
