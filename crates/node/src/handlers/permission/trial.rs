//! One action while it is tried: its object, the people who could take part in it, and what it may cost.
//!
//! `FIELD_MISSING` means that the rules had no objection until they needed more than the action says.

use std::{cell::Cell, ops::Bound, str::FromStr};

use strongroom_custody::{
    base::check::all_rows,
    item,
    keeping::transfer::check_rights_over_item_of_unit,
    registers::{
        access::{PRINCIPALS, PrincipalRow, require_within_unit},
        unit::{UNITS, UnitRow},
    },
};
use strongroom_machine::machine::DecisionDryRun;
use strongroom_proto::permission::Action;
use strongroom_types::rows::{StoredRow, TableId};
use strongroom_types::{Cite, Rule};

use crate::handlers::prelude::*;

/// Acts, each with the function that drafts its command and has it decided.
pub(super) type Drafts = &'static [(Act, fn(&Trial<'_>) -> Result<(), Stop>)];

/// The rows that one action may read. Rules check before they work, so what is cut off is mostly the work.
const ROWS_MAX: usize = 50_000;

pub(super) struct Trial<'a> {
    pub(super) look: &'a ReadContext<'a>,
    pub(super) rows: &'a dyn Rows,
    pub(super) who: &'a PrincipalRow,
    pub(super) now: UnixMillis,
    pub(super) action: &'a Action,
    /// The request under which a view is allowed.
    pub(super) grant: Cell<Option<RequestId>>,
    key: KeyHash,
    items: Vec<ItemId>,
    is_object_hidden: Cell<bool>,
}

impl<'a> Trial<'a> {
    pub(super) fn new(
        look: &'a ReadContext<'a>,
        key: KeyHash,
        rows: &'a dyn Rows,
        action: &'a Action,
    ) -> Result<Self, Stop> {
        let who = &look.principal;
        let now = look.now()?;
        let items = parse_item_ids(&action.item_ids)?;
        Ok(Self { look, rows, who, now, action, grant: Cell::default(), key, items, is_object_hidden: Cell::default() })
    }

    pub(super) fn dry_run_command(&self, command: impl Into<Command>) -> Result<(), Stop> {
        DecisionDryRun::check_allowed(self.rows, self.key, self.look.node.system.clock.wall(), &command.into())
    }

    /// The id of an object that everybody with a role for the act may see.
    pub(super) fn parse_public_object_id<T: FromStr>(&self) -> Result<T, Stop> {
        parse_field("object_id", &self.action.object_id)
    }

    /// The id of any other object. If `visible` refuses it, no refusal of the action is told.
    pub(super) fn parse_id_noting_visibility<T: FromStr>(
        &self,
        visible: impl FnOnce(&T) -> Result<(), Stop>,
    ) -> Result<T, Stop> {
        let id = self.parse_public_object_id()?;
        let seen = visible(&id);
        self.is_object_hidden.set(seen.is_err());
        match seen {
            Ok(()) | Err(Stop::Refused(_)) => Ok(id),
            Err(stop @ Stop::Rows(_)) => Err(stop),
        }
    }

    pub(super) fn require_rights_over_unit(&self, unit: &UnitId) -> Result<(), Stop> {
        Ok(require_within_unit(self.who, unit)?)
    }

    pub(super) const fn has_object(&self) -> bool {
        !self.action.object_id.is_empty()
    }

    pub(super) fn require_items(&self) -> Result<Vec<ItemId>, Stop> {
        if self.items.is_empty() { Err(undecided_refusal()) } else { Ok(self.items.clone()) }
    }

    /// Decides a command about one item, for each of the items.
    pub(super) fn try_each_item<C: Into<Command>>(&self, draft: impl Fn(ItemId) -> C) -> Result<(), Stop> {
        self.require_items()?.into_iter().try_for_each(|item| self.dry_run_command(draft(item)))
    }

    /// Before a case or an activity is chosen, only the items can be asked whether they may join one.
    pub(super) fn check_items_not_quarantined(&self) -> Result<(), Stop> {
        if self.has_object() {
            return Ok(());
        }
        for id in self.items.iter() {
            if let Some(row) = item::ITEMS.read(self.rows, id)? {
                item::refuse_quarantined(*id, &row)?;
            }
        }
        Ok(())
    }

