//! Finds the parser for a file by its first bytes.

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
const HEAD_BYTES: usize = 4096;

/// Whether a file begins like a format. This runs outside a worker, so it only compares bytes at fixed places.
type HasSignature = fn(&[u8]) -> bool;
/// A parser names no container if the file is not its own after all, and keeps what it has read when it comes to a fault.
type Parse = fn(&[u8], &mut Reader<'_, '_>, &mut Content) -> Option<()>;

const PARSERS: [(HasSignature, Parse); 7] = [
    (photo::has_signature, photo::read_content_facts),
    (mp4::has_signature, mp4::read_content_facts),
    (riff::has_signature, riff::read_content_facts),
    (matroska::has_signature, matroska::read_content_facts),
    (mpeg::has_signature, mpeg::read_content_facts),
    (dhav::has_signature, dhav::read_content_facts),
    (audio::has_signature, audio::read_content_facts),
];

/// Formats that are recognised and not read further. Some hold film or sound alone, so that the name has to tell.
const OTHERS: [(&[u8], &str, Option<MediaType>); 5] = [
    (b"%PDF-", "pdf", Some(MediaType::Document)),
    (b"FLV\x01", "flv", Some(MediaType::Video)),
    (b"fLaC", "flac", Some(MediaType::Audio)),
    (b"OggS", "ogg", None),
    (b"\x30\x26\xb2\x75\x8e\x66\xcf\x11", "asf", None),
];

/// Whether a file with this beginning needs a worker. Any other is probed at once, from its first bytes alone.
#[must_use]
pub fn needs_parser(head: &[u8]) -> bool {
    PARSERS.iter().any(|(has_signature, _)| has_signature(head))
}

/// The facts of a file that needs no parser.
pub(crate) fn content_from_head(head: &[u8]) -> Content {
    let (_, container, media_type) = OTHERS.into_iter().find(|(magic, ..)| head.starts_with(magic)).unwrap_or_default();
    // A camera reserves room before it writes.
    let is_unfinished = head.first_chunk() == Some(&[0; HEAD_BYTES]);
    Content { container: container.to_owned(), media_type, is_unfinished, ..Content::default() }
}

/// Runs the parsers on this thread, which only a worker may do.
pub(crate) fn parse_file(size_bytes: u64, skips_middle: bool, read_at: &mut ReadAt<'_>) -> Content {
    let mut reader = Reader::new(size_bytes, read_at);
    reader.skips_middle = skips_middle;
    let mut content = Content::default();
    let head = reader.read(0, HEAD_BYTES as u64).unwrap_or_default();
    for (has_signature, parse) in PARSERS {
        if content.container.is_empty() && has_signature(&head) {
            parse(&head, &mut reader, &mut content);
        }
    }
    content.length_ms = content.length_ms.filter(|ms| (1..=LENGTH_MS_MAX).contains(ms) && !reader.has_failed);
    content.pauses.retain(|_| content.length_ms.is_some());
    content.may_hide_pauses &= content.length_ms.is_some();
    content.is_unfinished &= !reader.has_failed;
    content
}
