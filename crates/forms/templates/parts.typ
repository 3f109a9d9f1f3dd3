// 各种文书共用的部分：纸张、标题、栏目、清单、签字栏。字体、边距和列宽在此修改。
// What all forms share: paper, title, fields, table, boxes to sign. Change fonts, margins and widths here.

#let form = json("form.json")
#let fonts = ("Noto Serif CJK SC",)
#let rule = 0.5pt
#let aside = luma(90)

// Widths of columns by their names. The others share what is left.
#let widths = (
  seq: 3.1em, record: 5.1em, format: 4em, duration: 5.2em, size: 7em, nature: 7.5em, class: 5.1em,
  sha256: if form.kind in ("extraction-list", "disposal-certificate") { 19em } else { 10.2em }, package_no: 10.2em,
  item: 8.4em, report_period: 4.6em, device_no: 7em, category: 6em, recorder: 5.1em, by: 6.1em,
  content: 1.6fr, content_viewed: 1.6fr, reason: 1.6fr, place: 1.4fr, details: 3fr, results: 3.6fr, object: 1.8fr,
  position: 7.5em, speaker: 6em, rectification: 1.7fr, preservation_status: 7.1em,
)
#let is-time(name) = name != "used_at" and name.ends-with(regex("_at|start|end"))

// A text of the data. Long runs of letters may break, and a digest is set in groups of eight.
#let shown(value) = {
  let run = regex("[!-~]{11,}")
  for (plain, found) in value.split(run).zip(value.matches(run) + (none,)) {
    plain
    if found == none { continue }
    if found.text.contains(regex("^[0-9a-f]{32,}$")) {
      set text(font: "DejaVu Sans Mono", size: 0.88em)
      // An item's id is for looking it up, so it steps back. People compare a digest.
      set text(size: 0.8em, fill: aside) if found.text.len() == 32
      found.text.clusters().chunks(8).map(group => box(group.join(), inset: (x: 0.1em))).join()
    } else {
      found.text.clusters().chunks(3).map(group => box(group.join())).join()
    }
  }
}

#let worded(cell) = cell.at("printed", default: cell.text)

// What was typed has a mark. It is no asterisk, which would read as a masked name.
#let filled(cell) = {
  shown(worded(cell))
  if cell.from == "hand" { super(typographic: false)[※] }
}
#let field(name) = form.fields.find(field => field.name == name)
#let value(name) = filled(field(name).cell)

#let paper(flipped: false, body) = {
  set document(title: form.title + " " + form.subject, author: form.agency, date: none)
  set text(font: fonts, size: 10.5pt, lang: "zh", region: "cn")
  set table(stroke: rule, align: horizon)
  show regex("（(推算|人工填写|经更正|提供人)）|不?符合"): box
  show regex("，存证条目 \\d+"): set text(size: 0.75em, fill: aside)
  // A character that no font has is printed as its number, and not as an empty box.
  // Letters that join or stack are set as whole words, since one by one they lose their shapes.
  let joined = "\u{600}-\u{6ff}\u{750}-\u{77f}\u{f00}-\u{fff}\u{1800}-\u{18af}\u{200c}\u{200d}\u{fb50}-\u{fdff}\u{fe70}-\u{fefc}"
  show regex("[" + joined + "]+( +[" + joined + "]+)*|[^\\s -~\u{200e}\u{3000}-\u{303f}\u{4e00}-\u{9fa5}\u{ff01}-\u{ff5e}\u{10fffd}]"): word => context {
    let size(body) = measure(text(top-edge: "bounds", bottom-edge: "bounds", body))
    let letters = word.text.codepoints()
    let number(letter) = "〔U+" + upper(str(letter.to-unicode(), base: 16)) + "〕"
    if size(word) == size("\u{10fffd}" * letters.len()) { letters.map(number).join() } else { word }
    // Without the left-to-right mark, a number after an Uyghur name is printed before it.
    if word.text.match(regex("\\p{Arabic}")) != none { "\u{200e}" }
  }
  set page(
    paper: "a4",
    flipped: flipped,
    margin: if flipped { (x: 18mm, top: 22mm, bottom: 20mm) } else { (left: 25mm, right: 20mm, y: 22mm) },
    background: if form.draft { rotate(-30deg, text(110pt, fill: luma(225))[草　稿]) },
    header: text(9pt, align(right, {
      if form.trial [试验集群，不作为证据]
      if form.draft [　草稿]
    })),
    footer: context text(8.5pt)[
      #form.title　#shown(form.subject) #h(1fr) 第 #here().page() 页　共 #counter(page).final().first() 页
    ],
  )
  body
}

