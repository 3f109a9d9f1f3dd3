//! The papers that the regulations name 文书表格, filled from records (`docs/use/forms.md`,
//! `docs/dev/design/applications.md`).
//!
//! ```text
//!  calls of a client ─► Facts ─┬─► Form ─► finalise ─► JSON ─► template ─► PDF
//!        what people type ─────┘                   └─► CSV
//! ```
//!
//! It promises:
//! - What people type fills only empty fields, and is marked. It never replaces a record.
//! - A field means the same at every stage of its matter. A later step fills fields of its own.
//! - A form with an empty field is a draft, and says so in every format.
//! - The same [`Form`] gives the same bytes: no clock is read.
//! - It reads with the caller's rights, and decides nothing.

mod kind;

mod facts;
mod form;

mod dossier;
mod fetch;
mod nature;
mod numbers;
mod records;

mod csv;
mod printer;

mod error;

#[cfg(test)]
mod tests;

pub use dossier::RequestDossier;
pub use error::FormError;
pub use facts::{DISC_NO, Facts, FieldValues};
pub use fetch::fetch_form_facts;
pub use form::Form;
pub use kind::{Kind, SubjectKind};
pub use printer::{Printer, TEMPLATES};
pub use records::{FormSubject, items::verdict_label_name_for_case, transcript::fetch_facts_of_sealed};
