// Uploads files one after another; screens/upload.rs has the steps. A file is done only with its receipt, and none is deleted.

import { sha256 } from "./sha256.js";

const byId = id => document.getElementById(id);
const form = byId("upload"), list = byId("list"), words = list.dataset;
const HOUR_MS = 3600 * 1000, ATTEMPTS_MAX = 12, ROUNDS_MAX = 5, BLOCK_BYTES = 256 * 1024;
const entries = new Set();
let isBusy = false, adding = 0;

const size = bytes => bytes < 2 ** 30 ? `${(bytes / 2 ** 20).toFixed(2)} MiB` : `${(bytes / 2 ** 30).toFixed(2)} GiB`;
const inBeijing = ms => new Date(ms + 8 * HOUR_MS).toISOString().slice(0, 19);
const unfinished = () => [...entries].filter(entry => !entry.item);

// The console reads the facts, and asks for the blocks of the file that it needs. `start` is what somebody has typed.
const factsOf = async (file, path, start = "") => {
  for (let blocks = ""; ;) {
    const parts = blocks.split(".").filter(Boolean).map(number => file.slice(number * BLOCK_BYTES, (Number(number) + 1) * BLOCK_BYTES));
    const answer = await put("facts", { path, size: file.size, modified_ms: file.lastModified, start, blocks }, new Blob(parts));
    if (!answer.more) return answer;
    blocks += answer.more;
  }
};

const sum = () => {
  const left = unfinished().length + adding;
  list.hidden = !list.querySelector("tbody tr");
  if (isBusy) byId("begun")?.remove();
  byId("start").disabled = isBusy || adding > 0 || !left;
  byId("unfinished").hidden = !left;
  byId("finished").hidden = left > 0 || !entries.size;
  byId("count").textContent = `${entries.size - unfinished().length} / ${entries.size}`;
  byId("receipts").search = [...entries].map(entry => `item=${entry.item}`).join("&");
};

const say = (entry, text, tone = "") => Object.assign(entry.part(".state"), { textContent: text, className: `state ${tone}` });

const addRow = (name, facts) => {
  const row = byId("row").content.firstElementChild.cloneNode(true);
  const entry = { ...facts, round: 0, part: selector => row.querySelector(selector) };
  entry.part(".name").textContent = name.replace(/\p{C}/gu, "\ufffd");
  entry.part("button").onclick = () => { entries.delete(entry); row.remove(); sum(); };
  entries.add(entry);
  list.querySelector("tbody").append(row);
  return entry;
};

// A file, or what was dropped: a file or a folder. What cannot be read gets a row too, so that the card does not count as done.
const add = async source => {
  try {
    if (source.isDirectory) {
      const reader = source.createReader(), next = () => new Promise((done, fail) => reader.readEntries(done, fail));
      for (let found = await next(); found.length; found = await next()) for (const inner of found) await add(inner);
      return;
    }
    const file = source.isFile ? await new Promise((done, fail) => source.file(done, fail)) : source;
    const path = source.fullPath?.slice(1) || file.name, facts = await factsOf(file, path);
    const entry = addRow(file.name, { file, path, read: facts.read, isCompanion: !!facts.companion, rank: Number(facts.rank) });
    entry.part("input").value = inBeijing(Number(facts.start_ms));
    entry.shown = entry.part("input").value;
    entry.part(".source").textContent = facts.source;
    entry.part(".length").textContent = facts.length || "—";
    if (facts.left_out) {
      entries.delete(entry);
      entry.part("input").disabled = true;
      say(entry, facts.left_out);
    }
    entry.part(".size").textContent = size(file.size);
  } catch ({ text }) {
    const entry = addRow(source.name, {});
    entry.part("input").disabled = true;
    say(entry, text || words.unreadable, "late");
  }
};

const addAll = async sources => {
  adding++;
  sum();
  for (const source of sources) await add(source);
  adding--;
  sum();
};

// Only XMLHttpRequest tells how much of a body has gone.
const put = (path, query, body, progress) => new Promise((done, fail) => {
  const request = new XMLHttpRequest();
  request.open("PUT", `/upload/${path}?${new URLSearchParams(query)}`);
  request.setRequestHeader("x-form-key", form.dataset.key);
  request.upload.onprogress = event => progress?.(event.loaded);
  request.onloadend = () => {
    const { status, responseText } = request, type = request.getResponseHeader("content-type") ?? "";
    if (status === 200 && type.endsWith("urlencoded")) done(Object.fromEntries(new URLSearchParams(responseText)));
    else fail({ mayPass: status === 0 || status >= 500, text: type.startsWith("text/plain") ? responseText : "" });
  };
  request.send(body);
});

