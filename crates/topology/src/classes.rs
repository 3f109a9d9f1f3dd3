//! Classes: defined once, and afterwards only strengthened, because stored data must keep the promise that it was
//! given.

use strongroom_types::{Cite, Message, Reason, Refusal, msg, rows::Rows};

use crate::{
    CLASSES_MAX,
    command::Event,
    outcome::{Outcome, done_with_events},
    read,
    row::{CLASSES, ClassRow, CloseReason},
    volumes,
};

pub(crate) fn define_class(rows: &mut dyn Rows, class: &ClassRow) -> Outcome {
    match CLASSES.read(rows, &class.name)? {
        Some(stored) if stored == *class => return done_with_events(Vec::new()),
        Some(stored) => refuse_weaker_durability(&stored, class)?,
        None => refuse_too_many_classes(rows, class)?,
    }
    // New chunks get what the class says now; those already placed keep their volume's scheme.
    for volume in read::open_volumes(rows, &class.name)? {
        volumes::mark_volume_closed(rows, volume, CloseReason::Superseded)?;
    }
    CLASSES.write(rows, &class.name, class);
    done_with_events(vec![Event::ClassDefined {
        name: class.name.clone(),
        promise: class.promise,
        widest: class.widest,
    }])
}

fn refuse_weaker_durability(stored: &ClassRow, asked: &ClassRow) -> Result<(), Refusal> {
    if asked.promise >= stored.promise && asked.widest.parity_shards() >= stored.widest.parity_shards() {
        return Ok(());
    }
    Err(Refusal::new(
        Reason::AlreadyExists,
        Cite::NONE,
        msg!(
            "class-durability-cannot-weaken",
            class = stored.name,
            durability = Message::term(stored.promise),
            scheme = stored.widest,
            new_durability = Message::term(asked.promise),
            new_scheme = asked.widest
        ),
        msg!("hint-keep-parity-count"),
    ))
}

fn refuse_too_many_classes(rows: &dyn Rows, asked: &ClassRow) -> Result<(), crate::outcome::Stop> {
    if read::classes(rows)?.len() < CLASSES_MAX {
        return Ok(());
    }
    let message = msg!("class-limit-reached", class = asked.name, max = CLASSES_MAX);
    Err(Refusal::new(Reason::InvalidArgument, Cite::NONE, message, msg!("hint-use-existing-class")).into())
}
