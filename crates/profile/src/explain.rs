//! Explains a profile value by value, and lists the values that it leaves open with their consequences.

use strongroom_types::{Joint, Message, Role, ToMessage, msg};

use crate::{
    Floor, Profile, Source,
    acts::{ActRule, Duty, Over, RequestAct},
    chain::Chain,
    code::CodeWithWords,
    equipment::Ratio,
    parts::{Deadline, Due, Field, IngestRule, InterruptionRule, Medium, Start},
};

/// A value that the profile states.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StatedValue {
    /// Its place in the file, such as `floor`.
    pub place: String,
    pub text: Message,
    pub source: Source,
}

/// A value that the profile leaves open.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenValue {
    /// Its place in the file, such as `acts.copy`.
    pub place: String,
    /// The consequence.
    pub text: Message,
    /// The article that leaves it open; none if the file does not mention it.
    pub source: Option<Source>,
}

/// Every value that the profile states.
#[must_use]
pub fn describe_stated_values(p: &Profile) -> Vec<StatedValue> {
    let mut page = Page(Vec::new());
    if let Some(regulation) = &p.regulation {
        let text = match regulation.effective {
            Some(day) => msg!("explain-regulation", title = regulation.title, day),
            None => msg!("explain-regulation-undated", title = regulation.title),
        };
        page.add_line("regulation", text, &regulation.source);
    }
    if let Some(Floor { months, source, .. }) = &p.floor {
        page.add_line("floor", msg!("explain-floor", months), source);
    }
    if let Some(source) = &p.sm3 {
        page.add_line("sm3", msg!("explain-sm3"), source);
    }
    if let Some(evidence) = &p.evidence {
        page.add_line("evidence", msg!("explain-evidence"), &evidence.source);
    }
    if let Some(long) = &p.long_term {
        for trigger in &long.triggers {
            let text = msg!("explain-long-term", trigger = code_or_words_by_language(&trigger.code, &trigger.words));
            page.add_line(&format!("long-term.{}", trigger.code), text, &trigger.source);
        }
        let is_burnt = long.media.contains(&Medium::OpticalDisc);
        let text = if is_burnt { msg!("explain-long-term-on-disc") } else { msg!("explain-long-term-in-cluster") };
        page.add_line("long-term.media", text, &long.source);
    }
    if let Some(ingest) = &p.ingest {
        add_ingest_lines(&mut page, ingest);
    }
    if let Some(labels) = &p.labels {
        page.add_line(
            "labels.required",
            msg!("explain-labels", labels = describe_fields(&labels.required)),
            &labels.source,
        );
        if let Some(deadline) = &labels.deadline {
            page.add_line(
                "labels.deadline",
                msg!("explain-labels-deadline", due = describe_deadline(deadline)),
                &labels.source,
            );
        }
    }
    if let Some(naming) = &p.naming {
        page.add_line("naming", msg!("explain-naming", pattern = describe_pattern(p, &naming.format)), &naming.source);
    }
    if let Some(layout) = &p.layout {
        page.add_line("layout", msg!("explain-layout", pattern = describe_pattern(p, &layout.path)), &layout.source);
    }
    if let Some(activities) = &p.activities {
        let kinds = describe_code_list(activities.kinds.iter().map(|kind| (&kind.code, &kind.words)));
        page.add_line("activities", msg!("explain-activities", kinds), &activities.source);
    }
    add_recording_lines(&mut page, p);
    for (act, rule) in p.acts.iter().flat_map(|(act, rules)| rules.iter().map(move |rule| (*act, rule))) {
        add_act_line(&mut page, p, act, rule);
    }
    add_view_lines(&mut page, p);
    add_oversight_lines(&mut page, p);
    page.0
}

