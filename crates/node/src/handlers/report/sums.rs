//! Adds a period's figures up. A unit's activities and recordings are read from one snapshot: read page by page, a recording
//! that somebody attaches or redates meanwhile could be met twice or never.

use std::collections::BTreeMap;

use strongroom_custody::{
    Record,
    audit::figures::{self, FigureEntry},
    starts::StartKind,
};
use strongroom_profile::figures::Figure;
use strongroom_proto::report::Counted as WireCounted;

use super::walk::{self, Among, Period, Place};
use crate::handlers::{page, prelude::*};

/// The first byte of a token that names the next unit. [`walk`] has no such token.
const UNIT: u8 = 4;

/// Counts by unit, person, figure and detail.
#[derive(Default)]
pub(super) struct Sums(pub(super) BTreeMap<(String, String, Figure, String), u64>);

/// What is counted.
pub(super) struct Scope<'a> {
    pub(super) period: &'a Period,
    pub(super) unit: Option<&'a UnitId>,
    pub(super) among: Among,
    pub(super) fits: &'a dyn Fn(&FigureEntry) -> bool,
}

impl Sums {
    /// Adds some whole units, or after the last of them some records. Returns the token of the next page.
    pub(super) fn add_next_page_of_figures(
        &mut self,
        look: &ReadContext<'_>,
        scope: &Scope<'_>,
        token: &[u8],
    ) -> Result<Bytes, Stop> {
        let rows = look.rows;
        let now = look.now()?;
        let first = match token {
            [] => token,
            [UNIT, unit @ ..] => unit,
            _ => {
                let of_record = |seq, record: &Record| Ok(figures::figures_of_record(rows, seq, record)?);
                let among = (scope.period, scope.unit, scope.among);
                let (found, next) = walk::page_of_fieldwork_and_records(
                    look,
                    among,
                    Place::from_token(u32::MAX, token)?,
                    Ok,
                    of_record,
                )?;
                self.count_entries(scope, found);
                return Ok(next);
            }
        };
        let mut looked = 0;
        for unit in walk::requested_or_all_visible_units(look, scope.unit)?
            .iter()
            .filter(|unit| unit.to_bytes().as_slice() >= first)
        {
            if looked >= page::ROWS_MAX {
                return Ok([vec![UNIT], unit.to_bytes()].concat().into());
            }
            let mut next = Some(Bytes::new());
            while let Some(token) = next {
                let within = (scope.period, Some(unit), StartKind::Activities);
                let place = Place::from_token(u32::MAX, &token)?;
                (_, next) = walk::page_of_activities_and_items(look, within, place, |begun| {
                    looked += 1;
                    self.count_entries(scope, begun.read_figure_entries(rows, now)?);
                    Ok(Vec::<()>::new())
                })?;
            }
        }
        Ok(Place::token_at_record(scope.period.find_last_record_seq(rows)?))
    }

    pub(super) fn into_wire_counts(self) -> Vec<WireCounted> {
        let message = |((unit_id, person, figure, detail), count)| {
            let figure = Figure::name(figure).to_owned();
            WireCounted { figure, detail, unit_id, person, count: Some(count), ..WireCounted::default() }
        };
        self.0.into_iter().map(message).collect()
    }

    fn count_entries(&mut self, scope: &Scope<'_>, found: Vec<FigureEntry>) {
        for one in found.into_iter().filter(scope.fits) {
            let detail = if one.figure.has_period_per_entry() { String::new() } else { one.detail };
            *self.0.entry((text_or_empty(one.unit), one.person, one.figure, detail)).or_default() += 1;
        }
    }
}
