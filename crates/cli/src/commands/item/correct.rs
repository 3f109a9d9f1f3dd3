//! `strongroom item correct`: puts right what an item was sealed as, by a person's word or by a new look at its file.

use std::fs::File;
use std::path::{Path, PathBuf};

use clap::Args;
use strongroom_card as card;
use strongroom_client::{Client, Failure};
use strongroom_files::file_name;
use strongroom_film::ffmpeg::{blanks, digest_of};
use strongroom_film::player::LocalFile;
use strongroom_media::{FileDescription, TypedValues};
use strongroom_proto::catalog::{CorrectItemRequest, Item, ShowItemRequest};
use strongroom_proto::request;
use strongroom_terminal::output::Output;
use strongroom_terminal::parse;
use strongroom_terminal::session::Globals;
use strongroom_types::media_facts::{Blanks, Source};
use strongroom_types::{ItemId, MediaType, UnixMillis, msg};

#[derive(Debug, Args)]
pub(crate) struct Correct {
    pub(super) item: ItemId,
    #[arg(long, value_parser = parse::moment, value_name = "TIME",
        required_unless_present_any = ["recorded_end", "media_type", "check", "unchecked"])]
    recorded_start: Option<UnixMillis>,
    #[arg(long, value_parser = parse::moment, value_name = "TIME")]
    recorded_end: Option<UnixMillis>,
    #[arg(long)]
    media_type: Option<MediaType>,
    #[arg(long, value_name = "FILE")]
    check: Option<PathBuf>,
    #[arg(long, conflicts_with = "check")]
    unchecked: bool,
    #[arg(long, value_name = "TEXT")]
    reason: String,
}

impl Correct {
    /// Answers the record.
    pub(super) async fn run(self, globals: &Globals, client: &Client) -> Result<u64, Failure> {
        let (mut end, mut blanks) = (self.recorded_end, self.unchecked.then(Blanks::default));
        if let Some(file) = &self.check {
            let item = client.ask(ShowItemRequest { item_id: self.item.into() }).await?.item.unwrap_or_default();
            let FileDescription { start: from, end: to, facts, .. } =
                Box::pin(check(globals.output(), &item, file)).await?;
            // A length that somebody has given stays.
            if item.length_ms.is_none() && facts.length_source == Source::Content {
                let start = self.recorded_start.unwrap_or(UnixMillis(item.recorded_start_unix_ms));
                end = end.or_else(|| Some(start.plus_ms(to.since_ms(from))));
            }
            blanks = Some(Blanks { dark: facts.dark, silent: facts.silent });
        }
        let request = request!(CorrectItemRequest {
            item_id: self.item,
            recorded_start_unix_ms: self.recorded_start,
            recorded_end_unix_ms: end,
            media_type: self.media_type,
            blanks,
            reason: self.reason
        });
        Ok(client.ask(request).await?.record_seq)
    }
}

/// What a copy of the item says of itself. A check that sees nothing fails, so that it withdraws no finding.
async fn check(output: Output, item: &Item, path: &Path) -> Result<FileDescription, Failure> {
    if digest_of(&output, path)? != item.blake3[..] {
        let message = msg!("item-check-other-bytes", path = path.display(), item = hex::encode(&item.item_id));
        return Err(Failure::failed(message).hint(msg!("hint-name-copied-out-file")));
    }
    let mut read = card::describe(path, &file_name::of(path).0, &TypedValues::default()).map_err(Failure::failed)?;
    let file = File::open(path).map_err(Failure::file("read", path))?;
    let checked = blanks::detect(LocalFile { file, key: None, size_bytes: item.size_bytes }, &mut read.facts).await;
    match checked {
        Err(why) if read.facts.blanks().next().is_none() => return Err(why),
        Err(why) => output.warn(msg!("item-check-incomplete", why = why.message().clone())),
        Ok(()) => {}
    }
    Ok(read)
}
