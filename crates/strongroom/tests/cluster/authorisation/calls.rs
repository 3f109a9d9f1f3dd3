//! Every call of the client port with the act that it asks for, and a request that is in order but for its subject.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;

use bytes::Bytes;
use prost::Message;
use prost_types::FileDescriptorSet;
use strongroom_profile::act::Act;
use strongroom_proto::access::{
    BeginCopyOutRequest, BeginPreviewRequest, BeginViewRequest, CheckPreviewsRequest, EndSessionRequest, ReadRequest,
};
use strongroom_proto::admin::{
    AddDeviceRequest, AddUnitRequest, Device, ListDevicesRequest, ListPrincipalsRequest, ListProfilesRequest,
    ListUnitsRequest, ListWordsRequest, RegisterPrincipalRequest, RevokePrincipalRequest, RotatePrincipalRequest,
    ShowProfileRequest, Unit,
};
use strongroom_proto::backup::{
    AdoptStraysRequest, DisposeStraysRequest, FinishBackupRequest, ForgetFolderRequest, ListFoldersRequest,
    ListStraysRequest, TakeBackupRequest,
};
use strongroom_proto::catalog::{ExplainItemRequest, ListItemRecordsRequest, ListItemsRequest, ShowItemRequest};
use strongroom_proto::cluster::{
    AdvanceClockRequest, ApplyPlanRequest, ApproveNodeRequest, ApproveVoterRequest, ChangeMachineRequest,
    ListAdmissionsRequest, ListSamplesRequest, ListScrubsRequest, ListVoterChangesRequest, PlanMachineRequest,
    PlanStopRequest, PlanVoterRequest, ProposeKeysRequest, ProposeNodeRequest, ProposeVoterRequest, ShowClockRequest,
    ShowKeysRequest, ShowRepairRequest, ShowStatusRequest, SteerScrubRequest,
};
use strongroom_proto::disposal::close_lost_request::Lost;
use strongroom_proto::disposal::{
    ApproveDisposalRequest, CloseLostRequest, ExecuteDisposalRequest, FetchCertificateRequest, ListDisposalsRequest,
    PlanDisposalRequest, ProposeDisposalRequest, ProposedItem, ReplacePersonRequest, ShowDisposalRequest,
    SignDisposalRequest, WithdrawDisposalRequest,
};
use strongroom_proto::holder;
use strongroom_proto::inbox::ListInboxRequest;
use strongroom_proto::ingest::{
    FetchReceiptRequest, IngestOriginalRequest, IngestOriginalsRequest, OpenUploadRequest, OriginalDescription,
    SealRequest, UploadHeader, UploadRequest, upload_request,
};
use strongroom_proto::inspection::{
    AnswerRectificationRequest, DrawQuery, EnterConsequenceRequest, FetchDrawProofRequest, InspectionRef,
    ListDrawsRequest, ListTargetsRequest, PreviewDrawRequest, RecordDrawRequest, RecordResultRequest, ShowDrawRequest,
    ShowSheetRequest, enter_consequence_request::About,
};
use strongroom_proto::ledger::{
    FetchCheckpointRequest, FetchPolicyRequest, ListDigestsRequest, ListRecordsRequest, ListRetainedRequest,
    ListTimeStampsRequest, ListWitnessesRequest, ProveConsistencyRequest, ProveInclusionRequest,
    SetTimeAuthorityRequest, SetWitnessRequest,
};
use strongroom_proto::loss;
use strongroom_proto::package::{
    FetchItemProofsRequest, ListPackagesRequest, OpenPackageRequest, PreviewPackageRequest, ReceivePackageRequest,
    RecordPackageRequest,
};
use strongroom_proto::profile::{
    ApproveProfileRequest, ListProposalsRequest, PreviewProfileRequest, ProposeProfileRequest,
};
use strongroom_proto::report::{ListFiguresRequest, ListTrailRequest, ListUsesRequest, list_trail_request};
use strongroom_proto::request::{
    Act as RequestAct, ApproveRequestRequest, AttestPaperRequest, ConfirmOralApprovalRequest, EnterOralApprovalRequest,
    FilePaperRequest, ListRequestsRequest, ListViewListsRequest, RejectRequestRequest, RevokeRequestRequest,
    ShowRequestRequest, SubmitRequestRequest, WithdrawRequestRequest,
};
use strongroom_proto::search::{
    CountItemsRequest, ListDueRequest, ListLookAlikesRequest, ListUploadsRequest, SearchItemsRequest,
};
use strongroom_proto::{DESCRIPTORS, request, rpc};
use strongroom_proto::{activity, device, event, mandate, matter, secret, station, takeover};
use tonic::Status;
use tonic::transport::Channel;

use crate::authorisation::{identity, kept, sample::Sample, wire::call_collecting_answers};

type Make = Box<dyn Fn(Channel, &str) -> Answered + Send + Sync>;
type Answered = Pin<Box<dyn Future<Output = Result<(), Status>> + Send>>;

/// One call.
pub(crate) struct Call {
    pub(crate) path: &'static str,
    pub(crate) act: Act,
    make: Make,
    /// Its request under an idempotency key.
    pub(crate) encoded: Box<dyn Fn(String) -> Vec<u8> + Send + Sync>,
}

impl Call {
    /// Makes it under an idempotency key of its own.
    pub(crate) fn send_with_key(&self, channel: &Channel, key: &str) -> Answered {
        (self.make)(channel.clone(), key)
    }
}

/// Paths of the calls of a port, as the descriptors for reflection have them.
pub(crate) fn call_paths_from_descriptors(of_peers: bool) -> Vec<String> {
    let files = FileDescriptorSet::decode(DESCRIPTORS).expect("descriptors");
    let mut paths = Vec::new();
    for file in files.file.iter().filter(|file| file.package().starts_with("strongroom.peer.") == of_peers) {
        for service in &file.service {
            let path = |method: &str| format!("/{}.{}/{method}", file.package(), service.name());
            paths.extend(service.method.iter().map(|method| path(method.name())));
        }
    }
    paths.sort();
    paths
}

/// An item, a session and a request that there are none of.
pub(crate) const NOTHING: Bytes = Bytes::from_static(&[0xee; 16]);
const NO_REQUEST: &str = "REQ-999999";
const NO_DEVICE: &str = "D-none";
const NO_ACTIVITY: &str = "A-none";
const NO_REMOVAL: &str = "RMV-999999";
const NO_BATCH: &str = "DSP-999999";
const NO_HOLDER: &str = "nobody/1";
const NO_BYTES: Bytes = Bytes::from_static(&[0xee; 32]);
const NO_DRAW: &str = "DRAW-999999";

