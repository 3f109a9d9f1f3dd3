//! Sessions of reading: under which grant, by whom, until when.

use strongroom_custody::{
    Answer, Command, Fact,
    base::step::Stop,
    command::RestrictItem,
    keeping::RestrictionKind,
    organisation::register::{RevokePrincipal, RotatePrincipal},
    request::{
        ApproveRequest, RejectRequest,
        package::{self, Bag, OpenPackage, ReceiptSignature, ReceivePackage, RecordPackage},
        session::{
            BeginSession, EndSession, SESSIONS, SessionRight, SessionRow, authorize_read, authorize_read_for_node,
            preview::{self, BeginPreview},
        },
    },
};
use strongroom_profile::{act::Act, acts::RequestAct, inbox::Kind};
use strongroom_types::{Reason, RequestId, Sha256Digest};

use crate::{
    chains,
    fixture::{Cluster, DAY, HOUR, item_id, key_hash_of, parse_id, session_id, small_original_seal, submit_command},
    inboxes,
};

const WHY: &[(&str, &str)] = &[("reason", "case 5")];
const STRICT_VIEW: &[(&str, &str)] = &[("reason", "case 5"), ("viewer", "李四"), ("viewed-at", "now")];
const STRICT_COPY: &[(&str, &str)] = &[("reason", "case 5"), ("produced-by", "王五")];

fn begin(number: u8, under: SessionRight) -> Command {
    Command::BeginSession(BeginSession { session: session_id(number), under, registered: Default::default() })
}

fn copy_out(number: u8, request: RequestId) -> Command {
    begin(number, SessionRight::CopyOut(request))
}

fn view(number: u8, request: RequestId, of: u8) -> Command {
    begin(number, SessionRight::View(request, item_id(of)))
}

fn begin_standing_view(number: u8, of: u8, reason: &str) -> Command {
    begin(number, SessionRight::StandingView(item_id(of), reason.to_owned()))
}

fn finish(number: u8) -> Command {
    Command::EndSession(EndSession { session: session_id(number), complete: true })
}

/// A granted copy (REQ-1) and a granted view (REQ-2), each of items 1 and 2 under `dev`.
fn cluster_with_granted_requests() -> (Cluster, RequestId, RequestId) {
    let mut cluster = Cluster::with_items();
    let mut grant = |act| {
        let request = cluster.submit_request("legal", submit_command(act, &[1, 2], WHY));
        cluster.approve("head", request);
        request
    };
    let (copy, view) = (grant(RequestAct::Copy), grant(RequestAct::View));
    (cluster, copy, view)
}

fn row(cluster: &Cluster, number: u8) -> SessionRow {
    SESSIONS.read(&cluster.rows, &session_id(number)).expect("reads").expect("a session")
}

/// What both checks before a byte leaves say; they must agree for the session's own reader.
#[track_caller]
fn check_read_access(cluster: &Cluster, name: &str, number: u8, of: u8) -> Result<(), Reason> {
    let reason = |stop| match stop {
        Stop::Refused(refusal) => refusal.reason,
        Stop::Rows(error) => panic!("{error}"),
    };
    let by_reader =
        authorize_read(&cluster.rows, &key_hash_of(name), session_id(number), item_id(of)).map(|_| ()).map_err(reason);
    let by_node = authorize_read_for_node(&cluster.rows, session_id(number), item_id(of)).map(|_| ()).map_err(reason);
    assert_eq!(by_reader, by_node);
    by_reader
}

#[test]
fn a_copy_is_handed_out_under_its_grant() {
    let (mut cluster, copy, _) = cluster_with_granted_requests();
    let answer = cluster.apply_ok("archivist", copy_out(1, copy));
    let row = row(&cluster, 1);
    assert_eq!(answer, Answer::SessionBegun(session_id(1), row.seq));
    assert_eq!((row.items.as_slice(), row.request), ([item_id(1), item_id(2)].as_slice(), Some(copy)));
    let record = cluster.last_record();
    assert_eq!((record.act, record.rule.as_str()), (Act::CopyOutBegin, "R-003-6c"));
    assert_eq!((record.fact_as_text(Fact::Request), record.fact_as_number(Fact::Count)), (Some("REQ-1"), Some(1)));
    assert_eq!(check_read_access(&cluster, "archivist", 1, 2), Ok(()));
    assert_eq!(check_read_access(&cluster, "archivist", 1, 3), Err(Reason::OutsideGrant));
}

