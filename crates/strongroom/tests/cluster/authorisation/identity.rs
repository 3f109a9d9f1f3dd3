//! The calls about consoles, passkeys and logins, for the table in `calls`.

use bytes::Bytes;
use strongroom_profile::act::Act;
use strongroom_proto::identity::{
    CloseLoginRequest, ConfirmPasskeyRequest, DisownAssentRequest, InvitePasskeyRequest, ListAccountsRequest,
    ListAssentsRequest, ListPasskeysRequest, ListPeopleRequest, OfferPasskeyRequest, OpenLoginRequest,
    OpenSsoLoginRequest, PlanSigningRequest, RegisterPasskeyRequest, RevokePasskeyRequest, SetConsolesRequest,
    ShowConsolesRequest, ShowDecisionTextRequest, ShowInvitationRequest, WhoAmIRequest,
};
use strongroom_proto::rpc::Call as _;

use crate::authorisation::calls::{Call, row};

const DIGEST: Bytes = Bytes::from_static(&[0xee; 32]);

pub(crate) fn rows() -> Vec<Call> {
    vec![
        row(WhoAmIRequest::PATH, Act::WhoAmI, |_| WhoAmIRequest {}),
        row(ListPeopleRequest::PATH, Act::PeopleList, |_| ListPeopleRequest {}),
        row(ShowConsolesRequest::PATH, Act::ConsoleShow, |_| ShowConsolesRequest {}),
        row(PlanSigningRequest::PATH, Act::WhoAmI, |_| PlanSigningRequest::default()),
        row(ShowDecisionTextRequest::PATH, Act::WhoAmI, |_| ShowDecisionTextRequest::default()),
        row(ListPasskeysRequest::PATH, Act::PasskeyList, |_| ListPasskeysRequest::default()),
        row(ListAssentsRequest::PATH, Act::AssentList, |_| ListAssentsRequest::default()),
        row(SetConsolesRequest::PATH, Act::ConsoleSet, |key| SetConsolesRequest {
            idempotency_key: key,
            ..Default::default()
        }),
        row(OpenLoginRequest::PATH, Act::LoginOpen, |key| OpenLoginRequest {
            idempotency_key: key,
            token_sha256: DIGEST,
        }),
        row(OpenSsoLoginRequest::PATH, Act::LoginSso, |key| OpenSsoLoginRequest {
            idempotency_key: key,
            token_sha256: DIGEST,
            ..Default::default()
        }),
        row(ListAccountsRequest::PATH, Act::SsoList, |_| ListAccountsRequest::default()),
        row(CloseLoginRequest::PATH, Act::LoginClose, |key| CloseLoginRequest { idempotency_key: key }),
        row(InvitePasskeyRequest::PATH, Act::PasskeyInvite, |key| InvitePasskeyRequest {
            idempotency_key: key,
            principal_id: nobody(),
            code: code(),
        }),
        row(OfferPasskeyRequest::PATH, Act::PasskeyOffer, |key| OfferPasskeyRequest {
            idempotency_key: key,
            principal_id: nobody(),
            code: code(),
            ..Default::default()
        }),
        row(RegisterPasskeyRequest::PATH, Act::PasskeyRegister, |key| RegisterPasskeyRequest {
            idempotency_key: key,
            principal_id: nobody(),
            key_hash: DIGEST,
        }),
        row(ConfirmPasskeyRequest::PATH, Act::PasskeyConfirm, |key| ConfirmPasskeyRequest {
            idempotency_key: key,
            principal_id: nobody(),
            key_hash: DIGEST,
        }),
        row(RevokePasskeyRequest::PATH, Act::PasskeyRevoke, |key| RevokePasskeyRequest {
            idempotency_key: key,
            key_hash: DIGEST,
            reason: "lost".to_owned(),
        }),
        row(DisownAssentRequest::PATH, Act::AssentDisown, |key| DisownAssentRequest {
            idempotency_key: key,
            assent_record_seq: 0,
            reason: "not mine".to_owned(),
        }),
        row(ShowInvitationRequest::PATH, Act::PasskeyOffer, |_| ShowInvitationRequest { code: code() }),
    ]
}

fn nobody() -> String {
    "nobody".to_owned()
}

fn code() -> String {
    "0".repeat(12)
}
