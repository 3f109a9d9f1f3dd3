// Plays what the review screen shows now: the leading film with its buttons, and further cameras in step with it.

import { Film } from "./film.js";

const FRAME_S = 1 / 25;
const FOLLOW_MS = 250;
/** The clock must be this far outside a tile's stretch, so that rounding never asks for the same tiles again. */
const SLACK_MS = 100;
/** What the viewer has set lasts from film to film. `sound` names a camera. */
const settings = { speed: "1", volume: "1", sound: "" };

/** @param {string} id */
export const byId = (id) => document.getElementById(id);
/** @param {string} selector */
export const all = (selector) => /** @type {HTMLElement[]} */ ([...document.querySelectorAll(selector)]);
/** @param {number} unixMs */
export const beijing = (unixMs) => new Date(unixMs + 8 * 3600 * 1000).toISOString().slice(0, 19).replace("T", " ");

/** @param {string} id */
const control = (id) => /** @type {HTMLInputElement} */ (byId(id));
/** @param {number} seconds */
const written = (seconds) => new Date((Number.isFinite(seconds) ? seconds : 0) * 1000).toISOString().slice(11, 19).replace(/^00:/, "");

export class Stage {
  /** @param {(values: Record<string, string>) => void} askCameras Has the server show the cameras anew. */
  constructor(askCameras) {
    this.root = /** @type {HTMLElement} */ (byId("viewing"));
    this.askCameras = askCameras;
    /** @type {Film[]} The leading one is first. */
    this.films = [];
    /** @type {Record<string, () => unknown>} */
    this.keys = {};
    this.isWaiting = false;
    this.hasEnded = false;
    this.timer = 0;
    this.requireWatermark();

    const player = byId("player"), footage = byId("footage");
    // One click must not pass a film that is not shown. The whole form stays, to report the problem.
    if (!player) {
      byId("affirm")?.remove();
      return;
    }
    player.oncontextmenu = (event) => event.preventDefault();
    control("full").onclick = () => document.fullscreenElement ? document.exitFullscreen() : byId("screen")?.requestFullscreen();
    if (footage instanceof HTMLImageElement) {
      footage.onerror = () => this.fail(footage);
      footage.src = footage.dataset.source ?? "";
    }
    if (footage instanceof HTMLVideoElement) {
      const film = new Film(footage, Number(this.root.dataset.at) || 0, () => this.fail(footage));
      this.films.push(film);
      this.addCameras(film);
      this.addControls(film);
      this.applySettings();
      footage.addEventListener("loadeddata", () => this.loadStrip(), { once: true });
      const pending = byId("pending");
      for (const name of ["loadeddata", "error"]) footage.addEventListener(name, () => pending?.remove());
      if ("plays" in this.root.dataset) film.toggle();
    }
  }

  /** @returns {Film | undefined} */
  get film() {
    return this.films[0];
  }

  get time() {
    return this.film?.time ?? 0;
  }

  get wallMs() {
    return Number(this.root.dataset.from) + this.time * 1000;
  }

  /**
   * The film stands still while the server answers, so that no moment is passed over.
   * @param {boolean} isWaiting
   */
  wait(isWaiting) {
    this.isWaiting = isWaiting;
    this.root.setAttribute("aria-busy", String(isWaiting));
    this.film?.video.pause();
  }

  close() {
    this.hasEnded = true;
    this.keys = {};
    clearInterval(this.timer);
    for (const film of this.films.splice(0)) film.close();
  }

  /** @param {string} note The id of the note that says why. */
  end(note) {
    this.close();
    for (const part of all("#player, #said, .strip, #affirm")) part.remove();
    // Without its view no form can be sent, and the marks may be those of a film that was restricted just now.
    // What was typed stays, since the person may only have been called away.
    if (note === "broken") {
      for (const mark of all("#notes .mark")) mark.remove();
      for (const button of all("#verdict button, #notes button")) button.setAttribute("disabled", "");
    }
    control(note).hidden = false;
  }

