// Takes the folder and shows the report. What is shown comes from proved records, and goes into the page as text only.

const $ = (id) => document.getElementById(id);
const both = (zh, en) => element("span", {}, element("span", { lang: "zh" }, zh), element("span", { lang: "en" }, en));
const grouped = (digits) => element("code", {}, digits.match(/.{8}/g).join(" "));
const beijing = (ms) => new Date(ms + 8 * 3600e3).toISOString().slice(0, 19).replace("T", " ");
const sized = (bytes) => bytes < 1 << 20 ? `${Math.ceil(bytes / 1024)} KiB` : `${(bytes / 2 ** 20).toFixed(1)} MiB`;
// A mark of writing direction could make one name look like another.
const plain = (text) => String(text).replace(/[\0-\x1f\u200e\u200f\u202a-\u202e\u2066-\u2069]/g, "\ufffd");

let shown;

function element(name, properties, ...children) {
  const made = Object.assign(document.createElement(name), properties);
  made.append(...children.map((child) => child instanceof Node ? child : plain(child)));
  return made;
}

function fill(id, children) {
  $(id).textContent = "";
  children.forEach((child) => $(id).append(child));
}

// The parts of the page say in which states they are seen.
function enter(state) {
  document.body.dataset.state = state;
  for (const part of document.querySelectorAll("[data-in]")) part.hidden = !part.dataset.in.split(" ").includes(state);
}

// `all` are pairs of a path and a file.
async function take(all) {
  if (document.body.dataset.state === "busy") return;
  enter("busy");
  stop();
  try {
    const top = all.length ? all[0][0].split("/")[0] + "/" : "";
    const start = all.every(([path]) => path.startsWith(top)) ? top.length : 0;
    const files = new Map(all.map(([path, file]) => [path.slice(start).normalize("NFC"), file]));
    if (files.size < all.length || ![PROOF, TAG_MANIFEST].some((path) => files.has(path))) return enter("no-package");
    const total = all.reduce((sum, [, file]) => sum + file.size, 1);
    let done = 0;
    show(await check(files, (path, bytes) => {
      $("progress").value = (done += bytes) / total;
      $("reading").textContent = `${sized(done)} / ${sized(total)}　${plain(path)}`;
    }));
  } catch (error) {
    enter("no-package");
    throw error;
  }
}

