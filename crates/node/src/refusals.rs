//! Records refusals that are decided outside `apply`, by submitting a command for them (G9).
//!
//! Refusals of known callers go through a queue of which each has a share, so a caller who floods it waits. Refusals of
//! callers without a known key are only counted: each address gets one record a minute, so that unknown callers
//! cannot flood the ledger.

use std::{
    collections::BTreeMap,
    net::IpAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use strongroom_custody::{Actor, organisation::register::NoteRefusal};
use strongroom_engine::Catalog;
use strongroom_net::{
    listen::{HandshakeFault, RefusedHandshake},
    shares::{Place, Shares},
};
use strongroom_profile::act::Act;
use strongroom_types::{ErrorKind, ItemId, KeyHash, NodeId, Reason, Refusal, Rule, msg};
use tokio::sync::{mpsc, watch};

/// The most refusals that can wait to be recorded.
const QUEUE: usize = 1024;
/// Addresses that are counted separately in one minute; further ones share a count.
pub(crate) const SOURCES_MAX: usize = 1024;
/// How often counts become records.
const MINUTE: Duration = Duration::from_secs(60);
/// The delay before retrying a refusal's commit. Retries go on for as long as the node runs.
const RETRY_AFTER: Duration = Duration::from_secs(2);
/// Longest name of a call in a record.
const CALL_CHARS_MAX: usize = 200;

/// Collects refusals for [`keep_committing_refusals`].
pub(crate) struct Refusals {
    queue: mpsc::Sender<Queued>,
    queue_shares: Shares<KeyHash>,
    counted: Mutex<Counted>,
}

/// A refusal, and its place in its caller's share of the queue.
type Queued = (NoteRefusal, Place<KeyHash>);

/// Refusals without a known caller since the last record, by address and fault.
#[derive(Default)]
struct Counted {
    sources: BTreeMap<String, BTreeMap<String, u64>>,
}

/// A refusal that a handler decided.
pub(crate) struct AtEdge<'a> {
    pub(crate) key: KeyHash,
    pub(crate) source: IpAddr,
    pub(crate) act: Act,
    pub(crate) call: &'a str,
    pub(crate) item: Option<ItemId>,
}

/// Why a call on the peer port was rejected.
#[derive(Clone, Copy, Debug)]
pub(crate) enum PeerFault {
    /// The certificate is valid, but no node has its key.
    Stranger,
    /// A node's registration came with another certificate.
    JoinsAsAnother,
    /// The node asked to join, and two people have not approved it.
    Unapproved,
    /// Another process answers as the caller's node.
    SecondProcess,
}

impl PeerFault {
    const fn text(self) -> &'static str {
        match self {
            Self::Stranger => "a peer certificate that no node has",
            Self::JoinsAsAnother => "a node that asks to join as another",
            Self::Unapproved => "a node that nobody approved",
            Self::SecondProcess => "a second process of a node that runs",
        }
    }
}

impl Refusals {
    /// An empty queue, and its other end for [`keep_committing_refusals`].
    pub(crate) fn new() -> (Arc<Self>, mpsc::Receiver<Queued>) {
        let (queue, waiting) = mpsc::channel(QUEUE);
        (Arc::new(Self { queue, queue_shares: Shares::new(QUEUE), counted: Mutex::default() }), waiting)
    }

    /// Queues the refusal of an authenticated caller, and waits if it has its share. Only refusals by a rule are
    /// custody events, not those that ask for a retry or a corrected request. Nor is showing a disposed item: any old
    /// list names some.
    pub(crate) async fn queue_for_ledger(&self, at: AtEdge<'_>, refusal: &Refusal) {
        let only_tells = (at.act, refusal.reason) == (Act::ItemShow, Reason::Disposed);
        if only_tells || refusal.reason.kind() != ErrorKind::RefusedByPolicy {
            return;
        }
        let note = NoteRefusal {
            key: Some(at.key),
            act: at.act,
            call: at.call.chars().take(CALL_CHARS_MAX).collect(),
            source: at.source.to_string(),
            count: 1,
            refusal: refusal.clone(),
            item: at.item,
        };
        let place = self.queue_shares.wait_and_take(at.key).await;
        if self.queue.send((note, place)).await.is_err() {
            tracing::error!(act = at.act.name(), reason = %refusal.reason, "refusal not recorded: the node is stopping");
        }
    }

