//! Renews this node's server certificate before it expires and when the node has moved, and reloads renewed
//! certificates without a restart. While the peer CA is being replaced, it reports this node's progress to the
//! cluster.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use futures::future::join_all;
use strongroom_custody::{
    Actor, Command,
    base::clock,
    organisation::certificates::{AUTHORITIES_MAX, NoteAuthorities, PEER_AUTHORITIES},
};
use strongroom_engine::Catalog;
use strongroom_machine::error::internal_refusal;
use strongroom_net::{
    pki::{self, OwnKey},
    tls::{CertificateFiles, Reloaded},
};
use strongroom_proto::{peer::RenewCertificateRequest, status};
use strongroom_types::{NodeId, Refusal, UnixMillis};

use crate::{member::Member, node::Node, renewal};

const INTERVAL: Duration = Duration::from_secs(60);
/// The delay before retrying a failed renewal, and between checks of the peer CAs.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// Clocks that have jumped are usually corrected soon. After this long they may be right, and the certificate may
/// really be expiring.
const DOUBTED_FOR: Duration = Duration::from_secs(3600);
const DEADLINE: Duration = Duration::from_secs(10);

/// The time for certificates and the cluster's clock, if they are known.
type Time<'a> = &'a (dyn Fn() -> Option<(UnixMillis, clock::ClockRow)> + Sync);

pub(super) async fn keep_renewing_and_reporting_cas(node: Arc<Node>) {
    let time = || node.agreed_wall_time().ok().zip(node.clock_row().ok());
    tokio::join!(
        run_reload_and_renewal(&node, node.renewing.may_renew_certificates().then_some(&*node), &time),
        keep_reporting_authorities(&node)
    );
}

/// `issuer` is this node, if it can issue certificates.
pub(crate) async fn run_reload_and_renewal(node: &Member, issuer: Option<&Node>, time: Time<'_>) {
    let watched = join_all(
        node.certificates
            .iter()
            .map(|files| Arc::clone(files).reload_periodically(node.timing.scale_duration(INTERVAL))),
    );
    tokio::join!(watched, run_renewal_loop(node, issuer, time));
}

