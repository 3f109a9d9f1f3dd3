//! One sample of every command. Those that name a request, session or item name one that does not exist, so that the
//! roles are the only thing that a fresh cluster can hold against them.

use std::collections::BTreeMap;

use crate::sample::Sample;
use strongroom_custody::{
    Command, archive,
    base::clock::ClockReading,
    disposal::erasure::NoteErasedAgain,
    disposal::series::CarryOutSeries,
    disposal::{
        ApproveDisposal, DiskOfNode, ExecuteDisposal, ProposeDisposal, ProposedItem, SignDisposal, WithdrawDisposal,
        erasure::{AttestKeys, CloseLost, ErasureSite, NoteErasure, ReleaseSlots, SweepDisposed},
        removal::{CopyLocation, ExecuteRemoval, ProposeRemoval, RemovalForm, RemovalStep, StepRemoval},
    },
    field::{
        activity::row::{
            AddPhase, AttachItem, CorrectActivity, CorrectedField, Document, Moment, Officer, OpenActivity, SetMoment,
        },
        clearance::ClearPerson,
        delay::AnswerDelay,
        device::row::{
            AnswerOffer, ConfirmFault, CorrectEntry, DockDevice, Docking, OfferDevice, ReportFault, ReportLoss,
            RestoreDevice, SealDevice, SendToRepair, Way,
        },
        exemption::{ConsentOffice, RecordExemption},
        interruption::{RecordInterruption, VoiceNote},
        keeper::NameKeeper,
        long_term::TriggerActivity,
        notice::AcknowledgeNotice,
        statement::{FileStatement, StatementSubject},
    },
    holders::decisions::Verb,
    ingest::{
        label::{LabelActivity, LabelItem},
        quarantine::ReleaseQuarantine,
        statement::CorrectItem,
        upload::{ExpireUploads, ResumeUpload, Seal, SealOriginal},
    },
    inspection::{
        AnswerRectification, CriterionResult, InspectionId, RecordResult, Rectification,
        consequence::{EnterConsequence, FaultSubject},
        draw::{CommitDraw, RecordDraw, RevealDraw, TargetInspection},
    },
    item::manifest::CommittedChunks,
    item::quota::NoteRoom,
    item::sm3::NoteSm3,
    item::{manifest::AbsentShard, query::HoldQuery},
    keeping::{
        Class, ClassifyItem, ExtendItem, RestrictItem, RestrictionKind, TriggerItem,
        case::{
            ArchiveCase, BindCase, CaseArchiving, CaseFileTerm, CloseCase, OpenCase, Outcome, ReopenCase,
            number::RenumberCase,
        },
        correction::{ApproveCorrection, Mistake, ProposeCorrection, WithdrawCorrection},
        hold::{HoldScope, PlaceHold, ReleaseHold},
        transfer::{AnswerCase, OfferCase},
        withdrawal::WithdrawItem,
    },
    loss::{NoteLoss, RecoverChunks, WriteOff},
    organisation::{
        admission::{ApproveNode, Candidate, ProposeNode, WithdrawNode},
        certificates::{NoteAuthorities, NoteCertificate},
        disown::DisownDecision,
        enrolment::{ConfirmPasskey, InvitePasskey, OfferPasskey, RegisterPasskey, RevokePasskey},
        help::{AskHelp, CloseHelp},
        leave::{LeavePrincipal, StayPrincipal},
        machines::{ChangeMachine, MachineChange},
        maintenance::AnnounceMaintenance,
        orphans::{AdoptOrphans, DisposeOrphans, NoteOrphans},
        plans::{ApplyPlan, PlannedChange, PlannedClass},
        proposal::{ApproveProfile, ProposeProfile, WithdrawProfile},
        register::{
            AddDevice, AddUnit, NoteRefusal, RegisterPeople, RegisterPrincipal, RevokePrincipal, RotatePrincipal,
        },
        restore::{ClusterFactsAtRestore, RestoreCluster, RestoreOrder, RestorePlan, ReturnNode, UnverifiedRecord},
        rotation::{
            ApproveKeys, CurrentKeyFacts, NewKeys, ProposeKeys, Rewrap, RotationWork, SignedRotationStep, StepKeys,
            WithdrawKeys,
        },
        scrub::SteerScrub,
        unit_change::{
            ApproveUnitChange, MovedThing, ProposeUnitChange, SuccessorAssignment, UnitChange, WithdrawUnitChange,
        },
        voters::{ApproveVoter, CurrentVoterFacts, ProposeVoter, WithdrawVoter},
    },
    organisation::{after_restore::ResumeDisposal, disk_transfer::TransferDisk, erased},
    registers::backups::{BeginBackup, FinishBackup, ForgetFolder},
    registers::console::{ConsoleAddress, SetConsoles},
    registers::equipment::DeviceAsset,
    registers::login::{CloseLogin, OpenLogin},
    registers::time_stamps::{SetTimeAuthority, StampCheckpoint},
    registers::witnesses::{NoteWitness, SetWitness, WitnessStatus},
    request::{
        ApproveRequest, RejectRequest, RevokeRequest, WithdrawRequest,
        approval::{AttestPaper, ConfirmOral, EnterOral, FilePaper},
        mandate::{ConfirmMandate, GiveMandate, MandateKind, MandateScope, RevokeMandate},
        package::{self, Bag, OpenPackage, ReceivePackage, RecordPackage},
        session::{BeginSession, EndSession, SessionRight, preview::BeginPreview},
        viewlist::{CloseList, GiveList},
    },
    tagging::post::PostMatters,
    tick::{AdvanceClock, Tick},
};
use strongroom_profile::{act::Act, acts::RequestAct, equipment::DeviceType};
use strongroom_types::{
    BatchId, ChunkIndex, CorrectionId, DiskId, DrawCommitment, DrawId, DrawShare, EraseList, EraseTarget, KeyHash,
    Message, NodeId, OrphanSlot, PlacementEpoch, Reason, RecordSeq, Refusal, RemovalId, RequestId, Role, Rule,
    Sha256Digest, ShardIndex, TreeHash, UnixMillis, VolumeId,
};

