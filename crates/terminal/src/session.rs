//! The options that every command has, and the client and output that they lead to.

use std::io::{self, IsTerminal as _};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use clap::builder::{EnumValueParser, TypedValueParser};
use clap::{Args, ValueEnum};
use strongroom_client::{Client, ClientSettings, ConfirmSigning, Context, Failure};
use strongroom_i18n::naming;
use strongroom_i18n::offices::guess_role_from_office_name;
use strongroom_i18n::{Lang, agency, signing};
use strongroom_proto::admin::{AgencyWords, ListWordsRequest};
use strongroom_proto::catalog::ShowItemRequest;
use strongroom_proto::gap::AnswerGaps;
use strongroom_types::{Cite, ItemId, Message, Reason, Refusal, msg};

use crate::output::{Format, Output};

/// Where help shows them: apart from what a command has of its own.
const COMMON: &str = "Common options";

/// So long before its end somebody's certificate is worth a word.
const RENEW_BEFORE_MS: i64 = 30 * 24 * 3600 * 1000;

/// Options of every command.
#[derive(Clone, Debug, Args)]
pub struct Globals {
    #[arg(long, global = true, help_heading = COMMON, env = "STRONGROOM_CONTEXT", value_name = "FILE")]
    pub context: Option<PathBuf>,
    #[arg(long = "as", global = true, help_heading = COMMON, value_name = "NAME")]
    pub identity: Option<String>,
    #[arg(long, global = true, help_heading = COMMON, value_enum, default_value_t, value_name = "FORM")]
    pub output: Format,
    #[arg(long, global = true, help_heading = COMMON, value_parser = LangName::parser(), value_name = "LANG")]
    pub lang: Option<Lang>,
    #[arg(long, global = true, help_heading = COMMON)]
    pub yes: bool,
    #[arg(skip)]
    pub met_trial: Arc<AtomicBool>,
    #[arg(skip)]
    pub gaps: AnswerGaps,
    #[arg(skip)]
    pub changed: Arc<AtomicBool>,
    #[arg(skip)]
    pub has_succeeded: Arc<AtomicBool>,
    #[arg(skip)]
    pub acted: Arc<OnceLock<String>>,
    #[arg(skip)]
    pub has_own_context: bool,
}

/// The values of `--lang`.
#[derive(Clone, Copy, ValueEnum)]
enum LangName {
    Zh,
    En,
}

impl LangName {
    fn parser() -> impl TypedValueParser<Value = Lang> {
        EnumValueParser::new().map(|name| match name {
            Self::Zh => Lang::Zh,
            Self::En => Lang::En,
        })
    }
}

/// Somebody's own context.
const OWN_CONTEXT: &str = "context.toml";

/// Where somebody's own keys and context are.
pub fn user_config_folder() -> Option<PathBuf> {
    let path = |name: &str| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let config = path("XDG_CONFIG_HOME").or_else(|| Some(path("HOME")?.join(".config")))?;
    Some(config.join("strongroom"))
}

/// The role that usually runs a command. It picks the identity if none is named.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UsualRole {
    /// Sends originals.
    Station,
    /// Reads the catalogue and asks for footage.
    Legal,
    /// Hands out copies.
    Archivist,
    /// Keeps devices.
    Custodian,
    /// Registers principals, units, profiles.
    Security,
    /// Reads the ledger.
    Auditor,
    /// Runs the machines.
    Ops,
    /// Records, and keeps activities.
    Recorder,
    /// Heads a unit.
    UnitHead,
    /// Inspects.
    Inspector,
    /// Posts matters and follows events.
    System,
}

impl UsualRole {
    const fn name(self) -> &'static str {
        match self {
            Self::Station => "station",
            Self::Legal => "legal",
            Self::Archivist => "archivist",
            Self::Custodian => "custodian",
            Self::Security => "security",
            Self::Auditor => "auditor",
            Self::Ops => "ops",
            Self::Recorder => "recorder",
            Self::UnitHead => "unit-head",
            Self::Inspector => "inspector",
            Self::System => "system",
        }
    }
}

impl Globals {
    /// Says, where it is so, that what was shown is no evidence.
    pub fn warn_if_trial_cluster(&self) {
        if self.met_trial.load(Ordering::Relaxed) {
            let output = self.output();
            output.warn(msg!("trial-cluster-warning"));
        }
    }

    /// Says what the cluster's answers may lack during an upgrade.
    pub fn warn_of_upgrade_gaps_in_answers(&self) {
        self.gaps.warnings().into_iter().for_each(|warning| self.output().warn(warning));
    }

    /// Says who acted, where nobody was named and something was changed.
    pub fn print_acting_identity(&self) {
        let output = self.output();
        if let Some(who) = self.acted.get()
            && self.changed.load(Ordering::Relaxed)
            && output.format == Format::Text
        {
            output.warn(msg!("session-acted-as", person = who));
        }
    }

