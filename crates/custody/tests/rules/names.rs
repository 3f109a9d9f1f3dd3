//! Names that people read as the same are the same: in registers, for footage and in holds.

use strongroom_custody::{
    Command,
    base::{
        names::{self, Register},
        rules::{Rules, VERSION},
    },
    item::query::HoldQuery,
    keeping::case::number::RenumberCase,
};
use strongroom_types::{Reason, text};

use crate::{
    cases::{bind, open},
    fixture::{Cluster, fields, id, small},
    holds::{is_held, on_query},
};

const NUMBER: &str = "城罚〔2026〕17号";

fn renumber(case: &str, number: &str) -> Command {
    RenumberCase { case: id(case), number: id(number), reason: "typo".to_owned() }.into()
}

#[test]
fn no_spelling_opens_a_second_case_and_each_leads_to_the_first() {
    let mut cluster = Cluster::with_items();
    cluster.done("legal", open(NUMBER, "U1"));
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
        assert!(text::look_alike(&spelling, NUMBER));
        cluster.refused("legal", open(spelling.trim(), "U1"), Reason::AlreadyExists);
        let missed = cluster.refused("legal", bind(spelling.trim(), &[1]), Reason::NotFound);
        assert!(names::with_spelling(&cluster.rows, missed).remedy.english().contains(NUMBER));
    }
    let hidden = cluster.refused("legal", open("C\u{200b}-2", "U1"), Reason::InvalidArgument);
    assert!(hidden.message.english().contains("U+200B"));

    cluster.done("legal", open("C-2", "U1"));
    cluster.refused("legal", renumber("C-2", "城罚[2026]17号"), Reason::AlreadyExists);
    cluster.done("legal", renumber(NUMBER, "城罚[2026]17号"));
    cluster.done("legal", renumber("C-2", "C-3"));
    cluster.done("legal", open("c-2", "U1"));
}

#[test]
fn look_alikes_from_earlier_rules_stay_valid_and_are_listed() {
    let mut cluster = Cluster::with_items();
    VERSION.write(&mut cluster.rows, &(), &3);
    ["C-1", "c-1", "C-2"].into_iter().for_each(|case| drop(cluster.done("legal", open(case, "U1"))));
    VERSION.write(&mut cluster.rows, &(), &Rules::NEWEST.0);
    // The fixture has ticked under the newest rules, as no upgraded cluster has.
    strongroom_types::rows::Rows::remove(&mut cluster.rows, strongroom_types::rows::TableId(136), &0_u64.to_be_bytes());
    assert_eq!(names::look_alikes(&cluster.rows, 10).unwrap(), (Vec::new(), false));
    cluster.pass(5000);
    let group = (Register::Case, vec!["C-1".to_owned(), "c-1".to_owned()]);
    assert_eq!(names::look_alikes(&cluster.rows, 10).unwrap(), (vec![group], true));
    cluster.done("legal", bind("c-1", &[1]));
    cluster.refused("legal", open("Ｃ-2", "U1"), Reason::AlreadyExists);
    cluster.done("legal", renumber("c-1", "C-9"));
    assert_eq!(names::look_alikes(&cluster.rows, 10).unwrap(), (Vec::new(), true));
}

#[test]
fn footage_is_of_the_registered_device_however_its_number_was_pasted() {
    let mut cluster = Cluster::new();
    cluster.pass(5000);
    let mut seal = small(1, "U1");
    let device = seal.open.description.device.clone();
    (seal.open.description.device, seal.open.description.unit) = (id(&format!("\u{feff}{device}")), id("ｕ1"));
    cluster.done("station", seal.into());
    let item = cluster.item(1);
    assert_eq!((item.quarantined, item.description.device, item.description.unit), (false, device, id("U1")));
}

#[test]
fn a_hold_covers_other_spellings_and_names_nothing_unknown() {
    let mut cluster = Cluster::new();
    cluster.pass(5000);
    let mut seal = small(1, "U1");
    seal.open.description.labels = fields(&[("party", "鑫禾餐饮店（人民路店）")]);
    cluster.done("station", seal.into());
    for unknown in [
        HoldQuery { unit: Some(id("U77")), ..HoldQuery::default() },
        HoldQuery { device: Some(id("D77")), ..HoldQuery::default() },
    ] {
        cluster.refused("legal", on_query("H-1", unknown), Reason::NotFound);
    }
    let labelled = |party| HoldQuery { labels: fields(&[("party", party)]), ..HoldQuery::default() };
    cluster.done("legal", on_query("H-1", labelled("鑫禾餐饮店（江北路店）")));
    assert!(!is_held(&cluster, 1));
    cluster.done("legal", on_query("H-2", labelled(" 鑫禾餐饮店(人民路店)")));
    assert!(is_held(&cluster, 1));
    VERSION.write(&mut cluster.rows, &(), &3);
    assert!(!is_held(&cluster, 1), "replicas of earlier releases decide alike");
}
