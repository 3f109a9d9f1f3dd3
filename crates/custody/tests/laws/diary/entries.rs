//! Extensions, triggers and bindings. Each stands until a correction of it is in force.

use std::collections::BTreeMap;

use strongroom_custody::{Answer, Command, keeping::correction::Mistake};
use strongroom_types::{CorrectionId, RecordSeq, UnixMillis};

use crate::{
    agency::DAY,
    diary::{
        Event,
        decisions::{Decisions, End, Matter},
    },
};

const CORRECTION_WAIT_MS: i64 = 7 * DAY;

#[derive(Clone, Default)]
pub(crate) struct Entries {
    pub(crate) standing: BTreeMap<RecordSeq, Entry>,
    /// When a correction last came into force.
    pub(crate) corrected_at: Option<UnixMillis>,
    waiting: Vec<Correction>,
}

#[derive(Clone, Debug)]
pub(crate) struct Entry {
    /// How a correction would name it.
    pub(crate) named: Mistake,
    /// None is without end.
    pub(crate) until: Option<UnixMillis>,
}

#[derive(Clone)]
struct Correction {
    id: CorrectionId,
    mistake: Mistake,
    due: Option<UnixMillis>,
}

impl Entries {
    /// The mistakes that corrections name which are not in force yet.
    pub(crate) fn mistakes_awaiting_correction(&self) -> impl DoubleEndedIterator<Item = &Mistake> {
        self.waiting.iter().map(|correction| &correction.mistake)
    }

    pub(super) fn note_event(&mut self, event: &Event<'_>, decisions: &mut Decisions) {
        let mut enter = |named, until| self.standing.extend([(event.seq, Entry { named, until })]);
        match (event.command, event.answer) {
            (Command::ExtendItem(extend), _) => enter(Mistake::Extension(extend.item, event.seq), Some(extend.until)),
            (Command::TriggerItem(trigger), _) => enter(Mistake::Trigger(trigger.item, event.seq), None),
            (Command::BindCase(bind), _) => {
                let binding = Mistake::Binding(bind.case.clone(), bind.items[0]);
                enter(binding.clone(), None);
                for contradicted in self.waiting.iter().filter(|correction| correction.mistake == binding) {
                    decisions.end_signatures_of_matter(&Matter::Correction(contradicted.id), End::Withdrawn);
                }
            }
            (Command::ProposeCorrection(propose), Answer::Correction(id, _)) => {
                self.waiting.push(Correction { id: *id, mistake: propose.mistake.clone(), due: None });
            }
            (Command::ApproveCorrection(approve), _) => {
                let approved = self.waiting.iter_mut().filter(|correction| correction.id == approve.correction);
                approved.for_each(|correction| correction.due = Some(event.now.plus_ms(CORRECTION_WAIT_MS)));
            }
            (Command::RenumberCase(renumber), _) => {
                let disputed = self.waiting.iter_mut().map(|correction| &mut correction.mistake);
                for named in self.standing.values_mut().map(|entry| &mut entry.named).chain(disputed) {
                    if let Mistake::Binding(case, _) = named
                        && *case == renumber.case
                    {
                        case.clone_from(&renumber.number);
                    }
                }
            }
            (Command::Tick(_), _) => self.apply_due_corrections(event.now, decisions),
            _ => {}
        }
    }

    fn apply_due_corrections(&mut self, now: UnixMillis, decisions: &Decisions) {
        for correction in self.waiting.extract_if(.., |correction| correction.due.is_some_and(|due| due <= now)) {
            if decisions.is_validly_signed(&Matter::Correction(correction.id), now) {
                self.standing.retain(|_, entry| entry.named != correction.mistake);
                self.corrected_at = Some(now);
            }
        }
    }
}
