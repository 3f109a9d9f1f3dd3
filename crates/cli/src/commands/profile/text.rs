//! `profile check --text`: a profile's quotations against an agency's own copy of its regulation.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use encoding_rs::{Encoding, GB18030, UTF_8};
use serde_json::{Value, json};
use strongroom_client::Failure;
use strongroom_profile::quotations::Quotation;
use strongroom_types::msg;

/// No regulation is longer.
const TEXT_MIB_MAX: u64 = 4;

/// Reads plain text as Windows saves it: UTF-8, UTF-16 with its byte order mark, or GB18030.
pub(super) fn read(file: &Path) -> Result<String, Failure> {
    let mut bytes = Vec::new();
    let read = File::open(file).and_then(|file| file.take((TEXT_MIB_MAX << 20) + 1).read_to_end(&mut bytes));
    let is_whole = read.map_err(Failure::file("read", file))? as u64 <= TEXT_MIB_MAX << 20;
    let decode = |encoding: &'static Encoding, from| {
        encoding.decode_without_bom_handling_and_without_replacement(&bytes[from..]).map(String::from)
    };
    let text = match Encoding::for_bom(&bytes) {
        Some((encoding, from)) => decode(encoding, from),
        None => decode(UTF_8, 0).or_else(|| decode(GB18030, 0)),
    };
    let is_document = |text: &str| text.contains('\0') || text.starts_with("%PDF") || text.starts_with("{\\rtf");
    text.filter(|text| is_whole && !is_document(text)).ok_or_else(|| {
        Failure::failed(msg!("regulation-file-invalid", path = file.display(), max_mib = TEXT_MIB_MAX))
            .hint(msg!("hint-save-regulation-as-text"))
    })
}

pub(super) fn json(quotations: &[Quotation]) -> Value {
    let one = |one: &Quotation| json!({ "place": one.place, "article": one.article, "missing": one.missing });
    quotations.iter().map(one).collect()
}

/// Fails where the text lacks a quotation.
pub(super) fn verdict(quotations: &[Quotation]) -> Result<(), Failure> {
    match quotations.iter().filter(|one| one.missing.is_some()).count() {
        0 => Ok(()),
        missing => {
            Err(Failure::failed(msg!("regulation-quotations-missing", count = missing, total = quotations.len()))
                .hint(msg!("hint-compare-quotations")))
        }
    }
}
