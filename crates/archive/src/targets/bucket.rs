//! A bucket with Object Lock, or with a fixed retention of its own, as a target.
//!
//! With Object Lock, every object is locked in compliance mode before it counts as written, and is read by its version.
//! So neither a later version nor a delete marker hides it. The bucket checks each part against its MD5, the one
//! checksum that every S3 implementation supports.

mod elements;
mod object_lock;
mod probe;
mod request;

use std::{collections::VecDeque, fmt::Write as _, sync::Arc};

use async_trait::async_trait;
use bytes::{Bytes, BytesMut};
use rusty_s3::Method;
use strongroom_types::{ArchiveSettings, Clock, Refusal, UnixMillis, limits, msg};
use tokio::task::JoinHandle;

use super::{
    interface::{ArchiveReader, LISTED_MAX, Object, Target, Upload},
    refusals::{listing_too_long_refusal, wrong_state_refusal},
};
use elements::Listed;
use object_lock::{MODE, UNTIL, VERSION, fetch_size_and_lock, parse_size_and_lock};
use request::{Answer, Endpoint, Request, unexpected_answer_refusal};

/// S3 requires at least 5 MiB in every part but the last.
const PART_BYTES_MIN: usize = 8 << 20;
const PARTS_AT_ONCE: usize = 2;
/// The parts under way and the one being filled. A part's last chunk can exceed the minimum.
pub(crate) const BUFFERED_BYTES_MAX: usize = (PARTS_AT_ONCE + 1) * (PART_BYTES_MIN + limits::CHUNK_BYTES);
/// The most versions of one name that are listed.
const VERSIONS_MAX: usize = 10_000;

pub(super) struct Bucket(Arc<Endpoint>);

struct Sending {
    endpoint: Arc<Endpoint>,
    name: String,
    until: UnixMillis,
    unsent: Vec<u8>,
    size_bytes: u64,
    /// The id of the multipart upload, from its first part until it is complete.
    id: Option<String>,
    running: VecDeque<JoinHandle<Result<String, Refusal>>>,
    tags: Vec<String>,
}

impl Bucket {
    pub(super) async fn open(settings: &ArchiveSettings, clock: Arc<dyn Clock>) -> Result<Self, Refusal> {
        Ok(Self(Arc::new(Endpoint::open(settings, clock).await?)))
    }

    /// Follows the pages of a listing until it has `enough` versions. The versions of one name come newest first.
    async fn list_versions(&self, prefix: &str, enough: usize) -> Result<Vec<(Object, u64)>, Refusal> {
        let mut found = Vec::new();
        let mut marker = None::<(String, String)>;
        let mut has_versions = self.0.retention_ms().is_none();
        while found.len() < enough {
            let mut request = Request::new(Method::Get, "").with_query("prefix", self.0.key_for_name(prefix));
            request = request.with_query("max-keys", enough.min(1000).to_string());
            request = match (has_versions, marker.clone()) {
                (true, Some((key, version))) => request
                    .with_query("versions", "")
                    .with_query("key-marker", key)
                    .with_query("version-id-marker", version),
                (true, None) => request.with_query("versions", ""),
                (false, Some((key, _))) => request.with_query("marker", key),
                (false, None) => request,
            };
            let answer = self.0.send_with_retries(request).await?;
            // A restore does not know what kind of bucket it reads.
            if answer.status == 501 && std::mem::take(&mut has_versions) {
                continue;
            }
            let page = answer.require_success()?.parse_xml()?;
            let next = Some((
                page.contents.last().map_or(page.next_key_marker, |last| last.key.clone()),
                page.next_version_id_marker,
            ));
            for Listed { key, version_id: version, size } in page.version.into_iter().chain(page.contents) {
                found.push((
                    Object {
                        name: self.0.name_from_key(&key).ok_or_else(unexpected_answer_refusal)?.to_owned(),
                        version,
                    },
                    size,
                ));
            }
            match page.is_truncated {
                true if next == marker => return Err(unexpected_answer_refusal()),
                true => marker = next,
                false => break,
            }
        }
        Ok(found)
    }

