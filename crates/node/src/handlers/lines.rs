//! Operators' calls about the limits of lines and the span of volumes.

use strongroom_custody::organisation::lines::{BandwidthLimit, Hours};
use strongroom_proto::cluster::*;
use strongroom_topology::{self as topology, span};
use strongroom_types::rows::Overlay;

use super::prelude::*;

pub(super) fn parse_bandwidth_limit_command(asked: LimitLineRequest) -> Result<LimitLine, Refusal> {
    let hours = (!asked.hours.is_empty()).then(|| asked.hours.parse::<Hours>());
    let limit = match hours.transpose().map_err(|error| Refusal::invalid(error.0))? {
        None if asked.bits_per_second.is_none() => None,
        hours => Some(BandwidthLimit {
            bits_per_second: convert::require_field("bits_per_second", asked.bits_per_second)?,
            hours,
        }),
    };
    Ok(LimitLine {
        district: convert::parse_text("district", &asked.district)?,
        limit,
        reason: asked.reason,
        known: Vec::new(),
    })
}

pub(super) fn plan_volume_span(look: &ReadContext<'_>, asked: PlanSpanRequest) -> Result<PlanSpanResponse, Stop> {
    let mut changed = Overlay::new(look.rows);
    topology::apply(&mut changed, &topology::Command::SetSpan(asked.district_count))??;
    let layouts = span::class_layouts(look.rows)?.into_iter().zip(span::class_layouts(&changed)?);
    let classes = layouts.map(|(before, after)| ClassSpan {
        class_name: before.class.to_string(),
        scheme: before.scheme.to_string(),
        districts_before: before.districts.try_into().expect("at most 20 slots"),
        districts_after: after.districts.try_into().expect("at most 20 slots"),
    });
    Ok(PlanSpanResponse { district_count: span::read_span(look.rows)?, classes: classes.collect() })
}