  /** Without its watermark the player goes, before any footage is asked for or at the clock's next tick. */
  requireWatermark() {
    const [picture] = all("#player .picture"), [watermark] = all("#player .watermark");
    if (!picture) return;
    if (!watermark) return this.end("unmarked");
    const over = watermark.getBoundingClientRect(), under = picture.getBoundingClientRect();
    const { position, visibility, opacity } = getComputedStyle(watermark);
    const covers = /** @type {const} */ (["top", "right", "bottom", "left"]).every((side) => Math.abs(over[side] - under[side]) < 2);
    if (!(covers && position === "absolute" && visibility === "visible" && Number(opacity) > 0)) this.end("unmarked");
  }

  /**
   * A browser reports a first answer that failed as a format that it does not know.
   * @param {HTMLImageElement | HTMLVideoElement} element
   */
  fail(element) {
    setTimeout(() => {
      if (this.hasEnded || this.isWaiting) return;
      const video = element instanceof HTMLVideoElement ? element : null;
      const entries = /** @type {PerformanceResourceTiming[]} */ (performance.getEntriesByName(element.src));
      // newer responseStatus: without it, a failed answer is told as an item that cannot be shown.
      const hasFailed = entries.some((entry) => entry.responseStatus >= 400);
      control(hasFailed || video?.error?.code === MediaError.MEDIA_ERR_NETWORK ? "broken" : "undecodable").hidden = false;
      if (element.id === "footage") byId("affirm")?.remove();
      control("no-h264").hidden = video?.canPlayType('video/mp4; codecs="avc1.640028"') !== "";
    }, 200);
  }

  /** @param {Film} lead */
  addCameras(lead) {
    const later = (/** @type {HTMLElement} */ video) => Number(video.dataset.laterMs) / 1000;
    for (const video of /** @type {HTMLVideoElement[]} */ (all("video[data-later-ms]"))) {
      this.films.push(new Film(video, Math.max(0, lead.time - later(video)), () => this.fail(video)));
      if ("converted" in video.dataset) control("converted").hidden = false;
    }
    const isPast = (/** @type {HTMLElement} */ { dataset }) => this.wallMs < Number(dataset.from) - SLACK_MS || this.wallMs > Number(dataset.to) + SLACK_MS;
    let askedAt = -1;
    this.timer = setInterval(() => {
      for (const film of this.films.slice(1)) film.follow(lead, later(film.video));
      // After a refusal it asks again only when the film has moved on.
      if (this.isWaiting || Math.abs(lead.time - askedAt) < 0.2 || control("seek").matches(":active") || !all("#player figure").some(isPast)) return;
      askedAt = lead.time;
      this.askCameras({});
    }, FOLLOW_MS);
    lead.video.addEventListener("ended", () => {
      const [then] = all("[data-then]");
      // A verdict is on the leading film, so that does not change by itself.
      if (then && !byId("judge")) this.goTo(then, this.wallMs, { play: "yes" });
    });
  }

  /** @param {Film} film */
  addControls(film) {
    const { video } = film, skip = (/** @type {number} */ seconds) => film.seek(film.time + seconds);
    const frame = (/** @type {number} */ count) => { video.pause(); skip(count * FRAME_S); };
    for (const name of ["timeupdate", "play", "pause", "durationchange"]) video.addEventListener(name, () => this.hasEnded || this.show(film));
    control("seek").oninput = () => film.seek(Number(control("seek").value));
    for (const name of /** @type {const} */ (["speed", "volume"])) {
      control(name).value = settings[name];
      control(name).oninput = control(name).onchange = () => { settings[name] = control(name).value; this.applySettings(); };
    }
    this.root.addEventListener("focusin", (event) => {
      if (/** @type {Element} */ (event.target).closest("#mark, #judge")) video.pause();
    });
    this.root.addEventListener("click", (event) => {
      const hit = /** @type {HTMLElement | null} */ (/** @type {Element} */ (event.target).closest(".sound, [data-skip], [data-seek], [data-item], #play, .picture"));
      if (!hit || this.hasEnded) return;
      if (hit.dataset.skip) skip(Number(hit.dataset.skip));
      else if (hit.dataset.seek) film.seek(Number(hit.dataset.seek));
      else if (hit.dataset.item) this.goTo(hit, timeAt(event.clientX), {});
      else if (hit.matches(".sound")) this.listenTo(hit.closest("figure"));
      else film.toggle();
    });
    this.keys = {
      " ": () => film.toggle(), arrowleft: () => skip(-10), arrowright: () => skip(10),
      ",": () => frame(-1), ".": () => frame(1), m: () => all("#mark [name=words]")[0]?.focus(),
    };
    all("#player figure").forEach((tile, index) => { this.keys[index + 1] = () => this.listenTo(tile); });
  }

