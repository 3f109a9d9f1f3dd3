//! Real packages under `strongroom verify` and the procedure by hand: whole, damaged, hostile and stamped.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::process::Stdio;

use serde_json::Value;
use sha2::{Digest as _, Sha256};
use strongroom_package::check::Folder;
use strongroom_package::stamp::{self, Authority, StampError};
use strongroom_package::{FileDigests, check};
use strongroom_testkit::{Random, tsa::Tsa};
use strongroom_types::Sha256Digest;

use crate::BINARY;
use crate::leaving::fixture::{self, Made};

#[test]
fn a_package_verifies_without_a_network_from_a_read_only_mount() {
    let script =
        r#"mount --bind -o ro "$1" "$1"; test ! -w "$1"; exec env -i "$0" verify "$1" --policy "$2" --output json"#;
    for made in [fixture::court_transfer_package(), fixture::case_file_disc_package()] {
        let mut alone = Command::new("unshare");
        alone
            .args(["--map-root-user", "--net", "--mount", "sh", "-ec", script, BINARY])
            .args([&made.bag, &made.policy]);
        let told: Value = serde_json::from_str(&run_expecting_exit_code(0, &mut alone)).expect("JSON");
        assert_eq!([&told[0]["trust"], &told[0]["digest"]], ["trusted", made.digest.as_str()]);
        assert_eq!(told[0]["items"].as_array().expect("items").len(), items(made).len());
    }
}

#[test]
fn only_a_policy_from_elsewhere_makes_a_package_or_a_lone_proof_trusted() {
    let (ours, other) = (fixture::court_transfer_package(), fixture::case_file_disc_package());
    assert_exits_saying(0, &mut verify_command(&ours.bag), "NOT PROVED");
    assert_exits_saying(
        0,
        verify_command(&ours.bag).args(["--fingerprint", &policy_fingerprint(ours).to_uppercase()]),
        "trusted under",
    );
    assert_exits_saying(
        1,
        verify_command(&ours.bag).args(["--fingerprint", &policy_fingerprint(other)]),
        "not under the given",
    );
    assert_exits_saying(1, verify_command(&ours.bag).arg("--policy").arg(&other.policy), "not under the given");
    assert_exits_saying(0, &mut verify_command(&ours.bag), "--fingerprint DIGITS");
    assert_exits_saying(
        1,
        verify_command(&ours.bag).args(["--fingerprint", &ours.digest]),
        "the package digest as the fingerprint",
    );
    run_expecting_exit_code(
        0,
        verify_command(&ours.bag).args(["--digest", &other.digest, "--digest", &ours.digest.to_uppercase()]),
    );
    assert_exits_saying(
        1,
        verify_command(&ours.bag).args(["--fingerprint", &policy_fingerprint(ours), "--digest", &other.digest]),
        "not the package with",
    );
    assert_exits_saying(2, verify_command(&ours.bag).args(["--digest", "12"]), "64 hex digits");
    let proof = ours.bag.join("proofs/package.tlog-proof");
    assert_exits_saying(0, verify_command(&proof).arg("--policy").arg(&ours.policy), "is in the ledger");
    assert_exits_saying(1, verify_command(&proof).arg("--policy").arg(&other.policy), "does not count");
    assert_exits_saying(1, verify_command(&proof).args(["--digest", &ours.digest]), "not the folder of a package");
    assert_exits_saying(1, &mut verify_command(&proof), "only with `--policy`");
    assert_exits_saying(
        1,
        verify_command(&proof).args(["--fingerprint", &policy_fingerprint(ours)]),
        "not the folder of a package",
    );
}

#[test]
fn any_flipped_bit_is_found_and_named() {
    let (_around, bag) = copy_package_to_temp(fixture::court_transfer_package());
    run_expecting_exit_code(0, &mut stamp_command(&bag, &Tsa::start()));
    run_expecting_exit_code(0, &mut verify_command(&bag));
    for (path, bit) in choose_bits_to_flip(&bag, 40) {
        flip_file_bit(&bag.join(&path), bit);
        assert_eq!(files_failing_verification(&bag), [path.as_str()], "bit {bit}");
        flip_file_bit(&bag.join(&path), bit);
    }
}

#[test]
fn beside_the_name_that_the_maker_chose_stands_what_the_seal_says() {
    let made = fixture::case_file_disc_package();
    let entry = &items(made)[0];
    let sealed = ["file_name", "device", "recorded_start"].map(|name| entry["about"][name].as_str().expect("a text"));
    assert_exits_saying(0, &mut verify_command(&made.bag), &sealed.join("  "));
}

