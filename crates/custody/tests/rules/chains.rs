//! The chains of the five profiles at work: purposes, registers before the first byte, the owning unit, standing views.

use std::collections::BTreeMap;

use strongroom_custody::{
    Command,
    field::activity::{ITEM_TIMES, row::ItemTimesRow},
    item::{ITEMS, LabelValue},
    keeping::{
        Class, ClassifyItem, RestrictItem, RestrictionKind,
        hold::{HoldScope, PlaceHold, ReleaseHold},
    },
    organisation::register::{AddUnit, RegisterPrincipal},
    request::{
        self, ApproveRequest, RequestRow, act_rule_of_request, describe_missing_approvals,
        session::{BeginSession, SESSIONS, SessionRight},
        uses::{self, RegisteredUse},
    },
};
use strongroom_profile::{acts::RequestAct, words::DISOWNED};
use strongroom_types::{ItemId, Reason, RecordSeq, RequestId, Role};

use crate::fixture::{
    Cluster, DAY, create_cluster_command, fields, item_id, key_hash_of, parse_id, session_id, small_original_seal,
    submit_command,
};

const PROFILES: [&str; 5] = [
    include_str!("../../../../profiles/qidong-chengguan.toml"),
    include_str!("../../../../profiles/renfang.toml"),
    include_str!("../../../../profiles/shier-shi-zhujian.toml"),
    include_str!("../../../../profiles/xiamen-chengguan.toml"),
    include_str!("../../../../profiles/neiqiu-weijian.toml"),
];
/// Unit of each agency, and its profile. Item n is of the unit with the n-th.
const UNITS: [(&str, &str); 5] = [
    ("Q1", "qidong-chengguan"),
    ("R1", "renfang"),
    ("S1", "shier-shi-zhujian"),
    ("X1", "xiamen-chengguan"),
    ("N1", "neiqiu-weijian"),
];
pub(crate) const QIDONG: u8 = 1;
pub(crate) const RENFANG: u8 = 2;
pub(crate) const SHIER: u8 = 3;
pub(crate) const XIAMEN: u8 = 4;
pub(crate) const NEIQIU: u8 = 5;
pub(crate) const JUDICIAL: [(&str, &str); 7] = [
    ("reason", "办理案件"),
    ("purpose", "judicial"),
    ("recipient_kind", "court"),
    ("letter_no", "法函7号"),
    ("viewer_org", "人民法院"),
    ("viewer", "李四"),
    ("note", "x"),
];

/// All five agencies in one cluster, an item of each, and a keeper of each unit.
pub(crate) fn five_agency_cluster() -> Cluster {
    five_agency_cluster_with_people(Vec::new())
}

/// The same with people besides.
pub(crate) fn five_agency_cluster_with_people(people: Vec<RegisterPrincipal>) -> Cluster {
    let mut create = create_cluster_command();
    create.principals.extend(people);
    create.profiles.extend(PROFILES.map(str::to_owned));
    for (unit, profile) in UNITS {
        create.units.push(AddUnit { unit: parse_id(unit), full_name: unit.to_owned(), profile: parse_id(profile) });
        let keeper = format!("keeper {unit}");
        create.principals.push(RegisterPrincipal {
            principal: parse_id(&keeper),
            key: key_hash_of(&keeper),
            roles: vec![Role::Custodian],
            unit: Some(parse_id(unit)),
        });
    }
    let mut cluster = Cluster::from(create);
    for (number, (unit, _)) in (1..).zip(UNITS) {
        cluster.apply_ok("station", Command::SealOriginal(small_original_seal(number, unit)));
    }
    cluster
}

fn submit_request_command(act: RequestAct, of: u8, pairs: &[(&str, &str)]) -> Command {
    Command::SubmitRequest(submit_command(act, &[of], pairs))
}

pub(crate) fn view_command(number: u8, request: RequestId, of: u8) -> Command {
    Command::BeginSession(BeginSession {
        session: session_id(number),
        under: SessionRight::View(request, item_id(of)),
        registered: Default::default(),
    })
}

pub(crate) fn standing_view_command(number: u8, of: u8) -> Command {
    let under = SessionRight::StandingView(item_id(of), "日常检查".to_owned());
    Command::BeginSession(BeginSession { session: session_id(number), under, registered: Default::default() })
}

pub(crate) fn pairs_without_field<'a>(pairs: &[(&'a str, &'a str)], name: &str) -> Vec<(&'a str, &'a str)> {
    pairs.iter().filter(|(own, _)| *own != name).copied().collect()
}

#[test]
fn a_judicial_view_in_qidong_goes_from_legal_to_the_head_to_the_owning_unit_r_000_25a() {
    let mut cluster = five_agency_cluster();
    let request = cluster.submit_request("legal", submit_command(RequestAct::View, &[QIDONG], &JUDICIAL));
    for (who, reason) in [("approver", Reason::RoleNotAllowed), ("legal-2", Reason::RoleNotAllowed)] {
        let command = Command::ApproveRequest(strongroom_custody::request::ApproveRequest { request });
        assert_eq!(cluster.assert_refused(who, command, reason).rule, "R-000-25a");
    }
    cluster.approve("head", request);
    let refusal = cluster.assert_refused("custodian", view_command(1, request, QIDONG), Reason::OutsideUnit);
    assert!(
        refusal.rule == "R-000-25a" && refusal.remedy.render_english().contains("Q1"),
        "the owning unit provides: {refusal:?}"
    );
    cluster.assert_refused("keeper X1", view_command(1, request, QIDONG), Reason::OutsideUnit);
    cluster.apply_ok("keeper Q1", view_command(1, request, QIDONG));
}

