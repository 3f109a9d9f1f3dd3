//! What people say in the words of their agency: it comes to the same as the code, in rows and in records.

use strongroom_custody::{
    Answer, Command, Fact,
    field::{
        activity::{ACTIVITIES, row::OpenActivity},
        interruption::RecordInterruption,
    },
    ingest::label::LabelItem,
    item::query::HoldQuery,
    keeping::{
        TriggerItem,
        hold::{HoldScope, PlaceHold},
    },
    organisation::proposal::{ApproveProfile, ProposeProfile},
};
use strongroom_profile::acts::RequestAct;
use strongroom_types::{ItemId, Reason};

use crate::{
    chains::register_custodian_command,
    fixture::{Cluster, DAY, HOUR, MINUTE, START, fields, item_id, parse_id, small_original_seal, submit_command},
    samples::activity_opening,
};

/// Unit U5 is that of Qidong; item 1 is its own.
fn qidong_cluster() -> Cluster {
    let mut cluster = Cluster::with_extra_profile(include_str!("../../../../profiles/qidong-chengguan.toml"));
    let mut seal = small_original_seal(1, "U5");
    seal.open.description.labels = fields(&[("部门名称", "城区中队"), ("编号", "7")]);
    cluster.apply_ok("station", Command::SealOriginal(seal));
    cluster
}

fn open_activity_command(kind: &str) -> Command {
    Command::OpenActivity(Box::new(OpenActivity { kind: kind.to_owned(), ..activity_opening("A-8", "U5") }))
}

fn trigger_item_command(code: &str) -> Command {
    Command::TriggerItem(TriggerItem {
        item: item_id(1),
        code: code.to_owned(),
        basis: "12345工单88号".to_owned(),
        whole_activity: false,
    })
}

fn label_item_command(item: ItemId, name: &str) -> Command {
    Command::LabelItem(LabelItem { item, name: name.to_owned(), value: "占道经营".to_owned() })
}

#[test]
fn r_000_14_a_kind_of_activity_is_opened_by_its_words() {
    let mut cluster = qidong_cluster();
    let refusal = cluster.assert_refused("recorder", open_activity_command("巡逻"), Reason::InvalidArgument);
    assert_eq!(refusal.rule, "R-000-14", "what the text does not know is refused as before");
    cluster.apply_ok("recorder", open_activity_command("现场检查"));
    assert_eq!(cluster.last_record().fact_as_text(Fact::ActivityKind), Some("site_inspection"));
    assert_eq!(ACTIVITIES.read(&cluster.rows, &parse_id("A-8")).expect("reads").expect("open").kind, "site_inspection");
}

#[test]
fn r_000_13_a_cause_is_given_by_its_words_and_one_that_is_two_is_asked_back() {
    let mut cluster = qidong_cluster();
    cluster.apply_ok("recorder", open_activity_command("site_inspection"));
    let stopped = |cause: &str| {
        Command::RecordInterruption(Box::new(RecordInterruption {
            activity: parse_id("A-8"),
            from: START.plus_ms(-HOUR),
            to: START.plus_ms(-HOUR + 10 * MINUTE),
            text: String::new(),
            voice_note: None,
            statement: None,
            reported_to: String::new(),
            kept_by: None,
            cause: cause.to_owned(),
        }))
    };
    cluster.assert_refused("recorder", stopped("电量不足"), Reason::StatementMissing);
    let refusal = cluster.assert_refused("recorder", stopped("不足"), Reason::InvalidArgument);
    assert!(refusal.remedy.render_english().contains("battery_low 电量不足; storage_full 存储空间不足"), "{refusal:?}");
    cluster.assert_refused("auditor", stopped("不足"), Reason::RoleNotAllowed);
}

#[test]
fn r_000_21b_a_complaint_is_a_complaint_whatever_it_is_called() {
    for said in ["投诉", "异议、投诉、上访", "objection_complaint_petition"] {
        let mut cluster = qidong_cluster();
        cluster.apply_ok("unit-head", trigger_item_command(said));
        assert_eq!(cluster.last_record().fact_as_text(Fact::Trigger), Some("objection_complaint_petition"), "{said}");
    }
    let refusal = qidong_cluster().assert_refused("unit-head", trigger_item_command("天气"), Reason::InvalidArgument);
    assert_eq!(refusal.rule, "R-000-21b");
}

