//! The reasons to keep an item, in words: as an explanation, and as the refusal of its disposal.

use strongroom_profile::{Source, topic};
use strongroom_types::{
    Cite, ItemId, Joint, Message, RecordSeq, Refusal, Rule, ToMessage, UnixMillis, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::step::Stop,
    item::{ITEMS, ItemRow, trace},
    retention::{KeptUntil, OpenQuestion, ProfileChangeCause, ReasonToKeep, strength_key},
    rulebook::{in_force::PROFILES, minimum_retention},
};

/// One reason to keep an item, in words.
/// Removals store these words and sign them, so they change only with the rules.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExplainedReasonToKeep {
    /// Rule or article id.
    pub rule: String,
    pub text_zh: String,
    pub text_en: String,
    /// The same for readers, which is not stored.
    pub message: Message,
    /// Until when; none where it has no end.
    pub until: Option<UnixMillis>,
    /// Record that set it.
    pub seq: RecordSeq,
    /// Whether it is an open question, and no term. No removal stores those, so only `message` says them in Chinese.
    pub waits: bool,
}

/// Refuses what would end an item that something keeps at `now`, by the strongest reason.
/// Refuses with `HOLD_ACTIVE`, `FLOOR_UNSPECIFIED` or `RETENTION_ACTIVE`.
pub fn refuse_disposal_if_kept(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    item: &ItemRow,
    kept: &[KeptUntil],
    now: UnixMillis,
) -> Result<(), Stop> {
    use strongroom_types::Reason::{FloorUnspecified, HoldActive, RetentionActive};
    let refuse = |reason, cite: Cite<'_>, why: Message, remedy: Message| {
        Err(Refusal::new(reason, cite, msg!("item-still-retained", item = id, reason = why), remedy).into())
    };
    // This line alone lets an item go. The rest only words the refusal.
    let Some(one) = reason_to_cite(id, kept, now) else { return Ok(()) };
    let until =
        one.until.map_or_else(|| msg!("retention-indefinite"), |until| msg!("retention-until-date", time = until));
    let since = msg!("the-ledger-record", record = one.seq);
    match &one.by {
        ReasonToKeep::Hold(hold, authority) => refuse(
            HoldActive,
            Rule::G3.into(),
            msg!("disposal-blocked-by-hold", hold, authority, record = since),
            msg!("hint-release-hold-jointly"),
        ),
        ReasonToKeep::Floor => {
            let (source, _, told) = describe_minimum_retention(rows, item, one.until)?;
            let why = msg!("disposal-blocked-by-minimum", basis = told, until, record = since);
            match one.until {
                Some(_) => refuse(RetentionActive, (&source).into(), why, msg!("hint-wait-for-retention-end")),
                None => refuse(FloorUnspecified, (&source).into(), why, msg!("hint-set-minimum-retention")),
            }
        }
        ReasonToKeep::Extension(by, _) => refuse(
            RetentionActive,
            Rule::C1.into(),
            msg!("disposal-blocked-by-extension", person = by, until, record = since),
            msg!("hint-correct-mistaken-extension"),
        ),
        ReasonToKeep::Trigger(code, ..) => {
            let cited = cited_rule(rows, item, &one.by, Rule::G7)?;
            refuse(
                RetentionActive,
                (&cited).into(),
                msg!(
                    "disposal-blocked-by-trigger",
                    trigger = Message::term(code),
                    until,
                    record = since,
                    article = article_suffix(&cited.article)
                ),
                msg!("hint-correct-mistaken-trigger"),
            )
        }
        ReasonToKeep::OpenCase(case) => {
            let cited = cited_rule(rows, item, &one.by, Rule::G6)?;
            refuse(
                RetentionActive,
                (&cited).into(),
                msg!(
                    "disposal-blocked-by-unarchived-case",
                    case,
                    until,
                    record = since,
                    article = article_suffix(&cited.article)
                ),
                msg!("hint-archive-case"),
            )
        }
        ReasonToKeep::ArchivedCase(case) => {
            let cited = cited_rule(rows, item, &one.by, Rule::G6)?;
            refuse(
                RetentionActive,
                (&cited).into(),
                msg!(
                    "disposal-blocked-by-case-file",
                    case,
                    until,
                    record = since,
                    article = article_suffix(&cited.article)
                ),
                msg!("hint-item-follows-case-file"),
            )
        }
        ReasonToKeep::Taken(with, profile) => refuse(
            if one.until.is_some() { RetentionActive } else { FloorUnspecified },
            Rule::G3.into(),
            msg!("disposal-blocked-by-inherited-profile", profile, transfer = with, until, record = since),
            msg!("hint-longest-retention-applies"),
        ),
        ReasonToKeep::Waiting(of, wait) => {
            Err(wait.disposal_refusal((*of, &read_item_stored_or_gone(rows, *of)?), one).into())
        }
        ReasonToKeep::Footage(footage, by) | ReasonToKeep::Recording(footage, by) => {
            let kept = KeptUntil { by: (**by).clone(), ..one.clone() };
            match refuse_disposal_if_kept(rows, *footage, &read_item_stored_or_gone(rows, *footage)?, &[kept], now) {
                Err(Stop::Refused(refusal)) => {
                    let message = if matches!(one.by, ReasonToKeep::Footage(..)) {
                        msg!("disposal-blocked-by-footage", item = id, footage, reason = refusal.message)
                    } else {
                        msg!("disposal-blocked-by-recording", item = id, other = footage, reason = refusal.message)
                    };
                    Err(Refusal { message, ..refusal }.into())
                }
                other => other,
            }
        }
    }
}

