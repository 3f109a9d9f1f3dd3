//! Packages 证据材料包 (rule C6): what was given to whom, and who signed for it.
//!
//! ```text
//!  copy-out.begin ─▶ package.open ─▶ package.record ─▶ session.end ··· package.receive
//!                    once a request   once a digest                    when the receipt comes back
//! ```
//! A client assembles the package, so its digest is the executor's word. The cluster vouches for the grant and the items.

use std::collections::BTreeSet;

use minicbor::bytes::ByteVec;
use strongroom_profile::{
    act::Act,
    acts::RequestAct,
    words::{DISOWNED, VERDICT},
};
use strongroom_types::{
    ItemId, PrincipalId, RecordSeq, Refusal, RequestId, Rule, SessionId, Sha256Digest, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::{require_text, sha256},
        cluster::newest_first_key,
        record::{Fact, Record},
        scan,
        step::Stop,
    },
    disposal::removal::statement::is_valid_signature,
    item::{read_sealed, refuse_quarantined},
    keeping::{gone, paper},
    registers::{access::require_within_unit, decision::Decision},
    request::{
        self, RequestRow,
        session::{self, SessionRow},
    },
};

/// The plan that the first assembly for a request fixed.
pub const PACKAGE_PLANS: Table<RequestId, PackagePlanRow> = Table::new(190, "package_plans");

/// The requests whose plans describe an item.
const PLANS_BY_ITEM: Table<(ItemId, RequestId), RequestId> = Table::new(251, "plans_by_item");

/// Packages by their record, newest first. Each disc of a set is one.
pub const PACKAGES: Table<u64, PackageRow> = Table::new(191, "packages");

/// An index over [`PACKAGES`].
const PACKAGES_BY_DIGEST: Table<Sha256Digest, RecordSeq> = Table::new(192, "packages_by_digest");

/// Fields of a request or a register that can name the receiver, the best first.
const RECEIVERS: [&str; 5] = ["receiving_org", "recipient", "applicant_unit", "receiver", "applicant"];

/// Opens the package of a session's request.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct OpenPackage {
    #[n(0)]
    pub session: SessionId,
    /// The data that a client needs to make the same bytes again. No rule reads it.
    #[n(1)]
    pub plan: ByteVec,
}

