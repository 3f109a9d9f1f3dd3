//! The span: over how many districts a new volume spreads. Without one, it takes as many as it can.
//!
//! A span never costs the durability policy or the scheme's width: where too few nodes are at hand, a volume takes more
//! districts.

use strongroom_types::{
    ErasureScheme, Message, Refusal, msg,
    rows::{RowError, Rows},
};

use crate::{
    ClassName, DurabilityPolicy, PlanMoves,
    moves::Availability,
    outcome::{Outcome, done_with_events},
    place::{Candidates, pick_districts},
    read,
    row::{CloseReason, META, MetaRow},
    volumes,
};

/// How new volumes of a class lie when all nodes answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Layout {
    pub class: ClassName,
    pub scheme: ErasureScheme,
    /// The fewest that a volume takes.
    pub districts: usize,
}

/// The span that operators chose.
pub fn read_span(rows: &dyn Rows) -> Result<Option<u32>, RowError> {
    Ok(META.read(rows, &())?.and_then(|meta| meta.span))
}

/// The layout of each class that can be written.
pub fn class_layouts(rows: &dyn Rows) -> Result<Vec<Layout>, RowError> {
    let standing = Availability::read(rows)?;
    let span = read_span(rows)?.unwrap_or(u32::MAX);
    let avoided = standing.avoided_places(&PlanMoves::default());
    let candidates = Candidates::from_usable_nodes(standing.nodes(), avoided.as_avoid());
    let layouts = read::classes(rows)?.into_iter().filter_map(|class| {
        let scheme = candidates.widest_scheme(&class)?;
        let rooms: Vec<_> =
            candidates.nodes_by_district().values().map(|nodes| class.max_slots_per_district(nodes.len())).collect();
        Some(Layout {
            class: class.name,
            scheme,
            districts: pick_districts(&rooms, 0, span, scheme.total_shards()).len(),
        })
    });
    Ok(layouts.collect())
}

pub(crate) fn set_span(rows: &mut dyn Rows, span: Option<u32>) -> Outcome {
    for class in read::classes(rows)? {
        let min = match class.promise {
            DurabilityPolicy::SurviveNode => 1,
            DurabilityPolicy::SurviveDistrict => {
                class.widest.total_shards().div_ceil(class.widest.parity_shards().max(1))
            }
        };
        if span.is_some_and(|span| (span as usize) < min) {
            let durability = Message::term(class.promise);
            let message = msg!("span-too-small", class = class.name, scheme = class.widest, durability, min);
            return Err(Refusal::invalid(message).into());
        }
    }
    let meta = META.read(rows, &())?.unwrap_or(MetaRow::FIRST);
    if meta.span != span {
        META.write(rows, &(), &MetaRow { span, ..meta });
        for volume in read::open_volumes_of_all_classes(rows)? {
            volumes::mark_volume_closed(rows, volume, CloseReason::Superseded)?;
        }
    }
    done_with_events(Vec::new())
}
