//! The films that the logs and previews of an old store name as theirs.

use std::collections::HashMap;
use std::ffi::OsString;
use std::path::Path;

use strongroom_media::{Content, Kind};
use strongroom_types::ItemId;

use super::{Row, State, Tree};

/// A folder, a name without its ending, and a camera. A store spans years, so a namesake in another folder is no sign.
type Name<'a> = (Option<&'a Path>, OsString, String);

/// The recordings that were taken, under the names that companions have.
#[derive(Default)]
pub(super) struct Films<'a>(HashMap<Name<'a>, Vec<(&'a Path, ItemId)>>);

impl<'a> Films<'a> {
    pub(super) fn from_tree(tree: &'a Tree, rows: &[Row]) -> Self {
        let waiting = rows.iter().filter(|row| matches!(row.state, State::New) && is_companion(tree, row));
        let mut films: HashMap<_, _> =
            waiting.filter_map(|row| Some((folder_stem_and_device_key(tree, row)?, Vec::new()))).collect();
        if films.is_empty() {
            return Self::default();
        }
        for row in rows.iter().filter(|row| !is_companion(tree, row)) {
            if let (State::Taken(taken), Some(path)) = (&row.state, file_path_of_row(tree, row))
                && let Some(named) = folder_stem_and_device_key(tree, row).and_then(|name| films.get_mut(&name))
            {
                named.push((path, taken.item));
            }
        }
        Self(films)
    }

    /// The film of a companion's row. Without one, the cluster ties the companion by its name.
    pub(super) fn film_of_companion(&self, tree: &'a Tree, row: &Row) -> Option<ItemId> {
        let named = self.0.get(&folder_stem_and_device_key(tree, row)?)?;
        strongroom_media::find_companion_owner(file_path_of_row(tree, row)?, named, |(path, _)| path)
            .map(|(_, item)| *item)
    }
}

/// Goes by the file's name alone.
pub(super) fn is_companion(tree: &Tree, row: &Row) -> bool {
    file_path_of_row(tree, row).is_some_and(|path| {
        strongroom_media::classify_file(&path.to_string_lossy(), 0, &Content::default()) == Kind::Companion
    })
}

fn file_path_of_row<'a>(tree: &'a Tree, row: &Row) -> Option<&'a Path> {
    Some(&tree.files[row.file?].path)
}

fn folder_stem_and_device_key<'a>(tree: &'a Tree, row: &Row) -> Option<Name<'a>> {
    let path = file_path_of_row(tree, row)?;
    Some((path.parent(), path.file_stem()?.to_ascii_lowercase(), row.claims().device.to_string()))
}
