//! `strongroom disposal`: from the proposal to the certificate.

mod series;

use std::collections::HashSet;
use std::path::PathBuf;

use bytes::Bytes;
use clap::{Args, Subcommand};
use serde_json::json;
use strongroom_client::{Client, Failure};
use strongroom_i18n::cell::{self, Cell, Columns};
use strongroom_i18n::table::Page;
use strongroom_i18n::{columns, fields, json};
use strongroom_proto::catalog::{ListItemsRequest, RetentionReason};
use strongroom_proto::disposal::close_lost_request::Lost;
use strongroom_proto::disposal::{
    self, CloseLostRequest, DisposalItem, DisposalPart, DueItems, ExecuteDisposalRequest, ListDisposalsRequest,
    PlanDisposalRequest, PlannedItem, ProposeDisposalRequest, ProposedItem, ReplacePersonRequest, ShowDisposalRequest,
    SignDisposalRequest, Staying, Step, Verdict, WithdrawDisposalRequest,
};
use strongroom_proto::loss::{ResumeDisposalRequest, ShowFreezeRequest};
use strongroom_proto::{request, typed};
use strongroom_terminal::output::Format;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown::{self, warn_if_list_cut};
use strongroom_types::states::{DisposalFate, ErasureState};
use strongroom_types::{
    BatchId, DiskId, ItemId, Joint, MediumFate, Message, NodeId, PrincipalId, UnitId, UnixMillis, id::IdError, limits,
    msg,
};

use crate::cells;
use crate::effect;
use crate::items;
use crate::names::ItemNames;
use crate::staying;

