//! A command in one line, without what is empty or has no bearing.

use strongroom_custody::{Answer, Command, command::OpenUpload, item::Description};
use strongroom_types::RecordSeq;

use crate::{
    agency::{DAY, HOUR},
    diary::Diary,
    footage::Item,
    world::Step,
};

pub(crate) fn describe_step(step: &Step, answer: &Answer, seq: RecordSeq, diary: &Diary) -> String {
    let mut text = match &step.command {
        Command::AdvanceClock(pass) => return format!("{} d {} h pass", pass.by_ms / DAY, pass.by_ms % DAY / HOUR),
        Command::SealOriginal(seal) => format!("SealOriginal {}", describe_upload(&seal.open)),
        Command::OpenUpload(open) => format!("OpenUpload {}", describe_upload(open)),
        Command::CommitProgress(progress) => format!("CommitProgress {:?}", progress.item),
        Command::SubmitRequest(submit) => format!("SubmitRequest {:?}", submit.items),
        Command::ExecuteDisposal(execute) => format!("ExecuteDisposal {}", execute.batch),
        Command::ExecuteRemoval(execute) => format!("ExecuteRemoval {}", execute.removal),
        Command::StepRemoval(next) => format!("{} {}", step.command.act().name(), next.removal),
        Command::Seal(seal) => format!("Seal {:?}", seal.item),
        Command::ProposeRemoval(propose) => format!("ProposeRemoval {:?}", propose.items),
        Command::RestoreCluster(_) => "RestoreCluster".to_owned(),
        other => format!("{other:?}").split_once('(').map(|(_, says)| says.to_owned()).unwrap_or_default(),
    };
    if let Answer::Sealed(item, ..) = answer {
        text += &format!(" as {item:?}");
    }
    for item in diary.sealed.iter().chain(diary.uploading.keys()) {
        text = text.replace(&format!("{:?}", item.id()), &format!("{item:?}"));
    }
    format!("{} {}: {}", seq.0, step.by.unwrap_or("node"), strip_empty_debug_fields(text.trim_end_matches(')')))
}

/// Drops the fields of a debug text that say nothing.
fn strip_empty_debug_fields(text: &str) -> String {
    let mut text = text.to_owned();
    for nothing in [": None", ": \"why\"", ": \"\"", ": []", ": {}"] {
        while let Some(at) = text.find(nothing) {
            let (start, end) = (text[..at].rfind(' ').unwrap_or(0), at + nothing.len());
            text.replace_range(start..end + usize::from(text[end..].starts_with(',')), "");
        }
    }
    ["\"", "Some", "UnixMillis", ":00.000+08:00"]
        .iter()
        .fold(text.replace(", }", " }"), |text, noise| text.replace(noise, ""))
}

fn describe_upload(OpenUpload { item, description, .. }: &OpenUpload) -> String {
    let (item, mut labels) = (Item::from_id(*item), description.labels.clone());
    labels.remove("note");
    let Description { device, unit, file_name, recorded_start, activity, media_type, .. } = description;
    let film = description.facts.as_ref().and_then(|facts| facts.companion_of).map(Item::from_id);
    let is_unsaid = item.file.is_companion() && !description.facts.as_ref().is_some_and(|facts| facts.is_companion);
    let facts = if is_unsaid { ", not said to be a companion" } else { "" };
    format!(
        "{item:?} {{ {device}, {unit}, {file_name}, {recorded_start:?}{facts}, type: {media_type:?}, of: {film:?}, \
         activity: {activity:?}, labels: {labels:?} }}"
    )
}
