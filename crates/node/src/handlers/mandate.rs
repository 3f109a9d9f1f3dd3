//! Mandates. `custody::request::mandate` decides who may give them and where they apply.

use strongroom_custody::request::mandate::{MANDATES, Mandate, MandateKind, MandateScope, MandatesRow};
use strongroom_profile::acts::RequestAct;
use strongroom_proto::mandate::{Mandate as WireMandate, *};

use super::prelude::*;

service! { mandate_service_server::MandateService, caller, asked;
    appoint_deputy(AppointDeputyRequest) records GiveMandate {
        kind: MandateKind::Appointment,
        holder: convert::parsed("holder", &asked.holder)?,
        role: Role::Head,
        scope: scope(asked.scope)?,
        from: convert::optional_instant("from_unix_ms", asked.from_unix_ms)?,
        until: convert::instant("until_unix_ms", asked.until_unix_ms)?,
        document: asked.document,
    };
    delegate_right(DelegateRightRequest) records GiveMandate {
        kind: MandateKind::Delegation,
        holder: convert::parsed("holder", &asked.holder)?,
        role: convert::parsed("role", &asked.role)?,
        scope: scope(asked.scope)?,
        from: convert::optional_instant("from_unix_ms", asked.from_unix_ms)?,
        until: convert::instant("until_unix_ms", asked.until_unix_ms)?,
        document: asked.document,
    };
    list_mandates(ListMandatesRequest) => caller.look(Act::MandateList, asked, list).await?;
}

/// Lists the mandates of one holder, or of all holders in order.
fn list(look: &ReadContext<'_>, asked: ListMandatesRequest) -> Result<ListMandatesResponse, Stop> {
    let now = look.now()?;
    if let Some(holder) = convert::optional_parsed::<PrincipalId>("holder", &asked.holder)? {
        let row = MANDATES.read(look.rows, &holder)?.unwrap_or_default();
        return Ok(ListMandatesResponse { mandates: shown(holder.as_str(), &row, now), ..Default::default() });
    }
    let page = Page::of(asked.page_size, &asked.page_token);
    let (mandates, next_page_token) = page.fill(look.rows, &MANDATES, &(), |key, row| {
        // The key is the holder's name, terminated by a zero byte.
        Ok(shown(String::from_utf8_lossy(key).trim_end_matches('\0'), &row, now))
    })?;
    Ok(ListMandatesResponse { mandates, next_page_token })
}

fn scope(scope: Option<Scope>) -> Result<MandateScope, Refusal> {
    let scope = scope.unwrap_or_default();
    let act = |name: &String| {
        convert::one_of("scope.acts", name, RequestAct::from_name, &RequestAct::ALL.map(RequestAct::name))
    };
    Ok(MandateScope {
        acts: scope.acts.iter().map(act).collect::<Result<_, _>>()?,
        unit: convert::optional_parsed("scope.unit_id", &scope.unit_id)?,
        profile: convert::optional_parsed("scope.profile", &scope.profile)?,
    })
}

fn shown(holder: &str, row: &MandatesRow, now: UnixMillis) -> Vec<WireMandate> {
    let one = |mandate: &Mandate| {
        let MandateScope { acts, unit, profile } = &mandate.scope;
        WireMandate {
            holder: holder.to_owned(),
            record_seq: mandate.seq.0,
            kind: mandate.kind.name().to_owned(),
            role: mandate.role.to_string(),
            scope: Some(Scope {
                acts: acts.iter().map(|act| act.name().to_owned()).collect(),
                unit_id: text(unit.as_ref()),
                profile: text(profile.as_ref()),
            }),
            from_unix_ms: mandate.from.0,
            until_unix_ms: mandate.until.0,
            document: mandate.document.clone(),
            given_by: mandate.given_by.to_string(),
            state: mandate.state_name(now).to_owned(),
            confirmed_by: text(mandate.confirmed.as_ref().map(|step| &step.by)),
            revoked_by: text(mandate.revoked.as_ref().map(|end| &end.by)),
            revocation: text(mandate.revoked.as_ref().map(|end| &end.reason)),
        }
    };
    row.mandates.iter().map(one).collect()
}
