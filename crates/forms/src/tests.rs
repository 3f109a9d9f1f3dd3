//! Filling and printing, with the real typesetter. `strongroom/tests/cluster/leaving/forms.rs` fills every form from a cluster.

use std::{fs, process::Command, time::Duration};

use strongroom_profile::Profile;

use crate::{
    Facts, FieldValues, Form, FormError, Kind, Printer,
    facts::{Agency, values},
    numbers::format_number_ranges,
};

const PROFILES: [&str; 5] = [
    include_str!("../../../profiles/qidong-chengguan.toml"),
    include_str!("../../../profiles/renfang.toml"),
    include_str!("../../../profiles/shier-shi-zhujian.toml"),
    include_str!("../../../profiles/xiamen-chengguan.toml"),
    include_str!("../../../profiles/neiqiu-weijian.toml"),
];

fn agency_from_toml(toml: &str) -> Agency {
    Agency::from_profile(&Profile::from_toml(toml).unwrap())
}

/// Records that have this text for every field.
fn facts_with_every_field(kind: Kind, text: &str, row_count: usize) -> Facts {
    let fields =
        kind.form_layout().fields.iter().chain(&kind.form_layout().columns).filter(|field| field.name != "seq");
    let values: FieldValues = fields.map(|field| (field.name.clone(), text.to_owned())).collect();
    Facts { rows: vec![values.clone(); row_count], values, ..Facts::default() }
}

fn sample_form(kind: Kind) -> Form {
    facts_with_every_field(kind, "甲", 1).form_draft(kind, &FieldValues::new())
}

/// Poppler's output for a PDF, without white space.
fn run_poppler(program: &str, pdf: &[u8], rest: &[&str]) -> String {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, pdf).unwrap();
    let read = Command::new(program).arg(file.path()).args(rest).output().expect("run scripts/bootstrap.sh --test");
    String::from_utf8(read.stdout).unwrap().split_whitespace().collect()
}

#[test]
fn every_form_and_field_of_the_five_texts_is_one_of_ours() {
    for agency in PROFILES.map(agency_from_toml) {
        // Its lines stand in the one register of views.
        for name in agency.forms.keys().filter(|name| *name != "view_register_internal") {
            let kind = *Kind::ALL.iter().find(|kind| kind.form_layout().in_profile.contains(name)).expect(name);
            let form = Facts { agency: agency.clone(), ..facts_with_every_field(kind, "甲", 1) }
                .form_draft(kind, &FieldValues::new());
            assert_eq!(form.finalise().unwrap().title, agency.forms[name].title);
        }
    }
}

#[test]
fn a_slip_names_the_offices_that_approve_and_hand_out() {
    let profile = Profile::from_toml(PROFILES[0]).unwrap();
    let mut facts = facts_with_every_field(Kind::RetrievalSlip, "甲", 1);
    let rule = profile.act_rule(strongroom_profile::acts::RequestAct::Transfer, None).unwrap();
    facts.agency.name_offices_on_slip(&profile, rule);
    let slip = facts.form_draft(Kind::RetrievalSlip, &FieldValues::new());
    assert_eq!(slip.signers, ["申请人", "局主要领导", "使用部门保管人或使用部门主要负责人"]);
    let provider = slip.fields.iter().find(|field| field.name == "provided_by").unwrap();
    assert_eq!(provider.words, "档案管理员（提供人）");
    assert_eq!(provider.printed.as_deref(), Some("使用部门保管人或使用部门主要负责人（提供人）"));
}

