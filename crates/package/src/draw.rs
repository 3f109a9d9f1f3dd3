//! The proof of a draw 抽样: anybody can draw again from it, and get the same sample.
//!
//! Its file (`strongroom-draw/1`) lists the id of every item that was selected from, sorted. Its records are the draw,
//! the commitment of each voter, that commitments stand, the share of each voter, and the sample. The hashed bytes are
//! described in `docs/formats.md`, and hashed here with the plain library.
//!
//! It shows that items, ratio and voters stood before any share, that every share was committed to and signed before
//! one was shown, and what these shares select. It does not show that the list holds every item of the query. The
//! ledger shows that: it has the record of each item's seal.

use serde::{Deserialize, Serialize};
use strongroom_ledger::VerifiedCheckpoint;
use strongroom_types::{
    ClusterId, DrawCommitment, DrawId, DrawRecordDigest, DrawSeed, DrawShare, ItemId, Message, NodeId,
    PopulationDigest, PrincipalId, RecordSeq, UnixMillis, msg,
};

use crate::{
    Proof, ProofError, Provable, ProvedRecord,
    certificate::SignedStatement,
    proof::{require, require_or_report_incomplete, text, texts},
};

pub type DrawProof = Proof<Draw>;

/// A draw with every item that was selected from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Draw {
    #[serde(with = "text")]
    pub draw: DrawId,
    /// Sorted.
    #[serde(with = "texts")]
    pub items: Vec<ItemId>,
}

/// The facts in a draw's record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DrawFacts {
    pub draw: DrawId,
    pub at: UnixMillis,
    pub step: DrawStep,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DrawStep {
    Recorded(Box<RecordedDraw>),
    /// A voter committed to its share.
    Committed {
        node: NodeId,
        commitment: DrawCommitment,
        signed: SignedStatement,
    },
    /// Commitments stand.
    Closed,
    /// A voter was late.
    Overdue,
    /// A voter revealed its share.
    Revealed {
        node: NodeId,
        share: DrawShare,
    },
    Completed {
        seed: DrawSeed,
        /// By rank.
        sample: Vec<ItemId>,
    },
}

/// The draw as it was recorded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordedDraw {
    pub cluster: ClusterId,
    pub inspector: PrincipalId,
    pub rule: String,
    /// The query, in one line.
    pub query: String,
    pub ratio_percent: u64,
    /// Number of items to select from.
    pub items: u64,
    /// Digest of their sorted ids.
    pub population: PopulationDigest,
    /// Number of items to select.
    pub sample: u64,
    /// Sorted.
    pub voters: Vec<NodeId>,
    /// The earlier draw of the same items that this one repeats.
    pub repeats: Option<DrawId>,
    /// May be empty.
    pub reason: String,
}

/// The facts that a valid proof shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DrawVerdict {
    pub draw: DrawId,
    pub recorded: RecordedDraw,
    pub at: UnixMillis,
    /// Voters whose shares made the seed.
    pub shares: Vec<NodeId>,
    pub seed: DrawSeed,
    /// By rank.
    pub sample: Vec<ItemId>,
    /// Each step with its time and record.
    pub steps: Vec<(Message, UnixMillis, RecordSeq)>,
    /// The newest checkpoint of its proofs.
    pub checkpoint: VerifiedCheckpoint,
}

impl Provable for Draw {
    const FORMAT: &'static str = "strongroom-draw/1";
    /// A hundred thousand items.
    const BYTES_MAX: usize = 16 << 20;
    type Facts = DrawFacts;
    type Verdict = DrawVerdict;

    /// Draws again, and compares.
    fn conclude(
        &self,
        records: Vec<(&ProvedRecord, DrawFacts)>,
        checkpoint: VerifiedCheckpoint,
    ) -> Result<DrawVerdict, ProofError> {
        let mut story = Story::default();
        for (evidence, facts) in records {
            require(facts.draw == self.draw, msg!("proof-record-of-other-draw", record = evidence.leaf.seq))?;
            story.add_record(evidence, facts)?;
        }
        story.into_verdict(self, checkpoint)
    }
}

/// The records of one draw as they are read, in the ledger's order.
#[derive(Default)]
struct Story {
    recorded: Option<(RecordedDraw, DrawRecordDigest, UnixMillis)>,
    committed: Vec<(NodeId, DrawCommitment)>,
    closed: bool,
    revealed: Vec<(NodeId, DrawShare)>,
    completed: Option<(DrawSeed, Vec<ItemId>)>,
    steps: Vec<(Message, UnixMillis, RecordSeq)>,
}

