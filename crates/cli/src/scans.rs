//! Papers that were scanned at a desk, such as signed forms and receipts.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use strongroom_card::unix_millis;
use strongroom_client::{Client, Failure, IngestOptions, OriginalDetails, ReceiptDestination, UploadStateFolder};
use strongroom_engine::receipt::CustodyRecordParser;
use strongroom_files::file_name;
use strongroom_proto::catalog::ShowItemRequest;
use strongroom_proto::request::ShowRequestRequest;
use strongroom_terminal::session::Globals;
use strongroom_types::{DeviceId, ItemId, MediaType, RequestId, UnitId, UnixMillis, msg, with_causes};
use strongroom_verify::receipts;

/// Brings in a paper that was scanned at a desk, and answers with its item.
pub(crate) async fn ingest_paper(
    globals: &Globals,
    client: &Client,
    station: UploadStateFolder,
    scan: &Path,
    unit: UnitId,
    labels: BTreeMap<String, String>,
) -> Result<ItemId, Failure> {
    let verify =
        receipts::build_receipt_verifier(CustodyRecordParser, receipts::read_context_policy(&globals.load_context()?)?);
    let options = IngestOptions { receipt: ReceiptDestination::Nowhere, ..IngestOptions::new(Arc::new(station)) };
    let at = std::fs::metadata(scan)
        .and_then(|metadata| metadata.modified())
        .map_err(Failure::file_error_mapper("read", scan))?;
    let at = unix_millis(at);
    let (file_name, file_name_bytes) = file_name::display_name(scan);
    let original = OriginalDetails {
        file_name,
        file_name_bytes,
        recorded_start: at,
        recorded_end: at,
        labels,
        ..blank_paper_details(unit)
    };
    Ok(client.ingest_file(scan, &original, &options, &verify, |_| {}).await?.item)
}

/// A paper at a desk of this unit, without a name or a time.
pub(crate) fn blank_paper_details(unit: UnitId) -> OriginalDetails {
    OriginalDetails {
        device: DeviceId::DESK.parse().expect("it is a name"),
        unit,
        file_name: String::new(),
        file_name_bytes: None,
        recorded_start: UnixMillis(0),
        recorded_end: UnixMillis(0),
        activity: None,
        labels: BTreeMap::new(),
        media_type: Some(MediaType::Document),
        device_proof: None,
        derived: None,
        facts: None,
    }
}

/// The unit whose footage is asked for: papers of the request are kept with it.
pub(crate) async fn fetch_unit_of_request(client: &Client, request: RequestId) -> Result<UnitId, Failure> {
    let request = client.ask(ShowRequestRequest { request_id: request.to_string() }).await?.request;
    let item_id = request.and_then(|request| request.item_ids.into_iter().next()).unwrap_or_default();
    let item = client.ask(ShowItemRequest { item_id }).await?.item.unwrap_or_default();
    item.unit_id
        .parse()
        .map_err(|error| Failure::from_operation_and_cause(msg!("request-unit-unreadable"), with_causes!(error)))
}