#[test]
fn nothing_is_shown_before_the_register_is_filled_in_r_000_25a_r_002_16_r_004_18() {
    for (of, keeper, leaders, form) in [
        (QIDONG, "keeper Q1", &["head"][..], JUDICIAL.to_vec()),
        (
            SHIER,
            "keeper S1",
            &["legal", "approver"],
            vec![("reason", "研判"), ("purpose", "case_study"), ("viewer", "李四")],
        ),
        (NEIQIU, "keeper N1", &["head"], JUDICIAL.to_vec()),
    ] {
        let who = if of == SHIER { "recorder" } else { "legal" };
        for complete in [false, true] {
            let mut cluster = five_agency_cluster();
            let pairs = if complete { form.clone() } else { pairs_without_field(&form, "viewer") };
            let request = cluster.submit_request(who, submit_command(RequestAct::View, &[of], &pairs));
            for leader in leaders {
                cluster.approve(leader, request);
            }
            if complete {
                cluster.apply_ok(keeper, view_command(1, request, of));
            } else {
                let refusal = cluster.assert_refused(keeper, view_command(1, request, of), Reason::FieldMissing);
                assert!(
                    refusal.message.render_english().contains("viewer") && refusal.rule.starts_with("R-00"),
                    "{refusal:?}"
                );
            }
        }
    }
}

#[test]
fn a_purpose_is_named_where_the_text_tells_several_apart() {
    let mut cluster = five_agency_cluster();
    for pairs in [
        pairs_without_field(&JUDICIAL, "purpose"),
        [&pairs_without_field(&JUDICIAL, "purpose")[..], &[("purpose", "private")]].concat(),
    ] {
        let refusal = cluster.assert_refused(
            "legal",
            submit_request_command(RequestAct::View, QIDONG, &pairs),
            Reason::FieldMissing,
        );
        assert!(refusal.remedy.render_english().contains("judicial, internal_department"), "{refusal:?}");
    }
    let internal =
        [("reason", "工作"), ("purpose", "internal_department"), ("viewer_dept", "监察室"), ("viewer", "王五")];
    let request = cluster.submit_request("recorder", submit_command(RequestAct::View, &[QIDONG], &internal));
    cluster.approve("head", request);
    cluster.apply_ok("keeper Q1", view_command(1, request, QIDONG));
    // The same person may not ask for another purpose.
    cluster.assert_refused(
        "recorder",
        submit_request_command(RequestAct::View, QIDONG, &JUDICIAL),
        Reason::RoleNotAllowed,
    );
}

#[test]
fn a_recipient_is_one_whom_the_article_names() {
    let mut cluster = five_agency_cluster();
    for given in [vec![], vec![("recipient_kind", "lawyer")]] {
        let pairs = [&pairs_without_field(&JUDICIAL, "recipient_kind")[..], &given].concat();
        let refusal = cluster.assert_refused(
            "legal",
            submit_request_command(RequestAct::View, QIDONG, &pairs),
            Reason::FieldMissing,
        );
        assert!(
            refusal.remedy.render_english().contains("police 公安机关, procuratorate 人民检察院, court 人民法院"),
            "{refusal:?}"
        );
    }
}

#[test]
fn either_approval_alone_is_none_in_the_12th_division_r_002_16() {
    for order in [["legal", "approver"], ["approver", "legal"]] {
        let mut cluster = five_agency_cluster();
        let form = [("reason", "监督"), ("purpose", "supervision"), ("viewer", "李四")];
        let request = cluster.submit_request("inspector", submit_command(RequestAct::View, &[SHIER], &form));
        let row = cluster.approve(order[0], request);
        let rule = act_rule_of_request(&cluster.rows, &row).expect("a rule");
        // The head signs where the leader in charge is away.
        let other = if order[1] == "approver" { "approver or head" } else { "legal" };
        assert_eq!(crate::fixture::english(&describe_missing_approvals(&row, &rule)), [format!("approval by {other}")]);
        let refusal = cluster.assert_refused("keeper S1", view_command(1, request, SHIER), Reason::ApprovalMissing);
        assert_eq!(refusal.rule, "R-002-17");
        cluster.approve(order[1], request);
        cluster.apply_ok("keeper S1", view_command(1, request, SHIER));
    }
}

#[test]
fn what_a_text_leaves_open_is_refused_by_its_own_article() {
    let mut cluster = five_agency_cluster();
    let why = [("reason", "x")];
    for (act, of, rule, words) in [
        (RequestAct::View, RENFANG, "R-001-15", "按相关程序审批"),
        (RequestAct::Copy, RENFANG, "R-001-15", "按相关程序审批"),
        (RequestAct::Provide, RENFANG, "R-001-15", "未经批准"),
        (RequestAct::Provide, SHIER, "R-002-18", "未经批准"),
        (RequestAct::Publish, XIAMEN, "R-003-6e", "违反保密规定"),
        (RequestAct::Provide, NEIQIU, "R-004-15", "未经批准"),
    ] {
        let refusal = cluster.assert_refused("legal", submit_request_command(act, of, &why), Reason::ActUnspecified);
        assert_eq!(refusal.rule, rule, "{refusal:?}");
        // One article says several things: the refusal quotes the sentence that it rests on.
        assert!(refusal.article.contains(words), "the refusal quotes the text: {refusal:?}");
    }
    // Bringing in and labelling go on.
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(9, "R1")));
}

