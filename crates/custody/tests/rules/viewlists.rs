//! Standing views by what ties an item to a person: one's own activity, one's own case, and lists that were handed over.

use strongroom_custody::{
    Answer, Command, Fact,
    field::activity::row::{AttachItem, CorrectActivity, CorrectedField, Officer, OpenActivity},
    keeping::case::{ArchiveCase, BindCase, CaseFileTerm, OpenCase},
    organisation::register::{AddUnit, RegisterPrincipal},
    request::viewlist::{CloseList, GiveList},
};
use strongroom_profile::act::Act;
use strongroom_types::{Reason, RecordSeq, Role};

use crate::{
    chains::{
        NEIQIU, QIDONG, RENFANG, SHIER, XIAMEN, five_agency_cluster, five_agency_cluster_with_people,
        standing_view_command,
    },
    fixture::{Cluster, DAY, START, create_cluster_command, item_id, key_hash_of, parse_id, small_original_seal},
    samples::activity_opening,
};

fn sample_activity_opening(officer: &str) -> OpenActivity {
    let officers = vec![Officer { name: officer.to_owned(), certificate: "ZF001".to_owned() }];
    // The fixture's items come from the station under this number.
    OpenActivity { officers, kind: "site_inspection".to_owned(), ..activity_opening("A-7", "Q1") }
}

fn open_activity_command(activity: OpenActivity) -> Command {
    Command::OpenActivity(Box::new(activity))
}

fn give(viewer: &str, items: &[u8], until_days: i64) -> Command {
    Command::GiveList(GiveList {
        viewer: parse_id(viewer),
        items: items.iter().map(|number| item_id(*number)).collect(),
        document: "厦城案〔2026〕7号".to_owned(),
        until: START.plus_ms(until_days * DAY),
    })
}

fn recorded_seq(answer: Answer) -> RecordSeq {
    match answer {
        Answer::Recorded(seq) => seq,
        other => panic!("{other:?}"),
    }
}

fn close(viewer: &str, list: RecordSeq) -> Command {
    Command::CloseList(CloseList { viewer: parse_id(viewer), list, result: "完整、规范".to_owned() })
}

/// An empty cluster of the five agencies: item 6 comes when the test says so.
fn seal(cluster: &mut Cluster) {
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(6, "Q1")));
}

#[test]
fn a_recorder_views_what_they_recorded_in_their_own_activity_r_000_20_r_003_5a_r_004_16() {
    // Another person says whose activity it is, or the recorder said so before the footage was there.
    for (opened_by, officer, before, sees) in [
        ("unit-head", "recorder", false, true),
        ("unit-head", "李四", true, false),
        ("recorder", "李四", true, true),
        ("recorder", "recorder", false, false),
    ] {
        let mut cluster = five_agency_cluster();
        if !before {
            seal(&mut cluster);
        }
        cluster.apply_ok(opened_by, open_activity_command(sample_activity_opening(officer)));
        if before {
            seal(&mut cluster);
        }
        if sees {
            cluster.apply_ok("recorder", standing_view_command(1, 6));
            let record = cluster.last_record();
            assert_eq!((record.act, record.rule.as_str()), (Act::ViewBegin, "R-000-20"));
            assert_eq!(record.fact_as_text(Fact::Basis), Some("activity A-7"));
        } else {
            let refusal = cluster.assert_refused("recorder", standing_view_command(1, 6), Reason::ApprovalMissing);
            assert_eq!(refusal.rule, "R-000-20", "{opened_by}, {officer}: {refusal:?}");
        }
    }
}

#[test]
fn nobody_makes_footage_their_own_afterwards() {
    // Officers corrected by the recorder, and an item that was taken out of the activity.
    let mut cluster = five_agency_cluster();
    cluster.apply_ok("unit-head", open_activity_command(sample_activity_opening("李四")));
    seal(&mut cluster);
    let officers = vec![Officer { name: "recorder".to_owned(), certificate: "ZF001".to_owned() }];
    let correct = |activity: &str| {
        Command::CorrectActivity(CorrectActivity {
            activity: parse_id(activity),
            to: CorrectedField::Officers(officers.clone()),
            reason: "漏写".to_owned(),
        })
    };
    cluster.apply_ok("recorder", correct("A-7"));
    cluster.assert_refused("recorder", standing_view_command(1, 6), Reason::ApprovalMissing);
    let mut cluster = five_agency_cluster();
    cluster.apply_ok("recorder", open_activity_command(sample_activity_opening("李四")));
    seal(&mut cluster);
    let detach = AttachItem {
        activity: parse_id("A-7"),
        item: item_id(6),
        phase: None,
        angle: None,
        detach: Some("不属于".to_owned()),
    };
    cluster.apply_ok("unit-head", Command::AttachItem(detach));
    cluster.assert_refused("recorder", standing_view_command(1, 6), Reason::ApprovalMissing);
}