#[test]
fn links_pipes_and_added_files_are_named_and_not_followed() {
    let (around, bag) = copy_package_to_temp(fixture::court_transfer_package());
    for name in ["B3SUMS", "bag-info.txt", "bagit.txt"] {
        fs::rename(bag.join(name), around.path().join(name)).expect("moves");
    }
    symlink("../B3SUMS", bag.join("B3SUMS")).expect("a link");
    symlink("..", bag.join("data/loop")).expect("a link");
    run_expecting_exit_code(0, Command::new("mkfifo").arg(bag.join("bag-info.txt")));
    fs::write(bag.join("data/originals/\x1b[2J\n✓"), "added").expect("writes");
    assert_eq!(
        files_failing_verification(&bag),
        ["B3SUMS", "bag-info.txt", "bagit.txt", "data/loop", r"data/originals/\u{1b}[2J\n✓"]
    );
    assert_exits_saying(1, verify_command(&bag).args(["--lang", "zh"]), "bagit.txt：文件缺失");

    let (around, bag) = copy_package_to_temp(fixture::court_transfer_package());
    for number in 10..35 {
        fs::write(bag.join(format!("{number}.db")), "added").expect("writes");
    }
    assert_exits_saying(1, &mut verify_command(&bag), "is unchanged");
    assert_exits_saying(1, verify_command(&bag).args(["--lang", "zh"]), "均未改动");
    assert_exits_saying(1, &mut verify_command(&bag), "and 5 more");
    assert_eq!(files_failing_verification(&bag).len(), 20);
    assert_exits_saying(1, verify_command(&bag).args(["--output", "json"]), "34.db");
    assert!(
        !run_expecting_exit_code(1, verify_command(&bag).args(["--digest", &"0".repeat(64)])).contains("is unchanged")
    );
    flip_file_bit(&bag.join("B3SUMS"), 0);
    assert_eq!(files_failing_verification(&bag)[0], "B3SUMS");
    assert!(!run_expecting_exit_code(1, &mut verify_command(&bag)).contains("is unchanged"));
    for archive in ["a.zip", "a.tar", "a.ISO"].map(|name| around.path().join(name)) {
        fs::write(&archive, "packed").expect("writes");
        assert_exits_saying(1, &mut verify_command(&archive), "unpack the archive");
        assert_exits_saying(1, verify_command(&archive).args(["--fingerprint", &"0".repeat(64)]), "unpack the archive");
    }
}

#[test]
fn a_fingerprint_and_a_digest_cover_packages_at_any_depth_and_nothing_passes_beside_them() {
    let (ours, other) = (fixture::court_transfer_package(), fixture::case_file_disc_package());
    let top = tempfile::tempdir().expect("a folder");
    let court = top.path().join("2026/court");
    fs::create_dir_all(&court).expect("makes");
    fs::write(court.join("letter.pdf"), "a letter").expect("writes");
    run_expecting_exit_code(0, Command::new("cp").arg("-r").arg(&ours.bag).arg(court.join("1")));
    let fingerprint = policy_fingerprint(ours);
    let given = ["--fingerprint", fingerprint.as_str(), "--digest", ours.digest.as_str()];
    assert_exits_saying(0, verify_command(top.path()).args(given), "trusted under");
    assert_exits_saying(1, verify_command(top.path()).args(["--digest", &other.digest]), "not the package with");

    let stray = top.path().join("2026/film.mp4");
    fs::write(&stray, "unproved").expect("writes");
    assert_exits_saying(1, verify_command(top.path()).args(given), "film.mp4 is not the folder of a package");
    fs::remove_file(&stray).expect("removes");

    run_expecting_exit_code(0, Command::new("cp").arg("-r").arg(&ours.bag).arg(top.path().join("2")));
    let told: Value = serde_json::from_str(&run_expecting_exit_code(
        0,
        verify_command(top.path()).args(given).args(["--output", "json"]),
    ))
    .expect("JSON");
    assert_eq!(told.as_array().map(Vec::len), Some(2), "a package near the top hides none below");
}

#[test]
fn a_forgery_passes_neither_as_a_plain_folder_nor_beside_the_genuine_package() {
    let made = fixture::court_transfer_package();
    let (_around, forged) = copy_package_to_temp(made);
    for marker in ["bagit.txt", "tagmanifest-sha256.txt", "proofs/package.json", "data/contents.json"] {
        fs::remove_file(forged.join(marker)).expect("removes");
    }
    assert_exits_saying(1, verify_command(&forged).arg("--policy").arg(&made.policy), "but has no receipt");
    run_expecting_exit_code(0, Command::new("cp").arg("-r").arg(&made.bag).arg(forged.join(".hidden")));
    assert_exits_saying(
        1,
        verify_command(&forged).args(["--fingerprint", &policy_fingerprint(made)]),
        "data is not the folder of a package",
    );
}

