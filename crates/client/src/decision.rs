//! Texts that people sign when they decide something. Each is made from the very request that it goes with, so that
//! people cannot sign one thing and send another. If the request only names a number, the thing behind it is looked up
//! first.

use std::pin::Pin;

use bytes::Bytes;
use sha2::{Digest as _, Sha256};
use strongroom_net::pki::{hash_for_keyless_principal, key_hash_of_certificate};
use strongroom_proto::convert::{
    FromWire as _, orphan_slots_from_wire, parse_fixed_bytes, parse_optional_text, parse_text, require_field,
};
use strongroom_proto::correction::mistake::Kind;
use strongroom_proto::rpc::Call;
use strongroom_proto::{
    admin, backup, case, cluster, correction, disposal, holder, identity, ledger, mandate, profile, request, secret,
};
use strongroom_types::{
    BatchId, DecisionText, ItemId, KeyHash, MandateTerms, MistakeTerms, NodeId, PrincipalId, RecordSeq, Refusal,
    RemovalId, RequestId, Role, Sha256Digest, UnixMillis, msg,
};

use crate::call::Client;
use crate::error::ClientError;
use crate::signed_call::SignedCall;

/// Any request that is signed: a [`SignedCall`], or one whose text needs a look at the cluster.
pub trait SignableCall: Call + Sync {
    /// The text that is signed, by what `client` is told.
    fn assent_by<'a>(&'a self, client: &'a Client) -> LookedUp<'a>;
}

type LookedUp<'a> = Pin<Box<dyn Future<Output = Result<DecisionText, ClientError>> + Send + 'a>>;

macro_rules! looked_up {
    ($($request:ty: |$asked:ident, $client:ident| $assent:expr;)*) => {
        $(impl SignableCall for $request {
            fn assent_by<'a>(&'a self, $client: &'a Client) -> LookedUp<'a> {
                let $asked = self;
                Box::pin(async move { Ok($assent) })
            }
        })*
    };
}

looked_up! {
    request::ApproveRequestRequest: |asked, client| {
        let request = parse_text("request_id", &asked.request_id).map_err(ClientError::Refused)?;
        let shown = client.show_request(request).await?;
        let items = parse_item_ids(shown.item_ids.iter())?;
        DecisionText::approve_request(request, &shown.requester, shown.act_word(), items, &shown.fields)
    };
    disposal::ApproveDisposalRequest: |asked, client| {
        let batch = parse_text("disposal_id", &asked.disposal_id).map_err(ClientError::Refused)?;
        let shown = client.ask(disposal::ShowDisposalRequest { disposal_id: asked.disposal_id.clone() }).await?;
        if let Some(series) = shown.disposal.filter(|series| series.batch_count > 0) {
            let list = parse_fixed_bytes("list_sha256", &series.list_sha256).map_err(ClientError::Refused)?;
            DecisionText::approve_series(batch, (shown.batches.len(), series.item_count), &series.units, &series.basis, list)
        } else {
            let listed = parse_item_ids(shown.items.iter().map(|item| &item.item_id))?;
            DecisionText::approve_disposal(batch, listed.into_iter().zip(shown.items.iter().map(|item| item.basis.as_str())))
        }
    };
    secret::ApproveRemovalRequest: |asked, client| {
        let removal = parse_text("removal_id", &asked.removal_id).map_err(ClientError::Refused)?;
        let (statement, receiver_key) = client.fetch_statement_and_key(removal).await?;
        DecisionText::approve_removal(removal, &statement, &receiver_key)
    };
    secret::ExecuteRemovalRequest: |asked, client| {
        let removal = parse_text("removal_id", &asked.removal_id).map_err(ClientError::Refused)?;
        let supervisors = parse_supervisors(&asked.supervisors).map_err(ClientError::Refused)?;
        let (statement, receiver_key) = client.fetch_statement_and_key(removal).await?;
        DecisionText::execute_removal(removal, &statement, &receiver_key, &supervisors)
    };
}

macro_rules! decisions {
    ($($request:ty: |$asked:ident| $assent:expr;)*) => {
        $(impl SignedCall for $request {
            fn assent(&self) -> Result<DecisionText, Refusal> {
                let $asked = self;
                Ok($assent)
            }
        }

        impl SignableCall for $request {
            fn assent_by<'a>(&'a self, _: &'a Client) -> LookedUp<'a> {
                Box::pin(std::future::ready(self.assent().map_err(ClientError::Refused)))
            }
        })*
    };
}

