//! Every release's calls, JSON names, commands and console routes are still there.
//!
//! `tests/releases/record.py` wrote the lists that these tests compare with (`docs/dev/releases.md`). What needs a running
//! cluster is in `tests/cluster/interface.rs`.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs;

use clap::{Arg, ArgAction, Command, CommandFactory as _};
use prost::Message as _;
use prost_reflect::{DescriptorPool, FieldDescriptor, Kind};
use prost_types::FileDescriptorSet;
use sha2::{Digest as _, Sha256};
use strongroom_console::route;
use strongroom_custody::Fact;
use strongroom_i18n::json;
use strongroom_profile::act::Act;
use strongroom_types::Reason;

use crate::arguments::Arguments;
use crate::lang;

const RELEASES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/releases");

/// The beginnings of lines that a later release contradicts. No program can keep both, so the later release counts.
const SUPERSEDED: [(&str, &str); 5] = [
    // Its nodes store data version 1, and never run beside later ones.
    ("ce1cbef", "peer.v1."),
    // Since 9df72f9, the default depends on what the certificate is for.
    ("ce1cbef", "strongroom pki issue-client: --days default "),
    ("ce1cbef", "strongroom pki issue-peer: --days default "),
    ("ce1cbef", "strongroom pki issue-server: --days default "),
    ("ce1cbef", "strongroom pki renew: --days default "),
];

#[test]
fn every_released_call_and_field_is_on_the_wire() {
    assert_no_released_entry_lost("calls", |calls| missing_released_calls(calls, &decode_proto_descriptors()));
}

#[test]
fn every_released_field_has_its_name_in_json() {
    let descriptors = decode_proto_descriptors();
    let mut lost = Vec::new();
    // A release without such a table wrote its JSON by hand. The tour covers that.
    for release in release_names().iter().filter(|release| !read_release_list(release, "keys").is_empty()) {
        lost.extend(missing_released_json_keys(
            &read_release_list(release, "calls"),
            &read_release_list(release, "keys"),
            &descriptors,
        ));
    }
    assert!(lost.is_empty(), "a released JSON key must stay; add the better name beside it:\n{}", lost.join("\n"));
}

#[test]
fn every_released_command_flag_and_value_is_taken() {
    assert_no_released_entry_lost("commands", |commands| missing_released_commands(commands, Arguments::command()));
}

#[test]
fn every_released_route_of_the_console_is_served() {
    assert_no_released_entry_lost("routes", missing_released_routes);
}

#[test]
fn what_released_rules_decide_was_not_recorded_again() {
    let is_changed = |line: &&String| {
        let (path, digest) = split_subject_and_fact(line);
        fs::read(format!("{RELEASES}/../../{path}")).ok().is_none_or(|file| hex::encode(Sha256::digest(file)) != digest)
    };
    assert_no_released_entry_lost("frozen", |files| files.iter().filter(is_changed).cloned().collect());
}

#[test]
fn this_build_has_a_new_number_and_at_most_one_new_rules_version() {
    let released: Vec<_> = release_names().iter().flat_map(|release| read_release_list(release, "version")).collect();
    let own = concat!("strongroom ", env!("CARGO_PKG_VERSION"), " ");
    assert!(!released.iter().any(|line| line.starts_with(own)), "raise the version in Cargo.toml after a release");
    let rules = |line: &String| line.split_once("rules version ")?.1.trim_end_matches(')').parse::<u32>().ok();
    let last = released.iter().filter_map(rules).max().expect("a release names its rules");
    assert!(strongroom_machine::rules::CURRENT <= last + 1, "version {} serves until the next release", last + 1);
}

/// A package's histories hold the names too, and its verifier compares them.
#[test]
fn every_released_act_fact_and_reason_keeps_its_number_and_its_name() {
    let own = current_record_number_lines();
    assert_no_released_entry_lost("records", |released| {
        released.iter().filter(|line| !own.contains(*line)).cloned().collect()
    });
}

#[test]
fn the_changelog_names_each_number_at_which_the_verifiers_of_0_2_0_stop() {
    let released = read_release_list("6ccf61a", "records");
    let changelog = include_str!("../../../CHANGELOG.md");
    let is_told =
        |line: &String| released.contains(line) || changelog.contains(&format!("`{}`", split_subject_and_fact(line).1));
    let untold: Vec<_> = current_record_number_lines().into_iter().filter(|line| !is_told(line)).collect();
    assert!(untold.is_empty(), "tell courts and auditors of {untold:?}, as docs/dev/releases.md says");
}

