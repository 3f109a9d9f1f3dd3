//! Being told to end: by Ctrl-C or by SIGTERM.

use strongroom_client::Failure;
use strongroom_types::msg;
use tokio::signal::unix::{SignalKind, signal};

/// Returns when this process is told to end.
pub async fn wait_for_termination() {
    tokio::select! {
        _ = tokio::signal::ctrl_c() => {}
        () = wait_for_signal(SignalKind::terminate()) => {}
    }
}

/// Returns also when its terminal is closed: for a command that has to clean up.
pub async fn wait_for_termination_or_hangup() {
    tokio::select! {
        () = wait_for_termination() => {}
        () = wait_for_signal(SignalKind::hangup()) => {}
    }
}

/// Drops `work` when this process is told to end, so that it cleans up. It begins only once that would be heard.
pub async fn run_until_interrupted<T>(work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    tokio::select! {
        biased;
        () = wait_for_termination_or_hangup() => Err(Failure::failed(msg!("command-interrupted"))),
        outcome = work => outcome,
    }
}

async fn wait_for_signal(kind: SignalKind) {
    match signal(kind) {
        Ok(mut told) => {
            told.recv().await;
        }
        // Then only Ctrl-C ends it.
        Err(_) => std::future::pending().await,
    }
}
