//! The whole command line: parsed in the language that it asks for, and handed to the crate that has the command.

use std::ffi::OsString;
use std::io::Write as _;
use std::sync::atomic::Ordering;

use clap::error::ErrorKind;
use clap::{Args as _, CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use strongroom_client::Failure;
use strongroom_i18n::Lang;
use strongroom_node::version;
use strongroom_terminal::lookup;
use strongroom_terminal::session::Globals;
use strongroom_types::{Message, msg};

use crate::{lang, pages};

#[derive(Debug, Parser)]
#[command(name = "strongroom", version = version::version_text(), arg_required_else_help = true, propagate_version = true)]
pub(crate) struct Arguments {
    #[command(flatten)]
    pub(crate) globals: Globals,
    #[command(subcommand)]
    pub(crate) command: Command,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    #[command(flatten)]
    Setup(strongroom_admin::SetupCommand),
    #[command(flatten)]
    Use(strongroom_cli::Command),
    #[command(flatten)]
    Maintenance(strongroom_admin::MaintenanceCommand),
    #[command(hide = true)]
    Pages(pages::Pages),
}

impl Command {
    pub(crate) fn run(self, globals: &Globals) -> Result<(), Failure> {
        match self {
            Self::Setup(command) => command.run(globals),
            Self::Use(command) => command.run(globals),
            Self::Maintenance(command) => command.run(globals),
            Self::Pages(command) => command.write_man_pages_and_completions(Arguments::command),
        }
    }
}

/// The parsed arguments. A usage error ends the process here with exit code 2, help and version with 0.
pub(crate) fn parse(mut words: Vec<OsString>) -> Arguments {
    let lang = Lang::from_command_line(&words, |name| std::env::var(name).ok());
    // Each time one more word gives way to its code, or to the number of the item that it names.
    let error = loop {
        let error = match try_parse(&words) {
            Ok(arguments) => return arguments,
            Err(error) => error,
        };
        match lookup::replace_item_name_with_id(&words, &error) {
            Ok(Some(full)) => words = full,
            Ok(None) => match lang::replace_chinese_word_with_code(&words, &error) {
                Some(coded) => words = coded,
                None => break error,
            },
            Err(several) => {
                let _ = std::io::stderr().lock().write_all(several.render(lang).as_bytes());
                std::process::exit(several.exit_code().into())
            }
        }
    };
    if error.kind() == ErrorKind::DisplayVersion {
        error.exit();
    }
    // Loading help takes longer than most commands do, so it waits until there is help or a mistake to show.
    let described = lang::with_localized_help(define_program_for(&words), lang);
    let error = described.try_get_matches_from(&words).err().unwrap_or(error);
    let is_help = matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion | HELP_UNASKED);
    if lang == Lang::En || is_help {
        error.exit();
    }
    // If stderr is closed, the message is lost.
    let _ =
        std::io::stderr().lock().write_all(strongroom_i18n::escape_for_terminal(&lang::usage_told(&error)).as_bytes());
    std::process::exit(error.exit_code())
}

fn try_parse(words: &[OsString]) -> Result<Arguments, clap::Error> {
    let mut program = define_program_for(words);
    let mut matches = program.try_get_matches_from_mut(words)?;
    Arguments::from_arg_matches_mut(&mut matches).map_err(|error| error.format(&mut program))
}

/// The program with only the noun that these words name, or with all where they name none.
fn define_program_for(words: &[OsString]) -> clap::Command {
    let bare = Globals::augment_args(clap::Command::new("strongroom"));
    let bare = bare.version(version::version_text()).propagate_version(true);
    let matches = bare.clone().allow_external_subcommands(true).try_get_matches_from(words).unwrap_or_default();
    let noun = matches.subcommand_name().unwrap_or_default();
    let program = strongroom_admin::SetupCommand::define_noun(bare, noun);
    let program = strongroom_cli::Command::define_noun(program, noun);
    let program = strongroom_admin::MaintenanceCommand::define_noun(program, noun);
    if program.has_subcommands() { program.subcommand_required(true) } else { Arguments::command() }
}

