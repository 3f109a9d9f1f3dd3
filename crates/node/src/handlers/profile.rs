//! Profile versions: proposals, approvals and previews.

use strongroom_custody::{
    base::check::every,
    organisation::{
        preview::{self, ProfileEffectCounts},
        proposal::{self, PROPOSALS, ProposalRow},
    },
    registers::access::whole_agency,
};
use strongroom_engine::Snapshot;
use strongroom_machine::error::broken;
use strongroom_profile::Profile;
use strongroom_proto::profile::*;
use strongroom_types::{ProfileName, ToMessage};

use super::{admin::small, prelude::*};

service! { profile_service_server::ProfileService, caller, asked;
    propose_profile(ProposeProfileRequest) => propose(caller, asked).await?;
    approve_profile(ApproveProfileRequest) => {
        let (profile, proposal) = (name(&asked.name)?, RecordSeq(asked.proposal_record_seq));
        caller.record(ApproveProfile { profile: profile.clone(), proposal }).await?;
        Response { proposal: Some(waiting(&caller, &profile).await?) }
    };
    preview_profile(PreviewProfileRequest) => {
        let profile = caller.look(Act::ProfilePreview, asked, proposed).await?;
        let rows = caller.rows().await?;
        tokio::task::spawn_blocking(move || preview(&rows, &profile)).await.map_err(broken)??
    };
    list_proposals(ListProposalsRequest) => caller.look(Act::ProfileShow, asked, proposals).await?;
}

async fn propose(caller: Caller, asked: ProposeProfileRequest) -> Result<ProposeProfileResponse, Stop> {
    // Refuse a text that is too long here, before it is written to every voter's log.
    if asked.toml.len() > strongroom_profile::TEXT_BYTES_MAX {
        let told = msg!("profile-toml-field-too-long", max = strongroom_profile::TEXT_BYTES_MAX);
        return Err(Refusal::invalid(told).into());
    }
    let name = Profile::from_toml(&asked.toml).ok().map(|profile| profile.name);
    caller.record(ProposeProfile { toml: asked.toml }).await?;
    let name = name.ok_or_else(|| unexpected(&"a proposal without a name"))?;
    Ok(ProposeProfileResponse { proposal: Some(waiting(&caller, &name).await?) })
}

async fn waiting(caller: &Caller, profile: &ProfileName) -> Result<Proposal, Stop> {
    Ok(message(&proposal::waiting(&*caller.rows().await?, profile)?))
}

/// A preview counts the items of every unit, so only agency-wide callers may ask for one.
fn proposed(look: &ReadContext<'_>, asked: PreviewProfileRequest) -> Result<Profile, Stop> {
    whole_agency(&look.principal)?;
    Profile::from_toml(&asked.toml).map_err(|mistakes| Refusal::invalid(mistakes.to_message()).into())
}

fn proposals(look: &ReadContext<'_>, _: ListProposalsRequest) -> Result<ListProposalsResponse, Stop> {
    Ok(ListProposalsResponse { proposals: every(&PROPOSALS, look.rows)?.iter().map(message).collect() })
}

/// Scans every stored item in one consistent snapshot.
fn preview(rows: &Snapshot, profile: &Profile) -> Result<PreviewProfileResponse, Stop> {
    let rows: &dyn Rows = &**rows;
    let (version, refusal) = match proposal::check_next(rows, profile) {
        Ok(version) => (small(version), Message::none()),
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
    let units = preview::effects(rows, profile)?.into_iter().map(effects).collect();
    Ok(PreviewProfileResponse {
        name: profile.name.to_string(),
        version,
        units,
        refusal: refusal.english(),
        refusal_typed: typed::one(&refusal),
    })
}

fn name(text: &str) -> Result<ProfileName, Refusal> {
    convert::parsed("name", text)
}

fn message(row: &ProposalRow) -> Proposal {
    let approval = row.approval.as_ref();
    Proposal {
        name: row.profile.name.to_string(),
        version: small(row.version),
        toml: row.toml.clone(),
        proposed_by: row.proposed_by.to_string(),
        proposed_at_unix_ms: row.proposed_at.0,
        record_seq: row.seq.0,
        approved_by: text(approval.map(|approval| &approval.approver)),
        effective_at_unix_ms: approval.map(|approval| approval.effective_at.0),
    }
}
