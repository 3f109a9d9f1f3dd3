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

use crate::authorisation::calls::{Call, build_call};

const DIGEST: Bytes = Bytes::from_static(&[0xee; 32]);

pub(crate) fn identity_calls() -> Vec<Call> {
    vec![
        build_call(WhoAmIRequest::PATH, Act::WhoAmI, |_| WhoAmIRequest {}),
        build_call(ListPeopleRequest::PATH, Act::PeopleList, |_| ListPeopleRequest {}),
        build_call(ShowConsolesRequest::PATH, Act::ConsoleShow, |_| ShowConsolesRequest {}),
        build_call(PlanSigningRequest::PATH, Act::WhoAmI, |_| PlanSigningRequest::default()),
        build_call(ShowDecisionTextRequest::PATH, Act::WhoAmI, |_| ShowDecisionTextRequest::default()),
        build_call(ListPasskeysRequest::PATH, Act::PasskeyList, |_| ListPasskeysRequest::default()),
        build_call(ListAssentsRequest::PATH, Act::AssentList, |_| ListAssentsRequest::default()),
        build_call(SetConsolesRequest::PATH, Act::ConsoleSet, |key| SetConsolesRequest {
            idempotency_key: key,
            ..Default::default()
        }),
        build_call(OpenLoginRequest::PATH, Act::LoginOpen, |key| OpenLoginRequest {
            idempotency_key: key,
            token_sha256: DIGEST,
        }),
        build_call(OpenSsoLoginRequest::PATH, Act::LoginSso, |key| OpenSsoLoginRequest {
            idempotency_key: key,
            token_sha256: DIGEST,
            ..Default::default()
        }),
        build_call(ListAccountsRequest::PATH, Act::SsoList, |_| ListAccountsRequest::default()),
        build_call(CloseLoginRequest::PATH, Act::LoginClose, |key| CloseLoginRequest { idempotency_key: key }),
        build_call(InvitePasskeyRequest::PATH, Act::PasskeyInvite, |key| InvitePasskeyRequest {
            idempotency_key: key,
            principal_id: unknown_person_name(),
            code: dummy_code(),
        }),
        build_call(OfferPasskeyRequest::PATH, Act::PasskeyOffer, |key| OfferPasskeyRequest {
            idempotency_key: key,
            principal_id: unknown_person_name(),
            code: dummy_code(),
            ..Default::default()
        }),
        build_call(RegisterPasskeyRequest::PATH, Act::PasskeyRegister, |key| RegisterPasskeyRequest {
            idempotency_key: key,
            principal_id: unknown_person_name(),
            key_hash: DIGEST,
        }),
        build_call(ConfirmPasskeyRequest::PATH, Act::PasskeyConfirm, |key| ConfirmPasskeyRequest {
            idempotency_key: key,
            principal_id: unknown_person_name(),
            key_hash: DIGEST,
        }),
        build_call(RevokePasskeyRequest::PATH, Act::PasskeyRevoke, |key| RevokePasskeyRequest {
            idempotency_key: key,
            key_hash: DIGEST,
            reason: "lost".to_owned(),
        }),
        build_call(DisownAssentRequest::PATH, Act::AssentDisown, |key| DisownAssentRequest {
            idempotency_key: key,
            assent_record_seq: 0,
            reason: "not mine".to_owned(),
        }),
        build_call(ShowInvitationRequest::PATH, Act::PasskeyOffer, |_| ShowInvitationRequest { code: dummy_code() }),
    ]
}

fn unknown_person_name() -> String {
    "nobody".to_owned()
}

fn dummy_code() -> String {
    "0".repeat(12)
}
