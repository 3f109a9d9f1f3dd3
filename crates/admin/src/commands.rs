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
use strongroom_terminal::runtime::{block_on_multi_thread, block_on_single_thread};
use strongroom_terminal::session::Globals;

/// Commands that make clusters, nodes and keys; help lists them first.
#[derive(Debug, Subcommand)]
#[allow(private_interfaces, reason = "callers only parse it and run it")]
pub enum SetupCommand {
    Demo(demo::Demo),
    #[command(subcommand)]
    Dev(dev::Dev),
    #[command(subcommand)]
    Node(node::Node),
    #[command(subcommand)]
    Console(console::Console),
    #[command(subcommand)]
    Station(station::Station),
    #[command(subcommand)]
    Pki(pki::Pki),
    #[command(subcommand)]
    Recovery(recovery::Recovery),
    #[command(subcommand)]
    Identity(identity::Identity),
}

impl SetupCommand {
    /// Runs the command.
    pub fn run(self, globals: &Globals) -> Result<(), Failure> {
        match self {
            Self::Demo(command) => block_on_multi_thread(command.run(globals)),
            Self::Dev(command) => block_on_single_thread(command.run(globals)),
            Self::Node(command) => command.run(globals),
            Self::Console(command) => block_on_multi_thread(command.run(globals)),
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
pub enum MaintenanceCommand {
    #[command(subcommand)]
    Cluster(cluster::Cluster),
    #[command(subcommand)]
    Backup(backup::Backup),
    #[command(subcommand)]
    Archive(archive::Archive),
    #[command(subcommand)]
    Witness(witness::Witness),
    Doctor(doctor::Doctor),
    Fsck(fsck::Fsck),
}

impl MaintenanceCommand {
    /// Runs the command.
    pub fn run(self, globals: &Globals) -> Result<(), Failure> {
        match self {
            Self::Cluster(command) => block_on_single_thread(command.run(globals)),
            Self::Backup(command) => block_on_multi_thread(command.run(globals)),
            Self::Archive(command) => block_on_multi_thread(command.run(globals)),
            Self::Witness(command) => block_on_single_thread(command.run(globals)),
            Self::Doctor(command) => block_on_single_thread(command.run(globals)),
            Self::Fsck(command) => command.run(globals),
        }
    }
}
