//! Names and folders 统一命名: made from an item's fields whenever they are shown, in the profile's format. They hold names
//! of people, so they are never stored and never in the ledger. They are for people; programs find an item by its id.
//!
//! Recordings of one inspection would all have the same name. So the second one ends in `-02`, the third in `-03`, in
//! the order of recording (R-003-5b). An earlier recording that gets the name later moves the others up, unless they were
//! handed out: their names are on papers and discs. An item keeps its number when the first one is disposed of, or its
//! unit is renamed.

use std::collections::BTreeMap;

use sha2::{Digest, Sha256};
use strongroom_profile::Profile;
use strongroom_types::{
    ItemId, NameDigest, ProfileName, RecordSeq, UnixMillis,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{clock, step::Stop},
    field::{activity, deadline, known},
    item::ItemRow,
    keeping::{case, correction},
    registers::unit::UNITS,
    rulebook::in_force::newest_profile,
};

/// How many items were given a name, by the digest of the name.
const NAME_COUNTS: Table<NameDigest, NameRow> = Table::new(73, "name_counts");

/// Number of an item among those of the same name.
pub const NAME_NUMBERS: Table<ItemId, NameNumber> = Table::new(74, "name_numbers");

/// So many items of one name can change numbers. Further ones are numbered as they come.
const MOVABLE_MAX: usize = 200;

/// Stands for `{case}` if the item belongs to no case.
const NO_CASE: &str = "未立案";

/// Name and folders of an item, as its profile makes them now.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NameAndFolders {
    /// None if the profile makes no names, or a part of the name is missing (R-003-5b).
    pub display_name: Option<String>,
    /// Folders in the virtual tree, one for each case (R-004-14).
    pub folders: Vec<String>,
    /// Labels that it needs and does not have.
    pub labels_missing: Vec<String>,
    /// Labels that it needs and that the registers know.
    pub labels_known: BTreeMap<String, String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NameNumber {
    /// Digest of the name that it was numbered for.
    #[n(0)]
    pub name: NameDigest,
    /// Counted from 1.
    #[n(1)]
    pub number: u64,
}

/// A row of [`NAME_COUNTS`]. Without movable items it is stored as the bare count, as rules before version 6 store it.
#[derive(Debug, Default)]
struct NameRow {
    count: u64,
    /// Start, seal and id of the items whose numbers can still change, in that order.
    movable: Vec<(UnixMillis, RecordSeq, ItemId)>,
}

impl<C> minicbor::Encode<C> for NameRow {
    fn encode<W: minicbor::encode::Write>(
        &self,
        encoder: &mut minicbor::Encoder<W>,
        _: &mut C,
    ) -> Result<(), minicbor::encode::Error<W::Error>> {
        if self.movable.is_empty() {
            encoder.u64(self.count)?.ok()
        } else {
            encoder.encode((self.count, &self.movable))?.ok()
        }
    }
}

impl<'b, C> minicbor::Decode<'b, C> for NameRow {
    fn decode(decoder: &mut minicbor::Decoder<'b>, _: &mut C) -> Result<Self, minicbor::decode::Error> {
        let is_pair = decoder.datatype()? == minicbor::data::Type::Array;
        let (count, movable) = if is_pair { decoder.decode()? } else { (decoder.u64()?, Vec::new()) };
        Ok(Self { count, movable })
    }
}

