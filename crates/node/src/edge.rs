//! Shared code of the client handlers: identifying the caller and their signature, authorized reads, submitting
//! commands under the caller's key, and answering.

mod signing;

use std::{net::IpAddr, sync::Arc};

use futures::future::BoxFuture;
use prost::Message as _;
use sha2::{Digest, Sha256};
use strongroom_codec::sha::Sha256Stream;
use strongroom_custody::{
    self as custody, Actor,
    base::{
        context::{CheckedSignature, PasskeyAssertion, Signature},
        names,
        step::Stop,
    },
    registers::{
        access::{self, PRINCIPALS, PRINCIPALS_BY_KEY, PrincipalRow},
        assertion::PART_BYTES_MAX,
        login, passkey,
    },
};
use strongroom_engine::{Catalog, Engine, Snapshot};
use strongroom_machine::{
    Answer, Idempotency, confined,
    error::{internal_refusal, refusal_from_stop},
};
use strongroom_net::{
    listen::{PeerIdentity, caller_identity},
    turns::Turns,
};
use strongroom_profile::act::Act;
use strongroom_proto::{
    DECISION_HEADER, LOGIN_HEADER, PASSKEY_HEADER, SOURCE_HEADER, convert, identity::Assertion, rpc::Call, status,
};
use strongroom_types::{
    Cite, CommandDigest, ItemId, KeyHash, Reason, RecordSeq, Refusal, Role, Rule, Sha256Digest, UnixMillis, msg,
    rows::{RowError, Rows},
};
use tonic::{Extensions, Request, Response, Status, metadata::MetadataMap};

use crate::{
    budget::Budget,
    calls::Calls,
    metrics,
    node::Node,
    refusals::{AtEdge, Refusals},
    streams::Streams,
};

pub(crate) use signing::Intercepted;

/// Longest signature of a caller: an ECDSA one over P-384 takes at most 104 bytes.
const SIGNATURE_BYTES_MAX: usize = 256;

/// The node's client-facing side. `handlers` implements every service of the client port for it. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Edge {
    pub(crate) node: Arc<Node>,
    pub(crate) refusals: Arc<Refusals>,
    pub(crate) streams: Arc<Streams>,
    pub(crate) budget: Arc<Budget>,
    pub(crate) calls: Calls,
    pub(crate) previews: Arc<Turns<KeyHash>>,
    pub(crate) rehearsals: Arc<Turns<KeyHash>>,
}

/// A caller, identified by the key from the TLS handshake or by the key of their console login. The rows say which
/// principal has this key, and what they may do.
#[derive(Clone)]
pub(crate) struct Caller {
    pub(crate) edge: Edge,
    pub(crate) key: KeyHash,
    source: IpAddr,
    /// The caller's signature, if the call is a signed decision.
    assent: Option<Signature>,
    /// Identifies a retry of the call; `None` if the call changes nothing.
    idempotency: Option<Idempotency>,
    intercepted: Option<Intercepted>,
}

/// A consistent snapshot of the rows, and the principal who is authorized to read it.
pub(crate) struct ReadContext<'a> {
    pub(crate) rows: &'a dyn Rows,
    pub(crate) principal: PrincipalRow,
    pub(crate) node: &'a Node,
}

impl ReadContext<'_> {
    /// See [`Node::time_for_deadlines`].
    pub(crate) fn now(&self) -> Result<UnixMillis, RowError> {
        self.node.time_for_deadlines(self.rows)
    }
}

type Look<'a> = Box<dyn FnOnce(&ReadContext<'_>) -> Result<(), Stop> + Send + 'a>;

/// The act that authorizes a read, and the item that it concerns.
#[derive(Clone, Copy)]
pub(crate) struct Reading {
    act: Act,
    item: Option<ItemId>,
    /// What a refusal's record names as the call, if that is not the act itself.
    call: Option<&'static str>,
}

impl Reading {
    pub(crate) const fn for_item(act: Act, item: ItemId) -> Self {
        Self { act, item: Some(item), call: None }
    }

    pub(crate) const fn with_call_name(self, call: &'static str) -> Self {
        Self { call: Some(call), ..self }
    }
}

impl From<Act> for Reading {
    fn from(act: Act) -> Self {
        Self { act, item: None, call: None }
    }
}

