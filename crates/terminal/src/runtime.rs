//! The runtime that a command gets.

use std::pin::Pin;

use strongroom_client::Failure;
use strongroom_types::{msg, with_causes};

/// For commands that ask and show.
pub fn block_on_single_thread<'a>(work: impl Future<Output = Outcome> + 'a) -> Outcome {
    build_and_block_on(&mut tokio::runtime::Builder::new_current_thread(), Box::pin(work))
}

/// For commands that move footage or block: their connections are served by other threads.
pub fn block_on_multi_thread<'a>(work: impl Future<Output = Outcome> + 'a) -> Outcome {
    build_and_block_on(tokio::runtime::Builder::new_multi_thread().worker_threads(2), Box::pin(work))
}

type Outcome = Result<(), Failure>;

/// Boxed, so that the runtime is compiled once and not for each command.
fn build_and_block_on(
    runtime: &mut tokio::runtime::Builder,
    work: Pin<Box<dyn Future<Output = Outcome> + '_>>,
) -> Outcome {
    let runtime = runtime.enable_all().build();
    runtime
        .map_err(|error| Failure::from_operation_and_cause(msg!("start-failed"), with_causes!(error)))?
        .block_on(work)
}
