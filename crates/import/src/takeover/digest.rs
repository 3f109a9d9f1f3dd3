//! An old system's digest of a file: read as other programs print it, and compared.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use aws_lc_rs::digest::{Context, SHA1_FOR_LEGACY_USE_ONLY};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use sha2::Digest;
use strongroom_types::{ItemDigest, Message, msg};

/// What may stand before a digest.
const LABELS: [&str; 11] =
    ["md5", "sha1", "sha-1", "sha256", "sha-256", "sha2-256", "sha512", "sha-512", "sm3", "0x", "\\x"];

/// How a file compared with its claimed digest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Compared {
    /// None if no algorithm gives that digest.
    pub(super) algorithm: Option<&'static str>,
    /// Of the same reading: only those bytes may be sealed.
    pub(super) blake3: ItemDigest,
}

/// The digest in small hex digits. Empty for none, which some systems write as zeros.
pub(super) fn parse_claimed(cell: &str) -> Result<String, Message> {
    let cell = cell.trim_matches(['"', '\'']);
    if cell.bytes().all(|byte| byte == b'0') {
        return Ok(String::new());
    }
    let is_labelled = |label: &&str| cell.get(..label.len()).is_some_and(|begin| begin.eq_ignore_ascii_case(label));
    let labelled = LABELS.into_iter().find(is_labelled).map(|label| &cell[label.len()..]);
    let places = [
        // `md5sum` prints the name last, and a backslash first if the name has one.
        cell.split_once("  ")
            .or_else(|| cell.split_once(" *"))
            .map(|(digest, _)| digest.trim_start_matches('\\'))
            .filter(|it| has_full_length(it)),
        Some(cell),
        labelled.map(|rest| rest.trim_start_matches([':', '：', '=', '-', ' '])),
        // OpenSSL and BSD print `MD5(name)= …`.
        labelled.and_then(|rest| rest.rsplit_once("= ")).map(|(_, digest)| digest),
    ];
    let found = places.into_iter().flatten().find_map(|text| normalise_hex(text).or_else(|| base64_to_hex(text)));
    found.ok_or_else(|| msg!("takeover-digest-invalid"))
}

/// False for the "16-digit MD5" of Chinese systems, and for a digest that was printed as a number, without its leading
/// zeros. Such a one may as well be cut off or of another algorithm, so it cannot show that a file has changed.
pub(super) const fn has_full_length(digest: &str) -> bool {
    matches!(digest.len(), 32 | 40 | 64 | 128)
}

/// `is_sm3` remembers which of the two algorithms of 64 digits agreed last.
pub(super) fn compare_with_file(path: &Path, claimed: &str, is_sm3: &AtomicBool) -> io::Result<Compared> {
    type Read = fn(&Path) -> io::Result<(String, ItemDigest)>;
    let (sha256, sm3): ((_, Read), (_, Read)) =
        (("sha256", legacy_digest_and_blake3::<sha2::Sha256>), ("sm3", legacy_digest_and_blake3::<sm3::Sm3>));
    let ways = match (claimed.len(), is_sm3.load(Ordering::Relaxed)) {
        (..=32, _) => vec![("md5", legacy_digest_and_blake3::<md5::Md5> as Read)],
        (33..=40, _) => vec![("sha1", sha1_and_blake3 as Read)],
        (41..=64, true) => vec![sm3, sha256],
        (41..=64, false) => vec![sha256, sm3],
        _ => vec![("sha512", legacy_digest_and_blake3::<sha2::Sha512> as Read)],
    };
    let mut last = None;
    for (name, read) in ways {
        let (found, blake3) = read(path)?;
        if [found.as_str(), found.trim_start_matches('0'), &found[8..24]].contains(&claimed) {
            is_sm3.store(name == "sm3", Ordering::Relaxed);
            return Ok(Compared { algorithm: Some(name), blake3 });
        }
        last = Some(blake3);
    }
    Ok(Compared { algorithm: None, blake3: last.expect("there is a way") })
}

/// `certutil` puts spaces between the bytes, and .NET dashes. Groups of unequal length are a UUID, or S3's tag of a file
/// in parts.
fn normalise_hex(text: &str) -> Option<String> {
    let groups: Vec<_> = text.split([' ', ':', '-']).collect();
    let digits = groups.concat().to_ascii_lowercase();
    let fits = matches!(digits.len(), 16 | 27..=32 | 35..=40 | 59..=64 | 123..=128);
    let is_even = groups.iter().all(|group| group.len() == groups[0].len());
    (fits && is_even && digits.bytes().all(|byte| byte.is_ascii_hexdigit())).then_some(digits)
}

