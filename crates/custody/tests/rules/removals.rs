//! Removals: what may be a state secret leaves for a classified carrier only when every step was taken by whom it takes, and
//! whatever kept it goes with it.

use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair as _};
use strongroom_custody::{
    Answer, Command, Fact, Record,
    base::{
        clock::{CLOCK, ClockRow},
        cluster::COUNTERS,
    },
    disposal::{
        DISPOSAL_BY_ITEM, DiskOfNode, ExecuteDisposal, ProposeDisposal, ProposedItem, SignDisposal, WithdrawDisposal,
        erasure::{self, AttestKeys, ErasureSite, NoPermit, NoteErasure, PARTS_PENDING, parse_permitted_erasure},
        removal::{
            self, CopyLocation, CopyRow, DestroyedCopyRow, ExecuteRemoval, InheritedObligation, ProposeRemoval,
            ReceiverSignatureRow, RemovalForm, RemovalItemRow, RemovalRow, RemovalState, RemovalStep, StepRemoval,
        },
    },
    field::{
        device::row::{DeviceLocation, DockDevice, RestoreDevice, SealDevice, Tie},
        report::PreservationStatus,
    },
    item::{
        self, ITEM_KEYS, ITEMS,
        tombstone::{PermitKind, RemovedItem, Tombstone},
    },
    keeping::{Class, ClassifyItem, RestrictItem, RestrictionKind, TriggerItem},
    organisation::leave::LeavePrincipal,
    request::session::{BeginSession, EndSession, SessionRight, authorize_read},
};
use strongroom_profile::act::Act;
use strongroom_types::{
    BatchId, ClusterId, DiskId, EraseList, EraseTarget, ItemId, NodeId, Reason, RecordSeq, RemovalId, limits,
};

use crate::{
    activities,
    cases::{bind_case_command, open_case_command as open_case},
    devices,
    fixture::{Cluster, DAY, START, item_id, key_hash_of, parse_id, received_original, session_id},
    golden,
    holds::hold_on_items,
    samples::docking,
};

const REMOVAL: RemovalId = RemovalId(1);
const SUPERVISORS: [&str; 2] = ["inspector", "unit-head"];
const DISKS: [DiskOfNode; 2] = [disk_of_node(1, 1), disk_of_node(2, 2)];
const REPLICAS: [NodeId; 2] = [NodeId(1), NodeId(2)];

const fn disk_of_node(disk: u8, node: u64) -> DiskOfNode {
    DiskOfNode { disk: DiskId::new([disk; 16]), node: NodeId(node) }
}

fn key_pair_from_seed(seed: u8) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[seed; 32]).expect("a key")
}

fn public_key_from_seed(seed: u8) -> [u8; 32] {
    key_pair_from_seed(seed).public_key().as_ref().try_into().expect("32 bytes")
}

fn form() -> RemovalForm {
    RemovalForm {
        organ: "市国家保密局".to_owned(),
        receiver: "李四".to_owned(),
        receiver_key: public_key_from_seed(7),
        carrier: "JM-2026-014".to_owned(),
        basis: "保密审查意见〔2026〕3号".to_owned(),
    }
}

fn sample_copy_location() -> CopyLocation {
    CopyLocation { place: "备份磁带 B12".to_owned(), keeper: "信息中心".to_owned(), seq: None }
}

fn proposal(items: &[u8]) -> ProposeRemoval {
    ProposeRemoval {
        items: items.iter().map(|number| item_id(*number)).collect(),
        form: form(),
        executor: parse_id("archivist"),
        copies: vec![sample_copy_location()],
    }
}

pub(crate) fn propose(items: &[u8]) -> Command {
    Command::ProposeRemoval(Box::new(proposal(items)))
}

fn step(step: RemovalStep) -> Command {
    Command::StepRemoval(StepRemoval { removal: REMOVAL, step })
}

pub(crate) fn approve() -> Command {
    step(RemovalStep::Approve)
}

pub(crate) fn begin_session_command(number: u8) -> Command {
    Command::BeginSession(BeginSession {
        session: session_id(number),
        under: SessionRight::Removal(REMOVAL),
        registered: Default::default(),
    })
}

pub(crate) fn end_session_command(number: u8, complete: bool) -> Command {
    Command::EndSession(EndSession { session: session_id(number), complete })
}

pub(crate) fn row(cluster: &Cluster) -> RemovalRow {
    removal::read_removal(&cluster.rows, REMOVAL).expect("is there")
}

fn statement(cluster: &Cluster) -> Vec<u8> {
    removal::build_statement_from_rows(&cluster.rows, ClusterId::new([0xc1; 16]), &row(cluster))
        .expect("reads")
        .to_bytes()
}

fn file_signature_command(bytes: &[u8]) -> Command {
    step(RemovalStep::FileSignature(bytes.to_vec().into()))
}

pub(crate) fn seed_signed_filing_command(cluster: &Cluster, seed: u8) -> Command {
    file_signature_command(key_pair_from_seed(seed).sign(&statement(cluster)).as_ref())
}

fn execute_with_supervisors_command(supervisors: &[&str]) -> Command {
    Command::ExecuteRemoval(Box::new(ExecuteRemoval {
        removal: REMOVAL,
        supervisors: supervisors.iter().map(|name| parse_id(name)).collect(),
        disks: DISKS.to_vec(),
        replicas: REPLICAS.to_vec(),
        copies: vec![CopyLocation {
            place: "spool of station station".to_owned(),
            keeper: "station".to_owned(),
            seq: Some(RecordSeq(40)),
        }],
    }))
}

