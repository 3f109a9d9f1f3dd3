//! Plans which files to take from a card or a folder, and as what. It changes nothing and needs no cluster.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::ffi::OsString;
use std::fs::{File, Metadata};
use std::path::{Path, PathBuf};

use strongroom_card::{self as card, FoundFile, FoundFiles, SkipReason};

use strongroom_files::at_rest::Key;
use strongroom_media::{FileDescription, TypedValues};
use strongroom_types::Message;
use strongroom_types::media_facts::Finding;

use crate::model::{CameraModel, PathFields};

/// No card has more files. A medium with more is no camera, or its directories are damaged.
const FILES_MAX: usize = 200_000;

/// After so many files in a row that nobody has seen, the rest of a disk is not read.
const STRANGERS_MAX: usize = 8;

/// Who is asked whether a file was taken before.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Asking {
    Station,
    /// Besides the station.
    Cluster,
}

/// What is known of a device apart from its files.
#[derive(Clone, Copy)]
pub(crate) struct Plugged<'a> {
    pub(crate) usb_ids: &'a [String],
    /// Whether the register knows it as a camera. The names of files prove nothing, because copies have them too.
    pub(crate) is_registered: bool,
}

/// A file to take.
#[derive(Clone, Debug)]
pub struct PlannedFile {
    pub found: FoundFile,
    /// None where the path fits no model.
    pub named: Option<PathFields>,
    /// The device's number, by its own path or else by those around it.
    pub number: Option<String>,
    /// The recording that this companion has the name of.
    pub film: Option<FoundFile>,
    /// Whether the camera recorded it, so that clearing deletes it. Firmware and recycle bins stay.
    pub is_clearable: bool,
    pub findings: Vec<Finding>,
}

/// The contents of a card.
#[derive(Debug)]
pub struct Plan<'a> {
    /// None where it fits no model. Then nothing is taken.
    pub model: Option<&'a CameraModel>,
    /// Marked recordings, the others from the oldest on, then the companions.
    pub files: Vec<PlannedFile>,
    /// Whether it has recordings, and they are not a camera's.
    pub is_foreign: bool,
    pub skipped: BTreeMap<SkipReason, Vec<PathBuf>>,
    pub unread: Vec<(PathBuf, Message)>,
}

/// A card is of the model that names most of its recordings, and more than half. So a private stick stays private even
/// with a few copies from a camera on it. No camera records a PDF, so that is a manual, and is not taken.
#[must_use]
pub fn plan_card<'a>(root: &Path, usb_ids: &[String], models: &'a [CameraModel]) -> Plan<'a> {
    plan_card_with_history(root, Plugged { usb_ids, is_registered: false }, models, &|_, _| false)
}

/// Clearing leaves what fits no model, so that can become the majority. A file that `was_taken` before counts as the camera's.
pub(crate) fn plan_card_with_history<'a>(
    root: &Path,
    Plugged { usb_ids, is_registered }: Plugged<'_>,
    models: &'a [CameraModel],
    was_taken: &dyn Fn(&FoundFile, Asking) -> bool,
) -> Plan<'a> {
    let mut count = 0;
    let mut found = card::find_footage_filtered(&[root.to_owned()], None, &mut |_, _| {
        count += 1;
        count <= FILES_MAX
    });
    include_files_named_by_model(&mut found, root, models);
    let is_manual =
        |file: &mut FoundFile| file.path.extension().is_some_and(|ending| ending.eq_ignore_ascii_case("pdf"));
    for manual in found.files.extract_if(.., is_manual) {
        found.skipped.entry(SkipReason::Other).or_default().push(manual.path);
    }
    let (binned, recordings): (Vec<_>, Vec<_>) =
        found.files.iter().filter(|file| !file.is_companion).partition(|file| is_in_recycle_bin(file));
    // Deleted files have often lost their names, so they count only where there is nothing else.
    let recordings = if recordings.is_empty() { binned } else { recordings };
    let fitting =
        |model: &CameraModel| recordings.iter().filter(|file| model.parse_path_fields(&file.within).is_some()).count();
    let admitted = models.iter().filter(|model| model.admits_usb_ids(usb_ids));
    let best = admitted.rev().map(|model| (fitting(model), model)).max_by_key(|(count, _)| *count);
    // The register, or a USB id that a model names, tells a camera, however much else lies on its card.
    let is_enough = |(fitting, model): &(usize, &CameraModel)| {
        let others = recordings.iter().filter(|file| model.parse_path_fields(&file.within).is_none());
        let lacking = (recordings.len() / 2 + 1).saturating_sub(*fitting);
        let mut strangers = 0;
        // Copies that were handed out do not make a stick a camera.
        let asking = if *fitting > 0 { Asking::Cluster } else { Asking::Station };
        let taken = others.map(|file| was_taken(file, asking)).take_while(|was_taken| {
            strangers = if *was_taken { 0 } else { strangers + 1 };
            strangers < STRANGERS_MAX
        });
        (is_registered && !recordings.is_empty())
            || (*fitting > 0 && usb_ids.iter().any(|id| model.has_usb_id(id)))
            || taken.filter(|was_taken| *was_taken).take(lacking).count() == lacking
    };
    let model = best.filter(|best| count <= FILES_MAX && is_enough(best)).map(|(_, model)| model);
    let is_foreign = model.is_none() && !recordings.is_empty();
    // Neither the register nor a file names the camera, so those that were left would be taken again as another's.
    if !is_registered && best.is_some_and(|(fitting, _)| fitting == 0) && model.is_some() {
        found.files.retain(|file| !was_taken(file, Asking::Station));
    }
    let mut files = model.map(|model| plan_files(found.files, std::slice::from_ref(model))).unwrap_or_default();
    let number = most_common(files.iter().filter_map(|file| file.number.as_ref())).cloned();
    if files.iter().any(|file| file.number.is_some() && file.number != number) {
        for file in &mut files {
            file.findings.push(Finding::DeviceDisputed);
            file.is_clearable = false;
        }
    }
    files.iter_mut().filter(|file| file.number.is_none()).for_each(|file| file.number.clone_from(&number));
    if model.is_some_and(|model| model.counts) {
        note_counter_gaps(&mut files);
    }
    Plan { model, files, is_foreign, skipped: found.skipped, unread: found.unread }
}