#[test]
fn xiamen_hands_out_by_the_archivist_against_a_slip_r_003_6c() {
    let mut cluster = five_agency_cluster();
    let slip = [("reason", "案件"), ("applicant_unit", "U1 中队")];
    let request = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[XIAMEN], &slip));
    cluster.approve("approver", request);
    let copy = |number| {
        Command::BeginSession(BeginSession {
            session: session_id(number),
            under: SessionRight::CopyOut(request),
            registered: Default::default(),
        })
    };
    cluster.assert_refused("keeper X1", copy(1), Reason::RoleNotAllowed);
    cluster.apply_ok("archivist", copy(1));
}

/// 六（三）: what leaves the agency has a letter and somebody who collects it, by whatever name it is asked for.
#[test]
fn no_court_has_footage_as_an_internal_copy_r_003_6c() {
    let mut cluster = five_agency_cluster();
    for (name, outside) in [("applicant", "思明区人民法院"), ("applicant_unit", "思明区人民法院")] {
        let asked = submit_command(RequestAct::Copy, &[XIAMEN], &[("reason", "审理"), (name, outside)]);
        let refusal = cluster.assert_refused("legal", Command::SubmitRequest(asked), Reason::InvalidArgument);
        assert_eq!(refusal.rule, "R-003-6c");
        assert!(
            refusal.message.render_english().contains(outside)
                && refusal.remedy.render_english().contains("`--act transfer`"),
            "{refusal:?}"
        );
    }
    let ours = [("reason", "案件"), ("applicant", "recorder"), ("applicant_unit", "U1")];
    let request = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[XIAMEN], &ours));
    let request_of_nobody =
        cluster.submit_request("legal", submit_command(RequestAct::Copy, &[XIAMEN], &[("reason", "案件")]));
    for request in [request, request_of_nobody] {
        cluster.approve("approver", request);
    }
    // Nor is it written into the slip when it is handed out.
    let under = SessionRight::CopyOut(request_of_nobody);
    let registered = fields(&[("applicant", "思明区人民法院")]);
    let begin = BeginSession { session: session_id(7), under, registered };
    cluster.assert_refused("archivist", Command::BeginSession(begin), Reason::InvalidArgument);
}

/// R-000-22: papers are complete before the first byte, also where no register goes with them.
#[test]
fn r_000_22_papers_are_asked_for_without_a_register_too() {
    let toml = PROFILES[0].replacen("register = \"disc_burn_record\"\npapers", "papers", 1);
    assert_ne!(toml, PROFILES[0]);
    let mut cluster = Cluster::with_extra_profile(&toml);
    cluster.apply_ok("security", register_custodian_command("U5"));
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(1, "U5")));
    let request = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[1], &[("reason", "附卷")]));
    cluster.approve("unit-head", request);
    let copy = |said: &[(&str, &str)]| {
        let (session, under, registered) = (session_id(1), SessionRight::CopyOut(request), fields(said));
        Command::BeginSession(BeginSession { session, under, registered })
    };
    let refusal = cluster.assert_refused("keeper U5", copy(&[("production_method", "刻录")]), Reason::FieldMissing);
    assert!(refusal.rule == "R-000-23" && refusal.message.render_english().contains("production_note"), "{refusal:?}");
    let paper = [("production_method", "刻录"), ("purpose_of_proof", "占道经营"), ("transcript", "无")];
    cluster.apply_ok("keeper U5", copy(&paper));
}

/// The ledger of devices says 品牌型号, and Article 23 has a longer word.
#[test]
fn a_field_of_a_register_is_taken_by_the_words_of_any_form() {
    let mut cluster = five_agency_cluster();
    let request = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[QIDONG], &[("reason", "附卷")]));
    cluster.approve("unit-head", request);
    let registered = fields(&[("品牌型号", "警翼"), ("brand_model", "海康")]);
    let twice = Command::BeginSession(BeginSession {
        session: session_id(1),
        under: SessionRight::CopyOut(request),
        registered,
    });
    let refusal = cluster.assert_refused("keeper Q1", twice, Reason::InvalidArgument);
    assert_eq!(refusal.message.id(), Some("form-field-given-twice"), "{refusal:?}");
}

/// R-000-23: 摄录人员 is whoever filmed.
#[test]
fn r_000_23_the_register_names_who_had_the_camera_and_hides_no_other_claim() {
    let recorder = |cluster: &mut Cluster, said: &[(&str, &str)]| {
        let form = [&[("reason", "附卷")], said].concat();
        let request = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[QIDONG], &form));
        let row = request::read(&cluster.rows, request).expect("reads");
        let (seq, at, registered, items) = (RecordSeq(0), cluster.wall, &fields(&[]), &[item_id(QIDONG)]);
        let used = RegisteredUse { seq, at, by: None, registered, entered: None, items, sees_restricted: true };
        let line = uses::build_register_line(&cluster.rows, &row, &used).expect("reads").expect("a register is named");
        line.fields.into_iter().find(|field| field.name == "recorder").expect("Qidong asks for it").text
    };
    let held = |mut cluster: Cluster| {
        let times = ItemTimesRow { user: Some(parse_id("recorder")), ..ItemTimesRow::default() };
        ITEM_TIMES.write(&mut cluster.rows, &item_id(QIDONG), &times);
        cluster
    };
    let mut cluster = five_agency_cluster();
    cluster.replay = None;
    // Version 0.2.0 asks for the field where no activity is known, so programs send it.
    let mut alone = held(cluster.clone());
    assert_eq!(recorder(&mut alone, &[("recorder", "王五")]), "王五（据填写；登记为recorder）");
    assert_eq!(recorder(&mut alone, &[("recorder", "recorder")]), "recorder");

    cluster.apply_ok("recorder", crate::activities::open_activity_command("A-7", "Q1"));
    assert_eq!(recorder(&mut cluster, &[]), "未登记（在场：张三、李四）", "either may have had the camera");
    let mut cluster = held(cluster);
    assert_eq!(recorder(&mut cluster, &[]), "recorder");
    let mut row = cluster.item_row(QIDONG);
    let word = LabelValue { value: "借给了李四".to_owned(), by: parse_id("recorder"), seq: RecordSeq(0) };
    row.labels.insert(DISOWNED.to_owned(), vec![word]);
    ITEMS.write(&mut cluster.rows, &item_id(QIDONG), &row);
    assert_eq!(recorder(&mut cluster, &[]), "recorder（持有人称非本人摄录）");
}

