//! `strongroom cluster size`: the disks and lines that so many cameras need. It asks no cluster, and changes nothing.

mod estimate;

use clap::{Args, value_parser};
use serde_json::{Value, json};
use strongroom_client::Failure;
use strongroom_i18n::{cell, fields, keys, units};
use strongroom_terminal::session::Globals;
use strongroom_types::{ErasureScheme, Message, message::MessageError, msg, quantity::ByteSize};

use estimate::{Archive, City, Load, NINES_NOTICED};

use super::span::Districts;
use crate::show;

/// 10 EB, which 64 bits still count.
const STORED_BYTES_MAX: f64 = 1e19;
/// A rebuild that takes longer is worth a warning.
const MONTH_HOURS: f64 = 30.0 * 24.0;

#[derive(Debug, Args)]
pub(crate) struct Size {
    #[arg(long, value_name = "COUNT", value_parser = value_parser!(u32).range(1..=1_000_000))]
    cameras: u32,
    #[arg(long, value_name = "HOURS", value_parser = parse_hours, default_value = "2")]
    hours: f64,
    #[arg(long, value_name = "RATE", value_parser = units::parse_bit_rate, default_value = "8mbit")]
    bit_rate: u64,
    #[arg(long, value_name = "DAYS", value_parser = value_parser!(u32).range(1..=36_600), default_value = "183")]
    retention_days: u32,
    #[arg(long, value_name = "COUNT", value_parser = value_parser!(u16).range(1..=1000), default_value = "3")]
    districts: u16,
    #[arg(long, value_name = "COUNT", value_parser = value_parser!(u16).range(2..=10_000))]
    nodes: Option<u16>,
    #[arg(long, value_name = "SIZE", value_parser = parse_disk_size, default_value = "16TB")]
    disk_size: u64,
    #[arg(long, value_name = "K+M", default_value = "4+2")]
    scheme: ErasureScheme,
    #[arg(long, value_name = "COUNT")]
    span: Option<Districts>,
    #[arg(long, value_name = "RATE", value_parser = units::parse_bit_rate, default_value = "1gbit")]
    line: u64,
    #[arg(long, value_name = "KIND", value_enum, default_value = "none")]
    archive: Archive,
}

impl Size {
    pub(super) fn run(&self, globals: &Globals) -> Result<(), Failure> {
        let city = self.validated_city()?;
        let City { nodes, span, .. } = city;
        let load = city.district_link_load();
        let rebuild = city.rebuild_times();
        let nines = city.durability_nines();
        let daily_bytes = round_to_u64(city.daily_bytes);
        let stored_bytes = round_to_u64(city.stored_bytes());
        let disks_per_node = round_to_u64(city.disks_per_node());
        let disks = disks_per_node * nodes as u64;
        let metadata_bytes = round_to_u64(city.metadata_bytes());
        let metadata_yearly_bytes = round_to_u64(city.metadata_yearly_bytes());
        let time = |hours: f64| cell::duration(whole_hours_ms(hours));
        let disk_rebuild = rebuild.map(|it| time(it.disk_hours));
        let node_rebuild = rebuild.map(|it| time(it.node_hours));
        let mut json = keys![
            daily_bytes, stored_bytes, nodes, disks_per_node, disks, span, line_bits_per_s: self.line,
            in_bits_per_s: round_to_u64(load.inward), out_bits_per_s: round_to_u64(load.outward), peak_bits_per_s: round_to_u64(load.peak),
            line_suffices: rebuild.is_some(), line_suffices_at_peak: city.line > load.peak,
            disk_rebuild_ms: disk_rebuild, node_rebuild_ms: node_rebuild, has_spare_node: city.has_spare_node(),
            survives_a_district: city.survives_district_loss(), metadata_bytes, metadata_yearly_bytes,
        ]
        .to_json();
        json["nines"] = nines.map(round_to_tenths).into();
        let better = better_scheme(&city);
        json["recommended"] = better.map(|it| it.json()).into();
        let fields = fields![
            footage_a_day: cell::size(daily_bytes), stored_with_parity: cell::size(stored_bytes), nodes, disks_per_node,
            disks, metadata_per_replica: cell::size(metadata_bytes), metadata_added_a_year: cell::size(metadata_yearly_bytes),
            districts_per_volume: span, each_line_in: rate_text(load.inward),
            each_line_out: rate_text(load.outward), evening_peak: rate_text(load.peak), disk_rebuild, node_rebuild,
            nines: nines.map(|nines| format!("{nines:.1}")),
        ];
        show::print_with_steps(globals.output(), &json, fields, sizing_notes(&city, load, better))
    }

