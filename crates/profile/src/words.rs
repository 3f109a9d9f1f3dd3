//! An agency's words for things that the rules know by codes. People read these words, and type them. Some come from
//! the agency's text, the others are the same for every agency.

use std::collections::BTreeMap;

use crate::{
    Profile,
    acts::{RecipientKind, RequestAct},
    code::CodeWithWords,
};
use strongroom_types::named;
use strongroom_types::{Joint, Message, Refusal, Role, limits, msg};

/// Labels whose names begin so are the verdict of a case review 案审.
pub const VERDICT: &str = "review.";
/// What people type between several names in one value.
pub const NAME_SEPARATORS: [char; 5] = ['、', '，', ',', '；', ';'];
/// What registers and forms say in place of a value that the reader may not know.
pub const NOT_SHOWN: &str = "不予显示";
/// The label with which whoever had a camera says that a recording is not theirs, and why.
pub const DISOWNED: &str = "not_mine";
/// What forms and registers print after the name of a holder who set [`DISOWNED`].
pub const DISOWNED_NOTE: &str = "（持有人称非本人摄录）";
/// The label that names the disc on which an item is kept for good.
pub const DISC: &str = "long_term_disc";

named! {
    /// The kind of thing that a word names.
    pub enum Of {
        /// Holders of a role.
        0 Role = "role",
        /// Labels of items.
        1 Label = "label",
        /// Fields of registers and of requests.
        2 Field = "field",
        /// Registers and forms.
        3 Form = "form",
        /// Kinds of activity.
        4 Activity = "activity",
        /// Causes of an interruption.
        5 Cause = "cause",
        /// Reasons to leave a recording out.
        6 Exemption = "exemption",
        /// Circumstances that ask for keeping without an end.
        7 Trigger = "trigger",
        /// For what footage is asked for.
        8 Purpose = "purpose",
        /// To whom it may go.
        9 Recipient = "recipient",
        /// Heads of inspection.
        10 Head = "head",
        /// Reasons for which recordings may come in later.
        11 Delay = "delay",
        /// Sanctions for people who are at fault.
        12 Sanction = "sanction",
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Word {
    pub of: Of,
    /// Used by rules, records and programs.
    pub code: String,
    /// Shown to people.
    pub words: String,
    /// Other spellings that people may type.
    pub others: Vec<&'static str>,
}

/// Fields of requests that the rules themselves ask for, whatever an agency's forms are.
const FIELDS: [(&str, &[&str]); 10] = [
    ("reason", &["事由", "理由"]),
    ("purpose", &["使用目的", "目的"]),
    ("recipient_kind", &["接收对象", "接收对象类型"]),
    ("recipient", &["接收对象名称"]),
    ("letter_no", &["来函文号", "介绍信文号", "文号"]),
    ("agent_id", &["经办人证件", "经办人证件号"]),
    ("channel", &["公开渠道", "发布渠道", "渠道"]),
    ("clearance", &["保密审查情况", "密级核对"]),
    ("slip_no", &["调用单编号", "单号"]),
    ("case_no", &["案号"]),
];

/// Labels that are asked for where a text names none.
const LABELS: [(&str, &[&str]); 2] = [("officer", &["执法人员"]), ("content", &["摄录内容"])];

/// Purposes that a text may name without saying what they take.
const PURPOSES: [(&str, &[&str]); 2] = [("evidence", &["作为证据使用"]), ("other", &["其他"])];

/// The names of a kind of recipient; the first is shown.
#[must_use]
pub const fn recipient_kind_chinese_names(kind: RecipientKind) -> &'static [&'static str] {
    match kind {
        RecipientKind::Police => &["公安机关", "公安局", "公安"],
        RecipientKind::Procuratorate => &["人民检察院", "检察院"],
        RecipientKind::Court => &["人民法院", "法院"],
        RecipientKind::Department => &["本机关其他部门", "局各部门"],
        RecipientKind::Superior => &["上级机关"],
        RecipientKind::Reconsideration => &["行政复议机关", "复议机关"],
        RecipientKind::Supervision => &["监察委员会", "监委"],
        RecipientKind::Party => &["当事人"],
        RecipientKind::Lawyer => &["代理人", "律师"],
        RecipientKind::Society => &["社会公众", "社会"],
        RecipientKind::Authority => &["其他办案机关"],
    }
}

/// Words of every agency.
#[must_use]
pub fn common_words() -> Vec<Word> {
    let word = |of, code: &str, words: &[&'static str]| Word {
        of,
        code: code.to_owned(),
        words: words[0].to_owned(),
        others: words[1..].to_vec(),
    };
    let fields = FIELDS.iter().map(|(code, words)| word(Of::Field, code, words));
    let recipients =
        RecipientKind::ALL.map(|kind| word(Of::Recipient, kind.name(), recipient_kind_chinese_names(kind)));
    let labels = LABELS.iter().map(|(code, words)| word(Of::Label, code, words));
    let purposes = PURPOSES.iter().map(|(code, words)| word(Of::Purpose, code, words));
    fields.chain(recipients).chain(labels).chain(purposes).collect()
}

/// Every word of a profile, and those of every agency.
#[must_use]
pub fn profile_words(profile: &Profile) -> Vec<Word> {
    // The text's own words come before these.
    let (last, mut all): (Vec<_>, Vec<_>) =
        common_words().into_iter().partition(|word| [Of::Label, Of::Purpose].contains(&word.of));
    let mut add = |of, code: &str, words: &str| {
        all.push(Word { of, code: code.to_owned(), words: words.to_owned(), others: Vec::new() });
    };
    for role in Role::ALL {
        if let Some(office) = profile.roles.get(&role) {
            add(Of::Role, role.name(), &office.words);
        }
    }
    for field in profile.labels.iter().flat_map(|labels| &labels.required) {
        add(Of::Label, &field.name, &field.words);
    }
    for (name, form) in &profile.forms {
        add(Of::Form, name, &form.title);
        form.fields.iter().for_each(|field| add(Of::Field, &field.name, &field.words));
    }
    for trigger in profile.long_term.iter().flat_map(|long| &long.triggers) {
        add(Of::Trigger, &trigger.code, &trigger.words);
        // Its prompts name it too.
        trigger.prompts.iter().for_each(|prompt| add(Of::Trigger, &trigger.code, prompt));
    }
    for exception in profile.ingest.iter().flat_map(|ingest| &ingest.exceptions) {
        add(Of::Delay, &exception.code, &exception.words);
    }
    for point in profile.inspection.iter().flat_map(|inspection| &inspection.points) {
        add(Of::Head, &point.code, &point.words);
    }
    let purposes = profile.acts.values().flatten().filter_map(|rule| rule.purpose.as_ref());
    let causes = profile.interruption.iter().flat_map(|stated| stated.causes.iter().chain(&stated.gaps));
    let lists: [(Of, Vec<&CodeWithWords>); 6] = [
        (Of::Activity, profile.activities.iter().flat_map(|activities| &activities.kinds).collect()),
        (Of::Cause, causes.collect()),
        (Of::Exemption, profile.exemption.iter().flat_map(|exemption| &exemption.reasons).collect()),
        (Of::Purpose, purposes.collect()),
        (Of::Head, profile.inspection.iter().flat_map(|inspection| &inspection.heads).collect()),
        (Of::Sanction, profile.accountability.iter().flat_map(|stated| &stated.sanctions).collect()),
    ];
    for (of, codes) in lists {
        codes.into_iter().for_each(|code| add(of, &code.code, &code.words));
    }
    all.extend(last);
    all
}

/// Words with which one act of one agency is asked for: purposes and fields of other acts are other ones.
#[must_use]
pub fn act_words(profile: &Profile, act: RequestAct) -> Vec<Word> {
    let mut profile = profile.clone();
    profile.acts.retain(|known, _| *known == act);
    let registers: Vec<_> = profile.acts.values().flatten().filter_map(|rule| rule.register.clone()).collect();
    profile.forms.retain(|name, _| registers.contains(name));
    profile_words(&profile)
}

/// Words of the papers that go with what one act hands out.
#[must_use]
pub fn act_paperwork_words(profile: &Profile, act: RequestAct) -> Vec<Word> {
    let mut profile = profile.clone();
    let papers: Vec<_> = profile.acts.get(&act).into_iter().flatten().flat_map(|rule| rule.papers.clone()).collect();
    profile.forms.retain(|name, _| papers.contains(name));
    profile_words(&profile)
}

/// Whether it can be a code at all. Such a text is taken for one.
#[must_use]
pub fn looks_like_code(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || matches!(byte, b'_' | b'-'))
}

