//! How the demo speaks: numbered chapters, a ✓ for what was done and checked, and a ✗ for what was refused as it must be.

use std::fmt::Display;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};

use strongroom_client::Failure;
use strongroom_terminal::output::{Output, may_colour};
use strongroom_types::{ItemId, Message, Reason, Rule, msg};

pub(super) struct Narrator {
    output: Output,
    chapters: AtomicU32,
    /// The ids of items, with the names that stand for them in what the cluster says.
    names: Mutex<Vec<(String, String)>>,
}

impl Narrator {
    pub(super) fn new(output: Output) -> Self {
        Self { output, chapters: AtomicU32::new(0), names: Mutex::default() }
    }

    pub(super) const fn output(&self) -> Output {
        self.output
    }

    pub(super) fn register_item_name(&self, item: ItemId, name: &str) {
        self.names.lock().expect("no holder panics").push((item.to_string(), name.to_owned()));
    }

    pub(super) fn print_chapter_heading(&self, title: &Message) -> Result<(), Failure> {
        let number = self.chapters.fetch_add(1, Ordering::Relaxed) + 1;
        let title = self.output.lang.render(title);
        let (bold, plain) = if may_colour() { ("\u{1b}[1m", "\u{1b}[0m") } else { ("", "") };
        self.output.print_raw_text(&format!("\n{bold}{number}. {title}{plain}\n"))
    }

    pub(super) fn print_line(&self, text: &Message) -> Result<(), Failure> {
        self.print_marked_lines("", self.output.lang.render(text))
    }

    pub(super) fn print_success(&self, text: &Message) -> Result<(), Failure> {
        self.print_marked_lines("✓ ", self.output.lang.render(text))
    }

    pub(super) fn print_failed_attempt(&self, attempt: &Message) -> Result<(), Failure> {
        self.print_marked_lines("✗ ", self.output.lang.render(attempt))
    }

    /// Sets off a command, an address or the cluster's own words.
    pub(super) fn print_indented(&self, text: impl Display) -> Result<(), Failure> {
        self.print_marked_lines("    ", text)
    }

    /// Tells of an attempt, which must have failed, and for the reason that was expected.
    pub(super) fn expect_and_print_refusal<T>(
        &self,
        attempt: &Message,
        outcome: Result<T, impl Into<Failure>>,
        expected: Reason,
    ) -> Result<(), Failure> {
        let Err(refused) = outcome.map_err(Into::<Failure>::into) else {
            return Err(Failure::failed(msg!("demo-action-not-refused", action = attempt)));
        };
        if refused.reason() != Some(expected) {
            return Err(refused);
        }
        let lang = self.output.lang;
        self.print_failed_attempt(attempt)?;
        // Codes, remedies and our general rules are for somebody who has work to do. The cause and the article tell the story.
        let left_out = [msg!("label-failure-why"), msg!("label-failure-hint")].map(|label| lang.render(&label));
        let told = refused.render(lang);
        let mut lines = told.lines().filter(|line| !left_out.iter().any(|label| line.starts_with(label)));
        let cause = lines.next();
        let is_general_rule = Rule::from_id(refused.rule_id()).is_some();
        let article = if is_general_rule { None } else { lines.next() };
        cause.into_iter().chain(article).try_for_each(|line| self.print_indented(line))
    }

    fn print_marked_lines(&self, mark: &str, text: impl Display) -> Result<(), Failure> {
        let names = self.names.lock().expect("no holder panics");
        let text = names.iter().fold(text.to_string(), |text, (id, name)| text.replace(id, name));
        text.lines().try_for_each(|line| self.output.print_raw_text(&format!("   {mark}{line}\n")))
    }
}