async fn keep_reporting_authorities(node: &Node) {
    loop {
        let told = async {
            anyhow::Ok(report_authorities_if_changed(&*node.catalog, node.id, build_trusted_cas_report(node)?).await?)
        };
        if let Err(error) = told.await {
            tracing::debug!(%error, "the cluster was not told of this node's authorities");
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}

pub(crate) fn build_trusted_cas_report(node: &Member) -> anyhow::Result<NoteAuthorities> {
    let [_, own] = &node.certificates;
    let all = pki::authority_keys_with_issuer_flag(&node.peers_pem, &own.certificate_pem())?;
    Ok(NoteAuthorities {
        trusted: all.iter().map(|(key, _)| *key).take(AUTHORITIES_MAX).collect(),
        issuer: all.iter().find(|(_, issued)| *issued).map(|(key, _)| *key),
    })
}

/// Reports nothing until some node trusts two peer CAs, and from then on every change.
pub(super) async fn report_authorities_if_changed(
    catalog: &dyn Catalog,
    node: NodeId,
    now: NoteAuthorities,
) -> Result<(), Refusal> {
    let is_news = {
        let rows = catalog.read_here()?;
        let has_begun =
            now.trusted.len() > 1 || !PEER_AUTHORITIES.scan(&*rows, &(), None, 1).map_err(internal_refusal)?.is_empty();
        has_begun && PEER_AUTHORITIES.read(&*rows, &node).map_err(internal_refusal)?.as_ref() != Some(&now)
    };
    if is_news {
        catalog.submit(Actor::Node(node), Command::from(now).into(), None).await?;
    }
    Ok(())
}

async fn run_renewal_loop(node: &Member, issuer: Option<&Node>, time: Time<'_>) {
    let [shown, _] = &node.certificates;
    let mut told = String::new();
    let mut trusted_at = Instant::now();
    loop {
        let Some((now, clock)) = time() else {
            tokio::time::sleep(node.timing.scale_duration(RETRY_INTERVAL)).await;
            continue;
        };
        let is_trusted = clock::require_trusted(&clock).is_ok();
        if is_trusted {
            trusted_at = Instant::now();
        }
        let ends_soon = |now| shown.certificate_facts().not_after.ms_since(now) <= pki::RENEWED_BEFORE_MS;
        let row = node.directory.node(node.id);
        let own_address = node.registration.as_ref().map(|own| &own.client_address);
        let is_address_registered = row.as_ref().map(|row| &row.client_address) == own_address;
        let has_moved = is_address_registered
            && row.is_some_and(|row| renewal::uncertified_host(&row, &shown.certificate_pem()).is_some());
        // Clocks that are behind compliance time are certainly wrong.
        let is_misdated = clock.wall >= clock.t && pki::is_dated_ahead(&shown.certificate_pem(), now);
        let outcome = if has_moved || is_misdated {
            renew_and_install(node, issuer, shown, now).await
        } else if !ends_soon(now) {
            Ok(())
        } else if is_trusted || ends_soon(clock.t.plus_ms(-clock.trial_ms)) || trusted_at.elapsed() >= DOUBTED_FOR {
            renew_and_install(node, issuer, shown, now).await
        } else {
            Err("the voters' clocks have jumped, and may be wrong".to_owned())
        };
        let pause = match outcome {
            Ok(()) => {
                told.clear();
                node.timing.scale_duration(if is_address_registered { INTERVAL } else { RETRY_INTERVAL })
            }
            Err(why) => {
                if told != why {
                    tracing::warn!(error = why, "the certificate that clients are shown is not renewed yet");
                }
                told = why;
                RETRY_INTERVAL
            }
        };
        tokio::time::sleep(pause).await;
    }
}

/// Obtains and installs a new certificate with a new key.
async fn renew_and_install(
    node: &Member,
    issuer: Option<&Node>,
    files: &Arc<CertificateFiles>,
    now: UnixMillis,
) -> Result<(), String> {
    let said = |error: &dyn std::error::Error| error.to_string();
    let shown = files.certificate_pem();
    let key = OwnKey::create().map_err(|error| said(&error))?;
    let renewed = obtain_certificate(node, issuer, &shown, &key.public_key_der()).await?;
    pki::check_renewed_certificate(&shown, &renewed, &key.public_key_der(), &node.renewing.clients_pem, now)
        .map_err(|error| said(&error))?;
    let files = Arc::clone(files);
    let replaced =
        tokio::task::spawn_blocking(move || files.replace_certificate_and_key(&renewed, &key.private_pem())).await;
    if let Reloaded::Renewed(facts) = replaced.map_err(|error| said(&error))?.map_err(|error| said(&error))? {
        tracing::info!(not_after = %facts.not_after, "the certificate that clients are shown was renewed");
    }
    Ok(())
}

/// Issues the certificate locally if this node can, and otherwise asks each voter in turn.
async fn obtain_certificate(node: &Member, issuer: Option<&Node>, shown: &str, key: &[u8]) -> Result<String, String> {
    if let Some(issuer) = issuer {
        return issuer.issue_renewed_certificate(node.id, shown, key).await.map_err(|refusal| refusal.to_string());
    }
    let mut why = "no voter is known".to_owned();
    for voter in node.directory.other_nodes_not_removed(node.id).iter().filter(|other| other.voter) {
        let Some(mut client) = node.meta_client(voter) else { continue };
        let request = RenewCertificateRequest { certificate: shown.to_owned(), public_key: key.to_vec().into() };
        match tokio::time::timeout(DEADLINE, client.renew_certificate(request)).await {
            Ok(Ok(answer)) => return Ok(answer.into_inner().certificate),
            Ok(Err(said)) => why = format!("{}: {}", voter.id, status::to_refusal(&said)),
            Err(_) => why = format!("{} did not answer in time", voter.id),
        }
    }
    Err(why)
}
