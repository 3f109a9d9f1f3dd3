//! How the console, papers and the command line name an item: by the party, what was done, the time and the officer.
//!
//! An item whose words the cluster hides gets none from its activity either.

use std::collections::BTreeSet;

use strongroom_profile::words::DISOWNED;
use strongroom_proto::activity::ActivityReport;
use strongroom_proto::catalog::Item;
use strongroom_proto::search::Hit;
use strongroom_types::states::Class;
use strongroom_types::{DeviceId, msg};

use crate::{Lang, cell, units};

/// The labels that say what an activity would, as the search reads them.
const PARTY: [&str; 2] = ["party", "当事人"];
const PLACE: [&str; 2] = ["place", "地点"];
const MATTER: [&str; 3] = ["content", "inspect_content", "摄录内容"];
const OFFICER: [&str; 4] = ["officer", "officers", "执法人员", strongroom_types::takeover::OFFICER];

/// The title, the time and the officer on one line. `about` is what a search or [`build_search_hit`] says of the item.
pub fn item_display_name(lang: Lang, item: &Item, about: &Hit) -> String {
    if item.size_bytes == 0 {
        return item_title(lang, item, about);
    }
    // The time of a removed secret is not told.
    let started =
        if about.started_unix_ms == 0 { String::new() } else { units::format_beijing_time(about.started_unix_ms) };
    join_nonempty([item_title(lang, item, about), started, describe_officer(lang, item, about)], " ")
}

/// The [`item_display_name`] of what a search has found.
pub fn hit_display_name(lang: Lang, hit: &Hit) -> String {
    hit.item.as_ref().map(|item| item_display_name(lang, item, hit)).unwrap_or_default()
}

/// The party and what was done. A scanned paper goes by the name that a person gave its file.
pub fn item_title(lang: Lang, item: &Item, about: &Hit) -> String {
    if item.file_name.is_empty() {
        return lang.render(&if item.size_bytes == 0 {
            msg!("label-item-not-shown")
        } else {
            msg!("label-name-hidden")
        });
    }
    let is_recording = ["video", "audio"].contains(&item.media_type.as_str());
    if item.derivation_method.is_empty() && item.device_id == DeviceId::DESK && !is_recording {
        return item.file_name.clone();
    }
    let mut method = cell::code("method", &item.derivation_method).render(lang);
    if let Some(first) = method.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    let title = join_nonempty([about.party.clone(), about.matter.clone(), method], " · ");
    match (title.is_empty(), item.media_type.as_str()) {
        (false, _) => title,
        (true, "") => lang.render(&msg!("label-unlabelled-item")),
        (true, kind) => lang.render(&msg!("label-unlabelled-kind", kind = cell::code("media_type", kind).render(lang))),
    }
}

/// Who had the camera, or else who was there. Where neither is known, the camera's number is all there is.
pub fn describe_officer(lang: Lang, item: &Item, about: &Hit) -> String {
    let device = || cell::device(&item.device_id).render(lang);
    let is_disowned = item.labels.get(DISOWNED).is_some_and(|reason| !reason.trim().is_empty());
    match (&item.recorded_by, &about.officers) {
        _ if is_name_hidden(item) => device(),
        (holder, _) if !holder.is_empty() && is_disowned => lang.render(&msg!("label-holder-who-disowns", holder)),
        (holder, _) if !holder.is_empty() => holder.clone(),
        (_, officers) if !officers.is_empty() => officers.join(lang.pick_english_or_chinese(", ", "、")),
        _ if item.device_id == DeviceId::DESK => item.sent_by.clone(),
        _ => device(),
    }
}

/// What a search would say of an item, from its labels and these reports.
pub fn build_search_hit(item: Item, reports: &[ActivityReport]) -> Hit {
    let listed = |report: &ActivityReport| {
        report.items.iter().find(|one| one.item_id == item.item_id).map(|one| (one.corrected_start_unix_ms, one.counts))
    };
    // A station can name any number, which must not lend an item the words of another unit.
    let own = reports.iter().filter_map(|report| {
        let one = report.activity.as_ref()?;
        let counts = listed(report).is_some_and(|(_, counts)| counts);
        let is_own = counts || (item.activity_ids.contains(&one.activity_id) && one.unit_id == item.unit_id);
        (is_own && !is_name_hidden(&item)).then_some(one)
    });
    let own: Vec<_> = own.collect();
    let texts = |labels: &[&str], told: Vec<&String>| {
        let all = labels.iter().filter_map(|name| item.labels.get(*name)).chain(told);
        let distinct: BTreeSet<_> = all.map(|text| text.trim()).filter(|text| !text.is_empty()).collect();
        distinct.into_iter().map(str::to_owned).collect::<Vec<_>>()
    };
    Hit {
        started_unix_ms: reports.iter().find_map(listed).map_or(item.recorded_start_unix_ms, |(start, _)| start),
        party: texts(&PARTY, own.iter().map(|one| &one.party).collect()).join("、"),
        place: texts(&PLACE, own.iter().map(|one| &one.place).collect()).join("、"),
        matter: texts(&MATTER, own.iter().map(|one| &one.matter).collect()).join("、"),
        officers: texts(&OFFICER, own.iter().flat_map(|one| &one.officers).map(|officer| &officer.name).collect()),
        item: Some(item),
        ..Hit::default()
    }
}

/// Whether the cluster has hidden the item's words from this person.
pub fn is_name_hidden(item: &Item) -> bool {
    item.file_name.is_empty() && (!item.restriction.is_empty() || item.class() == Some(Class::StateSecret))
}

fn join_nonempty(parts: [String; 3], between: &str) -> String {
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(between)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_item_is_named_by_what_it_shows_and_never_by_the_file_of_its_camera() {
        let started: strongroom_types::UnixMillis = "2026-03-01T09:30:00+08:00".parse().expect("a time");
        let film = Item {
            file_name: "A1001_0001.MP4".into(),
            size_bytes: 1,
            device_id: "A1001".into(),
            media_type: "video".into(),
            recorded_start_unix_ms: started.0,
            ..Item::default()
        };
        let labels = [("party", "鑫禾商行"), ("content", "占道经营")].map(|(name, text)| (name.into(), text.into()));
        let labelled = Item { labels: labels.into(), recorded_by: "王强".into(), ..film.clone() };
        let clip = Item { derivation_method: "clip".into(), ..labelled.clone() };
        let mut disowned = labelled.clone();
        disowned.labels.insert(DISOWNED.into(), "借给了同事".into());
        let hidden = Item { file_name: String::new(), restriction: "non-duty".into(), ..labelled.clone() };
        for (item, expected) in [
            (film, "未标注的录像 2026-03-01 09:30:00 A1001"),
            (disowned, "鑫禾商行 · 占道经营 2026-03-01 09:30:00 王强（持有人称非本人摄录）"),
            (labelled, "鑫禾商行 · 占道经营 2026-03-01 09:30:00 王强"),
            (clip, "鑫禾商行 · 占道经营 · 片段 2026-03-01 09:30:00 王强"),
            (hidden, "名称不予显示 2026-03-01 09:30:00 A1001"),
        ] {
            assert_eq!(hit_display_name(Lang::Zh, &build_search_hit(item, &[])), expected);
        }
    }
}
