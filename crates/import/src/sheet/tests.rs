//! Each format gives the same rows, and a damaged file gives a cause.

use std::io::{Cursor, Write as _};

use rust_xlsxwriter::{ExcelDateTime, Format, Url, Workbook};

use super::*;

/// Written by Perl's Spreadsheet::WriteExcel. A hidden sheet has a text that runs over two records.
const XLS: &[u8] = include_bytes!("sample.xls");
/// Written by SheetJS, with a hidden sheet.
const XLSB: &[u8] = include_bytes!("sample.xlsb");
const HTML: &str = r#"<meta charset=gb2312><script>let a = "<td>x"</script><table><tr><td><TABLE>
    <tr><TD rowspan=2>一中队<td><a href="http://old.example/a%20b.mp4?a=1&b=2">下<b>载</b></a><td>2026-03-03
        00:00:00.000<td>&nbsp;007
    <tr><td><a href='..\2022\b.mp4'>甲&amp;乙</a></td><td><table><tr><td>2026-03-03</table></td><td>3.50203E17</tr>
    <tr></tr><!-- <tr><td>x --></table><table><tr><td colspan=2><td>17</table></table>"#;
const XML: &str = r#"<?xml version="1.0" encoding="GBK"?><Workbook xmlns:ss="urn:schemas-microsoft-com:office:spreadsheet">
    <Styles><Style ss:ID="t"><NumberFormat ss:Format="yyyy/m/d\ h:mm"/></Style><Style ss:ID="d"><NumberFormat ss:Format="Short Date"/></Style></Styles>
    <Worksheet ss:Name="资料"><Table><Row><Cell ss:MergeDown="1"><Data ss:Type="String">一&#20013;队</Data></Cell>
    <Cell ss:HRef="http://old.example/a%20b.mp4?a=1&amp;b=2"><Data><![CDATA[下载]]></Data><Comment><Data>x</Data></Comment></Cell>
    <Cell ss:StyleID="t"><Data ss:Type="DateTime">2026-03-03T00:00:00.000</Data></Cell><Cell><Data>007</Data></Cell></Row>
    <Row><Cell ss:Index="2" ss:HRef="..\2022\b.mp4"><Data>甲&乙</Data></Cell>
    <Cell ss:StyleID="d"><Data ss:Type="DateTime">2026-03-03T00:00:00.000</Data></Cell><Cell><Data ss:Type="Number">3.50203E17</Data></Cell></Row>
    <Row ss:Index="4"><Cell ss:MergeAcross="1"/><Cell><Data ss:Type="Number">17.0</Data></Cell></Row></Table></Worksheet>
    <Worksheet><Table><Row><Cell><Data>x</Data></Cell></Row></Table><WorksheetOptions><Visible>SheetHidden</Visible></WorksheetOptions></Worksheet>
    </Workbook>"#;
const ODS: &str = r#"<o:document-content><s:style s:name="h"><s:table-properties t:display="false"/></s:style><o:spreadsheet>
    <t:table t:name="资料"><t:table-row><t:table-cell t:number-rows-spanned="2"><p>一&#20013;队</p></t:table-cell>
    <t:table-cell><o:annotation><p>x</p></o:annotation><p><a x:href="http://old.example/a%20b.mp4?a=1&amp;b=2">下载</a></p></t:table-cell>
    <t:table-cell o:value-type="date" o:date-value="2026-03-03"><p>3/3 0:00</p></t:table-cell>
    <t:table-cell><p><s/>007</p></t:table-cell><t:table-cell t:number-columns-repeated="16000"/></t:table-row>
    <t:table-row><t:covered-table-cell><p>x</p></t:covered-table-cell>
    <t:table-cell t:formula='of:=HYPERLINK("..\2022\b.mp4";"甲&amp;乙")' o:value-type="string"><p>甲&amp;乙</p></t:table-cell>
    <t:table-cell o:date-value="2026-03-03"><p>3月3日</p></t:table-cell><t:table-cell o:value="3.50203E+017"><p>3.50203E+17</p></t:table-cell>
    </t:table-row><t:table-row/><t:table-row><t:table-cell t:number-columns-repeated="2"/>
    <t:table-cell o:value="17"><p>17.00</p></t:table-cell></t:table-row><t:table-row t:number-rows-repeated="1048000"/></t:table>
    <t:table t:style-name="h"><t:table-row><t:table-cell><p>x</p></t:table-cell></t:table-row></t:table>
    </o:spreadsheet></o:document-content>"#;