#[derive(Debug, Subcommand)]
pub(crate) enum Disposal {
    Propose(Propose),
    Approve {
        batch: BatchId,
    },
    Withdraw {
        batch: BatchId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Execute {
        batch: BatchId,
        #[arg(long = "supervisor", required = true, value_name = "NAME")]
        supervisors: Vec<PrincipalId>,
    },
    Sign {
        batch: BatchId,
    },
    Show {
        batch: BatchId,
    },
    Items {
        batch: BatchId,
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
    },
    List {
        #[arg(long)]
        open: bool,
        #[arg(long, default_value_t = 100, value_name = "COUNT")]
        limit: usize,
    },
    Certificate {
        batch: BatchId,
        #[arg(long, value_name = "FILE")]
        to: Option<PathBuf>,
    },
    CloseLost(CloseLost),
    Replace {
        matter: String,
        #[arg(long, value_name = "NAME")]
        person: PrincipalId,
        #[arg(long, value_name = "NAME")]
        successor: PrincipalId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Resume {
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Propose {
    #[arg(long = "item", required_unless_present_any = ["items_from", "dry_run", "due"], value_parser = parse_item_with_basis,
        value_name = "ITEM[=BASIS]")]
    items: Vec<(ItemId, String)>,
    #[arg(long, value_name = "FILE")]
    items_from: Option<PathBuf>,
    #[arg(long, conflicts_with_all = ["items", "items_from"])]
    due: bool,
    #[arg(long, requires = "due", value_name = "UNIT")]
    unit: Option<UnitId>,
    #[arg(long, requires = "due", value_parser = parse::parse_month_range, value_name = "MONTH")]
    month: Option<(UnixMillis, UnixMillis)>,
    #[arg(long, value_name = "SERIES")]
    add_to: Option<BatchId>,
    #[arg(long, required_unless_present_any = ["dry_run", "add_to"], value_name = "TEXT")]
    basis: Option<String>,
    #[arg(long)]
    dry_run: bool,
    #[arg(long, default_value_t = 1000, value_name = "COUNT")]
    limit: usize,
}

impl Propose {
    /// The items that are named, each once, with their bases.
    fn read_named_items(&mut self) -> Result<Vec<(ItemId, String)>, Failure> {
        let mut items = std::mem::take(&mut self.items);
        if let Some(path) = &self.items_from {
            let lines = items::read_numbered_lines(path)?;
            let item = |(number, line): (usize, String)| {
                parse_item_with_basis(&line).map_err(|error| {
                    Failure::usage(msg!("item-list-line-invalid", path = path.display(), line = number, error))
                })
            };
            items.extend(lines.into_iter().map(item).collect::<Result<Vec<_>, _>>()?);
        }
        parse::collect_unique_pairs(items.iter().map(|(item, basis)| (item.to_string(), basis.clone())))?;
        let mut seen = HashSet::new();
        items.retain(|(item, _)| seen.insert(*item));
        Ok(items)
    }

    /// The selected items that are due, with what the rules say to each.
    async fn fetch_due_items(&self, globals: &Globals, client: &Client) -> Result<Vec<PlannedItem>, Failure> {
        let (from_unix_ms, to_unix_ms) = self.month.unzip();
        let due = request!(DueItems { unit_id: self.unit.clone(), from_unix_ms, to_unix_ms });
        let bar = globals.output().new_count_progress_bar("items", 0);
        let planned = client
            .fetch_due_items(due, |count| {
                bar.set_length(count as u64);
                bar.set_position(count as u64);
            })
            .await;
        bar.finish_and_clear();
        Ok(planned?)
    }

    async fn propose(mut self, globals: &Globals, client: &Client) -> Result<disposal::Disposal, Failure> {
        let output = globals.output();
        let items = if self.due {
            let planned = self.fetch_due_items(globals, client).await?;
            let items = strongroom_client::disposable_items(&planned)?;
            output.warn(describe_due_count(&planned));
            items
        } else {
            self.read_named_items()?
                .into_iter()
                .map(|(item, basis)| ProposedItem { item_id: item.into(), basis })
                .collect()
        };
        let bar = output.new_count_progress_bar("proposed", items.len() as u64);
        let request = request!(ProposeDisposalRequest { items, basis: self.basis, series_id: self.add_to });
        let proposed = client.propose_disposal(request, |count| bar.set_position(count as u64)).await;
        bar.finish_and_clear();
        let proposed = proposed?;
        warn_of_items_left_behind(globals, client, &proposed.disposal_id).await;
        Ok(proposed)
    }

    /// Shows the rules' verdict on each named item, or else on everything that is due.
    async fn preview_disposal_verdicts(mut self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let mut items: Vec<Bytes> = self.read_named_items()?.into_iter().map(|(item, _)| item.into()).collect();
        let mut due = Vec::new();
        if self.due {
            due = self.fetch_due_items(globals, client).await?;
            globals.output().warn(describe_due_count(&due));
            warn_if_list_cut(globals, due.len() > self.limit);
            items = due.iter().take(self.limit).map(|it| it.item_id.clone()).collect();
        } else if items.is_empty() {
            let due =
                shown::fetch_rows_warning_if_cut(globals, client, request!(ListItemsRequest { due: true }), self.limit)
                    .await?;
            items = due.into_iter().map(|item| item.item_id).collect();
        }
        let mut planned = Vec::new();
        let mut staying = Staying::default();
        for part in items.chunks(limits::DISPOSAL_ITEMS_MAX) {
            let answer = client.ask(request!(PlanDisposalRequest { item_ids: part.to_vec() })).await?;
            let more = answer.staying.unwrap_or_default();
            planned.extend(answer.items);
            staying.items.extend(more.items);
            staying.hidden_count += more.hidden_count;
            staying.cut |= more.cut;
        }
        // One call does not know what goes with another, or was named there.
        let mut seen: HashSet<_> =
            planned.iter().chain(&due).filter(|it| is_eligible(it)).map(|it| it.item_id.to_vec()).collect();
        staying.items.retain(|it| seen.insert(it.item_id.to_vec()));
        let names = ItemNames::fetch(globals, client, planned.iter().map(|it| &it.item_id)).await;
        show_plan(globals, &planned, &staying, &names)
    }
}

#[derive(Debug, Args)]
pub(crate) struct CloseLost {
    #[arg(long, value_name = "DISK", required_unless_present_any = ["replica", "node"], conflicts_with_all = ["replica", "node"])]
    disk: Option<DiskId>,
    #[arg(long, value_name = "NODE", conflicts_with = "node")]
    replica: Option<NodeId>,
    #[arg(long, value_name = "NODE")]
    node: Option<NodeId>,
    #[arg(long, conflicts_with = "destroyed")]
    wiped: bool,
    #[arg(long)]
    destroyed: bool,
    #[arg(long, value_name = "TEXT")]
    reason: String,
}

fn parse_item_with_basis(text: &str) -> Result<(ItemId, String), IdError> {
    let (item, basis) = text.split_once('=').unwrap_or((text, ""));
    Ok((item.parse()?, basis.to_owned()))
}

impl Disposal {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let usual = match &self {
            Self::Execute { .. } | Self::Certificate { .. } => UsualRole::Archivist,
            _ => UsualRole::Legal,
        };
        let client = globals.connect_client(usual)?;
        let batch = match self {
            Self::Propose(propose) if propose.dry_run => {
                return propose.preview_disposal_verdicts(globals, &client).await;
            }
            Self::Propose(propose) => Some(propose.propose(globals, &client).await?),
            Self::Items { batch, to } => return series::write_item_list(globals, &client, batch, &to).await,
            Self::Approve { batch } => {
                warn_before_approval(globals, &client, batch).await?;
                client.approve_disposal(batch).await?.disposal
            }
            Self::Withdraw { batch, reason } => {
                client.ask(request!(WithdrawDisposalRequest { disposal_id: batch, reason })).await?.disposal
            }
            Self::Execute { batch, supervisors } => {
                warn_of_items_left_behind(globals, &client, &batch.to_string()).await;
                client
                    .sign_and_ask(request!(ExecuteDisposalRequest { disposal_id: batch, supervisors }))
                    .await?
                    .disposal
            }
            Self::Sign { batch } => {
                client.sign_and_ask(request!(SignDisposalRequest { disposal_id: batch })).await?.disposal
            }
            Self::Show { batch } => return show(globals, &client, batch).await,
            Self::List { open, limit } => {
                let request = request!(ListDisposalsRequest { open_only: open });
                let columns = columns![it: disposal::Disposal;
                    batch: it.disposal_id, state: cell::code("state", it.state_word()),
                    proposed_by: it.proposal.as_ref().map(|step| &step.principal),
                    items: it.item_count, units, basis, cannot_go_on: cell::message_from_wire(&it.ended, &it.ended_typed),
                ];
                return shown::fetch_and_print_rows(globals, &client, request, limit, &columns).await;
            }
            Self::Certificate { batch, to } => {
                let batches = client.ask(ShowDisposalRequest { disposal_id: batch.to_string() }).await?.batches;
                if !batches.is_empty() {
                    let folder = to.unwrap_or_else(|| format!("{batch}.certificates").into());
                    return series::write_certificates(globals, &client, (batch, &batches), &folder).await;
                }
                let certificate = client.fetch_disposal_certificate(&batch.to_string()).await?;
                let path = to.unwrap_or_else(|| PathBuf::from(format!("{batch}.certificate")));
                let what = ("batch", batch);
                return shown::write_new_file_and_report(
                    globals,
                    what,
                    "certificate",
                    &path,
                    &certificate,
                    "strongroom verify",
                );
            }
            Self::Resume { reason } => return sign_resume_after_freeze(globals, &client, reason).await,
            Self::Replace { matter, person, successor, reason } => {
                let request = request!(ReplacePersonRequest { matter_id: matter, person, successor, reason });
                let answer = client.sign_and_ask(request).await?;
                let json = json!({ "record": answer.record_seq, "replaced": answer.replaced });
                return globals.output().print_json_or_text(&json, |page| {
                    page.write_fields(fields![record: Cell::Record(answer.record_seq)]);
                    page.write_message(if answer.replaced {
                        msg!("person-replaced")
                    } else {
                        msg!("replacement-signed")
                    });
                });
            }
            Self::CloseLost(lost) => {
                let answer = client.sign_and_ask(lost.into_request()?).await?;
                for replaced in
                    typed::messages_from_wire(&answer.replaced_signatures, &answer.replaced_signatures_typed)
                {
                    globals.output().warn(replaced);
                }
                let json = json!({ "record": answer.record_seq, "decided": answer.decided });
                return globals.output().print_json_or_text(&json, |page| {
                    page.write_fields(fields![record: Cell::Record(answer.record_seq)]);
                    if let Some(decided) = answer.decided {
                        page.write_message(if decided {
                            msg!("medium-closed")
                        } else {
                            msg!("medium-awaits-second-person")
                        });
                    }
                });
            }
        };
        let batch = batch.unwrap_or_default();
        globals.output().print_json_or_text(&json::message_to_json(&batch), |page| print_batch(page, &batch))
    }
}

impl CloseLost {
    fn into_request(self) -> Result<CloseLostRequest, Failure> {
        let lost = match (self.disk, self.replica, self.node) {
            (Some(disk), ..) => Lost::DiskId(disk.into()),
            (_, Some(node), _) => Lost::ReplicaNodeId(node.0),
            (.., Some(node)) => Lost::RemovedNodeId(node.0),
            (None, None, None) => return Err(Failure::usage(msg!("hint-name-disk-or-replica"))),
        };
        let fate = match (self.wiped, self.destroyed) {
            (true, _) => MediumFate::Wiped.name(),
            (_, true) => MediumFate::Destroyed.name(),
            (false, false) => "",
        };
        Ok(request!(CloseLostRequest { lost, fate, reason: self.reason }))
    }
}

/// A failure is left to the step that this goes with: a proposal is made by then, and a refused attempt is recorded.
async fn warn_of_items_left_behind(globals: &Globals, client: &Client, batch: &str) {
    if let Ok(shown) = client.ask(request!(ShowDisposalRequest { disposal_id: batch })).await {
        staying::warn_of_staying_items(globals.output(), shown.staying.as_ref());
    }
}

/// Also names the listed items that are restricted or classified, that something has come to keep since the proposal, or
/// that have an open rectification. A series lists them in its batches.
async fn warn_before_approval(globals: &Globals, client: &Client, batch: BatchId) -> Result<(), Failure> {
    let Ok(shown) = client.ask(request!(ShowDisposalRequest { disposal_id: batch })).await else { return Ok(()) };
    let is_protected = |item: &DisposalItem| !item.restrictions.is_empty() || !item.classes.is_empty();
    let is_notable =
        |item: &DisposalItem| item.kept.is_some() || item.rectify_by_unix_ms.is_some() || is_protected(item);
    let mut notable: Vec<_> = shown.items.into_iter().filter(is_notable).collect();
    for member in shown.batches {
        match client.ask(ShowDisposalRequest { disposal_id: member.disposal_id }).await {
            Ok(listed) => notable.extend(listed.items.into_iter().filter(is_notable)),
            Err(error) if error.is_outage() => return Err(error.into()),
            Err(_) => {}
        }
    }
    let protected: Vec<_> = notable.iter().filter(|item| is_protected(item)).collect();
    if !protected.is_empty() {
        let columns = columns![it: DisposalItem;
            item: it.item_id, restriction: cell::codes("restriction", &it.restrictions),
            class: cell::codes("class", &it.classes),
        ];
        globals.output().print_page_to_stderr(|page| {
            page.write_message(msg!("disposal-has-protected-items", batch));
            page.write_table(protected, &columns);
        });
    }
    let kept: Vec<_> = notable.iter().filter(|item| item.kept.is_some()).collect();
    if !kept.is_empty() {
        globals.output().print_page_to_stderr(|page| {
            page.write_message(msg!("disposal-has-kept-items", batch));
            page.write_table(kept, &kept_item_columns());
        });
    }
    let unrectified: Vec<_> = notable.iter().filter(|item| item.rectify_by_unix_ms.is_some()).collect();
    if !unrectified.is_empty() {
        globals.output().print_page_to_stderr(|page| {
            page.write_message(msg!("disposal-has-unrectified-items", batch));
            page.write_table(
                unrectified,
                &columns![it: DisposalItem; item: it.item_id, rectify_by: cell::period_end(it.rectify_by_unix_ms)],
            );
        });
    }
    staying::warn_of_staying_items(globals.output(), shown.staying.as_ref());
    Ok(())
}

fn kept_item_columns() -> Columns<'static, DisposalItem> {
    columns![it: DisposalItem; item: it.item_id, must_stay: it.kept.as_ref().map(verdict_message_cell)]
}

