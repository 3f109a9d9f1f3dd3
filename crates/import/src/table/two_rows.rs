//! Headings that stand in two rows, such as 开始 above 日期 and 时间.

use crate::sheet::{Cell, Cells, Row};

/// The two rows as one row of headings. None unless joining gives a known heading, so no row of data is taken for one.
pub(super) fn join_headings(upper: &Cells, lower: &Row, is_known: &dyn Fn(&str) -> bool) -> Option<Row> {
    let mut cells = upper.clone();
    let mut has_known = false;
    for (column, cell) in &lower.cells {
        let Cell::Text(below) = cell else { return None };
        // A cell that is merged across columns has its text only in the first.
        let heading = match upper.range(..=column).next_back() {
            Some((_, Cell::Text(above))) if above != below => {
                let both = format!("{above}{below}");
                // What follows a bracket is not compared, so 时长（分钟） is known with any value after it.
                has_known |= is_known(&both) && !is_known(above);
                both
            }
            _ => below.clone(),
        };
        cells.insert(*column, Cell::Text(heading));
    }
    has_known.then(|| Row { cells, width: lower.width, ..Row::default() })
}