pub(crate) fn execute() -> Command {
    execute_with_supervisors_command(&SUPERVISORS)
}

pub(crate) fn destroy_copy_command(copy: u64) -> Command {
    step(RemovalStep::DestroyCopy(copy, START, "消磁".to_owned()))
}

pub(crate) fn close() -> Command {
    step(RemovalStep::Close)
}

pub(crate) fn restrict(number: u8, kind: RestrictionKind) -> Command {
    Command::RestrictItem(RestrictItem { item: item_id(number), kind: Some(kind), reason: "疑似".to_owned() })
}

/// Items 1 and 2 are restricted as suspected secrets, and nothing has run out.
fn cluster_with_suspected_secrets() -> Cluster {
    let mut cluster = Cluster::with_items();
    for number in 1..=2 {
        cluster.apply_ok("secrecy", restrict(number, RestrictionKind::SuspectedSecret));
    }
    cluster
}

pub(crate) fn cluster_after_proposal() -> Cluster {
    let mut cluster = cluster_with_suspected_secrets();
    cluster.apply_ok("legal", propose(&[1]));
    cluster
}

pub(crate) fn cluster_after_approval(items: &[u8]) -> Cluster {
    let mut cluster = cluster_with_suspected_secrets();
    cluster.apply_ok("legal", propose(items));
    cluster.apply_ok("secrecy", approve());
    cluster.apply_ok("head", approve());
    cluster
}

fn cluster_after_handover(items: &[u8]) -> Cluster {
    let mut cluster = cluster_after_approval(items);
    cluster.apply_ok("archivist", begin_session_command(1));
    cluster.apply_ok("archivist", end_session_command(1, true));
    cluster
}

pub(crate) fn cluster_after_signature(items: &[u8]) -> Cluster {
    let mut cluster = cluster_after_handover(items);
    let file = seed_signed_filing_command(&cluster, 7);
    cluster.apply_ok("archivist", file);
    cluster
}

pub(crate) fn cluster_after_execution(items: &[u8]) -> Cluster {
    let mut cluster = cluster_after_signature(items);
    cluster.apply_ok("archivist", execute());
    cluster
}

pub(crate) fn erase_order_seq(cluster: &Cluster) -> RecordSeq {
    row(cluster).execution.expect("is executed").step.seq
}

pub(crate) fn note_erasure_command(disk: u8, order: RecordSeq) -> Command {
    Command::NoteErasure(Box::new(NoteErasure {
        disk: disk_of_node(disk, 1).disk,
        order,
        shards: 6,
        payload_bytes: 6 << 20,
        signature: vec![7; 64].into(),
        vkey: "n1+key".to_owned(),
    }))
}

pub(crate) fn attest_keys_erased_command() -> Command {
    let batch = removal::to_batch_id(REMOVAL);
    let word = AttestKeys { batch, purged_to: 500, signature: vec![8; 64].into(), vkey: "n1+key".to_owned() };
    Command::AttestKeys(Box::new(word))
}

fn has_item_and_key(cluster: &Cluster, number: u8) -> bool {
    ITEMS.read(&cluster.rows, &item_id(number)).expect("reads").is_some()
        && ITEM_KEYS.read(&cluster.rows, &item_id(number)).expect("reads").is_some()
}

#[test]
fn b10_a_state_secret_leaves_by_every_step_and_nothing_that_kept_it_is_lost() {
    let mut cluster = cluster_with_suspected_secrets();
    cluster.apply_ok("legal", hold_on_items("matter", &[1]));
    cluster.apply_ok("legal", open_case("C-1", "U1"));
    cluster.apply_ok("legal", bind_case_command("C-1", &[1]));
    let trigger =
        TriggerItem { item: item_id(1), code: "t1".to_owned(), basis: "投诉".to_owned(), whole_activity: false };
    cluster.apply_ok("legal", Command::TriggerItem(trigger));
    // It is kept by everything that there is, and a disposal is out of the question.
    let disposal = ProposeDisposal {
        items: vec![ProposedItem { item: item_id(1), basis: String::new() }],
        basis: "到期鉴定".to_owned(),
    };
    cluster.assert_refused("archivist", Command::ProposeDisposal(disposal), Reason::HoldActive);

    cluster.apply_ok("legal", propose(&[1, 2]));
    assert_eq!((row(&cluster).state, row(&cluster).copies_open), (RemovalState::Proposed, 1));
    let record = cluster.last_record();
    assert_eq!((record.act, record.fact_as_text(Fact::Carrier)), (Act::SecretPropose, Some("JM-2026-014")));
    assert_eq!(record.items, [item_id(1), item_id(2)]);
    cluster.apply_ok("secrecy", approve());
    cluster.apply_ok("head", approve());

    // No time is waited for, and nothing is handed over but to the executor.
    cluster.assert_refused("archivist-2", begin_session_command(1), Reason::NotYourStep);
    cluster.apply_ok("archivist", begin_session_command(1));
    authorize_read(&cluster.rows, &key_hash_of("archivist"), session_id(1), item_id(1)).expect("reads");
    cluster.apply_ok("archivist", end_session_command(1, false));
    let early = seed_signed_filing_command(&cluster, 7);
    let refusal = cluster.assert_refused("archivist", early, Reason::WrongState);
    assert!(refusal.message.render_english().contains("not handed over yet"), "{refusal:?}");
    cluster.apply_ok("archivist", begin_session_command(2));
    cluster.apply_ok("archivist", end_session_command(2, true));
    let file = seed_signed_filing_command(&cluster, 7);
    cluster.apply_ok("archivist", file);

    let before = cluster.item_row(1);
    cluster.apply_ok("archivist", execute());
    assert!(!has_item_and_key(&cluster, 1) && !has_item_and_key(&cluster, 2));
    assert_eq!(COUNTERS.read(&cluster.rows, &()).expect("reads").expect("counts").items, 3);
    let Some(Tombstone::Removed(gone)) = item::tombstone::read_tombstone(&cluster.rows, item_id(1)).expect("reads")
    else {
        panic!("no tombstone")
    };
    assert_eq!((gone.original, gone.sealed_by, gone.removal), (before.original, before.seq, REMOVAL));
    assert_eq!((gone.carrier.as_str(), gone.organ.as_str()), ("JM-2026-014", "市国家保密局"));

    // What kept it is written on the removal: hold, case, trigger, and the end of its floor.
    let listed = removal::removal_items(&cluster.rows, REMOVAL).expect("reads");
    let by: Vec<_> = listed[0].1.obligations.iter().map(|one| (one.by.as_str(), one.until)).collect();
    let floor = before.retention.floor_until;
    assert_eq!(by, [("floor", floor), ("trigger t1", None), ("case C-1", None), ("hold matter", None)]);
    let by: Vec<_> = listed[1].1.obligations.iter().map(|one| one.by.as_str()).collect();
    assert_eq!(by, ["floor"]);
    let under = removal::items_removed_under_hold(&cluster.rows, &parse_id("matter")).expect("reads");
    assert_eq!(under, [(item_id(1), REMOVAL)], "its hold still lists it");

    // Whoever asks for it is told where it is.
    let hold = cluster.assert_refused("legal", hold_on_items("later", &[1]), Reason::Removed);
    assert!(
        hold.message.render_english().contains("transferred to carrier JM-2026-014 of 市国家保密局 in RMV-1"),
        "{hold:?}"
    );
    cluster.assert_refused("legal", bind_case_command("C-1", &[2]), Reason::Removed);
}

