//! Plays the moves of a life under the laws, and shrinks one that breaks a law.

use std::{collections::BTreeMap, rc::Rc};

use strongroom_custody::command::AdvanceClock;
use strongroom_types::RecordSeq;

use crate::{
    agency::{DAY, parse_id, placeholder_reason},
    diary::Event,
    law::{self, Change, Clause, Faults},
    plan::{self, Deed, Move},
    table::{Effect, Name},
    world::{Step, World},
};

/// Each move begins at a record of its own, so that leaving one out renumbers nothing.
const RECORDS_PER_NUMBER: u64 = 25;

#[derive(Default)]
pub(crate) struct Life {
    pub(crate) faults: Faults,
    /// Without the commands of experiments.
    pub(crate) accepted: BTreeMap<Name, u64>,
}

pub(crate) fn play_seed(founded: &World, seed: u64) -> Life {
    let (mut world, mut life) = (founded.clone(), Life::default());
    plan::moves_for_seed(seed).into_iter().for_each(|next| life.make_move(&mut world, next));
    life
}

/// The seed, the law, and a story from which no single move can be left out.
pub(crate) fn shrink_and_describe_failure(founded: &World, seed: u64, clause: Clause) -> String {
    let mut moves = plan::moves_for_seed(seed);
    moves.truncate(find_first_breach(founded.clone(), &moves, clause).expect("a life can be repeated").0);
    let mut span = moves.len();
    loop {
        span = span.div_ceil(2);
        let count = moves.len();
        for start in (0..count).step_by(span).rev() {
            let Some(rest) = moves.get(start + span..) else { continue };
            let fewer = [&moves[..start], rest].concat();
            if let Some((needed, _)) = find_first_breach(founded.clone(), &fewer, clause) {
                moves = fewer[..needed].to_vec();
            }
        }
        if span == 1 && moves.len() == count {
            break;
        }
    }
    let (mut world, story) = (founded.clone(), Rc::default());
    world.story = Some(Rc::clone(&story));
    let (_, seen) = find_first_breach(world, &moves, clause).expect("a life can be repeated");
    format!("seed {seed} breaks \"{}\": {}\n  {}\n  => {seen}\n", clause.law, clause.says, story.take().join("\n  "))
}

/// After how many moves the clause is broken, and what was seen.
fn find_first_breach(mut world: World, moves: &[Move], clause: Clause) -> Option<(usize, String)> {
    let mut life = Life::default();
    moves.iter().zip(1..).find_map(|(next, count)| {
        life.make_move(&mut world, *next);
        Some((count, life.faults.0.remove(&clause)?))
    })
}

impl Life {
    fn make_move(&mut self, world: &mut World, Move { deed, mut lot }: Move) {
        world.next_seq = world.next_seq.max(RecordSeq(u64::from(lot.number) * RECORDS_PER_NUMBER));
        let step = match deed {
            Deed::Send(name) => name.generate_step(lot.next_hand(world)),
            Deed::Draw(generator) => generator(&mut lot.next_hand(world)),
            Deed::WaitDays(days) => {
                Some(Step::new("ops", AdvanceClock { by_ms: days * DAY, reason: placeholder_reason() }))
            }
            Deed::Try(experiment) => {
                experiment(world, lot, &mut self.faults);
                return;
            }
        };
        let Some(step) = step else { return };
        let (seq, now) = (world.next_seq, world.now);
        let applied = world.apply(&step);
        let Ok(answer) = &applied.outcome else { return };
        *self.accepted.entry(Name::of(&step.command)).or_default() += 1;
        let (before, after) = (&Rc::clone(world.last_sights()), &world.refresh_sights());
        let (effect, records) = (Effect::of_command(&step.command), &applied.records);
        let event = &Event { by: step.by.map(parse_id), command: &step.command, answer, seq, now };
        law::check_all_laws(&Change { world, event, effect, records, before, after }, &mut self.faults);
    }
}
