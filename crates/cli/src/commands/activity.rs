//! `strongroom activity`: what was done, what of it was recorded, and what explains the rest.

mod shown;

use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand};
use strongroom_client::{Client, Failure};
use strongroom_custody::field::activity::row::Moment;
use strongroom_custody::field::exemption::ConsentOffice;
use strongroom_proto::activity::{
    self, ActivityReport, AddPhaseRequest, AnswerDelayRequest, AttachItemRequest, CorrectActivityRequest,
    FileStatementRequest, ListActivitiesRequest, ListLateRequest, ListVisitsRequest, OpenActivityRequest,
    RecordExemptionRequest, RecordInterruptionRequest, SetMomentRequest, ShowActivityRequest, TriggerActivityRequest,
};
use strongroom_proto::request;
use strongroom_terminal::clock::unix_ms_or_now;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown::{fetch_rows_warning_if_cut, print_change_and_record};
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
        #[arg(long, value_name = "SEQ", value_parser = parse::parse_record_number)]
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
        #[arg(value_parser = parse::parse_record_number)]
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
    #[arg(long = "officer", required = true, value_parser = parse_officer, value_name = "NAME:NUMBER")]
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
    #[arg(long = "officer", value_parser = parse_officer, value_name = "NAME:NUMBER")]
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
    #[arg(long, value_parser = parse_voice_note, value_name = "ITEM@SECONDS")]
    voice_note: Option<(ItemId, u64)>,
    #[arg(long, value_name = "ITEM")]
    statement: Option<ItemId>,
    #[arg(long, default_value = "", value_name = "NAME")]
    reported_to: String,
    #[arg(long, value_name = "NAME")]
    kept_by: Option<PrincipalId>,
}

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
            UsualRole::UnitHead
        } else {
            UsualRole::Recorder
        };
        let client = globals.connect_client(usual)?;
        let (activity, record_seq) = match self {
            Self::Show { activity } => return shown::show_activity(globals, &fetch_report(&client, &activity).await?),
            Self::List(list) => {
                return shown::print_list(
                    globals,
                    &fetch_rows_warning_if_cut(globals, &client, list.to_request(), list.limit).await?,
                );
            }
            Self::Proposed => {
                let listed = client.ask(ListVisitsRequest {}).await?;
                let output = globals.output();
                if listed.cut {
                    output.warn(msg!("visits-cut"));
                }
                return output.print_rows(&listed.visits, &shown::visit_columns());
            }
            Self::Gaps { activity: Some(activity), .. } => {
                return shown::print_gaps(globals, &[fetch_report(&client, &activity).await?], true);
            }
            Self::Gaps { activity: None, list } => {
                let request = ListActivitiesRequest { with_gaps: true, ..list.to_request() };
                return shown::print_gaps(
                    globals,
                    &fetch_rows_warning_if_cut(globals, &client, request, list.limit).await?,
                    false,
                );
            }
            Self::Overdue(list) => {
                let request = ListActivitiesRequest { overdue: true, ..list.to_request() };
                let reports = fetch_rows_warning_if_cut(globals, &client, request, list.limit).await?;
                let request = request!(ListLateRequest { unit_id: list.unit, unlabelled: true });
                let mut alone = fetch_rows_warning_if_cut(globals, &client, request, list.limit).await?;
                alone.retain(|it| list.person.is_empty() || it.officers == list.person);
                return shown::print_overdue_duties(globals, &reports, &alone);
            }
            Self::Late { month, unit, limit } => {
                let request = request!(ListLateRequest { unit_id: unit, month });
                return shown::print_late_activities(
                    globals,
                    &fetch_rows_warning_if_cut(globals, &client, request, limit).await?,
                );
            }
            Self::Open(open) => (open.activity.clone(), client.ask(open.into_request()).await?.record_seq),
            Self::Phase { activity, name, place, started, ended } => {
                let phase = request!(activity::Phase { name, place, started_unix_ms: started, ended_unix_ms: ended });
                let request = request!(AddPhaseRequest { activity_id: &activity, phase });
                (activity, client.ask(request).await?.record_seq)
            }
            Self::End { activity, at: when, what: moment, reason } => {
                let request = request!(SetMomentRequest {
                    activity_id: &activity,
                    moment,
                    at_unix_ms: unix_ms_or_now(when),
                    reason
                });
                (activity, client.ask(request).await?.record_seq)
            }
            Self::Return { activity, at: when, delay, reason } => {
                let moment = Moment::ReturnedToUnit.name();
                let at_unix_ms = unix_ms_or_now(when);
                let request = request!(SetMomentRequest { activity_id: &activity, moment, at_unix_ms, delay, reason });
                (activity, client.ask(request).await?.record_seq)
            }
            Self::ConfirmDelay { activity, record: number, refuse: reason } => {
                let refuse = reason.is_some();
                let request = request!(AnswerDelayRequest { activity_id: &activity, number, refuse, reason });
                (activity, client.ask(request).await?.record_seq)
            }
            Self::Correct(correct) => (correct.activity.clone(), client.ask(correct.into_request()?).await?.record_seq),
            Self::Attach { activity, item: item_id, phase, angle, detach: reason } => {
                let detach = reason.is_some();
                let request =
                    request!(AttachItemRequest { activity_id: &activity, item_id, phase, angle, detach, reason });
                (activity, client.ask(request).await?.record_seq)
            }
            Self::Trigger { activity, code, basis } => {
                let request = request!(TriggerActivityRequest { activity_id: &activity, code, basis });
                (activity, client.ask(request).await?.record_seq)
            }
            Self::Interruption(told) => (told.activity.clone(), client.ask(told.into_request()).await?.record_seq),
            Self::Exempt(told) => (told.activity.clone(), client.ask(told.into_request()).await?.record_seq),
            Self::File { activity, number, item: item_id, reported_to, exemption } => {
                let request =
                    request!(FileStatementRequest { activity_id: &activity, exemption, number, item_id, reported_to });
                (activity, client.ask(request).await?.record_seq)
            }
        };
        print_change_and_record(globals, "activity", activity, record_seq)
    }
}

