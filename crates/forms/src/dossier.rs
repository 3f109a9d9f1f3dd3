//! The records of one request, read once, from which all its forms are filled.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use strongroom_client::Client;
use strongroom_i18n::{chinese, units};
use strongroom_profile::{acts::RequestAct, words::Of};
use strongroom_proto::{
    convert,
    package::Package,
    report::{Field, ListUsesRequest, Use},
    request::{Act, Approval, Request, RequestState, ShowRequestRequest},
};
use strongroom_types::{Cite, ItemId, Reason, Refusal, RequestId, msg};

use crate::{
    Facts, FieldValues, Form, FormError, Kind,
    facts::{
        TYPED, distinct_nonempty, first_filled, format_optional_time, not_editable_refusal, set_printed_text, text_or,
        time, values,
    },
    form::refuse_empty_fields,
    nature,
    numbers::format_number_ranges,
    records::{Reader, items, uses},
};

/// Fields that are known only once a session begins.
const OF_SESSION: [&str; 5] = ["produced_at", "extracted_at", "provided_at", "provided_by", "by"];
/// Fields that are known only once a package is assembled.
const OF_PACKAGE: [&str; 4] = ["package_no", "disc_no", "digest", "policy_fingerprint"];
/// Fields for the person who hands out, unless the register names somebody else.
const MAKERS: [&str; 2] = ["produced_by", "extracted_by"];
/// Fields of a request that its register has too, each with the slip's field for what is registered at the hand-out.
const APPLICANTS: [(&str, &str); 2] = [("applicant", "used_by"), ("applicant_unit", "used_by_unit")];
/// Earlier releases take a copy for a file that was added.
const PLAYABLE_COPIES: &str =
    "包内的播放用副本系转换格式制成，仅供观看，不是原始记录；用程序核验此包，须用 0.2.0 或更新的版本。";

/// The records of one request. Labels and names change later: keep it to get the same forms again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestDossier {
    facts: Facts,
    kinds: Vec<Kind>,
    /// Fields of the register that whoever hands out fills in.
    to_register: Vec<String>,
    /// Those of them without which the first session is refused. Only a dossier that was just read is checked.
    #[serde(skip)]
    required: Vec<String>,
    #[serde(default)]
    has_playable_copies: bool,
}

impl RequestDossier {
    /// Reads a request with its items and its latest session, if it has one.
    pub async fn fetch(client: &Client, request: RequestId) -> Result<Self, FormError> {
        Box::pin(async { Self::fetch_with_reader(&mut Reader::new(client).await?, request).await }).await
    }

    /// The same for some of its items, such as those of one disc, under the names of their copies. They keep their numbers.
    #[must_use]
    pub fn for_some_items(&self, copies: &[(ItemId, &str)], has_playable_copies: bool) -> Self {
        let names: BTreeMap<_, _> = copies.iter().map(|(item, name)| (item.to_string(), *name)).collect();
        let mut part = Self { has_playable_copies, ..self.clone() };
        part.facts.rows.retain_mut(|row| {
            let name = row.get("item").and_then(|item| names.get(item));
            row.extend(name.map(|name| ("file_name".to_owned(), (*name).to_owned())));
            name.is_some()
        });
        part
    }

    /// The forms that go into its package. The letter and the label name the package's digest, so they lie beside it.
    pub fn form_kinds(&self) -> Vec<Kind> {
        self.kinds.clone()
    }

    /// Whether its package goes to another office, and so has a letter.
    pub fn leaves_agency(&self) -> bool {
        self.kinds.contains(&Kind::TransferRegister)
    }

    /// The draft of a form of a package, as by [`Facts::form_draft`]. `package_no`, `disc_no`, `digest` and `policy_fingerprint`
    /// in `said` are the caller's own, and not marked as typed.
    pub fn form_draft(&self, kind: Kind, said: &FieldValues) -> Form {
        let mut packed = self.clone();
        packed.facts.values.extend(said.clone().into_iter().filter(|(name, _)| OF_PACKAGE.contains(&name.as_str())));
        // Whoever hands out types these, after the slip was approved.
        let at_hand_out = |(name, text): (&String, &String)| {
            let names = if kind == Kind::RetrievalSlip { self.field_names_matching(name) } else { Vec::new() };
            let later = APPLICANTS.iter().find(|(asked, _)| names.iter().any(|name| name == asked));
            (later.map_or(name.as_str(), |(_, later)| later).to_owned(), text.clone())
        };
        packed.facts_for_form(kind).form_draft(kind, &said.iter().map(at_hand_out).collect())
    }

