//! Viewing lists 查阅清单: items that one person hands to another to look at. The profile must give the other a
//! standing view of such lists, as for a case that is handed over to the legal office for review 案审. The viewer never
//! makes the list, and a list gives no file. Items that a complaint names belong to a targeted inspection
//! (`crate::inspection::draw`), not to a list.

use strongroom_profile::{act::Act, acts::Over};
use strongroom_types::{
    ItemId, PrincipalId, RecordSeq, Refusal, Role, Rule, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{check::check_required_field, cluster::newest_first_key, record::Facts, step::Stop},
    item::{read_sealed, refuse_quarantined},
    keeping::asked,
    registers::{
        access::{self, PrincipalRow, require_different_person, require_within_unit, role_refusal},
        decision::Decision,
    },
    rulebook::in_force::newest_profile,
};

/// Lists that were handed to a person to look at, newest first.
pub const VIEW_LISTS: Table<(PrincipalId, u64), ViewListRow> = Table::new(93, "view_lists");

/// Items on those lists: an index over [`VIEW_LISTS`].
pub const LISTED: Table<(PrincipalId, ItemId, u64), ()> = Table::new(94, "listed");

/// A list. Its number is the position of the record that gave it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ViewListRow {
    // 0 was the kind of list, when a complaint had one too.
    #[n(1)]
    pub viewer: PrincipalId,
    #[n(2)]
    pub items: Vec<ItemId>,
    /// Number of the dossier.
    #[n(3)]
    pub document: String,
    #[n(4)]
    pub given_by: PrincipalId,
    #[n(5)]
    pub at: UnixMillis,
    /// Until when it is open.
    #[n(6)]
    pub until: UnixMillis,
    #[n(7)]
    pub seq: RecordSeq,
    /// Who closed it before its time.
    #[n(8)]
    pub closed: Option<ListClosed>,
}

/// The end of a list before its time.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ListClosed {
    #[n(0)]
    pub by: PrincipalId,
    #[n(1)]
    pub at: UnixMillis,
    #[n(2)]
    pub result: String,
    #[n(3)]
    pub seq: RecordSeq,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct GiveList {
    // 0 was the kind of list, when a complaint had one too.
    #[n(1)]
    pub viewer: PrincipalId,
    #[n(2)]
    pub items: Vec<ItemId>,
    /// Number of the dossier.
    #[n(3)]
    pub document: String,
    /// Until when it is open.
    #[n(4)]
    pub until: UnixMillis,
}

/// Closes a list before its time.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CloseList {
    #[n(0)]
    pub viewer: PrincipalId,
    /// Record that gave it.
    #[n(1)]
    pub list: RecordSeq,
    #[n(2)]
    pub result: String,
}

impl ViewListRow {
    /// Whether it is open at `now`.
    #[must_use]
    pub fn is_open(&self, now: UnixMillis) -> bool {
        self.closed.is_none() && now < self.until
    }
}

pub(crate) fn assign_to_viewer(decision: &mut Decision<'_>, command: &GiveList) -> Result<RecordSeq, Stop> {
    let giver = decision.authorize(Act::ListGive)?;
    let id = &command.viewer;
    let viewer = access::read_principal(decision.rows, id)?
        .ok_or_else(|| Refusal::not_found(msg!("the-principal", principal = id)))?;
    require_different_person(&giver.id, &viewer.id, msg!("view-list-same-person"))?;
    check_required_field(msg!("the-document"), &command.document, Rule::C5)?;
    check_deadline(command.until, decision.wall)?;
    if command.items.is_empty() || command.items.len() > limits::REQUEST_ITEMS_MAX {
        return Err(Refusal::invalid(msg!("view-list-item-count", max = limits::REQUEST_ITEMS_MAX)).into());
    }
    let mut rule = String::new();
    for item in &command.items {
        rule = check_listable_and_find_view_rule(decision.rows, &giver, &viewer, *item)?;
    }
    let seq = decision.next_seq();
    let row = ViewListRow {
        viewer: viewer.id,
        items: command.items.clone(),
        document: command.document.clone(),
        given_by: giver.id,
        at: decision.wall,
        until: command.until,
        seq,
        closed: None,
    };
    for item in &row.items {
        LISTED.write(decision.rows, &(row.viewer.clone(), *item, newest_first_key(seq.0)), &());
    }
    VIEW_LISTS.write(decision.rows, &(row.viewer.clone(), newest_first_key(seq.0)), &row);
    asked::update_viewing_list_index(decision.rows, &row.items, seq, Some(row.until));
    let facts = facts!(..list_facts(&row), ValidUntil = row.until);
    decision.append_record(Act::ListGive, &rule, row.items.clone(), facts);
    Ok(seq)
}

