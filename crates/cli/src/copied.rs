//! How files that are copied out are shown: their bars, their columns and their JSON.

use indicatif::ProgressBar;
use serde_json::{Value, json};
use strongroom_client::{CopiedItem, CopyOutProgress};
use strongroom_terminal::output::Output;

/// Columns of what was written.
pub(crate) const ITEMS: [&str; 3] = ["item", "size=size_bytes", "file=path"];

/// A bar for each file, one after another.
pub(crate) struct Bars {
    output: Output,
    current: Option<(usize, ProgressBar)>,
}

impl Bars {
    pub(crate) const fn new(output: Output) -> Self {
        Self { output, current: None }
    }

    pub(crate) fn tell(&mut self, progress: &CopyOutProgress) {
        let bar = match self.current.take() {
            Some((index, bar)) if index == progress.index => bar,
            earlier => {
                if let Some((_, bar)) = earlier {
                    bar.finish_and_clear();
                }
                let name = format!("{}/{} {}", progress.index + 1, progress.count, progress.name);
                self.output.bar(&name, progress.total_bytes)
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

pub(crate) fn item_json(item: &CopiedItem) -> Value {
    json!({
        "item": item.item.to_string(),
        "path": item.path.display().to_string(),
        "size_bytes": item.size_bytes,
        "blake3": item.blake3.to_string(),
        "sha256": item.sha256.to_string(),
        "receipt": item.receipt.as_ref().map(|path| path.display().to_string()),
    })
}