/// Records the digest of a package.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RecordPackage {
    #[n(0)]
    pub session: SessionId,
    #[n(1)]
    pub bag: Bag,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Bag {
    /// SHA-256 of its tag manifest.
    #[n(0)]
    pub digest: Sha256Digest,
    #[n(1)]
    pub items: Vec<ItemId>,
    /// Its number in a disc set, from 1.
    #[n(2)]
    pub number: u32,
    /// How many the set has.
    #[n(3)]
    pub count: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ReceivePackage {
    #[n(0)]
    pub digest: Sha256Digest,
    /// Who signed for the receiving office.
    #[n(1)]
    pub signer: String,
    #[n(2)]
    pub signed: ReceiptSignature,
    /// 移送时间 (R-000-25b). Midnight stands for that day.
    #[n(3)]
    pub handed_over: Option<UnixMillis>,
}

/// How a receiver signed.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum ReceiptSignature {
    /// An Ed25519 key, and its signature over the [`receiver_statement`].
    #[n(0)]
    ByKey(#[cbor(n(0), with = "minicbor::bytes")] [u8; 32], #[n(1)] ByteVec),
    /// The scan of a signed paper.
    #[n(1)]
    OnPaper(#[n(0)] ItemId),
}

/// A row of [`PACKAGE_PLANS`].
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct PackagePlanRow {
    /// Empty once one of its items is gone: it names files, places and cases.
    #[n(0)]
    pub plan: ByteVec,
    #[n(1)]
    pub receiver: String,
    #[n(2)]
    pub at: UnixMillis,
    /// Its record. Histories end with it.
    #[n(3)]
    pub seq: RecordSeq,
    /// The hand-over by the latest receipt that names one, for the request's line in its register.
    #[n(4)]
    pub handed_over: Option<UnixMillis>,
}

/// A row of [`PACKAGES`].
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct PackageRow {
    #[n(0)]
    pub bag: Bag,
    #[n(1)]
    pub request: RequestId,
    #[n(2)]
    pub receiver: String,
    #[n(3)]
    pub by: PrincipalId,
    #[n(4)]
    pub at: UnixMillis,
    #[n(5)]
    pub seq: RecordSeq,
    /// Oldest first. One that was filed by mistake stays, and does not keep the right one out.
    #[n(6)]
    pub receipts: Vec<PackageReceivedRow>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct PackageReceivedRow {
    #[n(0)]
    pub signer: String,
    #[n(1)]
    pub signed: ReceiptSignature,
    #[n(2)]
    pub by: PrincipalId,
    #[n(3)]
    pub at: UnixMillis,
    #[n(4)]
    pub seq: RecordSeq,
    #[n(5)]
    pub handed_over: Option<UnixMillis>,
}

/// The text that a receiver signs.
#[must_use]
pub fn receiver_statement(digest: &Sha256Digest, signer: &str) -> String {
    format!("strongroom-package-received/1\npackage {digest}\nsigner {signer}\n")
}

/// Whether the package of `request` shows a record of an item's history. It shows how the item came in, what describes it,
/// and this request. All else is masked, also any act that is added later: a hold or a supervisor's viewing must not reach a party.
#[must_use]
pub fn includes_history_record(record: &Record, request: RequestId) -> bool {
    const SHOWN: [Act; 6] =
        [Act::UploadOpen, Act::UploadResume, Act::ItemSeal, Act::ItemSm3, Act::ItemLabel, Act::QuarantineRelease];
    // The legal office's opinion of a recording, and who disowns it, stay in the agency.
    let is_internal = |name: &str| name.starts_with(VERDICT) || name == DISOWNED;
    record.refused.is_none()
        && !record.fact_as_text(Fact::LabelName).is_some_and(is_internal)
        && (SHOWN.contains(&record.act) || record.fact_as_text(Fact::Request) == Some(request.to_string().as_str()))
}

/// The package with this digest.
pub fn find_by_digest(rows: &dyn Rows, digest: &Sha256Digest) -> Result<Option<PackageRow>, RowError> {
    let Some(seq) = PACKAGES_BY_DIGEST.read(rows, digest)? else { return Ok(None) };
    PACKAGES.read(rows, &newest_first_key(seq.0))
}

/// The request whose plan and proofs `who` may read in this session. A session that its executor has ended counts until its
/// day is over: a client that missed the last answer repeats its run without another use.
/// Refuses with `NOT_FOUND`, `OUTSIDE_GRANT` or `GRANT_ENDED`.
pub fn authorize_and_read_plan_request(rows: &dyn Rows, who: &PrincipalId, id: SessionId) -> Result<RequestRow, Stop> {
    let (row, request) = read_hand_out_session(rows, who, id)?;
    session::check_items_still_readable(rows, &row, &row.items)?;
    session::check_running(rows, id, &SessionRow { ended: None, ..row })?;
    Ok(request)
}

/// A session in which `who` hands out, with its request. It may have ended.
fn read_hand_out_session(rows: &dyn Rows, who: &PrincipalId, id: SessionId) -> Result<(SessionRow, RequestRow), Stop> {
    let session = session::read(rows, id)?;
    session::refuse_other_persons_session(&session, id, who)?;
    let request = session.request.map(|request| request::read(rows, request)).transpose()?;
    let Some(request) = request.filter(|request| request.act != RequestAct::View) else {
        let message = msg!("session-not-for-package", session = id);
        refuse!(OutsideGrant, Rule::G8, message, msg!("hint-request-needed-act"));
    };
    Ok((session, request))
}

/// The plan that the first assembly fixed.
pub fn stored_plan(rows: &dyn Rows, request: RequestId) -> Result<PackagePlanRow, Stop> {
    PACKAGE_PLANS.read(rows, &request)?.ok_or_else(|| Refusal::not_found(msg!("the-package", package = request)).into())
}

pub(crate) fn open_with_plan(decision: &mut Decision<'_>, command: &OpenPackage) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::PackageOpen)?;
    let (session, request) = read_hand_out_session(&*decision.rows, &who.id, command.session)?;
    decision.note_items(&session.items);
    if let Some(first) = PACKAGE_PLANS.read(&*decision.rows, &request.id)? {
        return Ok(first.seq);
    }
    session::check_running(&*decision.rows, command.session, &session)?;
    if !(1..=limits::PACKAGE_PLAN_BYTES_MAX).contains(&command.plan.len()) {
        let most = limits::PACKAGE_PLAN_BYTES_MAX;
        return Err(Refusal::invalid(msg!("package-plan-size-invalid", max = most)).into());
    }
    // Approved values take precedence over the executor's.
    let mut said =
        [&request.fields, &session.registered].into_iter().flat_map(|form| RECEIVERS.map(|name| form.get(name)));
    let named = said.find_map(|text| text.filter(|text| !text.trim().is_empty()));
    let receiver = named.cloned().unwrap_or_else(|| request.requester.to_string());
    let facts = facts!(
        ..request::request_facts(&request),
        Receiver = receiver.as_str(),
        Sha256 = sha256(&command.plan).as_slice()
    );
    let seq = decision.append_record(Act::PackageOpen, Rule::C6, session.items.clone(), facts);
    let row = PackagePlanRow { plan: command.plan.clone(), receiver, at: decision.wall, seq, handed_over: None };
    PACKAGE_PLANS.write(decision.rows, &request.id, &row);
    index_or_erase_plan(decision.rows, request.id)?;
    Ok(seq)
}

/// Files a plan under its items, or erases it if one of them is gone.
pub(crate) fn index_or_erase_plan(rows: &mut dyn Rows, id: RequestId) -> Result<(), Stop> {
    let items = request::read(&*rows, id)?.items;
    if !gone::gone_items_with_refusals(&*rows, &items)?.is_empty() {
        return erase_plan(rows, id);
    }
    items.iter().for_each(|item| PLANS_BY_ITEM.write(rows, &(*item, id), &id));
    Ok(())
}

/// Erases the plans that describe an item which this command has taken out. Such a package can never be made again.
pub(crate) fn erase_plans_of_gone_items(decision: &mut Decision<'_>) -> Result<(), Stop> {
    for item in decision.gone.keys() {
        for id in scan::values_under_prefix(&PLANS_BY_ITEM, &*decision.rows, item)? {
            erase_plan(decision.rows, id)?;
        }
    }
    Ok(())
}

fn erase_plan(rows: &mut dyn Rows, id: RequestId) -> Result<(), Stop> {
    request::read(&*rows, id)?.items.iter().for_each(|item| PLANS_BY_ITEM.remove(rows, &(*item, id)));
    let erased = PackagePlanRow { plan: Vec::new().into(), ..stored_plan(rows, id)? };
    PACKAGE_PLANS.write(rows, &id, &erased);
    Ok(())
}

pub(crate) fn record_assembled_package(
    decision: &mut Decision<'_>,
    command: &RecordPackage,
) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::PackageRecord)?;
    let (session, request) = read_hand_out_session(&*decision.rows, &who.id, command.session)?;
    decision.note_items(&session.items);
    let bag = &command.bag;
    if let Some(first) = find_by_digest(&*decision.rows, &bag.digest)? {
        if first.request == request.id && first.bag == *bag {
            return Ok(first.seq);
        }
        return Err(Refusal::invalid(msg!("package-contents-conflict", package = bag.digest)).into());
    }
    session::check_running(&*decision.rows, command.session, &session)?;
    session::check_items_still_readable(&*decision.rows, &session, &session.items)?;
    let receiver = stored_plan(&*decision.rows, request.id)?.receiver;
    check_bag_items(bag, &session)?;
    let cluster = decision.read_cluster_row()?;
    let mut facts = request::request_facts(&request);
    facts.extend([
        (Fact::Digest, bag.digest.as_bytes().as_slice().into()),
        (Fact::Bag, u64::from(bag.number).into()),
        (Fact::Count, u64::from(bag.count).into()),
        (Fact::Receiver, receiver.as_str().into()),
        (Fact::Cluster, cluster.cluster.as_bytes().as_slice().into()),
        (Fact::Trial, cluster.trial.into()),
    ]);
    let seq = decision.append_record(Act::PackageRecord, Rule::C6, bag.items.clone(), facts);
    let by = who.id;
    let at = decision.wall;
    let row = PackageRow { bag: bag.clone(), request: request.id, receiver, by, at, seq, receipts: Vec::new() };
    PACKAGES.write(decision.rows, &newest_first_key(seq.0), &row);
    PACKAGES_BY_DIGEST.write(decision.rows, &bag.digest, &seq);
    Ok(seq)
}

pub(crate) fn record_receipt(decision: &mut Decision<'_>, command: &ReceivePackage) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::PackageReceive)?;
    let ReceivePackage { digest, signer, signed, handed_over } = command;
    let mut row = find_by_digest(&*decision.rows, digest)?
        .ok_or_else(|| Refusal::not_found(msg!("the-package", package = digest)))?;
    decision.note_items(&row.bag.items);
    let request = request::read(&*decision.rows, row.request)?;
    request::check_rights_over_items(decision, &who, &request)?;
    require_text(msg!("the-package-signer"), signer, Rule::C6)?;
    // The same receipt with another time corrects the time.
    let same = row.receipts.iter().rfind(|filed| filed.signer == *signer && filed.signed == *signed);
    if let Some(filed) = same.filter(|filed| handed_over.is_none() || filed.handed_over == *handed_over) {
        return Ok(filed.seq);
    }
    if row.receipts.len() >= limits::PACKAGE_RECEIPTS_MAX {
        return Err(Refusal::invalid(msg!("package-too-many-receipts", max = limits::PACKAGE_RECEIPTS_MAX)).into());
    }
    let mut items = row.bag.items.clone();
    let mut facts =
        facts!(..request::request_facts(&request), Digest = digest.as_bytes().as_slice(), Receiver = signer.as_str());
    if let Some(time) = *handed_over {
        check_hand_over_time(time, row.at, decision.wall)?;
        facts.insert(Fact::At, time.into());
        let plan = PackagePlanRow { handed_over: Some(time), ..stored_plan(&*decision.rows, row.request)? };
        PACKAGE_PLANS.write(decision.rows, &row.request, &plan);
    }
    match signed {
        ReceiptSignature::ByKey(key, signature) => {
            if !is_valid_signature(key, receiver_statement(digest, signer).as_bytes(), signature) {
                let message = msg!("package-receipt-signature-invalid", package = digest);
                let remedy = msg!("hint-get-receiver-key");
                refuse!(InvalidArgument, Rule::C6, message, remedy);
            }
            facts.insert(Fact::ReceiverKey, key.as_slice().into());
            facts.insert(Fact::Signature, signature.clone().into());
        }
        ReceiptSignature::OnPaper(scan) => {
            let item = read_sealed(&*decision.rows, *scan)?;
            require_within_unit(&who, &item.description.unit)?;
            refuse_quarantined(*scan, &item)?;
            if request.items.contains(scan) {
                return Err(Refusal::invalid(msg!("paper-is-requested-item", item = scan)).into());
            }
            paper::link_to_items(decision.rows, *scan, &items);
            items.push(*scan);
        }
    }
    let seq = decision.append_record(Act::PackageReceive, Rule::C6, items, facts);
    row.receipts.push(PackageReceivedRow {
        signer: signer.clone(),
        signed: signed.clone(),
        by: who.id,
        at: decision.wall,
        seq,
        handed_over: *handed_over,
    });
    PACKAGES.write(decision.rows, &newest_first_key(row.seq.0), &row);
    Ok(seq)
}

/// A receipt often has only a date, so any time from the beginning of the day of making counts.
fn check_hand_over_time(time: UnixMillis, made: UnixMillis, now: UnixMillis) -> Result<(), Refusal> {
    const HOUR_MS: i64 = 3_600_000;
    let midnight = made.plus_ms(-(made.0 + 8 * HOUR_MS).rem_euclid(24 * HOUR_MS));
    if (midnight..=now).contains(&time) {
        return Ok(());
    }
    refuse!(
        InvalidArgument,
        Rule::C6,
        msg!("package-hand-over-time-impossible", made, time),
        msg!("hint-enter-hand-over-time")
    )
}

/// A package that says "1 of 1" holds everything that was granted.
fn check_bag_items(bag: &Bag, session: &SessionRow) -> Result<(), Refusal> {
    let mut left: BTreeSet<_> = session.items.iter().collect();
    if let Some(item) = bag.items.iter().find(|item| !left.remove(item)) {
        return Err(session::outside_grant_refusal(*item, msg!("the-current-session")));
    }
    let others_fit = if bag.count == 1 { left.is_empty() } else { u64::from(bag.count) <= left.len() as u64 + 1 };
    if bag.items.is_empty() || !(1..=bag.count).contains(&bag.number) || !others_fit {
        return Err(Refusal::invalid(msg!("package-disc-set-incomplete")));
    }
    Ok(())
}
