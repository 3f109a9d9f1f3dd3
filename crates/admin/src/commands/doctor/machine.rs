//! The checks of any machine: its time service, swap and programs, and its way to the cluster.

use std::ffi::OsStr;
use std::time::Duration;

use strongroom_bootstrap::{clock, home::read_text};
use strongroom_client::{Context, Failure, IdentityFiles};
use strongroom_film::ffmpeg::assistant::Assistant;
use strongroom_film::ffmpeg::{Confinement, InstalledFfmpeg, available_confinement};
use strongroom_forms::{FormError, Printer};
use strongroom_host::{platform::Platform, programs};
use strongroom_net::pki::{self, CertificateFacts, personal};
use strongroom_net::tls::CertificateFiles;
use strongroom_types::{Joint, Message, msg, with_causes};
use tokio::{net::TcpStream, process::Command, time::timeout};
use zeroize::Zeroizing;

use super::Report;
use super::Verdict::{Good, Problem, Unknown, Warning};

const PROGRAM_TIMEOUT: Duration = Duration::from_secs(20);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) async fn check(report: &mut Report) {
    let platform = Platform::detect();
    report.versions.insert("kernel".to_owned(), format!("{} {}", platform.kernel, std::env::consts::ARCH).into());
    if let Some(version) = platform.systemd {
        add_program_version(report, "systemd", &version.to_string());
    }
    platform.too_old_warnings().into_iter().for_each(|said| report.add_finding("programs", Warning, said));
    add_program_version(report, "strongroom", strongroom_node::version::version_text());
    match run_and_capture_stdout("timedatectl", &["show", "--property=NTPSynchronized", "--value"])
        .await
        .as_deref()
        .map(str::trim)
    {
        Some("yes") => report.add_finding("clock", Good, msg!("doctor-clock-set")),
        Some("no") => report.add_finding("clock", Warning, msg!("doctor-clock-not-set")),
        _ => report.add_finding("clock", Unknown, msg!("doctor-clock-unknown")),
    }
    match platform.swap_warning() {
        Some(said) => report.add_finding("swap", Warning, said),
        None => report.add_finding("swap", Good, msg!("doctor-swap-safe")),
    }
    if let Some(path) = programs::override_folder().filter(|folder| !folder.is_dir()) {
        report.add_finding("programs", Warning, msg!("doctor-programs-folder-missing", path));
    }
    let has_ffmpeg = programs::find("ffmpeg").is_some();
    match available_confinement() {
        Confinement::Whole if !has_ffmpeg => {}
        Confinement::Whole => report.add_finding("programs", Good, msg!("doctor-decoders-confined")),
        Confinement::Files => report.add_finding("programs", Warning, msg!("doctor-decoders-can-connect")),
        Confinement::Sockets => report.add_finding("programs", Warning, msg!("doctor-decoders-can-read")),
    }
    let mut programs: Vec<_> = ["ffmpeg", "ffprobe", "genisoimage"]
        .map(|name| (name, programs::find_or_bundled_path(name), "-version"))
        .into();
    if has_ffmpeg {
        if let Some(said) = describe_ffmpeg_faults().await {
            report.add_finding("programs", Warning, said);
        }
        for assistant in Assistant::ALL {
            check_assistant(report, assistant).await;
        }
    }
    match Printer::find(None) {
        Ok(printer) => programs.push(("typst", printer.typst_path().to_owned(), "--version")),
        Err(error @ FormError::NoTypst) => report.warn_missing_program_unless_on_node("typst", with_causes!(error)),
        Err(error) => report.add_finding("programs", Warning, with_causes!(error)),
    }
    for (program, path, flag) in programs {
        let said = run_and_capture_stdout(path, &[flag]).await.unwrap_or_default();
        match said.split_whitespace().find(|word| word.contains(|c: char| c.is_ascii_digit())) {
            Some(version) => add_program_version(report, program, version),
            None => report.warn_missing_program_unless_on_node(program, msg!("doctor-program-missing", program)),
        }
    }
}

