//! The files in every package that check it: `核验.html`, a guide, and the script of the procedure by hand.
//!
//! The page is the same for every package, so a copy from a trusted source checks any of them
//! (`docs/dev/design/applications.md`).

pub const PAGE: &str = "核验.html";

const HTML: &str = concat!(
    include_str!("../page/page.html"),
    "<script>\n\"use strict\";\n",
    include_str!("../page/crypto.js"),
    include_str!("../page/ledger.js"),
    include_str!("../page/check.js"),
    include_str!("../page/show.js"),
    "</script>\n",
);

/// Paths in a package, with their bytes.
#[must_use]
pub fn verifier_files() -> Vec<(String, Vec<u8>)> {
    // Old versions of Notepad need the mark and these line ends.
    let guide = concat!("\u{feff}", include_str!("../page/guide.txt")).replace('\n', "\r\n");
    vec![
        (PAGE.to_owned(), HTML.into()),
        ("verify/核验说明.txt".to_owned(), guide.into()),
        ("verify/by-hand.py".to_owned(), include_str!("../page/by-hand.py").into()),
    ]
}
