//! State secrets. `custody::disposal::removal` decides which items may be removed to a classified carrier, and who
//! takes which step.

use strongroom_custody::{
    base::{cluster::CLUSTER, step::DisposalStepRow},
    disposal::{
        erasure::{self, ErasureSite, SiteErasureRow, SiteErasureState},
        removal::{
            self, CopyLocation, CopyRow, InheritedObligation, REMOVALS, RemovalForm, RemovalItemRow, RemovalRow,
            RemovalState, RemovalStep,
        },
    },
    item::ITEMS,
    keeping::may_see_restricted_text,
    registers::access::role_refusal,
};
use strongroom_proto::secret::{self as wire, *};
use strongroom_types::{RemovalId, Rule};

use super::{
    disposal::{parse_supervisors, require_visible, site_disk_id_to_wire},
    prelude::*,
    recording,
};

/// Roles that see a removal's form and its certificate, for the refusal's message. `may_see_restricted_text` decides.
const SEE_FORM: [Role; 6] = [Role::Custodian, Role::Legal, Role::Archivist, Role::Approver, Role::Head, Role::Secrecy];

service! { secret_service_server::SecretService, caller, asked;
    plan_removal(PlanRemovalRequest) => caller.read_authorized(Act::SecretPropose, parse_removal_item_ids(&asked.item_ids)?, plan_removal).await?;
    propose_removal(ProposeRemovalRequest) => Response {
        removal: commit_removal_command(&caller, Box::new(parse_proposal_command(asked)?)).await?,
    };
    approve_removal(ApproveRemovalRequest) => Response {
        removal: commit_removal_step(&caller, &asked.removal_id, RemovalStep::Approve).await?,
    };
    withdraw_removal(WithdrawRemovalRequest) => Response {
        removal: commit_removal_step(&caller, &asked.removal_id, RemovalStep::Withdraw(asked.reason)).await?,
    };
    file_signature(FileSignatureRequest) => {
        if asked.signature.len() != 64 {
            return Err(Refusal::invalid(msg!("signature-field-wrong-length")).into());
        }
        let signature = RemovalStep::FileSignature(asked.signature.to_vec().into());
        Response { removal: commit_removal_step(&caller, &asked.removal_id, signature).await? }
    };
    execute_removal(ExecuteRemovalRequest) => {
        let command = ExecuteRemoval {
            removal: parse_removal_id(&asked.removal_id)?,
            supervisors: parse_supervisors(&asked.supervisors)?,
            // The state machine fills these in from the rows when it applies the command.
            disks: Vec::new(),
            replicas: Vec::new(),
            copies: Vec::new(),
        };
        Response { removal: commit_removal_command(&caller, Box::new(command)).await? }
    };
    destroy_copy(DestroyCopyRequest) => {
        let on = convert::parse_instant("destroyed_unix_ms", asked.destroyed_unix_ms)?;
        let destroyed = RemovalStep::DestroyCopy(asked.copy, on, asked.note);
        Response { removal: commit_removal_step(&caller, &asked.removal_id, destroyed).await? }
    };
    close_removal(CloseRemovalRequest) => Response {
        removal: commit_removal_step(&caller, &asked.removal_id, RemovalStep::Close).await?,
    };
    show_removal(ShowRemovalRequest) => caller.read_authorized(Act::DisposalShow, parse_removal_id(&asked.removal_id)?, show_removal).await?;
    fetch_removal_certificate(FetchRemovalCertificateRequest) => {
        caller.read_authorized(Act::DisposalShow, (parse_removal_id(&asked.removal_id)?, asked), fetch_certificate).await?
    };
    list_removals(ListRemovalsRequest) => caller.read_authorized(Act::DisposalList, asked, list_removals).await?;
}

/// Commits a command, and returns the removal's state afterwards.
async fn commit_removal_command(caller: &Caller, command: impl Into<Command>) -> Result<Option<Removal>, Stop> {
    match caller.submit_command(command).await? {
        Answer::Removal(row) => Ok(Some(removal_to_wire(&row, true))),
        other => Err(unexpected_answer_error(&other)),
    }
}

