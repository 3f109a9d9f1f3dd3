//! The bytes of everything stored, written out: `UPDATE_GOLDEN=1 cargo test` writes them anew, and the change is
//! reviewed like code.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    path::PathBuf,
};

use strongroom_custody::{
    Answer,
    base::{
        clock::{ClockRow, ReadingRow},
        cluster::CountersRow,
        step::{self, RoleStepRow},
    },
    disposal::{
        BatchItemRow, BatchRow, BatchState, ExecutionRow, ItemFate,
        erasure::{EraseOrderRow, LostSiteRow, SiteErasureRow, SiteErasureState},
    },
    ingest::upload::UploadRow,
    item::{
        ItemRow, LabelValue,
        manifest::{AbsentShard, CommittedChunks},
        query::HoldQuery,
        tombstone::{DisposedItem, Tombstone},
    },
    keeping::{
        Class, ConfidentialityRow, ExtensionRow, KeepingRow, RestrictionKind, RestrictionRow, TriggerRow,
        case::{BindingRow, CaseArchiving, CaseArchivingRow, CaseFileTerm, CaseRow, CaseState, Outcome},
        correction::{CorrectionApprovalRow, CorrectionRow, Mistake},
        hold::{HoldRow, HoldState},
        outage::{CorrectedOutage, OutageRow},
    },
    organisation::{
        admission::{AdmissionEnd, AdmissionRow},
        proposal::{ProposalApproval, ProposalRow},
        restore::RestoreRow,
        voters::{VoterChangeEnd, VoterChangeRow},
    },
    registers::{access::PrincipalRow, equipment::DeviceRow, unit::UnitRow},
    request::{
        RequestHistoryEntry, RequestRow, RequestState,
        approval::{ApprovalRow, OralApproval, PaperApproval, PaperRow},
        mandate::{Mandate, MandateEnd, MandateKind, MandateScope, MandatesRow, UnderMandate},
        session::SessionRow,
        viewlist::{ListClosed, ViewListRow},
    },
    rulebook::{
        in_force::ProfileRow,
        minimum_retention::{Retention, VersionRow, VersionsRow},
    },
};
use strongroom_profile::{Profile, act::Act, acts::RequestAct, equipment::DeviceType};
use strongroom_types::{
    BatchId, ChunkIndex, CorrectionId, DiskId, EraseList, EraseTarget, Message, NodeId, PlacementEpoch, Reason,
    RecordSeq, Refusal, RequestId, Role, Rule, ShardIndex, UnixMillis, UploadEpoch, VolumeId, rows::encode,
};

use crate::{
    fixture::{
        DAY, GATEWAY, START, committed_chunks, create_cluster_command, description, fields, item_id, key_hash_of,
        parse_id, received_original, session_id, unit_id,
    },
    samples::{self, restore_order},
};

/// Compares named lines with a golden file.
pub(crate) fn assert_matches_file(name: &str, lines: Vec<(String, String)>) {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/golden").join(format!("{name}.txt"));
    let text = lines.into_iter().fold(String::new(), |mut text, (name, value)| {
        writeln!(text, "{name}: {value}").expect("writes to memory");
        text
    });
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(&path, &text).expect("the golden file can be written");
    }
    let expected = std::fs::read_to_string(&path).expect("the golden file is there: UPDATE_GOLDEN=1 writes it");
    for (expected, found) in expected.lines().zip(text.lines()) {
        assert_eq!(found, expected, "{name} changed: what is stored must stay readable");
    }
    assert_eq!(text.lines().count(), expected.lines().count(), "{name} has other lines");
}

/// Name and hex of a value, having checked that the bytes give it back.
pub(crate) fn round_trip_hex_line<V>(name: &str, value: &V) -> (String, String)
where
    V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()> + PartialEq + std::fmt::Debug,
{
    let bytes = encode(value);
    assert_eq!(&minicbor::decode::<V>(&bytes).expect("decodes"), value);
    assert!(minicbor::decode::<V>(&bytes[..bytes.len() - 1]).is_err(), "{name} cut short was taken");
    let hex = bytes.iter().fold(String::new(), |mut hex, byte| {
        write!(hex, "{byte:02x}").expect("writes to memory");
        hex
    });
    (name.to_owned(), hex)
}