    pub fn output(&self) -> Output {
        let lang = self.lang.unwrap_or_else(|| Lang::from_environment(|name| std::env::var(name).ok()));
        Output { format: self.output, lang }
    }

    /// Takes one's own context, where there is one and none is named.
    pub fn with_default_context(mut self) -> Self {
        if self.context.is_none() {
            self.context = user_config_folder().map(|folder| folder.join(OWN_CONTEXT)).filter(|path| path.exists());
            self.has_own_context = self.context.is_some();
        }
        self
    }

    pub fn load_context(&self) -> Result<Context, Failure> {
        let path = self
            .context
            .as_deref()
            .ok_or_else(|| Failure::usage(msg!("cluster-context-missing")).or_hint(msg!("hint-provide-context")))?;
        Ok(Context::load(path)?)
    }

    /// A client with the identity that was named, or else with the one that usually does this.
    pub fn connect_client(&self, usual: UsualRole) -> Result<Client, Failure> {
        self.connect_client_with_settings(usual, ClientSettings::default())
    }

    /// Like [`Self::connect_client`], with settings.
    pub(crate) fn connect_client_with_settings(
        &self,
        usual: UsualRole,
        settings: ClientSettings,
    ) -> Result<Client, Failure> {
        let context = self.load_context()?;
        let identity = self.choose_identity(&context, usual);
        if let (None, false, Ok((name, _))) = (&self.identity, self.has_own_context, context.identity(identity)) {
            let _ = self.acted.set(name.to_owned());
        }
        let confirm = Some(self.signing_confirmation_callback(context.clone(), identity.map(str::to_owned)));
        let met_trial = Arc::clone(&self.met_trial);
        let changed = Arc::clone(&self.changed);
        let output = self.output();
        let warn: Arc<dyn Fn(Message) + Send + Sync> = Arc::new(move |warning| output.warn(warning));
        let settings = ClientSettings {
            tell_of_wait: io::stderr().is_terminal().then(|| Arc::clone(&warn)),
            warn: Some(warn),
            has_succeeded: Arc::clone(&self.has_succeeded),
            met_trial,
            changed,
            confirm,
            state_folder: ClientSettings::for_command().state_folder,
            ..settings
        };
        let client = Client::connect_with(&context, identity, settings)?.with_incomplete_answer_log(self.gaps.clone());
        let end = client.certificate().certificate_facts().not_after;
        let now = crate::clock::now();
        if output.format == Format::Text && end > now && end.ms_since(now) < RENEW_BEFORE_MS {
            output.warn(msg!("certificate-renewal-due", time = end));
        }
        if output.lang == Lang::Zh && output.format != Format::Json {
            let context = context.clone();
            let identity = identity.map(str::to_owned);
            agency::set_word_source(move || fetch_agency_words(&context, identity.as_deref()).unwrap_or_default());
        }
        Ok(client)
    }

    /// Shows what is about to be signed. Somebody who sits at a terminal is asked; for a script it is told on stderr.
    fn signing_confirmation_callback(&self, context: Context, identity: Option<String>) -> ConfirmSigning {
        let output = self.output();
        let yes = self.yes;
        Arc::new(move |text| {
            output.warn(msg!("sign-heading"));
            let tell = |line: &str| output.warn(format!("  {}", strongroom_i18n::escape_to_one_line(line)));
            // Programs, and people who ask for it, get the exact text that is signed.
            match output.format {
                Format::Text => {
                    signing::explain_effect(text).iter().for_each(|line| tell(&output.lang.render(line)));
                    fetch_footage_descriptions(
                        &context,
                        identity.as_deref(),
                        &signing::signed_items(text),
                        output.lang,
                    )
                    .iter()
                    .for_each(|line| tell(line));
                }
                Format::Json | Format::Csv => text.lines().for_each(tell),
            }
            if yes || !io::stdin().is_terminal() {
                return Ok(());
            }
            loop {
                output.warn(msg!("sign-confirm-prompt"));
                let mut word = String::new();
                // If the answer cannot be read, the person has not agreed.
                let heard = io::stdin().read_line(&mut word).is_ok();
                match word.trim() {
                    "y" | "Y" | "yes" | "是" if heard => return Ok(()),
                    "t" | "T" if heard => text.lines().for_each(tell),
                    _ => break,
                }
            }
            Err(Refusal::new(
                Reason::AssentMissing,
                Cite::NONE,
                msg!("signing-not-confirmed"),
                msg!("hint-confirm-or-pass-yes"),
            ))
        })
    }

