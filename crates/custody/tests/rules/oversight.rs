//! What an office reads back: registers, figures and trails say what happened, each with its record, and judge nothing.

use std::collections::BTreeMap;

use strongroom_custody::{
    Answer, Command, Fact,
    audit::{
        figures::{self, FigureEntry},
        provision,
        trail::{self, Trail},
    },
    base::{cluster::newest_first_key, step::Stop},
    field::{
        activity::{
            ACTIVITIES,
            row::{CorrectActivity, CorrectedField, Moment, Officer, OpenActivity},
        },
        device::row::{AnswerOffer, DockDevice, OfferDevice, ReportLoss, Way},
    },
    ingest::label::LabelItem,
    inspection::consequence::{EnterConsequence, FaultSubject},
    item::RECORDS_BY_ITEM,
    organisation::register::{AddDevice, RegisterPrincipal},
    request::{
        session::{BeginSession, SESSIONS, SessionRight},
        uses::{self, RegisterLine, RegisteredUse, USES},
    },
};
use strongroom_profile::{act::Act, acts::RequestAct, equipment::DeviceType, figures::Figure};
use strongroom_types::{Reason, RecordSeq, Role, UnitId};

use crate::{
    activities::{activity, cluster_with_activity, open_activity_command, seal_recording, set_moment_command},
    fixture::{
        Cluster, DAY, HOUR, MINUTE, START, fields, item_id, key_hash_of, parse_id, session_id, small_original_seal,
        submit_command,
    },
    samples::{activity_opening, docking},
};

const QIDONG: &str = include_str!("../../../../profiles/qidong-chengguan.toml");

const JUDICIAL: &[(&str, &str)] = &[
    ("purpose", "judicial"),
    ("recipient_kind", "court"),
    ("letter_no", "法函7号"),
    ("agent_id", "法官证1"),
    ("reason", "行政诉讼"),
    ("viewer_org", "启东市人民法院"),
];

fn begin_session_as(cluster: &mut Cluster, who: &str, number: u8, under: SessionRight) -> RecordSeq {
    match cluster.apply_ok(
        who,
        Command::BeginSession(BeginSession { session: session_id(number), under, registered: BTreeMap::new() }),
    ) {
        Answer::SessionBegun(_, seq) => seq,
        other => panic!("no session but {other:?}"),
    }
}

/// The line of a session that began at this time and has shown item 1.
fn session_register_line(cluster: &Cluster, number: u8) -> RegisterLine {
    let begun = SESSIONS.read(&cluster.rows, &session_id(number)).expect("reads").expect("a session");
    let row = strongroom_custody::request::read(&cluster.rows, begun.request.expect("a request")).expect("reads");
    let at = cluster.records[usize::try_from(begun.seq.0).expect("small")].wall;
    let (seq, by, registered, entered) = (begun.seq, Some(&begun.principal), &begun.registered, begun.entered.as_ref());
    let used = RegisteredUse { seq, at, by, registered, entered, items: &[item_id(1)], sees_restricted: true };
    uses::build_register_line(&cluster.rows, &row, &used).expect("reads").expect("a register is named")
}

/// R-000-23, R-000-25a: what people are called and what is labelled later changes no line that stands.
#[test]
fn r_000_23_a_register_says_what_was_so_when_it_was_written() {
    let mut cluster = Cluster::with_extra_profile(QIDONG);
    cluster.apply_ok(
        "recorder",
        Command::OpenActivity(Box::new(OpenActivity {
            kind: "site_inspection".to_owned(),
            ..activity_opening("A-7", "U5")
        })),
    );
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(1, "U5")));
    let label = |value: &str| {
        Command::LabelItem(LabelItem { item: item_id(1), name: "content".to_owned(), value: value.to_owned() })
    };
    cluster.apply_ok("recorder", label("占道经营"));
    let keeper = Command::RegisterPrincipal(RegisterPrincipal {
        principal: parse_id("keeper"),
        key: key_hash_of("keeper"),
        roles: vec![Role::Custodian],
        unit: Some(parse_id("U5")),
    });
    cluster.apply_ok("security", keeper);
    let request = cluster.submit_request("legal", submit_command(RequestAct::View, &[1], JUDICIAL));
    cluster.approve("head", request);
    let (under, registered) = (SessionRight::View(request, item_id(1)), fields(&[("viewer", "赵某")]));
    cluster.apply_ok("keeper", Command::BeginSession(BeginSession { session: session_id(1), under, registered }));
    let written = session_register_line(&cluster, 1);
    assert!(written.fields.iter().any(|field| field.text == "占道经营"), "{written:?}");
    cluster.pass_time_and_tick(DAY);
    cluster.apply_ok("recorder", label("改了的内容"));
    let officers =
        CorrectedField::Officers(vec![Officer { name: "王五".to_owned(), certificate: "ZF009".to_owned() }]);
    let correct = CorrectActivity { activity: parse_id("A-7"), to: officers, reason: "登记有误".to_owned() };
    cluster.apply_ok("recorder", Command::CorrectActivity(correct));
    assert_eq!(session_register_line(&cluster, 1), written, "R-000-25a");

    cluster.apply_ok("recorder", label(" "));
    let (under, registered) = (SessionRight::View(request, item_id(1)), fields(&[("viewer", "赵某")]));
    cluster.apply_ok("keeper", Command::BeginSession(BeginSession { session: session_id(2), under, registered }));
    assert!(
        session_register_line(&cluster, 2).fields.iter().any(|field| field.text == "MOV0001.mp4"),
        "a blank label is none"
    );
}

