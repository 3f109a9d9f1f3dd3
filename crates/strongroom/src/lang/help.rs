//! The help of the command line, from the entries `cli-…` of the catalogues. Chinese help is laid out here, because clap
//! heads its own in English and aligns by letters, of which Chinese ones take two columns.

use std::borrow::Cow;

use clap::builder::{PossibleValue, PossibleValuesParser, StyledStr};
use clap::{Arg, Command};
use strongroom_i18n::Lang;
use strongroom_i18n::table::display_width;
use strongroom_types::{message::ENGLISH, msg};

use super::chinese::{self, CHINESE};
use super::groups;

/// The arguments that clap adds on its own.
const OF_CLAP: [(&str, &str); 2] = [("help", "显示帮助"), ("version", "显示版本")];
const HELP_COMMAND: &str = "显示某个命令的帮助";

/// The command with its help. Use it only to show help or a mistake: options with described values lose their types.
pub(crate) fn with_localized_help(command: Command, lang: Lang) -> Command {
    let mut command = with_catalogue_texts(command, &["cli".to_owned()], lang);
    if lang == Lang::En {
        // Only a built command has the subcommand `help`.
        let mut built = command.clone();
        built.build();
        let commands = render_grouped_command_list(&built, lang);
        let options = render_heading("Common options:");
        return command
            .help_template(format!("{{about}}\n\n{{usage-heading}} {{usage}}\n{commands}\n{options}\n{{options}}"));
    }
    command.build();
    let grouped = render_grouped_command_list(&command, lang);
    with_chinese_help_pages(command, Some(grouped))
}

/// The program's own list of commands. Scripts read it up to the first empty line, so none stands between the groups.
fn render_grouped_command_list(program: &Command, lang: Lang) -> String {
    let width = program.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or(0);
    let mut list = format!("\n{}\n", render_heading(lang.pick_english_or_chinese("Commands:", "命令：")));
    for (heading, commands) in groups::grouped_commands(program) {
        list += &format!(" {}\n", render_heading(&lang.render(&heading)));
        for command in commands {
            list += &format!("  {:width$}  {}\n", command.get_name(), command_summary(command, lang));
        }
    }
    list
}

fn command_summary(command: &Command, lang: Lang) -> String {
    match command.get_name() {
        "help" if lang == Lang::Zh => HELP_COMMAND.to_owned(),
        _ => command.get_about().map(ToString::to_string).unwrap_or_default(),
    }
}

/// `entries` are the ids of the command's entry and of those above it, the nearest last.
fn with_catalogue_texts(command: Command, entries: &[String], lang: Lang) -> Command {
    let own = entries.last().expect("a command has an entry");
    let text = |id: &str, attribute: Option<&str>| lang.catalogue().entry_text(id, attribute).map(Cow::into_owned);
    let inherited = |name: &str| entries.iter().rev().find_map(|id| text(id, Some(name)));
    let argument = |arg: Arg| {
        let help = |value: &PossibleValue| inherited(&format!("{}-{}", arg.get_id(), value.get_name()));
        let values = arg.get_possible_values();
        let is_described = values.iter().any(|value| help(value).is_some());
        let values: Vec<_> = values.into_iter().map(|it| help(&it).into_iter().fold(it, PossibleValue::help)).collect();
        let arg = inherited(arg.get_id().as_str()).into_iter().fold(arg, Arg::help);
        if is_described { arg.value_parser(PossibleValuesParser::new(values)) } else { arg }
    };
    let below = |command: Command| {
        let entries = [entries, &[format!("{own}-{}", command.get_name())]].concat();
        with_catalogue_texts(command, &entries, lang)
    };
    let about = text(own, None).unwrap_or_default();
    let example = ENGLISH.entry_text(own, Some("Example")).map(|command| lang.render(&msg!("label-example", command)));
    let more: Vec<_> = text(own, Some("Details")).into_iter().chain(example).collect();
    let long = (!more.is_empty()).then(|| format!("{about}\n\n{}", more.join("\n\n")));
    let command = command.mut_args(argument).mut_subcommands(below).about(about).long_about(None);
    let command = long.into_iter().fold(command, Command::long_about);
    text(own, Some("Footer")).into_iter().fold(command, Command::after_help)
}

/// `grouped` stands in for the plain list of its commands.
fn with_chinese_help_pages(command: Command, grouped: Option<String>) -> Command {
    let command =
        command.subcommand_value_name("命令").mut_args(translate_argument_to_chinese).mut_subcommands(|command| {
            if command.get_name() == "help" { command } else { with_chinese_help_pages(command, None) }
        });
    let page = render_chinese_help_page(&command, grouped);
    command.override_help(StyledStr::from(page))
}

