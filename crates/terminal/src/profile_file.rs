//! Reads the file of a profile.

use std::path::Path;

use strongroom_client::Failure;
use strongroom_i18n::text_file;
use strongroom_profile::{Profile, reader};
use strongroom_types::{Joint, Message, msg};

/// The file and what it says. Every mistake is told as `file:line:column`, where editors jump to.
pub fn checked(file: &Path) -> Result<(String, Profile), Failure> {
    let text = text_file::read_toml(file).map_err(Failure::file("read", file))?;
    match Profile::from_toml(&text) {
        Ok(profile) => Ok((text, profile)),
        Err(mistakes) => {
            let line = |mistake: &reader::ParseError| {
                let place =
                    if mistake.place.is_empty() { Message::none() } else { Joint::Colon.of([&mistake.place, ""]) };
                msg!(
                    "profile-mistake-line",
                    path = file.display(),
                    line = mistake.line,
                    column = mistake.column,
                    place,
                    problem = mistake.what
                )
            };
            let told = Joint::Line.of(mistakes.0.iter().map(line));
            Err(Failure::failed(told).hint(msg!("hint-fix-profile")))
        }
    }
}
