//! `strongroom item correct`: puts right what an item was sealed as, by a person's word or by a new look at its file.

use std::fs::File;
use std::path::{Path, PathBuf};

use clap::Args;
use strongroom_card as card;
use strongroom_client::{Client, Failure};
use strongroom_custody::item::DEVICE_TIME_MIN;
use strongroom_files::file_name;
use strongroom_film::ffmpeg::{blanks, hash_file};
use strongroom_film::player::LocalFile;
use strongroom_i18n::fields;
use strongroom_media::{FileDescription, TypedValues};
use strongroom_proto::catalog::{CorrectItemRequest, Item, ShowItemRequest};
use strongroom_proto::request;
use strongroom_terminal::output::Output;
use strongroom_terminal::parse;
use strongroom_terminal::session::Globals;
use strongroom_terminal::shown::print_change_and_record;
use strongroom_types::media_facts::{Blanks, Finding, MediaFacts, Source};
use strongroom_types::{ItemId, MediaType, UnixMillis, msg};

#[derive(Debug, Args)]
pub(crate) struct Correct {
    item: ItemId,
    #[arg(long, value_parser = parse::parse_instant_with_time, value_name = "TIME",
        required_unless_present_any = ["recorded_end", "media_type", "check", "unchecked"])]
    recorded_start: Option<UnixMillis>,
    #[arg(long, value_parser = parse::parse_instant_with_time, value_name = "TIME")]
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
    pub(super) async fn run(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let mut end = self.recorded_end;
        let mut blanks = self.unchecked.then(Blanks::default);
        let output = globals.output();
        if let Some(file) = &self.check {
            let item = client.ask(ShowItemRequest { item_id: self.item.into() }).await?.item.unwrap_or_default();
            let read = Box::pin(describe_copy_and_detect_blanks(output, &item, file)).await?;
            // A length that somebody has given stays.
            if item.length_ms.is_none() && end.is_none() {
                end = recorded_end_if_unpaused(
                    &read,
                    self.recorded_start.unwrap_or(UnixMillis(item.recorded_start_unix_ms)),
                );
                if end.is_none() {
                    output.warn(msg!("item-check-length-stays-unknown"));
                }
            }
            let stored = item.media.map(MediaFacts::try_from).transpose()?.unwrap_or(MediaFacts::UNKNOWN);
            blanks = changed_blank_spans(stored, read.facts);
        }
        if (self.recorded_start, end, self.media_type, &blanks) == (None, None, None, &None) {
            output.warn(msg!("item-check-agrees"));
            return output.print_fields(fields![item: self.item.to_string()]);
        }
        let request = request!(CorrectItemRequest {
            item_id: self.item,
            recorded_start_unix_ms: self.recorded_start,
            recorded_end_unix_ms: end,
            media_type: self.media_type,
            blanks,
            reason: self.reason
        });
        print_change_and_record(globals, "item", self.item, client.ask(request).await?.record_seq)
    }
}

/// A correction carries no pauses, so the end of a film that may have one would claim a time that was not recorded.
fn recorded_end_if_unpaused(read: &FileDescription, start: UnixMillis) -> Option<UnixMillis> {
    let is_unbroken = read.facts.pauses.is_empty() && !read.facts.findings.contains(&Finding::PausesNotChecked);
    let is_known = read.facts.length_source == Source::Content && start >= DEVICE_TIME_MIN;
    (is_unbroken && is_known).then(|| start.plus_ms(read.end.ms_since(read.start)))
}

/// What this machine could not check stays as it is. None if nothing changes.
fn changed_blank_spans(stored: MediaFacts, read: MediaFacts) -> Option<Blanks> {
    let new = Blanks {
        dark: read.dark.or_else(|| stored.dark.clone()),
        silent: read.silent.or_else(|| stored.silent.clone()),
    };
    (new != Blanks { dark: stored.dark, silent: stored.silent }).then_some(new)
}

/// What a copy of the item says of itself. Fails if neither its picture nor its sound can be checked.
async fn describe_copy_and_detect_blanks(output: Output, item: &Item, path: &Path) -> Result<FileDescription, Failure> {
    if hash_file(&output, path)? != item.blake3[..] {
        let message = msg!("item-check-other-bytes", path = path.display(), item = hex::encode(&item.item_id));
        return Err(Failure::failed(message).or_hint(msg!("hint-name-copied-out-file")));
    }
    let mut read = card::read_file_description(path, &file_name::display_name(path).0, &TypedValues::default())
        .map_err(Failure::failed)?;
    if !blanks::may_have_blank_stretches(&read.facts, read.media_type, read.end.ms_since(read.start)) {
        // A short film has no stretch even if it is all black, so "none found" would mislead. It can still give its length.
        let why = msg!("item-check-no-track");
        if item.length_ms.is_some() || read.facts.length_source != Source::Content {
            return Err(Failure::failed(why));
        }
        output.warn(msg!("item-check-incomplete", why));
        return Ok(read);
    }
    let file = File::open(path).map_err(Failure::file_error_mapper("read", path))?;
    let checked =
        blanks::detect_blanks(LocalFile { file, key: None, size_bytes: item.size_bytes }, &mut read.facts).await;
    let checked_count = read.facts.dark_and_silent_stretches().count();
    if checked_count < 2 {
        let why = checked.err().unwrap_or_else(|| Failure::failed(msg!("item-check-no-track")));
        if checked_count == 0 {
            return Err(why);
        }
        output.warn(msg!("item-check-incomplete", why = why.message().clone()));
    }
    Ok(read)
}

#[cfg(test)]
mod tests {
    use strongroom_types::media_facts::Pause;

    use super::*;

    const STRETCH: Pause = Pause { from_ms: 1000, to_ms: 30_000 };

    #[test]
    fn what_cannot_be_checked_here_is_not_withdrawn() {
        let stored = MediaFacts { dark: Some(vec![STRETCH]), ..MediaFacts::UNKNOWN };
        let heard = MediaFacts { silent: Some(Vec::new()), ..MediaFacts::UNKNOWN };
        let meant = Blanks { dark: Some(vec![STRETCH]), silent: Some(Vec::new()) };
        assert_eq!(changed_blank_spans(stored.clone(), heard), Some(meant));
        assert_eq!(changed_blank_spans(stored.clone(), stored), None);
    }

    #[test]
    fn only_an_unbroken_film_of_known_time_gets_its_end() {
        let facts = MediaFacts { length_source: Source::Content, ..MediaFacts::UNKNOWN };
        let film = |facts| FileDescription { start: UnixMillis(0), end: UnixMillis(60_000), media_type: None, facts };
        assert_eq!(
            recorded_end_if_unpaused(&film(facts.clone()), DEVICE_TIME_MIN),
            Some(DEVICE_TIME_MIN.plus_ms(60_000))
        );
        assert_eq!(recorded_end_if_unpaused(&film(facts.clone()), UnixMillis(0)), None);
        let unsearched = MediaFacts { findings: [Finding::PausesNotChecked].into(), ..facts.clone() };
        for facts in [unsearched, MediaFacts { pauses: vec![STRETCH], ..facts }] {
            assert_eq!(recorded_end_if_unpaused(&film(facts), DEVICE_TIME_MIN), None);
        }
    }
}
