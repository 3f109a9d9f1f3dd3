//! Single sign-on. This node verifies the signature of an ID token, and the rules judge its claims.

use strongroom_custody::{
    base::step::RoleStepRow,
    organisation::sign_on::{self, token_refused},
    registers::{
        access::{self, PRINCIPALS},
        provider::{self, ACCOUNTS, ACCOUNTS_BY_PERSON},
        two_person,
    },
};
use strongroom_net::openid::{Claims, Discovery};
use strongroom_proto::identity::*;

use super::prelude::*;

pub(super) async fn open(caller: Caller, asked: OpenSsoLoginRequest) -> Result<u64, Stop> {
    let provider = caller.look(Act::LoginSso, (), |look, ()| sign_on::admitted(look.rows)).await?;
    let token = convert::fixed("token_sha256", &asked.token_sha256)?;
    let found = Discovery::of(&provider.issuer).await?;
    let keys = found.keys().await?;
    let command = async {
        let claims = Claims::verified(&asked.id_token, &keys)?;
        let authenticated_at = (!provider.without_auth_time).then(|| claims.time("auth_time"));
        Ok::<_, Message>(OpenSsoLogin {
            token,
            origin: asked.origin,
            issuer: claims.text("iss")?,
            client_id: claims.client().ok_or_else(|| msg!("sso-token-foreign"))?.to_owned(),
            nonce: claims.text("nonce")?,
            issued_at: claims.issued_at()?,
            expires_at: claims.time("exp")?,
            authenticated_at: authenticated_at.transpose().map_err(|_| msg!("sso-auth-time-missing"))?,
            account: claims.account(&provider.claim, (&found, &keys), &asked.access_token).await?,
            claim: provider.claim,
        })
    };
    match command.await {
        Ok(command) => caller.record_for_stranger(command.into()).await,
        Err(why) => Err(caller.refuse_stranger(Act::LoginSso, token_refused(why))),
    }
}

/// The provider that is admitted, and the one whose first signature still counts.
pub(super) fn providers(rows: &dyn Rows, now: UnixMillis) -> Result<(Option<Provider>, Option<Provider>), RowError> {
    let message =
        |AdmitProvider { issuer, client_id, claim, name, without_auth_time }, steps: &[RoleStepRow]| Provider {
            issuer,
            client_id,
            claim,
            name,
            without_auth_time,
            signed_by: texts(steps.iter().map(|step| &step.by)),
        };
    let row = provider::read(rows)?;
    let proposed = match row.proposed {
        Some((said, first)) if two_person::counts(rows, &first, now)? => Some(message(said, &[first])),
        Some(_) | None => None,
    };
    Ok((row.admitted.map(|(said, steps)| message(said, &steps)), proposed))
}

pub(super) fn accounts(look: &ReadContext<'_>, asked: ListAccountsRequest) -> Result<ListAccountsResponse, Stop> {
    let (rows, admitted) = (look.rows, provider::read(look.rows)?.admitted);
    let (accounts, next_page_token) =
        Page::of(asked.page_size, &asked.page_token).fill(rows, &ACCOUNTS_BY_PERSON, &(), |_, key| {
            let Some(link) = ACCOUNTS.read(rows, &key)? else { return Ok(None) };
            let person = PRINCIPALS.read(rows, &link.person)?;
            let Some(person) = person.filter(|row| access::reaches(&look.principal, row.unit.as_ref()).is_ok()) else {
                return Ok(None);
            };
            let is_current = admitted.as_ref().is_some_and(|(provider, _)| provider.key_of(&link.account) == key);
            let state = match (is_current && person.revoked_at.is_none(), &link.confirmed) {
                (false, _) => "idle",
                (true, None) => "unconfirmed",
                (true, Some(_)) => "linked",
            };
            Ok(Some(Account {
                principal_id: person.id.to_string(),
                account: link.account,
                state: state.to_owned(),
                linked_by: link.linked.by.to_string(),
                confirmed_by: text(link.confirmed.map(|step| step.by)),
            }))
        })?;
    Ok(ListAccountsResponse { accounts, next_page_token })
}