    /// Checks, before a use is spent, that all its forms will be final once the session has begun. The error names
    /// empty fields, unknown fields, or a receiver other than that of the records.
    pub fn check_forms_fillable(&self, said: &FieldValues) -> Result<(), FormError> {
        if let Some(name) =
            said.keys().find(|name| self.field_names_matching(name.split('.').next().unwrap_or(name)).is_empty())
        {
            return Err(not_editable_refusal(name).into());
        }
        let mut begun = self.clone();
        begun.facts.values.extend(self.register_fields(said));
        fill_receiving_org(&mut begun.facts.values);
        // The letter goes to whom the records name. Whoever types another receiver must hear that first.
        for field in ["receiving_org", "receiver"] {
            let known = first_filled(&begun.facts.values, &[field]);
            let differs = |(name, text): &(&String, &String)| {
                *text != known && self.field_names_matching(name).iter().any(|one| one == field)
            };
            if let Some((name, text)) = said.iter().find(differs)
                && !known.is_empty()
            {
                let message = msg!("form-receiver-conflict", receiver = known, field = name, text);
                let remedy = msg!("hint-name-same-receiver");
                return Err(Refusal::new(Reason::InvalidArgument, Cite::NONE, message, remedy).into());
            }
        }
        for name in OF_SESSION.into_iter().chain(MAKERS).chain(["approvers"]) {
            begun.facts.values.insert(name.to_owned(), "?".to_owned());
        }
        let mut forms: Vec<_> = self.kinds.iter().map(|kind| begun.form_draft(*kind, said)).collect();
        forms.extend(self.forms_for_missing_register_fields(&self.register_fields(said)));
        Ok(refuse_empty_fields(&forms)?)
    }

    /// For each field that the register requires and `registered` lacks, a form of the agency that has only that field. A
    /// paper may leave blank what the register does not, and people should hear of both at once.
    fn forms_for_missing_register_fields(&self, registered: &FieldValues) -> Vec<Form> {
        let with_only = |name: &String| {
            let kinds = self
                .kinds
                .iter()
                .chain(Kind::ALL)
                .filter(|kind| self.facts.agency.agency_version_of_form(**kind).is_some());
            kinds
                .map(|kind| self.facts.form_draft(*kind, &FieldValues::new()))
                .find_map(|form| form.reduced_to_one_empty_field(name))
        };
        self.required
            .iter()
            .filter(|name| first_filled(registered, &[name.as_str()]).is_empty())
            .filter_map(with_only)
            .collect()
    }

    /// Name and words of what people must type for its forms, beside what the register asks for; then of what the letter can take.
    pub fn fields_to_type(&self) -> [Vec<(String, String)>; 2] {
        let mut begun = self.clone();
        // A request need not name the office that receives a transfer.
        let is_registered = self.to_register.iter().any(|name| uses::RECEIVING_ORG.contains(&name.as_str()));
        let receiver = (is_registered || !self.kinds.contains(&Kind::TransferRegister)).then_some("receiving_org");
        let later = OF_SESSION.into_iter().chain(MAKERS).chain(OF_PACKAGE).chain(["approvers"]).chain(receiver);
        for name in later.chain(self.to_register.iter().map(String::as_str)) {
            begun.facts.values.insert(name.to_owned(), "?".to_owned());
        }
        fill_receiving_org(&mut begun.facts.values);
        let mut seen = std::collections::BTreeSet::new();
        [&self.kinds[..], if self.leaves_agency() { &[Kind::TransferLetter] } else { &[] }].map(|kinds| {
            let forms: Vec<_> = kinds.iter().map(|kind| begun.form_draft(*kind, &FieldValues::new())).collect();
            let open =
                forms.iter().flat_map(Form::fields_to_type).map(|(name, words)| (name.to_owned(), words.to_owned()));
            open.filter(|(name, _)| seen.insert(name.clone())).collect()
        })
    }

