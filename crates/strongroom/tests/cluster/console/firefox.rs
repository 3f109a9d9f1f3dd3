//! Debian's Firefox enrols a passkey, logs in and signs. It is driven by its own protocol, Marionette: Debian has no driver.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};

use serde_json::{Value, json};
use strongroom_testkit::{poll_until_true_or_timeout, wait_for};

use crate::console::stories::{GO, SIGN};
use crate::console::world::World;

/// A virtual authenticator, a free port, and a proxy at which nobody answers for all but loopback.
const SETTINGS: [(&str, &str); 8] = [
    ("marionette.port", "0"),
    ("security.webauth.webauthn_enable_softtoken", "true"),
    ("security.webauth.webauthn_enable_usbtoken", "false"),
    ("network.proxy.type", "1"),
    ("network.proxy.http", "\"127.0.0.1\""),
    ("network.proxy.http_port", "1"),
    ("network.proxy.ssl", "\"127.0.0.1\""),
    ("network.proxy.ssl_port", "1"),
];

struct Firefox {
    process: Child,
    connection: BufReader<TcpStream>,
    _profile: tempfile::TempDir,
}

impl Firefox {
    fn start() -> Self {
        let profile = tempfile::tempdir().expect("a folder");
        let settings = SETTINGS.map(|(name, value)| format!("user_pref(\"{name}\", {value});\n"));
        fs::write(profile.path().join("user.js"), settings.concat()).expect("writes");
        let start = |program| {
            let mut command = Command::new(program);
            command.args(["--headless", "--marionette", "--no-remote", "--profile"]).arg(profile.path());
            command.env("HOME", profile.path()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()
        };
        let process = start("firefox-esr").or_else(|_| start("firefox")).expect("Firefox: scripts/bootstrap.sh --test");
        let port = || fs::read_to_string(profile.path().join("MarionetteActivePort")).ok()?.trim().parse::<u16>().ok();
        wait_for("Firefox", || port().is_some());
        let connection =
            BufReader::new(TcpStream::connect(("127.0.0.1", port().expect("it was there"))).expect("connects"));
        let mut firefox = Self { process, connection, _profile: profile };
        let _greeting = firefox.read_response();
        firefox.send_command("WebDriver:NewSession", &json!({})).expect("a session");
        firefox
    }

    fn send_command(&mut self, command: &str, parameters: &Value) -> Result<Value, Value> {
        let message = json!([0, 1, command, parameters]).to_string();
        self.connection.get_mut().write_all(format!("{}:{message}", message.len()).as_bytes()).expect("sends");
        let mut answer = self.read_response();
        if answer[2].is_null() { Ok(answer[3]["value"].take()) } else { Err(answer[2].take()) }
    }

    fn read_response(&mut self) -> Value {
        let mut length = Vec::new();
        self.connection.read_until(b':', &mut length).expect("a length");
        let length = String::from_utf8_lossy(&length).trim_end_matches(':').parse().expect("a number");
        serde_json::from_reader((&mut self.connection).take(length)).expect("JSON")
    }

    fn run_script(&mut self, script: &str) -> Value {
        self.send_command("WebDriver:ExecuteScript", &json!({ "script": script, "args": [] })).unwrap_or_default()
    }

    fn open(&mut self, url: &str) {
        self.send_command("WebDriver:Navigate", &json!({ "url": url })).expect("the page loads");
    }

    fn fill(&mut self, name: &str, text: &str) {
        assert_eq!(
            self.run_script(&format!("return document.querySelector('[name={name}]').value = {}", json!(text))),
            text
        );
    }

    /// Clicks, and waits for the next page.
    #[track_caller]
    fn click_and_wait_for_page(&mut self, css: &str) {
        let found = self
            .send_command("WebDriver:FindElement", &json!({ "using": "css selector", "value": css }))
            .expect("it is there");
        self.run_script("document.body.dataset.left = 1");
        self.send_command("WebDriver:ElementClick", &json!({ "id": found["element-6066-11e4-a52e-4f735466cecf"] }))
            .expect("clicks");
        let has_left = poll_until_true_or_timeout(|| {
            self.run_script("return document.readyState === 'complete' && !document.body.dataset.left") == true
        });
        assert!(has_left, "{}", self.run_script("return document.body.innerText"));
    }
}

impl Drop for Firefox {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[test]
fn firefox_enrols_a_passkey_logs_in_and_approves() {
    let (world, mut firefox) = (World::up(), Firefox::start());
    let key = json!({
        "protocol": "ctap2_1", "transport": "usb", "hasResidentKey": true, "hasUserVerification": true,
        "isUserConsenting": true, "isUserVerified": true,
    });
    firefox.send_command("WebAuthn:AddVirtualAuthenticator", &key).expect("a key");
    let invited = world.cluster.run_for_json(&["--as", "security", "passkey", "invite", "approver"]);
    firefox.open(&format!("{}/enrol", world.origins[0]));
    firefox.fill("code", invited["invitation"].as_str().expect("a code"));
    firefox.fill("name", "USB");
    [GO, "form[data-make] button", SIGN].into_iter().for_each(|button| firefox.click_and_wait_for_page(button));
    let code = firefox.run_script("return document.querySelector('#check-code').innerText");
    let code = code.as_str().unwrap_or_else(|| panic!("{}", firefox.run_script("return document.body.innerText")));
    world.cluster.run_expecting_success(&["--as", "security", "passkey", "register", "approver", code]);
    world.cluster.run_expecting_success(&["--as", "head", "passkey", "confirm", "approver", code]);

    let request = world.cluster.submit_copy_request(&world.ingest_small_file("a.mp4"));
    firefox.open(&format!("{}/requests/{request}/approve", world.origins[0]));
    [SIGN, SIGN].into_iter().for_each(|button| firefox.click_and_wait_for_page(button));
    assert_eq!(world.cluster.run_for_json(&["--as", "legal", "request", "show", &request])["state"], "approved");
}