/// The page in a package knows no list. It takes whatever lies above its release's highest number for a later release's.
#[test]
fn new_acts_and_facts_are_numbered_above_the_released_ones_and_the_page_knows_the_highest() {
    let released: BTreeSet<_> =
        release_names().iter().flat_map(|release| read_release_list(release, "records")).collect();
    let page = String::from_utf8(strongroom_package::page::verifier_files().swap_remove(0).1).expect("text");
    let [act, fact] = ["act ", "fact "].map(|kind| {
        let numbers = |lines: &BTreeSet<String>| -> BTreeSet<u32> {
            lines.iter().filter_map(|line| split_subject_and_fact(line).0.strip_prefix(kind)?.parse().ok()).collect()
        };
        let old = numbers(&released);
        let own = numbers(&current_record_number_lines());
        let highest = old.last().expect("a release lists its numbers");
        assert!(own.difference(&old).all(|new| new > highest), "give a new {kind}a number above {highest}");
        *own.last().expect("there are some")
    });
    let line = format!("const NEWEST = {{ act: {act}, fact: {fact} }};");
    assert!(page.contains(&line), "crates/package/page/ledger.js must say: {line}");
}

#[test]
fn a_deleted_call_and_a_deleted_renumbered_or_retyped_field_are_noticed() {
    let mut set = FileDescriptorSet::decode(strongroom_proto::DESCRIPTORS).expect("decodes");
    let file = set.file.iter_mut().find(|file| file.package() == "strongroom.device.v1").expect("is there");
    file.service[0].method.retain(|call| call.name() != "ListUncollected");
    let request =
        file.message_type.iter_mut().find(|message| message.name() == "ListDeviceStatesRequest").expect("too");
    request.field[1].number = Some(99);
    request.field[2].set_type(prost_types::field_descriptor_proto::Type::String);
    request.field.remove(0);
    let reduced = DescriptorPool::from_file_descriptor_set(set).expect("is whole");

    let lost = |release| missing_released_calls(&read_release_list(release, "calls"), &reduced);
    let call = "device.v1.DeviceService.ListUncollected";
    assert!(matches!(&lost("ce1cbef")[..], [one] if one.starts_with(call)), "{:?}", lost("ce1cbef"));
    let fields = ["text: 2 string", "uncollected: 3 bool", "unit_id: 1 string"];
    assert_eq!(lost("9df72f9"), fields.map(|field| format!("device.v1.ListDeviceStatesRequest.{field}")));
}

#[test]
fn a_renamed_json_key_and_a_deleted_route_are_noticed() {
    let calls = ["admin.v1.Device.brand_model: 4 string".to_owned()];
    assert_eq!(
        missing_released_json_keys(&calls, &[], &decode_proto_descriptors()),
        ["admin.v1.Device.brand_model: brand_model is now model"]
    );
    let routes = ["/requests/{}: GET", "/requests/{}: PUT", "/requests/gone: GET"].map(str::to_owned);
    assert_eq!(missing_released_routes(&routes), routes[1..]);
}

#[test]
fn a_flag_that_is_renamed_narrowed_or_newly_required_is_noticed_and_an_alias_counts() {
    let lost = |flag: &str, change: fn(Arg) -> Arg| {
        let change = |submit: Command| submit.mut_arg(flag, change);
        let program =
            Arguments::command().mut_subcommand("request", |request| request.mut_subcommand("submit", change));
        let lost = missing_released_commands(&read_release_list("9df72f9", "commands"), program);
        lost.iter().map(|line| line.trim_start_matches("strongroom request submit: ").to_owned()).collect::<Vec<_>>()
    };
    assert_eq!(lost("reason", |flag| flag.long("why")), ["--reason value"]);
    assert_eq!(lost("reason", |flag| flag.long("why").alias("reason")), [""; 0]);
    assert_eq!(lost("reason", |flag| flag.required(true)), ["--reason was not required"]);
    assert_eq!(lost("act", |flag| flag.value_parser(["view", "copy", "transfer", "provide"])), ["--act takes publish"]);
}

fn assert_no_released_entry_lost(name: &str, lost: impl Fn(&[String]) -> Vec<String>) {
    assert!(
        release_names().iter().any(|release| !read_release_list(release, name).is_empty()),
        "no release lists its {name}"
    );
    let mut told = Vec::new();
    for release in release_names() {
        told.extend(lost(&read_release_list(&release, name)).iter().map(|line| format!("{release}: {line}")));
    }
    assert!(told.is_empty(), "what was released must keep working, and this does not:\n{}", told.join("\n"));
}

fn release_names() -> Vec<String> {
    let entries = fs::read_dir(RELEASES).expect("reads").map(|entry| entry.expect("reads"));
    let folders = entries.filter(|entry| entry.path().join("calls.txt").exists());
    folders.map(|folder| folder.file_name().into_string().expect("a commit")).collect()
}

