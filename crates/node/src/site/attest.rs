//! A node's signature under an erasure. A steward drafts the statement, so a storage node checks it first: a
//! certificate must not rest on the steward's word.

use std::collections::BTreeMap;

use strongroom_custody::{Command, disposal::erasure};
use strongroom_types::{DiskId, Reason, RecordSeq, Refusal, Rule, msg};

use crate::member::Member;

/// The order that each disk carried out last, in this process.
#[derive(Default)]
pub(crate) struct Erased(BTreeMap<DiskId, RecordSeq>);

impl Erased {
    pub(crate) fn note_followed_order(&mut self, disk: DiskId, order: RecordSeq) {
        self.0.insert(disk, order);
    }
}

/// Refuses a statement that a storage node does not know to be true. `leftovers` are its files that hold keys.
pub(crate) fn check_statement_is_true(command: &Command, erased: &Erased, leftovers: &[String]) -> Result<(), Refusal> {
    let is_true = match command {
        Command::NoteErasure(note) => erased.0.get(&note.disk) == Some(&note.order),
        Command::AttestKeys(_) => leftovers.is_empty(),
        _ => false,
    };
    if is_true { Ok(()) } else { Err(unfounded_refusal()) }
}

pub(crate) fn sign_erasure_statement(member: &Member, mut command: Command) -> Result<Command, Refusal> {
    let cluster = member.genesis.create.cluster.cluster;
    let key = &member.clock_key;
    match &mut command {
        Command::NoteErasure(note) => {
            note.signature = key.sign(&erasure::disk_receipt_bytes_to_sign(cluster, member.id, note)).into()
        }
        Command::AttestKeys(word) => {
            word.signature = key.sign(&erasure::key_attestation_bytes_to_sign(cluster, member.id, word)).into()
        }
        _ => return Err(unfounded_refusal()),
    }
    Ok(command)
}

fn unfounded_refusal() -> Refusal {
    Refusal::new(Reason::WrongState, Rule::C4, msg!("attestation-unfounded"), msg!("hint-operator-inspect-node"))
}

#[cfg(test)]
mod tests {
    use strongroom_custody::disposal::erasure::{AttestKeys, NoteErasure, SweepDisposed};
    use strongroom_types::BatchId;

    use super::*;

    #[test]
    fn a_storage_node_signs_only_for_what_it_has_erased() {
        let note = |disk, order| {
            let disk = DiskId::new([disk; 16]);
            let order = RecordSeq(order);
            let signature = Vec::new().into();
            let note = NoteErasure { disk, order, shards: 1, payload_bytes: 1, signature, vkey: String::new() };
            Command::NoteErasure(Box::new(note))
        };
        let keys = AttestKeys { batch: BatchId(1), purged_to: 9, signature: Vec::new().into(), vkey: String::new() };
        let keys = Command::AttestKeys(Box::new(keys));
        let mut erased = Erased::default();
        erased.note_followed_order(DiskId::new([1; 16]), RecordSeq(7));
        let asked =
            [note(1, 7), note(1, 8), note(2, 7), keys.clone(), Command::SweepDisposed(SweepDisposed { limit: 1 })];
        assert_eq!(
            asked.map(|command| check_statement_is_true(&command, &erased, &[]).is_ok()),
            [true, false, false, true, false]
        );
        assert!(check_statement_is_true(&keys, &erased, &["meta-before-restore".to_owned()]).is_err());
    }
}