#[test]
fn commands_are_stored_as_they_always_were() {
    let mut commands =
        [samples::client_commands(), samples::state_secret_commands(), samples::node_commands()].concat();
    commands.sort_by_key(samples::stored_command_number);
    let name = |command: &strongroom_custody::Command| {
        let text = format!("{command:?}");
        format!("{} {}", samples::stored_command_number(command), text.split('(').next().unwrap_or_default())
    };
    assert_matches_file(
        "commands",
        commands.iter().map(|command| round_trip_hex_line(&name(command), command)).collect(),
    );
}

#[test]
fn answers_are_stored_as_they_always_were() {
    let answers = [
        Answer::UploadOpened(item_id(1)),
        Answer::UploadResumed(UploadEpoch(2)),
        Answer::ProgressCommitted(1 << 40),
        Answer::Sealed(item_id(1), RecordSeq(3), START),
        Answer::Recorded(RecordSeq(4)),
        Answer::Request(Box::new(request(RequestState::Pending))),
        Answer::SessionBegun(session_id(5), RecordSeq(6)),
        Answer::Ticked(START),
        Answer::Expired(7),
        Answer::Hold(Box::new(hold(HoldState::Standing)), RecordSeq(8)),
        Answer::Correction(CorrectionId(1), RecordSeq(9)),
        Answer::Disposal(Box::new(batch(BatchState::Closed, Some(execution())))),
        Answer::Followed(RecordSeq(8)),
        Answer::Swept(9),
    ];
    let name = |answer: &Answer| format!("{answer:?}").split('(').next().unwrap_or_default().to_owned();
    assert_matches_file("answers", answers.iter().map(|answer| round_trip_hex_line(&name(answer), answer)).collect());
}