async fn show(globals: &Globals, client: &Client, batch: BatchId) -> Result<(), Failure> {
    let shown = client.ask(request!(ShowDisposalRequest { disposal_id: batch })).await?;
    let items = columns![it: DisposalItem;
        item: it.item_id, unit: it.unit_id, fate: cell::code("fate", &it.fate), basis,
        why: it.dropped.as_ref().map(verdict_message_cell),
        restriction: cell::codes("restriction", &it.restrictions), class: cell::codes("class", &it.classes),
        rectify_by: cell::period_end(it.rectify_by_unix_ms),
    ];
    let listed = shown.items.iter().filter(|it| it.fate() != Some(DisposalFate::Disposed));
    let names = ItemNames::fetch(globals, client, listed.map(|it| &it.item_id)).await;
    let items = names.append_name_column(items, |it| &it.item_id);
    let batches = columns![it: disposal::Disposal;
        batch: it.disposal_id, state: cell::code("state", it.state_word()), items: it.item_count,
        disposed: it.execution.as_ref().map(|done| done.disposed_count),
        dropped_out: it.execution.as_ref().map(|done| done.dropped_count),
        withdrawn: it.withdrawn_reason,
    ];
    let parts = columns![it: DisposalPart;
        node: cell::node_from_wire(it.node_id), disk: cells::erasure_disk(&it.disk_id), state: cell::code("erasure_state", &it.state),
        shards, record: cell::record_from_wire(it.record_seq), fate: cell::code("medium_fate", &it.fate),
    ];
    globals.output().print_json_or_text(&json::message_to_json(&shown), |page| {
        print_batch(page, &shown.disposal.clone().unwrap_or_default());
        page.write_table_if_any(&shown.items, &items);
        page.write_table_if_any(shown.items.iter().filter(|item| item.kept.is_some()), &kept_item_columns());
        staying::print_staying_items(page, shown.staying.as_ref());
        page.write_table_if_any(&shown.batches, &batches);
        page.write_table_if_any(&shown.parts, &parts);
        let removed = shown.parts.iter().filter(|part| part.removed && part.state() == Some(ErasureState::Pending));
        cells::removed_media_hint(removed.map(|part| part.node_id))
            .into_iter()
            .for_each(|advice| page.write_message(advice));
    })
}

