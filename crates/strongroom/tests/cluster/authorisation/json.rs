//! Any call by its path as HTTP/1.1 and JSON, with the answer as gRPC would give it.

use std::sync::LazyLock;

use prost_reflect::{DescriptorPool, DynamicMessage};
use serde_json::Value;
use strongroom_proto::DESCRIPTORS;
use strongroom_types::Reason;

use crate::authorisation::matrix::Refused;

static POOL: LazyLock<DescriptorPool> = LazyLock::new(|| DescriptorPool::decode(DESCRIPTORS).expect("descriptors"));

/// Somebody's connection to one node.
pub(crate) struct Json {
    pub(crate) client: reqwest::Client,
    pub(crate) address: String,
}

impl Json {
    pub(crate) async fn call(&self, path: &str, encoded: &[u8]) -> Result<(), Refused> {
        let (service, name) = path[1..].split_once('/').expect("a path");
        let service = POOL.get_service_by_name(service).expect("a service");
        let method = service.methods().find(|method| method.name() == name).expect("a method");
        let message = DynamicMessage::decode(method.input(), encoded).expect("its request");
        let mut body = serde_json::to_vec(&message).expect("JSON");
        let is_stream = method.is_client_streaming() || method.is_server_streaming();
        if is_stream {
            body = [&[0][..], &u32::try_from(body.len()).expect("small").to_be_bytes(), &body].concat();
        }
        let kind = if is_stream { "application/connect+json" } else { "application/json" };
        let request = self.client.post(format!("https://{}{path}", self.address)).header("content-type", kind);
        let response = request.body(body).send().await.unwrap_or_else(|error| panic!("{path}: {error:?}"));
        let (status, body) = (response.status(), response.bytes().await.expect("a whole answer"));
        let has_envelopes = is_stream && status.is_success();
        let mut answer: Value =
            serde_json::from_slice(if has_envelopes { end_of_stream_message(&body) } else { &body }).expect("JSON");
        let error = match (has_envelopes, status.is_success()) {
            (true, _) if answer.get("error").is_some() => answer["error"].take(),
            (_, true) => return Ok(()),
            (_, false) => answer,
        };
        let text = |name: &str| error[name].as_str().unwrap_or_else(|| panic!("{path}: {error}")).to_owned();
        Err(Refused {
            is_denied: text("code") == "permission_denied" && (has_envelopes || status == 403),
            reason: Reason::from_name(&text("reason")).expect("a reason"),
            rule: text("rule"),
            message: text("message"),
            has_remedy: !text("remedy").is_empty(),
        })
    }
}

fn end_of_stream_message(mut body: &[u8]) -> &[u8] {
    loop {
        let (&[flags, length @ ..], rest) = body.split_first_chunk::<5>().expect("an envelope");
        let (message, rest) = rest.split_at(u32::from_be_bytes(length) as usize);
        if flags == 2 {
            assert!(rest.is_empty(), "nothing follows the outcome");
            return message;
        }
        body = rest;
    }
}
