//! Any call as `POST /package.Service/Method`. A unary call has its message as the body. A stream has Connect's envelopes:
//! a byte of flags and four of length before each message, and a last envelope with the outcome.

use std::{convert::Infallible, sync::Arc};

use axum::{
    body::Body,
    http::{Extensions, HeaderMap, StatusCode, header, request::Parts},
    response::{IntoResponse as _, Response},
};
use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use futures::{Stream, StreamExt as _, TryStreamExt as _, stream};
use prost::Message as _;
use prost_reflect::{DynamicMessage, MessageDescriptor, MethodDescriptor, SerializeOptions};
use strongroom_proto::{handshake, identity::show_decision_text_request::Request as Inner, status::to_refusal};
use strongroom_types::{Joint, Message, Refusal, limits, msg};
use tonic::Status;

use super::{
    api::{JsonApi, Pieces},
    error::Error,
    headers::{JSON, header_text},
    openapi::client_service_descriptors,
};
use crate::{
    answers::{Effect, count_until_sent},
    bodies::{self, weight},
    budget::Claim,
    edge::report_refusal_as_status,
};

/// Base64 makes the largest message a third longer.
const JSON_BYTES_MAX: usize = limits::MESSAGE_BYTES_MAX / 3 * 4;
const HEAD_BYTES: usize = 5;
const END_OF_STREAM: u8 = 2;

#[derive(Clone, Copy)]
enum Codec {
    Json,
    Proto,
}

pub(super) async fn handle_call(
    api: &JsonApi,
    head: &Parts,
    names: (&str, &str),
    body: Pieces,
) -> Result<Response, Error> {
    let Some(method) = find_method(names) else {
        // The guard refuses it, and records the attempt.
        if let Err(status) = api.call_grpc(head, head.uri.path(), stream::empty()).await {
            let remedy = Joint::Semicolon.join([msg!("hint-see-openapi"), handshake::hint_to_install_own_release()]);
            return Err(Refusal { remedy, ..to_refusal(&status) }.into());
        }
        return Err(Error::invalid_request(StatusCode::NOT_FOUND, msg!("http-path-unknown")));
    };
    let is_stream = method.is_client_streaming() || method.is_server_streaming();
    let types =
        if is_stream { ["application/connect+json", "application/connect+proto"] } else { [JSON, "application/proto"] };
    let sent = header_text(&head.headers, header::CONTENT_TYPE).to_ascii_lowercase().replace([' ', '"'], "");
    let (sent, parameters) = sent.split_once(';').unwrap_or((&sent, ""));
    // Some GBK is also valid UTF-8, and would be stored as other letters.
    let is_utf8 =
        parameters.split(';').filter_map(|it| it.strip_prefix("charset=")).all(|it| ["utf-8", "utf8"].contains(&it));
    let mut known = types.into_iter().zip([Codec::Json, Codec::Proto]);
    let Some((kind, codec)) = known.find(|(kind, _)| is_utf8 && sent == *kind) else {
        let message = msg!("http-content-type-wrong", wanted = format!("{}; charset=utf-8", types[0]));
        return Err(Error::invalid_request(StatusCode::UNSUPPORTED_MEDIA_TYPE, message));
    };
    let answer = if is_stream {
        call_streaming(api, head, (&method, codec), body).await?
    } else {
        call_unary(api, head, (&method, codec), body).await?.into()
    };
    Ok(([(header::CONTENT_TYPE, kind)], answer).into_response())
}

impl JsonApi {
    /// Makes a call whose request came inside another, as the caller of that one.
    pub(crate) async fn make_nested_call(
        &self,
        outer: (HeaderMap, Extensions),
        path: &str,
        sent: Inner,
    ) -> Result<(), Status> {
        let (mut head, ()) = axum::http::Request::new(()).into_parts();
        (head.headers, head.extensions) = outer;
        let message = match sent {
            Inner::RequestProto(message) => message,
            Inner::RequestJson(text) => {
                let method = path.trim_start_matches('/').split_once('/').and_then(find_method);
                let input = method.ok_or_else(|| Status::unimplemented(path))?.input();
                Codec::Json.request_to_protobuf(input, text.into(), &*self.admit_caller(&head).await?)?
            }
        };
        self.call_grpc(&head, path, stream::iter([Ok(message)])).await?.message().await.map(drop)
    }
}

