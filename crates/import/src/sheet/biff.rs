//! What the library does not tell of a binary workbook: its hyperlinks, which cells show a time of day, whether it is whole,
//! and how much memory its texts will take. Microsoft's MS-XLS describes the records.

use std::collections::{BTreeMap, BTreeSet};

use super::{cell, grid::Position};

const FORMULA: u16 = 0x06;
const EOF: u16 = 0x0a;
const NAME: u16 = 0x18;
const FILE_PASS: u16 = 0x2f;
const FONT: u16 = 0x31;
const CONTINUE: u16 = 0x3c;
const BOUND_SHEET: u16 = 0x85;
const MUL_RK: u16 = 0xbd;
const RICH_LABEL: u16 = 0xd6;
const XF: u16 = 0xe0;
const SST: u16 = 0xfc;
const LABEL_SST: u16 = 0xfd;
const HLINK: u16 = 0x1b8;
const NUMBER: u16 = 0x203;
const LABEL: u16 = 0x204;
const ARRAY: u16 = 0x221;
const RK: u16 = 0x27e;
const FORMAT: u16 = 0x41e;
const SHARED_FORMULA: u16 = 0x4bc;
const BOF: u16 = 0x809;

/// The most memory that the name of a sheet or of a range takes.
const NAME_BYTES: usize = 1024;

#[derive(Default)]
pub(super) struct Outline {
    pub(super) is_locked: bool,
    /// An upper estimate. The library copies a shared text or formula for each cell that names it.
    pub(super) memory_bytes: usize,
    pub(super) sheets: Vec<Sheet>,
}

#[derive(Default)]
pub(super) struct Sheet {
    pub(super) links: BTreeMap<Position, String>,
    /// The numbers whose format has hours.
    pub(super) clocks: BTreeSet<Position>,
    /// And those whose format adds words.
    pub(super) worded: BTreeSet<Position>,
    /// The cells of which anything is struck out.
    pub(super) struck: BTreeSet<Position>,
}

/// What all sheets share.
#[derive(Default)]
struct Globals {
    /// For each style, whether it has hours.
    clocks: Vec<bool>,
    /// And whether it adds words.
    words: Vec<bool>,
    /// And whether it strikes out.
    strikes: Vec<bool>,
    /// The characters of each shared text, and whether a run of it is struck out.
    texts: Vec<(u16, bool)>,
    longest_name: u8,
}

#[derive(Clone, Copy)]
pub(super) struct Bytes<'a>(pub(super) &'a [u8]);

/// None if the stream is damaged.
pub(super) fn read_links_formats_and_size(stream: &[u8]) -> Option<Outline> {
    let mut rest = Bytes(stream);
    let mut outline = Outline::default();
    let mut globals = Globals::default();
    let mut starts = Vec::new();
    let mut formats = BTreeSet::new();
    let mut styles = Vec::new();
    let mut worded = BTreeSet::new();
    let mut fonts = Vec::new();
    loop {
        match rest.read_record()? {
            (EOF, _) => break,
            (FILE_PASS, _) => return Some(Outline { is_locked: true, ..outline }),
            (kind @ (BOUND_SHEET | NAME), mut data) => {
                globals.longest_name = globals.longest_name.max(*data.0.get(if kind == NAME { 3 } else { 6 })?);
                outline.memory_bytes += NAME_BYTES;
                if kind == BOUND_SHEET {
                    starts.extend(data.read_u32_length());
                }
            }
            (FORMAT, mut data) => {
                let id = data.read_u16()?;
                let code = match data.0 {
                    [_, 0, 1, wide @ ..] => decode_utf16(wide),
                    narrow => String::from_utf8_lossy(narrow.get(1..)?).into_owned(),
                };
                formats.extend(cell::format_shows_time_of_day(None, &code).then_some(id));
                worded.extend(cell::format_adds_words(&code).then_some(id));
            }
            (FONT, data) => {
                // No font has the number 4.
                fonts.extend((fonts.len() == 4).then_some(false));
                fonts.push(is_font_struck(data)?);
            }
            (XF, mut data) => {
                globals.strikes.push(fonts.get(usize::from(data.read_u16()?)) == Some(&true));
                styles.push(data.read_u16()?);
            }
            (SST, mut data) => globals.texts = read_string_lengths_and_strikes(*data.skip(8)?, rest, &fonts)?,
            _ => {}
        }
    }
    globals.clocks = styles
        .iter()
        .map(|id| formats.contains(id) || cell::format_shows_time_of_day(Some((*id).into()), ""))
        .collect();
    globals.words = styles.iter().map(|id| worded.contains(id)).collect();
    let mut unread_bytes = stream.len();
    for start in starts {
        let mut rest = Bytes(stream.get(start..)?);
        outline.sheets.push(globals.read_sheet_links_and_formats(&mut rest, &mut outline.memory_bytes)?);
        // Sheets that overlap would be read many times.
        unread_bytes = unread_bytes.checked_sub(stream.len() - start - rest.0.len())?;
    }
    Some(outline)
}

