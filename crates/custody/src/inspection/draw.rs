//! Draws 抽样 for spot checks (rule C7): a random choice that nobody can steer and everybody can recompute.
//!
//! First the draw is recorded: what is inspected, how much of it, and by whom. The items to select from are counted in
//! bounded steps ([`count`]) and fixed in that record. Then each voter commits to a random share. Only when the
//! commitments stand do these voters reveal their shares. All shares together make the seed, and the sample is the
//! items that rank first under the seed ([`sample`]). One honest voter among them is enough for a seed that nobody
//! chose. A voter that keeps its share back can only spoil the draw, and the record names it: the draw is void, and the
//! next one of the same items is marked as its repetition.
//!
//! Restricted items and items in quarantine are drawn like others. Otherwise people could steer a draw by taking items
//! out of it.

pub mod count;
mod plan;
pub mod row;
pub mod sample;

use std::collections::BTreeSet;

use minicbor::bytes::ByteVec;
use strongroom_profile::{Source, act::Act, parts::InspectionRule, topic::citation_or_general_rule};
use strongroom_types::{
    ClusterId, DrawCommitment, DrawId, DrawShare, ItemId, Message, NodeId, PrincipalId, ProfileName, Reason, RecordSeq,
    Refusal, Role, Rule, UnitId, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table, encode},
};

use crate::{
    base::{
        check::{check_required_field, check_text_length},
        clock,
        cluster::newest_first_key,
        record::Fact,
        step::Stop,
        subtable::{Number, Subtable},
    },
    inspection::draw::{
        count::{Counted, PopulationCountRow},
        plan::{check_query_and_period, check_repeated_draw, plan_from_items},
        row::{DrawRow, DrawState, InspectionRight, SeedSource, TargetedInspectionRow, VoterRow},
    },
    item::{
        query::{self, HoldQuery},
        read_sealed,
    },
    registers::{
        access::{PrincipalRow, require_agency_wide, require_within_unit, role_refusal},
        decision::Decision,
    },
    rulebook::in_force::newest_profile,
};

pub use plan::{Plan, plan_draw};

/// Draws by number, newest first.
pub const DRAWS: Table<u64, DrawRow> = Table::new(82, "draws");

/// Sorted ids that a draw selects from, 16 bytes each, in pages.
pub const DRAW_POPULATION: Table<(DrawId, u64), ByteVec> = Table::new(83, "draw_population");

/// Draws whose items are being counted, by a number of the count.
pub const DRAW_COUNTS: Table<u64, PopulationCountRow> = Table::new(57, "draw_counts");

/// Ids that a count has found until now, 16 bytes each, in pages.
pub const DRAW_COUNTED: Table<(u64, u64), ByteVec> = Table::new(58, "draw_counted");

/// Draws that are under way.
pub const DRAWS_OPEN: Table<DrawId, DrawId> = Table::new(84, "draws_open");

/// The items that somebody inspects, and why.
pub const INSPECTED: Table<(PrincipalId, ItemId), InspectionRight> = Table::new(85, "inspected");

/// Draws that selected an item.
pub const DRAWS_BY_ITEM: Table<(ItemId, DrawId), DrawId> = Table::new(30, "draws_by_item");

/// Targeted inspections, newest first: [`newest_first_key`] of the record's sequence.
pub const TARGETS: Table<u64, TargetedInspectionRow> = Table::new(86, "inspection_targets");

/// The same by their items.
pub(crate) const TARGETS_BY_ITEM: Subtable<(ItemId, RecordSeq), RecordSeq> =
    Subtable::new(Number::TargetsByItem, "targets_by_item");

const COMMIT_DOMAIN: &[u8] = b"strongroom draw commit 1\n";

/// Ids in one row of a draw's population: 64 KiB.
const PAGE_ITEMS: usize = 4096;

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RecordDraw {
    /// The items that are inspected. The query names a period.
    #[n(0)]
    pub query: HoldQuery,
    /// How much of it, in percent; none where the profile says how much.
    #[n(1)]
    pub ratio_percent: Option<u32>,
    /// Why; a repetition gives a reason.
    #[n(2)]
    pub reason: String,
    /// The voters. Filled in by `strongroom_machine`; a value from the proposer is ignored.
    #[n(3)]
    pub voters: Vec<NodeId>,
    /// The count of its items that this goes on with ([`DrawPreparation::Counting`]); none begins one.
    #[n(4)]
    pub count: Option<u64>,
}

