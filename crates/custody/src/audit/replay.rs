//! Makes what decides retention anew, from records alone: an auditor's way to see that the state is what was recorded.
//!
//! Written apart from the rules on purpose. Those decide; this only follows what was decided, so that a row that
//! changed without its record, or a record that changed, comes out as a difference at the next digest or row.

mod steps;

use strongroom_profile::act::Act;
use strongroom_types::{
    ActivityId, BatchId, CaseId, CorrectionId, ItemId, Message, PrincipalId, ProfileName, Reason, RecordSeq, ToMessage,
    UnixMillis, Unknown, msg,
    rows::{Key, MemoryRows, RowError, Rows, Table, TableId, encode},
};

use crate::{
    audit::{
        digest::RowHashSum,
        passkeys::Passkeys,
        replay::steps::STEPS,
        retained::{
            ACTIVITIES_BY_ITEM, ACTIVITY_KEEPING, CASE_ITEMS, CASES, CORRECTIONS, DISPOSAL_BY_ITEM, DISPOSAL_ITEMS,
            ITEMS, KEEPING, KeptCase, KeptFate,
        },
        version_1::Version,
    },
    base::{
        cluster::newest_first_key,
        record::{Fact, Record, Value},
        rules,
    },
    keeping::{
        KeepingRow,
        case::{CaseArchiving, CaseFileTerm},
        correction::Mistake,
    },
};

/// Rows as the records so far give them.
#[derive(Clone, Debug, Default)]
pub struct Replay {
    rows: MemoryRows,
    sum: RowHashSum,
    version: Version,
    passkeys: Passkeys,
    /// The batch that was executed last, and how many records of items that dropped out of it are still to come.
    dropping: Option<(BatchId, u64)>,
}

/// A recorded digest beside what the records before it give.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DigestComparison {
    pub seq: RecordSeq,
    /// Its compliance time.
    pub t: UnixMillis,
    /// The digest that it says.
    pub recorded: [u8; 32],
    /// The number of rows that it says.
    pub recorded_rows: u64,
    /// The digest of the rows that the records give.
    pub replayed: [u8; 32],
    /// How many those are.
    pub replayed_rows: u64,
}

impl DigestComparison {
    /// Whether they are the same.
    #[must_use]
    pub fn digests_match(&self) -> bool {
        (self.recorded, self.recorded_rows) == (self.replayed, self.replayed_rows)
    }
}

/// A record that cannot be followed.
#[derive(Debug, thiserror::Error, ToMessage)]
#[message("replay-record-failed", record = seq, act = Message::term(act.name()), problem = what)]
pub struct ReplayError {
    pub seq: RecordSeq,
    pub act: Act,
    /// Why it cannot be followed.
    pub what: Message,
}

/// A row that is not as the records say.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RowDifference {
    /// Its stored key: the table's number, then the key.
    pub key: Vec<u8>,
    /// The row that the records give; none if they give no such row.
    pub recorded: Option<Vec<u8>>,
    /// The row that was found; none if there is no such row.
    pub found: Option<Vec<u8>>,
}

impl Replay {
    /// Follows the next record, which was appended at compliance time `t`. A digest is compared and followed by nothing.
    pub fn apply_record(
        &mut self,
        seq: RecordSeq,
        t: UnixMillis,
        record: &Record,
    ) -> Result<Option<DigestComparison>, ReplayError> {
        let said = Said { seq, t, record };
        let failed = |what| ReplayError { seq, act: record.act, what };
        if let Some(reason) = record.refused {
            self.replay_dropped_batch_item(&said, reason).map_err(failed)?;
            return Ok(None);
        }
        self.passkeys.apply_record(record).map_err(failed)?;
        self.version.apply_record(seq, record);
        if record.act == Act::LedgerDigest {
            return self.compare_digest(&said).map(Some).map_err(failed);
        }
        if let Some((_, step)) = STEPS.iter().find(|(act, _)| *act == record.act) {
            step(self, &said).map_err(failed)?;
        }
        Ok(None)
    }

    /// The results of checking passkeys.
    #[must_use]
    pub const fn passkeys(&self) -> &Passkeys {
        &self.passkeys
    }

    /// How many rows there are, and their sum.
    #[must_use]
    pub const fn row_hash_sum(&self) -> &RowHashSum {
        &self.sum
    }

