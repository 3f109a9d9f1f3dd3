//! `strongroom item`: what is kept, why and until when. Never footage, and never the end of any.

mod correct;
mod find;
mod refile;
mod shown;

use std::collections::BTreeMap;

use bytes::Bytes;
use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand};
use serde_json::json;
use strongroom_client::{Client, Failure, delete};
use strongroom_custody::keeping::{Class, RestrictionKind};
use strongroom_i18n::cell::{self, Cell, ToCell as _};
use strongroom_i18n::{columns, fields};
use strongroom_profile::words::{self, Of, Word};
use strongroom_proto::admin::ListWordsRequest;
use strongroom_proto::catalog::{
    ClassifyItemRequest, ExplainItemRequest, ExtendItemRequest, LabelActivityRequest, LabelItemRequest,
    ListItemRecordsRequest, ListItemsRequest, Record, ReleaseQuarantineRequest, RestrictItemRequest, RetentionReason,
    ShowItemRequest, TriggerItemRequest, UnrestrictItemRequest, WithdrawItemRequest,
};
use strongroom_proto::request;
use strongroom_terminal::output::Format;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown::{fetch_rows_warning_if_cut, print_change_and_record, warn_of_lost_items};
use strongroom_types::{ActivityId, DeviceId, ItemId, Message, UnitId, UnixMillis, limits, msg};

use crate::names::ItemNames;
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
        #[arg(required = true, value_parser = parse_item_or_label, value_name = "NAME=VALUE")]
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
        #[arg(long, value_parser = parse::parse_period_end, value_name = "TIME")]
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
        #[arg(long, value_name = "RECORD", value_parser = parse::parse_record_number)]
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
    #[arg(long, value_parser = parse::parse_period_end, value_name = "TIME")]
    to: Option<UnixMillis>,
    #[arg(long, value_parser = parse::parse_period_end, value_name = "TIME")]
    due_before: Option<UnixMillis>,
    #[arg(long, default_value_t = 100, value_name = "COUNT")]
    limit: usize,
}

