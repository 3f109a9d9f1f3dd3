//! Records as people read them. The exact bytes and the salt go along, so that readers can check the text against them.

use std::collections::BTreeMap;

use strongroom_custody::request::session::{SESSIONS, SessionRow};
use strongroom_custody::request::uses::RESTRICTED_FIELDS;
use strongroom_custody::{Record, RecordedActor, Value, base::record::Fact, keeping};
use strongroom_ledger::tree::{self, StoredRecord};
use strongroom_profile::words::NOT_SHOWN;
use strongroom_proto::catalog;
use strongroom_types::{SessionId, states::Class};

use super::{item_rights, masking, prelude::*};

/// The facts that a restriction hides in an item's records.
const WORDS: [Fact; 3] = [Fact::FileName, Fact::FileNameBytes, Fact::LabelValue];

/// Removes file name and labels from a record's facts, if one of its items is restricted and the caller may not see
/// restricted items. Removes a hold's query likewise. Returns whether it removed anything.
pub(super) fn redact_restricted_facts(
    look: &ReadContext<'_>,
    items: &[ItemId],
    facts: &mut BTreeMap<String, String>,
) -> Result<bool, RowError> {
    let hides_query = facts.contains_key(Fact::Hold.name()) && !masking::may_read_hold_search_terms(&look.principal);
    let had_query = hides_query && facts.remove(Fact::Query.name()).is_some();
    let is_word = |name: &String| WORDS.iter().any(|fact| fact.name() == name);
    if keeping::may_see_restricted_text(&look.principal) || !facts.keys().any(is_word) {
        return Ok(had_query);
    }
    for item in items {
        if keeping::protection_in_effect(look.rows, *item)?.is_text_hidden() {
            facts.retain(|name, _| !is_word(name));
            return Ok(true);
        }
    }
    Ok(had_query)
}

/// Withholds what a form says of a restricted item, as the register does. A typed value may be about any item of the
/// record, so it is withheld in the history of the others too. Returns whether it withheld anything.
pub(super) fn redact_restricted_fields(
    look: &ReadContext<'_>,
    record: &Record,
    facts: &mut BTreeMap<String, String>,
) -> Result<bool, RowError> {
    let Some(form) = facts.get_mut(Fact::Form.name()) else { return Ok(false) };
    let withhold = |line: &str| match line.split_once('=') {
        Some((name, _)) if RESTRICTED_FIELDS.contains(&name) => format!("{name}={NOT_SHOWN}"),
        Some(_) | None => line.to_owned(),
    };
    let withheld = form.split('\n').map(withhold).collect::<Vec<_>>().join("\n");
    if withheld == *form || keeping::may_see_restricted_text(&look.principal) {
        return Ok(false);
    }
    for item in &record.items {
        if keeping::protection_in_effect(look.rows, *item)?.is_text_hidden() {
            *form = withheld;
            return Ok(true);
        }
    }
    Ok(false)
}

/// Removes the reason from the facts of a record about a restriction or a state secret, unless the caller may read it on the item.
/// It stays hidden after the lifting, since it may tell of another member of the recording. Returns whether it removed one.
pub(super) fn redact_restriction_reason(
    look: &ReadContext<'_>,
    record: &Record,
    facts: &mut BTreeMap<String, String>,
) -> Result<bool, Stop> {
    Ok(hidden_reason_fact(look, record)?.is_some_and(|reason| facts.remove(reason.name()).is_some()))
}

/// The fact that says why this record restricted an item, changed the classes of a state secret, or began or withdrew
/// its removal. None if the caller may read that.
pub(super) fn hidden_reason_fact(look: &ReadContext<'_>, record: &Record) -> Result<Option<Fact>, Stop> {
    let is_secret = |class| record.fact_as_text(class) == Some(Class::StateSecret.name());
    let classifies_secret = record.act == Act::ItemClassify && (is_secret(Fact::Before) || is_secret(Fact::After));
    let reason = if [Act::ItemRestrict, Act::ItemUnrestrict, Act::SecretWithdraw].contains(&record.act) {
        Fact::ReasonGiven
    } else if classifies_secret || record.act == Act::SecretPropose {
        Fact::Basis
    } else {
        return Ok(None);
    };
    for item in &record.items {
        if !item_rights::may_access_stored_or_gone_item(look, *item)? {
            return Ok(Some(reason));
        }
    }
    Ok((!keeping::may_see_restricted_text(&look.principal)).then_some(reason))
}

/// Masks the message of a recorded refusal, as its caller saw it masked. Returns whether that changed anything.
pub(super) fn mask_refusal(
    look: &ReadContext<'_>,
    facts: &mut BTreeMap<String, String>,
    facts_typed: &mut BTreeMap<String, strongroom_proto::message::Message>,
) -> bool {
    let name = Fact::Message.name();
    let whole = facts.get(name).map(|english| typed::message_from_wire(english, facts_typed.get(name)));
    let Some(masked) = whole.and_then(|whole| masking::masked_message_if_changed(look, &whole)) else { return false };
    facts.insert(name.to_owned(), masked.render_english());
    facts_typed.insert(name.to_owned(), (&masked).into());
    true
}