fn find_method((service, name): (&str, &str)) -> Option<MethodDescriptor> {
    client_service_descriptors()
        .find(|known| known.full_name() == service)?
        .methods()
        .find(|method| method.name() == name)
}

async fn call_unary(
    api: &JsonApi,
    head: &Parts,
    (method, codec): (&MethodDescriptor, Codec),
    body: Pieces,
) -> Result<Bytes, Error> {
    let claim = api.admit_caller(head).await?;
    let mut sent = Vec::new();
    let mut received = Box::pin(bodies::limit_body_stream(Arc::clone(&claim), body));
    while let Some(piece) = received.try_next().await? {
        if sent.len() + piece.len() > JSON_BYTES_MAX {
            return Err(Error::invalid_request(StatusCode::PAYLOAD_TOO_LARGE, too_large_message()));
        }
        sent.extend_from_slice(&piece);
    }
    // From here on the guard counts the message against the budget.
    let message = codec.request_to_protobuf(method.input(), sent.into(), &claim)?;
    let for_answer = claim.empty_for_same_holder();
    drop((received, claim));
    let mut answers = api.call_grpc(head, head.uri.path(), stream::iter([Ok(message)])).await?;
    let answer = answers.message().await?.ok_or_else(|| Status::internal("a call had no answer"))?;
    Ok(count_until_sent(
        &for_answer,
        Effect::of_method(method),
        codec.response_from_protobuf(method.output(), answer)?,
    )?)
}

async fn call_streaming(
    api: &JsonApi,
    head: &Parts,
    (method, codec): (&MethodDescriptor, Codec),
    body: Pieces,
) -> Result<Body, Error> {
    let claim = api.admit_caller(head).await?;
    // An upload counts its own bytes against the budget.
    let body =
        if method.is_client_streaming() { body } else { bodies::limit_body_stream(Arc::clone(&claim), body).boxed() };
    let input = method.input();
    let output = method.output();
    let lang = super::error::requested_language(&head.headers);
    let messages = decode_envelopes(body).map(move |sent| codec.request_to_protobuf(input.clone(), sent?, &claim));
    let call = async {
        if method.is_client_streaming() {
            return api.call_grpc(head, head.uri.path(), messages).await;
        }
        // The guard takes any error of such a body for a caller who has left, so the request is read first.
        match <[_; 1]>::try_from(messages.take(2).try_collect::<Vec<_>>().await?) {
            Ok(request) => api.call_grpc(head, head.uri.path(), stream::iter(request.map(Ok))).await,
            Err(_) => Err(report_refusal_as_status(&Refusal::invalid(msg!("http-envelope-invalid")))),
        }
    };
    let answers = stream::iter([call.await]).try_flatten();
    let answers = answers.map(move |answer| codec.response_from_protobuf(output.clone(), answer?)).boxed();
    let next = move |answers: Option<stream::BoxStream<'static, Result<Bytes, Status>>>| async move {
        let mut answers = answers?;
        let end = match answers.next().await {
            Some(Ok(answer)) => return Some((encode_envelope(0, &answer), Some(answers))),
            Some(Err(status)) => serde_json::json!({ "error": Error::from(status).to_json(lang) }),
            None => serde_json::json!({}),
        };
        Some((encode_envelope(END_OF_STREAM, end.to_string().as_bytes()), None))
    };
    Ok(Body::from_stream(stream::unfold(Some(answers), next).map(Ok::<_, Infallible>)))
}

fn encode_envelope(flags: u8, message: &[u8]) -> Bytes {
    let mut bytes = BytesMut::with_capacity(HEAD_BYTES + message.len());
    bytes.put_u8(flags);
    bytes.put_u32(u32::try_from(message.len()).expect("a message is small"));
    bytes.put_slice(message);
    bytes.freeze()
}

