//! Records as people read them. The exact bytes and the salt go along, so that readers can check the text against them.

use std::collections::BTreeMap;

use strongroom_custody::{Record, RecordedActor, base::record::Fact, keeping};
use strongroom_ledger::tree::{self, StoredRecord};
use strongroom_proto::catalog;

use super::{masking, prelude::*};

/// The facts that a restriction hides in an item's records.
const WORDS: [Fact; 3] = [Fact::FileName, Fact::FileNameBytes, Fact::LabelValue];

/// Removes file name and labels from a record's facts, if one of its items is restricted and the caller may not see
/// restricted items. Returns whether it removed anything.
pub(super) fn hide_words(
    look: &ReadContext<'_>,
    items: &[ItemId],
    facts: &mut BTreeMap<String, String>,
) -> Result<bool, RowError> {
    let is_word = |name: &String| WORDS.iter().any(|fact| fact.name() == name);
    if keeping::sees_restricted(&look.principal) || !facts.keys().any(is_word) {
        return Ok(false);
    }
    for item in items {
        if keeping::in_effect(look.rows, *item)?.is_guarded() {
            facts.retain(|name, _| !is_word(name));
            return Ok(true);
        }
    }
    Ok(false)
}

/// Masks the message of a recorded refusal, as its caller saw it masked. Returns whether that changed anything.
pub(super) fn mask_refusal(
    look: &ReadContext<'_>,
    facts: &mut BTreeMap<String, String>,
    facts_typed: &mut BTreeMap<String, strongroom_proto::message::Message>,
) -> bool {
    let name = Fact::Message.name();
    let whole = facts.get(name).map(|english| typed::read(english, facts_typed.get(name)));
    let Some(masked) = whole.and_then(|whole| masking::message(look, &whole)) else { return false };
    facts.insert(name.to_owned(), masked.english());
    facts_typed.insert(name.to_owned(), (&masked).into());
    true
}

/// A record, both as stored and decoded; `None` if it was erased.
pub(super) fn read(rows: &dyn Rows, seq: RecordSeq) -> Result<Option<(StoredRecord, Record)>, RowError> {
    let Some(stored) = tree::record(rows, seq)? else { return Ok(None) };
    let record = Record::from_bytes(&stored.record)
        .map_err(|error| RowError::Corrupt { table: "records", detail: format!("{seq}: {error}") })?;
    Ok(Some((stored, record)))
}

pub(super) fn message(rows: &dyn Rows, seq: RecordSeq) -> Result<catalog::Record, RowError> {
    let Some((stored, record)) = read(rows, seq)? else {
        let [act, result] = ["erased", "done"].map(str::to_owned);
        return Ok(catalog::Record { seq: seq.0, act, result, ..Default::default() });
    };
    Ok(catalog::Record {
        seq: seq.0,
        wall_unix_ms: record.wall.0,
        actor: actor(&record.stamp),
        act: record.act.name().to_owned(),
        result: record.refused.map_or("done", |reason| reason.name()).to_owned(),
        facts: facts(&record),
        facts_typed: typed_facts(&record),
        rule: record.rule,
        record: stored.record.into(),
        salt: Bytes::copy_from_slice(stored.salt.as_bytes()),
    })
}

/// The principal who acted. Empty if it was the cluster itself; if the key belongs to no principal, the key.
fn actor(stamp: &RecordedActor) -> String {
    match (&stamp.principal, stamp.key) {
        (Some(principal), _) => principal.to_string(),
        (None, Some(key)) => format!("key {}", key.short()),
        (None, None) => String::new(),
    }
}

/// The facts of a record that are messages, by name.
pub(super) fn messages(record: &Record) -> impl Iterator<Item = (String, Message)> {
    record.facts.keys().filter_map(|fact| Some((fact.name().to_owned(), record.message(*fact)?)))
}

pub(super) fn typed_facts(record: &Record) -> BTreeMap<String, strongroom_proto::message::Message> {
    // Plain sentences of rules version 1 are already in the untyped facts.
    let typed = messages(record).filter(|(_, message)| !matches!(message, Message::Prose(_)));
    typed.map(|(name, message)| (name, (&message).into())).collect()
}

fn facts(record: &Record) -> BTreeMap<String, String> {
    let mut facts: BTreeMap<_, _> =
        record.facts.iter().map(|(fact, value)| (fact.name().to_owned(), value.to_string())).collect();
    facts.extend(messages(record).map(|(name, message)| (name, message.english())));
    if let Some(node) = record.stamp.node {
        facts.entry("by_node".to_owned()).or_insert_with(|| node.to_string());
    }
    if !record.items.is_empty() {
        let items: Vec<_> = record.items.iter().map(ToString::to_string).collect();
        facts.insert("items".to_owned(), items.join(" "));
    }
    facts
}
