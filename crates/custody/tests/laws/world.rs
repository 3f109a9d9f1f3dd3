//! One cluster in memory. A clone is a fork, in which a law tries what would happen.

use std::{cell::RefCell, rc::Rc};

use strongroom_custody::{
    Actor, Answer, Applied, Command, CommandContext, Record,
    apply::apply_with_ledger,
    base::{
        clock::{self, ClockReading},
        context::{CheckedSignature, Signature},
        step::Stop,
    },
    command::{AdvanceClock, Tick},
    item::RECORDS_BY_ITEM,
    registers::access::{self, PrincipalRow},
    search::{self, PageRequest, Query, card::SearchEntry},
};
use strongroom_types::{
    RecordSeq, UnixMillis,
    rows::{Key, Table},
};

use crate::{
    agency::{NODE, START, key_hash_of, parse_id, placeholder_reason},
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

    pub(crate) fn sent_by_node(command: impl Into<Command>) -> Self {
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
        self.add_story_line(|| "suppose:".to_owned());
        Self { depth: self.depth + 1, ..self.clone() }
    }

    /// For a check, whose commands are no part of a story.
    pub(crate) fn silent_fork(&self) -> Self {
        Self { story: None, ..self.clone() }
    }

    /// The machines' clocks stand still, and time passes only as in a trial. A tick follows that or a leave at once.
    pub(crate) fn apply(&mut self, step: &Step) -> Applied {
        let (actor, seq) = (step.by.map_or(Actor::Node(NODE), |name| Actor::Client(key_hash_of(name))), self.next_seq);
        let signature = Signature { public_key: vec![1].into(), value: vec![2].into(), at: START, passkey: None };
        let signed = Some(CheckedSignature { key: parse_id(&format!("k{}", seq.0)), signature });
        let context = CommandContext { actor, wall: START, next_seq: seq, signed };
        let mut applied =
            apply_with_ledger(&mut self.rows, &context, &step.command, |rows, seq| LEDGER.read(rows, &seq))
                .expect("rows can be read");
        applied.records.iter().for_each(|record| self.append_record(record));
        let Ok(answer) = &applied.outcome else { return applied };
        self.diary.note_event(&Event { by: step.by.map(parse_id), command: &step.command, answer, seq, now: self.now });
        self.add_story_line(|| story::describe_step(step, answer, seq, &self.diary));
        if let Command::AdvanceClock(advance) = &step.command {
            self.now = self.now.plus_ms(advance.by_ms);
        }
        if matches!(step.command, Command::AdvanceClock(_) | Command::LeavePrincipal(_)) {
            let story = self.story.take();
            applied.records.extend(self.apply(&self.tick_step()).records);
            self.story = story;
        }
        applied
    }

    fn append_record(&mut self, record: &Record) {
        LEDGER.write(&mut self.rows, &self.next_seq, record);
        for item in &record.items {
            RECORDS_BY_ITEM.write(&mut self.rows, &(*item, self.next_seq), &());
        }
        self.next_seq.0 += 1;
    }

    /// None if it is refused.
    pub(crate) fn apply_or_none_if_refused(&mut self, step: &Step) -> Option<Answer> {
        self.apply(step).outcome.ok().filter(|answer| !matches!(answer, Answer::TurnedAway(_)))
    }

    pub(crate) fn apply_or_panic(&mut self, step: &Step) {
        self.apply(step).outcome.unwrap_or_else(|refusal| panic!("{step:?}: {refusal:?}"));
    }

    pub(crate) fn advance_clock(&mut self, by_ms: i64) {
        self.apply_or_panic(&Step::new("ops", AdvanceClock { by_ms, reason: placeholder_reason() }));
    }

    pub(crate) fn tick_step(&self) -> Step {
        let tick = clock::read(&self.rows).expect("reads").ticks;
        let reading = ClockReading { node: NODE, boot_id: [1; 16], boottime_ms: 0, wall: START, tick };
        Step::sent_by_node(Tick { readings: vec![reading], voters: 1 })
    }

    /// What the product says of every stored item now.
    pub(crate) fn refresh_sights(&mut self) -> Rc<Sights> {
        self.seen = Rc::new(self.answers.refresh_sights(&self.rows, &self.diary.sealed));
        self.rows.forget_writes();
        Rc::clone(&self.seen)
    }

    /// What it said at the last look.
    pub(crate) fn last_sights(&self) -> &Rc<Sights> {
        &self.seen
    }

    pub(crate) fn search_as(&self, who: &str, query: &Query) -> Vec<SearchEntry> {
        let found = none_if_refused(search::find_items(&self.rows, &self.person(who), query, unlimited_page()));
        found.into_iter().flat_map(|found| found.hits).map(|hit| hit.card).collect()
    }

    pub(crate) fn person(&self, name: &str) -> PrincipalRow {
        access::read_principal(&self.rows, &parse_id(name)).expect("reads").expect("is registered")
    }

    /// What a `list` command would show.
    pub(crate) fn all_rows<K: Key, V>(&self, table: &Table<K, V>) -> Vec<V>
    where
        V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>,
    {
        table.scan(&self.rows, &(), None, usize::MAX).expect("reads").into_iter().map(|(_, row)| row).collect()
    }

    pub(crate) fn add_story_line(&self, line: impl FnOnce() -> String) {
        if let Some(story) = &self.story {
            story.borrow_mut().push("    ".repeat(self.depth) + &line());
        }
    }
}

/// A page that has room for the whole world.
pub(crate) fn unlimited_page() -> PageRequest {
    PageRequest { cost_max: usize::MAX, ..PageRequest::new(Default::default(), 1000) }
}

/// None for a refusal.
pub(crate) fn none_if_refused<T>(answer: Result<T, Stop>) -> Option<T> {
    match answer {
        Ok(value) => Some(value),
        Err(Stop::Refused(_)) => None,
        Err(Stop::Rows(error)) => panic!("{error}"),
    }
}
