//! `strongroom item`: what is kept, why and until when. Never footage, and never the end of any.

mod find;

use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand};
use serde_json::json;
use strongroom_client::{Client, Failure, delete};
use strongroom_custody::keeping::{Class, RestrictionKind};
use strongroom_i18n::json;
use strongroom_proto::catalog::{
    ClassifyItemRequest, CorrectItemRequest, ExplainItemRequest, ExtendItemRequest, LabelActivityRequest,
    LabelItemRequest, ListItemRecordsRequest, ListItemsRequest, ReleaseQuarantineRequest, RestrictItemRequest,
    ShowItemRequest, TriggerItemRequest, UnrestrictItemRequest, WithdrawItemRequest,
};
use strongroom_terminal::output::Format;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown::{self, or_empty};
use strongroom_types::{ActivityId, DeviceId, ItemId, MediaType, UnitId, UnixMillis, msg};

#[derive(Debug, Subcommand)]
pub(crate) enum Item {
    Show {
        item: ItemId,
    },
    List(List),
    Search {
        text: String,
        #[command(flatten)]
        list: List,
    },
    Find(find::Find),
    Count(find::Count),
    Due(find::Due),
    Uploads,
    Explain {
        item: ItemId,
    },
    Label {
        #[arg(required = true, value_parser = labelled, value_name = "NAME=VALUE")]
        what: Vec<Labelled>,
        #[arg(long)]
        activity: Option<ActivityId>,
    },
    Correct {
        item: ItemId,
        #[arg(long, value_parser = parse::moment, value_name = "TIME", required_unless_present_any = ["recorded_end", "media_type"])]
        recorded_start: Option<UnixMillis>,
        #[arg(long, value_parser = parse::moment, value_name = "TIME")]
        recorded_end: Option<UnixMillis>,
        #[arg(long)]
        media_type: Option<MediaType>,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    History {
        item: ItemId,
    },
    Extend {
        item: ItemId,
        #[arg(long, value_parser = parse::end, value_name = "TIME")]
        until: UnixMillis,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Trigger {
        item: ItemId,
        code: String,
        #[arg(long, value_name = "TEXT")]
        basis: String,
        #[arg(long)]
        only_this: bool,
    },
    Restrict {
        item: ItemId,
        #[arg(long, value_name = "KIND",
            value_parser = PossibleValuesParser::new(RestrictionKind::ALL.map(RestrictionKind::name)))]
        kind: String,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Withdraw {
        item: ItemId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Unrestrict {
        item: ItemId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Classify {
        item: ItemId,
        #[arg(value_parser = PossibleValuesParser::new(Class::ALL.map(Class::name)))]
        class: String,
        #[arg(long, value_name = "TEXT")]
        basis: String,
    },
    ReleaseQuarantine {
        item: ItemId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    #[command(hide = true)]
    Delete {
        item: ItemId,
    },
}

/// Which items to list.
#[derive(Debug, Args)]
pub(crate) struct List {
    #[arg(long)]
    unit: Option<UnitId>,
    #[arg(long)]
    device: Option<DeviceId>,
    #[arg(long)]
    activity: Option<ActivityId>,
    #[arg(long, value_name = "TIME")]
    from: Option<UnixMillis>,
    #[arg(long, value_parser = parse::end, value_name = "TIME")]
    to: Option<UnixMillis>,
    #[arg(long, value_parser = parse::end, value_name = "TIME")]
    due_before: Option<UnixMillis>,
    #[arg(long, default_value_t = 100, value_name = "COUNT")]
    limit: usize,
}

impl Item {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let usual = if matches!(self, Self::ReleaseQuarantine { .. }) { Usual::Custodian } else { Usual::Legal };
        let client = globals.client(usual)?;
        let (item, record_seq) = match self {
            Self::Show { item } => {
                let shown = client.ask(ShowItemRequest { item_id: item.into() }).await?;
                return shown::item(globals, &shown.item.unwrap_or_default());
            }
            Self::List(list) => return list.show(globals, &client, String::new()).await,
            Self::Search { text, list } => return list.show(globals, &client, text).await,
            Self::Find(find) => return find.show(globals, &client).await,
            Self::Count(count) => return count.show(globals, &client).await,
            Self::Due(due) => return due.show(globals, &client).await,
            Self::Uploads => return find::uploads(globals, &client).await,
            Self::Explain { item } => return explain(globals, &client, item).await,
            Self::History { item } => return history(globals, &client, item).await,
            Self::Delete { item } => {
                let context = globals.context()?;
                return Err(delete::attempt(&context, globals.identity_in(&context, Usual::Legal), item).await?);
            }
            Self::Label { what, activity } => return label(globals, &client, what, activity).await,
            Self::Correct { item, recorded_start, recorded_end, media_type, reason } => {
                let request = CorrectItemRequest {
                    item_id: item.into(),
                    recorded_start_unix_ms: recorded_start.map(|at| at.0),
                    recorded_end_unix_ms: recorded_end.map(|at| at.0),
                    media_type: or_empty(media_type),
                    reason,
                    ..Default::default()
                };
                (item, client.ask(request).await?.record_seq)
            }
            Self::Extend { item, until, reason } => {
                let (item_id, until_unix_ms) = (item.into(), until.0);
                let request = ExtendItemRequest { item_id, until_unix_ms, reason, ..Default::default() };
                (item, client.ask(request).await?.record_seq)
            }
            Self::Trigger { item, code, basis, only_this } => {
                let request = TriggerItemRequest { item_id: item.into(), code, basis, only_this, ..Default::default() };
                let mut json = json::of(&client.ask(request).await?);
                json["item"] = item.to_string().into();
                let alone = json["activities"].as_array().is_none_or(Vec::is_empty);
                let output = globals.output();
                return output.show(&json, |page| {
                    page.thing(&json, &["item", "kept whole=activities", "record"]);
                    page.line(match (alone, only_this) {
                        (false, _) => output.render(&msg!("trigger-keeps-whole-activity")),
                        (true, true) => output.render(&msg!("trigger-keeps-only-item")),
                        (true, false) => output.render(&msg!("trigger-keeps-item-without-activity")),
                    });
                });
            }
            Self::Restrict { item, kind, reason } => {
                let request = RestrictItemRequest { item_id: item.into(), kind, reason, ..Default::default() };
                (item, client.ask(request).await?.record_seq)
            }
            Self::Unrestrict { item, reason } => {
                let request = UnrestrictItemRequest { item_id: item.into(), reason, ..Default::default() };
                (item, client.ask(request).await?.record_seq)
            }
            Self::Withdraw { item, reason } => {
                let request = WithdrawItemRequest { item_id: item.into(), reason, ..Default::default() };
                (item, client.ask(request).await?.record_seq)
            }
            Self::Classify { item, class, basis } => {
                let request = ClassifyItemRequest { item_id: item.into(), class, basis, ..Default::default() };
                (item, client.ask(request).await?.record_seq)
            }
            Self::ReleaseQuarantine { item, reason } => {
                let request = ReleaseQuarantineRequest { item_id: item.into(), reason, ..Default::default() };
                let mut json = json::of(&client.decide(request).await?);
                json["item"] = item.to_string().into();
                return globals.output().thing(&json, &["item", "record", "missing"]);
            }
        };
        shown::done(globals, "item", item, record_seq)
    }
}

impl List {
    async fn show(self, globals: &Globals, client: &Client, text: String) -> Result<(), Failure> {
        let request = ListItemsRequest {
            unit_id: or_empty(self.unit),
            device_id: or_empty(self.device),
            activity_id: or_empty(self.activity),
            recorded_from_unix_ms: self.from.map(|from| from.0),
            recorded_to_unix_ms: self.to.map(|to| to.0),
            kept_until_max_unix_ms: self.due_before.map(|due| due.0),
            text,
            ..Default::default()
        };
        let (output, listed) = (globals.output(), client.list(request, self.limit).await?);
        shown::tell_of_more(globals, listed.is_cut);
        output.things(&listed.rows.iter().map(json::of).collect::<Vec<_>>(), &shown::ITEMS)?;
        shown::tell_of_lost(globals, listed.rows.iter().filter(|item| item.loss.is_some()).count());
        Ok(())
    }
}

/// An item, or a label with its value.
#[derive(Clone, Debug)]
pub(crate) enum Labelled {
    Item(ItemId),
    Label(String, String),
}

fn labelled(text: &str) -> Result<Labelled, strongroom_types::message::MessageError> {
    match text.parse::<ItemId>() {
        Ok(item) => Ok(Labelled::Item(item)),
        Err(error) if !text.contains(['=', '＝']) => Err(msg!("label-syntax-invalid", error).into_error()),
        Err(_) => parse::pair(text).map(|(name, value)| Labelled::Label(name, value)),
    }
}

async fn label(
    globals: &Globals,
    client: &Client,
    what: Vec<Labelled>,
    activity: Option<ActivityId>,
) -> Result<(), Failure> {
    let (mut items, mut labels) = (Vec::new(), Vec::new());
    for one in what {
        match one {
            Labelled::Item(item) => items.push(item),
            Labelled::Label(name, value) => labels.push((name, value)),
        }
    }
    if labels.is_empty() || items.len() + activity.iter().len() != 1 {
        return Err(Failure::usage(msg!("label-needs-target-and-value")).hint(msg!("hint-item-label-syntax")));
    }
    let (mut done, total) = (Vec::new(), labels.len());
    for (name, value) in labels {
        let partly = |error| Failure::from(error).after(done.len(), total);
        let mut json = json!({ "label": name, "value": value });
        let record = match (items.first(), &activity) {
            (Some(item), _) => {
                json["item"] = item.to_string().into();
                let request = LabelItemRequest { item_id: (*item).into(), name, value, ..Default::default() };
                client.ask(request).await.map_err(partly)?.record_seq
            }
            (None, activity) => {
                let activity_id = or_empty(activity.as_ref());
                json["activity"] = activity_id.as_str().into();
                client
                    .ask(LabelActivityRequest { activity_id, name, value, ..Default::default() })
                    .await
                    .map_err(partly)?
                    .record_seq
            }
        };
        json["record"] = record.into();
        done.push(json);
    }
    match done.as_slice() {
        [one] => globals.output().thing(one, &["item", "activity", "label", "value", "record"]),
        all => globals.output().things(all, &["item", "activity", "label", "value", "record"]),
    }
}

async fn explain(globals: &Globals, client: &Client, item: ItemId) -> Result<(), Failure> {
    let explained = client.ask(ExplainItemRequest { item_id: item.into() }).await?;
    let mut json = json::of(&explained);
    json["item"] = item.to_string().into();
    let output = globals.output();
    let columns = ["rule", "why=text_en", "kept until=until", "record"];
    if let (Format::Csv, Some(reasons)) = (output.format, json["reasons"].as_array()) {
        return output.things(reasons, &columns);
    }
    output.show(&json, |page| {
        page.thing(&json, &["item", "removed", "kept until"]);
        page.things(&json["reasons"], &columns);
    })
}

async fn history(globals: &Globals, client: &Client, item: ItemId) -> Result<(), Failure> {
    let records = client.ask(ListItemRecordsRequest { item_id: item.into() }).await?.records;
    let records: Vec<_> = records.iter().map(json::of).collect();
    globals.output().things(&records, &["seq", "when", "actor", "act", "result", "rule"])
}