#[test]
fn r_000_25a_a_register_has_the_words_of_the_text_and_nobody_dates_a_viewing_back() {
    let mut cluster = Cluster::with_extra_profile(QIDONG);
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(1, "U5")));
    let keeper = RegisterPrincipal {
        principal: parse_id("keeper"),
        key: key_hash_of("keeper"),
        roles: vec![Role::Custodian],
        unit: Some(parse_id("U5")),
    };
    cluster.apply_ok("security", Command::RegisterPrincipal(keeper));
    let request = cluster.submit_request("legal", submit_command(RequestAct::View, &[1], JUDICIAL));
    cluster.approve("head", request);
    cluster.pass_time_and_tick(MINUTE);
    let view = |registered| {
        let under = SessionRight::View(request, item_id(1));
        Command::BeginSession(BeginSession { session: session_id(1), under, registered: fields(registered) })
    };
    cluster.assert_refused("keeper", view(&[("viewer", "赵某"), ("viewed_at", "上个月")]), Reason::InvalidArgument);
    cluster.apply_ok("keeper", view(&[("viewer", "赵某")]));
    let begun = SESSIONS.read(&cluster.rows, &session_id(1)).expect("reads").expect("a session");
    let seq = begun.seq;

    let row = strongroom_custody::request::read(&cluster.rows, request).expect("reads");
    let step = row.steps.last().expect("a step");
    assert_eq!(
        (step.act, &step.by, step.seq, step.item),
        (Act::ViewBegin, &Some(parse_id("keeper")), seq, Some(item_id(1)))
    );
    let line = session_register_line(&cluster, 1);
    assert_eq!((line.register.as_str(), line.title.as_str()), ("view_register", "查阅登记（办案机关）"));
    let told: Vec<_> = line.fields.iter().map(|field| (field.words.as_str(), field.text.as_str())).collect();
    let at = cluster.wall.to_string();
    let expected = [
        ("查阅单位", "启东市人民法院"),
        ("查阅人", "赵某"),
        ("查阅事由", "行政诉讼"),
        ("查阅时间", at.as_str()),
        ("查阅内容", "MOV0001.mp4"),
    ];
    assert_eq!(told, expected, "R-000-25a");
}

#[test]
fn every_session_that_shows_or_hands_out_is_a_use_and_a_refused_one_is_none() {
    let mut cluster = Cluster::with_items();
    let request = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[1, 2], &[("reason", "case 5")]));
    let early = Command::BeginSession(BeginSession {
        session: session_id(1),
        under: SessionRight::CopyOut(request),
        registered: BTreeMap::new(),
    });
    cluster.assert_refused("archivist", early, Reason::ApprovalMissing);
    cluster.approve("head", request);
    let copy = begin_session_as(&mut cluster, "archivist", 1, SessionRight::CopyOut(request));
    let view =
        begin_session_as(&mut cluster, "unit-head", 2, SessionRight::StandingView(item_id(1), "日常检查".to_owned()));
    let uses = USES.scan(&cluster.rows, &(), None, 9).expect("reads");
    let seqs = uses.iter().map(|(key, ())| u64::from_be_bytes(*key.last_chunk().expect("a number")));
    assert_eq!(seqs.collect::<Vec<_>>(), [newest_first_key(view.0), newest_first_key(copy.0)], "the newest first");
}

/// How many there are of each figure that is not none.
fn count_by_figure(counted: &[FigureEntry]) -> BTreeMap<&'static str, usize> {
    let mut sums = BTreeMap::new();
    counted.iter().for_each(|one| *sums.entry(one.figure.name()).or_default() += 1);
    sums
}

