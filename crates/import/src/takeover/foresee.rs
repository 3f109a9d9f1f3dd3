//! The run without its effects: each new row is read as the run reads it, and the cluster's rules decide its seal.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use futures::{StreamExt as _, stream};
use strongroom_client::{Client, Failure};
use strongroom_i18n::units::format_short_size;
use strongroom_proto::plan::{PlannedItem, StepOutcome, step::Call};
use strongroom_proto::{case::OpenCaseRequest, ingest::OpenUploadRequest};
use strongroom_types::{Message, limits, msg, takeover, text::fold_lookalikes};

use super::offer::{self, Depth, ENDS, Reader};
use super::{Claims, Plan, Row, State, Tree};
use crate::rehearsal;

/// One call stays well within a call's deadline and a message's size.
const BATCH_ROWS_MAX: usize = 100;
const BATCH_BYTES_MAX: usize = 1 << 20;
const READ_AT_ONCE: usize = 8;

/// What the rows so far have shown.
#[derive(Default)]
struct Foreseen {
    /// The cases that they open, by folded number. The cluster forgets them after each call.
    opened: HashMap<String, OpenCaseRequest>,
    unit_bytes: BTreeMap<String, u64>,
    unit_bytes_left: BTreeMap<String, u64>,
    caller_bytes_left: Option<u64>,
    /// Why not every row could be decided.
    undecided: Option<Message>,
}

impl Plan {
    /// Makes bad the rows that the run would refuse, and gives the others the values that it would enter, so the plan is
    /// only shown afterwards. Returns what would stop the run as a whole. Without a client, only the files are read.
    pub async fn dry_run_and_mark_refused_rows(
        &mut self,
        client: Option<&Client>,
        mut done: impl FnMut(u64),
    ) -> Result<Vec<Message>, Failure> {
        let reader = Reader::new(&self.name, Depth::Plan);
        let mut foreseen = Foreseen::default();
        let mut rows = self.rows.iter_mut().filter(|row| matches!(row.state, State::New)).peekable();
        while rows.peek().is_some() {
            let mut batch = Vec::new();
            let mut bytes = 0;
            while let Some(row) = rows.next_if(|_| batch.len() < BATCH_ROWS_MAX && bytes < BATCH_BYTES_MAX) {
                bytes += row.claims.len();
                batch.push(row);
            }
            done(batch.len() as u64);
            let read: Vec<_> =
                batch.iter_mut().map(|row| build_upload_call_or_mark_bad(&reader, &self.tree, row)).collect();
            let uploads: Vec<_> = stream::iter(read).buffered(READ_AT_ONCE).collect().await;
            let offered = batch.into_iter().zip(uploads).filter_map(|(row, call)| Some((row, call?))).unzip();
            if let Some(client) = client {
                foreseen.rehearse_batch(client, &self.tree, offered).await?;
            }
        }
        Ok(foreseen.into_stop_reasons())
    }
}

/// None for a row that its file makes bad.
async fn build_upload_call_or_mark_bad(reader: &Reader, tree: &Tree, row: &mut Row) -> Option<Call> {
    let offer = reader.prepare_offer(tree, row).await;
    let original = offer.map_err(|problem| row.state = State::Bad(Box::new(problem))).ok()?.original;
    row.start_source = original.facts.as_ref().map_or(row.start_source, |facts| facts.start_source);
    let times = [original.recorded_start, original.recorded_end].map(|at| Some(at.0));
    row.claims = Claims { times, ..row.claims() }.to_packed_json();
    // A small original comes in one call, which announces no length.
    let size_bytes =
        Some(tree.file_size_bytes(row.file)).filter(|size| *size > limits::SMALL_ORIGINAL_BYTES_MAX as u64);
    Some(Call::Upload(OpenUploadRequest { original: Some((&original).into()), size_bytes, ..Default::default() }))
}

impl Foreseen {
    async fn rehearse_batch(
        &mut self,
        client: &Client,
        tree: &Tree,
        (rows, uploads): (Vec<&mut Row>, Vec<Call>),
    ) -> Result<(), Failure> {
        let cases: BTreeSet<_> =
            rows.iter().map(|row| fold_lookalikes(row.claims().label_value(takeover::CASE))).collect();
        let mut calls: Vec<_> =
            cases.iter().filter_map(|case| self.opened.get(case).cloned().map(Call::OpenCase)).collect();
        let earlier = calls.len();
        calls.extend(uploads);
        let answer = rehearsal::rehearse_calls(client, calls).await?;
        self.caller_bytes_left = answer.caller_bytes_left.or(self.caller_bytes_left);
        self.unit_bytes_left.extend(answer.unit_bytes_left);
        for (row, outcome) in rows.into_iter().zip(answer.outcomes.into_iter().skip(earlier)) {
            self.apply_outcome(tree.file_size_bytes(row.file), row, outcome);
        }
        Ok(())
    }

    fn apply_outcome(&mut self, size_bytes: u64, row: &mut Row, outcome: StepOutcome) {
        match rehearsal::refusal_from_outcome(&outcome) {
            Some(refusal) if ENDS.contains(&refusal.reason) => {
                let why = offer::refusal_as_problem(&refusal);
                self.undecided.get_or_insert_with(|| msg!("takeover-run-would-stop", row = row.place.to_string(), why));
            }
            Some(refusal) => row.state = State::Bad(Box::new(offer::refusal_as_problem(&refusal))),
            None => {
                let PlannedItem { device_id, unit_id, case_id, opens_case } = outcome.item.unwrap_or_default();
                let mut claims = Claims { device: device_id, unit: unit_id.clone(), ..row.claims() };
                claims.labels.insert(takeover::CASE.to_owned(), case_id.clone());
                (row.claims, row.opens_case) = (claims.to_packed_json(), opens_case);
                *self.unit_bytes.entry(unit_id.clone()).or_default() += size_bytes;
                if opens_case {
                    let opening = OpenCaseRequest { title: case_id.clone(), case_id, unit_id, ..Default::default() };
                    self.opened.insert(fold_lookalikes(&opening.case_id), opening);
                }
            }
        }
    }

    fn into_stop_reasons(self) -> Vec<Message> {
        let own = (Message::term("custodian"), self.unit_bytes.values().sum::<u64>(), self.caller_bytes_left);
        let units = self.unit_bytes.iter();
        let units =
            units.map(|(unit, bytes)| (msg!("the-unit", unit), *bytes, self.unit_bytes_left.get(unit).copied()));
        let quotas = units.chain([own]).filter_map(|(holder, bytes, left)| {
            let left = format_short_size(left.filter(|left| *left < bytes)?);
            Some(msg!("takeover-quota-too-small", holder, left, size = format_short_size(bytes)))
        });
        self.undecided.into_iter().chain(quotas).collect()
    }
}
