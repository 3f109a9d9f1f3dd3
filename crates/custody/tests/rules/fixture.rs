//! A cluster of three profiles with somebody of every role, and the laws that hold of every command.

use std::collections::BTreeMap;

use minicbor::bytes::ByteVec;
use strongroom_custody::{
    Actor, Answer, Applied, Command, CommandContext, Fact, Record,
    audit::{digest, replay::Replay, retained},
    base::{
        clock::{self, CLOCK, ClockReading},
        cluster::ClusterRow,
        context::{CheckedSignature, Signature},
        record,
        rules::{CURRENT, VERSION},
        step::Stop,
    },
    disposal::removal::RemovalStep,
    disposal::series::ProposeSeries,
    field::device::row::Way,
    holders::decisions::Verb,
    ingest::upload::{CommitProgress, OpenUpload, SealOriginal, UPLOADS, UploadRow},
    inspection::consequence::FaultSubject,
    item::{
        Description, ITEMS, ItemRow, ReceivedOriginal,
        manifest::{ChunkEntry, CommittedChunks, ManifestRun},
    },
    organisation::{
        genesis::CreateCluster,
        register::{AddDevice, AddUnit, RegisterPrincipal},
    },
    registers::access::{PRINCIPALS, PRINCIPALS_BY_KEY, PrincipalRow},
    registers::equipment::{DEVICES, DeviceRow},
    request::{ApproveRequest, RequestRow, SubmitRequest, mandate::MandateKind, session::SessionRight},
    retention::{self, KeptUntil},
    rulebook::in_force::PROFILES,
    tick::{AdvanceClock, Tick},
};
use strongroom_profile::{Profile, act::Act, acts::RequestAct, equipment::DeviceType, explain::describe_stated_values};
use strongroom_types::{
    ChunkDigest, ChunkIndex, ClusterId, ErrorKind, ItemDigest, ItemId, KeyHash, Message, NodeId, PlacementEpoch,
    PrincipalId, Reason, RecordSeq, Refusal, RequestId, Role, SessionId, Sha256Digest, SubtreeValue, UnitId,
    UnixMillis, UploadEpoch, VolumeId, limits, rows::MemoryRows,
};

use crate::{absurd, stored};

/// 2026-03-01T09:30 in Beijing.
pub(crate) const START: UnixMillis = UnixMillis(1_772_328_600_000);
pub(crate) const MINUTE: i64 = 60_000;
pub(crate) const HOUR: i64 = 60 * MINUTE;
pub(crate) const DAY: i64 = 24 * HOUR;
pub(crate) const GATEWAY: NodeId = NodeId(1);
/// U1 is under `dev`, U2 under `strict`, U3 under `unset`, U4 under `dev` again.
const UNITS: [(&str, &str); 4] = [("U1", "dev"), ("U2", "strict"), ("U3", "unset"), ("U4", "dev")];
/// People besides the one of each role that is called after it.
const PEOPLE: [(&str, &[Role], Option<&str>); 9] = [
    ("station-u2", &[Role::Station], Some("U2")),
    ("legal-2", &[Role::Legal], None),
    ("legal-u2", &[Role::Legal], Some("U2")),
    ("approver-2", &[Role::Approver], None),
    ("archivist-2", &[Role::Archivist], None),
    ("archivist-u2", &[Role::Archivist], Some("U2")),
    ("security-2", &[Role::Security], None),
    ("security-u2", &[Role::Security], Some("U2")),
    ("jack", &[Role::UnitHead, Role::Legal, Role::Approver, Role::Archivist], None),
];

pub(crate) fn parse_id<T: std::str::FromStr<Err: std::fmt::Debug>>(text: &str) -> T {
    text.parse().expect("a name")
}

/// The key of whoever is called so.
pub(crate) fn key_hash_of(name: &str) -> KeyHash {
    let mut bytes = [0xee; 32];
    bytes[..name.len()].copy_from_slice(name.as_bytes());
    KeyHash::new(bytes)
}

/// The caller's signature over whatever they decide, as the composition above would have verified it.
pub(crate) fn checked_signature(seq: RecordSeq, at: UnixMillis) -> CheckedSignature {
    let signature = Signature { public_key: vec![0x30].into(), value: vec![0x31].into(), at, passkey: None };
    CheckedSignature { key: parse_id(&format!("k{}", seq.0)), signature }
}

pub(crate) fn item_id(number: u8) -> ItemId {
    ItemId::new([number; 16])
}

pub(crate) fn session_id(number: u8) -> SessionId {
    SessionId::new([number; 16])
}

pub(crate) fn fields(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned())).collect()
}

pub(crate) fn description(unit: &str) -> Description {
    Description {
        device: parse_id("D1"),
        unit: parse_id(unit),
        file_name: "MOV0001.mp4".to_owned(),
        recorded_start: START.plus_ms(-2 * HOUR),
        recorded_end: START.plus_ms(-HOUR),
        activity: Some(parse_id("A-7")),
        labels: fields(&[("place", "north gate")]),
        media_type: None,
        device_proof: None,
        derived: None,
        facts: None,
        file_name_bytes: None,
    }
}

pub(crate) fn open_upload_command(number: u8, unit: &str) -> OpenUpload {
    OpenUpload {
        item: item_id(number),
        recovers: None,
        size_bytes: None,
        description: description(unit),
        wrapped_key: vec![number; 4].into(),
        gateway: GATEWAY,
    }
}

/// A step of `chunks` full chunks in one run.
pub(crate) fn committed_chunks(epoch: u32, first: u64, chunks: usize) -> CommittedChunks {
    let entry = ChunkEntry { name: ChunkDigest::new([3; 32]), value: SubtreeValue::new([4; 32]) };
    let run = ManifestRun {
        first: ChunkIndex(first),
        epoch: UploadEpoch(epoch),
        volume: VolumeId(1),
        placement_epoch: PlacementEpoch(0),
        chunks: vec![entry; chunks],
        absent: Vec::new(),
    };
    CommittedChunks { runs: if chunks == 0 { Vec::new() } else { vec![run] } }
}

pub(crate) fn received_original(size_bytes: u64) -> ReceivedOriginal {
    ReceivedOriginal { size_bytes, blake3: ItemDigest::new([5; 32]), sha256: Sha256Digest::new([6; 32]) }
}

/// Full chunks and nothing odd.
pub(crate) fn progress_command(number: u8, epoch: u32, first: u64, chunks: usize) -> CommitProgress {
    CommitProgress {
        item: item_id(number),
        epoch: UploadEpoch(epoch),
        first: ChunkIndex(first),
        step: committed_chunks(epoch, first, chunks),
        bytes: (chunks * limits::CHUNK_BYTES) as u64,
        sha256_midstate: vec![9; 8].into(),
        end: None,
        completed: None,
    }
}

