//! What people and nodes sign stays the same to the byte, and so does what they derive to sign or to compare. Programs of
//! other releases make the same texts, and old signatures are verified against them.
//!
//! `VERSION.txt` has a line for each text that was new in that release. Files of a released version never change.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::{Debug, Display},
    fs,
    path::Path,
    str::FromStr,
};

use aws_lc_rs::signature::Ed25519KeyPair;
use strongroom_codec::{
    seal::ItemKey,
    wrap::{self, KeyEncryptionKey},
};
use strongroom_custody::{
    Command,
    base::clock::ClockReading,
    disposal::erasure::{self, AttestKeys, NoteErasure},
    inspection::draw::{self, CommitDraw},
    organisation::{
        restore::{RestoreOrder, RestorePlan},
        rotation::{NewKeys, Rewrap, RotationWork, SignedRotationStep},
    },
    registers::{login, provider::AdmitProvider},
    request::package,
    signed_decision,
};
use strongroom_machine::{
    CommandEnvelope, NodeRequest, genesis::TrustAnchors, key_ring, machine, readings, registrations, restore, rotation,
};
use strongroom_topology::Registration;
use strongroom_types::{
    ArchiveSettings, BatchId, ClusterId, DecisionText, DiskId, DrawCommitment, DrawId, ItemId, KeyHash, NodeId,
    RecordSeq, RequestId, Sha256Digest, TreeHash, UnixMillis, rows::encode, signed_decision::login_nonce,
};

use crate::{
    for_each_logged_step, read_recorded_log,
    recording::{Rules, Step},
};

const CLUSTER: ClusterId = ClusterId::new([0xc1; 16]);
const NODE: NodeId = NodeId(2);
const ITEM: ItemId = ItemId::new([0x11; 16]);
const NOW: UnixMillis = UnixMillis(1_772_328_600_000);
/// Begins every assent here, and is left out of its line.
const OPENING: &str = "strongroom assent v1\ncluster c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1\nkey k-1\ntime 1772328600000\n";
/// Of a longer text, a line has the beginning and a digest.
const TEXT_BYTES_MAX: usize = 1000;

#[test]
fn every_signed_text_is_as_it_was_released() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/signed");
    let files = fs::read_dir(folder).expect("a folder").map(|file| file.expect("a file").path());
    let files = files.filter(|file| file.extension().is_some_and(|ending| ending == "txt"));
    let files: Vec<_> = files.map(|file| fs::read_to_string(file).expect("reads")).collect();
    let pinned: BTreeSet<_> = files.iter().flat_map(|file| file.lines()).map(str::to_owned).collect();
    let made: BTreeSet<_> =
        [assent_lines_of_logged_commands(), assent_lines_missing_from_logs(), node_statement_lines(), digest_lines()]
            .into_iter()
            .flatten()
            .collect();

    let new: Vec<_> = made.difference(&pinned).map(|line| format!("{line}\n")).collect();
    let listed = Path::new(env!("CARGO_TARGET_TMPDIR")).join("signed-texts.txt");
    fs::write(&listed, new.concat()).expect("writes");
    let (listed, version) = (listed.display(), env!("CARGO_PKG_VERSION"));
    let changed: Vec<_> = pinned.difference(&made).collect();
    assert!(changed.is_empty(), "other releases sign these, so bring them back. {listed} has today's.\n{changed:#?}");
    assert!(new.is_empty(), "{} texts are new: add {listed} to tests/signed/{version}.txt", new.len());
}

/// The text of each command of the recorded log, with the rows that it met, under the command's number.
fn assent_lines_of_logged_commands() -> Vec<String> {
    let mut lines = Vec::new();
    for_each_logged_step(&read_recorded_log(), |rows, step| {
        let Some(command) = custody_command_of_step(step) else { return };
        let Some(text) = signed_decision::asked(rows, &command).expect("reads") else { return };
        let stored = encode(&command);
        let mut decoder = minicbor::Decoder::new(&stored);
        let number = decoder.array().and_then(|_| decoder.u16()).expect("a command begins with its number");
        lines.push(assent_line(&format!("command {number}"), &text));
    });
    lines
}

fn custody_command_of_step(step: &Step) -> Option<Command> {
    let mut decoder = minicbor::Decoder::new(&step.command);
    match step.rules {
        Rules::Machine => {
            let envelope: CommandEnvelope = decoder.decode().expect("decodes");
            if let machine::Command::Custody(command) = envelope.command { Some(command) } else { None }
        }
        Rules::Custody => {
            decoder.array().expect("a context and a command");
            for _context in 0..4 {
                decoder.skip().expect("decodes");
            }
            Some(decoder.decode().expect("decodes"))
        }
        Rules::Topology => None,
    }
}

