//! Derived items: who makes one, what it has from its original, and which one is published.

use strongroom_custody::{
    Command,
    ingest::upload::SealOriginal,
    inspection::draw::count::PopulationWalk,
    item::{
        derived::{self, Derivation},
        query::HoldQuery,
    },
    keeping::{self, Class, ClassifyItem, ExtendItem, RestrictItem, RestrictionKind, withdrawal::WithdrawItem},
    request::{
        self,
        reading::{self, ReadingRight},
        session::{BeginSession, SessionRight},
    },
};
use strongroom_profile::{acts::RequestAct, derived::Method, inbox::Kind};
use strongroom_types::{Reason, RequestId, media_facts::MediaFacts};

use crate::{
    fixture::{Cluster, DAY, START, item_id, parse_id, session_id, small_original_seal, submit_command},
    removals, searches,
};

const FORM: &[(&str, &str)] = &[("reason", "宣传"), ("produced-by", "王五")];

/// Made of item 3, under the first request.
pub(crate) fn derived_item_seal(number: u8, method: Method) -> SealOriginal {
    let mut seal = small_original_seal(number, "U2");
    let derived = Derivation { from: item_id(3), method, tool: "ffmpeg 5".to_owned(), request: RequestId(1) };
    let about = &mut seal.open.description;
    (about.device, about.activity, about.derived) = (parse_id("desk"), None, Some(Box::new(derived)));
    seal
}

pub(crate) fn copy_out_command(number: u8, request: RequestId) -> Command {
    BeginSession { session: session_id(number), under: SessionRight::CopyOut(request), registered: Default::default() }
        .into()
}

/// Opens the masked copy.
fn view_masked_copy_command(number: u8, request: RequestId) -> Command {
    BeginSession {
        session: session_id(number),
        under: SessionRight::View(request, item_id(8)),
        registered: Default::default(),
    }
    .into()
}

fn submit_and_approve_copy(cluster: &mut Cluster, number: u8) -> RequestId {
    let request = cluster.submit_request("recorder", submit_command(RequestAct::Copy, &[number], FORM));
    cluster.approve("legal", request);
    cluster.approve("approver", request);
    request
}

/// Item 7 is a clip of item 3, and item 8 a masked copy.
pub(crate) fn cluster_with_derived_items() -> Cluster {
    let mut cluster = Cluster::with_items();
    let request = submit_and_approve_copy(&mut cluster, 3);
    cluster.assert_refused("recorder", derived_item_seal(7, Method::Clip).into(), Reason::OutsideGrant);
    cluster.apply_ok("archivist", copy_out_command(1, request));
    cluster.apply_ok("recorder", derived_item_seal(7, Method::Clip).into());
    cluster.apply_ok("archivist", derived_item_seal(8, Method::Masked).into());
    cluster
}

#[test]
fn g1_an_item_is_derived_only_from_an_original_that_its_maker_was_given() {
    let mut cluster = cluster_with_derived_items();
    for who in ["station", "custodian", "legal"] {
        cluster.assert_refused(who, derived_item_seal(9, Method::Still).into(), Reason::OutsideGrant);
        cluster.assert_refused(who, derived_item_seal(9, Method::Still).open.into(), Reason::OutsideGrant);
    }
    let of_clip = submit_and_approve_copy(&mut cluster, 7);
    cluster.apply_ok("archivist", copy_out_command(2, of_clip));
    let mut refused = |reason, change: &dyn Fn(&mut SealOriginal, &mut Derivation)| {
        let mut seal = derived_item_seal(9, Method::Masked);
        let mut derived = seal.open.description.derived.take().expect("it is derived");
        change(&mut seal, &mut derived);
        seal.open.description.derived = Some(derived);
        cluster.assert_refused("recorder", seal.into(), reason);
    };
    refused(Reason::OutsideGrant, &|_, derived| derived.from = item_id(4));
    refused(Reason::FieldMissing, &|_, derived| derived.tool.clear());
    refused(Reason::InvalidArgument, &|_, derived| (derived.from, derived.request) = (item_id(7), of_clip));
    refused(Reason::InvalidArgument, &|seal, _| seal.end = small_original_seal(3, "U2").end);
    refused(Reason::InvalidArgument, &|seal, _| seal.open.description.device = parse_id("D1"));
    refused(Reason::InvalidArgument, &|seal, _| seal.open.description.unit = parse_id("U1"));
    refused(Reason::InvalidArgument, &|seal, _| seal.open.description.activity = Some(parse_id("A1")));
    assert_eq!(derived::items_derived_from(&cluster.rows, item_id(3)).expect("reads"), [7, 8].map(item_id));
}