/// Two films of Qidong, of which no label gives the place.
fn cluster_with_two_unlabelled_films() -> Cluster {
    let mut cluster = five_agency_cluster();
    cluster.replay = None;
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(8, "Q1")));
    for number in [QIDONG, 8] {
        let mut film = cluster.item_row(number);
        film.labels.remove("place");
        ITEMS.write(&mut cluster.rows, &item_id(number), &film);
    }
    cluster
}

/// R-000-23: the register says of each film who recorded it, and where.
#[test]
fn r_000_23_what_is_typed_for_one_film_replaces_nothing_that_is_known_of_another() {
    let mut cluster = cluster_with_two_unlabelled_films();
    let times = ItemTimesRow { user: Some(parse_id("recorder")), ..ItemTimesRow::default() };
    ITEM_TIMES.write(&mut cluster.rows, &item_id(QIDONG), &times);
    let mut film = cluster.item_row(QIDONG);
    let place = LabelValue { value: "中山路".to_owned(), by: parse_id("recorder"), seq: RecordSeq(0) };
    film.labels.insert("place".to_owned(), vec![place]);
    ITEMS.write(&mut cluster.rows, &item_id(QIDONG), &film);

    let request =
        cluster.submit_request("legal", submit_command(RequestAct::Copy, &[QIDONG, 8], &[("reason", "附卷")]));
    cluster.approve("unit-head", request);
    let row = request::read(&cluster.rows, request).expect("reads");
    let rule = act_rule_of_request(&cluster.rows, &row).expect("reads");
    let mut registered = fields(&[("recorder", "钱某"), ("place", "别处")]);
    let missing = request::register::missing_fields(&cluster.rows, &row, &rule, &registered).expect("reads");
    registered.extend(missing.into_iter().map(|name| (name, "无".to_owned())));
    let begin = BeginSession { session: session_id(1), under: SessionRight::CopyOut(request), registered };
    cluster.apply_ok("keeper Q1", Command::BeginSession(begin));

    let begun = SESSIONS.read(&cluster.rows, &session_id(1)).expect("reads").expect("a session");
    let field = |name: &str, items: &[ItemId]| {
        let used = RegisteredUse {
            seq: begun.seq,
            at: cluster.wall,
            by: None,
            registered: &begun.registered,
            entered: begun.entered.as_ref(),
            items,
            sees_restricted: true,
        };
        let line = uses::build_register_line(&cluster.rows, &row, &used).expect("reads").expect("a register is named");
        line.fields.into_iter().find(|field| field.name == name).expect("Qidong asks for it")
    };
    let both = [item_id(QIDONG), item_id(8)];
    assert_eq!(field("place", &both).text, "中山路；别处（据填写）");
    let recorder = field("recorder", &both);
    assert_eq!(recorder.text, "recorder；钱某（据填写）");
    assert_eq!((recorder.typed.as_str(), recorder.typed_for), ("钱某", vec![item_id(8)]));
    assert_eq!(field("recorder", &both[..1]).text, "recorder", "for a reader who sees only the first film");

    let restrict = RestrictItem { item: both[0], kind: Some(RestrictionKind::NonDuty), reason: "申请".to_owned() };
    cluster.apply_ok("legal", restrict.into());
    let (registered, entered) = (&begun.registered, begun.entered.as_ref());
    let used = RegisteredUse {
        seq: begun.seq,
        at: cluster.wall,
        by: None,
        registered,
        entered,
        items: &both,
        sees_restricted: false,
    };
    let line = uses::build_register_line(&cluster.rows, &row, &used).expect("reads").expect("a register is named");
    assert!(line.fields.iter().any(|field| field.text == "不予显示；别处（据填写）"), "{line:?}");
    assert!(line.fields.iter().all(|field| !field.text.contains("中山路")), "{line:?}");
}

/// R-000-23: the register names the same people and place as the film's own record.
#[test]
fn r_000_23_a_typed_name_hides_no_officer_that_a_label_or_the_camera_gives() {
    let registered_texts = |labels: &[(&str, &str)], holder: Option<&str>| {
        let mut cluster = cluster_with_two_unlabelled_films();
        let times = ItemTimesRow { user: holder.map(parse_id), ..ItemTimesRow::default() };
        ITEM_TIMES.write(&mut cluster.rows, &item_id(8), &times);
        let mut film = cluster.item_row(8);
        film.labels.clear();
        for (name, value) in fields(labels) {
            film.labels.insert(name, vec![LabelValue { value, by: parse_id("recorder"), seq: RecordSeq(0) }]);
        }
        ITEMS.write(&mut cluster.rows, &item_id(8), &film);
        let line = register_line_after_copy_out(&mut cluster, &[8], "钱某");
        ["officers", "recorder", "place"].map(|name| line[name].clone())
    };
    let both = |known: &str| format!("钱某（据填写；登记为{known}）");
    assert_eq!(registered_texts(&[], None), ["钱某"; 3]);
    assert_eq!(
        registered_texts(&[("officer", "王强"), ("地点", "中山路")], None),
        ["王强", "王强", "中山路"].map(both)
    );
    assert_eq!(registered_texts(&[], Some("recorder"))[..2], ["recorder"; 2].map(both));
    let two = registered_texts(&[("officer", "王强"), ("执法人员", "李娜")], None);
    assert_eq!(two[..2], [both("李娜、王强"), "钱某".to_owned()], "either may have had the camera");
    assert_eq!(registered_texts(&[("officers", "李娜、王强")], None), two);
}

