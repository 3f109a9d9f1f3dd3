//! Passkeys through real consoles: enrolment, what attackers try with forms, cookies and signatures, and the two consoles.

use futures::future::BoxFuture;
use strongroom_client::{Client, ClientError, Context, SignableCall, generate_invitation_code};
use strongroom_proto::{rpc::Call, shape::Shape};
use strongroom_testkit::passkey::{Algorithm, Passkey};
use strongroom_types::DecisionText;

use crate::console::visitor::{Page, Visitor, encode_form_fields};
use crate::console::world::{World, block_on};

#[test]
fn a_passkey_acts_for_its_owner_alone_and_only_where_it_signed() {
    let world = World::up();
    let item = world.ingest_small_file("a.mp4");
    for hold in ["H1", "H2"] {
        world.cluster.run_expecting_success(&[
            "--as",
            "legal",
            "hold",
            "place",
            hold,
            "--authority",
            "法院",
            "--reason",
            "诉讼",
            "--item",
            &item,
        ]);
    }
    no_text_is_offered_unless_two_nodes_agree_on_it(&world);
    let head = enrol_passkey_by_cli(&world);
    let legal = enrol_passkey_in_browser(&world, &head);
    a_stolen_cookie_is_worth_nothing_at_another_console(&world, &legal);
    a_signed_login_cannot_be_used_again(&world, &head);
    a_foreign_page_sends_no_form(&world, &legal, &head);
    a_link_skips_no_preview_and_adds_nothing_unseen(&legal, &item);
    a_signature_counts_for_one_call_and_the_second_comes_through_another_console(&world, &legal, &head);
    not_signed_by_me_ends_the_key_and_tells_the_head(&world, &legal, &head);
    strangers_at_a_revoked_console_write_no_records(&world);

    let records = world.cluster.scratch_path("records.jsonl").display().to_string();
    world.cluster.run_expecting_success(&["ledger", "export", "--to", &records]);
    let found = world.cluster.run_for_json(&["ledger", "recompute", &records]);
    assert!(found["passkey_signatures"].as_u64() >= Some(10), "the auditor has verified them: {found}");
}

/// A decision whose text is another at every node, as if they lied.
#[derive(prost::Message)]
struct Disputed {}

impl Call for Disputed {
    type Answer = ();
    const PATH: &'static str = "";
    const SHAPE: &'static Shape = &Shape { name: "", fields: &[] };
}

impl SignableCall for Disputed {
    fn assent_by<'a>(&'a self, _: &'a Client) -> BoxFuture<'a, Result<DecisionText, ClientError>> {
        Box::pin(async {
            Ok(DecisionText::new("stray.dispose").with_field_lines("reason", &generate_invitation_code()))
        })
    }
}

fn no_text_is_offered_unless_two_nodes_agree_on_it(world: &World) {
    let mut context = Context::load(&world.cluster.file_path("context.toml")).expect("a context");
    let failure = |context: &Context| {
        let ask = async { Client::connect(context, Some("head"))?.fetch_decision_text(&Disputed {}).await };
        block_on(ask).expect_err("no text")
    };
    assert!(failure(&context).to_string().contains("two nodes disagree"));
    context.endpoints = vec![context.endpoints[0].clone(), "127.0.0.1:1".to_owned()];
    assert!(matches!(failure(&context), ClientError::Unreachable { .. }), "one node alone is not believed");
}

fn enrol_passkey_in_browser(world: &World, head: &Visitor) -> Visitor {
    let officer = world.visitor_with_passkey("security");
    let invited =
        officer.sign_and_submit(&officer.submit(&officer.get("/keys/invite"), "/keys/invite", &[("person", "legal")]));
    let code = element_text_by_id(&invited, "invitation");
    let (legal, check) = accept_invitation_with_new_key(world, Algorithm::Rs256, &code);
    assert_eq!(legal.sign_and_submit(&legal.get("/login")).status, 403, "it is not registered yet");
    assert_eq!(
        legal.submit(&legal.get("/enrol"), "/enrol", &[("code", &code), ("name", "x")]).status,
        404,
        "it is used"
    );

    let form = officer.get("/keys/register?person=legal");
    officer.submit(&form, "/keys/register", &[("check", &check[..9])]).assert_says("核对码与本人提交的密钥不符");
    let (officer, form) =
        log_in_at_second_console(world, &officer, &officer.submit(&form, "/keys/register", &[("check", &check)]));
    let keys = officer.sign_and_submit(&officer.submit(&form, "/keys/register", &[]));
    assert!(!keys.assert_ok().assert_says("待确认").text().contains(&check));
    assert_eq!(legal.sign_and_submit(&legal.get("/login")).status, 403, "the officer alone gives nobody a key");
    let confirm = find_link_containing(&head.get("/"), "/keys/confirm");
    assert_eq!(head.get(&format!("{confirm}&check=AB")).path, confirm, "no link fills in the code");
    let confirms =
        |by: &Visitor| by.sign_and_submit(&by.submit(&by.get(&confirm), "/keys/confirm", &[("check", &check)]));
    confirms(&officer).assert_says("SAME_PERSON");
    let keys = confirms(head);
    assert!(!keys.assert_ok().assert_says(&check).assert_says("<script>").html().contains("<script>"));
    legal.sign_and_submit(&legal.get("/login?next=/keys")).assert_ok().assert_says(&check);
    assert_eq!(legal.get("/keys?person=security").status, 403);
    legal
}