/// A voter commits to its share. Proposed by its node.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CommitDraw {
    #[n(0)]
    pub draw: DrawId,
    /// To what ([`sample::commitment`]).
    #[n(1)]
    pub commitment: DrawCommitment,
    /// Ed25519 of the node over [`commitment_bytes_to_sign`].
    #[n(2)]
    pub signature: ByteVec,
    /// The node's registered key. `strongroom_machine` fills it in and verifies the signature.
    #[n(3)]
    pub vkey: String,
}

/// A voter reveals its share. Proposed by its node.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RevealDraw {
    #[n(0)]
    pub draw: DrawId,
    #[n(1)]
    pub share: DrawShare,
}

/// Records that items are inspected because somebody named them: no draw, and so marked.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct TargetInspection {
    #[n(0)]
    pub items: Vec<ItemId>,
    /// The complaint that names them, by its number.
    #[n(1)]
    pub complaint: String,
    /// Why it is looked into.
    #[n(2)]
    pub reason: String,
}

/// The bytes that a voter signs when it commits.
#[must_use]
pub fn commitment_bytes_to_sign(cluster: ClusterId, node: NodeId, commit: &CommitDraw) -> Vec<u8> {
    [COMMIT_DOMAIN, &encode(&(cluster, node, commit.draw.0, commit.commitment))].concat()
}

/// The draw of this number.
pub fn read(rows: &(impl Rows + ?Sized), id: DrawId) -> Result<DrawRow, Stop> {
    DRAWS.read(rows, &newest_first_key(id.0))?.ok_or_else(|| Refusal::not_found(msg!("the-draw", draw = id)).into())
}

/// The items that a draw selects from, sorted.
pub fn read_population(rows: &(impl Rows + ?Sized), id: DrawId) -> Result<Vec<ItemId>, RowError> {
    count::read_item_id_pages(rows, &DRAW_POPULATION, &id)
}

/// The items that a completed draw selected, in the order of the ranks; nothing while it is not completed.
pub fn drawn_items(rows: &(impl Rows + ?Sized), row: &DrawRow) -> Result<Vec<ItemId>, RowError> {
    let DrawState::Completed(seed, _) = row.state else { return Ok(Vec::new()) };
    let size = usize::try_from(row.sample).unwrap_or(usize::MAX);
    Ok(sample::select(seed, &read_population(rows, row.id)?, size))
}

/// Draws that may still be drawn.
pub fn list_open(rows: &(impl Rows + ?Sized)) -> Result<Vec<DrawRow>, RowError> {
    let listed = DRAWS_OPEN.scan(rows, &(), None, limits::DRAWS_OPEN_MAX)?;
    listed.into_iter().map(|(_, id)| read_indexed_draw(rows, id)).collect()
}

