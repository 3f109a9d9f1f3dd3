//! Extensions, long-term triggers, restrictions, classes and the way out of quarantine.

use strongroom_custody::{
    Command, Fact,
    field::{
        activity::row::{AttachItem, OpenActivity},
        long_term::{self, TriggerActivity},
        notice::{self, AcknowledgeNotice, NOTICES, NoticeRow},
    },
    ingest::label::LabelItem,
    ingest::quarantine::ReleaseQuarantine,
    keeping::{
        self, Class, ClassifyItem, ExtendItem, KEEPING, RestrictItem, RestrictionKind, TriggerItem,
        case::{BindCase, OpenCase},
        correction::{ApproveCorrection, Mistake, ProposeCorrection, WithdrawCorrection},
    },
    request::session::{BeginSession, SessionRight},
    retention::{self, ExplainedReasonToKeep, ReasonToKeep},
};
use strongroom_types::{CorrectionId, Reason, UnitId, UnixMillis, limits};

use crate::{
    fixture::{Cluster, DAY, START, item_id, parse_id, session_id, small_original_seal},
    samples::activity_opening,
};

fn extend(number: u8, until: UnixMillis) -> Command {
    Command::ExtendItem(ExtendItem { item: item_id(number), until, reason: "appeal expected".to_owned() })
}

fn trigger(number: u8, code: &str) -> Command {
    let basis = "投诉登记 7 号".to_owned();
    let code = code.to_owned();
    Command::TriggerItem(TriggerItem { item: item_id(number), code, basis, whole_activity: false })
}

/// As the command line asks it where nothing else is said.
fn trigger_visit(number: u8, code: &str) -> Command {
    match trigger(number, code) {
        Command::TriggerItem(trigger) => Command::TriggerItem(TriggerItem { whole_activity: true, ..trigger }),
        other => other,
    }
}

/// An item that was recorded in this activity.
fn seal_in_activity_command(activity: Option<&str>, number: u8) -> Command {
    let mut seal = small_original_seal(number, "U5");
    seal.open.description.activity = activity.map(parse_id);
    Command::SealOriginal(seal)
}

/// An activity of U5 under the Qidong rules.
fn open_inspection_command(name: &str, unit: &str) -> Command {
    let kind = "site_inspection".to_owned();
    Command::OpenActivity(Box::new(OpenActivity { kind, ..activity_opening(name, unit) }))
}

fn attach(activity: &str, number: u8, detach: Option<&str>) -> Command {
    let (activity, detach) = (parse_id(activity), detach.map(str::to_owned));
    Command::AttachItem(AttachItem { activity, item: item_id(number), phase: None, angle: None, detach })
}

fn restrict(number: u8, kind: Option<RestrictionKind>) -> Command {
    Command::RestrictItem(RestrictItem { item: item_id(number), kind, reason: "the person asked".to_owned() })
}

fn classify(number: u8, class: Class) -> Command {
    Command::ClassifyItem(ClassifyItem { item: item_id(number), class, basis: "a face".to_owned(), lifts: false })
}

#[test]
fn g3_an_extension_only_ever_lengthens() {
    let mut cluster = Cluster::with_items();
    let floor = START.plus_months_rounded_up(6);
    for until in [START, floor, floor.plus_ms(-1)] {
        let refusal = cluster.assert_refused("legal", extend(1, until), Reason::RetentionShortenRefused);
        assert_eq!(refusal.rule, "G3");
    }
    let later = floor.plus_ms(DAY);
    cluster.apply_ok("custodian", extend(1, later));
    assert_eq!(retention::effective_until(&cluster.reasons_to_keep(1)), Some(later));
    cluster.assert_refused("legal", extend(1, later), Reason::RetentionShortenRefused);
    cluster.apply_ok("legal", extend(1, later.plus_ms(DAY)));
    assert_eq!(cluster.last_record().fact_as_time(Fact::Until), Some(later.plus_ms(DAY)));
    assert_eq!(retention::effective_until(&cluster.reasons_to_keep(1)), Some(later.plus_ms(DAY)));
}

