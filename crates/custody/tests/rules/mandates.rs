//! Mandates: deputies who are appointed to preside, and rights that were lent.

use strongroom_custody::{
    Answer, Command, Fact,
    organisation::register::{AddUnit, RegisterPrincipal, RevokePrincipal},
    request::{
        ApproveRequest, RejectRequest,
        mandate::{ConfirmMandate, GiveMandate, MANDATES, MandateKind, MandateScope, RevokeMandate},
    },
};
use strongroom_profile::{act::Act, acts::RequestAct};
use strongroom_types::{Reason, RecordSeq, RequestId, Role, limits};

use crate::{
    chains::{JUDICIAL, QIDONG, five_agency_cluster, five_agency_cluster_with_people, view_command},
    fixture::{Cluster, DAY, key_hash_of, parse_id, submit_command, unit_id},
};

const INTERNAL: [(&str, &str); 4] =
    [("reason", "工作"), ("purpose", "internal_department"), ("viewer_dept", "监察室"), ("viewer", "王五")];

pub(crate) fn appointment(holder: &str, cluster: &Cluster) -> GiveMandate {
    GiveMandate {
        kind: MandateKind::Appointment,
        holder: parse_id(holder),
        role: Role::Head,
        scope: MandateScope::default(),
        from: None,
        until: cluster.wall.plus_ms(30 * DAY),
        document: "任字〔2026〕7号".to_owned(),
    }
}

fn delegation(holder: &str, cluster: &Cluster) -> GiveMandate {
    GiveMandate {
        kind: MandateKind::Delegation,
        scope: MandateScope { acts: vec![RequestAct::View], ..MandateScope::default() },
        document: String::new(),
        ..appointment(holder, cluster)
    }
}

#[track_caller]
fn give_mandate_as(cluster: &mut Cluster, by: &str, give: GiveMandate) -> RecordSeq {
    match cluster.apply_ok(by, Command::GiveMandate(give)) {
        Answer::Recorded(seq) => seq,
        other => panic!("{other:?}"),
    }
}

pub(crate) fn confirm(holder: &str, mandate: RecordSeq) -> Command {
    Command::ConfirmMandate(ConfirmMandate { holder: parse_id(holder), mandate })
}

fn revoke(holder: &str, mandate: RecordSeq) -> Command {
    Command::RevokeMandate(RevokeMandate { holder: parse_id(holder), mandate, reason: "回任".to_owned() })
}

fn approve(request: RequestId) -> Command {
    Command::ApproveRequest(ApproveRequest { request })
}

fn submit_judicial_request(cluster: &mut Cluster) -> RequestId {
    cluster.submit_request("legal", submit_command(RequestAct::View, &[QIDONG], &JUDICIAL))
}

fn submit_internal_request(cluster: &mut Cluster) -> RequestId {
    cluster.submit_request("recorder", submit_command(RequestAct::View, &[QIDONG], &INTERNAL))
}

fn principal_registration(name: &str, roles: &[Role], unit: Option<&str>) -> RegisterPrincipal {
    RegisterPrincipal {
        principal: parse_id(name),
        key: key_hash_of(name),
        roles: roles.to_vec(),
        unit: unit.map(parse_id),
    }
}

#[test]
fn a_deputy_who_is_appointed_counts_as_the_head_once_a_second_person_has_seen_the_document_r_000_25a() {
    let mut cluster = five_agency_cluster();
    let deputy = appointment("approver", &cluster);
    let mandate = give_mandate_as(&mut cluster, "security", deputy);
    assert_eq!(cluster.last_record().fact_as_text(Fact::Document), Some("任字〔2026〕7号"));
    let request = submit_judicial_request(&mut cluster);
    let refusal = cluster.assert_refused("approver", approve(request), Reason::RoleNotAllowed);
    assert!(refusal.message.render_english().contains("unconfirmed") && refusal.rule == "R-000-25a", "{refusal:?}");
    cluster.assert_refused("security", confirm("approver", mandate), Reason::RoleNotAllowed);
    cluster.apply_ok("legal-2", confirm("approver", mandate));
    cluster.assert_refused("head", confirm("approver", mandate), Reason::WrongState);
    let row = cluster.approve("approver", request);
    let [approval] = row.approvals.as_slice() else { panic!("{row:?}") };
    let under = approval.mandate.as_ref().expect("a mandate");
    assert_eq!((approval.role, under.mandate, under.kind), (Role::Head, mandate, MandateKind::Appointment));
    let record = cluster.last_record();
    assert_eq!((record.act, record.fact_as_number(Fact::Mandate)), (Act::RequestApprove, Some(mandate.0)));
    assert_eq!(record.fact_as_text(Fact::Basis), Some("appointment by security"));
    cluster.apply_ok("keeper Q1", view_command(1, request, QIDONG));
}

