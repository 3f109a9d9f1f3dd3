//! Values for people that keep their types until they are shown. [`fields!`](crate::fields) names the values of one
//! thing, and [`columns!`](crate::columns) those of each row of a list. A table, CSV and the console render them.
//!
//! ```
//! use strongroom_i18n::{Lang, cell, columns, table::Page};
//! use strongroom_proto::hold::Hold;
//!
//! let columns = columns![it: Hold; hold: it.hold_id, authority, placed_at: cell::time(it.placed_at_unix_ms)];
//! let holds = [Hold { hold_id: "H-1".into(), authority: "法院".into(), ..Hold::default() }];
//! assert_eq!(Page::render(Lang::En, |page| page.write_table(&holds, &columns)), "hold  authority\nH-1   法院\n");
//! ```

use std::path::{Path, PathBuf};

use bytes::Bytes;
use serde_json::Value;
use strongroom_profile::words::Of;
use strongroom_proto::{message::Message as WireMessage, typed};
use strongroom_types::{self as ours, Message, NodeId, RecordSeq, UnixMillis};

use crate::labelled_texts::LabelledTexts;
use crate::units::{format_duration, format_short_size};
use crate::{Lang, agency, chinese};

/// Names values. A name is that of a head in the catalogues, and alone it stands for the variable, or for the field of
/// the value before the semicolon: `fields![hold; authority, record: cell::record(hold.record_seq)]`.
#[macro_export]
macro_rules! fields {
    ($row:ident; $($head:ident $(: $value:expr)?),* $(,)?) => {
        $crate::fields![$($head: $crate::fields!(@first $($value,)? $row.$head)),*]
    };
    ($($head:ident $(: $value:expr)?),* $(,)?) => {
        $crate::cell::Fields(vec![$((
            stringify!($head),
            $crate::cell::ToCell::to_cell(&$crate::fields!(@first $($value,)? $head)),
        )),*])
    };
    (@first $value:expr $(, $other:expr)?) => { $value };
}

/// Like [`fields!`](crate::fields), of values that only JSON shows. Their names are keys, and need no heads.
#[macro_export]
macro_rules! keys {
    ($($fields:tt)*) => { $crate::fields![$($fields)*] };
}

/// The [`fields!`](crate::fields) of each row of a list: `columns![hold: Hold; authority, reason]`.
#[macro_export]
macro_rules! columns {
    ($row:ident: $type:ty; $($head:ident $(: $value:expr)?),* $(,)?) => {
        $crate::cell::Columns::<$type>::new(&[$(stringify!($head)),*], |$row| {
            $crate::fields![$row; $($head $(: $value)?),*]
        })
    };
}

/// A value with its type.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Cell {
    #[default]
    Empty,
    /// A name, an id or typed text. It is never translated.
    Text(String),
    Number(i128),
    /// "yes", or nothing.
    Flag(bool),
    Time(UnixMillis),
    /// The end of a period. Chinese shows midnight as the end of the day before.
    End(UnixMillis),
    /// A length of time in milliseconds.
    Span(i64),
    /// Bytes, rounded.
    Size(u64),
    /// Bytes, rounded and to the byte.
    ExactSize(u64),
    Record(u64),
    /// A code, after the name of its set in `zh.ftl`.
    Code(&'static str, String),
    /// A code that the agency's profile has a word for, and the profile and unit that say which agency.
    Word(&'static [Of], String, [String; 2]),
    Message(Message),
    Facts(Box<LabelledTexts>),
    /// Several values of one kind.
    List(Vec<Cell>),
    /// The parts of one value, with spaces between.
    Parts(Vec<Cell>),
    /// A part in brackets.
    Aside(Box<Cell>),
    /// Parts as `name=value`.
    Named(Fields),
}

/// A program gets the words that were released, also where a person gets clearer ones.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reader {
    Person,
    Program,
}

/// Values by the names of their heads.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Fields(pub Vec<(&'static str, Cell)>);