/// Numbers an item among those of the same name, if it has a new name or a new start.
pub(crate) fn assign_name_number(
    rows: &mut dyn Rows,
    id: ItemId,
    item: &ItemRow,
    profile: &Profile,
) -> Result<(), RowError> {
    let Some(name) = base_name(&*rows, id, item, profile)? else { return Ok(()) };
    let name = NameDigest::new(Sha256::digest(name).into());
    let place = (activity::item_times(&*rows, id)?.corrected_time(item.description.recorded_start), item.seq, id);
    let mut row = NAME_COUNTS.read(rows, &name)?.unwrap_or_default();
    if NAME_NUMBERS.read(rows, &id)?.is_some_and(|given| given.name == name) {
        let Some(moved) = row.movable.iter_mut().find(|it| it.2 == id && **it != place) else { return Ok(()) };
        *moved = place;
    } else {
        freeze_name_number(rows, id)?;
        row.count += 1;
        NAME_NUMBERS.write(rows, &id, &NameNumber { name, number: row.count });
        if row.movable.len() < MOVABLE_MAX {
            row.movable.push(place);
        }
    }
    if !row.movable.is_sorted() {
        // The numbers rise along the old order, and are dealt out again along the new one.
        let numbers: Result<Vec<_>, _> = row.movable.iter().map(|(.., id)| NAME_NUMBERS.read(&*rows, id)).collect();
        row.movable.sort_unstable();
        for ((.., id), number) in row.movable.iter().zip(numbers?.iter().flatten()) {
            NAME_NUMBERS.write(rows, id, number);
        }
    }
    NAME_COUNTS.write(rows, &name, &row);
    Ok(())
}

/// From now on no other item takes this item's number.
pub(crate) fn freeze_name_number(rows: &mut dyn Rows, id: ItemId) -> Result<(), RowError> {
    let Some(NameNumber { name, .. }) = NAME_NUMBERS.read(rows, &id)? else { return Ok(()) };
    let mut row = NAME_COUNTS.read(rows, &name)?.unwrap_or_default();
    if let Some(index) = row.movable.iter().position(|(.., movable)| *movable == id) {
        row.movable.remove(index);
        NAME_COUNTS.write(rows, &name, &row);
    }
    Ok(())
}

/// The name without its number; none if the profile makes no names, or a part is missing.
fn base_name(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    item: &ItemRow,
    profile: &Profile,
) -> Result<Option<String>, RowError> {
    let (Some(naming), None) = (&profile.naming, &item.description.derived) else { return Ok(None) };
    let recorded = activity::item_times(rows, id)?.corrected_time(item.description.recorded_start);
    Ok(fill_template(&naming.format, &parts_of_name(rows, item, recorded)?))
}

/// The name with its number. The first item of a name shows none.
fn name_with_number(rows: &(impl Rows + ?Sized), id: ItemId, name: String) -> Result<String, RowError> {
    Ok(match NAME_NUMBERS.read(rows, &id)? {
        Some(NameNumber { number: number @ 2.., .. }) => format!("{name}-{number:02}"),
        Some(_) | None => name,
    })
}

/// Names many items, and reads each profile only once.
#[derive(Debug, Default)]
pub struct ItemNamer {
    profiles: BTreeMap<ProfileName, Profile>,
}

impl ItemNamer {
    pub fn name_and_folders(
        &mut self,
        rows: &(impl Rows + ?Sized),
        id: ItemId,
        item: &ItemRow,
    ) -> Result<NameAndFolders, Stop> {
        let name = &item.retention.profile;
        if !self.profiles.contains_key(name) {
            self.profiles.insert(name.clone(), newest_profile(rows, name)?.1.profile.clone());
        }
        let Some(profile) = self.profiles.get(name) else { return Ok(NameAndFolders::default()) };
        let rules = deadline::from_profile(profile);
        let recorded = activity::item_times(rows, id)?.corrected_time(item.description.recorded_start);
        let labels = known::missing_required_labels(rows, &rules, id, item)?;
        Ok(NameAndFolders {
            display_name: match base_name(rows, id, item, profile)? {
                Some(name) => Some(name_with_number(rows, id, name)?),
                None => None,
            },
            folders: match &profile.layout {
                Some(layout) => {
                    let cases = case_folder_names(rows, id)?;
                    cases
                        .into_iter()
                        .filter_map(|case| fill_template(&layout.path, &parts_of_folder(case, recorded)))
                        .collect()
                }
                None => Vec::new(),
            },
            labels_missing: labels.missing,
            labels_known: labels.known,
        })
    }
}