#[test]
fn b10_a_removal_is_complete_only_when_nothing_is_left_and_no_copy_is_open() {
    let mut cluster = cluster_after_execution(&[1]);
    let order = erase_order_seq(&cluster);
    assert_eq!(row(&cluster).copies_open, 2, "the proposer's and what the ledger tells of");
    let refusal = cluster.assert_refused("inspector", close(), Reason::DisposalIncomplete);
    assert!(
        refusal
            .message
            .render_english()
            .contains("2 disks have not erased, 2 replicas may hold keys, 2 copies are open"),
        "{refusal:?}"
    );
    for disk in 1..=2 {
        cluster.apply_as_node(note_erasure_command(disk, order)).expect("notes");
    }
    let receipt = cluster.last_record();
    assert_eq!((receipt.fact_as_text(Fact::Removal), receipt.fact_as_text(Fact::Batch)), (Some("RMV-1"), None));
    cluster.apply_as_node(attest_keys_erased_command()).expect("takes its word");
    assert!(PARTS_PENDING.read(&cluster.rows, &(ErasureSite::Replica(NodeId(2)), order)).expect("reads").is_some());
    let other = strongroom_custody::Actor::Node(NodeId(2));
    cluster.apply_and_assert_invariants(&other, &attest_keys_erased_command()).expect("takes its word");
    assert_eq!(cluster.last_record().fact_as_text(Fact::Removal), Some("RMV-1"));

    // The bytes are gone here; that a copy is open elsewhere keeps it from being closed, and nothing else.
    cluster.assert_refused("inspector", close(), Reason::DisposalIncomplete);
    cluster.assert_refused("custodian", step(RemovalStep::DestroyCopy(9, START, "x".to_owned())), Reason::NotFound);
    cluster.assert_refused("custodian", step(RemovalStep::DestroyCopy(0, START, " ".to_owned())), Reason::FieldMissing);
    let later = cluster.wall.plus_ms(DAY);
    cluster.assert_refused(
        "custodian",
        step(RemovalStep::DestroyCopy(0, later, "x".to_owned())),
        Reason::InvalidArgument,
    );
    cluster.apply_ok("custodian", destroy_copy_command(0));
    cluster.assert_refused("custodian", destroy_copy_command(0), Reason::WrongState);
    cluster.assert_refused("inspector", close(), Reason::DisposalIncomplete);
    cluster.apply_ok("secrecy", destroy_copy_command(1));
    let ticked = cluster.last_record();
    assert_eq!((ticked.fact_as_number(Fact::Entry), ticked.fact_as_text(Fact::Holder)), (Some(1), Some("station")));
    assert_eq!(ticked.fact_as_time(Fact::At), Some(START));

    cluster.assert_refused("legal", close(), Reason::RoleNotAllowed);
    cluster.apply_ok("inspector", close());
    cluster.assert_refused("inspector", close(), Reason::SamePerson);
    assert_eq!(crate::fixture::english(&row(&cluster).describe_missing_steps()), ["signature of supervisor unit-head"]);
    cluster.apply_ok("unit-head", close());
    assert_eq!(row(&cluster).state, RemovalState::Closed);
    assert_eq!(crate::fixture::english(&row(&cluster).describe_missing_steps()), Vec::<String>::new());
    cluster.assert_refused("inspector", close(), Reason::WrongState);
}