impl Edge {
    pub(crate) fn new(node: Arc<Node>, refusals: Arc<Refusals>, budget: Arc<Budget>) -> Self {
        Self {
            node,
            refusals,
            streams: Arc::default(),
            budget,
            calls: Calls::default(),
            previews: Arc::new(Turns::new(2)),
            rehearsals: Arc::new(Turns::new(1)),
        }
    }

    fn catalog(&self) -> &Arc<dyn Catalog> {
        self.node.engine.catalog()
    }

    /// Identifies the caller, runs `handler`, and converts its result to a gRPC response.
    pub(crate) async fn handle_call<Q: Call, T, F: Future<Output = Result<T, Stop>>>(
        &self,
        request: Request<Q>,
        handler: impl FnOnce(Caller, Q) -> F,
    ) -> Result<Response<T>, Status> {
        let (mut caller, mut asked) = self.caller_and_request(request).await?;
        caller.idempotency = take_idempotency(&mut asked).map_err(|refusal| report_refusal_as_status(&refusal))?;
        let is_counted = caller.intercepted.is_none();
        handler(caller, asked).await.map(Response::new).map_err(|stop| self.status_with_spelling_hint(stop, is_counted))
    }

    pub(crate) fn status_with_spelling_hint(&self, stop: Stop, is_counted: bool) -> Status {
        if !is_counted {
            return status::from_refusal(&refusal_from_stop(stop));
        }
        match self.catalog().read_here() {
            Ok(rows) => report_refusal_as_status(&names::with_spelling_hint(&*rows, refusal_from_stop(stop))),
            Err(_) => report_stop_as_status(stop),
        }
    }

    /// The caller and the message of a request.
    pub(crate) async fn caller_and_request<Q>(&self, request: Request<Q>) -> Result<(Caller, Q), Status> {
        let (metadata, extensions, asked) = request.into_parts();
        Ok((self.identify_caller(extensions, metadata).await?, asked))
    }