fn translate_argument_to_chinese(arg: Arg) -> Arg {
    let own = OF_CLAP.iter().find(|(name, _)| arg.get_id() == name).map(|(_, help)| *help);
    let names: Vec<_> = value_names(&arg).iter().filter_map(|name| chinese_value_name(name)).collect();
    let arg = own.into_iter().fold(arg, Arg::help);
    if names.is_empty() { arg } else { arg.value_names(names) }
}

/// The Chinese for the name of a value, such as `FILE` or `NAME=VALUE`.
pub(super) fn chinese_value_name(name: &str) -> Option<&'static str> {
    CHINESE.text_if_single_line(
        "names-of-values",
        Some(&name.replace(|letter: char| !letter.is_ascii_alphanumeric(), "_")),
    )
}

/// Names of the values of an argument; none where it takes no value.
pub(super) fn value_names(arg: &Arg) -> Vec<String> {
    if !arg.get_action().takes_values() {
        return Vec::new();
    }
    let named = arg.get_value_names().unwrap_or_default().iter().map(ToString::to_string).collect::<Vec<_>>();
    if named.is_empty() { vec![arg.get_id().as_str().to_uppercase()] } else { named }
}

fn render_chinese_help_page(command: &Command, grouped: Option<String>) -> String {
    let about = command.get_long_about().or_else(|| command.get_about());
    let mut page = about.map(|about| format!("{about}\n\n")).unwrap_or_default();
    page += &format!("{}{}\n", render_heading("用法："), render_chinese_usage(command));
    let commands = command.get_subcommands().filter(|command| !command.is_hide_set());
    let commands = commands.map(|command| (command.get_name().to_owned(), command_summary(command, Lang::Zh)));
    page += &grouped.unwrap_or_else(|| render_two_column_section("命令：", commands.collect()));
    let shown = || command.get_arguments().filter(|arg| !arg.is_hide_set());
    let rows = |args: Vec<&Arg>| {
        args.into_iter().map(|arg| (render_argument_syntax(arg), render_chinese_argument_help(arg))).collect()
    };
    page += &render_two_column_section("参数：", rows(shown().filter(|arg| arg.is_positional()).collect()));
    let (common, own): (Vec<_>, Vec<_>) =
        shown().filter(|arg| !arg.is_positional()).partition(|arg| arg.get_help_heading().is_some());
    page += &render_two_column_section("选项：", rows(own));
    page += &render_two_column_section("通用选项：", rows(common));
    let after = command.get_after_help().map(|after| format!("\n{after}\n"));
    page + &after.unwrap_or_default()
}

/// How a command is called.
fn render_chinese_usage(command: &Command) -> String {
    let usage = command.clone().render_usage().to_string();
    usage.trim_start_matches("Usage: ").replace("[OPTIONS]", "[选项]")
}

fn render_heading(text: &str) -> String {
    format!("\x1b[1m\x1b[4m{text}\x1b[0m")
}

/// Two columns under a head; nothing where there is nothing.
fn render_two_column_section(name: &str, rows: Vec<(String, String)>) -> String {
    let width = rows.iter().map(|(form, _)| display_width(form)).max().unwrap_or(0);
    let row = |(form, told): (String, String)| {
        let space = " ".repeat(width - display_width(&form) + 2);
        format!("  {form}{space}{}\n", told.replace('\n', &format!("\n{}", " ".repeat(width + 4))))
    };
    let told: String = rows.into_iter().map(row).collect();
    if told.is_empty() { told } else { format!("\n{}\n{told}", render_heading(name)) }
}

/// An argument as it is written.
fn render_argument_syntax(arg: &Arg) -> String {
    match arg.get_short() {
        Some(short) => format!("-{short}, {arg}"),
        None if arg.is_positional() => arg.to_string(),
        None => format!("    {arg}"),
    }
}

/// An argument's purpose, its possible values, its default and the variable that stands in for it.
fn render_chinese_argument_help(arg: &Arg) -> String {
    let mut told = vec![arg.get_help().map(ToString::to_string).unwrap_or_default()];
    if arg.get_action().takes_values() {
        // A value with a Chinese word is typed by that word, and any other by its name.
        let value = |value: &PossibleValue| match (chinese::word_for_option_value(value.get_name()), value.get_help()) {
            (word, _) if word != value.get_name() => word.to_owned(),
            (name, Some(help)) => format!("`{name}`（{help}）"),
            (name, None) => format!("`{name}`"),
        };
        let values: Vec<_> = arg.get_possible_values().iter().filter(|value| !value.is_hide_set()).map(value).collect();
        let default = |name: &str| match chinese::word_for_option_value(name) {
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
