//! What a node keeps beside shards.

use strongroom_types::named;

named! {
    /// What a node keeps beside shards.
    #[derive(Default)]
    pub enum NodeKind {
        /// It has a replica of the catalogue, serves clients, and may vote.
        #[default]
        0 Catalogue = "catalogue",
        /// It is to become a storage node, and has not yet confirmed that its replica is gone.
        1 Shedding = "shedding",
        /// It holds only shards.
        2 Storage = "storage",
    }
}

impl NodeKind {
    /// Whether clients and other nodes may rely on its replica.
    #[must_use]
    pub const fn serves_catalogue(self) -> bool {
        matches!(self, Self::Catalogue)
    }

    /// Whether item keys may lie on it. Such a node is a member of the Raft group, and disposals wait for it.
    #[must_use]
    pub const fn may_hold_item_keys(self) -> bool {
        !matches!(self, Self::Storage)
    }

    /// The kind of a node that has reported what it is now. No report gives a node the catalogue.
    #[must_use]
    pub const fn kind_after_report(self, reported: Self) -> Self {
        match self {
            Self::Catalogue => self,
            Self::Shedding | Self::Storage if reported.may_hold_item_keys() => Self::Shedding,
            Self::Shedding | Self::Storage => Self::Storage,
        }
    }
}