macro_rules! declared_decisions {
    ($($act:literal $_command:tt $package:ident $request:ident {$(
        $_field:tt ($type:ty) [$wire:ident $($_wire:tt)?] [($line:expr) $($_line:tt)?]
    )*};)*) => {
        decisions! {$(
            strongroom_proto::$package::$request: |asked| {
                use strongroom_types::*;
                DecisionText::new($act)$(.with_field_lines($line, &<$type>::from_wire(stringify!($wire), asked.$wire.clone())?))*
            };
        )*}
    };
}
strongroom_declarations::signed_calls!(declared_decisions);

// The calls of commands that are `signed by own_text`.
decisions! {
    admin::RegisterPrincipalRequest: |asked| DecisionText::register_principal(
        &parse_text("principal_id", &asked.principal_id)?,
        &if asked.passkey_only && asked.certificate.is_empty() { hash_for_keyless_principal(&asked.principal_id) } else { certificate_key_hash(&asked.certificate)? },
        &asked.roles.iter().map(|role| parse_text("roles", role)).collect::<Result<Vec<_>, _>>()?,
        parse_optional_text("unit_id", &asked.unit_id)?.as_ref(),
    );
    admin::RegisterPeopleRequest: |asked| {
        let mut people = Vec::new();
        for one in &asked.people {
            let text = DecisionText::register_principal(
                &parse_text("principal_id", &one.principal_id)?,
                &hash_for_keyless_principal(&one.principal_id),
                &one.roles.iter().map(|role| parse_text("roles", role)).collect::<Result<Vec<_>, _>>()?,
                parse_optional_text("unit_id", &one.unit_id)?.as_ref(),
            );
            people.push((text, one.officer_number.as_str()));
        }
        DecisionText::register_people(people)
    };
    admin::RotatePrincipalRequest: |asked| DecisionText::rotate_principal(
        &parse_text("principal_id", &asked.principal_id)?,
        &certificate_key_hash(&asked.certificate)?,
    );
    ledger::SetTimeAuthorityRequest: |asked| DecisionText::set_time_authority(
        &asked.address,
        &Sha256Digest::new(Sha256::digest(&asked.certificate).into()),
        &asked.reason,
    );
    strongroom_proto::loss::ResumeDisposalRequest: |asked| {
        DecisionText::resume_disposal(RecordSeq(asked.restore_record_seq), &asked.reason)
    };
    backup::AdoptStraysRequest: |asked| DecisionText::adopt_strays(&orphan_slots_from_wire(&asked.slots)?, &asked.reason);
    case::ArchiveCaseRequest: |asked| DecisionText::archive_case(
        &parse_text("case_id", &asked.case_id)?,
        UnixMillis(asked.date_unix_ms),
        (!asked.permanent).then_some(asked.term_months),
    );
    correction::ProposeCorrectionRequest: |asked| {
        let kind = require_field("mistake", asked.mistake.clone().and_then(|mistake| mistake.kind))?;
        DecisionText::propose_correction(&mistake_terms(kind)?, &asked.reason)
    };
    disposal::CloseLostRequest: |asked| {
        use disposal::close_lost_request::Lost;
        let target = match &asked.lost {
            Some(Lost::DiskId(disk)) => ("disk", parse_fixed_bytes::<strongroom_types::DiskId>("disk_id", disk)?.to_string()),
            Some(Lost::ReplicaNodeId(node)) => ("replica", NodeId(*node).to_string()),
            Some(Lost::RemovedNodeId(node)) => ("node", NodeId(*node).to_string()),
            None => return Err(Refusal::invalid(msg!("lost-target-not-given"))),
        };
        DecisionText::close_lost_medium(target, strongroom_types::MediumFate::from_wire(&asked.fate)?, &asked.reason)
    };
    disposal::ReplacePersonRequest: |asked| DecisionText::replace_person(
        &match asked.matter_id.parse::<RemovalId>() {
            Ok(removal) => removal.to_string(),
            Err(_) => parse_text::<BatchId>("matter_id", &asked.matter_id)?.to_string(),
        },
        &parse_text("person", &asked.person)?,
        &parse_text("successor", &asked.successor)?,
        &asked.reason,
    );
    holder::ReleaseCopiesRequest: |asked| {
        DecisionText::order_copy_release_or_erasure("holder.release", &asked.holder_id, &parse_digests(&asked.copies)?, &asked.reason)
    };
    holder::EraseCopiesRequest: |asked| {
        DecisionText::order_copy_release_or_erasure("holder.erase", &asked.holder_id, &parse_digests(&asked.copies)?, &asked.reason)
    };
    holder::CloseHolderRequest: |asked| DecisionText::close_holder(&asked.holder_id, &asked.reason);
    identity::SetConsolesRequest: |asked| DecisionText::set_consoles(
        &asked.rp_id,
        asked.consoles.iter().map(|console| (console.origin.as_str(), console.principal_id.as_str())),
    );
    identity::InvitePasskeyRequest: |asked| DecisionText::invite_passkey(
        &parse_text("principal_id", &asked.principal_id)?,
        &Sha256Digest::new(Sha256::digest(&asked.code).into()),
    );
    identity::OfferPasskeyRequest: |asked| {
        DecisionText::offer_passkey(&parse_text("principal_id", &asked.principal_id)?, &asked.public_key, &asked.credential_id)
    };
    mandate::AppointDeputyRequest: |asked| mandate_decision_text(
        None,
        &asked.holder,
        asked.scope.as_ref(),
        (asked.from_unix_ms, asked.until_unix_ms),
        &asked.document,
    )?;
    mandate::DelegateRightRequest: |asked| mandate_decision_text(
        Some(parse_text("role", &asked.role)?),
        &asked.holder,
        asked.scope.as_ref(),
        (asked.from_unix_ms, asked.until_unix_ms),
        &asked.document,
    )?;
    profile::ProposeProfileRequest: |asked| DecisionText::propose_profile(&asked.toml);
    secret::CloseRemovalRequest: |asked| DecisionText::close_removal(parse_text("removal_id", &asked.removal_id)?);
}