#[test]
fn rows_are_stored_as_they_always_were() {
    let toml = include_str!("strict.toml");
    let profile = Profile::from_toml(toml).expect("good");
    let mut manifest: CommittedChunks = committed_chunks(2, 5, 2);
    manifest.runs[0].absent.push(AbsentShard { chunk: ChunkIndex(6), slot: ShardIndex(3) });
    let lines = vec![
        round_trip_hex_line("principals", &principal()),
        round_trip_hex_line("principals revoked", &PrincipalRow { revoked_at: Some(START), unit: None, ..principal() }),
        round_trip_hex_line(
            "units",
            &UnitRow {
                id: unit_id("U1"),
                full_name: "一中队".to_owned(),
                profile: parse_id("dev"),
                from: None,
                ended: None,
            },
        ),
        round_trip_hex_line("devices", &device()),
        round_trip_hex_line("profiles", &ProfileRow { toml: toml.to_owned(), profile, seq: RecordSeq(1) }),
        round_trip_hex_line("uploads", &upload()),
        round_trip_hex_line("uploads received", &UploadRow { end: Some(received_original(9)), ..upload() }),
        round_trip_hex_line(
            "uploads repeated",
            &UploadRow { end: Some(received_original(9)), repeats: Some(item_id(1)), ..upload() },
        ),
        round_trip_hex_line("manifest", &manifest),
        round_trip_hex_line("items", &sample_item_row()),
        round_trip_hex_line("requests pending", &request(RequestState::Pending)),
        round_trip_hex_line("requests approved", &request(RequestState::Approved(START.plus_ms(DAY)))),
        round_trip_hex_line(
            "requests rejected",
            &request(RequestState::Rejected(parse_id("head"), "no basis".to_owned())),
        ),
        round_trip_hex_line(
            "requests withdrawn",
            &request(RequestState::Withdrawn(parse_id("legal"), "not needed".to_owned())),
        ),
        round_trip_hex_line(
            "requests revoked",
            &request(RequestState::Revoked(parse_id("head"), "mistaken".to_owned())),
        ),
        round_trip_hex_line("requests lapsed", &request(RequestState::Lapsed(START))),
        round_trip_hex_line("requests with everything", &full_request()),
        round_trip_hex_line("mandates", &mandates()),
        round_trip_hex_line("view_lists", &view_list()),
        round_trip_hex_line("sessions", &sample_session_row(None)),
        round_trip_hex_line("sessions ended", &sample_session_row(Some(RecordSeq(12)))),
        round_trip_hex_line("clock", &clock()),
        round_trip_hex_line("counters", &CountersRow { requests: 1, items: 300, uploads: 70_000 }),
        round_trip_hex_line("cluster", &create_cluster_command().cluster),
        round_trip_hex_line("keeping", &sample_keeping_row()),
        round_trip_hex_line("cases", &case(CaseState::Archived)),
        round_trip_hex_line("cases open", &case(CaseState::Open(RecordSeq(5)))),
        round_trip_hex_line("cases closed", &case(CaseState::Closed(Outcome::Transferred, RecordSeq(8)))),
        round_trip_hex_line(
            "case_items",
            &BindingRow { by: parse_id("custodian"), seq: RecordSeq(6), corrected: Some(CorrectionId(1)) },
        ),
        round_trip_hex_line("holds", &hold(HoldState::Standing)),
        round_trip_hex_line(
            "holds releasing",
            &hold(HoldState::Releasing(sample_role_step(Role::Legal), "ended".to_owned())),
        ),
        round_trip_hex_line(
            "holds released",
            &hold(HoldState::Released(sample_role_step(Role::Legal), sample_role_step(Role::Head), "ended".to_owned())),
        ),
        round_trip_hex_line("corrections", &correction(Mistake::Extension(item_id(1), RecordSeq(3)))),
        round_trip_hex_line("corrections trigger", &correction(Mistake::Trigger(item_id(1), RecordSeq(3)))),
        round_trip_hex_line("corrections binding", &correction(Mistake::Binding(parse_id("C-1"), item_id(1)))),
        round_trip_hex_line(
            "corrections archive",
            &correction(Mistake::Archive(parse_id("C-1"), RecordSeq(3), sample_case_archiving())),
        ),
        round_trip_hex_line(
            "corrections outages",
            &CorrectionRow { effected: Some(RecordSeq(12)), ..correction(sample_outages_mistake()) },
        ),
        round_trip_hex_line("outages", &outage()),
        round_trip_hex_line("voter_changes", &voter_change(None)),
        round_trip_hex_line("voter_changes approved", &voter_change(Some(None))),
        round_trip_hex_line("voter_changes withdrawn", &voter_change(Some(Some("it runs again".to_owned())))),
        round_trip_hex_line("admissions", &admission(None)),
        round_trip_hex_line("admissions approved", &admission(Some(None))),
        round_trip_hex_line("admissions withdrawn", &admission(Some(Some("another machine".to_owned())))),
        round_trip_hex_line("restores", &sample_restore_row()),
        round_trip_hex_line("quarantine_releases", &sample_role_step(Role::Custodian)),
        round_trip_hex_line("disposals proposed", &batch(BatchState::Proposed, None)),
        round_trip_hex_line(
            "disposals withdrawn",
            &batch(BatchState::Withdrawn(parse_id("legal"), "objection".to_owned()), None),
        ),
        round_trip_hex_line("disposals executed", &batch(BatchState::Executed, Some(execution()))),
        round_trip_hex_line("disposal_items", &sample_batch_item(ItemFate::Listed)),
        round_trip_hex_line("disposal_items disposed", &sample_batch_item(ItemFate::Disposed)),
        round_trip_hex_line(
            "disposal_items dropped",
            &sample_batch_item(ItemFate::Dropped(Refusal::new(
                Reason::HoldActive,
                Rule::C1,
                Message::english_prose("held"),
                Message::none(),
            ))),
        ),
        round_trip_hex_line("tombstones disposed", &sample_disposed_tombstone()),
        round_trip_hex_line("tombstones expired", &Tombstone::Expired(unit_id("U1"), RecordSeq(4))),
        round_trip_hex_line("erase_orders", &sample_erase_order(Some(BatchId(2)), EraseTarget::Item(item_id(1)))),
        round_trip_hex_line(
            "erase_orders release",
            &sample_erase_order(
                None,
                EraseTarget::Slot(DiskId::new([0xd3; 16]), VolumeId(7), ShardIndex(2), PlacementEpoch(1)),
            ),
        ),
        round_trip_hex_line(
            "erase_orders debris",
            &sample_erase_order(None, EraseTarget::Upload(item_id(1), UploadEpoch(2), ChunkIndex(16))),
        ),
        round_trip_hex_line("disk_progress", &RecordSeq(14)),
        round_trip_hex_line("disposal_parts", &sample_site_erasure(SiteErasureState::Pending)),
        round_trip_hex_line(
            "disposal_parts erased",
            &sample_site_erasure(SiteErasureState::Erased { seq: RecordSeq(15), shards: 6, payload_bytes: 6 << 20 }),
        ),
        round_trip_hex_line(
            "disposal_parts keys gone",
            &sample_site_erasure(SiteErasureState::KeysGone { seq: RecordSeq(16), purged_to: 300 }),
        ),
        round_trip_hex_line("disposal_parts lost", &sample_site_erasure(SiteErasureState::Lost { seq: RecordSeq(17) })),
        round_trip_hex_line(
            "lost_keepers",
            &LostSiteRow {
                reason: "burnt".to_owned(),
                first: sample_disposal_step("legal"),
                second: None,
                fate: Default::default(),
                correction: None,
            },
        ),
        round_trip_hex_line(
            "profile_versions",
            &VersionsRow { versions: vec![sample_profile_version(Some(12)), sample_profile_version(None)] },
        ),
        round_trip_hex_line("proposals", &sample_profile_proposal(None)),
        round_trip_hex_line("proposals approved", &sample_profile_proposal(Some(START.plus_ms(DAY)))),
    ];
    assert_matches_file("rows", lines);
}