/// A file that a model names is the camera's, however small and of whatever kind. Beside a recording of its name it is
/// a companion.
pub(crate) fn include_files_named_by_model(found: &mut FoundFiles, root: &Path, models: &[CameraModel]) {
    let Some(others) = found.skipped.get_mut(&SkipReason::Other) else { return };
    let within = |path: &Path| path.strip_prefix(root).unwrap_or(path).to_string_lossy().into_owned();
    let recordings: HashSet<_> =
        found.files.iter().filter(|file| !file.is_companion).map(|file| lowercase_file_stem(&file.path)).collect();
    for path in
        others.extract_if(.., |path| models.iter().any(|model| model.parse_path_fields(&within(path)).is_some()))
    {
        found.files.push(FoundFile {
            within: within(&path),
            is_companion: recordings.contains(&lowercase_file_stem(&path)),
            path,
        });
    }
}

/// Reads each path by the first model that fits, ties companions to their recordings, and puts all in order.
pub(crate) fn plan_files(found: Vec<FoundFile>, models: &[CameraModel]) -> Vec<PlannedFile> {
    let planned = |found: FoundFile| {
        let named = models.iter().find_map(|model| model.parse_path_fields(&found.within));
        let is_marked = named.as_ref().is_some_and(|named| named.is_marked) && !found.is_companion;
        PlannedFile {
            number: named.as_ref().and_then(|named| named.device.clone()),
            is_clearable: named.is_some() && !is_in_recycle_bin(&found),
            findings: Vec::from_iter(is_marked.then_some(Finding::Marked)),
            film: None,
            named,
            found,
        }
    };
    let (mut companions, mut files): (Vec<_>, Vec<_>) =
        found.into_iter().map(planned).partition(|file| file.found.is_companion);
    files.sort_by_key(|file| (file.findings.is_empty(), file.named.as_ref().and_then(|named| named.time)));
    let mut by_stem = HashMap::<OsString, Vec<&PlannedFile>>::new();
    files.iter().for_each(|file| by_stem.entry(lowercase_file_stem(&file.found.path)).or_default().push(file));
    for companion in &mut companions {
        let films = by_stem.get(&lowercase_file_stem(&companion.found.path)).map_or(&[][..], Vec::as_slice);
        if let Some(film) =
            strongroom_media::find_companion_owner(&companion.found.path, films, |film| &film.found.path)
        {
            (companion.film, companion.is_clearable) = (Some(film.found.clone()), film.is_clearable);
            companion.number.clone_from(&film.number);
            companion.named = companion.named.take().or_else(|| film.named.clone());
        }
    }
    files.append(&mut companions);
    files
}

impl PlannedFile {
    /// The facts that it would be sealed with, from its own `metadata` and the content of its `copy`.
    pub fn read_file_description(
        &self,
        copy: (&File, Option<&Key>),
        metadata: &Metadata,
    ) -> std::io::Result<FileDescription> {
        let named = self.named.as_ref().and_then(|named| named.time);
        let mut described = card::read_description_from_copy(
            copy,
            metadata,
            (&self.found.path, &self.found.within),
            named,
            &TypedValues::default(),
        )?;
        described.facts.findings.extend(&self.findings);
        Ok(described)
    }
}

pub(crate) fn most_common<T: Ord>(values: impl Iterator<Item = T>) -> Option<T> {
    let mut counts = BTreeMap::<T, usize>::new();
    values.for_each(|value| *counts.entry(value).or_default() += 1);
    counts.into_iter().max_by_key(|(_, count)| *count).map(|(value, _)| value)
}

