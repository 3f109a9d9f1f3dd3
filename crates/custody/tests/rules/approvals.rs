//! How requests end, and approvals that do not come from the approver's own hand: on paper, and by word of mouth.

use strongroom_custody::{
    Command, Fact,
    base::step::Stop,
    field::notice::{AcknowledgeNotice, NOTICES, NoticeRow},
    keeping::{Class, ClassifyItem},
    organisation::register::{AddDevice, AddUnit, RevokePrincipal},
    request::{
        self, ApproveRequest, RequestRow, RequestState, RevokeRequest, WithdrawRequest, act_rule_of_request,
        approval::{AttestPaper, ConfirmOral, EnterOral, FilePaper},
        describe_next_steps,
        session::{BeginSession, EndSession, SessionRight, authorize_read},
        status_at,
    },
};
use strongroom_profile::{act::Act, acts::RequestAct, equipment::DeviceType};
use strongroom_types::{Joint, MediaType, Message, Reason, RecordSeq, RequestId, limits};

use crate::{
    chains::{JUDICIAL, QIDONG, SHIER, five_agency_cluster, pairs_without_field, view_command},
    fixture::{
        Cluster, DAY, HOUR, create_cluster_command, item_id, key_hash_of, parse_id, session_id, small_original_seal,
        submit_command, unit_id,
    },
};

const WHY: &[(&str, &str)] = &[("reason", "case 5")];
const STRICT_VIEW: &[(&str, &str)] = &[("reason", "case 5"), ("viewer", "李四"), ("viewed-at", "now")];

fn approve_request_command(request: RequestId) -> Command {
    Command::ApproveRequest(ApproveRequest { request })
}

fn withdraw_request_command(request: RequestId) -> Command {
    Command::WithdrawRequest(WithdrawRequest { request, reason: "no longer needed".to_owned() })
}

fn revoke_request_command(request: RequestId) -> Command {
    Command::RevokeRequest(RevokeRequest { request, reason: "mistaken".to_owned() })
}

fn copy_out_command(number: u8, request: RequestId) -> Command {
    Command::BeginSession(BeginSession {
        session: session_id(number),
        under: SessionRight::CopyOut(request),
        registered: Default::default(),
    })
}

pub(crate) fn file_paper_command(request: RequestId, form: u8, approver: &str) -> Command {
    Command::FilePaper(FilePaper { request, form: item_id(form), approver: parse_id(approver) })
}

fn attest_paper_command(request: RequestId, paper: RecordSeq) -> Command {
    Command::AttestPaper(AttestPaper { request, paper })
}

fn confirm_oral_command(request: RequestId) -> Command {
    Command::ConfirmOral(ConfirmOral { request })
}

fn read_request(cluster: &Cluster, request: RequestId) -> RequestRow {
    request::read(&cluster.rows, request).expect("is there")
}

fn status_name(cluster: &Cluster, request: RequestId) -> &'static str {
    let row = read_request(cluster, request);
    status_at(&row, &act_rule_of_request(&cluster.rows, &row).expect("a rule"), cluster.wall).name()
}

fn next_steps_message(cluster: &Cluster, request: RequestId) -> Message {
    let row = read_request(cluster, request);
    Joint::Semicolon.join(describe_next_steps(
        &row,
        &act_rule_of_request(&cluster.rows, &row).expect("a rule"),
        cluster.wall,
    ))
}

fn step_act_names(row: &RequestRow) -> Vec<&'static str> {
    row.steps.iter().map(|step| step.act.name()).collect()
}

fn notices(cluster: &Cluster, of: &str) -> Vec<NoticeRow> {
    NOTICES.scan(&cluster.rows, &unit_id(of), None, 9).expect("reads").into_iter().map(|(_, row)| row).collect()
}

fn try_read_item(cluster: &Cluster, name: &str, number: u8, of: u8) -> Result<(), Reason> {
    match authorize_read(&cluster.rows, &key_hash_of(name), session_id(number), item_id(of)) {
        Ok(_) => Ok(()),
        Err(Stop::Refused(refusal)) => Err(refusal.reason),
        Err(Stop::Rows(error)) => panic!("{error}"),
    }
}