/// Whether this person drew this item, or a complaint that they look into names it. Where the text has several offices
/// inspect together 会同, whoever is of one of them also sees what another one drew.
pub fn is_inspector_of_item(
    rows: &(impl Rows + ?Sized),
    who: &PrincipalRow,
    offices: &[Role],
    item: ItemId,
) -> Result<bool, RowError> {
    if INSPECTED.read(rows, &(who.id.clone(), item))?.is_some() {
        return Ok(true);
    }
    for (_, draw) in DRAWS_BY_ITEM.scan(rows, &item, None, limits::PAGE_ROWS_MAX)? {
        let draw = read_indexed_draw(rows, draw)?;
        let is_of_another = |role: &Role| *role != draw.role && who.roles.contains(role);
        if offices.contains(&draw.role) && offices.iter().any(is_of_another) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Refuses a draw or a targeted inspection of this unit, or of the whole agency, to somebody of another (`OUTSIDE_UNIT`).
pub fn check_unit_or_agency_rights(who: &PrincipalRow, unit: Option<&UnitId>) -> Result<(), Refusal> {
    match unit {
        Some(unit) => require_within_unit(who, unit),
        None => require_agency_wide(who),
    }
}

/// How far a draw has come that is to be recorded.
pub enum DrawPreparation {
    /// Its items are being counted, under this number.
    Counting(u64),
    /// It stands.
    Recorded(Box<DrawRow>),
}

/// Counts the next items of a draw, and records the draw when all are counted. The seed does not exist yet, so neither
/// the node that proposes this entry nor the voters can know it.
pub(crate) fn count_population_and_record_draw(
    decision: &mut Decision<'_>,
    command: &RecordDraw,
) -> Result<DrawPreparation, Stop> {
    let inspector = decision.authorize(Act::DrawRecord)?;
    check_text_length(msg!("the-reason"), &command.reason)?;
    check_query_and_period(&inspector, &command.query)?;
    let counted = match count::continue_count(decision, &inspector.id, command)? {
        Counted::Partly(number) => return Ok(DrawPreparation::Counting(number)),
        Counted::Wholly(items, profiles) => (items, profiles),
    };
    let plan = plan_from_items(&*decision.rows, &inspector, &command.query, command.ratio_percent, counted)?;
    check_repeated_draw(&plan, command)?;
    let open = DRAWS_OPEN.scan(decision.rows, &(), None, limits::DRAWS_OPEN_MAX)?.len();
    if open >= limits::DRAWS_OPEN_MAX {
        let message = msg!("draw-too-many-open", count = open);
        refuse!(Overloaded, Rule::C7, message, msg!("hint-retry-after-open-draw"));
    }
    let voters: BTreeSet<NodeId> = command.voters.iter().copied().collect();
    if voters.is_empty() {
        return Err(Refusal::invalid(msg!("draw-no-voters")).into());
    }
    let newest = DRAWS.scan(decision.rows, &(), None, 1)?;
    let id = DrawId(crate::base::cluster::next_serial_number(
        &*decision.rows,
        newest.first().map_or(0, |(_, row)| row.id.0),
    )?);
    let until = clock::read(decision.rows)?.t.plus_ms(limits::DRAW_COMMIT_MS);
    let population = sample::population_digest(&plan.items);
    let mut facts = facts!(
        Draw = id,
        Query = query::describe_query(&command.query),
        Profile = plan.profile.as_str(),
        Role = plan.role.name(),
        RatioPercent = u64::from(plan.ratio_percent),
        Count = plan.items.len() as u64,
        Population = population.as_bytes().as_slice(),
        SampleCount = plan.sample as u64,
        Voters = join_node_names(voters.iter().copied()),
        Until = until,
        Cluster = decision.read_cluster_row()?.cluster.as_bytes().as_slice()
    );
    if let Some(repeats) = &plan.repeats {
        facts.insert(Fact::Repeats, repeats.id.into());
        facts.insert(Fact::Before, repeats.state.name().into());
    }
    if !command.reason.is_empty() {
        facts.insert(Fact::ReasonGiven, command.reason.as_str().into());
    }
    let rule = plan.inspection.source.rule.clone();
    let seq = decision.append_record(Act::DrawRecord, &rule, Vec::new(), facts);
    let row = DrawRow {
        id,
        inspector: inspector.id,
        role: plan.role,
        query: command.query.clone(),
        ratio_percent: plan.ratio_percent,
        profile: plan.profile,
        rule,
        items: plan.items.len() as u64,
        population,
        sample: plan.sample as u64,
        repeats: plan.repeats.map(|row| row.id),
        reason: command.reason.clone(),
        recorded_at: decision.wall,
        seq,
        digest: sample::draw_record_digest(&decision.newest_record_bytes()),
        source: SeedSource::Voters(voters.into_iter().map(new_voter_row).collect()),
        state: DrawState::Committing(until),
        steps: Vec::new(),
    };
    for (page, items) in (0_u64..).zip(plan.items.chunks(PAGE_ITEMS)) {
        DRAW_POPULATION.write(decision.rows, &(id, page), &count::encode_item_ids(items));
    }
    DRAWS_OPEN.write(decision.rows, &id, &id);
    write(decision, &row);
    Ok(DrawPreparation::Recorded(Box::new(row)))
}

/// Takes a voter's commitment. Said again it is answered again; another is refused.
pub(crate) fn accept_voter_commitment(decision: &mut Decision<'_>, command: &CommitDraw) -> Result<DrawRow, Stop> {
    let node = decision.require_calling_node()?;
    let mut row = read(&*decision.rows, command.draw)?;
    match require_voter(&row, node)?.committed {
        Some((given, _)) if given == command.commitment => return Ok(row),
        Some(_) => {
            refuse!(
                AlreadyExists,
                Rule::C7,
                msg!("draw-commitment-conflict", node, draw = row.id),
                msg!("hint-reveal-committed-share")
            );
        }
        None => {}
    }
    if !matches!(row.state, DrawState::Committing(_)) {
        return Err(wrong_state_refusal(&row, msg!("draw-commitments-closed"), msg!("hint-join-next-draw")).into());
    }
    let facts = facts!(
        Draw = row.id,
        Node = node.to_string(),
        Commitment = command.commitment.as_bytes().as_slice(),
        Cluster = decision.read_cluster_row()?.cluster.as_bytes().as_slice(),
        Signature = command.signature.as_slice(),
        SignerKey = &command.vkey
    );
    let seq = decision.append_record(Act::DrawCommit, Rule::C7, Vec::new(), facts);
    row.voter_mut(node).expect("it is a voter of this draw").committed = Some((command.commitment, seq));
    advance_draw(decision, &mut row)?;
    write(decision, &row);
    Ok(row)
}

/// Takes a voter's share, when commitments stand and it is what was committed to.
pub(crate) fn accept_revealed_share(decision: &mut Decision<'_>, command: &RevealDraw) -> Result<DrawRow, Stop> {
    let node = decision.require_calling_node()?;
    let mut row = read(&*decision.rows, command.draw)?;
    let voter = require_voter(&row, node)?;
    if voter.revealed.is_some_and(|(given, _)| given == command.share) {
        return Ok(row);
    }
    if let DrawState::Committing(_) = row.state {
        let remedy = msg!("hint-reveal-after-all-commitments");
        return Err(wrong_state_refusal(&row, msg!("draw-commitments-incomplete"), remedy).into());
    }
    let Some((committed, _)) = voter.committed else {
        return Err(
            wrong_state_refusal(&row, msg!("draw-commitment-missing", node), msg!("hint-join-next-draw")).into()
        );
    };
    if sample::commitment(row.digest, node, command.share) != committed {
        refuse!(
            DigestMismatch,
            Rule::C7,
            msg!("draw-share-mismatch", node, draw = row.id),
            msg!("hint-reveal-or-draw-void")
        );
    }
    if row.state.commitments_closed_seq().is_none() {
        return Err(wrong_state_refusal(&row, msg!("draw-reveal-deadline-passed"), msg!("hint-join-next-draw")).into());
    }
    let facts = facts!(Draw = row.id, Node = node.to_string(), Share = command.share.as_bytes().as_slice());
    let seq = decision.append_record(Act::DrawReveal, Rule::C7, Vec::new(), facts);
    row.voter_mut(node).expect("it is a voter of this draw").revealed = Some((command.share, seq));
    advance_draw(decision, &mut row)?;
    write(decision, &row);
    Ok(row)
}

/// Advances the draws that are under way. Runs at every tick of the compliance clock.
pub(crate) fn advance_open_draws(decision: &mut Decision<'_>) -> Result<(), Stop> {
    count::drop_expired_counts(decision)?;
    for mut row in list_open(&*decision.rows)? {
        if advance_draw(decision, &mut row)? {
            write(decision, &row);
        }
    }
    Ok(())
}

/// Records a targeted inspection: what a complaint names is chosen, not drawn, and never counts as a sample.
pub(crate) fn record_targeted_inspection(
    decision: &mut Decision<'_>,
    command: &TargetInspection,
) -> Result<RecordSeq, Stop> {
    let inspector = decision.authorize(Act::InspectionTarget)?;
    check_text_length(msg!("the-inspection-complaint"), &command.complaint)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::C5)?;
    let items = command.items.iter().collect::<BTreeSet<_>>();
    let max = limits::TARGET_ITEMS_MAX;
    if items.is_empty() || items.len() != command.items.len() || items.len() > max {
        return Err(Refusal::invalid(msg!("targeted-inspection-item-count", max)).into());
    }
    let mut rules = BTreeSet::new();
    for item in &command.items {
        let sealed = read_sealed(&*decision.rows, *item)?;
        require_within_unit(&inspector, &sealed.description.unit)?;
        let inspection = require_inspection_rule(&*decision.rows, &sealed.retention.profile)?;
        let (_, rule) =
            require_inspector_or_unit_head_role(&inspector, &inspection, msg!("to-inspect-complaint-items"))?;
        // Heads of units look into their own unit without any complaint; everybody else has one that names the items.
        if *rule == inspection.source {
            check_required_field(msg!("the-inspection-complaint"), &command.complaint, Rule::C5)?;
        }
        rules.insert(rule.rule.clone());
    }
    let facts = facts!(Complaint = &command.complaint, ReasonGiven = &command.reason, Way = "targeted");
    let rule = rules.into_iter().collect::<Vec<_>>().join(" ");
    let seq = decision.append_record(Act::InspectionTarget, &rule, command.items.clone(), facts);
    for item in &command.items {
        INSPECTED.write(decision.rows, &(inspector.id.clone(), *item), &InspectionRight::Target(seq));
    }
    let row = TargetedInspectionRow {
        inspector: inspector.id,
        unit: inspector.unit,
        items: command.items.clone(),
        complaint: command.complaint.clone(),
        reason: command.reason.clone(),
        recorded_at: decision.wall,
        seq,
    };
    TARGETS.write(decision.rows, &newest_first_key(seq.0), &row);
    Ok(seq)
}

/// Takes a draw as far as what was given and the time let it go. Says whether it went.
fn advance_draw(decision: &mut Decision<'_>, row: &mut DrawRow) -> Result<bool, Stop> {
    let t = clock::read(decision.rows)?.t;
    let missing = row.awaited_voters();
    let committed = row.voters().iter().filter(|voter| voter.committed.is_some()).count();
    match row.state {
        DrawState::Committing(until) if missing.is_empty() || (t >= until && committed * 2 > row.voters().len()) => {
            let until = t.plus_ms(limits::DRAW_REVEAL_MS);
            row.state = DrawState::Revealing(decision.next_seq(), until);
            record_outcome(decision, row, &missing, Some(until));
        }
        // A minority alone could all be of one mind.
        DrawState::Committing(until) if t >= until => void_draw(decision, row, missing),
        DrawState::Revealing(..) | DrawState::Overdue(..) if missing.is_empty() => complete_draw(decision, row)?,
        DrawState::Revealing(closed, until) if t >= until => {
            let until = t.plus_ms(limits::DRAW_OVERDUE_MS);
            row.state = DrawState::Overdue(closed, until);
            record_outcome(decision, row, &missing, Some(until));
        }
        DrawState::Overdue(_, until) if t >= until => void_draw(decision, row, missing),
        DrawState::Committing(_)
        | DrawState::Revealing(..)
        | DrawState::Overdue(..)
        | DrawState::Completed(..)
        | DrawState::Void(..) => return Ok(false),
    }
    Ok(true)
}

fn complete_draw(decision: &mut Decision<'_>, row: &mut DrawRow) -> Result<(), Stop> {
    let seed = sample::combine_seed(row.digest, &row.revealed_shares());
    let seq = decision.next_seq();
    row.state = DrawState::Completed(seed, seq);
    let drawn = drawn_items(&*decision.rows, row)?;
    for item in &drawn {
        INSPECTED.write(decision.rows, &(row.inspector.clone(), *item), &InspectionRight::Draw(row.id));
        DRAWS_BY_ITEM.write(decision.rows, &(*item, row.id), &row.id);
    }
    DRAWS_OPEN.remove(decision.rows, &row.id);
    row.steps.push(seq);
    let facts = facts!(
        Draw = row.id,
        State = row.state.name(),
        Seed = seed.as_bytes().as_slice(),
        SampleCount = row.sample,
        Principal = &row.inspector
    );
    decision.append_record(Act::DrawAdvance, &row.rule, drawn, facts);
    Ok(())
}

fn void_draw(decision: &mut Decision<'_>, row: &mut DrawRow, missing: Vec<NodeId>) {
    row.state = DrawState::Void(missing.clone(), decision.next_seq());
    DRAWS_OPEN.remove(decision.rows, &row.id);
    record_outcome(decision, row, &missing, None);
}

/// The record of what a draw came to, in the name of the voters that are missing.
fn record_outcome(decision: &mut Decision<'_>, row: &mut DrawRow, missing: &[NodeId], until: Option<UnixMillis>) {
    let mut facts = facts!(Draw = row.id, State = row.state.name());
    if !missing.is_empty() {
        facts.insert(Fact::Missing, join_node_names(missing.iter().copied()).into());
    }
    facts.extend(Fact::Until.pair_with_value_if_some(until));
    row.steps.push(decision.append_record(Act::DrawAdvance, Rule::C7, Vec::new(), facts));
}

pub(crate) fn require_inspection_rule(
    rows: &(impl Rows + ?Sized),
    profile: &ProfileName,
) -> Result<InspectionRule, Stop> {
    let (_, row) = newest_profile(rows, profile)?;
    if let Some(inspection) = &row.profile.inspection {
        return Ok(inspection.clone());
    }
    let open = row.profile.open.get("inspection");
    refuse!(
        ActUnspecified,
        citation_or_general_rule(open, Rule::C7),
        msg!("profile-inspectors-unspecified", profile),
        msg!("hint-name-inspectors-in-profile")
    )
}

/// Refuses somebody whom a profile does not let draw samples or, for any other act, inspect after a complaint.
pub fn check_may_draw_or_inspect(
    rows: &dyn Rows,
    who: &PrincipalRow,
    profile: &ProfileName,
    act: Act,
) -> Result<(), Stop> {
    let inspection = require_inspection_rule(rows, profile)?;
    if act == Act::DrawRecord {
        require_inspecting_role(who, &inspection, msg!("to-draw-samples"))?;
    } else {
        require_inspector_or_unit_head_role(who, &inspection, msg!("to-inspect-complaint-items"))?;
    }
    Ok(())
}

fn require_inspecting_role(who: &PrincipalRow, inspection: &InspectionRule, what: Message) -> Result<Role, Refusal> {
    let inspects = who.roles.iter().copied().find(|role| inspection.by.contains(role));
    inspects.ok_or_else(|| role_refusal(who, what, &inspection.by, &inspection.source))
}

/// In which role somebody inspects, and by which rule: as the offices of the text do, or as the head of their own unit where
/// the text has heads look into it.
pub(crate) fn require_inspector_or_unit_head_role<'a>(
    who: &PrincipalRow,
    inspection: &'a InspectionRule,
    what: Message,
) -> Result<(Role, &'a Source), Refusal> {
    let daily = if who.unit.is_some() { inspection.daily.as_ref() } else { None };
    let head = daily.and_then(|daily| Some((*who.roles.iter().find(|role| daily.by.contains(role))?, daily)));
    match (require_inspecting_role(who, inspection, what), head) {
        (Ok(role), _) => Ok((role, &inspection.source)),
        (Err(_), Some((role, daily))) => Ok((role, &daily.source)),
        (Err(refusal), None) => Err(refusal),
    }
}