#[test]
fn g3_an_item_that_is_kept_without_end_can_be_extended_for_when_the_end_comes() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("legal", extend(5, START.plus_ms(DAY)));
    assert_eq!(retention::effective_until(&cluster.reasons_to_keep(5)), None, "the floor is unspecified");
}

#[test]
fn an_extension_needs_a_reason_and_somebody_of_the_unit() {
    let mut cluster = Cluster::with_items();
    let mut empty = ExtendItem { item: item_id(1), until: START.plus_ms(900 * DAY), reason: "  ".to_owned() };
    cluster.assert_refused("legal", Command::ExtendItem(empty.clone()), Reason::FieldMissing);
    empty.reason = "x".repeat(limits::TEXT_BYTES_MAX + 1);
    cluster.assert_refused("legal", Command::ExtendItem(empty), Reason::InvalidArgument);
    cluster.assert_refused("legal-u2", extend(1, START.plus_ms(900 * DAY)), Reason::OutsideUnit);
    cluster.assert_refused("legal", extend(9, START.plus_ms(900 * DAY)), Reason::NotFound);
    cluster.assert_refused("head", extend(1, START.plus_ms(900 * DAY)), Reason::RoleNotAllowed);
}

#[test]
fn g7_a_trigger_keeps_without_end_and_cannot_be_set_twice() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("unit-head", trigger(1, "t2"));
    cluster.pass_months(1100);
    let refusal = cluster.refusal_to_dispose(1).expect("kept");
    assert_eq!((refusal.reason, refusal.rule.as_str()), (Reason::RetentionActive, "G7"));
    let refusal = cluster.assert_refused("unit-head", trigger(1, "t2"), Reason::AlreadyExists);
    assert!(refusal.message.render_english().contains("t2"), "{refusal:?}");
    cluster.apply_ok("legal", trigger(1, "t4"));
    let triggers =
        cluster.reasons_to_keep(1).into_iter().filter(|kept| matches!(kept.by, ReasonToKeep::Trigger(..))).count();
    assert_eq!(triggers, 2);
    let reasons =
        retention::explain_reasons(&cluster.rows, &cluster.item_row(1), cluster.reasons_to_keep(1)).expect("reads");
    assert!(
        reasons.iter().any(|reason| reason.rule == "G7" && reason.text_zh.contains("投诉登记 7 号")),
        "{reasons:?}"
    );
}

/// R-000-21b, R-004-7 of triggers, R-003-5e and R-000-22 of evidence, R-004-RET of what the text leaves open.
#[test]
fn what_keeps_an_item_is_told_by_the_article_of_its_own_text() {
    const QIDONG: &str = include_str!("../../../../profiles/qidong-chengguan.toml");
    const XIAMEN: &str = include_str!("../../../../profiles/xiamen-chengguan.toml");
    const NEIQIU: &str = include_str!("../../../../profiles/neiqiu-weijian.toml");
    let complaint = || Some(trigger(1, "objection_complaint_petition"));
    for (toml, said, rule, words) in [
        (QIDONG, complaint(), "R-000-21b", "异议或者投诉、上访"),
        (NEIQIU, complaint(), "R-004-7", "异议或者投诉、上访"),
        (NEIQIU, None, "R-004-RET", "完整留存"),
        (XIAMEN, None, "R-003-5e", "案卷保存期限相同"),
        (QIDONG, None, "R-000-22", "刻盘存储后附卷"),
    ] {
        let mut cluster = Cluster::with_extra_profile(toml);
        cluster.apply_ok("station", Command::SealOriginal(small_original_seal(1, "U5")));
        match said {
            Some(trigger) => cluster.apply_ok("legal", trigger),
            None => {
                cluster.apply_ok(
                    "legal",
                    Command::OpenCase(OpenCase { case: parse_id("C-9"), unit: parse_id("U5"), title: "x".to_owned() }),
                );
                cluster
                    .apply_ok("legal", Command::BindCase(BindCase { case: parse_id("C-9"), items: vec![item_id(1)] }))
            }
        };
        let reasons =
            retention::explain_reasons(&cluster.rows, &cluster.item_row(1), cluster.reasons_to_keep(1)).expect("reads");
        let tells = |reason: &ExplainedReasonToKeep| {
            reason.rule == rule && reason.text_zh.contains(words) && reason.text_en.contains(words)
        };
        assert!(reasons.iter().any(tells), "{reasons:?}");
        if rule != "R-004-RET" {
            let refusal = cluster.refusal_to_dispose(1).expect("kept");
            assert!(refusal.rule == rule && refusal.message.render_english().contains(words), "{refusal:?}");
        }
    }
}

