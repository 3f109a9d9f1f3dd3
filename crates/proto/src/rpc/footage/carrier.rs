//! The messages that carry footage, and what sender and receiver must agree on about their bytes.

use bytes::Bytes;
use prost::Message;
use tonic::{Status, body::Body};

use crate::rpc;

/// gRPC's prefix of a message: whether it is compressed, and its length.
pub(super) const PREFIX_BYTES: usize = 5;
/// A shorter message is copied and stays whole, which costs less than another HTTP/2 frame.
pub(super) const SHARED_BYTES_MIN: usize = 16 << 10;
/// The numbers of the fields, in `UploadData` and `ReadResponse` alike.
pub(super) const OFFSET_FIELD: u32 = 1;
pub(super) const DATA_FIELD: u32 = 2;

/// A message that can be a piece of footage: an offset and bytes, and nothing else.
pub(crate) trait Carrier: Message + Default + 'static {
    /// The field that holds those two, if they are in a message of their own.
    const OUTER_FIELD: Option<u32>;

    fn of(offset_bytes: u64, data: Bytes) -> Self;

    fn piece(&self) -> Option<(u64, &Bytes)>;

    fn read(encoded: Bytes) -> Result<Self, Status> {
        rpc::decode(encoded)
    }
}

/// Puts the other end of an encoder's or decoder's queue around a body.
pub(super) type Wrap = Box<dyn FnOnce(Body) -> Body + Send>;