async fn commit_removal_step(caller: &Caller, removal: &str, step: RemovalStep) -> Result<Option<Removal>, Stop> {
    commit_removal_command(caller, StepRemoval { removal: parse_removal_id(removal)?, step }).await
}

fn parse_proposal_command(asked: ProposeRemovalRequest) -> Result<ProposeRemoval, Refusal> {
    let form = asked.form.unwrap_or_default();
    let key: Result<[u8; 32], _> = form.receiver_key[..].try_into();
    let told = |copy: wire::ToldCopy| CopyLocation { place: copy.place, keeper: copy.keeper, seq: None };
    Ok(ProposeRemoval {
        items: parse_removal_item_ids(&asked.item_ids)?,
        form: RemovalForm {
            organ: form.organ,
            receiver: form.receiver,
            receiver_key: key.map_err(|_| Refusal::invalid(msg!("receiver-key-wrong-length")))?,
            carrier: form.carrier,
            basis: form.basis,
        },
        executor: convert::parse_text("executor", &asked.executor)?,
        copies: asked.copies.into_iter().map(told).collect(),
    })
}

fn parse_removal_id(text: &str) -> Result<RemovalId, Refusal> {
    convert::parse_text("removal_id", text)
}

fn parse_removal_item_ids(ids: &[Bytes]) -> Result<Vec<ItemId>, Refusal> {
    if ids.len() > limits::REMOVAL_ITEMS_MAX {
        return Err(Refusal::invalid(msg!("removal-items-over-limit", max = limits::REMOVAL_ITEMS_MAX)));
    }
    parse_item_ids(ids)
}

fn plan_removal(look: &ReadContext<'_>, items: Vec<ItemId>) -> Result<PlanRemovalResponse, Stop> {
    let rows = look.rows;
    let mut going = Vec::new();
    let planned = |id: &ItemId| {
        let checked = removal::check_proposed_item(rows, &look.principal, *id)
            .and_then(|item| removal::refuse_omitted_derived_items(rows, &items, *id).map(|()| item));
        let (verdict, obligations) = match checked {
            Ok(item) => {
                going.push(*id);
                (RemovalVerdict::default(), removal::obligations_of_item(rows, *id, &item)?)
            }
            Err(Stop::Refused(refusal)) => (refusal_to_verdict(refusal), Vec::new()),
            Err(stop @ Stop::Rows(_)) => return Err(stop),
        };
        Ok(PlannedRemoval {
            item_id: (*id).into(),
            verdict: Some(verdict),
            obligations: obligations.iter().map(obligation_to_wire).collect(),
        })
    };
    let items = items.iter().map(planned).collect::<Result<_, _>>()?;
    Ok(PlanRemovalResponse { items, staying: Some(recording::related_items_left_behind(look, &going, |_| Ok(false))?) })
}

fn refusal_to_verdict(refusal: Refusal) -> RemovalVerdict {
    RemovalVerdict {
        reason: refusal.reason.name().to_owned(),
        rule: refusal.rule_to_cite().to_owned(),
        message: refusal.message.render_english(),
        // Shortened so that a thousand verdicts fit into one answer, beside their English text.
        message_typed: typed::message_to_wire(&refusal.message.clone().shortened(100)),
        remedy: refusal.remedy.render_english(),
        remedy_typed: typed::message_to_wire(&refusal.remedy),
    }
}

