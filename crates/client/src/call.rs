//! Makes one call: chooses the node, sets deadlines, and tries again.

mod attempts;
mod handshake;

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use strongroom_net::channel::Channels;
use strongroom_net::tls::{self, CertificateFiles, TlsTime, TrustedAuthority};
use strongroom_net::tuning::NetTuning;
use strongroom_proto::cluster::{ShowStatusRequest, ShowStatusResponse};
use strongroom_proto::gap::AnswerGaps;
use strongroom_proto::rpc::{self, Call, Paged};
use strongroom_proto::{
    DECISION_HEADER, GATEWAYS_HEADER, LOGIN_HEADER, NODES_HEADER, SOURCE_HEADER, TRIAL_HEADER, convert, status,
};
use strongroom_types::{ClusterId, DecisionText, IdempotencyKey, Message, Refusal, UnixMillis, limits, msg};
use tokio::time::Instant;
use tonic::metadata::{Binary, MetadataMap, MetadataValue};
use tonic::transport::Channel;
use tonic::{Request, Response, Status};

use crate::broken;
use crate::context::Context;
use crate::ended_sessions::EndedSessions;
use crate::error::ClientError;
use crate::idempotency::new_idempotency_key;
use crate::login_token::LoginToken;
use crate::nodes::Nodes;
use crate::signed_call::SignedCall;
pub(crate) use attempts::{Attempts, PAUSE_LONGEST};
use attempts::{PUT_OFF_HOLDS, Verdict};

#[derive(Clone)]
pub struct ClientSettings {
    /// One attempt may take this long, besides what a slow link needs for a small original.
    pub call_deadline: Duration,
    /// Attempts go on for this long, besides the same.
    pub patience: Duration,
    /// HTTP/2 settings.
    pub tuning: NetTuning,
    /// The clock for checking certificates.
    pub time: TlsTime,
    /// Set where a cluster answers that it is only a trial.
    pub met_trial: Arc<AtomicBool>,
    /// Set where a call was made that changes something.
    pub changed: Arc<AtomicBool>,
    /// Set where a call that changes something has succeeded.
    pub has_succeeded: Arc<AtomicBool>,
    /// Is shown what is about to be signed, and may refuse it.
    pub confirm: Option<ConfirmSigning>,
    /// Shows a warning about the context. Without it, the warning is logged.
    pub warn: Option<Arc<dyn Fn(Message) + Send + Sync>>,
    /// Tells a person who waits that no node answers.
    pub tell_of_wait: Option<Arc<dyn Fn(Message) + Send + Sync>>,
    /// Where the cluster's nodes are remembered for the next command or start.
    pub state_folder: Option<PathBuf>,
}

/// Shows somebody the text that they sign, and takes their word for it.
pub type ConfirmSigning = Arc<dyn Fn(&str) -> Result<(), Refusal> + Send + Sync>;

impl Default for ClientSettings {
    fn default() -> Self {
        Self {
            call_deadline: Duration::from_secs(15),
            patience: Duration::from_secs(30),
            tuning: NetTuning::CLIENTS,
            time: TlsTime::system(),
            met_trial: Arc::default(),
            changed: Arc::default(),
            has_succeeded: Arc::default(),
            confirm: None,
            warn: None,
            tell_of_wait: None,
            state_folder: None,
        }
    }
}

impl ClientSettings {
    /// For a command, which shares what it knows of the nodes with the commands before and after it.
    #[must_use]
    pub fn for_command() -> Self {
        let named = std::env::var_os("STRONGROOM_STATE").map(PathBuf::from);
        Self {
            state_folder: named.or_else(|| crate::UploadStateFolder::default_folder(|name| std::env::var_os(name))),
            ..Self::default()
        }
    }
}

/// One attempt at a node.
type Sending<'a, A> = dyn Fn(Endpoint) -> BoxFuture<'a, Result<Response<A>, Status>> + Send + Sync + 'a;

/// Rows that one call of a list asks for.
const PAGE_ROWS: usize = 100;