/// R-000-21b: 「当事人对行政执法人员现场执法、办案有异议或者投诉、上访的」 is about the visit.
#[test]
fn r_000_21b_a_complaint_keeps_the_whole_visit_also_what_is_uploaded_later() {
    const COMPLAINT: &str = "objection_complaint_petition";
    let mut cluster = Cluster::with_extra_profile(include_str!("../../../../profiles/qidong-chengguan.toml"));
    cluster.apply_ok("recorder", open_inspection_command("A-8", "U5"));
    for (activity, number) in [(Some("A-7"), 1), (Some("A-7"), 2), (Some("A-8"), 3), (None, 4), (None, 5)] {
        cluster.apply_ok("station", seal_in_activity_command(activity, number));
    }
    let end = retention::effective_until(&cluster.reasons_to_keep(1)).expect("six months");
    cluster.pass_time_and_tick(end.ms_since(cluster.wall) - 2 * DAY);
    assert!(cluster.refusal_to_dispose(1).is_some());
    cluster.apply_ok("unit-head", trigger_visit(1, COMPLAINT));
    assert_eq!(cluster.last_record().fact_as_text(Fact::Activity), Some("A-7"), "the record says what it reaches");
    // The other camera is uploaded after the complaint, and one clip is attached by hand.
    cluster.apply_ok("station", seal_in_activity_command(Some("A-7"), 6));
    cluster.apply_ok("recorder", open_inspection_command("A-7", "U5"));
    cluster.apply_ok("recorder", attach("A-7", 5, None));
    cluster.pass_months(12);
    for number in [1, 2, 5, 6] {
        let refusal = cluster.refusal_to_dispose(number).unwrap_or_else(|| panic!("R-000-21b: item {number} may go"));
        assert_eq!((refusal.reason, refusal.rule.as_str()), (Reason::RetentionActive, "R-000-21b"), "{number}");
        let told =
            retention::explain_reasons(&cluster.rows, &cluster.item_row(number), cluster.reasons_to_keep(number))
                .expect("reads");
        assert!(told.iter().any(|reason| reason.text_zh.contains("执法活动 A-7")), "{told:?}");
    }
    for number in [3, 4] {
        assert_eq!(cluster.refusal_to_dispose(number), None, "{number} is of another visit, or of none");
    }
    cluster.apply_ok("recorder", attach("A-7", 5, Some("归错了")));
    assert!(cluster.refusal_to_dispose(5).is_some(), "nobody takes footage out of a complaint's way");
    cluster.assert_refused("unit-head", trigger_visit(2, COMPLAINT), Reason::AlreadyExists);
}

#[test]
fn g7_one_item_alone_is_kept_where_that_is_asked_or_it_has_no_activity() {
    let mut cluster = Cluster::with_extra_profile(include_str!("../../../../profiles/qidong-chengguan.toml"));
    for (activity, number) in [(Some("A-7"), 1), (Some("A-7"), 2), (None, 3), (None, 4)] {
        cluster.apply_ok("station", seal_in_activity_command(activity, number));
    }
    cluster.apply_ok("legal", trigger(1, "other_important"));
    cluster.apply_ok("legal", trigger_visit(3, "other_important"));
    assert_eq!(cluster.last_record().fact_as_text(Fact::Activity), None);
    cluster.pass_months(12);
    let kept = |cluster: &Cluster, number| cluster.refusal_to_dispose(number).is_some();
    assert_eq!([1, 2, 3, 4].map(|number| kept(&cluster, number)), [true, false, true, false]);
}