/// The texts of a copy's line, where whoever hands out types `typed` into each field that is asked for, and for 摄录人员.
fn register_line_after_copy_out(cluster: &mut Cluster, films: &[u8], typed: &str) -> BTreeMap<String, String> {
    let request = cluster.submit_request("legal", submit_command(RequestAct::Copy, films, &[("reason", "附卷")]));
    cluster.approve("unit-head", request);
    let row = request::read(&cluster.rows, request).expect("reads");
    let rule = act_rule_of_request(&cluster.rows, &row).expect("reads");
    let mut registered = fields(&[("recorder", typed)]);
    let missing = request::register::missing_fields(&cluster.rows, &row, &rule, &registered).expect("reads");
    registered.extend(missing.into_iter().map(|name| (name, typed.to_owned())));
    let begin = BeginSession { session: session_id(1), under: SessionRight::CopyOut(request), registered };
    cluster.apply_ok("keeper Q1", Command::BeginSession(begin));
    let begun = SESSIONS.read(&cluster.rows, &session_id(1)).expect("reads").expect("a session");
    let used = RegisteredUse {
        seq: begun.seq,
        at: cluster.wall,
        by: None,
        registered: &begun.registered,
        entered: begun.entered.as_ref(),
        items: &row.items,
        sees_restricted: true,
    };
    let line = uses::build_register_line(&cluster.rows, &row, &used).expect("reads").expect("a register is named");
    line.fields.into_iter().map(|field| (field.name, field.text)).collect()
}

/// The text and the typed part of `place`, after a copy whose request says 人民路. The first film gets `label` after the
/// approval.
fn registered_place_after_copy_out(films: &[u8], label: Option<&str>, restricted: Option<u8>) -> [String; 2] {
    let mut cluster = cluster_with_two_unlabelled_films();
    let form = [("reason", "附卷"), ("place", "人民路")];
    let request = cluster.submit_request("legal", submit_command(RequestAct::Copy, films, &form));
    cluster.approve("unit-head", request);
    if let Some(label) = label {
        let mut film = cluster.item_row(films[0]);
        let place = LabelValue { value: label.to_owned(), by: parse_id("recorder"), seq: RecordSeq(0) };
        film.labels.insert("place".to_owned(), vec![place]);
        ITEMS.write(&mut cluster.rows, &item_id(films[0]), &film);
    }
    let row = request::read(&cluster.rows, request).expect("reads");
    let rule = act_rule_of_request(&cluster.rows, &row).expect("reads");
    let missing = request::register::missing_fields(&cluster.rows, &row, &rule, &fields(&[])).expect("reads");
    let registered = missing.into_iter().map(|name| (name, "无".to_owned())).collect();
    let begin = BeginSession { session: session_id(1), under: SessionRight::CopyOut(request), registered };
    cluster.apply_ok("keeper Q1", Command::BeginSession(begin));
    if let Some(film) = restricted {
        let restrict =
            RestrictItem { item: item_id(film), kind: Some(RestrictionKind::NonDuty), reason: "申请".to_owned() };
        cluster.apply_ok("legal", restrict.into());
    }
    let begun = SESSIONS.read(&cluster.rows, &session_id(1)).expect("reads").expect("a session");
    let used = RegisteredUse {
        seq: begun.seq,
        at: cluster.wall,
        by: None,
        registered: &begun.registered,
        entered: begun.entered.as_ref(),
        items: &row.items,
        sees_restricted: false,
    };
    let line = uses::build_register_line(&cluster.rows, &row, &used).expect("reads").expect("a register is named");
    let place = line.fields.into_iter().find(|field| field.name == "place").expect("Qidong asks for it");
    [place.text, place.typed]
}

#[test]
fn what_is_typed_for_a_restricted_film_is_hidden_like_its_labels() {
    assert_eq!(registered_place_after_copy_out(&[QIDONG], None, None), ["人民路", "人民路"]);
    assert_eq!(registered_place_after_copy_out(&[QIDONG], None, Some(QIDONG)), ["不予显示", ""]);
    assert_eq!(registered_place_after_copy_out(&[QIDONG], Some("中山路"), Some(QIDONG)), ["不予显示", ""]);
    assert_eq!(registered_place_after_copy_out(&[QIDONG, 8], None, Some(8)), ["不予显示", ""]);
    assert_eq!(registered_place_after_copy_out(&[QIDONG, 8], Some("中山路"), Some(8)), ["中山路；不予显示", ""]);
}

#[test]
fn a_later_label_does_not_replace_the_approved_value_in_a_register() {
    assert_eq!(
        registered_place_after_copy_out(&[QIDONG], Some("中山路"), None),
        ["人民路（据填写；登记为中山路）", "人民路"]
    );
    assert_eq!(registered_place_after_copy_out(&[QIDONG], Some("人民路"), None), ["人民路", ""]);
}

