//! Single sign-on in Chromium, at a real provider. `tests/whole/signing_on.py` tries the tokens and the gateway.

use std::net::{Ipv4Addr, TcpStream};
use std::process::{Child, Command};

use strongroom_testkit::{free_ports, wait_for};

use crate::console::chromium::{Chromium, either};
use crate::console::visitor::Visitor;
use crate::console::world::World;

struct Server(Child);

impl Server {
    fn start(command: &mut Command, port: u16) -> Self {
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
    let (world, port) = (World::up(), free_ports(Ipv4Addr::LOCALHOST.into()));
    let (cluster, secret) = (&world.cluster, world.cluster.path("secret"));
    let (origin, issuer) = (format!("http://localhost:{port}"), format!("http://127.0.0.1:{}", port + 1));
    let words = |line: String| line.split(' ').map(str::to_owned).collect::<Vec<_>>();
    let run = |line: &str| cluster.done(&line.split(' ').collect::<Vec<_>>());
    std::fs::write(&secret, "0123456789abcdef").expect("writes");
    let mut provider = Command::new("python3");
    provider.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/whole/provider.py")).arg(cluster.path("provider"));
    provider.args(words(format!("--port {} --client-id console --redirect {origin}/login/sso", port + 1)));
    let provider = Server::start(provider.arg("--secret-file").arg(&secret), port + 1);
    let mut console = cluster.command(&["--as", "console", "console", "run", "--origin", &origin]);
    console.args(words(format!("--listen 127.0.0.1:{port} --sso-secret"))).arg(&secret);
    let _console = Server::start(console.arg("--packages").arg(cluster.path("packages")), port);
    for who in ["security", "head"] {
        run(&format!("--as {who} sso admit {issuer} --client-id console --name 市统一身份认证"));
    }
    run("--as security sso link legal=dwho");
    run("--as head sso confirm");
    let item = world.item("现场.mp4");
    run(&format!("--as legal hold place H --authority 法院 --reason 诉讼 --item {item}"));

    let chromium = Chromium::start();
    chromium.open(&origin, &format!("/items/{item}"));
    chromium.look("login-with-provider");
    chromium.follow("#sign-on");
    chromium.fill("#userfield", "dwho");
    chromium.fill("#passwordfield", "dwho");
    chromium.click("#lform button[type=submit]");
    chromium.says(either("未标注的录像", "Unlabelled video"));
    assert_eq!(chromium.value("location.pathname"), format!("/items/{item}"));
    chromium.open(&origin, "/hold/H/release");
    chromium.fill("[name=reason]", "结案");
    chromium.follow("form > .buttons .go, form > .buttons .sign");
    chromium.says(either("您还没有密钥", "and you have none"));
    assert_eq!(chromium.value("document.querySelector('form[data-sign]')"), serde_json::Value::Null);
    chromium.close();

    drop(provider);
    let head: Visitor = world.with_passkey("archivist").at(&origin);
    assert!(head.get("/login/sso").text().contains("改用密钥登录"));
    head.sign(&head.get("/login")).ok().says("待办");
}
