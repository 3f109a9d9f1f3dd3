//! Witnesses and time-stamps, as the ledger's service and `cluster status` show them.

use strongroom_custody::registers::{
    time_stamps,
    witnesses::{self, WitnessRow, WitnessStatus},
};
use strongroom_machine::witnesses::COSIGNED;
use strongroom_proto::ledger::*;

use super::prelude::*;
use crate::node::Node;

/// The most time-stamps in one answer; each may have 64 KiB.
const STAMPS_MAX: usize = 12;

pub(super) fn list(look: &ReadContext<'_>, _: ListWitnessesRequest) -> Result<ListWitnessesResponse, Stop> {
    let cosigned = COSIGNED.read(look.rows, &())?.unwrap_or_default();
    let shown = |(key, row): (String, WitnessRow)| {
        let (cosigned_size, at) = cosigned.get(&key).copied().unwrap_or_default();
        let trouble = witness_concern(&key, &row).unwrap_or_default();
        Witness {
            name: witnesses::name_in_verifier_key(&key).to_owned(),
            trouble: trouble.render_english(),
            trouble_typed: typed::message_to_wire(&trouble),
            state: row.standing.name().to_owned(),
            record_seq: row.seq.0,
            cosigned_at_unix_ms: at.0,
            cosigned_size,
            address: row.url,
            key,
        }
    };
    Ok(ListWitnessesResponse { witnesses: witnesses::read_all(look.rows)?.into_iter().map(shown).collect() })
}

pub(super) fn list_time_stamps(
    look: &ReadContext<'_>,
    asked: ListTimeStampsRequest,
) -> Result<ListTimeStampsResponse, Stop> {
    let before = (asked.before_seq > 0).then_some(RecordSeq(asked.before_seq));
    let stamps =
        time_stamps::stamps_before_record(look.rows, before, STAMPS_MAX)?.into_iter().map(|(seq, stamp)| TimeStamp {
            record_seq: seq.0,
            size: stamp.size,
            at_unix_ms: stamp.time.0,
            checkpoint: Vec::from(stamp.checkpoint).into(),
            reply: Vec::from(stamp.reply).into(),
        });
    let address = time_stamps::read_authority(look.rows)?.map(|authority| authority.url).unwrap_or_default();
    Ok(ListTimeStampsResponse { address, stamps: stamps.collect() })
}

/// The concerns about witnesses and time-stamps for `cluster status`.
pub(super) fn status_concerns(node: &Node, rows: &dyn Rows) -> Result<Vec<Message>, RowError> {
    let mut concerns: Vec<_> =
        witnesses::read_all(rows)?.iter().filter_map(|(key, row)| witness_concern(key, row)).collect();
    let now = node.time_for_deadlines(rows)?;
    if let Some(late) = time_stamps::read_authority(rows)?.filter(|authority| authority.is_stamp_overdue(now)) {
        concerns.push(msg!("daily-timestamp-missing", url = late.url));
    }
    Ok(concerns)
}

fn witness_concern(key: &str, WitnessRow { url, standing, seen, seq }: &WitnessRow) -> Option<Message> {
    let name = witnesses::name_in_verifier_key(key);
    let had = seq.0;
    Some(match standing {
        WitnessStatus::New | WitnessStatus::Cosigns | WitnessStatus::Gone => return None,
        WitnessStatus::Silent => msg!("witness-cosignature-missing", witness = name, url),
        WitnessStatus::Distrusts => msg!("witness-policy-outdated", witness = name),
        WitnessStatus::RolledBack => {
            msg!("witness-reports-ledger-rollback", witness = name, cosigned = seen, size = had)
        }
        WitnessStatus::Forked => msg!("witness-reports-ledger-fork", cosigned = seen, witness = name),
    })
}
