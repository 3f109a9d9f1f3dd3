//! `strongroom hold`: named legal matters that forbid disposal of what they cover.

use bytes::Bytes;
use clap::{Args, Subcommand};
use strongroom_client::{Client, Failure};
use strongroom_i18n::cell::{self, Cell, Fields};
use strongroom_i18n::{columns, facts, fields, json};
use strongroom_profile::words::Of;
use strongroom_proto::hold::{
    Counts, Hold as WireHold, ListHoldsRequest, PlaceHoldRequest, PreviewHoldRequest, Query, ReleaseHoldRequest,
    RemovedItem, Scope, ShowHoldRequest, Step, Widening,
};
use strongroom_proto::request;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::{parse, shown};
use strongroom_types::{CaseId, HoldId, UnixMillis, limits, msg};

use crate::cells;
use crate::conditions::Conditions;
use crate::effect;
use crate::items::Items;
use crate::names::ItemNames;

#[derive(Debug, Subcommand)]
pub(crate) enum Hold {
    Place(Box<Place>),
    Release {
        hold: HoldId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Show {
        hold: HoldId,
    },
    List {
        #[arg(long)]
        all: bool,
    },
}

/// A hold to place.
#[derive(Debug, Args)]
pub(crate) struct Place {
    hold: HoldId,
    #[arg(long, value_name = "TEXT")]
    authority: String,
    #[arg(long, default_value = "", value_name = "TEXT")]
    document: String,
    #[arg(long, value_name = "TEXT")]
    reason: String,
    #[command(flatten)]
    covers: Covers,
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Default, Args)]
pub(crate) struct Covers {
    #[command(flatten)]
    items: Items,
    #[arg(long)]
    only_this: bool,
    #[arg(long = "case", value_name = "CASE")]
    cases: Vec<CaseId>,
    #[command(flatten, next_help_heading = "Filters (items that match all of them, now or later)")]
    conditions: Conditions,
    #[arg(long, value_name = "TEXT")]
    text: Option<String>,
    #[arg(long, value_name = "TEXT")]
    officer: Option<String>,
    #[arg(long, value_name = "TEXT")]
    party: Option<String>,
    #[arg(long, value_name = "TEXT")]
    place: Option<String>,
    #[arg(long, value_name = "TIME")]
    from: Option<UnixMillis>,
    #[arg(long, value_parser = parse::parse_period_end, value_name = "TIME")]
    to: Option<UnixMillis>,
}

impl Hold {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.connect_client(UsualRole::Legal)?;
        let hold = match self {
            Self::Place(place) if place.dry_run => return preview_coverage(globals, &client, place.covers).await,
            Self::Place(place) => return place.run(globals, &client).await,
            Self::Release { hold, reason } => {
                let looked_up = client.ask(request!(ShowHoldRequest { hold_id: &hold })).await;
                if let Some(shown) = effect::fail_if_name_misspelt(looked_up)? {
                    globals
                        .output()
                        .print_page_to_stderr(|page| page.write_fields(hold_fields(&shown.hold.unwrap_or_default())));
                }
                effect::preview_and_call_signed(
                    globals,
                    &client,
                    request!(ReleaseHoldRequest { hold_id: hold, reason }),
                )
                .await?
                .hold
            }
            Self::Show { hold } => return show(globals, &client, hold).await,
            Self::List { all } => {
                let request = request!(ListHoldsRequest { released_too: all });
                let columns = columns![it: WireHold;
                    hold: it.hold_id, state: cell::code("state", it.state_word()), authority,
                    placed_at: cell::time(it.placed_at_unix_ms), items, case: it.case_ids,
                    covers: cell::list(&it.queries, query_cell), missing: cell::messages_from_wire(&it.missing, &it.missing_typed),
                ];
                return shown::fetch_and_print_rows(globals, &client, request, usize::MAX, &columns).await;
            }
        };
        let hold = hold.unwrap_or_default();
        globals.output().print_answer(&hold, hold_fields(&hold))
    }
}