impl Story {
    fn add_record(&mut self, evidence: &ProvedRecord, facts: DrawFacts) -> Result<(), ProofError> {
        let seq = evidence.leaf.seq;
        let holds = |holds: bool, what: Message| require(holds, msg!("about-record", record = seq, message = what));
        holds(self.completed.is_none(), msg!("draw-proof-step-after-completion"))?;
        let step = match facts.step {
            DrawStep::Recorded(recorded) => {
                holds(self.recorded.is_none(), msg!("draw-proof-recorded-twice"))?;
                let step = msg!("draw-step-recorded", inspector = recorded.inspector);
                let digest = DrawRecordDigest::new(hash_parts(&[b"strongroom draw record 1\n", &evidence.record]));
                self.recorded = Some((*recorded, digest, facts.at));
                step
            }
            DrawStep::Committed { node, commitment, signed } => {
                holds(!self.closed, msg!("draw-proof-late-commitment"))?;
                self.require_voter(node, seq)?;
                holds(self.committed.iter().all(|(voter, _)| *voter != node), msg!("draw-proof-committed-twice"))?;
                signed.verify(seq)?;
                self.committed.push((node, commitment));
                msg!("draw-step-committed", node)
            }
            DrawStep::Closed => {
                holds(!self.closed, msg!("draw-proof-commitments-closed-twice"))?;
                self.closed = true;
                msg!("draw-step-commitments-closed")
            }
            DrawStep::Overdue => Message::term("overdue"),
            DrawStep::Revealed { node, share } => {
                holds(self.closed, msg!("draw-proof-early-reveal"))?;
                holds(self.revealed.iter().all(|(voter, _)| *voter != node), msg!("draw-proof-revealed-twice"))?;
                let committed = self.committed.iter().find(|(voter, _)| *voter == node).map(|(_, given)| *given);
                holds(
                    committed == Some(share_commitment(self.digest_of_recorded_draw(seq)?, node, share)),
                    msg!("draw-proof-share-mismatch"),
                )?;
                self.revealed.push((node, share));
                msg!("draw-step-revealed", node)
            }
            DrawStep::Completed { seed, sample } => {
                self.completed = Some((seed, sample));
                Message::term("drawn")
            }
        };
        self.steps.push((step, facts.at, seq));
        Ok(())
    }

    fn require_voter(&self, node: NodeId, seq: RecordSeq) -> Result<(), ProofError> {
        let known = self.recorded.as_ref().is_some_and(|(recorded, ..)| recorded.voters.contains(&node));
        require(known, msg!("draw-proof-node-not-voter", record = seq, node))
    }

    fn digest_of_recorded_draw(&self, seq: RecordSeq) -> Result<DrawRecordDigest, ProofError> {
        let digest = self.recorded.as_ref().map(|(_, digest, _)| *digest);
        digest.ok_or_else(|| ProofError::Story(msg!("draw-proof-step-before-recording", record = seq)))
    }

    fn into_verdict(mut self, draw: &Draw, checkpoint: VerifiedCheckpoint) -> Result<DrawVerdict, ProofError> {
        let Some((recorded, digest, at)) = self.recorded else {
            return Err(ProofError::Story(msg!("draw-proof-not-recorded")));
        };
        let Some((seed, sample)) = self.completed else {
            return Err(ProofError::Story(msg!("draw-proof-not-completed")));
        };
        let origin = checkpoint.origin().cluster();
        require(origin == Some(recorded.cluster), msg!("draw-proof-cluster-mismatch"))?;
        require(draw.items.is_sorted_by(|one, next| one < next), msg!("draw-proof-items-unsorted"))?;
        let count = draw.items.len() as u64;
        let is_population = (recorded.items, recorded.population) == (count, population_digest(&draw.items));
        require(is_population, msg!("draw-proof-population-mismatch"))?;
        require(self.committed.len() * 2 > recorded.voters.len(), msg!("draw-proof-no-majority"))?;
        require_or_report_incomplete(self.committed.len() == self.revealed.len(), msg!("draw-proof-reveal-missing"))?;
        self.revealed.sort_unstable();
        require(seed == seed_from_shares(digest, &self.revealed), msg!("draw-proof-seed-mismatch"))?;
        let size = (count * recorded.ratio_percent).div_ceil(100).max(1);
        require(recorded.sample == size, msg!("draw-proof-sample-size-mismatch"))?;
        let size = usize::try_from(size).map_err(|_| ProofError::Field("sample"))?;
        require(sample == select_sample(seed, &draw.items, size), msg!("draw-proof-sample-mismatch"))?;
        Ok(DrawVerdict {
            draw: draw.draw,
            recorded,
            at,
            shares: self.revealed.into_iter().map(|(node, _)| node).collect(),
            seed,
            sample,
            steps: self.steps,
            checkpoint,
        })
    }
}

fn population_digest(items: &[ItemId]) -> PopulationDigest {
    let ids: Vec<u8> = items.iter().flat_map(|item| *item.as_bytes()).collect();
    let count = (items.len() as u64).to_be_bytes();
    PopulationDigest::new(hash_parts(&[b"strongroom draw population 1\n", &count, &ids]))
}

fn share_commitment(draw: DrawRecordDigest, voter: NodeId, share: DrawShare) -> DrawCommitment {
    let voter = voter.0.to_be_bytes();
    DrawCommitment::new(hash_parts(&[b"strongroom draw commitment 1\n", draw.as_bytes(), &voter, share.as_bytes()]))
}

fn seed_from_shares(draw: DrawRecordDigest, shares: &[(NodeId, DrawShare)]) -> DrawSeed {
    let shares: Vec<u8> =
        shares.iter().flat_map(|(voter, share)| voter.0.to_be_bytes().into_iter().chain(*share.as_bytes())).collect();
    DrawSeed::new(hash_parts(&[b"strongroom draw seed 1\n", draw.as_bytes(), &shares]))
}

fn select_sample(seed: DrawSeed, items: &[ItemId], size: usize) -> Vec<ItemId> {
    let rank = |item: &ItemId| hash_parts(&[b"strongroom draw rank 1\n", seed.as_bytes(), item.as_bytes()]);
    let mut ranked: Vec<_> = items.iter().map(|item| (rank(item), *item)).collect();
    ranked.sort_unstable();
    ranked.into_iter().take(size).map(|(_, item)| item).collect()
}

fn hash_parts(parts: &[&[u8]]) -> [u8; 32] {
    let mut hasher = blake3::Hasher::new();
    for part in parts {
        hasher.update(part);
    }
    *hasher.finalize().as_bytes()
}