use crate::fixture::{
    DAY, GATEWAY, HOUR, START, create_cluster_command, item_id, key_hash_of, open_upload_command, parse_id,
    progress_command, received_original, session_id, small_original_seal, submit_command,
};

pub(crate) const NO_REQUEST: RequestId = RequestId(999);
pub(crate) const NO_BATCH: BatchId = BatchId(999);
pub(crate) const NO_REMOVAL: RemovalId = RemovalId(999);
pub(crate) const NO_DRAW: DrawId = DrawId(999);
/// The shortest profile.
pub(crate) const PROPOSED: &str = "name = \"new\"\nagency = \"新局\"\n[floor]\nunspecified = true\n";

/// Commands that people and stations send.
pub(crate) fn handwritten_commands() -> Vec<Command> {
    let begin =
        |under| Command::BeginSession(BeginSession { session: session_id(9), under, registered: Default::default() });
    vec![
        Command::OpenUpload(open_upload_command(9, "U1")),
        Command::ResumeUpload(ResumeUpload { item: item_id(8), gateway: GATEWAY }),
        Command::Seal(Seal {
            item: item_id(8),
            size_bytes: 7,
            blake3: Some(received_original(7).blake3),
            sha256: None,
        }),
        Command::SealOriginal(SealOriginal { end: received_original(1000), ..small_original_seal(9, "U1") }),
        Command::SetConsoles(SetConsoles {
            rp_id: "jlzx.example".to_owned(),
            consoles: vec![ConsoleAddress {
                principal: parse_id("console"),
                origin: "https://jlzx.example".to_owned(),
            }],
        }),
        Command::OpenLogin(OpenLogin { token: Sha256Digest::new([1; 32]) }),
        Command::CloseLogin(CloseLogin {}),
        crate::sign_on::sso_login_opening(1, "a", START).into(),
        Command::PostMatters(PostMatters {
            matters: vec![crate::tagging::matter("M-1", "recorder", START)],
            is_complete: true,
        }),
        Command::AskHelp(AskHelp {
            to: parse_id("legal"), text: "请解除暂缓".to_owned(), page: "/holds".to_owned()
        }),
        Command::CloseHelp(CloseHelp { from: parse_id("head"), note: RecordSeq(3), answer: "已办".to_owned() }),
        Command::InvitePasskey(InvitePasskey { person: parse_id("legal"), code: Sha256Digest::new([2; 32]) }),
        Command::OfferPasskey(OfferPasskey {
            person: parse_id("legal"),
            code: Sha256Digest::new([2; 32]),
            public_key: vec![3].into(),
            credential: vec![4].into(),
            name: "USB".to_owned(),
        }),
        Command::RegisterPasskey(RegisterPasskey { person: parse_id("legal"), key: key_hash_of("passkey") }),
        Command::RevokePasskey(RevokePasskey { key: key_hash_of("passkey"), reason: "丢失".to_owned() }),
        Command::DisownDecision(DisownDecision { assent: RecordSeq(3), reason: "非本人".to_owned() }),
        Command::ConfirmPasskey(ConfirmPasskey { person: parse_id("legal"), key: key_hash_of("passkey") }),
        Command::LabelActivity(LabelActivity {
            activity: parse_id("A-7"),
            name: "place".to_owned(),
            value: "桥下".to_owned(),
        }),
        Command::LabelItem(LabelItem { item: item_id(8), name: "place".to_owned(), value: "桥下".to_owned() }),
        Command::SubmitRequest(submit_command(RequestAct::Copy, &[7, 8], &[("reason", "case 5")])),
        Command::ApproveRequest(ApproveRequest { request: NO_REQUEST }),
        Command::RejectRequest(RejectRequest { request: NO_REQUEST, reason: "no basis".to_owned() }),
        begin(SessionRight::CopyOut(NO_REQUEST)),
        begin(SessionRight::View(NO_REQUEST, item_id(8))),
        begin(SessionRight::StandingView(item_id(8), "own activity".to_owned())),
        Command::BeginPreview(BeginPreview { session: session_id(9), items: vec![item_id(8)] }),
        Command::EndSession(EndSession { session: session_id(8), complete: true }),
        Command::RegisterPrincipal(RegisterPrincipal {
            principal: parse_id("new"),
            key: key_hash_of("new"),
            roles: vec![Role::Recorder, Role::Legal],
            unit: Some(parse_id("U1")),
        }),
        Command::RotatePrincipal(RotatePrincipal { principal: parse_id("legal-2"), key: key_hash_of("legal-2 again") }),
        Command::RevokePrincipal(RevokePrincipal { principal: parse_id("legal-2"), reason: "left".to_owned() }),
        Command::AddUnit(AddUnit { unit: parse_id("U9"), full_name: "九中队".to_owned(), profile: parse_id("dev") }),
        Command::AddDevice(AddDevice {
            device: parse_id("D9"),
            unit: parse_id("U1"),
            device_type: DeviceType::Camera,
            brand_model: "C1".to_owned(),
            asset: None,
        }),
        Command::AddDevice(AddDevice {
            device: parse_id("D9"),
            unit: parse_id("U1"),
            device_type: DeviceType::Camera,
            brand_model: "C1".to_owned(),
            asset: Some(DeviceAsset {
                asset_no: "GZ-001".to_owned(),
                accessories: "充电座".to_owned(),
                custodian: Some(parse_id("custodian")),
            }),
        }),
        Command::ExtendItem(ExtendItem { item: item_id(8), until: START, reason: "trial".to_owned() }),
        Command::TriggerItem(TriggerItem {
            item: item_id(8),
            code: "t2".to_owned(),
            basis: "投诉 7 号".to_owned(),
            whole_activity: true,
        }),
        Command::AnswerDelay(AnswerDelay { activity: parse_id("A-7"), delay: RecordSeq(9), refused: None }),
        Command::TriggerActivity(TriggerActivity {
            activity: parse_id("A-7"),
            code: "t2".to_owned(),
            basis: "投诉 7 号".to_owned(),
        }),
        Command::RestrictItem(RestrictItem {
            item: item_id(8),
            kind: Some(RestrictionKind::PersonalInformation),
            reason: "asked for".to_owned(),
        }),
        Command::RestrictItem(RestrictItem { item: item_id(8), kind: None, reason: "withdrawn".to_owned() }),
        Command::LiftRestriction(strongroom_custody::keeping::LiftRestriction {
            item: item_id(8),
            kind: Some(RestrictionKind::NonDuty),
            record: Some(RecordSeq(9)),
            reason: "on duty".to_owned(),
        }),
        Command::ClassifyItem(ClassifyItem {
            item: item_id(8),
            class: Class::TradeSecret,
            basis: "recipe".to_owned(),
            lifts: false,
        }),
        Command::CorrectItem(CorrectItem {
            item: item_id(8),
            start: Some(START),
            end: None,
            media_type: None,
            blanks: None,
            reason: "8 hours late".to_owned(),
        }),
        crate::cameras::refile_items_command(&[8], "U2"),
        crate::cameras::corrected::correct_camera_command("D1", &[8]),
        Command::ReleaseQuarantine(ReleaseQuarantine { item: item_id(8), reason: "ours".to_owned() }),
        Command::OpenCase(OpenCase {
            case: parse_id("城罚〔2026〕1号"),
            unit: parse_id("U1"),
            title: "占道经营".to_owned(),
        }),
        Command::BindCase(BindCase { case: parse_id("C-9"), items: vec![item_id(7), item_id(8)] }),
        Command::CloseCase(CloseCase {
            case: parse_id("C-9"),
            outcome: Outcome::Concluded,
            reason: "decision 5".to_owned(),
        }),
        Command::ArchiveCase(ArchiveCase { case: parse_id("C-9"), date: START, term: Some(CaseFileTerm::Months(360)) }),
        Command::ReopenCase(ReopenCase { case: parse_id("C-9"), reason: "appeal".to_owned() }),
        Command::RenumberCase(RenumberCase {
            case: parse_id("C-9"),
            number: parse_id("C-6"),
            reason: "read upside down".to_owned(),
        }),
        Command::OpenPackage(OpenPackage { session: session_id(9), plan: vec![1, 2].into() }),
        Command::RecordPackage(RecordPackage {
            session: session_id(9),
            bag: Bag { digest: received_original(1).sha256, items: vec![item_id(8)], number: 1, count: 2 },
        }),
        Command::ReceivePackage(ReceivePackage {
            digest: received_original(1).sha256,
            signer: "周某".to_owned(),
            signed: package::ReceiptSignature::ByKey([3; 32], vec![4; 64].into()),
            handed_over: None,
        }),
        Command::ReceivePackage(ReceivePackage {
            digest: received_original(1).sha256,
            signer: "周某".to_owned(),
            signed: package::ReceiptSignature::OnPaper(item_id(8)),
            handed_over: None,
        }),
        Command::IssueReport(strongroom_custody::command::IssueReport {
            month: START,
            unit: Some(parse_id("U1")),
            lines: vec![strongroom_custody::audit::issued::FigureLine {
                unit: "U1".to_owned(),
                person: "recorder".to_owned(),
                figure: strongroom_profile::figures::Figure::Late,
                count: 2,
                month_before: 1,
            }],
            corrects: None,
            reason: String::new(),
        }),
        Command::EnterConsequence(Box::new(EnterConsequence {
            about: FaultSubject::Activity(parse_id("A-7")),
            person: "recorder".to_owned(),
            sanction: "全局通报批评".to_owned(),
            decided_by: "局务会".to_owned(),
            document: "启城管〔2026〕8号".to_owned(),
            reason: "不按规定记录".to_owned(),
            corrects: Some(RecordSeq(9)),
        })),
        Command::PlaceHold(Box::new(PlaceHold {
            hold: parse_id("H-9"),
            authority: "公安局".to_owned(),
            document: "公函 3 号".to_owned(),
            reason: "inquiry".to_owned(),
            scope: HoldScope {
                items: Vec::new(),
                cases: Vec::new(),
                queries: vec![HoldQuery { device: Some(parse_id("D1")), from: Some(START), ..HoldQuery::default() }],
                whole_activities: false,
            },
        })),
        Command::ReleaseHold(ReleaseHold { hold: parse_id("H-9"), reason: "inquiry ended".to_owned() }),
        Command::ProposeCorrection(ProposeCorrection {
            mistake: Mistake::Archive(
                parse_id("C-9"),
                RecordSeq(5),
                CaseArchiving { date: START, term: CaseFileTerm::Permanent },
            ),
            reason: "wrong column".to_owned(),
        }),
        Command::ApproveCorrection(ApproveCorrection { correction: CorrectionId(999) }),
        Command::WithdrawCorrection(WithdrawCorrection {
            correction: CorrectionId(999),
            reason: "it was right".to_owned(),
        }),
        Command::AdvanceClock(AdvanceClock { by_ms: 1000, reason: "a trial".to_owned() }),
        Command::RegisterPeople(RegisterPeople {
            people: vec![(
                RegisterPrincipal {
                    principal: parse_id("listed"),
                    key: key_hash_of("listed"),
                    roles: vec![Role::Recorder],
                    unit: None,
                },
                "0201".to_owned(),
            )],
        }),
        Command::AnnounceMaintenance(AnnounceMaintenance {
            nodes: vec![NodeId(2)],
            from: None,
            length_ms: Some(1000),
            reason: "new fans".to_owned(),
            unknown: None,
        }),
        crate::lines::limit_line_command("d1", Some(20_000_000)),
        crate::lines::set_span_command(None),
        crate::node_kinds::set_kind_command(None),
        Command::SteerScrub(SteerScrub { rest_ms: 1000, reason: "a move of racks".to_owned() }),
        Command::BeginBackup(BeginBackup {
            folder: parse_id("f1"),
            place: "desk:/srv/backup".to_owned(),
            keep_ms: 1000,
        }),
        Command::FinishBackup(FinishBackup { holds_older: false, folder: parse_id("f1"), begun: RecordSeq(3) }),
        Command::ForgetFolder(ForgetFolder { folder: parse_id("f1"), reason: "shredded".to_owned() }),
        crate::archives::propose_place_command("offsite", "/mnt/nas"),
        Command::ApproveArchive(archive::ApproveArchive { proposal: RecordSeq(3) }),
        Command::WithdrawArchive(archive::WithdrawArchive { proposal: RecordSeq(3) }),
        Command::DiscardHistory(archive::forks::DiscardHistory {
            archive: "offsite".to_owned(),
            history: "first".to_owned(),
            records: 9,
            reason: "a drill".to_owned(),
        }),
        Command::RecordDrill(archive::drills::RecordDrill {
            archive: RecordSeq(3),
            at: UnixMillis(5),
            has_passed: true,
            checked: 2,
            report: strongroom_types::Sha256Digest::new([7; 32]),
        }),
        Command::WithdrawItem(WithdrawItem { item: item_id(8), reason: "a face shows".to_owned() }),
        Command::QuarantineErased(erased::QuarantineErased {
            items: vec![item_id(1)],
            shown_by: erased::ErasureEvidence::Disposal(strongroom_types::BatchId(4)),
        }),
        Command::VerifyArchive(archive::VerifyArchive { name: "offsite".to_owned() }),
        Command::SetWitness(Box::new(SetWitness {
            key: "w1+key".to_owned(),
            url: "http://w1".to_owned(),
            reason: "agreed".to_owned(),
            policy: Some("next".to_owned()),
            impossible: None,
        })),
        Command::SetTimeAuthority(Box::new(SetTimeAuthority {
            url: "http://tsa".to_owned(),
            certificate: "PEM".to_owned(),
            reason: "agreed".to_owned(),
            impossible: None,
        })),
        Command::AdoptOrphans(Box::new(AdoptOrphans {
            slots: vec![orphan_slot()],
            reason: "moved".to_owned(),
            impossible: None,
        })),
        Command::DisposeOrphans(DisposeOrphans { items: vec![item_id(9)], reason: "sent again".to_owned() }),
        Command::WriteOff(WriteOff { items: vec![item_id(1)], reason: "burnt".to_owned(), archived_too: false }),
        Command::ResumeDisposal(ResumeDisposal { restore: RecordSeq(7), reason: "compared".to_owned() }),
        Command::TransferDisk(Box::new(TransferDisk {
            disk: orphan_slot().disk,
            to: NodeId(2),
            reason: "moved".to_owned(),
            impossible: None,
        })),
        Command::ProposeDisposal(ProposeDisposal {
            items: vec![
                ProposedItem { item: item_id(7), basis: String::new() },
                ProposedItem { item: item_id(8), basis: "期满鉴定".to_owned() },
            ],
            basis: "到期".to_owned(),
        }),
        crate::series::propose_series_batch_command(None, &[7, 8]),
        crate::quotas::set_station_quota_command(Some(1 << 40), Some(1 << 30)),
        crate::holders::report_copies_command(&[crate::holders::held_copy(1)], &[2]),
        crate::holders::order_copies_command(Verb::Release, 1),
        crate::holders::order_copies_command(Verb::Resend, 1),
        crate::holders::order_copies_command(Verb::Erase, 1),
        crate::holders::close_holder_command(),
        crate::holders::replace_person_command("inspector", "legal-2"),
        Command::ApproveDisposal(ApproveDisposal { batch: NO_BATCH }),
        Command::WithdrawDisposal(WithdrawDisposal { batch: NO_BATCH, reason: "objection".to_owned() }),
        Command::ExecuteDisposal(Box::new(ExecuteDisposal {
            batch: NO_BATCH,
            supervisors: vec![parse_id("inspector"), parse_id("unit-head")],
            disks: vec![DiskOfNode { disk: DiskId::new([0xd1; 16]), node: NodeId(1) }],
            replicas: vec![NodeId(1), NodeId(2)],
        })),
        Command::SignDisposal(SignDisposal { batch: NO_BATCH }),
        Command::CloseLost(CloseLost::with_unknown_fate(
            ErasureSite::Disk(DiskId::new([0xd1; 16])),
            "burnt".to_owned(),
        )),
        Command::RecordDraw(Box::new(RecordDraw {
            query: HoldQuery {
                unit: Some(parse_id("U1")),
                from: Some(START),
                to: Some(START.plus_ms(DAY)),
                ..HoldQuery::default()
            },
            ratio_percent: Some(10),
            reason: "三季度抽查".to_owned(),
            voters: vec![NodeId(1), NodeId(2), NodeId(3)],
            count: None,
        })),
        Command::TargetInspection(TargetInspection {
            items: vec![item_id(8)],
            complaint: "12345-0077".to_owned(),
            reason: "投诉".to_owned(),
        }),
        Command::RecordResult(Box::new(RecordResult {
            of: InspectionId::Draw(DrawId(1)),
            item: item_id(8),
            heads: BTreeMap::from([("conduct".to_owned(), CriterionResult { met: false, note: "未亮证".to_owned() })]),
            problem: "未亮证".to_owned(),
            rectification: Some(Rectification {
                measure: "培训".to_owned(), responsible: parse_id("li"), due: START
            }),
            report_period: "2026Q1".to_owned(),
            corrects: Some(RecordSeq(5)),
            reason: "复看".to_owned(),
        })),
        Command::AnswerRectification(AnswerRectification {
            of: InspectionId::Target(RecordSeq(4)),
            item: item_id(8),
            entry: RecordSeq(5),
            done: "已培训".to_owned(),
        }),
    ]
    .into_iter()
    .chain(device_commands())
    .chain(activity_commands())
    .chain(request_commands())
    .collect()
}

