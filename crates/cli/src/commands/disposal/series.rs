//! The files of a series: the list of its items, and the certificates of its batches.

use std::path::Path;

use serde_json::json;
use strongroom_client::{Client, Failure};
use strongroom_files::file;
use strongroom_i18n::{fields, keys};
use strongroom_proto::convert;
use strongroom_proto::disposal::{Disposal, DisposalState, ShowDisposalRequest};
use strongroom_terminal::session::Globals;
use strongroom_types::{BatchId, DecisionText, msg};

/// Writes a line for each item: its batch, its id and its basis.
pub(super) async fn write_item_list(globals: &Globals, client: &Client, id: BatchId, to: &Path) -> Result<(), Failure> {
    if to.exists() {
        return Err(Failure::failed(msg!("path-already-exists", path = to.display()))
            .or_hint(msg!("hint-choose-another-output-file")));
    }
    let shown = client.ask(ShowDisposalRequest { disposal_id: id.to_string() }).await?;
    let whole = shown.disposal.unwrap_or_default();
    let batches = if shown.batches.is_empty() { std::slice::from_ref(&whole) } else { &shown.batches };
    let bar = globals.output().new_count_progress_bar("batches", batches.len() as u64);
    let mut text = String::new();
    let mut digest = None;
    for batch in bar.wrap_iter(batches.iter()) {
        let listed = client.ask(ShowDisposalRequest { disposal_id: batch.disposal_id.clone() }).await?.items;
        let items = listed
            .iter()
            .map(|one| convert::parse_fixed_bytes("item_id", &one.item_id).map(|item| (item, one.basis.as_str())));
        let items = items.collect::<Result<Vec<_>, _>>()?;
        let lines =
            DecisionText::render_series_batch_lines(convert::parse_text("disposal_id", &batch.disposal_id)?, items);
        digest = Some(DecisionText::extend_series_digest(digest, &lines));
        text += &lines;
    }
    bar.finish_and_clear();
    let digest = if whole.batch_count > 0 { digest } else { None };
    if digest.is_some_and(|digest| digest.as_bytes()[..] != whole.list_sha256) {
        return Err(
            Failure::failed(msg!("series-list-differs", series = id)).or_hint(msg!("hint-operator-must-investigate"))
        );
    }
    file::replace_atomically(to, text.as_bytes()).map_err(Failure::file_error_mapper("write", to))?;
    let items = text.lines().count();
    let json = keys![batch: id, items, sha256: digest, file: to].to_json();
    globals
        .output()
        .print_json_or_text(&json, |page| page.write_fields(fields![batch: id, items, list_digest: digest, file: to]))
}

/// Writes the certificate of each batch that was not withdrawn. Running it again goes on.
pub(super) async fn write_certificates(
    globals: &Globals,
    client: &Client,
    (id, batches): (BatchId, &[Disposal]),
    folder: &Path,
) -> Result<(), Failure> {
    let batches: Vec<_> = batches.iter().filter(|batch| batch.state() != DisposalState::Withdrawn).collect();
    let bar = globals.output().new_count_progress_bar("batches", batches.len() as u64);
    let mut paths = Vec::new();
    for batch in bar.wrap_iter(batches.into_iter()) {
        let name: BatchId = convert::parse_text("disposal_id", &batch.disposal_id)?;
        let path = folder.join(format!("{name}.certificate"));
        if !path.exists() {
            let certificate = client.fetch_disposal_certificate(&name.to_string()).await?;
            file::create_folder_durably(folder)
                .and_then(|()| file::replace_atomically(&path, &certificate))
                .map_err(Failure::file_error_mapper("write", &path))?;
        }
        paths.push(path.display().to_string());
    }
    bar.finish_and_clear();
    globals.output().print_json_or_text(&json!({ "batch": id.to_string(), "certificates": paths }), |page| {
        page.write_message(msg!("series-certificates-written", count = paths.len(), path = folder.display()));
    })
}
