//! A box that spares the compiler from proving, again and again, that large shared state may cross threads.

use std::{borrow::Borrow, ops::Deref};

/// A value that was shown to be `Send` and `Sync` once, when it was boxed.
///
/// For each boxed or spawned future, rustc walks all fields of all that the future holds, and it remembers no result that
/// involves a lifetime. With a node's hundreds of handlers, that was a quarter of the crate's build. The walk ends at a trait
/// object. The price is an indirect call for each access, so this is for state and not for loops over footage.
pub struct ThreadSafe<T>(Box<dyn Borrow<T> + Send + Sync>);

impl<T: Send + Sync + 'static> ThreadSafe<T> {
    #[must_use]
    pub fn new(value: T) -> Self {
        Self(Box::new(value))
    }
}

impl<T> Deref for ThreadSafe<T> {
    type Target = T;

    fn deref(&self) -> &T {
        (*self.0).borrow()
    }
}
