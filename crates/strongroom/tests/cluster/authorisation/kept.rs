//! Calls about the keeping of items, and about the units that keep them.

use bytes::Bytes;
use strongroom_profile::act::Act;
use strongroom_proto::admin::ShowUnitRequest;
use strongroom_proto::case::{
    AnswerCaseRequest, ArchiveCaseRequest, BindCaseRequest, CloseCaseRequest, ListCaseItemsRequest, ListCasesRequest,
    ListTransfersRequest, Outcome, ShowCaseRequest,
};
use strongroom_proto::catalog::{
    ClassifyItemRequest, CorrectCameraRequest, ListMisfiledRequest, RefileItemsRequest, ReleaseQuarantineRequest,
    RestrictItemRequest, TriggerItemRequest, UnrestrictItemRequest,
};
use strongroom_proto::correction::{
    ApproveCorrectionRequest, ListCorrectionsRequest, Mark, Mistake, PlanOutagesRequest, ProposeCorrectionRequest,
    ShowCorrectionRequest, WithdrawCorrectionRequest, mistake::Kind,
};
use strongroom_proto::hold::{
    ListHoldsRequest, PlaceHoldRequest, PreviewHoldRequest, ReleaseHoldRequest, Scope, ShowHoldRequest,
};
use strongroom_proto::organisation::unit_change::Change;
use strongroom_proto::organisation::{
    Abolish, ListTasksRequest, ListUnitChangesRequest, PlanUnitChangeRequest, ProposeUnitChangeRequest, UnitChange,
};

use crate::authorisation::calls::{Call, NOTHING, build_call};

/// A case, a hold and a correction that there are none of.
const NO_CASE: &str = "no such case";
const NO_HOLD: &str = "no such hold";
const NO_CORRECTION: &str = "COR-999999";

/// Their rows of the table.
pub(crate) fn all_calls() -> Vec<Call> {
    [item_calls(), case_calls(), hold_calls(), correction_calls(), unit_calls()].into_iter().flatten().collect()
}

fn sample_reason() -> String {
    "a test".to_owned()
}

fn item_calls() -> Vec<Call> {
    vec![
        build_call("/strongroom.catalog.v1.CatalogService/TriggerItem", Act::ItemTrigger, |key| TriggerItemRequest {
            idempotency_key: key,
            item_id: NOTHING,
            code: "t2".to_owned(),
            basis: sample_reason(),
            only_this: false,
        }),
        build_call("/strongroom.catalog.v1.CatalogService/RestrictItem", Act::ItemRestrict, |key| {
            RestrictItemRequest {
                idempotency_key: key,
                item_id: NOTHING,
                kind: "non-duty".to_owned(),
                reason: sample_reason(),
            }
        }),
        build_call("/strongroom.catalog.v1.CatalogService/UnrestrictItem", Act::ItemUnrestrict, |key| {
            UnrestrictItemRequest {
                kind: String::new(),
                restriction_record_seq: None,
                idempotency_key: key,
                item_id: NOTHING,
                reason: sample_reason(),
            }
        }),
        build_call("/strongroom.catalog.v1.CatalogService/ClassifyItem", Act::ItemClassify, |key| {
            ClassifyItemRequest {
                lifted_class: String::new(),
                idempotency_key: key,
                item_id: NOTHING,
                class: "trade-secret".to_owned(),
                basis: sample_reason(),
            }
        }),
        build_call("/strongroom.catalog.v1.CatalogService/ListMisfiled", Act::RefilingList, |_| {
            ListMisfiledRequest::default()
        }),
        build_call("/strongroom.catalog.v1.CatalogService/RefileItems", Act::RefilingSign, |key| RefileItemsRequest {
            idempotency_key: key,
            to_unit_id: "U1".to_owned(),
            item_ids: vec![NOTHING],
            reason: sample_reason(),
        }),
        build_call("/strongroom.catalog.v1.CatalogService/CorrectCamera", Act::ItemCorrectCamera, |key| {
            CorrectCameraRequest {
                idempotency_key: key,
                device_id: "D1".to_owned(),
                item_ids: vec![NOTHING],
                reason: sample_reason(),
            }
        }),
        build_call("/strongroom.catalog.v1.CatalogService/ReleaseQuarantine", Act::QuarantineRelease, |key| {
            ReleaseQuarantineRequest { idempotency_key: key, item_id: NOTHING, reason: sample_reason() }
        }),
    ]
}