/// The reason that a refusal names: a quarantine or a mark, else the strongest term, else any open question. None only
/// if every reason has ended at `now`.
fn reason_to_cite(id: ItemId, kept: &[KeptUntil], now: UnixMillis) -> Option<&KeptUntil> {
    let standing = || kept.iter().filter(|one| one.until.is_none_or(|until| now < until));
    let comes_first = |one: &&KeptUntil| match one.by {
        ReasonToKeep::Waiting(of, OpenQuestion::Quarantine | OpenQuestion::Mark) => of == id,
        _ => false,
    };
    // Among equal terms, one of the item itself explains more than one that comes through another item.
    let is_own = |one: &KeptUntil| *one.by.root_reason() == one.by;
    let strongest_term =
        standing().filter(|one| !one.is_open_question()).max_by_key(|one| (strength_key(one), is_own(one)));
    standing().find(comes_first).or(strongest_term).or_else(|| standing().next())
}

/// Explains why the item is kept, in words.
pub fn explain_reasons(
    rows: &(impl Rows + ?Sized),
    item: &ItemRow,
    kept: Vec<KeptUntil>,
) -> Result<Vec<ExplainedReasonToKeep>, RowError> {
    kept.into_iter().map(|one| explain_reason(rows, item, one)).collect()
}