fn sample_role_step(role: Role) -> RoleStepRow {
    RoleStepRow { by: parse_id("legal"), role, at: START, seq: RecordSeq(9) }
}

fn sample_case_archiving() -> CaseArchiving {
    CaseArchiving { date: START, term: CaseFileTerm::Months(360) }
}

fn sample_keeping_row() -> KeepingRow {
    KeepingRow {
        withdrawal: None,
        extensions: vec![ExtensionRow {
            until: START,
            by: parse_id("legal"),
            reason: "appeal".to_owned(),
            seq: RecordSeq(3),
            corrected: None,
        }],
        triggers: vec![TriggerRow {
            code: "t2".to_owned(),
            basis: "投诉".to_owned(),
            by: parse_id("legal"),
            seq: RecordSeq(4),
            corrected: Some(CorrectionId(2)),
        }],
        restrictions: None,
        last_restriction: Some(RestrictionRow {
            kind: RestrictionKind::SuspectedSecret,
            reason: "a map".to_owned(),
            by: parse_id("legal"),
            seq: RecordSeq(5),
        }),
        class: Some(ConfidentialityRow {
            class: Class::TradeSecret,
            basis: "a recipe".to_owned(),
            by: parse_id("legal"),
            seq: RecordSeq(6),
        }),
    }
}

fn case(state: CaseState) -> CaseRow {
    CaseRow {
        id: parse_id("城罚〔2026〕1号"),
        unit: unit_id("U1"),
        title: "占道经营".to_owned(),
        opened_by: parse_id("recorder"),
        seq: RecordSeq(5),
        items: 2,
        state,
        archives: vec![CaseArchivingRow {
            archive: sample_case_archiving(),
            entered: START,
            by: parse_id("archivist"),
            seq: RecordSeq(7),
            corrected: None,
        }],
        formers: Vec::new(),
    }
}

fn hold(state: HoldState) -> HoldRow {
    HoldRow {
        id: parse_id("H-1"),
        authority: "公安局".to_owned(),
        document: "公函 3 号".to_owned(),
        reason: "inquiry".to_owned(),
        placed_by: parse_id("legal"),
        unit: None,
        placed_at: START,
        seq: RecordSeq(8),
        items: 3,
        cases: vec![parse_id("C-1")],
        queries: vec![HoldQuery {
            text: String::new(),
            unit: Some(unit_id("U1")),
            device: Some(parse_id("D1")),
            activity: Some(parse_id("A-7")),
            labels: fields(&[("place", "gate")]),
            from: Some(START),
            to: Some(START.plus_ms(DAY)),
        }],
        state,
        activities: 1,
    }
}

