//! Tells a program the text that it has to sign: when it asks, and when its signature was wrong.
//!
//! The signed call runs through its own handler up to the commit, so the text comes from the very command that the call
//! will make.

use std::sync::{Arc, OnceLock};

use sha2::{Digest as _, Sha256};
use strongroom_custody::{Command, base::step::Stop, command};
use strongroom_machine::{
    Idempotency,
    machine::{DecisionDryRun, stored_outcome_for_retry},
};
use strongroom_profile::act::Act;
use strongroom_proto::{
    self as wire,
    identity::{ShowDecisionTextRequest, ShowDecisionTextResponse},
    rpc::Call,
};
use strongroom_types::{Message, Refusal, UnixMillis, msg, rows::Rows};
use tonic::{Request, Response, Status};

use super::{Caller, Edge, Reading, report_refusal_as_status, report_stop_as_status, unexpected_answer_error};
use crate::json_api::JsonApi;

/// Among a request's extensions, it takes the call's command in place of the log. No client can send it.
#[derive(Clone, Default)]
pub(crate) struct Intercepted(Arc<OnceLock<(Command, Idempotency)>>);

impl Intercepted {
    /// None if the call ended before its commit.
    pub(crate) fn command(&self) -> Option<Command> {
        self.0.get().map(|(command, _)| command.clone())
    }
}

impl Edge {
    pub(crate) async fn answer_decision_text_call(
        &self,
        request: Request<ShowDecisionTextRequest>,
    ) -> Result<Response<ShowDecisionTextResponse>, Status> {
        let headers = request.metadata().clone().into_headers();
        let mut extensions = request.extensions().clone();
        let (caller, asked) = self.caller_and_request(request).await?;
        caller.read_authorized(Act::WhoAmI, (), |_, ()| Ok(())).await.map_err(report_stop_as_status)?;
        // Another call could act without a command, which nothing would intercept.
        if !SIGNED_CALLS.concat().contains(&asked.call.as_str()) {
            let message = msg!("call-takes-no-signature", call = Message::quoted(&asked.call));
            return Err(report_refusal_as_status(&Refusal::invalid(message)));
        }
        let sent = wire::convert::require_field("request", asked.request)
            .map_err(|refusal| report_refusal_as_status(&refusal))?;
        let signed_at = match asked.signed_unix_ms {
            0 => self.node.system.clock.wall(),
            given => wire::convert::parse_instant("signed_unix_ms", given)
                .map_err(|refusal| report_refusal_as_status(&refusal))?,
        };
        let intercepted = Intercepted::default();
        let api = extensions.remove::<JsonApi>().expect("the router adds it");
        extensions.insert(intercepted.clone());
        let ended = api.make_nested_call((headers, extensions), &asked.call, sent).await;
        let Some((command, idempotency)) = intercepted.0.get() else {
            return Err(ended.err().unwrap_or_else(|| {
                report_stop_as_status(unexpected_answer_error(&"a signed call without a command"))
            }));
        };
        let reading = Reading { call: Some(ShowDecisionTextRequest::PATH), ..command.act().into() };
        let text = caller
            .read_authorized(reading, (), |look, ()| caller.text_to_sign(look.rows, command, idempotency, signed_at));
        let text = text.await.map_err(|stop| self.status_with_spelling_hint(stop, true))?;
        Ok(Response::new(ShowDecisionTextResponse { text, signed_unix_ms: signed_at.0 }))
    }
}

impl Caller {
    /// Ends the call here if only its text was asked for. Nobody sees the refusal.
    pub(super) fn stop_if_only_text_requested(&self, command: &Command) -> Result<(), Stop> {
        let Some(Intercepted(slot)) = &self.intercepted else { return Ok(()) };
        let _ = slot.set((command.clone(), self.idempotency()?));
        Err(Refusal::invalid(Message::none()).into())
    }

