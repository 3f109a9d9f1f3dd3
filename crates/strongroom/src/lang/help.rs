//! The command line in Chinese. Its source is the English of the code; `help.txt` has the Chinese of each sentence, and of the
//! names of values. Laid out here, because clap heads its help in English and aligns by letters, of which ours take two columns.

use std::collections::BTreeMap;

use clap::builder::{PossibleValue, StyledStr};
use clap::{Arg, Command};
use strongroom_i18n::table::columns;

use super::chinese;

const HELP: &str = include_str!("help.txt");

/// What clap adds on its own, by the argument's name.
const OF_CLAP: [(&str, &str); 2] = [("help", "显示帮助"), ("version", "显示版本")];
const HELP_COMMAND: &str = "显示某个命令的帮助";

/// The Chinese of help, by its English.
pub(super) struct Texts(BTreeMap<&'static str, &'static str>);

impl Texts {
    pub(super) fn read() -> Self {
        let lines = HELP.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
        Self(lines.map(|line| line.split_once(" => ").expect("a line of help is English => Chinese")).collect())
    }

    /// Paragraph by paragraph. Examples stay as they are, and so does what is Chinese already.
    fn render(&self, english: &str) -> String {
        let paragraph = |paragraph: &str| {
            let (text, example) = split_example(paragraph);
            let text = self.0.get(text.trim_end_matches('.')).copied().unwrap_or(text);
            let between = if text.is_empty() || example.is_empty() { "" } else { "。" };
            // What each of several examples does stands behind it.
            let line = |line: &str| match explained(line) {
                Some((command, what)) => format!("{command}{}", self.0.get(what).copied().unwrap_or(what)),
                None => line.to_owned(),
            };
            let example = example.replacen("Examples", "示例", 1).replacen("Example", "示例", 1);
            let example = example.replacen("示例: ", "示例：", 1).replacen("示例:\n", "示例：\n", 1);
            format!("{text}{between}{}", example.split('\n').map(line).collect::<Vec<_>>().join("\n"))
        };
        english.split("\n\n").map(paragraph).collect::<Vec<_>>().join("\n\n")
    }

    /// The English of every line.
    #[cfg(test)]
    pub(super) fn english(&self) -> std::collections::BTreeSet<String> {
        self.0.keys().map(|english| (*english).to_owned()).collect()
    }

    fn name(&self, english: &str) -> Option<&'static str> {
        self.0.get(english).copied()
    }
}

/// A paragraph without its example, and the example.
pub(super) fn split_example(paragraph: &str) -> (&str, &str) {
    let at = paragraph.find("Example").unwrap_or(paragraph.len());
    (paragraph[..at].trim_end(), &paragraph[at..])
}

/// A line of several examples: the command with the spaces behind it, and what it does.
pub(super) fn explained(line: &str) -> Option<(&str, &str)> {
    let command = line.strip_prefix("  strongroom ")?;
    let gap = line.len() - command.len() + command.find("  ")?;
    let what = line[gap..].trim_start();
    Some((&line[..line.len() - what.len()], what))
}

/// The command with Chinese help and Chinese names of values.
pub(crate) fn in_chinese(mut command: Command) -> Command {
    command.build();
    translated(command, &Texts::read())
}

fn translated(command: Command, texts: &Texts) -> Command {
    let command = command
        .subcommand_value_name("命令")
        .mut_args(|arg| argument(arg, texts))
        .mut_subcommands(|command| if command.get_name() == "help" { command } else { translated(command, texts) });
    let page = page(&command, texts);
    // For manual pages, which have a layout of their own.
    let [about, long] =
        [command.get_about(), command.get_long_about()].map(|text| text.map(|text| texts.render(&text.to_string())));
    let command = about.into_iter().fold(command, Command::about);
    long.into_iter().fold(command, Command::long_about).override_help(StyledStr::from(page))
}

fn argument(arg: Arg, texts: &Texts) -> Arg {
    let own = OF_CLAP.iter().find(|(name, _)| arg.get_id() == name).map(|(_, help)| (*help).to_owned());
    let help = own.or_else(|| arg.get_help().map(|help| texts.render(&help.to_string())));
    let names: Vec<_> = value_names(&arg).iter().filter_map(|name| texts.name(name)).collect();
    let arg = help.into_iter().fold(arg, Arg::help);
    if names.is_empty() { arg } else { arg.value_names(names) }
}