    /// Finds a substitute for a version that the bucket does not know. A copied archive has its own version ids. The
    /// oldest version of the name is the copy, since anybody could have written a later one.
    async fn find_substitute_version(&self, object: &Object) -> Result<Option<Object>, Refusal> {
        let versions = self.list_versions(&object.name, VERSIONS_MAX).await?;
        if versions.iter().any(|(listed, _)| listed == object) {
            return Ok(Some(object.clone()));
        }
        Ok(versions.into_iter().map(|(listed, _)| listed).rfind(|listed| listed.name == object.name))
    }

    /// Sends a request for an object, or else for its copy. None if neither exists.
    async fn send_with_version_fallback(
        &self,
        object: &Object,
        request: impl Fn(&Object) -> Request,
    ) -> Result<Option<(Object, Answer)>, Refusal> {
        if !object.version.is_empty() || self.0.retention_ms().is_some() {
            let answer = self.0.send_with_retries(request(object)).await?;
            // A version id from another server is rejected with 400.
            if !answer.is_missing() && answer.status != 400 {
                return Ok(Some((object.clone(), answer)));
            }
        }
        let Some(copy) = self.find_substitute_version(object).await? else { return Ok(None) };
        let answer = self.0.send_with_retries(request(&copy)).await?;
        Ok((!answer.is_missing()).then_some((copy, answer)))
    }

    /// An object as this bucket names it, and the end of its lock.
    async fn find_with_lock_end(&self, object: &Object) -> Result<Option<(Object, UnixMillis)>, Refusal> {
        let found = self.send_with_version_fallback(object, |object| Request::for_object(Method::Head, object)).await?;
        found.map(|(object, answer)| Ok((object, parse_size_and_lock(&self.0, answer)?.1))).transpose()
    }
}

#[async_trait]
impl ArchiveReader for Bucket {
    async fn list(&self, prefix: &str) -> Result<Vec<(Object, u64)>, Refusal> {
        let mut found = self.list_versions(prefix, LISTED_MAX).await?;
        found.sort();
        Some(found).filter(|found| found.len() < LISTED_MAX).ok_or_else(listing_too_long_refusal)
    }

    async fn read(&self, object: &Object, offset_bytes: u64, size_bytes: usize) -> Result<Option<BytesMut>, Refusal> {
        let range = format!("bytes={offset_bytes}-{}", offset_bytes + size_bytes.max(1) as u64 - 1);
        let request = |object: &Object| {
            Request::for_object(Method::Get, object).with_header("range", &range).with_expected_bytes(size_bytes)
        };
        let Some((_, answer)) =
            self.send_with_version_fallback(object, request).await?.filter(|(_, answer)| answer.status != 416)
        else {
            return Ok(None);
        };
        let answer = answer.require_success()?;
        if answer.status != 206 && offset_bytes > 0 {
            return Err(unexpected_answer_refusal());
        }
        Ok(Some(answer.body).filter(|body| body.len() == size_bytes))
    }
}

#[async_trait]
impl Target for Bucket {
    async fn check(&self) -> Result<(), Refusal> {
        if self.0.retention_ms().is_some() {
            return self.has_any("heads/").await.map(drop);
        }
        let answer = self.0.send_with_retries(Request::new(Method::Get, "").with_query("object-lock", "")).await?;
        let lacks = answer.status == 501 || answer.error_code().starts_with("ObjectLockConfigurationNotFound");
        if lacks || answer.require_success()?.parse_xml()?.object_lock_enabled != "Enabled" {
            return Err(wrong_state_refusal(
                msg!("archive-bucket-without-lock"),
                msg!("hint-archive-create-locked-bucket"),
            ));
        }
        Ok(())
    }

    async fn probe(&self, random: &str) -> Result<(), Refusal> {
        probe::run(self, &self.0, random).await
    }

