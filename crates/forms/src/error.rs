//! Why a form could not be made.

use std::{io, path::PathBuf};

use strongroom_client::{ClientError, Failure, failure::chain};
use strongroom_types::Refusal;

/// Why a form could not be made.
#[derive(Debug, thiserror::Error)]
pub enum FormError {
    /// The records could not be read, or a field is empty or wrong.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The typesetter is not installed.
    #[error(
        "PDF needs the program typst: run `scripts/bootstrap.sh --forms`, or install Typst 0.15.1 and name it in STRONGROOM_TYPST"
    )]
    NoTypst,
    /// No Chinese font is installed.
    #[error("PDF needs a Chinese font: install the package fonts-noto-cjk, or put a font into the folder of templates")]
    NoFont,
    /// The typesetter failed, and said this.
    #[error("could not typeset the template: {0}")]
    Template(String),
    /// The typesetter did not end.
    #[error("the template was stopped after {0} seconds: look for a loop in it, or print fewer rows")]
    TooSlow(u64),
    /// A template, the typesetter or its folder could not be used.
    #[error("could not use {path} for printing")]
    File {
        /// Which one.
        path: PathBuf,
        /// What the system said.
        source: io::Error,
    },
}

impl From<Refusal> for FormError {
    fn from(refusal: Refusal) -> Self {
        Self::Client(refusal.into())
    }
}

impl From<FormError> for Failure {
    fn from(error: FormError) -> Self {
        if let FormError::Client(error) = error { error.into() } else { Self::failed(chain(&error)) }
    }
}