#[test]
fn b10_what_is_no_restricted_state_secret_is_refused() {
    let mut cluster = Cluster::with_items();
    let open = cluster.assert_refused("legal", propose(&[1]), Reason::WrongState);
    assert!(
        open.message.render_english().contains("is not restricted")
            && open.remedy.render_english().contains("item restrict"),
        "{open:?}"
    );
    cluster.apply_ok("legal", restrict(1, RestrictionKind::PersonalInformation));
    let private = cluster.assert_refused("legal", propose(&[1]), Reason::WrongState);
    assert!(
        private.message.render_english().contains("restricted as personal-information and classed open"),
        "{private:?}"
    );
    let classify = |class| {
        Command::ClassifyItem(ClassifyItem { item: item_id(1), class, basis: "鉴定".to_owned(), lifts: false })
    };
    cluster.apply_ok("legal", classify(Class::TradeSecret));
    cluster.assert_refused("legal", propose(&[1]), Reason::WrongState);
    cluster.apply_ok("legal", classify(Class::StateSecret));
    cluster.apply_ok("legal", propose(&[1]));
    cluster.assert_refused("legal", propose(&[1]), Reason::InDisposal);

    // What stops being one on the way stops all of it, at each step.
    let lift = || Command::RestrictItem(RestrictItem { item: item_id(1), kind: None, reason: "已解密".to_owned() });
    let again = || restrict(1, RestrictionKind::SuspectedSecret);
    cluster.apply_ok("legal", lift());
    cluster.assert_refused("secrecy", approve(), Reason::WrongState);
    cluster.apply_ok("legal", again());
    cluster.apply_ok("secrecy", approve());
    cluster.apply_ok("head", approve());
    cluster.apply_ok("legal", lift());
    cluster.assert_refused("archivist", begin_session_command(1), Reason::WrongState);
    cluster.apply_ok("legal", again());
    cluster.apply_ok("archivist", begin_session_command(1));
    cluster.apply_ok("archivist", end_session_command(1, true));
    let file = seed_signed_filing_command(&cluster, 7);
    cluster.apply_ok("archivist", file);
    cluster.apply_ok("legal", lift());
    cluster.assert_refused("archivist", execute(), Reason::WrongState);
    assert!(has_item_and_key(&cluster, 1));
    cluster.apply_ok("legal", again());
    cluster.apply_ok("archivist", execute());
    cluster.assert_refused("legal", propose(&[1]), Reason::Removed);
    cluster.assert_refused("legal", propose(&[9]), Reason::NotFound);
}

#[test]
fn b10_a_form_that_is_not_complete_is_refused() {
    let with = |change: fn(&mut ProposeRemoval)| {
        let mut proposal = proposal(&[1]);
        change(&mut proposal);
        Command::ProposeRemoval(Box::new(proposal))
    };
    let cases: [(&str, Command, Reason); 13] = [
        ("no item", propose(&[]), Reason::InvalidArgument),
        ("an item twice", propose(&[1, 1]), Reason::InvalidArgument),
        ("no organ", with(|of| of.form.organ.clear()), Reason::FieldMissing),
        ("no receiver", with(|of| of.form.receiver.clear()), Reason::FieldMissing),
        ("no carrier", with(|of| of.form.carrier = " ".to_owned()), Reason::FieldMissing),
        ("two lines", with(|of| of.form.carrier = "a\norgan b".to_owned()), Reason::InvalidArgument),
        ("no basis", with(|of| of.form.basis.clear()), Reason::FieldMissing),
        ("a copy nowhere", with(|of| of.copies[0].place.clear()), Reason::FieldMissing),
        ("a copy of nobody", with(|of| of.copies[0].keeper.clear()), Reason::FieldMissing),
        ("an unknown executor", with(|of| of.executor = parse_id("nobody")), Reason::NotFound),
        ("an executor without a role", with(|of| of.executor = parse_id("ops")), Reason::RoleNotAllowed),
        ("the proposer executes", with(|of| of.executor = parse_id("legal")), Reason::SamePerson),
        (
            "too many",
            with(|of| {
                let many = 0..=limits::REMOVAL_ITEMS_MAX;
                of.items = many.map(|n| ItemId::new(u128::try_from(n).expect("small").to_be_bytes())).collect();
            }),
            Reason::InvalidArgument,
        ),
    ];
    for (name, command, reason) in cases {
        let refusal = cluster_with_suspected_secrets().apply_as("legal", command).expect_err(name);
        assert_eq!(refusal.reason, reason, "{name}: {refusal:?}");
    }
}

