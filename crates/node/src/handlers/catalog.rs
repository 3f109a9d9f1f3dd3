//! The catalogue: which items are kept, why and until when. It never returns footage.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message as _;
use strongroom_custody::{
    base::cluster::newest_first_key,
    disposal::{self, removal},
    field::{long_term, naming::ItemNamer, unassigned},
    ingest::quarantine,
    item::{
        self, EarlierDescription, ITEMS, ITEMS_BY_UNIT, ItemRow, LabelValue, RECORDS_BY_ITEM,
        index::{self, ITEMS_BY_DEVICE, ITEMS_BY_TIME, Period, RecordedItem},
        sm3,
        tombstone::{self, RemovedItem, Tombstone},
    },
    keeping::{
        self, Class, RestrictionKind,
        shared::{self, ACTIVITY_ITEMS},
        transfer::{check_rights_over_item, check_rights_over_item_of_unit},
        withdrawal,
    },
    registers::equipment::DEVICES,
    request::viewed,
    retention::{self, ExplainedReasonToKeep, ReasonsToKeep},
    search::{
        self,
        card::IndexPosition,
        due,
        filing::{self, ITEMS_BY_AGE},
    },
};
use strongroom_i18n::Lang;
use strongroom_proto::{catalog::*, ingest::MediaFacts as WireFacts};
use strongroom_types::{ActivityId, Cite, MediaType, media_facts::MediaFacts, rows::MemoryRows};

use super::{
    masking,
    page::{self, OfUnit},
    prelude::*,
    record, recording,
};

service! { catalog_service_server::CatalogService, caller, asked;
    show_item(ShowItemRequest) => {
        let id = parse_item_id(&asked.item_id)?;
        caller.read_authorized(Reading::for_item(Act::ItemShow, id), id, show_item).await?
    };
    list_items(ListItemsRequest) => caller.read_authorized(Act::ItemList, asked, list_items).await?;
    explain_item(ExplainItemRequest) => {
        let id = parse_item_id(&asked.item_id)?;
        caller.read_authorized(Reading::for_item(Act::ItemExplain, id), id, explain_item_retention).await?
    };
    list_item_records(ListItemRecordsRequest) => {
        let id = parse_item_id(&asked.item_id)?;
        caller.read_authorized(Reading::for_item(Act::ItemRecords, id), id, list_item_records).await?
    };
    trigger_item(TriggerItemRequest) => {
        let item = parse_item_id(&asked.item_id)?;
        let whole_activity = !asked.only_this;
        let command = TriggerItem { item, code: asked.code, basis: asked.basis, whole_activity };
        let record_seq = caller.commit_for_record_seq(command).await?;
        let rows = caller.rows_without_access_check().await?;
        let activities = match whole_activity {
            true => shared::all_activities_of_item(&*rows, item, &item::read_sealed(&*rows, item)?)?,
            false => BTreeSet::new(),
        };
        Response { record_seq, activity_ids: to_strings(&activities) }
    };
    restrict_item(RestrictItemRequest) => {
        let item = parse_item_id(&asked.item_id)?;
        let kind = Some(parse_restriction_kind(&asked.kind)?);
        let record_seq = caller.commit_for_record_seq(RestrictItem { item, kind, reason: asked.reason }).await?;
        let also_item_ids = caller.read_authorized(Act::ItemShow, (item, RecordSeq(record_seq)), recording::members_sharing_restriction).await?;
        Response { record_seq, also_item_ids }
    };
    unrestrict_item(UnrestrictItemRequest) => lift_restriction(caller, asked).await?;
    classify_item(ClassifyItemRequest) records parse_classify_command(asked)?;
    list_misfiled(ListMisfiledRequest) => caller.read_authorized(Act::RefilingList, asked, super::refiling::list_misfiled_items).await?;
    correct_camera(CorrectCameraRequest) => super::refiling::correct_camera(caller, asked).await?;
    refile_items(RefileItemsRequest) => super::refiling::sign_refiling(caller, asked).await?;
    release_quarantine(ReleaseQuarantineRequest) => {
        let item = parse_item_id(&asked.item_id)?;
        let record_seq = caller.commit_for_record_seq(ReleaseQuarantine { item, reason: asked.reason }).await?;
let missing = quarantine::describe_missing_releases(&*caller.rows_without_access_check().await?, item)?;
        Response { record_seq, missing: typed::messages_to_english(&missing), missing_typed: typed::messages_to_wire(&missing) }
    };
}