#[test]
fn a_field_that_an_agency_adds_must_be_filled() {
    let line = r#"{ name = "purpose_of_proof", words = "证明对象" },"#;
    let agency = agency_from_toml(&PROFILES[0].replace(line, r#"{ name = "volume", words = "卷号" },"#));
    let facts = Facts { agency, ..facts_with_every_field(Kind::ProductionNote, "甲", 1) };
    assert_eq!(facts.form_draft(Kind::ProductionNote, &FieldValues::new()).fields_to_type(), [("volume", "卷号")]);
}

/// R-000-22, R-002-15.
#[test]
fn each_empty_field_is_named_and_typing_replaces_no_record() {
    for &kind in Kind::ALL {
        for field in
            kind.form_layout().fields.iter().chain(&kind.form_layout().columns).filter(|field| field.name != "seq")
        {
            let mut facts = facts_with_every_field(kind, "甲", 2);
            let said = FieldValues::from([(field.words.clone(), "乙".to_owned())]);
            assert_eq!(facts.form_draft(kind, &said), facts.form_draft(kind, &FieldValues::new()));
            assert!(facts.check_typed_fields(kind, &said).is_err());

            facts.values.insert(field.name.clone(), " \u{3000}".to_owned());
            facts.rows[1].remove(&field.name);
            assert_eq!(facts.check_typed_fields(kind, &said).is_err(), field.recorded, "{kind:?} {}", field.name);
            if field.or.is_empty() {
                let refused = facts.form_draft(kind, &FieldValues::new()).finalise().unwrap_err().to_string();
                assert!(refused.contains(&format!("{} {}", field.words, field.name)), "{refused}");
            }
        }
    }
}

#[test]
fn a_field_of_several_forms_is_asked_for_once() {
    let forms =
        [Kind::ProductionNote, Kind::ExtractionList].map(|kind| Facts::default().form_draft(kind, &FieldValues::new()));
    let refused = crate::form::refuse_empty_fields(&forms).unwrap_err().message.render_english();
    assert_eq!(refused.matches("case_no").count(), 1, "{refused}");
    assert!(refused.contains("witness") && !refused.contains(['《', '；']), "{refused}");
}

#[test]
fn a_period_that_ends_at_midnight_is_printed_with_its_last_day() {
    let printed = ["2027-01-13T00:00:00+08:00", "2027-01-13T09:30:00+08:00"]
        .map(|time| crate::facts::format_period_end(time.parse::<strongroom_types::UnixMillis>().unwrap().0));
    assert_eq!(printed, ["2027-01-12", "2027-01-13 09:30:00"]);
}

#[test]
fn a_cell_goes_before_its_column() {
    let facts = Facts { rows: vec![values! { seq: 4 }, values! { seq: 7 }], ..Facts::default() };
    let said = [("review_complete", "是"), ("是否完整.7", "否")].map(|(name, text)| (name.to_owned(), text.to_owned()));
    let form = facts.form_draft(Kind::ReviewSheet, &said.into());
    assert_eq!([0, 1].map(|row| form.rows[row]["review_complete"].text.as_str()), ["是", "否"]);
}

#[test]
fn names_are_short_and_lead_into_no_folder() {
    assert_eq!(format_number_ranges(&["1", "2", "3", "7", "9", "10"]), "1–3、7、9–10");
    let form = Form { subject: "../a:b%".to_owned(), ..sample_form(Kind::HoldOrder) };
    assert_eq!(form.file_name("pdf"), "暂缓销毁通知单____a_b__草稿.pdf");
}

#[tokio::test]
async fn data_is_printed_as_text_and_gives_the_same_bytes_again() {
    let printer = Printer::find(None).unwrap();
    for kind in [Kind::ProductionNote, Kind::TransferLetter, Kind::DiscLabel] {
        let form = facts_with_every_field(kind, "]#panic() *a* $\u{202e}😀", 1)
            .form_draft(kind, &FieldValues::new())
            .finalise()
            .unwrap();
        let pdf = printer.render_pdf(&form).await.unwrap();
        let text = run_poppler("pdftotext", &pdf, &["-raw", "-"]);
        assert!(text.contains("]#panic()*a*$") && text.contains("U+1F600") && !text.contains("草稿"), "{text}");
        let fonts = run_poppler("pdffonts", &pdf, &[]);
        assert!(
            fonts.contains("NotoSerifCJKsc-Regular") && fonts.contains("Hyesyesyes") && !fonts.contains("Hno"),
            "{fonts}"
        );
        assert!(!run_poppler("pdfinfo", &pdf, &[]).contains("Date"));
        assert!(pdf == printer.render_pdf(&form).await.unwrap());
    }
}

#[tokio::test]
async fn names_in_other_scripts_are_printed_in_their_letters() {
    let form = facts_with_every_field(Kind::HoldOrder, "ئابدۇللا ئەلى བཀྲ་ཤིས་ ᠪᠠᠲᠤ ꆈꌠ", 1)
        .form_draft(Kind::HoldOrder, &FieldValues::new());
    let pdf = Printer::find(None).unwrap().render_pdf(&form).await.unwrap();
    let fonts = run_poppler("pdffonts", &pdf, &[]);
    let text = run_poppler("pdftotext", &pdf, &["-raw", "-"]);
    assert!(["Arabic", "Tibetan", "Mongolian", "Yi"].iter().all(|script| fonts.contains(script)), "{fonts}");
    assert!(!text.contains("U+"), "{text}");
}

#[tokio::test]
async fn a_long_form_loses_no_text_and_heads_each_page() {
    let mut facts = facts_with_every_field(Kind::MattersList, "甲", 100);
    facts.rows[50].insert("place".to_owned(), "长".repeat(1300));
    let pdf = Printer::find(None)
        .unwrap()
        .render_pdf(&facts.form_draft(Kind::MattersList, &FieldValues::new()))
        .await
        .unwrap();
    let text = run_poppler("pdftotext", &pdf, &["-raw", "-"]);
    let [pages, heads, long, short] = ["页共", "记录保存情况", "长", "甲"].map(|words| text.matches(words).count());
    assert!(pages > 4 && heads >= pages - 1 && text.matches("草稿").count() >= pages, "{text}");
    assert_eq!((long, short), (1300, 2 + 9 * 100 - 1));
}

#[tokio::test]
async fn the_signatures_of_an_inspection_share_their_page_with_a_result() {
    let printer = Printer::find(None).unwrap();
    for row_count in 3..=6 {
        let mut facts = facts_with_every_field(Kind::InspectionSheet, "甲", row_count);
        for row in &mut facts.rows {
            row.insert("results".to_owned(), "资料的导出和使用是否符合规定：符合\n".repeat(5));
        }
        let pdf = printer.render_pdf(&facts.form_draft(Kind::InspectionSheet, &FieldValues::new())).await.unwrap();
        let text = run_poppler("pdftotext", &pdf, &["-raw", "-"]);
        let (before, _) = text.split_once("（签名）").expect("boxes to sign");
        let (_, last_page) = before.rsplit_once("各项结果").expect("a head");
        assert!(last_page.contains("符合"), "{row_count} rows: {text}");
    }
}

#[tokio::test]
async fn a_template_of_an_agency_is_used_and_reaches_nothing_else() {
    let folder = tempfile::tempdir().unwrap();
    let secret = tempfile::NamedTempFile::new().unwrap();
    std::os::unix::fs::symlink(&secret, folder.path().join("link")).unwrap();
    let print = async |template: &str, seconds| {
        fs::write(folder.path().join("hold-order.typ"), template).unwrap();
        let mut printer = Printer::find(Some(folder.path())).unwrap();
        printer.patience = Duration::from_secs(seconds);
        printer.render_pdf(&sample_form(Kind::HoldOrder)).await
    };
    let pdf = print("#import \"parts.typ\": *\n本局#value(\"hold\")", 120).await.unwrap();
    assert_eq!(run_poppler("pdftotext", &pdf, &["-"]), "本局甲");
    let beside = format!("../{}", secret.path().file_name().unwrap().display());
    for path in [secret.path().to_str().unwrap(), &beside, "link"] {
        assert!(matches!(print(&format!("#read({path:?})"), 120).await, Err(FormError::Template(_))), "{path}");
    }
    let refused = print("#import \"@preview/example:0.1.0\"", 120).await.unwrap_err().to_string();
    assert!(refused.contains("refused"), "{refused}");
    let endless = "#for a in range(99999) { for b in range(99999) { for c in range(99999) {} } }";
    assert!(matches!(print(endless, 1).await, Err(FormError::TooSlow(1))));
}
