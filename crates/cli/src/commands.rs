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

#[derive(Debug, Subcommand)]
#[allow(private_interfaces, reason = "callers only parse it and run it")]
pub enum Command {
    #[command(subcommand)]
    Principal(principal::Principal),
    #[command(subcommand)]
    Passkey(passkey::Passkey),
    #[command(subcommand)]
    Unit(unit::Unit),
    #[command(subcommand)]
    Device(device::Device),
    #[command(subcommand)]
    Activity(activity::Activity),
    #[command(subcommand)]
    Register(register::Register),
    #[command(subcommand)]
    Form(form::Form),
    #[command(subcommand)]
    Report(report::Report),
    #[command(subcommand)]
    Trail(trail::Trail),
    #[command(subcommand)]
    Profile(profile::Profile),
    Ingest(ingest::Ingest),
    #[command(subcommand)]
    Receipt(receipt::Receipt),
    Inbox(inbox::Inbox),
    #[command(subcommand)]
    Item(item::Item),
    #[command(subcommand)]
    Case(case::Case),
    #[command(subcommand)]
    Hold(hold::Hold),
    #[command(subcommand)]
    Loss(loss::Loss),
    #[command(subcommand)]
    Holder(holder::Holder),
    #[command(subcommand)]
    Correction(correction::Correction),
    #[command(subcommand)]
    Request(request::Request),
    #[command(subcommand)]
    Mandate(mandate::Mandate),
    #[command(subcommand)]
    ViewList(view_list::ViewList),
    #[command(subcommand)]
    Disposal(disposal::Disposal),
    #[command(subcommand)]
    Secret(secret::Secret),
    #[command(subcommand)]
    Draw(draw::Draw),
    #[command(subcommand)]
    Inspection(inspection::Inspection),
    #[command(subcommand)]
    Package(package::Package),
    CopyOut(copy_out::CopyOut),
    #[command(subcommand)]
    Derive(derive::Derive),
    View(view::View),
    Verify(verify::Verify),
    Stamp(stamp::StampPackage),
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
