//! The memory budget for clients. Uploads, reads and calls are each charged their worst-case cost.
//!
//! No kind takes more than three quarters, and streams leave an eighth to calls. No caller takes more than two thirds of
//! what the others have left. Unsent answers get a quarter, and an eighth for one caller.
//! So stations that upload a backlog block neither a viewing nor an approval. A request that does not fit is refused,
//! and the client tries another node. Archive copies and re-encoding count too, but leave clients half.

use std::{
    collections::HashMap,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};

use strongroom_engine::background::BackgroundMemory;
use strongroom_types::{Cite, KeyHash, Reason, Refusal, limits, msg};

use crate::{config::OWN_BYTES, metrics::OpenStream};

const CHUNK_BYTES: u64 = limits::CHUNK_BYTES as u64;
/// The chunk being filled, and messages being decoded. The upload window is added to this.
const UPLOAD_BYTES: u64 = CHUNK_BYTES + (3 << 20);
/// Three chunks that the reader has not taken, and one being sent.
const READ_BYTES: u64 = 4 * CHUNK_BYTES;
/// A call is received, decoded, made into a command and encoded for the log.
const CALL_COPIES: u64 = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Kind {
    Upload,
    Read,
    Call,
    /// A long answer that is not sent yet. Its client decides for how long, so this kind gets little.
    Answer,
}

pub(crate) struct Budget {
    shared_bytes: u64,
    upload_bytes: u64,
    background: BackgroundMemory,
    /// Bytes held per caller and kind. An entry is removed when it drops to zero.
    held: Mutex<HashMap<(KeyHash, Kind), u64>>,
}

/// A part of the budget, given back when it is dropped.
pub(crate) struct Claim {
    of: Arc<Budget>,
    holder: (KeyHash, Kind),
    bytes: AtomicU64,
}

impl Budget {
    pub(crate) fn new(budget_bytes: u64, upload_window_bytes: u32) -> Arc<Self> {
        Self::new_with_background_memory(BackgroundMemory::default(), budget_bytes, upload_window_bytes)
    }

    pub(crate) fn new_with_background_memory(
        background: BackgroundMemory,
        budget_bytes: u64,
        upload_window_bytes: u32,
    ) -> Arc<Self> {
        let upload_bytes = UPLOAD_BYTES + u64::from(upload_window_bytes);
        Arc::new(Self { shared_bytes: budget_bytes - OWN_BYTES, upload_bytes, background, held: Mutex::default() })
    }

    pub(crate) fn claim_for_upload(self: &Arc<Self>, caller: KeyHash) -> Result<(Claim, OpenStream), Refusal> {
        let claim = self.empty_claim(caller, Kind::Upload);
        claim.reserve_bytes(self.upload_bytes).map(|()| (claim, OpenStream::begin("upload")))
    }

    pub(crate) fn claim_for_read(self: &Arc<Self>, caller: KeyHash) -> Result<(Claim, OpenStream), Refusal> {
        let claim = self.empty_claim(caller, Kind::Read);
        claim.reserve_bytes(READ_BYTES).map(|()| (claim, OpenStream::begin("read")))
    }

    /// A claim that grows with the bytes [received](Claim::reserve_for_received_bytes). Keep it until the call is answered.
    pub(crate) fn empty_claim_for_call(self: &Arc<Self>, caller: KeyHash) -> Arc<Claim> {
        Arc::new(self.empty_claim(caller, Kind::Call))
    }

