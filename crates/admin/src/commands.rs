//! The commands, one file each, and the runtime that each of them gets.

mod archive;
mod backup;
mod cluster;
mod console;
mod demo;
mod dev;
mod doctor;
mod fsck;
mod identity;
mod node;
mod pki;
mod recovery;
mod station;
mod witness;

use clap::Subcommand;
use strongroom_client::Failure;
use strongroom_terminal::runtime::{on_one_thread, on_threads};
use strongroom_terminal::session::Globals;

/// Commands that make clusters, nodes and keys; help lists them first.
#[derive(Debug, Subcommand)]
#[allow(private_interfaces, reason = "callers only parse it and run it")]
pub enum Setup {
    /// Runs a full demo on this machine in under a minute: ingest, refusals, copies, lost nodes, proofs
    Demo(demo::Demo),
    /// Creates and runs a trial cluster of node processes on this machine
    #[command(subcommand)]
    Dev(dev::Dev),
    /// Runs a storage node
    #[command(subcommand)]
    Node(node::Node),
    /// The web console 证据库房, for people who do not use a terminal
    #[command(subcommand)]
    Console(console::Console),
    /// The ingest station 采集工作站: takes footage from docked cameras and watched folders
    #[command(subcommand)]
    Station(station::Station),
    /// Keys and certificates
    #[command(subcommand)]
    Pki(pki::Pki),
    /// Recovers the key-encryption key from recovery shares
    #[command(subcommand)]
    Recovery(recovery::Recovery),
    /// Your own key, generated on your machine
    #[command(subcommand)]
    Identity(identity::Identity),
}

impl Setup {
    /// Runs the command.
    pub fn run(self, globals: &Globals) -> Result<(), Failure> {
        match self {
            Self::Demo(command) => on_threads(command.run(globals)),
            Self::Dev(command) => on_one_thread(command.run(globals)),
            Self::Node(command) => command.run(globals),
            Self::Console(command) => on_threads(command.run(globals)),
            Self::Station(command) => command.run(globals),
            Self::Pki(command) => command.run(globals),
            Self::Recovery(command) => command.run(globals),
            Self::Identity(command) => command.run(globals),
        }
    }
}

/// Commands that look after a cluster; help lists them last.
#[derive(Debug, Subcommand)]
#[allow(private_interfaces, reason = "callers only parse it and run it")]
pub enum Maintenance {
    /// Cluster administration, for operators
    #[command(subcommand)]
    Cluster(cluster::Cluster),
    /// Backups of metadata and ledger
    #[command(subcommand)]
    Backup(backup::Backup),
    /// Off-site archives 异地归档: a copy of every item and of the metadata, in a bucket or a folder
    #[command(subcommand)]
    Archive(archive::Archive),
    /// Runs a witness 见证方 on another agency's machine, which cosigns the ledger as long as it stays append-only
    #[command(subcommand)]
    Witness(witness::Witness),
    /// Checks this machine's clock, ports, disks, certificates, swap and programs, and names each remedy
    ///
    /// Example: strongroom doctor --bundle support.json
    Doctor(doctor::Doctor),
    /// Checks stopped disks, nodes or a whole cluster; needs no key and repairs nothing
    ///
    /// Example: strongroom fsck /var/lib/strongroom
    Fsck(fsck::Fsck),
}

impl Maintenance {
    /// Runs the command.
    pub fn run(self, globals: &Globals) -> Result<(), Failure> {
        match self {
            Self::Cluster(command) => on_one_thread(command.run(globals)),
            Self::Backup(command) => on_threads(command.run(globals)),
            Self::Archive(command) => on_threads(command.run(globals)),
            Self::Witness(command) => on_one_thread(command.run(globals)),
            Self::Doctor(command) => on_one_thread(command.run(globals)),
            Self::Fsck(command) => command.run(globals),
        }
    }
}
