//! Where to look for the effect of a command that the rules have granted, and what no stored item shows of it.

use strongroom_custody::{
    base::check::every,
    holders::COPIES,
    ingest::takeover::{TAKEOVERS, TakeoverRow},
    item::bytes,
    keeping::{
        self, RestrictionKind,
        correction::{self, Mistake},
        hold, transfer,
    },
    search::due,
};

use crate::handlers::{concerned::Concerned, prelude::*, search};

pub(super) struct Scope<'a> {
    pub(super) concerned: Concerned<'a>,
    /// The unit that items go to.
    pub(super) receiver: Option<UnitId>,
    pub(super) notes: Vec<Message>,
}

pub(super) fn of<'a>(look: &ReadContext<'a>, command: &Command) -> Result<Scope<'a>, Stop> {
    let rows = look.rows;
    let mut scope = Scope { concerned: Concerned::new(rows), receiver: None, notes: Vec::new() };
    let concerned = &mut scope.concerned;
    match command {
        Command::RestrictItem(RestrictItem { item, .. })
        | Command::LiftRestriction(LiftRestriction { item, .. })
        | Command::ClassifyItem(ClassifyItem { item, .. })
        | Command::ReleaseQuarantine(ReleaseQuarantine { item, .. }) => concerned.item(*item)?,
        Command::RefileItems(says) => {
            says.items.iter().try_for_each(|item| concerned.item(*item))?;
            scope.receiver = Some(says.to.clone());
        }
        Command::CorrectCamera(says) => says.items.iter().try_for_each(|item| concerned.item(*item))?,
        Command::ReleaseHold(says) => concerned.hold(&hold::read(rows, &says.hold)?)?,
        Command::ArchiveCase(says) => concerned.case(&says.case)?,
        Command::OfferCase(says) => scope.transfer(&says.case, says.to.clone())?,
        Command::AnswerCase(says) => {
            if let Some(offer) = transfer::of_case(rows, &says.case)?.pop().filter(|_| says.declined.is_none()) {
                scope.transfer(&says.case, offer.to)?;
            }
        }
        Command::ProposeCorrection(says) => scope.mistake(&says.mistake)?,
        Command::ApproveCorrection(says) => scope.mistake(&correction::read(rows, says.correction)?.mistake)?,
        Command::BackdateTakeover(says) => {
            let count = takeover(rows, &says.name)?.map_or(0, |row| row.items);
            scope.notes.push(msg!("effect-of-backdating", count));
        }
        Command::ResumeDisposal(_) => scope.resumption(look)?,
        Command::OrderCopies(says) => scope.copies(rows, says)?,
        other => return Err(unexpected(&other.act())),
    }
    if scope.receiver.is_none() && may_free(rows, command)? {
        scope.concerned.papers()?;
    }
    Ok(scope)
}

/// A class keeps nothing, and of the restrictions only a suspicion does. Without those, no paper can be freed.
fn may_free(rows: &dyn Rows, command: &Command) -> Result<bool, RowError> {
    Ok(match command {
        Command::ClassifyItem(_) => false,
        Command::RestrictItem(RestrictItem { item, .. }) | Command::LiftRestriction(LiftRestriction { item, .. }) => {
            keeping::in_effect(rows, *item)?.strongest() == Some(RestrictionKind::SuspectedSecret)
        }
        _ => true,
    })
}

pub(super) fn takeover(rows: &dyn Rows, name: &str) -> Result<Option<TakeoverRow>, Stop> {
    Ok(every(&TAKEOVERS, rows)?.into_iter().find(|row| row.opening.name == name))
}

impl Scope<'_> {
    fn transfer(&mut self, case: &CaseId, to: UnitId) -> Result<(), RowError> {
        self.notes.push(msg!("effect-of-transfer", case, unit = &to));
        self.receiver = Some(to);
        self.concerned.case(case)
    }

    fn mistake(&mut self, mistake: &Mistake) -> Result<(), RowError> {
        match mistake {
            Mistake::Extension(item, _) | Mistake::Binding(_, item) => self.concerned.item(*item),
            Mistake::Trigger(item, _) => self.concerned.item_and_activities(*item),
            Mistake::Archive(case, ..) => self.concerned.case(case),
            Mistake::Outages(_) => {
                self.notes.push(msg!("effect-of-outages"));
                Ok(())
            }
        }
    }

    /// It concerns every item, so those that could be erased next come first.
    fn resumption(&mut self, look: &ReadContext<'_>) -> Result<(), Stop> {
        self.notes.push(msg!("effect-of-resumption"));
        let now = super::comparison::expiry_time(look.rows)?;
        // While its index is being filled, the list is refused, and the items come in their own order.
        match due::list(look.rows, &search::units(look, "")?, now, search::page_of(0, &[])?) {
            Ok((first, _)) => first.iter().try_for_each(|due| self.concerned.item(due.id))?,
            Err(Stop::Refused(_)) => {}
            Err(stop @ Stop::Rows(_)) => return Err(stop),
        }
        Ok(self.concerned.everything()?)
    }

    fn copies(&mut self, rows: &dyn Rows, order: &OrderCopies) -> Result<(), RowError> {
        self.notes.push(msg!("effect-of-copies", holder = order.holder.to_string(), count = order.copies.len()));
        for blake3 in &order.copies {
            let said = COPIES.read(rows, &(order.holder.clone(), *blake3))?.map(|copy| copy.said);
            if let Some((device, time)) = said.and_then(|said| said.device.zip(said.recorded_start)) {
                self.notes.push(msg!("effect-of-copy", copy = blake3.to_string(), device, time));
            }
            bytes::items_with(rows, *blake3)?.into_iter().try_for_each(|item| self.concerned.item(item))?;
        }
        Ok(())
    }
}
