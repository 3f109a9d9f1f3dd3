//! Puts our values into the fields of a request. [`convert`](crate::convert) takes them out again.

use std::collections::BTreeMap;

use bytes::Bytes;
use strongroom_types as ours;

/// A request with these fields, each converted by [`IntoWire`]. The other fields, such as the idempotency key, stay
/// empty: `request!(ReopenCaseRequest { case_id: case, reason })`.
#[macro_export]
macro_rules! request {
    ($($path:ident)::+ { $($field:ident $(: $value:expr)?),* $(,)? }) => {{
        #[allow(clippy::needless_update)]
        let request = $($path)::+ {
            $($field: $crate::sent::IntoWire::into_wire($crate::request!(@value $field $($value)?)),)*
            ..Default::default()
        };
        request
    }};
    (@value $field:ident $value:expr) => { $value };
    (@value $field:ident) => { $field };
}

/// A value that a field of the type `Wire` can carry.
pub trait IntoWire<Wire> {
    fn into_wire(self) -> Wire;
}

impl<T> IntoWire<T> for T {
    fn into_wire(self) -> T {
        self
    }
}

impl<T> IntoWire<Option<T>> for T {
    fn into_wire(self) -> Option<T> {
        Some(self)
    }
}

impl IntoWire<String> for &str {
    fn into_wire(self) -> String {
        self.to_owned()
    }
}

impl IntoWire<String> for Option<String> {
    fn into_wire(self) -> String {
        self.unwrap_or_default()
    }
}

impl IntoWire<BTreeMap<String, String>> for Vec<(String, String)> {
    fn into_wire(self) -> BTreeMap<String, String> {
        self.into_iter().collect()
    }
}

/// Each type travels alone, by reference, in a list, or as an option. A plain field is empty or 0 for none.
macro_rules! into_wire {
    ($($wire:ty: $($type:ty),+ => |$value:ident| $sent:expr;)*) => {$($(
        impl IntoWire<$wire> for &$type {
            fn into_wire(self) -> $wire {
                let $value = self;
                $sent
            }
        }

        impl IntoWire<$wire> for $type {
            fn into_wire(self) -> $wire {
                (&self).into_wire()
            }
        }

        impl IntoWire<$wire> for Option<$type> {
            fn into_wire(self) -> $wire {
                self.map(IntoWire::into_wire).unwrap_or_default()
            }
        }

        impl IntoWire<Option<$wire>> for Option<$type> {
            fn into_wire(self) -> Option<$wire> {
                self.map(IntoWire::into_wire)
            }
        }

        impl IntoWire<Vec<$wire>> for &[$type] {
            fn into_wire(self) -> Vec<$wire> {
                self.iter().map(IntoWire::into_wire).collect()
            }
        }

        impl IntoWire<Vec<$wire>> for Vec<$type> {
            fn into_wire(self) -> Vec<$wire> {
                self.as_slice().into_wire()
            }
        }
    )+)*};
}

into_wire! {
    String: ours::ActivityId, ours::BatchId, ours::CaseId, ours::CorrectionId, ours::DeviceId, ours::DrawId, ours::HoldId,
        ours::MediaType,        ours::PrincipalId, ours::ProfileName, ours::RemovalId, ours::RequestId, ours::Role, ours::UnitId
        => |name| name.to_string();
    Bytes: ours::DiskId, ours::ItemDigest, ours::ItemId, ours::KeyHash, ours::SessionId, ours::Sha256Digest
        => |id| Bytes::copy_from_slice(id.as_bytes());
    i64: ours::UnixMillis => |time| time.0;
    u64: ours::NodeId, ours::RecordSeq => |number| number.0;
}

impl IntoWire<String> for &String {
    fn into_wire(self) -> String {
        self.clone()
    }
}

impl IntoWire<Bytes> for &Bytes {
    fn into_wire(self) -> Bytes {
        self.clone()
    }
}
