//! How an operation fails: one clear message, then why, then what can mend it, and the exit code that says which kind.

use std::fmt::Write as _;
use std::io;
use std::path::Path;

use strongroom_i18n::{Lang, cell};
use strongroom_net::pki::PkiError;
use strongroom_types::{ErrorKind, Joint, Message, Reason, Refusal, Rule, msg, rule, with_causes};

use crate::backup::BackupError;
use crate::{ClientError, ContextError, CopyOutError, ExitKind, IngestError};

/// Why an operation did not do what it was asked.
#[derive(Clone, Debug)]
pub struct Failure {
    kind: Kind,
    message: Message,
    /// Stable reason, where the cluster refused.
    reason: Option<Reason>,
    /// Rule or article, where one decided.
    rule: String,
    /// The article's text, if the rule is an article.
    article: String,
    /// The remedy.
    hint: Message,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Ended(ExitKind),
    /// The reader of our output has gone, such as `head`: nothing is wrong.
    NobodyReads,
}

impl Failure {
    /// It could not be done: exit 1.
    pub fn failed(message: Message) -> Self {
        Self::new(ExitKind::Failed, message)
    }

    /// It was asked for wrongly: exit 2.
    pub fn usage(message: Message) -> Self {
        Self::new(ExitKind::Usage, message)
    }

    /// A check can say neither "valid" nor "forged", because a later release wrote the records: exit 4.
    pub fn too_old(message: Message) -> Self {
        Self::new(ExitKind::TooOld, message).or_hint(msg!("hint-get-newer-verifier"))
    }

    fn new(kind: ExitKind, message: Message) -> Self {
        Self {
            kind: Kind::Ended(kind),
            message,
            reason: None,
            rule: String::new(),
            article: String::new(),
            hint: Message::none(),
        }
    }

    /// A failed operation and its cause, which `with_causes!` makes of an error: exit 1.
    pub fn from_operation_and_cause(what: Message, cause: Message) -> Self {
        Self::failed(Joint::Colon.join([what, cause]))
    }

    /// A file that could not be read or written.
    pub fn file_error_mapper<'a>(doing: &'a str, path: &'a Path) -> impl FnOnce(io::Error) -> Self + use<'a> {
        move |error| {
            Self::failed(msg!("file-operation-failed", action = Message::term(doing), path = path.display(), error))
        }
    }

    /// The output could not be written.
    pub fn from_output_error(error: &io::Error) -> Self {
        let mut failure = Self::failed(msg!("output-write-failed", error));
        if error.kind() == io::ErrorKind::BrokenPipe {
            failure.kind = Kind::NobodyReads;
        }
        failure
    }

    /// The same, saying what can mend it where nothing said so before.
    #[must_use]
    pub fn or_hint(mut self, hint: Message) -> Self {
        if self.hint.is_empty() {
            self.hint = hint;
        }
        self
    }

    /// The same, with this remedy in place of the cluster's.
    #[must_use]
    pub fn with_hint(self, hint: Message) -> Self {
        Self { hint, ..self }
    }

    /// The first failure of several, which were told already.
    #[must_use]
    pub fn with_failure_count(mut self, failed: usize, of: usize) -> Self {
        self.message = msg!("operations-partly-failed", count = failed, total = of, error = self.message);
        self
    }

    /// The failure of a command that had done `done` of its `total` parts.
    #[must_use]
    pub fn with_partial_progress(mut self, done: usize, total: usize) -> Self {
        if done > 0 {
            self.message = msg!("command-partly-done", done, total, error = self.message);
        }
        self
    }

    /// Whether the cluster was away or asked to try again, so that nothing is wrong with what was asked.
    #[must_use]
    pub fn is_outage(&self) -> bool {
        self.reason.is_some_and(|reason| reason.kind() == strongroom_types::ErrorKind::TryAgain)
            || self.message.self_and_nested_parts().iter().any(|part| part.id() == Some("cluster-unreachable"))
    }