    /// Adds to the refusal of a wrong signature what should have been signed.
    pub(super) async fn add_expected_text_hint(&self, command: &Command, refusal: Refusal) -> Refusal {
        if refusal.message.id() != Some("decision-unsigned-or-mismatched") {
            return refusal;
        }
        let (Some(signature), Ok(idempotency), Ok(rows)) =
            (&self.assent, self.idempotency(), self.rows_without_access_check().await)
        else {
            return refusal;
        };
        let remedy =
            match tokio::task::block_in_place(|| self.text_to_sign(&*rows, command, &idempotency, signature.at)) {
                Ok(text) => {
                    let length = text.len();
                    let sha256 = hex::encode(Sha256::digest(&text));
                    msg!("hint-sign-expected-text", length, sha256, text = text.replace('\n', "\\n"))
                }
                Err(Stop::Refused(other)) => msg!("hint-refused-even-if-signed", cause = other.message),
                Err(Stop::Rows(_)) => return refusal,
            };
        Refusal { remedy, ..refusal }
    }

    fn text_to_sign(
        &self,
        rows: &dyn Rows,
        command: &Command,
        idempotency: &Idempotency,
        signed_at: UnixMillis,
    ) -> Result<String, Stop> {
        // A call that was granted before is answered again without its signature.
        if let Some(outcome) = stored_outcome_for_retry(rows, &self.actor(), idempotency)? {
            return Ok(outcome.into_result().map(|_| String::new())?);
        }
        let node = &self.edge.node;
        let key = &idempotency.key;
        let rehearsal =
            DecisionDryRun { actor: self.actor(), key: key.clone(), signed_at, wall: node.system.clock.wall() };
        let text = rehearsal.text_to_sign(rows, command)?;
        Ok(text
            .map(|text| text.render_for_signing(node.genesis.create.cluster.cluster, key, signed_at))
            .unwrap_or_default())
    }
}

/// A signed command. One that names no calls does not compile.
trait Signed {
    const CALLS: &[&str];
}

macro_rules! calls {
    ($($command:ident: $package:ident $($request:ident)+;)*) => {$(
        impl Signed for command::$command {
            const CALLS: &[&str] = &[$(wire::$package::$request::PATH),+];
        }
    )*};
}

macro_rules! declared_calls {
    ($($_act:tt $command:ident $package:ident $request:ident $_fields:tt;)*) => {
        calls! { $($command: $package $request;)* }
    };
}
strongroom_declarations::signed_calls!(declared_calls);

// The commands that are `signed by own_text`.
calls! {
    AdoptOrphans: backup AdoptStraysRequest;
    ApproveArchive: archive ApproveArchiveRequest;
    ApproveDisposal: disposal ApproveDisposalRequest;
    ApproveKeys: cluster ApproveKeysRequest;
    ApproveNode: cluster ApproveNodeRequest;
    ApproveRequest: request ApproveRequestRequest;
    ApproveVoter: cluster ApproveVoterRequest;
    ArchiveCase: case ArchiveCaseRequest;
    CloseHolder: holder CloseHolderRequest;
    CloseLost: disposal CloseLostRequest;
    ExecuteRemoval: secret ExecuteRemovalRequest;
    GiveMandate: mandate AppointDeputyRequest DelegateRightRequest;
    InvitePasskey: identity InvitePasskeyRequest;
    OfferPasskey: identity OfferPasskeyRequest;
    OrderCopies: holder ReleaseCopiesRequest EraseCopiesRequest;
    ProposeCorrection: correction ProposeCorrectionRequest;
    ProposeProfile: profile ProposeProfileRequest;
    RegisterPeople: admin RegisterPeopleRequest;
    RegisterPrincipal: admin RegisterPrincipalRequest;
    ReplacePerson: disposal ReplacePersonRequest;
    ResumeDisposal: loss ResumeDisposalRequest;
    RotatePrincipal: admin RotatePrincipalRequest;
    SetConsoles: identity SetConsolesRequest;
    SetTimeAuthority: ledger SetTimeAuthorityRequest;
    StepRemoval: secret ApproveRemovalRequest CloseRemovalRequest;
}

macro_rules! signed_calls {
    ($($_number:tt $name:ident $_module:tt $_rule:tt $_boxed:tt $_act:tt $_about:tt $_answer:tt $_disk:tt [$($signed:tt)?];)*) => {
        const SIGNED_CALLS: &[&[&str]] = &[$($(signed_calls!(@of $name $signed),)?)*];
    };
    (@of $name:ident $_signed:tt) => { command::$name::CALLS };
}
strongroom_declarations::commands!(signed_calls);