fn add_ingest_lines(page: &mut Page, ingest: &IngestRule) {
    page.add_line("ingest", msg!("explain-ingest", due = describe_deadline(&ingest.deadline)), &ingest.source);
    for other in &ingest.exceptions {
        let due = msg!("explain-due-within", hours = other.hours, start = describe_deadline_start(other.start));
        let text = Joint::Colon.join([code_or_words_by_language(&other.code, &other.words), due]);
        page.add_line(&format!("ingest.{}", other.code), text, &other.source);
    }
    if let Some(evening) = &ingest.evening {
        let time = |minute: u32| format!("{:02}:{:02}", minute / 60, minute % 60);
        let text = msg!("explain-ingest-evening", after = time(evening.after_minute), due = time(evening.due_minute));
        page.add_line("ingest.evening", text, &evening.source);
    }
}

fn add_recording_lines(page: &mut Page, p: &Profile) {
    if let Some(exemption) = &p.exemption {
        let text = match exemption.consent.as_slice() {
            [] => msg!("explain-exemption-reported"),
            people => {
                msg!("explain-exemption-by-consent", people = Joint::Or.join(people.iter().map(|one| &one.words)))
            }
        };
        page.add_line("exemption", text, &exemption.source);
    }
    if let Some(InterruptionRule { causes, source, .. }) = &p.interruption {
        let causes = Joint::Comma
            .join(causes.iter().map(|CodeWithWords { code, words }| code_or_words_by_language(code, words)));
        page.add_line("interruption", msg!("explain-interruption", causes), source);
    }
    for (name, form) in &p.forms {
        let text = Joint::Colon.join([code_or_words_by_language(name, &form.title), describe_fields(&form.fields)]);
        page.add_line(&format!("forms.{name}"), text, &form.source);
    }
}

fn add_act_line(page: &mut Page, p: &Profile, act: RequestAct, rule: &ActRule) {
    let place = match &rule.purpose {
        Some(purpose) => format!("acts.{}.{}", act.name(), purpose.code),
        None => format!("acts.{}", act.name()),
    };
    let mut steps = msg!(
        "explain-act",
        requesters = describe_offices(p, &rule.requesters),
        approvers = code_or_words_by_language(&rule.approvers, describe_approval_chain(p, &rule.approvers)),
        executors = describe_offices(p, &rule.executors)
    );
    if let Some((name, form)) = rule.register.as_ref().and_then(|name| p.forms.get_key_value(name)) {
        steps = msg!("explain-act-after-register", steps, register = code_or_words_by_language(name, &form.title));
    }
    let ways = [
        (rule.delegation, msg!("explain-act-delegation")),
        (!rule.appointment, msg!("explain-act-no-deputy")),
        (rule.paper, msg!("explain-act-paper")),
        (rule.urgent_oral, msg!("explain-act-urgent-oral")),
        (rule.owning_unit, msg!("explain-act-owning-unit")),
        (rule.keep_copy, msg!("explain-act-keep-copy")),
    ];
    let ways = ways.into_iter().filter_map(|(holds, way)| holds.then_some(way));
    page.add_line(&place, Joint::Semicolon.join([steps].into_iter().chain(ways)), &rule.source);
}

fn add_view_lines(page: &mut Page, p: &Profile) {
    if let Some(views) = &p.duty_views {
        for duty in &views.forbidden {
            let text = match duty {
                Duty::Labelling => msg!("explain-no-view-for-labelling"),
                Duty::Approving => msg!("explain-no-view-for-approving"),
                Duty::Attesting => msg!("explain-no-view-for-attesting"),
            };
            page.add_line("duty-views", text, &views.source);
        }
    }
    for view in &p.standing_views {
        let scope = match view.over {
            Over::OwnActivity => msg!("explain-scope-own-activity"),
            Over::OwnCase => msg!("explain-scope-own-case"),
            Over::Unit => msg!("explain-scope-unit"),
            Over::Draw => msg!("explain-scope-draw"),
            Over::HandedOver => msg!("explain-scope-handed-over"),
            Over::Agency => msg!("explain-scope-agency"),
        };
        page.add_line(
            "standing-view",
            msg!("explain-standing-view", roles = describe_offices(p, &view.roles), scope),
            &view.source,
        );
    }
    for class in &p.confidentiality {
        let refusal = match class.refuses.as_slice() {
            [] => msg!("explain-class-refuses-nothing"),
            acts => msg!("explain-class-refuses", acts = Joint::Comma.join_terms(acts.iter().map(|act| act.name()))),
        };
        let approval = class.approvers.iter().map(|approvers| msg!("explain-class-approvers", approvers));
        let effects = Joint::Semicolon.join([refusal].into_iter().chain(approval));
        let text = code_or_words_by_language(effects, msg!("explain-class", class = class.words));
        page.add_line(&format!("confidentiality.{}", class.code), text, &class.source);
    }
}

