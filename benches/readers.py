#!/usr/bin/env python3
"""The processor time that reading a spreadsheet takes, at a usual size and at ten times that.

Each file is the index of a takeover whose files are all missing, so the cluster has no work for its rows. The time of
a run with the smallest file is taken off. It fails if a row is not read, or if ten times the size costs over 15 times.
"""

import argparse
import resource
import sys
import zipfile
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests/common"))

from trial import temporary_trial

ROUNDS, GROWTH_MAX = 5, 15
INDEX = Path("index")
HEADINGS = ["文件路径", "资料编号", "执法人员", "开始时间", "备注"]
OFFICE = "http://schemas.openxmlformats.org"

Rows = list[list[str]]


def rows_of(count: int) -> Rows:
    return [HEADINGS, *([f"2022/MOV{it:07}.MP4", f"Z{it}", "林小红", "2022/3/1 9:30", "巡查"] for it in range(count))]


def marked(rows: Rows, row: str, cell: str) -> str:
    return "".join(row.format("".join(map(cell.format, cells))) for cells in rows)


def zipped(parts: dict[str, str]) -> None:
    with zipfile.ZipFile(INDEX, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, text in parts.items():
            archive.writestr(name, text)


def csv(rows: Rows) -> None:
    INDEX.write_text("\n".join(map(",".join, rows)), encoding="utf-8")


def xlsx(rows: Rows) -> None:
    def related(kind: str, target: str) -> str:
        one = f'<Relationship Id="r" Type="{OFFICE}/officeDocument/2006/relationships/{kind}" Target="{target}"/>'
        return f"<Relationships>{one}</Relationships>"

    data = marked(rows, "<row>{}</row>", '<c t="inlineStr"><is><t>{}</t></is></c>')
    sheets = '<sheets><sheet name="s" sheetId="1" r:id="r"/></sheets>'
    parts = {
        "_rels/.rels": related("officeDocument", "xl/workbook.xml"),
        "xl/workbook.xml": f'<workbook xmlns:r="{OFFICE}/officeDocument/2006/relationships">{sheets}</workbook>',
        "xl/_rels/workbook.xml.rels": related("worksheet", "worksheets/s.xml"),
        "xl/worksheets/s.xml": f"<worksheet><sheetData>{data}</sheetData></worksheet>",
    }
    zipped(parts)


def ods(rows: Rows) -> None:
    data = marked(rows, "<t:table-row>{}</t:table-row>", "<t:table-cell><x:p>{}</x:p></t:table-cell>")
    content = f"<o:spreadsheet><t:table>{data}</t:table></o:spreadsheet>"
    zipped({"mimetype": "application/vnd.oasis.opendocument.spreadsheet", "content.xml": content})


def xml(rows: Rows) -> None:
    data = marked(rows, "<Row>{}</Row>", '<Cell><Data ss:Type="String">{}</Data></Cell>')
    text = f'<?xml version="1.0"?><Workbook><Worksheet><Table>{data}</Table></Worksheet></Workbook>'
    INDEX.write_text(text, encoding="utf-8")


def html(rows: Rows) -> None:
    INDEX.write_text(f"<html><table>{marked(rows, '<tr>{}</tr>', '<td>{}</td>')}</table></html>", encoding="utf-8")


def huge_cell(count: int) -> Rows:
    """One row, whose last cell has many spaces and then many hidden pieces."""
    headings, row = rows_of(1)
    return [headings, [*row[:-1], f"{' ' * 40 * count}<span hidden>{'x<b>' * 10 * count}</span>t"]]


def cost(write: Callable[[Rows], None], rows: Rows) -> tuple[float, int]:
    """The least processor time in seconds, and the size of the file."""
    write(rows)
    times = []
    for _ in range(ROUNDS):
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        figures = trial.run(f"takeover run bench --folder old --index {INDEX} --unit U1")
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        times.append(after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime)
        if figures["files_missing"] != len(rows) - 1:
            sys.exit(f"{write.__name__}: {len(rows) - 1} rows gave {figures}")
    return min(times), INDEX.stat().st_size


def measure(count: int) -> None:
    trial.up("--nodes 3 --scheme 2+1 --no-console")
    trial.run("takeover open bench --system bench --custodian custodian")
    Path("old").mkdir()
    Path("old/stray.mp4").write_text("footage")
    readers = {"CSV": csv, "XLSX": xlsx, "ODS": ods, "Excel 2003 XML": xml, "HTML": html}
    cases = [*((name, write, rows_of) for name, write in readers.items()), ("one HTML cell", html, huge_cell)]
    print(f"| reader | {count} rows | {10 * count} rows | growth (goal: at most {GROWTH_MAX}) |\n|---|---|---|---|")
    growths = []
    for name, write, make in cases:
        (start, _), *costs = (cost(write, make(size)) for size in (1, count, 10 * count))
        growths.append((costs[1][0] - start) / (costs[0][0] - start))
        cells = [f"{size / 1e6:.2f} MB in {1000 * (seconds - start):.0f} ms" for seconds, size in costs]
        print(f"| {name} | {' | '.join(cells)} | {growths[-1]:.1f} |", flush=True)
    if not all(0 < growth <= GROWTH_MAX for growth in growths):
        sys.exit("a reader grows faster than its input, or the files are too small to measure")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("strongroom", type=Path)
    parser.add_argument("--rows", type=int, default=10_000, help="the usual size, at most 100,000")
    arguments = parser.parse_args()
    with temporary_trial(arguments.strongroom) as trial:
        measure(arguments.rows)
