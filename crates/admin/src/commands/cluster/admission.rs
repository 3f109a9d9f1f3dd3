//! `strongroom cluster admit` and `admission`: one more machine becomes a node of a running cluster. Ops propose it, security
//! approves it, and whoever keeps the authorities' keys writes the file that it joins with.

use std::path::{Path, PathBuf};

use clap::Subcommand;
use serde_json::json;
use strongroom_bootstrap::admission::Admitting;
use strongroom_bootstrap::authority::load_authority;
use strongroom_bootstrap::clock::now;
use strongroom_bootstrap::home::read_request;
use strongroom_client::{Client, Failure};
use strongroom_engine::node_request::Hosts;
use strongroom_engine::{Genesis, NodeRequest};
use strongroom_i18n::json;
use strongroom_i18n::text_file;
use strongroom_net::pki::AuthorityKind;
use strongroom_proto::cluster::{ListAdmissionsRequest, ProposeNodeRequest, WithdrawNodeRequest};
use strongroom_terminal::session::Globals;
use strongroom_terminal::shown;
use strongroom_types::{NodeId, RecordSeq, msg, spoken};

use crate::compared::Compared;
use crate::passphrase::Passphrase;

#[derive(Debug, Subcommand)]
pub(crate) enum Admission {
    Approve {
        record: u64,
    },
    Withdraw {
        record: u64,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    List,
    Write {
        request: PathBuf,
        #[arg(long)]
        node: NodeId,
        #[arg(long, value_name = "DIR")]
        from: PathBuf,
        #[arg(long, value_name = "FILE")]
        to: Option<PathBuf>,
        #[command(flatten)]
        compared: Compared,
        #[command(flatten)]
        passphrase: Passphrase,
    },
}

/// Proposes a machine as a node.
pub(super) async fn propose(
    globals: &Globals,
    client: &Client,
    file: &Path,
    keys_of: Option<NodeId>,
) -> Result<(), Failure> {
    let request = read_request(file)?;
    let keys_of_node_id = keys_of.map_or(0, |node| node.0);
    let asked = ProposeNodeRequest { request: request.to_bytes().into(), keys_of_node_id, ..Default::default() };
    let record = client.ask(asked).await?.record_seq;
    let listed = client.ask(ListAdmissionsRequest {}).await?.admissions;
    let node = listed.into_iter().find(|admission| admission.record_seq == record).map(|admission| admission.node);
    let json = json!({
        "proposal": record,
        "node": node,
        "address": request.client_address,
        "hosts": request.hosts().0,
        "district": request.district.as_str(),
        "fingerprint": request.fingerprint(),
    });
    let output = globals.output();
    output.show(&json, |page| {
        page.thing(&json, &["proposal", "node", "names for clients=hosts", "district", "fingerprint"]);
        page.line("");
        page.line(output.render(&msg!("hint-approve-and-write-admission")));
    })
}

impl Admission {
    /// What needs no cluster is done at once; the rest is handed back.
    pub(super) fn run_offline(self, globals: &Globals) -> Result<Option<Self>, Failure> {
        let (request, node, from, to, compared, passphrase) = match self {
            Self::Write { request, node, from, to, compared, passphrase } => {
                (request, node, from, to, compared, passphrase)
            }
            other => return Ok(Some(other)),
        };
        let output = globals.output();
        let asked = read_request(&request)?;
        let path = from.join("genesis.cbor");
        let genesis = text_file::read_bytes(&path).map_err(Failure::file("read", &path))?;
        let genesis = Genesis::from_bytes(&genesis).map_err(Failure::failed)?;
        // The same disks are the same machine, with new keys.
        if genesis.nodes.iter().any(|first| first.id == node && first.disks != asked.disks) {
            return Err(
                Failure::usage(msg!("admission-node-is-original", node)).hint(msg!("hint-use-admitted-node-number"))
            );
        }
        refuse_taken(&genesis, node, &asked)?;
        let shown = json!({ "node": node.to_string(), "hosts": asked.hosts().0 });
        output.warn_page(|page| page.thing(&shown, &["node", "names for clients=hosts"]));
        let question = output.render(&msg!("confirm-node-names-and-fingerprint"));
        compared.check(globals, "fingerprint", &asked.fingerprint(), &question)?;
        let authority = |kind| load_authority(&from.join("authorities"), kind, &passphrase.on_demand(output));
        let (clients, peers) = (authority(AuthorityKind::Client)?, authority(AuthorityKind::Peer)?);
        let admitting = Admitting { clients: &clients, peers: &peers, genesis: &genesis, now: now()? };
        let to = to.unwrap_or_else(|| format!("{node}.admission").into());
        let admission = admitting.admit(&asked, node, None)?;
        admission.write(&to, &asked, &[format!("{node} {}", asked.client_address)])?;
        let json = json!({
            "node": node.to_string(),
            "file": to.display().to_string(),
            "fingerprint": asked.fingerprint(),
            "cluster_fingerprint": admission.fingerprint(&genesis)?,
        });
        output.thing(&json, &["node", "file", "cluster fingerprint"])?;
        Ok(None)
    }

    pub(super) async fn run(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let (number, record) = match self {
            Self::Write { .. } => return Ok(()),
            Self::List => {
                let admissions = client.ask(ListAdmissionsRequest {}).await?.admissions;
                let told = admissions.iter().map(|admission| {
                    let mut told = json::of(admission);
                    told["request"] = json!(null);
                    told["fingerprint"] = spoken::fingerprint(spoken::NODE_REQUEST, &admission.request).into();
                    told
                });
                let columns = [
                    "proposal=record",
                    "node",
                    "district",
                    "names for clients=hosts",
                    "state",
                    "fingerprint",
                    "proposed by",
                    "ended by",
                ];
                return globals.output().things(&told.collect::<Vec<_>>(), &columns);
            }
            Self::Approve { record } => (record, client.approve_node(RecordSeq(record)).await?.record_seq),
            Self::Withdraw { record, reason } => {
                let request = WithdrawNodeRequest { proposal_record_seq: record, reason, ..Default::default() };
                (record, client.ask(request).await?.record_seq)
            }
        };
        shown::done(globals, "proposal", number, record)
    }
}

/// Refuses names of the nodes that the cluster began with. Those of later ones the cluster itself refuses, before anybody approves.
fn refuse_taken(genesis: &Genesis, own: NodeId, asked: &NodeRequest) -> Result<(), Failure> {
    let hosts = asked.hosts();
    for node in genesis.nodes.iter().filter(|node| node.id != own && !genesis.create.cluster.trial) {
        if let Some(name) = hosts.shared(&Hosts::of(&node.client_address, &node.labels)) {
            return Err(Failure::failed(msg!("admission-name-taken", node = node.id, name))
                .hint(msg!("hint-reinit-with-own-names")));
        }
    }
    Ok(())
}
