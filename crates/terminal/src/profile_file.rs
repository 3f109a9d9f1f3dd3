//! Reads the file of a profile.

use std::path::Path;

use strongroom_client::Failure;
use strongroom_i18n::text_file;
use strongroom_profile::{Profile, reader};
use strongroom_types::{Joint, Message, msg};

/// The file and what it says. Every mistake is told as `file:line:column`, where editors jump to.
pub fn read_checked(file: &Path) -> Result<(String, Profile), Failure> {
    let text = text_file::read_normalised_toml_text(file).map_err(Failure::file_error_mapper("read", file))?;
    match Profile::from_toml(&text) {
        Ok(profile) => Ok((text, profile)),
        Err(mistakes) => {
            let line = |mistake: &reader::ParseError| {
                let place =
                    if mistake.place.is_empty() { Message::none() } else { Joint::Colon.join([&mistake.place, ""]) };
                msg!(
                    "profile-mistake-line",
                    path = file.display(),
                    line = mistake.line,
                    column = mistake.column,
                    place,
                    problem = mistake.what
                )
            };
            let told = Joint::Line.join(mistakes.0.iter().map(line));
            Err(Failure::failed(told).or_hint(msg!("hint-fix-profile")))
        }
    }
}
