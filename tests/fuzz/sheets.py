"""Small spreadsheets with every structure that the parsers of `import` look at.

A changed byte of a ZIP file only fails its checksum, so workbooks also come unpacked, and the fuzzer packs them.
"""

import base64
import io
import quopri
import struct
import zipfile
from collections.abc import Callable
from pathlib import Path

SAMPLES = Path(__file__).resolve().parents[2] / "crates/import/src/sheet"
# Before the name of each part. The fuzz target has the same bytes.
PART_MARK = b"\n@part "
OFFICE = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
PAGE = """<html><meta charset=gb2312><style>.a, span#k { display: none } @media print { b {} } /* c */
.old { text-decoration: line-through }</style><script>"<td>"</script><table><thead><tr><th rowspan=2>单位<th colspan=2>a
<tbody><tr class=old><td x:num=17 title='A20-33'>A20...<td><a href="a.mp4">下<s>载</s></a><span id=k>1</span><tr>
<td rowspan=0><table><tr><td><input value=7><button>b</button></table><td><ruby>鑫<rt>xin</ruby>&nbsp;3.5E+17</table>"""


def packed_and_unpacked(parts: dict[str, bytes]) -> list[bytes]:
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        for name, body in parts.items():
            archive.writestr(zipfile.ZipInfo(name), body, zipfile.ZIP_DEFLATED)
    return [packed.getvalue(), b"".join(PART_MARK + name.encode() + b"\n" + body for name, body in parts.items())]


def in_each_encoding(text: str) -> list[bytes]:
    return [text.encode(encoding) for encoding in ("utf-8", "gb18030", "utf-16")]


def relationship(kind: str, target: str) -> bytes:
    return f'<Relationships><Relationship Id="r" Type="{OFFICE}/{kind}" Target="{target}"/></Relationships>'.encode()


def xlsx() -> list[bytes]:
    book = f"""<workbook xmlns:r="{OFFICE}"><workbookPr date1904="1"/><sheets><sheet name="s" sheetId="1" r:id="r"/>
<sheet name="h" state="hidden" r:id="r"/></sheets><definedNames><definedName name="n">s!A1</definedName>
</definedNames></workbook>"""
    sheet = f"""<worksheet xmlns:r="{OFFICE}"><dimension ref="A1:D3"/><sheetData><row r="1"><c r="A1" t="s"><v>0</v></c>
<c r="B1" s="1"><v>46084</v></c><c r="C1" s="2"><v>17</v></c><c t="inlineStr"><is><t>a</t></is></c></row><row r="2">
<c r="B2" t="str"><f>HYPERLINK("a","b")</f><v>b</v></c><c r="C2"><f t="shared" ref="C2:C3" si="0">A1</f><v>1.5</v></c>
<c t="e"><v>#N/A</v></c><c t="d"><v>2026-03-03</v></c><c t="s"><v>1</v></c></row></sheetData><mergeCells count="1">
<mergeCell ref="A1:A2"/></mergeCells><hyperlinks><hyperlink ref="B1" r:id="r"/></hyperlinks></worksheet>"""
    texts = """<sst uniqueCount="2"><si><t>单位_x000D_</t><rPh><t>x</t></rPh></si>
<si><r><rPr><strike/></rPr><t>A&amp;2</t></r><r><t xml:space="preserve"> A3</t></r></si></sst>"""
    styles = """<styleSheet><numFmts><numFmt numFmtId="164" formatCode="0&quot;号&quot;"/></numFmts><fonts><font>
<name val="a"/><color theme="1" tint="0.5"/></font><font><strike/></font></fonts><fills><fill><patternFill/></fill>
</fills><borders><border><left style="thin"/></border></borders><cellXfs><xf numFmtId="0" fontId="0" fillId="0"/>
<xf numFmtId="22" borderId="0"><alignment horizontal="left"/></xf><xf numFmtId="164" fontId="1"/></cellXfs>
</styleSheet>"""
    return packed_and_unpacked(
        {
            "_rels/.rels": relationship("officeDocument", "xl/workbook.xml"),
            "xl/_rels/workbook.xml.rels": relationship("worksheet", "worksheets/s.xml"),
            "xl/worksheets/_rels/s.xml.rels": relationship("hyperlink", "a.mp4"),
            "xl/workbook.xml": book.encode(),
            "xl/worksheets/s.xml": sheet.encode(),
            "xl/sharedStrings.xml": texts.encode(),
            "xl/styles.xml": styles.encode(),
        }
    )