#[test]
fn b10_each_step_is_taken_by_the_right_person_in_the_right_order() {
    let mut cluster = cluster_with_suspected_secrets();
    cluster.assert_refused("head", propose(&[1]), Reason::RoleNotAllowed);
    cluster.assert_refused("legal-u2", propose(&[1]), Reason::OutsideUnit);
    cluster.apply_ok("legal", propose(&[1]));
    for command in [begin_session_command(1), execute(), file_signature_command(&[0; 64])] {
        let refusal = cluster.assert_refused("archivist", command, Reason::ApprovalMissing);
        assert!(
            refusal.message.render_english().contains("missing: approval by secrecy, approval by head"),
            "{refusal:?}"
        );
    }
    // The head never comes before the secrecy office.
    let early = cluster.assert_refused("head", approve(), Reason::RoleNotAllowed);
    assert!(early.message.render_english().contains("secrecy is next"), "{early:?}");
    cluster.assert_refused("legal", approve(), Reason::RoleNotAllowed);
    cluster.apply_ok("secrecy", approve());
    let record = cluster.last_record();
    assert_eq!((record.act, record.fact_as_text(Fact::Role)), (Act::SecretApprove, Some("secrecy")));
    cluster.assert_refused("secrecy", approve(), Reason::RoleNotAllowed);
    let refusal = cluster.assert_refused("archivist", execute(), Reason::ApprovalMissing);
    assert!(refusal.message.render_english().contains("missing: approval by head"), "{refusal:?}");
    cluster.apply_ok("head", approve());
    cluster.assert_refused("head", approve(), Reason::WrongState);
    // Before the receiver has signed, nothing is executed.
    let unsigned = cluster.assert_refused("archivist", execute(), Reason::SignatureInvalid);
    assert!(
        unsigned.message.render_english().contains("missing: hand-over by archivist, signature of 李四"),
        "{unsigned:?}"
    );
    cluster.apply_ok("archivist", begin_session_command(1));
    cluster.apply_ok("archivist", end_session_command(1, true));
    cluster.assert_refused("archivist", execute(), Reason::SignatureInvalid);
    let file = seed_signed_filing_command(&cluster, 7);
    cluster.assert_refused("archivist-2", file.clone(), Reason::NotYourStep);
    cluster.apply_ok("archivist", file.clone());
    cluster.assert_refused("archivist", file, Reason::WrongState);
    cluster.assert_refused("archivist", begin_session_command(3), Reason::WrongState);
    cluster.assert_refused("archivist-2", execute(), Reason::NotYourStep);
    cluster.assert_refused("legal", execute(), Reason::NotYourStep);
    for (supervisors, reason) in [
        (&["inspector"][..], Reason::FieldMissing),
        (&["inspector", "inspector"], Reason::SamePerson),
        (&["inspector", "archivist"], Reason::SamePerson),
        (&["inspector", "legal"], Reason::SamePerson),
        (&["inspector", "ops"], Reason::RoleNotAllowed),
        (&["inspector", "nobody"], Reason::NotFound),
    ] {
        cluster.assert_refused("archivist", execute_with_supervisors_command(supervisors), reason);
    }
    cluster.apply_ok("archivist", execute());
    cluster.assert_refused("archivist", execute(), Reason::WrongState);
    cluster.assert_refused("legal", step(RemovalStep::Withdraw("too late".to_owned())), Reason::WrongState);
}

#[test]
fn b10_one_person_takes_one_step_of_a_removal() {
    use strongroom_custody::organisation::register::RegisterPrincipal;
    use strongroom_types::Role;
    let everybody = |name: &str| {
        Command::RegisterPrincipal(RegisterPrincipal {
            principal: parse_id(name),
            key: key_hash_of(name),
            roles: vec![Role::Secrecy, Role::Head, Role::Legal, Role::Archivist],
            unit: None,
        })
    };
    let mut cluster = cluster_with_suspected_secrets();
    for name in ["one", "two"] {
        cluster.apply_ok("security", everybody(name));
    }
    cluster.apply_ok("one", propose(&[1]));
    cluster.assert_refused("one", approve(), Reason::SamePerson);
    cluster.apply_ok("two", approve());
    cluster.assert_refused("two", approve(), Reason::SamePerson);
    cluster.assert_refused("one", approve(), Reason::SamePerson);

    // Who executes it does not approve it either.
    let mut cluster = cluster_with_suspected_secrets();
    cluster.apply_ok("security", everybody("one"));
    let by_one = ProposeRemoval { executor: parse_id("one"), ..proposal(&[1]) };
    cluster.apply_ok("legal", Command::ProposeRemoval(Box::new(by_one)));
    cluster.assert_refused("one", approve(), Reason::SamePerson);
}

#[test]
fn b10_only_the_receivers_signature_over_these_digests_is_taken() {
    let mut cluster = cluster_after_handover(&[1, 2]);
    let text = statement(&cluster);
    let other = String::from_utf8(text.clone()).expect("text");
    let of = |text: &str| key_pair_from_seed(7).sign(text.as_bytes()).as_ref().to_vec();
    let one_digest = other.replacen(&"01".repeat(32), &"04".repeat(32), 1);
    let fewer: String = other.lines().take(7).map(|line| format!("{line}\n")).collect();
    let good = key_pair_from_seed(7).sign(&text).as_ref().to_vec();
    let mut bent = good.clone();
    bent[63] ^= 1;
    for (name, wrong) in [
        ("somebody else's", key_pair_from_seed(8).sign(&text).as_ref().to_vec()),
        ("over other digests", of(&one_digest)),
        ("over fewer items", of(&fewer)),
        ("over another carrier", of(&other.replace("JM-2026-014", "JM-2026-015"))),
        ("over another removal", of(&other.replace("RMV-1", "RMV-2"))),
        ("over nothing", of("")),
        ("a bit off", bent),
        ("none", Vec::new()),
    ] {
        let refusal = cluster.assert_refused("archivist", file_signature_command(&wrong), Reason::SignatureInvalid);
        assert!(refusal.message.render_english().contains("is not the signature of 李四"), "{name}: {refusal:?}");
    }
    assert_ne!(one_digest, other);
    assert_eq!(row(&cluster).state, RemovalState::Approved);
    cluster.apply_ok("archivist", file_signature_command(&good));
    assert_eq!(cluster.last_record().fact_as_bytes(Fact::Statement), Some(&text[..]));
}

