//! The paper of a transcript. It is printed only from a sealed item's very text, so it says what the cluster keeps.

use sha2::{Digest as _, Sha256};
use strongroom_client::Client;
use strongroom_film::transcript::{BY_PERSON, Transcript};
use strongroom_i18n::text_file;
use strongroom_proto::catalog::{Item, ShowItemRequest};
use strongroom_types::{ItemId, Refusal, msg};

use super::{FormSubject, Reader};
use crate::{
    Facts, FormError,
    facts::{time, values},
};

/// The facts of a transcript that was just sealed as `item`.
pub async fn of_transcript(client: &Client, item: ItemId, transcript: &Transcript) -> Result<Facts, FormError> {
    let reader = &mut Reader::new(client).await?;
    let item = reader.ask(ShowItemRequest { item_id: item.into() }).await?.item.unwrap_or_default();
    facts(reader, item, transcript).await
}

/// The subject is `ITEM=FILE`: a file that was copied out, with its item.
pub(super) async fn of_file(reader: &mut Reader<'_>, about: &FormSubject) -> Result<Facts, FormError> {
    let refused = || Refusal::invalid(msg!("form-transcript-not-sealed"));
    let (id, path) = about.subject.split_once('=').ok_or_else(refused)?;
    let item_id = id.parse::<ItemId>().map_err(|_| refused())?.into();
    let item = reader.ask(ShowItemRequest { item_id }).await?.item.unwrap_or_default();
    let bytes = text_file::read_bytes(path).ok().filter(|bytes| Sha256::digest(bytes)[..] == item.sha256[..]);
    let text =
        bytes.and_then(|bytes| text_file::decode(&bytes).ok()).filter(|_| item.derivation_method == "transcript");
    let transcript = Transcript::read(&text.ok_or_else(refused)?).map_err(|error| Refusal::invalid(error.0))?;
    facts(reader, item, &transcript).await
}

async fn facts(reader: &mut Reader<'_>, item: Item, transcript: &Transcript) -> Result<Facts, FormError> {
    let original = reader.ask(ShowItemRequest { item_id: item.derived_from_item_id }).await?.item.unwrap_or_default();
    let made = match item.derivation_tool.as_str() {
        _ if transcript.is_draft => "机器识别，未经人工核对".to_owned(),
        BY_PERSON => format!("由 {} 记录或核对", item.sent_by),
        tool => format!("{tool}（由 {} 导入）", item.sent_by),
    };
    let values = values! {
        file_name: original.file_name,
        rec_start: time(original.recorded_start_unix_ms) + super::items::source_mark(&original),
        sha256: hex::encode(&original.sha256),
        production_method: made,
    };
    let rows = transcript.lines.iter().map(|line| {
        values! { position: format!("{:.8}\n{:.8}", line.from.to_string(), line.to.to_string()), speaker: line.speaker, details: line.words }
    });
    Ok(Facts { values, rows: rows.collect(), ..reader.begin(&item.unit_id, &hex::encode(&item.item_id[..4])).await? })
}
