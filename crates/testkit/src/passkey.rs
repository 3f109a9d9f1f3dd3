//! People with passkeys, without a browser: enrolment, login and decisions by the calls that a console makes.

mod key;

use strongroom_client::{Client, ClientError, LoginToken, SignableCall, generate_invitation_code};
use strongroom_proto::identity::{
    Assertion, ConfirmPasskeyRequest, InvitePasskeyRequest, OfferPasskeyRequest, RegisterPasskeyRequest,
    ShowConsolesRequest,
};

pub use key::{Algorithm, Passkey, Touched};

/// Gives `person` a new passkey: `security` invites and registers with a certificate, `console` passes on the offer, `second` confirms.
pub async fn enrol_new_passkey([security, console, second]: &[Client; 3], origin: &str, person: &str) -> Passkey {
    let mut passkey = Passkey::new(Algorithm::Es256);
    let code = generate_invitation_code();
    passkey.rp_id = console.ask(ShowConsolesRequest {}).await.expect("the consoles are told").rp_id;
    let invite = InvitePasskeyRequest { principal_id: person.to_owned(), code: code.clone(), ..Default::default() };
    security.sign_and_ask(invite).await.expect("the person is invited");
    let offer = OfferPasskeyRequest {
        code,
        principal_id: person.to_owned(),
        public_key: passkey.public_key.clone().into(),
        credential_id: passkey.credential.clone().into(),
        name: "USB".to_owned(),
        ..Default::default()
    };
    sign_and_send_decision(console, origin, &passkey, offer).await.expect("the passkey is offered");
    let key_hash = passkey.key_hash().to_vec().into();
    let register = RegisterPasskeyRequest { principal_id: person.to_owned(), key_hash, ..Default::default() };
    security.sign_and_ask(register.clone()).await.expect("the passkey is registered");
    let RegisterPasskeyRequest { idempotency_key, principal_id, key_hash } = register;
    second
        .sign_and_ask(ConfirmPasskeyRequest { idempotency_key, principal_id, key_hash })
        .await
        .expect("it is confirmed");
    passkey
}

/// Logs the owner of a passkey in at a console.
pub async fn log_in(console: &Client, origin: &str, passkey: &Passkey) -> LoginToken {
    let token = LoginToken::generate();
    sign_and_send_decision(console, origin, passkey, token.open_login_request())
        .await
        .expect("the person is logged in");
    token
}

/// Signs a decision with a passkey at `origin`, and sends it.
pub async fn sign_and_send_decision<Q: SignableCall>(
    client: &Client,
    origin: &str,
    passkey: &Passkey,
    request: Q,
) -> Result<Q::Answer, ClientError> {
    let key = generate_invitation_code().parse().expect("digits are a name");
    let now = client.now();
    let touched =
        passkey.sign(origin, &request.assent_by(client).await?.render_for_signing(client.cluster(), &key, now));
    let assertion = Assertion {
        signed_unix_ms: now.0,
        credential_id: passkey.credential.clone().into(),
        authenticator_data: touched.authenticator_data.into(),
        client_data: touched.client_data.into(),
        signature: touched.signature.into(),
    };
    client.send_passkey_signed(request, &key, &assertion).await
}
