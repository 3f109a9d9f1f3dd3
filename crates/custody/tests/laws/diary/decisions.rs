//! Who has signed what, and whether that still counts. One test answers for every kind of decision.

use std::collections::BTreeSet;

use strongroom_custody::{
    Answer, Command,
    disposal::{
        BatchState,
        removal::{RemovalState, RemovalStep},
    },
    request::{RequestRow, mandate::MandateKind},
};
use strongroom_types::{
    BatchId, CorrectionId, HoldId, ItemId, PrincipalId, RecordSeq, RemovalId, RequestId, UnixMillis,
};

use crate::{agency::DAY, diary::Event};

/// For so long a first signature waits for the second, and the profile's grants last.
pub(crate) const VALID_MS: i64 = 30 * DAY;

#[derive(Clone, Default)]
pub(crate) struct Decisions {
    pub(crate) signatures: Vec<Signature>,
    /// People who were revoked, or have left.
    pub(crate) gone: BTreeSet<PrincipalId>,
    pub(crate) restore: Option<RecordSeq>,
    /// Those that have all their signatures.
    complete: BTreeSet<Matter>,
    /// Removals that their receiver has signed for. After a restore they only wait.
    received: BTreeSet<Matter>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Matter {
    Request(RequestId),
    Mandate(RecordSeq),
    List(RecordSeq),
    Disposal(BatchId),
    Removal(RemovalId),
    Correction(CorrectionId),
    Profile(RecordSeq),
    UnitChange(RecordSeq),
    Release(HoldId),
    Admission(ItemId),
    Refiling(ItemId),
    Resumption(RecordSeq),
}

#[derive(Clone, Debug)]
pub(crate) struct Signature {
    pub(crate) matter: Matter,
    pub(crate) by: PrincipalId,
    pub(crate) seq: RecordSeq,
    lapses_at: Option<UnixMillis>,
    ended: Option<End>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum End {
    Revoked,
    Left,
    Disowned,
    Restored,
    Withdrawn,
}

impl Decisions {
    /// Whether all the signatures that it needs were given, and none of those has ended.
    pub(crate) fn is_validly_signed(&self, matter: &Matter, now: UnixMillis) -> bool {
        let live = self.signatures_of(matter).filter(|one| one.is_valid_at(now));
        match matter {
            Matter::Request(_) | Matter::Mandate(_) | Matter::List(_) => {
                self.complete.contains(matter) && live.count() == self.signatures_of(matter).count()
            }
            _ => live.map(|one| &one.by).collect::<BTreeSet<_>>().len() >= 2,
        }
    }

    /// The record of its first signature that counts.
    pub(crate) fn first_valid_signature_seq(&self, matter: &Matter, now: UnixMillis) -> Option<RecordSeq> {
        self.signatures_of(matter).find(|one| one.is_valid_at(now)).map(|one| one.seq)
    }

    pub(crate) fn signatures_of<'a>(&'a self, matter: &'a Matter) -> impl Iterator<Item = &'a Signature> {
        self.signatures.iter().filter(move |one| one.matter == *matter)
    }

    pub(crate) fn newest_profile_proposal(&self) -> Option<RecordSeq> {
        self.signatures
            .iter()
            .rev()
            .find_map(|one| if let Matter::Profile(seq) = one.matter { Some(seq) } else { None })
    }

    pub(super) fn note_event(&mut self, event: &Event<'_>) {
        self.note_ended_signatures(event);
        if let Answer::Request(row) = event.answer {
            self.note_request_signatures(event, row);
        }
        let Some((matter, is_complete)) = matter_signed_by_event(event) else { return };
        let lapses_at = match event.command {
            Command::ReleaseHold(_) | Command::RefileItems(_) => Some(event.now.plus_ms(VALID_MS)),
            Command::GiveMandate(give) => Some(give.until),
            Command::GiveList(give) => Some(give.until),
            _ => None,
        };
        // A name can be used again, and an item be refiled again.
        if self.complete.remove(&matter) && matches!(matter, Matter::Release(_) | Matter::Refiling(_)) {
            self.signatures.retain(|one| one.matter != matter);
        }
        self.complete.extend(is_complete.then(|| matter.clone()));
        let by = event.by.clone().expect("people sign");
        self.signatures.push(Signature { matter, by, seq: event.seq, lapses_at, ended: None });
    }

    pub(super) fn end_signatures_of_matter(&mut self, matter: &Matter, end: End) {
        self.end_signatures_where(end, |one| one.matter == *matter);
    }

    fn end_signatures_where(&mut self, end: End, is_meant: impl Fn(&Signature) -> bool) {
        for one in self.signatures.iter_mut().filter(|one| is_meant(one)) {
            one.ended.get_or_insert(end);
        }
    }

    fn note_ended_signatures(&mut self, event: &Event<'_>) {
        match (event.command, event.answer) {
            (Command::RevokePrincipal(revoke), _) => {
                self.gone.insert(revoke.principal.clone());
                self.end_signatures_where(End::Revoked, |one| one.by == revoke.principal);
            }
            (Command::LeavePrincipal(leave), _) => {
                self.gone.insert(leave.person.clone());
                let complete = self.complete.clone();
                self.end_signatures_where(End::Left, |one| one.by == leave.person && !complete.contains(&one.matter));
            }
            (Command::DisownDecision(disown), _) => {
                self.end_signatures_where(End::Disowned, |one| one.seq == disown.assent)
            }
            (Command::RestoreCluster(_), _) => {
                self.restore = Some(event.seq);
                let received = self.received.clone();
                self.end_signatures_where(End::Restored, |one| !received.contains(&one.matter));
            }
            (_, Answer::Removal(row)) if row.state == RemovalState::Signed => {
                self.received.insert(Matter::Removal(row.id));
            }
            (command, _) => matter_withdrawn_by_command(command, self)
                .into_iter()
                .for_each(|matter| self.end_signatures_of_matter(&matter, End::Withdrawn)),
        }
    }