fn certificate_key_hash(certificate: &[u8]) -> Result<KeyHash, Refusal> {
    key_hash_of_certificate(certificate).map_err(|error| Refusal::invalid(msg!("certificate-field-invalid", error)))
}

fn parse_digests(copies: &[Bytes]) -> Result<Vec<strongroom_types::ItemDigest>, Refusal> {
    copies.iter().map(|copy| parse_fixed_bytes("copies", copy)).collect()
}

fn parse_supervisors(names: &[String]) -> Result<Vec<PrincipalId>, Refusal> {
    names.iter().map(|name| parse_text("supervisors", name)).collect()
}

fn mistake_terms(kind: Kind) -> Result<MistakeTerms, Refusal> {
    let named = |name| MistakeTerms { name, ..MistakeTerms::default() };
    let marked = |name, mark: correction::Mark| {
        Ok(MistakeTerms {
            item: Some(parse_fixed_bytes("item_id", &mark.item_id)?),
            record: Some(mark.record_seq),
            ..named(name)
        })
    };
    match kind {
        Kind::Extension(mark) => marked("extension", mark),
        Kind::Trigger(mark) => marked("trigger", mark),
        Kind::Binding(binding) => Ok(MistakeTerms {
            case: Some(parse_text("case_id", &binding.case_id)?),
            item: Some(parse_fixed_bytes("item_id", &binding.item_id)?),
            ..named("binding")
        }),
        Kind::Archive(right) => Ok(MistakeTerms {
            case: Some(parse_text("case_id", &right.case_id)?),
            record: Some(right.record_seq),
            archive: Some((UnixMillis(right.date_unix_ms), (!right.permanent).then_some(right.term_months))),
            ..named("archive")
        }),
        Kind::Outages(right) => Ok(MistakeTerms {
            outages: right.outages.iter().map(|one| (one.record_seq, one.right_ms)).collect(),
            ..named("outages")
        }),
    }
}

/// The mandate that a request would give; an appointment has no role of its own.
fn mandate_decision_text(
    role: Option<Role>,
    holder: &str,
    scope: Option<&mandate::Scope>,
    (from, until): (Option<i64>, i64),
    document: &str,
) -> Result<DecisionText, Refusal> {
    let scope = scope.cloned().unwrap_or_default();
    Ok(DecisionText::give_mandate(&MandateTerms {
        is_appointment: role.is_none(),
        holder: &parse_text("holder", holder)?,
        role: role.unwrap_or(Role::Head),
        acts: scope.acts.iter().map(String::as_str).collect(),
        unit: parse_optional_text("scope.unit_id", &scope.unit_id)?.as_ref(),
        profile: parse_optional_text("scope.profile", &scope.profile)?.as_ref(),
        from: from.map(UnixMillis),
        until: UnixMillis(until),
        document,
    }))
}

/// Decisions about things that the cluster has under a number. The signature covers the thing itself, not only its
/// number.
impl Client {
    /// Approves a request for footage, as one of the roles that its chain still asks for.
    pub async fn approve_request(&self, request: RequestId) -> Result<request::ApproveRequestResponse, ClientError> {
        let approve = request!(request::ApproveRequestRequest { request_id: request });
        self.sign_text_and_ask(&approve.assent_by(self).await?, approve).await
    }

