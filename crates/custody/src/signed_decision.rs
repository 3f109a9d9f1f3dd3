//! Signatures that deciders give themselves, for decisions that end retention, open footage, or say who may do either.
//! The node that passes a command on also says who sent it, and it could lie. So for these commands it must show the
//! decider's own signature (`docs/dev/design/identity.md`).

use strongroom_types::{
    DecisionText, MandateTerms, MistakeTerms, RemovalId,
    rows::{RowError, Rows},
};

use crate::{
    base::cluster::{CLUSTER, newest_first},
    command::Command,
    disposal::{
        self,
        erasure::Keeper,
        removal::{self, REMOVALS, RemovalStep},
    },
    holders::decisions::Verb,
    keeping::{case::Term, correction::Mistake},
    organisation::{
        admission::ADMISSIONS,
        rotation::ROTATIONS,
        voters::{VOTER_CHANGES, VoterChangeRow},
    },
    request::{REQUESTS, mandate::MandateKind},
};

/// The text that the decider signs for this command; none for a command that needs no signature.
pub fn asked(rows: &(impl Rows + ?Sized), command: &Command) -> Result<Option<DecisionText>, RowError> {
    Ok(Some(match command {
        Command::ApproveRequest(approve) => {
            // No such request, so there is nothing to sign: the command is refused with `NOT_FOUND`.
            let Some(row) = REQUESTS.read(rows, &newest_first(approve.request.0))? else { return Ok(None) };
            let requester = row.requester.as_str();
            DecisionText::approve_request(approve.request, requester, row.act.name(), row.items, &row.fields)
        }
        Command::AttestPaper(attest) => DecisionText::attest_paper(attest.request, attest.paper),
        Command::EnterOral(oral) => {
            DecisionText::enter_oral(oral.request, &oral.approver, &oral.witness, oral.said_at, &oral.reason)
        }
        Command::ConfirmOral(confirm) => DecisionText::confirm_oral(confirm.request),
        Command::ReleaseHold(release) => DecisionText::release_hold(&release.hold, &release.reason),
        Command::ProposeCorrection(propose) => {
            DecisionText::propose_correction(&terms_of(&propose.mistake), &propose.reason)
        }
        Command::ApproveCorrection(approve) => DecisionText::approve_correction(approve.correction),
        Command::ApproveDisposal(approve) => {
            let row = disposal::DISPOSALS.read(rows, &newest_first(approve.batch.0))?;
            if let Some(assent) = row.as_ref().and_then(disposal::series::assent) {
                return Ok(Some(assent));
            }
            let items = disposal::items(rows, approve.batch)?;
            DecisionText::approve_disposal(approve.batch, items.iter().map(|(item, row)| (*item, row.basis.as_str())))
        }
        Command::ExecuteDisposal(execute) => DecisionText::execute_disposal(execute.batch, &execute.supervisors),
        Command::SignDisposal(sign) => DecisionText::sign_disposal(sign.batch),
        Command::ProposeProfile(propose) => DecisionText::propose_profile(&propose.toml),
        Command::ApproveProfile(approve) => DecisionText::approve_profile(&approve.profile, approve.proposal),
        Command::RegisterPrincipal(new) => {
            DecisionText::register_principal(&new.principal, &new.key, &new.roles, new.unit.as_ref())
        }
        Command::RegisterPeople(list) => DecisionText::register_people(list.people.iter().map(|(new, number)| {
            (DecisionText::register_principal(&new.principal, &new.key, &new.roles, new.unit.as_ref()), number.as_str())
        })),
        Command::RotatePrincipal(rotate) => DecisionText::rotate_principal(&rotate.principal, &rotate.key),
        Command::SetConsoles(set) => DecisionText::set_consoles(
            &set.rp_id,
            set.consoles.iter().map(|one| (one.origin.as_str(), one.principal.as_str())),
        ),
        Command::OpenLogin(open) => DecisionText::open_login(&open.token),
        Command::InvitePasskey(invite) => DecisionText::invite_passkey(&invite.person, &invite.code),
        Command::OfferPasskey(offer) => {
            DecisionText::offer_passkey(&offer.person, &offer.public_key, &offer.credential)
        }
        Command::RegisterPasskey(register) => DecisionText::register_passkey(&register.person, &register.key),
        Command::ConfirmPasskey(confirm) => DecisionText::confirm_passkey(&confirm.person, &confirm.key),
        Command::GiveMandate(give) => DecisionText::give_mandate(&MandateTerms {
            is_appointment: give.kind == MandateKind::Appointment,
            holder: &give.holder,
            role: give.role,
            acts: give.scope.acts.iter().map(|act| act.name()).collect(),
            unit: give.scope.unit.as_ref(),
            profile: give.scope.profile.as_ref(),
            from: give.from,
            until: give.until,
            document: &give.document,
        }),
        Command::ConfirmMandate(confirm) => DecisionText::confirm_mandate(&confirm.holder, confirm.mandate),
        Command::ApproveUnitChange(approve) => DecisionText::approve_unit_change(approve.proposal),
        Command::ApproveVoter(approve) => {
            let row = VOTER_CHANGES.read(rows, &newest_first(approve.change.0))?;
            let Some(VoterChangeRow { old, new, wanted, .. }) = row else { return Ok(None) };
            match wanted.is_empty() {
                true => DecisionText::approve_voter(approve.change, old, new),
                false => DecisionText::approve_voters(approve.change, &wanted),
            }
        }
        Command::ApproveKeys(approve) => {
            let Some(row) = ROTATIONS.read(rows, &newest_first(approve.rotation.0))? else { return Ok(None) };
            DecisionText::approve_keys(row.seq, &row.keys.fingerprint())
        }
        Command::ApproveNode(approve) => {
            let Some(row) = ADMISSIONS.read(rows, &newest_first(approve.admission.0))? else { return Ok(None) };
            DecisionText::approve_node(approve.admission, row.node, &row.request)
        }
        Command::StepRemoval(step) if step.step == RemovalStep::Approve => {
            let Some(Receiver { statement, key }) = receiver_of(rows, step.removal)? else { return Ok(None) };
            DecisionText::approve_removal(step.removal, &statement, &key)
        }
        Command::StepRemoval(step) if step.step == RemovalStep::Close => DecisionText::close_removal(step.removal),
        Command::ExecuteRemoval(execute) => {
            let Some(Receiver { statement, key }) = receiver_of(rows, execute.removal)? else { return Ok(None) };
            DecisionText::execute_removal(execute.removal, &statement, &key, &execute.supervisors)
        }
        Command::CloseLost(lost) => match lost.keeper {
            Keeper::Disk(disk) => DecisionText::lose_disk(disk, &lost.reason),
            Keeper::Replica(node) => DecisionText::lose_replica(node, &lost.reason),
        },
        Command::OrderCopies(order) if order.verb != Verb::Resend => {
            DecisionText::order_copies(order.verb.act().name(), &order.holder.to_string(), &order.copies, &order.reason)
        }
        Command::CloseHolder(close) => DecisionText::close_holder(&close.holder.to_string(), &close.reason),
        Command::ReplacePerson(said) => {
            let removal = removal::numbered(rows, said.matter)?;
            let matter = removal.map_or_else(|| said.matter.to_string(), |row| row.id.to_string());
            DecisionText::replace_person(&matter, &said.person, &said.successor, &said.reason)
        }
        Command::WriteOff(loss) => DecisionText::write_off(&loss.items, loss.archived_too, &loss.reason),
        Command::DiscardHistory(told) => {
            DecisionText::discard_history(&told.archive, &told.history, told.records, &told.reason)
        }
        Command::ResumeDisposal(resume) => DecisionText::resume_disposal(resume.restore, &resume.reason),
        Command::TransferDisk(transfer) => DecisionText::transfer_disk(transfer.disk, transfer.to, &transfer.reason),
        Command::AdoptOrphans(adopt) => DecisionText::adopt_strays(&adopt.slots, &adopt.reason),
        Command::DisposeOrphans(dispose) => DecisionText::dispose_strays(&dispose.items, &dispose.reason),
        Command::ApproveArchive(approve) => {
            let Ok(found) = crate::archive::Register::read(rows)?.take_proposal(approve.proposal) else {
                return Ok(None);
            };
            DecisionText::approve_archive(found.seq, &found.said.name, found.said.settings.as_ref())
        }
        Command::SetWitness(set) => DecisionText::set_witness(&set.key, &set.url, &set.reason),
        Command::SetTimeAuthority(set) => {
            let certificate =
                strongroom_types::Sha256Digest::new(crate::base::check::sha256(set.certificate.as_bytes()));
            DecisionText::set_time_authority(&set.url, &certificate, &set.reason)
        }
        Command::ArchiveCase(archive) => {
            // Without a term it is refused, signed or not.
            let Some(term) = archive.term else { return Ok(None) };
            DecisionText::archive_case(&archive.case, archive.date, months_of(term))
        }
        Command::ReleaseQuarantine(release) => DecisionText::release_quarantine(release.item, &release.reason),
        _ => return Ok(None),
    }))
}