def wide(text: str) -> bytes:
    return struct.pack("<I", len(text)) + text.encode("utf-16-le")


def xlsb() -> list[bytes]:
    def part(*records: tuple[int, bytes]) -> bytes:
        return b"".join(bytes([kind & 0x7F | 0x80, kind >> 7, len(data)]) + data for kind, data in records)

    rich = b"\1" + wide("ab") + struct.pack("<IHH", 1, 1, 1)
    formula = b"\x17\1\0a\0\x17\1\0b\0\x42\2\x67\1"
    formats = [(0x2F, struct.pack("<3H", 0, code, font)) for code, font in [(0, 0), (164, 0), (22, 1)]]
    fonts = [(0x2B, bytes(4)), (0x2B, b"\0\0\x08\0")]
    cells = [
        (0x00, struct.pack("<I", 0)),
        (0x02, struct.pack("<3I", 0, 1, 0x46)),
        (0x05, struct.pack("<2Id", 1, 2, 46084.5)),
        (0x12, struct.pack("<2I", 0, 0)),
        (0x00, struct.pack("<I", 1)),
        (0x3E, struct.pack("<2I", 1, 0) + rich),
        (0x08, struct.pack("<2I", 2, 0) + wide("") + struct.pack("<HI", 0, len(formula)) + formula),
        (0xB0, struct.pack("<4I", 0, 1, 0, 0)),
        (0x1EE, struct.pack("<4I", 0, 0, 1, 1) + wide("r")),
        (0x82, b""),
    ]
    parts = {
        "xl/workbook.bin": part((0x99, b"\0"), (0x9C, bytes(8) + wide("r") + wide("s")), (0x84, b"")),
        "xl/_rels/workbook.bin.rels": relationship("worksheet", "worksheets/s.bin"),
        "xl/worksheets/_rels/s.bin.rels": relationship("hyperlink", "a.mp4"),
        "xl/styles.bin": part((0x2C, b"\xa4\0" + wide('[h]"d"0')), *fonts, (0x269, b""), *formats),
        "xl/sharedStrings.bin": part((0x13, rich)),
        "xl/worksheets/s.bin": part(*cells),
    }
    return [*packed_and_unpacked(parts), (SAMPLES / "sample.xlsb").read_bytes()]


def xls() -> list[bytes]:
    """The fuzzer puts a bare stream of records into its container."""

    def stream(kind: int, *records: tuple[int, bytes]) -> bytes:
        framed = [(0x809, struct.pack("<HH12x", 0x600, kind)), *records, (0x0A, b"")]
        return b"".join(struct.pack("<HH", number, len(data)) + data for number, data in framed)

    def shared(sheet_at: int) -> bytes:
        return stream(
            5,
            (0x85, struct.pack("<IH", sheet_at, 0) + b"\1\0s"),
            (0x31, b"\0\0\x08\0" + bytes(12)),
            (0x41E, b'\xa4\0\4\0\0"d"0'),
            *((0xE0, struct.pack("<HH16x", font, code)) for font, code in [(1, 0), (0, 164), (1, 22)]),
            (0x17, struct.pack("<4H", 1, 0, 0, 0)),
            (0x18, struct.pack("<HxBH8x", 0, 1, 7) + b"\0n\x3a" + bytes(6)),
            (0xFC, struct.pack("<II", 2, 2) + b"\2\0\x08\1\0A2\1\0\0\0\4\0\0ab"),
            (0x3C, b"\1c\0d\0"),
        )

    def formula(column: int, tokens: bytes) -> tuple[int, bytes]:
        return 0x06, struct.pack("<3Hd6xH", 2, column, 0, 1.5, len(tokens)) + tokens

    target = "a.mp4\0".encode("utf-16-le")
    link = bytes(28) + struct.pack("<I", 1) + b"\xe0\xc9\xea\x79" + bytes(12) + struct.pack("<I", len(target)) + target
    sheet = stream(
        0x10,
        (0x200, struct.pack("<IIHHH", 0, 3, 0, 4, 0)),
        (0xFD, struct.pack("<3HI", 0, 0, 0, 1)),
        (0x203, struct.pack("<3Hd", 0, 1, 2, 46084.5)),
        (0x204, struct.pack("<4H", 0, 2, 0, 1) + b"\0a"),
        (0xBD, struct.pack("<2HHIHIH", 1, 1, 1, 0x46, 2, 0x47, 2)),
        formula(0, b"\x17\1\0a\x17\1\0b\x42\2\x67\1"),
        formula(1, b"\1\2\0\1\0"),
        (0x4BC, struct.pack("<HHBBxBH", 2, 2, 1, 1, 1, 9) + b"\x23\1\0\0\0\x1e\1\0\3"),
        (0xE5, struct.pack("<5H", 1, 0, 1, 0, 0)),
        (0x1B8, link),
    )
    return [shared(len(shared(0))) + sheet, (SAMPLES / "sample.xls").read_bytes()]


