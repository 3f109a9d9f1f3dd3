//! Every act and every command is declared once, in `table.rs`. The table is only tokens: each crate passes a macro of
//! its own to [`acts!`], [`commands!`], [`calls!`] or [`signed_calls!`], and gets the columns that it needs.
//!
//! ```text
//! /// Sets how long a login at a console may be idle.
//! 493 ConsoleIdleTimeout "console.idle-timeout" [Security]
//!     => 475 registers::console::{SetIdleTimeout, set_idle_timeout} about {set => []; After = set.minutes}
//!        signed_call identity::SetIdleTimeoutRequest { minutes: u64, reason: String };
//! ```
//!
//! The first line is the act: its number, its name in code and in records, and the roles that may ask for it. Without
//! roles, only the cluster performs it. An act that only reads ends there. Each `=>` adds a command: its number in log
//! entries, its module in `custody`, its struct and its rule. These follow, in this order:
//!
//! | clause | says |
//! |---|---|
//! | `in Box` | the struct is large |
//! | `act {says => …}` | the act of its record, if that depends on its fields |
//! | `about [item, Case case]` | the item and the facts that even a refusal records; `[items ..MAX]` takes the first of a list |
//! | `answers hold` | the constructor of `custody::Answer`, if the rule returns more than its record |
//! | `runs on_full_disk` | a caller may send it while the metadata disks are full: it frees space or ends a right |
//! | `signed by own_text` | its caller signs a text that `custody::signed_decision` and `client::decision` each make |
//! | `call pkg::Request { field = wire_field }` | the node serves this call without a handler, and answers with the record |
//! | `signs pkg::Request { field: Type = wire_field as "line" }` | its caller signs these fields as lines, in this order |
//! | `signed_call …` | both of the last two |
//!
//! `act` and `about` also take an expression of the command, as `{says => …}`. A wire field or a line that has
//! the field's name needs no `=` or `as`.

/// Reads the table, and defines a macro for each kind of reader. Where a clause is optional, its value is followed by
/// its default in brackets, and the reader takes the first.
macro_rules! declare {
    ($(
        $(#[$doc:meta])* $act_number:literal $act:ident $name:literal [$($role:ident)*]
        $(=> $number:tt $($module:ident ::)+ {$command:ident, $rule:ident} $(in $boxed:ident)?
            $(act $own_act:tt)? $(about $about:tt)? $(answers $answer:ident)? $(runs $full_disk:ident)?
            $(signed by $own_text:ident)?
            $(call $call_package:ident :: $call:ident {$($call_field:ident $(= $call_wire:ident)?),* $(,)?})?
            $(signs $signs_package:ident :: $signs:ident
                {$($signs_field:ident: $signs_type:ty $(= $signs_wire:ident)? $(as $signs_line:literal)?),* $(,)?})?
            $(signed_call $both_package:ident :: $both:ident
                {$($both_field:ident: $both_type:ty $(= $both_wire:ident)? $(as $both_line:literal)?),* $(,)?})?
        )*;
    )*) => {
        /// Passes each act as `#[doc] number Variant "name" [roles];`.
        #[macro_export]
        macro_rules! acts {
            ($reader:ident) => { $reader! { $($(#[$doc])* $act_number $act $name [$($role)*];)* } };
        }

        /// Passes each command as
        /// `number Command [module] rule [Box] [act] [about] [answer] [on_full_disk] [own_text or Request];`.
        #[macro_export]
        macro_rules! commands {
            ($reader:ident) => { $reader! { $($(
                $number $command [$($module)+] $rule [$($boxed)?] [$($own_act)? $act] [$($about)? []]
                [$($answer)? Recorded] [$($full_disk)?] [$($own_text)? $($signs)? $($both)?];
            )*)* } };
        }

        /// Passes each call that needs no handler as `Act Command package Request { field [wire field] … };`.
        #[macro_export]
        macro_rules! calls {
            ($reader:ident) => { $reader! { $($(
                $($act $command $call_package $call {$($call_field [$($call_wire)? $call_field])*};)?
                $($act $command $both_package $both {$($both_field [$($both_wire)? $both_field])*};)?
            )*)* } };
        }

        /// Passes each call whose fields are signed as
        /// `"act" Command package Request { field (Type) [wire field] ["line"] … };`.
        #[macro_export]
        macro_rules! signed_calls {
            ($reader:ident) => { $reader! { $($(
                $($name $command $signs_package $signs {$(
                    $signs_field ($signs_type) [$($signs_wire)? $signs_field] [$(($signs_line))? (stringify!($signs_field))]
                )*};)?
                $($name $command $both_package $both {$(
                    $both_field ($both_type) [$($both_wire)? $both_field] [$(($both_line))? (stringify!($both_field))]
                )*};)?
            )*)* } };
        }
    };
}

mod table;