    /// Completes a dossier that was kept with the fields `first`. The release that read it saw to it that its own forms were
    /// filled, so a field that is empty now is one that it did not ask for. Answers the part of `said` that fills such fields.
    pub fn values_for_newly_required_fields(&mut self, first: &FieldValues, said: &FieldValues) -> FieldValues {
        self.add_transcript_note();
        let forms: Vec<_> = self.kinds.iter().map(|kind| self.form_draft(*kind, first)).collect();
        let is_open = |name: &String| forms.iter().flat_map(Form::fields_to_type).any(|(open, _)| open == name);
        let fills = |name: &str| self.field_names_matching(name.split('.').next().unwrap_or(name)).iter().any(is_open);
        said.clone().into_iter().filter(|(name, _)| fills(name) && !first.contains_key(name)).collect()
    }

    /// Of the whole request: a transcript may be on another disc than its recording.
    fn add_transcript_note(&mut self) {
        if let Some(words) = nature::describe_transcript_coverage(&self.facts.rows) {
            self.facts.usual.entry("transcript".to_owned()).or_insert(words);
        }
    }

    /// What goes into the register when the session begins: its part of `said`, and the office that the request names.
    pub fn register_fields(&self, said: &FieldValues) -> FieldValues {
        let entry = |(name, text): (&String, &String)| {
            Some((
                self.field_names_matching(name).into_iter().find(|name| self.to_register.contains(name))?,
                text.clone(),
            ))
        };
        let mut fields: FieldValues = said.iter().filter_map(entry).collect();
        // No other office may be typed than the one that was approved.
        let approved = first_filled(&self.facts.values, &[uses::APPROVED_ORG]);
        if !approved.is_empty() && self.to_register.iter().any(|name| name == "receiving_org") {
            fields.entry("receiving_org".to_owned()).or_insert_with(|| approved.to_owned());
        }
        fields
    }

    pub(crate) async fn fetch_with_reader(reader: &mut Reader<'_>, id: RequestId) -> Result<Self, FormError> {
        let request = reader.call(ShowRequestRequest { request_id: id.to_string() }).await?.request;
        let request = convert::require_field("request", request)?;
        let mut facts = items::fetch_request_facts(reader, &request).await?;
        let act = match request.act() {
            Act::Unspecified => {
                let unknown = msg!("request-act-of-later-release", request = id, act = request.act_word());
                return Err(strongroom_client::ClientError::from(Refusal::invalid(unknown)).into());
            }
            Act::View => RequestAct::View,
            Act::Copy => RequestAct::Copy,
            Act::Transfer => RequestAct::Transfer,
            Act::Provide => RequestAct::Provide,
            Act::Publish => RequestAct::Publish,
        };
        let profile = reader.load_unit_profile(&facts.unit).await?;
        let rule = profile.act_rule(act, request.fields.get("purpose").map(String::as_str));
        if let Ok(rule) = &rule {
            facts.agency.name_offices_on_slip(&profile, rule);
        }
        let registers = |name: &String| rule.as_ref().is_ok_and(|rule| rule.registered.contains(name));
        let makers = MAKERS.into_iter().chain(["applicant", "applicant_unit", "slip_no"]).map(str::to_owned);
        let makers = makers.filter(|name| registers(name) && !request.fields.contains_key(name));
        let to_register = request.to_register.iter().cloned().chain(makers).collect();

        let line = fetch_latest_use(reader, &request).await?;
        add_typed_values_to_rows(&mut facts.rows, &request.fields, &line.fields);
        let mut known = fetch_request_values(reader, &request, act, &line);
        known.extend(std::mem::take(&mut facts.values).into_iter().filter(|(_, text)| !text.is_empty()));
        facts.usual.insert("applicant".to_owned(), request.requester.clone());
        // The requester's own unit can change, so the agency stands for it. Only the request can name that of somebody else.
        let is_ours = ["", &request.requester].contains(&first_filled(&known, &["applicant"]));
        facts
            .usual
            .insert("applicant_unit".to_owned(), if is_ours { facts.agency.name.clone() } else { "未登记".to_owned() });
        facts.values = known;

        let mut kinds = match act {
            RequestAct::Publish => vec![Kind::PublishApproval],
            RequestAct::View => vec![Kind::RetrievalSlip],
            RequestAct::Copy | RequestAct::Transfer | RequestAct::Provide => {
                let own = [Kind::MattersList, Kind::DiscRecord]
                    .into_iter()
                    .filter(|kind| facts.agency.agency_version_of_form(*kind).is_some());
                [Kind::ProductionNote, Kind::ExtractionList, Kind::RetrievalSlip].into_iter().chain(own).collect()
            }
        };
        kinds.extend(matches!(act, RequestAct::Transfer | RequestAct::Provide).then_some(Kind::TransferRegister));
        // A session that has begun may be resumed without them.
        let required = if request.uses == 0 { request.to_register.clone() } else { Vec::new() };
        let mut dossier = Self { facts, kinds, to_register, required, has_playable_copies: false };
        dossier.add_transcript_note();
        Ok(dossier)
    }

