//! Asks for the whole sheet of an inspection, which may not fit one answer.

use strongroom_proto::inspection::{InspectionRef, SheetLine, ShowSheetRequest, ShowSheetResponse};

use crate::{Client, ClientError};

impl Client {
    /// Results may be entered between two answers. So the sheet is counted, and gets its headings, by what arrived.
    pub async fn fetch_sheet(&self, inspection: InspectionRef) -> Result<ShowSheetResponse, ClientError> {
        let mut lines = Vec::<SheetLine>::new();
        loop {
            let first_line_index = Some(u32::try_from(lines.len()).unwrap_or(u32::MAX));
            let mut part =
                self.ask(ShowSheetRequest { inspection: Some(inspection.clone()), first_line_index }).await?;
            let is_last = part.lines_left == 0 || part.lines.is_empty();
            lines.append(&mut part.lines);
            if is_last {
                let missing = lines.iter().filter(|line| line.entries.is_empty()).count();
                return Ok(ShowSheetResponse {
                    missing_count: u32::try_from(missing).unwrap_or(u32::MAX),
                    lines,
                    ..part
                });
            }
        }
    }
}
