//! Shared by the commands that check proofs: their trust policy, the parts of their JSON, and the answer "too old".

use std::path::Path;

use serde_json::Value;
use strongroom_client::Failure;
use strongroom_i18n::cell::{self, Cell, Fields};
use strongroom_i18n::table::Page;
use strongroom_i18n::{fields, keys};
use strongroom_ledger::VerifiedCheckpoint;
use strongroom_package::stamp::Stamp;
use strongroom_package::{ProvedButUnexplained, TrustSource};
use strongroom_terminal::output::{Format, Output};
use strongroom_terminal::session::Globals;
use strongroom_types::{Joint, Message, Unexplained, msg};
use strongroom_verify::receipts::{self, ProvedCertificate};

/// The policy in the named file, or else that of the context. A check needs neither.
pub(crate) fn load_policy(globals: &Globals, file: Option<&Path>) -> Result<Option<String>, Failure> {
    Ok(match (file, &globals.context) {
        (Some(path), _) => Some(receipts::read_policy_text(path)?),
        (None, Some(_)) => receipts::read_context_policy(&globals.load_context()?)?,
        (None, None) => None,
    })
}

/// The keys that JSON has for every verified proof.
pub(crate) fn verified_json_fields(
    path: &str,
    kind: &str,
    trust: TrustSource,
    checkpoint: &VerifiedCheckpoint,
) -> Fields {
    let trust = receipts::trust_level_name(trust);
    let policy = cell::text(checkpoint.policy_fingerprint());
    keys![path, verified: true, kind, trust, policy, checkpoint_size: checkpoint.head().size]
}

/// The keys that JSON has for what did not verify.
pub(crate) fn invalid_json_fields(path: &str, failure: &Failure) -> Fields {
    keys![path, verified: false, answer: "invalid", error: failure.message()]
}

/// Passes an outcome on. A program that asked for JSON gets it for a failed check too.
pub(crate) fn print_json_if_invalid<T>(output: Output, path: &str, outcome: Result<T, Failure>) -> Result<T, Failure> {
    if let (Err(failure), Format::Json) = (&outcome, output.format) {
        output.print_fields(invalid_json_fields(path, failure))?;
    }
    outcome
}

/// Adds the answer to the JSON of something in which no fault was found. Programs that know only `verified` must not take
/// half an explanation for a whole one, so that is false unless all is explained.
pub(crate) fn add_verdict_to_json(mut json: Value, unexplained: &Unexplained) -> Value {
    let parts = cell::list(unexplained.part_summaries(), |(part, first_record, records)| {
        Cell::Named(keys![part: part.kind_and_number().0, number: part.kind_and_number().1, first_record, records])
    });
    let mut answer = keys![answer: "valid", unexplained: parts].to_json();
    if !unexplained.is_empty() {
        answer["answer"] = "too-old".into();
        answer["verified"] = false.into();
        answer["error"] = too_old_message(unexplained).render_english().into();
    }
    for (key, value) in answer.as_object().into_iter().flatten() {
        json[key] = value.clone();
    }
    json
}

/// The failure with which a check ends that left parts unexplained.
pub(crate) fn require_fully_explained(unexplained: &Unexplained) -> Result<(), Failure> {
    if unexplained.is_empty() { Ok(()) } else { Err(Failure::too_old(too_old_message(unexplained))) }
}

fn too_old_message(unexplained: &Unexplained) -> Message {
    msg!("program-too-old-for", parts = Joint::Semicolon.join(unexplained.describe_parts()))
}

/// The first line about a proof: `valid`, or else that this program is too old for it, and for which parts.
pub(crate) fn print_verdict_heading(page: &mut Page, name: &str, valid: Message, unexplained: &Unexplained) {
    let (mark, verdict) = if unexplained.is_empty() { ('✓', valid) } else { ('?', msg!("verify-too-old")) };
    let lang = page.lang();
    page.write_line(lang.join_with_colon(format!("{mark} {name}"), lang.render(&verdict)));
    unexplained.describe_parts().for_each(|line| page.write_line(format!("  {}", lang.render(&line))));
}

pub(crate) fn print_inconclusive_verdict(
    page: &mut Page,
    name: &str,
    certified: &ProvedCertificate<ProvedButUnexplained>,
) {
    print_verdict_heading(page, name, Message::none(), &certified.unexplained);
    page.write_message(msg!("verify-unconcluded", problem = certified.verdict.problem));
    page.write_line(receipts::describe_trust(page.lang(), certified.trust));
}

pub(crate) fn cosigners_cell(checkpoint: &VerifiedCheckpoint) -> Cell {
    cell::list(checkpoint.cosigned_by(), |by| {
        Cell::Named(fields![name: by.name.as_str(), time: by.time, voter: by.is_voter])
    })
}

pub(crate) fn stamp_cell(stamp: &Stamp) -> Cell {
    Cell::Named(keys![stamp; time, signer, trusted: stamp.is_trusted])
}

/// What a seal does not prove of an item that was taken over from an old store.
pub(crate) fn takeover_caveats(seal: &strongroom_package::facts::SealFacts) -> impl Iterator<Item = Message> {
    use strongroom_types::media_facts::Finding;
    seal.findings.split_whitespace().filter_map(|name| match Finding::from_name(name)? {
        Finding::TakenOver => Some(msg!("verify-taken-over")),
        Finding::OldDigestDiffers => Some(msg!("verify-old-digest-differs")),
        _ => None,
    })
}
