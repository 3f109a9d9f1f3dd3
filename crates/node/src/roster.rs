//! The roster: the rows by which a node knows its peers. They are all that a storage node keeps of the catalogue.

use std::collections::BTreeSet;

use strongroom_custody::organisation::restore;
use strongroom_machine::policies;
use strongroom_topology::{NodeRow, read};
use strongroom_types::{
    NodeId,
    rows::{RowError, Rows},
};

#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub(crate) struct Roster {
    /// The registered nodes, removed ones included.
    #[n(0)]
    pub(crate) nodes: Vec<NodeRow>,
    /// Voters from before a restore that still have their old metadata.
    #[n(1)]
    pub(crate) aside: BTreeSet<NodeId>,
    /// How many changes of the voters have taken effect.
    #[n(2)]
    pub(crate) changes: usize,
}

impl Roster {
    pub(crate) fn read(rows: &dyn Rows) -> Result<Self, RowError> {
        Ok(Self {
            nodes: read::nodes(rows)?,
            aside: restore::list_set_aside_nodes(rows)?,
            changes: policies::effective_change_count(rows)?,
        })
    }

    pub(crate) fn node(&self, id: NodeId) -> Option<&NodeRow> {
        self.nodes.iter().find(|node| node.id == id)
    }
}
