//! The names that most handlers use: the commands, the ids, and the means to parse a call and to answer it.

pub(super) use bytes::Bytes;
pub(super) use strongroom_custody::{base::step::Stop, command::*};
pub(super) use strongroom_profile::act::Act;
pub(super) use strongroom_proto::{convert, typed};
pub(super) use strongroom_types::{
    CaseId, DeviceId, ItemId, Joint, KeyHash, Message, NodeId, PrincipalId, Reason, RecordSeq, Refusal, RequestId,
    Role, UnitId, UnixMillis, limits, msg,
    rows::{Key, RowError, Rows},
};

pub(super) use super::{
    page::{Page, key_suffix},
    service::service,
    wire::{item_ids_to_wire, parse_item_ids, refusing, role_step, text_or_empty, to_strings},
};
pub(super) use crate::edge::{Caller, ReadContext, Reading, unexpected_answer_error};
