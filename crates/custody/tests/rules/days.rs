//! A day with nine films under each of the five regulations. What is expected comes from each regulation's own text.

use std::collections::BTreeSet;

use strongroom_custody::{
    Command,
    base::rules::VERSION,
    command::{AnswerOffer, OfferDevice, OpenActivity},
    field::{activity::row::Moment, device::row::Way},
    organisation::register::{AddDevice, AddUnit, RegisterPrincipal},
    request::{self, RequestStatus, rule_of_row},
};
use strongroom_profile::{Profile, acts::RequestAct, inbox::Kind};
use strongroom_types::{Reason, RequestId, Role, UnixMillis};

use crate::{
    activities::{self, set},
    chains::{JUDICIAL, view},
    fixture::{Cluster, DAY, HOUR, MINUTE, START, created, id, key, small, submit},
    inboxes,
    samples::opening,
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
    /// The tasks on the next morning, if the camera stayed with its officer and one more film has no labels.
    tasks: &'static [Kind],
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

/// 第十九条 当天, 第二十条 摄录内容, 第二十一条 6个月, 第二十五条 局主要领导.
const QIDONG: Text = Text {
    profile: include_str!("../../../../profiles/qidong-chengguan.toml"),
    months_kept: Some(6),
    brought_in_by: [MIDNIGHT; 2],
    labelled_by: None,
    tasks: &[Kind::LabelActivity, Kind::LabelItems],
    viewing: Some(FOR_A_COURT),
};

/// 第十六条 每个工作日结束时收回 and 24小时, 第十八条 局主要负责人.
pub(crate) const NEIQIU: Text = Text {
    profile: include_str!("../../../../profiles/neiqiu-weijian.toml"),
    months_kept: None,
    brought_in_by: [A_DAY_LATER; 2],
    labelled_by: None,
    tasks: &[Kind::CollectDevice],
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
        tasks: &[Kind::LabelActivity, Kind::LabelItems],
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
pub(crate) fn day_under(text: &Text) -> Cluster {
    let (mut create, profile) = (created(), Profile::from_toml(text.profile).expect("a profile"));
    create.profiles.push(text.profile.to_owned());
    create.units.push(AddUnit { unit: id("U5"), full_name: "U5 中队".to_owned(), profile: profile.name });
    create.devices = vec![AddDevice { unit: id("U5"), ..create.devices[0].clone() }];
    let (roles, unit) = (vec![Role::Custodian], Some(id("U5")));
    create.principals.push(RegisterPrincipal { principal: id("keeper"), key: key("keeper"), roles, unit });
    let mut cluster = Cluster::from(create);

    let (accessories, content, to) = (String::new(), String::new(), Some(id("recorder")));
    let offer = OfferDevice { device: id("D1"), way: Way::Issue, to, accessories, content, un_ingested: None };
    cluster.done("keeper", offer.into());
    cluster.done("recorder", AnswerOffer { device: id("D1"), declined: None }.into());
    cluster.pass(2 * HOUR);

    let kind = profile.activities.map_or_else(|| "现场检查".to_owned(), |stated| stated.kinds[0].code.clone());
    let open = OpenActivity { kind, started_at: BEGAN, document: None, angles: Vec::new(), ..opening("A-7", "U5") };
    cluster.done("recorder", Command::OpenActivity(Box::new(open)));
    cluster.done("recorder", set(Moment::ActivityEnded, ENDED, ""));
    for number in FILMS {
        let mut seal = small(number, "U5");
        let end = BEGAN.plus_ms(i64::from(number) * 5 * MINUTE);
        (seal.open.description.recorded_start, seal.open.description.recorded_end) = (end.plus_ms(-5 * MINUTE), end);
        cluster.done("station", seal.into());
    }
    cluster
}

fn approved(cluster: &mut Cluster, viewing: &Viewing) -> RequestId {
    let request = cluster.request(viewing.requester, submit(RequestAct::View, &FILMS, viewing.form));
    for approver in viewing.approvers {
        cluster.refused(viewing.executor, view(99, request, 1), Reason::ApprovalMissing);
        cluster.approve(approver, request);
    }
    request
}

fn status(cluster: &Cluster, request: RequestId) -> RequestStatus {
    let row = request::read(&cluster.rows, request).expect("reads");
    request::standing(&row, &rule_of_row(&cluster.rows, &row).expect("reads"), cluster.wall)
}

#[test]
fn the_deadlines_and_the_retention_of_a_day_are_those_of_its_own_regulation() {
    for (index, text) in TEXTS.iter().enumerate() {
        let mut cluster = day_under(text);
        let report = activities::report(&cluster);
        let ([earliest, latest], due) = (text.brought_in_by, report.ingest_due.expect("each text has one").earliest);
        assert!((earliest..=latest).contains(&due), "text {index}: {due}");
        assert_eq!(report.label_due.map(|due| due.earliest), text.labelled_by, "text {index}");

        cluster.pass(text.months_kept.unwrap_or(120) * 30 * DAY);
        assert!(cluster.refusal_to_dispose(1).is_some(), "text {index}");
        cluster.pass(30 * DAY);
        assert_eq!(cluster.refusal_to_dispose(1).is_none(), text.months_kept.is_some(), "text {index}");
    }
}

#[test]
fn the_tasks_of_a_day_are_those_that_its_own_regulation_asks_for() {
    for (index, text) in TEXTS.iter().enumerate() {
        let mut cluster = day_under(text);
        let mut alone = small(10, "U5");
        (alone.open.description.activity, alone.open.description.labels) = (None, Default::default());
        cluster.done("station", alone.into());
        cluster.pass(DAY);
        let people = Role::ALL.into_iter().map(Role::name).chain(["keeper"]);
        let entries = people.flat_map(|name| inboxes::of(&cluster, name).entries);
        let tasks: BTreeSet<_> = entries.map(|entry| entry.kind.name()).collect();
        assert_eq!(tasks, text.tasks.iter().map(|kind| kind.name()).collect(), "text {index}");
    }
}

#[test]
fn an_approved_viewing_covers_all_its_films_under_each_regulation() {
    for text in &TEXTS {
        let mut cluster = day_under(text);
        let Some(viewing) = &text.viewing else {
            cluster.refused("legal", submit(RequestAct::View, &FILMS, &JUDICIAL).into(), Reason::ActUnspecified);
            continue;
        };
        let request = approved(&mut cluster, viewing);
        for number in FILMS {
            cluster.done(viewing.executor, view(number, request, number));
        }
        assert_eq!(status(&cluster, request), RequestStatus::Approved);
    }
}

#[test]
fn no_film_of_a_viewing_is_shown_more_often_than_the_profile_allows() {
    let mut cluster = day_under(&QIDONG);
    let (request, mut sessions) = (approved(&mut cluster, &FOR_A_COURT), 1..);
    for number in FILMS {
        assert_eq!(status(&cluster, request), RequestStatus::Approved);
        for session in sessions.by_ref().take(3) {
            cluster.done("keeper", view(session, request, number));
        }
        cluster.refused("keeper", view(99, request, number), Reason::GrantEnded);
    }
    assert_eq!(status(&cluster, request), RequestStatus::Spent);
}

#[test]
fn an_upgrade_does_not_revive_a_viewing_that_was_spent() {
    let mut cluster = day_under(&QIDONG);
    VERSION.write(&mut cluster.rows, &(), &6);
    let request = approved(&mut cluster, &FOR_A_COURT);
    for number in 1..=3 {
        cluster.done("keeper", view(number, request, number));
    }
    VERSION.write(&mut cluster.rows, &(), &7);
    cluster.refused("keeper", view(4, request, 4), Reason::GrantEnded);
}
