//! Which node to ask. The context's endpoints are the way in, and every answer names the cluster's nodes, so learning of
//! those that join, leave or move costs no call.
//!
//! Nodes are asked in the order of their [`Rank`]. A learned address is only ever a further one to try: whatever a node
//! says, the context's endpoints stay, and whoever answers must show a certificate of the cluster.

mod memory;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use strongroom_types::{Joint, Message, UnixMillis, limits, msg};

use crate::Context;
use memory::Memory;

/// A node that gave no answer is asked last for this long.
const SILENT_MS: i64 = 10 * 60 * 1000;
/// A client that had to turn to a worse node looks this often whether it can go back.
const RETURN_MS: i64 = 60 * 1000;

/// The best comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    /// In the client's district. Through another district's node, footage would cross the lines once more.
    Near,
    /// An endpoint of the context, which may be the only way through a firewall or a proxy.
    Configured,
    /// Any other node that the cluster hears from.
    Answering,
    /// The cluster does not hear from it or no longer names it, or a firewall seems to hide it.
    Doubtful,
    Silent,
}

pub(crate) struct Nodes {
    configured: Vec<String>,
    only_configured: bool,
    district: Option<String>,
    memory: Memory,
    file: Option<PathBuf>,
    /// The node that calls go to until it fails.
    current: String,
    /// When `current` was last compared with the others; none before the first answer.
    compared_at: Option<UnixMillis>,
    /// Counts uploads. It begins at random, which spreads the clients of a district over its nodes.
    turn: usize,
    has_warned: bool,
}

impl Nodes {
    pub(crate) fn new(context: &Context, state_folder: Option<&Path>, now: UnixMillis) -> Self {
        let file = state_folder.map(|folder| Memory::file_for_context(folder, context));
        let mut nodes = Self {
            configured: context.endpoints.clone(),
            only_configured: context.only_endpoints,
            district: context.district.clone(),
            memory: file.as_deref().map(Memory::read).unwrap_or_default(),
            file,
            current: String::new(),
            compared_at: None,
            turn: rand::random_range(0..1 << 16),
            has_warned: false,
        };
        nodes.current = nodes.best_address(now);
        nodes
    }

    pub(crate) fn current(&self) -> &str {
        &self.current
    }

    pub(crate) fn turn_to(&mut self, address: &str) {
        address.clone_into(&mut self.current);
    }

    pub(crate) fn is_configured(&self, address: &str) -> bool {
        self.configured.iter().any(|endpoint| endpoint == address)
    }

    /// Every address that may be asked, the best first.
    pub(crate) fn ranked_addresses(&self, now: UnixMillis) -> Vec<String> {
        let mut all = self.addresses();
        all.sort_by_key(|address| self.rank(address, now));
        all
    }

    /// The addresses of the context and of the cluster's present nodes, the current one first.
    pub(crate) fn present_addresses(&self, now: UnixMillis) -> Vec<String> {
        let mut present = self.ranked_addresses(now);
        present.retain(|address| self.is_configured(address) || self.memory.find_named(address).is_some());
        present.sort_by_key(|address| *address != self.current);
        present
    }

    /// The best address that a call has not `tried` in this round. When it has tried all, a new round begins. Equals
    /// follow each other in a circle, so that calls with little patience reach all of them too.
    pub(crate) fn next_address(&self, failed: &str, tried: &mut BTreeSet<String>, now: UnixMillis) -> String {
        let mut ranked = self.addresses();
        let position = ranked.iter().position(|address| address == failed).unwrap_or_default();
        ranked.rotate_left(position);
        ranked.sort_by_key(|address| self.rank(address, now));
        tried.insert(failed.to_owned());
        if ranked.iter().all(|address| tried.contains(address)) {
            tried.clear();
        }
        let next = ranked.into_iter().find(|address| address != failed && !tried.contains(address));
        next.unwrap_or_else(|| failed.to_owned())
    }

    /// Whether an upload may have a choice, and no node has answered yet.
    pub(crate) fn needs_answer_before_upload(&self) -> bool {
        self.compared_at.is_none() && (self.configured.len() > 1 || !self.only_configured)
    }

    /// The node whose turn it is to take an upload; none where the upload goes where other calls go.
    pub(crate) fn pick_upload_address(&mut self, now: UnixMillis) -> Option<String> {
        self.turn = self.turn.wrapping_add(1);
        let mut choice = self.answering_addresses(now, Rank::Near);
        // A client that is served at an address which the cluster does not know is behind a proxy or NAT.
        if choice.is_empty() && self.memory.find_named(&self.current).is_some() {
            choice = self.answering_addresses(now, Rank::Answering);
        }
        self.take_turn(&choice)
    }

    /// Takes in an answer from `address`, with its two lists of nodes where it has them. Returns a warning when the
    /// client begins to be served outside its district.
    pub(crate) fn note_answer(
        &mut self,
        address: &str,
        lists: Option<(&str, &str)>,
        now: UnixMillis,
    ) -> Option<Message> {
        let before = self.memory.clone();
        self.memory.silent.remove(address);
        if let Some((serving, answering)) = lists {
            self.replace_named_nodes(serving, answering);
        }
        self.save_if_changed(&before);
        let is_due = self.compared_at.is_none_or(|at| !(0..RETURN_MS).contains(&now.ms_since(at)));
        if is_due || self.memory.named != before.named {
            self.compared_at = Some(now);
            let best = self.best_address(now);
            if self.rank(&best, now) < self.rank(&self.current, now) {
                self.current = best;
            }
        }
        let warning = self.outside_district_warning(address, now);
        let is_news = !std::mem::replace(&mut self.has_warned, warning.is_some());
        if is_news { warning } else { None }
    }

