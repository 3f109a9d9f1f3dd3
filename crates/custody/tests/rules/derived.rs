//! Derived items: who makes one, what it has from its original, and which one is published.

use strongroom_custody::{
    Command,
    base::rules::VERSION,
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
    fixture::{Cluster, DAY, START, id, item, session, small, submit},
    removals, searches,
};

const FORM: &[(&str, &str)] = &[("reason", "宣传"), ("produced-by", "王五")];

/// Made of item 3, under the first request.
pub(crate) fn made(number: u8, method: Method) -> SealOriginal {
    let mut seal = small(number, "U2");
    let derived = Derivation { from: item(3), method, tool: "ffmpeg 5".to_owned(), request: RequestId(1) };
    let about = &mut seal.open.description;
    (about.device, about.activity, about.derived) = (id("desk"), None, Some(Box::new(derived)));
    seal
}

pub(crate) fn hand_out(number: u8, request: RequestId) -> Command {
    BeginSession { session: session(number), under: SessionRight::CopyOut(request), registered: Default::default() }
        .into()
}

/// Opens the masked copy.
fn view(number: u8, request: RequestId) -> Command {
    BeginSession {
        session: session(number),
        under: SessionRight::View(request, item(8)),
        registered: Default::default(),
    }
    .into()
}

fn approved(cluster: &mut Cluster, number: u8) -> RequestId {
    let request = cluster.request("recorder", submit(RequestAct::Copy, &[number], FORM));
    cluster.approve("legal", request);
    cluster.approve("approver", request);
    request
}

/// Item 7 is a clip of item 3, and item 8 a masked copy.
pub(crate) fn with_derived() -> Cluster {
    let mut cluster = Cluster::with_items();
    let request = approved(&mut cluster, 3);
    cluster.refused("recorder", made(7, Method::Clip).into(), Reason::OutsideGrant);
    cluster.done("archivist", hand_out(1, request));
    cluster.done("recorder", made(7, Method::Clip).into());
    cluster.done("archivist", made(8, Method::Masked).into());
    cluster
}

#[test]
fn g1_an_item_is_derived_only_from_an_original_that_its_maker_was_given() {
    let mut cluster = with_derived();
    for who in ["station", "custodian", "legal"] {
        cluster.refused(who, made(9, Method::Still).into(), Reason::OutsideGrant);
        cluster.refused(who, made(9, Method::Still).open.into(), Reason::OutsideGrant);
    }
    let of_clip = approved(&mut cluster, 7);
    cluster.done("archivist", hand_out(2, of_clip));
    let mut refused = |reason, change: &dyn Fn(&mut SealOriginal, &mut Derivation)| {
        let mut seal = made(9, Method::Masked);
        let mut derived = seal.open.description.derived.take().expect("it is derived");
        change(&mut seal, &mut derived);
        seal.open.description.derived = Some(derived);
        cluster.refused("recorder", seal.into(), reason);
    };
    refused(Reason::OutsideGrant, &|_, derived| derived.from = item(4));
    refused(Reason::FieldMissing, &|_, derived| derived.tool.clear());
    refused(Reason::InvalidArgument, &|_, derived| (derived.from, derived.request) = (item(7), of_clip));
    refused(Reason::InvalidArgument, &|seal, _| seal.end = small(3, "U2").end);
    refused(Reason::InvalidArgument, &|seal, _| seal.open.description.device = id("D1"));
    refused(Reason::InvalidArgument, &|seal, _| seal.open.description.unit = id("U1"));
    refused(Reason::InvalidArgument, &|seal, _| seal.open.description.activity = Some(id("A1")));
    assert_eq!(derived::made_of(&cluster.rows, item(3)).expect("reads"), [7, 8].map(item));
}

#[test]
fn g8_only_a_masked_copy_is_published_and_only_legal_frees_it_of_the_class_of_its_original() {
    let mut cluster = with_derived();
    let publish = |items: &[u8]| submit(RequestAct::Publish, items, &FORM[..1]);
    let classify =
        |of, class| Command::from(ClassifyItem { item: item(of), class, basis: "人脸".to_owned(), lifts: false });
    for items in [&[7][..], &[3, 8]] {
        cluster.refused("legal", publish(items).into(), Reason::OutsideGrant);
    }
    let request = cluster.request("legal", publish(&[8]));
    cluster.refused("archivist", hand_out(2, request), Reason::ApprovalMissing);
    cluster.done("head", view(20, request));
    cluster.approve("head", request);
    for class in [Class::PersonalPrivacy, Class::TradeSecret] {
        cluster.done("legal", classify(3, class));
        cluster.refused("archivist", hand_out(2, request), Reason::Restricted);
        cluster.refused("custodian", classify(8, Class::Open), Reason::RoleNotAllowed);
        cluster.done("legal", classify(8, Class::Open));
    }
    cluster.done("archivist", hand_out(2, request));
}

