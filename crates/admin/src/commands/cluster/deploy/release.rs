//! A build of the program, as its `--version` names it.

use std::fmt;

use semver::Version;
use strongroom_client::Failure;
use strongroom_types::msg;

use super::host::Host;

/// Prints `version` and what the installed program says of itself, or nothing after that word.
pub(super) const INSTALLED: &str = r#"echo "version $("$0" --version 2> /dev/null)"
"#;

/// Two are equal only if they are the same build.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Release {
    /// The output of `--version` after the program's name.
    line: String,
    number: Version,
    /// Its rules version.
    pub(super) rules: u32,
}

impl Release {
    /// From the output of a script that has a line like that of [`INSTALLED`].
    pub(super) fn parse_version_output(output: &str) -> Option<Self> {
        let line = output.lines().rev().find_map(|line| line.strip_prefix("version "))?.strip_prefix("strongroom ")?;
        let rules = match line.split_once("rules version ") {
            Some((_, rest)) => rest.split([',', ')']).next()?.parse().ok()?,
            // The first two releases print their number alone.
            None => 1,
        };
        Some(Self { line: line.to_owned(), number: line.split(' ').next()?.parse().ok()?, rules })
    }

    /// The rules order the three releases that share the number 0.1.0. Commits have no order.
    pub(super) fn is_older_than(&self, other: &Self) -> bool {
        (&self.number, self.rules) < (&other.number, other.rules)
    }

    /// Fails unless this is the program that a machine's scripts and its service run.
    pub(super) fn require_installed(&self, host: &Host) -> Result<(), Failure> {
        if Self::parse_version_output(&host.run_script(INSTALLED, &[], None)?).as_ref() == Some(self) {
            return Ok(());
        }
        let message = msg!("upgrade-other-program", machine = host.name(), version = self.to_string());
        Err(Failure::failed(message).or_hint(msg!("hint-upgrade-other-program")))
    }
}

impl fmt::Display for Release {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.line)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn releases_are_ordered_by_number_and_then_by_rules() {
        let release = |line| Release::parse_version_output(&format!("Welcome\nversion strongroom {line}\ndone\n"));
        let in_order = [
            "0.1.0",
            "0.1.0 (commit f714812, data version 3, rules version 4)",
            "0.2.0 (commit 1234567, data version 3, rules version 5)",
            "0.10.0 (commit unknown, data version 3, rules version 12)",
        ]
        .map(|line| release(line).expect(line));
        assert!(in_order.windows(2).all(|pair| pair[0].is_older_than(&pair[1]) && !pair[1].is_older_than(&pair[0])));
        assert_eq!(in_order.map(|release| release.rules), [1, 4, 5, 12]);
        assert_eq!(
            [release("next"), release("0.2.0 (rules version x)"), Release::parse_version_output("version ")],
            [None, None, None]
        );
        assert!(release(strongroom_node::version::version_text()).is_some());
    }
}
