//! Data goes to stdout, as text for people or as JSON for programs; notes and warnings go to stderr. A reader that goes
//! away is no failure.

use std::io::{self, IsTerminal as _, Write as _};

use clap::ValueEnum;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use prost::Name;
use serde_json::Value;
use strongroom_client::Failure;
use strongroom_client::report::{Progress, Reporter};
use strongroom_i18n::cell::{Columns, Fields};
use strongroom_i18n::table::{self, Page};
use strongroom_i18n::{Lang, escape_for_terminal, escape_to_one_line, is_hidden_character, json};
use strongroom_types::{ToMessage, msg};

/// The form of data on stdout.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Format {
    #[default]
    Text,
    Json,
    Csv,
}

/// How a command shows what it has to show.
#[derive(Clone, Copy, Debug)]
pub struct Output {
    /// The form of data.
    pub format: Format,
    /// The language of messages and heads.
    pub lang: Lang,
}

impl Output {
    /// The language of data: JSON stays English.
    pub fn data_lang(self) -> Lang {
        if self.format == Format::Json { Lang::En } else { self.lang }
    }

    /// Prints `json`, or what `text` makes, whichever was asked for.
    pub fn print_json_or_text(self, json: &Value, text: impl FnOnce(&mut Page)) -> Result<(), Failure> {
        match self.format {
            Format::Json => self.print_raw_text(&render_escaped_json(json)),
            Format::Text => self.print_raw_text(&Page::render(self.lang, text)),
            Format::Csv => Err(Failure::usage(msg!("output-not-list")).or_hint(msg!("hint-output-text-or-json"))),
        }
    }

    /// Prints values: as a JSON object with their names as keys, or under their heads.
    pub fn print_fields(self, fields: Fields) -> Result<(), Failure> {
        self.print_json_or_text(&fields.to_json(), |page| page.write_fields(fields))
    }

    /// Prints an answer of the cluster: all of it as JSON, or these fields of it.
    pub fn print_answer(self, answer: &impl Name, fields: Fields) -> Result<(), Failure> {
        self.print_json_or_text(&json::message_to_json(answer), |page| page.write_fields(fields))
    }

    /// Prints rows of the cluster: all of each as JSON, or these columns as a table or CSV.
    pub fn print_rows<Row: Name>(self, rows: &[Row], columns: &Columns<'_, Row>) -> Result<(), Failure> {
        self.print_rows_with_json(&rows.iter().map(json::message_to_json).collect(), rows, columns)
    }

    /// Like [`Self::print_rows`], with another JSON.
    pub fn print_rows_with_json<Row>(
        self,
        json: &Value,
        rows: &[Row],
        columns: &Columns<'_, Row>,
    ) -> Result<(), Failure> {
        match self.format {
            Format::Json | Format::Text => self.print_json_or_text(json, |page| page.write_table(rows, columns)),
            Format::Csv => self.print_raw_text(&table::render_csv(self.lang, rows, columns)),
        }
    }

    /// Prints data as it is.
    pub fn print_raw_text(self, text: &str) -> Result<(), Failure> {
        self.print_bytes(text.as_bytes())
    }

    /// Prints bytes as they are.
    pub(crate) fn print_bytes(self, bytes: &[u8]) -> Result<(), Failure> {
        let mut out = io::stdout().lock();
        out.write_all(bytes).and_then(|()| out.flush()).map_err(|error| Failure::from_output_error(&error))
    }

    /// Writes a message to stderr. If stderr is closed, that is not a failure.
    pub fn warn(self, message: impl ToMessage) {
        let _ = writeln!(io::stderr().lock(), "{}", escape_for_terminal(&self.lang.render(&message.to_message())));
    }

    /// Writes facts and tables to stderr, such as a plan that is about to be carried out.
    pub fn print_page_to_stderr(self, text: impl FnOnce(&mut Page)) {
        self.warn(Page::render(self.lang, text));
    }

    /// A bar over bytes, on stderr; invisible where that is no terminal.
    pub fn new_bytes_progress_bar(self, name: &str, total_bytes: u64) -> ProgressBar {
        let bar = ProgressBar::with_draw_target(Some(total_bytes), ProgressDrawTarget::stderr());
        let style = ProgressStyle::with_template("{msg} {bar:24} {bytes}/{total_bytes} {bytes_per_sec} {eta}")
            .unwrap_or_else(|_| ProgressStyle::default_bar());
        bar.set_style(style);
        bar.set_message(escape_to_one_line(name));
        bar
    }

    /// A bar over things that are counted, named by a word of the glossary, on stderr; invisible where that is no terminal.
    pub fn new_count_progress_bar(self, name: &'static str, total: u64) -> ProgressBar {
        let bar = ProgressBar::with_draw_target(Some(total), ProgressDrawTarget::stderr());
        bar.set_style(ProgressStyle::with_template(COUNTER).unwrap_or_else(|_| ProgressStyle::default_bar()));
        bar.set_message(self.lang.column_head(name));
        bar
    }
}

impl Reporter for Output {
    fn lang(&self) -> Lang {
        self.lang
    }

    fn note(&self, text: &str) {
        self.warn(text);
    }

    fn bytes(&self, name: &str, total_bytes: u64) -> Progress {
        progress_from_bar(self.new_bytes_progress_bar(name, total_bytes))
    }

    fn count(&self, name: &'static str, total: u64) -> Progress {
        progress_from_bar(self.new_count_progress_bar(name, total))
    }
}

/// JSON escapes only the first 32 control characters by itself.
fn render_escaped_json(json: &Value) -> String {
    let mut text = String::new();
    for letter in serde_json::to_string_pretty(json).expect("a JSON value has a text form").chars() {
        if is_hidden_character(letter) {
            text.extend(letter.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("\\u{unit:04x}")));
        } else {
            text.push(letter);
        }
    }
    text + "\n"
}

/// A bar clears itself when it is dropped.
fn progress_from_bar(bar: ProgressBar) -> Progress {
    Progress::new(move |position| bar.set_position(position))
}

/// How a bar over things that are counted looks.
const COUNTER: &str = "{msg} {bar:24} {pos}/{len} {eta}";

/// Whether stdout may be coloured.
pub fn may_colour() -> bool {
    io::stdout().is_terminal() && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
}
