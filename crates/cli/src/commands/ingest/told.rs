//! What people and scripts are told of a run: what was left out, what became of each file, and what somebody should look at.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde_json::{Value, json};
use strongroom_client::card::Why;
use strongroom_client::{Failure, IngestedItem, SealedAs, file_name};
use strongroom_i18n::Lang;
use strongroom_i18n::units::short_size;
use strongroom_terminal::output::Output;

use super::options::Ingest;

/// A file, and what became of it.
pub(super) struct Outcome {
    pub(super) file: PathBuf,
    pub(super) ended: Result<IngestedItem, Failure>,
}

/// Names that are said of many; of the others their number.
const NAMES_SHOWN: usize = 5;

/// What the bar is called.
pub(super) fn title(output: Output, files: &[PathBuf]) -> String {
    match files {
        [one] => one.file_name().unwrap_or_default().to_string_lossy().into_owned(),
        files => format!("{} {}", files.len(), output.pick("files", "个文件")),
    }
}

/// What is not ingested, and why.
pub(super) fn skipped(output: Output, skipped: &BTreeMap<Why, Vec<PathBuf>>) {
    for (why, paths) in skipped {
        let (what, names) = match why {
            Why::Ours => (output.pick("our own receipts", "本工具的回执"), false),
            Why::System => (output.pick("of an operating system", "操作系统文件"), true),
            Why::Proof => (output.pick("signatures, which go with their files", "签名文件，随原件入库"), false),
            Why::Special => (output.pick("links and the like", "链接等特殊文件"), true),
        };
        let names = if names { paths.iter().map(|path| file_name::shown(path)).collect() } else { Vec::new() };
        let names = if names.is_empty() { String::new() } else { output.lang.pair("", some(output, &names)) };
        let count = paths.len();
        output.talk(match output.lang {
            Lang::En => format!("left out {count} ({what}){names}"),
            Lang::Zh => format!("略过 {count} 个（{what}）{names}"),
        });
    }
}

/// Shows what became of each file, then what somebody should look at.
pub(super) fn outcomes(output: Output, asked: &Ingest, outcomes: &[Outcome]) -> Result<(), Failure> {
    if outcomes.is_empty() {
        output.talk(output.pick("there is nothing to ingest", "没有需要入库的文件"));
    }
    let rows: Vec<_> = outcomes.iter().filter_map(|outcome| outcome.ended.as_ref().ok()).map(row).collect();
    output.show(&outcomes.iter().map(|outcome| outcome_json(asked, outcome)).collect(), |page| {
        if !rows.is_empty() {
            page.table(&["item", "size", "sealed at", "record", "receipt"], &rows);
        }
    })?;
    let items = || outcomes.iter().filter_map(|outcome| Some((outcome, outcome.ended.as_ref().ok()?)));
    if outcomes.len() > 1 {
        let before = items().filter(|(_, item)| item.already_ingested).count();
        let (ingested, failed) = (rows.len() - before, outcomes.len() - rows.len());
        output.talk(match output.lang {
            Lang::En => format!("{ingested} ingested, {before} were there before, {failed} failed"),
            Lang::Zh => format!("新入库 {ingested}，此前已入库 {before}，失败 {failed}"),
        });
    }
    let mut notes: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (outcome, item) in items() {
        for note in notes_of(output, asked, item) {
            notes.entry(note).or_default().push(format!("{} ({})", file_name::shown(&outcome.file), item.item));
        }
    }
    for (note, files) in notes {
        output.talk(format!("{note}\n  {}", some(output, &files)));
    }
    Ok(())
}

/// The first failure, which of several files was told already.
pub(super) fn failure(outcomes: Vec<Outcome>) -> Result<(), Failure> {
    let count = outcomes.len();
    let mut failures: Vec<_> = outcomes.into_iter().filter_map(|outcome| outcome.ended.err()).collect();
    match (failures.len(), count) {
        (0, _) => Ok(()),
        (_, 1) => Err(failures.remove(0)),
        (failed, _) => Err(failures.remove(0).of_several(failed, count)),
    }
}

fn some(output: Output, names: &[String]) -> String {
    let shown = names.iter().take(NAMES_SHOWN).cloned().collect::<Vec<_>>().join(", ");
    match names.len().checked_sub(NAMES_SHOWN) {
        None | Some(0) => shown,
        Some(more) => format!("{shown}{} {more}", output.pick(" and more:", " 等，另有")),
    }
}

fn row(item: &IngestedItem) -> Vec<String> {
    vec![
        item.item.to_string(),
        short_size(item.size_bytes),
        item.sealed_at.to_string(),
        item.record.to_string(),
        receipt_path(item).unwrap_or_default(),
    ]
}