#[test]
fn a_request_that_nobody_decides_lapses_with_a_record() {
    let mut cluster = Cluster::with_items();
    let request = cluster.submit_request("recorder", submit_command(RequestAct::View, &[3], STRICT_VIEW));
    cluster.approve("legal", request);
    cluster.pass_time_and_tick(3 * DAY - 1);
    assert_eq!(status_name(&cluster, request), "pending");
    assert!(
        next_steps_message(&cluster, request).render_english().contains("recorder can withdraw it"),
        "{:?}",
        next_steps_message(&cluster, request)
    );
    cluster.pass_time_and_tick(1);
    let record = cluster.last_record();
    assert_eq!((record.act, record.fact_as_text(Fact::Request)), (Act::RequestLapse, Some("REQ-1")));
    assert_eq!(record.fact_as_text(Fact::State), Some("lapsed"));
    assert!(matches!(read_request(&cluster, request).state, RequestState::Lapsed(_)));
    for (who, command) in [
        ("approver", approve_request_command(request)),
        ("recorder", withdraw_request_command(request)),
        ("legal", revoke_request_command(request)),
    ] {
        let refusal = cluster.assert_refused(who, command, Reason::WrongState);
        assert!(
            refusal.message.render_english().contains("lapsed")
                && refusal.remedy.render_english().contains("submit another"),
            "{refusal:?}"
        );
    }
    let refusal = cluster.assert_refused("custodian", view_command(1, request, 3), Reason::GrantEnded);
    assert!(refusal.message.render_english().contains("lapsed"), "{refusal:?}");
    assert_eq!(
        step_act_names(&read_request(&cluster, request)),
        ["request.submit", "request.approve", "request.lapse"]
    );
}

#[test]
fn nobody_decides_late_even_before_the_clock_has_ticked() {
    let mut cluster = Cluster::with_items();
    let request = cluster.submit_request("recorder", submit_command(RequestAct::View, &[3], STRICT_VIEW));
    cluster.pass_time_and_tick(3 * DAY - 30 * 1000);
    cluster.wall = cluster.wall.plus_ms(30 * 1000);
    let refusal = cluster.assert_refused("legal", approve_request_command(request), Reason::WrongState);
    assert!(refusal.message.render_english().contains("lapsed"), "{refusal:?}");
    cluster.assert_refused("custodian", view_command(1, request, 3), Reason::GrantEnded);
}

#[test]
fn a_grant_that_runs_out_leaves_its_record_and_one_that_was_decided_does_not_lapse() {
    let mut cluster = Cluster::with_items();
    let request = cluster.submit_request("recorder", submit_command(RequestAct::View, &[3], STRICT_VIEW));
    cluster.pass_time_and_tick(2 * DAY);
    cluster.approve("legal", request);
    cluster.approve("approver", request);
    let before = cluster.records.len();
    cluster.pass_time_and_tick(DAY);
    let acts: Vec<_> = cluster.records[before..].iter().map(|record| record.act).collect();
    let passed = [Act::ClockAdvance, Act::LedgerDigest];
    assert_eq!(
        (status_name(&cluster, request), acts.as_slice()),
        ("approved", &passed[..]),
        "only the clock was moved"
    );
    cluster.pass_time_and_tick(2 * DAY);
    assert_eq!(status_name(&cluster, request), "expired");
    let record = cluster.last_record();
    assert_eq!((record.act, record.fact_as_text(Fact::State)), (Act::RequestLapse, Some("expired")));
}

#[test]
fn whoever_asked_withdraws_while_it_waits_and_nobody_else_does() {
    let mut cluster = Cluster::with_items();
    let request = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[1], WHY));
    let refusal = cluster.assert_refused("legal-2", withdraw_request_command(request), Reason::NotYourStep);
    assert!(refusal.remedy.render_english().contains("legal can withdraw it"), "{refusal:?}");
    let blank = Command::WithdrawRequest(WithdrawRequest { request, reason: " ".to_owned() });
    cluster.assert_refused("legal", blank, Reason::FieldMissing);
    let row = cluster.apply_expecting_request("legal", withdraw_request_command(request));
    assert_eq!(row.state, RequestState::Withdrawn(parse_id("legal"), "no longer needed".to_owned()));
    assert_eq!(cluster.last_record().fact_as_text(Fact::State), Some("withdrawn"));
    cluster.assert_refused("head", approve_request_command(request), Reason::WrongState);
    cluster.assert_refused("legal", withdraw_request_command(request), Reason::WrongState);
    cluster.assert_refused("archivist", copy_out_command(1, request), Reason::GrantEnded);
    let granted = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[1], WHY));
    cluster.approve("head", granted);
    let refusal = cluster.assert_refused("legal", withdraw_request_command(granted), Reason::WrongState);
    assert!(refusal.remedy.render_english().contains("can revoke it"), "{refusal:?}");
}

