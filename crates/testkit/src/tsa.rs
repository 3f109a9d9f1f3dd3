//! A real time-stamp authority (RFC 3161) on loopback: `openssl ts` behind HTTP, with a root of its own.

use std::fs;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::thread;

use tempfile::TempDir;

const CONFIGURATION: &str = "
[req]
distinguished_name = root
[root]
basicConstraints = critical, CA:true
[signer]
extendedKeyUsage = critical, timeStamping
[tsa]
default_tsa = tsa
serial = serial
signer_cert = signer.pem
signer_key = signer.key
default_policy = 1.2.3.4
digests = sha256
";

/// An authority. It answers until it is dropped.
pub struct Tsa {
    folder: Arc<TempDir>,
    address: SocketAddr,
}

impl Tsa {
    /// With ECDSA, and every optional field in its stamps.
    #[must_use]
    pub fn start() -> Self {
        Self::start_with_key_and_settings(
            "ec -pkeyopt ec_paramgen_curve:P-256",
            "signer_digest = sha256\ness_cert_id_alg = sha256\naccuracy = secs:1\nordering = yes\ntsa_name = yes\n\
             clock_precision_digits = 3\ncerts = root.pem\n",
        )
    }

    /// With keys as `openssl req -newkey` names them, and more lines for the configuration of `openssl ts`.
    #[must_use]
    pub fn start_with_key_and_settings(key: &str, settings: &str) -> Self {
        Self::start_with_signer_options(key, settings, "")
    }

    /// The same, with more options of `openssl req` for the signer's certificate.
    #[must_use]
    pub fn start_with_signer_options(key: &str, settings: &str, options: &str) -> Self {
        let folder = Arc::new(tempfile::tempdir().expect("a folder"));
        fs::write(folder.path().join("tsa.cnf"), [CONFIGURATION, settings].concat()).expect("writes");
        for (name, issuer) in [("root", ""), ("signer", &format!("-CA root.pem -CAkey root.key {options}"))] {
            let own = format!("-subj /CN=tsa-{name} -extensions {name} -keyout {name}.key -out {name}.pem");
            run_openssl(folder.path(), &format!("req -config tsa.cnf -x509 -noenc -newkey {key} {own} {issuer}"));
        }
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let address = listener.local_addr().expect("an address");
        let alive = Arc::downgrade(&folder);
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let Some(folder) = alive.upgrade() else { return };
                let _ = answer_http_request(folder.path(), &stream);
            }
        });
        Self { folder, address }
    }

    /// Where requests go.
    #[must_use]
    pub fn url(&self) -> String {
        format!("http://{}/", self.address)
    }

    /// The root certificate, as PEM. `signer.pem` lies beside it.
    #[must_use]
    pub fn root_certificate_path(&self) -> PathBuf {
        self.folder.path().join("root.pem")
    }

    /// The reply to a request, without HTTP.
    #[must_use]
    pub fn answer_request(&self, request: &[u8]) -> Vec<u8> {
        make_timestamp_reply(self.folder.path(), request)
    }
}

fn answer_http_request(folder: &Path, mut stream: &TcpStream) -> io::Result<()> {
    let mut reader = BufReader::new(stream);
    let head = (&mut reader).lines().map_while(Result::ok).take_while(|line| !line.is_empty());
    let length = head.filter_map(|line| line.to_lowercase().strip_prefix("content-length: ")?.parse().ok()).last();
    let mut request = vec![0; length.ok_or(io::ErrorKind::InvalidData)?];
    reader.read_exact(&mut request)?;
    let reply = make_timestamp_reply(folder, &request);
    let head = "HTTP/1.1 200 OK\r\ncontent-type: application/timestamp-reply\r\nconnection: close";
    write!(stream, "{head}\r\ncontent-length: {}\r\n\r\n", reply.len())?;
    stream.write_all(&reply)
}

fn make_timestamp_reply(folder: &Path, request: &[u8]) -> Vec<u8> {
    fs::write(folder.join("request"), request).expect("writes");
    run_openssl(folder, "ts -reply -config tsa.cnf -queryfile request")
}

fn run_openssl(folder: &Path, words: &str) -> Vec<u8> {
    let output = Command::new("openssl").args(words.split_whitespace()).current_dir(folder).output();
    let output = output.expect("openssl: scripts/bootstrap.sh --test");
    assert!(output.status.success(), "openssl {words}: {}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}
