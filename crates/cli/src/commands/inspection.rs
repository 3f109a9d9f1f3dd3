//! `strongroom inspection`: what a complaint names is looked into beside what is drawn, and so marked.

use std::collections::BTreeMap;

use bytes::Bytes;
use clap::{Args, Subcommand};
use serde_json::Value;
use strongroom_client::{Client, Failure};
use strongroom_i18n::{cell, columns, fields, json};
use strongroom_proto::inspection::{
    AnswerRectificationRequest, HeadResult, InspectionRef, ListTargetsRequest, RecordResultRequest, Rectification,
    ResultEntry, SheetLine, ShowSheetResponse, Target, TargetItemsRequest,
};
use strongroom_proto::request;
use strongroom_terminal::output::Format;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown;
use strongroom_types::{ItemId, Message, PrincipalId, UnixMillis, msg};

use crate::cells;
use crate::items::Items;
use crate::names::ItemNames;

#[derive(Debug, Subcommand)]
pub(crate) enum Inspection {
    Target {
        #[command(flatten)]
        items: Items,
        #[arg(long, default_value = "", value_name = "TEXT")]
        complaint: String,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Result(Box<Entered>),
    Rectified {
        inspection: String,
        #[arg(long, value_name = "ITEM")]
        item: ItemId,
        #[arg(long, value_name = "SEQ", value_parser = parse::parse_record_number)]
        entry: u64,
        #[arg(long, value_name = "TEXT")]
        done: String,
    },
    Sheet {
        inspection: String,
    },
    List {
        #[arg(long, default_value_t = 100, value_name = "COUNT")]
        limit: usize,
    },
}

/// One entry.
#[derive(Debug, Args)]
pub(crate) struct Entered {
    inspection: String,
    #[arg(long, value_name = "ITEM")]
    item: ItemId,
    #[arg(long = "head", value_name = "CODE=FOUND", value_parser = strongroom_terminal::parse::parse_name_and_value)]
    heads: Vec<(String, String)>,
    #[arg(long, default_value = "", value_name = "TEXT")]
    problem: String,
    #[arg(long, requires_all = ["responsible", "due"], value_name = "TEXT")]
    measure: Option<String>,
    #[arg(long, requires = "measure", value_name = "NAME")]
    responsible: Option<PrincipalId>,
    #[arg(long, requires = "measure", value_parser = parse::parse_period_end, value_name = "TIME")]
    due: Option<UnixMillis>,
    #[arg(long, default_value = "", value_name = "TEXT")]
    report_period: String,
    #[arg(long, requires = "reason", value_name = "SEQ", value_parser = parse::parse_record_number)]
    corrects: Option<u64>,
    #[arg(long, default_value = "", value_name = "TEXT")]
    reason: String,
}

impl Inspection {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.connect_client(UsualRole::Inspector)?;
        match self {
            Self::Target { items, complaint, reason } => {
                let request = request!(TargetItemsRequest {
                    item_ids: items.read_at_least_one()?,
                    complaint: &complaint,
                    reason
                });
                shown::print_change_and_record(globals, "complaint", complaint, client.ask(request).await?.record_seq)
            }
            Self::List { limit } => {
                let targets =
                    shown::fetch_rows_warning_if_cut(globals, &client, ListTargetsRequest::default(), limit).await?;
                let columns = columns![it: Target;
                    when: cell::time(it.recorded_at_unix_ms), inspector, complaint, reason, items: it.item_ids,
                    record: cell::record_from_wire(it.record_seq),
                ];
                shown::print_rows_with_custom_json(globals, &targets, &columns, |target| {
                    cells::json_with_extra_key(target, "way", "targeted")
                })
            }
            Self::Result(entered) => {
                let name = entered.inspection.clone();
                shown::print_change_and_record(
                    globals,
                    "inspection",
                    name,
                    client.ask(entered.into_request()?).await?.record_seq,
                )
            }
            Self::Rectified { inspection, item, entry, done } => {
                let asked = request!(AnswerRectificationRequest {
                    inspection: parse_reference(&inspection)?,
                    item_id: item,
                    entry_record_seq: entry,
                    done
                });
                shown::print_change_and_record(globals, "inspection", inspection, client.ask(asked).await?.record_seq)
            }
            Self::Sheet { inspection } => {
                show_sheet(globals, &client, &inspection, &client.fetch_sheet(parse_reference(&inspection)?).await?)
                    .await
            }
        }
    }
}