#[test]
fn a_case_handler_views_what_others_bound_to_their_open_case() {
    let text = include_str!("strict.toml").replace("name = \"strict\"", "name = \"handled\"");
    let text = format!("{text}\n[[standing-view]]\nroles = [\"recorder\"]\nover = \"own-case\"\nrule = \"C5\"\n");
    let mut create = create_cluster_command();
    create.profiles.push(text);
    create.units.push(AddUnit { unit: parse_id("G1"), full_name: "G1".to_owned(), profile: parse_id("handled") });
    let mut cluster = Cluster::from(create);
    for number in [6, 7] {
        cluster.apply_ok("station", Command::SealOriginal(small_original_seal(number, "G1")));
    }
    let case = OpenCase { case: parse_id("C-1"), unit: parse_id("G1"), title: "占道经营".to_owned() };
    cluster.apply_ok("recorder", Command::OpenCase(case));
    let bind = |number: u8| Command::BindCase(BindCase { case: parse_id("C-1"), items: vec![item_id(number)] });
    cluster.apply_ok("recorder", bind(6));
    cluster.assert_refused("recorder", standing_view_command(1, 6), Reason::ApprovalMissing);
    cluster.apply_ok("unit-head", bind(7));
    cluster.apply_ok("recorder", standing_view_command(1, 7));
    assert_eq!(cluster.last_record().fact_as_text(Fact::Basis), Some("case C-1"));
    let archive = ArchiveCase { case: parse_id("C-1"), date: START, term: Some(CaseFileTerm::Months(120)) };
    cluster.apply_ok("legal", Command::ArchiveCase(archive));
    cluster.assert_refused("recorder", standing_view_command(2, 7), Reason::ApprovalMissing);
}

#[test]
fn the_reviewer_views_the_list_of_a_case_that_was_handed_over_r_003_5d() {
    let mut cluster = five_agency_cluster();
    cluster.assert_refused("legal", standing_view_command(1, XIAMEN), Reason::ApprovalMissing);
    let list = recorded_seq(cluster.apply_ok("unit-head", give("legal", &[XIAMEN], 30)));
    assert_eq!((cluster.last_record().act, cluster.last_record().rule.as_str()), (Act::ListGive, "R-003-5d"));
    cluster.apply_ok("legal", standing_view_command(1, XIAMEN));
    let basis = cluster.last_record().fact_as_text(Fact::Basis).expect("a basis").to_owned();
    assert!(basis.contains("厦城案〔2026〕7号") && basis.contains(&list.to_string()), "{basis}");
    cluster.assert_refused("legal-2", standing_view_command(2, XIAMEN), Reason::ApprovalMissing);
    cluster.assert_refused("archivist", close("legal", list), Reason::RoleNotAllowed);
    let refusal = cluster.assert_refused("recorder", close("legal", list), Reason::NotYourStep);
    assert!(refusal.remedy.render_english().contains("either of them"), "{refusal:?}");
    cluster.apply_ok("legal", close("legal", list));
    assert_eq!(cluster.last_record().fact_as_text(Fact::Outcome), Some("完整、规范"));
    cluster.assert_refused("legal", close("legal", list), Reason::WrongState);
    cluster.assert_refused("legal", standing_view_command(3, XIAMEN), Reason::ApprovalMissing);
}

#[test]
fn a_list_ends_with_its_time() {
    let mut cluster = five_agency_cluster();
    cluster.apply_ok("unit-head", give("legal", &[XIAMEN], 3));
    cluster.apply_ok("legal", standing_view_command(1, XIAMEN));
    cluster.pass_time_and_tick(3 * DAY);
    cluster.assert_refused("legal", standing_view_command(2, XIAMEN), Reason::ApprovalMissing);
}

