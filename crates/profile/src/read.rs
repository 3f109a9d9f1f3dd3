//! From the text of a profile file to a checked profile, section by section.

use std::collections::BTreeMap;

use strongroom_types::{Joint, Message, ProfileName, Role, argument, limits, msg};
use toml::{Spanned, de::DeTable};

use crate::acts::{Duty, DutyViews};
use crate::code::CodeWithWords;
use crate::read_chain;
use crate::{
    Floor, Profile, Source, TEXT_BYTES_MAX,
    act::Act,
    acts::{ActRule, Over, RecipientKind, RequestAct, StandingView},
    equipment,
    parts::{
        Accountability, ActivityKinds, CaseEvidenceRule, Confidentiality, DailyInspection, Deadline, DeadlineException,
        Due, EveningDeadline, ExemptionRule, FolderLayout, Form, IngestRule, InspectionCriterion, InspectionRule,
        InterruptionRule, LabelRule, LongTermRule, Medium, NamedOfficial, NamingRule, Office, Regulation, Start,
        Trigger,
    },
    reader::{Diagnostics, Mistakes, Section},
    topic::Topic,
};

const HOURS: std::ops::RangeInclusive<u32> = 1..=720;

/// Fields that a display name can be made of, besides those that labels ask for.
const NAMING_FIELDS: [&str; 2] = ["unit", "inspect_date"];

const LAYOUT_FIELDS: [&str; 4] = ["year", "month", "day", "case"];

/// Values that the text leaves open, by place.
type Open = BTreeMap<String, Source>;

pub(crate) fn parse_and_validate(book: Diagnostics<'_>) -> Result<Profile, Mistakes> {
    let text = book.text;
    if text.len() > TEXT_BYTES_MAX {
        book.note_mistake(&(0..0), "", msg!("profile-too-large", max = TEXT_BYTES_MAX, bytes = text.len()));
        return book.into_result(None).map(|read: Option<Profile>| read.expect("a text that is too long was refused"));
    }
    let (table, errors) = DeTable::parse_recoverable(text);
    let broken = !errors.is_empty();
    for error in errors {
        book.note_mistake(&error.span().unwrap_or_default(), "", Message::english_prose(error.message()));
    }
    // If the text is not valid TOML, only syntax mistakes are reported: others may only follow from them.
    let read = if broken { None } else { Some(read_sections(&book, &table)) };
    let read = book.into_result(read)?;
    Ok(read.expect("a text with a mistake was refused"))
}

fn read_sections(book: &Diagnostics<'_>, table: &Spanned<DeTable<'_>>) -> Profile {
    let root = Section::root(book, table);
    let name = root.read_required_text("name");
    let name: ProfileName = name.parse().unwrap_or_else(|error| {
        if !name.is_empty() {
            root.note_mistake("name", msg!("as-given", message = error));
        }
        "unnamed".parse().expect("a name")
    });
    let mut open = Open::new();
    let forms = read_forms(&root);
    let labels = read_section_unless_unspecified(&root, "labels", &mut open, read_labels);
    let inspection = read_section_unless_unspecified(&root, "inspection", &mut open, read_inspection);
    if let Some(inspection) = inspection.as_ref().filter(|inspection| inspection.ratio_percent.is_none()) {
        open.insert("inspection.ratio-percent".to_owned(), inspection.source.clone());
    }
    let profile = Profile {
        name,
        agency: root.read_required_text("agency"),
        floor: read_section_unless_unspecified(&root, "floor", &mut open, read_retention_floor),
        acts: read_acts(&root, &forms, &mut open),
        standing_views: read_standing_views(&root, &mut open),
        regulation: read_section_unless_unspecified(&root, "regulation", &mut open, read_regulation),
        roles: read_offices(&root),
        evidence: read_section_unless_unspecified(&root, "evidence", &mut open, |section| CaseEvidenceRule {
            source: section.read_source_citation(),
        }),
        long_term: read_section_unless_unspecified(&root, "long-term", &mut open, read_long_term_rule),
        ingest: read_section_unless_unspecified(&root, "ingest", &mut open, read_ingest),
        naming: read_section_unless_unspecified(&root, "naming", &mut open, |section| {
            read_naming(section, labels.as_ref())
        }),
        layout: read_section_unless_unspecified(&root, "layout", &mut open, read_folder_layout),
        activities: read_section_unless_unspecified(&root, "activities", &mut open, read_activities),
        exemption: read_section_unless_unspecified(&root, "exemption", &mut open, read_exemption),
        interruption: read_section_unless_unspecified(&root, "interruption", &mut open, read_interruption),
        confidentiality: read_confidentiality(&root, &mut open),
        inspection,
        articles: read_citations_by_topic(&root),
        equipment: equipment::read_equipment_ratios(&root),
        labels,
        forms,
        accountability: read_section_unless_unspecified(&root, "accountability", &mut open, read_accountability),
        sm3: read_section_unless_unspecified(&root, "sm3", &mut open, Section::read_source_citation),
        duty_views: root.read_subsection("duty-views").map(|section| read_duties_barred_from_viewing(&section)),
        open,
    };
    if !root.has_key("floor") {
        root.note_section_mistake(msg!("profile-minimum-retention-missing"));
    }
    root.note_unread_keys();
    profile
}