/// A device and an activity that there are none of.
const NO_DEVICE: &str = "D999";
const NO_ACTIVITY: &str = "A-999";

fn device_commands() -> Vec<Command> {
    let offer = |way, to: Option<&str>| {
        Command::OfferDevice(OfferDevice {
            device: parse_id(NO_DEVICE),
            way,
            to: to.map(parse_id),
            accessories: "充电座".to_owned(),
            content: "三起检查".to_owned(),
            un_ingested: Some(2),
        })
    };
    vec![
        offer(Way::Issue, Some("recorder")),
        offer(Way::HandOver, Some("recorder")),
        offer(Way::Return, None),
        Command::AnswerOffer(AnswerOffer { device: parse_id(NO_DEVICE), declined: Some("坏的".to_owned()) }),
        Command::ReportLoss(ReportLoss {
            device: parse_id(NO_DEVICE),
            noticed_at: START,
            circumstances: "执法途中遗失".to_owned(),
        }),
        Command::ReportFault(ReportFault {
            device: parse_id(NO_DEVICE),
            found_at: START,
            fault: "不能开机".to_owned(),
            reported_to: "unit-head".to_owned(),
        }),
        Command::ConfirmFault(ConfirmFault { device: parse_id(NO_DEVICE) }),
        Command::SendToRepair(SendToRepair {
            device: parse_id(NO_DEVICE),
            repairer: "海康".to_owned(),
            un_ingested: Some(1),
            explanation: "不能开机".to_owned(),
        }),
        Command::RestoreDevice(RestoreDevice { device: parse_id(NO_DEVICE), note: "换了主板".to_owned() }),
        Command::DockDevice(DockDevice { device: parse_id(NO_DEVICE), docking: docking(-1500, 3) }),
        crate::stations::number_device_command(NO_DEVICE, &["A123456"]),
        crate::stations::clear(NO_DEVICE, &[1]),
        crate::stations::finish_docking_command(NO_DEVICE, crate::fixture::START, 2),
        crate::stations::station_report_command(|report| report.unit = parse_id("U9")),
        Command::CorrectEntry(CorrectEntry {
            device: parse_id(NO_DEVICE),
            entry: 1,
            field: "accessories".to_owned(),
            value: "无".to_owned(),
            reason: "登记有误".to_owned(),
        }),
        Command::ClearPerson(ClearPerson { person: parse_id("nobody") }),
        Command::NameKeeper(NameKeeper {
            unit: parse_id("U99"),
            device: None,
            principal: parse_id("custodian"),
            from: Some(START),
            until: Some(START.plus_ms(DAY)),
        }),
    ]
}