/// The columns of a list of `Row`.
pub struct Columns<'a, Row> {
    pub heads: &'static [&'static str],
    fields: Box<dyn Fn(&Row) -> Fields + Send + Sync + 'a>,
}

/// A time on the wire, where 0 is none.
pub fn time(unix_ms: impl Into<Option<i64>>) -> Cell {
    unix_ms.into().filter(|ms| *ms != 0).map(UnixMillis).map_or(Cell::Empty, Cell::Time)
}

/// The end of a period on the wire, where 0 is none.
pub fn period_end(unix_ms: impl Into<Option<i64>>) -> Cell {
    unix_ms.into().filter(|ms| *ms != 0).map(UnixMillis).map_or(Cell::Empty, Cell::End)
}

/// The end of a retention, or that it has none.
pub fn kept_until(unix_ms: impl Into<Option<i64>>) -> Cell {
    period_end(unix_ms).or(code("kept_until", "never"))
}

/// A record on the wire, where 0 is none.
pub fn record_from_wire(seq: impl Into<Option<u64>>) -> Cell {
    seq.into().filter(|seq| *seq != 0).map_or(Cell::Empty, Cell::Record)
}

/// A node on the wire, where 0 is none.
pub fn node_from_wire(id: impl Into<Option<u64>>) -> Cell {
    id.into().filter(|id| *id != 0).map(NodeId).to_cell()
}

pub fn size(bytes: impl Into<Option<u64>>) -> Cell {
    bytes.into().map_or(Cell::Empty, Cell::Size)
}

pub fn duration(ms: impl Into<Option<i64>>) -> Cell {
    ms.into().map_or(Cell::Empty, Cell::Span)
}

pub fn text(value: impl ToString) -> Cell {
    Cell::Text(value.to_string())
}

/// A device's number. What was uploaded or made at a desk has a code in its place.
pub fn device(id: impl ToString) -> Cell {
    let id = id.to_string();
    if id == ours::DeviceId::DESK { code("device", id) } else { Cell::Text(id) }
}

/// A code of a set.
pub fn code(set: &'static str, code: impl ToString) -> Cell {
    Cell::Code(set, code.to_string())
}

pub fn codes(set: &'static str, codes: impl IntoIterator<Item = impl ToString>) -> Cell {
    list(codes, |one| code(set, one))
}

/// A code of the agency. [`Cell::in_agency_words`] says which agency, where a cluster has several.
pub fn agency_word(of: &'static [Of], code: impl ToString) -> Cell {
    Cell::Word(of, code.to_string(), Default::default())
}

/// A sentence on the wire: a field and the field `…_typed` beside it.
pub fn message_from_wire(english: &str, message: &Option<WireMessage>) -> Cell {
    Cell::Message(typed::message_from_wire(english, message.as_ref()))
}

pub fn messages_from_wire(english: &[String], messages: &[WireMessage]) -> Cell {
    list(typed::messages_from_wire(english, messages), Cell::Message)
}

/// A cell of each value: of a repeated field, or of an optional one.
pub fn list<T>(values: impl IntoIterator<Item = T>, cell: impl FnMut(T) -> Cell) -> Cell {
    Cell::List(values.into_iter().map(cell).collect())
}

/// One person's step, in the order in which people write it: `li (legal) 2026-03-01 09:30 #57`.
pub fn signed_step(person: &str, role: &str, at_unix_ms: i64, record_seq: u64) -> Cell {
    Cell::Parts(vec![
        text(person),
        Cell::Aside(Box::new(code("role", role))),
        time(at_unix_ms),
        record_from_wire(record_seq),
    ])
}

