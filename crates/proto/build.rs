//! Compiles `proto/` with protox, so that no protoc is needed. `bytes` fields become `Bytes`: no copy on the data path.
//! Maps become ordered ones: the same message has the same bytes in every process, so that it can be digested.
//!
//! Services come out as tonic's own generator writes them, but for one thing: how a message is sent and answered stands
//! in `src/rpc.rs` and is compiled once, not for every call (`docs/dev/design/data-path.md`).

#[path = "build/shapes.rs"]
mod shapes;

use std::{
    collections::{HashMap, HashSet},
    env,
    fmt::Write,
    fs,
    path::PathBuf,
};

use prost_build::{Config, Method, Service, ServiceGenerator};
use prost_types::{DescriptorProto, FileDescriptorProto, field_descriptor_proto::Label};

use crate::shapes::Shapes;

macro_rules! declared {
    ($($_act:tt $_command:tt $package:ident $request:ident $_fields:tt;)*) => {
        /// The requests of the calls that need no handler.
        const DECLARED: &[&str] = &[$(concat!(".strongroom.", stringify!($package), ".v1.", stringify!($request))),*];
    };
}
strongroom_declarations::calls!(declared);

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let root = PathBuf::from(env::var("CARGO_MANIFEST_DIR")?).join("../../proto");
    let mut files = Vec::new();
    for area in fs::read_dir(root.join("strongroom"))? {
        for file in fs::read_dir(area?.path().join("v1"))? {
            files.push(file?.path());
        }
    }
    files.sort();
    println!("cargo:rerun-if-changed={}", root.display());
    let descriptors = protox::compile(&files, [&root])?;
    let out = PathBuf::from(env::var("OUT_DIR")?);
    fs::write(out.join("commented.bin"), prost::Message::encode_to_vec(&descriptors))?;
    let mut bare = descriptors.clone();
    bare.file.iter_mut().for_each(|file| file.source_code_info = None);
    fs::write(out.join("bare.bin"), prost::Message::encode_to_vec(&bare))?;
    let keyed = descriptors.file.iter().flat_map(|file| {
        let has_key = |message: &&DescriptorProto| message.field.iter().any(|field| field.name() == "idempotency_key");
        file.message_type.iter().filter(has_key).map(|message| format!(".{}.{}", file.package(), message.name()))
    });
    let keyed = keyed.collect();
    let paged = descriptors.file.iter().flat_map(|file| {
        let row = |message: &DescriptorProto| {
            Some((format!(".{}.{}", file.package(), message.name()), page_rows_field_and_type(message)?))
        };
        file.message_type.iter().filter_map(row)
    });
    let paged = paged.collect();
    let shapes = Shapes::from_files(&descriptors.file);
    fs::write(out.join("shapes.rs"), shapes.generate_static_tables())?;
    fs::write(out.join("words.rs"), shapes.generate_wire_enum_impls())?;
    fs::write(out.join("client_port.rs"), generate_client_port_router(&descriptors.file))?;
    Config::new()
        .bytes(["."])
        .btree_map(["."])
        .enable_type_names()
        .include_file("packages.rs")
        .service_generator(Box::new(Services { keyed, paged, shapes }))
        .compile_fds(descriptors)?;
    Ok(())
}

/// A function that routes every service of the client port to one set of handlers.
fn generate_client_port_router(files: &[FileDescriptorProto]) -> String {
    let services = files.iter().filter(|file| !file.package().starts_with("strongroom.peer.")).flat_map(|file| {
        let module = file.package().replace('.', "::");
        file.service.iter().map(move |it| format!("{module}::{}_server::{}", to_snake_case(it.name()), it.name()))
    });
    let (traits, added): (String, String) = services
        .map(|name| (format!("{name} + "), format!(".add_service({name}Server::new(handlers.clone()))")))
        .unzip();
    format!(
        "/// Adds every service of the client port.\n\
         pub fn add_client_services(routes: tonic::service::Routes, handlers: &(impl {traits} Clone)) \
         -> tonic::service::Routes {{ routes{added} }}"
    )
}