impl Item {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let usual =
            if matches!(self, Self::ReleaseQuarantine { .. }) { UsualRole::Custodian } else { UsualRole::Legal };
        let client = globals.connect_client(usual)?;
        let (item, record_seq) = match self {
            Self::Show { item } => {
                let shown = client.ask(ShowItemRequest { item_id: item.into() }).await?;
                let item = shown.item.unwrap_or_default();
                return shown::show_item(globals, &item, &ItemNames::fetch(globals, &client, [&item.item_id]).await);
            }
            Self::List(list) => return list.print_items(globals, &client, String::new()).await,
            Self::Search { text, list } => return list.print_items(globals, &client, text).await,
            Self::Find(find) => return find.search_and_print(globals, &client).await,
            Self::Count(count) => return count.print_daily_counts(globals, &client).await,
            Self::Due(due) => return due.print_due_items(globals, &client).await,
            Self::Misfiled(misfiled) => return misfiled.print_items(globals, &client).await,
            Self::Refile(refile) => return refile.sign_and_submit(globals, &client).await,
            Self::CorrectCamera(correct) => return correct.sign_and_submit(globals, &client).await,
            Self::Uploads => return find::print_unfinished_uploads(globals, &client).await,
            Self::Explain { item } => return explain_retention(globals, &client, item).await,
            Self::History { item } => return print_history(globals, &client, item).await,
            Self::Delete { item } => {
                let context = globals.load_context()?;
                return Err(delete::request_delete_for_refusal(
                    &context,
                    globals.choose_identity(&context, UsualRole::Legal),
                    item,
                )
                .await?);
            }
            Self::Label { what, activity } => return set_labels(globals, &client, what, activity).await,
            Self::Correct(correct) => return correct.run(globals, &client).await,
            Self::Extend { item, until, reason } => {
                let request = request!(ExtendItemRequest { item_id: item, until_unix_ms: until, reason });
                (item, client.ask(request).await?.record_seq)
            }
            Self::Trigger { item, code, basis, only_this } => {
                let kept = client.ask(request!(TriggerItemRequest { item_id: item, code, basis, only_this })).await?;
                return globals.output().print_json_or_text(
                    &cells::json_with_extra_key(&kept, "item", item.to_string()),
                    |page| {
                        page.write_fields(
                        fields![item, kept_whole: kept.activity_ids, record: cell::record_from_wire(kept.record_seq)],
                    );
                        page.write_message(match (kept.activity_ids.is_empty(), only_this) {
                            (false, _) => msg!("trigger-keeps-whole-activity"),
                            (true, true) => msg!("trigger-keeps-only-item"),
                            (true, false) => msg!("trigger-keeps-item-without-activity"),
                        });
                    },
                );
            }
            Self::Restrict { item, kind, reason } => {
                let request = request!(RestrictItemRequest { item_id: item, kind, reason });
                let answer = client.ask(request).await?;
                return globals.output().print_json_or_text(&cells::json_with_extra_key(&answer, "item", item.to_string()), |page| {
                    page.write_fields(
                        fields![item, record: cell::record_from_wire(answer.record_seq), also_restricted: answer.also_item_ids],
                    );
                });
            }
            Self::Unrestrict { item, kind, record, reason } => {
                let closed = fetch_restricted_siblings(&client, item).await;
                let request = request!(UnrestrictItemRequest { item_id: item, kind, reason });
                let request = UnrestrictItemRequest { restriction_record_seq: record, ..request };
                let answer = effect::preview_and_call_unsigned(globals, &client, request).await?;
                let also_opened = filter_by_restriction(&client, closed, str::is_empty).await;
                let mut json = cells::json_with_extra_key(&answer, "item", item.to_string());
                json["also_items"] = also_opened.iter().map(hex::encode).collect();
                return globals.output().print_json_or_text(&json, |page| {
                    let still_restricted = !answer.restrictions.is_empty();
                    page.write_fields(
                        fields![item, record: cell::record_from_wire(answer.record_seq), also_opened, still_restricted],
                    );
                    page.write_table_if_any(&answer.restrictions, &shown::restriction_columns());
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
                (item, effect::preview_and_call_unsigned(globals, &client, request).await?.record_seq)
            }
            Self::ReleaseQuarantine { item, reason } => {
                let request = request!(ReleaseQuarantineRequest { item_id: item, reason });
                let answer = effect::preview_and_call_signed(globals, &client, request).await?;
                return globals.output().print_json_or_text(
                    &cells::json_with_extra_key(&answer, "item", item.to_string()),
                    |page| {
                        let missing = cell::messages_from_wire(&answer.missing, &answer.missing_typed);
                        page.write_fields(fields![item, record: cell::record_from_wire(answer.record_seq), missing]);
                    },
                );
            }
        };
        print_change_and_record(globals, "item", item, record_seq)
    }
}

impl List {
    async fn print_items(self, globals: &Globals, client: &Client, text: String) -> Result<(), Failure> {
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
        let mut fetching = std::pin::pin!(fetch_rows_warning_if_cut(globals, client, request, self.limit));
        let items = match tokio::time::timeout(SCAN_TOLD_AFTER, &mut fetching).await {
            Ok(items) => items?,
            Err(_) => {
                if is_scan {
                    globals.output().warn(msg!("item-search-scans"));
                }
                fetching.await?
            }
        };
        let names = ItemNames::fetch(globals, client, items.iter().map(|item| &item.item_id)).await;
        globals.output().print_rows(&items, &names.append_name_column(shown::list_columns(), |it| &it.item_id))?;
        warn_of_lost_items(globals, items.iter().filter(|item| item.loss.is_some()).count());
        Ok(())
    }
}

/// An item, or a label with its value.
#[derive(Clone, Debug)]
pub(crate) enum Labelled {
    Item(ItemId),
    Label(String, String),
}

fn parse_item_or_label(text: &str) -> Result<Labelled, strongroom_types::message::MessageError> {
    match text.parse::<ItemId>() {
        Ok(item) => Ok(Labelled::Item(item)),
        Err(error) if !text.contains(['=', '＝']) => Err(msg!("label-syntax-invalid", error).into_error()),
        Err(_) => parse::parse_name_and_value(text).map(|(name, value)| Labelled::Label(name, value)),
    }
}

struct LabelSet {
    name: String,
    value: String,
    record: u64,
}

/// The other restricted items of an item's recording. A failure is left to the step that follows.
async fn fetch_restricted_siblings(client: &Client, item: ItemId) -> Vec<Bytes> {
    let shown = client.ask(ShowItemRequest { item_id: item.into() }).await.ok().and_then(|shown| shown.item);
    let others = shown.unwrap_or_default().recording_item_ids;
    filter_by_restriction(client, others, |restriction| !restriction.is_empty()).await
}

/// The items that can be shown, and whose strongest restriction fits.
async fn filter_by_restriction(client: &Client, items: Vec<Bytes>, fits: fn(&str) -> bool) -> Vec<Bytes> {
    let mut found = Vec::new();
    for item_id in items {
        let shown = client.ask(ShowItemRequest { item_id }).await.ok().and_then(|shown| shown.item);
        found.extend(shown.filter(|item| fits(&item.restriction)).map(|item| item.item_id));
    }
    found
}

async fn set_labels(
    globals: &Globals,
    client: &Client,
    what: Vec<Labelled>,
    activity: Option<ActivityId>,
) -> Result<(), Failure> {
    let mut items = Vec::new();
    let mut labels = Vec::new();
    for one in what {
        match one {
            Labelled::Item(item) => items.push(item),
            Labelled::Label(name, value) => labels.push((name, value)),
        }
    }
    if labels.is_empty() || items.len() + activity.iter().len() != 1 {
        return Err(Failure::usage(msg!("label-needs-target-and-value")).or_hint(msg!("hint-item-label-syntax")));
    }
    let known = if labels.iter().all(|(name, _)| words::looks_like_code(name)) {
        Vec::new()
    } else {
        fetch_label_words(client).await
    };
    // A refusal names the label as it was typed last, which the person knows, and not by its code.
    let spellings: BTreeMap<_, _> =
        labels.iter().map(|(name, _)| (words::stored_label_name(&known, name), name)).collect();
    let respelled =
        labels.iter().map(|(name, value)| (spellings[&words::stored_label_name(&known, name)].clone(), value.clone()));
    parse::collect_unique_pairs(respelled)?;
    let item = items.first();
    let total = labels.len();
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
        let record = answer.map_err(|error| Failure::from(error).with_partial_progress(rows.len(), total))?;
        rows.push(LabelSet { name, value, record });
    }
    let columns = columns![it: LabelSet;
        item: item, activity: activity, label: cell::agency_word(&[Of::Label], &it.name), value,
        record: Cell::Record(it.record),
    ];
    let (key, target) = item.map_or_else(|| ("activity", activity.to_cell()), |item| ("item", item.to_cell()));
    let json =
        |it: &LabelSet| json!({ key: target.to_json(), "label": it.name, "value": it.value, "record": it.record });
    match rows.as_slice() {
        [one] => globals.output().print_json_or_text(&json(one), |page| page.write_fields(columns.fields_of_row(one))),
        all => globals.output().print_rows_with_json(&all.iter().map(json).collect(), all, &columns),
    }
}

