//! Decisions carry the signature of whoever takes them: without it nothing is decided, and none counts twice
//! (`docs/dev/design/identity.md`).

use std::{collections::BTreeSet, fs, path::Path};

use strongroom_custody::{
    Command, Fact,
    base::clock::{self, CLOCK, ClockRow},
    disposal::ApproveDisposal,
    keeping::hold::{HoldScope, ReleaseHold},
    organisation::register::{RegisterPrincipal, RotatePrincipal},
    signed_decision::asked,
};
use strongroom_profile::act::Act;
use strongroom_types::{BatchId, ClusterId, Reason, RecordSeq, Role};

use crate::{
    disposals,
    fixture::{
        Cluster, DAY, HOUR, START, Signing, checked_signature, item_id, key_hash_of, parse_id, small_original_seal,
    },
    holds, samples,
};

/// Other programs make these texts too, so none may change.
#[test]
fn the_signed_texts_are_as_they_always_were() {
    let rows = &Cluster::with_items().rows;
    let line = |command: Command| {
        let text =
            asked(rows, &command).expect("reads")?.render_for_signing(ClusterId::new([1; 16]), &parse_id("k"), START);
        let lines: Vec<_> = text.lines().skip_while(|line| !line.starts_with("act ")).collect();
        Some((samples::stored_command_number(&command).to_string(), lines.join(" | ")))
    };
    let commands = samples::client_commands().into_iter().chain(samples::state_secret_commands());
    crate::golden::assert_matches_file("signed", commands.filter_map(line).collect());
}

macro_rules! signed_commands {
    ($($number:tt $name:ident $_module:tt $_rule:tt $_boxed:tt $_act:tt $_about:tt $_answer:tt $_disk:tt $signed:tt;)*) => {
        /// Each command's number and name, and what it signs, in brackets.
        const DECLARED: &[(u16, &str, &str)] = &[$(($number, stringify!($name), stringify!($signed))),*];
    };
}
strongroom_declarations::commands!(signed_commands);

/// `engine/tests/signed` compares the texts, because it has the recorded rows that some are made from.
#[test]
fn every_command_that_is_declared_as_signed_has_a_pinned_text() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../engine/tests/signed");
    let files = fs::read_dir(folder).expect("a folder").map(|file| file.expect("a file").path());
    let files = files.filter(|file| file.extension().is_some_and(|ending| ending == "txt"));
    let pinned: String = files.map(|file| fs::read_to_string(file).expect("reads")).collect();
    let signed = DECLARED.iter().filter(|(.., signs)| signs.contains(char::is_alphabetic));
    let missing: Vec<_> = signed.filter(|(number, ..)| !pinned.contains(&format!("command {number}: "))).collect();
    assert!(missing.is_empty(), "record a log in which {missing:?} ask for a signature, and pin the texts");
}

/// What ends retention or opens footage, or says who may: all of it and nothing else is signed.
#[test]
fn what_is_signed_is_what_ends_retention_opens_footage_or_says_who_may() {
    let rows = &Cluster::with_items().rows;
    let mut acts = BTreeSet::new();
    for command in samples::handwritten_commands().into_iter().chain(samples::state_secret_commands()) {
        let Some(assent) = asked(rows, &command).expect("reads") else { continue };
        acts.insert(assent.act());
    }
    let expected = [
        Act::RequestApprove,
        Act::PaperAttest,
        Act::OralEnter,
        Act::OralConfirm,
        Act::HoldRelease,
        Act::CorrectionPropose,
        Act::ProfilePropose,
        Act::CorrectionApprove,
        Act::DisposalApprove,
        Act::DisposalExecute,
        Act::DisposalSign,
        Act::ProfileApprove,
        Act::PrincipalRegister,
        Act::PrincipalRotate,
        Act::MandateAppoint,
        Act::MandateDelegate,
        Act::MandateConfirm,
        Act::UnitApprove,
        Act::VoterApprove,
        Act::KeysApprove,
        Act::NodeApprove,
        Act::SecretApprove,
        Act::SecretExecute,
        Act::DisposalCloseLost,
        Act::DisposalReplace,
        Act::HolderRelease,
        Act::HolderErase,
        Act::HolderClose,
        Act::CaseArchive,
        Act::QuarantineRelease,
        Act::RefilingSign,
        Act::ItemCorrectCamera,
        Act::OrphanAdopt,
        Act::OrphanDispose,
        Act::WitnessSet,
        Act::ArchiveApprove,
        Act::StampAuthority,
        Act::ConsoleSet,
        Act::LoginOpen,
        Act::PasskeyInvite,
        Act::PasskeyOffer,
        Act::PasskeyConfirm,
        Act::PasskeyRegister,
        Act::LossWriteOff,
        Act::ArchiveDiscard,
        Act::DisposalResume,
        Act::DiskTransfer,
    ];
    let known: BTreeSet<_> = expected.map(Act::name).into_iter().collect();
    assert!(acts.is_subset(&known), "{acts:?}");
    // What names rows that a fresh cluster has not asks for nothing yet.
    let absent = [
        Act::RequestApprove,
        Act::VoterApprove,
        Act::KeysApprove,
        Act::NodeApprove,
        Act::ArchiveApprove,
        Act::SecretApprove,
        Act::SecretExecute,
    ]
    .map(Act::name);
    let missing: Vec<_> = known.difference(&acts).filter(|act| !absent.contains(act)).collect();
    assert!(missing.is_empty(), "a sample of each: {missing:?}");
}

