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

use std::convert::identity;

use strongroom_terminal::nouns;
use strongroom_terminal::runtime::{block_on_multi_thread, block_on_single_thread};

nouns! {
    /// Commands that make clusters, nodes and keys; help lists them first.
    pub enum SetupCommand {
        Demo(demo::Demo) => block_on_multi_thread;
        Dev(dev::Dev) subcommand => block_on_single_thread;
        Node(node::Node) subcommand => identity;
        Console(console::Console) subcommand => block_on_multi_thread;
        Station(station::Station) subcommand => identity;
        Pki(pki::Pki) subcommand => identity;
        Recovery(recovery::Recovery) subcommand => identity;
        Identity(identity::Identity) subcommand => identity;
    }
}

nouns! {
    /// Commands that look after a cluster; help lists them last.
    pub enum MaintenanceCommand {
        // A node that stops waits for its connections to answer, and this command blocks in `ssh` while it stops one.
        Cluster(cluster::Cluster) subcommand => block_on_multi_thread;
        Backup(backup::Backup) subcommand => block_on_multi_thread;
        Archive(archive::Archive) subcommand => block_on_multi_thread;
        Witness(witness::Witness) subcommand => block_on_single_thread;
        Doctor(doctor::Doctor) => block_on_single_thread;
        Fsck(fsck::Fsck) => identity;
    }
}