fn correction(mistake: Mistake) -> CorrectionRow {
    CorrectionRow {
        id: CorrectionId(1),
        mistake,
        reason: "a wrong line".to_owned(),
        proposed: sample_role_step(Role::Legal),
        approved: Some(CorrectionApprovalRow { step: sample_role_step(Role::Head), in_force: START }),
        withdrawn: None,
        effected: None,
    }
}

fn voter_change(end: Option<Option<String>>) -> VoterChangeRow {
    let end = end.map(|withdrawn| VoterChangeEnd { by: parse_id("security"), at: START, seq: RecordSeq(4), withdrawn });
    VoterChangeRow {
        seq: RecordSeq(3),
        old: NodeId(1),
        new: NodeId(4),
        reason: "broken".to_owned(),
        proposed_by: parse_id("ops"),
        proposed_at: START,
        end,
        wanted: Vec::new(),
    }
}

pub(crate) fn sample_restore_row() -> RestoreRow {
    RestoreRow {
        seq: RecordSeq(30),
        plan: restore_order().plan,
        voters_before: vec![NodeId(1), NodeId(2), NodeId(3)],
        decided_by: vec![parse_id("ops"), parse_id("security")],
        uploads: 2,
    }
}

fn admission(end: Option<Option<String>>) -> AdmissionRow {
    let end = end.map(|withdrawn| AdmissionEnd { by: parse_id("security"), at: START, seq: RecordSeq(4), withdrawn });
    let (seq, node, request) = (RecordSeq(3), NodeId(4), vec![1, 2, 3].into());
    AdmissionRow { seq, node, request, proposed_by: parse_id("ops"), proposed_at: START, end, renews: false }
}

fn sample_outages_mistake() -> Mistake {
    let right = |outage, right_ms| CorrectedOutage { outage, right_ms };
    Mistake::Outages(vec![right(Some(RecordSeq(3)), 60_000), right(None, -5)])
}

fn outage() -> OutageRow {
    let wall = START.plus_ms(70_000);
    OutageRow {
        seq: RecordSeq(3),
        length_ms: 70_000,
        t: START,
        wall,
        right_ms: 60_000,
        corrected: Some(CorrectionId(1)),
    }
}

fn sample_profile_version(floor_months: Option<u32>) -> VersionRow {
    VersionRow { version: 2, since: START, seq: RecordSeq(9), floor_months }
}

fn sample_profile_proposal(effective_at: Option<UnixMillis>) -> ProposalRow {
    let approved = |effective_at| ProposalApproval {
        approver: parse_id("head"),
        role: Role::Head,
        at: START,
        seq: RecordSeq(9),
        effective_at,
    };
    ProposalRow {
        toml: samples::PROPOSED.to_owned(),
        profile: Profile::from_toml(samples::PROPOSED).expect("good"),
        version: 1,
        proposed_by: parse_id("security"),
        proposed_at: START,
        seq: RecordSeq(8),
        approval: effective_at.map(approved),
    }
}

fn principal() -> PrincipalRow {
    PrincipalRow {
        id: parse_id("legal"),
        key: key_hash_of("legal"),
        roles: vec![Role::Legal, Role::Auditor],
        unit: Some(unit_id("U1")),
        revoked_at: None,
        formers: BTreeSet::new(),
    }
}

fn device() -> DeviceRow {
    DeviceRow {
        id: parse_id("D1"),
        unit: unit_id("U1"),
        device_type: DeviceType::Surveillance,
        brand_model: "海康 X1".to_owned(),
        asset: None,
    }
}

fn upload() -> UploadRow {
    UploadRow {
        description: description("U1"),
        opened_by: parse_id("station"),
        epoch: UploadEpoch(2),
        gateway: GATEWAY,
        chunks: ChunkIndex(16),
        committed_bytes: 64 << 20,
        sha256_midstate: vec![1, 2, 3].into(),
        progress_at: START,
        end: None,
        repeats: None,
        recovers: None,
    }
}