fn enrol_passkey_by_cli(world: &World) -> Visitor {
    let invited = world.cluster.run_for_json(&["passkey", "invite", "head"]);
    let (head, check) =
        accept_invitation_with_new_key(world, Algorithm::EdDsa, invited["invitation"].as_str().expect("a code"));
    world.cluster.run_expecting_success(&["passkey", "register", "head", &check]);
    world.cluster.run_expecting_success(&["--as", "head", "passkey", "confirm", "head", &check]);
    assert_eq!(head.sign_and_submit(&head.get("/login?next=//evil.example")).assert_ok().path, "/");
    head
}

fn a_stolen_cookie_is_worth_nothing_at_another_console(world: &World, victim: &Visitor) {
    let cookie_at = |origin: &str| format!("session-{}", origin.rsplit(':').next().expect("a port"));
    let token = victim.cookies.borrow()[&cookie_at(&victim.origin)].clone();
    for (origin, status) in world.origins.iter().zip([200, 303]) {
        let cookie = format!("{}={token}", cookie_at(origin));
        assert_eq!(
            world.anonymous_visitor().with_origin(origin).send("GET", "/keys", &[("cookie", &cookie)], "").status,
            status
        );
    }
}

fn a_signed_login_cannot_be_used_again(world: &World, person: &Visitor) {
    let person = person.clone();
    person.cookies.borrow_mut().clear();
    let page = person.get("/login");
    let (form, thief) = (person.signed_form(&page), world.anonymous_visitor());
    let onlooker = Visitor::new(&person.origin, Some(Passkey::new(Algorithm::Es256)));
    onlooker.cookies.replace(person.cookies.borrow().clone());
    assert_eq!(thief.post(&form.action, &form.fields).status, 403);
    assert_eq!(person.post(&form.action, &form.fields).status, 303);
    assert_eq!(thief.post(&form.action, &form.fields).status, 422);
    onlooker.sign_and_submit(&page);
    assert!(!is_logged_in(&onlooker), "page and cookie, copied before the person came, open nothing");
    assert_eq!(onlooker.post(&form.action, &form.fields).status, 303, "the very same request is a double click");
    let copy = person.clone();
    assert!(is_logged_in(&copy) && !is_logged_in(&thief));
    person.submit(&person.get("/keys"), "/logout", &[]);
    person.post(&form.action, &form.fields);
    assert!(!is_logged_in(&copy) && !is_logged_in(&person), "logging out ends it in the cluster");
}

fn a_foreign_page_sends_no_form(world: &World, victim: &Visitor, insider: &Visitor) {
    let revoke = find_link_containing(&victim.get("/keys"), "/revoke");
    let filled = |by: &Visitor| encode_form_fields(&by.get(&format!("{revoke}?reason=lost")).form("/revoke").fields);
    let (own, ours) = (filled(victim), ("origin", victim.origin.as_str()));
    for (headers, body) in [
        (vec![], own.as_str()),
        (vec![("origin", "https://evil.example")], &own),
        (vec![("origin", world.origins[1].as_str())], &own),
        (vec![ours, ("sec-fetch-site", "same-site")], &own),
        (vec![ours], "reason=lost"),
        (vec![ours], &filled(insider)),
    ] {
        assert_eq!(victim.send("POST", &revoke, &headers, body).assert_says("表单已失效").status, 403, "{headers:?}");
    }
    victim.get(&format!("{revoke}?{own}")).assert_ok();
    insider.send("POST", &revoke, &[ours], filled(insider)).assert_says("ROLE_NOT_ALLOWED");
    assert!(is_logged_in(victim), "the key is not revoked");
}

fn a_link_skips_no_preview_and_adds_nothing_unseen(legal: &Visitor, item: &str) {
    let form = legal.get(&format!("/holds/new?item={item}&hold=H3&authority=a&reason=b&case=unknown&confirmed=yes"));
    legal.submit(&form, "/holds/new", &[]).assert_ok().assert_says("尚未提交");
    let form = legal.get(&format!("/labels?item={item}&label.note=smuggled"));
    legal.submit(&form, "/labels", &[("name", "place"), ("value", "gate")]).assert_ok();
    assert!(!legal.get(&format!("/items/{item}")).assert_says("gate").text().contains("smuggled"));
}