/// The command line with the registered spelling of the name that it failed for. None where running it again could repeat a
/// change or miss its standard input, or where the name stands twice and may be something else too.
pub(crate) fn args_with_registered_spelling(
    words: &[OsString],
    globals: &Globals,
    failure: &Failure,
) -> Option<Vec<OsString>> {
    let (given, name) = failure.given_and_registered_spelling()?;
    fn split_option_prefix(word: &str) -> (&str, &str) {
        match word.find('=') {
            Some(at) if word.starts_with("--") => word.split_at(at + 1),
            _ => ("", word),
        }
    }
    let values: Vec<_> = words.iter().map(|word| split_option_prefix(word.to_str().unwrap_or_default())).collect();
    let reads_a_stream = |value: &str| value == "-" || value.starts_with("/dev/");
    let mut places = values.iter().enumerate().filter(|(_, (_, value))| *value == given);
    let (at, (option, _)) = places.next()?;
    if places.next().is_some() {
        return None;
    }
    if globals.has_succeeded.load(Ordering::Relaxed) || values.iter().any(|(_, value)| reads_a_stream(value)) {
        return None;
    }
    let mut words = words.to_vec();
    words[at] = format!("{option}{name}").into();
    let output = globals.output();
    output.warn(msg!("name-taken-as-registered", given = Message::quoted(given), name));
    Some(words)
}

const HELP_UNASKED: ErrorKind = ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand;

#[cfg(test)]
mod tests {
    use super::*;

    fn split_words(line: &str) -> Vec<OsString> {
        line.split_whitespace().map(OsString::from).collect()
    }

    fn parse_command_line(line: &str) -> Result<Arguments, clap::Error> {
        try_parse(&split_words(line))
    }

    #[test]
    fn the_command_line_is_consistent() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn a_noun_is_defined_alone_and_answers_as_it_does_among_all() {
        let all = Arguments::command();
        let nouns: Vec<_> = all.get_subcommands().filter(|noun| !noun.is_hide_set()).map(|it| it.get_name()).collect();
        for lang in [Lang::En, Lang::Zh] {
            let mut whole = lang::with_localized_help(all.clone(), lang);
            for noun in &nouns {
                let program = define_program_for(&split_words(&format!("strongroom --as item {noun} case")));
                assert_eq!(program.get_subcommands().map(clap::Command::get_name).collect::<Vec<_>>(), [*noun]);
                let mut alone = lang::with_localized_help(program, lang);
                for rest in ["", "-h", "--help", "--version", "--outpt", "--output xml", "lst", "list -h", "help list"]
                {
                    let words = split_words(&format!("strongroom {noun} {rest}"));
                    let answer = |program: &mut clap::Command| {
                        program.try_get_matches_from_mut(&words).err().map(|error| error.to_string())
                    };
                    assert_eq!(answer(&mut alone), answer(&mut whole), "{words:?}");
                }
            }
        }
    }

    #[test]
    fn words_without_a_noun_get_the_whole_program() {
        let all = Arguments::command().get_subcommands().count();
        for line in ["strongroom", "strongroom --help item", "strongroom help item", "strongroom itme list"] {
            assert_eq!(define_program_for(&split_words(line)).get_subcommands().count(), all, "{line}");
        }
    }