#[test]
fn a_new_mandate_revives_no_grant_whose_appointment_a_revoked_person_confirmed() {
    let mut cluster = five_agency_cluster();
    let deputy = appointment("approver", &cluster);
    let mandate = give_mandate_as(&mut cluster, "security", deputy.clone());
    cluster.apply_ok("legal-2", confirm("approver", mandate));
    let request = submit_judicial_request(&mut cluster);
    cluster.approve("approver", request);
    cluster
        .apply_ok("security", RevokePrincipal { principal: parse_id("legal-2"), reason: "密钥被盗".to_owned() }.into());
    cluster.assert_refused("keeper Q1", view_command(1, request, QIDONG), Reason::GrantEnded);
    give_mandate_as(&mut cluster, "security", deputy);
    cluster.assert_refused("keeper Q1", view_command(1, request, QIDONG), Reason::GrantEnded);
}

#[test]
fn a_lent_right_counts_where_the_text_says_so_and_nowhere_else_r_000_26_r_000_25a_r_004_18() {
    let mut cluster = five_agency_cluster();
    let lent = delegation("unit-head", &cluster);
    let mandate = give_mandate_as(&mut cluster, "head", lent);
    let request = submit_internal_request(&mut cluster);
    let row = cluster.approve("unit-head", request);
    let under = row.approvals[0].mandate.as_ref().expect("a mandate");
    assert_eq!((row.approvals[0].role, under.mandate, &under.given_by), (Role::Head, mandate, &parse_id("head")));
    let request = submit_judicial_request(&mut cluster);
    for command in [approve(request), Command::RejectRequest(RejectRequest { request, reason: "x".to_owned() })] {
        let refusal = cluster.assert_refused("unit-head", command, Reason::RoleNotAllowed);
        assert_eq!(refusal.rule, "R-000-25a");
        assert!(
            refusal.message.render_english().contains("局主要领导批准"),
            "the refusal quotes the article: {refusal:?}"
        );
        assert!(refusal.remedy.render_english().contains("head"), "{refusal:?}");
    }
    let neiqiu = cluster.submit_request("legal", submit_command(RequestAct::View, &[crate::chains::NEIQIU], &JUDICIAL));
    assert_eq!(cluster.assert_refused("unit-head", approve(neiqiu), Reason::RoleNotAllowed).rule, "R-004-18");
    cluster.approve("head", request);
}

#[test]
fn a_mandate_counts_from_its_date_to_its_date_and_within_its_scope_r_000_26() {
    let scope = |acts: &[RequestAct], unit: Option<&str>, profile: Option<&str>| MandateScope {
        acts: acts.to_vec(),
        unit: unit.map(parse_id),
        profile: profile.map(parse_id),
    };
    let view = [RequestAct::View];
    for (name, scope, from_days, wait_days, fits) in [
        ("now", scope(&view, Some("Q1"), Some("qidong-chengguan")), 0, 0, true),
        ("not yet", scope(&view, None, None), 2, 1, false),
        ("begun", scope(&view, None, None), 2, 2, true),
        ("over", scope(&view, None, None), 0, 30, false),
        ("another unit", scope(&view, Some("Q2"), None), 0, 0, false),
    ] {
        let mut cluster = five_agency_cluster();
        let other =
            AddUnit { unit: parse_id("Q2"), full_name: "二中队".to_owned(), profile: parse_id("qidong-chengguan") };
        cluster.apply_ok("security", Command::AddUnit(other));
        let from = Some(cluster.wall.plus_ms(from_days * DAY));
        let lent = GiveMandate { scope, from, ..delegation("unit-head", &cluster) };
        give_mandate_as(&mut cluster, "head", lent);
        cluster.pass_time_and_tick(wait_days * DAY);
        let request = submit_internal_request(&mut cluster);
        if fits {
            cluster.approve("unit-head", request);
        } else {
            let refusal = cluster.assert_refused("unit-head", approve(request), Reason::RoleNotAllowed);
            assert!(
                refusal.rule == "R-000-26" && refusal.message.render_english().contains("delegation"),
                "{name}: {refusal:?}"
            );
        }
    }
}

/// R-003-6c names the leader in charge, and the head where they are away: nobody lends that right.
#[test]
fn a_right_that_the_text_lets_nobody_lend_is_refused_at_once_r_003_6c() {
    let mut cluster = five_agency_cluster();
    for scope in [(Some("X1"), None), (None, Some("xiamen-chengguan"))] {
        let scope =
            MandateScope { unit: scope.0.map(parse_id), profile: scope.1.map(parse_id), acts: vec![RequestAct::View] };
        let lent = GiveMandate { scope, role: Role::Approver, ..delegation("unit-head", &cluster) };
        let refusal = cluster.assert_refused("approver", Command::GiveMandate(lent), Reason::RoleNotAllowed);
        assert_eq!(refusal.rule, "R-003-6c");
        assert!(refusal.remedy.render_english().contains("approver or head"), "the head may sign too: {refusal:?}");
    }
}

