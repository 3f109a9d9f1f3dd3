//! A case system's export of who was on which matter from when to when. It can be imported again, also with changes.

use std::collections::{BTreeMap, BTreeSet};

use icu_normalizer::ComposingNormalizer;
use strongroom_client::{Client, ClientError, Failure};
use strongroom_proto::matter::{Matter, Officer, PlanMattersRequest, PlannedMatter, PostMattersRequest};
use strongroom_proto::{convert, request, typed};
use strongroom_types::states::MatterPlan;
use strongroom_types::{ActivityId, Joint, Message, UnixMillis, case_number, limits, msg, text::fold_lookalikes};

use crate::register::{self, Existing, Register, UnknownWords};
use crate::sheet::Limits;
use crate::table::{self, Column, ColumnChoices, Layout, Values, numbers};

const COLUMNS: [Column; 14] = [
    table::DAY,
    table::END_DAY,
    table::LENGTH,
    Column {
        field: "number", headings: "事项编号|任务编号|活动编号|检查编号|工单号", is_needed: true
    },
    Column { field: "officers", headings: "执法人员|检查人员|办案人员|承办人", is_needed: true },
    Column {
        field: "start", headings: "开始时间|起始时间|执法开始时间|检查开始时间", is_needed: true
    },
    Column {
        field: "end", headings: "结束时间|截止时间|执法结束时间|检查结束时间", is_needed: true
    },
    Column { field: "kind", headings: "执法类型|活动类型|事项类型|类型|种类", is_needed: true },
    Column { field: "place", headings: "地点|执法地点|检查地点|地址", is_needed: true },
    Column {
        field: "party", headings: "当事人|相对人|行政相对人|检查对象|被检查人", is_needed: true
    },
    Column { field: "cards", headings: "执法证号|证件号|执法证件号|执法证编号", is_needed: false },
    Column { field: "title", headings: "执法事项|事项|案由|事由", is_needed: false },
    Column { field: "case", headings: "案号|案件编号|立案号", is_needed: false },
    Column { field: "unit", headings: register::UNIT, is_needed: false },
];

pub struct Plan {
    pub rows: Vec<Row>,
    pub layout: Layout,
    pub unknown: UnknownWords,
}

/// A matter, which may stand in a row for each of its officers.
#[derive(Default)]
pub struct Row {
    /// The number of its first row.
    pub place: String,
    /// As the sheet has it.
    said: Matter,
    /// As the cluster enters it, with registered names and cards.
    pub matter: Matter,
    /// The name of a [`MatterPlan`], or the word that a node of a later release has sent.
    pub state: String,
    pub problem: Option<Message>,
    pub opens_case: bool,
    /// The people who will be asked, because it may mean a namesake of theirs.
    pub namesakes: Vec<String>,
}

/// Predicts the outcome of each matter.
pub async fn plan_matters(
    client: &Client,
    file: &[u8],
    mapping: &ColumnChoices,
    trust_clocks: bool,
) -> Result<Plan, Failure> {
    let units = Existing::fetch(client, Register::Cases, &mapping.unit, &mapping.meanings).await?;
    let mut rows = Vec::<Row>::new();
    let mut unknown = UnknownWords::new();
    let mut first = BTreeMap::new();
    let layout = table::for_each_row((file, Limits::REGISTER), (&COLUMNS, mapping), &mut |place, values| {
        let number =
            values.as_ref().ok().and_then(|values| values.required_text("number").ok()).unwrap_or_default().to_owned();
        let read = values.and_then(|values| parse_matter(&values, &units, &mut unknown));
        let (matter, problem) = match read {
            Ok(matter) => (Matter { trust_clocks, ..matter }, None),
            Err(problem) => (Matter { activity_id: number.clone(), ..Matter::default() }, Some(problem)),
        };
        let row = Row { place, matter, problem, ..Row::default() };
        match *first.entry(fold_lookalikes(&number)).or_insert(rows.len()) {
            earlier if earlier < rows.len() && !number.is_empty() => rows[earlier].merge_further_row(row),
            _ => rows.push(row),
        }
    })?;
    for row in &mut rows {
        (row.said, row.state) = (row.matter.clone(), MatterPlan::Bad.name().to_owned());
    }
    Box::pin(predict_outcomes(client, &mut rows)).await?;
    // The other rows were tried as if the doubtful ones were entered.
    while mark_doubtful_rows_bad(&mut rows) {
        Box::pin(predict_outcomes(client, &mut rows)).await?;
    }
    rows.iter_mut().for_each(Row::add_lost_zero_hint);
    Box::pin(predict_officer_namesakes(client, &mut rows)).await?;
    Ok(Plan { rows, layout, unknown })
}