def ods() -> list[bytes]:
    content = """<document-content><style name="h"><table-properties display="false"/></style><style name="s">
<text-properties text-line-through-style="solid"/></style><spreadsheet><table name="资料">
<table-column default-cell-style-name="s" number-columns-repeated="2"/><table-row number-rows-repeated="2">
<table-cell number-rows-spanned="2"><p>一&#20013;<s c="2"/><span style-name="s">队</span></p></table-cell>
<table-cell number-columns-repeated="2"><annotation><p>x</p></annotation><p><a href="a.mp4">a</a></p></table-cell>
<table-cell date-value="2026-03-03"><p>0:00</p></table-cell><table-cell time-value="PT08H30M00S"/></table-row>
<table-row><covered-table-cell/><table-cell value="17" formula='of:=HYPERLINK("a";"b")'><p>17号</p></table-cell>
<table-cell value-type="error"/></table-row></table><table style-name="h"/></spreadsheet></document-content>"""
    kind = b"application/vnd.oasis.opendocument.spreadsheet"
    return packed_and_unpacked({"mimetype": kind, "META-INF/manifest.xml": b"<m/>", "content.xml": content.encode()})


def xml() -> list[bytes]:
    return in_each_encoding("""<?xml version="1.0" encoding="GBK"?><Workbook><Style ss:ID="Default"/><Style ss:ID="t">
<NumberFormat ss:Format="h:mm"/><Font ss:StrikeThrough="1"/></Style><Style ss:ID="c" ss:Parent="t"/>
<Worksheet ss:Name="资料"><Table ss:StyleID="c"><Column ss:Index="2" ss:Span="1" ss:StyleID="t"/><Row ss:Index="2">
<Cell ss:MergeDown="1" ss:HRef="a.mp4"><Data ss:Type="String">&#20013;<S>a</S><![CDATA[b]]></Data><Comment/></Cell>
<Cell ss:MergeAcross="1"><Data ss:Type="DateTime">2026-03-03T00:00:00.000</Data></Cell></Row><Row ss:Span="1">
<Cell ss:Index="3"><Data ss:Type="Number">3.5E17</Data></Cell><Cell ss:Formula='=HYPERLINK("a","b")'/></Row></Table>
</Worksheet><Worksheet><Visible>SheetHidden</Visible></Worksheet></Workbook>""")


def html() -> list[bytes]:
    return in_each_encoding(PAGE)


def mhtml() -> list[bytes]:
    def part(kind: bytes, coding: bytes, body: bytes) -> bytes:
        headers = b"Content-Location: a.htm\r\nContent-Type: %b\r\nContent-Transfer-Encoding: %b" % (kind, coding)
        return b"--=_Next\r\n%b\r\n\r\n%b\r\n" % (headers, body)

    top = b'MIME-Version: 1.0\r\nContent-Type: multipart/related;\r\n\tboundary="=_Next"\r\n\r\n'
    parts = [
        part(b"text/css", b"8bit", b"i { visibility: hidden }"),
        part(b"text/html", b"quoted-printable", quopri.encodestring(PAGE.encode("gb18030"))),
        part(b"text/html", b"base64", base64.encodebytes(b"<table><td>a</table>")),
    ]
    return [top + b"".join(parts) + b"--=_Next--\r\n", b"From: a\nMIME-Version: 1.0\n\n<table><td>a</table>"]


def csv() -> list[bytes]:
    text = '单位,"=HYPERLINK(""a"",""b"")",="007",\r\n\r\n"a,\r\nb",3.5E+17,"c\t",\r\n#N/A,,17,\r\n'
    return [*in_each_encoding(text), *(text.replace(",", mark).encode() for mark in "\t;|")]


SEEDS: dict[str, Callable[[], list[bytes]]] = {
    seeds.__name__: seeds for seeds in (xlsx, xlsb, xls, ods, xml, html, mhtml, csv)
}
