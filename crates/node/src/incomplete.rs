//! Marks the answers that an unfilled index leaves incomplete. No handler has to remember that.

use std::{collections::BTreeSet, sync::Arc};

use axum::{
    extract::{Request, State},
    http::HeaderValue,
    middleware::Next,
    response::Response,
};
use strongroom_custody::indexes;
use strongroom_proto::gap::{self, AnswerGap};
use strongroom_types::rows::{RowError, Rows};

use crate::node::Node;

/// The calls that go by all that keeps or restricts an item.
const PROTECTION: &str = "RestrictItem UnrestrictItem ClassifyItem ExplainItem ExtendItem TriggerItem PreviewHold \
    PlaceHold ListDue PlanDisposal ProposeDisposal ApproveDisposal ExecuteDisposal ShowDisposal PlanRemoval \
    ProposeRemoval ApproveRemoval ExecuteRemoval CloseRemoval ShowRemoval";

/// The calls that show an item or let it out, which a restriction that is not found yet might forbid.
const SHOWING: &str = "ShowItem ShowRequest ApproveRequest BeginCopyOut PreviewPackage OpenPackage";

/// Each index, with the gap that it leaves in the answers of these calls until it is filled. Calls that read the tables
/// themselves meanwhile are only slower, and have no line.
const GAPS: [(&str, AnswerGap, &str); 12] = [
    ("bytes", AnswerGap::Recordings, PROTECTION),
    ("recordings", AnswerGap::Recordings, PROTECTION),
    ("namesakes", AnswerGap::Recordings, PROTECTION),
    ("bytes", AnswerGap::Recordings, SHOWING),
    ("recordings", AnswerGap::Recordings, SHOWING),
    ("namesakes", AnswerGap::Recordings, "ShowItem"),
    ("bytes", AnswerGap::OlderEntries, "LookUpBytes ListCopies ListMisfiled"),
    ("recordings", AnswerGap::OlderEntries, "ListInbox"),
    ("search", AnswerGap::OlderEntries, "SearchItems CountItems ListDue"),
    ("bytes", AnswerGap::Digests, "SearchItems"),
    ("quotas", AnswerGap::OlderEntries, "ListQuotas"),
    ("names", AnswerGap::OlderEntries, "ListLookAlikes"),
];

/// Looks before the call runs, because a gap may close while an incomplete answer is made.
pub(crate) async fn add_incomplete_answer_header(
    State(node): State<Arc<Node>>,
    request: Request,
    next: Next,
) -> Response {
    let call = request.uri().path().rsplit('/').next().unwrap_or_default();
    let gaps = match possible_gaps_of_call(call).next() {
        // Rows that cannot be read fail the call itself.
        Some(_) => current_gaps_of_call(&*node.metastore.local_view().rows(), call).unwrap_or_default(),
        None => BTreeSet::new(),
    };
    let mut response = next.run(request).await;
    let names: Vec<_> = gaps.into_iter().map(AnswerGap::name).collect();
    if !names.is_empty() {
        response.headers_mut().insert(gap::HEADER, HeaderValue::from_str(&names.join(",")).expect("names are ASCII"));
    }
    response
}

fn possible_gaps_of_call(call: &str) -> impl Iterator<Item = (&'static str, AnswerGap)> {
    let lines = GAPS.into_iter().filter(move |(.., calls)| calls.split(' ').any(|listed| listed == call));
    lines.map(|(index, gap, _)| (index, gap))
}

fn current_gaps_of_call(rows: &dyn Rows, call: &str) -> Result<BTreeSet<AnswerGap>, RowError> {
    let unfilled = indexes::list_unfilled(rows)?;
    let open = possible_gaps_of_call(call).filter(|(name, _)| unfilled.iter().any(|(index, _)| index.name == *name));
    Ok(open.map(|(_, gap)| gap).collect())
}

#[cfg(test)]
mod tests {
    use strongroom_custody::base::cluster::COUNTERS;
    use strongroom_types::rows::MemoryRows;

    use super::*;

    #[test]
    fn every_line_names_calls_and_an_index_that_exist() {
        for (name, _, calls) in GAPS {
            assert!(indexes::all_indexes().any(|index| index.name == name), "{name}");
            for call in calls.split(' ') {
                let services = crate::descriptors::DESCRIPTORS.services();
                assert_eq!(services.filter(|it| it.methods().any(|it| it.name() == call)).count(), 1, "{call}");
            }
        }
    }

    #[test]
    fn a_restriction_names_what_the_indexes_leave_open() {
        let mut rows = MemoryRows::default();
        for (items, expected) in [(1, &[AnswerGap::Recordings][..]), (0, &[])] {
            let mut counters = COUNTERS.read(&rows, &()).expect("reads").unwrap_or_default();
            counters.items = items;
            COUNTERS.write(&mut rows, &(), &counters);
            assert_eq!(
                Vec::from_iter(current_gaps_of_call(&rows, "RestrictItem").expect("reads")),
                expected,
                "{items} items"
            );
            assert!(current_gaps_of_call(&rows, "Seal").expect("reads").is_empty());
        }
    }
}
