// The review screen. It sends its forms without loading a page, and puts the server's answer in the place of what is shown.

import { keepWatch } from "./lookout.js";
import { Stage, all, byId } from "./stage.js";

/** The server waits up to 30 s for a probe of the file. */
const ANSWER_TIMEOUT_MS = 60 * 1000;
const frame = /** @type {HTMLElement} */ (byId("screen"));
let stage = new Stage(sendCameras);
keepWatch(() => stage);
showCurrent(0);
byId("play")?.focus({ preventScroll: true });

/** @type {HTMLButtonElement | null} Chromium 80 does not say which button has sent a form. */
let pressed = null;
frame.addEventListener("click", (event) => {
  pressed = /** @type {Element} */ (event.target).closest("button");
  // The second half of a double click would pass the next film unseen.
  if (event.detail > 1 && pressed?.closest("#verdict")) event.preventDefault();
});
frame.addEventListener("submit", (event) => {
  const form = /** @type {HTMLFormElement} */ (event.target);
  if (!("inPlace" in form.dataset)) return;
  event.preventDefault();
  const values = pressed?.form === form && pressed.name ? { [pressed.name]: pressed.value } : {};
  if (form.id === "cameras") sendCameras(values);
  else send(form, form.closest("#notes") ? { at: String(Math.floor(stage.time)) } : values);
});
let usesPointer = false;
for (const name of ["pointerdown", "keydown"]) addEventListener(name, () => { usesPointer = name === "pointerdown"; }, true);
frame.addEventListener("change", (event) => {
  if (!(/** @type {Element} */ (event.target).matches("[name=camera]"))) return;
  // After a click, Space is meant to pause. Whoever works by keyboard keeps their place.
  if (usesPointer) byId("play")?.focus({ preventScroll: true });
  sendCameras({});
});
// Whoever is entering a problem must not pass the film by the wrong button.
frame.addEventListener("toggle", () => byId("affirm")?.toggleAttribute("hidden", all("#verdict details[open]").length > 0), true);

document.addEventListener("keydown", (event) => {
  const target = /** @type {Element} */ (event.target), key = event.key?.toLowerCase();
  const isTaken = target.matches("input:not([type=checkbox]):not(#seek), textarea, select") || (key === " " && target.matches("button, summary, [type=checkbox]"));
  const isOff = localStorage.shortcuts === "off" && !target.closest("#player");
  if (isTaken || isOff || event.ctrlKey || event.altKey || event.metaKey) return;
  // A key that is held down must not have one film after another recorded as viewed.
  const step = (/** @type {string} */ id) => () => event.repeat || byId(id)?.click();
  /** @type {Record<string, () => unknown>} */
  const keys = { ...stage.keys, n: step("later"), p: step("earlier") };
  if (!keys[key]) return;
  event.preventDefault();
  keys[key]();
});

/**
 * Asks for the ticked cameras at this moment, or at another.
 * @param {Record<string, string>} values
 */
function sendCameras(values) {
  const form = /** @type {HTMLFormElement} */ (byId("cameras"));
  send(form, { at: stage.time.toFixed(3), play: stage.film?.plays ? "yes" : "", ...values });
}

/**
 * @param {HTMLFormElement} form
 * @param {Record<string, string>} values They go before the form's own.
 */
async function send(form, values) {
  if (stage.isWaiting) return;
  const body = new URLSearchParams();
  new FormData(form).forEach((value, name) => { body.append(name, String(value)); });
  for (const [name, value] of Object.entries(values)) body.set(name, value);
  // The next film begins with the cameras that are on the screen now.
  const tiles = form.closest("#playlist, #verdict") ? all("#player figure") : [];
  if (tiles.length > 1) for (const tile of tiles) body.append("kept", tile.dataset.camera ?? "");
  stage.wait(true);
  const answer = await post(form.action, body), page = answer.responseXML;
  stage.wait(false);
  if (page?.getElementById("viewing")) {
    if (form.closest("#notes")) showNotes(page);
    else showScreen(page, answer.responseURL, form);
  } else if (answer.status === 200) {
    // The login has ended, or the film needs another form.
    location.assign(answer.responseURL);
  } else {
    if (form.id === "cameras") form.reset();
    showRefusal(page?.querySelector(".refusal"));
  }
}

/**
 * The content policy lets no script parse HTML, but the browser may parse an answer.
 * @param {string} address
 * @param {URLSearchParams} body
 * @returns {Promise<XMLHttpRequest>}
 */
function post(address, body) {
  return new Promise((resolve) => {
    const request = new XMLHttpRequest();
    request.open("POST", address);
    request.responseType = "document";
    request.timeout = ANSWER_TIMEOUT_MS;
    request.onloadend = () => resolve(request);
    request.send(body);
  });
}

/**
 * @param {Document} page
 * @param {string} address
 * @param {HTMLFormElement} form
 */
function showScreen(page, address, form) {
  const scrolled = byId("films")?.scrollTop ?? 0, focused = document.activeElement?.id ?? "";
  const isSameFilm = form.id === "cameras" && page.getElementById("viewing")?.dataset.view === stage.root.dataset.view;
  const halfFilled = isSameFilm ? all("#verdict, #notes") : [];
  stage.close();
  page.querySelector("noscript")?.remove();
  // The frame stays, because the full screen ends with its element.
  for (const part of all("main > :not(#screen)")) part.remove();
  for (const part of page.querySelectorAll("main > :not(#screen)")) {
    frame.parentNode?.insertBefore(document.importNode(part, true), part.matches("#screen ~ *") ? null : frame);
  }
  take(page, "#viewing");
  take(page, "a[href^='/prefer']");
  for (const part of halfFilled) byId(part.id)?.replaceWith(part);
  history.replaceState(null, "", address);
  stage = new Stage(sendCameras);
  showCurrent(scrolled);
  if (form.id !== "cameras") scrollTo(0, 0);
  ((isSameFilm && byId(focused)) || byId("play") || byId("player"))?.focus({ preventScroll: true });
}

/** @param {Document} page */
function showNotes(page) {
  for (const selector of ["#notes", "#flags", "#refused"]) take(page, selector);
  byId("play")?.focus({ preventScroll: true });
}

/** @param {Element | null | undefined} refusal */
function showRefusal(refusal) {
  const place = /** @type {HTMLElement} */ (byId(refusal ? "refused" : "broken"));
  if (refusal) {
    place.textContent = "";
    place.append(document.importNode(refusal, true));
  }
  if (document.fullscreenElement) document.exitFullscreen();
  place.hidden = false;
  place.scrollIntoView({ block: "nearest" });
}

/**
 * Scrolls the playlist only if the current film, or the one after it, would be out of sight.
 * @param {number} scrolled
 */
function showCurrent(scrolled) {
  const list = byId("films"), [current] = all("#films [aria-current]");
  if (!list || !current) return;
  const room = 2 * current.offsetHeight;
  list.scrollTop = Math.min(current.offsetTop - room / 2, Math.max(scrolled, current.offsetTop + 1.5 * room - list.clientHeight));
}

/**
 * @param {Document} page
 * @param {string} selector
 */
function take(page, selector) {
  const olds = all(selector);
  page.querySelectorAll(selector).forEach((part, index) => { olds[index]?.replaceWith(document.importNode(part, true)); });
}
