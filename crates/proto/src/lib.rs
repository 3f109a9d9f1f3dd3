//! Generated gRPC code and the checked conversions between wire types and ours; nothing else.
//!
//! Wire types stay at the edge: a handler turns them into `types` once, through [`convert`], and hands those on.

pub mod convert;
pub mod gap;
pub mod growth;
pub mod handshake;
pub mod media_facts;
mod protected;
pub mod rpc;
pub mod sent;
pub mod shape;
mod states;
pub mod status;
pub mod typed;

/// Packages name each other's messages by where they lie in here.
#[allow(missing_docs, clippy::all, clippy::pedantic, unreachable_pub)] // generated from commented `.proto` files
mod generated {
    include!(concat!(env!("OUT_DIR"), "/packages.rs"));
    include!(concat!(env!("OUT_DIR"), "/words.rs"));
    include!(concat!(env!("OUT_DIR"), "/client_port.rs"));
}

pub use generated::add_client_services;
use generated::strongroom;

/// Footage, under a grant.
pub use strongroom::access::v1 as access;
pub use strongroom::activity::v1 as activity;
/// Principals, units, devices, profiles.
pub use strongroom::admin::v1 as admin;
pub use strongroom::archive::v1 as archive;
/// Backups and strays.
pub use strongroom::backup::v1 as backup;
pub use strongroom::case::v1 as case;
pub use strongroom::catalog::v1 as catalog;
/// The machines.
pub use strongroom::cluster::v1 as cluster;
pub use strongroom::correction::v1 as correction;
pub use strongroom::device::v1 as device;
pub use strongroom::disposal::v1 as disposal;
/// The feed for other systems.
pub use strongroom::event::v1 as event;
pub use strongroom::hold::v1 as hold;
/// The register of copies.
pub use strongroom::holder::v1 as holder;
/// Consoles, passkeys and logins.
pub use strongroom::identity::v1 as identity;
/// Steps that wait for a person.
pub use strongroom::inbox::v1 as inbox;
/// Writing originals.
pub use strongroom::ingest::v1 as ingest;
pub use strongroom::inspection::v1 as inspection;
pub use strongroom::ledger::v1 as ledger;
pub use strongroom::loss::v1 as loss;
pub use strongroom::mandate::v1 as mandate;
/// Tagging from a case system.
pub use strongroom::matter::v1 as matter;
/// Ids and arguments of what people read.
pub use strongroom::message::v1 as message;
/// Changes of units.
pub use strongroom::organisation::v1 as organisation;
/// Packages, and who received them.
pub use strongroom::package::v1 as package;
/// Between nodes.
pub use strongroom::peer::v1 as peer;
/// What the caller may do.
pub use strongroom::permission::v1 as permission;
/// What an import would do, and what a call would open or free.
pub use strongroom::plan::v1 as plan;
/// The life of a profile.
pub use strongroom::profile::v1 as profile;
/// Registers, figures and trails.
pub use strongroom::report::v1 as report;
pub use strongroom::request::v1 as request;
/// Finding items.
pub use strongroom::search::v1 as search;
/// Suspected state secrets.
pub use strongroom::secret::v1 as secret;
pub use strongroom::station::v1 as station;
/// Taking over an old store.
pub use strongroom::takeover::v1 as takeover;

/// An enumeration on the wire.
pub trait WireEnum: Copy {
    /// The value as JSON and the catalogues name it: `HOLD_STATE_STANDING` is `standing`. Empty if it is unspecified.
    fn word(self) -> &'static str;
}

/// Stands among an item's holds for those that the reader may not connect with it, so that it still counts as held.
pub const UNNAMED_HOLD: &str = "*";

/// Stands for the words of a hold's query, and for the value of each of its labels, if the reader may not know them.
pub const MASKED_WORDS: &str = "*";

/// Header of every answer of a trial cluster. It tells clients that the cluster keeps no evidence.
pub const TRIAL_HEADER: &str = "strongroom-trial";

/// Header of every answer: where clients reach the nodes, as `HOST:PORT` with commas between. So one address leads to all.
pub const NODES_HEADER: &str = "strongroom-nodes";
/// Metadata of every answer: the nodes that take uploads now, each as its address, a space and its district in hexadecimal, joined by commas.
pub const GATEWAYS_HEADER: &str = "strongroom-gateways";

/// Metadata of a call that decides something: the caller's time (milliseconds since 1970, eight bytes, big-endian), then their
/// signature over the [`strongroom_types::DecisionText`] of that time by the key of their certificate.
pub const DECISION_HEADER: &str = "strongroom-assent-bin";

/// Metadata of a call that a passkey decides, in place of [`DECISION_HEADER`]: an encoded [`identity::Assertion`].
pub const PASSKEY_HEADER: &str = "strongroom-passkey-bin";

/// Metadata of a call that a console makes for a person: the 32 bytes of their login's token.
pub const LOGIN_HEADER: &str = "strongroom-login-bin";

/// Metadata of a console's call: the IP address of the browser. From any other caller it is ignored.
pub const SOURCE_HEADER: &str = "strongroom-source";

/// The descriptors of every service. Most commands decode them, so they lack the comments and their positions.
pub const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/bare.bin"));

/// [`DESCRIPTORS`] with the comments, for reflection.
pub const COMMENTED_DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/commented.bin"));
