//! TLS 1.3 with certificates on both sides, and certificates that renew while the process runs.
//!
//! A server takes only certificates of exactly the authority it was given; a client takes only servers of exactly its
//! own. Nothing else is trusted, the machine's authorities least of all. Sessions are never resumed, so that each
//! connection shows a certificate that is good now. Revocation is not decided here: the node asks its rows for each request.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::time::Duration;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{ResolvesClientCert, Resumption, WebPkiServerVerifier};
use rustls::crypto::{CryptoProvider, aws_lc_rs, ring};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime, pem::PemObject};
use rustls::server::{ClientHello, NoServerSessionStorage, ResolvesServerCert, WebPkiClientVerifier};
use rustls::sign::CertifiedKey;
use rustls::time_provider::{DefaultTimeProvider, TimeProvider};
use rustls::version::TLS13;
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, RootCertStore, ServerConfig, SignatureScheme};
use strongroom_i18n::text_file;
use strongroom_types::{Clock, KeyHash, ToMessage, UnixMillis, cpu};

use crate::pki::personal::PersonalKey;
use crate::pki::{
    CertificateFacts, PkiError, PrivateKeyPem, key_hash_of_certificate, parse_facts, write_certificate,
    write_private_key,
};
use crate::tuning::{SHARDS_SUFFIX, peer_protocol};

/// The ALPN id of HTTP/2.
const ALPN_HTTP2: &[u8] = b"h2";
/// That of HTTP/1.1, which many clients of the JSON API speak.
const ALPN_HTTP1: &[u8] = b"http/1.1";
/// An encrypted record and the header of the next then fit into 16 KiB. After each pause, a receiver's buffer grows
/// anew by doubling, and with TLS's longest records it would be copied once more for their last 27 bytes.
const FRAGMENT_BYTES_MAX: usize = 16_356;

#[derive(Debug, thiserror::Error, ToMessage)]
pub enum TlsError {
    #[message("path-unreadable", path)]
    Read {
        path: PathBuf,
        #[source]
        source: std::io::Error,
    },
    #[message("tls-certificate-not-found", path)]
    NoCertificate {
        path: PathBuf,
        #[source]
        source: PkiError,
    },
    #[message("tls-private-key-not-found", path)]
    NoKey { path: PathBuf },
    #[message("tls-key-not-opened", path)]
    Protected {
        path: PathBuf,
        #[source]
        source: PkiError,
    },
    /// Certificate and key do not belong together, or are of a kind that rustls does not take.
    #[message("tls-key-pair-unusable", key_path = key, certificate_path = certificate, detail)]
    Pair {
        certificate: PathBuf,
        key: PathBuf,
        /// The error of rustls.
        detail: String,
    },
    /// A new certificate or key could not be written.
    #[message("tls-file-replace-failed", path)]
    Replace {
        path: PathBuf,
        /// Which file, and why.
        #[source]
        source: PkiError,
    },
    /// A key that signs no assent.
    #[message("tls-key-signing-failed", path, detail)]
    Sign {
        path: PathBuf,
        /// The error of rustls.
        detail: String,
    },
    /// An authority that rustls does not take.
    #[message("tls-authority-certificate-unusable", detail)]
    Authority {
        /// The error of rustls.
        detail: String,
    },
    /// A configuration that rustls does not take.
    #[message("tls-setup-failed", detail)]
    Setup {
        /// The error of rustls.
        detail: String,
    },
}

/// Where the time that certificates are judged by comes from.
#[derive(Clone)]
pub struct TlsTime(Arc<dyn TimeProvider>);

impl TlsTime {
    /// This machine's wall clock.
    #[must_use]
    pub fn system() -> Self {
        Self(Arc::new(DefaultTimeProvider))
    }

    /// An injected clock's wall time.
    #[must_use]
    pub fn from_clock(clock: Arc<dyn Clock>) -> Self {
        Self(Arc::new(ClockTime(clock)))
    }

    /// The time now; the beginning of 1970 where the machine's clock stands before it.
    #[must_use]
    pub fn now(&self) -> UnixMillis {
        let seconds = self.0.current_time().map_or(0, |time| time.as_secs());
        UnixMillis(i64::try_from(seconds).unwrap_or(i64::MAX / 1000).saturating_mul(1000))
    }
}

struct ClockTime(Arc<dyn Clock>);

impl TimeProvider for ClockTime {
    fn current_time(&self) -> Option<UnixTime> {
        let UnixMillis(wall) = self.0.wall();
        Some(UnixTime::since_unix_epoch(Duration::from_millis(u64::try_from(wall).ok()?)))
    }
}

