//! Items, people and units to choose from, so that nobody types an id.

use maud::{Html, html};
use strongroom_profile::parts::CodeWithWords;
use strongroom_proto::catalog::Item;
use strongroom_proto::identity::{ListPeopleRequest, Person};
use strongroom_proto::request;
use strongroom_proto::search::SearchItemsRequest;
use strongroom_types::{DeviceId, Role};

use crate::form::{self, Choices, Field};
use crate::page_request::PageRequest;
use crate::parts::matter::table_with_translated_heads;
use crate::parts::{self, cells};
use crate::reply::{Page, Stop};
use crate::time;
use crate::words::t;

const UNFOLDED_MAX: usize = 3;
/// A form offers so many of the person's papers, and as many of others. It looks for them among so many desk items.
const PAPERS_MAX: usize = 200;
const DESK_ITEMS_MAX: usize = 1000;

/// The items that a form is about. Where its address names none, it stops with a page on which to find and tick them.
pub(crate) async fn require_picked_items(v: &PageRequest, title: &str) -> Result<Vec<Item>, Stop> {
    let ids = v.parse_item_ids()?;
    if !ids.is_empty() {
        return Ok(v.fetch_items_for_cards(&ids).await);
    }
    let (hits, next) = v.fetch_list_page(SearchItemsRequest { text: v.param_line("q"), ..Default::default() }).await?;
    v.prepare_cards_from_hits(&hits).await;
    let rows = hits
        .into_iter()
        .filter_map(|hit| hit.item)
        .map(|item| cells![card_with_tick(v, &item, Tick::Off), v.unit_name(&item.unit_id)]);
    let table = table_with_translated_heads(v, "pick-heads").with_rows(rows).with_page_links(v, &next);
    let mut kept: Vec<_> = ["case", "activity"].map(|name| Field::hidden(name, v.param(name))).into();
    let hidden = html! { @for field in &kept { (field.to_html(v)) } };
    kept.push(Field::text("q", v.translate("pick-search-prompt")));
    Err(Stop::Shown(
        Page::new(title)
            .with_html_beside_title(html! { span.dim { (v.translate("pick-first-tick-items")) } })
            .into_reply(html! {
                (form::filter_row(v, kept))
                form.box method="get" action=(v.path()) {
                    (hidden)
                    (table.into_html(v.translate("pick-nothing-found")))
                    .buttons { button.btn.go { (v.translate("pick-go-on")) } }
                }
            }),
    ))
}

