//! A cluster is founded as administrators found one: six machines in three districts that share nothing but the files that
//! people carry, each with an address of its own. Nobody is asked anything, because there is no terminal; everything else is
//! as in docs/operate/install.md.

mod console;

use std::fs;
use std::io::Write as _;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;

use serde_json::Value;
use strongroom_testkit::reserve_three_consecutive_ports;
use strongroom_testkit::{seeded_random_bytes, wait_for};

use crate::BINARY;

const TIMEOUT: Duration = Duration::from_secs(60);
/// A passphrase as a script gives it.
const PASSPHRASE: &str = "correct horse battery staple\n";

/// A folder for each machine and each person. Nodes are ended with it.
struct Town {
    folder: tempfile::TempDir,
    machines: Vec<Machine>,
}

struct Machine {
    name: &'static str,
    host: String,
    listen: IpAddr,
    port: u16,
}

impl Drop for Town {
    fn drop(&mut self) {
        for machine in &self.machines {
            let home = self.home(machine.name);
            let Ok(pid) = fs::read_to_string(home.join("pid")) else { continue };
            let line = fs::read(format!("/proc/{}/cmdline", pid.trim())).unwrap_or_default();
            // Only what was started with this very folder.
            if String::from_utf8_lossy(&line).contains(&home.display().to_string()) {
                let _ = Command::new("kill").args(["-KILL", pid.trim()]).status();
            }
        }
    }
}

impl Town {
    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn home(&self, machine: &str) -> PathBuf {
        self.path(machine).join("home")
    }

    /// Somebody at their own machine.
    fn command(&self, who: &str, words: &[&str]) -> Command {
        let home = self.path(who);
        fs::create_dir_all(&home).expect("makes");
        let mut command = Command::new(BINARY);
        command.args(words).current_dir(&home).stdin(Stdio::null());
        command.env_remove("STRONGROOM_CONTEXT").env_remove("XDG_CONFIG_HOME").env_remove("XDG_STATE_HOME");
        command.env("HOME", &home).env("LANG", "C").env("NO_COLOR", "1");
        command
    }

    fn run(&self, who: &str, words: &[&str]) -> Output {
        self.command(who, words).output().expect("runs")
    }

    #[track_caller]
    fn run_for_json(&self, who: &str, words: &[&str]) -> Value {
        let done = self.run(who, &[words, &["--output", "json"]].concat());
        let told = String::from_utf8_lossy(&done.stderr);
        assert!(done.status.success(), "{who}: {}\n{told}", words.join(" "));
        if done.stdout.is_empty() { Value::Null } else { serde_json::from_slice(&done.stdout).expect("JSON") }
    }

    /// What somebody is told who does not get what they asked for.
    #[track_caller]
    fn run_expecting_failure(&self, who: &str, words: &[&str]) -> String {
        let done = self.run(who, words);
        assert!(!done.status.success(), "{who}: {} was done", words.join(" "));
        String::from_utf8_lossy(&done.stderr).into_owned()
    }

    /// Carries a file to another machine.
    #[track_caller]
    fn copy_file_to_machine(&self, from: &Path, to: &str) -> String {
        let target = self.path(to).join(from.file_name().expect("a name"));
        fs::create_dir_all(self.path(to)).expect("makes");
        fs::copy(from, &target).unwrap_or_else(|error| panic!("{}: {error}", from.display()));
        target.display().to_string()
    }

    /// Prepares a machine and answers its request, under its own name, at the founder's.
    fn prepare_node_request(&self, machine: &Machine, district: &str) -> String {
        let (home, port, listen) =
            (self.home(machine.name).display().to_string(), machine.port.to_string(), machine.listen.to_string());
        let disks = ["a", "b"].map(|disk| self.path(machine.name).join(disk).display().to_string());
        let words = ["node", "init", "--district", district, "--address", &machine.host, "--port", &port];
        let more = ["--listen", &listen, "--disk", &disks[0], "--disk", &disks[1], "--to", &home];
        let words = [&words[..], &more].concat();
        let first = self.run_for_json(machine.name, &words);
        assert_eq!(self.run_for_json(machine.name, &words), first, "said again, it is the same request");
        let request = PathBuf::from(first["request"].as_str().expect("a file"));
        let named = self.path(machine.name).join(format!("{}.request", machine.name));
        fs::copy(request, &named).expect("copies");
        self.copy_file_to_machine(&named, "founder")
    }

