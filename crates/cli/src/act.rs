//! The acts that people ask for, as values of an option.

use clap::ValueEnum;
use strongroom_proto::request;

/// One of the five acts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Act {
    View,
    Copy,
    Transfer,
    Provide,
    Publish,
}

impl Act {
    /// Its name on the command line and in a mandate.
    pub(crate) fn name(self) -> String {
        self.to_possible_value().expect("every act has a name").get_name().to_owned()
    }

    pub(crate) const fn to_wire(self) -> request::Act {
        match self {
            Self::View => request::Act::View,
            Self::Copy => request::Act::Copy,
            Self::Transfer => request::Act::Transfer,
            Self::Provide => request::Act::Provide,
            Self::Publish => request::Act::Publish,
        }
    }
}
