//! Every declared command, with its generator or the reason why it has none. A new command does not compile until it
//! has one of them.

use strongroom_custody::{Command, keeping::Class};

use crate::{
    draw::{Hand, deciding, ending, erasing, field, inspecting, keeping, organisation, reading, restricting, uploads},
    world::Step,
};

macro_rules! names {
    ($($_number:tt $name:ident $_module:tt $_rule:ident $_boxed:tt $([$($_column:tt)*])*;)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[allow(clippy::enum_variant_names, reason = "the variants are the names of the commands")]
        pub(crate) enum Name {$($name),*}

        impl Name {
            pub(crate) const ALL: &[Self] = &[$(Self::$name),*];

            pub(crate) fn of(command: &Command) -> Self {
                match command {$(Command::$name(_) => Self::$name),*}
            }
        }
    };
}

strongroom_declarations::commands!(names);

/// The most that the manual lets a command take away.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    /// Nothing, and it changes no reading.
    Proposes,
    /// Nothing.
    Adds,
    /// An open question, such as a doubt or a request.
    Answers,
    /// A quarantine, or the freeze after a restore.
    Admits,
    /// A restriction or a class.
    Opens,
    /// A case's term.
    Frees,
    /// A hold.
    Releases,
    /// What ends with time, and what an approved correction names.
    Passes,
    /// Items.
    Erases,
}

