//! The one map between refusals and gRPC: code from the reason, `google.rpc.ErrorInfo` with rule, article, remedy and record.

use std::collections::HashMap;

use prost::{Message as _, Name as _};
use prost_types::Any;
use strongroom_types::{Cite, ErrorKind, Message, Reason, Refusal, limits};
use tonic::{Code, Status};
use tonic_types::{StatusExt, pb};

use crate::{ingest::OriginalRefusal, message::RefusalDetail, typed};

const DOMAIN: &str = "strongroom";
const TYPE_URL: &str = "type.googleapis.com/";

/// The status that tells a caller of a refusal. It fits into [`limits::STATUS_BYTES_MAX`]: long texts and lists in it
/// are cut, each with a mark. The record has them whole.
#[must_use]
pub fn from_refusal(refusal: &Refusal) -> Status {
    let shortened = |max| Refusal {
        message: refusal.message.clone().shortened(max),
        remedy: refusal.remedy.clone().shortened(max),
        ..refusal.clone()
    };
    let without_article = |max| Refusal { article: String::new(), ..shortened(max) };
    let smallest = || {
        let message = Message::english_prose(refusal.message.render_english()).shortened(200);
        let bare = Refusal::new(refusal.reason, Cite::NONE, message, Message::none());
        untruncated_refusal_status(&Refusal { record_seq: refusal.record_seq, ..bare })
    };
    // A part of an article could mislead, so it is quoted whole or not at all.
    let tries = [usize::MAX, 400, 200, 100].map(|max| (max, true)).into_iter().chain([(100, false), (40, false)]);
    let mut statuses = tries
        .map(|(max, quotes)| untruncated_refusal_status(&if quotes { shortened(max) } else { without_article(max) }));
    statuses.find(|status| header_bytes(status) <= limits::STATUS_BYTES_MAX).unwrap_or_else(smallest)
}

fn untruncated_refusal_status(refusal: &Refusal) -> Status {
    let record = if refusal.record_seq == 0 { String::new() } else { refusal.record_seq.to_string() };
    let told = [
        ("rule", refusal.rule.clone()),
        ("remedy", refusal.remedy.render_english()),
        ("article", refusal.article.clone()),
        ("record", record),
        ("message_id", refusal.message.id().unwrap_or_default().to_owned()),
    ];
    let told = told.into_iter().filter(|(_, text)| !text.is_empty());
    let metadata: HashMap<_, _> = told.map(|(name, text)| (name.to_owned(), text)).collect();
    let info = pb::ErrorInfo { reason: refusal.reason.name().to_owned(), domain: DOMAIN.to_owned(), metadata };
    let info = Any { type_url: format!("{TYPE_URL}google.rpc.ErrorInfo"), value: info.encode_to_vec() };
    status_with_details(grpc_code_for_reason(refusal.reason), Some(info), &refusal.message, &refusal.remedy)
}

fn status_with_details(code: Code, info: Option<Any>, message: &Message, remedy: &Message) -> Status {
    let value = RefusalDetail { message: typed::message_to_wire(message), remedy: typed::message_to_wire(remedy) }
        .encode_to_vec();
    let detail = Any { type_url: format!("{TYPE_URL}{}", RefusalDetail::full_name()), value };
    let details = info.into_iter().chain([detail]).collect();
    let rich = pb::Status { code: code.into(), message: message.render_english(), details };
    Status::with_details(code, &rich.message, rich.encode_to_vec().into())
}

/// The size of a status as HTTP/2 counts headers.
fn header_bytes(status: &Status) -> usize {
    let mut headers = http::HeaderMap::new();
    let added = status.add_header(&mut headers);
    added.map_or(usize::MAX, |()| headers.iter().map(|(name, value)| name.as_str().len() + value.len() + 32).sum())
}

/// The refusal that a status tells of. A status of somebody else's making becomes the nearest reason.
#[must_use]
pub fn to_refusal(status: &Status) -> Refusal {
    let info = status.get_details_error_info().filter(|info| info.domain == DOMAIN);
    let named = info.as_ref().and_then(|info| Reason::from_name(&info.reason));
    let text = |name: &str| info.as_ref().and_then(|info| info.metadata.get(name).cloned()).unwrap_or_default();
    let details = pb::Status::decode(status.details()).unwrap_or_default().details;
    let detail = details.iter().find_map(|any| any.to_msg::<RefusalDetail>().ok()).unwrap_or_default();
    Refusal {
        reason: named.unwrap_or_else(|| nearest_reason(status)),
        rule: text("rule"),
        message: typed::message_from_wire(status.message(), detail.message.as_ref()),
        remedy: typed::message_from_wire(&text("remedy"), detail.remedy.as_ref()),
        article: text("article"),
        record_seq: text("record").parse().unwrap_or_default(),
    }
}

impl From<&Status> for OriginalRefusal {
    fn from(status: &Status) -> Self {
        let Refusal { reason, rule, message, remedy, article, record_seq } = to_refusal(status);
        Self {
            reason: reason.name().to_owned(),
            rule,
            message: message.render_english(),
            message_typed: typed::message_to_wire(&message),
            remedy: remedy.render_english(),
            remedy_typed: typed::message_to_wire(&remedy),
            article,
            record_seq,
        }
    }
}

impl From<OriginalRefusal> for Refusal {
    fn from(told: OriginalRefusal) -> Self {
        Self {
            // Most reasons that a later release may add are of this kind, and it is not retried.
            reason: Reason::from_name(&told.reason).unwrap_or(Reason::WrongState),
            rule: told.rule,
            message: typed::message_from_wire(&told.message, told.message_typed.as_ref()),
            remedy: typed::message_from_wire(&told.remedy, told.remedy_typed.as_ref()),
            article: told.article,
            record_seq: told.record_seq,
        }
    }
}

