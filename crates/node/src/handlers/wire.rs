//! Conversions of small values to and from their protobuf form.

use bytes::Bytes;
use strongroom_proto::convert;
use strongroom_types::{ItemId, Refusal};

/// The empty string for `None`.
pub(super) fn text(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

pub(super) fn texts(values: impl IntoIterator<Item = impl ToString>) -> Vec<String> {
    values.into_iter().map(|value| value.to_string()).collect()
}

pub(super) fn item_ids(items: &[ItemId]) -> Vec<Bytes> {
    items.iter().map(|item| (*item).into()).collect()
}

/// The items of a field `item_ids`.
pub(super) fn items(ids: &[Bytes]) -> Result<Vec<ItemId>, Refusal> {
    ids.iter().map(|id| convert::fixed("item_ids", id)).collect()
}
