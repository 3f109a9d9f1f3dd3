//! Off-site archives 异地归档: which there are, and the two people who decide that (`docs/dev/design/archive.md`).
//!
//! ```text
//!  ops propose ─▶ security approves ─▶ every item is queued ─▶ its chunks are in packs ─▶ a head holds its key: archived
//! ```
//! Only nodes reach an archive. The rows hold what they have reported, which [`copies`] and [`notes`] keep.

pub mod copies;
pub mod drills;
pub mod forks;
pub mod lag;
pub mod lanes;
pub mod notes;

use std::collections::BTreeMap;

use minicbor::{Decode, Encode};
use strongroom_profile::act::Act;
use strongroom_types::{
    ArchiveSettings, Cite, Message, NodeId, PrincipalId, RecordSeq, Refusal, Rule, UnixMillis, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::check_required_field,
        record::{Fact, Facts},
        step::Stop,
    },
    item::{index::IndexCoverage, loss},
    registers::{
        access,
        decision::Decision,
        freeze,
        validity::{self, Stage, Step},
    },
};

/// One row, because every seal reads it.
const REGISTER: Table<(), ArchiveRegister> = Table::new(160, "archives");

/// Archives, and apart from them proposals.
const ARCHIVES_MAX: usize = 4;
/// Losses that the removal of an archive looks at. With more, no archive is removed.
const LOSSES_MAX: usize = 20_000;
/// Abandoned places from which on no archive is added or moved.
const ABANDONED_MAX: usize = 32;

#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct ArchiveRegister {
    #[n(0)]
    pub archives: Vec<ArchiveRow>,
    #[n(1)]
    pub proposals: Vec<Proposal>,
    /// Removed archives whose rows are not swept yet.
    #[n(2)]
    removed: Vec<RecordSeq>,
    /// Places that an archive has left, by `NAME@RECORD`. They hold keys until two people say that they were destroyed.
    #[n(3)]
    pub abandoned: BTreeMap<String, String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Proposal {
    #[n(0)]
    pub seq: RecordSeq,
    #[n(1)]
    pub by: PrincipalId,
    #[n(2)]
    pub said: ProposeArchive,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ArchiveRow {
    /// The record of its first approval.
    #[n(0)]
    pub id: RecordSeq,
    #[n(1)]
    pub name: String,
    #[n(2)]
    pub settings: ArchiveSettings,
    /// How far the items from before it are queued; none before the first page.
    #[n(3)]
    pub listed: Option<IndexCoverage>,
    #[n(4)]
    pub counts: CopyCounts,
    /// The newest head that the archive has confirmed.
    #[n(5)]
    pub head: Option<Head>,
    /// Since when something has waited without a break.
    #[n(6)]
    pub waiting_since: UnixMillis,
    /// Oldest first.
    #[n(7)]
    pub erasures: Vec<PendingKeyErasure>,
    #[n(8)]
    pub troubles: BTreeMap<(NodeId, ArchiveJob), Message>,
    #[n(9)]
    pub verification: Option<ReadBack>,
    /// Counts the times that its metadata was found damaged, and so is written anew.
    #[n(10)]
    pub rewrites: u64,
    /// Histories in it that this cluster does not descend from, by name.
    #[n(11)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub forks: BTreeMap<String, forks::Fork>,
    /// Urgent decisions that its newest head lacks, oldest first.
    #[n(12)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub unsent: Vec<lag::UnarchivedDecisions>,
    #[n(13)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub drills: drills::Drills,
    /// When damage was found last, unless a read-back has been clean since.
    #[n(14)]
    pub damaged_at: Option<UnixMillis>,
    /// Empty unless a shared read-back is under way.
    #[n(15)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub lanes: Vec<lanes::ReadBackLane>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct CopyCounts {
    /// Items that are in the queue.
    #[n(0)]
    pub queued: u64,
    #[n(1)]
    pub queued_bytes: u64,
    /// Items whose chunks are all in packs.
    #[n(2)]
    pub copied: u64,
    #[n(3)]
    pub copied_bytes: u64,
    /// Items that were lost before that.
    #[n(4)]
    pub lost: u64,
    /// The number of the item that was queued last.
    #[n(5)]
    pub last_number: u64,
    /// The number of the copy that was completed last.
    #[n(6)]
    pub last_copy: u64,
    /// State secrets that it had no complete copy of.
    #[n(7)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub withheld: u64,
}

/// Executions of disposals or removals whose keys an archive still holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct PendingKeyErasure {
    #[n(0)]
    pub first: RecordSeq,
    #[n(1)]
    pub last: RecordSeq,
    /// The keys are locked at least until then.
    #[n(2)]
    pub until: UnixMillis,
}