impl fmt::Debug for ClockTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ClockTime")
    }
}

/// The authority whose certificates the other end must show.
#[derive(Clone, Debug)]
pub struct TrustedAuthority(Arc<RootCertStore>);

impl TrustedAuthority {
    /// From PEM. More than one certificate may be in it while an authority is being replaced.
    pub fn from_pem(pem: &[u8]) -> Result<Self, TlsError> {
        let mut roots = RootCertStore::empty();
        for certificate in CertificateDer::pem_slice_iter(pem) {
            let certificate = certificate.map_err(|error| TlsError::Authority { detail: error.to_string() })?;
            roots.add(certificate).map_err(|error| TlsError::Authority { detail: error.to_string() })?;
        }
        if roots.is_empty() {
            return Err(TlsError::Authority { detail: "there is no certificate in it".to_owned() });
        }
        Ok(Self(Arc::new(roots)))
    }

    /// From a PEM file.
    pub fn from_file(path: &Path) -> Result<Self, TlsError> {
        Self::from_pem(&read_pem_file(path)?)
    }
}

/// This process's certificate and key on disk, and in memory as they were last read. Connections made after
/// [`reload`](Self::reload) show the new certificate; standing ones are left alone.
pub struct CertificateFiles {
    certificate: PathBuf,
    key: PathBuf,
    current: RwLock<Current>,
    /// Held while the files are read or replaced, so that a slow reader cannot bring the former certificate back.
    turn: Mutex<()>,
}

struct Current {
    /// The certificate file's bytes: the key file's never stay longer than it takes to read them.
    certificate_pem: Vec<u8>,
    facts: CertificateFacts,
    signing: Arc<CertifiedKey>,
}

/// The outcome of reloading the files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reloaded {
    Unchanged,
    /// A new certificate is shown from now on.
    Renewed(CertificateFacts),
}

impl CertificateFiles {
    /// Reads a certificate (with its chain, if any) and its key.
    pub fn open(certificate: &Path, key: &Path) -> Result<Arc<Self>, TlsError> {
        let current = load_promoting_pending_key(certificate, key)?;
        Ok(Arc::new(Self {
            certificate: certificate.to_owned(),
            key: key.to_owned(),
            current: RwLock::new(current),
            turn: Mutex::default(),
        }))
    }

    /// Reads the files again. Where they cannot be used, or are half replaced, the old certificate goes on being shown.
    pub fn reload(&self) -> Result<Reloaded, TlsError> {
        let _turn = self.turn.lock().unwrap_or_else(PoisonError::into_inner);
        self.reload_under_lock()
    }

    fn reload_under_lock(&self) -> Result<Reloaded, TlsError> {
        let new = load_promoting_pending_key(&self.certificate, &self.key)?;
        let mut current = self.current.write().unwrap_or_else(PoisonError::into_inner);
        if current.certificate_pem == new.certificate_pem {
            return Ok(Reloaded::Unchanged);
        }
        let facts = new.facts.clone();
        *current = new;
        Ok(Reloaded::Renewed(facts))
    }

    /// Looks at the files every `period`, for ever; the node runs this beside its other jobs.
    pub async fn reload_periodically(self: Arc<Self>, period: Duration) {
        loop {
            tokio::time::sleep(period).await;
            let files = Arc::clone(&self);
            // A panic in reading would be reported by the panic hook; the old certificate goes on being shown.
            let Ok(outcome) = tokio::task::spawn_blocking(move || files.reload()).await else { continue };
            match outcome {
                Ok(Reloaded::Unchanged) => {}
                Ok(Reloaded::Renewed(facts)) => {
                    tracing::info!(path = %self.certificate.display(), not_after = %facts.not_after, "certificate renewed");
                }
                Err(error) => {
                    tracing::warn!(path = %self.certificate.display(), %error, "certificate not reloaded; the old one stays");
                }
            }
        }
    }

    /// The certificate in use, with what stands behind it in its file.
    #[must_use]
    pub fn certificate_pem(&self) -> String {
        let current = self.current.read().unwrap_or_else(PoisonError::into_inner);
        String::from_utf8_lossy(&current.certificate_pem).into_owned()
    }

