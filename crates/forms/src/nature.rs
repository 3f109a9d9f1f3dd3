//! The nature of each item of a form, and the sentences that hold for it. "Copied without editing" holds for an
//! original, and never for a clip.

use strongroom_profile::derived::Method;
use strongroom_proto::catalog::Item;
use strongroom_types::DeviceId;
use strongroom_types::MediaType;

use crate::{
    FieldValues,
    facts::{distinct_nonempty, first_filled, values},
    numbers::{format_duration, format_number_ranges},
};

/// Each method's name, and what it does to an original.
const METHODS: [(&str, &str, &str); 5] = [
    ("clip", "剪辑片段", "截取片段"),
    ("transcode", "转码件", "转换格式"),
    ("still", "截图", "截取单帧画面"),
    ("masked", "遮挡处理件", "遮挡画面或消除声音"),
    ("transcript", "文字记录", "将声音内容记为文字"),
];

/// The name of what a method makes; none for an original.
pub(crate) fn derived_product_name(method: &str) -> Option<&'static str> {
    let known = METHODS.iter().find(|(code, ..)| *code == method).map(|(_, name, _)| *name);
    known.or_else(|| (!method.is_empty()).then_some("派生资料"))
}

/// The cells `nature` and `made`. `original` is what it was derived from, where the reader may see that.
pub(crate) fn nature_cells(item: &Item, original: Option<&Item>) -> FieldValues {
    let from = hex::encode(&item.derived_from_item_id);
    let mut nature = match derived_product_name(&item.derivation_method) {
        Some(name) => format!("派生资料（{name}），源自 {from:.8}"),
        None if item.media.as_ref().is_some_and(|media| media.companion) => "设备附属文件".to_owned(),
        None if item.device_id != DeviceId::DESK => "原始记录".to_owned(),
        None if item.media_type() == Some(MediaType::Document) => "文书或扫描件".to_owned(),
        None => "人工上传件".to_owned(),
    };
    let has = |finding: &str| item.findings.iter().any(|found| found == finding);
    nature.push_str(if has("TAKEN_OVER") { "（接管自原系统，证明自接管时起）" } else { "" });
    nature.push_str(if has("OLD_DIGEST_DIFFERS") { "（与原系统记载的校验值不符）" } else { "" });
    nature.push_str(if item.loss.is_some() { "（已灭失或损毁）" } else { "" });
    nature.push_str(if item.withdrawn_record_seq > 0 { "（已作废）" } else { "" });
    let made = METHODS.iter().find(|(code, ..)| *code == item.derivation_method).map(|(_, _, how)| {
        let digest = original.map(|original| format!("（SHA-256 {}）", hex::encode(&original.sha256)));
        let digest = digest.unwrap_or_default();
        format!(
            "由原始记录 {from}{digest}{how}制成{}{}",
            describe_shown_span(item, original),
            describe_masks(&item.derivation_tool)
        )
    });
    values! { nature: nature, made: made.unwrap_or_default(), original: from, lost: if item.loss.is_some() { "yes" } else { "" } }
}

/// Which part of its original it shows. Only this program seals that; a file from elsewhere has the times of its original.
fn describe_shown_span(item: &Item, original: Option<&Item>) -> String {
    let is_ours = item.derivation_tool.starts_with("ffmpeg ")
        && item.derivation_tool.contains(&hex::encode(&item.derived_from_item_id));
    let is_corrected = |item: &Item| item.other_statements.iter().any(|statement| statement.replaced);
    let at = |unix_ms: i64| {
        let original = original.filter(|original| !is_corrected(original) && !is_corrected(item))?;
        u64::try_from(unix_ms.checked_sub(original.recorded_start_unix_ms)?).ok().map(format_duration)
    };
    let is_masked_part = item.derivation_method == Method::Masked.name() && item.derivation_tool.contains(", a part");
    match (
        if is_masked_part { "clip" } else { item.derivation_method.as_str() },
        at(item.recorded_start_unix_ms),
        at(item.recorded_end_unix_ms.saturating_add(999)),
    ) {
        ("transcript", ..) => String::new(),
        _ if !is_ours => "，由制作人使用其他工具制作，所取范围未经系统核实".to_owned(),
        ("still", Some(at), _) => format!("，取自原始记录 {at} 处"),
        ("clip", Some(from), Some(to)) if from < to || item.length_ms.is_some() => {
            format!("，范围为原始记录的 {from} 至 {to}")
        }
        ("still" | "clip", ..) => "，所取位置不明".to_owned(),
        _ => "，范围为原始记录全长".to_owned(),
    }
}

