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
    cameras::{agency, film, holds, is_held, log, misfiled, unit_of},
    devices, disposals,
    fixture::{Cluster, DAY, HOUR, START, id, item},
    holds::on_query,
    inboxes::told,
    stations,
};

pub(crate) fn to(device: &str, items: &[u8]) -> Command {
    let items = items.iter().copied().map(item).collect();
    CorrectCamera { device: id(device), items, reason: "上传时选错".to_owned() }.into()
}

fn correct(cluster: &mut Cluster, device: &str) {
    assert!(matches!(cluster.done("legal", to(device, &[1])), Answer::Signed(_, false)));
    assert!(matches!(cluster.done("head", to(device, &[1])), Answer::Signed(_, true)));
}

/// `recorder` has D1 and `recorder-u1` has A1001. Film 1 and its log 2 are named for A1001, and were sent as D1's.
fn with_slip(before_upload: impl FnOnce(&mut Cluster)) -> Cluster {
    let (mut cluster, device) = (agency(), || id("A1001"));
    let (device_type, brand_model) = (DeviceType::Bwc, "x".to_owned());
    cluster.done(
        "custodian",
        AddDevice { device: device(), unit: id("U1"), device_type, brand_model, asset: None }.into(),
    );
    let (accessories, content) = Default::default();
    let offer = OfferDevice {
        device: device(),
        way: Way::Issue,
        to: Some(id("recorder-u1")),
        accessories,
        content,
        un_ingested: None,
    };
    cluster.done("custodian", offer.into());
    cluster.done("recorder-u1", AnswerOffer { device: device(), declined: None }.into());
    cluster.done("custodian", devices::issue("recorder"));
    cluster.done("recorder", devices::accept());
    let start = cluster.wall.plus_ms(HOUR);
    cluster.pass(2 * HOUR);
    before_upload(&mut cluster);
    for (mut file, name) in [(film(1, start), "A1001_1.MP4"), (log(2, 1, start), "A1001_1.GPS")] {
        name.clone_into(&mut file.open.description.file_name);
        cluster.done("station", file.into());
    }
    cluster
}

/// Its camera, its officer, and whether the camera is disputed.
fn filed(cluster: &Cluster, number: u8) -> String {
    let (row, user) = (cluster.item(number), activity::times(&cluster.rows, item(number)).expect("reads").user);
    let is_disputed = row.findings.iter().any(|found| found == "DEVICE_DISPUTED");
    format!("{} {} {is_disputed}", row.description.device, user.map(|it| it.to_string()).unwrap_or_default())
}

#[test]
fn a_film_and_its_log_count_for_the_right_officer_once_two_offices_have_signed() {
    let mut cluster = with_slip(|_| {});
    cluster.done("legal", to("A1001", &[1]));
    cluster.refused("legal", to("A1001", &[1]), Reason::SamePerson);
    cluster.refused("legal-2", to("A1001", &[1]), Reason::RoleNotAllowed);
    assert_eq!([filed(&cluster, 1), told(&cluster, Kind::CorrectCamera)], ["D1 recorder true", "head"]);
    cluster.done("head", to("A1001", &[1]));
    assert_eq!([1, 2].map(|it| filed(&cluster, it)), ["A1001 recorder-u1 false"; 2]);
    assert_eq!([cluster.item(1).as_sealed().device.to_string(), told(&cluster, Kind::CorrectCamera)], ["D1", ""]);
    let listed = |camera| ITEMS_BY_DEVICE.scan(&cluster.rows, &id::<DeviceId>(camera), None, 9).expect("reads").len();
    assert_eq!(["D1", "A1001"].map(listed), [0, 2]);
    cluster.refused("legal", to("A1001", &[1]), Reason::WrongState);
}

#[test]
fn a_card_that_comes_again_under_the_wrong_camera_gives_no_second_item() {
    let mut cluster = with_slip(|_| {});
    correct(&mut cluster, "A1001");
    let mut again = film(1, cluster.item(1).description.recorded_start);
    (again.open.item, again.open.description.file_name) = (item(9), "A1001_1.MP4".to_owned());
    assert!(matches!(cluster.done("station", again.into()), Answer::Sealed(same, ..) if same == item(1)));
    assert_eq!(filed(&cluster, 1), "A1001 recorder-u1 false");
}

