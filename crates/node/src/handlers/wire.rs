//! Conversions of small values to and from their protobuf form.

use bytes::Bytes;
use strongroom_proto::convert;
use strongroom_types::{ItemId, Refusal};

/// The empty string for `None`.
pub(super) fn text_or_empty(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

pub(super) fn to_strings(values: impl IntoIterator<Item = impl ToString>) -> Vec<String> {
    values.into_iter().map(|value| value.to_string()).collect()
}

pub(super) fn item_ids_to_wire(items: &[ItemId]) -> Vec<Bytes> {
    items.iter().map(|item| (*item).into()).collect()
}

/// The items of a field `item_ids`.
pub(super) fn parse_item_ids(ids: &[Bytes]) -> Result<Vec<ItemId>, Refusal> {
    ids.iter().map(|id| convert::parse_fixed_bytes("item_ids", id)).collect()
}

/// A person's step as a message of the type `$wire`. Several wire packages have such a type, with the same fields.
macro_rules! role_step {
    ($wire:ident) => {
        |step: &strongroom_custody::base::step::RoleStepRow| $wire {
            principal_id: step.by.to_string(),
            role: step.role.to_string(),
            taken_at_unix_ms: step.at.0,
            record_seq: step.seq.0,
        }
    };
}
pub(super) use role_step;

/// The answer `$rest` of a dry run, with the refusal that the real call would get.
macro_rules! refusing {
    ($refusal:ident, $wire:ident { ..$rest:expr }) => {
        $wire {
            reason: $refusal.reason.name().to_owned(),
            rule: $refusal.rule,
            message: $refusal.message.render_english(),
            message_typed: strongroom_proto::typed::message_to_wire(&$refusal.message),
            remedy: $refusal.remedy.render_english(),
            remedy_typed: strongroom_proto::typed::message_to_wire(&$refusal.remedy),
            ..$rest
        }
    };
}
pub(super) use refusing;