/// From the words that `derive masked` seals.
fn describe_masks(tool: &str) -> String {
    let count = |after: &str| tool.split_once(after)?.1.split([',', ')']).next()?.parse::<u32>().ok();
    let counts = count("(black boxes: ").zip(count("muted stretches: "));
    let track = count("picture track: ").map(|number| format!("，仅含第 {number} 路画面")).unwrap_or_default();
    counts.map(|(boxes, muted)| format!("{track}，遮挡 {boxes} 处，消音 {muted} 段")).unwrap_or_default()
}

/// Replacements for a form's usual words, which hold only for whole recordings.
pub(crate) fn wording_overrides_for_derived(rows: &[FieldValues]) -> FieldValues {
    let numbers = |is: &dyn Fn(&FieldValues) -> bool| {
        let numbers: Vec<_> = rows.iter().filter(|row| is(row)).map(|row| first_filled(row, &["seq"])).collect();
        (!numbers.is_empty()).then(|| format!("第 {} 项", format_number_ranges(&numbers)))
    };
    let has = |row: &FieldValues, name| !first_filled(row, &[name]).is_empty();
    let is_missing = |row: &FieldValues| has(row, "lost") || has(row, "gone");
    let is_desk = |row: &FieldValues| first_filled(row, &["device"]) == DeviceId::DESK;
    let recorded = numbers(&|row| !is_desk(row) && !is_missing(row));
    let brought = numbers(&|row| is_desk(row) && !has(row, "method") && !is_missing(row));
    let derived = numbers(&|row| has(row, "method") && !is_missing(row));
    let missing = numbers(&is_missing);
    if brought.is_none() && derived.is_none() && missing.is_none() {
        return FieldValues::new();
    }
    let say = |which: &Option<String>, what: &str| which.as_ref().map(|which| format!("{which}{what}"));
    let lines = |lines: Vec<Option<String>>| lines.into_iter().flatten().collect::<Vec<_>>().join("\n");
    let unreadable = say(&missing, "现已灭失、损毁或销毁，不能再从系统完整复制。");
    let mut method = vec![
        say(&recorded, "自执法音像资料存储系统逐字节复制，复制时未作剪接、删改或格式转换。"),
        say(&brought, "由经办人员上传，自系统逐字节复制；上传之前的制作过程系统没有记录。"),
    ];
    method.extend(rows.iter().filter(|row| has(row, "method")).map(|row| {
        let name = derived_product_name(first_filled(row, &["method"])).unwrap_or_default();
        let made = Some(first_filled(row, &["made"])).filter(|made| !made.is_empty()).map(|made| format!("：{made}"));
        Some(format!("第 {} 项系{name}，不是原始记录{}。", first_filled(row, &["seq"]), made.unwrap_or_default()))
    }));
    method.push(unreadable.clone());
    values! {
        production_method: lines(method),
        original_carrier: lines(vec![
            say(&recorded, "据入库登记由下列设备摄录，文件已导入本机关执法音像资料存储系统保存。"),
            say(&derived, "所依据的原始记录，其编号见制作方法。"),
            say(&brought, "的原始载体未登记。"),
            unreadable.clone(),
        ]),
        compared: lines(vec![
            say(&recorded, "的校验值与下列入库时的校验值相同的，即与原始记录一致。"),
            say(&derived, "经过处理，与原始记录不相同；校验值只证明其自身入库后未被改动。"),
            say(&brought, "的校验值只证明其上传后未被改动。"),
            say(&missing, "只能以此前制作的复制件核对。"),
        ]),
        why_no_original: lines(vec![
            say(&recorded, "的原始记录依规定由本机关集中保存，故提供复制件。"),
            say(&derived, "系派生资料，不代替原始记录。"),
            say(&brought, "以上传的文件入库，其原件的去向未登记。"),
            unreadable.clone(),
        ]),
        extraction_method: lines(vec![
            say(&numbers(&|row| !is_missing(row)), "经批准自执法音像资料存储系统逐字节复制，并比对完整性校验值。"),
            unreadable,
        ]),
    }
}

