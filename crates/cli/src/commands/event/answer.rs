//! Whether a webhook's receiver has accepted an event. DingTalk, WeCom, Feishu and many gateways answer an error with
//! status 200, and name it only in the body.

use std::sync::Once;
use std::time::Duration;

use serde_json::Value;
use strongroom_terminal::output::Output;
use strongroom_types::{Message, msg};

/// A longer body is a page or an echo, and no report of an error.
const BODY_BYTES_MAX: usize = 64 << 10;
const BODY_PAUSE_MAX: Duration = Duration::from_secs(5);
const SHOWN_CHARS_MAX: usize = 300;

static WARNING: Once = Once::new();

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Verdict {
    Accepted,
    /// Codes such as 1 and 10000 mean success to some receivers, and failure to others. So the status counts.
    Unclear,
    Refused,
    /// It says so without a code.
    Failed,
    /// A code for success is named, and the answer has none, as a login page does.
    Codeless,
}

/// With `success_code`, an answer with another code or without one is an error.
pub(super) async fn require_accepted(
    output: Output,
    mut answer: reqwest::Response,
    success_code: Option<i64>,
) -> Result<(), Message> {
    let status = answer.status();
    let mut body = Vec::new();
    if !status.is_success() {
        return Err(Message::text(format!("HTTP {}", status.as_u16())));
    }
    // Some receivers misstate their body's length, or never end it. What has come is judged.
    while let Ok(Ok(Some(chunk))) = tokio::time::timeout(BODY_PAUSE_MAX, answer.chunk()).await {
        body.extend_from_slice(&chunk);
        if body.len() > BODY_BYTES_MAX {
            body.truncate(BODY_BYTES_MAX);
            break;
        }
    }
    // Its words may be in GBK.
    let body = strongroom_i18n::text_file::decode(&body).unwrap_or_else(|_| String::from_utf8_lossy(&body).into());
    let begin: String = body.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(SHOWN_CHARS_MAX).collect();
    let shown = strongroom_i18n::escape_for_terminal(&begin);
    match classify_response_body(&body, success_code) {
        Verdict::Accepted => {}
        Verdict::Unclear => WARNING.call_once(|| output.warn(msg!("webhook-code-unclear", body = shown))),
        Verdict::Failed => return Err(msg!("webhook-failure-in-body", body = shown)),
        Verdict::Codeless => return Err(msg!("webhook-code-missing", body = Message::quoted(&begin))),
        Verdict::Refused => {
            return Err(msg!("webhook-error-in-body", status = u64::from(status.as_u16()), body = shown));
        }
    }
    Ok(())
}

fn classify_response_body(body: &str, success_code: Option<i64>) -> Verdict {
    let Ok(Value::Object(fields)) = serde_json::from_str(body) else {
        return match success_code {
            Some(own) if body.trim() != own.to_string() => Verdict::Codeless,
            None if body.trim_start().starts_with('<') => Verdict::Unclear,
            _ => Verdict::Accepted,
        };
    };
    let named = |names: &'static [&str]| {
        let is_named = move |name: &str| names.contains(&name.to_lowercase().replace('_', "").as_str());
        fields.iter().filter_map(move |(name, value)| is_named(name).then_some(value))
    };
    let judge = |code: &Value, otherwise| {
        let Some(number) = code.as_i64().or_else(|| code.as_str()?.parse().ok()) else {
            let of_word = if success_code.is_some() { Verdict::Refused } else { Verdict::Unclear };
            return code.as_str().is_some_and(|word| !word.is_empty()).then_some(of_word);
        };
        Some(match (number, success_code) {
            (code, Some(own)) if code == own => Verdict::Accepted,
            (0 | 200..300, None) => Verdict::Accepted,
            (_, Some(_)) | (..0 | 400..600, None) => Verdict::Refused,
            (_, None) => otherwise,
        })
    };
    let errors = named(&["errcode", "errorcode"]).filter_map(|code| judge(code, Verdict::Refused));
    let codes = named(&["code", "statuscode"]).filter_map(|code| judge(code, Verdict::Unclear));
    let is_code = |status: &&Value| success_code.is_some() || status.is_number();
    let of_status = || named(&["status"]).filter(is_code).find_map(|code| judge(code, Verdict::Unclear));
    let flag = named(&["success", "ok"]).find_map(Value::as_bool);
    let of_codes = errors.chain(codes).max();
    match (flag, of_codes.or_else(of_status), success_code) {
        (Some(false), ..) => Verdict::Failed,
        (Some(true), Some(Verdict::Refused), None) => Verdict::Unclear,
        (Some(true), _, None) | (Some(true), None, _) | (None, None, None) => Verdict::Accepted,
        (_, Some(verdict), _) => verdict,
        (None, None, Some(_)) => Verdict::Codeless,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_named_code_for_success_must_be_in_the_answer() {
        for (body, expected) in [
            (r#"{"code":"A0400"}"#, [Verdict::Refused, Verdict::Unclear]),
            (r#"{"success":true,"code":500}"#, [Verdict::Refused, Verdict::Unclear]),
            (r#"{"status":500}"#, [Verdict::Refused, Verdict::Refused]),
            ("<html>login</html>", [Verdict::Codeless, Verdict::Unclear]),
            ("{}", [Verdict::Codeless, Verdict::Accepted]),
            (r#"{"code":"00000","errorCode":null,"status":200}"#, [Verdict::Accepted, Verdict::Accepted]),
        ] {
            assert_eq!([Some(0), None].map(|own| classify_response_body(body, own)), expected, "{body}");
        }
    }

    #[test]
    fn only_a_body_that_says_so_is_an_error() {
        for error in [r#"{"errcode":310000}"#, r#"{"code":"500"}"#, r#"{"StatusCode":-1}"#, r#"{"status":500}"#] {
            assert_eq!(classify_response_body(error, None), Verdict::Refused, "{error}");
        }
        for fine in
            ["", "ok", "[1]", r#"{"errcode":0}"#, r#"{"code":200,"data":{"code":7}}"#, r#"{"success":true,"code":1}"#]
        {
            assert_eq!(classify_response_body(fine, None), Verdict::Accepted, "{fine}");
        }
        assert_eq!(classify_response_body(r#"{"ok":false,"code":0}"#, None), Verdict::Failed);
        let told = [None, Some(1), Some(0)].map(|own| classify_response_body(r#"{"code":1}"#, own));
        assert_eq!(told, [Verdict::Unclear, Verdict::Accepted, Verdict::Refused]);
        // Where 1 is success, 0 is failure.
        assert_eq!(classify_response_body(r#"{"code":0}"#, Some(1)), Verdict::Refused);
    }
}
