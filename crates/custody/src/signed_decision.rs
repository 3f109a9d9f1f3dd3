//! Signatures that deciders give themselves, for decisions that end retention, open footage, or say who may do either.
//! The node that passes a command on also says who sent it, and it could lie. So for these commands it must show the
//! decider's own signature (`docs/dev/design/identity.md`).

use strongroom_types::{
    DecisionText, MandateTerms, MistakeTerms, RemovalId,
    rows::{RowError, Rows},
};

use crate::{
    base::cluster::{CLUSTER, newest_first_key},
    command::{self, Command},
    disposal::{
        self,
        erasure::ErasureSite,
        removal::{self, REMOVALS, RemovalStep},
    },
    holders::decisions::Verb,
    keeping::{case::CaseFileTerm, correction::Mistake},
    organisation::{
        admission::ADMISSIONS,
        rotation::ROTATIONS,
        voters::{VOTER_CHANGES, VoterChangeRow},
    },
    request::{REQUESTS, mandate::MandateKind},
};

/// A command whose caller signs.
trait Signed {
    /// None if this form of the command needs no signature, or is refused in any case.
    fn text(&self, rows: &(impl Rows + ?Sized)) -> Result<Option<DecisionText>, RowError>;
}

macro_rules! asked {
    ($($_number:tt $name:ident $_module:tt $_rule:tt $_boxed:tt $_act:tt $_about:tt $_answer:tt $_disk:tt [$($signed:tt)?];)*) => {
        /// The text that the decider signs for this command; none for a command that needs no signature.
        pub fn asked(rows: &(impl Rows + ?Sized), command: &Command) -> Result<Option<DecisionText>, RowError> {
            match command {$(Command::$name(_says) => asked!(@text _says rows $($signed)?),)*}
        }
    };
    (@text $says:ident $rows:ident $signed:tt) => { $says.text($rows) };
    (@text $says:ident $rows:ident) => { Ok(None) };
}
strongroom_declarations::commands!(asked);

macro_rules! texts {
    ($($name:ident: |$says:ident $(, $rows:ident)?| $text:expr;)*) => {$(
        impl Signed for command::$name {
            fn text(&self, _rows: &(impl Rows + ?Sized)) -> Result<Option<DecisionText>, RowError> {
                let $says = self;
                $(let $rows = _rows;)?
                Ok(Some($text))
            }
        }
    )*};
}

macro_rules! declared_texts {
    ($($act:literal $name:ident $_package:tt $_request:tt {$($field:ident $_type:tt $_wire:tt [($line:expr) $($_line:tt)?])*};)*) => {
        texts! { $($name: |says| DecisionText::new($act)$(.with_field_lines($line, &says.$field))*;)* }
    };
}
strongroom_declarations::signed_calls!(declared_texts);

