//! `strongroom trail`: who did what and what stands unexplained. Each line names its record, which `ledger prove` proves.

use clap::{Args, Subcommand};
use strongroom_client::Failure;
use strongroom_i18n::{Lang, json};
use strongroom_proto::inspection::EnterConsequenceRequest;
use strongroom_proto::inspection::enter_consequence_request::About;
use strongroom_proto::report::list_trail_request::Subject;
use strongroom_proto::report::{ListTrailRequest, TrailStep};
use strongroom_terminal::output::Format;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown::{self, tell_of_more};
use strongroom_types::{ActivityId, DeviceId, ItemId, PrincipalId, UnixMillis};

/// What a trail can follow.
#[derive(Debug, Subcommand)]
pub(crate) enum Trail {
    /// Shows the trail of an item: who had the device; who recorded, labelled, requested, approved, viewed and copied
    /// it; and who was refused
    ///
    /// Example: strongroom trail item 5f0c… --output csv
    Item {
        /// The item
        item: ItemId,
        #[command(flatten)]
        period: Period,
    },
    /// Shows the trail of an activity, with all its items and their devices
    Activity {
        /// Its number
        activity: ActivityId,
        #[command(flatten)]
        period: Period,
    },
    /// Shows every record about a device; faster with a time range
    Device {
        /// Its register number
        device: DeviceId,
        #[command(flatten)]
        period: Period,
    },
    /// Shows a person's actions and the records that name them; faster with a time range
    Person {
        /// Their principal
        person: PrincipalId,
        #[command(flatten)]
        period: Period,
    },
    /// Records a sanction that the office imposed on a person; it appears in the trails of the item and the activity
    ///
    /// Example: strongroom trail enter --activity A-7 --person li --sanction 全局通报批评 --decided-by 局务会 --reason 不按规定记录
    Enter(Box<Entered>),
}

/// What the office decided.
#[derive(Debug, Args)]
#[command(group = clap::ArgGroup::new("about").required(true))]
pub(crate) struct Entered {
    /// The item that shows the fault
    #[arg(long, group = "about")]
    item: Option<ItemId>,
    /// The activity in which it happened
    #[arg(long, group = "about")]
    activity: Option<ActivityId>,
    /// The sanctioned person's principal or name
    #[arg(long, value_name = "NAME")]
    person: String,
    /// A sanction from the agency's regulation; omit it to withdraw an earlier entry
    #[arg(long, required_unless_present = "corrects", default_value = "", value_name = "TEXT")]
    sanction: String,
    /// Who decided
    #[arg(long, value_name = "NAME")]
    decided_by: String,
    /// Number of the decision
    #[arg(long, default_value = "", value_name = "TEXT")]
    document: String,
    /// Reason for the sanction
    #[arg(long, value_name = "TEXT")]
    reason: String,
    /// Record of the entry to correct or withdraw; both entries are kept
    #[arg(long, value_name = "SEQ")]
    corrects: Option<u64>,
}

impl Entered {
    async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let activity = self.activity.map(|activity| About::ActivityId(activity.to_string()));
        let request = EnterConsequenceRequest {
            about: activity.or_else(|| self.item.map(|item| About::ItemId(item.into()))),
            person: self.person.clone(),
            sanction: self.sanction,
            decided_by: self.decided_by,
            document: self.document,
            reason: self.reason,
            corrects_record_seq: self.corrects.unwrap_or_default(),
            ..Default::default()
        };
        let record = globals.client(Usual::Legal)?.ask(request).await?.record_seq;
        shown::done(globals, "person", self.person, record)
    }
}

/// Which part of a trail to show.
#[derive(Debug, Args)]
pub(crate) struct Period {
    /// Only at or after this time
    #[arg(long, value_name = "TIME")]
    from: Option<UnixMillis>,
    /// Only before this time
    #[arg(long, value_parser = parse::end, value_name = "TIME")]
    to: Option<UnixMillis>,
    /// Maximum number of rows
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
            Self::Enter(entered) => return entered.run(globals).await,
        };
        let request = ListTrailRequest {
            subject: Some(subject),
            from_unix_ms: from.map(|from| from.0),
            to_unix_ms: to.map(|to| to.0),
            ..Default::default()
        };
        let mut listed = globals.client(Usual::Legal)?.list(request, limit).await?;
        tell_of_more(globals, listed.is_cut);
        // What stands open follows the record that it rests on.
        listed.rows.sort_by_key(|step| (step.record_seq, !step.finding.is_empty()));
        let columns = ["record", "when=at", "actor=by", "act", "result", "finding", "rule", "facts"];
        let output = globals.output();
        let told = |step: &TrailStep| {
            let mut json = json::of(step);
            // On one line, what people typed may hold spaces. In Chinese each fact is told by its word.
            if output.format != Format::Json && output.lang == Lang::En {
                // In records these two are times, elsewhere they are who gives and who takes.
                let name = |name: &str| match name {
                    "from" => "since".to_owned(),
                    "to" => "until".to_owned(),
                    name => name.to_owned(),
                };
                let facts = step.facts.iter().map(|(fact, text)| format!("{}={text}", name(fact)));
                json["facts"] = facts.collect::<Vec<_>>().join("; ").into();
            }
            json
        };
        output.things(&listed.rows.iter().map(told).collect::<Vec<_>>(), &columns)
    }
}