async fn show(globals: &Globals, client: &Client, hold: HoldId) -> Result<(), Failure> {
    let request = ShowHoldRequest { hold_id: hold.to_string(), with_coverage: true };
    let hold = client.ask(request).await?.hold.unwrap_or_default();
    let widenings = columns![it: Widening;
        widened_by: it.placed_by, when: cell::time(it.placed_at_unix_ms), record: cell::record_from_wire(it.record_seq), document,
        reason,
    ];
    let covered = hold.coverage.as_ref().map_or(&[][..], |coverage| &coverage.item_ids[..]);
    let names = ItemNames::fetch(globals, client, covered).await;
    globals.output().print_json_or_text(&json::message_to_json(&hold), |page| {
        page.write_fields(hold_fields(&hold));
        let Some(coverage) = &hold.coverage else { return };
        page.write_table_if_any(&coverage.widenings, &widenings);
        page.write_line("");
        if coverage.widenings_cut {
            page.write_message(msg!("hold-widenings-cut"));
        }
        page.write_message(msg!("hold-covers-items", count = coverage.item_count, listed = coverage.item_ids.len()));
        if coverage.gone_item_count > 0 {
            page.write_message(msg!("hold-names-gone-items", count = coverage.gone_item_count));
        }
        if coverage.items_cut {
            page.write_message(msg!("hold-items-cut"));
        }
        page.write_table_if_any(
            &coverage.item_ids,
            &names.append_name_column(columns![it: Bytes; item: it], |id| &id[..]),
        );
    })
}

fn hold_fields(it: &WireHold) -> Fields {
    let step = |it: &Step| cell::signed_step(&it.principal_id, &it.role, it.taken_at_unix_ms, it.record_seq);
    let removed = |it: &RemovedItem| Cell::Named(fields![item: it.item_id, removal: it.removal_id]);
    fields![it;
        hold: it.hold_id, state: cell::code("state", it.state_word()), authority, document, reason, placed_by,
        placed_at: cell::time(it.placed_at_unix_ms), record: cell::record_from_wire(it.record_seq), items, activities,
        case: it.case_ids, covers: cell::list(&it.queries, query_cell), released_by: cell::list(&it.release_steps, step),
        release_reason,
        missing_for_release: cell::messages_from_wire(&it.missing, &it.missing_typed),
        removed: cell::list(&it.removed_items, removed),
    ]
}

fn query_cell(it: &Query) -> Cell {
    Cell::Named(fields![
        activity: it.activity_id, device: it.device_id, from: cell::time(it.from_unix_ms),
        labels: facts::labels_or_fields_cell(Of::Label, &it.labels), to: cell::time(it.to_unix_ms), unit: it.unit_id,
        words: it.text,
    ])
}

fn count_fields(counts: &Counts) -> Fields {
    fields![counts; matched, already_held, newly_held, at_least]
}

impl Covers {
    /// The scope of the hold, split into calls of a limited number of items.
    fn into_scope_batches(self) -> Result<Vec<Scope>, Failure> {
        let from_unix_ms = self.from.map(|from| from.0);
        let to_unix_ms = self.to.map(|to| to.0);
        let mut query =
            Query { from_unix_ms, to_unix_ms, text: self.text.unwrap_or_default(), ..self.conditions.into_query()? };
        let named = [("officer", self.officer), ("party", self.party), ("place", self.place)];
        let named = named.into_iter().filter_map(|(name, words)| Some((name.to_owned(), words?)));
        query.labels = parse::collect_unique_pairs(query.labels.into_iter().chain(named))?;
        let queries: Vec<_> = Some(query).filter(|query| *query != Query::default()).into_iter().collect();
        let first = request!(Scope { case_ids: self.cases, queries });
        let items = self.items.read_allowing_none()?;
        let mut scopes: Vec<_> = items
            .chunks(limits::BATCH_ITEMS_MAX)
            .map(|part| request!(Scope { item_ids: part, only_items: self.only_this }))
            .collect();
        if first != Scope::default() {
            match scopes.first_mut() {
                Some(scope) => (scope.case_ids, scope.queries) = (first.case_ids, first.queries),
                None => scopes.push(first),
            }
        }
        if scopes.is_empty() {
            return Err(Failure::usage(msg!("hold-target-not-given")).or_hint(msg!("hint-name-hold-target")));
        }
        Ok(scopes)
    }
}

