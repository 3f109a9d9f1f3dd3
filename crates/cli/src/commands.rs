//! The commands, one file each, and the runtime that each of them gets.

mod activity;
mod device;
mod passkey;
mod principal;
mod profile;
mod register;
mod report;
mod trail;
mod unit;

mod case;
mod copy_out;
mod correction;
mod derive;
mod disposal;
mod draw;
mod form;
mod hold;
mod holder;
mod inbox;
mod ingest;
mod inspection;
mod item;
mod loss;
mod mandate;
mod package;
mod receipt;
mod request;
mod secret;
mod view;
mod view_list;

mod ledger;
mod stamp;
mod verify;

use clap::Subcommand;
use strongroom_client::Failure;
use strongroom_terminal::runtime::{on_one_thread, on_threads};
use strongroom_terminal::session::Globals;

/// What can be asked for.
#[derive(Debug, Subcommand)]
#[allow(private_interfaces, reason = "callers only parse it and run it")]
pub enum Command {
    /// People, stations and services
    #[command(subcommand)]
    Principal(principal::Principal),
    /// Passkeys 通行密钥, with which people log in and sign at a web console
    #[command(subcommand)]
    Passkey(passkey::Passkey),
    /// Organisational units
    #[command(subcommand)]
    Unit(unit::Unit),
    /// Recording devices
    #[command(subcommand)]
    Device(device::Device),
    /// Enforcement activities: phases, gaps, interruptions, exemptions, deadlines
    #[command(subcommand)]
    Activity(activity::Activity),
    /// Registers: viewings and hand-outs, interruptions, exemptions, notices
    #[command(subcommand)]
    Register(register::Register),
    /// Forms 文书表格 of the regulations, filled from the records, to print and sign
    #[command(subcommand)]
    Form(form::Form),
    /// Monthly statistics 通报、考评, by unit and by person
    #[command(subcommand)]
    Report(report::Report),
    /// Audit trails 责任倒查: who did what and what is unexplained, each with its record
    #[command(subcommand)]
    Trail(trail::Trail),
    /// Profiles: an agency's regulation as data
    #[command(subcommand)]
    Profile(profile::Profile),
    /// Uploads originals, and verifies and stores their receipts
    Ingest(ingest::Ingest),
    /// Replacements for lost receipts
    #[command(subcommand)]
    Receipt(receipt::Receipt),
    /// Lists your pending tasks, earliest deadline first
    Inbox(inbox::Inbox),
    /// The catalogue of items
    #[command(subcommand)]
    Item(item::Item),
    /// Cases: items as evidence, kept as long as the case file
    #[command(subcommand)]
    Case(case::Case),
    /// Holds: legal matters that forbid disposal
    #[command(subcommand)]
    Hold(hold::Hold),
    /// Losses 灭失: items that cannot be read, their recovery and their write-off
    #[command(subcommand)]
    Loss(loss::Loss),
    /// Holders 副本登记: the stations and consoles that keep copies of footage
    #[command(subcommand)]
    Holder(holder::Holder),
    /// Corrections of mistakes, which need two offices
    #[command(subcommand)]
    Correction(correction::Correction),
    /// Requests for footage and their approvals
    #[command(subcommand)]
    Request(request::Request),
    /// Mandates 授权: appointments of acting heads, and delegated rights
    #[command(subcommand)]
    Mandate(mandate::Mandate),
    /// Viewing lists: items given to a reviewer or an inspector to view
    #[command(subcommand)]
    ViewList(view_list::ViewList),
    /// Disposal 销毁 of items whose retention has ended, from proposal to certificate
    #[command(subcommand)]
    Disposal(disposal::Disposal),
    /// State secrets 涉密: sealed devices, and removals to a classified carrier
    #[command(subcommand)]
    Secret(secret::Secret),
    /// Draws 抽样: random samples for spot checks, which nobody can influence and anybody can recompute
    #[command(subcommand)]
    Draw(draw::Draw),
    /// Targeted inspections of items that a complaint names
    #[command(subcommand)]
    Inspection(inspection::Inspection),
    /// Packages for courts and other offices: folders, archives and discs, and who received them
    #[command(subcommand)]
    Package(package::Package),
    /// Copies the items of an approved request to a folder
    CopyOut(copy_out::CopyOut),
    /// Derived items: clips, stills, masked copies and transcripts of an original that was copied out
    #[command(subcommand)]
    Derive(derive::Derive),
    /// Streams an item of an approved request to a player on this machine, at an address valid for one session
    View(view::View),
    /// Verifies packages, receipts, files and copied-out folders offline: needs no server and no network
    Verify(verify::Verify),
    /// Adds a time-stamp of an authority (RFC 3161) to a package
    Stamp(stamp::StampPackage),
    /// The ledger, for auditors
    #[command(subcommand)]
    Ledger(ledger::Ledger),
}

impl Command {
    /// Runs the command.
    pub fn run(self, globals: &Globals) -> Result<(), Failure> {
        match self {
            Self::Principal(command) => on_one_thread(command.run(globals)),
            Self::Passkey(command) => on_one_thread(command.run(globals)),
            Self::Unit(command) => on_one_thread(command.run(globals)),
            Self::Device(command) => on_one_thread(command.run(globals)),
            Self::Activity(command) => on_one_thread(command.run(globals)),
            Self::Form(command) => on_one_thread(command.run(globals)),
            Self::Register(command) => on_one_thread(command.run(globals)),
            Self::Report(command) => on_one_thread(command.run(globals)),
            Self::Trail(command) => on_one_thread(command.run(globals)),
            Self::Profile(command) => on_one_thread(command.run(globals)),
            Self::Ingest(command) => on_threads(command.run(globals)),
            Self::Receipt(command) => on_one_thread(command.run(globals)),
            Self::Inbox(command) => on_one_thread(command.run(globals)),
            Self::Item(command) => on_one_thread(command.run(globals)),
            Self::Case(command) => on_one_thread(command.run(globals)),
            Self::Hold(command) => on_one_thread(command.run(globals)),
            Self::Holder(command) => on_one_thread(command.run(globals)),
            Self::Loss(command) => on_one_thread(command.run(globals)),
            Self::Correction(command) => on_one_thread(command.run(globals)),
            Self::Request(command) => on_one_thread(command.run(globals)),
            Self::Mandate(command) => on_one_thread(command.run(globals)),
            Self::ViewList(command) => on_one_thread(command.run(globals)),
            Self::Disposal(command) => on_one_thread(command.run(globals)),
            Self::Secret(command) => on_one_thread(command.run(globals)),
            Self::Draw(command) => on_one_thread(command.run(globals)),
            Self::Inspection(command) => on_one_thread(command.run(globals)),
            Self::Package(command) => on_threads(command.run(globals)),
            Self::CopyOut(command) => on_threads(command.run(globals)),
            Self::Derive(command) => on_threads(command.run(globals)),
            Self::View(command) => on_threads(command.run(globals)),
            Self::Verify(command) => command.run(globals),
            Self::Stamp(command) => on_one_thread(command.run(globals)),
            Self::Ledger(command) => on_one_thread(command.run(globals)),
        }
    }
}
