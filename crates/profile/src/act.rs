//! Everything that anybody can ask the cluster to do, and the one table of which role may ask it.

use strongroom_types::Role;

macro_rules! acts {
    ($($(#[$doc:meta])* $number:literal $variant:ident $name:literal [$($role:ident)*];)*) => {
        /// An act, as records name it. Numbers are stored and never reused.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, minicbor::Encode, minicbor::Decode)]
        #[cbor(index_only)]
        pub enum Act {
            $($(#[$doc])* #[n($number)] $variant,)*
        }

        impl Act {
            /// Every act.
            pub const ALL: &'static [Self] = &[$(Self::$variant,)*];

            /// Its name in records, such as `item.seal`.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* }
            }

            /// Roles that may ask for it. A profile can narrow this, never widen it; no role at all means that
            /// only the cluster itself does it.
            #[must_use]
            pub const fn roles(self) -> &'static [Role] {
                match self { $(Self::$variant => &[$(Role::$role),*],)* }
            }
        }
    };
}

acts! {
    /// Opens an upload.
    1 UploadOpen "upload.open" [Station Recorder Custodian UnitHead Legal Archivist];
    /// Takes an upload over with a new stream.
    2 UploadResume "upload.resume" [Station Recorder Custodian UnitHead Legal Archivist];
    /// Commits progress of an upload.
    3 UploadProgress "upload.progress" [];
    /// Seals an original.
    4 ItemSeal "item.seal" [Station Recorder Custodian UnitHead Legal Archivist];
    /// Fetches the receipt of an item.
    5 ReceiptFetch "receipt.fetch" [Station Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor Secrecy];
    /// Reads one catalogue entry.
    6 ItemShow "item.show" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor Secrecy];
    /// Lists catalogue entries.
    7 ItemList "item.list" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor Secrecy];
    /// Asks what waits for oneself.
    330 InboxList "inbox.list" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy];
    /// Asks a colleague for help with something that was refused.
    331 HelpAsk "help.ask" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy];
    /// Takes such a note out of one's own inbox, with an answer or without.
    332 HelpClose "help.close" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy];
    /// Asks why an item is kept.
    8 ItemExplain "item.explain" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor Secrecy];
    /// Appends a label.
    9 ItemLabel "item.label" [Recorder Custodian UnitHead Legal];
    /// Reads the records of one item.
    10 ItemRecords "item.records" [Custodian UnitHead Legal Archivist Head Inspector Auditor Secrecy];
    /// Asks for footage.
    11 RequestSubmit "request.submit" [Recorder Custodian UnitHead Legal Inspector];
    /// Approves a request.
    12 RequestApprove "request.approve" [UnitHead Legal Approver Head];
    /// Rejects a request.
    13 RequestReject "request.reject" [UnitHead Legal Approver Head];
    /// Reads one request.
    14 RequestShow "request.show" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor];
    /// Lists requests.
    15 RequestList "request.list" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor];
    /// Begins a copy-out.
    16 CopyOutBegin "copy-out.begin" [Custodian UnitHead Legal Archivist];
    /// Begins a view.
    17 ViewBegin "view.begin" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector];
    /// Reads footage within a session.
    18 SessionRead "session.read" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector];
    /// Ends a session.
    19 SessionEnd "session.end" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector];
    /// Fixes what the package of a request holds, or reads that.
    340 PackageOpen "package.open" [Custodian UnitHead Legal Archivist];
    /// Records the digest of a package.
    341 PackageRecord "package.record" [Custodian UnitHead Legal Archivist];
    /// Files the receipt that the receiver of a package signed.
    342 PackageReceive "package.receive" [Custodian UnitHead Legal Archivist];
    /// Lists what was given to whom.
    343 PackageList "package.list" [Custodian UnitHead Legal Archivist Approver Head Inspector Auditor];
    /// Registers a principal.
    20 PrincipalRegister "principal.register" [Security];
    /// Replaces a principal's key.
    21 PrincipalRotate "principal.rotate" [Security];
    /// Ends a principal's access.
    22 PrincipalRevoke "principal.revoke" [Security];
    /// Lists principals.
    23 PrincipalList "principal.list" [Security Auditor];
    /// Asks who one is, and where one can sign.
    310 WhoAmI "principal.whoami" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy];
    /// Lists names, roles and units of people.
    311 PeopleList "principal.people" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy];
    /// Takes one of the two steps that say where consoles are.
    312 ConsoleSet "console.set" [Head Security];
    /// Reads where consoles are.
    313 ConsoleShow "console.show" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy Console];
    /// Passes on a login that a person's passkey has signed.
    314 LoginOpen "login.open" [Console];
    /// Logs out.
    315 LoginClose "login.close" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy];
    /// Lets a person offer a passkey.
    316 PasskeyInvite "passkey.invite" [Security];
    /// Passes on the passkey of a person who was invited.
    317 PasskeyOffer "passkey.offer" [Console];
    /// Registers a passkey that was offered.
    318 PasskeyRegister "passkey.register" [Security];
    /// Confirms a passkey as the second person; the rule says who may for whom.
    325 PasskeyConfirm "passkey.confirm" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy];
    /// Ends a passkey: one's own, or as a security officer.
    319 PasskeyRevoke "passkey.revoke" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy];
    /// Lists passkeys.
    320 PasskeyList "passkey.list" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy];
    /// Reads what was signed in one's name.
    321 AssentList "assent.list" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy];
    /// Says that one did not sign it.
    322 AssentDisown "assent.disown" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy];
    /// Registers a unit.
    24 UnitAdd "unit.add" [Security];
    /// Lists units.
    25 UnitList "unit.list" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Ops Security Auditor Secrecy];
    /// Registers a device.
    26 DeviceAdd "device.add" [Custodian];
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
    32 ClusterCreate "cluster.create" [];
    /// Takes a node in or changes it.
    33 NodeChange "node.change" [];
    /// Advances the compliance clock.
    34 ClockTick "clock.tick" [];
    /// Records an outage of the compliance clock.
    35 ClockOutage "clock.outage" [];
    /// Connects without a certificate that we know.
    36 Connect "connect" [];
    /// Calls something that does not exist, such as deleting an item.
    37 NoSuchCall "no-such-call" [];
    /// Expires an upload without progress.
    38 UploadExpire "upload.expire" [];
    /// Activates a profile.
    39 ProfileActivate "profile.activate" [];
    /// Finds a shard that is missing, corrupt or lying.
    40 ShardFault "shard.fault" [];
    /// Makes shards good again that had been found bad.
    222 ShardRepair "shard.mend" [];
    /// Ends a pass in which every shard of a disk was looked at.
    223 ScrubFinish "scrub.finish" [];
    /// Asks for such passes now, or has them rest for a while.
    240 ScrubSteer "scrub.steer" [Ops];
    /// Keeps an item until a later date.
    41 ItemExtend "item.extend" [Custodian Legal];
    /// Keeps an item without end, for one of the profile's reasons.
    42 ItemTrigger "item.trigger" [Custodian UnitHead Legal];
    /// Leaves an item to lawful chains only.
    43 ItemRestrict "item.restrict" [Custodian Legal Secrecy];
    /// Ends the restriction of an item.
    44 ItemUnrestrict "item.unrestrict" [Custodian Legal];
    /// Sets the confidentiality of an item.
    45 ItemClassify "item.classify" [Custodian UnitHead Legal Secrecy];
    /// Takes one of the two steps that release an item from quarantine.
    46 QuarantineRelease "quarantine.release" [Custodian UnitHead];
    /// Opens a case.
    47 CaseOpen "case.open" [Recorder Custodian UnitHead Legal];
    /// Binds items to a case.
    48 CaseBind "case.bind" [Recorder Custodian UnitHead Legal];
    /// Says how a case ended.
    49 CaseClose "case.close" [UnitHead Legal];
    /// Archives a case's file for a term.
    50 CaseArchive "case.archive" [Legal Archivist];
    /// Takes a case up again.
    51 CaseReopen "case.reopen" [UnitHead Legal];
    /// Corrects the number of a case.
    220 CaseRenumber "case.renumber" [UnitHead Legal];
    /// Reads one case.
    52 CaseShow "case.show" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor];
    /// Lists cases.
    53 CaseList "case.list" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor];
    /// Places or widens a hold.
    54 HoldPlace "hold.place" [Custodian UnitHead Legal Head];
    /// Takes one of the two steps that release a hold.
    55 HoldRelease "hold.release" [Legal Head];
    /// Takes back the first step of a release, which was disowned.
    326 HoldKeep "hold.keep" [];
    /// Reads one hold.
    56 HoldShow "hold.show" [Custodian UnitHead Legal Archivist Approver Head Inspector Auditor];
    /// Lists holds.
    57 HoldList "hold.list" [Custodian UnitHead Legal Archivist Approver Head Inspector Auditor];
    /// Proposes a correction.
    58 CorrectionPropose "correction.propose" [Legal Head];
    /// Approves a correction.
    59 CorrectionApprove "correction.approve" [Legal Head];
    /// Withdraws a correction that is not yet in force.
    60 CorrectionWithdraw "correction.withdraw" [Legal Head];
    /// Lets time pass in a trial cluster.
    107 ClockAdvance "clock.advance" [Ops];
    /// Lists corrections, or reads one.
    106 CorrectionList "correction.list" [Custodian UnitHead Legal Archivist Head Inspector Auditor];

    /// Issues a device: the giver's step.
    67 DeviceIssue "device.issue" [Custodian];
    /// Hands a device over to another person: the giver's step.
    68 DeviceHandOver "device.hand-over" [Recorder Custodian UnitHead Legal];
    /// Returns a device to the store: the giver's step.
    69 DeviceReturn "device.return" [Recorder Custodian UnitHead Legal];
    /// Accepts a device or declines it: the receiver's step.
    70 DeviceAccept "device.accept" [Recorder Custodian UnitHead Legal];
    /// Reports a device lost.
    71 DeviceReportLoss "device.report-loss" [Recorder Custodian UnitHead Legal];
    /// Reports a device's fault.
    72 DeviceReportFault "device.report-fault" [Recorder Custodian UnitHead Legal];
    /// Confirms a device's fault.
    73 DeviceConfirmFault "device.confirm-fault" [UnitHead];
    /// Sends a device to be mended.
    74 DeviceRepair "device.repair" [Custodian];
    /// Takes a device back that was mended or found.
    75 DeviceRestore "device.restore" [Custodian Secrecy];
    /// Records what was seen when a device was docked.
    76 DeviceDock "device.dock" [Station Custodian];
    /// Appends a correction to a device's register.
    77 DeviceCorrect "device.correct" [Custodian];
    /// Reads a device's register, and which devices were not collected.
    78 DeviceLedger "device.ledger" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor Secrecy];
    /// Clears a person of devices.
    79 DeviceClearance "device.clearance" [Custodian UnitHead];
    /// Names the custodian or a deputy of a unit, or the custodian of a device.
    80 KeeperName "unit.keeper" [UnitHead Head];
    /// Says that a notice was seen.
    81 NoticeAcknowledge "notice.acknowledge" [UnitHead Head];
    /// Opens an activity.
    82 ActivityOpen "activity.open" [Recorder Custodian UnitHead Legal];
    /// Adds a phase to an activity.
    83 ActivityPhase "activity.phase" [Recorder Custodian UnitHead Legal];
    /// Says when an activity ended, or another instant that deadlines are counted from.
    84 ActivityMoment "activity.moment" [Recorder Custodian UnitHead Legal];
    /// Corrects an activity.
    85 ActivityCorrect "activity.correct" [Recorder Custodian UnitHead Legal];
    /// Attaches an item to an activity, or takes it out.
    86 ActivityAttach "activity.attach" [Recorder Custodian UnitHead Legal];
    /// Records an interruption.
    87 ActivityInterruption "activity.interruption" [Recorder Custodian UnitHead Legal];
    /// Records an exemption.
    88 ActivityExempt "activity.exempt" [Recorder Custodian UnitHead Legal];
    /// Files a statement with an interruption or an exemption.
    89 ActivityFile "activity.file" [Recorder Custodian UnitHead Legal];
    /// Keeps everything of an activity without end, for one of the profile's reasons.
    200 ActivityTrigger "activity.trigger" [Custodian UnitHead Legal];
    /// Confirms why footage came late, or refuses it.
    201 ActivityDelay "activity.confirm-delay" [UnitHead Head];
    /// Reads activities, their gaps, deadlines and registers.
    90 ActivityShow "activity.show" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Auditor];
    /// Proposes a batch of items for disposal.
    91 DisposalPropose "disposal.propose" [Legal Archivist];
    /// Approves a batch: legal first, then the head.
    92 DisposalApprove "disposal.approve" [Legal Head];
    /// Withdraws a batch that is not executed.
    93 DisposalWithdraw "disposal.withdraw" [Legal Archivist Head];
    /// Executes an approved batch.
    94 DisposalExecute "disposal.execute" [Custodian Archivist];
    /// Signs, as a supervisor, that a batch is gone.
    95 DisposalSign "disposal.sign" [Custodian UnitHead Legal Archivist Approver Head Inspector];
    /// Erases on a disk what a batch names.
    96 DisposalErase "disposal.erase" [];
    /// Gives a replica's word that it holds no key of a batch.
    97 DisposalAttest "disposal.attest" [];
    /// Closes a disk or replica as lost.
    98 DisposalCloseLost "disposal.close-lost" [Legal Archivist Head];
    /// Sweeps rows that disposed items left.
    99 DisposalSweep "disposal.sweep" [];
    /// Reads one batch or removal and its certificate.
    100 DisposalShow "disposal.show" [Custodian UnitHead Legal Archivist Approver Head Inspector Auditor Secrecy];
    /// Lists batches or removals.
    101 DisposalList "disposal.list" [Custodian UnitHead Legal Archivist Approver Head Inspector Auditor Secrecy];
    /// Asks what a proposal would be told, item by item.
    102 DisposalPlan "disposal.plan" [Legal Archivist];
    /// Shows a disk a permit that does not verify.
    103 PermitShow "permit.show" [];
    /// Proposes a profile or a new version of one.
    61 ProfilePropose "profile.propose" [Security];
    /// Approves a version that was proposed.
    62 ProfileApprove "profile.approve" [Legal Head];
    /// Withdraws a version before it takes effect.
    63 ProfileWithdraw "profile.withdraw" [Legal Head Security];
    /// Counts what a version would do to stored items.
    64 ProfilePreview "profile.preview" [Legal Head Security Auditor];

    /// Makes a deputy the head, by a document.
    140 MandateAppoint "mandate.appoint" [Security];
    /// Lends one's own right to decide.
    141 MandateDelegate "mandate.delegate" [Approver Head];
    /// Says that an appointment is what its document says.
    142 MandateConfirm "mandate.confirm" [Legal Head];
    /// Ends a mandate before its time.
    143 MandateRevoke "mandate.revoke" [Legal Approver Head Security];
    /// Lists mandates.
    144 MandateList "mandate.list" [Recorder Custodian UnitHead Legal Archivist Approver Head Inspector Security Auditor];
    /// Withdraws one's own request.
    145 RequestWithdraw "request.withdraw" [Recorder Custodian UnitHead Legal Inspector];
    /// Takes an approval or a grant back.
    146 RequestRevoke "request.revoke" [UnitHead Legal Approver Head];
    /// Ends a request that was not decided in time, or a grant that ran out.
    147 RequestLapse "request.lapse" [];
    /// Files a signed form as an approval.
    148 PaperFile "request.file-paper" [Custodian UnitHead Legal Archivist];
    /// Attests to having seen a signed form.
    149 PaperAttest "request.attest-paper" [Custodian UnitHead Legal Archivist Approver Head];
    /// Enters an oral approval.
    150 OralEnter "request.enter-oral" [Legal];
    /// Confirms an oral approval.
    151 OralConfirm "request.confirm-oral" [UnitHead Legal Approver Head];
    /// Finds an oral approval that was not confirmed in time.
    152 OralOverdue "request.oral-overdue" [];
    /// Hands items to somebody to look at.
    153 ListGive "list.give" [Recorder Custodian UnitHead];
    /// Closes such a list.
    154 ListClose "list.close" [Recorder Custodian UnitHead Legal Head Inspector];
    /// Reads such lists.
    155 ListShow "list.show" [Recorder Custodian UnitHead Legal Head Inspector Auditor];
    /// Proposes a new name of a unit, a merger, a split or an abolition.
    130 UnitPropose "unit.propose" [Security];
    /// Approves what becomes of units.
    131 UnitApprove "unit.approve" [Legal Head];
    /// Withdraws a change of units before it takes effect.
    132 UnitWithdraw "unit.withdraw" [Legal Head Security];
    /// Counts what a change of units would move.
    133 UnitPlan "unit.plan" [Legal Head Security Auditor];
    /// Puts a change of units in effect.
    134 UnitChange "unit.change" [];
    /// Offers a case to another unit: the giver's step.
    135 CaseOffer "case.offer" [UnitHead Legal];
    /// Takes a case that is offered, or ends the offer.
    136 CaseAccept "case.accept" [UnitHead Legal];
    /// Notes that somebody leaves, or takes it back.
    137 PrincipalLeave "principal.leave" [Security];
    /// Reads what waits for somebody.
    138 PrincipalTasks "principal.tasks" [UnitHead Head Security Auditor];
    /// Ends the access of somebody whose date has come.
    139 PrincipalLeft "principal.left" [];
    /// Records a draw of a sample, or asks what one would select from.
    160 DrawRecord "draw.record" [UnitHead Legal Head Inspector];
    /// Commits a voter to its share of a draw.
    161 DrawCommit "draw.commit" [];
    /// Reveals a voter's share of a draw.
    162 DrawReveal "draw.reveal" [];
    /// Takes a draw further: commitments stand, it is drawn, overdue or void.
    163 DrawAdvance "draw.advance" [];
    /// Reads one draw, what it selected and what proves it.
    164 DrawShow "draw.show" [UnitHead Legal Head Inspector Auditor];
    /// Lists draws and targeted inspections.
    165 DrawList "draw.list" [UnitHead Legal Head Inspector Auditor];
    /// Records that items are inspected because a complaint names them.
    166 InspectionTarget "inspection.target" [UnitHead Legal Head Inspector];
    /// Commits to every row that decides retention.
    177 LedgerDigest "ledger.digest" [];
    /// Enters what was found of an item of an inspection.
    178 InspectionResult "inspection.result" [UnitHead Legal Head Inspector];
    /// Says that what was found wrong is put right.
    179 InspectionRectify "inspection.rectify" [Recorder Custodian UnitHead Legal Head Inspector];
    /// Enters which sanction the office imposed on somebody.
    221 ConsequenceEnter "consequence.enter" [UnitHead Legal Head Inspector];
    /// Finds that it was not put right in time.
    180 InspectionOverdue "inspection.overdue" [];
    /// Reads the sheet of an inspection.
    181 InspectionSheet "inspection.sheet" [UnitHead Legal Head Inspector Auditor];
    /// Reads the compliance clock with its outages, and asks what a correction of them would come to.
    182 ClockShow "clock.show" [Legal Head Inspector Ops Security Auditor];
    /// Puts a correction of outages in force.
    183 ClockCorrect "clock.correct" [];
    /// Proposes to replace a voter.
    184 VoterPropose "voter.propose" [Ops];
    /// Approves that a voter is replaced.
    185 VoterApprove "voter.approve" [Security];
    /// Withdraws the replacement of a voter before it is approved.
    186 VoterWithdraw "voter.withdraw" [Ops Security];
    /// Proposes to replace the keys that voters share.
    270 KeysPropose "keys.propose" [Ops];
    /// Approves that they are replaced.
    271 KeysApprove "keys.approve" [Security];
    /// Withdraws new keys before they are in force.
    272 KeysWithdraw "keys.withdraw" [Ops Security];
    /// Puts new keys in force, once most voters hold them.
    273 KeysChange "keys.change" [];
    /// Begins or ends wrapping the keys of items anew.
    274 KeysRewrap "keys.rewrap" [];
    /// Drains a node or a disk, or takes it back into service.
    224 NodeDrain "node.drain" [Ops];
    /// Takes a node or a disk that holds nothing out of the cluster for good.
    225 NodeRemove "node.remove" [Ops];
    /// Says that a node or a disk is lost, or how long it has to come back.
    226 NodeLost "node.lost" [Ops];
    /// Has slots spread over all disks, lets that rest, or ends it.
    257 NodeRebalance "node.spread" [Ops];
    /// Carries out several changes of the cluster as they were planned.
    258 ClusterApply "cluster.apply" [Ops];
    /// Releases places that slots left when they went elsewhere.
    227 SlotRelease "slot.release" [];
    /// Proposes a machine as a node.
    230 NodePropose "node.propose" [Ops];
    /// Approves a node that was proposed.
    231 NodeApprove "node.approve" [Security];
    /// Withdraws a node before it is approved.
    232 NodeWithdraw "node.withdraw" [Ops Security];
    /// Renews the certificate that a node shows clients.
    237 CertificateRenew "certificate.renew" [];
    /// Notes which authorities of nodes a node goes by, while one replaces another.
    275 AuthorityChange "authority.change" [];
    /// Begins the group of voters anew, by an order that two people signed.
    247 ClusterRestore "cluster.restore" [];
    /// Takes a node back that voted before that.
    248 NodeReturn "node.return" [];
    /// Takes an encrypted copy of the metadata.
    280 BackupBegin "backup.begin" [Ops];
    /// Says that it is complete.
    281 BackupFinish "backup.finish" [Ops];
    /// Says that a folder of backups was destroyed.
    282 BackupForget "backup.forget" [Ops];
    /// Add a witness to the policy, or remove one.
    400 WitnessSet "witness.set" [Security];
    /// A witness answers otherwise than before.
    401 WitnessNote "witness.note" [];
    /// Name the time-stamp authority.
    402 StampAuthority "stamp.authority" [Security];
    /// The checkpoint of a day got its time-stamp.
    403 StampCheckpoint "stamp.checkpoint" [];
    /// A node found that chunks of items have too few shards left.
    410 ItemLose "item.lose" [];
    /// Lost items can be read again.
    411 ItemRecover "item.recover" [];
    /// Lists lost items.
    412 LossList "loss.list" [Custodian UnitHead Legal Archivist Head Inspector Ops Auditor];
    /// Signs that lost items will not come back.
    413 LossWriteOff "loss.write-off" [Legal Head];
    /// A restore voids the approvals of a batch or removal.
    414 DisposalVoid "disposal.void" [];
    /// Signs that disposal may go on after a restore.
    415 DisposalResume "disposal.resume" [Legal Head];
    /// Takes one of the two steps that replace a person whom a disposal or a removal waits for.
    460 DisposalReplace "disposal.replace" [Legal Head];
    /// Says which copies one has made or erased.
    461 HolderReport "holder.report" [Station Console];
    /// Asks for one's own copies and their orders, or what has become of some bytes.
    462 HolderFollow "holder.follow" [Station Console];
    /// Has erased copies as ordered.
    463 HolderErased "holder.erased" [];
    /// Lists stations and consoles with their copies.
    464 HolderList "holder.list" [Custodian UnitHead Legal Archivist Head Auditor Secrecy];
    /// Lets a station send copies that it withholds.
    465 HolderRelease "holder.release" [Secrecy];
    /// Has a station check copies, and send what the cluster lacks.
    466 HolderResend "holder.resend" [Custodian Secrecy];
    /// Takes one of the two steps that have a holder erase copies.
    467 HolderErase "holder.erase" [Custodian Secrecy];
    /// Takes one of the two steps that give a holder up.
    468 HolderClose "holder.close" [Legal Archivist Head];
    /// Sees the bytes of a removed item again.
    469 SecretSighted "secret.sighted" [];
    /// Files items under the camera whose number they were sealed with.
    470 ItemRefile "item.refile" [];
    /// A disk came back with shards that it had erased, and erased them again.
    416 DisposalEraseAgain "disposal.erase-again" [];
    /// Gives a disk of a lost node to another node.
    417 DiskTransfer "disk.transfer" [Ops Security];
    /// Corrects the times or the type with which an item was sealed.
    420 ItemCorrect "item.correct" [Custodian Legal];
    /// A recording that is an item has come again under another name or time.
    421 ItemRepeat "item.repeat" [];
    /// Says by which numbers stations know a device.
    430 DeviceNumber "device.number" [Custodian];
    /// Lets a station delete from a device the files of items that the cluster has.
    431 DeviceClear "device.clear" [Station];
    /// Records what became of the files of a docking.
    432 DeviceFinishDocking "device.finish-docking" [Station];
    /// Reads a unit's devices with their numbers and holders.
    433 StationRoster "station.roster" [Station];
    /// Says how a station is.
    434 StationReport "station.report" [Station];
    /// Lists stations, and cameras that were not docked.
    435 StationList "station.list" [Custodian UnitHead Head Inspector Ops Auditor];
    /// Proposes an off-site archive, other settings for it, or its removal.
    440 ArchivePropose "archive.propose" [Ops];
    /// Approves that.
    441 ArchiveApprove "archive.approve" [Security];
    /// Withdraws such a proposal.
    442 ArchiveWithdraw "archive.withdraw" [Ops Security];
    /// Has an archive read back.
    443 ArchiveVerify "archive.verify" [Ops Auditor];
    /// A node says what it did for an archive. Only the end of a read-back is recorded.
    444 ArchiveNote "archive.note" [];
    /// An archive no longer holds the keys of disposed or removed items.
    445 ArchiveErase "archive.erase" [];
    /// A node stores narrow chunks in a wider scheme. Only a refusal is recorded.
    480 ItemReencode "item.reencode" [];
    /// An archive holds a history that this cluster does not descend from.
    447 ArchiveFork "archive.fork" [];
    /// Signs that such a history may be deleted from an archive.
    448 ArchiveDiscard "archive.discard" [Legal Head];
    /// Reports a restore drill.
    449 ArchiveDrill "archive.drill" [Ops Auditor];
    /// Quarantines items that were erased in a history which a restore lost.
    481 ItemQuarantine "item.quarantine" [Legal Secrecy];
    /// Withdraws a derived item, so that it is never handed out.
    482 ItemWithdraw "item.withdraw" [Recorder Custodian UnitHead Legal Archivist];
    /// Announces or ends the maintenance of nodes.
    490 NodeMaintenance "node.maintenance" [Ops];
    /// Records a jump of most voters' wall clocks.
    491 ClockJump "clock.jump" [];
    /// Records that an archive has new copies of items.
    492 ArchiveCopy "archive.copy" [];
    /// Something in an archive is missing or changed.
    446 ArchiveDamage "archive.damage" [];
    /// The cluster takes the next batch of a series that was executed or withdrawn.
    451 DisposalCarryOut "disposal.carry-out" [];
    /// Sets how much a principal or a unit may send and store.
    452 QuotaSet "quota.set" [Ops];
    /// A node says how much room the disks have.
    453 RoomNote "room.note" [];
    /// An original got its SM3 digest.
    404 ItemSm3 "item.sm3" [];
    /// A node says what a disk holds that restored metadata does not know.
    283 OrphanNote "stray.note" [];
    /// Lists that.
    284 OrphanShow "stray.show" [Legal Head Ops Security Auditor];
    /// Lets volumes name the disks where their slots were found.
    285 OrphanAdopt "stray.adopt" [Ops Security];
    /// Has shards of unknown items erased.
    286 OrphanDispose "stray.dispose" [Legal Head];
    /// Records that a device was sealed by hand because a state secret may be on it, and was not uploaded.
    170 SecretSealDevice "secret.seal-device" [Recorder Station Custodian UnitHead Legal Secrecy];
    /// Proposes a removal to a classified carrier, or asks what a proposal would be told.
    171 SecretPropose "secret.propose" [Custodian Legal Secrecy];
    /// Approves a removal: the secrecy office first, then the head.
    172 SecretApprove "secret.approve" [Head Secrecy];
    /// Withdraws a removal that is not executed.
    173 SecretWithdraw "secret.withdraw" [Custodian Legal Head Secrecy];
    /// Files what the receiver of a carrier signed.
    174 SecretSign "secret.sign" [Custodian UnitHead Legal Archivist];
    /// Executes a removal.
    175 SecretExecute "secret.execute" [Custodian UnitHead Legal Archivist];
    /// Ticks a copy of what was removed off as destroyed.
    176 SecretCopy "secret.copy" [Custodian UnitHead Legal Archivist Secrecy];
    /// Reads registers of what was shown and handed out.
    210 RegisterShow "register.show" [Custodian UnitHead Legal Archivist Approver Head Inspector Auditor];
    /// Reads what the figures of a period count.
    211 FiguresShow "figures.show" [Custodian UnitHead Legal Head Inspector Auditor];
    /// Reads a trail of responsibility.
    212 TrailShow "trail.show" [UnitHead Legal Head Inspector Auditor];
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn machines_and_their_keepers_never_touch_footage() {
        let disposal = Act::ALL.iter().filter(|act| act.name().starts_with("disposal."));
        let disposal = disposal.filter(|act| !matches!(act, Act::DisposalShow | Act::DisposalList));
        let footage = [Act::CopyOutBegin, Act::ViewBegin, Act::SessionRead, Act::RequestSubmit, Act::RequestApprove];
        for act in footage.iter().chain(disposal) {
            for role in [Role::Ops, Role::Security, Role::Auditor, Role::Station] {
                assert!(!act.roles().contains(&role), "{role} may {}", act.name());
            }
        }
        // The secrecy office decides about footage that it never sees.
        assert!(footage.iter().all(|act| !act.roles().contains(&Role::Secrecy)));
    }

    #[test]
    fn a_station_can_do_nothing_but_ingest_dock_and_say_that_a_device_was_sealed() {
        let may: Vec<_> =
            Act::ALL.iter().filter(|act| act.roles().contains(&Role::Station)).map(|act| act.name()).collect();
        assert_eq!(
            may,
            [
                "upload.open",
                "upload.resume",
                "item.seal",
                "receipt.fetch",
                "device.dock",
                "holder.report",
                "holder.follow",
                "device.clear",
                "device.finish-docking",
                "station.roster",
                "station.report",
                "secret.seal-device"
            ]
        );
    }

    #[test]
    fn a_console_only_passes_on_what_passkeys_have_signed_and_registers_its_copies() {
        let may: Vec<_> =
            Act::ALL.iter().filter(|act| act.roles().contains(&Role::Console)).map(|act| act.name()).collect();
        assert_eq!(may, ["console.show", "login.open", "passkey.offer", "holder.report", "holder.follow"]);
    }

    #[test]
    fn names_are_unique() {
        for (position, act) in Act::ALL.iter().enumerate() {
            assert!(Act::ALL[..position].iter().all(|other| other.name() != act.name()));
        }
    }
}