/// The items that a form is about, in the order of recording. A long list is folded, unless it has something to warn of.
pub(crate) fn chosen_items_html(v: &PageRequest, items: &[Item]) -> Html {
    let mut items = items.to_vec();
    items.sort_by_key(|item| item.recorded_start_unix_ms);
    let warns = |item: &Item| !item.restriction.is_empty() || !item.class.is_empty() || item.loss.is_some();
    html! { details open[items.len() <= UNFOLDED_MAX || items.iter().any(warns)] {
        summary { (t!(v, "films-count-chosen", count = items.len())) }
        (parts::item_cards(v, &items))
    } }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tick {
    On,
    Off,
}

/// An item's card with the box that chooses it.
pub(crate) fn card_with_tick(v: &PageRequest, item: &Item, tick: Tick) -> Html {
    html! { .ticked {
        input type="checkbox" name="item" value=(hex::encode(&item.item_id)) checked[tick == Tick::On]
            aria-label=(parts::item_name(v, item));
        (parts::item_card(v, item))
    } }
}

/// Items by their names.
pub(crate) fn item_choices(v: &PageRequest, items: &[Item]) -> Choices {
    items.iter().map(|item| (hex::encode(&item.item_id), parts::item_name(v, item))).collect()
}

/// The papers that the person scanned last, and then those of a unit. An empty unit stands for any.
pub(crate) async fn paper_choices(v: &PageRequest, unit: &str) -> Result<Choices, Stop> {
    let mut papers: Vec<Item> = Vec::new();
    for mine in [true, false] {
        let request =
            request!(SearchItemsRequest { unit_id: unit.to_owned(), device_id: DeviceId::DESK.to_owned(), mine });
        let hits = Box::pin(v.client.list(request, DESK_ITEMS_MAX)).await?.rows;
        // Clips and transcripts come from a desk too.
        let is_new =
            |item: &Item| item.derivation_method.is_empty() && papers.iter().all(|it| it.item_id != item.item_id);
        let found: Vec<_> = hits.into_iter().filter_map(|hit| hit.item).filter(is_new).take(PAPERS_MAX).collect();
        papers.extend(found);
    }
    Ok(item_choices(v, &papers))
}

/// People with one of these roles who work in this unit or for the whole agency. An empty unit stands for any.
pub(crate) async fn people_choices(
    v: &PageRequest,
    roles: &[Role],
    unit: &str,
    except: &[&str],
) -> Result<Choices, Stop> {
    let mut people = v.call_cluster(ListPeopleRequest {}).await?.people;
    let heirs = v.known.units.iter().find(|known| known.unit_id == unit).map_or(&[][..], |known| &known.successor_ids);
    people.retain(|person| {
        person.roles.iter().any(|name| roles.iter().any(|role| role.name() == name))
            && (unit.is_empty()
                || person.unit_id.is_empty()
                || person.unit_id == unit
                || heirs.contains(&person.unit_id))
            && !except.contains(&person.principal_id.as_str())
    });
    let words = |person: &Person| {
        format!("{} · {}", person.principal_id, v.join_words(person.roles.iter().map(|role| v.role_display_name(role))))
    };
    Ok(people.iter().map(|person| (person.principal_id.clone(), words(person))).collect())
}

/// Those of such [`people_choices`] whom the rules let this page's form name.
pub(crate) async fn allowed_people_choices(v: &PageRequest, roles: &[Role], unit: &str) -> Result<Choices, Stop> {
    crate::may::filter_allowed_people(v, people_choices(v, roles, unit, &[]).await?).await
}

/// The field `unit`, with the units that the person acts for.
pub(crate) fn unit_field(v: &PageRequest) -> Field {
    let own = v.unit_choices().into_iter().filter(|(id, _)| v.me.unit.is_empty() || *id == v.me.unit);
    Field::dropdown("unit", v.translate("ui-unit"), own.collect()).with_initial_value(&v.me.unit)
}

/// Codes of a profile, in the words of its text.
pub(crate) fn code_choices(codes: &[CodeWithWords]) -> Choices {
    codes
        .iter()
        .map(|code| (code.code.clone(), strongroom_i18n::chinese::reword_catch_all_cause(&code.words)))
        .collect()
}

/// One of these; any text where the profile names none.
pub(crate) fn code_field(name: &str, label: &str, codes: &[CodeWithWords]) -> Field {
    if codes.is_empty() { Field::text(name, label) } else { Field::dropdown(name, label, code_choices(codes)) }
}

/// A time that holds the present at first.
pub(crate) fn time_field_preset_to_now(v: &PageRequest, name: &str, label: &str) -> Field {
    Field::date_time(name, label).with_initial_value(time::format_date_time(v.now().0))
}

/// The time in a field that may be empty.
pub(crate) fn parse_optional_instant(v: &PageRequest, name: &str) -> Result<Option<i64>, Stop> {
    v.has_param(name).then(|| v.parse_instant(name)).transpose()
}

/// The end of the day in a field that may be empty.
pub(crate) fn parse_optional_day_end(v: &PageRequest, name: &str) -> Result<Option<i64>, Stop> {
    v.has_param(name).then(|| v.parse_day_end(name)).transpose()
}

/// The field `from`: the day on which something begins.
pub(crate) fn first_day_field(v: &PageRequest) -> Field {
    Field::date("from", v.translate("pick-from")).optional().with_hint(v.translate("pick-leave-empty-begin-now"))
}

/// The value of [`first_day_field`]. Today means at once, because the rules let nothing begin in the past.
pub(crate) fn parse_first_day(v: &PageRequest) -> Result<Option<i64>, Stop> {
    Ok(parse_optional_instant(v, "from")?.filter(|from| time::format_date(*from) != time::format_date(v.now().0)))
}