/// A section that the file has and does not leave open.
fn read_section_unless_unspecified<'a, T>(
    within: &Section<'a>,
    key: &'static str,
    open: &mut Open,
    read: impl FnOnce(&Section<'a>) -> T,
) -> Option<T> {
    let section = within.read_subsection(key)?;
    let value = match section.source_if_unspecified() {
        Some(source) => {
            open.insert(section.key_path().to_owned(), source);
            None
        }
        None => Some(read(&section)),
    };
    section.note_unread_keys();
    value
}

fn read_retention_floor(section: &Section<'_>) -> Floor {
    if !section.has_key("months") {
        section.note_section_mistake(msg!("profile-needs-months-or-unspecified"));
    }
    Floor {
        months: section.read_optional_number("months", &(1..=1200), "calendar months").unwrap_or(1),
        source: section.read_source_citation(),
        future_items_only: section.read_flag("future-items-only"),
    }
}

fn read_regulation(section: &Section<'_>) -> Regulation {
    let regulation = Regulation {
        title: section.read_required_text("title"),
        number: section.read_optional_text("number"),
        effective: section.read_day("effective"),
        source: section.read_source_citation(),
    };
    if regulation.effective.is_none() && !section.has_key("effective") && regulation.source.note.is_empty() {
        section.note_section_mistake(msg!("profile-effective-date-missing"));
    }
    regulation
}

fn read_offices(root: &Section<'_>) -> BTreeMap<Role, Office> {
    let Some(roles) = root.read_subsection("roles") else { return BTreeMap::new() };
    let office = |(name, section): (&str, Section<'_>)| {
        let role = Role::from_profile_text(name).map_err(|error| section.note_section_mistake(argument!(error))).ok();
        let office = Office { words: section.read_required_text("words"), source: section.read_source_citation() };
        section.note_unread_keys();
        role.map(|role| (role, office))
    };
    roles.read_named_subsections().into_iter().filter_map(office).collect()
}

fn read_long_term_rule(section: &Section<'_>) -> LongTermRule {
    let mut triggers: Vec<Trigger> = Vec::new();
    for each in section.read_subsection_list("triggers") {
        let CodeWithWords { code, words } = each.read_own_code_and_words();
        if triggers.iter().any(|other| other.code == code) {
            each.note_mistake("code", msg!("profile-code-duplicate", code));
        }
        triggers.push(Trigger {
            code,
            words,
            prompts: each.read_distinct_texts("prompts"),
            source: each.read_source_citation(),
        });
        each.note_unread_keys();
    }
    if triggers.is_empty() {
        section.note_section_mistake(msg!("profile-long-term-triggers-missing"));
    }
    let media = section.read_choices("media", &Medium::ALL, Medium::name);
    if !media.contains(&Medium::Cluster) {
        section.note_mistake("media", msg!("profile-cluster-storage-required"));
    }
    LongTermRule { triggers, media, source: section.read_source_citation() }
}