    /// Boxed, so that it is compiled once and not for each call.
    fn identify_caller(&self, extensions: Extensions, metadata: MetadataMap) -> BoxFuture<'_, Result<Caller, Status>> {
        Box::pin(async move {
            let identity = caller_identity(&extensions)?;
            self.admit_caller(&identity).await?;
            let source = self.source_address(&identity, &metadata).map_err(report_stop_as_status)?;
            let sent = |name: &str| metadata.get_bin(name).map(|value| value.to_bytes().unwrap_or_default());
            let key = match sent(LOGIN_HEADER) {
                Some(token) => {
                    self.resolve_login_key(&identity, source, &token).await.map_err(report_stop_as_status)?
                }
                None => self.certificate_key_unless_ended_console(&identity).map_err(report_stop_as_status)?,
            };
            // A malformed signature counts as none: a command that needs one is then refused for it.
            let assent = match sent(PASSKEY_HEADER).and_then(|bytes| Assertion::decode(bytes).ok()) {
                Some(assertion) => self.passkey_signature(assertion).await.map_err(report_stop_as_status)?,
                None => sent(DECISION_HEADER).and_then(|bytes| parse_signature_header(&identity.public_key, &bytes)),
            };
            Ok(Caller {
                edge: self.clone(),
                key,
                source,
                assent,
                idempotency: None,
                intercepted: extensions.get().cloned(),
            })
        })
    }

    /// The address that a call comes from. An authorized console may name its browser's address. Other callers are not
    /// believed, because they could put a false address into the records.
    fn source_address(&self, identity: &PeerIdentity, metadata: &MetadataMap) -> Result<IpAddr, Stop> {
        let named = metadata.get(SOURCE_HEADER).and_then(|value| value.to_str().ok()?.parse::<IpAddr>().ok());
        let is_believed = named.is_some()
            && access::identify_principal(&*self.catalog().read_here()?, &identity.key)
                .is_ok_and(|row| row.roles.contains(&Role::Console));
        let address = match named {
            Some(named) if is_believed => named,
            _ => identity.address.ip(),
        };
        Ok(address.to_canonical())
    }

    /// The key of a caller without a login. A console calls whenever anybody opens a page, so the refusals of a console
    /// that is no longer authorized are counted, not recorded one by one.
    fn certificate_key_unless_ended_console(&self, identity: &PeerIdentity) -> Result<KeyHash, Stop> {
        let rows = self.catalog().read_here()?;
        if let Some(id) = PRINCIPALS_BY_KEY.read(&*rows, &identity.key)?
            && PRINCIPALS.read(&*rows, &id)?.is_some_and(|row| row.roles.contains(&Role::Console))
            && let Err(stop) = access::identify_principal(&*rows, &identity.key)
        {
            self.refusals.count_unauthenticated(identity.address.ip(), "a console that does not count");
            return Err(stop);
        }
        Ok(identity.key)
    }

    /// The key of the login that has this token at this console. Anybody can send a console a cookie, so invalid tokens
    /// are counted, not recorded one by one. The rules check the login again with every request.
    async fn resolve_login_key(&self, console: &PeerIdentity, source: IpAddr, token: &[u8]) -> Result<KeyHash, Stop> {
        let key = login::derive_login_key(&console.key, &Sha256Digest::new(Sha256::digest(token).into()));
        if access::identify_principal(&*self.catalog().read_here()?, &key).is_ok() {
            return Ok(key);
        }
        // The login may be so new that this replica has not applied it.
        match access::identify_principal(&*self.catalog().read().await?, &key) {
            Err(Stop::Refused(_)) => {
                self.refusals.count_unauthenticated(source, "a login that does not count");
                Err(login::ended_refusal().into())
            }
            other => other.map(|_| key),
        }
    }

    /// A passkey's signature. Browsers do not send the public key, so it is looked up; it stays empty for an unknown
    /// passkey.
    async fn passkey_signature(&self, assertion: Assertion) -> Result<Option<Signature>, Stop> {
        let Assertion { signed_unix_ms, credential_id, authenticator_data, client_data, signature } = assertion;
        if authenticator_data.len().max(client_data.len()).max(signature.len()) > PART_BYTES_MAX {
            return Ok(None);
        }
        let known = passkey::find_by_credential(&*self.catalog().read().await?, &credential_id)?;
        let asserted =
            PasskeyAssertion { authenticator: authenticator_data.to_vec().into(), client: client_data.to_vec().into() };
        Ok(Some(Signature {
            public_key: known.map_or_else(|| Vec::new().into(), |row| row.public_key),
            value: signature.to_vec().into(),
            at: UnixMillis(signed_unix_ms),
            passkey: Some(Box::new(asserted)),
        }))
    }

    /// Checks that a caller may make requests at all. A connection may outlive its certificate, so each request is
    /// checked. A caller whose key was never registered is counted and rejected before the request is read: the refusal
    /// of a command is a record, so unknown callers could otherwise fill the ledger.
    pub(crate) async fn admit_caller(&self, identity: &PeerIdentity) -> Result<(), Status> {
        self.refuse_expired_certificate(identity)?;
        self.refuse_until_metadata_checked()?;
        if self.was_key_ever_registered(&identity.key).await.map_err(|refusal| report_refusal_as_status(&refusal))? {
            return Ok(());
        }
        self.refusals.count_unknown_key(identity.address.ip());
        Err(report_refusal_as_status(&access::unknown_key_refusal(&identity.key)))
    }

    /// Whether a key is or was registered to a principal.
    pub(crate) async fn was_key_ever_registered(&self, key: &KeyHash) -> Result<bool, Refusal> {
        let listed = |rows: &Snapshot| PRINCIPALS_BY_KEY.read(&**rows, key).map_err(internal_refusal);
        if listed(&self.catalog().read_here()?)?.is_some() {
            return Ok(true);
        }
        // The registration may be so new that this replica has not applied it.
        Ok(listed(&self.catalog().read().await?)?.is_some())
    }

    fn refuse_expired_certificate(&self, identity: &PeerIdentity) -> Result<(), Status> {
        if identity.certificate_not_after < self.node.clock.time_for_certificates() {
            self.refusals.count_unauthenticated(identity.address.ip(), "the certificate has ended");
            return Err(report_refusal_as_status(&Refusal::new(
                Reason::Unauthenticated,
                Cite::NONE,
                msg!("caller-certificate-expired", time = identity.certificate_not_after),
                msg!("hint-renew-certificate-reconnect"),
            )));
        }
        Ok(())
    }

    fn refuse_until_metadata_checked(&self) -> Result<(), Status> {
        if self.node.settled.is_rollback_ruled_out() {
            return Ok(());
        }
        Err(report_refusal_as_status(&Refusal::new(
            Reason::NoLeader,
            Rule::C3,
            msg!("node-metadata-check-pending"),
            msg!("hint-retry-or-another-node"),
        )))
    }
}