pub(crate) fn register_custodian_command(unit: &str) -> Command {
    let name = format!("keeper {unit}");
    let (principal, key, roles) = (parse_id(&name), key_hash_of(&name), vec![Role::Custodian]);
    Command::RegisterPrincipal(RegisterPrincipal { principal, key, roles, unit: Some(parse_id(unit)) })
}

fn classify_item_command(of: u8, class: Class) -> Command {
    Command::ClassifyItem(ClassifyItem { item: item_id(of), class, basis: "定密".to_owned(), lifts: false })
}

fn approve_request_command(request: RequestId) -> Command {
    Command::ApproveRequest(ApproveRequest { request })
}

#[test]
fn r_004_17_what_is_secret_is_published_by_nobody() {
    let form = [("reason", "宣传"), ("recipient_kind", "society"), ("channel", "网站"), ("clearance", "x")];
    for (of, class, rule) in [
        (NEIQIU, Class::StateSecret, "R-004-19"),
        (NEIQIU, Class::TradeSecret, "R-004-19"),
        // The text does not speak of it, and it is a class all the same.
        (NEIQIU, Class::PersonalPrivacy, "G11"),
        (QIDONG, Class::StateSecret, "R-000-24"),
    ] {
        let mut cluster = five_agency_cluster();
        cluster.apply_ok("legal-2", classify_item_command(of, class));
        let refusal =
            cluster.assert_refused("legal", submit_request_command(RequestAct::Publish, of, &form), Reason::Restricted);
        assert!(refusal.rule == rule && refusal.message.render_english().contains(class.name()), "{refusal:?}");
    }
}

/// G11, R-002-19: classed while the request waits, it is refused at the next step.
#[test]
fn g11_a_class_that_forbids_an_act_ends_what_was_asked_before() {
    let toml = PROFILES[0].replacen("refuses = [\"publish\"]", "refuses = [\"view\", \"publish\"]", 1);
    assert_ne!(toml, PROFILES[0]);
    let mut cluster = Cluster::with_extra_profile(&toml);
    cluster.apply_ok("security", register_custodian_command("U5"));
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(1, "U5")));
    let request = cluster.submit_request("legal", submit_command(RequestAct::View, &[1], &JUDICIAL));
    cluster.apply_ok("legal-2", classify_item_command(1, Class::StateSecret));
    let refusal = cluster.assert_refused("head", approve_request_command(request), Reason::Restricted);
    assert!(refusal.rule == "R-000-24" && refusal.message.render_english().contains("state-secret"), "{refusal:?}");
    cluster.apply_ok("legal-2", classify_item_command(1, Class::Open));
    cluster.approve("head", request);
}

/// G11: a class may be lowered before everybody whom it asked for has signed, and nobody is left who could.
#[test]
fn g11_a_request_goes_on_where_a_lower_class_takes_the_last_missing_approval_away() {
    // Neiqiu asks for no approval for the dossier's copy, and its classes for one.
    let toml = PROFILES[4].replacen("code = \"trade_secret\"", "approvers = \"head\"\ncode = \"trade_secret\"", 1);
    assert_ne!(toml, PROFILES[4]);
    let copy = |request, number| {
        let (session, registered) = (session_id(number), Default::default());
        Command::BeginSession(BeginSession { session, under: SessionRight::CopyOut(request), registered })
    };
    let state = |cluster: &Cluster, request| {
        let row = request::read(&cluster.rows, request).expect("reads");
        request::status_at(&row, &act_rule_of_request(&cluster.rows, &row).expect("a rule"), cluster.wall).name()
    };
    let ask = || {
        let mut cluster = Cluster::with_extra_profile(&toml);
        cluster.apply_ok("station", Command::SealOriginal(small_original_seal(1, "U5")));
        cluster.apply_ok("legal-2", classify_item_command(1, Class::TradeSecret));
        let request = cluster.submit_request("recorder", submit_command(RequestAct::Copy, &[1], &[("reason", "附卷")]));
        assert_eq!(state(&cluster, request), "pending");
        cluster.assert_refused("custodian", copy(request, 1), Reason::ApprovalMissing);
        cluster.apply_ok("legal-2", classify_item_command(1, Class::Open));
        assert_eq!(state(&cluster, request), "approved");
        (cluster, request)
    };
    let (mut cluster, request) = ask();
    cluster.apply_ok("custodian", copy(request, 1));
    let (mut cluster, request) = ask();
    cluster.pass_time_and_tick(400 * DAY);
    assert_eq!(state(&cluster, request), "expired", "it is good for as long as it would have waited");
    cluster.assert_refused("custodian", copy(request, 1), Reason::GrantEnded);
}

