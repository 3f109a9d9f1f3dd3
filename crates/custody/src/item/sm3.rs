//! SM3 digests (GB/T 32905) of originals, where the profile asks for them. SM3 is too slow for the path of ingest. So a seal only
//! queues the item; a voter reads it again later, and its digest is recorded once.

use strongroom_profile::act::Act;
use strongroom_types::{
    ItemId, Message, RecordSeq, Rule, msg,
    rows::{Key, RowError, Rows, Table},
};

use crate::{base::step::Stop, item, registers::decision::Decision};

const DIGESTS: Table<ItemId, Sm3Row> = Table::new(143, "sm3_digests");
/// Each item with the rule that asks.
const QUEUE: Table<ItemId, (ItemId, String)> = Table::new(144, "sm3_queue");

/// The digest of an original, and its record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Sm3Row {
    #[cbor(n(0), with = "minicbor::bytes")]
    pub digest: [u8; 32],
    #[n(1)]
    pub seq: RecordSeq,
}

/// A voter says which digest an original has.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NoteSm3 {
    #[n(0)]
    pub item: ItemId,
    #[cbor(n(1), with = "minicbor::bytes")]
    pub digest: [u8; 32],
}

/// The digest of an item, once it is recorded.
pub fn recorded_digest(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<Option<Sm3Row>, RowError> {
    DIGESTS.read(rows, &item)
}

/// Whether an item still waits for its digest.
pub fn is_digest_pending(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<bool, RowError> {
    Ok(QUEUE.read(rows, &item)?.is_some())
}

/// The next item that waits.
pub fn next_queued_item(rows: &(impl Rows + ?Sized), after: Option<ItemId>) -> Result<Option<ItemId>, RowError> {
    let after = after.map(|item| Key::to_bytes(&item));
    Ok(QUEUE.scan(rows, &(), after.as_deref(), 1)?.pop().map(|(_, (item, _))| item))
}

pub(crate) fn queue_item(rows: &mut dyn Rows, item: ItemId, rule: &str) {
    QUEUE.write(rows, &item, &(item, rule.to_owned()));
}

/// For an item that leaves the catalogue.
pub(crate) fn forget_item(rows: &mut dyn Rows, item: ItemId) {
    QUEUE.remove(rows, &item);
    DIGESTS.remove(rows, &item);
}

pub(crate) fn record_digest(
    decision: &mut Decision<'_>,
    &NoteSm3 { item, digest }: &NoteSm3,
) -> Result<RecordSeq, Stop> {
    decision.require_calling_node()?;
    let original = item::read_sealed(&*decision.rows, item)?.original;
    let Some((_, rule)) = QUEUE.read(&*decision.rows, &item)? else {
        refuse!(WrongState, Rule::C6, msg!("item-sm3-not-pending", item), Message::none());
    };
    let row = Sm3Row { digest, seq: decision.next_seq() };
    QUEUE.remove(decision.rows, &item);
    DIGESTS.write(decision.rows, &item, &row);
    let facts = facts!(Sm3 = digest.as_slice(), Sha256 = original.sha256.as_bytes().as_slice());
    Ok(decision.append_record(Act::ItemSm3, &rule, vec![item], facts))
}
