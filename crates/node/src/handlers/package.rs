//! Packages: all their contents but the footage, and the register of who received them.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_custody::{
    field::activity,
    item::{self, ItemRow, sm3},
    keeping::case::{self, CASE_ITEMS},
    registers::{time_stamps, unit::UNITS},
    request::{
        self,
        package::{self, Bag, PACKAGE_PLANS, PACKAGES, PackageReceivedRow, PackageRow, ReceiptSignature},
        session,
    },
    rulebook::in_force,
    search,
};
use strongroom_engine::packages;
use strongroom_machine::policies;
use strongroom_proto::package::*;
use strongroom_types::{SessionId, Sha256Digest};

use super::{
    access,
    prelude::*,
    request::{is_visible, require_visible},
};

service! { package_service_server::PackageService, caller, asked;
    preview_package(PreviewPackageRequest) =>
        caller.read_authorized(Act::PackageOpen, convert::parse_text("request_id", &asked.request_id)?, preview).await?;
    open_package(OpenPackageRequest) => {
        let session = convert::parse_fixed_bytes("session_id", &asked.session_id)?;
        let seq = caller.commit_for_record_seq(OpenPackage { session, plan: asked.plan.to_vec().into() }).await?;
        caller.engine().ensure_covering_checkpoint_kept(RecordSeq(seq)).await?;
        caller.read_authorized(Act::PackageOpen, session, read_stored_package_plan).await?
    };
    fetch_item_proofs(FetchItemProofsRequest) => caller.read_authorized(Act::PackageOpen, asked, fetch_item_proofs).await?;
    record_package(RecordPackageRequest) => {
        let session = convert::parse_fixed_bytes("session_id", &asked.session_id)?;
        let digest = convert::parse_fixed_bytes("digest", &asked.digest)?;
        let bag = Bag { digest, items: parse_item_ids(&asked.item_ids)?, number: asked.bag, count: asked.bags };
        let seq = RecordSeq(caller.commit_for_record_seq(RecordPackage { session, bag }).await?);
        caller.engine().ensure_covering_checkpoint_kept(seq).await?;
        let rows = caller.rows_without_access_check().await?;
        Response { record_seq: seq.0, proof: packages::build_proof(&*rows, seq)?.to_bytes().into() }
    };
    receive_package(ReceivePackageRequest) records ReceivePackage {
        digest: convert::parse_fixed_bytes("digest", &asked.digest)?,
        signed: parse_receipt_signature(&asked)?,
        signer: asked.signer,
        handed_over: asked.handed_over_unix_ms.map(UnixMillis),
    };
    list_packages(ListPackagesRequest) => caller.read_authorized(Act::PackageList, asked, list).await?;
}

fn preview(look: &ReadContext<'_>, id: RequestId) -> Result<PreviewPackageResponse, Stop> {
    let request = request::read(look.rows, id)?;
    require_visible(look, &request)?;
    session::refuse_revoked_or_invalid_grant(look.rows, &request)?;
    let mut granted = Vec::new();
    let mut abouts = Vec::new();
    let mut cases = BTreeSet::new();
    let mut awaits_sm3 = false;
    for item in &request.items {
        awaits_sm3 |= sm3::is_digest_pending(look.rows, *item)?;
        let row = item::read_sealed(look.rows, *item)?;
        abouts.push(item_metadata(look.rows, *item, &row)?);
        granted.push(access::granted_item_to_wire(*item, row));
        for case in search::cases_of_item(look.rows, *item)? {
            cases.insert(case::number::current_number(look.rows, &case)?);
        }
    }
    access::name_and_number_copies(look.rows, &request.items, &mut granted)?;
    Ok(PreviewPackageResponse {
        items: granted.into_iter().zip(abouts).map(|(item, about)| PreviewedItem { item: Some(item), about }).collect(),
        case_ids: to_strings(cases),
        awaits_sm3,
        plan: PACKAGE_PLANS.read(look.rows, &id)?.map(|row| row.plan.to_vec().into()).unwrap_or_default(),
    })
}