#[test]
fn b10_a_removal_can_be_withdrawn_until_it_is_executed() {
    let withdraw = |reason: &str| step(RemovalStep::Withdraw(reason.to_owned()));
    for (name, mut cluster) in [
        ("approved", cluster_after_approval(&[1])),
        ("handed over", cluster_after_handover(&[1])),
        ("signed", cluster_after_signature(&[1])),
    ] {
        cluster.assert_refused("legal", withdraw(" "), Reason::FieldMissing);
        cluster.apply_ok("secrecy", withdraw("已解密"));
        for command in [begin_session_command(5), execute()] {
            let refusal = cluster.apply_as("archivist", command).expect_err(name);
            assert_eq!(refusal.reason, Reason::WrongState, "{name}");
            assert!(refusal.message.render_english().contains("withdrawn by secrecy: 已解密"), "{name}: {refusal:?}");
        }
        assert!(has_item_and_key(&cluster, 1), "{name}");
        assert_eq!(DISPOSAL_BY_ITEM.read(&cluster.rows, &item_id(1)).expect("reads"), None, "{name}");
        cluster.apply_ok("legal", propose(&[1]));
        assert_eq!(removal::read_removal(&cluster.rows, RemovalId(2)).expect("is there").state, RemovalState::Proposed);
    }
    // What is being read ends with it.
    let mut cluster = cluster_after_approval(&[1]);
    cluster.apply_ok("archivist", begin_session_command(1));
    cluster.apply_ok("legal", withdraw("已解密"));
    assert!(authorize_read(&cluster.rows, &key_hash_of("archivist"), session_id(1), item_id(1)).is_err());
}

#[test]
fn b10_no_period_is_counted_and_a_clock_that_is_not_trusted_freezes_nothing() {
    let mut cluster = cluster_after_signature(&[1]);
    let clock = CLOCK.read(&cluster.rows, &()).expect("reads").expect("a clock");
    let apart = ClockRow { wall: clock.wall.plus_ms(3 * DAY), ..clock };
    CLOCK.write(&mut cluster.rows, &(), &apart);
    cluster.wall = apart.wall;
    assert!(strongroom_custody::disposal::require_trusted_now(&cluster.rows).is_err(), "a disposal would be frozen");
    cluster.apply_ok("archivist", execute());
}

/// A permit of one kind is read as none of the other, whoever asks.
#[test]
fn b10_a_permit_of_a_removal_is_none_of_a_disposal_and_the_other_way_round() {
    let cluster = cluster_after_execution(&[1, 2]);
    crate::searches::assert_index_matches_rebuild(&cluster);
    let record = cluster.records.iter().find(|record| record.act == Act::SecretExecute && record.refused.is_none());
    let record = record.expect("is recorded");
    let list = EraseList::new([EraseTarget::Item(item_id(1)), EraseTarget::Item(item_id(2))]).expect("a list");
    let permit = parse_permitted_erasure(&record.to_bytes()).expect("permits");
    assert_eq!((permit.kind, permit.root, permit.count), (PermitKind::Removal, list.merkle_root(), 2));
    let stored = erasure::orders_after(&cluster.rows, None, 9).expect("reads");
    assert_eq!((stored[0].1.permit_kind(), &stored[0].1.list), (PermitKind::Removal, &list));

    // The same facts under the act of a disposal permit nothing, and a disposal's under this act neither.
    let as_disposal = Record { act: Act::DisposalExecute, ..record.clone() };
    assert_eq!(parse_permitted_erasure(&as_disposal.to_bytes()), Err(NoPermit::NoList));
    let mut facts = record.facts.clone();
    let root = facts.remove(&Fact::RemovalRoot).expect("a root");
    facts.insert(Fact::EraseRoot, root);
    let of_disposal = Record { facts, ..record.clone() };
    assert_eq!(parse_permitted_erasure(&of_disposal.to_bytes()), Err(NoPermit::NoList));

    // Without what the receiver signed for exactly these, it permits nothing.
    for (name, fact) in [("statement", Fact::Statement), ("key", Fact::ReceiverKey), ("signature", Fact::Signature)] {
        let mut short = record.clone();
        short.facts.remove(&fact);
        assert_eq!(parse_permitted_erasure(&short.to_bytes()), Err(NoPermit::NotSigned), "without its {name}");
        let mut bent = record.clone();
        let mut bytes = record.fact_as_bytes(fact).expect("bytes").to_vec();
        bytes[20] ^= 1;
        bent.facts.insert(fact, bytes.as_slice().into());
        assert_eq!(parse_permitted_erasure(&bent.to_bytes()), Err(NoPermit::NotSigned), "with another {name}");
    }
    let one = EraseList::new([EraseTarget::Item(item_id(1))]).expect("a list");
    let mut fewer = record.clone();
    fewer.facts.insert(Fact::RemovalRoot, one.merkle_root().as_bytes().as_slice().into());
    fewer.facts.insert(Fact::EraseCount, 1.into());
    assert_eq!(parse_permitted_erasure(&fewer.to_bytes()), Err(NoPermit::NotSigned));
    for act in [Act::SecretPropose, Act::SecretApprove, Act::SecretSign, Act::SecretCopy] {
        let other = Record { act, ..record.clone() };
        assert_eq!(parse_permitted_erasure(&other.to_bytes()), Err(NoPermit::OtherAct(act.name())));
    }
}

