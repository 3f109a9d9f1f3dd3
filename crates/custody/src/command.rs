//! What can be asked of custody, and what it answers. Both are stored in log entries: numbers are never reused.

use std::collections::BTreeMap;

use strongroom_profile::act::Act;
use strongroom_types::{
    CorrectionId, ItemId, RecordSeq, Refusal, SessionId, ToMessage, UnixMillis, UploadEpoch, limits,
    media_facts::Finding,
};

use crate::{
    archive::{
        self, ApproveArchive, ProposeArchive, VerifyArchive, WithdrawArchive, drills::RecordDrill,
        forks::DiscardHistory, notes::NoteArchive,
    },
    base::{
        record::{Fact, Value},
        rules::Rules,
        step::Stop,
    },
    disposal::erasure::NoteErasedAgain,
    disposal::{
        self, ApproveDisposal, BatchRow, ExecuteDisposal, ProposeDisposal, SignDisposal, WithdrawDisposal,
        erasure::{self, AttestKeys, CloseLost, NoteErasure, ReleaseSlots, SweepDisposed},
        removal::{self, ExecuteRemoval, ProposeRemoval, RemovalRow, StepRemoval},
        replacement::{self, ReplacePerson},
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
    holders::{
        self,
        decisions::{CloseHolder, OrderCopies},
        report::{self as holder, ReportCopies},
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
        withdrawal::{self, WithdrawItem},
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
        maintenance::{self, AnnounceMaintenance},
        orphans::{self, AdoptOrphans, DisposeOrphans, NoteOrphans},
        plans::{self, ApplyPlan},
        proposal::{self, ApproveProfile, ProposeProfile, WithdrawProfile},
        register::{
            self, AddDevice, AddUnit, NoteRefusal, RegisterPeople, RegisterPrincipal, RevokePrincipal, RotatePrincipal,
        },
        restore::{self, RestoreCluster, ReturnNode},
        rotation::{self, ApproveKeys, ProposeKeys, StepKeys, WithdrawKeys},
        scrub::{self, SteerScrub},
        unit_change::{self, ApproveUnitChange, ProposeUnitChange, WithdrawUnitChange},
        voters::{self, ApproveVoter, ProposeVoter, WithdrawVoter},
    },
    organisation::{
        after_restore::{self, ResumeDisposal},
        disk_transfer::{self, TransferDisk},
        erased::{self, QuarantineErased},
    },
    registers::{
        backups::{self, BeginBackup, FinishBackup, ForgetFolder},
        console::{self, SetConsoles},
        decision::{About, Decision},
        login::{self, CloseLogin, OpenLogin},
        time_stamps::{self, SetTimeAuthority, StampCheckpoint},
        witnesses::{self, NoteWitness, SetWitness},
    },
    relocation::{self, ReencodeChunks},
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

/// One line a command: its number in log entries, what it says, the first rules version that knows it, the act that its
/// record names, what it is about, the rule that decides it, and what is answered.
///
/// The version is an expression where a later version gave the command a field that older replicas would misread.
///
/// What a command is about stands in its record even if it is refused at once. `[item, Case case]` reads an item and a
/// fact from fields of the command, `[items ..MAX]` the first items of a list. What takes more is an expression.
macro_rules! commands {
    ($($number:tt $name:ident($says:ty) since $since:tt $act:tt $about:tt, $($rule:ident)::+ => $answer:ident;)*) => {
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
            /// The first rules version that knows it. A replica with older rules cannot read it.
            #[must_use]
            pub fn first_rules(&self) -> Rules {
                match self {$(Self::$name(_says) => commands!(@since _says $since),)*}
            }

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
    (@since $says:ident $version:literal) => {
        Rules($version)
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
    0 OpenUpload(OpenUpload) since {open => rules_of_upload(open)} UploadOpen
        [item, Device description.device, Unit description.unit], upload::open => UploadOpened;
    1 ResumeUpload(ResumeUpload) since 1 UploadResume [item], upload::resume => UploadResumed;
    2 CommitProgress(CommitProgress) since 1 UploadProgress [item], upload::commit_progress => ProgressCommitted;
    3 Seal(Seal) since 1 ItemSeal [item], upload::seal => sealed;
    4 SealOriginal(SealOriginal) since {seal => rules_of_upload(&seal.open)} ItemSeal
        [open.item, Device open.description.device, Unit open.description.unit], upload::seal_original => sealed;
    5 LabelItem(LabelItem) since 1 ItemLabel [item], label::label => Recorded;
    6 SubmitRequest(SubmitRequest) since 1 RequestSubmit
        {submit => submit.items.iter().take(limits::REQUEST_ITEMS_MAX).copied(); RequestAct = submit.act.name()},
        request::submit => request;
    7 ApproveRequest(ApproveRequest) since 1 RequestApprove [Request request], request::approve => request;
    8 RejectRequest(RejectRequest) since 1 RequestReject [Request request], request::reject => request;
    9 BeginSession(BeginSession) since 1 {begin => session::act_of(&begin.under)}
        {begin => session::about(&begin.under)}, session::begin => session;
    10 EndSession(EndSession) since 1 SessionEnd
        {end => []; Session = end.session.as_bytes().as_slice()}, session::end => Recorded;
    340 OpenPackage(OpenPackage) since 1 PackageOpen
        {open => []; Session = open.session.as_bytes().as_slice()}, package::open => Recorded;
    341 RecordPackage(RecordPackage) since 1 PackageRecord
        {record => []; Digest = record.bag.digest.as_bytes().as_slice()}, package::record => Recorded;
    342 ReceivePackage(ReceivePackage) since 1 PackageReceive
        {receive => []; Digest = receive.digest.as_bytes().as_slice()}, package::receive => Recorded;
    11 RegisterPrincipal(RegisterPrincipal) since 1 PrincipalRegister
        [Principal principal], register::register_principal => Recorded;
    473 RegisterPeople(RegisterPeople) since 5 PrincipalRegister
        {list => []; Count = list.people.len() as u64}, register::register_people => Recorded;
    12 RotatePrincipal(RotatePrincipal) since 1 PrincipalRotate
        [Principal principal], register::rotate_principal => Recorded;
    13 RevokePrincipal(RevokePrincipal) since 1 PrincipalRevoke
        [Principal principal], register::revoke_principal => Recorded;
    14 AddUnit(AddUnit) since 1 UnitAdd [Unit unit], register::add_unit => Recorded;
    15 AddDevice(AddDevice) since {add => add.first_rules()} DeviceAdd
        [Device device, Unit unit], register::add_device => Recorded;
    16 Tick(Tick) since 1 ClockTick [], tick::tick => Ticked;
    17 NoteRefusal(NoteRefusal) since 1 {note => note.act} {note => note.item;}, register::note_refusal => Recorded;
    18 ExpireUploads(ExpireUploads) since 1 UploadExpire [], upload::expire => Expired;
    20 CreateCluster(Box<CreateCluster>) since 1 ClusterCreate [], genesis::create => Recorded;
    21 ExtendItem(ExtendItem) since 1 ItemExtend [item], keeping::extend => Recorded;
    22 TriggerItem(TriggerItem) since 1 ItemTrigger [item], keeping::trigger => Recorded;
    23 RestrictItem(RestrictItem) since 1 {restrict => keeping::restrict_act(restrict)}
        [item], keeping::restrict => Recorded;
    24 ClassifyItem(ClassifyItem) since 1 ItemClassify [item], keeping::classify => Recorded;
    25 ReleaseQuarantine(ReleaseQuarantine) since 1 QuarantineRelease
        [item], quarantine::release_quarantine => Recorded;
    26 OpenCase(OpenCase) since 1 CaseOpen [Case case], case::open => Recorded;
    27 BindCase(BindCase) since 1 CaseBind [items ..BATCH_ITEMS_MAX, Case case], case::bind => Recorded;
    28 CloseCase(CloseCase) since 1 CaseClose [Case case], case::close => Recorded;
    29 ArchiveCase(ArchiveCase) since 1 CaseArchive [Case case], case::archive => Recorded;
    30 ReopenCase(ReopenCase) since 1 CaseReopen [Case case], case::reopen => Recorded;
    31 PlaceHold(Box<PlaceHold>) since 1 HoldPlace [scope.items ..BATCH_ITEMS_MAX, Hold hold], hold::place => hold;
    32 ReleaseHold(ReleaseHold) since 1 HoldRelease [Hold hold], hold::release => hold;
    33 ProposeCorrection(ProposeCorrection) since 1 CorrectionPropose
        {propose => propose.mistake.item(); Mistake = propose.mistake.name()}, correction::propose => correction;
    34 ApproveCorrection(ApproveCorrection) since 1 CorrectionApprove
        {approve => []; Correction = approve.correction.0}, correction::approve => correction;
    35 WithdrawCorrection(WithdrawCorrection) since 1 CorrectionWithdraw
        {withdraw => []; Correction = withdraw.correction.0}, correction::withdraw => correction;
    // The name stands in the text, which may not be readable.
    41 ProposeProfile(ProposeProfile) since 1 ProfilePropose
        {propose => []; ProfileText = first(&propose.toml, limits::NAME_BYTES_MAX)}, proposal::propose => Recorded;
    42 ApproveProfile(ApproveProfile) since 1 ProfileApprove [Profile profile], proposal::approve => Recorded;
    43 WithdrawProfile(WithdrawProfile) since 1 ProfileWithdraw [Profile profile], proposal::withdraw => Recorded;
    46 OfferDevice(OfferDevice) since 1 {offer => offer.way.act()} [Device device], device::offer => Recorded;
    47 AnswerOffer(AnswerOffer) since 1 DeviceAccept [Device device], device::answer => Recorded;
    48 ReportLoss(ReportLoss) since 1 DeviceReportLoss [Device device], device::report_loss => Recorded;
    49 ReportFault(ReportFault) since 1 DeviceReportFault [Device device], device::report_fault => Recorded;
    50 ConfirmFault(ConfirmFault) since 1 DeviceConfirmFault [Device device], device::confirm_fault => Recorded;
    51 SendToRepair(SendToRepair) since 1 DeviceRepair [Device device], device::repair => Recorded;
    52 RestoreDevice(RestoreDevice) since 1 DeviceRestore [Device device], device::restore => Recorded;
    53 DockDevice(DockDevice) since {dock => rules_of_docking(dock)} DeviceDock
        [Device device], docking::dock => Recorded;
    54 CorrectEntry(CorrectEntry) since 1 DeviceCorrect [Device device], device::correct => Recorded;
    55 ClearPerson(ClearPerson) since 1 DeviceClearance [Principal person], clearance::clear => Recorded;
    56 NameKeeper(NameKeeper) since 1 KeeperName [Unit unit, Principal principal], keeper::name => Recorded;
    57 OpenActivity(Box<OpenActivity>) since 1 ActivityOpen [Activity activity, Unit unit], activity::open => Recorded;
    58 AddPhase(AddPhase) since 1 ActivityPhase [Activity activity], activity::add_phase => Recorded;
    59 SetMoment(SetMoment) since 1 ActivityMoment [Activity activity], activity::set_moment => Recorded;
    60 CorrectActivity(CorrectActivity) since 1 ActivityCorrect [Activity activity], activity::correct => Recorded;
    61 AttachItem(AttachItem) since 1 ActivityAttach [item, Activity activity], activity::attach => Recorded;
    62 RecordInterruption(Box<RecordInterruption>) since 1 ActivityInterruption
        {record => record.items(); Activity = &record.activity}, interruption::record => Recorded;
    63 RecordExemption(Box<RecordExemption>) since 1 ActivityExempt
        {record => record.work_record; Activity = &record.activity}, exemption::record => Recorded;
    64 FileStatement(FileStatement) since 1 ActivityFile [item, Activity activity], statement::file => Recorded;
    65 AcknowledgeNotice(AcknowledgeNotice) since 1 NoticeAcknowledge [Unit unit], notice::acknowledge => Recorded;
    71 ProposeDisposal(ProposeDisposal) since 1 DisposalPropose
        {propose => propose.items.iter().take(limits::DISPOSAL_ITEMS_MAX).map(|proposed| proposed.item);},
        disposal::propose => disposal;
    72 ApproveDisposal(ApproveDisposal) since 1 DisposalApprove [Batch batch], disposal::approve => disposal;
    73 WithdrawDisposal(WithdrawDisposal) since 1 DisposalWithdraw [Batch batch], disposal::withdraw => disposal;
    74 ExecuteDisposal(Box<ExecuteDisposal>) since 1 DisposalExecute [Batch batch], disposal::execute => disposal;
    75 SignDisposal(SignDisposal) since 1 DisposalSign [Batch batch], disposal::sign => disposal;
    76 NoteErasure(Box<NoteErasure>) since 1 DisposalErase
        {note => []; Disk = note.disk.as_bytes().as_slice(), Order = &note.order}, erasure::note => Followed;
    77 AttestKeys(Box<AttestKeys>) since 1 DisposalAttest [Batch batch], erasure::attest => Recorded;
    78 CloseLost(CloseLost) since 1 DisposalCloseLost
        {lost => []; Finding = lost.keeper.to_message().frozen()}, erasure::close_lost => Recorded;
    79 SweepDisposed(SweepDisposed) since 1 DisposalSweep [], erasure::sweep => Swept;
    86 AdvanceClock(AdvanceClock) since 1 ClockAdvance
        {advance => []; AdvancedMs = advance.by_ms.unsigned_abs()}, tick::advance_clock => Recorded;
    110 ProposeUnitChange(Box<ProposeUnitChange>) since 1 UnitPropose
        {propose => (Vec::new(), unit_change::attempted(&propose.change))}, unit_change::propose => Recorded;
    111 ApproveUnitChange(ApproveUnitChange) since 1 UnitApprove [Proposal proposal], unit_change::approve => Recorded;
    112 WithdrawUnitChange(WithdrawUnitChange) since 1 UnitWithdraw
        [Proposal proposal], unit_change::withdraw => Recorded;
    113 OfferCase(OfferCase) since 1 CaseOffer [Case case, ToUnit to], transfer::offer => Recorded;
    114 AnswerCase(AnswerCase) since 1 CaseAccept [Case case], transfer::answer => Recorded;
    115 LeavePrincipal(LeavePrincipal) since 1 PrincipalLeave [Principal person, Receiver to], leave::leave => Recorded;
    116 StayPrincipal(StayPrincipal) since 1 PrincipalLeave [Principal person], leave::stay => Recorded;
    120 GiveMandate(GiveMandate) since 1 {give => mandate::give_act(give.kind)}
        [Principal holder], mandate::give => Recorded;
    121 ConfirmMandate(ConfirmMandate) since 1 MandateConfirm [Principal holder], mandate::confirm => Recorded;
    122 RevokeMandate(RevokeMandate) since 1 MandateRevoke [Principal holder], mandate::revoke => Recorded;
    123 WithdrawRequest(WithdrawRequest) since 1 RequestWithdraw [Request request], request::withdraw => request;
    124 RevokeRequest(RevokeRequest) since 1 RequestRevoke [Request request], request::revoke => request;
    125 FilePaper(FilePaper) since 1 PaperFile [form, Request request], approval::file => request;
    126 AttestPaper(AttestPaper) since 1 PaperAttest [Request request], approval::attest => request;
    127 EnterOral(EnterOral) since 1 OralEnter [Request request], approval::enter_oral => request;
    128 ConfirmOral(ConfirmOral) since 1 OralConfirm [Request request], approval::confirm_oral => request;
    129 GiveList(GiveList) since 1 ListGive [items ..REQUEST_ITEMS_MAX, Principal viewer], viewlist::give => Recorded;
    130 CloseList(CloseList) since 1 ListClose [Principal viewer], viewlist::close => Recorded;
    131 RecordDraw(Box<RecordDraw>) since 1 DrawRecord
        {record => []; Query = first(&query::told(&record.query), limits::TEXT_BYTES_MAX)}, draw::record => recording;
    132 CommitDraw(Box<CommitDraw>) since 1 DrawCommit [Draw draw], draw::commit => draw;
    133 RevealDraw(RevealDraw) since 1 DrawReveal [Draw draw], draw::reveal => draw;
    134 TargetInspection(TargetInspection) since 1 InspectionTarget
        {target => target.items.iter().take(limits::TARGET_ITEMS_MAX).copied(); Way = "targeted"},
        draw::target => Recorded;
    140 SealDevice(SealDevice) since 1 SecretSealDevice [Device device], device::seal => Recorded;
    141 ProposeRemoval(Box<ProposeRemoval>) since 1 SecretPropose
        [items ..REMOVAL_ITEMS_MAX], removal::propose => removal;
    142 StepRemoval(StepRemoval) since 1 {step => removal::step_act(&step.step)}
        [Removal removal], removal::step => removal;
    143 ExecuteRemoval(Box<ExecuteRemoval>) since 1 SecretExecute [Removal removal], removal::execute => removal;
    145 RecordResult(Box<RecordResult>) since 1 InspectionResult
        {record => (vec![record.item], inspection::facts(record.of))}, inspection::record => Recorded;
    146 AnswerRectification(AnswerRectification) since 1 InspectionRectify
        {answer => (vec![answer.item], inspection::facts(answer.of))}, inspection::answer => Recorded;
    150 ProposeVoter(Box<ProposeVoter>) since 1 VoterPropose
        {propose => []; Node = propose.named()}, voters::propose => Recorded;
    151 ApproveVoter(Box<ApproveVoter>) since 1 VoterApprove [Proposal change], voters::approve => Recorded;
    152 WithdrawVoter(WithdrawVoter) since 1 VoterWithdraw [Proposal change], voters::withdraw => Recorded;
    230 ProposeKeys(ProposeKeys) since 1 KeysPropose
        {propose => []; Key = propose.keys.kek.as_slice()}, rotation::propose => Recorded;
    231 ApproveKeys(ApproveKeys) since 1 KeysApprove [Proposal rotation], rotation::approve => Recorded;
    232 WithdrawKeys(WithdrawKeys) since 1 KeysWithdraw [Proposal rotation], rotation::withdraw => Recorded;
    233 StepKeys(Box<StepKeys>) since 1 {told => told.step.work.act()}
        [Proposal step.rotation], rotation::step => Recorded;
    200 ProposeNode(Box<ProposeNode>) since 1 NodePropose [], admission::propose => Recorded;
    201 ApproveNode(Box<ApproveNode>) since 1 NodeApprove [Proposal admission], admission::approve => Recorded;
    202 WithdrawNode(WithdrawNode) since 1 NodeWithdraw [Proposal admission], admission::withdraw => Recorded;
    170 TriggerActivity(TriggerActivity) since 1 ActivityTrigger [Activity activity], long_term::trigger => Recorded;
    171 AnswerDelay(AnswerDelay) since 1 ActivityDelay [Activity activity], delay::answer => Recorded;
    172 LabelActivity(LabelActivity) since 1 ItemLabel [Activity activity], label::label_activity => Recorded;
    180 RenumberCase(RenumberCase) since 1 CaseRenumber [Case case, After number], number::correct => Recorded;
    181 EnterConsequence(Box<EnterConsequence>) since 1 ConsequenceEnter
        {enter => enter.item(); Principal = enter.person.as_str()}, consequence::enter => Recorded;
    190 SteerScrub(SteerScrub) since 1 ScrubSteer [], scrub::steer => Recorded;
    240 BeginBackup(BeginBackup) since 1 BackupBegin [], backups::begin => Recorded;
    241 FinishBackup(FinishBackup) since 1 BackupFinish [], backups::finish => Recorded;
    242 ForgetFolder(ForgetFolder) since 1 BackupForget [], backups::forget => Recorded;
    400 SetWitness(Box<SetWitness>) since 1 WitnessSet
        {set => []; WitnessKey = first(&set.key, limits::NAME_BYTES_MAX)}, witnesses::set => Recorded;
    401 NoteWitness(NoteWitness) since 1 WitnessNote [], witnesses::note => Recorded;
    402 SetTimeAuthority(Box<SetTimeAuthority>) since 1 StampAuthority
        {set => []; ReasonGiven = first(&set.reason, limits::NAME_BYTES_MAX)}, time_stamps::set => Recorded;
    403 StampCheckpoint(StampCheckpoint) since 1 StampCheckpoint [], time_stamps::stamp => Recorded;
    404 NoteSm3(NoteSm3) since 1 ItemSm3 [item], sm3::note => Recorded;
    243 NoteOrphans(NoteOrphans) since 1 OrphanNote [], orphans::note => Recorded;
    244 AdoptOrphans(Box<AdoptOrphans>) since 1 OrphanAdopt [], orphans::adopt => Recorded;
    245 DisposeOrphans(DisposeOrphans) since 1 OrphanDispose [items ..ERASE_TARGETS_MAX], orphans::dispose => Recorded;
    420 CorrectItem(CorrectItem) since 3 ItemCorrect [item], item_statement::correct => Recorded;
    430 NumberDevice(NumberDevice) since 4 DeviceNumber [Device device], numbers::set => Recorded;
    431 ClearDevice(ClearDevice) since 4 DeviceClear
        [items ..BATCH_ITEMS_MAX, Device device], docking::clear => Recorded;
    432 FinishDocking(FinishDocking) since 4 DeviceFinishDocking [Device device], docking::finish => Recorded;
    433 ReportStation(Box<ReportStation>) since 4 StationReport [Unit unit], station::report => Changed;
    440 ProposeArchive(Box<ProposeArchive>) since {propose => propose.first_rules()} ArchivePropose
        {propose => []; Archive = first(&propose.name, limits::NAME_BYTES_MAX)}, archive::propose => Recorded;
    441 ApproveArchive(ApproveArchive) since 4 ArchiveApprove [Proposal proposal], archive::approve => Recorded;
    442 WithdrawArchive(WithdrawArchive) since 4 ArchiveWithdraw [Proposal proposal], archive::withdraw => Recorded;
    443 VerifyArchive(VerifyArchive) since 4 ArchiveVerify [], archive::verify => Recorded;
    444 NoteArchive(Box<NoteArchive>) since {told => told.note.first_rules()} {told => told.note.act()} [], archive::notes::note => Changed;
    445 DiscardHistory(DiscardHistory) since 5 ArchiveDiscard
        {discard => []; Archive = first(&discard.archive, limits::NAME_BYTES_MAX)}, archive::forks::discard => Recorded;
    446 RecordDrill(RecordDrill) since 5 ArchiveDrill [Entry archive], archive::drills::record => Recorded;
    472 AnnounceMaintenance(AnnounceMaintenance) since 5 NodeMaintenance [], maintenance::announce => Recorded;
    471 QuarantineErased(QuarantineErased) since 5 ItemQuarantine [items ..PAGE_ROWS_MAX], erased::quarantine => Changed;
    474 WithdrawItem(WithdrawItem) since 5 ItemWithdraw [item], withdrawal::withdraw => Recorded;
    450 ProposeSeries(ProposeSeries) since 4 DisposalPropose
        {propose => propose.batch.items.iter().take(limits::DISPOSAL_ITEMS_MAX).map(|proposed| proposed.item);},
        series::propose => disposal;
    451 CarryOutSeries(Box<CarryOutSeries>) since 4 DisposalCarryOut [Batch series], series::carry_out => Changed;
    452 SetQuota(SetQuota) since 4 QuotaSet [], quota::set => Recorded;
    453 NoteRoom(NoteRoom) since 4 RoomNote [], quota::note_room => Changed;
    460 ReportCopies(ReportCopies) since 5 HolderReport {report => []; Count = (report.held.len() + report.erased.len()) as u64}, holder::report => Changed;
    461 OrderCopies(OrderCopies) since 5 {order => order.verb.act()} {order => []; Holder = order.holder.to_string()}, holders::decisions::order => Recorded;
    462 CloseHolder(CloseHolder) since 5 HolderClose {close => []; Holder = close.holder.to_string()}, holders::decisions::close => Recorded;
    463 ReplacePerson(ReplacePerson) since 5 DisposalReplace [Before person, After successor], replacement::replace => signed;
    410 NoteLoss(NoteLoss) since 3 ItemLose [], loss::note => Changed;
    411 RecoverChunks(RecoverChunks) since {recover => Rules(if recover.archive.is_some() { 4 } else { 3 })}
        ItemRecover [item], loss::recover => Changed;
    470 ReencodeChunks(ReencodeChunks) since 5 ItemReencode [item], relocation::reencode => Changed;
    413 WriteOff(WriteOff) since {loss => Rules(if loss.archived_too { 5 } else { 3 })}
        LossWriteOff [items ..PAGE_ROWS_MAX], loss::write_off => Recorded;
    415 ResumeDisposal(ResumeDisposal) since 3 DisposalResume [Entry restore], after_restore::resume => Recorded;
    416 NoteErasedAgain(NoteErasedAgain) since 3 DisposalEraseAgain [Order order], erasure::note_again => Recorded;
    417 TransferDisk(Box<TransferDisk>) since 3 DiskTransfer
        {transfer => []; Disk = transfer.disk.as_bytes().as_slice()},
        disk_transfer::transfer => Recorded;
    195 ReleaseSlots(ReleaseSlots) since 1 SlotRelease [], erasure::release => Recorded;
    207 NoteCertificate(NoteCertificate) since 1 CertificateRenew
        {note => []; Node = note.node.to_string()}, certificates::note => Recorded;
    234 NoteAuthorities(NoteAuthorities) since 1 AuthorityChange [], certificates::note_authorities => Recorded;
    196 ChangeMachine(Box<ChangeMachine>) since 1 {change => change.change.act()}
        {change => []; Node = change.node.to_string()}, machines::change => Recorded;
    215 RestoreCluster(Box<RestoreCluster>) since 1 ClusterRestore
        {restore => []; Node = restore.order.plan.node.to_string()}, restore::restore => Recorded;
    216 ReturnNode(ReturnNode) since 1 NodeReturn
        {returns => []; Node = returns.node.to_string()}, restore::return_node => Recorded;
    223 ApplyPlan(Box<ApplyPlan>) since 1 ClusterApply [], plans::apply => Recorded;
    331 AskHelp(AskHelp) since 1 HelpAsk [Principal to], help::ask => Recorded;
    332 CloseHelp(CloseHelp) since 1 HelpClose [Principal from], help::close => Recorded;
    300 SetConsoles(SetConsoles) since 1 ConsoleSet
        {set => []; RpId = first(&set.rp_id, limits::NAME_BYTES_MAX)}, console::set => Recorded;
    301 OpenLogin(OpenLogin) since 1 LoginOpen
        {open => []; Digest = open.token.as_bytes().as_slice()}, login::open => Recorded;
    302 CloseLogin(CloseLogin) since 1 LoginClose [], login::close => Recorded;
    303 InvitePasskey(InvitePasskey) since 1 PasskeyInvite [Principal person], enrolment::invite => Recorded;
    304 OfferPasskey(OfferPasskey) since 1 PasskeyOffer [Principal person], enrolment::offer => Recorded;
    305 RegisterPasskey(RegisterPasskey) since 1 PasskeyRegister [Principal person], enrolment::register => Recorded;
    306 RevokePasskey(RevokePasskey) since 1 PasskeyRevoke
        {revoke => []; Key = revoke.key.as_bytes().as_slice()}, enrolment::revoke => Recorded;
    307 DisownDecision(DisownDecision) since 1 AssentDisown [Corrects assent], disown::disown => Recorded;
    308 ConfirmPasskey(ConfirmPasskey) since 1 PasskeyConfirm [Principal person], enrolment::confirm => Recorded;
}

fn rules_of_upload(open: &OpenUpload) -> Rules {
    if open.description.findings().any(|finding| finding == Finding::FirstChapterTime) {
        Rules(5)
    } else if open.description.findings().any(Finding::is_of_station) {
        Rules(4)
    } else if open.recovers.is_some() {
        Rules(3)
    } else {
        Rules(1)
    }
}

fn rules_of_docking(DockDevice { docking, .. }: &DockDevice) -> Rules {
    match &docking.at_station {
        Some(at) if at.via_folder.is_some() => Rules(4),
        None if docking.offset_ms.is_some() => Rules(1),
        Some(_) | None => Rules(3),
    }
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
    /// The original is a removed secret. Its upload has expired, and the caller gets this refusal.
    #[n(72)]
    TurnedAway(#[n(0)] Box<Refusal>),
    /// The record of one office's step, and whether it was the last that is needed.
    #[n(73)]
    Signed(#[n(0)] RecordSeq, #[n(1)] bool),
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

    pub(crate) const fn signed((seq, is_decided): (RecordSeq, bool)) -> Self {
        Self::Signed(seq, is_decided)
    }

    pub(crate) fn sealed(sealing: upload::Sealing) -> Self {
        sealing
            .map_or_else(|refusal| Self::TurnedAway(Box::new(refusal)), |(item, seq, at)| Self::Sealed(item, seq, at))
    }
}
