//! Enums whose variants have a number for stored data and a name for people and scripts.

/// An enum whose variants each have a number, which is stored and never reused, and a name.
#[macro_export]
macro_rules! named {
    ($(#[$meta:meta])* pub enum $type:ident {$($(#[$doc:meta])* $number:literal $variant:ident = $name:literal,)*}) => {
        $(#[$meta])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, minicbor::Encode, minicbor::Decode)]
        #[cbor(index_only)]
        pub enum $type {$($(#[$doc])* #[n($number)] $variant,)*}

        impl $type {
            /// Every one, in the order of their definition.
            pub const ALL: [Self; [$(Self::$variant),*].len()] = [$(Self::$variant),*];

            /// The name on the wire, on the command line and in records.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {$(Self::$variant => $name,)*}
            }

            #[must_use]
            pub fn from_name(name: &str) -> Option<Self> {
                Self::ALL.into_iter().find(|one| one.name() == name)
            }
        }
    };
}