pub(crate) fn small_original_seal(number: u8, unit: &str) -> SealOriginal {
    // Each is a recording of its own.
    let end = ReceivedOriginal { blake3: ItemDigest::new([number; 32]), ..received_original(1000) };
    SealOriginal { open: open_upload_command(number, unit), step: committed_chunks(0, 0, 1), end }
}

/// As [`small_original_seal`], from the unit's own camera in [`Cluster::with_cameras`].
pub(crate) fn own_camera_seal_command(number: u8, unit: &str) -> SealOriginal {
    let mut seal = small_original_seal(number, unit);
    seal.open.description.device = parse_id(&unit.replace('U', "D"));
    seal
}

pub(crate) fn submit_command(act: RequestAct, items: &[u8], pairs: &[(&str, &str)]) -> SubmitRequest {
    SubmitRequest { act, items: items.iter().map(|number| item_id(*number)).collect(), fields: fields(pairs) }
}

pub(crate) fn create_cluster_command() -> CreateCluster {
    let principal = |(name, roles, unit): (&str, &[Role], Option<&str>)| RegisterPrincipal {
        principal: parse_id(name),
        key: key_hash_of(name),
        roles: roles.to_vec(),
        unit: unit.map(parse_id),
    };
    let one_of_each = Role::ALL.into_iter().map(|role| principal((role.name(), &[role], None)));
    CreateCluster {
        cluster: ClusterRow {
            cluster: ClusterId::new([0xc1; 16]),
            trial: true,
            created_at: START,
            policy: "policy".to_owned(),
            policy_digest: [0xdd; 32],
            class: "standard".to_owned(),
            origin: "strongroom.example/test".to_owned(),
        },
        profiles: vec![
            include_str!("../../../../profiles/dev.toml").to_owned(),
            include_str!("strict.toml").to_owned(),
            include_str!("unset.toml").to_owned(),
        ],
        units: UNITS
            .into_iter()
            .map(|(unit, profile)| AddUnit {
                unit: parse_id(unit),
                full_name: format!("{unit} 中队"),
                profile: parse_id(profile),
            })
            .collect(),
        devices: vec![AddDevice {
            device: parse_id("D1"),
            unit: parse_id("U1"),
            device_type: DeviceType::Bwc,
            brand_model: "X1".to_owned(),
            asset: None,
        }],
        principals: one_of_each.chain(PEOPLE.into_iter().map(principal)).collect(),
        genesis: [0xaa; 32],
    }
}

/// Stands in for the table of the ledger, in the tests that need earlier records.
const LEDGER: strongroom_types::rows::Table<RecordSeq, Record> = strongroom_types::rows::Table::new(150, "ledger");

/// State, ledger and clocks of one cluster.
#[derive(Clone)]
pub(crate) struct Cluster {
    pub(crate) rows: MemoryRows,
    pub(crate) records: Vec<Record>,
    /// What every clock shows.
    pub(crate) wall: UnixMillis,
    /// How much of that was let pass at once.
    trial_ms: i64,
    /// What the records alone come to; none where a test wrote rows of its own.
    pub(crate) replay: Option<Replay>,
    /// With what callers sign.
    pub(crate) signing: Signing,
    /// Whether the register shows D1, for the time of an upload, in the unit that the upload names. So tests of other
    /// rules get footage of any unit from one camera.
    lends_camera: bool,
}

/// With what callers sign what they decide.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Signing {
    /// Each call with a key of its own.
    Each,
    /// Always the same call's.
    Again(CheckedSignature),
    /// They do not.
    Never,
}

/// Whatever a test did: the sum that was kept row by row is that of all rows.
impl Drop for Cluster {
    fn drop(&mut self) {
        if !std::thread::panicking() && self.replay.is_some() {
            let kept = digest::read_or_recompute_sum(&self.rows).expect("reads");
            assert_eq!(
                kept,
                digest::recompute_sum_from_all_rows(&self.rows).expect("reads"),
                "the kept sum is not that of the rows"
            );
            crate::refill::assert_refill_matches_indexes(self);
        }
    }
}

impl Cluster {
    pub(crate) fn empty() -> Self {
        let replay = Some(Replay::default());
        Self {
            rows: MemoryRows::default(),
            records: Vec::new(),
            wall: START,
            trial_ms: 0,
            replay,
            signing: Signing::Each,
            lends_camera: true,
        }
    }

    pub(crate) fn new() -> Self {
        Self::from(create_cluster_command())
    }

    pub(crate) fn from(create: CreateCluster) -> Self {
        let mut cluster = Self::empty();
        cluster.apply_as_node(Command::CreateCluster(Box::new(create))).expect("a cluster");
        VERSION.write(&mut cluster.rows, &(), &CURRENT);
        cluster.pass_time_and_tick(0);
        cluster
    }

    /// A cluster that earlier rules left in `tests/stored`, just after its migration and before its first tick.
    pub(crate) fn stored(name: &str) -> Self {
        let mut cluster = Self::empty();
        let (ledger, wall, trial_ms, lends_camera): (Vec<(i64, ByteVec)>, _, _, _) =
            stored::load(name, &mut cluster.rows);
        cluster.wall = UnixMillis(wall);
        cluster.trial_ms = trial_ms;
        cluster.lends_camera = lends_camera;
        let mut replay = Replay::default();
        for (seq, (t, bytes)) in (0..).map(RecordSeq).zip(ledger) {
            let record = Record::from_bytes(&bytes).expect("a record");
            let compared = replay.apply_record(seq, UnixMillis(t), &record).expect("every record can be followed");
            assert!(compared.is_none_or(|compared| compared.digests_match()), "{compared:?}");
            cluster.records.push(record);
        }
        cluster.replay = Some(replay);
        cluster.store_ledger();
        cluster
    }

    /// As [`Self::stored`], after the first tick, which fills a page of each index.
    pub(crate) fn upgraded(name: &str) -> Self {
        let mut cluster = Self::stored(name);
        cluster.pass_time_and_tick(1000);
        cluster
    }

    /// With the cameras D1 to D4 of the units U1 to U4.
    pub(crate) fn with_cameras() -> Self {
        let mut create = create_cluster_command();
        let first = create.devices[0].clone();
        let camera = |(unit, _)| AddDevice {
            device: own_camera_seal_command(0, unit).open.description.device,
            unit: parse_id(unit),
            ..first.clone()
        };
        create.devices = UNITS.map(camera).into();
        let mut cluster = Self::from(create);
        cluster.lends_camera = false;
        cluster
    }