/// R-003 knows no such circumstance: whoever types a word there keeps nothing for good by it.
#[test]
fn g7_where_a_text_names_no_circumstance_a_hold_is_what_keeps_footage() {
    for toml in [
        include_str!("../../../../profiles/xiamen-chengguan.toml"),
        include_str!("../../../../profiles/renfang.toml"),
        include_str!("../../../../profiles/shier-shi-zhujian.toml"),
    ] {
        let mut cluster = Cluster::with_extra_profile(toml);
        cluster.apply_ok("station", seal_in_activity_command(Some("A-7"), 1));
        for command in [trigger(1, "瞎写的词"), trigger_visit(1, "complaint")] {
            let refusal = cluster.assert_refused("legal", command, Reason::InvalidArgument);
            assert!(refusal.remedy.render_english().contains("hold place"), "{refusal:?}");
        }
        assert!(retention::effective_until(&cluster.reasons_to_keep(1)).is_some(), "it is kept for its period");
    }
}

#[test]
fn r_000_21b_a_complaint_may_come_before_any_footage() {
    let mut cluster = Cluster::with_extra_profile(include_str!("../../../../profiles/qidong-chengguan.toml"));
    cluster.apply_ok("recorder", open_inspection_command("A-7", "U5"));
    let set = |code: &str| {
        let (activity, code, basis) = (parse_id("A-7"), code.to_owned(), "12345工单88号".to_owned());
        Command::TriggerActivity(TriggerActivity { activity, code, basis })
    };
    cluster.assert_refused("recorder", set("other_important"), Reason::RoleNotAllowed);
    assert_eq!(cluster.assert_refused("legal", set("complaint"), Reason::InvalidArgument).rule, "R-000-21b");
    cluster.assert_refused("legal-u2", set("other_important"), Reason::OutsideUnit);
    cluster.apply_ok("unit-head", set("other_important"));
    cluster.apply_ok("station", seal_in_activity_command(Some("A-7"), 1));
    cluster.pass_months(12);
    assert!(cluster.refusal_to_dispose(1).is_some());
}

/// G7: what is set for a whole visit by mistake is taken back for the whole visit, by the one procedure that there is.
#[test]
fn c1_a_mistaken_trigger_of_a_visit_is_corrected_by_any_item_of_it() {
    let mut cluster = Cluster::with_extra_profile(include_str!("../../../../profiles/qidong-chengguan.toml"));
    for number in [1, 2] {
        cluster.apply_ok("station", seal_in_activity_command(Some("A-7"), number));
    }
    cluster.apply_ok("legal", trigger_visit(1, "other_important"));
    let seq = cluster
        .reasons_to_keep(2)
        .iter()
        .find(|kept| matches!(kept.by, ReasonToKeep::Trigger(..)))
        .expect("the visit is kept")
        .seq;
    let propose = || {
        let (mistake, reason) = (Mistake::Trigger(item_id(2), seq), "记错案件".to_owned());
        Command::ProposeCorrection(ProposeCorrection { mistake, reason })
    };
    cluster.apply_ok("legal", propose());
    let withdraw = WithdrawCorrection { correction: CorrectionId(1), reason: "没有错".to_owned() };
    cluster.apply_ok("head", Command::WithdrawCorrection(withdraw));
    cluster.apply_ok("legal", propose());
    assert_eq!(
        cluster.last_record().fact_as_message(Fact::Before).expect("a message").render_english(),
        "trigger other_important of activity A-7"
    );
    cluster.apply_ok("head", Command::ApproveCorrection(ApproveCorrection { correction: CorrectionId(2) }));
    assert_eq!(retention::effective_until(&cluster.reasons_to_keep(1)), None, "seven days have to pass");
    cluster.pass_months(12);
    assert_eq!([1, 2].map(|number| cluster.refusal_to_dispose(number)), [None, None]);
}

fn long_term_prompts(cluster: &Cluster, number: u8) -> Vec<String> {
    let prompts =
        long_term::open_prompts_of_item(&cluster.rows, item_id(number), &cluster.item_row(number)).expect("reads");
    prompts.into_iter().map(|prompt| prompt.code).collect()
}

