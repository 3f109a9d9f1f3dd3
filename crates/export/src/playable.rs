//! Copies for viewing, of films and sound that a court's browser would not play. They are no items: the package's digest covers
//! them as it covers the forms, and every page that shows one says that it is a conversion.

use std::path::Path;

use strongroom_client::Failure;
use strongroom_film::ffmpeg;
use strongroom_package::bag::{self, ContentsItem};
use strongroom_types::MediaType;
use strongroom_types::{Message, UnixMillis};

/// A copy stays below this rate, with its sound, so that discs can be planned.
const BYTES_PER_SECOND_MAX: u64 = 600_000;
const BYTES_MIN: u64 = 4 << 20;
/// Containers, each with the codecs that browsers play in it.
const PLAYED: [(&str, &[&str]); 5] = [
    ("mp4", &["h264", "aac", "mp3"]),
    ("mov", &["h264", "aac"]),
    ("mp3", &["mp3"]),
    ("aac", &["aac"]),
    ("wav", &["pcm"]),
];
/// The entry of [`ContentsItem::about`] with which a plan asks for a copy.
const WANTED: &str = "needs_playable_copy";

/// Marks an item whose sealed facts say that a browser would not play it.
pub(crate) fn mark_for_copy_if_unplayable(item: &mut ContentsItem) {
    let about = |name: &str| item.about.get(name).map_or("", String::as_str);
    let plays = |(container, codecs): &(&str, &[&str])| {
        *container == about("container") && about("codecs").split_whitespace().all(|codec| codecs.contains(&codec))
    };
    if MediaType::from_name(about("media_type")).is_some_and(MediaType::has_duration)
        && !about("codecs").is_empty()
        && !PLAYED.iter().any(plays)
    {
        item.about.insert(WANTED.to_owned(), "yes".to_owned());
    }
}

pub(crate) fn without_copy_mark(item: &ContentsItem) -> ContentsItem {
    let mut item = item.clone();
    item.about.remove(WANTED);
    item
}

/// The room of an item's copy; 0 where it needs none.
pub(crate) fn copy_size_limit(item: &ContentsItem) -> u64 {
    if !item.about.contains_key(WANTED) {
        return 0;
    }
    let at = |name: &str| item.about.get(name)?.parse::<UnixMillis>().ok();
    let length_ms = at("recorded_start").zip(at("recorded_end")).map_or(0, |(start, end)| end.ms_since(start));
    let by_size = item.size_bytes.saturating_mul(4);
    let by_length = u64::try_from(length_ms / 1000).ok().filter(|seconds| *seconds > 0);
    BYTES_MIN + by_length.map_or(by_size, |seconds| by_size.min(seconds.saturating_mul(BYTES_PER_SECOND_MAX)))
}

/// Makes the copy in this bag, unless an earlier run has. Answers its path there, and what it leaves out.
pub(crate) async fn make_copy(folder: &Path, item: &ContentsItem) -> Result<(String, Vec<Message>), Failure> {
    let path = bag::playable_copy_path(item.item);
    if folder.join(&path).exists() {
        return Ok((path, Vec::new()));
    }
    let left_out =
        Box::pin(ffmpeg::convert_for_viewing(&folder.join(&item.path), &folder.join(&path), copy_size_limit(item)))
            .await?;
    Ok((path, left_out))
}
