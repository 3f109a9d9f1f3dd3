//! The inbox 待办: what waits for somebody (`docs/dev/design/applications.md`).
//!
//! No task is stored, and no rule is written a second time. For each open matter the command of its next step is *tried* in the person's
//! name, on rows that are thrown away. If the rules would grant it, it is their turn. Work that is no single command, such as missing
//! labels, comes from the same reports as the monthly figures.
//!
//! Long tables are read through [`crate::pending`]. Each list is looked through with a bounded amount of work. One that was too long is
//! named, so that a short inbox never misleads.

mod copies;
mod decisions;
mod discs;
mod docking;
mod media;
mod receipts;
mod restrictions;
mod work;

mod labels;

use std::ops::Bound;

use strongroom_profile::act::Act;
use strongroom_profile::inbox::Kind;
use strongroom_types::{
    ItemId, Message, PrincipalId, Reason, RecordSeq, Role, UnitId, UnixMillis, limits,
    rows::{Key, Rows, Table, TableId, first_key_after_prefix},
};

use crate::{
    base::{clock, meter::Meter, record::Fact, step::Stop},
    command::Command,
    dry_run,
    pending::{self, Group, OpenTaskKey, PENDING},
    registers::access::PrincipalRow,
    request::{RequestRow, viewed},
    signed_decision,
};

/// The most that looking through one list may cost, in short rows read in order.
const LIST_COST_MAX: usize = 60_000;
/// Rows that are fetched at a time.
const FETCH_ROWS: usize = 64;
/// Stands for what the person would type.
const TYPED: &str = "-";

/// The entries that wait for one person.
#[derive(Debug, Default)]
pub struct Inbox {
    /// Their turn: the earliest deadline first, then what has waited longest.
    pub entries: Vec<Entry>,
    /// Matters that they began, while it is the turn of others.
    pub waiting: Vec<Entry>,
    /// Lists in which more may wait.
    pub cut: Vec<&'static str>,
}

/// Something that waits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    pub kind: Kind,
    /// The id of what it is about; empty where it is about many items.
    pub subject: String,
    /// The text that people wrote.
    pub text: String,
    /// For a rectification, the problem that was found.
    pub problem: String,
    /// The cluster's own message, in place of a text.
    pub concern: Message,
    /// A code that tells it apart within its kind.
    pub detail: String,
    /// Who began it.
    pub from: Option<PrincipalId>,
    pub unit: Option<UnitId>,
    pub items: u64,
    /// The one item of its subject that it concerns.
    pub item: Option<ItemId>,
    pub since: Option<UnixMillis>,
    pub due: Option<UnixMillis>,
    pub needs_signature: bool,
    /// The person's role for the step; where others are waited for, the roles that can take it.
    pub roles: Vec<Role>,
    pub rule: String,
    /// The record that it rests on.
    pub seq: Option<RecordSeq>,
}