/// A record, both as stored and decoded; `None` if it was erased.
pub(super) fn read(rows: &dyn Rows, seq: RecordSeq) -> Result<Option<(StoredRecord, Record)>, RowError> {
    let Some(stored) = tree::read_verified_record(rows, seq)? else { return Ok(None) };
    let record = Record::from_bytes(&stored.record)
        .map_err(|error| RowError::Corrupt { table: "records", detail: format!("{seq}: {error}") })?;
    Ok(Some((stored, record)))
}

/// The end of a session, as its record tells it.
#[derive(Clone, Copy)]
pub(super) struct SessionEnd {
    pub(super) at: UnixMillis,
    /// Whether everything had arrived.
    pub(super) is_complete: bool,
}

pub(super) fn session_begun_by(rows: &dyn Rows, begun: &Record) -> Result<Option<SessionRow>, RowError> {
    match begun.fact_as_bytes(Fact::Session).and_then(|id| SessionId::try_from(id).ok()) {
        Some(id) => SESSIONS.read(rows, &id),
        None => Ok(None),
    }
}

/// None while nobody has ended it.
pub(super) fn session_end(rows: &dyn Rows, session: Option<&SessionRow>) -> Result<Option<SessionEnd>, RowError> {
    let Some(seq) = session.and_then(|session| session.ended) else { return Ok(None) };
    let Some((_, ended)) = read(rows, seq)? else { return Ok(None) };
    let is_complete = ended.facts.get(&Fact::Complete) == Some(&Value::Flag(true));
    Ok(Some(SessionEnd { at: ended.wall, is_complete }))
}

pub(super) fn read_as_wire(rows: &dyn Rows, seq: RecordSeq) -> Result<catalog::Record, RowError> {
    let Some((stored, record)) = read(rows, seq)? else { return Ok(erased_to_wire(seq)) };
    Ok(to_wire(seq, stored, &record))
}

/// The same without the reason and the typed fields that the caller may not read, and then without the bytes, which hold them too.
pub(super) fn read_as_wire_without_hidden_texts(
    look: &ReadContext<'_>,
    seq: RecordSeq,
) -> Result<catalog::Record, Stop> {
    let Some((stored, record)) = read(look.rows, seq)? else { return Ok(erased_to_wire(seq)) };
    let mut message = to_wire(seq, stored, &record);
    let had_reason = redact_restriction_reason(look, &record, &mut message.facts)?;
    let had_fields = redact_restricted_fields(look, &record, &mut message.facts)?;
    if had_reason || had_fields {
        (message.record, message.salt) = (Bytes::new(), Bytes::new());
    }
    Ok(message)
}

fn erased_to_wire(seq: RecordSeq) -> catalog::Record {
    let [act, result] = ["erased", "done"].map(str::to_owned);
    catalog::Record { seq: seq.0, act, result, ..Default::default() }
}

fn to_wire(seq: RecordSeq, stored: StoredRecord, record: &Record) -> catalog::Record {
    catalog::Record {
        seq: seq.0,
        wall_unix_ms: record.wall.0,
        actor: actor_text(&record.stamp),
        act: record.act.name().to_owned(),
        result: record.refused.map_or("done", |reason| reason.name()).to_owned(),
        facts: facts_as_text(record),
        facts_typed: message_facts_to_wire(record),
        rule: record.rule.clone(),
        record: stored.record.into(),
        salt: Bytes::copy_from_slice(stored.salt.as_bytes()),
    }
}

/// The principal who acted. Empty if it was the cluster itself; if the key belongs to no principal, the key.
fn actor_text(stamp: &RecordedActor) -> String {
    match (&stamp.principal, stamp.key) {
        (Some(principal), _) => principal.to_string(),
        (None, Some(key)) => format!("key {}", key.short()),
        (None, None) => String::new(),
    }
}

/// The facts of a record that are messages, by name.
pub(super) fn message_facts(record: &Record) -> impl Iterator<Item = (String, Message)> {
    record.facts.keys().filter_map(|fact| Some((fact.name().to_owned(), record.fact_as_message(*fact)?)))
}

pub(super) fn message_facts_to_wire(record: &Record) -> BTreeMap<String, strongroom_proto::message::Message> {
    // Plain sentences of rules version 1 are already in the untyped facts.
    let typed = message_facts(record).filter(|(_, message)| !matches!(message, Message::Prose(_)));
    typed.map(|(name, message)| (name, (&message).into())).collect()
}

fn facts_as_text(record: &Record) -> BTreeMap<String, String> {
    let mut facts: BTreeMap<_, _> =
        record.facts.iter().map(|(fact, value)| (fact.name().to_owned(), value.to_string())).collect();
    facts.extend(message_facts(record).map(|(name, message)| (name, message.render_english())));
    if let Some(node) = record.stamp.node {
        facts.entry("by_node".to_owned()).or_insert_with(|| node.to_string());
    }
    if !record.items.is_empty() {
        let items: Vec<_> = record.items.iter().map(ToString::to_string).collect();
        facts.insert("items".to_owned(), items.join(" "));
    }
    facts
}
