//! `strongroom fsck`: checks disks, nodes or a whole cluster that do not run.

use std::collections::BTreeSet;
use std::path::PathBuf;

use clap::Args;
use serde_json::{Value, json};
use strongroom_bootstrap::home::{Home, of_node};
use strongroom_client::Failure;
use strongroom_node::offline::fsck::{self, Report};
use strongroom_terminal::session::Globals;
use strongroom_types::{ItemId, msg, with_causes};

/// Items that the text names; JSON names all.
const NAMED_MAX: usize = 20;

#[derive(Debug, Args)]
pub(crate) struct Fsck {
    #[arg(required = true, value_name = "DIR")]
    folders: Vec<PathBuf>,
}

impl Fsck {
    pub(crate) fn run(self, globals: &Globals) -> Result<(), Failure> {
        let (output, mut nodes, mut disks) = (globals.output(), Vec::new(), Vec::new());
        let whole = |path: &PathBuf| path.canonicalize().map_err(Failure::file("read", path));
        for folder in self.folders.iter().map(whole).collect::<Result<BTreeSet<_>, _>>()? {
            let home = Home::at(&folder);
            home.refuse_other_user()?;
            if home.config().exists() {
                nodes.push(home.load()?);
            } else {
                disks.push(folder);
            }
        }
        let runtime = tokio::runtime::Runtime::new()
            .map_err(|error| Failure::caused_by(msg!("start-failed"), with_causes!(error)))?;
        let bar = output.counter("shards", 0);
        let report = fsck::check(runtime.handle(), &nodes, &disks, &|done, total| {
            bar.set_length(total);
            bar.set_position(done);
        });
        bar.finish_and_clear();
        let report = report.map_err(of_node)?;
        let (json, is_good) = (shown(&report), report.troubles.is_empty() && report.damaged.is_empty());
        output.show(&json, |page| {
            page.thing(&json, &["records"]);
            page.things(&json["disks"], &["folder", "shards good", "shards corrupt", "shards missing", "shards extra"]);
            for (folder, what) in &report.troubles {
                page.line(format!("{}: {}", folder.display(), output.lang.render(what)));
            }
            report.lost.iter().take(NAMED_MAX).for_each(|item| page.print(msg!("fsck-item-unreadable", item)));
            if report.records.is_none() {
                page.print(msg!("fsck-metadata-not-given"));
            }
            if !report.unchecked.is_empty() {
                page.print(msg!("fsck-unchecked-disk-count", count = report.unchecked.len()));
            }
            if !report.written_off.is_empty() {
                page.print(msg!("fsck-written-off-count", count = report.written_off.len()));
            }
            if is_good && (report.records.is_none() || !report.unchecked.is_empty()) {
                page.print(msg!("fsck-no-faults-in-part"));
            } else if is_good {
                page.print(msg!("fsck-no-faults"));
            }
        })?;
        if is_good {
            return Ok(());
        }
        let (troubles, damaged, lost) = (report.troubles.len(), report.damaged.len(), report.lost.len());
        Err(Failure::failed(msg!("fsck-faults-found", faults = troubles, damaged, lost))
            .hint(msg!("hint-scrub-to-repair")))
    }
}

fn shown(report: &Report) -> Value {
    let named = |items: &BTreeSet<ItemId>| items.iter().map(ToString::to_string).collect::<Vec<_>>();
    let disks = report.disks.iter().map(|(disk, counts)| {
        json!({
            "disk": disk.to_string(),
            "folder": counts.path.display().to_string(),
            "shards_good": counts.good,
            "shards_corrupt": counts.corrupt,
            "shards_missing": counts.missing,
            "shards_extra": counts.extra,
        })
    });
    let mut disks: Vec<_> = disks.collect();
    disks.sort_by_key(|disk| disk["folder"].to_string());
    let troubles = report
        .troubles
        .iter()
        .map(|(folder, what)| json!({ "folder": folder.display().to_string(), "trouble": what.english() }));
    json!({
        "records": report.records,
        "disks": disks,
        "unchecked_disks": report.unchecked.iter().map(ToString::to_string).collect::<Vec<_>>(),
        "troubles": troubles.collect::<Vec<_>>(),
        "damaged_items": named(&report.damaged),
        "lost_items": named(&report.lost),
        "written_off_items": named(&report.written_off),
    })
}
