//! The first word of a command. Defining all commands takes longer than running most, so each noun can be defined alone.

/// Declares each noun once: its arguments, whether they are a further `subcommand`, and the runtime that it gets.
#[macro_export]
macro_rules! nouns {
    (
        $(#[$attribute:meta])*
        pub enum $nouns:ident {
            $($name:ident($arguments:ty) $($nested:ident)? => $runtime:ident;)*
        }
    ) => {
        $(#[$attribute])*
        #[derive(Debug, clap::Subcommand)]
        #[allow(private_interfaces, reason = "callers only parse it and run it")]
        pub enum $nouns {
            $($(#[command($nested)])? $name($arguments),)*
        }

        impl $nouns {
            /// Adds `noun` with its verbs to the program, if it is one of these.
            pub fn define_noun(program: clap::Command, noun: &str) -> clap::Command {
                $({
                    #[derive(clap::Subcommand)]
                    #[allow(dead_code, reason = "only its definition is used")]
                    enum Alone {
                        $(#[command($nested)])? $name($arguments),
                    }
                    if <Alone as clap::Subcommand>::has_subcommand(noun) {
                        return <Alone as clap::Subcommand>::augment_subcommands(program);
                    }
                })*
                program
            }

            /// Runs the command.
            pub fn run(self, globals: &$crate::session::Globals) -> Result<(), strongroom_client::Failure> {
                match self {
                    $(Self::$name(command) => $runtime(command.run(globals)),)*
                }
            }
        }
    };
}
