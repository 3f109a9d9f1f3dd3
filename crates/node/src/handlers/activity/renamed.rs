//! Aliases for values that an earlier release accepted and that have since been renamed. They are translated before the
//! command is proposed, so the rules stay as they are.

use strongroom_custody::{
    base::step::Stop,
    field::activity::{ACTIVITIES, row::SetMoment},
    rulebook::in_force::profile_of_unit,
};

use crate::edge::Caller;

/// Release ce1cbef had a fixed list of reasons for delay, and said `elsewhere` where profiles say `away`.
pub(super) async fn translate_legacy_delay_code(caller: &Caller, mut command: SetMoment) -> Result<SetMoment, Stop> {
    if command.delay.as_deref() != Some("elsewhere") {
        return Ok(command);
    }
    let rows = caller.rows_without_access_check().await?;
    // The rules refuse an unknown activity, after they have checked the caller.
    let Some(activity) = ACTIVITIES.read(&*rows, &command.activity)? else { return Ok(command) };
    let profile = profile_of_unit(&*rows, &activity.unit)?;
    let knows = |code: &str| profile.ingest.iter().flat_map(|ingest| &ingest.exceptions).any(|one| one.code == code);
    if knows("away") && !knows("elsewhere") {
        command.delay = Some("away".to_owned());
    }
    Ok(command)
}
