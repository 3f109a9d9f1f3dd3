//! Every act, and the commands that perform it. The crate's documentation explains the entries.
//!
//! Numbers are stored and never reused. Command 19 was a shard's fault in free words.

declare! {
    /// Opens an upload.
    1 UploadOpen "upload.open" [Station Recorder Custodian UnitHead Legal Archivist]
        => 0 ingest::upload::{OpenUpload, open}
           about [item, Device description.device, Unit description.unit] answers UploadOpened;
    /// Takes an upload over with a new stream.
    2 UploadResume "upload.resume" [Station Recorder Custodian UnitHead Legal Archivist]
        => 1 ingest::upload::{ResumeUpload, resume} about [item] answers UploadResumed;
    /// Commits progress of an upload.
    3 UploadProgress "upload.progress" []
        => 2 ingest::upload::{CommitProgress, commit_progress} about [item] answers ProgressCommitted;
    /// Seals an original.
    4 ItemSeal "item.seal" [Station Recorder Custodian UnitHead Legal Archivist]
        => 3 ingest::upload::{Seal, seal} about [item] answers from_sealing
        => 4 ingest::upload::{SealOriginal, upload_and_seal_small_original}
           about [open.item, Device open.description.device, Unit open.description.unit] answers from_sealing;
    /// Fetches the receipt of an item.
    5 ReceiptFetch "receipt.fetch" [Station Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor Secrecy];
    /// Reads one catalogue entry.
    6 ItemShow "item.show" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor Secrecy System];
    /// Lists catalogue entries.
    7 ItemList "item.list" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor Secrecy System];
    /// Asks what waits for oneself.
    330 InboxList "inbox.list" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy];
    /// Asks a colleague for help with something that was refused.
    331 HelpAsk "help.ask" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy]
        => 331 organisation::help::{AskHelp, ask} about [Principal to]
           call inbox::AskHelpRequest { to, text, page };
    /// Takes such a note out of one's own inbox, with an answer or without.
    332 HelpClose "help.close" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy]
        => 332 organisation::help::{CloseHelp, close} about [Principal from]
           call inbox::CloseHelpRequest { from, note = note_record_seq, answer };
    /// Asks why an item is kept.
    8 ItemExplain "item.explain" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor Secrecy];
    /// Appends a label.
    9 ItemLabel "item.label" [Recorder Custodian UnitHead Legal]
        => 5 ingest::label::{LabelItem, label_item} about [item]
           call catalog::LabelItemRequest { item = item_id, name, value }
        => 172 ingest::label::{LabelActivity, label_activity} about [Activity activity]
           call catalog::LabelActivityRequest { activity = activity_id, name, value };
    /// Reads the records of one item.
    10 ItemRecords "item.records" [Custodian UnitHead Legal Archivist Head Inspector Auditor Secrecy];
    /// Asks for footage.
    11 RequestSubmit "request.submit" [Recorder Custodian UnitHead Legal Inspector]
        => 6 request::{SubmitRequest, submit}
           about {submit => submit.items.iter().take(limits::REQUEST_ITEMS_MAX).copied();
               RequestAct = submit.act.name()}
           answers from_request;
    /// Approves a request.
    12 RequestApprove "request.approve" [UnitHead Legal Approver Head]
        => 7 request::{ApproveRequest, approve} about [Request request] answers from_request signed by own_text;
    /// Rejects a request.
    13 RequestReject "request.reject" [UnitHead Legal Approver Head]
        => 8 request::{RejectRequest, reject} about [Request request] answers from_request;
    /// Reads one request.
    14 RequestShow "request.show" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor];
    /// Lists requests.
    15 RequestList "request.list" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor];
    /// Begins a copy-out.
    16 CopyOutBegin "copy-out.begin" [Custodian UnitHead Legal Archivist]
        => 9 request::session::{BeginSession, begin} act {begin => request::session::act_for_session_right(&begin.under)}
           about {begin => request::session::record_subject_for_right(&begin.under)} answers from_session;
    /// Begins a view.
    17 ViewBegin "view.begin" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector];
    /// Asks which previews a console must forget.
    522 PreviewCheck "preview.check" [Console];
    /// Reads footage within a session, or begins the previews of a list.
    18 SessionRead "session.read" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector]
        => 517 request::session::preview::{BeginPreview, begin} about [items ..PREVIEW_ITEMS_MAX] answers from_session;
    /// Ends a session.
    19 SessionEnd "session.end" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector]
        => 10 request::session::{EndSession, end}
           about {end => []; Session = end.session.as_bytes().as_slice()} runs on_full_disk;
    /// Fixes what the package of a request holds, or reads that.
    340 PackageOpen "package.open" [Custodian UnitHead Legal Archivist]
        => 340 request::package::{OpenPackage, open_with_plan}
           about {open => []; Session = open.session.as_bytes().as_slice()};
    /// Records the digest of a package.
    341 PackageRecord "package.record" [Custodian UnitHead Legal Archivist]
        => 341 request::package::{RecordPackage, record_assembled_package}
           about {record => []; Digest = record.bag.digest.as_bytes().as_slice()};
    /// Files the receipt that the receiver of a package signed.
    342 PackageReceive "package.receive" [Custodian UnitHead Legal Archivist]
        => 342 request::package::{ReceivePackage, record_receipt}
           about {receive => []; Digest = receive.digest.as_bytes().as_slice()};
    /// Lists what was given to whom.
    343 PackageList "package.list" [Custodian UnitHead Legal Archivist Approver Head Inspector Auditor];
    /// Registers a principal.
    20 PrincipalRegister "principal.register" [Security]
        => 11 organisation::register::{RegisterPrincipal, register_principal}
           about [Principal principal] signed by own_text
        => 473 organisation::register::{RegisterPeople, register_people}
           about {list => []; Count = list.people.len() as u64} signed by own_text;
    /// Replaces a principal's key.
    21 PrincipalRotate "principal.rotate" [Security]
        => 12 organisation::register::{RotatePrincipal, rotate_principal_key} about [Principal principal]
           signed by own_text;
    /// Gives a person a law-enforcement card, or replaces it.
    525 PrincipalCard "principal.card" [Security]
        => 521 organisation::cards::{SetCard, set_officer_card_number} about [Principal principal]
           signed_call admin::SetCardRequest { principal: PrincipalId = principal_id, card: String, reason: String };
    /// Ends a principal's access.
    22 PrincipalRevoke "principal.revoke" [Security]
        => 13 organisation::register::{RevokePrincipal, revoke_principal} about [Principal principal]
           runs on_full_disk;
    /// Lists principals.
    23 PrincipalList "principal.list" [Security Auditor];
    /// Asks who one is, and where one can sign.
    310 WhoAmI "principal.whoami" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy];
    /// Lists names, roles and units of people.
    311 PeopleList "principal.people" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy];
    /// Takes one of the two steps that say where consoles are.
    312 ConsoleSet "console.set" [Head Security]
        => 300 registers::console::{SetConsoles, sign_console_list}
           about {set => []; RpId = truncate_text(&set.rp_id, limits::NAME_BYTES_MAX)} signed by own_text;
    /// Sets how long a login at a console may be idle.
    493 ConsoleIdleTimeout "console.idle-timeout" [Security]
        => 475 registers::console::{SetIdleTimeout, set_idle_timeout} about {set => []; After = set.minutes}
           signed_call identity::SetIdleTimeoutRequest { minutes: u64, reason: String };
    /// Reads where consoles are.
    313 ConsoleShow "console.show" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy Console];
    /// Passes on a login that a person's passkey has signed.
    314 LoginOpen "login.open" [Console]
        => 301 registers::login::{OpenLogin, open}
           about {open => []; Digest = open.token.as_bytes().as_slice()} runs on_full_disk
           signs identity::OpenLoginRequest { token: Sha256Digest = token_sha256 };
    /// Passes on a login that the agency's OpenID provider vouches for.
    508 LoginSso "login.sso" [Console]
        => 505 organisation::sign_on::{OpenSsoLogin, open_sso_login}
           about {says => []; Account = truncate_text(&says.account, limits::NAME_BYTES_MAX)} runs on_full_disk;
    /// Takes one of the two steps that admit an OpenID provider.
    509 SsoAdmit "sso.admit" [Head Security]
        => 506 organisation::sign_on::{AdmitProvider, sign_provider_admission}
           about {says => []; Provider = truncate_text(&says.issuer, limits::NAME_BYTES_MAX)}
           signed_call identity::AdmitProviderRequest {
               issuer: String, client_id: String as "client", claim: String, name: String,
               without_auth_time: bool as "without-auth-time",
           };
    /// Ends the admission of the provider, and with it its logins.
    510 SsoRemove "sso.remove" [Head Security]
        => 507 organisation::sign_on::{RemoveProvider, remove_provider}
           about {says => []; ReasonGiven = truncate_text(&says.reason, limits::NAME_BYTES_MAX)} runs on_full_disk
           call identity::RemoveProviderRequest { reason };
    /// Links accounts of the provider to people, as the first of two people.
    511 SsoLink "sso.link" [Security]
        => 508 organisation::sign_on::{LinkAccounts, propose_account_links}
           about {says => []; Provider = truncate_text(&says.issuer, limits::NAME_BYTES_MAX)}
           signed_call identity::LinkAccountsRequest {
               issuer: String, people: Vec<PrincipalId> = principal_ids as "principal", accounts: Vec<String> as "account",
           };
    /// Confirms such links as the second person.
    512 SsoConfirm "sso.confirm" [Head Security]
        => 509 organisation::sign_on::{ConfirmAccounts, confirm_account_links}
           about {says => []; Provider = truncate_text(&says.issuer, limits::NAME_BYTES_MAX)}
           signed_call identity::ConfirmAccountsRequest {
               issuer: String, people: Vec<PrincipalId> = principal_ids as "principal", accounts: Vec<String> as "account",
           };
    /// Ends a person's link, and with it its logins.
    513 SsoUnlink "sso.unlink" [Head Security]
        => 510 organisation::sign_on::{UnlinkAccount, unlink} about [Principal person] runs on_full_disk
           call identity::UnlinkAccountRequest { person = principal_id, reason };
    /// Lists the provider and the linked accounts.
    514 SsoList "sso.list" [Head Security Auditor];
    /// Logs out.
    315 LoginClose "login.close" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy]
        => 302 registers::login::{CloseLogin, close} runs on_full_disk;
    /// Lets a person offer a passkey.
    316 PasskeyInvite "passkey.invite" [Security]
        => 303 organisation::enrolment::{InvitePasskey, invite_to_enrol_passkey} about [Principal person] signed by own_text;
    /// Passes on the passkey of a person who was invited.
    317 PasskeyOffer "passkey.offer" [Console]
        => 304 organisation::enrolment::{OfferPasskey, submit_new_passkey} about [Principal person] signed by own_text;
    /// Registers a passkey that was offered.
    318 PasskeyRegister "passkey.register" [Security]
        => 305 organisation::enrolment::{RegisterPasskey, register_submitted_passkey} about [Principal person]
           signed_call identity::RegisterPasskeyRequest {
               key: KeyHash = key_hash as "public-key", person: PrincipalId = principal_id as "principal",
           };
    /// Confirms a passkey as the second person; the rule says who may for whom.
    325 PasskeyConfirm "passkey.confirm" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy]
        => 308 organisation::enrolment::{ConfirmPasskey, confirm_passkey} about [Principal person]
           signed_call identity::ConfirmPasskeyRequest {
               key: KeyHash = key_hash as "public-key", person: PrincipalId = principal_id as "principal",
           };
    /// Ends a passkey: one's own, or as a security officer.
    319 PasskeyRevoke "passkey.revoke" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy]
        => 306 organisation::enrolment::{RevokePasskey, revoke_passkey}
           about {revoke => []; Key = revoke.key.as_bytes().as_slice()} runs on_full_disk
           call identity::RevokePasskeyRequest { key = key_hash, reason };
    /// Lists passkeys.
    320 PasskeyList "passkey.list" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy];
    /// Reads what was signed in one's name.
    321 AssentList "assent.list" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy];
    /// Says that one did not sign it.
    322 AssentDisown "assent.disown" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy]
        => 307 organisation::disown::{DisownDecision, disown_signed_decision} about [Corrects assent] runs on_full_disk
           call identity::DisownAssentRequest { assent = assent_record_seq, reason };
    /// Registers a unit.
    24 UnitAdd "unit.add" [Security]
        => 14 organisation::register::{AddUnit, add_unit} about [Unit unit];
    /// Lists units.
    25 UnitList "unit.list" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy System];
    /// Registers a device.
    26 DeviceAdd "device.add" [Custodian]
        => 15 organisation::register::{AddDevice, add_device}
           about [Device device, Unit unit];
    /// Lists devices.
    27 DeviceList "device.list" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Security Auditor Secrecy];
    /// Reads a profile.
    28 ProfileShow "profile.show" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor];
    /// Reads records with their people and places.
    29 LedgerRecords "ledger.records" [Auditor];
    /// Reads checkpoints, proofs and the policy, which hold no personal data.
    30 LedgerProve "ledger.prove" [Legal Archivist Head Inspector Ops Security Auditor];
    /// Reads the state of the machines.
    31 ClusterStatus "cluster.status" [Ops Security Auditor];
    /// Creates the cluster.
    32 ClusterCreate "cluster.create" []
        => 20 organisation::genesis::{CreateCluster, create_cluster} in Box;
    /// Takes a node in or changes it.
    33 NodeChange "node.change" [];
    /// Advances the compliance clock.
    34 ClockTick "clock.tick" []
        => 16 tick::{Tick, apply_clock_tick} answers Ticked
        => 519 indexes::{FillIndex, fill_first_unfilled_index} answers Changed;
    /// Records an outage of the compliance clock.
    35 ClockOutage "clock.outage" [];
    /// Connects without a certificate that we know.
    36 Connect "connect" [];
    /// Calls something that does not exist, such as deleting an item.
    37 NoSuchCall "no-such-call" []
        => 17 organisation::register::{NoteRefusal, record_refusal_from_node}
           act {note => note.act} about {note => note.item;};
    /// Expires an upload without progress.
    38 UploadExpire "upload.expire" []
        => 18 ingest::upload::{ExpireUploads, expire_idle_uploads} answers Expired
        => 527 organisation::unsealed::{AbandonOriginals, order_unsealed_originals_erased} answers Expired;
    /// Activates a profile.
    39 ProfileActivate "profile.activate" [];
    /// Finds a shard that is missing, corrupt or lying.
    40 ShardFault "shard.fault" [];
    /// Makes shards good again that had been found bad.
    222 ShardRepair "shard.mend" [];
    /// Ends a pass in which every shard of a disk was looked at.
    223 ScrubFinish "scrub.finish" [];
    /// Asks for such passes now, or has them rest for a while.
    240 ScrubSteer "scrub.steer" [Ops]
        => 190 organisation::scrub::{SteerScrub, set_scrub_orders}
           call cluster::SteerScrubRequest { rest_ms, reason };
    /// Keeps an item until a later date.
    41 ItemExtend "item.extend" [Custodian Legal]
        => 21 retention::extension::{ExtendItem, extend_item_retention} about [item]
           call catalog::ExtendItemRequest { item = item_id, until = until_unix_ms, reason };
    /// Keeps an item without end, for one of the profile's reasons.
    42 ItemTrigger "item.trigger" [Custodian UnitHead Legal]
        => 22 keeping::{TriggerItem, set_trigger} about [item];
    /// Leaves an item to lawful chains only.
    43 ItemRestrict "item.restrict" [Custodian Legal Secrecy]
        => 23 keeping::restriction::{RestrictItem, restrict_or_lift} act {restrict => restrict.restrict_or_unrestrict_act()} about [item];
    /// Lifts one restriction of an item.
    44 ItemUnrestrict "item.unrestrict" [Custodian Legal Secrecy]
        => 511 keeping::restriction::{LiftRestriction, lift} about [item];
    /// Sets the confidentiality of an item.
    45 ItemClassify "item.classify" [Custodian UnitHead Legal Secrecy]
        => 24 keeping::class::{ClassifyItem, classify} about [item];
    /// Takes one of the two steps that release an item from quarantine.
    46 QuarantineRelease "quarantine.release" [Custodian UnitHead]
        => 25 ingest::quarantine::{ReleaseQuarantine, sign_quarantine_release} about [item]
           signs catalog::ReleaseQuarantineRequest { item: ItemId = item_id, reason: String };
    /// Opens a case.
    47 CaseOpen "case.open" [Recorder Custodian UnitHead Legal]
        => 26 keeping::case::{OpenCase, open} about [Case case]
           call case::OpenCaseRequest { case = case_id, unit = unit_id, title };
    /// Binds items to a case.
    48 CaseBind "case.bind" [Recorder Custodian UnitHead Legal]
        => 27 keeping::case::{BindCase, bind_items} about [items ..BATCH_ITEMS_MAX, Case case];
    /// Says how a case ended.
    49 CaseClose "case.close" [UnitHead Legal]
        => 28 keeping::case::{CloseCase, close} about [Case case];
    /// Archives a case's file for a term.
    50 CaseArchive "case.archive" [Legal Archivist]
        => 29 keeping::case::{ArchiveCase, archive} about [Case case] signed by own_text;
    /// Takes a case up again.
    51 CaseReopen "case.reopen" [UnitHead Legal]
        => 30 keeping::case::{ReopenCase, reopen} about [Case case]
           call case::ReopenCaseRequest { case = case_id, reason };
    /// Corrects the number of a case.
    220 CaseRenumber "case.renumber" [UnitHead Legal]
        => 180 keeping::case::number::{RenumberCase, renumber_case} about [Case case, After number]
           call case::RenumberCaseRequest { case = case_id, number, reason };
    /// Reads one case.
    52 CaseShow "case.show" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor System];
    /// Lists cases.
    53 CaseList "case.list" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor];
    /// Places or widens a hold.
    54 HoldPlace "hold.place" [Custodian UnitHead Legal Head]
        => 31 keeping::hold::{PlaceHold, place} in Box
           about [scope.items ..BATCH_ITEMS_MAX, Hold hold] answers from_hold runs on_full_disk;
    /// Takes one of the two steps that release a hold.
    55 HoldRelease "hold.release" [Legal Head]
        => 32 keeping::hold::{ReleaseHold, sign_release} about [Hold hold] answers from_hold
           signs hold::ReleaseHoldRequest { hold: HoldId = hold_id, reason: String };
    /// Takes back the first step of a release, which was disowned.
    326 HoldKeep "hold.keep" [];
    /// Reads one hold.
    56 HoldShow "hold.show" [Custodian UnitHead Legal Archivist Approver Head Inspector Auditor];
    /// Lists holds.
    57 HoldList "hold.list" [Custodian UnitHead Legal Archivist Approver Head Inspector Auditor];
    /// Proposes a correction.
    58 CorrectionPropose "correction.propose" [Legal Head]
        => 33 keeping::correction::{ProposeCorrection, propose}
           about {propose => propose.mistake.item(); Mistake = propose.mistake.name()} answers from_correction
           signed by own_text;
    /// Approves a correction.
    59 CorrectionApprove "correction.approve" [Legal Head]
        => 34 keeping::correction::{ApproveCorrection, approve}
           about {approve => []; Correction = approve.correction.0} answers from_correction
           signs correction::ApproveCorrectionRequest { correction: CorrectionId = correction_id };
    /// Withdraws a correction that is not yet in force.
    60 CorrectionWithdraw "correction.withdraw" [Legal Head]
        => 35 keeping::correction::{WithdrawCorrection, withdraw}
           about {withdraw => []; Correction = withdraw.correction.0} answers from_correction;
    /// Lets time pass in a trial cluster.
    107 ClockAdvance "clock.advance" [Ops]
        => 86 tick::{AdvanceClock, advance_trial_clock}
           about {advance => []; AdvancedMs = advance.by_ms.unsigned_abs()}
           call cluster::AdvanceClockRequest { by_ms = advance_ms, reason };
    /// Lists corrections, or reads one.
    106 CorrectionList "correction.list" [Custodian UnitHead Legal Archivist Head Inspector Auditor];

    /// Issues a device: the giver's step.
    67 DeviceIssue "device.issue" [Custodian]
        => 46 field::device_rules::{OfferDevice, offer_device} act {offer => offer.way.givers_act()} about [Device device];
    /// Hands a device over to another person: the giver's step.
    68 DeviceHandOver "device.hand-over" [Recorder Custodian UnitHead Legal];
    /// Returns a device to the store: the giver's step.
    69 DeviceReturn "device.return" [Recorder Custodian UnitHead Legal];
    /// Accepts a device or declines it: the receiver's step.
    70 DeviceAccept "device.accept" [Recorder Custodian UnitHead Legal]
        => 47 field::device_rules::{AnswerOffer, answer_offer} about [Device device];
    /// Reports a device lost.
    71 DeviceReportLoss "device.report-loss" [Recorder Custodian UnitHead Legal]
        => 48 field::device_rules::{ReportLoss, report_loss} about [Device device]
           call device::ReportLossRequest { device = device_id, noticed_at = noticed_unix_ms, circumstances };
    /// Reports a device's fault.
    72 DeviceReportFault "device.report-fault" [Recorder Custodian UnitHead Legal]
        => 49 field::device_rules::{ReportFault, report_fault} about [Device device]
           call device::ReportFaultRequest { device = device_id, found_at = found_unix_ms, fault, reported_to };
    /// Confirms a device's fault.
    73 DeviceConfirmFault "device.confirm-fault" [UnitHead]
        => 50 field::device_rules::{ConfirmFault, confirm_fault} about [Device device]
           call device::ConfirmFaultRequest { device = device_id };
    /// Sends a device for repair.
    74 DeviceRepair "device.repair" [Custodian]
        => 51 field::device_rules::{SendToRepair, send_to_repair} about [Device device]
           call device::SendToRepairRequest { device = device_id, repairer, un_ingested, explanation };
    /// Takes back a device that was repaired or found.
    75 DeviceRestore "device.restore" [Custodian Secrecy]
        => 52 field::device_rules::{RestoreDevice, restore_to_store} about [Device device]
           call device::RestoreDeviceRequest { device = device_id, note };
    /// Records what was seen when a device was docked.
    76 DeviceDock "device.dock" [Station Custodian]
        => 53 field::device::docking::{DockDevice, record_docking} about [Device device];
    /// Appends a correction to a device's register.
    77 DeviceCorrect "device.correct" [Custodian]
        => 54 field::device_rules::{CorrectEntry, correct_register_entry} about [Device device]
           call device::CorrectEntryRequest { device = device_id, entry, field, value, reason };
    /// Reads a device's register, and which devices were not collected.
    78 DeviceLedger "device.ledger" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor Secrecy];
    /// Clears a person of devices.
    79 DeviceClearance "device.clearance" [Custodian UnitHead]
        => 55 field::clearance::{ClearPerson, record_clearance} about [Principal person]
           call device::ClearPersonRequest { person = principal_id };
    /// Names the custodian or a deputy of a unit, or the custodian of a device.
    80 KeeperName "unit.keeper" [UnitHead Head]
        => 56 field::keeper::{NameKeeper, appoint_custodian} about [Unit unit, Principal principal]
           call device::NameKeeperRequest {
               unit = unit_id, device = device_id, principal = principal_id, from = from_unix_ms, until = until_unix_ms,
           };
    /// Says that a notice was seen.
    81 NoticeAcknowledge "notice.acknowledge" [UnitHead Head]
        => 65 field::notice::{AcknowledgeNotice, acknowledge} about [Unit unit]
           call activity::AcknowledgeNoticeRequest { unit = unit_id, notice = number, opinion };
    /// Opens an activity.
    82 ActivityOpen "activity.open" [Recorder Custodian UnitHead Legal]
        => 57 field::activity_rules::{OpenActivity, open} in Box about [Activity activity, Unit unit];
    /// Adds a phase to an activity.
    83 ActivityPhase "activity.phase" [Recorder Custodian UnitHead Legal]
        => 58 field::activity_rules::{AddPhase, add_phase} about [Activity activity];
    /// Says when an activity ended, or another instant that deadlines are counted from.
    84 ActivityMoment "activity.moment" [Recorder Custodian UnitHead Legal]
        => 59 field::activity_rules::{SetMoment, set_event_time} about [Activity activity];
    /// Corrects an activity.
    85 ActivityCorrect "activity.correct" [Recorder Custodian UnitHead Legal]
        => 60 field::activity_rules::{CorrectActivity, correct} about [Activity activity];
    /// Attaches an item to an activity, or takes it out.
    86 ActivityAttach "activity.attach" [Recorder Custodian UnitHead Legal]
        => 61 field::activity_rules::{AttachItem, attach_or_detach_item} about [item, Activity activity];
    /// Records an interruption.
    87 ActivityInterruption "activity.interruption" [Recorder Custodian UnitHead Legal]
        => 62 field::interruption::{RecordInterruption, record_interruption} in Box
           about {record => record.referenced_items(); Activity = &record.activity};
    /// Records an exemption.
    88 ActivityExempt "activity.exempt" [Recorder Custodian UnitHead Legal]
        => 63 field::exemption::{RecordExemption, record_exemption} in Box
           about {record => record.work_record; Activity = &record.activity};
    /// Files a statement with an interruption or an exemption.
    89 ActivityFile "activity.file" [Recorder Custodian UnitHead Legal]
        => 64 field::statement::{FileStatement, file_statement} about [item, Activity activity];
    /// Keeps everything of an activity without end, for one of the profile's reasons.
    200 ActivityTrigger "activity.trigger" [Custodian UnitHead Legal]
        => 170 field::long_term::{TriggerActivity, set_activity_trigger} about [Activity activity]
           call activity::TriggerActivityRequest { activity = activity_id, code, basis };
    /// Confirms why footage came late, or refuses it.
    201 ActivityDelay "activity.confirm-delay" [UnitHead Head]
        => 171 field::delay::{AnswerDelay, confirm_or_reject_delay} about [Activity activity];
    /// Reads activities, their gaps, deadlines and registers.
    90 ActivityShow "activity.show" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor System];
    /// Proposes a batch of items for disposal.
    91 DisposalPropose "disposal.propose" [Legal Archivist]
        => 71 disposal::{ProposeDisposal, propose}
           about {propose => propose.items.iter().take(limits::DISPOSAL_ITEMS_MAX).map(|proposed| proposed.item);}
           answers from_disposal runs on_full_disk
        => 450 disposal::series::{ProposeSeries, propose_batch_in_series}
           about {propose => propose.batch.items.iter().take(limits::DISPOSAL_ITEMS_MAX).map(|proposed| proposed.item);}
           answers from_disposal runs on_full_disk;
    /// Approves a batch: legal first, then the head.
    92 DisposalApprove "disposal.approve" [Legal Head]
        => 72 disposal::{ApproveDisposal, approve} about [Batch batch] answers from_disposal runs on_full_disk
           signed by own_text;
    /// Withdraws a batch that is not executed.
    93 DisposalWithdraw "disposal.withdraw" [Legal Archivist Head]
        => 73 disposal::{WithdrawDisposal, withdraw} about [Batch batch] answers from_disposal;
    /// Executes an approved batch.
    94 DisposalExecute "disposal.execute" [Custodian Archivist]
        => 74 disposal::{ExecuteDisposal, execute} in Box about [Batch batch] answers from_disposal
           runs on_full_disk
           signs disposal::ExecuteDisposalRequest {
               batch: BatchId = disposal_id, supervisors: Vec<PrincipalId> as "supervisor",
           };
    /// Signs, as a supervisor, that a batch is gone.
    95 DisposalSign "disposal.sign" [Custodian UnitHead Legal Archivist Approver Head Inspector]
        => 75 disposal::{SignDisposal, sign_as_supervisor} about [Batch batch] answers from_disposal runs on_full_disk
           signs disposal::SignDisposalRequest { batch: BatchId = disposal_id };
    /// Erases on a disk what a batch names.
    96 DisposalErase "disposal.erase" []
        => 76 disposal::erasure::{NoteErasure, note_disk_progress} in Box
           about {note => []; Disk = note.disk.as_bytes().as_slice(), Order = &note.order} answers Followed;
    /// Gives a replica's word that it holds no key of a batch.
    97 DisposalAttest "disposal.attest" []
        => 77 disposal::erasure::{AttestKeys, record_key_erasure_attestation} in Box about [Batch batch];
    /// Closes a disk or replica as lost, wiped or destroyed.
    98 DisposalCloseLost "disposal.close-lost" [Legal Archivist Head]
        => 78 disposal::erasure::{CloseLost, sign_close_as_lost}
           about {lost => []; Finding = lost.keeper.to_message().render_frozen_wording()} runs on_full_disk signed by own_text;
    /// Sweeps rows that disposed items left.
    99 DisposalSweep "disposal.sweep" []
        => 79 disposal::erasure::{SweepDisposed, sweep_leftover_rows} answers Swept;
    /// Reads one batch or removal and its certificate.
    100 DisposalShow "disposal.show" [Custodian UnitHead Legal Archivist Approver Head Inspector Auditor Secrecy];
    /// Lists batches or removals.
    101 DisposalList "disposal.list" [Custodian UnitHead Legal Archivist Approver Head Inspector Auditor Secrecy];
    /// Asks what a proposal would be told, item by item.
    102 DisposalPlan "disposal.plan" [Legal Archivist];
    /// Shows a disk a permit that does not verify.
    103 PermitShow "permit.show" [];
    /// Proposes a profile or a new version of one.
    61 ProfilePropose "profile.propose" [Security]
        => 41 organisation::proposal::{ProposeProfile, propose_profile}
           about {propose => []; ProfileText = truncate_text(&propose.toml, limits::NAME_BYTES_MAX)} signed by own_text;
    /// Approves a version that was proposed.
    62 ProfileApprove "profile.approve" [Legal Head]
        => 42 organisation::proposal::{ApproveProfile, approve_profile} about [Profile profile]
           signs profile::ApproveProfileRequest {
               profile: ProfileName = name, proposal: RecordSeq = proposal_record_seq as "record",
           };
    /// Withdraws a version before it takes effect.
    63 ProfileWithdraw "profile.withdraw" [Legal Head Security]
        => 43 organisation::proposal::{WithdrawProfile, withdraw_profile_proposal} about [Profile profile]
           call profile::WithdrawProfileRequest { profile = name, reason };
    /// Counts what a version would do to stored items.
    64 ProfilePreview "profile.preview" [Legal Head Security Auditor];

    /// Makes a deputy the head, by a document.
    140 MandateAppoint "mandate.appoint" [Security]
        => 120 request::mandate::{GiveMandate, give}
           act {give => request::mandate::act_for_giving(give.kind)} about [Principal holder] signed by own_text;
    /// Lends one's own right to decide.
    141 MandateDelegate "mandate.delegate" [Approver Head];
    /// Says that an appointment is what its document says.
    142 MandateConfirm "mandate.confirm" [Legal Head]
        => 121 request::mandate::{ConfirmMandate, confirm} about [Principal holder]
           signed_call mandate::ConfirmAppointmentRequest {
               holder: PrincipalId, mandate: RecordSeq = mandate_record_seq as "record",
           };
    /// Ends a mandate before its time.
    143 MandateRevoke "mandate.revoke" [Legal Approver Head Security]
        => 122 request::mandate::{RevokeMandate, revoke} about [Principal holder] runs on_full_disk
           call mandate::RevokeMandateRequest { holder, mandate = mandate_record_seq, reason };
    /// Lists mandates.
    144 MandateList "mandate.list" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Security Auditor];
    /// Withdraws one's own request.
    145 RequestWithdraw "request.withdraw" [Recorder Custodian UnitHead Legal Inspector]
        => 123 request::{WithdrawRequest, withdraw} about [Request request] answers from_request;
    /// Takes an approval or a grant back.
    146 RequestRevoke "request.revoke" [UnitHead Legal Approver Head]
        => 124 request::{RevokeRequest, revoke} about [Request request] answers from_request runs on_full_disk;
    /// Ends a request that was not decided in time, or a grant that ran out.
    147 RequestLapse "request.lapse" [];
    /// Files a signed form as an approval.
    148 PaperFile "request.file-paper" [Custodian UnitHead Legal Archivist]
        => 125 request::approval::{FilePaper, file_paper_approval} about [form, Request request] answers from_request;
    /// Attests to having seen a signed form.
    149 PaperAttest "request.attest-paper" [Custodian UnitHead Legal Archivist Approver Head]
        => 126 request::approval::{AttestPaper, attest_paper_approval} about [Request request] answers from_request
           signs request::AttestPaperRequest {
               request: RequestId = request_id, paper: RecordSeq = paper_record_seq as "record",
           };
    /// Enters an oral approval.
    150 OralEnter "request.enter-oral" [Legal]
        => 127 request::approval::{EnterOral, enter_oral_approval} about [Request request] answers from_request
           signs request::EnterOralApprovalRequest {
               request: RequestId = request_id, approver: PrincipalId, witness: PrincipalId,
               said_at: UnixMillis = said_at_unix_ms as "said-at", reason: String,
           };
    /// Confirms an oral approval.
    151 OralConfirm "request.confirm-oral" [UnitHead Legal Approver Head]
        => 128 request::approval::{ConfirmOral, confirm_oral_approval} about [Request request] answers from_request
           signs request::ConfirmOralApprovalRequest { request: RequestId = request_id };
    /// Finds an oral approval that was not confirmed in time.
    152 OralOverdue "request.oral-overdue" [];
    /// Hands items to somebody to look at.
    153 ListGive "list.give" [Recorder Custodian UnitHead]
        => 129 request::viewlist::{GiveList, assign_to_viewer} about [items ..REQUEST_ITEMS_MAX, Principal viewer]
           call request::GiveViewListRequest { viewer, items = item_ids, document, until = until_unix_ms };
    /// Closes such a list.
    154 ListClose "list.close" [Recorder Custodian UnitHead Legal Head Inspector]
        => 130 request::viewlist::{CloseList, close} about [Principal viewer]
           call request::CloseViewListRequest { viewer, list = list_record_seq, result };
    /// Reads such lists.
    155 ListShow "list.show" [Recorder Custodian UnitHead Legal Head Inspector Auditor];
    /// Proposes a new name of a unit, a merger, a split or an abolition.
    130 UnitPropose "unit.propose" [Security]
        => 110 organisation::unit_change::{ProposeUnitChange, propose} in Box
           about {propose => (Vec::new(), organisation::unit_change::change_facts_without_proposal(&propose.change))};
    /// Approves what becomes of units.
    131 UnitApprove "unit.approve" [Legal Head]
        => 111 organisation::unit_change::{ApproveUnitChange, approve} about [Proposal proposal]
           signed_call organisation::ApproveUnitChangeRequest { proposal: RecordSeq = proposal_record_seq as "record" };
    /// Withdraws a change of units before it takes effect.
    132 UnitWithdraw "unit.withdraw" [Legal Head Security]
        => 112 organisation::unit_change::{WithdrawUnitChange, withdraw} about [Proposal proposal]
           call organisation::WithdrawUnitChangeRequest { proposal = proposal_record_seq, reason };
    /// Counts what a change of units would move.
    133 UnitPlan "unit.plan" [Legal Head Security Auditor];
    /// Puts a change of units in effect.
    134 UnitChange "unit.change" [];
    /// Offers a case to another unit: the giver's step.
    135 CaseOffer "case.offer" [UnitHead Legal]
        => 113 keeping::transfer::{OfferCase, offer} about [Case case, ToUnit to]
           call case::OfferCaseRequest { case = case_id, to = to_unit_id, reason, document };
    /// Takes a case that is offered, or ends the offer.
    136 CaseAccept "case.accept" [UnitHead Legal]
        => 114 keeping::transfer::{AnswerCase, accept_or_decline_offer} about [Case case];
    /// Notes that somebody leaves, or takes it back.
    137 PrincipalLeave "principal.leave" [Security]
        => 115 organisation::leave::{LeavePrincipal, schedule_departure} about [Principal person, Receiver to]
           call organisation::LeavePrincipalRequest {
               person = principal_id, on = on_unix_ms, to = to_principal_id, reason,
           }
        => 116 organisation::leave::{StayPrincipal, cancel_departure} about [Principal person]
           call organisation::StayPrincipalRequest { person = principal_id, reason };
    /// Reads what waits for somebody.
    138 PrincipalTasks "principal.tasks" [UnitHead Head Security Auditor];
    /// Ends the access of somebody whose date has come.
    139 PrincipalLeft "principal.left" [];
    /// Records a draw of a sample, or asks what one would select from.
    160 DrawRecord "draw.record" [UnitHead Legal Head Inspector]
        => 131 inspection::draw::{RecordDraw, count_population_and_record_draw} in Box
           about {record => []; Query = truncate_text(&item::query::describe_query(&record.query), limits::TEXT_BYTES_MAX)}
           answers from_draw_preparation;
    /// Commits a voter to its share of a draw.
    161 DrawCommit "draw.commit" []
        => 132 inspection::draw::{CommitDraw, accept_voter_commitment} in Box about [Draw draw] answers from_draw;
    /// Reveals a voter's share of a draw.
    162 DrawReveal "draw.reveal" []
        => 133 inspection::draw::{RevealDraw, accept_revealed_share} about [Draw draw] answers from_draw;
    /// Takes a draw further: commitments stand, it is drawn, overdue or void.
    163 DrawAdvance "draw.advance" [];
    /// Reads one draw, what it selected and what proves it.
    164 DrawShow "draw.show" [UnitHead Legal Head Inspector Auditor];
    /// Lists draws and targeted inspections.
    165 DrawList "draw.list" [UnitHead Legal Head Inspector Auditor];
    /// Records that items are inspected because a complaint names them.
    166 InspectionTarget "inspection.target" [UnitHead Legal Head Inspector]
        => 134 inspection::draw::{TargetInspection, record_targeted_inspection}
           about {target => target.items.iter().take(limits::TARGET_ITEMS_MAX).copied(); Way = "targeted"}
           call inspection::TargetItemsRequest { items = item_ids, complaint, reason };
    /// Commits to every row that decides retention.
    177 LedgerDigest "ledger.digest" [];
    /// Enters what was found of an item of an inspection.
    178 InspectionResult "inspection.result" [UnitHead Legal Head Inspector]
        => 145 inspection::{RecordResult, record_item_result} in Box
           about {record => (vec![record.item], inspection::inspection_facts(record.of))};
    /// Says that what was found wrong is put right.
    179 InspectionRectify "inspection.rectify" [Recorder Custodian UnitHead Legal Head Inspector]
        => 146 inspection::{AnswerRectification, report_rectified}
           about {answer => (vec![answer.item], inspection::inspection_facts(answer.of))};
    /// Enters which sanction the office imposed on somebody.
    221 ConsequenceEnter "consequence.enter" [UnitHead Legal Head Inspector]
        => 181 inspection::consequence::{EnterConsequence, record_consequence} in Box
           about {enter => enter.item(); Principal = enter.person.as_str()};
    /// Finds that it was not put right in time.
    180 InspectionOverdue "inspection.overdue" [];
    /// Reads the sheet of an inspection.
    181 InspectionSheet "inspection.sheet" [UnitHead Legal Head Inspector Auditor];
    /// Reads the compliance clock with its outages, and asks what a correction of them would come to.
    182 ClockShow "clock.show" [Legal Head Inspector Ops Security Auditor];
    /// Puts a correction of outages in force.
    183 ClockCorrect "clock.correct" [];
    /// Proposes to replace a voter.
    184 VoterPropose "voter.propose" [Ops]
        => 150 organisation::voters::{ProposeVoter, propose_change} in Box
           about {propose => []; Node = propose.node_names()} runs on_full_disk;
    /// Approves that a voter is replaced.
    185 VoterApprove "voter.approve" [Security]
        => 151 organisation::voters::{ApproveVoter, approve_change} in Box about [Proposal change] runs on_full_disk
           signed by own_text;
    /// Withdraws the replacement of a voter before it is approved.
    186 VoterWithdraw "voter.withdraw" [Ops Security]
        => 152 organisation::voters::{WithdrawVoter, withdraw_change} about [Proposal change]
           call cluster::WithdrawVoterRequest { change = proposal_record_seq, reason };
    /// Proposes to replace the keys that voters share.
    270 KeysPropose "keys.propose" [Ops]
        => 230 organisation::rotation::{ProposeKeys, propose}
           about {propose => []; Key = propose.keys.kek.as_slice()};
    /// Approves that they are replaced.
    271 KeysApprove "keys.approve" [Security]
        => 231 organisation::rotation::{ApproveKeys, approve} about [Proposal rotation] signed by own_text
           call cluster::ApproveKeysRequest { rotation = proposal_record_seq };
    /// Withdraws new keys before they are in force.
    272 KeysWithdraw "keys.withdraw" [Ops Security]
        => 232 organisation::rotation::{WithdrawKeys, withdraw} about [Proposal rotation]
           call cluster::WithdrawKeysRequest { rotation = proposal_record_seq, reason };
    /// Puts new keys in force, once most voters hold them.
    273 KeysChange "keys.change" []
        => 233 organisation::rotation::{StepKeys, advance_key_rotation} in Box act {told => told.step.work.act()}
           about [Proposal step.rotation];
    /// Begins or ends wrapping the keys of items anew.
    274 KeysRewrap "keys.rewrap" [];
    /// Drains a node or a disk, or takes it back into service.
    224 NodeDrain "node.drain" [Ops]
        => 196 organisation::machines::{ChangeMachine, change_service_state} in Box act {change => change.change.act()}
           about {change => []; Node = change.node.to_string()};
    /// Takes a node or a disk that holds nothing out of the cluster for good.
    225 NodeRemove "node.remove" [Ops];
    /// Says that a node or a disk is lost, or how long it has to come back.
    226 NodeLost "node.lost" [Ops];
    /// Has slots spread over all disks, lets that rest, or ends it.
    257 NodeRebalance "node.spread" [Ops];
    /// Carries out several changes of the cluster as they were planned.
    258 ClusterApply "cluster.apply" [Ops]
        => 223 organisation::plans::{ApplyPlan, apply_cluster_plan} in Box;
    /// Releases places that slots left when they went elsewhere.
    227 SlotRelease "slot.release" []
        => 195 disposal::erasure::{ReleaseSlots, order_erasure_of_vacated_slots};
    /// Proposes a machine as a node.
    230 NodePropose "node.propose" [Ops]
        => 200 organisation::admission::{ProposeNode, propose_node} in Box runs on_full_disk;
    /// Approves a node that was proposed.
    231 NodeApprove "node.approve" [Security]
        => 201 organisation::admission::{ApproveNode, approve_node} in Box about [Proposal admission]
           runs on_full_disk signed by own_text;
    /// Withdraws a node before it is approved.
    232 NodeWithdraw "node.withdraw" [Ops Security]
        => 202 organisation::admission::{WithdrawNode, withdraw_node_proposal} about [Proposal admission]
           call cluster::WithdrawNodeRequest { admission = proposal_record_seq, reason };
    /// Renews the certificate that a node shows clients.
    237 CertificateRenew "certificate.renew" []
        => 207 organisation::certificates::{NoteCertificate, record_node_certificate_renewal}
           about {note => []; Node = note.node.to_string()};
    /// Notes which authorities of nodes a node goes by, while one replaces another.
    275 AuthorityChange "authority.change" []
        => 234 organisation::certificates::{NoteAuthorities, record_trusted_authorities};
    /// Begins the group of voters anew, by an order that two people signed.
    247 ClusterRestore "cluster.restore" []
        => 215 organisation::restore::{RestoreCluster, restore_cluster} in Box
           about {restore => []; Node = restore.order.plan.node.to_string()};
    /// Takes a node back that voted before that.
    248 NodeReturn "node.return" []
        => 216 organisation::restore::{ReturnNode, readmit_set_aside_node}
           about {returns => []; Node = returns.node.to_string()};
    /// Takes an encrypted copy of the metadata.
    280 BackupBegin "backup.begin" [Ops]
        => 240 registers::backups::{BeginBackup, begin};
    /// Says that it is complete.
    281 BackupFinish "backup.finish" [Ops]
        => 241 registers::backups::{FinishBackup, finish};
    /// Says that a folder of backups was destroyed.
    282 BackupForget "backup.forget" [Ops]
        => 242 registers::backups::{ForgetFolder, forget_folder};
    /// Add a witness to the policy, or remove one.
    400 WitnessSet "witness.set" [Security]
        => 400 registers::witnesses::{SetWitness, add_or_remove_witness} in Box
           about {set => []; WitnessKey = truncate_text(&set.key, limits::NAME_BYTES_MAX)}
           signs ledger::SetWitnessRequest {
               key: String as "witness", url: String = address as "address", reason: String,
           };
    /// A witness answers otherwise than before.
    401 WitnessNote "witness.note" []
        => 401 registers::witnesses::{NoteWitness, record_witness_standing};
    /// Name the time-stamp authority.
    402 StampAuthority "stamp.authority" [Security]
        => 402 registers::time_stamps::{SetTimeAuthority, set_time_authority} in Box
           about {set => []; ReasonGiven = truncate_text(&set.reason, limits::NAME_BYTES_MAX)} signed by own_text;
    /// The checkpoint of a day got its time-stamp.
    403 StampCheckpoint "stamp.checkpoint" []
        => 403 registers::time_stamps::{StampCheckpoint, record_checkpoint_stamp};
    /// A node found that chunks of items have too few shards left.
    410 ItemLose "item.lose" []
        => 410 loss::{NoteLoss, mark_lost_and_readable_chunks} answers Changed;
    /// Lost items can be read again.
    411 ItemRecover "item.recover" []
        => 411 loss::{RecoverChunks, recover_lost_chunks}
           about [item] answers Changed;
    /// Lists lost items.
    412 LossList "loss.list" [Custodian UnitHead Legal Archivist Head Inspector Ops Auditor];
    /// Signs that lost items will not come back.
    413 LossWriteOff "loss.write-off" [Legal Head]
        => 413 loss::{WriteOff, sign_write_off}
           about [items ..PAGE_ROWS_MAX]
           signs loss::WriteOffLossesRequest {
               items: Vec<ItemId> = item_ids as "lost", archived_too: bool as "archived-too", reason: String,
           };
    /// A restore voids the approvals of a batch or removal.
    414 DisposalVoid "disposal.void" [];
    /// Signs that disposal may go on after a restore.
    415 DisposalResume "disposal.resume" [Legal Head]
        => 415 organisation::after_restore::{ResumeDisposal, sign_disposal_resumption} about [Entry restore]
           signed by own_text call loss::ResumeDisposalRequest { restore = restore_record_seq, reason };
    /// Takes one of the two steps that replace a person whom a disposal or a removal waits for.
    460 DisposalReplace "disposal.replace" [Legal Head]
        => 463 disposal::replacement::{ReplacePerson, sign_person_replacement} about [Before person, After successor]
           answers from_signed runs on_full_disk signed by own_text;
    /// Says which copies one has made or erased.
    461 HolderReport "holder.report" [Station Console]
        => 460 holders::report::{ReportCopies, apply_copies_report}
           about {report => []; Count = (report.held.len() + report.erased.len()) as u64} answers Changed;
    /// Asks for one's own copies and their orders, or what has become of some bytes.
    462 HolderFollow "holder.follow" [Station Console];
    /// Has erased copies as ordered.
    463 HolderErased "holder.erased" [];
    /// Lists stations and consoles with their copies.
    464 HolderList "holder.list" [Custodian UnitHead Legal Archivist Head Auditor Secrecy];
    /// Lets a station send copies that it withholds.
    465 HolderRelease "holder.release" [Secrecy]
        => 461 holders::decisions::{OrderCopies, order_action_on_copies} act {order => order.verb.act()}
           about {order => []; Holder = order.holder.to_string()} signed by own_text;
    /// Has a station check copies, and send what the cluster lacks.
    466 HolderResend "holder.resend" [Custodian Secrecy];
    /// Takes one of the two steps that have a holder erase copies.
    467 HolderErase "holder.erase" [Custodian Secrecy];
    /// Takes one of the two steps that give a holder up.
    468 HolderClose "holder.close" [Legal Archivist Head]
        => 462 holders::decisions::{CloseHolder, sign_holder_closure} about {close => []; Holder = close.holder.to_string()}
           signed by own_text;
    /// Sees the bytes of a removed item again.
    469 SecretSighted "secret.sighted" [];
    /// Files items under the camera whose number they were sealed with, or that two people have named.
    470 ItemRefile "item.refile" [];
    /// Gives a device to another unit.
    517 DeviceMove "device.move" [Custodian]
        => 514 field::device_move::{MoveDevice, give_device_to_unit} about [Device device, ToUnit to]
           call device::MoveDeviceRequest { device = device_id, to = to_unit_id, reason, since = since_unix_ms };
    /// Lists footage that is not filed under the unit which had its camera.
    518 RefilingList "refiling.list" [Custodian UnitHead Legal Head Inspector Auditor];
    /// Takes one of the two steps that file it there.
    519 RefilingSign "refiling.sign" [Legal Head]
        => 515 ingest::refiling::{RefileItems, sign} about [items ..BATCH_ITEMS_MAX, ToUnit to] answers from_signed
           signs catalog::RefileItemsRequest {
               to: UnitId = to_unit_id as "unit", items: Vec<ItemId> = item_ids as "item", reason: String,
           };
    /// Files an item and its parts under another unit, after the second step.
    520 RefilingApply "refiling.apply" [];
    /// A disk came back with shards that it had erased, and erased them again.
    416 DisposalEraseAgain "disposal.erase-again" []
        => 416 disposal::erasure::{NoteErasedAgain, record_erasure_of_leftover_shards} about [Order order];
    /// Gives a disk of a lost node to another node.
    417 DiskTransfer "disk.transfer" [Ops Security]
        => 417 organisation::disk_transfer::{TransferDisk, sign_disk_transfer} in Box
           about {transfer => []; Disk = transfer.disk.as_bytes().as_slice()}
           signs loss::TransferDiskRequest { disk: DiskId = disk_id, to: NodeId = node_id as "node", reason: String };
    /// Corrects the times, the type or the blanks with which an item was sealed.
    420 ItemCorrect "item.correct" [Custodian Legal]
        => 420 ingest::statement::{CorrectItem, correct_item_description} about [item]
           call catalog::CorrectItemRequest {
               item = item_id, start = recorded_start_unix_ms, end = recorded_end_unix_ms, media_type, reason,
               blanks,
           };
    /// Takes one of the two steps that correct the camera of items.
    526 ItemCorrectCamera "item.correct-camera" [Legal Head]
        => 522 ingest::camera::{CorrectCamera, sign_camera_correction} about [items ..BATCH_ITEMS_MAX, Device device] answers from_signed
           signs catalog::CorrectCameraRequest {
               device: DeviceId = device_id, items: Vec<ItemId> = item_ids as "item", reason: String,
           };
    /// A recording that is an item has come again under another name or time.
    421 ItemRepeat "item.repeat" [];
    /// Says by which numbers stations know a device.
    430 DeviceNumber "device.number" [Custodian]
        => 430 field::device_rules::{NumberDevice, set_device_numbers} about [Device device];
    /// Lets a station delete from a device the files of items that the cluster has.
    431 DeviceClear "device.clear" [Station]
        => 431 field::device::docking::{ClearDevice, record_file_deletion} about [items ..BATCH_ITEMS_MAX, Device device]
           call station::ClearDeviceRequest { device = device_id, docking = docking_id, items = item_ids };
    /// Records what became of the files of a docking.
    432 DeviceFinishDocking "device.finish-docking" [Station]
        => 432 field::device::docking::{FinishDocking, finish_docking} about [Device device]
           call station::FinishDockingRequest {
               device = device_id, docking = docking_id, docked_at = station_time_unix_ms, un_ingested, deleted,
           };
    /// Reads the agency's cameras with their numbers, and who holds those of one unit.
    433 StationRoster "station.roster" [Station];
    /// Says how a station is.
    434 StationReport "station.report" [Station]
        => 433 field::station::{ReportStation, record_station_report} in Box about [Unit unit] answers Changed;
    /// Lists stations, and cameras that were not docked.
    435 StationList "station.list" [Custodian UnitHead Head Inspector Ops Auditor];
    /// Proposes an off-site archive, other settings for it, or its removal.
    440 ArchivePropose "archive.propose" [Ops]
        => 440 archive::{ProposeArchive, propose} in Box
           about {propose => []; Archive = truncate_text(&propose.name, limits::NAME_BYTES_MAX)};
    /// Approves that.
    441 ArchiveApprove "archive.approve" [Security]
        => 441 archive::{ApproveArchive, approve} about [Proposal proposal] signed by own_text
           call archive::ApproveArchiveRequest { proposal = proposal_record_seq };
    /// Withdraws such a proposal.
    442 ArchiveWithdraw "archive.withdraw" [Ops Security]
        => 442 archive::{WithdrawArchive, withdraw} about [Proposal proposal]
           call archive::WithdrawArchiveRequest { proposal = proposal_record_seq };
    /// Has an archive read back.
    443 ArchiveVerify "archive.verify" [Ops Auditor]
        => 443 archive::{VerifyArchive, request_verification}
           call archive::VerifyArchiveRequest { name };
    /// A node says what it did for an archive. Only the end of a read-back is recorded.
    444 ArchiveNote "archive.note" []
        => 444 archive::notes::{NoteArchive, apply_archive_note} in Box
           act {told => told.note.act()} answers Changed;
    /// An archive no longer holds the keys of disposed or removed items.
    445 ArchiveErase "archive.erase" [];
    /// A node stores narrow chunks in a wider scheme. Only a refusal is recorded.
    480 ItemReencode "item.reencode" []
        => 470 relocation::{ReencodeChunks, commit_reencoded_chunks} about [item] answers Changed;
    /// An archive holds a history that this cluster does not descend from.
    447 ArchiveFork "archive.fork" [];
    /// Signs that such a history may be deleted from an archive.
    448 ArchiveDiscard "archive.discard" [Legal Head]
        => 445 archive::forks::{DiscardHistory, sign_discard}
           about {discard => []; Archive = truncate_text(&discard.archive, limits::NAME_BYTES_MAX)}
           signed_call archive::DiscardHistoryRequest {
               archive: String = name, history: String, records: u64, reason: String,
           };
    /// Reports a restore drill.
    449 ArchiveDrill "archive.drill" [Ops Auditor]
        => 446 archive::drills::{RecordDrill, record_drill} about [Entry archive];
    /// Quarantines items that were erased in a history which a restore lost. During the freeze, operators and security officers may too.
    481 ItemQuarantine "item.quarantine" [Legal Secrecy]
        => 471 organisation::erased::{QuarantineErased, quarantine_erased_items} about [items ..PAGE_ROWS_MAX]
           answers Changed
        => 520 organisation::erased::{ReportErased, quarantine_from_disk_report} about [items ..PAGE_ROWS_MAX] answers Changed;
    /// Withdraws a derived item, so that it is never handed out.
    482 ItemWithdraw "item.withdraw" [Recorder Custodian UnitHead Legal Archivist]
        => 474 keeping::withdrawal::{WithdrawItem, withdraw_derived_item} about [item]
           call catalog::WithdrawItemRequest { item = item_id, reason };
    /// Announces or ends the maintenance of nodes.
    490 NodeMaintenance "node.maintenance" [Ops]
        => 472 organisation::maintenance::{AnnounceMaintenance, announce};
    /// Limits background work on a district's line, or removes the limit.
    515 LineLimit "line.limit" [Ops]
        => 512 organisation::lines::{LimitLine, set_bandwidth_limit};
    /// Sets over how many districts a new volume spreads.
    516 VolumeSpan "volume.span" [Ops]
        => 513 organisation::lines::{SetSpan, record_volume_district_span} in Box;
    /// Orders nodes to give up the catalogue, or to take it.
    524 NodeKind "node.kind" [Ops]
        => 518 organisation::kinds::{SetKind, record_node_kind_change} in Box runs on_full_disk;
    /// Records a jump of most voters' wall clocks.
    491 ClockJump "clock.jump" [];
    /// Records that an archive has new copies of items.
    492 ArchiveCopy "archive.copy" [];
    /// Something in an archive is missing or changed.
    446 ArchiveDamage "archive.damage" [];
    /// The cluster takes the next batch of a series that was executed or withdrawn.
    451 DisposalCarryOut "disposal.carry-out" []
        => 451 disposal::series::{CarryOutSeries, carry_out_next_batch} in Box about [Batch series] answers Changed;
    /// Sets how much a principal or a unit may send and store.
    452 QuotaSet "quota.set" [Ops]
        => 452 item::quota::{SetQuota, set} runs on_full_disk;
    /// A node says how much room the disks have.
    453 RoomNote "room.note" []
        => 453 item::quota::{NoteRoom, store_cluster_free_bytes} answers Changed;
    /// An original got its SM3 digest.
    404 ItemSm3 "item.sm3" []
        => 404 item::sm3::{NoteSm3, record_digest} about [item];
    /// A node says what a disk holds that restored metadata does not know.
    283 OrphanNote "stray.note" []
        => 243 organisation::orphans::{NoteOrphans, record_found_orphans};
    /// Lists that.
    284 OrphanShow "stray.show" [Legal Head Ops Security Auditor];
    /// Lets volumes name the disks where their slots were found.
    285 OrphanAdopt "stray.adopt" [Ops Security]
        => 244 organisation::orphans::{AdoptOrphans, sign_adoption} in Box signed by own_text;
    /// Has shards of unknown items erased.
    286 OrphanDispose "stray.dispose" [Legal Head]
        => 245 organisation::orphans::{DisposeOrphans, sign_disposal} about [items ..ERASE_TARGETS_MAX]
           signs backup::DisposeStraysRequest { items: Vec<ItemId> = item_ids as "stray", reason: String };
    /// Records that a device was sealed by hand because a state secret may be on it, and was not uploaded.
    170 SecretSealDevice "secret.seal-device" [Recorder Station Custodian UnitHead Legal Secrecy]
        => 140 field::device_rules::{SealDevice, record_device_sealed} about [Device device]
           call secret::SealDeviceRequest { device = device_id, envelope, found_by, reason, activity = activity_id };
    /// Proposes a removal to a classified carrier, or asks what a proposal would be told.
    171 SecretPropose "secret.propose" [Custodian Legal Secrecy]
        => 141 disposal::removal::{ProposeRemoval, propose} in Box about [items ..REMOVAL_ITEMS_MAX]
           answers from_removal;
    /// Approves a removal: the secrecy office first, then the head.
    172 SecretApprove "secret.approve" [Head Secrecy]
        => 142 disposal::removal::{StepRemoval, apply_step} act {step => disposal::removal::step_act(&step.step)}
           about [Removal removal] answers from_removal signed by own_text;
    /// Withdraws a removal that is not executed.
    173 SecretWithdraw "secret.withdraw" [Custodian Legal Head Secrecy];
    /// Files what the receiver of a carrier signed.
    174 SecretSign "secret.sign" [Custodian UnitHead Legal Archivist];
    /// Executes a removal.
    175 SecretExecute "secret.execute" [Custodian UnitHead Legal Archivist]
        => 143 disposal::removal::{ExecuteRemoval, execute} in Box about [Removal removal] answers from_removal
           signed by own_text;
    /// Ticks a copy of what was removed off as destroyed.
    176 SecretCopy "secret.copy" [Custodian UnitHead Legal Archivist Secrecy];
    /// Reads registers of what was shown and handed out.
    210 RegisterShow "register.show" [Custodian UnitHead Legal Archivist Approver Head Inspector Auditor];
    /// Reads what the figures of a period count.
    211 FiguresShow "figures.show" [Custodian UnitHead Legal Head Inspector Auditor];
    /// Issues the report on a month, or a correction of it.
    521 ReportIssue "report.issue" [Legal Head Inspector]
        => 516 audit::issued::{IssueReport, issue_report} about {report => []; Count = report.lines.len() as u64};
    /// Reads a trail of responsibility.
    212 TrailShow "trail.show" [UnitHead Legal Head Inspector Auditor];
    /// Reads the feed of events.
    500 EventList "event.list" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor Secrecy System];
    /// Says who was on which matter from when to when, or asks what that would do.
    501 MatterPost "matter.post" [System]
        => 500 tagging::post::{PostMatters, post_matters} about {post => []; Count = post.matters.len() as u64}
           answers Changed;
    /// A recording may belong to a matter, and a person has to say.
    502 MatterDoubt "matter.doubt" [];
    /// Says so, or lists such recordings.
    503 MatterAnswer "matter.answer" [Recorder Custodian UnitHead Legal]
        => 501 tagging::doubts::{AnswerDoubts, answer_doubts} about [items ..BATCH_ITEMS_MAX]
           call matter::AnswerDoubtsRequest { items = item_ids, activity = activity_id };
    /// Lets a custodian bring in the footage of an old store.
    504 TakeoverOpen "takeover.open" [Legal Head]
        => 502 ingest::takeover::{OpenTakeover, open}
           about {open => []; Takeover = truncate_text(&open.name, limits::NAME_BYTES_MAX)}
           signed_call takeover::OpenTakeoverRequest {
               name: String as "takeover", system: String, custodian: PrincipalId = principal_id,
           };
    /// Takes one of the two steps that count its retention from the recording.
    505 TakeoverBackdate "takeover.backdate" [Legal Head]
        => 503 ingest::takeover::{BackdateTakeover, sign_backdating}
           about {step => []; Takeover = truncate_text(&step.name, limits::NAME_BYTES_MAX)}
           signed_call takeover::BackdateTakeoverRequest { name: String as "takeover", reason: String };
    /// Ends a takeover with its report.
    506 TakeoverFinish "takeover.finish" [Custodian]
        => 504 ingest::takeover::{FinishTakeover, finish}
           about {end => []; Takeover = truncate_text(&end.name, limits::NAME_BYTES_MAX)}
           signed_call takeover::FinishTakeoverRequest {
               name: String as "takeover", report: Sha256Digest = report_sha256, taken: u64, different: u64, missing: u64,
               not_taken: u64 as "not-taken", not_in_index: u64 as "not-in-index",
           };
    /// Lists takeovers.
    507 TakeoverList "takeover.list" [Custodian Legal Archivist Head Inspector Auditor];
}