function show(report) {
  const { faults, record, items, policies, stamps, signatures } = shown = report;
  fill("faults", faults.map(({ path, wrong }) => element("li", {}, element("code", {}, path), "　", both(...wrong))));
  if (faults.length) return enter("bad");

  const { cosigners, policy } = record.checkpoint, voters = cosigners.filter((by) => by.isVoter);
  const witnesses = report.witnesses.map((by) => element("div", {}, `${by.name} (${beijing(by.time)})`,
    element("small", {}, both("名称由出具机关提供，请向见证方核对其公钥：", "the name is the agency's word; ask the witness whether this is its key: "), element("code", {}, by.key))));
  const facts = [
    ["出具机关", "Agency", [...new Set(items.map(({ said }) => said.agency))].filter(Boolean).join("、") || "—"],
    ["案号", "Case", report.cases.join("、") || "—"],
    ["申请编号", "Request", record.fact("request")],
    ["接收方", "Receiver", record.fact("receiver") || "—"],
    ["制作人、时间", "Made by, at", `${record.by}　${beijing(record.time)}`],
    ["份数", "Part", both(`第 ${record.fact("bag")} 份，共 ${record.fact("bags")} 份`, `${record.fact("bag")} of ${record.fact("bags")}`)],
    ["机关签名", "Signed by", both(`该机关 ${policy.voters.length} 台表决服务器中的 ${voters.length} 台`, `${voters.length} of the agency's ${policy.voters.length} voting servers`)],
    ["外部见证方", "Witnesses", witnesses.length ? element("div", {}, ...witnesses) : both("无：仅有该机关自己的签名", "none: only the agency itself has signed")],
    ["时间戳", "Time-stamps", stamps ? both(`${stamps} 个，本页未验证；请用 strongroom verify`, `${stamps}, not verified by this page; use strongroom verify`) : both("无", "none")],
    ...(signatures ? [["SM2 签名", "SM2 signatures", both(`${signatures} 个，本页未验证；请用 strongroom verify`, `${signatures}, not verified by this page; use strongroom verify`)]] : []),
  ];
  // As `verify::times` has it.
  const sealed = record.fact("trial") ? 0 : items.reduce((last, { seal }) => Math.max(last, seal.fact("sealedAt")), 0);
  if (cosigners.some((by) => sealed - by.time > 60000 || by.time - Date.now() > 3600000) || voters.some((by) => voters.some((other) => by.time - other.time > 60000))) {
    facts.push(["时间矛盾", "Times disagree", both("签名时间、入库时间与本机时间不能同时成立，有时钟不准；内容核验不受影响", "a clock was wrong at a seal or a signature, or this computer's is; the contents are proved all the same")]);
  }
  fill("facts", facts.map(([zh, en, value]) => element("tr", {}, element("th", {}, both(zh, en)), element("td", {}, value))));
  fill("fingerprint", [grouped(policies[0].fingerprint)]);
  fill("digest", [grouped(record.digest)]);
  const visits = new Map();
  items.forEach((item, index) => visits.set(item.said.activity, [...visits.get(item.said.activity) || [], row(item, index)]));
  const head = ({ activity, activity_started: started, place, matter }) => element("tr", { className: "visit" }, element("th", { colSpan: 7 },
    ...activity ? [both("执法活动：", "Visit: "), [String(started).slice(0, 16).replace("T", " "), place, matter].filter(Boolean).join("　")] : [both("其他资料", "Other items")]));
  fill("items", [].concat(...[...visits].map(([activity, rows]) =>
    visits.size > 1 || activity ? [head(items.find(({ said }) => said.activity === activity).said), ...rows] : rows)));
  $("trial").hidden = !record.fact("trial");
  // A seal stands in its receipt and in its history.
  const unknown = new Map(report.unknown.map((one) => [JSON.stringify(one), one]));
  fill("unknown", [...unknown.values()].map(({ part, number, seq }) =>
    element("li", {}, both(`存证条目 #${seq} 中的${PARTS[part]} ${number}`, `${part} ${number} in record #${seq}`))));
  compare();
}

const PARTS = { act: "操作类型", fact: "记载事项", field: "字段" };

const STARTS = {
  content: ["摄录开始（设备时钟）", "start by the device's clock: "], typed: ["摄录开始（人工填写）", "start as somebody typed it: "],
  name: ["摄录开始（据文件名）", "start by the file's name: "], "file-system": ["摄录开始（据文件时间）", "start by the file's time: "],
  original: ["摄录开始（据原始记录）", "start by its original: "], unknown: ["摄录开始（来源未记录）", "start, from an unrecorded source: "],
  claimed: ["摄录开始（据原系统记载）", "start by the old system's index: "],
};
const LIMITS = {
  TAKEN_OVER: ["接管自原系统：证明自入库时起，此前的情况只是原系统的记载", "taken over from an older system: the proof begins at the seal, and all that lies before is that system's claim"],
  OLD_DIGEST_DIFFERS: ["接管时，文件与原系统记载的校验值不符", "at the takeover, the file did not have the digest that the older system gave"],
};
const METHODS = {
  clip: ["剪辑片段", "clip"], transcode: ["转码件", "converted"], still: ["截图", "still"], masked: ["遮挡处理件", "masked"], transcript: ["文字记录", "transcript"],
};

