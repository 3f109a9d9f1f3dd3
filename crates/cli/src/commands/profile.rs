//! `strongroom profile`: an agency's regulation as data. `check` needs no cluster.

mod text;

use std::path::PathBuf;

use clap::Subcommand;
use serde_json::{Value, json};
use strongroom_client::Failure;
use strongroom_i18n::Lang;
use strongroom_i18n::{cell, columns, fields, json};
use strongroom_profile as profile;
use strongroom_profile::acts::{self, RequestAct};
use strongroom_profile::explain::{self, OpenValue, StatedValue};
use strongroom_profile::quotations::{self, Quotation};
use strongroom_proto::admin::{ListProfilesRequest, ProfileSummary, ShowProfileRequest};
use strongroom_proto::profile::{
    ApproveProfileRequest, ListProposalsRequest, PreviewProfileRequest, Proposal, ProposeProfileRequest, UnitEffects,
    WithdrawProfileRequest,
};
use strongroom_proto::request;
use strongroom_terminal::output::Output;
use strongroom_terminal::parse;
use strongroom_terminal::profile_file::read_checked;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown;
use strongroom_types::{Message, ProfileName, ToMessage, UnixMillis, msg};

use crate::cells;

#[derive(Debug, Subcommand)]
pub(crate) enum Profile {
    List,
    Show {
        name: ProfileName,
        #[arg(long)]
        proposed: bool,
    },
    Check {
        file: PathBuf,
        #[arg(long, value_name = "FILE")]
        text: Option<PathBuf>,
    },
    Preview {
        file: PathBuf,
    },
    Propose {
        file: PathBuf,
    },
    Approve {
        name: ProfileName,
        #[arg(long, value_name = "SEQ", value_parser = parse::parse_record_number)]
        record: u64,
    },
    Withdraw {
        name: ProfileName,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
}

impl Profile {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        match self {
            Self::List => print_profiles(globals).await,
            Self::Show { name, proposed: true } => show_proposed_toml(globals, &name).await,
            Self::Show { name, proposed: false } => {
                let shown = globals
                    .connect_client(UsualRole::Security)?
                    .ask(ShowProfileRequest { name: name.to_string() })
                    .await?;
                globals.output().print_json_or_text(&json::message_to_json(&shown), |page| {
                    page.write_line(format!("# {}@{}", shown.name, shown.version));
                    page.write_line(shown.toml.trim_end());
                })
            }
            Self::Check { file, text } => {
                let (_, profile) = read_checked(&file)?;
                let text = text.as_deref().map(text::read_regulation).transpose()?;
                let quotations = text.map(|text| quotations::compare_with_regulation(&profile, &text));
                print_check_report(globals.output(), &profile, quotations.as_deref())?;
                text::require_quotations_found(&quotations.unwrap_or_default())
            }
            Self::Preview { file } => {
                let (text, _) = read_checked(&file)?;
                let it = globals.connect_client(UsualRole::Security)?.ask(PreviewProfileRequest { toml: text }).await?;
                let version = it.refusal.is_empty().then_some(it.version);
                let columns = columns![it: UnitEffects;
                    unit: it.unit_id, lengthened: it.lengthened_count, left: it.left_count,
                    kept_without_an_end: it.unending_count, given_an_end: it.ending_count,
                ];
                globals.output().print_json_or_text(&cells::json_with_extra_key(&it, "version", version), |page| {
                    let would_be_refused = cell::message_from_wire(&it.refusal, &it.refusal_typed);
                    page.write_fields(fields![profile: it.name, version, would_be_refused]);
                    page.write_table_if_any(&it.units, &columns);
                })
            }
            Self::Propose { file } => {
                let (text, _) = read_checked(&file)?;
                let request = request!(ProposeProfileRequest { toml: text });
                let proposal = globals.connect_client(UsualRole::Security)?.sign_and_ask(request).await?.proposal;
                print_proposal_summary(globals.output(), &proposal.unwrap_or_default())
            }
            Self::Approve { name, record } => {
                let client = globals.connect_client(UsualRole::Legal)?;
                let request = request!(ApproveProfileRequest { name: &name, proposal_record_seq: record });
                print_proposal_summary(
                    globals.output(),
                    &client.sign_and_ask(request).await?.proposal.unwrap_or_default(),
                )
            }
            Self::Withdraw { name, reason } => {
                let request = request!(WithdrawProfileRequest { name: &name, reason });
                let record_seq = globals.connect_client(UsualRole::Security)?.ask(request).await?.record_seq;
                shown::print_change_and_record(globals, "profile", name, record_seq)
            }
        }
    }
}