const CSV: &str = r#"一中队,"=HYPERLINK(""http://old.example/a%20b.mp4?a=1&b=2"",""下载"")",2026-03-03 00:00:00.000,="007"
一中队,"=HYPERLINK(""..\2022\b.mp4"";""甲&乙"")",2026-03-03,3.50203E17

,,17"#;

fn sample_xlsx() -> Result<Vec<u8>, rust_xlsxwriter::XlsxError> {
    let mut book = Workbook::new();
    let sheet = book.add_worksheet().merge_range(0, 0, 1, 0, "一中队", &Format::new())?;
    sheet.write(0, 1, Url::new("http://old.example/a%20b.mp4?a=1&b=2").set_text("下载"))?;
    sheet.write_formula(1, 1, r#"=HYPERLINK("..\2022\b.mp4","甲&乙")"#)?;
    for (row, format) in [(0, 22), (1, 14)] {
        sheet.write_with_format(row, 2, 46_084, &Format::new().set_num_format_index(format))?;
    }
    sheet.write(0, 3, "007")?.write(1, 3, 3.50203e17)?.write(3, 2, 17)?;
    book.save_to_buffer()
}

/// In the layout of Excel: frames, the sheets, of which one is hidden, and their tabs.
fn sample_mhtml() -> Vec<u8> {
    let gbk = encoding_rs::GBK.encode(HTML).0;
    let lines: Vec<String> =
        gbk.chunks(20).map(|line| line.iter().map(|byte| format!("={byte:02X}")).collect()).collect();
    let part = |name: &str, body: &str| {
        let coding = "Content-Transfer-Encoding: quoted-printable\r\nContent-Type: text/html; charset=\"gb2312\"";
        format!("--=_Next\r\nContent-Location: file:///C:/a/{name}.htm\r\n{coding}\r\n\r\n{body}\r\n\r\n")
    };
    let parts = [
        part("a", "<html><frameset rows=3D\"*,39\"></frameset></html>"),
        part("sheet001", &lines.join("=\r\n")),
        part("sheet002", "<!--<x:Visible>SheetHidden</x:Visible>--><table><td>x</table>"),
        part("tabstrip", "<table><td>x</table>"),
    ];
    let top = "MIME-Version: 1.0\r\nContent-Type: multipart/related;\r\n\tboundary=\"=_Next\"";
    format!("{top}\r\n\r\nThis is a single file web page.\r\n{}--=_Next--\r\n", parts.concat()).into()
}

fn zip_parts(parts: &[(&str, impl AsRef<[u8]>)]) -> Vec<u8> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, text) in parts {
        zip.start_file(*name, zip::write::SimpleFileOptions::default()).expect("begins");
        zip.write_all(text.as_ref()).expect("writes");
    }
    zip.finish().expect("ends").into_inner()
}

fn ods_with_content(content: &str) -> Vec<u8> {
    zip_parts(&[("mimetype", ods::TYPE), ("content.xml", content)])
}

/// A workbook with one shared text, and one sheet of these records.
fn xls_with_records(text_bytes: u16, records: &[(u16, &[u8])]) -> Vec<u8> {
    let text = [&[0; 8][..], &text_bytes.to_le_bytes(), &[0], &vec![b'a'; text_bytes.into()]].concat();
    xls_with_shared_and_records(&[(0xfc, &text)], records)
}