#[test]
fn nobody_lends_what_they_do_not_hold_and_nothing_lent_is_lent_on_r_000_26() {
    let mut cluster = five_agency_cluster();
    let deputy = appointment("approver", &cluster);
    let mandate = give_mandate_as(&mut cluster, "security", deputy);
    cluster.apply_ok("legal", confirm("approver", mandate));
    let lent = delegation("unit-head", &cluster);
    // The approver is head by appointment, and may not lend that; nor may whoever was lent it.
    let refusal = cluster.assert_refused("approver", Command::GiveMandate(lent.clone()), Reason::RoleNotAllowed);
    assert!(refusal.rule == "C5" && refusal.message.render_english().contains("do not hold"), "{refusal:?}");
    give_mandate_as(&mut cluster, "head", lent.clone());
    let on = delegation("jack", &cluster);
    cluster.assert_refused("unit-head", Command::GiveMandate(on), Reason::RoleNotAllowed);
    let head_of_u1 = principal_registration("head-q1", &[Role::Head], Some("Q1"));
    cluster.apply_ok("security", Command::RegisterPrincipal(head_of_u1));
    cluster.assert_refused("head-q1", Command::GiveMandate(lent.clone()), Reason::OutsideUnit);
    let elsewhere = MandateScope { unit: Some(unit_id("X1")), ..lent.scope.clone() };
    cluster.assert_refused(
        "head-q1",
        Command::GiveMandate(GiveMandate { scope: elsewhere, ..lent }),
        Reason::OutsideUnit,
    );
}

#[test]
fn what_makes_no_mandate_is_refused() {
    let cluster = five_agency_cluster();
    let lent = || delegation("unit-head", &cluster);
    let named = || appointment("approver", &cluster);
    let year = cluster.wall.plus_ms(limits::MANDATE_MS_MAX + 1);
    let past = Some(cluster.wall.plus_ms(-1));
    let unit = |unit: &str| MandateScope { unit: Some(parse_id(unit)), ..lent().scope };
    for (by, give, reason) in [
        ("head", GiveMandate { holder: parse_id("stranger"), ..lent() }, Reason::NotFound),
        ("head", GiveMandate { holder: parse_id("head"), ..lent() }, Reason::SamePerson),
        ("head", GiveMandate { holder: parse_id("ops"), ..lent() }, Reason::InvalidArgument),
        ("head", GiveMandate { holder: parse_id("station"), ..lent() }, Reason::InvalidArgument),
        ("head", GiveMandate { holder: parse_id("recorder"), ..lent() }, Reason::InvalidArgument),
        ("head", GiveMandate { scope: MandateScope::default(), ..lent() }, Reason::InvalidArgument),
        ("head", GiveMandate { scope: unit("Z9"), ..lent() }, Reason::NotFound),
        ("head", GiveMandate { from: past, ..lent() }, Reason::InvalidArgument),
        ("head", GiveMandate { until: cluster.wall, ..lent() }, Reason::InvalidArgument),
        ("head", GiveMandate { until: year, ..lent() }, Reason::InvalidArgument),
        ("head", GiveMandate { role: Role::Legal, ..lent() }, Reason::RoleNotAllowed),
        ("legal", lent(), Reason::RoleNotAllowed),
        ("head", named(), Reason::RoleNotAllowed),
        ("security", GiveMandate { document: " ".to_owned(), ..named() }, Reason::FieldMissing),
        (
            "security",
            GiveMandate { role: Role::Approver, holder: parse_id("legal"), ..named() },
            Reason::InvalidArgument,
        ),
        ("security", GiveMandate { scope: lent().scope, ..named() }, Reason::InvalidArgument),
        ("security", GiveMandate { holder: parse_id("head"), ..named() }, Reason::InvalidArgument),
        ("security-u2", named(), Reason::OutsideUnit),
    ] {
        let mut cluster = cluster.clone();
        cluster.assert_refused(by, Command::GiveMandate(give), reason);
    }
    let mut cluster = cluster.clone();
    for _ in 0..limits::MANDATES_MAX {
        let lent = lent();
        give_mandate_as(&mut cluster, "head", lent);
    }
    cluster.assert_refused("head", Command::GiveMandate(lent()), Reason::InvalidArgument);
    cluster.pass_time_and_tick(31 * DAY);
    let anew = delegation("unit-head", &cluster);
    give_mandate_as(&mut cluster, "head", anew);
    let row = MANDATES.read(&cluster.rows, &parse_id("unit-head")).expect("reads").expect("a row");
    assert_eq!(row.mandates.len(), 1, "those that are over make room");
}

