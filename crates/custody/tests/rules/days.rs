//! A day with nine films under each of the five regulations. What is expected comes from each regulation's own text.

use std::collections::BTreeSet;

use strongroom_custody::{
    Command,
    command::{AnswerOffer, OfferDevice, OpenActivity},
    field::{activity::row::Moment, device::row::Way},
    organisation::register::{AddDevice, AddUnit, RegisterPrincipal},
    request::{self, RequestStatus, act_rule_of_request},
};
use strongroom_profile::{Profile, acts::RequestAct, inbox::Kind};
use strongroom_types::{Reason, RequestId, Role, UnixMillis};

use crate::{
    activities::{self, set_moment_command},
    chains::{JUDICIAL, view_command},
    fixture::{
        Cluster, DAY, HOUR, MINUTE, START, create_cluster_command, key_hash_of, parse_id, small_original_seal,
        submit_command,
    },
    inboxes,
    samples::activity_opening,
};

const FILMS: [u8; 9] = [1, 2, 3, 4, 5, 6, 7, 8, 9];
/// The visit lasts from 10:30 to 11:15 in Beijing.
const BEGAN: UnixMillis = UnixMillis(START.0 + HOUR);
const ENDED: UnixMillis = UnixMillis(BEGAN.0 + 45 * MINUTE);
const MIDNIGHT: UnixMillis = UnixMillis(START.0 + 14 * HOUR + 30 * MINUTE);
const A_DAY_LATER: UnixMillis = UnixMillis(ENDED.0 + DAY);

/// What one regulation asks for.
pub(crate) struct Text {
    profile: &'static str,
    /// None where the text names no end.
    months_kept: Option<i64>,
    /// The earliest and the latest deadline for the footage that the text allows.
    brought_in_by: [UnixMillis; 2],
    labelled_by: Option<UnixMillis>,
    /// Each task of the next morning with whose it is, if the camera stayed with its officer and one more film has no labels.
    tasks: &'static [(&'static str, Kind)],
    /// None where the text names nobody who approves.
    viewing: Option<Viewing>,
}

struct Viewing {
    form: &'static [(&'static str, &'static str)],
    requester: &'static str,
    approvers: &'static [&'static str],
    executor: &'static str,
}

const FOR_A_COURT: Viewing = Viewing { form: &JUDICIAL, requester: "legal", approvers: &["head"], executor: "keeper" };

/// The officer labels. The custodians of the unit and of the agency keep the footage, and so hear of a film that is in no visit.
const LABELLING: &[(&str, Kind)] = &[
    ("recorder", Kind::LabelActivity),
    ("recorder", Kind::LabelItems),
    ("keeper", Kind::LabelItems),
    ("custodian", Kind::LabelItems),
];

/// 第十九条 当天, 第二十条 摄录内容, 第二十一条 6个月, 第二十五条 局主要领导.
const QIDONG: Text = Text {
    profile: include_str!("../../../../profiles/qidong-chengguan.toml"),
    months_kept: Some(6),
    brought_in_by: [MIDNIGHT; 2],
    labelled_by: None,
    tasks: LABELLING,
    viewing: Some(FOR_A_COURT),
};

/// 第十六条 每个工作日结束时收回 and 24小时, 第十八条 局主要负责人.
pub(crate) const NEIQIU: Text = Text {
    profile: include_str!("../../../../profiles/neiqiu-weijian.toml"),
    months_kept: None,
    brought_in_by: [A_DAY_LATER; 2],
    labelled_by: None,
    tasks: &[("keeper", Kind::CollectDevice), ("custodian", Kind::CollectDevice)],
    viewing: Some(FOR_A_COURT),
};

