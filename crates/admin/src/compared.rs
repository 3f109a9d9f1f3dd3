//! Fingerprints that people compare, before anything is signed or kept.

use std::io::{self, IsTerminal as _};

use clap::Args;
use strongroom_client::Failure;
use strongroom_terminal::output::Output;
use strongroom_terminal::session::Globals;

/// The fingerprint that a script compares in place of a person.
#[derive(Debug, Default, Args)]
pub(crate) struct Compared {
    /// Fingerprint as it was read out to you, for scripts; without it you are asked to compare
    #[arg(long, value_name = "DIGITS")]
    fingerprint: Option<String>,
}

impl Compared {
    /// Has the fingerprint compared. Where nobody can be asked and none was given, nothing is done: whoever carried the file
    /// could have put another in its place.
    pub(crate) fn check(
        &self,
        globals: &Globals,
        head: &'static str,
        shown: &str,
        question: &str,
    ) -> Result<(), Failure> {
        let output = globals.output();
        if let Some(given) = &self.fingerprint {
            let digits = |text: &str| text.chars().filter(char::is_ascii_digit).collect::<String>();
            if digits(given) == digits(shown) {
                return Ok(());
            }
            return Err(Failure::failed(format!("the fingerprint is {shown}, and not {given}"))
                .hint("nothing was kept or signed: ring up whoever the file is from, since another may have been put in its place"));
        }
        output.talk(output.lang.pair(output.lang.word(head), shown));
        if globals.yes || !io::stdin().is_terminal() {
            return Err(Failure::usage("nobody has compared the fingerprint")
                .hint("say --fingerprint with the digits that you were told; --yes compares nothing"));
        }
        globals.agree(question).map_err(|_| {
            Failure::failed("the fingerprint was not confirmed")
                .hint("nothing was kept or signed: where the digits differ, ring up whoever the file is from")
        })
    }
}

/// Asked before a person or a machine believes a cluster.
pub(crate) const fn same_cluster(output: Output) -> &'static str {
    output.pick(
        "is that the cluster fingerprint that its founder, or `strongroom cluster status` of somebody else, shows? [y/N]",
        "与集群创建人（或其他人的 `strongroom cluster status`）所示的集群指纹一致吗？[y 一致 / N 不一致]",
    )
}

/// Asked before a machine gets what is sealed for it.
pub(crate) const fn machines(output: Output) -> &'static str {
    output.pick(
        "is that the fingerprint that its administrator reads out by phone? [y/N]",
        "与该机器管理员在电话中读出的指纹一致吗？[y 一致 / N 不一致]",
    )
}