    /// The cluster's fingerprint, as its founder reads it out.
    fn fingerprint(&self) -> String {
        fs::read_to_string(self.path("founder/fingerprint")).expect("reads")
    }

    fn spawn_node_join(&self, machine: &str, admission: &str) -> Child {
        let home = self.home(machine).display().to_string();
        let words = ["node", "join", admission, "--to", &home, "--fingerprint", &self.fingerprint()];
        let mut command = self.command(machine, &words);
        command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().expect("runs")
    }

    /// A person draws a key, and answers the request at the founder's.
    fn create_identity_request(&self, name: &str) -> String {
        let drawn = self.run_for_json(name, &["identity", "new", name]);
        self.copy_file_to_machine(Path::new(drawn["request"].as_str().expect("a file")), "founder")
    }

    fn accept_welcome_file(&self, name: &str, from: &Path) {
        let file = self.copy_file_to_machine(&from.join(format!("{name}.welcome")), name);
        self.run_for_json(name, &["identity", "accept", &file, "--fingerprint", &self.fingerprint()]);
    }

    /// What a node says that is not in service.
    fn fetch_readiness_response(&self, machine: &Machine) -> String {
        use std::io::Read as _;
        let port = machine.port + 2;
        let address = if machine.listen.is_loopback() { machine.listen } else { Ipv4Addr::LOCALHOST.into() };
        let Ok(mut stream) = std::net::TcpStream::connect((address, port)) else { return String::new() };
        let mut answer = String::new();
        let _ = stream.write_all(b"GET /health/ready HTTP/1.0\r\n\r\n");
        let _ = stream.read_to_string(&mut answer);
        answer
    }
}

fn machine_with_number(number: u8) -> Machine {
    let name = ["n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8"][usize::from(number) - 1];
    let own = IpAddr::from(Ipv4Addr::new(127, 0, 1, number));
    let has_ipv6 = TcpListener::bind((Ipv6Addr::LOCALHOST, 0)).is_ok();
    // One is reached by a name, one by IPv6 where this machine has it.
    let (host, listen) = match number {
        2 => ("localhost".to_owned(), Ipv4Addr::LOCALHOST.into()),
        3 if has_ipv6 => ("::1".to_owned(), Ipv6Addr::LOCALHOST.into()),
        _ => (own.to_string(), own),
    };
    Machine { name, host, listen, port: reserve_three_consecutive_ports(listen) }
}

#[track_caller]
fn wait_for_successful_join(machine: &str, child: Child) {
    let done = child.wait_with_output().expect("ends");
    assert!(done.status.success(), "{machine}: {}", String::from_utf8_lossy(&done.stderr));
}

#[test]
fn six_machines_become_a_cluster_and_a_seventh_joins_when_two_people_say_so() {
    let town =
        Town { folder: tempfile::tempdir().expect("a folder"), machines: (1..=8).map(machine_with_number).collect() };
    let [first @ .., seventh, eighth] = &town.machines[..] else { panic!("eight machines") };

    let requests: Vec<_> =
        first.iter().zip(["d1", "d2", "d3", "d1", "d2", "d3"]).map(|(m, d)| town.prepare_node_request(m, d)).collect();
    let [li, wang, chen] = ["li", "wang", "chen"].map(|name| town.create_identity_request(name));
    let found = found_cluster(&town, [&li, &wang, &chen], &requests);
    people_are_welcome(&town, &found);
    the_machines_join(&town, first, &found);
    one_address_leads_to_all(&town);
    a_receipt_is_not_marked_as_trial(&town, &found);
    console::set_up_and_check_console(&town, &found);
    the_seventh_joins(&town, seventh, &found);
    a_machine_with_the_number_of_another_says_so(&town, eighth, &found);
}