/// Posts the new and changed matters. They are called complete only if none is bad, since a bad one may overlap another.
pub async fn post_matters(
    client: &Client,
    rows: &mut [Row],
    is_complete: bool,
    entered: impl Fn(usize),
) -> Result<(), ClientError> {
    let mut wanted: Vec<_> = rows
        .iter_mut()
        .filter(|row| matches!(row.planned_action(), Some(MatterPlan::New | MatterPlan::Changed)))
        .collect();
    let mut lists: Vec<_> = wanted.chunks_mut(limits::MATTERS_POSTED_MAX).rev().collect();
    while let Some(some) = lists.pop() {
        let matters: Vec<_> = some.iter().map(|row| row.said.clone()).collect();
        let refused = Box::pin(client.ask(request!(PostMattersRequest { matters }))).await.err();
        match refused.map(crate::row_problem_or_fatal).transpose()? {
            None => {
                some.iter_mut().for_each(|row| MatterPlan::Entered.name().clone_into(&mut row.state));
                entered(some.len());
            }
            // Together they concern too many recordings, or the cluster has changed since the plan.
            Some(_) if some.len() > 1 => lists.extend(some.chunks_mut(1).rev()),
            problem => (some[0].state, some[0].problem) = (MatterPlan::Bad.name().to_owned(), problem),
        }
    }
    if is_complete && rows.iter().all(|row| row.problem.is_none()) {
        Box::pin(client.ask(request!(PostMattersRequest { complete: true }))).await?;
    }
    Ok(())
}

/// A call tries only a part of a sheet. What a row leaves for later ones is its case, so it is tried again with those.
async fn predict_outcomes(client: &Client, rows: &mut [Row]) -> Result<(), ClientError> {
    let mut waiting = good_row_indexes(rows);
    let mut openers = BTreeMap::new();
    while !waiting.is_empty() {
        let opener = |row: &Row| Vec::from_iter(openers.get(&fold_lookalikes(&row.said.case_id)).copied());
        let outcomes = dry_run_next_batch(client, rows, &mut waiting, opener).await?;
        for (index, planned) in outcomes {
            let row = &mut rows[index];
            row.problem = (!planned.problem.is_empty())
                .then(|| typed::message_from_wire(&planned.problem, planned.problem_typed.as_ref()));
            (row.state, row.opens_case, row.namesakes) = (planned.plan, planned.opens_case, planned.namesakes);
            row.matter = planned.matter.unwrap_or_else(|| row.said.clone());
            if row.opens_case {
                openers.insert(fold_lookalikes(&row.said.case_id), index);
            }
        }
    }
    Ok(())
}

/// Makes bad the rows that the cluster would take, but that would open a doubtful case or find their officer by a
/// placeholder that was once registered as a card. Returns whether there were any.
fn mark_doubtful_rows_bad(rows: &mut [Row]) -> bool {
    let doubt =
        |row: &Row| Some((fold_lookalikes(&row.said.case_id), numbers::why_case_number_doubtful(&row.said.case_id)?));
    let cases: BTreeMap<_, _> = rows.iter().filter(|row| row.opens_case).filter_map(doubt).collect();
    let mut has_refused = false;
    for row in rows.iter_mut().filter(|row| row.problem.is_none()) {
        let of_card =
            row.officers_with_other_card_name().find_map(|(said, _)| numbers::parse_card(&said.certificate).err());
        row.problem = cases.get(&fold_lookalikes(&row.said.case_id)).cloned().or(of_card);
        if row.problem.is_some() {
            (row.state, row.matter, row.opens_case) = (MatterPlan::Bad.name().to_owned(), row.said.clone(), false);
            has_refused = true;
        }
    }
    has_refused
}

/// Tries the rows of a name that has several cards again, each with the latest row of another card.
async fn predict_officer_namesakes(client: &Client, rows: &mut [Row]) -> Result<(), ClientError> {
    let mut waiting = good_row_indexes(rows);
    let mut latest = BTreeMap::<String, BTreeMap<String, (i64, usize)>>::new();
    for &index in &waiting {
        for Officer { name, certificate } in &rows[index].matter.officers {
            let known = latest.entry(name.clone()).or_default().entry(fold_lookalikes(certificate)).or_default();
            *known = (rows[index].matter.start_unix_ms, index).max(*known);
        }
    }
    let rival = |Officer { name, certificate }: &Officer| {
        let own = fold_lookalikes(certificate);
        latest.get(name)?.iter().filter(|(card, _)| **card != own).map(|(_, at)| *at).max().map(|(_, index)| index)
    };
    let rivals = |row: &Row| row.matter.officers.iter().filter_map(rival).collect::<Vec<_>>();
    waiting.retain(|index| !rivals(&rows[*index]).is_empty());
    while !waiting.is_empty() {
        for (index, planned) in dry_run_next_batch(client, rows, &mut waiting, rivals).await? {
            rows[index].namesakes = planned.namesakes;
        }
    }
    Ok(())
}

