//! `strongroom activity`: what was done, what of it was recorded, and what explains the rest.

mod shown;

use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand};
use serde_json::Value;
use strongroom_client::{Client, Failure};
use strongroom_custody::field::activity::row::Moment;
use strongroom_custody::field::exemption::ConsentOffice;
use strongroom_proto::activity::{self, ListActivitiesRequest, ShowActivityRequest};
use strongroom_terminal::clock::at;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown::{done, or_empty};
use strongroom_types::{ActivityId, ItemId, PrincipalId, UnitId, UnixMillis, argument, message::MessageError, msg};

#[derive(Debug, Subcommand)]
pub(crate) enum Activity {
    Open(Box<Open>),
    Phase {
        activity: ActivityId,
        name: String,
        #[arg(long, default_value = "", value_name = "TEXT")]
        place: String,
        #[arg(long, value_name = "TIME")]
        started: UnixMillis,
        #[arg(long, value_name = "TIME")]
        ended: Option<UnixMillis>,
    },
    End {
        activity: ActivityId,
        #[arg(long, value_name = "TIME")]
        at: Option<UnixMillis>,
        #[arg(long, default_value = "activity_ended", value_name = "WHAT", value_parser = PossibleValuesParser::new(
            [Moment::ActivityEnded, Moment::MatterEnded, Moment::WorkDayEnded].map(Moment::name)))]
        what: String,
        #[arg(long, default_value = "", value_name = "TEXT")]
        reason: String,
    },
    Return {
        activity: ActivityId,
        #[arg(long, value_name = "TIME")]
        at: Option<UnixMillis>,
        #[arg(long, value_name = "REASON")]
        delay: Option<String>,
        #[arg(long, default_value = "", value_name = "TEXT")]
        reason: String,
    },
    ConfirmDelay {
        activity: ActivityId,
        #[arg(long, value_name = "SEQ")]
        record: u64,
        #[arg(long, value_name = "TEXT")]
        refuse: Option<String>,
    },
    Correct(Correct),
    Attach {
        activity: ActivityId,
        item: ItemId,
        #[arg(long, value_name = "NUMBER")]
        phase: Option<u32>,
        #[arg(long, default_value = "", value_name = "NAME")]
        angle: String,
        #[arg(long, value_name = "TEXT")]
        detach: Option<String>,
    },
    Trigger {
        activity: ActivityId,
        code: String,
        #[arg(long, value_name = "TEXT")]
        basis: String,
    },
    Show {
        activity: ActivityId,
    },
    List(List),
    Proposed,
    Gaps {
        activity: Option<ActivityId>,
        #[command(flatten)]
        list: List,
    },
    Overdue(List),
    Late {
        #[arg(long, default_value = "", value_name = "MONTH")]
        month: String,
        #[arg(long)]
        unit: Option<UnitId>,
        #[arg(long, default_value_t = 1000, value_name = "COUNT")]
        limit: usize,
    },
    Interruption(Box<Interruption>),
    Exempt(Box<Exempt>),
    File {
        activity: ActivityId,
        number: u64,
        #[arg(long)]
        item: ItemId,
        #[arg(long, value_name = "NAME")]
        reported_to: String,
        #[arg(long)]
        exemption: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Open {
    activity: ActivityId,
    #[arg(long)]
    unit: UnitId,
    #[arg(long, value_name = "TEXT")]
    kind: String,
    #[arg(long = "officer", required = true, value_parser = officer, value_name = "NAME:NUMBER")]
    officers: Vec<(String, String)>,
    #[arg(long, value_name = "TEXT")]
    place: String,
    #[arg(long, value_name = "TIME")]
    started: Option<UnixMillis>,
    #[arg(long, default_value = "", value_name = "TEXT")]
    matter: String,
    #[arg(long, value_name = "TEXT")]
    party: String,
    #[arg(long, value_name = "TEXT")]
    document: Option<String>,
    #[arg(long, value_name = "TIME", requires = "document")]
    document_start: Option<UnixMillis>,
    #[arg(long, value_name = "TIME", requires = "document")]
    document_end: Option<UnixMillis>,
    #[arg(long = "angle", value_name = "NAME")]
    angles: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Correct {
    activity: ActivityId,
    #[arg(long, value_name = "FIELD", value_parser = PossibleValuesParser::new(
        ["kind", "place", "matter", "party", "started_at", "document", "officers"]))]
    field: String,
    #[arg(long, default_value = "", value_name = "TEXT")]
    value: String,
    #[arg(long, value_name = "TIME")]
    document_start: Option<UnixMillis>,
    #[arg(long, value_name = "TIME")]
    document_end: Option<UnixMillis>,
    #[arg(long = "officer", value_parser = officer, value_name = "NAME:NUMBER")]
    officers: Vec<(String, String)>,
    #[arg(long, value_name = "TEXT")]
    reason: String,
}

