//! How a service is written: as a table with a line for each call, and functions for longer handlers.
//!
//! ```text
//! service! { CaseService, caller, asked;
//!     reopen_case(ReopenCaseRequest) records ReopenCase { case: case_id(&asked.case_id)?, reason: asked.reason };
//!     show_case(ShowCaseRequest) => caller.look(Act::CaseShow, case_id(&asked.case_id)?, show).await?;
//! }
//! ```
//!
//! `records` is followed by a command; the call commits it and answers with the position of its record. `=>` is
//! followed by the answer of any other call, whose type is `Response`. Both are ordinary expressions: `?` ends the call
//! with a refusal, `caller` and `asked` are the caller and the request. `caller` commits everything under the request's
//! idempotency key.

/// Implements a service for [`Edge`](crate::edge::Edge). Streaming calls come last, in braces, as ordinary trait items.
macro_rules! service {
    (
        $service:ident, $caller:ident, $asked:ident;
        $($method:ident($request:ident) $way:tt $what:expr;)*
        $({$($streaming:tt)*})?
    ) => {
        #[tonic::async_trait]
        impl $service for $crate::edge::Edge {
            $(async fn $method(
                &self,
                request: tonic::Request<$request>,
            ) -> Result<tonic::Response<<$request as strongroom_proto::rpc::Call>::Answer>, tonic::Status> {
                type Response = <$request as strongroom_proto::rpc::Call>::Answer;
                self.answer(request, |$caller, $asked| async move {
                    Ok::<Response, strongroom_custody::base::step::Stop>(service!(@$way $caller, $what))
                }).await
            })*
            $($($streaming)*)?
        }
    };
    (@records $caller:ident, $command:expr) => { Response { record_seq: $caller.record($command).await? } };
    (@=> $caller:ident, $answer:expr) => { $answer };
}
pub(super) use service;
