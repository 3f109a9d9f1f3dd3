//! Two macros that nearly every rule uses.

/// Returns a refusal from a function whose error is a `Refusal` or a `Stop`.
macro_rules! refuse {
    ($reason:ident, $rule:expr, $message:expr, $remedy:expr $(,)?) => {
        return Err(strongroom_types::Refusal::new(strongroom_types::Reason::$reason, $rule, $message, $remedy).into())
    };
}

/// Makes the facts of a record: `facts!(Node = name, Count = count)`. A leading `..others` gives facts to add to.
macro_rules! facts {
    (..$others:expr, $($fact:ident = $value:expr),+ $(,)?) => {{
        let mut facts: $crate::base::record::Facts = $others;
        facts.extend(facts!($($fact = $value),+));
        facts
    }};
    ($($fact:ident = $value:expr),+ $(,)?) => {
        $crate::base::record::Facts::from([
            $(($crate::base::record::Fact::$fact, $crate::base::record::Value::from($value))),+
        ])
    };
}