impl Caller {
    pub(crate) const fn actor(&self) -> Actor {
        Actor::Client(self.key)
    }

    pub(crate) fn engine(&self) -> &Engine {
        &self.edge.node.engine
    }

    /// Runs `look` on a snapshot of the rows, if the caller's role allows `reading`. A refusal by the rules is
    /// recorded.
    pub(crate) async fn read_authorized<A: Send, T: Send>(
        &self,
        reading: impl Into<Reading>,
        asked: A,
        look: impl FnOnce(&ReadContext<'_>, A) -> Result<T, Stop> + Send,
    ) -> Result<T, Stop> {
        let mut seen = None;
        let keep = |context: &ReadContext<'_>| look(context, asked).map(|found| seen = Some(found));
        self.read_authorized_boxed(reading.into(), Box::new(keep)).await?;
        Ok(seen.expect("a look that was not refused has seen"))
    }

    /// Not generic: tokio compiles two kinds of task for each closure that `block_in_place` is given.
    fn read_authorized_boxed<'a>(&'a self, reading: Reading, look: Look<'a>) -> BoxFuture<'a, Result<(), Stop>> {
        Box::pin(async move {
            // The block drops the snapshot before the wait to queue a refusal's record.
            let looked = {
                let rows = self.rows_without_access_check().await?;
                // A search may scan thousands of rows. `block_in_place` moves Raft's tasks to another thread meanwhile.
                tokio::task::block_in_place(|| {
                    let principal = access::authorize(&*rows, &self.key, reading.act)?;
                    look(&ReadContext { rows: &*rows, principal, node: &self.edge.node })
                })
            };
            match looked {
                Ok(()) => Ok(()),
                Err(stop) => Err(self.record_refusal(reading, refusal_from_stop(stop)).await),
            }
        })
    }

    /// Queues a record for a refusal that a handler decided rather than `apply`.
    pub(crate) async fn record_refusal(&self, reading: impl Into<Reading>, refusal: Refusal) -> Stop {
        let Reading { act, item, call } = reading.into();
        let at = AtEdge { key: self.key, source: self.source, act, call: call.unwrap_or_else(|| act.name()), item };
        self.edge.refusals.queue_for_ledger(at, &refusal).await;
        refusal.into()
    }

    /// Commits a command on the caller's behalf. `apply` records a refusal itself.
    pub(crate) fn submit_command(
        &self,
        command: impl Into<custody::Command>,
    ) -> BoxFuture<'_, Result<custody::Answer, Stop>> {
        self.submit_command_boxed(command.into())
    }

