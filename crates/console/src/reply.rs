//! A screen's answer: a page, another address, a file; or why it stops early.

use axum::body::Body;
use axum::response::Response;
use http::{HeaderName, HeaderValue, StatusCode, header};
use maud::{Html, html};
use strongroom_client::ClientError;
use strongroom_types::Refusal;

use crate::url;

pub(crate) type Answer = Result<Reply, Stop>;

pub(crate) enum Reply {
    /// It is put into the frame with the menu.
    Page(Box<Page>),
    /// It is sent as it is, with the security headers.
    Raw(Box<Response>),
}

/// Why a screen does not run to its end. `?` makes one of a refusal and of an error of the client.
pub(crate) enum Stop {
    /// The person has to do something first: fill in the form, or sign.
    Shown(Reply),
    /// It is shown above the form that was sent, or else on a page of its own.
    Failed(Box<ClientError>),
}

/// A page without its frame.
#[derive(Clone, Default)]
pub(crate) struct Page {
    pub(crate) title: String,
    pub(crate) crumbs: Vec<(String, String)>,
    pub(crate) beside: Html,
    pub(crate) actions: Html,
    pub(crate) body: Html,
    pub(crate) assets: Vec<&'static str>,
    pub(crate) status: StatusCode,
}

impl Page {
    /// The title is the page's one `h1`.
    pub(crate) fn new(title: impl Into<String>) -> Self {
        Self { title: title.into(), ..Self::default() }
    }

    /// Adds a link to the line above the title.
    pub(crate) fn with_breadcrumb(mut self, address: impl Into<String>, words: impl Into<String>) -> Self {
        self.crumbs.push((address.into(), words.into()));
        self
    }

    /// Tags or a few words beside the title.
    pub(crate) fn with_html_beside_title(self, beside: Html) -> Self {
        Self { beside, ..self }
    }

    /// Adds buttons at the right of the title.
    pub(crate) fn with_actions(self, action: Html) -> Self {
        Self { actions: html! { (self.actions) (action) }, ..self }
    }

    /// Adds a script or a style sheet, by its name in `assets.rs`.
    pub(crate) fn with_asset(mut self, name: &'static str) -> Self {
        self.assets.push(name);
        self
    }

    /// The page with this body, whose elements stand one below another.
    pub(crate) fn into_answer(self, body: Html) -> Answer {
        Ok(self.into_reply(body))
    }

    pub(crate) fn into_reply(self, body: Html) -> Reply {
        Reply::Page(Box::new(Self { body, ..self }))
    }
}

impl Reply {
    /// Sends the browser to an address of this console, and never to another site.
    pub(crate) fn redirect(address: &str) -> Self {
        Self::raw(StatusCode::SEE_OTHER, &[(header::LOCATION, url::local_address_or_home(address))], Body::empty())
    }

    /// A file to save under `name`.
    pub(crate) fn download(name: &str, content_type: &str, body: impl Into<Body>) -> Self {
        let name = url::encode_segment(name.replace(strongroom_i18n::is_hidden_character, "_"));
        let disposition = format!("attachment; filename*=UTF-8''{name}");
        let headers = [(header::CONTENT_TYPE, content_type), (header::CONTENT_DISPOSITION, &disposition)];
        Self::raw(StatusCode::OK, &headers, body.into())
    }

    /// Any other answer.
    pub(crate) fn raw(status: StatusCode, headers: &[(HeaderName, &str)], body: Body) -> Self {
        response(status, headers, body).into()
    }
}

/// A response. A header with a value that HTTP cannot carry is left out.
pub(crate) fn response(status: StatusCode, headers: &[(HeaderName, &str)], body: Body) -> Response {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    let headers = headers
        .iter()
        .filter_map(|(name, value)| Some((name.clone(), HeaderValue::from_bytes(value.as_bytes()).ok()?)));
    response.headers_mut().extend(headers);
    response
}

pub(crate) fn plain_text(status: StatusCode, text: String) -> Response {
    response(status, &[(header::CONTENT_TYPE, "text/plain; charset=utf-8")], text.into())
}

impl From<Response> for Reply {
    fn from(response: Response) -> Self {
        Self::Raw(Box::new(response))
    }
}

impl From<ClientError> for Stop {
    fn from(error: ClientError) -> Self {
        Self::Failed(Box::new(error))
    }
}

impl From<Refusal> for Stop {
    fn from(refusal: Refusal) -> Self {
        ClientError::Refused(refusal).into()
    }
}
