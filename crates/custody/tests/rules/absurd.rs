//! Commands that decode and that nobody would say. Whatever a node sends, every replica answers it: where the rules panic, or
//! take a row for corrupt, all of them do.

use std::panic::{AssertUnwindSafe, catch_unwind};

use proptest::{prelude::*, sample::Index};
use strongroom_custody::{Actor, Applied, Command, CommandContext};
use strongroom_types::{
    RecordSeq, UnixMillis,
    rows::{MemoryRows, Overlay, Rows, encode},
};

use crate::{
    fixture::{Cluster, GATEWAY, checked_signature, key_hash_of},
    samples,
};

#[path = "../../../types/tests/absurd/mod.rs"]
mod part;
#[path = "../../../types/tests/recording/mod.rs"]
mod recording;

/// How many absurd versions of each command of each test are tried.
const EACH: u64 = 3;
const NAMES: [&str; 12] = [
    "station",
    "recorder",
    "custodian",
    "unit-head",
    "legal",
    "approver",
    "head",
    "archivist",
    "inspector",
    "ops",
    "security",
    "secrecy",
];

/// Tries versions of a command that somebody can give, each with one absurd part.
pub(crate) fn try_absurd_variants(rows: &MemoryRows, context: &CommandContext, command: &Command) {
    record_command_for_replay(rows, context, command);
    let form = encode(command);
    for turn in 0..EACH {
        let seed = context.next_seq.0.wrapping_mul(EACH).wrapping_add(turn);
        if let Some(absurd) = decode_command(&part::with_absurd_part(&form, seed)) {
            record_command_for_replay(rows, context, &absurd);
            apply_expecting_no_panic(&mut Overlay::new(rows), context, &absurd);
        }
    }
}

fn record_command_for_replay(rows: &MemoryRows, context: &CommandContext, command: &Command) {
    let signed = context.signed.as_ref().map(|signed| (&signed.key, &signed.signature));
    let stored = || encode(&(&context.actor, context.wall, context.next_seq, signed, command));
    recording::record_command(rows, recording::Rules::Custody, stored);
}

fn decode_command(form: &[u8]) -> Option<Command> {
    minicbor::decode(form).ok()
}

fn apply_expecting_no_panic(rows: &mut dyn Rows, context: &CommandContext, command: &Command) -> Applied {
    let told = || format!("{command:?}").chars().take(2000).collect::<String>();
    match catch_unwind(AssertUnwindSafe(|| strongroom_custody::apply(rows, context, command))) {
        Ok(Ok(applied)) => applied,
        Ok(Err(error)) => panic!("{error} would stop every replica, by {}", told()),
        Err(_) => panic!("the rules panicked at {}", told()),
    }
}

/// One command of a life: which sample, by whom, and what is absurd about it.
type Step = (Index, Index, Option<u64>, Option<u64>);

proptest! {
    #![proptest_config(ProptestConfig { cases: 192, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_life_of_absurd_commands_is_answered(
        steps in prop::collection::vec(any::<Step>(), 1..60),
        wall in prop::sample::select(vec![i64::MIN, -1, 0, 1_772_328_600_000, i64::MAX]),
    ) {
        let samples = [samples::client_commands(), samples::state_secret_commands(), samples::node_commands()].concat();
        let mut cluster = Cluster::with_items();
        cluster.replay = None;
        let mut next_seq = RecordSeq(cluster.records.len() as u64);
        for (which, who, first, second) in steps {
            let mut form = encode(which.get(&samples));
            for seed in [first, second].into_iter().flatten() {
                let absurd = part::with_absurd_part(&form, seed);
                if decode_command(&absurd).is_some() {
                    form = absurd;
                }
            }
            let command = decode_command(&form).expect("decodes");
            let name: &&str = who.get(&NAMES);
            let by_people = Actor::Client(key_hash_of(name));
            for actor in [by_people, Actor::Node(GATEWAY)] {
                let wall = if first.is_some() { UnixMillis(wall) } else { cluster.machine_wall() };
                let signed = Some(checked_signature(next_seq, cluster.machine_wall()));
                let context = CommandContext { actor, wall, next_seq, signed };
                next_seq.0 += apply_expecting_no_panic(&mut cluster.rows, &context, &command).records.len() as u64;
            }
        }
    }
}