pub(crate) fn docking(offset_ms: i64, un_ingested: u64) -> Docking {
    Docking {
        offset_ms: Some(offset_ms),
        at_station: None,
        against: "station".to_owned(),
        battery_percent: Some(80),
        free_bytes: Some(1 << 33),
        un_ingested,
        shows_time: None,
    }
}

fn activity_commands() -> Vec<Command> {
    vec![
        Command::OpenActivity(Box::new(activity_opening(NO_ACTIVITY, "U1"))),
        Command::AddPhase(AddPhase {
            activity: parse_id(NO_ACTIVITY),
            name: "现场检查".to_owned(),
            place: "南门".to_owned(),
            started_at: START,
            ended_at: Some(START.plus_ms(HOUR)),
        }),
        Command::SetMoment(SetMoment {
            activity: parse_id(NO_ACTIVITY),
            moment: Moment::ReturnedToUnit,
            at: START,
            delay: Some("remote".to_owned()),
            reason: "记错".to_owned(),
        }),
        Command::CorrectActivity(CorrectActivity {
            activity: parse_id(NO_ACTIVITY),
            to: CorrectedField::Party("身份不明".to_owned()),
            reason: "核实".to_owned(),
        }),
        Command::AttachItem(AttachItem {
            activity: parse_id(NO_ACTIVITY),
            item: item_id(8),
            phase: Some(1),
            angle: Some("left".to_owned()),
            detach: Some("另一起".to_owned()),
        }),
        Command::RecordInterruption(Box::new(RecordInterruption {
            activity: parse_id(NO_ACTIVITY),
            from: START,
            to: START.plus_ms(HOUR),
            cause: "other".to_owned(),
            text: "停电".to_owned(),
            voice_note: Some(VoiceNote { item: item_id(8), offset_ms: 2500 }),
            statement: Some(item_id(7)),
            reported_to: "unit-head".to_owned(),
            kept_by: Some(parse_id("custodian")),
        })),
        Command::RecordExemption(Box::new(RecordExemption {
            activity: parse_id(NO_ACTIVITY),
            cause: "secrecy".to_owned(),
            text: "涉及商业秘密".to_owned(),
            legal_basis: "第七条".to_owned(),
            consented_by: "王五".to_owned(),
            consent_office: ConsentOffice::CaseUnit,
            consented_at: START,
            work_record: Some(item_id(8)),
            reported_to: "head".to_owned(),
        })),
        Command::FileStatement(FileStatement {
            activity: parse_id(NO_ACTIVITY),
            of: StatementSubject::Exemption,
            number: RecordSeq(999),
            item: item_id(8),
            reported_to: "head".to_owned(),
        }),
        Command::AcknowledgeNotice(AcknowledgeNotice {
            unit: parse_id("U99"),
            notice: RecordSeq(999),
            opinion: "已阅".to_owned(),
        }),
        Command::ProposeProfile(ProposeProfile { toml: PROPOSED.to_owned() }),
        Command::ApproveProfile(ApproveProfile { profile: parse_id("dev"), proposal: RecordSeq(9) }),
        Command::WithdrawProfile(WithdrawProfile { profile: parse_id("dev"), reason: "not yet".to_owned() }),
        Command::ProposeUnitChange(Box::new(ProposeUnitChange {
            change: UnitChange::Split(
                parse_id("U1"),
                vec![parse_id("U2"), parse_id("U4")],
                vec![SuccessorAssignment { what: MovedThing::Device(parse_id("D1")), to: parse_id("U4") }],
            ),
            from: Some(START.plus_ms(DAY)),
            basis: "编办〔2026〕4号".to_owned(),
        })),
        Command::ApproveUnitChange(ApproveUnitChange { proposal: RecordSeq(99_999) }),
        Command::WithdrawUnitChange(WithdrawUnitChange { proposal: RecordSeq(99_999), reason: "not yet".to_owned() }),
        Command::OfferCase(OfferCase {
            case: parse_id("C-9"),
            to: parse_id("U2"),
            reason: "管辖".to_owned(),
            document: "移字 3 号".to_owned(),
        }),
        Command::AnswerCase(AnswerCase { case: parse_id("C-9"), offer: RecordSeq(99_999), declined: None }),
        Command::AnswerCase(AnswerCase {
            case: parse_id("C-9"),
            offer: RecordSeq(99_999),
            declined: Some("not ours".to_owned()),
        }),
        Command::LeavePrincipal(LeavePrincipal {
            person: parse_id("no-such-person"),
            on: Some(START.plus_ms(DAY)),
            to: parse_id("legal-2"),
            reason: "调离".to_owned(),
        }),
        Command::StayPrincipal(StayPrincipal { person: parse_id("no-such-person"), reason: "不调了".to_owned() }),
    ]
}

