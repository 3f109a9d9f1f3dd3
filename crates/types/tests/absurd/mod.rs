//! Stored forms with an absurd part. What still decodes is a command like any other: any node can send it, and the rules have
//! to answer it, for a panic or an error there is one on every replica.

use minicbor::{Decoder, Encoder, data::Type};

/// Numbers at the edges of their types, and small ones that name what a test made.
const NUMBERS: [i128; 16] = [
    0,
    1,
    2,
    3,
    -1,
    255,
    1 << 31,
    u32::MAX as i128,
    1 << 53,
    i64::MAX as i128 - 1,
    i64::MAX as i128,
    i64::MAX as i128 + 1,
    u64::MAX as i128 - 1,
    u64::MAX as i128,
    i64::MIN as i128,
    i64::MIN as i128 + 1,
];
/// How often the first part of a list is repeated.
const REPEATS: [usize; 4] = [2, 30, 600, 12_000];

/// The form with one of its parts, which `seed` chooses, replaced by something of the same kind that nobody would say.
pub(crate) fn with_absurd_part(form: &[u8], seed: u64) -> Vec<u8> {
    let chance = splitmix64(seed);
    let parts = cbor_part_ranges(form);
    let (start, end) = parts[random_index(chance, parts.len())];
    let put = absurd_replacement(&form[start..end], chance >> 32);
    [&form[..start], &put, &form[end..]].concat()
}

/// Where each part of a form begins and ends, lists before what is in them.
fn cbor_part_ranges(form: &[u8]) -> Vec<(usize, usize)> {
    let (mut found, mut start) = (Vec::new(), 0);
    while start < form.len() {
        let mut decoder = Decoder::new(&form[start..]);
        decoder.skip().expect("a stored form");
        found.push((start, start + decoder.position()));
        start += match Decoder::new(&form[start..]).datatype().expect("a stored form") {
            Type::Array | Type::Map => head_length(&form[start..]),
            _ => decoder.position(),
        };
    }
    found
}

/// Length of what says how long a list is.
fn head_length(list: &[u8]) -> usize {
    match list[0] & 31 {
        0..24 => 1,
        power => 1 + (1 << (power - 24)),
    }
}

fn absurd_replacement(part: &[u8], chance: u64) -> Vec<u8> {
    let mut put = Vec::new();
    let mut encoder = Encoder::new(&mut put);
    let mut decoder = Decoder::new(part);
    let written = match decoder.datatype().expect("a stored form") {
        Type::Bytes => {
            let length = decoder.bytes().expect("bytes").len();
            let same = [0, 1, 2, 3, 4, 0xff][random_index(chance, 6)];
            encoder.bytes(&vec![same; if chance % 7 == 6 { 70_000 } else { length }])
        }
        Type::String => encoder.str(match chance % 6 {
            0 => "",
            1 => "\0",
            2 => "\u{10ffff}\n",
            3 => "n1",
            4 => "-9223372036854775808",
            _ => return repeated_cbor_list(3, 70_000, b"x"),
        }),
        Type::Array => {
            let head = head_length(part);
            let mut first = Decoder::new(&part[head..]);
            return match first.skip() {
                Ok(()) if !chance.is_multiple_of(5) => repeated_cbor_list(
                    4,
                    REPEATS[random_index(chance, REPEATS.len())],
                    &part[head..head + first.position()],
                ),
                Ok(()) | Err(_) => vec![0x80],
            };
        }
        Type::Map => return vec![0xa0],
        Type::Bool => encoder.bool(!decoder.bool().expect("a yes or no")),
        Type::Null => encoder.u64(chance % 4),
        _ => {
            let number = NUMBERS[random_index(chance, NUMBERS.len())];
            match (u64::try_from(number), i64::try_from(number)) {
                (Ok(number), _) => encoder.u64(number),
                (Err(_), Ok(number)) => encoder.i64(number),
                (Err(_), Err(_)) => unreachable!("no number is below an i64"),
            }
        }
    };
    written.expect("writes to memory");
    put
}

/// A text or a list of `count` times the same.
fn repeated_cbor_list(major: u8, count: usize, each: &[u8]) -> Vec<u8> {
    let count_form = u32::try_from(count).expect("small").to_be_bytes();
    [&[(major << 5) | 26], &count_form[..], &each.repeat(count)].concat()
}

fn random_index(chance: u64, count: usize) -> usize {
    usize::try_from(chance % count as u64).expect("below a usize")
}

/// splitmix64.
fn splitmix64(seed: u64) -> u64 {
    let mut mixed = seed.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}