#[test]
fn b10_a_disposal_cannot_take_this_path_and_numbers_are_of_one_kind() {
    let mut cluster = cluster_after_signature(&[1]);
    let batch = BatchId(1);
    let execute_batch = ExecuteDisposal {
        batch,
        supervisors: SUPERVISORS.iter().map(|name| parse_id(name)).collect(),
        disks: DISKS.to_vec(),
        replicas: REPLICAS.to_vec(),
    };
    for (who, command) in [
        ("custodian", Command::ExecuteDisposal(Box::new(execute_batch))),
        ("legal", Command::ApproveDisposal(strongroom_custody::disposal::ApproveDisposal { batch })),
        ("legal", Command::WithdrawDisposal(WithdrawDisposal { batch, reason: "x".to_owned() })),
        ("inspector", Command::SignDisposal(SignDisposal { batch })),
    ] {
        cluster.assert_refused(who, command, Reason::NotFound);
    }
    assert!(has_item_and_key(&cluster, 1));
    // An item is in one of them only, and the next batch has the next number.
    cluster.pass_time_and_tick(200 * DAY);
    let of = |number: u8| ProposedItem { item: item_id(number), basis: String::new() };
    let propose_batch = |number| {
        Command::ProposeDisposal(ProposeDisposal { items: vec![of(number)], basis: "到期鉴定".to_owned() })
    };
    let refusal = cluster.assert_refused("archivist", propose_batch(1), Reason::InDisposal);
    assert!(refusal.message.render_english().contains("is in removal RMV-1 already"), "{refusal:?}");
    cluster.assert_refused("archivist", propose_batch(2), Reason::RetentionActive);
    cluster.apply_ok("secrecy", RestrictItem { item: item_id(2), kind: None, reason: "不涉密".to_owned() }.into());
    let Answer::Disposal(row) = cluster.apply_ok("archivist", propose_batch(2)) else { panic!("no batch") };
    assert_eq!(row.id, BatchId(2));
    cluster.assert_refused(
        "legal",
        Command::StepRemoval(StepRemoval { removal: RemovalId(2), step: RemovalStep::Withdraw("x".to_owned()) }),
        Reason::NotFound,
    );
    let refusal = cluster.assert_refused("legal", propose(&[2]), Reason::InDisposal);
    assert!(refusal.message.render_english().contains("is in batch DSP-2 already"), "{refusal:?}");
}

#[test]
fn b10_who_has_to_finish_a_removal_does_not_leave() {
    let leave = |person: &str, to: &str| {
        let leave =
            LeavePrincipal { person: parse_id(person), on: None, to: parse_id(to), reason: "调离".to_owned() };
        Command::LeavePrincipal(leave)
    };
    let mut cluster = cluster_after_signature(&[1]);
    let refusal = cluster.assert_refused("security", leave("archivist", "archivist-2"), Reason::WrongState);
    assert!(refusal.message.render_english().contains("executes or supervises the removal RMV-1"), "{refusal:?}");
    cluster.apply_ok("archivist", execute());
    cluster.assert_refused("security", leave("inspector", "legal"), Reason::WrongState);
    cluster.apply_ok("security", leave("archivist", "archivist-2"));
}

pub(crate) fn seal_device_in_envelope_command(envelope: &str, activity: Option<&str>) -> Command {
    Command::SealDevice(SealDevice {
        device: parse_id("D1"),
        envelope: envelope.to_owned(),
        found_by: parse_id("recorder"),
        reason: "疑似国家秘密，未上传".to_owned(),
        activity: activity.map(parse_id),
    })
}

fn current_device_location(cluster: &Cluster) -> DeviceLocation {
    strongroom_custody::field::device::read_custody_row(&cluster.rows, &parse_id("D1")).expect("reads").place
}

#[test]
fn b10_a_device_with_a_suspected_secret_is_sealed_and_blocks_nobody_for_ever() {
    let mut cluster = devices::cluster_with_device_accepted();
    cluster.apply_ok("station", Command::DockDevice(DockDevice { device: parse_id("D1"), docking: docking(0, 3) }));
    let clear =
        || Command::ClearPerson(strongroom_custody::field::clearance::ClearPerson { person: parse_id("recorder") });
    cluster.assert_refused("custodian", clear(), Reason::DevicesOutstanding);
    cluster.assert_refused("station", seal_device_in_envelope_command(" ", None), Reason::FieldMissing);
    cluster.assert_refused("approver", seal_device_in_envelope_command("MF-0031", None), Reason::RoleNotAllowed);
    cluster.assert_refused("station-u2", seal_device_in_envelope_command("MF-0031", None), Reason::OutsideUnit);
    cluster.assert_refused("station", seal_device_in_envelope_command("MF-0031", Some("A-none")), Reason::NotFound);

    cluster.apply_ok("station", seal_device_in_envelope_command("MF-0031", None));
    let record = cluster.last_record();
    assert_eq!((record.act, record.fact_as_text(Fact::Envelope)), (Act::SecretSealDevice, Some("MF-0031")));
    assert_eq!(
        (record.fact_as_text(Fact::Principal), record.fact_as_text(Fact::Device)),
        (Some("recorder"), Some("D1"))
    );
    assert_eq!(record.fact_as_text(Fact::Finding), Some("DEVICE_SEALED_SECRET"));
    assert!(record.items.is_empty(), "a record without content");
    assert_eq!(
        current_device_location(&cluster),
        DeviceLocation::Sealed(Some(parse_id("recorder")), "MF-0031".to_owned())
    );
    let ties = strongroom_custody::field::clearance::device_ties_of_person(&cluster.rows, &parse_id("recorder"))
        .expect("reads");
    assert_eq!(ties, [(parse_id("D1"), Tie::Sealed)]);
    cluster.assert_refused("station", seal_device_in_envelope_command("MF-0032", None), Reason::WrongState);

    // Nobody owes what is on it: whoever leaves is cleared, with a finding.
    cluster.apply_ok("custodian", clear());
    assert_eq!(cluster.last_record().fact_as_text(Fact::Finding), Some("DEVICE_SEALED_SECRET"));
    // The secrecy office alone brings it back.
    let restore = || Command::RestoreDevice(RestoreDevice { device: parse_id("D1"), note: "排除".to_owned() });
    cluster.assert_refused("custodian", restore(), Reason::NotYourStep);
    cluster.apply_ok("secrecy", restore());
    assert_eq!(current_device_location(&cluster), DeviceLocation::Store);
    // What is on it is theirs to ingest again, until somebody has looked and there is nothing.
    let ties = strongroom_custody::field::clearance::device_ties_of_person(&cluster.rows, &parse_id("recorder"))
        .expect("reads");
    assert_eq!(ties, [(parse_id("D1"), Tie::OwesRecordings)]);
    cluster.apply_ok("station", Command::DockDevice(DockDevice { device: parse_id("D1"), docking: docking(0, 0) }));
    assert!(
        strongroom_custody::field::clearance::device_ties_of_person(&cluster.rows, &parse_id("recorder"))
            .expect("reads")
            .is_empty()
    );
    cluster.assert_refused("secrecy", restore(), Reason::NotYourStep);
}