    /// As [`Self::with_items`], each from its unit's own camera.
    pub(crate) fn with_own_items() -> Self {
        let mut cluster = Self::with_cameras();
        for (number, unit) in [(1, "U1"), (2, "U1"), (3, "U2"), (4, "U2"), (5, "U3")] {
            cluster.apply_ok("station", own_camera_seal_command(number, unit).into());
        }
        cluster
    }

    /// With a unit U5 under one more profile.
    pub(crate) fn with_extra_profile(toml: &str) -> Self {
        let mut create = create_cluster_command();
        let profile = Profile::from_toml(toml).expect("a profile").name;
        create.profiles.push(toml.to_owned());
        create.units.push(AddUnit { unit: parse_id("U5"), full_name: "U5 中队".to_owned(), profile });
        Self::from(create)
    }

    /// With sealed items 1 and 2 of U1 (`dev`), 3 and 4 of U2 (`strict`), 5 of U3 (`unset`).
    pub(crate) fn with_items() -> Self {
        let mut cluster = Self::new();
        for (number, unit) in [(1, "U1"), (2, "U1"), (3, "U2"), (4, "U2"), (5, "U3")] {
            cluster.apply_ok("station", Command::SealOriginal(small_original_seal(number, unit)));
        }
        cluster
    }

    /// Lets this much time pass on every clock, and ticks. More than a tick credits is let pass at once.
    pub(crate) fn pass_time_and_tick(&mut self, ms: i64) {
        if ms > limits::CLOCK_GAP_MS_MAX {
            self.advance_without_tick(ms);
        } else {
            self.wall = self.wall.plus_ms(ms);
        }
        let tick = clock::read(&self.rows).expect("reads").ticks;
        let (wall, boottime_ms) = (self.machine_wall(), self.machine_wall().ms_since(START));
        let reading = |node| ClockReading { node: NodeId(node), boot_id: [1; 16], boottime_ms, wall, tick };
        let tick = Tick { readings: (1..=3).map(reading).collect(), voters: 3 };
        self.apply_as_node(Command::Tick(tick)).expect("ticks");
    }

    /// Lets this much time pass at once, without a tick.
    pub(crate) fn advance_without_tick(&mut self, ms: i64) {
        self.apply_ok("ops", Command::AdvanceClock(AdvanceClock { by_ms: ms, reason: "a test".to_owned() }));
        self.trial_ms += ms;
        self.wall = self.wall.plus_ms(ms);
    }

    /// What the machines' own clocks show.
    pub(crate) fn machine_wall(&self) -> UnixMillis {
        self.wall.plus_ms(-self.trial_ms)
    }

    pub(crate) fn apply_as(&mut self, name: &str, command: Command) -> Result<Answer, Refusal> {
        self.apply_and_assert_invariants(&Actor::Client(key_hash_of(name)), &command)
            .inspect_err(|refusal| self.assert_article_quoted(refusal))
    }

    /// Whoever is refused by an article of their agency is told its sentence, wherever the profile quotes one.
    #[track_caller]
    fn assert_article_quoted(&self, refusal: &Refusal) {
        if !refusal.rule.starts_with("R-") || !refusal.article.is_empty() {
            return;
        }
        let profiles = PROFILES.scan(&self.rows, &(), None, 100).expect("reads");
        let cites = |profile: Profile| {
            let said =
                describe_stated_values(&profile).into_iter().map(|line| line.source).chain(profile.open.into_values());
            said.filter(|source| source.rule == refusal.rule).collect::<Vec<_>>()
        };
        let mut cited = profiles.into_iter().flat_map(|(_, row)| cites(row.profile));
        assert!(cited.any(|source| source.article.is_empty()), "the sentence is not told: {refusal:?}");
    }

    pub(crate) fn apply_as_node(&mut self, command: Command) -> Result<Answer, Refusal> {
        self.apply_and_assert_invariants(&Actor::Node(GATEWAY), &command)
    }

    #[track_caller]
    pub(crate) fn apply_ok(&mut self, name: &str, command: Command) -> Answer {
        let told = format!("{name}: {command:?}");
        self.apply_as(name, command).unwrap_or_else(|refusal| panic!("{told}: {refusal:?}"))
    }

    #[track_caller]
    pub(crate) fn assert_refused(&mut self, name: &str, command: Command, reason: Reason) -> Refusal {
        let told = format!("{name}: {command:?}");
        let refusal = self.apply_as(name, command).expect_err(&told);
        assert_eq!(refusal.reason, reason, "{told}: {refusal:?}");
        refusal
    }

    #[track_caller]
    pub(crate) fn assert_node_refused(&mut self, command: Command, reason: Reason) -> Refusal {
        let told = format!("{command:?}");
        let refusal = self.apply_as_node(command).expect_err(&told);
        assert_eq!(refusal.reason, reason, "{told}: {refusal:?}");
        refusal
    }

    /// Somebody with roles that nobody is registered with any more. Who was before still has them.
    pub(crate) fn add_person_with_legacy_roles(&mut self, name: &str, roles: &[Role]) {
        // No rule files this name, so the next tick has to.
        let names = strongroom_custody::indexes::all_indexes().find(|index| index.name == "names");
        crate::refill::clear(&mut self.rows, names.expect("there is one"));
        let (id, roles, formers) = (parse_id::<PrincipalId>(name), roles.to_vec(), Default::default());
        PRINCIPALS_BY_KEY.write(&mut self.rows, &key_hash_of(name), &id);
        let row = PrincipalRow { id: id.clone(), key: key_hash_of(name), roles, unit: None, revoked_at: None, formers };
        PRINCIPALS.write(&mut self.rows, &id, &row);
    }

    #[track_caller]
    pub(crate) fn submit_request(&mut self, name: &str, submit: SubmitRequest) -> RequestId {
        self.apply_expecting_request(name, Command::SubmitRequest(submit)).id
    }

    #[track_caller]
    pub(crate) fn apply_expecting_request(&mut self, name: &str, command: Command) -> RequestRow {
        match self.apply_ok(name, command) {
            Answer::Request(row) => *row,
            other => panic!("no request but {other:?}"),
        }
    }

    #[track_caller]
    pub(crate) fn approve(&mut self, name: &str, request: RequestId) -> RequestRow {
        self.apply_expecting_request(name, Command::ApproveRequest(ApproveRequest { request }))
    }

    pub(crate) fn item_row(&self, number: u8) -> ItemRow {
        ITEMS.read(&self.rows, &item_id(number)).expect("reads").expect("is sealed")
    }

