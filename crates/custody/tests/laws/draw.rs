//! Makes commands that have a fair chance of being accepted. What is read here only steers, and no law rests on it.

pub(crate) mod deciding;
pub(crate) mod ending;
pub(crate) mod erasing;
pub(crate) mod field;
pub(crate) mod inspecting;
pub(crate) mod keeping;
pub(crate) mod organisation;
pub(crate) mod reading;
pub(crate) mod restricting;
pub(crate) mod uploads;

use strongroom_custody::{
    Command,
    field::activity::ACTIVITIES,
    item::{ITEMS, RECORDS_BY_ITEM},
};
use strongroom_types::{ActivityId, ItemId, RecordSeq, UnixMillis};

use crate::{
    agency::{HOUR, SECONDS, START, UNIT_HEADS, UNITS, parse_id, placeholder_reason},
    dice::Dice,
    footage::{Item, Recording},
    world::{Step, World},
};

/// The random part of one move.
#[derive(Clone, Copy)]
pub(crate) struct Lot {
    pub(crate) dice: Dice,
    /// The recording that the move is about, if there is any of it.
    pub(crate) focus: Recording,
    /// Names what the move creates.
    pub(crate) number: u16,
}

/// What a generator draws with.
pub(crate) struct Hand<'a> {
    pub(crate) world: &'a World,
    pub(crate) dice: Dice,
    pub(crate) focus: Recording,
    pub(crate) number: u16,
}

impl Lot {
    /// So many hands of one lot have numbers of their own.
    pub(crate) const HANDS_MAX: u16 = 4;

    pub(crate) fn next_hand<'a>(&mut self, world: &'a World) -> Hand<'a> {
        self.number += 1;
        Hand { world, dice: Dice(self.dice.next_u64()), focus: self.focus, number: self.number }
    }
}

impl Hand<'_> {
    pub(crate) fn pick_item_id(&mut self) -> Option<ItemId> {
        self.pick_item_where(|_| true).map(Item::id)
    }

    pub(crate) fn pick_item_where(&mut self, fits: impl Fn(Item) -> bool) -> Option<Item> {
        let stored = || self.world.last_sights().keys().copied().filter(|item| fits(*item));
        let any = self.dice.pick_stably(stored());
        self.dice.pick_stably(stored().filter(|item| item.recording == self.focus)).or(any)
    }

    /// The stored item that the newest record about any speaks of.
    pub(crate) fn item_of_newest_ledger_record(&self) -> Option<Item> {
        let records =
            |item: &Item| RECORDS_BY_ITEM.scan(&self.world.rows, &item.id(), None, usize::MAX).expect("reads");
        // A key is the item's id and then the record's number.
        let newest = |item: &Item| records(item).pop().map(|(key, ())| key[item.id().as_bytes().len()..].to_vec());
        self.world.last_sights().keys().copied().max_by_key(newest)
    }

    /// The first or the second holder of an office.
    pub(crate) fn pick_office_holder(&mut self, office: &'static str) -> &'static str {
        let second = SECONDS.into_iter().find(|(_, role)| role.name() == office).expect("the office has two holders").0;
        if self.dice.one_in(2) || self.world.diary.decisions.gone.contains(&parse_id(second)) { office } else { second }
    }

    /// The head of the item's unit, who works for no other.
    pub(crate) fn unit_head_of_item(&self, item: Item) -> &'static str {
        let row = ITEMS.read(&self.world.rows, &item.id()).expect("reads").expect("is stored");
        UNIT_HEADS[usize::from(row.description.unit.as_str() == UNITS[1])]
    }

    /// Two offices will write the same.
    pub(crate) fn pick_reason(&mut self) -> String {
        if self.dice.one_in(2) { placeholder_reason() } else { "疑似".to_owned() }
    }

    pub(crate) fn pick_activity(&mut self) -> Option<ActivityId> {
        self.dice.pick_stably(self.world.all_rows(&ACTIVITIES).into_iter().map(|row| row.id))
    }

    /// One of the rows that have a record. Records keep their numbers when a story is shrunk.
    pub(crate) fn pick_row<T>(&mut self, rows: Vec<T>, seq: impl Fn(&T) -> Option<RecordSeq>) -> Option<T> {
        let any = self.dice.pick_stably(rows.iter().filter_map(&seq))?;
        let chosen = if self.dice.one_in(8) { any } else { rows.iter().filter_map(&seq).max()? };
        rows.into_iter().find(|row| seq(row) == Some(chosen))
    }

    /// Four recordings are of the first day, and the others are made just before they are first sent.
    pub(crate) fn recording_start(&self) -> UnixMillis {
        match self.focus.0 {
            0..4 => START.plus_ms(5 * HOUR + i64::from(self.focus.0 / 3) * HOUR / 2),
            _ => self.world.diary.starts.get(&self.focus).copied().unwrap_or_else(|| self.world.now.plus_ms(-2 * HOUR)),
        }
    }
}

pub(crate) fn step_by_person(name: &'static str, command: impl Into<Command>) -> Option<Step> {
    Some(Step::new(name, command))
}