/// Requests, mandates and lists of people whom nobody knows.
fn request_commands() -> Vec<Command> {
    let give = |kind, acts: Vec<RequestAct>, unit: Option<&str>| {
        Command::GiveMandate(GiveMandate {
            kind,
            holder: parse_id("stranger"),
            role: Role::Head,
            scope: MandateScope { acts, unit: unit.map(parse_id), profile: unit.map(|_| parse_id("dev")) },
            from: unit.map(|_| START),
            until: START.plus_ms(DAY),
            document: "任字〔2026〕7号".to_owned(),
        })
    };
    let (holder, mandate, request, reason) = (parse_id("stranger"), RecordSeq(999), NO_REQUEST, "x".to_owned());
    vec![
        give(MandateKind::Appointment, Vec::new(), None),
        give(MandateKind::Delegation, vec![RequestAct::View, RequestAct::Copy], Some("U1")),
        Command::ConfirmMandate(ConfirmMandate { holder, mandate }),
        Command::RevokeMandate(RevokeMandate { holder: parse_id("stranger"), mandate, reason: reason.clone() }),
        Command::WithdrawRequest(WithdrawRequest { request, reason: reason.clone() }),
        Command::RevokeRequest(RevokeRequest { request, reason: reason.clone() }),
        Command::FilePaper(FilePaper { request, form: item_id(8), approver: parse_id("head") }),
        Command::AttestPaper(AttestPaper { request, paper: RecordSeq(999) }),
        Command::EnterOral(EnterOral {
            request,
            approver: parse_id("head"),
            witness: parse_id("custodian"),
            said_at: START,
            reason,
        }),
        Command::ConfirmOral(ConfirmOral { request }),
        Command::GiveList(GiveList {
            viewer: parse_id("stranger"),
            items: vec![item_id(7), item_id(8)],
            document: "案审7号".to_owned(),
            until: START.plus_ms(DAY),
        }),
        Command::CloseList(CloseList {
            viewer: parse_id("stranger"),
            list: RecordSeq(999),
            result: "无问题".to_owned(),
        }),
        Command::ProposeVoter(Box::new(ProposeVoter {
            old: NodeId(1),
            new: NodeId(4),
            reason: "broken".to_owned(),
            now: CurrentVoterFacts {
                voters: vec![NodeId(1), NodeId(2), NodeId(3)],
                serving: vec![NodeId(2), NodeId(3), NodeId(4)],
                unsettled: true,
                storage: Vec::new(),
                policy: "log x".to_owned(),
                policy_digest: [0xdd; 32],
            },
            wanted: Vec::new(),
        })),
        Command::ApproveVoter(Box::new(ApproveVoter { change: RecordSeq(999), now: CurrentVoterFacts::default() })),
        Command::WithdrawVoter(WithdrawVoter { change: RecordSeq(999), reason: "it runs again".to_owned() }),
        Command::ProposeKeys(ProposeKeys { keys: NewKeys { kek: [1; 8], log: [2; 32] }, reason: "a year".to_owned() }),
        Command::ApproveKeys(ApproveKeys { rotation: RecordSeq(999) }),
        Command::WithdrawKeys(WithdrawKeys { rotation: RecordSeq(999), reason: "a share is lost".to_owned() }),
        Command::ChangeMachine(Box::new(ChangeMachine {
            node: NodeId(3),
            disk: Some(DiskId::new([0xd3; 16])),
            change: MachineChange::LostIn(60_000),
            reason: "broken".to_owned(),
            impossible: None,
        })),
        Command::ApplyPlan(Box::new(ApplyPlan {
            changes: vec![PlannedChange { node: NodeId(3), disk: None, change: MachineChange::Drain }],
            classes: vec![PlannedClass {
                name: "evidence".to_owned(),
                promise: String::new(),
                scheme: "6+3".to_owned(),
            }],
            planned_for: vec!["n3 d1 in-service".to_owned()],
            reason: "new machines".to_owned(),
            impossible: None,
        })),
        Command::ProposeNode(Box::new(ProposeNode {
            request: vec![1, 2, 3].into(),
            candidate: Candidate {
                node: 4,
                district: "d2".to_owned(),
                peer_key: Some(key_hash_of("n4")),
                keys: "cosigner\nclock".to_owned(),
                storage: false,
                refused: None,
            },
            keys_of: None,
        })),
        Command::ApproveNode(Box::new(ApproveNode { admission: RecordSeq(999), candidate: Candidate::default() })),
        Command::WithdrawNode(WithdrawNode { admission: RecordSeq(999), reason: "another machine".to_owned() }),
    ]
}