    /// Puts a new certificate with a new key in place, and shows them from now on. Broken off in between, the next look
    /// at the files goes on from there. After an error the old pair stays in use.
    pub fn replace_certificate_and_key(
        &self,
        certificate_pem: &str,
        key: &PrivateKeyPem,
    ) -> Result<Reloaded, TlsError> {
        let unwritten = |source| TlsError::Replace { path: self.certificate.clone(), source };
        let _turn = self.turn.lock().unwrap_or_else(PoisonError::into_inner);
        write_private_key(&pending_key_path(&self.key), key).map_err(unwritten)?;
        write_certificate(&self.certificate, certificate_pem).map_err(unwritten)?;
        self.reload_under_lock()
    }

    /// The facts of the certificate in use.
    #[must_use]
    pub fn certificate_facts(&self) -> CertificateFacts {
        self.current.read().unwrap_or_else(PoisonError::into_inner).facts.clone()
    }

    /// Signs with the certificate's key: ECDSA as DER, or Ed25519.
    pub fn sign(&self, message: &[u8]) -> Result<Vec<u8>, TlsError> {
        const SCHEMES: [SignatureScheme; 3] =
            [SignatureScheme::ECDSA_NISTP256_SHA256, SignatureScheme::ECDSA_NISTP384_SHA384, SignatureScheme::ED25519];
        let failed = |detail: String| TlsError::Sign { path: self.key.clone(), detail };
        let signing = self.certified_key();
        let signer =
            signing.key.choose_scheme(&SCHEMES).ok_or_else(|| failed("its kind signs nothing here".to_owned()))?;
        signer.sign(message).map_err(|error| failed(error.to_string()))
    }

    fn certified_key(&self) -> Arc<CertifiedKey> {
        Arc::clone(&self.current.read().unwrap_or_else(PoisonError::into_inner).signing)
    }
}

impl fmt::Debug for CertificateFiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CertificateFiles").field("certificate", &self.certificate).finish_non_exhaustive()
    }
}

impl ResolvesServerCert for CertificateFiles {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.certified_key())
    }
}

impl ResolvesClientCert for CertificateFiles {
    fn resolve(&self, _: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        Some(self.certified_key())
    }

    fn has_certs(&self) -> bool {
        true
    }
}

/// A server that shows `own` and asks every caller for a certificate of `callers`.
pub fn server_config(
    own: Arc<CertificateFiles>,
    callers: &TrustedAuthority,
    time: TlsTime,
) -> Result<Arc<ServerConfig>, TlsError> {
    let verifier = WebPkiClientVerifier::builder_with_provider(Arc::clone(&callers.0), crypto_provider())
        .build()
        .map_err(|error| TlsError::Authority { detail: error.to_string() })?;
    let mut config = ServerConfig::builder_with_details(crypto_provider(), time.0)
        .with_protocol_versions(&[&TLS13])
        .map_err(setup_error)?
        .with_client_cert_verifier(verifier)
        .with_cert_resolver(own);
    config.alpn_protocols = vec![ALPN_HTTP2.to_vec(), ALPN_HTTP1.to_vec()];
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    config.max_fragment_size = Some(FRAGMENT_BYTES_MAX);
    Ok(Arc::new(config))
}

/// As [`server_config`], for the port of the other nodes, whose connections may carry shards. It takes only callers
/// with this rules version.
pub fn peer_server_config(
    own: Arc<CertificateFiles>,
    callers: &TrustedAuthority,
    time: TlsTime,
    rules_version: u32,
) -> Result<Arc<ServerConfig>, TlsError> {
    let protocol = peer_protocol(rules_version);
    let mut config = Arc::unwrap_or_clone(server_config(own, callers, time)?);
    config.alpn_protocols = vec![[&protocol, SHARDS_SUFFIX].concat(), protocol];
    Ok(Arc::new(config))
}

/// A client that shows `own` and takes only servers of `servers`.
pub fn client_config(
    own: Arc<CertificateFiles>,
    servers: &TrustedAuthority,
    time: TlsTime,
) -> Result<Arc<ClientConfig>, TlsError> {
    let mut config = ClientConfig::builder_with_details(crypto_provider(), time.0)
        .with_protocol_versions(&[&TLS13])
        .map_err(setup_error)?
        .with_root_certificates(Arc::clone(&servers.0))
        .with_client_cert_resolver(own);
    config.alpn_protocols = vec![ALPN_HTTP2.to_vec()];
    config.resumption = Resumption::disabled();
    config.max_fragment_size = Some(FRAGMENT_BYTES_MAX);
    Ok(Arc::new(config))
}

/// Says whether a node, by the name that its certificate carries, is registered with this key.
pub type RegisteredKeys = Arc<dyn Fn(&str, &KeyHash) -> bool + Send + Sync>;