fn read_ingest(section: &Section<'_>) -> IngestRule {
    let deadline = read_deadline(section);
    let evening = section.read_subsection("evening").map(|evening| {
        let minute = |key| {
            evening.read_minute_of_day(key).unwrap_or_else(|| {
                if !evening.has_key(key) {
                    evening.note_mistake(key, msg!("profile-time-of-day-missing"));
                }
                0
            })
        };
        let read = EveningDeadline {
            after_minute: minute("after"),
            due_minute: minute("due"),
            source: evening.read_source_citation(),
        };
        evening.note_unread_keys();
        read
    });
    if evening.is_some() && deadline.due != Due::SameDay {
        section.note_mistake("evening", msg!("profile-key-same-day-only"));
    }
    IngestRule {
        deadline,
        exceptions: section.read_subsection_list("exceptions").iter().map(read_deadline_exception).collect(),
        evening,
        source: section.read_source_citation(),
    }
}

fn read_deadline_exception(section: &Section<'_>) -> DeadlineException {
    let CodeWithWords { code, words } = section.read_own_code_and_words();
    let exception = DeadlineException {
        code,
        words,
        start: read_deadline_start(section),
        hours: section.read_required_number("hours", &HOURS, "hours"),
        source: section.read_source_citation(),
    };
    section.note_unread_keys();
    exception
}

fn read_deadline_start(section: &Section<'_>) -> Start {
    value_or_note_missing(section, "start", section.read_choice("start", &Start::ALL, Start::name), Start::ActivityEnd)
}

/// `start` with `hours` or `due = "same-day"`, and what is warned of before.
fn read_deadline(section: &Section<'_>) -> Deadline {
    let same_day = section.read_choice("due", &[()], |()| "same-day").is_some();
    let hours = section.read_optional_number("hours", &HOURS, "hours");
    let due = match (same_day, hours) {
        (true, None) => Due::SameDay,
        (false, Some(hours)) => Due::Hours(hours),
        (false, None) if section.has_key("hours") || section.has_key("due") => Due::SameDay,
        (true, Some(_)) | (false, None) => {
            section.note_section_mistake(msg!("profile-deadline-form-invalid"));
            Due::SameDay
        }
    };
    Deadline {
        start: read_deadline_start(section),
        due,
        warn_start: section.read_choice("warn-start", &Start::ALL, Start::name),
        warn_hours: section.read_ascending_numbers("warn-hours", &HOURS, "hours"),
    }
}

fn read_labels(section: &Section<'_>) -> LabelRule {
    let by = section.read_subsection("deadline").map(|section| {
        let read = read_deadline(&section);
        section.note_unread_keys();
        read
    });
    LabelRule {
        deadline: by,
        required: section.read_field_definitions("required"),
        source: section.read_source_citation(),
    }
}

fn read_naming(section: &Section<'_>, labels: Option<&LabelRule>) -> NamingRule {
    let format = section.read_required_text("format");
    for name in parse_placeholders(section, "format", &format) {
        let asked = labels.is_some_and(|labels| labels.required.iter().any(|field| field.name == name));
        if !asked && !NAMING_FIELDS.contains(&name.as_str()) {
            let known = NAMING_FIELDS.join(", ");
            section
                .note_mistake("format", msg!("profile-naming-placeholder-unknown", placeholder = name, fields = known));
        }
    }
    NamingRule { format, source: section.read_source_citation() }
}

fn read_folder_layout(section: &Section<'_>) -> FolderLayout {
    let path = section.read_required_text("path");
    for name in parse_placeholders(section, "path", &path) {
        if !LAYOUT_FIELDS.contains(&name.as_str()) {
            section.note_mistake(
                "path",
                msg!("profile-layout-placeholder-unknown", placeholder = name, fields = LAYOUT_FIELDS.join(", ")),
            );
        }
    }
    if path.split('/').any(|part| part.is_empty() || part == "." || part == "..") {
        section.note_mistake("path", msg!("profile-layout-path-invalid"));
    }
    FolderLayout { path, source: section.read_source_citation() }
}

