//! `strongroom item`: what is kept, why and until when. Never footage, and never the end of any.

mod correct;
mod find;
mod refile;
mod shown;

use bytes::Bytes;
use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand};
use serde_json::json;
use strongroom_client::{Client, Failure, delete};
use strongroom_custody::keeping::{Class, RestrictionKind};
use strongroom_i18n::cell::{self, Cell, ToCell as _};
use strongroom_i18n::{columns, fields};
use strongroom_profile::words::Of;
use strongroom_proto::catalog::{
    ClassifyItemRequest, ExplainItemRequest, ExtendItemRequest, LabelActivityRequest, LabelItemRequest,
    ListItemRecordsRequest, ListItemsRequest, Record, ReleaseQuarantineRequest, RestrictItemRequest, RetentionReason,
    ShowItemRequest, TriggerItemRequest, UnrestrictItemRequest, WithdrawItemRequest,
};
use strongroom_proto::request;
use strongroom_terminal::output::Format;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown::{done, fetch, tell_of_lost};
use strongroom_types::{ActivityId, DeviceId, ItemId, UnitId, UnixMillis, msg};

use crate::{cells, effect};

/// A search that takes longer says why.
const SCAN_TOLD_AFTER: std::time::Duration = std::time::Duration::from_secs(3);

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
    Correct(correct::Correct),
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
        #[arg(long, value_name = "KIND",
            value_parser = PossibleValuesParser::new(RestrictionKind::ALL.map(RestrictionKind::name)))]
        kind: Option<String>,
        #[arg(long, value_name = "RECORD")]
        record: Option<u64>,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Classify {
        item: ItemId,
        #[arg(value_parser = PossibleValuesParser::new(Class::ALL.map(Class::name)))]
        class: String,
        #[arg(long, value_name = "TEXT")]
        basis: String,
        #[arg(long)]
        lift: bool,
    },
    ReleaseQuarantine {
        item: ItemId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Misfiled(refile::Misfiled),
    Refile(refile::Refile),
    CorrectCamera(refile::CorrectCamera),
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
        let usual =
            if matches!(self, Self::ReleaseQuarantine { .. }) { UsualRole::Custodian } else { UsualRole::Legal };
        let client = globals.client(usual)?;
        let (item, record_seq) = match self {
            Self::Show { item } => {
                let shown = client.ask(ShowItemRequest { item_id: item.into() }).await?;
                return shown::show(globals, &shown.item.unwrap_or_default());
            }
            Self::List(list) => return list.show(globals, &client, String::new()).await,
            Self::Search { text, list } => return list.show(globals, &client, text).await,
            Self::Find(find) => return find.show(globals, &client).await,
            Self::Count(count) => return count.show(globals, &client).await,
            Self::Due(due) => return due.show(globals, &client).await,
            Self::Misfiled(misfiled) => return misfiled.show(globals, &client).await,
            Self::Refile(refile) => return refile.sign(globals, &client).await,
            Self::CorrectCamera(correct) => return correct.sign(globals, &client).await,
            Self::Uploads => return find::uploads(globals, &client).await,
            Self::Explain { item } => return explain(globals, &client, item).await,
            Self::History { item } => return history(globals, &client, item).await,
            Self::Delete { item } => {
                let context = globals.context()?;
                return Err(delete::attempt(&context, globals.identity_in(&context, UsualRole::Legal), item).await?);
            }
            Self::Label { what, activity } => return label(globals, &client, what, activity).await,
            Self::Correct(correct) => return correct.run(globals, &client).await,
            Self::Extend { item, until, reason } => {
                let request = request!(ExtendItemRequest { item_id: item, until_unix_ms: until, reason });
                (item, client.ask(request).await?.record_seq)
            }
            Self::Trigger { item, code, basis, only_this } => {
                let kept = client.ask(request!(TriggerItemRequest { item_id: item, code, basis, only_this })).await?;
                return globals.output().show(&cells::json_with(&kept, "item", item.to_string()), |page| {
                    page.fields(fields![item, kept_whole: kept.activity_ids, record: cell::record(kept.record_seq)]);
                    page.print(match (kept.activity_ids.is_empty(), only_this) {
                        (false, _) => msg!("trigger-keeps-whole-activity"),
                        (true, true) => msg!("trigger-keeps-only-item"),
                        (true, false) => msg!("trigger-keeps-item-without-activity"),
                    });
                });
            }
            Self::Restrict { item, kind, reason } => {
                let request = request!(RestrictItemRequest { item_id: item, kind, reason });
                client.refuse_replacing_restriction(&request).await?;
                let answer = client.ask(request).await?;
                return globals.output().show(&cells::json_with(&answer, "item", item.to_string()), |page| {
                    page.fields(
                        fields![item, record: cell::record(answer.record_seq), also_restricted: answer.also_item_ids],
                    );
                });
            }
            Self::Unrestrict { item, kind, record, reason } => {
                let closed = restricted_with(&client, item).await;
                let request = request!(UnrestrictItemRequest { item_id: item, kind, reason });
                let request = UnrestrictItemRequest { restriction_record_seq: record, ..request };
                let answer = effect::ask(globals, &client, request).await?;
                let also_opened = those_with(&client, closed, str::is_empty).await;
                let mut json = cells::json_with(&answer, "item", item.to_string());
                json["also_items"] = also_opened.iter().map(hex::encode).collect();
                return globals.output().show(&json, |page| {
                    let still_restricted = !answer.restrictions.is_empty();
                    page.fields(fields![item, record: cell::record(answer.record_seq), also_opened, still_restricted]);
                    page.sublist(&answer.restrictions, &shown::restrictions());
                });
            }
            Self::Withdraw { item, reason } => {
                (item, client.ask(request!(WithdrawItemRequest { item_id: item, reason })).await?.record_seq)
            }
            Self::Classify { item, class, basis, lift } => {
                let request = match lift {
                    true => request!(ClassifyItemRequest { item_id: item, lifted_class: class, basis }),
                    false => request!(ClassifyItemRequest { item_id: item, class, basis }),
                };
                client.refuse_replacing_class(&request).await?;
                (item, effect::ask(globals, &client, request).await?.record_seq)
            }
            Self::ReleaseQuarantine { item, reason } => {
                let request = request!(ReleaseQuarantineRequest { item_id: item, reason });
                let answer = effect::decide(globals, &client, request).await?;
                return globals.output().show(&cells::json_with(&answer, "item", item.to_string()), |page| {
                    let missing = cell::sentences(&answer.missing, &answer.missing_typed);
                    page.fields(fields![item, record: cell::record(answer.record_seq), missing]);
                });
            }
        };
        done(globals, "item", item, record_seq)
    }
}