/// The metadata that accompanies an item in a package (rule C6).
fn item_metadata(rows: &dyn Rows, item: ItemId, row: &ItemRow) -> Result<BTreeMap<String, String>, Stop> {
    let said = &row.description;
    let times = activity::item_times(rows, item)?;
    let mut about = vec![
        ("file_name", said.file_name.clone()),
        ("device", said.device.to_string()),
        ("unit", said.unit.to_string()),
        ("recorded_start", said.recorded_start.to_string()),
        ("recorded_end", said.recorded_end.to_string()),
        ("sent_by", row.sent_by.to_string()),
        ("sealed_at", row.sealed_at.to_string()),
    ];
    about.extend(said.media_type.map(|kind| ("media_type", kind.name().to_owned())));
    if let Some(facts) = &said.facts {
        about.extend(
            [("start_source", facts.start_source), ("length_source", facts.length_source)]
                .map(|(name, source)| (name, source.name().to_owned())),
        );
        about.extend([("container", facts.container.clone()), ("codecs", facts.codecs.join(" "))]);
    }
    about.extend(
        row.statements
            .iter()
            .rfind(|statement| statement.is_replaced)
            .map(|last| ("corrected_by_record", last.seq.0.to_string())),
    );
    about.extend(row.refilings.last().map(|last| ("refiled_by_record", last.seq.0.to_string())));
    if let Some(clock) = &times.clock {
        about.extend([
            ("clock_offset_ms", clock.offset_ms.to_string()),
            ("clock_measured_at", clock.measured_at.to_string()),
            ("clock_measured_against", clock.against.clone()),
            ("corrected_start", times.corrected_time(said.recorded_start).to_string()),
        ]);
    }
    if let Some(derived) = &said.derived {
        about.extend([
            ("derived_from", derived.from.to_string()),
            ("method", derived.method.name().to_owned()),
            ("tool", derived.tool.clone()),
        ]);
    }
    if let Some(unit) = UNITS.read(rows, &said.unit)? {
        about.extend([
            ("unit_name", unit.full_name),
            ("agency", in_force::profile_of_unit(rows, &said.unit)?.agency.clone()),
        ]);
    }
    // A masked copy is for people who must not learn where and why it was recorded.
    if said.derived.as_ref().is_none_or(|derived| derived.method != strongroom_profile::derived::Method::Masked) {
        about.extend(activity_metadata(rows, said.derived.as_ref().map_or(item, |derived| derived.from))?);
    }
    about.extend(sm3::recorded_digest(rows, item)?.map(|row| ("sm3", hex::encode(row.digest))));
    Ok(about.into_iter().map(|(name, text)| (name.to_owned(), text)).collect())
}

/// The activity of a recording, by which the court's page lists it.
fn activity_metadata(rows: &dyn Rows, item: ItemId) -> Result<Vec<(&'static str, String)>, Stop> {
    let Some(row) = strongroom_custody::item::ITEMS.read(rows, &item)? else { return Ok(Vec::new()) };
    let Some(visit) = activity::first_activity_of_item(rows, item, &row)? else { return Ok(Vec::new()) };
    let started = ("activity_started", visit.started_at.to_string());
    Ok(vec![("activity", visit.id.to_string()), started, ("place", visit.place), ("matter", visit.matter)])
}

fn read_stored_package_plan(look: &ReadContext<'_>, session: SessionId) -> Result<OpenPackageResponse, Stop> {
    let request = package::authorize_and_read_plan_request(look.rows, &look.principal.id, session)?;
    // The plan describes every item, also one that has been removed since.
    for id in &request.items {
        item::read_sealed(look.rows, *id)?;
    }
    let row = package::stored_plan(look.rows, request.id)?;
    let checkpoint = strongroom_machine::packages::read_kept_checkpoint(look.rows, row.seq)?;
    let (_, policy) = policies::changes_and_policy_of_checkpoint(look.rows, checkpoint.size)?;
    let (time_authority_url, time_authority_certificate) = time_stamps::read_authority(look.rows)?
        .map(|authority| (authority.url, authority.certificate))
        .unwrap_or_default();
    Ok(OpenPackageResponse {
        plan: row.plan.to_vec().into(),
        made_at_unix_ms: row.at.0,
        receiver: row.receiver,
        checkpoint: checkpoint.note.to_vec().into(),
        policy: text_or_empty(policy),
        time_authority_url,
        time_authority_certificate,
    })
}

