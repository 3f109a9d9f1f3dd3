//! One request of a browser, as a screen sees it: who asks, what they sent, and the cluster in their name.

use std::collections::{BTreeMap, BTreeSet};
use std::str::FromStr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use futures::{StreamExt as _, TryFutureExt as _, TryStreamExt as _};
use http::{Method, request::Parts};
use maud::{Markup, html};
use strongroom_client::Client;
use strongroom_i18n::{Lang, pages};
use strongroom_profile::{Profile, act::Act};
use strongroom_proto::admin::ShowProfileRequest;
use strongroom_proto::catalog::{Item, ShowItemRequest};
use strongroom_proto::identity::{ListPeopleRequest, Person};
use strongroom_proto::inbox::ListInboxRequest;
use strongroom_proto::rpc::{Call, Paged};
use strongroom_proto::search::Hit;
use strongroom_types::{ItemId, Message, Refusal, UnixMillis};
use strongroom_types::{ToMessage as _, TypedTime, time::TimeError};

use crate::console::Console;
use crate::offer::Offer;
use crate::reply::{Answer, Page, Reply, Stop};
use crate::routing::Route;
use crate::session::{Directory, Me};
use crate::words::t;
use crate::{guard, url};

/// Rows of one page of a list.
const PAGE_ROWS: u32 = 50;
/// So many items of one list are looked up for their names.
pub(crate) const ITEMS_NAMED_MAX: usize = 200;
/// The longest address that carries the text of a form.
const FILLED_BYTES_MAX: usize = 8000;
/// So many calls of one page are under way at once.
pub(crate) const CALLS_AT_ONCE: usize = 8;
/// A page does not wait longer for the menu's count.
const COUNT_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) struct PageRequest {
    pub(crate) console: Arc<Console>,
    /// The cluster in the person's name; before login, in the console's own.
    pub(crate) client: Client,
    /// Before login it has no name and no roles.
    pub(crate) me: Me,
    pub(crate) lang: Lang,
    pub(crate) known: Arc<Directory>,
    /// Method, address and headers.
    pub(crate) request: Parts,
    /// Names with their values. A name counts from the first of these that has it: the path, the form, the query.
    pub(crate) input: Vec<(String, String)>,
    pub(crate) notes: Mutex<Notes>,
}

/// The state that changes while a screen runs.
#[derive(Default)]
pub(crate) struct Notes {
    /// The body of a PUT, until it is taken.
    pub(crate) body: Body,
    /// The form that was sent.
    pub(crate) form: Option<SentForm>,
    /// The key that the forms of the answer carry.
    pub(crate) form_key: Option<String>,
    /// Idempotency keys that were given out.
    pub(crate) key_count: u32,
    /// Changes that the cluster has made.
    pub(crate) change_count: u32,
    /// Buttons for the case of a refusal: address and words.
    pub(crate) offers: Vec<(String, String)>,
    /// What the placeholders in the page stand for.
    pub(crate) unsettled: Vec<Offer>,
    /// What the cards of the page say, by item.
    pub(crate) described: BTreeMap<Bytes, Hit>,
    /// The items whose cards have a picture.
    pub(crate) viewable: BTreeSet<Bytes>,
    /// Whether the page needs the script and the form of pictures.
    pub(crate) has_pictures: bool,
    /// Where a refusal leads back to.
    pub(crate) back: Option<String>,
    /// Values of `Set-Cookie`.
    pub(crate) cookies: Vec<String>,
}

/// A form as it was filled in, to be shown again under a refusal.
pub(crate) struct SentForm {
    pub(crate) page: Page,
    /// The name of each field, and what the form calls it.
    pub(crate) labels: Vec<(String, String)>,
}

impl SentForm {
    fn label(&self, name: &str) -> Option<&str> {
        self.labels.iter().find(|(known, _)| known == name).map(|(_, label)| label.as_str())
    }
}

/// The input.
impl PageRequest {
    /// The value of a name in the path, the form or the query, without outer spaces; empty where there is none.
    pub(crate) fn get(&self, name: &str) -> &str {
        self.given(name).next().unwrap_or_default()
    }

    /// The same on one line, as the cluster takes texts.
    pub(crate) fn text(&self, name: &str) -> String {
        self.get(name).replace("\r\n", " ").replace(['\n', '\t'], " ")
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        !self.get(name).is_empty()
    }

    /// Every value of a name that comes several times.
    pub(crate) fn all(&self, name: &str) -> Vec<String> {
        self.given(name).map(str::to_owned).collect()
    }

    /// A number or an id.
    pub(crate) fn parse<T: FromStr>(&self, name: &str) -> Result<T, Stop> {
        self.get(name).parse().map_err(|_| self.unreadable(name))
    }