    /// Counts a failed TLS handshake.
    pub(crate) fn count_failed_handshake(&self, refused: &RefusedHandshake) {
        let fault = match &refused.why {
            HandshakeFault::NoCertificate
            | HandshakeFault::Expired
            | HandshakeFault::WrongAuthority
            | HandshakeFault::OtherProtocol
            | HandshakeFault::TimedOut => refused.why.to_string(),
            HandshakeFault::TooManyHandshakes | HandshakeFault::TooManyConnections => {
                crate::metrics::count_refusal(Reason::Overloaded);
                refused.why.to_string()
            }
            // The error's own text is dropped, because its variety is unbounded.
            HandshakeFault::Other(_) => "the handshake failed".to_owned(),
        };
        self.count_fault_from_source(&refused.source.to_string(), &fault);
    }

    /// Counts a call with a key that was never registered.
    pub(crate) fn count_unknown_key(&self, source: IpAddr) {
        self.count_fault_from_source(&source.to_string(), "a call by an unknown key");
    }

    /// Counts a rejected call on the peer port.
    pub(crate) fn count_peer_refusal(&self, source: IpAddr, fault: PeerFault) {
        self.count_fault_from_source(&source.to_string(), fault.text());
    }

    /// Counts a call whose certificate, login or passkey is not valid.
    pub(crate) fn count_unauthenticated(&self, source: IpAddr, fault: &str) {
        self.count_fault_from_source(&source.to_string(), fault);
    }

    fn count_fault_from_source(&self, source: &str, fault: &str) {
        let mut counted = self.lock();
        let known = counted.sources.contains_key(source) || counted.sources.len() < SOURCES_MAX;
        let source = if known { source } else { "further addresses" };
        *counted.sources.entry(source.to_owned()).or_default().entry(fault.to_owned()).or_default() += 1;
    }

    /// Takes the counts since the last call, as one note per address.
    pub(crate) fn drain_counts_as_notes(&self) -> Vec<NoteRefusal> {
        let sources = std::mem::take(&mut self.lock().sources);
        sources.into_iter().map(|(source, faults)| fault_counts_to_note(source, &faults)).collect()
    }

