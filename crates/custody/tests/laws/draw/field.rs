//! Draws what happens to cameras and visits, and what case systems say of them.

use strongroom_custody::{
    command::{
        AcknowledgeNotice, AddPhase, AnswerDoubts, AnswerOffer, AttachItem, CorrectActivity, DockDevice, MoveDevice,
        NumberDevice, OpenActivity, PostMatters, ReportLoss, RestoreDevice, SealDevice, SetMoment,
    },
    field::{
        activity::row::{CorrectedField, Moment, Officer},
        device::{
            self,
            row::{Docking, Way},
        },
        matter::{DOUBTS, Matter},
        notice::NOTICES,
    },
};

use crate::{
    agency::{self, CAMERAS, CASES, HOUR, MINUTE, OFFICERS, PARTIES, PLACES, UNITS, VISITS, id, why},
    draw::{Hand, by},
    footage::Recording,
    world::Step,
};

pub(crate) fn add_device(_: &mut Hand<'_>) -> Option<Step> {
    by("custodian", agency::camera(Recording(2)))
}

pub(crate) fn number_device(hand: &mut Hand<'_>) -> Option<Step> {
    by("custodian", NumberDevice { device: id(hand.dice.of(&CAMERAS[..2])), numbers: vec![id(CAMERAS[2])] })
}

pub(crate) fn move_device(hand: &mut Hand<'_>) -> Option<Step> {
    by(
        "custodian",
        MoveDevice { device: id(hand.focus.camera()), to: id(hand.dice.of(&UNITS)), reason: why(), since: None },
    )
}

pub(crate) fn offer_device(hand: &mut Hand<'_>) -> Option<Step> {
    let (camera, to) = (hand.focus.camera(), hand.dice.of(&OFFICERS));
    let place = device::custody(&hand.world.rows, &id(camera)).expect("reads").place;
    match OFFICERS.into_iter().find(|name| *name == place.holder()) {
        Some(holder) => by(holder, agency::offer(camera, Way::HandOver, to)),
        None => by("custodian", agency::offer(camera, Way::Issue, to)),
    }
}

pub(crate) fn answer_offer(hand: &mut Hand<'_>) -> Option<Step> {
    let device = id(hand.focus.camera());
    let to = device::custody(&hand.world.rows, &device).expect("reads").offer?.to?;
    by(OFFICERS.into_iter().find(|name| *name == to.as_str())?, AnswerOffer { device, declined: None })
}

pub(crate) fn dock_device(hand: &mut Hand<'_>) -> Option<Step> {
    let docking = Docking {
        offset_ms: Some(hand.dice.of(&[0, 0, -2, 2]) * HOUR),
        against: why(),
        battery_percent: None,
        free_bytes: None,
        un_ingested: 0,
        shows_time: None,
        at_station: None,
    };
    by("station", DockDevice { device: id(hand.focus.camera()), docking })
}

pub(crate) fn report_loss(hand: &mut Hand<'_>) -> Option<Step> {
    by("custodian", ReportLoss { device: id(hand.focus.camera()), noticed_at: hand.world.now, circumstances: why() })
}

pub(crate) fn seal_device(hand: &mut Hand<'_>) -> Option<Step> {
    let (device, found_by) = (id(hand.focus.camera()), id(hand.focus.officer()));
    by("station", SealDevice { device, envelope: why(), found_by, reason: why(), activity: None })
}

/// Seals the camera that [`number_first_camera`] gives a second number.
pub(crate) fn seal_first_camera(hand: &mut Hand<'_>) -> Option<Step> {
    seal_device(&mut Hand { focus: Recording(0), ..*hand })
}

pub(crate) fn number_first_camera(_: &mut Hand<'_>) -> Option<Step> {
    by("custodian", NumberDevice { device: id(CAMERAS[0]), numbers: vec![id(CAMERAS[2])] })
}

pub(crate) fn restore_first_camera(_: &mut Hand<'_>) -> Option<Step> {
    by("secrecy", RestoreDevice { device: id(CAMERAS[0]), note: why() })
}

