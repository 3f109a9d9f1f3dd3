//! The client's side of the handshake (`docs/dev/design/upgrades.md`): it sends no node what that would drop, and learns the
//! names of states that only a later release has.
//!
//! Nodes before 0.4.0 ignore an unknown field, and record an unknown call as an attempt to delete. So the client asks first. A
//! health check tells the node's release, and a node of another release describes its API by gRPC's reflection.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use bytes::Bytes;
use prost::Message as _;
use prost_types::{DescriptorProto, EnumDescriptorProto, FileDescriptorProto};
use strongroom_proto::{
    gap::{AnswerGap, AnswerGaps},
    handshake::{RULES_HEADER, Release},
    rpc,
    shape::{self, Edit, Enumeration, Found, Shape},
    status,
};
use strongroom_types::{Cite, Message, Reason, Refusal, msg};
use tokio::time::Instant;
use tonic::{Code, Request, Response, Status, metadata::MetadataMap};
use tonic_reflection::pb::v1::{
    ServerReflectionRequest, server_reflection_client::ServerReflectionClient,
    server_reflection_request::MessageRequest, server_reflection_response::MessageResponse,
};

use super::Endpoint;

const HEALTH_PATH: &str = "/grpc.health.v1.Health/Check";

/// A node that has not answered for longer may have been restarted with another release.
const TRUSTED_FOR: Duration = Duration::from_secs(1);

/// It came with four figures, so a node that lacks it does not count those.
const SUMMED: &str = "strongroom.report.v1.ListFiguresRequest.summed";

/// Fields that are left out for a node that lacks them, because the caller copes with what it then gets.
const DISPENSABLE: [&str; 12] = [
    // The node answers whole, and the client sees that.
    "strongroom.disposal.v1.FetchCertificateRequest.part_bytes",
    "strongroom.disposal.v1.FetchCertificateRequest.part_token",
    "strongroom.secret.v1.FetchRemovalCertificateRequest.part_bytes",
    "strongroom.secret.v1.FetchRemovalCertificateRequest.part_token",
    "strongroom.inspection.v1.ShowSheetRequest.first_line_index",
    SUMMED,
    // The answer has another order, or lacks a part that is then not shown.
    "strongroom.search.v1.ListDueRequest.ended_first",
    "strongroom.hold.v1.ShowHoldRequest.with_coverage",
    "strongroom.activity.v1.ListLateRequest.unlabelled",
    // The login is refused if the node would have needed it.
    "strongroom.identity.v1.OpenSsoLoginRequest.access_token",
    // The item then says that it was not checked, and the footage must not wait for an upgrade.
    "strongroom.ingest.v1.MediaFacts.dark",
    "strongroom.ingest.v1.MediaFacts.silent",
];

/// A call without its types, so that sending it is compiled once.
#[derive(Clone, Copy)]
pub(super) struct Method {
    pub(super) path: &'static str,
    pub(super) request: &'static Shape,
    pub(super) answer: &'static Shape,
}

/// What the nodes have lately said of themselves, by address.
#[derive(Default)]
pub(super) struct Handshakes(Mutex<BTreeMap<String, Heard>>);

#[derive(Clone)]
struct Heard {
    release: Release,
    at: Instant,
    api: Arc<tokio::sync::Mutex<Api>>,
}

/// As much of a node's API as it has been asked for.
#[derive(Default)]
struct Api {
    /// Services, messages and enumerations that need not be asked for again.
    asked: BTreeSet<String>,
    methods: BTreeSet<String>,
    /// Fields and values, by the name of their message or enumeration.
    numbers: BTreeSet<(String, i64)>,
}

impl Method {
    /// Those of its service and of itself.
    fn service_and_method(self) -> (&'static str, &'static str) {
        self.path[1..].split_once('/').expect("a path names a service and a method")
    }
}