impl Globals {
    fn read_sheet_links_and_formats(&self, rest: &mut Bytes<'_>, memory_bytes: &mut usize) -> Option<Sheet> {
        rest.read_record().filter(|(kind, _)| *kind == BOF)?;
        let mut sheet = Sheet::default();
        let mut depth = 1;
        let mut formula_count = 0;
        let mut formula_bytes = 0;
        let mut longest_shared = 0;
        while depth > 0 {
            let (kind, mut data) = rest.read_record()?;
            if kind == FORMULA {
                (formula_count, formula_bytes) = (formula_count + 1, formula_bytes + data.0.len());
            }
            match kind {
                BOF => depth += 1,
                EOF => depth -= 1,
                // A chart in the sheet.
                _ if depth > 1 => {}
                LABEL_SST | LABEL | RICH_LABEL => {
                    let at = (data.read_u16()?.into(), data.read_u16()?.into());
                    let style = usize::from(data.read_u16()?);
                    let (length, is_struck) =
                        if kind == LABEL_SST { *self.texts.get(data.read_u32_length()?)? } else { (0, false) };
                    *memory_bytes += 3 * usize::from(length);
                    sheet.struck.extend((is_struck || self.strikes.get(style) == Some(&true)).then_some(at));
                }
                SHARED_FORMULA | ARRAY => longest_shared = data.0.len().max(longest_shared),
                NUMBER | RK | MUL_RK | FORMULA => {
                    let row = u32::from(data.read_u16()?);
                    let first = u32::from(data.read_u16()?);
                    let numbers = data.0.as_chunks::<6>().0.iter().take(if kind == MUL_RK { usize::MAX } else { 1 });
                    for (column, number) in (first..).zip(numbers) {
                        let style = usize::from(Bytes(number).read_u16()?);
                        sheet.clocks.extend((self.clocks.get(style) == Some(&true)).then_some((row, column)));
                        sheet.struck.extend((self.strikes.get(style) == Some(&true)).then_some((row, column)));
                        sheet.worded.extend((self.words.get(style) == Some(&true)).then_some((row, column)));
                    }
                }
                HLINK => {
                    let at = (data.read_u16()?.into(), data.skip(2)?.read_u16()?.into());
                    sheet.links.extend(hyperlink_target(*data.skip(22)?).map(|target| (at, target)));
                }
                _ => {}
            }
        }
        // A few bytes of a formula can stand for a name.
        *memory_bytes += (formula_bytes + formula_count * longest_shared) * (4 + usize::from(self.longest_name));
        Some(sheet)
    }
}

pub(super) fn is_font_struck(mut font: Bytes<'_>) -> Option<bool> {
    Some(font.skip(2)?.read_u16()? & 8 != 0)
}

/// Each run is the place of its first character, and its font.
pub(super) fn has_struck_run(runs: &[u8], length: usize, fonts: &[bool]) -> bool {
    runs.as_chunks::<4>().0.iter().any(|[a, b, c, d]| {
        let [first, font] = [[*a, *b], [*c, *d]].map(|bytes| usize::from(u16::from_le_bytes(bytes)));
        first < length && fonts.get(font) == Some(&true)
    })
}