#[test]
fn a_grant_that_is_taken_back_ends_what_is_read_under_it_at_once() {
    for who in ["head", "legal-2"] {
        let mut cluster = Cluster::with_items();
        let request = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[1, 2], WHY));
        cluster.approve("head", request);
        cluster.apply_ok("archivist", copy_out_command(1, request));
        assert_eq!(try_read_item(&cluster, "archivist", 1, 1), Ok(()));
        let refusal = cluster.assert_refused("approver", revoke_request_command(request), Reason::NotYourStep);
        assert!(refusal.remedy.render_english().contains("whoever approved, or legal, can revoke it"), "{refusal:?}");
        cluster.assert_refused("legal-u2", revoke_request_command(request), Reason::OutsideUnit);
        let row = cluster.apply_expecting_request(who, revoke_request_command(request));
        assert_eq!(row.state, RequestState::Revoked(parse_id(who), "mistaken".to_owned()));
        assert_eq!(try_read_item(&cluster, "archivist", 1, 1), Err(Reason::GrantEnded));
        cluster.assert_refused("archivist", copy_out_command(2, request), Reason::GrantEnded);
        cluster.assert_refused(who, revoke_request_command(request), Reason::WrongState);
        let end = EndSession { session: session_id(1), complete: false };
        cluster.apply_ok("archivist", Command::EndSession(end));
        assert_eq!(step_act_names(&row), ["request.submit", "request.approve", "copy-out.begin", "request.revoke"]);
    }
}

#[test]
fn an_approval_is_taken_back_before_the_chain_is_complete_by_whoever_gave_it() {
    let mut cluster = Cluster::with_items();
    let request = cluster.submit_request("recorder", submit_command(RequestAct::View, &[3], STRICT_VIEW));
    cluster.approve("legal", request);
    // Legal ends grants; of what is pending each takes back their own.
    cluster.assert_refused("legal-2", revoke_request_command(request), Reason::NotYourStep);
    cluster.apply_expecting_request("legal", revoke_request_command(request));
    cluster.assert_refused("approver", approve_request_command(request), Reason::WrongState);
}

#[test]
fn a_grant_that_is_spent_can_still_be_taken_back_from_whoever_reads() {
    let mut cluster = Cluster::with_items();
    let request = cluster.submit_request("recorder", submit_command(RequestAct::View, &[3], STRICT_VIEW));
    cluster.approve("legal", request);
    cluster.approve("approver", request);
    cluster.apply_ok("custodian", view_command(1, request, 3));
    cluster.apply_ok("archivist", view_command(2, request, 3));
    assert_eq!(status_name(&cluster, request), "spent");
    cluster.apply_expecting_request("approver", revoke_request_command(request));
    assert_eq!(try_read_item(&cluster, "custodian", 1, 3), Err(Reason::GrantEnded));
}

/// A judicial view in Qidong, asked by legal, and a signed form as item 8 of the same unit.
pub(crate) fn cluster_with_signed_form() -> (Cluster, RequestId) {
    let mut cluster = five_agency_cluster();
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(8, "Q1")));
    let request = cluster.submit_request("legal", submit_command(RequestAct::View, &[QIDONG], &JUDICIAL));
    (cluster, request)
}

#[test]
fn a_signed_form_that_a_second_person_attests_is_the_approval_of_whoever_signed_it_r_000_25a() {
    let (mut cluster, request) = cluster_with_signed_form();
    let row = cluster.apply_expecting_request("legal-2", file_paper_command(request, 8, "head"));
    let paper = row.paper.as_ref().expect("it waits").seq;
    assert_eq!(cluster.last_record().items, [item_id(QIDONG), item_id(8)]);
    assert_eq!(status_name(&cluster, request), "pending");
    assert!(
        next_steps_message(&cluster, request).render_english().contains("attestation of paper"),
        "{:?}",
        next_steps_message(&cluster, request)
    );
    cluster.assert_refused("keeper Q1", view_command(1, request, QIDONG), Reason::ApprovalMissing);
    let row = cluster.apply_expecting_request("archivist", attest_paper_command(request, paper));
    let [approval] = row.approvals.as_slice() else { panic!("{row:?}") };
    let given = approval.paper.as_ref().expect("on paper");
    assert_eq!((&approval.approver, given.form), (&parse_id("head"), item_id(8)));
    assert_eq!((&given.filed_by, &given.attested_by), (&parse_id("legal-2"), &parse_id("archivist")));
    assert_eq!((status_name(&cluster, request), row.paper), ("approved", None));
    let record = cluster.last_record();
    assert_eq!((record.act, record.fact_as_text(Fact::Principal)), (Act::PaperAttest, Some("head")));
    assert!(record.items.contains(&item_id(8)));
    // The head is told, and answers for having seen it; nobody else does.
    let [notice] = &notices(&cluster, "Q1")[..] else { panic!("one notice") };
    assert_eq!((notice.finding.as_str(), notice.request), ("PAPER_APPROVAL", Some(request)));
    let seen = AcknowledgeNotice { unit: unit_id("Q1"), notice: notice.seq, opinion: "属实".to_owned() };
    cluster.assert_refused("unit-head", Command::AcknowledgeNotice(seen.clone()), Reason::RoleNotAllowed);
    cluster.apply_ok("head", Command::AcknowledgeNotice(seen));
    cluster.apply_ok("keeper Q1", view_command(1, request, QIDONG));
    // Whoever is named takes it back if it is not theirs.
    cluster.apply_expecting_request("head", revoke_request_command(request));
    assert_eq!(try_read_item(&cluster, "keeper Q1", 1, QIDONG), Err(Reason::GrantEnded));
}