    /// The same for a command that may also mean what exists. If its new name was refused as another spelling of a registered
    /// one, the remedy is that spelling.
    #[must_use]
    pub fn with_registered_spelling_hint(self, given: &str) -> Self {
        let hint = match (self.hint.id(), self.hint.self_and_nested_parts().as_slice()) {
            (Some("hint-use-registered-name"), [_, Message::Text(name)]) => {
                msg!("hint-name-registered-as", given = Message::quoted(given), name = name.to_string())
            }
            _ => self.hint.clone(),
        };
        self.with_hint(hint)
    }

    /// A name that the cluster does not have, and the spelling in which it has it.
    pub fn given_and_registered_spelling(&self) -> Option<(&str, &str)> {
        match (self.hint.id()?, self.hint.self_and_nested_parts().as_slice()) {
            ("hint-name-registered-as", [_, Message::Quoted(given), Message::Text(name)]) => Some((given, name)),
            _ => None,
        }
    }

    /// The same, with the first line of its message, at most `most` findings below it, and the count of the rest.
    #[must_use]
    pub fn truncate_findings(mut self, most: usize) -> Self {
        if let Message::List(Joint::Line, lines) = &self.message
            && lines.len() > most + 1
        {
            let rest = msg!("failure-findings-cut", count = lines.len() - most - 1);
            self.message = Joint::Line.join(lines.iter().take(most + 1).chain([&rest]));
        }
        self
    }

    /// The same, with each part of its message and its remedy changed as by [`Message::map_nested_parts`].
    #[must_use]
    pub fn map_messages(self, change: &impl Fn(Message) -> Message) -> Self {
        Self { message: self.message.map_nested_parts(change), hint: self.hint.map_nested_parts(change), ..self }
    }

    /// The reason that the cluster gave.
    pub const fn reason(&self) -> Option<Reason> {
        self.reason
    }

    pub const fn message(&self) -> &Message {
        &self.message
    }

    /// The rule that explains the refusal, or nothing.
    pub fn rule_id(&self) -> &str {
        self.reason.map_or("", |reason| rule::id_to_cite(&self.rule, reason))
    }

    pub const fn exit_code(&self) -> u8 {
        match self.kind {
            Kind::Ended(kind) => kind.code(),
            Kind::NobodyReads => 0,
        }
    }

    /// The message for people, without colours. Empty if the reader of our output has gone.
    pub fn render(&self, lang: Lang) -> String {
        let mut text = String::new();
        if self.kind == Kind::NobodyReads {
            return text;
        }
        let label = match self.kind {
            Kind::Ended(ExitKind::Refused) => lang.render(&msg!("label-failure-refused")),
            Kind::Ended(ExitKind::TooOld) => lang.render(&msg!("label-failure-undecided")),
            Kind::Ended(ExitKind::Failed | ExitKind::Usage) | Kind::NobodyReads => {
                lang.render(&msg!("label-failure-error"))
            }
        };
        let colon = lang.render(&msg!("label-colon-separator"));
        // Writing to a string does not fail.
        let _ = writeln!(text, "{label}{colon}{}", lang.render(&self.message).trim_start());
        if let Some(reason) = self.reason {
            let _ = writeln!(
                text,
                "{}{colon}{}",
                lang.render(&msg!("label-failure-why")),
                self.render_reason_and_rule(lang, reason)
            );
        }
        if let Some(words) = self.rule_text(lang) {
            let told = if self.article.is_empty() {
                msg!("failure-general-rule-says", words)
            } else {
                msg!("failure-article-says", words)
            };
            let _ = writeln!(text, "{}", lang.render(&told));
        }
        if !self.hint.is_empty() {
            let _ = writeln!(text, "{}{colon}{}", lang.render(&msg!("label-failure-hint")), lang.render(&self.hint));
        }
        strongroom_i18n::escape_for_terminal(&text)
    }

    /// The reason's meaning, then its name and the rule. In English the name says what it means.
    fn render_reason_and_rule(&self, lang: Lang, reason: Reason) -> String {
        let meaning = cell::code("result", reason.name()).render(lang);
        let name = (meaning != reason.name()).then(|| reason.name().to_owned());
        let cited = match self.rule_id() {
            "" => None,
            // Say that the rule is ours, so that nobody looks for it in the agency's text.
            id if Rule::from_id(id).is_some() => Some(msg!("failure-cites-general-rule", rule = id)),
            id => Some(msg!("failure-cites-rule", rule = id)),
        };
        let more: Vec<_> = name.into_iter().chain(cited.map(|cited| lang.render(&cited))).collect();
        if more.is_empty() {
            return meaning;
        }
        format!("{meaning}{}", lang.in_brackets(more.join(&lang.render(&msg!("label-comma-separator")))))
    }

