//! Items by what people see of them: the first digits of the number, the file name, or the display name. Where a command takes an
//! item, the cluster is asked which one is meant before the command begins.

use std::error::Error as _;
use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Error, Parser};
use strongroom_client::{Client, Failure};
use strongroom_proto::catalog::{Item, ListItemsRequest};
use strongroom_proto::request;
use strongroom_proto::search::SearchItemsRequest;
use strongroom_types::{Joint, Message, ToMessage as _, UnixMillis, msg};

use crate::session::{Globals, UsualRole, query_on_separate_thread};

/// Fewer digits say too little.
const DIGITS_MIN: usize = 4;
/// So many are looked through for the one that is meant.
const FOUND_MAX: usize = 200;

#[derive(Parser)]
struct Early {
    #[command(flatten)]
    globals: Globals,
}

/// The command line with an item's id in place of the refused value; none if that names no item. If it names several,
/// the failure lists them.
pub fn replace_item_name_with_id(line: &[OsString], error: &Error) -> Result<Option<Vec<OsString>>, Failure> {
    let wants_item = error.source().is_some_and(|source| source.to_string().contains("ItemId takes"));
    if error.kind() != ErrorKind::ValueValidation || !wants_item {
        return Ok(None);
    }
    let of = |kind| match error.get(kind) {
        Some(ContextValue::String(text)) => text.clone(),
        _ => String::new(),
    };
    let argument = of(ContextKind::InvalidArg);
    let said = of(ContextKind::InvalidValue);
    // A basis or a place within it may follow.
    let (name, rest) = said.split_at(said.find(['=', '@']).unwrap_or(said.len()));
    // A file name is not a mistyped id, which the parser's own error explains.
    let is_file_name = name.contains('.') && rest.is_empty();
    let found = match connect_and_find_items(line, name) {
        Err(failure) if is_file_name => return Err(failure),
        found => found.unwrap_or_default(),
    };
    let Some(found) = found else {
        let message = msg!("item-name-not-looked-up", name = Message::quoted(name));
        return if is_file_name {
            Err(Failure::usage(message).or_hint(msg!("hint-reach-cluster-or-give-id")))
        } else {
            Ok(None)
        };
    };
    match found.as_slice() {
        [] if is_file_name => {
            Err(Failure::usage(msg!("item-name-unknown", name = Message::quoted(name))).or_hint(msg!("hint-find-item")))
        }
        [] => Ok(None),
        [item] => Ok(replace_argument_value(line, &argument, &said, &format!("{}{rest}", hex::encode(&item.item_id)))),
        several => {
            let told = |item: &Item| {
                let item_id = hex::encode(&item.item_id);
                let start = UnixMillis(item.recorded_start_unix_ms);
                msg!(
                    "with-remark",
                    subject = item_id,
                    remark = Joint::Space.join([Message::text(&item.device_id), start.to_message()])
                )
            };
            let told: Vec<_> = several.iter().take(10).map(told).collect();
            Err(Failure::usage(msg!("item-name-ambiguous", name = Message::quoted(name)))
                .or_hint(Joint::Line.join(told)))
        }
    }
}

/// The items that are called so, as far as the caller may see them; none if the cluster does not say. It fails for a context
/// or an identity that does not exist.
fn connect_and_find_items(line: &[OsString], name: &str) -> Result<Option<Vec<Item>>, Failure> {
    let is_option = |word: &OsString| ["--context", "--as"].iter().any(|option| *word == **option);
    let mut early = vec![OsString::from("strongroom")];
    for (at, word) in line.iter().enumerate() {
        let is_joined = ["--context=", "--as="].iter().any(|option| word.to_string_lossy().starts_with(option));
        if is_joined {
            early.push(word.clone());
        } else if is_option(word) {
            early.extend(line[at..].iter().take(2).cloned());
        }
    }
    let Ok(early) = Early::try_parse_from(early) else { return Ok(None) };
    let globals = early.globals.with_default_context();
    let context = globals.load_context()?;
    let identity = globals.choose_identity(&context, UsualRole::Legal);
    context.identity(identity)?;
    Ok(query_on_separate_thread(&context, identity, async |client| find_items_by_name(&client, name).await))
}

async fn find_items_by_name(client: &Client, name: &str) -> Option<Vec<Item>> {
    let is_number = name.len() >= DIGITS_MIN && name.bytes().all(|digit| digit.is_ascii_hexdigit());
    let begins = |item: &Item| is_number && hex::encode(&item.item_id).starts_with(&name.to_lowercase());
    let found = client.list(request!(ListItemsRequest { name }), FOUND_MAX).await.ok();
    // Among those that were not looked at, another may be called the same: then the name is not enough.
    let mut found = found.filter(|found| !found.is_cut)?.rows;
    found.retain(|item| begins(item) || item.file_name == name);
    if !found.is_empty() {
        return Some(found);
    }
    // A display name is made of labels: the items that have one of them are compared.
    let mut parts: Vec<_> =
        name.split(|letter: char| !letter.is_alphanumeric()).filter(|part| !part.is_empty()).collect();
    parts.sort_by_key(|part| std::cmp::Reverse(part.len()));
    let mut is_whole = true;
    for part in parts.iter().filter(|part| part.len() < name.len()).take(4) {
        let hits = client.list(request!(SearchItemsRequest { text: *part }), FOUND_MAX).await.ok();
        let Some(hits) = hits.filter(|hits| !hits.is_cut) else {
            is_whole = false;
            continue;
        };
        let found: Vec<_> =
            hits.rows.into_iter().filter_map(|hit| hit.item).filter(|item| item.display_name == name).collect();
        if !found.is_empty() {
            return Some(found);
        }
    }
    is_whole.then(Vec::new)
}

/// The command line with `code` where `argument` has `said`.
pub fn replace_argument_value(line: &[OsString], argument: &str, said: &str, code: &str) -> Option<Vec<OsString>> {
    let code = OsString::from(code);
    let option = argument.split([' ', '=']).next().filter(|name| name.starts_with("--"));
    let mut line = line.to_vec();
    let at = match option {
        Some(name) => {
            let joined = OsString::from(format!("{name}={said}"));
            if let Some(at) = line.iter().position(|word| *word == joined) {
                line[at] = OsString::from(name);
                line.insert(at + 1, code);
                return Some(line);
            }
            (1..line.len()).find(|at| line[at - 1] == *name && line[*at] == *said)?
        }
        None => line.iter().position(|word| *word == *said)?,
    };
    line[at] = code;
    Some(line)
}