/// Names of the values of an argument; none where it takes no value.
pub(super) fn value_names(arg: &Arg) -> Vec<String> {
    if !arg.get_action().takes_values() {
        return Vec::new();
    }
    let named = arg.get_value_names().unwrap_or_default().iter().map(ToString::to_string).collect::<Vec<_>>();
    if named.is_empty() { vec![arg.get_id().as_str().to_uppercase()] } else { named }
}

fn page(command: &Command, texts: &Texts) -> String {
    let about = command.get_long_about().or_else(|| command.get_about());
    let mut page = about.map(|about| texts.render(&about.to_string()) + "\n\n").unwrap_or_default();
    page += &format!("{}{}\n", head("用法："), usage(command));
    let about = |command: &Command| match command.get_name() {
        "help" => HELP_COMMAND.to_owned(),
        _ => command.get_about().map(|about| texts.render(&about.to_string())).unwrap_or_default(),
    };
    let commands = command.get_subcommands().filter(|command| !command.is_hide_set());
    page += &section("命令：", commands.map(|command| (command.get_name().to_owned(), about(command))).collect());
    let shown = || command.get_arguments().filter(|arg| !arg.is_hide_set());
    let rows = |args: Vec<&Arg>| args.into_iter().map(|arg| (form(arg), told(arg, texts))).collect();
    page += &section("参数：", rows(shown().filter(|arg| arg.is_positional()).collect()));
    let (common, own): (Vec<_>, Vec<_>) =
        shown().filter(|arg| !arg.is_positional()).partition(|arg| arg.get_help_heading().is_some());
    page += &section("选项：", rows(own));
    page += &section("通用选项：", rows(common));
    let after = command.get_after_help().map(|after| format!("\n{}\n", texts.render(&after.to_string())));
    page + &after.unwrap_or_default()
}

/// How a command is called.
fn usage(command: &Command) -> String {
    let usage = command.clone().render_usage().to_string();
    usage.trim_start_matches("Usage: ").replace("[OPTIONS]", "[选项]")
}

fn head(text: &str) -> String {
    format!("\x1b[1m\x1b[4m{text}\x1b[0m")
}

/// Two columns under a head; nothing where there is nothing.
fn section(name: &str, rows: Vec<(String, String)>) -> String {
    let width = rows.iter().map(|(form, _)| columns(form)).max().unwrap_or(0);
    let row = |(form, told): (String, String)| {
        let space = " ".repeat(width - columns(&form) + 2);
        format!("  {form}{space}{}\n", told.replace('\n', &format!("\n{}", " ".repeat(width + 4))))
    };
    let told: String = rows.into_iter().map(row).collect();
    if told.is_empty() { told } else { format!("\n{}\n{told}", head(name)) }
}

/// An argument as it is written.
fn form(arg: &Arg) -> String {
    match arg.get_short() {
        Some(short) => format!("-{short}, {arg}"),
        None if arg.is_positional() => arg.to_string(),
        None => format!("    {arg}"),
    }
}

/// What an argument is for, its possible values, its default and the variable that stands in for it.
fn told(arg: &Arg, texts: &Texts) -> String {
    let mut told = vec![arg.get_help().map(ToString::to_string).unwrap_or_default()];
    if arg.get_action().takes_values() {
        // What has a word is typed by it; the others by their names.
        let value = |value: &PossibleValue| match (chinese::word_for(value.get_name()), value.get_help()) {
            (word, _) if word != value.get_name() => word.to_owned(),
            (name, Some(help)) => format!("`{name}`（{}）", texts.render(&help.to_string())),
            (name, None) => format!("`{name}`"),
        };
        let values: Vec<_> = arg.get_possible_values().iter().filter(|value| !value.is_hide_set()).map(value).collect();
        let default = |name: &str| match chinese::word_for(name) {
            word if word == name && name.parse::<f64>().is_err() => format!("`{name}`"),
            word => word.to_owned(),
        };
        let defaults = arg.get_default_values().iter().filter(|value| !value.is_empty());
        let defaults: Vec<_> = defaults.map(|value| default(&value.to_string_lossy())).collect();
        let variable = arg.get_env().map(|name| name.to_string_lossy());
        told.extend((!values.is_empty()).then(|| format!("可选：{}", values.join("、"))));
        told.extend((!defaults.is_empty()).then(|| format!("默认：{}", defaults.join("、"))));
        told.extend(variable.map(|name| format!("环境变量：{name}")));
    }
    told.retain(|part| !part.is_empty());
    told.join("；")
}
