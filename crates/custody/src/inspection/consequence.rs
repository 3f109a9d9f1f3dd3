//! Consequences 责任追究 (R-000-29, R-002-21, R-004-23): what the office decided about somebody after a fault. The cluster judges
//! nothing. It records which of the text's sanctions was imposed, on whom, by whom and why, and shows that in the trail of
//! responsibility. An entry is never changed: a further one corrects it or takes it back.

use strongroom_profile::{
    Profile,
    act::Act,
    words::{self, Of},
};
use strongroom_types::{
    ActivityId, Cite, ItemId, Joint, Message, RecordSeq, Refusal, Rule, limits, msg,
    rows::{Key, RowError, Rows, Table},
};

use crate::{
    base::{
        check::{check_required_field, check_text_length},
        record::Fact,
        step::Stop,
    },
    field::activity,
    item::read_sealed,
    keeping::transfer::check_rights_over_item,
    registers::{access::require_within_unit, decision::Decision},
    rulebook::in_force::{newest_profile, profile_of_unit},
};

/// Consequences by what they are about and their record.
pub const CONSEQUENCES: Table<(FaultSubject, RecordSeq), ()> = Table::new(32, "consequences");

/// Where the fault was.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum FaultSubject {
    #[n(0)]
    Item(#[n(0)] ItemId),
    /// An activity, such as one that nobody recorded.
    #[n(1)]
    Activity(#[n(0)] ActivityId),
}

impl Key for FaultSubject {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        match self {
            Self::Item(item) => (0_u64, item).write_to(bytes),
            Self::Activity(activity) => (1_u64, activity).write_to(bytes),
        }
    }
}

/// Enters what was decided about somebody.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct EnterConsequence {
    #[n(0)]
    pub about: FaultSubject,
    /// Whom it concerns: a principal, or a name.
    #[n(1)]
    pub person: String,
    /// The sanction, by its code or words; empty where an earlier entry is taken back.
    #[n(2)]
    pub sanction: String,
    #[n(3)]
    pub decided_by: String,
    /// Number of the decision 文号; may be empty.
    #[n(4)]
    pub document: String,
    #[n(5)]
    pub reason: String,
    /// The entry that this one corrects or takes back.
    #[n(6)]
    pub corrects: Option<RecordSeq>,
}

impl EnterConsequence {
    pub(crate) fn item(&self) -> Option<ItemId> {
        match self.about {
            FaultSubject::Item(item) => Some(item),
            FaultSubject::Activity(_) => None,
        }
    }
}

/// Records of what was decided after a fault in this activity.
pub fn record_seqs_for_activity(
    rows: &(impl Rows + ?Sized),
    activity: &ActivityId,
) -> Result<Vec<RecordSeq>, RowError> {
    let found = CONSEQUENCES.scan(rows, &FaultSubject::Activity(activity.clone()), None, limits::PAGE_ROWS_MAX)?;
    let seq = |(key, ()): (Vec<u8>, ())| match key.last_chunk() {
        Some(seq) => Ok(RecordSeq(u64::from_be_bytes(*seq))),
        None => Err(RowError::Corrupt { table: CONSEQUENCES.name, detail: "a key is too short".to_owned() }),
    };
    found.into_iter().map(seq).collect()
}

pub(crate) fn record_consequence(decision: &mut Decision<'_>, command: &EnterConsequence) -> Result<RecordSeq, Stop> {
    let by = decision.authorize(Act::ConsequenceEnter)?;
    let profile = match &command.about {
        FaultSubject::Item(id) => {
            let item = read_sealed(&*decision.rows, *id)?;
            check_rights_over_item(&*decision.rows, &by, *id, &item)?;
            newest_profile(&*decision.rows, &item.retention.profile)?.1.profile.clone()
        }
        FaultSubject::Activity(id) => {
            let unit = activity::read(&*decision.rows, id)?.unit;
            require_within_unit(&by, &unit)?;
            profile_of_unit(&*decision.rows, &unit)?
        }
    };
    let cite = rule_to_cite(&profile);
    check_required_field(msg!("the-consequence-person"), &command.person, cite)?;
    check_required_field(msg!("the-reason"), &command.reason, cite)?;
    check_required_field(msg!("the-consequence-decider"), &command.decided_by, cite)?;
    check_text_length(msg!("the-document"), &command.document)?;
    if let Some(seq) = command.corrects
        && CONSEQUENCES.read(&*decision.rows, &(command.about.clone(), seq))?.is_none()
    {
        return Err(Refusal::not_found(msg!("the-consequence-to-correct", record = seq)).into());
    }
    let mut facts = facts!(Principal = &command.person, DecidedBy = &command.decided_by, ReasonGiven = &command.reason);
    if !command.sanction.trim().is_empty() || command.corrects.is_none() {
        facts.insert(Fact::Sanction, resolve_sanction_wording(&profile, &command.sanction)?.into());
    }
    if !command.document.is_empty() {
        facts.insert(Fact::Document, command.document.as_str().into());
    }
    facts.extend(Fact::Corrects.pair_with_value_if_some(command.corrects.map(|seq| seq.0)));
    if let FaultSubject::Activity(activity) = &command.about {
        facts.insert(Fact::Activity, activity.into());
    }
    CONSEQUENCES.write(decision.rows, &(command.about.clone(), decision.next_seq()), &());
    Ok(decision.append_record(Act::ConsequenceEnter, cite, command.item().into_iter().collect(), facts))
}

/// The sanction in the words of the text. Where the text names none, the office's own words are taken.
fn resolve_sanction_wording(profile: &Profile, said: &str) -> Result<String, Refusal> {
    check_required_field(msg!("the-consequence-sanction"), said, rule_to_cite(profile))?;
    let Some(stated) = &profile.accountability else { return Ok(said.to_owned()) };
    let code = words::resolve_code(&words::profile_words(profile), Of::Sanction, said)?;
    if let Some(known) = stated.sanctions.iter().find(|known| known.code == code) {
        return Ok(known.words.clone());
    }
    let known: Vec<_> = stated.sanctions.iter().map(|known| format!("{} {}", known.code, known.words)).collect();
    refuse!(
        InvalidArgument,
        &stated.source,
        msg!("consequence-sanction-unknown", profile = profile.name, sanction = Message::quoted(said)),
        msg!("hint-choose-one-of", choices = Joint::Semicolon.join_terms(known))
    )
}

fn rule_to_cite(profile: &Profile) -> Cite<'_> {
    let stated = profile.accountability.as_ref().map(|stated| &stated.source);
    let source = stated.or_else(|| profile.open.get("accountability")).filter(|source| !source.rule.is_empty());
    source.map_or_else(|| Rule::B10.into(), Cite::from)
}
