//! Removals 移交涉密载体: the copies that the ledger shows, and certificates, from the rows of one replica.

use std::collections::BTreeSet;

use strongroom_custody::{
    Fact, Record,
    base::cluster::newest_first,
    disposal::{
        erasure,
        removal::{self as removals, CopyAt, Obligation, RemovalState, statement::Statement},
    },
    item::{RECORDS_BY_ITEM, tombstone::PermitKind},
    registers::backups,
    request::REQUESTS,
};
use strongroom_ledger::tree;
use strongroom_package::{
    FactsError, Records,
    removal::{CertifiedObligation, Removal, RemovalExecution, RemovalFacts, RemovalStep, RemovedItem},
};
use strongroom_profile::act::Act;
use strongroom_types::{
    ItemId, Joint, Message, Reason, RecordSeq, Refusal, RemovalId, RequestId, UnixMillis, limits, msg,
    rows::{RowError, Rows},
};

use crate::{
    catalog::{broken, refusal_of},
    disposal,
    receipt::{CustodyRecords, done, missing, prove},
};

/// The copies of a removal's items that the ledger shows, oldest first: the sending station's spool, copy-outs, and the
/// carriers of other removals. Backups follow, because they hold labels and keys. People must report any other copy.
pub fn copies(rows: &dyn Rows, id: RemovalId) -> Result<Vec<CopyAt>, RowError> {
    let items: Vec<ItemId> = removals::items(rows, id)?.into_iter().map(|(item, _)| item).collect();
    let mut seqs = BTreeSet::new();
    for item in &items {
        let mut after = None::<Vec<u8>>;
        loop {
            let page = RECORDS_BY_ITEM.scan(rows, item, after.as_deref(), limits::PAGE_ROWS_MAX)?;
            let Some((last, ())) = page.last() else { break };
            after = Some(last.clone());
            for (key, ()) in &page {
                let seq = key.last_chunk().map(|seq| RecordSeq(u64::from_be_bytes(*seq)));
                seqs.insert(seq.ok_or_else(|| corrupt("a key is too short"))?);
            }
        }
    }
    let (mut found, mut places) = (Vec::new(), BTreeSet::new());
    for seq in seqs {
        let Some(stored) = tree::record(rows, seq).map_err(|error| corrupt(&error.to_string()))? else { continue };
        let record = Record::from_bytes(&stored.record).map_err(|error| corrupt(&error.to_string()))?;
        if let Some(copy) = told_by(rows, &record, seq, id)?
            && places.insert(copy.place.clone())
        {
            found.push(copy);
        }
    }
    for row in backups::folders(rows)? {
        let place = msg!("the-backups-in-place", place = row.said.place).frozen();
        found.push(CopyAt { place, keeper: row.by.to_string(), seq: Some(row.begun.seq) });
    }
    Ok(found)
}

/// The copy that a record shows, if any.
fn told_by(rows: &dyn Rows, record: &Record, seq: RecordSeq, own: RemovalId) -> Result<Option<CopyAt>, RowError> {
    if record.refused.is_some() {
        return Ok(None);
    }
    let who = record.stamp.principal.as_ref().map(ToString::to_string).unwrap_or_default();
    let copy = |place: Message, keeper: String| Ok(Some(CopyAt { place: place.frozen(), keeper, seq: Some(seq) }));
    match record.act {
        Act::ItemSeal => {
            let device = record.text(Fact::Device).unwrap_or_default();
            copy(msg!("the-copy-at-station", station = who, device), who)
        }
        Act::CopyOutBegin => {
            let removal = record.text(Fact::Removal).and_then(|id| id.parse::<RemovalId>().ok());
            if let Some(other) = removal.filter(|id| *id != own) {
                let text = |fact| record.text(fact).unwrap_or_default().to_owned();
                return copy(
                    msg!("the-copy-on-carrier", carrier = text(Fact::Carrier), removal = other),
                    text(Fact::Authority),
                );
            }
            let Some(request) = record.text(Fact::Request).and_then(|id| id.parse::<RequestId>().ok()) else {
                return Ok(None);
            };
            let Some(row) = REQUESTS.read(rows, &newest_first(request.0))? else { return Ok(None) };
            let named = |names: &[&str]| {
                names.iter().find_map(|name| row.fields.get(*name)).filter(|text| !text.trim().is_empty()).cloned()
            };
            let to = named(&["receiving_org", "viewer_org", "receiver"]);
            let act = Message::term(row.act.name());
            let place = match named(&["disc_no"]) {
                Some(disc) => msg!("the-copy-on-disc", person = who, request, act, disc),
                None => msg!("the-copy-handed-out", person = who, request, act),
            };
            copy(place, to.unwrap_or_else(|| row.requester.to_string()))
        }
        _ => Ok(None),
    }
}

fn corrupt(detail: &str) -> RowError {
    RowError::Corrupt { table: RECORDS_BY_ITEM.name, detail: detail.to_owned() }
}

