//! `strongroom register`: uses, interruptions, exemptions and notices, as table, CSV or JSON.

mod uses;

use clap::{Args, Subcommand};
use strongroom_client::Failure;
use strongroom_i18n::{cell, columns};
use strongroom_proto::activity::{
    AcknowledgeNoticeRequest, Exemption, Interruption, ListExemptionsRequest, ListInterruptionsRequest,
    ListNoticesRequest, Notice,
};
use strongroom_proto::catalog::Prompt;
use strongroom_proto::request;
use strongroom_proto::search::{ListLookAlikesRequest, LookAlikes};
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown;
use strongroom_types::{UnitId, msg};

use crate::cells;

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
        #[arg(value_parser = parse::parse_record_number)]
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
        let client = || globals.connect_client(UsualRole::UnitHead);
        let lang = globals.output().lang;
        match self {
            Self::Uses(uses) => uses.run(globals).await,
            Self::LookAlikes => print_look_alikes(globals).await,
            Self::Interruptions(List { unit, limit }) => {
                let request = request!(ListInterruptionsRequest { unit_id: unit });
                let rows = shown::fetch_rows_warning_if_cut(globals, &client()?, request, limit).await?;
                let offset_ms =
                    |it: &Interruption| (!it.voice_note_item_id.is_empty()).then_some(it.voice_note_offset_ms);
                let columns = columns![it: Interruption;
                    number: it.record_seq, activity: it.activity_id, unit: it.unit_id,
                    from: cell::time(it.from_unix_ms), to: cell::time(it.to_unix_ms),
                    cause: lang.pick_english_or_chinese(&it.cause, &it.cause_zh), text, voice_note: it.voice_note_item_id,
                    voice_note_offset: cell::duration(offset_ms(it).and_then(|ms| i64::try_from(ms).ok())),
                    statement_of_facts: it.statement_item_id, reported_to, kept_by, actor: it.by,
                ];
                shown::print_rows_with_custom_json(globals, &rows, &columns, |it| {
                    cells::json_with_extra_key(it, "voice_note_offset_ms", offset_ms(it))
                })
            }
            Self::Exemptions(List { unit, limit }) => {
                let request = request!(ListExemptionsRequest { unit_id: unit });
                let columns = columns![it: Exemption;
                    number: it.record_seq, activity: it.activity_id, unit: it.unit_id,
                    cause: lang.pick_english_or_chinese(&it.cause, &it.cause_zh), text, legal_basis,
                    consented_by: cell::code("consented_by", &it.consented_by),
                    office: cell::code("role", &it.consent_office), when: cell::time(it.consented_unix_ms), reported_to,
                    findings: cell::codes("findings", &it.findings),
                ];
                shown::fetch_and_print_rows(globals, &client()?, request, limit, &columns).await
            }
            Self::Notices { list: List { unit, limit }, all } => {
                let request = request!(ListNoticesRequest { unit_id: unit, unseen_only: !all });
                print_notices(globals, &shown::fetch_rows_warning_if_cut(globals, &client()?, request, limit).await?)
            }
            Self::Acknowledge { unit, number, opinion } => {
                let request = request!(AcknowledgeNoticeRequest { unit_id: &unit, number, opinion });
                shown::print_change_and_record(globals, "notice", number, client()?.ask(request).await?.record_seq)
            }
        }
    }
}

/// Each notice has the circumstances of long-term keeping that it asks about on its line.
fn print_notices(globals: &Globals, notices: &[Notice]) -> Result<(), Failure> {
    let each = |it: &Notice, of: fn(&Prompt) -> &str| it.prompts.iter().map(of).collect::<Vec<_>>().join("；");
    let columns = columns![it: Notice;
        number: it.record_seq, unit: it.unit_id, findings: cell::code("findings", &it.finding),
        activity: it.activity_id, device: cell::device(&it.device_id), item: it.item_id, request: it.request_id,
        circumstance: each(it, |prompt| &prompt.words), rule: each(it, |prompt| &prompt.rule),
        when: cell::time(it.at_unix_ms), seen_by, opinion, next: cell::codes("missing", &it.next), case: it.case_id,
    ];
    shown::print_rows_with_custom_json(globals, notices, &columns, |it| {
        let mut json = cells::json_with_extra_key(it, "circumstances", each(it, |prompt| &prompt.words));
        json["rules"] = each(it, |prompt| &prompt.rule).into();
        json
    })
}

async fn print_look_alikes(globals: &Globals) -> Result<(), Failure> {
    let listed = globals.connect_client(UsualRole::Legal)?.ask(ListLookAlikesRequest {}).await?;
    let output = globals.output();
    output.print_rows(&listed.groups, &columns![it: LookAlikes; register: it.kind, spellings: it.names])?;
    if !listed.groups.is_empty() {
        output.warn(msg!("hint-merge-look-alikes"));
    }
    if !listed.complete {
        output.warn(msg!("look-alikes-incomplete"));
    }
    Ok(())
}