    /// What keeps an item.
    pub(crate) fn reasons_to_keep(&self, number: u8) -> Vec<KeptUntil> {
        retention::reasons_to_keep(&self.rows, item_id(number), &self.item_row(number)).expect("reads")
    }

    /// The reason for which an item may not be disposed of now, if there is one.
    pub(crate) fn refusal_to_dispose(&self, number: u8) -> Option<Refusal> {
        let now = clock::read(&self.rows).expect("reads").t;
        match retention::refuse_disposal_if_kept(
            &self.rows,
            item_id(number),
            &self.item_row(number),
            &self.reasons_to_keep(number),
            now,
        ) {
            Ok(()) => None,
            Err(Stop::Refused(refusal)) => Some(refusal),
            Err(Stop::Rows(error)) => panic!("{error}"),
        }
    }

    /// Lets so many months pass, and some days.
    pub(crate) fn pass_months(&mut self, months: i64) {
        self.pass_time_and_tick(months * 31 * DAY);
    }

    pub(crate) fn upload_row(&self, number: u8) -> Option<UploadRow> {
        UPLOADS.read(&self.rows, &item_id(number)).expect("reads")
    }

    /// Puts the records so far among the rows, as the state machine does.
    pub(crate) fn store_ledger(&mut self) {
        for (seq, record) in (0..).map(RecordSeq).zip(&self.records) {
            LEDGER.write(&mut self.rows, &seq, record);
            for item in &record.items {
                strongroom_custody::item::RECORDS_BY_ITEM.write(&mut self.rows, &(*item, seq), &());
            }
        }
    }

    pub(crate) fn last_record(&self) -> &Record {
        self.records.last().expect("a record")
    }

    /// Returns the camera's own row, if it has lent the camera.
    fn lend_camera_to_upload_unit(&mut self, command: &Command) -> Option<DeviceRow> {
        let said = match command {
            Command::OpenUpload(open) | Command::SealOriginal(SealOriginal { open, .. }) => open.description.clone(),
            Command::Seal(seal) => UPLOADS.read(&self.rows, &seal.item).expect("reads")?.description,
            _ => return None,
        };
        let camera = DEVICES.read(&self.rows, &parse_id("D1")).expect("reads")?;
        let is_lent = self.lends_camera && said.device == camera.id && said.unit != camera.unit;
        is_lent.then(|| {
            DEVICES.write(&mut self.rows, &camera.id, &DeviceRow { unit: said.unit, ..camera.clone() });
            camera
        })
    }

    /// Applies a command and checks what holds of every command.
    #[track_caller]
    pub(crate) fn apply_and_assert_invariants(&mut self, actor: &Actor, command: &Command) -> Result<Answer, Refusal> {
        let lent = self.lend_camera_to_upload_unit(command);
        let before = self.rows.clone();
        let next_seq = RecordSeq(self.records.len() as u64);
        let signed = match &self.signing {
            Signing::Each => Some(checked_signature(next_seq, self.machine_wall())),
            Signing::Again(signed) => Some(signed.clone()),
            Signing::Never => None,
        };
        let context = CommandContext { actor: actor.clone(), wall: self.machine_wall(), next_seq, signed };
        let Applied { outcome, records } =
            strongroom_custody::apply::apply_with_ledger(&mut self.rows, &context, command, |rows, seq| {
                LEDGER.read(rows, &seq)
            })
            .expect("rows can be read");
        match &outcome {
            Ok(answer) => assert_success_records(command, answer, actor, next_seq, &records),
            Err(refusal) => {
                assert_eq!(self.rows, before, "a refused command changed a row: {command:?}");
                assert_refusal_records(command, refusal, actor, &records);
            }
        }
        for record in &records {
            assert_eq!(Record::from_bytes(&record.to_bytes()).as_ref(), Ok(record), "a record reads back");
            let t = CLOCK.read(&before, &()).expect("reads").unwrap_or_default().t;
            assert_eq!(record.wall, self.wall.max(t), "the proposer's time stands, and never before compliance time");
        }
        absurd::try_absurd_variants(&before, &context, command);
        crate::inboxes::assert_inbox_matches_outcome(&before, &context, command, &outcome);
        crate::pending::assert_changed_activities_queued(&before, &context, command);
        lent.iter().for_each(|camera| DEVICES.write(&mut self.rows, &camera.id, camera));
        self.assert_replay_matches_rows(next_seq, &records);
        self.records.extend(records);
        outcome
    }

    /// After every command, what the records come to is what the rows say of retention.
    fn assert_replay_matches_rows(&mut self, first: RecordSeq, records: &[Record]) {
        let Some(replay) = &mut self.replay else { return };
        let t = clock::read(&self.rows).expect("reads").t;
        for (seq, record) in (first.0..).zip(records) {
            let compared = replay.apply_record(RecordSeq(seq), t, record).expect("every record can be followed");
            assert!(compared.is_none_or(|compared| compared.digests_match()), "{compared:?}");
        }
        if *replay.row_hash_sum() != digest::read_or_recompute_sum(&self.rows).expect("reads") {
            let rows = retained::read_page(&self.rows, &[], usize::MAX).expect("reads");
            let difference = replay.first_difference(&[], None, &rows).expect("the sums differ");
            let table = strongroom_types::rows::TableId(difference.key[0]);
            let words = |value: &Option<Vec<u8>>| value.as_ref().map(|value| retained::describe_row(table, value));
            panic!(
                "{}: the records say {:?}, the row says {:?}\n{records:?}",
                retained::describe_key(&difference.key),
                words(&difference.recorded),
                words(&difference.found)
            );
        }
    }
}

#[track_caller]
fn assert_refusal_records(command: &Command, refusal: &Refusal, actor: &Actor, records: &[Record]) {
    assert!(!refusal.message.is_empty());
    if refusal.reason.kind() == ErrorKind::TryAgain {
        assert_eq!(records, [], "\"try again\" is no event: {command:?}");
        return;
    }
    let [record] = records else { panic!("{} records of one refusal: {command:?}", records.len()) };
    assert_eq!((record.refused, &record.rule), (Some(refusal.reason), &refusal.rule));
    assert_eq!(record.facts.get(&Fact::Message), Some(&record::message_as_fact(&refusal.message)));
    assert_eq!(record.act, expected_act_of_command(command));
    assert_record_names_actor(actor, record);
    for item in named_items(command) {
        assert!(record.items.contains(&item), "the refusal of {command:?} does not name {item}");
    }
}