    fn validated_city(&self) -> Result<City, Failure> {
        let districts = usize::from(self.districts);
        let shards = self.scheme.total_shards();
        let span_max = districts.min(shards);
        let span = self.span.and_then(|span| span.0).map_or(span_max, |count| count as usize);
        if !(1..=span_max).contains(&span) {
            return Err(Failure::usage(msg!("sizing-span-invalid", districts, shards, span_max)));
        }
        let advised = districts * (shards.div_ceil(span) + 1);
        let nodes = self.nodes.map_or(advised, usize::from);
        let city = City {
            daily_bytes: f64::from(self.cameras) * self.hours * 3600.0 * self.bit_rate as f64 / 8.0,
            retention_days: self.retention_days.into(),
            districts,
            nodes,
            disk_bytes: self.disk_size as f64,
            scheme: self.scheme,
            span,
            line: self.line as f64,
            archive: self.archive,
        };
        if !city.has_nodes_for_all_shards() {
            return Err(Failure::usage(msg!("sizing-nodes-too-few", nodes, shards, span))
                .or_hint(msg!("hint-sizing-nodes", advised)));
        }
        if city.stored_bytes() > STORED_BYTES_MAX {
            return Err(Failure::usage(msg!("sizing-too-large")));
        }
        Ok(city)
    }
}

/// A scheme and span that give more nines on the same nodes and lines.
#[derive(Clone, Copy)]
struct Recommended {
    scheme: ErasureScheme,
    span: usize,
    nines: f64,
    node_rebuild_ms: i64,
    /// What each line carries in the evening.
    peak: f64,
}

impl Recommended {
    fn json(self) -> Value {
        let Self { scheme, span, nines, node_rebuild_ms, .. } = self;
        json!({ "scheme": scheme.to_string(), "span": span, "nines": round_to_tenths(nines), "node_rebuild_ms": node_rebuild_ms })
    }

    fn describe(self) -> Message {
        let Self { scheme, span, nines, node_rebuild_ms, .. } = self;
        let nines = format!("{nines:.1}");
        let lasts = units::format_duration(node_rebuild_ms);
        msg!("sizing-recommended", scheme, span, nines, lasts)
    }
}

fn better_scheme(city: &City) -> Option<Recommended> {
    let best = city.with_most_durable_scheme()?;
    let nines = best.durability_nines()?;
    let node_rebuild_ms = whole_hours_ms(best.rebuild_times()?.node_hours);
    let is_better = city.durability_nines().is_none_or(|own| nines - own >= NINES_NOTICED);
    is_better.then_some(Recommended {
        scheme: best.scheme,
        span: best.span,
        nines,
        node_rebuild_ms,
        peak: best.district_link_load().peak,
    })
}