pub(crate) fn restore_device(hand: &mut Hand<'_>) -> Option<Step> {
    by(hand.dice.of(&["secrecy", "custodian"]), RestoreDevice { device: id(hand.focus.camera()), note: why() })
}

pub(crate) fn open_activity(hand: &mut Hand<'_>) -> Option<Step> {
    let open = OpenActivity {
        activity: id(hand.dice.of(&VISITS[..2])),
        unit: id(hand.focus.unit()),
        kind: why(),
        officers: officers(hand),
        place: hand.dice.of(&PLACES).to_owned(),
        started_at: hand.start(),
        matter: why(),
        party: hand.dice.of(&PARTIES).to_owned(),
        document: None,
        angles: Vec::new(),
    };
    by("legal", Box::new(open))
}

pub(crate) fn add_phase(hand: &mut Hand<'_>) -> Option<Step> {
    let (activity, place) = (hand.visit()?, hand.dice.of(&PLACES).to_owned());
    by("legal", AddPhase { activity, name: why(), place, started_at: hand.start(), ended_at: None })
}

pub(crate) fn set_moment(hand: &mut Hand<'_>) -> Option<Step> {
    let (activity, at) = (hand.visit()?, hand.start().plus_ms(HOUR));
    by("legal", SetMoment { activity, moment: hand.dice.of(&Moment::ALL), at, reason: why(), delay: None })
}

pub(crate) fn correct_activity(hand: &mut Hand<'_>) -> Option<Step> {
    let to = match hand.dice.below(3) {
        0 => CorrectedField::Party(hand.dice.of(&PARTIES).to_owned()),
        1 => CorrectedField::Place(hand.dice.of(&PLACES).to_owned()),
        _ => CorrectedField::Officers(officers(hand)),
    };
    by("legal", CorrectActivity { activity: hand.visit()?, to, reason: why() })
}

pub(crate) fn attach_item(hand: &mut Hand<'_>) -> Option<Step> {
    let (activity, detach) = (hand.visit()?, hand.dice.one_in(3).then(why));
    by("legal", AttachItem { activity, item: hand.item()?, phase: None, angle: None, detach })
}

pub(crate) fn acknowledge_notice(hand: &mut Hand<'_>) -> Option<Step> {
    let notice = hand.row(hand.world.list(&NOTICES), |row| row.seen.is_none().then_some(row.seq))?;
    by("unit-head", AcknowledgeNotice { unit: notice.unit, notice: notice.seq, opinion: why() })
}

pub(crate) fn post_matters(hand: &mut Hand<'_>) -> Option<Step> {
    let (system, activity) = hand.dice.of(&[("system", VISITS[2]), ("system-2", VISITS[3])]);
    let start = hand.start().plus_ms(hand.dice.of(&[0, 0, 0, 15, -120]) * MINUTE);
    let matter = Matter {
        activity: id(activity),
        unit: id(hand.focus.unit()),
        kind: why(),
        officers: officers(hand),
        start,
        end: start.plus_ms(HOUR),
        place: hand.dice.of(&PLACES).to_owned(),
        title: why(),
        party: hand.dice.of(&PARTIES).to_owned(),
        case: hand.dice.one_in(2).then(|| id(hand.dice.of(&CASES))),
        labels: Default::default(),
        trusts_clocks: !hand.dice.one_in(4),
    };
    by(system, PostMatters { matters: vec![matter], is_complete: hand.dice.one_in(3) })
}

pub(crate) fn answer_doubts(hand: &mut Hand<'_>) -> Option<Step> {
    let doubts = hand.world.list(&DOUBTS).into_iter().map(|doubt| (doubt.item, doubt.matters));
    let (item, matters) = hand.dice.among(doubts)?;
    let activity = hand.dice.among(matters).filter(|_| !hand.dice.one_in(3));
    by("custodian", AnswerDoubts { items: vec![item], activity })
}

fn officers(hand: &mut Hand<'_>) -> Vec<Officer> {
    let mut names = vec![hand.focus.officer(), hand.dice.of(&OFFICERS)];
    names.dedup();
    names.into_iter().map(|name| Officer { name: name.to_owned(), certificate: format!("ZF-{name}") }).collect()
}