#[test]
fn a_view_shows_one_item_of_its_grant() {
    let (mut cluster, _, granted) = cluster_with_granted_requests();
    cluster.apply_ok("custodian", view(1, granted, 2));
    assert_eq!(cluster.last_record().items, [item_id(2)]);
    assert_eq!(check_read_access(&cluster, "custodian", 1, 2), Ok(()));
    assert_eq!(check_read_access(&cluster, "custodian", 1, 1), Err(Reason::OutsideGrant));
    cluster.assert_refused("custodian", view(2, granted, 3), Reason::OutsideGrant);
}

#[test]
fn no_act_implies_another() {
    let (mut cluster, copy, granted) = cluster_with_granted_requests();
    cluster.assert_refused("archivist", view(1, copy, 1), Reason::OutsideGrant);
    assert_eq!(cluster.assert_refused("archivist", copy_out(1, granted), Reason::OutsideGrant).rule, "G8");
}

#[test]
fn nothing_is_handed_out_before_every_approval_and_the_refusal_says_whose() {
    let mut cluster = Cluster::with_items();
    let request = cluster.submit_request("recorder", submit_command(RequestAct::Copy, &[3], STRICT_COPY));
    for (remedy, then) in
        [("missing: approval by legal, approval by approver", "legal"), ("missing: approval by approver", "approver")]
    {
        let refusal = cluster.assert_refused("archivist", copy_out(1, request), Reason::ApprovalMissing);
        assert_eq!((refusal.remedy.render_english().as_str(), refusal.rule.as_str()), (remedy, "R-002-17"));
        assert_eq!(cluster.last_record().items, [item_id(3)]);
        cluster.apply_ok(then, Command::ApproveRequest(ApproveRequest { request }));
    }
    cluster.apply_ok("archivist", copy_out(1, request));
    let any = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[1], WHY));
    let refusal = cluster.assert_refused("archivist", copy_out(2, any), Reason::ApprovalMissing);
    assert_eq!(refusal.remedy.render_english(), "missing: approval by approver or head");
    let reason = "no basis".to_owned();
    cluster.apply_ok("head", Command::RejectRequest(RejectRequest { request: any, reason }));
    cluster.assert_refused("archivist", copy_out(2, any), Reason::GrantEnded);
    cluster.assert_refused("archivist", copy_out(2, RequestId(77)), Reason::NotFound);
}

#[test]
fn a_grant_is_spent_by_its_uses() {
    let mut cluster = Cluster::with_items();
    let request = cluster.submit_request("recorder", submit_command(RequestAct::View, &[3], STRICT_VIEW));
    cluster.approve("legal", request);
    cluster.approve("approver", request);
    cluster.apply_ok("custodian", view(1, request, 3));
    cluster.apply_ok("archivist", view(2, request, 3));
    let refusal = cluster.assert_refused("archivist", view(3, request, 3), Reason::GrantEnded);
    assert!(refusal.message.render_english().contains("2 of 2"), "{refusal:?}");
    assert_eq!(check_read_access(&cluster, "custodian", 1, 3), Ok(()), "a session that was begun goes on");
}

#[test]
fn a_grant_ends_on_its_day_and_takes_its_sessions_along() {
    let (mut cluster, copy, _) = cluster_with_granted_requests();
    cluster.pass_time_and_tick(30 * DAY - HOUR);
    cluster.apply_ok("archivist", copy_out(1, copy));
    assert_eq!(row(&cluster, 1).ends_at, cluster.wall.plus_ms(HOUR), "no session outlives its grant");
    cluster.pass_time_and_tick(HOUR - 1);
    cluster.apply_ok("archivist", copy_out(2, copy));
    assert_eq!(check_read_access(&cluster, "archivist", 1, 1), Ok(()));
    cluster.pass_time_and_tick(1);
    cluster.assert_refused("archivist", copy_out(3, copy), Reason::GrantEnded);
    assert_eq!(check_read_access(&cluster, "archivist", 1, 1), Err(Reason::GrantEnded));
}

