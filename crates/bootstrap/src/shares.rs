//! Recovery shares as pages that are printed, and the key that such pages give.

use std::path::PathBuf;

use strongroom_client::Failure;
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_codec::{recovery, shares};
use strongroom_i18n::Lang;
use zeroize::Zeroizing;

use crate::cluster::{SHARES, SHARES_NEEDED};

/// A recovery share as it is printed.
pub fn share_page(lang: Lang, index: u8, text: &str) -> String {
    match lang {
        Lang::En => format!(
            "Recovery share {index} of {SHARES}. Any {SHARES_NEEDED} of them open all footage of this cluster.\n\
             Print it, put it into a sealed envelope in a safe of its own, and delete the file.\n\n{text}\n"
        ),
        Lang::Zh => format!(
            "恢复份额 {index}/{SHARES}。任意 {SHARES_NEEDED} 份即可解开本集群的全部音像资料。\n\
             请打印后装入密封信封，分别存放于不同的保险柜，并删除本文件。\n\n{text}\n"
        ),
    }
}

/// The key that these pages give.
pub fn key_of(files: &[PathBuf]) -> Result<KeyEncryptionKey, Failure> {
    let read = |path: &PathBuf| {
        let page = Zeroizing::new(std::fs::read_to_string(path).map_err(Failure::file("read", path))?);
        recovery::read_page(&page).map_err(|error| {
            Failure::caused_by(format!("could not use {}", path.display()), &error).hint(
                "groups are what stands between dashes, and SRSHARE1 is the first: compare that place with the paper",
            )
        })
    };
    let shares = files.iter().map(read).collect::<Result<Vec<_>, _>>()?;
    shares::combine(&shares).map_err(|error| Failure::failed(error.to_string()))
}