/// The table. `certificate` is that of somebody who is registered already.
pub(crate) fn all_calls(certificate: Bytes) -> Vec<Call> {
    let again = certificate.clone();
    let rows = vec![
        build_call("/strongroom.ingest.v1.IngestService/OpenUpload", Act::UploadOpen, |key| OpenUploadRequest {
            idempotency_key: key,
            original: Some(sample_paper_description("U1")),
            size_bytes: None,
        }),
        build_call("/strongroom.ingest.v1.IngestService/Upload", Act::UploadResume, |_| UploadRequest {
            part: Some(upload_request::Part::Header(UploadHeader { item_id: NOTHING })),
        }),
        build_call("/strongroom.ingest.v1.IngestService/Seal", Act::ItemSeal, |key| SealRequest {
            idempotency_key: key,
            item_id: NOTHING,
            ..Default::default()
        }),
        build_call("/strongroom.ingest.v1.IngestService/IngestOriginal", Act::ItemSeal, |key| IngestOriginalRequest {
            idempotency_key: key,
            original: Some(sample_paper_description("U1")),
            data: Bytes::from_static(b"footage"),
            ..Default::default()
        }),
        build_call("/strongroom.ingest.v1.IngestService/IngestOriginals", Act::ItemSeal, |key| {
            IngestOriginalsRequest {
                originals: vec![IngestOriginalRequest {
                    idempotency_key: key,
                    original: Some(sample_paper_description("U1")),
                    ..Default::default()
                }],
            }
        }),
        build_call("/strongroom.ingest.v1.IngestService/FetchReceipt", Act::ReceiptFetch, |_| FetchReceiptRequest {
            check_stored: true,
            item_id: NOTHING,
        }),
        build_call("/strongroom.catalog.v1.CatalogService/ShowItem", Act::ItemShow, |_| ShowItemRequest {
            item_id: NOTHING,
        }),
        build_call("/strongroom.catalog.v1.CatalogService/ListItems", Act::ItemList, |_| ListItemsRequest::default()),
        build_call("/strongroom.catalog.v1.CatalogService/ExplainItem", Act::ItemExplain, |_| ExplainItemRequest {
            item_id: NOTHING,
        }),
        build_call("/strongroom.catalog.v1.CatalogService/ListItemRecords", Act::ItemRecords, |_| {
            ListItemRecordsRequest { item_id: NOTHING }
        }),
        build_call("/strongroom.request.v1.RequestService/SubmitRequest", Act::RequestSubmit, |key| {
            SubmitRequestRequest {
                idempotency_key: key,
                act: RequestAct::Copy.into(),
                item_ids: vec![NOTHING],
                fields: BTreeMap::from([("reason".to_owned(), "a test".to_owned())]),
            }
        }),
        build_call("/strongroom.request.v1.RequestService/ApproveRequest", Act::RequestApprove, |key| {
            ApproveRequestRequest { idempotency_key: key, request_id: NO_REQUEST.to_owned() }
        }),
        build_call("/strongroom.request.v1.RequestService/RejectRequest", Act::RequestReject, |key| {
            RejectRequestRequest {
                idempotency_key: key,
                request_id: NO_REQUEST.to_owned(),
                reason: "a test".to_owned(),
            }
        }),
        build_call("/strongroom.request.v1.RequestService/ShowRequest", Act::RequestShow, |_| ShowRequestRequest {
            request_id: NO_REQUEST.to_owned(),
        }),
        build_call("/strongroom.search.v1.SearchService/SearchItems", Act::ItemList, |_| SearchItemsRequest::default()),
        build_call("/strongroom.search.v1.SearchService/CountItems", Act::ItemList, |_| CountItemsRequest::default()),
        build_call("/strongroom.search.v1.SearchService/ListDue", Act::ItemList, |_| ListDueRequest::default()),
        build_call("/strongroom.search.v1.SearchService/ListUploads", Act::ItemList, |_| ListUploadsRequest::default()),
        build_call("/strongroom.search.v1.SearchService/ListLookAlikes", Act::CaseList, |_| ListLookAlikesRequest {}),
        build_call("/strongroom.inbox.v1.InboxService/ListInbox", Act::InboxList, |_| ListInboxRequest {}),
        build_call("/strongroom.permission.v1.PermissionService/CheckActions", Act::WhoAmI, |_| {
            strongroom_proto::permission::CheckActionsRequest::default()
        }),
        build_call("/strongroom.report.v1.ReportService/ListUses", Act::RegisterShow, |_| ListUsesRequest::default()),
        build_call("/strongroom.report.v1.ReportService/ListFigures", Act::FiguresShow, |_| ListFiguresRequest {
            from_unix_ms: 0,
            to_unix_ms: 1,
            ..Default::default()
        }),
        build_call("/strongroom.report.v1.ReportService/ListTrail", Act::TrailShow, |_| ListTrailRequest {
            subject: Some(list_trail_request::Subject::ItemId(NOTHING)),
            ..Default::default()
        }),
        build_call("/strongroom.request.v1.RequestService/ListRequests", Act::RequestList, |_| {
            ListRequestsRequest::default()
        }),
        build_call("/strongroom.request.v1.RequestService/WithdrawRequest", Act::RequestWithdraw, |key| {
            WithdrawRequestRequest {
                idempotency_key: key,
                request_id: NO_REQUEST.to_owned(),
                reason: "a test".to_owned(),
            }
        }),
        build_call("/strongroom.request.v1.RequestService/RevokeRequest", Act::RequestRevoke, |key| {
            RevokeRequestRequest {
                idempotency_key: key,
                request_id: NO_REQUEST.to_owned(),
                reason: "a test".to_owned(),
            }
        }),
        build_call("/strongroom.request.v1.RequestService/FilePaper", Act::PaperFile, |key| FilePaperRequest {
            idempotency_key: key,
            request_id: NO_REQUEST.to_owned(),
            form_item_id: NOTHING,
            approver: "head".to_owned(),
        }),
        build_call("/strongroom.request.v1.RequestService/AttestPaper", Act::PaperAttest, |key| AttestPaperRequest {
            idempotency_key: key,
            request_id: NO_REQUEST.to_owned(),
            paper_record_seq: 1,
        }),
        build_call("/strongroom.request.v1.RequestService/EnterOralApproval", Act::OralEnter, |key| {
            EnterOralApprovalRequest {
                idempotency_key: key,
                request_id: NO_REQUEST.to_owned(),
                approver: "head".to_owned(),
                witness: "custodian".to_owned(),
                said_at_unix_ms: 0,
                reason: "a test".to_owned(),
            }
        }),
        build_call("/strongroom.request.v1.RequestService/ConfirmOralApproval", Act::OralConfirm, |key| {
            ConfirmOralApprovalRequest { idempotency_key: key, request_id: NO_REQUEST.to_owned() }
        }),
        build_call("/strongroom.request.v1.RequestService/ListViewLists", Act::ListShow, |_| {
            ListViewListsRequest::default()
        }),
        build_call("/strongroom.mandate.v1.MandateService/AppointDeputy", Act::MandateAppoint, |key| {
            mandate::AppointDeputyRequest {
                idempotency_key: key,
                holder: "nobody".to_owned(),
                document: "a test".to_owned(),
                ..Default::default()
            }
        }),
        build_call("/strongroom.mandate.v1.MandateService/DelegateRight", Act::MandateDelegate, |key| {
            mandate::DelegateRightRequest {
                idempotency_key: key,
                holder: "nobody".to_owned(),
                role: "head".to_owned(),
                ..Default::default()
            }
        }),
        build_call("/strongroom.mandate.v1.MandateService/ListMandates", Act::MandateList, |_| {
            mandate::ListMandatesRequest::default()
        }),
        build_call("/strongroom.disposal.v1.DisposalService/PlanDisposal", Act::DisposalPlan, |_| {
            PlanDisposalRequest { item_ids: vec![NOTHING], ..Default::default() }
        }),
        build_call("/strongroom.disposal.v1.DisposalService/ProposeDisposal", Act::DisposalPropose, |key| {
            ProposeDisposalRequest {
                idempotency_key: key,
                items: vec![ProposedItem { item_id: NOTHING, basis: String::new() }],
                basis: "a test".to_owned(),
                ..Default::default()
            }
        }),
        build_call("/strongroom.disposal.v1.DisposalService/ApproveDisposal", Act::DisposalApprove, |key| {
            ApproveDisposalRequest { idempotency_key: key, disposal_id: NO_BATCH.to_owned() }
        }),
        build_call("/strongroom.disposal.v1.DisposalService/WithdrawDisposal", Act::DisposalWithdraw, |key| {
            WithdrawDisposalRequest {
                idempotency_key: key,
                disposal_id: NO_BATCH.to_owned(),
                reason: "a test".to_owned(),
            }
        }),
        build_call("/strongroom.disposal.v1.DisposalService/ExecuteDisposal", Act::DisposalExecute, |key| {
            ExecuteDisposalRequest {
                idempotency_key: key,
                disposal_id: NO_BATCH.to_owned(),
                supervisors: vec!["inspector".to_owned(), "unit-head".to_owned()],
            }
        }),
        build_call("/strongroom.disposal.v1.DisposalService/SignDisposal", Act::DisposalSign, |key| {
            SignDisposalRequest { idempotency_key: key, disposal_id: NO_BATCH.to_owned() }
        }),
        build_call("/strongroom.disposal.v1.DisposalService/CloseLost", Act::DisposalCloseLost, |key| {
            CloseLostRequest {
                idempotency_key: key,
                lost: Some(Lost::DiskId(NOTHING)),
                fate: String::new(),
                reason: "a test".to_owned(),
            }
        }),
        build_call("/strongroom.disposal.v1.DisposalService/ReplacePerson", Act::DisposalReplace, |key| {
            ReplacePersonRequest {
                idempotency_key: key,
                matter_id: NO_BATCH.to_owned(),
                person: "wang".to_owned(),
                successor: "li".to_owned(),
                reason: "a test".to_owned(),
            }
        }),
        build_call("/strongroom.holder.v1.HolderService/ReportCopies", Act::HolderReport, |key| {
            holder::ReportCopiesRequest { idempotency_key: key, store: NOTHING, ..Default::default() }
        }),
        build_call("/strongroom.holder.v1.HolderService/ListOwnCopies", Act::HolderFollow, |_| {
            holder::ListOwnCopiesRequest { store: NOTHING, ..Default::default() }
        }),
        build_call("/strongroom.holder.v1.HolderService/LookUpBytes", Act::HolderFollow, |_| {
            holder::LookUpBytesRequest { blake3: NO_BYTES }
        }),
        build_call("/strongroom.holder.v1.HolderService/ListHolders", Act::HolderList, |_| {
            holder::ListHoldersRequest::default()
        }),
        build_call("/strongroom.holder.v1.HolderService/ListCopies", Act::HolderList, |_| holder::ListCopiesRequest {
            holder_id: NO_HOLDER.to_owned(),
            ..Default::default()
        }),
        build_call("/strongroom.holder.v1.HolderService/ReleaseCopies", Act::HolderRelease, |key| {
            holder::ReleaseCopiesRequest {
                idempotency_key: key,
                holder_id: NO_HOLDER.to_owned(),
                copies: vec![NO_BYTES],
                reason: "a test".to_owned(),
            }
        }),
        build_call("/strongroom.holder.v1.HolderService/ResendCopies", Act::HolderResend, |key| {
            holder::ResendCopiesRequest {
                idempotency_key: key,
                holder_id: NO_HOLDER.to_owned(),
                copies: vec![NO_BYTES],
                reason: "a test".to_owned(),
            }
        }),
        build_call("/strongroom.holder.v1.HolderService/EraseCopies", Act::HolderErase, |key| {
            holder::EraseCopiesRequest {
                idempotency_key: key,
                holder_id: NO_HOLDER.to_owned(),
                copies: vec![NO_BYTES],
                reason: "a test".to_owned(),
            }
        }),
        build_call("/strongroom.holder.v1.HolderService/CloseHolder", Act::HolderClose, |key| {
            holder::CloseHolderRequest {
                idempotency_key: key,
                holder_id: NO_HOLDER.to_owned(),
                reason: "a test".to_owned(),
            }
        }),
        build_call("/strongroom.disposal.v1.DisposalService/ShowDisposal", Act::DisposalShow, |_| {
            ShowDisposalRequest { disposal_id: NO_BATCH.to_owned() }
        }),
        build_call("/strongroom.disposal.v1.DisposalService/FetchCertificate", Act::DisposalShow, |_| {
            FetchCertificateRequest { disposal_id: NO_BATCH.to_owned(), ..Default::default() }
        }),
        build_call("/strongroom.disposal.v1.DisposalService/ListDisposals", Act::DisposalList, |_| {
            ListDisposalsRequest::default()
        }),
        build_call("/strongroom.secret.v1.SecretService/PlanRemoval", Act::SecretPropose, |_| {
            secret::PlanRemovalRequest { item_ids: vec![NOTHING] }
        }),
        build_call("/strongroom.secret.v1.SecretService/ProposeRemoval", Act::SecretPropose, |key| {
            secret::ProposeRemovalRequest {
                idempotency_key: key,
                item_ids: vec![NOTHING],
                form: Some(secret::RemovalForm {
                    organ: "保密局".to_owned(),
                    receiver: "李四".to_owned(),
                    receiver_key: Bytes::from_static(&[7; 32]),
                    carrier: "JM-1".to_owned(),
                    basis: "a test".to_owned(),
                }),
                executor: "archivist".to_owned(),
                copies: Vec::new(),
            }
        }),
        build_call("/strongroom.secret.v1.SecretService/ApproveRemoval", Act::SecretApprove, |key| {
            secret::ApproveRemovalRequest { idempotency_key: key, removal_id: NO_REMOVAL.to_owned() }
        }),
        build_call("/strongroom.secret.v1.SecretService/WithdrawRemoval", Act::SecretWithdraw, |key| {
            secret::WithdrawRemovalRequest {
                idempotency_key: key,
                removal_id: NO_REMOVAL.to_owned(),
                reason: "a test".to_owned(),
            }
        }),
        build_call("/strongroom.secret.v1.SecretService/FileSignature", Act::SecretSign, |key| {
            secret::FileSignatureRequest {
                idempotency_key: key,
                removal_id: NO_REMOVAL.to_owned(),
                signature: Bytes::from_static(&[9; 64]),
            }
        }),
        build_call("/strongroom.secret.v1.SecretService/ExecuteRemoval", Act::SecretExecute, |key| {
            secret::ExecuteRemovalRequest {
                idempotency_key: key,
                removal_id: NO_REMOVAL.to_owned(),
                supervisors: vec!["inspector".to_owned(), "unit-head".to_owned()],
            }
        }),
        build_call("/strongroom.secret.v1.SecretService/DestroyCopy", Act::SecretCopy, |key| {
            secret::DestroyCopyRequest {
                idempotency_key: key,
                removal_id: NO_REMOVAL.to_owned(),
                copy: 0,
                destroyed_unix_ms: 1,
                note: "a test".to_owned(),
            }
        }),
        build_call("/strongroom.secret.v1.SecretService/CloseRemoval", Act::DisposalSign, |key| {
            secret::CloseRemovalRequest { idempotency_key: key, removal_id: NO_REMOVAL.to_owned() }
        }),
        build_call("/strongroom.secret.v1.SecretService/ShowRemoval", Act::DisposalShow, |_| {
            secret::ShowRemovalRequest { removal_id: NO_REMOVAL.to_owned() }
        }),
        build_call("/strongroom.secret.v1.SecretService/FetchRemovalCertificate", Act::DisposalShow, |_| {
            secret::FetchRemovalCertificateRequest { removal_id: NO_REMOVAL.to_owned(), ..Default::default() }
        }),
        build_call("/strongroom.secret.v1.SecretService/ListRemovals", Act::DisposalList, |_| {
            secret::ListRemovalsRequest::default()
        }),
        build_call("/strongroom.inspection.v1.InspectionService/PreviewDraw", Act::DrawRecord, |_| {
            PreviewDrawRequest { query: Some(DrawQuery::default()), ratio_percent: 10 }
        }),
        build_call("/strongroom.inspection.v1.InspectionService/RecordDraw", Act::DrawRecord, |key| {
            RecordDrawRequest {
                idempotency_key: key,
                query: Some(DrawQuery::default()),
                ratio_percent: 10,
                reason: String::new(),
            }
        }),
        build_call("/strongroom.inspection.v1.InspectionService/ShowDraw", Act::DrawShow, |_| ShowDrawRequest {
            draw_id: NO_DRAW.to_owned(),
        }),
        build_call("/strongroom.inspection.v1.InspectionService/ListDraws", Act::DrawList, |_| {
            ListDrawsRequest::default()
        }),
        build_call("/strongroom.inspection.v1.InspectionService/FetchDrawProof", Act::DrawShow, |_| {
            FetchDrawProofRequest { draw_id: NO_DRAW.to_owned() }
        }),
        build_call("/strongroom.inspection.v1.InspectionService/RecordResult", Act::InspectionResult, |key| {
            RecordResultRequest {
                idempotency_key: key,
                inspection: Some(InspectionRef { draw_id: "DRAW-99".to_owned(), target_record_seq: 0 }),
                item_id: Bytes::copy_from_slice(&[9; 16]),
                ..Default::default()
            }
        }),
        build_call("/strongroom.inspection.v1.InspectionService/AnswerRectification", Act::InspectionRectify, |key| {
            AnswerRectificationRequest {
                idempotency_key: key,
                inspection: Some(InspectionRef { draw_id: "DRAW-99".to_owned(), target_record_seq: 0 }),
                item_id: Bytes::copy_from_slice(&[9; 16]),
                entry_record_seq: 1,
                done: "x".to_owned(),
            }
        }),
        build_call("/strongroom.inspection.v1.InspectionService/EnterConsequence", Act::ConsequenceEnter, |key| {
            EnterConsequenceRequest {
                idempotency_key: key,
                about: Some(About::ItemId(Bytes::copy_from_slice(&[9; 16]))),
                person: "x".to_owned(),
                ..Default::default()
            }
        }),
        build_call("/strongroom.inspection.v1.InspectionService/ShowSheet", Act::InspectionSheet, |_| {
            ShowSheetRequest {
                inspection: Some(InspectionRef { draw_id: "DRAW-99".to_owned(), target_record_seq: 0 }),
                first_line_index: None,
            }
        }),
        build_call("/strongroom.inspection.v1.InspectionService/ListTargets", Act::DrawList, |_| {
            ListTargetsRequest::default()
        }),
        build_call("/strongroom.access.v1.AccessService/BeginCopyOut", Act::CopyOutBegin, |key| BeginCopyOutRequest {
            idempotency_key: key,
            request_id: NO_REQUEST.to_owned(),
            removal_id: String::new(),
            ..Default::default()
        }),
        build_call("/strongroom.access.v1.AccessService/BeginView", Act::ViewBegin, |key| BeginViewRequest {
            idempotency_key: key,
            request_id: String::new(),
            item_id: NOTHING,
            reason: "a test".to_owned(),
            ..Default::default()
        }),
        build_call("/strongroom.access.v1.AccessService/BeginPreview", Act::SessionRead, |key| BeginPreviewRequest {
            idempotency_key: key,
            item_ids: vec![NOTHING],
        }),
        build_call("/strongroom.access.v1.AccessService/CheckPreviews", Act::PreviewCheck, |_| CheckPreviewsRequest {
            item_ids: vec![NOTHING],
        }),
        build_call(crate::authorisation::wire::READ, Act::SessionRead, |_| ReadRequest {
            session_id: NOTHING,
            item_id: NOTHING,
            ..Default::default()
        }),
        build_call("/strongroom.package.v1.PackageService/PreviewPackage", Act::PackageOpen, |_| {
            PreviewPackageRequest { request_id: NO_REQUEST.to_owned() }
        }),
        build_call("/strongroom.package.v1.PackageService/OpenPackage", Act::PackageOpen, |key| OpenPackageRequest {
            idempotency_key: key,
            session_id: NOTHING,
            plan: NOTHING,
        }),
        build_call("/strongroom.package.v1.PackageService/FetchItemProofs", Act::PackageOpen, |_| {
            FetchItemProofsRequest { session_id: NOTHING, item_id: NOTHING, ..Default::default() }
        }),
        build_call("/strongroom.package.v1.PackageService/RecordPackage", Act::PackageRecord, |key| {
            RecordPackageRequest {
                idempotency_key: key,
                session_id: NOTHING,
                digest: vec![0; 32].into(),
                ..Default::default()
            }
        }),
        build_call("/strongroom.package.v1.PackageService/ReceivePackage", Act::PackageReceive, |key| {
            ReceivePackageRequest {
                idempotency_key: key,
                digest: vec![0; 32].into(),
                scan_item_id: NOTHING,
                ..Default::default()
            }
        }),
        build_call("/strongroom.package.v1.PackageService/ListPackages", Act::PackageList, |_| {
            ListPackagesRequest::default()
        }),
        build_call("/strongroom.access.v1.AccessService/EndSession", Act::SessionEnd, |key| EndSessionRequest {
            idempotency_key: key,
            session_id: NOTHING,
            complete: true,
        }),
        build_call("/strongroom.admin.v1.AdminService/RegisterPrincipal", Act::PrincipalRegister, move |key| {
            RegisterPrincipalRequest {
                passkey_only: false,
                idempotency_key: key,
                principal_id: "legal".to_owned(),
                certificate: certificate.clone(),
                roles: vec!["legal".to_owned()],
                unit_id: String::new(),
            }
        }),
        build_call("/strongroom.admin.v1.AdminService/RotatePrincipal", Act::PrincipalRotate, move |key| {
            RotatePrincipalRequest {
                idempotency_key: key,
                principal_id: "nobody".to_owned(),
                certificate: again.clone(),
            }
        }),
        build_call("/strongroom.admin.v1.AdminService/RevokePrincipal", Act::PrincipalRevoke, |key| {
            RevokePrincipalRequest {
                idempotency_key: key,
                principal_id: "nobody".to_owned(),
                reason: "a test".to_owned(),
            }
        }),
        build_call(
            "/strongroom.admin.v1.AdminService/ListPrincipals",
            Act::PrincipalList,
            |_| ListPrincipalsRequest {},
        ),
        build_call("/strongroom.admin.v1.AdminService/AddUnit", Act::UnitAdd, |key| AddUnitRequest {
            idempotency_key: key,
            unit: Some(Unit {
                unit_id: "U1".to_owned(),
                full_name: "U1".to_owned(),
                profile: "dev".to_owned(),
                ..Default::default()
            }),
        }),
        build_call("/strongroom.admin.v1.AdminService/ListUnits", Act::UnitList, |_| ListUnitsRequest {}),
        build_call("/strongroom.admin.v1.AdminService/AddDevice", Act::DeviceAdd, |key| AddDeviceRequest {
            idempotency_key: key,
            device: Some(Device {
                device_id: "D1".to_owned(),
                unit_id: "U1".to_owned(),
                device_type: "bwc".to_owned(),
                ..Default::default()
            }),
        }),
        build_call("/strongroom.admin.v1.AdminService/ListDevices", Act::DeviceList, |_| ListDevicesRequest {}),
        build_call("/strongroom.admin.v1.AdminService/ShowProfile", Act::ProfileShow, |_| ShowProfileRequest {
            name: "dev".to_owned(),
        }),
        build_call("/strongroom.admin.v1.AdminService/ListProfiles", Act::ProfileShow, |_| ListProfilesRequest {}),
        build_call("/strongroom.admin.v1.AdminService/ListWords", Act::UnitList, |_| ListWordsRequest {}),
        build_call("/strongroom.device.v1.DeviceService/IssueDevice", Act::DeviceIssue, |key| {
            device::IssueDeviceRequest {
                idempotency_key: key,
                device_id: NO_DEVICE.to_owned(),
                to: "legal".to_owned(),
                ..Default::default()
            }
        }),
        build_call("/strongroom.device.v1.DeviceService/HandOverDevice", Act::DeviceHandOver, |key| {
            device::HandOverDeviceRequest {
                idempotency_key: key,
                device_id: NO_DEVICE.to_owned(),
                to: "legal".to_owned(),
                ..Default::default()
            }
        }),
        build_call("/strongroom.device.v1.DeviceService/ReturnDevice", Act::DeviceReturn, |key| {
            device::ReturnDeviceRequest { idempotency_key: key, device_id: NO_DEVICE.to_owned(), ..Default::default() }
        }),
        build_call("/strongroom.device.v1.DeviceService/AnswerOffer", Act::DeviceAccept, |key| {
            device::AnswerOfferRequest { idempotency_key: key, device_id: NO_DEVICE.to_owned(), ..Default::default() }
        }),
        build_call("/strongroom.device.v1.DeviceService/DockDevice", Act::DeviceDock, |key| {
            device::DockDeviceRequest {
                idempotency_key: key,
                device_id: NO_DEVICE.to_owned(),
                against: "a test".to_owned(),
                ..Default::default()
            }
        }),
        build_call("/strongroom.device.v1.DeviceService/NumberDevice", Act::DeviceNumber, |key| {
            device::NumberDeviceRequest { idempotency_key: key, device_id: NO_DEVICE.to_owned(), ..Default::default() }
        }),
        build_call("/strongroom.station.v1.StationService/ListRoster", Act::StationRoster, |_| {
            station::ListRosterRequest { unit_id: "U1".to_owned(), ..Default::default() }
        }),
        build_call("/strongroom.station.v1.StationService/ReportStation", Act::StationReport, |key| {
            station::ReportStationRequest {
                idempotency_key: key,
                report: Some(station::StationReport {
                    unit_id: "U1".to_owned(),
                    version: "9".repeat(9999),
                    ..Default::default()
                }),
            }
        }),
        build_call("/strongroom.station.v1.StationService/ListStations", Act::StationList, |_| {
            station::ListStationsRequest::default()
        }),
        build_call("/strongroom.station.v1.StationService/ListUndocked", Act::StationList, |_| {
            station::ListUndockedRequest::default()
        }),
        build_call("/strongroom.activity.v1.ActivityService/ListVisits", Act::ActivityShow, |_| {
            activity::ListVisitsRequest {}
        }),
        build_call("/strongroom.device.v1.DeviceService/ShowDevice", Act::DeviceLedger, |_| {
            device::ShowDeviceRequest { device_id: NO_DEVICE.to_owned() }
        }),
        build_call("/strongroom.device.v1.DeviceService/ListEntries", Act::DeviceLedger, |_| {
            device::ListEntriesRequest { device_id: NO_DEVICE.to_owned(), ..Default::default() }
        }),
        build_call("/strongroom.device.v1.DeviceService/ListUncollected", Act::DeviceLedger, |_| {
            device::ListUncollectedRequest::default()
        }),
        build_call("/strongroom.device.v1.DeviceService/ListDeviceStates", Act::DeviceLedger, |_| {
            device::ListDeviceStatesRequest::default()
        }),
        build_call("/strongroom.device.v1.DeviceService/ListTies", Act::DeviceLedger, |_| device::ListTiesRequest {
            principal_id: "nobody".to_owned(),
        }),
        build_call("/strongroom.device.v1.DeviceService/ListProvisions", Act::DeviceLedger, |_| {
            device::ListProvisionsRequest::default()
        }),
        build_call("/strongroom.device.v1.DeviceService/ListKeepers", Act::UnitList, |_| device::ListKeepersRequest {
            unit_id: "U1".to_owned(),
        }),
        build_call("/strongroom.activity.v1.ActivityService/OpenActivity", Act::ActivityOpen, |key| {
            activity::OpenActivityRequest {
                idempotency_key: key,
                activity: Some(activity::Activity {
                    activity_id: NO_ACTIVITY.to_owned(),
                    unit_id: "U-none".to_owned(),
                    ..Default::default()
                }),
            }
        }),
        build_call("/strongroom.activity.v1.ActivityService/AddPhase", Act::ActivityPhase, |key| {
            activity::AddPhaseRequest {
                idempotency_key: key,
                activity_id: NO_ACTIVITY.to_owned(),
                phase: Some(activity::Phase::default()),
            }
        }),
        build_call("/strongroom.activity.v1.ActivityService/SetMoment", Act::ActivityMoment, |key| {
            activity::SetMomentRequest {
                idempotency_key: key,
                activity_id: NO_ACTIVITY.to_owned(),
                moment: "activity_ended".to_owned(),
                ..Default::default()
            }
        }),
        build_call("/strongroom.activity.v1.ActivityService/AnswerDelay", Act::ActivityDelay, |key| {
            activity::AnswerDelayRequest {
                idempotency_key: key,
                activity_id: NO_ACTIVITY.to_owned(),
                number: 1,
                ..Default::default()
            }
        }),
        build_call("/strongroom.activity.v1.ActivityService/CorrectActivity", Act::ActivityCorrect, |key| {
            activity::CorrectActivityRequest {
                idempotency_key: key,
                activity_id: NO_ACTIVITY.to_owned(),
                field: "place".to_owned(),
                ..Default::default()
            }
        }),
        build_call("/strongroom.activity.v1.ActivityService/AttachItem", Act::ActivityAttach, |key| {
            activity::AttachItemRequest {
                idempotency_key: key,
                activity_id: NO_ACTIVITY.to_owned(),
                item_id: NOTHING,
                ..Default::default()
            }
        }),
        build_call("/strongroom.activity.v1.ActivityService/RecordInterruption", Act::ActivityInterruption, |key| {
            activity::RecordInterruptionRequest {
                idempotency_key: key,
                interruption: Some(activity::Interruption {
                    activity_id: NO_ACTIVITY.to_owned(),
                    cause: "bad_weather".to_owned(),
                    ..Default::default()
                }),
            }
        }),
        build_call("/strongroom.activity.v1.ActivityService/RecordExemption", Act::ActivityExempt, |key| {
            activity::RecordExemptionRequest {
                idempotency_key: key,
                exemption: Some(activity::Exemption {
                    activity_id: NO_ACTIVITY.to_owned(),
                    cause: "urgent".to_owned(),
                    consent_office: "on_scene".to_owned(),
                    ..Default::default()
                }),
            }
        }),
        build_call("/strongroom.activity.v1.ActivityService/FileStatement", Act::ActivityFile, |key| {
            activity::FileStatementRequest {
                idempotency_key: key,
                activity_id: NO_ACTIVITY.to_owned(),
                item_id: NOTHING,
                ..Default::default()
            }
        }),
        build_call("/strongroom.activity.v1.ActivityService/ShowActivity", Act::ActivityShow, |_| {
            activity::ShowActivityRequest { activity_id: NO_ACTIVITY.to_owned() }
        }),
        build_call("/strongroom.activity.v1.ActivityService/ListActivities", Act::ActivityShow, |_| {
            activity::ListActivitiesRequest::default()
        }),
        build_call("/strongroom.activity.v1.ActivityService/ListLate", Act::ActivityShow, |_| {
            activity::ListLateRequest::default()
        }),
        build_call("/strongroom.activity.v1.ActivityService/ListInterruptions", Act::ActivityShow, |_| {
            activity::ListInterruptionsRequest::default()
        }),
        build_call("/strongroom.activity.v1.ActivityService/ListExemptions", Act::ActivityShow, |_| {
            activity::ListExemptionsRequest::default()
        }),
        build_call("/strongroom.activity.v1.ActivityService/ListNotices", Act::ActivityShow, |_| {
            activity::ListNoticesRequest::default()
        }),
        build_call("/strongroom.profile.v1.ProfileService/ProposeProfile", Act::ProfilePropose, |key| {
            ProposeProfileRequest { idempotency_key: key, toml: "no profile".to_owned() }
        }),
        build_call("/strongroom.profile.v1.ProfileService/ApproveProfile", Act::ProfileApprove, |key| {
            ApproveProfileRequest { idempotency_key: key, name: "dev".to_owned(), proposal_record_seq: 0 }
        }),
        build_call("/strongroom.profile.v1.ProfileService/PreviewProfile", Act::ProfilePreview, |_| {
            PreviewProfileRequest { toml: "no profile".to_owned() }
        }),
        build_call(
            "/strongroom.profile.v1.ProfileService/ListProposals",
            Act::ProfileShow,
            |_| ListProposalsRequest {},
        ),
        build_call("/strongroom.ledger.v1.LedgerService/FetchCheckpoint", Act::LedgerProve, |_| {
            FetchCheckpointRequest {}
        }),
        build_call("/strongroom.ledger.v1.LedgerService/ListRecords", Act::LedgerRecords, |_| {
            ListRecordsRequest::default()
        }),
        build_call("/strongroom.ledger.v1.LedgerService/ProveInclusion", Act::LedgerProve, |_| ProveInclusionRequest {
            seq: 0,
        }),
        build_call("/strongroom.ledger.v1.LedgerService/ProveConsistency", Act::LedgerProve, |_| {
            ProveConsistencyRequest { old_size: 1, new_size: 1 }
        }),
        build_call("/strongroom.ledger.v1.LedgerService/FetchPolicy", Act::LedgerProve, |_| {
            FetchPolicyRequest::default()
        }),
        build_call("/strongroom.ledger.v1.LedgerService/ListWitnesses", Act::LedgerProve, |_| ListWitnessesRequest {}),
        build_call("/strongroom.ledger.v1.LedgerService/ListTimeStamps", Act::LedgerProve, |_| {
            ListTimeStampsRequest::default()
        }),
        build_call("/strongroom.archive.v1.ArchiveService/ProposeArchive", Act::ArchivePropose, |key| {
            strongroom_proto::archive::ProposeArchiveRequest { idempotency_key: key, ..Default::default() }
        }),
        build_call("/strongroom.archive.v1.ArchiveService/RecordDrill", Act::ArchiveDrill, |key| {
            strongroom_proto::archive::RecordDrillRequest {
                idempotency_key: key,
                report_sha256: vec![0; 32].into(),
                ..Default::default()
            }
        }),
        build_call("/strongroom.loss.v1.LossService/QuarantineErased", Act::ItemQuarantine, |key| {
            loss::QuarantineErasedRequest { idempotency_key: key, matter: "DSP-1".to_owned(), ..Default::default() }
        }),
        build_call("/strongroom.cluster.v1.ClusterService/SetQuota", Act::QuotaSet, |key| {
            use strongroom_proto::cluster::{SetQuotaRequest, set_quota_request::Holder};
            SetQuotaRequest { idempotency_key: key, holder: Some(Holder::UnitId("*".to_owned())), ..Default::default() }
        }),
        build_call("/strongroom.cluster.v1.ClusterService/ListQuotas", Act::ClusterStatus, |_| {
            strongroom_proto::cluster::ListQuotasRequest {}
        }),
        build_call("/strongroom.archive.v1.ArchiveService/ListArchives", Act::ClusterStatus, |_| {
            strongroom_proto::archive::ListArchivesRequest::default()
        }),
        build_call("/strongroom.ledger.v1.LedgerService/SetWitness", Act::WitnessSet, |key| SetWitnessRequest {
            idempotency_key: key,
            ..Default::default()
        }),
        build_call("/strongroom.ledger.v1.LedgerService/SetTimeAuthority", Act::StampAuthority, |key| {
            SetTimeAuthorityRequest { idempotency_key: key, ..Default::default() }
        }),
        build_call("/strongroom.ledger.v1.LedgerService/ListDigests", Act::LedgerProve, |_| {
            ListDigestsRequest::default()
        }),
        build_call("/strongroom.ledger.v1.LedgerService/ListRetained", Act::LedgerRecords, |_| {
            ListRetainedRequest::default()
        }),
        build_call("/strongroom.cluster.v1.ClusterService/ShowStatus", Act::ClusterStatus, |_| ShowStatusRequest {}),
        build_call("/strongroom.cluster.v1.ClusterService/ShowView", Act::ClusterStatus, |_| {
            strongroom_proto::cluster::ShowViewRequest {}
        }),
        build_call("/strongroom.cluster.v1.ClusterService/PlanVoter", Act::ClusterStatus, |_| {
            PlanVoterRequest::default()
        }),
        build_call("/strongroom.cluster.v1.ClusterService/PlanMachine", Act::ClusterStatus, |_| PlanMachineRequest {
            node_id: 99,
            change: "drain".to_owned(),
            ..Default::default()
        }),
        build_call("/strongroom.cluster.v1.ClusterService/PlanStop", Act::ClusterStatus, |_| PlanStopRequest {
            node_ids: vec![99],
            ..Default::default()
        }),
        build_call("/strongroom.cluster.v1.ClusterService/ShowRepair", Act::ClusterStatus, |_| ShowRepairRequest {}),
        build_call("/strongroom.cluster.v1.ClusterService/ApplyPlan", Act::ClusterApply, |key| ApplyPlanRequest {
            idempotency_key: key,
            planned_for: vec!["another cluster".to_owned()],
            reason: "a test".to_owned(),
            ..Default::default()
        }),
        build_call("/strongroom.cluster.v1.ClusterService/ChangeMachine", Act::NodeDrain, |key| ChangeMachineRequest {
            idempotency_key: key,
            node_id: 99,
            change: "drain".to_owned(),
            reason: "no such node".to_owned(),
            ..Default::default()
        }),
        build_call("/strongroom.cluster.v1.ClusterService/ListVoterChanges", Act::ClusterStatus, |_| {
            ListVoterChangesRequest {}
        }),
        build_call("/strongroom.cluster.v1.ClusterService/ListAdmissions", Act::ClusterStatus, |_| {
            ListAdmissionsRequest {}
        }),
        build_call("/strongroom.cluster.v1.ClusterService/ProposeNode", Act::NodePropose, |key| ProposeNodeRequest {
            idempotency_key: key,
            request: b"no request".to_vec().into(),
            keys_of_node_id: 0,
        }),
        build_call("/strongroom.cluster.v1.ClusterService/ApproveNode", Act::NodeApprove, |key| ApproveNodeRequest {
            idempotency_key: key,
            proposal_record_seq: 0,
        }),
        build_call("/strongroom.cluster.v1.ClusterService/ShowKeys", Act::ClusterStatus, |_| ShowKeysRequest {}),
        build_call("/strongroom.cluster.v1.ClusterService/ProposeKeys", Act::KeysPropose, |key| ProposeKeysRequest {
            idempotency_key: key,
            key_id: vec![1; 8].into(),
            log_key: vec![2; 32].into(),
            reason: String::new(),
        }),
        build_call("/strongroom.cluster.v1.ClusterService/ProposeVoter", Act::VoterPropose, |key| {
            ProposeVoterRequest {
                idempotency_key: key,
                old_node_id: 999,
                new_node_id: 1000,
                reason: "a test".to_owned(),
                voter_node_ids: Vec::new(),
            }
        }),
        build_call("/strongroom.cluster.v1.ClusterService/ApproveVoter", Act::VoterApprove, |key| {
            ApproveVoterRequest { idempotency_key: key, proposal_record_seq: 0 }
        }),
        build_call("/strongroom.cluster.v1.ClusterService/ListScrubs", Act::ClusterStatus, |_| ListScrubsRequest {}),
        build_call("/strongroom.cluster.v1.ClusterService/ListSamples", Act::ClusterStatus, |_| ListSamplesRequest {
            span_ms: 60_000,
        }),
        build_call("/strongroom.cluster.v1.ClusterService/SteerScrub", Act::ScrubSteer, |key| SteerScrubRequest {
            idempotency_key: key,
            rest_ms: 1,
            reason: "a test".to_owned(),
        }),
        build_call("/strongroom.cluster.v1.ClusterService/AnnounceMaintenance", Act::NodeMaintenance, |key| {
            strongroom_proto::cluster::AnnounceMaintenanceRequest {
                idempotency_key: key,
                node_ids: vec![1],
                reason: "a test".to_owned(),
                ..Default::default()
            }
        }),
        build_call("/strongroom.cluster.v1.ClusterService/LimitLine", Act::LineLimit, |key| {
            strongroom_proto::cluster::LimitLineRequest {
                idempotency_key: key,
                district: "d1".to_owned(),
                reason: "a test".to_owned(),
                ..Default::default()
            }
        }),
        build_call("/strongroom.cluster.v1.ClusterService/SetKind", Act::NodeKind, |key| {
            let kind = "storage".to_owned();
            strongroom_proto::cluster::SetKindRequest { idempotency_key: key, kind, ..Default::default() }
        }),
        build_call("/strongroom.cluster.v1.ClusterService/PlanKind", Act::ClusterStatus, |_| {
            strongroom_proto::cluster::PlanKindRequest { kind: "storage".to_owned(), ..Default::default() }
        }),
        build_call("/strongroom.cluster.v1.ClusterService/SetSpan", Act::VolumeSpan, |key| {
            strongroom_proto::cluster::SetSpanRequest { idempotency_key: key, ..Default::default() }
        }),
        build_call("/strongroom.cluster.v1.ClusterService/PlanSpan", Act::ClusterStatus, |_| {
            strongroom_proto::cluster::PlanSpanRequest::default()
        }),
        build_call("/strongroom.cluster.v1.ClusterService/ListWork", Act::ClusterStatus, |_| {
            strongroom_proto::cluster::ListWorkRequest {}
        }),
        build_call("/strongroom.admin.v1.AdminService/RegisterPeople", Act::PrincipalRegister, |key| {
            strongroom_proto::admin::RegisterPeopleRequest { idempotency_key: key, ..Default::default() }
        }),
        build_call("/strongroom.report.v1.ReportService/IssueReport", Act::ReportIssue, |idempotency_key| {
            let month = "2099-01".to_owned();
            strongroom_proto::report::IssueReportRequest { idempotency_key, month, ..Default::default() }
        }),
        build_call("/strongroom.report.v1.ReportService/ShowReport", Act::FiguresShow, |_| {
            strongroom_proto::report::ShowReportRequest { month: "2026-03".to_owned(), ..Default::default() }
        }),
        build_call("/strongroom.report.v1.ReportService/ListStored", Act::FiguresShow, |_| {
            strongroom_proto::report::ListStoredRequest {}
        }),
        build_call("/strongroom.backup.v1.BackupService/TakeBackup", Act::BackupBegin, |_| {
            TakeBackupRequest::default()
        }),
        build_call("/strongroom.backup.v1.BackupService/FinishBackup", Act::BackupFinish, |key| FinishBackupRequest {
            idempotency_key: key,
            folder_id: "none".to_owned(),
            begun_record_seq: 1,
            holds_older: false,
        }),
        build_call("/strongroom.backup.v1.BackupService/ForgetFolder", Act::BackupForget, |key| ForgetFolderRequest {
            idempotency_key: key,
            folder_id: "none".to_owned(),
            reason: "a test".to_owned(),
        }),
        build_call("/strongroom.backup.v1.BackupService/ListFolders", Act::ClusterStatus, |_| ListFoldersRequest {}),
        build_call("/strongroom.backup.v1.BackupService/ListStrays", Act::OrphanShow, |_| ListStraysRequest {}),
        build_call("/strongroom.backup.v1.BackupService/AdoptStrays", Act::OrphanAdopt, |key| AdoptStraysRequest {
            idempotency_key: key,
            ..Default::default()
        }),
        build_call("/strongroom.backup.v1.BackupService/DisposeStrays", Act::OrphanDispose, |key| {
            DisposeStraysRequest { idempotency_key: key, ..Default::default() }
        }),
        build_call("/strongroom.access.v1.AccessService/ListReceipts", Act::SessionRead, |_| {
            strongroom_proto::access::ListReceiptsRequest { session_id: vec![7; 16].into(), item_ids: Vec::new() }
        }),
        build_call("/strongroom.loss.v1.LossService/ListLosses", Act::LossList, |_| loss::ListLossesRequest::default()),
        build_call("/strongroom.loss.v1.LossService/ShowFreeze", Act::LossList, |_| loss::ShowFreezeRequest {}),
        build_call("/strongroom.loss.v1.LossService/WriteOffLosses", Act::LossWriteOff, |key| {
            loss::WriteOffLossesRequest { idempotency_key: key, ..Default::default() }
        }),
        build_call("/strongroom.loss.v1.LossService/TransferDisk", Act::DiskTransfer, |key| {
            loss::TransferDiskRequest { idempotency_key: key, disk_id: vec![7; 16].into(), ..Default::default() }
        }),
        build_call("/strongroom.event.v1.EventService/ListEvents", Act::EventList, |_| event::ListEventsRequest {
            from_now: true,
            ..Default::default()
        }),
        build_call("/strongroom.matter.v1.MatterService/PostMatters", Act::MatterPost, |key| {
            matter::PostMattersRequest { idempotency_key: key, ..Default::default() }
        }),
        build_call("/strongroom.matter.v1.MatterService/PlanMatters", Act::MatterPost, |_| {
            matter::PlanMattersRequest::default()
        }),
        build_call("/strongroom.matter.v1.MatterService/ListDoubts", Act::MatterAnswer, |_| {
            matter::ListDoubtsRequest::default()
        }),
        build_call("/strongroom.plan.v1.PlanService/Rehearse", Act::WhoAmI, |_| {
            strongroom_proto::plan::RehearseRequest::default()
        }),
        build_call("/strongroom.plan.v1.PlanService/PreviewEffect", Act::WhoAmI, |_| {
            use strongroom_proto::plan::{PreviewEffectRequest, preview_effect_request::Call};
            PreviewEffectRequest { call: Some(Call::ReleaseHold(Default::default())) }
        }),
        build_call("/strongroom.takeover.v1.TakeoverService/ListTakeovers", Act::TakeoverList, |_| {
            takeover::ListTakeoversRequest {}
        }),
        build_call("/strongroom.cluster.v1.ClusterService/ShowClock", Act::ClockShow, |_| ShowClockRequest {}),
        // Nobody lets time pass by 0: whoever may is told so.
        build_call("/strongroom.cluster.v1.ClusterService/AdvanceClock", Act::ClockAdvance, |key| {
            AdvanceClockRequest { idempotency_key: key, advance_ms: 0, reason: "a test".to_owned() }
        }),
    ];
    let mut rows: Vec<_> = rows.into_iter().chain(kept::all_calls()).chain(identity::identity_calls()).collect();
    let others: Vec<_> = calls_from_declaration_table()
        .into_iter()
        .filter(|call| rows.iter().all(|row| row.path != call.path))
        .collect();
    rows.extend(others);
    rows
}