#[test]
fn the_procedure_by_hand_works_as_it_is_written() {
    let (_, guide) = include_str!("../../../../../docs/verify.md").split_once("## By hand").expect("the section");
    let block = |kind: &str| guide.split("```").find_map(|block| block.strip_prefix(kind)).expect("a block");
    for made in [fixture::court_transfer_package(), fixture::case_file_disc_package()] {
        assert_eq!(fs::read_to_string(made.bag.join("verify/by-hand.py")).expect("reads"), block("python\n"));
        let entry = &items(made)[0];
        let [item, file, sum] = ["item", "path", "sha256"].map(|name| entry[name].as_str().expect("a text"));
        let mut shell = Command::new("sh");
        shell.args(["-ec", block("sh\n")]).current_dir(&made.bag).envs([("ITEM", item), ("FILE", file)]);
        let expected =
            block("text\n").replace("DIGEST", &made.digest).replace("FINGERPRINT", &policy_fingerprint(made));
        assert_eq!(run_expecting_exit_code(0, &mut shell), expected.replace("SHA256", sum).replace("FILE", file));
    }
    let (_around, bag) = copy_package_to_temp(fixture::court_transfer_package());
    let proof = fs::read_to_string(bag.join("proofs/package.json")).expect("reads");
    for (after, skipped, failure) in [("\"salt\"", 9, "FAILED 1"), ("index ", 20, "FAILED 2"), ("— ", 110, "FAILED 3")]
    {
        let (mut forged, at) = (proof.clone().into_bytes(), proof.find(after).expect("it is there") + skipped);
        forged[at] = if forged[at] == b'A' { b'B' } else { b'A' };
        fs::write(bag.join("forged"), forged).expect("writes");
        assert_exits_saying(
            1,
            Command::new("python3").args(["verify/by-hand.py", "forged"]).current_dir(&bag),
            failure,
        );
    }
}

#[test]
fn a_package_is_stamped_once_by_a_real_authority() {
    let ((_around, bag), ours, other) =
        (copy_package_to_temp(fixture::case_file_disc_package()), Tsa::start(), Tsa::start());
    assert_eq!(
        run_expecting_exit_code(0, &mut stamp_command(&bag, &ours)),
        run_expecting_exit_code(0, &mut stamp_command(&bag, &ours))
    );
    assert_exits_saying(0, &mut verify_command(&bag), "who made this time-stamp is not proved");
    assert_exits_saying(
        0,
        verify_command(&bag).arg("--authority-certificate").arg(ours.root_certificate_path()),
        "by CN=tsa-signer",
    );
    assert_exits_saying(
        1,
        verify_command(&bag).arg("--authority-certificate").arg(other.root_certificate_path()),
        "no time-stamp from the given authority",
    );
    let theirs = r#"openssl ts -verify -data tagmanifest-sha256.txt -in proofs/stamps/*.tsr -CAfile "$0""#;
    assert_exits_saying(
        0,
        Command::new("sh").args(["-c", theirs]).arg(ours.root_certificate_path()).current_dir(&bag),
        "Verification: OK",
    );
}

#[test]
fn a_valid_time_stamp_is_accepted_or_called_unsupported_and_never_invalid() {
    const P256: &str = "ec -pkeyopt ec_paramgen_curve:P-256";
    let authority = |pem: PathBuf| Authority::from_pem(&fs::read(pem).expect("reads")).expect("certificates");
    let (digest, stranger) = (Sha256Digest::new([7; 32]), authority(Tsa::start().root_certificate_path()));
    for (key, options, expected) in [
        (P256, "-addext certificatePolicies=critical,1.2.3.4", Ok(())),
        ("rsa:2048", "-addext certificatePolicies=critical,1.2.3.4", Ok(())),
        (P256, "-addext 1.2.3.5=critical,ASN1:NULL", Err(StampError::UnsupportedChain)),
        ("rsa:2048", "-sha1", Err(StampError::UnsupportedChain)),
        ("rsa:1024", "", Err(StampError::UnsupportedKey)),
        ("ec -pkeyopt ec_paramgen_curve:brainpoolP256r1", "", Err(StampError::UnsupportedKey)),
    ] {
        let tsa = Tsa::start_with_signer_options(key, "signer_digest = sha256\n", options);
        let reply = tsa.answer_request(&stamp::build_sha256_request(&digest, 1));
        let under =
            |reply: &[u8], authority: &Authority| stamp::verify(reply, &digest, None, Some(authority)).map(drop);
        assert_eq!(under(&reply, &authority(tsa.root_certificate_path())), expected, "{key} {options}");
        if expected != Err(StampError::UnsupportedKey) {
            let signer = authority(tsa.root_certificate_path().with_file_name("signer.pem"));
            assert_eq!(under(&reply, &stranger), Err(StampError::OtherAuthority), "its root has the same name");
            // The outermost length is left open, or padded.
            for ber in [[&[0x30, 0x80], &reply[4..], &[0, 0]].concat(), [&[0x30, 0x84, 0, 0], &reply[2..]].concat()] {
                assert_eq!(under(&ber, &signer), Ok(()), "{key} {options}");
            }
        }
    }
}

