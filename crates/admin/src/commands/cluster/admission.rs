//! `strongroom cluster admit` and `admission`: one more machine becomes a node of a running cluster. Ops propose it, security
//! approves it, and whoever keeps the authorities' keys writes the file that it joins with.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use serde_json::Value;
use strongroom_bootstrap::admission::{Admitting, Sealed as _};
use strongroom_bootstrap::authority::load_authority;
use strongroom_bootstrap::clock::now;
use strongroom_bootstrap::home::{read_genesis, read_request};
use strongroom_client::{Client, Failure};
use strongroom_i18n::{cell, columns, fields, json, keys};
use strongroom_machine::node_request::Hosts;
use strongroom_machine::{Genesis, NodeRequest};
use strongroom_net::pki::AuthorityKind;
use strongroom_proto::cluster::{Admission as Listed, ListAdmissionsRequest, ProposeNodeRequest, WithdrawNodeRequest};
use strongroom_proto::request;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown;
use strongroom_types::{NodeId, RecordSeq, msg, spoken};

use super::arguments::Withdrawal;
use crate::compared::Compared;
use crate::passphrase::Passphrase;
use crate::show;

#[derive(Debug, Subcommand)]
pub(crate) enum Admission {
    Approve { record: u64 },
    Withdraw(Withdrawal),
    List,
    Write(Write),
}

#[derive(Debug, Args)]
pub(crate) struct Write {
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
    let (hosts, district, fingerprint) = (request.hosts().0, &request.district, request.fingerprint());
    let json = keys![proposal: record, node, address: request.client_address, hosts, district, fingerprint].json();
    let fields = fields![proposal: record, node, names_for_clients: hosts, district, fingerprint];
    show::with_steps(globals.output(), &json, fields, [msg!("hint-approve-and-write-admission")])
}

impl Admission {
    pub(super) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let (proposal, record) = match self {
            Self::Write(write) => return write.run(globals),
            Self::List => return list(globals).await,
            Self::Approve { record } => {
                (record, globals.client(Usual::Security)?.approve_node(RecordSeq(record)).await?.record_seq)
            }
            Self::Withdraw(Withdrawal { record, reason }) => {
                let request = request!(WithdrawNodeRequest { proposal_record_seq: record, reason });
                (record, globals.client(Usual::Ops)?.ask(request).await?.record_seq)
            }
        };
        shown::done(globals, "proposal", proposal, record)
    }
}

async fn list(globals: &Globals) -> Result<(), Failure> {
    let admissions = globals.client(Usual::Ops)?.ask(ListAdmissionsRequest {}).await?.admissions;
    let fingerprint = |it: &Listed| spoken::fingerprint(spoken::NODE_REQUEST, &it.request);
    let json = admissions.iter().map(|it| {
        let mut json = json::of(it);
        (json["request"], json["fingerprint"]) = (Value::Null, fingerprint(it).into());
        json
    });
    globals.output().rows_as(
        &json.collect(),
        &admissions,
        &columns![it: Listed;
            proposal: cell::record(it.record_seq), node, district, names_for_clients: it.hosts,
            state: cell::code("state", &it.state), fingerprint: fingerprint(it), proposed_by, ended_by,
        ],
    )
}

impl Write {
    fn run(self, globals: &Globals) -> Result<(), Failure> {
        let (Self { request, node, from, to, compared, passphrase }, output) = (self, globals.output());
        let asked = read_request(&request)?;
        let genesis = read_genesis(&from.join("genesis.cbor"))?;
        // The same disks are the same machine, with new keys.
        if genesis.nodes.iter().any(|first| first.id == node && first.disks != asked.disks) {
            return Err(
                Failure::usage(msg!("admission-node-is-original", node)).hint(msg!("hint-use-admitted-node-number"))
            );
        }
        refuse_taken(&genesis, node, &asked)?;
        output.warn_page(|page| page.fields(fields![node, names_for_clients: asked.hosts().0]));
        compared.check(globals, "fingerprint", &asked.fingerprint(), &msg!("confirm-node-names-and-fingerprint"))?;
        let authority = |kind| load_authority(&from.join("authorities"), kind, &passphrase.on_demand(output));
        let (clients, peers) = (authority(AuthorityKind::Client)?, authority(AuthorityKind::Peer)?);
        let admitting = Admitting { clients: &clients, peers: &peers, genesis: &genesis, now: now()? };
        let to = to.unwrap_or_else(|| format!("{node}.admission").into());
        let admission = admitting.admit(&asked, node, None)?;
        admission.write(&to, &asked, &[format!("{node} {}", asked.client_address)])?;
        let cluster_fingerprint = admission.fingerprint(&genesis)?;
        let json = keys![node, file: to, fingerprint: asked.fingerprint(), cluster_fingerprint].json();
        show::noted(output, &json, fields![node, file: to, cluster_fingerprint], [])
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