async fn lift_restriction(caller: Caller, asked: UnrestrictItemRequest) -> Result<UnrestrictItemResponse, Stop> {
    let item = parse_item_id(&asked.item_id)?;
    let reason = asked.reason;
    let kind = (!asked.kind.is_empty()).then(|| parse_restriction_kind(&asked.kind)).transpose()?;
    let command: Command = match (kind, asked.restriction_record_seq.map(RecordSeq)) {
        (None, None) => RestrictItem { item, kind, reason }.into(),
        (kind, record) => LiftRestriction { item, kind, record, reason }.into(),
    };
    let record_seq = caller.commit_for_record_seq(command).await?;
    let left = |look: &ReadContext<'_>, item| {
        recording::restrictions_to_wire(look, &keeping::protection_in_effect(look.rows, item)?)
    };
    Ok(UnrestrictItemResponse { record_seq, restrictions: caller.read_authorized(Act::ItemShow, item, left).await? })
}

fn parse_classify_command(asked: ClassifyItemRequest) -> Result<ClassifyItem, Refusal> {
    let lifts = !asked.lifted_class.is_empty();
    if lifts && !asked.class.is_empty() {
        return Err(Refusal::invalid(msg!("class-set-and-lifted")));
    }
    let (field, name) = if lifts { ("lifted_class", &asked.lifted_class) } else { ("class", &asked.class) };
    let item = parse_item_id(&asked.item_id)?;
    let names = Class::ALL.map(Class::name);
    Ok(ClassifyItem {
        item,
        class: convert::parse_choice_by_name(field, name, Class::from_name, &names)?,
        basis: asked.basis,
        lifts,
    })
}

fn parse_item_id(bytes: &Bytes) -> Result<ItemId, Refusal> {
    convert::parse_fixed_bytes("item_id", bytes)
}

fn parse_restriction_kind(kind: &str) -> Result<RestrictionKind, Refusal> {
    convert::parse_choice_by_name(
        "kind",
        kind,
        RestrictionKind::from_name,
        &RestrictionKind::ALL.map(RestrictionKind::name),
    )
}

fn show_item(look: &ReadContext<'_>, id: ItemId) -> Result<ShowItemResponse, Stop> {
    let item = match read_removal_tombstone(look, id)? {
        Some(gone) => removed_item_to_wire(look, id, &gone),
        None => {
            let row = read_item_in_own_unit(look, id)?;
            let item = item_to_wire(look, &ReasonsToKeep::load(look.rows)?, &mut ItemNamer::default(), id, &row)?;
            let hides = are_item_texts_hidden(look, id)?;
            let prompts = if hides { Vec::new() } else { long_term::open_prompts_of_item(look.rows, id, &row)? };
            let derived_item_ids =
                item::derived::items_derived_from(look.rows, id)?.into_iter().map(Into::into).collect();
            let alone = unassigned::status_if_unassigned(look.rows, id, &row, look.now()?)?
                .filter(|alone| alone.ingest_due.is_some());
            let ingest_due_unix_ms = alone.as_ref().and_then(|alone| alone.ingest_due).map(|due| due.0);
            let ingest = text_or_empty(alone.map(|alone| alone.ingest.name()));
            Item {
                archives: super::archive::item_archive_states(look.rows, id)?,
                derived_item_ids,
                recording_item_ids: item_ids_to_wire(&recording::other_accessible_members(look, id)?),
                ingest_due_unix_ms,
                ingest,
                prompts: prompts.into_iter().map(prompt_to_wire).collect(),
                ..item
            }
        }
    };
    Ok(ShowItemResponse { item: Some(item) })
}

pub(super) fn prompt_to_wire(prompt: long_term::TriggerPrompt) -> Prompt {
    let long_term::TriggerPrompt { code, words, rule, article, command, dismissal, disc } = prompt;
    Prompt { trigger: code, words, rule, article, command, dismissal, disc }
}