// The commands that are `signed by own_text`.
texts! {
    ApproveRequest: |approve, rows| {
        // No such request, so there is nothing to sign: the command is refused with `NOT_FOUND`.
        let Some(row) = REQUESTS.read(rows, &newest_first_key(approve.request.0))? else { return Ok(None) };
        let requester = row.requester.as_str();
        DecisionText::approve_request(approve.request, requester, row.act.name(), row.items, &row.fields)
    };
    ProposeCorrection: |propose| {
        DecisionText::propose_correction(&mistake_to_terms(&propose.mistake), &propose.reason)
    };
    ApproveDisposal: |approve, rows| {
        let row = disposal::DISPOSALS.read(rows, &newest_first_key(approve.batch.0))?;
        if let Some(assent) = row.as_ref().and_then(disposal::series::approval_text) {
            return Ok(Some(assent));
        }
        let items = disposal::batch_items(rows, approve.batch)?;
        DecisionText::approve_disposal(approve.batch, items.iter().map(|(item, row)| (*item, row.basis.as_str())))
    };
    ProposeProfile: |propose| DecisionText::propose_profile(&propose.toml);
    RegisterPrincipal: |new| {
        DecisionText::register_principal(&new.principal, &new.key, &new.roles, new.unit.as_ref())
    };
    RegisterPeople: |list| DecisionText::register_people(list.people.iter().map(|(new, number)| {
        (DecisionText::register_principal(&new.principal, &new.key, &new.roles, new.unit.as_ref()), number.as_str())
    }));
    RotatePrincipal: |rotate| DecisionText::rotate_principal(&rotate.principal, &rotate.key);
    SetConsoles: |set| DecisionText::set_consoles(
        &set.rp_id,
        set.consoles.iter().map(|one| (one.origin.as_str(), one.principal.as_str())),
    );
    InvitePasskey: |invite| DecisionText::invite_passkey(&invite.person, &invite.code);
    OfferPasskey: |offer| {
        DecisionText::offer_passkey(&offer.person, &offer.public_key, &offer.credential)
    };
    GiveMandate: |give| DecisionText::give_mandate(&MandateTerms {
        is_appointment: give.kind == MandateKind::Appointment,
        holder: &give.holder,
        role: give.role,
        acts: give.scope.acts.iter().map(|act| act.name()).collect(),
        unit: give.scope.unit.as_ref(),
        profile: give.scope.profile.as_ref(),
        from: give.from,
        until: give.until,
        document: &give.document,
    });
    ApproveVoter: |approve, rows| {
        let row = VOTER_CHANGES.read(rows, &newest_first_key(approve.change.0))?;
        let Some(VoterChangeRow { old, new, wanted, .. }) = row else { return Ok(None) };
        match wanted.is_empty() {
            true => DecisionText::approve_voter_replacement(approve.change, old, new),
            false => DecisionText::approve_voter_set(approve.change, &wanted),
        }
    };
    ApproveKeys: |approve, rows| {
        let Some(row) = ROTATIONS.read(rows, &newest_first_key(approve.rotation.0))? else { return Ok(None) };
        DecisionText::approve_key_rotation(row.seq, &row.keys.fingerprint())
    };
    ApproveNode: |approve, rows| {
        let Some(row) = ADMISSIONS.read(rows, &newest_first_key(approve.admission.0))? else { return Ok(None) };
        DecisionText::approve_node(approve.admission, row.node, &row.request)
    };
    StepRemoval: |step, rows| match step.step {
        RemovalStep::Approve => {
            let Some(Receiver { statement, key }) = read_removal_receiver(rows, step.removal)? else { return Ok(None) };
            DecisionText::approve_removal(step.removal, &statement, &key)
        }
        RemovalStep::Close => DecisionText::close_removal(step.removal),
        RemovalStep::Withdraw(_) | RemovalStep::FileSignature(_) | RemovalStep::DestroyCopy(..) => return Ok(None),
    };
    ExecuteRemoval: |execute, rows| {
        let Some(Receiver { statement, key }) = read_removal_receiver(rows, execute.removal)? else { return Ok(None) };
        DecisionText::execute_removal(execute.removal, &statement, &key, &execute.supervisors)
    };
    CloseLost: |lost| match lost.keeper {
        ErasureSite::Disk(disk) => DecisionText::close_lost_medium(("disk", disk), lost.fate, &lost.reason),
        ErasureSite::Replica(node) => {
            DecisionText::close_lost_medium((if lost.is_whole_node { "node" } else { "replica" }, node), lost.fate, &lost.reason)
        }
    };
    OrderCopies: |order| match order.verb {
        Verb::Resend => return Ok(None),
        verb => DecisionText::order_copy_release_or_erasure(verb.act().name(), &order.holder.to_string(), &order.copies, &order.reason),
    };
    CloseHolder: |close| DecisionText::close_holder(&close.holder.to_string(), &close.reason);
    ReplacePerson: |said, rows| {
        let removal = removal::find_by_number(rows, said.matter)?;
        let matter = removal.map_or_else(|| said.matter.to_string(), |row| row.id.to_string());
        DecisionText::replace_person(&matter, &said.person, &said.successor, &said.reason)
    };
    ResumeDisposal: |resume| DecisionText::resume_disposal(resume.restore, &resume.reason);
    AdoptOrphans: |adopt| DecisionText::adopt_strays(&adopt.slots, &adopt.reason);
    ApproveArchive: |approve, rows| {
        let Ok(found) = crate::archive::ArchiveRegister::read(rows)?.take_proposal(approve.proposal) else {
            return Ok(None);
        };
        DecisionText::approve_archive(found.seq, &found.said.name, found.said.settings.as_ref())
    };
    SetTimeAuthority: |set| {
        let certificate =
            strongroom_types::Sha256Digest::new(crate::base::check::sha256(set.certificate.as_bytes()));
        DecisionText::set_time_authority(&set.url, &certificate, &set.reason)
    };
    ArchiveCase: |archive| {
        // Without a term it is refused, signed or not.
        let Some(term) = archive.term else { return Ok(None) };
        DecisionText::archive_case(&archive.case, archive.date, dossier_term_months(term))
    };
}

fn mistake_to_terms(mistake: &Mistake) -> MistakeTerms {
    let case = mistake.case().cloned();
    let record = mistake.mistaken_record_seq().map(|seq| seq.0);
    let mut terms =
        MistakeTerms { name: mistake.name(), case, item: mistake.item(), record, ..MistakeTerms::default() };
    match mistake {
        Mistake::Archive(_, _, right) => terms.archive = Some((right.date, dossier_term_months(right.term))),
        Mistake::Outages(all) => {
            terms.outages = all.iter().map(|one| (one.outage.map(|seq| seq.0), one.right_ms)).collect()
        }
        Mistake::Extension(..) | Mistake::Trigger(..) | Mistake::Binding(..) => {}
    }
    terms
}

const fn dossier_term_months(term: CaseFileTerm) -> Option<u32> {
    match term {
        CaseFileTerm::Months(months) => Some(months),
        CaseFileTerm::Permanent => None,
    }
}

/// The statement that the receiver of a removal signs, and with which key.
struct Receiver {
    statement: Vec<u8>,
    key: [u8; 32],
}

fn read_removal_receiver(rows: &(impl Rows + ?Sized), id: RemovalId) -> Result<Option<Receiver>, RowError> {
    let (Some(row), Some(cluster)) = (REMOVALS.read(rows, &newest_first_key(id.0))?, CLUSTER.read(rows, &())?) else {
        return Ok(None);
    };
    let statement = removal::build_statement_from_rows(rows, cluster.cluster, &row)?.to_bytes();
    Ok(Some(Receiver { statement, key: row.form.receiver_key }))
}