    /// Takes in the nodes that a refusal names. It may come from a storage node, or from one that was removed.
    pub(crate) fn note_refusal(&mut self, serving: &str) {
        let before = self.memory.clone();
        let named = memory::parse_named_nodes(serving, "").into_iter().map(|node| node.address);
        let new: Vec<_> = named.filter(|address| !self.is_configured(address)).collect();
        self.memory.add_others(new);
        self.save_if_changed(&before);
    }

    pub(crate) fn note_silence(&mut self, address: &str, now: UnixMillis) {
        if !self.is_silent(address, now) {
            let before = self.memory.clone();
            self.memory.silent.insert(address.to_owned(), now.0);
            self.save_if_changed(&before);
        }
    }

    fn replace_named_nodes(&mut self, serving: &str, answering: &str) {
        let named = memory::parse_named_nodes(serving, answering);
        if named.is_empty() {
            return;
        }
        let earlier = std::mem::replace(&mut self.memory.named, named);
        self.memory.add_others(earlier.into_iter().map(|node| node.address));
        // An address is forgotten when the cluster does not name it and it did not answer either.
        let Memory { named, others, silent } = &mut self.memory;
        others.retain(|address| !silent.contains_key(address) || self.configured.contains(address));
        silent.retain(|address, _| self.configured.contains(address) || named.iter().any(|it| it.address == *address));
    }

    fn save_if_changed(&self, before: &Memory) {
        if let Some(file) = &self.file
            && self.memory != *before
        {
            self.memory.write(file);
        }
    }

    fn addresses(&self) -> Vec<String> {
        let mut all = self.configured.clone();
        if !self.only_configured {
            all.extend(self.memory.addresses().cloned());
        }
        let mut seen = BTreeSet::new();
        all.retain(|address| seen.insert(address.clone()));
        all
    }

    fn rank(&self, address: &str, now: UnixMillis) -> Rank {
        let district = self.district_of(address);
        if self.is_silent(address, now) {
            Rank::Silent
        } else if !self.is_configured(address) && self.has_unreached_learned_node(now) {
            Rank::Doubtful
        } else if district.is_some() && district == self.district.as_deref() {
            Rank::Near
        } else if self.is_configured(address) && !self.memory.has_other(address) {
            Rank::Configured
        } else if district.is_some() {
            Rank::Answering
        } else {
            Rank::Doubtful
        }
    }

    fn district_of(&self, address: &str) -> Option<&str> {
        self.memory.find_named(address)?.district.as_deref()
    }

    /// The silence of an address that the cluster no longer names has no end, so that nobody waits again and again for a
    /// removed node that is still in the context. One that it never named may be a proxy, and the only way in.
    fn is_silent(&self, address: &str, now: UnixMillis) -> bool {
        let has_left = self.memory.has_other(address);
        let since = self.memory.silent.get(address);
        since.is_some_and(|since| has_left || (0..SILENT_MS).contains(&now.0.saturating_sub(*since)))
    }

    fn best_address(&self, now: UnixMillis) -> String {
        let near = self.take_turn(&self.answering_addresses(now, Rank::Near));
        near.or_else(|| self.ranked_addresses(now).into_iter().next()).unwrap_or_default()
    }

    /// The nodes that the cluster hears from, down to the rank `worst`.
    fn answering_addresses(&self, now: UnixMillis, worst: Rank) -> Vec<String> {
        let mut addresses = self.ranked_addresses(now);
        addresses.retain(|address| self.district_of(address).is_some() && self.rank(address, now) <= worst);
        addresses
    }

    fn take_turn(&self, addresses: &[String]) -> Option<String> {
        addresses.get(self.turn.checked_rem(addresses.len())?).cloned()
    }

    /// The sign of a firewall: each further node that it hides would hold a call up.
    fn has_unreached_learned_node(&self, now: UnixMillis) -> bool {
        let answering = self.memory.named.iter().filter(|node| node.district.is_some());
        answering.map(|node| &node.address).any(|address| !self.is_configured(address) && self.is_silent(address, now))
    }

    fn outside_district_warning(&self, answered: &str, now: UnixMillis) -> Option<Message> {
        let own = self.district.as_deref()?;
        if !self.answering_addresses(now, Rank::Near).is_empty() {
            return None;
        }
        let districts: Vec<_> = self.memory.named.iter().filter_map(|node| node.district.as_deref()).collect();
        let district = Message::quoted(own);
        if districts.contains(&own) {
            // A proxy's address says nothing of where its node is.
            let serving = Message::quoted(self.district_of(answered)?);
            return Some(msg!("context-district-unreached", district, serving));
        }
        // A full list may have left that district's nodes out.
        if !(1..limits::NODES_TOLD_MAX).contains(&districts.len()) {
            return None;
        }
        let districts = Joint::Comma.join(BTreeSet::from_iter(districts).into_iter().map(Message::quoted));
        Some(msg!("context-district-without-nodes", district, districts))
    }
}

#[cfg(test)]
mod tests;