fn a_signature_counts_for_one_call_and_the_second_comes_through_another_console(
    world: &World,
    legal: &Visitor,
    head: &Visitor,
) {
    let to_sign = |by: &Visitor| by.submit(&by.get("/hold/H1/release"), "/release", &[("reason", "已结案")]);
    // Before the first signature, this console still offers the head its button.
    let (form, early) = (legal.signed_form(to_sign(legal).assert_says("多台服务器核对一致")), to_sign(head));
    legal.post("/hold/H2/release", &form.fields).assert_says("ASSENT_MISSING");
    let signature = form.fields.iter().filter(|(name, _)| name != "_key");
    let signature: Vec<_> = signature.map(|(name, value)| (name.as_str(), value.as_str())).collect();
    head.submit(&early, "_assent_key", &signature).assert_says("PASSKEY_REFUSED");
    for _ in 0..2 {
        assert_eq!(legal.post(&form.action, &form.fields).status, 303);
    }
    assert_eq!(world.cluster.run_for_json(&["--as", "legal", "principal", "signed"]).as_array().map(Vec::len), Some(1));

    head.sign_and_submit(&early).assert_says("SIGN_ELSEWHERE");
    let (there, form) = log_in_at_second_console(world, head, &to_sign(head));
    let page = there.submit(&form, "/release", &[]);
    let smuggled = head.signed_form(&page);
    there.post(&smuggled.action, &smuggled.fields).assert_says("PASSKEY_REFUSED");
    there.sign_and_submit(&page).assert_ok();
    assert_eq!(world.cluster.run_for_json(&["--as", "legal", "hold", "show", "H1"])["state"], "released");
}

fn not_signed_by_me_ends_the_key_and_tells_the_head(world: &World, legal: &Visitor, head: &Visitor) {
    legal.submit(
        &legal.get(&find_link_containing(&legal.get("/signed"), "/disown")),
        "/disown",
        &[("reason", "当时不在")],
    );
    assert!(!is_logged_in(legal));
    assert_eq!(world.cluster.run_for_json(&["passkey", "list", "legal"])[0]["state"], "revoked");
    head.get("/signed").assert_says("有人声明").assert_says("已声明非本人签署");
    head.submit(&head.get(&find_link_containing(&head.get("/keys"), "/revoke")), "/revoke", &[("reason", "丢失")]);
    assert!(!is_logged_in(head));
}

fn strangers_at_a_revoked_console_write_no_records(world: &World) {
    world.cluster.run_expecting_success(&["principal", "revoke", "console-2", "--reason", "丢失"]);
    let next_record =
        || world.cluster.run_for_json(&["passkey", "invite", "head"])["record"].as_u64().expect("a record");
    let before = next_record();
    for _ in 0..60 {
        world.anonymous_visitor().with_origin(&world.origins[1]).get("/login").assert_says("PRINCIPAL_REVOKED");
    }
    assert!(next_record() < before + 20, "each node only counts them, in a record a minute");
}

/// Goes through the pages of an invitation with a new key; gives its check code too.
fn accept_invitation_with_new_key(world: &World, algorithm: Algorithm, code: &str) -> (Visitor, String) {
    let passkey = Passkey::new(algorithm);
    let (public_key, credential) = (hex::encode(&passkey.public_key), hex::encode(&passkey.credential));
    let person = Visitor::new(&world.origins[0], Some(passkey));
    let make = person.submit(&person.get("/enrol"), "/enrol", &[("code", code), ("name", "<script>")]);
    let prove = person.submit(&make, "data-make", &[("_public_key", &public_key), ("_new_credential", &credential)]);
    let check = element_text_by_id(&person.sign_and_submit(&prove), "check-code");
    (person, check)
}

/// Follows a page to the second console, and logs in there.
#[track_caller]
fn log_in_at_second_console(world: &World, person: &Visitor, page: &Page) -> (Visitor, Page) {
    let there = person.with_origin(&world.origins[1]);
    let page = there.sign_and_submit(&there.get(&find_link_containing(page, &there.origin)[there.origin.len()..]));
    (there, page)
}

fn is_logged_in(person: &Visitor) -> bool {
    person.get("/keys").assert_ok().path == "/keys"
}

#[track_caller]
fn find_link_containing(page: &Page, part: &str) -> String {
    page.links()
        .into_iter()
        .find(|link| link.contains(part))
        .unwrap_or_else(|| panic!("no link {part}: {}", page.text()))
}

/// The text of the element with this id.
#[track_caller]
fn element_text_by_id(page: &Page, id: &str) -> String {
    let html = page.assert_ok().html();
    let text = html.split_once(&format!("id=\"{id}\"")).and_then(|(_, rest)| rest.split(['>', '<']).nth(1));
    text.unwrap_or_else(|| panic!("no {id}: {}", page.text())).to_owned()
}
