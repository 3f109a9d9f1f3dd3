//! The forms of output that several commands share.

use serde_json::Value;
use strongroom_client::Failure;
use strongroom_i18n::cell::Fields;
use strongroom_i18n::fields;
use strongroom_terminal::output::Output;
use strongroom_terminal::session::Globals;
use strongroom_types::{Message, RecordSeq, msg};

/// Prints the record of a change.
pub(crate) fn print_record_seq(globals: &Globals, record_seq: u64) -> Result<(), Failure> {
    globals.output().print_fields(fields![record: RecordSeq(record_seq)])
}

/// Prints `json`, or else the fields and a line for each note.
pub(crate) fn print_with_notes(
    output: Output,
    json: &Value,
    fields: Fields,
    notes: impl IntoIterator<Item = Message>,
) -> Result<(), Failure> {
    output.print_json_or_text(json, |page| {
        page.write_fields(fields);
        notes.into_iter().for_each(|note| page.write_message(note));
    })
}

/// Like [`print_with_notes`], with an empty line before the next steps.
pub(crate) fn print_with_steps(
    output: Output,
    json: &Value,
    fields: Fields,
    steps: impl IntoIterator<Item = Message>,
) -> Result<(), Failure> {
    print_with_notes(output, json, fields, [Message::text("")].into_iter().chain(steps))
}

/// Steps with their numbers, from 1 on.
pub(crate) fn numbered_steps(steps: impl IntoIterator<Item = Message>) -> impl Iterator<Item = Message> {
    (1_u32..).zip(steps).map(|(number, step)| msg!("numbered-step", number, step))
}

/// Writes `subject: message` to stderr.
pub(crate) fn warn_with_subject(output: Output, subject: impl std::fmt::Display, message: &Message) {
    output.warn(output.lang.join_with_colon(subject, output.lang.render(message)));
}

/// The kind of a machine that asks to be a storage node. Nothing is said of the usual kind.
pub(crate) fn kind_field_if_storage_node(request: &strongroom_machine::NodeRequest) -> Option<Fields> {
    request.storage.then(|| fields![kind: strongroom_i18n::cell::code("node_kind", request.kind().name())])
}
