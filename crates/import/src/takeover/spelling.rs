//! The ways in which an index and a disk write one path differently.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use encoding_rs::{BIG5, Encoding, GB18030, UTF_8, WINDOWS_1252};
use icu_normalizer::ComposingNormalizer;
use strongroom_files::file_name;

/// The upper half of code page 437, which ZIP assumes for names.
const CP437: &str = "ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜ¢£¥₧ƒáíóúñÑªº¿⌐¬½¼¡«»░▒▓│┤╡╢╖╕╣║╗╝╜╛┐\
    └┴┬├─┼╞╟╚╔╩╦╠═╬╧╨╤╥╙╘╒╓╫╪┘┌█▄▌▐▀αßΓπΣσµτΦΘΩδ∞φε∩≡±≥≤⌠⌡÷≈°∙·√ⁿ²■\u{a0}";

/// A path of the index below its prefix: as it stands, and then as an address. The first that names a file counts, since
/// a file may really have `%20` in its name.
pub(super) fn index_spellings(said: &str, prefix: &str) -> Vec<String> {
    let as_address = |said: &str| strip_path_prefix(&decode_url_path(said), &decode_url_path(prefix));
    // Java's and PHP's encoders write a space as a plus.
    let mut all = vec![strip_path_prefix(said, prefix), as_address(said), as_address(&said.replace('+', " "))];
    all.dedup();
    all
}

/// A path of the index below its prefix, with slashes.
pub(super) fn strip_path_prefix(said: &str, prefix: &str) -> String {
    let parts = |text| str::split(text, ['/', '\\']).filter(|part| !["", "."].contains(part)).collect::<Vec<_>>();
    let path = parts(said);
    let prefix = parts(prefix);
    let has_prefix =
        path.len() > prefix.len() && path.iter().zip(&prefix).all(|(one, other)| fold_case(one) == fold_case(other));
    path[if has_prefix { prefix.len() } else { 0 }..].join("/")
}

/// Windows ignores case, and macOS writes accents apart from their letters.
pub(super) fn fold_case(text: &str) -> String {
    if text.is_ascii() {
        text.to_ascii_lowercase()
    } else {
        ComposingNormalizer::new_nfc().normalize(text).to_lowercase()
    }
}

/// Without `file:`, a query, escapes, and the quotation marks and direction mark that Explorer copies with a path.
fn decode_url_path(said: &str) -> String {
    let said = said.trim_matches(['"', '\u{202a}', '\u{202c}']);
    let path = match said.split_once(':').map(|(scheme, rest)| (scheme.to_ascii_lowercase(), rest)) {
        Some((scheme, rest)) if scheme == "file" || scheme == "smb" => rest,
        Some((scheme, _)) if scheme == "http" || scheme == "https" => said.split('?').next().unwrap_or(said),
        _ => said,
    };
    let bytes: Vec<_> = percent_encoding::percent_decode_str(path).collect();
    decode_utf8_or_gbk(&bytes).unwrap_or_else(|| path.to_owned())
}

/// What a path on the disk may have meant, other than what it shows. Only a row that says the same confirms one.
pub(super) fn disk_spellings(path: &Path) -> Vec<String> {
    const READINGS: [fn(&OsStr) -> Option<String>; 5] = [
        // Some names in GBK, such as 图片, happen to be valid UTF-8.
        |name| decode_strictly(GB18030, name.as_bytes()),
        |name| decode_strictly(BIG5, name.as_bytes()),
        undo_latin1_garbling,
        undo_cp437_garbling,
        undo_unzip_escapes,
    ];
    let is_doubtful = |name: &OsStr| {
        let is_chinese = |letter: char| ('\u{3400}'..='\u{9fff}').contains(&letter);
        name.to_str().is_none_or(|text| text.contains("#U") || !(text.is_ascii() || text.contains(is_chinese)))
    };
    if !path.iter().any(is_doubtful) {
        return Vec::new();
    }
    let whole = |read: &fn(&OsStr) -> Option<String>| {
        let part = |name| {
            is_doubtful(name).then(|| read(name)).flatten().unwrap_or_else(|| file_name::display_path(Path::new(name)))
        };
        path.iter().map(part).collect::<Vec<_>>().join("/")
    };
    let shown = file_name::display_path(path);
    READINGS.iter().map(whole).filter(|read| *read != shown).collect()
}

/// A program took the name's bytes for Latin-1 or Windows-1252.
fn undo_latin1_garbling(name: &OsStr) -> Option<String> {
    let byte = |letter: char| match *WINDOWS_1252.encode(&letter.to_string()).0 {
        [byte] => Some(byte),
        _ => u8::try_from(letter).ok(),
    };
    decode_utf8_or_gbk(&name.to_str()?.chars().map(byte).collect::<Option<Vec<_>>>()?)
}

fn undo_cp437_garbling(name: &OsStr) -> Option<String> {
    let byte = |letter: char| match CP437.chars().position(|known| known == letter) {
        Some(position) => u8::try_from(128 + position).ok(),
        None => u8::try_from(letter).ok().filter(u8::is_ascii),
    };
    decode_utf8_or_gbk(&name.to_str()?.chars().map(byte).collect::<Option<Vec<_>>>()?)
}

/// `unzip` writes 执 as `#U6267` where the locale lacks it.
fn undo_unzip_escapes(name: &OsStr) -> Option<String> {
    let mut parts = name.to_str()?.split("#U");
    let first = parts.next()?.to_owned();
    parts.try_fold(first, |mut read, part| {
        let (code, rest) = part.split_at_checked(4)?;
        read.push(char::from_u32(u32::from_str_radix(code, 16).ok()?)?);
        Some(read + rest)
    })
}

fn decode_utf8_or_gbk(bytes: &[u8]) -> Option<String> {
    decode_strictly(UTF_8, bytes).or_else(|| decode_strictly(GB18030, bytes))
}

fn decode_strictly(encoding: &'static Encoding, bytes: &[u8]) -> Option<String> {
    encoding.decode_without_bom_handling_and_without_replacement(bytes).map(Into::into)
}