fn xls_with_shared_and_records(shared: &[(u16, &[u8])], records: &[(u16, &[u8])]) -> Vec<u8> {
    let joined = |records: &[(u16, &[u8])]| -> Vec<u8> {
        let all = [(0x809, &[0, 6, 0, 0][..])].into_iter().chain(records.iter().copied()).chain([(0x0a, &[][..])]);
        let size = |data: &[u8]| u16::try_from(data.len()).expect("fits").to_le_bytes();
        all.flat_map(|(kind, data)| [&kind.to_le_bytes()[..], &size(data), data].concat()).collect()
    };
    let globals = |at: usize| {
        let sheet = [&at.to_le_bytes()[..6], &[1, 0, b's']].concat();
        joined(&[&[(0x85, &sheet[..])][..], shared].concat())
    };
    let mut file = cfb::CompoundFile::create(Cursor::new(Vec::new())).expect("creates");
    let stream = [globals(globals(0).len()), joined(records)].concat();
    file.create_stream("Workbook").and_then(|mut it| it.write_all(&stream)).expect("writes");
    file.into_inner().into_inner()
}

fn read_error_text(file: &[u8]) -> String {
    read_register_sheets(file).err().map(|why| why.0.render_english()).unwrap_or_default()
}

fn read_rows_as_text(file: &[u8]) -> Vec<String> {
    let sheets = read_register_sheets(file).expect("reads");
    let row = |(number, cells): (&u32, &Cells)| {
        format!(
            "{number}:{}",
            cells.values().map(|cell| cell.as_text().map_or("?", String::as_str)).collect::<Vec<_>>().join("|")
        )
    };
    sheets.iter().flat_map(|sheet| &sheet.rows).map(row).collect()
}

#[test]
fn a_quote_that_is_not_closed_swallows_no_row() {
    assert_eq!(read_rows_as_text(b"a,\"b,\r\n\"\"c\"\"\"\r\n5\" d,\"e\"f"), ["1:a|b,\n\"c\"", "2:5\" d|ef"]);
    for open in ["a,b\nc,\"d\ne,f\n", "a,b\nc,\"d\ne,\"f\"\n", "a,b\n\"c,d"] {
        assert!(read_register_sheets(open.as_bytes()).is_err_and(|why| why.0.render_english().contains("row 2")));
    }
}

#[test]
fn a_formula_counts_only_with_its_stored_result() {
    let mut book = Workbook::new();
    let sheet = book.add_worksheet();
    let formula = || rust_xlsxwriter::Formula::new("=B9");
    sheet.write(0, 0, formula()).and_then(|sheet| sheet.write(0, 1, formula().set_result("D1"))).expect("writes");
    sheet.write(0, 2, 0).expect("writes");
    assert_eq!(read_rows_as_text(&book.save_to_buffer().expect("saves")), ["1:?|D1|0"]);
}

#[test]
fn a_small_file_cannot_ask_for_much_work_or_memory() {
    let mut many = Workbook::new();
    let mut shared = Workbook::new();
    let text = "长".repeat(300);
    (0..=SHEETS_MAX).for_each(|_| _ = many.add_worksheet());
    let sheet = shared.add_worksheet();
    for (row, column) in (0..500).flat_map(|row| (0..90).map(move |column| (row, column))) {
        sheet.write(row, column, &text).expect("writes");
    }
    assert!(
        [many, shared].iter_mut().all(|book| read_register_sheets(&book.save_to_buffer().expect("saves")).is_err())
    );
}

