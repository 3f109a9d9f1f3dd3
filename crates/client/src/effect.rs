//! Asks beforehand what a call would open or free.

use strongroom_proto::plan::{PreviewEffectRequest, PreviewEffectResponse, preview_effect_request::Call};
use strongroom_proto::{case, catalog, correction, hold, holder, loss, takeover};

use crate::call::Client;
use crate::error::ClientError;

/// A request that can open or free footage.
pub trait LooseningCall {
    /// The question about it.
    fn preview(&self) -> PreviewEffectRequest;
}

macro_rules! loosening_calls {
    ($($call:ident: $request:ty;)*) => {$(
        impl LooseningCall for $request {
            fn preview(&self) -> PreviewEffectRequest {
                PreviewEffectRequest { call: Some(Call::$call(self.clone())) }
            }
        }
    )*};
}

loosening_calls! {
    UnrestrictItem: catalog::UnrestrictItemRequest;
    ClassifyItem: catalog::ClassifyItemRequest;
    ReleaseQuarantine: catalog::ReleaseQuarantineRequest;
    RefileItems: catalog::RefileItemsRequest;
    CorrectCamera: catalog::CorrectCameraRequest;
    ReleaseHold: hold::ReleaseHoldRequest;
    ProposeCorrection: correction::ProposeCorrectionRequest;
    ApproveCorrection: correction::ApproveCorrectionRequest;
    ArchiveCase: case::ArchiveCaseRequest;
    OfferCase: case::OfferCaseRequest;
    AnswerCase: case::AnswerCaseRequest;
    BackdateTakeover: takeover::BackdateTakeoverRequest;
    ResumeDisposal: loss::ResumeDisposalRequest;
    ReleaseCopies: holder::ReleaseCopiesRequest;
}

impl Client {
    /// None if the cluster does not say. That stands in the way of no call, so the only error is that no node can be asked.
    pub async fn preview_effect(
        &self,
        asked: PreviewEffectRequest,
    ) -> Result<Option<PreviewEffectResponse>, ClientError> {
        self.fetch_node_release().await?;
        Ok(self.ask(asked).await.ok())
    }
}