impl Open {
    fn into_request(self) -> OpenActivityRequest {
        let start = self.document_start;
        let end = self.document_end;
        let told = request!(activity::Activity {
            activity_id: &self.activity,
            unit_id: &self.unit,
            kind: self.kind,
            officers: officers_to_wire(self.officers),
            place: self.place,
            started_unix_ms: unix_ms_or_now(self.started),
            matter: self.matter,
            party: self.party,
            document: self.document.map(|name| document_to_wire(name, start, end)),
            angles: self.angles
        });
        request!(OpenActivityRequest { activity: told })
    }
}

impl Correct {
    fn into_request(self) -> Result<CorrectActivityRequest, Failure> {
        let started = match self.field.as_str() {
            "started_at" => {
                let at = self.value.parse::<UnixMillis>().map_err(|error| Failure::usage(argument!(error)))?;
                Some(at.0)
            }
            _ => None,
        };
        let named = (self.field == "document").then(|| self.value.clone());
        Ok(request!(CorrectActivityRequest {
            activity_id: &self.activity,
            document: named.map(|name| document_to_wire(name, self.document_start, self.document_end)),
            started_unix_ms: started,
            officers: officers_to_wire(self.officers),
            field: self.field,
            value: self.value,
            reason: self.reason
        }))
    }
}

impl Interruption {
    fn into_request(self) -> RecordInterruptionRequest {
        let told = request!(activity::Interruption {
            activity_id: &self.activity,
            from_unix_ms: self.from,
            to_unix_ms: self.to,
            cause: self.cause,
            text: self.text,
            voice_note_item_id: self.voice_note.map(|(item, _)| item),
            voice_note_offset_ms: self.voice_note.map_or(0, |(_, offset_ms)| offset_ms),
            statement_item_id: self.statement,
            reported_to: self.reported_to,
            kept_by: self.kept_by
        });
        request!(RecordInterruptionRequest { interruption: told })
    }
}

impl Exempt {
    fn into_request(self) -> RecordExemptionRequest {
        let told = request!(activity::Exemption {
            activity_id: &self.activity,
            cause: self.cause,
            text: self.text,
            legal_basis: self.legal_basis,
            consented_by: self.consented_by,
            consent_office: self.office,
            consented_unix_ms: unix_ms_or_now(self.consented),
            work_record_item_id: self.work_record,
            reported_to: self.reported_to
        });
        request!(RecordExemptionRequest { exemption: told })
    }
}

impl List {
    fn to_request(&self) -> ListActivitiesRequest {
        request!(ListActivitiesRequest { unit_id: self.unit.clone(), person: &self.person })
    }
}

async fn fetch_report(client: &Client, activity: &ActivityId) -> Result<ActivityReport, Failure> {
    Ok(client.ask(request!(ShowActivityRequest { activity_id: activity })).await?.report.unwrap_or_default())
}

fn officers_to_wire(officers: Vec<(String, String)>) -> Vec<activity::Officer> {
    officers.into_iter().map(|(name, certificate)| activity::Officer { name, certificate }).collect()
}

fn document_to_wire(name: String, start: Option<UnixMillis>, end: Option<UnixMillis>) -> activity::Document {
    activity::Document { name, start_unix_ms: start.map(|at| at.0), end_unix_ms: end.map(|at| at.0) }
}

/// `name:number`, cut at the last colon: no certificate number holds one.
fn parse_officer(text: &str) -> Result<(String, String), MessageError> {
    let cut = text.rsplit_once([':', '：']).map(|(name, number)| (name.trim().to_owned(), number.trim().to_owned()));
    cut.filter(|(name, number)| !name.is_empty() && !number.is_empty())
        .ok_or_else(|| msg!("hint-write-name-and-number").into_error())
}

/// `item@seconds`, with up to three decimals.
fn parse_voice_note(text: &str) -> Result<(ItemId, u64), MessageError> {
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
        assert_eq!(parse_officer("张三:ZF001"), Ok(("张三".to_owned(), "ZF001".to_owned())));
        assert_eq!(parse_officer("阿依:古丽：ZF2"), Ok(("阿依:古丽".to_owned(), "ZF2".to_owned())));
        assert!(parse_officer("张三").is_err() && parse_officer(":1").is_err() && parse_officer("张三:").is_err());
    }

    #[test]
    fn a_voice_note_is_so_far_into_an_item() {
        let item = "ab".repeat(16);
        for (seconds, ms) in [("0", 0), ("12", 12_000), ("12.5", 12_500), ("0.001", 1)] {
            let (_, found) = parse_voice_note(&format!("{item}@{seconds}")).expect(seconds);
            assert_eq!(found, ms);
        }
        for bad in ["", "@1", "12@1", &item, &format!("{item}@"), &format!("{item}@-1"), &format!("{item}@1.2345")] {
            assert!(parse_voice_note(bad).is_err(), "{bad} was taken");
        }
    }
}