#[test]
fn b10_what_a_sealed_device_recorded_is_a_finding_of_its_activity_and_no_open_gap() {
    let mut cluster = activities::cluster_with_activity();
    let before = activities::report(&cluster);
    assert_eq!(before.preservation, PreservationStatus::NoFootage);
    assert!(before.gaps.iter().any(strongroom_custody::field::gaps::Gap::is_unexplained));

    cluster.apply_ok("station", seal_device_in_envelope_command("MF-0031", Some("A-7")));
    let after = activities::report(&cluster);
    assert_eq!(after.preservation, PreservationStatus::Sealed);
    assert!(after.gaps.iter().all(|gap| !gap.is_unexplained()), "explained by the record");
    assert!(after.findings.contains(&"SUSPECTED_SECRET_NOT_UPLOADED".to_owned()), "{:?}", after.findings);
    assert!(!after.findings.contains(&"NO_FOOTAGE_NO_EXEMPTION".to_owned()), "{:?}", after.findings);
}

#[test]
fn rows_are_stored_as_they_always_were() {
    let taken = |by: &str, seq| strongroom_custody::base::step::DisposalStepRow {
        by: parse_id(by),
        at: START,
        seq: RecordSeq(seq),
    };
    let row = |state, execution| RemovalRow {
        id: REMOVAL,
        proposer: parse_id("legal"),
        proposed_at: START,
        seq: RecordSeq(3),
        form: RemovalForm { receiver_key: [7; 32], ..form() },
        executor: parse_id("archivist"),
        units: vec![parse_id("U1")],
        items: 2,
        state,
        approvals: vec![taken("secrecy", 4), taken("head", 5)],
        handed: Some(taken("archivist", 6)),
        signed: Some(ReceiverSignatureRow { signature: vec![9; 64].into(), step: taken("archivist", 7) }),
        execution,
        copies: 2,
        copies_open: 1,
    };
    let execution = strongroom_custody::disposal::ExecutionRow {
        step: taken("archivist", 8),
        supervisors: vec![parse_id("inspector"), parse_id("unit-head")],
        disposed: 2,
        dropped: 0,
        disks_pending: 1,
        replicas_pending: 2,
        signatures: Vec::new(),
        replaced: Vec::new(),
        joint: None,
    };
    let obligation = InheritedObligation {
        by: "hold 专案一".to_owned(),
        rule: "B10".to_owned(),
        text_zh: "暂缓销毁".to_owned(),
        text_en: "held".to_owned(),
        until: None,
        seq: RecordSeq(2),
    };
    let gone = destroyed_row();
    let removed = RemovedItem {
        unit: parse_id("U1"),
        device: parse_id("D1"),
        original: received_original(9),
        sealed_at: START,
        sealed_by: RecordSeq(1),
        retention: Cluster::with_items().item_row(1).retention,
        removal: REMOVAL,
        carrier: form().carrier,
        organ: form().organ,
        receiver: form().receiver,
        removed_at: START,
        removed_by: RecordSeq(8),
    };
    let order = erasure::EraseOrderRow {
        batch: Some(BatchId(1)),
        list: EraseList::new([EraseTarget::Item(item_id(1))]).expect("a list"),
        removal: Some(REMOVAL),
    };
    golden::assert_matches_file(
        "removals",
        vec![
            golden::round_trip_hex_line("removals proposed", &row(RemovalState::Proposed, None)),
            golden::round_trip_hex_line("removals executed", &row(RemovalState::Executed, Some(Box::new(execution)))),
            golden::round_trip_hex_line(
                "removals withdrawn",
                &row(RemovalState::Withdrawn(parse_id("legal"), "已解密".to_owned()), None),
            ),
            golden::round_trip_hex_line(
                "removal_items",
                &RemovalItemRow { unit: parse_id("U1"), original: received_original(9), obligations: vec![obligation] },
            ),
            golden::round_trip_hex_line("secret_copies", &CopyRow { at: sample_copy_location(), destroyed: None }),
            golden::round_trip_hex_line(
                "secret_copies destroyed",
                &CopyRow { at: sample_copy_location(), destroyed: Some(gone) },
            ),
            golden::round_trip_hex_line("tombstones removed", &Tombstone::Removed(Box::new(removed))),
            golden::round_trip_hex_line("erase_orders removal", &order),
            golden::round_trip_hex_line(
                "device place sealed",
                &DeviceLocation::Sealed(Some(parse_id("recorder")), "MF-0031".to_owned()),
            ),
            golden::round_trip_hex_line("answer", &Answer::Removal(Box::new(row(RemovalState::Closed, None)))),
        ],
    );
}

fn destroyed_row() -> DestroyedCopyRow {
    let step =
        strongroom_custody::base::step::DisposalStepRow { by: parse_id("custodian"), at: START, seq: RecordSeq(9) };
    DestroyedCopyRow { on: START, note: "消磁".to_owned(), step }
}