#[test]
fn a_session_ends_by_itself_after_a_day() {
    let (mut cluster, copy, _) = cluster_with_granted_requests();
    cluster.apply_ok("archivist", copy_out(1, copy));
    cluster.pass_time_and_tick(DAY - 1);
    assert_eq!(check_read_access(&cluster, "archivist", 1, 1), Ok(()));
    cluster.pass_time_and_tick(1);
    assert_eq!(check_read_access(&cluster, "archivist", 1, 1), Err(Reason::GrantEnded));
    cluster.apply_ok("archivist", copy_out(2, copy));
    assert_eq!(check_read_access(&cluster, "archivist", 2, 1), Ok(()));
}

#[test]
fn a_session_that_ended_is_ended_and_its_end_is_said_again_the_same() {
    let (mut cluster, copy, _) = cluster_with_granted_requests();
    cluster.apply_ok("archivist", copy_out(1, copy));
    let refusal = cluster.assert_refused("archivist-2", finish(1), Reason::OutsideGrant);
    assert_eq!(cluster.last_record().items, [item_id(1), item_id(2)], "{refusal:?}");
    let first = cluster.apply_ok("archivist", finish(1));
    assert_eq!(cluster.last_record().facts.get(&Fact::Complete), Some(&true.into()));
    assert_eq!(cluster.apply_ok("archivist", finish(1)), first);
    assert_eq!(check_read_access(&cluster, "archivist", 1, 1), Err(Reason::GrantEnded));
    cluster.assert_refused("archivist", finish(9), Reason::NotFound);
}

#[test]
fn the_executor_is_neither_requester_nor_approver_and_holds_the_role() {
    let mut cluster = Cluster::with_items();
    // Jack may do all of it, and does one step of each.
    let asked = cluster.submit_request("jack", submit_command(RequestAct::Copy, &[1], WHY));
    cluster.approve("head", asked);
    cluster.assert_refused("jack", copy_out(1, asked), Reason::SamePerson);
    let approved = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[1], WHY));
    cluster.approve("jack", approved);
    cluster.assert_refused("jack", copy_out(1, approved), Reason::SamePerson);
    for who in ["custodian", "unit-head", "legal-2"] {
        let refusal = cluster.assert_refused(who, copy_out(1, approved), Reason::RoleNotAllowed);
        assert!(refusal.remedy.render_english().contains("archivist"), "{refusal:?}");
    }
    cluster.assert_refused("archivist-u2", copy_out(1, approved), Reason::OutsideUnit);
    cluster.apply_ok("archivist", copy_out(1, approved));
    let third = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[1], WHY));
    cluster.approve("head", third);
    cluster.apply_ok("jack", copy_out(2, third));
}

#[test]
fn a_session_belongs_to_whoever_began_it() {
    let (mut cluster, copy, _) = cluster_with_granted_requests();
    cluster.apply_ok("archivist", copy_out(1, copy));
    cluster.assert_refused("archivist", copy_out(1, copy), Reason::InvalidArgument);
    for (name, expected) in [
        ("archivist-2", Reason::OutsideGrant),
        ("ops", Reason::RoleNotAllowed),
        ("auditor", Reason::RoleNotAllowed),
        ("nobody", Reason::UnknownPrincipal),
    ] {
        match authorize_read(&cluster.rows, &key_hash_of(name), session_id(1), item_id(1)) {
            Err(Stop::Refused(refusal)) => assert_eq!(refusal.reason, expected, "{name}"),
            other => panic!("{name}: {other:?}"),
        }
    }
}

#[test]
fn revocation_ends_reading_at_once_and_a_new_key_goes_on() {
    let (mut cluster, copy, _) = cluster_with_granted_requests();
    cluster.apply_ok("archivist", copy_out(1, copy));
    let rotate = RotatePrincipal { principal: parse_id("archivist"), key: key_hash_of("archivist again") };
    cluster.apply_ok("security", Command::RotatePrincipal(rotate));
    assert_eq!(check_read_access(&cluster, "archivist again", 1, 1), Ok(()));
    let old = authorize_read(&cluster.rows, &key_hash_of("archivist"), session_id(1), item_id(1));
    assert!(matches!(old, Err(Stop::Refused(refusal)) if refusal.reason == Reason::UnknownPrincipal));
    let revoke = RevokePrincipal { principal: parse_id("archivist"), reason: "left".to_owned() };
    cluster.apply_ok("security", Command::RevokePrincipal(revoke));
    assert_eq!(check_read_access(&cluster, "archivist again", 1, 1), Err(Reason::PrincipalRevoked));
}

