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
    agency::{self, DAY, DEPUTY, id, why},
    draw::{Hand, by, reading},
    footage::File,
    world::Step,
};

pub(crate) fn file_paper(hand: &mut Hand<'_>) -> Option<Step> {
    let (request, form) = (reading::pending(hand)?.id, hand.item_that(|item| item.file == File::Form)?.id());
    by("legal", FilePaper { request, form, approver: id(hand.either("approver")) })
}

pub(crate) fn attest_paper(hand: &mut Hand<'_>) -> Option<Step> {
    let row = reading::pending(hand)?;
    by(hand.either("archivist"), AttestPaper { request: row.id, paper: row.paper?.seq })
}

pub(crate) fn enter_oral(hand: &mut Hand<'_>) -> Option<Step> {
    let (row, approver) = (reading::pending(hand)?, id(hand.either("approver")));
    let oral =
        EnterOral { request: row.id, approver, witness: id("custodian"), said_at: row.submitted_at, reason: why() };
    by(if row.requester.as_str() == "legal-2" { "legal" } else { "legal-2" }, oral)
}

pub(crate) fn confirm_oral(hand: &mut Hand<'_>) -> Option<Step> {
    let row = reading::grant(hand)?;
    let confirmers = [agency::name(&row.approvals[0].approver), hand.either("head")];
    by(hand.dice.of(&confirmers), ConfirmOral { request: row.id })
}

pub(crate) fn delegate(hand: &mut Hand<'_>) -> Option<Step> {
    let scope = MandateScope { acts: vec![RequestAct::Copy], ..MandateScope::default() };
    let lent = GiveMandate { kind: MandateKind::Delegation, role: Role::Approver, scope, ..appointment(hand) };
    by(hand.either("approver"), lent)
}

pub(crate) fn appoint(hand: &mut Hand<'_>) -> Option<Step> {
    by(hand.either("security"), appointment(hand))
}

pub(crate) fn confirm_mandate(hand: &mut Hand<'_>) -> Option<Step> {
    by(hand.either("legal"), ConfirmMandate { holder: id(DEPUTY), mandate: mandate(hand)? })
}

pub(crate) fn revoke_mandate(hand: &mut Hand<'_>) -> Option<Step> {
    by("legal", RevokeMandate { holder: id(DEPUTY), mandate: mandate(hand)?, reason: why() })
}

pub(crate) fn approve_as_deputy(hand: &mut Hand<'_>) -> Option<Step> {
    by(DEPUTY, ApproveRequest { request: reading::pending(hand)?.id })
}

fn appointment(hand: &Hand<'_>) -> GiveMandate {
    GiveMandate {
        kind: MandateKind::Appointment,
        holder: id(DEPUTY),
        role: Role::Head,
        scope: MandateScope::default(),
        from: None,
        until: hand.world.now.plus_ms(20 * DAY),
        document: why(),
    }
}

fn mandate(hand: &mut Hand<'_>) -> Option<RecordSeq> {
    let held = MANDATES.read(&hand.world.rows, &id(DEPUTY)).expect("reads")?.mandates;
    Some(hand.row(held, |mandate| mandate.revoked.is_none().then_some(mandate.seq))?.seq)
}