/// The code that `said` names: by its words, or by a part of them that no other code has. Other text is given back
/// as it is, for the rule to refuse with what there is. Refuses with the choices if several match.
pub fn resolve_code(words: &[Word], of: Of, said: &str) -> Result<String, Refusal> {
    if let Some(code) = find_code_by_exact_words(words, of, said) {
        return Ok(code);
    }
    let said_letters = keep_alphanumerics(said);
    let is_part = |word: &str| {
        let letters = keep_alphanumerics(word);
        let (short, long) =
            if letters.len() < said_letters.len() { (&letters, &said_letters) } else { (&said_letters, &letters) };
        // A sentence that has the word in it may say its contrary: for what decides who approves, it names nothing.
        let is_sentence = std::ptr::eq(long, &said_letters) && of == Of::Purpose;
        !is_sentence && short.chars().count() >= PART_LETTERS_MIN && long.contains(short.as_str())
    };
    let named = find_codes_by_word(words, of, is_part);
    match named.len() {
        0 | 1 => Ok(named.into_keys().next().map_or_else(|| said.to_owned(), str::to_owned)),
        _ => {
            let choices: Vec<_> = named.into_iter().map(|(code, words)| format!("{code} {words}")).collect();
            Err(Refusal {
                remedy: msg!("hint-choose-one-of", choices = Joint::Semicolon.join_terms(choices)),
                ..ambiguous_refusal(said)
            })
        }
    }
}