#[test]
fn a_grant_ends_with_the_key_of_whoever_lent_the_right_to_approve_it() {
    let mut cluster = five_agency_cluster();
    let lent = delegation("unit-head", &cluster);
    give_mandate_as(&mut cluster, "head", lent);
    let request = submit_internal_request(&mut cluster);
    cluster.approve("unit-head", request);
    cluster.apply_ok("security", RevokePrincipal { principal: parse_id("head"), reason: "密钥被盗".to_owned() }.into());
    let row = strongroom_custody::request::read(&cluster.rows, request).expect("reads");
    let ended = strongroom_custody::request::reading::why_unusable(&cluster.rows, &row).expect("reads");
    assert_eq!(ended.map(|refusal| refusal.reason), Some(Reason::GrantEnded));
}

#[test]
fn a_mandate_ends_when_it_is_revoked_or_its_giver_has_gone() {
    for how in ["by its giver", "by legal", "by security", "its giver has gone"] {
        let mut cluster = five_agency_cluster();
        let lent = delegation("unit-head", &cluster);
        let mandate = give_mandate_as(&mut cluster, "head", lent);
        let request = submit_internal_request(&mut cluster);
        let refusal = cluster.assert_refused("approver", revoke("unit-head", mandate), Reason::NotYourStep);
        assert!(refusal.remedy.render_english().contains("head can revoke it"), "{refusal:?}");
        cluster.assert_refused("head", revoke("unit-head", RecordSeq(1)), Reason::NotFound);
        match how {
            "by its giver" => cluster.apply_ok("head", revoke("unit-head", mandate)),
            "by legal" => cluster.apply_ok("legal", revoke("unit-head", mandate)),
            "by security" => cluster.apply_ok("security", revoke("unit-head", mandate)),
            _ => {
                let gone = RevokePrincipal { principal: parse_id("head"), reason: "left".to_owned() };
                cluster.apply_ok("security", Command::RevokePrincipal(gone))
            }
        };
        let refusal = cluster.assert_refused("unit-head", approve(request), Reason::RoleNotAllowed);
        assert!(refusal.message.render_english().contains("delegation"), "{how}: {refusal:?}");
        if how != "its giver has gone" {
            cluster.assert_refused("head", revoke("unit-head", mandate), Reason::WrongState);
        }
    }
}

#[test]
fn one_person_takes_one_step_under_a_mandate_too_g8() {
    let both = principal_registration("chief", &[Role::Head, Role::Legal], None);
    let keeper = principal_registration("chief-q1", &[Role::Head, Role::Custodian], Some("Q1"));
    let mut cluster = five_agency_cluster_with_people(vec![both, keeper]);
    // Nobody's own right decides what they ask for, whoever holds it for them.
    let lent = delegation("unit-head", &cluster);
    give_mandate_as(&mut cluster, "chief", lent);
    let asked = cluster.submit_request("chief", submit_command(RequestAct::View, &[QIDONG], &INTERNAL));
    cluster.assert_refused("unit-head", approve(asked), Reason::SamePerson);
    cluster.approve("head", asked);
    // Nor does whoever lent it carry out what was decided by it.
    let scope = MandateScope { unit: Some(unit_id("Q1")), ..delegation("jack", &cluster).scope };
    let lent = GiveMandate { scope, ..delegation("jack", &cluster) };
    give_mandate_as(&mut cluster, "chief-q1", lent);
    let request = submit_internal_request(&mut cluster);
    cluster.approve("jack", request);
    cluster.assert_refused("chief-q1", view_command(1, request, QIDONG), Reason::SamePerson);
    cluster.apply_ok("keeper Q1", view_command(1, request, QIDONG));
}

#[test]
fn whoever_enters_an_appointment_does_not_confirm_it() {
    let legal_approver = principal_registration("deputy", &[Role::Approver, Role::Legal], None);
    let mut cluster = five_agency_cluster_with_people(vec![legal_approver]);
    cluster.add_person_with_legacy_roles("clerk", &[Role::Security, Role::Legal]);
    let named = appointment("deputy", &cluster);
    let mandate = give_mandate_as(&mut cluster, "clerk", named);
    cluster.assert_refused("clerk", confirm("deputy", mandate), Reason::SamePerson);
    cluster.assert_refused("deputy", confirm("deputy", mandate), Reason::SamePerson);
    cluster.assert_refused("head", confirm("deputy", RecordSeq(1)), Reason::NotFound);
    cluster.apply_ok("head", confirm("deputy", mandate));
}