#[test]
fn g11_a_class_adds_its_approvals_whenever_it_was_set() {
    let toml = PROFILES[0].replacen(
        "[acts.provide]\nrequesters = [\"legal\"]\napprovers = \"head\"",
        "[acts.provide]\nrequesters = [\"legal\"]\napprovers = \"approver\"",
        1,
    );
    assert_ne!(toml, PROFILES[0]);
    let form = [
        ("reason", "申请"),
        ("recipient_kind", "party"),
        ("receiving_org", "当事人"),
        ("receiver", "王某"),
        ("agent_id", "1"),
        ("letter_no", "2"),
    ];
    let missing = |cluster: &Cluster, row: &RequestRow| {
        describe_missing_approvals(row, &act_rule_of_request(&cluster.rows, row).expect("a rule"))
    };
    let copy = |number, request| {
        Command::BeginSession(BeginSession {
            session: session_id(number),
            under: SessionRight::CopyOut(request),
            registered: Default::default(),
        })
    };
    for classed_first in [true, false] {
        let mut cluster = Cluster::with_extra_profile(&toml);
        cluster.apply_ok("security", register_custodian_command("U5"));
        cluster.apply_ok("station", Command::SealOriginal(small_original_seal(1, "U5")));
        if classed_first {
            cluster.apply_ok("legal-2", classify_item_command(1, Class::TradeSecret));
        }
        let request = cluster.submit_request("legal", submit_command(RequestAct::Provide, &[1], &form));
        let row = cluster.approve("approver", request);
        if classed_first {
            assert_eq!(crate::fixture::english(&missing(&cluster, &row)), ["approval by head"]);
            cluster.assert_refused("keeper U5", copy(1, request), Reason::ApprovalMissing);
            cluster.approve("head", request);
            cluster.apply_ok("keeper U5", copy(2, request));
        } else {
            assert_eq!(crate::fixture::english(&missing(&cluster, &row)), [""; 0]);
            cluster.apply_ok("legal-2", classify_item_command(1, Class::TradeSecret));
            let refusal = cluster.assert_refused("keeper U5", copy(1, request), Reason::ApprovalMissing);
            assert!(refusal.remedy.render_english().contains("approval by head"), "{refusal:?}");
        }
    }
}

#[test]
fn standing_views_are_given_where_the_text_gives_them_and_nowhere_else() {
    let mut cluster = five_agency_cluster();
    for (number, who, of) in [(1, "unit-head", QIDONG), (2, "legal", NEIQIU), (3, "unit-head", NEIQIU)] {
        cluster.apply_ok(who, standing_view_command(number, of));
    }
    for (who, of, rule) in [
        // Nothing says yet whose activity it is, what was drawn or what was handed over.
        ("recorder", QIDONG, "R-000-20"),
        ("inspector", QIDONG, "R-000-27"),
        ("inspector", XIAMEN, "R-003-6d"),
        ("legal", XIAMEN, "R-003-5d"),
        ("legal", QIDONG, "R-000-27"),
        ("approver", QIDONG, "C5"),
        ("legal", RENFANG, "R-001-15"),
        ("legal", SHIER, "R-002-16"),
        ("unit-head", SHIER, "R-002-16"),
    ] {
        let refusal = cluster.assert_refused(who, standing_view_command(9, of), Reason::ApprovalMissing);
        assert_eq!(refusal.rule, rule, "{who}: {refusal:?}");
    }
}

fn copy_out_command(number: u8, request: RequestId, registered: &[(&str, &str)]) -> Command {
    let under = SessionRight::CopyOut(request);
    Command::BeginSession(BeginSession { session: session_id(number), under, registered: fields(registered) })
}

#[test]
fn whoever_hands_out_completes_the_register_and_nobody_approves_again_r_000_25a() {
    let mut cluster = five_agency_cluster();
    let form = pairs_without_field(&JUDICIAL, "viewer");
    let request = cluster.submit_request("legal", submit_command(RequestAct::View, &[QIDONG], &form));
    cluster.approve("head", request);
    let under = SessionRight::View(request, item_id(QIDONG));
    let with = |number, pairs: &[(&str, &str)]| {
        let registered = fields(pairs);
        Command::BeginSession(BeginSession { session: session_id(number), under: under.clone(), registered })
    };
    cluster.assert_refused("keeper Q1", with(1, &[]), Reason::FieldMissing);
    cluster.assert_refused("keeper Q1", with(1, &[("viewer", "李四"), ("colour", "red")]), Reason::InvalidArgument);
    // Nobody changes what was approved, or dates a viewing back.
    let other = with(1, &[("viewer", "李四"), ("viewer_org", "某公司")]);
    cluster.assert_refused("keeper Q1", other, Reason::InvalidArgument);
    cluster.assert_refused("keeper Q1", with(1, &[("viewer", "李四"), ("viewed_at", "昨天")]), Reason::InvalidArgument);
    cluster.apply_ok("keeper Q1", with(1, &[("viewer", "李四")]));
    let session = SESSIONS.read(&cluster.rows, &session_id(1)).expect("reads").expect("it began");
    assert_eq!(session.registered, fields(&[("viewer", "李四")]));
}

#[test]
fn the_copy_for_ones_own_dossier_goes_through_r_000_23_r_002_15_r_004_15() {
    let why = ("reason", "刻录光盘附卷");
    for (of, keeper, pairs, approver, registered) in [
        (
            QIDONG,
            "keeper Q1",
            vec![why],
            Some("head of Q1"),
            vec![
                ("officers", "王某、李某"),
                ("recorder", "王某"),
                ("place", "人民中路"),
                ("production_method", "光盘刻录"),
                ("purpose_of_proof", "占道经营事实"),
                ("transcript", "见询问笔录"),
            ],
        ),
        (SHIER, "keeper S1", vec![why, ("purpose", "evidence")], None, vec![]),
        (NEIQIU, "keeper N1", vec![why], None, vec![]),
    ] {
        let head = RegisterPrincipal {
            principal: parse_id("head of Q1"),
            key: key_hash_of("head of Q1"),
            roles: vec![Role::UnitHead],
            unit: Some(parse_id("Q1")),
        };
        let mut cluster = five_agency_cluster_with_people(vec![head]);
        let request = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[of], &pairs));
        if let Some(approver) = approver {
            cluster.assert_refused(keeper, copy_out_command(1, request, &registered), Reason::ApprovalMissing);
            cluster.approve(approver, request);
            // What the cluster knows of the recording is not asked for.
            let refusal = cluster.assert_refused(keeper, copy_out_command(1, request, &[]), Reason::FieldMissing);
            assert!(
                !refusal.message.render_english().contains("rec_start")
                    && !refusal.message.render_english().contains("device_no"),
                "{refusal:?}"
            );
        }
        // Whoever asked hands nothing out to themselves, approval or not.
        cluster.assert_refused("legal", copy_out_command(1, request, &registered), Reason::RoleNotAllowed);
        cluster.apply_ok(keeper, copy_out_command(1, request, &registered));
    }
}

