//! Reads another system's export by its headings, row by row. A column is found by its usual headings, or as people map it.

pub(crate) mod numbers;
mod placeholders;
#[cfg(test)]
mod readings;
mod times;
mod two_rows;
mod values;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use strongroom_client::Failure;
use strongroom_types::{Joint, Message, msg, text::fold_lookalikes};

use crate::sheet::{self, Cell, Cells, Limits, Row, Width};
pub(crate) use placeholders::{means_no_case, means_nothing};
pub(crate) use times::{DAY, END_DAY, LENGTH};
pub(crate) use values::Values;

/// A sheet's headings come within so many rows. Titles stand above them.
const TITLE_ROWS_MAX: usize = 10;

/// A column that an export may have.
pub(crate) struct Column {
    /// Its name in options.
    pub(crate) field: &'static str,
    /// Its usual headings, with `|` between them.
    pub(crate) headings: &'static str,
    pub(crate) is_needed: bool,
}

/// The meanings that people gave to words of their file: a unit's id, a kind of device or a role.
pub type WordMeanings = BTreeMap<String, String>;

/// What people have said of an export.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct ColumnChoices {
    /// The heading of each field; empty for a field that is not to be read.
    pub columns: BTreeMap<String, String>,
    /// The heading of each label.
    pub labels: BTreeMap<String, String>,
    /// The units that words stand for.
    pub meanings: WordMeanings,
    /// The unit of a row that names none.
    pub unit: String,
}

/// How the headings of a file were read.
#[derive(Clone, Debug, Default)]
pub struct Layout {
    /// Fields and labels, each with its heading.
    pub read: BTreeSet<(String, String)>,
    pub unread: BTreeSet<String>,
    /// Whether lines of CSV were read although they have more cells than the headings.
    pub has_wide_lines: bool,
}

/// The column and the heading of each field and label.
struct Headings {
    fields: BTreeMap<&'static str, (u32, String)>,
    labels: BTreeMap<String, (u32, String)>,
    /// Why a field that few rows need cannot be read.
    unclear: BTreeMap<&'static str, Message>,
    /// Columns up to the last heading.
    width: u32,
    written: Width,
    unread: Vec<String>,
}

/// Shows each row below a row of headings, with its number as people see it. A sheet without headings is one bad row.
pub(crate) fn for_each_row(
    (file, limits): (&[u8], Limits),
    (columns, mapping): (&[Column], &ColumnChoices),
    each: &mut dyn FnMut(String, Result<Values<'_>, Message>),
) -> Result<Layout, Failure> {
    if let Some(field) = mapping.columns.keys().find(|field| columns.iter().all(|column| column.field != *field)) {
        let choices = Joint::Comma.join(columns.iter().map(|column| column.field));
        return Err(Failure::usage(msg!("table-field-unknown", field)).or_hint(msg!("hint-choose-one-of", choices)));
    }
    let wanted = Wanted::from_columns(columns, mapping);
    let mut layout = Layout::default();
    let mut sheets = Vec::<(String, usize, Result<Headings, Message>)>::new();
    // The last row, if it was a title or headings.
    let mut upper: Option<Cells> = None;
    sheet::for_each_row(file, limits, &mut |name, number, row| {
        let cells = &row.cells;
        if sheets.last().is_none_or(|(last, ..)| last != name) {
            sheets.push((name.to_owned(), 0, Err(Message::none())));
            upper = None;
        }
        let place = if sheets.len() > 1 { format!("{name}!{number}") } else { number.to_string() };
        let (_, above, headings) = sheets.last_mut().expect("there is one now");
        let joined = upper.take().and_then(|upper| {
            let found = wanted.find_headings_in_two_rows(&upper, &row)?;
            layout.unread.retain(|heading| upper.values().all(|cell| cell.as_text() != Some(heading)));
            Some(Ok(found))
        });
        match (joined.or_else(|| wanted.find_headings(&row, headings.as_ref().ok())), &*headings) {
            (Some(Ok(found)), known) if known.is_ok() || *above < TITLE_ROWS_MAX => {
                let fields = found.fields.iter().map(|(field, (_, heading))| ((*field).to_owned(), heading.clone()));
                let labels = found.labels.iter().map(|(label, (_, heading))| (label.clone(), heading.clone()));
                layout.read.extend(fields.chain(labels));
                layout.unread.extend(found.unread.iter().cloned());
                *headings = Ok(found);
                upper = Some(row.cells);
            }
            // A cell with a comma and without quotes moves all that follow it.
            (_, Ok(known)) if row.width.exceeds(known.written) || cells.keys().any(|at| *at >= known.width) => {
                each(place, Err(msg!("table-row-too-wide")));
            }
            (Some(Err(problem)), Ok(_)) => each(place, Err(problem)),
            (_, Ok(known)) => {
                layout.has_wide_lines |= row.width.fits_only_with_padding(known.written);
                each(place, Ok(Values { headings: known, row }));
            }
            (found, Err(before)) => {
                *above += 1;
                *headings = match found {
                    Some(Err(problem)) if before.is_empty() => Err(problem),
                    _ => Err(before.clone()),
                };
                upper = Some(row.cells);
            }
        }
    })?;
    let needed = Joint::Comma.join(columns.iter().filter(|column| column.is_needed).map(Column::display_name));
    let problem = |found: &Message| {
        if found.is_empty() { msg!("table-no-headings", needed = needed.clone()) } else { found.clone() }
    };
    let lacking = sheets.iter().filter_map(|(name, _, headings)| Some((name, problem(headings.as_ref().err()?))));
    let lacking: Vec<_> = lacking.collect();
    if lacking.len() == sheets.len() {
        let first = lacking.into_iter().next().map_or_else(|| problem(&Message::none()), |(_, problem)| problem);
        return Err(Failure::failed(first).or_hint(msg!("hint-table-map-column")));
    }
    lacking.into_iter().for_each(|(name, problem)| each(name.clone(), Err(problem)));
    Ok(layout)
}

impl Column {
    fn display_name(&self) -> String {
        format!("{}/{}", self.headings.split('|').next().unwrap_or_default(), self.field)
    }
}

/// The headings to look for, folded. One that people have mapped must be there, letter by letter.
struct Wanted<'a> {
    columns: &'a [Column],
    mapping: &'a ColumnChoices,
    usual: BTreeMap<String, &'static str>,
    mapped: BTreeSet<String>,
}