    /// Like [`parse`](Self::parse), where it may be empty.
    pub(crate) fn optional<T: FromStr>(&self, name: &str) -> Result<Option<T>, Stop> {
        self.has(name).then(|| self.parse(name)).transpose()
    }

    /// A time, or the beginning of a day.
    pub(crate) fn instant(&self, name: &str) -> Result<i64, Stop> {
        match self.time(name)? {
            TypedTime::Month(_) => Err(self.unreadable(name)),
            TypedTime::Day(at) | TypedTime::Instant(at) => Ok(at.0),
        }
    }

    /// A time, a day or a month, as it was typed.
    pub(crate) fn time(&self, name: &str) -> Result<TypedTime, Stop> {
        let refused = |error: TimeError| Refusal::invalid(error.to_message()).into();
        if self.has(name) {
            TypedTime::parse(self.get(name), Some(self.now())).map_err(refused)
        } else {
            Err(self.unreadable(name))
        }
    }

    /// An item's id as calls take it.
    pub(crate) fn item_id(&self, name: &str) -> Result<Bytes, Stop> {
        Ok(self.parse::<ItemId>(name)?.into())
    }

    /// The chosen items: every `item=`.
    pub(crate) fn item_ids(&self) -> Result<Vec<Bytes>, Stop> {
        self.given("item")
            .map(|id| id.parse::<ItemId>().map(Bytes::from).map_err(|_| self.unreadable("item")))
            .collect()
    }

    /// A header; empty where there is none.
    pub(crate) fn header(&self, name: &str) -> &str {
        guard::header(&self.request, name)
    }

    /// The body of a PUT. Whoever takes it bounds its size and the wait for it.
    pub(crate) fn body(&self) -> Body {
        std::mem::take(&mut self.notes().body)
    }

    /// Whether this is a POST or a PUT. Its origin and its form key are checked before a screen runs.
    pub(crate) fn is_sent(&self) -> bool {
        self.request.method != Method::GET
    }

    pub(crate) fn path(&self) -> &str {
        self.request.uri.path()
    }

    /// Path and query.
    pub(crate) fn here(&self) -> &str {
        url::local(self.request.uri.path_and_query().map_or("/", |here| here.as_str()))
    }

    /// This address with one value of the query changed, or left out where it is empty. A list begins again at its first page, with nothing ticked.
    pub(crate) fn here_with(&self, name: &str, value: &str) -> String {
        let query: Vec<_> = form_urlencoded::parse(self.request.uri.query().unwrap_or_default().as_bytes()).collect();
        let kept = query
            .iter()
            .map(|(name, value)| (&**name, &**value))
            .filter(|(known, _)| ![name, "page", "all"].contains(known));
        url::address(url::local(self.path()), &kept.chain([(name, value)]).collect::<Vec<_>>())
    }

    /// The address at which this page opens again, with what was sent already filled in where that is short enough.
    pub(crate) fn here_filled(&self) -> String {
        if !self.console.has_page(self.path()) {
            return "/".to_owned();
        }
        let sent = self.input.iter().filter(|(name, _)| !name.starts_with('_'));
        let filled = url::address(self.path(), &sent.map(|(name, value)| (&**name, &**value)).collect::<Vec<_>>());
        if self.is_sent() && filled.len() <= FILLED_BYTES_MAX { filled } else { self.here().to_owned() }
    }

    fn given<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a str> {
        let named = self.input.iter().filter(move |(known, _)| known == name);
        named.map(|(_, value)| value.trim()).filter(|value| !value.is_empty())
    }

    fn unreadable(&self, name: &str) -> Stop {
        let label = self.notes().form.as_ref().and_then(|form| form.label(name)).unwrap_or(name).to_owned();
        self.mistake(t!(self, "ui-field-unreadable", label))
    }
}

/// Cookies and form keys.
impl PageRequest {
    /// A cookie of this console; empty where there is none.
    pub(crate) fn cookie(&self, name: &str) -> &str {
        let name = self.console.site.cookie_name(name);
        let mut cookies = self.header("cookie").split(';').filter_map(|cookie| cookie.trim().split_once('='));
        cookies.find(|(known, _)| *known == name).map_or("", |(_, value)| value)
    }

    /// Sets a cookie to a value of letters and digits. An empty value deletes it.
    pub(crate) fn set_cookie(&self, name: &str, value: &str) {
        let site = &self.console.site;
        let age = match name {
            _ if value.is_empty() => "; Max-Age=0",
            guard::LANG | guard::SIZE => "; Max-Age=34560000",
            // The provider's session may outlast the browser. Twelve hours are more than any idle timeout lets it count.
            guard::AGAIN | guard::LEAVE => "; Max-Age=43200",
            _ => "",
        };
        let (name, secure) = (site.cookie_name(name), if site.is_secure { "; Secure" } else { "" });
        self.notes().cookies.push(format!("{name}={value}; Path=/; HttpOnly; SameSite=Strict{secure}{age}"));
    }