    /// The item of an act that takes only one.
    pub(super) fn require_single_item(&self) -> Result<ItemId, Stop> {
        if let [item] = self.require_items()?[..] { Ok(item) } else { Err(invalid_field_refusal("item_ids")) }
    }

    pub(super) fn require_record_seq(&self) -> Result<RecordSeq, Stop> {
        self.action.number.map(RecordSeq).ok_or_else(undecided_refusal)
    }

    pub(super) fn parse_detail<T: FromStr>(&self) -> Result<T, Stop> {
        parse_field("detail", &self.action.detail)
    }

    /// Whether the action is the second form of an act that has two.
    pub(super) fn is_detail_equal_to(&self, detail: &str) -> Result<bool, Stop> {
        match self.action.detail.as_str() {
            "" => Ok(false),
            given if given == detail => Ok(true),
            _ => Err(invalid_field_refusal("detail")),
        }
    }

    /// A name that nothing has.
    pub(super) fn unused_name<T: FromStr>(&self) -> Result<T, Stop> {
        parse_field("object_id", &format!("dry-run-{}", self.now.0))
    }

    /// The person whom the action names.
    pub(super) fn named_person(&self) -> Result<Option<PrincipalId>, Stop> {
        let Some(id) = convert::parse_optional_text("principal_id", &self.action.principal_id)? else {
            return Ok(None);
        };
        if PRINCIPALS.read(self.rows, &id)?.is_some_and(|row| is_active_person(&row)) {
            Ok(Some(id))
        } else {
            Err(hidden_refusal())
        }
    }

    /// Tries the named person, or else the others with one of these roles until one fits.
    pub(super) fn try_people_until_one_allowed(
        &self,
        roles: &[Role],
        tried: impl Fn(PrincipalId) -> Result<(), Stop>,
    ) -> Result<(), Stop> {
        if let Some(person) = self.named_person()? {
            return tried(person);
        }
        let people = self.other_people_with_any_role(roles)?;
        if people.is_empty() { tried(self.who.id.clone()) } else { try_until_refusal_repeats(people, tried) }
    }

    /// The other people who have one of these roles.
    pub(super) fn other_people_with_any_role(&self, roles: &[Role]) -> Result<Vec<PrincipalId>, Stop> {
        let others =
            all_rows(&PRINCIPALS, self.rows)?.into_iter().filter(|row| is_active_person(row) && row.id != self.who.id);
        Ok(others.filter(|row| row.roles.iter().any(|role| roles.contains(role))).map(|row| row.id).collect())
    }

    pub(super) fn all_units(&self) -> Result<Vec<UnitRow>, Stop> {
        all_rows(&UNITS, self.rows)
    }

    pub(super) fn own_units(&self) -> Result<Vec<UnitRow>, Stop> {
        Ok(self.all_units()?.into_iter().filter(|unit| self.who.covers_unit(&unit.id)).collect())
    }

    /// Whether the caller may not see the object or one of the items.
    pub(super) fn is_object_or_item_hidden(&self) -> Result<bool, Stop> {
        for item in &self.items {
            let Some(unit) = item::unit_of(self.look.rows, *item)? else { return Ok(true) };
            match check_rights_over_item_of_unit(self.look.rows, self.who, *item, &unit) {
                Err(Stop::Refused(_)) => return Ok(true),
                reached => reached?,
            }
        }
        Ok(self.is_object_hidden.get())
    }
}

/// Tries the choices of a form until one is allowed. If none is, the first one says why.
pub(super) fn try_until_one_allowed<T>(
    choices: impl IntoIterator<Item = T>,
    tried: impl Fn(T) -> Result<(), Stop>,
) -> Result<(), Stop> {
    let mut first = None;
    for choice in choices {
        match tried(choice) {
            Err(Stop::Refused(refusal)) if refusal.reason != Reason::FieldMissing => first = first.or(Some(refusal)),
            ended => return ended,
        }
    }
    Err(first.map_or_else(undecided_refusal, Stop::Refused))
}

