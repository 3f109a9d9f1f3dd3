//! A value of each type that a declared call can carry, so that tests can make every such call. Each names something
//! that does not exist, except the unit.

use strongroom_types::*;

pub(crate) trait Sample {
    fn sample() -> Self;
}

macro_rules! samples {
    ($($($type:ty),+ => $value:expr;)*) => {$($(
        impl Sample for $type {
            fn sample() -> Self {
                $value
            }
        }
    )+)*};
}

samples! {
    String => "a test".to_owned();
    bool, u32, u64, i64 => Self::default();
    UnitId => "U1".parse().expect("a name");
    ActivityId, CaseId, DeviceId, HoldId, PrincipalId, ProfileName => "none".parse().expect("a name");
    BatchId, CorrectionId, NodeId, RecordSeq, RemovalId, RequestId => Self(999_999);
    DiskId, ItemId => Self::new([0xee; 16]);
    KeyHash, Sha256Digest => Self::new([0xee; 32]);
    UnixMillis => Self(1_772_328_600_000);
}

impl<T> Sample for Option<T> {
    fn sample() -> Self {
        None
    }
}

impl<T: Sample> Sample for Vec<T> {
    fn sample() -> Self {
        vec![T::sample()]
    }
}