async fn print_profiles(globals: &Globals) -> Result<(), Failure> {
    let client = globals.connect_client(UsualRole::Security)?;
    let profiles = client.ask(ListProfilesRequest {}).await?.profiles;
    let waiting = client.ask(ListProposalsRequest {}).await?.proposals;
    let proposal = |name: &str| waiting.iter().find(|proposal| proposal.name == name);
    // A profile that is only proposed has a name and no version yet.
    let new = waiting.iter().filter(|proposal| profiles.iter().all(|profile| profile.name != proposal.name));
    let new = new.map(|proposal| request!(ProfileSummary { name: &proposal.name }));
    let listed: Vec<_> = profiles.iter().cloned().chain(new).collect();
    let columns = columns![it: ProfileSummary;
        profile: it.name, version: Some(it.version).filter(|version| *version > 0), agency, regulation,
        effective: it.effective_on, floor: cell::code("floor", &it.floor), waiting: proposal(&it.name).map(describe_proposal_state),
    ];
    shown::print_rows_with_custom_json(globals, &listed, &columns, |it| {
        let mut json =
            if it.version > 0 { json::message_to_json(it) } else { json!({ "name": it.name, "version": null }) };
        json["waiting"] = proposal(&it.name).map(proposal_json).into();
        json
    })
}

async fn show_proposed_toml(globals: &Globals, name: &ProfileName) -> Result<(), Failure> {
    let waiting = globals.connect_client(UsualRole::Security)?.ask(ListProposalsRequest {}).await?.proposals;
    let Some(proposal) = waiting.iter().find(|proposal| proposal.name == name.as_str()) else {
        return Err(Failure::failed(msg!("profile-no-pending-version", profile = name)));
    };
    let output = globals.output();
    let mut json = proposal_json(proposal);
    json["toml"] = proposal.toml.clone().into();
    output.print_json_or_text(&json, |page| {
        let name = format!("# {}@{}", proposal.name, proposal.version);
        page.write_line(output.lang.join_with_colon(name, output.lang.render(&describe_proposal_state(proposal))));
        page.write_line(proposal.toml.trim_end());
    })
}

fn print_proposal_summary(output: Output, proposal: &Proposal) -> Result<(), Failure> {
    output.print_json_or_text(&proposal_json(proposal), |page| {
        let profile = format!("{}@{}", proposal.name, proposal.version);
        page.write_fields(fields![profile, record: proposal.record_seq, state: describe_proposal_state(proposal)]);
    })
}

/// Where a version that waits stands, in words.
fn describe_proposal_state(proposal: &Proposal) -> Message {
    let Proposal { version, proposed_by, approved_by, record_seq, .. } = proposal;
    match proposal.effective_at_unix_ms {
        Some(at) => msg!("profile-version-approved-by", version, person = approved_by, time = UnixMillis(at)),
        None => msg!("profile-version-proposed-by", version, person = proposed_by, record = record_seq),
    }
}

fn proposal_json(proposal: &Proposal) -> Value {
    json::message_to_json(&Proposal { toml: String::new(), ..proposal.clone() })
}