#[test]
fn g8_only_a_masked_copy_is_published_and_only_legal_frees_it_of_the_class_of_its_original() {
    let mut cluster = cluster_with_derived_items();
    let publish = |items: &[u8]| submit_command(RequestAct::Publish, items, &FORM[..1]);
    let classify =
        |of, class| Command::from(ClassifyItem { item: item_id(of), class, basis: "人脸".to_owned(), lifts: false });
    for items in [&[7][..], &[3, 8]] {
        cluster.assert_refused("legal", publish(items).into(), Reason::OutsideGrant);
    }
    let request = cluster.submit_request("legal", publish(&[8]));
    cluster.assert_refused("archivist", copy_out_command(2, request), Reason::ApprovalMissing);
    cluster.apply_ok("head", view_masked_copy_command(20, request));
    cluster.approve("head", request);
    for class in [Class::PersonalPrivacy, Class::TradeSecret] {
        cluster.apply_ok("legal", classify(3, class));
        cluster.assert_refused("archivist", copy_out_command(2, request), Reason::Restricted);
        cluster.assert_refused("custodian", classify(8, Class::Open), Reason::RoleNotAllowed);
        cluster.apply_ok("legal", classify(8, Class::Open));
    }
    cluster.apply_ok("archivist", copy_out_command(2, request));
}

#[test]
fn g8_each_approver_opens_a_masked_copy_first_unless_none_may() {
    let asked =
        |cluster: &mut Cluster| cluster.submit_request("recorder", submit_command(RequestAct::Copy, &[3, 8], FORM));
    let mut cluster = cluster_with_derived_items();
    let request = asked(&mut cluster);
    for (number, who) in [(20, "legal"), (21, "approver")] {
        let inbox = crate::inboxes::inbox_of(&cluster, who);
        assert!(inbox.entries.iter().any(|entry| entry.kind == Kind::ApproveRequest), "{who} is not told: {inbox:?}");
        let refusal = cluster.assert_refused(who, request::ApproveRequest { request }.into(), Reason::WrongState);
        assert!(refusal.message.render_english().contains("have not opened"), "{refusal:?}");
        cluster.apply_ok(who, view_masked_copy_command(number, request));
        cluster.approve(who, request);
    }

    let mut cluster = cluster_with_derived_items();
    let basis = "人脸".to_owned();
    cluster.apply_ok(
        "legal",
        ClassifyItem { item: item_id(3), class: Class::PersonalPrivacy, basis, lifts: false }.into(),
    );
    let request = asked(&mut cluster);
    cluster.assert_refused("legal", view_masked_copy_command(20, request), Reason::ApprovalMissing);
    cluster.approve("legal", request);
}

