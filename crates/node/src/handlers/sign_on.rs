//! Single sign-on. This node verifies the signature of an ID token, and the rules judge its claims.

use strongroom_custody::{
    base::step::RoleStepRow,
    organisation::sign_on::{self, token_refusal},
    registers::{
        access::{self, PRINCIPALS},
        provider::{self, ACCOUNTS, ACCOUNTS_BY_PERSON},
        two_person,
    },
};
use strongroom_net::openid::{Claims, Discovery};
use strongroom_proto::identity::*;
use strongroom_types::states::AccountState;

use super::prelude::*;

pub(super) async fn log_in_with_id_token(caller: Caller, asked: OpenSsoLoginRequest) -> Result<u64, Stop> {
    let provider = caller.read_authorized(Act::LoginSso, (), |look, ()| sign_on::admitted_provider(look.rows)).await?;
    let token = convert::parse_fixed_bytes("token_sha256", &asked.token_sha256)?;
    let found = Discovery::fetch_and_validate(&provider.issuer).await?;
    let keys = found.fetch_signing_keys().await?;
    let command = async {
        let claims = Claims::verify_token(&asked.id_token, &keys)?;
        let authenticated_at = (!provider.without_auth_time).then(|| claims.claim_as_time("auth_time"));
        Ok::<_, Message>(OpenSsoLogin {
            token,
            origin: asked.origin,
            issuer: claims.claim_as_text("iss")?,
            client_id: claims.authorized_client_id().ok_or_else(|| msg!("sso-token-foreign"))?.to_owned(),
            nonce: claims.claim_as_text("nonce")?,
            issued_at: claims.valid_from()?,
            expires_at: claims.claim_as_time("exp")?,
            authenticated_at: authenticated_at.transpose().map_err(|_| msg!("sso-auth-time-missing"))?,
            account: claims.resolve_account(&provider.claim, (&found, &keys), &asked.access_token).await?,
            claim: provider.claim,
        })
    };
    match command.await {
        Ok(command) => caller.commit_without_login(command.into()).await,
        Err(why) => Err(caller.count_refusal_without_login(Act::LoginSso, token_refusal(why))),
    }
}

/// The provider that is admitted, and the one whose first signature still counts.
pub(super) fn admitted_and_proposed_provider(
    rows: &dyn Rows,
    now: UnixMillis,
) -> Result<(Option<Provider>, Option<Provider>), RowError> {
    let message =
        |AdmitProvider { issuer, client_id, claim, name, without_auth_time }, steps: &[RoleStepRow]| Provider {
            issuer,
            client_id,
            claim,
            name,
            without_auth_time,
            signed_by: to_strings(steps.iter().map(|step| &step.by)),
        };
    let row = provider::read_providers_row(rows)?;
    let proposed = match row.proposed {
        Some((said, first)) if two_person::is_first_signature_valid(rows, &first, now)? => {
            Some(message(said, &[first]))
        }
        Some(_) | None => None,
    };
    Ok((row.admitted.map(|(said, steps)| message(said, &steps)), proposed))
}

pub(super) fn list_accounts(look: &ReadContext<'_>, asked: ListAccountsRequest) -> Result<ListAccountsResponse, Stop> {
    let rows = look.rows;
    let admitted = provider::read_providers_row(look.rows)?.admitted;
    let (accounts, next_page_token) = Page::from_request(asked.page_size, &asked.page_token).fill_from_table(
        rows,
        &ACCOUNTS_BY_PERSON,
        &(),
        |_, key| {
            let Some(link) = ACCOUNTS.read(rows, &key)? else { return Ok(None) };
            let person = PRINCIPALS.read(rows, &link.person)?;
            let Some(person) = person
                .filter(|row| access::check_rights_over_unit_or_agency(&look.principal, row.unit.as_ref()).is_ok())
            else {
                return Ok(None);
            };
            let is_current = admitted.as_ref().is_some_and(|(provider, _)| provider.account_key(&link.account) == key);
            let state = match (is_current && person.revoked_at.is_none(), &link.confirmed) {
                (false, _) => AccountState::Idle.name(),
                (true, None) => AccountState::Unconfirmed.name(),
                (true, Some(_)) => AccountState::Linked.name(),
            };
            Ok(Some(Account {
                principal_id: person.id.to_string(),
                account: link.account,
                state: state.to_owned(),
                linked_by: link.linked.by.to_string(),
                confirmed_by: text_or_empty(link.confirmed.map(|step| step.by)),
            }))
        },
    )?;
    Ok(ListAccountsResponse { accounts, next_page_token })
}