fn activity_figures_now(cluster: &Cluster) -> Vec<FigureEntry> {
    figures::activity_figures(&cluster.rows, &activity(cluster), cluster.wall).expect("reads")
}

#[test]
fn r_000_27_an_activity_is_recorded_or_not_and_its_footage_in_time_or_late() {
    let mut cluster = cluster_with_activity();
    assert_eq!(
        count_by_figure(&activity_figures_now(&cluster)),
        BTreeMap::from([("activities", 1), ("not-recorded", 1)])
    );
    seal_recording(&mut cluster, 1, 0, 20);
    seal_recording(&mut cluster, 2, 40, 60);
    let counted = activity_figures_now(&cluster);
    let expected = BTreeMap::from([("activities", 1), ("gaps", 1), ("on-time", 2), ("recorded", 1)]);
    assert_eq!(count_by_figure(&counted), expected, "R-000-13: a gap of twenty minutes");
    // Two officers were there, and the register does not say who had the camera.
    assert!(counted.iter().all(|one| one.person == if one.item.is_some() { "" } else { "张三" }), "{counted:?}");
    assert!(counted.iter().all(|one| one.unit == Some(parse_id("U1"))), "{counted:?}");

    cluster.pass_time_and_tick(40 * DAY);
    seal_recording(&mut cluster, 3, 20, 40);
    let counted = activity_figures_now(&cluster);
    let expected = [("activities", 1), ("late", 1), ("on-time", 2), ("recorded", 1), ("unlabelled", 3)];
    assert_eq!(count_by_figure(&counted), BTreeMap::from(expected), "R-000-19: what came late stays late");
    // Each of them can be looked up in the ledger.
    let late = counted.iter().find(|one| one.figure == Figure::Late).expect("one is late");
    let told = &cluster.records[usize::try_from(late.seq.0).expect("small")];
    assert_eq!(
        (told.act, told.items.as_slice(), late.item),
        (Act::ItemSeal, [item_id(3)].as_slice(), Some(item_id(3)))
    );
}

#[test]
fn what_was_asked_shown_and_refused_counts_by_its_records_and_for_the_unit_of_the_footage() {
    let mut cluster = Cluster::with_items();
    let from = cluster.records.len();
    let request = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[1], &[("reason", "case 5")]));
    cluster.assert_refused(
        "archivist",
        Command::BeginSession(BeginSession {
            session: session_id(1),
            under: SessionRight::CopyOut(request),
            registered: BTreeMap::new(),
        }),
        Reason::ApprovalMissing,
    );
    cluster.approve("head", request);
    begin_session_as(&mut cluster, "archivist", 1, SessionRight::CopyOut(request));
    let told = (from..).zip(&cluster.records[from..]).flat_map(|(seq, record)| {
        figures::figures_of_record(&cluster.rows, RecordSeq(seq as u64), record).expect("reads")
    });
    let told: Vec<_> = told.map(|one| (one.figure.name(), one.detail, one.person, one.unit)).collect();
    let one = |figure, detail: &str, person: &str| (figure, detail.to_owned(), person.to_owned(), Some(parse_id("U1")));
    let expected = [
        one("requests", "copy", "legal"),
        one("refusals", "APPROVAL_MISSING", "archivist"),
        one("unapproved", "APPROVAL_MISSING", "archivist"),
        one("handed-out", "copy", "archivist"),
    ];
    assert_eq!(told, expected);
}

#[test]
fn r_003_6c_a_register_is_found_by_a_part_of_its_title_and_one_that_is_not_there_is_no_empty_list() {
    let cluster = Cluster::with_extra_profile(include_str!("../../../../profiles/xiamen-chengguan.toml"));
    let titled = |said: &str| uses::find_register_title(&cluster.rows, said);
    for said in ["调用单", "城管执法全过程记录调用单"] {
        assert_eq!(titled(said).expect("it is there"), "城管执法全过程记录调用单");
    }
    assert_eq!(titled("retrieval_slip").expect("by its name"), "retrieval_slip");
    for said in ["随案光盘标注", " "] {
        let Err(Stop::Refused(refusal)) = titled(said) else { panic!("{said:?} is no register") };
        assert!(
            refusal.reason == Reason::NotFound && refusal.remedy.render_english().contains("调用单"),
            "{refusal:?}"
        );
    }
}