fn add_oversight_lines(page: &mut Page, p: &Profile) {
    if let Some(inspection) = &p.inspection {
        let heads = code_or_words_by_language(
            inspection.heads.len(),
            Joint::Semicolon.join(inspection.heads.iter().map(|head| &head.words)),
        );
        page.add_line("inspection", msg!("explain-inspection", heads), &inspection.source);
        for point in &inspection.points {
            let text = msg!("explain-inspection-point", point = code_or_words_by_language(&point.code, &point.words));
            page.add_line(&format!("inspection.{}", point.code), text, &point.source);
        }
        if let Some(daily) = &inspection.daily {
            page.add_line("inspection.daily", msg!("explain-inspection-daily"), &daily.source);
        }
    }
    for Ratio { kinds, officers, each_unit, source } in &p.equipment {
        let subject = code_or_words_by_language(
            Joint::Or.join_terms(kinds.iter().map(|kind| kind.name())),
            msg!("explain-equipment"),
        );
        let ratio = match officers {
            Some(officers) => msg!("explain-equipment-per-officers", officers),
            None => msg!("explain-equipment-per-unit", least = each_unit.unwrap_or_default()),
        };
        page.add_line("equipment", Joint::Colon.join([subject, ratio]), source);
    }
    for (topic, source) in &p.articles {
        page.add_line(&format!("articles.{}", topic.name()), topic.to_message(), source);
    }
    if let Some(stated) = &p.accountability {
        let sanctions = describe_code_list(stated.sanctions.iter().map(|sanction| (&sanction.code, &sanction.words)));
        page.add_line("accountability", msg!("explain-accountability", sanctions), &stated.source);
    }
    for (role, office) in &p.roles {
        let text =
            code_or_words_by_language(msg!("explain-role", role = role.name(), office = office.words), &office.words);
        page.add_line(&format!("roles.{role}"), text, &office.source);
    }
}

/// Everything that the profile leaves open: what the file says is unspecified, and what it does not mention.
#[must_use]
pub fn list_open_values(profile: &Profile) -> Vec<OpenValue> {
    let mut left: Vec<_> =
        profile.open.iter().map(|(place, source)| explain_open_value(place, Some(source.clone()))).collect();
    let absent = [
        ("evidence", profile.evidence.is_none()),
        ("long-term", profile.long_term.is_none()),
        ("ingest", profile.ingest.is_none()),
        ("labels", profile.labels.is_none()),
        ("confidentiality", profile.confidentiality.is_empty()),
        ("inspection", profile.inspection.is_none()),
        ("standing-view", profile.standing_views.is_empty()),
        ("exemption", profile.exemption.is_none()),
        ("interruption", profile.interruption.is_none()),
    ];
    let unsaid = |place: &str| !profile.open.contains_key(place);
    left.extend(
        absent
            .into_iter()
            .filter(|(place, absent)| *absent && unsaid(place))
            .map(|(place, _)| explain_open_value(place, None)),
    );
    for act in RequestAct::ALL.into_iter().filter(|act| !profile.acts.contains_key(act)) {
        let place = format!("acts.{}", act.name());
        if unsaid(&place) && profile.purposes(act).is_empty() {
            left.push(explain_open_value(&place, None));
        }
    }
    left
}

