//! The cluster's own row, and its counters.

use strongroom_types::{
    ClusterId, UnixMillis,
    rows::{RowError, Rows, Table},
};

pub const COUNTERS: Table<(), CountersRow> = Table::new(17, "counters");

pub const CLUSTER: Table<(), ClusterRow> = Table::new(18, "cluster");

/// Present where uses and incidents of devices were indexed from the genesis on. An older state has to be searched for them.
pub const RECORDS_INDEXED: Table<(), ()> = Table::new(249, "records_indexed");

/// Numbers up to this one may have been given in a history that a restore lost.
pub(crate) const NUMBERS_LEFT_OUT: Table<(), u64> = Table::new(116, "numbers_left_out");

/// The number of the next request, batch, removal, correction or draw. No two papers of a cluster share one.
pub(crate) fn next_serial_number(rows: &(impl Rows + ?Sized), newest: u64) -> Result<u64, RowError> {
    Ok(newest.max(NUMBERS_LEFT_OUT.read(rows, &())?.unwrap_or(0)) + 1)
}

/// A key part that sorts the greatest number first.
#[must_use]
pub const fn newest_first_key(number: u64) -> u64 {
    u64::MAX - number
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CountersRow {
    /// Number of the newest request.
    #[n(0)]
    pub requests: u64,
    #[n(1)]
    pub items: u64,
    #[n(2)]
    pub uploads: u64,
}

/// The cluster's identity and settings, from its genesis.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ClusterRow {
    #[n(0)]
    pub cluster: ClusterId,
    /// A trial cluster accepts a test clock and says so everywhere.
    #[n(1)]
    pub trial: bool,
    #[n(2)]
    pub created_at: UnixMillis,
    /// The policy file by which checkpoints are judged.
    #[n(3)]
    pub policy: String,
    /// SHA-256 of the policy file: every seal's record binds it.
    #[cbor(n(6), with = "minicbor::bytes")]
    pub policy_digest: [u8; 32],
    /// Storage class of new originals.
    #[n(4)]
    pub class: String,
    /// First line of every checkpoint.
    #[n(5)]
    pub origin: String,
}

pub(crate) fn update_counters(rows: &mut dyn Rows, change: impl FnOnce(&mut CountersRow)) -> Result<(), RowError> {
    let mut counters = COUNTERS.read(rows, &())?.unwrap_or_default();
    change(&mut counters);
    COUNTERS.write(rows, &(), &counters);
    Ok(())
}
