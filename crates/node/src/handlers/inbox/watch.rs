//! Inbox entries from monitoring: the cluster's concerns for operators, and repeated refusals for auditors.

use std::collections::BTreeMap;

use strongroom_custody::{
    inbox::{Entry, Inbox},
    registers::access,
};
use strongroom_ledger::tree;
use strongroom_profile::inbox::Kind;
use strongroom_proto::cluster::ShowStatusRequest;
use strongroom_types::{ErrorKind, time::DAY_MS};

use super::super::{cluster, record};
use crate::handlers::prelude::*;

/// This many refusals of one person within a day are reported.
const REFUSALS_MIN: usize = 5;
/// The number of newest records that are scanned.
const RECORDS_MAX: usize = 5000;

pub(super) fn add_monitoring_entries(look: &ReadContext<'_>, inbox: &mut Inbox) -> Result<(), Stop> {
    if look.principal.roles.contains(&Role::Ops) {
        let entries = cluster_health_entries(look)?;
        inbox.cut.extend((entries.len() > limits::INBOX_ENTRIES_MAX).then_some("machines"));
        let entries = entries.into_iter().take(limits::INBOX_ENTRIES_MAX);
        inbox.entries.extend(entries.map(|entry| Entry { roles: vec![Role::Ops], ..entry }));
    }
    if look.principal.roles.contains(&Role::Auditor) {
        add_repeated_refusal_entries(look, inbox)?;
    }
    inbox.sort();
    Ok(())
}

fn cluster_health_entries(look: &ReadContext<'_>) -> Result<Vec<Entry>, Stop> {
    let status = cluster::show_status(look, ShowStatusRequest {})?;
    let concern = |concern| Entry { concern, ..Entry::new(Kind::TendMachines, &"") };
    let mut entries: Vec<_> =
        typed::messages_from_wire(&status.concerns, &status.concerns_typed).into_iter().map(concern).collect();
    for node in status.nodes {
        let idle = node.disks.into_iter().filter(|disk| !disk.why.is_empty() && disk.state != "removed");
        entries.extend(idle.map(|disk| Entry { text: disk.why, ..Entry::new(Kind::ChangeDisk, &node.name) }));
    }
    Ok(entries)
}

fn add_repeated_refusal_entries(look: &ReadContext<'_>, inbox: &mut Inbox) -> Result<(), Stop> {
    let from = look.now()?.plus_ms(-DAY_MS);
    let mut refused = BTreeMap::<PrincipalId, Vec<(RecordSeq, UnixMillis)>>::new();
    for (looked, seq) in (0..tree::size(look.rows)?).rev().map(RecordSeq).enumerate() {
        if looked == RECORDS_MAX {
            inbox.cut.push("refusals");
            break;
        }
        let Some((_, record)) = record::read(look.rows, seq)? else { continue };
        if record.wall < from {
            break;
        }
        let is_by_rule = record.refused.is_some_and(|reason| reason.kind() == ErrorKind::RefusedByPolicy);
        if let Some(person) = record.stamp.principal
            && is_by_rule
        {
            refused.entry(person).or_default().push((seq, record.wall));
        }
    }
    for (person, found) in refused.into_iter().filter(|(_, found)| found.len() >= REFUSALS_MIN) {
        let unit = access::read_principal(look.rows, &person)?.and_then(|row| row.unit);
        if access::check_rights_over_unit_or_agency(&look.principal, unit.as_ref()).is_ok() {
            let text = found.len().to_string();
            let (seq, at) = found[0];
            let entry = Entry { text, unit, roles: vec![Role::Auditor], ..Entry::new(Kind::CheckRefusals, &person) };
            inbox.entries.push(Entry { since: Some(at), seq: Some(seq), ..entry });
        }
    }
    Ok(())
}
