//! `strongroom inspection`: what a complaint names is looked into beside what is drawn, and so marked.

use clap::{Args, Subcommand};
use serde_json::Value;
use strongroom_client::Failure;
use strongroom_i18n::json;
use strongroom_proto::inspection::{
    AnswerRectificationRequest, HeadResult, InspectionRef, ListTargetsRequest, RecordResultRequest, Rectification,
    ResultEntry, ShowSheetRequest, ShowSheetResponse, Target, TargetItemsRequest,
};
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown::{self, ids};
use strongroom_types::{ItemId, Message, PrincipalId, UnixMillis, msg};

use crate::items::Items;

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
        #[arg(long, value_name = "SEQ")]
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
    #[arg(long = "head", value_name = "CODE=FOUND", value_parser = strongroom_terminal::parse::pair)]
    heads: Vec<(String, String)>,
    #[arg(long, default_value = "", value_name = "TEXT")]
    problem: String,
    #[arg(long, requires_all = ["responsible", "due"], value_name = "TEXT")]
    measure: Option<String>,
    #[arg(long, requires = "measure", value_name = "NAME")]
    responsible: Option<PrincipalId>,
    #[arg(long, requires = "measure", value_parser = parse::end, value_name = "TIME")]
    due: Option<UnixMillis>,
    #[arg(long, default_value = "", value_name = "TEXT")]
    report_period: String,
    #[arg(long, requires = "reason", value_name = "SEQ")]
    corrects: Option<u64>,
    #[arg(long, default_value = "", value_name = "TEXT")]
    reason: String,
}

impl Inspection {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.client(Usual::Inspector)?;
        match self {
            Self::Target { items, complaint, reason } => {
                let item_ids = ids(&items.read()?);
                let request =
                    TargetItemsRequest { item_ids, complaint: complaint.clone(), reason, ..Default::default() };
                shown::done(globals, "complaint", complaint, client.ask(request).await?.record_seq)
            }
            Self::List { limit } => {
                let columns = ["when=recorded_at", "inspector", "complaint", "reason", "items", "record"];
                let told = |target: &Target| {
                    let mut json = json::of(target);
                    json["way"] = "targeted".into();
                    json
                };
                shown::list_as(globals, &client, ListTargetsRequest::default(), limit, &columns, told).await
            }
            Self::Result(entered) => {
                let name = entered.inspection.clone();
                shown::done(globals, "inspection", name, client.ask(entered.request()?).await?.record_seq)
            }
            Self::Rectified { inspection, item, entry, done } => {
                let asked = AnswerRectificationRequest {
                    inspection: Some(reference(&inspection)?),
                    item_id: item.into(),
                    entry_record_seq: entry,
                    done,
                    ..Default::default()
                };
                shown::done(globals, "inspection", inspection, client.ask(asked).await?.record_seq)
            }
            Self::Sheet { inspection } => {
                let request = ShowSheetRequest { inspection: Some(reference(&inspection)?) };
                show_sheet(globals, &inspection, &client.ask(request).await?)
            }
        }
    }
}

impl Entered {
    fn request(self) -> Result<RecordResultRequest, Failure> {
        let heads = self.heads.into_iter().map(|(code, found)| Ok((code, head(&found)?)));
        let rectification = self.measure.zip(self.responsible).zip(self.due);
        Ok(RecordResultRequest {
            inspection: Some(reference(&self.inspection)?),
            item_id: self.item.into(),
            heads: heads.collect::<Result<_, Failure>>()?,
            problem: self.problem,
            rectification: rectification.map(|((measure, responsible), due)| Rectification {
                measure,
                responsible: responsible.to_string(),
                due_unix_ms: due.0,
            }),
            report_period: self.report_period,
            corrects_record_seq: self.corrects.unwrap_or_default(),
            reason: self.reason,
            ..Default::default()
        })
    }
}