/// The certificate of a closed removal, verified before it is returned.
///
/// # Errors
/// `DISPOSAL_INCOMPLETE` if the removal is not closed, `RECEIPT_PENDING` if its last record is not cosigned yet, or
/// `INTERNAL`.
pub fn certificate(rows: &dyn Rows, id: RemovalId) -> Result<Vec<u8>, Refusal> {
    let row = removals::read(rows, id).map_err(refusal_of)?;
    let (RemovalState::Closed, Some(execution), Some(signed)) = (&row.state, &row.execution, &row.signed) else {
        return Err(Refusal::new(
            Reason::DisposalIncomplete,
            "B10",
            msg!("removal-certificate-not-ready", removal = id, state = Message::term(row.state.name())),
            msg!("hint-missing-approvals", missing = Joint::Comma.of(row.still_missing())),
        ));
    };
    let mut seqs = vec![row.seq, execution.step.seq, signed.step.seq];
    seqs.extend(row.approvals.iter().chain(&execution.signatures).map(|step| step.seq));
    seqs.extend(&execution.replaced);
    seqs.extend(disposal::parts(rows, removals::number(id))?);
    let copies = removals::copies(rows, id).map_err(|error| broken(&error))?;
    seqs.extend(copies.into_iter().filter_map(|copy| copy.destroyed).map(|destroyed| destroyed.step.seq));
    let items = removals::items(rows, id).map_err(|error| broken(&error))?;
    let items = items
        .into_iter()
        .map(|(item, row)| RemovedItem { item, obligations: row.obligations.into_iter().map(certified).collect() });
    let about = Removal { removal: id, items: items.collect() };
    prove(rows, about, seqs, msg!("removal-closed", removal = id))
}

fn certified(one: Obligation) -> CertifiedObligation {
    CertifiedObligation {
        by: one.by,
        rule: one.rule,
        text_zh: one.text_zh,
        text_en: one.text_en,
        until_unix_ms: one.until.map(|until| until.0),
        record: one.seq.0,
    }
}

fn as_stored(one: &CertifiedObligation) -> Obligation {
    Obligation {
        by: one.by.clone(),
        rule: one.rule.clone(),
        text_zh: one.text_zh.clone(),
        text_en: one.text_en.clone(),
        until: one.until_unix_ms.map(UnixMillis),
        seq: RecordSeq(one.record),
    }
}

impl Records<Removal> for CustodyRecords {
    fn facts(&self, about: &Removal, bytes: &[u8]) -> Result<RemovalFacts, FactsError> {
        let record = done(bytes)?;
        let removal = disposal::named(&record, Fact::Removal)?;
        let bytes_of = |fact: Fact| record.bytes(fact).map(<[u8]>::to_vec).ok_or_else(|| missing(fact.name()));
        let step = match record.act {
            Act::SecretPropose => RemovalStep::Proposed { receiver_key: bytes_of(Fact::ReceiverKey)? },
            Act::SecretApprove => {
                RemovalStep::Approved { role: record.text(Fact::Role).ok_or_else(|| missing("a role"))?.to_owned() }
            }
            Act::SecretSign => RemovalStep::SignedFor { statement: bytes_of(Fact::Statement)? },
            Act::SecretExecute => RemovalStep::Executed(Box::new(executed(about, &record, bytes)?)),
            Act::SecretCopy => {
                RemovalStep::CopyDestroyed { copy: record.number(Fact::Entry).ok_or_else(|| missing("a copy"))? }
            }
            _ => RemovalStep::Erasure(disposal::erasure_step(&record, removal.map(removals::number))?),
        };
        Ok(RemovalFacts { removal, by: record.stamp.principal, at: record.wall, step })
    }
}

/// Parses an execution record, and checks that it is a permit: the receiver signed for exactly the erased items.
fn executed(about: &Removal, record: &Record, bytes: &[u8]) -> Result<RemovalExecution, FactsError> {
    let permitted = erasure::permitted(bytes).map_err(|error| FactsError(error.to_string()))?;
    if permitted.kind != PermitKind::Removal {
        return Err(FactsError(format!("the record permits a {}", permitted.kind.name())));
    }
    let items = about.items.iter().map(|item| (item.item, item.obligations.iter().map(as_stored).collect()));
    if record.bytes(Fact::Obligations) != Some(removals::obligations_digest(items).as_slice()) {
        return Err(FactsError("what follows the items is not what the execution binds".to_owned()));
    }
    let text = record.bytes(Fact::Statement).ok_or_else(|| missing("a statement"))?;
    let statement = Statement::parse_canonical(text).map_err(|error| FactsError(error.to_string()))?;
    Ok(RemovalExecution {
        statement: text.to_vec(),
        receiver_key: record.bytes(Fact::ReceiverKey).ok_or_else(|| missing("a key"))?.to_vec(),
        items: statement.items.iter().map(|one| (one.item, one.size_bytes, one.sha256, one.blake3)).collect(),
        carrier: statement.carrier,
        organ: statement.organ,
        receiver: statement.receiver,
        parts: disposal::parts_of(record)?,
        copies: record.number(Fact::Count).ok_or_else(|| missing("a count"))?,
    })
}