    /// Whether the browser says that a page of this console sent it.
    pub(crate) fn is_from_here(&self) -> bool {
        self.header("origin") == self.console.site.origin
            && ["", "same-origin"].contains(&self.header("sec-fetch-site"))
    }

    /// The key for the forms of this answer: a random part, and a proof that only the holder of the login's cookie can make.
    pub(crate) fn form_key(&self) -> String {
        self.notes().form_key.get_or_insert_with(|| self.key_of(&guard::random())).clone()
    }

    /// Whether what was sent has a key of this login. Digests are compared, so that the time tells nothing of the right key.
    pub(crate) fn has_form_key(&self) -> bool {
        let sent = if self.has(guard::KEY_FIELD) { self.get(guard::KEY_FIELD) } else { self.header("x-form-key") };
        sent.split_once('-')
            .is_some_and(|(drawn, _)| guard::digest([sent]) == guard::digest([self.key_of(drawn).as_str()]))
    }

    /// The next idempotency key. The same form with the same text gives the same keys.
    pub(crate) fn call_key(&self) -> String {
        let mut notes = self.notes();
        notes.key_count += 1;
        let mut input: Vec<_> = self.input.iter().collect();
        input.sort();
        let sent = input.into_iter().flat_map(|(name, value)| [name.as_str(), value]);
        format!(
            "{}-{}",
            guard::digest([self.path(), self.header("x-form-key")].into_iter().chain(sent)),
            notes.key_count
        )
    }

    fn key_of(&self, drawn: &str) -> String {
        format!("{drawn}-{}", guard::digest(["strongroom form key", self.cookie(guard::SESSION), drawn]))
    }
}

/// The person and the cluster.
impl PageRequest {
    /// The cluster's time.
    pub(crate) const fn now(&self) -> UnixMillis {
        self.me.now
    }

    /// Whether one of the person's roles may ask for this act at all.
    pub(crate) fn may(&self, act: Act) -> bool {
        self.me.roles.iter().any(|role| act.roles().contains(role))
    }

    /// Whether there is such an address, and the person's roles open it.
    pub(crate) fn may_open(&self, address: &str) -> bool {
        self.console.route_of(address).is_some_and(|route| self.may_take(route))
    }

    pub(crate) fn may_take(&self, route: &Route) -> bool {
        route.acts.is_empty() || route.acts.iter().any(|act| self.may(*act))
    }

    /// Makes a call. One that changes something gets its idempotency key from the form, so that a second click does nothing
    /// twice; it is never made for a GET.
    pub(crate) async fn ask<Q: Call>(&self, mut request: Q) -> Result<Q::Answer, Stop> {
        let changes = request.idempotency_key().map(|key| self.give_key(key)).transpose()?.is_some();
        let answer = Box::pin(self.client.ask(request)).await?;
        self.notes().change_count += u32::from(changes);
        Ok(answer)
    }

    /// The page of a list that the query's `page` names, and the token for [`Table::next`](crate::parts::Table::next).
    pub(crate) async fn page<Q: Paged>(&self, mut request: Q) -> Result<(Vec<Q::Row>, Bytes), Stop> {
        request.turn_to(PAGE_ROWS, self.page_token()?);
        Ok(Q::rows(self.ask(request).await?))
    }

    pub(crate) fn page_token(&self) -> Result<Bytes, Stop> {
        hex::decode(self.get("page")).map(Bytes::from).map_err(|_| self.unreadable("page"))
    }

    /// The entries of these items, to name them. One that the cluster does not tell has nothing but its id.
    pub(crate) async fn entries_or_ids(&self, ids: &[Bytes]) -> Vec<Item> {
        let (named, others) = ids.split_at(ids.len().min(ITEMS_NAMED_MAX));
        let calls: Vec<_> = named.iter().map(|id| self.entry(id).unwrap_or_else(|_| bare(id))).collect();
        let items: Vec<_> = futures::stream::iter(calls).buffered(CALLS_AT_ONCE).collect().await;
        items.into_iter().chain(others.iter().map(bare)).collect()
    }

    /// The entries of all these items, to act on them: an outage is an error. One that the person may not see, or that is
    /// gone, has nothing but its id.
    pub(crate) async fn entries(&self, ids: &[Bytes]) -> Result<Vec<Item>, Stop> {
        let calls: Vec<_> = ids.iter().map(|id| self.entry(id)).collect();
        futures::stream::iter(calls).buffered(CALLS_AT_ONCE).try_collect().await
    }

