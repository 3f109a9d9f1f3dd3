//! Profile versions: proposals, approvals and previews.

use strongroom_custody::{
    base::check::all_rows,
    organisation::{
        preview::{self, ProfileEffectCounts},
        proposal::{self, PROPOSALS, ProposalRow},
    },
    registers::access::require_agency_wide,
};
use strongroom_engine::Snapshot;
use strongroom_machine::error::internal_refusal;
use strongroom_profile::Profile;
use strongroom_proto::profile::*;
use strongroom_types::{ProfileName, ToMessage};

use super::{admin::version_to_u32, prelude::*};

service! { profile_service_server::ProfileService, caller, asked;
    propose_profile(ProposeProfileRequest) => propose(caller, asked).await?;
    approve_profile(ApproveProfileRequest) => {
        let profile = parse_profile_name(&asked.name)?;
        let proposal = RecordSeq(asked.proposal_record_seq);
        caller.commit_for_record_seq(ApproveProfile { profile: profile.clone(), proposal }).await?;
        Response { proposal: Some(read_pending_proposal(&caller, &profile).await?) }
    };
    preview_profile(PreviewProfileRequest) => {
        let profile = caller.read_authorized(Act::ProfilePreview, asked, parse_profile_to_preview).await?;
        let rows = caller.rows_without_access_check().await?;
        tokio::task::spawn_blocking(move || preview(&rows, &profile)).await.map_err(internal_refusal)??
    };
    list_proposals(ListProposalsRequest) => caller.read_authorized(Act::ProfileShow, asked, list_proposals).await?;
}

async fn propose(caller: Caller, asked: ProposeProfileRequest) -> Result<ProposeProfileResponse, Stop> {
    // Refuse a text that is too long here, before it is written to every voter's log.
    if asked.toml.len() > strongroom_profile::TEXT_BYTES_MAX {
        let told = msg!("profile-toml-field-too-long", max = strongroom_profile::TEXT_BYTES_MAX);
        return Err(Refusal::invalid(told).into());
    }
    let name = Profile::from_toml(&asked.toml).ok().map(|profile| profile.name);
    caller.commit_for_record_seq(ProposeProfile { toml: asked.toml }).await?;
    let name = name.ok_or_else(|| unexpected_answer_error(&"a proposal without a name"))?;
    Ok(ProposeProfileResponse { proposal: Some(read_pending_proposal(&caller, &name).await?) })
}

async fn read_pending_proposal(caller: &Caller, profile: &ProfileName) -> Result<Proposal, Stop> {
    Ok(proposal_to_wire(&proposal::read_waiting_version(&*caller.rows_without_access_check().await?, profile)?))
}

/// A preview counts the items of every unit, so only agency-wide callers may ask for one.
fn parse_profile_to_preview(look: &ReadContext<'_>, asked: PreviewProfileRequest) -> Result<Profile, Stop> {
    require_agency_wide(&look.principal)?;
    Profile::from_toml(&asked.toml).map_err(|mistakes| Refusal::invalid(mistakes.to_message()).into())
}

fn list_proposals(look: &ReadContext<'_>, _: ListProposalsRequest) -> Result<ListProposalsResponse, Stop> {
    Ok(ListProposalsResponse { proposals: all_rows(&PROPOSALS, look.rows)?.iter().map(proposal_to_wire).collect() })
}

/// Scans every stored item in one consistent snapshot.
fn preview(rows: &Snapshot, profile: &Profile) -> Result<PreviewProfileResponse, Stop> {
    let rows: &dyn Rows = &**rows;
    let (version, refusal) = match proposal::check_and_number_next_version(rows, profile) {
        Ok(version) => (version_to_u32(version), Message::none()),
        Err(Stop::Refused(refusal)) => (
            0,
            msg!(
                "profile-preview-refusal",
                reason = Message::term(refusal.reason),
                message = refusal.message,
                remedy = refusal.remedy
            ),
        ),
        Err(stop @ Stop::Rows(_)) => return Err(stop),
    };
    let effects = |(unit, effects): (UnitId, ProfileEffectCounts)| UnitEffects {
        unit_id: unit.to_string(),
        lengthened_count: effects.lengthened,
        left_count: effects.left,
        unending_count: effects.unending,
        ending_count: effects.ending,
    };
    let units = preview::effects_per_unit(rows, profile)?.into_iter().map(effects).collect();
    Ok(PreviewProfileResponse {
        name: profile.name.to_string(),
        version,
        units,
        refusal: refusal.render_english(),
        refusal_typed: typed::message_to_wire(&refusal),
    })
}

fn parse_profile_name(text: &str) -> Result<ProfileName, Refusal> {
    convert::parse_text("name", text)
}

fn proposal_to_wire(row: &ProposalRow) -> Proposal {
    let approval = row.approval.as_ref();
    Proposal {
        name: row.profile.name.to_string(),
        version: version_to_u32(row.version),
        toml: row.toml.clone(),
        proposed_by: row.proposed_by.to_string(),
        proposed_at_unix_ms: row.proposed_at.0,
        record_seq: row.seq.0,
        approved_by: text_or_empty(approval.map(|approval| &approval.approver)),
        effective_at_unix_ms: approval.map(|approval| approval.effective_at.0),
    }
}