fn fetch_item_proofs(look: &ReadContext<'_>, asked: FetchItemProofsRequest) -> Result<FetchItemProofsResponse, Stop> {
    let id = convert::parse_fixed_bytes("session_id", &asked.session_id)?;
    let item = convert::parse_fixed_bytes("item_id", &asked.item_id)?;
    let request = package::authorize_and_read_plan_request(look.rows, &look.principal.id, id)?;
    if !request.items.contains(&item) {
        return Err(session::outside_grant_refusal(item, msg!("the-current-session")).into());
    }
    let known = &asked.known_record_seqs[..asked.known_record_seqs.len().min(limits::PAGE_ROWS_MAX)];
    let proofs =
        packages::item_receipt_and_history(look.rows, request.id, item, RecordSeq(asked.from_record_seq), known)?;
    Ok(FetchItemProofsResponse {
        receipt: proofs.receipt.into(),
        history: proofs.history.into(),
        next_record_seq: proofs.next.map_or(0, |next| next.0),
    })
}

fn parse_receipt_signature(asked: &ReceivePackageRequest) -> Result<ReceiptSignature, Refusal> {
    let scan = convert::parse_optional_fixed_bytes("scan_item_id", &asked.scan_item_id)?;
    match (scan, <[u8; 32]>::try_from(&asked.receiver_key[..])) {
        (Some(scan), Err(_)) if asked.signature.is_empty() => Ok(ReceiptSignature::OnPaper(scan)),
        (None, Ok(key)) => Ok(ReceiptSignature::ByKey(key, asked.signature.to_vec().into())),
        (Some(_) | None, _) => Err(Refusal::invalid(msg!("package-acknowledgement-form-invalid"))),
    }
}

fn list(look: &ReadContext<'_>, asked: ListPackagesRequest) -> Result<ListPackagesResponse, Stop> {
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let item: Option<ItemId> = convert::parse_optional_fixed_bytes("item_id", &asked.item_id)?;
    let digest: Option<Sha256Digest> = convert::parse_optional_fixed_bytes("digest", &asked.digest)?;
    let case: Option<CaseId> = convert::parse_optional_text("case_id", &asked.case_id)?;
    let case = case.map(|case| case::read(look.rows, &case)).transpose()?;
    let is_of_case = |items: &[ItemId]| -> Result<bool, Stop> {
        let Some(case) = &case else { return Ok(true) };
        for item in items {
            if CASE_ITEMS.read(look.rows, &(case.id.clone(), *item))?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    };
    let (packages, next_page_token) = page.fill_from_table(look.rows, &PACKAGES, &(), |_, row| {
        page.charge_scanned_rows(row.bag.items.len());
        let fits = item.is_none_or(|item| row.bag.items.contains(&item))
            && digest.is_none_or(|digest| row.bag.digest == digest)
            && (asked.request_id.is_empty() || row.request.to_string() == asked.request_id)
            && row.receiver.contains(&asked.receiver)
            && (!asked.unsigned || row.receipts.is_empty())
            && is_of_case(&row.bag.items)?
            && is_visible(look, &request::read(look.rows, row.request)?)?;
        Ok(fits.then(|| package_to_wire(row)))
    })?;
    Ok(ListPackagesResponse { packages, next_page_token })
}

fn package_to_wire(row: PackageRow) -> Package {
    Package {
        digest: row.bag.digest.into(),
        request_id: row.request.to_string(),
        bag: row.bag.number,
        bags: row.bag.count,
        item_ids: item_ids_to_wire(&row.bag.items),
        receiver: row.receiver,
        made_by: row.by.to_string(),
        made_at_unix_ms: row.at.0,
        record_seq: row.seq.0,
        receipts: row.receipts.into_iter().map(receiver_receipt_to_wire).collect(),
    }
}

fn receiver_receipt_to_wire(row: PackageReceivedRow) -> ReceiverReceipt {
    let filed = ReceiverReceipt {
        signer: row.signer,
        filed_by: row.by.to_string(),
        filed_at_unix_ms: row.at.0,
        handed_over_unix_ms: row.handed_over.map(|time| time.0),
        record_seq: row.seq.0,
        ..ReceiverReceipt::default()
    };
    match row.signed {
        ReceiptSignature::ByKey(key, signature) => ReceiverReceipt {
            receiver_key: Bytes::copy_from_slice(&key),
            signature: signature.to_vec().into(),
            ..filed
        },
        ReceiptSignature::OnPaper(scan) => ReceiverReceipt { scan_item_id: scan.into(), ..filed },
    }
}
