//! Names that people read as the same are the same: in registers, for footage and in holds.

use strongroom_custody::{
    Command,
    base::names::{self, Register},
    item::query::HoldQuery,
    keeping::case::number::RenumberCase,
};
use strongroom_types::{Reason, text};

use crate::{
    cases::{bind_case_command, open_case_command},
    fixture::{Cluster, fields, parse_id, small_original_seal},
    holds::{hold_on_query, is_held},
};

const NUMBER: &str = "城罚〔2026〕17号";

fn renumber(case: &str, number: &str) -> Command {
    RenumberCase { case: parse_id(case), number: parse_id(number), reason: "typo".to_owned() }.into()
}

#[test]
fn no_spelling_opens_a_second_case_and_each_leads_to_the_first() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("legal", open_case_command(NUMBER, "U1"));
    let mut seed = 1_u32;
    for _ in 0..40 {
        let mut respell = |letter: char| {
            seed = seed.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            let other = match letter {
                '〔' => ['[', '（', '【', '﹝'][(seed >> 30) as usize],
                '〕' => [']', '）', '】', '﹞'][(seed >> 30) as usize],
                '0'..='9' if seed >> 31 == 0 => char::from_u32(u32::from(letter) + 0xfee0).unwrap(),
                _ => letter,
            };
            format!("{}{other}", ["", "", "", "", "", " ", "\u{200b}", "\u{feff}"][(seed >> 20 & 7) as usize])
        };
        let spelling: String = NUMBER.chars().map(&mut respell).collect();
        assert!(text::are_lookalikes(&spelling, NUMBER));
        cluster.assert_refused("legal", open_case_command(spelling.trim(), "U1"), Reason::AlreadyExists);
        let missed = cluster.assert_refused("legal", bind_case_command(spelling.trim(), &[1]), Reason::NotFound);
        assert!(names::with_spelling_hint(&cluster.rows, missed).remedy.render_english().contains(NUMBER));
    }
    let hidden = cluster.assert_refused("legal", open_case_command("C\u{200b}-2", "U1"), Reason::InvalidArgument);
    assert!(hidden.message.render_english().contains("U+200B"));

    cluster.apply_ok("legal", open_case_command("C-2", "U1"));
    cluster.assert_refused("legal", renumber("C-2", "城罚[2026]17号"), Reason::AlreadyExists);
    cluster.apply_ok("legal", renumber(NUMBER, "城罚[2026]17号"));
    cluster.apply_ok("legal", renumber("C-2", "C-3"));
    cluster.apply_ok("legal", open_case_command("c-2", "U1"));
}

/// The cases C-1, c-1 and C-2 are open.
#[test]
fn look_alikes_from_earlier_rules_stay_valid_and_are_listed() {
    let mut cluster = Cluster::stored("rules-3/look-alikes");
    assert_eq!(names::list_look_alikes(&cluster.rows, 10).unwrap(), (Vec::new(), false));
    cluster.pass_time_and_tick(5000);
    let group = (Register::Case, vec!["C-1".to_owned(), "c-1".to_owned()]);
    assert_eq!(names::list_look_alikes(&cluster.rows, 10).unwrap(), (vec![group], true));
    cluster.apply_ok("legal", bind_case_command("c-1", &[1]));
    cluster.assert_refused("legal", open_case_command("Ｃ-2", "U1"), Reason::AlreadyExists);
    cluster.apply_ok("legal", renumber("c-1", "C-9"));
    assert_eq!(names::list_look_alikes(&cluster.rows, 10).unwrap(), (Vec::new(), true));
}

#[test]
fn footage_is_of_the_registered_device_however_its_number_was_pasted() {
    let mut cluster = Cluster::new();
    cluster.pass_time_and_tick(5000);
    let mut seal = small_original_seal(1, "U1");
    let device = seal.open.description.device.clone();
    (seal.open.description.device, seal.open.description.unit) =
        (parse_id(&format!("\u{feff}{device}")), parse_id("ｕ1"));
    cluster.apply_ok("station", seal.into());
    let item = cluster.item_row(1);
    assert_eq!((item.quarantined, item.description.device, item.description.unit), (false, device, parse_id("U1")));
}

#[test]
fn a_hold_covers_other_spellings_and_names_nothing_unknown() {
    let mut cluster = Cluster::new();
    cluster.pass_time_and_tick(5000);
    let mut seal = small_original_seal(1, "U1");
    seal.open.description.labels = fields(&[("party", "鑫禾餐饮店（人民路店）")]);
    cluster.apply_ok("station", seal.into());
    for unknown in [
        HoldQuery { unit: Some(parse_id("U77")), ..HoldQuery::default() },
        HoldQuery { device: Some(parse_id("D77")), ..HoldQuery::default() },
    ] {
        cluster.assert_refused("legal", hold_on_query("H-1", unknown), Reason::NotFound);
    }
    let labelled = |party| HoldQuery { labels: fields(&[("party", party)]), ..HoldQuery::default() };
    cluster.apply_ok("legal", hold_on_query("H-1", labelled("鑫禾餐饮店（江北路店）")));
    assert!(!is_held(&cluster, 1));
    cluster.apply_ok("legal", hold_on_query("H-2", labelled(" 鑫禾餐饮店(人民路店)")));
    assert!(is_held(&cluster, 1));
}