fn good_row_indexes(rows: &[Row]) -> BTreeSet<usize> {
    (0..rows.len()).filter(|index| rows[*index].problem.is_none()).collect()
}

/// Takes as many of the waiting rows as fit in a call with the rows that they depend on, and returns their outcomes.
async fn dry_run_next_batch(
    client: &Client,
    rows: &[Row],
    waiting: &mut BTreeSet<usize>,
    depends_on: impl Fn(&Row) -> Vec<usize>,
) -> Result<Vec<(usize, PlannedMatter)>, ClientError> {
    let mut taken = BTreeSet::new();
    let mut sent = BTreeSet::new();
    while let Some(&index) = waiting.first() {
        let group: BTreeSet<_> =
            [index].into_iter().chain(depends_on(&rows[index])).take(limits::MATTERS_POSTED_MAX).collect();
        if sent.union(&group).count() > limits::MATTERS_POSTED_MAX {
            break;
        }
        sent.extend(group);
        taken.extend(waiting.pop_first());
    }
    let matters = sent.iter().map(|index| rows[*index].said.clone()).collect();
    let planned = Box::pin(client.ask(PlanMattersRequest { matters })).await?.matters;
    Ok(sent.into_iter().zip(planned).filter(|(index, _)| taken.contains(index)).collect())
}

impl Row {
    /// What the import does with it, if this release knows the node's word.
    #[must_use]
    pub fn planned_action(&self) -> Option<MatterPlan> {
        MatterPlan::from_name(&self.state)
    }

    /// What else follows from entering it.
    #[must_use]
    pub fn describe_remarks(&self) -> Option<Message> {
        let doubt = (!self.namesakes.is_empty())
            .then(|| msg!("matter-may-mean-namesake", names = Joint::Comma.join(&self.namesakes)));
        let mut notes: Vec<_> = self.opens_case.then(|| msg!("matter-opens-case")).into_iter().chain(doubt).collect();
        if self.opens_case && case_number::may_be_spreadsheet_mangled(&self.said.case_id) {
            notes.push(msg!("import-case-may-be-converted", cases = self.said.case_id.as_str()));
        }
        for (said, holder) in self.officers_with_other_card_name() {
            notes.push(msg!("matter-officer-by-card", name = said.name.as_str(), holder = holder.name.as_str()));
        }
        let names = self.said.officers.iter().map(|officer| officer.name.as_str());
        let groups = names.filter(|name| name.contains('等') && name.ends_with(['等', '人']));
        notes.extend(groups.map(|name| msg!("matter-officers-unnamed", name)));
        notes.extend((self.said.start_unix_ms == self.said.end_unix_ms).then(|| msg!("matter-without-length")));
        (self.problem.is_none() && !notes.is_empty()).then(|| Joint::Semicolon.join(notes))
    }

    /// The sheet's officers whose card is registered under another name, each with its holder. 王伟2 is no other than 王伟.
    fn officers_with_other_card_name(&self) -> impl Iterator<Item = (&Officer, &Officer)> {
        self.said.officers.iter().filter_map(move |said| {
            let is_called = |one: &Officer| {
                let name = fold_lookalikes(&one.name);
                let ending = name.strip_prefix(fold_lookalikes(&said.name).as_str());
                ending.is_some_and(|ending| ending.chars().next().is_none_or(|first| first.is_ascii()))
            };
            let holder = self
                .matter
                .officers
                .iter()
                .find(|one| fold_lookalikes(&one.certificate) == fold_lookalikes(&said.certificate))?;
            (!self.matter.officers.iter().any(is_called)).then_some((said, holder))
        })
    }

    /// A case system cannot read the registered card, so this can only be a suggestion.
    fn add_lost_zero_hint(&mut self) {
        let is_number = |one: &Officer| one.certificate.parse::<u64>().is_ok() && !one.certificate.starts_with('0');
        if let Some(problem) = &mut self.problem
            && problem.self_and_nested_parts().iter().any(|part| part.id() == Some("matter-officer-card-differs"))
            && self.said.officers.iter().any(is_number)
        {
            *problem = Joint::Semicolon.join([problem.clone(), msg!("hint-import-lost-zero")]);
        }
    }