#[test]
fn g8_each_approver_opens_a_masked_copy_first_unless_none_may() {
    let asked = |cluster: &mut Cluster| cluster.request("recorder", submit(RequestAct::Copy, &[3, 8], FORM));
    let mut cluster = with_derived();
    let request = asked(&mut cluster);
    for (number, who) in [(20, "legal"), (21, "approver")] {
        let inbox = crate::inboxes::of(&cluster, who);
        assert!(inbox.entries.iter().any(|entry| entry.kind == Kind::ApproveRequest), "{who} is not told: {inbox:?}");
        let refusal = cluster.refused(who, request::ApproveRequest { request }.into(), Reason::WrongState);
        assert!(refusal.message.english().contains("have not opened"), "{refusal:?}");
        cluster.done(who, view(number, request));
        cluster.approve(who, request);
    }

    let mut cluster = with_derived();
    let basis = "人脸".to_owned();
    cluster.done("legal", ClassifyItem { item: item(3), class: Class::PersonalPrivacy, basis, lifts: false }.into());
    let request = asked(&mut cluster);
    cluster.refused("legal", view(20, request), Reason::ApprovalMissing);
    cluster.approve("legal", request);

    let mut cluster = with_derived();
    VERSION.write(&mut cluster.rows, &(), &5);
    let request = asked(&mut cluster);
    cluster.done("legal", view(20, request));
    assert_eq!(request::viewed::last(&cluster.rows, item(8), &id("legal")).expect("reads"), None);
    cluster.approve("legal", request);
}

#[test]
fn g8_the_executor_opens_a_masked_copy_that_no_approver_has() {
    let mut cluster = with_derived();
    let basis = "人脸".to_owned();
    cluster.done("legal", ClassifyItem { item: item(3), class: Class::PersonalPrivacy, basis, lifts: false }.into());
    let request = cluster.request("recorder", submit(RequestAct::Copy, &[3, 8], FORM));
    cluster.refused("custodian", view(20, request), Reason::ApprovalMissing);
    ["legal", "approver"].into_iter().for_each(|who| _ = cluster.approve(who, request));

    let inbox = crate::inboxes::of(&cluster, "archivist");
    assert!(inbox.entries.iter().any(|entry| entry.kind == Kind::CarryOut), "the executor is not told: {inbox:?}");
    let refusal = cluster.refused("archivist", hand_out(2, request), Reason::WrongState);
    assert!(refusal.remedy.english().contains("no approver has opened it"), "{refusal:?}");
    cluster.refused("recorder", view(20, request), Reason::RoleNotAllowed);
    let of_original = SessionRight::View(request, item(3));
    let of_original = BeginSession { session: session(20), under: of_original, registered: Default::default() };
    cluster.refused("archivist", of_original.into(), Reason::OutsideGrant);

    cluster.done("archivist", view(20, request));
    let reads =
        |cluster: &Cluster, number| request::session::check_session(&cluster.rows, session(20), item(number)).is_ok();
    assert_eq!([8, 3].map(|number| reads(&cluster, number)), [true, false]);
    assert_eq!(request::read(&cluster.rows, request).expect("reads").uses, 0);
    cluster.done("archivist", hand_out(2, request));
    cluster.done("legal", request::RevokeRequest { request, reason: "漏遮人脸".to_owned() }.into());
    assert!(!reads(&cluster, 8));
}