/// An order that nobody has signed.
pub(crate) fn restore_order() -> RestoreOrder {
    RestoreOrder {
        plan: RestorePlan {
            machines: Vec::new(),
            later_nodes: Vec::new(),
            key: parse_id("plan-1"),
            node: NodeId(1),
            term: 4,
            index: 99,
            size: 30,
            root: TreeHash::new([0xaa; 32]),
            known: 32,
            voters: vec![NodeId(1)],
            before: [0xbb; 32],
            policy: "log x".to_owned(),
            reason: "fire".to_owned(),
            next_term: 9,
        },
        signatures: Vec::new(),
        people: vec![UnverifiedRecord {
            record: vec![1].into(),
            salt: [2; 32],
            leaf: vec![3].into(),
            proof: "p".to_owned(),
        }],
    }
}

/// An activity of an hour that began two hours before the start of the test.
pub(crate) fn activity_opening(name: &str, unit: &str) -> OpenActivity {
    let officer =
        |name: &str, certificate: &str| Officer { name: name.to_owned(), certificate: certificate.to_owned() };
    OpenActivity {
        activity: parse_id(name),
        unit: parse_id(unit),
        kind: "现场检查".to_owned(),
        officers: vec![officer("张三", "ZF001"), officer("李四", "ZF002")],
        place: "南门市场".to_owned(),
        started_at: START.plus_ms(-2 * HOUR),
        matter: "占道经营".to_owned(),
        party: "无特定相对人".to_owned(),
        document: Some(Document {
            name: "现场检查笔录".to_owned(),
            start: Some(START.plus_ms(-2 * HOUR)),
            end: Some(START.plus_ms(-HOUR)),
        }),
        angles: vec!["left".to_owned(), "right".to_owned()],
    }
}