fn print_batch(page: &mut Page, batch: &disposal::Disposal) {
    let step = |step: &Step| cell::signed_step(&step.principal, "", step.at_unix_ms, step.record_seq);
    let proposed = fields![batch;
        batch: batch.disposal_id, state: cell::code("state", batch.state_word()), basis, items: batch.item_count,
        series: batch.series_id, units, proposed: batch.proposal.as_ref().map(step),
        not_before: cell::time(batch.not_before_unix_ms), approved: cell::list(&batch.approvals, step), withdrawn_by,
        withdrawn: batch.withdrawn_reason, cannot_go_on: cell::message_from_wire(&batch.ended, &batch.ended_typed),
    ];
    page.write_fields(proposed.followed_by(batch.execution.as_ref().map(|it| {
        fields![it;
            executed: it.step.as_ref().map(step), supervisors, disposed: it.disposed_count,
            dropped_out: it.dropped_count, disks_to_erase: it.disks_pending, replicas_with_keys: it.replicas_pending,
            signed: cell::list(&it.signatures, step),
        ]
    })));
    if batch.batch_count != 0 {
        page.write_fields(fields![batch; batches: batch.batch_count, batches_waiting, list_digest: batch.list_sha256]);
    }
}

fn is_eligible(it: &PlannedItem) -> bool {
    it.verdict.as_ref().is_none_or(|verdict| verdict.reason.is_empty())
}