/// The field that holds the rows, and their type, of an answer that is one page of a list.
fn page_rows_field_and_type(answer: &DescriptorProto) -> Option<(String, String)> {
    answer.field.iter().find(|field| field.name() == "next_page_token")?;
    let mut lists = answer.field.iter().filter(|field| field.label() == Label::Repeated);
    let (rows, None) = (lists.next()?, lists.next()) else { return None };
    let row = rows.type_name().rsplit_once('.')?.1;
    Some((rows.name().to_owned(), row.to_owned()))
}

/// Writes for each service the trait of its handlers, the server around them, and a client; for each request its [`Call`].
struct Services {
    /// Requests with an idempotency key.
    keyed: HashSet<String>,
    /// Answers that are a page of a list, with the field that holds the rows, and the rows' type.
    paged: HashMap<String, (String, String)>,
    shapes: Shapes,
}

impl ServiceGenerator for Services {
    fn generate(&mut self, service: Service, code: &mut String) {
        let (name, module) = (&service.name, to_snake_case(&service.name));
        let path = |method: &Method| format!("/{}.{}/{}", service.package, service.proto_name, method.proto_name);
        let (mut calls, mut handlers, mut served, mut asked) = Default::default();
        let mut declared = String::new();
        for method in &service.methods {
            let (request, answer) = (&method.input_type, &method.output_type);
            let is_keyed = self.keyed.contains(&method.input_proto_type);
            write_call_trait_impl(&mut calls, (method, &path(method)), is_keyed, &self.shapes);
            if let Some((rows, row)) = self.paged.get(&method.output_proto_type) {
                writeln!(
                    calls,
                    "impl crate::rpc::Paged for {request} {{ type Row = {row}; \
                     fn turn_to(&mut self, size: u32, token: bytes::Bytes) {{ \
                     self.page_size = size; self.page_token = token; }} \
                     fn rows(answer: {answer}) -> (Vec<{row}>, bytes::Bytes) {{ (answer.{rows}, answer.next_page_token) }} }}"
                )
                .expect("a string grows");
            }
            method.comments.append_with_indent(2, &mut asked);
            if DECLARED.contains(&method.input_proto_type.as_str()) {
                declared += &format!(" + crate::rpc::ServesCall<{request}>");
                write_method_table_entry(&mut served, method, "crate::rpc::ServesCall::serve(&*handlers, request)");
            } else {
                method.comments.append_with_indent(2, &mut handlers);
                write_handler_signature(&mut handlers, method);
                write_method_table_entry(&mut served, method, &format!("handlers.{}(request)", method.name));
            }
            let (wanted, way) = match method.client_streaming {
                true => (format!("tonic::IntoStreamingRequest<Message = {request}>"), "into_streaming_request"),
                false => (format!("tonic::IntoRequest<{request}>"), "into_request"),
            };
            let (answer, sent) = match (method.client_streaming, method.server_streaming) {
                (false, false) => (answer.clone(), "call_unary"),
                (true, false) => (answer.clone(), "call_client_streaming"),
                (false, true) => (format!("tonic::Streaming<{answer}>"), "call_server_streaming"),
                (true, true) => (format!("tonic::Streaming<{answer}>"), "call_bidirectional"),
            };
            writeln!(
                asked,
                "        pub async fn {}(&mut self, request: impl {wanted}) -> Result<tonic::Response<{answer}>, \
                 tonic::Status> {{ crate::rpc::{sent}(self.channel.clone(), request.{way}()).await }}",
                method.name
            )
            .expect("a string grows");
        }
        write!(
            code,
            "{calls}
pub mod {module}_server {{
    use super::*;
    #[tonic::async_trait]
    pub trait {name}: Send + Sync + 'static{declared} {{
{handlers}    }}
    pub struct {name}Server<T> {{ served: crate::rpc::ServiceMethods, of: std::marker::PhantomData<fn() -> T> }}
    impl<T: {name}> {name}Server<T> {{
        pub fn new(handlers: T) -> Self {{
            let handlers = std::sync::Arc::new(handlers);
            Self {{ served: crate::rpc::ServiceMethods::new([
{served}            ]), of: std::marker::PhantomData }}
        }}
    }}
    impl<T> Clone for {name}Server<T> {{
        fn clone(&self) -> Self {{ Self {{ served: self.served.clone(), of: self.of }} }}
    }}
    impl<T> tonic::server::NamedService for {name}Server<T> {{
        const NAME: &'static str = \"{package}.{proto_name}\";
    }}
    impl<T> tonic::codegen::Service<tonic::codegen::http::Request<tonic::body::Body>> for {name}Server<T> {{
        type Response = tonic::codegen::http::Response<tonic::body::Body>;
        type Error = std::convert::Infallible;
        type Future = tonic::codegen::BoxFuture<Self::Response, Self::Error>;
        fn poll_ready(&mut self, _: &mut std::task::Context<'_>) -> std::task::Poll<Result<(), Self::Error>> {{
            std::task::Poll::Ready(Ok(()))
        }}
        fn call(&mut self, request: tonic::codegen::http::Request<tonic::body::Body>) -> Self::Future {{
            self.served.dispatch_request(request)
        }}
    }}
}}
pub mod {module}_client {{
    use super::*;
    #[derive(Clone, Debug)]
    pub struct {name}Client {{ channel: tonic::transport::Channel }}
    impl {name}Client {{
        pub fn new(channel: tonic::transport::Channel) -> Self {{ Self {{ channel }} }}
{asked}    }}
}}
",
            package = service.package,
            proto_name = service.proto_name,
        )
        .expect("a string grows");
    }
}