/// The acts of a trail, in the ledger's order. The index of records by item is kept where records are appended.
fn acts_in_trail(cluster: &mut Cluster, of: impl Fn(&Cluster) -> Trail) -> Vec<&'static str> {
    for (seq, record) in (0..).zip(cluster.records.clone()) {
        record.items.iter().for_each(|item| RECORDS_BY_ITEM.write(&mut cluster.rows, &(*item, RecordSeq(seq)), &()));
    }
    let trail = of(cluster);
    trail.records.iter().map(|seq| cluster.records[usize::try_from(seq.0).expect("small")].act.name()).collect()
}

#[test]
fn r_000_28_the_trail_of_an_item_begins_with_who_had_the_device() {
    let mut cluster = Cluster::new();
    let offer = |way, to: Option<&str>, un_ingested| {
        Command::OfferDevice(OfferDevice {
            device: parse_id("D1"),
            way,
            to: to.map(parse_id),
            accessories: String::new(),
            content: String::new(),
            un_ingested,
        })
    };
    let accept = || Command::AnswerOffer(AnswerOffer { device: parse_id("D1"), declined: None });
    let dock = || Command::DockDevice(DockDevice { device: parse_id("D1"), docking: docking(0, 0) });
    cluster.apply_ok("station", dock());
    cluster.apply_ok("custodian", offer(Way::Issue, Some("recorder"), None));
    cluster.apply_ok("recorder", accept());
    cluster.pass_time_and_tick(3 * HOUR);
    cluster.apply_ok("recorder", open_activity_command("A-7", "U1"));
    cluster.apply_ok("station", dock());
    let mut seal = small_original_seal(1, "U1");
    seal.open.description.recorded_start = START.plus_ms(HOUR);
    seal.open.description.recorded_end = START.plus_ms(2 * HOUR);
    cluster.apply_ok("station", Command::SealOriginal(seal));
    cluster.pass_time_and_tick(HOUR);
    cluster.apply_ok("recorder", set_moment_command(Moment::ActivityEnded, START, ""));
    cluster.apply_ok("recorder", offer(Way::Return, None, Some(0)));
    cluster.apply_ok("custodian", accept());
    let now = cluster.wall;
    let acts = acts_in_trail(&mut cluster, |cluster| trail::item_trail(&cluster.rows, item_id(1), now).expect("reads"));
    let expected = ["device.accept", "activity.open", "device.dock", "item.seal", "activity.moment"];
    assert_eq!(acts, expected, "R-000-28: neither what was before it nor where the device went afterwards");

    let trail = trail::activity_trail(&cluster.rows, &activity(&cluster), now).expect("reads");
    assert!(trail.open.iter().all(|one| one.figure.is_activity_shortcoming()), "{:?}", trail.open);
    let by_recorder = cluster.records.iter().filter(|record| trail::record_mentions_name(record, "recorder")).count();
    assert_eq!(by_recorder, 6, "they were registered and offered it, accepted, opened, ended and returned");
    assert!(cluster.records.iter().any(|record| record.fact_as_text(Fact::Device) == Some("D1")));
}

/// R-000-4, R-001-6, R-003-1: what is registered stands beside each ratio of the unit's own text, and nobody is judged.
#[test]
fn r_000_4_what_a_unit_has_stands_beside_what_its_text_asks_for() {
    let mut cluster = crate::chains::five_agency_cluster();
    let mut people = vec![("a", Role::Recorder, "Q1"), ("b", Role::Recorder, "Q1"), ("c", Role::UnitHead, "Q1")];
    people.push(("d", Role::Recorder, "R1"));
    for (name, role, unit) in people {
        let (principal, key, unit) = (parse_id(name), key_hash_of(name), Some(parse_id(unit)));
        let register = RegisterPrincipal { principal, key, roles: vec![role], unit };
        cluster.apply_ok("security", Command::RegisterPrincipal(register));
    }
    for (device, unit, device_type) in [
        ("Q-1", "Q1", DeviceType::Bwc),
        ("Q-2", "Q1", DeviceType::Bwc),
        ("Q-3", "Q1", DeviceType::VoiceRecorder),
        ("R-1", "R1", DeviceType::HandheldTerminal),
    ] {
        let (device, unit, brand_model) = (parse_id(device), parse_id(unit), "X1".to_owned());
        let add = AddDevice { device, unit, device_type, brand_model, asset: None };
        cluster.apply_ok("custodian", Command::AddDevice(add));
    }
    let (noticed_at, circumstances) = (cluster.wall, "执法途中遗失".to_owned());
    let lost = ReportLoss { device: parse_id("Q-2"), noticed_at, circumstances };
    cluster.apply_ok("custodian", Command::ReportLoss(lost));
    let told = |unit: &str| -> Vec<_> {
        let wanted = parse_id::<UnitId>(unit);
        let told = provision::count_equipment_by_unit(&cluster.rows, |unit| *unit == wanted).expect("reads");
        let told = told
            .into_iter()
            .map(|one| (one.ratio.source.rule, one.ratio.officers, one.ratio.each_unit, one.devices, one.officers));
        told.collect()
    };
    let one = |rule: &str, officers, each_unit, has, people| (rule.to_owned(), officers, each_unit, has, people);
    assert_eq!(
        told("Q1"),
        [one("R-000-4", Some(1), None, 1, 2), one("R-000-4", None, Some(1), 0, 2), one("R-000-4", None, Some(3), 0, 2)]
    );
    assert_eq!(told("R1"), [one("R-001-6", Some(3), None, 1, 1), one("R-001-6", Some(5), None, 1, 1)]);
    assert_eq!(told("X1"), [one("R-003-1", Some(1), None, 0, 0), one("R-003-1", None, Some(1), 0, 0)]);
    assert_eq!(told("N1"), [], "the text names no ratio");
}