#[test]
fn a_grant_ends_with_the_access_of_whoever_asked_for_it() {
    let (mut cluster, copy, view) = cluster_with_granted_requests();
    cluster.apply_ok("archivist", copy_out(1, copy));
    let revoke = RevokePrincipal { principal: parse_id("legal"), reason: "left".to_owned() };
    cluster.apply_ok("security", Command::RevokePrincipal(revoke));
    assert_eq!(check_read_access(&cluster, "archivist", 1, 1), Err(Reason::GrantEnded));
    assert!(
        matches!(authorize_read_for_node(&cluster.rows, session_id(1), item_id(1)), Err(Stop::Refused(_))),
        "no key is unwrapped"
    );
    let refusal = cluster.assert_refused("archivist", copy_out(2, copy), Reason::GrantEnded);
    assert!(refusal.message.render_english().contains("legal"), "{refusal:?}");
    cluster.assert_refused("archivist", begin(3, SessionRight::View(view, item_id(1))), Reason::GrantEnded);
    cluster.apply_ok("archivist", finish(1));
}

#[test]
fn a_standing_view_is_given_where_the_profile_gives_one_and_takes_a_reason() {
    let mut cluster = Cluster::with_items();
    for (number, who) in [(1, "recorder"), (2, "unit-head"), (3, "legal")] {
        cluster.apply_ok(who, begin_standing_view(number, 1, "own activity"));
        let record = cluster.last_record();
        assert_eq!((record.act, record.fact_as_text(Fact::ReasonGiven)), (Act::ViewBegin, Some("own activity")));
        assert_eq!(record.fact_as_text(Fact::Request), None);
        assert_eq!(check_read_access(&cluster, who, number, 1), Ok(()));
    }
    for (who, of, reason, expected) in [
        ("legal", 1, " ", Reason::FieldMissing),
        ("legal", 9, "x", Reason::NotFound),
        ("head", 1, "x", Reason::ApprovalMissing),
        // Off for 002 and where a procedure is not named.
        ("legal", 3, "x", Reason::ApprovalMissing),
        ("legal", 5, "x", Reason::ApprovalMissing),
        ("legal-u2", 1, "x", Reason::OutsideUnit),
    ] {
        let refusal = cluster.assert_refused(who, begin_standing_view(4, of, reason), expected);
        assert_eq!(cluster.last_record().items, [item_id(of)], "{refusal:?}");
    }
    cluster.assert_refused("legal", begin_standing_view(4, 1, &"x".repeat(5000)), Reason::FieldMissing);
}

fn begin_preview_command(number: u8, items: &[u8]) -> Command {
    BeginPreview { session: session_id(number), items: items.iter().copied().map(item_id).collect() }.into()
}

#[test]
fn a_preview_is_given_exactly_where_a_view_needs_no_request() {
    for who in ["recorder", "unit-head", "legal", "legal-u2", "head", "archivist", "inspector", "ops"] {
        let (mut cluster, ..) = cluster_with_granted_requests();
        for of in [1, 3, 5, 9] {
            let [previewed, viewed] = [begin_preview_command(of, &[of]), begin_standing_view(10 + of, of, "x")]
                .map(|command| cluster.apply_as(who, command).map(drop).map_err(|refusal| refusal.reason));
            assert_eq!(previewed, viewed, "{who}, item {of}");
        }
    }
}

