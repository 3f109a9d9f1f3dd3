//! Draws the other ways to an approval: on paper, by word, and under a mandate.

use strongroom_custody::{
    command::{
        ApproveRequest, AttestPaper, ConfirmMandate, ConfirmOral, EnterOral, FilePaper, GiveMandate, RevokeMandate,
    },
    request::mandate::{MANDATES, MandateKind, MandateScope},
};
use strongroom_profile::acts::RequestAct;
use strongroom_types::{RecordSeq, Role};

use crate::{
    agency::{self, DAY, DEPUTY, parse_id, placeholder_reason},
    draw::{Hand, reading, step_by_person},
    footage::File,
    world::Step,
};

pub(crate) fn file_paper_step(hand: &mut Hand<'_>) -> Option<Step> {
    let (request, form) =
        (reading::pick_pending_request(hand)?.id, hand.pick_item_where(|item| item.file == File::Form)?.id());
    step_by_person("legal", FilePaper { request, form, approver: parse_id(hand.pick_office_holder("approver")) })
}

pub(crate) fn attest_paper_step(hand: &mut Hand<'_>) -> Option<Step> {
    let row = reading::pick_pending_request(hand)?;
    step_by_person(hand.pick_office_holder("archivist"), AttestPaper { request: row.id, paper: row.paper?.seq })
}

pub(crate) fn enter_oral_step(hand: &mut Hand<'_>) -> Option<Step> {
    let (row, approver) = (reading::pick_pending_request(hand)?, parse_id(hand.pick_office_holder("approver")));
    let oral = EnterOral {
        request: row.id,
        approver,
        witness: parse_id("custodian"),
        said_at: row.submitted_at,
        reason: placeholder_reason(),
    };
    step_by_person(if row.requester.as_str() == "legal-2" { "legal" } else { "legal-2" }, oral)
}

pub(crate) fn confirm_oral_step(hand: &mut Hand<'_>) -> Option<Step> {
    let row = reading::pick_granted_request(hand)?;
    let confirmers = [agency::static_name_of(&row.approvals[0].approver), hand.pick_office_holder("head")];
    step_by_person(hand.dice.pick(&confirmers), ConfirmOral { request: row.id })
}

pub(crate) fn delegate_mandate_step(hand: &mut Hand<'_>) -> Option<Step> {
    let scope = MandateScope { acts: vec![RequestAct::Copy], ..MandateScope::default() };
    let lent = GiveMandate { kind: MandateKind::Delegation, role: Role::Approver, scope, ..appointment_command(hand) };
    step_by_person(hand.pick_office_holder("approver"), lent)
}

pub(crate) fn appoint_deputy_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(hand.pick_office_holder("security"), appointment_command(hand))
}

pub(crate) fn confirm_mandate_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(
        hand.pick_office_holder("legal"),
        ConfirmMandate { holder: parse_id(DEPUTY), mandate: pick_unrevoked_mandate(hand)? },
    )
}

pub(crate) fn revoke_mandate_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(
        "legal",
        RevokeMandate {
            holder: parse_id(DEPUTY),
            mandate: pick_unrevoked_mandate(hand)?,
            reason: placeholder_reason(),
        },
    )
}

pub(crate) fn approve_as_deputy_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(DEPUTY, ApproveRequest { request: reading::pick_pending_request(hand)?.id })
}

fn appointment_command(hand: &Hand<'_>) -> GiveMandate {
    GiveMandate {
        kind: MandateKind::Appointment,
        holder: parse_id(DEPUTY),
        role: Role::Head,
        scope: MandateScope::default(),
        from: None,
        until: hand.world.now.plus_ms(20 * DAY),
        document: placeholder_reason(),
    }
}

fn pick_unrevoked_mandate(hand: &mut Hand<'_>) -> Option<RecordSeq> {
    let held = MANDATES.read(&hand.world.rows, &parse_id(DEPUTY)).expect("reads")?.mandates;
    Some(hand.pick_row(held, |mandate| mandate.revoked.is_none().then_some(mandate.seq))?.seq)
}
