//! A console of a cluster that is no trial, set up as docs/operate/console.md says and started as its unit for systemd
//! does.

use std::fs;
use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::path::Path;
use std::process::Child;
use std::sync::Arc;

use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};
use strongroom_client::{Client, Context};
use strongroom_testkit::passkey;
use strongroom_testkit::reserve_three_consecutive_ports;
use strongroom_testkit::wait_for;
use tokio::net::TcpSocket;
use tokio::runtime::Runtime;

use crate::founding::{TIMEOUT, Town, register_person};

const HOST: &str = "a.jlzx.example";
const UNIT: &str = include_str!("../../../../../deploy/strongroom-console.service");

pub(crate) fn set_up_and_check_console(town: &Town, found: &Path) {
    register_person(town, found, "console-a", &["--role", "console"]);
    register_person(town, found, "zhao", &["--role", "head"]);
    let console = Console::start(town, "console-a", &[]);
    let listed = format!("console-a={}", console.origin);
    let list = ["passkey", "set-consoles", "--rp-id", "jlzx.example", "--console", &listed];
    town.run_for_json("zhao", &list);
    assert!(town.run_expecting_failure("li", &list).contains("SAME_PERSON"), "li has just registered zhao");
    town.run_for_json("wang", &list);

    let runtime = Runtime::new().expect("a runtime");
    let token = runtime.block_on(Box::pin(async {
        let clients = ["wang", "console-a", "zhao"].map(|name| {
            let context = Context::load(&town.path(name).join(".config/strongroom/context.toml")).expect("a context");
            Client::connect(&context, None).expect("a client")
        });
        let key = Box::pin(passkey::enrol_new_passkey(&clients, &console.origin, "zhao")).await;
        passkey::log_in(&clients[1], &console.origin, &key).await
    }));
    let page = console.get("/keys", &hex::encode(token.as_bytes())).expect("a page");
    assert!(page.contains(" 200 OK") && page.contains("zhao"), "{page}");
    let page = console.get("/login", "").expect("a page");
    assert!(page.contains("data-rp=\"jlzx.example\"") && !page.contains("/login/trial"), "{page}");
    one_pc_does_not_get_every_connection(&console, &runtime);

    // Even a console that has the head's certificate, and was told to hand it out.
    let open = Console::start(town, "zhao", &["--trial-identities"]);
    let page = open.get("/keys", &format!("trial.{}.0", hex::encode("zhao"))).expect("a page");
    assert!(page.contains("location: /login"), "a real cluster has no trial login: {page}");
}

fn one_pc_does_not_get_every_connection(console: &Console, runtime: &Runtime) {
    let connect = || {
        let socket = TcpSocket::new_v4()?;
        socket.bind((Ipv4Addr::new(127, 0, 1, 99), 0).into())?;
        let stream = runtime.block_on(socket.connect(console.address))?.into_std()?;
        stream.set_nonblocking(false).map(|()| stream)
    };
    let mut held: Vec<_> = (0..200).map(|_| connect().expect("connects")).collect();
    let refused = console.get_over_tcp_stream(held.pop().expect("the last"), "/check", "").expect("an answer");
    assert!(refused.contains(" 429 ") && refused.contains("has its share of the connections"), "{refused}");
    console.get("/check", "").expect("another PC is served");
}

/// It is ended with this.
struct Console {
    process: Child,
    address: SocketAddr,
    origin: String,
    trust: Arc<ClientConfig>,
}

impl Drop for Console {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

impl Console {
    fn start(town: &Town, who: &str, options: &[&str]) -> Self {
        let web = rcgen::generate_simple_self_signed([HOST.to_owned()]).expect("a certificate");
        fs::write(town.path(who).join("web.pem"), web.cert.pem()).expect("writes");
        fs::write(town.path(who).join("web.key"), web.signing_key.serialize_pem()).expect("writes");
        let mut roots = RootCertStore::empty();
        roots.add(web.cert.der().clone()).expect("is trusted");
        let trust = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()));
        let trust = trust.with_safe_default_protocol_versions().expect("TLS").with_root_certificates(roots);

        let machine = Ipv4Addr::new(127, 0, 1, 8).into();
        let address = SocketAddr::new(machine, reserve_three_consecutive_ports(machine));
        let origin = format!("https://{HOST}:{}", address.port());
        let line = UNIT.lines().find(|line| line.starts_with("ExecStart=")).expect("a command");
        let line = line.replace("${ORIGIN}", &origin).replace("${LISTEN}", &address.to_string());
        let process = town.command(who, &[]).args(line.split(' ').skip(1)).args(options).spawn().expect("runs");
        let console = Self { process, address, origin, trust: Arc::new(trust.with_no_client_auth()) };
        wait_for("the console", || console.get("/check", "").is_ok());
        console
    }

    fn get(&self, path: &str, login: &str) -> io::Result<String> {
        self.get_over_tcp_stream(TcpStream::connect(self.address)?, path, login)
    }

    /// Head and body of the answer.
    fn get_over_tcp_stream(&self, stream: TcpStream, path: &str, login: &str) -> io::Result<String> {
        stream.set_read_timeout(Some(TIMEOUT))?;
        let tls = ClientConnection::new(Arc::clone(&self.trust), HOST.try_into().expect("a name")).expect("TLS");
        let (mut stream, port, mut answer) = (StreamOwned::new(tls, stream), self.address.port(), String::new());
        write!(stream, "GET {path} HTTP/1.0\r\nHost: {HOST}:{port}\r\nCookie: __Host-session-{port}={login}\r\n\r\n")?;
        stream.read_to_string(&mut answer)?;
        Ok(answer)
    }
}
