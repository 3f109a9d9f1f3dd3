//! `strongroom cluster admit` and `admission`: one more machine becomes a node of a running cluster. Ops propose it, security
//! approves it, and whoever keeps the authorities' keys writes the file that it joins with.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use serde_json::Value;
use strongroom_bootstrap::admission::{EncryptedLetter as _, NodeAdmitter};
use strongroom_bootstrap::authority::load_authority;
use strongroom_bootstrap::clock::now;
use strongroom_bootstrap::home::{read_genesis, read_node_request};
use strongroom_client::{Client, Failure};
use strongroom_i18n::{cell, columns, fields, json, keys};
use strongroom_machine::node_request::Hosts;
use strongroom_machine::{Genesis, NodeRequest};
use strongroom_net::pki::AuthorityKind;
use strongroom_proto::cluster::{Admission as Listed, ListAdmissionsRequest, ProposeNodeRequest, WithdrawNodeRequest};
use strongroom_proto::request;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown;
use strongroom_types::{Message, NodeId, RecordSeq, msg, spoken};

use super::arguments::Withdrawal;
use crate::compared::Compared;
use crate::passphrase::Passphrase;
use crate::show;

#[derive(Debug, Subcommand)]
pub(crate) enum Admission {
    Approve {
        #[arg(value_parser = parse::parse_record_number)]
        record: u64,
    },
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
    #[arg(long, value_name = "NODE")]
    replaces: Vec<NodeId>,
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
    let request = read_node_request(file)?;
    let keys_of_node_id = keys_of.map_or(0, |node| node.0);
    let asked = ProposeNodeRequest { request: request.to_bytes().into(), keys_of_node_id, ..Default::default() };
    let record = client.ask(asked).await?.record_seq;
    let listed = client.ask(ListAdmissionsRequest {}).await?.admissions;
    let node = listed.into_iter().find(|admission| admission.record_seq == record).map(|admission| admission.node);
    let hosts = request.hosts().0;
    let district = &request.district;
    let fingerprint = request.fingerprint();
    let json = keys![proposal: record, node, address: request.client_address, hosts, district, fingerprint];
    let json = json.followed_by(show::kind_field_if_storage_node(&request)).to_json();
    let fields = fields![proposal: record, node, names_for_clients: hosts, district, fingerprint]
        .followed_by(show::kind_field_if_storage_node(&request));
    show::print_with_steps(globals.output(), &json, fields, [msg!("hint-approve-and-write-admission")])
}

impl Admission {
    pub(super) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let (proposal, record) = match self {
            Self::Write(write) => return write.run(globals),
            Self::List => return print_admissions(globals).await,
            Self::Approve { record } => {
                (record, globals.connect_client(UsualRole::Security)?.approve_node(RecordSeq(record)).await?.record_seq)
            }
            Self::Withdraw(Withdrawal { record, reason }) => {
                let request = request!(WithdrawNodeRequest { proposal_record_seq: record, reason });
                (record, globals.connect_client(UsualRole::Ops)?.ask(request).await?.record_seq)
            }
        };
        shown::print_change_and_record(globals, "proposal", proposal, record)
    }
}

async fn print_admissions(globals: &Globals) -> Result<(), Failure> {
    let admissions = globals.connect_client(UsualRole::Ops)?.ask(ListAdmissionsRequest {}).await?.admissions;
    let fingerprint = |it: &Listed| spoken::fingerprint(spoken::NODE_REQUEST, &it.request);
    let json = admissions.iter().map(|it| {
        let mut json = json::message_to_json(it);
        (json["request"], json["fingerprint"]) = (Value::Null, fingerprint(it).into());
        json
    });
    globals.output().print_rows_with_json(
        &json.collect(),
        &admissions,
        &columns![it: Listed;
            proposal: cell::record_from_wire(it.record_seq), node, district, names_for_clients: it.hosts,
            state: cell::code("state", &it.state), fingerprint: fingerprint(it), proposed_by, ended_by,
            kind: cell::code("node_kind", &it.kind),
        ],
    )
}

impl Write {
    fn run(self, globals: &Globals) -> Result<(), Failure> {
        let Self { request, node, from, to, replaces, compared, passphrase } = self;
        let output = globals.output();
        let asked = read_node_request(&request)?;
        let genesis = read_genesis(&from.join("genesis.cbor"))?;
        // The same disks are the same machine, with new keys.
        if genesis.nodes.iter().any(|first| first.id == node && first.disks != asked.disks) {
            return Err(
                Failure::usage(msg!("admission-node-is-original", node)).or_hint(msg!("hint-use-admitted-node-number"))
            );
        }
        let inherited = inherited_host_name_warnings(&genesis, node, &asked, &replaces)?;
        output.print_page_to_stderr(|page| {
            page.write_fields(
                fields![node, names_for_clients: asked.hosts().0].followed_by(show::kind_field_if_storage_node(&asked)),
            );
            inherited.into_iter().for_each(|warning| page.write_message(msg!("cluster-create-warning", warning)));
        });
        compared.confirm_fingerprint(
            globals,
            "fingerprint",
            &asked.fingerprint(),
            &msg!("confirm-node-names-and-fingerprint"),
        )?;
        let authority = |kind| load_authority(&from.join("authorities"), kind, &passphrase.lazy_provider(output));
        let clients = authority(AuthorityKind::Client)?;
        let peers = authority(AuthorityKind::Peer)?;
        let admitting = NodeAdmitter { clients: &clients, peers: &peers, genesis: &genesis, now: now()? };
        let to = to.unwrap_or_else(|| format!("{node}.admission").into());
        let admission = admitting.issue_admission(&asked, node, None)?;
        admission.write(&to, &asked, &[format!("{node} {}", asked.client_address)])?;
        let cluster_fingerprint = admission.cluster_fingerprint(&genesis)?;
        let json = keys![node, file: to, fingerprint: asked.fingerprint(), cluster_fingerprint].to_json();
        show::print_with_notes(output, &json, fields![node, file: to, cluster_fingerprint], [])
    }
}

/// Warnings about the names that a machine takes over from founding nodes. Only the cluster knows whether such a node is
/// lost, and it has judged the names when the machine was proposed. Here a machine counts as the replacement of the node
/// at its own address, and of those in `replaces`; a name of any other founding node is refused.
fn inherited_host_name_warnings(
    genesis: &Genesis,
    own: NodeId,
    asked: &NodeRequest,
    replaces: &[NodeId],
) -> Result<Vec<Message>, Failure> {
    let hosts = asked.hosts();
    let mut warnings = Vec::new();
    let host_of = |address| Hosts::new(address, &BTreeMap::new());
    for first in genesis.nodes.iter().filter(|first| first.id != own && !genesis.create.cluster.trial) {
        let Some(name) = hosts.first_name_shared_with(&Hosts::new(&first.client_address, &first.labels)) else {
            continue;
        };
        let is_reinstalled =
            host_of(&asked.client_address).first_name_shared_with(&host_of(&first.client_address)).is_some();
        if !is_reinstalled && !replaces.contains(&first.id) {
            return Err(Failure::failed(msg!("admission-name-taken", node = first.id, name))
                .or_hint(msg!("hint-name-replaced-node", node = first.id)));
        }
        warnings.push(msg!("admission-inherits-name", name, old = first.id, new = own));
    }
    Ok(warnings)
}