impl<'a> Wanted<'a> {
    fn from_columns(columns: &'a [Column], mapping: &'a ColumnChoices) -> Self {
        let usual = columns
            .iter()
            .flat_map(|it| it.headings.split('|').chain([it.field]).map(|word| (fold_lookalikes(word), it.field)));
        let mapped =
            mapping.columns.values().chain(mapping.labels.values()).map(|heading| fold_lookalikes(heading)).collect();
        Self { columns, mapping, usual: usual.collect(), mapped }
    }

    fn find_headings_in_two_rows(&self, upper: &Cells, lower: &Row) -> Option<Headings> {
        let is_known =
            |text: &str| self.usual.contains_key(&bare_heading(text)) || self.mapped.contains(&fold_lookalikes(text));
        self.find_headings(&two_rows::join_headings(upper, lower, &is_known)?, None)?.ok()
    }

    /// None for a row that is no row of headings; an error for one that lacks a column or has one twice.
    fn find_headings(&self, row: &Row, above: Option<&Headings>) -> Option<Result<Headings, Message>> {
        let cells = &row.cells;
        let missing = RefCell::new(Vec::<String>::new());
        let texts = || {
            cells
                .iter()
                .filter_map(|(column, cell)| if let Cell::Text(text) = cell { Some((*column, text)) } else { None })
        };
        let is_mapped = |text: &str| self.mapped.contains(&fold_lookalikes(text));
        let usual = |text: &str| self.usual.get(&bare_heading(text)).copied();
        let known = texts().filter(|(_, text)| text.len() <= 96 && (usual(text).is_some() || is_mapped(text))).count();
        let stands = |(column, heading): &(u32, String)| cells.get(column) == Some(&Cell::Text(heading.clone()));
        let are_headings = match above {
            // A row of data may have a cell or two that read like a heading.
            Some(above) => (known > 1 && known * 2 > cells.len()) || above.fields.values().all(stands),
            None => {
                (known >= cells.len().min(2) && known * 4 >= cells.len().min(12))
                    || texts().any(|(_, text)| is_mapped(text))
            }
        };
        if !are_headings {
            return None;
        }
        let only = |name: String, is_needed: bool, fits: &dyn Fn(&str) -> bool| match texts()
            .filter(|(_, text)| fits(text))
            .collect::<Vec<_>>()[..]
        {
            [] => {
                missing.borrow_mut().extend(is_needed.then_some(name));
                Ok(None)
            }
            [(column, text)] => Ok(Some((column, text.clone()))),
            ref several => Err(msg!(
                "table-column-twice",
                column = name,
                headings = Joint::Comma.join(several.iter().map(|(_, text)| *text))
            )),
        };
        let headings = || {
            let mut fields = BTreeMap::new();
            let mut labels = BTreeMap::new();
            let mut unclear = BTreeMap::new();
            for column in self.columns {
                let is_needed = column.is_needed && !(column.field == "end" && fields.contains_key(LENGTH.field));
                let found = match self.mapping.columns.get(column.field) {
                    Some(heading) if heading.is_empty() && !is_needed => None,
                    Some(heading) => {
                        only(heading.clone(), true, &|text| fold_lookalikes(text) == fold_lookalikes(heading))?
                    }
                    None => {
                        let is_taken = |text: &str| {
                            self.mapping
                                .columns
                                .values()
                                .any(|heading| fold_lookalikes(heading) == fold_lookalikes(text))
                        };
                        match only(column.display_name(), is_needed, &|text| {
                            usual(text) == Some(column.field) && !is_taken(text)
                        }) {
                            // An export with whole times may have any number of other dates.
                            Err(twice) if [DAY.field, END_DAY.field, LENGTH.field].contains(&column.field) => {
                                unclear.insert(
                                    column.field,
                                    Joint::Semicolon.join([twice, msg!("hint-table-map-column")]),
                                );
                                None
                            }
                            found => found?,
                        }
                    }
                };
                fields.extend(found.map(|found| (column.field, found)));
            }
            for (label, heading) in &self.mapping.labels {
                labels.extend(
                    only(heading.clone(), true, &|text| fold_lookalikes(text) == fold_lookalikes(heading))?
                        .map(|found| (label.clone(), found)),
                );
            }
            if !missing.borrow().is_empty() {
                let found = Joint::Comma.join(texts().map(|(_, text)| text));
                return Err(msg!("table-columns-missing", columns = Joint::Comma.join(missing.take()), found));
            }
            let is_read = |column: u32| fields.values().chain(labels.values()).any(|(read, _)| *read == column);
            let unread = texts().filter(|(column, _)| !is_read(*column)).map(|(_, text)| text.clone()).collect();
            Ok(Headings {
                width: cells.last_key_value().map_or(0, |(last, _)| last + 1),
                written: row.width,
                fields,
                labels,
                unclear,
                unread,
            })
        };
        Some(headings())
    }
}