type List = fn(&mut Desk<'_>) -> Result<(), Stop>;

/// Every list, with an act that a role must have for anything in it to be theirs.
const LISTS: &[(&str, Act, List)] = &[
    ("losses", Act::LossWriteOff, decisions::add_lost_items_entry),
    ("disposals", Act::DisposalResume, decisions::add_resume_disposal_entry),
    ("removals", Act::HolderRelease, copies::add_secret_sighting_entries),
    ("removals", Act::ItemUnrestrict, restrictions::add_undecided_protection_entries),
    ("copies", Act::HolderErase, copies::add_held_copy_entries),
    ("copies", Act::HolderClose, copies::add_holder_closing_entries),
    ("disposals", Act::DisposalReplace, copies::add_person_replacement_entries),
    ("disposals", Act::DisposalCloseLost, media::add_medium_fate_entries),
    ("requests", Act::RequestShow, decisions::add_entries_for_all_requests),
    ("packages", Act::PackageReceive, receipts::add_missing_receipt_entries),
    ("holds", Act::HoldRelease, decisions::add_hold_release_entries),
    ("corrections", Act::CorrectionApprove, decisions::add_correction_entries),
    ("corrections", Act::ItemCorrectCamera, decisions::add_camera_correction_entries),
    ("corrections", Act::RefilingSign, decisions::add_refiling_entries),
    ("disposals", Act::DisposalShow, decisions::add_disposal_entries),
    ("removals", Act::DisposalShow, decisions::add_removal_entries),
    ("proposals", Act::ProfileWithdraw, decisions::add_profile_and_unit_entries),
    ("mandates", Act::MandateRevoke, decisions::add_mandate_entries),
    ("machines", Act::NodeWithdraw, decisions::add_voter_and_node_entries),
    ("quarantine", Act::QuarantineRelease, decisions::add_quarantine_entries),
    ("transfers", Act::CaseAccept, decisions::add_case_transfer_entries),
    ("cases", Act::CaseArchive, decisions::add_case_archiving_entries),
    ("reviews", Act::ListClose, work::add_viewing_list_entries),
    ("devices", Act::DeviceAccept, work::add_device_entries),
    ("devices", Act::DeviceRestore, work::add_sealed_device_entries),
    ("notices", Act::NoticeAcknowledge, work::add_notice_entries),
    ("activities", Act::ActivityInterruption, work::add_recent_activity_entries),
    ("labels", Act::ItemLabel, labels::add_missing_label_entries),
    ("labels", Act::ItemLabel, discs::add_disc_burning_entries),
    ("visits", Act::ActivityOpen, docking::add_confirm_visits_entry),
    ("visits", Act::MatterAnswer, docking::add_confirm_matches_entry),
    ("stations", Act::StationList, docking::add_station_concern_entries),
    ("stations", Act::DeviceAccept, docking::add_undocked_cameras_entry),
    ("stations", Act::DeviceIssue, docking::add_dark_or_silent_cameras_entry),
    ("due", Act::DisposalPropose, work::add_expired_items_entry),
    ("inspections", Act::InspectionResult, work::add_inspection_entries),
    ("rectifications", Act::InspectionRectify, work::add_rectification_entries),
    ("notes", Act::HelpClose, work::add_help_note_entries),
    ("leaves", Act::PrincipalLeave, work::add_leaving_person_entries),
    ("passkeys", Act::PasskeyConfirm, work::add_entries_for_all_passkeys),
    ("certificates", Act::AssentList, work::add_new_certificate_entries),
    ("signatures", Act::AssentList, work::add_disowned_signature_entries),
];

/// Somebody's inbox. `wall` is the clock of the node, as a command would carry it.
pub fn build_inbox(rows: &dyn Rows, who: &PrincipalRow, wall: UnixMillis) -> Result<Inbox, Stop> {
    let mut inbox = Inbox::default();
    for (name, _, list) in LISTS.iter().filter(|(_, act, _)| act.roles().iter().any(|role| who.roles.contains(role))) {
        let meter = Meter::new(rows);
        let mut desk = Desk::new(&meter, who, wall)?;
        list(&mut desk)?;
        inbox.entries.append(&mut desk.entries);
        inbox.waiting.append(&mut desk.waiting);
        inbox.cut.extend(desk.is_cut.then_some(name));
    }
    inbox.cut.dedup();
    inbox.sort();
    Ok(inbox)
}

/// Whether a request is in somebody's inbox.
pub fn is_request_in_inbox(
    rows: &dyn Rows,
    who: &PrincipalRow,
    wall: UnixMillis,
    request: &RequestRow,
) -> Result<bool, Stop> {
    let meter = Meter::new(rows);
    let mut desk = Desk::new(&meter, who, wall)?;
    decisions::add_entries_for_request(&mut desk, request)?;
    Ok(!desk.entries.is_empty())
}

impl Inbox {
    /// Puts the entries in their order again, after some were added.
    pub fn sort(&mut self) {
        for entries in [&mut self.entries, &mut self.waiting] {
            entries.sort_by_key(|entry| (entry.due.is_none(), entry.due, entry.since.is_none(), entry.since));
        }
    }
}

impl Entry {
    /// An entry that says nothing yet but its step and what that is about.
    #[must_use]
    pub fn new(kind: Kind, subject: &dyn std::fmt::Display) -> Self {
        Self {
            kind,
            subject: subject.to_string(),
            text: String::new(),
            problem: String::new(),
            concern: Message::none(),
            detail: String::new(),
            from: None,
            unit: None,
            items: 0,
            item: None,
            since: None,
            due: None,
            needs_signature: false,
            roles: Vec::new(),
            rule: String::new(),
            seq: None,
        }
    }

    fn with_initiator(self, by: &PrincipalId, at: UnixMillis, seq: RecordSeq) -> Self {
        Self { from: Some(by.clone()), since: Some(at), seq: Some(seq), ..self }
    }
}

/// One list while it is looked through for one person.
struct Desk<'a> {
    rows: &'a dyn Rows,
    meter: &'a Meter<'a>,
    who: &'a PrincipalRow,
    wall: UnixMillis,
    now: UnixMillis,
    entries: Vec<Entry>,
    waiting: Vec<Entry>,
    is_cut: bool,
}

