//! File names that people can read and every file system takes. Where the agency's text asks for names, a copy has its place in the
//! order of the case and that name; elsewhere device, local start and original name.
//!
//! Names come from devices and people, so nothing in them is trusted: separators, control and direction-changing
//! characters are escaped, and no two items of a copy-out share a name, not even where neither case counts nor whether an
//! accent is a character of its own.

use std::collections::HashSet;

use bytes::Bytes;
use icu_normalizer::ComposingNormalizer;
use jiff::Timestamp;
use strongroom_files::file::DRAFT;
use strongroom_proto::access::GrantedItem;
use strongroom_types::CHINA;

const NAME_CHARS_MAX: usize = 60;
/// genisoimage tells names apart by their first 103 bytes.
const DISC_NAME_BYTES: usize = 100;
const DEVICE_CHARS_MAX: usize = 20;
/// A dot and up to eight letters or digits count as an extension.
const EXTENSION_CHARS_MAX: usize = 9;

/// One name for each item, the same each time for the same grant.
#[must_use]
pub fn plan_names(items: &[GrantedItem]) -> Vec<String> {
    let mut taken = HashSet::new();
    items
        .iter()
        .map(|item| {
            let plain = readable_name(item, "");
            let name =
                if is_name_free(&taken, &plain) { plain } else { readable_name(item, &item_id_suffix(&item.item_id)) };
            taken.extend(file_and_sidecar_names(&name));
            name
        })
        .collect()
}

/// The names of [`plan_names`] as a package has them. BagIt and `sha256sum` read `%` differently, so `~` stands for it; and
/// accents are composed, so that a manifest fits on every file system. A number comes before a name that a disc could not
/// tell from an earlier one.
#[must_use]
pub fn plan_package_names(items: &[GrantedItem]) -> Vec<String> {
    let mut beginnings = HashSet::new();
    let apart = |name: &String| {
        let name = ComposingNormalizer::new_nfc().normalize(name.trim_end()).replace('%', "~");
        let mut numbered = [name.clone()].into_iter().chain((2..).map(|number| format!("({number}){name}")));
        let beginning = |name: &str| name.bytes().take(DISC_NAME_BYTES).collect::<Vec<_>>().to_ascii_lowercase();
        numbered.find(|name| beginnings.insert(beginning(name))).expect("there are more numbers than names")
    };
    // A court knows no device of that name.
    let worded = |item: &GrantedItem| match item.device_id == strongroom_types::DeviceId::DESK {
        true => GrantedItem { device_id: "材料".to_owned(), ..item.clone() },
        false => item.clone(),
    };
    plan_names(&items.iter().map(worded).collect::<Vec<_>>()).iter().map(apart).collect()
}

/// The names that a file and its side files occupy.
fn file_and_sidecar_names(name: &str) -> [String; 4] {
    let name = ComposingNormalizer::new_nfc().normalize(&name.to_lowercase()).into_owned();
    [format!("{name}.receipt"), format!("{name}.receipt{DRAFT}"), format!("{name}.part"), name]
}

fn is_name_free(taken: &HashSet<String>, name: &str) -> bool {
    file_and_sidecar_names(name).iter().all(|name| !taken.contains(name))
}

/// Tells two items of one name apart: the item's whole id, since a few digits could be the same.
fn item_id_suffix(item: &Bytes) -> String {
    format!("~{}", hex::encode(item))
}

fn readable_name(item: &GrantedItem, mark: &str) -> String {
    let (stem, extension) = split_extension(&item.file_name);
    let place = if item.order == 0 { String::new() } else { format!("{:02}_", item.order) };
    let (head, stem) = if item.display_name.is_empty() {
        let device = cut_to_fit(&escape(&item.device_id), DEVICE_CHARS_MAX);
        (format!("{place}{device}_{}_", format_china_time(item.recorded_start_unix_ms)), escape(stem))
    } else {
        (place, escape_keeping_percent_codes(&item.display_name))
    };
    let room = NAME_CHARS_MAX.saturating_sub(head.chars().count() + extension.chars().count());
    let name = format!("{head}{}{mark}{extension}", cut_to_fit(&stem, room));
    match name.chars().next() {
        // A leading dot hides the file, a leading dash is an option to the next program.
        Some(first @ ('.' | '-')) => percent_encode(first) + &name[1..],
        Some(_) | None => name,
    }
}

fn format_china_time(unix_ms: i64) -> String {
    match Timestamp::from_millisecond(unix_ms) {
        Ok(instant) => CHINA.to_datetime(instant).strftime("%Y%m%dT%H%M%S").to_string(),
        Err(_) => "undated".to_owned(),
    }
}

/// Stem and extension; anything odd behind the last dot belongs to the stem.
fn split_extension(file_name: &str) -> (&str, &str) {
    match file_name.rfind('.') {
        Some(dot)
            if dot > 0
                && file_name.len() - dot > 1
                && file_name.len() - dot <= EXTENSION_CHARS_MAX
                && file_name[dot + 1..].bytes().all(|byte| byte.is_ascii_alphanumeric()) =>
        {
            file_name.split_at(dot)
        }
        Some(_) | None => (file_name, ""),
    }
}

/// Each character as it may stand in a name.
fn escape(text: &str) -> Vec<String> {
    let text = text.trim();
    text.chars().map(|c| if is_safe_character(c) { c.to_string() } else { percent_encode(c) }).collect()
}

/// The same of a name whose parts the cluster has escaped already: its `%2F` stays one.
fn escape_keeping_percent_codes(name: &str) -> Vec<String> {
    let mut units = Vec::new();
    let mut rest = name;
    while let Some(c) = rest.chars().next() {
        let is_escaped =
            c == '%' && rest.len() > 2 && rest.as_bytes()[1..3].iter().all(|digit| digit.is_ascii_hexdigit());
        let (unit, after) = rest.split_at(if is_escaped { 3 } else { c.len_utf8() });
        units.push(if is_escaped || is_safe_character(c) { unit.to_owned() } else { percent_encode(c) });
        rest = after;
    }
    units
}