    /// The facts that fill one of its forms.
    pub(crate) fn facts_for_form(&self, kind: Kind) -> Facts {
        let mut facts = self.facts.clone();
        let each = |name: &str| distinct_nonempty(self.facts.rows.iter().map(|row| first_filled(row, &[name])));
        let bytes: u64 =
            self.facts.rows.iter().filter_map(|row| row.get("size")?.parse().ok()).fold(0, u64::saturating_add);
        let contents = items::summarise_contents(&each("content"), facts.rows.len());
        let has_gone = !each("gone").is_empty();
        let size = if has_gone { String::new() } else { format!("，共 {}", units::format_short_size(bytes)) };
        if has_gone {
            facts.notes.push("已销毁或移出的资料列于末尾，序号可能与此前的复制件不同。".to_owned());
        }
        if matches!(kind, Kind::ProductionNote | Kind::ExtractionList | Kind::RetrievalSlip) {
            facts.notes.extend(class_notes(&self.facts.rows));
        }
        if self.has_playable_copies && matches!(kind, Kind::ProductionNote | Kind::TransferLetter) {
            facts.notes.push(PLAYABLE_COPIES.to_owned());
        }
        facts.values.extend(values! {
            amount: format!("{} 件{}{size}", facts.rows.len(), nature::describe_derived_counts(&facts.rows)),
            matters: format_number_ranges(&each("seq")),
            content_copied: contents,
        });
        // These papers leave the agency, and what a package discloses does not include the party of a visit.
        let titles: Vec<_> =
            self.facts.rows.iter().map(|row| first_filled(row, &["title_without_party", "content"])).collect();
        for (row, title) in facts.rows.iter_mut().zip(&titles) {
            set_printed_text(row, "content", (*title).to_owned());
        }
        let printed = items::summarise_contents(&distinct_nonempty(titles.into_iter()), facts.rows.len());
        set_printed_text(&mut facts.values, "content_copied", printed);
        let day = first_filled(&facts.values, &["provided_at"]).split(' ').next().unwrap_or_default();
        facts.usual.extend(values! { content: contents, burnt_at: day, period: day });
        facts.claims = nature::wording_overrides_for_derived(&facts.rows);
        // Values that the register has for all items, where the records no longer give them.
        for (name, text) in self.facts.values.iter().filter(|(name, _)| items::LABELS.contains(&name.as_str())) {
            let typed = format!("{TYPED}{name}");
            for row in &mut facts.rows {
                if first_filled(row, &[name.as_str()]).is_empty() && !row.contains_key(&typed) {
                    row.insert(name.clone(), text.clone());
                }
            }
        }
        if matches!(kind, Kind::MattersList | Kind::ReviewSheet | Kind::DiscRecord) {
            let count = facts.rows.len();
            facts.rows.retain(items::is_recording);
            if let count @ 1.. = count - facts.rows.len() {
                facts.notes.push(format!(
                    "另有派生资料或其他材料 {count} 件{}，见制作说明。",
                    nature::describe_derived_counts(&self.facts.rows)
                ));
            }
        } else if kind == Kind::TransferRegister {
            facts.rows = vec![facts.values.clone()];
        } else if kind == Kind::RetrievalSlip {
            facts.notes.extend(facts.values.remove("slip_note").filter(|note| !note.is_empty()));
        }
        facts
    }

