//! What people add to an item's entry: labels, a longer term, a restriction, a class, a correction.

use maud::html;
use strongroom_profile::words::{DISC, Of};
use strongroom_proto::catalog::{
    ClassifyItemRequest, CorrectItemRequest, ExtendItemRequest, Item, LabelItemRequest, RestrictItemRequest,
    TriggerItemRequest, UnrestrictItemRequest, WithdrawItemRequest,
};

use super::entry;
use crate::form::{Field, Form};
use crate::parts::{self, Tone, item_address};
use crate::reply::{Answer, Page};
use crate::time;
use crate::visit::Visit;
use crate::words::t;

pub(super) async fn extend(v: &Visit) -> Answer {
    let item = entry(v).await?;
    let until = time::until(v, item.kept_until_unix_ms);
    form(v, &item, v.t("延长保存", "Keep longer"))
        .about(t!(v, "现保存期限：{until}。期限只能延长，不能缩短。", "Now kept until: {until}. A term can only grow."))
        .field(Field::date("until", v.t("保存至", "Keep until")))
        .field(Field::reason(v))
        .filled(v)?;
    let (item_id, until_unix_ms) = (item.item_id.clone(), v.day_end("until")?);
    v.ask(ExtendItemRequest { item_id, until_unix_ms, reason: v.text("reason"), ..Default::default() }).await?;
    v.done(&item_address(&item.item_id))
}

pub(super) async fn label(v: &Visit) -> Answer {
    let item = entry(v).await?;
    let missing = item.labels_missing.iter().filter(|name| !item.labels.contains_key(*name));
    let names: Vec<_> = missing.chain(item.labels.keys()).collect();
    let mut form = form(v, &item, v.t("标注", "Label")).about(
        v.t("标注只追加：原先的内容仍留在存证日志中。", "Labels are appended: earlier values stay in the ledger."),
    );
    for name in &names {
        let before = item.labels.get(*name).cloned().unwrap_or_default();
        let hint = if before.is_empty() {
            v.t("制度要求标注这一项。", "The agency's rules ask for this label.")
        } else {
            ""
        };
        // Only what this person changes is sent, so that a colleague's newer label stays.
        form = form
            .field(
                Field::text(&format!("label.{name}"), &v.word(Of::Label, name)).optional().preset(&before).hint(hint),
            )
            .field(Field::hidden(&format!("before.{name}"), before));
    }
    let suggested = v.words(Of::Label).into_iter().filter(|(code, _)| !names.contains(&code)).collect();
    form.field(Field::suggest("name", v.t("其他标注：名称", "Another label: its name"), suggested).optional())
        .field(Field::text("value", v.t("其他标注：内容", "Another label: its text")).optional())
        .button(v.t("保存标注", "Save labels"))
        .filled(v)?;
    let typed = names.iter().map(|name| ((*name).clone(), v.text(&format!("label.{name}"))));
    let mut labels: Vec<_> =
        typed.filter(|(name, value)| !value.is_empty() && value != v.get(&format!("before.{name}"))).collect();
    labels.extend((v.has("name") || v.has("value")).then(|| (v.text("name"), v.text("value"))));
    if labels.is_empty() {
        return Err(v.mistake(v.t("没有填写新的标注", "No new label was filled in")));
    }
    labels.sort();
    for (name, value) in labels {
        v.ask(LabelItemRequest { item_id: item.item_id.clone(), name, value, ..Default::default() }).await?;
    }
    v.done(&item_address(&item.item_id))
}

pub(super) async fn disc(v: &Visit) -> Answer {
    let item = entry(v).await?;
    let ask = format!("/requests/new?item={}", hex::encode(&item.item_id));
    form(v, &item, v.t("登记长期留存光盘", "Record its disc"))
        .about(html! {
            (v.t("经复制申请制作光盘镜像，刻录并核验后在此登记。", "Make a disc image under a request to copy, burn and verify it, and then record it here. "))
            (parts::button(v, &ask, v.t("申请调取使用", "Ask for it")))
        })
        .field(Field::text("disc", v.t("光盘编号及存放地点", "Number and place of the disc")))
        .filled(v)?;
    let (item_id, name) = (item.item_id.clone(), DISC.to_owned());
    v.ask(LabelItemRequest { item_id, name, value: v.text("disc"), ..Default::default() }).await?;
    v.done(&item_address(&item.item_id))
}

pub(super) async fn keep(v: &Visit) -> Answer {
    let item = entry(v).await?;
    let triggers =
        v.profile_of(std::slice::from_ref(&item)).await?.long_term.map(|long| long.triggers).unwrap_or_default();
    if triggers.is_empty() {
        let page =
            Page::new(v.t("长期保存", "Keep without end")).crumb(item_address(&item.item_id), parts::item_name(&item));
        return page.show(parts::note(
            Tone::Blue,
            v.t(
                "本机关的制度没有规定长期保存的情形；可以延长保存或者暂缓销毁",
                "The agency's rules name no reason to keep without end; keep it longer, or place a hold",
            ),
        ));
    }
    let choices = triggers.into_iter().map(|trigger| (trigger.code, trigger.words)).collect();
    form(v, &item, v.t("长期保存", "Keep without end"))
        .about(v.t("同一执法活动的全部资料将一并长期保存。", "Everything of the same activity is kept with it."))
        .field(Field::choice("code", v.t("情形", "Circumstance"), choices))
        .field(Field::area("basis", v.t("依据", "Basis")))
        .field(Field::check("only_this", v.t("只保存这一件", "Keep only this item")))
        .filled(v)?;
    let (code, basis, only_this) = (v.text("code"), v.text("basis"), v.has("only_this"));
    v.ask(TriggerItemRequest { item_id: item.item_id.clone(), code, basis, only_this, ..Default::default() }).await?;
    v.done(&item_address(&item.item_id))
}