/// Names in braces.
fn parse_placeholders(section: &Section<'_>, key: &str, format: &str) -> Vec<String> {
    let mut names = Vec::new();
    let mut rest = format;
    while let Some(start) = rest.find('{') {
        let Some(length) = rest[start..].find('}') else {
            section.note_mistake(key, msg!("profile-brace-unclosed"));
            break;
        };
        names.push(rest[start + 1..start + length].to_owned());
        rest = &rest[start + length + 1..];
    }
    if names.is_empty() && !format.is_empty() {
        section.note_mistake(key, msg!("profile-format-without-field"));
    }
    names
}

fn read_activities(section: &Section<'_>) -> ActivityKinds {
    ActivityKinds { kinds: read_nonempty_codes(section, "kinds"), source: section.read_source_citation() }
}

fn read_nonempty_codes(section: &Section<'_>, key: &'static str) -> Vec<CodeWithWords> {
    let codes = section.read_codes_with_words(key);
    if codes.is_empty() {
        section.note_mistake(key, msg!("profile-codes-empty"));
    }
    codes
}

fn read_accountability(section: &Section<'_>) -> Accountability {
    Accountability { sanctions: read_nonempty_codes(section, "sanctions"), source: section.read_source_citation() }
}

fn read_exemption(section: &Section<'_>) -> ExemptionRule {
    ExemptionRule {
        reasons: read_nonempty_codes(section, "reasons"),
        consent: section.read_subsection_list("consent").iter().map(read_official).collect(),
        report_to: section.read_subsection("report-to").as_ref().map(read_official),
        required: section.read_field_definitions("required"),
        source: section.read_source_citation(),
    }
}

fn read_official(section: &Section<'_>) -> NamedOfficial {
    let person = NamedOfficial { words: section.read_required_text("words") };
    section.note_unread_keys();
    person
}

fn read_interruption(section: &Section<'_>) -> InterruptionRule {
    InterruptionRule {
        causes: read_nonempty_codes(section, "causes"),
        gaps: section.read_codes_with_words("gaps"),
        voice_note: section.read_flag("voice-note"),
        statement: section.read_flag("statement"),
        report_to: section.read_subsection("report-to").as_ref().map(read_official),
        kept_by: section.read_subsection("kept-by").as_ref().map(read_official),
        source: section.read_source_citation(),
    }
}

fn read_forms(root: &Section<'_>) -> BTreeMap<String, Form> {
    let Some(forms) = root.read_subsection("forms") else { return BTreeMap::new() };
    let form = |(name, section): (&str, Section<'_>)| {
        let form = Form {
            title: section.read_required_text("title"),
            fields: section.read_field_definitions("fields"),
            signed_by: section.read_distinct_texts("signed-by"),
            source: section.read_source_citation(),
        };
        if form.fields.is_empty() {
            section.note_mistake("fields", msg!("profile-form-fields-empty"));
        }
        section.note_unread_keys();
        (name.to_owned(), form)
    };
    forms.read_named_subsections().into_iter().map(form).collect()
}

fn read_citations_by_topic(root: &Section<'_>) -> BTreeMap<Topic, Source> {
    let Some(articles) = root.read_subsection("articles") else { return BTreeMap::new() };
    let article = |(name, section): (&str, Section<'_>)| {
        let topic = Topic::ALL.into_iter().find(|topic| topic.name() == name);
        if topic.is_none() {
            section
                .note_section_mistake(msg!("profile-topic-unknown", topics = Topic::ALL.map(Topic::name).join(", ")));
        }
        let source = section.read_source_citation();
        if source.rule.is_empty() {
            section.note_section_mistake(msg!("profile-rule-missing"));
        }
        section.note_unread_keys();
        topic.map(|topic| (topic, source))
    };
    articles.read_named_subsections().into_iter().filter_map(article).collect()
}

