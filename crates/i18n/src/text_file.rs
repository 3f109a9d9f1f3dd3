//! The one reader of the small files that people handle, however Notepad, mail or PowerShell saved them.
//!
//! It takes UTF-8, UTF-16 and GB18030, with or without a byte order mark, and any line ends. The text has `\n` at the end of each
//! line and no empty line at its end, as our own formats do. What is read here is wiped, since it may be a secret.

mod pasted;

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use encoding_rs::{Encoding, GB18030, UTF_8, UTF_16BE, UTF_16LE};
use strongroom_types::limits::TEXT_FILE_BYTES_MAX;
use strongroom_types::{Message, msg};
use zeroize::Zeroizing;

use crate::units::format_short_size;

/// The text of a file of at most [`TEXT_FILE_BYTES_MAX`].
pub fn read(path: impl AsRef<Path>) -> io::Result<String> {
    read_up_to(path, TEXT_FILE_BYTES_MAX)
}

/// The text of a TOML file, also one that was pasted from a web page.
pub fn read_normalised_toml_text(path: impl AsRef<Path>) -> io::Result<String> {
    pasted::normalise_toml(&read(path)?).map_err(invalid_data_error)
}

/// The text of a kind of file that has a limit of its own.
pub fn read_up_to(path: impl AsRef<Path>, bytes_max: usize) -> io::Result<String> {
    decode(&read_file_limited(path.as_ref(), bytes_max)?)
}

/// The text of a stream, such as standard input.
pub fn read_from(stream: impl Read, bytes_max: usize) -> io::Result<String> {
    decode(&read_limited(stream, 0, bytes_max)?)
}

/// A small file that is no text, or may be none.
pub fn read_bytes(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    Ok(std::mem::take(&mut *read_file_limited(path.as_ref(), TEXT_FILE_BYTES_MAX)?))
}

/// A key or a certificate: PEM as text, and DER as it is.
pub fn read_pem_or_der(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    let mut bytes = read_file_limited(path.as_ref(), TEXT_FILE_BYTES_MAX)?;
    let pem = decode(&bytes).ok().filter(|text| text.contains("-----BEGIN"));
    Ok(pem.map_or_else(|| std::mem::take(&mut *bytes), String::into_bytes))
}

/// The text of a file that is in memory.
pub fn decode(bytes: &[u8]) -> io::Result<String> {
    let decode = |encoding: &'static Encoding, from| {
        encoding
            .decode_without_bom_handling_and_without_replacement(&bytes[from..])
            .map(|text| Zeroizing::new(text.into_owned()))
    };
    let text = match (Encoding::for_bom(bytes), bytes) {
        (Some((encoding, from)), _) => decode(encoding, from),
        (None, [1..0x80, 0, ..]) => decode(UTF_16LE, 0),
        (None, [0, 1..0x80, ..]) => decode(UTF_16BE, 0),
        (None, _) => decode(UTF_8, 0).or_else(|| decode(GB18030, 0)),
    };
    let is_document = |text: &str| text.contains('\0') || text.starts_with("%PDF") || text.starts_with("{\\rtf");
    let text = text.filter(|text| !is_document(text)).ok_or_else(|| invalid_data_error(msg!("file-not-text")))?;
    let text = text.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']);
    let mut lines = String::with_capacity(text.len() + 1);
    for line in text.split_terminator('\n').flat_map(|line| line.trim_end_matches('\r').split('\r')) {
        lines.extend([line, "\n"]);
    }
    Ok(lines)
}

fn read_file_limited(path: &Path, bytes_max: usize) -> io::Result<Zeroizing<Vec<u8>>> {
    let file = File::open(path)?;
    let size_bytes = usize::try_from(file.metadata()?.len()).unwrap_or(usize::MAX);
    read_limited(file, size_bytes, bytes_max)
}

/// A pipe has no size, so the limit is tested again afterwards.
fn read_limited(stream: impl Read, size_bytes: usize, bytes_max: usize) -> io::Result<Zeroizing<Vec<u8>>> {
    if size_bytes <= bytes_max {
        let mut bytes = Zeroizing::new(Vec::with_capacity(size_bytes.max(4096) + 1));
        if stream.take(bytes_max as u64 + 1).read_to_end(&mut bytes)? <= bytes_max {
            return Ok(bytes);
        }
    }
    Err(invalid_data_error(msg!("file-too-large-for-kind", max = format_short_size(bytes_max as u64))))
}

fn invalid_data_error(why: Message) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why.into_error())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_saved_form_gives_the_same_text() {
        let text = "# 执法记录\n\n— log.example AAAA\n";
        for ends in
            [text.to_owned(), text.replace('\n', "\r\n"), text.replace('\n', "\r"), text.replace('\n', "\r\r\n")]
        {
            for body in [ends.trim_end(), &ends, &format!("{ends}\r\n\n")] {
                let marked = format!("\u{feff}{body}");
                let wide =
                    |text: &str, order: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(order).collect::<Vec<_>>();
                let mut forms = vec![GB18030.encode(body).0.into_owned()];
                for text in [body, &marked] {
                    forms.extend([text.into(), wide(text, u16::to_le_bytes), wide(text, u16::to_be_bytes)]);
                }
                forms.iter().for_each(|bytes| assert_eq!(decode(bytes).unwrap(), text, "{bytes:?}"));
            }
        }
        assert_eq!(decode(b"").unwrap(), "");
    }

    #[test]
    fn documents_films_and_endless_files_are_refused_with_the_cause() {
        for bytes in [&b"%PDF-1.7"[..], b"{\\rtf1 a}", b"PK\x03\x04\x14\0", b"\0\0\0 ftypisom", b"a\xff"] {
            assert!(decode(bytes).unwrap_err().to_string().contains("not plain text"), "{bytes:?}");
        }
        let film = tempfile::NamedTempFile::new().unwrap();
        film.as_file().set_len(1 << 40).unwrap();
        for path in [film.path(), Path::new("/dev/zero")] {
            assert!(read(path).unwrap_err().to_string().contains("larger than 8.00 MiB"));
        }
    }
}