    fn empty_claim(self: &Arc<Self>, caller: KeyHash, kind: Kind) -> Claim {
        Claim { of: Arc::clone(self), holder: (caller, kind), bytes: AtomicU64::new(0) }
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<(KeyHash, Kind), u64>> {
        // Poisoning is harmless: every update leaves the map consistent.
        self.held.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Claim {
    pub(crate) fn reserve_for_received_bytes(&self, bytes: usize) -> Result<(), Refusal> {
        self.reserve_bytes(CALL_COPIES * bytes as u64)
    }

    /// An empty claim of the same holder, for memory that is given back sooner.
    pub(crate) fn empty_for_same_holder(&self) -> Self {
        self.of.empty_claim(self.holder.0, self.holder.1)
    }

    /// An empty claim for the answer to this call.
    pub(crate) fn empty_for_answer(&self) -> Self {
        self.of.empty_claim(self.holder.0, Kind::Answer)
    }

    /// Counts memory that cannot be refused any more.
    pub(crate) fn add_bytes_unchecked(&self, more: u64) {
        self.add_bytes(&mut self.of.lock(), more);
    }

    /// Adds what the entries of a request will [weigh](crate::bodies::weight) once it is decoded.
    pub(crate) fn add_decoding_weight(&self, weight_bytes: u64) -> Result<(), Refusal> {
        if weight_bytes == 0 { Ok(()) } else { self.reserve_bytes(weight_bytes) }
    }

    pub(crate) fn reserve_bytes(&self, more: u64) -> Result<(), Refusal> {
        let mut held = self.of.lock();
        let kind = self.holder.1;
        let eighth = self.of.shared_bytes / 8;
        let of_kind = || held.iter().filter(|((_, other), _)| *other == kind).map(|(_, bytes)| *bytes);
        let all = held.values().sum::<u64>();
        let alike = of_kind().sum::<u64>();
        let own = held.get(&self.holder).copied().unwrap_or(0);
        // Background work is never refused, so it may have begun on a full node. It counts like uploads, and takes neither
        // the eighth that they leave to reads nor that of calls.
        let held_by = |kind: Kind| held.iter().filter(|((_, of), _)| *of == kind).map(|(_, bytes)| *bytes).sum::<u64>();
        let uploads = held_by(Kind::Upload);
        let reads = held_by(Kind::Read);
        let room = (6 * eighth).saturating_sub(uploads).min((7 * eighth).saturating_sub(uploads + reads));
        let background = self.of.background.bytes().min(4 * eighth).min(room);
        let all = all + background;
        let alike = if kind == Kind::Upload { alike + background } else { alike };
        let [all_max, alike_max, own_max] = match kind {
            Kind::Upload | Kind::Read => [7, 6, 4],
            Kind::Call => [8, 6, 4],
            Kind::Answer => [8, 2, 1],
        }
        .map(|eighths| eighths * eighth);
        // The second half of a kind's allowance is for callers that stay within an equal share, and for each one's first
        // stream. A call grows as it arrives, so it is judged by what it holds.
        let wanted = if kind == Kind::Call || own == 0 { own } else { own + more };
        let is_greedy = 2 * alike >= alike_max && wanted * of_kind().count() as u64 > alike_max;
        // Nobody takes more than two thirds of what the others have left, so that two stalled callers do not take all.
        let left = all_max.saturating_sub(all).min(alike_max.saturating_sub(alike)).checked_sub(more);
        if left.is_none_or(|left| wanted > 2 * left) || own + more > own_max || is_greedy {
            let message = msg!(
                "memory-budget-exhausted",
                held_mib = all >> 20,
                max_mib = self.of.shared_bytes >> 20,
                key_mib = own >> 20
            );
            return Err(Refusal::new(Reason::Overloaded, Cite::NONE, message, msg!("hint-another-node-or-wait")));
        }
        self.add_bytes(&mut held, more);
        Ok(())
    }

    fn add_bytes(&self, held: &mut HashMap<(KeyHash, Kind), u64>, more: u64) {
        if more > 0 {
            *held.entry(self.holder).or_default() += more;
            self.bytes.fetch_add(more, Ordering::Relaxed);
        }
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        let mut held = self.of.lock();
        if let Some(left @ 1..) = held.remove(&self.holder).map(|own| own - *self.bytes.get_mut()) {
            held.insert(self.holder, left);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::iter;

    use super::*;
    use crate::config::{MEMORY_BUDGET_BYTES_DEFAULT, MEMORY_BUDGET_BYTES_MIN};

    fn caller_key(number: u8) -> KeyHash {
        KeyHash::new([number; 32])
    }

    fn claim_uploads_until_refused(budget: &Arc<Budget>, caller: u8) -> Vec<(Claim, OpenStream)> {
        iter::from_fn(|| budget.claim_for_upload(caller_key(caller)).ok()).collect()
    }

    fn claim_reads_until_refused(budget: &Arc<Budget>, caller: u8) -> Vec<(Claim, OpenStream)> {
        iter::from_fn(|| budget.claim_for_read(caller_key(caller)).ok()).collect()
    }

    #[test]
    fn full_uploads_leave_room_for_reads_and_full_streams_for_calls() {
        let budget = Budget::new(MEMORY_BUDGET_BYTES_DEFAULT, 1 << 20);
        let held = [
            claim_uploads_until_refused(&budget, 1),
            claim_uploads_until_refused(&budget, 2),
            claim_uploads_until_refused(&budget, 3),
            claim_reads_until_refused(&budget, 4),
        ];
        assert_eq!(held.each_ref().map(Vec::len), [32, 10, 4, 3]);
        let call = budget.empty_claim_for_call(caller_key(1));
        assert!(call.reserve_for_received_bytes(16 << 20).is_ok());
        assert_eq!(call.reserve_for_received_bytes(1).expect_err("all is taken").reason, Reason::Overloaded);
        drop((held, call));
        assert!(budget.lock().is_empty(), "nothing is remembered of callers that have gone");
        assert_eq!(
            [claim_reads_until_refused(&budget, 1), claim_reads_until_refused(&budget, 2)].each_ref().map(Vec::len),
            [16, 5]
        );
    }

    #[test]
    fn the_second_half_is_for_callers_below_an_equal_share() {
        let budget = Budget::new(MEMORY_BUDGET_BYTES_DEFAULT, 1 << 20);
        let others: Vec<_> = (1..=23).flat_map(|caller| budget.claim_for_upload(caller_key(caller))).collect();
        assert_eq!((others.len(), claim_uploads_until_refused(&budget, 24).len()), (23, 2));
        let more: Vec<_> = (25..=30).flat_map(|caller| budget.claim_for_upload(caller_key(caller))).collect();
        assert_eq!(
            (more.len(), claim_uploads_until_refused(&budget, 31).len()),
            (6, 1),
            "two would be over a thirtieth of 48"
        );
    }

    #[test]
    fn archive_copies_displace_uploads_and_leave_room_for_reads_and_calls() {
        let background = BackgroundMemory::default();
        let budget = Budget::new_with_background_memory(background.clone(), MEMORY_BUDGET_BYTES_DEFAULT, 1 << 20);
        let streams = || {
            [
                claim_uploads_until_refused(&budget, 1),
                claim_uploads_until_refused(&budget, 2),
                claim_reads_until_refused(&budget, 3),
            ]
        };
        for (copies_mib, admitted) in [(128, [21, 7, 4]), (1000, [10, 4, 3]), (0, [32, 10, 4])] {
            let _copies = background.track_bytes(copies_mib << 20);
            assert_eq!(streams().each_ref().map(Vec::len), admitted);
        }
        let backlog = [claim_uploads_until_refused(&budget, 1), claim_uploads_until_refused(&budget, 2)];
        let copies = background.track_bytes(128 << 20);
        assert_eq!(
            [3, 4, 5].map(|viewer| claim_reads_until_refused(&budget, viewer)).each_ref().map(Vec::len),
            [2, 1, 1],
            "copies that begin during a backlog block no viewing"
        );
        drop((backlog, copies));
        let _full = (streams(), background.track_bytes(128 << 20));
        assert!(budget.empty_claim_for_call(caller_key(1)).reserve_for_received_bytes(16 << 20).is_ok());
    }

    #[test]
    fn the_least_budget_takes_the_widest_window_and_the_largest_call() {
        let budget = Budget::new(MEMORY_BUDGET_BYTES_MIN, 16 << 20);
        assert_eq!(claim_uploads_until_refused(&budget, 1).len(), 2);
        assert!(
            budget.empty_claim_for_call(caller_key(1)).reserve_for_received_bytes(limits::MESSAGE_BYTES_MAX).is_ok()
        );
    }
}
