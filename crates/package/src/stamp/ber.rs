//! CMS may be BER, as Java's libraries write it: lengths that are open or padded, and strings in pieces.

use x509_parser::asn1_rs::{Any, FromBer};

use super::{OCTETS, StampError, require};

const CONSTRUCTED: u8 = 0x20;
/// A time-stamp has about twelve levels.
const DEPTH_MAX: u8 = 32;

/// The first element with its lengths and strings as DER has them. DER stays as it is.
pub(super) fn to_der(ber: &[u8]) -> Result<Vec<u8>, StampError> {
    let (_, tag, content) = split_element(ber, DEPTH_MAX)?;
    Ok(encode_element(tag, &content))
}

/// The bytes after the element, its tag, and its content.
fn split_element(ber: &[u8], depth: u8) -> Result<(&[u8], u8, Vec<u8>), StampError> {
    let (rest, any) = Any::from_ber(ber).map_err(|_| StampError::Malformed)?;
    let tag = ber[0];
    require(depth > 0 && tag & 0x1f != 0x1f, StampError::Malformed)?;
    if tag & CONSTRUCTED == 0 {
        return Ok((rest, tag, any.data.to_vec()));
    }
    let is_in_pieces = tag == OCTETS | CONSTRUCTED;
    let mut inner = any.data;
    let mut content = Vec::new();
    while !inner.is_empty() {
        let (after, tag, part) = split_element(inner, depth - 1)?;
        content.extend(if is_in_pieces { part } else { encode_element(tag, &part) });
        inner = after;
    }
    Ok((rest, if is_in_pieces { OCTETS } else { tag }, content))
}

fn encode_element(tag: u8, content: &[u8]) -> Vec<u8> {
    let length: Vec<_> = content.len().to_be_bytes().into_iter().skip_while(|byte| *byte == 0).collect();
    match u8::try_from(content.len()) {
        Ok(short @ ..0x80) => [&[tag, short], content].concat(),
        Ok(_) | Err(_) => {
            [&[tag, 0x80 | u8::try_from(length.len()).expect("at most eight")], &length[..], content].concat()
        }
    }
}
