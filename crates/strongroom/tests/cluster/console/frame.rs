//! What holds on every screen: who gets in, what other sites and hostile texts cannot do, and how forms behave.

use std::fs;
use std::io::{Read as _, Write as _};
use std::sync::Arc;

use strongroom_client::Context;
use strongroom_console::route::{self, Route, RouteMethod};
use strongroom_console::{ConsoleError, Settings};
use strongroom_net::tls::CertificateFiles;
use strongroom_testkit::wait_for;
use strongroom_types::{Message, Role};

use crate::console::visitor::{Page, Visitor, encode_form_fields};
use crate::console::world::{World, block_on};

const HOSTILE: &str = "\"><script>alert(1)\u{202e}4pm";
/// The same as people read it.
const DISARMED: &str = "\"><script>alert(1)\u{fffd}4pm";

/// What the built-in profile lacks for the rarer forms.
const FURTHER_RULES: &str = r#"
[acts.transfer]
requesters = ["legal", "unit-head"]
approvers = "head"
executors = ["archivist"]
recipients = ["court"]
paper = true
urgent-oral = true
valid-days = 30
uses = 1
rule = "R-000-25b"
article = "第二十五条"

[[standing-view]]
roles = ["legal"]
over = "handed-over"
rule = "R-003-5d"
article = "一并审查"

[long-term]
media = ["cluster"]
triggers = [{ code = "petition", words = "上访", rule = "R-000-21b", article = "第二十一条" }]
rule = "R-000-21b"
article = "第二十一条"
"#;