fn explain_item_retention(look: &ReadContext<'_>, id: ItemId) -> Result<ExplainItemResponse, Stop> {
    let (reasons, until, removed) = match read_removal_tombstone(look, id)? {
        Some(gone) => explain_inherited_obligations(look, id, &gone)?,
        None => {
            let row = read_item_in_own_unit(look, id)?;
            let kept = retention::reasons_to_keep(look.rows, id, &row)?;
            let until = retention::effective_until(&kept);
            (recording::explain_reasons_to_keep_masked(look, (id, &row), kept)?, until, None)
        }
    };
    Ok(ExplainItemResponse {
        waits: reasons.iter().any(|one| one.waits),
        reasons: reasons.into_iter().map(reason_to_wire).collect(),
        kept_until_unix_ms: until.map(|until| until.0),
        removed,
    })
}

pub(super) fn reason_to_wire(reason: ExplainedReasonToKeep) -> RetentionReason {
    RetentionReason {
        rule: reason.rule,
        text_zh: if reason.text_zh.is_empty() { Lang::Zh.render(&reason.message) } else { reason.text_zh },
        text_en: reason.text_en,
        text_en_typed: typed::message_to_wire(&reason.message),
        until_unix_ms: reason.until.map(|until| until.0),
        record_seq: reason.seq.0,
        waits: reason.waits,
    }
}

/// The item, if the caller's unit covers it.
fn read_item_in_own_unit(look: &ReadContext<'_>, id: ItemId) -> Result<ItemRow, Stop> {
    let row = item::read_sealed(look.rows, id)?;
    check_rights_over_item(look.rows, &look.principal, id, &row)?;
    Ok(row)
}

/// The tombstone of an item that was removed to a classified carrier, if the caller's unit covers it.
fn read_removal_tombstone(look: &ReadContext<'_>, id: ItemId) -> Result<Option<Box<RemovedItem>>, Stop> {
    let Some(Tombstone::Removed(gone)) = tombstone::read_tombstone(look.rows, id)? else { return Ok(None) };
    check_rights_over_item_of_unit(look.rows, &look.principal, id, &gone.unit)?;
    Ok(Some(gone))
}

/// A removed item as callers see it: digests, and where it is now. Only roles that may see restricted items learn who
/// received it.
fn removed_item_to_wire(look: &ReadContext<'_>, id: ItemId, gone: &RemovedItem) -> Item {
    Item {
        item_id: id.into(),
        device_id: gone.device.to_string(),
        unit_id: gone.unit.to_string(),
        size_bytes: gone.original.size_bytes,
        blake3: gone.original.blake3.into(),
        sha256: gone.original.sha256.into(),
        sealed_at_unix_ms: gone.sealed_at.0,
        record_seq: gone.sealed_by.0,
        retention_start_unix_ms: gone.retention.start.0,
        profile: format!("{}@{}", gone.retention.profile, gone.retention.version),
        removed: Some(removal_details_to_wire(look, gone)),
        ..Item::default()
    }
}

fn removal_details_to_wire(look: &ReadContext<'_>, gone: &RemovedItem) -> Removed {
    let sees = keeping::may_see_restricted_text(&look.principal);
    Removed {
        removal_id: gone.removal.to_string(),
        carrier: gone.carrier.clone(),
        organ: gone.organ.clone(),
        receiver: if sees { gone.receiver.clone() } else { String::new() },
        removed_unix_ms: gone.removed_at.0,
        record_seq: gone.removed_by.0,
    }
}

type Explained = (Vec<ExplainedReasonToKeep>, Option<UnixMillis>, Option<Removed>);

/// The obligations that passed to the receiver of a removed item: every reason to keep it at the time of removal.
fn explain_inherited_obligations(look: &ReadContext<'_>, id: ItemId, gone: &RemovedItem) -> Result<Explained, Stop> {
    let listed = removal::removal_items(look.rows, gone.removal)?;
    let obligations = listed.into_iter().find(|(item, _)| *item == id).map(|(_, row)| row.obligations);
    let sees = keeping::may_see_restricted_text(&look.principal);
    let shown = if sees { obligations.unwrap_or_default() } else { Vec::new() };
    let reasons: Vec<_> = shown
        .into_iter()
        .map(|one| ExplainedReasonToKeep {
            rule: one.rule,
            text_zh: one.text_zh,
            message: Message::english_prose(&one.text_en),
            text_en: one.text_en,
            until: one.until,
            seq: one.seq,
            waits: false,
        })
        .collect();
    let until = reasons.iter().map(|one| one.until).collect::<Option<Vec<_>>>().and_then(|all| all.into_iter().max());
    Ok((reasons, until, Some(removal_details_to_wire(look, gone))))
}