    /// Asks somebody who sits at a terminal; a script is not asked.
    pub fn ask_to_confirm(&self, question: &str) -> Result<(), Failure> {
        if self.yes || !io::stdin().is_terminal() {
            return Ok(());
        }
        self.output().warn(question);
        let mut word = String::new();
        let heard = io::stdin().read_line(&mut word).is_ok();
        match word.trim() {
            "y" | "Y" | "yes" | "是" if heard => Ok(()),
            _ => Err(Failure::failed(msg!("action-not-confirmed")).or_hint(msg!("hint-confirm-or-pass-yes"))),
        }
    }

    /// The identity to act as; none leaves it to the context's default.
    pub fn choose_identity<'a>(&'a self, context: &Context, usual: UsualRole) -> Option<&'a str> {
        let has = |name: &str| context.identity_names().any(|known| known == name);
        match self.identity.as_deref() {
            // The only holder of an office can also be named by the office.
            Some(said) if !has(said) => {
                Some(guess_role_from_office_name(said).filter(|role| has(role)).unwrap_or(said))
            }
            Some(said) => Some(said),
            None => Some(usual.name()).filter(|name| has(name)),
        }
    }
}

/// The vocabulary of the cluster's agencies.
fn fetch_agency_words(context: &Context, identity: Option<&str>) -> Option<Vec<AgencyWords>> {
    query_on_separate_thread(context, identity, async |client| {
        Some(client.ask(ListWordsRequest {}).await.ok()?.agencies)
    })
}

/// The footage that somebody is about to decide on, each with its cases.
fn fetch_footage_descriptions(context: &Context, identity: Option<&str>, items: &[ItemId], lang: Lang) -> Vec<String> {
    let ask = async |client: Client| {
        let mut lines = Vec::new();
        for item in items.iter().take(ITEMS_TOLD) {
            let hit = match client.fetch_search_hit(item.as_bytes()).await.ok().flatten() {
                Some(hit) => hit,
                None => naming::build_search_hit(
                    client.ask(ShowItemRequest { item_id: (*item).into() }).await.ok()?.item?,
                    &[],
                ),
            };
            let cases: String = hit.case_ids.iter().map(|case| lang.in_brackets(case)).collect();
            lines.push(format!("· {}{cases}", naming::hit_display_name(lang, &hit)));
        }
        Some(lines)
    };
    let mut lines = if items.is_empty() {
        Vec::new()
    } else {
        query_on_separate_thread(context, identity, ask).unwrap_or_default()
    };
    if items.len() > ITEMS_TOLD && !lines.is_empty() {
        lines.push("· …".to_owned());
    }
    lines
}

/// So many items are told one by one.
const ITEMS_TOLD: usize = 5;

/// Asks the cluster something besides. The caller may be in the middle of other calls, so it runs on a thread of its own. If there
/// is no answer soon, things are shown without it.
pub(crate) fn query_on_separate_thread<T: Send>(
    context: &Context,
    identity: Option<&str>,
    ask: impl AsyncFnOnce(Client) -> Option<T> + Send,
) -> Option<T> {
    let settings =
        ClientSettings { patience: WORDS_TIMEOUT, call_deadline: WORDS_TIMEOUT, ..ClientSettings::for_command() };
    std::thread::scope(|scope| {
        let ask = || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
            runtime.block_on(async { ask(Client::connect_with(context, identity, settings).ok()?).await })
        };
        scope.spawn(ask).join().ok()?
    })
}

const WORDS_TIMEOUT: Duration = Duration::from_secs(3);

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn globals(identity: Option<&str>) -> Globals {
        Globals {
            context: None,
            identity: identity.map(str::to_owned),
            output: Format::Text,
            lang: None,
            yes: false,
            met_trial: Arc::default(),
            gaps: AnswerGaps::default(),
            has_succeeded: Arc::default(),
            changed: Arc::default(),
            acted: Arc::default(),
            has_own_context: false,
        }
    }

    #[test]
    fn who_is_not_named_acts_as_who_usually_does_it() {
        let text = "cluster = \"01010101010101010101010101010101\"\nendpoints = [\"a:1\"]\nca = \"ca.pem\"\n\
                    [identities.station]\ncertificate = \"s.pem\"\nkey = \"s.key\"\n";
        let context = Context::parse(text, Path::new("context.toml")).expect("a context");
        assert_eq!(globals(None).choose_identity(&context, UsualRole::Station), Some("station"));
        assert_eq!(globals(None).choose_identity(&context, UsualRole::Legal), None);
        assert_eq!(globals(Some("boss")).choose_identity(&context, UsualRole::Station), Some("boss"));
        assert_eq!(globals(Some("采集工作站")).choose_identity(&context, UsualRole::Legal), Some("station"));
    }

    #[test]
    fn no_context_is_a_mistake_in_the_command_line() {
        assert_eq!(globals(None).load_context().expect_err("none is named").exit_code(), 2);
    }
}
