//! Being told to end: by Ctrl-C or by SIGTERM.

use strongroom_client::Failure;
use strongroom_types::msg;
use tokio::signal::unix::{SignalKind, signal};

/// Returns when this process is told to end.
pub async fn told_to_end() {
    tokio::select! {
        _ = tokio::signal::ctrl_c() => {}
        () = told(SignalKind::terminate()) => {}
    }
}

/// Returns also when its terminal is closed: for a command that has to clean up.
pub async fn told_to_end_or_left() {
    tokio::select! {
        () = told_to_end() => {}
        () = told(SignalKind::hangup()) => {}
    }
}

/// Drops `work` when this process is told to end, so that it cleans up. It begins only once that would be heard.
pub async fn unless_ended<T>(work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    tokio::select! {
        biased;
        () = told_to_end_or_left() => Err(Failure::failed(msg!("command-interrupted"))),
        outcome = work => outcome,
    }
}

async fn told(kind: SignalKind) {
    match signal(kind) {
        Ok(mut told) => {
            told.recv().await;
        }
        // Then only Ctrl-C ends it.
        Err(_) => std::future::pending().await,
    }
}
