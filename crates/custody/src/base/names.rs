//! The names in the registers, by their normal form: `城罚[2026]17号` is the case `城罚〔2026〕17号`, and no second one.
//!
//! A name keeps the spelling that it was registered in. Look-alikes from before rules version 4 all stay valid, and are listed.

use std::{fmt::Display, ops::Bound, str::FromStr};

use minicbor::bytes::ByteVec;
use strongroom_types::{
    ActivityId, CaseId, Cite, DeviceId, HoldId, Message, NameDigest, PrincipalId, Reason, Refusal, UnitId, limits, msg,
    named,
    rows::{Key, RowError, Rows, Table, TableId},
    text,
};

use crate::base::{check::sha256, step::Stop};

/// The spellings of each normal form.
pub(crate) const SPELLINGS: Table<Form, Vec<String>> = Table::new(134, "name_spellings");
/// The normal forms that have several.
pub(crate) const LOOK_ALIKES: Table<Form, Register> = Table::new(135, "look_alikes");
/// For each register, the key up to which its older names are filed; none when all are.
pub(crate) const FILED: Table<u64, Option<ByteVec>> = Table::new(136, "names_filed");

type Form = (u64, NameDigest);

named! {
    /// Where names must differ.
    pub enum Register {
        0 Case = "case",
        1 Device = "device",
        2 Unit = "unit",
        3 Principal = "principal",
        4 Activity = "activity",
        5 Hold = "hold",
    }
}

/// The name of a row of a register.
pub trait RegisteredName: Key + Clone + Display + FromStr {
    const REGISTER: Register;
}

macro_rules! names {
    ($($name:ty: $register:ident),*) => { $(impl RegisteredName for $name { const REGISTER: Register = Register::$register; })* };
}
names!(CaseId: Case, DeviceId: Device, UnitId: Unit, PrincipalId: Principal, ActivityId: Activity, HoldId: Hold);

/// The registered spelling of a name. It stays as it is where it is registered itself, or looks like none or several.
pub fn registered_spelling<N: RegisteredName, V>(
    rows: &(impl Rows + ?Sized),
    table: &Table<N, V>,
    name: &N,
) -> Result<N, RowError> {
    let other = match read_spellings(rows, N::REGISTER, &name.to_string())?.as_slice() {
        [only] if *only != name.to_string() && rows.read(table.id, &name.to_bytes())?.is_none() => only.parse().ok(),
        _ => None,
    };
    Ok(other.unwrap_or_else(|| name.clone()))
}

/// A refusal for a name that is not there, with the registered spelling as its remedy, if there is one.
#[must_use]
pub fn with_spelling_hint(rows: &(impl Rows + ?Sized), refusal: Refusal) -> Refusal {
    let hint = |(argument, value): &(std::borrow::Cow<'static, str>, Message)| {
        let (register, Message::Text(given)) = (Register::from_name(argument)?, value) else { return None };
        match read_spellings(rows, register, given).ok()?.as_slice() {
            [name] if **name != **given => Some(msg!("hint-name-registered-as", given = Message::quoted(given), name)),
            _ => None,
        }
    };
    let parts = if refusal.reason == Reason::NotFound { refusal.message.self_and_nested_parts() } else { Vec::new() };
    let found = parts.into_iter().find_map(|part| {
        if let Message::Phrase(phrase) = part { phrase.arguments.iter().find_map(hint) } else { None }
    });
    Refusal { remedy: found.unwrap_or(refusal.remedy), ..refusal }
}

/// The names that look alike, at most `limit` groups, and whether every name was compared.
pub fn list_look_alikes(rows: &dyn Rows, limit: usize) -> Result<(Vec<LookAlikeNames>, bool), RowError> {
    let mut groups = Vec::new();
    for (key, register) in LOOK_ALIKES.scan(rows, &(), None, limit)? {
        let names = rows.read(SPELLINGS.id, &key)?.map(|names| SPELLINGS.decode(&names)).transpose()?;
        groups.push((register, names.unwrap_or_default()));
    }
    let filed = FILED.scan(rows, &(), None, Register::ALL.len())?;
    let is_whole =
        filed.iter().filter(|(_, after)| after.is_none()).count() == Register::ALL.len() && groups.len() < limit;
    Ok((groups, is_whole))
}

/// Names of one register that look alike.
pub type LookAlikeNames = (Register, Vec<String>);

/// Files a new name. Refuses one that hides a character, or looks like another.
pub(crate) fn claim_name<N: RegisteredName>(rows: &mut dyn Rows, name: &N) -> Result<(), Stop> {
    let name = name.to_string();
    if let Some(other) = read_spellings(rows, N::REGISTER, &name)?.into_iter().find(|other| *other != name) {
        let message = msg!("name-looks-like-another", given = Message::quoted(&name), name = Message::quoted(&other));
        refuse!(AlreadyExists, Cite::NONE, message, msg!("hint-use-registered-name", name = other));
    }
    if let Some(hidden) = text::find_invisible_character(&name) {
        let code = format!("U+{:04X}", u32::from(hidden));
        let name = name.replace(text::is_invisible, "");
        let message = msg!("name-has-invisible-character", name = Message::quoted(name), code);
        refuse!(InvalidArgument, Cite::NONE, message, msg!("hint-type-name-by-hand"));
    }
    Ok(add_or_remove_spelling(rows, N::REGISTER, &name, true)?)
}

/// Frees a name that nothing has any more.
pub(crate) fn release_name<N: RegisteredName>(rows: &mut dyn Rows, name: &N) -> Result<(), RowError> {
    add_or_remove_spelling(rows, N::REGISTER, &name.to_string(), false)
}

/// Files the next page of a register's older names. Every tick does.
pub(crate) fn backfill_next_page(rows: &mut dyn Rows, register: Register, table: TableId) -> Result<(), RowError> {
    let from = match FILED.read(rows, &(register as u64))? {
        Some(None) => return Ok(()),
        Some(Some(last)) => [last.as_slice(), &[0]].concat(),
        None => Vec::new(),
    };
    let page = rows.scan(table, &from, Bound::Unbounded, limits::PAGE_ROWS_MAX)?;
    FILED.write(rows, &(register as u64), &page.get(limits::PAGE_ROWS_MAX - 1).map(|(last, _)| last.clone().into()));
    page.iter().try_for_each(|(key, _)| {
        add_or_remove_spelling(rows, register, String::from_utf8_lossy(key).trim_end_matches('\0'), true)
    })
}

pub(crate) fn add_or_remove_spelling(
    rows: &mut dyn Rows,
    register: Register,
    name: &str,
    is_there: bool,
) -> Result<(), RowError> {
    let form = normal_form_key(register, name);
    let mut all = read_spellings(rows, register, name)?;
    if all.len() > 1 {
        LOOK_ALIKES.remove(rows, &form);
    }
    all.retain(|other| other != name);
    all.extend(is_there.then(|| name.to_owned()));
    all.sort();
    if all.len() > 1 {
        LOOK_ALIKES.write(rows, &form, &register);
    }
    if all.is_empty() {
        SPELLINGS.remove(rows, &form)
    } else {
        SPELLINGS.write(rows, &form, &all)
    }
    Ok(())
}

pub(crate) fn read_spellings(
    rows: &(impl Rows + ?Sized),
    register: Register,
    name: &str,
) -> Result<Vec<String>, RowError> {
    Ok(SPELLINGS.read(rows, &normal_form_key(register, name))?.unwrap_or_default())
}

fn normal_form_key(register: Register, name: &str) -> Form {
    (register as u64, NameDigest::new(sha256(text::fold_lookalikes(name).as_bytes())))
}
