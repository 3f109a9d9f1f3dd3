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
mod event;
mod form;
mod hold;
mod holder;
mod inbox;
mod ingest;
mod inspection;
mod item;
mod loss;
mod mandate;
mod matter;
mod package;
mod receipt;
mod request;
mod secret;
mod takeover;
mod view;
mod view_list;

mod ledger;
mod sso;
mod stamp;
mod verify;

use std::convert::identity;

use strongroom_terminal::nouns;
use strongroom_terminal::runtime::{block_on_multi_thread, block_on_single_thread};

nouns! {
    pub enum Command {
        Principal(principal::Principal) subcommand => block_on_single_thread;
        Passkey(passkey::Passkey) subcommand => block_on_single_thread;
        Sso(sso::Sso) subcommand => block_on_single_thread;
        Unit(unit::Unit) subcommand => block_on_single_thread;
        Device(device::Device) subcommand => block_on_single_thread;
        Activity(activity::Activity) subcommand => block_on_single_thread;
        Register(register::Register) subcommand => block_on_single_thread;
        Form(form::Form) subcommand => block_on_single_thread;
        Report(report::Report) subcommand => block_on_single_thread;
        Trail(trail::Trail) subcommand => block_on_single_thread;
        Profile(profile::Profile) subcommand => block_on_single_thread;
        Ingest(ingest::Ingest) => block_on_multi_thread;
        Takeover(takeover::Takeover) subcommand => block_on_multi_thread;
        Matter(matter::Matter) subcommand => block_on_single_thread;
        Event(event::Event) subcommand => block_on_single_thread;
        Receipt(receipt::Receipt) subcommand => block_on_single_thread;
        Inbox(inbox::Inbox) => block_on_single_thread;
        Item(item::Item) subcommand => block_on_single_thread;
        Case(case::Case) subcommand => block_on_single_thread;
        Hold(hold::Hold) subcommand => block_on_single_thread;
        Loss(loss::Loss) subcommand => block_on_single_thread;
        Holder(holder::Holder) subcommand => block_on_single_thread;
        Correction(correction::Correction) subcommand => block_on_single_thread;
        Request(request::Request) subcommand => block_on_single_thread;
        Mandate(mandate::Mandate) subcommand => block_on_single_thread;
        ViewList(view_list::ViewList) subcommand => block_on_single_thread;
        Disposal(disposal::Disposal) subcommand => block_on_single_thread;
        Secret(secret::Secret) subcommand => block_on_single_thread;
        Draw(draw::Draw) subcommand => block_on_single_thread;
        Inspection(inspection::Inspection) subcommand => block_on_single_thread;
        Package(package::Package) subcommand => block_on_multi_thread;
        CopyOut(copy_out::CopyOut) => block_on_multi_thread;
        Derive(derive::Derive) subcommand => block_on_multi_thread;
        View(view::View) => block_on_multi_thread;
        Verify(verify::Verify) => identity;
        Stamp(stamp::StampPackage) => block_on_single_thread;
        Ledger(ledger::Ledger) subcommand => block_on_single_thread;
    }
}