fn write_call_trait_impl(code: &mut String, (method, path): (&Method, &str), is_keyed: bool, shapes: &Shapes) {
    let (request, answer) = (&method.input_type, &method.output_type);
    let key = if is_keyed {
        "fn idempotency_key(&mut self) -> Option<&mut String> { Some(&mut self.idempotency_key) }"
    } else {
        ""
    };
    let shape = shapes.message_entry_expression(&method.input_proto_type);
    writeln!(
        code,
        "impl crate::rpc::Call for {request} {{ type Answer = {answer}; const PATH: &'static str = \"{path}\"; \
         const SHAPE: &'static crate::shape::Shape = {shape}; {key} }}"
    )
    .expect("a string grows");
}

/// The method of the trait; its shape is tonic's, so that handlers read as everywhere else.
fn write_handler_signature(code: &mut String, method: &Method) {
    let (request, answer) = (&method.input_type, &method.output_type);
    let request = if method.client_streaming { format!("tonic::Streaming<{request}>") } else { request.clone() };
    let answer = if method.server_streaming {
        let stream = format!("{}Stream", method.proto_name);
        writeln!(
            code,
            "        type {stream}: tonic::codegen::tokio_stream::Stream<Item = Result<{answer}, tonic::Status>> \
             + Send + 'static;"
        )
        .expect("a string grows");
        format!("Self::{stream}")
    } else {
        answer.clone()
    };
    writeln!(
        code,
        "        async fn {}(&self, request: tonic::Request<{request}>) -> Result<tonic::Response<{answer}>, \
         tonic::Status>;",
        method.name
    )
    .expect("a string grows");
}

/// The entry of the server's table of methods.
fn write_method_table_entry(code: &mut String, method: &Method, answer: &str) {
    let (way, stream) = match (method.client_streaming, method.server_streaming) {
        (false, false) => ("unary", ""),
        (true, false) => ("client_streaming", ""),
        (false, true) if method.input_proto_type == ".strongroom.access.v1.ReadRequest" => {
            ("footage::server_streaming", ", _")
        }
        (false, true) => ("server_streaming", ", _"),
        // Only `Upload` streams both ways.
        (true, true) => ("footage::bidirectional_streaming", ", _"),
    };
    writeln!(
        code,
        "                crate::rpc::{way}::<T, {}{stream}>(&handlers, |handlers, request| Box::pin(async move {{ \
         {answer}.await }})),",
        method.input_type
    )
    .expect("a string grows");
}

fn to_snake_case(name: &str) -> String {
    let mut snake = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && !snake.is_empty() {
            snake.push('_');
        }
        snake.extend(letter.to_lowercase());
    }
    snake
}
