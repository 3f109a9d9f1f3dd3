//! Values that a configuration file has as text.

use std::{ops::Deref, str::FromStr, time::Duration};

use serde::{Deserialize, Deserializer, de};
use strongroom_types::quantity::{ByteSize, TypedDuration};

/// A value that the file has as text.
#[derive(Clone, Debug)]
pub struct Parsed<T>(pub(crate) T);

impl<T> Deref for Parsed<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl Parsed<TypedDuration> {
    pub(crate) const fn duration(&self) -> Duration {
        self.0.0
    }
}

impl Parsed<ByteSize> {
    pub(crate) const fn bytes(&self) -> u64 {
        self.0.0
    }
}

impl<'de, T: FromStr<Err: std::fmt::Display>> Deserialize<'de> for Parsed<T> {
    fn deserialize<D: Deserializer<'de>>(text: D) -> Result<Self, D::Error> {
        String::deserialize(text)?.parse().map(Self).map_err(de::Error::custom)
    }
}