/// Like [`try_until_one_allowed`], for people or items. The same refusal of two of them is about neither, and ends the search.
pub(super) fn try_until_refusal_repeats<T>(choices: Vec<T>, tried: impl Fn(T) -> Result<(), Stop>) -> Result<(), Stop> {
    let mut last = None;
    for choice in choices {
        match tried(choice) {
            Err(Stop::Refused(new)) if new.reason != Reason::FieldMissing && last.as_ref() != Some(&new) => {
                last = Some(new);
            }
            ended => return ended,
        }
    }
    Err(last.map_or_else(undecided_refusal, Stop::Refused))
}

/// For a draft with a stand-in that does not exist: the rules had no objection if they came to look it up.
pub(super) fn treat_not_found_as_undecided(tried: Result<(), Stop>) -> Result<(), Stop> {
    match tried {
        Err(Stop::Refused(refusal)) if refusal.reason == Reason::NotFound => Err(undecided_refusal()),
        other => other,
    }
}

/// For a person's own thing, such as a passkey: another's is not told apart from none.
pub(super) fn hide_refusal_unless_wrong_state(tried: Result<(), Stop>) -> Result<(), Stop> {
    match tried {
        Err(Stop::Refused(refusal)) if refusal.reason != Reason::WrongState => Err(hidden_refusal()),
        other => other,
    }
}

/// Stands for a text that a person would type.
pub(super) fn placeholder_text() -> String {
    "text".to_owned()
}

/// Stands for a scan that is not uploaded yet.
pub(super) const fn placeholder_item_id() -> ItemId {
    ItemId::new([0; 16])
}

/// The action does not say enough for the rules to go on.
pub(super) fn undecided_refusal() -> Stop {
    Refusal::new(Reason::FieldMissing, Cite::NONE, Message::none(), Message::none()).into()
}

pub(super) fn hidden_refusal() -> Stop {
    Refusal::new(Reason::NotFound, Rule::C5, msg!("action-object-out-of-reach"), Message::none()).into()
}

pub(super) fn invalid_field_refusal(field: &str) -> Stop {
    Refusal::new(Reason::InvalidArgument, Cite::NONE, msg!("action-field-invalid", field), msg!("hint-see-actions"))
        .into()
}

fn parse_field<T: FromStr>(field: &str, text: &str) -> Result<T, Stop> {
    if text.is_empty() { Err(undecided_refusal()) } else { text.parse().map_err(|_| invalid_field_refusal(field)) }
}

fn is_active_person(row: &PrincipalRow) -> bool {
    row.is_person() && row.revoked_at.is_none()
}

/// Rows that fail once [`ROWS_MAX`] of them were read.
pub(super) struct CountingRows<'a> {
    rows: &'a dyn Rows,
    count: Cell<usize>,
}

impl<'a> CountingRows<'a> {
    pub(super) const fn new(rows: &'a dyn Rows) -> Self {
        Self { rows, count: Cell::new(0) }
    }

    pub(super) const fn rows_read(&self) -> usize {
        self.count.get()
    }

    pub(super) const fn is_over_row_limit(&self) -> bool {
        self.rows_read() > ROWS_MAX
    }

    fn charge_rows(&self, count: usize) -> Result<(), RowError> {
        self.count.set(self.rows_read() + count);
        if self.is_over_row_limit() { Err(RowError::Store("a dry run read too many rows".to_owned())) } else { Ok(()) }
    }
}

impl Rows for CountingRows<'_> {
    fn read(&self, table: TableId, key: &[u8]) -> Result<Option<Vec<u8>>, RowError> {
        self.charge_rows(1)?;
        self.rows.read(table, key)
    }

    fn scan(&self, table: TableId, from: &[u8], to: Bound<&[u8]>, limit: usize) -> Result<Vec<StoredRow>, RowError> {
        let found = self.rows.scan(table, from, to, limit)?;
        self.charge_rows(1 + found.len()).map(|()| found)
    }

    fn write(&mut self, _: TableId, _: &[u8], _: Vec<u8>) {
        unreachable!("counted rows are never held mutably");
    }

    fn remove(&mut self, _: TableId, _: &[u8]) {
        unreachable!("counted rows are never held mutably");
    }
}
