//! The OpenAPI document as one page. It has no script and fetches nothing, so it can be saved and passed on.

use std::sync::LazyLock;

use maud::{DOCTYPE, Html, html};
use serde_json::Value;

const STYLE: &str = "body{font:16px/1.5 system-ui,sans-serif;max-width:60rem;margin:2rem auto;padding:0 1rem}\
    nav a{margin-right:1em;display:inline-block}h2{margin-top:2em;border-bottom:1px solid #ccc}h3{margin-bottom:0}\
    table{border-collapse:collapse;width:100%}td{border-top:1px solid #ddd;padding:.2em .5em;vertical-align:top}\
    code{overflow-wrap:anywhere}:target{background:#fff3c4}";

pub(super) static PAGE: LazyLock<String> =
    LazyLock::new(|| render_page(&super::openapi::build_document()).into_string());

fn render_page(document: &Value) -> Html {
    let tags = document["tags"].as_array().map_or(&[][..], Vec::as_slice);
    html! {
        (DOCTYPE)
        html lang="en" {
            head { meta charset="utf-8"; title { "Strongroom API" } style { (Html::from_already_escaped_const(STYLE)) } }
            body {
                h1 { "Strongroom API " (str_or_empty(&document["info"]["version"])) }
                p { (str_or_empty(&document["info"]["description"])) }
                nav {
                    a href="openapi.json" { "openapi.json" } a href="#Error" { "Error" }
                    @for tag in tags { a href={ "#" (str_or_empty(&tag["name"])) } { (str_or_empty(&tag["name"])) } }
                }
                @for tag in tags {
                    h2 id=(str_or_empty(&tag["name"])) { (str_or_empty(&tag["name"])) }
                    p { (str_or_empty(&tag["description"])) }
                    @for (path, methods) in json_object_entries(&document["paths"]) {
                        @for (method, one) in json_object_entries(methods).filter(|(_, one)| one["tags"][0] == tag["name"]) {
                            (render_call(&format!("{} {path}", method.to_uppercase()), one))
                        }
                    }
                }
                h2 { "Messages" }
                @for (name, schema) in json_object_entries(&document["components"]["schemas"]) {
                    h3 id=(name) { (name) }
                    p { (str_or_empty(&schema["description"])) }
                    table { @for (name, field) in json_object_entries(&schema["properties"]) { (render_row(name, field, &field["description"])) } }
                }
            }
        }
    }
}

fn render_call(request: &str, call: &Value) -> Html {
    let parameters = call["parameters"].as_array().map_or(&[][..], Vec::as_slice);
    html! {
        h3 id=(str_or_empty(&call["operationId"])) { (str_or_empty(&call["operationId"])) }
        p { code { (request) } br; (str_or_empty(&call["description"])) }
        table {
            @for one in parameters { (render_row(str_or_empty(&one["name"]), &one["schema"], &one["description"])) }
            @for (name, body) in [("request", &call["requestBody"]), ("answer", &call["responses"]["200"])] {
                @for (kind, content) in json_object_entries(&body["content"]) {
                    (render_row(name, content.get("x-envelopes").unwrap_or_else(|| &content["schema"]), &kind.as_str().into()))
                }
            }
        }
    }
}

fn render_row(name: &str, schema: &Value, about: &Value) -> Html {
    html! { tr { td { code { (name) } } td { (render_schema_type(schema)) } td { (str_or_empty(about)) } } }
}

fn render_schema_type(schema: &Value) -> Html {
    html! {
        @if let Some(name) = schema["$ref"].as_str().and_then(|link| link.rsplit('/').next()) { a href={ "#" (name) } { (name) } }
        @else if let Some(one) = schema["allOf"].get(0) { (render_schema_type(one)) }
        @else if let Some(one) = schema.get("items") { "list of " (render_schema_type(one)) }
        @else if let Some(one) = schema.get("additionalProperties") { "map of " (render_schema_type(one)) }
        @else if let Some(values) = schema["enum"].as_array() { @for value in values { code { (str_or_empty(value)) } " " } }
        @else if schema["format"] == "byte" { "base64" }
        @else if schema["format"] == "binary" { "bytes" }
        @else if schema.get("pattern").is_some() { "integer as a string" }
        @else { (str_or_empty(&schema["type"])) }
    }
}

fn json_object_entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn str_or_empty(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
