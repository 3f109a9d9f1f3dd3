//! The grants and lists that people were given, and the views that they have opened.

use std::rc::Rc;

use strongroom_custody::{Answer, Command, request::session::SessionRight};
use strongroom_types::{PrincipalId, RecordSeq, RequestId, SessionId, UnixMillis};

use crate::{
    agency::DAY,
    diary::{Event, decisions::VALID_MS},
    footage::Item,
};

/// No view lasts longer.
pub(crate) const VIEW_MS: i64 = DAY;

#[derive(Clone, Default)]
pub(crate) struct Readers {
    pub(crate) grants: Vec<Rc<Grant>>,
    pub(crate) lists: Vec<Rc<List>>,
    pub(crate) views: Vec<View>,
}

#[derive(Debug)]
pub(crate) struct Grant {
    pub(crate) request: RequestId,
    pub(crate) requester: PrincipalId,
    pub(crate) items: Vec<Item>,
    /// Its approval, or its submission if it was approved on paper or by word.
    pub(crate) given: RecordSeq,
    at: UnixMillis,
}

pub(crate) struct List {
    pub(crate) seq: RecordSeq,
    pub(crate) viewer: PrincipalId,
    pub(crate) items: Vec<Item>,
}

#[derive(Clone, Debug)]
pub(crate) struct View {
    pub(crate) session: SessionId,
    pub(crate) reader: PrincipalId,
    pub(crate) under: SessionRight,
    pub(crate) seq: RecordSeq,
    pub(crate) at: UnixMillis,
    pub(crate) is_closed: bool,
}

impl Readers {
    pub(super) fn note_event(&mut self, event: &Event<'_>) {
        match (event.command, event.answer) {
            (Command::ApproveRequest(_) | Command::AttestPaper(_) | Command::EnterOral(_), Answer::Request(row)) => {
                let is_in_person = matches!(event.command, Command::ApproveRequest(_));
                let grant = Grant {
                    request: row.id,
                    requester: row.requester.clone(),
                    items: row.items.iter().copied().map(Item::from_id).collect(),
                    given: if is_in_person { event.seq } else { row.steps[0].seq },
                    at: event.now,
                };
                self.grants.retain(|earlier| earlier.request != row.id);
                self.grants.push(grant.into());
            }
            (Command::GiveList(give), _) => {
                let items = give.items.iter().copied().map(Item::from_id).collect();
                self.lists.push(List { seq: event.seq, viewer: give.viewer.clone(), items }.into());
            }
            (Command::BeginSession(begin), _) => self.views.push(View {
                session: begin.session,
                reader: event.by.clone().expect("people read"),
                under: begin.under.clone(),
                seq: event.seq,
                at: event.now,
                is_closed: false,
            }),
            (Command::EndSession(end), _) => {
                self.views.iter_mut().filter(|view| view.session == end.session).for_each(|view| view.is_closed = true);
            }
            // The laws have looked at these since they lapsed.
            (Command::AdvanceClock(_), _) => {
                self.grants.retain(|grant| event.now.ms_since(grant.at) <= VALID_MS);
                self.views.retain(|view| event.now.ms_since(view.at) <= VIEW_MS);
            }
            _ => {}
        }
    }
}
