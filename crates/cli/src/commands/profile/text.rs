//! `profile check --text`: a profile's quotations against an agency's own copy of its regulation.

use std::path::Path;

use serde_json::{Value, json};
use strongroom_client::Failure;
use strongroom_i18n::text_file;
use strongroom_profile::quotations::Quotation;
use strongroom_types::msg;

pub(super) fn read_regulation(file: &Path) -> Result<String, Failure> {
    text_file::read(file)
        .map_err(|error| Failure::file_error_mapper("read", file)(error).or_hint(msg!("hint-save-regulation-as-text")))
}

pub(super) fn quotations_json(quotations: &[Quotation]) -> Value {
    let one = |one: &Quotation| json!({ "place": one.place, "article": one.article, "missing": one.missing });
    quotations.iter().map(one).collect()
}

/// Fails where the text lacks a quotation.
pub(super) fn require_quotations_found(quotations: &[Quotation]) -> Result<(), Failure> {
    match quotations.iter().filter(|one| one.missing.is_some()).count() {
        0 => Ok(()),
        missing => {
            Err(Failure::failed(msg!("regulation-quotations-missing", count = missing, total = quotations.len()))
                .or_hint(msg!("hint-compare-quotations")))
        }
    }
}