impl Cell {
    /// This, or `other` if this is [`Self::Empty`].
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        if self == Self::Empty { other } else { self }
    }

    /// This, followed by further parts as `name=value`.
    #[must_use]
    pub fn followed_by_named_parts(self, more: Fields) -> Self {
        Self::Parts(vec![self, Self::Named(more)])
    }

    /// The same in the words of the agency that has this profile (`NAME` or `NAME@VERSION`) or this unit.
    #[must_use]
    pub fn in_agency_words(self, profile: &str, unit: &str) -> Self {
        let agency = || [profile.split('@').next().unwrap_or_default().to_owned(), unit.to_owned()];
        match self {
            Self::Word(of, code, _) => Self::Word(of, code, agency()),
            Self::Facts(facts) => Self::Facts(Box::new(LabelledTexts { agency: agency(), ..*facts })),
            Self::List(cells) => list(cells, |cell| cell.in_agency_words(profile, unit)),
            other => other,
        }
    }

    /// The value as text in a language.
    pub fn render(&self, lang: Lang) -> String {
        self.render_for_reader(Reader::Person, lang)
    }

    fn render_for_reader(&self, reader: Reader, lang: Lang) -> String {
        let is_chinese = lang == Lang::Zh;
        let shown = |cells: &[Self]| -> Vec<String> {
            cells.iter().map(|cell| cell.render_for_reader(reader, lang)).filter(|text| !text.is_empty()).collect()
        };
        match self {
            Self::Empty | Self::Flag(false) => String::new(),
            Self::Text(text) => text.clone(),
            Self::Number(number) => number.to_string(),
            Self::Flag(true) => lang.render(&ours::msg!("label-flag-set")),
            Self::Time(time) if is_chinese => chinese::format_time(*time),
            Self::End(time) if is_chinese => chinese::format_period_end(*time),
            Self::Time(time) | Self::End(time) => time.to_string(),
            Self::Span(ms) => {
                let is_short = ms % 1000 != 0 && ms.unsigned_abs() < 60_000;
                let text = if is_short { format!("{ms} ms") } else { format_duration(*ms) };
                if is_chinese { chinese::translate_duration(&text) } else { text }
            }
            Self::Size(bytes @ ..1024) | Self::ExactSize(bytes @ ..1024) => {
                lang.render(&ours::msg!("label-bytes", bytes))
            }
            Self::Size(bytes) => format_short_size(*bytes),
            Self::ExactSize(bytes) => {
                format_short_size(*bytes) + &lang.in_brackets(lang.render(&ours::msg!("label-bytes", bytes)))
            }
            Self::Record(seq) => RecordSeq(*seq).to_string(),
            // Scripts pass it back as a device's number.
            Self::Code("device", code) if reader == Reader::Program => code.clone(),
            Self::Code(set, code) if is_chinese && !code.is_empty() => {
                chinese::find_word_for_code(set, code).unwrap_or_else(|| code.clone())
            }
            Self::Word(of, code, [profile, unit]) if is_chinese => {
                agency::word_for_code(of, code, &[profile, unit]).unwrap_or(code).to_owned()
            }
            Self::Code("kept_until", code) if code == "never" && reader == Reader::Person => {
                lang.render(&ours::msg!("label-no-end-date"))
            }
            Self::Code(_, code) | Self::Word(_, code, _) => code.clone(),
            Self::Message(message) => lang.render(message),
            Self::Facts(facts) => facts.render(lang),
            Self::List(cells) => {
                let texts = shown(cells);
                let has_spaces = texts.iter().any(|text| text.contains(' '));
                texts.join(match cells.first() {
                    Some(Self::Message(_)) if is_chinese => "；",
                    Some(Self::Code(..) | Self::Word(..)) if is_chinese && !has_spaces => "、",
                    _ if has_spaces => lang.pick_english_or_chinese("; ", "；"),
                    _ => " ",
                })
            }
            Self::Parts(cells) => shown(cells).join(" ").replace(" （", "（"),
            Self::Aside(cell) => match cell.render_for_reader(reader, lang) {
                text if text.is_empty() => text,
                text => lang.in_brackets(text).trim_start().to_owned(),
            },
            Self::Named(fields) => {
                let pairs =
                    fields.render_for_reader(reader, lang).into_iter().map(|(head, text)| format!("{head}={text}"));
                pairs.collect::<Vec<_>>().join(" ")
            }
        }
    }

    /// The value in a spreadsheet, which takes no "24时" for a time.
    pub fn render_for_csv(&self, lang: Lang) -> String {
        if let Self::End(time) = self {
            Self::Time(*time).render(lang)
        } else {
            self.render_for_reader(Reader::Program, lang)
        }
    }

    /// The value for programs: numbers stay numbers, and words are English.
    pub fn to_json(&self) -> Value {
        match self {
            Self::Empty => Value::Null,
            Self::Number(number) => serde_json::Number::from_i128(*number).into(),
            Self::Flag(flag) => (*flag).into(),
            Self::Span(ms) => (*ms).into(),
            Self::Size(number) | Self::ExactSize(number) | Self::Record(number) => (*number).into(),
            Self::List(cells) => cells.iter().map(Self::to_json).collect(),
            Self::Named(fields) => fields.to_json(),
            other => other.render_for_reader(Reader::Program, Lang::En).into(),
        }
    }
}

