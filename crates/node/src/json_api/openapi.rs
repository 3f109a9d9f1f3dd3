//! The OpenAPI document, made from the descriptors and their comments. Version 3.0 is the one that most generators read.

use std::{collections::HashMap, sync::LazyLock};

use prost_reflect::{FieldDescriptor, FileDescriptor, Kind, MessageDescriptor, MethodDescriptor, ServiceDescriptor};
use serde_json::{Map, Value, json};
use strongroom_proto::DECISION_HEADER;

use super::headers::JSON;
use crate::descriptors::DESCRIPTORS;

pub(super) static DOCUMENT: LazyLock<String> = LazyLock::new(|| build_document().to_string());

/// The comment before each declaration, by its file and its path in that.
static COMMENTS: LazyLock<HashMap<(String, Vec<i32>), String>> = LazyLock::new(|| {
    let mut comments = HashMap::new();
    for file in DESCRIPTORS.file_descriptor_protos() {
        for place in file.source_code_info.iter().flat_map(|info| &info.location) {
            let words = place.leading_comments().split_whitespace().collect::<Vec<_>>().join(" ");
            comments.extend((!words.is_empty()).then(|| ((file.name().to_owned(), place.path.clone()), words)));
        }
    }
    comments
});

const ABOUT: &str = "Every call of the cluster as HTTP and JSON, by the Connect protocol. The caller's certificate is their \
    identity, as over gRPC. Bytes and ids are base64, and numbers of 64 bits are strings. Repeat a call with the same \
    idempotencyKey at any node where an error says retry. With Accept-Language: zh, errors are in Chinese.";

pub(super) fn build_document() -> Value {
    let mut paths = Map::new();
    let mut schemas = Map::new();
    let mut tags = Vec::new();
    for service in client_service_descriptors() {
        tags.push(
            json!({ "name": service.name(), "description": proto_comment(&service.parent_file(), service.path()) }),
        );
        for method in service.methods() {
            let post = build_operation(&method, &mut schemas);
            paths.insert(format!("/{}/{}", service.full_name(), method.name()), json!({ "post": post }));
        }
    }
    paths.extend(footage_paths());
    schemas.insert("Error".to_owned(), error_schema());
    json!({
        "openapi": "3.0.3",
        "info": { "title": "Strongroom", "version": env!("CARGO_PKG_VERSION"), "description": ABOUT },
        "tags": tags,
        "paths": paths,
        "components": {
            "schemas": schemas,
            "responses": { "Error": { "description": "A refusal or a failure.", "content": { JSON: { "schema": schema_reference("Error") } } } },
        },
    })
}

fn build_operation(method: &MethodDescriptor, schemas: &mut Map<String, Value>) -> Value {
    let is_stream = method.is_client_streaming() || method.is_server_streaming();
    let mut content = |of: MessageDescriptor| match (register_message_schema(&of, schemas), is_stream) {
        (schema, false) => json!({ JSON: { "schema": schema } }),
        (schema, true) => json!({ "application/connect+json": { "schema": binary_schema(), "x-envelopes": schema } }),
    };
    let signature = json!({
        "name": DECISION_HEADER, "in": "header", "schema": { "type": "string", "format": "byte" },
        "description": "The caller's time and signature, if this call is a signed decision.",
    });
    json!({
        "operationId": method.name(),
        "tags": [method.parent_service().name()],
        "description": proto_comment(&method.parent_file(), method.path()),
        "parameters": Vec::from_iter(method.input().get_field_by_name("idempotency_key").map(|_| signature)),
        "requestBody": { "required": true, "content": content(method.input()) },
        "responses": with_default_error_response(json!({ "200": { "description": "The answer.", "content": content(method.output()) } })),
    })
}

/// The two paths that carry plain bytes.
fn footage_paths() -> [(String, Value); 2] {
    let text = json!({ "type": "string" });
    let id = |name| json!({ "name": name, "in": "path", "required": true, "schema": text, "description": "Hex digits or base64." });
    let header = |name, about| json!({ "name": name, "in": "header", "schema": text, "description": about });
    let bytes = json!({ "application/octet-stream": { "schema": binary_schema() } });
    let received = json!({ JSON: { "schema": schema_reference("ingest.v1.UploadReceived") } });
    let put = json!({
        "operationId": "UploadBytes",
        "tags": ["IngestService"],
        "description": "Upload with plain bytes, up to the end of the original. After a break, OpenUpload with the same \
            idempotencyKey gives committedBytes: send from there. Then call Seal with the length and the SHA-256.",
        "parameters": [id("itemId"), header("Content-Range", "bytes FIRST-LAST/SIZE, where the body does not begin at 0.")],
        "requestBody": { "content": bytes },
        "responses": with_default_error_response(json!({ "200": { "description": "All is durable.", "content": received } })),
    });
    let get = json!({
        "operationId": "ReadBytes",
        "tags": ["AccessService"],
        "description": "Read with plain bytes, within a session that BeginCopyOut or BeginView began.",
        "parameters": [id("sessionId"), id("itemId"), header("Range", "bytes=FIRST-LAST; one range at most.")],
        "responses": with_default_error_response(json!({
            "200": { "description": "The original.", "content": bytes },
            "206": { "description": "The range.", "content": bytes },
        })),
    });
    [
        ("/uploads/{itemId}".to_owned(), json!({ "put": put })),
        ("/sessions/{sessionId}/items/{itemId}".to_owned(), json!({ "get": get })),
    ]
}