#[test]
fn g8_the_executor_opens_a_masked_copy_that_no_approver_has() {
    let mut cluster = cluster_with_derived_items();
    let basis = "人脸".to_owned();
    cluster.apply_ok(
        "legal",
        ClassifyItem { item: item_id(3), class: Class::PersonalPrivacy, basis, lifts: false }.into(),
    );
    let request = cluster.submit_request("recorder", submit_command(RequestAct::Copy, &[3, 8], FORM));
    cluster.assert_refused("custodian", view_masked_copy_command(20, request), Reason::ApprovalMissing);
    ["legal", "approver"].into_iter().for_each(|who| _ = cluster.approve(who, request));

    let inbox = crate::inboxes::inbox_of(&cluster, "archivist");
    assert!(inbox.entries.iter().any(|entry| entry.kind == Kind::CarryOut), "the executor is not told: {inbox:?}");
    let refusal = cluster.assert_refused("archivist", copy_out_command(2, request), Reason::WrongState);
    assert!(refusal.remedy.render_english().contains("no approver has opened it"), "{refusal:?}");
    cluster.assert_refused("recorder", view_masked_copy_command(20, request), Reason::RoleNotAllowed);
    let of_original = SessionRight::View(request, item_id(3));
    let of_original = BeginSession { session: session_id(20), under: of_original, registered: Default::default() };
    cluster.assert_refused("archivist", of_original.into(), Reason::OutsideGrant);

    cluster.apply_ok("archivist", view_masked_copy_command(20, request));
    let reads = |cluster: &Cluster, number| {
        request::session::authorize_read_for_node(&cluster.rows, session_id(20), item_id(number)).is_ok()
    };
    assert_eq!([8, 3].map(|number| reads(&cluster, number)), [true, false]);
    let row = request::read(&cluster.rows, request).expect("reads");
    let checks: Vec<_> = row.checks.into_iter().map(|check| (check.by, check.item)).collect();
    assert_eq!((row.uses, checks), (0, vec![(Some(parse_id("archivist")), Some(item_id(8)))]));
    cluster.apply_ok("archivist", copy_out_command(2, request));
    cluster.apply_ok("legal", request::RevokeRequest { request, reason: "漏遮人脸".to_owned() }.into());
    assert!(!reads(&cluster, 8));
}

#[test]
fn g1_what_its_maker_withdraws_is_kept_and_no_request_hands_it_out() {
    let mut cluster = cluster_with_derived_items();
    let withdraw = |number| Command::from(WithdrawItem { item: item_id(number), reason: "漏遮人脸".to_owned() });
    let pending = cluster.submit_request("recorder", submit_command(RequestAct::Copy, &[8], FORM));
    cluster.apply_ok("legal", view_masked_copy_command(20, pending));
    cluster.approve("legal", pending);
    cluster.apply_ok("approver", view_masked_copy_command(21, pending));
    let (running, granted) = (submit_and_approve_copy(&mut cluster, 8), submit_and_approve_copy(&mut cluster, 8));
    let pending = cluster.submit_request("recorder", submit_command(RequestAct::Copy, &[3, 8], FORM));
    cluster.apply_ok("archivist", copy_out_command(2, running));
    let row = request::read(&cluster.rows, running).expect("reads");
    reading::check_readable(&cluster.rows, ReadingRight::Grant(&row), item_id(8)).expect("it is read");

    let twin = |number, name: &str| {
        let mut seal =
            SealOriginal { end: small_original_seal(8, "U2").end, ..derived_item_seal(number, Method::Masked) };
        seal.open.description.labels.insert("party".to_owned(), name.to_owned());
        Command::from(seal)
    };
    cluster.apply_ok("recorder", twin(9, "甲"));
    cluster.assert_refused("legal", withdraw(3), Reason::InvalidArgument);
    cluster.assert_refused("custodian", withdraw(8), Reason::RoleNotAllowed);
    cluster.apply_ok("archivist", withdraw(8));
    cluster.assert_refused("legal", withdraw(8), Reason::Restricted);
    cluster.apply_ok("legal", withdraw(7));

    assert!(
        reading::check_readable(&cluster.rows, ReadingRight::Grant(&row), item_id(8)).is_err(),
        "a running copy ends"
    );
    reading::check_readable(&cluster.rows, ReadingRight::Standing, item_id(8))
        .expect("the office can still see what went wrong");
    cluster.assert_refused("archivist", copy_out_command(3, granted), Reason::Restricted);
    cluster.assert_refused("legal", request::ApproveRequest { request: pending }.into(), Reason::Restricted);
    for same_bytes in [8, 9] {
        cluster.assert_refused(
            "legal",
            submit_command(RequestAct::Publish, &[same_bytes], &FORM[..1]).into(),
            Reason::Restricted,
        );
    }
    cluster.assert_refused("recorder", twin(10, "乙"), Reason::Restricted);
    assert_eq!(derived::items_derived_from(&cluster.rows, item_id(3)).expect("reads"), [7, 8, 9].map(item_id));
}