#[test]
fn every_address_is_open_to_the_roles_of_its_acts_and_to_nobody_else() {
    let world = World::up();
    let item = world.ingest_small_file(&format!("{HOSTILE}.mp4"));
    let _ = world.cluster.submit_copy_request(&item);
    let mut public: Vec<_> =
        route::all_routes().filter(|route| route.kind == RouteMethod::Public).map(|route| route.path).collect();
    public.sort_unstable();
    assert_eq!(
        public,
        ["/check", "/enrol", "/guide", "/guide/{task}", "/login", "/login/sso", "/login/trial", "/logout", "/prefer"]
    );
    let routes = || route::all_routes().filter(|route| route.kind != RouteMethod::Public);

    let stranger = world.anonymous_visitor();
    let key = form_key(&stranger, "/login");
    for (route, method) in routes().flat_map(route_method_pairs) {
        let page = send_with_origin_and_form_key(&stranger, method, &fill_route_path(route, &item), &key);
        assert!(page.status == 401 || page.header("location").starts_with("/login"), "{method} {}", route.path);
    }

    let mut wrong = Vec::new();
    for role in Role::ALL.into_iter().filter(|role| role.is_person()) {
        let visitor = world.logged_in_visitor(role.name());
        let key = form_key(&visitor, "/");
        for (route, method) in routes().flat_map(route_method_pairs) {
            let may = route.acts.is_empty() || route.acts.iter().any(|act| act.roles().contains(&role));
            if may && method != "GET" {
                continue;
            }
            let page = send_with_origin_and_form_key(&visitor, method, &fill_route_path(route, &item), &key);
            let html = page.html();
            // The cluster is the second opinion: a page that the role opens must make no call that the role may not.
            let is_right = if may {
                page.status < 500 && !html.contains("ROLE_NOT_ALLOWED")
            } else {
                page.status == 403 && html.contains("这不是您的职责")
            };
            let shows_footage = [Role::Ops, Role::Security].contains(&role) && html.contains("alert(1)");
            let is_armed = page.header("content-type").starts_with("text/html")
                && (html.contains("<script>") || page.text().contains('\u{202e}'));
            if !is_right || shows_footage || is_armed {
                wrong.push(format!("{role} {method} {}: {} {}", route.path, page.status, page.text()));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    let history = world.acts_done_to_item(&item);
    assert_eq!(history.last().map(String::as_str), Some("request.submit legal"), "looking changed something");
}

#[test]
fn forms_do_what_they_say_once_and_only_for_their_own_pages() {
    let mut profile = tempfile::NamedTempFile::new().expect("a file");
    write!(profile, "{}{FURTHER_RULES}", include_str!("../../../../../profiles/dev.toml")).expect("written");
    let world = World::up_with_profile_and_options(Some(profile.path().to_owned()), &[]);
    let item = world.ingest_small_file(&format!("{HOSTILE}.mp4"));
    let legal = world.logged_in_visitor("legal");
    other_sites_do_nothing(&world, &legal, &item);
    a_request_goes_through_its_chain(&world, &legal, &item);
    assert_approval_with_head_away(&world, &legal, &item);
    those_who_may_not_view_are_helped(&world, &legal, &item);
    assert_item_edit_forms_work(&world, &legal, &item);
    other_machines_are_served_by_tls_only(&world);
    a_form_outlasts_the_loss_of_the_majority(&world, &legal, &item);
    open_and_submit_form(&legal, &format!("/items/{item}/keep"), &[("basis", "来信")])
        .assert_says("必须保存，没有到期日");
}

fn other_sites_do_nothing(world: &World, legal: &Visitor, item: &str) {
    let path = format!("/items/{item}/label");
    let (own, others) = (form_key(legal, "/"), form_key(&world.logged_in_visitor("legal"), "/"));
    let form = |key: &str| encode_form_fields(&[("_key", key), ("name", "note"), ("value", HOSTILE)]);
    let here = ("origin", legal.origin.as_str());
    let in_query = format!("{path}?{}", form(&own));
    for (path, headers, body, status) in [
        (&path, vec![], form(&own), 403),
        (&path, vec![("origin", "null")], form(&own), 403),
        (&path, vec![("origin", world.origins[1].as_str())], form(&own), 403),
        (&path, vec![here, ("sec-fetch-site", "same-site")], form(&own), 403),
        (&path, vec![here], form(""), 403),
        (&path, vec![here], form(&others), 403),
        (&in_query, vec![here], String::new(), 403),
        (&path, vec![here], form(&own) + &"&a".repeat(5000), 413),
    ] {
        assert_eq!(legal.send("POST", path, &headers, body).status, status, "{headers:?}");
    }
    assert_eq!(legal.send("GET", &path, &[("host", "evil.example")], "").status, 421);
    assert_eq!(legal.send("GET", "/prefer?next=//evil.example", &[], "").header("location"), "/");
    let page = legal.get(&in_query);
    assert!(page.assert_ok().header("content-security-policy").contains("frame-ancestors 'none'"));
    assert!(page.header("cache-control") == "no-store" && !page.html().contains("<script>"));
    assert_eq!(count_item_acts_matching(world, item, "item.label legal"), 0);

    for _click in 0..2 {
        assert_eq!(legal.send("POST", &path, &[here], form(&own)).status, 303);
    }
    assert_eq!(count_item_acts_matching(world, item, "item.label legal"), 1);
    let page = legal.get(&format!("/items/{item}"));
    page.assert_says("已办理").assert_says(&format!("note{DISARMED}")).assert_says(&format!("{DISARMED}.mp4"));
}

fn a_request_goes_through_its_chain(world: &World, legal: &Visitor, item: &str) {
    let choices = legal.get(&format!("/requests/new?item={item}"));
    let copy = choices.links().into_iter().find(|link| link.ends_with("act=copy")).expect("legal may ask for a copy");
    let ask = || legal.submit(&legal.get(&copy), "提交申请", &[("reason", HOSTILE)]);
    ask()
        .assert_ok()
        .assert_says("REQ-1")
        .assert_says("待审批")
        .assert_says("approver、head")
        .assert_says("须经主管领导同意");

    let recorder = world.logged_in_visitor("recorder");
    let refused = recorder.submit(&recorder.get(&copy), "提交申请", &[("reason", "自用")]);
    assert_eq!(
        refused.assert_says("ROLE_NOT_ALLOWED").assert_says("法制部门请 legal 协助").assert_says("自用").status,
        403
    );
    assert_eq!(legal.sign_and_submit(&legal.get("/requests/REQ-1/approve")).assert_says("SAME_PERSON").status, 403);

    // The signature is over the text with its hidden mark, and is good for this request only.
    let head = world.visitor_with_passkey("head");
    ask().assert_says("REQ-2");
    let signed = head.signed_form(head.get("/requests/REQ-1/approve").assert_says("核对一致").assert_says(DISARMED));
    assert_eq!(head.post("/requests/REQ-2/approve", &signed.fields).status, 403);
    head.sign_and_submit(&head.get("/requests/REQ-1/approve")).assert_ok().assert_says("已批准").assert_says("已签署");
    assert_eq!(count_item_acts_matching(world, item, "request.approve head"), 1);
    assert!(world.logged_in_visitor("archivist").get("/requests/REQ-1").links().contains(&"/copy/REQ-1".to_owned()));

    ask().assert_says("REQ-3");
    for (who, step, state) in
        [(&head, "REQ-1/revoke", "已撤销"), (&head, "REQ-2/reject", "已驳回"), (legal, "REQ-3/withdraw", "已撤回")]
    {
        who.submit(&who.get(&format!("/requests/{step}")), step, &[("reason", "不再\r\n需要")])
            .assert_ok()
            .assert_says(state);
    }
    legal.get("/requests?which=mine").assert_says("REQ-3");
    head.get("/requests?which=mine").assert_says("没有这样的申请");
}

fn assert_approval_with_head_away(world: &World, legal: &Visitor, item: &str) {
    let path = format!("/requests/new?item={item}&act=transfer");
    let ask =
        |who| open_and_submit_form(who, &path, &[("reason", "举证"), ("letter_no", "57号"), ("agent_id", "0417")]);
    ask(legal).assert_says("REQ-4").assert_says("人民法院");
    let scan = world.cluster.ingest_bytes("form.pdf", b"signed").1;
    let (scan, custodian) = (scan["item"].as_str().expect("an item"), world.logged_in_visitor("custodian"));
    open_and_submit_form(legal, "/requests/REQ-4/paper", &[("scan", scan), ("approver", "head")]).assert_ok();
    custodian.sign_and_submit(&custodian.get("/requests/REQ-4/attest")).assert_says("签字件，custodian 证明");

    ask(&world.logged_in_visitor("unit-head")).assert_says("REQ-5");
    let said = [("approver", "head"), ("witness", "custodian"), ("reason", "当庭\r\n出示")];
    // The form has whole seconds, and nothing is approved before it was asked for.
    wait_for("the next second", || {
        legal.sign_and_submit(&open_and_submit_form(legal, "/requests/REQ-5/oral", &said)).status != 422
    });
    legal.get("/requests/REQ-5").assert_says("确认期限");
    let head = world.logged_in_visitor("head");
    assert!(!head.sign_and_submit(&head.get("/requests/REQ-5/confirm")).assert_ok().text().contains("确认期限"));
}

fn those_who_may_not_view_are_helped(world: &World, legal: &Visitor, item: &str) {
    let (view, custodian) = (format!("/view/{item}"), world.logged_in_visitor("custodian"));
    let refused = open_and_submit_form(&custodian, &view, &[("reason", "核对")]);
    assert!(refused.links().iter().any(|link| link.starts_with("/requests/new?")), "{}", refused.text());
    open_and_submit_form(&world.logged_in_visitor("archivist"), &view, &[("reason", "核对")])
        .assert_says("可以找谁")
        .assert_says("法制部门请 legal 协助");

    let given = open_and_submit_form(
        &custodian,
        &format!("/lists/new?item={item}"),
        &[("viewer", "legal"), ("document", "卷7")],
    );
    let close = given.assert_ok().links().into_iter().find(|link| link.ends_with("/close")).expect("an open list");
    open_and_submit_form(legal, &close, &[("result", "完整")]).assert_says("已关闭 完整");
}

fn assert_item_edit_forms_work(world: &World, legal: &Visitor, item: &str) {
    let send =
        |verb: &str, values: &[(&str, &str)]| legal.submit(&legal.get(&format!("/items/{item}/{verb}")), verb, values);
    let refused = send("extend", &[("until", "2001-01-01"), ("reason", "等待复议")]);
    assert_eq!(refused.assert_says("RETENTION_SHORTEN_REFUSED").status, 403);
    legal
        .submit(&refused, "extend", &[("until", "2071-03-01")])
        .assert_says("必须保存至 2071-03-01")
        .assert_says("等待复议");
    assert_eq!(send("extend", &[("until", "2072-01-01")]).assert_says("请填写：事由").status, 422);
    send("label", &[("label.content", "占道经营")]).assert_ok().assert_says("摄录内容占道经营");
    assert_eq!(count_item_acts_matching(world, item, "item.label legal"), 2, "what was not changed is not sent again");
    send("classify", &[("class", "trade-secret"), ("basis", "配方")]).assert_ok().assert_says("商业秘密");
    send("restrict", &[("kind", "non-duty"), ("reason", "误录")]).assert_ok().assert_says("限制处理：与执法无关");
    assert!(!send("unrestrict", &[("reason", "有关")]).assert_ok().text().contains("限制处理：与执法无关"));
    let receipt = legal.get(&format!("/items/{item}/receipt"));
    assert!(receipt.assert_ok().header("content-disposition").ends_with("alert%281%29_4pm.mp4.receipt"));
}

fn a_form_outlasts_the_loss_of_the_majority(world: &World, legal: &Visitor, item: &str) {
    let form = legal.get(&format!("/items/{item}/extend"));
    world.cluster.run_dev_verb_on_nodes("kill", &["n2", "n3"]);
    let waiting = legal.submit(&form, "extend", &[("until", "2073-03-01"), ("reason", "再审")]);
    assert_eq!(waiting.assert_says("集群暂时没有应答").status, 503);
    world.cluster.run_dev_verb_on_nodes("start", &["n2", "n3"]);
    wait_for("an answer", || legal.submit(&waiting, "再次提交", &[]).status == 200);
    legal.submit(&waiting, "再次提交", &[]).assert_says("必须保存至 2073-03-01");
    assert_eq!(count_item_acts_matching(world, item, "item.extend legal"), 2);
}

fn other_machines_are_served_by_tls_only(world: &World) {
    let made = rcgen::generate_simple_self_signed(["jlzx.example".to_owned()]).expect("a certificate");
    let [certificate, key] = ["web.pem", "web.key"].map(|name| world.cluster.scratch_path(name));
    fs::write(&certificate, made.cert.pem()).expect("a file");
    fs::write(&key, made.signing_key.serialize_pem()).expect("a file");
    fs::set_permissions(&key, std::os::unix::fs::PermissionsExt::from_mode(0o600)).expect("a file");
    let settings = |tls| Settings {
        origin: "https://jlzx.example".to_owned(),
        tls,
        identity: Some("console".to_owned()),
        trial_identities: false,
        gateways: Default::default(),
        sso_secret: None,
        verify_receipt: Arc::new(|_| Err(Message::text("none is fetched"))),
        packages: world.cluster.scratch_path("packages"),
        make_package: Arc::new(|_, _, _, _| Err(strongroom_client::Failure::failed(Message::text("none is made")))),
    };
    let context = || Context::load(&world.cluster.file_path("context.toml")).expect("a context");
    let listen = || block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).expect("a port");
    let plain = block_on(strongroom_console::run(settings(None), context(), listen(), async {}));
    assert!(matches!(plain, Err(ConsoleError::Origin(_))));

    let mut roots = rustls::RootCertStore::empty();
    roots.add(made.cert.der().clone()).expect("a root");
    let config = rustls::ClientConfig::builder_with_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()));
    let config = config.with_safe_default_protocol_versions().expect("versions").with_root_certificates(roots);
    let name = "jlzx.example".try_into().expect("a name");
    let connection = rustls::ClientConnection::new(Arc::new(config.with_no_client_auth()), name).expect("a client");
    let listener = listen();
    let socket = std::net::TcpStream::connect(listener.local_addr().expect("an address")).expect("a connection");
    let ask = move || {
        let (mut stream, mut answer) = (rustls::StreamOwned::new(connection, socket), String::new());
        let cookie = format!("__Host-session-443=trial.{}.x", hex::encode("head"));
        write!(stream, "GET / HTTP/1.1\r\nhost: jlzx.example\r\ncookie: {cookie}\r\nconnection: close\r\n\r\n")
            .expect("sent");
        stream.read_to_string(&mut answer).expect("an answer");
        assert!(answer.contains("location: /login"), "this console has no trial door: {answer}");
        assert!(answer.contains("__Host-session-443=; Path=/; HttpOnly; SameSite=Strict; Secure"), "{answer}");
    };
    let asked = async { tokio::task::spawn_blocking(ask).await.expect("the right answer") };
    let tls = CertificateFiles::open(&certificate, &key).expect("a certificate");
    block_on(strongroom_console::run(settings(Some(tls)), context(), listener, asked)).expect("it serves");
}

