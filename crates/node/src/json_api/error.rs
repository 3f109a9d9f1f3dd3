//! A gRPC status as Connect's error object, with the parts of the refusal beside it and in the caller's language.

use axum::{
    http::{HeaderMap, HeaderName, StatusCode, header},
    response::{IntoResponse as _, Response},
};
use base64::{Engine as _, engine::general_purpose::STANDARD_NO_PAD};
use prost::Message as _;
use serde_json::{Value, json};
use strongroom_i18n::Lang;
use strongroom_proto::status::to_refusal;
use strongroom_types::{ErrorKind, Message, Refusal, msg};
use tonic::{Code, Status};

use super::headers::{JSON, header_text};
use crate::edge::report_refusal_as_status;

pub(super) struct Error {
    status: Status,
    http: StatusCode,
    header: Option<(HeaderName, String)>,
}

impl Error {
    /// A request that is wrong as HTTP.
    pub(super) fn invalid_request(http: StatusCode, message: Message) -> Self {
        let refusal = Refusal { remedy: msg!("hint-see-openapi"), ..Refusal::invalid(message) };
        Self { http, ..refusal.into() }
    }

    pub(super) fn with_header(self, name: HeaderName, value: &str) -> Self {
        Self { header: Some((name, value.to_owned())), ..self }
    }

    pub(super) fn into_localized_response(self, asked: &HeaderMap) -> Response {
        let body = self.to_json(requested_language(asked)).to_string();
        (self.http, [(header::CONTENT_TYPE, JSON)], self.header.map(|header| [header]), body).into_response()
    }

    pub(super) fn to_json(&self, lang: Lang) -> Value {
        let refusal = to_refusal(&self.status);
        let details = tonic_types::pb::Status::decode(self.status.details()).unwrap_or_default().details;
        let detail = |any: prost_types::Any| json!({ "type": any.type_url.rsplit('/').next(), "value": STANDARD_NO_PAD.encode(&any.value) });
        json!({
            "code": connect_name_and_http_status(self.status.code()).0,
            "message": lang.render(&refusal.message),
            "reason": refusal.reason.name(),
            "remedy": lang.render(&refusal.remedy),
            "rule": refusal.rule,
            "article": refusal.article,
            "messageId": refusal.message.id().unwrap_or_default(),
            "recordSeq": refusal.record_seq.to_string(),
            "retry": refusal.reason.kind() == ErrorKind::TryAgain,
            "details": details.into_iter().map(detail).collect::<Vec<_>>(),
        })
    }
}

impl From<Status> for Error {
    fn from(status: Status) -> Self {
        let http = match (status.code(), to_refusal(&status).reason.kind()) {
            // The caller's digest is wrong, and nothing of ours is lost.
            (Code::DataLoss, ErrorKind::FixYourRequest) => 400,
            (code, _) => connect_name_and_http_status(code).1,
        };
        Self { http: StatusCode::from_u16(http).expect("a status has three digits"), status, header: None }
    }
}

impl From<Refusal> for Error {
    fn from(refusal: Refusal) -> Self {
        report_refusal_as_status(&refusal).into()
    }
}

/// Chinese if the caller names it first.
pub(super) fn requested_language(asked: &HeaderMap) -> Lang {
    if header_text(asked, header::ACCEPT_LANGUAGE).to_ascii_lowercase().starts_with("zh") { Lang::Zh } else { Lang::En }
}

/// Connect's name of a code, and its HTTP status. A call that does not exist is no fault of the server, so it is 404.
const fn connect_name_and_http_status(code: Code) -> (&'static str, u16) {
    match code {
        Code::Cancelled => ("canceled", 499),
        Code::Ok | Code::Unknown => ("unknown", 500),
        Code::InvalidArgument => ("invalid_argument", 400),
        Code::DeadlineExceeded => ("deadline_exceeded", 504),
        Code::NotFound => ("not_found", 404),
        Code::AlreadyExists => ("already_exists", 409),
        Code::PermissionDenied => ("permission_denied", 403),
        Code::ResourceExhausted => ("resource_exhausted", 429),
        Code::FailedPrecondition => ("failed_precondition", 400),
        Code::Aborted => ("aborted", 409),
        Code::OutOfRange => ("out_of_range", 400),
        Code::Unimplemented => ("unimplemented", 404),
        Code::Internal => ("internal", 500),
        Code::Unavailable => ("unavailable", 503),
        Code::DataLoss => ("data_loss", 500),
        Code::Unauthenticated => ("unauthenticated", 401),
    }
}
