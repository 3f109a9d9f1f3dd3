//! The agency's OpenID provider, and which of its accounts is which person (`docs/dev/design/identity.md`).

use strongroom_types::{
    KeyHash, PrincipalId, RecordSeq, UnixMillis,
    rows::{RowError, Rows, Table},
};

use crate::base::{check::sha256, step::RoleStepRow};

const PROVIDERS: Table<(), ProvidersRow> = Table::new(138, "providers");

/// Links by [`AdmitProvider::account_key`] their account.
pub const ACCOUNTS: Table<KeyHash, AccountRow> = Table::new(139, "accounts");

/// An index over [`ACCOUNTS`]: a person has one link at most.
pub const ACCOUNTS_BY_PERSON: Table<PrincipalId, KeyHash> = Table::new(250, "accounts_by_person");

/// Admits a provider in place of any other. The security officer and the head each sign the same.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AdmitProvider {
    /// As its tokens write it.
    #[n(0)]
    pub issuer: String,
    /// The name under which it knows the consoles.
    #[n(1)]
    pub client_id: String,
    /// The claim that names an account.
    #[n(2)]
    pub claim: String,
    /// What the login page calls it.
    #[n(3)]
    pub name: String,
    /// The signers do without the proof that it asked who is there.
    #[n(4)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub without_auth_time: bool,
}

impl AdmitProvider {
    /// The same name is another account at another provider, or under another claim.
    #[must_use]
    pub fn account_key(&self, account: &str) -> KeyHash {
        KeyHash::new(sha256(["strongroom account v1", &self.issuer, &self.claim, account].join("\n").as_bytes()))
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ProvidersRow {
    /// With both steps.
    #[n(0)]
    pub admitted: Option<(AdmitProvider, [RoleStepRow; 2])>,
    #[n(1)]
    pub proposed: Option<(AdmitProvider, RoleStepRow)>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AccountRow {
    #[n(0)]
    pub person: PrincipalId,
    #[n(1)]
    pub account: String,
    #[n(2)]
    pub linked: RoleStepRow,
    /// Only with this does it log in.
    #[n(3)]
    pub confirmed: Option<RoleStepRow>,
    /// The latest `auth_time` that has opened a login, by the provider's clock.
    #[n(4)]
    pub spent: Option<UnixMillis>,
}

pub fn read_providers_row(rows: &(impl Rows + ?Sized)) -> Result<ProvidersRow, RowError> {
    Ok(PROVIDERS.read(rows, &())?.unwrap_or_default())
}

pub(crate) fn write_providers_row(rows: &mut dyn Rows, row: &ProvidersRow) {
    PROVIDERS.write(rows, &(), row);
}

/// Whether the provider and this link have counted without a break since the record of a login.
pub(crate) fn vouches_for_login(
    rows: &(impl Rows + ?Sized),
    account: &KeyHash,
    login: RecordSeq,
) -> Result<bool, RowError> {
    let confirmed = ACCOUNTS.read(rows, account)?.and_then(|row| row.confirmed);
    Ok(confirmed.is_some_and(|step| step.seq < login)
        && read_providers_row(rows)?.admitted.is_some_and(|(_, [_, last])| last.seq < login))
}