/// The filters of an item list.
struct Filter {
    device: Option<DeviceId>,
    activity: Option<ActivityId>,
    period: Period,
    /// In lower case; empty matches everything.
    text: String,
    /// A whole file name, or the beginning of an id; empty matches everything.
    name: String,
}

impl Filter {
    fn parse(asked: &ListItemsRequest) -> Result<Self, Refusal> {
        Ok(Self {
            device: convert::parse_optional_text("device_id", &asked.device_id)?,
            activity: convert::parse_optional_text("activity_id", &asked.activity_id)?,
            period: Period {
                from: convert::parse_optional_instant("recorded_from_unix_ms", asked.recorded_from_unix_ms)?,
                to: convert::parse_optional_instant("recorded_to_unix_ms", asked.recorded_to_unix_ms)?,
            },
            text: asked.text.to_lowercase(),
            name: asked.name.clone(),
        })
    }

    /// With `hides`, nothing that people wrote counts: a match would tell it.
    fn matches_item(&self, id: ItemId, row: &ItemRow, activities: &[ActivityId], hides: bool) -> bool {
        let about = &row.description;
        let is_called =
            || (!hides && about.file_name == self.name) || id.to_string().starts_with(&self.name.to_lowercase());
        self.device.as_ref().is_none_or(|device| about.device == *device)
            && self.activity.as_ref().is_none_or(|activity| activities.contains(activity))
            && self.period.overlaps(&RecordedItem::from_row(id, row))
            && (self.name.is_empty() || is_called())
            && (self.text.is_empty()
                || self.matches_identifiers(id, row, activities)
                || (!hides && self.matches_names_or_labels(row)))
    }

    fn query_text_occurs_in(&self, text: &str) -> bool {
        text.to_lowercase().contains(&self.text)
    }

    fn matches_identifiers(&self, id: ItemId, row: &ItemRow, activities: &[ActivityId]) -> bool {
        self.query_text_occurs_in(&id.to_string())
            || self.query_text_occurs_in(&row.original.blake3.to_string())
            || self.query_text_occurs_in(&row.original.sha256.to_string())
            || self.query_text_occurs_in(row.description.device.as_str())
            || activities.iter().any(|activity| self.query_text_occurs_in(activity.as_str()))
    }

    fn matches_names_or_labels(&self, row: &ItemRow) -> bool {
        self.query_text_occurs_in(&row.description.file_name)
            || row.statements.iter().any(|statement| self.query_text_occurs_in(&statement.file_name))
            || row
                .labels
                .values()
                .filter_map(|values| values.last())
                .any(|label| self.query_text_occurs_in(&label.value))
    }
}