fn read_confidentiality(root: &Section<'_>, open: &mut Open) -> Vec<Confidentiality> {
    let mut classes: Vec<Confidentiality> = Vec::new();
    for section in root.read_subsection_list("confidentiality") {
        if let Some(source) = section.source_if_unspecified() {
            open.insert("confidentiality".to_owned(), source);
            section.note_unread_keys();
            continue;
        }
        let CodeWithWords { code, words } = section.read_own_code_and_words();
        if classes.iter().any(|other| other.code == code) {
            section.note_mistake("code", msg!("profile-code-duplicate", code));
        }
        let class = Confidentiality {
            code,
            words,
            refuses: section.read_choices("refuses", &RequestAct::ALL, RequestAct::name),
            approvers: section.has_key("approvers").then(|| read_chain::read_approval_chain(&section, "approvers")),
            source: section.read_source_citation(),
        };
        section.note_unread_keys();
        classes.push(class);
    }
    classes
}

fn read_inspection(section: &Section<'_>) -> InspectionRule {
    let daily = section.read_subsection("daily").map(|daily| {
        let read = DailyInspection { by: daily.read_roles("by"), source: daily.read_source_citation() };
        daily.note_unread_keys();
        read
    });
    let points: Vec<_> = section.read_subsection_list("points").iter().map(read_criterion).collect();
    InspectionRule {
        by: section.read_roles("by"),
        ratio_percent: section.read_optional_number("ratio-percent", &(1..=100), "percent"),
        heads: section.read_codes_with_words("heads"),
        source: section.read_source_citation(),
        daily,
        points,
    }
}

fn read_criterion(section: &Section<'_>) -> InspectionCriterion {
    let CodeWithWords { code, words } = section.read_own_code_and_words();
    let point = InspectionCriterion { code, words, source: section.read_source_citation() };
    section.note_unread_keys();
    point
}

fn read_form_name(section: &Section<'_>, key: &'static str, forms: &BTreeMap<String, Form>) -> Option<String> {
    section.read_optional_text(key).filter(|name| check_form_is_defined(section, key, name, forms))
}

fn check_form_is_defined(section: &Section<'_>, key: &'static str, name: &str, forms: &BTreeMap<String, Form>) -> bool {
    if forms.contains_key(name) {
        return true;
    }
    let known: Vec<_> = forms.keys().map(String::as_str).collect();
    let known = if known.is_empty() { msg!("none-present") } else { Message::text(known.join(", ")) };
    section.note_mistake(key, msg!("profile-form-undefined", form = name, forms = known));
    false
}

fn read_duties_barred_from_viewing(section: &Section<'_>) -> DutyViews {
    let read = DutyViews {
        forbidden: section.read_choices("forbidden", &Duty::ALL, Duty::name),
        source: section.read_source_citation(),
    };
    section.note_unread_keys();
    read
}

fn read_standing_views(root: &Section<'_>, open: &mut Open) -> Vec<StandingView> {
    let mut views = Vec::new();
    for section in root.read_subsection_list("standing-view") {
        if let Some(source) = section.source_if_unspecified() {
            open.insert("standing-view".to_owned(), source);
        } else {
            let over = section.read_choice("over", &Over::ALL, Over::name);
            views.push(StandingView {
                roles: section.read_roles_allowed_for_act("roles", Act::ViewBegin),
                over: value_or_note_missing(&section, "over", over, Over::Unit),
                source: section.read_source_citation(),
            });
        }
        section.note_unread_keys();
    }
    if let Some(section) = root.read_subsection_list("standing-view").first()
        && open.contains_key("standing-view")
        && !views.is_empty()
    {
        section.note_section_mistake(msg!("profile-both-given-and-unspecified"));
    }
    views
}

fn read_acts(
    root: &Section<'_>,
    forms: &BTreeMap<String, Form>,
    open: &mut Open,
) -> BTreeMap<RequestAct, Vec<ActRule>> {
    let mut acts = BTreeMap::new();
    let Some(section) = root.read_subsection("acts") else { return acts };
    for act in RequestAct::ALL {
        let rules = read_act_rules(&section, act, forms, open);
        if !rules.is_empty() {
            acts.insert(act, rules);
        }
    }
    let names = RequestAct::ALL.map(RequestAct::name);
    section.note_unknown_keys(&names, msg!("profile-act-unknown", acts = Joint::Comma.join_terms(names)));
    acts
}