    /// The facts of a form that is about one disc, by the packages that were made for the request, newest first.
    pub(crate) fn facts_of_discs(&self, kind: Kind, packages: &[Package]) -> Facts {
        let count = packages.first().map_or(0, |newest| newest.bags);
        let disc = |number: u32| {
            let package = packages.iter().find(|package| (package.bag, package.bags) == (number, count))?;
            let mut part = self.clone();
            let ids = package.item_ids.iter().map(hex::encode).collect::<Vec<_>>();
            part.facts.rows.retain(|row| ids.contains(&row["item"]));
            part.facts.usual.extend(values! { digest: hex::encode(&package.digest) });
            if count > 1 {
                part.facts.values.extend(values! { disc_no: format!("{number}/{count}") });
                // Each disc's form gets files of its own.
                part.facts.subject = format!("{}-{number}", self.facts.subject);
            }
            Some((format!("{number}/{count}"), part.facts_for_form(kind)))
        };
        let mut discs: Vec<_> = (1..=count).filter_map(disc).collect();
        match discs.pop_if(|_| count == 1) {
            Some((_, only)) => only,
            None => Facts { discs, ..self.facts_for_form(kind) },
        }
    }

    /// The fields that have this name or these words, on any form or in the register.
    fn field_names_matching(&self, said: &str) -> Vec<String> {
        let blanks = Kind::ALL.iter().map(|kind| self.facts.agency_form_layout(*kind));
        let fields = blanks.flat_map(|blank| blank.fields.into_iter().chain(blank.columns));
        let named = fields.filter(|field| field.name == said || field.words == said).map(|field| field.name);
        named.chain(self.to_register.iter().filter(|name| *name == said).cloned()).collect()
    }
}

/// Which rows have which classes. Whoever gets the items has to keep them confidential.
fn class_notes(rows: &[FieldValues]) -> Vec<String> {
    let mut numbers = BTreeMap::<&str, Vec<&str>>::new();
    for row in rows.iter().filter(|row| !first_filled(row, &["is_classified"]).is_empty()) {
        numbers.entry(first_filled(row, &["class"])).or_default().push(first_filled(row, &["seq"]));
    }
    numbers.iter().map(|(classes, numbers)| format!("第 {} 项涉及{classes}。", format_number_ranges(numbers))).collect()
}

/// The register's line of the request's latest session. It is empty before the first.
async fn fetch_latest_use(reader: &Reader<'_>, request: &Request) -> Result<Use, FormError> {
    let Some(begun) = request.steps.iter().rfind(|step| step.act.ends_with(".begin")) else {
        return Ok(Use::default());
    };
    let from_unix_ms = Some(begun.at_unix_ms);
    let to_unix_ms = Some(begun.at_unix_ms + 1);
    let lines = reader.list_all(ListUsesRequest { from_unix_ms, to_unix_ms, ..Default::default() }).await?;
    Ok(lines.into_iter().find(|line| line.record_seq == begun.record_seq).unwrap_or_default())
}

/// Gives each row what was typed for its item, so that the form marks it, and keeps the values of other items out of it.
fn add_typed_values_to_rows(rows: &mut [FieldValues], asked: &FieldValues, registered: &[Field]) {
    for name in items::LABELS {
        let field = registered.iter().find(|field| field.name == name);
        let typed = field.map_or_else(|| first_filled(asked, &[name]), |field| field.typed.as_str());
        let has_several_values = rows.len() > 1 && field.is_some_and(|field| field.text.contains('；'));
        if typed.is_empty() && !has_several_values {
            continue;
        }
        let typed_for: Vec<_> = field.iter().flat_map(|field| &field.typed_for_item_ids).map(hex::encode).collect();
        for row in rows.iter_mut() {
            let is_for_it = typed_for.is_empty() || typed_for.contains(&row["item"]);
            row.insert(format!("{TYPED}{name}"), if is_for_it { typed.to_owned() } else { String::new() });
        }
    }
}

