//! How values and errors become messages.

use std::{
    array::TryFromSliceError,
    error::Error,
    fmt, io,
    path::{Path, PathBuf},
    time::Duration,
};

use super::Message;
use crate::{
    Refusal, UnixMillis, id_error::IdError, media_type::MediaTypeError, msg, quantity::QuantityError, role::RoleError,
    scheme::SchemeError, time::TimeError,
};

/// A value that knows its message.
///
/// An error type derives it, next to `thiserror::Error`, and gets an English `Display` with it. `#[message(…)]` takes
/// what [`msg!`] takes, and sees the fields by name or as `_0`:
///
/// ```
/// use strongroom_types::ToMessage;
///
/// #[derive(Debug, thiserror::Error, ToMessage)]
/// #[message("the-node", node = _0)]
/// struct Away(u32);
///
/// assert_eq!(Away(7).to_string(), "node 7");
/// ```
pub trait ToMessage {
    fn to_message(&self) -> Message;

    /// The message of an error, followed by those of its causes.
    fn with_causes(&self) -> Message {
        self.to_message()
    }
}

/// A message where an error is wanted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", .0.render_english())]
pub struct MessageError(pub Message);

impl From<Message> for MessageError {
    fn from(message: Message) -> Self {
        Self(message)
    }
}

/// One error of a chain whose types are not known.
pub(super) fn single_error_to_message(error: &(dyn Error + 'static)) -> Message {
    fn downcast_to_message<E: Error + ToMessage + 'static>(error: &(dyn Error + 'static)) -> Option<Message> {
        error.downcast_ref::<E>().map(E::to_message)
    }
    let known = [
        downcast_to_message::<io::Error>,
        downcast_to_message::<MessageError>,
        downcast_to_message::<Refusal>,
        downcast_to_message::<IdError>,
        downcast_to_message::<RoleError>,
        downcast_to_message::<TimeError>,
        downcast_to_message::<MediaTypeError>,
        downcast_to_message::<SchemeError>,
        downcast_to_message::<QuantityError>,
    ];
    known.iter().find_map(|of| of(error)).unwrap_or_else(|| Message::english_prose(error))
}

macro_rules! to_message {
    ($($($type:ty),+ => |$value:ident| $message:expr;)*) => {$($(
        impl ToMessage for $type {
            fn to_message(&self) -> Message {
                let $value = self;
                $message
            }
        }
    )+)*};
}

to_message! {
    Message => |message| message.clone();
    MessageError => |error| error.0.clone();
    Refusal => |refusal| refusal.message.clone();
    str, String => |text| Message::text(text);
    Path, PathBuf => |path| Message::text(path.display());
    TryFromSliceError => |error| Message::english_prose(error);
    UnixMillis => |time| Message::Time(*time);
    Duration => |length| msg!("the-seconds", seconds = (length.as_millis() as f64) / 1000.0);
    i64 => |number| Message::Number(*number);
    u8, u16, u32, i32 => |number| Message::Number((*number).into());
    u64, usize => |number| i64::try_from(*number).map_or_else(|_| Message::text(number), Message::Number);
    io::Error => |error| match (error.raw_os_error(), error.get_ref()) {
        (Some(code), _) => msg!("os-error", code, text = Message::english_prose(error)),
        (None, Some(inner)) => single_error_to_message(inner),
        (None, None) => Message::english_prose(error),
    };
}

impl<T: ToMessage + ?Sized> ToMessage for &T {
    fn to_message(&self) -> Message {
        T::to_message(self)
    }

    fn with_causes(&self) -> Message {
        T::with_causes(self)
    }
}

impl<T: ToMessage + ?Sized> ToMessage for Box<T> {
    fn to_message(&self) -> Message {
        T::to_message(self)
    }

    fn with_causes(&self) -> Message {
        T::with_causes(self)
    }
}

/// The message of any value, as [`msg!`] makes it of an argument.
#[macro_export]
macro_rules! argument {
    ($name:ident, $value:expr) => {
        $crate::argument!($value)
    };
    ($value:expr) => {{
        #[allow(unused_imports)]
        use $crate::message::specialise::{Displayed as _, Failed as _, Typed as _};
        (&&&$crate::message::specialise::Value(&$value)).convert(false)
    }};
}

/// The message of any error with its causes, whether the error is ours or a library's.
#[macro_export]
macro_rules! with_causes {
    ($error:expr) => {{
        #[allow(unused_imports)]
        use $crate::message::specialise::{Displayed as _, Failed as _, Typed as _};
        (&&&$crate::message::specialise::Value(&$error)).convert(true)
    }};
}

/// Lets the macros choose by a value's type: a method call takes the trait whose receiver has the most references.
#[doc(hidden)]
pub mod specialise {
    use super::{Error, Message, ToMessage, fmt};

    pub struct Value<'a, T: ?Sized>(pub &'a T);

    pub trait Typed {
        fn convert(&self, with_causes: bool) -> Message;
    }

    pub trait Failed {
        fn convert(&self, with_causes: bool) -> Message;
    }

    pub trait Displayed {
        fn convert(&self, with_causes: bool) -> Message;
    }

    impl<T: ToMessage + ?Sized> Typed for &&Value<'_, T> {
        fn convert(&self, with_causes: bool) -> Message {
            if with_causes { self.0.with_causes() } else { self.0.to_message() }
        }
    }

    impl<T: Error + ?Sized> Failed for &Value<'_, T> {
        fn convert(&self, with_causes: bool) -> Message {
            let causes = if with_causes { self.0.source().map(Message::from_error) } else { None };
            causes.into_iter().fold(Message::english_prose(self.0), Message::with_cause)
        }
    }

    impl<T: fmt::Display + ?Sized> Displayed for Value<'_, T> {
        fn convert(&self, _: bool) -> Message {
            Message::text(self.0)
        }
    }
}
