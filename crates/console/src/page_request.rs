//! One request of a browser, as a screen sees it: who asks, what they sent, and the cluster in their name.

use std::collections::BTreeMap;
use std::str::FromStr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use futures::{StreamExt as _, TryFutureExt as _, TryStreamExt as _};
use http::{Method, request::Parts};
use maud::{Html, html};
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
use crate::previews::Sight;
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
    /// What those cards may show.
    pub(crate) sights: BTreeMap<Bytes, Sight>,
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
    fn field_label(&self, name: &str) -> Option<&str> {
        self.labels.iter().find(|(known, _)| known == name).map(|(_, label)| label.as_str())
    }
}

/// The input.
impl PageRequest {
    /// The value of a name in the path, the form or the query, without outer spaces; empty where there is none.
    pub(crate) fn param(&self, name: &str) -> &str {
        self.iter_param_values(name).next().unwrap_or_default()
    }

    /// The same on one line, as the cluster takes texts.
    pub(crate) fn param_line(&self, name: &str) -> String {
        self.param(name).replace("\r\n", " ").replace(['\n', '\t'], " ")
    }

    pub(crate) fn has_param(&self, name: &str) -> bool {
        !self.param(name).is_empty()
    }

    /// Every value of a name that comes several times.
    pub(crate) fn param_values(&self, name: &str) -> Vec<String> {
        self.iter_param_values(name).map(str::to_owned).collect()
    }

    /// A number or an id.
    pub(crate) fn parse_param<T: FromStr>(&self, name: &str) -> Result<T, Stop> {
        self.param(name).parse().map_err(|_| self.unreadable_field_error(name))
    }

    /// Like [`parse_param`](Self::parse_param), where it may be empty.
    pub(crate) fn parse_optional_param<T: FromStr>(&self, name: &str) -> Result<Option<T>, Stop> {
        self.has_param(name).then(|| self.parse_param(name)).transpose()
    }

    /// A share in percent, typed with or without its sign.
    pub(crate) fn parse_percent(&self, name: &str) -> Result<u32, Stop> {
        let typed: String = self.param(name).chars().map(strongroom_types::text::to_half_width).collect();
        typed.trim_end_matches(['%', ' ']).parse().map_err(|_| self.unreadable_field_error(name))
    }

    /// A time, or the beginning of a day.
    pub(crate) fn parse_instant(&self, name: &str) -> Result<i64, Stop> {
        match self.parse_typed_time(name)? {
            TypedTime::Month(_) => Err(self.unreadable_field_error(name)),
            TypedTime::Day(at) | TypedTime::Instant(at) => Ok(at.0),
        }
    }

    /// A time, a day or a month, as it was typed.
    pub(crate) fn parse_typed_time(&self, name: &str) -> Result<TypedTime, Stop> {
        let refused = |error: TimeError| Refusal::invalid(error.to_message()).into();
        if self.has_param(name) {
            TypedTime::parse(self.param(name), Some(self.now())).map_err(refused)
        } else {
            Err(self.unreadable_field_error(name))
        }
    }

    /// An item's id as calls take it.
    pub(crate) fn parse_item_id(&self, name: &str) -> Result<Bytes, Stop> {
        Ok(self.parse_param::<ItemId>(name)?.into())
    }

    /// The chosen items: every `item=`.
    pub(crate) fn parse_item_ids(&self) -> Result<Vec<Bytes>, Stop> {
        self.iter_param_values("item")
            .map(|id| id.parse::<ItemId>().map(Bytes::from).map_err(|_| self.unreadable_field_error("item")))
            .collect()
    }

    /// A header; empty where there is none.
    pub(crate) fn header(&self, name: &str) -> &str {
        guard::header_or_empty(&self.request, name)
    }

    /// The body of a PUT. Whoever takes it bounds its size and the wait for it.
    pub(crate) fn take_body(&self) -> Body {
        std::mem::take(&mut self.lock_notes().body)
    }

    /// Whether this is a POST or a PUT. Its origin and its form key are checked before a screen runs.
    pub(crate) fn is_submitted(&self) -> bool {
        self.request.method != Method::GET
    }

