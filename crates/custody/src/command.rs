//! What can be asked of custody, and what it answers. Both are stored in log entries: numbers are never reused.

use std::collections::BTreeMap;

use strongroom_profile::act::Act;
use strongroom_types::{CorrectionId, ItemId, RecordSeq, SessionId, ToMessage, UnixMillis, UploadEpoch, limits};

use crate::{
    archive::{self, ApproveArchive, ProposeArchive, VerifyArchive, WithdrawArchive, notes::NoteArchive},
    base::{
        record::{Fact, Value},
        step::Stop,
    },
    disposal::erasure::NoteErasedAgain,
    disposal::{
        self, ApproveDisposal, BatchRow, ExecuteDisposal, ProposeDisposal, SignDisposal, WithdrawDisposal,
        erasure::{self, AttestKeys, CloseLost, NoteErasure, ReleaseSlots, SweepDisposed},
        removal::{self, ExecuteRemoval, ProposeRemoval, RemovalRow, StepRemoval},
        series::{self, CarryOutSeries, ProposeSeries},
    },
    field::{
        activity::{
            self,
            row::{AddPhase, AttachItem, CorrectActivity, OpenActivity, SetMoment},
        },
        clearance::{self, ClearPerson},
        delay::{self, AnswerDelay},
        device::{
            self,
            docking::{self, ClearDevice, FinishDocking},
            numbers::{self, NumberDevice},
            row::{
                AnswerOffer, ConfirmFault, CorrectEntry, DockDevice, OfferDevice, ReportFault, ReportLoss,
                RestoreDevice, SealDevice, SendToRepair,
            },
        },
        exemption::{self, RecordExemption},
        interruption::{self, RecordInterruption},
        keeper::{self, NameKeeper},
        long_term::{self, TriggerActivity},
        notice::{self, AcknowledgeNotice},
        statement::{self, FileStatement},
        station::{self, ReportStation},
    },
    ingest::{
        label::{self, LabelActivity, LabelItem},
        quarantine::{self, ReleaseQuarantine},
        statement::{self as item_statement, CorrectItem},
        upload::{self, CommitProgress, ExpireUploads, OpenUpload, ResumeUpload, Seal, SealOriginal},
    },
    inspection::{
        self, AnswerRectification, RecordResult,
        consequence::{self, EnterConsequence},
        draw::{self, CommitDraw, RecordDraw, Recording, RevealDraw, TargetInspection, row::DrawRow},
    },
    item::{
        query,
        quota::{self, NoteRoom, SetQuota},
        sm3::{self, NoteSm3},
    },
    keeping::{
        self, ClassifyItem, ExtendItem, RestrictItem, TriggerItem,
        case::{
            self, ArchiveCase, BindCase, CloseCase, OpenCase, ReopenCase,
            number::{self, RenumberCase},
        },
        correction::{self, ApproveCorrection, ProposeCorrection, WithdrawCorrection},
        hold::{self, HoldRow, PlaceHold, ReleaseHold},
        transfer::{self, AnswerCase, OfferCase},
    },
    loss::{self, NoteLoss, RecoverChunks, WriteOff},
    organisation::{
        admission::{self, ApproveNode, ProposeNode, WithdrawNode},
        certificates::{self, NoteAuthorities, NoteCertificate},
        disown::{self, DisownDecision},
        enrolment::{self, ConfirmPasskey, InvitePasskey, OfferPasskey, RegisterPasskey, RevokePasskey},
        genesis::{self, CreateCluster},
        help::{self, AskHelp, CloseHelp},
        leave::{self, LeavePrincipal, StayPrincipal},
        machines::{self, ChangeMachine},
        orphans::{self, AdoptOrphans, DisposeOrphans, NoteOrphans},
        plans::{self, ApplyPlan},
        proposal::{self, ApproveProfile, ProposeProfile, WithdrawProfile},
        register::{self, AddDevice, AddUnit, NoteRefusal, RegisterPrincipal, RevokePrincipal, RotatePrincipal},
        restore::{self, RestoreCluster, ReturnNode},
        rotation::{self, ApproveKeys, ProposeKeys, StepKeys, WithdrawKeys},
        scrub::{self, SteerScrub},
        unit_change::{self, ApproveUnitChange, ProposeUnitChange, WithdrawUnitChange},
        voters::{self, ApproveVoter, ProposeVoter, WithdrawVoter},
    },
    organisation::{
        after_restore::{self, ResumeDisposal},
        disk_transfer::{self, TransferDisk},
    },
    registers::{
        backups::{self, BeginBackup, FinishBackup, ForgetFolder},
        console::{self, SetConsoles},
        decision::{About, Decision},
        login::{self, CloseLogin, OpenLogin},
        time_stamps::{self, SetTimeAuthority, StampCheckpoint},
        witnesses::{self, NoteWitness, SetWitness},
    },
    request::{
        self, ApproveRequest, RejectRequest, RequestRow, RevokeRequest, SubmitRequest, WithdrawRequest,
        approval::{self, AttestPaper, ConfirmOral, EnterOral, FilePaper},
        mandate::{self, ConfirmMandate, GiveMandate, RevokeMandate},
        package::{self, OpenPackage, ReceivePackage, RecordPackage},
        session::{self, BeginSession, EndSession},
        viewlist::{self, CloseList, GiveList},
    },
    tick::{self, AdvanceClock, Tick},
};

