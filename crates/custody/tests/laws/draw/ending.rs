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
    agency::{self, CLUSTER, NODE, RESTORERS, SECONDS, START, parse_id, placeholder_reason},
    draw::{Hand, step_by_person},
    world::{LEDGER, Step},
};

/// Any of the four. A restore is rare, because little can be done until two offices resume.
pub(crate) fn any_ending_step(hand: &mut Hand<'_>) -> Option<Step> {
    let ends = [
        revoke_principal_step,
        revoke_principal_step,
        leave_principal_step,
        disown_decision_step,
        disown_decision_step,
        restore_cluster_step,
    ];
    hand.dice.pick(&ends)(hand)
}

pub(crate) fn revoke_principal_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(
        "security",
        RevokePrincipal { principal: pick_dispensable_person(hand)?, reason: placeholder_reason() },
    )
}

pub(crate) fn leave_principal_step(hand: &mut Hand<'_>) -> Option<Step> {
    let person = pick_dispensable_person(hand)?;
    let to = parse_id(person.as_str().trim_end_matches("-2"));
    step_by_person("security", LeavePrincipal { person, on: None, to, reason: placeholder_reason() })
}

pub(crate) fn disown_decision_step(hand: &mut Hand<'_>) -> Option<Step> {
    let signature =
        hand.dice.pick_stably(hand.world.diary.decisions.signatures.iter().rev().take(2).map(|one| (&one.by, one.seq)));
    let (signer, assent) = signature?;
    step_by_person(agency::static_name_of(signer), DisownDecision { assent, reason: placeholder_reason() })
}

/// The cluster begins anew with the state that it has, and cannot know that nothing came after it.
pub(crate) fn restore_cluster_step(hand: &mut Hand<'_>) -> Option<Step> {
    let size = hand.world.next_seq.0;
    let plan = RestorePlan {
        key: parse_id(&format!("restore{size}")),
        node: NODE,
        term: 1,
        index: size,
        size,
        root: TreeHash::new([5; 32]),
        known: size,
        voters: vec![NODE],
        before: [0xdd; 32],
        policy: "policy".to_owned(),
        reason: placeholder_reason(),
        next_term: 1 + TERMS_LEFT_OUT,
        machines: Vec::new(),
        later_nodes: Vec::new(),
    };
    let text = plan.text_to_sign().render_for_signing(CLUSTER, &plan.key, START);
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
    Some(Step::sent_by_node(Box::new(RestoreCluster { order, now })))
}

pub(crate) fn resume_disposal_step(hand: &mut Hand<'_>) -> Option<Step> {
    let frozen = freeze::current_freeze(&hand.world.rows).expect("reads")?;
    let is_second = frozen.signatures.iter().any(|first| !hand.world.diary.decisions.gone.contains(&first.by));
    let office = if is_second && !hand.dice.one_in(8) { "head" } else { "legal" };
    step_by_person(
        hand.pick_office_holder(office),
        ResumeDisposal { restore: frozen.restore, reason: placeholder_reason() },
    )
}

/// As a certificate has it: SubjectPublicKeyInfo in DER.
pub(crate) fn public_key(name: &str) -> Vec<u8> {
    const ED25519: [u8; 12] = [0x30, 0x2a, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x03, 0x21, 0x00];
    [&ED25519, key_pair(name).public_key().as_ref()].concat()
}

fn key_pair(name: &str) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(agency::key_hash_of(name).as_bytes()).expect("a key")
}

/// The second holder of an office, mostly one who has just signed or begun to read.
fn pick_dispensable_person(hand: &mut Hand<'_>) -> Option<PrincipalId> {
    let diary = &hand.world.diary;
    let seconds =
        || SECONDS.iter().map(|(name, _)| parse_id(name)).filter(|person| !diary.decisions.gone.contains(person));
    let signers = diary.decisions.signatures.iter().rev().take(2).map(|one| &one.by);
    let readers = diary.readers.views.last().map(|view| &view.reader);
    let requesters = diary.readers.grants.last().map(|grant| &grant.requester);
    let busy: Vec<_> = signers.chain(readers).chain(requesters).collect();
    let any = hand.dice.pick_stably(seconds()).filter(|_| hand.dice.one_in(4));
    hand.dice.pick_stably(seconds().filter(|person| busy.contains(&person))).or(any)
}