#[test]
fn g1_what_its_maker_withdraws_is_kept_and_no_request_hands_it_out() {
    let mut cluster = with_derived();
    let withdraw = |number| Command::from(WithdrawItem { item: item(number), reason: "漏遮人脸".to_owned() });
    let pending = cluster.request("recorder", submit(RequestAct::Copy, &[8], FORM));
    cluster.done("legal", view(20, pending));
    cluster.approve("legal", pending);
    cluster.done("approver", view(21, pending));
    let (running, granted) = (approved(&mut cluster, 8), approved(&mut cluster, 8));
    let pending = cluster.request("recorder", submit(RequestAct::Copy, &[3, 8], FORM));
    cluster.done("archivist", hand_out(2, running));
    let row = request::read(&cluster.rows, running).expect("reads");
    reading::check(&cluster.rows, ReadingRight::Grant(&row), item(8)).expect("it is read");

    let twin = |number, name: &str| {
        let mut seal = SealOriginal { end: small(8, "U2").end, ..made(number, Method::Masked) };
        seal.open.description.labels.insert("party".to_owned(), name.to_owned());
        Command::from(seal)
    };
    cluster.done("recorder", twin(9, "甲"));
    cluster.refused("legal", withdraw(3), Reason::InvalidArgument);
    cluster.refused("custodian", withdraw(8), Reason::RoleNotAllowed);
    cluster.done("archivist", withdraw(8));
    cluster.refused("legal", withdraw(8), Reason::Restricted);
    cluster.done("legal", withdraw(7));

    assert!(reading::check(&cluster.rows, ReadingRight::Grant(&row), item(8)).is_err(), "a running copy ends");
    reading::check(&cluster.rows, ReadingRight::Standing, item(8)).expect("the office can still see what went wrong");
    cluster.refused("archivist", hand_out(3, granted), Reason::Restricted);
    cluster.refused("legal", request::ApproveRequest { request: pending }.into(), Reason::Restricted);
    for same_bytes in [8, 9] {
        cluster.refused("legal", submit(RequestAct::Publish, &[same_bytes], &FORM[..1]).into(), Reason::Restricted);
    }
    cluster.refused("recorder", twin(10, "乙"), Reason::Restricted);
    assert_eq!(derived::made_of(&cluster.rows, item(3)).expect("reads"), [7, 8, 9].map(item));
}

#[test]
fn g8_a_masked_copy_has_no_second_track_of_a_kind() {
    let mut cluster = with_derived();
    let with = |number, method, codecs: &str| {
        let (mut seal, codecs) = (made(number, method), codecs.split(' ').map(str::to_owned).collect());
        seal.open.description.facts = Some(Box::new(MediaFacts { codecs, ..MediaFacts::UNKNOWN }));
        Command::from(seal)
    };
    for codecs in ["h264 h264", "h264 aac pcm_alaw", "hevc unknown aac", "aac aac"] {
        cluster.refused("recorder", with(9, Method::Masked, codecs), Reason::InvalidArgument);
    }
    cluster.done("recorder", with(9, Method::Masked, "pcm_alaw h264"));
    cluster.done("recorder", with(10, Method::Clip, "h264 h264 aac"));
}

#[test]
fn a_derived_item_is_kept_restricted_and_removed_with_its_original() {
    let mut cluster = with_derived();
    let (until, reason) = (START.plus_ms(4000 * DAY), "诉讼".to_owned());
    cluster.done("legal", ExtendItem { item: item(3), until, reason: reason.clone() }.into());
    assert!(cluster.kept(7).iter().any(|kept| kept.until == Some(until)));
    cluster.done("legal", RestrictItem { item: item(3), kind: Some(RestrictionKind::SuspectedSecret), reason }.into());
    cluster.done("recorder", made(9, Method::Still).into());
    assert!(keeping::refuse_restricted(&cluster.rows, item(7)).is_err());
    searches::check_filed(&cluster);
    let refusal = cluster.refused("legal", removals::propose(&[3, 7, 9]), Reason::WrongState);
    assert!(refusal.message.english().contains(&item(8).to_string()), "{refusal:?}");
    cluster.done("legal", removals::propose(&[3, 7, 8, 9]));
    cluster.refused("recorder", made(10, Method::Still).into(), Reason::InDisposal);
}

#[test]
fn neither_a_secret_nor_what_was_derived_from_it_is_removed_alone() {
    let (mut cluster, reason) = (with_derived(), "疑似".to_owned());
    cluster.done("legal", RestrictItem { item: item(3), kind: Some(RestrictionKind::SuspectedSecret), reason }.into());
    cluster.refused("legal", removals::propose(&[8]), Reason::WrongState);
    let refusal = cluster.refused("legal", removals::propose(&[3, 7]), Reason::WrongState);
    assert!(refusal.message.english().contains(&item(8).to_string()), "{refusal:?}");
}

#[test]
fn no_derived_item_is_drawn_for_inspection() {
    let (cluster, query) = (with_derived(), HoldQuery { unit: Some(id("U2")), ..HoldQuery::default() });
    let drawn = PopulationWalk::begin(&cluster.rows, &query).and_then(|mut walk| walk.go_on(&cluster.rows, &query));
    assert_eq!(drawn.expect("reads"), [4, 3].map(item));
}