#[test]
fn a_class_asks_for_its_approval_where_the_text_asks_for_none_g11() {
    let toml = PROFILES[2].replacen("[[confidentiality]]\n", "[[confidentiality]]\napprovers = \"head\"\n", 1);
    let mut cluster = Cluster::with_extra_profile(&toml);
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(1, "U5")));
    cluster.apply_ok("legal-2", classify_item_command(1, Class::StateSecret));
    let pairs = [("reason", "附卷"), ("purpose", "evidence")];
    let request = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[1], &pairs));
    cluster.assert_refused("custodian", copy_out_command(1, request, &[]), Reason::ApprovalMissing);
    cluster.approve("head", request);
    cluster.apply_ok("custodian", copy_out_command(1, request, &[]));
}

#[test]
fn what_was_handed_out_is_kept_until_two_offices_release_it_r_000_25b() {
    let mut cluster = five_agency_cluster();
    let form = [
        ("reason", "移送"),
        ("recipient_kind", "police"),
        ("letter_no", "公函3号"),
        ("agent_id", "警号110"),
        ("receiving_org", "市公安局"),
        ("receiver", "周某"),
    ];
    let request = cluster.submit_request("legal", submit_command(RequestAct::Transfer, &[QIDONG], &form));
    cluster.approve("head", request);
    cluster.pass_months(7);
    assert_eq!(cluster.refusal_to_dispose(QIDONG), None, "six months are over");
    let request = cluster.submit_request("legal", submit_command(RequestAct::Transfer, &[QIDONG], &form));
    cluster.approve("head", request);
    cluster.apply_ok("keeper Q1", copy_out_command(1, request, &[]));
    let refusal = cluster.refusal_to_dispose(QIDONG).expect("复制留存");
    assert!(
        refusal.reason == Reason::HoldActive && refusal.message.render_english().contains("市公安局"),
        "{refusal:?}"
    );
    // Somebody else's matter cannot take the name of a request.
    let scope = HoldScope { items: vec![item_id(QIDONG)], ..HoldScope::default() };
    let (authority, reason) = ("x".to_owned(), "x".to_owned());
    let taken = PlaceHold { hold: parse_id("REQ-9"), authority, document: String::new(), reason, scope };
    cluster.assert_refused("legal", Command::PlaceHold(Box::new(taken)), Reason::InvalidArgument);
    let release =
        Command::ReleaseHold(ReleaseHold { hold: parse_id(&request.to_string()), reason: "已结案".to_owned() });
    cluster.apply_ok("legal", release.clone());
    assert!(cluster.refusal_to_dispose(QIDONG).is_some(), "one office alone releases nothing");
    cluster.apply_ok("head", release);
    // The session of the copy-out may still be reading.
    cluster.pass_months(2);
    assert_eq!(cluster.refusal_to_dispose(QIDONG), None);
}

#[test]
fn a_sentence_that_says_the_contrary_names_no_purpose() {
    let mut cluster = five_agency_cluster();
    let pairs = [("reason", "x"), ("purpose", "不作为证据使用")];
    cluster.assert_refused("legal", submit_request_command(RequestAct::Copy, SHIER, &pairs), Reason::FieldMissing);
    let pairs = [("reason", "x"), ("purpose", "作为证据")];
    cluster.submit_request("legal", submit_command(RequestAct::Copy, &[SHIER], &pairs));
}

#[test]
fn a_later_class_closes_its_item_alone_to_a_grant_and_to_a_view_on_duty() {
    use strongroom_custody::request::{
        self,
        reading::{self, ReadingRight},
    };
    // Neiqiu asks for no approval for the dossier's copy, and its classes for one.
    let toml = PROFILES[4].replacen("code = \"trade_secret\"", "approvers = \"head\"\ncode = \"trade_secret\"", 1);
    assert_ne!(toml, PROFILES[4]);
    let mut cluster = Cluster::with_extra_profile(&toml);
    for number in [1, 2] {
        cluster.apply_ok("station", Command::SealOriginal(small_original_seal(number, "U5")));
    }
    let asked = cluster.submit_request("recorder", submit_command(RequestAct::Copy, &[1, 2], &[("reason", "附卷")]));
    let grant = request::read(&cluster.rows, asked).expect("reads");
    cluster.apply_ok("legal-2", classify_item_command(1, Class::TradeSecret));
    cluster.apply_ok("legal-2", classify_item_command(2, Class::Open));
    for way in [ReadingRight::Duty, ReadingRight::Grant(&grant)] {
        assert_eq!(
            [1, 2].map(|it| reading::check_readable(&cluster.rows, way, item_id(it)).is_ok()),
            [false, true],
            "{way:?}"
        );
    }
    cluster.apply_ok("legal-2", classify_item_command(2, Class::PersonalPrivacy));
    assert!(
        reading::check_readable(&cluster.rows, ReadingRight::Grant(&grant), item_id(2)).is_ok(),
        "the profile asks nothing for this class"
    );
}