/// Something may have been deleted before the docking.
fn note_counter_gaps(files: &mut [PlannedFile]) {
    let recordings = files.iter_mut().filter(|file| file.is_clearable && !file.found.is_companion);
    let mut counted: Vec<_> = recordings.filter_map(|file| Some((file.named.as_ref()?.counter?, file))).collect();
    counted.sort_by_key(|(counter, _)| *counter);
    let mut before = None;
    for (counter, file) in counted {
        if before.replace(counter).is_some_and(|before| counter - before > 1) {
            file.findings.push(Finding::CounterGap);
        }
    }
}

fn is_in_recycle_bin(file: &FoundFile) -> bool {
    file.within.rsplit('/').skip(1).any(strongroom_media::is_recycle_bin)
}

fn lowercase_file_stem(path: &Path) -> OsString {
    path.file_stem().unwrap_or_default().to_ascii_lowercase()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::model;

    fn temp_card_with_files(names: &[&str]) -> tempfile::TempDir {
        let card = tempfile::tempdir().expect("a folder");
        for name in names {
            let path = card.path().join(name.replace('@', "A1_00000120260105"));
            fs::create_dir_all(path.parent().expect("a folder"))
                .and_then(|()| fs::write(path, [&b"#!AMR\n"[..], &[0x3c; 64]].concat()))
                .expect("writes");
        }
        card
    }

    #[test]
    fn marked_files_come_first_and_only_what_the_camera_recorded_is_cleared() {
        let names = ["@090000_4_IMP.amr", "@080000_1.amr", "@083000_2.amr", "manual.pdf", "$RECYCLE.BIN/@070000_0.amr"];
        let card = temp_card_with_files(&names);
        for log in ["A1_00000120260105080000_1.gps", "system.log"] {
            fs::write(card.path().join(log), "text").expect("writes");
        }
        let mut models = model::built_in_camera_models();
        models[0].counts = true;
        let told = |file: &PlannedFile| {
            let name = file.found.within.replace("A1_00000120260105", "@");
            assert_eq!(file.number.as_deref(), Some("A1"));
            format!("{name} {} {} {:?}", file.is_clearable, file.film.is_some(), file.findings)
        };
        assert_eq!(
            plan_card(card.path(), &[], &models).files.iter().map(told).collect::<Vec<_>>(),
            [
                "@090000_4_IMP.amr true false [Marked, CounterGap]",
                "$RECYCLE.BIN/@070000_0.amr false false []",
                "@080000_1.amr true false []",
                "@083000_2.amr true false []",
                "@080000_1.gps true true []",
                "system.log false false []",
            ]
        );
    }

    #[test]
    fn a_stick_with_a_copy_from_a_camera_is_foreign_and_an_empty_card_is_not() {
        let models = model::built_in_camera_models();
        for (names, is_foreign, taken) in [
            (&["@080000_1.amr", "家/a.jpg"][..], true, 0),
            (&[], false, 0),
            (&["manual.pdf"], false, 0),
            (&["manual.pdf", "@080000_1.amr"], false, 1),
            (&["$RECYCLE.BIN/@080000_1.amr"], false, 1),
            (&["LOST.DIR/123"], true, 0),
        ] {
            let plan = plan_card(temp_card_with_files(names).path(), &[], &models);
            assert_eq!((plan.is_foreign, plan.files.len()), (is_foreign, taken), "{names:?}");
        }
    }

    #[test]
    fn a_registered_camera_is_taken_whatever_most_of_its_files_are_called() {
        let models = model::built_in_camera_models();
        let plugged = Plugged { usb_ids: &[], is_registered: true };
        for (names, clearable) in [(&["@080000_1.amr", "A/1.amr", "A/2.amr"][..], 1), (&["A/1.amr"], 0)] {
            let card = temp_card_with_files(names);
            assert!(plan_card(card.path(), &[], &models).is_foreign);
            for was_left in [false, true] {
                let files = plan_card_with_history(card.path(), plugged, &models, &|_, _| was_left).files;
                assert_eq!(
                    (files.len(), files.iter().filter(|file| file.is_clearable).count()),
                    (names.len(), clearable)
                );
            }
        }
    }

    #[test]
    fn a_small_file_that_the_model_names_is_taken_and_files_of_two_cameras_are_disputed() {
        let card = temp_card_with_files(&["@080000_1.amr", "B2_00000120260105090000_1.amr"]);
        let models = model::built_in_camera_models();
        fs::write(card.path().join("A1_00000120260105100000_2.DAT"), [0, 1]).expect("writes");
        let files = plan_card(card.path(), &[], &models).files;
        assert_eq!(
            files.iter().filter(|file| file.findings == [Finding::DeviceDisputed] && !file.is_clearable).count(),
            3
        );
    }
}
