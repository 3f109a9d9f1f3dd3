//! The console's memory of logins: only when it last heard of each, and for a short while what every page needs.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use strongroom_client::{Client, ClientError, LoginToken};
use strongroom_profile::Profile;
use strongroom_proto::admin::{AgencyWords, ListUnitsRequest, ListWordsRequest, ShowProfileRequest, Unit};
use strongroom_proto::identity::{CloseLoginRequest, Person};
use strongroom_types::{ErrorKind, Role, UnixMillis};
use tokio::time::Instant;

/// The idle timeout until the cluster has named one.
const IDLE_DEFAULT: Duration = Duration::from_secs(30 * 60);
/// How long the agencies' words and the menu's count are shown before they are asked again.
const KEPT_FOR: Duration = Duration::from_secs(30);
const REGULATION_KEPT_FOR: Duration = Duration::from_secs(300);

/// The person, as the cluster told it for this request.
#[derive(Default)]
pub(crate) struct Me {
    pub(crate) name: String,
    pub(crate) roles: Vec<Role>,
    /// Empty for somebody of the whole agency.
    pub(crate) unit: String,
    pub(crate) agency: String,
    pub(crate) regulation: Option<Arc<Regulation>>,
    pub(crate) now: UnixMillis,
    pub(crate) is_trial: bool,
    pub(crate) idle_timeout: Duration,
    /// When the login ends, however busy the person is. An identity of a trial has no such end.
    pub(crate) until: Option<UnixMillis>,
    /// The node that answered.
    pub(crate) node: String,
    pub(crate) rp_id: String,
    pub(crate) credential_ids: Vec<Bytes>,
}

/// The regulation of the person's agency, to cite its articles by.
pub(crate) struct Regulation {
    pub(crate) title: String,
    /// What the ids of its rules begin with, such as `R-003`.
    id: String,
    /// A notice 通知 has numbered parts in place of articles.
    pub(crate) has_articles: bool,
}

impl Regulation {
    fn from_profile_toml(toml: &str) -> Option<Self> {
        let stated = Profile::from_stored_toml(toml).ok()?.regulation?;
        let id = Vec::from_iter(stated.source.rule.split('-').take(2)).join("-");
        Some(Self { title: stated.title, id, has_articles: toml.contains("\"第") })
    }

    pub(crate) fn has_rule(&self, rule: &str) -> bool {
        rule.strip_prefix(&self.id).is_some_and(|rest| rest.is_empty() || rest.starts_with('-'))
    }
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
    /// Logins that the cluster has confirmed.
    logins: HashMap<LoginToken, Login>,
    /// The idle timeout that the cluster named last.
    idle: Option<Duration>,
    known: Option<(Instant, Arc<Directory>)>,
    /// By the name of the profile.
    regulations: HashMap<String, (Instant, Option<Arc<Regulation>>)>,
    inbox_counts: HashMap<String, (Instant, usize)>,
}

struct Login {
    last_request: Instant,
    /// It ends then, unless the person sends another request.
    end: Instant,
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

    /// Takes the cluster's idle timeout, and returns the one in force. A shorter
    /// timeout also reaches logins that are idle already, and a longer one opens none again.
    pub(crate) fn update_idle_timeout(&self, minutes: u64) -> Duration {
        let mut remembered = self.lock();
        let idle = Duration::from_secs(60) * u32::try_from(minutes).unwrap_or(u32::MAX);
        if remembered.idle != Some(idle) {
            remembered.logins.values_mut().for_each(|login| login.end = login.end.min(login.last_request + idle));
            remembered.idle = Some(idle);
        }
        idle
    }

    /// Notes a request. False if the login has ended here.
    pub(crate) fn refresh_login_if_open(&self, token: &LoginToken, sender: Sender) -> bool {
        let mut remembered = self.lock();
        let now = Instant::now();
        let end = now + remembered.idle.unwrap_or(IDLE_DEFAULT);
        let login = remembered.logins.entry(token.clone()).or_insert(Login { last_request: now, end });
        let is_open = now < login.end;
        if is_open && sender == Sender::Person {
            *login = Login { last_request: now, end };
        }
        is_open
    }

    /// How long a login stays open without a further request.
    pub(crate) fn time_left(&self, token: &LoginToken) -> Duration {
        self.lock()
            .logins
            .get(token)
            .map_or(Duration::ZERO, |login| login.end.saturating_duration_since(Instant::now()))
    }

    fn ended_logins(&self) -> Vec<LoginToken> {
        let has_ended = |(_, login): &(&LoginToken, &Login)| login.end <= Instant::now();
        self.lock().logins.iter().filter(has_ended).map(|(token, _)| token.clone()).collect()
    }

    /// Something was changed through this console: the next page shows it.
    pub(crate) fn invalidate_caches(&self, by: &str) {
        let mut remembered = self.lock();
        remembered.known = None;
        remembered.inbox_counts.remove(by);
    }