/// A state of the metadata that is complete in an archive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Head {
    #[n(0)]
    pub at: UnixMillis,
    /// Records of its ledger.
    #[n(1)]
    pub records: u64,
    /// It holds the keys of the copies up to this number.
    #[n(2)]
    pub last_copy: u64,
    /// Every item that was queued before this time is in it.
    #[n(3)]
    pub covers: UnixMillis,
    /// All its parts are locked until then, by the clocks of the machines.
    #[n(4)]
    pub locked_until: UnixMillis,
}

/// A job that nodes do for an archive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(index_only)]
pub enum ArchiveJob {
    #[n(0)]
    Copy,
    #[n(1)]
    Metadata,
    #[n(2)]
    Lock,
    #[n(3)]
    Verify,
    #[n(4)]
    Recover,
    /// Deletes old metadata. The node that writes the metadata does it.
    #[n(5)]
    Prune,
}

/// A read-back of everything in an archive.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct ReadBack {
    /// The record that asked for it.
    #[n(0)]
    pub seq: RecordSeq,
    #[n(1)]
    pub after: Option<copies::PackId>,
    #[n(2)]
    pub bytes: u64,
    /// Items and parts of the metadata that were missing or changed.
    #[n(3)]
    pub damaged: u64,
    #[n(4)]
    pub finished_at: Option<UnixMillis>,
    /// Nobody asked for it, so it takes its time.
    #[n(5)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub is_routine: bool,
    /// Packs that the target would not give, such as from cold storage. Nothing is known of them.
    #[n(6)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub unread: u64,
}

/// Proposes an archive, other settings for it, or its removal. It replaces an earlier proposal of this name.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ProposeArchive {
    #[n(0)]
    pub name: String,
    /// None removes it, or says that the abandoned place of this name was destroyed.
    #[n(1)]
    pub settings: Option<ArchiveSettings>,
    #[n(2)]
    pub reason: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ApproveArchive {
    #[n(0)]
    pub proposal: RecordSeq,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct WithdrawArchive {
    #[n(0)]
    pub proposal: RecordSeq,
}

/// Begins a read-back, unless one is under way.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct VerifyArchive {
    #[n(0)]
    pub name: String,
}

impl ArchiveRegister {
    pub fn read(rows: &(impl Rows + ?Sized)) -> Result<Self, RowError> {
        Ok(REGISTER.read(rows, &())?.unwrap_or_default())
    }

    fn write(&self, rows: &mut dyn Rows) {
        REGISTER.write(rows, &(), self);
    }

    pub fn find_by_name(&mut self, name: &str) -> Result<&mut ArchiveRow, Refusal> {
        let found = self.archives.iter_mut().find(|row| row.name == name);
        found.ok_or_else(|| Refusal::not_found(msg!("the-archive", archive = Message::quoted(name).shortened(64))))
    }

    pub fn find_by_id(&mut self, id: RecordSeq) -> Result<&mut ArchiveRow, Refusal> {
        let found = self.archives.iter_mut().find(|row| row.id == id);
        found.ok_or_else(|| Refusal::not_found(msg!("the-archive", archive = id)))
    }

    pub fn take_proposal(&mut self, seq: RecordSeq) -> Result<Proposal, Refusal> {
        let at = self.proposals.iter().position(|proposal| proposal.seq == seq);
        Ok(self.proposals.remove(at.ok_or_else(|| Refusal::not_found(msg!("the-archive-proposal", record = seq)))?))
    }

    /// Refuses a change that cannot be made now.
    fn check_proposal(&mut self, said: &ProposeArchive) -> Result<(), Refusal> {
        let Some(settings) = &said.settings else {
            return if self.abandoned.contains_key(&said.name) {
                Ok(())
            } else {
                self.find_by_name(&said.name).map(drop)
            };
        };
        if let Some((archive, place)) = self.abandoned.iter().nth(ABANDONED_MAX - 1) {
            refuse!(WrongState, Cite::NONE, msg!("archive-abandoned", archive, place), Message::none());
        }
        let others: Vec<_> = self.archives.iter().filter(|row| row.name != said.name).collect();
        if let Some(same) = others.iter().find(|row| row.settings.place == settings.place) {
            let message = msg!("archive-place-taken", archive = same.name);
            refuse!(AlreadyExists, Cite::NONE, message, msg!("hint-see-archives"));
        }
        check_archive_limit(others.len())
    }
}

impl ArchiveRow {
    /// Whether all items are queued that were sealed before it.
    #[must_use]
    pub fn is_backfill_complete(&self) -> bool {
        self.listed == Some(IndexCoverage::All)
    }

    /// Items whose chunks and key the archive has confirmed.
    #[must_use]
    pub fn archived_count(&self) -> u64 {
        self.counts.copied.saturating_sub(self.count_awaiting_key_archival())
    }