fn notices(cluster: &Cluster) -> Vec<NoticeRow> {
    let notices = NOTICES.scan(&cluster.rows, &parse_id::<UnitId>("U5"), None, 100).expect("reads");
    notices
        .into_iter()
        .map(|(_, notice)| notice)
        .filter(|notice| notice::awaits_review(&cluster.rows, notice).expect("reads"))
        .collect()
}

/// R-000-21b, R-004-7: the words that a profile lists with a trigger ask the head of the unit whether it applies.
#[test]
fn r_000_21b_a_label_that_speaks_of_a_complaint_asks_for_a_decision() {
    const COMPLAINT: &str = "objection_complaint_petition";
    let label = |number, value: &str| {
        Command::LabelItem(LabelItem { item: item_id(number), name: "content".to_owned(), value: value.to_owned() })
    };
    let answer = |notice: &NoticeRow, opinion: &str| {
        let (unit, notice, opinion) = (notice.unit.clone(), notice.seq, opinion.to_owned());
        Command::AcknowledgeNotice(AcknowledgeNotice { unit, notice, opinion })
    };
    let mut cluster = Cluster::with_extra_profile(include_str!("../../../../profiles/qidong-chengguan.toml"));
    for (activity, number) in [(Some("A-7"), 1), (Some("A-7"), 2), (None, 3)] {
        cluster.apply_ok("station", seal_in_activity_command(activity, number));
    }
    cluster.apply_ok("recorder", label(1, "占道经营现场检查"));
    assert_eq!(long_term_prompts(&cluster, 1), Vec::<String>::new());
    cluster.apply_ok("recorder", label(1, "当事人投诉执法态度"));
    cluster.apply_ok("recorder", label(2, "当事人投诉执法态度，谩骂执法人员"));
    let asked = notices(&cluster);
    let of = |notice: &NoticeRow| notice.triggers.clone();
    assert_eq!(asked.iter().map(of).collect::<Vec<_>>(), [["evade_refuse_obstruct_abuse_assault"], [COMPLAINT]]);
    assert_eq!(long_term_prompts(&cluster, 2).len(), 2, "what is asked of one clip is asked of the visit");
    let told = long_term::open_questions(&cluster.rows, &asked[1]).expect("reads").remove(0);
    assert!(told.article.contains("投诉、上访") && told.command.contains(&format!("A-7 {COMPLAINT}")), "{told:?}");
    cluster.apply_ok("unit-head", trigger_visit(2, COMPLAINT));
    assert_eq!(long_term_prompts(&cluster, 1), ["evade_refuse_obstruct_abuse_assault"], "what is set is asked no more");
    let refusal = cluster.assert_refused("unit-head", answer(&asked[0], " "), Reason::FieldMissing);
    assert_eq!(refusal.rule, "R-000-21b");
    cluster.apply_ok("unit-head", answer(&asked[0], "是路人之间的争吵"));
    assert_eq!((long_term_prompts(&cluster, 1).len(), notices(&cluster).len()), (0, 0));
    // An item without an activity is asked about alone, and again where it is said again.
    for _ in 0..2 {
        cluster.apply_ok("recorder", label(3, "信访接待"));
        assert_eq!(long_term_prompts(&cluster, 3), [COMPLAINT]);
        cluster.apply_ok("unit-head", answer(&notices(&cluster)[0], "不是针对本局执法"));
        assert_eq!(long_term_prompts(&cluster, 3), Vec::<String>::new());
    }
}

#[test]
fn r_000_21b_a_matter_that_speaks_of_a_complaint_asks_too() {
    let mut cluster = Cluster::with_extra_profile(include_str!("../../../../profiles/qidong-chengguan.toml"));
    let (kind, matter) = ("complaint_or_order".to_owned(), "商户上访回访".to_owned());
    cluster.apply_ok(
        "recorder",
        Command::OpenActivity(Box::new(OpenActivity { kind, matter, ..activity_opening("A-7", "U5") })),
    );
    let prompts = long_term::open_prompts_of_activity(&cluster.rows, &parse_id("A-7")).expect("reads");
    assert_eq!(prompts.iter().map(|prompt| prompt.code.as_str()).collect::<Vec<_>>(), ["objection_complaint_petition"]);
    cluster.apply_ok("station", seal_in_activity_command(Some("A-7"), 1));
    assert_eq!(long_term_prompts(&cluster, 1).len(), 1);
}

