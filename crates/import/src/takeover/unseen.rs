//! What of the old store could not be seen. An agency wipes that store on the report's word, and a share that has dropped
//! looks like an empty folder, so the report names all of this.

use std::collections::HashSet;

use strongroom_files::file_name;
use strongroom_types::{Message, msg};

use super::{Plan, Row, State, spelling, tree::Kind};

/// What this machine is meant to mount. Without it, nothing tells the place of a share from another empty folder.
const MOUNTS: &str = "/etc/fstab";

/// A file or a folder.
pub struct UnseenPath {
    pub path: String,
    pub problem: Message,
}

impl Plan {
    /// Whether no run on this machine has seen a file in the folder.
    #[must_use]
    pub fn has_no_run_seen_a_file(&self) -> bool {
        !self.tree.files.iter().any(|file| matches!(file.kind, Kind::Plain(_) | Kind::Gone))
    }

    /// Compares the journal with the cluster's count, and returns how many items the journal lacks.
    pub fn update_count_missing_from_journal(&mut self, items: u64) -> u64 {
        let of_rows =
            self.rows.iter().filter_map(|row| if let State::Taken(taken) = &row.state { Some(taken) } else { None });
        let listed: HashSet<_> = of_rows.chain(&self.earlier).map(|taken| taken.item).collect();
        self.unlisted = items.saturating_sub(listed.len() as u64);
        self.unlisted
    }

    /// Whether all that is unseen are empty folders, in which no row expects a file and no share belongs. Most stores
    /// have such folders.
    #[must_use]
    pub fn has_only_empty_folders_unseen(&self) -> bool {
        let empty = || self.tree.files.iter().filter(|file| file.kind == Kind::EmptyFolder);
        let names: HashSet<_> =
            empty().map(|folder| spelling::fold_case(&file_name::display_name(&folder.path).0)).collect();
        // A bare name may lie in any folder.
        let may_be_within = |path: &String| {
            !path.contains('/') || path.split('/').any(|part| names.contains(&spelling::fold_case(part)))
        };
        let mut lacking =
            self.rows.iter().filter(|row| row.is_absent && row.file.is_none()).map(|row| row.claims().path);
        let mounts = std::fs::read(MOUNTS).unwrap_or_default();
        self.gone_changed_or_empty_paths().count() == empty().count()
            && !self.tree.has_empty_mount_point(&mounts)
            && !lacking.any(|path| !path.is_empty() && spelling::index_spellings(&path, "").iter().any(may_be_within))
    }

    pub fn gone_changed_or_empty_paths(&self) -> impl Iterator<Item = UnseenPath> {
        let taken = || self.rows.iter().filter(|row| matches!(row.state, State::Taken(_)));
        let safe: HashSet<_> = taken().filter(|row| row.is_absent).filter_map(|row| row.file).collect();
        let there = self.tree.files.iter().filter(|file| !safe.is_empty() && matches!(file.kind, Kind::Plain(_)));
        let folders: HashSet<_> = there.filter_map(|file| file.path.parent()).collect();
        let files = self.tree.files.iter().enumerate().filter(move |(position, file)| match file.kind {
            // The old system may still run, and delete. That does no harm to a taken file whose neighbours can be seen.
            Kind::Gone => !(safe.contains(position) && file.path.parent().is_some_and(|it| folders.contains(it))),
            Kind::EmptyFolder => true,
            Kind::Plain(_) | Kind::Link | Kind::SystemFolder => false,
        });
        let files = files.filter_map(|(_, it)| {
            Some(UnseenPath { path: file_name::display_path(&it.path), problem: it.kind.problem()? })
        });
        // A journal of 0.2.0 has no list of files, but each taken row once had one.
        let rows = taken().filter(|row| (row.is_absent && row.file.is_none()) || row.has_changed);
        let rows =
            rows.filter_map(|row| Some(UnseenPath { path: row.claims().path, problem: row.describe_file_change()? }));
        let unlisted =
            (0..self.unlisted).map(|_| UnseenPath { path: String::new(), problem: msg!("takeover-item-unlisted") });
        files.chain(rows).chain(unlisted)
    }
}

impl Row {
    /// What has become of its file since a run saw it.
    pub(super) fn describe_file_change(&self) -> Option<Message> {
        if self.is_absent && (self.file.is_some() || matches!(self.state, State::Taken(_))) {
            return Some(msg!("takeover-file-gone"));
        }
        self.has_changed.then(|| msg!("takeover-file-changed"))
    }
}
