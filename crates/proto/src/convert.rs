//! Checked conversions: what does not fit becomes a refusal that names the field.

use bytes::Bytes;
use strongroom_types::{
    ArchiveSettings, Joint, Message, NodeId, OrphanSlot, PlacementEpoch, Refusal, ShardIndex, ToMessage, UnixMillis,
    VolumeId, msg,
};

use crate::backup;

impl crate::cluster::NodeStatus {
    /// Whether it keeps the catalogue and serves clients. Earlier releases know no other kind, and name none.
    #[must_use]
    pub fn keeps_catalogue(&self) -> bool {
        ["", "catalogue"].contains(&self.kind.as_str())
    }

    /// Its role in Raft, or the kind of a node that has none.
    #[must_use]
    pub fn raft_role_or_kind(&self) -> &str {
        if self.keeps_catalogue() { &self.raft_role } else { &self.kind }
    }
}

/// A value that a field of the type `Wire` carries. The table of declarations reads its fields in this way.
pub trait FromWire<Wire>: Sized {
    fn from_wire(field: &str, wire: Wire) -> Result<Self, Refusal>;
}

impl<T> FromWire<T> for T {
    fn from_wire(_: &str, wire: T) -> Result<T, Refusal> {
        Ok(wire)
    }
}

/// Each type travels alone, in a list, or as an option in the field type after `or`.
macro_rules! from_wire {
    ($($wire:ty, or $optional:ty: $($type:ident),+ => |$field:pat_param, $sent:ident| $one:expr, $maybe:expr;)*) => {$($(
        impl FromWire<$wire> for strongroom_types::$type {
            fn from_wire($field: &str, $sent: $wire) -> Result<Self, Refusal> {
                $one
            }
        }

        impl FromWire<$optional> for Option<strongroom_types::$type> {
            fn from_wire($field: &str, $sent: $optional) -> Result<Self, Refusal> {
                $maybe
            }
        }

        impl FromWire<Vec<$wire>> for Vec<strongroom_types::$type> {
            fn from_wire(field: &str, all: Vec<$wire>) -> Result<Self, Refusal> {
                all.into_iter().map(|one| FromWire::from_wire(field, one)).collect()
            }
        }
    )+)*};
}

from_wire! {
    String, or String: ActivityId, BatchId, CaseId, CorrectionId, DeviceId, HoldId, MediaType, PrincipalId, ProfileName,
        RemovalId, RequestId, Role, UnitId => |field, text| parse_text(field, &text), parse_optional_text(field, &text);
    Bytes, or Bytes: DiskId, ItemId, KeyHash, Sha256Digest
        => |field, bytes| parse_fixed_bytes(field, &bytes), parse_optional_fixed_bytes(field, &bytes);
    i64, or Option<i64>: UnixMillis => |field, unix_ms| parse_instant(field, unix_ms), parse_optional_instant(field, unix_ms);
    u64, or Option<u64>: NodeId => |_, number| Ok(Self(number)), Ok(number.map(NodeId));
    u64, or Option<u64>: RecordSeq => |_, number| Ok(Self(number)), Ok(number.map(strongroom_types::RecordSeq));
}

/// Reads a fixed-length value (an id or a digest) from a `bytes` field.
pub fn parse_fixed_bytes<'a, T>(field: &str, bytes: &'a Bytes) -> Result<T, Refusal>
where
    T: TryFrom<&'a [u8]>,
    T::Error: ToMessage,
{
    T::try_from(bytes.as_ref()).map_err(|error| Refusal::invalid(msg!("field-invalid", field, error)))
}

/// Like [`parse_fixed_bytes`], with empty meaning absent.
pub fn parse_optional_fixed_bytes<'a, T>(field: &str, bytes: &'a Bytes) -> Result<Option<T>, Refusal>
where
    T: TryFrom<&'a [u8]>,
    T::Error: ToMessage,
{
    if bytes.is_empty() { Ok(None) } else { parse_fixed_bytes(field, bytes).map(Some) }
}

/// Reads a name or a numbered id from a text field.
pub fn parse_text<T>(field: &str, text: &str) -> Result<T, Refusal>
where
    T: std::str::FromStr,
    T::Err: ToMessage,
{
    text.parse().map_err(|error: T::Err| Refusal::invalid(msg!("field-invalid", field, error)))
}

/// Like [`parse_text`], with empty meaning absent.
pub fn parse_optional_text<T>(field: &str, text: &str) -> Result<Option<T>, Refusal>
where
    T: std::str::FromStr,
    T::Err: ToMessage,
{
    if text.is_empty() { Ok(None) } else { parse_text(field, text).map(Some) }
}