    pub(crate) fn path(&self) -> &str {
        self.request.uri.path()
    }

    /// Path and query.
    pub(crate) fn current_address(&self) -> &str {
        url::local_address_or_home(self.request.uri.path_and_query().map_or("/", |here| here.as_str()))
    }

    /// This address with one value of the query changed, or left out where it is empty. A list begins again at its first page, with nothing ticked.
    pub(crate) fn address_with_param(&self, name: &str, value: &str) -> String {
        let query: Vec<_> = form_urlencoded::parse(self.request.uri.query().unwrap_or_default().as_bytes()).collect();
        let kept = query
            .iter()
            .map(|(name, value)| (&**name, &**value))
            .filter(|(known, _)| ![name, "page", "all"].contains(known));
        url::with_query(url::local_address_or_home(self.path()), &kept.chain([(name, value)]).collect::<Vec<_>>())
    }

    /// The address at which this page opens again, with what was sent already filled in where that is short enough.
    pub(crate) fn address_with_form_values(&self) -> String {
        if !self.console.has_page(self.path()) {
            return "/".to_owned();
        }
        let sent = self.input.iter().filter(|(name, _)| !name.starts_with('_'));
        let filled = url::with_query(self.path(), &sent.map(|(name, value)| (&**name, &**value)).collect::<Vec<_>>());
        if self.is_submitted() && filled.len() <= FILLED_BYTES_MAX { filled } else { self.current_address().to_owned() }
    }

    fn iter_param_values<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a str> {
        let named = self.input.iter().filter(move |(known, _)| known == name);
        named.map(|(_, value)| value.trim()).filter(|value| !value.is_empty())
    }

    fn unreadable_field_error(&self, name: &str) -> Stop {
        let label = self.lock_notes().form.as_ref().and_then(|form| form.field_label(name)).unwrap_or(name).to_owned();
        self.invalid_input_error(t!(self, "ui-field-unreadable", label))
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
        let name = site.cookie_name(name);
        let secure = if site.is_secure { "; Secure" } else { "" };
        self.lock_notes().cookies.push(format!("{name}={value}; Path=/; HttpOnly; SameSite=Strict{secure}{age}"));
    }

    /// Whether the browser says that a page of this console sent it.
    pub(crate) fn is_same_origin(&self) -> bool {
        self.header("origin") == self.console.site.origin
            && ["", "same-origin"].contains(&self.header("sec-fetch-site"))
    }

    /// The key for the forms of this answer: a random part, and a proof that only the holder of the login's cookie can make.
    pub(crate) fn form_key(&self) -> String {
        self.lock_notes().form_key.get_or_insert_with(|| self.derive_form_key(&guard::random_token())).clone()
    }

    /// Whether what was sent has a key of this login. Digests are compared, so that the time tells nothing of the right key.
    pub(crate) fn has_valid_form_key(&self) -> bool {
        let sent =
            if self.has_param(guard::KEY_FIELD) { self.param(guard::KEY_FIELD) } else { self.header("x-form-key") };
        sent.split_once('-').is_some_and(|(drawn, _)| {
            guard::short_hex_digest([sent]) == guard::short_hex_digest([self.derive_form_key(drawn).as_str()])
        })
    }

    /// The next idempotency key. The same form with the same text gives the same keys.
    pub(crate) fn next_idempotency_key(&self) -> String {
        let mut notes = self.lock_notes();
        notes.key_count += 1;
        let mut input: Vec<_> = self.input.iter().collect();
        input.sort();
        let sent = input.into_iter().flat_map(|(name, value)| [name.as_str(), value]);
        format!(
            "{}-{}",
            guard::short_hex_digest([self.path(), self.header("x-form-key")].into_iter().chain(sent)),
            notes.key_count
        )
    }

    fn derive_form_key(&self, drawn: &str) -> String {
        format!("{drawn}-{}", guard::short_hex_digest(["strongroom form key", self.cookie(guard::SESSION), drawn]))
    }
}

/// The person and the cluster.
impl PageRequest {
    /// The cluster's time.
    pub(crate) const fn now(&self) -> UnixMillis {
        self.me.now
    }

