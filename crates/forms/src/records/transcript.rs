//! The paper of a transcript. It is printed only from a sealed item's very text, so it says what the cluster keeps.

use sha2::{Digest as _, Sha256};
use strongroom_client::Client;
use strongroom_film::transcript::{BY_PERSON, Transcript};
use strongroom_i18n::text_file;
use strongroom_profile::derived::Method;
use strongroom_proto::catalog::{Item, ShowItemRequest};
use strongroom_types::{ItemId, Refusal, msg};

use super::{FormSubject, Reader};
use crate::{
    Facts, FormError,
    facts::{time, values},
};

/// The facts of a transcript that was just sealed as `item`.
pub async fn fetch_facts_of_sealed(client: &Client, item: ItemId, transcript: &Transcript) -> Result<Facts, FormError> {
    let reader = &mut Reader::new(client).await?;
    let item = reader.call(ShowItemRequest { item_id: item.into() }).await?.item.unwrap_or_default();
    fetch_form_facts(reader, item, transcript).await
}

/// The subject is `ITEM=FILE`: a file that was copied out, with its item.
pub(crate) async fn fetch_facts_of_copied_file(
    reader: &mut Reader<'_>,
    about: &FormSubject,
) -> Result<Facts, FormError> {
    let refused = || Refusal::invalid(msg!("form-transcript-not-sealed"));
    let (id, path) = about.subject.split_once('=').ok_or_else(refused)?;
    let item_id = id.parse::<ItemId>().map_err(|_| refused())?.into();
    let item = reader.call(ShowItemRequest { item_id }).await?.item.unwrap_or_default();
    let bytes = text_file::read_bytes(path).ok().filter(|bytes| Sha256::digest(bytes)[..] == item.sha256[..]);
    let is_transcript = item.derivation_method == Method::Transcript.name();
    let text = if is_transcript { bytes.and_then(|bytes| text_file::decode(&bytes).ok()) } else { None };
    let transcript =
        Transcript::parse_any_format(&text.ok_or_else(refused)?).map_err(|error| Refusal::invalid(error.0))?;
    fetch_form_facts(reader, item, &transcript).await
}

async fn fetch_form_facts(reader: &mut Reader<'_>, item: Item, transcript: &Transcript) -> Result<Facts, FormError> {
    let original = reader.call(ShowItemRequest { item_id: item.derived_from_item_id }).await?.item.unwrap_or_default();
    let made = match item.derivation_tool.as_str() {
        _ if transcript.is_draft => "机器识别，未经人工核对".to_owned(),
        BY_PERSON => format!("由 {} 记录或核对", item.sent_by),
        tool => format!("{tool}（由 {} 导入）", item.sent_by),
    };
    let values = values! {
        file_name: original.file_name,
        rec_start: time(original.recorded_start_unix_ms) + super::items::start_time_source_note(&original),
        sha256: hex::encode(&original.sha256),
        production_method: made,
    };
    let rows = transcript.lines.iter().map(|line| {
        values! { position: format!("{:.8}\n{:.8}", line.from.to_string(), line.to.to_string()), speaker: line.speaker, details: line.words }
    });
    Ok(Facts {
        values,
        rows: rows.collect(),
        ..reader.new_facts_for_unit(&item.unit_id, &hex::encode(&item.item_id[..4])).await?
    })
}