/// A status that is no refusal, such as a timeout, with a message that the caller can translate.
#[must_use]
pub fn non_refusal_status(code: Code, message: &Message) -> Status {
    status_with_details(code, None, &message.clone().shortened(100), &Message::none())
}

#[must_use]
pub const fn grpc_code_for_reason(reason: Reason) -> Code {
    match reason {
        Reason::Unauthenticated | Reason::UnknownPrincipal | Reason::LoginEnded => Code::Unauthenticated,
        Reason::PrincipalRevoked
        | Reason::RoleNotAllowed
        | Reason::OutsideUnit
        | Reason::SamePerson
        | Reason::OutsideGrant
        | Reason::NotYourStep
        | Reason::PasskeyRefused
        | Reason::SignElsewhere
        | Reason::AssentMissing => Code::PermissionDenied,
        Reason::ApprovalMissing
        | Reason::ActUnspecified
        | Reason::GrantEnded
        | Reason::RetentionShortenRefused
        | Reason::Quarantined
        | Reason::WrongState
        | Reason::RetentionActive
        | Reason::HoldActive
        | Reason::FloorUnspecified
        | Reason::ClockUntrusted
        | Reason::Restricted
        | Reason::NotATrial
        | Reason::UploadExpired
        | Reason::RollbackSuspected
        | Reason::DevicesOutstanding
        | Reason::StatementMissing
        | Reason::Disposed
        | Reason::CoolingOff
        | Reason::DisposalIncomplete
        | Reason::PermitInvalid
        | Reason::InDisposal
        | Reason::PolicyLoosenRefused
        | Reason::Removed
        | Reason::SignatureInvalid => Code::FailedPrecondition,
        Reason::OriginalImmutable | Reason::AlreadyExists => Code::AlreadyExists,
        Reason::NoSuchAct => Code::Unimplemented,
        Reason::FieldMissing | Reason::TermMissing | Reason::InvalidArgument | Reason::IdempotencyKeyReused => {
            Code::InvalidArgument
        }
        Reason::NotFound => Code::NotFound,
        Reason::DigestMismatch | Reason::ShardsMissing | Reason::Corrupt => Code::DataLoss,
        Reason::UploadSuperseded | Reason::OutOfOrder => Code::Aborted,
        Reason::Overloaded | Reason::DiskUnavailable | Reason::QuotaExceeded => Code::ResourceExhausted,
        Reason::PromiseUnmet | Reason::NoLeader | Reason::ReceiptPending => Code::Unavailable,
        Reason::Internal => Code::Internal,
    }
}

fn nearest_reason(status: &Status) -> Reason {
    match status.code() {
        Code::Unauthenticated => Reason::Unauthenticated,
        Code::PermissionDenied => Reason::RoleNotAllowed,
        Code::FailedPrecondition => Reason::WrongState,
        Code::AlreadyExists => Reason::AlreadyExists,
        Code::Unimplemented => Reason::NoSuchAct,
        Code::InvalidArgument | Code::OutOfRange => Reason::InvalidArgument,
        Code::NotFound => Reason::NotFound,
        Code::DataLoss => Reason::Corrupt,
        Code::ResourceExhausted => Reason::Overloaded,
        Code::Aborted | Code::Unavailable | Code::DeadlineExceeded | Code::Cancelled => Reason::NoLeader,
        // A status that was sent has no cause. This is a connection that broke, and nobody has refused anything.
        Code::Unknown | Code::Internal if std::error::Error::source(status).is_some() => Reason::NoLeader,
        Code::Ok | Code::Unknown | Code::Internal => Reason::Internal,
    }
}

/// Whether the same call may succeed later or at another node.
#[must_use]
pub fn may_retry(status: &Status) -> bool {
    to_refusal(status).reason.kind() == ErrorKind::TryAgain
}

#[cfg(test)]
mod tests {
    use strongroom_types::{Joint, msg};

    use super::*;

    #[test]
    fn a_refusal_survives_the_wire() {
        for reason in Reason::ALL {
            let mut refusal = Refusal::new(
                *reason,
                Cite::from_rule_id("R-003-6c"),
                msg!("request-not-approved", request = "REQ-1"),
                msg!("hint-submit-another-request"),
            );
            refusal.article = "六（三）须经主管领导同意".to_owned();
            refusal.record_seq = 7;
            assert_eq!(to_refusal(&from_refusal(&refusal)), refusal);
        }
    }

    #[test]
    fn a_status_is_bounded_and_keeps_its_reason_its_record_and_its_id() {
        let long = "案".repeat(1300);
        let refusal = |message, article: &str| {
            let cite = strongroom_types::Cite { rule: "R-1", article };
            Refusal { record_seq: 7, ..Refusal::new(Reason::HoldActive, cite, message, Message::text(&long)) }
        };
        let one = || msg!("request-not-approved", request = long);
        let many = Joint::Line.join((0..500).map(|_| one()));
        let deep = (0..3).fold(one(), |inner, _| Joint::Comma.join([&inner; 9]));
        for (refusal, id) in [
            (refusal(one(), "第六条"), Some("request-not-approved")),
            (refusal(one(), &long), Some("request-not-approved")),
            (refusal(many, "第六条"), None),
            (refusal(deep, ""), None),
        ] {
            let status = from_refusal(&refusal);
            assert!(header_bytes(&status) <= limits::STATUS_BYTES_MAX, "{}", header_bytes(&status));
            let read = to_refusal(&status);
            assert_eq!((read.reason, read.record_seq, read.message.id()), (Reason::HoldActive, 7, id));
            assert!(status.message().contains('…'), "a cut is marked: {}", status.message());
            assert!(read.article.is_empty() || read.article == refusal.article);
        }
    }
}