/// One line a command: its number in log entries, what it says, the act that its record names, what it is about, the
/// rule that decides it, and what is answered.
///
/// What a command is about stands in its record even if it is refused at once. `[item, Case case]` reads an item and a
/// fact from fields of the command, `[items ..MAX]` the first items of a list. What takes more is an expression.
macro_rules! commands {
    ($($number:tt $name:ident($says:ty) $act:tt $about:tt, $($rule:ident)::+ => $answer:ident;)*) => {
        /// A command. The node that proposed it has already drawn its ids and random values.
        #[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
        pub enum Command {$(
            #[doc = concat!("What [`", stringify!($name), "`](struct@", stringify!($name), ") says.")]
            #[n($number)]
            $name(#[n(0)] $says),
        )*}

        $(impl From<$says> for Command {
            fn from(says: $says) -> Self {
                Self::$name(says)
            }
        })*

        impl Command {
            /// What it asks for, as its record names it.
            #[must_use]
            pub fn act(&self) -> Act {
                match self {$(Self::$name(_says) => commands!(@act _says $act),)*}
            }

            /// What it is about, before anything is looked up.
            pub(crate) fn about(&self) -> About {
                match self {$(Self::$name(_says) => commands!(@about _says $about),)*}
            }

            /// Decides it by its rule.
            pub(crate) fn decide(&self, decision: &mut Decision<'_>) -> Result<Answer, Stop> {
                match self {$(Self::$name(says) => $($rule)::+(decision, says).map(Answer::$answer),)*}
            }
        }
    };
    (@act $says:ident $act:ident) => {
        Act::$act
    };
    (@about $says:ident [$($fact:ident $($field:ident).+),*]) => {
        (Vec::new(), BTreeMap::from([$((Fact::$fact, Value::from(&$says.$($field).+)),)*]))
    };
    (@about $says:ident [$($item:ident).+ $(, $fact:ident $($field:ident).+)*]) => {
        commands!(@about $says { says => [says.$($item).+]; $($fact = &says.$($field).+),* })
    };
    (@about $says:ident [$($items:ident).+ ..$max:ident $(, $fact:ident $($field:ident).+)*]) => {
        commands!(@about $says {
            says => says.$($items).+.iter().take(limits::$max).copied(); $($fact = &says.$($field).+),*
        })
    };
    (@about $says:ident { $named:ident => $items:expr; $($fact:ident = $value:expr),* }) => {{
        let $named = $says;
        ($items.into_iter().collect(), BTreeMap::from([$((Fact::$fact, Value::from($value)),)*]))
    }};
    (@$part:ident $says:ident { $named:ident => $value:expr }) => {{
        let $named = $says;
        $value
    }};
}

// Numbers are never reused. 19 was a shard's fault in free words; the topology keeps faults.
commands! {
    0 OpenUpload(OpenUpload) UploadOpen
        [item, Device description.device, Unit description.unit], upload::open => UploadOpened;
    1 ResumeUpload(ResumeUpload) UploadResume [item], upload::resume => UploadResumed;
    2 CommitProgress(CommitProgress) UploadProgress [item], upload::commit_progress => ProgressCommitted;
    3 Seal(Seal) ItemSeal [item], upload::seal => sealed;
    4 SealOriginal(SealOriginal) ItemSeal
        [open.item, Device open.description.device, Unit open.description.unit], upload::seal_original => sealed;
    5 LabelItem(LabelItem) ItemLabel [item], label::label => Recorded;
    6 SubmitRequest(SubmitRequest) RequestSubmit
        {submit => submit.items.iter().take(limits::REQUEST_ITEMS_MAX).copied(); RequestAct = submit.act.name()},
        request::submit => request;
    7 ApproveRequest(ApproveRequest) RequestApprove [Request request], request::approve => request;
    8 RejectRequest(RejectRequest) RequestReject [Request request], request::reject => request;
    9 BeginSession(BeginSession) {begin => session::act_of(&begin.under)}
        {begin => session::about(&begin.under)}, session::begin => session;
    10 EndSession(EndSession) SessionEnd
        {end => []; Session = end.session.as_bytes().as_slice()}, session::end => Recorded;
    340 OpenPackage(OpenPackage) PackageOpen
        {open => []; Session = open.session.as_bytes().as_slice()}, package::open => Recorded;
    341 RecordPackage(RecordPackage) PackageRecord
        {record => []; Digest = record.bag.digest.as_bytes().as_slice()}, package::record => Recorded;
    342 ReceivePackage(ReceivePackage) PackageReceive
        {receive => []; Digest = receive.digest.as_bytes().as_slice()}, package::receive => Recorded;
    11 RegisterPrincipal(RegisterPrincipal) PrincipalRegister
        [Principal principal], register::register_principal => Recorded;
    12 RotatePrincipal(RotatePrincipal) PrincipalRotate [Principal principal], register::rotate_principal => Recorded;
    13 RevokePrincipal(RevokePrincipal) PrincipalRevoke [Principal principal], register::revoke_principal => Recorded;
    14 AddUnit(AddUnit) UnitAdd [Unit unit], register::add_unit => Recorded;
    15 AddDevice(AddDevice) DeviceAdd [Device device, Unit unit], register::add_device => Recorded;
    16 Tick(Tick) ClockTick [], tick::tick => Ticked;
    17 NoteRefusal(NoteRefusal) {note => note.act} {note => note.item;}, register::note_refusal => Recorded;
    18 ExpireUploads(ExpireUploads) UploadExpire [], upload::expire => Expired;
    20 CreateCluster(Box<CreateCluster>) ClusterCreate [], genesis::create => Recorded;
    21 ExtendItem(ExtendItem) ItemExtend [item], keeping::extend => Recorded;
    22 TriggerItem(TriggerItem) ItemTrigger [item], keeping::trigger => Recorded;
    23 RestrictItem(RestrictItem) {restrict => keeping::restrict_act(restrict)} [item], keeping::restrict => Recorded;
    24 ClassifyItem(ClassifyItem) ItemClassify [item], keeping::classify => Recorded;
    25 ReleaseQuarantine(ReleaseQuarantine) QuarantineRelease [item], quarantine::release_quarantine => Recorded;
    26 OpenCase(OpenCase) CaseOpen [Case case], case::open => Recorded;
    27 BindCase(BindCase) CaseBind [items ..BATCH_ITEMS_MAX, Case case], case::bind => Recorded;
    28 CloseCase(CloseCase) CaseClose [Case case], case::close => Recorded;
    29 ArchiveCase(ArchiveCase) CaseArchive [Case case], case::archive => Recorded;
    30 ReopenCase(ReopenCase) CaseReopen [Case case], case::reopen => Recorded;
    31 PlaceHold(Box<PlaceHold>) HoldPlace [scope.items ..BATCH_ITEMS_MAX, Hold hold], hold::place => hold;
    32 ReleaseHold(ReleaseHold) HoldRelease [Hold hold], hold::release => hold;
    33 ProposeCorrection(ProposeCorrection) CorrectionPropose
        {propose => propose.mistake.item(); Mistake = propose.mistake.name()}, correction::propose => correction;
    34 ApproveCorrection(ApproveCorrection) CorrectionApprove
        {approve => []; Correction = approve.correction.0}, correction::approve => correction;
    35 WithdrawCorrection(WithdrawCorrection) CorrectionWithdraw
        {withdraw => []; Correction = withdraw.correction.0}, correction::withdraw => correction;
    // The name stands in the text, which may not be readable.
    41 ProposeProfile(ProposeProfile) ProfilePropose
        {propose => []; ProfileText = first(&propose.toml, limits::NAME_BYTES_MAX)}, proposal::propose => Recorded;
    42 ApproveProfile(ApproveProfile) ProfileApprove [Profile profile], proposal::approve => Recorded;
    43 WithdrawProfile(WithdrawProfile) ProfileWithdraw [Profile profile], proposal::withdraw => Recorded;
    46 OfferDevice(OfferDevice) {offer => offer.way.act()} [Device device], device::offer => Recorded;
    47 AnswerOffer(AnswerOffer) DeviceAccept [Device device], device::answer => Recorded;
    48 ReportLoss(ReportLoss) DeviceReportLoss [Device device], device::report_loss => Recorded;
    49 ReportFault(ReportFault) DeviceReportFault [Device device], device::report_fault => Recorded;
    50 ConfirmFault(ConfirmFault) DeviceConfirmFault [Device device], device::confirm_fault => Recorded;
    51 SendToRepair(SendToRepair) DeviceRepair [Device device], device::repair => Recorded;
    52 RestoreDevice(RestoreDevice) DeviceRestore [Device device], device::restore => Recorded;
    53 DockDevice(DockDevice) DeviceDock [Device device], docking::dock => Recorded;
    54 CorrectEntry(CorrectEntry) DeviceCorrect [Device device], device::correct => Recorded;
    55 ClearPerson(ClearPerson) DeviceClearance [Principal person], clearance::clear => Recorded;
    56 NameKeeper(NameKeeper) KeeperName [Unit unit, Principal principal], keeper::name => Recorded;
    57 OpenActivity(Box<OpenActivity>) ActivityOpen [Activity activity, Unit unit], activity::open => Recorded;
    58 AddPhase(AddPhase) ActivityPhase [Activity activity], activity::add_phase => Recorded;
    59 SetMoment(SetMoment) ActivityMoment [Activity activity], activity::set_moment => Recorded;
    60 CorrectActivity(CorrectActivity) ActivityCorrect [Activity activity], activity::correct => Recorded;
    61 AttachItem(AttachItem) ActivityAttach [item, Activity activity], activity::attach => Recorded;
    62 RecordInterruption(Box<RecordInterruption>) ActivityInterruption
        {record => record.items(); Activity = &record.activity}, interruption::record => Recorded;
    63 RecordExemption(Box<RecordExemption>) ActivityExempt
        {record => record.work_record; Activity = &record.activity}, exemption::record => Recorded;
    64 FileStatement(FileStatement) ActivityFile [item, Activity activity], statement::file => Recorded;
    65 AcknowledgeNotice(AcknowledgeNotice) NoticeAcknowledge [Unit unit], notice::acknowledge => Recorded;
    71 ProposeDisposal(ProposeDisposal) DisposalPropose
        {propose => propose.items.iter().take(limits::DISPOSAL_ITEMS_MAX).map(|proposed| proposed.item);},
        disposal::propose => disposal;
    72 ApproveDisposal(ApproveDisposal) DisposalApprove [Batch batch], disposal::approve => disposal;
    73 WithdrawDisposal(WithdrawDisposal) DisposalWithdraw [Batch batch], disposal::withdraw => disposal;
    74 ExecuteDisposal(Box<ExecuteDisposal>) DisposalExecute [Batch batch], disposal::execute => disposal;
    75 SignDisposal(SignDisposal) DisposalSign [Batch batch], disposal::sign => disposal;
    76 NoteErasure(Box<NoteErasure>) DisposalErase
        {note => []; Disk = note.disk.as_bytes().as_slice(), Order = &note.order}, erasure::note => Followed;
    77 AttestKeys(Box<AttestKeys>) DisposalAttest [Batch batch], erasure::attest => Recorded;
    78 CloseLost(CloseLost) DisposalCloseLost
        {lost => []; Finding = lost.keeper.to_message().frozen()}, erasure::close_lost => Recorded;
    79 SweepDisposed(SweepDisposed) DisposalSweep [], erasure::sweep => Swept;
    86 AdvanceClock(AdvanceClock) ClockAdvance
        {advance => []; AdvancedMs = advance.by_ms.unsigned_abs()}, tick::advance_clock => Recorded;
    110 ProposeUnitChange(Box<ProposeUnitChange>) UnitPropose
        {propose => (Vec::new(), unit_change::attempted(&propose.change))}, unit_change::propose => Recorded;
    111 ApproveUnitChange(ApproveUnitChange) UnitApprove [Proposal proposal], unit_change::approve => Recorded;
    112 WithdrawUnitChange(WithdrawUnitChange) UnitWithdraw [Proposal proposal], unit_change::withdraw => Recorded;
    113 OfferCase(OfferCase) CaseOffer [Case case, ToUnit to], transfer::offer => Recorded;
    114 AnswerCase(AnswerCase) CaseAccept [Case case], transfer::answer => Recorded;
    115 LeavePrincipal(LeavePrincipal) PrincipalLeave [Principal person, Receiver to], leave::leave => Recorded;
    116 StayPrincipal(StayPrincipal) PrincipalLeave [Principal person], leave::stay => Recorded;
    120 GiveMandate(GiveMandate) {give => mandate::give_act(give.kind)} [Principal holder], mandate::give => Recorded;
    121 ConfirmMandate(ConfirmMandate) MandateConfirm [Principal holder], mandate::confirm => Recorded;
    122 RevokeMandate(RevokeMandate) MandateRevoke [Principal holder], mandate::revoke => Recorded;
    123 WithdrawRequest(WithdrawRequest) RequestWithdraw [Request request], request::withdraw => request;
    124 RevokeRequest(RevokeRequest) RequestRevoke [Request request], request::revoke => request;
    125 FilePaper(FilePaper) PaperFile [form, Request request], approval::file => request;
    126 AttestPaper(AttestPaper) PaperAttest [Request request], approval::attest => request;
    127 EnterOral(EnterOral) OralEnter [Request request], approval::enter_oral => request;
    128 ConfirmOral(ConfirmOral) OralConfirm [Request request], approval::confirm_oral => request;
    129 GiveList(GiveList) ListGive [items ..REQUEST_ITEMS_MAX, Principal viewer], viewlist::give => Recorded;
    130 CloseList(CloseList) ListClose [Principal viewer], viewlist::close => Recorded;
    131 RecordDraw(Box<RecordDraw>) DrawRecord
        {record => []; Query = first(&query::told(&record.query), limits::TEXT_BYTES_MAX)}, draw::record => recording;
    132 CommitDraw(Box<CommitDraw>) DrawCommit [Draw draw], draw::commit => draw;
    133 RevealDraw(RevealDraw) DrawReveal [Draw draw], draw::reveal => draw;
    134 TargetInspection(TargetInspection) InspectionTarget
        {target => target.items.iter().take(limits::TARGET_ITEMS_MAX).copied(); Way = "targeted"},
        draw::target => Recorded;
    140 SealDevice(SealDevice) SecretSealDevice [Device device], device::seal => Recorded;
    141 ProposeRemoval(Box<ProposeRemoval>) SecretPropose [items ..REMOVAL_ITEMS_MAX], removal::propose => removal;
    142 StepRemoval(StepRemoval) {step => removal::step_act(&step.step)} [Removal removal], removal::step => removal;
    143 ExecuteRemoval(Box<ExecuteRemoval>) SecretExecute [Removal removal], removal::execute => removal;
    145 RecordResult(Box<RecordResult>) InspectionResult
        {record => (vec![record.item], inspection::facts(record.of))}, inspection::record => Recorded;
    146 AnswerRectification(AnswerRectification) InspectionRectify
        {answer => (vec![answer.item], inspection::facts(answer.of))}, inspection::answer => Recorded;
    150 ProposeVoter(Box<ProposeVoter>) VoterPropose
        {propose => []; Node = propose.named()}, voters::propose => Recorded;
    151 ApproveVoter(Box<ApproveVoter>) VoterApprove [Proposal change], voters::approve => Recorded;
    152 WithdrawVoter(WithdrawVoter) VoterWithdraw [Proposal change], voters::withdraw => Recorded;
    230 ProposeKeys(ProposeKeys) KeysPropose {propose => []; Key = propose.keys.kek.as_slice()}, rotation::propose => Recorded;
    231 ApproveKeys(ApproveKeys) KeysApprove [Proposal rotation], rotation::approve => Recorded;
    232 WithdrawKeys(WithdrawKeys) KeysWithdraw [Proposal rotation], rotation::withdraw => Recorded;
    233 StepKeys(Box<StepKeys>) {told => told.step.work.act()} [Proposal step.rotation], rotation::step => Recorded;
    200 ProposeNode(Box<ProposeNode>) NodePropose [], admission::propose => Recorded;
    201 ApproveNode(Box<ApproveNode>) NodeApprove [Proposal admission], admission::approve => Recorded;
    202 WithdrawNode(WithdrawNode) NodeWithdraw [Proposal admission], admission::withdraw => Recorded;
    170 TriggerActivity(TriggerActivity) ActivityTrigger [Activity activity], long_term::trigger => Recorded;
    171 AnswerDelay(AnswerDelay) ActivityDelay [Activity activity], delay::answer => Recorded;
    172 LabelActivity(LabelActivity) ItemLabel [Activity activity], label::label_activity => Recorded;
    180 RenumberCase(RenumberCase) CaseRenumber [Case case, After number], number::correct => Recorded;
    181 EnterConsequence(Box<EnterConsequence>) ConsequenceEnter
        {enter => enter.item(); Principal = enter.person.as_str()}, consequence::enter => Recorded;
    190 SteerScrub(SteerScrub) ScrubSteer [], scrub::steer => Recorded;
    240 BeginBackup(BeginBackup) BackupBegin [], backups::begin => Recorded;
    241 FinishBackup(FinishBackup) BackupFinish [], backups::finish => Recorded;
    242 ForgetFolder(ForgetFolder) BackupForget [], backups::forget => Recorded;
    400 SetWitness(Box<SetWitness>) WitnessSet
        {set => []; WitnessKey = first(&set.key, limits::NAME_BYTES_MAX)}, witnesses::set => Recorded;
    401 NoteWitness(NoteWitness) WitnessNote [], witnesses::note => Recorded;
    402 SetTimeAuthority(Box<SetTimeAuthority>) StampAuthority
        {set => []; ReasonGiven = first(&set.reason, limits::NAME_BYTES_MAX)}, time_stamps::set => Recorded;
    403 StampCheckpoint(StampCheckpoint) StampCheckpoint [], time_stamps::stamp => Recorded;
    404 NoteSm3(NoteSm3) ItemSm3 [item], sm3::note => Recorded;
    243 NoteOrphans(NoteOrphans) OrphanNote [], orphans::note => Recorded;
    244 AdoptOrphans(Box<AdoptOrphans>) OrphanAdopt [], orphans::adopt => Recorded;
    245 DisposeOrphans(DisposeOrphans) OrphanDispose [items ..ERASE_TARGETS_MAX], orphans::dispose => Recorded;
    420 CorrectItem(CorrectItem) ItemCorrect [item], item_statement::correct => Recorded;
    430 NumberDevice(NumberDevice) DeviceNumber [Device device], numbers::set => Recorded;
    431 ClearDevice(ClearDevice) DeviceClear [items ..BATCH_ITEMS_MAX, Device device], docking::clear => Recorded;
    432 FinishDocking(FinishDocking) DeviceFinishDocking [Device device], docking::finish => Recorded;
    433 ReportStation(Box<ReportStation>) StationReport [Unit unit], station::report => Changed;
    440 ProposeArchive(Box<ProposeArchive>) ArchivePropose
        {propose => []; Archive = first(&propose.name, limits::NAME_BYTES_MAX)}, archive::propose => Recorded;
    441 ApproveArchive(ApproveArchive) ArchiveApprove [Proposal proposal], archive::approve => Recorded;
    442 WithdrawArchive(WithdrawArchive) ArchiveWithdraw [Proposal proposal], archive::withdraw => Recorded;
    443 VerifyArchive(VerifyArchive) ArchiveVerify [], archive::verify => Recorded;
    444 NoteArchive(Box<NoteArchive>) {told => told.note.act()} [], archive::notes::note => Changed;
    450 ProposeSeries(ProposeSeries) DisposalPropose
        {propose => propose.batch.items.iter().take(limits::DISPOSAL_ITEMS_MAX).map(|proposed| proposed.item);},
        series::propose => disposal;
    451 CarryOutSeries(Box<CarryOutSeries>) DisposalCarryOut [Batch series], series::carry_out => Changed;
    452 SetQuota(SetQuota) QuotaSet [], quota::set => Recorded;
    453 NoteRoom(NoteRoom) RoomNote [], quota::note_room => Changed;
    410 NoteLoss(NoteLoss) ItemLose [], loss::note => Changed;
    411 RecoverChunks(RecoverChunks) ItemRecover [item], loss::recover => Changed;
    413 WriteOff(WriteOff) LossWriteOff [items ..PAGE_ROWS_MAX], loss::write_off => Recorded;
    415 ResumeDisposal(ResumeDisposal) DisposalResume [Entry restore], after_restore::resume => Recorded;
    416 NoteErasedAgain(NoteErasedAgain) DisposalEraseAgain [Order order], erasure::note_again => Recorded;
    417 TransferDisk(Box<TransferDisk>) DiskTransfer {transfer => []; Disk = transfer.disk.as_bytes().as_slice()},
        disk_transfer::transfer => Recorded;
    195 ReleaseSlots(ReleaseSlots) SlotRelease [], erasure::release => Recorded;
    207 NoteCertificate(NoteCertificate) CertificateRenew
        {note => []; Node = note.node.to_string()}, certificates::note => Recorded;
    234 NoteAuthorities(NoteAuthorities) AuthorityChange [], certificates::note_authorities => Recorded;
    196 ChangeMachine(Box<ChangeMachine>) {change => change.change.act()}
        {change => []; Node = change.node.to_string()}, machines::change => Recorded;
    215 RestoreCluster(Box<RestoreCluster>) ClusterRestore
        {restore => []; Node = restore.order.plan.node.to_string()}, restore::restore => Recorded;
    216 ReturnNode(ReturnNode) NodeReturn {returns => []; Node = returns.node.to_string()}, restore::return_node => Recorded;
    223 ApplyPlan(Box<ApplyPlan>) ClusterApply [], plans::apply => Recorded;
    331 AskHelp(AskHelp) HelpAsk [Principal to], help::ask => Recorded;
    332 CloseHelp(CloseHelp) HelpClose [Principal from], help::close => Recorded;
    300 SetConsoles(SetConsoles) ConsoleSet
        {set => []; RpId = first(&set.rp_id, limits::NAME_BYTES_MAX)}, console::set => Recorded;
    301 OpenLogin(OpenLogin) LoginOpen {open => []; Digest = open.token.as_bytes().as_slice()}, login::open => Recorded;
    302 CloseLogin(CloseLogin) LoginClose [], login::close => Recorded;
    303 InvitePasskey(InvitePasskey) PasskeyInvite [Principal person], enrolment::invite => Recorded;
    304 OfferPasskey(OfferPasskey) PasskeyOffer [Principal person], enrolment::offer => Recorded;
    305 RegisterPasskey(RegisterPasskey) PasskeyRegister [Principal person], enrolment::register => Recorded;
    306 RevokePasskey(RevokePasskey) PasskeyRevoke
        {revoke => []; Key = revoke.key.as_bytes().as_slice()}, enrolment::revoke => Recorded;
    307 DisownDecision(DisownDecision) AssentDisown [Corrects assent], disown::disown => Recorded;
    308 ConfirmPasskey(ConfirmPasskey) PasskeyConfirm [Principal person], enrolment::confirm => Recorded;
}

/// The beginning of a text: one that is too long is refused, and its record need not be as long.
fn first(text: &str, chars_max: usize) -> String {
    text.chars().take(chars_max).collect()
}

/// What a command is answered.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum Answer {
    /// The upload is open.
    #[n(0)]
    UploadOpened(#[n(0)] ItemId),
    /// The stream owns the upload.
    #[n(1)]
    UploadResumed(#[n(0)] UploadEpoch),
    /// Progress is committed.
    #[n(2)]
    ProgressCommitted(#[n(0)] u64),
    /// The item is sealed.
    #[n(3)]
    Sealed(#[n(0)] ItemId, #[n(1)] RecordSeq, #[n(2)] UnixMillis),
    /// Done; this is its record.
    #[n(4)]
    Recorded(#[n(0)] RecordSeq),
    /// The request as it now stands.
    #[n(5)]
    Request(#[n(0)] Box<RequestRow>),
    /// The session has begun.
    #[n(6)]
    SessionBegun(#[n(0)] SessionId, #[n(1)] RecordSeq),
    /// The clock was ticked.
    #[n(7)]
    Ticked(#[n(0)] UnixMillis),
    /// So many uploads were expired.
    #[n(8)]
    Expired(#[n(0)] u32),
    /// The hold as it now stands, and the record of this step.
    #[n(9)]
    Hold(#[n(0)] Box<HoldRow>, #[n(1)] RecordSeq),
    /// The correction, and the record of this step.
    #[n(10)]
    Correction(#[n(0)] CorrectionId, #[n(1)] RecordSeq),
    /// The batch as it now stands.
    #[n(21)]
    Disposal(#[n(0)] Box<BatchRow>),
    /// The disk has followed its orders up to this one.
    #[n(22)]
    Followed(#[n(0)] RecordSeq),
    /// So many rows were swept.
    #[n(23)]
    Swept(#[n(0)] u32),
    /// The draw as it now stands.
    #[n(60)]
    Draw(#[n(0)] Box<DrawRow>),
    /// A step of counting a draw's items is done. The same command again, with this number, goes on.
    #[n(61)]
    Counting(#[n(0)] u64),
    /// The removal as it now stands.
    #[n(70)]
    Removal(#[n(0)] Box<RemovalRow>),
    /// So many items or chunks have changed.
    #[n(71)]
    Changed(#[n(0)] u32),
}

/// An answer of what a rule gives.
impl Answer {
    pub(crate) fn request(row: RequestRow) -> Self {
        Self::Request(Box::new(row))
    }

    pub(crate) fn disposal(row: BatchRow) -> Self {
        Self::Disposal(Box::new(row))
    }

    pub(crate) fn removal(row: RemovalRow) -> Self {
        Self::Removal(Box::new(row))
    }

    pub(crate) fn draw(row: DrawRow) -> Self {
        Self::Draw(Box::new(row))
    }

    pub(crate) fn recording(recording: Recording) -> Self {
        match recording {
            Recording::Counting(number) => Self::Counting(number),
            Recording::Recorded(row) => Self::Draw(row),
        }
    }

    pub(crate) fn hold((row, seq): (HoldRow, RecordSeq)) -> Self {
        Self::Hold(Box::new(row), seq)
    }

    pub(crate) const fn correction((id, seq): (CorrectionId, RecordSeq)) -> Self {
        Self::Correction(id, seq)
    }

    pub(crate) const fn session((id, seq): (SessionId, RecordSeq)) -> Self {
        Self::SessionBegun(id, seq)
    }

    pub(crate) const fn sealed((item, seq, at): (ItemId, RecordSeq, UnixMillis)) -> Self {
        Self::Sealed(item, seq, at)
    }
}
