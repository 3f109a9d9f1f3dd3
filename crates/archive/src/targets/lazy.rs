//! A target that is opened by its first use. A failure to open it is then the failure of a job, which is reported and
//! retried like any other.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::{Bytes, BytesMut};
use strongroom_types::{ArchiveSettings, Refusal, UnixMillis};
use tokio::sync::OnceCell;

use super::interface::{ArchiveReader, Object, Target, Upload};
use crate::node::ArchivingNode;

pub(crate) struct LazyTarget {
    host: Arc<ArchivingNode>,
    settings: ArchiveSettings,
    opened: OnceCell<Arc<dyn Target>>,
}

impl LazyTarget {
    pub(crate) fn new(host: Arc<ArchivingNode>, settings: ArchiveSettings) -> Self {
        Self { host, settings, opened: OnceCell::new() }
    }

    pub(crate) async fn open(&self) -> Result<&Arc<dyn Target>, Refusal> {
        self.opened.get_or_try_init(|| (self.host.open)(self.settings.clone())).await
    }
}

#[async_trait]
impl ArchiveReader for LazyTarget {
    async fn list(&self, prefix: &str) -> Result<Vec<(Object, u64)>, Refusal> {
        self.open().await?.list(prefix).await
    }

    async fn read(&self, object: &Object, offset_bytes: u64, size_bytes: usize) -> Result<Option<BytesMut>, Refusal> {
        self.open().await?.read(object, offset_bytes, size_bytes).await
    }
}

#[async_trait]
impl Target for LazyTarget {
    async fn check(&self) -> Result<(), Refusal> {
        self.open().await?.check().await
    }

    async fn probe(&self, random: &str) -> Result<(), Refusal> {
        self.open().await?.probe(random).await
    }

    async fn has_any(&self, prefix: &str) -> Result<bool, Refusal> {
        self.open().await?.has_any(prefix).await
    }

    async fn create(&self, name: &str, locked_until: UnixMillis) -> Result<Box<dyn Upload>, Refusal> {
        self.open().await?.create(name, locked_until).await
    }

    async fn put(&self, name: &str, bytes: Bytes, locked_until: UnixMillis) -> Result<Object, Refusal> {
        self.open().await?.put(name, bytes, locked_until).await
    }

    async fn locked_until(&self, object: &Object) -> Result<Option<UnixMillis>, Refusal> {
        self.open().await?.locked_until(object).await
    }

    async fn lock(&self, object: &Object, until: UnixMillis) -> Result<bool, Refusal> {
        self.open().await?.lock(object, until).await
    }

    async fn shorten(&self, object: &Object, until: UnixMillis) -> Result<(), Refusal> {
        self.open().await?.shorten(object, until).await
    }

    async fn delete(&self, object: &Object) -> Result<bool, Refusal> {
        self.open().await?.delete(object).await
    }
}