/// Commands about state secrets.
pub(crate) fn state_secret_commands() -> Vec<Command> {
    let step = |step| Command::StepRemoval(StepRemoval { removal: NO_REMOVAL, step });
    let copy =
        CopyLocation {
            place: "备份磁带 B12".to_owned(), keeper: "信息中心".to_owned(), seq: Some(RecordSeq(4))
        };
    vec![
        Command::SealDevice(SealDevice {
            device: parse_id("D1"),
            envelope: "MF-0031".to_owned(),
            found_by: parse_id("recorder"),
            reason: "疑似国家秘密，未上传".to_owned(),
            activity: Some(parse_id("A-none")),
        }),
        Command::ProposeRemoval(Box::new(ProposeRemoval {
            items: vec![item_id(8)],
            form: RemovalForm {
                organ: "市国家保密局".to_owned(),
                receiver: "李四".to_owned(),
                receiver_key: [7; 32],
                carrier: "JM-2026-014".to_owned(),
                basis: "保密审查意见".to_owned(),
            },
            executor: parse_id("archivist-2"),
            copies: vec![copy.clone()],
        })),
        step(RemovalStep::Approve),
        step(RemovalStep::Withdraw("已解密".to_owned())),
        step(RemovalStep::FileSignature(vec![9; 64].into())),
        step(RemovalStep::DestroyCopy(0, START, "消磁".to_owned())),
        step(RemovalStep::Close),
        Command::ExecuteRemoval(Box::new(ExecuteRemoval {
            removal: NO_REMOVAL,
            supervisors: vec![parse_id("inspector"), parse_id("unit-head")],
            disks: vec![DiskOfNode { disk: DiskId::new([0xd1; 16]), node: NodeId(1) }],
            replicas: vec![NodeId(1)],
            copies: vec![copy],
        })),
        Command::BeginSession(BeginSession {
            session: session_id(9),
            under: SessionRight::Removal(NO_REMOVAL),
            registered: Default::default(),
        }),
    ]
}