    /// The first digest that agrees only as one of data version 1, where no migration has followed it. At the end of a ledger
    /// this is a difference: a later version must not leave those rows out.
    #[must_use]
    pub fn first_unmigrated_digest(&self) -> Option<RecordSeq> {
        self.version.version_1_sum_and_seq().map(|(_, since)| since)
    }

    pub(crate) const fn rows(&self) -> &MemoryRows {
        &self.rows
    }

    /// The first row behind `after` and up to `last` that differs from what was found there; `found` is in order of the
    /// stored keys and complete. No `last` means up to the end.
    #[must_use]
    pub fn first_difference(
        &self,
        after: &[u8],
        last: Option<&[u8]>,
        found: &[(Vec<u8>, Vec<u8>)],
    ) -> Option<RowDifference> {
        let stored = |(table, key, value): (TableId, &[u8], &[u8])| ([&[table.0], key].concat(), value.to_vec());
        let inside = |key: &[u8]| key > after && last.is_none_or(|last| key <= last);
        let mut ours = self.rows.iter().map(stored).filter(|(key, _)| inside(key)).peekable();
        let mut theirs = found.iter().peekable();
        loop {
            let key = match (ours.peek(), theirs.peek()) {
                (None, None) => return None,
                (Some((key, _)), None) => key.clone(),
                (None, Some((key, _))) => key.clone(),
                (Some((ours, _)), Some((theirs, _))) => ours.min(theirs).clone(),
            };
            let recorded = ours.next_if(|(ours, _)| *ours == key).map(|(_, value)| value);
            let found = theirs.next_if(|(theirs, _)| *theirs == key).map(|(_, value)| value.clone());
            if recorded != found {
                return Some(RowDifference { key, recorded, found });
            }
        }
    }

    /// One item of a batch drops out at its execution, which has a record of its own behind that of the execution. A
    /// whole command that is refused changes nothing.
    fn replay_dropped_batch_item(&mut self, said: &Said<'_>, reason: Reason) -> Result<(), Message> {
        if said.record.act != Act::DisposalExecute {
            return Ok(());
        }
        let Some((batch, left)) = self.dropping else { return Ok(()) };
        self.dropping = left.checked_sub(1).filter(|left| *left > 0).map(|left| (batch, left));
        let item = said.require_single_item()?;
        self.remove_row(&DISPOSAL_BY_ITEM, &item)?;
        self.write_row(&DISPOSAL_ITEMS, &(batch, item), &KeptFate { fate: reason.name().to_owned() })
    }

    fn compare_digest(&self, said: &Said<'_>) -> Result<DigestComparison, Message> {
        let sum = self.version.version_1_sum_and_seq().map_or(&self.sum, |(sum, _)| sum);
        Ok(DigestComparison {
            seq: said.seq,
            t: said.t,
            recorded: said.require_digest(Fact::Digest)?,
            recorded_rows: said.require_number(Fact::Count)?,
            replayed: sum.hash.digest(),
            replayed_rows: sum.rows,
        })
    }

    fn write_row<K: Key, V>(&mut self, table: &Table<K, V>, key: &K, value: &V) -> Result<(), Message>
    where
        V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>,
    {
        self.set_or_remove_raw_row(table.id, &key.to_bytes(), Some(encode(value)))
    }

    fn remove_row<K: Key, V>(&mut self, table: &Table<K, V>, key: &K) -> Result<(), Message> {
        self.set_or_remove_raw_row(table.id, &key.to_bytes(), None)
    }

    fn set_or_remove_raw_row(&mut self, table: TableId, key: &[u8], new: Option<Vec<u8>>) -> Result<(), Message> {
        let old = self.rows.read(table, key).map_err(|error| error.to_message())?;
        let change = |sum: &mut RowHashSum| sum.apply_row_change(table, key, old.as_deref(), new.as_deref());
        self.version.apply_row_change(&self.sum, table, change);
        change(&mut self.sum);
        match new {
            Some(new) => self.rows.write(table, key, new),
            None => self.rows.remove(table, key),
        }
        Ok(())
    }

