//! Photos: their size, and the time and place in their EXIF.

use std::io::Cursor;

use exif::{Exif, In, Tag, Value};
use imagesize::ImageType;
use strongroom_types::MediaType;
use strongroom_types::media_facts::Position;

use crate::reader::Reader;
use crate::{Content, EmbeddedTime, stamp};

/// Cameras write size and EXIF before the picture.
const HEADERS_BYTES: u64 = 1 << 20;

pub(crate) fn read_content_facts(head: &[u8], reader: &mut Reader<'_, '_>, content: &mut Content) -> Option<()> {
    let container = match imagesize::image_type(head).ok()? {
        ImageType::Jpeg => "jpeg",
        ImageType::Png => "png",
        ImageType::Tiff => "tiff",
        ImageType::Webp => "webp",
        ImageType::Heif(_)
            if [b"heic", b"heix", b"mif1", b"avif"].iter().any(|brand| head.get(8..12) == Some(*brand)) =>
        {
            "heif"
        }
        _ => return None,
    };
    let headers = reader.read(0, HEADERS_BYTES)?;
    let size = imagesize::blob_size(&headers).ok();
    // One encrypted film in millions begins like a photo.
    if size.is_none() && container == "jpeg" {
        return None;
    }
    (content.container, content.media_type) = (container, Some(MediaType::Photo));
    if let Some(size) = size {
        content.set_picture_size_once(size.width as u64, size.height as u64);
    }
    let exif = exif::Reader::new().read_from_container(&mut Cursor::new(headers)).ok()?;
    content.position = gps_microdegrees(&exif, Tag::GPSLatitude, Tag::GPSLatitudeRef)
        .zip(gps_microdegrees(&exif, Tag::GPSLongitude, Tag::GPSLongitudeRef))
        .and_then(|(latitude, longitude)| Position::new(latitude, longitude));
    content.start = taken_at(&exif);
    Some(())
}

/// The time in a film's thumbnail.
pub(crate) fn jpeg_taken_at(jpeg: &[u8]) -> Option<EmbeddedTime> {
    taken_at(&exif::Reader::new().read_from_container(&mut Cursor::new(jpeg)).ok()?)
}

fn taken_at(exif: &Exif) -> Option<EmbeddedTime> {
    let taken = exif_text(exif, Tag::DateTimeOriginal)?;
    let zoned = exif_text(exif, Tag::OffsetTimeOriginal).and_then(|zone| stamp::parse_zoned(taken, zone));
    zoned.or_else(|| stamp::parse_separated_beijing_time(taken)).map(EmbeddedTime::Certain)
}

fn exif_text(exif: &Exif, tag: Tag) -> Option<&[u8]> {
    match &exif.get_field(tag, In::PRIMARY)?.value {
        Value::Ascii(texts) => texts.first().map(Vec::as_slice),
        _ => None,
    }
}

/// Millionths of a degree, from degrees, minutes and seconds.
fn gps_microdegrees(exif: &Exif, tag: Tag, side: Tag) -> Option<i64> {
    let Value::Rational(parts) = &exif.get_field(tag, In::PRIMARY)?.value else { return None };
    let mut sum = 0;
    for (part, per_degree) in parts.iter().zip([1, 60, 3600]) {
        sum += (i64::from(part.num) * 1_000_000).checked_div(i64::from(part.denom) * per_degree)?;
    }
    Some(if matches!(exif_text(exif, side)?, b"S" | b"W") { -sum } else { sum })
}