    async fn has_any(&self, prefix: &str) -> Result<bool, Refusal> {
        Ok(!self.list_versions(prefix, 10).await?.is_empty())
    }

    async fn create(&self, name: &str, until: UnixMillis) -> Result<Box<dyn Upload>, Refusal> {
        let endpoint = Arc::clone(&self.0);
        let name = name.to_owned();
        let running = VecDeque::new();
        Ok(Box::new(Sending {
            endpoint,
            name,
            until,
            unsent: Vec::new(),
            size_bytes: 0,
            id: None,
            running,
            tags: Vec::new(),
        }))
    }

    async fn locked_until(&self, object: &Object) -> Result<Option<UnixMillis>, Refusal> {
        Ok(self.find_with_lock_end(object).await?.map(|(_, until)| until))
    }

    async fn lock(&self, object: &Object, until: UnixMillis) -> Result<bool, Refusal> {
        // A bucket refuses to shorten a lock.
        let object = match self.find_with_lock_end(object).await? {
            Some((_, known)) if known >= until => return Ok(true),
            Some((object, _)) if self.0.retention_ms().is_none() => object,
            Some(_) | None => return Ok(false),
        };
        let body = format!(
            "<Retention><Mode>COMPLIANCE</Mode><RetainUntilDate>{}</RetainUntilDate></Retention>",
            format_lock_date(until)
        );
        self.0
            .send_with_retries(
                Request::for_object(Method::Put, &object).with_query("retention", "").with_body(body.into()).await,
            )
            .await?
            .require_success()?;
        Ok(true)
    }

    async fn delete(&self, object: &Object) -> Result<bool, Refusal> {
        let Some((object, until)) = self.find_with_lock_end(object).await? else { return Ok(true) };
        let over_ms = self.0.clock.wall().ms_since(until);
        let is_locked = over_ms <= 0;
        if is_locked {
            return Ok(false);
        }
        let answer = self.0.send_with_retries(Request::for_object(Method::Delete, &object)).await?;
        let is_refused = matches!(answer.status, 400 | 403 | 409);
        // The bucket's clock may be behind.
        let may_be_locked_there = over_ms.unsigned_abs() <= 1000 * request::SKEW_SECONDS_MAX;
        if is_refused && may_be_locked_there {
            return Ok(false);
        }
        if is_refused {
            return Err(wrong_state_refusal(msg!("archive-delete-refused"), msg!("hint-archive-check-rights")));
        }
        answer.require_success()?;
        // A bucket may answer a delete and only hide the version, so it is looked for once more.
        Ok(fetch_size_and_lock(&self.0, &object).await?.is_none())
    }
}

impl Sending {
    fn request_with_lock_headers(&self, method: Method) -> Request {
        match self.endpoint.retention_ms() {
            Some(_) => Request::new(method, &self.name),
            None => Request::new(method, &self.name)
                .with_header(MODE, "COMPLIANCE")
                .with_header(UNTIL, format_lock_date(self.until)),
        }
    }

    /// Starts to send the buffered bytes as the next part, and returns the id of the upload.
    async fn send_part(&mut self) -> Result<String, Refusal> {
        let id = match self.id.clone() {
            Some(id) => id,
            None => {
                self.endpoint
                    .send_with_retries(self.request_with_lock_headers(Method::Post).with_query("uploads", ""))
                    .await?
                    .require_success()?
                    .parse_xml()?
                    .upload_id
            }
        };
        self.id = Some(id.clone());
        self.await_parts_until_at_most(PARTS_AT_ONCE - 1).await?;
        let number = self.tags.len() + self.running.len() + 1;
        let request = Request::new(Method::Put, &self.name)
            .with_query("partNumber", number.to_string())
            .with_query("uploadId", &id);
        let endpoint = Arc::clone(&self.endpoint);
        let body = std::mem::take(&mut self.unsent);
        if !body.is_empty() {
            self.running.push_back(tokio::spawn(async move {
                endpoint
                    .send_with_retries(request.with_body(body.into()).await)
                    .await?
                    .require_success()?
                    .header("etag")
                    .ok_or_else(unexpected_answer_refusal)
            }));
        }
        Ok(id)
    }

