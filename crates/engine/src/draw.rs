//! Proofs of draws 抽样证明, from the rows of one replica.

use strongroom_custody::{
    Fact, Record,
    inspection::draw::{self, CommitDraw, row::DrawState},
};
use strongroom_machine::error::{internal_refusal, refusal_from_stop};
use strongroom_package::{
    FactsError, RecordReader,
    draw::{Draw, DrawFacts, DrawStep, RecordedDraw},
};
use strongroom_profile::act::Act;
use strongroom_types::{
    ClusterId, DrawCommitment, DrawId, DrawSeed, DrawShare, Message, NodeId, PopulationDigest, Reason, Refusal, Rule,
    msg, rows::Rows,
};

use crate::{
    disposal::rebuild_signed_statement,
    receipt::{CustodyRecordParser, build_records_proof, decode_accepted_record, missing_fact_error},
};

/// The proof of a completed draw, verified before it is returned. Refused until its last record is cosigned.
pub fn build_proof(rows: &dyn Rows, id: DrawId) -> Result<Vec<u8>, Refusal> {
    let row = draw::read(rows, id).map_err(refusal_from_stop)?;
    let DrawState::Completed(..) = row.state else {
        return Err(Refusal::new(
            Reason::WrongState,
            Rule::C7,
            msg!("draw-proof-not-ready", draw = id, state = Message::term(row.state.name())),
            msg!("hint-show-pending-draw", draw = id),
        ));
    };
    let items = draw::read_population(rows, id).map_err(internal_refusal)?;
    build_records_proof(rows, Draw { draw: id, items }, row.record_seqs(), None, msg!("draw-completed", draw = id))
}

impl RecordReader<Draw> for CustodyRecordParser {
    fn facts(&self, _: &Draw, record: &[u8]) -> Result<DrawFacts, FactsError> {
        let record = decode_accepted_record(record)?;
        let draw = parse_fact(&record, Fact::Draw)?;
        Ok(DrawFacts { draw, at: record.wall, step: parse_step(&record, draw)? })
    }
}

fn parse_step(record: &Record, draw: DrawId) -> Result<DrawStep, FactsError> {
    Ok(match record.act {
        Act::DrawRecord => DrawStep::Recorded(Box::new(parse_recorded_draw(record)?)),
        Act::DrawCommit => {
            let commitment: DrawCommitment = parse_fixed_size_fact(record, Fact::Commitment)?;
            let commit = CommitDraw { draw, commitment, signature: Vec::new().into(), vkey: String::new() };
            let signed = rebuild_signed_statement(record, |cluster, node| {
                draw::commitment_bytes_to_sign(cluster, node, &commit)
            })?;
            DrawStep::Committed { node: parse_fact(record, Fact::Node)?, commitment, signed }
        }
        Act::DrawReveal => {
            let share: DrawShare = parse_fixed_size_fact(record, Fact::Share)?;
            DrawStep::Revealed { node: parse_fact(record, Fact::Node)?, share }
        }
        Act::DrawAdvance => match record.fact_as_text(Fact::State) {
            Some("revealing") => DrawStep::Closed,
            Some("overdue") => DrawStep::Overdue,
            Some("completed") => {
                let seed: DrawSeed = parse_fixed_size_fact(record, Fact::Seed)?;
                DrawStep::Completed { seed, sample: record.items.clone() }
            }
            state => return Err(FactsError(format!("the draw came to {state:?}, where nothing is drawn"))),
        },
        other => return Err(FactsError(format!("the record is of {}, no step of a draw", other.name()))),
    })
}

fn parse_recorded_draw(record: &Record) -> Result<RecordedDraw, FactsError> {
    let text = |fact: Fact| record.fact_as_text(fact).map(str::to_owned).ok_or_else(|| missing_fact_error(fact.name()));
    let number = |fact: Fact| record.fact_as_number(fact).ok_or_else(|| missing_fact_error(fact.name()));
    let voters = text(Fact::Voters)?;
    let voters =
        voters.split(' ').map(|node| node.parse::<NodeId>().map_err(|_| missing_fact_error(Fact::Voters.name())));
    let repeats = record
        .fact_as_text(Fact::Repeats)
        .map(|draw| draw.parse().map_err(|_| missing_fact_error(Fact::Repeats.name())));
    Ok(RecordedDraw {
        cluster: parse_fixed_size_fact::<ClusterId>(record, Fact::Cluster)?,
        inspector: record.stamp.principal.clone().ok_or_else(|| FactsError("the record names nobody".to_owned()))?,
        rule: record.rule.clone(),
        query: text(Fact::Query)?,
        ratio_percent: number(Fact::RatioPercent)?,
        items: number(Fact::Count)?,
        population: parse_fixed_size_fact::<PopulationDigest>(record, Fact::Population)?,
        sample: number(Fact::SampleCount)?,
        voters: voters.collect::<Result<_, _>>()?,
        repeats: repeats.transpose()?,
        reason: record.fact_as_text(Fact::ReasonGiven).unwrap_or_default().to_owned(),
    })
}

fn parse_fixed_size_fact<'a, T: TryFrom<&'a [u8]>>(record: &'a Record, fact: Fact) -> Result<T, FactsError> {
    record.fact_as_bytes(fact).and_then(|bytes| T::try_from(bytes).ok()).ok_or_else(|| missing_fact_error(fact.name()))
}

fn parse_fact<T: std::str::FromStr>(record: &Record, fact: Fact) -> Result<T, FactsError> {
    record.fact_as_text(fact).and_then(|text| text.parse().ok()).ok_or_else(|| missing_fact_error(fact.name()))
}