/// None where the world has nothing for the command to name.
pub(crate) type Generator = fn(&mut Hand<'_>) -> Option<Step>;

impl Effect {
    pub(crate) fn of_command(command: &Command) -> Self {
        match command {
            Command::RestrictItem(restrict) if restrict.kind.is_none() => Self::Opens,
            Command::ClassifyItem(classify) if classify.class == Class::Open || classify.lifts => Self::Opens,
            _ => Name::of(command).effect_weight_and_generator().expect("it was drawn").0,
        }
    }
}

impl Name {
    pub(crate) fn generate_step(self, mut hand: Hand<'_>) -> Option<Step> {
        self.effect_weight_and_generator().expect("it has a generator").2(&mut hand)
    }

    /// How often it is drawn outside a procedure. None if it is never drawn.
    pub(crate) fn weight(self) -> Option<usize> {
        self.effect_weight_and_generator().map(|(_, weight, _)| weight)
    }

    #[rustfmt::skip]
    fn effect_weight_and_generator(self) -> Option<(Effect, usize, Generator)> {
        Some(match self {
            Self::SealOriginal => (Effect::Adds, 6, uploads::random_seal_original_step),
            Self::OpenUpload => (Effect::Proposes, 1, uploads::open_upload_step),
            Self::CommitProgress => (Effect::Proposes, 1, uploads::commit_progress_step),
            Self::Seal => (Effect::Adds, 1, uploads::seal_newest_upload_step),
            Self::ExpireUploads => (Effect::Adds, 1, uploads::expire_uploads_step),
            Self::LabelItem => (Effect::Adds, 4, uploads::label_item_step),
            Self::LabelActivity => (Effect::Adds, 1, uploads::label_activity_step),
            Self::CorrectItem => (Effect::Answers, 2, uploads::correct_item_step),
            Self::ReleaseQuarantine => (Effect::Admits, 2, uploads::release_quarantine_step),
            Self::WithdrawItem => (Effect::Adds, 1, uploads::withdraw_item_step),
            Self::BackdateTakeover => (Effect::Adds, 2, uploads::backdate_takeover_step),
            Self::ExtendItem => (Effect::Adds, 2, keeping::extend_item_step),
            Self::TriggerItem => (Effect::Adds, 1, keeping::trigger_item_step),
            Self::TriggerActivity => (Effect::Adds, 1, keeping::trigger_activity_step),
            Self::OpenCase => (Effect::Adds, 1, keeping::open_case_step),
            Self::BindCase => (Effect::Adds, 2, keeping::bind_case_step),
            Self::CloseCase => (Effect::Frees, 1, keeping::close_case_step),
            Self::ArchiveCase => (Effect::Frees, 1, keeping::archive_case_step),
            Self::ReopenCase => (Effect::Adds, 1, keeping::reopen_case_step),
            Self::RenumberCase => (Effect::Adds, 1, keeping::renumber_case_step),
            Self::OfferCase => (Effect::Proposes, 1, keeping::offer_case_step),
            Self::AnswerCase => (Effect::Adds, 1, keeping::answer_case_step),
            Self::PlaceHold => (Effect::Adds, 3, keeping::random_place_hold_step),
            Self::ReleaseHold => (Effect::Releases, 3, keeping::release_hold_step),
            Self::ProposeCorrection => (Effect::Proposes, 1, keeping::propose_correction_step),
            Self::ApproveCorrection => (Effect::Proposes, 1, keeping::approve_correction_step),
            Self::WithdrawCorrection => (Effect::Answers, 1, keeping::withdraw_correction_step),
            Self::RestrictItem => (Effect::Adds, 4, restricting::restrict_item_step),
            Self::LiftRestriction => (Effect::Opens, 4, restricting::lift_restriction_step),
            Self::ClassifyItem => (Effect::Adds, 3, restricting::classify_item_step),
            Self::SubmitRequest => (Effect::Proposes, 1, reading::random_submit_request_step),
            Self::ApproveRequest => (Effect::Adds, 1, reading::approve_request_step),
            Self::RejectRequest => (Effect::Answers, 1, reading::reject_request_step),
            Self::WithdrawRequest => (Effect::Answers, 1, reading::withdraw_request_step),
            Self::RevokeRequest => (Effect::Answers, 1, reading::revoke_request_step),
            Self::BeginSession => (Effect::Adds, 3, reading::random_begin_session_step),
            Self::BeginPreview => (Effect::Adds, 1, reading::begin_preview_step),
            Self::EndSession => (Effect::Answers, 1, reading::end_session_step),
            Self::GiveList => (Effect::Adds, 1, reading::give_view_list_step),
            Self::CloseList => (Effect::Answers, 1, reading::close_view_list_step),
            Self::FilePaper => (Effect::Adds, 0, deciding::file_paper_step),
            Self::AttestPaper => (Effect::Adds, 0, deciding::attest_paper_step),
            Self::EnterOral => (Effect::Adds, 1, deciding::enter_oral_step),
            Self::ConfirmOral => (Effect::Adds, 1, deciding::confirm_oral_step),
            Self::GiveMandate => (Effect::Proposes, 1, deciding::delegate_mandate_step),
            Self::ConfirmMandate => (Effect::Proposes, 0, deciding::confirm_mandate_step),
            Self::RevokeMandate => (Effect::Proposes, 1, deciding::revoke_mandate_step),
            Self::TargetInspection => (Effect::Adds, 1, inspecting::target_inspection_step),
            Self::RecordDraw => (Effect::Proposes, 0, inspecting::record_draw_step),
            Self::CommitDraw => (Effect::Proposes, 0, inspecting::commit_draw_step),
            Self::RevealDraw => (Effect::Adds, 0, inspecting::reveal_draw_step),
            Self::RecordResult => (Effect::Answers, 3, inspecting::record_result_step),
            Self::IssueReport => (Effect::Proposes, 1, inspecting::issue_report_step),
            Self::AddDevice => (Effect::Adds, 2, field::add_device_step),
            Self::NumberDevice => (Effect::Answers, 1, field::number_device_step),
            Self::MoveDevice => (Effect::Adds, 1, field::move_device_step),
            Self::RefileItems => (Effect::Answers, 1, uploads::refile_items_step),
            Self::OfferDevice => (Effect::Proposes, 1, field::offer_device_step),
            Self::AnswerOffer => (Effect::Adds, 1, field::accept_device_offer_step),
            Self::DockDevice => (Effect::Adds, 2, field::dock_device_step),
            Self::ReportLoss => (Effect::Adds, 1, field::report_loss_step),
            Self::SealDevice => (Effect::Adds, 1, field::seal_device_step),
            Self::RestoreDevice => (Effect::Adds, 3, field::restore_device_step),
            Self::OpenActivity => (Effect::Adds, 3, field::open_activity_step),
            Self::AddPhase => (Effect::Adds, 1, field::add_phase_step),
            Self::SetMoment => (Effect::Adds, 1, field::set_moment_step),
            Self::CorrectActivity => (Effect::Answers, 3, field::correct_activity_step),
            Self::AttachItem => (Effect::Answers, 6, field::attach_or_detach_item_step),
            Self::AcknowledgeNotice => (Effect::Answers, 4, field::acknowledge_notice_step),
            Self::PostMatters => (Effect::Answers, 5, field::post_matters_step),
            Self::AnswerDoubts => (Effect::Answers, 3, field::answer_doubts_step),
            Self::AdvanceClock => (Effect::Passes, 3, organisation::advance_clock_step),
            Self::Tick => (Effect::Passes, 1, organisation::tick_step),
            Self::RevokePrincipal => (Effect::Answers, 1, ending::revoke_principal_step),
            Self::LeavePrincipal => (Effect::Answers, 1, ending::leave_principal_step),
            Self::DisownDecision => (Effect::Answers, 1, ending::disown_decision_step),
            Self::RestoreCluster => (Effect::Answers, 0, ending::restore_cluster_step),
            Self::ResumeDisposal => (Effect::Admits, 2, ending::resume_disposal_step),
            Self::ProposeUnitChange => (Effect::Proposes, 1, organisation::propose_unit_change_step),
            Self::ApproveUnitChange => (Effect::Adds, 1, organisation::approve_unit_change_step),
            Self::WithdrawUnitChange => (Effect::Answers, 1, organisation::withdraw_unit_change_step),
            Self::ProposeProfile => (Effect::Proposes, 0, organisation::propose_profile_step),
            Self::ApproveProfile => (Effect::Adds, 0, organisation::approve_profile_step),
            Self::WithdrawProfile => (Effect::Answers, 1, organisation::withdraw_profile_step),
            Self::ProposeDisposal => (Effect::Proposes, 1, erasing::propose_disposal_step),
            Self::ProposeSeries => (Effect::Proposes, 0, erasing::propose_series_step),
            Self::ApproveDisposal => (Effect::Proposes, 1, erasing::approve_disposal_step),
            Self::WithdrawDisposal => (Effect::Proposes, 1, erasing::withdraw_disposal_step),
            Self::ExecuteDisposal => (Effect::Erases, 1, erasing::execute_disposal_step),
            Self::CarryOutSeries => (Effect::Erases, 1, erasing::carry_out_series_step),
            Self::SweepDisposed => (Effect::Adds, 1, erasing::sweep_disposed_step),
            Self::ProposeRemoval => (Effect::Proposes, 1, erasing::propose_removal_step),
            Self::StepRemoval => (Effect::Proposes, 1, erasing::advance_removal_step),
            Self::ExecuteRemoval => (Effect::Erases, 1, erasing::execute_removal_step),
            // The agency is founded with these.
            Self::CreateCluster | Self::AddUnit | Self::RegisterPrincipal | Self::RegisterPeople
            | Self::OpenTakeover => return None,
            // They decide how a person signs in, and name no footage.
            Self::RotatePrincipal | Self::SetConsoles | Self::SetIdleTimeout | Self::OpenLogin | Self::OpenSsoLogin
            | Self::AdmitProvider | Self::RemoveProvider | Self::LinkAccounts | Self::ConfirmAccounts
            | Self::UnlinkAccount | Self::CloseLogin | Self::InvitePasskey | Self::OfferPasskey | Self::RegisterPasskey
            | Self::ConfirmPasskey | Self::RevokePasskey => return None,
            // Matters here name their officers without a registered card.
            Self::SetCard => return None,
            // The diary takes a file's camera from its recording. `rules/cameras/corrected.rs` tests what it must keep.
            Self::CorrectCamera => return None,
            // It takes back a leave that waits for its date, and people here leave at once.
            Self::StayPrincipal => return None,
            // They explain missing footage.
            Self::FileStatement | Self::RecordInterruption | Self::RecordExemption => return None,
            // They write registers and notes that neither keep nor show footage.
            Self::AskHelp | Self::CloseHelp | Self::NoteRefusal | Self::ReportFault | Self::ConfirmFault
            | Self::SendToRepair | Self::CorrectEntry | Self::ClearPerson | Self::NameKeeper | Self::AnswerDelay
            | Self::AnswerRectification | Self::EnterConsequence | Self::ClearDevice | Self::FinishDocking
            | Self::ReportStation | Self::NoteSm3 => return None,
            // It fills a page that the next tick would fill.
            Self::FillIndex => return None,
            // It touches only ids that no item or upload has.
            Self::AbandonOriginals => return None,
            // They only admit or stop uploads.
            Self::ResumeUpload | Self::SetQuota | Self::NoteRoom | Self::FinishTakeover => return None,
            // They account for what is already erased or handed out.
            Self::SignDisposal | Self::NoteErasure | Self::AttestKeys | Self::CloseLost | Self::ReplacePerson
            | Self::NoteErasedAgain | Self::OpenPackage | Self::RecordPackage | Self::ReceivePackage
            | Self::ReportCopies | Self::OrderCopies | Self::CloseHolder => return None,
            // They concern machines, keys and the ledger.
            Self::SteerScrub | Self::ProposeVoter | Self::ApproveVoter | Self::WithdrawVoter | Self::ProposeKeys
            | Self::ApproveKeys | Self::WithdrawKeys | Self::StepKeys | Self::ChangeMachine | Self::ApplyPlan
            | Self::ProposeNode | Self::ApproveNode | Self::WithdrawNode | Self::NoteCertificate | Self::NoteAuthorities
            | Self::SetWitness | Self::NoteWitness | Self::SetTimeAuthority | Self::StampCheckpoint
            | Self::AnnounceMaintenance | Self::LimitLine | Self::SetKind | Self::SetSpan => return None,
            // They need shards, backups or archives, which this world lacks.
            Self::ReleaseSlots | Self::ReturnNode | Self::BeginBackup | Self::FinishBackup
            | Self::ForgetFolder | Self::NoteLoss | Self::RecoverChunks | Self::WriteOff
            | Self::TransferDisk | Self::ProposeArchive | Self::ApproveArchive | Self::WithdrawArchive
            | Self::VerifyArchive | Self::NoteArchive | Self::ReencodeChunks | Self::DiscardHistory | Self::RecordDrill
            | Self::QuarantineErased | Self::ReportErased | Self::NoteOrphans | Self::AdoptOrphans
            | Self::DisposeOrphans => return None,
        })
    }
}
