//! Who is there. The cluster is asked at every request, so a person whose access ends is out at once. The console remembers
//! only when it last heard of each login, and for a short while what every page needs.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use hex::FromHex as _;
use strongroom_client::{Client, ClientError, LoginToken};
use strongroom_proto::admin::{AgencyWords, ListUnitsRequest, ListWordsRequest, Unit};
use strongroom_proto::identity::{CloseLoginRequest, ListPeopleRequest, Person, WhoAmIRequest};
use strongroom_proto::inbox::ListInboxRequest;
use strongroom_types::{ErrorKind, Role, UnixMillis};
use tokio::time::Instant;

use crate::form::Choices;
use crate::reply::Stop;
use crate::visit::Visit;
use crate::words::t;
use crate::{Console, guard, refused};

/// A login ends after so long without a request.
const SILENCE_MAX: Duration = Duration::from_secs(30 * 60);
/// How long the agencies' words and the menu's count are shown before they are asked again.
const KEPT_FOR: Duration = Duration::from_secs(30);
/// A page does not wait longer for the menu's count.
const COUNT_PATIENCE: Duration = Duration::from_secs(1);

/// The person, as the cluster told it for this request.
#[derive(Default)]
pub(crate) struct Me {
    pub(crate) name: String,
    pub(crate) roles: Vec<Role>,
    /// Empty for somebody of the whole agency.
    pub(crate) unit: String,
    pub(crate) agency: String,
    pub(crate) now: UnixMillis,
    pub(crate) is_trial: bool,
    /// The node that answered.
    pub(crate) node: String,
    pub(crate) rp_id: String,
    pub(crate) credential_ids: Vec<Bytes>,
}

/// Names that every person may read and most pages need.
#[derive(Default)]
pub(crate) struct Known {
    pub(crate) units: Vec<Unit>,
    pub(crate) agencies: Vec<AgencyWords>,
}

#[derive(Default)]
pub(crate) struct Sessions(Mutex<Remembered>);

#[derive(Default)]
struct Remembered {
    /// Logins that the cluster has confirmed, each with the instant at which it ends if nothing more is heard.
    logins: HashMap<LoginToken, Instant>,
    known: Option<(Instant, Arc<Known>)>,
    inbox_counts: HashMap<String, (Instant, usize)>,
}

/// Who sent a request.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sender {
    Person,
    /// A page that loads itself again, and says so by `unattended` in its query. It keeps no login open.
    Page,
}

impl Sessions {
    fn lock(&self) -> MutexGuard<'_, Remembered> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes a request. False if the login has ended here.
    fn hear(&self, token: &LoginToken, sender: Sender) -> bool {
        let (mut remembered, now) = (self.lock(), Instant::now());
        let end = remembered.logins.entry(token.clone()).or_insert(now + SILENCE_MAX);
        let is_open = now < *end;
        if is_open && sender == Sender::Person {
            *end = now + SILENCE_MAX;
        }
        is_open
    }

    fn ended(&self) -> Vec<LoginToken> {
        self.lock().logins.iter().filter(|(_, end)| **end <= Instant::now()).map(|(token, _)| token.clone()).collect()
    }

    /// Something was changed through this console: the next page shows it.
    pub(crate) fn changed(&self, by: &str) {
        let mut remembered = self.lock();
        remembered.known = None;
        remembered.inbox_counts.remove(by);
    }
}

/// Makes the visit that of the person whom its cookie names, or stops with the way to the login.
pub(crate) async fn identify(v: &mut Visit) -> Result<(), Stop> {
    let token = v.token();
    let client = token.as_ref().map(|token| v.console.client.for_login(token)).or_else(|| v.trial_client());
    let Some(client) = client else { return Err(refused::log_in(v)) };
    let told = match client.ask(WhoAmIRequest {}).await {
        Err(error) if is_refused(&error) => return Err(refused::log_in(v)),
        told => told?,
    };
    let sender = if v.has("unattended") { Sender::Page } else { Sender::Person };
    if !token.map_or(told.trial, |token| v.console.sessions.hear(&token, sender)) {
        return Err(refused::log_in(v));
    }
    v.known = known(&v.console.sessions, &client).await?;
    v.client = client;
    let person = told.person.unwrap_or_default();
    v.me = Me {
        name: person.principal_id,
        roles: person.roles.iter().filter_map(|role| role.parse().ok()).collect(),
        unit: person.unit_id,
        agency: told.agency,
        now: UnixMillis(told.now_unix_ms),
        is_trial: told.trial,
        node: told.node,
        rp_id: told.rp_id,
        credential_ids: told.credential_ids,
    };
    Ok(())
}

/// For ever: tells the cluster of logins that have ended here.
pub(crate) async fn close_silent(console: &Console) {
    loop {
        tokio::time::sleep(KEPT_FOR).await;
        for token in console.sessions.ended() {
            close(console, &token).await;
        }
        console.sessions.lock().inbox_counts.retain(|_, (at, _)| at.elapsed() < KEPT_FOR);
    }
}