#[test]
fn whoever_asks_signs_and_carries_out_are_three_people_and_one_of_them_checks_the_form_g8() {
    let (mut cluster, request) = cluster_with_signed_form();
    cluster.assert_refused("legal-2", file_paper_command(request, 8, "legal"), Reason::SamePerson);
    // Whoever asked brings the signed form along.
    let paper =
        cluster.apply_expecting_request("legal", file_paper_command(request, 8, "head")).paper.expect("it waits").seq;
    for who in ["legal", "head"] {
        cluster.assert_refused(who, attest_paper_command(request, paper), Reason::SamePerson);
    }
    cluster.assert_refused("recorder", attest_paper_command(request, paper), Reason::RoleNotAllowed);
    cluster.assert_refused("keeper X1", attest_paper_command(request, paper), Reason::OutsideUnit);
    cluster.apply_expecting_request("keeper Q1", attest_paper_command(request, paper));
    cluster.apply_ok("keeper Q1", view_command(1, request, QIDONG));
}

#[test]
fn a_form_comes_in_at_a_desk_and_footage_does_not() {
    let (mut cluster, request) = cluster_with_signed_form();
    let mut scan = small_original_seal(12, "Q1");
    cluster.assert_refused("legal", Command::SealOriginal(scan.clone()), Reason::RoleNotAllowed);
    scan.open.description.device = parse_id("desk");
    // A film without a device is no paper.
    cluster.assert_refused("keeper Q1", Command::SealOriginal(scan.clone()), Reason::InvalidArgument);
    scan.open.description.media_type = Some(MediaType::Document);
    cluster.assert_refused("approver", Command::SealOriginal(scan.clone()), Reason::RoleNotAllowed);
    cluster.assert_refused("keeper X1", Command::SealOriginal(scan.clone()), Reason::OutsideUnit);
    cluster.apply_ok("keeper Q1", Command::SealOriginal(scan));
    assert!(!cluster.item_row(12).quarantined && cluster.item_row(12).findings.is_empty(), "no device is missing");
    cluster.apply_expecting_request("keeper Q1", file_paper_command(request, 12, "head"));
    let device = AddDevice {
        device: parse_id("desk"),
        unit: unit_id("Q1"),
        device_type: DeviceType::Bwc,
        brand_model: "x".to_owned(),
        asset: None,
    };
    cluster.assert_refused("custodian", Command::AddDevice(device), Reason::InvalidArgument);
}

#[test]
fn a_form_is_an_item_of_its_own_and_speaks_for_one_request() {
    let (mut cluster, request) = cluster_with_signed_form();
    cluster.assert_refused("legal-2", file_paper_command(request, QIDONG, "head"), Reason::InvalidArgument);
    cluster.assert_refused("legal-2", file_paper_command(request, 77, "head"), Reason::NotFound);
    cluster.assert_refused("legal-2", file_paper_command(request, 8, "stranger"), Reason::NotFound);
    cluster.assert_refused("legal-2", file_paper_command(request, 8, "approver"), Reason::RoleNotAllowed);
    cluster.assert_refused("recorder", file_paper_command(request, 8, "head"), Reason::RoleNotAllowed);
    let first =
        cluster.apply_expecting_request("legal-2", file_paper_command(request, 8, "head")).paper.expect("it waits").seq;
    // Filed again, because the wrong page was scanned: nobody attests to the other unseen.
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(9, "Q1")));
    let second =
        cluster.apply_expecting_request("legal-2", file_paper_command(request, 9, "head")).paper.expect("it waits").seq;
    let refusal = cluster.assert_refused("archivist", attest_paper_command(request, first), Reason::WrongState);
    assert!(refusal.remedy.render_english().contains("request show"), "{refusal:?}");
    cluster.apply_expecting_request("archivist", attest_paper_command(request, second));
    let other = cluster.submit_request("legal", submit_command(RequestAct::View, &[QIDONG], &JUDICIAL));
    let refusal = cluster.assert_refused("legal-2", file_paper_command(other, 9, "head"), Reason::AlreadyExists);
    assert!(refusal.message.render_english().contains(&request.to_string()), "{refusal:?}");
    cluster.apply_expecting_request("legal-2", file_paper_command(other, 8, "head"));
}

