//! Where to look for the effect of a command that the rules have granted, and what no stored item shows of it.

use strongroom_custody::{
    base::{check::all_rows, clock},
    holders::COPIES,
    ingest::takeover::{TAKEOVERS, TakeoverRow},
    item::bytes,
    keeping::{
        self, RestrictionKind,
        case::{self, CaseState},
        correction::{self, Mistake},
        hold, transfer,
    },
    search::due,
};

use crate::handlers::{concerned::Concerned, prelude::*, record, search};

const DAY_MS: i64 = 24 * 60 * 60 * 1000;

pub(super) struct Scope<'a> {
    pub(super) concerned: Concerned<'a>,
    /// The unit that items go to.
    pub(super) receiver: Option<UnitId>,
    pub(super) notes: Vec<Message>,
}

pub(super) fn items_affected_by_command<'a>(look: &ReadContext<'a>, command: &Command) -> Result<Scope<'a>, Stop> {
    let rows = look.rows;
    let mut scope = Scope { concerned: Concerned::new(rows), receiver: None, notes: Vec::new() };
    let concerned = &mut scope.concerned;
    match command {
        Command::RestrictItem(RestrictItem { item, .. })
        | Command::LiftRestriction(LiftRestriction { item, .. })
        | Command::ClassifyItem(ClassifyItem { item, .. })
        | Command::ReleaseQuarantine(ReleaseQuarantine { item, .. }) => concerned.add_item_with_recording(*item)?,
        Command::RefileItems(says) => {
            says.items.iter().try_for_each(|item| concerned.add_item_with_recording(*item))?;
            scope.receiver = Some(says.to.clone());
        }
        Command::CorrectCamera(says) => {
            says.items.iter().try_for_each(|item| concerned.add_item_with_recording(*item))?
        }
        Command::ReleaseHold(says) => concerned.add_hold_items(&hold::read(rows, &says.hold)?)?,
        Command::ArchiveCase(says) => {
            concerned.add_case_items(&says.case)?;
            scope.notes = archiving_warnings(look, says)?;
        }
        Command::OfferCase(says) => scope.add_case_transfer(&says.case, says.to.clone())?,
        Command::AnswerCase(says) => {
            if let Some(offer) = transfer::offers_of_case(rows, &says.case)?.pop()
                && says.declined.is_none()
            {
                scope.add_case_transfer(&says.case, offer.to)?;
            }
        }
        Command::ProposeCorrection(says) => scope.add_mistake(&says.mistake)?,
        Command::ApproveCorrection(says) => scope.add_mistake(&correction::read(rows, says.correction)?.mistake)?,
        Command::BackdateTakeover(says) => {
            let count = read_takeover(rows, &says.name)?.map_or(0, |row| row.items);
            scope.notes.push(msg!("effect-of-backdating", count));
        }
        Command::ResumeDisposal(_) => scope.add_disposal_resumption(look)?,
        Command::OrderCopies(says) => scope.add_copy_order(rows, says)?,
        other => return Err(unexpected_answer_error(&other.act())),
    }
    if scope.receiver.is_none() && may_free_papers(rows, command)? {
        scope.concerned.add_related_papers()?;
    }
    Ok(scope)
}

/// What looks like a slip. The rules allow it, since a case can be entered long after its file was archived on paper.
fn archiving_warnings(look: &ReadContext<'_>, says: &ArchiveCase) -> Result<Vec<Message>, Stop> {
    let row = case::read(look.rows, &says.case)?;
    let mut warnings = Vec::new();
    if matches!(row.state, CaseState::Open(_)) {
        warnings.push(msg!("effect-archived-unclosed", case = &says.case));
    }
    if says.date > look.now()? {
        warnings.push(msg!("effect-archived-in-future", time = says.date));
    }
    // A date stands for its midnight, which is before an opening on the same day.
    if let Some((_, opening)) = record::read(look.rows, row.seq)?
        && says.date.0.saturating_add(DAY_MS) <= opening.wall.0
    {
        warnings.push(msg!("effect-archived-before-opening", time = opening.wall));
    }
    Ok(warnings)
}

/// A class keeps nothing, and of the restrictions only a suspicion does. Without those, no paper can be freed.
fn may_free_papers(rows: &dyn Rows, command: &Command) -> Result<bool, RowError> {
    Ok(match command {
        Command::ClassifyItem(_) => false,
        Command::RestrictItem(RestrictItem { item, .. }) | Command::LiftRestriction(LiftRestriction { item, .. }) => {
            keeping::protection_in_effect(rows, *item)?.strongest_restriction()
                == Some(RestrictionKind::SuspectedSecret)
        }
        _ => true,
    })
}

pub(super) fn read_takeover(rows: &dyn Rows, name: &str) -> Result<Option<TakeoverRow>, Stop> {
    Ok(all_rows(&TAKEOVERS, rows)?.into_iter().find(|row| row.opening.name == name))
}

impl Scope<'_> {
    fn add_case_transfer(&mut self, case: &CaseId, to: UnitId) -> Result<(), RowError> {
        self.notes.push(msg!("effect-of-transfer", case, unit = &to));
        self.receiver = Some(to);
        self.concerned.add_case_items(case)
    }

    fn add_mistake(&mut self, mistake: &Mistake) -> Result<(), RowError> {
        match mistake {
            Mistake::Extension(item, _) | Mistake::Binding(_, item) => self.concerned.add_item_with_recording(*item),
            Mistake::Trigger(item, _) => self.concerned.add_item_and_its_activities_items(*item),
            Mistake::Archive(case, ..) => self.concerned.add_case_items(case),
            Mistake::Outages(_) => {
                self.notes.push(msg!("effect-of-outages"));
                Ok(())
            }
        }
    }

    /// It concerns every item, so those that could be erased next come first.
    fn add_disposal_resumption(&mut self, look: &ReadContext<'_>) -> Result<(), Stop> {
        self.notes.push(msg!("effect-of-resumption"));
        let now = now_for_expiry_checks(look.rows)?;
        // While its index is being filled, the list is refused, and the items come in their own order.
        match due::list_expiring_items(
            look.rows,
            &search::resolve_searched_units(look, "")?,
            now,
            search::parse_page_request(0, &[])?,
        ) {
            Ok((first, _)) => first.iter().try_for_each(|due| self.concerned.add_item_with_recording(due.id))?,
            Err(Stop::Refused(_)) => {}
            Err(stop @ Stop::Rows(_)) => return Err(stop),
        }
        Ok(self.concerned.add_all_items()?)
    }

    fn add_copy_order(&mut self, rows: &dyn Rows, order: &OrderCopies) -> Result<(), RowError> {
        self.notes.push(msg!("effect-of-copies", holder = order.holder.to_string(), count = order.copies.len()));
        for blake3 in &order.copies {
            let said = COPIES.read(rows, &(order.holder.clone(), *blake3))?.map(|copy| copy.said);
            if let Some((device, time)) = said.and_then(|said| said.device.zip(said.recorded_start)) {
                self.notes.push(msg!("effect-of-copy", copy = blake3.to_string(), device, time));
            }
            bytes::items_with_blake3(rows, *blake3)?
                .into_iter()
                .try_for_each(|item| self.concerned.add_item_with_recording(item))?;
        }
        Ok(())
    }
}

/// The time by which a disposal judges expiry: the earlier of the two clocks.
pub(super) fn now_for_expiry_checks(rows: &dyn Rows) -> Result<UnixMillis, RowError> {
    clock::read(rows).map(|clock| clock.t.min(clock.wall))
}
