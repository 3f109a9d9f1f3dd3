//! Two people correct the camera of an item, and nothing that protects it ends.

use strongroom_custody::{
    Answer, Command,
    command::{AddDevice, CorrectCamera, DisownDecision, OfferDevice, SealDevice},
    field::{
        activity,
        device::row::{AnswerOffer, Way},
    },
    item::{index::ITEMS_BY_DEVICE, query::HoldQuery},
    keeping, retention,
};
use strongroom_profile::{equipment::DeviceType, inbox::Kind};
use strongroom_types::{DeviceId, Reason, RecordSeq};

use crate::{
    cameras::{
        cluster_with_unit_staff, companion_log_seal, film_seal, held_by_each_units_query, is_held,
        misfiled_items_with_right_unit, unit_of_item,
    },
    devices, disposals,
    fixture::{Cluster, DAY, HOUR, START, item_id, parse_id},
    holds::hold_on_query,
    inboxes::people_with_entry_kind,
    stations,
};

pub(crate) fn correct_camera_command(device: &str, items: &[u8]) -> Command {
    let items = items.iter().copied().map(item_id).collect();
    CorrectCamera { device: parse_id(device), items, reason: "上传时选错".to_owned() }.into()
}

fn correct_with_both_signatures(cluster: &mut Cluster, device: &str) {
    assert!(matches!(cluster.apply_ok("legal", correct_camera_command(device, &[1])), Answer::Signed(_, false)));
    assert!(matches!(cluster.apply_ok("head", correct_camera_command(device, &[1])), Answer::Signed(_, true)));
}

/// `recorder` has D1 and `recorder-u1` has A1001. Film 1 and its log 2 are named for A1001, and were sent as D1's.
fn cluster_with_wrong_camera(before_upload: impl FnOnce(&mut Cluster)) -> Cluster {
    let (mut cluster, device) = (cluster_with_unit_staff(), || parse_id("A1001"));
    let (device_type, brand_model) = (DeviceType::Bwc, "x".to_owned());
    cluster.apply_ok(
        "custodian",
        AddDevice { device: device(), unit: parse_id("U1"), device_type, brand_model, asset: None }.into(),
    );
    let (accessories, content) = Default::default();
    let offer = OfferDevice {
        device: device(),
        way: Way::Issue,
        to: Some(parse_id("recorder-u1")),
        accessories,
        content,
        un_ingested: None,
    };
    cluster.apply_ok("custodian", offer.into());
    cluster.apply_ok("recorder-u1", AnswerOffer { device: device(), declined: None }.into());
    cluster.apply_ok("custodian", devices::issue_device_command("recorder"));
    cluster.apply_ok("recorder", devices::accept_offer_command());
    let start = cluster.wall.plus_ms(HOUR);
    cluster.pass_time_and_tick(2 * HOUR);
    before_upload(&mut cluster);
    for (mut file, name) in [(film_seal(1, start), "A1001_1.MP4"), (companion_log_seal(2, 1, start), "A1001_1.GPS")] {
        name.clone_into(&mut file.open.description.file_name);
        cluster.apply_ok("station", file.into());
    }
    cluster
}

/// Its camera, its officer, and whether the camera is disputed.
fn describe_camera_and_officer(cluster: &Cluster, number: u8) -> String {
    let (row, user) =
        (cluster.item_row(number), activity::item_times(&cluster.rows, item_id(number)).expect("reads").user);
    let is_disputed = row.findings.iter().any(|found| found == "DEVICE_DISPUTED");
    format!("{} {} {is_disputed}", row.description.device, user.map(|it| it.to_string()).unwrap_or_default())
}

#[test]
fn a_film_and_its_log_count_for_the_right_officer_once_two_offices_have_signed() {
    let mut cluster = cluster_with_wrong_camera(|_| {});
    cluster.apply_ok("legal", correct_camera_command("A1001", &[1]));
    cluster.assert_refused("legal", correct_camera_command("A1001", &[1]), Reason::SamePerson);
    cluster.assert_refused("legal-2", correct_camera_command("A1001", &[1]), Reason::RoleNotAllowed);
    assert_eq!(
        [describe_camera_and_officer(&cluster, 1), people_with_entry_kind(&cluster, Kind::CorrectCamera)],
        ["D1 recorder true", "head"]
    );
    cluster.apply_ok("head", correct_camera_command("A1001", &[1]));
    assert_eq!([1, 2].map(|it| describe_camera_and_officer(&cluster, it)), ["A1001 recorder-u1 false"; 2]);
    assert_eq!(
        [
            cluster.item_row(1).description_as_sealed().device.to_string(),
            people_with_entry_kind(&cluster, Kind::CorrectCamera)
        ],
        ["D1", ""]
    );
    let listed =
        |camera| ITEMS_BY_DEVICE.scan(&cluster.rows, &parse_id::<DeviceId>(camera), None, 9).expect("reads").len();
    assert_eq!(["D1", "A1001"].map(listed), [0, 2]);
    cluster.assert_refused("legal", correct_camera_command("A1001", &[1]), Reason::WrongState);
}

