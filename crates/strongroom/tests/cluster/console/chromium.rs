//! A real Chromium with a virtual authenticator, by WebDriver. `scripts/bootstrap.sh --test` installs it, and axe-core.
//!
//! What is wrong with the look of a page does not stop a story: all of it is told at [`Chromium::close_asserting_no_faults`].

use std::cell::{Cell, RefCell};
use std::fs;
use std::net::Ipv4Addr;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use fantoccini::{Client, ClientBuilder, Locator, elements::Element};
use hyper_util::client::legacy::connect::HttpConnector;
use serde_json::{Value, json};
use strongroom_testkit::{poll_until_true_or_timeout, reserve_three_consecutive_ports, wait_for};

use crate::console::visitor::Visitor;
use crate::console::world::{TIMEOUT, block_on};

const AXE: &str = ".cache/strongroom/axe-core-4.14.2.js";
const CHECK: &str = "
    // At the end of a list its bar of actions covers no row.
    scrollTo(0, document.body.scrollHeight);
    const runOnly = ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa'];
    const { violations } = await axe.run({ runOnly, preload: false, resultTypes: ['violations'] });
    scrollTo(0, 0);
    const faults = violations.map(({ id, nodes }) => `${id}: ${nodes[0].html}: ${nodes[0].failureSummary}`);
    // A script would find the first of two.
    const ids = [...document.querySelectorAll('[id]')].map(it => it.id);
    faults.push(...ids.filter((id, at) => ids.indexOf(id) < at).map(id => `two elements have the id ${id}`));
    return document.documentElement.scrollWidth > innerWidth ? [...faults, 'the page scrolls sideways'] : faults;";

/// The Chinese words of menu, buttons, form labels and the wall's states, one a line, without the data in them.
const CONTROLS: &str = r"[...new Set(
    [...document.querySelectorAll('.menu a, .who a, button, .btn, form[method=post] label, [data-bay] .state')]
        .map(it => it.cloneNode(true))
        .map(it => (it.querySelectorAll('.spoken, bdi, option').forEach(data => data.remove()), it.textContent))
        .flatMap(it => it.match(/\p{Script=Han}+/gu) ?? [])
    )].sort().map(it => it + '\n').join('')";

pub(crate) struct Chromium {
    client: Client,
    driver: Driver,
    /// The driver's session, for the commands that extend WebDriver.
    session: Visitor,
    faults: RefCell<Vec<String>>,
    clicks: Cell<u32>,
    page_loads: Cell<u32>,
}

/// What a task has cost the person at the screen.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Effort {
    /// Typing into a field that has not the focus takes one too.
    pub(crate) clicks: u32,
    pub(crate) page_loads: u32,
}

struct Driver {
    process: Child,
    folder: tempfile::TempDir,
}

/// The language of `make console`, which looks at every screen, and at 200 % too.
pub(crate) fn console_screens_language() -> Option<String> {
    std::env::var("CONSOLE_SCREENS").ok()
}

impl Chromium {
    pub(crate) fn start() -> Self {
        let (driver, address) = Driver::start();
        let flags = "--headless --disable-gpu --disable-quic --no-first-run --disable-background-networking \
            --disable-component-update --disable-sync --disable-dev-shm-usage --mute-audio --hide-scrollbars";
        let is_root = driver.folder.path().metadata().expect("a folder").uid() == 0;
        let args: Vec<_> = flags.split(' ').chain(is_root.then_some("--no-sandbox")).collect();
        let prefs = json!({ "download.default_directory": driver.folder.path().join("downloads") });
        let wanted = json!({
            "goog:chromeOptions": { "args": args, "prefs": prefs },
            "goog:loggingPrefs": { "browser": "SEVERE" },
            "timeouts": { "script": TIMEOUT.as_secs() * 1000 },
        });
        let wanted = serde_json::from_value(wanted).expect("an object");
        let client = block_on(ClientBuilder::new(HttpConnector::new()).capabilities(wanted).connect(&address));
        let client = client.expect("Chromium starts");
        let id = block_on(client.session_id()).ok().flatten().expect("a session");
        let session = Visitor::new(&format!("{address}/session/{id}"), None);
        let (faults, clicks, page_loads) = Default::default();
        let chromium = Self { client, driver, session, faults, clicks, page_loads };
        chromium.set_zoom(1);
        chromium.set_cookie("lang", &language());
        chromium
    }

