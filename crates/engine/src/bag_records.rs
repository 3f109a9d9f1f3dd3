//! Reads custody's records for the verifier of packages.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_custody::{Fact, PartlyKnownRecord, Record, Value};
use strongroom_package::FactsError;
use strongroom_package::check::{BagFacts, BagRecordParser};
use strongroom_profile::act::Act;
use strongroom_types::ItemId;

use crate::receipt::{CustodyRecordParser, decode_accepted_record, missing_fact_error};

impl BagRecordParser for CustodyRecordParser {
    fn bag(&self, record: &[u8]) -> Result<BagFacts, FactsError> {
        let record = Some(decode_accepted_record(record)?).filter(|record| record.act == Act::PackageRecord);
        record.as_ref().and_then(bag_facts_from_record).ok_or_else(|| missing_fact_error("a package"))
    }

    fn says(&self, record: &[u8]) -> Option<(BTreeSet<ItemId>, BTreeMap<String, String>)> {
        let record = PartlyKnownRecord::from_bytes(record).ok().filter(|record| !record.is_refused)?;
        Some((record.items.iter().copied().collect(), record_fields_for_history(&record)))
    }
}

/// A record's readable fields in an item's history. The verifier compares them, so they belong to the stored format.
pub(crate) fn record_fields_for_history(record: &PartlyKnownRecord) -> BTreeMap<String, String> {
    let mut says: BTreeMap<_, _> =
        record.facts.iter().map(|(fact, value)| (fact.name().to_owned(), value.to_string())).collect();
    says.extend(record.act.map(|act| ("act".to_owned(), act.name().to_owned())));
    says.insert("when".to_owned(), record.wall.to_string());
    says.extend(record.stamp.principal.as_ref().map(|by| ("by".to_owned(), by.to_string())));
    says
}

fn bag_facts_from_record(record: &Record) -> Option<BagFacts> {
    Some(BagFacts {
        cluster: record.fact_as_bytes(Fact::Cluster)?.try_into().ok()?,
        trial: record.facts.get(&Fact::Trial) == Some(&Value::Flag(true)),
        request: record.fact_as_text(Fact::Request)?.parse().ok()?,
        receiver: record.fact_as_text(Fact::Receiver)?.to_owned(),
        digest: record.fact_as_bytes(Fact::Digest)?.try_into().ok()?,
        bag: record.fact_as_number(Fact::Bag)?,
        bags: record.fact_as_number(Fact::Count)?,
        items: record.items.iter().copied().collect(),
        at: record.wall,
    })
}
