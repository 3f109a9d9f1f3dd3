//! Everything in a package that could change with time: names, cases, the texts of forms. The cluster keeps the plan of the
//! first assembly, so the same request gives the same bytes again.

use std::io::{BufReader, Read};
use std::time::Duration;

use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;
use serde::{Deserialize, Serialize};
use strongroom_client::copy_out::name;
use strongroom_client::report::Reporter;
use strongroom_client::{Client, Failure};
use strongroom_i18n::units::format_short_size;
use strongroom_package::bag::ContentsItem;
use strongroom_proto::convert::parse_fixed_bytes;
use strongroom_proto::package::{PreviewPackageRequest, PreviewPackageResponse};
use strongroom_types::{RequestId, limits, msg, with_causes};

use crate::papers::Papers;
use crate::part::Part;
use crate::playable;

const ORIGINALS: &str = "data/originals/";
const DERIVED: &str = "data/derived/";
const JSON_BYTES_MAX: u64 = 64 << 20;
/// Room on a disc for its file systems, the forms and the page.
const BAG_RESERVE_BYTES: u64 = 8 << 20;
/// Room for an item's receipt and history.
const ITEM_RESERVE_BYTES: u64 = 256 << 10;
const SM3_WAIT_SECONDS: u32 = 120;
/// The smaller of DVD+R and DVD-R; a BD-R with its spare area.
const DISCS: [(&str, u64); 4] =
    [("dvd", 4_700_372_992), ("dvd-dl", 8_543_666_176), ("bd", 24_220_008_448), ("bd-dl", 48_440_016_896)];

#[derive(Serialize, Deserialize)]
pub(crate) struct Plan {
    pub(crate) items: Vec<ContentsItem>,
    pub(crate) cases: Vec<String>,
    pub(crate) papers: Option<Papers>,
}