    fn lock(&self) -> MutexGuard<'_, Counted> {
        self.counted.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn fault_counts_to_note(source: String, faults: &BTreeMap<String, u64>) -> NoteRefusal {
    let words: Vec<_> = faults.iter().map(|(fault, count)| format!("{fault} ×{count}")).collect();
    NoteRefusal {
        key: None,
        act: Act::Connect,
        call: words.join("; ").chars().take(CALL_CHARS_MAX).collect(),
        source,
        count: faults.values().sum(),
        refusal: Refusal::new(
            Reason::Unauthenticated,
            Rule::C3,
            msg!("the-unauthenticated-callers"),
            msg!("hint-use-registered-certificate"),
        ),
        item: None,
    }
}

/// Commits refusals as records. When the node stops, the queue is drained before this returns.
pub(crate) async fn keep_committing_refusals(
    catalog: Arc<dyn Catalog>,
    node: NodeId,
    refusals: Arc<Refusals>,
    mut waiting: mpsc::Receiver<Queued>,
    mut stop: watch::Receiver<bool>,
) {
    let mut minute = tokio::time::interval(MINUTE);
    loop {
        tokio::select! {
            Some((note, _place)) = waiting.recv() => commit_refusal_with_retry(&*catalog, node, note).await,
            _ = minute.tick() => {
                for note in refusals.drain_counts_as_notes() {
                    commit_refusal_with_retry(&*catalog, node, note).await;
                }
            }
            () = async { drop(stop.wait_for(|stop| *stop).await) } => break,
        }
    }
    waiting.close();
    while let Some((note, _place)) = waiting.recv().await {
        commit_refusal_with_retry(&*catalog, node, note).await;
    }
    for note in refusals.drain_counts_as_notes() {
        commit_refusal_with_retry(&*catalog, node, note).await;
    }
}

pub(crate) async fn commit_refusal_with_retry(catalog: &dyn Catalog, node: NodeId, note: NoteRefusal) {
    let command = strongroom_machine::Command::from(strongroom_custody::Command::NoteRefusal(note));
    while let Err(refusal) = catalog.submit(Actor::Node(node), command.clone(), None).await {
        if refusal.reason.kind() != ErrorKind::TryAgain {
            tracing::error!(error = %refusal, "refusal not recorded");
            return;
        }
        tokio::time::sleep(RETRY_AFTER).await;
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    fn sample_call_context(act: Act) -> AtEdge<'static> {
        AtEdge { key: KeyHash::new([1; 32]), source: [10, 0, 0, 1].into(), act, call: "ShowItem", item: None }
    }

    fn sample_refusal(reason: Reason) -> Refusal {
        Refusal::new(reason, Rule::C5, strongroom_types::Message::english_prose("no"), Default::default())
    }

    #[tokio::test]
    async fn a_refusal_by_the_rules_is_queued_and_a_mistake_is_not() {
        let (refusals, mut waiting) = Refusals::new();
        refusals.queue_for_ledger(sample_call_context(Act::ItemShow), &sample_refusal(Reason::NotFound)).await;
        refusals.queue_for_ledger(sample_call_context(Act::ItemShow), &sample_refusal(Reason::NoLeader)).await;
        refusals.queue_for_ledger(sample_call_context(Act::ItemShow), &sample_refusal(Reason::OutsideUnit)).await;
        let (note, _) = waiting.try_recv().expect("one");
        assert_eq!((note.act, note.count, note.refusal.reason), (Act::ItemShow, 1, Reason::OutsideUnit));
        assert!(waiting.try_recv().is_err());
    }

    #[test]
    fn a_caller_who_floods_the_queue_waits_and_another_does_not() {
        let (refusals, _waiting) = Refusals::new();
        let refusal = sample_refusal(Reason::OutsideUnit);
        let is_queued = |key: u8| {
            let at = AtEdge { key: KeyHash::new([key; 32]), ..sample_call_context(Act::ItemShow) };
            refusals.queue_for_ledger(at, &refusal).now_or_never().is_some()
        };
        assert_eq!((0..QUEUE).position(|_| !is_queued(1)), Some(QUEUE.div_ceil(5)));
        assert!(is_queued(2));
    }

    #[tokio::test]
    async fn callers_that_nobody_knows_are_counted_by_address() {
        let (refusals, mut waiting) = Refusals::new();
        for last in [1, 1, 2] {
            let source = IpAddr::from([10, 0, 0, last]);
            refusals.count_failed_handshake(&RefusedHandshake { source, why: HandshakeFault::NoCertificate });
            refusals.count_failed_handshake(&RefusedHandshake {
                source,
                why: HandshakeFault::Other(format!("noise {last}")),
            });
        }
        refusals.count_unknown_key([10, 0, 0, 1].into());
        assert!(waiting.try_recv().is_err(), "not one by one");
        let notes = refusals.drain_counts_as_notes();
        let seen: Vec<_> = notes.iter().map(|note| (note.source.as_str(), note.count)).collect();
        assert_eq!(seen, [("10.0.0.1", 5), ("10.0.0.2", 2)]);
        assert!(notes[0].call.contains("no certificate was shown ×2"), "{}", notes[0].call);
        assert!(refusals.drain_counts_as_notes().is_empty());
    }

    #[test]
    fn more_addresses_than_there_is_room_for_are_counted_together() {
        let (refusals, _waiting) = Refusals::new();
        for number in 0..u32::try_from(SOURCES_MAX).expect("small") + 10 {
            let source = IpAddr::from(number.to_be_bytes());
            refusals.count_failed_handshake(&RefusedHandshake { source, why: HandshakeFault::Expired });
        }
        let notes = refusals.drain_counts_as_notes();
        assert_eq!(notes.len(), SOURCES_MAX + 1);
        assert_eq!(notes.iter().find(|note| note.source == "further addresses").expect("there").count, 10);
    }
}