const TEXTS: [Text; 5] = [
    QIDONG,
    // 第十四条 24小时 and 二年; 第十五条 names no approver.
    Text {
        profile: include_str!("../../../../profiles/renfang.toml"),
        months_kept: Some(24),
        brought_in_by: [A_DAY_LATER; 2],
        labelled_by: None,
        tasks: &[],
        viewing: None,
    },
    // 第十三条 当天, 第十四条 1年, 第十六条 法制科、主管领导.
    Text {
        profile: include_str!("../../../../profiles/shier-shi-zhujian.toml"),
        months_kept: Some(12),
        brought_in_by: [MIDNIGHT; 2],
        labelled_by: None,
        tasks: &[],
        viewing: Some(Viewing {
            form: &[("reason", "研判"), ("purpose", "case_study"), ("viewer", "李四")],
            requester: "recorder",
            approvers: &["legal", "approver"],
            executor: "keeper",
        }),
    },
    // 五: 每天工作或每项执法活动结束后24小时, 48小时 for 检查内容, and 一年; 六（三） 主管领导 and 档案管理员.
    Text {
        profile: include_str!("../../../../profiles/xiamen-chengguan.toml"),
        months_kept: Some(12),
        brought_in_by: [A_DAY_LATER, UnixMillis(MIDNIGHT.0 + DAY)],
        labelled_by: Some(UnixMillis(ENDED.0 + 2 * DAY)),
        tasks: LABELLING,
        viewing: Some(Viewing {
            form: &[("reason", "案件"), ("applicant_unit", "U1 中队")],
            requester: "legal",
            approvers: &["approver"],
            executor: "archivist",
        }),
    },
    NEIQIU,
];

/// An officer takes the camera, and brings nine films of one visit in at 11:30.
pub(crate) fn cluster_after_day_of_filming(text: &Text) -> Cluster {
    let (mut create, profile) = (create_cluster_command(), Profile::from_toml(text.profile).expect("a profile"));
    create.profiles.push(text.profile.to_owned());
    create.units.push(AddUnit { unit: parse_id("U5"), full_name: "U5 中队".to_owned(), profile: profile.name });
    create.devices = vec![AddDevice { unit: parse_id("U5"), ..create.devices[0].clone() }];
    let (roles, unit) = (vec![Role::Custodian], Some(parse_id("U5")));
    create.principals.push(RegisterPrincipal {
        principal: parse_id("keeper"),
        key: key_hash_of("keeper"),
        roles,
        unit,
    });
    let mut cluster = Cluster::from(create);

    let (accessories, content, to) = (String::new(), String::new(), Some(parse_id("recorder")));
    let offer = OfferDevice { device: parse_id("D1"), way: Way::Issue, to, accessories, content, un_ingested: None };
    cluster.apply_ok("keeper", offer.into());
    cluster.apply_ok("recorder", AnswerOffer { device: parse_id("D1"), declined: None }.into());
    cluster.pass_time_and_tick(2 * HOUR);

    let kind = profile.activities.map_or_else(|| "现场检查".to_owned(), |stated| stated.kinds[0].code.clone());
    let open =
        OpenActivity { kind, started_at: BEGAN, document: None, angles: Vec::new(), ..activity_opening("A-7", "U5") };
    cluster.apply_ok("recorder", Command::OpenActivity(Box::new(open)));
    cluster.apply_ok("recorder", set_moment_command(Moment::ActivityEnded, ENDED, ""));
    for number in FILMS {
        let mut seal = small_original_seal(number, "U5");
        let end = BEGAN.plus_ms(i64::from(number) * 5 * MINUTE);
        (seal.open.description.recorded_start, seal.open.description.recorded_end) = (end.plus_ms(-5 * MINUTE), end);
        cluster.apply_ok("station", seal.into());
    }
    cluster
}

fn submit_and_approve_view(cluster: &mut Cluster, viewing: &Viewing) -> RequestId {
    let request = cluster.submit_request(viewing.requester, submit_command(RequestAct::View, &FILMS, viewing.form));
    for approver in viewing.approvers {
        cluster.assert_refused(viewing.executor, view_command(99, request, 1), Reason::ApprovalMissing);
        cluster.approve(approver, request);
    }
    request
}

