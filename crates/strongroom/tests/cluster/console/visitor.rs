//! A browser without JavaScript: it keeps cookies, follows redirects and sends forms as they were rendered. It reads only the
//! HTML that maud writes, where every `<`, `>` and `"` of a text is escaped.

use std::cell::RefCell;
use std::collections::BTreeMap;

use axum::body::Body;
use http::HeaderMap;
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioExecutor;
use strongroom_testkit::passkey::Passkey;

use crate::console::world::{TIMEOUT, block_on};

#[derive(Clone)]
pub(crate) struct Visitor {
    pub(crate) origin: String,
    pub(crate) cookies: RefCell<BTreeMap<String, String>>,
    passkey: Option<Passkey>,
}

pub(crate) struct Page {
    pub(crate) status: u16,
    /// With the query, after redirects.
    pub(crate) path: String,
    pub(crate) body: Vec<u8>,
    headers: HeaderMap,
}

#[derive(Clone)]
pub(crate) struct Form {
    pub(crate) action: String,
    /// What a browser would send if nothing were changed.
    pub(crate) fields: Vec<(String, String)>,
    html: String,
}

impl Visitor {
    pub(crate) fn new(origin: &str, passkey: Option<Passkey>) -> Self {
        Self { origin: origin.to_owned(), cookies: RefCell::default(), passkey }
    }

    /// With the same cookies and passkey at another console.
    pub(crate) fn with_origin(&self, origin: &str) -> Self {
        Self { origin: origin.to_owned(), ..self.clone() }
    }

    pub(crate) fn get(&self, path: &str) -> Page {
        self.follow_redirect(self.send("GET", path, &[], ""))
    }

    /// Sends the form that [`Page::form`] finds, with these values in place of those that it has.
    #[track_caller]
    pub(crate) fn submit(&self, page: &Page, which: &str, values: &[(&str, &str)]) -> Page {
        let Form { action, mut fields, html } = page.form(which);
        for (name, _) in values {
            assert!(html.contains(&format!(" name=\"{name}\"")), "the form has no field {name}: {html}");
            fields.retain(|(known, _)| known != name);
        }
        fields.extend(values.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
        if attribute(&html, "method").as_deref() == Some("post") {
            return self.follow_redirect(self.post(&action, &fields));
        }
        self.get(&format!("{action}?{}", encode_form_fields(&fields)))
    }

    /// Presses the button of a page that shows an assent.
    #[track_caller]
    pub(crate) fn sign_and_submit(&self, page: &Page) -> Page {
        let form = self.signed_form(page);
        self.follow_redirect(self.post(&form.action, &form.fields))
    }

    /// The form of such a page as it would be sent.
    #[track_caller]
    pub(crate) fn signed_form(&self, page: &Page) -> Form {
        let (mut form, html) = (page.form("_assent_key"), page.html());
        let Some(passkey) = &self.passkey else { return form };
        let assent = elements(&html, "pre").find(|pre| attribute(pre, "id").as_deref() == Some("assent"));
        let touched = passkey.sign(&self.origin, &html_to_text(assent.expect("an assent"), ""));
        for (name, value) in &mut form.fields {
            *value = hex::encode(match name.as_str() {
                "_credential_id" => &passkey.credential,
                "_authenticator_data" => &touched.authenticator_data,
                "_client_data" => &touched.client_data,
                "_signature" => &touched.signature,
                _ => continue,
            });
        }
        form
    }

    /// Just these fields, from this console's origin. No redirect is followed.
    pub(crate) fn post(&self, path: &str, fields: &[(impl AsRef<str>, impl AsRef<str>)]) -> Page {
        let headers = [("origin", self.origin.as_str()), ("content-type", "application/x-www-form-urlencoded")];
        self.send("POST", path, &headers, encode_form_fields(fields))
    }

    /// Just these headers, and the cookies unless they are among them. No redirect is followed.
    pub(crate) fn send(&self, method: &str, path: &str, headers: &[(&str, &str)], body: impl AsRef<[u8]>) -> Page {
        let mut request = http::Request::builder().method(method).uri(format!("{}{path}", self.origin));
        let cookies = self.cookies.borrow().iter().map(|(name, value)| format!("{name}={value}; ")).collect::<String>();
        let headers: BTreeMap<_, _> =
            [("cookie", cookies.trim_end())].into_iter().chain(headers.iter().copied()).collect();
        for (name, value) in headers {
            request = request.header(name, value);
        }
        let page = send_http_request(request.body(body.as_ref().to_vec().into()).expect("a request"));
        for cookie in page.headers.get_all("set-cookie") {
            let pair = cookie.to_str().ok().and_then(|cookie| cookie.split(';').next()?.split_once('='));
            let (name, value) = pair.expect("a cookie");
            self.cookies.borrow_mut().insert(name.to_owned(), value.to_owned());
        }
        page
    }

    fn follow_redirect(&self, page: Page) -> Page {
        if page.status == 303 { self.get(page.header("location")) } else { page }
    }
}

impl Page {
    pub(crate) fn html(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    /// What people read.
    pub(crate) fn text(&self) -> String {
        html_to_text(&self.html(), "")
    }

    /// Empty where there is none.
    pub(crate) fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", |value| value.to_str().expect("ASCII"))
    }