fn print_check_report(
    output: Output,
    profile: &profile::Profile,
    quotations: Option<&[Quotation]>,
) -> Result<(), Failure> {
    let explained = explain::describe_stated_values(profile);
    let left = explain::list_open_values(profile);
    let mut json = check_report_json(profile, &explained, &left);
    if let Some(quotations) = quotations {
        json["quotations"] = text::quotations_json(quotations);
    }
    output.print_json_or_text(&json, |page| {
        page.write_fields(fields![profile; profile: profile.name, agency]);
        page.write_line("");
        for StatedValue { place, text, source } in &explained {
            page.write_line(output.lang.join_with_colon(place, output.lang.render(text)));
            page.write_line(format!("    {}", citation_line(output, source)));
        }
        page.write_line("");
        page.write_message(msg!("label-profile-left-open"));
        for OpenValue { place, text, source } in &left {
            page.write_line(output.lang.join_with_colon(place, output.lang.render(text)));
            match source.as_ref().filter(|source| !source.rule.is_empty() || !source.note.is_empty()) {
                Some(source) => page.write_line(format!("    {}", citation_line(output, source))),
                None => page.write_line(format!("    {}", output.lang.render(&msg!("profile-topic-not-mentioned")))),
            }
        }
        let Some(quotations) = quotations else { return };
        let found = quotations.iter().filter(|one| one.missing.is_none()).count();
        page.write_line("");
        page.write_message(msg!("profile-quotations-found", found, total = quotations.len()));
        for (place, missing) in quotations.iter().filter_map(|one| Some((&one.place, one.missing.as_ref()?))) {
            page.write_line(output.lang.join_with_colon(place, output.lang.render(&msg!("label-quotation-not-found"))));
            page.write_line(format!("    {missing}"));
        }
    })
}

/// Rule, words and note of a value on one line.
fn citation_line(output: Output, source: &profile::Source) -> String {
    let interpreted = output.lang.render(&msg!("label-stricter-reading"));
    let parts = [
        source.rule.as_str(),
        source.article.as_str(),
        if source.interpreted { &interpreted } else { "" },
        source.note.as_str(),
    ];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
}

fn check_report_json(profile: &profile::Profile, explained: &[StatedValue], left: &[OpenValue]) -> Value {
    let acts: serde_json::Map<_, _> = profile
        .acts
        .iter()
        .map(|(act, rules)| (act.name().to_owned(), rules.iter().map(rule_json).collect::<Vec<_>>().into()))
        .collect();
    let refused: Vec<_> =
        RequestAct::ALL.into_iter().filter(|act| !profile.acts.contains_key(act)).map(RequestAct::name).collect();
    let source = |source: &profile::Source| {
        json!({
            "rule": source.rule,
            "article": source.article,
            "interpreted": source.interpreted,
            "note": source.note,
        })
    };
    let said = |line: &StatedValue| json!({ "place": line.place, "zh": Lang::Zh.render(&line.text), "en": line.text.render_english(), "source": source(&line.source) });
    let open = |left: &OpenValue| json!({ "place": left.place, "zh": Lang::Zh.render(&left.text), "en": left.text.render_english(), "source": left.source.as_ref().map(source) });
    json!({
        "name": profile.name.as_str(),
        "agency": profile.agency,
        "floor_months": profile.floor.as_ref().map(|floor| floor.months),
        "acts": acts,
        "refused_acts": refused,
        "values": explained.iter().map(said).collect::<Vec<_>>(),
        "left_open": left.iter().map(open).collect::<Vec<_>>(),
    })
}

fn rule_json(rule: &acts::ActRule) -> Value {
    let names = |roles: &[strongroom_types::Role]| roles.iter().map(|role| role.name()).collect::<Vec<_>>();
    json!({
        "purpose": rule.purpose.as_ref().map(|purpose| &purpose.code),
        "requesters": names(&rule.requesters),
        "approvers": rule.approvers.to_message().render_frozen_wording(),
        "executors": names(&rule.executors),
        "fields": rule.fields,
        "register": rule.registered,
        "recipients": rule.recipients.iter().map(|kind| kind.name()).collect::<Vec<_>>(),
        "valid_days": rule.valid_days,
        "uses": rule.uses,
        "rule": rule.source.rule,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_mistake_of_a_file_is_told_where_an_editor_finds_it() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("city.toml");
        let text =
            "name = \"city\"\nagency = \"局\"\n[floor]\nmonths = 0\nrule = \"x\"\n[standing-view]\nroles = [\"ops\"]\n";
        std::fs::write(&file, text).expect("writes");
        let failure = read_checked(&file).expect_err("four mistakes");
        let message = failure.message().render_english();
        let lines: Vec<_> = message.lines().collect();
        let at = |line: &str| format!("{}:{line}", file.display());
        assert!(lines[0].starts_with(&at("4:10: floor.months: takes 1 to 1200")), "{lines:?}");
        assert!(lines.iter().any(|line| line.starts_with(&at("7:9: standing-view.roles: ops may never"))), "{lines:?}");
        assert_eq!(failure.exit_code(), 1);
    }
}