/// Newest first within a unit, by seal time. A list filtered by period, without device or activity, is ordered by the
/// start of the recording, and one that is filtered only by the end of retention by the start of that.
fn list_items(look: &ReadContext<'_>, asked: ListItemsRequest) -> Result<ListItemsResponse, Stop> {
    let filter = Filter::parse(&asked)?;
    let unit = OfUnit::requested_or_own(look, &asked.unit_id)?;
    let keepers = ReasonsToKeep::load(look.rows)?;
    let mut names = ItemNamer::default();
    let latest = convert::parse_optional_instant("kept_until_max_unix_ms", asked.kept_until_max_unix_ms)?;
    let latest = if asked.due { Some(disposal::require_trusted_now(look.rows)?) } else { latest };
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let mut show = |id: ItemId| -> Result<Option<Item>, Stop> {
        let row = ITEMS.read(look.rows, &id)?.ok_or_else(|| dangling_index_entry_error(id))?;
        let activities = shared::current_activities(look.rows, id, &row)?;
        if !filter.matches_item(id, &row, &activities, false) {
            return Ok(None);
        }
        let hides = are_item_texts_hidden(look, id)?;
        if hides && !filter.matches_item(id, &row, &activities, true) {
            return Ok(None);
        }
        if let Some(latest) = latest {
            let kept = keepers.for_item(id, &row)?;
            // An open question delays a disposal, but does not move the end of retention.
            let has_ended = retention::effective_until(&kept).is_some_and(|until| until <= latest);
            if !has_ended || (asked.due && !retention::is_due_for_disposal(&kept, latest)) {
                return Ok(None);
            }
        }
        item_to_wire(look, &keepers, &mut names, id, &row).map(Some)
    };
    let period = filter.period;
    let is_indexed = index::is_backfill_complete(look.rows)?;
    let few = match &filter.activity {
        Some(activity) => items_of_activity(look.rows, activity)?,
        None if !filter.name.is_empty() => search::items_by_file_name_or_id(look.rows, &filter.name)?,
        None => None,
    };
    let (items, next_page_token) = match (few, &filter.device) {
        (Some(few), _) => {
            page.fill_from_table(&build_unit_index_rows(look.rows, few)?, &ITEMS_BY_UNIT, &unit, |_, id| show(id))?
        }
        (None, Some(device)) if is_indexed => {
            page.fill_from_table(look.rows, &ITEMS_BY_DEVICE, &(device, &unit), |_, row| {
                if period.overlaps(&row) { show(row.item) } else { Ok(None) }
            })?
        }
        (None, None) if is_indexed && period != Period::default() => {
            page.fill_from_table(look.rows, &ITEMS_BY_TIME, &unit, |key, row| {
                if let Some(through) = period.key_to_skip_through(key, &row) {
                    page.skip_through(through);
                }
                if period.overlaps(&row) { show(row.item) } else { Ok(None) }
            })?
        }
        (None, None) if latest.is_some() && may_use_age_index(look.rows, &asked.page_token)? => {
            let from = (&asked.page_token[..], page::ROWS_MAX);
            let old =
                due::page_of_items_past_minimum(look.rows, |of| unit.includes(of), latest.unwrap_or_default(), from)?;
            let (items, token) = page.fill_from_table(&old.rows, &ITEMS_BY_AGE, &(), |_, (_, id)| show(id))?;
            (items, if token.is_empty() { old.rest.unwrap_or_default().into() } else { token })
        }
        (None, _) => page.fill_from_table(look.rows, &ITEMS_BY_UNIT, &unit, |_, id| show(id))?,
    };
    Ok(ListItemsResponse { items, next_page_token })
}

/// Whether a list may read [`ITEMS_BY_AGE`]. A list that began by unit goes on so.
fn may_use_age_index(rows: &dyn Rows, token: &[u8]) -> Result<bool, RowError> {
    let ends_in_position =
        token.iter().position(|byte| *byte == 0).is_none_or(|end| token.len() - end - 1 == size_of::<IndexPosition>());
    Ok(ends_in_position && filing::is_index_complete(rows)?)
}

/// The items of an activity; `None` if stations have sent too many under its number.
fn items_of_activity(rows: &dyn Rows, activity: &ActivityId) -> Result<Option<Vec<ItemId>>, RowError> {
    let attached = ACTIVITY_ITEMS.scan(rows, activity, None, limits::ACTIVITY_ITEMS_MAX + 1)?;
    let ids = attached.iter().map(|(key, _)| key_suffix(&ACTIVITY_ITEMS, key).map(ItemId::new));
    (attached.len() <= limits::ACTIVITY_ITEMS_MAX).then(|| ids.collect()).transpose()
}

/// The rows of [`ITEMS_BY_UNIT`] for these items.
fn build_unit_index_rows(rows: &dyn Rows, items: Vec<ItemId>) -> Result<MemoryRows, RowError> {
    let mut few = MemoryRows::default();
    for id in items {
        if let Some(row) = ITEMS.read(rows, &id)? {
            ITEMS_BY_UNIT.write(&mut few, &(row.description.unit, newest_first_key(row.seq.0)), &id);
        }
    }
    Ok(few)
}