fn show_removal(look: &ReadContext<'_>, id: RemovalId) -> Result<ShowRemovalResponse, Stop> {
    let rows = look.rows;
    let row = removal::read_removal(rows, id)?;
    require_visible(&look.principal, &row.units)?;
    let sees = may_see_restricted_text(&look.principal);
    let mut items = removal::removal_items(rows, id)?;
    for (item, of) in &mut items {
        if let Some(here) = ITEMS.read(rows, item)? {
            of.obligations = removal::obligations_of_item(rows, *item, &here)?;
        }
    }
    let listed = removal::read_secret_copies(rows, id)?;
    let mut copies: Vec<_> = (0..).zip(&listed).map(|(position, copy)| listed_copy_to_wire(position, copy)).collect();
    if row.is_open() {
        copies.extend(
            strongroom_machine::removal::find_copies_of_removal_items(rows, id)?
                .into_iter()
                .map(|at| unlisted_copy_to_wire(&at)),
        );
    }
    let cluster = CLUSTER.read(rows, &())?.ok_or_else(|| Refusal::not_found(Message::term("cluster")))?.cluster;
    let statement = removal::build_statement_from_rows(rows, cluster, &row)?.to_bytes();
    let number = removal::to_batch_id(id);
    let parts = erasure::closing::site_rows_to_certify(rows, number, number)?;
    let going: Vec<_> = items.iter().map(|(id, _)| *id).collect();
    let is_told = sees && !matches!(row.state, RemovalState::Withdrawn(..));
    Ok(ShowRemovalResponse {
        staying: is_told.then(|| recording::related_items_left_behind(look, &going, |_| Ok(false))).transpose()?,
        removal: Some(removal_to_wire(&row, sees)),
        items: items.iter().map(|(id, row)| removal_item_to_wire(*id, row, sees)).collect(),
        copies: if sees { copies } else { Vec::new() },
        holders: super::holder::holder_states_of_removal(rows, &row)?,
        statement: if sees { statement.into() } else { Bytes::new() },
        parts: parts
            .iter()
            .map(|(keeper, row)| site_erasure_to_wire(look.rows, *keeper, row))
            .collect::<Result<_, _>>()?,
    })
}

fn fetch_certificate(
    look: &ReadContext<'_>,
    (id, asked): (RemovalId, FetchRemovalCertificateRequest),
) -> Result<FetchRemovalCertificateResponse, Stop> {
    require_visible(&look.principal, &removal::read_removal(look.rows, id)?.units)?;
    if !may_see_restricted_text(&look.principal) {
        return Err(role_refusal(&look.principal, msg!("to-read-removal-certificate"), &SEE_FORM, Rule::B10).into());
    }
    let make = |under| strongroom_engine::removal::build_removal_certificate(look.rows, id, under);
    let part = super::proof_part::certificate_part_at_token(look.rows, asked.part_bytes, &asked.part_token, make)?;
    Ok(FetchRemovalCertificateResponse {
        certificate: part.bytes,
        offset_bytes: part.offset_bytes,
        next_part_token: part.next_token,
    })
}

fn list_removals(look: &ReadContext<'_>, asked: ListRemovalsRequest) -> Result<ListRemovalsResponse, Stop> {
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let sees = may_see_restricted_text(&look.principal);
    let (removals, next_page_token) = page.fill_from_table(look.rows, &REMOVALS, &(), |_, row| {
        let wanted = !asked.open_only || row.is_open() || row.state == RemovalState::Executed;
        Ok((wanted && require_visible(&look.principal, &row.units).is_ok()).then(|| removal_to_wire(&row, sees)))
    })?;
    Ok(ListRemovalsResponse { removals, next_page_token })
}