/// Founds the cluster, and answers the folder that it is in.
fn found_cluster(town: &Town, [li, wang, chen]: [&str; 3], requests: &[String]) -> PathBuf {
    fs::write(town.path("founder/passphrase"), PASSPHRASE).expect("writes");
    let profile = concat!(env!("CARGO_MANIFEST_DIR"), "/../../profiles/dev.toml");
    let create = |security: &str, ops: &str, requests: &[String]| {
        let words = ["cluster", "create", "--profile", profile, "--security", li, "--security", security, "--ops", ops];
        let words = words.into_iter().chain(["--passphrase-file", "passphrase"]).map(str::to_owned);
        words.chain(requests.iter().cloned()).collect::<Vec<_>>()
    };
    fn as_strs(words: &[String]) -> Vec<&str> {
        words.iter().map(String::as_str).collect()
    }

    let told = town.run_expecting_failure("founder", &as_strs(&create(wang, li, requests)));
    assert!(told.contains("one person"), "security and ops are two people: {told}");
    let told =
        town.run_expecting_failure("founder", &as_strs(&create(wang, chen, &[requests, &requests[..1]].concat())));
    assert!(told.contains("come from one machine"), "{told}");
    let told = town.run_expecting_failure("founder", &as_strs(&create(wang, chen, &requests[..1])));
    assert!(told.contains("cannot survive the loss of one"), "{told}");
    let told = town.run_expecting_failure("founder", &as_strs(&create(wang, chen, &[li.to_owned()])));
    assert!(told.contains("needed here: the request of a node"), "{told}");
    assert!(!town.path("founder/cluster").exists(), "what is refused leaves nothing");

    let made = town.run_for_json("founder", &as_strs(&create(wang, chen, requests)));
    let folder = town.path("founder/cluster");
    assert_eq!(made["folder"], "cluster");
    fs::write(town.path("founder/fingerprint"), made["fingerprint"].as_str().expect("digits")).expect("writes");
    let told = town.run_expecting_failure("founder", &as_strs(&create(wang, chen, requests)));
    assert!(told.contains("is there already"), "a cluster is created once: {told}");
    for kind in ["client-ca", "peer-ca"] {
        let key = fs::read_to_string(folder.join(format!("authorities/{kind}.key"))).expect("reads");
        assert!(key.contains("ENCRYPTED PRIVATE KEY"), "{kind}");
    }
    folder
}

fn people_are_welcome(town: &Town, found: &Path) {
    let told = town.run_expecting_failure(
        "wang",
        &["identity", "accept", &town.copy_file_to_machine(&found.join("people/li.welcome"), "wang")],
    );
    assert!(told.contains("the key of li is not in"), "{told}");
    ["li", "wang", "chen"].iter().for_each(|name| town.accept_welcome_file(name, &found.join("people")));
}

