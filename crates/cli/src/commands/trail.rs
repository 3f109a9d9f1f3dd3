//! `strongroom trail`: who did what and what stands unexplained. Each line names its record, which `ledger prove` proves.

use clap::{Args, Subcommand};
use strongroom_client::Failure;
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::{Lang, columns, facts};
use strongroom_proto::inspection::EnterConsequenceRequest;
use strongroom_proto::inspection::enter_consequence_request::About;
use strongroom_proto::report::list_trail_request::Subject;
use strongroom_proto::report::{ListTrailRequest, TrailStep};
use strongroom_proto::request;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown;
use strongroom_types::{ActivityId, DeviceId, ItemId, PrincipalId, UnixMillis};

#[derive(Debug, Subcommand)]
pub(crate) enum Trail {
    Item {
        item: ItemId,
        #[command(flatten)]
        period: Period,
    },
    Activity {
        activity: ActivityId,
        #[command(flatten)]
        period: Period,
    },
    Device {
        device: DeviceId,
        #[command(flatten)]
        period: Period,
    },
    Person {
        person: PrincipalId,
        #[command(flatten)]
        period: Period,
    },
    Enter(Box<Entered>),
}

#[derive(Debug, Args)]
#[command(group = clap::ArgGroup::new("about").required(true))]
pub(crate) struct Entered {
    #[arg(long, group = "about")]
    item: Option<ItemId>,
    #[arg(long, group = "about")]
    activity: Option<ActivityId>,
    #[arg(long, value_name = "NAME")]
    person: String,
    #[arg(long, required_unless_present = "corrects", default_value = "", value_name = "TEXT")]
    sanction: String,
    #[arg(long, value_name = "NAME")]
    decided_by: String,
    #[arg(long, default_value = "", value_name = "TEXT")]
    document: String,
    #[arg(long, value_name = "TEXT")]
    reason: String,
    #[arg(long, value_name = "SEQ", value_parser = parse::parse_record_number)]
    corrects: Option<u64>,
}

impl Entered {
    async fn record_consequence(self, globals: &Globals) -> Result<(), Failure> {
        let activity = self.activity.map(|activity| About::ActivityId(activity.to_string()));
        let request = request!(EnterConsequenceRequest {
            about: activity.or_else(|| self.item.map(|item| About::ItemId(item.into()))),
            person: self.person.clone(),
            sanction: self.sanction,
            decided_by: self.decided_by,
            document: self.document,
            reason: self.reason,
            corrects_record_seq: self.corrects.unwrap_or_default()
        });
        let record = globals.connect_client(UsualRole::Legal)?.ask(request).await?.record_seq;
        shown::print_change_and_record(globals, "person", self.person, record)
    }
}

/// Which part of a trail to show.
#[derive(Debug, Args)]
pub(crate) struct Period {
    #[arg(long, value_name = "TIME")]
    from: Option<UnixMillis>,
    #[arg(long, value_parser = parse::parse_period_end, value_name = "TIME")]
    to: Option<UnixMillis>,
    #[arg(long, default_value_t = 10_000, value_name = "COUNT")]
    limit: usize,
}

impl Trail {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let (subject, Period { from, to, limit }) = match self {
            Self::Item { item, period } => (Subject::ItemId(item.into()), period),
            Self::Activity { activity, period } => (Subject::ActivityId(activity.to_string()), period),
            Self::Device { device, period } => (Subject::DeviceId(device.to_string()), period),
            Self::Person { person, period } => (Subject::PrincipalId(person.to_string()), period),
            Self::Enter(entered) => return entered.record_consequence(globals).await,
        };
        let request = request!(ListTrailRequest { subject, from_unix_ms: from, to_unix_ms: to });
        let mut steps =
            shown::fetch_rows_warning_if_cut(globals, &globals.connect_client(UsualRole::Legal)?, request, limit)
                .await?;
        // An open finding follows the record that it rests on.
        steps.sort_by_key(|step| (step.record_seq, !step.finding.is_empty()));
        let output = globals.output();
        let columns = columns![it: TrailStep;
            record: cell::record_from_wire(it.record_seq), when: cell::time(it.at_unix_ms), actor: it.by,
            act: cell::code("act", &it.act), result: cell::code("result", &it.result),
            finding: cell::code("finding", &it.finding), rule, facts: step_facts_cell(output.lang, it),
        ];
        output.print_rows(&steps, &columns)
    }
}

fn step_facts_cell(lang: Lang, step: &TrailStep) -> Cell {
    if lang == Lang::Zh {
        return facts::record_facts_cell(&step.facts, &step.facts_typed);
    }
    let pair = |(name, text): (&String, &String)| match name.as_str() {
        // In records these two are times, elsewhere they are who gives and who takes.
        "from" => format!("since={text}"),
        "to" => format!("until={text}"),
        name => format!("{name}={text}"),
    };
    // Typed text may hold spaces.
    Cell::Text(step.facts.iter().map(pair).collect::<Vec<_>>().join("; "))
}
