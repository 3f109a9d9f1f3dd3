//! Items, people and units to choose from, so that nobody types an id.

use maud::{Markup, html};
use strongroom_profile::parts::CodeWithWords;
use strongroom_proto::catalog::Item;
use strongroom_proto::identity::{ListPeopleRequest, Person};
use strongroom_proto::request;
use strongroom_proto::search::SearchItemsRequest;
use strongroom_types::{DeviceId, Role};

use crate::form::{self, Choices, Field};
use crate::page_request::PageRequest;
use crate::parts::matter::table;
use crate::parts::{self, cells};
use crate::reply::{Page, Stop};
use crate::time;
use crate::words::t;

const UNFOLDED_MAX: usize = 3;

/// The items that a form is about. Where its address names none, it stops with a page on which to find and tick them.
pub(crate) async fn items(v: &PageRequest, title: &str) -> Result<Vec<Item>, Stop> {
    let ids = v.item_ids()?;
    if !ids.is_empty() {
        return Ok(v.items(&ids).await);
    }
    let (hits, next) = v.page(SearchItemsRequest { text: v.text("q"), ..Default::default() }).await?;
    v.describe_found(&hits).await;
    let rows = hits
        .into_iter()
        .filter_map(|hit| hit.item)
        .map(|item| cells![tick(v, &item, Tick::Off), v.unit(&item.unit_id)]);
    let table = table(v, "pick-heads").rows(rows).next(v, &next);
    let mut kept: Vec<_> = ["case", "activity"].map(|name| Field::hidden(name, v.get(name))).into();
    let hidden = html! { @for field in &kept { (field.show(v)) } };
    kept.push(Field::text("q", v.t("pick-search-prompt")));
    Err(Stop::Shown(Page::new(title).beside(html! { span.dim { (v.t("pick-first-tick-items")) } }).reply(html! {
        (form::filters(v, kept))
        form.box method="get" action=(v.path()) {
            (hidden)
            (table.show(v.t("pick-nothing-found")))
            .buttons { button.btn.go { (v.t("pick-go-on")) } }
        }
    })))
}

/// The items that a form is about, in the order of recording. A long list is folded, unless it has something to warn of.
pub(crate) fn chosen(v: &PageRequest, items: &[Item]) -> Markup {
    let mut items = items.to_vec();
    items.sort_by_key(|item| item.recorded_start_unix_ms);
    let warns = |item: &Item| !item.restriction.is_empty() || !item.class.is_empty() || item.loss.is_some();
    html! { details open[items.len() <= UNFOLDED_MAX || items.iter().any(warns)] {
        summary { (t!(v, "films-count-chosen", count = items.len())) }
        (parts::items(v, &items))
    } }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tick {
    On,
    Off,
}

/// An item's card with the box that chooses it.
pub(crate) fn tick(v: &PageRequest, item: &Item, tick: Tick) -> Markup {
    html! { .ticked {
        input type="checkbox" name="item" value=(hex::encode(&item.item_id)) checked[tick == Tick::On]
            aria-label=(parts::item_name(v, item));
        (parts::item(v, item))
    } }
}

/// Items by their names.
pub(crate) fn of_items(v: &PageRequest, items: &[Item]) -> Choices {
    items.iter().map(|item| (hex::encode(&item.item_id), parts::item_name(v, item))).collect()
}

/// The papers that a unit scanned last. An empty unit stands for any.
pub(crate) async fn papers(v: &PageRequest, unit: &str) -> Result<Choices, Stop> {
    let request = request!(SearchItemsRequest { unit_id: unit.to_owned(), device_id: DeviceId::DESK.to_owned() });
    let mut papers: Vec<_> = v.ask(request).await?.hits.into_iter().filter_map(|hit| hit.item).collect();
    // Clips and transcripts come from a desk too.
    papers.retain(|item| item.derivation_method.is_empty());
    Ok(of_items(v, &papers))
}

/// People with one of these roles who work in this unit or for the whole agency. An empty unit stands for any.
pub(crate) async fn people(v: &PageRequest, roles: &[Role], unit: &str, except: &[&str]) -> Result<Choices, Stop> {
    let mut people = v.ask(ListPeopleRequest {}).await?.people;
    let heirs = v.known.units.iter().find(|known| known.unit_id == unit).map_or(&[][..], |known| &known.successor_ids);
    people.retain(|person| {
        person.roles.iter().any(|name| roles.iter().any(|role| role.name() == name))
            && (unit.is_empty()
                || person.unit_id.is_empty()
                || person.unit_id == unit
                || heirs.contains(&person.unit_id))
            && !except.contains(&person.principal_id.as_str())
    });
    let words =
        |person: &Person| format!("{} · {}", person.principal_id, v.join(person.roles.iter().map(|role| v.role(role))));
    Ok(people.iter().map(|person| (person.principal_id.clone(), words(person))).collect())
}

/// Those of such [`people`] whom the rules let this page's form name.
pub(crate) async fn allowed(v: &PageRequest, roles: &[Role], unit: &str) -> Result<Choices, Stop> {
    crate::may::people(v, people(v, roles, unit, &[]).await?).await
}

/// The field `unit`, with the units that the person acts for.
pub(crate) fn unit(v: &PageRequest) -> Field {
    let own = v.units().into_iter().filter(|(id, _)| v.me.unit.is_empty() || *id == v.me.unit);
    Field::choice("unit", v.t("ui-unit"), own.collect()).preset(&v.me.unit)
}

/// Codes of a profile, in the words of its text.
pub(crate) fn of_codes(codes: &[CodeWithWords]) -> Choices {
    codes.iter().map(|code| (code.code.clone(), code.words.clone())).collect()
}

/// One of these; any text where the profile names none.
pub(crate) fn code(name: &str, label: &str, codes: &[CodeWithWords]) -> Field {
    if codes.is_empty() { Field::text(name, label) } else { Field::choice(name, label, of_codes(codes)) }
}

/// A time that holds the present at first.
pub(crate) fn now(v: &PageRequest, name: &str, label: &str) -> Field {
    Field::time(name, label).preset(time::full(v.now().0))
}

/// The time in a field that may be empty.
pub(crate) fn instant(v: &PageRequest, name: &str) -> Result<Option<i64>, Stop> {
    v.has(name).then(|| v.instant(name)).transpose()
}

/// The end of the day in a field that may be empty.
pub(crate) fn day_end(v: &PageRequest, name: &str) -> Result<Option<i64>, Stop> {
    v.has(name).then(|| v.day_end(name)).transpose()
}

/// The field `from`: the day on which something begins.
pub(crate) fn first_day(v: &PageRequest) -> Field {
    Field::date("from", v.t("pick-from")).optional().hint(v.t("pick-leave-empty-begin-now"))
}

/// The value of [`first_day`]. Today means at once, because the rules let nothing begin in the past.
pub(crate) fn beginning(v: &PageRequest) -> Result<Option<i64>, Stop> {
    Ok(instant(v, "from")?.filter(|from| time::date(*from) != time::date(v.now().0)))
}