    /// Fails for whatever [`note_accessibility_and_js_faults`](Self::note_accessibility_and_js_faults) found.
    pub(crate) fn close_asserting_no_faults(self) {
        let faults = self.faults.take();
        assert!(faults.is_empty(), "{}", faults.join("\n"));
    }

    /// Plays a task and counts. A page that a script or a plain click has loaded is noticed too.
    pub(crate) fn count_clicks_and_page_loads(&self, task: impl FnOnce()) -> Effort {
        let (clicks, page_loads) = (self.clicks.get(), self.page_loads.get());
        let page = self.evaluate_js("performance.timeOrigin");
        task();
        let is_left = self.evaluate_js("performance.timeOrigin") != page;
        let page_loads = (self.page_loads.get() - page_loads).max(is_left.into());
        Effort { clicks: self.clicks.get() - clicks, page_loads }
    }

    /// Leaves a screenshot in the folder that `CONSOLE_SHOTS` names, if any.
    pub(crate) fn save_screenshot(&self, name: &str) {
        if let Some(folder) = std::env::var_os("CONSOLE_SHOTS") {
            let picture = block_on(self.client.screenshot()).expect("a picture");
            fs::write(Path::new(&folder).join(format!("{name}.png")), picture).expect("writes");
        }
    }

    pub(crate) fn open(&self, origin: &str, path: &str) {
        self.page_loads.set(self.page_loads.get() + 1);
        block_on(self.client.goto(&format!("{origin}{path}"))).expect("the page loads");
    }

    /// Goes on in the login of a visitor.
    pub(crate) fn adopt_visitor_login(&self, visitor: &Visitor) {
        visitor.cookies.borrow().iter().for_each(|(name, value)| self.set_cookie(name, value));
    }

    #[track_caller]
    pub(crate) fn click(&self, css: &str) {
        self.clicks.set(self.clicks.get() + 1);
        let mut clicked = block_on(self.wait_for_element(css).click());
        // A player replaces its controls when the next film begins, which can fall between the search and the click.
        if clicked.as_ref().is_err_and(|error| error.is_stale_element_reference()) {
            clicked = block_on(self.wait_for_element(css).click());
        }
        clicked.expect("it can be clicked");
    }

    /// Clicks, and waits for the next page.
    #[track_caller]
    pub(crate) fn click_and_wait_for_page(&self, css: &str) {
        self.wait_for_element(css);
        self.evaluate_js("window.isLeft = true");
        self.click(css);
        self.wait_until_js_true("!window.isLeft");
        self.page_loads.set(self.page_loads.get() + 1);
    }

    /// Types into an input, or gives it files.
    #[track_caller]
    pub(crate) fn fill(&self, css: &str, text: &str) {
        let field = self.wait_for_element(css);
        let has_focus = self.evaluate_js(&format!("document.activeElement.matches({})", json!(css))) == true;
        self.clicks.set(self.clicks.get() + u32::from(!has_focus));
        block_on(field.send_keys(text)).expect("it takes keys");
    }

    #[track_caller]
    pub(crate) fn element_text(&self, css: &str) -> String {
        block_on(self.wait_for_element(css).text()).expect("its text")
    }

    #[track_caller]
    pub(crate) fn wait_for_text_on_page(&self, words: &str) {
        self.wait_until_js_true(&format!("document.querySelector('main').innerText.includes({})", json!(words)));
    }

    /// What an expression of JavaScript comes to.
    #[track_caller]
    pub(crate) fn evaluate_js(&self, expression: &str) -> Value {
        block_on(self.client.execute(&format!("return {expression}"), Vec::new())).expect("the script runs")
    }