#[test]
fn paper_and_word_of_mouth_count_only_where_the_profile_allows_them() {
    let mut cluster = Cluster::with_items();
    let request = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[1], WHY));
    let refusal = cluster.assert_refused("legal-2", file_paper_command(request, 2, "head"), Reason::ApprovalMissing);
    assert!(refusal.rule == "R-003-6c" && refusal.article.contains("调用单"), "it quotes the article: {refusal:?}");
    assert!(refusal.remedy.render_english().contains("approver or head in person"), "{refusal:?}");
    // None of the five texts lets anybody approve by word of mouth.
    let (mut cluster, request) = cluster_with_signed_form();
    let refusal = cluster.assert_refused(
        "legal-2",
        enter_oral_command(&cluster.clone(), request, "head", "archivist"),
        Reason::ApprovalMissing,
    );
    assert_eq!(refusal.rule, "R-000-25a");
}

#[test]
fn a_form_counts_for_one_of_two_approvals_and_the_other_is_another_persons_r_002_16() {
    let mut cluster = five_agency_cluster();
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(8, "S1")));
    let form = [("reason", "监督"), ("purpose", "supervision"), ("viewer", "李四")];
    let request = cluster.submit_request("inspector", submit_command(RequestAct::View, &[SHIER], &form));
    let paper = cluster
        .apply_expecting_request("legal-2", file_paper_command(request, 8, "approver"))
        .paper
        .expect("it waits")
        .seq;
    cluster.apply_expecting_request("archivist", attest_paper_command(request, paper));
    assert_eq!(status_name(&cluster, request), "pending");
    // Who filed or attested has taken their step.
    cluster.assert_refused("legal-2", approve_request_command(request), Reason::SamePerson);
    cluster.approve("legal", request);
    cluster.apply_ok("keeper S1", view_command(1, request, SHIER));
}

/// `strict` with oral approvals of views, as unit G1 with item 7.
fn cluster_with_oral_approvals() -> (Cluster, RequestId) {
    let text = include_str!("strict.toml").replace("name = \"strict\"", "name = \"urgent\"");
    let text = text.replacen("uses = 2\n", "uses = 2\nurgent-oral = true\n", 1);
    let mut create = create_cluster_command();
    create.profiles.push(text);
    create.units.push(AddUnit { unit: parse_id("G1"), full_name: "G1".to_owned(), profile: parse_id("urgent") });
    let mut cluster = Cluster::from(create);
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(7, "G1")));
    let request = cluster.submit_request("recorder", submit_command(RequestAct::View, &[7], STRICT_VIEW));
    cluster.approve("legal", request);
    (cluster, request)
}

fn enter_oral_command(cluster: &Cluster, request: RequestId, approver: &str, witness: &str) -> Command {
    Command::EnterOral(EnterOral {
        request,
        approver: parse_id(approver),
        witness: parse_id(witness),
        said_at: cluster.wall,
        reason: "现场等候".to_owned(),
    })
}

#[test]
fn what_was_said_counts_for_a_day_and_then_waits_for_its_confirmation() {
    let (mut cluster, request) = cluster_with_oral_approvals();
    let row = cluster
        .apply_expecting_request("legal-2", enter_oral_command(&cluster.clone(), request, "approver", "unit-head"));
    let oral = row.approvals[1].oral.clone().expect("said");
    assert_eq!((oral.confirm_by, status_name(&cluster, request)), (cluster.wall.plus_ms(DAY), "approved"));
    assert!(
        next_steps_message(&cluster, request).render_english().contains("confirmation by approver"),
        "{:?}",
        next_steps_message(&cluster, request)
    );
    assert_eq!(cluster.last_record().fact_as_text(Fact::Witness), Some("unit-head"));
    assert_eq!(notices(&cluster, "G1")[0].finding, "ORAL_APPROVAL", "the head is told");
    cluster.apply_ok("custodian", view_command(1, request, 7));
    cluster.pass_time_and_tick(DAY);
    let record = cluster.last_record();
    assert_eq!((record.act, record.fact_as_text(Fact::Finding)), (Act::OralOverdue, Some("ORAL_UNCONFIRMED")));
    assert_eq!(notices(&cluster, "G1")[0].finding, "ORAL_UNCONFIRMED");
    let refusal = cluster.assert_refused("archivist", view_command(2, request, 7), Reason::ApprovalMissing);
    assert!(refusal.remedy.render_english().contains("confirm-oral"), "{refusal:?}");
    for (who, reason) in [
        ("legal", Reason::RoleNotAllowed),
        ("approver-2", Reason::RoleNotAllowed),
        ("recorder", Reason::RoleNotAllowed),
    ] {
        cluster.assert_refused(who, confirm_oral_command(request), reason);
    }
    cluster.apply_expecting_request("approver", confirm_oral_command(request));
    assert_eq!(cluster.last_record().fact_as_text(Fact::Finding), Some("ORAL_CONFIRMED_LATE"));
    cluster.assert_refused("approver", confirm_oral_command(request), Reason::WrongState);
    cluster.apply_ok("archivist", view_command(2, request, 7));
}

