//! `--detect-blanks`: checks a file for dark and silent stretches before it is sent, and says what was found.

use std::fs::File;
use std::path::Path;

use strongroom_client::OriginalDetails;
use strongroom_files::file_name;
use strongroom_film::ffmpeg::blanks;
use strongroom_film::player::LocalFile;
use strongroom_terminal::output::Output;
use strongroom_types::media_facts::DARK_STRETCH;
use strongroom_types::{Message, msg};
use tokio::sync::Semaphore;

/// Checks that run at once.
static CHECKS: Semaphore = Semaphore::const_new(2);

/// Fails only if the file cannot be opened. One that cannot be decoded stays "not checked".
pub(crate) async fn detect_dark_and_silent_spans(
    path: &Path,
    original: &mut OriginalDetails,
    output: Output,
) -> Result<(), Message> {
    let media_type = original.media_type;
    let length_ms = original.recorded_end.ms_since(original.recorded_start);
    let Some(facts) =
        original.facts.as_mut().filter(|facts| blanks::may_have_blank_stretches(facts, media_type, length_ms))
    else {
        return Ok(());
    };
    let _turn = CHECKS.acquire().await;
    let unread = |error| msg!("file-operation-failed", action = Message::term("read"), path = path.display(), error);
    let (size_bytes, file) = File::open(path).and_then(|file| Ok((file.metadata()?.len(), file))).map_err(unread)?;
    if let Err(why) = Box::pin(blanks::detect_blanks(LocalFile { file, key: None, size_bytes }, facts)).await {
        output.warn(msg!("blanks-not-checked", file = file_name::display_path(path), why = why.message().clone()));
    }
    for (finding, _) in facts.dark_and_silent_stretches().filter(|(_, found)| !found.is_empty()) {
        let file = file_name::display_path(path);
        output.warn(if finding == DARK_STRETCH { msg!("blanks-dark", file) } else { msg!("blanks-silent", file) });
    }
    Ok(())
}