/// The requester's fields, then the register, then the steps: later values override earlier ones.
fn fetch_request_values(reader: &Reader<'_>, request: &Request, act: RequestAct, line: &Use) -> FieldValues {
    let mut known = request.fields.clone();
    // A requester can name any field, and knows nothing of a package yet.
    known.retain(|name, _| !OF_PACKAGE.iter().chain(&["acknowledged", "seq"]).any(|later| later == name));
    let begun = request.steps.iter().rfind(|step| step.act.ends_with(".begin"));
    let registered = uses::filled_fields(line);
    known.extend(registered.clone());
    // These papers travel with the package, so they are printed before its hand-over.
    known.remove("transferred_at");
    let by = begun.map_or("", |step| step.by.as_str());
    let at = format_optional_time(begun.map(|step| step.at_unix_ms));
    for name in OF_SESSION {
        known.insert(name.to_owned(), if name.ends_with("_at") { at.clone() } else { by.to_owned() });
    }
    let is_granted = [RequestState::Approved, RequestState::Spent].contains(&request.state());
    let needs_no_approval = is_granted && request.approvals.is_empty();
    let state = if needs_no_approval {
        "无需审批".to_owned()
    } else if request.state() == RequestState::Spent {
        "已批准并使用".to_owned()
    } else {
        chinese::word_for_code("state", request.state_word())
    };
    let approvals: Vec<_> = request.approvals.iter().map(|one| approval_text(reader, one)).collect();
    known.extend([uses::approved_org_entry(&request.fields)]);
    fill_receiving_org(&mut known);
    let steps = values! {
        act: chinese::word_for_code("covers", act.name()),
        state: state,
        requester: request.requester,
        submitted_at: time(request.submitted_at_unix_ms),
        approvals: if needs_no_approval { state.clone() } else { approvals.join("\n") },
        approvers: distinct_nonempty(request.approvals.iter().map(|one| one.approver.as_str())).join("、"),
        copy_id: begun.map(|step| step.record_seq.to_string()).unwrap_or_default(),
        produced_by: text_or(first_filled(&known, &["produced_by"]), by),
        extracted_by: text_or(first_filled(&known, &["extracted_by"]), by),
    };
    known.extend(steps);
    known.extend(slip_values(reader, request, &registered));
    known
}

/// The slip is signed before the hand-out, so what is registered then stands beside the request's words and replaces none.
fn slip_values(reader: &Reader<'_>, request: &Request, registered: &FieldValues) -> FieldValues {
    let number = text_or(first_filled(&request.fields, &["slip_no"]), &request.request_id);
    let other_number = registered.get("slip_no").filter(|other| *other != number);
    let notes = [
        other_number.map(|other| format!("提供时另登记单号 {other}。")),
        (request.uses > 1).then(|| format!("本申请已使用 {} 次，所列提供情况为最近一次。", request.uses)),
    ];
    values! {
        slip_no: number,
        applicant: first_filled(&request.fields, &["applicant"]),
        applicant_unit: reader.unit_name(first_filled(&request.fields, &["applicant_unit"])),
        used_by: first_filled(registered, &["applicant", "viewer", "receiver"]),
        used_by_unit: reader.unit_name(first_filled(registered, &["applicant_unit", "viewer_org", "viewer_dept", "receiving_org"])),
        slip_note: notes.into_iter().flatten().collect::<String>(),
    }
}

/// Registers have different names for the office that gets the footage. A person is never taken from another cell.
fn fill_receiving_org(known: &mut FieldValues) {
    let org = first_filled(known, &uses::RECEIVING_ORG).to_owned();
    known.insert("receiving_org".to_owned(), org);
}

fn approval_text(reader: &Reader<'_>, approval: &Approval) -> String {
    let how = match approval.said_at_unix_ms {
        Some(_) if approval.confirmed_by.is_empty() => "，口头批准，尚未确认",
        Some(_) => "，口头批准，已确认",
        None if !approval.form_item_id.is_empty() => "，纸质签署",
        None => "",
    };
    let mandate = match approval.mandate_record_seq {
        Some(_) => format!("，经 {} 授权", approval.mandate_given_by),
        None => String::new(),
    };
    let role = reader.word_for_code(Of::Role, &approval.role);
    let at = time(approval.approved_at_unix_ms);
    format!("{}（{role}{mandate}），{at}{how}，存证条目 {}", approval.approver, approval.record_seq)
}