impl Handshakes {
    /// The request as this node may get it. The error is a refusal if the node would not do what it says.
    pub(super) async fn adapt_request_to_node(
        &self,
        endpoint: &Endpoint,
        method: Method,
        request: Bytes,
        gaps: &AnswerGaps,
    ) -> Result<Bytes, Status> {
        let heard = match self.cached_handshake(endpoint) {
            Some(heard) => heard,
            None => self.learn_release_from_headers(endpoint, check_health(endpoint).await?.metadata()),
        };
        if heard.release >= Release::OWN {
            return Ok(request);
        }
        gaps.add(AnswerGap::EarlierNode);
        let mut api = heard.api.lock().await;
        api.load_descriptor(endpoint, method.service_and_method().0).await?;
        if !api.methods.contains(method.path) {
            return Err(status::from_refusal(&missing_call_refusal(method)));
        }
        let mut types = BTreeSet::new();
        shape::visit_nested_fields(method.request, &request, &mut |found| {
            types.insert(found.within.name);
            types.extend(found.enum_value().map(|(enumeration, _)| enumeration.name));
        });
        for name in types {
            api.load_descriptor(endpoint, name).await?;
        }
        api.drop_unsupported_fields(method.request, &request, gaps).map_err(|refusal| status::from_refusal(&refusal))
    }

    /// Asks a node of a later release for the names of the states in its answer. A state stays "unknown" if that fails.
    pub(super) async fn learn_state_names(&self, endpoint: &Endpoint, method: Method, answer: &Response<Bytes>) {
        let heard = self.learn_release_from_headers(endpoint, answer.metadata());
        if heard.release <= Release::OWN {
            return;
        }
        let mut unnamed = BTreeSet::new();
        shape::visit_nested_fields(method.answer, answer.get_ref(), &mut |found| {
            let unknown =
                found.enum_value().filter(|(enumeration, value)| enumeration.known_name_of_value(*value).is_none());
            unnamed.extend(unknown.map(|(enumeration, _)| enumeration.name));
        });
        for name in unnamed {
            if let Err(status) = heard.api.lock().await.load_descriptor(endpoint, name).await {
                tracing::debug!(endpoint = %endpoint.address, error = status.message(), "states stay unnamed");
            }
        }
    }

    /// After a failure, the next answer may come from another process.
    pub(super) fn forget_endpoint(&self, endpoint: &Endpoint) {
        self.lock_cache().remove(&endpoint.address);
    }

    /// The answer has the rules version, if the node names one.
    pub(super) async fn fetch_rules_version(&self, endpoint: &Endpoint) -> Result<Response<Option<u32>>, Status> {
        let answer = check_health(endpoint).await?;
        self.learn_release_from_headers(endpoint, answer.metadata());
        let rules = answer.metadata().get(RULES_HEADER).and_then(|said| said.to_str().ok()?.parse().ok());
        Ok(answer.map(|_| rules))
    }

    fn learn_release_from_headers(&self, endpoint: &Endpoint, headers: &MetadataMap) -> Heard {
        let release = Release::from_headers(headers).ok().flatten().unwrap_or(Release::UNSAID);
        let api = self.cached_handshake(endpoint).filter(|heard| heard.release == release).map(|heard| heard.api);
        let heard = Heard { release, at: Instant::now(), api: api.unwrap_or_default() };
        self.lock_cache().insert(endpoint.address.clone(), heard.clone());
        heard
    }

    fn cached_handshake(&self, endpoint: &Endpoint) -> Option<Heard> {
        self.lock_cache().get(&endpoint.address).filter(|heard| heard.at.elapsed() < TRUSTED_FOR).cloned()
    }

    fn lock_cache(&self) -> MutexGuard<'_, BTreeMap<String, Heard>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Api {
    /// Takes in the file that describes this service, message or enumeration, if the node has one.
    async fn load_descriptor(&mut self, endpoint: &Endpoint, name: &str) -> Result<(), Status> {
        if self.asked.contains(name) {
            return Ok(());
        }
        match fetch_descriptors(endpoint, name).await {
            Ok(files) => files.iter().for_each(|file| self.add_file(file)),
            Err(status) if status.code() == Code::NotFound => {}
            Err(status) => return Err(status),
        }
        self.asked.insert(name.to_owned());
        Ok(())
    }

    fn add_file(&mut self, file: &FileDescriptorProto) {
        for service in &file.service {
            let name = format!("{}.{}", file.package(), service.name());
            self.methods.extend(service.method.iter().map(|method| format!("/{name}/{}", method.name())));
            self.asked.insert(name);
        }
        file.message_type.iter().for_each(|message| self.add_message(file.package(), message));
        file.enum_type.iter().for_each(|enumeration| self.add_enumeration(file.package(), enumeration));
    }

