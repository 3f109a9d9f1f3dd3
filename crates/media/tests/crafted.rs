//! Files that are built here byte by byte: photos of each format, and small files that ask for much work.

use std::io::Cursor;

use exif::{Field, In, Tag, Value};
use strongroom_media::{Content, EmbeddedTime, needs_parser, probe_content};

/// With the number of bytes that were read.
fn probe(bytes: &[u8]) -> (Content, usize) {
    let mut read_bytes = 0;
    let content = probe_content(bytes.len() as u64, &mut |offset, buffer| {
        read_bytes += buffer.len();
        buffer.copy_from_slice(&bytes[usize::try_from(offset).expect("small")..][..buffer.len()]);
        Ok(())
    });
    (content.expect("no parser panics"), read_bytes)
}

fn size_of(bytes: &[u8]) -> u32 {
    u32::try_from(bytes.len()).expect("small")
}

fn numbers(numbers: &[u32]) -> Vec<u8> {
    numbers.iter().flat_map(|number| number.to_be_bytes()).collect()
}

fn boxed(kind: &[u8; 4], parts: &[&[u8]]) -> Vec<u8> {
    let body = parts.concat();
    [&numbers(&[8 + size_of(&body)]), &kind[..], &body].concat()
}

fn chunk(kind: &[u8; 4], parts: &[&[u8]]) -> Vec<u8> {
    let body = parts.concat();
    [&kind[..], &size_of(&body).to_le_bytes(), &body, &vec![0; body.len() % 2]].concat()
}

fn tiff(is_little_endian: bool) -> Vec<u8> {
    let text = |text: &str| Value::Ascii(vec![text.into()]);
    let degrees = |parts: [u32; 3]| Value::Rational(parts.map(|part| (part, 1).into()).into());
    let fields = [
        (Tag::DateTimeOriginal, text("2026:01:05 08:30:00")),
        (Tag::GPSLatitude, degrees([31, 30, 0])),
        (Tag::GPSLatitudeRef, text("N")),
        (Tag::GPSLongitude, degrees([121, 0, 36])),
        (Tag::GPSLongitudeRef, text("W")),
    ];
    let fields = fields.map(|(tag, value)| Field { tag, ifd_num: In::PRIMARY, value });
    let mut writer = exif::experimental::Writer::new();
    let mut tiff = Cursor::new(Vec::new());
    fields.iter().for_each(|field| writer.push_field(field));
    writer.write(&mut tiff, is_little_endian).expect("writes");
    tiff.into_inner()
}

/// Its EXIF is the second item, and lies in the file (method 0) or in the box `idat` (method 1).
fn heif(method: u8, tiff: &[u8]) -> Vec<u8> {
    let item = [b"\0\0\0\x06Exif\0\0", tiff].concat();
    let brands = boxed(b"ftyp", &[b"heic\0\0\0\0mif1"]);
    let names = [b"\0\x01\0\0hvc1", b"\0\x02\0\0Exif"].map(|entry| boxed(b"infe", &[b"\x02\0\0\0", entry, b"\0"]));
    let extent = numbers(&[if method == 0 { size_of(&brands) + 8 } else { 0 }, size_of(&item)]);
    let picture = b"\0\x01\0\0\0\0\0\x01\0\0\0\0\0\0\0\x01";
    let places = boxed(b"iloc", &[b"\x01\0\0\0\x44\0\0\x02", picture, &[0, 2, 0, method, 0, 0, 0, 1], &extent]);
    let names = boxed(b"iinf", &[b"\0\0\0\0\0\x02", &names.concat()]);
    [brands, boxed(b"mdat", &[&item]), boxed(b"meta", &[&[0; 4], &names, &places, &boxed(b"idat", &[&item])])].concat()
}

fn taken_at() -> Option<EmbeddedTime> {
    Some(EmbeddedTime::Certain("2026-01-05T08:30:00+08:00".parse().expect("a time")))
}

