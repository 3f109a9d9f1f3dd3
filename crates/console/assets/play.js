// The player: its own buttons, the clock in the watermark, and signs of life for as long as the page is open.

import { Film } from "./film.js";

const byId = id => document.getElementById(id);
const { address, key, now, at, beatMs, idleMs } = byId("viewing").dataset;

// Without its watermark the player goes, before any footage is asked for or at the clock's next tick.
const isMarked = picture => {
  const watermark = picture.querySelector(".watermark");
  if (!watermark) return false;
  const over = watermark.getBoundingClientRect(), under = picture.getBoundingClientRect();
  const { position, visibility, opacity } = getComputedStyle(watermark);
  const covers = ["top", "right", "bottom", "left"].every(side => Math.abs(over[side] - under[side]) < 2);
  return covers && position === "absolute" && visibility === "visible" && opacity > 0;
};
const requireWatermark = () => {
  const picture = document.querySelector("#player .picture");
  if (!picture || isMarked(picture)) return;
  byId("player").remove();
  byId("unmarked").hidden = false;
};
requireWatermark();

const footage = byId("footage"), second = byId("second"), player = byId("player");
const FRAME_S = 1 / 25;
// The cluster's time in Beijing, whatever this PC's clock says.
const ahead = Number(now) + 8 * 3600 * 1000 - Date.now();
let used = Date.now(), beaten = 0;

const tell = (query, view = address) => {
  if (second && view === address) tell(query, second.dataset.address);
  return fetch(`${view}/alive${query}`, { method: "PUT", headers: { "x-form-key": key }, keepalive: true }).catch(() => null);
};
const end = () => {
  clearInterval(beating);
  player?.remove();
  byId("broken").hidden = false;
};
const beat = async () => {
  // A player that somebody walked away from keeps neither the view nor the login open.
  if (Date.now() - used > Number(idleMs)) return end();
  const query = used < beaten ? "?unattended=yes" : "";
  beaten = Date.now();
  const answer = await tell(query);
  if (answer && answer.status !== 204 && answer.status < 500) end();
};
const beating = setInterval(beat, Number(beatMs));
addEventListener("pageshow", beat);
addEventListener("pagehide", () => tell("?leaving=yes"));

setInterval(() => {
  requireWatermark();
  const time = new Date(Date.now() + ahead).toISOString().slice(0, 19).replace("T", " ");
  for (const clock of document.querySelectorAll(".watermark .now")) clock.textContent = time;
}, 500);

// A browser reports a first answer that failed as a format that it does not know.
const fail = () => setTimeout(() => {
  // newer responseStatus: without it, a failed answer is told as an item that cannot be shown.
  const hasFailed = performance.getEntriesByName(footage.src).some(entry => entry.responseStatus >= 400);
  byId(hasFailed || footage.error?.code === MediaError.MEDIA_ERR_NETWORK ? "broken" : "undecodable").hidden = false;
  byId("no-h264").hidden = footage.canPlayType?.('video/mp4; codecs="avc1.640028"') !== "";
}, 200);

if (footage instanceof HTMLImageElement) {
  footage.onerror = fail;
  footage.src = footage.dataset.source;
}
if (footage) {
  player.oncontextmenu = event => event.preventDefault();
  byId("full").onclick = () => document.fullscreenElement ? document.exitFullscreen() : player.requestFullscreen();
}

if (footage instanceof HTMLVideoElement) {
  const play = byId("play"), seek = byId("seek"), position = byId("position"), mark = byId("mark"), film = new Film(footage, Number(at) || 0, fail);
  if (second) {
    const other = new Film(second, 0, () => { byId("broken").hidden = false; });
    second.muted = true;
    setInterval(() => other.follow(film, Number(second.dataset.laterMs) / 1000), 250);
  }
  const length = seconds => new Date((isFinite(seconds) ? seconds : 0) * 1000).toISOString().slice(11, 19).replace(/^00:/, "");
  const toggle = () => film.toggle();
  const skip = seconds => film.seek(film.time + seconds);
  const show = () => {
    used = Date.now();
    play.textContent = footage.paused ? play.dataset.play : play.dataset.pause;
    seek.max = film.length || 0;
    seek.value = film.time;
    position.textContent = `${length(film.time)} / ${length(film.length)}`;
    seek.setAttribute("aria-valuetext", position.textContent);
    byId("broken").querySelector("a").search = `at=${Math.floor(film.time)}${footage.dataset.choice}`;
    for (const link of document.querySelectorAll(".tracks a")) {
      const query = new URLSearchParams(link.search);
      query.set("at", film.time.toFixed(2));
      link.search = query;
    }
  };
  footage.ontimeupdate = footage.onplay = footage.onpause = footage.ondurationchange = show;
  play.onclick = player.querySelector(".picture").onclick = toggle;
  seek.oninput = () => film.seek(Number(seek.value));
  byId("speed").onchange = event => { footage.playbackRate = event.target.value; };
  byId("volume").oninput = event => { footage.volume = event.target.value; };
  for (const button of document.querySelectorAll("[data-skip]")) button.onclick = () => skip(Number(button.dataset.skip));
  for (const button of document.querySelectorAll("[data-seek]")) button.onclick = () => film.seek(Number(button.dataset.seek));
  mark?.addEventListener("focusin", () => footage.pause());
  for (const form of [mark, byId("labels")]) form?.addEventListener("submit", () => { form.elements.at.value = Math.floor(film.time); });

  const frame = count => { footage.pause(); skip(count * FRAME_S); };
  const keys = {
    " ": toggle, ArrowLeft: () => skip(-10), ArrowRight: () => skip(10),
    ",": () => frame(-1), ".": () => frame(1), m: () => mark?.elements.words.focus(),
  };
  // Keys count only while the player has the focus.
  player.onkeydown = event => {
    const isTaken = event.target.matches(event.key === " " ? "button, select" : "select, #volume");
    if (isTaken || event.ctrlKey || event.altKey || event.metaKey || !keys[event.key]) return;
    event.preventDefault();
    keys[event.key]();
  };
  player.tabIndex = -1;
  play.focus({ preventScroll: true });
}