    fn add_message(&mut self, scope: &str, message: &DescriptorProto) {
        let name = format!("{scope}.{}", message.name());
        self.numbers.extend(message.field.iter().map(|field| (name.clone(), field.number().into())));
        message.nested_type.iter().for_each(|entry| self.add_message(&name, entry));
        self.asked.insert(name);
    }

    fn add_enumeration(&mut self, scope: &str, described: &EnumDescriptorProto) {
        let name = format!("{scope}.{}", described.name());
        self.numbers.extend(described.value.iter().map(|value| (name.clone(), value.number().into())));
        if let (Some(own), Some(unspecified)) = (Enumeration::by_name(&name), described.value.first()) {
            let shared = unspecified.name().trim_end_matches("UNSPECIFIED");
            for value in described.value.iter().filter(|value| !own.has_value(value.number())) {
                own.learn_name_of_value(
                    value.number(),
                    &value.name().trim_start_matches(shared).to_lowercase().replace('_', "-"),
                );
            }
        }
        self.asked.insert(name);
    }

    fn drop_unsupported_fields(
        &self,
        shape: &'static Shape,
        request: &[u8],
        gaps: &AnswerGaps,
    ) -> Result<Bytes, Refusal> {
        let mut needed = None;
        let fitted = shape::rewrite_message(shape, request, &mut |found| {
            let Some(field) = found.field else { return Edit::Keep };
            if self.knows_field(found) {
                return Edit::Keep;
            }
            let name = format!("{}.{}", found.within.name, field.name);
            if !DISPENSABLE.contains(&name.as_str()) {
                needed.get_or_insert(field.name);
            }
            if name == SUMMED {
                gaps.add(AnswerGap::NewerFigures);
            }
            Edit::Drop
        });
        needed.map_or_else(|| Ok(fitted.into()), |field| Err(old_node_refusal(msg!("node-lacks-field", field))))
    }

    fn knows_field(&self, found: &Found<'_>) -> bool {
        let has = |name: &str, number: i64| self.numbers.contains(&(name.to_owned(), number));
        has(found.within.name, found.number.into())
            && found.enum_value().is_none_or(|(enumeration, value)| has(enumeration.name, value.into()))
    }
}

async fn check_health(endpoint: &Endpoint) -> Result<Response<Bytes>, Status> {
    rpc::call_unary_encoded(endpoint.channel.clone(), HEALTH_PATH, Request::new(Bytes::new())).await
}

async fn fetch_descriptors(endpoint: &Endpoint, name: &str) -> Result<Vec<FileDescriptorProto>, Status> {
    let message_request = Some(MessageRequest::FileContainingSymbol(name.to_owned()));
    let question = tokio_stream::once(ServerReflectionRequest { host: String::new(), message_request });
    let mut answers = ServerReflectionClient::new(endpoint.channel.clone()).server_reflection_info(question).await?;
    match answers.get_mut().message().await?.and_then(|answer| answer.message_response) {
        Some(MessageResponse::FileDescriptorResponse(found)) => {
            let decoded = found.file_descriptor_proto.iter().map(|file| FileDescriptorProto::decode(file.as_slice()));
            decoded.collect::<Result<_, _>>().map_err(|error| Status::internal(error.to_string()))
        }
        Some(MessageResponse::ErrorResponse(error)) => Err(Status::new(error.error_code.into(), error.error_message)),
        Some(MessageResponse::AllExtensionNumbersResponse(_) | MessageResponse::ListServicesResponse(_)) | None => {
            Err(crate::broken::ended_early_status())
        }
    }
}

pub(super) fn missing_call_refusal(method: Method) -> Refusal {
    old_node_refusal(msg!("node-lacks-call", call = method.service_and_method().1))
}

/// Whether this module has made the refusal.
pub(super) fn is_handshake_refusal(refusal: &Refusal) -> bool {
    matches!(refusal.message.id(), Some("node-lacks-call" | "node-lacks-field"))
}

fn old_node_refusal(message: Message) -> Refusal {
    Refusal::new(Reason::NoSuchAct, Cite::NONE, message, msg!("hint-upgrade-nodes-first"))
}

#[cfg(test)]
mod tests;
