//! Where each format of photos keeps its EXIF. Every step of a search moves on, so none takes longer than its file is.

use crate::reader::{read_big_endian, read_little_endian};

const EXIF_MARK: &[u8] = b"Exif\0\0";

/// The bytes that are still to be read.
struct Rest<'a>(&'a [u8]);

pub(super) fn find_in_jpeg(jpeg: &[u8]) -> Option<&[u8]> {
    const APP1: u8 = 0xe1;
    let mut rest = Rest(jpeg.strip_prefix(b"\xff\xd8")?);
    loop {
        let marker = rest.0.windows(2).position(|pair| pair[0] == 0xff && pair[1] != 0xff)?;
        match *rest.take(marker as u64 + 2)?.last()? {
            // These have no segment.
            0x00 | 0x01 | 0xd0..=0xd7 => {}
            0xd8 | 0xd9 => return None,
            kind => {
                let size_bytes = rest.read_number(2)?.checked_sub(2)?;
                if let (APP1, Some(exif)) = (kind, rest.take(size_bytes)?.strip_prefix(EXIF_MARK)) {
                    return Some(exif);
                }
            }
        }
    }
}

pub(super) fn find_in_png(png: &[u8]) -> Option<&[u8]> {
    let mut rest = Rest(png.get(8..)?);
    loop {
        let size_bytes = rest.read_number(4)?;
        if let (b"eXIf", exif) = (rest.take(4)?, rest.take(size_bytes)?) {
            return Some(exif);
        }
        let _checksum = rest.take(4)?;
    }
}

pub(super) fn find_in_webp(webp: &[u8]) -> Option<&[u8]> {
    let mut rest = Rest(webp.get(12..)?);
    loop {
        let kind = rest.take(4)?;
        let size_bytes = read_little_endian(rest.take(4)?, 0, 4)?;
        let body = rest.take(size_bytes)?;
        if kind == b"EXIF" {
            return Some(body.strip_prefix(EXIF_MARK).unwrap_or(body));
        }
        let _padding = rest.take(size_bytes % 2)?;
    }
}

/// EXIF is an item, which one box names and another locates. It begins with the size of a lead.
pub(super) fn find_in_heif(heif: &[u8]) -> Option<&[u8]> {
    let meta = find_box(heif, b"meta")?.get(4..)?;
    let id = find_exif_item_id(find_box(meta, b"iinf")?)?;
    let mut item = Rest(locate_item(heif, meta, id)?);
    let lead_bytes = item.read_number(4)?;
    item.take(lead_bytes)?;
    Some(item.0)
}

fn find_exif_item_id(list: &[u8]) -> Option<u64> {
    let entries = list.get(if *list.first()? == 0 { 6 } else { 8 }..)?;
    boxes(entries).filter(|(kind, _)| kind == b"infe").find_map(|(_, entry)| {
        let mut entry = Rest(entry);
        let version = entry.take(4)?[0];
        let id = entry.read_number(if version == 2 { 2 } else { 4 })?;
        entry.take(6)?.ends_with(b"Exif").then_some(id)
    })
}

/// The first extent of an item. Writers do not split EXIF.
fn locate_item<'a>(heif: &'a [u8], meta: &'a [u8], wanted: u64) -> Option<&'a [u8]> {
    let mut rest = Rest(find_box(meta, b"iloc")?);
    let version = rest.take(4)?[0];
    let widths = rest.read_number(2)?;
    let [offset_width, length_width, base_width] = [12, 8, 4].map(|shift| widths >> shift & 0xf);
    let index_width = if version == 0 { 0 } else { widths & 0xf };
    let id_width = if version < 2 { 2 } else { 4 };
    for _ in 0..rest.read_number(id_width)? {
        let id = rest.read_number(id_width)?;
        let method = if version == 0 { 0 } else { rest.read_number(2)? & 0xf };
        let other_file = rest.read_number(2)?;
        let base = rest.read_number(base_width)?;
        let extent_count = rest.read_number(2)?;
        let mut extents = Rest(rest.take(extent_count * (index_width + offset_width + length_width))?);
        if id == wanted {
            let mut source = match (method, other_file) {
                (0, 0) => Rest(heif),
                (1, _) => Rest(find_box(meta, b"idat")?),
                _ => return None,
            };
            extents.take(index_width)?;
            source.take(base.checked_add(extents.read_number(offset_width)?)?)?;
            return match extents.read_number(length_width)? {
                0 => Some(source.0),
                length => source.take(length),
            };
        }
    }
    None
}

fn find_box<'a>(bytes: &'a [u8], wanted: &[u8; 4]) -> Option<&'a [u8]> {
    boxes(bytes).find(|(kind, _)| kind == wanted).map(|(_, body)| body)
}

/// The kind and the body of each.
fn boxes(bytes: &[u8]) -> impl Iterator<Item = (&[u8], &[u8])> {
    let mut rest = Rest(bytes);
    std::iter::from_fn(move || {
        let size_bytes = rest.read_number(4)?;
        let kind = rest.take(4)?;
        let body_bytes = match size_bytes {
            0 => rest.0.len() as u64,
            1 => rest.read_number(8)?.checked_sub(16)?,
            _ => size_bytes.checked_sub(8)?,
        };
        Some((kind, rest.take(body_bytes)?))
    })
}

impl<'a> Rest<'a> {
    fn take(&mut self, count: u64) -> Option<&'a [u8]> {
        self.0.split_off(..usize::try_from(count).ok()?)
    }

    fn read_number(&mut self, width: u64) -> Option<u64> {
        let bytes = self.take(width)?;
        read_big_endian(bytes, 0, bytes.len())
    }
}