impl Fields {
    /// These, followed by others.
    #[must_use]
    pub fn followed_by(mut self, more: impl Into<Option<Self>>) -> Self {
        self.0.extend(more.into().unwrap_or_default().0);
        self
    }

    /// Head and text of each field that has a value.
    pub fn render_heads_and_values(&self, lang: Lang) -> Vec<(String, String)> {
        self.render_for_reader(Reader::Person, lang)
    }

    fn render_for_reader(&self, reader: Reader, lang: Lang) -> Vec<(String, String)> {
        let rendered = self.0.iter().map(|(head, cell)| (lang.column_head(head), cell.render_for_reader(reader, lang)));
        rendered.filter(|(_, text)| !text.is_empty()).collect()
    }

    /// An object with the names as its keys.
    pub fn to_json(&self) -> Value {
        self.0.iter().map(|(name, cell)| (*name, cell.to_json())).collect()
    }
}

impl<'a, Row> Columns<'a, Row> {
    /// Code uses [`columns!`](crate::columns), which keeps the heads and the fields in step.
    pub fn new(heads: &'static [&'static str], fields: impl Fn(&Row) -> Fields + Send + Sync + 'a) -> Self {
        Self { heads, fields: Box::new(fields) }
    }

    pub fn fields_of_row(&self, row: &Row) -> Fields {
        (self.fields)(row)
    }

    /// These, followed by others. The joined heads are never freed, so this is for a command, which ends soon.
    #[must_use]
    pub fn followed_by(self, more: Self) -> Self
    where
        Row: 'a,
    {
        Self::new([self.heads, more.heads].concat().leak(), move |row| {
            self.fields_of_row(row).followed_by(more.fields_of_row(row))
        })
    }
}

/// A value whose type says how it is shown. Numbers on the wire need [`time`], [`record_from_wire`] and the like.
pub trait ToCell {
    fn to_cell(&self) -> Cell;
}

macro_rules! to_cell {
    ($($($type:ty),+ => |$value:ident| $cell:expr;)*) => {$($(
        impl ToCell for $type {
            fn to_cell(&self) -> Cell {
                let $value = self;
                $cell
            }
        }
    )+)*};
}

to_cell! {
    Cell => |cell| cell.clone();
    Fields => |fields| Cell::Named(fields.clone());
    bool => |flag| Cell::Flag(*flag);
    u8, u16, u32, u64, i32, i64 => |number| Cell::Number((*number).into());
    usize => |number| Cell::Number(*number as i128);
    Bytes => |bytes| Cell::Text(hex::encode(bytes));
    Path, PathBuf => |path| text(path.display());
    Message => |message| Cell::Message(message.clone());
    UnixMillis => |time| Cell::Time(*time);
    RecordSeq => |seq| Cell::Record(seq.0);
    ours::Role => |role| code("role", role);
    str, String, NodeId, ours::ActivityId, ours::BatchId, ours::CaseId, ours::ClusterId, ours::CorrectionId,
        ours::DeviceId, ours::DiskId, ours::DistrictName, ours::DrawId, ours::HoldId, ours::ItemDigest, ours::ItemId,
        ours::KeyHash, ours::PrincipalId, ours::ProfileName, ours::RemovalId, ours::RequestId, ours::Sha256Digest,
        ours::UnitId, ours::VolumeId => |name| text(name);
}

