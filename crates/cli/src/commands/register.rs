//! `strongroom register`: uses, interruptions, exemptions and notices, as table, CSV or JSON.

mod uses;

use clap::{Args, Subcommand};
use serde_json::Value;
use strongroom_client::Failure;
use strongroom_i18n::json;
use strongroom_proto::activity::{
    AcknowledgeNoticeRequest, Interruption, ListExemptionsRequest, ListInterruptionsRequest, ListNoticesRequest, Notice,
};
use strongroom_proto::catalog::Prompt;
use strongroom_proto::search::ListLookAlikesRequest;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown::{self, or_empty};
use strongroom_types::{UnitId, msg};

/// Registers.
#[derive(Debug, Subcommand)]
pub(crate) enum Register {
    Uses(uses::Uses),
    Interruptions(List),
    Exemptions(List),
    Notices {
        #[command(flatten)]
        list: List,
        #[arg(long)]
        all: bool,
    },
    LookAlikes,
    Acknowledge {
        unit: UnitId,
        number: u64,
        #[arg(long, default_value = "", value_name = "TEXT")]
        opinion: String,
    },
}

/// Which rows to list.
#[derive(Debug, Args)]
pub(crate) struct List {
    #[arg(long)]
    unit: Option<UnitId>,
    #[arg(long, default_value_t = 1000, value_name = "COUNT")]
    limit: usize,
}

impl Register {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        match self {
            Self::Uses(uses) => return uses.run(globals).await,
            Self::LookAlikes => return look_alikes(globals).await,
            Self::Interruptions(_) | Self::Exemptions(_) | Self::Notices { .. } | Self::Acknowledge { .. } => {}
        }
        let client = globals.client(Usual::UnitHead)?;
        let cause = globals.output().lang.pick("cause", "cause=cause_zh");
        match self {
            Self::Uses(_) | Self::LookAlikes => unreachable!("they were listed above"),
            Self::Interruptions(List { unit, limit }) => {
                let request = ListInterruptionsRequest { unit_id: or_empty(unit), ..Default::default() };
                let columns = [
                    "number",
                    "activity",
                    "unit",
                    "from",
                    "to",
                    cause,
                    "text",
                    "voice note",
                    "voice note offset=voice_note_offset_ms",
                    "statement of facts=statement",
                    "reported to",
                    "kept by",
                    "actor=by",
                ];
                let told = |row: &Interruption| {
                    let mut told = json::of(row);
                    if told["voice_note"].is_null() {
                        told["voice_note_offset_ms"] = Value::Null;
                    }
                    told
                };
                shown::list_as(globals, &client, request, limit, &columns, told).await
            }
            Self::Exemptions(List { unit, limit }) => {
                let request = ListExemptionsRequest { unit_id: or_empty(unit), ..Default::default() };
                let columns = [
                    "number",
                    "activity",
                    "unit",
                    cause,
                    "text",
                    "legal basis",
                    "consented by",
                    "office=consent_office",
                    "when=consented_at",
                    "reported to",
                    "findings",
                ];
                shown::list(globals, &client, request, limit, &columns).await
            }
            Self::Notices { list: List { unit, limit }, all } => {
                let request = ListNoticesRequest { unit_id: or_empty(unit), unseen_only: !all, ..Default::default() };
                let columns = [
                    "number",
                    "unit",
                    "findings=finding",
                    "activity",
                    "device",
                    "item",
                    "request",
                    "circumstance=circumstances",
                    "rule=rules",
                    "when=at",
                    "seen by",
                    "opinion",
                    "next",
                ];
                shown::list_as(globals, &client, request, limit, &columns, told).await
            }
            Self::Acknowledge { unit, number, opinion } => {
                let request =
                    AcknowledgeNoticeRequest { unit_id: unit.to_string(), number, opinion, ..Default::default() };
                shown::done(globals, "notice", number, client.ask(request).await?.record_seq)
            }
        }
    }
}

/// A notice, with the circumstances of long-term keeping that it asks about in a line.
fn told(notice: &Notice) -> Value {
    let mut told = json::of(notice);
    let each = |of: fn(&Prompt) -> &str| notice.prompts.iter().map(of).collect::<Vec<_>>().join("；");
    told["circumstances"] = each(|prompt| &prompt.words).into();
    told["rules"] = each(|prompt| &prompt.rule).into();
    told
}

async fn look_alikes(globals: &Globals) -> Result<(), Failure> {
    let (listed, output) = (globals.client(Usual::Legal)?.ask(ListLookAlikesRequest {}).await?, globals.output());
    output.things(&listed.groups.iter().map(json::of).collect::<Vec<_>>(), &["register=kind", "spellings=names"])?;
    if !listed.groups.is_empty() {
        output.warn(msg!("hint-merge-look-alikes"));
    }
    if !listed.complete {
        output.warn(msg!("look-alikes-incomplete"));
    }
    Ok(())
}