fn read_release_list(release: &str, name: &str) -> Vec<String> {
    let text = match fs::read_to_string(format!("{RELEASES}/{release}/{name}.txt")) {
        // The first two releases name no rules version, and have no recorded log.
        Err(_) if ["version", "frozen"].contains(&name) && ["ce1cbef", "9df72f9"].contains(&release) => String::new(),
        // The next release has every number of these.
        Err(_) if name == "records" && ["ce1cbef", "9df72f9", "f714812"].contains(&release) => String::new(),
        read => read.expect("reads"),
    };
    let counts = |line: &&str| !SUPERSEDED.iter().any(|(of, start)| *of == release && line.starts_with(start));
    text.lines().filter(counts).map(str::to_owned).collect()
}

fn split_subject_and_fact(line: &str) -> (&str, &str) {
    line.split_once(": ").expect("a subject and what is said of it")
}

/// As `records.txt` lists them.
fn current_record_number_lines() -> BTreeSet<String> {
    fn record_number_line(kind: &str, part: impl minicbor::Encode<()>, name: &str) -> String {
        let number: u32 = minicbor::decode(&strongroom_types::rows::encode(&part)).expect("a number");
        format!("{kind} {number}: {name}")
    }
    let acts = Act::ALL.iter().map(|act| record_number_line("act", act, act.name()));
    let facts = Fact::ALL.iter().map(|fact| record_number_line("fact", fact, fact.name()));
    acts.chain(facts)
        .chain(Reason::ALL.iter().map(|reason| record_number_line("reason", reason, reason.name())))
        .collect()
}

fn decode_proto_descriptors() -> DescriptorPool {
    DescriptorPool::decode(strongroom_proto::DESCRIPTORS).expect("decodes")
}

/// Names count as well as numbers, because clients that are generated again must still compile.
fn missing_released_calls(released: &[String], descriptors: &DescriptorPool) -> Vec<String> {
    let mut lines = Vec::new();
    for call in descriptors.services().flat_map(|service| service.methods().collect::<Vec<_>>()) {
        let stream = |is_one| if is_one { "stream " } else { "" };
        let request = format!("{}{}", stream(call.is_client_streaming()), call.input().full_name());
        let answer = format!("{}{}", stream(call.is_server_streaming()), call.output().full_name());
        lines.push(format!("{}: {request} -> {answer}", call.full_name()));
    }
    for all in descriptors.all_enums() {
        lines.extend(all.values().map(|value| format!("{}.{}: {}", all.full_name(), value.name(), value.number())));
    }
    for message in descriptors.all_messages() {
        lines.extend(
            message.fields().map(|one| format!("{}: {} {}", one.full_name(), one.number(), describe_field_type(&one))),
        );
    }
    let lines: BTreeSet<_> = lines.iter().map(|line| line.replace("strongroom.", "")).collect();
    released.iter().filter(|line| !lines.contains(*line)).cloned().collect()
}

fn describe_field_type(field: &FieldDescriptor) -> String {
    let kind = match field.kind() {
        Kind::Message(message) => message.full_name().to_owned(),
        Kind::Enum(all) => all.full_name().to_owned(),
        _ => field.field_descriptor_proto().r#type().as_str_name().trim_start_matches("TYPE_").to_lowercase(),
    };
    match field.containing_oneof() {
        Some(choice) if choice.is_synthetic() => format!("optional {kind}"),
        Some(choice) => format!("oneof {} {kind}", choice.name()),
        None if field.is_list() || field.is_map() => format!("repeated {kind}"),
        None => kind,
    }
}

/// `keys` has the fields that a release did not name by [`default_json_key`].
fn missing_released_json_keys(calls: &[String], keys: &[String], descriptors: &DescriptorPool) -> Vec<String> {
    let keys: BTreeMap<_, _> = keys.iter().map(|line| split_subject_and_fact(line)).collect();
    let lost = |line: &String| {
        let (name, _) = split_subject_and_fact(line);
        let (message, field) = name.rsplit_once('.')?;
        let field = descriptors.get_message_by_name(&format!("strongroom.{message}"))?.get_field_by_name(field)?;
        let was = keys.get(name).map_or_else(|| default_json_key(field.name()), |key| key.replace('-', ""));
        let is = json::key_for_field(&field);
        (was != is).then(|| format!("{name}: {was} is now {is}"))
    };
    calls.iter().filter_map(lost).collect()
}