#[cfg(test)]
mod tests {
    use strongroom_profile::Profile;

    use super::*;
    use crate::{facts::Agency, form::Origin};

    /// A transfer that was approved for a court, with this in its register.
    fn transfer_dossier(registered: FieldValues, to_register: &[&str]) -> RequestDossier {
        let mut values = registered;
        values.extend([uses::approved_org_entry(&values! { recipient: "法院" })]);
        fill_receiving_org(&mut values);
        let to_register = to_register.iter().map(ToString::to_string).collect();
        RequestDossier {
            has_playable_copies: false,
            facts: Facts { values, ..Facts::default() },
            kinds: vec![Kind::TransferRegister],
            to_register,
            required: Vec::new(),
        }
    }

    #[test]
    fn the_letter_goes_to_the_approved_office_whatever_is_typed() {
        for typed in [values! { applicant_unit: "陈某" }, values! { receiving_org: "陈某" }] {
            let letter = transfer_dossier(typed.clone(), &[]).form_draft(Kind::TransferLetter, &typed);
            assert!(letter.cells().any(|(name, cell)| name == "receiving_org" && cell.text == "法院"));
        }
        let refused = transfer_dossier(FieldValues::new(), &["receiving_org"])
            .check_forms_fillable(&values! { receiving_org: "陈某" });
        assert!(refused.is_err_and(|why| why.to_string().contains("cannot be 陈某")));
    }

    #[test]
    fn the_fields_of_the_register_are_asked_for_with_those_of_the_forms() {
        let required = ["receiving_org", "receiver"];
        let mut dossier = transfer_dossier(values! { reason: "举证" }, &required);
        dossier.required = required.map(str::to_owned).into();
        let qidong = Profile::from_toml(include_str!("../../../profiles/qidong-chengguan.toml")).expect("a profile");
        dossier.facts.agency = Agency::from_profile(&qidong);
        dossier.kinds.push(Kind::ExtractionList);
        let refused = dossier.check_forms_fillable(&FieldValues::new()).expect_err("fields are empty").to_string();
        assert!(refused.contains("witness") && refused.contains("接收人 receiver"), "{refused}");
        assert!(!refused.contains("receiving_org"), "the request names the court: {refused}");
        assert_eq!(
            dossier.register_fields(&values! { 接收人: "周某" }),
            values! { receiver: "周某", receiving_org: "法院" }
        );
    }

    #[test]
    fn a_field_that_an_earlier_release_did_not_ask_for_is_derived_or_typed_later() {
        let first = values! { purpose_of_proof: "占道经营" };
        let said = values! { purpose_of_proof: "另一事项", transcript: "见询问笔录" };
        for (media_type, transcript) in [("video", "未附声音内容的文字记录。"), ("audio", "见询问笔录")]
        {
            let mut kept =
                RequestDossier { kinds: vec![Kind::ProductionNote], ..transfer_dossier(FieldValues::new(), &[]) };
            kept.facts.rows = vec![values! { media_type: media_type }];
            let mut all = kept.values_for_newly_required_fields(&first, &said);
            all.extend(first.clone());
            let form = kept.form_draft(Kind::ProductionNote, &all);
            let cell = |wanted| form.cells().find(|(name, _)| *name == wanted).map(|(_, cell)| cell.text.as_str());
            assert_eq!([cell("transcript"), cell("purpose_of_proof")], [Some(transcript), Some("占道经营")]);
        }
    }

    fn cell_text(form: &Form, wanted: &str) -> String {
        form.cells().find(|(name, _)| *name == wanted).expect(wanted).1.text.clone()
    }