    /// A row that earlier records made.
    fn require_row<K: Key, V>(&self, table: &Table<K, V>, key: &K, what: impl ToMessage) -> Result<V, Message>
    where
        V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>,
    {
        self.read_row(table, key)?.ok_or_else(|| msg!("replay-subject-unknown", subject = what))
    }

    fn read_row<K: Key, V>(&self, table: &Table<K, V>, key: &K) -> Result<Option<V>, Message>
    where
        V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>,
    {
        table.read(&self.rows, key).map_err(|error: RowError| error.to_message())
    }

    fn read_keeping_row(&self, item: ItemId) -> Result<KeepingRow, Message> {
        Ok(self.read_row(&KEEPING, &item)?.unwrap_or_default())
    }

    /// Activities that an item was ever part of.
    fn activities_of_item(&self, item: ItemId) -> Result<Vec<ActivityId>, Message> {
        let sent_with = self.read_row(&ITEMS, &item)?.and_then(|row| row.activity);
        let attached =
            ACTIVITIES_BY_ITEM.scan(&self.rows, &item, None, usize::MAX).map_err(|error| error.to_message())?;
        Ok(sent_with.into_iter().chain(attached.into_iter().map(|(_, activity)| activity)).collect())
    }

    fn require_case(&self, case: &CaseId) -> Result<KeptCase, Message> {
        self.require_row(&CASES, case, msg!("the-case", case))
    }

    /// Whether a correction is in force at compliance time `t`.
    fn is_correction_in_force(&self, id: Option<CorrectionId>, t: UnixMillis) -> Result<bool, Message> {
        let Some(id) = id else { return Ok(false) };
        let row = self.read_row(&CORRECTIONS, &newest_first_key(id.0))?;
        Ok(row.is_some_and(|row| row.withdrawn.is_none() && row.in_force.is_some_and(|from| from <= t)))
    }

    /// Lets what is mistaken name `to` where it names `from`. What another correction is about stays as it is.
    fn replace_correction_id_on_mistake(
        &mut self,
        mistake: &Mistake,
        from: Option<CorrectionId>,
        to: Option<CorrectionId>,
    ) -> Result<(), Message> {
        let unset = || msg!("replay-correction-target-unset");
        let change = |named: &mut Option<CorrectionId>| {
            if *named == from {
                *named = to;
            }
        };
        match mistake {
            Mistake::Extension(item, seq) => {
                let mut row = self.read_keeping_row(*item)?;
                change(&mut row.extensions.iter_mut().find(|one| one.seq == *seq).ok_or_else(unset)?.corrected);
                self.write_row(&KEEPING, item, &row)
            }
            Mistake::Trigger(item, seq) => {
                let mut row = self.read_keeping_row(*item)?;
                if let Some(one) = row.triggers.iter_mut().find(|one| one.seq == *seq) {
                    change(&mut one.corrected);
                    return self.write_row(&KEEPING, item, &row);
                }
                let mut found = Err(unset());
                for activity in self.activities_of_item(*item)? {
                    let mut row = self.read_row(&ACTIVITY_KEEPING, &activity)?.unwrap_or_default();
                    if let Some(one) = row.triggers.iter_mut().find(|one| one.seq == *seq) {
                        change(&mut one.corrected);
                        found = Ok(());
                        self.write_row(&ACTIVITY_KEEPING, &activity, &row)?;
                    }
                }
                found
            }
            Mistake::Binding(case, item) => {
                let key = (case.clone(), *item);
                let mut row = self.read_row(&CASE_ITEMS, &key)?.ok_or_else(unset)?;
                change(&mut row.corrected);
                self.write_row(&CASE_ITEMS, &key, &row)
            }
            Mistake::Archive(case, seq, _) => {
                let mut row = self.require_case(case)?;
                change(&mut row.archives.iter_mut().find(|one| one.seq == *seq).ok_or_else(unset)?.corrected);
                self.write_row(&CASES, case, &row)
            }
            Mistake::Outages(_) => Ok(()),
        }
    }
}