/// The forms that the logs lack, or have only with some of their optional lines.
fn assent_lines_missing_from_logs() -> Vec<String> {
    let (record, nodes) = (RecordSeq(7), [NodeId(1), NodeId(3)]);
    let folder = ArchiveSettings {
        place: "/mnt/offsite".to_owned(),
        region: String::new(),
        credentials: String::new(),
        nodes: Vec::new(),
        key_lock_ms: 1,
        every_ms: 2,
        bytes_per_second: 0,
        bucket_retention_ms: None,
    };
    let bucket = ArchiveSettings {
        place: "https://s3.example/bucket".to_owned(),
        region: "north".to_owned(),
        credentials: "/etc/keys".to_owned(),
        nodes: nodes.to_vec(),
        bytes_per_second: 3,
        bucket_retention_ms: Some(4),
        ..folder.clone()
    };
    let batch = |number| DecisionText::render_series_batch_lines(BatchId(number), [(ITEM, "到期\r\n鉴定")]);
    let list = DecisionText::extend_series_digest(Some(DecisionText::extend_series_digest(None, &batch(4))), &batch(5));
    let fields = BTreeMap::from(
        [("case", "C-1"), ("reason", "复议\r\n案件")].map(|(name, is)| (name.to_owned(), is.to_owned())),
    );
    let request = |fields| DecisionText::approve_request(RequestId(1), "张某", "copy", [ITEM], &fields);
    vec![
        assent_line("request with a form", &request(fields)),
        assent_line("request without a form", &request(BTreeMap::new())),
        assent_line("series", &DecisionText::approve_series(BatchId(4), (2, 3), &["U1", "U2"], "到期", list)),
        assent_line("voter replaced", &DecisionText::approve_voter_replacement(record, nodes[0], nodes[1])),
        assent_line("voters resized", &DecisionText::approve_voter_set(record, &nodes)),
        assent_line("archive in a folder", &DecisionText::approve_archive(record, "offsite", Some(&folder))),
        assent_line("archive in a bucket", &DecisionText::approve_archive(record, "offsite", Some(&bucket))),
        assent_line("archive removed", &DecisionText::approve_archive(record, "offsite", None)),
        assent_line("restore", &sample_restore_plan().text_to_sign()),
        escaped_text_line("package received", &package::receiver_statement(&Sha256Digest::new([0x22; 32]), "李 四")),
    ]
}

fn node_statement_lines() -> Vec<String> {
    let disk = DiskId::new([0xd1; 16]);
    let (signature, vkey) = (|| vec![0xff_u8].into(), || "not signed".to_owned());
    let erased =
        NoteErasure { disk, order: RecordSeq(3), shards: 4, payload_bytes: 5, signature: signature(), vkey: vkey() };
    let gone = AttestKeys { batch: BatchId(3), purged_to: 4, signature: signature(), vkey: vkey() };
    let commitment = DrawCommitment::new([0x22; 32]);
    let commit = CommitDraw { draw: DrawId(3), commitment, signature: signature(), vkey: vkey() };
    let keys = NewKeys { kek: [0x22; 8], log: [0x33; 32] };
    let step = |work| rotation::statement_to_sign(&SignedRotationStep { rotation: RecordSeq(7), keys, work });
    let whole = Rewrap { after: None, through: None, masked: Vec::new(), damaged_count: 0 };
    let (after, through) = (Some(ItemId::new([0x10; 16])), Some(ItemId::new([0x12; 16])));
    let range = Rewrap { after, through, masked: vec![(ITEM, vec![0x44].into())], damaged_count: 5 };
    let registration = Registration {
        id: NODE,
        district: parse_id("d1"),
        client_address: "a:1".to_owned(),
        peer_address: "a:2".to_owned(),
        peer_key: KeyHash::new([0x22; 32]),
        labels: BTreeMap::from([("rack".to_owned(), "r1".to_owned())]),
        disks: vec![disk],
        cosigner_vkey: "cosigner".to_owned(),
        clock_vkey: "clock".to_owned(),
        kind: strongroom_topology::NodeKind::Catalogue,
    };
    let mut registered = Vec::new();
    let update = registrations::sign_update(CLUSTER, 3, &registration, 5, |message| {
        registered = message.to_vec();
        vec![0xff]
    });
    // Ed25519 draws nothing, so the signature pins the bytes that it is over.
    let pair = Ed25519KeyPair::from_seed_unchecked(&[1; 32]).expect("a key");
    let reading = ClockReading { node: NODE, boot_id: [0x22; 16], boottime_ms: 3, wall: NOW, tick: 4 };
    vec![
        statement_line("erasure receipt", &erasure::disk_receipt_bytes_to_sign(CLUSTER, NODE, &erased)),
        statement_line("keys gone", &erasure::key_attestation_bytes_to_sign(CLUSTER, NODE, &gone)),
        statement_line("draw commit", &draw::commitment_bytes_to_sign(CLUSTER, NODE, &commit)),
        statement_line("key step, change", &step(RotationWork::Change(vec![0x44].into()))),
        statement_line("key step, all items", &step(RotationWork::Rewrap(whole))),
        statement_line("key step, some items", &step(RotationWork::Rewrap(range))),
        statement_line("registration", &registered),
        hex_line("registration with its signature", &update),
        hex_line("clock reading with its signature", &readings::sign(&pair, &reading)),
    ]
}

