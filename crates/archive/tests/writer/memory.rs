//! A target in memory that keeps its locks, and in which one call can be made to fail.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard},
};

use async_trait::async_trait;
use bytes::{Bytes, BytesMut};
use strongroom_archive::targets::{ArchiveReader, Object, Target, Upload};
use strongroom_types::{Cite, Clock, Message, Reason, Refusal, UnixMillis};

pub(crate) type Objects = BTreeMap<String, (Vec<u8>, UnixMillis)>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Fault {
    /// The call, and the folder that it is about.
    pub(crate) step: (&'static str, &'static str),
    /// Which of those calls fails first, and how many do.
    pub(crate) calls: (usize, usize),
    /// The call has its effect, and only its answer is lost.
    pub(crate) is_late: bool,
}

#[derive(Default)]
pub(crate) struct State {
    pub(crate) objects: Objects,
    pub(crate) calls: BTreeMap<(&'static str, &'static str), usize>,
    pub(crate) fault: Option<Fault>,
    /// The node that cannot open the target.
    pub(crate) closed_to: Option<u64>,
    /// Whether a listing of packs is too long.
    pub(crate) is_crowded: bool,
    /// Each read of a pack, with its node.
    pub(crate) pack_reads: Vec<(u64, String)>,
}

#[derive(Clone)]
pub(crate) struct Memory {
    state: Arc<Mutex<State>>,
    clock: Arc<dyn Clock>,
    node: u64,
}

struct Writing(Memory, String, Vec<u8>, UnixMillis);

fn unversioned_object(name: &str) -> Object {
    Object { name: name.to_owned(), version: String::new() }
}

impl Memory {
    pub(crate) fn new(clock: Arc<dyn Clock>, fault: Option<Fault>) -> Self {
        Self { state: Arc::new(Mutex::new(State { fault, ..State::default() })), clock, node: 0 }
    }

    pub(crate) fn view_for_node(&self, node: u64) -> Self {
        Self { node, ..self.clone() }
    }

    pub(crate) fn lock_state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    pub(crate) fn open(&self) -> Result<Arc<dyn Target>, Refusal> {
        if self.lock_state().closed_to == Some(self.node) {
            return Err(Refusal::invalid(Message::text("no authorities")));
        }
        Ok(Arc::new(self.clone()))
    }

    /// What a restore would find now.
    pub(crate) fn snapshot(&self) -> Self {
        let copy = Self::new(Arc::clone(&self.clock), None);
        copy.lock_state().objects = self.lock_state().objects.clone();
        copy
    }

    fn simulate_call<T>(
        &self,
        verb: &'static str,
        name: &str,
        effect: impl FnOnce(&mut Objects) -> T,
    ) -> Result<T, Refusal> {
        let folder = ["heads", "meta", "packs", "tools"].into_iter().find(|folder| name.starts_with(folder));
        let (mut state, step) = (self.lock_state(), (verb, folder.unwrap_or_default()));
        let number = *state.calls.entry(step).and_modify(|count| *count += 1).or_insert(1);
        let hits =
            |fault: &Fault| fault.step == step && (fault.calls.0..fault.calls.0 + fault.calls.1).contains(&number);
        let Some(fault) = state.fault.filter(hits) else { return Ok(effect(&mut state.objects)) };
        if fault.is_late {
            effect(&mut state.objects);
        }
        Err(Refusal::new(Reason::WrongState, Cite::NONE, Message::text("slow down"), Message::none()))
    }
}

#[async_trait]
impl ArchiveReader for Memory {
    async fn list(&self, prefix: &str) -> Result<Vec<(Object, u64)>, Refusal> {
        if self.lock_state().is_crowded && prefix.starts_with("packs/") {
            return Err(strongroom_archive::targets::listing_too_long_refusal());
        }
        self.simulate_call("list", prefix, |objects| {
            objects
                .iter()
                .filter(|(name, _)| name.starts_with(prefix))
                .map(|(name, (bytes, _))| (unversioned_object(name), bytes.len() as u64))
                .collect()
        })
    }

    async fn read(&self, Object { name, .. }: &Object, offset: u64, size: usize) -> Result<Option<BytesMut>, Refusal> {
        self.lock_state().pack_reads.extend(name.starts_with("packs/").then(|| (self.node, name.clone())));
        self.simulate_call("read", name, |objects| {
            Some(objects.get(name)?.0.get(usize::try_from(offset).unwrap()..)?.get(..size)?.into())
        })
    }
}

#[async_trait]
impl Target for Memory {
    async fn check(&self) -> Result<(), Refusal> {
        self.simulate_call("check", "", |_| ())
    }

    async fn probe(&self, _: &str) -> Result<(), Refusal> {
        self.check().await
    }

    async fn has_any(&self, prefix: &str) -> Result<bool, Refusal> {
        self.simulate_call("has_any", prefix, |objects| objects.keys().any(|name| name.starts_with(prefix)))
    }

    async fn create(&self, name: &str, until: UnixMillis) -> Result<Box<dyn Upload>, Refusal> {
        self.simulate_call("create", name, |_| {
            Box::new(Writing(self.clone(), name.to_owned(), Vec::new(), until)) as Box<dyn Upload>
        })
    }

    async fn locked_until(&self, Object { name, .. }: &Object) -> Result<Option<UnixMillis>, Refusal> {
        self.simulate_call("locked_until", name, |objects| Some(objects.get(name)?.1))
    }

    async fn lock(&self, Object { name, .. }: &Object, until: UnixMillis) -> Result<bool, Refusal> {
        self.simulate_call("lock", name, |objects| {
            objects.get_mut(name).map(|(_, lock)| *lock = until.max(*lock)).is_some()
        })
    }

    async fn shorten(&self, Object { name, .. }: &Object, until: UnixMillis) -> Result<(), Refusal> {
        self.simulate_call("shorten", name, |objects| {
            objects.get_mut(name).into_iter().for_each(|(_, lock)| *lock = until)
        })
    }

    async fn delete(&self, Object { name, .. }: &Object) -> Result<bool, Refusal> {
        self.simulate_call("delete", name, |objects| {
            objects.retain(|other, (_, until)| other != name || *until >= self.clock.wall());
            !objects.contains_key(name)
        })
    }
}

#[async_trait]
impl Upload for Writing {
    async fn write(&mut self, bytes: Bytes) -> Result<(), Refusal> {
        self.0.simulate_call("write", &self.1, |_| self.2.extend(bytes))
    }

    async fn finish(self: Box<Self>) -> Result<Object, Refusal> {
        let Self(memory, name, bytes, until) = *self;
        let before = memory.simulate_call("finish", &name, |objects| objects.insert(name.clone(), (bytes, until)))?;
        assert!(before.is_none(), "{name} is written twice");
        Ok(unversioned_object(&name))
    }
}