    /// Whether one of the person's roles may ask for this act at all.
    pub(crate) fn has_role_for_act(&self, act: Act) -> bool {
        self.me.roles.iter().any(|role| act.roles().contains(role))
    }

    /// Whether there is such an address, and the person's roles open it.
    pub(crate) fn may_open(&self, address: &str) -> bool {
        self.console.find_route_for_address(address).is_some_and(|route| self.may_use_route(route))
    }

    pub(crate) fn may_use_route(&self, route: &Route) -> bool {
        route.acts.is_empty() || route.acts.iter().any(|act| self.has_role_for_act(*act))
    }

    /// Makes a call. One that changes something gets its idempotency key from the form, so that a second click does nothing
    /// twice; it is never made for a GET.
    pub(crate) async fn call_cluster<Q: Call>(&self, mut request: Q) -> Result<Q::Answer, Stop> {
        let changes =
            request.idempotency_key().map(|key| self.ensure_post_and_idempotency_key(key)).transpose()?.is_some();
        let answer = Box::pin(self.client.ask(request)).await?;
        self.lock_notes().change_count += u32::from(changes);
        Ok(answer)
    }

    /// The page of a list that the query's `page` names, and the token for [`Table::with_page_links`](crate::parts::Table::with_page_links).
    pub(crate) async fn fetch_list_page<Q: Paged>(&self, mut request: Q) -> Result<(Vec<Q::Row>, Bytes), Stop> {
        request.turn_to(PAGE_ROWS, self.parse_page_token()?);
        Ok(Q::rows(self.call_cluster(request).await?))
    }

    pub(crate) fn parse_page_token(&self) -> Result<Bytes, Stop> {
        hex::decode(self.param("page")).map(Bytes::from).map_err(|_| self.unreadable_field_error("page"))
    }

    /// The entries of these items, to name them. One that the cluster does not tell has nothing but its id.
    pub(crate) async fn fetch_items_best_effort(&self, ids: &[Bytes]) -> Vec<Item> {
        let (named, others) = ids.split_at(ids.len().min(ITEMS_NAMED_MAX));
        let calls: Vec<_> =
            named.iter().map(|id| self.fetch_item_or_bare(id).unwrap_or_else(|_| item_with_only_id(id))).collect();
        let items: Vec<_> = futures::stream::iter(calls).buffered(CALLS_AT_ONCE).collect().await;
        items.into_iter().chain(others.iter().map(item_with_only_id)).collect()
    }

    /// The entries of all these items, to act on them: an outage is an error. One that the person may not see, or that is
    /// gone, has nothing but its id.
    pub(crate) async fn fetch_items(&self, ids: &[Bytes]) -> Result<Vec<Item>, Stop> {
        let calls: Vec<_> = ids.iter().map(|id| self.fetch_item_or_bare(id)).collect();
        futures::stream::iter(calls).buffered(CALLS_AT_ONCE).try_collect().await
    }

    async fn fetch_item_or_bare(&self, id: &Bytes) -> Result<Item, Stop> {
        if !self.has_role_for_act(Act::ItemShow) {
            return Ok(item_with_only_id(id));
        }
        match Box::pin(self.client.ask(ShowItemRequest { item_id: id.clone() })).await {
            Err(error) if error.is_outage() || error.refusal().is_none() => Err(error.into()),
            shown => Ok(shown
                .ok()
                .and_then(|shown| shown.item)
                .filter(|item| item.item_id == *id)
                .unwrap_or_else(|| item_with_only_id(id))),
        }
    }

    /// Nobody where the cluster does not tell: a page is still of use without names.
    pub(crate) async fn fetch_people_or_none(&self) -> Vec<Person> {
        self.call_cluster(ListPeopleRequest {}).await.map(|listed| listed.people).unwrap_or_default()
    }

