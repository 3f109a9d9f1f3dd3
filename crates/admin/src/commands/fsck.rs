//! `strongroom fsck`: checks disks, nodes or a whole cluster that do not run.

use std::collections::BTreeSet;
use std::path::PathBuf;

use clap::Args;
use strongroom_bootstrap::home::{NodeHome, offline_node_failure};
use strongroom_client::Failure;
use strongroom_i18n::cell;
use strongroom_i18n::{columns, fields, keys};
use strongroom_node::offline::fsck::{self, Counts};
use strongroom_terminal::session::Globals;
use strongroom_types::{Message, msg, with_causes};

/// Items that the text names; JSON names all.
const NAMED_MAX: usize = 20;

#[derive(Debug, Args)]
pub(crate) struct Fsck {
    #[arg(required = true, value_name = "DIR")]
    folders: Vec<PathBuf>,
}

impl Fsck {
    pub(crate) fn run(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        let mut nodes = Vec::new();
        let mut disks = Vec::new();
        let whole = |path: &PathBuf| path.canonicalize().map_err(Failure::file_error_mapper("read", path));
        for folder in self.folders.iter().map(whole).collect::<Result<BTreeSet<_>, _>>()? {
            let home = NodeHome::at(&folder);
            home.refuse_other_user()?;
            if home.config_path().exists() {
                nodes.push(home.load_config()?);
            } else {
                disks.push(folder);
            }
        }
        let runtime = tokio::runtime::Runtime::new()
            .map_err(|error| Failure::from_operation_and_cause(msg!("start-failed"), with_causes!(error)))?;
        let bar = output.new_count_progress_bar("shards", 0);
        let report = fsck::check_nodes_and_disks(runtime.handle(), &nodes, &disks, &|done, total| {
            bar.set_length(total);
            bar.set_position(done);
        });
        bar.finish_and_clear();
        let report = report.map_err(offline_node_failure)?;
        let is_good = report.troubles.is_empty() && report.damaged.is_empty();
        let mut disks: Vec<_> = report.disks.iter().collect();
        disks.sort_by_key(|(_, counts)| counts.path.as_os_str());
        let columns = columns![it: Counts;
            folder: it.path, shards_good: it.good, shards_corrupt: it.corrupt, shards_missing: it.missing,
            shards_extra: it.extra,
        ];
        let trouble = |(folder, trouble): &(PathBuf, Message)| fields![folder, trouble];
        let json = keys![report;
            records, disks: disks.iter().map(|(disk, it)| fields![disk].followed_by(columns.fields_of_row(it))).collect::<Vec<_>>(),
            unchecked_disks: cell::list(&report.unchecked, cell::text),
            troubles: report.troubles.iter().map(trouble).collect::<Vec<_>>(),
            damaged_items: cell::list(&report.damaged, cell::text), lost_items: cell::list(&report.lost, cell::text),
            written_off_items: cell::list(&report.written_off, cell::text),
        ];
        output.print_json_or_text(&json.to_json(), |page| {
            page.write_fields(fields![records: report.records]);
            page.write_table_if_any(disks.iter().map(|(_, counts)| *counts), &columns);
            for (folder, what) in &report.troubles {
                page.write_line(format!("{}: {}", folder.display(), output.lang.render(what)));
            }
            report.lost.iter().take(NAMED_MAX).for_each(|item| page.write_message(msg!("fsck-item-unreadable", item)));
            if report.records.is_none() {
                page.write_message(msg!("fsck-metadata-not-given"));
            }
            if !report.unchecked.is_empty() {
                page.write_message(msg!("fsck-unchecked-disk-count", count = report.unchecked.len()));
            }
            if !report.written_off.is_empty() {
                page.write_message(msg!("fsck-written-off-count", count = report.written_off.len()));
            }
            if is_good && (report.records.is_none() || !report.unchecked.is_empty()) {
                page.write_message(msg!("fsck-no-faults-in-part"));
            } else if is_good {
                page.write_message(msg!("fsck-no-faults"));
            }
        })?;
        if is_good {
            return Ok(());
        }
        let troubles = report.troubles.len();
        let damaged = report.damaged.len();
        let lost = report.lost.len();
        Err(Failure::failed(msg!("fsck-faults-found", faults = troubles, damaged, lost))
            .or_hint(msg!("hint-scrub-to-repair")))
    }
}