    async fn await_parts_until_at_most(&mut self, running: usize) -> Result<(), Refusal> {
        while self.running.len() > running {
            let part = self.running.pop_front().expect("more than none run");
            self.tags.push(part.await.map_err(|_| unexpected_answer_refusal())??);
        }
        Ok(())
    }
}

#[async_trait]
impl Upload for Sending {
    async fn write(&mut self, bytes: Bytes) -> Result<(), Refusal> {
        if self.unsent.len() >= PART_BYTES_MIN {
            self.send_part().await?;
            self.unsent.reserve(PART_BYTES_MIN + 64);
        }
        self.size_bytes += bytes.len() as u64;
        self.unsent.extend_from_slice(&bytes);
        Ok(())
    }

    async fn finish(mut self: Box<Self>) -> Result<Object, Refusal> {
        let request = if self.id.is_none() {
            self.request_with_lock_headers(Method::Put).with_body(std::mem::take(&mut self.unsent).into()).await
        } else {
            let id = self.send_part().await?;
            self.await_parts_until_at_most(0).await?;
            let mut body = "<CompleteMultipartUpload>".to_owned();
            for (number, tag) in (1..).zip(&self.tags) {
                let tag = quick_xml::escape::escape(tag.as_str());
                let _ = write!(body, "<Part><PartNumber>{number}</PartNumber><ETag>{tag}</ETag></Part>");
            }
            body.push_str("</CompleteMultipartUpload>");
            Request::new(Method::Post, &self.name).with_query("uploadId", id).with_body(body.into()).await
        };
        let version = self
            .endpoint
            .send_with_retries(request)
            .await?
            .require_success()?
            .header(VERSION)
            .filter(|version| version != "null");
        let had_parts = self.id.take().is_some();
        let unconfirmed =
            || wrong_state_refusal(msg!("archive-write-unconfirmed"), msg!("hint-archive-create-locked-bucket"));
        let is_fixed = self.endpoint.retention_ms().is_some();
        // In a versioned bucket, a delete would only hide the item keys.
        if is_fixed && version.is_some() {
            return Err(wrong_state_refusal(
                msg!("archive-fixed-with-versions"),
                msg!("hint-archive-create-locked-bucket"),
            ));
        }
        let object = Object {
            name: self.name.clone(),
            version: version.or_else(|| is_fixed.then(String::new)).ok_or_else(unconfirmed)?,
        };
        // Ceph 16 takes the lock of a multipart upload and does not apply it.
        if had_parts {
            Bucket(Arc::clone(&self.endpoint)).lock(&object, self.until).await?;
        }
        match fetch_size_and_lock(&self.endpoint, &object).await? {
            Some((size_bytes, until)) if size_bytes == self.size_bytes && (is_fixed || until >= self.until) => {
                Ok(object)
            }
            Some(_) | None => Err(unconfirmed()),
        }
    }
}

impl Drop for Sending {
    fn drop(&mut self) {
        self.running.iter().for_each(JoinHandle::abort);
        if let (Some(id), Ok(runtime)) = (self.id.take(), tokio::runtime::Handle::try_current()) {
            let endpoint = Arc::clone(&self.endpoint);
            // With the upload's id, this drops only parts that were never completed, and no object of that name.
            let abort = Request::new(Method::Delete, &self.name).with_query("uploadId", id);
            runtime.spawn(async move { endpoint.send_with_retries(abort).await.map(drop) });
        }
    }
}

/// Formats a time as the next whole second.
fn format_lock_date(time: UnixMillis) -> String {
    jiff::Timestamp::from_second(time.0.div_euclid(1000) + 1).unwrap_or(jiff::Timestamp::MAX).to_string()
}