#[test]
fn a_list_gives_only_what_the_profile_gives_and_nobody_makes_their_own() {
    let both = RegisterPrincipal {
        principal: parse_id("both"),
        key: key_hash_of("both"),
        roles: vec![Role::UnitHead, Role::Legal],
        unit: None,
    };
    let in_s1 = RegisterPrincipal {
        principal: parse_id("legal S1"),
        key: key_hash_of("legal S1"),
        roles: vec![Role::Legal],
        unit: Some(parse_id("S1")),
    };
    let cluster = five_agency_cluster_with_people(vec![both, in_s1]);
    for (who, command, reason) in [
        ("both", give("both", &[XIAMEN], 3), Reason::SamePerson),
        ("legal", give("legal-2", &[XIAMEN], 3), Reason::RoleNotAllowed),
        ("inspector", give("legal", &[XIAMEN], 3), Reason::RoleNotAllowed),
        // What a complaint names is no list: the inspector enters it.
        ("unit-head", give("inspector", &[XIAMEN], 3), Reason::RoleNotAllowed),
        // 001 and 002 give no standing view, and no list makes one.
        ("unit-head", give("legal", &[RENFANG], 3), Reason::RoleNotAllowed),
        ("unit-head", give("legal", &[SHIER], 3), Reason::RoleNotAllowed),
        ("unit-head", give("legal", &[QIDONG], 3), Reason::RoleNotAllowed),
        ("unit-head", give("legal", &[NEIQIU], 3), Reason::RoleNotAllowed),
        ("unit-head", give("recorder", &[XIAMEN], 3), Reason::RoleNotAllowed),
        ("unit-head", give("legal S1", &[XIAMEN], 3), Reason::OutsideUnit),
        ("unit-head", give("stranger", &[XIAMEN], 3), Reason::NotFound),
        ("unit-head", give("legal", &[99], 3), Reason::NotFound),
        ("unit-head", give("legal", &[], 3), Reason::InvalidArgument),
        ("unit-head", give("legal", &[XIAMEN], 0), Reason::InvalidArgument),
        ("unit-head", give("legal", &[XIAMEN], 400), Reason::InvalidArgument),
    ] {
        cluster.clone().assert_refused(who, command, reason);
    }
}

#[test]
fn each_text_gives_the_standing_views_that_it_gives_and_001_and_002_none_r_001_15_r_002_16() {
    // Who sees one item of the agency with nothing that ties it to them.
    for (of, seen_by) in
        [(QIDONG, &["unit-head"][..]), (RENFANG, &[]), (SHIER, &[]), (XIAMEN, &[]), (NEIQIU, &["unit-head", "legal"])]
    {
        for who in ["recorder", "custodian", "unit-head", "legal", "archivist", "approver", "head", "inspector"] {
            let mut cluster = five_agency_cluster();
            if seen_by.contains(&who) {
                cluster.apply_ok(who, standing_view_command(1, of));
            } else {
                cluster.assert_refused(who, standing_view_command(1, of), Reason::ApprovalMissing);
            }
        }
        let mut cluster = five_agency_cluster();
        for who in ["ops", "security", "auditor", "station"] {
            cluster.assert_refused(who, standing_view_command(1, of), Reason::RoleNotAllowed);
        }
    }
}

/// Neiqiu lets its legal office look at everything, and hands out no lists: nobody waits for the cluster to do it.
#[test]
fn r_004_22_where_nobody_is_handed_lists_the_refusal_says_what_is_done_instead() {
    let refusal =
        five_agency_cluster().assert_refused("unit-head", give("legal", &[NEIQIU], 30), Reason::RoleNotAllowed);
    assert!(refusal.remedy.render_english().contains("standing view needs no list"), "{refusal:?}");
}

#[test]
fn g8_an_item_on_an_open_list_is_not_disposed_of() {
    let mut cluster = five_agency_cluster();
    cluster.pass_time_and_tick(400 * DAY);
    let list = recorded_seq(cluster.apply_ok("unit-head", give("legal", &[XIAMEN], 430)));
    let refusal = cluster.assert_refused(
        "archivist",
        crate::disposals::propose_disposal_command(&[XIAMEN]),
        Reason::RetentionActive,
    );
    assert_eq!(refusal.rule, "G8");
    cluster.apply_ok("legal", close("legal", list));
    cluster.apply_ok("archivist", crate::disposals::propose_disposal_command(&[XIAMEN]));
}