#[test]
fn an_approver_gets_the_previews_of_a_request_only_while_it_waits() {
    let mut cluster = Cluster::with_own_items();
    cluster.assert_refused("head", begin_preview_command(1, &[1]), Reason::ApprovalMissing);
    let request = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[1], WHY));
    cluster.assert_refused("archivist", begin_preview_command(1, &[1]), Reason::ApprovalMissing);

    cluster.apply_ok("head", begin_preview_command(1, &[1, 2]));
    let record = cluster.last_record();
    assert_eq!((record.act, &record.items), (Act::SessionRead, &vec![item_id(1)]));
    assert_eq!(record.facts[&Fact::Basis], "approving".into());
    assert_eq!([1, 2].map(|of| check_read_access(&cluster, "head", 1, of)), [Ok(()), Err(Reason::OutsideGrant)]);
    let viewed = strongroom_custody::request::viewed::last_viewed_at(&cluster.rows, item_id(1), &parse_id("head"));
    assert_eq!(viewed.expect("reads"), None, "a picture is no viewing");

    cluster.approve("head", request);
    assert_eq!(check_read_access(&cluster, "head", 1, 1), Err(Reason::GrantEnded));
    cluster.assert_refused("head", begin_preview_command(2, &[1]), Reason::ApprovalMissing);

    let kind = Some(RestrictionKind::PersonalInformation);
    cluster.apply_ok("legal", RestrictItem { item: item_id(2), kind, reason: "asked for".to_owned() }.into());
    cluster.submit_request("legal", submit_command(RequestAct::Copy, &[2], WHY));
    cluster.assert_refused("head", begin_preview_command(2, &[2]), Reason::Restricted);
}

#[test]
fn the_previews_of_a_list_are_one_record_and_each_ends_with_a_restriction() {
    let mut cluster = Cluster::with_own_items();
    cluster.apply_ok("legal", begin_preview_command(1, &[2, 1, 3, 9, 1]));
    let record = cluster.last_record();
    assert_eq!((record.act, &record.items), (Act::SessionRead, &vec![item_id(1), item_id(2)]));
    assert_eq!([1, 3].map(|of| check_read_access(&cluster, "legal", 1, of)), [Ok(()), Err(Reason::OutsideGrant)]);

    let kind = Some(RestrictionKind::PersonalInformation);
    cluster.apply_ok("legal", RestrictItem { item: item_id(1), kind, reason: "asked for".to_owned() }.into());
    assert_eq!([1, 2].map(|of| check_read_access(&cluster, "legal", 1, of)), [Err(Reason::Restricted), Ok(())]);
    assert_eq!(
        [1, 2, 9].map(|of| preview::is_item_unavailable(&cluster.rows, item_id(of)).expect("reads")),
        [true, false, true]
    );
    cluster.assert_refused("legal", begin_preview_command(2, &[1]), Reason::Restricted);
    for items in [&[][..], &[2; 201]] {
        cluster.assert_refused("legal", begin_preview_command(2, items), Reason::InvalidArgument);
    }
    cluster.pass_time_and_tick(2 * HOUR);
    assert_eq!(check_read_access(&cluster, "legal", 1, 2), Err(Reason::GrantEnded));
}

fn open_package(number: u8, plan: &[u8]) -> Command {
    OpenPackage { session: session_id(number), plan: plan.to_vec().into() }.into()
}

fn record_package(digest: u8, items: &[u8], (number, count): (u32, u32)) -> Command {
    let bag = Bag {
        digest: Sha256Digest::new([digest; 32]),
        items: items.iter().copied().map(item_id).collect(),
        number,
        count,
    };
    RecordPackage { session: session_id(1), bag }.into()
}

#[test]
fn a_plan_is_erased_with_the_first_of_its_items_and_no_other_is() {
    let (mut cluster, both, _) = cluster_with_granted_requests();
    let second = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[2], WHY));
    cluster.approve("head", second);
    for (number, request) in [(1, both), (2, second)] {
        cluster.apply_ok("archivist", copy_out(number, request));
        cluster.apply_ok("archivist", open_package(number, "张三的店铺".as_bytes()));
    }
    let has_names = |cluster: &Cluster| {
        [both, second].map(|id| !package::stored_plan(&cluster.rows, id).expect("a row").plan.is_empty())
    };
    // The stored clusters have the same two plans.
    for mut cluster in [cluster, Cluster::stored("rules-4/plans")] {
        cluster.pass_months(40);
        cluster.pass_time_and_tick(0);
        cluster.apply_ok("archivist", crate::disposals::propose_disposal_command(&[1]));
        cluster.pass_time_and_tick(7 * crate::fixture::DAY);
        for who in ["legal", "head"] {
            cluster.apply_ok(who, crate::disposals::approve_disposal_command());
        }
        assert_eq!(has_names(&cluster), [true, true]);
        cluster.apply_ok("custodian", crate::disposals::execute_disposal_command());
        assert_eq!(has_names(&cluster), [false, true]);
        cluster.pass_time_and_tick(0);
        assert_eq!(has_names(&cluster), [false, true]);
    }
    let mut cluster = Cluster::stored("rules-4/plan-of-disposed-item");
    assert_eq!(has_names(&cluster), [true, true]);
    cluster.pass_time_and_tick(0);
    assert_eq!(has_names(&cluster), [false, true]);
}

