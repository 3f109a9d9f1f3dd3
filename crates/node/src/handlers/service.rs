//! How a service is written: as a table with a line for each call, and functions for longer handlers.
//!
//! ```text
//! use strongroom_proto::case::*;
//!
//! use super::prelude::*;
//!
//! service! { case_service_server::CaseService, caller, asked;
//!     close_case(CloseCaseRequest) records CloseCase { outcome: outcome(asked.outcome())?, … };
//!     show_case(ShowCaseRequest) => caller.look(Act::CaseShow, case_id(&asked.case_id)?, show).await?;
//! }
//! ```
//!
//! `records` is followed by a command; the call commits it and answers with the position of its record. `=>` is
//! followed by the answer of any other call, whose type is `Response`. Both are ordinary expressions: `?` ends the call
//! with a refusal, `caller` and `asked` are the caller and the request. `caller` commits everything under the request's
//! idempotency key.
//!
//! A call whose fields are just those of a command needs no line here: the table of declarations has it.

use strongroom_custody::command;
use strongroom_proto::{
    self as wire,
    convert::FromWire,
    rpc::{Call, ServesCall},
};
use tonic::{Request, Response, Status};

use crate::edge::Edge;

/// Implements a service for [`Edge`](crate::edge::Edge). Streaming calls come last, in braces, as ordinary trait items.
macro_rules! service {
    (
        $service:path, $caller:ident, $asked:ident;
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
                self.handle_call(request, |$caller, $asked| async move {
                    Ok::<Response, strongroom_custody::base::step::Stop>(service!(@$way $caller, $what))
                }).await
            })*
            $($($streaming)*)?
        }
    };
    (@records $caller:ident, $command:expr) => { Response { record_seq: $caller.commit_for_record_seq($command).await? } };
    (@=> $caller:ident, $answer:expr) => { $answer };
}
pub(super) use service;

macro_rules! declared_calls {
    ($($_act:tt $command:ident $package:ident $request:ident {$($field:ident [$wire:ident $($_wire:tt)?])*};)*) => {$(
        #[tonic::async_trait]
        impl ServesCall<wire::$package::$request> for Edge {
            async fn serve(
                &self,
                request: Request<wire::$package::$request>,
            ) -> Result<Response<<wire::$package::$request as Call>::Answer>, Status> {
                type Answer = <wire::$package::$request as Call>::Answer;
                self.handle_call(request, |caller, asked| async move {
                    let command = command::$command { $($field: FromWire::from_wire(stringify!($wire), asked.$wire)?),* };
                    Ok(Answer { record_seq: caller.commit_for_record_seq(command).await? })
                })
                .await
            }
        }
    )*};
}
strongroom_declarations::calls!(declared_calls);