#[test]
fn a_decision_without_its_signature_is_refused_and_recorded_and_changes_nothing() {
    let mut cluster = Cluster::with_items();
    let scope = HoldScope { items: vec![item_id(1)], ..HoldScope::default() };
    cluster.apply_ok("legal", holds::place_hold_command("H-1", scope));
    cluster.signing = Signing::Never;
    let release = || Command::ReleaseHold(ReleaseHold { hold: parse_id("H-1"), reason: "已结案".to_owned() });
    let refusal = cluster.assert_refused("legal", release(), Reason::AssentMissing);
    assert_eq!(refusal.rule, "C5");
    // Roles are asked first: who may not decide is not told to sign.
    cluster.assert_refused("recorder", release(), Reason::RoleNotAllowed);
    let new = RegisterPrincipal {
        principal: parse_id("mallory"),
        key: key_hash_of("mallory"),
        roles: vec![Role::Head],
        unit: None,
    };
    cluster.assert_refused("security", Command::RegisterPrincipal(new), Reason::AssentMissing);
    let rotate = RotatePrincipal { principal: parse_id("head"), key: key_hash_of("mallory") };
    cluster.assert_refused("security", Command::RotatePrincipal(rotate), Reason::AssentMissing);

    cluster.signing = Signing::Each;
    cluster.apply_ok("legal", release());
    let record = cluster.last_record();
    assert_eq!(
        (record.fact_as_bytes(Fact::AssentBy), record.fact_as_bytes(Fact::AssentSignature)),
        (Some(&[0x30][..]), Some(&[0x31][..]))
    );
    assert!(record.fact_as_text(Fact::AssentKey).is_some(), "the record holds what an outsider needs to check it");
}

/// An assent that somebody kept opens nothing later: the hold was placed again, and its release was not decided again.
#[test]
fn an_assent_counts_once() {
    let mut cluster = Cluster::with_items();
    let scope = || HoldScope { items: vec![item_id(1)], ..HoldScope::default() };
    cluster.apply_ok("legal", holds::place_hold_command("H-1", scope()));
    let release = || Command::ReleaseHold(ReleaseHold { hold: parse_id("H-1"), reason: "已结案".to_owned() });
    cluster.signing = Signing::Again(checked_signature(RecordSeq(7_000), START));
    cluster.apply_ok("legal", release());
    cluster.assert_refused("legal", release(), Reason::IdempotencyKeyReused);
    // The key is the caller's own: another person's call may be called the same.
    cluster.apply_ok("head", release());
}

/// What was signed long ago, or is dated for later, decides nothing; clocks need not agree to the minute.
#[test]
fn an_assent_is_good_for_an_hour() {
    let mut cluster = Cluster::with_items();
    let scope = HoldScope { items: vec![item_id(1)], ..HoldScope::default() };
    cluster.apply_ok("legal", holds::place_hold_command("H-1", scope));
    let release = || Command::ReleaseHold(ReleaseHold { hold: parse_id("H-1"), reason: "已结案".to_owned() });
    for off in [-2 * HOUR, 2 * HOUR, -400 * DAY] {
        cluster.signing = Signing::Again(checked_signature(RecordSeq(8_000), START.plus_ms(off)));
        let refusal = cluster.assert_refused("legal", release(), Reason::AssentMissing);
        assert!(refusal.message.render_english().contains("was signed at"), "{refusal:?}");
    }
    cluster.signing = Signing::Again(checked_signature(RecordSeq(8_000), START.plus_ms(-HOUR / 2)));
    cluster.apply_ok("legal", release());
}

/// After an outage compliance time lags for good: whoever withheld an assent could have used it for as long.
#[test]
fn a_withheld_assent_is_not_good_for_as_long_as_compliance_time_lags() {
    let mut cluster = Cluster::with_items();
    cluster.replay = None;
    let scope = HoldScope { items: vec![item_id(1)], ..HoldScope::default() };
    cluster.apply_ok("legal", holds::place_hold_command("H-1", scope));
    let release = || Command::ReleaseHold(ReleaseHold { hold: parse_id("H-1"), reason: "已结案".to_owned() });
    let withheld = Signing::Again(checked_signature(RecordSeq(9_000), cluster.machine_wall().plus_ms(-2 * HOUR)));
    // First it lags by 90 days, then it comes to the very hour.
    for lag_ms in [90 * DAY, 2 * HOUR] {
        let clock = clock::read(&cluster.rows).expect("reads");
        let t = clock.wall.plus_ms(-lag_ms);
        CLOCK.write(&mut cluster.rows, &(), &ClockRow { t, ..clock });
        let signing = std::mem::replace(&mut cluster.signing, withheld.clone());
        cluster.assert_refused("legal", release(), Reason::AssentMissing);
        cluster.signing = signing;
        let rotate = RotatePrincipal { principal: parse_id("jack"), key: key_hash_of(&format!("jack {lag_ms}")) };
        cluster.apply_ok("security", Command::RotatePrincipal(rotate));
    }
    cluster.apply_ok("legal", release());
}

/// What is approved is what was shown: another list is another assent.
#[test]
fn the_assent_to_a_disposal_names_each_item_with_its_basis() {
    let mut cluster = Cluster::new();
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(1, "U1")));
    cluster.pass_time_and_tick(400 * DAY);
    cluster.apply_ok("archivist", disposals::propose_disposal_command(&[1]));
    let approve = Command::ApproveDisposal(ApproveDisposal { batch: BatchId(1) });
    let assent = asked(&cluster.rows, &approve).expect("reads").expect("is signed");
    let text = assent.render_for_signing(ClusterId::new([0xc1; 16]), &parse_id("k"), START);
    assert!(text.contains(&format!("batch DSP-1\nitem {} ", item_id(1))), "{text}");
}