// The recording that a companion is kept with: the first by rank of its name in its folder, or else the only one of the best rank.
const recordingOf = companion => {
  const stem = entry => entry.path.toLowerCase().replace(/\.[^./]*$/, ""), name = entry => stem(entry).split("/").pop();
  const named = [...entries].filter(entry => companion.isCompanion && entry.file && !entry.isCompanion && name(entry) === name(companion));
  named.sort((one, other) => one.rank - other.rank);
  const best = named.filter(entry => entry.rank === named[0].rank);
  return named.find(entry => stem(entry) === stem(companion)) ?? (best.length === 1 ? best[0] : undefined);
};

// Answers what was sealed, or `anew` where this upload can never be.
const attempt = async (entry, asked) => {
  const { file, path, round } = entry, start = entry.part("input").value;
  const recording = recordingOf(entry);
  if (recording && !recording.item) throw { text: words.failed };
  const tell = (text, bytes) => { say(entry, `${text} ${size(bytes)}`); entry.part("progress").value = bytes / (file.size || 1); };
  if (!entry.sha256) entry.sha256 = await sha256(file, bytes => tell(words.reads, bytes)).catch(() => { throw { text: words.unreadable }; });
  const facts = { ...asked, size: file.size, sha256: entry.sha256 };
  const { read } = start === entry.shown ? entry : await factsOf(file, path, start);
  const opened = await put("open", { ...facts, name: file.name, read, round, recording: recording?.item ?? "" });
  if (opened.anew) return opened;
  if ("offset" in opened) {
    const offset = Number(opened.offset);
    if (offset > entry.offset) entry.attempts = 0;
    entry.offset = offset;
    const progress = bytes => tell(offset ? words.resumes : words.sends, offset + bytes);
    await put(`${opened.item}/bytes`, { offset, size: file.size }, file.slice(offset), progress);
  }
  say(entry, words.seals);
  return put(`${opened.item}/seal`, facts);
};

const upload = async (entry, asked) => {
  let why = words.failed;
  for (entry.attempts = 0; entry.attempts < ATTEMPTS_MAX && entry.round < ROUNDS_MAX; entry.attempts++) {
    try {
      const { item, note } = await attempt(entry, asked);
      if (item) return finish(entry, item, note);
      Object.assign(entry, { round: entry.round + 1, sha256: "" });
    } catch ({ mayPass, text }) {
      why = text || words.failed;
      if (!mayPass) break;
      say(entry, text || words.again, "late");
      await new Promise(done => setTimeout(done, Math.min(1000 * 2 ** entry.attempts, 30000)));
    }
  }
  say(entry, why, "late");
  lock(entry, false);
};

const finish = (entry, item, note) => {
  entry.item = item;
  entry.part("progress").value = 1;
  entry.part(".name").href = `/items/${item}`;
  Object.assign(entry.part(".receipt"), { href: `/items/${item}/receipt`, hidden: false });
  say(entry, `${words.done} ${note}`, note ? "late" : "done");
};

const lock = (entry, isLocked) => { entry.part("input").readOnly = entry.part("button").hidden = isLocked; };

form.onsubmit = async event => {
  event.preventDefault();
  const asked = Object.fromEntries(new FormData(form)), batch = unfinished().filter(entry => entry.file);
  batch.sort((one, other) => one.isCompanion - other.isCompanion);
  const beating = setInterval(() => put("alive", {}).catch(() => {}), 60 * 1000);
  isBusy = true;
  for (const entry of batch) { lock(entry, true); say(entry, words.waits); }
  for (const entry of batch) { sum(); await upload(entry, asked); }
  isBusy = false;
  clearInterval(beating);
  sum();
};
byId("files").onchange = event => { addAll([...event.target.files]); event.target.value = ""; };
addEventListener("dragover", event => event.preventDefault());
addEventListener("drop", event => {
  event.preventDefault();
  addAll([...event.dataTransfer.items].map(item => item.webkitGetAsEntry() ?? item.getAsFile()).filter(Boolean));
});
addEventListener("beforeunload", event => {
  if (!unfinished().length) return;
  event.preventDefault();
  // Chromium before 119 asks only for this.
  event.returnValue = true;
});