/// As [`client_config`], for calls to other nodes: it takes a node only with the key that the node is registered with. An older one, or one that
/// somebody had certified since, is another's.
pub fn peer_client_config(
    own: Arc<CertificateFiles>,
    servers: &TrustedAuthority,
    time: TlsTime,
    registered: RegisteredKeys,
) -> Result<Arc<ClientConfig>, TlsError> {
    let by_authority = WebPkiServerVerifier::builder_with_provider(Arc::clone(&servers.0), crypto_provider())
        .build()
        .map_err(|error| TlsError::Authority { detail: error.to_string() })?;
    let mut config = Arc::unwrap_or_clone(client_config(own, servers, time)?);
    config.dangerous().set_certificate_verifier(Arc::new(RegisteredNodes { by_authority, registered }));
    Ok(Arc::new(config))
}

struct RegisteredNodes {
    by_authority: Arc<WebPkiServerVerifier>,
    registered: RegisteredKeys,
}

impl fmt::Debug for RegisteredNodes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RegisteredNodes")
    }
}

impl ServerCertVerifier for RegisteredNodes {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let verified = self.by_authority.verify_server_cert(certificate, chain, name, ocsp_response, now)?;
        let is_its_key = key_hash_of_certificate(certificate).is_ok_and(|key| (self.registered)(&name.to_str(), &key));
        if is_its_key {
            Ok(verified)
        } else {
            Err(rustls::Error::InvalidCertificate(CertificateError::ApplicationVerificationFailure))
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.by_authority.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.by_authority.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.by_authority.supported_verify_schemes()
    }
}

/// aws-lc's, with the ciphers of ring where those are faster: most of what TLS costs is AES.
fn crypto_provider() -> Arc<CryptoProvider> {
    let mut provider = aws_lc_rs::default_provider();
    if cpu::is_ring_faster_for_aes_gcm() {
        provider.cipher_suites = ring::DEFAULT_CIPHER_SUITES.to_vec();
    }
    Arc::new(provider)
}

pub(crate) fn setup_error(error: rustls::Error) -> TlsError {
    TlsError::Setup { detail: error.to_string() }
}

/// Where a new key waits until its certificate is in place.
fn pending_key_path(key: &Path) -> PathBuf {
    key.with_extension("next")
}

fn load_promoting_pending_key(certificate: &Path, key: &Path) -> Result<Current, TlsError> {
    let next = pending_key_path(key);
    if next.exists()
        && let Ok(current) = load_certificate_and_key(certificate, &next)
    {
        // Where it cannot be moved, it is found again in the same way.
        let _ = std::fs::rename(&next, key);
        return Ok(current);
    }
    load_certificate_and_key(certificate, key)
}

fn load_certificate_and_key(certificate: &Path, key: &Path) -> Result<Current, TlsError> {
    let certificate_pem = read_pem_file(certificate)?;
    let facts = parse_facts(&certificate_pem)
        .map_err(|source| TlsError::NoCertificate { path: certificate.to_owned(), source })?;
    let pair = |detail: String| TlsError::Pair { certificate: certificate.to_owned(), key: key.to_owned(), detail };
    let chain = CertificateDer::pem_slice_iter(&certificate_pem)
        .collect::<Result<Vec<_>, _>>()
        .map_err(|error| pair(error.to_string()))?;
    let key_pem = zeroize::Zeroizing::new(read_pem_file(key)?);
    let opened = PersonalKey::open(key, &String::from_utf8_lossy(&key_pem));
    let signing = match opened.map_err(|source| TlsError::Protected { path: key.to_owned(), source })? {
        PersonalKey::InFile(pem) => {
            let der = PrivateKeyDer::from_pem_slice(pem.expose().as_bytes());
            CertifiedKey::from_der(
                chain,
                der.map_err(|_| TlsError::NoKey { path: key.to_owned() })?,
                &crypto_provider(),
            )
        }
        PersonalKey::InToken(key) => {
            let signing = CertifiedKey::new(chain, key);
            signing.keys_match().map(|()| signing)
        }
    };
    let signing = signing.map_err(|error| pair(error.to_string()))?;
    Ok(Current { certificate_pem, facts, signing: Arc::new(signing) })
}

pub(crate) fn read_pem_file(path: &Path) -> Result<Vec<u8>, TlsError> {
    text_file::read_pem_or_der(path).map_err(|source| TlsError::Read { path: path.to_owned(), source })
}
