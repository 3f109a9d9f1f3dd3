//! Names of files as cameras and old archives write them: any bytes at all, kept as they are and shown readably.

use std::os::unix::ffi::OsStrExt as _;
use std::path::{Component, Path, PathBuf};

use bytes::Bytes;
use encoding_rs::GB18030;
use strongroom_types::{Message, msg};

/// A file's name for people, and its bytes where that is not all of them.
pub fn display_name(file: &Path) -> (String, Option<Bytes>) {
    let name = file.file_name().unwrap_or(file.as_os_str()).as_bytes();
    match str::from_utf8(name) {
        Ok(text) => (text.to_owned(), None),
        Err(_) => (decode_name(name), Some(Bytes::copy_from_slice(name))),
    }
}

/// A path for people: each part by itself, since a card and the folder in which it is may be written in two ways.
pub fn display_path(path: &Path) -> String {
    let part = |part: Component<'_>| match str::from_utf8(part.as_os_str().as_bytes()) {
        Ok(text) => text.to_owned(),
        Err(_) => decode_name(part.as_os_str().as_bytes()),
    };
    path.components().map(part).collect::<PathBuf>().display().to_string()
}

/// Chinese systems wrote GBK, of which GB18030 is the whole. Any other name has its odd bytes as numbers.
fn decode_name(name: &[u8]) -> String {
    if let Some(text) = GB18030.decode_without_bom_handling_and_without_replacement(name) {
        return text.into_owned();
    }
    let mut text = String::new();
    for chunk in name.utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().iter().map(|byte| format!("%{byte:02X}")));
    }
    text
}

/// Refuses what cannot be the name of a file here.
pub fn check_name(name: &str) -> Result<(), Message> {
    if name.is_empty() || name.contains(['/', '\0']) || name.starts_with('.') {
        return Err(msg!("file-name-invalid", name = Message::quoted(name)));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::ffi::OsStr;

    use super::*;

    #[test]
    fn a_name_is_readable_and_keeps_its_bytes() {
        for (name, shown) in [
            (&b"MOV0001.MP4"[..], "MOV0001.MP4"),
            ("执法.mp4".as_bytes(), "执法.mp4"),
            (b"\xd6\xb4\xb7\xa8.mp4", "执法.mp4"),
            (b"a\xff\xffb.mp4", "a%FF%FFb.mp4"),
        ] {
            let (readable, bytes) = display_name(&Path::new("/card/\u{6267}").join(OsStr::from_bytes(name)));
            assert_eq!(readable, shown);
            assert_eq!(
                super::display_path(&Path::new("/card").join(OsStr::from_bytes(name))),
                format!("/card/{shown}")
            );
            assert_eq!(bytes.as_deref(), (readable.as_bytes() != name).then_some(name));
        }
    }
}