    /// How many things wait for the person, for the menu.
    pub(crate) async fn inbox_count(&self) -> usize {
        if self.me.name.is_empty() {
            return 0;
        }
        if let Some(count) = self.console.sessions.cached_inbox_count(&self.me.name) {
            return count;
        }
        // What the inbox may lack is no gap of this page.
        let client = self.client.with_incomplete_answer_log(Default::default());
        let inbox = tokio::time::timeout(COUNT_TIMEOUT, client.ask(ListInboxRequest {})).await;
        let count = inbox.ok().and_then(Result::ok).map_or(0, |inbox| inbox.entries.len());
        self.cache_inbox_count(count);
        count
    }

    /// How many draft transcripts have ended and wait for the person. Only this console knows of them.
    pub(crate) fn finished_transcript_draft_count(&self) -> usize {
        let all = self.console.viewings.transcript_drafts_of_person(&self.me.name);
        all.iter().filter(|(.., one)| one.outcome().is_some()).count()
    }

    pub(crate) fn cache_inbox_count(&self, count: usize) {
        self.console.sessions.cache_inbox_count(&self.me.name, count);
    }

    /// The profile in force for a unit. Where that is not known, the one of the person's own unit, or the first.
    pub(crate) async fn fetch_unit_profile(&self, unit: &str) -> Result<Profile, Stop> {
        let of = |id: &str| self.known.units.iter().find(|unit| unit.unit_id == id);
        let unit = of(unit).or_else(|| of(&self.me.unit)).or_else(|| self.known.units.first());
        self.fetch_profile_by_name(unit.map_or("", |unit| &unit.profile)).await
    }

    /// The profile that sealed the first of these items, in the version that is in force.
    pub(crate) async fn fetch_profile_of_items(&self, items: &[Item]) -> Result<Profile, Stop> {
        match items.iter().find_map(|item| item.profile.rsplit_once('@')) {
            Some((name, _)) => self.fetch_profile_by_name(name).await,
            None => self.fetch_unit_profile("").await,
        }
    }

    async fn fetch_profile_by_name(&self, name: &str) -> Result<Profile, Stop> {
        let shown = self.call_cluster(ShowProfileRequest { name: name.to_owned() }).await?;
        Profile::from_stored_toml(&shown.toml).map_err(|mistakes| self.invalid_input_error(mistakes.to_string()))
    }

    fn ensure_post_and_idempotency_key(&self, key: &mut String) -> Result<(), Stop> {
        if !self.is_submitted() {
            return Err(self.invalid_input_error(self.translate("ui-needs-form")));
        }
        if key.is_empty() {
            *key = self.next_idempotency_key();
        }
        Ok(())
    }
}

/// The answer.
impl PageRequest {
    /// An entry without arguments of `locales/console/`, in the reader's language.
    pub(crate) fn translate(&self, id: &'static str) -> &'static str {
        pages::console_text(self.lang, id)
    }

    /// Goes on to a page, which says that it was done.
    pub(crate) fn redirect_with_done_notice(&self, address: &str) -> Answer {
        self.console.sessions.invalidate_caches(&self.me.name);
        self.set_cookie(guard::DONE, "yes");
        Ok(Reply::redirect(address))
    }

    /// Makes a change, and goes on to a page that says so.
    pub(crate) async fn call_and_redirect(&self, request: impl Call, address: &str) -> Answer {
        self.call_cluster(request).await?;
        self.redirect_with_done_notice(address)
    }

    /// A mistake in what was sent, said in the reader's language.
    pub(crate) fn invalid_input_error(&self, words: impl Into<String>) -> Stop {
        Refusal::invalid(Message::text(words.into())).into()
    }

    /// If the rules refuse what follows, the refusal offers this button: the way to ask for what is missing.
    pub(crate) fn set_button_for_later_refusal(&self, address: &str, words: &str) {
        self.lock_notes().offers.push((address.to_owned(), words.to_owned()));
    }

    /// The field that every form sent by POST must hold.
    pub(crate) fn form_key_input_html(&self) -> Html {
        html! { input type="hidden" name=(guard::KEY_FIELD) value=(self.form_key()); }
    }

    pub(crate) fn lock_notes(&self) -> MutexGuard<'_, Notes> {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn item_with_only_id(id: &Bytes) -> Item {
    Item { item_id: id.clone(), ..Item::default() }
}
