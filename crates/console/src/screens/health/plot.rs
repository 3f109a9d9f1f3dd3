//! A figure over time as SVG. A sentence beside it says the same, and where samples are missing the line has a gap.

use maud::{Html, html};

use crate::time::{self, DAY_MS};

/// The area of the line; labels stand right of it and below.
const WIDTH: f64 = 300.0;
const TOP: f64 = 8.0;
const BOTTOM: f64 = 80.0;
/// A young cluster's plots show at least this long.
const SPAN_MS_MIN: i64 = 5 * 60_000;

/// An instant and a value.
pub(super) type Point = (i64, f64);

pub(super) struct Plot<'a> {
    pub(super) title: &'a str,
    pub(super) sentence: String,
    /// Oldest first; the last one is of now.
    pub(super) points: Vec<Point>,
    /// The scale reaches at least this value.
    pub(super) top_min: f64,
    /// Writes a value with its unit.
    pub(super) unit: &'a dyn Fn(f64) -> String,
    /// Where it is heading, and the value that it should stay below.
    pub(super) ahead: Option<Point>,
    pub(super) limit: Option<f64>,
}

impl Plot<'_> {
    pub(super) fn into_html(self) -> Html {
        let now = self.points.last().copied().unwrap_or_default();
        let from = self.points.first().map_or(0, |first| first.0).min(now.0.saturating_sub(SPAN_MS_MIN));
        let to = self.ahead.unwrap_or(now).0;
        let top = self.points.iter().map(|point| point.1).fold(self.top_min, f64::max);
        let x = |at: i64| (WIDTH * at.saturating_sub(from) as f64 / to.saturating_sub(from) as f64).round();
        let y = |value: f64| (BOTTOM - (BOTTOM - TOP) * value / top).round();
        let path = |points: &[Point]| {
            let mut places: Vec<_> = points.iter().map(|point| (x(point.0), y(point.1))).collect();
            // Of the points in one column the highest stays.
            places.dedup_by(|next, kept| {
                let is_same = next.0 == kept.0;
                kept.1 = if is_same { kept.1.min(next.1) } else { kept.1 };
                is_same
            });
            places.iter().map(|(x, y)| format!("{x},{y}")).collect::<Vec<_>>().join(" ")
        };
        let pattern = if to.saturating_sub(from) > 2 * DAY_MS { "%Y-%m-%d" } else { "%m-%d %H:%M" };
        html! { section.box.plot {
            h2 { (self.title) b { ((self.unit)(now.1)) } }
            p.small.dim { (self.sentence) }
            svg viewBox="0 0 364 96" role="img" aria-label=(self.title) {
                @for value in [0.0, top] {
                    path.grid d={ "M0," (y(value)) "h" (WIDTH) } {}
                    text x=(WIDTH + 6.0) y=(y(value) + 3.0) { ((self.unit)(value)) }
                }
                @for run in unbroken_runs(&self.points) {
                    path.area d={ "M" (x(run[0].0)) "," (BOTTOM) " " (path(run)) "V" (BOTTOM) } {}
                    path.line d={ "M" (path(run)) } {}
                }
                @if let Some(limit) = self.limit { path.limit d={ "M0," (y(limit)) "h" (WIDTH) } {} }
                @if let Some(ahead) = self.ahead { path.line.ahead d={ "M" (path(&[now, ahead])) } {} }
                circle cx=(x(now.0)) cy=(y(now.1)) r="2.5" {}
                text x="0" y="94" { (time::format_time(from, pattern)) }
                text x=(WIDTH) y="94" text-anchor="end" { (time::format_time(to, pattern)) }
            }
        } }
    }
}

/// Points that follow one another at about their usual distance.
fn unbroken_runs(points: &[Point]) -> Vec<&[Point]> {
    let mut steps: Vec<_> = points.windows(2).map(|pair| pair[1].0.saturating_sub(pair[0].0)).collect();
    steps.sort_unstable();
    let longest = steps.get(steps.len() / 2).map_or(0, |usual| usual.saturating_mul(3));
    points.chunk_by(|before, after| after.0.saturating_sub(before.0) <= longest).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_line_is_drawn_where_the_node_did_not_run() {
        let points = [0, 60, 120, 180, 900, 960, 965].map(|at| (at, 1.0));
        assert_eq!(unbroken_runs(&points), [&points[..4], &points[4..]]);
    }
}
