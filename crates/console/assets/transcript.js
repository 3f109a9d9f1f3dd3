// The player beside a transcript. It writes the times of each line, and a double click on a line plays it.

import { Film } from "./film.js";

/** @param {string} id */
const byId = (id) => /** @type {HTMLInputElement} */ (document.getElementById(id));
const video = /** @type {HTMLVideoElement} */ (document.getElementById("film"));
const lines = byId("lines"), place = byId("place");
const film = new Film(video, 0, () => { byId("unplayable").hidden = false; });

/** @param {string} line */
const timesOf = (line) => line.normalize("NFKC").split(/\s/)[0].split(/[-~–—]+/).map((at) => at.split(":").reduce((sum, part) => sum * 60 + Number(part), 0));
/** @param {number} seconds */
const written = (seconds) => `${Math.floor(seconds / 60)}:${(seconds % 60).toFixed(1).padStart(4, "0")}`;
const toggle = () => video.paused ? video.play().catch(() => {}) : video.pause();

function stamp() {
  const before = lines.value.trimEnd(), from = timesOf(before.slice(before.lastIndexOf("\n") + 1))[1] || 0;
  video.pause();
  lines.value = `${before}\n${written(from)}-${written(film.time)} `.trimStart();
  lines.focus();
}

video.addEventListener("timeupdate", () => { place.value = String(film.time); });
place.oninput = () => film.seek(Number(place.value));
byId("toggle").onclick = toggle;
byId("stamp").onclick = stamp;
byId("recognise")?.addEventListener("click", () => { byId("working").hidden = false; });
lines.ondblclick = () => film.seek(timesOf(lines.value.slice(lines.value.lastIndexOf("\n", (lines.selectionStart ?? 1) - 1) + 1))[0] || 0);
lines.onkeydown = (event) => {
  if (event.isComposing) return;
  if (event.key === "Escape") toggle();
  if (event.key === "Enter" && event.ctrlKey) stamp();
};