pub(super) async fn restrict(v: &Visit) -> Answer {
    let item = entry(v).await?;
    let kinds = v.values("restriction", &["personal-information", "non-duty", "suspected-secret"]);
    form(v, &item, v.t("限制处理", "Restrict"))
        .about(
            v.t(
                "立即生效：此后只能经法定程序查阅、调取。",
                "From now on only a lawful chain shows it or hands it out.",
            ),
        )
        .field(Field::choice("kind", v.t("类型", "Kind"), kinds))
        .field(Field::reason(v))
        .filled(v)?;
    let (kind, reason) = (v.text("kind"), v.text("reason"));
    v.ask(RestrictItemRequest { item_id: item.item_id.clone(), kind, reason, ..Default::default() }).await?;
    v.done(&item_address(&item.item_id))
}

pub(super) async fn unrestrict(v: &Visit) -> Answer {
    let item = entry(v).await?;
    form(v, &item, v.t("解除限制", "End the restriction")).field(Field::reason(v)).filled(v)?;
    v.ask(UnrestrictItemRequest { item_id: item.item_id.clone(), reason: v.text("reason"), ..Default::default() })
        .await?;
    v.done(&item_address(&item.item_id))
}

pub(super) async fn withdraw(v: &Visit) -> Answer {
    let item = entry(v).await?;
    let requests = format!("/requests?item={}", hex::encode(&item.item_id));
    form(v, &item, v.t("作废", "Withdraw"))
        .about(v.t(
            "立即生效，不能撤销：资料仍予保存，但列有这一件的申请都不能再办理。",
            "It counts at once, and for good: the item is kept, and no request that names it can go on.",
        ))
        .about(html! {
            (v.t("已经交付的副本不会收回，请通知接收人：", "Copies that were handed out stay where they are, so tell their receivers: "))
            (parts::link(v, &requests, v.t("有关的申请", "Its requests")))
        })
        .field(Field::reason(v))
        .filled(v)?;
    v.ask(WithdrawItemRequest { item_id: item.item_id.clone(), reason: v.text("reason"), ..Default::default() })
        .await?;
    v.done(&item_address(&item.item_id))
}

pub(super) async fn classify(v: &Visit) -> Answer {
    let item = entry(v).await?;
    let classes = v.values("class", &["open", "personal-privacy", "trade-secret", "state-secret"]);
    form(v, &item, v.t("定密", "Classify"))
        .field(Field::choice("class", v.t("密级", "Class"), classes).preset(&item.class))
        .field(Field::area("basis", v.t("依据", "Basis")))
        .filled(v)?;
    let (class, basis) = (v.text("class"), v.text("basis"));
    v.ask(ClassifyItemRequest { item_id: item.item_id.clone(), class, basis, ..Default::default() }).await?;
    v.done(&item_address(&item.item_id))
}

pub(super) async fn correct(v: &Visit) -> Answer {
    let item = entry(v).await?;
    let example =
        t!(v, "现为 {}；不改则留空", "now {}; leave it empty to keep it", time::full(item.recorded_start_unix_ms));
    form(v, &item, v.t("更正时间或种类", "Correct times or type"))
        .field(Field::text("start", v.t("开始录制（设备时间）", "Start (device time)")).hint(example).optional())
        .field(
            Field::number("seconds", v.t("时长（秒）", "Length in seconds"))
                .hint(v.t("不明填 0；不改则留空", "0 if unknown; leave it empty to keep it"))
                .optional(),
        )
        .field(
            Field::choice("type", v.t("资料种类", "Media type"), v.values("media type", &["video", "audio", "photo"]))
                .optional(),
        )
        .field(Field::reason(v))
        .filled(v)?;
    let start = v.optional::<strongroom_types::UnixMillis>("start")?.map(|at| at.0);
    let end = |seconds: u32| start.unwrap_or(item.recorded_start_unix_ms).saturating_add(i64::from(seconds) * 1000);
    v.ask(CorrectItemRequest {
        item_id: item.item_id.clone(),
        recorded_start_unix_ms: start,
        recorded_end_unix_ms: v.optional("seconds")?.map(end),
        media_type: v.text("type"),
        reason: v.text("reason"),
        ..Default::default()
    })
    .await?;
    v.done(&item_address(&item.item_id))
}

fn form(v: &Visit, item: &Item, title: &str) -> Form {
    Form::new(title, item_address(&item.item_id)).about(html! { b { (parts::item(v, item)) } })
}