impl List {
    async fn show(self, globals: &Globals, client: &Client, text: String) -> Result<(), Failure> {
        let is_scan = !text.is_empty();
        let request = request!(ListItemsRequest {
            unit_id: self.unit,
            device_id: self.device,
            activity_id: self.activity,
            recorded_from_unix_ms: self.from,
            recorded_to_unix_ms: self.to,
            kept_until_max_unix_ms: self.due_before,
            text
        });
        let mut fetching = std::pin::pin!(fetch(globals, client, request, self.limit));
        let items = match tokio::time::timeout(SCAN_TOLD_AFTER, &mut fetching).await {
            Ok(items) => items?,
            Err(_) => {
                if is_scan {
                    globals.output().warn(msg!("item-search-scans"));
                }
                fetching.await?
            }
        };
        globals.output().rows(&items, &shown::list())?;
        tell_of_lost(globals, items.iter().filter(|item| item.loss.is_some()).count());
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

struct LabelSet {
    name: String,
    value: String,
    record: u64,
}

/// The other restricted items of an item's recording. A failure is left to the step that follows.
async fn restricted_with(client: &Client, item: ItemId) -> Vec<Bytes> {
    let shown = client.ask(ShowItemRequest { item_id: item.into() }).await.ok().and_then(|shown| shown.item);
    let others = shown.unwrap_or_default().recording_item_ids;
    those_with(client, others, |restriction| !restriction.is_empty()).await
}

/// The items that can be shown, and whose strongest restriction fits.
async fn those_with(client: &Client, items: Vec<Bytes>, fits: fn(&str) -> bool) -> Vec<Bytes> {
    let mut found = Vec::new();
    for item_id in items {
        let shown = client.ask(ShowItemRequest { item_id }).await.ok().and_then(|shown| shown.item);
        found.extend(shown.filter(|item| fits(&item.restriction)).map(|item| item.item_id));
    }
    found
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
    parse::once(labels.clone())?;
    let (item, total) = (items.first(), labels.len());
    let mut rows: Vec<LabelSet> = Vec::new();
    for (name, value) in labels {
        let answer = match item {
            Some(item) => {
                let request = request!(LabelItemRequest { item_id: item, name: &name, value: &value });
                client.ask(request).await.map(|answer| answer.record_seq)
            }
            None => {
                let request =
                    request!(LabelActivityRequest { activity_id: activity.clone(), name: &name, value: &value });
                client.ask(request).await.map(|answer| answer.record_seq)
            }
        };
        let record = answer.map_err(|error| Failure::from(error).after(rows.len(), total))?;
        rows.push(LabelSet { name, value, record });
    }
    let columns = columns![it: LabelSet;
        item: item, activity: activity, label: cell::word(&[Of::Label], &it.name), value,
        record: Cell::Record(it.record),
    ];
    let (key, target) = item.map_or_else(|| ("activity", activity.to_cell()), |item| ("item", item.to_cell()));
    let json = |it: &LabelSet| json!({ key: target.json(), "label": it.name, "value": it.value, "record": it.record });
    match rows.as_slice() {
        [one] => globals.output().show(&json(one), |page| page.fields(columns.of(one))),
        all => globals.output().rows_as(&all.iter().map(json).collect(), all, &columns),
    }
}

async fn explain(globals: &Globals, client: &Client, item: ItemId) -> Result<(), Failure> {
    let explained = client.ask(ExplainItemRequest { item_id: item.into() }).await?;
    let output = globals.output();
    let columns = columns![it: RetentionReason;
        rule, why: cell::sentence(&it.text_en, &it.text_en_typed), kept_until: cells::reason_end(it),
        record: cell::record(it.record_seq), open_question: it.waits,
    ];
    if output.format == Format::Csv {
        return output.rows(&explained.reasons, &columns);
    }
    output.show(&cells::json_with(&explained, "item", item.to_string()), |page| {
        let removed = cell::list(&explained.removed, shown::removed);
        let kept_until = cells::kept_until(explained.kept_until_unix_ms, explained.waits);
        page.fields(fields![item, removed, kept_until]);
        page.sublist(&explained.reasons, &columns);
    })
}

async fn history(globals: &Globals, client: &Client, item: ItemId) -> Result<(), Failure> {
    let records = client.ask(ListItemRecordsRequest { item_id: item.into() }).await?.records;
    let columns = columns![it: Record;
        seq: Cell::Record(it.seq), when: cell::time(it.wall_unix_ms), actor, act: cell::code("act", &it.act),
        result: cell::code("result", &it.result), rule,
    ];
    globals.output().rows(&records, &columns)
}
