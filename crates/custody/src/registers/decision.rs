//! A command while it is decided: who asks, what it is about, and the records that it leaves.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::act::Act;
use strongroom_types::{
    Cite, DecisionText, ItemDigest, ItemId, KeyHash, Message, NodeId, PrincipalId, Reason, RecordSeq, Refusal, Role,
    Rule, UnixMillis, msg,
    rows::{Overlay, RowError, Rows},
};

use crate::{
    base::{
        clock,
        cluster::{CLUSTER, ClusterRow, newest_first_key},
        context::{CheckedSignature, CommandContext},
        record::{self, Actor, Fact, Facts, Record, RecordedActor, Value},
        step::{DisposalStepRow, RoleStepRow, Stop},
    },
    registers::{
        access::{self, PRINCIPALS_BY_KEY, PrincipalRow},
        console::STEPS_THROUGH,
        login::{LOGINS, LoginRow},
        passkey::{self, AcceptedPasskeySignature},
        signature::{self, NEWEST_ASSENT, SIGNED, SIGNED_DECISIONS, SignedDecisionRow},
    },
};

/// The longest assent that a record holds. A longer one lists many items, which the record names anyway.
const DECISION_TEXT_BYTES_MAX: usize = 16 << 10;

/// Reads an earlier record. Its table belongs to the ledger, which this crate does not know.
pub type EarlierRecordReader = fn(&dyn Rows, RecordSeq) -> Result<Option<Record>, RowError>;

/// Items and facts that a command names.
pub(crate) type About = (Vec<ItemId>, Facts);

/// A decision in the making: the rows as this command would leave them, and the records it would append.
pub(crate) struct Decision<'a> {
    /// The rows; dropped where the command is refused.
    pub(crate) rows: &'a mut dyn Rows,
    /// Wall time of the command, near the voters' median.
    pub(crate) wall: UnixMillis,
    pub(crate) ledger: EarlierRecordReader,
    context: &'a CommandContext,
    stamp: RecordedActor,
    /// The system in whose name steps are taken, whatever their roles.
    system: Option<PrincipalRow>,
    asked: Act,
    items: Vec<ItemId>,
    subject: Facts,
    pub(crate) records: Vec<Record>,
    /// The facts of the decider's signature, until they are in a record.
    assent: Facts,
    /// The caller's login with its key, where a console calls for them.
    pub(crate) login: Option<(KeyHash, LoginRow)>,
    /// The signature, where a passkey made it.
    pub(crate) touch: Option<AcceptedPasskeySignature>,
    /// The items that it has taken out, each with its length and digest.
    pub(crate) gone: BTreeMap<ItemId, (u64, ItemDigest)>,
}

impl<'a> Decision<'a> {
    /// A decision of an act, of what the command itself names.
    pub(crate) fn new(
        rows: &'a mut dyn Rows,
        context: &'a CommandContext,
        act: Act,
        (items, subject): About,
    ) -> Result<Self, RowError> {
        let mut decision = Self::new_without_subject(rows, context, act)?;
        decision.subject = subject;
        decision.note_items(&items);
        Ok(decision)
    }

    pub(crate) fn new_without_subject(
        rows: &'a mut dyn Rows,
        context: &'a CommandContext,
        asked: Act,
    ) -> Result<Self, RowError> {
        let wall = clock::read(&*rows)?.clamp_wall_time(context.wall);
        let stamp = resolve_recorded_actor(&*rows, &context.actor)?;
        let items = Vec::new();
        let subject = BTreeMap::new();
        let records = Vec::new();
        let login = match stamp.key {
            Some(key) => LOGINS.read(&*rows, &key)?.map(|login| (key, login)),
            None => None,
        };
        Ok(Self {
            ledger: |_, _| Ok(None),
            rows,
            wall,
            context,
            stamp,
            system: None,
            asked,
            items,
            subject,
            records,
            assent: BTreeMap::new(),
            login,
            touch: None,
            gone: BTreeMap::new(),
        })
    }
}

