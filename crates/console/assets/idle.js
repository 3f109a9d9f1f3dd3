// Warns before a login ends, and keeps what was typed when it has: nothing is stored, the page just stays.
// Other tabs and the player use the same login, so only the console knows how long it has left.

const box = /** @type {HTMLElement} */ (document.getElementById("idle"));
const [warning, ended, runsOut] = box.querySelectorAll("p");
const WARNING_SECONDS = 120;
/** No click prolongs a login beyond its ten hours, so that warning comes earlier. */
const LAST_WARNING_SECONDS = 300;
const RETRY_SECONDS = 20;
const keys = () => /** @type {NodeListOf<HTMLInputElement>} */ (document.querySelectorAll("input[name=_key]"));
let timer = 0;
let lastActive = Date.now();

/** @param {number} seconds */
function plan(seconds) {
  clearTimeout(timer);
  timer = setTimeout(ask, seconds * 1000, false);
}

/**
 * @param {number} idleLeft Seconds, unless the person does something.
 * @param {number} atMost Seconds in any case.
 */
function show(idleLeft, atMost) {
  ended.hidden = true;
  runsOut.hidden = atMost > LAST_WARNING_SECONDS;
  warning.hidden = idleLeft > WARNING_SECONDS || idleLeft >= atMost;
  const untilWarning = Math.min(idleLeft - WARNING_SECONDS, atMost - LAST_WARNING_SECONDS);
  plan(untilWarning > 0 ? untilWarning : Math.min(idleLeft + 1, atMost + 1, RETRY_SECONDS));
}

/** @param {string} key The forms of an earlier login would be refused, and so would the calls of an upload. */
function renew(key) {
  for (const input of keys()) input.value = key;
  for (const part of document.querySelectorAll("[data-key]")) part.setAttribute("data-key", key);
}

/** @param {boolean} isActive */
async function ask(isActive) {
  /** @type {RequestInit} */
  const options = { redirect: "manual", headers: { "x-form-key": keys()[0].value } };
  const answer = await fetch(isActive ? "/idle" : "/idle?unattended=yes", options).catch(() => null);
  const login = answer?.ok ? await answer.json() : null;
  if (login?.person === box.dataset.person) {
    if (login.key) renew(login.key);
    show(login.seconds, login.atMost ?? Infinity);
  } else if (login || answer?.type === "opaqueredirect") {
    warning.hidden = runsOut.hidden = true;
    ended.hidden = false;
  } else {
    plan(RETRY_SECONDS);
  }
}

warning.querySelector("button")?.addEventListener("click", () => ask(true));
addEventListener("focus", () => ask(false));

// Somebody who writes a long text sends nothing meanwhile, and is not idle.
document.addEventListener("input", () => {
  if (Date.now() - lastActive < RETRY_SECONDS * 1000) return;
  lastActive = Date.now();
  ask(true);
});

document.addEventListener("submit", (event) => {
  if (ended.hidden || !(/** @type {Element} */ (event.target).closest("main"))) return;
  event.preventDefault();
  event.stopPropagation();
  ended.querySelector("a")?.focus();
  ask(false);
}, true);

show(Number(box.dataset.seconds), Number(box.dataset.atMost ?? Infinity));