fn case_calls() -> Vec<Call> {
    let case = || NO_CASE.to_owned();
    vec![
        build_call("/strongroom.case.v1.CaseService/BindCase", Act::CaseBind, move |key| BindCaseRequest {
            idempotency_key: key,
            case_id: case(),
            item_ids: vec![NOTHING],
        }),
        build_call("/strongroom.case.v1.CaseService/CloseCase", Act::CaseClose, move |key| CloseCaseRequest {
            idempotency_key: key,
            case_id: case(),
            outcome: Outcome::Concluded.into(),
            reason: sample_reason(),
        }),
        build_call("/strongroom.case.v1.CaseService/ArchiveCase", Act::CaseArchive, move |key| ArchiveCaseRequest {
            idempotency_key: key,
            case_id: case(),
            date_unix_ms: 1_772_328_600_000,
            term_months: 12,
            permanent: false,
        }),
        build_call("/strongroom.case.v1.CaseService/ShowCase", Act::CaseShow, move |_| ShowCaseRequest {
            case_id: case(),
        }),
        build_call("/strongroom.case.v1.CaseService/ListCases", Act::CaseList, |_| ListCasesRequest::default()),
        build_call("/strongroom.case.v1.CaseService/ListCaseItems", Act::CaseShow, move |_| ListCaseItemsRequest {
            case_id: case(),
            page_size: 0,
            page_token: Bytes::new(),
        }),
        build_call("/strongroom.case.v1.CaseService/AnswerCase", Act::CaseAccept, move |key| AnswerCaseRequest {
            idempotency_key: key,
            case_id: case(),
            ..Default::default()
        }),
        build_call("/strongroom.case.v1.CaseService/ListTransfers", Act::CaseShow, move |_| ListTransfersRequest {
            case_id: case(),
        }),
    ]
}

fn hold_calls() -> Vec<Call> {
    let scope = || Some(Scope { item_ids: vec![NOTHING], ..Scope::default() });
    vec![
        build_call("/strongroom.hold.v1.HoldService/PreviewHold", Act::HoldPlace, move |_| PreviewHoldRequest {
            scope: scope(),
        }),
        build_call("/strongroom.hold.v1.HoldService/PlaceHold", Act::HoldPlace, move |key| PlaceHoldRequest {
            idempotency_key: key,
            hold_id: NO_HOLD.to_owned(),
            authority: sample_reason(),
            document: String::new(),
            reason: sample_reason(),
            scope: scope(),
        }),
        build_call("/strongroom.hold.v1.HoldService/ReleaseHold", Act::HoldRelease, |key| ReleaseHoldRequest {
            idempotency_key: key,
            hold_id: NO_HOLD.to_owned(),
            reason: sample_reason(),
        }),
        build_call("/strongroom.hold.v1.HoldService/ShowHold", Act::HoldShow, |_| ShowHoldRequest {
            with_coverage: true,
            hold_id: NO_HOLD.to_owned(),
        }),
        build_call("/strongroom.hold.v1.HoldService/ListHolds", Act::HoldList, |_| ListHoldsRequest::default()),
    ]
}

fn correction_calls() -> Vec<Call> {
    let mistake = || Some(Mistake { kind: Some(Kind::Extension(Mark { item_id: NOTHING, record_seq: 1 })) });
    vec![
        build_call(
            "/strongroom.correction.v1.CorrectionService/ProposeCorrection",
            Act::CorrectionPropose,
            move |key| ProposeCorrectionRequest { idempotency_key: key, mistake: mistake(), reason: sample_reason() },
        ),
        build_call("/strongroom.correction.v1.CorrectionService/ApproveCorrection", Act::CorrectionApprove, |key| {
            ApproveCorrectionRequest { idempotency_key: key, correction_id: NO_CORRECTION.to_owned() }
        }),
        build_call("/strongroom.correction.v1.CorrectionService/PlanOutages", Act::ClockShow, |_| {
            PlanOutagesRequest::default()
        }),
        build_call("/strongroom.correction.v1.CorrectionService/WithdrawCorrection", Act::CorrectionWithdraw, |key| {
            WithdrawCorrectionRequest {
                idempotency_key: key,
                correction_id: NO_CORRECTION.to_owned(),
                reason: sample_reason(),
            }
        }),
        build_call("/strongroom.correction.v1.CorrectionService/ShowCorrection", Act::CorrectionList, |_| {
            ShowCorrectionRequest { correction_id: NO_CORRECTION.to_owned() }
        }),
        build_call("/strongroom.correction.v1.CorrectionService/ListCorrections", Act::CorrectionList, |_| {
            ListCorrectionsRequest::default()
        }),
    ]
}

fn unit_calls() -> Vec<Call> {
    let change = || {
        let abolish = Abolish { unit_id: "U-none".to_owned(), successor_id: "U1".to_owned() };
        Some(UnitChange { change: Some(Change::Abolish(abolish)) })
    };
    vec![
        build_call("/strongroom.admin.v1.AdminService/ShowUnit", Act::UnitList, |_| ShowUnitRequest {
            unit_id: "U-none".to_owned(),
        }),
        build_call("/strongroom.organisation.v1.OrganisationService/ProposeUnitChange", Act::UnitPropose, move |key| {
            ProposeUnitChangeRequest {
                idempotency_key: key,
                change: change(),
                from_unix_ms: None,
                basis: sample_reason(),
            }
        }),
        build_call("/strongroom.organisation.v1.OrganisationService/PlanUnitChange", Act::UnitPlan, move |_| {
            PlanUnitChangeRequest { change: change() }
        }),
        build_call("/strongroom.organisation.v1.OrganisationService/ListUnitChanges", Act::UnitList, |_| {
            ListUnitChangesRequest {}
        }),
        build_call("/strongroom.organisation.v1.OrganisationService/ListTasks", Act::PrincipalTasks, |_| {
            ListTasksRequest { principal_id: "nobody".to_owned(), ..Default::default() }
        }),
    ]
}
