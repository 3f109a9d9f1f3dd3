//! Calls that a console makes for people: logins, the text of a decision, and decisions signed by a passkey.

use std::time::Duration;

use futures::{StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use prost::Message as _;
use strongroom_proto::{
    PASSKEY_HEADER,
    identity::{Assertion, PlanSigningRequest, PlanSigningResponse, WhoAmIRequest},
    rpc::Call,
};
use strongroom_types::{DecisionText, ErrorKind, IdempotencyKey, msg};
use tonic::metadata::MetadataValue;

use crate::{call::Client, decision::SignableCall, error::ClientError};

/// Nodes that are asked for the text of a decision at one time.
const ASKED_AT_ONCE: usize = 4;
/// How long each of them is tried.
const NODE_TIMEOUT: Duration = Duration::from_secs(8);

/// Draws the twelve digits of an invitation.
#[must_use]
pub fn generate_invitation_code() -> String {
    format!("{:012}", rand::random_range(0..1_000_000_000_000_u64))
}

/// The text of a decision, and the nodes that agree on it.
#[derive(Clone, Debug)]
pub struct AgreedDecisionText {
    /// The text to sign.
    pub assent: DecisionText,
    /// At least two, unless the client knows only one node. They are of two districts if two districts answer.
    pub witnesses: Vec<AskedNode>,
}

/// A node that was asked for the text of a decision.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AskedNode {
    pub node: String,
    pub district: String,
}

type Asking<'a> = dyn Fn(Client) -> BoxFuture<'a, Result<DecisionText, ClientError>> + Send + Sync + 'a;

impl Client {
    /// The text that decides `request`, as two nodes tell it. Nothing is decided. Fails if nodes disagree, or only one
    /// of several answers.
    pub async fn fetch_decision_text<Q: SignableCall>(&self, request: &Q) -> Result<AgreedDecisionText, ClientError> {
        self.fetch_cross_checked_text(&|node| Box::pin(async move { request.assent_by(&node).await })).await
    }

    async fn fetch_cross_checked_text(&self, ask: &Asking<'_>) -> Result<AgreedDecisionText, ClientError> {
        let mut nodes = self.per_node_clients(NODE_TIMEOUT).into_iter();
        let mut asked = FuturesUnordered::new();
        let mut agreed = None::<AgreedDecisionText>;
        let mut failure = None;
        loop {
            while asked.len() < ASKED_AT_ONCE
                && let Some(node) = nodes.next()
            {
                asked.push(await_text_and_identify_node(node.clone(), ask(node)));
            }
            let (assent, witness) = match asked.next().await {
                None => break,
                Some(Ok(told)) => told,
                Some(Err(ClientError::Refused(refusal)))
                    if matches!(refusal.reason.kind(), ErrorKind::RefusedByPolicy | ErrorKind::FixYourRequest) =>
                {
                    return Err(ClientError::Refused(refusal));
                }
                Some(Err(error)) => {
                    failure = Some(error);
                    continue;
                }
            };
            let so_far =
                agreed.get_or_insert_with(|| AgreedDecisionText { assent: assent.clone(), witnesses: Vec::new() });
            if so_far.assent != assent {
                return Err(ClientError::protocol(msg!("decision-content-nodes-disagree")));
            }
            if so_far.witnesses.iter().all(|other| other.node != witness.node) {
                so_far.witnesses.push(witness);
            }
            if so_far.witnesses.windows(2).any(|pair| pair[0].district != pair[1].district) {
                break;
            }
        }
        let agreed = agreed.filter(|agreed| agreed.witnesses.len() > 1 || failure.is_none());
        agreed.ok_or_else(|| failure.expect("a context names a node, which has answered or failed"))
    }

    /// Whether the caller can sign `assent` where they are, and at which consoles it can be signed.
    pub async fn fetch_signing_options(&self, assent: &DecisionText) -> Result<PlanSigningResponse, ClientError> {
        let act = assent.act().to_owned();
        let subject = assent.subject().to_owned();
        self.ask(PlanSigningRequest { act, subject, roles: assent.role_line_values() }).await
    }

    /// Sends a decision that a passkey has signed. The signed text named `key` and the time in `assertion`.
    pub async fn send_passkey_signed<Q: Call>(
        &self,
        mut request: Q,
        key: &IdempotencyKey,
        assertion: &Assertion,
    ) -> Result<Q::Answer, ClientError> {
        if let Some(own) = request.idempotency_key() {
            *own = key.to_string();
        }
        self.call(request, Some((PASSKEY_HEADER, MetadataValue::from_bytes(&assertion.encode_to_vec())))).await
    }
}

async fn await_text_and_identify_node(
    node: Client,
    assent: BoxFuture<'_, Result<DecisionText, ClientError>>,
) -> Result<(DecisionText, AskedNode), ClientError> {
    let told = node.ask(WhoAmIRequest {}).await?;
    Ok((assent.await?, AskedNode { node: told.node, district: told.district }))
}