impl<'a> Desk<'a> {
    fn new(meter: &'a Meter<'a>, who: &'a PrincipalRow, wall: UnixMillis) -> Result<Self, Stop> {
        let now = clock::read(meter)?.clamp_wall_time(wall);
        Ok(Self { rows: meter, meter, who, wall, now, entries: Vec::new(), waiting: Vec::new(), is_cut: false })
    }

    fn has_role(&self, role: Role) -> bool {
        self.who.roles.contains(&role)
    }

    /// Asked before each further piece of work. After a no, the list counts as cut.
    fn may_continue_else_mark_cut(&mut self) -> bool {
        let goes_on = self.meter.cost() < LIST_COST_MAX && self.entries.len() < limits::INBOX_ENTRIES_MAX;
        self.is_cut |= !goes_on;
        goes_on
    }

    /// Shows `look` the rows under a prefix, for as long as the list goes on.
    fn for_each_row<K: Key, V>(
        &mut self,
        table: &Table<K, V>,
        prefix: &impl Key,
        mut look: impl FnMut(&mut Self, &[u8], V) -> Result<(), Stop>,
    ) -> Result<(), Stop>
    where
        V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>,
    {
        let mut look = |desk: &mut Self, key: &[u8], value: &[u8]| look(desk, key, table.decode(value)?).map(|()| true);
        self.walk_raw_rows(table.id, prefix.to_bytes(), &mut look)
    }

    /// The same for the open rows of a table: of one group, or of all and without a prefix.
    fn for_each_open_row<K: Key, V>(
        &mut self,
        table: &Table<K, V>,
        (group, prefix): (Option<Group>, &impl Key),
        mut look: impl FnMut(&mut Self, &[u8], V) -> Result<(), Stop>,
    ) -> Result<(), Stop>
    where
        V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>,
    {
        let mut look = |desk: &mut Self, key: &[u8], value: &[u8]| look(desk, key, table.decode(value)?).map(|()| true);
        self.walk_open_raw_rows(table.id, group.as_ref(), prefix.to_bytes(), &mut look)
    }

    fn walk_open_raw_rows(
        &mut self,
        table: TableId,
        group: Option<&Group>,
        prefix: Vec<u8>,
        look: &mut Look<'_, Self>,
    ) -> Result<(), Stop> {
        if !pending::is_table_indexed(self.rows, table)? {
            return self.walk_raw_rows(table, prefix, &mut |desk, key, value| {
                let is_wanted =
                    pending::open_task_group(table, value)?.is_some_and(|own| group.is_none_or(|it| *it == own));
                if is_wanted { look(desk, key, value) } else { Ok(true) }
            });
        }
        self.walk_raw_rows(PENDING.id, OpenTaskKey::new(table, group, &prefix).to_bytes(), &mut |desk, _, key| {
            let key = PENDING.decode(key)?;
            desk.rows.read(table, &key)?.map_or(Ok(true), |value| look(desk, &key, &value))
        })
    }

