//! Looks through one list for one person, with a bounded amount of work. It tries steps on rows that are thrown away.

use std::ops::Bound;

use strongroom_profile::{act::Act, inbox::Kind};
use strongroom_types::{
    Reason, Role, UnixMillis, limits,
    rows::{Key, Rows, Table, TableId, first_key_after_prefix},
};

use super::entry::Entry;
use crate::{
    base::{clock, meter::Meter, record::Fact, step::Stop},
    command::Command,
    dry_run,
    pending::{self, Group, OpenTaskKey, PENDING},
    registers::access::PrincipalRow,
    request::viewed,
    signed_decision,
};

/// The most that looking through one list may cost, in short rows read in order.
pub(super) const LIST_COST_MAX: usize = 60_000;

/// Rows that are fetched at a time.
const FETCH_ROWS: usize = 64;

/// Stands for what the person would type.
pub(super) const TYPED: &str = "-";

/// One list while it is looked through for one person.
pub(super) struct Desk<'a> {
    pub(super) rows: &'a dyn Rows,
    pub(super) meter: &'a Meter<'a>,
    pub(super) who: &'a PrincipalRow,
    wall: UnixMillis,
    pub(super) now: UnixMillis,
    pub(super) entries: Vec<Entry>,
    pub(super) waiting: Vec<Entry>,
    pub(super) is_cut: bool,
}

impl<'a> Desk<'a> {
    pub(super) fn new(meter: &'a Meter<'a>, who: &'a PrincipalRow, wall: UnixMillis) -> Result<Self, Stop> {
        let now = clock::read(meter)?.clamp_wall_time(wall);
        Ok(Self { rows: meter, meter, who, wall, now, entries: Vec::new(), waiting: Vec::new(), is_cut: false })
    }

    pub(super) fn has_role(&self, role: Role) -> bool {
        self.who.roles.contains(&role)
    }

    /// Asked before each further piece of work. After a no, the list counts as cut.
    pub(super) fn may_continue_else_mark_cut(&mut self) -> bool {
        let goes_on = self.meter.cost() < LIST_COST_MAX && self.entries.len() < limits::INBOX_ENTRIES_MAX;
        self.is_cut |= !goes_on;
        goes_on
    }

    /// Shows `look` the rows under a prefix, for as long as the list goes on.
    pub(super) fn for_each_row<K: Key, V>(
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
    pub(super) fn for_each_open_row<K: Key, V>(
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

    pub(super) fn walk_open_raw_rows(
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
    pub(super) fn walk_raw_rows(
        &mut self,
        table: TableId,
        mut from: Vec<u8>,
        look: &mut Look<'_, Self>,
    ) -> Result<(), Stop> {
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
    pub(super) fn add_entry_by_dry_run(&mut self, mut entry: Entry, step: Command) -> Result<(), Stop> {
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

    pub(super) fn add_entry(&mut self, mut entry: Entry, act: Act) {
        let own = entry.roles.iter().chain(act.roles()).copied().find(|role| self.has_role(*role));
        // By a mandate, people approve in a role that is not their own.
        if entry.kind != Kind::ApproveRequest {
            entry.roles = own.into_iter().collect();
        }
        self.entries.push(entry);
    }

    /// Only the person who began a matter is told that it waits for others.
    pub(super) fn add_waiting_entry(&mut self, mut entry: Entry, act: Act) {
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
pub(super) fn parse_name_key<T: std::str::FromStr>(key: &[u8]) -> Option<T> {
    str::from_utf8(key.strip_suffix(&[0])?).ok()?.parse().ok()
}