/// A workbook whose sheets all name one part.
fn xlsx_with_one_part(sheet_count: usize, part: &str, styles: &str) -> Vec<u8> {
    const OFFICE: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
    let link = |kind, to| {
        format!(r#"<Relationships><Relationship Id="r" Type="{OFFICE}/{kind}" Target="{to}"/></Relationships>"#)
    };
    let sheets: String = (0..sheet_count).map(|number| format!(r#"<sheet name="s{number}" r:id="r"/>"#)).collect();
    zip_parts(&[
        ("_rels/.rels", link("officeDocument", "xl/workbook.xml")),
        ("xl/_rels/workbook.xml.rels", link("worksheet", "worksheets/s.xml")),
        ("xl/workbook.xml", format!(r#"<workbook xmlns:r="{OFFICE}"><sheets>{sheets}</sheets></workbook>"#)),
        ("xl/worksheets/s.xml", format!("<worksheet><sheetData>{part}</sheetData></worksheet>")),
        ("xl/styles.xml", format!("<styleSheet>{styles}</styleSheet>")),
    ])
}

#[test]
fn what_a_file_names_many_times_is_not_read_or_copied_as_often() {
    let long = "0".repeat(30_000);
    let noise: String = (0..1500_u32).map(|number| blake3::hash(&number.to_le_bytes()).to_string()).collect();
    let part = format!("<!--{noise}--><row><c><v>1</v></c></row>");
    assert_eq!(read_rows_as_text(&xlsx_with_one_part(1, &part, "")), ["1:1"]);
    let format = format!(r#"<numFmts><numFmt numFmtId="200" formatCode="{long}"/></numFmts>"#);
    let styles = format!("{format}<cellXfs>{}</cellXfs>", r#"<xf numFmtId="200"/>"#.repeat(3000));
    let link = format!(r##"<table-cell number-columns-repeated="100"><p><a href="#{long}">a</a></p></table-cell>"##);
    let row = format!(r#"<table-row number-rows-repeated="20">{link}</table-row>"#);
    let circle = format!(r#"<?xml version="1.0"?><Workbook><Style ID="{long}" Parent="{long}"/></Workbook>"#);
    for (file, words) in [
        (xlsx_with_one_part(SHEETS_MAX, &part, ""), "MiB of text"),
        (xlsx_with_one_part(1, "", &styles), "MiB of text"),
        (ods_with_content(&format!("<spreadsheet><table>{row}</table></spreadsheet>")), "MiB of text"),
        (circle.into(), "damaged"),
    ] {
        assert!(read_error_text(&file).contains(words), "{words}: {}", read_error_text(&file));
    }
}

#[test]
fn rows_keep_their_numbers_and_lost_texts_are_marked() {
    let expected = ["1:台账", "4:a b|3", "5:?|007"];
    assert_eq!(read_rows_as_text("台账,\r\n\r\n,\r\n\"a b\",3\r\n3.5E+11,\"007\t\"".as_bytes()), expected);
    assert_eq!(read_rows_as_text("台账\t\n\n\na b\t3\n3.5E+11\t007".as_bytes()), expected);

    let mut book = Workbook::new();
    let sheet = book.add_worksheet();
    let day = ExcelDateTime::from_ymd(2026, 1, 3).expect("a day");
    sheet.merge_range(1, 0, 3, 0, "一中队", &Format::new()).expect("merges");
    sheet.write(1, 1, 1001).and_then(|sheet| sheet.write(2, 1, 3.502e17)).expect("writes");
    sheet.write_with_format(3, 1, &day, &Format::new().set_num_format("m-d")).expect("writes");
    sheet.write(1_048_575, 2, "合计").expect("writes");
    book.add_worksheet().set_hidden(true).write(0, 0, "hidden").expect("writes");
    let file = book.save_to_buffer().expect("saves");
    assert_eq!(read_rows_as_text(&file), ["2:一中队|1001", "3:一中队|?", "4:一中队|?", "1048576:合计"]);
    for bad in [&file[..file.len() / 2], "a\n".repeat(Limits::REGISTER.rows + 1).as_bytes()] {
        assert!(read_register_sheets(bad).is_err());
    }
    let old =
        strongroom_i18n::Lang::Zh.render(&read_register_sheets(b"\xd0\xcf\x11\xe0\0\0").err().expect("is refused").0);
    assert!(old.contains("已损坏") && !old.contains(".txt"), "{old}");
}

#[test]
fn every_format_and_encoding_gives_the_same_cells_and_links() {
    let mut files =
        vec![XLS.to_vec(), XLSB.to_vec(), sample_xlsx().expect("writes"), ods_with_content(ODS), sample_mhtml()];
    for text in [HTML, XML, CSV] {
        let wide = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        files.extend([text.into(), encoding_rs::GBK.encode(text).0.into_owned(), wide]);
    }
    for (index, file) in files.iter().enumerate() {
        let mut found = Vec::new();
        let mut each = |_: &str, number, row: Row| {
            let cells = row.cells.iter().map(|(column, cell)| match cell {
                Cell::Text(text) | Cell::Time(text) => format!("{column}={text}"),
                other => format!("{column}={other:?}"),
            });
            let links = row.links.iter().map(|(column, link)| format!("{column}>{link}"));
            found.push(format!("{number}: {}", cells.chain(links).collect::<Vec<_>>().join(" ")));
        };
        for_each_row(file, Limits::REGISTER, &mut each).unwrap_or_else(|why| panic!("file {index}: {why:?}"));
        let expected = [
            "1: 0=一中队 1=下载 2=2026-03-03 00:00:00.000 3=007 1>http://old.example/a%20b.mp4?a=1&b=2",
            r#"2: 0=一中队 1=甲&乙 2=2026-03-03 3=Rounded("3.50203E17") 1>..\2022\b.mp4"#,
            "4: 2=17",
        ];
        assert_eq!(found, expected, "file {index}");
    }
    assert_eq!(
        read_rows_as_text(&encoding_rs::BIG5.encode("<meta charset='big5'><table><td>單位</table>").0),
        ["1:單位"]
    );
    assert_eq!(
        read_rows_as_text(b"MIME-Version: 1.0\nContent-Transfer-Encoding: base64\n\nPHRhYmxlPjx0ZD5h\nPC90YWJsZT4="),
        ["1:a"]
    );
}

#[test]
fn a_file_that_is_not_read_has_its_own_cause() {
    let shared_text = (0xfd, &[0; 10][..]);
    assert_eq!(read_rows_as_text(&xls_with_records(2, &[shared_text])), ["1:aa"]);
    let mut locked = cfb::CompoundFile::create(Cursor::new(Vec::new())).expect("creates");
    locked.create_stream("EncryptedPackage").expect("creates");
    for (file, words) in [
        (&XLS[..XLS.len() / 2], "cut short"),
        (&HTML.as_bytes()[..HTML.len() - 20], "cut short"),
        (&XML.as_bytes()[..XML.len() - 11], "cut short"),
        (b"<html><body><table><tr><td>a</td></tr><h1>500 Internal Server Error</h1></body></html>", "cut short"),
        // The library panics at nine merged areas in no bytes, and passes over a text that is not there.
        (&xls_with_records(2, &[(0xe5, &[9, 0])]), "damaged"),
        (&xls_with_records(2, &[(0xfd, &[0, 0, 0, 0, 0, 0, 7, 0, 0, 0])]), "damaged"),
        (&xls_with_records(60_000, &[shared_text; 2000]), "MiB of text"),
        (&xls_with_records(2, &[shared_text, (0xfd, &[255, 255, 255, 255, 0, 0, 0, 0, 0, 0])]), "100 columns"),
        (b"<table><td colspan=4000000000 rowspan=4000000000><td>a</table>", "100 columns"),
        (&locked.into_inner().into_inner(), "password"),
        (b"<html><frameset><frame src='a.files/sheet001.htm'></frameset></html>", "without a table"),
        (&sample_mhtml()[..sample_mhtml().len() - 9], "cut short"),
        (b"MIME-Version: 1.0\n\n<p>a letter", "without a table"),
        (&zip_parts(&[("xl/workbook.bin", "")]), "damaged"),
        (&zip_parts(&[("mimetype", ods::TYPE), ("META-INF/manifest.xml", "<m:encryption-data/>")]), "password"),
        (
            &ods_with_content(
                &ODS.replace("\"1048000\"/>", "\"1048000\"><t:table-cell><p>a</p></t:table-cell></t:table-row>"),
            ),
            "10000 rows",
        ),
        (&ods_with_content(&ODS.replace("\"16000\"/>", "\"16000\"><p>a</p></t:table-cell>")), "100 columns"),
        (&ods_with_content(&ODS.replace("17.00", &format!("<a href=\"{}\">17</a>", "x".repeat(40_000)))), "hyperlink"),
        (b"a\n\xd6\xd0\nb\xff\n", "line 3"),
    ] {
        assert!(read_error_text(file).contains(words), "{words}: {}", read_error_text(file));
    }
}

#[test]
fn a_file_that_is_cut_anywhere_gives_all_its_rows_or_is_refused() {
    for file in [XLS, XLSB, &sample_xlsx().expect("writes"), &ods_with_content(ODS), HTML.as_bytes(), XML.as_bytes()] {
        let whole = read_rows_as_text(file);
        for cut in (30..file.len()).step_by(file.len() / 150).map(|end| &file[..end]) {
            assert!(
                !read_error_text(cut).is_empty() || read_rows_as_text(cut) == whole,
                "{} of {}",
                cut.len(),
                file.len()
            );
        }
    }
}

#[test]
fn a_cell_of_a_web_page_is_what_its_reader_sees() {
    for (cell, meant) in [
        ("<td><span style='DISPLAY: none'><span>9</span>91</span>A32", "A32"),
        ("<td>A32<span style='display:none'>1</span>", "?"),
        ("<td style='display:none'>A32", "A32"),
        ("<td title='A2026-33'>A20...", "A2026-33"),
        ("<td title='查看'>A20...", "A20..."),
        ("<td x:num='350203202601'>3.50203E+11", "350203202601"),
        ("<td x:num='3.5020320260302E+17'>3.50203E+17", "?"),
        ("<td x:num=17>0017", "0017"),
        ("<td><s>A36</s>A37", "?"),
        ("<td><s></s>A38 <button>查看</button>", "A38"),
        ("<td><button>A38</button>", "A38"),
        ("<td><input type=hidden value=7><input value=A39>", "A39"),
        ("<td>A40<noscript><b>请启用脚本</b></noscript>", "A40"),
        ("<td><ruby>鑫<rp>(<rt>xīn<rp>)</ruby>禾", "鑫禾"),
        ("<td><ruby>鑫禾<span style='display:none'><rt>xinhe</rt></span></ruby>", "鑫禾"),
    ] {
        assert_eq!(
            read_rows_as_text(format!("<table>{cell}<td>b</table>").as_bytes()),
            [format!("1:{meant}|b")],
            "{cell}"
        );
    }
}

#[test]
fn a_number_whose_format_adds_words_is_marked() {
    let mut book = Workbook::new();
    let sheet = book.add_worksheet();
    for (column, format) in (0..).zip([r#""城罚〔2026〕"0"号""#, r"\A0", r"0_);[Red]\(0\)", "0"]) {
        sheet.write_with_format(0, column, 17, &Format::new().set_num_format(format)).expect("writes");
    }
    assert_eq!(read_rows_as_text(&book.save_to_buffer().expect("saves")), ["1:?|?|17|17"]);
    let xml = XML.replace("Short Date", "0&quot;号&quot;").replace("/><Cell>", "/><Cell ss:StyleID=\"d\">");
    assert_eq!(read_rows_as_text(xml.as_bytes())[2], "4:?");
}

#[test]
fn a_number_has_the_format_of_its_row_its_column_its_table_or_its_styles_parent() {
    let styles = r#"<Style ss:ID="w"><NumberFormat ss:Format="0&quot;号&quot;"/></Style><Style ss:ID="child" ss:Parent="w"/>
        <Style ss:ID="plain" ss:Parent="w"><NumberFormat/></Style><Style ss:ID="circle" ss:Parent="circle"/>"#;
    let cells = r#"<Cell><Data ss:Type="Number">17</Data><PhoneticText>x</PhoneticText></Cell>"#.repeat(3);
    for (before, meant) in [
        (r#"<Table><Column ss:Index="2" ss:StyleID="w"/><Row>"#, "17|?|17"),
        (r#"<Table><Column ss:Span="1"/><Column ss:StyleID="child"/><Row>"#, "17|17|?"),
        (r#"<Table><Row ss:StyleID="child">"#, "?|?|?"),
        (r#"<Table ss:StyleID="w"><Column ss:StyleID="plain"/><Row>"#, "17|?|?"),
        (r#"<Table><Column ss:StyleID="w"/><Row ss:StyleID="circle">"#, "17|17|17"),
    ] {
        let sheet = format!("<Worksheet>{before}{cells}</Row></Table></Worksheet>");
        let file = format!("<Workbook><Styles>{styles}</Styles>{sheet}</Workbook>");
        assert_eq!(read_rows_as_text(file.as_bytes()), [format!("1:{meant}")], "{before}");
    }
    assert_eq!(read_rows_as_text(&ods_with_content(&ODS.replace("17.00", "城罚〔2026〕17号")))[2], "4:?");
}

#[test]
fn a_rowspan_of_zero_reaches_to_the_end_of_its_group() {
    let page = "<table><tbody><tr><td rowspan=0>一中队<td>a<tr><td>b<tr><td>c<tfoot><tr><td>合计<td>3</table>";
    assert_eq!(read_rows_as_text(page.as_bytes()), ["1:一中队|a", "2:一中队|b", "3:一中队|c", "4:合计|3"]);
}

#[test]
fn text_that_a_workbook_strikes_out_is_marked() {
    let mut book = Workbook::new();
    let plain = Format::new();
    let struck = Format::new().set_font_strikethrough();
    let sheet = book.add_worksheet().write_with_format(0, 0, "A1", &struck).expect("writes");
    sheet.write_rich_string(0, 1, &[(&struck, "A&2"), (&plain, " A3")]).expect("writes");
    sheet.write_rich_string(0, 2, &[(&Format::new().set_bold(), "A"), (&plain, "4")]).expect("writes");
    let xml = r#"<Workbook><Style ss:ID="s"><Font ss:StrikeThrough="1"/></Style><Style ss:ID="c" ss:Parent="s"><NumberFormat/></Style>
        <Worksheet><Table><Row><Cell ss:StyleID="c"><Data>A1</Data></Cell><Cell><Data><S>A2</S>A3</Data></Cell>
        <Cell><Data><B>A</B>4</Data></Cell></Row></Table></Worksheet></Workbook>"#;
    let content = r#"<style name="s"><text-properties text-line-through-style="solid"/></style><spreadsheet><table>
        <table-column default-cell-style-name="s"/><table-column/><table-column default-cell-style-name="s"/><table-row>
        <table-cell><p>A1</p></table-cell><table-cell><p><span style-name="s">A2</span>A3</p></table-cell>
        <table-cell style-name="Default"><p>A4</p></table-cell></table-row></table></spreadsheet>"#;
    // The fifth font, whose number is 5, strikes out. So do the second style, and a run of the first text.
    let font = (0x31, &[0; 16][..]);
    let striking = (0x31, &[0, 0, 8, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0][..]);
    let styles = [(0xe0, &[0; 20][..]), (0xe0, &[5, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0][..])];
    let texts = b"\x02\0\0\0\x02\0\0\0\x04\0\x08\x01\0A2A3\x02\0\x05\0\x02\0\0A4";
    let cells = [[0, 0, 0, 0, 1, 0, 1, 0, 0, 0], [0, 0, 1, 0, 0, 0, 0, 0, 0, 0], [0, 0, 2, 0, 0, 0, 1, 0, 0, 0]];
    let shared = [font, font, font, font, striking, styles[0], styles[1], (0xfc, &texts[..])];
    let old = xls_with_shared_and_records(&shared, &cells.each_ref().map(|cell| (0xfd, &cell[..])));
    for (index, file) in
        [book.save_to_buffer().expect("saves"), xml.into(), ods_with_content(content), old].iter().enumerate()
    {
        assert_eq!(read_rows_as_text(file), ["1:?|?|A4"], "file {index}");
    }
}

#[test]
fn text_that_a_style_sheet_hides_or_strikes_out_is_marked() {
    let style = "<style><!-- /* .plain { display: none } */ .a, span#KEY { DISPLAY: none } rt { display: none }
        @media print { .paper { display: none } } .old { text-decoration: line-through } .plain { text-line-through: none } --></style>";
    for (row, meant) in [
        ("<td><span class='x a'>991</span>A32", "?|b"),
        ("<td>A32<span id=KEY>1</span>", "?|b"),
        ("<td class=old>A32", "?|b"),
        ("<td style='text-decoration: line-through'>A32", "?|b"),
        ("<tr class=old><td>A32", "?|?"),
        ("<td class=a>A32", "A32|b"),
        ("<td class=plain><b id=KEY class='paper plain'>A32</b><button class=a>查看</button>", "A32|b"),
        ("<td><ruby>鑫<rt>xin</ruby>禾", "鑫禾|b"),
    ] {
        assert_eq!(
            read_rows_as_text(format!("{style}<table>{row}<td>b</table>").as_bytes()),
            [format!("1:{meant}")],
            "{row}"
        );
    }
}

#[test]
fn an_xlsb_cell_is_read_with_its_format_its_font_and_its_formula() {
    let part = |records: &[(u16, &[u8])]| -> Vec<u8> {
        let head = |kind: u16, size: usize| [kind & 0x7f | 0x80, kind >> 7, u16::try_from(size).expect("fits")];
        let head = |kind, size| head(kind, size).map(|byte| u8::try_from(byte).expect("fits"));
        records.iter().flat_map(|(kind, data)| [&head(*kind, data.len())[..], data].concat()).collect()
    };
    let book = part(&[(0x9c, b"\0\0\0\0\x01\0\0\0\x01\0\0\0r\0\x01\0\0\0s\0"), (0x84, b"")]);
    let styles = part(&[
        (0x2c, b"\xa4\0\x04\0\0\0\"\0d\0\"\x000\0"),
        (0x2b, &[0; 4]),
        (0x2b, &[0, 0, 8, 0]),
        (0x269, b""),
        (0x2f, &[0; 6]),
        (0x2f, &[0, 0, 0xa4, 0, 0, 0]),
        (0x2f, &[0, 0, 0, 0, 1, 0]),
    ]);
    let cells = [
        // 17 in each style, a text with a struck run, and `HYPERLINK("a","b")` without a result.
        (0x0d, &[0, 0, 0, 0, 0x46, 0, 0, 0][..]),
        (0x0d, &[1, 0, 0, 0, 0x46, 0, 0, 0]),
        (0x0d, &[2, 0, 0, 0, 0x46, 0, 0, 0]),
        (0x3e, b"\x03\0\0\0\0\0\0\0\x01\x02\0\0\0a\0b\0\x01\0\0\0\x01\0\x01\0"),
        (0x08, b"\x04\0\0\0\0\0\0\0\0\0\0\0\0\0\x0e\0\0\0\x17\x01\0a\0\x17\x01\0b\0\x42\x02\x67\x01"),
        (0x82, b""),
    ];
    let file = |cells: &[(u16, &[u8])]| {
        zip_parts(&[
            ("xl/workbook.bin", book.clone()),
            ("xl/_rels/workbook.bin.rels", br#"<Relationship Id="r" Target="worksheets/s.bin"/>"#.to_vec()),
            ("xl/styles.bin", styles.clone()),
            ("xl/worksheets/s.bin", part(cells)),
        ])
    };
    let mut found = Row::default();
    for_each_row(&file(&cells), Limits::REGISTER, &mut |_, _, row| found = row).expect("reads");
    let meant =
        [Cell::Text("17".into()), Cell::Worded("17".into()), Cell::Unclear, Cell::Unclear, Cell::Text("b".into())];
    assert_eq!(Vec::from_iter(found.cells.into_values()), meant);
    assert_eq!(Vec::from_iter(found.links), [(4, "a".to_owned())]);
    assert!(read_error_text(&file(&cells[..5])).contains("cut short"));
}