#[test]
fn g8_a_masked_copy_has_no_second_track_of_a_kind() {
    let mut cluster = cluster_with_derived_items();
    let with = |number, method, codecs: &str| {
        let (mut seal, codecs) = (derived_item_seal(number, method), codecs.split(' ').map(str::to_owned).collect());
        seal.open.description.facts = Some(Box::new(MediaFacts { codecs, ..MediaFacts::UNKNOWN }));
        Command::from(seal)
    };
    for codecs in ["h264 h264", "h264 aac pcm_alaw", "hevc unknown aac", "aac aac"] {
        cluster.assert_refused("recorder", with(9, Method::Masked, codecs), Reason::InvalidArgument);
    }
    cluster.apply_ok("recorder", with(9, Method::Masked, "pcm_alaw h264"));
    cluster.apply_ok("recorder", with(10, Method::Clip, "h264 h264 aac"));
}

#[test]
fn a_derived_item_is_kept_restricted_and_removed_with_its_original() {
    let mut cluster = cluster_with_derived_items();
    let (until, reason) = (START.plus_ms(4000 * DAY), "诉讼".to_owned());
    cluster.apply_ok("legal", ExtendItem { item: item_id(3), until, reason: reason.clone() }.into());
    assert!(cluster.reasons_to_keep(7).iter().any(|kept| kept.until == Some(until)));
    cluster.apply_ok(
        "legal",
        RestrictItem { item: item_id(3), kind: Some(RestrictionKind::SuspectedSecret), reason }.into(),
    );
    cluster.apply_ok("recorder", derived_item_seal(9, Method::Still).into());
    assert!(keeping::refuse_restricted(&cluster.rows, item_id(7)).is_err());
    searches::assert_index_matches_rebuild(&cluster);
    let refusal = cluster.assert_refused("legal", removals::propose(&[3, 7, 9]), Reason::WrongState);
    assert!(refusal.message.render_english().contains(&item_id(8).to_string()), "{refusal:?}");
    cluster.apply_ok("legal", removals::propose(&[3, 7, 8, 9]));
    cluster.assert_refused("recorder", derived_item_seal(10, Method::Still).into(), Reason::InDisposal);
}

#[test]
fn neither_a_secret_nor_what_was_derived_from_it_is_removed_alone() {
    let (mut cluster, reason) = (cluster_with_derived_items(), "疑似".to_owned());
    cluster.apply_ok(
        "legal",
        RestrictItem { item: item_id(3), kind: Some(RestrictionKind::SuspectedSecret), reason }.into(),
    );
    cluster.assert_refused("legal", removals::propose(&[8]), Reason::WrongState);
    let refusal = cluster.assert_refused("legal", removals::propose(&[3, 7]), Reason::WrongState);
    assert!(refusal.message.render_english().contains(&item_id(8).to_string()), "{refusal:?}");
}

#[test]
fn no_derived_item_is_drawn_for_inspection() {
    let (cluster, query) =
        (cluster_with_derived_items(), HoldQuery { unit: Some(parse_id("U2")), ..HoldQuery::default() });
    let drawn = PopulationWalk::begin(&cluster.rows, &query).and_then(|mut walk| walk.next_page(&cluster.rows, &query));
    assert_eq!(drawn.expect("reads"), [4, 3].map(item_id));
}