#[test]
fn each_format_of_photos_gives_its_time_and_place() {
    for tiff in [tiff(true), tiff(false)] {
        let png_header = b"\x89PNG\r\n\x1a\n\0\0\0\x0dIHDR\0\0\0\x60\0\0\0\x40\x08\0\0\0\0sum.";
        for (container, file) in [
            ("png", [&png_header[..], &numbers(&[size_of(&tiff)]), b"eXIf", &tiff, b"sum."].concat()),
            ("webp", chunk(b"RIFF", &[b"WEBP", &chunk(b"ICCP", &[b"odd"]), &chunk(b"EXIF", &[&tiff])])),
            ("heif", heif(0, &tiff)),
            ("heif", heif(1, &tiff)),
            ("tiff", tiff.clone()),
        ] {
            assert!(exif::Reader::new().read_from_container(&mut Cursor::new(&file)).is_ok(), "{container} is valid");
            let (content, _) = probe(&file);
            assert_eq!((&*content.container, content.start), (container, taken_at()));
            assert_eq!(content.position.expect("a place").to_string(), "31.500000,-121.010000");
        }
    }
}

#[test]
fn directories_of_a_photo_that_overlap_are_not_read() {
    const POINTERS: u16 = 4000;
    const ENTRIES: u16 = 8000;
    let entry = |tag: u16, kind: u16, count: u32, value: u32| {
        [&tag.to_be_bytes()[..], &kind.to_be_bytes(), &numbers(&[count, value])].concat()
    };
    // The last two bytes of each entry are the count of a directory, whose entries are those that follow.
    let entries = entry(0, 0, 0, ENTRIES.into()).repeat((POINTERS + ENTRIES + 1).into());
    let time = [b"\0\x01", &entry(0x9003, 2, 20, 26)[..], b"\0\0\0\x002026:01:05 08:30:00\0"].concat();
    let entries_at = 8 + size_of(&time);
    let mut file = [b"MM\0*", &numbers(&[entries_at + size_of(&entries)])[..], &time, &entries].concat();
    file.extend((POINTERS + 1).to_be_bytes());
    file.extend((0..POINTERS).flat_map(|index| entry(0x8825, 4, 1, entries_at + 10 + 12 * u32::from(index))));
    file.extend(entry(0x8769, 4, 1, 8));
    assert_eq!(probe(&file).0.start, taken_at());
}

#[test]
fn a_fragment_that_goes_back_with_billions_of_samples_is_read() {
    let handler = boxed(b"hdlr", &[&[0; 8], b"vide", &[0; 13]]);
    let media = boxed(b"mdia", &[&boxed(b"mdhd", &[&numbers(&[0, 0, 0, 1, 0, 0])]), &handler]);
    let track = boxed(b"trak", &[&boxed(b"tkhd", &[&numbers(&[0, 0, 0, 1]), &[0; 68]]), &media]);
    let header = boxed(b"mvhd", &[&numbers(&[0, 0, 0, 1000, 0, 1 << 16, 1 << 24]), &[0; 72]]);
    let fragment = |seconds| {
        let runs = boxed(b"trun", &[&numbers(&[0, u32::MAX])]).repeat(50);
        let inside = [boxed(b"tfhd", &[&numbers(&[8, 1, seconds])]), boxed(b"tfdt", &[&[0; 8]]), runs].concat();
        [boxed(b"moof", &[&boxed(b"traf", &[&inside])]), boxed(b"mdat", &[b"x"])].concat()
    };
    let (content, _) = probe(&[boxed(b"moov", &[&header, &track]), fragment(10), fragment(11)].concat());
    assert_eq!((&*content.container, content.length_ms), ("mov", None));
}

#[test]
fn a_small_file_is_not_read_again_and_again() {
    let header = chunk(b"strh", &[b"vids", &[0; 44]]);
    let streams = chunk(b"LIST", &[b"strl", &header, &chunk(b"strf", &[&[0; 20]])]).repeat(1000);
    let file = chunk(b"RIFF", &[b"AVI ", &chunk(b"LIST", &[b"hdrl", &streams]), &chunk(b"idx1", &[&[1; 100_000]])]);
    let (content, read_bytes) = probe(&file);
    assert_eq!((&*content.container, content.length_ms), ("avi", None));
    assert!(read_bytes < 5 << 20, "{read_bytes}");
}

#[test]
fn a_file_that_begins_like_no_format_needs_no_parser() {
    for (file, container) in [(&b"%PDF-1.7"[..], "pdf"), (b"$GPRMC,083000", ""), (b"", "")] {
        assert!(!needs_parser(file));
        assert_eq!(probe(file).0.container, container);
    }
}
