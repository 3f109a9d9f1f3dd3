//! The statuses that this client makes itself, when a call or a stream breaks.

use std::sync::Arc;

use strongroom_proto::status;
use strongroom_types::{Message, msg};
use tonic::{Code, Status};

pub(crate) fn ended_early_status() -> Status {
    local_status(Code::Unavailable, msg!("stream-ended-early"))
}

pub(crate) fn silence_timeout_status() -> Status {
    timeout_status(msg!("node-fell-silent"))
}

pub(crate) fn timeout_status(message: Message) -> Status {
    local_status(Code::DeadlineExceeded, message)
}

/// A status that a node sent has no source. This one has, so that its details are not taken for a node's answer.
fn local_status(code: Code, message: Message) -> Status {
    let mut status = status::non_refusal_status(code, &message);
    status.set_source(Arc::new(message.into_error()));
    status
}