pub(crate) fn close(decision: &mut Decision<'_>, command: &CloseList) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::ListClose)?;
    check_required_field(msg!("the-review-result"), &command.result, Rule::C5)?;
    let key = (command.viewer.clone(), newest_first_key(command.list.0));
    let row = VIEW_LISTS.read(decision.rows, &key)?;
    let row =
        row.ok_or_else(|| Refusal::not_found(msg!("the-view-list", list = command.list, viewer = command.viewer)))?;
    decision.note_items(&row.items);
    if ![&row.viewer, &row.given_by].contains(&&who.id) && !who.roles.contains(&Role::Legal) {
        let message = msg!("view-list-of-other-people", list = row.seq, grantor = row.given_by, viewer = row.viewer);
        refuse!(NotYourStep, Rule::C5, message, msg!("hint-who-can-close-list"));
    }
    if !row.is_open(decision.wall) {
        let message = msg!("view-list-closed", list = row.seq);
        refuse!(WrongState, Rule::C5, message, msg!("hint-no-action-needed"));
    }
    Ok(close_and_record(decision, row, who.id, &command.result))
}

/// Closes an open list, and records that.
pub(crate) fn close_and_record(
    decision: &mut Decision<'_>,
    mut row: ViewListRow,
    by: PrincipalId,
    result: &str,
) -> RecordSeq {
    let facts = facts!(..list_facts(&row), Entry = row.seq.0, Outcome = result);
    let seq = decision.append_record(Act::ListClose, Rule::C5, row.items.clone(), facts);
    row.closed = Some(ListClosed { by, at: decision.wall, result: result.to_owned(), seq });
    VIEW_LISTS.write(decision.rows, &(row.viewer.clone(), newest_first_key(row.seq.0)), &row);
    asked::update_viewing_list_index(decision.rows, &row.items, row.seq, None);
    seq
}

/// The newest open list that hands the item to the viewer.
pub fn find_open_list_with_item(
    rows: &(impl Rows + ?Sized),
    viewer: &PrincipalId,
    item: ItemId,
    now: UnixMillis,
) -> Result<Option<ViewListRow>, RowError> {
    for (key, ()) in LISTED.scan(rows, &(viewer.clone(), item), None, limits::PAGE_ROWS_MAX)? {
        let Some(number) = key.last_chunk::<8>() else { continue };
        let row = VIEW_LISTS.read(rows, &(viewer.clone(), u64::from_be_bytes(*number)))?;
        if let Some(row) = row.filter(|row| row.is_open(now)) {
            return Ok(Some(row));
        }
    }
    Ok(None)
}

/// The rule of the standing view that reaches such a list, of one item on it.
fn check_listable_and_find_view_rule(
    rows: &(impl Rows + ?Sized),
    giver: &PrincipalRow,
    viewer: &PrincipalRow,
    item: ItemId,
) -> Result<String, Stop> {
    let sealed = read_sealed(rows, item)?;
    require_within_unit(giver, &sealed.description.unit)?;
    require_within_unit(viewer, &sealed.description.unit)?;
    refuse_quarantined(item, &sealed)?;
    let (_, profile) = newest_profile(rows, &sealed.retention.profile)?;
    let views = profile.profile.standing_views.iter().filter(|view| view.over == Over::HandedOver);
    let view = views.into_iter().find(|view| view.roles.iter().any(|role| viewer.roles.contains(role)));
    if let Some(view) = view {
        return Ok(view.source.rule.clone());
    }
    let roles = viewer_roles(&profile.profile)?;
    let what = msg!("to-receive-view-list", profile = profile.profile.name);
    Err(role_refusal(viewer, what.clone(), &roles, Rule::C5).into())
}

/// The roles that can be given a list. Refuses a profile that knows no lists.
pub fn viewer_roles(profile: &strongroom_profile::Profile) -> Result<Vec<Role>, Stop> {
    let views = profile.standing_views.iter().filter(|view| view.over == Over::HandedOver);
    let roles: Vec<Role> = views.flat_map(|view| view.roles.iter().copied()).collect();
    if roles.is_empty() {
        refuse!(
            RoleNotAllowed,
            Rule::C5,
            msg!("view-list-not-in-profile", profile = profile.name),
            msg!("hint-standing-view-or-request")
        );
    }
    Ok(roles)
}

fn check_deadline(until: UnixMillis, now: UnixMillis) -> Result<(), Refusal> {
    if until > now && until.ms_since(now) <= limits::MANDATE_MS_MAX {
        return Ok(());
    }
    Err(Refusal::invalid(msg!("view-list-deadline-invalid", deadline = until)))
}

fn list_facts(row: &ViewListRow) -> Facts {
    facts!(Principal = &row.viewer, Document = &row.document)
}