fn removal_to_wire(row: &RemovalRow, sees: bool) -> Removal {
    let (withdrawn_by, withdrawn_reason) = match &row.state {
        RemovalState::Withdrawn(by, why) => (by.to_string(), why.clone()),
        RemovalState::Proposed
        | RemovalState::SecrecyApproved
        | RemovalState::Approved
        | RemovalState::Signed
        | RemovalState::Executed
        | RemovalState::Closed => (String::new(), String::new()),
    };
    let proposal =
        wire::RemovalStep { principal: row.proposer.to_string(), at_unix_ms: row.proposed_at.0, record_seq: row.seq.0 };
    let execution = row.execution.as_deref();
    let form = || wire::RemovalForm {
        organ: row.form.organ.clone(),
        receiver: row.form.receiver.clone(),
        receiver_key: Bytes::copy_from_slice(&row.form.receiver_key),
        carrier: row.form.carrier.clone(),
        basis: row.form.basis.clone(),
    };
    let missing = if sees { row.describe_missing_steps() } else { Vec::new() };
    Removal {
        removal_id: row.id.to_string(),
        state: row.state.name().to_owned(),
        proposal: Some(proposal),
        form: sees.then(form),
        executor: row.executor.to_string(),
        units: to_strings(&row.units),
        item_count: row.items,
        approvals: row.approvals.iter().map(step_to_wire).collect(),
        handed_over: row.handed.as_ref().map(step_to_wire),
        signed: row.signed.as_ref().map(|signed| step_to_wire(&signed.step)),
        execution: execution.map(|execution| step_to_wire(&execution.step)),
        supervisors: execution.map_or_else(Vec::new, |of| to_strings(&of.supervisors)),
        signatures: execution.map_or_else(Vec::new, |of| of.signatures.iter().map(step_to_wire).collect()),
        disks_pending: execution.map_or(0, |of| of.disks_pending),
        replicas_pending: execution.map_or(0, |of| of.replicas_pending),
        copies: row.copies,
        copies_open: row.copies_open,
        missing: typed::messages_to_english(&missing),
        missing_typed: typed::messages_to_wire(&missing),
        withdrawn_by,
        withdrawn_reason: if sees { withdrawn_reason } else { String::new() },
    }
}

fn step_to_wire(row: &DisposalStepRow) -> wire::RemovalStep {
    wire::RemovalStep { principal: row.by.to_string(), at_unix_ms: row.at.0, record_seq: row.seq.0 }
}

fn removal_item_to_wire(id: ItemId, row: &RemovalItemRow, sees: bool) -> RemovalItem {
    RemovalItem {
        item_id: id.into(),
        unit_id: row.unit.to_string(),
        size_bytes: row.original.size_bytes,
        blake3: row.original.blake3.into(),
        sha256: row.original.sha256.into(),
        obligations: if sees { row.obligations.iter().map(obligation_to_wire).collect() } else { Vec::new() },
    }
}

fn obligation_to_wire(one: &InheritedObligation) -> wire::Obligation {
    wire::Obligation {
        by: one.by.clone(),
        rule: one.rule.clone(),
        text_zh: one.text_zh.clone(),
        text_en: one.text_en.clone(),
        until_unix_ms: one.until.map(|until| until.0),
        record_seq: one.seq.0,
    }
}

/// A copy that is not listed yet; the execution will list it.
fn unlisted_copy_to_wire(at: &CopyLocation) -> SecretCopy {
    SecretCopy {
        place: at.place.clone(),
        keeper: at.keeper.clone(),
        told_by_record: at.seq.map(|seq| seq.0),
        ..SecretCopy::default()
    }
}

fn listed_copy_to_wire(position: u64, row: &CopyRow) -> SecretCopy {
    SecretCopy {
        copy: Some(position),
        destroyed_unix_ms: row.destroyed.as_ref().map(|destroyed| destroyed.on.0),
        note: text_or_empty(row.destroyed.as_ref().map(|destroyed| &destroyed.note)),
        ticked: row.destroyed.as_ref().map(|destroyed| step_to_wire(&destroyed.step)),
        ..unlisted_copy_to_wire(&row.at)
    }
}

fn site_erasure_to_wire(rows: &dyn Rows, keeper: ErasureSite, row: &SiteErasureRow) -> Result<RemovalPart, Stop> {
    let (record_seq, shards) = match row.state {
        SiteErasureState::Pending => (0, 0),
        SiteErasureState::Erased { seq, shards, .. } => (seq.0, shards),
        SiteErasureState::KeysGone { seq, .. } | SiteErasureState::Lost { seq } => (seq.0, 0),
    };
    Ok(RemovalPart {
        disk_id: site_disk_id_to_wire(keeper),
        node_id: row.node.0,
        state: row.state.name().to_owned(),
        record_seq,
        shards,
        fate: super::disposal::closed_medium_fate_name(rows, row)?,
        removed: erasure::removed::read_medium(rows, keeper)?.is_some(),
    })
}