#[test]
fn an_unsupported_time_stamp_fails_no_package_and_counts_for_nothing() {
    let ((_around, bag), tsa) = (
        copy_package_to_temp(fixture::case_file_disc_package()),
        Tsa::start_with_key_and_settings("rsa:1024", "signer_digest = sha256\n"),
    );
    let digest = FileDigests::from_reader(&mut fs::File::open(bag.join("tagmanifest-sha256.txt")).expect("opens"))
        .expect("reads");
    let reply = tsa.answer_request(&stamp::build_sha256_request(&digest.sha256, 1));
    fs::create_dir_all(bag.join(check::STAMPS)).expect("a folder");
    fs::write(bag.join(check::stamp_path(&reply)), reply).expect("writes");
    assert_exits_saying(0, &mut verify_command(&bag), "which were not checked: 1");
    assert_exits_saying(
        1,
        verify_command(&bag).arg("--authority-certificate").arg(tsa.root_certificate_path()),
        "unsupported",
    );
}

#[test]
fn an_authority_is_reached_through_a_proxy_a_redirect_and_https_with_a_password() {
    let ((around, bag), tsa) = (copy_package_to_temp(fixture::case_file_disc_package()), Tsa::start());
    let mut gateway = Command::new("python3");
    gateway
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/peers/gateway.py"))
        .arg(tsa.url())
        .current_dir(&around);
    let mut gateway = gateway.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("python3");
    let proxy =
        BufReader::new(gateway.stdout.take().expect("piped")).lines().next().expect("a line").expect("its address");
    fs::write(around.path().join("netrc"), "\u{feff}machine tsa.invalid\r\nlogin city\r\npassword secret")
        .expect("writes");
    let stamping = |variables: &[(&str, &str)]| {
        let mut command = Command::new(crate::BINARY);
        command.env_clear().envs([("http_proxy", &proxy), ("https_proxy", &proxy)]).envs(variables.iter().copied());
        command
            .arg("stamp")
            .arg(&bag)
            .args(["--authority", "http://tsa.invalid/old", "--authority-certificate"])
            .arg(tsa.root_certificate_path());
        command.current_dir(&around);
        command
    };
    assert_exits_saying(1, &mut stamping(&[]), "UnknownIssuer");
    assert_exits_saying(1, &mut stamping(&[("SSL_CERT_FILE", "root.pem")]), "wants a password");
    run_expecting_exit_code(0, &mut stamping(&[("SSL_CERT_FILE", "root.pem"), ("STRONGROOM_NETRC", "netrc")]));
    assert_exits_saying(
        0,
        verify_command(&bag).arg("--authority-certificate").arg(tsa.root_certificate_path()),
        "by CN=tsa-signer",
    );
    gateway.wait().expect("it ends with its input");
}

#[test]
fn a_time_stamp_counts_only_for_its_digest_request_and_authority() {
    let both = [
        Tsa::start(),
        Tsa::start_with_key_and_settings("rsa:2048", "signer_digest = sha512\ness_cert_id_alg = sha1\n"),
    ];
    let authority = |pem: PathBuf| Authority::from_pem(&fs::read(pem).expect("reads")).expect("certificates");
    let digest = Sha256Digest::new([7; 32]);
    for (tsa, other, nonce) in [(&both[0], &both[1], u64::MAX), (&both[1], &both[0], 5)] {
        let (reply, root) =
            (tsa.answer_request(&stamp::build_sha256_request(&digest, nonce)), authority(tsa.root_certificate_path()));
        let under = |reply: &[u8], authority: &Authority| stamp::verify(reply, &digest, Some(nonce), Some(authority));
        let good = under(&reply, &root).expect("it holds");
        assert_eq!(
            under(&reply, &authority(tsa.root_certificate_path().with_file_name("signer.pem"))),
            Ok(good.clone())
        );
        assert_eq!(under(&reply, &authority(other.root_certificate_path())), Err(StampError::OtherAuthority));
        assert_eq!(under(&tsa.answer_request(b"no request"), &root), Err(StampError::Refused(2)));
        assert_eq!(stamp::verify(&reply, &digest, Some(6), None), Err(StampError::OtherNonce));
        assert_eq!(stamp::verify(&reply, &Sha256Digest::new([8; 32]), None, None), Err(StampError::OtherDigest));
        // Some bytes of a reply are not signed, but none of these changes what it says. The signature comes last.
        for at in 0..reply.len() {
            let mut damaged = reply.clone();
            damaged[at] ^= 1 << (at % 8);
            assert!(
                under(&damaged, &root).ok().is_none_or(|stamp| stamp == good && at < reply.len() - 64),
                "byte {at}"
            );
            assert!(under(&reply[..at], &root).is_err(), "cut at {at}");
        }
    }
}