    /// Waits until a page has loaded in which an expression is true.
    #[track_caller]
    pub(crate) fn wait_until_js_true(&self, expression: &str) {
        let script = format!("return document.readyState === 'complete' && !!({expression})");
        let is_so = poll_until_true_or_timeout(|| {
            block_on(self.client.execute(&script, Vec::new())).is_ok_and(|is_so| is_so == true)
        });
        let page = "[location.href, document.querySelector('video')?.error?.message, document.body.innerText]";
        assert!(is_so, "never {expression}: {} {}", self.evaluate_js(page), self.take_errors_including_network());
    }

    /// Compares the page with its picture in the manual, by the words on its controls. `make pictures` takes it anew.
    pub(crate) fn compare_with_manual_picture(&self, name: &str) {
        let name = if language() == "zh" { name.to_owned() } else { format!("{name}-{}", language()) };
        let picture = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../docs/pictures/{name}.png"));
        let (shown, record) = (self.evaluate_js(CONTROLS), picture.with_extension("txt"));
        let shown = shown.as_str().expect("a text");
        assert!(language() != "zh" || !shown.is_empty(), "{name} has nothing to compare");
        if std::env::var_os("UPDATE_PICTURES").is_some() && picture.exists() {
            // A thumbnail that has not come yet is a black box.
            self.wait_until_js_true("!document.querySelector('canvas[data-preview]:not([data-state])')");
            let taken = self.driver.folder.path().join("taken.png");
            fs::write(&taken, block_on(self.client.screenshot()).expect("a picture")).expect("writes");
            // The binary carries the pictures, and a palette makes them a third of the size.
            let palette = "-v error -y -vf split[a][b];[a]palettegen[p];[b][p]paletteuse=dither=none".split(' ');
            let made = Command::new("ffmpeg").arg("-i").arg(&taken).args(palette).arg(&picture).status();
            assert!(made.expect("ffmpeg runs").success());
            if language() == "zh" {
                fs::write(record, shown).expect("writes");
            }
        } else if language() == "zh" && fs::read_to_string(record).unwrap_or_default() != shown {
            self.faults
                .borrow_mut()
                .push(format!("{name}.png is stale, so run `make pictures`. The page has:\n{shown}"));
        }
    }

