//! What the compiler does not check: the floors, the module openings, the links, the leftovers, the wire style,
//! what can delete, which requirement no test names, which key of a profile nothing reads, whether generated pages
//! and translations are current, whether the tests that pages name exist, and whether each term has one Chinese name.
//!
//! A *finding* fails the build; a *remark* is a signal for the reviewer. Each check is a pure function from text to
//! findings, and each has a test in which a bad sample is found.

mod deletes;
mod dependencies;
mod layers;
mod leftovers;
mod links;
mod module_order;
mod modules;
mod named_tests;
mod plainness;
mod profiles;
mod proto;
mod size;
mod terms;
mod translations;

use std::fmt;

use anyhow::Result;

use crate::{Repository, api, requirements};

/// Something to mend, and where.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Finding {
    /// The file, or the crate.
    pub place: String,
    /// From 1; 0 for the whole file.
    pub line: usize,
    /// What is wrong.
    pub what: String,
}

impl Finding {
    pub(crate) fn new(place: &str, line: usize, what: impl Into<String>) -> Self {
        Self { place: place.to_owned(), line, what: what.into() }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => write!(f, "{}: {}", self.place, self.what),
            line => write!(f, "{}:{line}: {}", self.place, self.what),
        }
    }
}

/// What all checks together say.
#[derive(Debug, Default)]
pub struct Report {
    /// Fail the build.
    pub findings: Vec<Finding>,
    /// Only shown.
    pub remarks: Vec<Finding>,
}

/// Runs every check.
///
/// # Errors
/// Where the repository's shape is not what a check can read.
pub fn run(repository: &Repository) -> Result<Report> {
    let files = &repository.files;
    let mut findings = layers::check(&repository.metadata)?;
    findings.extend(modules::check(files));
    findings.extend(deletes::check(files));
    findings.extend(leftovers::check(files));
    findings.extend(plainness::check(files));
    findings.extend(links::check(files, &repository.paths));
    findings.extend(proto::check(files));
    findings.extend(profiles::check(files));
    findings.extend(module_order::check(files));
    findings.extend(dependencies::check(files)?);
    findings.extend(requirements::check(files));
    findings.extend(api::check_page_is_current(files));
    findings.extend(named_tests::check(files));
    findings.extend(translations::check(files));
    findings.extend(terms::check(files));
    findings.sort();
    Ok(Report { findings, remarks: size::find_oversized_code(files) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_repository_is_tidy() {
        let repository = Repository::load_own_checkout().expect("the repository reads");
        assert!(repository.files.iter().any(|file| file.path == "crates/types/src/lib.rs"), "found the wrong folder");
        let report = run(&repository).expect("the checks run");
        let findings: Vec<String> = report.findings.iter().map(ToString::to_string).collect();
        assert!(findings.is_empty(), "{} findings:\n{}", findings.len(), findings.join("\n"));
    }
}