#[test]
fn a_card_that_comes_again_under_the_wrong_camera_gives_no_second_item() {
    let mut cluster = cluster_with_wrong_camera(|_| {});
    correct_with_both_signatures(&mut cluster, "A1001");
    let mut again = film_seal(1, cluster.item_row(1).description.recorded_start);
    (again.open.item, again.open.description.file_name) = (item_id(9), "A1001_1.MP4".to_owned());
    assert!(matches!(cluster.apply_ok("station", again.into()), Answer::Sealed(same, ..) if same == item_id(1)));
    assert_eq!(describe_camera_and_officer(&cluster, 1), "A1001 recorder-u1 false");
}

#[test]
fn confirming_the_camera_ends_the_finding_and_changes_nothing_else() {
    let mut cluster = cluster_with_wrong_camera(|_| {});
    correct_with_both_signatures(&mut cluster, "D1");
    assert_eq!([1, 2].map(|it| describe_camera_and_officer(&cluster, it)), ["D1 recorder false"; 2]);
}

#[test]
fn holds_on_either_camera_or_officer_cover_the_item() {
    let by_camera = |camera| HoldQuery { device: Some(parse_id(camera)), ..HoldQuery::default() };
    let by_word = |word: &str| HoldQuery { text: word.to_owned(), ..HoldQuery::default() };
    for query in [by_camera("D2"), by_camera("A1001"), by_camera("D1"), by_word("recorder-u1")] {
        let mut cluster = cluster_with_wrong_camera(|_| {});
        ["A1001", "D2"].into_iter().for_each(|camera| correct_with_both_signatures(&mut cluster, camera));
        cluster.apply_ok("legal", hold_on_query("H", query));
        assert_eq!([1, 2].map(|it| is_held(&cluster, it)), [true; 2]);
    }
}

#[test]
fn another_units_camera_adds_that_units_holds_and_minimum_for_good_and_moves_nothing() {
    let mut cluster = cluster_with_wrong_camera(|_| {});
    correct_with_both_signatures(&mut cluster, "D2");
    assert_eq!(
        (unit_of_item(&cluster, 1), misfiled_items_with_right_unit(&cluster)),
        ("U1".to_owned(), vec!["1 U2".to_owned()])
    );
    correct_with_both_signatures(&mut cluster, "D1");
    let year = cluster.item_row(1).retention.start.plus_months_rounded_up(12);
    assert_eq!(
        (held_by_each_units_query(&cluster, 1), retention::effective_until(&cluster.reasons_to_keep(1))),
        ([true, true, false], Some(year))
    );
}

#[test]
fn what_arrived_while_either_camera_was_sealed_is_a_suspected_secret() {
    for camera in ["D1", "A1001"] {
        let (envelope, reason) = ("E1".to_owned(), "疑似涉密".to_owned());
        let seal =
            SealDevice { device: parse_id(camera), envelope, found_by: parse_id("custodian"), reason, activity: None };
        let mut cluster = cluster_with_wrong_camera(|cluster| drop(cluster.apply_ok("custodian", seal.into())));
        correct_with_both_signatures(&mut cluster, "A1001");
        assert!(keeping::protection_in_effect(&cluster.rows, item_id(1)).expect("reads").is_text_hidden(), "{camera}");
    }
}

#[test]
fn a_number_that_is_registered_later_does_not_undo_the_correction() {
    let (mut cluster, mut seal) = (cluster_with_unit_staff(), film_seal(1, START));
    seal.open.description.device = parse_id("X9");
    cluster.apply_ok("station", seal.into());
    correct_with_both_signatures(&mut cluster, "D2");
    cluster.apply_ok("custodian", stations::number_device_command("D1", &["X9"]));
    assert_eq!((cluster.item_row(1).description.device, cluster.item_row(1).quarantined), (parse_id("D2"), true));
}

#[test]
fn a_signature_counts_for_one_registered_camera_and_thirty_days_unless_it_is_disowned() {
    let mut cluster = cluster_with_wrong_camera(|_| {});
    cluster.assert_refused("legal", correct_camera_command("A1001", &[]), Reason::InvalidArgument);
    for camera in ["X9", "desk"] {
        cluster.assert_refused("legal", correct_camera_command(camera, &[1]), Reason::NotFound);
    }
    cluster.assert_refused("legal-u2", correct_camera_command("A1001", &[1]), Reason::OutsideUnit);
    let assent = RecordSeq(cluster.records.len() as u64);
    cluster.apply_ok("legal", correct_camera_command("A1001", &[1]));
    let [mut other, mut lapsed, mut disowned] = std::array::from_fn(|_| cluster.clone());
    lapsed.pass_time_and_tick(31 * DAY);
    disowned.apply_ok("legal", DisownDecision { assent, reason: "非本人".to_owned() }.into());
    for (cluster, camera) in [(&mut other, "D2"), (&mut lapsed, "A1001"), (&mut disowned, "A1001")] {
        assert!(matches!(cluster.apply_ok("head", correct_camera_command(camera, &[1])), Answer::Signed(_, false)));
    }
}

#[test]
fn an_item_in_a_proposed_disposal_keeps_its_camera() {
    let mut cluster = cluster_with_unit_staff();
    cluster.apply_ok("station", film_seal(1, START).into());
    cluster.pass_months(13);
    cluster.apply_ok("archivist", disposals::propose_disposal_command(&[1]));
    cluster.assert_refused("legal", correct_camera_command("D2", &[1]), Reason::InDisposal);
}