fn ambiguous_refusal(said: &str) -> Refusal {
    Refusal::invalid(msg!("profile-term-ambiguous", term = Message::quoted(said)))
}

/// The code whose words `said` is, letter by letter: for names of which people also have their own.
#[must_use]
pub fn find_code_by_exact_words(words: &[Word], of: Of, said: &str) -> Option<String> {
    let said = keep_alphanumerics(said);
    let named = find_codes_by_word(words, of, |word| keep_alphanumerics(word) == said);
    named.into_keys().next().map(str::to_owned)
}

/// Whether `said` is a name that holds the words of this code, such as 思明区人民法院: then it says more than the code.
#[must_use]
pub fn is_longer_name_containing_words(words: &[Word], of: Of, code: &str, said: &str) -> bool {
    let said = keep_alphanumerics(said);
    let mut own = words.iter().filter(|word| word.of == of && word.code == code);
    own.all(|word| {
        !keep_alphanumerics(&word.words).contains(&said)
            && !word.others.iter().any(|other| keep_alphanumerics(other).contains(&said))
    })
}

/// The name that a label is stored under: its code where the text names it, and else as it was said.
#[must_use]
pub fn stored_label_name(words: &[Word], said: &str) -> String {
    let code = if looks_like_code(said) { None } else { find_code_by_exact_words(words, Of::Label, said) };
    code.unwrap_or_else(|| said.to_owned())
}

/// Checks the name of a label.
pub fn check_label_name(name: &str) -> Result<(), Refusal> {
    if name.is_empty() || name.len() > limits::NAME_BYTES_MAX || name.chars().any(char::is_control) {
        return Err(Refusal::invalid(msg!("profile-label-name-invalid", max = limits::NAME_BYTES_MAX)));
    }
    Ok(())
}