/// `met` or `not met`, with a note after a colon.
fn head(found: &str) -> Result<HeadResult, Failure> {
    let (word, note) = found.split_once([':', '：']).map_or((found, ""), |(word, note)| (word, note.trim()));
    let met = match word.trim() {
        "met" | "符合" => true,
        "not met" | "不符合" => false,
        other => {
            return Err(Failure::usage(msg!("inspection-result-invalid", text = Message::quoted(other)))
                .hint(msg!("hint-inspection-result-syntax")));
        }
    };
    Ok(HeadResult { met, note: note.to_owned() })
}

fn reference(text: &str) -> Result<InspectionRef, Failure> {
    match text.strip_prefix('#') {
        Some(seq) => {
            let wrong = |_| {
                Failure::usage(msg!("inspection-reference-invalid", text = Message::quoted(text)))
                    .hint(msg!("hint-inspection-reference-syntax"))
            };
            Ok(InspectionRef { draw_id: String::new(), target_record_seq: seq.parse().map_err(wrong)? })
        }
        None => Ok(InspectionRef { draw_id: text.to_owned(), target_record_seq: 0 }),
    }
}

fn show_sheet(globals: &Globals, name: &str, sheet: &ShowSheetResponse) -> Result<(), Failure> {
    let output = globals.output();
    let found = |head: Option<&HeadResult>| match head {
        None => String::new(),
        Some(head) => {
            let word = if head.met {
                output.render(&msg!("label-inspection-met"))
            } else {
                output.render(&msg!("label-inspection-not-met"))
            };
            if head.note.is_empty() { word.to_owned() } else { output.lang.pair(word, &head.note) }
        }
    };
    let told = |entry: &ResultEntry| {
        let heads = sheet.heads.iter().map(|head| (head, entry.heads.get(&head.code)));
        let heads = heads.map(|(head, result)| format!("{} {}", head.words, found(result)));
        heads.collect::<Vec<_>>().join(&output.render(&msg!("label-inspection-result-separator")))
    };
    let mut rows = Vec::new();
    for line in &sheet.lines {
        let item = hex::encode(&line.item_id);
        if line.entries.is_empty() {
            let none = output.render(&msg!("label-inspection-result-pending")).to_owned();
            rows.push([vec![item.clone(), none], vec![String::new(); 7]].concat());
        }
        for entry in &line.entries {
            let asked = entry.rectification.as_ref();
            rows.push(vec![
                item.clone(),
                told(entry),
                entry.problem.clone(),
                asked.map_or_else(String::new, |asked| asked.measure.clone()),
                asked.map_or_else(String::new, |asked| asked.responsible.clone()),
                asked.map_or_else(String::new, |asked| shown::time(asked.due_unix_ms)),
                entry.state.clone(),
                entry.report_period.clone(),
                format!("#{}", entry.record_seq),
            ]);
        }
    }
    let json = sheet_json(name, sheet);
    let heads = ["item", "found", "problem", "measure", "responsible", "due", "state", "report period", "record"];
    match output.format {
        strongroom_terminal::output::Format::Text => output.show(&json, |page| {
            page.facts(&[
                ("inspection", name.to_owned()),
                ("inspector", sheet.inspector.clone()),
                ("ratio", if sheet.ratio_percent == 0 { String::new() } else { format!("{} %", sheet.ratio_percent) }),
                ("seed", hex::encode(&sheet.seed)),
            ]);
            page.table(&heads, &rows);
            page.line(match sheet.missing_count {
                0 => output.render(&msg!("inspection-results-complete")).to_owned(),
                missing => output.render(&msg!("inspection-items-without-result", count = missing)),
            });
        }),
        strongroom_terminal::output::Format::Json | strongroom_terminal::output::Format::Csv => {
            output.list(&json, &heads, &rows)
        }
    }
}

fn sheet_json(name: &str, sheet: &ShowSheetResponse) -> Value {
    let mut json = json::of(sheet);
    json["form"] = "inspection_sheet".into();
    json["inspection"] = name.into();
    json["complete"] = (sheet.missing_count == 0).into();
    json
}
