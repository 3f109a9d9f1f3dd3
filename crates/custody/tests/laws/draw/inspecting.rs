//! Draws the inspections of complaints, spot checks and monthly reports.

use strongroom_custody::{
    audit::issued::FigureLine,
    command::{CommitDraw, IssueReport, RecordDraw, RecordResult, RevealDraw, TargetInspection},
    inspection::{
        CriterionResult, InspectionId,
        draw::{self, DRAWS, row::DrawState, sample},
    },
    item::query::HoldQuery,
};
use strongroom_profile::figures::Figure;
use strongroom_types::DrawShare;

use crate::{
    agency::{DAY, NODE, START, parse_id, placeholder_reason},
    draw::{Hand, step_by_person},
    footage::Item,
    world::{Step, World},
};

/// For so long a spot check keeps what it has drawn.
const SPOT_CHECK_MS: i64 = 90 * DAY;
const SHARE: DrawShare = DrawShare::new([6; 32]);

pub(crate) fn target_inspection_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(
        "inspector",
        TargetInspection {
            items: vec![hand.pick_item_id()?],
            complaint: placeholder_reason(),
            reason: placeholder_reason(),
        },
    )
}

pub(crate) fn record_draw_step(hand: &mut Hand<'_>) -> Option<Step> {
    let (from, to) =
        (Some(hand.recording_start().plus_ms(-DAY)), Some(hand.recording_start().plus_ms(DAY).min(hand.world.now)));
    let query = HoldQuery { unit: Some(parse_id(hand.focus.unit())), from, to, ..HoldQuery::default() };
    step_by_person(
        "inspector",
        Box::new(RecordDraw {
            query,
            ratio_percent: Some(50),
            reason: placeholder_reason(),
            voters: vec![NODE],
            count: None,
        }),
    )
}

pub(crate) fn commit_draw_step(hand: &mut Hand<'_>) -> Option<Step> {
    let row = hand.pick_row(hand.world.all_rows(&DRAWS), |row| {
        matches!(row.state, DrawState::Committing(_)).then_some(row.seq)
    })?;
    // The machine checks the signature.
    let (commitment, signature) = (sample::commitment(row.digest, NODE, SHARE), vec![7; 64].into());
    Some(Step::sent_by_node(Box::new(CommitDraw { draw: row.id, commitment, signature, vkey: placeholder_reason() })))
}

pub(crate) fn reveal_draw_step(hand: &mut Hand<'_>) -> Option<Step> {
    let row = hand.pick_row(hand.world.all_rows(&DRAWS), |row| {
        matches!(row.state, DrawState::Revealing(..)).then_some(row.seq)
    })?;
    Some(Step::sent_by_node(RevealDraw { draw: row.id, share: SHARE }))
}

pub(crate) fn record_result_step(hand: &mut Hand<'_>) -> Option<Step> {
    let item = hand.dice.pick_stably(items_awaiting_result(hand.world).into_iter().map(|(_, item)| item))?;
    let (of, _) = items_awaiting_result(hand.world).into_iter().find(|(_, other)| *other == item)?;
    let result = RecordResult {
        of,
        item: item.id(),
        heads: [("use".to_owned(), CriterionResult { met: true, note: String::new() })].into(),
        problem: String::new(),
        rectification: None,
        report_period: String::new(),
        corrects: None,
        reason: String::new(),
    };
    step_by_person("inspector", Box::new(result))
}

pub(crate) fn issue_report_step(hand: &mut Hand<'_>) -> Option<Step> {
    let (unit, person) = (hand.focus.unit(), hand.focus.officer().to_owned());
    let lines = vec![FigureLine { unit: unit.to_owned(), person, figure: Figure::Late, count: 1, month_before: 0 }];
    step_by_person(
        "inspector",
        IssueReport { month: START, unit: Some(parse_id(unit)), lines, corrects: None, reason: String::new() },
    )
}

/// The items that the inspector was shown as named or drawn, and that still wait for their result.
pub(crate) fn items_awaiting_result(world: &World) -> Vec<(InspectionId, Item)> {
    let mut items: Vec<_> = world.diary.targets.iter().map(|(seq, item)| (InspectionId::Target(*seq), *item)).collect();
    for row in world.all_rows(&DRAWS) {
        if matches!(row.state, DrawState::Completed(..)) && world.now.ms_since(row.recorded_at) < SPOT_CHECK_MS {
            let drawn = draw::drawn_items(&world.rows, &row).expect("reads");
            items.extend(drawn.into_iter().map(|item| (InspectionId::Draw(row.id), Item::from_id(item))));
        }
    }
    items.retain(|named| !world.diary.results.contains(named));
    items
}
