//! A restore voids approvals and freezes disposal, until two offices resume it (rule C4).
//!
//! The restored metadata does not know what was decided after it: an approval in it may have been withdrawn, a grant
//! revoked, and an item put under a hold. So no approval or grant outlives a restore, and disposal is frozen.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::act::Act;
use strongroom_types::{PrincipalId, RecordSeq, Rule, UnixMillis, msg, rows::Rows};

use crate::{
    base::{
        check::{all_rows, check_reason},
        cluster::{COUNTERS, NUMBERS_LEFT_OUT},
        record::{Fact, Value},
        scan,
        step::Stop,
    },
    disposal::{
        BatchRow, BatchState, DISPOSALS, batches, numbers,
        removal::{REMOVALS, RemovalRow, RemovalState},
        removals,
    },
    registers::{
        decision::Decision,
        freeze::{self, FREEZE, FreezeRow},
        two_person,
    },
    request::{
        self, REQUESTS_DUE, RequestState, RevokeRequest,
        mandate::{MANDATES, MandateEnd},
        viewlist::{ListClosed, VIEW_LISTS},
    },
};

/// Signs that holds, cases and revocations are entered again. Legal and the head each sign.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ResumeDisposal {
    /// The record of the restore.
    #[n(0)]
    pub restore: RecordSeq,
    /// The sources that the signer compared the cluster with.
    #[n(1)]
    pub reason: String,
}

/// Freezes disposal, and voids approvals and grants in the name of a person who signed the restore.
pub(super) fn freeze_disposal_and_void_grants(
    decision: &mut Decision<'_>,
    (restore, state_at): (RecordSeq, UnixMillis),
    by: &PrincipalId,
) -> Result<(), Stop> {
    FREEZE.write(decision.rows, &(), &FreezeRow { restore, state_at, signatures: Vec::new() });
    void_disposal_and_removal_approvals(decision, restore)?;
    let reason = format!("{} {restore}", Act::ClusterRestore.name());
    let mut requests = BTreeSet::new();
    for (key, ()) in scan::rows_with_keys(&REQUESTS_DUE, &*decision.rows, &()).collect::<Result<Vec<_>, _>>()? {
        requests.insert(request::parse_due_key(&key)?.1);
    }
    for id in requests {
        let row = request::read(&*decision.rows, id)?;
        if row.state != RequestState::Pending || !row.approvals.is_empty() {
            request::revoke_for_disowned_signature(
                decision,
                by,
                &RevokeRequest { request: id, reason: reason.clone() },
            )?;
        }
    }
    let at = decision.wall;
    let lists = scan::rows_with_keys(&VIEW_LISTS, &*decision.rows, &()).collect::<Result<Vec<_>, _>>()?;
    for (key, mut row) in lists.into_iter().filter(|(_, row)| row.is_open(at)) {
        row.closed = Some(ListClosed { by: by.clone(), at, result: reason.clone(), seq: restore });
        decision.rows.write(VIEW_LISTS.id, &key, strongroom_types::rows::encode(&row));
    }
    for (key, mut row) in scan::rows_with_keys(&MANDATES, &*decision.rows, &()).collect::<Result<Vec<_>, _>>()? {
        for mandate in row.mandates.iter_mut().filter(|mandate| mandate.revoked.is_none() && at < mandate.until) {
            mandate.revoked = Some(MandateEnd { by: by.clone(), at, reason: reason.clone(), seq: restore });
        }
        decision.rows.write(MANDATES.id, &key, strongroom_types::rows::encode(&row));
    }
    Ok(())
}

/// Lets numbers go on at a later million, at least half a million ahead: papers of the lost histories carry those between.
pub(super) fn skip_serial_numbers(rows: &mut dyn Rows, lost_histories: u8) -> Result<(), Stop> {
    const MILLION: u64 = 1_000_000;
    // Corrections and draws are far fewer than either.
    let newest =
        numbers::next_batch_or_removal_number(rows)?.max(COUNTERS.read(rows, &())?.unwrap_or_default().requests);
    NUMBERS_LEFT_OUT.write(rows, &(), &(((newest + MILLION / 2) / MILLION + u64::from(lost_histories)) * MILLION));
    Ok(())
}

/// Takes batches and removals back to their proposal. A removal that its receiver has signed for only waits for the freeze.
fn void_disposal_and_removal_approvals(decision: &mut Decision<'_>, restore: RecordSeq) -> Result<(), Stop> {
    let facts = |about| BTreeMap::from([about, (Fact::State, "proposed".into()), (Fact::Entry, restore.0.into())]);
    for row in all_rows(&DISPOSALS, &*decision.rows)? {
        if matches!(row.state, BatchState::LegalApproved | BatchState::Approved) {
            decision.append_record(Act::DisposalVoid, Rule::C4, Vec::new(), facts((Fact::Batch, Value::from(row.id))));
            batches::write_batch(
                decision.rows,
                &BatchRow { state: BatchState::Proposed, approvals: Vec::new(), ..row },
            );
        }
    }
    for row in all_rows(&REMOVALS, &*decision.rows)? {
        if matches!(row.state, RemovalState::SecrecyApproved | RemovalState::Approved) {
            decision.append_record(
                Act::DisposalVoid,
                Rule::C4,
                Vec::new(),
                facts((Fact::Removal, Value::from(row.id))),
            );
            let row = RemovalRow { state: RemovalState::Proposed, approvals: Vec::new(), handed: None, ..row };
            removals::write_removal(decision.rows, &row);
        }
    }
    Ok(())
}

pub(crate) fn sign_disposal_resumption(
    decision: &mut Decision<'_>,
    command: &ResumeDisposal,
) -> Result<RecordSeq, Stop> {
    let by = decision.authorize_agency_wide(Act::DisposalResume)?;
    check_reason(&command.reason)?;
    let Some(mut row) = freeze::current_freeze(&*decision.rows)?.filter(|row| row.restore == command.restore) else {
        let message = msg!("disposal-not-frozen", record = command.restore);
        refuse!(WrongState, Rule::C4, message, msg!("hint-see-cluster-status"));
    };
    let decided = two_person::add_legal_or_head_signature(decision, &by, &mut row.signatures)?;
    FREEZE.write(decision.rows, &(), &row);
    let facts = facts!(..decided, Entry = row.restore.0, ReasonGiven = &command.reason);
    Ok(decision.append_record(Act::DisposalResume, Rule::C4, Vec::new(), facts))
}
