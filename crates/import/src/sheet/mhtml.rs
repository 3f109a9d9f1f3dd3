//! Web pages in one MIME message (RFC 2557), which Excel calls a single file web page. Each page is a sheet.

use base64::{Engine as _, engine::general_purpose::STANDARD};

use super::css::Rules;
use super::grid::Grid;
use super::{Unread, decode_text, html};

/// The message, or a part of it.
struct Part<'a> {
    /// Each on one line.
    headers: String,
    body: &'a [u8],
}

/// Of a file's first bytes, in small letters. A browser's message begins with its sender.
pub(super) fn is_mhtml(head: &str) -> bool {
    head.starts_with("mime-version:") || (head.starts_with("from:") && head.contains("\nmime-version:"))
}

pub(super) fn read(file: &[u8], grid: &mut Grid<'_>) -> Result<(), Unread> {
    let parts = Part::parse(file).split_multipart()?;
    let mut rules = Rules::default();
    let mut has_table = false;
    for part in parts.iter().filter(|part| part.header_starts_with("content-type", "text/css")) {
        rules.add_style_sheet(&String::from_utf8_lossy(&part.decode_body()?));
    }
    let is_page = |part: &&Part<'_>| {
        part.header_starts_with("content-type", "text/html") || part.header("content-type").is_empty()
    };
    for (number, part) in (1_u32..).zip(parts.iter().filter(is_page)) {
        let text = decode_text(&part.decode_body()?)?;
        // Excel draws the tabs of its sheets as a table.
        if !part.header("content-location").ends_with("tabstrip.htm") && !super::xml::is_sheet_hidden(&text) {
            grid.begin_sheet(&number.to_string())?;
            has_table |= html::read_tables(&text, &mut rules, grid)?;
        }
    }
    if has_table { Ok(()) } else { Err(html::no_table_error()) }
}

impl<'a> Part<'a> {
    fn parse(bytes: &'a [u8]) -> Self {
        let lines = bytes.split_inclusive(|byte| *byte == b'\n');
        let (headers, body) = bytes.split_at(lines.take_while(|it| !it.trim_ascii().is_empty()).map(<[u8]>::len).sum());
        let headers = String::from_utf8_lossy(headers).replace("\n ", " ").replace("\n\t", " ");
        Self { headers, body: body.trim_ascii_start() }
    }

    /// Itself, if it has no boundary.
    fn split_multipart(self) -> Result<Vec<Self>, Unread> {
        let mut settings = self.header("content-type").split(';').filter_map(|it| it.split_once('='));
        let boundary = settings.find(|(name, _)| name.trim().eq_ignore_ascii_case("boundary"));
        let Some(mark) = boundary.map(|(_, it)| format!("--{}", it.trim().trim_matches('"'))) else {
            return Ok(vec![self]);
        };
        let mut parts = Vec::new();
        let mut start = None;
        let mut at = 0;
        for line in self.body.split_inclusive(|byte| *byte == b'\n') {
            if let Some(rest @ (b"" | b"--")) = line.trim_ascii_end().strip_prefix(mark.as_bytes()) {
                parts.extend(start.replace(at + line.len()).map(|start| Self::parse(&self.body[start..at])));
                if !rest.is_empty() {
                    return Ok(parts);
                }
            }
            at += line.len();
        }
        Err(Unread::damaged())
    }

    fn header(&self, name: &str) -> &str {
        let mut headers = self.headers.lines().filter_map(|line| line.split_once(':'));
        headers.find(|(own, _)| own.eq_ignore_ascii_case(name)).map_or("", |(_, value)| value.trim())
    }

    fn header_starts_with(&self, name: &str, start: &str) -> bool {
        self.header(name).to_ascii_lowercase().starts_with(start)
    }

    fn decode_body(&self) -> Result<Vec<u8>, Unread> {
        if self.header_starts_with("content-transfer-encoding", "base64") {
            let letters: Vec<_> = self.body.iter().copied().filter(|byte| !byte.is_ascii_whitespace()).collect();
            return STANDARD.decode(letters).map_err(|_| Unread::damaged());
        }
        let is_quoted = self.header_starts_with("content-transfer-encoding", "quoted-printable");
        Ok(if is_quoted { decode_quoted_printable(self.body) } else { self.body.to_vec() })
    }
}

/// `=` joins two lines, or stands before a byte in hex digits. Templates also leave it bare.
fn decode_quoted_printable(body: &[u8]) -> Vec<u8> {
    let mut pieces = body.split(|byte| *byte == b'=');
    let mut bytes = pieces.next().unwrap_or_default().to_vec();
    for piece in pieces {
        let mut byte = *b"=";
        match piece {
            [b'\r', b'\n', rest @ ..] | [b'\n', rest @ ..] => bytes.extend_from_slice(rest),
            [high, low, rest @ ..] if hex::decode_to_slice([*high, *low], &mut byte).is_ok() => {
                bytes.extend(byte.iter().chain(rest));
            }
            rest => bytes.extend(b"=".iter().chain(rest)),
        }
    }
    bytes
}
