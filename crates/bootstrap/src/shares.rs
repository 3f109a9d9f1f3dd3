//! Recovery shares as pages that are printed, and the key that such pages give.

use std::path::PathBuf;

use strongroom_client::Failure;
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_codec::{recovery, shares};
use strongroom_i18n::Lang;
use strongroom_i18n::text_file;
use strongroom_types::{argument, msg, with_causes};
use zeroize::Zeroizing;

use crate::cluster::{SHARES, SHARES_NEEDED};

/// A recovery share as it is printed.
pub fn share_page(lang: Lang, index: u8, text: &str) -> String {
    // The share is no argument: copies of those are not wiped.
    [
        &lang.render(&msg!(
            "recovery-share-page",
            share_number = index,
            share_count = SHARES,
            shares_needed = SHARES_NEEDED
        )),
        "\n\n",
        text,
        "\n",
    ]
    .concat()
}

/// The key that these pages give.
pub fn key_of(files: &[PathBuf]) -> Result<KeyEncryptionKey, Failure> {
    let read = |path: &PathBuf| {
        let page = Zeroizing::new(text_file::read(path).map_err(Failure::file("read", path))?);
        recovery::read_page(&page).map_err(|error| {
            Failure::caused_by(msg!("file-unusable", path = path.display()), with_causes!(error))
                .hint(msg!("hint-compare-share-group"))
        })
    };
    let shares = files.iter().map(read).collect::<Result<Vec<_>, _>>()?;
    shares::combine(&shares).map_err(|error| Failure::failed(argument!(error)))
}
