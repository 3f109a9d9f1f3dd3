use prost::encoding;

use super::*;
use crate::{
    access::ReadRequest,
    backup::TakeBackupRequest,
    hold::{PreviewHoldRequest, Query, Scope},
    inbox::{ListInboxRequest, ListInboxResponse},
    ingest::UploadRequest,
    report::{ListFiguresRequest, ListFiguresResponse},
    request::{ListRequestsRequest, ListRequestsResponse, Request, SubmitRequestRequest},
    rpc::Call,
    shape::{ENUMERATIONS, Holds},
};

/// The calls, fields and values of the last release whose programs do not name theirs.
const UNSAID_CALLS: &str = include_str!("../../../../tests/releases/3cae7d9/calls.txt");

fn unknown_field_refusal_text<Q: Call>(request: &[u8]) -> Option<String> {
    Q::decode(request).expect("the decoder takes it");
    refuse_unknown_fields(Q::SHAPE, request).err().map(|refusal| refusal.message.render_english())
}

fn downgraded_answer<Q: Call>(answer: &Q::Answer, caller: Release) -> Q::Answer {
    Q::Answer::decode(&*downgrade_answer_for_caller(Q::ANSWER_SHAPE, &answer.encode_to_vec(), caller)).expect("decodes")
}

#[test]
fn a_field_or_a_value_of_a_later_release_is_refused_at_any_depth() {
    let query = Query { labels: [("party".to_owned(), "张三".to_owned())].into(), ..Query::default() };
    let scope = Some(Scope { queries: vec![query.clone()], ..Scope::default() });
    let request = PreviewHoldRequest { scope }.encode_to_vec();
    assert_eq!(unknown_field_refusal_text::<PreviewHoldRequest>(&request), None);

    let number = |shape: &Shape, name| shape.fields.iter().find(|field| field.name == name).expect("is there").number;
    let Holds::Message(scope_shape) = PreviewHoldRequest::SHAPE.fields[0].holds else { panic!("it has a scope") };
    let mut query = query.encode_to_vec();
    let mut scope = Vec::new();
    let mut request = Vec::new();
    encoding::string::encode(99, &"只在夜间".to_owned(), &mut query);
    encoding::bytes::encode(number(scope_shape, "queries"), &query, &mut scope);
    encoding::bytes::encode(number(PreviewHoldRequest::SHAPE, "scope"), &scope, &mut request);
    let said = unknown_field_refusal_text::<PreviewHoldRequest>(&request).expect("is refused");
    assert!(said.contains("99") && said.contains("strongroom.hold.v1.Query"), "{said}");

    for act in [77, -1] {
        let request = SubmitRequestRequest { act, ..Default::default() }.encode_to_vec();
        assert!(
            unknown_field_refusal_text::<SubmitRequestRequest>(&request)
                .is_some_and(|said| said.contains(&act.to_string()))
        );
    }
}

#[test]
fn a_caller_gets_no_state_or_figure_that_is_newer_than_its_release() {
    let request = |state: RequestState| Request { state: state.into(), ended: "why".to_owned(), ..Request::default() };
    let list =
        |states: [RequestState; 2]| ListRequestsResponse { requests: states.map(request).into(), ..Default::default() };
    let now = list([RequestState::Ended, RequestState::Pending]);
    assert_eq!(downgraded_answer::<ListRequestsRequest>(&now, Release::UNSAID), now);
    let then = list([RequestState::Approved, RequestState::Pending]);
    assert_eq!(downgraded_answer::<ListRequestsRequest>(&now, Release::new(0, 2)), then);

    let figures = |names: &[&str]| {
        let counted = names.iter().map(|name| Counted { figure: (*name).to_owned(), ..Counted::default() }).collect();
        ListFiguresResponse { counted, ..Default::default() }
    };
    let now = figures(&["late", "docked-in-time", "views"]);
    assert_eq!(downgraded_answer::<ListFiguresRequest>(&now, Release::UNSAID), now);
    assert_eq!(downgraded_answer::<ListFiguresRequest>(&now, Release::new(0, 2)), figures(&["late", "views"]));
    let split = figures(&["gaps", "coverage-unknown"]);
    assert_eq!(downgraded_answer::<ListFiguresRequest>(&split, Release::OWN), split);
    assert_eq!(downgraded_answer::<ListFiguresRequest>(&split, Release::UNSAID), figures(&["gaps", "gaps"]));
    assert!(needs_no_downgrade(Release::OWN) && !needs_no_downgrade(Release::new(0, 2)));
}

#[test]
fn a_caller_gets_no_task_that_is_newer_than_its_release() {
    let inbox = |kinds: &[&str]| {
        let task = |kind: &&str| InboxEntry { kind: (*kind).to_owned(), ..InboxEntry::default() };
        let entries: Vec<_> = kinds.iter().map(task).collect();
        ListInboxResponse { waiting: entries.clone(), entries, ..Default::default() }
    };
    let now = inbox(&["note-ended-request", "carry-out"]);
    assert_eq!(downgraded_answer::<ListInboxRequest>(&now, Release::OWN), now);
    assert_eq!(downgraded_answer::<ListInboxRequest>(&now, Release::UNSAID), inbox(&["carry-out"]));
}

#[test]
fn every_state_that_a_silent_caller_does_not_know_has_one_in_its_place() {
    for enumeration in &ENUMERATIONS {
        let name = enumeration.name.trim_start_matches("strongroom.");
        let lines = UNSAID_CALLS.lines().filter_map(|line| line.strip_prefix(name)?.strip_prefix('.'));
        let released: Vec<i32> = lines.filter_map(|line| line.rsplit_once(": ")?.1.parse().ok()).collect();
        // A new enumeration is only in new fields, which such a caller does not read.
        if !released.is_empty() {
            for (value, word) in enumeration.values.iter() {
                let given = downgrade_enum_value(Release::UNSAID, enumeration.name, *value);
                assert!(released.contains(&given), "give `{word}` of {name} a line in NEWER_STATES");
            }
        }
    }
    assert!(
        UNSAID_CALLS.contains("request.v1.RequestState.REQUEST_STATE_ENDED: 9"),
        "the list has the form that is read"
    );
}

#[test]
fn the_requests_of_streams_have_no_new_field_because_clients_send_them_unchecked() {
    let mut shapes = vec![ReadRequest::SHAPE, UploadRequest::SHAPE, TakeBackupRequest::SHAPE];
    while let Some(shape) = shapes.pop() {
        for field in shape.fields {
            let line = format!("{}.{}: {} ", shape.name.trim_start_matches("strongroom."), field.name, field.number);
            assert!(UNSAID_CALLS.contains(&line), "check it in `client::call::handshake` first: {line}");
            if let Holds::Message(inner) = field.holds {
                shapes.push(inner);
            }
        }
    }
}

#[test]
fn a_release_is_named_by_two_or_three_numbers() {
    assert_eq!(["0.2", "0.2.7"].map(str::parse), [Ok(Release::new(0, 2)), Ok(Release::new(0, 2))]);
    assert!(Release::new(0, 10) > Release::new(0, 9) && Release::OWN > Release::UNSAID);
    for wrong in ["", "4", "v0.4", "0.4.0.1", "0.x"] {
        assert!(wrong.parse::<Release>().is_err(), "{wrong}");
    }
}