fn the_machines_join(town: &Town, machines: &[Machine], found: &Path) {
    let admission = |name: &str| found.join(format!("admissions/{name}.admission"));
    let home = town.home("n1").display().to_string();
    let other = town.copy_file_to_machine(&admission("n2"), "n1");
    let told = town.run_expecting_failure("n1", &["node", "join", &other, "--to", &home]);
    assert!(
        told.contains("is for the machine at localhost:") && told.contains("hint: take the file that is for"),
        "{told}"
    );

    // Somebody put something on the second disk. The first is formatted by then.
    let own = town.copy_file_to_machine(&admission("n1"), "n1");
    let in_the_way = town.path("n1").join("b/notes.txt");
    fs::create_dir_all(town.path("n1").join("b")).expect("makes");
    fs::write(&in_the_way, "not empty").expect("writes");
    let words = ["node", "join", &own, "--to", &home, "--no-start", "--fingerprint", &town.fingerprint()];
    let told = town.run_expecting_failure("n1", &words);
    assert!(
        told.contains("is not empty") && told.contains("notes.txt") && told.contains("run the same command again"),
        "{told}"
    );
    assert!(in_the_way.exists() && town.path("n1").join("a/strongroom-disk.cbor").exists());
    fs::remove_file(&in_the_way).expect("removes");

    let joining: Vec<_> = machines
        .iter()
        .map(|machine| {
            (
                machine.name,
                town.spawn_node_join(machine.name, &town.copy_file_to_machine(&admission(machine.name), machine.name)),
            )
        })
        .collect();
    joining.into_iter().for_each(|(name, child)| wait_for_successful_join(name, child));
    let again = town.run_for_json("n1", &["node", "join", &own, "--to", &home]);
    assert_eq!((again["node"].as_str(), again["state"].as_str()), (Some("n1"), Some("in service")), "{again:#}");
    let config = fs::read_to_string(town.home("n1").join("node.toml")).expect("reads");
    assert_eq!(config.matches("\nid = ").count(), 2, "a disk that is not mounted must not be taken for the other");
    let told = town.run_expecting_failure("n1", &["node", "init", "--district", "d9", "--address", "x", "--to", &home]);
    assert!(told.contains("nothing was changed"), "{told}");
}

fn one_address_leads_to_all(town: &Town) {
    let path = town.path("chen/.config/strongroom/context.toml");
    let read = || fs::read_to_string(&path).expect("reads").parse::<toml::Table>().expect("TOML");
    let mut one = read();
    let all = one["endpoints"].as_array().expect("a list").clone();
    one["endpoints"].as_array_mut().expect("a list").truncate(1);
    fs::write(&path, one.to_string()).expect("writes");
    let status = town.run_for_json("chen", &["cluster", "status"]);
    let remembered = fs::read_dir(town.path("chen/.local/state/strongroom/nodes")).expect("a folder");
    let remembered: Vec<_> =
        remembered.map(|file| fs::read_to_string(file.expect("a file").path()).expect("reads")).collect();
    let names_all = |text: &String| all.iter().all(|endpoint| text.contains(endpoint.as_str().expect("an address")));
    assert!(remembered.iter().any(names_all), "it knows the others again: {remembered:?}");
    assert_eq!(read(), one, "the context is left as it was written");
    assert_eq!(status["fingerprint"], town.fingerprint(), "everybody sees what the founder read out");
}

/// Somebody draws a key, the founder certifies it, and li registers it with these options.
fn register_person(town: &Town, found: &Path, name: &str, options: &[&str]) {
    let request = town.create_identity_request(name);
    let (context, authorities) = (found.join("context.toml"), found.join("authorities"));
    let (context, authorities) = (context.display().to_string(), authorities.display().to_string());
    let sign = ["--context", &context, "pki", "sign", &request, "--authorities", &authorities];
    let compared = town.run_for_json(name, &["identity", "new", name])["fingerprint"].clone();
    let compared = compared.as_str().expect("digits");
    town.run_for_json(
        "founder",
        &[&sign[..], &["--passphrase-file", "passphrase", "--fingerprint", compared]].concat(),
    );
    let certificate = town.copy_file_to_machine(&town.path(&format!("founder/{name}.pem")), "li");
    town.run_for_json("li", &[&["principal", "register", name, "--certificate", &certificate], options].concat());
    town.accept_welcome_file(name, &town.path("founder"));
}

fn a_receipt_is_not_marked_as_trial(town: &Town, found: &Path) {
    register_person(town, found, "station", &["--role", "station", "--unit", "U1"]);
    let file = town.path("station").join("MOV0001.MP4");
    fs::write(&file, seeded_random_bytes(9_000_000, 1)).expect("writes");
    let file = file.display().to_string();
    town.run_for_json("station", &["ingest", &file, "--device", "D1", "--unit", "U1"]);
    let verified = town.run_for_json("station", &["verify", &file]);
    let receipt = &verified[0];
    assert_eq!((&receipt["verified"], &receipt["trust"]), (&true.into(), &"trusted".into()), "{verified:#}");
    assert_eq!(receipt["trial"], false, "evidence: {verified:#}");
}

