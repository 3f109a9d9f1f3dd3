//! Mutual TLS between clients and nodes and among nodes: certificates, acceptor, channels, links that carry shards.
//!
//! Apart from [`web`] and [`outside`], every connection is TLS 1.3 with a certificate on both sides. Two authorities stand apart: the client authority
//! signs what people, stations and the nodes' client ports show; the peer authority signs what nodes show each other.
//! A certificate says which key is talking and nothing more: who that is, what they may do and whether they were
//! revoked are rows, asked for each request by the node. This crate never decides on rights.

pub mod channel;
mod connector;
pub mod line;
pub mod listen;
pub mod open_files;
pub mod openid;
pub mod outside;
pub mod pki;
pub mod sealed;
pub mod seats;
pub mod shard_link;
pub mod shares;
mod socket;
pub mod tls;
pub mod token;
pub mod tuning;
pub mod turns;
pub mod web;