    /// A request as the cluster has it. Fails if the answer holds another request or none, because people sign what it
    /// says.
    pub async fn show_request(&self, request: RequestId) -> Result<request::Request, ClientError> {
        let request_id = request.to_string();
        let shown = self.ask(request::ShowRequestRequest { request_id: request_id.clone() }).await?.request;
        shown
            .filter(|shown| shown.request_id == request_id)
            .ok_or_else(|| ClientError::protocol(msg!("node-answered-wrong-request")))
    }

    /// Approves a batch of disposals: the items that it shows now, each with its basis. Another list is not what was approved.
    pub async fn approve_disposal(&self, batch: BatchId) -> Result<disposal::ApproveDisposalResponse, ClientError> {
        let approve = request!(disposal::ApproveDisposalRequest { disposal_id: batch });
        self.sign_text_and_ask(&approve.assent_by(self).await?, approve).await
    }

    /// Approves a removal: the statement of what goes, and the key of who receives it.
    pub async fn approve_removal(&self, removal: RemovalId) -> Result<secret::ApproveRemovalResponse, ClientError> {
        let approve = request!(secret::ApproveRemovalRequest { removal_id: removal });
        self.sign_text_and_ask(&approve.assent_by(self).await?, approve).await
    }

    /// Executes a removal that the receiver has signed for: the point of no return.
    pub async fn execute_removal(
        &self,
        removal: RemovalId,
        supervisors: &[PrincipalId],
    ) -> Result<secret::ExecuteRemovalResponse, ClientError> {
        let execute = request!(secret::ExecuteRemovalRequest { removal_id: removal, supervisors });
        self.sign_text_and_ask(&execute.assent_by(self).await?, execute).await
    }

    async fn fetch_statement_and_key(&self, removal: RemovalId) -> Result<(Bytes, Bytes), ClientError> {
        let shown = self.ask(secret::ShowRemovalRequest { removal_id: removal.to_string() }).await?;
        let form = shown.removal.and_then(|removal| removal.form).unwrap_or_default();
        Ok((shown.statement, form.receiver_key))
    }

    /// Approves a node that was proposed, by the record of its proposal.
    pub async fn approve_node(&self, proposal: RecordSeq) -> Result<cluster::ApproveNodeResponse, ClientError> {
        let listed = self.ask(cluster::ListAdmissionsRequest {}).await?.admissions;
        let found = listed.into_iter().find(|admission| admission.record_seq == proposal.0);
        let found = found
            .ok_or_else(|| ClientError::Refused(Refusal::not_found(msg!("the-proposed-node", record = proposal))))?;
        let node = parse_text("node", &found.node).map_err(ClientError::Refused)?;
        let assent = DecisionText::approve_node(proposal, node, &found.request);
        let approve = request!(cluster::ApproveNodeRequest { proposal_record_seq: proposal });
        self.sign_text_and_ask(&assent, approve).await
    }

    /// Approves that the keys which voters share are replaced, by the record of the proposal.
    pub async fn approve_keys(
        &self,
        proposal: RecordSeq,
        fingerprint: &str,
    ) -> Result<cluster::ApproveKeysResponse, ClientError> {
        let approve = request!(cluster::ApproveKeysRequest { proposal_record_seq: proposal });
        self.sign_text_and_ask(&DecisionText::approve_key_rotation(proposal, fingerprint), approve).await
    }

    /// Approves that a voter is replaced, by the record of its proposal.
    pub async fn approve_voter(&self, proposal: RecordSeq) -> Result<cluster::ApproveVoterResponse, ClientError> {
        let listed = self.ask(cluster::ListVoterChangesRequest {}).await?.changes;
        let change = listed.into_iter().find(|change| change.record_seq == proposal.0);
        let change = change
            .ok_or_else(|| ClientError::Refused(Refusal::not_found(msg!("the-replacement-proposal", proposal))))?;
        let wanted: Vec<_> = change.voter_node_ids.iter().copied().map(NodeId).collect();
        let assent = match wanted.is_empty() {
            true => DecisionText::approve_voter_replacement(
                proposal,
                NodeId(change.old_node_id),
                NodeId(change.new_node_id),
            ),
            false => DecisionText::approve_voter_set(proposal, &wanted),
        };
        let approve = request!(cluster::ApproveVoterRequest { proposal_record_seq: proposal });
        self.sign_text_and_ask(&assent, approve).await
    }
}

fn parse_item_ids<'a>(ids: impl Iterator<Item = &'a Bytes>) -> Result<Vec<ItemId>, ClientError> {
    ids.map(|id| parse_fixed_bytes("item_id", id).map_err(ClientError::Refused)).collect()
}