fn require_voter(row: &DrawRow, node: NodeId) -> Result<VoterRow, Refusal> {
    row.voters().iter().find(|voter| voter.node == node).cloned().ok_or_else(|| {
        Refusal::new(
            Reason::RoleNotAllowed,
            Rule::C7,
            msg!("draw-node-not-voter", node, draw = row.id),
            msg!("hint-draw-eligible-voters", voters = join_node_names(row.voters().iter().map(|voter| voter.node))),
        )
    })
}

fn wrong_state_refusal(row: &DrawRow, why: Message, remedy: Message) -> Refusal {
    Refusal::new(
        Reason::WrongState,
        Rule::C7,
        msg!("draw-wrong-state", draw = row.id, state = Message::term(row.state.name()), reason = why),
        remedy,
    )
}

const fn new_voter_row(node: NodeId) -> VoterRow {
    VoterRow { node, committed: None, revealed: None }
}

fn join_node_names(nodes: impl Iterator<Item = NodeId>) -> String {
    nodes.map(|node| node.to_string()).collect::<Vec<_>>().join(" ")
}

fn write(decision: &mut Decision<'_>, row: &DrawRow) {
    DRAWS.write(decision.rows, &newest_first_key(row.id.0), row);
}

fn read_indexed_draw(rows: &(impl Rows + ?Sized), id: DrawId) -> Result<DrawRow, RowError> {
    DRAWS
        .read(rows, &newest_first_key(id.0))?
        .ok_or_else(|| RowError::Corrupt { table: DRAWS.name, detail: format!("draw {id} is listed but is not there") })
}