impl Visit {
    /// From the next request on, the browser is the person's whose login the cluster has just opened.
    pub(crate) fn begin_login(&self, token: &LoginToken) {
        self.console.sessions.hear(token, Sender::Person);
        self.set_cookie(guard::SESSION, &hex::encode(token.as_bytes()));
    }

    /// From the next request on, the browser has this identity of a trial. Anybody may take one, so the cookie proves nothing.
    pub(crate) fn begin_trial(&self, identity: &str) {
        self.set_cookie(guard::SESSION, &format!("trial.{}.{}", hex::encode(identity), guard::random()));
    }

    /// Ends the login here at once, and in the cluster as soon as that answers.
    pub(crate) async fn end_login(&self) {
        self.console.viewings.end_of(self.cookie(guard::SESSION)).await;
        self.set_cookie(guard::SESSION, "");
        if let Some(token) = self.token() {
            self.console.sessions.lock().logins.entry(token.clone()).and_modify(|end| *end = Instant::now());
            close(&self.console, &token).await;
        }
    }

    /// The token of a login by passkey; none for an identity of a trial.
    pub(crate) fn token(&self) -> Option<LoginToken> {
        <[u8; 32]>::from_hex(self.cookie(guard::SESSION)).ok().map(LoginToken::new)
    }

    fn trial_client(&self) -> Option<Client> {
        let (identity, _) = self.cookie(guard::SESSION).strip_prefix("trial.")?.split_once('.')?;
        self.console.trial_clients.get(str::from_utf8(&hex::decode(identity).ok()?).ok()?).cloned()
    }

    /// People who have one of these roles, to choose from; everybody where no role is named.
    pub(crate) async fn people(&self, roles: &[Role]) -> Choices {
        let fits = |person: &Person| roles.is_empty() || holds(person, roles);
        let choice = |person: Person| {
            let (name, roles) = (person.principal_id, self.join(person.roles.iter().map(|role| self.role(role))));
            (name.clone(), t!(self, "{name}（{roles}）", "{name} ({roles})"))
        };
        self.everybody().await.into_iter().filter(fits).map(choice).collect()
    }

    /// Nobody where the cluster does not tell: a page is still of use without names.
    pub(crate) async fn everybody(&self) -> Vec<Person> {
        self.ask(ListPeopleRequest {}).await.map(|listed| listed.people).unwrap_or_default()
    }

    /// How many things wait for the person, for the menu.
    pub(crate) async fn inbox_count(&self) -> usize {
        let kept = self.console.sessions.lock().inbox_counts.get(&self.me.name).copied();
        match kept {
            _ if self.me.name.is_empty() => 0,
            Some((at, count)) if at.elapsed() < KEPT_FOR => count,
            Some(_) | None => {
                let inbox = tokio::time::timeout(COUNT_PATIENCE, self.ask(ListInboxRequest {})).await;
                let count = inbox.ok().and_then(Result::ok).map_or(0, |inbox| inbox.entries.len());
                self.note_inbox_count(count);
                count
            }
        }
    }

    pub(crate) fn note_inbox_count(&self, count: usize) {
        self.console.sessions.lock().inbox_counts.insert(self.me.name.clone(), (Instant::now(), count));
    }
}

/// Whether a person has one of these roles.
pub(crate) fn holds(person: &Person, roles: &[Role]) -> bool {
    person.roles.iter().any(|own| roles.iter().any(|role| role.name() == own))
}

async fn known(sessions: &Sessions, client: &Client) -> Result<Arc<Known>, ClientError> {
    let kept = sessions.lock().known.clone().filter(|(at, _)| at.elapsed() < KEPT_FOR);
    if let Some((_, known)) = kept {
        return Ok(known);
    }
    let units = client.ask(ListUnitsRequest {}).await?.units;
    let known = Arc::new(Known { units, agencies: client.ask(ListWordsRequest {}).await?.agencies });
    let first = Arc::clone(&known);
    strongroom_i18n::agency::learn_by(move || first.agencies.clone());
    sessions.lock().known = Some((Instant::now(), Arc::clone(&known)));
    Ok(known)
}

/// The login is forgotten only when the cluster has ended it too.
async fn close(console: &Console, token: &LoginToken) {
    let closed = console.client.for_login(token).ask(CloseLoginRequest::default()).await;
    if closed.err().is_none_or(|error| is_refused(&error)) {
        console.sessions.lock().logins.remove(token);
    }
}

fn is_refused(error: &ClientError) -> bool {
    error.refusal().is_some_and(|refusal| refusal.reason.kind() == ErrorKind::RefusedByPolicy)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_login_ends_after_half_an_hour_of_silence_and_stays_ended() {
        let (sessions, token) = (Sessions::default(), LoginToken::draw());
        for (silent_minutes, is_open) in [(0, true), (29, true), (29, true), (30, false), (0, false)] {
            for _ in 0..silent_minutes {
                sessions.hear(&token, Sender::Page);
                tokio::time::advance(Duration::from_secs(60)).await;
            }
            assert_eq!((sessions.hear(&token, Sender::Person), sessions.ended().is_empty()), (is_open, is_open));
        }
    }
}
