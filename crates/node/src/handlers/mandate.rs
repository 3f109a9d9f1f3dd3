//! Mandates. `custody::request::mandate` decides who may give them and where they apply.

use strongroom_custody::request::mandate::{MANDATES, Mandate, MandateKind, MandateScope, MandatesRow};
use strongroom_profile::acts::RequestAct;
use strongroom_proto::mandate::{Mandate as WireMandate, *};

use super::prelude::*;

service! { mandate_service_server::MandateService, caller, asked;
    appoint_deputy(AppointDeputyRequest) records GiveMandate {
        kind: MandateKind::Appointment,
        holder: convert::parse_text("holder", &asked.holder)?,
        role: Role::Head,
        scope: parse_scope(asked.scope)?,
        from: convert::parse_optional_instant("from_unix_ms", asked.from_unix_ms)?,
        until: convert::parse_instant("until_unix_ms", asked.until_unix_ms)?,
        document: asked.document,
    };
    delegate_right(DelegateRightRequest) records GiveMandate {
        kind: MandateKind::Delegation,
        holder: convert::parse_text("holder", &asked.holder)?,
        role: convert::parse_text("role", &asked.role)?,
        scope: parse_scope(asked.scope)?,
        from: convert::parse_optional_instant("from_unix_ms", asked.from_unix_ms)?,
        until: convert::parse_instant("until_unix_ms", asked.until_unix_ms)?,
        document: asked.document,
    };
    list_mandates(ListMandatesRequest) => caller.read_authorized(Act::MandateList, asked, list).await?;
}

/// Lists the mandates of one holder, or of all holders in order.
fn list(look: &ReadContext<'_>, asked: ListMandatesRequest) -> Result<ListMandatesResponse, Stop> {
    let now = look.now()?;
    if let Some(holder) = convert::parse_optional_text::<PrincipalId>("holder", &asked.holder)? {
        let row = MANDATES.read(look.rows, &holder)?.unwrap_or_default();
        return Ok(ListMandatesResponse {
            mandates: mandates_to_wire(holder.as_str(), &row, now),
            ..Default::default()
        });
    }
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let (mandates, next_page_token) = page.fill_from_table(look.rows, &MANDATES, &(), |key, row| {
        // The key is the holder's name, terminated by a zero byte.
        Ok(mandates_to_wire(String::from_utf8_lossy(key).trim_end_matches('\0'), &row, now))
    })?;
    Ok(ListMandatesResponse { mandates, next_page_token })
}

fn parse_scope(scope: Option<Scope>) -> Result<MandateScope, Refusal> {
    let scope = scope.unwrap_or_default();
    let act = |name: &String| {
        convert::parse_choice_by_name("scope.acts", name, RequestAct::from_name, &RequestAct::ALL.map(RequestAct::name))
    };
    Ok(MandateScope {
        acts: scope.acts.iter().map(act).collect::<Result<_, _>>()?,
        unit: convert::parse_optional_text("scope.unit_id", &scope.unit_id)?,
        profile: convert::parse_optional_text("scope.profile", &scope.profile)?,
    })
}

fn mandates_to_wire(holder: &str, row: &MandatesRow, now: UnixMillis) -> Vec<WireMandate> {
    let one = |mandate: &Mandate| {
        let MandateScope { acts, unit, profile } = &mandate.scope;
        WireMandate {
            holder: holder.to_owned(),
            record_seq: mandate.seq.0,
            kind: mandate.kind.name().to_owned(),
            role: mandate.role.to_string(),
            scope: Some(Scope {
                acts: acts.iter().map(|act| act.name().to_owned()).collect(),
                unit_id: text_or_empty(unit.as_ref()),
                profile: text_or_empty(profile.as_ref()),
            }),
            from_unix_ms: mandate.from.0,
            until_unix_ms: mandate.until.0,
            document: mandate.document.clone(),
            given_by: mandate.given_by.to_string(),
            state: mandate.state_name(now).to_owned(),
            confirmed_by: text_or_empty(mandate.confirmed.as_ref().map(|step| &step.by)),
            revoked_by: text_or_empty(mandate.revoked.as_ref().map(|end| &end.by)),
            revocation: text_or_empty(mandate.revoked.as_ref().map(|end| &end.reason)),
        }
    };
    row.mandates.iter().map(one).collect()
}