    /// The words of the rule: the article of the agency's text, or else those of a general rule in the reader's
    /// language. None if the message says them already. A general rule is explained only if it refuses, and not if the
    /// request itself has a mistake. The `C` rules are whole chapters, whose words would not explain a single refusal.
    fn rule_text(&self, lang: Lang) -> Option<String> {
        let general = || {
            self.reason.filter(|reason| reason.kind() == ErrorKind::RefusedByPolicy)?;
            let rule = Rule::from_id(self.rule_id()).filter(|rule| !rule.id().starts_with('C'))?;
            Some(lang.render(&rule.words()))
        };
        let words = Some(self.article.clone()).filter(|article| !article.is_empty()).or_else(general)?;
        (!self.message.render_english().contains(&words)).then_some(words)
    }
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Self {
        ClientError::Refused(refusal).into()
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        let kind = Kind::Ended(error.exit_kind());
        match error {
            ClientError::Refused(Refusal { reason, rule, message, remedy, article, .. }) => {
                Self { kind, message, reason: Some(reason), rule, article, hint: remedy }
            }
            ClientError::Context(error) => error.into(),
            ClientError::Unreachable { .. } => {
                Self { kind, ..Self::failed(with_causes!(error)) }.or_hint(msg!("hint-check-node-running"))
            }
            ClientError::NotTrusted { .. } => {
                Self { kind, ..Self::failed(with_causes!(error)) }.or_hint(msg!("hint-check-context-certificates"))
            }
            ClientError::EarlierRelease { .. } => {
                Self { kind, ..Self::failed(with_causes!(error)) }.or_hint(msg!("hint-match-node-release"))
            }
            ClientError::Protocol { .. } | ClientError::Tls(_) | ClientError::Address(_) => {
                Self { kind, ..Self::failed(with_causes!(error)) }
            }
        }
    }
}

impl From<ContextError> for Failure {
    fn from(error: ContextError) -> Self {
        Self::usage(with_causes!(error))
    }
}

impl From<IngestError> for Failure {
    fn from(error: IngestError) -> Self {
        let kind = error.exit_kind();
        match error {
            IngestError::Client(error) => error.into(),
            IngestError::Stalled { .. } => Self::new(kind, with_causes!(error)).or_hint(msg!("hint-rerun-to-resume")),
            IngestError::File { .. }
            | IngestError::FileChanged { .. }
            | IngestError::DigestMismatch { .. }
            | IngestError::ReceiptRejected { .. } => Self::new(kind, with_causes!(error)),
        }
    }
}

impl From<CopyOutError> for Failure {
    fn from(error: CopyOutError) -> Self {
        let kind = error.exit_kind();
        match error {
            CopyOutError::Client(error) => error.into(),
            CopyOutError::Stalled { .. } => Self::new(kind, with_causes!(error)).or_hint(msg!("hint-rerun-to-resume")),
            CopyOutError::File { .. }
            | CopyOutError::FolderTaken { .. }
            | CopyOutError::FolderBusy { .. }
            | CopyOutError::InTheWay { .. }
            | CopyOutError::WrongBytes { .. } => Self::new(kind, with_causes!(error)),
        }
    }
}

impl From<BackupError> for Failure {
    fn from(error: BackupError) -> Self {
        match error {
            BackupError::Client(error) => error.into(),
            other => Self::failed(with_causes!(other)),
        }
    }
}

impl From<PkiError> for Failure {
    fn from(error: PkiError) -> Self {
        Self::failed(with_causes!(error))
    }
}

#[cfg(test)]
mod tests {
    use strongroom_types::Cite;

    use super::*;