/// Asks for the package's contents. Waits a while for SM3 digests that are under way.
pub(crate) async fn fetch_preview(
    client: &Client,
    reporter: &dyn Reporter,
    request: RequestId,
) -> Result<PreviewPackageResponse, Failure> {
    let mut waited = 0;
    loop {
        let preview = client.ask(PreviewPackageRequest { request_id: request.to_string() }).await?;
        if !preview.awaits_sm3 || !preview.plan.is_empty() {
            return Ok(preview);
        }
        if waited == SM3_WAIT_SECONDS {
            reporter.note(&reporter.render(&msg!("package-sm3-digests-missing")));
            return Ok(preview);
        }
        if waited == 0 {
            reporter.note(&reporter.render(&msg!("package-awaiting-sm3-digests")));
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
        waited += 1;
    }
}

/// The size of a disc, by its name or in decimal units, as discs are sold.
pub fn parse_disc_size(text: &str) -> Result<u64, strongroom_types::message::MessageError> {
    let text = text.to_ascii_lowercase();
    let named = DISCS.iter().find(|(name, _)| *name == text).map(|(_, bytes)| *bytes);
    let in_unit = |(unit, bytes): (&str, u64)| text.strip_suffix(unit)?.parse::<u64>().ok()?.checked_mul(bytes);
    named
        .or_else(|| [("mb", 1_000_000), ("gb", 1_000_000_000)].into_iter().find_map(in_unit))
        .ok_or_else(|| msg!("hint-disc-size-format").into_error())
}

impl Plan {
    /// The plan of the first assembly, or else a new one without papers.
    pub(crate) fn stored_or_new(preview: &PreviewPackageResponse, with_playable: bool) -> Result<Self, Failure> {
        if !preview.plan.is_empty() {
            return Self::from_bytes(&preview.plan);
        }
        let granted: Vec<_> = preview.items.iter().map(|one| one.item.clone().unwrap_or_default()).collect();
        let mut items = Vec::new();
        for ((one, granted), name) in preview.items.iter().zip(&granted).zip(name::plan_package_names(&granted)) {
            let folder = if one.about.contains_key("derived_from") { DERIVED } else { ORIGINALS };
            let mut item = ContentsItem {
                item: parse_fixed_bytes("item_id", &granted.item_id)?,
                path: format!("{folder}{name}"),
                size_bytes: granted.size_bytes,
                sha256: parse_fixed_bytes("sha256", &granted.sha256)?,
                blake3: parse_fixed_bytes("blake3", &granted.blake3)?,
                about: one.about.clone(),
            };
            if with_playable {
                playable::mark_for_copy_if_unplayable(&mut item);
            }
            items.push((
                (granted.order, granted.device_id == strongroom_types::DeviceId::DESK, granted.recorded_start_unix_ms),
                item,
            ));
        }
        items.sort_by_key(|(order, _)| *order);
        Ok(Self {
            items: items.into_iter().map(|(_, item)| item).collect(),
            cases: preview.case_ids.clone(),
            papers: None,
        })
    }

    /// Deflated JSON.
    pub(crate) fn to_bytes(&self) -> Result<Vec<u8>, Failure> {
        let mut deflated = DeflateEncoder::new(Vec::new(), Compression::default());
        let written = std::io::Write::write_all(&mut deflated, &strongroom_package::bag::to_pretty_json(self));
        let bytes = written.and_then(|()| deflated.finish()).expect("writing into memory does not fail");
        if bytes.len() > limits::PACKAGE_PLAN_BYTES_MAX {
            return Err(Failure::failed(msg!("package-forms-too-long")).or_hint(msg!("hint-request-fewer-items")));
        }
        Ok(bytes)
    }

    /// Somebody else may have written it, so no path in it may lead out of the package.
    pub(crate) fn from_bytes(bytes: &[u8]) -> Result<Self, Failure> {
        let plan: Self = serde_json::from_reader(BufReader::new(DeflateDecoder::new(bytes).take(JSON_BYTES_MAX)))
            .map_err(|error| Failure::from_operation_and_cause(msg!("package-plan-unreadable"), with_causes!(error)))?;
        let is_plain = |name: &str| {
            !name.is_empty()
                && !name.starts_with('.')
                && !name.contains(['/', '\\', '%'])
                && !name.contains(char::is_control)
        };
        let is_sound = |item: &ContentsItem| {
            let name = item.path.strip_prefix(ORIGINALS).or_else(|| item.path.strip_prefix(DERIVED));
            name.is_some_and(is_plain) && item.size_bytes <= limits::ORIGINAL_BYTES_MAX
        };
        if plan.items.is_empty() || !plan.items.iter().all(is_sound) {
            return Err(Failure::failed(msg!("package-plan-unreadable")));
        }
        Ok(plan)
    }

    /// Fills one disc after another, in the order of the case. No item is ever split.
    pub(crate) fn cut_into_discs(&self, request: RequestId, disc_bytes: Option<u64>) -> Result<Vec<Part>, Failure> {
        let room = disc_bytes.unwrap_or(u64::MAX);
        let mut discs: Vec<(Vec<ContentsItem>, u64)> = Vec::new();
        for item in &self.items {
            let bytes = item.size_bytes + ITEM_RESERVE_BYTES;
            // An original that fits a disc only by itself goes without its copy.
            let item = &match (BAG_RESERVE_BYTES + bytes).saturating_add(playable::copy_size_limit(item)) <= room {
                true => item.clone(),
                false => playable::without_copy_mark(item),
            };
            let bytes = bytes + playable::copy_size_limit(item);
            let alone = BAG_RESERVE_BYTES + bytes;
            match discs.last_mut() {
                Some((items, used)) if *used + bytes <= room => {
                    items.push(item.clone());
                    *used += bytes;
                }
                Some(_) | None if alone <= room => discs.push((vec![item.clone()], alone)),
                Some(_) | None => {
                    return Err(Failure::usage(msg!(
                        "item-exceeds-disc",
                        item = item.item,
                        size = format_short_size(alone)
                    ))
                    .or_hint(msg!("hint-choose-larger-disc")));
                }
            }
        }
        let count = u32::try_from(discs.len()).expect("a plan is bounded");
        let part = |(number, (items, bytes_max))| {
            let name = if count == 1 { request.to_string() } else { format!("{request}_{number}-{count}") };
            Part { name, number, count, items, bytes_max }
        };
        Ok((1..).zip(discs).map(part).collect())
    }
}

#[cfg(test)]
mod tests {
    use strongroom_types::{ItemDigest, ItemId, Sha256Digest};

    use super::*;

    fn plan_with_item_sizes(path: &str, sizes: &[u64]) -> Plan {
        let item = |size_bytes: &u64| ContentsItem {
            item: ItemId::new([1; 16]),
            path: path.to_owned(),
            size_bytes: *size_bytes,
            sha256: Sha256Digest::new([2; 32]),
            blake3: ItemDigest::new([3; 32]),
            about: Default::default(),
        };
        Plan { items: sizes.iter().map(item).collect(), cases: Vec::new(), papers: None }
    }

    #[test]
    fn no_path_of_a_plan_leads_out_of_the_package() {
        let reads = |path| Plan::from_bytes(&plan_with_item_sizes(path, &[1]).to_bytes().unwrap()).is_ok();
        assert!(reads("data/originals/现场.mp4"));
        for path in
            ["/etc/passwd", "bagit.txt", "data/originals/..", "data/derived/a/../../../b", "data/originals/a\nb"]
        {
            assert!(!reads(path), "{path}");
        }
    }

    #[test]
    fn a_tebibyte_is_cut_into_discs_that_fit() {
        let plan = plan_with_item_sizes("data/originals/a", &[11_000_000_000; 100]);
        let cut = |disc| plan.cut_into_discs(RequestId(1), Some(parse_disc_size(disc).unwrap()));
        assert_eq!(cut("BD").unwrap().iter().map(|part| part.items.len()).collect::<Vec<_>>(), [2; 50]);
        assert_eq!(cut("22GB").unwrap().len(), 100, "proofs need room too");
        assert!(cut("dvd-dl").is_err());
    }
}