    /// Notes what breaks WCAG 2.2 AA or the content policy, and errors of scripts. In `make console` it also leaves a screenshot.
    pub(crate) fn note_accessibility_and_js_faults(&self, name: &str) {
        self.save_screenshot(name);
        let axe = fs::read_to_string(std::env::home_dir().expect("a home").join(AXE));
        self.send_devtools_command(
            "Runtime.evaluate",
            &json!({ "expression": axe.expect("axe-core: scripts/bootstrap.sh --test") }),
        );
        for zoom in [2, 1].into_iter().filter(|zoom| *zoom == 1 || console_screens_language().is_some()) {
            self.set_zoom(zoom);
            if console_screens_language().is_some() {
                let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("console/{}-{zoom}00", language()));
                fs::create_dir_all(&folder).expect("a folder");
                let picture = block_on(self.client.screenshot()).expect("a picture");
                fs::write(folder.join(format!("{name}.png")), picture).expect("writes");
            }
            let faults: Vec<String> =
                serde_json::from_value(self.evaluate_js(&format!("(async () => {{ {CHECK} }})()"))).expect("texts");
            let faults = faults.into_iter().chain(self.take_browser_errors());
            self.faults.borrow_mut().extend(faults.map(|fault| format!("{name} at {zoom}00 %: {fault}")));
        }
    }

    /// Does something with a USB key plugged in. It holds these credentials, and keeps what is made meanwhile.
    pub(crate) fn run_with_virtual_usb_key(&self, credentials: &mut Vec<Value>, work: &mut dyn FnMut()) {
        let key = json!({ "protocol": "ctap2", "transport": "usb", "hasResidentKey": true, "hasUserVerification": true, "isUserVerified": true });
        let id = self.send_webdriver_command("POST", "/webauthn/authenticator", &key);
        let key = format!("/webauthn/authenticator/{}", id.as_str().expect("an id"));
        for credential in &*credentials {
            self.send_webdriver_command("POST", &format!("{key}/credential"), credential);
        }
        work();
        *credentials =
            serde_json::from_value(self.send_webdriver_command("GET", &format!("{key}/credentials"), &Value::Null))
                .expect("a list");
        self.send_webdriver_command("DELETE", &key, &Value::Null);
    }

    /// Does something in another tab, and comes back.
    pub(crate) fn in_another_tab(&self, work: &dyn Fn()) {
        let first = block_on(self.client.window()).expect("a tab");
        let second = block_on(self.client.new_window(true)).expect("a new tab").handle;
        block_on(self.client.switch_to_window(second)).expect("switches");
        work();
        block_on(self.client.close_window()).expect("closes");
        block_on(self.client.switch_to_window(first)).expect("switches");
    }

    pub(crate) fn downloads_folder(&self) -> PathBuf {
        self.driver.folder.path().join("downloads")
    }

    pub(crate) fn send_devtools_command(&self, command: &str, parameters: &Value) {
        self.send_webdriver_command("POST", "/goog/cdp/execute", &json!({ "cmd": command, "params": parameters }));
    }

    #[track_caller]
    fn wait_for_element(&self, css: &str) -> Element {
        self.wait_until_js_true(&format!("document.querySelector({})", json!(css)));
        block_on(self.client.find(Locator::Css(css))).expect("it is there")
    }

    /// A screen of 1366×768.
    fn set_zoom(&self, times: u32) {
        let screen =
            json!({ "width": 1366 / times, "height": 768 / times, "deviceScaleFactor": times, "mobile": false });
        self.send_devtools_command("Emulation.setDeviceMetricsOverride", &screen);
    }

    fn set_cookie(&self, name: &str, value: &str) {
        self.send_devtools_command(
            "Network.setCookie",
            &json!({ "name": name, "value": value, "url": "http://localhost/" }),
        );
    }

    /// Since it was asked last. The status of a refusal is none.
    pub(crate) fn take_browser_errors(&self) -> Vec<String> {
        let log = self.take_errors_including_network();
        let errors = log.as_array().expect("entries").iter().filter(|entry| entry["source"] != "network");
        errors.map(|entry| entry["message"].to_string()).collect()
    }

    /// The errors since the last call, with those of requests.
    fn take_errors_including_network(&self) -> Value {
        self.send_webdriver_command("POST", "/se/log", &json!({ "type": "browser" }))
    }

    fn send_webdriver_command(&self, method: &str, path: &str, body: &Value) -> Value {
        let answer =
            self.session.send(method, path, &[], if body.is_null() { String::new() } else { body.to_string() });
        serde_json::from_slice::<Value>(&answer.assert_ok().body).expect("JSON")["value"].take()
    }
}

impl Drop for Chromium {
    fn drop(&mut self) {
        let _ = block_on(self.client.clone().close());
    }
}

impl Driver {
    fn start() -> (Self, String) {
        let folder = tempfile::tempdir().expect("a folder");
        let log = folder.path().join("log");
        // With port 0, chromedriver takes a port that is free for IPv6, and ends if that is in use for IPv4.
        let port = reserve_three_consecutive_ports(Ipv4Addr::LOCALHOST.into());
        let mut command = Command::new("chromedriver");
        command.arg(format!("--port={port}")).stdout(fs::File::create(&log).expect("a file")).stderr(Stdio::null());
        let mut driver = Self { process: command.spawn().expect("chromedriver: scripts/bootstrap.sh --test"), folder };
        wait_for("chromedriver", || {
            let said = fs::read_to_string(&log).expect("its log");
            assert!(driver.process.try_wait().expect("its state").is_none(), "chromedriver ended: {said}");
            said.contains("started successfully")
        });
        (driver, format!("http://127.0.0.1:{port}"))
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// The words in the browser's language.
pub(crate) fn pick_by_language<'a>(zh: &'a str, en: &'a str) -> &'a str {
    if language() == "zh" { zh } else { en }
}

fn language() -> String {
    console_screens_language().unwrap_or_else(|| "zh".to_owned())
}