fn describe_due_count(planned: &[PlannedItem]) -> Message {
    let count = planned.iter().filter(|it| is_eligible(it)).count();
    match planned.len() - count {
        0 => msg!("disposal-due-none-kept", count),
        kept => msg!("disposal-due-found", count, kept),
    }
}

fn show_plan(globals: &Globals, planned: &[PlannedItem], staying: &Staying, names: &ItemNames) -> Result<(), Failure> {
    let columns = columns![it: PlannedItem;
        item: it.item_id, may_go: cells::yes_or_empty("may_go", is_eligible(it)),
        verdict: it.verdict.as_ref().map(|verdict| cell::code("verdict", &verdict.reason)),
        rule: it.verdict.as_ref().map(|verdict| &verdict.rule), why: it.verdict.as_ref().map(verdict_message_cell),
        restriction: cell::codes("restriction", &it.restrictions), class: cell::codes("class", &it.classes),
        rectify_by: cell::period_end(it.rectify_by_unix_ms),
    ];
    let columns = names.append_name_column(columns, |it| &it.item_id);
    let output = globals.output();
    if output.format == Format::Csv {
        staying::warn_of_staying_items(output, Some(staying));
        return output.print_rows(planned, &columns);
    }
    let reasons: Vec<_> = planned.iter().flat_map(|it| it.reasons.iter().map(|one| (&it.item_id, one))).collect();
    let kept = columns![it: (&Bytes, &RetentionReason);
        item: it.0, rule: it.1.rule, kept_until: cells::retention_reason_end_cell(it.1), open_question: it.1.waits,
        must_stay: cell::message_from_wire(&it.1.text_en, &it.1.text_en_typed),
    ];
    let json = |it: &PlannedItem| {
        staying::add_staying_to_json(cells::json_with_extra_key(it, "eligible", is_eligible(it)), &it.item_id, staying)
    };
    output.print_json_or_text(&planned.iter().map(json).collect(), |page| {
        page.write_table(planned, &columns);
        page.write_table_if_any(&reasons, &kept);
        staying::print_staying_items(page, Some(staying));
    })
}