fn parts_of_name(
    rows: &(impl Rows + ?Sized),
    item: &ItemRow,
    recorded: UnixMillis,
) -> Result<BTreeMap<String, String>, RowError> {
    let mut parts = BTreeMap::from([("inspect_date".to_owned(), year_month_day(recorded).concat())]);
    if let Some(unit) = UNITS.read(rows, &item.description.unit)? {
        parts.insert("unit".to_owned(), unit.full_name);
    }
    for (name, values) in &item.labels {
        let Some(label) = values.last().filter(|label| !label.value.trim().is_empty()) else { continue };
        // Dates are written without hyphens: 20260301.
        let is_date = name == "inspect_date";
        let value = if is_date { label.value.replace('-', "") } else { label.value.clone() };
        parts.insert(name.clone(), value);
    }
    Ok(parts)
}

fn parts_of_folder(case: String, recorded: UnixMillis) -> BTreeMap<String, String> {
    let [year, month, day] = year_month_day(recorded);
    let parts = [("year", year), ("month", month), ("day", day), ("case", case)];
    parts.map(|(name, text)| (name.to_owned(), text)).into()
}

/// Cases that the item belongs to, or [`NO_CASE`].
fn case_folder_names(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<Vec<String>, RowError> {
    let t = clock::read(rows)?.t;
    let mut cases = Vec::new();
    for (case, binding) in case::all_bindings_of_item(rows, id)? {
        if !correction::is_in_force(rows, binding.corrected, t)? {
            cases.push(case.id.to_string());
        }
    }
    if cases.is_empty() {
        cases.push(NO_CASE.to_owned());
    }
    Ok(cases)
}

/// Year, month and day in Beijing.
fn year_month_day(at: UnixMillis) -> [String; 3] {
    let text = at.to_string();
    let mut parts = text.split(['-', 'T']).map(str::to_owned);
    [(); 3].map(|()| parts.next().unwrap_or_default())
}

/// Fills in the parts that stand in braces; none if one is missing.
fn fill_template(format: &str, parts: &BTreeMap<String, String>) -> Option<String> {
    let mut text = String::new();
    let mut rest = format;
    while let Some((before, after)) = rest.split_once('{') {
        let (name, after) = after.split_once('}')?;
        text.push_str(before);
        text.push_str(&escape_part(parts.get(name)?));
        rest = after;
    }
    text.push_str(rest);
    Some(text)
}

/// Replaces characters that could end a part or a path by their number, so that no part can pass for two.
fn escape_part(part: &str) -> String {
    let mut text = String::new();
    for (at, character) in part.char_indices() {
        let hidden = at == 0 && character == '.';
        if hidden || character.is_ascii_control() || r#"%+/\:*?"<>|"#.contains(character) {
            text.push_str(&format!("%{:02X}", u32::from(character)));
        } else {
            text.push(character);
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_are_filled_in_and_cannot_be_mistaken_for_one_another() {
        let parts =
            |party: &str| BTreeMap::from([("a".to_owned(), "局".to_owned()), ("b".to_owned(), party.to_owned())]);
        for (party, expected) in [
            ("某某商行", "局+某某商行"),
            ("A+B/C", "局+A%2BB%2FC"),
            ("50%", "局+50%25"),
            ("..", "局+%2E."),
            ("两行\n", "局+两行%0A"),
            ("{a}", "局+{a}"),
        ] {
            assert_eq!(fill_template("{a}+{b}", &parts(party)).as_deref(), Some(expected));
        }
        assert_eq!(fill_template("{a}+{c}", &parts("x")), None, "a part is missing");
    }

    #[test]
    fn a_day_is_that_of_beijing() {
        let at: UnixMillis = "2026-02-28T16:30:00Z".parse().expect("a time");
        assert_eq!(year_month_day(at), ["2026", "03", "01"]);
    }
}
