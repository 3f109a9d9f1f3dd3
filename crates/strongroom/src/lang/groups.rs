//! The first page of the help lists the commands by who uses them.

use clap::Command;
use strongroom_types::{Message, msg};

fn help_groups() -> [(Message, &'static [&'static str]); 8] {
    [
        (msg!("help-group-trial"), &["demo", "dev"]),
        (msg!("help-group-everybody"), &["inbox", "item", "identity", "help"]),
        (
            msg!("help-group-intake"),
            &["ingest", "station", "device", "activity", "matter", "takeover", "receipt", "holder"],
        ),
        (msg!("help-group-keeping"), &["case", "hold", "disposal", "secret", "loss", "correction"]),
        (
            msg!("help-group-access"),
            &["request", "view", "view-list", "copy-out", "derive", "package", "stamp", "mandate", "form", "register"],
        ),
        (msg!("help-group-audit"), &["verify", "draw", "inspection", "report", "trail", "ledger", "event", "witness"]),
        (msg!("help-group-security"), &["principal", "passkey", "sso", "unit", "profile", "pki", "recovery"]),
        (msg!("help-group-operators"), &["cluster", "node", "console", "backup", "archive", "doctor", "fsck"]),
    ]
}

/// The program's own commands under their headings.
pub(super) fn grouped_commands(program: &Command) -> Vec<(Message, Vec<&Command>)> {
    let found = |names: &[&str]| names.iter().filter_map(|name| program.find_subcommand(name)).collect();
    help_groups().into_iter().map(|(heading, names)| (heading, found(names))).collect()
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::arguments::Arguments;

    #[test]
    fn every_command_is_in_one_group() {
        let mut program = Arguments::command();
        program.build();
        let shown = program.get_subcommands().filter(|command| !command.is_hide_set());
        let mut commands: Vec<_> = shown.map(Command::get_name).collect();
        let mut grouped = help_groups().map(|(_, names)| names).concat();
        commands.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, commands);
    }
}