#[track_caller]
fn assert_success_records(command: &Command, answer: &Answer, actor: &Actor, next_seq: RecordSeq, records: &[Record]) {
    let (records, followed) = split_own_and_follow_up_records(command, records);
    let ends = [Act::CorrectionWithdraw, Act::ProfileWithdraw, Act::UnitWithdraw, Act::MandateRevoke, Act::ListClose];
    let voided = records.iter().filter(|one| ends.contains(&one.act)).count();
    let count = match (command, answer) {
        // Only what follows from them is recorded.
        (Command::ReportCopies(_), _) | (_, Answer::TurnedAway(_)) => 0,
        // Counted is not drawn.
        (Command::RecordDraw(_), Answer::Counting(_)) => 0,
        // Matters that were there already do nothing.
        (Command::PostMatters(_), Answer::Changed(0)) => records.len().min(1),
        // Progress is recorded by the seal or the expiry, T in every leaf.
        (Command::CommitProgress(_), _) => 0,
        // A report is no act, and comes every five minutes.
        (Command::ReportStation(_) | Command::NoteRoom(_), _) => 0,
        // The records are those of the next batch's execution or withdrawal.
        (Command::CarryOutSeries(_), _) => {
            return records
                .iter()
                .for_each(|record| assert_eq!(record.stamp.node.is_some(), matches!(actor, Actor::Node(_))));
        }
        // A step of a series is recorded of the series and of the batches that take it.
        (_, Answer::Disposal(row)) if row.list.is_some() => {
            assert!(!records.is_empty() && records.iter().all(|record| record.act == expected_act_of_command(command)));
            return records.iter().for_each(|record| assert_record_names_actor(actor, record));
        }
        // Most of what nodes do for an archive is housekeeping.
        (Command::NoteArchive(_), _) => records.len().min(1),
        (Command::Tick(_) | Command::FillIndex(_), _) => records.len(),
        (Command::AbandonOriginals(_), Answer::Expired(count)) => usize::from(*count > 0),
        (Command::ExpireUploads(_), Answer::Expired(count)) => usize::try_from(*count).expect("few"),
        // Besides the disposal, one refusal of each item that dropped out.
        (Command::ExecuteDisposal(_), Answer::Disposal(row)) => {
            1 + row.execution.as_ref().map_or(0, |execution| usize::try_from(execution.dropped).expect("few"))
        }
        // Progress through debris is no event, and neither is a word that was given before.
        (Command::NoteErasure(_) | Command::SweepDisposed(_), _) => records.len().min(1),
        (Command::AttestKeys(_), Answer::Recorded(seq)) => usize::from(*seq >= next_seq),
        // Said again, nothing is done; the last voter's word takes the draw further, which is a record of its own.
        (Command::CommitDraw(_) | Command::RevealDraw(_), _) => records.len().min(2),
        (Command::RegisterPeople(list), _) => list.people.len(),
        (Command::CreateCluster(create), _) => {
            1 + create.profiles.len() + create.units.len() + create.devices.len() + create.principals.len()
        }
        (Command::Seal(_) | Command::SealOriginal(_), _) if records.iter().any(|one| one.act == Act::ItemRepeat) => 1,
        // Said again, it is answered again and nothing is done.
        (Command::Seal(_) | Command::SealOriginal(_), Answer::Sealed(_, seq, _))
        | (Command::OpenPackage(_) | Command::RecordPackage(_) | Command::ReceivePackage(_), Answer::Recorded(seq))
        | (Command::EndSession(_), Answer::Recorded(seq)) => usize::from(*seq >= next_seq),
        // What is handed out may be held by the same entry 复制留存.
        (Command::BeginSession(_), _) => records.len().min(2),
        // The matter is withdrawn and the passkey revoked, where that is possible.
        (Command::DisownDecision(_), _) => records.len().clamp(1, 3),
        // The refused check of a removed secret's file is a sighting too.
        (Command::NoteRefusal(_), _) => 1 + records.iter().filter(|one| one.act == Act::SecretSighted).count(),
        // Widening takes the first step of a release back.
        (Command::PlaceHold(_), _) => 1 + records.iter().filter(|one| one.act == Act::HoldKeep).count(),
        // Each passkey of the person is revoked, and their account's link ends.
        (Command::RotatePrincipal(_), _) => {
            1 + voided + records.iter().filter(|one| matches!(one.act, Act::PasskeyRevoke | Act::SsoUnlink)).count()
        }
        // What rests on a signature that no longer counts is withdrawn, and so is the correction of what is bound again.
        (Command::RevokePrincipal(_) | Command::RevokePasskey(_) | Command::BindCase(_), _) => {
            1 + voided + records.iter().filter(|one| one.rule == "B10" && one.act == Act::ActivityAttach).count()
        }
        // A removed item is attached to an activity that a trigger keeps.
        (Command::ExecuteRemoval(_), _) => 1 + records.iter().filter(|one| one.act == Act::ActivityAttach).count(),
        // A camera's seal restricts what is filed under it.
        (Command::NumberDevice(_), _) => 1 + records.iter().filter(|one| one.act == Act::ItemRestrict).count(),
        _ => 1,
    };
    assert_eq!(records.len(), count, "{command:?}: {records:?}");
    let Some(first) = records.first() else { return };
    assert_record_names_actor(actor, first);
    if matches!(command, Command::NoteRefusal(_)) {
        assert!(first.refused.is_some());
    } else {
        assert_eq!(first.refused, None);
    }
    if let (Act::ItemRepeat, Answer::Sealed(item, seq, _)) = (first.act, answer) {
        assert!(first.items == [*item] && *seq < next_seq, "the record and the answer are of the earlier item");
        return;
    }
    if !matches!(command, Command::Tick(_) | Command::FillIndex(_)) {
        assert_eq!(first.act, expected_act_of_command(command));
    }
    // A restriction is lifted where it was set, which may be a copy of the item.
    for item in named_items(command).into_iter().filter(|_| !matches!(command, Command::LiftRestriction(_))) {
        let is_named = followed.iter().chain([first]).any(|record| record.items.contains(&item));
        assert!(is_named, "the record of {command:?} does not name {item}");
    }
    if let Answer::Recorded(seq)
    | Answer::Sealed(_, seq, _)
    | Answer::SessionBegun(_, seq)
    | Answer::Signed(seq, _)
    | Answer::Hold(_, seq)
    | Answer::Correction(_, seq) = answer
    {
        assert_eq!(*seq, next_seq, "the answer names its record");
    }
}

