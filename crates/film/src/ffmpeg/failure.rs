//! What people are told when ffmpeg cannot be run.

use strongroom_client::Failure;
use strongroom_types::{msg, with_causes};

pub(super) fn launch_failure(error: std::io::Error) -> Failure {
    Failure::from_operation_and_cause(msg!("ffmpeg-launch-failed"), with_causes!(error))
        .or_hint(msg!("hint-install-ffmpeg"))
}
