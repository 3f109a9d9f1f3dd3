//! Plans a draw before it is recorded: the items to select from, the ratio, and the draw that it repeats.

use std::collections::BTreeMap;

use strongroom_profile::parts::InspectionRule;
use strongroom_types::{
    ItemId, Message, ProfileName, Reason, Refusal, Role, Rule, UnitId, limits, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::step::Stop,
    inspection::draw::{
        DRAWS, RecordDraw, count::PopulationWalk, require_inspecting_role, require_inspection_rule, row::DrawRow,
        sample, wrong_state_refusal,
    },
    item::query::{self, HoldQuery},
    registers::access::PrincipalRow,
};

/// Earlier draws that a new one is compared with.
const COMPARED_MAX: usize = limits::PAGE_ROWS_MAX;

/// The items that a draw would select from, and its rule.
#[derive(Clone, Debug)]
pub struct Plan {
    /// Profile that governs the items.
    pub profile: ProfileName,
    /// Its section on inspection.
    pub inspection: InspectionRule,
    /// In which role the inspector draws.
    pub role: Role,
    /// How much is drawn, in percent.
    pub ratio_percent: u32,
    /// The items, sorted.
    pub items: Vec<ItemId>,
    /// How many are drawn.
    pub sample: usize,
    /// The newest earlier draw of the same items or by the same query.
    pub repeats: Option<DrawRow>,
}

/// The items that a draw by `who` would select from. A draw is planned the same way when it is recorded, in more than
/// one step.
pub fn plan_draw(
    rows: &(impl Rows + ?Sized),
    who: &PrincipalRow,
    query: &HoldQuery,
    ratio_percent: Option<u32>,
) -> Result<Plan, Stop> {
    check_query_and_period(who, query)?;
    let mut walk = PopulationWalk::begin(rows, query)?;
    let mut items = Vec::new();
    while !walk.is_finished() {
        items.extend(walk.next_page(rows, query)?);
    }
    plan_from_items(rows, who, query, ratio_percent, (items, walk.profiles))
}

pub(super) fn check_query_and_period(who: &PrincipalRow, query: &HoldQuery) -> Result<(), Stop> {
    query::check_query(who, query)?;
    if query.from.is_none() || query.to.is_none() {
        refuse!(FieldMissing, Rule::C7, msg!("draw-period-missing"), msg!("hint-give-draw-period"));
    }
    Ok(())
}

/// Plans a draw from these items, which were sealed under these profiles.
pub(super) fn plan_from_items(
    rows: &(impl Rows + ?Sized),
    who: &PrincipalRow,
    query: &HoldQuery,
    ratio_percent: Option<u32>,
    (mut items, profiles): (Vec<ItemId>, BTreeMap<ProfileName, UnitId>),
) -> Result<Plan, Stop> {
    items.sort_unstable();
    let profile = require_single_profile(profiles)?;
    let inspection = require_inspection_rule(rows, &profile)?;
    let role = require_inspecting_role(who, &inspection, msg!("to-draw-samples"))?;
    let ratio_percent = resolve_ratio_percent(&profile, &inspection, ratio_percent)?;
    let sample = sample::size_for_percent(items.len(), ratio_percent);
    if sample > limits::DRAW_SAMPLE_MAX {
        let max = limits::DRAW_SAMPLE_MAX;
        refuse!(
            InvalidArgument,
            Rule::C7,
            msg!("draw-sample-too-large", percent = ratio_percent, count = items.len(), sample_size = sample, max),
            msg!("hint-split-draw")
        );
    }
    let repeats = find_earlier_same_draw(rows, query, &items)?;
    Ok(Plan { profile, inspection, role, ratio_percent, items, sample, repeats })
}

/// The one profile that governs what is drawn from.
fn require_single_profile(profiles: BTreeMap<ProfileName, UnitId>) -> Result<ProfileName, Refusal> {
    let mut each = profiles.iter();
    match (each.next(), each.next()) {
        (None, _) => {
            Err(Refusal::new(Reason::NotFound, Rule::C7, msg!("draw-population-empty"), msg!("hint-widen-draw-query")))
        }
        (Some((profile, _)), None) => Ok(profile.clone()),
        (Some((one, unit)), Some((other, _))) => refuse!(
            InvalidArgument,
            Rule::C7,
            msg!("draw-mixed-profiles", first_profile = one, second_profile = other),
            msg!("hint-draw-per-unit", unit)
        ),
    }
}

/// How much is drawn: what the text says, or what the inspector says where it leaves that open.
fn resolve_ratio_percent(
    profile: &ProfileName,
    inspection: &InspectionRule,
    stated: Option<u32>,
) -> Result<u32, Refusal> {
    let rule = &inspection.source;
    match (inspection.ratio_percent, stated) {
        (Some(text), None) => Ok(text),
        (Some(text), Some(stated)) if text == stated => Ok(text),
        (Some(text), Some(stated)) => refuse!(
            InvalidArgument,
            rule,
            msg!("draw-ratio-mismatch", profile, required_percent = text, given_percent = stated),
            msg!("hint-omit-draw-ratio")
        ),
        (None, Some(stated)) if (1..=100).contains(&stated) => Ok(stated),
        (None, Some(_)) => Err(Refusal::invalid(msg!("draw-ratio-out-of-range"))),
        (None, None) => refuse!(FieldMissing, rule, msg!("draw-ratio-missing", profile), msg!("hint-give-draw-ratio")),
    }
}

/// The newest earlier draw of the same items, or by the same query.
fn find_earlier_same_draw(
    rows: &(impl Rows + ?Sized),
    query: &HoldQuery,
    items: &[ItemId],
) -> Result<Option<DrawRow>, RowError> {
    let population = sample::population_digest(items);
    let rows = DRAWS.scan(rows, &(), None, COMPARED_MAX)?;
    let same = |row: &DrawRow| row.population == population || row.query == *query;
    Ok(rows.into_iter().map(|(_, row)| row).find(same))
}

pub(super) fn check_repeated_draw(plan: &Plan, command: &RecordDraw) -> Result<(), Refusal> {
    let Some(earlier) = &plan.repeats else { return Ok(()) };
    if earlier.state.is_open() {
        let remedy = msg!("hint-wait-for-earlier-draw", draw = earlier.id);
        return Err(wrong_state_refusal(earlier, msg!("draw-same-population"), remedy.clone()));
    }
    if command.reason.trim().is_empty() {
        refuse!(
            FieldMissing,
            Rule::C7,
            msg!("draw-repetition-reason-missing", draw = earlier.id, state = Message::term(earlier.state.name())),
            msg!("hint-give-draw-repetition-reason")
        );
    }
    Ok(())
}