#[test]
fn a_package_is_recorded_once_by_its_executor_with_what_was_granted() {
    let (mut cluster, copy, to_view) = cluster_with_granted_requests();
    cluster.apply_ok("archivist", copy_out(1, copy));
    cluster.apply_ok("archivist", view(2, to_view, 1));
    cluster.assert_refused("archivist", open_package(2, b"first"), Reason::OutsideGrant);
    cluster.assert_refused("legal", open_package(1, b"first"), Reason::OutsideGrant);
    cluster.assert_refused("archivist", record_package(7, &[1, 2], (1, 1)), Reason::NotFound);
    let opened = cluster.apply_ok("archivist", open_package(1, b"first"));
    assert_eq!(cluster.apply_ok("archivist", open_package(1, b"second")), opened);
    assert_eq!(package::stored_plan(&cluster.rows, copy).expect("a plan").plan.as_slice(), b"first");
    for (items, place, reason) in [
        (&[1, 3][..], (1, 1), Reason::OutsideGrant),
        (&[1, 1], (1, 2), Reason::OutsideGrant),
        (&[1], (1, 1), Reason::InvalidArgument),
        (&[1, 2], (1, 2), Reason::InvalidArgument),
        (&[1], (3, 2), Reason::InvalidArgument),
        (&[], (1, 2), Reason::InvalidArgument),
    ] {
        cluster.assert_refused("archivist", record_package(7, items, place), reason);
    }
    let recorded = cluster.apply_ok("archivist", record_package(7, &[1], (1, 2)));
    assert!(package::includes_history_record(cluster.last_record(), copy));
    assert!(!package::includes_history_record(cluster.last_record(), to_view));
    cluster.assert_refused("archivist", record_package(7, &[2], (1, 2)), Reason::InvalidArgument);
    cluster.apply_ok("archivist", finish(1));
    assert_eq!(cluster.apply_ok("archivist", record_package(7, &[1], (1, 2))), recorded);
    cluster.assert_refused("archivist", record_package(8, &[2], (2, 2)), Reason::GrantEnded);

    let receive = |digest, signed| {
        ReceivePackage {
            digest: Sha256Digest::new([digest; 32]), signer: "周某".to_owned(), signed, handed_over: None
        }
        .into()
    };
    cluster.assert_refused("archivist", receive(8, ReceiptSignature::OnPaper(item_id(3))), Reason::NotFound);
    cluster.assert_refused("archivist", receive(7, ReceiptSignature::OnPaper(item_id(2))), Reason::InvalidArgument);
    cluster.assert_refused(
        "archivist",
        receive(7, ReceiptSignature::ByKey([3; 32], vec![4; 64].into())),
        Reason::InvalidArgument,
    );
    let received = cluster.apply_ok("archivist", receive(7, ReceiptSignature::OnPaper(item_id(3))));
    assert_eq!(cluster.apply_ok("legal", receive(7, ReceiptSignature::OnPaper(item_id(3)))), received);
}