/// Which activities to list.
#[derive(Debug, Args)]
pub(crate) struct List {
    #[arg(long)]
    unit: Option<UnitId>,
    #[arg(long, default_value = "", value_name = "NAME")]
    person: String,
    #[arg(long, default_value_t = 100, value_name = "COUNT")]
    limit: usize,
}

/// An interruption.
#[derive(Debug, Args)]
pub(crate) struct Interruption {
    activity: ActivityId,
    #[arg(long, value_name = "TIME")]
    from: UnixMillis,
    #[arg(long, value_name = "TIME")]
    to: UnixMillis,
    #[arg(long, value_name = "CAUSE")]
    cause: String,
    #[arg(long, default_value = "", value_name = "TEXT")]
    text: String,
    #[arg(long, value_parser = voice_note, value_name = "ITEM@SECONDS")]
    voice_note: Option<(ItemId, u64)>,
    #[arg(long, value_name = "ITEM")]
    statement: Option<ItemId>,
    #[arg(long, default_value = "", value_name = "NAME")]
    reported_to: String,
    #[arg(long, value_name = "NAME")]
    kept_by: Option<PrincipalId>,
}

/// An exemption.
#[derive(Debug, Args)]
pub(crate) struct Exempt {
    activity: ActivityId,
    #[arg(long, value_name = "REASON")]
    cause: String,
    #[arg(long, value_name = "TEXT")]
    text: String,
    #[arg(long, default_value = "", value_name = "TEXT")]
    legal_basis: String,
    #[arg(long, default_value = "", value_name = "NAME")]
    consented_by: String,
    #[arg(long, default_value = ConsentOffice::CaseUnit.name(), value_name = "OFFICE",
        value_parser = PossibleValuesParser::new(ConsentOffice::ALL.map(ConsentOffice::name)))]
    office: String,
    #[arg(long, value_name = "TIME")]
    consented: Option<UnixMillis>,
    #[arg(long, value_name = "ITEM")]
    work_record: Option<ItemId>,
    #[arg(long, default_value = "", value_name = "NAME")]
    reported_to: String,
}