impl Place {
    async fn run(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let Self { ref hold, ref authority, ref document, ref reason, covers, .. } = self;
        let scopes = covers.into_scope_batches()?;
        let bar = globals.output().new_count_progress_bar("hold", scopes.len() as u64);
        let mut placed = None;
        let mut refused = None;
        let mut counts = Counts::default();
        let total = scopes.iter().map(|scope| scope.item_ids.len()).sum();
        for (index, scope) in scopes.into_iter().enumerate() {
            let request = request!(PlaceHoldRequest { hold_id: hold, authority, document, reason, scope });
            let partly = |error| {
                let failure = Failure::from(error).with_registered_spelling_hint(hold.as_str());
                failure.with_partial_progress(index * limits::BATCH_ITEMS_MAX, total)
            };
            let answer = match client.ask(request.clone()).await {
                Err(error) if total > limits::BATCH_ITEMS_MAX && crate::items::is_gone_refusal(&error) => {
                    counts.gone_item_ids.extend(request.scope.into_iter().flat_map(|scope| scope.item_ids));
                    refused = Some(error);
                    continue;
                }
                answer => answer.map_err(partly)?,
            };
            add_counts(&mut counts, &answer.counts.unwrap_or_default());
            placed = answer.hold;
            bar.inc(1);
        }
        bar.finish_and_clear();
        if let Some(error) = refused
            && placed.is_none()
        {
            return Err(error.into());
        }
        warn_of_gone_items_or_no_match(globals, &counts);
        let hold = placed.unwrap_or_default();
        globals.output().print_json_or_text(
            &cells::json_with_extra_key(&hold, "counts", json::message_to_json(&counts)),
            |page| {
                page.write_fields(hold_fields(&hold));
                page.write_fields(count_fields(&counts));
            },
        )
    }
}

fn warn_of_gone_items_or_no_match(globals: &Globals, counts: &Counts) {
    for item in &counts.gone_item_ids {
        globals.output().warn(msg!("hold-item-gone", item = hex::encode(item)));
    }
    if counts.matched == 0 && !counts.at_least && counts.gone_item_ids.is_empty() {
        globals.output().warn(msg!("hold-matches-nothing"));
    }
}

async fn preview_coverage(globals: &Globals, client: &Client, covers: Covers) -> Result<(), Failure> {
    let mut counts = Counts::default();
    for scope in covers.into_scope_batches()? {
        let answer = client.ask(PreviewHoldRequest { scope: Some(scope) }).await?;
        add_counts(&mut counts, &answer.counts.unwrap_or_default());
    }
    warn_of_gone_items_or_no_match(globals, &counts);
    globals.output().print_answer(&counts, count_fields(&counts))
}

fn add_counts(sum: &mut Counts, more: &Counts) {
    sum.matched += more.matched;
    sum.already_held += more.already_held;
    sum.newly_held += more.newly_held;
    sum.at_least |= more.at_least;
    sum.gone_item_ids.extend_from_slice(&more.gone_item_ids);
}

#[cfg(test)]
mod tests {
    use strongroom_types::ItemId;

    use super::*;

    #[test]
    fn a_long_list_of_items_is_taken_apart_and_the_rest_goes_with_its_first_part() {
        let item = |number: usize| ItemId::new((number as u128).to_be_bytes());
        let many = Items::from_ids((0..limits::BATCH_ITEMS_MAX * 2 + 1).map(item).collect());
        let asked = Covers { items: many, cases: vec!["C-1".parse().expect("a case")], ..Covers::default() };
        let scopes = asked.into_scope_batches().expect("scopes");
        let sizes: Vec<_> = scopes.iter().map(|scope| (scope.item_ids.len(), scope.case_ids.len())).collect();
        assert_eq!(sizes, [(1000, 1), (1000, 0), (1, 0)]);
    }

    #[test]
    fn a_hold_on_nothing_is_a_mistake_in_the_command_line() {
        assert_eq!(Covers::default().into_scope_batches().expect_err("nothing").exit_code(), 2);
        let asked = Covers { conditions: Conditions::of_unit("U1"), ..Covers::default() };
        assert_eq!(asked.into_scope_batches().expect("one").len(), 1);
    }
}