#[test]
fn a_grant_ends_with_the_key_of_whoever_attested_or_entered_its_approval() {
    let dismiss = |cluster: &mut Cluster, name: &str| {
        cluster
            .apply_ok("security", RevokePrincipal { principal: parse_id(name), reason: "密钥被盗".to_owned() }.into());
    };
    let (mut cluster, request) = cluster_with_signed_form();
    let paper =
        cluster.apply_expecting_request("legal-2", file_paper_command(request, 8, "head")).paper.expect("it waits").seq;
    cluster.apply_expecting_request("archivist", attest_paper_command(request, paper));
    dismiss(&mut cluster, "archivist");
    cluster.assert_refused("keeper Q1", view_command(1, request, QIDONG), Reason::GrantEnded);

    let (mut cluster, request) = cluster_with_oral_approvals();
    cluster.apply_expecting_request("legal-2", enter_oral_command(&cluster.clone(), request, "approver", "unit-head"));
    dismiss(&mut cluster, "legal-2");
    cluster.assert_refused("custodian", view_command(1, request, 7), Reason::GrantEnded);

    let (mut cluster, request) = cluster_with_oral_approvals();
    cluster.apply_expecting_request("legal-2", enter_oral_command(&cluster.clone(), request, "approver", "unit-head"));
    cluster.apply_expecting_request("approver", confirm_oral_command(request));
    dismiss(&mut cluster, "legal-2");
    cluster.apply_ok("custodian", view_command(1, request, 7));
}

#[test]
fn what_was_said_is_confirmed_in_time_by_whoever_said_it_or_the_head() {
    for who in ["approver", "head"] {
        let (mut cluster, request) = cluster_with_oral_approvals();
        cluster
            .apply_expecting_request("legal-2", enter_oral_command(&cluster.clone(), request, "approver", "unit-head"));
        cluster.pass_time_and_tick(DAY - 1);
        cluster.apply_expecting_request(who, confirm_oral_command(request));
        assert_eq!(cluster.last_record().fact_as_text(Fact::Finding), None);
        let before = cluster.records.len();
        cluster.pass_time_and_tick(1);
        assert_eq!(cluster.records.len(), before, "nothing is overdue");
        cluster.apply_ok("custodian", view_command(1, request, 7));
    }
}

#[test]
fn an_oral_approval_whose_entry_is_disowned_opens_nothing() {
    let (mut cluster, request) = cluster_with_oral_approvals();
    let disown = crate::passkeys::disown_decision_command(cluster.records.len());
    cluster.apply_ok("legal-2", enter_oral_command(&cluster, request, "approver", "unit-head"));
    cluster.apply_ok("legal-2", disown);
    cluster.assert_refused("custodian", view_command(1, request, 7), Reason::GrantEnded);
}