fn sample_item_row() -> ItemRow {
    let value = |text: &str, seq| LabelValue { value: text.to_owned(), by: parse_id("recorder"), seq: RecordSeq(seq) };
    ItemRow {
        filed_before: Vec::new(),
        refilings: Vec::new(),
        statements: Vec::new(),
        description: description("U1"),
        original: received_original(1 << 33),
        sent_by: parse_id("station"),
        sealed_at: START,
        seq: RecordSeq(7),
        retention: Retention {
            start: START,
            profile: parse_id("dev"),
            version: 1,
            floor_until: Some(START.plus_months_rounded_up(6)),
        },
        labels: BTreeMap::from([("place".to_owned(), vec![value("gate", 7), value("north gate", 9)])]),
        quarantined: true,
        findings: vec!["UNREGISTERED_DEVICE".to_owned()],
    }
}

fn request(state: RequestState) -> RequestRow {
    RequestRow {
        id: RequestId(3),
        act: RequestAct::Copy,
        items: vec![item_id(1), item_id(2)],
        fields: fields(&[("reason", "案件5")]),
        requester: parse_id("legal"),
        submitted_at: START,
        profile: parse_id("dev"),
        version: 1,
        state,
        approvals: vec![approval()],
        uses: 1,
        steps: Vec::new(),
        paper: None,
        known: None,
        has_uses_per_item: false,
        checks: Vec::new(),
    }
}

fn approval() -> ApprovalRow {
    ApprovalRow {
        approver: parse_id("head"),
        role: Role::Head,
        at: START,
        seq: RecordSeq(8),
        mandate: None,
        paper: None,
        oral: None,
        known: None,
    }
}

/// A request with everything that one can hold.
fn full_request() -> RequestRow {
    let under = UnderMandate { mandate: RecordSeq(5), kind: MandateKind::Delegation, given_by: parse_id("head") };
    let paper = PaperApproval { form: item_id(4), filed_by: parse_id("legal-2"), attested_by: parse_id("archivist") };
    let oral = OralApproval {
        entered_by: parse_id("legal-2"),
        witness: parse_id("custodian"),
        said_at: START,
        reason: "急".to_owned(),
        confirm_by: START.plus_ms(DAY),
        confirmed: Some(sample_role_step(Role::Head)),
    };
    let waits = PaperRow {
        form: item_id(4),
        approver: parse_id("head"),
        filed_by: parse_id("legal-2"),
        at: START,
        seq: RecordSeq(6),
    };
    let step = |act, by: Option<&str>| RequestHistoryEntry {
        act,
        by: by.map(parse_id),
        at: START,
        seq: RecordSeq(7),
        item: None,
    };
    RequestRow {
        approvals: vec![
            ApprovalRow { mandate: Some(under), ..approval() },
            ApprovalRow { paper: Some(paper), ..approval() },
            ApprovalRow { oral: Some(oral), ..approval() },
        ],
        steps: vec![step(Act::RequestSubmit, Some("legal")), step(Act::RequestLapse, None)],
        paper: Some(waits),
        ..request(RequestState::Pending)
    }
}

fn mandates() -> MandatesRow {
    let mandate = Mandate {
        kind: MandateKind::Appointment,
        role: Role::Head,
        scope: MandateScope { acts: vec![RequestAct::View], unit: Some(unit_id("U1")), profile: Some(parse_id("dev")) },
        from: START,
        until: START.plus_ms(DAY),
        document: "任字7号".to_owned(),
        given_by: parse_id("security"),
        at: START,
        seq: RecordSeq(4),
        confirmed: Some(sample_role_step(Role::Legal)),
        revoked: Some(MandateEnd { by: parse_id("head"), at: START, reason: "回任".to_owned(), seq: RecordSeq(9) }),
    };
    MandatesRow { mandates: vec![mandate] }
}