    /// Adds the officers of a further row of this matter. If anything else differs, none of its rows is entered.
    fn merge_further_row(&mut self, further: Self) {
        let Matter { officers, .. } = &further.matter;
        let is_same = Matter { officers: self.matter.officers.clone(), ..further.matter.clone() } == self.matter;
        let problem = further
            .problem
            .clone()
            .or_else(|| (!is_same).then(|| msg!("import-row-repeats", row = self.place.as_str())));
        if let Some(problem) = problem {
            self.problem.get_or_insert_with(|| msg!("table-problem-in-row", row = further.place.as_str(), problem));
        }
        let new: Vec<_> = officers.iter().filter(|officer| !self.matter.officers.contains(officer)).cloned().collect();
        self.matter.officers.extend(new);
    }
}

fn parse_matter(values: &Values<'_>, units: &Existing, unknown: &mut UnknownWords) -> Result<Matter, Message> {
    let officers = values.parse_officers("officers", "cards")?;
    let [start, end] = values.parse_period()?;
    // The cluster refuses a whole call for a time that it cannot take.
    let time = |field, at: Option<UnixMillis>| match at {
        None => Err(values.missing_time_problem(field)),
        Some(at) => convert::parse_instant(field, at.0)
            .map(|at| at.0)
            .map_err(|refusal| values.problem_in_column(field, refusal.message)),
    };
    let unit = Some(values.text_or_empty("unit")?).filter(|unit| !unit.is_empty()).unwrap_or(&units.usual_unit);
    Ok(Matter {
        unit_id: units.resolve_unit(unit, unknown)?,
        activity_id: numbers::validate_id::<ActivityId>(
            values.refuse_number_as_amount("number", values.required_text("number")?)?.to_owned(),
        )
        .map_err(|it| values.problem_in_column("number", it))?,
        kind: normalise_text(values.required_text("kind")?),
        officers: officers.into_iter().map(|(name, certificate)| Officer { name, certificate }).collect(),
        start_unix_ms: time("start", start)?,
        end_unix_ms: time(values.end_time_field_name(), end)?,
        place: normalise_text(values.required_text("place")?),
        title: normalise_text(values.text_or_empty("title")?),
        party: normalise_text(values.required_text("party")?),
        case_id: values.parse_case_number("case")?.unwrap_or_default(),
        labels: values.labels()?,
        trust_clocks: false,
    })
}

/// Programs differ in how they write accents and spaces, which must not count as a correction of the matter.
fn normalise_text(text: &str) -> String {
    ComposingNormalizer::new_nfc().normalize(text).replace('\u{a0}', " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(names: [&str; 2], card: &str, case: &str) -> Row {
        let [said, matter] = names.map(|name| Matter {
            officers: vec![Officer { name: name.to_owned(), certificate: card.to_owned() }],
            case_id: case.to_owned(),
            end_unix_ms: 1,
            ..Matter::default()
        });
        Row { said, matter, ..Row::default() }
    }

    #[test]
    fn a_note_tells_of_another_name_unnamed_officers_and_no_length() {
        let note =
            |names| row(names, "ZF3", "").describe_remarks().map(|note| note.render_english()).unwrap_or_default();
        assert!(note(["陈新", "李娜"]).contains("陈新") && note(["李娜等2人", "李娜"]).contains("name each"));
        assert_eq!([note(["王伟", "王伟2"]), note(["李娜", "李 娜"])], ["", ""]);
        assert!(
            Row::default().describe_remarks().is_some_and(|note| note.render_english().contains("ends when it starts"))
        );
    }

    #[test]
    fn a_new_case_that_may_be_a_day_or_a_rounded_number_has_a_note() {
        let is_noted = |case| {
            let note = Row { opens_case: true, ..row(["李娜"; 2], "ZF3", case) }.describe_remarks();
            note.is_some_and(|note| note.render_english().contains("spreadsheet"))
        };
        assert_eq!(
            ["3502032026030210", "35020320260302100", "2026-03-01", "2026-3-1 00:00:00"].map(is_noted),
            [true; 4]
        );
        assert_eq!(
            ["3502032026030211", "35020320260302110", "350203202603020", "2026-03-001"].map(is_noted),
            [false; 4]
        );
    }

    #[test]
    fn a_doubtful_case_is_not_opened_and_a_placeholder_picks_nobody() {
        let of_case = |case, opens_case| Row { opens_case, ..row(["李娜"; 2], "ZF3", case) };
        let mut rows = [
            of_case("Mar-26", true),
            of_case("Mar-26", false),
            of_case("Apr-26", false),
            row(["新人", "赵五"], "办理中", ""),
            row(["赵五"; 2], "办理中", ""),
        ];
        assert_eq!([mark_doubtful_rows_bad(&mut rows), mark_doubtful_rows_bad(&mut rows)], [true, false]);
        assert_eq!(rows.map(|row| row.problem.is_some()), [true, true, false, true, false]);
    }
}