/// Of the digest's bytes, or by a common mistake of its hex digits.
fn base64_to_hex(text: &str) -> Option<String> {
    let bytes = STANDARD.decode(text.replace('-', "+").replace('_', "/")).ok()?;
    let digits = str::from_utf8(&bytes).ok().and_then(normalise_hex).unwrap_or_else(|| hex::encode(&bytes));
    has_full_length(&digits).then_some(digits)
}

fn legacy_digest_and_blake3<D: Digest>(path: &Path) -> io::Result<(String, ItemDigest)> {
    let mut old = D::new();
    let blake3 = hash_blake3_while_feeding(path, &mut |bytes| old.update(bytes))?;
    Ok((hex::encode(old.finalize()), blake3))
}

fn sha1_and_blake3(path: &Path) -> io::Result<(String, ItemDigest)> {
    let mut old = Context::new(&SHA1_FOR_LEGACY_USE_ONLY);
    let blake3 = hash_blake3_while_feeding(path, &mut |bytes| old.update(bytes))?;
    Ok((hex::encode(old.finish()), blake3))
}

fn hash_blake3_while_feeding(path: &Path, old: &mut dyn FnMut(&[u8])) -> io::Result<ItemDigest> {
    let mut file = File::open(path)?;
    let mut ours = blake3::Hasher::new();
    let mut bytes = vec![0; 256 << 10];
    loop {
        match file.read(&mut bytes)? {
            0 => return Ok(ItemDigest::new(ours.finalize().into())),
            count => {
                old(&bytes[..count]);
                ours.update(&bytes[..count]);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MD5: &str = "900150983cd24fb0d6963f7d28e17f72";

    #[test]
    fn each_algorithm_is_known_by_its_published_digest() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let is_sm3 = AtomicBool::new(false);
        for (content, claimed, algorithm) in [
            ("abc", MD5, Some("md5")),
            ("abc", "3cd24fb0d6963f7d", Some("md5")),
            ("a", "cc175b9c0f1b6a831c399e269772661", Some("md5")),
            ("abc", "a9993e364706816aba3e25717850c26c9cd0d89d", Some("sha1")),
            ("abc", "66c7f0f462eeedd9d1f2d46bdc10e4e24167c4875cf2f7a2297da02b8f4ba8e0", Some("sm3")),
            ("abc", "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad", Some("sha256")),
            ("abc", "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ae", None),
            ("abc", "900150983cd24fb0d6963f7d28e17f73", None),
            ("abc", &MD5[1..], None),
        ] {
            std::fs::write(&file, content).expect("writes");
            let blake3 = ItemDigest::new(blake3::hash(content.as_bytes()).into());
            assert_eq!(
                compare_with_file(file.path(), claimed, &is_sm3).expect("reads"),
                Compared { algorithm, blake3 }
            );
        }
    }

    #[test]
    fn a_digest_is_read_as_other_programs_print_it() {
        let framed = ["#", "\"#\"", "0x#", "\\x#", "MD5：#", "#  a.mp4", "\\# *a\\\\b", "MD5 (a.mp4) = #", "MD5(a)= #"];
        let others = [
            "90 01 50 98 3c d2 4f b0 d6 96 3f 7d 28 e1 7f 72",
            "90-01-50-98-3C-D2-4F-B0-D6-96-3F-7D-28-E1-7F-72",
            "kAFQmDzST7DWlj99KOF/cg==",
            "md5-kAFQmDzST7DWlj99KOF_cg==",
            &STANDARD.encode(MD5),
        ];
        for form in framed.iter().chain(&others) {
            assert_eq!(parse_claimed(&form.replace('#', MD5)).ok().as_deref(), Some(MD5), "{form}");
        }
        assert_eq!(parse_claimed(&"0".repeat(32)).ok().as_deref(), Some(""));
        for other in ["352441c2", "#-128", "90015098-3cd2-4fb0-d696-3f7d28e17f72", "已校验", "blake3:##"] {
            assert!(parse_claimed(&other.replace('#', MD5)).is_err(), "{other}");
        }
    }
}
