//! The rows as a command will leave them once it is complete.
//!
//! A first signature of two changes nothing yet, but its signer must know what both will do. So a stand-in, who exists
//! only in these rows, takes the second step through the same rules, and a correction's waiting time is taken as over.

use strongroom_custody::{
    Actor,
    base::{clock, cluster::newest_first_key},
    item,
    keeping::{
        correction::{self, CORRECTIONS},
        transfer,
    },
    registers::{
        access::{PRINCIPALS, PRINCIPALS_BY_KEY, PrincipalRow},
        freeze,
    },
};
use strongroom_machine::machine::DryRunSequence;
use strongroom_types::{CorrectionId, IdempotencyKey, rows::Overlay};

use super::scope;
use crate::handlers::prelude::*;

pub(super) struct Completed<'a> {
    pub(super) rows: &'a dyn Rows,
    /// Whether it takes another step or some time to get there.
    pub(super) waits: bool,
}

/// None if the rules refuse the command. `then` gets none if they refuse the step that must follow it.
pub(super) fn with_rows_after_dry_run<T>(
    look: &ReadContext<'_>,
    command: &Command,
    then: impl FnOnce(Option<Completed<'_>>) -> Result<T, Stop>,
) -> Result<Option<T>, Stop> {
    let wall = look.node.system.clock.wall();
    let mut first = DryRunSequence::new(look.rows, Actor::Client(look.principal.key), wall);
    let Some(answer) = dry_run_command(look, &mut first, command)? else { return Ok(None) };
    let next = second_approval_command(first.rows(), command, &answer)?;

    let mut staffed = Overlay::new(first.rows());
    let stand_in =
        register_placeholder_person(look, &mut staffed, next.as_ref().map_or(&[], |next| next.act().roles()), None);
    let mut second = DryRunSequence::new(&staffed, Actor::Client(stand_in.key), wall);
    if let Some(next) = &next
        && dry_run_command(look, &mut second, next)?.is_none()
    {
        return then(None).map(Some);
    }

    let mut rows = Overlay::new(second.rows());
    let mut waits = next.is_some();
    if let Answer::Correction(id, _) = answer {
        skip_correction_waiting_time(&mut rows, id)?;
        waits = true;
    }
    then(Some(Completed { rows: &rows, waits })).map(Some)
}

/// Registers a person whom nobody can be, in rows that are thrown away.
pub(super) fn register_placeholder_person(
    look: &ReadContext<'_>,
    rows: &mut Overlay<'_>,
    roles: &[Role],
    unit: Option<UnitId>,
) -> PrincipalRow {
    let id = random_name(look).parse().expect("an id is a name");
    let key = KeyHash::new(look.node.system.random_bytes());
    let row = PrincipalRow { id, key, roles: roles.to_vec(), unit, ..look.principal.clone() };
    PRINCIPALS.write(rows, &row.id, &row);
    PRINCIPALS_BY_KEY.write(rows, &row.key, &row.id);
    row
}

fn random_name(look: &ReadContext<'_>) -> String {
    ItemId::new(look.node.system.random_bytes()).to_string()
}

fn dry_run_command(
    look: &ReadContext<'_>,
    run: &mut DryRunSequence<'_>,
    command: &Command,
) -> Result<Option<Answer>, Stop> {
    let key: IdempotencyKey = random_name(look).parse().expect("an id is a name");
    match run.decide_as_if_signed(command, key) {
        Ok(answer) => Ok(Some(answer)),
        Err(Stop::Refused(_)) => Ok(None),
        Err(stop @ Stop::Rows(_)) => Err(stop),
    }
}

/// The command that another office has yet to send, by the rows after the first.
fn second_approval_command(rows: &dyn Rows, first: &Command, answer: &Answer) -> Result<Option<Command>, Stop> {
    let again = |is_open: bool| is_open.then(|| first.clone());
    Ok(match (first, answer) {
        (Command::ReleaseHold(_), Answer::Hold(row, _)) => again(row.is_in_force()),
        (Command::ReleaseQuarantine(says), _) => again(item::read_sealed(rows, says.item)?.quarantined),
        (Command::ResumeDisposal(_), _) => again(freeze::current_freeze(rows)?.is_some()),
        (Command::BackdateTakeover(says), _) => {
            again(scope::read_takeover(rows, &says.name)?.is_some_and(|row| !row.is_backdated()))
        }
        (Command::ProposeCorrection(_), Answer::Correction(id, _)) => {
            Some(ApproveCorrection { correction: *id }.into())
        }
        (Command::OfferCase(says), _) => transfer::offers_of_case(rows, &says.case)?
            .pop()
            .map(|offer| AnswerCase { case: offer.case, offer: offer.offered.seq, declined: None }.into()),
        (Command::RefileItems(says), _) => {
            let mut items = Vec::new();
            for id in &says.items {
                items.extend((item::read_sealed(rows, *id)?.description.unit != says.to).then_some(*id));
            }
            (!items.is_empty()).then(|| RefileItems { items, ..says.clone() }.into())
        }
        (Command::CorrectCamera(says), _) => {
            let mut items = Vec::new();
            for id in &says.items {
                items.extend(strongroom_custody::ingest::camera::has_first_signature(rows, *id)?.then_some(*id));
            }
            (!items.is_empty()).then(|| CorrectCamera { items, ..says.clone() }.into())
        }
        _ => None,
    })
}

/// The clock stays where it is, so that only the correction makes a difference.
fn skip_correction_waiting_time(rows: &mut Overlay<'_>, id: CorrectionId) -> Result<(), Stop> {
    let mut row = correction::read(&*rows, id)?;
    let t = clock::read(&*rows)?.t;
    row.approved.iter_mut().for_each(|approved| approved.in_force = t);
    CORRECTIONS.write(rows, &newest_first_key(id.0), &row);
    Ok(())
}