#[test]
fn nobody_speaks_for_two_in_what_was_said() {
    let (cluster, request) = cluster_with_oral_approvals();
    let now = cluster.wall;
    let at = |said_at, command| match command {
        Command::EnterOral(enter) => Command::EnterOral(EnterOral { said_at, ..enter }),
        other => other,
    };
    let said = |approver, witness| enter_oral_command(&cluster, request, approver, witness);
    for (who, command, reason) in [
        ("legal", said("approver", "unit-head"), Reason::SamePerson),
        ("legal-2", said("approver", "recorder"), Reason::SamePerson),
        ("legal-2", said("approver", "approver"), Reason::SamePerson),
        ("legal-2", said("approver", "legal-2"), Reason::SamePerson),
        ("legal-2", said("approver", "legal"), Reason::SamePerson),
        ("legal-2", said("approver", "stranger"), Reason::NotFound),
        ("legal-2", said("unit-head", "archivist"), Reason::RoleNotAllowed),
        ("approver-2", said("approver", "archivist"), Reason::RoleNotAllowed),
        ("legal-2", at(now.plus_ms(1), said("approver", "archivist")), Reason::InvalidArgument),
        ("legal-2", at(now.plus_ms(-HOUR), said("approver", "archivist")), Reason::InvalidArgument),
    ] {
        cluster.clone().assert_refused(who, command, reason);
    }
    let mut cluster = cluster.clone();
    cluster.pass_time_and_tick(limits::ORAL_CONFIRM_MS);
    cluster.assert_refused("legal-2", at(now, said("approver", "archivist")), Reason::InvalidArgument);
    let (mut cluster, request) = cluster_with_oral_approvals();
    cluster.apply_expecting_request("legal-2", enter_oral_command(&cluster.clone(), request, "approver", "archivist"));
    let refusal = cluster.assert_refused("archivist", view_command(1, request, 7), Reason::SamePerson);
    assert!(refusal.message.render_english().contains("executor"), "{refusal:?}");
}

#[test]
fn what_leaves_the_agency_says_to_whom_by_which_letter_and_by_whose_hand_g8_r_000_25b_r_000_24() {
    let common = [
        ("reason", "移送"),
        ("recipient_kind", "court"),
        ("letter_no", "法函7号"),
        ("agent_id", "证1"),
        ("receiving_org", "人民法院"),
        ("receiver", "李四"),
    ];
    for (act, kind) in [(RequestAct::Transfer, "court"), (RequestAct::Provide, "party")] {
        let form = common.map(|(name, text)| (name, if name == "recipient_kind" { kind } else { text }));
        for name in ["recipient_kind", "letter_no", "agent_id"] {
            let pairs = pairs_without_field(&form, name);
            let mut cluster = five_agency_cluster();
            let asked = Command::SubmitRequest(submit_command(act, &[QIDONG], &pairs));
            let refusal = cluster.assert_refused("legal", asked, Reason::FieldMissing);
            assert!(refusal.remedy.render_english().contains(name), "{refusal:?}");
        }
        // The register's own fields are asked for before the first byte.
        for name in ["receiving_org", "receiver"] {
            let mut cluster = five_agency_cluster();
            let request =
                cluster.submit_request("legal", submit_command(act, &[QIDONG], &pairs_without_field(&form, name)));
            cluster.approve("head", request);
            let refusal = cluster.assert_refused("keeper Q1", copy_out_command(1, request), Reason::FieldMissing);
            assert!(refusal.message.render_english().contains(name), "{refusal:?}");
        }
        let mut cluster = five_agency_cluster();
        let request = cluster.submit_request("legal", submit_command(act, &[QIDONG], &form));
        cluster.approve("head", request);
        cluster.apply_ok("keeper Q1", copy_out_command(1, request));
    }
}

#[test]
fn a_profile_that_does_not_ask_to_whom_footage_goes_is_asked_by_g8_all_the_same() {
    let act = |name: &str| {
        format!(
            "\n[acts.{name}]\nrequesters = [\"legal\"]\napprovers = \"head\"\nexecutors = [\"archivist\"]\n\
             valid-days = 1\nuses = 1\nrule = \"R-002-18\"\n"
        )
    };
    let text = include_str!("strict.toml").replace("name = \"strict\"", "name = \"silent\"");
    let mut create = create_cluster_command();
    create.profiles.push(format!("{text}{}{}", act("transfer"), act("provide")));
    create.units.push(AddUnit { unit: parse_id("G1"), full_name: "G1".to_owned(), profile: parse_id("silent") });
    let mut cluster = Cluster::from(create);
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(7, "G1")));
    let form = [("reason", "移送"), ("recipient_kind", "court"), ("letter_no", "法函7号"), ("agent_id", "证1")];
    for act in [RequestAct::Transfer, RequestAct::Provide] {
        for name in ["recipient_kind", "letter_no", "agent_id"] {
            let asked = Command::SubmitRequest(submit_command(act, &[7], &pairs_without_field(&form, name)));
            let refusal = cluster.assert_refused("legal", asked, Reason::FieldMissing);
            assert!(refusal.rule == "G8" && refusal.remedy.render_english().contains(name), "{refusal:?}");
        }
        let nobody = form.map(|(name, text)| (name, if name == "recipient_kind" { "friend" } else { text }));
        let refusal = cluster.assert_refused(
            "legal",
            Command::SubmitRequest(submit_command(act, &[7], &nobody)),
            Reason::FieldMissing,
        );
        assert!(refusal.rule == "G8" && refusal.remedy.render_english().contains("court"), "{refusal:?}");
        cluster.submit_request("legal", submit_command(act, &[7], &form));
    }
}