/// Which items have a transcript among these rows. None where a sound recording has none, so that somebody has to say why.
pub(crate) fn describe_transcript_coverage(rows: &[FieldValues]) -> Option<String> {
    let written = || rows.iter().filter(|row| first_filled(row, &["method"]) == Method::Transcript.name());
    let is_written =
        |row: &FieldValues| written().any(|words| first_filled(words, &["original"]) == first_filled(row, &["item"]));
    let numbers: Vec<_> = written().map(|row| first_filled(row, &["seq"])).collect();
    let lacks =
        rows.iter().any(|row| first_filled(row, &["media_type"]) == MediaType::Audio.name() && !is_written(row));
    (!lacks).then(|| match numbers[..] {
        [] => "未附声音内容的文字记录。".to_owned(),
        _ => format!("见第 {} 项，其所据的原始记录见制作方法；其余资料未附文字记录。", format_number_ranges(&numbers)),
    })
}

/// `（其中遮挡处理件 1 件）`; empty where nothing is derived.
pub(crate) fn describe_derived_counts(rows: &[FieldValues]) -> String {
    let methods = || rows.iter().map(|row| first_filled(row, &["method"]));
    let counted = distinct_nonempty(methods()).into_iter().map(|method| {
        format!(
            "{} {} 件",
            derived_product_name(method).unwrap_or_default(),
            methods().filter(|one| *one == method).count()
        )
    });
    let counted = counted.collect::<Vec<_>>().join("、");
    if counted.is_empty() { counted } else { format!("（其中{counted}）") }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(seq: u32, device: &str, (method, tool): (&str, &str)) -> FieldValues {
        let original = Item { recorded_start_unix_ms: 60_000, sha256: vec![7; 32].into(), ..Item::default() };
        let item = Item {
            device_id: device.to_owned(),
            derivation_method: method.to_owned(),
            derivation_tool: tool.to_owned(),
            derived_from_item_id: vec![0xab; 16].into(),
            recorded_start_unix_ms: 62_000,
            recorded_end_unix_ms: 65_000,
            ..Item::default()
        };
        values! { seq: seq, device: device, method: method }
            .into_iter()
            .chain(nature_cells(&item, Some(&original)))
            .collect()
    }

    #[test]
    fn only_recordings_are_called_unedited_and_equal_to_the_original() {
        let ours = format!("ffmpeg 5.1 -i {} (black boxes: 2, muted stretches: 1)", "ab".repeat(16));
        let part = ours.replace(')', ", a part, picture track: 2)");
        let original = row(1, "D1", ("", ""));
        assert!(wording_overrides_for_derived(std::slice::from_ref(&original)).is_empty());
        for (made, expected) in [
            (("clip", ours.as_str()), "范围为原始记录的 00:00:02 至 00:00:05"),
            (("still", &ours), "取自原始记录 00:00:02 处"),
            (("masked", &ours), "全长，遮挡 2 处，消音 1 段"),
            (("masked", &part), "00:00:02 至 00:00:05，仅含第 2 路画面，遮挡 2 处，消音 1 段"),
            (("masked", "剪映"), "未经系统核实"),
            (("", ""), "由经办人员上传"),
        ] {
            let alone = wording_overrides_for_derived(&[row(2, DeviceId::DESK, made)]);
            assert!(alone["production_method"].contains(expected), "{alone:?}");
            assert!(!format!("{alone:?}").contains("未作剪接") && !alone["compared"].contains("与原始记录一致"));
            let both = wording_overrides_for_derived(&[original.clone(), row(2, DeviceId::DESK, made)]);
            assert!(both["production_method"].starts_with("第 1 项自执法音像资料存储系统逐字节复制"), "{both:?}");
        }
    }
}