/// The command's own records, and those of what follows from it for other items and for copies.
fn split_own_and_follow_up_records<'a>(command: &Command, records: &'a [Record]) -> (&'a [Record], &'a [Record]) {
    let follows = |index: usize, record: &Record| match (command, record.act) {
        (Command::ReportCopies(_), Act::HolderErased | Act::SecretSighted) => true,
        (Command::Seal(_) | Command::SealOriginal(_), Act::SecretSighted) => true,
        (
            Command::Seal(_) | Command::SealOriginal(_) | Command::RestrictItem(_) | Command::ClassifyItem(_),
            Act::ItemRestrict | Act::ItemClassify,
        )
        | (Command::NumberDevice(_), Act::ItemRefile)
        | (Command::CorrectCamera(_), Act::ItemRefile | Act::ItemRestrict)
        | (Command::RefileItems(_), Act::RefilingApply)
        | (Command::ExecuteDisposal(_) | Command::ExecuteRemoval(_), Act::UploadExpire)
        | (Command::ReplacePerson(_), Act::DisposalReplace) => index > 0,
        (Command::PlaceHold(_) | Command::BindCase(_), _) if record.refused.is_some() => index > 0,
        (Command::PostMatters(_) | Command::AnswerDoubts(_), _) | (_, Act::MatterDoubt) => index > 0,
        (Command::SealOriginal(seal), Act::CaseOpen | Act::CaseBind) if seal.open.description.is_from_old_store() => {
            true
        }
        (Command::ReleaseQuarantine(_), Act::CaseOpen | Act::CaseBind) => true,
        (_, Act::ActivityAttach | Act::ItemLabel | Act::CaseBind | Act::MatterPost) => {
            index > 0 && record.stamp.principal == Some(parse_id("system"))
        }
        _ => false,
    };
    let first = records.iter().enumerate().position(|(index, record)| follows(index, record));
    records.split_at(first.unwrap_or(records.len()))
}

#[track_caller]
fn assert_record_names_actor(actor: &Actor, record: &Record) {
    let stamp = &record.stamp;
    match actor {
        Actor::Node(node) => assert_eq!(stamp.node, Some(*node)),
        Actor::Client(key) if record.facts.contains_key(&Fact::Console) => assert_eq!(stamp.key, Some(*key)),
        Actor::Client(key) => {
            assert_eq!((stamp.key, stamp.node), (Some(*key), None));
            let known: Option<&PrincipalId> = stamp.principal.as_ref();
            // Keys of the fixture begin with their owner's name.
            assert!(known.is_none_or(|name| key.as_bytes().starts_with(name.as_str().as_bytes())), "{stamp:?}");
        }
    }
}