/// Files with one bit of each; `make flips` asks for more. A small file is hit as often as a large one, and every third
/// flip is in a file that no manifest lists.
pub(crate) fn choose_bits_to_flip(bag: &Path, usual_count: u64) -> Vec<(String, usize)> {
    let number = |name, usual| std::env::var(name).map_or(usual, |text| text.parse().expect("a number"));
    let length = |path: &str| usize::try_from(bag.join(path).metadata().expect("a file").len()).expect("fits");
    let (folder, mut random) = (Folder::scan_files(bag).expect("reads"), Random::new(number("SEED", 1)));
    let all: Vec<_> = folder.paths().filter(|path| length(path) > 0).collect();
    let is_unlisted =
        |path: &&str| ["proofs/package", "proofs/stamps", "tag"].iter().any(|start| path.starts_with(start));
    let unlisted: Vec<_> = all.iter().copied().filter(is_unlisted).collect();
    let one = |index| {
        let path = *random.choose(if index % 3 == 0 { &unlisted } else { &all });
        (path.to_owned(), random.next_index(length(path) * 8))
    };
    (0..number("FLIPS", usual_count)).map(one).collect()
}

pub(crate) fn flip_file_bit(file: &Path, bit: usize) {
    let mut bytes = fs::read(file).expect("reads");
    bytes[bit / 8] ^= 1 << (bit % 8);
    fs::write(file, bytes).expect("writes");
}

/// A package that may be changed, and the folder around it.
pub(crate) fn copy_package_to_temp(made: &Made) -> (tempfile::TempDir, PathBuf) {
    let around = tempfile::tempdir().expect("a folder");
    let bag = around.path().join("bag");
    run_expecting_exit_code(0, Command::new("cp").args(["-r", "--no-preserve=mode"]).args([&made.bag, &bag]));
    (around, bag)
}

pub(crate) fn policy_fingerprint(made: &Made) -> String {
    hex::encode(Sha256::digest(fs::read(&made.policy).expect("reads")))
}

pub(crate) fn items(made: &Made) -> Vec<Value> {
    let contents = fs::read(made.bag.join("data/contents.json")).expect("reads");
    serde_json::from_slice::<Value>(&contents).expect("JSON")["items"].as_array().expect("items").clone()
}

pub(crate) fn stamp_command(bag: &Path, tsa: &Tsa) -> Command {
    let mut command = Command::new(BINARY);
    command
        .env_clear()
        .arg("stamp")
        .arg(bag)
        .args(["--authority", &tsa.url(), "--authority-certificate"])
        .arg(tsa.root_certificate_path());
    command
}

pub(crate) fn verify_command(path: &Path) -> Command {
    let mut command = Command::new(BINARY);
    command.env_clear().arg("verify").arg(path);
    command
}

/// The files that `verify` finds wrong.
fn files_failing_verification(bag: &Path) -> Vec<String> {
    let said = run_expecting_exit_code(1, &mut verify_command(bag));
    said.lines().filter_map(|line| Some(line.strip_prefix("  ")?.split_once(": ")?.0.to_owned())).collect()
}

#[track_caller]
pub(crate) fn assert_exits_saying(code: i32, command: &mut Command, words: &str) {
    let said = run_expecting_exit_code(code, command);
    assert!(said.contains(words), "{command:?}: {said}");
}

/// All that a command prints, which must end with this code.
#[track_caller]
pub(crate) fn run_expecting_exit_code(code: i32, command: &mut Command) -> String {
    let output = command.output().expect("it runs");
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert_eq!(output.status.code(), Some(code), "{command:?}: {said}");
    said
}