    #[test]
    fn a_refusal_is_told_with_its_rule_and_its_remedy() {
        let mut refusal = Refusal::new(
            Reason::ApprovalMissing,
            Cite::from_rule_id("R-003-6c"),
            msg!("request-not-approved", request = "REQ-1"),
            msg!("hint-submit-another-request"),
        );
        refusal.article = "须经主管领导同意".to_owned();
        let failure = Failure::from(refusal);
        assert_eq!(failure.exit_code(), 3);
        assert_eq!(
            failure.render(Lang::En),
            "refused: request REQ-1 is not approved\nwhy: APPROVAL_MISSING (rule R-003-6c)\nit says: 须经主管领导同意\n\
             hint: submit another\n"
        );
        assert_eq!(
            failure.render(Lang::Zh),
            "拒绝：申请 REQ-1 尚未批准\n依据：尚缺审批（APPROVAL_MISSING，条款 R-003-6c）\n\
             条文：须经主管领导同意\n提示：请另行提交申请\n"
        );
    }

    #[test]
    fn a_general_rule_is_cited_only_where_its_words_explain_the_refusal() {
        let why = |reason, rule: Cite<'_>| {
            let told = Failure::from(Refusal::new(reason, rule, Message::english_prose("no"), Message::none()))
                .render(Lang::En);
            told.lines().skip(1).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(why(Reason::Restricted, Rule::C1.into()), "why: RESTRICTED");
        assert_eq!(why(Reason::RetentionActive, Rule::G8.into()), "why: RETENTION_ACTIVE");
        assert_eq!(why(Reason::FieldMissing, Rule::G9.into()), "why: FIELD_MISSING");
        assert_eq!(why(Reason::CoolingOff, Rule::C4.into()), "why: COOLING_OFF (general rule C4)");
        assert_eq!(why(Reason::FieldMissing, Cite::from_rule_id("R-002-7")), "why: FIELD_MISSING (rule R-002-7)");
    }

    #[test]
    fn a_general_rule_is_told_in_the_language_of_the_reader_and_nothing_is_told_twice() {
        let failure = Failure::from(Refusal::new(
            Reason::HoldActive,
            Rule::G7,
            Message::english_prose("I-1 is long-term"),
            Message::none(),
        ));
        assert!(failure.render(Lang::En).contains("(general rule G7)\nit says: long-term has no end, "));
        assert!(failure.render(Lang::Zh).contains("，系统通用规则 G7）\n"));
        assert!(failure.render(Lang::Zh).contains("系统通用规则（不是本机关制度的条文）：长期保存没有终止日期；"));
        let elsewhere = Refusal::new(
            Reason::OutsideUnit,
            Rule::C5,
            Message::english_prose("this belongs to unit U9"),
            Message::none(),
        );
        assert!(!Failure::from(elsewhere).render(Lang::En).contains("it says"), "a chapter explains no refusal");
        let unknown =
            Refusal::new(Reason::NotFound, Rule::G4, Message::english_prose("there is no unit U9"), Message::none());
        assert!(
            !Failure::from(unknown).render(Lang::En).contains("it says"),
            "what is not there is refused by no rule"
        );
        let mut refusal = Refusal::new(
            Reason::InvalidArgument,
            Cite::from_rule_id("R-X"),
            Message::english_prose("no; the text says: 第一条"),
            Message::none(),
        );
        refusal.article = "第一条".to_owned();
        assert!(!Failure::from(refusal).render(Lang::En).contains("it says"));
    }

    #[test]
    fn exit_codes_tell_kinds_apart() {
        assert_eq!(Failure::failed(Message::text("x")).exit_code(), 1);
        assert_eq!(Failure::usage(Message::text("x")).exit_code(), 2);
        assert_eq!(Failure::from(Refusal::invalid(Message::text("x"))).exit_code(), 2);
        assert_eq!(Failure::from(Refusal::not_found(Message::text("item"))).exit_code(), 1);
    }

    #[test]
    fn a_reader_that_went_away_is_no_failure() {
        let failure = Failure::from_output_error(&io::ErrorKind::BrokenPipe.into());
        assert_eq!((failure.exit_code(), failure.render(Lang::En)), (0, String::new()));
        assert_eq!(Failure::from_output_error(&io::ErrorKind::StorageFull.into()).exit_code(), 1);
    }

    #[test]
    fn the_first_hint_stays() {
        assert!(
            Failure::failed(Message::text("x"))
                .or_hint(Message::text("first"))
                .or_hint(Message::text("second"))
                .render(Lang::En)
                .contains("hint: first\n")
        );
    }
}
