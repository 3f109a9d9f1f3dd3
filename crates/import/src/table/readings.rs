//! How exports write times, cases and people, and what each form must be read as.

use rust_xlsxwriter::{Format, Workbook};

use super::*;

const COLUMNS: [Column; 8] = [
    DAY,
    END_DAY,
    LENGTH,
    optional_column("start"),
    optional_column("end"),
    optional_column("case"),
    optional_column("who"),
    optional_column("cards"),
];
const OVERNIGHT: &str = "2026-03-02T23:30:00 2026-03-03T00:40:00";

const fn optional_column(field: &'static str) -> Column {
    Column { field, headings: field, is_needed: false }
}

/// What the only row gives, or its problem.
fn parse_single_row(file: impl AsRef<[u8]>, look: fn(&Values<'_>) -> Result<String, Message>) -> String {
    let mut found = Vec::new();
    let mut each = |_, values: Result<Values<'_>, Message>| found.push(values.and_then(|values| look(&values)));
    assert!(for_each_row((file.as_ref(), Limits::REGISTER), (&COLUMNS, &ColumnChoices::default()), &mut each).is_ok());
    assert_eq!(found.len(), 1);
    found.remove(0).unwrap_or_else(|problem| problem.render_english())
}

fn period_text(values: &Values<'_>) -> Result<String, Message> {
    Ok(values
        .parse_period()?
        .map(|at| at.map_or_else(|| "none".to_owned(), |at| at.to_string().replace(".000+08:00", "")))
        .join(" "))
}

#[test]
fn a_visit_past_midnight_is_the_same_however_it_is_written() {
    for (headings, rows) in [
        (
            "start,end",
            "2026/3/2 23:30,0:40|1772465400,1772469600|1772465400000,1772469600000000|46083.97916667,46084.02777778",
        ),
        (
            "start,end",
            "'20260302233000,202603030040|20260302233000000,2026-03-02T16:40:00Z|2026-03-02 23:30:00.0,次日0:40",
        ),
        ("日期,start,end", "2026/3/2,23:30,0:40|20260302,晚上11点半,12:40 AM|46083,0.979166667,0.027777778"),
        ("日期,start,end", "2026-03-02 00:00:00,1899-12-30 23:30,1970-01-01 00:40|任意,2026/3/2 23:30,2026/3/3 0:40"),
        ("开始日期,start,结束日期,end", "2026/3/2,23:30,2026/3/3,0:40|2026/3/2,23:30,,0:40"),
        ("日期,检查日期,时长,start,end", "2026/1/1,2026/1/2,5,2026/3/2 23:30,2026/3/3 0:40"),
        ("start,时长", "1772465400,1:10:00|1772465400,1小时10分钟|1772465400,70 min|1772465400,4200秒"),
        (
            "start,end,时长（分钟）",
            "1772465400,,70|1772465400,1900-01-01 00:00:00,70.0|1772465400,1970-01-01 08:00:00,70",
        ),
        ("start,end", "Mon Mar 02 23:30:00 CST 2026,Mon Mar 2 16:40:00 UTC 2026"),
        ("start,时长(时:分)", "1772465400,1:10"),
    ] {
        rows.split('|').for_each(|row| {
            assert_eq!(parse_single_row(format!("{headings}\n{row}"), period_text), OVERNIGHT, "{row}")
        });
    }
    for (last, days, format) in
        [("end", 40.0 / 1440.0, "h:mm"), ("end", 1480.0 / 1440.0, "[h]:mm"), ("时长", 70.0 / 1440.0, "h:mm:ss")]
    {
        let mut book = Workbook::new();
        let sheet = book.add_worksheet().write_row(0, 0, ["日期", "start", last]).expect("writes");
        for (column, days, format) in [(0, 46_083.0, "yyyy/m/d"), (1, 23.5 / 24.0, "h:mm"), (2, days, format)] {
            sheet.write_with_format(1, column, days, &Format::new().set_num_format(format)).expect("writes");
        }
        assert_eq!(parse_single_row(book.save_to_buffer().expect("saves"), period_text), OVERNIGHT, "{format}");
    }
    for row in ["46083.9375,46084", "2026/3/2 22:30,00:00", "2026/3/2 22:30,24:00"] {
        assert_eq!(
            parse_single_row(format!("start,end\n{row}"), period_text),
            "2026-03-02T22:30:00 2026-03-03T00:00:00"
        );
    }
}

#[test]
fn a_time_with_two_readings_is_refused_with_its_cause() {
    for (file, cause) in [
        ("start,end\n23:30,0:40", "start: a time of day needs its day"),
        ("start,end\n2026/3/2 9:47,9:10", "more than 12 hours"),
        ("start,结束日期,end\n2026/3/2 23:30,2026/3/2,0:40", "end: the end is before the start"),
        ("日期,检查日期,start\n2026/3/1,2026/3/2,9:10", "日期, 检查日期"),
        ("start,end\n46083,46084", "has no time of day"),
        ("start,end\n2026/3/2 9:10,2026/3/3", "has no time of day"),
        ("start,end\n46083.38,", "is rounded"),
        ("start,end\n2026030209,", "several readings"),
        ("start,end\n200302091000,", "several readings"),
        ("日期,start\n2026/3/2,0.40", "several readings"),
        ("start,end\n1.77247E+12,", "lost digits"),
        ("start,end\n3/2/2026 9:10,", "order of day and month"),
        ("start,时长（分钟）\n1772465400,12:30:00", "in the heading's unit"),
        ("start,时长（分钟）\n1772465400,0.0486", "in the heading's unit"),
        ("start,时长\n1772465400,70", "no clear unit"),
        ("start,时长（分钟）\n1772465400,1:10", "no clear unit"),
        ("start,时长（分钟）\n1772465400,99999999999999999999", "longer than a month"),
    ] {
        assert!(parse_single_row(file, period_text).contains(cause), "{file}: {}", parse_single_row(file, period_text));
    }
}

#[test]
fn only_a_whole_number_names_a_case() {
    let case = |said: &str| {
        parse_single_row(format!("who,case\na,\"{said}\""), |it| Ok(format!("{:?}", it.parse_case_number("case")?)))
    };
    "-1 (1) 0 000 -1.0 未绑定 无 NULL nan —— ／".split(' ').for_each(|said| assert_eq!(case(said), "None", "{said}"));
    for said in ["3.50203e+17", "3.50203E17", "3,50203E+17", "4E+17", "17.0", "20,260,017", "20.260.017"] {
        assert!(case(said).contains("lost digits"), "{said}");
    }
    for said in ["350203202603020001", "2026E17", "0017", "城罚〔2026〕1号"] {
        assert_eq!([case(said), case(&format!("'{said}"))], [0; 2].map(|_| format!("{:?}", Some(said))));
    }
    assert!(case("C-1\nC-2").contains("one case") && case("#N/A").contains("an error"));
}

#[test]
fn officers_pair_with_their_cards() {
    let officers = |row: &str| {
        parse_single_row(format!("who,cards\n{row}"), |it| {
            Ok(it.parse_officers("who", "cards")?.iter().map(|(name, card)| format!("{name}={card};")).collect())
        })
    };
    for row in ["王伟、李强,ZF101、ZF102", "王伟(ZF101)；李强（ZF102）,", "王伟 李强,ZF101 ZF102"] {
        assert_eq!(officers(row), "王伟=ZF101;李强=ZF102;");
    }
    assert_eq!([officers("王 伟,ZF 101"), officers("王伟(2),")], ["王 伟=ZF 101;", "王伟(2)=;"]);
    assert!(officers("王伟、李强,ZF101").contains("one card for each"));
}

#[test]
fn a_placeholder_for_a_time_is_not_called_empty() {
    let problem =
        |end: &str| parse_single_row(format!("start,end\n1772465400,{end}"), |it| Err(it.missing_time_problem("end")));
    assert!(problem("0").contains("stands for no time") && problem("").contains("is empty"));
}