fn explain_open_value(place: &str, source: Option<Source>) -> OpenValue {
    let text = match place {
        "floor" => msg!("explain-open-floor"),
        "evidence" => msg!("explain-open-evidence"),
        "long-term" => msg!("explain-open-long-term"),
        "ingest" => msg!("explain-open-ingest"),
        "labels" => msg!("explain-open-labels"),
        "confidentiality" => msg!("explain-open-confidentiality"),
        "inspection" => msg!("explain-open-inspection"),
        "inspection.ratio-percent" => msg!("explain-open-inspection-ratio"),
        "standing-view" => msg!("explain-open-standing-view"),
        "exemption" => msg!("explain-open-exemption"),
        "interruption" => msg!("explain-open-interruption"),
        act if act.starts_with("acts.") => msg!("explain-open-act"),
        _ => msg!("explain-open-other"),
    };
    OpenValue { place: place.to_owned(), text, source }
}

struct Page(Vec<StatedValue>);

impl Page {
    fn add_line(&mut self, place: &str, text: Message, source: &Source) {
        self.0.push(StatedValue { place: place.to_owned(), text, source: source.clone() });
    }
}

/// English shows the profile's `code`, and Chinese its own `words`. A [`Message::Term`] would not do: it takes the
/// words of the profiles in force, and this one may be only a file.
fn code_or_words_by_language(code: impl ToMessage, words: impl ToMessage) -> Message {
    msg!("explain-code-or-words", code, words)
}

/// Codes whose words are whole clauses, which semicolons set apart.
fn describe_code_list<'a>(pairs: impl Iterator<Item = (&'a String, &'a String)>) -> Message {
    let (codes, words): (Vec<&String>, Vec<&String>) = pairs.unzip();
    code_or_words_by_language(Joint::Comma.join(codes), Joint::Semicolon.join(words))
}

fn describe_fields(fields: &[Field]) -> Message {
    Joint::Comma.join(fields.iter().map(|field| code_or_words_by_language(&field.name, &field.words)))
}

/// A pattern of names or folders, with words for its `{placeholders}`.
fn describe_pattern(p: &Profile, pattern: &str) -> Message {
    let part = |part: &str| {
        let placeholder = part.strip_suffix('}').and_then(|part| part.rsplit_once('{'));
        let Some((before, name)) = placeholder else { return Message::text(part) };
        let field = match p.labels.iter().flat_map(|labels| &labels.required).find(|label| label.name == name) {
            Some(label) => Message::text(&label.words),
            None => msg!("explain-built-in-placeholder", name),
        };
        msg!("explain-placeholder", before, field)
    };
    code_or_words_by_language(pattern, Joint::Nothing.join(pattern.split_inclusive('}').map(part)))
}

fn describe_office(p: &Profile, role: Role) -> Message {
    code_or_words_by_language(role.name(), p.roles.get(&role).map_or_else(|| role.name(), |office| &office.words))
}

fn describe_offices(p: &Profile, roles: &[Role]) -> Message {
    Joint::Comma.join(roles.iter().map(|role| describe_office(p, *role)))
}

fn describe_approval_chain(p: &Profile, chain: &Chain) -> Message {
    let (parts, joint) = match chain {
        Chain::Role(role) => return describe_office(p, *role),
        Chain::All(parts) if parts.is_empty() => return msg!("explain-no-approver"),
        Chain::All(parts) => (parts, Joint::And),
        Chain::Any(parts) => (parts, Joint::Or),
    };
    joint.join(parts.iter().map(|part| describe_approval_chain(p, part)))
}

fn describe_deadline_start(start: Start) -> Message {
    match start {
        Start::ActivityEnd => msg!("explain-start-activity-end"),
        Start::WorkDayEnd => msg!("explain-start-work-day-end"),
        Start::MatterEnd => msg!("explain-start-matter-end"),
        Start::ReturnedToUnit => msg!("explain-start-returned-to-unit"),
    }
}

fn describe_deadline(deadline: &Deadline) -> Message {
    let start = describe_deadline_start(deadline.start);
    match deadline.due {
        Due::SameDay => msg!("explain-due-same-day", start),
        Due::Hours(hours) => msg!("explain-due-within", hours, start),
    }
}
