//! Witnesses and time-stamps, as the ledger's service and `cluster status` show them.

use strongroom_custody::{
    base::step::Stop,
    registers::{
        time_stamps,
        witnesses::{self, Standing, WitnessRow},
    },
};
use strongroom_engine::witnesses::COSIGNED;
use strongroom_proto::ledger::{
    ListTimeStampsRequest, ListTimeStampsResponse, ListWitnessesRequest, ListWitnessesResponse, TimeStamp, Witness,
};
use strongroom_types::{RecordSeq, rows::RowError};

use crate::edge::Look;

/// Time-stamps in one answer; each may have 64 KiB.
const STAMPS_MAX: usize = 12;

pub(super) fn list(look: &Look<'_>, _: ListWitnessesRequest) -> Result<ListWitnessesResponse, Stop> {
    let cosigned = COSIGNED.read(look.rows, &())?.unwrap_or_default();
    let shown = |(key, row): (String, WitnessRow)| {
        let (cosigned_size, at) = cosigned.get(&key).copied().unwrap_or_default();
        Witness {
            name: witnesses::name_of(&key).to_owned(),
            trouble: trouble(&key, &row).unwrap_or_default(),
            state: row.standing.name().to_owned(),
            record_seq: row.seq.0,
            cosigned_at_unix_ms: at.0,
            cosigned_size,
            address: row.url,
            key,
        }
    };
    Ok(ListWitnessesResponse { witnesses: witnesses::all(look.rows)?.into_iter().map(shown).collect() })
}

pub(super) fn stamps(look: &Look<'_>, asked: ListTimeStampsRequest) -> Result<ListTimeStampsResponse, Stop> {
    let before = (asked.before_seq > 0).then_some(RecordSeq(asked.before_seq));
    let stamps = time_stamps::stamps(look.rows, before, STAMPS_MAX)?.into_iter().map(|(seq, stamp)| TimeStamp {
        record_seq: seq.0,
        size: stamp.size,
        at_unix_ms: stamp.time.0,
        checkpoint: Vec::from(stamp.checkpoint).into(),
        reply: Vec::from(stamp.reply).into(),
    });
    let address = time_stamps::authority(look.rows)?.map(|authority| authority.url).unwrap_or_default();
    Ok(ListTimeStampsResponse { address, stamps: stamps.collect() })
}

/// What `cluster status` has to say of them.
pub(super) fn concerns(look: &Look<'_>) -> Result<Vec<String>, RowError> {
    let mut concerns: Vec<_> = witnesses::all(look.rows)?.iter().filter_map(|(key, row)| trouble(key, row)).collect();
    let now = look.now()?;
    if let Some(late) = time_stamps::authority(look.rows)?.filter(|authority| authority.is_late(now)) {
        let message = format!("{} has given no time-stamp today: the leader's log says why", late.url);
        concerns.push(message);
    }
    Ok(concerns)
}

fn trouble(key: &str, WitnessRow { url, standing, seen, seq }: &WitnessRow) -> Option<String> {
    let (name, had) = (witnesses::name_of(key), seq.0);
    Some(match standing {
        Standing::New | Standing::Cosigns | Standing::Gone => return None,
        Standing::Silent => format!("witness {name} gives no cosignature at {url}: the leader's log says why"),
        Standing::Distrusts => format!(
            "witness {name} does not know the present keys of this cluster: give its keeper the policy for `strongroom witness trust`"
        ),
        Standing::RolledBack => format!(
            "the ledger was rolled back: witness {name} had cosigned {seen} records when it had only {had}. Tell the security officer and the auditor (`docs/operate/witnesses.md`)"
        ),
        Standing::Forked => format!(
            "the ledger has forked: its first {seen} records are not those that witness {name} cosigned. Tell the security officer and the auditor (`docs/operate/witnesses.md`)"
        ),
    })
}