/// 第二十九条: the office decides, the cluster records which of the text's five ways it was and by whom.
#[test]
fn r_000_29_r_002_21_what_the_office_decided_about_somebody_stands_in_the_trail() {
    const SHIER: &str = include_str!("../../../../profiles/shier-shi-zhujian.toml");
    for (toml, kind, rule) in [(QIDONG, "site_inspection", "R-000-29"), (SHIER, "daily_inspection", "R-002-21")] {
        let mut cluster = Cluster::with_extra_profile(toml);
        let visit = OpenActivity { kind: kind.to_owned(), ..activity_opening("A-7", "U5") };
        cluster.apply_ok("recorder", Command::OpenActivity(Box::new(visit)));
        cluster.apply_ok("station", Command::SealOriginal(small_original_seal(1, "U5")));
        let entered = |about: FaultSubject, sanction: &str, corrects| EnterConsequence {
            about,
            person: "recorder".to_owned(),
            sanction: sanction.to_owned(),
            decided_by: "局务会".to_owned(),
            document: "8号".to_owned(),
            reason: "不按规定记录".to_owned(),
            corrects,
        };
        let enter = |row: EnterConsequence| Command::EnterConsequence(Box::new(row));
        let visit = || FaultSubject::Activity(parse_id("A-7"));
        let refusal = cluster.assert_refused("legal", enter(entered(visit(), "罚款", None)), Reason::InvalidArgument);
        assert!(refusal.rule == rule && refusal.remedy.render_english().contains("责令作出书面检查"), "{refusal:?}");
        let unsaid = EnterConsequence { decided_by: String::new(), ..entered(visit(), "通报批评", None) };
        assert_eq!(cluster.assert_refused("legal", enter(unsaid), Reason::FieldMissing).rule, rule);
        cluster.assert_refused("recorder", enter(entered(visit(), "通报批评", None)), Reason::RoleNotAllowed);
        cluster.assert_refused("legal-u2", enter(entered(visit(), "通报批评", None)), Reason::OutsideUnit);

        let first = RecordSeq(cluster.records.len() as u64);
        cluster.apply_ok("legal", enter(entered(visit(), "通报批评", None)));
        let record = cluster.last_record();
        assert_eq!((record.rule.as_str(), record.fact_as_text(Fact::Sanction)), (rule, Some("全局通报批评")));
        assert_eq!(
            (record.fact_as_text(Fact::Principal), record.fact_as_text(Fact::DecidedBy)),
            (Some("recorder"), Some("局务会"))
        );
        // Taken back, both entries stay; and what was never entered is not taken back.
        cluster.assert_refused("head", enter(entered(visit(), "", None)), Reason::FieldMissing);
        cluster.assert_refused("head", enter(entered(visit(), "", Some(RecordSeq(1)))), Reason::NotFound);
        cluster.apply_ok("head", enter(entered(visit(), "", Some(first))));
        cluster.apply_ok("inspector", enter(entered(FaultSubject::Item(item_id(1)), "written_review", None)));

        let row = ACTIVITIES.read(&cluster.rows, &parse_id("A-7")).expect("reads").expect("is open");
        let now = cluster.wall;
        let of_visit =
            acts_in_trail(&mut cluster, |cluster| trail::activity_trail(&cluster.rows, &row, now).expect("reads"));
        let of_item =
            acts_in_trail(&mut cluster, |cluster| trail::item_trail(&cluster.rows, item_id(1), now).expect("reads"));
        for told in [of_visit, of_item] {
            assert_eq!(told.iter().filter(|act| **act == "consequence.enter").count(), 3, "{rule}: {told:?}");
        }
    }
}