#[test]
fn marks_of_an_item_have_a_limit() {
    let mut cluster = Cluster::with_items();
    for count in 0..limits::ITEM_MARKS_MAX {
        cluster.apply_ok("legal", trigger(1, &format!("t{count}")));
    }
    cluster.assert_refused("legal", trigger(1, "one more"), Reason::InvalidArgument);
}

#[test]
fn a_restricted_item_is_viewed_in_a_lawful_chain_only() {
    let mut cluster = Cluster::with_items();
    let view = |number| {
        let under = SessionRight::StandingView(item_id(1), "labelling".to_owned());
        Command::BeginSession(BeginSession { session: session_id(number), under, registered: Default::default() })
    };
    cluster.apply_ok("recorder", view(1));
    cluster.apply_ok("custodian", restrict(1, Some(RestrictionKind::PersonalInformation)));
    let refusal = cluster.assert_refused("recorder", view(2), Reason::Restricted);
    assert!(refusal.remedy.render_english().contains("request submit"), "{refusal:?}");
    assert_eq!(
        retention::effective_until(&cluster.reasons_to_keep(1)),
        Some(START.plus_months_rounded_up(6)),
        "it stays stored"
    );
    cluster.assert_refused("head", restrict(1, None), Reason::RoleNotAllowed);
    cluster.apply_ok("legal", restrict(1, None));
    assert_eq!(cluster.last_record().fact_as_text(Fact::Before), Some("personal-information"));
    cluster.assert_refused("legal", restrict(1, None), Reason::WrongState);
    cluster.apply_ok("recorder", view(3));
}

#[test]
fn g11_a_class_is_raised_by_many_and_lowered_by_the_legal_office() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("custodian", classify(1, Class::TradeSecret));
    let refusal = cluster.assert_refused("custodian", classify(1, Class::Open), Reason::RoleNotAllowed);
    assert!(refusal.message.render_english().contains("trade-secret"), "{refusal:?}");
    cluster.apply_ok("custodian", classify(1, Class::StateSecret));
    cluster.apply_ok("legal", classify(1, Class::Open));
    cluster.apply_ok("legal", classify(1, Class::PersonalPrivacy));
    let row = keeping::read(&cluster.rows, item_id(1)).expect("reads");
    assert_eq!(row.class.map(|set| set.class), Some(Class::PersonalPrivacy));
    assert!(KEEPING.read(&cluster.rows, &item_id(2)).expect("reads").is_none(), "only what was said has a row");
}

#[test]
fn r_001_5_two_offices_release_an_item_from_quarantine() {
    let mut cluster = Cluster::new();
    let mut seal = small_original_seal(1, "U1");
    seal.open.description.device = parse_id("stranger");
    cluster.apply_ok("station", Command::SealOriginal(seal));
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(2, "U1")));
    let release =
        |number| Command::ReleaseQuarantine(ReleaseQuarantine { item: item_id(number), reason: "ours".to_owned() });
    cluster.assert_refused("custodian", release(2), Reason::WrongState);
    cluster.assert_refused("legal", release(1), Reason::RoleNotAllowed);
    cluster.apply_ok("custodian", release(1));
    assert!(cluster.item_row(1).quarantined, "one office alone releases nothing");
    cluster.assert_refused("custodian", release(1), Reason::SamePerson);
    cluster.apply_ok("unit-head", release(1));
    assert!(!cluster.item_row(1).quarantined);
    assert_eq!(cluster.item_row(1).findings, ["UNREGISTERED_DEVICE"], "what was found stays written");
    cluster.assert_refused("unit-head", release(1), Reason::WrongState);
}