fn are_item_texts_hidden(look: &ReadContext<'_>, id: ItemId) -> Result<bool, RowError> {
    Ok(!keeping::may_see_restricted_text(&look.principal)
        && keeping::protection_in_effect(look.rows, id)?.is_text_hidden())
}

fn dangling_index_entry_error(id: ItemId) -> RowError {
    RowError::Corrupt { table: ITEMS_BY_UNIT.name, detail: format!("item {id} is listed but is not there") }
}

/// Every record of the item, or a refusal: a truncated history would mislead. Previews would crowd out the rest, so only the
/// trail has them.
fn list_item_records(look: &ReadContext<'_>, id: ItemId) -> Result<ListItemRecordsResponse, Stop> {
    let rows = look.rows;
    // An item's records stay readable after the item is gone.
    let unit = item::unit_of(rows, id)?.ok_or_else(|| Refusal::not_found(msg!("the-sealed-item", item = id)))?;
    check_rights_over_item_of_unit(rows, &look.principal, id, &unit)?;
    let mut records = Vec::new();
    let mut bytes = 0;
    let mut after = None::<Vec<u8>>;
    loop {
        let found = RECORDS_BY_ITEM.scan(rows, &id, after.as_deref(), limits::PAGE_ROWS_MAX)?;
        let are_last = found.len() < limits::PAGE_ROWS_MAX;
        for (key, ()) in found {
            let seq = RecordSeq(u64::from_be_bytes(key_suffix(&RECORDS_BY_ITEM, &key)?));
            let mut message = record::read_as_wire_without_hidden_texts(look, seq)?;
            after = Some(key);
            // Previews would bury the rest of the history.
            if message.act == Act::SessionRead.name() && message.result == "done" {
                continue;
            }
            let is_masked = record::mask_refusal(look, &mut message.facts, &mut message.facts_typed);
            if record::redact_restricted_facts(look, &[id], &mut message.facts)? || is_masked {
                (message.record, message.salt) = (Bytes::new(), Bytes::new());
            }
            bytes += message.encoded_len();
            if bytes > page::BYTES_MAX {
                return Err(Refusal::new(
                    Reason::Overloaded,
                    Cite::NONE,
                    msg!("item-history-too-large", item = id),
                    msg!("hint-read-history-from-ledger"),
                )
                .into());
            }
            records.push(message);
        }
        if are_last {
            return Ok(ListItemRecordsResponse { records });
        }
    }
}