fn read_act_rules(
    acts: &Section<'_>,
    act: RequestAct,
    forms: &BTreeMap<String, Form>,
    open: &mut Open,
) -> Vec<ActRule> {
    let sections = acts.read_subsection_list(act.name());
    let several = sections.len() > 1;
    let mut rules = Vec::new();
    let mut purposes = Vec::new();
    for section in sections {
        let purpose = section.has_key("purpose").then(|| read_purpose(&section));
        match &purpose {
            None if several => section.note_section_mistake(msg!("profile-act-purpose-required")),
            Some(code) if purposes.contains(&code.code) => {
                section.note_mistake("purpose", msg!("profile-code-duplicate", code = code.code));
            }
            Some(code) => purposes.push(code.code.clone()),
            None => {}
        }
        if let Some(source) = section.source_if_unspecified() {
            let of = purpose.map_or_else(String::new, |code| format!(".{}", code.code));
            open.insert(format!("acts.{}{of}", act.name()), source);
        } else {
            rules.push(read_act_rule(&section, act, purpose, forms));
        }
        section.note_unread_keys();
    }
    rules
}

fn read_purpose(section: &Section<'_>) -> CodeWithWords {
    let Some(inner) = section.read_subsection("purpose") else {
        return CodeWithWords { code: String::new(), words: String::new() };
    };
    let code = inner.read_own_code_and_words();
    inner.note_unread_keys();
    code
}

fn read_act_rule(
    section: &Section<'_>,
    act: RequestAct,
    purpose: Option<CodeWithWords>,
    forms: &BTreeMap<String, Form>,
) -> ActRule {
    // The reason is asked of everybody: a request without one cannot be judged.
    let mut fields = section.read_field_names("fields");
    fields.push("reason".to_owned());
    fields.sort_unstable();
    fields.dedup();
    if fields.len() > limits::LABELS_MAX {
        section.note_mistake("fields", msg!("profile-too-many-fields", max = limits::LABELS_MAX));
    }
    let register = read_form_name(section, "register", forms);
    let papers: Vec<_> = section
        .read_distinct_texts("papers")
        .into_iter()
        .filter(|name| check_form_is_defined(section, "papers", name, forms))
        .collect();
    let forms = register.iter().chain(&papers).filter_map(|name| forms.get(name));
    let mut registered: Vec<_> = forms.flat_map(|form| &form.fields).map(|field| field.name.clone()).collect();
    let mut seen = std::collections::BTreeSet::new();
    registered.retain(|name| seen.insert(name.clone()));
    let begun = if act == RequestAct::View { Act::ViewBegin } else { Act::CopyOutBegin };
    ActRule {
        requesters: section.read_roles_allowed_for_act("requesters", Act::RequestSubmit),
        approvers: read_chain::read_approval_chain(section, "approvers"),
        executors: section.read_roles_allowed_for_act("executors", begun),
        fields,
        valid_days: section.read_required_number("valid-days", &(1..=3650), "days"),
        uses: section.read_required_number("uses", &(1..=1000), "sessions"),
        source: section.read_source_citation(),
        purpose,
        registered,
        register,
        papers,
        recipients: section.read_choices("recipients", &RecipientKind::ALL, RecipientKind::name),
        keep_copy: section.read_flag("keep-copy"),
        delegation: section.read_flag("delegation"),
        appointment: !section.has_key("appointment") || section.read_flag("appointment"),
        paper: section.read_flag("paper"),
        urgent_oral: section.read_flag("urgent-oral"),
        owning_unit: section.read_flag("owning-unit"),
    }
}

/// Notes that a word is missing, and returns a substitute.
fn value_or_note_missing<T>(section: &Section<'_>, key: &'static str, found: Option<T>, instead: T) -> T {
    found.unwrap_or_else(|| {
        if !section.has_key(key) {
            section.note_mistake(key, msg!("profile-key-missing"));
        }
        instead
    })
}
