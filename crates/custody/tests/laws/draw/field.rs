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
    agency::{
        self, CAMERAS, CASES, HOUR, MINUTE, OFFICERS, PARTIES, PLACES, UNITS, VISITS, parse_id, placeholder_reason,
    },
    draw::{Hand, step_by_person},
    footage::Recording,
    world::Step,
};

pub(crate) fn add_device_step(_: &mut Hand<'_>) -> Option<Step> {
    step_by_person("custodian", agency::add_camera_command(Recording(2)))
}

pub(crate) fn number_device_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(
        "custodian",
        NumberDevice { device: parse_id(hand.dice.pick(&CAMERAS[..2])), numbers: vec![parse_id(CAMERAS[2])] },
    )
}

pub(crate) fn move_device_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(
        "custodian",
        MoveDevice {
            device: parse_id(hand.focus.camera()),
            to: parse_id(hand.dice.pick(&UNITS)),
            reason: placeholder_reason(),
            since: None,
        },
    )
}

pub(crate) fn offer_device_step(hand: &mut Hand<'_>) -> Option<Step> {
    let (camera, to) = (hand.focus.camera(), hand.dice.pick(&OFFICERS));
    let place = device::read_custody_row(&hand.world.rows, &parse_id(camera)).expect("reads").place;
    match OFFICERS.into_iter().find(|name| *name == place.holder()) {
        Some(holder) => step_by_person(holder, agency::offer_device_command(camera, Way::HandOver, to)),
        None => step_by_person("custodian", agency::offer_device_command(camera, Way::Issue, to)),
    }
}

pub(crate) fn accept_device_offer_step(hand: &mut Hand<'_>) -> Option<Step> {
    let device = parse_id(hand.focus.camera());
    let to = device::read_custody_row(&hand.world.rows, &device).expect("reads").offer?.to?;
    step_by_person(OFFICERS.into_iter().find(|name| *name == to.as_str())?, AnswerOffer { device, declined: None })
}

pub(crate) fn dock_device_step(hand: &mut Hand<'_>) -> Option<Step> {
    let docking = Docking {
        offset_ms: Some(hand.dice.pick(&[0, 0, -2, 2]) * HOUR),
        against: placeholder_reason(),
        battery_percent: None,
        free_bytes: None,
        un_ingested: 0,
        shows_time: None,
        at_station: None,
    };
    step_by_person("station", DockDevice { device: parse_id(hand.focus.camera()), docking })
}

pub(crate) fn report_loss_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(
        "custodian",
        ReportLoss {
            device: parse_id(hand.focus.camera()),
            noticed_at: hand.world.now,
            circumstances: placeholder_reason(),
        },
    )
}

pub(crate) fn seal_device_step(hand: &mut Hand<'_>) -> Option<Step> {
    let (device, found_by) = (parse_id(hand.focus.camera()), parse_id(hand.focus.officer()));
    step_by_person(
        "station",
        SealDevice { device, envelope: placeholder_reason(), found_by, reason: placeholder_reason(), activity: None },
    )
}

/// Seals the camera that [`number_first_camera_step`] gives a second number.
pub(crate) fn seal_first_camera_step(hand: &mut Hand<'_>) -> Option<Step> {
    seal_device_step(&mut Hand { focus: Recording(0), ..*hand })
}

pub(crate) fn number_first_camera_step(_: &mut Hand<'_>) -> Option<Step> {
    step_by_person("custodian", NumberDevice { device: parse_id(CAMERAS[0]), numbers: vec![parse_id(CAMERAS[2])] })
}

pub(crate) fn restore_first_camera_step(_: &mut Hand<'_>) -> Option<Step> {
    step_by_person("secrecy", RestoreDevice { device: parse_id(CAMERAS[0]), note: placeholder_reason() })
}

pub(crate) fn restore_device_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(
        hand.dice.pick(&["secrecy", "custodian"]),
        RestoreDevice { device: parse_id(hand.focus.camera()), note: placeholder_reason() },
    )
}