fn decode_envelopes(
    pieces: impl Stream<Item = Result<Bytes, Status>> + Send + Unpin,
) -> impl Stream<Item = Result<Bytes, Status>> + Send {
    let invalid = |message| report_refusal_as_status(&Refusal::invalid(message));
    stream::try_unfold((pieces, BytesMut::new(), false), move |(mut pieces, mut held, has_begun)| async move {
        loop {
            if let Some(&[flags, ref length @ ..]) = held.first_chunk::<HEAD_BYTES>() {
                let length = u32::from_be_bytes(*length) as usize;
                if flags != 0 || length > JSON_BYTES_MAX {
                    return Err(invalid(if flags == 0 { too_large_message() } else { msg!("http-envelope-invalid") }));
                }
                if held.len() >= HEAD_BYTES + length {
                    held.advance(HEAD_BYTES);
                    return Ok(Some((held.split_to(length).freeze(), (pieces, held, true))));
                }
            }
            match pieces.try_next().await? {
                Some(piece) => held.extend_from_slice(&piece),
                None if held.is_empty() && has_begun => return Ok(None),
                None => return Err(invalid(msg!("http-envelope-invalid"))),
            }
        }
    })
}

fn too_large_message() -> Message {
    msg!("http-message-too-large", max = limits::MESSAGE_BYTES_MAX)
}

impl Codec {
    /// A request as protobuf. An unknown field is refused, since it is most often a misspelt one.
    fn request_to_protobuf(self, of: MessageDescriptor, sent: Bytes, claim: &Claim) -> Result<Bytes, Status> {
        let weight = match self {
            Self::Proto => weight::protobuf_weight(&of, &sent),
            Self::Json => weight::json_weight(&sent),
        };
        // A dynamic message keeps its fields in a map, which takes about twice as much as a struct.
        let decoding = claim.empty_for_same_holder();
        weight
            .and_then(|weight| decoding.add_decoding_weight(2 * weight))
            .map_err(|refusal| report_refusal_as_status(&refusal))?;
        let invalid = |message| {
            report_refusal_as_status(&Refusal { remedy: msg!("hint-see-openapi"), ..Refusal::invalid(message) })
        };
        let unread = |field: String, error: &dyn std::fmt::Display| {
            invalid(msg!("field-invalid", field, error = Message::text(error)))
        };
        let message = match self {
            Self::Proto => DynamicMessage::decode(of, sent).map_err(|error| unread("body".to_owned(), &error))?,
            Self::Json => {
                let text = sent.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&sent);
                let mut reader = serde_json::Deserializer::from_slice(text);
                let mut track = serde_path_to_error::Track::new();
                let read =
                    DynamicMessage::deserialize(of, serde_path_to_error::Deserializer::new(&mut reader, &mut track));
                read.and_then(|message| reader.end().map(|()| super::hex_ids::with_hex_ids_decoded(message))).map_err(
                    |error| {
                        let path = track.path().to_string();
                        unread(if [".", "?"].contains(&path.as_str()) { "body".to_owned() } else { path }, &error)
                    },
                )?
            }
        };
        if message.encoded_len() > limits::MESSAGE_BYTES_MAX {
            return Err(invalid(too_large_message()));
        }
        Ok(message.encode_to_vec().into())
    }

    /// JSON has every field that is not optional, also where it is empty.
    fn response_from_protobuf(self, of: MessageDescriptor, answer: Bytes) -> Result<Bytes, Status> {
        let Self::Json = self else { return Ok(answer) };
        let message = DynamicMessage::decode(of, answer).map_err(|error| Status::internal(error.to_string()))?;
        let mut writer = serde_json::Serializer::new(Vec::new());
        let options = SerializeOptions::new().skip_default_fields(false);
        message.serialize_with_options(&mut writer, &options).map_err(|error| Status::internal(error.to_string()))?;
        Ok(writer.into_inner().into())
    }
}

/// An answer of ours as JSON.
pub(super) fn json_response<M: prost::Name>(answer: &M) -> Result<Response, Error> {
    let of = crate::descriptors::DESCRIPTORS.get_message_by_name(&M::full_name()).expect("every message is described");
    Ok(([(header::CONTENT_TYPE, JSON)], Codec::Json.response_from_protobuf(of, answer.encode_to_vec().into())?)
        .into_response())
}