#let title = {
  align(center, text(14pt, form.agency))
  align(center, block(above: 1.1em, text(19pt, weight: "bold", form.title)))
  align(right, block(above: 1.2em, below: 0.7em, text(9.5pt)[编号：#shown(form.subject)]))
}

// Fields with their names. Short ones stand side by side.
#let fields(list, across: 2) = {
  let is-short(field) = worded(field.cell).len() <= 33 and field.words.len() <= 27 and not worded(field.cell).contains("\n")
  let lines = ()
  for field in list {
    let fits = lines != () and lines.last().len() < across and lines.last().all(is-short) and is-short(field)
    if fits { lines.last().push(field) } else { lines.push((field,)) }
  }
  let cells = for line in lines {
    for (index, field) in line.enumerate() {
      let span = if index + 1 == line.len() { 2 * (across - index) - 1 } else { 1 }
      (align(center, strong(field.at("printed", default: field.words))), table.cell(colspan: span, filled(field.cell)))
    }
  }
  block(below: 0.8em, table(columns: (8.1em, 1fr) * across, inset: (x: 0.5em, y: 0.7em), ..cells))
}

#let signatures = {
  let place-for(who) = block(width: 100%)[#who #v(11mm) #align(right)[年#h(2em)月#h(2em)日]]
  let boxes = form.signers.map(who => place-for[#shown(who)（签名）：])
  if form.seal { boxes.push(place-for[单位（公章）：]) }
  set text(10pt)
  for line in boxes.chunks(if form.kind == "disposal-approval" { 5 } else if boxes.len() == 4 { 4 } else { 3 }) {
    block(spacing: 0pt, breakable: false, table(columns: (1fr,) * line.len(), align: top, inset: 0.6em, ..line))
  }
}

#let notes = {
  // The letter's number is set without a mark.
  let marked = form.fields.filter(field => (form.kind, field.name) != ("transfer-letter", "document_no"))
  let cells = marked.map(field => field.cell) + form.rows.map(dictionary.values).flatten()
  let lines = form.notes
  if cells.any(cell => cell.from == "hand") { lines.push("标※的内容为人工填写，并非取自系统记录。") }
  if cells.any(cell => cell.text.contains("（推算）")) { lines.push("推算时间已按测得的设备时钟偏差校正。") }
  lines.push(if form.kind == "transcript" { "起止位置自来源文件开头算起（时:分:秒）。摄录开始时间为北京时间。" } else { "时间均为北京时间。" })
  block(above: 0.9em, text(8.5pt)[说明：#lines.join()])
}

// The table, and what comes `below` it. Its head is repeated on each page, and a row of usual length stays whole.
#let rows(below) = {
  set text(9pt)
  set par(leading: 0.5em)
  let names = form.columns.map(column => column.name)
  // A wider column holds more text in as many lines.
  let room(name) = {
    let width = widths.at(name, default: 1fr)
    240 * if type(width) == fraction { width / 1fr } else { 1 }
  }
  let is-long(row) = row.pairs().any(((name, cell)) => worded(cell).len() + 15 * worded(cell).matches("\n").len() > room(name))
  let line(row) = names.map(name => table.cell(
    breakable: is-long(row),
    align: horizon + if name in ("results", "details", "rectification") { left } else { center },
    filled(row.at(name)),
  ))
  let lines = form.rows.map(line) + (
    table.cell(colspan: names.len(), align: center)[共 #form.rows.len() 项，以下空白],
    table.cell(colspan: names.len(), stroke: (x: none, bottom: none), inset: (top: 1em, rest: 0pt), below),
  )
  // Nobody should sign an empty page: a column without width ties the last row to what comes below.
  let tied = if form.signers.len() > 6 { 1 } else if form.rows == () or is-long(form.rows.last()) { 2 } else { 3 }
  let tie(count) = table.cell(rowspan: count, breakable: count == 1, stroke: none, inset: 0pt)[]
  table(
    columns: (0pt,) + names.map(name => widths.at(name, default: if is-time(name) { 7.1em } else { 1fr })),
    inset: (x: 0.4em, y: 0.6em),
    table.header(tie(1), ..form.columns.map(column => table.cell(align: center + horizon, fill: luma(240), strong(column.words)))),
    ..(lines.slice(0, -tied).map(line => (tie(1), line)), tie(tied), lines.slice(-tied)).flatten(),
  )
}