/// A heading without its marks, as in `*设备编号（必填）`.
pub(crate) fn bare_heading(text: &str) -> String {
    fold_lookalikes(text.split(['(', '（']).next().unwrap_or(text).trim_matches('*'))
}

#[cfg(test)]
mod tests {
    use rust_xlsxwriter::{ExcelDateTime, Format, Workbook};

    use super::*;

    const COLUMNS: [Column; 3] = [
        Column { field: "path", headings: "路径", is_needed: true },
        Column { field: "start", headings: "开始时间|拍摄时间", is_needed: false },
        Column { field: "case", headings: "案号", is_needed: false },
    ];

    fn read_rows_as_text(file: &[u8], columns: &[(&str, &str)]) -> Result<Vec<String>, String> {
        let columns = columns.iter().map(|(field, heading)| ((*field).to_owned(), (*heading).to_owned())).collect();
        let mapping = ColumnChoices { columns, ..ColumnChoices::default() };
        let mut rows = Vec::new();
        let shown = |it: Values<'_>| {
            Ok(format!(
                "{} {:?} {}",
                it.required_text("path")?,
                it.parse_period()?[0].map(|at| at.to_string()),
                it.text_or_empty("case")?
            ))
        };
        let mut each = |place, values: Result<Values<'_>, Message>| {
            rows.push(format!("{place}: {}", values.and_then(shown).unwrap_or_else(|_: Message| "bad".to_owned())));
        };
        for_each_row((file, Limits::REGISTER), (&COLUMNS, &mapping), &mut each)
            .map_err(|failure| failure.render(strongroom_i18n::Lang::En))?;
        Ok(rows)
    }

    #[test]
    fn a_row_is_read_by_its_headings_or_is_bad() {
        let file = "导出清单\n案号,路径,拍摄时间\n无,a,2022/3/1 9:30\nC1,b,2022-03-01\nC,1,c,2022/3/1 9:30\nC2,d,3/1/2022 9:30\n路径,案号\ne,C3";
        let expected = ["3: a Some(\"2022-03-01T09:30:00.000+08:00\") ", "4: bad", "5: bad", "6: bad", "8: e None C3"];
        assert_eq!(read_rows_as_text(file.as_bytes(), &[]).expect("reads"), expected);
    }

    #[test]
    fn headings_in_two_rows_are_joined() {
        let meant = ["4: a Some(\"2022-03-01T09:30:00.000+08:00\") C1"];
        // A workbook repeats a cell that is merged downwards, and CSV leaves it empty.
        for lower in [",人员,时间,", "路径,人员,时间,案号"] {
            let file = format!("导出清单\n路径,拍摄,,案号\n{lower}\na,王伟,2022/3/1 9:30,C1");
            assert_eq!(read_rows_as_text(file.as_bytes(), &[]).expect("reads"), meant, "{lower}");
        }
        assert_eq!(
            read_rows_as_text("路径,案号（选填）,拍摄\na,甲,人员".as_bytes(), &[]).expect("reads"),
            ["2: a None 甲"]
        );
    }

    #[test]
    fn the_habits_of_database_exports_are_read() {
        let at = "Some(\"2022-03-01T09:30:00.000+08:00\")";
        let file = "路径\t,案号\t,开始时间\t\na\t,NULL\t,20220301093000\t\nb\t,=\"007\"\t,\\N\t\n";
        assert_eq!(
            read_rows_as_text(file.as_bytes(), &[]).expect("reads"),
            [format!("2: a {at} "), "3: b None 007".to_owned()]
        );
        let like_headings = "路径,甲,乙,案号\na,路径,案号,C1".as_bytes();
        assert_eq!(read_rows_as_text(like_headings, &[]).expect("reads"), ["2: a None C1"]);
        assert_eq!(read_rows_as_text(b"Where,Who,What\na,b,c", &[("path", "Where")]).expect("reads"), ["2: a None "]);
    }

    #[test]
    fn a_comma_that_shifts_an_empty_cell_out_is_noticed_unless_lines_end_so() {
        let read = |lines: &str| read_rows_as_text(format!("路径,备注,案号\n{lines}").as_bytes(), &[]).expect("reads");
        assert_eq!(read("a,南路,88号,\nb,南路,"), ["2: bad", "3: b None "]);
        assert_eq!(read("a,南路,88号,\nb,南路,88号,C1"), ["2: bad", "3: bad"]);
        assert_eq!(read("a,南路,C1,\nb,南路,,"), ["2: a None C1", "3: b None "]);
    }

    #[test]
    fn lines_that_are_wider_than_their_headings_are_told_of() {
        let is_told = |file: &str| {
            let layout = for_each_row(
                (file.as_bytes(), Limits::REGISTER),
                (&COLUMNS, &ColumnChoices::default()),
                &mut |_, _| {},
            );
            layout.is_ok_and(|layout| layout.has_wide_lines)
        };
        assert!(is_told("路径,备注,案号\na,南路,88号,\nb,北路,9号,"));
        assert!(!is_told("路径,备注,案号,\na,南路,C1,\nb,北路,,") && !is_told("路径,案号\na,C1\nb,,,"));
    }

    #[test]
    fn all_missing_columns_are_named_with_the_headings_that_are_there() {
        let told = read_rows_as_text("案号,开始时间\nC1,".as_bytes(), &[("start", "时刻")]).expect_err("is refused");
        assert!(told.contains("路径/path, 时刻") && told.contains("案号, 开始时间"), "{told}");
    }

    #[test]
    fn two_columns_for_one_field_are_refused_until_one_is_mapped() {
        let file = "路径,开始时间,拍摄时间\na,2022-03-01 08:00,2022-03-01 09:00".as_bytes();
        assert!(read_rows_as_text(file, &[]).is_err_and(|told| told.contains("开始时间, 拍摄时间")));
        assert!(read_rows_as_text(file, &[("start", "拍摄时间")]).expect("reads")[0].contains("T09:00"));
        assert_eq!(read_rows_as_text(file, &[("start", "")]).expect("reads"), ["2: a None "]);
        assert!(
            read_rows_as_text(file, &[("start", "时间")]).is_err()
                && read_rows_as_text(file, &[("begin", "拍摄时间")]).is_err()
        );
    }

    #[test]
    fn a_spreadsheets_time_counts_only_in_a_column_of_times() {
        let mut book = Workbook::new();
        let format = Format::new().set_num_format("yyyy-mm-dd hh:mm:ss");
        let time = |text| ExcelDateTime::parse_from_str(text).expect("a time");
        let sheet = book.add_worksheet();
        sheet
            .write_row(0, 0, ["路径", "开始时间", "案号"])
            .and_then(|it| it.write_column(1, 0, ["a", "b", "c"]))
            .expect("writes");
        for (row, column, text) in [(1, 1, "2022-03-01T09:30:59"), (2, 1, "2022-03-01"), (3, 2, "2022-01-03")] {
            sheet.write_with_format(row, column, time(text), &format).expect("writes");
        }
        let day = Format::new().set_num_format("[$-zh-CN]yyyy-mm-dd");
        sheet.write(4, 0, "d").and_then(|it| it.write_with_format(4, 1, time("2022-03-01"), &day)).expect("writes");
        book.add_worksheet().set_name("续").and_then(|it| it.write_row(0, 0, ["d", "x"])).expect("writes");
        let expected = [
            "2: a Some(\"2022-03-01T09:30:59.000+08:00\") ",
            "3: b Some(\"2022-03-01T00:00:00.000+08:00\") ",
            "4: bad",
            "5: bad",
            "续: bad",
        ];
        assert_eq!(read_rows_as_text(&book.save_to_buffer().expect("saves"), &[]).expect("reads"), expected);
    }
}
