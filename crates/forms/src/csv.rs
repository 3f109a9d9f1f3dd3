//! A form for Excel and WPS.

use crate::Form;

impl Form {
    /// The title, a line for each field, then the table.
    pub fn to_csv(&self) -> Vec<u8> {
        let mut title = vec![self.title.as_str(), &self.agency, &self.subject];
        title.extend(self.draft.then_some("草稿"));
        title.extend(self.trial.then_some("试验集群，不作为证据"));
        let mut lines = vec![title];
        lines.extend(self.fields.iter().map(|field| vec![field.words.as_str(), &field.cell.text]));
        if !self.columns.is_empty() {
            lines.extend([Vec::new(), self.columns.iter().map(|column| column.words.as_str()).collect()]);
        }
        for row in &self.rows {
            lines.push(self.columns.iter().map(|column| row[&column.name].text.as_str()).collect());
        }
        strongroom_i18n::csv::render_rows(lines).into_bytes()
    }
}