/// What stands in signed texts, or what nodes and people each derive and then compare.
fn digest_lines() -> Vec<String> {
    let (token, console) = (Sha256Digest::new([0x22; 32]), KeyHash::new([0x33; 32]));
    let provider = AdmitProvider {
        issuer: "https://sso.example".to_owned(),
        client_id: "console".to_owned(),
        claim: "sub".to_owned(),
        name: "市平台".to_owned(),
        without_auth_time: false,
    };
    let trusted = TrustAnchors {
        cluster: CLUSTER,
        genesis: [1; 32],
        policy: [2; 32],
        clients: KeyHash::new([3; 32]),
        peers: KeyHash::new([4; 32]),
    };
    let request = NodeRequest {
        version: "0.2.0".to_owned(),
        district: parse_id("d1"),
        client_address: "a:1".to_owned(),
        peer_address: "a:2".to_owned(),
        disks: vec![DiskId::new([0xd1; 16])],
        peer_key: vec![1],
        server_key: vec![2],
        cosigner_key: [3; 32],
        clock_key: [4; 32],
        sealing_key: [5; 32],
        storage: false,
        names: vec!["b".to_owned()],
    };
    let (kek, before) = (KeyEncryptionKey::from_bytes([1; 32]), KeyEncryptionKey::from_bytes([2; 32]));
    let machines = vec![(NODE, vec![1_u8, 2, 3].into())];
    let order = |plan| RestoreOrder { plan, signatures: Vec::new(), people: Vec::new() };
    vec![
        escaped_text_line("key of a login", &login::derive_login_key(&console, &token)),
        escaped_text_line("nonce of a sign-on", &login_nonce(CLUSTER, "https://console.example", &token)),
        escaped_text_line("key of an account", &provider.account_key("zhang")),
        escaped_text_line("fingerprint of a cluster", &trusted.fingerprint()),
        escaped_text_line("fingerprint of a node request", &request.fingerprint()),
        escaped_text_line("fingerprint of new keys", &key_ring::public_identifiers(&kek).fingerprint()),
        hex_line(
            "item key wrapped anew",
            &encode(&wrap::wrap_deterministically(&kek, ITEM, &ItemKey::from_bytes([3; 32]))),
        ),
        hex_line("key-encryption key wrapped", &encode(&wrap::wrap_kek(&kek, &before))),
        hex_line("masked row", &wrap::xor_mask_row(b"before", kek.id(), b"after")),
        escaped_text_line(
            "key of a restore with new machines",
            &RestorePlan::derive_idempotency_key(&machines, &sample_restore_plan().root),
        ),
        hex_line("seed of the log's key after a restore", restore::derive_log_seed(&kek, "plan-1").as_slice()),
        hex_line("seed of a restore", &restore::restore_command(&order(sample_restore_plan())).seed),
        hex_line(
            "seed of a restore with new machines",
            &restore::restore_command(&order(RestorePlan { machines, ..sample_restore_plan() })).seed,
        ),
    ]
}

fn sample_restore_plan() -> RestorePlan {
    RestorePlan {
        key: parse_id("plan-1"),
        node: NODE,
        term: 4,
        index: 99,
        size: 30,
        root: TreeHash::new([0xaa; 32]),
        known: 32,
        voters: vec![NODE, NodeId(3), NodeId(5)],
        before: [0xbb; 32],
        policy: "policy\n".to_owned(),
        reason: "火灾".to_owned(),
        next_term: 6,
        machines: Vec::new(),
        later_nodes: Vec::new(),
    }
}

fn assent_line(name: &str, decision: &DecisionText) -> String {
    let whole = decision.render_for_signing(CLUSTER, &parse_id("k-1"), NOW);
    escaped_text_line(name, &whole.strip_prefix(OPENING).expect("an assent begins as it always did"))
}

/// A line of text, and then CBOR.
fn statement_line(name: &str, message: &[u8]) -> String {
    let (domain, cbor) = message.split_at(message.iter().position(|byte| *byte == b'\n').expect("a line") + 1);
    escaped_text_line(name, &(String::from_utf8_lossy(domain).into_owned() + &hex(cbor)))
}

fn hex_line(name: &str, bytes: &[u8]) -> String {
    escaped_text_line(name, &hex(bytes))
}

/// A line of the file. The escapes are our own, because those of `{:?}` follow Unicode's tables.
fn escaped_text_line(name: &str, text: &impl Display) -> String {
    let mut text = text.to_string();
    if text.len() > TEXT_BYTES_MAX {
        let digest = blake3::hash(text.as_bytes());
        text = format!("{}… BLAKE3 {}", text.chars().take(100).collect::<String>(), digest.to_hex());
    }
    let escaped = |letter: char| match letter {
        '\0'..' ' | '\\' | '\x7f' | char::MAX => letter.escape_default().to_string(),
        _ => letter.to_string(),
    };
    format!("{name}: {}", text.chars().map(escaped).collect::<String>())
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat()
}

fn parse_id<T: FromStr<Err: Debug>>(text: &str) -> T {
    text.parse().expect("a name")
}