    /// Shows `look` the rows under a prefix as they are stored. `look` says whether later rows are wanted.
    fn walk_raw_rows(&mut self, table: TableId, mut from: Vec<u8>, look: &mut Look<'_, Self>) -> Result<(), Stop> {
        let end = first_key_after_prefix(&from);
        let end = end.as_deref().map_or(Bound::Unbounded, Bound::Excluded);
        while self.may_continue_else_mark_cut() {
            let found = self.rows.scan(table, &from, end, FETCH_ROWS)?;
            for (key, value) in &found {
                if !self.may_continue_else_mark_cut() || !look(self, key, value)? {
                    return Ok(());
                }
            }
            let Some((last, _)) = found.get(FETCH_ROWS - 1) else { break };
            from = [last.as_slice(), &[0]].concat();
        }
        Ok(())
    }

    /// Tries the step. It is the person's turn if the rules grant it, or miss only what is typed with it, such as supervisors.
    fn add_entry_by_dry_run(&mut self, mut entry: Entry, step: Command) -> Result<(), Stop> {
        match dry_run::simulate_command(self.rows, self.who.key, self.wall, &step) {
            Ok(records) => {
                if let Some(record) = records.first() {
                    entry.rule.clone_from(&record.rule);
                    if let Some(role) = record.fact_as_text(Fact::Role).and_then(|role| role.parse().ok()) {
                        entry.roles = vec![role];
                    }
                }
            }
            Err(Stop::Refused(refusal)) if refusal.reason == Reason::FieldMissing => entry.rule = refusal.rule,
            Err(Stop::Refused(refusal)) if viewed::is_not_viewed_refusal(&refusal) => entry.rule = refusal.rule,
            // Else nobody would learn that it must be withdrawn, and a secret would stay.
            Err(Stop::Refused(refusal))
                if refusal.message.id() == Some("signer-revoked")
                    && [Kind::ExecuteDisposal, Kind::HandOverRemoval, Kind::ExecuteRemoval].contains(&entry.kind) =>
            {
                (entry.rule, entry.concern) = (refusal.rule, refusal.message);
            }
            Err(Stop::Refused(_)) => {
                self.add_waiting_entry(entry, step.act());
                return Ok(());
            }
            Err(stop @ Stop::Rows(_)) => return Err(stop),
        }
        entry.needs_signature = signed_decision::asked(self.rows, &step)?.is_some();
        self.add_entry(entry, step.act());
        Ok(())
    }

    fn add_entry(&mut self, mut entry: Entry, act: Act) {
        let own = entry.roles.iter().chain(act.roles()).copied().find(|role| self.has_role(*role));
        // By a mandate, people approve in a role that is not their own.
        if entry.kind != Kind::ApproveRequest {
            entry.roles = own.into_iter().collect();
        }
        self.entries.push(entry);
    }

    /// Only the person who began a matter is told that it waits for others.
    fn add_waiting_entry(&mut self, mut entry: Entry, act: Act) {
        if entry.from.as_ref() == Some(&self.who.id) && self.waiting.len() < limits::INBOX_ENTRIES_MAX {
            if entry.roles.is_empty() {
                entry.roles = act.roles().to_vec();
            }
            self.waiting.push(entry);
        }
    }
}

type Look<'a, D> = dyn FnMut(&mut D, &[u8], &[u8]) -> Result<bool, Stop> + 'a;

/// The name that is the whole of a key.
fn parse_name_key<T: std::str::FromStr>(key: &[u8]) -> Option<T> {
    str::from_utf8(key.strip_suffix(&[0])?).ok()?.parse().ok()
}
