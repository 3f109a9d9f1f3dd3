//! Recovery shares as pages that are printed, and the key that such pages give.

use std::path::PathBuf;

use strongroom_client::Failure;
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_codec::{recovery, shares};
use strongroom_engine::ClockAndRandom;
use strongroom_i18n::Lang;

use strongroom_types::{argument, msg, with_causes};
use zeroize::Zeroizing;

use crate::home::read_text;

const SHARES: u8 = 3;
const SHARES_NEEDED: u8 = 2;

/// The key-encryption key as shares, each with its number. Any two give it back.
pub fn split_key(kek: &KeyEncryptionKey, system: &ClockAndRandom) -> Result<Vec<(u8, Zeroizing<String>)>, Failure> {
    let shares = shares::split(kek, SHARES_NEEDED, SHARES, |bytes| (system.random)(bytes)).map_err(|error| {
        Failure::from_operation_and_cause(msg!("recovery-shares-creation-failed"), with_causes!(error))
    })?;
    Ok(shares.iter().map(|share| (share.index(), share.to_text())).collect())
}

/// A recovery share as it is printed.
pub fn render_share_page(lang: Lang, index: u8, text: &str) -> String {
    let head = msg!("recovery-share-page", share_number = index, share_count = SHARES, shares_needed = SHARES_NEEDED);
    // The share is no argument: copies of those are not wiped.
    [&lang.render(&head), "\n\n", text, "\n"].concat()
}

/// The key that these pages give.
pub fn recover_key_from_files(files: &[PathBuf]) -> Result<KeyEncryptionKey, Failure> {
    let read = |path: &PathBuf| {
        let page = Zeroizing::new(read_text(path)?);
        recovery::parse_share_page(&page).map_err(|error| {
            Failure::from_operation_and_cause(msg!("file-unusable", path = path.display()), with_causes!(error))
                .or_hint(msg!("hint-compare-share-group"))
        })
    };
    let shares = files.iter().map(read).collect::<Result<Vec<_>, _>>()?;
    shares::combine(&shares).map_err(|error| Failure::failed(argument!(error)))
}