/// Written out a second time, so that a mistake in one place shows.
fn expected_act_of_command(command: &Command) -> Act {
    match command {
        Command::OpenUpload(_) => Act::UploadOpen,
        Command::SetConsoles(_) => Act::ConsoleSet,
        Command::OpenLogin(_) => Act::LoginOpen,
        Command::CloseLogin(_) => Act::LoginClose,
        Command::AskHelp(_) => Act::HelpAsk,
        Command::CloseHelp(_) => Act::HelpClose,
        Command::InvitePasskey(_) => Act::PasskeyInvite,
        Command::OfferPasskey(_) => Act::PasskeyOffer,
        Command::RegisterPasskey(_) => Act::PasskeyRegister,
        Command::ConfirmPasskey(_) => Act::PasskeyConfirm,
        Command::RevokePasskey(_) => Act::PasskeyRevoke,
        Command::DisownDecision(_) => Act::AssentDisown,
        Command::ResumeUpload(_) => Act::UploadResume,
        Command::CommitProgress(_) => Act::UploadProgress,
        Command::Seal(_) | Command::SealOriginal(_) => Act::ItemSeal,
        Command::LabelItem(_) | Command::LabelActivity(_) => Act::ItemLabel,
        Command::SubmitRequest(_) => Act::RequestSubmit,
        Command::ApproveRequest(_) => Act::RequestApprove,
        Command::RejectRequest(_) => Act::RequestReject,
        Command::BeginSession(begin) => match begin.under {
            SessionRight::CopyOut(_) | SessionRight::Removal(_) => Act::CopyOutBegin,
            SessionRight::View(..) | SessionRight::StandingView(..) => Act::ViewBegin,
        },
        Command::BeginPreview(_) => Act::SessionRead,
        Command::EndSession(_) => Act::SessionEnd,
        Command::RegisterPrincipal(_) | Command::RegisterPeople(_) => Act::PrincipalRegister,
        Command::RotatePrincipal(_) => Act::PrincipalRotate,
        Command::RevokePrincipal(_) => Act::PrincipalRevoke,
        Command::AddUnit(_) => Act::UnitAdd,
        Command::AddDevice(_) => Act::DeviceAdd,
        Command::Tick(_) | Command::FillIndex(_) => Act::ClockTick,
        Command::NoteRefusal(note) => note.act,
        Command::ExpireUploads(_) | Command::AbandonOriginals(_) => Act::UploadExpire,
        Command::ProposeDisposal(_) | Command::ProposeSeries(_) => Act::DisposalPropose,
        Command::CarryOutSeries(_) => Act::DisposalCarryOut,
        Command::SetQuota(_) => Act::QuotaSet,
        Command::ReportCopies(_) => Act::HolderReport,
        Command::OrderCopies(order) => match order.verb {
            Verb::Release => Act::HolderRelease,
            Verb::Resend => Act::HolderResend,
            Verb::Erase => Act::HolderErase,
        },
        Command::CloseHolder(_) => Act::HolderClose,
        Command::ReplacePerson(_) => Act::DisposalReplace,
        Command::NoteRoom(_) => Act::RoomNote,
        Command::ApproveDisposal(_) => Act::DisposalApprove,
        Command::WithdrawDisposal(_) => Act::DisposalWithdraw,
        Command::ExecuteDisposal(_) => Act::DisposalExecute,
        Command::SignDisposal(_) => Act::DisposalSign,
        Command::NoteErasure(_) => Act::DisposalErase,
        Command::AttestKeys(_) => Act::DisposalAttest,
        Command::CloseLost(_) => Act::DisposalCloseLost,
        Command::SweepDisposed(_) => Act::DisposalSweep,
        Command::CreateCluster(_) => Act::ClusterCreate,
        Command::ExtendItem(_) => Act::ItemExtend,
        Command::TriggerItem(_) => Act::ItemTrigger,
        Command::TriggerActivity(_) => Act::ActivityTrigger,
        Command::AnswerDelay(_) => Act::ActivityDelay,
        Command::RestrictItem(restrict) if restrict.kind.is_some() => Act::ItemRestrict,
        Command::RestrictItem(_) | Command::LiftRestriction(_) => Act::ItemUnrestrict,
        Command::ClassifyItem(_) => Act::ItemClassify,
        Command::CorrectItem(_) => Act::ItemCorrect,
        Command::ReleaseQuarantine(_) => Act::QuarantineRelease,
        Command::OpenCase(_) => Act::CaseOpen,
        Command::BindCase(_) => Act::CaseBind,
        Command::CloseCase(_) => Act::CaseClose,
        Command::ArchiveCase(_) => Act::CaseArchive,
        Command::ReopenCase(_) => Act::CaseReopen,
        Command::RenumberCase(_) => Act::CaseRenumber,
        Command::OpenPackage(_) => Act::PackageOpen,
        Command::RecordPackage(_) => Act::PackageRecord,
        Command::ReceivePackage(_) => Act::PackageReceive,
        Command::EnterConsequence(_) => Act::ConsequenceEnter,
        Command::IssueReport(_) => Act::ReportIssue,
        Command::PlaceHold(_) => Act::HoldPlace,
        Command::ReleaseHold(_) => Act::HoldRelease,
        Command::ProposeCorrection(_) => Act::CorrectionPropose,
        Command::ApproveCorrection(_) => Act::CorrectionApprove,
        Command::WithdrawCorrection(_) => Act::CorrectionWithdraw,
        Command::AdvanceClock(_) => Act::ClockAdvance,
        Command::SteerScrub(_) => Act::ScrubSteer,
        Command::AnnounceMaintenance(_) => Act::NodeMaintenance,
        Command::LimitLine(_) => Act::LineLimit,
        Command::SetKind(_) => Act::NodeKind,
        Command::SetSpan(_) => Act::VolumeSpan,
        Command::BeginBackup(_) => Act::BackupBegin,
        Command::FinishBackup(_) => Act::BackupFinish,
        Command::ForgetFolder(_) => Act::BackupForget,
        Command::SetWitness(_) => Act::WitnessSet,
        Command::ProposeArchive(_) => Act::ArchivePropose,
        Command::ApproveArchive(_) => Act::ArchiveApprove,
        Command::WithdrawArchive(_) => Act::ArchiveWithdraw,
        Command::VerifyArchive(_) => Act::ArchiveVerify,
        Command::DiscardHistory(_) => Act::ArchiveDiscard,
        Command::RecordDrill(_) => Act::ArchiveDrill,
        Command::QuarantineErased(_) | Command::ReportErased(_) => Act::ItemQuarantine,
        Command::WithdrawItem(_) => Act::ItemWithdraw,
        Command::NoteArchive(_) => command.act(),
        Command::NoteWitness(_) => Act::WitnessNote,
        Command::SetTimeAuthority(_) => Act::StampAuthority,
        Command::StampCheckpoint(_) => Act::StampCheckpoint,
        Command::NoteSm3(_) => Act::ItemSm3,
        Command::NoteLoss(note) if note.lost.is_empty() => Act::ItemRecover,
        Command::NoteLoss(_) => Act::ItemLose,
        Command::RecoverChunks(_) => Act::ItemRecover,
        Command::ReencodeChunks(_) => Act::ItemReencode,
        Command::WriteOff(_) => Act::LossWriteOff,
        Command::ResumeDisposal(_) => Act::DisposalResume,
        Command::NoteErasedAgain(_) => Act::DisposalEraseAgain,
        Command::TransferDisk(_) => Act::DiskTransfer,
        Command::NoteOrphans(_) => Act::OrphanNote,
        Command::AdoptOrphans(_) => Act::OrphanAdopt,
        Command::DisposeOrphans(_) => Act::OrphanDispose,
        Command::OfferDevice(offer) => match offer.way {
            Way::Issue => Act::DeviceIssue,
            Way::HandOver => Act::DeviceHandOver,
            Way::Return => Act::DeviceReturn,
        },
        Command::AnswerOffer(_) => Act::DeviceAccept,
        Command::ReportLoss(_) => Act::DeviceReportLoss,
        Command::ReportFault(_) => Act::DeviceReportFault,
        Command::ConfirmFault(_) => Act::DeviceConfirmFault,
        Command::SendToRepair(_) => Act::DeviceRepair,
        Command::RestoreDevice(_) => Act::DeviceRestore,
        Command::DockDevice(_) => Act::DeviceDock,
        Command::NumberDevice(_) => Act::DeviceNumber,
        Command::ClearDevice(_) => Act::DeviceClear,
        Command::FinishDocking(_) => Act::DeviceFinishDocking,
        Command::ReportStation(_) => Act::StationReport,
        Command::CorrectEntry(_) => Act::DeviceCorrect,
        Command::ClearPerson(_) => Act::DeviceClearance,
        Command::NameKeeper(_) => Act::KeeperName,
        Command::OpenActivity(_) => Act::ActivityOpen,
        Command::AddPhase(_) => Act::ActivityPhase,
        Command::SetMoment(_) => Act::ActivityMoment,
        Command::CorrectActivity(_) => Act::ActivityCorrect,
        Command::AttachItem(_) => Act::ActivityAttach,
        Command::RecordInterruption(_) => Act::ActivityInterruption,
        Command::RecordExemption(_) => Act::ActivityExempt,
        Command::FileStatement(_) => Act::ActivityFile,
        Command::AcknowledgeNotice(_) => Act::NoticeAcknowledge,
        Command::ProposeProfile(_) => Act::ProfilePropose,
        Command::ApproveProfile(_) => Act::ProfileApprove,
        Command::WithdrawProfile(_) => Act::ProfileWithdraw,
        Command::GiveMandate(give) => match give.kind {
            MandateKind::Appointment => Act::MandateAppoint,
            MandateKind::Delegation => Act::MandateDelegate,
        },
        Command::ConfirmMandate(_) => Act::MandateConfirm,
        Command::RevokeMandate(_) => Act::MandateRevoke,
        Command::WithdrawRequest(_) => Act::RequestWithdraw,
        Command::RevokeRequest(_) => Act::RequestRevoke,
        Command::FilePaper(_) => Act::PaperFile,
        Command::AttestPaper(_) => Act::PaperAttest,
        Command::EnterOral(_) => Act::OralEnter,
        Command::ConfirmOral(_) => Act::OralConfirm,
        Command::GiveList(_) => Act::ListGive,
        Command::CloseList(_) => Act::ListClose,
        Command::ProposeUnitChange(_) => Act::UnitPropose,
        Command::ApproveUnitChange(_) => Act::UnitApprove,
        Command::WithdrawUnitChange(_) => Act::UnitWithdraw,
        Command::OfferCase(_) => Act::CaseOffer,
        Command::AnswerCase(_) => Act::CaseAccept,
        Command::LeavePrincipal(_) | Command::StayPrincipal(_) => Act::PrincipalLeave,
        Command::RecordDraw(_) => Act::DrawRecord,
        Command::CommitDraw(_) => Act::DrawCommit,
        Command::RevealDraw(_) => Act::DrawReveal,
        Command::TargetInspection(_) => Act::InspectionTarget,
        Command::RecordResult(_) => Act::InspectionResult,
        Command::AnswerRectification(_) => Act::InspectionRectify,
        Command::ProposeVoter(_) => Act::VoterPropose,
        Command::ApproveVoter(_) => Act::VoterApprove,
        Command::WithdrawVoter(_) => Act::VoterWithdraw,
        Command::ProposeKeys(_) => Act::KeysPropose,
        Command::ApproveKeys(_) => Act::KeysApprove,
        Command::WithdrawKeys(_) => Act::KeysWithdraw,
        Command::StepKeys(told) => told.step.work.act(),
        Command::NoteAuthorities(_) => Act::AuthorityChange,
        Command::ReleaseSlots(_) => Act::SlotRelease,
        Command::NoteCertificate(_) => Act::CertificateRenew,
        Command::ChangeMachine(change) => change.change.act(),
        Command::ApplyPlan(_) => Act::ClusterApply,
        Command::RestoreCluster(_) => Act::ClusterRestore,
        Command::ReturnNode(_) => Act::NodeReturn,
        Command::ProposeNode(_) => Act::NodePropose,
        Command::ApproveNode(_) => Act::NodeApprove,
        Command::WithdrawNode(_) => Act::NodeWithdraw,
        Command::SealDevice(_) => Act::SecretSealDevice,
        Command::ProposeRemoval(_) => Act::SecretPropose,
        Command::StepRemoval(step) => match step.step {
            RemovalStep::Approve => Act::SecretApprove,
            RemovalStep::Withdraw(_) => Act::SecretWithdraw,
            RemovalStep::FileSignature(_) => Act::SecretSign,
            RemovalStep::DestroyCopy(..) => Act::SecretCopy,
            RemovalStep::Close => Act::DisposalSign,
        },
        Command::ExecuteRemoval(_) => Act::SecretExecute,
        // A declared call has no second place: it stands under its act in the table.
        #[allow(unreachable_patterns)]
        declared => declared.act(),
    }
}