fn sizing_notes(city: &City, load: Load, better: Option<Recommended>) -> Vec<Message> {
    let line = rate_text(city.line);
    let mut notes = vec![if city.line > load.peak {
        msg!("sizing-line-suffices", line)
    } else if city.line > load.outward {
        msg!("sizing-line-full-at-peak", line)
    } else {
        msg!("sizing-line-too-slow", line)
    }];
    notes.extend(
        city.rebuild_times().filter(|it| it.node_hours > MONTH_HOURS).map(|_| msg!("sizing-rebuild-over-a-month")),
    );
    notes.extend(better.map(Recommended::describe));
    if city.line > load.peak && better.is_some_and(|it| it.peak >= city.line) {
        notes.push(msg!("sizing-recommended-full-at-peak"));
    }
    notes.extend((!city.has_spare_node()).then(|| msg!("sizing-no-spare-node")));
    notes.extend((!city.survives_district_loss()).then(|| msg!("sizing-district-not-survived")));
    // Two in each district, so that one can be down, and enough for five voters.
    let catalogue = (2 * city.districts).max(5);
    if city.nodes >= 2 * catalogue {
        notes.push(msg!("sizing-storage-nodes", catalogue, storage = city.nodes - catalogue));
    }
    notes.push(match city.archive {
        Archive::None => msg!("sizing-counts-uploads"),
        Archive::OwnLine => msg!("sizing-counts-gathering"),
        Archive::SameLine => msg!("sizing-counts-archive"),
    });
    notes
}

fn parse_hours(text: &str) -> Result<f64, MessageError> {
    let hours = text.parse::<f64>().ok();
    hours.filter(|hours| (0.01..=24.0).contains(hours)).ok_or_else(|| msg!("hint-sizing-hours").into_error())
}

fn parse_disk_size(text: &str) -> Result<u64, MessageError> {
    let bytes = text.parse::<ByteSize>().ok().map(|size| size.0);
    bytes
        .filter(|bytes| (10_u64.pow(9)..=10_u64.pow(15)).contains(bytes))
        .ok_or_else(|| msg!("hint-sizing-disk").into_error())
}

fn whole_hours_ms(hours: f64) -> i64 {
    i64::try_from(round_to_u64(hours.ceil() * 3_600_000.0)).unwrap_or(i64::MAX)
}

fn round_to_tenths(nines: f64) -> f64 {
    (nines * 10.0).round() / 10.0
}

fn rate_text(bits_per_s: f64) -> String {
    units::format_bit_rate(round_to_u64(bits_per_s))
}

#[allow(clippy::cast_possible_truncation, reason = "a float has no `try_from`, and the cast saturates")]
fn round_to_u64(amount: f64) -> u64 {
    amount.round() as u64
}

#[cfg(test)]
mod tests {
    use clap::{Command, FromArgMatches};

    use super::*;

    fn parse_city_options(options: &str) -> Option<City> {
        let words = ["size", "--cameras", "25"].into_iter().chain(options.split_whitespace());
        let matches = Size::augment_args(Command::new("size")).try_get_matches_from(words).ok()?;
        Size::from_arg_matches(&matches).unwrap().validated_city().ok()
    }

    #[test]
    fn by_default_each_district_has_a_spare_node() {
        let city = parse_city_options("--line 1.5Gbit/s").unwrap();
        assert_eq!((city.daily_bytes, city.nodes, city.span, city.line), (180e9, 9, 3, 1.5e9));
    }

    #[test]
    fn a_rebuild_of_over_a_month_is_warned_of_and_a_better_layout_is_named() {
        let told = |options: &str| {
            let city = parse_city_options(options).unwrap();
            let is_warned =
                sizing_notes(&city, city.district_link_load(), None).contains(&msg!("sizing-rebuild-over-a-month"));
            (is_warned, better_scheme(&city).map(|it| (it.scheme.to_string(), it.span)))
        };
        assert_eq!(told("--span all"), (false, None));
        assert_eq!(told("--line 20mbit"), (true, None));
        assert_eq!(told("--districts 7 --nodes 8 --span 5"), (false, Some(("4+2".to_owned(), 6))));
    }

    #[test]
    fn impossible_figures_are_refused() {
        for options in [
            "--hours NaN",
            "--hours 25",
            "--line 0mbit",
            "--line 20MB",
            "--disk-size 0",
            "--districts 0",
            "--span 0",
            "--span 4",
            "--nodes 5",
            "--bit-rate 1tbit --hours 24",
        ] {
            assert!(parse_city_options(options).is_none(), "{options} was taken");
        }
    }
}