/// The words under which the cluster takes a label besides its code. Where it cannot be asked, those of every agency.
async fn fetch_label_words(client: &Client) -> Vec<Word> {
    let agencies = client.ask(ListWordsRequest {}).await.map(|listed| listed.agencies).unwrap_or_default();
    let own = agencies.into_iter().flat_map(|agency| agency.words).filter(|word| word.of == Of::Label.name());
    let own = own.map(|word| Word { of: Of::Label, code: word.code, words: word.words, others: Vec::new() });
    // The search and an item's name read these as one label, also where a profile has neither.
    let read_alike = [("party", "当事人"), ("place", "地点")];
    let read_alike = read_alike.map(|(code, words)| Word {
        of: Of::Label,
        code: code.into(),
        words: words.into(),
        others: Vec::new(),
    });
    own.chain(words::common_words()).chain(read_alike).collect()
}

/// Explains the start of an item's minimum retention, where that is shortly after its seal.
async fn describe_late_retention_start(client: &Client, item: ItemId) -> Option<Message> {
    let item = client.ask(ShowItemRequest { item_id: item.into() }).await.ok()?.item?;
    let margin_ms = item.retention_start_unix_ms.saturating_sub(item.sealed_at_unix_ms);
    (1..=2 * limits::CLOCK_GAP_MS_MAX).contains(&margin_ms).then(|| msg!("retention-starts-with-margin"))
}

async fn explain_retention(globals: &Globals, client: &Client, item: ItemId) -> Result<(), Failure> {
    let explained = client.ask(ExplainItemRequest { item_id: item.into() }).await?;
    let output = globals.output();
    let columns = columns![it: RetentionReason;
        rule, why: cell::message_from_wire(&it.text_en, &it.text_en_typed), kept_until: cells::retention_reason_end_cell(it),
        record: cell::record_from_wire(it.record_seq), open_question: it.waits,
    ];
    if output.format == Format::Csv {
        return output.print_rows(&explained.reasons, &columns);
    }
    let margin = if output.format == Format::Text { describe_late_retention_start(client, item).await } else { None };
    output.print_json_or_text(&cells::json_with_extra_key(&explained, "item", item.to_string()), |page| {
        let removed = cell::list(&explained.removed, shown::removal_cell);
        let kept_until = cells::kept_until(explained.kept_until_unix_ms, explained.waits);
        page.write_fields(fields![item, removed, kept_until]);
        page.write_table_if_any(&explained.reasons, &columns);
        margin.into_iter().for_each(|remark| page.write_message(remark));
    })
}

async fn print_history(globals: &Globals, client: &Client, item: ItemId) -> Result<(), Failure> {
    let records = client.ask(ListItemRecordsRequest { item_id: item.into() }).await?.records;
    let columns = columns![it: Record;
        seq: Cell::Record(it.seq), when: cell::time(it.wall_unix_ms), actor, act: cell::code("act", &it.act),
        result: cell::code("result", &it.result), rule,
    ];
    globals.output().print_rows(&records, &columns)
}