    #[test]
    fn the_names_that_others_rely_on_are_there() {
        for line in [
            "strongroom demo --keep --dir D --lang zh",
            "strongroom dev up --dir D --nodes 6 --districts 3 --scheme 4+2 --profile p.toml --profile q.toml",
            "strongroom dev status --dir D",
            "strongroom dev stop n1 --dir D",
            "strongroom dev start n1 --dir D",
            "strongroom dev kill n1 --dir D",
            "strongroom dev down --dir D --delete",
            "strongroom node run --config node.toml",
            "strongroom node check-config node.toml",
            "strongroom node init --district d1 --address n1.example.org --disk /srv/a --disk /srv/b --to D",
            "strongroom node join n1.admission --to D",
            "strongroom node new-keys --home D",
            "strongroom cluster admit n4.request --keys-of n4",
            "strongroom node share-keys n7.request --to n7.keys --home D",
            "strongroom node take-keys n7.keys --home D",
            "strongroom identity new wang",
            "strongroom identity accept wang.welcome",
            "strongroom pki sign wang.request --authorities D",
            "strongroom recovery check a b --genesis g",
            "strongroom recovery restore a b --to kek",
            "strongroom cluster create --profile p --security a --security b --ops c n1.request n2.request --to D",
            "strongroom cluster admit n7.request",
            "strongroom cluster admission approve 57",
            "strongroom cluster admission withdraw 57 --reason x",
            "strongroom cluster admission list",
            "strongroom cluster admission write n7.request --node n7 --from D",
            "strongroom pki inspect a.pem",
            "strongroom pki issue-renewal n1.request --authorities D --to n1.keys",
            "strongroom principal register bob --certificate a.pem --role legal --role head --unit U1",
            "strongroom principal rotate bob --certificate a.pem",
            "strongroom principal revoke bob --reason left",
            "strongroom principal list",
            "strongroom unit add U2 --name X --profile dev",
            "strongroom unit list",
            "strongroom device add D2 --unit U1 --type bwc --model M",
            "strongroom device list",
            "strongroom device show D2",
            "strongroom device issue D2 --to zhang --accessories x --content y",
            "strongroom device hand-over D2 --to li --un-ingested 0",
            "strongroom device return D2 --un-ingested 3",
            "strongroom device accept D2",
            "strongroom device decline D2 --reason broken",
            "strongroom device report-loss D2 --circumstances x",
            "strongroom device report-fault D2 --fault x --reported-to y",
            "strongroom device confirm-fault D2",
            "strongroom device repair D2 --repairer x --un-ingested 0",
            "strongroom device restore D2 --note x",
            "strongroom device dock-check D2 --offset-ms -1500 --un-ingested 0",
            "strongroom device correct D2 1 --field content --value x --reason y",
            "strongroom device ledger D2 --output csv",
            "strongroom device not-collected --unit U1",
            "strongroom device clearance zhang --check",
            "strongroom unit custodian U1 wang",
            "strongroom unit deputy U1 li --until 2026-03-08T00:00:00",
            "strongroom unit keepers U1",
            "strongroom activity open A-7 --unit U1 --kind x --officer 张三:1 --officer 李四:2 --place y --party 身份不明",
            "strongroom activity phase A-7 询问 --started 2026-03-01T09:40:00",
            "strongroom activity end A-7 --at 2026-03-01T10:00:00",
            "strongroom activity return A-7 --delay remote",
            "strongroom activity correct A-7 --field party --value x --reason y",
            "strongroom activity attach A-7 01010101010101010101010101010101 --phase 1 --angle left",
            "strongroom activity show A-7",
            "strongroom activity list --person 张三",
            "strongroom activity gaps A-7",
            "strongroom activity overdue --unit U1 --output csv",
            "strongroom activity interruption A-7 --from 2026-03-01T09:40:00 --to 2026-03-01T09:50:00 \
             --cause battery_low --voice-note 01010101010101010101010101010101@2.5",
            "strongroom activity exempt A-7 --cause urgent --text x --legal-basis y --consented-by z --office on_scene",
            "strongroom activity file A-7 12 --item 01010101010101010101010101010101 --reported-to x --exemption",
            "strongroom register interruptions --output csv",
            "strongroom register exemptions",
            "strongroom register notices --all",
            "strongroom register acknowledge U1 12 --opinion x",
            "strongroom profile list",
            "strongroom profile show dev",
            "strongroom profile show dev --proposed",
            "strongroom profile check p.toml",
            "strongroom profile preview p.toml",
            "strongroom profile propose p.toml",
            "strongroom --as head profile approve dev --record 57",
            "strongroom profile withdraw dev --reason no",
            "strongroom ingest a.mp4 b.mp4 --device D1 --unit U1 --recorded-start 2026-03-01T09:30:00+08:00 \
             --recorded-end 2026-03-01T09:40:00+08:00 --activity A --label k=v --label k2=v2",
            "strongroom item show 01010101010101010101010101010101 --output json",
            "strongroom item list --unit U1",
            "strongroom item search plate",
            "strongroom item explain 01010101010101010101010101010101",
            "strongroom item label 01010101010101010101010101010101 place=gate",
            "strongroom item history 01010101010101010101010101010101",
            "strongroom item delete 01010101010101010101010101010101",
            "strongroom item extend 01010101010101010101010101010101 --until 2030-01-01T00:00:00 --reason x",
            "strongroom item trigger 01010101010101010101010101010101 t2 --basis x",
            "strongroom item restrict 01010101010101010101010101010101 --kind non-duty --reason x",
            "strongroom item unrestrict 01010101010101010101010101010101 --reason x",
            "strongroom item classify 01010101010101010101010101010101 trade-secret --basis x",
            "strongroom item release-quarantine 01010101010101010101010101010101 --reason x",
            "strongroom case open C-1 --unit U1 --title x",
            "strongroom case bind C-1 --item 01010101010101010101010101010101 --items-from -",
            "strongroom case close C-1 --outcome 结案 --reason x",
            "strongroom case archive C-1 --date 2026-03-01T00:00:00 --term-months 36",
            "strongroom case reopen C-1 --reason x",
            "strongroom case renumber C-1 C-7 --reason x",
            "strongroom case show C-1",
            "strongroom case items C-1",
            "strongroom case list",
            "strongroom hold place H --authority A --reason x --case C-1 --device D1 --dry-run",
            "strongroom hold release H --reason x",
            "strongroom hold show H",
            "strongroom hold list --all",
            "strongroom draw record --unit U1 --from 2026-10-01T00:00:00 --to 2026-11-01T00:00:00 --ratio 10 --dry-run",
            "strongroom draw show DRAW-1",
            "strongroom draw list --limit 5",
            "strongroom draw export DRAW-1 --to d.draw",
            "strongroom draw verify DRAW-1",
            "strongroom draw verify d.draw --policy p",
            "strongroom inspection target --item 01010101010101010101010101010101 --complaint 7 --reason x",
            "strongroom inspection list",
            "strongroom correction propose extension 01010101010101010101010101010101 --record 4 --reason x",
            "strongroom correction propose archive C-1 --record 4 --date 2026-03-01T00:00:00 --permanent --reason x",
            "strongroom disposal close-lost --replica n3 --reason x",
            "strongroom disposal close-lost --disk 01010101010101010101010101010101 --reason x",
            "strongroom cluster voter replace n2 n7 --reason x --dry-run",
            "strongroom cluster voter resize 5 --reason x --dry-run",
            "strongroom cluster voter approve 57",
            "strongroom cluster voter withdraw 57 --reason x",
            "strongroom cluster voter list",
            "strongroom node add-disk /srv/b --config node.toml",
            "strongroom cluster drain n3 --reason x --dry-run",
            "strongroom cluster drain n3 --disk 01010101010101010101010101010101 --reason x",
            "strongroom cluster undrain n3 --reason x",
            "strongroom cluster remove n3 --reason x",
            "strongroom cluster lost n3 --in 4h --reason x",
            "strongroom cluster plan --drain n3 --drain d2 --remove n4/01010101010101010101010101010101 --rebalance --to p",
            "strongroom cluster plan --add d4=2x8TiB --class evidence=6+3 --undrain n5 --lost n6",
            "strongroom cluster apply p --reason x",
            "strongroom cluster rebalance",
            "strongroom cluster rebalance start --reason x",
            "strongroom cluster rebalance pause --for 8h --reason x",
            "strongroom cluster rebalance end --reason x",
            "strongroom cluster repair",
            "strongroom cluster ok-to-stop n3 n4",
            "strongroom cluster ok-to-stop d1",
            "strongroom correction propose outages 41=0s 57=3d4h --unrecorded -2h --reason x --dry-run",
            "strongroom correction approve COR-1",
            "strongroom correction withdraw COR-1 --reason x",
            "strongroom correction list",
            "strongroom --as legal request submit --act copy --item 01010101010101010101010101010101 --reason x",
            "strongroom --as approver request approve REQ-1",
            "strongroom request reject REQ-1 --reason no",
            "strongroom request withdraw REQ-1 --reason x",
            "strongroom request revoke REQ-1 --reason x",
            "strongroom request file-paper REQ-1 --form 01010101010101010101010101010101 --approver head",
            "strongroom request attest REQ-1 --paper 57",
            "strongroom request enter-oral REQ-1 --approver head --witness li --said-at 2026-03-01T21:40:00 --reason x",
            "strongroom request confirm-oral REQ-1",
            "strongroom mandate appoint li --until 2026-12-31T00:00:00 --document 任字7号",
            "strongroom mandate confirm li --record 57",
            "strongroom mandate delegate li --act view --act copy --unit U1 --until 2026-12-31T00:00:00",
            "strongroom mandate revoke li --record 57 --reason x",
            "strongroom mandate list --holder li",
            "strongroom view-list give legal --item 01010101010101010101010101010101 --document x \
             --until 2026-12-31T00:00:00",
            "strongroom view-list close legal --record 57 --result x",
            "strongroom view-list list",
            "strongroom view REQ-1 01010101010101010101010101010101",
            "strongroom view 01010101010101010101010101010101 --reason x",
            "strongroom request show REQ-1",
            "strongroom request list --pending",
            "strongroom register uses --register view_register --unit U1 --from 2026-12-01 --output csv",
            "strongroom report month 2026-12 --unit U1 --list late",
            "strongroom report month 2026-12 --people",
            "strongroom trail item 01010101010101010101010101010101 --from 2026-12-01",
            "strongroom trail activity A-7",
            "strongroom trail device D1",
            "strongroom trail person li",
            "strongroom trail enter --activity A-7 --person li --sanction x --decided-by head --reason x",
            "strongroom trail enter --activity A-7 --person li --corrects 57 --decided-by head --reason x",
            "strongroom item list --from 2026-12-01 --to 2027-01-01",
            "strongroom --as archivist copy-out REQ-1 --to DIR",
            "strongroom view REQ-1 01010101010101010101010101010101",
            "strongroom --as legal view 01010101010101010101010101010101 --reason x",
            "strongroom verify a b --policy p",
            "strongroom ledger checkpoint",
            "strongroom ledger records",
            "strongroom ledger prove 3",
            "strongroom ledger policy",
            "strongroom cluster status --context c.toml",
            "strongroom cluster clock",
            "strongroom cluster scrub",
            "strongroom cluster scrub start --reason x",
            "strongroom cluster scrub pause --for 8h --reason x",
            "strongroom cluster advance-clock --days 400 --reason x",
        ] {
            if let Err(error) = parse_command_line(line) {
                panic!("{line}: {error}");
            }
        }
    }