    pub(crate) async fn load_directory(&self, client: &Client) -> Result<Arc<Directory>, ClientError> {
        let kept = self.lock().known.clone().filter(|(at, _)| at.elapsed() < KEPT_FOR);
        if let Some((_, known)) = kept {
            return Ok(known);
        }
        let units = client.ask(ListUnitsRequest {}).await?.units;
        let known = Arc::new(Directory { units, agencies: client.ask(ListWordsRequest {}).await?.agencies });
        let first = Arc::clone(&known);
        strongroom_i18n::agency::set_word_source(move || first.agencies.clone());
        self.lock().known = Some((Instant::now(), Arc::clone(&known)));
        Ok(known)
    }

    /// None if the profile names none, or cannot be read now: a page then cites an article by its number alone.
    pub(crate) async fn load_regulation(&self, client: &Client, profile: &str) -> Option<Arc<Regulation>> {
        let kept = self.lock().regulations.get(profile).filter(|(at, _)| at.elapsed() < REGULATION_KEPT_FOR).cloned();
        if let Some((_, regulation)) = kept {
            return regulation;
        }
        let shown = client.ask(ShowProfileRequest { name: profile.to_owned() }).await.ok()?;
        let regulation = Regulation::from_profile_toml(&shown.toml).map(Arc::new);
        self.lock().regulations.insert(profile.to_owned(), (Instant::now(), regulation.clone()));
        regulation
    }

    /// The menu's count for a person, while it is fresh.
    pub(crate) fn cached_inbox_count(&self, person: &str) -> Option<usize> {
        self.lock().inbox_counts.get(person).filter(|(at, _)| at.elapsed() < KEPT_FOR).map(|(_, count)| *count)
    }

    pub(crate) fn cache_inbox_count(&self, person: &str, count: usize) {
        self.lock().inbox_counts.insert(person.to_owned(), (Instant::now(), count));
    }

    /// Ends a login here at once, and in the cluster as soon as that answers.
    pub(crate) async fn end_login_here_and_in_cluster(&self, client: &Client, token: &LoginToken) {
        self.lock().logins.entry(token.clone()).and_modify(|login| login.end = Instant::now());
        self.close_login_in_cluster(client, token).await;
    }

    /// For ever: tells the cluster of logins that have ended here.
    pub(crate) async fn run_idle_login_closer(&self, client: &Client) {
        loop {
            tokio::time::sleep(KEPT_FOR).await;
            for token in self.ended_logins() {
                self.close_login_in_cluster(client, &token).await;
            }
            self.lock().inbox_counts.retain(|_, (at, _)| at.elapsed() < KEPT_FOR);
        }
    }

    /// The login is forgotten only when the cluster has ended it too.
    async fn close_login_in_cluster(&self, client: &Client, token: &LoginToken) {
        let closed = client.for_login(token).ask(CloseLoginRequest::default()).await;
        if closed.err().is_none_or(|error| is_refused_by_policy(&error)) {
            self.lock().logins.remove(token);
        }
    }
}

/// Whether a person has one of these roles.
pub(crate) fn has_any_role(person: &Person, roles: &[Role]) -> bool {
    person.roles.iter().any(|own| roles.iter().any(|role| role.name() == own))
}

pub(crate) fn is_refused_by_policy(error: &ClientError) -> bool {
    error.refusal().is_some_and(|refusal| refusal.reason.kind() == ErrorKind::RefusedByPolicy)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_regulation_knows_its_rules_and_whether_they_are_articles() {
        let xiamen =
            Regulation::from_profile_toml(include_str!("../../../profiles/xiamen-chengguan.toml")).expect("is named");
        let qidong =
            Regulation::from_profile_toml(include_str!("../../../profiles/qidong-chengguan.toml")).expect("is named");
        assert_eq!(
            [&xiamen, &qidong].map(|it| (it.has_articles, it.has_rule("R-003-6c"))),
            [(false, true), (true, false)]
        );
        assert!(qidong.has_rule("R-000-21a") && qidong.title.starts_with("启东市"));
    }

    #[tokio::test(start_paused = true)]
    async fn a_login_ends_after_the_idle_timeout_and_stays_ended() {
        for limit in [5, 30, 120] {
            let sessions = Sessions::default();
            let token = LoginToken::generate();
            sessions.update_idle_timeout(limit);
            for (silent_minutes, is_open) in
                [(0, true), (limit - 1, true), (limit - 1, true), (limit, false), (0, false)]
            {
                for _ in 0..silent_minutes {
                    sessions.refresh_login_if_open(&token, Sender::Page);
                    tokio::time::advance(Duration::from_secs(60)).await;
                }
                let is_heard = sessions.refresh_login_if_open(&token, Sender::Person);
                assert_eq!((is_heard, sessions.ended_logins().is_empty()), (is_open, is_open), "{limit} minutes");
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_shorter_timeout_ends_an_idle_login_and_a_longer_one_does_not_open_it_again() {
        let sessions = Sessions::default();
        let token = LoginToken::generate();
        sessions.update_idle_timeout(120);
        assert!(sessions.refresh_login_if_open(&token, Sender::Person));
        tokio::time::advance(Duration::from_secs(6 * 60)).await;
        assert_eq!(sessions.time_left(&token), Duration::from_secs(114 * 60));
        for minutes in [5, 120] {
            sessions.update_idle_timeout(minutes);
            assert!(!sessions.refresh_login_if_open(&token, Sender::Person), "{minutes} minutes");
        }
    }
}
