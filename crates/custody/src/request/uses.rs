//! Uses 使用登记 (R-000-25a, R-000-26, R-002-16, R-003-6c, R-004-18): a line for each session that showed footage or handed it
//! out, in the fields and words of the form that the profile names for the act.
//!
//! The cluster fills in the fields that it knows. The others come from the request and from the person who handed out.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::parts::Field;
use strongroom_types::{
    Cite, ItemId, Joint, Message, PrincipalId, RecordSeq, UnixMillis, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{check::every, cluster::newest_first, step::Stop},
    keeping,
    request::{
        self, RequestRow,
        package::PACKAGE_PLANS,
        register::{self, AutomaticEntries, RECORDER, UNLESS_SAID},
    },
    rulebook::in_force::PROFILES,
};

/// Beginnings of sessions that show footage or hand it out, newest first: the key is [`newest_first`] of the record.
pub const USES: Table<u64, ()> = Table::new(110, "uses");

/// One session, as a line of a register tells it.
pub struct RegisteredUse<'a> {
    /// The record of its beginning.
    pub seq: RecordSeq,
    pub at: UnixMillis,
    /// The person who showed it or handed it out.
    pub by: Option<&'a PrincipalId>,
    /// The values that they wrote into the register.
    pub registered: &'a BTreeMap<String, String>,
    /// The values that the cluster entered when it began; sessions from before that was stored have none, and are told
    /// as things are now.
    pub entered: Option<&'a AutomaticEntries>,
    /// The items that the reader of the register may know of.
    pub items: &'a [ItemId],
    /// Whether they may read the words of restricted items.
    pub sees_restricted: bool,
}

/// A line of a register.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegisterLine {
    /// Name of the form in the profile.
    pub register: String,
    pub title: String,
    pub fields: Vec<FilledField>,
}

/// A field with what stands in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FilledField {
    pub name: String,
    /// Its words in the text.
    pub words: String,
    /// May be empty.
    pub text: String,
}

pub(crate) fn note(rows: &mut dyn Rows, seq: RecordSeq) {
    USES.write(rows, &newest_first(seq.0), &());
}

/// The line that a session under this request has in its register, with the fields of the papers that go along and room for
/// signatures. None if the profile names no register for the act.
pub fn line(
    rows: &(impl Rows + ?Sized),
    row: &RequestRow,
    used: &RegisteredUse<'_>,
) -> Result<Option<RegisterLine>, Stop> {
    let rule = request::rule_of(rows, &row.profile, row.version, row.act, &row.fields)?;
    let Some(register) = rule.register else { return Ok(None) };
    let profile = request::profile_at(rows, &row.profile, row.version)?;
    let Some(form) = profile.forms.get(&register) else { return Ok(None) };
    let now = match used.entered {
        Some(_) => None,
        None => Some(register::enter(rows, row, used.items)?),
    };
    let entered = used.entered.or(now.as_ref()).expect("one of the two is there");
    let known = entered.over(used.items);
    let filled = |field: &Field| -> Result<FilledField, RowError> {
        let text = match register::is_stamped(&field.name) {
            // A package leaves later than its session begins, and only its receipt says when.
            true if field.name == "transferred_at"
                && let Some(plan) = PACKAGE_PLANS.read(rows, &row.id)? =>
            {
                Some(plan.handed_over.map(|time| time.to_string()).unwrap_or_default())
            }
            true => Some(used.stamped(rows, entered, &field.name)?),
            false => known.get(field.name.as_str()).cloned(),
        };
        let text = match (used.said(row, &field.name), text) {
            (Some(said), Some(known)) if field.name == RECORDER && *said != known && !said.trim().is_empty() => {
                format!("{said}（据填写；登记为{known}）")
            }
            (Some(said), text) if text.is_none() || UNLESS_SAID.contains(&field.name.as_str()) => said.clone(),
            (_, text) => text.unwrap_or_default(),
        };
        Ok(FilledField { name: field.name.clone(), words: field.words.clone(), text })
    };
    let papers = rule.papers.iter().filter_map(|paper| profile.forms.get(paper));
    let mut fields: Vec<FilledField> = Vec::new();
    for field in form.fields.iter().chain(papers.flat_map(|paper| &paper.fields)) {
        if fields.iter().all(|other| other.name != field.name) {
            fields.push(filled(field)?);
        }
    }
    // Empty on purpose: they sign what is printed.
    fields.extend(form.signed_by.iter().enumerate().map(|(at, who)| FilledField {
        name: format!("signature_{}", at + 1),
        words: format!("{who}签字"),
        text: String::new(),
    }));
    Ok(Some(RegisterLine { title: form.title.clone(), fields, register }))
}

/// The title of the register that `said` names: by its name in a profile, by its title, or by a part of the title that no other
/// register has. Refuses with every title where it names none, or several.
pub fn titled(rows: &(impl Rows + ?Sized), said: &str) -> Result<String, Stop> {
    let mut titles = BTreeSet::new();
    for row in every(&PROFILES, rows)? {
        for register in row.profile.acts.values().flatten().filter_map(|rule| rule.register.as_ref()) {
            let Some(form) = row.profile.forms.get(register) else { continue };
            if register == said || form.title == said {
                return Ok(said.to_owned());
            }
            titles.insert(form.title.clone());
        }
    }
    let named: Vec<_> = titles.iter().filter(|title| !said.trim().is_empty() && title.contains(said.trim())).collect();
    if let [title] = named.as_slice() {
        return Ok((*title).clone());
    }
    let (message, among) = match named.is_empty() {
        true => (msg!("use-register-unknown", register = Message::quoted(said)), titles.iter().collect()),
        false => (msg!("use-register-ambiguous", register = Message::quoted(said)), named),
    };
    let among: Vec<_> = among.into_iter().map(String::as_str).collect();
    refuse!(NotFound, Cite::NONE, message, msg!("hint-choose-one-of", choices = Joint::Semicolon.terms(among)))
}

impl RegisteredUse<'_> {
    /// The value of a field: from the person who handed out, or else from the request.
    fn said<'a>(&'a self, row: &'a RequestRow, name: &str) -> Option<&'a String> {
        let mut given = [self.registered, &row.fields].into_iter().filter_map(|form| form.get(name));
        given.find(|text| !text.trim().is_empty())
    }

    /// The value from the session's record.
    fn stamped(&self, rows: &(impl Rows + ?Sized), entered: &AutomaticEntries, name: &str) -> Result<String, RowError> {
        Ok(match name {
            "content_viewed" | "content_copied" => {
                let contents = self.items.iter().map(|item| self.content(rows, entered, *item));
                contents.collect::<Result<Vec<_>, _>>()?.join("；")
            }
            "copy_id" => self.seq.to_string(),
            "produced_by" | "extracted_by" => self.by.map(ToString::to_string).unwrap_or_default(),
            _ => self.at.to_string(),
        })
    }

    /// An item's content. For a restricted item that the reader may not know of, its id.
    fn content(
        &self,
        rows: &(impl Rows + ?Sized),
        entered: &AutomaticEntries,
        item: ItemId,
    ) -> Result<String, RowError> {
        let hidden = !self.sees_restricted && keeping::in_effect(rows, item)?.is_guarded();
        let shown = entered.contents.get(&item).filter(|_| !hidden);
        Ok(shown.cloned().unwrap_or_else(|| item.to_string()))
    }
}