/// Opens a page, and sends its form.
fn open_and_submit_form(visitor: &Visitor, path: &str, values: &[(&str, &str)]) -> Page {
    visitor.submit(&visitor.get(path), "_key", values)
}

fn route_method_pairs(route: &Route) -> impl Iterator<Item = (&Route, &str)> {
    let methods: &[&str] = match route.kind {
        RouteMethod::Page => &["GET"],
        RouteMethod::Form | RouteMethod::Public => &["GET", "POST"],
        RouteMethod::Post => &["POST"],
        RouteMethod::Put => &["PUT"],
    };
    methods.iter().map(move |method| (route, *method))
}

/// The route's path with the item and the request; other names are hostile.
fn fill_route_path(route: &Route, item: &str) -> String {
    let filled = route.path.split('/').map(|part| match part {
        "{item}" => item,
        "{request}" => "REQ-1",
        _ if part.starts_with('{') => "%3Cscript%3E%E2%80%AE",
        _ => part,
    });
    format!("{}?item={item}", filled.collect::<Vec<_>>().join("/"))
}

/// A request that no page offered, with all that the visitor's own pages would add.
fn send_with_origin_and_form_key(visitor: &Visitor, method: &str, address: &str, key: &str) -> Page {
    visitor.send(method, address, &[("origin", &visitor.origin), ("x-form-key", key)], "")
}

fn form_key(visitor: &Visitor, path: &str) -> String {
    visitor.get(path).form("_key").fields.into_iter().find(|(name, _)| name == "_key").expect("a form key").1
}

fn count_item_acts_matching(world: &World, item: &str, deed: &str) -> usize {
    world.acts_done_to_item(item).iter().filter(|done| *done == deed).count()
}