fn terms_of(mistake: &Mistake) -> MistakeTerms {
    let (case, record) = (mistake.case().cloned(), mistake.record().map(|seq| seq.0));
    let mut terms =
        MistakeTerms { name: mistake.name(), case, item: mistake.item(), record, ..MistakeTerms::default() };
    match mistake {
        Mistake::Archive(_, _, right) => terms.archive = Some((right.date, months_of(right.term))),
        Mistake::Outages(all) => {
            terms.outages = all.iter().map(|one| (one.outage.map(|seq| seq.0), one.right_ms)).collect()
        }
        Mistake::Extension(..) | Mistake::Trigger(..) | Mistake::Binding(..) => {}
    }
    terms
}

const fn months_of(term: Term) -> Option<u32> {
    match term {
        Term::Months(months) => Some(months),
        Term::Permanent => None,
    }
}

/// What the receiver of a removal signs, and with which key.
struct Receiver {
    statement: Vec<u8>,
    key: [u8; 32],
}

fn receiver_of(rows: &(impl Rows + ?Sized), id: RemovalId) -> Result<Option<Receiver>, RowError> {
    let (Some(row), Some(cluster)) = (REMOVALS.read(rows, &newest_first(id.0))?, CLUSTER.read(rows, &())?) else {
        return Ok(None);
    };
    let statement = removal::statement_of(rows, cluster.cluster, &row)?.to_bytes();
    Ok(Some(Receiver { statement, key: row.form.receiver_key }))
}