/// An item that a reason names. It may be gone.
fn read_item_stored_or_gone(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<ItemRow, RowError> {
    let missing = || RowError::Corrupt { table: ITEMS.name, detail: format!("item {id} is kept but is not there") };
    Ok(trace::read_item_or_trace(rows, id)?.ok_or_else(missing)?.item)
}

/// The rule by which the item's profile explains this keeper, in its newest version; `or` if the profile says nothing.
fn cited_rule(rows: &(impl Rows + ?Sized), item: &ItemRow, by: &ReasonToKeep, or: Rule) -> Result<Source, RowError> {
    let name = &item.retention.profile;
    let newest = minimum_retention::read_versions(rows, name)?.newest().map(|newest| newest.version);
    let row = newest.map(|version| PROFILES.read(rows, &(name.clone(), version))).transpose()?.flatten();
    let source = row.as_ref().and_then(|row| match by {
        ReasonToKeep::Trigger(code, ..) => {
            let mut triggers = row.profile.long_term.iter().flat_map(|long_term| &long_term.triggers);
            triggers.find(|trigger| trigger.code == *code).map(|trigger| &trigger.source)
        }
        ReasonToKeep::OpenCase(_) | ReasonToKeep::ArchivedCase(_) => {
            row.profile.evidence.as_ref().map(|evidence| &evidence.source)
        }
        ReasonToKeep::Floor
        | ReasonToKeep::Extension(..)
        | ReasonToKeep::Hold(..)
        | ReasonToKeep::Taken(..)
        | ReasonToKeep::Footage(..)
        | ReasonToKeep::Recording(..)
        | ReasonToKeep::Waiting(..) => None,
    });
    Ok(source.filter(|source| !source.rule.is_empty()).cloned().unwrap_or_else(|| Cite::from(or).into()))
}

/// An article that is quoted behind a sentence.
fn article_suffix(article: &str) -> Message {
    if article.is_empty() { Message::none() } else { Joint::Semicolon.join(["", article]) }
}

fn explain_reason(
    rows: &(impl Rows + ?Sized),
    item: &ItemRow,
    one: KeptUntil,
) -> Result<ExplainedReasonToKeep, RowError> {
    let or = if matches!(one.by, ReasonToKeep::Trigger(..)) { Rule::G7 } else { Rule::G6 };
    let cited = cited_rule(rows, item, &one.by, or)?;
    let citation = article_suffix(&cited.article);
    let words = article_suffix(&cited.article).render_frozen_wording();
    let (rule, text_zh, text_en) = match one.by {
        ReasonToKeep::Floor => {
            let (source, text_zh, text_en) = describe_minimum_retention(rows, item, one.until)?;
            return Ok(ExplainedReasonToKeep {
                rule: source.rule,
                text_zh,
                text_en: text_en.render_frozen_wording(),
                message: text_en,
                until: one.until,
                seq: one.seq,
                waits: false,
            });
        }
        ReasonToKeep::Extension(by, why) => (
            Rule::C1.id(),
            format!("{by} 延长了保存期限：{why}"),
            msg!("retention-by-extension", person = by, reason = why),
        ),
        ReasonToKeep::Trigger(code, basis, None) => (
            cited.rule.as_str(),
            format!("符合长期留存情形 {code}，长期保存。依据：{basis}{words}"),
            msg!("retention-by-trigger", trigger = Message::term(code), basis, citation),
        ),
        ReasonToKeep::Trigger(code, basis, Some(activity)) => (
            cited.rule.as_str(),
            format!("执法活动 {activity} 符合长期留存情形 {code}，其全部资料长期保存。依据：{basis}{words}"),
            msg!("retention-by-activity-trigger", trigger = code, activity, basis, citation),
        ),
        ReasonToKeep::OpenCase(case) => (
            cited.rule.as_str(),
            format!("案件 {case} 尚未归档，归档前一律保存{words}"),
            msg!("retention-by-unarchived-case", case, citation),
        ),
        ReasonToKeep::ArchivedCase(case) => (
            cited.rule.as_str(),
            format!("随案件 {case} 的案卷保存期限保存{words}"),
            msg!("retention-by-case-file", case, citation),
        ),
        ReasonToKeep::Hold(hold, authority) => (
            Rule::G3.id(),
            format!("暂缓销毁事项 {hold}（{authority}）未解除"),
            msg!("retention-by-hold", hold, authority),
        ),
        ReasonToKeep::Taken(with, profile) => (
            Rule::G3.id(),
            format!("随{}纳入管理制度 {profile}，从其较长的保存期限", with.describe_in_chinese()),
            msg!("retention-by-inherited-profile", profile, transfer = with),
        ),
        ReasonToKeep::Waiting(of, ref wait) => {
            let refusal = wait.disposal_refusal((of, &read_item_stored_or_gone(rows, of)?), &one);
            let rule = refusal.rule_to_cite().to_owned();
            let message = refusal.message;
            let text_zh = String::new();
            let text_en = message.render_english();
            return Ok(ExplainedReasonToKeep {
                rule,
                text_zh,
                text_en,
                message,
                until: one.until,
                seq: one.seq,
                waits: true,
            });
        }
        ReasonToKeep::Recording(other, by) => {
            let kept = explain_reason(
                rows,
                &read_item_stored_or_gone(rows, other)?,
                KeptUntil { by: *by, until: one.until, seq: one.seq },
            )?;
            let text_zh = if kept.waits {
                String::new()
            } else {
                format!("与同一记录或同一执法活动的资料 {other} 一并保存：{}", kept.text_zh)
            };
            let text_en =
                format!("kept together with item {other}, of the same recording or activity: {}", kept.text_en);
            let message = msg!("retention-by-recording", other, reason = kept.message);
            return Ok(ExplainedReasonToKeep { text_zh, text_en, message, ..kept });
        }
        ReasonToKeep::Footage(footage, by) => {
            let kept = explain_reason(
                rows,
                &read_item_stored_or_gone(rows, footage)?,
                KeptUntil { by: *by, until: one.until, seq: one.seq },
            )?;
            let message = msg!("retention-by-footage", footage, reason = kept.message);
            return Ok(ExplainedReasonToKeep {
                text_zh: if kept.waits {
                    String::new()
                } else {
                    format!("与所涉资料 {footage} 同期保存：{}", kept.text_zh)
                },
                text_en: msg!("retention-by-footage", footage, reason = Message::english_prose(&kept.text_en))
                    .render_frozen_wording(),
                message,
                ..kept
            });
        }
    };
    Ok(ExplainedReasonToKeep {
        rule: rule.to_owned(),
        text_zh,
        text_en: text_en.render_frozen_wording(),
        message: text_en,
        until: one.until,
        seq: one.seq,
        waits: false,
    })
}

/// The basis of the floor, and its wording in Chinese and in English.
fn describe_minimum_retention(
    rows: &(impl Rows + ?Sized),
    item: &ItemRow,
    until: Option<UnixMillis>,
) -> Result<(Source, String, Message), RowError> {
    let retention = &item.retention;
    let version = minimum_retention::governing_version(rows, retention)?.version.version;
    let profile = PROFILES.read(rows, &(retention.profile.clone(), version))?;
    let floor = profile.as_ref().and_then(|row| row.profile.floor.as_ref());
    let named = format!("{}@{version}", retention.profile);
    let by_profile = floor.map(|floor| retention.start.plus_months_rounded_up(floor.months));
    Ok(match (floor, until) {
        (Some(_), Some(_)) if item.description.is_from_old_store() && until > by_profile => (
            Cite::from(Rule::C1).into(),
            "自原系统接管的资料，接管后90日内一律保存".to_owned(),
            msg!("retention-by-takeover"),
        ),
        (Some(floor), Some(_)) => (
            floor.source.clone(),
            format!(
                "管理制度 {named} 规定保存不少于{}个月，自 {} 起算。{}",
                floor.months, retention.start, floor.source.article
            ),
            msg!(
                "retention-by-profile-minimum",
                profile = named,
                months = floor.months,
                start = retention.start,
                article = floor.source.article
            ),
        ),
        (Some(_) | None, _) => {
            let open = profile.as_ref().and_then(|row| row.profile.open.get("floor"));
            let citation = open.map_or_else(Message::none, |source| article_suffix(&source.article));
            let words = citation.render_frozen_wording();
            (
                topic::citation_or_general_rule(open, Rule::G2).into(),
                format!("管理制度 {named} 未规定保存期限：在规定之前一律保存{words}"),
                msg!("retention-minimum-unspecified", profile = named, citation),
            )
        }
    })
}

impl ToMessage for ProfileChangeCause {
    fn to_message(&self) -> Message {
        match self {
            Self::Unit(unit) => msg!("the-unit-with-successor", successor = unit),
            Self::Case(case) => msg!("the-transferred-case", case),
            Self::Refiling => msg!("the-refiling"),
        }
    }
}

impl ProfileChangeCause {
    fn describe_in_chinese(&self) -> String {
        match self {
            Self::Unit(unit) => format!("单位并入 {unit} "),
            Self::Case(case) => format!("案件 {case} 移交"),
            Self::Refiling => "记录仪所属单位".to_owned(),
        }
    }
}
