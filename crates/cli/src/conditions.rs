//! Conditions by which several commands select items: an item must meet all of them.

use clap::Args;
use strongroom_client::Failure;
use strongroom_proto::hold::Query;
use strongroom_proto::request;
use strongroom_terminal::parse;

use strongroom_types::{ActivityId, DeviceId, UnitId};

/// Conditions of a command line; none of them means everything.
#[derive(Clone, Debug, Default, PartialEq, Eq, Args)]
pub(crate) struct Conditions {
    #[arg(long, value_name = "UNIT")]
    unit: Option<UnitId>,
    #[arg(long, value_name = "DEVICE")]
    device: Option<DeviceId>,
    #[arg(long, value_name = "ACTIVITY")]
    activity: Option<ActivityId>,
    #[arg(long = "label", value_parser = parse::parse_name_and_value, value_name = "NAME=VALUE")]
    labels: Vec<(String, String)>,
}

impl Conditions {
    #[cfg(test)]
    pub(crate) fn of_unit(unit: &str) -> Self {
        Self { unit: Some(unit.parse().expect("a unit")), ..Self::default() }
    }

    /// The conditions as a query that has no period yet.
    pub(crate) fn into_query(self) -> Result<Query, Failure> {
        let query = request!(Query { unit_id: self.unit, device_id: self.device, activity_id: self.activity });
        Ok(Query { labels: parse::collect_unique_pairs(self.labels)?, ..query })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Asked {
        #[command(flatten)]
        conditions: Conditions,
    }

    #[test]
    fn what_is_not_said_is_no_condition_and_a_label_has_one_value() {
        let wire = |words: &[&str]| Asked::try_parse_from(words).expect("parses").conditions.into_query();
        assert_eq!(wire(&["x"]).expect("a query"), Query::default());
        let asked = wire(&["x", "--unit", "U1", "--label", "place=yard", "--label", "place=yard"]).expect("a query");
        assert_eq!((asked.unit_id.as_str(), asked.device_id.as_str()), ("U1", ""));
        assert_eq!(asked.labels, BTreeMap::from([("place".to_owned(), "yard".to_owned())]));
        assert!(wire(&["x", "--label", "place=gate", "--label", "place=yard"]).is_err());
        assert!(Asked::try_parse_from(["x", "--label", "place"]).is_err());
    }
}
