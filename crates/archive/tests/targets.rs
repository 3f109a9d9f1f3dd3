//! A folder keeps its locks, and a bucket's faults come to a retry or to words. A real bucket is in the tests of clusters.
#![allow(clippy::unwrap_used, reason = "helpers of tests")]

use std::sync::{
    Arc,
    atomic::{AtomicI64, AtomicUsize, Ordering},
};

use axum::{
    Router,
    extract::Request,
    http::{Method, StatusCode},
    response::{IntoResponse, Response},
};
use strongroom_archive::targets::{self, Object, Target};
use strongroom_types::{ArchiveSettings, Clock, Refusal, UnixMillis};
use tempfile::TempDir;

const NOW: UnixMillis = UnixMillis(1_800_000_000_000);
const DATE: &str = "Fri, 15 Jan 2027 08:00:00 GMT";

struct Set(AtomicI64);

impl Clock for Set {
    fn wall(&self) -> UnixMillis {
        UnixMillis(self.0.load(Ordering::Relaxed))
    }

    fn boottime_ms(&self) -> i64 {
        0
    }

    fn boot_id(&self) -> [u8; 16] {
        [0; 16]
    }
}

async fn upload_test_object(target: &dyn Target, name: &str, pieces: usize) -> Result<Object, Refusal> {
    let mut upload = target.create(name, NOW.plus_ms(60_000)).await?;
    for _ in 0..pieces {
        upload.write(vec![7; 5 << 20].into()).await?;
    }
    upload.finish().await
}

/// A server on loopback that answers each request by its number.
async fn mock_bucket(
    answer: impl Fn(usize, &Request) -> Response + Send + Sync + 'static,
) -> (Arc<dyn Target>, TempDir) {
    mock_bucket_at_path("/b/city", None, answer).await
}

async fn mock_bucket_at_path(
    path: &str,
    bucket_retention_ms: Option<i64>,
    answer: impl Fn(usize, &Request) -> Response + Send + Sync + 'static,
) -> (Arc<dyn Target>, TempDir) {
    let (answer, count) = (Arc::new(answer), Arc::new(AtomicUsize::new(0)));
    let router = Router::new().fallback(move |request: Request| {
        let mut response = answer(count.fetch_add(1, Ordering::Relaxed), &request);
        response.headers_mut().entry("date").or_insert_with(|| DATE.parse().unwrap());
        async move { axum::body::to_bytes(request.into_body(), usize::MAX).await.map(|_| response).unwrap() }
    });
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (place, folder) = (format!("http://{}{path}", listener.local_addr().unwrap()), tempfile::tempdir().unwrap());
    tokio::spawn(async move { axum::serve(listener, router).await });
    let credentials = folder.path().join("keys").display().to_string();
    std::fs::write(&credentials, "aws_access_key_id=a\naws_secret_access_key=b").unwrap();
    let settings = ArchiveSettings {
        place,
        credentials,
        bucket_retention_ms,
        region: "r".to_owned(),
        ..ArchiveSettings::default()
    };
    (targets::open(&settings, Arc::new(Set(NOW.0.into()))).await.unwrap(), folder)
}

fn xml_response(status: u16, elements: &str) -> Response {
    (StatusCode::from_u16(status).unwrap(), format!("<?xml version=\"1.0\"?><Result>{elements}</Result>"))
        .into_response()
}

fn refusal_text<T: std::fmt::Debug>(outcome: Result<T, Refusal>) -> String {
    outcome.unwrap_err().message.render_english()
}

#[tokio::test]
async fn a_folder_deletes_nothing_before_its_lock_ends_and_shortens_no_lock() {
    let (folder, clock) = (tempfile::tempdir().unwrap(), Arc::new(Set(NOW.0.into())));
    let settings = ArchiveSettings { place: folder.path().display().to_string(), ..ArchiveSettings::default() };
    let target = targets::open(&settings, clock.clone()).await.unwrap();
    let object = upload_test_object(&*target, "meta/a-1", 1).await.unwrap();
    assert_eq!(target.list("meta/a-").await.unwrap(), [(object.clone(), 5 << 20)]);
    assert_eq!(target.read(&object, (5 << 20) - 2, 2).await.unwrap().unwrap(), [7, 7][..]);
    assert_eq!(target.read(&object, (5 << 20) - 2, 3).await.unwrap(), None);
    assert!(target.lock(&object, NOW.plus_ms(120_000)).await.unwrap() && target.lock(&object, NOW).await.unwrap());
    clock.0.store(NOW.0 + 119_000, Ordering::Relaxed);
    assert!(!target.delete(&object).await.unwrap());
    clock.0.store(NOW.0 + 125_000, Ordering::Relaxed);
    assert!(target.delete(&object).await.unwrap() && !target.lock(&object, NOW).await.unwrap());

    // A share that is not mounted is neither made nor taken for an empty archive.
    let path = folder.path().to_owned();
    drop(folder);
    assert!(
        upload_test_object(&*target, "meta/a-2", 1).await.is_err()
            && target.list("meta/").await.is_err()
            && !path.exists()
    );
}

