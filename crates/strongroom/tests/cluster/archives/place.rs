//! A place for an archive, and a look into it that does not go through the cluster.

use std::fs;
use std::net::{Ipv4Addr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};

use serde_json::Value;
use strongroom_testkit::{Cluster, reserve_three_consecutive_ports, wait_for};

use crate::losses::path_string;

/// As `scripts/tools.sh` installs it.
const MINIO: &str = ".cache/strongroom/minio-server-2025.01.20.14.49.07/bin/minio";
/// Another S3 server in place of MinIO, with the same keys: `tests/machines/ceph.sh` names Ceph's gateway.
const SERVER: &str = "STRONGROOM_TEST_S3";
const KEYS: [&str; 2] = ["strongroom", "strongroom-secret"];

pub(super) struct Place {
    pub(super) address: String,
    /// Of a bucket.
    pub(super) credentials: Option<String>,
    pub(super) shares: [String; 2],
    server: Option<Child>,
}

impl Place {
    pub(super) fn create_folder(cluster: &Cluster) -> Self {
        fs::create_dir(cluster.scratch_path("nas")).expect("a folder");
        let shares =
            [1, 3].map(|number| path_string(&cluster.file_path(&format!("recovery-shares/share-{number}.txt"))));
        Self { address: path_string(&cluster.scratch_path("nas")), credentials: None, shares, server: None }
    }

    /// A new bucket with Object Lock, and beside it the bucket `plain` without.
    pub(super) fn create_locked_bucket(cluster: &Cluster) -> Self {
        let mut place = Self::create_folder(cluster);
        let server = std::env::var(SERVER).unwrap_or_else(|_| {
            assert!(
                minio_path().exists(),
                "there is no MinIO: run scripts/tools.sh minio-server, or make test-all WITHOUT=minio"
            );
            let address = format!("127.0.0.1:{}", reserve_three_consecutive_ports(Ipv4Addr::LOCALHOST.into()));
            let mut server = Command::new("setpriv");
            server.args(["--pdeathsig", "KILL"]).arg(minio_path()).args([
                "server",
                &place.address,
                "--address",
                &address,
            ]);
            server.envs([
                ("MINIO_ROOT_USER", KEYS[0]),
                ("MINIO_ROOT_PASSWORD", KEYS[1]),
                ("MINIO_UPDATE", "off"),
                ("MINIO_BROWSER", "off"),
            ]);
            place.server =
                Some(server.env("HOME", cluster.scratch_path("")).stdout(Stdio::null()).spawn().expect("MinIO runs"));
            wait_for("MinIO", || TcpStream::connect(&address).is_ok());
            format!("http://{address}")
        });
        let file = cluster.scratch_path("credentials");
        fs::write(
            &file,
            format!("\u{feff}[default]\r\naws_access_key_id = {}\r\naws_secret_access_key = {}", KEYS[0], KEYS[1]),
        )
        .expect("writes");
        for (bucket, lock) in [("plain", "no"), ("evidence/city", "locked")] {
            place.address = format!("{server}/{bucket}");
            place.run_test_tool(&["create", lock]);
        }
        place.credentials = Some(path_string(&file));
        place
    }

    /// The words that name it on a command line.
    pub(super) fn command_line_arguments(&self) -> Vec<&str> {
        let credentials = self.credentials.iter().flat_map(|file| ["--credentials", file]);
        std::iter::once(self.address.as_str()).chain(credentials).collect()
    }

    pub(super) fn run_test_tool(&self, words: &[&str]) -> Value {
        let ran = self.run_python_script("tests/archive/test_tool.py", words);
        serde_json::from_slice(&ran.stdout)
            .unwrap_or_else(|_| panic!("{words:?}: {}", String::from_utf8_lossy(&ran.stderr)))
    }

    pub(super) fn run_test_tool_on_item(&self, verb: &str, item: &str) -> Value {
        self.run_test_tool(&[verb, &self.shares[0], &self.shares[1], item])
    }

    /// Runs the script of the manual.
    pub(super) fn run_recovery_script(&self, item: &str, to: &Path) -> Output {
        self.run_python_script("docs/formats/recover.py", &[&self.shares[0], &self.shares[1], item, &path_string(to)])
    }

    fn run_python_script(&self, script: &str, words: &[&str]) -> Output {
        let (root, folder) = (
            Path::new(env!("CARGO_MANIFEST_DIR")).join("../.."),
            Path::new(env!("CARGO_TARGET_TMPDIR")).join("python-archive"),
        );
        crate::python_client::ensure_venv(&folder, &root.join("tests/archive/requirements.txt"));
        let mut python = Command::new(folder.join("venv/bin/python"));
        python.arg("-B").arg(root.join(script)).arg(&self.address).args(words).env("no_proxy", "*");
        python.envs([
            ("AWS_ACCESS_KEY_ID", KEYS[0]),
            ("AWS_SECRET_ACCESS_KEY", KEYS[1]),
            ("AWS_EC2_METADATA_DISABLED", "true"),
        ]);
        python.env("AWS_DEFAULT_REGION", "us-east-1").output().expect("Python runs")
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        if let Some(server) = &mut self.server {
            let _ = (server.kill(), server.wait());
        }
    }
}

fn minio_path() -> PathBuf {
    std::env::home_dir().unwrap_or_default().join(MINIO)
}