/// What somebody should know of an item, and what can be done about it.
fn notes_of(output: Output, asked: &Ingest, item: &IngestedItem) -> Vec<String> {
    let mut notes = Vec::new();
    if item.lost_as.is_some() {
        notes.push(output.pick(
            "sent again: the cluster no longer knew it, as happens after a restore from a backup. Its old receipt is kept as `*.receipt.lost`",
            "已重新上传：集群中已没有该资料（如从备份恢复之后）。原入库回执保留为 `*.receipt.lost`",
        ).to_owned());
    }
    if item.is_gone {
        notes.push(output.pick(
            "not sent again: the item was disposed of or removed since. Ask the custodian what is to become of this copy",
            "未重新上传：该资料此后已销毁或已涉密移交。本副本如何处理，请询问管理员",
        ).to_owned());
    }
    if item.sealed_as.quarantined {
        notes.push(output.pick(
            "in quarantine: no device is registered under this number. The footage is kept and receipted, and cannot be used \
             until the custodian and the head of the unit release it: `strongroom item release-quarantine ITEM --reason …`. \
             If the number was mistyped, `strongroom item label ITEM device=NUMBER` puts the right one beside it",
            "隔离待核：该设备编号未登记。资料已入库并出具回执，须经管理员和部门负责人共同解除隔离后方可使用：\
             `strongroom item release-quarantine ITEM --reason …`；编号输错的，可用 `strongroom item label ITEM device=编号` 注明正确编号",
        ).to_owned());
    }
    if item.size_bytes == 0 {
        notes.push(
            output
                .pick(
                    "empty: the device wrote nothing to this file. It is kept as it is",
                    "空文件：设备未写入任何内容，已按原样留存",
                )
                .to_owned(),
        );
    }
    let odd: Vec<_> = item.sealed_as.findings.iter().filter(|name| *name != "UNREGISTERED_DEVICE").cloned().collect();
    if !odd.is_empty() && !item.already_ingested {
        let odd = output.lang.value("findings", &odd.join(" "));
        notes.push(output.lang.pair(output.pick("taken as it is, with a finding", "已按原样入库，并记录异常"), odd));
    }
    if item.already_ingested {
        for Difference { what, sealed, given } in differences(asked, &item.sealed_as) {
            notes.push(match output.lang {
                Lang::En => format!(
                    "nothing was changed: it is in the cluster already, sealed with {what} {sealed}, and you say {given}. \
                     What is sealed stays as it is; `strongroom item label ITEM {what}={given}` puts the right one beside it"
                ),
                Lang::Zh => format!(
                    "未作任何更改：该文件此前已入库，入库时 {what} 为 {sealed}，本次为 {given}。入库内容不可更改；\
                     可用 `strongroom item label ITEM {what}={given}` 注明正确内容"
                ),
            });
        }
    }
    notes.extend(item.copy_of.as_ref().map(|path| {
        format!(
            "{} {path}",
            output.pick("the same original, and so the same item, as", "与下列文件为同一原件，属同一份资料：")
        )
    }));
    notes
}

/// What was said now of an original that had been sealed with something else.
struct Difference {
    what: &'static str,
    sealed: String,
    given: String,
}

fn differences(asked: &Ingest, sealed: &SealedAs) -> Vec<Difference> {
    let times = [
        ("recorded_start", sealed.recorded_start, asked.recorded_start),
        ("recorded_end", sealed.recorded_end, asked.recorded_end),
    ];
    let mut all = vec![
        ("device", sealed.device.to_string(), Some(asked.device.to_string())),
        ("unit", sealed.unit.to_string(), Some(asked.unit.to_string())),
        (
            "activity",
            sealed.activity.as_ref().map(ToString::to_string).unwrap_or_default(),
            asked.activity.as_ref().map(ToString::to_string),
        ),
    ];
    // Only times that were given: a file's own change when it is copied.
    all.extend(times.map(|(what, sealed, given)| (what, sealed.to_string(), given.map(|given| given.to_string()))));
    all.into_iter()
        .filter_map(|(what, sealed, given)| Some(Difference { what, given: given?, sealed }))
        .filter(|difference| difference.sealed != difference.given)
        .collect()
}

fn outcome_json(asked: &Ingest, outcome: &Outcome) -> Value {
    let file = file_name::shown(&outcome.file);
    let item = match &outcome.ended {
        Ok(item) => item,
        Err(failure) => {
            return json!({
                "file": file,
                "error": failure.message(),
                "reason": failure.reason().map(|reason| reason.to_string()),
            });
        }
    };
    let sealed_otherwise: BTreeMap<_, _> = differences(asked, &item.sealed_as)
        .into_iter()
        .filter(|_| item.already_ingested)
        .map(|Difference { what, sealed, given }| (what, json!({ "sealed": sealed, "given": given })))
        .collect();
    json!({
        "file": file,
        "item": item.item.to_string(),
        "size_bytes": item.size_bytes,
        "blake3": item.blake3.to_string(),
        "sha256": item.sha256.to_string(),
        "sealed_at": item.sealed_at.to_string(),
        "record": item.record.0,
        "receipt": receipt_path(item),
        "already_ingested": item.already_ingested,
        "quarantined": item.sealed_as.quarantined,
        "findings": item.sealed_as.findings,
        "copy_of": item.copy_of,
        "lost_as": item.lost_as.map(|lost| lost.to_string()),
        "gone": item.is_gone,
        "sealed_otherwise": sealed_otherwise,
    })
}

fn receipt_path(item: &IngestedItem) -> Option<String> {
    item.receipt_path.as_deref().map(file_name::shown)
}