fn with_default_error_response(mut good: Value) -> Value {
    good["default"] = json!({ "$ref": "#/components/responses/Error" });
    good
}

fn error_schema() -> Value {
    let text = |about| json!({ "type": "string", "description": about });
    let detail = json!({ "type": "object", "properties": { "type": text("A message's name."), "value": text("Its protobuf in base64.") } });
    json!({
        "type": "object",
        "description": "Why a call was not done.",
        "required": ["code", "message", "reason", "retry"],
        "properties": {
            "code": text("Connect's code, such as permission_denied."),
            "reason": text("The stable reason, such as ROLE_NOT_ALLOWED. Programs decide by it."),
            "message": text("The cause, for people."),
            "remedy": text("What to do, for people."),
            "rule": text("The rule that decided; may be empty."),
            "article": text("Its words in the agency's regulation; may be empty."),
            "messageId": text("The stable id of the message."),
            "recordSeq": text("The refusal's record in the ledger; 0 if it has none yet."),
            "retry": { "type": "boolean", "description": "Whether the same call may succeed later or at another node." },
            "details": { "type": "array", "items": detail, "description": "The details of the gRPC status." },
        },
    })
}

/// Adds a message and all that it holds to the schemas, and returns the link to it.
fn register_message_schema(of: &MessageDescriptor, schemas: &mut Map<String, Value>) -> Value {
    let name = of.full_name().trim_start_matches("strongroom.");
    if !schemas.contains_key(name) {
        // A message may hold itself.
        schemas.insert(name.to_owned(), Value::Null);
        let fields: Map<_, _> =
            of.fields().map(|one| (one.json_name().to_owned(), field_schema(&one, schemas))).collect();
        schemas[name] = json!({ "type": "object", "description": proto_comment(&of.parent_file(), of.path()), "properties": fields });
    }
    schema_reference(name)
}

fn field_schema(of: &FieldDescriptor, schemas: &mut Map<String, Value>) -> Value {
    let mut schema = match of.kind() {
        Kind::Message(entry) if of.is_map() => {
            json!({ "type": "object", "additionalProperties": schema_for_kind(&entry.map_entry_value_field().kind(), schemas) })
        }
        one if of.is_list() => json!({ "type": "array", "items": schema_for_kind(&one, schemas) }),
        // Nothing may stand beside a link.
        one @ Kind::Message(_) => json!({ "allOf": [schema_for_kind(&one, schemas)] }),
        one => schema_for_kind(&one, schemas),
    };
    schema["description"] = proto_comment(&of.parent_file(), of.path()).into();
    schema
}

fn schema_for_kind(of: &Kind, schemas: &mut Map<String, Value>) -> Value {
    match of {
        Kind::Message(of) => register_message_schema(of, schemas),
        Kind::Enum(of) => {
            json!({ "type": "string", "enum": of.values().map(|value| value.name().to_owned()).collect::<Vec<_>>() })
        }
        Kind::String => json!({ "type": "string" }),
        Kind::Bytes => json!({ "type": "string", "format": "byte" }),
        Kind::Bool => json!({ "type": "boolean" }),
        Kind::Double | Kind::Float => json!({ "type": "number" }),
        Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => json!({ "type": "integer", "format": "int32" }),
        Kind::Uint32 | Kind::Fixed32 => {
            json!({ "type": "integer", "format": "int64", "minimum": 0, "maximum": u32::MAX })
        }
        Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => json!({ "type": "string", "pattern": "^-?[0-9]{1,19}$" }),
        Kind::Uint64 | Kind::Fixed64 => json!({ "type": "string", "pattern": "^[0-9]{1,20}$" }),
    }
}

fn binary_schema() -> Value {
    json!({ "type": "string", "format": "binary" })
}

fn schema_reference(name: &str) -> Value {
    json!({ "$ref": format!("#/components/schemas/{name}") })
}

fn proto_comment(file: &FileDescriptor, path: &[i32]) -> &'static str {
    COMMENTS.get(&(file.name().to_owned(), path.to_vec())).map_or("", String::as_str)
}

/// The services of the client port.
pub(crate) fn client_service_descriptors() -> impl Iterator<Item = ServiceDescriptor> {
    DESCRIPTORS.services().filter(|service| !service.full_name().starts_with("strongroom.peer."))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_call_has_a_name_of_its_own_and_every_link_leads_somewhere() {
        let document = build_document();
        let calls = document["paths"]
            .as_object()
            .expect("paths")
            .values()
            .flat_map(|path| path.as_object().expect("methods").values());
        let names: Vec<_> = calls.map(|call| call["operationId"].as_str().expect("a name")).collect();
        assert_eq!(names.len(), client_service_descriptors().map(|service| service.methods().len()).sum::<usize>() + 2);
        assert_eq!(names.iter().collect::<BTreeSet<_>>().len(), names.len());
        for link in DOCUMENT.split("\"$ref\":\"#").skip(1).filter_map(|rest| rest.split('"').next()) {
            assert!(document.pointer(link).is_some_and(Value::is_object), "{link}");
        }
        let key = document.pointer("/components/schemas/ingest.v1.SealRequest/properties/idempotencyKey/description");
        assert_eq!(key, Some(&json!("Chosen by the caller.")));
    }
}
