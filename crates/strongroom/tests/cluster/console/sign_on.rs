//! Single sign-on in Chromium, at a real provider. `tests/whole/signing_on.py` tries the tokens and the gateway.

use std::net::{Ipv4Addr, TcpStream};
use std::process::{Child, Command};

use strongroom_testkit::{reserve_three_consecutive_ports, wait_for};

use crate::console::chromium::{Chromium, pick_by_language};
use crate::console::visitor::Visitor;
use crate::console::world::World;

struct Server(Child);

impl Server {
    fn spawn_and_wait_for_port(command: &mut Command, port: u16) -> Self {
        let server = Self(command.spawn().expect("it starts"));
        wait_for("a server", || TcpStream::connect((Ipv4Addr::LOCALHOST, port)).is_ok());
        server
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

#[test]
fn a_sign_on_needs_no_passkey_and_signs_nothing_and_a_provider_that_is_down_locks_out_no_passkey() {
    let (world, port) = (World::up(), reserve_three_consecutive_ports(Ipv4Addr::LOCALHOST.into()));
    let (cluster, secret) = (&world.cluster, world.cluster.scratch_path("secret"));
    let (origin, issuer) = (format!("http://localhost:{port}"), format!("http://127.0.0.1:{}", port + 1));
    let words = |line: String| line.split(' ').map(str::to_owned).collect::<Vec<_>>();
    let run = |line: &str| cluster.run_expecting_success(&line.split(' ').collect::<Vec<_>>());
    std::fs::write(&secret, "0123456789abcdef").expect("writes");
    let mut provider = Command::new("python3");
    provider
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/whole/provider.py"))
        .arg(cluster.scratch_path("provider"));
    provider.args(words(format!("--port {} --client-id console --redirect {origin}/login/sso", port + 1)));
    let provider = Server::spawn_and_wait_for_port(provider.arg("--secret-file").arg(&secret), port + 1);
    let mut console = cluster.build_command(&["--as", "console", "console", "run", "--origin", &origin]);
    console.args(words(format!("--listen 127.0.0.1:{port} --sso-secret"))).arg(&secret);
    let _console =
        Server::spawn_and_wait_for_port(console.arg("--packages").arg(cluster.scratch_path("packages")), port);
    for who in ["security", "head"] {
        run(&format!("--as {who} sso admit {issuer} --client-id console --name 市统一身份认证"));
    }
    run("--as security sso link legal=dwho");
    run("--as head sso confirm");
    let item = world.ingest_small_file("现场.mp4");
    run(&format!("--as legal hold place H --authority 法院 --reason 诉讼 --item {item}"));

    let chromium = Chromium::start();
    chromium.open(&origin, &format!("/items/{item}"));
    chromium.note_accessibility_and_js_faults("login-with-provider");
    chromium.click_and_wait_for_page("#sign-on");
    chromium.fill("#userfield", "dwho");
    chromium.fill("#passwordfield", "dwho");
    chromium.click("#lform button[type=submit]");
    chromium.wait_for_text_on_page(pick_by_language("未标注的录像", "Unlabelled video"));
    assert_eq!(chromium.evaluate_js("location.pathname"), format!("/items/{item}"));
    chromium.open(&origin, "/hold/H/release");
    chromium.fill("[name=reason]", "结案");
    chromium.click_and_wait_for_page("form > .buttons .go, form > .buttons .sign");
    chromium.wait_for_text_on_page(pick_by_language("您还没有密钥", "and you have none"));
    assert_eq!(chromium.evaluate_js("document.querySelector('form[data-sign]')"), serde_json::Value::Null);
    chromium.close_asserting_no_faults();

    drop(provider);
    let head: Visitor = world.visitor_with_passkey("archivist").with_origin(&origin);
    assert!(head.get("/login/sso").text().contains("改用密钥登录"));
    head.sign_and_submit(&head.get("/login")).assert_ok().assert_says("待办");
}