/// Items that stand in the command itself.
fn named_items(command: &Command) -> Vec<ItemId> {
    match command {
        Command::OpenUpload(open) => vec![open.item],
        Command::ResumeUpload(resume) => vec![resume.item],
        Command::CommitProgress(progress) => vec![progress.item],
        Command::Seal(seal) => vec![seal.item],
        Command::SealOriginal(seal) => vec![seal.open.item],
        Command::LabelItem(label) => vec![label.item],
        Command::ClearDevice(clear) => clear.items.iter().take(limits::BATCH_ITEMS_MAX).copied().collect(),
        Command::SubmitRequest(submit) => submit.items.iter().take(limits::REQUEST_ITEMS_MAX).copied().collect(),
        Command::BeginSession(begin) => match begin.under {
            SessionRight::CopyOut(_) | SessionRight::Removal(_) => Vec::new(),
            SessionRight::View(_, item) | SessionRight::StandingView(item, _) => vec![item],
        },
        Command::NoteRefusal(note) => note.item.into_iter().collect(),
        Command::ExtendItem(extend) => vec![extend.item],
        Command::TriggerItem(trigger) => vec![trigger.item],
        Command::RestrictItem(restrict) => vec![restrict.item],
        Command::LiftRestriction(lift) => vec![lift.item],
        Command::ClassifyItem(classify) => vec![classify.item],
        Command::WithdrawItem(withdraw) => vec![withdraw.item],
        Command::CorrectItem(correct) => vec![correct.item],
        Command::ReleaseQuarantine(release) => vec![release.item],
        Command::BindCase(bind) => bind.items.iter().take(limits::BATCH_ITEMS_MAX).copied().collect(),
        Command::PlaceHold(place) => place.scope.items.iter().take(limits::BATCH_ITEMS_MAX).copied().collect(),
        Command::ProposeCorrection(propose) => propose.mistake.item().into_iter().collect(),
        Command::RecoverChunks(recover) => vec![recover.item],
        Command::WriteOff(loss) => loss.items.iter().take(limits::PAGE_ROWS_MAX).copied().collect(),
        Command::DisposeOrphans(dispose) => dispose.items.iter().take(limits::ERASE_TARGETS_MAX).copied().collect(),
        Command::ReencodeChunks(moved) => vec![moved.item],
        Command::NoteSm3(note) => vec![note.item],
        Command::ProposeDisposal(propose) | Command::ProposeSeries(ProposeSeries { batch: propose, .. }) => {
            propose.items.iter().take(limits::DISPOSAL_ITEMS_MAX).map(|proposed| proposed.item).collect()
        }
        Command::AttachItem(attach) => vec![attach.item],
        Command::RecordInterruption(record) => {
            record.statement.into_iter().chain(record.voice_note.map(|note| note.item)).collect()
        }
        Command::RecordExemption(exempt) => exempt.work_record.into_iter().collect(),
        Command::FileStatement(file) => vec![file.item],
        Command::FilePaper(file) => vec![file.form],
        Command::RefileItems(refile) => refile.items.iter().take(limits::BATCH_ITEMS_MAX).copied().collect(),
        Command::CorrectCamera(says) => says.items.iter().take(limits::BATCH_ITEMS_MAX).copied().collect(),
        Command::GiveList(give) => give.items.clone(),
        Command::AnswerDoubts(answer) => answer.items.iter().take(limits::BATCH_ITEMS_MAX).copied().collect(),
        Command::EnterConsequence(enter) => match enter.about {
            FaultSubject::Item(item) => vec![item],
            FaultSubject::Activity(_) => Vec::new(),
        },
        Command::TargetInspection(target) => target.items.clone(),
        Command::RecordResult(result) => vec![result.item],
        Command::AnswerRectification(answer) => vec![answer.item],
        Command::ProposeRemoval(propose) => propose.items.iter().take(limits::REMOVAL_ITEMS_MAX).copied().collect(),
        _ => Vec::new(),
    }
}

/// A unit by its short name.
pub(crate) fn unit_id(name: &str) -> UnitId {
    parse_id(name)
}

pub(crate) fn english(messages: &[Message]) -> Vec<String> {
    messages.iter().map(Message::render_english).collect()
}