  /**
   * @param {HTMLElement} bar A film on the timeline.
   * @param {number} wallMs
   * @param {Record<string, string>} values
   */
  goTo(bar, wallMs, values) {
    const at = Math.max(0, wallMs - Number(bar.dataset.from)) / 1000;
    if (bar.matches(".own")) this.film?.seek(at);
    else this.askCameras({ item: bar.dataset.item ?? "", at: at.toFixed(3), ...values });
  }

  /** @param {HTMLElement | null} tile */
  listenTo(tile) {
    settings.sound = tile?.dataset.camera ?? "";
    this.applySettings();
  }

  applySettings() {
    const heard = this.films.find(({ video }) => video.parentElement?.dataset.camera === settings.sound) ?? this.film;
    for (const { video } of this.films) {
      video.muted = video !== heard?.video;
      video.volume = Number(settings.volume);
      video.playbackRate = video.defaultPlaybackRate = Number(settings.speed);
      video.parentElement?.querySelector(".sound")?.setAttribute("aria-pressed", String(!video.muted));
    }
  }

  /** @param {Film} film */
  show(film) {
    const play = control("play"), seek = control("seek"), position = `${written(film.time)} / ${written(film.length)}`;
    play.classList.toggle("plays", !film.video.paused);
    all("#play span")[0].textContent = play.dataset[film.video.paused ? "play" : "pause"] ?? "";
    seek.max = String(film.length || 0);
    seek.value = String(film.time);
    seek.setAttribute("aria-valuetext", position);
    control("position").textContent = position;
    if (byId("wall")) {
      const { from, to } = control("cameras").dataset, part = (this.wallMs - Number(from)) / (Number(to) - Number(from) || 1);
      control("wall").textContent = beijing(this.wallMs).slice(11);
      for (const needle of all(".needle")) needle.setAttribute("x", `${100 * part}%`);
    }
    for (const link of /** @type {HTMLAnchorElement[]} */ (all(".tracks a, #broken a, #search-tracks"))) {
      const query = new URLSearchParams(link.search);
      query.set("at", film.time.toFixed(2));
      link.search = String(query);
    }
    for (const line of all("#said button")) {
      const isSaid = Number(line.dataset.seek) <= film.time && film.time < Number(line.dataset.until);
      if (isSaid && !line.matches(".said")) control("said").scrollTop = line.offsetTop - line.offsetHeight;
      line.classList.toggle("said", isSaid);
    }
  }

  /** One by one and after the film has begun, because each takes the server a run of ffmpeg. */
  async loadStrip() {
    for (const image of /** @type {HTMLImageElement[]} */ (all(".strip img"))) {
      if (this.hasEnded) return;
      image.src = image.dataset.source ?? "";
      await image.decode().catch(() => {});
    }
  }
}

/**
 * The wall clock's time at a place of the timeline.
 * @param {number} x
 */
function timeAt(x) {
  const { from, to } = control("cameras").dataset, { left, width } = all(".timeline")[0].getBoundingClientRect();
  return Number(from) + (Number(to) - Number(from)) * (x - left) / width;
}
