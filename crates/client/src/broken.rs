//! The statuses that this client makes itself, when a call or a stream breaks.

use std::sync::Arc;

use strongroom_proto::status;
use strongroom_types::{Message, msg};
use tonic::{Code, Status};

pub(crate) fn ended_early() -> Status {
    local(Code::Unavailable, msg!("stream-ended-early"))
}

pub(crate) fn fell_silent() -> Status {
    timed_out(msg!("node-fell-silent"))
}

pub(crate) fn timed_out(message: Message) -> Status {
    local(Code::DeadlineExceeded, message)
}

/// A status that a node sent has no source. This one has, so that its details are not taken for a node's answer.
fn local(code: Code, message: Message) -> Status {
    let mut status = status::failure(code, &message);
    status.set_source(Arc::new(message.into_error()));
    status
}