    /// Items that are not archived yet, and can be.
    #[must_use]
    pub fn waiting_count(&self) -> u64 {
        self.counts.queued + self.count_awaiting_key_archival().min(self.counts.copied)
    }

    /// How long the oldest of them has waited, at most.
    #[must_use]
    pub fn oldest_wait_ms(&self, now: UnixMillis) -> i64 {
        let since = self.waiting_since.max(self.head.map(|head| head.covers).unwrap_or_default());
        if self.waiting_count() == 0 { 0 } else { now.ms_since(since).max(0) }
    }

    /// Copies that no head holds the key of.
    fn count_awaiting_key_archival(&self) -> u64 {
        self.counts.last_copy - self.head.map_or(0, |head| head.last_copy)
    }
}

/// Facts for the record that closes an execution: which archives have erased its keys, and which still hold them.
pub(crate) fn key_erasure_facts(rows: &dyn Rows, order: RecordSeq) -> Result<Facts, RowError> {
    let mut told = BTreeMap::<Fact, Vec<String>>::new();
    let register = ArchiveRegister::read(rows)?;
    register.abandoned.into_keys().for_each(|name| told.entry(Fact::ArchivesHolding).or_default().push(name));
    for row in register.archives.into_iter().filter(|row| row.id < order) {
        if row.head.is_some_and(|head| head.records <= order.0) {
            told.entry(Fact::ArchivesBehind).or_default().push(row.name.clone());
        }
        let (fact, text) = match row.erasures.iter().find(|erasure| (erasure.first..=erasure.last).contains(&order)) {
            // Nobody can say until when.
            _ if !row.forks.is_empty() => (Fact::ArchivesHolding, row.name),
            Some(PendingKeyErasure { until, .. }) => (Fact::ArchivesHolding, format!("{} ({until})", row.name)),
            None => (Fact::ArchivesErased, row.name),
        };
        told.entry(fact).or_default().push(text);
    }
    Ok(told.into_iter().map(|(fact, names)| (fact, names.join("; ").into())).collect())
}

/// After a restore onto new machines, any node may work for any archive.
pub(crate) fn reset_nodes_and_troubles(rows: &mut dyn Rows) -> Result<(), RowError> {
    let mut register = ArchiveRegister::read(rows)?;
    for row in &mut register.archives {
        row.settings.nodes.clear();
        row.troubles.clear();
    }
    register.write(rows);
    Ok(())
}

pub(crate) fn propose(decision: &mut Decision<'_>, command: &ProposeArchive) -> Result<RecordSeq, Stop> {
    let by = decision.authorize_agency_wide(Act::ArchivePropose)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::C3)?;
    if let Some(settings) = &command.settings {
        ArchiveSettings::check_name(&command.name)?;
        settings.validate(decision.read_cluster_row()?.trial)?;
    }
    let mut register = ArchiveRegister::read(&*decision.rows)?;
    register.check_proposal(command)?;
    refuse_removing_needed_archive(decision, &register, command)?;
    register.proposals.retain(|proposal| proposal.said.name != command.name);
    check_archive_limit(register.proposals.len())?;
    register.proposals.push(Proposal { seq: decision.next_seq(), by: by.id, said: command.clone() });
    register.write(decision.rows);
    Ok(decision.append_record(Act::ArchivePropose, Rule::C3, Vec::new(), settings_facts(command)))
}