    /// Boxed, so that it is compiled once and not for each command.
    fn submit_command_boxed(&self, command: custody::Command) -> BoxFuture<'_, Result<custody::Answer, Stop>> {
        Box::pin(async move {
            let idempotency = Idempotency { assent: self.assent.clone(), ..self.idempotency()? };
            self.stop_if_only_text_requested(&command)?;
            let signed = self.assent.as_ref().filter(|signature| signature.passkey.is_none()).map(|_| command.clone());
            match (self.edge.catalog().submit(self.actor(), command.into(), Some(idempotency)).await, signed) {
                (Ok(Answer::Custody(given)), _) => Ok(given),
                (Ok(other), _) => Err(unexpected_answer_error(&other)),
                (Err(refusal), Some(command)) => Err(self.add_expected_text_hint(&command, refusal).await.into()),
                (Err(refusal), None) => Err(refusal.into()),
            }
        })
    }

    /// Commits a command that answers with its record, and returns the record's position.
    pub(crate) async fn commit_for_record_seq(&self, command: impl Into<custody::Command>) -> Result<u64, Stop> {
        match self.submit_command(command).await? {
            custody::Answer::Recorded(seq) => Ok(seq.0),
            other => Err(unexpected_answer_error(&other)),
        }
    }

    /// Sets the public key of the caller's signature, for a key that is not registered yet.
    pub(crate) fn with_signer_public_key(mut self, public_key: &[u8]) -> Self {
        if let Some(signature) = &mut self.assent {
            signature.public_key = public_key.to_vec().into();
        }
        self
    }

    /// Like [`commit_for_record_seq`](Self::commit_for_record_seq), for a command that a console forwards for somebody who is not logged in. The
    /// command gets a local dry run first, and a refusal is only counted: otherwise anybody who reaches a console could
    /// fill the ledger.
    pub(crate) async fn commit_without_login(mut self, command: custody::Command) -> Result<u64, Stop> {
        self.stop_if_only_text_requested(&command)?;
        // All anonymous users call as the console, and a retry is answered without checking its signature. So the
        // request digest includes the signature: somebody who has only seen the page cannot get the signer's answer.
        let mut idempotency = self.idempotency()?;
        let signature = self.assent.as_ref().map(|signature| signature.value.as_slice()).unwrap_or_default();
        let digest = Sha256::new().chain_update(idempotency.request.as_bytes()).chain_update(signature);
        idempotency.request = CommandDigest::new(digest.finalize().into());
        self.idempotency = Some(idempotency.clone());
        let tried = self.read_authorized(command.act(), (), |look, ()| {
            if let Some(outcome) =
                strongroom_machine::machine::stored_outcome_for_retry(look.rows, &self.actor(), &idempotency)?
            {
                return Ok(outcome.into_result().err());
            }
            let signed = self.assent.clone().map(|signature| CheckedSignature { key: idempotency.key, signature });
            let wall = look.node.system.clock.wall();
            let context = custody::CommandContext { actor: self.actor(), wall, next_seq: RecordSeq(0), signed };
            Ok(confined::dry_run(look.rows, |rows| Ok(custody::apply(rows, &context, &command)?.outcome.err()))?)
        });
        if let Some(refusal) = tried.await? {
            return Err(self.count_refusal_without_login(command.act(), refusal));
        }
        self.commit_for_record_seq(command).await
    }

    /// Counts the refusal of somebody who is not logged in.
    pub(crate) fn count_refusal_without_login(&self, act: Act, refusal: Refusal) -> Stop {
        let fault =
            if act == Act::LoginSso { "a sign-on that does not count" } else { "a passkey that does not count" };
        self.edge.refusals.count_unauthenticated(self.source, fault);
        refusal.into()
    }

    /// The key and digest that identify a retry of this call.
    pub(crate) fn idempotency(&self) -> Result<Idempotency, Stop> {
        let given =
            self.idempotency.clone().ok_or_else(|| unexpected_answer_error(&"a command without an idempotency key"))?;
        Ok(Idempotency { source: Some(self.source.to_string()), ..given })
    }

    /// The same for a part of a call that has its own idempotency key, which `part` must not hold any more.
    pub(crate) fn idempotency_of_part(&self, key: &str, part: &impl Call) -> Result<Idempotency, Refusal> {
        Ok(Idempotency { source: Some(self.source.to_string()), ..parse_idempotency(key, request_digest(part))? })
    }

    /// Advances to the next command of a call that submits several. Each command's idempotency key is derived from the
    /// call's, so a retry of the call retries them all.
    pub(crate) fn advance_idempotency_key(&mut self) {
        self.idempotency = self.idempotency.take().map(next_idempotency);
    }

    /// Rows for the details of an answer. They are read without a check of the caller's rights.
    pub(crate) async fn rows_without_access_check(&self) -> Result<Snapshot, Refusal> {
        self.edge.catalog().read().await
    }

    /// The rows of this replica, which may be slightly stale.
    pub(crate) fn local_rows(&self) -> Result<Snapshot, Refusal> {
        self.edge.catalog().read_here()
    }
}

/// A caller's signature: eight bytes of the signer's time, then the signature (`DECISION_HEADER`).
fn parse_signature_header(public_key: &[u8], bytes: &[u8]) -> Option<Signature> {
    let (at, value) = bytes.split_first_chunk()?;
    (value.len() <= SIGNATURE_BYTES_MAX).then(|| Signature {
        public_key: public_key.to_vec().into(),
        value: value.to_vec().into(),
        at: UnixMillis(i64::from_be_bytes(*at)),
        passkey: None,
    })
}

/// Converts a `Stop` to the gRPC status for the caller.
pub(crate) fn report_stop_as_status(stop: Stop) -> Status {
    report_refusal_as_status(&refusal_from_stop(stop))
}