/// R-000-25b: 「对接收单位、接收人、移送事由、移送时间等情况进行登记」.
#[test]
fn a_receipt_says_when_its_package_was_handed_over_and_a_further_one_corrects_that() {
    let (mut cluster, copy, _) = cluster_with_granted_requests();
    for command in [copy_out(1, copy), open_package(1, b"plan"), record_package(7, &[1, 2], (1, 1))] {
        cluster.apply_ok("archivist", command);
    }
    cluster.pass_time_and_tick(DAY);
    let receive = |day: &str| {
        let (digest, signed) = (Sha256Digest::new([7; 32]), ReceiptSignature::OnPaper(item_id(3)));
        ReceivePackage { digest, signer: "周某".to_owned(), signed, handed_over: Some(parse_id(day)) }.into()
    };
    for impossible in ["2026-02-28T23:59:59+08:00", "2026-03-03T00:00:00+08:00"] {
        cluster.assert_refused("archivist", receive(impossible), Reason::InvalidArgument);
    }
    for day in ["2026-03-01T00:00:00+08:00", "2026-03-02T08:00:00+08:00", "2026-03-01T00:00:00+08:00"] {
        let filed = cluster.apply_ok("archivist", receive(day));
        assert_eq!(cluster.last_record().fact_as_time(Fact::At), Some(parse_id(day)));
        assert_eq!(package::stored_plan(&cluster.rows, copy).expect("a plan").handed_over, Some(parse_id(day)));
        assert_eq!(cluster.apply_ok("archivist", receive(day)), filed);
    }
}

/// R-000-25b again. Xiamen's text asks for no such time.
#[test]
fn a_transfer_is_its_makers_task_until_every_disc_is_signed_for() {
    let tasks = |cluster: &Cluster, who| {
        let entries =
            inboxes::inbox_of(cluster, who).entries.into_iter().filter(|entry| entry.kind == Kind::FileReceipt);
        entries.map(|entry| entry.text).collect::<Vec<_>>()
    };
    let mut cluster = chains::five_agency_cluster();
    for number in [8, 9] {
        cluster.apply_ok("station", Command::SealOriginal(small_original_seal(number, "Q1")));
    }
    let form = [
        ("reason", "移送"),
        ("recipient_kind", "court"),
        ("letter_no", "法函3号"),
        ("agent_id", "110"),
        ("receiving_org", "法院"),
        ("receiver", "周某"),
    ];
    let request = cluster.submit_request("legal", submit_command(RequestAct::Transfer, &[chains::QIDONG, 8], &form));
    cluster.approve("head", request);
    // The first disc is made twice.
    let discs = [(5, chains::QIDONG, 1), (6, chains::QIDONG, 1), (7, 8, 2)];
    let packages = discs.map(|(digest, of, number)| record_package(digest, &[of], (number, 2)));
    for command in [copy_out(1, request), open_package(1, b"plan")].into_iter().chain(packages) {
        cluster.apply_ok("keeper Q1", command);
    }
    assert_eq!(tasks(&cluster, "legal"), [""; 0]);
    // Each disc needs a receipt. The register's field stays empty until one of them has the time.
    let time = Some(cluster.wall);
    for receipts in [&[(6, None), (6, time), (7, None)][..], &[(6, None), (7, None), (7, time)][..]] {
        let mut cluster = cluster.clone();
        for &(digest, handed_over) in receipts {
            assert_eq!(tasks(&cluster, "keeper Q1"), ["法院"]);
            let (digest, signed) = (Sha256Digest::new([digest; 32]), ReceiptSignature::OnPaper(item_id(9)));
            cluster.apply_ok(
                "keeper Q1",
                ReceivePackage { digest, signer: "周某".to_owned(), signed, handed_over }.into(),
            );
        }
        assert_eq!(tasks(&cluster, "keeper Q1"), [""; 0]);
    }

    let (mut cluster, copy, _) = cluster_with_granted_requests();
    for command in [copy_out(1, copy), open_package(1, b"plan"), record_package(7, &[1, 2], (1, 1))] {
        cluster.apply_ok("archivist", command);
    }
    assert_eq!(tasks(&cluster, "archivist"), [""; 0]);
}

#[test]
fn the_plan_and_the_proofs_of_a_package_end_with_the_grant() {
    let (mut cluster, copy, _) = cluster_with_granted_requests();
    cluster.apply_ok("archivist", copy_out(1, copy));
    cluster.apply_ok("archivist", finish(1));
    assert!(package::authorize_and_read_plan_request(&cluster.rows, &parse_id("archivist"), session_id(1)).is_ok());
    let revoke = RevokePrincipal { principal: parse_id("legal"), reason: "left".to_owned() };
    cluster.apply_ok("security", Command::RevokePrincipal(revoke));
    assert!(package::authorize_and_read_plan_request(&cluster.rows, &parse_id("archivist"), session_id(1)).is_err());
}