/// [`Globals::texts`]. A text goes on in the next record, where it says anew whether its characters are wide.
fn read_string_lengths_and_strikes<'a>(
    mut data: Bytes<'a>,
    mut rest: Bytes<'a>,
    fonts: &[bool],
) -> Option<Vec<(u16, bool)>> {
    let mut next = || rest.read_record().filter(|(kind, _)| *kind == CONTINUE).map(|(_, data)| data);
    let mut texts = Vec::new();
    loop {
        while data.0.is_empty() {
            let Some(more) = next() else { return Some(texts) };
            data = more;
        }
        let length = data.read_u16()?;
        let mut flags = data.take(1)?[0];
        let runs_bytes = if flags & 8 == 0 { 0 } else { 4 * usize::from(data.read_u16()?) };
        let trailer_bytes = runs_bytes + if flags & 4 == 0 { 0 } else { data.read_u32_length()? };
        let mut left = usize::from(length);
        while data.skip(left << (flags & 1)).is_none() {
            left -= data.0.len() >> (flags & 1);
            data = next()?;
            flags = data.take(1)?[0];
        }
        let mut trailer = Vec::new();
        while trailer.len() + data.0.len() < trailer_bytes {
            trailer.extend_from_slice(data.0);
            data = next()?;
        }
        trailer.extend_from_slice(data.take(trailer_bytes - trailer.len())?);
        texts.push((length, has_struck_run(&trailer[..runs_bytes], length.into(), fonts)));
    }
}

/// The address or the path of a hyperlink (MS-OSHARED). None for one that leads to a cell.
fn hyperlink_target(mut data: Bytes<'_>) -> Option<String> {
    const HAS_TARGET: usize = 0x01;
    const HAS_WORDS: usize = 0x10;
    const HAS_FRAME: usize = 0x80;
    const IS_PLAIN: usize = 0x100;
    let flags = data.read_u32_length().filter(|flags| flags & HAS_TARGET != 0)?;
    for _ in 0..(flags & (HAS_WORDS | HAS_FRAME)).count_ones() {
        data.read_length_prefixed(2)?;
    }
    if flags & IS_PLAIN != 0 {
        return data.read_length_prefixed(2).map(decode_utf16);
    }
    // The class of a URL, and that of a file.
    match data.take(16)? {
        [0xe0, 0xc9, 0xea, 0x79, ..] => data.read_length_prefixed(1).map(decode_utf16),
        [0x03, 0x03, 0, 0, ..] => {
            let levels_up = u8::try_from(data.read_u16()?).ok()?;
            let narrow = data.read_length_prefixed(1)?;
            let path = match data.skip(24)?.read_length_prefixed(1)?.get(6..) {
                Some(wide) => decode_utf16(wide),
                None => encoding_rs::GB18030.decode(narrow).0.trim_end_matches('\0').to_owned(),
            };
            Some("..\\".repeat(levels_up.into()) + &path)
        }
        _ => None,
    }
}

pub(super) fn decode_utf16(bytes: &[u8]) -> String {
    let text = encoding_rs::UTF_16LE.decode_without_bom_handling(bytes).0;
    text.split('\0').next().unwrap_or_default().to_owned()
}

impl<'a> Bytes<'a> {
    fn read_record(&mut self) -> Option<(u16, Self)> {
        let kind = self.read_u16()?;
        let size_bytes = self.read_u16()?;
        Some((kind, Self(self.take(size_bytes.into())?)))
    }

    /// Takes nothing where there is too little.
    pub(super) fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        self.0.split_off(..count)
    }

    pub(super) fn skip(&mut self, count: usize) -> Option<&mut Self> {
        self.take(count).map(|_| self)
    }

    pub(super) fn read_u16(&mut self) -> Option<u16> {
        self.take(2)?.try_into().ok().map(u16::from_le_bytes)
    }

    pub(super) fn read_u32_length(&mut self) -> Option<usize> {
        u32::from_le_bytes(self.take(4)?.try_into().ok()?).try_into().ok()
    }

    pub(super) fn read_length_prefixed(&mut self, unit_bytes: usize) -> Option<&'a [u8]> {
        let count = self.read_u32_length()?;
        self.take(count.checked_mul(unit_bytes)?)
    }
}