fn the_seventh_joins(town: &Town, machine: &Machine, found: &Path) {
    let request = town.prepare_node_request(machine, "d1");
    let for_ops = town.copy_file_to_machine(Path::new(&request), "chen");
    let proposed = town.run_for_json("chen", &["cluster", "admit", &for_ops]);
    assert_eq!(proposed["node"], "n7");
    let from = found.display().to_string();
    let write = ["cluster", "admission", "write", &request, "--node", "n7", "--from", &from];
    let compared = proposed["fingerprint"].as_str().expect("digits");
    town.run_for_json(
        "founder",
        &[&write[..], &["--passphrase-file", "passphrase", "--fingerprint", compared]].concat(),
    );

    // It has its certificate now, and nothing but that.
    let admission = town.copy_file_to_machine(&town.path("founder/n7.admission"), "n7");
    let joining = town.spawn_node_join("n7", &admission);
    wait_for("an answer of the cluster", || town.fetch_readiness_response(machine).contains("not approved yet"));
    let status = town.run_for_json("chen", &["cluster", "status"]);
    assert_eq!(status["nodes"].as_array().map(Vec::len), Some(6), "{status:#}");
    let has_metadata = fs::read_to_string(town.home("n7").join("node.log")).expect("a log").contains("serving=true");
    assert!(!has_metadata, "C3: a certificate alone opens nothing");

    let record = proposed["proposal"].to_string();
    let told = town.run_expecting_failure("chen", &["cluster", "admission", "approve", &record]);
    assert!(told.contains("ROLE_NOT_ALLOWED"), "ops do not approve what they propose: {told}");
    town.run_for_json("wang", &["cluster", "admission", "approve", &record]);
    wait_for_successful_join("n7", joining);
    let status = town.run_for_json("chen", &["cluster", "status"]);
    assert_eq!(status["nodes"].as_array().map(Vec::len), Some(7), "{status:#}");

    // A voter gives it what a voter holds, and nobody on the way can read it.
    let [voter, new] = ["n1", "n7"].map(|name| town.home(name).display().to_string());
    let request = town.copy_file_to_machine(Path::new(&request), "n1");
    town.run_for_json("n1", &["node", "share-keys", &request, "--to", "n7.keys", "--home", &voter]);
    let keys = town.copy_file_to_machine(&town.path("n1/n7.keys"), "n7");
    town.run_for_json("n7", &["node", "take-keys", &keys, "--home", &new]);
    let of = |name: &str| fs::read(town.home(name).join("keys/kek")).expect("reads");
    assert_eq!(of("n7"), of("n1"));
    let told = town.run_expecting_failure("n1", &["node", "take-keys", &keys, "--home", &voter]);
    assert!(told.contains("is for the machine at"), "{told}");
}

fn a_machine_with_the_number_of_another_says_so(town: &Town, machine: &Machine, found: &Path) {
    let request = town.prepare_node_request(machine, "d2");
    let for_ops = town.copy_file_to_machine(Path::new(&request), "chen");
    let proposed = town.run_for_json("chen", &["cluster", "admit", &for_ops]);
    town.run_for_json("wang", &["cluster", "admission", "approve", &proposed["proposal"].to_string()]);
    let from = found.display().to_string();
    let write = ["cluster", "admission", "write", &request, "--node", "n7", "--from", &from, "--to", "wrong.admission"];
    let compared = proposed["fingerprint"].as_str().expect("digits");
    town.run_for_json(
        "founder",
        &[&write[..], &["--passphrase-file", "passphrase", "--fingerprint", compared]].concat(),
    );

    let admission = town.copy_file_to_machine(&town.path("founder/wrong.admission"), "n8");
    let mut joining = town.spawn_node_join("n8", &admission);
    wait_for("the cause", || town.fetch_readiness_response(machine).contains("node id n7 was used before"));
    joining.kill().expect("ends");
    joining.wait().expect("has ended");
}