impl Activity {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let usual = if matches!(self, Self::Trigger { .. } | Self::ConfirmDelay { .. } | Self::Late { .. }) {
            Usual::UnitHead
        } else {
            Usual::Recorder
        };
        let client = globals.client(usual)?;
        let (activity, record_seq) = match self {
            Self::Show { activity } => return shown::show(globals, &report(&client, &activity).await?),
            Self::List(list) => {
                let (request, limit) = list.request();
                return strongroom_terminal::shown::list(globals, &client, request, limit, &shown::LIST).await;
            }
            Self::Proposed => {
                let listed = client.ask(activity::ListVisitsRequest {}).await?;
                let output = globals.output();
                if listed.cut {
                    output.warn(msg!("visits-cut"));
                }
                let visits: Vec<_> = listed.visits.iter().map(strongroom_i18n::json::of).collect();
                return output.things(
                    &visits,
                    &["recorded start=start", "recorded end=end", "devices", "important=marked", "activity", "items"],
                );
            }
            Self::Gaps { activity: Some(activity), .. } => {
                return shown::gaps(globals, &[report(&client, &activity).await?], true);
            }
            Self::Gaps { activity: None, list } => {
                let (request, limit) = list.request();
                let request = ListActivitiesRequest { with_gaps: true, ..request };
                return shown::gaps(globals, &reports(globals, &client, request, limit).await?, false);
            }
            Self::Overdue(list) => {
                let (request, limit) = list.request();
                let request = ListActivitiesRequest { overdue: true, ..request };
                return shown::overdue(globals, &reports(globals, &client, request, limit).await?);
            }
            Self::Late { month, unit, limit } => {
                let request = activity::ListLateRequest { unit_id: or_empty(unit), month, ..Default::default() };
                return strongroom_terminal::shown::list(globals, &client, request, limit, &shown::late(globals)).await;
            }
            Self::Open(open) => (open.activity.clone(), client.ask(open.request()?).await?.record_seq),
            Self::Phase { activity, name, place, started, ended } => {
                let phase = activity::Phase {
                    name,
                    place,
                    started_unix_ms: started.0,
                    ended_unix_ms: ended.map(|ended| ended.0),
                    ..Default::default()
                };
                let (activity_id, phase) = (activity.to_string(), Some(phase));
                let request = activity::AddPhaseRequest { activity_id, phase, ..Default::default() };
                (activity, client.ask(request).await?.record_seq)
            }
            Self::End { activity, at: when, what, reason } => {
                let request = activity::SetMomentRequest {
                    activity_id: activity.to_string(),
                    moment: what,
                    at_unix_ms: at(when),
                    reason,
                    ..Default::default()
                };
                (activity, client.ask(request).await?.record_seq)
            }
            Self::Return { activity, at: when, delay, reason } => {
                let request = activity::SetMomentRequest {
                    activity_id: activity.to_string(),
                    moment: Moment::ReturnedToUnit.name().to_owned(),
                    at_unix_ms: at(when),
                    delay: delay.unwrap_or_default(),
                    reason,
                    ..Default::default()
                };
                (activity, client.ask(request).await?.record_seq)
            }
            Self::ConfirmDelay { activity, record, refuse } => {
                let request = activity::AnswerDelayRequest {
                    activity_id: activity.to_string(),
                    number: record,
                    refuse: refuse.is_some(),
                    reason: refuse.unwrap_or_default(),
                    ..Default::default()
                };
                (activity, client.ask(request).await?.record_seq)
            }
            Self::Correct(correct) => (correct.activity.clone(), client.ask(correct.request()?).await?.record_seq),
            Self::Attach { activity, item, phase, angle, detach } => {
                let request = activity::AttachItemRequest {
                    activity_id: activity.to_string(),
                    item_id: item.into(),
                    phase,
                    angle,
                    detach: detach.is_some(),
                    reason: detach.unwrap_or_default(),
                    ..Default::default()
                };
                (activity, client.ask(request).await?.record_seq)
            }
            Self::Trigger { activity, code, basis } => {
                let activity_id = activity.to_string();
                let request = activity::TriggerActivityRequest { activity_id, code, basis, ..Default::default() };
                (activity, client.ask(request).await?.record_seq)
            }
            Self::Interruption(told) => (told.activity.clone(), client.ask(told.request()).await?.record_seq),
            Self::Exempt(told) => (told.activity.clone(), client.ask(told.request()?).await?.record_seq),
            Self::File { activity, number, item, reported_to, exemption } => {
                let request = activity::FileStatementRequest {
                    activity_id: activity.to_string(),
                    exemption,
                    number,
                    item_id: item.into(),
                    reported_to,
                    ..Default::default()
                };
                (activity, client.ask(request).await?.record_seq)
            }
        };
        done(globals, "activity", activity, record_seq)
    }
}

impl Open {
    fn request(self) -> Result<activity::OpenActivityRequest, Failure> {
        let (start, end) = (self.document_start, self.document_end);
        let told = activity::Activity {
            activity_id: self.activity.to_string(),
            unit_id: self.unit.to_string(),
            kind: self.kind,
            officers: officers(self.officers),
            place: self.place,
            started_unix_ms: at(self.started),
            matter: self.matter,
            party: self.party,
            document: self.document.map(|name| document(name, start, end)),
            angles: self.angles,
            ..Default::default()
        };
        Ok(activity::OpenActivityRequest { activity: Some(told), ..Default::default() })
    }
}

impl Correct {
    fn request(self) -> Result<activity::CorrectActivityRequest, Failure> {
        let started = match self.field.as_str() {
            "started_at" => {
                let at = self.value.parse::<UnixMillis>().map_err(|error| Failure::usage(argument!(error)))?;
                Some(at.0)
            }
            _ => None,
        };
        let named = (self.field == "document").then(|| self.value.clone());
        Ok(activity::CorrectActivityRequest {
            activity_id: self.activity.to_string(),
            document: named.map(|name| document(name, self.document_start, self.document_end)),
            started_unix_ms: started,
            officers: officers(self.officers),
            field: self.field,
            value: self.value,
            reason: self.reason,
            ..Default::default()
        })
    }
}