/// The rules version that this record puts in force, if it is later than this program's. Such rules may keep other rows for
/// the same records.
#[must_use]
pub fn find_unsupported_rules_version(record: &Record) -> Option<Unknown> {
    let state = record.fact_as_message(Fact::State)?;
    if record.act != Act::NodeChange || record.refused.is_some() {
        return None;
    }
    state.id().filter(|id| ["state-rules-first", "state-rules-raised"].contains(id))?;
    let version = |part: &Message| if let Message::Number(number) = part { u64::try_from(*number).ok() } else { None };
    let newest = state.self_and_nested_parts().into_iter().filter_map(version).max()?;
    (newest > rules::CURRENT.into()).then_some(Unknown::Rules(newest))
}

/// A record and where it stands.
struct Said<'a> {
    seq: RecordSeq,
    t: UnixMillis,
    record: &'a Record,
}

impl Said<'_> {
    fn require_single_item(&self) -> Result<ItemId, Message> {
        match self.record.items.as_slice() {
            [item] => Ok(*item),
            items => Err(msg!("replay-item-count-wrong", count = items.len())),
        }
    }

    fn require_actor(&self) -> Result<PrincipalId, Message> {
        self.record.stamp.principal.clone().ok_or_else(|| msg!("replay-actor-missing"))
    }

    fn require_text(&self, fact: Fact) -> Result<&str, Message> {
        self.record.fact_as_text(fact).ok_or_else(|| missing_fact_message(fact))
    }

    fn require_parsed<T: std::str::FromStr>(&self, fact: Fact) -> Result<T, Message> {
        parse_fact(self.require_text(fact)?, Message::term(fact.name()))
    }

    /// The names of a list, one a line; none where the fact is not there.
    fn parse_list<T: std::str::FromStr>(&self, fact: Fact) -> Result<Vec<T>, Message> {
        self.record
            .fact_as_text(fact)
            .into_iter()
            .flat_map(str::lines)
            .map(|line| parse_fact(line, Message::term(fact.name())))
            .collect()
    }

    fn require_number(&self, fact: Fact) -> Result<u64, Message> {
        self.record.fact_as_number(fact).ok_or_else(|| missing_fact_message(fact))
    }

    fn require_time(&self, fact: Fact) -> Result<UnixMillis, Message> {
        self.record.fact_as_time(fact).ok_or_else(|| missing_fact_message(fact))
    }

    fn require_digest(&self, fact: Fact) -> Result<[u8; 32], Message> {
        self.record
            .fact_as_bytes(fact)
            .and_then(|bytes| bytes.try_into().ok())
            .ok_or_else(|| missing_fact_message(fact))
    }

    /// Whether a fact is there and says yes.
    fn is_flag_set(&self, fact: Fact) -> bool {
        self.record.facts.get(&fact) == Some(&Value::Flag(true))
    }

    /// The name and version of a profile.
    fn require_profile_version(&self) -> Result<(ProfileName, u64), Message> {
        parse_profile_version(self.require_text(Fact::Profile)?)
    }

    fn require_case_archiving(&self) -> Result<CaseArchiving, Message> {
        Ok(CaseArchiving {
            date: self.require_time(Fact::ArchiveDate)?,
            term: parse_case_file_term(self.require_text(Fact::Term)?)?,
        })
    }

    fn require_correction_id(&self) -> Result<CorrectionId, Message> {
        Ok(CorrectionId(self.require_number(Fact::Correction)?))
    }
}

fn missing_fact_message(fact: Fact) -> Message {
    msg!("replay-fact-missing", fact = fact.name())
}

fn parse_fact<T: std::str::FromStr>(text: &str, what: Message) -> Result<T, Message> {
    text.parse().map_err(|_| msg!("replay-value-invalid", text = Message::quoted(text), kind = what))
}

fn parse_profile_version(text: &str) -> Result<(ProfileName, u64), Message> {
    let (name, version) =
        text.rsplit_once('@').ok_or_else(|| msg!("replay-profile-version-invalid", text = Message::quoted(text)))?;
    Ok((parse_fact(name, Message::term("profile"))?, parse_fact(version, Message::term("version"))?))
}

fn parse_case_file_term(text: &str) -> Result<CaseFileTerm, Message> {
    match text.strip_suffix(" months") {
        Some(months) => Ok(CaseFileTerm::Months(parse_fact(months, msg!("the-number-of-months"))?)),
        None if text == CaseFileTerm::Permanent.to_string() => Ok(CaseFileTerm::Permanent),
        None => Err(msg!("replay-term-invalid", text = Message::quoted(text))),
    }
}