/// Commands that only the cluster itself sends.
pub(crate) fn node_commands() -> Vec<Command> {
    let mut commit = progress_command(8, 2, 5, 1);
    commit.step.runs[0].absent.push(AbsentShard { chunk: ChunkIndex(5), slot: ShardIndex(1) });
    let reading = ClockReading { node: NodeId(1), boot_id: [1; 16], boottime_ms: 5, wall: START, tick: 4 };
    vec![
        Command::CommitProgress(commit),
        erased::ReportErased {
            disk: strongroom_types::DiskId::new([0xd1; 16]),
            items: vec![item_id(1)],
            is_last: true,
        }
        .into(),
        Command::Tick(Tick { readings: vec![reading], voters: 3 }),
        strongroom_custody::indexes::FillIndex {}.into(),
        Command::NoteRefusal(NoteRefusal {
            key: Some(key_hash_of("legal")),
            act: Act::NoSuchCall,
            call: "DeleteItem".to_owned(),
            source: "192.0.2.7".to_owned(),
            count: 3,
            refusal: Refusal::new(
                Reason::NoSuchAct,
                Rule::G1,
                Message::english_prose("nobody deletes an item"),
                Message::none(),
            ),
            item: Some(item_id(8)),
        }),
        Command::ExpireUploads(ExpireUploads { limit: 10 }),
        strongroom_custody::organisation::unsealed::AbandonOriginals { items: vec![item_id(99)], unit: parse_id("U1") }
            .into(),
        Command::NoteRoom(NoteRoom { free_bytes: 1 << 40 }),
        Command::CarryOutSeries(Box::new(CarryOutSeries {
            series: NO_BATCH,
            disks: Vec::new(),
            replicas: vec![NodeId(1)],
        })),
        Command::CreateCluster(Box::new(create_cluster_command())),
        Command::NoteErasure(Box::new(NoteErasure {
            disk: DiskId::new([0xd1; 16]),
            order: RecordSeq(99_999),
            shards: 3,
            payload_bytes: 3 << 20,
            signature: vec![5; 64].into(),
            vkey: "n1+key".to_owned(),
        })),
        Command::AttestKeys(Box::new(AttestKeys {
            batch: NO_BATCH,
            purged_to: 70_000,
            signature: vec![6; 64].into(),
            vkey: "n1+key".to_owned(),
        })),
        Command::SweepDisposed(SweepDisposed { limit: 500 }),
        Command::StepKeys(Box::new(StepKeys {
            step: SignedRotationStep {
                rotation: RecordSeq(999),
                keys: NewKeys { kek: [1; 8], log: [2; 32] },
                work: RotationWork::Rewrap(Rewrap {
                    after: None,
                    through: Some(item_id(2)),
                    masked: vec![(item_id(1), vec![3].into())],
                    damaged_count: 1,
                }),
            },
            signatures: vec![vec![4].into()],
            now: CurrentKeyFacts::default(),
        })),
        Command::NoteAuthorities(NoteAuthorities { trusted: vec![KeyHash::new([0xca; 32])], issuer: None }),
        Command::NoteCertificate(NoteCertificate {
            node: NodeId(4),
            key: KeyHash::new([0xce; 32]),
            until: UnixMillis(1_800_000_000_000),
        }),
        Command::RestoreCluster(Box::new(RestoreCluster {
            order: restore_order(),
            now: ClusterFactsAtRestore { impossible: None, voters: vec![NodeId(1), NodeId(2)] },
        })),
        Command::ReturnNode(ReturnNode { node: NodeId(2) }),
        Command::NoteWitness(NoteWitness { key: "w1+key".to_owned(), standing: WitnessStatus::Forked, seen: 9 }),
        Command::StampCheckpoint(StampCheckpoint {
            checkpoint: vec![1].into(),
            reply: vec![2].into(),
            size: 9,
            time: UnixMillis(1_800_000_000_000),
        }),
        Command::NoteSm3(NoteSm3 { item: item_id(1), digest: [3; 32] }),
        Command::NoteLoss(NoteLoss {
            lost: vec![(item_id(1), [0, 2].map(ChunkIndex).into_iter().collect())],
            readable: vec![],
        }),
        crate::archives::note_archive_command(RecordSeq(3), crate::archives::pack_event(1, &[(1, 0, 1)])),
        Command::RecoverChunks(RecoverChunks {
            archive: None,
            item: item_id(1),
            upload: item_id(2),
            step: CommittedChunks { runs: vec![] },
            bytes: 9,
        }),
        Command::ReencodeChunks(strongroom_custody::relocation::ReencodeChunks {
            item: item_id(1),
            from: strongroom_types::VolumeId(2),
            step: CommittedChunks { runs: vec![] },
            bytes: 9,
        }),
        Command::NoteErasedAgain(NoteErasedAgain { disk: orphan_slot().disk, order: RecordSeq(7), shards: 2 }),
        Command::NoteOrphans(NoteOrphans {
            disk: orphan_slot().disk,
            slots: vec![orphan_slot()],
            items: vec![item_id(9)],
            is_last: true,
        }),
        Command::ReleaseSlots(ReleaseSlots {
            list: EraseList::new([EraseTarget::Slot(
                DiskId::new([0xd3; 16]),
                VolumeId(7),
                ShardIndex(2),
                PlacementEpoch(1),
            )])
            .ok(),
        }),
        Command::CommitDraw(Box::new(CommitDraw {
            draw: NO_DRAW,
            commitment: DrawCommitment::new([0xc0; 32]),
            signature: vec![5; 64].into(),
            vkey: "n1+key".to_owned(),
        })),
        Command::RevealDraw(RevealDraw { draw: NO_DRAW, share: DrawShare::new([0x5a; 32]) }),
    ]
}

/// The number that a command is stored under.
pub(crate) fn stored_command_number(command: &Command) -> u16 {
    let bytes = strongroom_types::rows::encode(command);
    let mut decoder = minicbor::Decoder::new(&bytes);
    decoder.array().and_then(|_| decoder.u16()).expect("a command begins with its number")
}

/// The commands of callers: those written out here, and one made from each other declared call.
pub(crate) fn client_commands() -> Vec<Command> {
    macro_rules! declared {
        ($($_act:tt $name:ident $_package:tt $_request:tt {$($field:ident $_wire:tt)*};)*) => {
            [$(Command::from(strongroom_custody::command::$name { $($field: Sample::sample()),* })),*]
        };
    }
    let written: Vec<_> =
        [handwritten_commands(), state_secret_commands()].concat().iter().map(stored_command_number).collect();
    let others = strongroom_declarations::calls!(declared)
        .into_iter()
        .filter(|it| !written.contains(&stored_command_number(it)));
    handwritten_commands().into_iter().chain(others).collect()
}

fn orphan_slot() -> OrphanSlot {
    let (volume, slot, epoch) = (VolumeId(1), ShardIndex(2), PlacementEpoch(3));
    OrphanSlot { volume, slot, epoch, node: NodeId(4), disk: DiskId::new([5; 16]) }
}

#[test]
fn there_is_a_sample_of_every_command() {
    let mut numbers: Vec<_> = client_commands()
        .iter()
        .chain(&state_secret_commands())
        .chain(&node_commands())
        .map(stored_command_number)
        .collect();
    numbers.sort_unstable();
    numbers.dedup();
    let mut declared = Command::NUMBERS.to_vec();
    declared.sort_unstable();
    assert_eq!(numbers, declared);
    assert!(!declared.contains(&19), "a number is never reused");
}