#[tokio::test]
async fn a_listing_is_followed_through_throttling_pages_and_delete_markers() {
    let version = |key| format!("<Version><Key>city/meta/{key}</Key><VersionId>v</VersionId><Size>3</Size></Version>");
    let (target, _keys) = mock_bucket(move |number, request| match number {
        0 => {
            let next = "<IsTruncated>true</IsTruncated><NextKeyMarker>k</NextKeyMarker><NextVersionIdMarker>m</NextVersionIdMarker>";
            xml_response(200, &format!("{}<DeleteMarker><Key>x</Key></DeleteMarker>{}{next}", version("a"), version("b")))
        }
        1 => xml_response(503, "<Code>SlowDown</Code>"),
        _ if request.uri().query().unwrap().contains("key-marker=k") => xml_response(200, &version("c")),
        _ => xml_response(400, ""),
    })
    .await;
    let names: Vec<_> = target.list("meta/").await.unwrap().into_iter().map(|(object, _)| object.name).collect();
    assert_eq!(names, ["meta/a", "meta/b", "meta/c"]);
}

/// So answers MinIO once its own client has set a default retention.
#[tokio::test]
async fn an_answer_needs_neither_a_declaration_nor_a_namespace() {
    let lock = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>\
        <Mode>GOVERNANCE</Mode><Days>30</Days></DefaultRetention></Rule></ObjectLockConfiguration>";
    let (target, _keys) = mock_bucket(move |_, _| lock.into_response()).await;
    assert_eq!(target.check().await, Ok(()));
}

#[tokio::test]
async fn faults_of_a_bucket_are_named() {
    type Answer = fn() -> Response;
    let cases: [(Answer, &str); 8] = [
        (|| xml_response(403, "<Code>InvalidObjectState</Code>"), "cold storage"),
        (|| xml_response(507, "<Code>XMinioStorageFull</Code>"), "is full"),
        (|| xml_response(403, "<Code>QuotaExceeded</Code>"), "is full"),
        (|| xml_response(503, "<Code>SlowDown</Code>"), "slow down"),
        (
            || ([("date", "Fri, 15 Jan 2027 09:00:00 GMT")], xml_response(403, "")).into_response(),
            "differ by 3600 seconds",
        ),
        (|| "<html><body>Please log in</body></html>".into_response(), "not that of an S3 bucket"),
        (|| "<?xml version=\"1.0\"?><html><body/></html>".into_response(), "not that of an S3 bucket"),
        (|| xml_response(200, "<IsTruncated>true</IsTruncated>"), "not that of an S3 bucket"),
    ];
    for (answer, words) in cases {
        let (target, _keys) = mock_bucket(move |_, _| answer()).await;
        let said = refusal_text(target.list("meta/").await);
        assert!(said.contains(words), "{said}");
    }
}

#[tokio::test]
async fn a_write_that_the_bucket_does_not_confirm_does_not_count() {
    // It takes everything, and locks nothing.
    let (target, _keys) =
        mock_bucket(|_, _| ([("x-amz-version-id", "v"), ("content-length", "0")], "").into_response()).await;
    assert!(refusal_text(upload_test_object(&*target, "packs/a", 0).await).contains("did not confirm"));

    // The completion fails behind a status of 200.
    let (target, _keys) =
        mock_bucket(|_, request| match (request.method(), request.uri().query().unwrap().contains("uploadId")) {
            (&Method::POST, false) => xml_response(200, "<UploadId>u</UploadId>"),
            (&Method::POST, true) => {
                ([("x-amz-version-id", "v")], xml_response(200, "<Code>InternalError</Code>")).into_response()
            }
            _ => ([("etag", "\"e\"")], "").into_response(),
        })
        .await;
    assert!(refusal_text(upload_test_object(&*target, "packs/a", 3).await).contains("InternalError"));
}