pub(crate) fn approve(decision: &mut Decision<'_>, command: &ApproveArchive) -> Result<RecordSeq, Stop> {
    let by = decision.authorize_agency_wide(Act::ArchiveApprove)?;
    let mut register = ArchiveRegister::read(&*decision.rows)?;
    let Proposal { seq, by: proposer, said } = register.take_proposal(command.proposal)?;
    access::require_different_person(&by.id, &proposer, msg!("archive-approve-same-person"))?;
    validity::refuse_ended_decision(&*decision.rows, Stage::Incomplete, [Step { by: &proposer, seq }])?;
    register.check_proposal(&said)?;
    refuse_removing_needed_archive(decision, &register, &said)?;
    let next = said.settings.as_ref().map(|settings| &settings.place);
    if let Some(left) = register.archives.iter().find(|row| row.name == said.name && Some(&row.settings.place) != next)
    {
        register.abandoned.insert(format!("{}@{}", left.name, decision.next_seq().0), left.settings.place.clone());
    }
    match (register.archives.iter().position(|row| row.name == said.name), said.settings.clone()) {
        (Some(at), Some(settings)) => {
            // A copy may lack objects, and has lost its locks.
            if register.archives[at].settings.place != settings.place {
                lanes::begin_read_back(&mut register.archives[at], decision.next_seq());
            }
            // An archive that goes back to a place takes care of it again.
            let own = format!("{}@", said.name);
            let id = register.archives[at].id.0;
            let is_own = |name: &str| name.strip_prefix(&own).and_then(|seq| seq.parse::<u64>().ok()) > Some(id);
            register.abandoned.retain(|name, place| !is_own(name) || *place != settings.place);
            register.archives[at].settings = settings;
            register.archives[at].troubles.clear();
        }
        (Some(at), None) => register.removed.push(register.archives.remove(at).id),
        (None, Some(settings)) => register.archives.push(ArchiveRow {
            id: decision.next_seq(),
            name: said.name.clone(),
            settings,
            listed: None,
            counts: CopyCounts::default(),
            head: None,
            waiting_since: decision.wall,
            erasures: Vec::new(),
            troubles: BTreeMap::new(),
            verification: None,
            rewrites: 0,
            forks: BTreeMap::new(),
            unsent: Vec::new(),
            drills: drills::Drills::default(),
            damaged_at: None,
            lanes: Vec::new(),
        }),
        (None, None) => drop(register.abandoned.remove(&said.name)),
    }
    register.write(decision.rows);
    copies::backfill_and_sweep_next_page(decision)?;
    let facts = facts!(..settings_facts(&said), Proposal = seq.0);
    Ok(decision.append_record(Act::ArchiveApprove, Rule::C3, Vec::new(), facts))
}

pub(crate) fn withdraw(decision: &mut Decision<'_>, command: &WithdrawArchive) -> Result<RecordSeq, Stop> {
    decision.authorize_agency_wide(Act::ArchiveWithdraw)?;
    let mut register = ArchiveRegister::read(&*decision.rows)?;
    let Proposal { seq, said, .. } = register.take_proposal(command.proposal)?;
    register.write(decision.rows);
    let facts = [(Fact::Archive, said.name.into()), (Fact::Proposal, seq.0.into())];
    Ok(decision.append_record(Act::ArchiveWithdraw, Rule::C3, Vec::new(), facts.into()))
}

pub(crate) fn request_verification(decision: &mut Decision<'_>, command: &VerifyArchive) -> Result<RecordSeq, Stop> {
    decision.authorize_agency_wide(Act::ArchiveVerify)?;
    let mut register = ArchiveRegister::read(&*decision.rows)?;
    let archive = register.find_by_name(&command.name)?;
    if archive.verification.is_none_or(|known| known.finished_at.is_some() || known.is_routine) {
        lanes::begin_read_back(archive, decision.next_seq());
    }
    register.write(decision.rows);
    let facts = [(Fact::Archive, command.name.as_str().into())];
    Ok(decision.append_record(Act::ArchiveVerify, Rule::C3, Vec::new(), facts.into()))
}

/// Refuses to remove an archive that may have the only copy of anything.
fn refuse_removing_needed_archive(
    decision: &Decision<'_>,
    register: &ArchiveRegister,
    said: &ProposeArchive,
) -> Result<(), Stop> {
    let removed = register.archives.iter().find(|row| row.name == said.name && said.settings.is_none());
    let Some(removed) = removed else { return Ok(()) };
    let rows = &*decision.rows;
    if !removed.forks.values().all(forks::Fork::is_discarded) {
        refuse!(WrongState, Rule::G1, msg!("archive-has-other-history"), msg!("hint-archive-discard-first"));
    }
    let lost = loss::list_not_written_off(rows, LOSSES_MAX)?;
    for item in &lost {
        // The other archives may turn out to be damaged, so they do not count.
        let copy = copies::COPIES.read(rows, &(removed.id, *item))?;
        if lost.len() == LOSSES_MAX || copy.is_some_and(|copy| copy.extents_of_chunk(0).next().is_some()) {
            let message = msg!("archive-needed-by-losses", archive = removed.name);
            let archive = &removed.name;
            refuse!(WrongState, Rule::G1, message, msg!("hint-archive-moved", archive));
        }
    }
    // After a restore the losses may not be marked yet.
    freeze::refuse_frozen(rows)
}

fn check_archive_limit(others: usize) -> Result<(), Refusal> {
    if others < ARCHIVES_MAX {
        return Ok(());
    }
    refuse!(WrongState, Cite::NONE, msg!("archive-too-many", max = ARCHIVES_MAX), msg!("hint-see-archives"))
}

fn settings_facts(said: &ProposeArchive) -> Facts {
    let place = match &said.settings {
        Some(settings) => (Fact::Address, settings.place.as_str().into()),
        None => (Fact::State, "removed".into()),
    };
    [(Fact::Archive, said.name.as_str().into()), (Fact::ReasonGiven, said.reason.as_str().into()), place].into()
}