fn is_safe_character(c: char) -> bool {
    let separates = matches!(c, '/' | '\\' | ':' | '*' | '?' | '"' | '<' | '>' | '|' | '%' | '~');
    let hides = matches!(c, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}');
    // In a disc image `;` becomes `_`, and a name ends at a character beyond U+FFFF. Composing makes `;` of U+037E.
    let spoils_disc = matches!(c, ';' | '\u{37e}' | '\u{10000}'..);
    !separates && !hides && !spoils_disc && !c.is_control()
}

fn percent_encode(c: char) -> String {
    let mut bytes = [0; 4];
    c.encode_utf8(&mut bytes).bytes().map(|byte| format!("%{byte:02X}")).collect()
}

/// As many whole characters (escaped ones are whole too) as there is room for.
fn cut_to_fit(escaped: &[String], room: usize) -> String {
    let mut text = String::new();
    let mut used = 0;
    for unit in escaped {
        used += unit.chars().count();
        if used > room {
            break;
        }
        text.push_str(unit);
    }
    text.trim_end_matches([' ', '.']).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn granted_item(id: u8, device: &str, file_name: &str) -> GrantedItem {
        GrantedItem {
            item_id: Bytes::from(vec![id; 16]),
            device_id: device.to_owned(),
            file_name: file_name.to_owned(),
            recorded_start_unix_ms: 1_772_328_600_000,
            ..GrantedItem::default()
        }
    }

    #[test]
    fn a_name_reads_device_local_start_and_original_name() {
        let name = |device, file| plan_names(&[granted_item(1, device, file)]).remove(0);
        assert_eq!(name("DSJ-00017", "执法 现场.MP4"), "DSJ-00017_20260301T093000_执法 现场.MP4");
        assert_eq!(name("D1", ".."), "D1_20260301T093000_");
        assert_eq!(name("D1", "../../etc/passwd"), "D1_20260301T093000_..%2F..%2Fetc%2Fpasswd");
        assert_eq!(name("-rf", "a\nb\u{202e}4pm.mp4"), "%2Drf_20260301T093000_a%0Ab%E2%80%AE4pm.mp4");
        assert_eq!(name("..", ".bashrc"), "_20260301T093000_.bashrc");
        assert_eq!(name("C:\\x", "a~b%c?.mp4"), "C%3A%5Cx_20260301T093000_a%7Eb%25c%3F.mp4");
    }

    /// 「单位名称+行政执法相对人+检查日期+检查内容」, 「按办案顺序编号、命名」.
    #[test]
    fn a_copy_has_the_name_of_the_text_and_its_place_in_the_case_r_003_5b() {
        let named = |id, order, display_name: &str| GrantedItem {
            display_name: display_name.to_owned(),
            order,
            ..granted_item(id, "D1", "MOV0007.MP4")
        };
        let long = format!("{}%2F{}", "局".repeat(52), "局".repeat(9));
        let items = [
            named(1, 2, "厦门市城管局+某某商行+20260301+询问%2F笔录"),
            named(2, 1, "厦门市城管局+某某商行+20260301+检查"),
            named(3, 3, ""),
            named(4, 4, "CON?%zz"),
            named(5, 5, &long),
        ];
        let names = plan_names(&items);
        assert_eq!(
            names[..4],
            [
                "02_厦门市城管局+某某商行+20260301+询问%2F笔录.MP4",
                "01_厦门市城管局+某某商行+20260301+检查.MP4",
                "03_D1_20260301T093000_MOV0007.MP4",
                "04_CON%3F%25zz.MP4",
            ]
        );
        assert_eq!(names[4], format!("05_{}.MP4", "局".repeat(52)), "cut, and no escaped character in two");
    }

    #[test]
    fn a_long_name_keeps_its_extension_and_is_cut_between_characters() {
        let name = plan_names(&[granted_item(1, &"设备".repeat(40), &("现".repeat(100) + ".mp4"))]).remove(0);
        assert_eq!(name.chars().count(), NAME_CHARS_MAX);
        assert!(name.ends_with("现.mp4"), "{name}");
        let escaped = plan_names(&[granted_item(1, "D", &"/".repeat(100))]).remove(0);
        assert!(escaped.chars().count() <= NAME_CHARS_MAX && escaped.ends_with("%2F"), "{escaped}");
    }

    #[test]
    fn no_two_files_of_a_copy_out_share_a_name() {
        let items = [
            granted_item(1, "D", "a.mp4"),
            granted_item(2, "D", "A.MP4"),
            granted_item(3, "D", "a.mp4"),
            granted_item(4, "D", "a.mp4.receipt"),
            granted_item(5, "D", "a.mp4.part"),
            granted_item(6, "D", "caf\u{e9}.mp4"),
            granted_item(7, "D", "cafe\u{301}.mp4"),
            granted_item(8, "D", "a.mp4.receipt.new"),
        ];
        let names = plan_names(&items);
        let mut all: Vec<String> = names.iter().flat_map(|name| file_and_sidecar_names(name)).collect();
        all.sort();
        all.dedup();
        assert_eq!(all.len(), 32, "{names:?}");
        assert_ne!(names[7], format!("{}.receipt.new", names[0]), "the draft of a receipt would overwrite it");
        assert_eq!(names[0], "D_20260301T093000_a.mp4", "the first keeps the plain name");
        assert_eq!(plan_names(&items), names, "and a second run plans the same");
    }
}