    #[test]
    fn a_record_is_taken_as_output_prints_it() {
        for line in [
            "item unrestrict 01010101010101010101010101010101 --reason x --record",
            "profile approve dev --record",
            "cluster admission approve",
            "cluster voter withdraw --reason x",
            "ledger prove",
        ] {
            for record in ["#41", "４１"] {
                assert!(parse_command_line(&format!("strongroom {line} {record}")).is_ok(), "{line} {record}");
            }
        }
    }

    #[test]
    fn mistakes_are_usage_errors() {
        for line in [
            "strongroom ingest --device D1 --unit U1",
            "strongroom item show 12",
            "strongroom request submit --act sell --item 01010101010101010101010101010101 --reason x",
            "strongroom request approve 1",
            "strongroom dev up",
            "strongroom cluster status --output xml",
            "strongroom disposal close-lost --reason x",
            "strongroom ledger prove -1",
            "strongroom report month 2026-13",
            "strongroom report month 2026-12 --list lateness",
            "strongroom report month 2026-12 --list late --people",
            "strongroom view 01010101010101010101010101010101",
            "strongroom view REQ-1 01010101010101010101010101010101 --reason x",
        ] {
            assert_eq!(parse_command_line(line).expect_err(line).exit_code(), 2, "{line}");
        }
    }
}
