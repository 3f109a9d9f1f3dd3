//! How long a film is, as MP4 and QuickTime files say in their header: `moov` holds `mvhd`, which holds units of time and how
//! many of them a second has. A file that was copied has lost when it was created; what it says of itself it keeps.

use std::fs::File;
use std::io::{self, ErrorKind, Read, Seek, SeekFrom};
use std::path::Path;
use std::time::Duration;

/// More boxes than this before `moov` has no file that a camera wrote.
const BOXES_MAX: usize = 10_000;

/// The length of a film; none where the file is no such film, or was never finished.
pub fn length(file: &Path) -> Option<Duration> {
    File::open(file).and_then(|mut file| read(&mut file)).ok()
}

fn read(file: &mut (impl Read + Seek)) -> io::Result<Duration> {
    enter(file, *b"moov")?;
    enter(file, *b"mvhd")?;
    // Version and flags; then when it was made and changed, which cameras write in any time zone.
    let is_long = bytes::<4>(file)?[0] == 1;
    file.seek(SeekFrom::Current(if is_long { 16 } else { 8 }))?;
    let units_per_s = u64::from(u32::from_be_bytes(bytes(file)?));
    let units = if is_long { u64::from_be_bytes(bytes(file)?) } else { u64::from(u32::from_be_bytes(bytes(file)?)) };
    let unknown = if is_long { u64::MAX } else { u64::from(u32::MAX) };
    let ms = units.checked_mul(1000).and_then(|ms| ms.checked_div(units_per_s));
    ms.filter(|ms| units != unknown && *ms > 0).map(Duration::from_millis).ok_or_else(|| ErrorKind::InvalidData.into())
}

/// Goes to the content of the next box of this kind, passing over others.
fn enter(file: &mut (impl Read + Seek), kind: [u8; 4]) -> io::Result<()> {
    for _ in 0..BOXES_MAX {
        let short = u64::from(u32::from_be_bytes(bytes(file)?));
        let found = bytes::<4>(file)?;
        let (size, head) = if short == 1 { (u64::from_be_bytes(bytes(file)?), 16) } else { (short, 8) };
        if found == kind {
            return Ok(());
        }
        let content = size.checked_sub(head).and_then(|content| i64::try_from(content).ok());
        file.seek(SeekFrom::Current(content.ok_or(ErrorKind::InvalidData)?))?;
    }
    Err(ErrorKind::InvalidData.into())
}

fn bytes<const N: usize>(file: &mut impl Read) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    file.read_exact(&mut bytes)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use super::*;

    fn boxed(kind: &[u8; 4], content: &[u8]) -> Vec<u8> {
        let size = u32::try_from(content.len() + 8).expect("small").to_be_bytes();
        [&size, kind, content].concat()
    }

    fn film(version: u8, header: &[u8]) -> Vec<u8> {
        let header = boxed(b"mvhd", &[&[version, 0, 0, 0], header].concat());
        [boxed(b"ftyp", b"isom"), boxed(b"mdat", &[7; 100]), boxed(b"moov", &header)].concat()
    }

    #[test]
    fn a_film_says_how_long_it_is() {
        let short = [&[0; 8][..], &1000_u32.to_be_bytes(), &90_500_u32.to_be_bytes()].concat();
        let long = [&[0; 16][..], &600_u32.to_be_bytes(), &600_u64.to_be_bytes()].concat();
        let length = |film: Vec<u8>| read(&mut Cursor::new(film)).ok().map(|length| length.as_millis());
        assert_eq!((length(film(0, &short)), length(film(1, &long))), (Some(90_500), Some(1000)));
        let endless = [&[0; 8][..], &0_u32.to_be_bytes(), &1_u32.to_be_bytes()].concat();
        for other in
            [film(0, &endless), film(0, &[0; 16]), film(0, b"cut"), vec![0; 1 << 20], vec![0xff; 4096], Vec::new()]
        {
            assert_eq!(length(other), None);
        }
    }
}