impl Entered {
    fn into_request(self) -> Result<RecordResultRequest, Failure> {
        let inspection = parse_reference(&self.inspection)?;
        let heads = strongroom_terminal::parse::collect_unique_pairs(self.heads)?
            .into_iter()
            .map(|(code, found)| Ok((code, parse_met_or_not_met(&found)?)));
        let heads = heads.collect::<Result<BTreeMap<_, _>, Failure>>()?;
        let rectification = self.measure.zip(self.responsible).zip(self.due);
        Ok(request!(RecordResultRequest {
            inspection,
            item_id: self.item,
            heads,
            problem: self.problem,
            rectification: rectification.map(|((measure, responsible), due)| Rectification {
                measure,
                responsible: responsible.to_string(),
                due_unix_ms: due.0,
            }),
            report_period: self.report_period,
            corrects_record_seq: self.corrects.unwrap_or_default(),
            reason: self.reason
        }))
    }
}

/// `met` or `not met`, with a note after a colon.
fn parse_met_or_not_met(found: &str) -> Result<HeadResult, Failure> {
    let (word, note) = found.split_once([':', '：']).map_or((found, ""), |(word, note)| (word, note.trim()));
    let met = match word.trim() {
        "met" | "符合" => true,
        "not met" | "不符合" => false,
        other => {
            return Err(Failure::usage(msg!("inspection-result-invalid", text = Message::quoted(other)))
                .or_hint(msg!("hint-inspection-result-syntax")));
        }
    };
    Ok(HeadResult { met, note: note.to_owned() })
}

fn parse_reference(text: &str) -> Result<InspectionRef, Failure> {
    match text.strip_prefix('#') {
        Some(seq) => {
            let wrong = |_| {
                Failure::usage(msg!("inspection-reference-invalid", text = Message::quoted(text)))
                    .or_hint(msg!("hint-inspection-reference-syntax"))
            };
            Ok(InspectionRef { draw_id: String::new(), target_record_seq: seq.parse().map_err(wrong)? })
        }
        None => Ok(InspectionRef { draw_id: text.to_owned(), target_record_seq: 0 }),
    }
}

/// An entry of a sheet. An item without a result has an empty one.
struct SheetRow {
    item: Bytes,
    found: String,
    entry: ResultEntry,
}

async fn show_sheet(globals: &Globals, client: &Client, name: &str, sheet: &ShowSheetResponse) -> Result<(), Failure> {
    let output = globals.output();
    let found = |head: &HeadResult| {
        let word =
            output.lang.render(&if head.met { msg!("label-inspection-met") } else { msg!("label-inspection-not-met") });
        if head.note.is_empty() { word } else { output.lang.join_with_colon(word, &head.note) }
    };
    let results = |entry: &ResultEntry| {
        let heads = sheet.heads.iter().map(|head| (&head.words, entry.heads.get(&head.code).map(found)));
        let heads = heads.map(|(words, result)| format!("{words} {}", result.unwrap_or_default()));
        heads.collect::<Vec<_>>().join(&output.lang.render(&msg!("label-inspection-result-separator")))
    };
    let mut rows = Vec::new();
    for SheetLine { item_id, entries, .. } in &sheet.lines {
        let row = |found, entry| SheetRow { item: item_id.clone(), found, entry };
        if entries.is_empty() {
            rows.push(row(output.lang.render(&msg!("label-inspection-result-pending")), ResultEntry::default()));
        }
        rows.extend(entries.iter().map(|entry| row(results(entry), entry.clone())));
    }
    let columns = columns![it: SheetRow;
        item, found, problem: it.entry.problem,
        measure: it.entry.rectification.as_ref().map(|asked| &asked.measure),
        responsible: it.entry.rectification.as_ref().map(|asked| &asked.responsible),
        due: cell::period_end(it.entry.rectification.as_ref().map(|asked| asked.due_unix_ms)),
        state: cell::code("state", &it.entry.state), report_period: it.entry.report_period,
        record: cell::record_from_wire(it.entry.record_seq),
    ];
    let json = sheet_json(name, sheet);
    if output.format == Format::Csv {
        return output.print_rows_with_json(&json, &rows, &columns);
    }
    let names = ItemNames::fetch(globals, client, sheet.lines.iter().map(|line| &line.item_id)).await;
    let columns = names.append_name_column(columns, |it| &it.item);
    output.print_json_or_text(&json, |page| {
        page.write_fields(
            fields![sheet; inspection: name, inspector, ratio: cells::percent(sheet.ratio_percent), seed],
        );
        page.write_table(&rows, &columns);
        page.write_message(match sheet.missing_count {
            0 => msg!("inspection-results-complete"),
            count => msg!("inspection-items-without-result", count),
        });
        if let count @ 1.. = sheet.lines.iter().filter(|line| line.gone && line.entries.is_empty()).count() {
            page.write_message(msg!("inspection-items-gone-without-result", count));
        }
    })
}

fn sheet_json(name: &str, sheet: &ShowSheetResponse) -> Value {
    let mut json = json::message_to_json(sheet);
    json["form"] = "inspection_sheet".into();
    json["inspection"] = name.into();
    json["complete"] = (sheet.missing_count == 0).into();
    json
}