/// Converts a refusal to a gRPC status, counts it, and logs internal faults.
pub(crate) fn report_refusal_as_status(refusal: &Refusal) -> Status {
    metrics::count_refusal(refusal.reason);
    if refusal.reason.kind() == strongroom_types::ErrorKind::WeAreBroken {
        tracing::error!(error = %refusal, reason = %refusal.reason, "a call failed by a fault of ours");
    }
    status::from_refusal(refusal)
}

/// An internal error: a command's answer has the wrong type.
pub(crate) fn unexpected_answer_error(found: &impl std::fmt::Debug) -> Stop {
    Refusal::new(
        Reason::Internal,
        Cite::NONE,
        msg!("command-outcome-unexpected", outcome = format!("{found:?}")),
        msg!("hint-operator-must-investigate"),
    )
    .into()
}

/// The key and digest that identify a retry of a call; `None` if the call changes nothing. Removes the key from
/// `asked`.
pub(crate) fn take_idempotency<Q: Call>(asked: &mut Q) -> Result<Option<Idempotency>, Refusal> {
    let key = asked.idempotency_key().map(std::mem::take);
    key.map(|key| parse_idempotency(&key, request_digest(asked))).transpose()
}

fn parse_idempotency(key: &str, request: CommandDigest) -> Result<Idempotency, Refusal> {
    if key.is_empty() {
        return Err(Refusal::new(
            Reason::FieldMissing,
            Cite::NONE,
            msg!("idempotency-key-empty"),
            msg!("hint-generate-idempotency-key"),
        ));
    }
    Ok(Idempotency { key: convert::parse_text("idempotency_key", key)?, request, assent: None, source: None })
}

fn next_idempotency(before: Idempotency) -> Idempotency {
    let key = CommandDigest::new(Sha256::digest(before.key.as_str()).into()).to_string();
    Idempotency { key: key.parse().expect("a digest is a name"), ..before }
}

/// Digest of a call's name and its request, without the idempotency key. The request's maps are ordered, so that a
/// retry encodes to the same bytes and is not refused as a reuse of the key.
fn request_digest<Q: Call>(request: &Q) -> CommandDigest {
    encoded_request_digest(Q::PATH, &request.encode_to_vec())
}

fn encoded_request_digest(path: &str, request: &[u8]) -> CommandDigest {
    let name = path.rsplit('/').next().unwrap_or(path);
    // The faster SHA-256, because a request can hold a whole photo.
    let mut hash = Sha256Stream::new();
    hash.update(&(name.len() as u64).to_be_bytes());
    hash.update(name.as_bytes());
    hash.update(request);
    CommandDigest::new(*hash.finish().as_bytes())
}

#[cfg(test)]
mod tests {
    use strongroom_proto::request::{RevokeRequestRequest, SubmitRequestRequest, WithdrawRequestRequest};

    use super::*;

    #[test]
    fn the_digest_of_a_request_does_not_depend_on_the_order_of_its_maps() {
        let request = |names: &[&str]| SubmitRequestRequest {
            fields: names.iter().map(|name| ((*name).to_owned(), "x".to_owned())).collect(),
            ..SubmitRequestRequest::default()
        };
        let forward = request_digest(&request(&["a", "b", "c", "d", "e"]));
        assert_eq!(request_digest(&request(&["e", "d", "c", "b", "a"])), forward);
        assert_ne!(request_digest(&request(&["a", "b", "c", "d"])), forward);
    }

    /// The digest is stored, and a retry after an upgrade of the node must still match it.
    #[test]
    fn the_digest_of_a_request_covers_its_calls_name_and_stays_as_it_is() {
        let [request_id, reason] = ["REQ-1", "why"].map(str::to_owned);
        let withdraw = WithdrawRequestRequest { request_id, reason, idempotency_key: String::new() };
        let WithdrawRequestRequest { request_id, reason, idempotency_key } = withdraw.clone();
        let expected = "99ccaf2580283d3f940bc25d4ee17238114fd0beee7bd9c38eac39f77ea44e71";
        assert_eq!(request_digest(&withdraw).to_string(), expected);
        assert_ne!(request_digest(&RevokeRequestRequest { request_id, reason, idempotency_key }).to_string(), expected);
    }

    #[test]
    fn an_empty_idempotency_key_is_refused() {
        let refusal = parse_idempotency("", CommandDigest::new([0; 32])).expect_err("refused");
        assert_eq!(refusal.reason, Reason::FieldMissing);
        assert!(parse_idempotency("k1", CommandDigest::new([0; 32])).is_ok());
    }
}
