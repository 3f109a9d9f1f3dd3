//! The order of a migration: all that a node needs to reach the same state as the others.

use std::{fs, io, path::Path};

use anyhow::Context;
use strongroom_files::file;
use strongroom_machine::migration::Occasion;
use strongroom_types::{NodeId, msg, rows::encode};

use super::survey::{Cut, Position};

/// In the folder of an order: the order itself, which is written last.
pub const ORDER_FILE: &str = "order";
/// In the folder of an order: the source's state, before its migration.
pub const STATE_FOLDER: &str = "state";

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Order {
    #[n(0)]
    pub cut: Cut,
    #[n(1)]
    pub(super) occasion: Occasion,
    /// The hash of the rows that the migration changes. A node that computes another does not switch.
    #[cbor(n(2), with = "minicbor::bytes")]
    pub(super) changes: [u8; 32],
    /// The hash of the files in [`STATE_FOLDER`].
    #[cbor(n(3), with = "minicbor::bytes")]
    pub(super) files: [u8; 32],
}

impl Order {
    pub(super) fn id(&self) -> [u8; 32] {
        blake3::hash(&encode(self)).into()
    }

    /// Whether the order was made for this node as it stands. A node that has run since may hold later entries.
    pub(super) fn still_fits(&self, node: NodeId, position: &Position) -> bool {
        self.cut.nodes.get(&node).is_some_and(|planned| planned.position == position.hash())
    }

    pub(super) fn read(folder: &Path) -> anyhow::Result<Option<Self>> {
        let path = folder.join(ORDER_FILE);
        match fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            read => {
                let bytes = read.with_context(|| msg!("path-unreadable", path = path.display()).into_error())?;
                let damaged = || msg!("migration-order-damaged", path = path.display()).into_error();
                Ok(Some(minicbor::decode(&bytes).with_context(damaged)?))
            }
        }
    }

    pub(super) fn write(&self, folder: &Path) -> anyhow::Result<()> {
        let written = file::create_folder_durably(folder)
            .and_then(|()| file::replace_atomically(&folder.join(ORDER_FILE), &encode(self)));
        written.with_context(|| msg!("path-write-failed", path = folder.display()).into_error())
    }
}
