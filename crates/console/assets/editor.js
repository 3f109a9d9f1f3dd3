// Draws boxes on a film and previews the mask. The form's fields are the only state, so they can be typed as well.

import { Film } from "./film.js";

/** @param {string} id */
const byId = (id) => /** @type {HTMLInputElement} */ (document.getElementById(id));
/** @param {string} name */
const field = (name) => byId(`field-${name}`);
const video = /** @type {HTMLVideoElement} */ (document.getElementById("film"));
const stage = byId("stage"), place = byId("place"), boxes = field("boxes"), muted = field("muted");
const film = new Film(video, 0, () => { byId("unplayable").hidden = false; });
/** @type {number[] | null} Where a drag began, and where it is, in percent. */
let drag = null;
let from = "0.00";

/** @param {string} position */
const seconds = (position) => position.normalize("NFKC").split(":").reduce((sum, part) => sum * 60 + Number(part), 0);
/** @param {string} line */
const keysOf = (line) => line.split(/\s+/).filter((text) => text.includes("@")).map((text) => (
  { text, at: seconds(text.split("@")[0]), sides: text.split("@")[1].split(/[,，]/).map(Number) }
));
/** @param {number[]} corners */
const sidesOf = ([x, y, x2, y2]) => [Math.min(x, x2), Math.min(y, y2), Math.abs(x2 - x), Math.abs(y2 - y)];

/** @param {PointerEvent} event */
function pointOf(event) {
  const { left, top, width, height } = video.getBoundingClientRect();
  return [(event.clientX - left) / width, (event.clientY - top) / height].map((part) => 100 * Math.max(0, Math.min(1, part)));
}

/** @param {string} line */
function sidesNow(line) {
  const keys = keysOf(line), now = film.time;
  const one = keys.filter(({ at }) => at <= now + 0.01).pop(), next = keys.find(({ at }) => at >= now - 0.01);
  if (!one || !next) return [];
  const part = next.at > one.at ? (now - one.at) / (next.at - one.at) : 0;
  return [one.sides.map((side, index) => side + (next.sides[index] - side) * part)];
}

function show() {
  const all = [...boxes.value.split("\n").flatMap(sidesNow), ...drag ? [sidesOf(drag)] : []];
  byId("drawn").replaceChildren(...all.map((sides) => {
    const box = document.createElement("div");
    for (const [index, name] of ["left", "top", "width", "height"].entries()) box.style.setProperty(name, `${sides[index]}%`);
    return box;
  }));
  video.muted = muted.value.split("\n").map((line) => line.split(/[-－~～–—]+/).map(seconds)).some(([start, end]) => start <= film.time && film.time <= end);
  place.value = byId("at").value = film.time.toFixed(2);
  requestAnimationFrame(show);
}

stage.onpointerdown = (event) => {
  video.pause();
  stage.setPointerCapture(event.pointerId);
  drag = [...pointOf(event), ...pointOf(event)];
};
stage.onpointermove = (event) => drag?.splice(2, 2, ...pointOf(event));
stage.onpointerup = () => {
  const sides = sidesOf(drag ?? [0, 0, 0, 0]), now = film.time.toFixed(2), lines = boxes.value.split("\n");
  drag = null;
  if (sides[2] < 0.5 || sides[3] < 0.5) return;
  const keys = keysOf(lines.pop() ?? "").filter(({ at }) => at !== Number(now));
  keys.push(...keysOf(`${now}@${sides.map((side) => side.toFixed(1))}`));
  boxes.value = [...lines, keys.sort((one, next) => one.at - next.at).map(({ text }) => text).join(" ")].join("\n");
};
place.oninput = () => film.seek(Number(place.value));
byId("toggle").onclick = () => video.paused ? video.play().catch(() => {}) : video.pause();
byId("another").onclick = () => { boxes.value += "\n"; };
byId("from").onclick = () => {
  from = film.time.toFixed(2);
  if (field("method").value !== "masked") field("start").value = from;
};
byId("to").onclick = () => {
  if (field("method").value === "masked") muted.value = `${muted.value}\n${from}-${film.time.toFixed(2)}`.trim();
  else field("end").value = film.time.toFixed(2);
};
boxes.form?.addEventListener("submit", () => { byId("working").hidden = false; });
show();