#[test]
fn confirming_the_camera_ends_the_finding_and_changes_nothing_else() {
    let mut cluster = with_slip(|_| {});
    correct(&mut cluster, "D1");
    assert_eq!([1, 2].map(|it| filed(&cluster, it)), ["D1 recorder false"; 2]);
}

#[test]
fn holds_on_either_camera_or_officer_cover_the_item() {
    let by_camera = |camera| HoldQuery { device: Some(id(camera)), ..HoldQuery::default() };
    let by_word = |word: &str| HoldQuery { text: word.to_owned(), ..HoldQuery::default() };
    for query in [by_camera("D2"), by_camera("A1001"), by_camera("D1"), by_word("recorder-u1")] {
        let mut cluster = with_slip(|_| {});
        ["A1001", "D2"].into_iter().for_each(|camera| correct(&mut cluster, camera));
        cluster.done("legal", on_query("H", query));
        assert_eq!([1, 2].map(|it| is_held(&cluster, it)), [true; 2]);
    }
}

#[test]
fn another_units_camera_adds_that_units_holds_and_minimum_for_good_and_moves_nothing() {
    let mut cluster = with_slip(|_| {});
    correct(&mut cluster, "D2");
    assert_eq!((unit_of(&cluster, 1), misfiled(&cluster)), ("U1".to_owned(), vec!["1 U2".to_owned()]));
    correct(&mut cluster, "D1");
    let year = cluster.item(1).retention.start.plus_months_rounded_up(12);
    assert_eq!((holds(&cluster, 1), retention::effective_until(&cluster.kept(1))), ([true, true, false], Some(year)));
}

#[test]
fn what_arrived_while_either_camera_was_sealed_is_a_suspected_secret() {
    for camera in ["D1", "A1001"] {
        let (envelope, reason) = ("E1".to_owned(), "疑似涉密".to_owned());
        let seal = SealDevice { device: id(camera), envelope, found_by: id("custodian"), reason, activity: None };
        let mut cluster = with_slip(|cluster| drop(cluster.done("custodian", seal.into())));
        correct(&mut cluster, "A1001");
        assert!(keeping::in_effect(&cluster.rows, item(1)).expect("reads").is_guarded(), "{camera}");
    }
}

#[test]
fn a_number_that_is_registered_later_does_not_undo_the_correction() {
    let (mut cluster, mut seal) = (agency(), film(1, START));
    seal.open.description.device = id("X9");
    cluster.done("station", seal.into());
    correct(&mut cluster, "D2");
    cluster.done("custodian", stations::number("D1", &["X9"]));
    assert_eq!((cluster.item(1).description.device, cluster.item(1).quarantined), (id("D2"), true));
}

#[test]
fn a_signature_counts_for_one_registered_camera_and_thirty_days_unless_it_is_disowned() {
    let mut cluster = with_slip(|_| {});
    cluster.refused("legal", to("A1001", &[]), Reason::InvalidArgument);
    for camera in ["X9", "desk"] {
        cluster.refused("legal", to(camera, &[1]), Reason::NotFound);
    }
    cluster.refused("legal-u2", to("A1001", &[1]), Reason::OutsideUnit);
    let assent = RecordSeq(cluster.records.len() as u64);
    cluster.done("legal", to("A1001", &[1]));
    let [mut other, mut lapsed, mut disowned] = std::array::from_fn(|_| cluster.clone());
    lapsed.pass(31 * DAY);
    disowned.done("legal", DisownDecision { assent, reason: "非本人".to_owned() }.into());
    for (cluster, camera) in [(&mut other, "D2"), (&mut lapsed, "A1001"), (&mut disowned, "A1001")] {
        assert!(matches!(cluster.done("head", to(camera, &[1])), Answer::Signed(_, false)));
    }
}

#[test]
fn an_item_in_a_proposed_disposal_keeps_its_camera() {
    let mut cluster = agency();
    cluster.done("station", film(1, START).into());
    cluster.pass_months(13);
    cluster.done("archivist", disposals::propose(&[1]));
    cluster.refused("legal", to("D2", &[1]), Reason::InDisposal);
}