/// Reads a required message field.
pub fn require_field<T>(field: &str, value: Option<T>) -> Result<T, Refusal> {
    value.ok_or_else(|| Refusal::invalid(msg!("wire-field-missing", field)))
}

/// Reads one of a few names.
pub fn parse_choice_by_name<T>(
    field: &str,
    text: &str,
    from_name: fn(&str) -> Option<T>,
    names: &[&str],
) -> Result<T, Refusal> {
    from_name(text).ok_or_else(|| {
        Refusal::invalid(msg!(
            "wire-field-choice-unknown",
            field,
            text = Message::quoted(text),
            choices = Joint::Comma.join_terms(names)
        ))
    })
}

/// Like [`parse_instant`], with absence staying absence.
pub fn parse_optional_instant(field: &str, unix_ms: Option<i64>) -> Result<Option<UnixMillis>, Refusal> {
    unix_ms.map(|unix_ms| parse_instant(field, unix_ms)).transpose()
}

/// Reads an instant; years 1900 to 9999 are taken.
pub fn parse_instant(field: &str, unix_ms: i64) -> Result<UnixMillis, Refusal> {
    if (-2_208_988_800_000..=253_402_300_799_999).contains(&unix_ms) {
        Ok(UnixMillis(unix_ms))
    } else {
        Err(Refusal::invalid(msg!("wire-time-out-of-range", field, unix_ms)))
    }
}

/// Stray slots as the rules take them.
pub fn orphan_slots_from_wire(slots: &[backup::StraySlot]) -> Result<Vec<OrphanSlot>, Refusal> {
    let one = |told: &backup::StraySlot| {
        Ok(OrphanSlot {
            volume: VolumeId(told.volume),
            slot: ShardIndex(
                u8::try_from(told.slot).map_err(|error| Refusal::invalid(msg!("orphan-slot-invalid", error)))?,
            ),
            epoch: PlacementEpoch(told.placement_epoch),
            node: NodeId(told.node_id),
            disk: parse_fixed_bytes("disk_id", &told.disk_id)?,
        })
    };
    slots.iter().map(one).collect()
}

impl From<OrphanSlot> for backup::StraySlot {
    fn from(OrphanSlot { volume, slot, epoch, node, disk }: OrphanSlot) -> Self {
        Self { volume: volume.0, slot: slot.0.into(), node_id: node.0, disk_id: disk.into(), placement_epoch: epoch.0 }
    }
}

impl From<crate::archive::ArchiveSettings> for ArchiveSettings {
    fn from(sent: crate::archive::ArchiveSettings) -> Self {
        let crate::archive::ArchiveSettings {
            place,
            region,
            credentials_file,
            node_ids,
            key_lock_ms,
            every_ms,
            rate_bytes,
            bucket_retention_ms,
        } = sent;
        let nodes = node_ids.into_iter().map(strongroom_types::NodeId).collect();
        Self {
            place,
            region,
            credentials: credentials_file,
            bucket_retention_ms,
            nodes,
            key_lock_ms,
            every_ms,
            bytes_per_second: rate_bytes,
        }
    }
}

impl From<ArchiveSettings> for crate::archive::ArchiveSettings {
    fn from(
        ArchiveSettings {
            place,
            region,
            credentials,
            nodes,
            key_lock_ms,
            every_ms,
            bytes_per_second,
            bucket_retention_ms,
        }: ArchiveSettings,
    ) -> Self {
        let node_ids = nodes.iter().map(|node| node.0).collect();
        Self {
            place,
            region,
            credentials_file: credentials,
            node_ids,
            key_lock_ms,
            every_ms,
            rate_bytes: bytes_per_second,
            bucket_retention_ms,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use strongroom_types::ItemId;

    #[test]
    fn a_wrong_length_names_its_field() {
        let refusal = parse_fixed_bytes::<ItemId>("item_id", &Bytes::from_static(b"short")).expect_err("too short");
        assert_eq!(refusal.message.render_english(), "item_id: ItemId takes 16 bytes, found 5");
        assert_eq!(parse_optional_fixed_bytes::<ItemId>("item_id", &Bytes::new()), Ok(None));
    }

    #[test]
    fn times_outside_the_calendar_are_refused() {
        assert!(parse_instant("t", i64::MAX).is_err());
        assert_eq!(parse_instant("t", 0), Ok(UnixMillis(0)));
    }
}
