//! Finds the reader for a file by its first bytes.

use strongroom_types::MediaType;

use crate::{
    audio,
    content::Content,
    dhav, matroska, mp4, mpeg, photo,
    reader::{ReadAt, Reader},
    riff,
};

/// A longer length is a broken header.
const LENGTH_MS_MAX: u64 = 7 * 24 * 3600 * 1000;
const HEAD_BYTES: u64 = 4096;

/// Formats that are recognised and not read further. Some hold film or sound alone, so that the name has to tell.
const OTHERS: [(&[u8], &str, Option<MediaType>); 5] = [
    (b"%PDF-", "pdf", Some(MediaType::Document)),
    (b"FLV\x01", "flv", Some(MediaType::Video)),
    (b"fLaC", "flac", Some(MediaType::Audio)),
    (b"OggS", "ogg", None),
    (b"\x30\x26\xb2\x75\x8e\x66\xcf\x11", "asf", None),
];

/// Reads what a file says of itself.
pub fn probe_content(size_bytes: u64, read_at: &mut ReadAt<'_>) -> Content {
    try_each_format(Reader::new(size_bytes, read_at))
}

/// The same where each read is dear: pauses are looked for only in a file that has an index of its samples.
pub fn probe_skipping_middle(size_bytes: u64, read_at: &mut ReadAt<'_>) -> Content {
    let mut reader = Reader::new(size_bytes, read_at);
    reader.skips_middle = true;
    try_each_format(reader)
}

fn try_each_format(mut reader: Reader<'_, '_>) -> Content {
    let mut content = Content::default();
    let head = reader.read(0, HEAD_BYTES).unwrap_or_default();
    // Each parser leaves a file alone that is not its own, and keeps what it has read when it comes to a fault.
    for parse in [
        photo::read_content_facts,
        mp4::read_content_facts,
        riff::read_content_facts,
        matroska::read_content_facts,
        mpeg::read_content_facts,
        dhav::read_content_facts,
        detect_other_format,
        audio::read_content_facts,
    ] {
        if content.container.is_empty() {
            parse(&head, &mut reader, &mut content);
        }
    }
    content.length_ms = content.length_ms.filter(|ms| (1..=LENGTH_MS_MAX).contains(ms) && !reader.has_failed);
    content.pauses.retain(|_| content.length_ms.is_some());
    content.may_hide_pauses &= content.length_ms.is_some();
    // A camera reserves room before it writes.
    content.is_unfinished |= head.len() as u64 == HEAD_BYTES && head.iter().all(|byte| *byte == 0);
    content.is_unfinished &= !reader.has_failed;
    content
}

fn detect_other_format(head: &[u8], _: &mut Reader<'_, '_>, content: &mut Content) -> Option<()> {
    (_, content.container, content.media_type) = OTHERS.into_iter().find(|(magic, ..)| head.starts_with(magic))?;
    Some(())
}
