//! Reads the file of a profile.

use std::path::Path;

use strongroom_client::Failure;
use strongroom_profile::{Profile, reader};

/// The file and what it says. Every mistake is told as `file:line:column`, where editors jump to.
pub fn checked(file: &Path) -> Result<(String, Profile), Failure> {
    let text = std::fs::read_to_string(file).map_err(Failure::file("read", file))?;
    match Profile::from_toml(&text) {
        Ok(profile) => Ok((text, profile)),
        Err(mistakes) => {
            let line = |mistake: &reader::Mistake| {
                let place = if mistake.place.is_empty() { String::new() } else { format!("{}: ", mistake.place) };
                format!("{}:{}:{}: {place}{}", file.display(), mistake.line, mistake.column, mistake.what)
            };
            let told = mistakes.0.iter().map(line).collect::<Vec<_>>().join("\n");
            Err(Failure::failed(told).hint("mend the profile: docs/use/profiles.md says what each key takes"))
        }
    }
}
