//! `strongroom cluster inventory`: asks a few questions, and writes the inventory of a first cluster.
//!
//! The file is written before it is checked as a whole, so that a wrong answer is corrected there and no answer is typed twice.

use std::io::{self, BufRead as _, Read as _, Write as _};
use std::path::{Path, PathBuf};

use clap::Args;
use strongroom_client::Failure;
use strongroom_i18n::fields;
use strongroom_terminal::output::Output;
use strongroom_terminal::session::Globals;
use strongroom_types::{Message, Role, msg};
use toml::Value;

use super::inventory::Inventory;
use crate::show;

const SIMPLEST_PROFILE: &str = include_str!("../../../../../../profiles/dev.toml");
const ANSWER_BYTES_MAX: u64 = 64 << 10;
/// People also type commas between the entries of a list, which would otherwise pass for one name or one folder.
const SEPARATORS: [char; 8] = [' ', '\t', '\u{3000}', ',', '，', '、', ';', '；'];
/// A cluster's first unit has this id, and the name of its profile's agency.
const UNIT: &str = "U1";
/// Beside the operator, these people are enough to upload a film, to copy it out, and to restore the cluster.
const OFFICES: [Role; 6] = [Role::Security, Role::Legal, Role::Approver, Role::Head, Role::Archivist, Role::Station];
const NODES_MIN: usize = 3;

#[derive(Debug, Args)]
pub(crate) struct Questions {
    #[arg(long, value_name = "FILE")]
    profile: Option<PathBuf>,
    #[arg(long, value_name = "FILE", default_value = "inventory.toml")]
    to: PathBuf,
}

impl Questions {
    pub(crate) fn run(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        let own_profile = self.to.with_extension("profile.toml");
        let mut written = [&self.to].into_iter().chain(self.profile.is_none().then_some(&own_profile));
        if let Some(path) = written.find(|path| path.exists()) {
            let message = msg!("path-already-exists", path = path.display());
            return Err(Failure::failed(message).or_hint(msg!("hint-name-another-inventory")));
        }
        let agency = self
            .profile
            .is_none()
            .then(|| prompt_for_answer(output, msg!("inventory-ask-agency"), None))
            .transpose()?;
        let profile = match &self.profile {
            Some(given) => std::path::absolute(given).map_err(Failure::file_error_mapper("find", given))?,
            None => own_profile.file_name().unwrap_or_default().into(),
        };
        let text = ask_inventory(output, &profile)?;
        if let Some(agency) = agency {
            write_new(&own_profile, &render_simplest_profile(&agency))?;
        }
        write_new(&self.to, &text)?;
        let warnings = Inventory::read(&self.to)?.validate_founding_for_warnings()?;
        warnings.into_iter().for_each(|warning| output.warn(msg!("cluster-create-warning", warning)));
        let fields = fields![file: self.to];
        show::print_with_steps(
            output,
            &fields.to_json(),
            fields,
            [msg!("hint-deploy-inventory", path = self.to.display())],
        )
    }
}

fn ask_inventory(output: Output, profile: &Path) -> Result<String, Failure> {
    let ask_list = |question, usual| -> Result<Vec<String>, Failure> {
        let answer = prompt_for_answer(output, question, usual)?;
        Ok(answer.split(SEPARATORS).filter(|word| !word.is_empty()).map(str::to_owned).collect())
    };
    let ask_until = |question: Message, fits: fn(&[String]) -> bool, why: Message| loop {
        let answer = ask_list(question.clone(), None)?;
        if fits(&answer) {
            return Ok::<_, Failure>(answer);
        }
        output.warn(why.clone());
    };
    let are_enough = |all: &[String]| all.len() >= NODES_MIN;
    let addresses = ask_until(msg!("inventory-ask-nodes"), are_enough, msg!("inventory-too-few-nodes"))?;
    let mut nodes = String::new();
    for (address, number) in addresses.iter().zip((1..=3).cycle()) {
        let district =
            prompt_for_answer(output, msg!("inventory-ask-district", node = address), Some(&format!("d{number}")))?;
        nodes += &format!(
            "    {{ address = {}, district = {} }},\n",
            toml_string_value(address),
            toml_string_value(&district)
        );
    }
    let disks = Value::from(ask_list(msg!("inventory-ask-disks"), Some("/srv/a/strongroom"))?);
    let operator = toml_string_value(&prompt_for_answer(output, msg!("inventory-ask-operator"), None)?);
    let mut people = format!("    {{ name = {operator}, roles = [\"ops\"], local = true }},\n");
    for role in OFFICES {
        let unit = if role == Role::Station { format!(" unit = \"{UNIT}\",") } else { String::new() };
        let question = if role == Role::Security {
            msg!("inventory-ask-security")
        } else {
            msg!("inventory-ask-accounts", role = Message::term(role.name()))
        };
        let are_accounts = |all: &[String]| !all.is_empty() && all.iter().all(|account| account.contains('@'));
        for account in ask_until(question, are_accounts, msg!("inventory-account-lacks-host"))? {
            let name = toml_string_value(account.split('@').next().unwrap_or_default());
            let ssh = toml_string_value(&account);
            people += &format!("    {{ name = {name}, roles = [\"{}\"],{unit} ssh = {ssh} }},\n", role.name());
        }
    }
    let camera = toml_string_value(&prompt_for_answer(output, msg!("inventory-ask-camera"), Some("D1"))?);
    let profile = toml_string_value(&profile.to_string_lossy());
    Ok(format!(
        "name = \"strongroom.local\"\nprofiles = [{profile}]\ndisks = {disks}\n\
         nodes = [\n{nodes}]\npeople = [\n{people}]\n\
         devices = [{{ name = {camera}, unit = \"{UNIT}\", type = \"bwc\" }}]\n"
    ))
}

/// An empty answer takes the usual one. Where there is none, the question comes again.
fn prompt_for_answer(output: Output, question: Message, usual: Option<&str>) -> Result<String, Failure> {
    loop {
        match usual {
            Some(usual) => output.warn(msg!("inventory-usual-answer", question = question.clone(), usual)),
            None => output.warn(question.clone()),
        }
        let mut line = String::new();
        let read = io::stdin().lock().take(ANSWER_BYTES_MAX).read_line(&mut line);
        if read.is_err() || !line.ends_with('\n') {
            return Err(Failure::usage(msg!("inventory-answer-missing")).or_hint(msg!("hint-inventory-example")));
        }
        if let Some(answer) = Some(line.trim()).filter(|answer| !answer.is_empty()).or(usual) {
            return Ok(answer.to_owned());
        }
        output.warn(msg!("inventory-answer-needed"));
    }
}

fn render_simplest_profile(agency: &str) -> String {
    let mut profile: toml_edit::DocumentMut = SIMPLEST_PROFILE.parse().expect("our own profile is TOML");
    profile["agency"] = toml_edit::value(agency);
    profile.to_string()
}

fn toml_string_value(text: &str) -> Value {
    Value::from(text)
}

fn write_new(path: &Path, text: &str) -> Result<(), Failure> {
    let written = std::fs::File::create_new(path).and_then(|mut file| file.write_all(text.as_bytes()));
    written.map_err(Failure::file_error_mapper("write", path))
}
