//! Mistakes in the command line, told in Chinese from what clap found.

use std::error::Error as _;

use clap::Error;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use strongroom_types::Message;

use super::chinese;

/// The message for a usage error.
pub(crate) fn render_error_in_chinese(error: &Error) -> String {
    let of = |kind| error.get(kind).map(context_value_to_strings).unwrap_or_default();
    let argument = of(ContextKind::InvalidArg).join("、");
    let value = of(ContextKind::InvalidValue).join("、");
    let why = error.source().map(|cause| format!("：{}", cause_in_chinese(cause))).unwrap_or_default();
    let what = match error.kind() {
        ErrorKind::MissingRequiredArgument => {
            format!("缺少必填参数：\n  {}", of(ContextKind::InvalidArg).join("\n  "))
        }
        ErrorKind::InvalidValue if value.is_empty() => format!("{argument} 缺少取值"),
        ErrorKind::InvalidValue | ErrorKind::ValueValidation => format!("{argument} 的取值“{value}”无效{why}"),
        ErrorKind::UnknownArgument => format!("没有参数“{argument}”"),
        ErrorKind::InvalidSubcommand => format!("没有命令“{}”", of(ContextKind::InvalidSubcommand).join(" ")),
        ErrorKind::MissingSubcommand => format!("`{}` 之后须写明命令", of(ContextKind::InvalidSubcommand).join(" ")),
        ErrorKind::ArgumentConflict => match of(ContextKind::PriorArg) {
            prior if prior.is_empty() || prior.concat() == argument => format!("{argument} 只能写一次"),
            prior => format!("{argument} 不能与 {} 同时使用", prior.join("、")),
        },
        ErrorKind::NoEquals => format!("{argument} 与取值之间须用等号"),
        ErrorKind::TooManyValues => format!("{argument} 不再接受取值“{value}”"),
        ErrorKind::TooFewValues | ErrorKind::WrongNumberOfValues => format!("{argument} 的取值个数不对"),
        ErrorKind::InvalidUtf8 => "参数中有无法识别的字符，须为 UTF-8 编码".to_owned(),
        _ => format!("命令行有误{why}"),
    };
    let mut told = format!("错误：{what}\n");
    let words =
        of(ContextKind::ValidValue).iter().map(|code| chinese::word_for_option_value(code).to_owned()).collect();
    let typed = |kind| of(kind).iter().map(|word| format!("`{word}`")).collect::<Vec<_>>();
    let valid = [words, typed(ContextKind::ValidSubcommand)].concat();
    if !valid.is_empty() {
        told += &format!("可选：{}\n", valid.join("、"));
    }
    let alike =
        [ContextKind::SuggestedValue, ContextKind::SuggestedArg, ContextKind::SuggestedSubcommand].map(typed).concat();
    if !alike.is_empty() {
        told += &format!("是否要写：{}\n", alike.join("、"));
    }
    if let Some(ContextValue::StyledStr(usage)) = error.get(ContextKind::Usage) {
        let usage = usage.to_string();
        told += &format!("\n用法：{}\n", usage.trim_start_matches("Usage: ").replace("[OPTIONS]", "[选项]"));
    }
    told + "\n详见 --help。\n"
}

/// Clap words a number that is out of range itself, as `0 is not in 1..=100`.
fn cause_in_chinese(cause: &(dyn std::error::Error + 'static)) -> String {
    let english = cause.to_string();
    let is_number = |text: &str| text.parse::<i128>().is_ok();
    let range = english.split_once(" is not in ").filter(|(number, _)| is_number(number));
    match range.and_then(|(_, range)| range.split_once("..")) {
        Some((min, end)) => match end.strip_prefix('=') {
            Some(max) => format!("应在 {min} 到 {max} 之间"),
            None => format!("不得小于 {min}"),
        },
        None => strongroom_i18n::Lang::Zh.render(&Message::from_error(cause)),
    }
}

pub(super) fn context_value_to_strings(context: &ContextValue) -> Vec<String> {
    match context {
        ContextValue::String(value) => vec![value.clone()],
        ContextValue::Strings(values) => values.clone(),
        ContextValue::StyledStr(value) => vec![value.to_string()],
        ContextValue::StyledStrs(values) => values.iter().map(ToString::to_string).collect(),
        ContextValue::Number(number) => vec![number.to_string()],
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::arguments::Arguments;

    #[test]
    fn the_cause_of_a_refused_value_is_chinese() {
        for (line, cause) in [
            ("strongroom cluster size --cameras 0", "应在 1 到 1000000 之间"),
            ("strongroom cluster quota set --principal station --daily 500 --reason x", "64MiB、500GB 或 4TiB"),
        ] {
            let Err(error) = Arguments::try_parse_from(line.split(' ')) else { panic!("{line} was taken") };
            assert!(render_error_in_chinese(&error).contains(cause), "{}", render_error_in_chinese(&error));
        }
    }
}
