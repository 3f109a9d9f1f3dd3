//! One person's step in a decision that takes several, as it is stored; and the reasons why a decision stops.

use strongroom_types::{PrincipalId, RecordSeq, Refusal, Role, UnixMillis, limits, rows::RowError};

/// One person's step, taken in a role.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RoleStepRow {
    #[n(0)]
    pub by: PrincipalId,
    #[n(1)]
    pub role: Role,
    /// When, by the wall clock.
    #[n(2)]
    pub at: UnixMillis,
    #[n(3)]
    pub seq: RecordSeq,
}

impl RoleStepRow {
    /// Whether a second step can still follow this one. After that time the first office has to sign again.
    pub(crate) fn may_still_take_second_step(&self, now: UnixMillis) -> bool {
        now.ms_since(self.at) < limits::SECOND_STEP_MS
    }
}

/// Why a decision stopped: refused, or the rows could not be read.
#[derive(Debug)]
pub enum Stop {
    Refused(Refusal),
    /// State cannot be read: the node stops.
    Rows(RowError),
}

impl From<Refusal> for Stop {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

impl From<RowError> for Stop {
    fn from(error: RowError) -> Self {
        Self::Rows(error)
    }
}

/// A step of a disposal or removal: its role follows from the step.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DisposalStepRow {
    #[n(0)]
    pub by: PrincipalId,
    #[n(1)]
    pub at: UnixMillis,
    #[n(2)]
    pub seq: RecordSeq,
}
