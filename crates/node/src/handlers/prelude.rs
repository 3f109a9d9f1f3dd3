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
    page::{Page, key_end},
    service::service,
    wire::{item_ids, items, refusing, role_step, text, texts},
};
pub(super) use crate::edge::{Caller, ReadContext, Reading, unexpected};
