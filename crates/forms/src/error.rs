//! Why a form could not be made.

use std::{io, path::PathBuf};

use strongroom_client::{ClientError, Failure};
use strongroom_types::{Refusal, ToMessage, with_causes};

#[derive(Debug, thiserror::Error, ToMessage)]
pub enum FormError {
    /// The records could not be read, or a field is empty or wrong.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The typesetter is not installed.
    #[message("pdf-typst-missing")]
    NoTypst,
    #[message("pdf-chinese-font-missing")]
    NoFont,
    /// The typesetter failed, and said this.
    #[message("template-typesetting-failed", error = _0)]
    Template(String),
    #[message("template-timeout", seconds = _0)]
    TooSlow(u64),
    /// A template, the typesetter or its folder could not be used.
    #[message("print-path-unusable", path)]
    File { path: PathBuf, source: io::Error },
}

impl From<Refusal> for FormError {
    fn from(refusal: Refusal) -> Self {
        Self::Client(refusal.into())
    }
}

impl From<FormError> for Failure {
    fn from(error: FormError) -> Self {
        if let FormError::Client(error) = error { error.into() } else { Self::failed(with_causes!(error)) }
    }
}
