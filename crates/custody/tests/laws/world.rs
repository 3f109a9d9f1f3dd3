//! One cluster in memory. A clone is a fork, in which a law tries what would happen.

use std::{cell::RefCell, rc::Rc};

use strongroom_custody::{
    Actor, Answer, Applied, Command, CommandContext, Record,
    apply::apply_with_ledger,
    base::{
        clock::{self, ClockReading},
        context::{CheckedSignature, Signature},
        rules::Rules,
        step::Stop,
    },
    command::{AdvanceClock, Tick},
    item::RECORDS_BY_ITEM,
    registers::access::{self, PrincipalRow},
    search::{self, PageRequest, Query, card::SearchEntry},
};
use strongroom_types::{
    Message, RecordSeq, Refusal, UnixMillis,
    rows::{Key, Table},
};

use crate::{
    agency::{NODE, START, id, key, why},
    diary::{Diary, Event},
    sight::{Answers, Sights},
    store::Store,
    story,
};

/// Stands in for the machine's table of records, which an upgrade reads.
pub(crate) const LEDGER: Table<RecordSeq, Record> = Table::new(150, "ledger");

#[derive(Clone)]
pub(crate) struct World {
    pub(crate) rows: Store,
    pub(crate) diary: Diary,
    pub(crate) now: UnixMillis,
    pub(crate) next_seq: RecordSeq,
    /// Accepted commands are told here, also those of forks, once a failing life has been shrunk.
    pub(crate) story: Option<Rc<RefCell<Vec<String>>>>,
    depth: usize,
    answers: Answers,
    seen: Rc<Sights>,
}

/// A command with its sender.
#[derive(Clone, Debug)]
pub(crate) struct Step {
    /// None for a node.
    pub(crate) by: Option<&'static str>,
    pub(crate) command: Command,
}

impl Step {
    pub(crate) fn new(by: &'static str, command: impl Into<Command>) -> Self {
        Self { by: Some(by), command: command.into() }
    }

    pub(crate) fn of_node(command: impl Into<Command>) -> Self {
        Self { by: None, command: command.into() }
    }
}

impl World {
    pub(crate) fn empty() -> Self {
        let (rows, diary, seen) = (Store::new(), Diary::default(), Rc::default());
        Self {
            rows,
            diary,
            now: START,
            next_seq: RecordSeq(0),
            story: None,
            depth: 0,
            answers: Answers::default(),
            seen,
        }
    }

    pub(crate) fn fork(&self) -> Self {
        self.tell(|| "suppose:".to_owned());
        Self { depth: self.depth + 1, ..self.clone() }
    }

    /// For a check, whose commands are no part of a story.
    pub(crate) fn silent_fork(&self) -> Self {
        Self { story: None, ..self.clone() }
    }

    /// The machines' clocks stand still, and time passes only as in a trial. A tick follows that or a leave at once.
    pub(crate) fn apply(&mut self, step: &Step) -> Applied {
        // The machine refuses this before it asks custody.
        if step.command.first_rules().0 > Rules::read(&self.rows).expect("reads").0 {
            return Applied { outcome: Err(Refusal::invalid(Message::none())), records: Vec::new() };
        }
        let (actor, seq) = (step.by.map_or(Actor::Node(NODE), |name| Actor::Client(key(name))), self.next_seq);
        let signature = Signature { public_key: vec![1].into(), value: vec![2].into(), at: START, passkey: None };
        let signed = Some(CheckedSignature { key: id(&format!("k{}", seq.0)), signature });
        let context = CommandContext { actor, wall: START, next_seq: seq, signed };
        let mut applied =
            apply_with_ledger(&mut self.rows, &context, &step.command, |rows, seq| LEDGER.read(rows, &seq))
                .expect("rows can be read");
        applied.records.iter().for_each(|record| self.append(record));
        let Ok(answer) = &applied.outcome else { return applied };
        self.diary.note(&Event { by: step.by.map(id), command: &step.command, answer, seq, now: self.now });
        self.tell(|| story::line(step, answer, seq, &self.diary));
        if let Command::AdvanceClock(advance) = &step.command {
            self.now = self.now.plus_ms(advance.by_ms);
        }
        if matches!(step.command, Command::AdvanceClock(_) | Command::LeavePrincipal(_)) {
            let story = self.story.take();
            applied.records.extend(self.apply(&self.tick()).records);
            self.story = story;
        }
        applied
    }

    fn append(&mut self, record: &Record) {
        LEDGER.write(&mut self.rows, &self.next_seq, record);
        for item in &record.items {
            RECORDS_BY_ITEM.write(&mut self.rows, &(*item, self.next_seq), &());
        }
        self.next_seq.0 += 1;
    }

    /// None if it is refused.
    pub(crate) fn send(&mut self, step: &Step) -> Option<Answer> {
        self.apply(step).outcome.ok().filter(|answer| !matches!(answer, Answer::TurnedAway(_)))
    }

    pub(crate) fn must(&mut self, step: &Step) {
        self.apply(step).outcome.unwrap_or_else(|refusal| panic!("{step:?}: {refusal:?}"));
    }

    pub(crate) fn pass(&mut self, by_ms: i64) {
        self.must(&Step::new("ops", AdvanceClock { by_ms, reason: why() }));
    }

    pub(crate) fn tick(&self) -> Step {
        let tick = clock::read(&self.rows).expect("reads").ticks;
        let reading = ClockReading { node: NODE, boot_id: [1; 16], boottime_ms: 0, wall: START, tick };
        Step::of_node(Tick { readings: vec![reading], voters: 1 })
    }

    /// What the product says of every stored item now.
    pub(crate) fn look(&mut self) -> Rc<Sights> {
        self.seen = Rc::new(self.answers.renew(&self.rows, &self.diary.sealed));
        self.rows.forget_writes();
        Rc::clone(&self.seen)
    }

    /// What it said at the last look.
    pub(crate) fn seen(&self) -> &Rc<Sights> {
        &self.seen
    }

    pub(crate) fn find(&self, who: &str, query: &Query) -> Vec<SearchEntry> {
        let found = granted(search::find(&self.rows, &self.person(who), query, page()));
        found.into_iter().flat_map(|found| found.hits).map(|hit| hit.card).collect()
    }

    pub(crate) fn person(&self, name: &str) -> PrincipalRow {
        access::principal(&self.rows, &id(name)).expect("reads").expect("is registered")
    }

    /// What a `list` command would show.
    pub(crate) fn list<K: Key, V>(&self, table: &Table<K, V>) -> Vec<V>
    where
        V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>,
    {
        table.scan(&self.rows, &(), None, usize::MAX).expect("reads").into_iter().map(|(_, row)| row).collect()
    }

    pub(crate) fn tell(&self, line: impl FnOnce() -> String) {
        if let Some(story) = &self.story {
            story.borrow_mut().push("    ".repeat(self.depth) + &line());
        }
    }
}

/// A page that has room for the whole world.
pub(crate) fn page() -> PageRequest {
    PageRequest { cost_max: usize::MAX, ..PageRequest::new(Default::default(), 1000) }
}

/// None for a refusal.
pub(crate) fn granted<T>(answer: Result<T, Stop>) -> Option<T> {
    match answer {
        Ok(value) => Some(value),
        Err(Stop::Refused(_)) => None,
        Err(Stop::Rows(error)) => panic!("{error}"),
    }
}
