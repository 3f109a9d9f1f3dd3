//! Output that many commands share: a change with its record, a list, a file that was written.

use std::fs::File;
use std::io::{ErrorKind, Write as _};
use std::path::Path;

use bytes::Bytes;
use prost::Name;
use serde_json::{Value, json};
use strongroom_client::{Client, Failure};
use strongroom_i18n::Lang;
use strongroom_i18n::cell::{self, Cell, Columns, Fields};

use strongroom_proto::rpc::Paged;
use strongroom_types::{Joint, Message, Reason, msg, rule};

use crate::session::Globals;

/// Shows what was changed, and the record of it.
pub fn print_change_and_record(
    globals: &Globals,
    what: &'static str,
    name: impl ToString,
    record_seq: u64,
) -> Result<(), Failure> {
    let key = what.rsplit_once('.').map_or(what, |(_, key)| key);
    let name = name.to_string();
    let fields = Fields(vec![(what, cell::text(&name)), ("record", Cell::Record(record_seq))]);
    globals.output().print_json_or_text(&json!({ key: name, "record": record_seq }), |page| page.write_fields(fields))
}

/// The first `limit` rows of a list, fetched page by page. If there are more, a message says so.
pub async fn fetch_and_print_rows<Q: Paged<Row: Name>>(
    globals: &Globals,
    client: &Client,
    request: Q,
    limit: usize,
    columns: &Columns<'_, Q::Row>,
) -> Result<(), Failure> {
    globals.output().print_rows(&fetch_rows_warning_if_cut(globals, client, request, limit).await?, columns)
}

/// The rows that [`fetch_and_print_rows`] would show, with its message if there are more.
pub async fn fetch_rows_warning_if_cut<Q: Paged>(
    globals: &Globals,
    client: &Client,
    request: Q,
    limit: usize,
) -> Result<Vec<Q::Row>, Failure> {
    let listed = client.list(request, limit).await?;
    warn_if_list_cut(globals, listed.is_cut);
    Ok(listed.rows)
}

/// Shows rows as a table or CSV, or each as the JSON that `json` makes of it.
pub fn print_rows_with_custom_json<Row>(
    globals: &Globals,
    rows: &[Row],
    columns: &Columns<'_, Row>,
    json: impl Fn(&Row) -> Value,
) -> Result<(), Failure> {
    globals.output().print_rows_with_json(&rows.iter().map(json).collect(), rows, columns)
}

/// Says that a list is not whole.
pub fn warn_if_list_cut(globals: &Globals, is_cut: bool) {
    if is_cut {
        globals.output().warn(msg!("hint-raise-list-limit"));
    }
}

/// Says that so many of the items at hand cannot be read.
pub fn warn_of_lost_items(globals: &Globals, count: usize) {
    if count > 0 {
        globals.output().warn(msg!("lost-among-these", count));
    }
}

/// The refusal that the rules would give, on one line.
pub fn render_refusal_line(lang: Lang, [reason, rule]: [&str; 2], message: Message, remedy: Message) -> String {
    let rule = Reason::from_name(reason).map_or(rule, |reason| rule::id_to_cite(rule, reason));
    let reason = Message::term(reason);
    let reason = if rule.is_empty() { reason } else { msg!("with-remark", subject = reason, remark = rule) };
    lang.render(&Joint::Colon.join([reason, Joint::Semicolon.join([message, remedy])]))
}

/// Ids of items as messages carry them.
pub fn ids_to_wire<T: Copy + Into<Bytes>>(items: &[T]) -> Vec<Bytes> {
    items.iter().map(|item| (*item).into()).collect()
}

/// An option as messages carry it: empty if it was not given.
pub fn to_string_or_empty(said: Option<impl ToString>) -> String {
    said.map(|said| said.to_string()).unwrap_or_default()
}

/// A text, or nothing where it is empty.
pub fn none_if_empty(text: &str) -> Option<&str> {
    Some(text).filter(|text| !text.is_empty())
}

/// Writes a file that the cluster made, never over another one, and says where it is and how to check it.
pub fn write_new_file_and_report(
    globals: &Globals,
    what: (&'static str, impl ToString),
    kind: &'static str,
    path: &Path,
    content: &[u8],
    check: &str,
) -> Result<(), Failure> {
    let mut file = File::create_new(path).map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => Failure::failed(msg!("path-already-exists", path = path.display()))
            .or_hint(msg!("hint-choose-another-output-file")),
        _ => Failure::file_error_mapper("create", path)(error),
    })?;
    file.write_all(content).map_err(Failure::file_error_mapper("write", path))?;
    let path = path.display().to_string();
    globals.output().print_json_or_text(&json!({ what.0: what.1.to_string(), kind: path }), |page| {
        page.write_message(msg!("file-written-verify-with", path, command = check));
    })
}
