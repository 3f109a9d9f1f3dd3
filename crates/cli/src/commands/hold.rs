//! `strongroom hold`: named legal matters that forbid disposal of what they cover.

use clap::{Args, Subcommand};
use strongroom_client::{Client, Failure};
use strongroom_i18n::json;
use strongroom_proto::hold::{
    Counts, ListHoldsRequest, PlaceHoldRequest, PreviewHoldRequest, Query, ReleaseHoldRequest, Scope, ShowHoldRequest,
};
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::{parse, shown};
use strongroom_types::{CaseId, HoldId, UnixMillis, limits, msg};

use crate::conditions::{Conditions, WireConditions};
use crate::items::Items;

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

#[derive(Debug, Args)]
pub(crate) struct Covers {
    #[command(flatten)]
    items: Items,
    #[arg(long)]
    only_this: bool,
    #[arg(long = "case", value_name = "CASE")]
    cases: Vec<CaseId>,
    #[command(flatten, next_help_heading = "Filters (items that match all of them, now or later)")]
    conditions: Conditions,
    #[arg(long, value_name = "TIME")]
    from: Option<UnixMillis>,
    #[arg(long, value_parser = parse::end, value_name = "TIME")]
    to: Option<UnixMillis>,
}

impl Hold {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.client(Usual::Legal)?;
        let hold = match self {
            Self::Place(place) if place.dry_run => return preview(globals, &client, place.covers).await,
            Self::Place(place) => return place.run(globals, &client).await,
            Self::Release { hold, reason } => {
                let request = ReleaseHoldRequest { hold_id: hold.to_string(), reason, ..Default::default() };
                client.decide(request).await?.hold
            }
            Self::Show { hold } => client.ask(ShowHoldRequest { hold_id: hold.to_string() }).await?.hold,
            Self::List { all } => {
                let request = ListHoldsRequest { released_too: all, ..Default::default() };
                let columns =
                    ["hold", "state", "authority", "placed at", "items", "case=cases", "covers=queries", "missing"];
                return shown::list(globals, &client, request, usize::MAX, &columns).await;
            }
        };
        globals.output().thing(&json::of(&hold.unwrap_or_default()), &HOLD)
    }
}

const HOLD: [&str; 16] = [
    "hold",
    "state",
    "authority",
    "document",
    "reason",
    "placed by",
    "placed at",
    "record",
    "items",
    "activities",
    "case=cases",
    "covers=queries",
    "released by=release_steps",
    "release reason",
    "missing for release=missing",
    "removed",
];
const COUNTS: [&str; 4] = ["matched", "already held", "newly held", "at least"];

impl Covers {
    /// What is to be covered, in calls that each take so many items.
    fn scopes(self) -> Result<Vec<Scope>, Failure> {
        let WireConditions { unit_id, device_id, activity_id, labels } = self.conditions.wire();
        let query = Query {
            unit_id,
            device_id,
            activity_id,
            labels,
            from_unix_ms: self.from.map(|from| from.0),
            to_unix_ms: self.to.map(|to| to.0),
        };
        let queries: Vec<_> = Some(query).filter(|query| *query != Query::default()).into_iter().collect();
        let case_ids = self.cases.iter().map(ToString::to_string).collect();
        let first = Scope { case_ids, queries, ..Scope::default() };
        let items = self.items.read_if_any()?;
        let mut scopes: Vec<_> = items
            .chunks(limits::BATCH_ITEMS_MAX)
            .map(|part| Scope { item_ids: shown::ids(part), only_items: self.only_this, ..Scope::default() })
            .collect();
        if first != Scope::default() {
            match scopes.first_mut() {
                Some(scope) => (scope.case_ids, scope.queries) = (first.case_ids, first.queries),
                None => scopes.push(first),
            }
        }
        if scopes.is_empty() {
            return Err(Failure::usage(msg!("hold-target-not-given")).hint(msg!("hint-name-hold-target")));
        }
        Ok(scopes)
    }
}

impl Place {
    async fn run(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let scopes = self.covers.scopes()?;
        let bar = globals.output().counter("hold", scopes.len() as u64);
        let (mut placed, mut refused, mut counts) = (None, None, Counts::default());
        let total = scopes.iter().map(|scope| scope.item_ids.len()).sum();
        for (index, scope) in scopes.into_iter().enumerate() {
            let request = PlaceHoldRequest {
                hold_id: self.hold.to_string(),
                authority: self.authority.clone(),
                document: self.document.clone(),
                reason: self.reason.clone(),
                scope: Some(scope),
                ..Default::default()
            };
            let partly = |error| Failure::from(error).after(index * limits::BATCH_ITEMS_MAX, total);
            let answer = match client.ask(request.clone()).await {
                Err(error) if total > limits::BATCH_ITEMS_MAX && crate::items::is_gone(&error) => {
                    counts.gone_item_ids.extend(request.scope.into_iter().flat_map(|scope| scope.item_ids));
                    refused = Some(error);
                    continue;
                }
                answer => answer.map_err(partly)?,
            };
            add(&mut counts, &answer.counts.unwrap_or_default());
            placed = answer.hold;
            bar.inc(1);
        }
        bar.finish_and_clear();
        if let Some(error) = refused.filter(|_| placed.is_none()) {
            return Err(error.into());
        }
        warn_if_empty(globals, &counts);
        let (mut hold, counts) = (json::of(&placed.unwrap_or_default()), json::of(&counts));
        hold["counts"] = counts.clone();
        globals.output().show(&hold, |page| {
            page.thing(&hold, &HOLD);
            page.thing(&counts, &COUNTS);
        })
    }
}

fn warn_if_empty(globals: &Globals, counts: &Counts) {
    crate::items::tell_of_gone(globals, &counts.gone_item_ids);
    if counts.matched == 0 && !counts.at_least {
        globals.output().warn(msg!("hold-matches-nothing"));
    }
}

async fn preview(globals: &Globals, client: &Client, covers: Covers) -> Result<(), Failure> {
    let mut counts = Counts::default();
    for scope in covers.scopes()? {
        let answer = client.ask(PreviewHoldRequest { scope: Some(scope) }).await?;
        add(&mut counts, &answer.counts.unwrap_or_default());
    }
    warn_if_empty(globals, &counts);
    globals.output().thing(&json::of(&counts), &COUNTS)
}

fn add(sum: &mut Counts, more: &Counts) {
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

    fn covers() -> Covers {
        let (items, conditions) = (Items::default(), Conditions::default());
        Covers { items, only_this: false, cases: Vec::new(), conditions, from: None, to: None }
    }

    #[test]
    fn a_long_list_of_items_is_taken_apart_and_the_rest_goes_with_its_first_part() {
        let item = |number: usize| ItemId::new((number as u128).to_be_bytes());
        let many = Items::of((0..limits::BATCH_ITEMS_MAX * 2 + 1).map(item).collect());
        let asked = Covers { items: many, cases: vec!["C-1".parse().expect("a case")], ..covers() };
        let scopes = asked.scopes().expect("scopes");
        let sizes: Vec<_> = scopes.iter().map(|scope| (scope.item_ids.len(), scope.case_ids.len())).collect();
        assert_eq!(sizes, [(1000, 1), (1000, 0), (1, 0)]);
    }

    #[test]
    fn a_hold_on_nothing_is_a_mistake_in_the_command_line() {
        assert_eq!(covers().scopes().expect_err("nothing").exit_code(), 2);
        let asked = Covers { conditions: Conditions::of_unit("U1"), ..covers() };
        assert_eq!(asked.scopes().expect("one").len(), 1);
    }
}