fn status(cluster: &Cluster, request: RequestId) -> RequestStatus {
    let row = request::read(&cluster.rows, request).expect("reads");
    request::status_at(&row, &act_rule_of_request(&cluster.rows, &row).expect("reads"), cluster.wall)
}

#[test]
fn the_deadlines_and_the_retention_of_a_day_are_those_of_its_own_regulation() {
    for (index, text) in TEXTS.iter().enumerate() {
        let mut cluster = cluster_after_day_of_filming(text);
        let report = activities::report(&cluster);
        let ([earliest, latest], due) = (text.brought_in_by, report.ingest_due.expect("each text has one").earliest);
        assert!((earliest..=latest).contains(&due), "text {index}: {due}");
        assert_eq!(report.label_due.map(|due| due.earliest), text.labelled_by, "text {index}");

        cluster.pass_time_and_tick(text.months_kept.unwrap_or(120) * 30 * DAY);
        assert!(cluster.refusal_to_dispose(1).is_some(), "text {index}");
        cluster.pass_time_and_tick(30 * DAY);
        assert_eq!(cluster.refusal_to_dispose(1).is_none(), text.months_kept.is_some(), "text {index}");
    }
}

#[test]
fn the_tasks_of_a_day_are_those_that_its_own_regulation_asks_for() {
    for (index, text) in TEXTS.iter().enumerate() {
        let mut cluster = cluster_after_day_of_filming(text);
        let mut alone = small_original_seal(10, "U5");
        (alone.open.description.activity, alone.open.description.labels) = (None, Default::default());
        cluster.apply_ok("station", alone.into());
        cluster.pass_time_and_tick(DAY);
        let people = Role::ALL.into_iter().map(Role::name).chain(["keeper"]);
        let tasks_of =
            |name| inboxes::inbox_of(&cluster, name).entries.into_iter().map(move |it| (name, it.kind.name()));
        let tasks: BTreeSet<_> = people.flat_map(tasks_of).collect();
        assert_eq!(tasks, text.tasks.iter().map(|(name, kind)| (*name, kind.name())).collect(), "text {index}");
    }
}

#[test]
fn an_approved_viewing_covers_all_its_films_under_each_regulation() {
    for text in &TEXTS {
        let mut cluster = cluster_after_day_of_filming(text);
        let Some(viewing) = &text.viewing else {
            cluster.assert_refused(
                "legal",
                submit_command(RequestAct::View, &FILMS, &JUDICIAL).into(),
                Reason::ActUnspecified,
            );
            continue;
        };
        let request = submit_and_approve_view(&mut cluster, viewing);
        for number in FILMS {
            cluster.apply_ok(viewing.executor, view_command(number, request, number));
        }
        assert_eq!(status(&cluster, request), RequestStatus::Approved);
    }
}

#[test]
fn no_film_of_a_viewing_is_shown_more_often_than_the_profile_allows() {
    let mut cluster = cluster_after_day_of_filming(&QIDONG);
    let (request, mut sessions) = (submit_and_approve_view(&mut cluster, &FOR_A_COURT), 1..);
    for number in FILMS {
        assert_eq!(status(&cluster, request), RequestStatus::Approved);
        for session in sessions.by_ref().take(3) {
            cluster.apply_ok("keeper", view_command(session, request, number));
        }
        cluster.assert_refused("keeper", view_command(99, request, number), Reason::GrantEnded);
    }
    assert_eq!(status(&cluster, request), RequestStatus::Spent);
}

/// In Qidong, a viewing of all films for a court was granted, and used for the first three.
#[test]
fn an_upgrade_does_not_revive_a_viewing_that_was_spent() {
    let mut cluster = Cluster::stored("rules-6/spent-viewing");
    cluster.assert_refused("keeper", view_command(4, RequestId(1), 4), Reason::GrantEnded);
}
