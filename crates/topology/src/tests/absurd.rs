//! Commands that decode but make no sense. A panic at one of them would stop every replica.

use std::panic::{AssertUnwindSafe, catch_unwind};

use strongroom_types::rows::{Overlay, encode};

use super::*;

#[path = "../../../types/tests/absurd/mod.rs"]
mod part;
#[path = "../../../types/tests/recording/mod.rs"]
mod recording;

/// How many absurd versions of each command of each test are tried.
const EACH: u64 = 3;

/// Tries versions of a command, each with one absurd part.
pub(super) fn try_absurd_variants(rows: &MemoryRows, command: &Command) {
    let form = encode(command);
    recording::record_command(rows, recording::Rules::Topology, || form.clone());
    let state = rows.iter().count() as u64;
    for turn in 0..EACH {
        let Ok(absurd) = minicbor::decode::<Command>(&part::with_absurd_part(&form, state * EACH + turn)) else {
            continue;
        };
        recording::record_command(rows, recording::Rules::Topology, || encode(&absurd));
        let answered = catch_unwind(AssertUnwindSafe(|| apply(&mut Overlay::new(rows), &absurd)));
        let told = || format!("{absurd:?}").chars().take(2000).collect::<String>();
        assert!(matches!(answered, Ok(Ok(_))), "every replica would stop at {}", told());
    }
}