pub(crate) fn open_activity_step(hand: &mut Hand<'_>) -> Option<Step> {
    let open = OpenActivity {
        activity: parse_id(hand.dice.pick(&VISITS[..2])),
        unit: parse_id(hand.focus.unit()),
        kind: placeholder_reason(),
        officers: pick_officers(hand),
        place: hand.dice.pick(&PLACES).to_owned(),
        started_at: hand.recording_start(),
        matter: placeholder_reason(),
        party: hand.dice.pick(&PARTIES).to_owned(),
        document: None,
        angles: Vec::new(),
    };
    step_by_person("legal", Box::new(open))
}

pub(crate) fn add_phase_step(hand: &mut Hand<'_>) -> Option<Step> {
    let (activity, place) = (hand.pick_activity()?, hand.dice.pick(&PLACES).to_owned());
    step_by_person(
        "legal",
        AddPhase { activity, name: placeholder_reason(), place, started_at: hand.recording_start(), ended_at: None },
    )
}

pub(crate) fn set_moment_step(hand: &mut Hand<'_>) -> Option<Step> {
    let (activity, at) = (hand.pick_activity()?, hand.recording_start().plus_ms(HOUR));
    step_by_person(
        "legal",
        SetMoment { activity, moment: hand.dice.pick(&Moment::ALL), at, reason: placeholder_reason(), delay: None },
    )
}

pub(crate) fn correct_activity_step(hand: &mut Hand<'_>) -> Option<Step> {
    let to = match hand.dice.number_below(3) {
        0 => CorrectedField::Party(hand.dice.pick(&PARTIES).to_owned()),
        1 => CorrectedField::Place(hand.dice.pick(&PLACES).to_owned()),
        _ => CorrectedField::Officers(pick_officers(hand)),
    };
    step_by_person("legal", CorrectActivity { activity: hand.pick_activity()?, to, reason: placeholder_reason() })
}

pub(crate) fn attach_or_detach_item_step(hand: &mut Hand<'_>) -> Option<Step> {
    let (activity, detach) = (hand.pick_activity()?, hand.dice.one_in(3).then(placeholder_reason));
    step_by_person("legal", AttachItem { activity, item: hand.pick_item_id()?, phase: None, angle: None, detach })
}

pub(crate) fn acknowledge_notice_step(hand: &mut Hand<'_>) -> Option<Step> {
    let notice = hand.pick_row(hand.world.all_rows(&NOTICES), |row| row.seen.is_none().then_some(row.seq))?;
    step_by_person(
        "unit-head",
        AcknowledgeNotice { unit: notice.unit, notice: notice.seq, opinion: placeholder_reason() },
    )
}

pub(crate) fn post_matters_step(hand: &mut Hand<'_>) -> Option<Step> {
    let (system, activity) = hand.dice.pick(&[("system", VISITS[2]), ("system-2", VISITS[3])]);
    let start = hand.recording_start().plus_ms(hand.dice.pick(&[0, 0, 0, 15, -120]) * MINUTE);
    let matter = Matter {
        activity: parse_id(activity),
        unit: parse_id(hand.focus.unit()),
        kind: placeholder_reason(),
        officers: pick_officers(hand),
        start,
        end: start.plus_ms(HOUR),
        place: hand.dice.pick(&PLACES).to_owned(),
        title: placeholder_reason(),
        party: hand.dice.pick(&PARTIES).to_owned(),
        case: hand.dice.one_in(2).then(|| parse_id(hand.dice.pick(&CASES))),
        labels: Default::default(),
        trusts_clocks: !hand.dice.one_in(4),
    };
    step_by_person(system, PostMatters { matters: vec![matter], is_complete: hand.dice.one_in(3) })
}

pub(crate) fn answer_doubts_step(hand: &mut Hand<'_>) -> Option<Step> {
    let doubts = hand.world.all_rows(&DOUBTS).into_iter().map(|doubt| (doubt.item, doubt.matters));
    let (item, matters) = hand.dice.pick_stably(doubts)?;
    let activity = hand.dice.pick_stably(matters).filter(|_| !hand.dice.one_in(3));
    step_by_person("custodian", AnswerDoubts { items: vec![item], activity })
}

fn pick_officers(hand: &mut Hand<'_>) -> Vec<Officer> {
    let mut names = vec![hand.focus.officer(), hand.dice.pick(&OFFICERS)];
    names.dedup();
    names.into_iter().map(|name| Officer { name: name.to_owned(), certificate: format!("ZF-{name}") }).collect()
}