async fn check_assistant(report: &mut Report, which: Assistant) {
    let assistant = which.name();
    if !which.is_set_up() {
        report.warn_missing_program_unless_on_node(
            which.name(),
            msg!("doctor-assistant-missing", assistant, why = Assistant::why_not_set_up()),
        );
    } else if !which.is_confined() {
        report.add_finding("programs", Warning, msg!("doctor-assistant-unconfined", assistant));
    } else if let Err(failure) = which.run_self_check().await {
        report.add_finding("programs", Warning, Joint::Semicolon.join([failure.message().clone(), which.setup_hint()]));
    } else {
        report.add_finding("programs", Good, msg!("doctor-assistant-good", assistant));
    }
}

/// What this machine's ffmpeg cannot do, with the remedy.
pub(crate) async fn describe_ffmpeg_faults() -> Option<Message> {
    let faults = InstalledFfmpeg::find()
        .await
        .map_or_else(|failure| vec![failure], |installed| installed.missing_feature_failures());
    let said = faults.iter().map(|fault| fault.message().clone()).chain([msg!("hint-install-ffmpeg")]);
    (!faults.is_empty()).then(|| Joint::Semicolon.join(said))
}

/// Logs what a service that starts on this machine lacks. It starts all the same: footage must still be taken in.
pub(crate) fn log_platform_faults() {
    let platform = Platform::detect();
    let swap_fault = if platform.can_deny_swap { None } else { platform.swap_warning() };
    for fault in platform.too_old_warnings().into_iter().chain(swap_fault) {
        tracing::warn!(fault = fault.render_english(), "this machine lacks something");
    }
}

pub(super) async fn check_context(report: &mut Report, context: &Context) -> Result<(), Failure> {
    let now = clock::now()?;
    let mut count = 0_u32;
    for name in context.identity_names() {
        let files = context.identity(Some(name))?.1;
        let problem = match read_certificate_facts(files) {
            Ok(facts) if (facts.not_before..=facts.not_after).contains(&now) => {
                count += 1;
                continue;
            }
            Ok(facts) => {
                msg!("certificate-outside-validity", name, not_before = facts.not_before, not_after = facts.not_after)
            }
            Err(problem) => problem,
        };
        report.add_finding("certificates", Problem, msg!("doctor-certificate-bad", problem));
    }
    if count > 0 {
        report.add_finding("certificates", Good, msg!("doctor-identities-good", count));
    }
    let mut closed = Vec::new();
    for address in &context.endpoints {
        if !matches!(timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await, Ok(Ok(_))) {
            closed.push(address);
        }
    }
    let verdict = if closed.len() == context.endpoints.len() { Problem } else { Warning };
    if closed.is_empty() {
        report.add_finding("ports", Good, msg!("doctor-endpoints-open"));
    } else {
        report.add_finding("ports", verdict, msg!("doctor-unreached", nodes = Joint::Comma.join(closed)));
    }
    Ok(())
}

/// A protected key is not opened: the doctor asks nothing.
fn read_certificate_facts(files: &IdentityFiles) -> Result<CertificateFacts, Message> {
    if read_text(&files.key).map(Zeroizing::new).is_ok_and(|text| personal::needs_passphrase_or_pin(&text)) {
        let pem = read_text(&files.certificate).map_err(|failure| failure.message().clone())?;
        return pki::parse_facts(pem.as_bytes()).map_err(|error| with_causes!(error));
    }
    CertificateFiles::open(&files.certificate, &files.key)
        .map(|files| files.certificate_facts())
        .map_err(|error| with_causes!(error))
}

fn add_program_version(report: &mut Report, program: &str, version: &str) {
    report.versions.insert(program.to_owned(), version.into());
    report.add_finding("programs", Good, msg!("doctor-program", program, version));
}

async fn run_and_capture_stdout(program: impl AsRef<OsStr>, words: &[&str]) -> Option<String> {
    let ran =
        timeout(PROGRAM_TIMEOUT, Command::new(program).args(words).kill_on_drop(true).output()).await.ok()?.ok()?;
    ran.status.success().then(|| String::from_utf8_lossy(&ran.stdout).into_owned())
}
