use prost::{Message as _, encoding};

use super::*;
use crate::{
    hold::{PreviewHoldRequest, Query, Scope},
    request::SubmitRequestRequest,
    rpc::Call,
    shape::Holds,
};

fn unknown_field_refusal_text<Q: Call>(request: &[u8]) -> Option<String> {
    Q::decode(request).expect("the decoder takes it");
    let refusal = refuse_unknown_fields(Q::SHAPE, request).err()?;
    assert_eq!(refusal.remedy, hint_to_install_own_release());
    Some(refusal.message.render_english())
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
fn a_release_is_read_from_its_header_and_compared_by_its_numbers() {
    let read = |said: &str| {
        let mut headers = MetadataMap::new();
        headers.insert(RELEASE_HEADER, said.parse().expect("ASCII"));
        Release::from_headers(&headers)
    };
    assert_eq!(read(&Release::OWN.to_string()), Some(Release::OWN));
    assert!(read("0.10") > read("0.9"));
    assert_eq!(["", "4", "v0.4", "0.x"].map(read), [None; 4]);
    assert_eq!(Release::from_headers(&MetadataMap::new()), None);
}