impl<T: ToCell + ?Sized> ToCell for &T {
    fn to_cell(&self) -> Cell {
        T::to_cell(self)
    }
}

impl<T: ToCell> ToCell for Option<T> {
    fn to_cell(&self) -> Cell {
        self.as_ref().map(T::to_cell).unwrap_or_default()
    }
}

impl<T: ToCell> ToCell for [T] {
    fn to_cell(&self) -> Cell {
        list(self, T::to_cell)
    }
}

impl<T: ToCell> ToCell for Vec<T> {
    fn to_cell(&self) -> Cell {
        self.as_slice().to_cell()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn programs_are_told_of_a_retention_without_an_end_in_the_released_word() {
        let alone = kept_until(None);
        let nested = text("R1").followed_by_named_parts(fields![kept_until: kept_until(None)]);
        assert_eq!((alone.to_json(), alone.render_for_csv(Lang::En)), ("never".into(), "never".to_owned()));
        assert_eq!(nested.to_json(), "R1 kept until=never");
    }

    #[test]
    fn a_cell_is_shown_by_its_type_and_typed_text_stays_as_it_is() {
        let midnight = "2026-12-17T00:00:00.000+08:00";
        let ms = midnight.parse::<UnixMillis>().expect("a time").0;
        for (cell, english, chinese) in [
            (time(ms), midnight, "2026-12-17 00:00"),
            (period_end(ms), midnight, "2026-12-16 24时"),
            (text(midnight), midnight, midnight),
            (kept_until(None), "no end date", "长期保存（不设期限）"),
            (Cell::ExactSize(4 << 20), "4.00 MiB (4194304 B)", "4.00 MiB（4194304 字节）"),
            (size(7), "7 B", "7 字节"),
            (text("7 B"), "7 B", "7 B"),
            (duration(26 * 3_600_000), "1d2h", "1天2小时"),
            (duration(-1500), "-1500 ms", "-1500 毫秒"),
            (true.to_cell(), "yes", "是"),
            (text("yes"), "yes", "yes"),
            (code("case_state", "closed"), "closed", "已结案"),
            (code("volume_state", "closed"), "closed", "不再写入"),
            (codes("role", ["legal", "head"]), "legal head", "法制部门、局主要负责人"),
            (signed_step("legal", "legal", 0, 57), "legal (legal) #57", "legal（法制部门） #57"),
            (
                signed_step("li", "", 0, 0).followed_by_named_parts(fields![items: 2, note: ""]),
                "li items=2",
                "li 音像资料=2",
            ),
            (Cell::Parts(vec![time(0), record_from_wire(0), node_from_wire(0)]), "", ""),
        ] {
            assert_eq!([Lang::En, Lang::Zh].map(|lang| cell.render(lang)), [english, chinese], "{cell:?}");
        }
        assert_eq!(period_end(ms).render_for_csv(Lang::Zh), "2026-12-17 00:00");
    }

    #[test]
    fn fields_are_json_with_their_names_and_plain_values() {
        let case = "C-1";
        let frozen = false;
        let fields = fields![case, record: record_from_wire(7), frozen, size: size(2048), items: vec!["a"], until: period_end(None)];
        let expected = serde_json::json!({ "case": "C-1", "record": 7, "frozen": false, "size": 2048, "items": ["a"], "until": null });
        assert_eq!(fields.to_json(), expected);
    }
}
