//! Photos: their size, and the time and place in their EXIF.

mod exif;
mod wrapping;

use strongroom_types::MediaType;

use crate::reader::Reader;
use crate::{Content, EmbeddedTime};
use exif::Exif;

/// Cameras write size and EXIF before the picture.
const HEADERS_BYTES: u64 = 1 << 20;

/// Finds the EXIF in the beginning of a file.
type FindExif = fn(&[u8]) -> Option<&[u8]>;

pub(crate) fn has_signature(head: &[u8]) -> bool {
    identify_container(head).is_some()
}

pub(crate) fn read_content_facts(head: &[u8], reader: &mut Reader<'_, '_>, content: &mut Content) -> Option<()> {
    let (container, find_exif) = identify_container(head)?;
    let headers = reader.read(0, HEADERS_BYTES)?;
    let size = imagesize::blob_size(&headers).ok();
    // One encrypted film in millions begins like a photo.
    if size.is_none() && container == "jpeg" {
        return None;
    }
    content.container = container.to_owned();
    content.media_type = Some(MediaType::Photo);
    if let Some(size) = size {
        content.set_picture_size_once(size.width as u64, size.height as u64);
    }
    let exif = Exif::new(find_exif(&headers)?)?;
    content.position = exif.position();
    content.start = exif.taken_at();
    Some(())
}

/// The time in a film's thumbnail.
pub(crate) fn jpeg_taken_at(jpeg: &[u8]) -> Option<EmbeddedTime> {
    Exif::new(wrapping::find_in_jpeg(jpeg)?)?.taken_at()
}

fn identify_container(head: &[u8]) -> Option<(&'static str, FindExif)> {
    Some(match (head.get(..4)?, head.get(4..8)?, head.get(8..12)?) {
        ([0xff, 0xd8, 0xff, _], ..) => ("jpeg", wrapping::find_in_jpeg),
        (b"\x89PNG", ..) => ("png", wrapping::find_in_png),
        (b"II*\0" | b"II+\0" | b"MM\0*" | b"MM\0+", ..) => ("tiff", |tiff| Some(tiff)),
        (b"RIFF", _, b"WEBP") => ("webp", wrapping::find_in_webp),
        (_, b"ftyp", b"heic" | b"heix" | b"mif1" | b"avif") => ("heif", wrapping::find_in_heif),
        _ => return None,
    })
}
