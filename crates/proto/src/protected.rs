//! What those who decide on a request are told of its items.

use strongroom_types::{ItemId, Message, RecordSeq, msg};

use crate::request::WithdrawnTwin;

impl WithdrawnTwin {
    #[must_use]
    pub fn warning(&self) -> Message {
        let item = ItemId::try_from(&self.item_id[..]).map_or_else(|_| msg!("not-recorded"), Message::text);
        msg!("item-has-withdrawn-bytes", item, record = RecordSeq(self.record_seq))
    }
}
