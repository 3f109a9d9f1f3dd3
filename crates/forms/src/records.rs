//! Reads what a form says, by the calls that every client has.

pub(crate) mod activity;
pub(crate) mod device;
pub(crate) mod inspection;
pub(crate) mod items;
pub(crate) mod keeping;
pub(crate) mod transcript;
pub(crate) mod uses;

use std::{collections::BTreeMap, sync::Arc};

use strongroom_client::{Client, ClientError};
use strongroom_i18n::chinese;
use strongroom_profile::{
    Profile,
    words::{self, Of, Word},
};
use strongroom_proto::{
    admin::{ListUnitsRequest, ShowProfileRequest, Unit},
    package::{ListPackagesRequest, Package},
    request::ShowRequestRequest,
    rpc::{Call, Paged},
};
use strongroom_types::{Reason, Refusal, RequestId, ToMessage, UnixMillis, msg};

use crate::{
    Facts, FormError,
    facts::{Agency, distinct_nonempty, text_or, time},
};

/// A longer form is refused. One that was cut would be taken for the whole.
const ROWS_MAX: usize = 5000;

/// The subject of a requested form.
#[derive(Clone, Debug, Default)]
pub struct FormSubject {
    /// Its number or name; [`Kind::subject_kind`](crate::Kind::subject_kind) says of what.
    pub subject: String,
    /// For registers: from the first instant, until before the second.
    pub period: Option<(UnixMillis, UnixMillis)>,
    /// For a hold, which has no unit: one of the agency that issues the form.
    pub unit: Option<String>,
}

impl FormSubject {
    fn period_bounds_ms(&self) -> (Option<i64>, Option<i64>) {
        self.period.map(|(from, to)| (from.0, to.0)).unzip()
    }

    fn describe_period(&self) -> String {
        let day = |unix_ms| time(unix_ms).split(' ').next().unwrap_or_default().to_owned();
        self.period.map_or_else(|| "全部".to_owned(), |(from, to)| format!("{} 至 {}", day(from.0), day(to.0 - 1)))
    }

    /// With the month, so that each month has a number and files of its own.
    fn form_number(&self) -> String {
        match self.period {
            Some((from, _)) => format!("{}-{:.7}", self.subject, time(from.0)),
            None => self.subject.clone(),
        }
    }
}

/// A client with what every form needs: units and their profiles.
pub(crate) struct Reader<'a> {
    client: &'a Client,
    units: Vec<Unit>,
    profiles: BTreeMap<String, Arc<Profile>>,
    words: Vec<Word>,
}

impl<'a> Reader<'a> {
    pub(crate) async fn new(client: &'a Client) -> Result<Self, FormError> {
        let units = Box::pin(client.ask(ListUnitsRequest {})).await?.units;
        Ok(Self { client, units, profiles: BTreeMap::new(), words: Vec::new() })
    }

    pub(crate) async fn call<Q: Call>(&self, request: Q) -> Result<Q::Answer, ClientError> {
        Box::pin(self.client.ask(request)).await
    }

    /// None for what is gone, never was, or belongs to another unit: its fields stay empty.
    async fn call_if_visible<Q: Call>(&self, request: Q) -> Result<Option<Q::Answer>, ClientError> {
        match self.call(request).await {
            Err(ClientError::Refused(Refusal {
                reason: Reason::NotFound | Reason::OutsideUnit | Reason::Disposed | Reason::Removed,
                ..
            })) => Ok(None),
            answer => answer.map(Some),
        }
    }

    pub(crate) async fn list_all<Q: Paged>(&self, request: Q) -> Result<Vec<Q::Row>, FormError> {
        let rows = Box::pin(self.client.list(request, ROWS_MAX + 1)).await?.rows;
        if rows.len() > ROWS_MAX {
            return Err(Refusal::invalid(msg!("form-too-many-rows", max = ROWS_MAX)).into());
        }
        Ok(rows)
    }

    /// The packages of a request, newest first. An officer may print its forms before the hand-out, and may list none.
    pub(crate) async fn fetch_packages(&self, request: RequestId) -> Result<Vec<Package>, FormError> {
        let request_id = request.to_string();
        let shown = self.call(ShowRequestRequest { request_id: request_id.clone() }).await?.request;
        if shown.is_none_or(|request| request.uses == 0) {
            return Ok(Vec::new());
        }
        self.list_all(ListPackagesRequest { request_id, ..Default::default() }).await
    }

    pub(crate) async fn load_unit_profile(&mut self, unit: &str) -> Result<Arc<Profile>, FormError> {
        let known = self.units.iter().find(|known| known.unit_id == unit);
        let name = known.ok_or_else(|| Refusal::not_found(msg!("the-unit", unit)))?.profile.clone();
        if !self.profiles.contains_key(&name) {
            let toml = self.call(ShowProfileRequest { name: name.clone() }).await?.toml;
            let profile = Profile::from_stored_toml(&toml)
                .map_err(|wrong| ClientError::Protocol { detail: wrong.to_message() })?;
            self.words.extend(words::profile_words(&profile));
            self.profiles.insert(name.clone(), Arc::new(profile));
        }
        Ok(Arc::clone(&self.profiles[&name]))
    }

    /// Facts without values, under the name of the unit's agency. With one agency in the cluster, `unit` may be empty.
    async fn new_facts_for_unit(&mut self, unit: &str, subject: &str) -> Result<Facts, FormError> {
        let unit = match distinct_nonempty(self.units.iter().map(|unit| unit.profile.as_str())).len() {
            _ if !unit.is_empty() => unit.to_owned(),
            1 => self.units[0].unit_id.clone(),
            _ => return Err(Refusal::invalid(msg!("form-issuing-unit-missing")).into()),
        };
        let profile = self.load_unit_profile(&unit).await?;
        let agency = Agency { is_trial: self.client.is_known_trial_cluster(), ..Agency::from_profile(&profile) };
        Ok(Facts { unit, agency, subject: subject.to_owned(), ..Facts::default() })
    }

    pub(crate) fn unit_name(&self, unit: &str) -> String {
        self.units
            .iter()
            .find(|known| known.unit_id == unit)
            .map_or(unit, |known| text_or(&known.full_name, unit))
            .to_owned()
    }

    /// The agency's word for a code, or else the glossary's.
    pub(crate) fn word_for_code(&self, of: Of, code: &str) -> String {
        let word = self.words.iter().find(|word| word.of == of && word.code == code);
        word.map_or_else(|| chinese::word_for_code(of.name(), code), |word| word.words.clone())
    }
}
