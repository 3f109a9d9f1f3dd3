//! A request whose signed text follows from the request alone. `decision` gives each such request its text.

use strongroom_proto::rpc::Call;
use strongroom_types::{DecisionText, Refusal};

/// A request that the person who decides must sign.
pub trait SignedCall: Call {
    /// The text that they sign.
    fn assent(&self) -> Result<DecisionText, Refusal>;
}