/// An item's catalogue entry as this caller may see it. The file name, labels and other texts of a restricted item or a
/// state secret are shown only to roles that may see restricted items.
pub(super) fn item_to_wire(
    look: &ReadContext<'_>,
    keepers: &ReasonsToKeep<'_, dyn Rows + '_>,
    names: &mut ItemNamer,
    id: ItemId,
    row: &ItemRow,
) -> Result<Item, Stop> {
    let about = &row.description;
    let said = keeping::protection_in_effect(look.rows, id)?;
    let hides = said.is_text_hidden() && !keeping::may_see_restricted_text(&look.principal);
    let kept = keepers.for_item(id, row)?;
    let named = names.name_and_folders(look.rows, id, row)?;
    let device = DEVICES.read(look.rows, &about.device)?;
    let current =
        |(name, values): (&String, &Vec<LabelValue>)| values.last().map(|label| (name.clone(), label.value.clone()));
    Ok(Item {
        archives: Vec::new(),
        restrictions: recording::restrictions_to_wire(look, &said)?,
        recording_item_ids: Vec::new(),
        item_id: id.into(),
        loss: super::loss::item_loss(look.rows, id, row)?,
        recovered_record_seq: strongroom_custody::item::loss::RECOVERED.read(look.rows, &id)?.map_or(0, |seq| seq.0),
        device_id: about.device.to_string(),
        unit_id: about.unit.to_string(),
        file_name: if hides { String::new() } else { about.file_name.clone() },
        file_name_bytes: match &about.file_name_bytes {
            Some(bytes) if !hides => Bytes::copy_from_slice(bytes),
            _ => Bytes::new(),
        },
        recorded_start_unix_ms: about.recorded_start.0,
        recorded_end_unix_ms: about.recorded_end.0,
        activity_id: text_or_empty(about.activity.as_ref()),
        labels: if hides { BTreeMap::new() } else { row.labels.iter().filter_map(current).collect() },
        waits: kept.iter().any(retention::KeptUntil::is_open_question),
        size_bytes: row.original.size_bytes,
        blake3: row.original.blake3.into(),
        sha256: row.original.sha256.into(),
        sm3: sm3::recorded_digest(look.rows, id)?.map_or_else(Bytes::new, |row| Bytes::copy_from_slice(&row.digest)),
        sealed_at_unix_ms: row.sealed_at.0,
        record_seq: row.seq.0,
        retention_start_unix_ms: row.retention.start.0,
        kept_until_unix_ms: retention::effective_until(&kept).map(|until| until.0),
        quarantined: item::is_item_or_recording_quarantined(look.rows, id, row)?,
        profile: format!("{}@{}", row.retention.profile, row.retention.version),
        sent_by: row.sent_by.to_string(),
        sealed_device_id: text_or_empty(row.filed_before.first().filter(|sealed| **sealed != about.device)),
        findings: row.findings.clone(),
        hold_ids: masking::masked_hold_ids(look, id, &kept)?,
        restriction: text_or_empty(said.strongest_restriction().map(RestrictionKind::name)),
        classes: to_strings(recording::confidentiality_classes(&said).into_iter().map(Class::name)),
        class: text_or_empty(said.class.map(|set| set.class.name())),
        display_name: if hides { String::new() } else { named.display_name.unwrap_or_default() },
        folders: if hides { Vec::new() } else { named.folders },
        labels_missing: named.labels_missing,
        removed: None,
        derived_from_item_id: about.derived.as_ref().map_or_else(Bytes::new, |derived| derived.from.into()),
        derivation_method: text_or_empty(about.derived.as_ref().map(|derived| derived.method.name())),
        derivation_tool: match &about.derived {
            Some(derived) if !hides => derived.tool.to_string(),
            _ => String::new(),
        },
        derived_item_ids: Vec::new(),
        viewed_unix_ms: viewed::last_viewed_at(look.rows, id, &look.principal.id)?.map_or(0, |at| at.0),
        withdrawn_record_seq: withdrawal::find_withdrawal_record(look.rows, id)?.map_or(0, |seq| seq.0),
        media_type: text_or_empty(about.media_type.map(MediaType::name)),
        device_scheme: text_or_empty(about.device_proof.as_ref().map(|proof| &proof.scheme)),
        device_proof: about.device_proof.as_ref().map_or_else(Bytes::new, |proof| Bytes::copy_from_slice(&proof.value)),
        device_model: text_or_empty(device.as_ref().map(|device| &device.brand_model)),
        device_type: text_or_empty(device.map(|device| device.device_type.name())),
        prompts: Vec::new(),
        activity_ids: to_strings(shared::current_activities(look.rows, id, row)?),
        length_ms: about.length_ms(),
        media: Some(media_facts_to_wire(row, hides)),
        other_statements: row
            .statements
            .iter()
            .map(|statement| earlier_description_to_wire(statement, hides))
            .collect(),
        ingest_due_unix_ms: None,
        recorded_by: match strongroom_custody::field::activity::item_times(look.rows, id)?.user {
            Some(user) if !hides => user.to_string(),
            _ => String::new(),
        },
        ingest: String::new(),
        known_labels: if hides { BTreeMap::new() } else { named.labels_known },
    })
}

fn media_facts_to_wire(row: &ItemRow, hides: bool) -> WireFacts {
    let facts = row.description.facts.as_deref().map_or_else(|| WireFacts::from(&MediaFacts::UNKNOWN), WireFacts::from);
    if hides { WireFacts { position: String::new(), path: String::new(), ..facts } } else { facts }
}

fn earlier_description_to_wire(statement: &EarlierDescription, hides: bool) -> ItemStatement {
    ItemStatement {
        replaced: statement.is_replaced,
        file_name: if hides { String::new() } else { statement.file_name.clone() },
        recorded_start_unix_ms: statement.start.0,
        recorded_end_unix_ms: statement.end.0,
        media_type: text_or_empty(statement.media_type),
        by: statement.by.to_string(),
        record_seq: statement.seq.0,
    }
}