/// The metadata entry that carries the signature of a decision: name and value.
type Signature = (&'static str, MetadataValue<Binary>);

/// A client of one cluster, with one identity. Cheap to clone; clones share connections.
#[derive(Clone)]
pub struct Client {
    inner: Arc<Inner>,
    /// No call goes on for longer than this.
    patience_max: Duration,
    /// The login of the person for whom a console calls.
    login: Option<LoginToken>,
    /// The address of that person's browser.
    source: Option<IpAddr>,
    route: Route,
    /// Whether nodes of earlier releases get calls too.
    takes_any_release: bool,
    gaps: AnswerGaps,
}

/// Where a client's calls go.
#[derive(Clone)]
enum Route {
    /// To the node that all clones use.
    Shared,
    /// To the node that one upload stays with until it fails.
    Own(Arc<Mutex<String>>),
    /// To this node alone, where it matters which node answers.
    Only(String),
}

struct Inner {
    cluster: ClusterId,
    server_name: Option<String>,
    nodes: Mutex<Nodes>,
    /// The addresses at which a node has named this release or a later one.
    current_nodes: Mutex<BTreeSet<String>>,
    ended_sessions: EndedSessions,
    channels: Channels,
    /// Connections of their own for the streams of uploads: small calls do not wait behind footage.
    upload_channels: Channels,
    certificate: Arc<CertificateFiles>,
    settings: ClientSettings,
}

impl Client {
    /// A client of the context's cluster as `identity`, or as the context's default one. Connects when first used.
    pub fn connect(context: &Context, identity: Option<&str>) -> Result<Self, ClientError> {
        Self::connect_with(context, identity, ClientSettings::default())
    }

    /// Like [`connect`](Self::connect), with settings.
    pub fn connect_with(
        context: &Context,
        identity: Option<&str>,
        settings: ClientSettings,
    ) -> Result<Self, ClientError> {
        let (_, files) = context.identity(identity)?;
        let certificate = CertificateFiles::open(&files.certificate, &files.key)?;
        let authority = TrustedAuthority::from_file(&context.authority)?;
        let tls = tls::client_config(Arc::clone(&certificate), &authority, settings.time.clone())?;
        let nodes = Nodes::new(context, settings.state_folder.as_deref(), settings.time.now());
        let client = Self {
            inner: Arc::new(Inner {
                cluster: context.cluster,
                server_name: context.server_name.clone(),
                nodes: Mutex::new(nodes),
                current_nodes: Mutex::default(),
                ended_sessions: EndedSessions::default(),
                channels: Channels::new(Arc::clone(&tls), settings.tuning.with_room_for_unread_streams()),
                upload_channels: Channels::new(tls, settings.tuning),
                certificate,
                settings,
            }),
            patience_max: Duration::MAX,
            login: None,
            source: None,
            route: Route::Shared,
            takes_any_release: false,
            gaps: AnswerGaps::default(),
        };
        for address in &context.endpoints {
            client.channel(&client.inner.channels, address)?;
        }
        Ok(client)
    }

    pub(crate) fn ended_sessions(&self) -> &EndedSessions {
        &self.inner.ended_sessions
    }

    /// The cluster as the context names it.
    #[must_use]
    pub fn cluster(&self) -> ClusterId {
        self.inner.cluster
    }

    /// Whether the cluster has answered that it is only a trial.
    #[must_use]
    pub fn is_known_trial_cluster(&self) -> bool {
        self.inner.settings.met_trial.load(Ordering::Relaxed)
    }

    /// This client's certificate and key; a long-lived one reloads or watches them.
    #[must_use]
    pub fn certificate(&self) -> &Arc<CertificateFiles> {
        &self.inner.certificate
    }

    /// This client for a call that is part of a longer wait, and ends with it.
    pub(crate) fn with_deadline(&self, attempts: &Attempts) -> Self {
        Self { patience_max: attempts.patience_left(), ..self.clone() }
    }

    /// This console's client, calling for the person who logged in with `token`. It shares the connections.
    #[must_use]
    pub fn for_login(&self, token: &LoginToken) -> Self {
        Self { login: Some(token.clone()), ..self.clone() }
    }

    /// This console's client, calling for a browser at this address.
    #[must_use]
    pub fn for_browser(&self, source: IpAddr) -> Self {
        Self { source: Some(source), ..self.clone() }
    }

    /// A client that tries for at most `patience`.
    #[must_use]
    pub fn with_patience(&self, patience: Duration) -> Self {
        Self { patience_max: patience, ..self.clone() }
    }

    /// For each known node a client that asks no other, and tries for `patience`. The node that answered last is first.
    #[must_use]
    pub fn per_node_clients(&self, patience: Duration) -> Vec<Self> {
        let addresses = self.lock_nodes().present_addresses(self.now());
        addresses.iter().map(|address| self.pinned_to_node(address, patience)).collect()
    }

    /// A client that asks only the node at this address, and tries for at most `patience`.
    #[must_use]
    pub fn pinned_to_node(&self, address: &str, patience: Duration) -> Self {
        Self { route: Route::Only(address.to_owned()), patience_max: patience, ..self.clone() }
    }

    /// This client, noting in `gaps` what its answers may lack during an upgrade.
    #[must_use]
    pub fn with_incomplete_answer_log(&self, gaps: AnswerGaps) -> Self {
        Self { gaps, ..self.clone() }
    }

    #[must_use]
    pub const fn incomplete_answer_log(&self) -> &AnswerGaps {
        &self.gaps
    }

    /// The address of the node that is asked next.
    #[must_use]
    pub fn next_node_address(&self) -> String {
        match &self.route {
            Route::Shared => self.lock_nodes().current().to_owned(),
            Route::Own(address) => address.lock().unwrap_or_else(PoisonError::into_inner).clone(),
            Route::Only(address) => address.clone(),
        }
    }

    /// This client for one upload, which stays with the node whose turn it is.
    pub(crate) async fn for_upload(&self) -> Self {
        if matches!(self.route, Route::Only(_)) {
            return self.clone();
        }
        if self.lock_nodes().needs_answer_before_upload() {
            // Every answer names the nodes. Without one, the upload goes where other calls go.
            let _ = Self { patience_max: Duration::ZERO, ..self.clone() }.fetch_node_release().await;
        }
        let next = self.lock_nodes().pick_upload_address(self.now());
        next.map_or_else(
            || self.clone(),
            |address| Self { route: Route::Own(Arc::new(address.into())), ..self.clone() },
        )
    }

    fn lock_current_nodes(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.inner.current_nodes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lock_nodes(&self) -> MutexGuard<'_, Nodes> {
        self.inner.nodes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A message as it is sent: with the login where there is one.
    pub(crate) fn wrap_with_login<T>(&self, message: T) -> Request<T> {
        let mut request = Request::new(message);
        if let Some(token) = &self.login {
            let mut value = MetadataValue::from_bytes(token.as_bytes());
            value.set_sensitive(true);
            request.metadata_mut().insert_bin(LOGIN_HEADER, value);
        }
        if let Some(source) = self.source.and_then(|source| source.to_string().parse().ok()) {
            request.metadata_mut().insert(SOURCE_HEADER, source);
        }
        request
    }

    /// The node to ask now.
    pub(crate) fn current_endpoint(&self) -> Result<Endpoint, ClientError> {
        let address = self.next_node_address();
        let channel = self.channel(&self.inner.channels, &address)?;
        Ok(Endpoint { address, channel })
    }

    /// Turns to the next node, unless another call has already turned away from this one.
    fn advance_past_endpoint(&self, endpoint: &Endpoint, attempts: &mut Attempts) {
        let next = self.lock_nodes().next_address(&endpoint.address, &mut attempts.tried, self.now());
        if self.next_node_address() == endpoint.address {
            self.turn_to(&next);
        }
    }

    /// Asks the node at this address next, if it is one of the cluster's.
    pub(crate) fn prefer_node(&self, address: &str) {
        let present = self.lock_nodes().present_addresses(self.now());
        if present.iter().any(|known| known == address) {
            self.turn_to(address);
        }
    }

    fn turn_to(&self, address: &str) {
        match &self.route {
            Route::Shared => self.lock_nodes().turn_to(address),
            Route::Own(own) => address.clone_into(&mut own.lock().unwrap_or_else(PoisonError::into_inner)),
            Route::Only(_) => {}
        }
    }

    #[must_use]
    pub fn now(&self) -> UnixMillis {
        self.inner.settings.time.now()
    }

    /// The connection for the streams of uploads to a node.
    pub(crate) fn upload_channel(&self, endpoint: &Endpoint) -> Result<Channel, ClientError> {
        self.channel(&self.inner.upload_channels, &endpoint.address)
    }

    fn channel(&self, channels: &Channels, address: &str) -> Result<Channel, ClientError> {
        // A node's certificate carries the host by which the cluster names it.
        let is_configured = self.lock_nodes().is_configured(address);
        Ok(match &self.inner.server_name {
            Some(name) if is_configured => channels.channel_with_server_name(address, name)?,
            Some(_) | None => channels.channel_to_address(address)?,
        })
    }

    /// Asks until there is an answer, a final refusal, or patience ends. It is sent again as it is: what changes something does so
    /// once. Its idempotency key is drawn here, unless the request brings one.
    pub async fn ask<Q: Call>(&self, mut request: Q) -> Result<Q::Answer, ClientError> {
        if ensure_idempotency_key(&mut request).is_some() {
            self.call_mutating(request, None).await
        } else {
            self.call(request, None).await
        }
    }

    /// Like [`ask`](Self::ask), for a request that the person who decides must sign.
    pub async fn sign_and_ask<Q: SignedCall>(&self, request: Q) -> Result<Q::Answer, ClientError> {
        let assent = request.assent().map_err(ClientError::Refused)?;
        self.sign_text_and_ask(&assent, request).await
    }

    /// Like [`sign_and_ask`](Self::sign_and_ask), for what cannot be said from the request alone.
    pub async fn sign_text_and_ask<Q: Call>(
        &self,
        assent: &DecisionText,
        mut request: Q,
    ) -> Result<Q::Answer, ClientError> {
        let key = ensure_idempotency_key(&mut request).expect("what is decided changes something");
        let signature =
            self.confirm_and_sign(assent, &convert::parse_text("idempotency_key", key).map_err(ClientError::Refused)?)?;
        self.call_mutating(request, Some(signature)).await
    }

    pub(crate) async fn call_mutating<Q: Call>(
        &self,
        request: Q,
        signature: Option<Signature>,
    ) -> Result<Q::Answer, ClientError> {
        self.inner.settings.changed.store(true, Ordering::Relaxed);
        self.call(request, signature)
            .await
            .inspect(|_| self.inner.settings.has_succeeded.store(true, Ordering::Relaxed))
    }

    /// The first `limit` rows of a list, page after page.
    pub async fn list<Q: Paged>(&self, mut request: Q, limit: usize) -> Result<FirstRows<Q::Row>, ClientError> {
        let mut rows = Vec::new();
        let mut token = Bytes::new();
        loop {
            let size = limit.saturating_sub(rows.len()).min(PAGE_ROWS);
            request.turn_to(u32::try_from(size).unwrap_or(u32::MAX), token);
            let (page, next) = Q::rows(self.ask(request.clone()).await?);
            rows.extend(page);
            token = next;
            if token.is_empty() || rows.len() >= limit {
                break;
            }
        }
        let is_cut = !token.is_empty() || rows.len() > limit;
        rows.truncate(limit);
        Ok(FirstRows { rows, is_cut })
    }

    /// The machines as the node that answers sees them. Fails if it belongs to another cluster than the context names.
    pub async fn show_status(&self) -> Result<ShowStatusResponse, ClientError> {
        let status = self.ask(ShowStatusRequest {}).await?;
        if status.cluster_id.as_ref() != self.cluster().as_bytes() {
            return Err(ClientError::protocol(msg!("node-cluster-differs-from-context")));
        }
        Ok(status)
    }

    pub(crate) async fn call<Q: Call>(
        &self,
        request: Q,
        signature: Option<Signature>,
    ) -> Result<Q::Answer, ClientError> {
        let answer = self.call_encoded(Q::PATH, request.encode_to_vec().into(), signature.as_ref()).await?;
        rpc::decode(answer).map_err(|status| ClientError::Refused(status::to_refusal(&status)))
    }

    async fn call_encoded(
        &self,
        path: &'static str,
        request: Bytes,
        signature: Option<&Signature>,
    ) -> Result<Bytes, ClientError> {
        let sending = Duration::from_secs(request.len() as u64 / limits::CALL_BYTES_PER_SECOND_MIN);
        let deadline = self.inner.settings.call_deadline + sending;
        let request = &request;
        let send = move |to: Endpoint| {
            async move {
                self.require_current_release(&to).await?;
                let mut message = self.wrap_with_login(request.clone());
                message.set_timeout(deadline);
                if let Some((name, signature)) = signature {
                    message.metadata_mut().insert_bin(*name, signature.clone());
                }
                let answer = rpc::call_unary_encoded(to.channel.clone(), path, message).await?;
                self.check_release_of_answer(&to, answer)
            }
            .boxed()
        };
        self.send_with_retries(sending, &send).await
    }

    fn confirm_and_sign(&self, assent: &DecisionText, key: &IdempotencyKey) -> Result<Signature, ClientError> {
        let time = self.inner.settings.time.now();
        let text = assent.render_for_signing(self.inner.cluster, key, time);
        if let Some(confirm) = &self.inner.settings.confirm {
            confirm(&text).map_err(ClientError::Refused)?;
        }
        let signature = self.inner.certificate.sign(text.as_bytes())?;
        Ok((DECISION_HEADER, MetadataValue::from_bytes(&[&time.0.to_be_bytes(), &signature[..]].concat())))
    }

    async fn send_with_retries<A>(&self, sending: Duration, send: &Sending<'_, A>) -> Result<A, ClientError> {
        let patience = (self.inner.settings.patience + sending).min(self.patience_max);
        let node_count = self.lock_nodes().ranked_addresses(self.now()).len();
        let mut attempts = Attempts::new(patience, node_count);
        let longest = self.inner.settings.call_deadline + sending;
        let mut said: Option<(String, Status)> = None;
        loop {
            let endpoint = self.current_endpoint()?;
            let deadline = longest.min(attempts.attempt_time_left());
            let said_before = said.take().filter(|(by, _)| deadline < longest && *by == endpoint.address);
            let status = match tokio::time::timeout(deadline, send(endpoint.clone())).await {
                Ok(Ok(response)) => {
                    self.learn_from_headers(response.metadata());
                    self.learn_nodes_from_answer(&endpoint, response.metadata());
                    return Ok(response.into_inner());
                }
                Ok(Err(status)) => {
                    self.learn_from_headers(status.metadata());
                    status
                }
                // An attempt that the end of patience breaks off says less than that node's answer before it.
                Err(_) => said_before.map_or_else(
                    || broken::timeout_status(msg!("call-unanswered-within", deadline = format!("{deadline:.0?}"))),
                    |(_, said)| said,
                ),
            };
            said = Some((endpoint.address.clone(), status.clone()));
            self.prepare_retry_or_fail(&mut attempts, &endpoint, &status).await?;
        }
    }

    fn learn_from_headers(&self, headers: &MetadataMap) {
        self.gaps.add_from_headers(headers);
        if headers.contains_key(TRIAL_HEADER) {
            self.inner.settings.met_trial.store(true, Ordering::Relaxed);
        }
    }

    fn learn_nodes_from_answer(&self, endpoint: &Endpoint, headers: &MetadataMap) {
        let lists = header_text(headers, NODES_HEADER).zip(header_text(headers, GATEWAYS_HEADER));
        let warning = self.lock_nodes().note_answer(&endpoint.address, lists, self.now());
        match (warning, &self.inner.settings.warn) {
            (Some(warning), Some(warn)) => warn(warning),
            (Some(warning), None) => tracing::warn!("{}", warning.render_english()),
            (None, _) => {}
        }
    }

    /// Waits as long as makes sense before the next attempt, at the next node. Fails if a retry is useless or patience
    /// has ended.
    pub(crate) async fn prepare_retry_or_fail(
        &self,
        attempts: &mut Attempts,
        endpoint: &Endpoint,
        status: &Status,
    ) -> Result<(), ClientError> {
        let verdict = Verdict::from_status(status);
        tracing::debug!(endpoint = %endpoint.address, code = ?status.code(), error = status.message(), "call failed");
        if let Some(serving) = header_text(status.metadata(), NODES_HEADER) {
            self.lock_nodes().note_refusal(serving);
        }
        let is_configured = self.lock_nodes().is_configured(&endpoint.address);
        match verdict {
            Verdict::Final => return Err(ClientError::Refused(status::to_refusal(status))),
            // A learned address may be another machine's by now, and must not end a wait for the cluster.
            Verdict::NotTrusted(_) if !is_configured => self.lock_nodes().note_silence(&endpoint.address, self.now()),
            // A node with a bad certificate does not stop the call: the others are tried first. If its turn comes
            // again, its certificate is the error to report.
            Verdict::NotTrusted(detail) if !attempts.distrusted.insert(endpoint.address.clone()) => {
                let detail = self.own_certificate_fault().unwrap_or(detail);
                return Err(ClientError::NotTrusted { endpoint: endpoint.address.clone(), detail });
            }
            // One node may have missed the upgrade. So the others are tried first, and one that asks for patience gets it.
            Verdict::EarlierRelease(release) => {
                self.lock_current_nodes().remove(&endpoint.address);
                if !attempts.distrusted.insert(endpoint.address.clone()) && attempts.put_off.is_none() {
                    return Err(ClientError::earlier_release(&endpoint.address, release));
                }
            }
            Verdict::Elsewhere => {
                self.lock_current_nodes().remove(&endpoint.address);
                self.lock_nodes().note_silence(&endpoint.address, self.now());
            }
            Verdict::Later => attempts.put_off = Some((Instant::now(), status.clone())),
            Verdict::NotTrusted(_) => {}
        }
        self.advance_past_endpoint(endpoint, attempts);
        if let Some(tell) = &self.inner.settings.tell_of_wait
            && verdict == Verdict::Elsewhere
            && attempts.take_long_wait_notice()
        {
            tell(msg!(
                "cluster-still-trying",
                endpoint = endpoint.address,
                seconds = attempts.patience_left().as_secs()
            ));
        }
        if attempts.pause_before_retry(verdict != Verdict::Later).await {
            return Ok(());
        }
        // A running node's answer explains more than another node's silence.
        if let Some((_, said)) = attempts.put_off.as_ref().filter(|(at, _)| at.elapsed() < PUT_OFF_HOLDS) {
            return Err(ClientError::Refused(status::to_refusal(said)));
        }
        // In TLS 1.3 a node refuses a client's certificate after the handshake, which looks like a broken connection.
        let verdict = match (verdict, self.own_certificate_fault()) {
            (Verdict::Elsewhere | Verdict::NotTrusted(_), Some(detail)) => Verdict::NotTrusted(detail),
            (verdict, _) => verdict,
        };
        Err(match verdict {
            Verdict::Elsewhere => ClientError::Unreachable {
                endpoint: endpoint.address.clone(),
                waited: attempts.waited(),
                detail: status::to_refusal(status).message,
            },
            Verdict::NotTrusted(detail) => ClientError::NotTrusted { endpoint: endpoint.address.clone(), detail },
            Verdict::EarlierRelease(release) => ClientError::earlier_release(&endpoint.address, release),
            Verdict::Later | Verdict::Final => ClientError::Refused(status::to_refusal(status)),
        })
    }

    fn own_certificate_fault(&self) -> Option<Message> {
        let facts = self.certificate().certificate_facts();
        let now = self.now();
        let subject = facts.subject;
        let from = facts.not_before;
        let until = facts.not_after;
        (!(from..=until).contains(&now))
            .then(|| strongroom_types::msg!("own-certificate-not-valid-now", subject, from, until, now))
    }
}

impl std::fmt::Debug for Client {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Client")
            .field("cluster", &self.inner.cluster)
            .field("next_node", &self.next_node_address())
            .finish_non_exhaustive()
    }
}

/// The first rows of a list.
#[derive(Clone, Debug)]
pub struct FirstRows<T> {
    /// The rows, in the cluster's order.
    pub rows: Vec<T>,
    /// Whether there may be more than was asked for.
    pub is_cut: bool,
}

/// A node to call.
#[derive(Clone)]
pub(crate) struct Endpoint {
    pub(crate) address: String,
    pub(crate) channel: Channel,
}

fn header_text<'a>(headers: &'a MetadataMap, name: &str) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}

/// The idempotency key of a request that changes something; it is drawn where there is none.
fn ensure_idempotency_key<Q: Call>(request: &mut Q) -> Option<&str> {
    let key = request.idempotency_key()?;
    if key.is_empty() {
        *key = new_idempotency_key().to_string();
    }
    Some(key)
}