/// Fewer say too little.
const PART_LETTERS_MIN: usize = 2;

/// Codes with a word that fits, each with what people read.
fn find_codes_by_word(words: &[Word], of: Of, fits: impl Fn(&str) -> bool) -> BTreeMap<&str, &str> {
    let mut named = BTreeMap::new();
    let of_it = || words.iter().filter(|word| word.of == of);
    for word in of_it().filter(|word| fits(&word.words) || word.others.iter().any(|other| fits(other))) {
        let first = of_it().find(|first| first.code == word.code).unwrap_or(word);
        named.insert(word.code.as_str(), first.words.as_str());
    }
    named
}

/// A text without what stands between its letters: commas are written in many ways.
fn keep_alphanumerics(text: &str) -> String {
    text.chars().filter(|letter| letter.is_alphanumeric()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn qidong_profile() -> Profile {
        Profile::from_toml(include_str!("../../../profiles/qidong-chengguan.toml")).expect("a profile")
    }

    #[test]
    fn words_of_the_text_name_their_code_whole_or_by_a_part_of_their_own() {
        let words = profile_words(&qidong_profile());
        for (kind, said, expected) in [
            (Of::Cause, "电量不足", "battery_low"),
            (Of::Cause, "设备故障,损坏", "device_fault"),
            (Of::Cause, "损坏", "device_fault"),
            (Of::Trigger, "投诉", "objection_complaint_petition"),
            (Of::Trigger, "异议、投诉、上访", "objection_complaint_petition"),
            (Of::Trigger, "信访", "objection_complaint_petition"),
            (Of::Activity, "现场检查", "site_inspection"),
            (Of::Exemption, "取证需要", "evidence_need"),
            (Of::Recipient, "公安局", "police"),
            (Of::Recipient, "启东市人民法院", "court"),
            (Of::Field, "来函文号", "letter_no"),
            (Of::Field, "查阅人", "viewer"),
            (Of::Head, "不间断记录", "uninterrupted"),
            (Of::Cause, "台风", "台风"),
        ] {
            assert_eq!(resolve_code(&words, kind, said).as_deref(), Ok(expected), "{said}");
        }
    }

    #[test]
    fn a_word_that_names_several_is_refused_with_all_of_them() {
        let refusal = resolve_code(&profile_words(&qidong_profile()), Of::Cause, "不足").expect_err("two causes");
        assert_eq!(refusal.remedy.render_english(), "one of: battery_low 电量不足; storage_full 存储空间不足");
        assert!(resolve_code(&act_words(&qidong_profile(), RequestAct::View), Of::Purpose, "查阅").is_err());
    }

    #[test]
    fn a_court_has_a_name_besides_its_kind() {
        let words = profile_words(&qidong_profile());
        for (said, expected) in [("启东市人民法院", true), ("人民法院", false), ("法院", false)] {
            assert_eq!(is_longer_name_containing_words(&words, Of::Recipient, "court", said), expected, "{said}");
        }
    }

    #[test]
    fn a_label_of_ones_own_is_not_taken_for_one_of_the_text() {
        let words = profile_words(&qidong_profile());
        assert_eq!(find_code_by_exact_words(&words, Of::Label, "摄录内容").as_deref(), Some("content"));
        assert_eq!(find_code_by_exact_words(&words, Of::Label, "编号"), None);
    }

    #[test]
    fn each_act_has_the_fields_of_its_own_register() {
        let of_view = act_words(&qidong_profile(), RequestAct::View);
        assert_eq!(find_code_by_exact_words(&of_view, Of::Field, "查阅单位").as_deref(), Some("viewer_org"));
        assert_eq!(find_code_by_exact_words(&of_view, Of::Field, "接收单位"), None);
        assert!(!looks_like_code("电量不足") && looks_like_code("battery_low"));
    }
}