#[test]
fn r_000_20_labels_under_the_names_of_the_text_fill_its_gaps_and_others_stay_as_they_are() {
    let mut cluster = qidong_cluster();
    let names = |cluster: &Cluster| cluster.item_row(1).labels.into_keys().collect::<Vec<_>>();
    assert_eq!(names(&cluster), ["department", "编号"]);
    cluster.apply_ok("recorder", label_item_command(item_id(1), "摄录内容"));
    cluster.apply_ok("recorder", label_item_command(item_id(1), "内容"));
    assert_eq!(names(&cluster), ["content", "department", "内容", "编号"]);
}

#[test]
fn r_000_20_a_hold_finds_labels_by_their_names_in_the_text() {
    let mut cluster = qidong_cluster();
    cluster.apply_ok("recorder", label_item_command(item_id(1), "content"));
    for unit in [None, Some(parse_id("U5"))] {
        let query = HoldQuery { unit, labels: fields(&[("摄录内容", "占道经营")]), ..HoldQuery::default() };
        let place = Command::PlaceHold(Box::new(PlaceHold {
            hold: parse_id("H1"),
            authority: "启东市人民法院".to_owned(),
            document: String::new(),
            reason: "诉讼".to_owned(),
            scope: HoldScope { queries: vec![query], ..HoldScope::default() },
        }));
        cluster.apply_ok("legal", place);
        let refusal = cluster.refusal_to_dispose(1).expect("it is held");
        assert_eq!(refusal.reason, Reason::HoldActive);
    }
}

#[test]
fn r_000_25a_a_form_is_filled_in_under_the_names_of_the_register() {
    let mut cluster = qidong_cluster();
    let form = [
        ("事由", "办理行政诉讼案件"),
        ("使用目的", "办理相关案件"),
        ("来函文号", "法函7号"),
        ("接收对象", "启东市人民法院"),
        ("查阅人", "法官赵某"),
    ];
    cluster.apply_ok("security", register_custodian_command("U5"));
    let asked = Command::SubmitRequest(submit_command(RequestAct::View, &[1], &form));
    let Answer::Request(row) = cluster.apply_ok("legal", asked) else { panic!("a request") };
    let expected = [
        ("letter_no", "法函7号"),
        ("purpose", "judicial"),
        ("reason", "办理行政诉讼案件"),
        // Which court it is stays beside the kind that decides.
        ("recipient", "启东市人民法院"),
        ("recipient_kind", "court"),
        ("viewer", "法官赵某"),
    ];
    assert_eq!(row.fields, fields(&expected));
    let bare = submit_command(RequestAct::View, &[1], &[("使用目的", "办理相关案件"), ("接收对象", "法院")]);
    let refusal = cluster.assert_refused("legal", Command::SubmitRequest(bare), Reason::FieldMissing);
    assert_eq!(
        refusal.message.render_english(),
        "these fields are empty: reason, letter_no",
        "all that is missing, at once"
    );
    let twice = submit_command(RequestAct::View, &[1], &[("reason", "a"), ("事由", "b"), ("purpose", "judicial")]);
    cluster.assert_refused("legal", Command::SubmitRequest(twice), Reason::InvalidArgument);
}

/// G3: a label may have been set before the text had a name for it, and a hold reaches it all the same.
#[test]
fn g3_a_hold_finds_a_label_under_every_name_that_its_agency_has_for_it() {
    let mut cluster = qidong_cluster();
    cluster.apply_ok("recorder", label_item_command(item_id(1), "现场情况"));
    let toml = include_str!("../../../../profiles/qidong-chengguan.toml");
    let named = "{ name = \"scene\", words = \"现场情况\" },\n    { name = \"content\", words = \"摄录内容\" }";
    let toml = toml.replacen("{ name = \"content\", words = \"摄录内容\" }", named, 1);
    let Answer::Recorded(proposal) = cluster.apply_ok("security", Command::ProposeProfile(ProposeProfile { toml }))
    else {
        panic!("no record");
    };
    let approve = ApproveProfile { profile: parse_id("qidong-chengguan"), proposal };
    cluster.apply_ok("head", Command::ApproveProfile(approve));
    cluster.pass_time_and_tick(DAY);
    for name in ["现场情况", "scene"] {
        let query = HoldQuery { labels: fields(&[(name, "占道经营")]), ..HoldQuery::default() };
        assert!(query.covers_item(&cluster.rows, &cluster.item_row(1)).expect("reads"), "{name}");
        let other = HoldQuery { labels: fields(&[(name, "噪声")]), ..HoldQuery::default() };
        assert!(!other.covers_item(&cluster.rows, &cluster.item_row(1)).expect("reads"), "{name}");
    }
    let other = HoldQuery { labels: fields(&[("content", "占道经营")]), ..HoldQuery::default() };
    assert!(!other.covers_item(&cluster.rows, &cluster.item_row(1)).expect("reads"), "another label has this value");
}