/// A row for each call in the table of declarations.
fn calls_from_declaration_table() -> Vec<Call> {
    macro_rules! rows {
        ($($act:ident $name:ident $package:ident $request:ident {$($field:ident [$wire:ident $($_wire:tt)?])*};)*) => {
            vec![$(build_call(<strongroom_proto::$package::$request as rpc::Call>::PATH, Act::$act, |key| {
                let command = strongroom_custody::command::$name { $($field: Sample::sample()),* };
                request!(strongroom_proto::$package::$request { idempotency_key: key, $($wire: command.$field),* })
            })),*]
        };
    }
    strongroom_declarations::calls!(rows)
}

/// An original of a unit as a station would announce it.
/// A paper that was scanned at a desk: not every role that uploads may bring in footage.
fn sample_paper_description(unit: &str) -> OriginalDescription {
    OriginalDescription {
        device_id: "desk".to_owned(),
        media_type: "document".to_owned(),
        ..sample_video_description(unit)
    }
}

pub(crate) fn sample_video_description(unit: &str) -> OriginalDescription {
    OriginalDescription {
        device_id: "D1".to_owned(),
        unit_id: unit.to_owned(),
        file_name: "MOV0001.mp4".to_owned(),
        recorded_start_unix_ms: 1_772_328_600_000,
        recorded_end_unix_ms: 1_772_328_660_000,
        ..Default::default()
    }
}

pub(crate) fn build_call<M>(path: &'static str, act: Act, message: impl Fn(String) -> M + Send + Sync + 'static) -> Call
where
    M: Message + 'static,
{
    let message = Arc::new(message);
    let same = Arc::clone(&message);
    let make = move |channel: Channel, key: &str| -> Answered {
        let message = message(key.to_owned());
        // Any answer decodes as the empty message: only whether there is one matters here.
        Box::pin(async move { call_collecting_answers::<M, ()>(&channel, path, message).await.map(|_| ()) })
    };
    Call { path, act, make: Box::new(make), encoded: Box::new(move |key| same(key).encode_to_vec()) }
}