#[test]
fn a_class_forbids_publishing_and_asks_for_the_head_besides_g11_r_004_17_r_004_19_r_000_24() {
    let classify = |of: u8, class| {
        Command::ClassifyItem(ClassifyItem { item: item_id(of), class, basis: "配方".to_owned(), lifts: false })
    };
    let publish = |of: u8| {
        let form = [
            ("reason", "宣传"),
            ("recipient_kind", "society"),
            ("content", "x"),
            ("channel", "网站"),
            ("clearance", "无"),
        ];
        Command::SubmitRequest(submit_command(RequestAct::Publish, &[of], &form))
    };
    for (of, class, rule, forbidden) in [
        (QIDONG, Class::StateSecret, "R-000-24", true),
        (QIDONG, Class::TradeSecret, "R-000-24", false),
        (crate::chains::NEIQIU, Class::StateSecret, "R-004-19", true),
        (crate::chains::NEIQIU, Class::TradeSecret, "R-004-19", true),
    ] {
        let mut cluster = five_agency_cluster();
        cluster.apply_ok("legal", classify(of, class));
        if forbidden {
            let refusal = cluster.assert_refused("legal", publish(of), Reason::Restricted);
            assert_eq!(refusal.rule, rule, "{refusal:?}");
        } else {
            cluster.assert_refused("legal", publish(of), Reason::OutsideGrant);
        }
    }
    // A class that is set when everything is approved asks for what is missing all the same.
    let text = include_str!("strict.toml").replace("name = \"strict\"", "name = \"lifted\"");
    let text = format!(
        "{text}\n[[confidentiality]]\ncode = \"trade_secret\"\nwords = \"商业秘密\"\napprovers = \"head\"\nrule = \"R-002-19\"\n"
    );
    let mut create = create_cluster_command();
    create.profiles.push(text);
    create.units.push(AddUnit { unit: parse_id("G1"), full_name: "G1".to_owned(), profile: parse_id("lifted") });
    let mut cluster = Cluster::from(create);
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(7, "G1")));
    let late = cluster.submit_request("recorder", submit_command(RequestAct::View, &[7], STRICT_VIEW));
    cluster.approve("legal", late);
    cluster.approve("approver", late);
    cluster.apply_ok("legal", classify(7, Class::TradeSecret));
    let refusal = cluster.assert_refused("custodian", view_command(1, late, 7), Reason::ApprovalMissing);
    assert!(refusal.remedy.render_english().contains("approval by head"), "{refusal:?}");
    let request = cluster.submit_request("recorder", submit_command(RequestAct::View, &[7], STRICT_VIEW));
    for who in ["legal", "approver"] {
        cluster.approve(who, request);
        assert_eq!(status_name(&cluster, request), "pending");
    }
    cluster.approve("head", request);
    cluster.apply_ok("custodian", view_command(1, request, 7));
}

/// R-004-17, G8: whoever asks is told at once, and not after the head has signed.
#[test]
fn r_004_17_originals_are_published_by_nobody_and_that_is_said_when_it_is_asked() {
    let mut cluster = Cluster::with_items();
    let ask = Command::SubmitRequest(submit_command(RequestAct::Publish, &[3], WHY));
    let refusal = cluster.assert_refused("legal", ask, Reason::OutsideGrant);
    assert!(refusal.rule == "G8" && refusal.message.render_english().contains("only a masked copy"), "{refusal:?}");
    assert!(refusal.remedy.render_english().contains("--act copy"), "{refusal:?}");
}

#[test]
fn an_attester_reads_only_a_paper_that_was_brought_for_the_request() {
    for (sender, is_read) in [("legal-2", true), ("archivist", false)] {
        let (mut cluster, mut scan) = (five_agency_cluster(), small_original_seal(8, "Q1"));
        let about = &mut scan.open.description;
        (about.device, about.activity, about.media_type) =
            (parse_id("desk"), None, Some(strongroom_types::MediaType::Document));
        cluster.apply_ok(sender, scan.into());
        cluster.pass_time_and_tick(DAY);
        let request = cluster.submit_request("legal", submit_command(RequestAct::View, &[QIDONG], &JUDICIAL));
        cluster.apply_ok("legal-2", file_paper_command(request, 8, "head"));
        assert_eq!(cluster.apply_as("keeper Q1", view_command(1, request, 8)).is_ok(), is_read, "{sender}");
    }
}