    #[track_caller]
    pub(crate) fn assert_ok(&self) -> &Self {
        assert_eq!(self.status, 200, "{}: {}", self.path, self.text());
        self
    }

    #[track_caller]
    pub(crate) fn assert_says(&self, words: &str) -> &Self {
        assert!(
            self.text().contains(words),
            "{} does not say {words:?}: {}",
            self.path,
            html_to_text(&self.html(), " ")
        );
        self
    }

    pub(crate) fn links(&self) -> Vec<String> {
        elements(&self.html(), "a").filter_map(|link| attribute(link, "href")).collect()
    }

    /// The first form that has `which` in it, such as its action or the words of its button. The one that asks for help and those of the header come last.
    #[track_caller]
    pub(crate) fn form(&self, which: &str) -> Form {
        let page = self.html();
        let (header, main) = page.split_at(page.find("<main").unwrap_or(0));
        let (help, own): (Vec<_>, Vec<_>) =
            elements(main, "form").partition(|form| opening_tag(form).contains("\"/help\""));
        let Some(html) = own.into_iter().chain(help).chain(elements(header, "form")).find(|form| form.contains(which))
        else {
            panic!("{} has no form with {which:?}: {}", self.path, html_to_text(main, " "));
        };
        let value = |element| attribute(element, "value").unwrap_or_default();
        let is_sent = |input: &&str| {
            !matches!(attribute(input, "type").as_deref(), Some("checkbox" | "radio"))
                || opening_tag(input).contains(" checked")
        };
        let chosen =
            |select| elements(select, "option").min_by_key(|option| !opening_tag(option).contains(" selected"));
        let inputs = elements(html, "input").filter(is_sent).map(|input| (input, value(input)));
        let areas = elements(html, "textarea").map(|area| (area, html_to_text(area, "")));
        let choices = elements(html, "select").filter_map(|select| Some((select, value(chosen(select)?))));
        let fields =
            inputs.chain(areas).chain(choices).filter_map(|(one, value)| Some((attribute(one, "name")?, value)));
        let action = attribute(html, "action").unwrap_or_else(|| self.path.clone());
        Form { action, fields: fields.collect(), html: html.to_owned() }
    }
}

pub(crate) fn encode_form_fields(fields: &[(impl AsRef<str>, impl AsRef<str>)]) -> String {
    form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish()
}

fn send_http_request(request: http::Request<Body>) -> Page {
    let path = request.uri().path_and_query().expect("a path").to_string();
    block_on(async {
        let answer = tokio::time::timeout(TIMEOUT, Client::builder(TokioExecutor::new()).build_http().request(request));
        let (head, body) = answer.await.expect("in time").expect("an answer").into_parts();
        let body = axum::body::to_bytes(Body::new(body), usize::MAX).await.expect("a whole body").to_vec();
        Page { status: head.status.as_u16(), path, body, headers: head.headers }
    })
}

/// Each element of this name that has attributes, without its closing tag.
fn elements<'a>(html: &'a str, name: &str) -> std::vec::IntoIter<&'a str> {
    let (opening, closing) = (format!("<{name} "), format!("</{name}>"));
    let found = html.match_indices(&opening).filter_map(|(at, _)| html[at..].split(&closing).next());
    found.collect::<Vec<_>>().into_iter()
}

fn opening_tag(element: &str) -> &str {
    element.split('>').next().unwrap_or_default()
}

fn attribute(element: &str, name: &str) -> Option<String> {
    Some(html_to_text(opening_tag(element).split_once(&format!(" {name}=\""))?.1.split('"').next()?, ""))
}

pub(crate) fn html_to_text(html: &str, for_tags: &str) -> String {
    let between: Vec<_> =
        html.split('<').filter_map(|part| part.rsplit('>').next()).filter(|part| !part.is_empty()).collect();
    let escaped = between.join(for_tags);
    let mut parts = escaped.split('&');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (name, rest) = part.split_once(';').unwrap_or(("amp", part));
        let named =
            [("lt", '<'), ("gt", '>'), ("quot", '"'), ("amp", '&')].into_iter().find(|(known, _)| *known == name);
        text.extend(named.map(|(_, letter)| letter).or_else(|| char::from_u32(name.strip_prefix('#')?.parse().ok()?)));
        text.push_str(rest);
    }
    text
}