impl Decision<'_> {
    /// Checks the decider's signature, if the command takes one, and that it is unused. Nodes send no such commands.
    pub(crate) fn check_and_spend_signature(&mut self, asked: Option<&DecisionText>) -> Result<(), Stop> {
        let Some(assent) = asked else { return Ok(()) };
        let principal = self.authorize(self.asked)?;
        let Some(signed) = &self.context.signed else {
            return Err(signature::missing_signature_refusal(assent).into());
        };
        let clock = clock::read(&*self.rows)?;
        // A trial's clock was set ahead, the signer's was not.
        let at = signed.signature.at.plus_ms(clock.trial_ms);
        let newest = NEWEST_ASSENT.read(&*self.rows, &())?.unwrap_or_default();
        if !signature::is_fresh(&clock, self.wall, newest, at) {
            let message = msg!(
                "decision-signature-time-skew",
                act = Message::term(assent.act()),
                signed_at = signed.signature.at,
                now = self.wall
            );
            let remedy = msg!("hint-decide-again-check-clocks");
            refuse!(AssentMissing, Rule::C5, message, remedy);
        }
        let used = (principal.id.clone(), signed.key.clone());
        if SIGNED_DECISIONS.read(&*self.rows, &used)?.is_some() {
            refuse!(
                IdempotencyKeyReused,
                Rule::C5,
                msg!("signed-decision-replayed", key = signed.key),
                msg!("hint-decide-with-new-key")
            );
        }
        SIGNED_DECISIONS.write(self.rows, &used, &self.next_seq());
        NEWEST_ASSENT.write(self.rows, &(), &newest.max(at));
        self.attach_signature(assent, signed)?;
        if principal.is_person() {
            let row = SignedDecisionRow {
                by: principal.id,
                seq: self.next_seq(),
                at: self.wall,
                act: self.asked,
                subject: assent.subject().to_owned(),
                key: signature::signer_key_hash(&signed.signature),
                console: self.touch.as_ref().map(|touch| touch.console.principal.clone()),
                disowned: None,
                disowned_at: None,
            };
            SIGNED.write(self.rows, &(row.by.clone(), newest_first_key(row.seq.0)), &row);
        }
        Ok(())
    }

    /// Keeps a signature for the record. That of a passkey is checked here.
    fn attach_signature(&mut self, assent: &DecisionText, signed: &CheckedSignature) -> Result<(), Stop> {
        let CheckedSignature { key, signature } = signed;
        self.assent = facts!(
            AssentKey = key.as_str(),
            AssentTime = signature.at,
            AssentBy = signature.public_key.as_slice(),
            AssentSignature = signature.value.as_slice()
        );
        let Some(asserted) = &signature.passkey else { return Ok(()) };
        let caller = self.stamp.key.ok_or_else(passkey::unknown_passkey_refusal)?;
        let touch = passkey::check_signature(&*self.rows, &caller, assent, signed)?;
        let seq = self.next_seq();
        self.assent.insert(Fact::AssentAuthenticator, asserted.authenticator.as_slice().into());
        self.assent.insert(Fact::AssentClient, asserted.client.as_slice().into());
        if touch.text.len() <= DECISION_TEXT_BYTES_MAX || !signature::LONG_DECISIONS.contains(&self.asked) {
            self.assent.insert(Fact::AssentText, touch.text.as_bytes().into());
        }
        if passkey::record_use_and_detect_copy(self.rows, &touch, self.wall, seq)? {
            self.assent.insert(Fact::KeyFinding, passkey::MAYBE_COPIED.into());
        }
        self.touch = Some(touch);
        Ok(())
    }

    /// The signature of a command that only a passkey can sign.
    pub(crate) fn require_passkey_signature(&self) -> Result<AcceptedPasskeySignature, Refusal> {
        self.touch.clone().ok_or_else(passkey::unknown_passkey_refusal)
    }

    /// Notes through which console this step was taken, if through any.
    pub(crate) fn note_console(&mut self) {
        if let Some((_, login)) = &self.login {
            let console = self.touch.as_ref().map_or(&login.console, |touch| &touch.console);
            STEPS_THROUGH.write(self.rows, &self.context.next_seq, console);
        }
    }

    /// The fact that names the console, where one calls for a person.
    fn console_fact(&self) -> Option<(Fact, Value)> {
        self.login.as_ref().map(|(_, login)| (Fact::Console, Value::from(&login.console.principal)))
    }

    /// The principal that asks, where the table lets it do `act`.
    pub(crate) fn authorize(&self, act: Act) -> Result<PrincipalRow, Stop> {
        match (&self.system, &self.context.actor) {
            (Some(system), _) => Ok(system.clone()),
            (None, Actor::Client(key)) => access::authorize(&*self.rows, key, act),
            (None, Actor::Node(node)) => Err(node_not_allowed_refusal(*node, act).into()),
        }
    }

    /// Takes steps that follow from a system's word, in its name: all of them, or none if one is refused. No role is asked
    /// for, so the caller must choose steps that a system may cause.
    pub(crate) fn run_as_external_system<T>(
        &mut self,
        system: &PrincipalRow,
        steps: impl FnOnce(&mut Decision<'_>) -> Result<T, Stop>,
    ) -> Result<Result<T, Refusal>, RowError> {
        let context = CommandContext { next_seq: self.next_seq(), signed: None, ..self.context.clone() };
        let mut overlay = Overlay::new(&*self.rows);
        let mut inner = Decision::new_without_subject(&mut overlay, &context, self.asked)?;
        (inner.wall, inner.login) = (self.wall, None);
        (inner.stamp, inner.system) = (self.actor_for_external_system(system), Some(system.clone()));
        let done = match steps(&mut inner) {
            Ok(done) => done,
            Err(Stop::Refused(refusal)) => return Ok(Err(refusal)),
            Err(Stop::Rows(error)) => return Err(error),
        };
        self.records.append(&mut inner.records);
        for ((table, key), value) in overlay.into_changes() {
            match value {
                Some(value) => self.rows.write(table, &key, value),
                None => self.rows.remove(table, &key),
            }
        }
        Ok(Ok(done))
    }

    /// Names a system in a record. Its key is there only if it has made this very call.
    pub(crate) fn actor_for_external_system(&self, system: &PrincipalRow) -> RecordedActor {
        let key = self.stamp.key.filter(|key| *key == system.key);
        RecordedActor { principal: Some(system.id.clone()), key, node: self.stamp.node }
    }

    /// As [`Self::authorize`], for an act that concerns the whole agency.
    pub(crate) fn authorize_agency_wide(&self, act: Act) -> Result<PrincipalRow, Stop> {
        let principal = self.authorize(act)?;
        access::require_agency_wide(&principal)?;
        Ok(principal)
    }

    /// A person's step in a role, with the record that is appended next.
    pub(crate) fn new_role_step(&self, by: &PrincipalId, role: Role) -> RoleStepRow {
        RoleStepRow { by: by.clone(), role, at: self.wall, seq: self.next_seq() }
    }

    /// A person's step in a disposal or removal, with the record that is appended next.
    pub(crate) fn new_disposal_step(&self, by: &PrincipalId) -> DisposalStepRow {
        DisposalStepRow { by: by.clone(), at: self.wall, seq: self.next_seq() }
    }

    /// The principal whose key asks, as the record has it.
    pub(crate) fn calling_principal(&self) -> Option<PrincipalId> {
        self.stamp.principal.clone()
    }

    /// The node that asks, where the cluster itself does.
    pub(crate) fn require_calling_node(&self) -> Result<NodeId, Refusal> {
        match &self.context.actor {
            Actor::Node(node) => Ok(*node),
            Actor::Client(key) => Err(Refusal::new(
                Reason::RoleNotAllowed,
                Rule::C5,
                msg!("cluster-act-by-foreign-key", act = Message::term(self.asked.name()), key = key.short()),
                Message::none(),
            )),
        }
    }

    /// Has the records of a node's command also name the person whose earlier decision it carries out.
    pub(crate) fn attribute_to(&mut self, person: PrincipalId) {
        self.stamp.principal = Some(person);
    }

    /// Notes an item that the command turns out to be about, so that a refusal names it too.
    pub(crate) fn note_item(&mut self, item: ItemId) {
        if !self.items.contains(&item) {
            self.items.push(item);
        }
    }

    /// As [`Self::note_item`], of many.
    pub(crate) fn note_items(&mut self, items: &[ItemId]) {
        let known: BTreeSet<_> = self.items.iter().copied().collect();
        self.items.extend(items.iter().filter(|item| !known.contains(item)));
    }

    /// Appends a record of why one item was left out of what is done.
    pub(crate) fn record_left_out_item(&mut self, act: Act, refusal: &Refusal, item: ItemId, facts: Facts) {
        self.append_refusal_record(self.stamp.clone(), act, refusal, vec![item], facts);
    }

    /// Bounds the wall time anew, after the clock was ticked.
    pub(crate) fn refresh_wall_time(&mut self) -> Result<(), RowError> {
        self.wall = clock::read(&*self.rows)?.clamp_wall_time(self.context.wall);
        Ok(())
    }

    /// Ledger position of the next record that this command appends.
    pub(crate) fn next_seq(&self) -> RecordSeq {
        RecordSeq(self.context.next_seq.0 + self.records.len() as u64)
    }

    /// Appends a record of what is done.
    pub(crate) fn append_record<'c>(
        &mut self,
        act: Act,
        rule: impl Into<Cite<'c>>,
        items: Vec<ItemId>,
        mut facts: Facts,
    ) -> RecordSeq {
        // The first record of a decision is the decision's own.
        facts.append(&mut self.assent);
        facts.extend(self.console_fact());
        let seq = self.next_seq();
        self.records.push(Record {
            wall: self.wall,
            stamp: self.stamp.clone(),
            act,
            refused: None,
            rule: rule.into().rule.to_owned(),
            items,
            facts,
        });
        seq
    }

    /// The bytes of the record that was appended last.
    pub(crate) fn newest_record_bytes(&self) -> Vec<u8> {
        self.records.last().map(Record::to_bytes).unwrap_or_default()
    }

    /// Appends a record of a refusal that was decided elsewhere.
    pub(crate) fn append_refusal_record(
        &mut self,
        stamp: RecordedActor,
        act: Act,
        refusal: &Refusal,
        items: Vec<ItemId>,
        mut facts: Facts,
    ) -> RecordSeq {
        let seq = self.next_seq();
        facts.insert(Fact::Message, record::message_as_fact(&refusal.message));
        self.records.push(Record {
            wall: self.wall,
            stamp,
            act,
            refused: Some(refusal.reason),
            rule: refusal.rule.clone(),
            items,
            facts,
        });
        seq
    }

    pub(crate) fn read_cluster_row(&self) -> Result<ClusterRow, Stop> {
        CLUSTER.read(&*self.rows, &())?.ok_or_else(|| {
            Stop::Rows(RowError::Corrupt { table: CLUSTER.name, detail: "there is no cluster row".to_owned() })
        })
    }

    /// Every refusal is a record (G9), except those that only say "try again".
    pub(crate) fn build_refusal_record(&self, refusal: &Refusal) -> Option<Record> {
        if refusal.reason.kind() == strongroom_types::ErrorKind::TryAgain {
            return None;
        }
        let mut facts = self.subject.clone();
        facts.extend(self.console_fact());
        facts.insert(Fact::Message, record::message_as_fact(&refusal.message));
        Some(Record {
            wall: self.wall,
            stamp: self.stamp.clone(),
            act: self.asked,
            refused: Some(refusal.reason),
            rule: refusal.rule.clone(),
            items: self.items.clone(),
            facts,
        })
    }
}

fn resolve_recorded_actor(rows: &dyn Rows, actor: &Actor) -> Result<RecordedActor, RowError> {
    match actor {
        Actor::Node(node) => Ok(RecordedActor { principal: None, key: None, node: Some(*node) }),
        Actor::Client(key) => {
            Ok(RecordedActor { principal: principal_of_key(rows, key)?, key: Some(*key), node: None })
        }
    }
}

/// The principal that a key belongs to, revoked or not.
pub(crate) fn principal_of_key(rows: &dyn Rows, key: &KeyHash) -> Result<Option<PrincipalId>, RowError> {
    PRINCIPALS_BY_KEY.read(rows, key)
}

fn node_not_allowed_refusal(node: NodeId, act: Act) -> Refusal {
    Refusal::new(
        Reason::RoleNotAllowed,
        Rule::C5,
        msg!("node-act-needs-principal", node, act = Message::term(act.name())),
        Message::none(),
    )
}
