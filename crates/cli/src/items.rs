//! Items as many commands take them: one by one, or from a file with one id a line or a column `item`.

use std::io;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use clap::Args;
use strongroom_client::{ClientError, Failure};
use strongroom_i18n::{Lang, csv, text_file};
use strongroom_terminal::session::Globals;
use strongroom_types::{ItemId, Reason, limits, msg};

/// Items of a command line.
#[derive(Clone, Debug, Default, PartialEq, Eq, Args)]
pub(crate) struct Items {
    #[arg(long = "item", value_name = "ITEM")]
    items: Vec<ItemId>,
    #[arg(long, value_name = "FILE")]
    items_from: Option<PathBuf>,
}

impl Items {
    #[cfg(test)]
    pub(crate) const fn from_ids(items: Vec<ItemId>) -> Self {
        Self { items, items_from: None }
    }

    pub(crate) const fn from_ids_and_file(items: Vec<ItemId>, items_from: Option<PathBuf>) -> Self {
        Self { items, items_from }
    }

    /// All of them, in order and each once; at least one.
    pub(crate) fn read_at_least_one(self) -> Result<Vec<ItemId>, Failure> {
        let items = self.read_allowing_none()?;
        if items.is_empty() {
            return Err(Failure::usage(msg!("item-not-given")).or_hint(msg!("hint-pass-item-flag")));
        }
        Ok(items)
    }

    /// All of them, in order and each once; there may be none.
    pub(crate) fn read_allowing_none(self) -> Result<Vec<ItemId>, Failure> {
        let mut items = self.items;
        if let Some(path) = self.items_from {
            for (number, line) in read_numbered_lines(&path)? {
                let item = line.parse();
                items.push(item.map_err(|error| {
                    Failure::usage(msg!("item-list-line-invalid", path = path.display(), line = number, error))
                        .or_hint(msg!("hint-item-list-ids-only"))
                })?);
            }
        }
        let mut seen = std::collections::HashSet::new();
        items.retain(|item| seen.insert(*item));
        Ok(items)
    }
}

/// Whether a list was refused because none of its items is left. The next part of a long list is still worth keeping.
pub(crate) fn is_gone_refusal(error: &ClientError) -> bool {
    error.is_refused_for(Reason::Disposed) || error.is_refused_for(Reason::Removed)
}

pub(crate) fn warn_of_gone_items(globals: &Globals, items: &[Bytes]) {
    for item in items {
        globals.output().warn(msg!("item-left-out-as-gone", item = hex::encode(item)));
    }
}

/// The lines of a file that say something, with their numbers; `-` is standard input.
pub(crate) fn read_numbered_lines(path: &Path) -> Result<Vec<(usize, String)>, Failure> {
    let max = limits::LIST_FILE_BYTES_MAX;
    let text = if path == "-" { text_file::read_from(io::stdin(), max) } else { text_file::read_up_to(path, max) };
    let text = text.map_err(Failure::file_error_mapper("read", path))?;
    if let Some(cells) = csv::read_column(&text, &[Lang::En, Lang::Zh].map(|lang| lang.column_head("item").to_string()))
    {
        return Ok(cells);
    }
    // A spreadsheet saves one column with quotes, or with the empty cells beside it.
    let lines =
        text.lines().map(|line| line.trim_matches(|letter: char| letter.is_whitespace() || "\",".contains(letter)));
    let lines = lines.map(str::to_owned).zip(1..);
    Ok(lines.filter(|(line, _)| !line.is_empty()).map(|(line, number)| (number, line)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn items_come_from_options_and_files_each_once() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("items");
        let item = |number| ItemId::new([number; 16]);
        std::fs::write(&path, format!("{}\n\n {} \n", item(2), item(1))).expect("writes");
        let named = Items { items: vec![item(1)], items_from: Some(path.clone()) };
        assert_eq!(named.read_at_least_one().expect("items"), [item(1), item(2)]);
        for heading in ["unit,item,file", "单位,音像资料,文件"] {
            let rows = [heading.to_owned(), format!("U1,{},\"a,\r\nb\"", item(3)), format!("U1,\"{}\t\",c", item(4))];
            std::fs::write(&path, format!("\u{feff}{}\r\n", rows.join("\r\n"))).expect("writes");
            assert_eq!(
                Items::from_ids_and_file(Vec::new(), Some(path.clone())).read_at_least_one().expect("items"),
                [item(3), item(4)]
            );
        }
        std::fs::write(&path, "not an item\n").expect("writes");
        let failure = Items { items: Vec::new(), items_from: Some(path) }.read_at_least_one().expect_err("no item");
        assert_eq!(failure.exit_code(), 2);
        assert_eq!(Items::default().read_at_least_one().expect_err("none").exit_code(), 2);
    }
}
