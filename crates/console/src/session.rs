//! The console's memory of logins: only when it last heard of each, and for a short while what every page needs.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use strongroom_client::{Client, ClientError, LoginToken};
use strongroom_proto::admin::{AgencyWords, ListUnitsRequest, ListWordsRequest, Unit};
use strongroom_proto::identity::{CloseLoginRequest, Person};
use strongroom_types::{ErrorKind, Role, UnixMillis};
use tokio::time::Instant;

/// The idle timeout until the cluster has named one.
const IDLE_MINUTES_DEFAULT: u32 = 30;
/// How long the agencies' words and the menu's count are shown before they are asked again.
const KEPT_FOR: Duration = Duration::from_secs(30);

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
pub(crate) struct Directory {
    pub(crate) units: Vec<Unit>,
    pub(crate) agencies: Vec<AgencyWords>,
}

#[derive(Default)]
pub(crate) struct Sessions(Mutex<Remembered>);

#[derive(Default)]
struct Remembered {
    /// Logins that the cluster has confirmed, each with the instant at which it ends if nothing more is heard.
    logins: HashMap<LoginToken, Instant>,
    known: Option<(Instant, Arc<Directory>)>,
    inbox_counts: HashMap<String, (Instant, usize)>,
}

/// Who sent a request.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sender {
    Person,
    /// A page that loads itself again, and says so by `unattended` in its query. It keeps no login open.
    Page,
}

impl Sessions {
    fn lock(&self) -> MutexGuard<'_, Remembered> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes a request, after which the login may be idle for so many minutes; 0 if that is not known. False if the login
    /// has ended here.
    pub(crate) fn hear(&self, token: &LoginToken, sender: Sender, idle_minutes: u64) -> bool {
        let minutes = u32::try_from(idle_minutes).ok().filter(|minutes| *minutes > 0);
        let idle = Duration::from_secs(60) * minutes.unwrap_or(IDLE_MINUTES_DEFAULT);
        let (mut remembered, now) = (self.lock(), Instant::now());
        let end = remembered.logins.entry(token.clone()).or_insert(now + idle);
        let is_open = now < *end;
        if is_open && sender == Sender::Person {
            *end = now + idle;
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

    pub(crate) async fn known(&self, client: &Client) -> Result<Arc<Directory>, ClientError> {
        let kept = self.lock().known.clone().filter(|(at, _)| at.elapsed() < KEPT_FOR);
        if let Some((_, known)) = kept {
            return Ok(known);
        }
        let units = client.ask(ListUnitsRequest {}).await?.units;
        let known = Arc::new(Directory { units, agencies: client.ask(ListWordsRequest {}).await?.agencies });
        let first = Arc::clone(&known);
        strongroom_i18n::agency::learn_by(move || first.agencies.clone());
        self.lock().known = Some((Instant::now(), Arc::clone(&known)));
        Ok(known)
    }

    /// The menu's count for a person, while it is fresh.
    pub(crate) fn inbox_count(&self, person: &str) -> Option<usize> {
        self.lock().inbox_counts.get(person).filter(|(at, _)| at.elapsed() < KEPT_FOR).map(|(_, count)| *count)
    }

    pub(crate) fn note_inbox_count(&self, person: &str, count: usize) {
        self.lock().inbox_counts.insert(person.to_owned(), (Instant::now(), count));
    }

    /// Ends a login here at once, and in the cluster as soon as that answers.
    pub(crate) async fn end(&self, client: &Client, token: &LoginToken) {
        self.lock().logins.entry(token.clone()).and_modify(|end| *end = Instant::now());
        self.close(client, token).await;
    }

    /// For ever: tells the cluster of logins that have ended here.
    pub(crate) async fn close_silent(&self, client: &Client) {
        loop {
            tokio::time::sleep(KEPT_FOR).await;
            for token in self.ended() {
                self.close(client, &token).await;
            }
            self.lock().inbox_counts.retain(|_, (at, _)| at.elapsed() < KEPT_FOR);
        }
    }

    /// The login is forgotten only when the cluster has ended it too.
    async fn close(&self, client: &Client, token: &LoginToken) {
        let closed = client.for_login(token).ask(CloseLoginRequest::default()).await;
        if closed.err().is_none_or(|error| is_refused(&error)) {
            self.lock().logins.remove(token);
        }
    }
}

/// Whether a person has one of these roles.
pub(crate) fn holds(person: &Person, roles: &[Role]) -> bool {
    person.roles.iter().any(|own| roles.iter().any(|role| role.name() == own))
}

pub(crate) fn is_refused(error: &ClientError) -> bool {
    error.refusal().is_some_and(|refusal| refusal.reason.kind() == ErrorKind::RefusedByPolicy)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_login_ends_after_the_idle_timeout_and_stays_ended() {
        for (setting, limit) in [(0, 30), (5, 5), (120, 120)] {
            let (sessions, token) = (Sessions::default(), LoginToken::draw());
            for (silent_minutes, is_open) in
                [(0, true), (limit - 1, true), (limit - 1, true), (limit, false), (0, false)]
            {
                for _ in 0..silent_minutes {
                    sessions.hear(&token, Sender::Page, setting);
                    tokio::time::advance(Duration::from_secs(60)).await;
                }
                let is_heard = sessions.hear(&token, Sender::Person, setting);
                assert_eq!((is_heard, sessions.ended().is_empty()), (is_open, is_open), "{setting} minutes");
            }
        }
    }
}
