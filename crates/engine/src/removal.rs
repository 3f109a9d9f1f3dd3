//! Certificates of removals 移交涉密载体, from the rows of one replica.

use strongroom_custody::{
    Fact, Record,
    disposal::{
        erasure,
        removal::{self as removals, InheritedObligation, RemovalState, statement::Statement},
    },
    item::tombstone::PermitKind,
};
use strongroom_machine::error::{internal_refusal, refusal_from_stop};
use strongroom_machine::machine::CheckpointRow;
use strongroom_package::{
    FactsError, RecordReader,
    removal::{CertifiedObligation, Removal, RemovalExecution, RemovalFacts, RemovalStep, RemovedItem},
};
use strongroom_profile::act::Act;
use strongroom_types::{Joint, Message, Reason, RecordSeq, Refusal, RemovalId, Rule, UnixMillis, msg, rows::Rows};

use crate::{
    disposal,
    receipt::{CustodyRecordParser, build_records_proof, decode_accepted_record, missing_fact_error},
};

/// The certificate of a closed removal, verified before it is returned. Refused until its last record is cosigned.
/// `under` is as in [`disposal::build_certificate`].
pub fn build_removal_certificate(
    rows: &dyn Rows,
    id: RemovalId,
    under: Option<CheckpointRow>,
) -> Result<Vec<u8>, Refusal> {
    let row = removals::read_removal(rows, id).map_err(refusal_from_stop)?;
    let (RemovalState::Closed, Some(execution), Some(signed)) = (&row.state, &row.execution, &row.signed) else {
        return Err(Refusal::new(
            Reason::DisposalIncomplete,
            Rule::B10,
            msg!("removal-certificate-not-ready", removal = id, state = Message::term(row.state.name())),
            msg!("hint-missing-approvals", missing = Joint::Comma.join(row.describe_missing_steps())),
        ));
    };
    let mut seqs = vec![row.seq, execution.step.seq, signed.step.seq];
    seqs.extend(row.approvals.iter().chain(&execution.signatures).map(|step| step.seq));
    seqs.extend(&execution.replaced);
    seqs.extend(disposal::disk_and_replica_closing_seqs(rows, removals::to_batch_id(id))?);
    let copies = removals::read_secret_copies(rows, id).map_err(internal_refusal)?;
    seqs.extend(copies.into_iter().filter_map(|copy| copy.destroyed).map(|destroyed| destroyed.step.seq));
    let items = removals::removal_items(rows, id).map_err(internal_refusal)?;
    let items = items.into_iter().map(|(item, row)| RemovedItem {
        item,
        obligations: row.obligations.into_iter().map(obligation_to_certified).collect(),
    });
    let about = Removal { removal: id, items: items.collect() };
    build_records_proof(rows, about, seqs, under, msg!("removal-closed", removal = id))
}

fn obligation_to_certified(one: InheritedObligation) -> CertifiedObligation {
    CertifiedObligation {
        by: one.by,
        rule: one.rule,
        text_zh: one.text_zh,
        text_en: one.text_en,
        until_unix_ms: one.until.map(|until| until.0),
        record: one.seq.0,
    }
}

fn obligation_from_certified(one: &CertifiedObligation) -> InheritedObligation {
    InheritedObligation {
        by: one.by.clone(),
        rule: one.rule.clone(),
        text_zh: one.text_zh.clone(),
        text_en: one.text_en.clone(),
        until: one.until_unix_ms.map(UnixMillis),
        seq: RecordSeq(one.record),
    }
}

impl RecordReader<Removal> for CustodyRecordParser {
    fn facts(&self, about: &Removal, bytes: &[u8]) -> Result<RemovalFacts, FactsError> {
        let record = decode_accepted_record(bytes)?;
        let removal = disposal::parse_batch_or_removal_id(&record, Fact::Removal)?;
        let bytes_of =
            |fact: Fact| record.fact_as_bytes(fact).map(<[u8]>::to_vec).ok_or_else(|| missing_fact_error(fact.name()));
        let step = match record.act {
            Act::SecretPropose => RemovalStep::Proposed { receiver_key: bytes_of(Fact::ReceiverKey)? },
            Act::SecretApprove => RemovalStep::Approved {
                role: record.fact_as_text(Fact::Role).ok_or_else(|| missing_fact_error("a role"))?.to_owned(),
            },
            Act::SecretSign => RemovalStep::SignedFor { statement: bytes_of(Fact::Statement)? },
            Act::SecretExecute => RemovalStep::Executed(Box::new(parse_execution(about, &record)?)),
            Act::SecretCopy => RemovalStep::CopyDestroyed {
                copy: record.fact_as_number(Fact::Entry).ok_or_else(|| missing_fact_error("a copy"))?,
            },
            _ => RemovalStep::Erasure(disposal::parse_erasure_step(&record, removal.map(removals::to_batch_id))?),
        };
        Ok(RemovalFacts { removal, by: record.stamp.principal, at: record.wall, step })
    }
}

/// Parses an execution record, and checks that it is a permit: the receiver signed for exactly the erased items.
fn parse_execution(about: &Removal, record: &Record) -> Result<RemovalExecution, FactsError> {
    let permitted =
        erasure::parse_permitted_erasure(&record.to_bytes()).map_err(|error| FactsError(error.to_string()))?;
    if permitted.kind != PermitKind::Removal {
        return Err(FactsError(format!("the record permits a {}", permitted.kind.name())));
    }
    let items =
        about.items.iter().map(|item| (item.item, item.obligations.iter().map(obligation_from_certified).collect()));
    if record.fact_as_bytes(Fact::Obligations) != Some(removals::obligations_digest(items).as_slice()) {
        return Err(FactsError("what follows the items is not what the execution binds".to_owned()));
    }
    let text = record.fact_as_bytes(Fact::Statement).ok_or_else(|| missing_fact_error("a statement"))?;
    let statement = Statement::parse_canonical(text).map_err(|error| FactsError(error.to_string()))?;
    Ok(RemovalExecution {
        statement: text.to_vec(),
        receiver_key: record.fact_as_bytes(Fact::ReceiverKey).ok_or_else(|| missing_fact_error("a key"))?.to_vec(),
        items: statement.items.iter().map(|one| (one.item, one.size_bytes, one.sha256, one.blake3)).collect(),
        carrier: statement.carrier,
        organ: statement.organ,
        receiver: statement.receiver,
        parts: disposal::parse_erasure_participants(record)?,
        copies: record.fact_as_number(Fact::Count).ok_or_else(|| missing_fact_error("a count"))?,
    })
}