    async fn entry(&self, id: &Bytes) -> Result<Item, Stop> {
        if !self.may(Act::ItemShow) {
            return Ok(bare(id));
        }
        match Box::pin(self.client.ask(ShowItemRequest { item_id: id.clone() })).await {
            Err(error) if error.is_outage() || error.refusal().is_none() => Err(error.into()),
            shown => Ok(shown
                .ok()
                .and_then(|shown| shown.item)
                .filter(|item| item.item_id == *id)
                .unwrap_or_else(|| bare(id))),
        }
    }

    /// Nobody where the cluster does not tell: a page is still of use without names.
    pub(crate) async fn everybody(&self) -> Vec<Person> {
        self.ask(ListPeopleRequest {}).await.map(|listed| listed.people).unwrap_or_default()
    }

    /// How many things wait for the person, for the menu.
    pub(crate) async fn inbox_count(&self) -> usize {
        if self.me.name.is_empty() {
            return 0;
        }
        if let Some(count) = self.console.sessions.inbox_count(&self.me.name) {
            return count;
        }
        // What the inbox may lack is no gap of this page.
        let client = self.client.noting(Default::default());
        let inbox = tokio::time::timeout(COUNT_TIMEOUT, client.ask(ListInboxRequest {})).await;
        let count = inbox.ok().and_then(Result::ok).map_or(0, |inbox| inbox.entries.len());
        self.note_inbox_count(count);
        count
    }

    /// How many draft transcripts have ended and wait for the person. Only this console knows of them.
    pub(crate) fn drafts_to_check(&self) -> usize {
        let all = self.console.viewings.drafting_of(&self.me.name);
        all.iter().filter(|(.., one)| one.outcome().is_some()).count()
    }

    pub(crate) fn note_inbox_count(&self, count: usize) {
        self.console.sessions.note_inbox_count(&self.me.name, count);
    }

    /// The profile in force for a unit. Where that is not known, the one of the person's own unit, or the first.
    pub(crate) async fn profile(&self, unit: &str) -> Result<Profile, Stop> {
        let of = |id: &str| self.known.units.iter().find(|unit| unit.unit_id == id);
        let unit = of(unit).or_else(|| of(&self.me.unit)).or_else(|| self.known.units.first());
        self.profile_named(unit.map_or("", |unit| &unit.profile)).await
    }

    /// The profile that sealed the first of these items, in the version that is in force.
    pub(crate) async fn profile_of(&self, items: &[Item]) -> Result<Profile, Stop> {
        match items.iter().find_map(|item| item.profile.rsplit_once('@')) {
            Some((name, _)) => self.profile_named(name).await,
            None => self.profile("").await,
        }
    }

    async fn profile_named(&self, name: &str) -> Result<Profile, Stop> {
        let shown = self.ask(ShowProfileRequest { name: name.to_owned() }).await?;
        Profile::from_stored(&shown.toml).map_err(|mistakes| self.mistake(mistakes.to_string()))
    }

    fn give_key(&self, key: &mut String) -> Result<(), Stop> {
        if !self.is_sent() {
            return Err(self.mistake(self.t("ui-needs-form")));
        }
        if key.is_empty() {
            *key = self.call_key();
        }
        Ok(())
    }
}

/// The answer.
impl PageRequest {
    /// An entry without arguments of `locales/console/`, in the reader's language.
    pub(crate) fn t(&self, id: &'static str) -> &'static str {
        pages::text(self.lang, id)
    }

    /// Goes on to a page, which says that it was done.
    pub(crate) fn done(&self, address: &str) -> Answer {
        self.console.sessions.changed(&self.me.name);
        self.set_cookie(guard::DONE, "yes");
        Ok(Reply::redirect(address))
    }

    /// Makes a change, and goes on to a page that says so.
    pub(crate) async fn submit(&self, request: impl Call, address: &str) -> Answer {
        self.ask(request).await?;
        self.done(address)
    }

    /// A mistake in what was sent, said in the reader's language.
    pub(crate) fn mistake(&self, words: impl Into<String>) -> Stop {
        Refusal::invalid(Message::text(words.into())).into()
    }

    /// If the rules refuse what follows, the refusal offers this button: the way to ask for what is missing.
    pub(crate) fn if_refused(&self, address: &str, words: &str) {
        self.notes().offers.push((address.to_owned(), words.to_owned()));
    }

    /// The field that every form sent by POST must hold.
    pub(crate) fn key_field(&self) -> Markup {
        html! { input type="hidden" name=(guard::KEY_FIELD) value=(self.form_key()); }
    }

    pub(crate) fn notes(&self) -> MutexGuard<'_, Notes> {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn bare(id: &Bytes) -> Item {
    Item { item_id: id.clone(), ..Item::default() }
}
