//! How files that are copied out are shown: their bars, their columns and their JSON.

use indicatif::ProgressBar;
use strongroom_client::{CopiedItem, CopyOutProgress};
use strongroom_i18n::cell::{self, Cell, Columns};
use strongroom_i18n::{columns, keys};
use strongroom_terminal::output::Output;

pub(crate) fn columns() -> Columns<'static, CopiedItem> {
    columns![it: CopiedItem; item, size: cell::size(it.size_bytes), file: it.path]
}

/// A bar for each file, one after another.
pub(crate) struct Bars {
    output: Output,
    current: Option<(usize, ProgressBar)>,
}

impl Bars {
    pub(crate) const fn new(output: Output) -> Self {
        Self { output, current: None }
    }

    pub(crate) fn show_progress(&mut self, progress: &CopyOutProgress) {
        let bar = match self.current.take() {
            Some((index, bar)) if index == progress.index => bar,
            earlier => {
                if let Some((_, bar)) = earlier {
                    bar.finish_and_clear();
                }
                let name = format!("{}/{} {}", progress.index + 1, progress.count, progress.name);
                self.output.new_bytes_progress_bar(&name, progress.total_bytes)
            }
        };
        bar.set_position(progress.done_bytes);
        self.current = Some((progress.index, bar));
    }

    pub(crate) fn finish(self) {
        if let Some((_, bar)) = self.current {
            bar.finish_and_clear();
        }
    }
}

/// The files that were written, for JSON.
pub(crate) fn written_files_cell(items: &[CopiedItem]) -> Cell {
    cell::list(items, |it| Cell::Named(keys![it; item, path, size_bytes, blake3, sha256, receipt]))
}
