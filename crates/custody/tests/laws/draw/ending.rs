//! Draws what ends a decision: a revocation, a leave, a disowning and a restore.

use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use strongroom_custody::{
    base::context::Signature,
    command::{DisownDecision, LeavePrincipal, RestoreCluster, ResumeDisposal, RevokePrincipal},
    organisation::restore::{ClusterFactsAtRestore, RestoreOrder, RestorePlan, TERMS_LEFT_OUT, UnverifiedRecord},
    registers::freeze,
};
use strongroom_profile::act::Act;
use strongroom_types::{PrincipalId, TreeHash};

use crate::{
    agency::{self, CLUSTER, NODE, RESTORERS, SECONDS, START, id, why},
    draw::{Hand, by},
    world::{LEDGER, Step},
};

/// Any of the four. A restore is rare, because little can be done until two offices resume.
pub(crate) fn any(hand: &mut Hand<'_>) -> Option<Step> {
    let ends = [revoke_principal, revoke_principal, leave_principal, disown_decision, disown_decision, restore_cluster];
    hand.dice.of(&ends)(hand)
}

pub(crate) fn revoke_principal(hand: &mut Hand<'_>) -> Option<Step> {
    by("security", RevokePrincipal { principal: dispensable(hand)?, reason: why() })
}

pub(crate) fn leave_principal(hand: &mut Hand<'_>) -> Option<Step> {
    let person = dispensable(hand)?;
    let to = id(person.as_str().trim_end_matches("-2"));
    by("security", LeavePrincipal { person, on: None, to, reason: why() })
}

pub(crate) fn disown_decision(hand: &mut Hand<'_>) -> Option<Step> {
    let signature =
        hand.dice.among(hand.world.diary.decisions.signatures.iter().rev().take(2).map(|one| (&one.by, one.seq)));
    let (signer, assent) = signature?;
    by(agency::name(signer), DisownDecision { assent, reason: why() })
}

/// The cluster begins anew with the state that it has, and cannot know that nothing came after it.
pub(crate) fn restore_cluster(hand: &mut Hand<'_>) -> Option<Step> {
    let size = hand.world.next_seq.0;
    let plan = RestorePlan {
        key: id(&format!("restore{size}")),
        node: NODE,
        term: 1,
        index: size,
        size,
        root: TreeHash::new([5; 32]),
        known: size,
        voters: vec![NODE],
        before: [0xdd; 32],
        policy: "policy".to_owned(),
        reason: why(),
        next_term: 1 + TERMS_LEFT_OUT,
        machines: Vec::new(),
        later_nodes: Vec::new(),
    };
    let text = plan.assent().text(CLUSTER, &plan.key, START);
    let signatures = RESTORERS.map(|(name, _)| {
        let value = key_pair(name).sign(text.as_bytes()).as_ref().to_vec().into();
        Signature { public_key: public_key(name).into(), value, at: START, passkey: None }
    });
    let founding = LEDGER.scan(&hand.world.rows, &(), None, 2 * agency::people().count()).expect("reads");
    let people = founding.into_iter().filter(|(_, record)| record.act == Act::PrincipalRegister).map(|(_, record)| {
        // Their proofs are the machine's to check.
        UnverifiedRecord {
            record: record.to_bytes().into(),
            salt: [0; 32],
            leaf: Vec::new().into(),
            proof: String::new(),
        }
    });
    let order = RestoreOrder { plan, signatures: signatures.into(), people: people.collect() };
    let now = ClusterFactsAtRestore { impossible: None, voters: vec![NODE] };
    Some(Step::of_node(Box::new(RestoreCluster { order, now })))
}

pub(crate) fn resume_disposal(hand: &mut Hand<'_>) -> Option<Step> {
    let frozen = freeze::in_force(&hand.world.rows).expect("reads")?;
    let is_second = frozen.signatures.iter().any(|first| !hand.world.diary.decisions.gone.contains(&first.by));
    let office = if is_second && !hand.dice.one_in(8) { "head" } else { "legal" };
    by(hand.either(office), ResumeDisposal { restore: frozen.restore, reason: why() })
}

/// As a certificate has it: SubjectPublicKeyInfo in DER.
pub(crate) fn public_key(name: &str) -> Vec<u8> {
    const ED25519: [u8; 12] = [0x30, 0x2a, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x03, 0x21, 0x00];
    [&ED25519, key_pair(name).public_key().as_ref()].concat()
}

fn key_pair(name: &str) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(agency::key(name).as_bytes()).expect("a key")
}

/// The second holder of an office, mostly one who has just signed or begun to read.
fn dispensable(hand: &mut Hand<'_>) -> Option<PrincipalId> {
    let diary = &hand.world.diary;
    let seconds = || SECONDS.iter().map(|(name, _)| id(name)).filter(|person| !diary.decisions.gone.contains(person));
    let signers = diary.decisions.signatures.iter().rev().take(2).map(|one| &one.by);
    let readers = diary.readers.views.last().map(|view| &view.reader);
    let requesters = diary.readers.grants.last().map(|grant| &grant.requester);
    let busy: Vec<_> = signers.chain(readers).chain(requesters).collect();
    let any = hand.dice.among(seconds()).filter(|_| hand.dice.one_in(4));
    hand.dice.among(seconds().filter(|person| busy.contains(&person))).or(any)
}