fn verdict_message_cell(verdict: &Verdict) -> Cell {
    cell::message_from_wire(&verdict.message, &verdict.message_typed)
}

async fn sign_resume_after_freeze(globals: &Globals, client: &Client, reason: String) -> Result<(), Failure> {
    let freeze = client.ask(ShowFreezeRequest {}).await?;
    if !freeze.frozen {
        return Err(Failure::failed(msg!("disposal-is-not-frozen")));
    }
    if !freeze.awaited_node_ids.is_empty() {
        let nodes = Joint::Comma.join(freeze.awaited_node_ids.iter().map(|node| NodeId(*node).to_string()));
        globals.output().warn(msg!("resume-gives-up-disks", nodes));
    }
    let request = request!(ResumeDisposalRequest { restore_record_seq: freeze.restore_record_seq, reason });
    let record = effect::preview_and_call_signed(globals, client, request).await?.record_seq;
    let frozen = client.ask(ShowFreezeRequest {}).await?.frozen;
    let json = serde_json::json!({ "record": record, "frozen": frozen });
    globals.output().print_json_or_text(&json, |page| {
        page.write_fields(fields![record: Cell::Record(record)]);
        page.write_message(if frozen { msg!("disposal-resume-signed") } else { msg!("disposal-resumed") });
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_item_may_come_with_a_basis_of_its_own() {
        let id = "ab".repeat(16);
        let item: ItemId = id.parse().expect("an id");
        assert_eq!(parse_item_with_basis(&id), Ok((item, String::new())));
        assert_eq!(parse_item_with_basis(&format!("{id}=到期=二")), Ok((item, "到期=二".to_owned())));
        assert!(parse_item_with_basis("x").is_err());
    }
}