impl Interruption {
    fn request(self) -> activity::RecordInterruptionRequest {
        let told = activity::Interruption {
            activity_id: self.activity.to_string(),
            from_unix_ms: self.from.0,
            to_unix_ms: self.to.0,
            cause: self.cause,
            text: self.text,
            voice_note_item_id: self.voice_note.map(|(item, _)| item.into()).unwrap_or_default(),
            voice_note_offset_ms: self.voice_note.map_or(0, |(_, offset_ms)| offset_ms),
            statement_item_id: self.statement.map(Into::into).unwrap_or_default(),
            reported_to: self.reported_to,
            kept_by: or_empty(self.kept_by),
            ..Default::default()
        };
        activity::RecordInterruptionRequest { interruption: Some(told), ..Default::default() }
    }
}

impl Exempt {
    fn request(self) -> Result<activity::RecordExemptionRequest, Failure> {
        let told = activity::Exemption {
            activity_id: self.activity.to_string(),
            cause: self.cause,
            text: self.text,
            legal_basis: self.legal_basis,
            consented_by: self.consented_by,
            consent_office: self.office,
            consented_unix_ms: at(self.consented),
            work_record_item_id: self.work_record.map(Into::into).unwrap_or_default(),
            reported_to: self.reported_to,
            ..Default::default()
        };
        Ok(activity::RecordExemptionRequest { exemption: Some(told), ..Default::default() })
    }
}

impl List {
    /// What to ask for, and how many.
    fn request(self) -> (ListActivitiesRequest, usize) {
        let request = ListActivitiesRequest { unit_id: or_empty(self.unit), person: self.person, ..Default::default() };
        (request, self.limit)
    }
}

async fn report(client: &Client, activity: &ActivityId) -> Result<Value, Failure> {
    let request = ShowActivityRequest { activity_id: activity.to_string() };
    Ok(shown::report(&client.ask(request).await?.report.unwrap_or_default()))
}

async fn reports(
    globals: &Globals,
    client: &Client,
    request: ListActivitiesRequest,
    limit: usize,
) -> Result<Vec<Value>, Failure> {
    let listed = client.list(request, limit).await?;
    strongroom_terminal::shown::tell_of_more(globals, listed.is_cut);
    Ok(listed.rows.iter().map(shown::report).collect())
}

fn officers(officers: Vec<(String, String)>) -> Vec<activity::Officer> {
    officers.into_iter().map(|(name, certificate)| activity::Officer { name, certificate }).collect()
}

fn document(name: String, start: Option<UnixMillis>, end: Option<UnixMillis>) -> activity::Document {
    activity::Document { name, start_unix_ms: start.map(|at| at.0), end_unix_ms: end.map(|at| at.0) }
}

/// `name:number`, cut at the last colon: no certificate number holds one.
fn officer(text: &str) -> Result<(String, String), MessageError> {
    let cut = text.rsplit_once([':', '：']).map(|(name, number)| (name.trim().to_owned(), number.trim().to_owned()));
    cut.filter(|(name, number)| !name.is_empty() && !number.is_empty())
        .ok_or_else(|| msg!("hint-write-name-and-number").into_error())
}

/// `item@seconds`, with up to three decimals.
fn voice_note(text: &str) -> Result<(ItemId, u64), MessageError> {
    let form = || msg!("hint-write-item-and-seconds").into_error();
    let (item, seconds) = text.split_once('@').ok_or_else(form)?;
    let (whole, decimals) = seconds.split_once('.').unwrap_or((seconds, ""));
    let digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if whole.is_empty() || decimals.len() > 3 || !digits(whole) || !digits(decimals) {
        return Err(form());
    }
    let ms = format!("{whole}{decimals:0<3}").parse().map_err(|_| form())?;
    Ok((item.parse::<ItemId>().map_err(|error| argument!(error))?, ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_officer_is_a_name_and_a_number() {
        assert_eq!(officer("张三:ZF001"), Ok(("张三".to_owned(), "ZF001".to_owned())));
        assert_eq!(officer("阿依:古丽：ZF2"), Ok(("阿依:古丽".to_owned(), "ZF2".to_owned())));
        assert!(officer("张三").is_err() && officer(":1").is_err() && officer("张三:").is_err());
    }

    #[test]
    fn a_voice_note_is_so_far_into_an_item() {
        let item = "ab".repeat(16);
        for (seconds, ms) in [("0", 0), ("12", 12_000), ("12.5", 12_500), ("0.001", 1)] {
            let (_, found) = voice_note(&format!("{item}@{seconds}")).expect(seconds);
            assert_eq!(found, ms);
        }
        for bad in ["", "@1", "12@1", &item, &format!("{item}@"), &format!("{item}@-1"), &format!("{item}@1.2345")] {
            assert!(voice_note(bad).is_err(), "{bad} was taken");
        }
    }
}