    /// A grant rests on its approver, on whoever gave or confirmed their mandate, and on whoever vouches for a paper or a word.
    fn note_request_signatures(&mut self, event: &Event<'_>, row: &RequestRow) {
        let (matter, sender) = (Matter::Request(row.id), event.by.as_ref());
        let (begins, people) = match event.command {
            Command::ApproveRequest(_) => (true, [sender, None]),
            Command::EnterOral(oral) => (true, [Some(&oral.approver), sender]),
            Command::FilePaper(paper) => (true, [Some(&paper.approver), None]),
            Command::AttestPaper(_) => (false, [sender, None]),
            Command::ConfirmOral(_) => {
                // Whoever confirms it vouches in place of whoever entered it.
                let entered = self.signatures.iter().rposition(|one| one.matter == matter).expect("it was entered");
                let ended = self.signatures.remove(entered).ended.filter(|end| matches!(end, End::Disowned));
                let by = sender.expect("people sign").clone();
                self.signatures.push(Signature { matter, by, seq: event.seq, lapses_at: None, ended });
                return;
            }
            _ => return,
        };
        if begins {
            self.signatures.retain(|one| one.matter != matter);
        }
        let is_granted = !matches!(event.command, Command::FilePaper(_));
        self.complete.extend(is_granted.then(|| matter.clone()));
        let under = row.approvals.last().and_then(|approval| approval.mandate.as_ref());
        let mandate = under.map(|under| Matter::Mandate(under.mandate));
        let givers: Vec<_> =
            mandate.iter().flat_map(|mandate| self.signatures_of(mandate)).map(|one| one.by.clone()).collect();
        for by in givers.into_iter().chain(people.into_iter().flatten().cloned()) {
            let lapses_at = is_granted.then(|| event.now.plus_ms(VALID_MS));
            self.signatures.push(Signature { matter: matter.clone(), by, seq: event.seq, lapses_at, ended: None });
        }
    }
}

impl Signature {
    pub(crate) fn is_valid_at(&self, now: UnixMillis) -> bool {
        self.ended.is_none() && self.lapses_at.is_none_or(|end| now <= end)
    }
}

/// What a command signs, and whether that is the last signature.
pub(crate) fn matter_signed_by_event(event: &Event<'_>) -> Option<(Matter, bool)> {
    Some(match (event.command, event.answer) {
        (Command::GiveMandate(give), _) => (Matter::Mandate(event.seq), give.kind == MandateKind::Delegation),
        (Command::ConfirmMandate(confirm), _) => (Matter::Mandate(confirm.mandate), true),
        (Command::GiveList(_), _) => (Matter::List(event.seq), true),
        (Command::ApproveDisposal(_), Answer::Disposal(row)) => {
            (Matter::Disposal(row.id), row.state == BatchState::Approved)
        }
        (Command::StepRemoval(next), Answer::Removal(row)) if next.step == RemovalStep::Approve => {
            (Matter::Removal(row.id), row.state == RemovalState::Approved)
        }
        (Command::ProposeCorrection(_), Answer::Correction(id, _)) => (Matter::Correction(*id), false),
        (Command::ApproveCorrection(approve), _) => (Matter::Correction(approve.correction), true),
        (Command::ProposeProfile(_), _) => (Matter::Profile(event.seq), false),
        (Command::ApproveProfile(approve), _) => (Matter::Profile(approve.proposal), true),
        (Command::ProposeUnitChange(_), _) => (Matter::UnitChange(event.seq), false),
        (Command::ApproveUnitChange(approve), _) => (Matter::UnitChange(approve.proposal), true),
        (Command::ReleaseHold(_), Answer::Hold(row, _)) => (Matter::Release(row.id.clone()), !row.is_in_force()),
        (Command::RefileItems(refile), Answer::Signed(_, is_last)) => (Matter::Refiling(refile.items[0]), *is_last),
        // Their answers do not say. They take effect with the last signature, so nothing asks later.
        (Command::ReleaseQuarantine(release), _) => (Matter::Admission(release.item), false),
        (Command::ResumeDisposal(resume), _) => (Matter::Resumption(resume.restore), false),
        _ => return None,
    })
}

fn matter_withdrawn_by_command(command: &Command, decisions: &Decisions) -> Option<Matter> {
    Some(match command {
        Command::RevokeRequest(revoke) => Matter::Request(revoke.request),
        Command::RevokeMandate(revoke) => Matter::Mandate(revoke.mandate),
        Command::CloseList(close) => Matter::List(close.list),
        Command::WithdrawDisposal(withdraw) => Matter::Disposal(withdraw.batch),
        Command::StepRemoval(next) if matches!(next.step, RemovalStep::Withdraw(_)) => Matter::Removal(next.removal),
        Command::WithdrawCorrection(withdraw) => Matter::Correction(withdraw.correction),
        Command::WithdrawProfile(_) => Matter::Profile(decisions.newest_profile_proposal()?),
        Command::WithdrawUnitChange(withdraw) => Matter::UnitChange(withdraw.proposal),
        _ => return None,
    })
}