#[tokio::test]
async fn a_delete_that_is_refused_long_after_the_lock_is_a_trouble() {
    let (target, _keys) = mock_bucket(|_, request| match *request.method() {
        Method::HEAD => ([("content-length", "0")], "").into_response(),
        _ => xml_response(403, "<Code>AccessDenied</Code>"),
    })
    .await;
    assert!(
        refusal_text(target.delete(&Object { name: "meta/a".to_owned(), version: "v".to_owned() }).await)
            .contains("does not delete")
    );
}

#[tokio::test]
async fn a_bucket_that_never_answers_is_given_up() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let keys = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&keys, "aws_access_key_id=a\naws_secret_access_key=b").unwrap();
    let (place, credentials) =
        (format!("http://{}/b", listener.local_addr().unwrap()), keys.path().display().to_string());
    let settings = ArchiveSettings { place, credentials, ..ArchiveSettings::default() };
    let target = targets::open(&settings, Arc::new(Set(NOW.0.into()))).await.unwrap();
    tokio::time::pause();
    let said = refusal_text(target.check().await);
    assert!(said.contains("does not answer") && !said.contains("Signature"), "{said}");
}

/// As Aliyun OSS describes its retention policy for a bucket: no versions, no locks of objects, and a delete is a conflict.
#[tokio::test]
async fn a_bucket_with_a_fixed_retention_is_tried_and_no_lock_is_claimed_beyond_it() {
    for deleted in [409, 204] {
        let (target, _keys) = mock_bucket_at_path("#city/a", Some(100_000), move |_, request| {
            let query = request.uri().query().unwrap();
            let is_plain = !query.contains("version") && !request.headers().contains_key("x-amz-object-lock-mode");
            match (request.method().as_str(), request.uri().path()) {
                _ if !is_plain => xml_response(501, ""),
                ("GET", "/") if query.contains("marker=city") => xml_response(200, ""),
                ("GET", "/") => xml_response(
                    200,
                    "<Contents><Key>city/a/probes/r</Key><Size>5</Size></Contents><IsTruncated>true</IsTruncated>",
                ),
                ("PUT", "/city/a/probes/r") => "".into_response(),
                ("HEAD", "/city/a/probes/r") => ([("last-modified", DATE)], "probe").into_response(),
                ("GET", "/city/a/probes/r") => (StatusCode::PARTIAL_CONTENT, "rob").into_response(),
                ("DELETE", _) => StatusCode::from_u16(deleted).unwrap().into_response(),
                _ => xml_response(404, ""),
            }
        })
        .await;
        target.check().await.unwrap();
        match deleted {
            409 => target.probe("r").await.unwrap(),
            _ => assert!(refusal_text(target.probe("r").await).contains("should protect")),
        }
        let (object, _) = target.list("probes/").await.unwrap().remove(0);
        assert!(target.lock(&object, NOW.plus_ms(100_000)).await.unwrap());
        assert!(!target.lock(&object, NOW.plus_ms(100_001)).await.unwrap() && !target.delete(&object).await.unwrap());
    }
}

#[tokio::test]
async fn a_probe_names_what_the_credentials_may_not_do() {
    for (denied, words) in [
        ("PUT /b/city/probes/r?", "write and lock"),
        ("GET /b/city/", "read a part"),
        ("GET /b?", "list objects"),
        ("retention", "extend a lock"),
        ("DELETE", "delete an object"),
    ] {
        let (target, _keys) = mock_bucket(move |_, request| {
            let lock = [
                ("x-amz-object-lock-mode", "COMPLIANCE"),
                ("x-amz-object-lock-retain-until-date", "2027-01-15T08:10:01Z"),
            ];
            match (request.method().as_str(), request.uri().path()) {
                (method, _) if format!("{method} {}", request.uri()).contains(denied) => {
                    xml_response(403, "<Code>AccessDenied</Code>")
                }
                ("PUT", _) => ([("x-amz-version-id", "v")], "").into_response(),
                ("HEAD", "/b/city/probes/r") => (lock, "probe").into_response(),
                ("HEAD", _) => "probe".into_response(),
                ("GET", "/b") => xml_response(
                    200,
                    "<Version><Key>city/probes/r</Key><VersionId>v</VersionId><Size>5</Size></Version>",
                ),
                ("GET", _) => (StatusCode::PARTIAL_CONTENT, "rob").into_response(),
                _ => xml_response(403, ""),
            }
        })
        .await;
        let said = refusal_text(target.probe("r").await);
        assert!(said.contains(words), "{denied}: {said}");
    }
}