/// The released rule, written out a second time so that a change of the program's rule is noticed.
fn default_json_key(field: &str) -> String {
    let endings = [("_unix_ms", ""), ("_item_id", ""), ("_ids", "s"), ("_id", ""), ("record_seq", "record")];
    endings.iter().fold(field.to_owned(), |name, (ending, other)| {
        name.strip_suffix(ending).map_or_else(|| name.clone(), |stem| format!("{stem}{other}"))
    })
}

fn missing_released_routes(released: &[String]) -> Vec<String> {
    let names = |path: &str| path.split('/').map(|segment| segment.starts_with('{')).collect::<Vec<_>>();
    let is_served = |line: &&String| {
        let (path, method) = split_subject_and_fact(line);
        // A path that is gone may still fit the `{name}` of another route.
        route::find(&method.parse().expect("a method"), path).is_some_and(|route| names(route.path) == names(path))
    };
    released.iter().filter(|line| !is_served(line)).cloned().collect()
}

fn missing_released_commands(released: &[String], mut program: Command) -> Vec<String> {
    program.build();
    let mut lost = Vec::new();
    for line in released {
        let (path, said) = split_subject_and_fact(line);
        let Some(command) = path.split(' ').skip(1).try_fold(&program, |command, word| command.find_subcommand(word))
        else {
            lost.push(line.clone());
            continue;
        };
        let is_kept = match said.split_once(' ') {
            // The program's own flags are listed once, and stand for those of every command.
            Some((name, fact)) => find_argument(command, name).is_some_and(|argument| {
                (argument_satisfies_fact(argument, fact) || is_word_for_a_code(&program, path, name, fact))
                    && (path.contains(' ') || argument.is_global_set())
            }),
            None => {
                lost.extend(newly_required_arguments(released, path, command));
                !command.is_subcommand_required_set()
            }
        };
        lost.extend((!is_kept).then(|| line.clone()));
    }
    lost
}

/// The program replaces a Chinese word that clap refuses by its code, and parses again.
fn is_word_for_a_code(program: &Command, path: &str, flag: &str, fact: &str) -> bool {
    let Some(word) = fact.strip_prefix("takes ") else { return false };
    let words: Vec<_> = path.split(' ').chain([flag, word]).map(OsString::from).collect();
    program
        .clone()
        .try_get_matches_from(&words)
        .is_err_and(|error| lang::replace_chinese_word_with_code(&words, &error).is_some())
}

fn newly_required_arguments(released: &[String], path: &str, command: &Command) -> Vec<String> {
    let of_command = released.iter().map(|line| split_subject_and_fact(line)).filter(|(of, _)| *of == path);
    let before: Vec<_> =
        of_command.filter_map(|(_, said)| find_argument(command, said.strip_suffix(" required")?)).collect();
    let new = command.get_arguments().filter(|one| one.is_required_set() && !before.contains(one));
    let name = |one: &Arg| one.get_long().map_or_else(|| one.to_string(), |long| format!("--{long}"));
    new.map(|one| format!("{path}: {} was not required", name(one))).collect()
}

/// By `--long`, `-s` or `#position`.
fn find_argument<'a>(command: &'a Command, name: &str) -> Option<&'a Arg> {
    if let Some(position) = name.strip_prefix('#') {
        let index = position.parse::<usize>().expect("a position") - 1;
        let last = || command.get_positionals().last().filter(|last| argument_satisfies_fact(last, "many"));
        return command.get_positionals().nth(index).or_else(last);
    }
    command.get_arguments().find(|one| {
        let longs = one.get_long().into_iter().chain(one.get_all_aliases().unwrap_or_default());
        let shorts = one.get_short().into_iter().chain(one.get_all_short_aliases().unwrap_or_default());
        longs.map(|long| format!("--{long}")).chain(shorts.map(|short| format!("-{short}"))).any(|own| own == name)
    })
}

fn argument_satisfies_fact(argument: &Arg, fact: &str) -> bool {
    let count = argument.get_num_args().expect("the command is built");
    match fact.split_once(' ').unwrap_or((fact, "")) {
        ("required", _) => true,
        ("switch", _) => count.min_values() == 0,
        ("value", _) => count.takes_values(),
        ("many", _) => count.max_values() > 1 || matches!(argument.get_action(), ArgAction::Append),
        ("env", name) => argument.get_env().is_some_and(|own| own == name),
        ("default", value) => argument.get_default_values().iter().any(|own| own == value.trim_matches('"')),
        ("takes", value) => {
            let alone =
                Command::new("strongroom").arg(Arg::new("value").value_parser(argument.get_value_parser().clone()));
            alone.try_get_matches_from(["strongroom", "--", value]).is_ok()
        }
        _ => panic!("no such fact: {fact}"),
    }
}