fn view_list() -> ViewListRow {
    ViewListRow {
        viewer: parse_id("inspector"),
        items: vec![item_id(1)],
        document: "案审7号".to_owned(),
        given_by: parse_id("legal"),
        at: START,
        until: START.plus_ms(DAY),
        seq: RecordSeq(4),
        closed: Some(ListClosed {
            by: parse_id("inspector"),
            at: START,
            result: "无问题".to_owned(),
            seq: RecordSeq(9),
        }),
    }
}

fn sample_disposal_step(name: &str) -> step::DisposalStepRow {
    step::DisposalStepRow { by: parse_id(name), at: START, seq: RecordSeq(13) }
}

fn batch(state: BatchState, execution: Option<Box<ExecutionRow>>) -> BatchRow {
    BatchRow {
        id: BatchId(2),
        proposer: parse_id("archivist"),
        basis: "到期鉴定".to_owned(),
        proposed_at: START,
        not_before: START.plus_ms(7 * DAY),
        units: vec![unit_id("U1")],
        items: 2,
        state,
        approvals: vec![sample_disposal_step("legal"), sample_disposal_step("head")],
        seq: RecordSeq(10),
        execution,
        series: None,
        list: None,
        spared: None,
    }
}

fn execution() -> Box<ExecutionRow> {
    Box::new(ExecutionRow {
        step: sample_disposal_step("custodian"),
        supervisors: vec![parse_id("inspector"), parse_id("unit-head")],
        disposed: 1,
        dropped: 1,
        disks_pending: 6,
        replicas_pending: 3,
        signatures: vec![sample_disposal_step("inspector")],
        replaced: Vec::new(),
        joint: None,
    })
}

fn sample_batch_item(fate: ItemFate) -> BatchItemRow {
    BatchItemRow { basis: "到期鉴定".to_owned(), unit: unit_id("U1"), fate, known: None }
}

fn sample_disposed_tombstone() -> Tombstone {
    let was = sample_item_row();
    Tombstone::Disposed(Box::new(DisposedItem {
        unit: was.description.unit,
        device: was.description.device,
        original: was.original,
        sealed_at: was.sealed_at,
        sealed_by: was.seq,
        retention: was.retention,
        batch: BatchId(2),
        disposed_at: START.plus_ms(DAY),
        disposed_by: RecordSeq(13),
    }))
}

fn sample_erase_order(batch: Option<BatchId>, target: EraseTarget) -> EraseOrderRow {
    EraseOrderRow { batch, list: EraseList::new([target]).expect("a list"), removal: None }
}

const fn sample_site_erasure(state: SiteErasureState) -> SiteErasureRow {
    SiteErasureRow { node: NodeId(3), state }
}

fn sample_session_row(ended: Option<RecordSeq>) -> SessionRow {
    SessionRow {
        deciding: None,
        preview: None,
        checking: None,
        items: vec![item_id(1)],
        principal: parse_id("archivist"),
        request: ended.map(|_| RequestId(3)),
        seq: RecordSeq(11),
        ends_at: START.plus_ms(DAY),
        ended,
        removal: None,
        registered: Default::default(),
        entered: None,
        is_labelling: false,
    }
}

fn clock() -> ClockRow {
    let reading = ReadingRow { node: NodeId(1), boot_id: [7; 16], boottime_ms: 90_000, t: START };
    ClockRow {
        t: START,
        wall: START.plus_ms(5),
        readings: vec![reading],
        outages_ms: 60_000,
        ticks: 7,
        corrected_ms: -5,
        ..ClockRow::default()
    }
}

#[test]
fn a_request_that_was_stored_before_its_steps_were_is_still_read() {
    let hex = "8b03018250010101010101010101010101010101015002020202020202020202020202020202a166726561736f\
         6e67e6a188e4bbb635656c6567616c1b0000019ca70441c063646576018201811b0000019cac2a9dc081846468\
         656164071b0000019ca70441c00801";
    let bytes: Vec<u8> = (0..hex.len() / 2)
        .map(|at| u8::from_str_radix(&hex[2 * at..2 * at + 2], 16).expect("hexadecimal digits"))
        .collect();
    let row: RequestRow = minicbor::decode(&bytes).expect("decodes");
    assert_eq!(row, request(RequestState::Approved(START.plus_ms(DAY))));
}
