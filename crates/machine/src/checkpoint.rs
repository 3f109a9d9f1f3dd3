//! The newest checkpoint that the voters have cosigned.

use minicbor::bytes::ByteVec;
use strongroom_types::rows::Table;

/// The newest cosigned checkpoint.
pub const CHECKPOINT: Table<(), CheckpointRow> = Table::new(172, "checkpoint");

/// The newest cosigned checkpoint.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CheckpointRow {
    /// The number of records that it covers.
    #[n(0)]
    pub size: u64,
    /// The signed note, byte for byte.
    #[n(1)]
    pub note: ByteVec,
}
