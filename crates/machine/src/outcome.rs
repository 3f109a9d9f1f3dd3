//! What comes of a command.

use strongroom_topology as topology;
use strongroom_types::Refusal;

/// The result of an accepted command.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum Answer {
    #[n(0)]
    Custody(#[n(0)] strongroom_custody::Answer),
    #[n(1)]
    Topology(#[n(0)] topology::Answer),
    /// Size of the newest published checkpoint.
    #[n(2)]
    Checkpoint(#[n(0)] u64),
}

/// Answer or refusal, as it is stored and sent.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum Outcome {
    #[n(0)]
    Done(#[n(0)] Answer),
    #[n(1)]
    Refused(#[n(0)] Refusal),
}

impl Outcome {
    pub fn into_result(self) -> Result<Answer, Refusal> {
        match self {
            Self::Done(answer) => Ok(answer),
            Self::Refused(refusal) => Err(refusal),
        }
    }
}