    #[test]
    fn what_is_typed_for_a_package_does_not_become_the_applicant_of_its_slip() {
        let mut dossier = transfer_dossier(FieldValues::new(), &[]);
        dossier.facts.usual = values! { applicant: "孙某", applicant_unit: "本局" };
        let slip = dossier.form_draft(Kind::RetrievalSlip, &values! { applicant: "赵某", 申请单位: "行政庭" });
        let cells = ["applicant", "applicant_unit", "approved_org", "used_by", "used_by_unit"];
        assert_eq!(cells.map(|name| cell_text(&slip, name)), ["孙某", "本局", "法院", "赵某", "行政庭"]);
    }

    #[test]
    fn what_was_typed_at_a_hand_out_is_marked_and_stands_only_for_its_films() {
        let line = "王强；未登记（在场：王某、李某）；钱某（据填写）";
        let mut dossier = transfer_dossier(values! { recorder: line }, &[]);
        dossier.facts.rows =
            vec![values! { item: "01", recorder: "王强" }, values! { item: "02" }, values! { item: "03" }];
        let registered = Field {
            name: "recorder".to_owned(),
            text: line.to_owned(),
            typed: "钱某".to_owned(),
            typed_for_item_ids: vec![vec![3_u8].into()],
            ..Field::default()
        };
        add_typed_values_to_rows(&mut dossier.facts.rows, &FieldValues::new(), &[registered]);
        let form = dossier.form_draft(Kind::DiscRecord, &FieldValues::new());
        let cells = [0, 1, 2].map(|row| &form.rows[row]["recorder"]).map(|cell| (cell.text.as_str(), cell.from));
        assert_eq!(cells, [("王强", Origin::Records), ("未登记", Origin::Blank), ("钱某", Origin::Hand)]);
        assert!(
            dossier
                .facts_for_form(Kind::DiscRecord)
                .check_typed_fields(Kind::DiscRecord, &values! { colour: "红" })
                .is_err()
        );
    }

    #[test]
    fn the_papers_of_a_package_say_which_items_have_a_class() {
        let mut dossier = transfer_dossier(FieldValues::new(), &[]);
        dossier.facts.rows = vec![values! { seq: 1 }, values! { seq: 2, class: "个人隐私", is_classified: "yes" }];
        assert_eq!(dossier.facts_for_form(Kind::ProductionNote).notes, ["第 2 项涉及个人隐私。"]);
    }

    #[test]
    fn the_label_of_a_set_is_that_of_one_disc() {
        let mut dossier = transfer_dossier(FieldValues::new(), &[]);
        dossier.facts.rows = (1..=3).map(|seq| values! { seq: seq, item: format!("0{seq}") }).collect();
        let package = |bag: u8, items: &[u8]| {
            let item_ids = items.iter().map(|item| vec![*item].into()).collect();
            Package { bag: bag.into(), bags: 2, digest: vec![bag; 2].into(), item_ids, ..Package::default() }
        };
        let facts = dossier.facts_of_discs(Kind::DiscLabel, &[package(2, &[2, 3]), package(1, &[1])]);
        assert!(facts.form_draft(Kind::DiscLabel, &FieldValues::new()).fields_to_type().contains(&("disc_no", "盘号")));
        assert!(facts.check_typed_fields(Kind::DiscLabel, &values! { disc_no: "1/1" }).is_err());
        let said = values! { 盘号: "2/2" };
        facts.check_typed_fields(Kind::DiscLabel, &said).expect("a disc of the set");
        let label = facts.form_draft(Kind::DiscLabel, &said);
        assert_eq!(["disc_no", "matters", "digest"].map(|name| cell_text(&label, name)), ["2/2", "2–3", "0202"]);
    }

    #[test]
    fn the_applicant_is_not_the_receiver_and_packing_is_not_the_hand_over() {
        let known = values! { applicant: "本局周某", provided_at: "2026-03-01 09:00:00" };
        let form = transfer_dossier(known, &[]).form_draft(Kind::TransferRegister, &FieldValues::new());
        let cell = |wanted| form.cells().find(|(name, _)| *name == wanted).map(|(_, cell)| cell.text.as_str());
        assert_eq!([cell("receiver"), cell("transferred_at")], [Some("（交接时填写）"); 2]);
        assert_eq!(cell("provided_at"), Some("2026-03-01 09:00:00"));
    }
}