function row(item, index) {
  const { path, seal: { fact }, said } = item, name = path.split("/").slice(2).join("/");
  const sealedAs = name === fact("name") ? "" : element("small", {}, both("入库时名为 ", "sealed as "), fact("name"));
  // The maker chose the name, with the time in it. A camera's clock may say what no date can hold.
  const start = Math.abs(fact("start")) < 1e14 ? beijing(fact("start")) : "—";
  const [, source] = /^start_source=(.*)$/m.exec(fact("form") || "") || [];
  const findings = (fact("finding") || "").split(" "), isClaimed = findings.includes("TAKEN_OVER") && source === "typed";
  const recorded = element("small", {}, both(...isClaimed ? STARTS.claimed : STARTS[source] || STARTS.unknown), start);
  const limits = Object.keys(LIMITS).filter((finding) => findings.includes(finding)).map((finding) => element("small", {}, element("b", {}, both(...LIMITS[finding]))));
  const file = element("div", {}, name, sealedAs, recorded, ...limits, element("small", {}, element("code", {}, hex(fact("sha256")))));
  const isDesk = fact("device") === "desk", method = METHODS[fact("method")];
  const kind = fact("derivedFrom") ? element("b", {}, both("派生资料，非原件", "derived, not an original"), element("small", {}, method ? both(...method) : ""))
    : isDesk ? both("人工上传件", "uploaded by a person") : both("原件", "original");
  const from = element("div", {}, said.unit_name || fact("unit"), element("small", {}, isDesk ? "" : fact("device")));
  const tag = fact("method") === "transcript" ? "pre" : { video: "video", audio: "audio", photo: "img" }[fact("mediaType")];
  const button = tag ? element("button", { onclick: () => play(item, tag, name) }, ["img", "pre"].includes(tag) ? both("查看", "Show") : both("播放", "Play")) : "";
  const cells = [index + 1, file, kind, sized(fact("size")), from, beijing(fact("sealedAt")), button];
  return element("tr", {}, ...cells.map((cell) => element("td", {}, cell)));
}

const SOUND = /^(aac|e?ac3|adpcm|a[lp]ac|amr|flac|g7|mp[23]|opus|pcm|vorbis)/;

// Only files that were checked come here, and only as film, sound, a picture or plain text.
async function play({ file, copy, said }, tag, name) {
  stop();
  const player = tag === "pre" ? element(tag, { textContent: await wordsOf(file) }) : element(tag, { controls: true, autoplay: true, alt: name, src: URL.createObjectURL(copy || file) });
  player.onerror = () => { $("unplayable").hidden = false; };
  fill("playing", [plain(name)]);
  fill("screen", [player]);
  $("converted").hidden = !copy;
  const codecs = (said.codecs || "").split(" ").filter(Boolean), sounds = codecs.filter((codec) => SOUND.test(codec)).length;
  $("tracks").hidden = sounds < 2 && codecs.length - sounds < 2;
  $("shortened").hidden = tag !== "pre" || file.size <= TEXT_BYTES_MAX;
  $("player").hidden = false;
  $("player").scrollIntoView();
}

// A transcript from elsewhere may be in UTF-16 or GBK.
async function wordsOf(file) {
  const bytes = await bytesOf(file.slice(0, TEXT_BYTES_MAX));
  const text = new TextDecoder({ 255: "utf-16le", 254: "utf-16be" }[bytes[0]]).decode(bytes);
  return (bytes[0] < 254 && text.includes("\ufffd") ? new TextDecoder("gb18030").decode(bytes) : text).split(/\r?\n/).map(plain).join("\n");
}

function stop() {
  for (const player of $("screen").children) URL.revokeObjectURL(player.src);
  fill("screen", []);
  $("player").hidden = $("unplayable").hidden = true;
}

// Three groups of eight: a forger would have to try 2^96 policies.
const TYPED_MIN = 24;

// Only a fingerprint from elsewhere makes a package trusted.
function compare() {
  const given = $("given").value.normalize("NFKC").toLowerCase().replace(/[\s:-]/g, "");
  const fitting = shown.policies.filter(({ fingerprint }) => given.length >= TYPED_MIN && fingerprint.startsWith(given));
  $("unfollowed").hidden = fitting.some((policy) => shown.record.chain.includes(policy));
  $("typed").textContent = `${given.length} / ${TYPED_MIN}`;
  enter(fitting.length ? shown.unknown.length ? "too-old" : "trusted" : given.length < TYPED_MIN ? "self-consistent" : "other-policy");
}

$("language").onclick = () => document.documentElement.lang = document.documentElement.lang === "zh" ? "en" : "zh";
$("print").onclick = () => print();
$("given").oninput = compare;
$("folder").onclick = () => { $("folder").value = ""; };
$("folder").onchange = () => take(Array.from($("folder").files, (file) => [file.webkitRelativePath, file]));
// The input itself takes a dropped folder: on a page from a disk, Chrome refuses to read it through `webkitGetAsEntry`.
$("folder").ondrop = $("folder").onclick;
document.ondragover = document.ondrop = (event) => {
  if ([$("folder"), $("given")].includes(event.target)) return;
  event.preventDefault();
  event.dataTransfer.dropEffect = "none";
};
if (crypto.subtle) enter("ready");
